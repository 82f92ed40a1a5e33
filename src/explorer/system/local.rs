//! Local steps: what a node does when some facts are delivered to it.
//!
//! The input of a local step is a local state and a set of delivered facts. The result is the next
//! local state, the facts sent, and D: the set of all facts that hold in the step (semantics §2).
//! Results are remembered. Nodes interact only through messages, so there are far fewer local steps
//! than transitions, and most are needed more than once.
//!
//! A local state contains the facts that the node carries to its next step. While events are still
//! due, it also contains a clock: the number of the next step, up to one past the last event.
//! Static facts are the same in all local states, so they are stored separately.

mod relational;
mod shown;

use super::cache::Cache;
use crate::eval::store::FactId;
use crate::system::network::Addressed;
use bytemuck::cast_slice;
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleId};
use relational::RelationalSteps;
use rustc_hash::FxHashMap;
use search::checkpoint::{Reader, Writer};
use search::system::{OutputBounds, OutputSet, Stop};
use search::words::Lists;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
pub use shown::Observation;
use std::io;

dedalus::define_id! {
    /// Identifies a local state. Each node has its own numbering.
    pub struct LocalId;
}

/// What determines a local step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct StepKey {
    pub node: NodeId,
    pub local: LocalId,
    /// The number of the set of delivered facts.
    pub inbox: u32,
}

/// The effects of a local step on the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Moved {
    /// The number of the node's next local state.
    pub next: LocalId,
    /// The number of the set of sent facts. 0 is the empty set. See [`LocalSteps::sent`].
    pub sent: u32,
    /// What snapshots show of the node after the step, as a snapshot word ([`shown`]). 0 if there
    /// are no observers.
    pub snapshot: u32,
    /// The number of the set of facts that history rules read in the step.
    pub recorded: u32,
    /// Whether a `never` relation holds in the step.
    pub violates_invariant: bool,
}

/// For each relation, whether its facts in D are needed, and for what.
#[derive(Debug, Clone, Default)]
struct Watched {
    outputs: Vec<bool>,
    observed: Vec<bool>,
    nevers: Vec<bool>,
    durable: Vec<bool>,
}

/// The facts that hold in the first step of a node after a restart. Empty if no node can restart.
fn boot_facts(program: &Program, node: NodeId) -> Vec<Fact> {
    if program.faults.restarts > 0 { program.boot_facts(node) } else { Vec::new() }
}

/// The result of a step, as an evaluator reports it.
#[derive(Debug, Default)]
struct Taken {
    next: LocalId,
    /// The facts sent, with their addressees, sorted.
    sent: Vec<Addressed>,
    violates_invariant: bool,
    /// The facts that observers read, sorted. Empty if there are no observers.
    observed: Vec<FactId>,
    /// The output facts, sorted.
    outputs: Vec<FactId>,
}

/// The local steps of one program. They are evaluated when they are needed.
#[derive(Debug)]
pub struct LocalSteps {
    steps: RelationalSteps,
    sends: Lists<Addressed>,
    snapshots: Lists<FactId>,
    observes: bool,
    observation: Observation,
    /// The results of [`Self::idle_snapshot`].
    idle_snapshots: Cache<(NodeId, LocalId), u32>,
    /// Recent idle steps that were evaluated for a snapshot, by node and local state. A search is
    /// about to take them.
    idle_steps: FxHashMap<(NodeId, LocalId), Taken>,
    /// The results of [`Self::moved`].
    memo: Cache<StepKey, Moved>,
    /// The timers that a rule may set at another node, each with this rule.
    misplaced: Vec<(RelationId, RuleId)>,
    taken: Taken,
    /// The number of local steps evaluated.
    pub evaluated: u64,
}

