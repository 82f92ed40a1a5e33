//! Local steps: what a node does when some facts are delivered to it.
//!
//! The input of a local step is a local state and a set of delivered facts. The result is the next local state, the
//! facts sent, and D: the set of all facts that hold in the step (semantics §2). Results are remembered. Nodes
//! interact only through messages, so there are far fewer local steps than transitions, and most are needed more than
//! once.
//!
//! A local state contains the facts that the node carries to its next step. While events are still due, it also
//! contains a clock: the number of the next step, up to one past the last event. Static facts are the same in all
//! local states, so they are stored separately.
//!
//! There are two evaluators. If the program can be grounded, steps are evaluated on bits ([`ground`]). Otherwise,
//! they are evaluated with semi-naive joins ([`relational`]). Both give the same results as the reference evaluator,
//! and code outside this module cannot tell them apart.

mod ground;
mod memo;
mod relational;
mod shown;

use super::cache::Cache;
use crate::eval::ground::Ground;
use crate::eval::store::FactId;
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleId};
pub use ground::GroundSteps;
use memo::Memo;
use relational::RelationalSteps;
use search::checkpoint::{Reader, Writer};
use search::system::{OutputBounds, OutputSet, Stop};
use search::words::{SharedSlices, Slices};
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
pub(crate) use shown::Observation;
use std::io;

/// The effects of a local step on the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Moved {
    /// The number of the node's next local state.
    pub next: u32,
    /// The number of the set of sent facts. 0 is the empty set. See [`LocalSteps::sent`].
    pub sent: u32,
    /// What snapshots show of the node after the step, as a snapshot word ([`shown`]). 0 if there are no observers.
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
    next: u32,
    /// The facts sent, as alternating addressees and facts, sorted.
    sent: Vec<u32>,
    violates_invariant: bool,
    /// The facts that observers read, sorted. Empty if there are no observers.
    observed: Vec<u32>,
}

/// An evaluator, with its tables of local states and facts.
trait NodeSteps: std::fmt::Debug + Send + Sync {
    /// Returns the local state in which a node starts: it carries no facts, and takes its first step next.
    fn initial(&mut self, node: u32) -> u32;

    /// Returns the local state after a restart: it carries only durable facts, and the next step also has the facts
    /// with which the node boots.
    fn restarted(&mut self, node: u32, local: u32) -> u32;

    fn take(&mut self, node: u32, local: u32, delivered: &[u32], taken: &mut Taken) -> Result<(), Stop>;

    /// Writes D of a step into `facts`, sorted. `facts` is cleared first.
    fn derived(&mut self, node: u32, local: u32, delivered: &[u32], facts: &mut Vec<FactId>) -> Result<(), Stop>;

    /// Returns the set of output facts that hold in a step. Each node has its own numbering of these sets.
    fn outputs(&mut self, node: u32, local: u32, delivered: &[u32]) -> Result<OutputSet, Stop>;

    /// Writes the facts of a set of output facts into `facts`, sorted. `facts` is cleared first.
    fn members(&self, node: u32, set: OutputSet, facts: &mut Vec<FactId>);

    /// Returns the intersection and the union of sets of output facts. There must be at least one set.
    fn output_bounds(&mut self, node: u32, sets: &[OutputSet]) -> OutputBounds;

    /// See [`search::system::Outcomes::common_outputs`].
    fn common_outputs(&mut self, node: u32, sets: &[OutputSet]) -> OutputBounds {
        self.output_bounds(node, sets)
    }

    /// Whether a node in local state `local` carries a fact, or a fact of the same cell with a greater value. Only the
    /// relational evaluator supports this.
    fn carries(&self, node: u32, local: u32, fact: FactId) -> bool {
        let _ = (node, local, fact);
        unreachable!("internal error: this evaluator has its own way to find absorbed messages");
    }

    /// Returns the clock and the facts of a local state.
    fn contents(&self, node: u32, local: u32) -> (u32, Vec<FactId>);

