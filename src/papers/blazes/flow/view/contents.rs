//! What streams carry in the runs of a program: whether the runs confirm each label, and the runs
//! themselves.

use crate::flow::Label;
use crate::flow::contents::{Apart, Claim, Difference, Found};
use crate::flow::question::{Described, Evidence, Examined};
use dedalus::escape;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use report::document::{Part, Row};
use verify::Basis;
use watershed::view;
use watershed::view::advice;
use witness::trace::{Recorded, Subject};

const ONLY: &str = "the label rests on syntactic analysis alone";

/// Returns the evidence for all labels, and the commands that replay the runs. A graph without a
/// program has neither.
pub fn parts<'a>(
    described: &'a Described,
    sources: &'a SourceMap,
    examined: &'a Examined,
    verbose: bool,
) -> (Vec<Part<'a>>, Vec<(String, String)>) {
    let (Described::Derived(white), Some(found)) = (described, &examined.evidence) else {
        return Default::default();
    };
    let program = &white.program;
    let graph = &white.derived.graph;
    let mut runs: Vec<String> = Vec::new();
    let mut rows = Vec::new();
    let mut pictures = Vec::new();
    for ((stream, label), evidence) in
        graph.streams.iter().zip(&examined.answer.labelling.labels).zip(found)
    {
        let Found::Different(difference) = &evidence.contents.found else {
            rows.push(Row::new(stream.name.as_str(), same(label, &evidence.contents.found)));
            continue;
        };
        let numbers = difference
            .schedules
            .each_ref()
            .map(|schedule| number(&mut runs, schedule.show(program)));
        let fact = program.show_fact(difference.fact.node, &difference.fact.fact);
        let refuted = if label.is_anomaly() { "" } else { ": the label is wrong" };
        let [first, second] = numbers;
        let how = match difference.claim {
            Claim::Carried => {
                format!("{fact} is carried in run {first}, but never in run {second}")
            }
            Claim::Ultimate => {
                format!("{fact} becomes permanently true in run {first}, but not in run {second}")
            }
        };
        rows.push(Row::new(stream.name.as_str(), format!("differs{refuted}: {how}")));
        rows.extend(
            copies(program, label, evidence, numbers).into_iter().map(|line| Row::new("", line)),
        );
        if verbose {
            pictures.push(picture(program, sources, difference, numbers));
        }
    }
    let mut parts = vec![view::rows("contents", rows).heading("In the runs of the program")];
    parts.extend(pictures);
    let files: Vec<String> =
        white.files.iter().map(|file| escape::shell(&file.to_string_lossy())).collect();
    let command = |(at, schedule): (usize, &String)| {
        let command = if schedule.len() > view::MAX_SCHEDULE {
            "the schedule is too long for a command: `--format json` has it".to_string()
        } else {
            format!("watershed replay {} --schedule {}", files.join(" "), escape::shell(schedule))
        };
        (format!("Replay run {}", at + 1), command)
    };
    (parts, runs.iter().enumerate().map(command).collect())
}

/// Returns the number of a run, counted from 1. A run that is not listed yet gets a new number.
fn number(runs: &mut Vec<String>, schedule: String) -> usize {
    let known = runs.iter().position(|known| *known == schedule).unwrap_or_else(|| {
        runs.push(schedule);
        runs.len() - 1
    });
    known + 1
}

/// Returns what is known of a stream without two runs that differ.
fn same(label: &Label, found: &Found) -> String {
    match found {
        Found::Same(basis @ Basis::Theorem(_)) => {
            format!("the same in every run, for any number of nodes and any input ({basis})")
        }
        Found::Open(bound) if label.is_anomaly() => {
            format!("no difference found up to bound:{bound} ({}): {ONLY}", advice::meaning(*bound))
        }
        Found::Open(bound) => {
            format!(
                "not confirmed: no difference found up to bound:{bound} ({})",
                advice::meaning(*bound)
            )
        }
        _ if label.is_anomaly() => {
            format!("the same in every run on this network: all were explored, and {ONLY}")
        }
        _ => "the same in every run on this network: all were explored".to_string(),
    }
}

fn picture<'a>(
    program: &'a Program,
    sources: &'a SourceMap,
    difference: &'a Difference,
    [first, second]: [usize; 2],
) -> Part<'a> {
    let fact = program.show_fact(difference.fact.node, &difference.fact.fact);
    let titles = match difference.claim {
        Claim::Carried => [
            format!("Run {first} (A): {fact} is carried"),
            format!("Run {second} (B): it never is"),
        ],
        Claim::Ultimate => [
            format!("Run {first} (A): {fact} becomes permanently true"),
            format!("Run {second} (B): it does not"),
        ],
    };
    let runs = difference
        .runs
        .iter()
        .zip(titles)
        .map(|(run, title)| Recorded { title, ..Recorded::new(&run.records, run.stem) });
    view::runs::part(Subject::new(program, sources, Vec::from_iter(runs)))
}

/// Returns how copies of a component differ in the runs, if the label is about copies.
fn copies(
    program: &Program,
    label: &Label,
    evidence: &Evidence,
    numbers: [usize; 2],
) -> Vec<String> {
    if !evidence.copies || *label < Label::Inst {
        return Vec::new();
    }
    let apart = evidence
        .apart
        .iter()
        .map(|apart| format!("in run {}: {}", numbers[apart.run], differ(program, apart)));
    let mut lines: Vec<String> = apart.collect();
    if evidence.apart.is_empty() {
        lines
            .push("in each of these runs, all replicas send the same messages and end with the same facts".to_string());
    } else if *label == Label::Diverge && evidence.apart.iter().all(|apart| apart.keeps.is_none()) {
        lines.push("the replicas converge in every run here".to_string());
    }
    lines
}

fn differ(program: &Program, apart: &Apart) -> String {
    let [one, other] = [apart.one, apart.other].map(|node| program.show_node(node));
    let answers = apart.answers.as_ref().map(|fact| {
        let fact = program.show_fact(fact.node, &fact.fact);
        format!("replica {one} sends {fact}, but replica {other} never does")
    });
    let keeps = match &apart.keeps {
        Some(fact) => {
            format!(
                "replica {one} keeps {} forever, but replica {other} does not",
                program.show_fact(apart.one, fact)
            )
        }
        None => "all replicas end with the same facts".to_string(),
    };
    answers.into_iter().chain([keeps]).collect::<Vec<_>>().join("; ")
}
