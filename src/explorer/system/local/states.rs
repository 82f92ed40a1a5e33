//! Evaluates local steps with semi-naive joins.

use super::{LocalId, Taken, Watched, boot_facts};
use crate::eval::seminaive::{SemiNaive, StepIds};
use crate::eval::store::FactId;
use crate::system::network::Addressed;
use dedalus::lattice::Lattice;
use dedalus::program::{Fact, NodeId, Program, RelationId, Value, When};
use rustc_hash::FxHashMap;
use search::checkpoint::{Reader, Writer};
use search::sorting::InsertAll;
use search::system::{OutputBounds, OutputSet, Stop};
use search::words::Sets;
use semantics::budget::{Bound, Budget};
use std::collections::{BTreeMap, BTreeSet};
use std::io;

/// The evaluator, and the tables of each node.
#[derive(Debug)]
pub struct RelationalSteps {
    engine: SemiNaive,
    nodes: Vec<Node>,
    watched: Watched,
    /// For each relation, the lattice in which outcomes compare its values. Empty if no column
    /// merges.
    lattices: Vec<Option<Lattice>>,
    input: Vec<FactId>,
    numbers: Vec<u32>,
    outcome: StepIds,
    rules: usize,
    work: usize,
}

#[derive(Debug, Default)]
struct Node {
    always: Vec<FactId>,
    events: BTreeMap<u64, Vec<FactId>>,
    last_event: u64,
    /// The facts that hold again in the first step after a restart. Before that step, the clock is
    /// `last_event + 1` ahead.
    boot: Vec<FactId>,
    states: Sets,
    /// The sets of output facts that occurred so far.
    output_sets: Sets,
    /// The number of each fact that the node has carried, in order of appearance. Local states are
    /// sets of these numbers.
    dense: FxHashMap<FactId, u32>,
    facts: Vec<FactId>,
}

/// The greatest clock. Clocks are stored as marks of 31 bits. No search takes that many steps.
const MAX_CLOCK: u64 = (1 << 31) - 1;

impl Node {
    /// Returns the number of a local state. `numbers` is a buffer.
    fn intern(&mut self, clock: u32, carried: &[FactId], numbers: &mut Vec<u32>) -> LocalId {
        numbers.clear();
        for &fact in carried {
            numbers.push(*self.dense.entry(fact).or_insert_with(|| {
                self.facts.push(fact);
                self.facts.len() as u32 - 1
            }));
        }
        numbers.sort_unstable();
        LocalId(self.states.intern_marked(clock, numbers))
    }
}

impl RelationalSteps {
    pub fn new(program: &Program, budget: &Budget, watched: Watched) -> Self {
        let mut engine = SemiNaive::new(program, budget.clone());
        let mut nodes: Vec<Node> = program.nodes.iter().map(|_| Node::default()).collect();
        for given in &program.facts {
            let id = engine.facts_mut().intern(&given.fact);
            let node = &mut nodes[given.node];
            match given.when {
                When::Always => node.always.push(id),
                When::Step(k) => {
                    node.events.entry(k).or_default().push(id);
                    node.last_event = node.last_event.max(k);
                }
            }
        }
        for (node, table) in program.node_ids().zip(&mut nodes) {
            table.boot = boot_facts(program, node)
                .iter()
                .map(|fact| engine.facts_mut().intern(fact))
                .collect();
            table.last_event = table.last_event.max(u64::from(!table.boot.is_empty()));
        }
        let lattices = program.relations.iter().map(|relation| relation.outcome_lattice().cloned());
        let lattices = if program.merges() { lattices.collect() } else { Vec::new() };
        let input = Vec::new();
        let numbers = Vec::new();
        let rules = program.rules.len();
        RelationalSteps {
            engine,
            nodes,
            watched,
            lattices,
            input,
            numbers,
            outcome: StepIds::default(),
            rules,
            work: 0,
        }
    }

    /// Takes a step. Writes the result into `self.outcome`, and returns the clock.
    fn step(&mut self, node: NodeId, local: LocalId, delivered: &[FactId]) -> Result<u64, Stop> {
        let table = &self.nodes[node];
        let mut clock = u64::from(table.states.mark(local.0));
        self.input.clear();
        if clock > table.last_event + 1 {
            clock -= table.last_event + 1;
            self.input.extend_from_slice(&table.boot);
        }
        self.input.extend_from_slice(&table.always);
        if let Some(due) = table.events.get(&clock) {
            self.input.extend_from_slice(due);
        }
        self.numbers.clear();
        table.states.read(local.0, &mut self.numbers);
        self.input.extend(self.numbers.iter().map(|&dense| table.facts[dense as usize]));
        self.input.extend_from_slice(delivered);
        self.engine.step_into(node, &self.input, &mut self.outcome)?;
        self.work += self.rules + self.outcome.derived.len() + self.outcome.sent.len();
        Ok(clock)
    }

