//! Draws random input facts.
//!
//! Each column draws from a small *domain*, so that joins have a chance to match. It has the values
//! that the program uses in the column's [class](crate::translate::sorts), and a few new ones.

use super::{GeneratedInstance, InputFact, InstanceGenerator, MAX_FACTS, given_inputs};
use crate::translate::ClausalProgram;
use dedalus::program::{Fact, Program, RelationId, RelationKind, Value, When};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use std::collections::{BTreeMap, BTreeSet};

/// A random event happens in one of these steps, so most often in the first.
const EVENT_STEPS: [u64; 5] = [1, 1, 1, 2, 3];

#[derive(Debug)]
pub(super) enum Domain {
    /// The nodes of the instance.
    Nodes,
    Values(Vec<Value>),
}

impl Domain {
    pub(super) fn least_integer(&self) -> Option<i64> {
        let Domain::Values(values) = self else { return None };
        values.iter().filter_map(|value| value.integer()).min()
    }
}

#[derive(Debug)]
pub(super) struct InputRelation {
    pub id: RelationId,
    /// The domain of each column, without the location.
    pub domains: Vec<Domain>,
}

impl InstanceGenerator {
    /// Returns whether an instance has only values like those of the program's own: in each column
    /// the same ones, natural numbers in place of integers, or new nodes in place of symbols.
    pub fn has_usual_values(&self, instance: &GeneratedInstance) -> bool {
        let own_nodes = &self.program.nodes;
        let is_usual_node = |node: &Value| {
            own_nodes.contains(node) || own_nodes.iter().all(|own| own.integer().is_none())
        };
        let is_usual = |relation: RelationId, column: usize, value: Value| {
            let facts = self.program.facts.iter().filter(|given| given.fact.relation == relation);
            let is_natural = value.integer().is_some_and(|integer| integer >= 0);
            let is_node = instance.program.node_of(value).is_some();
            (is_natural && self.program.integers[relation][column])
                || facts.map(|given| given.fact.values[column]).any(|own| {
                    own == value
                        || (is_natural && own.integer().is_some())
                        || (is_node && own_nodes.contains(&own))
                })
        };

        instance.program.nodes.iter().all(is_usual_node)
            && instance.inputs.iter().all(|InputFact { fact, .. }| {
                let mut values = fact.values.iter().enumerate();
                values.all(|(column, &value)| is_usual(fact.relation, column, value))
            })
    }
}

/// Returns the input relations that some rule reads. Their domains may use the `new_values`.
pub(super) fn input_relations(
    program: &Program,
    rules: &ClausalProgram,
    new_values: &[Value],
) -> Vec<InputRelation> {
    let used_values = values_by_class(program, rules);
    let domain_of = |class: usize| {
        let used = used_values.get(&class).cloned().unwrap_or_default();
        domain(rules, class, used, new_values)
    };

    let mut relations = Vec::new();
    for id in program.relation_ids() {
        let relation = program.relation(id);
        if program.is_free_input(id) && is_read(program, id) {
            let classes = classes_from_end(rules, id).take(relation.arity);
            let mut domains: Vec<Domain> = classes.map(domain_of).collect();
            domains.reverse();
            relations.push(InputRelation { id, domains });
        }
    }
    relations
}

/// Iterates over the classes of a relation's columns, from the last one because only some
/// predicates start with a location.
pub(super) fn classes_from_end(
    rules: &ClausalProgram,
    relation: RelationId,
) -> impl Iterator<Item = usize> {
    rules.predicates[relation].classes.iter().rev().copied()
}

fn is_read(program: &Program, relation: RelationId) -> bool {
    let mut rules = program.rules_with_initial();
    rules.any(|rule| rule.reads().any(|read| read == relation))
}

/// Returns the values in the rules of a program and in its first facts.
fn values_by_class(program: &Program, rules: &ClausalProgram) -> BTreeMap<usize, BTreeSet<Value>> {
    let mut values = BTreeMap::<usize, BTreeSet<Value>>::new();
    for constant in &rules.constants {
        values.entry(constant.class).or_default().insert(constant.value);
    }
    for given in program.facts.iter().take(MAX_FACTS) {
        let classes = classes_from_end(rules, given.fact.relation);
        for (class, &value) in classes.zip(given.fact.values.iter().rev()) {
            values.entry(class).or_default().insert(value);
        }
    }
    values
}

/// Returns the domain of a class, given the `values` that the program uses in it.
fn domain(
    rules: &ClausalProgram,
    class: usize,
    mut values: BTreeSet<Value>,
    new_values: &[Value],
) -> Domain {
    if class == rules.node_class {
        return Domain::Nodes;
    }

    let greatest = values.iter().filter_map(|value| value.integer()).max();
    if rules.numbers.contains(&class) || greatest.is_some() {
        let beyond = greatest.map_or(3, |greatest| greatest.saturating_add(1));
        values.extend([1, 2, beyond].map(Value::Int));
    } else if !rules.compounds.contains_key(&class) {
        // One new symbol is enough if there already is a choice.
        let added = if values.len() < 2 { new_values } else { &new_values[..1] };
        values.extend(added);
    }
    Domain::Values(values.into_iter().collect())
}

impl InstanceGenerator {
    /// Returns the facts of free inputs in the program's own instance.
    pub(super) fn original_inputs(&self) -> BTreeSet<InputFact> {
        given_inputs(&self.program, |id| self.program.is_free_input(id))
    }

    pub(super) fn input_relation(&self, id: RelationId) -> Option<&InputRelation> {
        self.relations.iter().find(|relation| relation.id == id)
    }

    /// Returns random facts of each input relation, up to twice as many as there are nodes.
    pub(super) fn random_inputs(
        &self,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> BTreeSet<InputFact> {
        let mut inputs = BTreeSet::new();
        for relation in &self.relations {
            let count = random.random_range(0..=2 * nodes.len());
            for _ in 0..count {
                inputs.extend(self.random_input(relation, nodes, random));
            }
        }
        inputs
    }

    pub(super) fn random_inputs_without_roles(
        &self,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> BTreeSet<InputFact> {
        let mut inputs = self.random_inputs(nodes, random);
        inputs.retain(|input| !self.is_role_fact(input));
        inputs
    }

    /// Returns a random fact of a relation, unless one of its domains is empty.
    pub(super) fn random_input(
        &self,
        relation: &InputRelation,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<InputFact> {
        let nodes: Vec<Value> = nodes.iter().copied().collect();
        let mut values = Vec::new();
        for domain in &relation.domains {
            let candidates = match domain {
                Domain::Nodes => &nodes,
                Domain::Values(candidates) => candidates,
            };
            values.push(*candidates.choose(random)?);
        }

        let is_event = self.program.relation(relation.id).kind == RelationKind::Event;
        let when = if is_event { When::Step(*EVENT_STEPS.choose(random)?) } else { When::Always };
        let node = *nodes.choose(random)?;
        Some(InputFact { node, when, fact: Fact { relation: relation.id, values: values.into() } })
    }

    /// Draws a random part of an input again: one of its columns, its step or its node.
    pub(super) fn similar_input(
        &self,
        mut input: InputFact,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<InputFact> {
        let donor = self.random_input(self.input_relation(input.fact.relation)?, nodes, random)?;

        // The result `column == width` means that the step or the node changes. It is half as
        // likely as each real column.
        let width = input.fact.values.len();
        let column = random.random_range(..=2 * width) / 2;
        if column < width {
            input.fact.values[column] = donor.fact.values[column];
        } else if donor.when != input.when {
            input.when = donor.when;
        } else {
            input.node = donor.node;
        }
        Some(input)
    }
}
