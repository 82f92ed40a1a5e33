//! Prepares the runs of an answer for display.

use crate::check::Case;
use analysis::Analysis;
use dedalus::program::{Program, PropertyKind};
use dedalus::schedule::{Schedule, ScheduledStep, critical};
use dedalus::source::SourceMap;
use report::document::{Block, Document, Headline, Part, Row, Shown};
use report::run::Recorded;
use semantics::violation::Violation;
use verify::answer::{ReplayedViolation, Witness};

/// Returns all runs of an answer: one for each violation, then the two runs with different outcomes.
pub fn of_case<'a>(case: &Case<'a>) -> Vec<Recorded<'a>> {
    violations(case).into_iter().chain(witness(case).into_iter().flatten()).collect()
}

/// Returns a run for each violated property, or else for each `reachable` property that holds.
pub fn violations<'a>(case: &Case<'a>) -> Vec<Recorded<'a>> {
    let several = case.answer.property_runs().len() > 1;
    let run = |found: &'a ReplayedViolation| {
        let run = violation(case.program, found);
        if several { run } else { Recorded { title: String::new(), ..run } }
    };
    case.answer.property_runs().iter().map(run).collect()
}

/// Returns a run that violates a property, or shows a `reachable` one.
pub fn violation<'a>(program: &Program, found: &'a ReplayedViolation) -> Recorded<'a> {
    let Violation { records, stem, facts, .. } = &found.violation;
    let is_eventual = found.property.kind.is_eventual();
    let part = match records.len() {
        0 => "initial state",
        _ if is_eventual => "run",
        _ => "last step",
    };
    let is_example = found.property.kind == PropertyKind::Reachable;
    let title = format!(
        "The {part} {} `{}`",
        if is_example { "shows" } else { "violates" },
        program.show_property(&found.property)
    );
    // The violation belongs to the whole loop, and not to its last step.
    let violated = if is_eventual || is_example { &[][..] } else { facts };
    Recorded { title, records, stem: *stem, fact: None, differs_at: None, violated }
}

/// Returns the two runs with different outcomes, if the answer has them.
pub fn witness<'a>(case: &Case<'a>) -> Option<[Recorded<'a>; 2]> {
    case.answer.witness.as_ref().map(|witness| of_witness(case.program, witness))
}

/// Returns the two runs of a witness.
pub fn of_witness<'a>(program: &Program, witness: &'a Witness) -> [Recorded<'a>; 2] {
    let fact = program.show_fact(witness.fact.node, &witness.fact.fact);
    let marks = marks(witness.schedules.each_ref());
    let run = |number: usize, title: String| {
        let (run, differs_at) = (&witness.runs[number], Some(marks[number]));
        Recorded { title, records: &run.records, stem: run.stem, fact: Some(&witness.fact), differs_at, violated: &[] }
    };
    [run(0, format!("Run 1: {fact} becomes permanently true")), run(1, "Run 2: it does not".to_string())]
}

/// Finds the first step of a node that receives different messages in two runs. Returns its number at this node, from 1, and
/// for each run its index and the step.
///
/// Steps of different nodes may be in another order in the two runs. That alone makes no difference to any node.
pub fn first_difference([first, second]: [&Schedule; 2]) -> Option<(usize, [(usize, &ScheduledStep); 2])> {
    let mut taken = std::collections::BTreeMap::new();
    first.steps().enumerate().find_map(|(index, step)| {
        let number = *taken.entry(step.node).and_modify(|number| *number += 1).or_insert(1);
        let own = second.steps().enumerate().filter(|(_, other)| other.node == step.node);
        let (stem, cycle): (Vec<_>, Vec<_>) = own.partition(|&(index, _)| index < second.stem.len());
        let other = match (number - 1_usize).checked_sub(stem.len()) {
            None => stem[number - 1],
            Some(later) => cycle[later.checked_rem(cycle.len())?],
        };
        let [one, two] = [step, other.1].map(|step| (&step.deliver, &step.input, &step.faults));
        (one != two).then_some((number, [(index, step), other]))
    })
}

/// Returns for each of two runs the index of the step that pictures mark. It is the one that the text names.
pub fn marks(schedules: [&Schedule; 2]) -> [usize; 2] {
    let steps = first_difference(schedules).map(|(_, steps)| steps.map(|(index, _)| index));
    steps.unwrap_or([critical(schedules[0], schedules[1]); 2])
}

/// Runs that a user requested, and what is known about them.
#[derive(Debug)]
pub struct Requested<'a> {
    /// The first line of the answer.
    pub headline: Headline,
    /// The runs. Two runs that differ somewhere are compared.
    pub runs: Vec<Recorded<'a>>,
    /// What is known about the runs.
    pub rows: Vec<Row>,
    /// Commands that replay the runs.
    pub commands: Vec<(String, String)>,
    /// The program.
    pub program: &'a Program,
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
}

/// Returns the answer of `run` and `replay`. `in_full` adds the details of each step, which only a page shows.
pub fn document<'a>(requested: &Requested<'a>, in_full: bool) -> Document<'a> {
    let Requested { program, sources, analysis, .. } = *requested;
    let draw = |run: &Recorded<'a>, other: Option<&Recorded<'a>>| {
        if in_full { run.in_full(program, sources, other) } else { run.picture(program) }
    };
    let blocks = match &requested.runs[..] {
        [first, second] if first.differs_at.is_some() => {
            vec![Block::Runs(vec![draw(first, Some(second)), draw(second, Some(first))])]
        }
        runs => runs.iter().map(|run| Block::Runs(vec![draw(run, None)])).collect(),
    };
    let points = analysis.points_of_order.iter().map(|point| point.span).collect();
    let parts = vec![
        Part::new("runs", blocks),
        super::rows("answer", requested.rows.clone()),
        Part::new("program", vec![Block::Program(sources, points)]).shown(Shown::OnPage),
        super::next(requested.commands.clone(), &[]),
    ];
    Document { headline: requested.headline.clone(), parts, ..Document::default() }
}
