//! The HTML page of `watershed serve`. It is the same for every program, and loads no other files.

use watershed::page::{self, hash};

const STYLE: &str = include_str!("page/explorer.css");
const SCRIPT: &str = include_str!("page/explorer.js");

/// The program that the page starts with if the user names no file.
pub const EXAMPLE: &str = include_str!("page/example.ded");

/// Returns the page with its styles and its script.
pub(crate) fn html() -> String {
    format!(
        include_str!("page/explorer.html"),
        shared = page::STYLE,
        style = STYLE,
        script = SCRIPT
    )
}

/// Returns the content security policy. It allows only the style and script of this page, and the
/// style of the report of `check`, which the page can open.
pub(crate) fn policy() -> String {
    let [style, report_style, script] = [STYLE, page::STYLE, SCRIPT].map(hash);
    format!(
        "default-src 'none'; style-src '{style}' '{report_style}'; script-src '{script}'; \
         connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    )
}
