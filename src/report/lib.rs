//! Answers as documents, and runs as pictures.
//!
//! Each question builds a [`document::Document`]. [`terminal`] prints it, and [`page`] writes it as a web page. [`trace`]
//! shows asynchronous runs. A [`run::Run`] has synchronous rounds, for pictures in text ([`picture`]) and SVG ([`svg`]). [`itf`] writes runs as traces for other
//! tools. [`formats`] lists these formats for the command line. All text from users is escaped where it is written.

pub mod document;
pub mod formats;
mod itf;
pub mod page;
pub mod picture;
pub mod reasons;
pub mod run;
pub mod style;
pub mod svg;
pub mod terminal;
pub mod trace;
pub mod words;
pub mod wrap;
