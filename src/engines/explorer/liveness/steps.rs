//! The table of local steps. Each step is evaluated once, and everything else in the search refers
//! to it by its identifier.
//!
//! A *local state* is what a node carries from one step to the next. Rules are deterministic, so a
//! step depends only on its local state and its *inbox*, the set of messages that it receives. With
//! an empty inbox the step is *idle*, and an inbox with several messages is a *batch*.
//!
//! A step is *known* once the search has found it possible. Other steps in the table were evaluated
//! only to compare them with a known one, so they may occur in no run.

mod evaluation;

use super::FairSearchOptions;
use super::counters::CounterSet;
use super::ids::{GoalIndex, List, LocalRef, MessageId, SnapshotWord, StepId};
use super::messages::{Activity, IncomingChannel, Mail, MessageInfo, MessageSource};
use super::monotonicity::{RelationTreatment, is_additive, treatments};
use crate::reduction::ReductionBug;
use bytemuck::{Pod, cast_slice};
use dedalus::plant_bug;
use dedalus::program::{Fact, NodeId, Program, RelationId};
use rustc_hash::FxHashMap;
use search::system::SearchStop;
use search::words::{SliceInterner, growth_of, map_growth};
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use stepper::eval::store::FactId;
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};
use stepper::system::local::LocalId;

/// Takes the place of the index of a violated property if a step fails, because it has a runtime
/// error or exceeds a limit such as `--max-facts`.
pub const FAILURE: GoalIndex = crate::invariants::RUNTIME_ERROR;

/// Takes the place of the evaluator's local state for a node that has crashed.
const CRASHED: LocalId = LocalId(u32::MAX);

/// The number of new steps between two checks of time and memory.
const STEPS_PER_BUDGET_CHECK: usize = 64;

/// Adding this many local steps to their table takes about as long as a transition.
const STEPS_PER_TRANSITION: usize = 2;

/// So does looking up this many steps or messages.
const LOOKUPS_PER_TRANSITION: usize = 32;

/// A local state of a node, and what the search knows about it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct LocalStateInfo {
    pub node: NodeId,
    /// The identifier of the state in the evaluator.
    pub id: LocalId,
    /// The number of the node's next step, as long as given events such as `start()@3` are still to
    /// come. Without restarts, it never decreases.
    pub clock: u32,
    /// The known steps that start here.
    pub known_steps: Vec<StepId>,
    /// About the length of the longest path to this state, with cycles contracted, or 0 if no known
    /// step leads here. It only orders the queue.
    pub height: u32,
}

/// What a step in the table does. In the semantics, staging and restarts are parts of an ordinary
/// step. Splitting them off lets many steps share them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum StepAction {
    /// Receive the inbox and apply the rules.
    #[default]
    Evaluate,
    /// Add the one message of the inbox to the local state, without applying any rule.
    Stage,
    /// Lose everything that is not durable.
    Restart,
}

/// Everything about a step that another step, a property or an outcome can notice.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LocalEffect {
    /// The next local state.
    pub to: LocalRef,
    /// The messages for the network, including those to the node itself.
    pub sent: List<MessageId>,
    /// `sent`, grouped by addressee.
    pub mail: Mail,
    /// The timers that the step sets.
    pub timers: List<MessageId>,
    /// The facts of its `delete` rules for timers. Each cancels the timers that match it.
    pub cancellations: List<FactId>,
    /// The output facts that hold in the step.
    pub outputs: List<FactId>,
    /// What a snapshot shows of the node after the step.
    pub snapshot: SnapshotWord,
    /// The evaluator's number for the facts that history rules read, if one of them may apply.
    pub recorded: Option<u32>,
    /// The `never` properties that the step violates, or only [`FAILURE`].
    pub violated: List<GoalIndex>,
}

impl LocalEffect {
    /// Whether the step sets or cancels a timer.
    pub(crate) fn touches_timers(&self) -> bool {
        !self.timers.is_empty() || !self.cancellations.is_empty()
    }
}

/// A step from one local state to the next. The first three fields identify it.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct StepInfo {
    pub from: LocalRef,
    pub action: StepAction,
    pub inbox: List<MessageId>,
    /// The limit that the step counts against, if it is a restart or takes a limited input.
    pub used_counters: CounterSet,
    /// What `may` and `must` rules offer in `from`. Only the idle step lists this.
    pub offers: List<MessageId>,
    pub effect: LocalEffect,
    pub is_known: bool,
}

