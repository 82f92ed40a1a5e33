//! Reads and analyzes a program text, and measures each stage. It measures processor time, which
//! does not depend on other programs of the machine.

use analysis::{Analysis, analyze};
use cpu_time::ThreadTime;
use dedalus::program::{Program, resolve};
use dedalus::source::SourceMap;
use dedalus::syntax::parser;
use std::time::Duration;

/// The processor time of each stage.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stages {
    /// The sum of all stages.
    pub total: Duration,
    /// The time of the lexer and the parser.
    pub parse: Duration,
    /// The time of the resolver.
    pub resolve: Duration,
    /// The time of the static analyses.
    pub analyze: Duration,
}

/// Reads and analyzes a program.
///
/// # Panics
/// Panics if the text is not a valid program.
pub(crate) fn classify(text: &str) -> (Program, Analysis, Stages) {
    let mut sources = SourceMap::new();
    let file = sources.add("generated.ded", text);
    let start = ThreadTime::now();
    let (tree, _) = parser::parse(&sources, file);
    let parsed = ThreadTime::now();
    let trees = [tree];
    let (program, _) = resolve::resolve(&sources, &trees, &resolve::ResolveOptions::default());
    let program = program.expect("generated programs are valid");
    let resolved = ThreadTime::now();
    let analysis = analyze(&program);
    let end = ThreadTime::now();
    let stages = Stages {
        total: end.duration_since(start),
        parse: parsed.duration_since(start),
        resolve: resolved.duration_since(parsed),
        analyze: end.duration_since(resolved),
    };
    (program, analysis, stages)
}
