//! The states on which single rules are examined. They need not be reachable, because a rule means
//! the same in any state.

use super::evaluate::Evaluator;
use crate::instances::trace::Trace;
use dedalus::program::environment::NOWHERE;
use dedalus::program::{Fact, Program, RelationId, Value};
use semantics::snapshot::located;
use std::collections::BTreeSet;

/// A node that no rule is likely to name.
const STRANGER: Value = Value::Int(-77);

/// A network with arbitrary facts, in which one node is about to take a step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TestState {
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
    pub fn new(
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
    pub fn of_step(instance: &Program, trace: &Trace, index: usize) -> Self {
        let record = &trace.steps[index];
        let actor = instance.node_value(record.node);

        let mut facts = trace.snapshots[index + 1].clone().unwrap_or_default();
        facts.retain(|fact| fact.values[0] != actor || instance.relation(fact.relation).observer);
        facts.extend(record.derived.iter().map(|fact| located(instance, record.node, fact)));
        TestState::new(instance.nodes.iter().copied(), actor, facts)
    }

    /// Returns states that differ from this one in one respect. If a rule fires here, they show
    /// whether its translation needs each fact, joins the right columns, and aggregates several
    /// matches correctly.
    pub fn neighbors(&self) -> Vec<TestState> {
        let mut neighbors: Vec<TestState> =
            self.facts.iter().flat_map(|fact| self.varying(fact)).collect();
        neighbors.push(TestState { nodes: &self.nodes | &[STRANGER].into(), ..self.clone() });
        neighbors.push(TestState { nodes: BTreeSet::new(), ..self.clone() });
        neighbors.push(TestState { restarts: true, ..self.clone() });
        neighbors.push(TestState { has_restarted: true, ..self.clone() });

        let moved = self.facts.iter().map(|fact| with_value(fact, 0, STRANGER)).collect();
        neighbors.push(TestState { actor: STRANGER, facts: moved, ..self.clone() });
        neighbors
    }

    /// Returns the states with and without a fact, and those that have a similar one instead of it
    /// or beside it.
    pub fn varying(&self, fact: &Fact) -> Vec<TestState> {
        let replaced_by = |facts: &[&Fact]| {
            let mut state = self.clone();
            state.facts.remove(fact);
            state.facts.extend(facts.iter().copied().cloned());
            state
        };

        let mut states = vec![replaced_by(&[]), replaced_by(&[fact])];
        for (column, value) in fact.values.iter().enumerate() {
            let other = value.integer().map_or(STRANGER, |integer| Value::Int(!integer));
            let similar = with_value(fact, column, other);
            states.push(replaced_by(&[&similar]));
            states.push(replaced_by(&[fact, &similar]));
        }
        states
    }

    /// Establishes what is true of any state: locations are nodes, shared facts are everywhere, and
    /// each cell has one value. Returns `None` if a value does not have the type of its column.
    pub fn well_formed(mut self, Evaluator { program, rules }: Evaluator<'_>) -> Option<TestState> {
        self.nodes.insert(self.actor);
        for fact in &self.facts {
            let relation = program.relation(fact.relation);
            if relation.builtin {
                self.nodes.extend(&fact.values);
            } else if !relation.observer {
                self.nodes.insert(fact.values[0]);
            }
        }

        if let Some(index) = program.relations.iter().position(|relation| relation.builtin) {
            let relation = RelationId(index as u32);
            self.facts.extend(
                self.nodes.iter().map(|&node| Fact { relation, values: [node, node].into() }),
            );
        }
        if let Some(relation) = program.environment.restarted {
            let restarted = Fact { relation, values: [self.actor].into() };
            if self.has_restarted || self.facts.contains(&restarted) {
                self.has_restarted = true;
                self.facts.insert(restarted);
            }
        }

        let mut facts = BTreeSet::new();
        for mut fact in self.facts {
            let relation = program.relation(fact.relation);
            if let Some((lattice, last)) = relation.lattice.as_ref().zip(fact.values.last_mut()) {
                *last = lattice.admit(*last).ok()??;
            }

            let is_shared =
                !relation.observer && !rules.predicates[fact.relation.0 as usize].is_located;
            let locations = if program.environment.unlocated.contains(&fact.relation) {
                &[NOWHERE].into()
            } else if is_shared || relation.builtin {
                &self.nodes
            } else {
                &[fact.values[0]].into()
            };
            for &location in locations {
                semantics::eval::naive::add(program, &mut facts, with_value(&fact, 0, location))
                    .ok()?;
            }
        }
        Some(TestState { facts, ..self })
    }

    /// Returns the facts of the actor, without their location.
    pub fn local_facts(&self, program: &Program) -> BTreeSet<Fact> {
        let is_local = |fact: &&Fact| {
            fact.values[0] == self.actor && !program.relation(fact.relation).observer
        };
        self.facts.iter().filter(is_local).map(without_location).collect()
    }

    /// Describes the state for a bug report.
    pub fn describe(&self, program: &Program) -> String {
        let show = |fact: &Fact| {
            let values: Vec<String> =
                fact.values.iter().map(|&value| program.show_value(value)).collect();
            format!("{}(#{})", program.relation(fact.relation).name, values.join(", "))
        };
        let facts: Vec<String> = self.facts.iter().map(show).collect();
        format!("at node {} in the state {{{}}}", program.show_value(self.actor), facts.join(", "))
    }
}

pub fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.values[1..].into() }
}

fn with_value(fact: &Fact, column: usize, value: Value) -> Fact {
    let mut changed = fact.clone();
    changed.values[column] = value;
    changed
}
