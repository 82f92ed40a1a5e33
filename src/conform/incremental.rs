//! Evaluates steps in a time that depends on what changes, and not on how many facts a node keeps.
//!
//! The evaluator keeps the facts of its last evaluation, and counts the derivations of each (Gupta,
//! Mumick and Subrahmanian, *Maintaining views incrementally*, 1993). If a fact comes or goes, only
//! the bindings that it can affect are evaluated: once with the fact, and once without it. The
//! difference changes the counts of other facts. Relations are updated in the order of their
//! dependencies. Runtime errors are counted like facts, so an error counts only if it is still
//! there at the end.
//!
//! **Recursion.** Facts on a cycle can be each other's only derivations. So a fact of a recursive
//! relation goes as soon as it loses any derivation, and comes back if it has one left when all
//! such facts are gone (Hu, Motik and Horrocks, *Optimised maintenance of Datalog
//! materialisations*, 2018).
//!
//! **Columns that merge.** The values that are derived for a cell are counted, and only their join
//! is a fact. While facts come back, cells only grow. Recursive rules are monotone, so what the old
//! value derived is below what the new one derives, and losing it removes nothing.

mod facts;
mod groups;

use crate::maps::{Map, Maps};
use dedalus::program::binding::Binding;
use dedalus::program::{Fact, NodeId, Program, RelationId, Rule, RuleId, RuleKind, Value};
use explorer::eval::seminaive::components;
use explorer::eval::store::{FactId, FactTable};
use facts::Facts;
use groups::Group;
use rustc_hash::FxHashMap;
use search::sorting::InsertAll;
use semantics::budget::Budget;
use semantics::eval::naive::{self, Addressee, Key, Members};
use semantics::eval::{EvalError, RuntimeError};
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};

/// The numbers of facts and of sets of facts, which several evaluators share.
#[derive(Debug, Default)]
pub struct Store {
    /// All facts.
    pub facts: FactTable,
    /// Sets of facts, as maps from their numbers to 1.
    pub maps: Maps,
}

impl Store {
    /// Returns the set of these facts.
    pub fn set_of<'f>(&mut self, facts: impl IntoIterator<Item = &'f Fact>) -> Map {
        self.maps.set_of(facts.into_iter().map(|fact| self.facts.intern(fact).0))
    }

    /// Returns the members of a set.
    pub fn members(&self, set: Map) -> impl Iterator<Item = &Fact> {
        self.maps.entries(set).into_iter().map(|[fact, _]| self.facts.get(FactId(fact)))
    }
}

/// The rules that an evaluator applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rules {
    /// The operational rules, at this node.
    Operational(NodeId),
    /// The history rules, after a step of this node. What they derive counts as kept.
    History(NodeId),
    /// The deductive observer rules.
    Observers,
}

/// What an evaluation derives.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Derived {
    /// The facts that inductive rules derive: those that a restart loses, and the durable ones.
    pub kept: [Map; 2],
    /// The facts of watched relations. Those of an operational step have its node as first value.
    pub watched: Map,
}

/// The two rounds in which the facts of a component are updated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Remove,
    Settle,
}

/// What a binding gives to the head of its rule.
type Derivation = Result<(Key, Members), RuntimeError>;

/// An evaluator that remembers its last evaluation.
///
/// What inductive and async rules derive has relations of its own here: those of the program,
/// shifted by once and twice their number. The first value of a sent fact is its addressee.
#[derive(Debug)]
pub struct Incremental<'p> {
    program: &'p Program,
    budget: Budget,
    which: Rules,
    watched: Vec<bool>,
    rules: &'p [Rule],
    /// For each relation, the rules that read it.
    readers: Vec<Vec<RuleId>>,
    /// For each relation, its component, and whether the component is recursive.
    components: Vec<(usize, bool)>,
    state: State,
}

#[derive(Debug, Default)]
struct State {
    /// The sets of facts that were given last. Empty before the first evaluation.
    given: Vec<Map>,
    facts: Facts,
    /// For each cell and each value that is given or derived for it, how often. A fact that does
    /// not merge is its own cell.
    counts: BTreeMap<(FactId, FactId), u32>,
    /// The fact that holds for each cell.
    holding: FxHashMap<FactId, FactId>,
    groups: BTreeMap<(RuleId, Key), Group>,
    /// The runtime errors by stratum, and how often each occurs.
    errors: BTreeMap<(usize, RuleId, RuntimeError), u32>,
    /// The cells to update, by component.
    pending: BTreeSet<(usize, Phase, FactId)>,
    /// The component whose facts are coming back.
    growing: Option<usize>,
    derived: Derived,
    sent: BTreeSet<(NodeId, FactId)>,
}

