//! Interns the local states of each node.
//!
//! A *local state* consists of the facts that the node carries to its next step, and a *clock*.
//! The facts are stored as one interned set for each relation, in the form that the evaluator reads
//! and writes. Static facts are the same in all local states, so only the evaluator has them.
//!
//! The clock says which events, such as `start()@2`, are still to come. It is the number of the
//! next step, but stops at one past the last event, so that it cannot make the state space
//! infinite. With that event, it reads 1, 2, 3, 3, and so on.
//!
//! In the first step after a restart, the node also gets its *boot facts*: `restarted()`, and the
//! `@1` facts of derived relations that are not durable. To mark this step, a restart adds the
//! value at which the clock stops. In the example that is 3, so 5 stands for step 2 right after a
//! restart. A `serial` node gets this mark even without boot facts, because it is then
//! *recovering*: its next step must be idle (semantics §5). If a node has no events and needs no
//! mark, its clock is always 0.

use super::{LocalId, LocalSteps};
use crate::Inline;
use crate::eval::dataflow::Dataflow;
use crate::eval::store::{EMPTY_SET, FactId, SetId};
use bytemuck::cast_slice;
use dedalus::program::{NodeId, Program, RelationId, When};
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::TransitionError;
use search::words::{SliceInterner, equal};
use semantics::budget::Bound;
use std::collections::BTreeMap;
use std::io;

/// This leaves room in a word for the offset that marks a restart.
const MAX_CLOCK: u64 = (1 << 31) - 1;

/// The local states of one node, and the events that the program gives to this node.
#[derive(Debug, Default)]
pub(super) struct LocalStateTable {
    /// By step number.
    events: BTreeMap<u64, Vec<FactId>>,
    /// The last step with an event, or 0 if the node needs no clock. With `marks_restarts` it needs
    /// one, so this is at least 1.
    last_event: u64,
    /// Empty if no restarts are allowed.
    boot_facts: Vec<FactId>,
    /// Whether the clock shows that the node has just restarted.
    marks_restarts: bool,
    is_serial: bool,

    /// Each state is its clock, followed by a set for each of the [carried
    /// relations](Dataflow::carried_relations).
    states: SliceInterner,
    /// Space for one state.
    scratch: Vec<u32>,
}

impl LocalStateTable {
    /// Returns a table for each node, and hands the static facts of the program to the evaluator.
    pub(super) fn for_all_nodes(program: &Program, evaluator: &mut Dataflow) -> Vec<Self> {
        let mut tables: Vec<Self> = program.nodes.iter().map(|_| Self::default()).collect();
        let mut static_facts = vec![Vec::new(); tables.len()];
        let facts = evaluator.facts_mut();
        for given in &program.facts {
            let fact = facts.intern(&given.fact);
            let table = &mut tables[given.node];
            match given.when {
                When::Always => static_facts[given.node].push(fact),
                When::Step(step) => {
                    table.events.entry(step).or_default().push(fact);
                    table.last_event = table.last_event.max(step);
                }
            }
        }

        if program.faults.restarts > 0 {
            for (node, table) in NodeId::enumerate(&mut tables) {
                for fact in program.boot_facts(node) {
                    table.boot_facts.push(facts.intern(&fact));
                }
                table.is_serial = program.is_serial(node);
                table.marks_restarts = program.faults.allow_at(node) && program.has_boot_step(node);
                if table.marks_restarts {
                    table.last_event = table.last_event.max(1);
                }
            }
        }

        for (node, facts) in NodeId::enumerate(static_facts) {
            evaluator.set_static_facts(node, facts);
        }
        tables
    }

    fn has_clock(&self) -> bool {
        self.last_event > 0
    }

    /// The value at which the clock stops, which is also the offset that marks a restart.
    fn final_clock(&self) -> u64 {
        self.last_event + 1
    }

    fn clock(&self, local: LocalId) -> u32 {
        self.states.get(local.0)[0]
    }

