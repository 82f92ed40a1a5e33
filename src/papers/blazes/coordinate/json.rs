//! The JSON object of `coordinate`.

use super::Coordination;
use super::declarations::{
    DeclarationAnswer, DeclarationPlan, DeclarationResult, Objection, RejectedDeclarations,
};
use super::view::declarations::describe_objection;
use crate::coordinate::answer::{CoordinateCase, plan_name, regressions};
use crate::coordinate::{Aim, Coordinated, MeasuredRun, PlanAttempt, Price};
use crate::keywords::CoordinateVerdict;
use itertools::Itertools;
use questions::json::{SpanObject, instance_assumptions, outputs};
use questions::series::view::RefutationObject;
use schemars::JsonSchema;
use serde::Serialize;
use std::sync::Arc;
use verify::read::AnalyzedProgram;
use verify::{Basis, Verdict};

/// The answer of `coordinate`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CoordinateObject {
    /// The source files of the program, as the user wrote them.
    pub program: Vec<String>,
    /// `found` if there is a plan, `unneeded` if the goals hold without one, `vacuous` if they do
    /// but were not put to the test, `impossible` if no plan works, or `inconclusive`.
    pub verdict: CoordinateVerdict,
    /// `explored`, or the limit that left the question open.
    pub basis: String,
    /// The nodes of the network.
    pub nodes: Vec<String>,
    /// The relations whose permanently true facts are compared.
    pub outputs: Vec<String>,
    /// The restrictions on the runs that were considered, such as `drift 2`, and what the proof of
    /// the plan takes for granted.
    pub assumptions: Vec<String>,
    /// The verdict on the original program.
    pub before: &'static str,
    /// The number of messages and rounds in a run of the original program. `null` if the run does
    /// not end in a loop, or if no rewrite was tried.
    pub before_run: Option<RunCost>,
    /// The outcome that a plan should have. `stratified` is the model by strata, and `own` is one
    /// of the program's ultimate models. `null` if no rewrite with an aim was tried.
    pub aim: Option<&'static str>,
    /// Whether the plan has the outcome that `aim` describes. `null` if this is not known, or if
    /// there is no plan.
    pub meets_aim: Option<bool>,
    /// Whether the plan is proved for every network and every input.
    pub proved: bool,
    /// What single faults break with the plan, but are not known to break without it. `null` if
    /// nothing was found.
    pub loss: Option<String>,
    /// The cheapest plan that was found. `null` if there is none.
    pub plan: Option<PlanObject>,
    /// The declarations of that plan.
    pub declarations: Vec<DeclarationObject>,
    /// The declarations whose check a limit has ended. No cheaper ones work.
    pub undecided: Vec<DeclarationObject>,
    /// If no declarations work: objections of which no plan escapes all.
    pub conflict: Vec<RejectedObject>,
    /// The complete rewrite from the literature. `null` if there is none for this program.
    pub full: Option<PlanObject>,
    /// The plans that were tried, but are not known to work.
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
    /// The result of checking the program with the plan: its verdict, or why it was rejected.
    pub recheck: String,
    /// The number of states in this check.
    pub states: usize,
    /// The number of transitions in this check.
    pub transitions: usize,
    /// The facts of every outcome with the plan, sorted. `null` if they were not computed.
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
    /// For declarations, the runs that refute a goal of the program with them.
    pub counterexample: Option<RefutationObject>,
}

/// One declaration of a plan.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct DeclarationObject {
    /// Its text, such as `fifo ship;`.
    pub text: String,
    /// What goes wrong without it.
    pub excludes: Option<RejectedObject>,
}

impl CoordinateObject {
    /// Creates the object for the answer of `coordinate`.
    pub fn new(files: &[String], answer: &Coordination) -> Self {
        let AnalyzedProgram { program, sources, .. } = &*answer.model;
        let basis = match (answer.verdict(), answer.bound) {
            (CoordinateVerdict::Inconclusive, Some(bound)) => Basis::Bound(bound),
            _ => Basis::Explored,
        };
        let mut object = CoordinateObject {
            program: files.to_vec(),
            verdict: answer.verdict(),
            basis: basis.to_string(),
            nodes: program.node_names(),
            outputs: outputs(program),
            assumptions: instance_assumptions(program, sources),
            before: Verdict::Inconclusive.name(),
            before_run: None,
            aim: None,
            meets_aim: None,
            proved: false,
            loss: None,
            plan: None,
            declarations: Vec::new(),
            undecided: Vec::new(),
            conflict: Vec::new(),
            full: None,
            rejected: Vec::new(),
            text: answer.text.clone(),
        };

        if let Some(case) = answer.rewrites() {
            object.add_rewrites(&case);
        }
        if let Some(searched) = &answer.declarations {
            object.add_declarations(searched);
        }
        object
    }

