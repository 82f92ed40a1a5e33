//! The objects that commands print with `--format json` (`docs/interface.md`, *JSON*).
//!
//! Each is the part of a [`Report`](crate::report::Report) that belongs to one command. It starts
//! with the fields that the interface defines, which are always present, and `null` if they are
//! unknown. Facts are sorted by their text. If a command runs twice with the same input, only
//! `wall_seconds` and `peak_bytes` differ.
//!
//! The names and doc comments of these types are output too, because `docs/schema.json` is
//! generated from them.

mod classification;
mod coverage;
mod diagnostic;
mod equiv;
mod explanation;
mod polarity;
mod proof;
mod recheck;
mod run_why;
mod runs;
mod sizes;
mod tests_run;
mod tolerance;
mod valuations;

pub use classification::{
    ChannelObject, ClassificationObject, EdbObject, MeetingObject, PointObject, ReasonObject,
};
pub use coverage::{CoverageObject, UntestedGoalObject};
pub use diagnostic::{DiagnosticObject, SpanObject};
pub use equiv::{DifferenceObject, EquivObject};
pub use explanation::{CodeObject, ExplanationObject};
pub use polarity::{PolarityObject, SpoilerObject, polarity};
pub use proof::ProofObject;
pub use recheck::RecheckObject;
pub use run_why::{CitationObject, RunWhyObject};
pub use runs::{CostObject, ReplayObject, ReplayedRun, RunObject};
pub use sizes::SizesObject;
pub use tests_run::{FailureObject, TestObject, TestedProgram};
pub use tolerance::ToleranceObject;
pub use valuations::{CaseObject, ValuationsObject};

use crate::check::CheckCase;
use crate::keywords::{ClassName, Network, RefusalScope, RefusalVerdict};
use crate::view::{self, advice, scope};
use classifier::Theorem;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use render::words::{show_facts, show_models};
use schemars::JsonSchema;
use semantics::budget::Bound;
use serde::Serialize;
use std::collections::BTreeMap;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, GoalStatus, Scope, Verdict};
use witness::file::restrictions::FaultLimitsObject;
use witness::file::{DecisionObject, InvariantObject, WitnessObject};

/// The costs of an answer.
#[derive(Debug, Clone, Copy, Default, Serialize, JsonSchema)]
#[schemars(transform = require_only_promised_fields)]
pub struct Statistics {
    /// The number of distinct states. If there were several searches, this is the sum over those
    /// that the answer is based on.
    pub states: usize,
    /// The number of transitions in the same searches, including transitions from a state to
    /// itself.
    pub transitions: usize,
    /// The number of local steps in all searches, including searches that started over. Each
    /// transition has one.
    pub local_steps: u64,
    /// The number of maximal fair components, in one of which each fair run ends. Schedules that
    /// end in the same component count once.
    pub schedules: usize,
    /// The number of transitions that lead to a state that was already known.
    pub duplicates: usize,
    /// The number of questions to a solver.
    pub solver_calls: u64,
    /// The counted work of all searches and random runs, in transitions or their equivalent.
    pub search_work: u64,
    /// The counted work of the prover. About two million units take a second.
    pub proof_work: u64,
    /// The number of seconds since the start.
    pub wall_seconds: f64,
    /// The peak of the physical memory of the process, in bytes. Where the system does not report
    /// it, that of allocated memory.
    pub peak_bytes: usize,
}