    /// The set of each carried relation in a local state.
    #[inline]
    pub(super) fn carried(&self, local: LocalId) -> &[SetId] {
        cast_slice(&self.states.get(local.0)[1..])
    }

    /// Whether the clock has the mark of a restart, so that the next step gets the boot facts.
    fn is_booting(&self, local: LocalId) -> bool {
        u64::from(self.clock(local)) > self.final_clock()
    }

    /// The clock without the offset for a restart.
    fn step_number(&self, local: LocalId) -> u64 {
        let clock = u64::from(self.clock(local));
        if self.is_booting(local) { clock - self.final_clock() } else { clock }
    }

    /// Iterates over the boot facts and the events of the next step from a local state.
    pub(super) fn events(&self, local: LocalId) -> impl Iterator<Item = FactId> {
        let boot_facts = if self.is_booting(local) { &self.boot_facts[..] } else { &[] };
        let events = self.events.get(&self.step_number(local)).map_or(&[][..], Vec::as_slice);
        boot_facts.iter().chain(events).copied()
    }

    /// Returns the state after a step that starts in `local` and keeps the sets `carried`.
    pub(super) fn successor(
        &mut self,
        local: LocalId,
        carried: impl Iterator<Item = SetId>,
    ) -> Result<LocalId, TransitionError> {
        let mut clock = self.step_number(local);
        if self.has_clock() && clock < self.final_clock() {
            clock += 1;
        }
        if clock > MAX_CLOCK {
            return Err(TransitionError::Bound(Bound::States));
        }

        // Many steps change nothing, and noticing that is cheaper than a lookup.
        self.write_scratch(clock as u32, carried);
        if equal(&self.scratch, self.states.get(local.0)) {
            return Ok(local);
        }
        Ok(LocalId(self.states.intern(&self.scratch)))
    }

    /// `is_durable` has an entry for each carried relation.
    fn after_restart(&mut self, local: LocalId, is_durable: &[bool]) -> LocalId {
        let surviving = |(&set, &is_durable)| if is_durable { set } else { EMPTY_SET };
        let sets = Inline::from_iter(self.carried(local).iter().zip(is_durable).map(surviving));

        let mut clock = u64::from(self.clock(local));
        if self.marks_restarts && !self.is_booting(local) {
            clock += self.final_clock();
        }
        self.intern(clock as u32, &sets)
    }

    fn intern(&mut self, clock: u32, carried: &[SetId]) -> LocalId {
        self.write_scratch(clock, carried.iter().copied());
        LocalId(self.states.intern(&self.scratch))
    }

    #[inline]
    fn write_scratch(&mut self, clock: u32, carried: impl Iterator<Item = SetId>) {
        self.scratch.clear();
        self.scratch.push(clock);
        self.scratch.extend(carried.map(|set| set.0));
    }

    pub(super) fn growth(&self) -> usize {
        self.states.growth()
    }

    pub(super) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        writer.put(&self.states)
    }

    pub(super) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        self.states = reader.get()?;
        Ok(())
    }
}

impl LocalSteps {
    /// Returns the local state before a node's first step, in which it carries no facts.
    pub fn initial(&mut self, node: NodeId) -> LocalId {
        let clock = if self.states[node].has_clock() { 1 } else { 0 };
        let nothing_carried =
            Inline::from_iter(std::iter::repeat_n(EMPTY_SET, self.is_durable.len()));
        self.states[node].intern(clock, &nothing_carried)
    }

    /// Returns what a restart makes of a local state (semantics §5): the node keeps only durable
    /// facts, and gets its boot facts in the next step.
    pub fn restarted(&mut self, node: NodeId, local: LocalId) -> LocalId {
        let restarted = self.states[node].after_restart(local, &self.is_durable);
        self.apply_windows_to_restart(node, local, restarted)
    }

    /// Returns whether a carried relation is durable.
    pub(super) fn survives_restart(&self, relation: RelationId) -> bool {
        self.is_durable[self.position_of(relation)]
    }

