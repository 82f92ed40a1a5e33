//! Witness files in JSON (interface, *JSON*).
//!
//! The types are also the `witness` and `invariants` fields of reports, so the output of `check --format json` is a
//! valid witness file. A file lists what each step derives and sends, for readers. Replaying ignores `derived`, `sent`,
//! `step` and unknown fields, and computes the results again.
//!
//! The doc comments of the types with `JsonSchema` are the descriptions in `docs/schema`.

pub mod restrictions;

use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::{Fact, Fault, LocatedFact, NodeId, Order, Program, Property, PropertyKind};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep, critical, parse};
use dedalus::source::{FileId, SourceMap, Span};
use schemars::JsonSchema;
use semantics::budget::Budget;
use semantics::outcome::{OutcomeClaim, check_outcome};
use semantics::replay::{ClaimError, LassoRun, check_claim};
use semantics::simulate::StepRecord;
use semantics::violation::{Violation, check_violation};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::BTreeSet;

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
    /// The network and the facts that replace those of the program, if the command searched small instances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// The values of the unknown inputs, if the program has any.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub valuation: Option<String>,
    /// Two runs with different outcomes, if there are any.
    pub witness: Option<WitnessObject>,
    /// The properties of the program, in the order of their declarations.
    pub invariants: Vec<InvariantObject>,
    /// A run with a bad outcome, if the command injects faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<OutcomeObject>,
}

/// A run that repeats a loop forever, with claims about its outcome. The outcome consists of the facts that become
/// permanently true, and of what the observer rules derive from them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct OutcomeObject {
    /// Facts that are in the outcome.
    pub holds: Vec<String>,
    /// Facts that are not in the outcome.
    pub lacks: Vec<String>,
    /// The steps before the loop.
    pub stem: Vec<StepObject>,
    /// The steps that repeat forever.
    #[serde(rename = "loop")]
    pub cycle: Vec<StepObject>,
}

/// Two runs, and a fact that becomes permanently true in only one of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct WitnessObject {
    /// The contested fact.
    pub fact: String,
    /// The two runs. In the first one, the fact becomes permanently true.
    pub schedules: Vec<LassoObject>,
    /// The number of steps after which the runs first differ. Steps are counted over the stem and then the loop.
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
    #[schemars(extend("enum" = ["never", "finally", "finally never"]))]
    pub kind: &'static str,
    /// Whether the property holds in every run. `null` if this is unknown.
    pub holds: Option<bool>,
    /// A run that violates the property: for `never`, a finite run whose last step violates it, and otherwise the steps
    /// before the loop. Empty unless `holds` is false.
    pub schedule: Vec<StepObject>,
    /// The steps that repeat forever, in a run that violates `finally` or `finally never`.
    #[serde(rename = "loop", skip_serializing_if = "Vec::is_empty")]
    pub cycle: Vec<StepObject>,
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
    /// The sender of each delivered message, or `null` if the message has no order. Only with ordered channels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Vec<Option<String>>>,
    /// The faults of the step, such as `omission n2`, `duplication n2`, `restart` and `crash`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
    /// All facts that hold in the step.
    pub derived: Vec<String>,
    /// The messages that the step sends.
    pub sent: Vec<String>,
}

impl StepObject {
    /// Converts a step to strings, as the program spells its facts.
    pub fn new(program: &Program, record: &StepRecord) -> Self {
        let show = |fact: &Fact| program.show_fact(record.node, fact);
        let copies = || record.delivered.iter().flat_map(|delivered| (0..delivered.copies).map(move |_| delivered));
        StepObject {
            node: program.show_node(record.node),
            step: record.step,
            deliver: copies().map(|delivered| show(&delivered.fact)).collect(),
            from: (program.order == Order::Fifo)
                .then(|| copies().map(|delivered| delivered.from.map(|from| program.show_node(from))).collect()),
            faults: record.faults.iter().map(|fault| fault.show(program)).collect(),
            derived: record.derived.iter().map(show).collect(),
            sent: record.sent.iter().map(|message| program.show_fact(message.node, &message.fact)).collect(),
        }
    }
}

