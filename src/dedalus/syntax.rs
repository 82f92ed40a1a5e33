//! From the files of a program to syntax trees, and back to text (semantics §1).
//!
//! Start with [`load`], which runs the [`lexer`] and the [`parser`] on each file, and then has
//! [`expand`] desugar the shorthands. The result is one [`ast::Ast`] per file, which [`visit`]
//! traverses and [`mod@print`] formats. Resolving names and checking rules is left to the resolver.
//!
//! A program writes *locations*, the nodes at which facts hold, in one of two ways. In the *hash
//! spelling*, they are marked, as in `vote(#Node, Term)`, and can be omitted. If no rule or fact
//! has a `#`, the program uses Molly's *first-column spelling*, as in `vote(Node, Term)`.

pub(crate) mod allow;
pub mod aspect;
pub mod ast;
pub mod expand;
pub mod lexer;
pub mod load;
pub mod parser;
pub mod print;
pub mod ready_made;
pub mod schedule_tree;
pub mod singletons;
pub mod spelling;
pub mod token;
pub mod unknowns;
pub mod visit;
