//! Prepares the runs of an answer for display.

use crate::check::CheckCase;
use analysis::Analysis;
use dedalus::program::{Program, PropertyKind};
use dedalus::source::SourceMap;
use report::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility};
use semantics::LassoRun;
use semantics::violation::Violation;
use verify::answer::{ReplayedDivergence, ReplayedViolation};
use witness::trace::{RecordedRun, TraceSubject};

/// Returns all runs of an answer: one for each violation, or else for each `reachable` property
/// that holds, and then the two runs with different outcomes.
pub fn case_traces<'a>(case: &CheckCase<'a>) -> Vec<TraceSubject<'a>> {
    let CheckCase { program, sources, answer, in_depth, .. } = *case;
    let property_runs = answer.property_runs();
    let mut traces = Vec::new();
    for run in property_runs {
        let mut recorded = violation(program, run);
        // A single counterexample needs no title, because the headline introduces it.
        if property_runs.len() == 1 && run.property.kind != PropertyKind::Reachable {
            recorded.title.clear();
        }
        traces.push(TraceSubject { program, sources, runs: vec![recorded], in_depth });
    }
    if let Some(witness) = &answer.witness {
        let runs = divergent_runs(program, witness).into();
        traces.push(TraceSubject { program, sources, runs, in_depth });
    }
    traces
}

/// Returns a run that violates a property, or shows a `reachable` one.
pub fn violation<'a>(program: &Program, run: &'a ReplayedViolation) -> RecordedRun<'a> {
    let Violation { records, stem, at, .. } = &run.violation;
    let verb = if run.property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
    let title = format!("Trace that {verb} `{}`", program.show_property(&run.property));
    // The headline counts the steps of a finite counterexample, so the trace must show them all.
    let shows_idle_steps = !run.property.kind.is_eventual();
    RecordedRun {
        title,
        property: Some((run.property, *at)),
        shows_idle_steps,
        ..RecordedRun::new(records, *stem)
    }
}

/// Returns the two runs of a divergence, first the one with the contested fact.
pub fn divergent_runs<'a>(
    program: &Program,
    witness: &'a ReplayedDivergence,
) -> [RecordedRun<'a>; 2] {
    let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
    let titled = |run: &'a LassoRun, title: String| RecordedRun {
        title,
        fact: Some(&witness.fact),
        ..RecordedRun::new(&run.records, run.stem)
    };
    let [with, without] = &witness.runs;
    [
        titled(with, format!("Run A: {fact} becomes permanently true")),
        titled(without, "Run B: it does not".to_string()),
    ]
}

/// Returns the part of an answer that shows a trace.
pub fn part(subject: TraceSubject<'_>) -> DocumentPart<'_> {
    DocumentPart::new("runs", vec![Block::Trace(subject)])
}

/// Runs that a user requested, and what is known about them.
#[derive(Debug)]
pub struct RequestedRuns<'a> {
    /// The first line of the answer.
    pub headline: Headline,
    /// The traces to show.
    pub runs: Vec<TraceSubject<'a>>,
    /// What is known about the runs.
    pub rows: Vec<LabeledRow>,
    /// `(label, command)` pairs that replay the runs.
    pub commands: Vec<(String, String)>,
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
}

/// Returns the answer of `run` and `replay`.
pub fn document<'a>(requested: &RequestedRuns<'a>) -> Document<'a> {
    let RequestedRuns { sources, analysis, .. } = *requested;
    let points = analysis.points_of_order.iter().map(|point| point.span).collect();
    let no_suggestions = &[];
    let details = [
        super::rows("answer", requested.rows.clone()),
        DocumentPart::new("program", vec![Block::Program(sources, points)])
            .with_visibility(PartVisibility::OnPage),
        super::next(requested.commands.clone(), no_suggestions),
    ];
    let parts = requested.runs.iter().cloned().map(part).chain(details).collect();
    Document { headline: requested.headline.clone(), parts, ..Document::default() }
}
