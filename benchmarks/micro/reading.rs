//! Reads and analyzes a program text, and measures each stage. It measures processor time, which
//! does not depend on other programs of the machine.

use classifier::{Analysis, analyze};
use cpu_time::ThreadTime;
use dedalus::program::Program;
use std::time::Duration;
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
    let start = ThreadTime::now();
    let loaded = load_alone(&input);
    let parsed = ThreadTime::now();
    let program = model::compile(&loaded, &Default::default()).program;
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
