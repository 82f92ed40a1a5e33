//! The facts that a stream carries in the runs of a program, for `flow`.

use crate::flow::contents::{Apart, Claim, Difference, Found};
use crate::flow::question::{Described, Evidence, Examined};
use crate::keywords::{ContentsClaim, ContentsVerdict};
use dedalus::program::Program;
use dedalus::schedule::critical;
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
pub fn contents(
    described: &Described,
    examined: &Examined,
) -> Option<BTreeMap<String, ContentsObject>> {
    let Described::Derived(white) = described else { return None };
    let streams = white.derived.graph.streams.iter().zip(examined.evidence.as_ref()?);
    Some(
        streams
            .map(|(stream, found)| (stream.name.clone(), object(&white.program, found)))
            .collect(),
    )
}

fn object(program: &Program, evidence: &Evidence) -> ContentsObject {
    let (found, basis, witness) = match &evidence.contents.found {
        Found::Same(basis) => (ContentsVerdict::Same, basis.to_string(), None),
        Found::Different(difference) => {
            (ContentsVerdict::Different, "explored".to_string(), Some(difference))
        }
        Found::Open(bound) => (ContentsVerdict::Open, format!("bound:{bound}"), None),
    };
    ContentsObject {
        found,
        basis,
        witness: witness.map(|difference| carried_object(program, difference)),
        copies: evidence
            .copies
            .then(|| evidence.apart.iter().map(|apart| apart_object(program, apart)).collect()),
    }
}

fn carried_object(program: &Program, difference: &Difference) -> CarriedObject {
    let [first, second] = &difference.schedules;
    let run = |number: usize| {
        let run = &difference.runs[number];
        let steps: Vec<StepObject> =
            run.records.iter().map(|record| StepObject::new(program, record)).collect();
        let (stem, cycle) = steps.split_at(run.stem);
        CarryingObject {
            holds: number == 0,
            schedule: difference.schedules[number].show(program),
            stem: stem.to_vec(),
            cycle: cycle.to_vec(),
        }
    };
    CarriedObject {
        fact: program.show_fact(difference.fact.node, &difference.fact.fact),
        claim: match difference.claim {
            Claim::Carried => ContentsClaim::Carried,
            Claim::Ultimate => ContentsClaim::Ultimate,
        },
        schedules: vec![run(0), run(1)],
        critical: critical(first, second),
    }
}

fn apart_object(program: &Program, apart: &Apart) -> ApartObject {
    ApartObject {
        run: apart.run,
        one: program.show_node(apart.one),
        other: program.show_node(apart.other),
        answers: apart.answers.as_ref().map(|fact| program.show_fact(fact.node, &fact.fact)),
        keeps: apart.keeps.as_ref().map(|fact| program.show_fact(apart.one, fact)),
    }
}