/// Adds 1 to a count or subtracts 1. No count is 0.
fn count<K: Ord>(counts: &mut BTreeMap<K, u32>, key: K, is_added: bool) {
    let before = counts.get(&key).copied().unwrap_or(0);
    match if is_added { before + 1 } else { before - 1 } {
        0 => counts.remove(&key),
        after => counts.insert(key, after),
    };
}

impl<'p> Incremental<'p> {
    /// Creates an evaluator. `watched` says for each relation whether [`Derived::watched`] has its
    /// facts.
    pub fn new(program: &'p Program, which: Rules, watched: Vec<bool>, budget: Budget) -> Self {
        let rules =
            if let Rules::Operational(_) = which { &program.rules } else { &program.observers };
        let mut components: Vec<_> =
            components(program, rules).into_iter().map(|number| (number, false)).collect();
        let mut readers = vec![Vec::new(); program.relations.len()];
        for (id, rule) in Self::own(rules, which) {
            let head = rule.head.relation.0 as usize;
            let read: BTreeSet<_> = rule.reads().insert_all();
            for relation in read {
                readers[relation.0 as usize].push(id);
                let is_on_cycle = components[relation.0 as usize].0 == components[head].0;
                components[head].1 |= is_on_cycle && rule.kind == RuleKind::Deductive;
            }
        }
        Incremental {
            program,
            budget,
            which,
            watched,
            rules,
            readers,
            components,
            state: State::default(),
        }
    }

    fn own(rules: &[Rule], which: Rules) -> impl Iterator<Item = (RuleId, &Rule)> {
        (0..).map(RuleId).zip(rules).filter(move |(_, rule)| match which {
            Rules::Operational(_) => true,
            Rules::History(_) => rule.kind == RuleKind::Inductive,
            Rules::Observers => rule.kind == RuleKind::Deductive,
        })
    }

    /// Applies the rules to the union of some sets of facts, which includes those of built-in
    /// relations. The time depends on how each set differs from the one at its place in the last
    /// call. All calls have the same number of sets, at least one.
    ///
    /// # Errors
    /// Returns the errors of the reference evaluator.
    pub fn evaluate(&mut self, store: &mut Store, given: &[Map]) -> Result<Derived, EvalError> {
        if self.state.given.is_empty() {
            self.start(store, given.len());
        }
        let mut differences = Vec::new();
        for (old, &new) in self.state.given.iter_mut().zip(given) {
            store.maps.differences(std::mem::replace(old, new), new, &mut differences);
        }
        for [fact, _, is_given] in differences {
            self.support(store, FactId(fact), is_given != 0);
        }
        self.update(store).inspect_err(|_| self.state = State::default())?;
        match self.state.errors.first_key_value() {
            Some((&(_, rule, error), _)) => Err(EvalError::RuntimeError { rule, error }),
            None => Ok(self.state.derived),
        }
    }

    /// Returns whether a fact holds in the last evaluation.
    pub fn holds(&self, store: &Store, fact: FactId) -> bool {
        self.state.facts.contains(store.facts.get(fact).relation, fact)
    }

    /// Returns whether a relation has a fact in the last evaluation.
    pub fn has_facts(&self, relation: RelationId) -> bool {
        self.state.facts.size(relation) > 0
    }

    /// Returns what the async rules derive in the last evaluation, with the addressees.
    pub fn sent(&self) -> &BTreeSet<(NodeId, FactId)> {
        &self.state.sent
    }

    /// Applies the rules that need no fact.
    fn start(&mut self, store: &mut Store, sets: usize) {
        self.state.given = vec![Map::default(); sets];
        for (id, rule) in
            Self::own(self.rules, self.which).filter(|(_, rule)| rule.positive.is_empty())
        {
            let Some(binding) = self.first_binding(rule) else { continue };
            for derivation in self.derivations(store, rule, binding, None) {
                self.derive(store, id, derivation, true);
            }
        }
    }

    fn node(&self) -> Option<NodeId> {
        if let Rules::Operational(node) | Rules::History(node) = self.which {
            Some(node)
        } else {
            None
        }
    }

    /// Returns the binding of the location, or `None` if the rule is at another node.
    fn first_binding(&self, rule: &Rule) -> Option<Binding> {
        let mut binding = vec![None; rule.variables.len()];
        let location = rule.location.zip(self.node());
        let is_here = location.is_none_or(|(term, node)| {
            naive::matches_term(term, self.program.node_value(node), &mut binding)
        });
        is_here.then_some(binding)
    }

