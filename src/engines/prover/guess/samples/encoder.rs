//! Describes the facts of a simulation as rows in the tables of the
//! [transition system](crate::system).

use super::encode_fact;
use crate::cubes::Aspect::{self, Kept, Plain};
use crate::cubes::NumericFacts;
use crate::translate::{AggregateKind, ClausalProgram, PredicateId, PredicateKind, predicate_of};
use dedalus::program::{Fact, NodeId, Program, RelationId};
use semantics::Simulation;
use semantics::snapshot::VisibleNodes;
use std::rc::Rc;

/// Whether a node carries a fact, or derives it in its next idle step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Storage {
    Stored,
    View,
}

/// Turns facts into rows.
#[derive(Clone)]
pub(crate) struct Encoder<'r> {
    pub program: &'r Program,
    pub rules: &'r ClausalProgram,
    /// [`ClausalProgram::is_stored`], by predicate.
    pub is_stored: Rc<[bool]>,
}

impl<'r> Encoder<'r> {
    pub(crate) fn new(program: &'r Program, rules: &'r ClausalProgram) -> Self {
        let is_stored = rules.predicate_ids().map(|predicate| rules.is_stored(predicate)).collect();
        Encoder { program, rules, is_stored }
    }

    /// Returns the static facts in the first state of a simulation, or `None` if a rule fails.
    pub(crate) fn static_facts(&self, simulation: &mut Simulation<'_>) -> Option<NumericFacts> {
        let mut state = NumericFacts::default();
        for fact in static_views(simulation, self.rules)? {
            self.add_plain(&mut state, None, &fact);
        }
        for node in self.program.node_ids() {
            state.add((Plain, self.rules.node), vec![self.node(node)]);
            for fact in simulation.idle_facts(node).ok()?.iter() {
                if self.rules.predicates[fact.relation].is_static() {
                    self.add_plain(&mut state, Some(node), fact);
                }
            }
        }
        Some(state)
    }

    /// Adds a static fact, or one of history. `node` is `None` if its values include the location.
    pub(super) fn add_plain(&self, state: &mut NumericFacts, node: Option<NodeId>, fact: &Fact) {
        let (predicate, values) = encode_fact(self.program, self.rules, node, fact);
        state.add((Plain, predicate), values);
        add_values(state, fact);
    }

    pub(crate) fn node(&self, node: NodeId) -> i64 {
        NumericFacts::encode(self.program.node_value(node))
    }

    /// Adds a fact, unless it is static. The first state has all of those.
    pub(crate) fn add(&self, state: &mut NumericFacts, aspect: Aspect, node: NodeId, fact: &Fact) {
        if self.rules.predicates[fact.relation].is_static() {
            return;
        }
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        state.add((aspect, predicate), values);
        add_values(state, fact);
    }

    /// Adds a fact and its parts, as far as their predicates have this kind of storage.
    pub(crate) fn add_kept(
        &self,
        state: &mut NumericFacts,
        node: NodeId,
        fact: &Fact,
        storage: Storage,
    ) {
        let fits =
            |predicate: PredicateId| self.is_stored[predicate] == (storage == Storage::Stored);
        if fits(predicate_of(fact.relation)) {
            self.add(state, Kept, node, fact);
        }
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules.predicates[fact.relation].kind
            && !self.rules[elements].is_static()
            && fits(elements)
        {
            for row in self.parts(node, fact).1 {
                state.add((Kept, elements), row);
            }
        }
    }

    /// Returns the predicate that the clauses for a fact derive, with its rows. If the last column
    /// merges as a set, there is one for each element.
    pub(crate) fn parts(&self, node: NodeId, fact: &Fact) -> (PredicateId, Vec<Vec<i64>>) {
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules[predicate].kind
            && let Some(set) = fact.values.last().and_then(|set| set.elements())
        {
            let key = &values[..values.len() - 1];
            return (
                elements,
                set.iter()
                    .map(|&element| [key, &[NumericFacts::encode(element)]].concat())
                    .collect(),
            );
        }
        (self.rules.head_predicate(predicate), vec![values])
    }
}

pub(super) fn add_values(state: &mut NumericFacts, fact: &Fact) {
    for &value in &fact.values {
        state.add_value(value);
    }
}

/// Returns the facts of the observers that proofs treat as static, or `None` if a rule fails.
fn static_views(simulation: &mut Simulation<'_>, rules: &ClausalProgram) -> Option<Vec<Fact>> {
    let program = simulation.program();
    let is_view = |relation: RelationId| {
        let declaration = &rules.predicates[relation];
        program.is_observer(relation)
            && declaration.is_static()
            && !matches!(declaration.kind, PredicateKind::BuiltIn(_))
    };
    if !program.observers.iter().any(|rule| is_view(rule.head.relation)) {
        return Some(Vec::new());
    }
    let snapshot = simulation.whole_snapshot(VisibleNodes::All).ok()??;
    Some(snapshot.into_iter().filter(|fact| is_view(fact.relation)).collect())
}
