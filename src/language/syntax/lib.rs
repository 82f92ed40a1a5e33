//! From the files of a Dedalus program to syntax trees, and back to text (semantics §1).
//!
//! Start with [`load`], which runs the [`lexer`] and the [`parser`] on each file. The result is one
//! [`ast::Ast`] per file, which [`visit`] traverses and [`mod@print`] formats. What the names and
//! shorthands in it mean is left to the crate `model`.
//!
//! ```
//! use syntax::load::{SourceInput, load};
//!
//! let text = "keep stored;stored(X)<-put(X).";
//! let loaded = load(&[SourceInput::Text { name: "store.ded".into(), text: text.into() }]);
//! assert_eq!(loaded.formatted().unwrap(), "keep stored;\nstored(X) :- put(X);\n");
//! ```
//!
//! A program writes *locations*, the nodes at which facts hold, in one of two ways. In the *hash
//! spelling*, they are marked, as in `vote(#Node, Term)`, and can be omitted. If no rule or fact
//! has a `#`, the program uses Molly's *first-column spelling*, as in `vote(Node, Term)`.
//!
//! The crate also has a few tools for the whole workspace: [`source`] and [`diagnostic`] for
//! positions and errors, [`files`] for file access, [`child`] for processes, [`escape`] for
//! printing untrusted text, and [`define_id!`] for typed indices.

pub mod aggregate;
pub mod allow;
pub mod aspect;
pub mod ast;
pub mod child;
pub mod constant;
pub mod diagnostic;
pub mod escape;
pub mod files;
mod id;
pub mod lexer;
pub mod load;
pub mod parser;
pub mod print;
pub mod ready_made;
pub mod schedule_tree;
pub mod singletons;
pub mod source;
pub mod token;
pub mod unknowns;
pub mod visit;
