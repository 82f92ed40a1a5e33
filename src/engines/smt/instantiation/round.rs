//! One round of quantifier instantiation, which reads a model of the solver and selects further
//! instances.
//!
//! A *fact* is the value of a function or a predicate for some arguments. Most facts of a model are
//! arbitrary, so a round *notes* only the relevant ones, starting with those that make the goal and
//! the other ground axioms true. Noted facts match triggers ([`matching`]), and the resulting
//! instances are tried in the order of their [cost](super):
//!
//! - If the solver already has the instance, the facts that make it true are noted in turn.
//! - Otherwise it is evaluated on the noted facts ([`evaluation`]), and is selected for the solver
//!   unless they make it true.
//! - An instance of a *lazy* axiom, such as "this body implies its head", is an exception: its
//!   conclusion is noted as a *tentative* fact, which need not be in the model. The instance is
//!   selected only if this fact conflicts with the model, or triggers an instance that is selected.
//!   So the solver sees few of the facts that rules derive.

mod evaluation;
mod matching;
mod witnesses;

use super::arena::{FunctionId, InternedHead, TermRef};
use super::compile::{CompiledAxiom, TriggerKind};
use super::table::{AxiomInstance, InstanceIndex, InstanceTable, cost_of_asking};
use super::{QueryLimits, Stride};
use crate::ground::GroundSolver;
use crate::terms::{FunctionSymbol, SmtOperator};
use evaluation::{FALSE, TRUE, World};
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

/// The extra cost of asking for the causes of a fact that blocks a rule through `notin`.
const BLOCKER_COST: u8 = 3;

/// The part of a model that a round has found relevant.
#[derive(Debug, Clone, Default)]
pub struct PartialModel {
    /// The facts, in the order in which they were noted.
    pub facts: Vec<ModelFact>,
    /// Whether it needs an instance beyond the [horizon](Stride::horizon), and so may be spurious.
    pub is_truncated: bool,
}

/// The value of a function for some arguments. False is 0, true is 1, and each value of an
/// uninterpreted sort has a number of its own.
#[derive(Debug, Clone)]
pub struct ModelFact {
    /// The function or the predicate.
    pub function: Arc<FunctionSymbol>,
    /// The values of its arguments.
    pub arguments: Arc<[i64]>,
    /// Its value.
    pub value: i64,
    /// The [cost](super) at which it was noted, which is its distance from the goal.
    pub cost: u32,
    /// The index of the fact that the round was explaining when it asked for the causes of this
    /// one.
    pub effect: Option<usize>,
    /// Whether the round has asked for its causes.
    pub is_asked: bool,
    /// Whether the round got as far as matching it against the axioms about causes.
    pub is_explained: bool,
    /// Whether an instance of cost 0, such as the goal, asks for its causes without an extra cost.
    pub is_root: bool,
}

/// An index into [`InstantiationRound::facts`].
type FactIndex = usize;

/// How the round came to know a fact.
struct Origin {
    /// A ground term that denotes the fact. Its arguments become the terms of new instances.
    term: TermRef,
    /// For a tentative fact, the lazy instance that derives it, until that is selected.
    support: Option<TriggeredInstance>,
    /// The least cost at which its causes were asked for.
    asked_at_cost: Option<u32>,
}

impl Origin {
    fn new(term: TermRef, support: Option<TriggeredInstance>) -> Self {
        Origin { term, support, asked_at_cost: None }
    }
}

/// An instance, with the facts that have matched its multi-pattern.
#[derive(Clone)]
struct TriggeredInstance {
    instance: InstanceIndex,
    matched: Rc<[FactIndex]>,
}

enum Action {
    MatchFact(FactIndex, TriggerKind),
    TryInstance(TriggeredInstance),
}

/// A ground term with its value. Matching compares the values, and instances are made of the terms.
#[derive(Clone, Copy)]
struct BoundTerm {
    term: TermRef,
    value: i64,
}

