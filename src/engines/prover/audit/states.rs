//! The states on which single rules are examined. They need not be reachable, because a rule means
//! the same in any state.

use super::evaluate::ClauseEvaluator;
use crate::instances::trace::RandomRun;
use dedalus::program::environment::NOWHERE;
use dedalus::program::{Fact, Program, RelationId, Value};
use itertools::Itertools as _;
use semantics::snapshot::located;
use std::collections::BTreeSet;

/// A node that no rule is likely to name.
const STRANGER: Value = Value::Int(-77);

/// The column of a fact that has its location.
const LOCATION: usize = 0;

/// A network with arbitrary facts, in which one node is about to take a step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TestState {
    pub nodes: BTreeSet<Value>,
    /// The node that takes the step.
    pub actor: Value,
    /// Facts of any relations, including derived ones. The first value of each is its location.
    pub facts: BTreeSet<Fact>,
    /// Whether the actor restarts right after the step.
    pub restarts: bool,
    /// Whether the step is its first one after a restart.
    pub has_restarted: bool,
}

impl TestState {
    pub(super) fn new(
        nodes: impl IntoIterator<Item = Value>,
        actor: Value,
        facts: BTreeSet<Fact>,
    ) -> Self {
        TestState {
            nodes: nodes.into_iter().collect(),
            actor,
            facts,
            restarts: false,
            has_restarted: false,
        }
    }

    /// Returns the facts of a step of a run, together with what the snapshot after it shows of the
    /// rest of the network.
    pub(super) fn of_step(instance: &Program, trace: &RandomRun, index: usize) -> Self {
        let record = &trace.steps[index];
        let actor = instance.node_value(record.node);

        let mut facts = trace.snapshots[index + 1].clone().unwrap_or_default();
        // At the actor, the facts of the step replace what the snapshot shows.
        facts.retain(|fact| {
            fact.values[LOCATION] != actor || instance.relation(fact.relation).observer
        });
        facts.extend(record.derived.iter().map(|fact| located(instance, record.node, fact)));
        TestState::new(instance.nodes.iter().copied(), actor, facts)
    }

    /// Returns states that differ from this one in one respect. If a rule fires here, they show
    /// whether its translation needs each fact, joins the right columns, and aggregates several
    /// matches correctly.
    pub(super) fn neighbors(&self) -> Vec<TestState> {
        let mut neighbors: Vec<TestState> =
            self.facts.iter().flat_map(|fact| self.varying(fact)).collect();

        let mut larger_network = self.clone();
        larger_network.nodes.insert(STRANGER);
        neighbors.push(larger_network);
        // This tests an addressee outside the network, because `well_formed` restores only the
        // actor and the nodes that the facts need.
        neighbors.push(TestState { nodes: BTreeSet::new(), ..self.clone() });

        neighbors.push(TestState { restarts: true, ..self.clone() });
        neighbors.push(TestState { has_restarted: true, ..self.clone() });

        let moved = self.facts.iter().map(|fact| with_value(fact, LOCATION, STRANGER)).collect();
        neighbors.push(TestState { actor: STRANGER, facts: moved, ..self.clone() });
        neighbors
    }

    /// Returns the states with and without a fact, and those that have a similar one instead of it
    /// or beside it.
    pub(super) fn varying(&self, fact: &Fact) -> Vec<TestState> {
        let replaced_by = |facts: &[&Fact]| {
            let mut state = self.clone();
            state.facts.remove(fact);
            state.facts.extend(facts.iter().copied().cloned());
            state
        };

        let mut states = vec![replaced_by(&[]), replaced_by(&[fact])];
        for (column, &value) in fact.values.iter().enumerate() {
            let similar = with_value(fact, column, different_value(value));
            states.push(replaced_by(&[&similar]));
            states.push(replaced_by(&[fact, &similar]));
        }
        states
    }

