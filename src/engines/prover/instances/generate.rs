//! The strategies for random instances. Each draws nodes and inputs without regard to the
//! assumptions, and leaves those to [`super::repair`].

use super::inputs::InputRelation;
use super::{GeneratedInstance, InputFact, InstanceGenerator, MAX_NODES};
use dedalus::program::role_size::{RoleSize, Scale};
use dedalus::program::{Fact, Value};
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;

/// The seed for the program's own instance.
pub(crate) const ORIGINAL_SEED: u64 = 0;

/// The seeds that are positive multiples of this number give an instance from scratch.
const SCRATCH_PERIOD: u64 = 3;

/// Such an instance may have one more node after this many seeds.
const SEEDS_PER_NODE: usize = 16;

/// A value of a kind that a column probably does not expect, such as a set in place of an integer.
struct OddValue<'g> {
    relation: &'g InputRelation,
    column: usize,
    value: Value,
}

impl InstanceGenerator {
    /// Returns an instance that satisfies the assumptions, unless this seed fails. Seed 0 gives the
    /// program's own instance, every third seed a new one, and the others change the program's own.
    pub fn instance(&self, seed: u64) -> Option<GeneratedInstance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        if seed != ORIGINAL_SEED && seed.is_multiple_of(SCRATCH_PERIOD) {
            return self.scratch_instance(seed, random);
        }
        if self.is_large {
            return None;
        }

        let mut nodes: BTreeSet<Value> = self.program.nodes.iter().copied().collect();
        let mut inputs = self.original_inputs();
        if seed == ORIGINAL_SEED {
            return self.build(&nodes, inputs);
        }
        let Some(&some_node) = self.program.nodes.choose(random) else {
            return self.scratch_instance(seed, random);
        };