impl StepInfo {
    /// Whether the step receives or sends anything.
    pub(crate) fn communicates(&self) -> bool {
        !self.inbox.is_empty() || !self.effect.sent.is_empty()
    }

    pub(crate) fn changes_local_state(&self) -> bool {
        self.effect.to != self.from
    }
}

/// The part of [`Steps`] that a checkpoint saves.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct StepTable {
    lists: SliceInterner,
    pub messages: Vec<MessageInfo>,
    pub message_ids: FxHashMap<(NodeId, FactId, Option<IncomingChannel>), MessageId>,
    pub locals: Vec<LocalStateInfo>,
    local_ids: FxHashMap<(NodeId, LocalId), LocalRef>,
    steps: Vec<StepInfo>,
    step_ids: FxHashMap<(LocalRef, StepAction, List<MessageId>), StepId>,
    /// Whether a step has reached the limit on facts, so that replaying a failure might never end.
    pub has_huge_step: bool,
    /// The known steps, in the order in which they became known.
    pub known: Vec<StepId>,
    /// What each node has been seen to send and receive.
    pub activities: Vec<Activity>,
    /// See [`Steps::charge_lookups`].
    lookup_work: usize,
}

/// The local steps of a program, which are evaluated on demand.
///
/// Asking for a step fails only if time or memory runs out, or after an interrupt. A runtime error
/// is an effect like any other (see [`FAILURE`]), because its step may occur in no run.
#[derive(Debug)]
pub(super) struct Steps<'p> {
    pub program: &'p Program,
    /// Evaluates steps, history rules and observers, and counts faults.
    pub system: AsynchronousSystem<'p>,
    pub table: StepTable,
    pub budget: Budget,
    /// The deliberate bug that a test has switched on.
    pub mutation: Option<ReductionBug>,
    /// See [`is_additive`].
    is_additive: bool,
    treatments: Vec<RelationTreatment>,
}

impl std::ops::Index<StepId> for Steps<'_> {
    type Output = StepInfo;

    fn index(&self, step: StepId) -> &StepInfo {
        &self.table.steps[step]
    }
}

impl<'p> Steps<'p> {
    pub(super) fn new(program: &'p Program, budget: &Budget, options: &FairSearchOptions) -> Self {
        let mutation = options.reductions.mutation;
        let is_additive = is_additive(program);
        plant_bug!(mutation, ReductionBug::DeadInBatch, is_additive = true);

        let activities = vec![Activity::default(); program.nodes.len()];
        let mut table = StepTable { activities, ..StepTable::default() };
        // The first list gets the number of `List::EMPTY`.
        table.lists.intern(&[]);
        let mut system = AsynchronousSystem::new(program, budget, &CopyCounting::default());
        system.steps.set_windows(&options.windows);
        Steps {
            program,
            system,
            table,
            budget: budget.clone(),
            mutation,
            is_additive,
            treatments: treatments(program, options.reductions, options.can_fail),
        }
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub(super) fn growth(&self) -> usize {
        let StepTable { lists, locals, steps, step_ids, .. } = &self.table;
        self.system.steps.growth()
            + lists.growth()
            + growth_of(locals)
            + growth_of(steps)
            + map_growth(step_ids)
    }

    pub(super) fn fact(&self, fact: FactId) -> &Fact {
        self.system.steps.fact(fact)
    }

    pub(super) fn treatment(&self, fact: FactId) -> RelationTreatment {
        self.treatment_of(self.fact(fact).relation)
    }

    pub(super) fn treatment_of(&self, relation: RelationId) -> RelationTreatment {
        self.treatments[relation]
    }
}

/// Interned lists.
impl Steps<'_> {
    /// Returns the members of a list.
    pub(super) fn list<T: Pod>(&self, list: List<T>) -> &[T] {
        cast_slice(self.table.lists.get(list.0))
    }

    /// Returns whether a sorted list has a member.
    pub(super) fn contains<T: Pod + Ord>(&self, set: List<T>, member: T) -> bool {
        self.list(set).binary_search(&member).is_ok()
    }

    /// Interns a list as it is.
    pub(super) fn intern<T: Pod>(&mut self, members: &[T]) -> List<T> {
        if members.is_empty() {
            List::EMPTY
        } else {
            List::from_word(self.table.lists.intern(cast_slice(members)))
        }
    }

    /// Interns a list after sorting it and removing duplicates.
    pub(crate) fn intern_set<T: Pod + Ord>(&mut self, mut members: Vec<T>) -> List<T> {
        members.sort_unstable();
        members.dedup();
        self.intern(&members)
    }

