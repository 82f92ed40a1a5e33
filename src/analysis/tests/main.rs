//! Tests the static analyses on program texts.

mod classify;
mod datalog_model;
mod dependency;
mod order;
mod polarity;
mod safety;
mod scale;
mod stratified_model;

use dedalus::diagnostic::any_error;
use dedalus::program::{Program, resolve};
use dedalus::source::{SourceMap, Span};
use dedalus::syntax::parser::parse;

/// A checked program with its source.
struct Checked {
    sources: SourceMap,
    program: Program,
}

/// Parses and resolves a text that must have no errors.
fn checked(text: &str) -> Checked {
    let mut sources = SourceMap::new();
    let file = sources.add("test.ded", text);
    let (tree, mut diagnostics) = parse(&sources, file);
    let (program, found) = resolve::resolve(&sources, &[tree], &resolve::Options::default());
    diagnostics.extend(found);
    assert!(!any_error(&diagnostics), "{text}\n{diagnostics:#?}");
    Checked { sources, program: program.expect("a program without errors") }
}

impl Checked {
    fn text(&self, span: Span) -> &str {
        self.sources.text(span)
    }

    fn name(&self, relation: dedalus::program::RelationId) -> &str {
        &self.program.relation(relation).name
    }
}
