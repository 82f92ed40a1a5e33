//! The answer of `faults` as a document.

pub mod reasons;

use crate::json::shown as shown_tuples;
use crate::why::Why;
use crate::{Answer, Counterexample, FaultSet, Question, Sweep, Verdict};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use reasons::of_rounds;
use report::document::{Block, Document, Headline, Part, Row, Shown, Text};
use report::rounds::RecordedRounds;
use report::style::Tone;
use report::words::{counted, listed};
use semantics::rounds::specification::Fault;
use std::borrow::Cow;
use std::collections::BTreeSet;
use watershed::view;
use watershed::view::advice;

/// The maximum number of facts in a sentence.
const MAX_FACTS: usize = 8;
/// The maximum number of counterexamples that a page draws.
const MAX_DRAWN: usize = 6;

/// What the answer is about.
#[derive(Debug, Clone, Copy)]
pub struct FaultsCase<'a> {
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The program.
    pub program: &'a Program,
    /// The question.
    pub question: &'a Question,
    /// The answer.
    pub answer: &'a Answer,
    /// The specifications that were tried, if there were several.
    pub sweep: Option<&'a Sweep>,
    /// An explanation: the fact, whether it is about the counterexample, and the reasons.
    pub why: Option<(&'a str, bool, &'a Why)>,
}

/// Returns the first line of the answer.
fn headline(program: &Program, question: &Question, answer: &Answer) -> Headline {
    let specification = &question.specification;
    let (eot, eff) = (specification.eot, specification.eff);
    let crashes = counted(specification.crashes as u64, "crash");
    let losses = if eff <= 1 {
        "no lost messages".to_string()
    } else {
        format!("lost messages before round {eff}")
    };
    let crashes = if specification.crashes == 0 {
        "no crashes".to_string()
    } else {
        format!("at most {crashes}")
    };
    let within = format!("{eot} rounds, with {losses} and {crashes}");
    let (tone, meaning) = match answer.verdict {
        Verdict::Counterexample => {
            let first = answer.counterexamples.first();
            (Tone::Bad, first.map_or_else(String::new, |found| loss(program, answer, found)))
        }
        Verdict::Certified => {
            (Tone::Good, format!("no faults violate the specification within {within}"))
        }
        Verdict::Vacuous => {
            let which = if answer.judgement.promised().is_empty() { "pre" } else { "post" };
            (
                Tone::Open,
                format!(
                    "the run without faults has no `{which}` fact, so there is nothing to check"
                ),
            )
        }
        Verdict::Inconclusive(bound) => {
            (Tone::Open, advice::no_answer(bound, advice::meaning(bound)))
        }
    };
    Headline::new(answer.verdict.name(), tone, meaning)
}

/// Returns what a counterexample loses, and through which faults.
fn loss(program: &Program, answer: &Answer, found: &Counterexample) -> String {
    let lost = answer
        .judgement
        .post
        .map_or_else(Vec::new, |post| shown_tuples(program, post, &found.lost));
    let missing = format!(
        "{} {} missing",
        listed(&lost, MAX_FACTS),
        if lost.len() == 1 { "is" } else { "are" }
    );
    if found.faults.is_empty() {
        return format!("{missing} without any fault, although `pre` requires it");
    }
    format!(
        "{missing} after these faults: {}",
        listed(&fault_list(program, &found.faults), MAX_FACTS)
    )
}

/// Returns each fault in a few words.
pub fn fault_list(program: &Program, faults: &FaultSet) -> Vec<String> {
    let name = |node| program.show_node(node);
    let words = |fault| match fault {
        Fault::Omission(lost) => {
            format!("{} to {} lost in round {}", name(lost.from), name(lost.to), lost.time)
        }
        Fault::Crash(crash) => format!("{} crashed in round {}", name(crash.node), crash.time),
    };
    faults.iter().map(words).collect()
}

/// Returns all runs of an answer: the counterexamples, then the run without faults.
pub fn runs<'a>(
    program: &Program,
    question: &Question,
    answer: &'a Answer,
) -> Vec<RecordedRounds<'a>> {
    let crash_mode = question.specification.crash_mode;
    let failing = answer.counterexamples.iter().map(|found| {
        let faults = fault_list(program, &found.faults);
        let title = if faults.is_empty() {
            "Without any fault".to_string()
        } else {
            format!("With {}", faults.join(", "))
        };
        RecordedRounds { title, run: &found.run, faults: Cow::Borrowed(&found.faults), crash_mode }
    });
    let without = RecordedRounds {
        title: "Without faults".to_string(),
        run: &answer.failure_free,
        faults: Cow::Owned(FaultSet::none()),
        crash_mode,
    };
    failing.chain((!answer.failure_free.rounds.is_empty()).then_some(without)).collect()
}