    pub fn output_sets(&mut self, node: NodeId) -> &mut Sets {
        &mut self.nodes[node].output_sets
    }

    pub(super) fn initial(&mut self, node: NodeId) -> LocalId {
        let table = &mut self.nodes[node];
        LocalId(table.states.intern_marked(u32::from(table.last_event > 0), &[]))
    }

    pub(super) fn restarted(&mut self, node: NodeId, local: LocalId) -> LocalId {
        let table = &mut self.nodes[node];
        let facts = self.engine.facts();
        let durable = &self.watched.durable;
        self.numbers.clear();
        table.states.read(local.0, &mut self.numbers);
        let survives =
            |&dense: &u32| durable[facts.get(table.facts[dense as usize]).relation.0 as usize];
        self.numbers.retain(survives);
        let clock = u64::from(table.states.mark(local.0));
        let last = table.last_event + 1;
        let clock = if table.boot.is_empty() || clock > last { clock } else { clock + last };
        LocalId(table.states.intern_marked(clock as u32, &self.numbers))
    }

    pub(super) fn take(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
        taken: &mut Taken,
    ) -> Result<(), Stop> {
        let clock = self.step(node, local, delivered)?;
        let table = &mut self.nodes[node];
        let due = table.last_event > 0 && clock <= table.last_event;
        let next_clock = if due { clock + 1 } else { clock };
        if next_clock > MAX_CLOCK {
            return Err(Stop::Bound(Bound::States));
        }
        taken.next = table.intern(next_clock as u32, &self.outcome.next, &mut self.numbers);
        taken.sent.clear();
        taken.sent.extend(self.outcome.sent.iter().map(|&(to, fact)| Addressed { to, fact }));
        let facts = self.engine.facts();
        let watched = &self.watched;
        let marked = |marks: &[bool], id: FactId| marks[facts.get(id).relation.0 as usize];
        taken.violates_invariant =
            self.outcome.derived.iter().any(|&id| marked(&watched.nevers, id));
        taken.outputs.clear();
        taken
            .outputs
            .extend(self.outcome.derived.iter().filter(|&&id| marked(&watched.outputs, id)));
        taken.observed.clear();
        if !watched.observed.is_empty() {
            let seen = self.outcome.derived.iter().filter(|&&id| marked(&watched.observed, id));
            taken.observed.extend(seen);
        }
        Ok(())
    }

    pub(super) fn derived(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
        facts: &mut Vec<FactId>,
    ) -> Result<(), Stop> {
        self.step(node, local, delivered)?;
        facts.clear();
        facts.extend_from_slice(&self.outcome.derived);
        Ok(())
    }

    pub(super) fn work(&self) -> usize {
        self.work
    }

    pub(super) fn outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<OutputSet, Stop> {
        self.step(node, local, delivered)?;
        let shown =
            |id: &&FactId| self.watched.outputs[self.engine.facts().get(**id).relation.0 as usize];
        self.numbers.clear();
        self.numbers.extend(self.outcome.derived.iter().filter(shown).map(|id| id.0));
        Ok(self.nodes[node].output_sets.intern(&self.numbers))
    }

    pub(super) fn members(&self, node: NodeId, set: OutputSet, facts: &mut Vec<FactId>) {
        facts.clear();
        facts.extend(self.nodes[node].output_sets.members(set).into_iter().map(FactId));
    }

