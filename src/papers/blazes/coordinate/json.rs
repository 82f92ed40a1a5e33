//! The JSON object of `coordinate`.

use crate::coordinate::answer::{CoordinateCase, loss_warning, plan_name};
use crate::coordinate::{Aim, Coordinated, MeasuredRun, PlanAttempt, Price};
use crate::keywords::CoordinateVerdict;
use itertools::Itertools;
use schemars::JsonSchema;
use serde::Serialize;
use watershed::json::{
    DiagnosticObject, SpanObject, Statistics, instance_assumptions, nodes, outputs,
};

/// The answer of `coordinate`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CoordinateObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `found` if there is a plan, `unneeded` if the program is already confluent, or
    /// `inconclusive`.
    pub verdict: CoordinateVerdict,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The relations whose permanently true facts are compared.
    pub outputs: Vec<String>,
    /// The restrictions on the runs that were considered, such as `drift 2`, and what the proof of
    /// the plan takes for granted.
    pub assumptions: Vec<String>,
    /// Warnings.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of checking the original program.
    pub statistics: Statistics,
    /// The verdict on the original program.
    pub before: &'static str,
    /// The number of messages and rounds in a run of the original program. `null` if the run does
    /// not end in a loop.
    pub before_run: Option<RunCost>,
    /// The outcome that a plan should have. `stratified` is the model by strata, and `own` is one
    /// of the program's ultimate models. `null` if no plan was tried.
    pub aim: Option<&'static str>,
    /// Whether the plan has the outcome that `aim` describes. `null` if this is not known, or if
    /// there is no plan.
    pub meets_aim: Option<bool>,
    /// Whether the plan is proved for every network and every input.
    pub proved: bool,
    /// What one lost message breaks with the plan, but is not known to break without it. `null` if
    /// nothing was found.
    pub loss: Option<String>,
    /// The cheapest plan that was found. `null` if there is none.
    pub plan: Option<PlanObject>,
    /// The complete rewrite from the literature. `null` if there is none for this program.
    pub full: Option<PlanObject>,
    /// The plans that were tried, but do not make the program confluent or do not have the right
    /// outcome.
    pub rejected: Vec<RejectedObject>,
    /// The program with the plan as text. If no plan is needed, this is the original program.
    pub text: Option<String>,
}

/// A plan that was applied to the program and checked.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PlanObject {
    /// A short description.
    pub name: String,
    /// The changes to each rule.
    pub measures: Vec<MeasureObject>,
    /// The estimated price.
    pub price: PriceObject,
    /// The number of additional rules.
    pub rules_added: usize,
    /// The result of checking the program with the plan: `confluent`, or why the plan was rejected.
    pub recheck: String,
    /// The number of states in this check.
    pub states: usize,
    /// The number of transitions in this check.
    pub transitions: usize,
    /// The only ultimate model of the program with the plan, sorted. `null` if there is none.
    pub model: Option<Vec<String>>,
    /// The number of messages and rounds in a run of the program with the plan.
    pub run: Option<RunCost>,
    /// The message relations that the original program uses in a run, and the program with the plan
    /// does not.
    pub silenced: Vec<String>,
}

/// A change that a plan makes.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct MeasureObject {
    /// The place of the rule.
    pub place: SpanObject,
    /// A description of the change.
    pub what: String,
}

/// The estimated price of a plan.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PriceObject {
    /// The total price, in the unit of the price file.
    pub total: u64,
    /// The number of additional messages.
    pub messages: u64,
    /// The number of additional rounds.
    pub rounds: u64,
    /// The number of nodes that rules wait for, plus the number of messages that wait for their
    /// turn.
    pub waits: u64,
}

/// The number of messages and rounds in a run that consists of rounds.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RunCost {
    /// The number of messages until the state stops changing.
    pub messages: usize,
    /// The number of rounds until the state stops changing.
    pub rounds: usize,
    /// The number of messages in each later round.
    pub resent: usize,
}

/// A plan that was rejected.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RejectedObject {
    /// A short description.
    pub name: String,
    /// The estimated price.
    pub price: PriceObject,
    /// The reason why it was rejected.
    pub why: String,
}

impl CoordinateObject {
    /// Creates the object for the answer of `coordinate`.
    pub fn new(
        case: &CoordinateCase<'_>,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        let plan = |coordinated: &Coordinated| plan_object(case, coordinated);
        let mut assumptions = instance_assumptions(case.program, case.sources);
        assumptions.extend_from_slice(&case.robustness.assumptions);

        CoordinateObject {
            program: case.files.to_vec(),
            verdict: case.verdict(),
            nodes: nodes(case.program),
            outputs: outputs(case.program),
            assumptions: assumptions.into_iter().unique().collect(),
            diagnostics,
            statistics,
            before: case.before().name(),
            before_run: case.answered.measured.map(run_cost),
            aim: match &case.answered.aim {
                _ if case.wants_full => Some("stratified"),
                Some(Aim::Stratified(_)) => Some("stratified"),
                Some(Aim::OneOf(..)) => Some("own"),
                None => None,
            },
            meets_aim: case.meets_aim(),
            proved: case.robustness.is_proved,
            loss: loss_warning(case),
            plan: case.chosen().map(plan),
            full: case.full.map(plan),
            rejected: case.rejected().map(|attempt| rejected_object(case, attempt)).collect(),
            text: case.text().map(str::to_string),
        }
    }
}

fn rejected_object(case: &CoordinateCase<'_>, attempt: &PlanAttempt) -> RejectedObject {
    RejectedObject {
        name: plan_name(case.program, &case.answered.channels, &attempt.plan),
        price: price_object(case, attempt.price),
        why: attempt.failure.as_ref().map(ToString::to_string).unwrap_or_default(),
    }
}

fn plan_object(case: &CoordinateCase<'_>, coordinated: &Coordinated) -> PlanObject {
    let trial = &coordinated.trial;
    let measures = case.changes(&coordinated.plan).into_iter().map(|change| MeasureObject {
        place: SpanObject::new(case.sources, case.program.rules[change.rule].span),
        what: change.description,
    });
    PlanObject {
        name: plan_name(case.program, &case.answered.channels, &coordinated.plan),
        measures: measures.collect(),
        price: price_object(case, coordinated.price),
        rules_added: trial.rules_added,
        recheck: trial
            .failure
            .as_ref()
            .map_or_else(|| "confluent".to_string(), ToString::to_string),
        states: trial.search.states,
        transitions: trial.search.transitions,
        model: trial.model.as_ref().map(|model| model.iter().cloned().collect()),
        run: trial.measured.map(run_cost),
        silenced: trial.silenced.iter().map(|&id| case.program.relation(id).name.clone()).collect(),
    }
}

fn price_object(case: &CoordinateCase<'_>, price: Price) -> PriceObject {
    let Price { messages, rounds, waits } = price;
    PriceObject { total: price.total(case.prices), messages, rounds, waits }
}

fn run_cost(measured: MeasuredRun) -> RunCost {
    let MeasuredRun { messages, rounds, resent } = measured;
    RunCost { messages, rounds, resent }
}