    pub(super) fn union<T: Pod + Ord>(&mut self, left: List<T>, right: List<T>) -> List<T> {
        self.intern_set([self.list(left), self.list(right)].concat())
    }
}

/// Local states.
impl Steps<'_> {
    pub(super) fn local(&self, local: LocalRef) -> &LocalStateInfo {
        &self.table.locals[local]
    }

    pub(crate) fn intern_local(&mut self, node: NodeId, id: LocalId) -> LocalRef {
        let StepTable { locals, local_ids, .. } = &mut self.table;
        *local_ids.entry((node, id)).or_insert_with(|| {
            let clock = if id == CRASHED { 0 } else { self.system.steps.clock(node, id) };
            locals.push(LocalStateInfo { node, id, clock, known_steps: Vec::new(), height: 0 });
            LocalRef::new(locals.len() - 1)
        })
    }

    pub(crate) fn initial_local(&mut self, node: NodeId) -> LocalRef {
        let id = self.system.steps.initial(node);
        self.intern_local(node, id)
    }

    /// Returns the local state of a node after its crash. It has no steps.
    pub(crate) fn crashed_local(&mut self, node: NodeId) -> LocalRef {
        self.intern_local(node, CRASHED)
    }

    pub(super) fn has_crashed(&self, local: LocalRef) -> bool {
        self.local(local).id == CRASHED
    }

    /// Returns whether the node of a local state receives at most one message in a step.
    pub(super) fn is_serial(&self, local: LocalRef) -> bool {
        self.program.is_serial(self.local(local).node)
    }

    /// Returns whether a `serial` node has just restarted, so that it can only take its idle step.
    pub(super) fn is_recovering(&self, local: LocalRef) -> bool {
        let &LocalStateInfo { node, id, .. } = self.local(local);
        id != CRASHED && self.system.steps.is_recovering(node, id)
    }

    /// Returns whether a message can be judged without looking at batches: if it has no effect when
    /// it arrives alone, then it has none in any step from the same local state.
    pub(crate) fn acts_alone(&self, local: LocalRef, message: MessageId) -> bool {
        self.is_serial(local) || (self.is_additive && !self.message(message).is_staged())
    }

    /// Returns the offers that a node can take in a local state if these counters are left.
    pub(super) fn offers(
        &mut self,
        local: LocalRef,
        counters: CounterSet,
    ) -> Result<Vec<MessageId>, SearchStop> {
        if self.is_recovering(local) {
            return Ok(Vec::new());
        }

        let idle = self.idle_step(local)?;
        let is_allowed = |&offer: &MessageId| match self.message(offer).source {
            MessageSource::MayRule(needed) => counters.includes(needed),
            _ => true,
        };
        Ok(self.list(self[idle].offers).iter().copied().filter(is_allowed).collect())
    }

    /// Returns the offers of `must` rules in a local state.
    pub(super) fn obligations(&mut self, local: LocalRef) -> Result<Vec<MessageId>, SearchStop> {
        if self.program.environment.inputs.is_empty() || self.has_crashed(local) {
            return Ok(Vec::new());
        }
        let mut offers = self.offers(local, CounterSet::EMPTY)?;
        offers.retain(|&offer| self.message(offer).source == MessageSource::MustRule);
        Ok(offers)
    }
}

