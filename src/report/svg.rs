//! What all SVG files share. [`bars`] draws charts, and [`crate::trace::svg`] draws runs.
//!
//! A picture needs no script, font or other file, and follows the light or dark mode of the
//! reader's system. It never conveys anything by color alone. `maud` escapes all text, and
//! [`dedalus::escape`] makes hidden characters visible.

pub mod bars;

/// The style of sequence diagrams.
pub(crate) const STYLE: &str = include_str!("svg/picture.css");

/// Returns the text of a file with one picture.
pub(crate) fn standalone_file(svg: maud::Markup) -> String {
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", svg.into_string())
}

/// Returns a number of pixels, rounded to a tenth.
fn px(value: f32) -> String {
    let text = format!("{value:.1}");
    text.strip_suffix(".0").unwrap_or(&text).to_string()
}
