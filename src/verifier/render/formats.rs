//! The output formats that show runs: pictures and traces.
//!
//! To add a format, write its function and add it to [`FORMATS`]. The command line finds it there.

use crate::rounds::RecordedRounds;
use crate::{itf, trace};
use dedalus::program::Program;
use witness::trace::{ShownSteps, Trace, TraceSubject};

/// The runs of an answer.
#[derive(Debug)]
pub enum DrawableRuns<'a> {
    /// Runs of the asynchronous network (semantics §2).
    Runs(Vec<TraceSubject<'a>>),
    /// Runs of a real system.
    Observed(Vec<Trace>),
    /// Runs in synchronous rounds, with faults.
    Rounds(&'a Program, Vec<RecordedRounds<'a>>),
}

impl DrawableRuns<'_> {
    /// Returns the number of runs.
    pub fn count(&self) -> usize {
        match self {
            DrawableRuns::Runs(subjects) => subjects.iter().map(|subject| subject.runs.len()).sum(),
            DrawableRuns::Observed(traces) => traces.len(),
            DrawableRuns::Rounds(_, runs) => runs.len(),
        }
    }
}

fn as_svg(runs: &DrawableRuns<'_>, all_steps: bool) -> String {
    let traces: Vec<_> = match runs {
        DrawableRuns::Runs(subjects) => {
            subjects.iter().map(|subject| subject.trace(ShownSteps::all_if(all_steps))).collect()
        }
        DrawableRuns::Observed(traces) => traces.clone(),
        DrawableRuns::Rounds(program, runs) => {
            runs.iter().map(|run| run.trace(program, None)).collect()
        }
    };
    trace::svg::file(&traces)
}

fn as_itf(runs: &DrawableRuns<'_>, index: usize) -> String {
    match runs {
        DrawableRuns::Runs(subjects) => {
            let runs: Vec<_> = subjects.iter().flat_map(|subject| &subject.runs).collect();
            itf::asynchronous_trace(subjects[0].program, runs[index])
        }
        DrawableRuns::Observed(traces) => itf::observed_trace(&traces[index]),
        DrawableRuns::Rounds(program, runs) => itf::synchronous_trace(program, &runs[index]),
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
    pub write: RunWriter,
}

/// How a format writes runs.
#[derive(Debug, Clone, Copy)]
pub enum RunWriter {
    /// All runs of the answer in one text. The flag asks for all their steps (`-v`).
    All(fn(&DrawableRuns<'_>, bool) -> String),
    /// One run, which the user selects with `--run`. The function gets its index, counted from 0.
    One(fn(&DrawableRuns<'_>, usize) -> String),
}

/// All formats that show runs, in the order of `--help`.
pub const FORMATS: [RunFormat; 2] = [
    RunFormat { name: "svg", about: "A diagram of the runs", write: RunWriter::All(as_svg) },
    RunFormat {
        name: "itf",
        about: "One run in the Informal Trace Format, for the trace viewers of TLA+ and Quint",
        write: RunWriter::One(as_itf),
    },
];