/// Returns the answer.
pub fn document<'a>(case: &FaultsCase<'a>) -> Document<'a> {
    let FaultsCase { program, question, answer, .. } = *case;
    let mut parts = pictures(case);
    if answer.counterexamples.len() > 1 {
        let mut items: Vec<Text> = (answer.counterexamples.iter())
            .map(|found| listed(&fault_list(program, &found.faults), usize::MAX).into())
            .collect();
        if !answer.complete {
            items.push("perhaps others".into());
        }
        parts.push(
            Part::new("counterexamples", vec![Block::List(items)])
                .heading("Minimal counterexamples"),
        );
    }
    parts.push(view::rows("answer", rows(case)));
    parts.extend(case.sweep.map(swept));
    if let Some((fact, in_counterexample, why)) = case.why {
        let holds = if why.holds() { "is true" } else { "is not true" };
        let run = if in_counterexample { "with these faults" } else { "without faults" };
        // The run without faults stands second on a page if there is a run with faults.
        let has_pair = answer.counterexamples.first().is_some_and(|found| !found.faults.is_empty());
        let reasons =
            of_rounds(program, case.sources, usize::from(!in_counterexample && has_pair), why);
        parts.push(
            Part::new("why", vec![Block::Tree(reasons)])
                .heading(format!("Why {fact} {holds} {run}")),
        );
    }
    parts.push(
        Part::new("program", vec![Block::Program(case.sources, Vec::new())]).shown(Shown::OnPage),
    );
    let found = &answer.effort;
    let statistics = format!(
        "{}, {}, {}",
        counted(found.runs, "run"),
        counted(found.lessons, "learned clause"),
        counted(found.gates as u64, "circuit gate")
    );
    Document {
        headline: headline(program, question, answer),
        parts,
        statistics,
        ..Document::default()
    }
}

/// Returns the first counterexample beside the run without faults. A page has more counterexamples.
fn pictures<'a>(case: &FaultsCase<'a>) -> Vec<Part<'a>> {
    let FaultsCase { program, question, answer, .. } = *case;
    let runs = runs(program, question, answer);
    let part = |runs| Part::new("runs", vec![Block::Rounds(program, runs)]);
    let Some(first) = answer.counterexamples.first() else {
        return vec![part(runs).shown(Shown::OnPage)];
    };
    let (failing, without) = runs.split_at(answer.counterexamples.len());
    let pair = failing[..1].iter().chain(without.first().filter(|_| !first.faults.is_empty()));
    let mut parts = vec![part(pair.cloned().collect())];
    for other in failing.iter().skip(1).take(MAX_DRAWN) {
        parts.push(
            part(vec![other.clone()])
                .heading("Another minimal counterexample")
                .shown(Shown::OnPage),
        );
    }
    parts
}

fn rows(case: &FaultsCase<'_>) -> Vec<Row> {
    let FaultsCase { program, question, answer, .. } = *case;
    let specification = &question.specification;
    let limits = format!(
        "{} rounds (EOT), messages lost before round {} (EFF), at most {}",
        specification.eot,
        specification.eff,
        counted(specification.crashes as u64, "crash")
    );
    let mut rows = vec![Row::new("limits", limits)];
    let outcome = outcome(program, answer);
    if !outcome.is_empty() {
        rows.push(Row::new("no faults", format!("the run without faults has {outcome}")));
    }
    rows.extend(view::network(program));
    rows
}

/// Returns the `pre` and `post` facts of the run without faults.
fn outcome(program: &Program, answer: &Answer) -> String {
    let judgement = &answer.judgement;
    let both: BTreeSet<_> =
        judgement.promised().intersection(judgement.fulfilled()).cloned().collect();
    let broken: BTreeSet<_> =
        judgement.promised().difference(judgement.fulfilled()).cloned().collect();
    let more: BTreeSet<_> =
        judgement.fulfilled().difference(judgement.promised()).cloned().collect();
    let parts = [
        (judgement.pre, &both, " with the same `post` fact"),
        (judgement.pre, &broken, " without the same `post` fact"),
        (judgement.post, &more, " without a `pre` fact"),
    ];
    let some = parts.into_iter().filter(|(_, tuples, _)| !tuples.is_empty());
    let said: Vec<String> = some
        .map(|(relation, tuples, what)| {
            let facts =
                relation.map_or_else(Vec::new, |relation| shown_tuples(program, relation, tuples));
            format!("{}{what}", listed(&facts, MAX_FACTS))
        })
        .collect();
    said.join("; ")
}

/// Returns the specifications that a sweep tried.
fn swept<'a>(sweep: &Sweep) -> Part<'a> {
    let range = |least: u64, most: u64| {
        if least == most { format!("{least}") } else { format!("{least} to {most}") }
    };
    let mut rows = Vec::new();
    for of_eot in sweep.stages.chunk_by(|a, b| a.specification.eot == b.specification.eot) {
        for same in of_eot.chunk_by(|a, b| a.name() == b.name()) {
            let (first, last) = (same[0].specification, same[same.len() - 1].specification);
            let crashes = same.iter().map(|stage| stage.specification.crashes as u64);
            rows.push((
                Tone::Strong,
                vec![
                    first.eot.to_string(),
                    range(first.eff, last.eff),
                    range(crashes.clone().min().unwrap_or(0), crashes.max().unwrap_or(0)),
                    counted(same.iter().map(|stage| stage.runs).sum(), "run"),
                    if same[0].early {
                        "too few rounds for the run without faults"
                    } else {
                        same[0].name()
                    }
                    .to_string(),
                ],
            ));
        }
    }
    let header = ["EOT", "EFF", "crashes", "runs", "result"].map(str::to_string).to_vec();
    Part::new("limits", vec![Block::Table(header, rows)]).heading("Bounds tried")
}
