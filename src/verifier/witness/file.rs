//! The JSON format of witness files, which `docs/interface.md` describes under *JSON*.
//!
//! The types are also the `witness` and `invariants` fields of reports, so the output of
//! `check --format json` is a valid witness file. A file lists what each step derives and sends,
//! for readers. Replaying ignores `derived`, `sent`, `step` and unknown fields, and computes the
//! results again.
//!
//! The doc comments of the types with `JsonSchema` are the descriptions in `docs/schema.json`.

mod claims;
pub mod driven;
mod reader;
pub mod restrictions;

pub use claims::{CheckedClaims, ClaimedWitness, WitnessClaims, check_claimed_violation};
pub use reader::read;

use crate::decision::DecisionKind;
use crate::trace::{ChainStep, RuleQuote, TraceDecision, TraceSubject};
use dedalus::program::{DeliveryOrder, Fact, LocatedFact, Program, Property, PropertyKind};
use dedalus::schedule::{Schedule, common_prefix_length, show_input, show_steps};
use restrictions::FaultLimitsObject;
use schemars::JsonSchema;
use semantics::replay::LassoRun;
use semantics::simulate::StepRecord;
use semantics::violation::Violation;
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
    /// The order in which the network delivers messages: `any`, `fifo` or `causal`.
    #[schemars(extend("enum" = ["any", "fifo", "causal"]))]
    pub network: String,
    /// Whether that order covers all messages, instead of the relations that the program names.
    /// Only if it is true.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub orders_all: bool,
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
    /// The runs in which `drive` saw a real system fail. Only in the files of that command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub driven: Option<driven::DrivenRuns>,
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
    /// The one choice in which the runs differ. `null` if they could not be narrowed that far.
    pub decision: Option<DecisionObject>,
}

/// The one choice of the scheduler that gives two runs different outcomes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct DecisionObject {
    /// What is decided.
    pub kind: DecisionKind,
    /// The number of steps before it, which are identical in both runs.
    pub step: usize,
    /// The node that takes the next step in both runs, unless the decision is between two loops.
    pub node: Option<String>,
    /// What the outcome depends on, in words.
    pub question: String,
    /// What each run does there, in words. The run with the contested fact comes first.
    pub choices: [String; 2],
    /// How each run ends, in words.
    pub outcomes: [String; 2],
    /// The steps that lead from the decision to the outcomes, in the order of events. Empty if none
    /// were found.
    pub chain: Vec<ChainStepObject>,
    /// Further rules on which these steps rest.
    pub grounds: Vec<QuotedRule>,
}

/// Something that a step of one run does, and that contributes to the different outcomes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ChainStepObject {
    /// The index of the run: 0 for the one with the contested fact, and 1 for the other.
    pub run: usize,
    /// The index of the step, counted from 0 over the stem and the loop.
    pub step: usize,
    /// What it does, in words.
    pub text: String,
    /// The rules that decide this, unless an earlier step has them.
    pub rules: Vec<QuotedRule>,
}

/// A rule of the program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct QuotedRule {
    /// The source file, as the user wrote it.
    pub file: String,
    /// The first line of the rule, counted from 1.
    pub line: usize,
    /// The rule, on one line.
    pub text: String,
}

impl DecisionObject {
    /// Describes the decision between the runs of a subject, if it has one.
    pub fn new(subject: &TraceSubject<'_>) -> Option<Self> {
        let TraceSubject { program, sources, runs, .. } = subject;
        let TraceDecision { decision, choices, outcomes } = subject.describe_decision()?;
        let node = match decision.kind {
            DecisionKind::Loop => None,
            _ => Some(program.show_node(runs[0].records[decision.step].node)),
        };

        let quote = |rule: &RuleQuote| QuotedRule {
            file: sources.file(rule.span.file).name.clone(),
            line: sources.line_column(rule.span).0,
            text: rule.text.clone(),
        };
        let convert = |(run, step): (usize, &ChainStep)| ChainStepObject {
            run,
            step: step.step,
            text: step.text.clone(),
            rules: step.rules.iter().map(quote).collect(),
        };
        let chain = subject.chain();

        let question = decision.question(program, [runs[0].records, runs[1].records]);
        Some(DecisionObject {
            kind: decision.kind,
            step: decision.step,
            node,
            question,
            choices,
            outcomes,
            chain: chain.iter().flat_map(|chain| chain.steps()).map(convert).collect(),
            grounds: chain.iter().flat_map(|chain| &chain.grounds).map(quote).collect(),
        })
    }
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
    /// The run as a text for `replay --schedule`.
    #[serde(skip)]
    pub notation: String,
}

