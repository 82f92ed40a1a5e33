//! A language server for Dedalus programs: `watershed lsp`.
//!
//! [`server`] talks to the client and keeps the open files ([`document`]). It answers most
//! questions from the names in them ([`names`]). A thread of its own finds the programs
//! ([`program`]), and a process with limits analyzes each ([`worker`]). So typing never waits for
//! it. The server changes no files: it sends edits to the client.

mod check;
mod completion;
mod diagnostics;
mod document;
mod framing;
mod hover;
mod names;
mod navigation;
mod program;
pub mod server;
mod text;
pub mod worker;
