//! Tests the lexer, the parser and the printer: the trees of valid texts, and the diagnostics of
//! invalid ones.

mod codes;
mod mistakes;
mod round_trip;
mod schedules;
mod traps;
mod trees;

use syntax::ast::Ast;
use syntax::diagnostic::Diagnostic;
use syntax::parser;
use syntax::source::{FileId, SourceMap};

/// Parses a text as the only file of a program.
fn parse(text: &str) -> (SourceMap, Ast, Vec<Diagnostic>) {
    let mut sources = SourceMap::new();
    let file: FileId = sources.add("test.ded", text);
    let (ast, diagnostics) = parser::parse(&sources, file);
    (sources, ast, diagnostics)
}

/// Parses a text that must have no errors.
fn parse_clean(text: &str) -> Ast {
    let (_, ast, diagnostics) = parse(text);
    assert!(diagnostics.is_empty(), "{text}\n{diagnostics:#?}");
    ast
}
