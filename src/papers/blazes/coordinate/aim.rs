//! Computes the outcomes to which coordination may lead.
//!
//! The *stratified model* is the result of evaluating the program as plain Datalog, in which each
//! relation is complete before a rule negates or aggregates it.

use crate::coordinate::rewrite::with_permanent_inputs;
use dedalus::program::{DeliveryOrder, FaultLimits, LocatedFact, Program, Rule, RuleKind};
use model::Model;
use model::ResolveOptions;
use search::explore::SearchProgress;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use syntax::load::SourceInput;
use verify::datalog_model::stratified_model;
use verify::read::read;
use verify::ultimate_models::{ExhaustiveOptions, OutcomeDetail, explore_instance};
use verify::{Evidence, ProblemAnswer};

/// The maximum number of states of the search for the outcomes of the program itself.
const MAX_STATES: usize = 1 << 20;

/// The facts of a model, written as in the program.
pub type PrintedModel = BTreeSet<String>;

/// Returns the facts as the program writes them.
pub(crate) fn print_model<'a>(
    program: &Program,
    facts: impl IntoIterator<Item = &'a LocatedFact>,
) -> PrintedModel {
    facts.into_iter().map(|fact| fact.show(program)).collect()
}

/// Returns whether a model contains all of these facts.
pub(crate) fn has_all(model: &PrintedModel, facts: &[String]) -> bool {
    facts.iter().all(|fact| model.contains(fact))
}

/// The ultimate models that a search has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownModels {
    /// The models.
    pub models: Vec<PrintedModel>,
    /// Whether there are no others.
    pub is_complete: bool,
}

impl KnownModels {
    /// Takes the models from the evidence about `program`.
    pub fn new(program: &Program, evidence: &Evidence) -> Self {
        let models = evidence.models.iter().map(|model| print_model(program, model)).collect();
        KnownModels { models, is_complete: evidence.models_complete }
    }

    /// Returns whether `model` has been found, or may be among the models that have not.
    pub(crate) fn may_contain(&self, model: &PrintedModel) -> bool {
        self.models.contains(model) || !self.is_complete
    }

    /// Returns whether `model` is one of the ultimate models, or `None` if that is unknown.
    pub fn contains(&self, model: &PrintedModel) -> Option<bool> {
        if self.models.contains(model) {
            Some(true)
        } else if self.is_complete {
            Some(false)
        } else {
            None
        }
    }
}

/// The outcomes that a coordinated program may have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Aim {
    /// The stratified model. If the program is not in DedalusS, its events and messages are made
    /// permanent.
    Stratified(PrintedModel),
    /// One of these ultimate models of the program itself.
    OneOf(KnownModels),
    /// Any outcomes, because the program asks only for its properties.
    Any,
}

impl Aim {
    /// Returns whether `model` is an intended outcome, or may be one that is not known yet.
    pub(crate) fn may_be_met_by(&self, model: &PrintedModel) -> bool {
        match self {
            Aim::Stratified(aim) => aim == model,
            Aim::OneOf(known) => known.may_contain(model),
            Aim::Any => true,
        }
    }
}

/// Returns the stratified model. If the program is not in DedalusS, its events and messages are
/// made permanent first.
///
/// Returns `None` if a cycle of rules passes through negation, if a rule fails or changes state in
/// place, or if the computation reaches a limit.
pub(super) fn stratified(
    program: &Program,
    written: &Model,
    budget: &Budget,
) -> Option<PrintedModel> {
    // The model reads `@next` as "at once", with which `once` would never send. So it gets no
    // memory.
    let without_memory = |variant: &Program| {
        let mut forgetful = variant.clone();
        forgetful.rules.retain(|rule| {
            let original = program.relation_named(&variant.relation(rule.head.relation).name);
            rule.kind != RuleKind::Inductive
                || !original.is_some_and(|id| program.is_helper_of_once(id))
        });
        forgetful
    };
    if let Some(model) = stratified_model(&without_memory(program), budget) {
        return Some(print_model(program, &model.ok()?));
    }

    // Such a rule keeps only some facts, as in `p(X)@next :- p(X), notin gone(X)`.
    let updates_in_place =
        |rule: &Rule| rule.repeated_atom().is_some() && !rule.is_exact_persistence();
    if program.rules.iter().any(updates_in_place) {
        return None;
    }

    let text = with_permanent_inputs(program, written);
    let input = SourceInput::Text { name: "<lasting>".to_string(), text };
    let options = ResolveOptions {
        order: Some(DeliveryOrder::Any),
        is_generated: true,
        ..ResolveOptions::default()
    };
    let (permanent, _) = read(&[input], &options).program?;
    let model = stratified_model(&without_memory(&permanent), budget)?.ok()?;
    Some(print_model(&permanent, &model))
}

/// Returns the ultimate models of the program without faults. Uses the answer `before` if it has
/// all of them, and searches for them otherwise.
pub(super) fn ultimate_models(
    program: &Program,
    before: &ProblemAnswer,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> KnownModels {
    if before.known.models_complete && !program.faults.allow_any() && program.choices.is_empty() {
        return KnownModels::new(program, &before.known);
    }

    // Leave time for checking the plans, which is possible even if some models are unknown.
    let mut budget = budget.with_half_the_time();
    budget.max_states = budget.max_states.min(MAX_STATES);

    let fault_free =
        Program { faults: FaultLimits::default(), properties: Vec::new(), ..program.clone() };
    let options = ExhaustiveOptions { detail: OutcomeDetail::Models, ..options };
    KnownModels::new(program, &explore_instance(&fault_free, &budget, options, watch))
}