impl LassoObject {
    /// Converts a checked run. `fact` is the contested fact.
    pub fn new(program: &Program, run: &LassoRun, fact: &LocatedFact) -> Self {
        let steps = |records: &[StepRecord]| records.iter().map(|r| StepObject::new(program, r)).collect();
        let (stem, cycle) = run.records.split_at(run.stem);
        LassoObject { holds: run.holds(fact), stem: steps(stem), cycle: steps(cycle) }
    }
}

impl OutcomeObject {
    /// Converts a checked run and the claim about its outcome.
    pub fn new(program: &Program, run: &LassoRun, claim: &OutcomeClaim) -> Self {
        let steps = |records: &[StepRecord]| records.iter().map(|r| StepObject::new(program, r)).collect();
        let shown = |facts: &BTreeSet<Fact>| facts.iter().map(|fact| program.show_global_fact(fact)).collect();
        let (stem, cycle) = run.records.split_at(run.stem);
        OutcomeObject { holds: shown(&claim.holds), lacks: shown(&claim.lacks), stem: steps(stem), cycle: steps(cycle) }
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
        let name = program.relation(property.relation).name.clone();
        InvariantObject { name, kind: property.kind.name(), holds, schedule: Vec::new(), cycle: Vec::new() }
    }

    /// Describes a property with a checked violation.
    pub fn violated(program: &Program, property: &Property, violation: &Violation) -> Self {
        let steps = |records: &[StepRecord]| records.iter().map(|record| StepObject::new(program, record)).collect();
        let (stem, cycle) = violation.records.split_at(violation.stem);
        let object = InvariantObject::new(program, property, Some(false));
        InvariantObject { schedule: steps(stem), cycle: steps(cycle), ..object }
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
            instance: None,
            valuation: None,
            witness,
            invariants,
            outcome: None,
        }
    }

    /// Returns the content of the file as JSON.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("strings and numbers are always JSON");
        text.push('\n');
        text
    }
}

/// The claims of a witness file about a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Claims {
    /// The contested fact and its runs.
    pub witness: Option<ClaimedWitness>,
    /// The properties that are violated according to the file, each with a schedule.
    pub violations: Vec<(Property, Schedule)>,
    /// A claim about the outcome of a run.
    pub outcome: Option<(OutcomeClaim, Schedule)>,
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
    /// The run with a claim about its outcome.
    pub outcome: Option<LassoRun>,
}

impl Claims {
    /// Replays all runs and checks all claims.
    ///
    /// # Errors
    /// Returns the first claim that is wrong, with a name for its schedule.
    pub fn check(&self, program: &Program, budget: &Budget) -> Result<Checked, (String, ClaimError)> {
        let mut runs = Vec::new();
        if let Some(witness) = &self.witness {
            for (i, (holds, schedule)) in self.witness.iter().flat_map(|w| &w.schedules).enumerate() {
                let run = check_claim(program, schedule, &witness.fact, *holds, budget);
                runs.push(run.map_err(|error| (format!("schedule {}", i + 1), error))?);
            }
        }
        let mut violations = Vec::new();
        for (property, schedule) in &self.violations {
            let violation = check_violation(program, schedule, property, budget);
            let name = || format!("the schedule of {}", program.show_property(property));
            violations.push((*property, violation.map_err(|error| (name(), error))?));
        }
        let outcome = self.outcome.as_ref().map(|(claim, schedule)| check_outcome(program, schedule, claim, budget));
        let outcome = outcome.transpose().map_err(|error| ("the outcome".to_string(), error))?;
        Ok(Checked { runs, violations, outcome })
    }
}

/// The parts of a witness file that replace the program's own facts and network, or its unknown inputs.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Given {
    /// The same as [`WitnessFile::instance`].
    #[serde(default)]
    pub instance: Option<String>,
    /// The same as [`WitnessFile::valuation`].
    #[serde(default)]
    pub valuation: Option<String>,
}

/// Returns the instance and the valuation that a witness file specifies. Both are empty if the text is not valid JSON.
pub fn given(text: &str) -> Given {
    serde_json::from_str(text).unwrap_or_default()
}

/// Any JSON value as a slice of the file, so that a diagnostic can point to it.
type Raw<'a> = &'a RawValue;