impl LocalSteps {
    /// Creates the local steps of `program`.
    pub fn new(program: &Program, budget: &Budget) -> Self {
        let observation = Observation::of(program).unwrap_or_default();
        let mark = |relations: &mut dyn Iterator<Item = RelationId>| {
            let mut marks = vec![false; program.relations.len()];
            for relation in relations {
                marks[relation.0 as usize] = true;
            }
            marks
        };
        let local = |relation: &RelationId| !program.relation(*relation).observer;
        let watched = Watched {
            outputs: mark(&mut program.outputs.iter().copied()),
            nevers: mark(&mut program.nevers().filter(local)),
            observed: observation.relations(),
            durable: mark(&mut program.durable.iter().copied()),
        };
        let observes = !watched.observed.is_empty();
        let steps = RelationalSteps::new(program, budget, watched);
        LocalSteps {
            steps,
            sends: Lists::default(),
            snapshots: Lists::default(),
            observes,
            observation,
            idle_snapshots: Cache::default(),
            idle_steps: FxHashMap::default(),
            memo: Cache::default(),
            misplaced: (program.environment.timers.iter())
                .filter_map(|&timer| Some((timer, program.misplacing_rule(timer)?)))
                .collect(),
            taken: Taken::default(),
            evaluated: 0,
        }
    }

    /// Returns the number of the local state in which a node starts: it carries no facts, and takes
    /// its first step next.
    pub fn initial(&mut self, node: NodeId) -> LocalId {
        self.steps.initial(node)
    }

    /// Returns the local state in which a node takes its next step if it restarts after a step that
    /// led to `local` (semantics §5). The node keeps only durable facts. In the next step, its `@1`
    /// facts of derived relations hold again, except those of durable relations.
    pub fn restarted(&mut self, node: NodeId, local: LocalId) -> LocalId {
        self.steps.restarted(node, local)
    }

    /// Returns the number of the snapshot with these facts, which must be sorted.
    pub fn snapshot_of(&mut self, facts: &[FactId]) -> u32 {
        self.snapshots.intern(facts)
    }

    /// The number of rules and facts in all steps that were evaluated with joins.
    pub fn work(&self) -> usize {
        self.steps.work()
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        self.steps.growth() + self.sends.growth() + self.snapshots.growth()
    }

    /// Returns the number of a fact. A new fact gets the next number.
    pub fn fact_id(&mut self, fact: &Fact) -> FactId {
        self.steps.fact_id(fact)
    }

    /// The fact with this number.
    pub fn fact(&self, id: FactId) -> &Fact {
        self.steps.fact(id)
    }

    /// Returns the clock of a local state.
    pub(crate) fn clock(&self, node: NodeId, local: LocalId) -> u32 {
        self.steps.clock(node, local)
    }

    /// Returns the clock and the facts of a local state.
    pub(crate) fn carried(&self, node: NodeId, local: LocalId) -> (u32, Vec<FactId>) {
        self.steps.contents(node, local)
    }

    /// Returns the number of the local state with this clock and these facts.
    pub(crate) fn local_with(&mut self, node: NodeId, clock: u32, facts: &[FactId]) -> LocalId {
        self.steps.local_with(node, clock, facts)
    }

    /// Returns the facts in a set of sent facts, with their addressees, sorted.
    pub fn sent(&self, sent: u32) -> &[Addressed] {
        self.sends.get(sent)
    }

    /// The facts of a snapshot, sorted.
    pub fn snapshot(&self, snapshot: u32) -> &[FactId] {
        self.snapshots.get(snapshot)
    }

    /// Takes the step of `node` from the local state `local`, with the facts `delivered`. `inbox`
    /// is the number of this set of facts. The result may be remembered from an earlier call.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    #[inline(always)]
    pub fn moved(
        &mut self,
        node: NodeId,
        local: LocalId,
        inbox: u32,
        delivered: &[FactId],
    ) -> Result<Moved, Stop> {
        if let Some(moved) = self.memo.get(StepKey { node, local, inbox }) {
            return Ok(moved);
        }
        self.evaluated += 1;
        let moved = self.moved_anew(node, local, delivered)?;
        Ok(self.memo.put(StepKey { node, local, inbox }, moved))
    }

