//! Shows whether the runs of a program confirm each label, with the runs that differ.

use crate::flow::StreamLabel;
use crate::flow::contents::{
    ContentsComparison, ContentsDifference, ReplicaMismatch, StreamDeterminism,
};
use crate::flow::question::{DescribedGraph, FlowAnswer, StreamEvidence};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use questions::view;
use questions::view::advice;
use render::document::{Block, DocumentPart, LabeledRow};
use render::next_step::{NextStep, ProgramChanges};
use semantics::budget::Bound;
use std::path::PathBuf;
use verify::Basis;
use witness::trace::{RecordedRun, TraceSubject};

const SYNTACTIC_ONLY: &str = "the label rests on syntactic analysis alone";

#[derive(Default)]
pub(super) struct EvidenceView<'a> {
    pub parts: Vec<DocumentPart<'a>>,
    /// How to replay each run that the parts mention.
    pub replays: Vec<Block<'a>>,
}

/// Returns the evidence for all labels, which is empty for a graph without a program.
pub(super) fn evidence_view<'a>(
    described: &'a DescribedGraph,
    sources: &'a SourceMap,
    examined: &'a FlowAnswer,
    verbose: bool,
) -> EvidenceView<'a> {
    let (DescribedGraph::Derived(white_box), Some(all_evidence)) = (described, &examined.evidence)
    else {
        return EvidenceView::default();
    };
    let program = &white_box.program;

    let mut runs = NumberedRuns::default();
    let mut rows = Vec::new();
    let mut traces = Vec::new();
    for (stream, evidence) in all_evidence.iter().enumerate() {
        let name = white_box.derived.graph.streams[stream].name.as_str();
        let label = &examined.analysis.labelling.labels[stream];
        match &evidence.contents.determinism {
            StreamDeterminism::Same(basis) => {
                rows.push(LabeledRow::new(name, describe_same(label, basis)))
            }
            StreamDeterminism::Open(bound) => {
                rows.push(LabeledRow::new(name, describe_open(label, *bound)))
            }
            StreamDeterminism::Different(difference) => {
                let schedules = difference.schedules.each_ref();
                let run_numbers = schedules.map(|schedule| runs.intern(schedule.show(program)));
                let summary = describe_difference(program, label, difference, run_numbers);
                rows.push(LabeledRow::new(name, summary));
                if let Some(decision) = difference.decision {
                    let [a, b] = &difference.runs;
                    let question = decision.question(program, [&a.records, &b.records]);
                    rows.push(LabeledRow::new("", format!("this depends on {question}")));
                }
                for line in describe_replicas(program, label, evidence, run_numbers) {
                    rows.push(LabeledRow::new("", line));
                }
                if verbose {
                    traces.push(traces_part(program, sources, difference, run_numbers));
                }
            }
        }
    }

    let mut parts = vec![view::rows("contents", rows).heading("In the runs of the program")];
    parts.extend(traces);
    EvidenceView { parts, replays: runs.replays(&white_box.files) }
}

/// The distinct runs that the answer mentions. Several streams often differ in the same two runs.
#[derive(Default)]
struct NumberedRuns {
    schedules: Vec<String>,
}

impl NumberedRuns {
    /// Returns the number of a run, counted from 1, and adds the run if it is new.
    fn intern(&mut self, schedule: String) -> usize {
        if let Some(index) = self.schedules.iter().position(|known| *known == schedule) {
            return index + 1;
        }
        self.schedules.push(schedule);
        self.schedules.len()
    }

    fn replays<'a>(&self, files: &[PathBuf]) -> Vec<Block<'a>> {
        let program = ProgramChanges { files: Some(files.to_vec()), ..ProgramChanges::default() };
        let mut blocks = Vec::new();
        for (number, schedule) in (1..).zip(&self.schedules) {
            let label = format!("Replay run {number}");
            blocks.push(if schedule.len() > view::MAX_SCHEDULE {
                let why = "the schedule is too long for a command: `--format json` has it";
                Block::Text(format!("{label}: {why}").into())
            } else {
                Block::NextSteps(vec![NextStep::replay(label, &program, schedule)])
            });
        }
        blocks
    }
}