/// The answer of `check` and `explore`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(transform = require_only_promised_fields)]
pub struct CheckObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `dedalus+`, `dedalus-s` or `dedalus`.
    pub class: ClassName,
    /// `confluent`, `diffluent`, `violated` or `inconclusive`. `holds` if all properties hold and
    /// the program does not ask about its outcome.
    pub verdict: Verdict,
    /// `all-instances`, `this-instance` or `bounded`.
    pub scope: Scope,
    /// `theorem:<name>`, `proof:<rules>`, `explored`, `runs` (two runs, a violation, or one run of
    /// a confluent instance, without a complete search) or `bound:<which>`.
    #[schemars(regex(pattern = "^(theorem:.+|proof:.+|explored|runs|bound:.+)$"))]
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The relations whose permanently true facts are compared, in the order of their declarations.
    pub outputs: Vec<String>,
    /// The facts that are permanently true in every fair run. `null` if they were not computed.
    pub certain: Option<Vec<String>>,
    /// The facts that are permanently true in some fair runs, but not in others. `null` if they
    /// were not computed.
    pub contested: Option<Vec<String>>,
    /// The facts that are contested only in an over-approximation. `null` if they were not
    /// computed.
    pub undecided: Option<Vec<String>>,
    /// The facts that differ between runs only because a race decides a `choice` relation. Only for
    /// programs with a `choice`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub chosen: Option<Vec<String>>,
    /// Distinct ultimate models, at most `--max-models`. The list and each model are sorted.
    pub ultimate_models: Vec<Vec<String>>,
    /// Whether `ultimate_models` contains all ultimate models.
    pub models_complete: bool,
    /// Two runs with different outcomes.
    pub witness: Option<WitnessObject>,
    /// The answer for each property, in the order of the declarations.
    pub invariants: Vec<InvariantObject>,

    /// The answer to the question of confluence alone. `null` if it is open, or if it was not
    /// asked.
    pub confluent: Option<bool>,
    /// The order in which the network delivers messages: `any`, `fifo` or `causal`.
    pub network: Network,
    /// The nodes that receive at most one message in each step. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub serial: Vec<String>,
    /// The maximum number of steps that a node can take more than another, if it is limited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<u32>,
    /// The values from `--const`, such as `n=5`. Only if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub constants: Vec<String>,
    /// The maximum number of faults of each kind, if runs can have faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub faults: Option<FaultLimitsObject>,
    /// The number of distinct ultimate models that were found, including those that are not listed.
    pub models_found: usize,
    /// Whether `contested` contains all contested facts.
    pub contested_complete: bool,
    /// The number of states whose transitions were not all explored.
    pub frontier: usize,
    /// The reference search's cap on the copies of messages that are sent forever. 0 if it needed
    /// none, or another search answered.
    pub copies_cap: u32,
    /// The number of maximal fair components.
    pub fair_components: usize,
    /// The number of searches.
    pub searches: usize,
    /// What reductions left out of the last search.
    pub reduction: ReductionObject,
    /// The theorem that gives the answer, if there is one.
    pub theorem: Option<TheoremObject>,
    /// The kinds of the EDB relations. An answer for all instances assumes them.
    pub edb: Vec<EdbObject>,
    /// What the goals that hold take for granted, such as the limit of a `may` rule. Each one is a
    /// sentence.
    pub assumptions: Vec<String>,
    /// The places of the rules whose translation the audit of a proof could not test. Only if there
    /// are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unexamined: Vec<String>,
    /// `true` if a limit has ended the audit of a proof early. The proof still counts. Otherwise,
    /// the field is absent.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub audit_cut_short: bool,
    /// How far the goals were put to the test.
    #[serde(flatten)]
    pub coverage: CoverageObject,
    /// The reasons why the program is not in a smaller class.
    pub reasons: Vec<ReasonObject>,
    /// The literals whose truth depends on which messages have arrived.
    pub points_of_order: Vec<PointObject>,
    /// Suggestions for continuing after a limit was reached.
    pub bound_advice: Vec<String>,
    /// Why the contested fact holds in one run and not in the other, and why each violation
    /// happens. Only with `--why`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<Vec<RunWhyObject>>,
    /// The cases of unknown inputs. Only for programs that have any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valuations: Option<ValuationsObject>,
    /// The sizes that were checked. Only if `--const` has a range. The other fields describe the
    /// last size that was tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sizes: Option<SizesObject>,
}

/// What reductions left out of a search.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct ReductionObject {
    /// The number of distinct messages that arrive as soon as they are sent.
    pub eager_messages: usize,
    /// The number of partially expanded states, for each reduction.
    pub states_in_part: BTreeMap<&'static str, usize>,
    /// The number of stored states that another one covered before they were expanded.
    pub covered: usize,
    /// The number of distinct messages that were dropped because they can no longer have an effect.
    pub dead_messages: usize,
    /// The number of nodes and values that the search treated as interchangeable.
    pub symmetric_values: usize,
}

impl ReductionObject {
    fn new(search: &SearchStatistics) -> Self {
        let savings = search.tables.unwrap_or_default();
        ReductionObject {
            eager_messages: savings.early,
            states_in_part: [("eager", savings.eager), ("persistent", savings.persistent)].into(),
            covered: savings.covered,
            dead_messages: savings.dead,
            symmetric_values: savings.symmetric,
        }
    }
}

/// A theorem that gives the answer.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TheoremObject {
    /// The name of the theorem, as in `basis`.
    pub name: String,
    /// The publication or file that states the theorem.
    pub source: &'static str,
    /// An explanation of the theorem.
    pub argument: String,
}