    fn add_rewrites(&mut self, case: &CoordinateCase<'_>) {
        let assumptions = self.assumptions.iter().chain(&case.robustness.assumptions);
        self.assumptions = assumptions.unique().cloned().collect();
        self.before = case.before().name();
        self.before_run = case.answered.measured.map(run_cost);

        self.aim = match &case.answered.aim {
            _ if case.wants_full => Some("stratified"),
            Some(Aim::Stratified(_)) => Some("stratified"),
            Some(Aim::OneOf(..)) => Some("own"),
            Some(Aim::Any) | None => None,
        };
        self.meets_aim = case.meets_aim();
        self.proved = case.robustness.proved_scope.is_some();
        self.loss = regressions(case).into_iter().reduce(|first, next| format!("{first}; {next}"));

        self.plan = case.chosen().map(|plan| plan_object(case, plan));
        self.full = case.full.map(|plan| plan_object(case, plan));
        self.rejected = case.rejected().map(|attempt| rejected_object(case, attempt)).collect();
    }

    fn add_declarations(&mut self, searched: &DeclarationAnswer) {
        self.before = searched.before.name();
        self.rejected.extend(searched.rejected.iter().map(rejected_declarations));
        match &searched.result {
            DeclarationResult::Works(plan) if plan.declarations.is_empty() => {}
            DeclarationResult::Works(plan) => {
                self.declarations = declaration_objects(plan);
                self.plan = Some(PlanObject {
                    name: plan.name(),
                    measures: Vec::new(),
                    price: declarations_price(plan),
                    rules_added: 0,
                    recheck: searched.after.name().to_string(),
                    states: searched.latest_search.states,
                    transitions: searched.latest_search.transitions,
                    model: searched.certain.clone(),
                    run: None,
                    silenced: Vec::new(),
                });
            }
            DeclarationResult::Open(plan, _) => self.undecided = declaration_objects(plan),
            DeclarationResult::Impossible(conflict) => {
                self.conflict = conflict.iter().map(rejected_declarations).collect();
            }
        }
    }
}

fn declaration_objects(plan: &DeclarationPlan) -> Vec<DeclarationObject> {
    let objects = plan.declarations.iter().map(|declaration| DeclarationObject {
        text: declaration.text.clone(),
        excludes: declaration.excludes.as_ref().map(rejected_declarations),
    });
    objects.collect()
}

fn declarations_price(plan: &DeclarationPlan) -> PriceObject {
    PriceObject { total: plan.price, messages: 0, rounds: 0, waits: 0 }
}

fn rejected_declarations(rejected: &Arc<RejectedDeclarations>) -> RejectedObject {
    RejectedObject {
        name: rejected.plan.name(),
        price: declarations_price(&rejected.plan),
        why: describe_objection(&rejected.objection),
        counterexample: match &rejected.objection {
            Objection::Refuted(counterexample) => Some(counterexample.object()),
            _ => None,
        },
    }
}

fn rejected_object(case: &CoordinateCase<'_>, attempt: &PlanAttempt) -> RejectedObject {
    RejectedObject {
        name: plan_name(case.program, &case.answered.channels, &attempt.plan),
        price: price_object(case, attempt.price),
        why: attempt.failure.as_ref().map(ToString::to_string).unwrap_or_default(),
        counterexample: None,
    }
}

fn plan_object(case: &CoordinateCase<'_>, coordinated: &Coordinated) -> PlanObject {
    let trial = &coordinated.trial;
    let measures = case.changes(&coordinated.plan).into_iter().map(|change| MeasureObject {
        place: SpanObject::new(case.sources, case.program.rules[change.rule].span),
        what: change.description,
    });
    PlanObject {
        name: case.title(coordinated),
        measures: measures.collect(),
        price: price_object(case, coordinated.price),
        rules_added: trial.rules_added,
        recheck: trial.result(),
        states: trial.search.states,
        transitions: trial.search.transitions,
        model: trial.model.as_ref().map(|model| model.iter().cloned().collect()),
        run: trial.measured.map(run_cost),
        silenced: case.program.relation_names(&trial.silenced),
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