fn describe_same(label: &StreamLabel, basis: &Basis) -> String {
    if matches!(basis, Basis::Theorem(_)) {
        format!("the same in every run, for any number of nodes and any input ({basis})")
    } else if label.is_anomaly() {
        format!("the same in every run on this instance: all were explored, and {SYNTACTIC_ONLY}")
    } else {
        "the same in every run on this instance: all were explored".to_string()
    }
}

fn describe_open(label: &StreamLabel, bound: Bound) -> String {
    let result = format!("no difference found up to bound:{bound} ({})", advice::meaning(bound));
    if label.is_anomaly() {
        format!("{result}: {SYNTACTIC_ONLY}")
    } else {
        format!("not confirmed: {result}")
    }
}

fn describe_difference(
    program: &Program,
    label: &StreamLabel,
    difference: &ContentsDifference,
    [first, second]: [usize; 2],
) -> String {
    let fact = difference.fact.show(program);
    let refuted = if label.is_anomaly() { "" } else { ": the label is wrong" };
    let detail = match difference.claim {
        ContentsComparison::Carried => {
            format!("{fact} is carried in run {first}, but never in run {second}")
        }
        ContentsComparison::Ultimate => {
            format!("{fact} becomes permanently true in run {first}, but not in run {second}")
        }
    };
    format!("differs{refuted}: {detail}")
}

/// Draws both runs of a difference.
fn traces_part<'a>(
    program: &'a Program,
    sources: &'a SourceMap,
    difference: &'a ContentsDifference,
    [first, second]: [usize; 2],
) -> DocumentPart<'a> {
    let fact = difference.fact.show(program);
    let titles = match difference.claim {
        ContentsComparison::Carried => [
            format!("Run {first} (A): {fact} is carried"),
            format!("Run {second} (B): it never is"),
        ],
        ContentsComparison::Ultimate => [
            format!("Run {first} (A): {fact} becomes permanently true"),
            format!("Run {second} (B): it does not"),
        ],
    };
    let runs = difference
        .runs
        .iter()
        .zip(titles)
        .map(|(run, title)| RecordedRun { title, ..RecordedRun::new(&run.records, run.stem) });
    let subject = TraceSubject::new(program, sources, Vec::from_iter(runs));
    view::runs::part(TraceSubject { decision: difference.decision, ..subject })
}

/// Describes how replicas differ within each run, if the label (`Inst` or `Diverge`) says they may.
fn describe_replicas(
    program: &Program,
    label: &StreamLabel,
    evidence: &StreamEvidence,
    run_numbers: [usize; 2],
) -> Vec<String> {
    const NO_DIFFERENCE: &str =
        "in each of these runs, all replicas send the same messages and end with the same facts";

    if !evidence.is_replicated || *label < StreamLabel::Inst {
        return Vec::new();
    }
    if evidence.replica_differences.is_empty() {
        return vec![NO_DIFFERENCE.to_string()];
    }

    let mut lines = Vec::new();
    for pair in &evidence.replica_differences {
        lines.push(format!("in run {}: {}", run_numbers[pair.run], describe_pair(program, pair)));
    }
    let states_converge =
        evidence.replica_differences.iter().all(|pair| pair.extra_state.is_none());
    if *label == StreamLabel::Diverge && states_converge {
        lines.push("the replicas converge in these two runs, but may not in others".to_string());
    }
    lines
}

fn describe_pair(program: &Program, pair: &ReplicaMismatch) -> String {
    let replica = program.show_node(pair.replica);
    let peer = program.show_node(pair.peer);

    let mut clauses = Vec::new();
    if let Some(output) = &pair.extra_output {
        let fact = output.show(program);
        clauses.push(format!("replica {replica} sends {fact}, but replica {peer} never does"));
    }
    if let Some(fact) = &pair.extra_state {
        let fact = program.show_fact(pair.replica, fact);
        clauses
            .push(format!("replica {replica} keeps {fact} forever, but replica {peer} does not"));
    } else {
        // `compare_replicas` would have preferred any pair that ends in different states.
        clauses.push("all replicas end with the same facts".to_string());
    }
    clauses.join("; ")
}
