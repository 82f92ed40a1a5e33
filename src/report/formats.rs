//! The output formats that show runs: pictures and traces.
//!
//! To add a format, write its function and add it to [`FORMATS`]. The command line finds it there.

use crate::run::{Recorded, RecordedRounds, Run};
use crate::{itf, svg};
use dedalus::program::Program;

/// A run that can be drawn or written as a trace.
#[derive(Debug)]
pub enum Drawable<'a> {
    /// A run of the asynchronous network (semantics §2).
    Run(Recorded<'a>),
    /// A run in synchronous rounds, with faults.
    Rounds(RecordedRounds<'a>),
}

impl Drawable<'_> {
    /// Returns the run for a picture.
    pub fn picture(&self, program: &Program) -> Run {
        match self {
            Drawable::Run(run) => run.picture(program),
            Drawable::Rounds(run) => run.picture(program, None),
        }
    }
}

/// An output format that shows runs.
#[derive(Debug, Clone, Copy)]
pub struct RunFormat {
    /// The name after `--format`, which is also the extension of its files.
    pub name: &'static str,
    /// The description for `--help`.
    pub about: &'static str,
    /// Writes the runs.
    pub write: Write,
}

/// How a format writes runs.
#[derive(Debug, Clone, Copy)]
pub enum Write {
    /// All runs of the answer in one text.
    All(fn(&[Run]) -> String),
    /// One run, which the user can select with `--run`.
    One(fn(&Program, &Drawable<'_>) -> String),
}

/// All formats that show runs, in the order of `--help`.
pub const FORMATS: [RunFormat; 2] = [
    RunFormat { name: "svg", about: "A picture of the runs", write: Write::All(svg::file) },
    RunFormat {
        name: "itf",
        about: "One run in the Informal Trace Format, for the trace viewers of TLA+ and Quint",
        write: Write::One(|program, run| match run {
            Drawable::Run(run) => itf::trace(program, run),
            Drawable::Rounds(run) => itf::rounds(program, run),
        }),
    },
];
