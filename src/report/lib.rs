//! Answers as documents, and runs as pictures.
//!
//! Each question builds a [`document::Document`]. [`terminal`] prints it, and [`page`] writes it as
//! a web page. [`trace`] shows runs as text, on pages and in SVG, except that synchronous
//! [`rounds`] have their own [`picture`] in text. [`itf`] writes runs as traces for other tools.
//! [`formats`] lists these formats for the command line. All text from users is escaped where it is
//! written.

pub mod document;
pub mod formats;
mod itf;
pub mod page;
pub mod picture;
pub mod reasons;
pub mod rounds;
pub mod style;
pub mod svg;
pub mod terminal;
pub mod trace;
pub mod words;
pub mod wrap;