    /// The inverse of [`Self::contents`]. Only the relational evaluator supports this.
    fn local_with(&mut self, node: u32, clock: u32, facts: &[FactId]) -> u32 {
        let _ = (node, clock, facts);
        unreachable!("internal error: this evaluator has its own way to rename local states");
    }

    fn fact_id(&mut self, fact: &Fact) -> FactId;

    fn known_id(&self, fact: &Fact) -> Option<FactId>;

    fn fact(&self, id: FactId) -> &Fact;

    /// The number of rules and facts in all steps that were evaluated with joins.
    fn work(&self) -> usize {
        0
    }

    /// Returns `self` if this is the bit evaluator.
    fn ground(&self) -> Option<&GroundSteps> {
        None
    }

    fn ground_mut(&mut self) -> Option<&mut GroundSteps> {
        None
    }

    fn save(&self, to: &mut Writer) -> io::Result<()>;

    fn restore(&mut self, from: &mut Reader) -> io::Result<()>;

    fn growth(&self) -> usize;
}

/// The local steps of one program. They are evaluated when they are needed.
#[derive(Debug)]
pub struct LocalSteps {
    steps: Box<dyn NodeSteps>,
    sends: Slices,
    snapshots: SharedSlices,
    observes: bool,
    observation: Observation,
    /// The results of [`Self::idle_snapshot`].
    idle_snapshots: Cache<2, u32>,
    memo: Memo,
    nodes: usize,
    /// The timers that a rule may set at another node, each with this rule.
    misplaced: Vec<(RelationId, RuleId)>,
    taken: Taken,
    /// The number of local steps evaluated.
    pub evaluated: u64,
}

