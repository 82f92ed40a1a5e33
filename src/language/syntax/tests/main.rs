//! Tests the parser, the loader, and their diagnostics.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod loading;
mod parsing;
mod rendering;