    /// Like [`Self::moved`], but always evaluates the step. The step is neither remembered nor
    /// counted in the statistics.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    #[inline(always)]
    pub fn moved_anew(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<Moved, Stop> {
        match delivered.is_empty().then(|| self.idle_steps.remove(&(node, local))).flatten() {
            Some(idle) => self.taken = idle,
            None => self.steps.take(node, local, delivered, &mut self.taken)?,
        }
        if !self.misplaced.is_empty() {
            self.check_timers(node)?;
        }
        let mut moved = self.number_taken();
        if self.observes {
            moved.recorded = self.recorded_facts();
            moved.snapshot = self.snapshot_after(node, local)?;
        }
        Ok(moved)
    }

    /// Fails if the step in `self.taken` sets a timer at another node.
    fn check_timers(&self, node: NodeId) -> Result<(), Stop> {
        let to_others = self.taken.sent.iter().filter(|&&Addressed { to, .. }| to != node);
        let mut relations = to_others.map(|&Addressed { fact, .. }| self.fact(fact).relation);
        let found = relations
            .find_map(|relation| self.misplaced.iter().find(|(timer, _)| *timer == relation));
        found.map_or(Ok(()), |&(_, rule)| {
            Err(Stop::RuntimeError { rule, error: RuntimeError::TimerElsewhere })
        })
    }

    /// Returns the number of a set of sent facts. They must be as [`Self::sent`] returns them.
    pub fn number_sent(&mut self, sent: &[Addressed]) -> u32 {
        self.sends.intern(sent)
    }

    #[inline(always)]
    fn number_taken(&mut self) -> Moved {
        let sent = if self.taken.sent.is_empty() { 0 } else { self.sends.intern(&self.taken.sent) };
        Moved {
            next: self.taken.next,
            sent,
            violates_invariant: self.taken.violates_invariant,
            ..Moved::default()
        }
    }

    /// Returns D of a step, sorted. The step is always evaluated, because only the analysis after a
    /// search needs this.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn derived(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<Vec<FactId>, Stop> {
        let mut facts = Vec::new();
        self.steps.derived(node, local, delivered, &mut facts)?;
        Ok(facts)
    }

    /// Returns the set of output facts that hold in a step. Each node has its own numbering of
    /// these sets. The step is always evaluated.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<OutputSet, Stop> {
        self.steps.outputs(node, local, delivered)
    }

    /// Writes the facts of a set of output facts into `facts`, sorted. `facts` is cleared first.
    pub fn members(&self, node: NodeId, set: OutputSet, facts: &mut Vec<FactId>) {
        self.steps.members(node, set, facts);
    }

    /// Returns the intersection and the union of sets of output facts. There must be at least one
    /// set.
    pub fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.output_bounds(node, sets)
    }

    /// See [`search::system::Outcomes::common_outputs`].
    pub fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.common_outputs(node, sets)
    }

    /// The output facts of the step that [`Self::moved_anew`] has just taken, sorted.
    pub(crate) fn latest_outputs(&self) -> &[FactId] {
        &self.taken.outputs
    }

    /// Like [`Self::common_outputs`], with sorted facts instead of numbers. Returns the
    /// intersection and the union.
    pub(crate) fn common_facts(&mut self, node: NodeId, sets: &[Vec<FactId>]) -> [Vec<FactId>; 2] {
        let sets: Vec<OutputSet> = sets
            .iter()
            .map(|facts| self.steps.output_sets(node).intern(cast_slice(facts)))
            .collect();
        let OutputBounds { intersection, union } = self.common_outputs(node, &sets);
        [intersection, union]
            .map(|set| self.steps.output_sets(node).members(set).into_iter().map(FactId).collect())
    }

    /// Saves the tables whose numbers occur in states.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.steps.save(to)?;
        to.put(&self.snapshots)
    }

    /// Restores what [`Self::save`] wrote. These local steps must be new, and belong to the same
    /// program.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.steps.restore(from)?;
        self.snapshots = from.get()?;
        Ok(())
    }

    /// Forgets all remembered steps. They are evaluated again if they are needed.
    pub fn forget(&mut self) {
        self.memo = Cache::default();
        self.idle_snapshots = Cache::default();
    }
}