#[derive(Deserialize)]
struct RawFile<'a> {
    #[serde(borrow, default)]
    schema: Option<Raw<'a>>,
    #[serde(borrow, default)]
    witness: Option<RawWitness<'a>>,
    #[serde(borrow, default)]
    invariants: Vec<RawInvariant<'a>>,
    #[serde(borrow, default)]
    outcome: Option<RawOutcome<'a>>,
}

#[derive(Deserialize)]
struct RawOutcome<'a> {
    #[serde(borrow)]
    holds: Vec<Raw<'a>>,
    #[serde(borrow)]
    lacks: Vec<Raw<'a>>,
    #[serde(borrow)]
    stem: Vec<RawStep<'a>>,
    #[serde(borrow, rename = "loop")]
    cycle: Vec<RawStep<'a>>,
}

#[derive(Deserialize)]
struct RawWitness<'a> {
    #[serde(borrow)]
    fact: Raw<'a>,
    #[serde(borrow)]
    schedules: Vec<RawLasso<'a>>,
}

#[derive(Deserialize)]
struct RawLasso<'a> {
    holds: bool,
    #[serde(borrow)]
    stem: Vec<RawStep<'a>>,
    #[serde(borrow, rename = "loop")]
    cycle: Vec<RawStep<'a>>,
}

#[derive(Deserialize)]
struct RawInvariant<'a> {
    #[serde(borrow)]
    name: Raw<'a>,
    #[serde(borrow, default)]
    kind: Option<Raw<'a>>,
    holds: Option<bool>,
    #[serde(borrow)]
    schedule: Vec<RawStep<'a>>,
    #[serde(borrow, default, rename = "loop")]
    cycle: Vec<RawStep<'a>>,
}

#[derive(Deserialize)]
struct RawStep<'a> {
    #[serde(borrow)]
    node: Raw<'a>,
    #[serde(borrow)]
    deliver: Vec<Raw<'a>>,
    #[serde(borrow, default)]
    from: Option<Vec<Raw<'a>>>,
    #[serde(borrow, default)]
    faults: Vec<Raw<'a>>,
}

/// Reads a witness file for `program`. `name` is the name of the file in diagnostics.
///
/// # Errors
/// Returns all errors in the file, with the source map for their spans. If the JSON is malformed or a field is missing,
/// only the first error is returned.
pub fn read(program: &Program, name: &str, text: &str) -> Result<Claims, (SourceMap, Vec<Diagnostic>)> {
    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let raw: RawFile<'_> = match serde_json::from_str(text) {
        Ok(raw) => raw,
        Err(error) => {
            let diagnostic = bad_json(file, text, &error);
            return Err((sources, vec![diagnostic]));
        }
    };
    let mut reader = Reader { program, file, text, diagnostics: Vec::new() };
    if let Some(schema) = raw.schema.filter(|schema| schema.get() != "1") {
        let message = "this witness file has another version of the format than `\"schema\": 1`";
        reader.diagnostics.push(
            Diagnostic::at(codes::WITNESS_NO_JSON, reader.span(schema), message, "unknown version")
                .help("create the file again with this version of watershed: `check … --witness FILE`"),
        );
        return Err((sources, reader.diagnostics));
    }
    let witness = raw.witness.as_ref().and_then(|witness| reader.witness(witness));
    let violations: Vec<_> = raw
        .invariants
        .iter()
        .filter(|i| i.holds == Some(false))
        .filter_map(|invariant| reader.invariant(invariant))
        .collect();
    let outcome = raw.outcome.as_ref().and_then(|outcome| reader.outcome(outcome));
    let mut diagnostics = parse::each_node_once(reader.diagnostics);
    if diagnostics.is_empty() && witness.is_none() && violations.is_empty() && outcome.is_none() {
        let message = "the file has no witness and no violated invariant, so there is nothing to replay";
        diagnostics.push(Diagnostic::at(codes::WITNESS_NO_JSON, Span::new(file, 0, 0), message, ""));
    }
    if diagnostics.is_empty() { Ok(Claims { witness, violations, outcome }) } else { Err((sources, diagnostics)) }
}

