//! The Dedalus language: source files, diagnostics, syntax, name and type checks, and schedules of
//! runs.

pub mod aggregate;
pub mod diagnostic;
pub mod escape;
pub mod files;
pub mod function;
mod id;
pub mod lattice;
pub mod mutation;
pub mod program;
pub mod schedule;
pub mod source;
pub mod syntax;
pub mod value;
