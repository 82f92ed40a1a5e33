//! Incremental view maintenance: evaluates a step in a time that depends on what has changed, and
//! not on how many facts the node stores.
//!
//! This is the *counting algorithm* (Gupta, Mumick and Subrahmanian, *Maintaining Views
//! Incrementally*, SIGMOD 1993). The evaluator keeps the facts of its last evaluation, and counts
//! the derivations of each. With `busy() <- job(J)`, for example, `job(1)` and `job(2)` give
//! `busy()` a count of 2, so removing one job merely lowers that count.
//!
//! When a fact is added or removed, only the bindings that it can affect are evaluated, once with
//! the fact and once without it, and the difference changes the counts of other facts. Relations
//! are updated in the order of their dependencies. Runtime errors are counted like facts, so an
//! error is reported only if it is still there at the end.
//!
//! **Recursion.** Facts on a cycle can be each other's only derivations, so we *delete and
//! rederive* them: a fact of a recursive relation is deleted as soon as it loses any derivation,
//! and restored if it has one left when all such facts are gone (Hu, Motik and Horrocks, *Optimised
//! Maintenance of Datalog Materialisations*, AAAI 2018).
//!
//! **Lattices.** If the last column of a relation merges, its other columns identify a *cell*. (Any
//! other fact is a cell of its own.) All values that are derived for a cell are counted, but only
//! their join is a fact. During rederivation, cells only grow. When a cell grows, the derivations
//! from its old value are lost. No fact needs to be deleted for that, because recursive rules are
//! monotone, so the new value derives at least as much.

mod facts;
mod groups;

use crate::maps::{MapId, MapTable};
use dedalus::program::binding::Binding;
use dedalus::program::{Fact, NodeId, Program, RelationId, Rule, RuleId, RuleKind, Value};
use facts::{BodyMatch, IndexedFacts, JoinedAtom};
use groups::AggregateGroup;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use semantics::eval::naive::{self, Addressee, GroupKey, GroupMembers};
use semantics::eval::{EvalError, RuntimeError};
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};
use stepper::eval::seminaive::deductive_components;
use stepper::eval::store::{FactId, FactTable};

/// The component and the stratum of inductive and async heads, which no rule reads in this step.
const AFTER_DEDUCTION: usize = usize::MAX;

/// Interns facts and sets of facts for several evaluators.
#[derive(Debug, Default)]
pub struct FactSetStore {
    /// All facts seen so far.
    pub facts: FactTable,
    /// Sets and multisets whose keys are identifiers from `facts`.
    pub maps: MapTable,
}

impl FactSetStore {
    /// Interns these facts, and returns their set.
    pub fn set_of<'f>(&mut self, facts: impl IntoIterator<Item = &'f Fact>) -> MapId {
        self.maps.set_of(facts.into_iter().map(|fact| self.facts.intern(fact).0))
    }

    /// Returns the members of a set, in the order in which they were interned.
    pub fn members(&self, set: MapId) -> impl Iterator<Item = &Fact> {
        self.maps.keys(set).map(|key| self.facts.get(FactId(key)))
    }

    pub(crate) fn relation_of(&self, fact: FactId) -> RelationId {
        self.facts.get(fact).relation
    }
}

/// The rules that an evaluator applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvaluatedRules {
    /// The operational rules, at this node.
    Operational(NodeId),
    /// The history rules, after a step of this node. Their results are in [`DerivedSets::stored`].
    History(NodeId),
    /// The deductive observer rules.
    Observers,
}

impl EvaluatedRules {
    fn node(self) -> Option<NodeId> {
        match self {
            EvaluatedRules::Operational(node) | EvaluatedRules::History(node) => Some(node),
            EvaluatedRules::Observers => None,
        }
    }

    fn select(self, rules: &[Rule]) -> impl Iterator<Item = (RuleId, &Rule)> {
        RuleId::enumerate(rules).filter(move |(_, rule)| match self {
            EvaluatedRules::Operational(_) => true,
            EvaluatedRules::History(_) => rule.kind == RuleKind::Inductive,
            EvaluatedRules::Observers => rule.kind == RuleKind::Deductive,
        })
    }
}

