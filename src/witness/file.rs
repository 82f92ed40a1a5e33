//! Witness files in JSON (interface, *JSON*).
//!
//! The types are also the `witness` and `invariants` fields of reports, so the output of
//! `check --format json` is a valid witness file. A file lists what each step derives and sends,
//! for readers. Replaying ignores `derived`, `sent`, `step` and unknown fields, and computes the
//! results again.
//!
//! The doc comments of the types with `JsonSchema` are the descriptions in `docs/schema.json`.

mod reader;
pub mod restrictions;

pub use reader::read;

use dedalus::program::{Fact, LocatedFact, Order, Program, Property, PropertyKind};
use dedalus::schedule::{Schedule, critical, show_input, show_steps};
use restrictions::FaultLimitsObject;
use schemars::JsonSchema;
use semantics::budget::Budget;
use semantics::divergence::{check_divergence, check_faults};
use semantics::replay::{ClaimError, LassoRun, check_claim};
use semantics::simulate::StepRecord;
use semantics::violation::{Violation, check_violation};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A witness file. `--witness` writes it and `replay` reads it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct WitnessFile {
    /// The version of the format, which is 1.
    #[schemars(extend("const" = 1))]
    pub schema: u32,
    /// The command that wrote the file.
    pub command: String,
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The order in which the network delivers messages: `any` or `fifo`.
    #[schemars(extend("enum" = ["any", "fifo"]))]
    pub network: String,
    /// The nodes that receive at most one message in each step. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub serial: Vec<String>,
    /// The maximum number of steps that a node can take more than another. Only if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<u32>,
    /// The maximum number of faults of each kind. Only if runs can have faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<FaultLimitsObject>,
    /// The values from `--const`, such as `n=5`. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub constants: Vec<String>,
    /// The network and the facts that replace those of the program, if the command searched small
    /// instances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// The values of the unknown inputs, if the program has any.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub valuation: Option<String>,
    /// Two runs with different outcomes, if there are any.
    pub witness: Option<WitnessObject>,
    /// The properties of the program, in the order of their declarations.
    pub invariants: Vec<InvariantObject>,
}

/// Two runs, and a fact that becomes permanently true in only one of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct WitnessObject {
    /// The contested fact.
    pub fact: String,
    /// The two runs. In the first one, the fact becomes permanently true.
    pub schedules: Vec<LassoObject>,
    /// The number of steps after which the runs first differ. Steps are counted over the stem and
    /// then the loop.
    pub critical: usize,
}

/// A run that repeats a loop forever.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LassoObject {
    /// Whether the contested fact becomes permanently true in this run.
    pub holds: bool,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
}

/// A property, and a run that violates it if there is one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct InvariantObject {
    /// The name of the relation.
    pub name: String,
    /// The words of the declaration.
    #[schemars(extend("enum" = ["never", "finally", "finally never", "reachable", "converge"]))]
    pub kind: &'static str,
    /// The role that `converge` names, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub among: Option<String>,
    /// If the run violates `converge`: two replicas by name, each with the facts that it has and
    /// the other lacks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference: Option<BTreeMap<String, Vec<String>>>,
    /// Whether the property holds in every run. `null` if this is unknown.
    pub holds: Option<bool>,
    /// A run that violates the property: for `never`, a finite run whose last step violates it, and
    /// otherwise the steps before the loop. For `reachable`, a run that has a fact in its last
    /// step. Empty if there is no such run.
    pub schedule: Vec<StepObject>,
    /// The steps that repeat forever, in a run that violates `finally` or `finally never`.
    #[serde(rename = "loop", skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<StepObject>,
    /// The instance or the valuation that violates the property, if that is not the one of the
    /// answer. Then there is no run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
}

/// One step of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct StepObject {
    /// The node that takes the step.
    pub node: String,
    /// The number of its local step, counted from 1.
    pub step: u64,
    /// The delivered messages. Several copies of a message are listed several times.
    pub deliver: Vec<String>,
    /// The sender of each delivered message, or `null` if the message has no order. Only with
    /// ordered channels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Vec<Option<String>>>,
    /// The input that the step takes from a `may` or `must` rule, as in a schedule. Only if it
    /// takes one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub input: Option<String>,
    /// The faults of the step, such as `omission n2`, `duplication n2`, `restart` and `crash`. A
    /// fault that affects only some messages lists them: `omission n2{m(#n2, a)}`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
    /// With `timely`, the loops in which a busy system could wait forever for the timers that fire,
    /// each as a schedule.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<String>,
    /// All facts that hold in the step.
    pub derived: Vec<String>,
    /// The messages that the step sends, and the timers that it sets.
    pub sent: Vec<String>,
    /// The timers that the step cancels. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cancelled: Vec<String>,
    /// The facts that the step adds to the history. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub history: Vec<String>,
    /// For each fact in `deliver` and `sent` that has a `message` declaration, the value of each
    /// column by its name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub columns: BTreeMap<String, BTreeMap<String, String>>,
}

