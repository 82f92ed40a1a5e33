//! Syntax: lexer, parser, loader for included files, and printer. Nothing here depends on what a
//! program means.

mod allow;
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
pub mod token;
pub mod unknowns;
pub mod visit;