/// What each slot of an axiom is bound to.
type Binding = [Option<BoundTerm>];

/// The binding under which ground terms are evaluated.
const NO_VARIABLES: &Binding = &[];

/// The value of a ground term in the model.
#[derive(Clone, Copy)]
struct CachedValue {
    value: i64,
    /// Whether the term applies a function, and has been noted as a fact.
    is_noted: bool,
}

pub(super) struct InstantiationRound<'r> {
    table: &'r mut InstanceTable,
    solver: &'r mut GroundSolver,
    /// The number of this round, counted from 1.
    number: u32,
    /// The limits. The one on work applies to [`InstanceTable::work`], so it includes earlier
    /// rounds.
    limits: QueryLimits,
    stride: Stride,

    /// The noted facts.
    facts: Vec<ModelFact>,
    /// The origin of each of them.
    origins: Vec<Origin>,
    facts_by_arguments: FxHashMap<FunctionId, FxHashMap<Arc<[i64]>, FactIndex>>,
    /// The facts that have been matched against triggers, and with which later ones are joined.
    joinable: FxHashMap<(FunctionId, TriggerKind), Vec<FactIndex>>,
    /// The noted facts that are true, by their predicates.
    true_facts: FxHashMap<FunctionId, Vec<FactIndex>>,
    /// The values that [`witnesses`] is trying for some Skolem terms.
    witnesses: Vec<(TermRef, i64)>,
    model_values: FxHashMap<TermRef, CachedValue>,
    /// The number of terms that were evaluated on the noted facts.
    evaluations: u64,

    /// The pending actions by their cost.
    queue: BTreeMap<u32, VecDeque<Action>>,
    /// The cost of the current action.
    cost: u32,
    /// The cost of the first instance that was selected.
    first_cost: Option<u32>,
    /// The fact whose causes the latest instance describes.
    explaining: Option<FactIndex>,
    /// Whether an instance was needed beyond the horizon.
    is_truncated: bool,
}

impl<'r> InstantiationRound<'r> {
    /// Prepares a round on the latest model of `solver`.
    pub(super) fn new(
        table: &'r mut InstanceTable,
        solver: &'r mut GroundSolver,
        number: u32,
        limits: QueryLimits,
        stride: Stride,
    ) -> Self {
        InstantiationRound {
            table,
            solver,
            number,
            limits,
            stride,
            facts: Vec::new(),
            origins: Vec::new(),
            facts_by_arguments: FxHashMap::default(),
            joinable: FxHashMap::default(),
            true_facts: FxHashMap::default(),
            witnesses: Vec::new(),
            model_values: FxHashMap::default(),
            evaluations: 0,
            queue: BTreeMap::new(),
            cost: 0,
            first_cost: None,
            explaining: None,
            is_truncated: false,
        }
    }

    /// Tries the instances `roots` and all that they lead to, as far as the limits allow.
    pub(super) fn run(&mut self, roots: &[InstanceIndex]) {
        let min_batch = if self.limits.wants_exact_model() {
            self.stride.batch.min(self.number as usize)
        } else {
            0
        };
        let enough = self.table.selected.len() + min_batch;
        for &instance in roots {
            let root = TriggeredInstance { instance, matched: Rc::new([]) };
            self.schedule(0, Action::TryInstance(root));
        }

        while self.has_work_left()
            && !self.is_truncated
            && let Some(mut cheapest) = self.queue.first_entry()
        {
            self.cost = *cheapest.key();
            let is_cut_off = self
                .first_cost
                .is_some_and(|first| self.cost > first.saturating_add(self.stride.window))
                && self.table.selected.len() >= enough;
            if is_cut_off || self.limits.max_cost.is_some_and(|max_cost| self.cost > max_cost) {
                break;
            }
            match cheapest.get_mut().pop_front() {
                Some(Action::MatchFact(fact, kind)) => self.match_fact(fact, kind),
                Some(Action::TryInstance(triggered)) => self.try_instance(&triggered),
                None => {
                    cheapest.remove();
                }
            }
        }
    }

