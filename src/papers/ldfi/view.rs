//! The answer of `faults` as a document.

pub mod reasons;

use crate::json::show_tuples;
use crate::keywords::RoundsRun;
use crate::sweep::SweepStage;
use crate::why::RoundsExplanation;
use crate::{
    FaultCounterexample, FaultSet, FaultsAnswer, FaultsQuestion, LdfiVerdict, Specification, Sweep,
};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use questions::view;
use questions::view::advice;
use reasons::explanation_tree;
use render::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use render::rounds::RecordedRounds;
use render::style::Tone;
use render::words::{counted, listed};
use semantics::rounds::specification::RoundFault;
use std::borrow::Cow;

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 8;
/// The maximum number of counterexamples that a page draws in addition to the first.
const MAX_DRAWN: usize = 6;

/// An answer of `faults`, with everything that is needed to present it.
#[derive(Debug, Clone, Copy)]
pub struct FaultsCase<'a> {
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The program.
    pub program: &'a Program,
    /// The question.
    pub question: &'a FaultsQuestion,
    /// The answer.
    pub answer: &'a FaultsAnswer,
    /// The specifications that were tried, if there were several.
    pub sweep: Option<&'a Sweep>,
    /// The explanation of a fact, if one was asked for.
    pub why: Option<&'a FactExplanation>,
}

/// Why a fact is in the outcome of a run, or why it is not.
#[derive(Debug)]
pub struct FactExplanation {
    /// The fact, as the program would spell it.
    pub fact: String,
    /// The run that is explained.
    pub run: RoundsRun,
    /// The reasons.
    pub why: RoundsExplanation,
}

/// Returns the first line of the answer.
fn headline(program: &Program, question: &FaultsQuestion, answer: &FaultsAnswer) -> Headline {
    let (tone, meaning) = match answer.verdict {
        LdfiVerdict::Counterexample => {
            let first = answer.counterexamples.first();
            (
                Tone::Bad,
                first.map_or_else(String::new, |counterexample| {
                    describe_violation(program, answer, counterexample)
                }),
            )
        }
        LdfiVerdict::Certified => {
            let within = describe_limits(&question.specification);
            (Tone::Good, format!("no faults violate the specification within {within}"))
        }
        LdfiVerdict::Vacuous => {
            let which = if answer.criteria.failure_free_pre().is_empty() { "pre" } else { "post" };
            (
                Tone::Open,
                format!(
                    "the run without faults has no `{which}` fact, so there is nothing to check"
                ),
            )
        }
        LdfiVerdict::Inconclusive(bound) => {
            (Tone::Open, advice::no_answer(bound, advice::meaning(bound)))
        }
    };
    Headline::new(answer.verdict.name(), tone, meaning)
}

fn describe_limits(specification: &Specification) -> String {
    let Specification { eot, eff, crashes, .. } = *specification;
    let losses = if eff <= 1 {
        "no lost messages".to_string()
    } else {
        format!("lost messages before round {eff}")
    };
    let crashes = if crashes == 0 {
        "no crashes".to_string()
    } else {
        format!("at most {}", counted(crashes as u64, "crash"))
    };
    format!("{eot} rounds, with {losses} and {crashes}")
}

/// Returns what a counterexample loses, and through which faults.
fn describe_violation(
    program: &Program,
    answer: &FaultsAnswer,
    counterexample: &FaultCounterexample,
) -> String {
    let lost = show_tuples(program, answer.criteria.post, &counterexample.lost);
    let verb = if lost.len() == 1 { "is" } else { "are" };
    let missing = format!("{} {verb} missing", listed(&lost, MAX_FACTS));
    if counterexample.faults.is_empty() {
        return format!("{missing} without any fault, although `pre` requires it");
    }
    format!(
        "{missing} after these faults: {}",
        listed(&fault_list(program, &counterexample.faults), MAX_FACTS)
    )
}

/// Returns each fault in a few words.
pub fn fault_list(program: &Program, faults: &FaultSet) -> Vec<String> {
    let name = |node| program.show_node(node);
    let words = |fault| match fault {
        RoundFault::Omission(lost) => {
            format!("{} to {} lost in round {}", name(lost.from), name(lost.to), lost.time)
        }
        RoundFault::Crash(crash) => format!("{} crashed in round {}", name(crash.node), crash.time),
    };
    faults.iter().map(words).collect()
}

