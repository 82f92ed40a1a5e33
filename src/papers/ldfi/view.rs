//! The answer of `faults` as a document.

pub mod reasons;

use crate::json::show_tuples;
use crate::keywords::RoundsRun;
use crate::sweep::SweepStage;
use crate::vacuity::first_relevant_message;
use crate::why::RoundsExplanation;
use crate::{
    FaultCounterexample, FaultSet, FaultsAnswer, FaultsQuestion, LdfiVerdict, RoundsVacuity,
    Specification, Sweep, VerdictRule,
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
pub(crate) fn headline(
    program: &Program,
    question: &FaultsQuestion,
    answer: &FaultsAnswer,
) -> Headline {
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
        LdfiVerdict::Certified => (Tone::Good, describe_certificate(program, question, answer)),
        LdfiVerdict::Vacuous(vacuity) => {
            (Tone::Open, describe_vacuity(program, question, answer, vacuity))
        }
        LdfiVerdict::Inconclusive(bound) => {
            (Tone::Open, advice::no_answer(bound, advice::meaning(bound)))
        }
    };
    Headline::new(answer.verdict.name(), tone, meaning)
}

fn describe_certificate(
    program: &Program,
    question: &FaultsQuestion,
    answer: &FaultsAnswer,
) -> String {
    let within = describe_limits(&question.specification);
    let mut text = format!("no faults violate the specification within {within}");

    // Only the baseline rule certifies a program whose failure-free run lacks a `post` tuple.
    let criteria = &answer.criteria;
    let ignored = criteria.failure_free_pre() - criteria.failure_free_post();
    if !ignored.is_empty() {
        let facts = listed(&show_tuples(program, criteria.pre, &ignored), MAX_FACTS);
        text += &format!(", apart from {facts}, which `--verdict baseline` ignores");
    }
    text
}

fn describe_vacuity(
    program: &Program,
    question: &FaultsQuestion,
    answer: &FaultsAnswer,
    vacuity: RoundsVacuity,
) -> String {
    let specification = &question.specification;
    match vacuity {
        RoundsVacuity::NothingDemanded => {
            let which = match question.rule {
                VerdictRule::Invariant => "",
                VerdictRule::Baseline => " that `post` has without faults",
            };
            format!("no run has a `pre` fact{which} within {}", describe_limits(specification))
        }
        RoundsVacuity::NothingAchieved => {
            "the run without faults has no `post` fact, so there is nothing to check".to_string()
        }
        RoundsVacuity::NothingToLose => {
            let reason = match first_relevant_message(program, &answer.failure_free) {
                Some(round) => format!("the first message that it needs is sent in round {round}"),
                None => "it needs no message that a node sends to another".to_string(),
            };
            let within = describe_limits(specification);
            format!("no fault can affect the specification within {within}, because {reason}")
        }
        RoundsVacuity::UntestedInvariant => {
            view::coverage::untested(program, &answer.coverage.untested[0], "")
        }
    }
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

/// Returns what a counterexample loses or violates, and through which faults.
fn describe_violation(
    program: &Program,
    answer: &FaultsAnswer,
    counterexample: &FaultCounterexample,
) -> String {
    let faults = listed(&fault_list(program, &counterexample.faults), MAX_FACTS);
    if let Some(violation) = &counterexample.run.violation {
        let property = program.show_property(&violation.property);
        let violated = format!("`{property}` is violated in round {}", violation.round);
        return if counterexample.faults.is_empty() {
            format!("{violated} without any fault")
        } else {
            format!("{violated} after these faults: {faults}")
        };
    }

    let lost = show_tuples(program, answer.criteria.post, &counterexample.lost);
    let verb = if lost.len() == 1 { "is" } else { "are" };
    let missing = format!("{} {verb} missing", listed(&lost, MAX_FACTS));
    if counterexample.faults.is_empty() {
        return format!("{missing} without any fault, although `pre` requires it");
    }
    format!("{missing} after these faults: {faults}")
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
    parts.push(DocumentPart::program(case.sources, Vec::new()));

    let statistics = format!(
        "{}, {}, {}",
        counted(answer.statistics.runs, "run"),
        counted(answer.statistics.learned_clauses, "learned clause"),
        counted(answer.statistics.gates as u64, "circuit gate")
    );
    Document {
        headline: headline(program, question, answer),
        summary: view::coverage::summary(program, case.sources, &answer.coverage),
        parts,
        statistics,
    }
}

/// Names the bounds that would test more than these did.
fn next_step<'a>(case: &FaultsCase<'_>) -> Option<DocumentPart<'a>> {
    let Specification { eot, eff, crashes, .. } = case.question.specification;
    let first = first_relevant_message(case.program, &case.answer.failure_free);
    let wider = first.filter(|&round| round >= eff).map(|round| {
        let (eot, eff) = (eot.max(round + 2), round + 1);
        format!("to lose the messages of round {round}, use `--eot {eot} --eff {eff}`")
    });

    let steps = match case.answer.verdict {
        LdfiVerdict::Vacuous(RoundsVacuity::NothingDemanded | RoundsVacuity::NothingAchieved) => {
            vec!["allow more rounds (`--eot`), or check the rules for `pre` and `post`".to_string()]
        }
        LdfiVerdict::Vacuous(RoundsVacuity::NothingToLose) => vec![
            wider.unwrap_or_else(|| "allow more rounds (`--eot`)".to_string()),
            "to ask only about the run without faults, use `--eff 0 --crashes 0`".to_string(),
        ],
        LdfiVerdict::Vacuous(RoundsVacuity::UntestedInvariant) => {
            view::coverage::next_steps(case.program, &case.answer.coverage)
        }
        // A sweep without crashes looks more exhaustive than it is.
        LdfiVerdict::Certified if case.sweep.is_some() && crashes == 0 => {
            vec!["no node crashed in this sweep, so try it with `--crashes 1`".to_string()]
        }
        LdfiVerdict::Certified if eff > 0 => vec![wider?],
        _ => return None,
    };
    Some(view::next(Vec::new(), &steps))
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
    rows.extend(invariants_row(program, answer));
    let outcome = describe_outcome(program, answer);
    if !outcome.is_empty() {
        rows.push(LabeledRow::new("no faults", format!("the run without faults has {outcome}")));
    }
    rows.extend(view::network(program));
    rows
}

/// Returns the fact that violates an invariant, or the invariants that a certificate covers.
fn invariants_row(program: &Program, answer: &FaultsAnswer) -> Option<LabeledRow> {
    if let Some(first) = answer.counterexamples.first() {
        let fact = &first.run.violation.as_ref()?.fact;
        return Some(LabeledRow::new("violation", program.show_global_fact(fact)));
    }
    let invariants = program.invariants();
    let names = Vec::from_iter(invariants.map(|it| program.show_property(it)));
    if answer.verdict != LdfiVerdict::Certified || names.is_empty() {
        return None;
    }
    Some(LabeledRow::new("satisfies", names.join(", ")))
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