    pub(super) fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        let table = &mut self.nodes[node].output_sets;
        let mut held: FxHashMap<u32, usize> = FxHashMap::default();
        for &set in sets {
            self.numbers.clear();
            table.read(set, &mut self.numbers);
            for &fact in &self.numbers {
                *held.entry(fact).or_default() += 1;
            }
        }
        let mut some: Vec<u32> = held.keys().copied().collect();
        some.sort_unstable();
        let all: Vec<u32> = some.iter().filter(|fact| held[fact] == sets.len()).copied().collect();
        OutputBounds { intersection: table.intern(&all), union: table.intern(&some) }
    }

    pub(super) fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        let bounds = self.output_bounds(node, sets);
        if self.lattices.is_empty() {
            return bounds;
        }
        // The values of each cell, one for each set that has the cell.
        let mut cells: BTreeMap<(RelationId, Vec<Value>), Vec<Value>> = BTreeMap::new();
        let mut facts = Vec::new();
        for &set in sets {
            self.members(node, set, &mut facts);
            for &id in &facts {
                let Fact { relation, values } = self.engine.facts().get(id);
                if let (Some(_), Some((value, cell))) =
                    (&self.lattices[relation.0 as usize], values.split_last())
                {
                    cells.entry((*relation, cell.to_vec())).or_default().push(*value);
                }
            }
        }
        let mut common = Vec::new();
        let mut possible = Vec::new();
        self.members(node, bounds.intersection, &mut common);
        self.members(node, bounds.union, &mut possible);
        let merges =
            |id: &FactId| self.lattices[self.engine.facts().get(*id).relation.0 as usize].is_some();
        common.retain(|id| !merges(id));
        possible.retain(|id| !merges(id));
        for ((relation, cell), values) in cells {
            let lattice = self.lattices[relation.0 as usize]
                .as_ref()
                .expect("a cell of a relation that merges");
            let mut lowest =
                if values.len() == sets.len() { values.first().copied() } else { None };
            lowest = values.iter().fold(lowest, |lowest, &value| lattice.meet(lowest?, value));
            let facts = self.engine.facts_mut();
            let mut intern = |value| facts.intern_row(relation, &[&cell[..], &[value]].concat());
            common.extend(lowest.map(&mut intern));
            let parts: BTreeSet<Value> =
                values.into_iter().flat_map(|value| lattice.parts(value)).insert_all();
            let rises = |part: &Value| lowest.is_none_or(|lowest| !lattice.is_below(*part, lowest));
            possible.extend(parts.into_iter().filter(rises).map(&mut intern));
        }
        let mut intern = |facts: &mut Vec<FactId>| {
            facts.sort_unstable();
            let numbers: Vec<u32> = facts.iter().map(|id| id.0).collect();
            self.nodes[node].output_sets.intern(&numbers)
        };
        OutputBounds { intersection: intern(&mut common), union: intern(&mut possible) }
    }

    pub(super) fn clock(&self, node: NodeId, local: LocalId) -> u32 {
        self.nodes[node].states.mark(local.0)
    }

    pub(super) fn contents(&self, node: NodeId, local: LocalId) -> (u32, Vec<FactId>) {
        let table = &self.nodes[node];
        let facts =
            table.states.members(local.0).into_iter().map(|dense| table.facts[dense as usize]);
        (table.states.mark(local.0), facts.collect())
    }

    pub(super) fn local_with(&mut self, node: NodeId, clock: u32, facts: &[FactId]) -> LocalId {
        self.nodes[node].intern(clock, facts, &mut self.numbers)
    }

    pub(super) fn fact_id(&mut self, fact: &Fact) -> FactId {
        self.engine.facts_mut().intern(fact)
    }

    pub(super) fn fact(&self, id: FactId) -> &Fact {
        self.engine.facts().get(id)
    }

    pub(super) fn save(&self, to: &mut Writer) -> io::Result<()> {
        let facts = self.engine.facts();
        to.put(&facts.len())?;
        for id in 0..facts.len() as u32 {
            let fact = facts.get(FactId(id));
            let mut words = Vec::new();
            for value in &fact.values {
                value.encode(&mut words);
            }
            to.put(&(fact.relation.0, fact.values.len(), words))?;
        }
        for node in &self.nodes {
            to.put(&node.states)?;
            to.put(&node.facts)?;
        }
        Ok(())
    }

    pub(super) fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        // The facts of the program are already there, with the same numbers.
        for _ in 0..from.get::<usize>()? {
            let (relation, count, words): (u32, usize, Vec<u64>) = from.get()?;
            let mut words = words.into_iter();
            let values: Option<Box<[Value]>> =
                (0..count).map(|_| Value::decode(&mut words)).collect();
            let values = values.ok_or_else(|| io::Error::from(io::ErrorKind::InvalidData))?;
            let fact = Fact { relation: RelationId(relation), values };
            self.engine.facts_mut().intern(&fact);
        }
        for node in &mut self.nodes {
            node.states = from.get()?;
            node.facts = from.get()?;
            node.dense = node.facts.iter().copied().zip(0..).collect();
        }
        Ok(())
    }

    pub(super) fn growth(&self) -> usize {
        self.nodes.iter().map(|node| node.states.growth() + node.output_sets.growth()).sum()
    }
}