impl TheoremObject {
    fn new(theorem: Theorem) -> Self {
        TheoremObject {
            name: theorem.name(),
            source: theorem.source(),
            argument: theorem.argument(),
        }
    }
}

impl CheckObject {
    /// Returns the result for a property, as [`InvariantObject::find`] does.
    #[track_caller]
    pub fn property(&self, name: &str) -> &InvariantObject {
        InvariantObject::find(&self.invariants, name)
    }

    /// Creates the object for the answer of `check` or `explore`.
    pub fn new(case: &CheckCase<'_>) -> Self {
        let CheckCase { program, analysis, answer, sources, .. } = *case;
        let known = &answer.known;
        let search = &known.statistics;
        let complete = known.has_all_facts(program) || matches!(answer.basis, Basis::Theorem(_));
        // If the search is incomplete, an empty list does not mean that there are no such facts.
        let if_known = |facts: &[_]| {
            if complete || !facts.is_empty() { Some(show_facts(program, facts)) } else { None }
        };
        let are_chosen_unknown = known.chosen.is_empty() && known.may_have_chosen_facts();
        let chosen = if program.choices.is_empty() || are_chosen_unknown {
            None
        } else {
            Some(show_facts(program, &known.chosen))
        };

        CheckObject {
            program: case.files.to_vec(),
            class: analysis.classification.class.into(),
            verdict: answer.verdict,
            scope: answer.scope,
            basis: answer.basis.to_string(),
            nodes: program.node_names(),
            outputs: outputs(program),
            certain: known.certain.as_ref().map(|facts| show_facts(program, facts)),
            contested: if_known(&known.contested),
            undecided: if_known(&known.undecided),
            chosen,
            ultimate_models: show_models(program, &known.models),
            models_complete: known.models_complete,
            witness: witness(case),
            invariants: invariants(case),
            confluent: answer.goal_status(Goal::Outcome).holds(),
            network: program.order.into(),
            serial: view::serial_nodes(program),
            drift: program.delivery.drift,
            constants: program.given_constants.clone(),
            faults: FaultLimitsObject::new(program),
            models_found: known.models_found,
            contested_complete: complete,
            frontier: search.frontier,
            copies_cap: search.cap,
            fair_components: search.components,
            searches: search.searches,
            reduction: ReductionObject::new(search),
            theorem: theorem(case),
            edb: classification::edb(program),
            assumptions: scope::sentences(program, sources, &answer.restrictions),
            unexamined: scope::unexamined(sources, &known.unaudited_rules),
            audit_cut_short: known.is_audit_cut_short,
            coverage: CoverageObject::new(program, sources, &answer.coverage),
            reasons: classification::reasons(program, sources, analysis),
            points_of_order: classification::points(program, sources, analysis),
            bound_advice: match answer.basis {
                Basis::Bound(bound) => advice::advice(program, analysis, bound, answer),
                _ => Vec::new(),
            },
            why: explanations(case),
            valuations: case.valuations.map(ValuationsObject::new),
            sizes: checked_sizes(case),
        }
    }
}

/// Returns the names of the output relations.
pub fn outputs(program: &Program) -> Vec<String> {
    program.relation_names(&program.outputs)
}

/// Returns a sentence for each restriction on the runs of this instance, such as `drift 2`.
pub fn instance_assumptions(program: &Program, sources: &SourceMap) -> Vec<String> {
    scope::sentences(program, sources, &verify::restriction::of_instance(program))
}

fn theorem(case: &CheckCase<'_>) -> Option<TheoremObject> {
    let Basis::Theorem(theorem) = case.answer.basis else { return None };
    Some(TheoremObject::new(theorem))
}

/// Explains the runs of an answer, if `--why` asks for that.
fn explanations(case: &CheckCase<'_>) -> Option<Vec<RunWhyObject>> {
    if !case.in_depth {
        return None;
    }
    Some(view::runs::case_traces(case).iter().flat_map(RunWhyObject::all).collect())
}

fn checked_sizes(case: &CheckCase<'_>) -> Option<SizesObject> {
    let sizes = case.sizes?;
    if case.is_verified() {
        Some(SizesObject::complete(sizes))
    } else {
        Some(SizesObject::stopped(sizes))
    }
}

/// Returns the two runs with different outcomes, if there are any.
pub fn witness(case: &CheckCase<'_>) -> Option<WitnessObject> {
    let witness = case.answer.witness.as_ref()?;
    let [holds, lacks] = &witness.runs;
    let decision =
        DecisionObject::new(&view::runs::divergence(case.program, case.sources, witness));
    Some(WitnessObject {
        decision,
        ..WitnessObject::new(case.program, &witness.fact, [holds, lacks])
    })
}

