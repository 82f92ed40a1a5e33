//! The result of exploring each stream, as JSON. The doc comments of these types are published in
//! the schema of `flow`.

use crate::flow::contents::{
    ContentsComparison, ContentsDifference, ReplicaMismatch, StreamDeterminism,
};
use crate::flow::question::{DescribedGraph, FlowAnswer, StreamEvidence};
use crate::keywords::{ContentsClaim, ContentsVerdict};
use dedalus::program::Program;
use dedalus::schedule::common_prefix_length;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;
use witness::file::StepObject;

/// Whether the contents of a stream are the same in every run. The contents are all facts that it
/// ever carries.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ContentsObject {
    /// `same`, `different`, or `open` if a limit was reached before two different runs were found.
    pub found: ContentsVerdict,
    /// `explored` (this instance, in every message order), `theorem:<name>` (all instances) or
    /// `bound:<which>`.
    pub basis: String,
    /// Two runs with different contents.
    pub witness: Option<CarriedObject>,
    /// The differences between copies of the component that derives the stream. `null` if no
    /// component with copies derives it.
    pub copies: Option<Vec<ApartObject>>,
}

/// Two replayed runs, and a fact in which they differ.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CarriedObject {
    /// The fact that distinguishes the runs.
    pub fact: String,
    /// `carried`: the stream carries the fact in the first run, and never in the second.
    /// `ultimate`: the fact becomes permanently true in the first run, and not in the second.
    pub claim: ContentsClaim,
    /// The two runs. The claim is true in the first one.
    pub schedules: Vec<CarryingObject>,
    /// The number of steps after which the runs first differ. Steps are counted over the stem and
    /// then the loop.
    pub critical: usize,
}

/// A run that repeats a loop forever.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CarryingObject {
    /// Whether the claim is true in this run.
    pub holds: bool,
    /// The run in the syntax of `replay`.
    pub schedule: String,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
}

/// A difference between two copies of a component in one run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ApartObject {
    /// The index of the run in `schedules`.
    pub run: usize,
    /// The name of the copy that has an additional fact.
    pub one: String,
    /// The name of the other copy.
    pub other: String,
    /// A fact that only the first copy sends on the stream.
    pub answers: Option<String>,
    /// A fact that only the first copy keeps forever.
    pub keeps: Option<String>,
}

/// Returns the answer for each stream, or `None` if there is no program.
pub(crate) fn contents_by_stream(
    described: &DescribedGraph,
    examined: &FlowAnswer,
) -> Option<BTreeMap<String, ContentsObject>> {
    let DescribedGraph::Derived(white_box) = described else { return None };
    let streams = white_box.derived.graph.streams.iter().zip(examined.evidence.as_ref()?);
    let objects = streams.map(|(stream, evidence)| {
        (stream.name.clone(), contents_object(&white_box.program, evidence))
    });
    Some(objects.collect())
}

fn contents_object(program: &Program, evidence: &StreamEvidence) -> ContentsObject {
    let copies = if evidence.is_replicated {
        Some(evidence.replica_differences.iter().map(|pair| apart_object(program, pair)).collect())
    } else {
        None
    };
    match &evidence.contents.determinism {
        StreamDeterminism::Same(basis) => ContentsObject {
            found: ContentsVerdict::Same,
            basis: basis.to_string(),
            witness: None,
            copies,
        },
        StreamDeterminism::Different(difference) => ContentsObject {
            found: ContentsVerdict::Different,
            basis: "explored".to_string(),
            witness: Some(carried_object(program, difference)),
            copies,
        },
        StreamDeterminism::Open(bound) => ContentsObject {
            found: ContentsVerdict::Open,
            basis: format!("bound:{bound}"),
            witness: None,
            copies,
        },
    }
}

/// Converts the first (`index` 0) or second run of a difference.
fn run_object(program: &Program, difference: &ContentsDifference, index: usize) -> CarryingObject {
    let run = &difference.runs[index];
    let (stem, cycle) = run.records.split_at(run.stem);
    CarryingObject {
        holds: index == 0,
        schedule: difference.schedules[index].show(program),
        stem: StepObject::list(program, stem),
        cycle: StepObject::list(program, cycle),
    }
}

fn carried_object(program: &Program, difference: &ContentsDifference) -> CarriedObject {
    let [first, second] = &difference.schedules;
    CarriedObject {
        fact: difference.fact.show(program),
        claim: match difference.claim {
            ContentsComparison::Carried => ContentsClaim::Carried,
            ContentsComparison::Ultimate => ContentsClaim::Ultimate,
        },
        schedules: vec![run_object(program, difference, 0), run_object(program, difference, 1)],
        critical: common_prefix_length(first, second),
    }
}

fn apart_object(program: &Program, pair: &ReplicaMismatch) -> ApartObject {
    ApartObject {
        run: pair.run,
        one: program.show_node(pair.replica),
        other: program.show_node(pair.peer),
        answers: pair.extra_output.as_ref().map(|fact| fact.show(program)),
        keeps: pair.extra_state.as_ref().map(|fact| program.show_fact(pair.replica, fact)),
    }
}