        if let Some(size) = self.program.premises.sizes.choose(random)
            && (seed < SCRATCH_PERIOD || random.random_bool(0.25))
        {
            let growth = if seed.is_multiple_of(2) { 2 } else { 1 };
            self.grow_roles(size, growth, &mut nodes, &mut inputs);
            return self.repair(&nodes, inputs, random);
        }
        if nodes.len() < MAX_NODES && random.random_bool(0.25) {
            let twin = self.new_nodes[0];
            nodes.insert(twin);
            add_twin_inputs(&mut inputs, some_node, twin);
        }
        let changes = random.random_range(1..=4);
        for _ in 0..changes {
            self.mutate(&mut inputs, &nodes, random);
        }
        self.repair(&nodes, inputs, random)
    }

    /// Gives each of some roles further members, as a greater `--const` would. This comes first and
    /// may exceed [`MAX_NODES`], because the next size is where a quorum usually fails.
    fn grow_roles(
        &self,
        size: &RoleSize,
        growth: usize,
        nodes: &mut BTreeSet<Value>,
        inputs: &mut BTreeSet<InputFact>,
    ) {
        let mut twins = self.new_nodes.iter().copied();
        for role in &self.roles {
            let index = size.roles.iter().position(|&it| it == role.relation);
            let Some(Scale::Linear { factor, .. }) = index.map(|it| size.scales[it]) else {
                continue;
            };
            let Some(&last) = role.members.last() else { continue };
            for twin in twins.by_ref().take(growth.saturating_mul(factor as usize)) {
                nodes.insert(twin);
                add_twin_inputs(inputs, last, twin);
            }
        }
    }

    fn scratch_instance(&self, seed: u64, random: &mut ChaCha8Rng) -> Option<GeneratedInstance> {
        let max_size = MAX_NODES.min(2 + seed as usize / SEEDS_PER_NODE);
        let nodes = self.network(random.random_range(1..=max_size));
        let inputs = self.random_inputs(&nodes, random);
        self.repair(&nodes, inputs, random)
    }

    /// Like [`Self::instance`], but one integer is below all that the program has in such a column.
    /// For example, a timestamp is older than the first watermark.
    pub fn with_low_integer(&self, seed: u64) -> Option<GeneratedInstance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let base = self.original_or_random(seed)?;
        let nodes = base.nodes();
        let mut inputs = base.inputs;

        let mut choices = Vec::new();
        for input in &inputs {
            let Some(relation) = self.input_relation(input.fact.relation) else { continue };
            for (column, domain) in relation.domains.iter().enumerate() {
                choices.extend(domain.least_integer().map(|least| (input.clone(), column, least)));
            }
        }

        let (mut input, column, least) = choices.choose(random)?.clone();
        inputs.remove(&input);
        input.fact.values[column] = Value::Int(least.checked_sub(1)?);
        inputs.insert(input);
        self.repair(&nodes, inputs, random)
    }

    /// Removes an input, adds a similar one, or adds a random one.
    pub(super) fn mutate(
        &self,
        inputs: &mut BTreeSet<InputFact>,
        nodes: &BTreeSet<Value>,
        random: &mut ChaCha8Rng,
    ) {
        let roll = random.random_range(..10u8);
        // The index can be one past the end, which selects no input and also works if there is
        // none.
        let existing = inputs.iter().nth(random.random_range(..=inputs.len())).cloned();
        match (roll, existing) {
            (0..2, Some(input)) => {
                inputs.remove(&input);
            }
            (2..7, Some(input)) => inputs.extend(self.similar_input(input, nodes, random)),
            _ => {
                if let Some(relation) = self.relations.choose(random) {
                    inputs.extend(self.random_input(relation, nodes, random));
                }
            }
        }
    }

    /// Returns an instance with only one or two nodes of each role, apart from those that the
    /// program names, unless this seed fails. Its inputs are random, or some of the program's own.
    pub fn tiny(&self, seed: u64) -> Option<GeneratedInstance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let size = if seed.is_multiple_of(3) { 2 } else { 1 };
        let mut nodes =
            if self.has_roles() { self.fixed_nodes.clone() } else { self.network(size) };
        for role in &self.roles {
            nodes.extend(role.members.iter().take(size));
        }

        let is_removed_node =
            |value| self.program.node_of(value).is_some() && !nodes.contains(&value);
        let mut inputs = self.original_inputs();
        inputs.retain(|input| !input.values().any(is_removed_node));

        if seed.is_multiple_of(2) {
            inputs.retain(|input| self.is_role_fact(input));
            inputs.extend(self.random_inputs_without_roles(&nodes, random));
        } else {
            inputs.retain(|input| self.is_role_fact(input) || random.random_bool(0.75));
        }
        self.repair(&nodes, inputs, random)
    }

    /// Iterates over a few hundred small instances that satisfy the assumptions, perhaps with
    /// repetitions. The first ones are the program's own, and the smallest network without and with
    /// facts. Then random ones alternate with ones in which a fact has a value of an unexpected
    /// kind, such as a symbol or a set where the program has integers.
    pub fn varied(&self) -> impl Iterator<Item = GeneratedInstance> {
        const SEEDS: u64 = 128;
        let random = &mut ChaCha8Rng::seed_from_u64(0);
        let smallest = self.network(1);
        let inputs = self.random_inputs(&smallest, random);
        let first = [
            self.instance(ORIGINAL_SEED),
            self.repair(&smallest, BTreeSet::new(), random),
            self.repair(&smallest, inputs, random),
        ];

        let mut odd_values = self.odd_values();
        odd_values.shuffle(random);
        let alternating = (1..SEEDS).flat_map(move |seed| {
            let odd = odd_values.pop().and_then(|odd| self.odd_instance(seed, odd));
            [odd, self.instance(seed)]
        });
        let generated =
            first.into_iter().chain(alternating).flatten().filter(GeneratedInstance::is_small);

        // The assumptions may allow hardly any instance but the program's own, so repeat that.
        let repeated = (0..SEEDS)
            .map_while(|_| self.instance(ORIGINAL_SEED).filter(GeneratedInstance::is_small));
        generated.chain(repeated)
    }

    /// Combines each column of an input with two sets, a tuple, a symbol and a negative number.
    fn odd_values(&self) -> Vec<OddValue<'_>> {
        let compounds = [
            Value::set(Vec::new()),
            Value::set(vec![Value::Int(1)]),
            Value::tuple(vec![Value::Int(1); 2]),
        ];
        let mut values: Vec<Value> = compounds.into_iter().flatten().collect();
        values.extend([self.new_values[0], Value::Int(-1)]);

        let mut odd_values = Vec::new();
        for relation in &self.relations {
            for column in 0..relation.domains.len() {
                odd_values.extend(values.iter().map(|&value| OddValue { relation, column, value }));
            }
        }
        odd_values
    }

    /// Returns the program's own instance or a random one, with an odd value in one fact.
    fn odd_instance(&self, seed: u64, odd: OddValue<'_>) -> Option<GeneratedInstance> {
        let random = &mut ChaCha8Rng::seed_from_u64(seed);
        let base = self.original_or_random(seed)?;
        let nodes = base.nodes();
        let mut inputs = base.inputs;

        let mut input = match inputs.iter().find(|input| input.fact.relation == odd.relation.id) {
            Some(existing) => existing.clone(),
            None => self.random_input(odd.relation, &nodes, random)?,
        };
        inputs.remove(&input);
        input.fact.values[odd.column] = odd.value;
        inputs.insert(input);
        self.repair(&nodes, inputs, random)
    }

    /// Returns the program's own instance, or one from scratch if that is large or excluded.
    pub(crate) fn original_or_random(&self, seed: u64) -> Option<GeneratedInstance> {
        self.instance(ORIGINAL_SEED)
            .filter(GeneratedInstance::is_small)
            .or_else(|| self.instance(SCRATCH_PERIOD * seed))
    }

    /// Adds many inputs to an instance, and a node if there is room.
    pub(crate) fn enrich(
        &self,
        instance: &GeneratedInstance,
        random: &mut ChaCha8Rng,
    ) -> Option<GeneratedInstance> {
        // Half of the time, the new node is an integer, which sorts before all names, so that
        // guessed invariants cannot rely on the order of the program's own nodes.
        let new_node =
            if random.random_bool(0.5) { Value::Int(0) } else { self.new_nodes[MAX_NODES - 1] };
        let mut nodes = instance.nodes();
        if nodes.len() < MAX_NODES && !nodes.contains(&new_node) {
            nodes.insert(new_node);
        }

        let mut inputs = instance.inputs.clone();
        inputs.extend(self.random_inputs_without_roles(&nodes, random));
        self.repair(&nodes, inputs, random)
    }

    /// Returns a network with this many nodes, or with more if the program needs them.
    fn network(&self, size: usize) -> BTreeSet<Value> {
        let size = size.max(self.roles.len() + self.fixed_nodes.len());
        let candidates = self.program.nodes.iter().chain(&self.new_nodes);
        let optional = candidates.filter(|node| !self.fixed_nodes.contains(node));
        self.fixed_nodes.iter().chain(optional).copied().take(size).collect()
    }
}

/// Makes the new node `twin` resemble `original`: it gets the same inputs, and each fact that
/// mentions the original gets a variant that mentions the twin.
pub(super) fn add_twin_inputs(inputs: &mut BTreeSet<InputFact>, original: Value, twin: Value) {
    let rename = |value: Value| if value == original { twin } else { value };
    for InputFact { node, when, fact } in inputs.clone() {
        let node = rename(node);
        let values = fact.values.iter().copied().map(rename).collect();
        inputs.insert(InputFact { node, when, fact: Fact { relation: fact.relation, values } });
        inputs.insert(InputFact { node, when, fact });
    }
}
