//! Prepares the runs of an answer for display.

use crate::check::CheckCase;
use crate::check::view::named_violations;
use classifier::Analysis;
use dedalus::program::{Program, PropertyKind};
use dedalus::source::SourceMap;
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow};
use render::next_step::NextStep;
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
        if (property_runs.len() == 1 || named_violations(case) == [&run.property])
            && run.property.kind != PropertyKind::Reachable
        {
            recorded.title.clear();
        }
        traces.push(TraceSubject { in_depth, ..TraceSubject::new(program, sources, [recorded]) });
    }
    if let Some(witness) = &answer.witness {
        traces.push(TraceSubject { in_depth, ..divergence(program, sources, witness) });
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
pub fn divergence<'a>(
    program: &'a Program,
    sources: &'a SourceMap,
    witness: &'a ReplayedDivergence,
) -> TraceSubject<'a> {
    let fact = witness.fact.show(program);
    let titled = |run: &'a LassoRun, title: String| RecordedRun {
        title,
        fact: Some(&witness.fact),
        ..RecordedRun::new(&run.records, run.stem)
    };
    let [with, without] = &witness.runs;
    let runs = [
        titled(with, format!("Run A: {fact} becomes permanently true")),
        titled(without, "Run B: it does not".to_string()),
    ];
    TraceSubject { decision: witness.decision, ..TraceSubject::new(program, sources, runs) }
}

/// Returns a clause that says what the outcome of a diffluent program depends on.
pub fn dependence(program: &Program, witness: Option<&ReplayedDivergence>) -> String {
    let question = match witness {
        Some(ReplayedDivergence { decision: Some(decision), runs: [a, b], .. }) => {
            &decision.question(program, [&a.records, &b.records])
        }
        Some(witness) if witness.runs.iter().any(LassoRun::has_faults) => {
            "faults and message timing"
        }
        _ => "when messages arrive",
    };
    format!("the outcome depends on {question}")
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
    /// The steps that replay the runs.
    pub commands: Vec<NextStep>,
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
}

/// Returns the answer of `run` and `replay`.
pub fn document<'a>(requested: &RequestedRuns<'a>) -> Document<'a> {
    let RequestedRuns { sources, analysis, .. } = *requested;
    let points = analysis.spans_of_points();
    let details = [
        super::rows("answer", requested.rows.clone()),
        DocumentPart::program(sources, points),
        super::replays(requested.commands.clone()),
    ];
    let parts = requested.runs.iter().cloned().map(part).chain(details).collect();
    Document { headline: requested.headline.clone(), parts, ..Document::default() }
}
