//! Reads and analyzes a program text, and measures each stage. It measures processor time, which
//! does not depend on other programs of the machine.

use classifier::{Analysis, analyze};
use dedalus::program::Program;
use std::time::Duration;
use support::clock::thread_time;
use syntax::load::{SourceInput, load_alone};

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
    let input = SourceInput::Text { name: "generated.ded".into(), text: text.into() };
    let start = thread_time();
    let loaded = load_alone(&input);
    let parsed = thread_time();
    let program = model::compile(&loaded, &Default::default()).program;
    let program = program.expect("generated programs are valid");
    let resolved = thread_time();
    let analysis = analyze(&program);
    let end = thread_time();
    let stages = Stages {
        total: end - start,
        parse: parsed - start,
        resolve: resolved - parsed,
        analyze: end - resolved,
    };
    (program, analysis, stages)
}