/// Returns all runs of an answer: the counterexamples, then the run without faults.
pub fn runs<'a>(
    program: &Program,
    question: &FaultsQuestion,
    answer: &'a FaultsAnswer,
) -> Vec<RecordedRounds<'a>> {
    let crash_mode = question.specification.crash_mode;
    let failing = answer.counterexamples.iter().map(|counterexample| {
        let faults = fault_list(program, &counterexample.faults);
        let title = if faults.is_empty() {
            "Without any fault".to_string()
        } else {
            format!("With {}", faults.join(", "))
        };
        RecordedRounds {
            title,
            run: &counterexample.run,
            faults: Cow::Borrowed(&counterexample.faults),
            crash_mode,
        }
    });
    let mut runs: Vec<_> = failing.collect();

    // The failure-free run has no rounds if it reached a limit.
    if !answer.failure_free.rounds.is_empty() {
        runs.push(RecordedRounds {
            title: "Without faults".to_string(),
            run: &answer.failure_free,
            faults: Cow::Owned(FaultSet::none()),
            crash_mode,
        });
    }
    runs
}

/// Returns the whole answer, ready to be rendered as text or as a web page.
pub fn document<'a>(case: &FaultsCase<'a>) -> Document<'a> {
    let FaultsCase { program, question, answer, .. } = *case;
    let mut parts = pictures(case);
    if answer.counterexamples.len() > 1 {
        parts.push(counterexample_list(program, answer));
    }
    parts.push(view::rows("answer", summary_rows(case)));
    parts.extend(case.sweep.map(sweep_table));
    parts.extend(explanation(case));
    parts.extend(next_step(case));
    parts.push(
        DocumentPart::new("program", vec![Block::Program(case.sources, Vec::new())])
            .with_visibility(PartVisibility::OnPage),
    );

    let statistics = format!(
        "{}, {}, {}",
        counted(answer.statistics.runs, "run"),
        counted(answer.statistics.learned_clauses, "learned clause"),
        counted(answer.statistics.gates as u64, "circuit gate")
    );
    Document {
        headline: headline(program, question, answer),
        parts,
        statistics,
        ..Document::default()
    }
}

/// Points out crashes after a sweep without them, which looks more exhaustive than it is.
fn next_step<'a>(case: &FaultsCase<'_>) -> Option<DocumentPart<'a>> {
    let is_certified = case.answer.verdict == LdfiVerdict::Certified;
    if case.sweep.is_none() || !is_certified || case.question.specification.crashes > 0 {
        return None;
    }
    let step = "no node crashed in this sweep, so try it with `--crashes 1`";
    Some(view::next(Vec::new(), &[step.to_string()]))
}

fn counterexample_list<'a>(program: &Program, answer: &FaultsAnswer) -> DocumentPart<'a> {
    let mut items: Vec<Text> = Vec::new();
    for counterexample in &answer.counterexamples {
        items.push(listed(&fault_list(program, &counterexample.faults), usize::MAX).into());
    }
    if !answer.complete {
        items.push("perhaps others".into());
    }
    DocumentPart::new("counterexamples", vec![Block::List(items)])
        .heading("Minimal counterexamples")
}

/// Returns the tree of reasons, if the case has an explanation.
fn explanation<'a>(case: &FaultsCase<'a>) -> Option<DocumentPart<'a>> {
    let FactExplanation { fact, run, why } = case.why?;
    let in_counterexample = *run == RoundsRun::Counterexample;
    // The reasons link to the picture of their run. A run with faults is drawn first.
    let has_faulty_run =
        case.answer.counterexamples.first().is_some_and(|first| !first.faults.is_empty());
    let run_index = if has_faulty_run && !in_counterexample { 1 } else { 0 };
    let reasons = explanation_tree(case.program, case.sources, run_index, why);

    let holds = if why.holds() { "is true" } else { "is not true" };
    let run = if in_counterexample { "with these faults" } else { "without faults" };
    Some(
        DocumentPart::new("why", vec![Block::Tree(reasons)])
            .heading(format!("Why {fact} {holds} {run}")),
    )
}