    /// Establishes the invariants of real states: locations are nodes, built-in relations are
    /// complete, shared facts are everywhere, and a lattice column has one value for each key.
    /// Returns `None` if such a column cannot hold the value that a fact has in it.
    pub(super) fn well_formed(mut self, evaluator: ClauseEvaluator<'_>) -> Option<TestState> {
        let program = evaluator.program;
        self.add_missing_nodes(program);
        self.add_built_in_facts(program);

        let mut facts = BTreeSet::new();
        for mut fact in std::mem::take(&mut self.facts) {
            if let Some(lattice) = &program.relation(fact.relation).lattice
                && let Some(value) = fact.values.last_mut()
            {
                *value = lattice.normalize(*value).ok().flatten()?;
            }
            for location in self.locations_for(&fact, evaluator) {
                let located = with_value(&fact, LOCATION, location);
                semantics::eval::naive::add_fact(program, &mut facts, located).ok()?;
            }
        }
        Some(TestState { facts, ..self })
    }

    fn add_missing_nodes(&mut self, program: &Program) {
        self.nodes.insert(self.actor);
        for fact in &self.facts {
            let relation = program.relation(fact.relation);
            if relation.builtin {
                // Both values of `node(#N, M)` are nodes.
                self.nodes.extend(&fact.values);
            } else if !relation.observer {
                self.nodes.insert(fact.values[LOCATION]);
            }
        }
    }

    /// Makes the relations `node` and `restarted` agree with the other fields.
    fn add_built_in_facts(&mut self, program: &Program) {
        if let Some(index) = program.relations.iter().position(|relation| relation.builtin) {
            let relation = RelationId(index as u32);
            for &node in &self.nodes {
                self.facts.insert(Fact { relation, values: [node, node].into() });
            }
        }

        if let Some(relation) = program.environment.restarted {
            let restarted = Fact { relation, values: [self.actor].into() };
            if self.has_restarted || self.facts.contains(&restarted) {
                self.has_restarted = true;
                self.facts.insert(restarted);
            }
        }
    }

    /// Returns the locations at which a real state would have a fact.
    fn locations_for(
        &self,
        fact: &Fact,
        ClauseEvaluator { program, rules }: ClauseEvaluator<'_>,
    ) -> Vec<Value> {
        let relation = program.relation(fact.relation);
        let is_shared = !relation.observer && !rules.predicates[fact.relation].is_located;
        if program.environment.unlocated.contains(&fact.relation) {
            vec![NOWHERE]
        } else if is_shared || relation.builtin {
            self.nodes.iter().copied().collect()
        } else {
            vec![fact.values[LOCATION]]
        }
    }

    /// Returns the facts of the actor, without their location.
    pub(super) fn local_facts(&self, program: &Program) -> BTreeSet<Fact> {
        let is_local = |fact: &&Fact| {
            fact.values[LOCATION] == self.actor && !program.relation(fact.relation).observer
        };
        self.facts.iter().filter(is_local).map(without_location).collect()
    }

    /// Describes the state for a bug report.
    pub(super) fn describe(&self, program: &Program) -> String {
        let show = |fact: &Fact| {
            let values = fact.values.iter().map(|&value| program.show_value(value)).join(", ");
            format!("{}(#{values})", program.relation(fact.relation).name)
        };
        let facts = self.facts.iter().map(show).join(", ");
        format!("at node {} in the state {{{facts}}}", program.show_value(self.actor))
    }
}

pub(super) fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.values[1..].into() }
}

fn different_value(value: Value) -> Value {
    match value {
        // Unlike negation, this also changes 0, and cannot overflow.
        Value::Int(integer) => Value::Int(-1 - integer),
        Value::Symbol(_) | Value::Compound(_) => STRANGER,
    }
}

fn with_value(fact: &Fact, column: usize, value: Value) -> Fact {
    let mut changed = fact.clone();
    changed.values[column] = value;
    changed
}
