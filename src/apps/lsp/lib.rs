//! A language server for Dedalus programs: `watershed lsp`.
//!
//! [`server`] talks to the client and keeps the open files ([`document`]). Most [`requests`] need
//! only the [`names`] in those files. The analysis runs in the background, so that typing never
//! waits for it: a thread finds the [`program`] to which each file belongs, and a [`worker`]
//! process analyzes it within limits. The server changes no files: it sends edits to the client.

mod capabilities;
mod check;
mod completion;
mod diagnostics;
mod document;
mod framing;
mod hover;
mod names;
mod navigation;
mod program;
mod requests;
pub mod server;
mod text;
pub mod worker;
