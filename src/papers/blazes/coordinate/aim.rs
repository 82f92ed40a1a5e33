//! Computes the outcomes to which coordination may lead.

use crate::coordinate::rewrite::lasting;
use dedalus::program::{FaultLimits, LocatedFact, Order, Program, resolve};
use dedalus::syntax::ast::Ast;
use dedalus::syntax::load::Input;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use std::collections::BTreeSet;
use verify::datalog_model::stratified_model;
use verify::instance::explore_instance;
use verify::read::read;
use verify::{Answer, instance};

/// The maximum number of states of the search for the outcomes of the program itself.
const MAX_STATES: usize = 1 << 20;

/// The facts of a model, written as in the program.
pub type Shown = BTreeSet<String>;

/// Returns the facts as the program writes them.
pub fn shown<'a>(program: &Program, facts: impl IntoIterator<Item = &'a LocatedFact>) -> Shown {
    facts.into_iter().map(|fact| program.show_fact(fact.node, &fact.fact)).collect()
}

pub fn has_all(model: &Shown, facts: &[String]) -> bool {
    facts.iter().all(|fact| model.contains(fact))
}

/// The outcomes that a coordinated program may have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Aim {
    /// The stratified model. If the program is not in DedalusS, its events and messages are made
    /// permanent.
    Stratified(Shown),
    /// One of these ultimate models of the program itself. The flag says whether the program has no
    /// others.
    OneOf(Vec<Shown>, bool),
}

impl Aim {
    /// Returns whether `model` is an intended outcome, or `None` if that is unknown.
    pub fn meets(&self, model: &Shown) -> Option<bool> {
        match self {
            Aim::Stratified(aim) => Some(aim == model),
            Aim::OneOf(models, complete) => {
                let is_one = models.contains(model);
                (is_one || *complete).then_some(is_one)
            }
        }
    }
}

/// Why there is no stratified model to aim at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoModel {
    /// A cycle of rules passes through negation, a rule fails, or a rule changes state in place.
    Undefined,
    /// The computation reached a limit.
    Limit(Bound),
}

/// Returns the stratified model. If the program is not in DedalusS, its events and messages are
/// made permanent ([`lasting`]).
///
/// # Errors
/// Returns the reason if there is no such model.
pub fn stratified(program: &Program, trees: &[Ast], budget: &Budget) -> Result<Shown, NoModel> {
    let failed = |error: EvalError| error.bound().map_or(NoModel::Undefined, NoModel::Limit);
    if let Some(model) = stratified_model(program, budget) {
        return Ok(shown(program, &model.map_err(failed)?));
    }
    let in_place = |rule: &dedalus::program::Rule| {
        rule.repeated_atom().is_some() && !rule.is_exact_persistence()
    };
    if program.rules.iter().any(in_place) {
        return Err(NoModel::Undefined);
    }
    let input = Input::Text { name: "<lasting>".to_string(), text: lasting(program, trees) };
    let options = resolve::Options { order: Some(Order::Any), ..resolve::Options::default() };
    let (lasting, _) = read(&[input], &options).program.ok_or(NoModel::Undefined)?;
    let model = stratified_model(&lasting, budget).ok_or(NoModel::Undefined)?;
    Ok(shown(&lasting, &model.map_err(failed)?))
}

/// Returns the ultimate models of the program itself without faults, and whether it has no others.
/// Uses the answer `before` if it has all models, and searches for them otherwise.
pub fn own_models(
    program: &Program,
    before: &Answer,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> (Vec<Shown>, bool) {
    let as_shown = |findings: &verify::Evidence| {
        let models = findings.models.iter().map(|model| shown(program, model)).collect();
        (models, findings.models_complete)
    };
    if before.known.models_complete && !program.faults.allow_any() {
        return as_shown(&before.known);
    }
    let options = instance::Options { detail: instance::Detail::Models, ..options };
    // The plans need most of the time, and work without all models.
    let (program, half) = (
        Program { faults: FaultLimits::default(), properties: Vec::new(), ..program.clone() },
        budget.half(),
    );
    as_shown(&explore_instance(
        &program,
        &Budget { max_states: half.max_states.min(MAX_STATES), ..half },
        options,
        watch,
    ))
}
