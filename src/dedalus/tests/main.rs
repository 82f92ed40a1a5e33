//! Tests the language: the parser, the loader, the resolver and their diagnostics.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod loading;
mod rendering;
mod resolve;
mod syntax;