    /// Whether [`Self::run`] has finished without selecting an instance or running out of work.
    pub(super) fn is_saturated(&self) -> bool {
        let has_selected = self.first_cost.is_some();
        !has_selected && self.has_work_left()
    }

    pub(super) fn into_model(self) -> PartialModel {
        PartialModel { facts: self.facts, is_truncated: self.is_truncated }
    }

    fn has_work_left(&self) -> bool {
        self.table.work <= self.limits.work
    }

    fn schedule(&mut self, extra_cost: u32, action: Action) {
        self.queue.entry(self.cost + extra_cost).or_default().push_back(action);
    }
}

/// Trying and selecting instances.
impl InstantiationRound<'_> {
    fn try_instance(&mut self, triggered: &TriggeredInstance) {
        let instance = triggered.instance;
        let AxiomInstance { axiom, formula, is_selected, .. } = self.table.instances[instance];
        let CompiledAxiom { premise, is_lazy, .. } = self.table.axioms[axiom];
        // `ask_for_causes` records this fact as the effect of each cause that the instance asks
        // about, which links the facts into the tree that a counterexample shows.
        self.explaining =
            triggered.matched.iter().copied().find(|&fact| self.facts[fact].is_explained);
        self.table.work += 2;

        if is_selected {
            // The model need not satisfy an instance that was selected only in this round.
            if !self.solver.is_asserted(formula) {
                return;
            }
            if self.stride.reuses_witnesses {
                self.note_unless_witnessed(formula);
            } else {
                self.note(formula);
            }
            return;
        }

        let value = self.noted_value(formula, NO_VARIABLES);
        if value == Some(TRUE) {
            if self.limits.wants_exact_model() {
                let premise = self.substitute(premise, instance);
                self.ask_about_blocker(premise, NO_VARIABLES);
            }
            self.follow_asks(formula);
            return;
        }
        if value.is_none() && self.stride.reuses_witnesses && self.follow_witnesses(&[formula]) {
            return;
        }
        if value.is_none() && is_lazy {
            let is_handled = self.apply_lazily(triggered);
            if is_handled {
                return;
            }
        }

        if self.cost > self.stride.horizon {
            self.is_truncated = true;
            return;
        }
        self.select(instance);
        self.select_supports(&triggered.matched);
        self.table.look_ahead(formula, self.stride.lookahead);
    }

    /// Tries to satisfy a lazy instance without the solver, and returns whether that worked: either
    /// its premise is false, or its conclusion can be added as a tentative fact.
    fn apply_lazily(&mut self, triggered: &TriggeredInstance) -> bool {
        let axiom = self.table.instances[triggered.instance].axiom;
        let CompiledAxiom { premise, conclusion, .. } = self.table.axioms[axiom];
        let premise = self.substitute(premise, triggered.instance);
        let conclusion = self.substitute(conclusion, triggered.instance);
        let arguments = self.evaluate_arguments(conclusion, NO_VARIABLES, World::Open);

        let world = if self.limits.wants_exact_model() { World::Open } else { World::Closed };
        let Some(premise_value) = self.evaluate(premise, NO_VARIABLES, world) else { return false };
        if premise_value == FALSE {
            return true;
        }

        if let InternedHead::Function(predicate) = self.table.arena.head(conclusion)
            && let Some(arguments) = arguments
            && self.find_fact(predicate, &arguments).is_none()
        {
            let origin = Origin::new(conclusion, Some(triggered.clone()));
            self.add_fact(predicate, arguments, TRUE, origin);
            return true;
        }
        false
    }

    /// Replaces the variables in a part of an axiom by the terms of one of its instances.
    fn substitute(&mut self, formula: TermRef, instance: InstanceIndex) -> TermRef {
        self.table.arena.substitute(formula, &self.table.instances[instance].terms)
    }

    fn select(&mut self, instance: InstanceIndex) {
        let is_new = self.table.select(instance);
        if is_new && self.first_cost.is_none() {
            self.first_cost = Some(self.cost);
        }
    }

    /// Selects the lazy instances on which the tentative ones among `facts` depend, transitively.
    fn select_supports(&mut self, facts: &[FactIndex]) {
        let mut pending = facts.to_vec();
        while let Some(fact) = pending.pop() {
            if let Some(support) = self.origins[fact].support.take() {
                self.select(support.instance);
                pending.extend_from_slice(&support.matched);
            }
        }
    }
}

