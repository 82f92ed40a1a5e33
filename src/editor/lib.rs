//! A language server for Dedalus programs: `watershed lsp`.
//!
//! [`server`] talks to the client and keeps the open files ([`document`]). It answers most questions from the names in
//! them ([`names`]). A thread of its own finds the programs ([`program`]), and a process with limits analyzes each
//! ([`worker`]). So typing never waits for it. The server changes no files: it sends edits to the client.

pub mod check;
pub mod completion;
pub mod diagnostics;
pub mod document;
pub mod hover;
pub mod names;
pub mod navigation;
pub mod program;
pub mod server;
pub mod text;
pub mod worker;
