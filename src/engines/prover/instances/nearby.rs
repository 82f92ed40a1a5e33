//! Instances that differ a little from a given one, or that have the inputs of a model of the
//! solver. They test guessed invariants on the inputs that the author did not think of.

use super::generate::add_twin_inputs;
use super::{GeneratedInstance, InputFact, InstanceGenerator, MAX_NODES};
use crate::cubes::{Aspect, NumericFacts};
use crate::translate::{ClassIndex, predicate_of};
use dedalus::program::{Fact, RelationKind, Value, When};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IteratorRandom as _;
use smt::terms::Sort;
use std::collections::{BTreeMap, BTreeSet};

/// A neighbor with this many inputs more than the program has loses one first.
const MAX_EXTRA_INPUTS: usize = 8;

/// Values that are only ever tested for equality become the integers from here on.
const FIRST_OPAQUE_VALUE: i64 = 100;

impl InstanceGenerator {
    /// Whether an instance is the program's own.
    pub(crate) fn is_own(&self, instance: &GeneratedInstance) -> bool {
        instance.program.nodes == self.program.nodes && instance.inputs == self.original_inputs()
    }

    /// Returns an instance that is up to three changes away from another, unless these fail.
    pub(crate) fn neighbor(
        &self,
        instance: &GeneratedInstance,
        random: &mut ChaCha8Rng,
    ) -> Option<GeneratedInstance> {
        let mut nodes = instance.nodes();
        let mut inputs = instance.inputs.clone();
        let max_inputs = self.program.facts.len() + MAX_EXTRA_INPUTS;
        for _ in 0..random.random_range(1..=3) {
            let chosen = inputs.iter().filter(|it| !self.is_role_fact(it)).choose(random).cloned();
            let roll = if inputs.len() > max_inputs { 0 } else { random.random_range(..12u8) };
            match (roll, chosen) {
                (0..3, Some(input)) => self.remove_input(&mut inputs, &input),
                (3..6, Some(input)) => {
                    self.remove_input(&mut inputs, &input);
                    inputs.extend(self.shifted(input, &nodes, random));
                }
                (6..9, Some(input)) => inputs.extend(self.appended(input, &inputs, &nodes, random)),
                (9, _) => self.add_or_remove_node(&mut nodes, &mut inputs, random),
                _ => self.mutate(&mut inputs, &nodes, random),
            }
        }
        self.repair(&nodes, inputs, random)
    }

    /// Removes an input, and its copies if all nodes share it.
    fn remove_input(&self, inputs: &mut BTreeSet<InputFact>, removed: &InputFact) {
        let is_shared = self.shared_relations().contains(&removed.fact.relation);
        inputs.retain(|input| input != removed && !(is_shared && input.fact == removed.fact));
    }