    /// Returns the relation of the program for a relation of this evaluator, and how often it is
    /// shifted.
    fn unshifted(&self, relation: RelationId) -> (RelationId, u32) {
        let relations = self.program.relations.len() as u32;
        (RelationId(relation.0 % relations), relation.0 / relations)
    }

    /// Counts that a fact is given or derived once more, or once less.
    fn support(&mut self, store: &mut Store, id: FactId, is_added: bool) {
        let Fact { relation, ref values } = *store.facts.get(id);
        let cell =
            match (&self.program.relation(self.unshifted(relation).0).lattice, values.split_last())
            {
                (Some(_), Some((_, cell))) => {
                    let cell = cell.to_vec();
                    store.facts.intern_row(relation, &cell)
                }
                _ => id,
            };
        count(&mut self.state.counts, (cell, id), is_added);
        let (component, is_recursive) =
            self.components.get(relation.0 as usize).copied().unwrap_or((usize::MAX, false));
        if is_recursive && !is_added && self.state.growing != Some(component) {
            self.state.pending.insert((component, Phase::Remove, cell));
        }
        self.state.pending.insert((component, Phase::Settle, cell));
    }

    /// Updates cells until the facts agree with the counts.
    fn update(&mut self, store: &mut Store) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        let mut added = 0;
        while let Some((component, phase, cell)) = self.state.pending.pop_first() {
            self.state.growing = (phase == Phase::Settle).then_some(component);
            let new = if phase == Phase::Settle { self.joined(store, cell)? } else { None };
            let old = match new {
                Some(new) => self.state.holding.insert(cell, new),
                None => self.state.holding.remove(&cell),
            };
            if old != new {
                new.map_or(Ok(()), |new| self.change(store, new, true))?;
                old.map_or(Ok(()), |old| self.change(store, old, false))?;
                added += usize::from(new.is_some() && component != usize::MAX);
            }
            if added.max(self.state.facts.len()) > limit {
                return Err(EvalError::TooManyFacts { limit });
            }
        }
        self.state.growing = None;
        Ok(())
    }

    /// Returns the fact that holds for a cell according to the counts.
    fn joined(&self, store: &mut Store, cell: FactId) -> Result<Option<FactId>, EvalError> {
        let mut parts = self
            .state
            .counts
            .range((cell, FactId(0))..=(cell, FactId(u32::MAX)))
            .map(|(key, _)| key.1);
        let Some(first) = parts.next() else { return Ok(None) };
        let relation = self.unshifted(store.facts.get(first).relation).0;
        let Some(lattice) = &self.program.relation(relation).lattice else {
            return Ok(Some(first));
        };
        let mut fact = store.facts.get(first).clone();
        let last = fact.values.len() - 1;
        for part in parts {
            let joined = lattice.join(fact.values[last], store.facts.get(part).values[last]);
            fact.values[last] =
                joined.map_err(|error| EvalError::RuntimeError { rule: RuleId(0), error })?;
        }
        Ok(Some(store.facts.intern(&fact)))
    }

    /// Lets a fact come or go, and counts what this changes.
    fn change(&mut self, store: &mut Store, id: FactId, comes: bool) -> Result<(), EvalError> {
        let fact = store.facts.get(id).clone();
        self.publish(store, &fact, comes);
        let Some(readers) = self.readers.get(fact.relation.0 as usize).cloned() else {
            return Ok(());
        };
        if comes {
            self.state.facts.insert(id, &fact);
        }
        for reader in readers {
            let rule = &self.rules[reader.0 as usize];
            let Some(first) = self.first_binding(rule) else { continue };
            for (read, binding) in
                self.state.facts.affected(&store.facts, rule, &first, id, &self.budget)?
            {
                let without = if read.contains(&id) {
                    Vec::new()
                } else {
                    self.derivations(store, rule, binding.clone(), Some(id))
                };
                let with = self.derivations(store, rule, binding, None);
                if with != without {
                    for derivation in with {
                        self.derive(store, reader, derivation, comes);
                    }
                    for derivation in without {
                        self.derive(store, reader, derivation, !comes);
                    }
                }
            }
        }
        if !comes {
            self.state.facts.remove(id, &fact);
        }
        Ok(())
    }

    /// Enters a fact into the results, or takes it out.
    fn publish(&mut self, store: &mut Store, fact: &Fact, comes: bool) {
        let program = self.program;
        let (relation, shifts) = self.unshifted(fact.relation);
        let Derived { kept, watched } = &mut self.state.derived;
        let (set, id) = match (shifts, self.which) {
            (0, _) if !self.watched[relation.0 as usize] => return,
            (0, Rules::Operational(node)) => {
                (watched, store.facts.intern(&located(program, node, fact)))
            }
            (0, _) => (watched, store.facts.intern(fact)),
            (1, _) => (
                &mut kept[usize::from(program.is_durable(relation))],
                store.facts.intern_row(relation, &fact.values),
            ),
            _ => {
                let Some(to) = program.node_of(fact.values[0]) else { return };
                let message = (to, store.facts.intern_row(relation, &fact.values[1..]));
                if comes {
                    self.state.sent.insert(message)
                } else {
                    self.state.sent.remove(&message)
                };
                return;
            }
        };
        *set = store.maps.with(*set, id.0, u32::from(comes));
    }

    /// Evaluates the rest of a rule for a binding of its positive atoms, as if the fact `hidden`
    /// did not hold.
    fn derivations(
        &mut self,
        store: &Store,
        rule: &Rule,
        binding: Binding,
        hidden: Option<FactId>,
    ) -> Vec<Derivation> {
        let mut derivations = Vec::new();
        for binding in
            naive::satisfying(rule, vec![binding], &mut |error| derivations.push(Err(error)))
        {
            match self.state.facts.forbid(&store.facts, rule, &binding, hidden) {
                Ok(true) => {}
                Ok(false) => {
                    let mut members = Members::new();
                    naive::add_member(rule, &binding, &mut members);
                    derivations.push(naive::key(rule, &binding).map(|key| (key, members)));
                }
                Err(error) => derivations.push(Err(error)),
            }
        }
        derivations
    }

    /// Counts a derivation once more, or once less.
    fn derive(&mut self, store: &mut Store, id: RuleId, derivation: Derivation, is_added: bool) {
        let rule = &self.rules[id.0 as usize];
        match derivation {
            Err(error) => self.conclude(store, id, Addressee::Here, Err(error), is_added),
            Ok(((to, values), members)) if members.is_empty() => {
                self.conclude(store, id, to, Ok(values), is_added)
            }
            Ok((key, members)) => {
                let group = self.state.groups.entry((id, key.clone())).or_default();
                let before = group.row(rule, &key.1);
                group.count(rule, members, is_added);
                let after = group.row(rule, &key.1);
                if before != after {
                    if let Some(row) = after {
                        self.conclude(store, id, key.0, row, true);
                    }
                    if let Some(row) = before {
                        self.conclude(store, id, key.0, row, false);
                    }
                }
            }
        }
    }

    /// Counts the columns of a head, or the error in their place.
    fn conclude(
        &mut self,
        store: &mut Store,
        id: RuleId,
        to: Addressee,
        row: Result<Vec<Value>, RuntimeError>,
        is_added: bool,
    ) {
        let program = self.program;
        let rule = &self.rules[id.0 as usize];
        let values = match row.and_then(|values| naive::admitted(program, rule, values)) {
            Ok(Some(values)) => values,
            Ok(None) => return,
            Err(error) => {
                let strata = if self.which == Rules::Observers {
                    &program.observer_strata
                } else {
                    &program.strata
                };
                let stratum = (rule.kind == RuleKind::Deductive)
                    .then(|| strata[rule.head.relation.0 as usize]);
                return count(
                    &mut self.state.errors,
                    (stratum.unwrap_or(usize::MAX), id, error),
                    is_added,
                );
            }
        };
        let (shifts, addressees) = match (rule.kind, to) {
            (RuleKind::Deductive, _) => (0, vec![None]),
            (RuleKind::Inductive, _) => (1, vec![None]),
            (RuleKind::Async, Addressee::Here) => {
                (2, vec![self.node().map(|node| program.node_value(node))])
            }
            (RuleKind::Async, Addressee::At(name)) => (2, vec![Some(name)]),
            (RuleKind::Async, Addressee::Everywhere) => {
                (2, program.nodes.iter().copied().map(Some).collect())
            }
        };
        let relation = RelationId(rule.head.relation.0 + shifts * program.relations.len() as u32);
        for addressee in addressees {
            let row: Vec<Value> = addressee.into_iter().chain(values.iter().copied()).collect();
            let fact = store.facts.intern_row(relation, &row);
            self.support(store, fact, is_added);
        }
    }
}