/// The facts that a node carries from one step to the next.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoredFacts {
    /// The facts that a restart loses.
    pub volatile: MapId,
    /// The facts that survive a restart.
    pub durable: MapId,
}

impl StoredFacts {
    /// Iterates over both sets.
    pub fn iter(&self) -> impl Iterator<Item = &MapId> {
        [&self.volatile, &self.durable].into_iter()
    }
}

/// The result of an evaluation, apart from the messages ([`IncrementalEvaluator::sent`]).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DerivedSets {
    /// The facts that inductive rules derive.
    pub stored: StoredFacts,
    /// The facts of the relations that the evaluator was created to watch. With operational rules,
    /// each fact has the node as an additional first value.
    pub watched: MapId,
}

/// Whether a fact or a derivation appears or disappears.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    Add,
    Remove,
}

impl Change {
    fn opposite(self) -> Change {
        match self {
            Change::Add => Change::Remove,
            Change::Remove => Change::Add,
        }
    }

    /// Adds one occurrence of `key` to a multiset, or removes one.
    fn apply<K: Ord>(self, counts: &mut BTreeMap<K, u32>, key: K) {
        let before = counts.get(&key).copied().unwrap_or(0);
        let after = match self {
            Change::Add => before + 1,
            Change::Remove => before - 1,
        };
        if after == 0 {
            counts.remove(&key);
        } else {
            counts.insert(key, after);
        }
    }
}

/// The two phases in which the cells of a component are updated, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    /// Empties a recursive cell that has lost a derivation, even if it has others.
    Delete,
    /// Gives a cell the fact that its counts support, if any.
    Rederive,
}

/// A cell to update. The order of the fields determines the order of updates.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PendingCell {
    component: usize,
    phase: Phase,
    cell: FactId,
}

/// A runtime error. The least one is reported, as in the reference evaluator.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct RuleError {
    stratum: usize,
    rule: RuleId,
    error: RuntimeError,
}

/// A relation's strongly connected component in the dependency graph of the deductive rules.
#[derive(Debug, Clone, Copy)]
struct Component {
    /// A component depends only on itself and on those with lower numbers.
    number: usize,
    is_recursive: bool,
}

/// What one binding contributes to the head of its rule.
type Derivation = Result<(GroupKey, GroupMembers), RuntimeError>;

/// An evaluator that remembers its last evaluation, and computes only what differs from it.
#[derive(Debug)]
pub struct IncrementalEvaluator<'p> {
    program: &'p Program,
    budget: Budget,
    selection: EvaluatedRules,
    /// The operational rules or the observer rules, from which `selection` selects.
    rules: &'p [Rule],
    /// The positive atoms of each of `rules`.
    atoms: Vec<Vec<JoinedAtom>>,
    /// For each relation, whether its facts go into [`DerivedSets::watched`].
    watched: Vec<bool>,
    /// For each relation, the selected rules that read it.
    readers: Vec<Vec<RuleId>>,
    /// For each relation, its component.
    components: Vec<Component>,
    state: Materialization,
}

/// Everything that is remembered of the last evaluation.
#[derive(Debug, Default)]
struct Materialization {
    /// The sets of facts that were given last. Empty before the first evaluation.
    given: Vec<MapId>,
    facts: IndexedFacts,
    /// For each pair `(cell, fact)`, how often the fact is given or derived for the cell.
    support: BTreeMap<(FactId, FactId), u32>,
    /// The fact that holds in each cell.
    cells: FxHashMap<FactId, FactId>,
    groups: BTreeMap<(RuleId, GroupKey), AggregateGroup>,
    /// How often each runtime error occurs.
    errors: BTreeMap<RuleError, u32>,
    pending: BTreeSet<PendingCell>,
    /// The component that is in [`Phase::Rederive`], if any.
    rederiving: Option<usize>,
    derived: DerivedSets,
    sent: BTreeSet<(NodeId, FactId)>,
}