impl StepObject {
    /// Converts a step to strings, as the program spells its facts.
    pub fn new(program: &Program, record: &StepRecord) -> Self {
        let show = |fact: &Fact| program.show_fact(record.node, fact);
        let copies = || {
            record
                .delivered
                .iter()
                .flat_map(|delivered| (0..delivered.copies).map(move |_| delivered))
        };
        let named = |(node, fact): (_, &Fact)| {
            let names = program.columns.get(&fact.relation)?.names.iter().cloned();
            Some((
                program.show_fact(node, fact),
                names.zip(fact.values.iter().map(|&value| program.show_value(value))).collect(),
            ))
        };
        let delivered = record.delivered.iter().map(|delivered| (record.node, &delivered.fact));
        StepObject {
            columns: delivered
                .chain(record.sent.iter().map(|message| (message.node, &message.fact)))
                .filter_map(named)
                .collect(),
            node: program.show_node(record.node),
            step: record.step,
            deliver: copies().map(|delivered| show(&delivered.fact)).collect(),
            from: (program.order == Order::Fifo).then(|| {
                copies()
                    .map(|delivered| delivered.from.map(|from| program.show_node(from)))
                    .collect()
            }),
            faults: record.faults.iter().map(|fault| fault.show(program)).collect(),
            input: record.input.as_ref().map(|offer| show_input(program, record.node, offer)),
            waiting: record.waiting_loops.iter().map(|steps| show_steps(program, steps)).collect(),
            derived: record
                .derived
                .iter()
                .filter(|&fact| {
                    Some(fact) != record.input.as_ref() && !program.is_hidden(fact.relation)
                })
                .map(show)
                .collect(),
            cancelled: record.cancelled.iter().map(show).collect(),
            history: record.recorded.iter().map(|fact| program.show_global_fact(fact)).collect(),
            sent: record
                .sent
                .iter()
                .map(|message| program.show_fact(message.node, &message.fact))
                .collect(),
        }
    }
}

impl LassoObject {
    /// Converts a checked run. `fact` is the contested fact.
    pub fn new(program: &Program, run: &LassoRun, fact: &LocatedFact) -> Self {
        let steps =
            |records: &[StepRecord]| records.iter().map(|r| StepObject::new(program, r)).collect();
        let (stem, cycle) = run.records.split_at(run.stem);
        LassoObject { holds: run.holds(fact), stem: steps(stem), cycle: steps(cycle) }
    }
}

impl WitnessObject {
    /// Converts two checked runs. `fact` is the contested fact.
    pub fn new(program: &Program, fact: &LocatedFact, runs: [&LassoRun; 2]) -> Self {
        let schedule = |run: &LassoRun| Schedule {
            stem: run.records.iter().map(StepRecord::scheduled).collect(),
            cycle: Vec::new(),
        };
        WitnessObject {
            fact: program.show_fact(fact.node, &fact.fact),
            schedules: runs.iter().map(|run| LassoObject::new(program, run, fact)).collect(),
            critical: critical(&schedule(runs[0]), &schedule(runs[1])),
        }
    }
}

impl InvariantObject {
    /// Describes a property without a violation. `holds` is `None` if no answer was found.
    pub fn new(program: &Program, property: &Property, holds: Option<bool>) -> Self {
        let (name, kind, among) = match program.convergence(property.relation) {
            Some(convergence) => {
                (convergence.relation.clone(), "converge", convergence.role.clone())
            }
            None => (program.relation(property.relation).name.clone(), property.kind.name(), None),
        };
        InvariantObject {
            name,
            kind,
            among,
            difference: None,
            holds,
            schedule: Vec::new(),
            cycle: Vec::new(),
            case: None,
        }
    }

    /// Describes a property with a checked violation, or a `reachable` property with a run that
    /// shows it.
    pub fn violated(program: &Program, property: &Property, violation: &Violation) -> Self {
        let steps = |records: &[StepRecord]| {
            records.iter().map(|record| StepObject::new(program, record)).collect()
        };
        let (stem, cycle) = violation.records.split_at(violation.stem);
        let object =
            InvariantObject::new(program, property, Some(property.kind == PropertyKind::Reachable));
        let difference = violation.difference.clone().map(BTreeMap::from);
        InvariantObject { schedule: steps(stem), cycle: steps(cycle), difference, ..object }
    }
}

