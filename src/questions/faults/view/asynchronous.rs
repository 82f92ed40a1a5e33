//! The answer of `faults --async` as a document.

use crate::faults::asynchronous::{Answer, Counterexample, Question};
use crate::faults::plan::{Fault, Tolerance};
use crate::faults::{Verdict, VerdictRule};
use crate::view;
use crate::view::{advice, runs};
use analysis::Analysis;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::style::Tone;
use report::words::{counted, listed};
use std::collections::BTreeSet;

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 8;

/// Returns the first line of the answer.
pub fn headline(question: &Question, answer: &Answer) -> Headline {
    let (tone, meaning) = match answer.verdict {
        Verdict::Counterexample => (Tone::Bad, answer.counterexamples.first().map_or_else(String::new, loss)),
        Verdict::Certified => {
            let within = within(&question.tolerance);
            (Tone::Good, format!("no run with at most {within} violates the specification"))
        }
        Verdict::Vacuous => {
            let which = if answer.promised.is_empty() { "pre" } else { "post" };
            (Tone::Open, format!("no run without faults has a `{which}` fact, so there is nothing to check"))
        }
        Verdict::Inconclusive(bound) => (Tone::Open, advice::no_answer(bound, advice::meaning(bound))),
    };
    Headline::new(answer.verdict.name(), tone, meaning)
}

fn within(tolerance: &Tolerance) -> String {
    let kinds = [
        (tolerance.omissions, "lost message"),
        (tolerance.crashes, "crash"),
        (tolerance.restarts, "restart"),
        (tolerance.duplications, "duplicated message"),
    ];
    let allowed = kinds.into_iter().filter(|&(max, _)| max > 0);
    let allowed: Vec<String> = allowed.map(|(max, what)| counted(max as u64, what)).collect();
    if allowed.is_empty() { "0 faults".to_string() } else { allowed.join(", ") }
}

/// Returns what a counterexample loses, and through which faults.
fn loss(found: &Counterexample) -> String {
    let lacks = found.claim().lacks;
    let lacks: Vec<String> = lacks.iter().map(|fact| found.program.show_global_fact(fact)).collect();
    let (missing, is) = (listed(&lacks, MAX_FACTS), if lacks.len() == 1 { "is" } else { "are" });
    if found.faults.is_empty() {
        return format!("{missing} {is} missing without any fault");
    }
    format!(
        "{missing} {is} missing in the outcome after these faults: {}",
        listed(&faults(&found.program, found), MAX_FACTS)
    )
}

/// Returns each fault in a few words.
fn faults(program: &Program, found: &Counterexample) -> Vec<String> {
    let name = |node| program.show_node(node);
    let words = |&(fault, step): &(Fault, u64)| match fault {
        Fault::Omission { from, to } => format!("{} to {} lost in step {step} of {}", name(from), name(to), name(from)),
        Fault::Crash { node } => format!("{} crashed in its step {step}", name(node)),
        Fault::Restart { node } => format!("{} restarted after its step {step}", name(node)),
        Fault::Duplication { from, to } => {
            format!("{} to {} duplicated in step {step} of {}", name(from), name(to), name(from))
        }
    };
    found.faults.iter().map(words).collect()
}

/// Returns the answer. `bad` has the text of the program with the faults of the counterexample. `replay` has the
/// commands that replay the counterexample.
pub fn document<'a>(
    (program, analysis): (&'a Program, &'a Analysis),
    sources: &'a SourceMap,
    question: &Question,
    answer: &'a Answer,
    bad: &'a SourceMap,
    (replay, in_full): (Vec<(String, String)>, bool),
) -> Document<'a> {
    let mut parts = Vec::new();
    if let Some(found) = answer.counterexamples.first() {
        let run = runs::of_counterexample(found);
        let run = if in_full { run.in_full(&found.program, bad, None) } else { run.picture(&found.program) };
        let mut blocks = vec![Block::Runs(vec![run])];
        if !found.faults.is_empty() {
            blocks.push(Block::Text(
                "The program of this run has rules for the faults. The picture does not show a message that is lost."
                    .into(),
            ));
        }
        if !found.minimal {
            let open =
                "Fewer faults may be enough: a limit was reached before all runs with fewer faults were explored.";
            blocks.push(Block::Text(open.into()));
        }
        parts.push(Part::new("runs", blocks));
    }
    if answer.counterexamples.len() > 1 {
        let of = |found: &Counterexample| listed(&faults(&found.program, found), usize::MAX).into();
        let mut items: Vec<Text> = answer.counterexamples.iter().map(of).collect();
        if !answer.complete {
            items.push("perhaps others".into());
        }
        parts.push(Part::new("counterexamples", vec![Block::List(items)]).heading("Minimal counterexamples"));
    }
    let facts = |facts: &BTreeSet<String>| Text::facts(facts.iter().cloned().collect());
    let what = match question.rule {
        VerdictRule::Invariant => "in the outcome of every run without faults",
        VerdictRule::Baseline => "in the outcome of every run without faults, and required in every run",
    };
    let mut rows = vec![
        Row::new("pre", facts(&answer.promised).and(": in the outcome of some run without faults")),
        Row::new("post", facts(&answer.fulfilled).and(format!(": {what}"))),
    ];
    rows.extend(view::network(program));
    parts.push(view::rows("answer", rows));
    let listing = match answer.counterexamples.first() {
        Some(_) => Part::new("program", vec![Block::Program(bad, Vec::new())]).heading("The program with its faults"),
        None => {
            let points = analysis.points_of_order.iter().map(|point| point.span).collect();
            Part::new("program", vec![Block::Program(sources, points)])
        }
    };
    parts.push(listing.shown(Shown::OnPage));
    parts.push(view::next(replay, &[]));
    let figures = &answer.figures;
    let statistics = format!(
        "{}, {}, {}",
        counted(answer.plans, "fault combination"),
        counted(figures.states as u64, "state"),
        counted(figures.transitions as u64, "transition")
    );
    Document { headline: headline(question, answer), parts, statistics, ..Document::default() }
}
