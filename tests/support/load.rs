//! Loads the programs of tests.
//!
//! Describe a [`Source`], and take it as far as the test needs, as in
//! `Source::text("p(#a);").synchronous().program()`:
//!
//! | Stage | Returns errors | Panics on errors |
//! |---|---|---|
//! | syntax trees | `parse` | |
//! | resolved program | `resolve` | `checked`, `program` |
//! | analyzed program, as a command reads it (feature `verify`) | `read` | `analyzed` |
//!
//! Most of these programs are fragments or random, so their slips, such as a relation that nothing
//! defines, are only warnings unless the source is [strict](Source::strict).

use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Diagnostic, any_error, codes};
use dedalus::program::{Program, RelationId};
use dedalus::source::{SourceMap, Span};
use model::{FaultOptions, Lowered, ResolveOptions, compile};
use std::path::PathBuf;
use syntax::load::{LoadedSources, SourceInput, load, load_alone};

/// Resolves a text that must have no errors.
pub fn program(text: &str) -> Program {
    Source::text(text).program()
}

/// Like [`program`], but for the synchronous rounds of `watershed faults`.
pub fn synchronous_program(text: &str) -> Program {
    Source::text(text).alone().synchronous().program()
}

/// Like [`program`], but keeps the sources, and reads the text [alone](Source::alone).
pub fn checked(text: &str) -> Checked {
    Source::text(text).alone().checked()
}

/// Returns a random program with comments that allow all its slips and untested goals, so that a
/// command says whether its goals are true.
pub fn allowing_slips(text: &str) -> String {
    let codes = codes::SLIPS.iter().chain([&codes::UNTESTED_GOAL]);
    let allowable = codes.map(|code| code.0).filter(|it| codes::lint(it).is_some());
    let comment = format!("\n// allow: {}\n", Vec::from_iter(allowable).join(", "));
    let parsed = Source::text(text).alone().parse();

    let mut allowing = text.to_string();
    for item in parsed.trees.iter().flat_map(|tree| &tree.items).rev() {
        allowing.insert_str(item.span.start as usize, &comment);
    }
    allowing
}

/// The text or file of a program, and how to read it.
pub struct Source {
    inputs: [SourceInput; 1],
    options: ResolveOptions,
    is_alone: bool,
}

/// The result of the resolver.
pub struct Resolved {
    pub sources: SourceMap,
    /// `None` if there are errors.
    pub program: Option<Program>,
    /// The diagnostics of all stages.
    pub diagnostics: Vec<Diagnostic>,
}

/// A program without errors, and its sources.
pub struct Checked {
    pub sources: SourceMap,
    pub program: Program,
}

impl Source {
    fn new(input: SourceInput) -> Source {
        let options = ResolveOptions { is_generated: true, ..ResolveOptions::default() };
        Source { inputs: [input], options, is_alone: false }
    }

    /// A text, which diagnostics call `test.ded`.
    pub fn text(text: &str) -> Source {
        Source::new(SourceInput::Text { name: "test.ded".to_string(), text: text.to_string() })
    }

    pub fn file(path: impl Into<PathBuf>) -> Source {
        Source::new(SourceInput::Path(path.into()))
    }

    /// Reads the program as that of a user, in which slips are errors.
    pub fn strict(mut self) -> Source {
        self.options.is_generated = false;
        self
    }

    /// Replaces all other options of the resolver.
    pub fn with_options(mut self, options: &ResolveOptions) -> Source {
        self.options =
            ResolveOptions { is_generated: self.options.is_generated, ..options.clone() };
        self
    }

    pub fn with_faults(mut self, faults: FaultOptions) -> Source {
        self.options.faults = faults;
        self
    }

    /// Reads the program as `watershed faults` does.
    pub fn synchronous(mut self) -> Source {
        self.options.synchronous = true;
        self
    }

    /// Makes `parse` and `resolve` skip includes and the warning about variables that occur once.
    pub fn alone(mut self) -> Source {
        self.is_alone = true;
        self
    }

    pub fn parse(&self) -> LoadedSources {
        if self.is_alone { load_alone(&self.inputs[0]) } else { load(&self.inputs) }
    }

    pub fn resolve(&self) -> Resolved {
        let loaded = self.parse();
        let Lowered { program, diagnostics } = compile(&loaded, &self.options);
        Resolved { sources: loaded.sources, program, diagnostics }
    }

    #[track_caller]
    pub fn checked(&self) -> Checked {
        self.resolve().checked()
    }

    #[track_caller]
    pub fn program(&self) -> Program {
        self.checked().program
    }
}

#[cfg(feature = "verify")]
impl Source {
    pub fn read(&self) -> verify::read::ReadResult {
        verify::read::read(&self.inputs, &self.options)
    }

    /// Like `read`, but also returns the model.
    pub fn read_model(&self) -> (verify::read::ReadResult, model::Model) {
        verify::read::read_model(&self.inputs, &self.options)
    }

    #[track_caller]
    pub fn analyzed(&self) -> (Program, classifier::Analysis) {
        let read = self.read();
        let Some(analyzed) = read.program else { fail(&read.sources, &read.diagnostics) };
        analyzed
    }
}

/// Resolves a generated text, which may be invalid, and tries to prove the laws of its lattices.
#[cfg(feature = "verify")]
pub fn try_program(text: &str) -> Result<Program, String> {
    let Resolved { program, diagnostics, .. } = Source::text(text).resolve();
    if any_error(&diagnostics) {
        let describe = |found: &Diagnostic| format!("{}: {}", found.code.0, found.message);
        return Err(diagnostics.iter().map(describe).collect::<Vec<_>>().join("; "));
    }
    let program = program.expect("a program without errors");
    prover::lattice_laws::prove(&program, &mut Vec::new());
    Ok(program)
}

impl Resolved {
    /// Asserts that no stage has found an error.
    #[track_caller]
    pub fn checked(self) -> Checked {
        if any_error(&self.diagnostics) {
            fail(&self.sources, &self.diagnostics);
        }
        Checked { sources: self.sources, program: self.program.expect("a program without errors") }
    }
}

impl Checked {
    pub fn text(&self, span: Span) -> &str {
        self.sources.text(span)
    }

    pub fn name(&self, relation: RelationId) -> &str {
        &self.program.relation(relation).name
    }
}

/// Panics with the diagnostics and the whole text, because a random program is in no file.
#[track_caller]
fn fail(sources: &SourceMap, diagnostics: &[Diagnostic]) -> ! {
    let texts: Vec<&str> = sources.files().map(|(_, file)| &*file.text).collect();
    panic!("{}\n{}", texts.join("\n"), render(sources, diagnostics, false))
}