/// Returns the answer for each property.
pub fn invariants(case: &CheckCase<'_>) -> Vec<InvariantObject> {
    let program = case.program;
    let mut objects = Vec::new();
    for (index, property) in program.properties.iter().enumerate() {
        let status = case.answer.goal_status(Goal::Property(index));
        objects.push(match (status, case.run_for(property)) {
            // A property that holds has a run if it is `reachable`.
            (GoalStatus::Fails | GoalStatus::Holds(_), Some(run)) => {
                InvariantObject::violated(program, property, &run.violation)
            }
            (GoalStatus::FailsFor(inputs), _) => InvariantObject {
                case: Some(inputs.to_string()),
                ..InvariantObject::new(program, property, Some(false))
            },
            _ => InvariantObject::new(program, property, status.holds()),
        });
    }
    objects
}

/// The object of a command without an answer. Its input is wrong, or a limit ended it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Refusal {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// Always `null`.
    #[schemars(with = "()")]
    pub class: Option<&'static str>,
    /// `inconclusive` if a limit ended the command; `null` if the input is wrong.
    pub verdict: Option<RefusalVerdict>,
    /// `bounded` if a limit ended the command; `null` if the input is wrong.
    pub scope: Option<RefusalScope>,
    /// `bound:<which>` if a limit ended the command; `null` if the input is wrong.
    #[schemars(regex(pattern = "^bound:.+$"))]
    pub basis: Option<String>,
    /// Always empty.
    #[schemars(length(max = 0))]
    pub nodes: Vec<String>,
    /// Always empty.
    #[schemars(length(max = 0))]
    pub outputs: Vec<String>,
    /// Always `null`.
    #[schemars(with = "()")]
    pub certain: Option<Vec<String>>,
    /// Always `null`.
    #[schemars(with = "()")]
    pub contested: Option<Vec<String>>,
    /// Always `null`.
    #[schemars(with = "()")]
    pub undecided: Option<Vec<String>>,
    /// Always empty.
    #[schemars(length(max = 0))]
    pub ultimate_models: Vec<Vec<String>>,
    /// Always `false`.
    #[schemars(extend("const" = false))]
    pub models_complete: bool,
    /// Always `null`.
    #[schemars(with = "()")]
    pub witness: Option<WitnessObject>,
    /// Always empty.
    #[schemars(length(max = 0))]
    pub invariants: Vec<InvariantObject>,
    /// The run that leads to a runtime error, as a schedule. Only if a rule fails with a runtime
    /// error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// The sizes that were checked. Only if `--const` has a range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sizes: Option<SizesObject>,
}

impl Refusal {
    /// Creates the object of a command that a limit ended before it had an answer.
    pub fn inconclusive(bound: Bound, files: Vec<String>) -> Self {
        Refusal {
            verdict: Some(RefusalVerdict::Inconclusive),
            scope: Some(RefusalScope::Bounded),
            basis: Some(format!("bound:{bound}")),
            ..Refusal::new(files)
        }
    }

    /// Creates an object that only contains diagnostics.
    pub fn new(files: Vec<String>) -> Self {
        Refusal {
            program: files,
            class: None,
            verdict: None,
            scope: None,
            basis: None,
            nodes: Vec::new(),
            outputs: Vec::new(),
            certain: None,
            contested: None,
            undecided: None,
            ultimate_models: Vec::new(),
            models_complete: false,
            witness: None,
            invariants: Vec::new(),
            schedule: None,
            sizes: None,
        }
    }
}

/// Makes the schema of a report, of its statistics or of a diagnostic require only the fields that
/// `docs/interface.md` promises.
fn require_only_promised_fields(schema: &mut schemars::Schema) {
    const REPORT: &str = "schema command program class verdict scope basis nodes outputs certain \
        contested undecided ultimate_models models_complete witness invariants diagnostics \
        statistics";
    const STATISTICS: &str = "states transitions local_steps schedules duplicates solver_calls \
        wall_seconds peak_bytes";
    const DIAGNOSTIC: &str = "code severity message file line column";

    let promised: Vec<&str> =
        [REPORT, STATISTICS, DIAGNOSTIC].into_iter().flat_map(str::split_whitespace).collect();
    if let Some(required) = schema.get_mut("required").and_then(serde_json::Value::as_array_mut) {
        required.retain(|field| field.as_str().is_some_and(|field| promised.contains(&field)));
    }
}
