//! Interns the local states of each node.
//!
//! A *local state* consists of the facts that the node carries to its next step, and a *clock*.
//! Static facts are the same in all local states, so they are stored separately.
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
use crate::eval::store::{FactId, FactTable};
use dedalus::program::{NodeId, Program, When};
use rustc_hash::FxHashMap;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::TransitionError;
use search::words::SetInterner;
use semantics::budget::Bound;
use std::collections::BTreeMap;
use std::io;

/// [`SetInterner`] has 31 bits for the mark in which the clock is stored.
const MAX_CLOCK: u64 = (1 << 31) - 1;

/// The local states of one node, and the facts that the program gives to this node.
#[derive(Debug, Default)]
pub(super) struct LocalStateTable {
    static_facts: Vec<FactId>,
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

    /// Each state is a set of *dense numbers*, marked with its clock. Dense numbers count only the
    /// facts that this node has ever carried, because sets of small numbers take less space.
    states: SetInterner,
    dense_by_fact: FxHashMap<FactId, u32>,
    fact_by_dense: Vec<FactId>,
    /// Space for the dense numbers of one state.
    scratch: Vec<u32>,
}

impl LocalStateTable {
    /// Returns a table for each node, and interns the facts of the program.
    pub(super) fn for_all_nodes(program: &Program, facts: &mut FactTable) -> Vec<Self> {
        let mut tables: Vec<Self> = program.nodes.iter().map(|_| Self::default()).collect();
        for given in &program.facts {
            let fact = facts.intern(&given.fact);
            let table = &mut tables[given.node];
            match given.when {
                When::Always => table.static_facts.push(fact),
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
        self.states.mark(local.0)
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

    /// Overwrites `input` with the facts from which an idle step starts.
    pub(super) fn write_input(&mut self, local: LocalId, input: &mut Vec<FactId>) {
        input.clear();
        if self.is_booting(local) {
            input.extend_from_slice(&self.boot_facts);
        }
        input.extend_from_slice(&self.static_facts);
        if let Some(events) = self.events.get(&self.step_number(local)) {
            input.extend_from_slice(events);
        }

        self.scratch.clear();
        self.states.append_members(local.0, &mut self.scratch);
        input.extend(self.scratch.iter().map(|&dense| self.fact_by_dense[dense as usize]));
    }

    /// Returns the state after a step that starts in `local` and keeps the facts `carried`.
    pub(super) fn successor(
        &mut self,
        local: LocalId,
        carried: &[FactId],
    ) -> Result<LocalId, TransitionError> {
        let mut clock = self.step_number(local);
        if self.has_clock() && clock < self.final_clock() {
            clock += 1;
        }
        if clock > MAX_CLOCK {
            return Err(TransitionError::Bound(Bound::States));
        }
        Ok(self.intern(clock as u32, carried))
    }

    fn after_restart(&mut self, local: LocalId, is_durable: impl Fn(FactId) -> bool) -> LocalId {
        self.scratch.clear();
        self.states.append_members(local.0, &mut self.scratch);
        self.scratch.retain(|&dense| is_durable(self.fact_by_dense[dense as usize]));

        let mut clock = u64::from(self.clock(local));
        if self.marks_restarts && !self.is_booting(local) {
            clock += self.final_clock();
        }
        LocalId(self.states.intern_marked(clock as u32, &self.scratch))
    }

    fn intern(&mut self, clock: u32, carried: &[FactId]) -> LocalId {
        self.scratch.clear();
        for &fact in carried {
            let dense = *self.dense_by_fact.entry(fact).or_insert_with(|| {
                self.fact_by_dense.push(fact);
                self.fact_by_dense.len() as u32 - 1
            });
            self.scratch.push(dense);
        }
        self.scratch.sort_unstable();
        LocalId(self.states.intern_marked(clock, &self.scratch))
    }

    pub(super) fn growth(&self) -> usize {
        self.states.growth()
    }

    pub(super) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        writer.put(&self.states)?;
        writer.put(&self.fact_by_dense)
    }

    pub(super) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        self.states = reader.get()?;
        self.fact_by_dense = reader.get()?;
        self.dense_by_fact = self.fact_by_dense.iter().copied().zip(0..).collect();
        Ok(())
    }
}

impl LocalSteps {
    /// Returns the local state before a node's first step, in which it carries no facts.
    pub(crate) fn initial(&mut self, node: NodeId) -> LocalId {
        let table = &mut self.states[node];
        let clock = if table.has_clock() { 1 } else { 0 };
        let nothing_carried = &[];
        table.intern(clock, nothing_carried)
    }

    /// Returns what a restart makes of a local state (semantics §5): the node keeps only durable
    /// facts, and gets its boot facts in the next step.
    pub(crate) fn restarted(&mut self, node: NodeId, local: LocalId) -> LocalId {
        let facts = self.evaluator.facts();
        let is_durable = |fact| self.relation_uses[facts.get(fact).relation].is_durable;
        self.states[node].after_restart(local, is_durable)
    }

    /// Returns whether a `serial` node has just restarted, so that it can only take its idle step.
    ///
    /// [`Self::step`] does not check this. It is up to the caller to deliver nothing.
    #[inline]
    pub(crate) fn is_recovering(&self, node: NodeId, local: LocalId) -> bool {
        let table = &self.states[node];
        table.marks_restarts && table.is_serial && table.is_booting(local)
    }

    /// Returns the [clock](self) of a local state, including the offset for a restart.
    pub(crate) fn clock(&self, node: NodeId, local: LocalId) -> u32 {
        self.states[node].clock(local)
    }

    /// Returns the clock and the carried facts of a local state.
    pub(crate) fn clock_and_facts(&self, node: NodeId, local: LocalId) -> (u32, Vec<FactId>) {
        let table = &self.states[node];
        let members = table.states.members(local.0).into_iter();
        let facts = members.map(|dense| table.fact_by_dense[dense as usize]).collect();
        (table.clock(local), facts)
    }

    /// Returns the local state with this clock and these facts, which can have any order.
    pub(crate) fn intern_local(&mut self, node: NodeId, clock: u32, facts: &[FactId]) -> LocalId {
        self.states[node].intern(clock, facts)
    }
}