/// Local steps.
impl Steps<'_> {
    /// Returns the identifier of a step, and evaluates the step if it is new. That does not make it
    /// known.
    pub(super) fn step(
        &mut self,
        from: LocalRef,
        action: StepAction,
        inbox: List<MessageId>,
    ) -> Result<StepId, SearchStop> {
        if let Some(&id) = self.table.step_ids.get(&(from, action, inbox)) {
            return Ok(id);
        }

        let id = StepId::new(self.table.steps.len());
        if id.index().is_multiple_of(STEPS_PER_BUDGET_CHECK) {
            self.budget.check_growth(self.growth())?;
        }
        let step = self.compute_step(from, action, inbox)?;
        self.table.steps.push(step);
        self.table.step_ids.insert((from, action, inbox), id);
        Ok(id)
    }

    /// Counts the work of one computation that goes through the tables. A short one is free,
    /// because the transition that needs it pays for it.
    pub(super) fn charge_lookups(&mut self, count: usize) {
        self.table.lookup_work += count / LOOKUPS_PER_TRANSITION;
    }

    /// The work of computing all steps so far and of going through them, in transitions.
    pub(super) fn evaluation_work(&self) -> usize {
        let on_table = self.table.steps.len() / STEPS_PER_TRANSITION + self.table.lookup_work;
        self.system.steps.charged_work() + on_table
    }

    pub(super) fn idle_step(&mut self, local: LocalRef) -> Result<StepId, SearchStop> {
        self.step(local, StepAction::Evaluate, List::EMPTY)
    }

    /// Returns the action and the inbox with which a node takes a single message.
    pub(crate) fn reception(&self, message: MessageId) -> (StepAction, List<MessageId>) {
        let is_staged = self.message(message).is_staged();
        let action = if is_staged { StepAction::Stage } else { StepAction::Evaluate };
        (action, self.message(message).alone)
    }

    /// Returns the step that stages or receives a single message.
    pub(super) fn receiving_step(
        &mut self,
        local: LocalRef,
        message: MessageId,
    ) -> Result<StepId, SearchStop> {
        let (action, inbox) = self.reception(message);
        self.step(local, action, inbox)
    }

    /// Makes a step known.
    pub(super) fn learn(&mut self, id: StepId) {
        let StepTable { steps, locals, known, activities, .. } = &mut self.table;
        let step = &mut steps[id];
        if step.is_known {
            return;
        }

        step.is_known = true;
        known.push(id);
        if !step.effect.sent.is_empty() {
            activities[locals[step.from].node] = Activity::Other;
        }
        locals[step.from].known_steps.push(id);
        let has_no_height_yet = locals[step.effect.to].height == 0;
        if has_no_height_yet {
            locals[step.effect.to].height = locals[step.from].height + 1;
        }
    }

    pub(super) fn is_known(
        &self,
        from: LocalRef,
        action: StepAction,
        inbox: List<MessageId>,
    ) -> bool {
        self.table.step_ids.get(&(from, action, inbox)).is_some_and(|&step| self[step].is_known)
    }

    /// Returns the node that takes a step.
    pub(super) fn node(&self, step: StepId) -> NodeId {
        self.local(self[step].from).node
    }

    /// Returns the messages that a step receives.
    pub(super) fn inbox(&self, step: StepId) -> &[MessageId] {
        self.list(self[step].inbox)
    }

    /// Returns the messages that a step sends over the network.
    pub(super) fn sent(&self, step: StepId) -> &[MessageId] {
        self.list(self[step].effect.sent)
    }

    /// Iterates over the messages that a step sends and the timers that it sets.
    pub(crate) fn sent_and_timers(&self, step: StepId) -> impl Iterator<Item = MessageId> {
        self.sent(step).iter().chain(self.list(self[step].effect.timers)).copied()
    }

    pub(super) fn receives(&self, step: StepId, message: MessageId) -> bool {
        self.contains(self[step].inbox, message)
    }

    pub(super) fn sends(&self, step: StepId, message: MessageId) -> bool {
        self.contains(self[step].effect.sent, message)
    }

    pub(crate) fn fires_timer(&self, step: StepId) -> bool {
        self.inbox(step).iter().any(|&message| self.message(message).is_timer())
    }

    /// Returns whether a message is a timer that a step cancels, with a `delete` rule or by
    /// restarting.
    pub(super) fn cancels(&self, step: &StepInfo, message: MessageId) -> bool {
        let message = self.message(message);
        if !message.is_timer() {
            return false;
        }

        let timer = self.fact(message.fact);
        if step.action == StepAction::Restart && !self.program.is_durable(timer.relation) {
            return true;
        }
        self.list(step.effect.cancellations)
            .iter()
            .any(|&cancellation| self.program.cancels(self.fact(cancellation), timer))
    }

    /// Returns whether a step leaves its local state and the timers alone, and sends nothing.
    pub(crate) fn is_no_op(&self, step: StepId) -> bool {
        let step = &self[step];
        !step.changes_local_state() && step.effect.sent.is_empty() && !step.effect.touches_timers()
    }

    /// Returns whether further idle steps in a local state make no difference to a run.
    pub(super) fn can_idle_freely(&mut self, local: LocalRef) -> Result<bool, SearchStop> {
        let idle = self.idle_step(local)?;
        let LocalEffect { recorded, violated, .. } = self[idle].effect;
        Ok(self.is_no_op(idle) && recorded.is_none() && violated.is_empty())
    }

    /// See [`FAILURE`].
    pub(super) fn fails(&self, step: StepId) -> bool {
        self.list(self[step].effect.violated) == [FAILURE]
    }
}
