//! Prepares the runs of an answer for display.

use crate::check::Case;
use analysis::Analysis;
use dedalus::program::{Program, PropertyKind};
use dedalus::source::SourceMap;
use report::document::{Block, Document, Headline, Part, Row, Shown};
use semantics::violation::Violation;
use verify::answer::{ReplayedViolation, Witness};
use witness::trace::{Recorded, Subject};

/// Returns all runs of an answer: one for each violation, or else for each `reachable` property
/// that holds, and then the two runs with different outcomes.
pub fn of_case<'a>(case: &Case<'a>) -> Vec<Subject<'a>> {
    let several = case.answer.property_runs().len() > 1;
    let titled = |found: &'a ReplayedViolation| {
        let run = violation(case.program, found);
        vec![if several || found.property.kind == PropertyKind::Reachable {
            run
        } else {
            Recorded { title: String::new(), ..run }
        }]
    };
    let pair = case.answer.witness.as_ref().map(|witness| of_witness(case.program, witness).into());
    let subject = |runs| Subject {
        program: case.program,
        sources: case.sources,
        runs,
        in_depth: case.in_depth,
    };
    case.answer.property_runs().iter().map(titled).chain(pair).map(subject).collect()
}

/// Returns a run that violates a property, or shows a `reachable` one.
pub fn violation<'a>(program: &Program, found: &'a ReplayedViolation) -> Recorded<'a> {
    let Violation { records, stem, at, .. } = &found.violation;
    let verb = if found.property.kind == PropertyKind::Reachable { "shows" } else { "violates" };
    let title = format!("Trace that {verb} `{}`", program.show_property(&found.property));
    let shows_idle_steps = !found.property.kind.is_eventual();
    Recorded {
        title,
        property: Some((found.property, *at)),
        shows_idle_steps,
        ..Recorded::new(records, *stem)
    }
}

/// Returns the two runs of a witness.
pub fn of_witness<'a>(program: &Program, witness: &'a Witness) -> [Recorded<'a>; 2] {
    let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
    let run = |number: usize, title: String| {
        let run = &witness.runs[number];
        Recorded { title, fact: Some(&witness.fact), ..Recorded::new(&run.records, run.stem) }
    };
    [
        run(0, format!("Run A: {fact} becomes permanently true")),
        run(1, "Run B: it does not".to_string()),
    ]
}

/// Returns the part of an answer that shows a trace.
pub fn part(subject: Subject<'_>) -> Part<'_> {
    Part::new("runs", vec![Block::Trace(subject)])
}

/// Runs that a user requested, and what is known about them.
#[derive(Debug)]
pub struct Requested<'a> {
    /// The first line of the answer.
    pub headline: Headline,
    /// The runs.
    pub runs: Vec<Subject<'a>>,
    /// What is known about the runs.
    pub rows: Vec<Row>,
    /// Commands that replay the runs.
    pub commands: Vec<(String, String)>,
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
}

/// Returns the answer of `run` and `replay`.
pub fn document<'a>(requested: &Requested<'a>) -> Document<'a> {
    let Requested { sources, analysis, .. } = *requested;
    let points = analysis.points_of_order.iter().map(|point| point.span).collect();
    let details = [
        super::rows("answer", requested.rows.clone()),
        Part::new("program", vec![Block::Program(sources, points)]).shown(Shown::OnPage),
        super::next(requested.commands.clone(), &[]),
    ];
    let parts = requested.runs.iter().cloned().map(part).chain(details).collect();
    Document { headline: requested.headline.clone(), parts, ..Document::default() }
}