fn bad_json(file: FileId, text: &str, error: &serde_json::Error) -> Diagnostic {
    // `serde_json` counts lines from 1. It counts columns in bytes from 1, and uses 0 for the position before the first
    // byte.
    let line_start: usize = text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let mut at = (line_start + error.column().saturating_sub(1)).min(text.len());
    while !text.is_char_boundary(at) {
        at -= 1;
    }
    let end = at + text[at..].chars().next().map_or(0, char::len_utf8);
    let full = error.to_string();
    let reason = full.rsplit_once(" at line ").map_or(full.as_str(), |(reason, _)| reason);
    let message = format!("this is not a witness file: {reason}");
    Diagnostic::at(codes::WITNESS_NO_JSON, Span::new(file, at, end), message, "found here")
}

struct Reader<'a> {
    program: &'a Program,
    file: FileId,
    text: &'a str,
    diagnostics: Vec<Diagnostic>,
}

impl<'a> Reader<'a> {
    fn span(&self, raw: Raw<'a>) -> Span {
        let start = (raw.get().as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize);
        Span::new(self.file, start, start + raw.get().len())
    }

    fn fail<T>(&mut self, code: Code, raw: Raw<'a>, message: impl Into<String>) -> Option<T> {
        let span = self.span(raw);
        self.diagnostics.push(Diagnostic::at(code, span, message, ""));
        None
    }

    fn value<T: DeserializeOwned>(&mut self, raw: Raw<'a>, what: &str) -> Option<T> {
        match serde_json::from_str(raw.get()) {
            Ok(value) => Some(value),
            Err(_) => self.fail(codes::WITNESS_NO_JSON, raw, format!("this should be {what}")),
        }
    }

    fn witness(&mut self, raw: &RawWitness<'a>) -> Option<ClaimedWitness> {
        let fact = self.fact(raw.fact, None);
        let schedules = (raw.schedules.iter())
            .map(|lasso| {
                let schedule = Schedule { stem: self.steps(&lasso.stem), cycle: self.steps(&lasso.cycle) };
                (lasso.holds, schedule)
            })
            .collect();
        Some(ClaimedWitness { fact: fact?, schedules })
    }

