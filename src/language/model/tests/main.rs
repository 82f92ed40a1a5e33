//! Tests how programs are resolved and lowered, and their diagnostics.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod resolve;
