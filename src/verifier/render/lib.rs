//! Renders answers and runs as terminal text, web pages, SVG and ITF.
//!
//! Each command describes its answer as a [`document::Document`], which [`terminal`] renders as
//! text and [`page`] as a web page.
//!
//! | Module | Renders |
//! |---|---|
//! | [`trace`] | asynchronous runs, in all formats but ITF |
//! | [`rounds`], [`picture`] | runs in synchronous rounds |
//! | [`itf`] | either kind of run, for the trace viewers of TLA+ and Quint |
//! | [`reasons`] | the provenance of a fact, as a tree |
//!
//! [`formats`] lists the formats for runs that the command line offers. Text from the user's
//! program is escaped on output, so callers pass it unchanged.

pub mod document;
pub mod formats;
mod itf;
pub mod next_step;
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