    fn outcome(&mut self, raw: &RawOutcome<'a>) -> Option<(OutcomeClaim, Schedule)> {
        let schedule = Schedule { stem: self.steps(&raw.stem), cycle: self.steps(&raw.cycle) };
        let mut facts = |raw: &[Raw<'a>]| raw.iter().map(|&fact| self.global(fact)).collect::<Option<BTreeSet<Fact>>>();
        let (holds, lacks) = (facts(&raw.holds), facts(&raw.lacks));
        Some((OutcomeClaim { holds: holds?, lacks: lacks? }, schedule))
    }

    /// Reads a violated property. Files of earlier versions have no `kind`, and `never` only.
    fn invariant(&mut self, raw: &RawInvariant<'a>) -> Option<(Property, Schedule)> {
        let name: Option<String> = self.value(raw.name, "the name of a relation");
        let schedule = Schedule { stem: self.steps(&raw.schedule), cycle: self.steps(&raw.cycle) };
        let kind = match raw.kind {
            None => PropertyKind::Never,
            Some(kind) => {
                let words: String = self.value(kind, "`never`, `finally` or `finally never`")?;
                match PropertyKind::ALL.into_iter().find(|kind| kind.name() == words) {
                    Some(kind) => kind,
                    None => return self.fail(codes::WITNESS_NO_JSON, kind, "there is no such kind of property"),
                }
            }
        };
        let name = name?;
        match self.program.relation_named(&name) {
            Some(relation) => {
                let span = self.program.relation(relation).span;
                let declared = self.program.properties.iter().find(|one| (one.kind, one.relation) == (kind, relation));
                Some((declared.copied().unwrap_or(Property { kind, relation, span, promise: None }), schedule))
            }
            None => {
                self.fail(codes::UNKNOWN_FACT_IN_SCHEDULE, raw.name, format!("the program has no relation `{name}`"))
            }
        }
    }

    fn steps(&mut self, raw: &[RawStep<'a>]) -> Vec<ScheduledStep> {
        raw.iter().filter_map(|step| self.step(step)).collect()
    }

    fn step(&mut self, raw: &RawStep<'a>) -> Option<ScheduledStep> {
        let name: String = self.value(raw.node, "the name of a node")?;
        let node = self.node(raw.node, &name)?;
        let copies: Vec<Option<LocatedFact>> = raw.deliver.iter().map(|&fact| self.fact(fact, Some(node))).collect();
        let copies: Option<Vec<LocatedFact>> = copies.into_iter().collect();
        let senders = self.senders(raw)?;
        let copies = copies?.into_iter().zip(senders);
        let copies = copies.map(|(message, from)| Delivered { fact: message.fact, from, copies: 1 });
        let faults: Option<Vec<Vec<Fault>>> = raw.faults.iter().map(|&fault| self.faults(fault, &name)).collect();
        let mut faults = faults?.concat();
        faults.sort_unstable();
        Some(ScheduledStep::of(node, copies).with_faults(faults))
    }

    /// Reads a fault of a step of the node `name`.
    fn faults(&mut self, raw: Raw<'a>, name: &str) -> Option<Vec<Fault>> {
        let text: String = self.value(raw, "a fault, such as `restart` or `omission n2`")?;
        let read = parse::parse(self.program, "", &format!("{name} {text}"));
        Some(self.as_read(raw, read)?.stem.into_iter().flat_map(|step| step.faults).collect())
    }

    /// Reads the senders of the deliveries of a step. Without ordered channels, they are ignored.
    fn senders(&mut self, raw: &RawStep<'a>) -> Option<Vec<Option<NodeId>>> {
        let Some(from) = raw.from.as_ref().filter(|_| self.program.order == Order::Fifo) else {
            return Some(vec![None; raw.deliver.len()]);
        };
        if from.len() != raw.deliver.len() {
            let message =
                format!("`deliver` has {} messages, but `from` has {} senders", raw.deliver.len(), from.len());
            return self.fail(codes::WITNESS_NO_JSON, raw.node, message);
        }
        let senders: Vec<Option<Option<NodeId>>> = (from.iter())
            .map(|&from| {
                let name: Option<String> = self.value(from, "the name of a node")?;
                match name {
                    Some(name) => self.node(from, &name).map(Some),
                    None => Some(None),
                }
            })
            .collect();
        senders.into_iter().collect()
    }

    fn node(&mut self, raw: Raw<'a>, name: &str) -> Option<NodeId> {
        let program = self.program;
        let found = program.node_ids().find(|&node| program.show_node(node) == name);
        if found.is_none() {
            let message = format!("`{name}` is not a node of the network");
            let diagnostic = Diagnostic::at(codes::UNKNOWN_NODE_IN_SCHEDULE, self.span(raw), message, "unknown");
            self.diagnostics.push(diagnostic.help(parse::network(program)));
        }
        found
    }

    /// Reads a fact. If `node` is given, the fact must be at that node.
    fn fact(&mut self, raw: Raw<'a>, node: Option<NodeId>) -> Option<LocatedFact> {
        let text: String = self.value(raw, "a fact in quotes")?;
        self.as_read(raw, parse::parse_fact(self.program, "", &text, node))
    }

    /// Reads a fact of an outcome, including its location.
    fn global(&mut self, raw: Raw<'a>) -> Option<Fact> {
        let text: String = self.value(raw, "a fact in quotes")?;
        self.as_read(raw, parse::parse_global_fact(self.program, "", &text))
    }

    /// Moves diagnostics about an embedded text to the position of that text in the file.
    fn as_read<T>(&mut self, raw: Raw<'a>, read: Result<T, (SourceMap, Vec<Diagnostic>)>) -> Option<T> {
        let diagnostics = match read {
            Ok(fact) => return Some(fact),
            Err((_, diagnostics)) => diagnostics,
        };
        for mut diagnostic in diagnostics.into_iter().filter(Diagnostic::is_error) {
            let label = diagnostic.primary.map(|label| label.text).unwrap_or_default();
            diagnostic.primary = Some(dedalus::diagnostic::Label { span: self.span(raw), text: label });
            diagnostic.secondary.clear();
            self.diagnostics.push(diagnostic);
        }
        None
    }
}
