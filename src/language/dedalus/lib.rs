//! Checked programs of the Dedalus language, on which all engines work.
//!
//! Dedalus is Datalog with time and locations. In each step, a node applies its rules to the facts
//! that it has kept and the messages that arrive. Rules with `@next` say what it keeps, and rules
//! with `@async` what it sends. Comments cite the exact definition as "semantics §1", meaning
//! section 1 of `docs/semantics.md`, and likewise "lattices" and "interface".
//!
//! The crate `model` turns a text into a [`Program`](program::Program), and `semantics` runs it.
//!
//! ```
//! use dedalus::program::RuleKind;
//!
//! let program = model::program("
//!     nodes client, server;
//!     output stored;
//!     keep stored;
//!
//!     request(#client, 7)@1;
//!     put(#server, X)@async :- request(#client, X);
//!     stored(X) :- put(X);
//! ").unwrap();
//!
//! assert_eq!(program.nodes.len(), 2);
//! let sending = program.rules.iter().find(|rule| rule.kind == RuleKind::Async).unwrap();
//! assert_eq!(program.relation(sending.head.relation).name, "put");
//! ```
//!
//! # Map
//!
//! | Module | Contents |
//! |---|---|
//! | [`program`] | the checked program: relations, rules, facts, properties and the network |
//! | [`schedule`] | descriptions of runs: which node takes each step, and what it receives |
//! | [`value`] | integers, symbols, tuples, sets and maps |
//! | [`function`], [`aggregate`], [`lattice`] | the operations on values |
//! | [`mutation`] | deliberate bugs |
//!
//! It passes on the tools of the crate `syntax`, so that engines need not depend on that.

pub mod function;
pub mod graph;
pub mod lattice;
pub mod mutation;
pub mod program;
pub mod schedule;
pub mod sorts;
pub mod value;

pub use syntax::{aggregate, child, define_codes, define_id, diagnostic, escape, files, source};
