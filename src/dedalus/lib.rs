//! The Dedalus language, from source text to a checked [`Program`](program::Program).
//!
//! Dedalus is Datalog with time and locations. In each step, a node applies its rules to the facts
//! that it has kept and the messages that arrive. Rules with `@next` say what it keeps, and rules
//! with `@async` what it sends. Comments cite the exact definition as "semantics §1", meaning
//! section 1 of `docs/semantics.md`, and likewise "lattices" and "interface". Running a program is
//! the job of the crate `semantics`.
//!
//! # From text to a program
//!
//! ```
//! use dedalus::program::RuleKind;
//! use dedalus::program::resolve::resolve;
//! use dedalus::syntax::load::{SourceInput, load};
//!
//! let text = "
//!     nodes client, server;
//!     output stored;
//!     keep stored;
//!
//!     request(#client, 7)@1;
//!     put(#server, X)@async :- request(#client, X);
//!     stored(X) :- put(X);
//! ";
//!
//! // Parse the text, and expand shorthands such as `keep`.
//! let loaded = load(&[SourceInput::Text { name: "store.ded".into(), text: text.into() }]);
//! assert!(loaded.diagnostics.is_empty());
//!
//! // Resolve names, and check the rules.
//! let (program, _diagnostics) = resolve(&loaded.sources, &loaded.trees, &Default::default());
//! let program = program.expect("the text has no errors");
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
//! | [`syntax`] | the lexer, parser and printer, includes, and the expansion of shorthands |
//! | [`program::resolve`] | the checks that turn syntax trees into a program |
//! | [`program`] | the checked program: relations, rules, facts, properties and the network |
//! | [`schedule`] | descriptions of runs: which node takes each step, and what it receives |
//! | [`value`] | integers, symbols, tuples, sets and maps |
//! | [`function`], [`aggregate`], [`lattice`] | the operations on values |
//! | [`source`], [`diagnostic`] | positions in files, errors and warnings |
//!
//! The crate also has a few tools for the whole workspace: [`files`] for file access, [`escape`]
//! for printing untrusted text, [`define_id!`] for typed indices, and [`mutation`] for deliberate
//! bugs.

pub mod aggregate;
pub mod diagnostic;
pub mod escape;
pub mod files;
pub mod function;
pub mod graph;
mod id;
pub mod lattice;
pub mod mutation;
pub mod program;
pub mod schedule;
pub mod sorts;
pub mod source;
pub mod syntax;
pub mod value;