/// Noting facts.
impl InstantiationRound<'_> {
    /// Notes the facts that give a ground term its value in the model.
    fn note(&mut self, term: TermRef) {
        let value = self.model_value(term);
        let parts = self.table.arena.parts(term).to_vec();
        match self.table.arena.head(term) {
            InternedHead::Operator(SmtOperator::Or) if value == TRUE => {
                self.note_one_of(parts, TRUE)
            }
            InternedHead::Operator(SmtOperator::And) if value == FALSE => {
                self.note_one_of(parts, FALSE)
            }
            InternedHead::Operator(SmtOperator::Ask(extra_cost)) => {
                self.note(parts[0]);
                self.ask_for_causes(parts[0], NO_VARIABLES, extra_cost);
            }
            InternedHead::Operator(_) => {
                for part in parts {
                    self.note(part);
                }
            }
            InternedHead::Function(function) => self.note_application(term, function, &parts),
            InternedHead::Integer(_) | InternedHead::Slot(_) => {}
        }
    }

    /// Notes one of the operands that have this value in the model, preferably one that needs no
    /// new facts.
    fn note_one_of(&mut self, operands: Vec<TermRef>, value: i64) {
        if let Some(chosen) = self.choose_operand(operands, value) {
            self.note(chosen);
        }
    }

    fn choose_operand(&mut self, mut operands: Vec<TermRef>, value: i64) -> Option<TermRef> {
        operands.retain(|&operand| self.model_value(operand) == value);
        match operands[..] {
            [] => None,
            [only] => Some(only),
            [first, ..] => Some(self.first_with_noted_value(&operands, value).unwrap_or(first)),
        }
    }

    fn first_with_noted_value(&mut self, terms: &[TermRef], value: i64) -> Option<TermRef> {
        terms.iter().copied().find(|&term| self.noted_value(term, NO_VARIABLES) == Some(value))
    }

    /// Notes the fact for `term`, which is `function(parts)` and has been evaluated in the model.
    fn note_application(&mut self, term: TermRef, function: FunctionId, parts: &[TermRef]) {
        let CachedValue { value, is_noted } = self.model_values[&term];
        if is_noted {
            return;
        }
        self.model_values.insert(term, CachedValue { value, is_noted: true });

        for &part in parts {
            self.note(part);
        }
        let arguments: Vec<i64> = parts.iter().map(|&part| self.model_value(part)).collect();
        match self.find_fact(function, &arguments) {
            None => self.add_fact(function, arguments, value, Origin::new(term, None)),
            // The model contradicts a tentative fact, so the solver has to learn its derivation.
            Some(fact) if self.facts[fact].value != value => self.select_supports(&[fact]),
            Some(_) => {}
        }
    }

    fn find_fact(&self, function: FunctionId, arguments: &[i64]) -> Option<FactIndex> {
        self.facts_by_arguments.get(&function)?.get(arguments).copied()
    }

    fn add_fact(&mut self, function: FunctionId, arguments: Vec<i64>, value: i64, origin: Origin) {
        let fact = self.facts.len();
        let arguments: Arc<[i64]> = arguments.into();
        self.facts_by_arguments.entry(function).or_default().insert(arguments.clone(), fact);
        self.facts.push(ModelFact {
            function: self.table.arena.function(function).clone(),
            arguments,
            value,
            cost: self.cost,
            effect: None,
            is_asked: false,
            is_explained: false,
            is_root: false,
        });
        self.origins.push(origin);
        self.table.work += 2;

        let is_false_atom = value == FALSE && self.table.arena.is_predicate(function);
        if value == TRUE && self.table.arena.is_predicate(function) {
            self.true_facts.entry(function).or_default().push(fact);
        }
        let kind = if is_false_atom { TriggerKind::Absent } else { TriggerKind::Present };
        self.schedule(0, Action::MatchFact(fact, kind));
    }
}