/// A property, and a run that violates it if there is one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct InvariantObject {
    /// The name of the relation, or that of a promise, such as `key log`.
    pub name: String,
    /// The words of the declaration.
    #[schemars(extend(
        "enum" = ["never", "finally", "finally never", "reachable", "converge", "output"]
    ))]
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
    // The runs of an answer all share one instance and valuation, so `schedule` omits this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
    /// The run as a text for `replay --schedule`, if there is one.
    #[serde(skip)]
    pub notation: Option<String>,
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
    // For example, two nodes could pass a token back and forth while the timer stays set. No
    // timeout would outlast that loop, so `timely` lets the timer fire.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<String>,
    /// All facts that hold in the step, except those of generated relations.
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
    /// Converts each step with [`Self::new`].
    pub fn list(program: &Program, records: &[StepRecord]) -> Vec<Self> {
        records.iter().map(|record| Self::new(program, record)).collect()
    }

    /// Converts a step to strings, as the program spells its facts.
    pub fn new(program: &Program, record: &StepRecord) -> Self {
        let show = |fact: &Fact| program.show_fact(record.node, fact);
        let show_message = |message: &LocatedFact| message.show(program);
        let is_listed = |fact: &&Fact| !program.is_helper(fact.relation);

        let mut deliver = Vec::new();
        let mut senders = Vec::new();
        for delivered in &record.delivered {
            for _ in 0..delivered.copies {
                deliver.push(show(&delivered.fact));
                senders.push(delivered.from.map(|sender| program.show_node(sender)));
            }
        }

        let recorded = record.recorded.iter().filter(is_listed);
        StepObject {
            node: program.show_node(record.node),
            step: record.step,
            deliver,
            from: if program.has_ordered_channels() { Some(senders) } else { None },
            input: record.input.as_ref().map(|offer| show_input(program, record.node, offer)),
            faults: record.faults.iter().map(|fault| fault.show(program)).collect(),
            waiting: record.waiting_loops.iter().map(|steps| show_steps(program, steps)).collect(),
            derived: record.derived.iter().filter(is_listed).map(show).collect(),
            sent: record.sent.iter().map(show_message).collect(),
            cancelled: record.cancelled.iter().map(show).collect(),
            history: recorded.map(|fact| program.show_global_fact(fact)).collect(),
            columns: named_columns(program, record),
        }
    }
}

/// Computes [`StepObject::columns`].
fn named_columns(
    program: &Program,
    record: &StepRecord,
) -> BTreeMap<String, BTreeMap<String, String>> {
    let delivered = record.delivered.iter().map(|delivered| (record.node, &delivered.fact));
    let sent = record.sent.iter().map(|message| (message.node, &message.fact));

    let mut columns = BTreeMap::new();
    for (node, fact) in delivered.chain(sent) {
        let Some(declaration) = program.columns.get(&fact.relation) else { continue };
        let names = declaration.names.iter().cloned();
        let values = fact.values.iter().map(|&value| program.show_value(value));
        columns.insert(program.show_fact(node, fact), names.zip(values).collect());
    }
    columns
}

fn notation(program: &Program, stem: &[StepRecord], cycle: &[StepRecord]) -> String {
    let steps = |records: &[StepRecord]| records.iter().map(StepRecord::scheduled).collect();
    Schedule { stem: steps(stem), cycle: steps(cycle) }.show(program)
}