    /// Returns whether a `serial` node has just restarted, so that it can only take its idle step.
    ///
    /// [`Self::step`] does not check this. It is up to the caller to deliver nothing.
    #[inline]
    pub fn is_recovering(&self, node: NodeId, local: LocalId) -> bool {
        let table = &self.states[node];
        table.marks_restarts && table.is_serial && table.is_booting(local)
    }

    /// Returns the [clock](self) of a local state, including the offset for a restart.
    pub fn clock(&self, node: NodeId, local: LocalId) -> u32 {
        self.states[node].clock(local)
    }

    /// The set of each [carried relation](Dataflow::carried_relations) in a local state.
    pub(crate) fn carried(&self, node: NodeId, local: LocalId) -> &[SetId] {
        self.states[node].carried(local)
    }

    /// The facts of a set, sorted.
    pub(crate) fn set(&self, set: SetId) -> &[FactId] {
        self.evaluator.sets().get(set)
    }

    /// Returns the clock and the carried facts of a local state.
    pub fn clock_and_facts(&self, node: NodeId, local: LocalId) -> (u32, Vec<FactId>) {
        let table = &self.states[node];
        let sets = table.carried(local).iter();
        let facts = sets.flat_map(|&set| self.set(set)).copied().collect();
        (table.clock(local), facts)
    }

    /// The facts of one carried relation in a local state, sorted.
    pub fn carried_facts(&self, node: NodeId, local: LocalId, relation: RelationId) -> &[FactId] {
        self.set(self.carried_set(node, local, relation))
    }

    /// The same facts, as an interned set.
    pub(super) fn carried_set(&self, node: NodeId, local: LocalId, relation: RelationId) -> SetId {
        self.carried(node, local)[self.position_of(relation)]
    }

    /// The facts of one carried relation that the latest step of a node keeps, sorted.
    pub(super) fn latest_carried(&self, node: NodeId, relation: RelationId) -> &[FactId] {
        let set = self.evaluator.latest(node).carried().nth(self.position_of(relation));
        self.set(set.unwrap_or(EMPTY_SET))
    }

    /// Returns a local state like `local`, in which one carried relation has those of these sorted
    /// facts that have not [expired](super::windows).
    pub fn with_carried_facts(
        &mut self,
        node: NodeId,
        local: LocalId,
        relation: RelationId,
        facts: &[FactId],
    ) -> LocalId {
        let changed = self.replace_carried(node, local, relation, facts);
        self.apply_windows(node, local, changed)
    }

    /// Like [`Self::with_carried_facts`], but keeps all facts.
    pub(super) fn replace_carried(
        &mut self,
        node: NodeId,
        local: LocalId,
        relation: RelationId,
        facts: &[FactId],
    ) -> LocalId {
        let mut sets = Inline::from(self.carried(node, local));
        sets[self.position_of(relation)] = self.intern_set(facts);
        let table = &mut self.states[node];
        table.intern(table.clock(local), &sets)
    }

    /// Returns the image of a local state of `node` as a state of the node `image`, given the image
    /// of each of its sets.
    pub(crate) fn renamed_local(
        &mut self,
        [node, image]: [NodeId; 2],
        local: LocalId,
        mut set_image: impl FnMut(&mut Self, SetId) -> SetId,
    ) -> LocalId {
        let mut sets = Inline::from(self.carried(node, local));
        for set in sets.iter_mut().filter(|set| **set != EMPTY_SET) {
            *set = set_image(self, *set);
        }
        let clock = self.clock(node, local);
        self.states[image].intern(clock, &sets)
    }

    /// Returns the number of the set with these sorted facts.
    pub(crate) fn intern_set(&mut self, facts: &[FactId]) -> SetId {
        self.evaluator.sets_mut().intern(facts)
    }

    fn position_of(&self, relation: RelationId) -> usize {
        let position = self.evaluator.carried_relations().binary_search(&relation);
        position.expect("internal error: a state with a relation that is not carried")
    }
}