impl LocalSteps {
    /// Creates the local steps of `program`. `ground` contains its ground rules, if it could be grounded.
    pub fn new(program: &Program, ground: Option<Ground>, budget: &Budget) -> Self {
        let observation = Observation::of(program).unwrap_or_default();
        let mark = |relations: &mut dyn Iterator<Item = RelationId>| {
            let mut marks = vec![false; program.relations.len()];
            relations.for_each(|relation| marks[relation.0 as usize] = true);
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
        let steps: Box<dyn NodeSteps> = match ground {
            Some(ground) => Box::new(GroundSteps::new(program, ground, &watched, &budget.threads)),
            None => Box::new(RelationalSteps::new(program, budget, watched)),
        };
        let mut sends = Slices::default();
        sends.intern(&[]);
        let snapshots = SharedSlices::new(&[], &budget.threads);
        LocalSteps {
            steps,
            sends,
            snapshots,
            observes,
            observation,
            idle_snapshots: Cache::default(),
            memo: Memo::new(program.nodes.len()),
            nodes: program.nodes.len(),
            misplaced: (program.environment.timers.iter())
                .filter_map(|&timer| Some((timer, program.misplacing_rule(timer)?)))
                .collect(),
            taken: Taken::default(),
            evaluated: 0,
        }
    }

    /// Returns a copy that shares the tables of local states, snapshots and sets of output facts.
    ///
    /// Returns `None` if the program could not be grounded. Its facts are numbered during the search, and their numbers
    /// determine the order of choices.
    pub fn fork(&self) -> Option<Self> {
        Some(LocalSteps {
            steps: Box::new(self.ground()?.clone()),
            sends: self.sends.clone(),
            snapshots: self.snapshots.clone(),
            observation: self.observation.clone(),
            idle_snapshots: Cache::default(),
            memo: Memo::new(self.nodes),
            misplaced: self.misplaced.clone(),
            taken: Taken::default(),
            ..*self
        })
    }

    /// Returns the number of the local state in which a node starts: it carries no facts, and takes its first step
    /// next.
    pub fn initial(&mut self, node: u32) -> u32 {
        self.steps.initial(node)
    }

    /// Returns the local state in which a node takes its next step if it restarts after a step that led to `local`
    /// (semantics §5). The node keeps only durable facts. In the next step, its `@1` facts of derived relations hold
    /// again, except those of durable relations.
    pub fn restarted(&mut self, node: u32, local: u32) -> u32 {
        self.steps.restarted(node, local)
    }

    /// The grounded program and its local states.
    ///
    /// # Panics
    /// Panics if the program could not be grounded.
    pub fn grounded(&mut self) -> &mut GroundSteps {
        self.steps.ground_mut().expect("internal error: the program is not grounded")
    }

    /// Returns the number of the snapshot with these facts, which must be sorted.
    pub fn snapshot_of(&mut self, facts: &[u32]) -> u32 {
        self.snapshots.intern(facts)
    }

    /// The grounded program and its local states. `None` if the program could not be grounded.
    pub fn ground(&self) -> Option<&GroundSteps> {
        self.steps.ground()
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

    /// Returns the number of a fact, if it has one.
    pub fn known_id(&self, fact: &Fact) -> Option<FactId> {
        self.steps.known_id(fact)
    }

    /// The fact with this number.
    pub fn fact(&self, id: FactId) -> &Fact {
        self.steps.fact(id)
    }

    /// Whether a node in local state `local` carries a fact, or a fact of the same cell with a greater value.
    ///
    /// # Panics
    /// Panics if the program could be grounded.
    pub fn carries(&self, node: u32, local: u32, fact: FactId) -> bool {
        self.steps.carries(node, local, fact)
    }

    /// Returns the clock and the facts of a local state.
    pub(crate) fn carried(&self, node: u32, local: u32) -> (u32, Vec<FactId>) {
        self.steps.contents(node, local)
    }

    /// Returns the number of the local state with this clock and these facts. The program must not be grounded.
    pub(crate) fn local_with(&mut self, node: u32, clock: u32, facts: &[FactId]) -> u32 {
        self.steps.local_with(node, clock, facts)
    }

    /// Returns the facts in a set of sent facts, as alternating addressees and facts, sorted.
    pub fn sent(&self, sent: u32) -> &[u32] {
        self.sends.get(sent)
    }

    /// The facts of a snapshot, sorted.
    pub fn snapshot(&self, snapshot: u32) -> &[u32] {
        self.snapshots.get(snapshot)
    }

    /// Takes the step of `node` from the local state `local`, with the facts `delivered`. `inbox` is the number of
    /// this set of facts. The result may be remembered from an earlier call.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    #[inline(always)]
    pub fn moved(&mut self, node: u32, local: u32, inbox: u32, delivered: &[u32]) -> Result<Moved, Stop> {
        self.moved_with([node, local, inbox], || delivered)
    }

    /// Like [`Self::moved`], but asks for the delivered facts only if the step is not remembered.
    #[inline(always)]
    pub(super) fn moved_with<'d>(
        &mut self,
        key @ [node, local, _]: [u32; 3],
        delivered: impl FnOnce() -> &'d [u32],
    ) -> Result<Moved, Stop> {
        if let Some(moved) = self.memo.get(key) {
            return Ok(moved);
        }
        self.evaluated += 1;
        let moved = self.moved_anew(node, local, delivered())?;
        self.memo.put(key, moved);
        Ok(moved)
    }

    /// Like [`Self::moved`], but always evaluates the step. The step is neither remembered nor counted in the
    /// statistics.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    #[inline(always)]
    pub fn moved_anew(&mut self, node: u32, local: u32, delivered: &[u32]) -> Result<Moved, Stop> {
        self.steps.take(node, local, delivered, &mut self.taken)?;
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
    fn check_timers(&self, node: u32) -> Result<(), Stop> {
        let to_others = self.taken.sent.as_chunks().0.iter().filter(|&&[to, _]| to != node);
        let mut relations = to_others.map(|&[_, fact]| self.fact(FactId(fact)).relation);
        let found = relations.find_map(|relation| self.misplaced.iter().find(|(timer, _)| *timer == relation));
        found.map_or(Ok(()), |&(_, rule)| Err(Stop::RuntimeError { rule, error: RuntimeError::TimerElsewhere }))
    }

    /// Returns the number of a set of sent facts. They must be as [`Self::sent`] returns them.
    pub fn number_sent(&mut self, sent: &[u32]) -> u32 {
        self.sends.intern(sent)
    }

    #[inline(always)]
    fn number_taken(&mut self) -> Moved {
        let sent = if self.taken.sent.is_empty() { 0 } else { self.sends.intern(&self.taken.sent) };
        Moved { next: self.taken.next, sent, violates_invariant: self.taken.violates_invariant, ..Moved::default() }
    }

    /// Whether [`Self::prepare`] probably saves time for a node.
    pub(super) fn wants_preparation(&self, node: u32) -> bool {
        self.memo.wants_prepared(node) && self.ground().is_some() && self.misplaced.is_empty() && !self.observes
    }

    /// Evaluates steps of a node that [`Self::moved`] is asked for next, in this order.
    ///
    /// If steps hardly ever repeat, most lead to a new local state, and numbering it waits for main memory. Here all are
    /// numbered together, so the waits overlap. The program must be grounded, and have no observers.
    pub(super) fn prepare<'d>(&mut self, node: u32, keys: &[[u32; 3]], delivered: impl Fn(u32) -> &'d [u32]) {
        let (mut steps, mut rows, mut changed) =
            (Vec::with_capacity(keys.len()), Vec::new(), Vec::with_capacity(keys.len()));
        for &key @ [_, local, inbox] in keys {
            let Some(ground) = self.steps.ground_mut() else { return };
            let Ok(is_changed) = ground.take_into(node, local, delivered(inbox), &mut self.taken, &mut rows) else {
                return;
            };
            if is_changed {
                changed.push(steps.len());
            }
            steps.push((key, self.number_taken()));
        }
        let numbers = self.grounded().number_all(node, changed.len(), &rows);
        changed.into_iter().zip(numbers).for_each(|(at, number)| steps[at].1.next = number);
        self.evaluated += steps.len() as u64;
        self.memo.put_prepared(node, steps);
    }

    /// Returns D of a step, sorted. The step is always evaluated, because only the analysis after a search needs
    /// this.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn derived(&mut self, node: u32, local: u32, delivered: &[u32]) -> Result<Vec<FactId>, Stop> {
        let mut facts = Vec::new();
        self.steps.derived(node, local, delivered, &mut facts)?;
        Ok(facts)
    }