impl<'p> IncrementalEvaluator<'p> {
    /// Creates an evaluator. `watched` says for each relation whether [`DerivedSets::watched`] has
    /// its facts.
    pub fn new(
        program: &'p Program,
        selection: EvaluatedRules,
        watched: Vec<bool>,
        budget: Budget,
    ) -> Self {
        let rules = match selection {
            EvaluatedRules::Operational(_) => &program.rules,
            EvaluatedRules::History(_) | EvaluatedRules::Observers => &program.observers,
        };

        let mut components: Vec<Component> = deductive_components(program, rules)
            .into_iter()
            .map(|number| Component { number, is_recursive: false })
            .collect();
        let mut readers = vec![Vec::new(); program.relations.len()];
        for (id, rule) in selection.select(rules) {
            let head = rule.head.relation.index();
            let body: BTreeSet<_> = rule.reads().collect();
            for relation in body {
                readers[relation].push(id);
                let is_on_cycle = components[relation].number == components[head].number;
                if is_on_cycle && rule.kind == RuleKind::Deductive {
                    components[head].is_recursive = true;
                }
            }
        }

        let atoms_of = |rule: &Rule| {
            let head_component = components[rule.head.relation].number;
            JoinedAtom::all_of(rule, |relation| {
                rule.kind == RuleKind::Deductive && components[relation].number == head_component
            })
        };
        let atoms = rules.iter().map(atoms_of).collect();

        let state = Materialization::default();
        IncrementalEvaluator {
            program,
            budget,
            selection,
            rules,
            atoms,
            watched,
            readers,
            components,
            state,
        }
    }

    /// Applies the rules to the union of the `given` sets, which must include the facts of built-in
    /// relations. The time depends on how much each set differs from the one at the same index in
    /// the last call. All calls must pass the same number of sets, and at least one.
    ///
    /// # Errors
    /// Returns the same runtime error as the reference evaluator, or the limit that was reached.
    pub fn evaluate(
        &mut self,
        store: &mut FactSetStore,
        given: &[MapId],
    ) -> Result<DerivedSets, EvalError> {
        let is_first_evaluation = self.state.given.is_empty();
        if is_first_evaluation {
            self.state.given = vec![MapId::default(); given.len()];
            self.apply_rules_without_positive_atoms(store);
        }

        let mut changed = Vec::new();
        for (old, &new) in self.state.given.iter_mut().zip(given) {
            store.maps.diff(*old, new, &mut changed);
            *old = new;
        }
        for entry in changed {
            let change = if entry.is_removal() { Change::Remove } else { Change::Add };
            self.count_support(store, FactId(entry.key), change);
        }

        if let Err(error) = self.update_pending_cells(store) {
            // The counts are only half updated, so the next call must start from scratch.
            self.state = Materialization::default();
            return Err(error);
        }
        match self.state.errors.keys().next() {
            Some(&RuleError { rule, error, .. }) => Err(EvalError::RuntimeError { rule, error }),
            None => Ok(self.state.derived),
        }
    }

    /// Returns whether a fact holds in the last evaluation.
    pub fn holds(&self, store: &FactSetStore, fact: FactId) -> bool {
        self.state.facts.contains(store.relation_of(fact), fact)
    }

    /// Returns in how many facts a relation differs from `expected` in the last evaluation.
    pub fn count_differences(&self, relation: RelationId, expected: &[FactId]) -> usize {
        let common = expected.iter().filter(|&&fact| self.state.facts.contains(relation, fact));
        expected.len() + self.state.facts.count_of(relation) - 2 * common.count()
    }

    /// Returns whether a relation has a fact in the last evaluation.
    pub fn has_facts(&self, relation: RelationId) -> bool {
        self.state.facts.count_of(relation) > 0
    }

    /// Returns what the async rules derive in the last evaluation, with the addressees.
    pub fn sent(&self) -> &BTreeSet<(NodeId, FactId)> {
        &self.state.sent
    }

    /// Rules without positive atoms can fire on an empty database, where no change would trigger
    /// them.
    fn apply_rules_without_positive_atoms(&mut self, store: &mut FactSetStore) {
        for (id, rule) in self.selection.select(self.rules) {
            if rule.positive.is_empty()
                && let Some(binding) = self.bind_location(rule)
            {
                for derivation in self.derivations(store, rule, binding, None) {
                    self.count_derivation(store, id, derivation, Change::Add);
                }
            }
        }
    }