    /// Moves an integer of an input by one, or draws a part of it again.
    fn shifted(
        &self,
        mut input: InputFact,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<InputFact> {
        if random.random_bool(0.5)
            && let Some(value) = input.fact.values.iter_mut().choose(random)
            && let Some(integer) = value.integer()
        {
            let offset = if random.random_bool(0.5) { 1 } else { -1 };
            *value = Value::Int(integer.checked_add(offset)?);
            return Some(input);
        }
        self.similar_input(input, nodes, random)
    }

    /// Returns an input like this one, whose first integer is the next that its node lacks. That
    /// extends a log.
    fn appended(
        &self,
        model: InputFact,
        inputs: &BTreeSet<InputFact>,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) -> Option<InputFact> {
        let mut input = self.similar_input(model.clone(), nodes, random)?;
        let Some(column) = model.fact.values.iter().position(|it| it.integer().is_some()) else {
            return Some(input);
        };
        let is_taken = |index: &i64| {
            inputs.iter().any(|other| {
                (other.node, other.fact.relation) == (input.node, input.fact.relation)
                    && other.fact.values[column] == Value::Int(*index)
            })
        };
        let start = model.fact.values[column].integer()?;
        input.fact.values[column] = Value::Int((start..i64::MAX).find(|it| !is_taken(it))?);
        Some(input)
    }

    fn add_or_remove_node(
        &self,
        nodes: &mut BTreeSet<Value>,
        inputs: &mut BTreeSet<InputFact>,
        random: &mut ChaCha8Rng,
    ) {
        let Some(&node) = nodes.difference(&self.fixed_nodes).choose(random) else { return };
        let unused = self.new_nodes.iter().find(|new| !nodes.contains(new));
        if let Some(&twin) = unused
            && nodes.len() < MAX_NODES
            && random.random_bool(0.5)
        {
            nodes.insert(twin);
            add_twin_inputs(inputs, node, twin);
        } else {
            nodes.remove(&node);
            inputs.retain(|input| input.values().all(|value| value != node));
        }
    }

    /// Returns an instance with the inputs of a model, as far as the assumptions allow them.
    pub(crate) fn like_model(
        &self,
        model: &NumericFacts,
        random: &mut ChaCha8Rng,
    ) -> Option<GeneratedInstance> {
        let mut values = ModelValues { generator: self, model, chosen: BTreeMap::new() };
        let mut nodes = self.fixed_nodes.clone();
        for row in model.rows_of((Aspect::Plain, self.rules.node)) {
            nodes.insert(values.of(
                self.rules.node_class,
                &self.rules.node_sort(),
                row.values[0],
            )?);
        }
        for role in &self.roles {
            if role.members.is_disjoint(&nodes) {
                nodes.extend(role.members.first());
            }
        }

        let mut inputs = self.original_inputs();
        inputs.retain(|it| self.is_role_fact(it) && it.values().all(|node| nodes.contains(&node)));
        for relation in &self.relations {
            if self.roles.iter().any(|role| role.relation == relation.id) {
                continue;
            }
            let is_event = self.program.relation(relation.id).kind == RelationKind::Event;
            let (aspect, when) = if is_event {
                (Aspect::Ever, When::Step(1))
            } else {
                (Aspect::Plain, When::Always)
            };
            let table = (aspect, predicate_of(relation.id));
            for row in model.rows_of(table) {
                let columns = self.rules.columns(table).into_iter().zip(&*row.values);
                let row = columns.map(|((class, sort), &value)| values.of(class, &sort, value));
                let mut row: Vec<Value> = row.collect::<Option<_>>()?;
                let has_location = row.len() > relation.domains.len();
                let node = if has_location { row.remove(0) } else { *nodes.first()? };
                let fact = Fact { relation: relation.id, values: row.into() };
                inputs.insert(InputFact { node, when, fact });
            }
        }
        inputs.retain(|input| nodes.contains(&input.node));
        self.repair(&nodes, inputs, random)
    }
}

/// Chooses a value for each integer of a model.
struct ModelValues<'m> {
    generator: &'m InstanceGenerator,
    model: &'m NumericFacts,
    chosen: BTreeMap<(ClassIndex, i64), Value>,
}

impl ModelValues<'_> {
    /// Returns `None` if the model has too many nodes.
    fn of(&mut self, class: ClassIndex, sort: &Sort, integer: i64) -> Option<Value> {
        if let Some(&value) = self.chosen.get(&(class, integer)) {
            return Some(value);
        }
        let rules = &self.generator.rules;
        let mut constants = rules.constants.iter().filter(|constant| constant.class == class);
        let value = match constants.find(|it| self.model.constant(it.value) == integer) {
            Some(constant) => constant.value,
            None if class == rules.node_class => self.unused_node(integer)?,
            None if *sort == Sort::Int => Value::Int(integer),
            None => Value::Int(FIRST_OPAQUE_VALUE + self.chosen.len() as i64),
        };
        self.chosen.insert((class, integer), value);
        Some(value)
    }

    /// Returns a node that no rule names, if possible with the role that the model gives it.
    fn unused_node(&self, integer: i64) -> Option<Value> {
        let generator = self.generator;
        let roles = generator.roles.iter().filter(|role| {
            let members = self.model.rows_of((Aspect::Plain, predicate_of(role.relation)));
            members.iter().any(|row| row.values.last() == Some(&integer))
        });
        let members = roles.flat_map(|role| &role.members);
        let mut nodes =
            members.chain(&generator.program.nodes).chain(&generator.new_nodes).copied();
        nodes.find(|node| {
            generator.rules.constants.iter().all(|constant| constant.value != *node)
                && self.chosen.values().all(|chosen| chosen != node)
        })
    }
}