    /// Returns the set of output facts that hold in a step. Each node has its own numbering of these sets. The step
    /// is always evaluated.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn outputs(&mut self, node: u32, local: u32, delivered: &[u32]) -> Result<OutputSet, Stop> {
        self.steps.outputs(node, local, delivered)
    }

    /// Writes the facts of a set of output facts into `facts`, sorted. `facts` is cleared first.
    pub fn members(&self, node: u32, set: OutputSet, facts: &mut Vec<FactId>) {
        self.steps.members(node, set, facts);
    }

    /// Returns the intersection and the union of sets of output facts. There must be at least one set.
    pub fn output_bounds(&mut self, node: u32, sets: &[OutputSet]) -> OutputBounds {
        self.steps.output_bounds(node, sets)
    }

    /// See [`search::system::Outcomes::common_outputs`].
    pub fn common_outputs(&mut self, node: u32, sets: &[OutputSet]) -> OutputBounds {
        self.steps.common_outputs(node, sets)
    }

    /// Saves the tables whose numbers occur in states.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.steps.save(to)?;
        self.snapshots.save(to)
    }

    /// Restores what [`Self::save`] wrote. These local steps must be new, and belong to the same program.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.steps.restore(from)?;
        self.snapshots.restore(from)
    }

    /// Forgets all remembered steps. They are evaluated again if they are needed.
    pub fn forget(&mut self) {
        self.memo = Memo::new(self.nodes);
        self.idle_snapshots = Cache::default();
    }
}
