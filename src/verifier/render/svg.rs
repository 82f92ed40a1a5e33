//! What all SVG files share. [`crate::trace::svg`] draws runs.
//!
//! A picture needs no script, font or other file, and follows the light or dark mode of the
//! reader's system. It never conveys anything by color alone. `maud` escapes all text, and
//! [`dedalus::escape`] makes hidden characters visible.

/// The style of message sequence charts.
pub(crate) const STYLE: &str = include_str!("svg/picture.css");

/// Returns the text of a file with one picture.
pub(crate) fn standalone_file(svg: maud::Html) -> String {
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", svg.into_string())
}