    /// Returns a binding of nothing but the rule's location, or `None` if it is at another node.
    fn bind_location(&self, rule: &Rule) -> Option<Binding> {
        let mut binding = vec![None; rule.variables.len()];
        if let Some(location) = rule.location
            && let Some(node) = self.selection.node()
        {
            let is_here =
                naive::matches_term(location, self.program.node_value(node), &mut binding);
            if !is_here {
                return None;
            }
        }
        Some(binding)
    }

    /// Returns the relation under which a head is counted.
    ///
    /// `p(1)`, `p(1)@next` and `p(1)@async` need separate counts, so each kind of rule has a block
    /// of relation numbers. The first block is the program's own. In the async block, a fact has
    /// its addressee as an additional first value.
    fn encode_relation(&self, relation: RelationId, kind: RuleKind) -> RelationId {
        let block = match kind {
            RuleKind::Deductive => 0,
            RuleKind::Inductive => 1,
            RuleKind::Async => 2,
        };
        RelationId(block * self.program.relations.len() as u32 + relation.0)
    }

    /// The inverse of [`Self::encode_relation`].
    fn decode_relation(&self, encoded: RelationId) -> (RelationId, RuleKind) {
        let block_size = self.program.relations.len() as u32;
        let kind = match encoded.0 / block_size {
            0 => RuleKind::Deductive,
            1 => RuleKind::Inductive,
            _ => RuleKind::Async,
        };
        (RelationId(encoded.0 % block_size), kind)
    }

    /// Returns the cell of a fact, which for a lattice is interned as a row without the last
    /// column.
    fn cell_of(&self, store: &mut FactSetStore, id: FactId) -> FactId {
        let Fact { relation: encoded, ref values } = *store.facts.get(id);
        let (relation, _) = self.decode_relation(encoded);
        if self.program.merges(relation)
            && let Some((_, key_columns)) = values.split_last()
        {
            let key_columns = key_columns.to_vec();
            return store.facts.intern_row(encoded, &key_columns);
        }
        id
    }

    /// Counts that a fact is given or derived once more or once less, and schedules its cell.
    fn count_support(&mut self, store: &mut FactSetStore, fact: FactId, change: Change) {
        let cell = self.cell_of(store, fact);
        change.apply(&mut self.state.support, (cell, fact));

        // The encoded relations of inductive and async heads lie beyond the end of `components`.
        let component = match self.components.get(store.relation_of(fact).index()) {
            Some(&component) => component,
            None => Component { number: AFTER_DEDUCTION, is_recursive: false },
        };
        let pending = |phase| PendingCell { component: component.number, phase, cell };
        // During rederivation, support is only lost because a lattice value has grown.
        let is_rederiving = self.state.rederiving == Some(component.number);
        if component.is_recursive && change == Change::Remove && !is_rederiving {
            self.state.pending.insert(pending(Phase::Delete));
        }
        self.state.pending.insert(pending(Phase::Rederive));
    }