/// Asking for causes ([`SmtOperator::Ask`]).
impl InstantiationRound<'_> {
    /// If an atom is noted as true, schedules it to be matched against the `Asked` triggers.
    fn ask_for_causes(&mut self, atom: TermRef, binding: &Binding, extra_cost: u8) {
        let InternedHead::Function(predicate) = self.table.arena.head(atom) else { return };
        let Some(arguments) = self.evaluate_arguments(atom, binding, World::Open) else { return };
        let Some(index) = self.find_fact(predicate, &arguments) else { return };

        let fact = &mut self.facts[index];
        let origin = &mut self.origins[index];
        let total_cost = self.cost + cost_of_asking(extra_cost);
        if fact.value != TRUE || origin.asked_at_cost.is_some_and(|earlier| earlier <= total_cost) {
            return;
        }

        origin.asked_at_cost = Some(total_cost);
        fact.is_asked = true;
        fact.effect = self.explaining;
        fact.is_root = self.cost == 0 && self.explaining.is_none() && extra_cost == 0;
        self.schedule(cost_of_asking(extra_cost), Action::MatchFact(index, TriggerKind::Asked));
    }

    /// Follows the `Ask` hints in a formula that the noted facts make true. In a disjunction, only
    /// the first true operand counts.
    fn follow_asks(&mut self, formula: TermRef) {
        let parts = self.table.arena.parts(formula).to_vec();
        match self.table.arena.head(formula) {
            InternedHead::Operator(SmtOperator::And) => {
                for part in parts {
                    self.follow_asks(part);
                }
            }
            InternedHead::Operator(SmtOperator::Or) => {
                if let Some(part) = self.first_with_noted_value(&parts, TRUE) {
                    self.follow_asks(part);
                }
            }
            InternedHead::Operator(SmtOperator::Ask(extra_cost)) => {
                self.ask_for_causes(parts[0], NO_VARIABLES, extra_cost);
            }
            _ => {}
        }
    }

    /// If a premise is false only because it negates a true fact, asks for the causes of this fact.
    ///
    /// Otherwise, the solver could keep `grant() :- request(), notin locked();` from firing by
    /// making up `locked()`.
    fn ask_about_blocker(&mut self, premise: TermRef, binding: &Binding) {
        if self.table.arena.head(premise) != InternedHead::Operator(SmtOperator::And) {
            return;
        }
        let mut false_literals = self.table.arena.parts(premise).to_vec();
        false_literals.retain(|&literal| self.noted_value(literal, binding) == Some(FALSE));

        if false_literals.len() > 1 && !self.limits.wants_exact_model() {
            return;
        }
        let all_are_negations =
            false_literals.iter().all(|&literal| self.as_negated_ask(literal).is_some());
        if all_are_negations
            && let Some(&first) = false_literals.first()
            && let Some((atom, extra_cost)) = self.as_negated_ask(first)
        {
            self.ask_for_causes(atom, binding, extra_cost + BLOCKER_COST);
        }
    }

    /// If a literal is `(not (ask atom))`, returns the atom and the extra cost of the `ask`.
    fn as_negated_ask(&self, literal: TermRef) -> Option<(TermRef, u8)> {
        let arena = &self.table.arena;
        if arena.head(literal) != InternedHead::Operator(SmtOperator::Not) {
            return None;
        }
        let operand = arena.parts(literal)[0];
        let InternedHead::Operator(SmtOperator::Ask(extra_cost)) = arena.head(operand) else {
            return None;
        };
        Some((arena.parts(operand)[0], extra_cost))
    }
}