impl WitnessFile {
    /// Creates a file with the results of `command` for `program`.
    pub fn new(
        program: &Program,
        command: &str,
        witness: Option<WitnessObject>,
        invariants: Vec<InvariantObject>,
    ) -> Self {
        WitnessFile {
            schema: 1,
            command: command.to_string(),
            program: program.files.clone(),
            nodes: program.node_ids().map(|node| program.show_node(node)).collect(),
            network: program.order.name().to_string(),
            serial: program
                .node_ids()
                .filter(|&node| program.is_serial(node))
                .map(|id| program.show_node(id))
                .collect(),
            drift: program.delivery.drift,
            faults: FaultLimitsObject::new(program),
            constants: program.given_constants.clone(),
            instance: None,
            valuation: None,
            witness,
            invariants,
        }
    }

    /// Returns the content of the file as JSON.
    pub fn to_json(&self) -> String {
        let mut text =
            serde_json::to_string_pretty(self).expect("strings and numbers are always JSON");
        text.push('\n');
        text
    }
}

/// The claims of a witness file about a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Claims {
    /// The contested fact and its runs.
    pub witness: Option<ClaimedWitness>,
    /// The properties that are violated according to the file, and the `reachable` properties that
    /// hold, each with a schedule.
    pub violations: Vec<(Property, Schedule)>,
}

/// A contested fact with its runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClaimedWitness {
    /// The fact.
    pub fact: LocatedFact,
    /// For each run, whether the fact becomes permanently true according to the file.
    pub schedules: Vec<(bool, Schedule)>,
}

/// The results of replaying all claims of a witness file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checked {
    /// The runs of the contested fact, in the order of the file.
    pub runs: Vec<LassoRun>,
    /// The violations, in the order of the file.
    pub violations: Vec<(Property, Violation)>,
}

impl ClaimedWitness {
    /// Checks that the replayed runs of this witness are a counterexample to confluence.
    ///
    /// # Errors
    /// Returns why a run in which the fact becomes permanently true, and one in which it does not,
    /// are no counterexample.
    pub fn check_together(&self, program: &Program, runs: &[&LassoRun]) -> Result<(), ClaimError> {
        let with =
            |holds: bool| runs.iter().copied().filter(move |run| run.holds(&self.fact) == holds);
        let mut pairs = with(true).flat_map(|one| with(false).map(move |other| [one, other]));
        pairs.try_for_each(|pair| check_divergence(program, &self.fact, pair))
    }
}

/// Checks that the program declares a property, and that a run within the limits on faults violates
/// it. For `reachable`, the run must show that it holds.
///
/// # Errors
/// Returns the first part of this claim that is wrong.
pub fn check_claimed_violation(
    program: &Program,
    schedule: &Schedule,
    property: &Property,
    budget: &Budget,
) -> Result<Violation, ClaimError> {
    if !program.properties.contains(property) {
        return Err(ClaimError::NotDeclared(*property));
    }
    check_faults(program, schedule)?;
    check_violation(program, schedule, &property.as_searched(), budget).map_err(|error| match error
    {
        ClaimError::NotViolated(_) => ClaimError::NotViolated(*property),
        other => other,
    })
}

impl Claims {
    /// Replays all runs and checks all claims.
    ///
    /// # Errors
    /// Returns the first claim that is wrong, with a name for its schedule.
    pub fn check(
        &self,
        program: &Program,
        budget: &Budget,
    ) -> Result<Checked, (String, ClaimError)> {
        let mut runs = Vec::new();
        if let Some(witness) = &self.witness {
            for (i, (holds, schedule)) in witness.schedules.iter().enumerate() {
                let run = check_faults(program, schedule)
                    .and_then(|()| check_claim(program, schedule, &witness.fact, *holds, budget));
                runs.push(run.map_err(|error| (format!("schedule {}", i + 1), error))?);
            }
            witness
                .check_together(program, &runs.iter().collect::<Vec<_>>())
                .map_err(|error| ("the runs".to_string(), error))?;
        }
        let mut violations = Vec::new();
        for (property, schedule) in &self.violations {
            let violation = check_claimed_violation(program, schedule, property, budget);
            let name = || format!("the schedule of {}", program.show_property(property));
            violations.push((*property, violation.map_err(|error| (name(), error))?));
        }
        Ok(Checked { runs, violations })
    }
}

/// The parts of a witness file that replace the program's own facts and network, or its unknown
/// inputs.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Given {
    /// The same as [`WitnessFile::constants`].
    #[serde(default)]
    pub constants: Vec<String>,
    /// The same as [`WitnessFile::instance`].
    #[serde(default)]
    pub instance: Option<String>,
    /// The same as [`WitnessFile::valuation`].
    #[serde(default)]
    pub valuation: Option<String>,
}

/// Returns the instance and the valuation that a witness file specifies. Both are empty if the text
/// is not valid JSON.
pub fn given(text: &str) -> Given {
    serde_json::from_str(text).unwrap_or_default()
}