/// Draws the first counterexample beside the run without faults. Only a web page shows further
/// counterexamples.
fn pictures<'a>(case: &FaultsCase<'a>) -> Vec<DocumentPart<'a>> {
    let FaultsCase { program, question, answer, .. } = *case;
    let runs = runs(program, question, answer);
    let part = |runs| DocumentPart::new("runs", vec![Block::Rounds(program, runs)]);
    let Some(first) = answer.counterexamples.first() else {
        return vec![part(runs).with_visibility(PartVisibility::OnPage)];
    };

    let (failing, failure_free) = runs.split_at(answer.counterexamples.len());
    let mut side_by_side = vec![failing[0].clone()];
    if !first.faults.is_empty() {
        side_by_side.extend_from_slice(failure_free);
    }

    let mut parts = vec![part(side_by_side)];
    for run in failing.iter().skip(1).take(MAX_DRAWN) {
        parts.push(
            part(vec![run.clone()])
                .heading("Another minimal counterexample")
                .with_visibility(PartVisibility::OnPage),
        );
    }
    parts
}

fn summary_rows(case: &FaultsCase<'_>) -> Vec<LabeledRow> {
    let FaultsCase { program, question, answer, .. } = *case;
    let specification = &question.specification;
    let limits = format!(
        "{} rounds (EOT), messages lost before round {} (EFF), at most {}",
        specification.eot,
        specification.eff,
        counted(specification.crashes as u64, "crash")
    );
    let mut rows = vec![LabeledRow::new("limits", limits)];
    let outcome = describe_outcome(program, answer);
    if !outcome.is_empty() {
        rows.push(LabeledRow::new("no faults", format!("the run without faults has {outcome}")));
    }
    rows.extend(view::network(program));
    rows
}

/// Returns the `pre` and `post` facts of the run without faults.
fn describe_outcome(program: &Program, answer: &FaultsAnswer) -> String {
    let criteria = &answer.criteria;
    let pre = criteria.failure_free_pre();
    let post = criteria.failure_free_post();
    let groups = [
        (criteria.pre, pre & post, "with the same `post` fact"),
        (criteria.pre, pre - post, "without the same `post` fact"),
        (criteria.post, post - pre, "without a `pre` fact"),
    ];

    let mut phrases = Vec::new();
    for (relation, tuples, description) in groups {
        if !tuples.is_empty() {
            let facts = show_tuples(program, relation, &tuples);
            phrases.push(format!("{} {description}", listed(&facts, MAX_FACTS)));
        }
    }
    phrases.join("; ")
}

/// Returns the specifications that a sweep tried. Consecutive stages with the same EOT and result
/// share a row.
fn sweep_table<'a>(sweep: &Sweep) -> DocumentPart<'a> {
    let rows = sweep
        .stages
        .chunk_by(|a, b| a.specification.eot == b.specification.eot && a.name() == b.name())
        .map(|stages| (Tone::Strong, sweep_row(stages)))
        .collect();
    let header = ["EOT", "EFF", "crashes", "runs", "result"].map(str::to_string).to_vec();
    DocumentPart::new("limits", vec![Block::Table(header, rows)]).heading("Bounds tried")
}

fn sweep_row(stages: &[SweepStage]) -> Vec<String> {
    let range = |least: u64, most: u64| {
        if least == most { format!("{least}") } else { format!("{least} to {most}") }
    };
    let first = stages[0];
    let last = stages[stages.len() - 1];
    let crashes = stages.iter().map(|stage| stage.specification.crashes as u64);
    let result =
        if first.early { "too few rounds for the run without faults" } else { first.name() };
    vec![
        first.specification.eot.to_string(),
        range(first.specification.eff, last.specification.eff),
        range(crashes.clone().min().unwrap_or(0), crashes.max().unwrap_or(0)),
        counted(stages.iter().map(|stage| stage.runs).sum(), "run"),
        result.to_string(),
    ]
}