impl LassoObject {
    /// Converts a checked run. `fact` is the contested fact.
    pub fn new(program: &Program, run: &LassoRun, fact: &LocatedFact) -> Self {
        let (stem, cycle) = run.records.split_at(run.stem);
        LassoObject {
            holds: run.holds(fact),
            notation: notation(program, stem, cycle),
            stem: StepObject::list(program, stem),
            cycle: StepObject::list(program, cycle),
        }
    }
}

impl WitnessObject {
    /// Converts two checked runs, without naming a decision. `fact` is the contested fact.
    pub fn new(program: &Program, fact: &LocatedFact, runs: [&LassoRun; 2]) -> Self {
        WitnessObject {
            fact: fact.show(program),
            schedules: runs.iter().map(|run| LassoObject::new(program, run, fact)).collect(),
            critical: common_prefix_length(&runs[0].schedule(), &runs[1].schedule()),
            decision: None,
        }
    }
}

impl InvariantObject {
    /// Returns the result for a property, such as `two` or `never two`. If several have this name,
    /// it returns a violated one before an undecided one, so the result holds only if all of them
    /// do.
    ///
    /// # Panics
    /// Panics if there is no such property, so that a misspelled name cannot pass a test.
    #[track_caller]
    pub fn find<'a>(all: &'a [InvariantObject], name: &str) -> &'a InvariantObject {
        let with_name = all
            .iter()
            .filter(|one| one.name == name || format!("{} {}", one.kind, one.name) == name);
        let worst = with_name.min_by_key(|one| match one.holds {
            Some(false) => 0,
            None => 1,
            Some(true) => 2,
        });
        worst.unwrap_or_else(|| {
            let names = Vec::from_iter(all.iter().map(|one| &one.name));
            panic!("the program has no property `{name}`, only {names:?}")
        })
    }

    /// Describes a property without a violation. `holds` is `None` if no answer was found.
    pub fn new(program: &Program, property: &Property, holds: Option<bool>) -> Self {
        let name_of = |relation| program.relation(relation).name.clone();
        let (name, kind, among) = if let Some(convergence) = program.convergence(property.relation)
        {
            (name_of(convergence.relation), "converge", convergence.role.clone())
        } else if let Some(outcome) = program.stated_outcome(property.relation) {
            (name_of(outcome.output), "output", None)
        } else {
            let promise = program.promise_name(property.relation);
            (promise.unwrap_or_else(|| name_of(property.relation)), property.kind.name(), None)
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
            notation: None,
        }
    }

    /// Describes a property with a checked violation, or a `reachable` property with a run that
    /// shows it.
    pub fn violated(program: &Program, property: &Property, violation: &Violation) -> Self {
        let (stem, cycle) = violation.records.split_at(violation.stem);
        let holds = property.kind == PropertyKind::Reachable;
        InvariantObject {
            schedule: StepObject::list(program, stem),
            cycle: StepObject::list(program, cycle),
            notation: Some(notation(program, stem, cycle)),
            difference: violation.difference.clone().map(BTreeMap::from),
            ..InvariantObject::new(program, property, Some(holds))
        }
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
        let serial_nodes = program.serial_nodes();
        WitnessFile {
            schema: 1,
            command: command.to_string(),
            program: program.files.clone(),
            nodes: program.node_names(),
            network: program.order.name().to_string(),
            orders_all: program.order != DeliveryOrder::Any
                && program.delivery.connections.is_empty()
                && program.delivery.causal.is_empty(),
            serial: serial_nodes.map(|node| program.show_node(node)).collect(),
            drift: program.delivery.drift,
            faults: FaultLimitsObject::new(program),
            constants: program.given_constants.clone(),
            instance: None,
            valuation: None,
            witness,
            invariants,
            driven: None,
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

/// The parts of a witness file that override the program: its constants, its network and facts, and
/// the values of its unknown inputs.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct WitnessOverrides {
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

/// Reads the constants, the instance and the valuation that a witness file specifies. All are empty
/// if the text is not valid JSON.
pub fn read_overrides(text: &str) -> WitnessOverrides {
    serde_json::from_str(text).unwrap_or_default()
}