    /// Updates cells until the facts agree with the counts.
    fn update_pending_cells(&mut self, store: &mut FactSetStore) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        // A lattice value can grow forever while the number of facts stays the same, so the limit
        // applies to additions too.
        let mut additions = 0;
        while let Some(PendingCell { component, phase, cell }) = self.state.pending.pop_first() {
            let new = match phase {
                Phase::Delete => {
                    self.state.rederiving = None;
                    None
                }
                Phase::Rederive => {
                    self.state.rederiving = Some(component);
                    self.supported_fact(store, cell)?
                }
            };
            let old = match new {
                Some(new) => self.state.cells.insert(cell, new),
                None => self.state.cells.remove(&cell),
            };

            if old != new {
                if let Some(new) = new {
                    self.change_fact(store, new, Change::Add)?;
                    if component != AFTER_DEDUCTION {
                        additions += 1;
                    }
                }
                if let Some(old) = old {
                    self.change_fact(store, old, Change::Remove)?;
                }
            }
            if additions > limit || self.state.facts.len() > limit {
                return Err(EvalError::TooManyFacts { limit });
            }
        }
        self.state.rederiving = None;
        Ok(())
    }

    /// Returns the join of everything that is given or derived for a cell, if there is anything.
    fn supported_fact(
        &self,
        store: &mut FactSetStore,
        cell: FactId,
    ) -> Result<Option<FactId>, EvalError> {
        let whole_cell = (cell, FactId(0))..=(cell, FactId(u32::MAX));
        let mut parts = self.state.support.range(whole_cell).map(|(&(_, fact), _)| fact);
        let Some(first) = parts.next() else { return Ok(None) };
        let (relation, _) = self.decode_relation(store.relation_of(first));
        let Some(lattice) = &self.program.relation(relation).lattice else {
            return Ok(Some(first));
        };

        let mut fact = store.facts.get(first).clone();
        let last = fact.values.len() - 1;
        for part in parts {
            let joined = lattice.join(fact.values[last], store.facts.get(part).values[last]);
            // The counts do not say which rule derived a part, so the rule is a placeholder.
            fact.values[last] =
                joined.map_err(|error| EvalError::RuntimeError { rule: RuleId(0), error })?;
        }
        Ok(Some(store.facts.intern(&fact)))
    }

    /// Adds or removes a fact, and updates the counts of everything that rules derive from it.
    fn change_fact(
        &mut self,
        store: &mut FactSetStore,
        id: FactId,
        change: Change,
    ) -> Result<(), EvalError> {
        let fact = store.facts.get(id).clone();
        self.update_results(store, &fact, change);
        let Some(readers) = self.readers.get(fact.relation.index()).cloned() else {
            // No rule reads an inductive or async head.
            return Ok(());
        };

        // The joins must see the fact, so we insert it before them, or remove it after them.
        if change == Change::Add {
            self.state.facts.insert(id, &fact);
        }
        for reader in readers {
            self.propagate(store, reader, id, change)?;
        }
        if change == Change::Remove {
            self.state.facts.remove(id, &fact);
        }
        Ok(())
    }

    /// Counts the derivations that one rule gains and loses when a fact is added or removed.
    fn propagate(
        &mut self,
        store: &mut FactSetStore,
        reader: RuleId,
        fact: FactId,
        change: Change,
    ) -> Result<(), EvalError> {
        let rule = &self.rules[reader];
        let Some(location) = self.bind_location(rule) else { return Ok(()) };
        let matches = self.state.facts.affected_matches(
            &store.facts,
            rule,
            &self.atoms[reader],
            &location,
            fact,
            &self.budget,
        )?;

        for BodyMatch { premises, binding } in matches {
            // If a positive atom needs the fact, the match does not exist without it. Otherwise,
            // only negated atoms can notice the difference.
            let without_fact = if premises.contains(&Some(fact)) {
                Vec::new()
            } else {
                self.derivations(store, rule, binding.clone(), Some(fact))
            };
            let with_fact = self.derivations(store, rule, binding, None);
            if with_fact == without_fact {
                continue;
            }
            for derivation in with_fact {
                self.count_derivation(store, reader, derivation, change);
            }
            for derivation in without_fact {
                self.count_derivation(store, reader, derivation, change.opposite());
            }
        }
        Ok(())
    }

    /// Applies a change to the watched, stored or sent facts, if it concerns one of them.
    fn update_results(&mut self, store: &mut FactSetStore, fact: &Fact, change: Change) {
        let program = self.program;
        let (relation, kind) = self.decode_relation(fact.relation);
        let DerivedSets { stored, watched } = &mut self.state.derived;
        let mut update_set = |set: &mut MapId, id: FactId| {
            *set = match change {
                Change::Add => store.maps.with_member(*set, id.0),
                Change::Remove => store.maps.without(*set, id.0),
            };
        };

        match kind {
            RuleKind::Deductive if self.watched[relation] => {
                let id = match self.selection {
                    EvaluatedRules::Operational(node) => {
                        store.facts.intern(&located(program, node, fact))
                    }
                    EvaluatedRules::History(_) | EvaluatedRules::Observers => {
                        store.facts.intern(fact)
                    }
                };
                update_set(watched, id);
            }
            RuleKind::Deductive => {}
            RuleKind::Inductive => {
                let set = if program.is_durable(relation) {
                    &mut stored.durable
                } else {
                    &mut stored.volatile
                };
                update_set(set, store.facts.intern_row(relation, &fact.values));
            }
            RuleKind::Async => {
                let Some(addressee) = program.node_of(fact.values[0]) else { return };
                let message = (addressee, store.facts.intern_row(relation, &fact.values[1..]));
                match change {
                    Change::Add => self.state.sent.insert(message),
                    Change::Remove => self.state.sent.remove(&message),
                };
            }
        }
    }

    /// Evaluates the rest of a rule for a binding of its positive atoms. Negated atoms do not see
    /// the fact `hidden`.
    fn derivations(
        &mut self,
        store: &FactSetStore,
        rule: &Rule,
        binding: Binding,
        hidden: Option<FactId>,
    ) -> Vec<Derivation> {
        let mut derivations = Vec::new();
        let bindings =
            naive::satisfying(rule, vec![binding], &mut |error| derivations.push(Err(error)));
        for binding in bindings {
            match self.state.facts.is_blocked_by_negation(&store.facts, rule, &binding, hidden) {
                Ok(true) => {}
                Ok(false) => {
                    let mut members = GroupMembers::new();
                    naive::add_member(rule, &binding, &mut members);
                    derivations.push(naive::group_key(rule, &binding).map(|key| (key, members)));
                }
                Err(error) => derivations.push(Err(error)),
            }
        }
        derivations
    }

    /// Counts a derivation once more, or once less.
    fn count_derivation(
        &mut self,
        store: &mut FactSetStore,
        id: RuleId,
        derivation: Derivation,
        change: Change,
    ) {
        let ((to, columns), members) = match derivation {
            Ok(contribution) => contribution,
            Err(error) => return self.count_error(id, error, change),
        };
        let has_aggregates = !members.is_empty();
        if !has_aggregates {
            self.count_head(store, id, to, Ok(columns), change);
            return;
        }

        // A group derives a single row, which is replaced whenever its aggregates change.
        let rule = &self.rules[id];
        let group = self.state.groups.entry((id, (to, columns.clone()))).or_default();
        let before = group.head_row(rule, &columns);
        group.count(rule, members, change);
        let after = group.head_row(rule, &columns);
        if before != after {
            if let Some(row) = after {
                self.count_head(store, id, to, row, Change::Add);
            }
            if let Some(row) = before {
                self.count_head(store, id, to, row, Change::Remove);
            }
        }
    }

    /// Counts the head of a rule with the values in `row`, or the error in computing them.
    fn count_head(
        &mut self,
        store: &mut FactSetStore,
        id: RuleId,
        to: Addressee,
        row: Result<Vec<Value>, RuntimeError>,
        change: Change,
    ) {
        let program = self.program;
        let rule = &self.rules[id];
        let values = match row.and_then(|values| naive::admitted(program, rule, values)) {
            Ok(Some(values)) => values,
            Ok(None) => return,
            Err(error) => return self.count_error(id, error, change),
        };

        let here = self.selection.node().map(|node| program.node_value(node));
        let relation = self.encode_relation(rule.head.relation, rule.kind);
        let mut count_for = |addressee: Option<Value>| {
            let row: Vec<Value> = addressee.into_iter().chain(values.iter().copied()).collect();
            let fact = store.facts.intern_row(relation, &row);
            self.count_support(store, fact, change);
        };
        match (rule.kind, to) {
            (RuleKind::Deductive | RuleKind::Inductive, _) => count_for(None),
            (RuleKind::Async, Addressee::Here) => count_for(here),
            (RuleKind::Async, Addressee::At(name)) => count_for(Some(name)),
            (RuleKind::Async, Addressee::Everywhere) => {
                for &name in &program.nodes {
                    count_for(Some(name));
                }
            }
        }
    }

    fn count_error(&mut self, id: RuleId, error: RuntimeError, change: Change) {
        let rule = &self.rules[id];
        let strata = match self.selection {
            EvaluatedRules::Observers => &self.program.observer_strata,
            EvaluatedRules::Operational(_) | EvaluatedRules::History(_) => &self.program.strata,
        };
        let stratum = match rule.kind {
            RuleKind::Deductive => strata[rule.head.relation],
            RuleKind::Inductive | RuleKind::Async => AFTER_DEDUCTION,
        };
        change.apply(&mut self.state.errors, RuleError { stratum, rule: id, error });
    }
}
