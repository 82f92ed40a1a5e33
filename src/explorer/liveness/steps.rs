//! The table of local steps. Each step is evaluated once, and everything else in the search refers
//! to it by number.
//!
//! A step is *known* once the search has found it possible. Other steps in the table were evaluated
//! only to compare them with a known one, so they may occur in no run.

use super::Options;
use super::ids::{List, LocalRef, Mail, MessageId, MessagesTo, StepId};
use super::monotonicity::{Treatment, is_additive, treatments};
use crate::eval::store::FactId;
use crate::reduction::Mutation;
use crate::system::asynchronous::{Asynchronous, Counting};
use crate::system::local::LocalId;
use crate::system::network::Addressed;
use bytemuck::{Pod, cast_slice};
use dedalus::mutation::is_planted;
use dedalus::program::{Fact, NodeId, Program};
use rustc_hash::FxHashMap;
use search::system::Stop;
use search::words::{Slices, growth_of, map_growth};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};

/// Stands for a runtime error, or a limit on one step, among the goals that a step violates.
pub const FAILURE: u32 = u32::MAX;

/// A set of counters as bits: this one for restarts, and the following ones for the `may` rules
/// with a limit.
pub const RESTARTS: u32 = 1;

/// Stands for the evaluator's local state of a node that has crashed.
const CRASHED: LocalId = LocalId(u32::MAX);

/// How a fact reaches a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    Network,
    Timer,
    /// A `may` rule offers it, and uses these counters.
    Input(u32),
    /// A `must` rule offers it.
    Obligation,
}

/// One of the ordered channels to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Channel {
    pub connection: u32,
    pub sender: NodeId,
}

/// Anything that a step can receive.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Message {
    pub to: NodeId,
    pub fact: FactId,
    /// The channel, if the message is ordered.
    pub channel: Option<Channel>,
    pub source: Source,
    /// The fact that staging adds to the local state, if the message is staged.
    pub staged: Option<FactId>,
    /// Whether that fact is kept forever.
    pub is_absorbed: bool,
    /// Whether it is staged as soon as it is sent.
    pub is_early: bool,
    /// Whether some loop was seen to add copies of it.
    pub is_pumped: bool,
    /// The greatest number of copies that were due at once.
    pub max_copies: u32,
}

impl Message {
    pub fn addressed(&self) -> Addressed {
        Addressed { to: self.to, fact: self.fact }
    }

    /// Whether a node can take it although nobody has sent it.
    pub fn is_offer(&self) -> bool {
        matches!(self.source, Source::Input(_) | Source::Obligation)
    }
}

/// A local state of a node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Local {
    pub node: NodeId,
    /// Its number in the evaluator.
    pub id: LocalId,
    /// The number of its next step while given events are still to come. Without restarts, it never
    /// decreases.
    pub clock: u32,
    /// The known steps that start here.
    pub known: Vec<StepId>,
    /// About the length of the longest path to it, with cycles contracted. It only orders the
    /// queue.
    pub height: u32,
}

/// Staging and restarts are parts of a step in the semantics. Splitting them off lets many steps
/// share them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    #[default]
    Evaluate,
    Stage,
    Restart,
}

/// Everything about a step that another step, a property or an outcome can notice.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Effect {
    /// The next local state.
    pub to: LocalRef,
    /// The messages for the network, including those to the node itself.
    pub sent: List<MessageId>,
    /// The same as [`Steps::mail`] returns them.
    pub mail: Mail,
    /// The timers that it sets, as messages.
    pub timers: List<MessageId>,
    /// The facts of its `delete` rules.
    pub cancellations: List<FactId>,
    /// Its output facts.
    pub outputs: List<FactId>,
    /// The snapshot word after it, or 0.
    pub snapshot: u32,
    /// What history rules read, if one of them may apply.
    pub recorded: Option<u32>,
    /// The indices of the `never` properties that it violates, or only [`FAILURE`].
    pub violated: List,
}

/// A transition between local states.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Step {
    pub from: LocalRef,
    pub action: Action,
    /// The set of messages that it receives.
    pub inbox: List<MessageId>,
    /// The counters that it uses.
    pub uses: u32,
    /// If it is idle, the messages that `may` and `must` rules offer.
    pub offers: List<MessageId>,
    pub effect: Effect,
    pub is_known: bool,
}

/// The part of [`Steps`] that a checkpoint saves.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Table {
    lists: Slices,
    pub messages: Vec<Message>,
    message_numbers: FxHashMap<(NodeId, FactId, Option<Channel>), MessageId>,
    pub locals: Vec<Local>,
    local_numbers: FxHashMap<(NodeId, LocalId), LocalRef>,
    steps: Vec<Step>,
    step_numbers: FxHashMap<(LocalRef, Action, List<MessageId>), StepId>,
    /// Whether a step has reached the limit on facts, so that replaying a failure might never end.
    pub has_huge_step: bool,
    /// The known steps, in the order in which they became known.
    pub known: Vec<StepId>,
}

/// The local steps of a program.
#[derive(Debug)]
pub struct Steps<'p> {
    pub program: &'p Program,
    /// Evaluates steps, history rules and observers, and counts faults.
    pub system: Asynchronous<'p>,
    pub table: Table,
    pub budget: Budget,
    /// See [`is_additive`].
    is_additive: bool,
    treatments: Vec<Treatment>,
    mutation: Option<Mutation>,
}

impl std::ops::Index<StepId> for Steps<'_> {
    type Output = Step;

    fn index(&self, step: StepId) -> &Step {
        &self.table.steps[step]
    }
}

/// Returns the counter of an input rule, or 0 if it has no limit. Rules beyond the last bit share
/// it.
pub fn counter(program: &Program, rule: usize) -> u32 {
    program.environment.inputs[rule].limit.map_or(0, |_| 2 << rule.min(30))
}

impl<'p> Steps<'p> {
    pub fn new(program: &'p Program, budget: &Budget, options: &Options) -> Self {
        let mut table = Table::default();
        table.lists.intern(&[]);
        Steps {
            program,
            system: Asynchronous::new(program, budget, &Counting::default()),
            table,
            budget: budget.clone(),
            treatments: treatments(program, options.reductions, options.can_fail),
            is_additive: is_additive(program)
                || is_planted(options.reductions.mutation, Mutation::DeadInBatch),
            mutation: options.reductions.mutation,
        }
    }

    pub fn has_bug(&self, bug: Mutation) -> bool {
        is_planted(self.mutation, bug)
    }

    pub fn growth(&self) -> usize {
        let Table { lists, locals, steps, step_numbers, .. } = &self.table;
        self.system.steps.growth()
            + lists.growth()
            + growth_of(locals)
            + growth_of(steps)
            + map_growth(step_numbers)
    }

    pub fn list<T: Pod>(&self, list: List<T>) -> &[T] {
        cast_slice(self.table.lists.get(list.0))
    }

    pub fn contains<T: Pod + Ord>(&self, set: List<T>, member: T) -> bool {
        self.list(set).binary_search(&member).is_ok()
    }

    pub fn intern<T: Pod>(&mut self, members: &[T]) -> List<T> {
        if members.is_empty() {
            List::EMPTY
        } else {
            List::from_word(self.table.lists.intern(cast_slice(members)))
        }
    }

    pub fn set<T: Pod + Ord>(&mut self, mut members: Vec<T>) -> List<T> {
        members.sort_unstable();
        members.dedup();
        self.intern(&members)
    }

    /// Groups messages by their addressees.
    pub fn mail(&mut self, messages: &[MessageId]) -> Mail {
        let mut addressed: Vec<_> = messages.iter().map(|&id| (self.message(id).to, id)).collect();
        addressed.sort_unstable();
        let mut mail = Vec::new();
        for part in addressed.chunk_by(|one, other| one.0 == other.0) {
            mail.push(MessagesTo {
                to: part[0].0,
                messages: self.set(part.iter().map(|&(_, id)| id).collect()),
            });
        }
        self.intern(&mail)
    }

    pub fn fact(&self, fact: FactId) -> &Fact {
        self.system.steps.fact(fact)
    }

    pub fn treatment(&self, fact: FactId) -> Treatment {
        self.treatments[self.fact(fact).relation.0 as usize]
    }

    pub fn message(&self, message: MessageId) -> &Message {
        &self.table.messages[message]
    }

    pub fn number_message(&mut self, from: NodeId, to: NodeId, fact: FactId) -> MessageId {
        let program = self.program;
        let relation = self.fact(fact).relation;
        let channel =
            program.connection(relation).map(|connection| Channel { connection, sender: from });
        if let Some(&known) = self.table.message_numbers.get(&(to, fact, channel)) {
            return known;
        }
        let source = match program.input_rule(relation) {
            Some(_) if program.is_obligation(relation) => Source::Obligation,
            Some(rule) => Source::Input(counter(program, rule)),
            None if program.is_timer(relation) => Source::Timer,
            None => Source::Network,
        };
        let Treatment { staged_as, is_absorbed, is_early, .. } = self.treatment(fact);
        let staged = staged_as.filter(|_| !program.is_serial(to)).map(|relation| {
            let copy = Fact { relation, values: self.fact(fact).values.clone() };
            self.system.steps.fact_id(&copy)
        });
        let new = MessageId::new(self.table.messages.len());
        let is_absorbed = is_absorbed && staged.is_some();
        let message = Message {
            to,
            fact,
            channel,
            source,
            staged,
            is_absorbed,
            is_early,
            is_pumped: false,
            max_copies: 1,
        };
        self.table.messages.push(message);
        self.table.message_numbers.insert((to, fact, channel), new);
        new
    }

    pub fn local(&self, local: LocalRef) -> &Local {
        &self.table.locals[local]
    }

    pub fn number_local(&mut self, node: NodeId, id: LocalId) -> LocalRef {
        let Table { locals, local_numbers, .. } = &mut self.table;
        *local_numbers.entry((node, id)).or_insert_with(|| {
            let clock = if id == CRASHED { 0 } else { self.system.steps.clock(node, id) };
            locals.push(Local { node, id, clock, known: Vec::new(), height: 0 });
            LocalRef::new(locals.len() - 1)
        })
    }

    pub fn initial(&mut self, node: NodeId) -> LocalRef {
        let id = self.system.steps.initial(node);
        self.number_local(node, id)
    }

    /// Returns the local state of a node after its crash. It has no steps.
    pub fn crashed(&mut self, node: NodeId) -> LocalRef {
        self.number_local(node, CRASHED)
    }

    pub fn has_crashed(&self, local: LocalRef) -> bool {
        self.local(local).id == CRASHED
    }

    pub fn is_serial(&self, local: LocalRef) -> bool {
        self.program.is_serial(self.local(local).node)
    }

    /// Returns whether a message that has no effect by itself in a local state has none in any step
    /// from there.
    pub fn acts_alone(&self, local: LocalRef, message: MessageId) -> bool {
        self.is_serial(local) || self.is_additive && self.message(message).staged.is_none()
    }

    /// Returns the node that takes a step.
    pub fn node(&self, step: StepId) -> NodeId {
        self.local(self[step].from).node
    }

    /// Iterates over the messages that a step sends and the timers that it sets.
    pub fn posted(&self, step: StepId) -> impl Iterator<Item = MessageId> {
        let Effect { sent, timers, .. } = self[step].effect;
        self.list(sent).iter().chain(self.list(timers)).copied()
    }

    /// Returns whether a message is a timer that a step cancels.
    pub fn cancels(&self, step: &Step, message: MessageId) -> bool {
        let &Message { source: Source::Timer, fact, .. } = self.message(message) else {
            return false;
        };
        let matches = |&helper: &FactId| self.program.cancels(self.fact(helper), self.fact(fact));
        step.action == Action::Restart && !self.program.is_durable(self.fact(fact).relation)
            || self.list(step.effect.cancellations).iter().any(matches)
    }

    /// Returns whether a step leaves its local state and the timers alone, and sends nothing.
    pub fn is_inert(&self, step: StepId) -> bool {
        let Effect { to, sent, timers, cancellations, .. } = self[step].effect;
        to == self[step].from && sent.is_empty() && timers.is_empty() && cancellations.is_empty()
    }

    pub fn fails(&self, step: StepId) -> bool {
        self.list(self[step].effect.violated) == [FAILURE]
    }

    /// Makes a step known.
    pub fn learn(&mut self, id: StepId) {
        let Table { steps, locals, known, .. } = &mut self.table;
        let step = &mut steps[id];
        if !std::mem::replace(&mut step.is_known, true) {
            known.push(id);
            locals[step.from].known.push(id);
            if locals[step.effect.to].height == 0 {
                locals[step.effect.to].height = locals[step.from].height + 1;
            }
        }
    }

    pub fn is_known(&self, from: LocalRef, action: Action, inbox: List<MessageId>) -> bool {
        self.table.step_numbers.get(&(from, action, inbox)).is_some_and(|&step| self[step].is_known)
    }

    pub fn idle(&mut self, local: LocalRef) -> Result<StepId, Bound> {
        self.step(local, Action::Evaluate, List::EMPTY)
    }

    /// Returns the action and the inbox with which a node takes a single message.
    pub fn reception(&mut self, message: MessageId) -> (Action, List<MessageId>) {
        let action =
            if self.message(message).staged.is_some() { Action::Stage } else { Action::Evaluate };
        (action, self.intern(&[message]))
    }

    /// Returns the step that stages or receives a single message.
    pub fn receive(&mut self, local: LocalRef, message: MessageId) -> Result<StepId, Bound> {
        let (action, inbox) = self.reception(message);
        self.step(local, action, inbox)
    }

    /// Returns the number of a step, and computes it if it is new.
    pub fn step(
        &mut self,
        from: LocalRef,
        action: Action,
        inbox: List<MessageId>,
    ) -> Result<StepId, Bound> {
        if let Some(&known) = self.table.step_numbers.get(&(from, action, inbox)) {
            return Ok(known);
        }
        let new = StepId::new(self.table.steps.len());
        if new.index().is_multiple_of(64) {
            self.budget.check_growth(self.growth())?;
        }
        let mut step = Step { from, action, inbox, ..Step::default() };
        let computed = match action {
            Action::Evaluate => self.evaluate(&mut step),
            Action::Stage => self.stage(&mut step),
            Action::Restart => self.restart(&mut step),
        };
        match computed {
            Ok(()) => {}
            Err(Stop::Bound(bound @ (Bound::Time | Bound::Memory | Bound::Interrupt))) => {
                return Err(bound);
            }
            Err(stop) => {
                self.table.has_huge_step |= matches!(stop, Stop::Bound(Bound::Facts));
                step.effect =
                    Effect { to: from, violated: self.intern(&[FAILURE]), ..Effect::default() };
            }
        }
        self.table.steps.push(step);
        self.table.step_numbers.insert((from, action, inbox), new);
        Ok(new)
    }

    fn evaluate(&mut self, step: &mut Step) -> Result<(), Stop> {
        let &Local { node, id, .. } = self.local(step.from);
        let mut facts = Vec::new();
        for message in self.list(step.inbox).iter().map(|&message| self.message(message)) {
            facts.push(message.fact);
            if let Source::Input(counter) = message.source {
                step.uses = counter;
            }
        }
        facts.sort_unstable();
        facts.dedup();
        let moved = self.system.steps.moved_anew(node, id, &facts)?;
        step.effect.to = self.number_local(node, moved.next);
        step.effect.snapshot = moved.snapshot;
        step.effect.outputs = List::from_word(
            self.table.lists.intern(cast_slice(self.system.steps.latest_outputs())),
        );
        step.effect.recorded =
            Some(moved.recorded).filter(|&facts| self.system.may_record(node, facts));
        if moved.violates_invariant {
            let violated = self.system.own_violated_invariants(node, id, &facts)?;
            step.effect.violated = self.intern(&violated);
        }
        if moved.sent != 0 {
            self.sort_out(step, moved.sent);
        }
        Ok(())
    }

    /// Divides what the `@async` rules of a step derive into messages, timers, cancellations and
    /// offers.
    fn sort_out(&mut self, step: &mut Step, derived: u32) {
        let node = self.local(step.from).node;
        let mut sent = Vec::new();
        let mut timers = Vec::new();
        let mut cancellations = Vec::new();
        let mut offers = Vec::new();
        for Addressed { to, fact } in self.system.steps.sent(derived).to_vec() {
            if self.program.cancellation(self.fact(fact).relation).is_some() {
                cancellations.push(fact);
                continue;
            }
            let message = self.number_message(node, to, fact);
            match self.message(message).source {
                Source::Network => sent.push(message),
                Source::Timer => timers.push(message),
                Source::Input(_) | Source::Obligation => {
                    offers.extend((step.inbox.is_empty()).then_some(message))
                }
            }
        }
        step.effect.cancellations = self.set(cancellations);
        timers.retain(|&timer| !self.cancels(step, timer));
        step.effect.timers = self.set(timers);
        step.effect.mail = self.mail(&sent);
        step.effect.sent = self.set(sent);
        step.offers = self.set(offers);
    }

    fn stage(&mut self, step: &mut Step) -> Result<(), Stop> {
        let &Local { node, id, .. } = self.local(step.from);
        let staged = self.message(self.list(step.inbox)[0]).staged;
        let mut added = staged.expect("internal error: a message that cannot be staged");
        let (clock, mut carried) = self.system.steps.carried(node, id);
        let Fact { relation, values } = self.fact(added);
        if let (Some(lattice), Some((&value, cell))) =
            (&self.program.relation(*relation).lattice, values.split_last())
        {
            let is_same_cell =
                |other: &Fact| other.relation == *relation && other.values.starts_with(cell);
            if let Some(at) = carried.iter().position(|&other| is_same_cell(self.fact(other))) {
                let old = self.fact(carried.swap_remove(at)).values[cell.len()];
                let joined = lattice.join(old, value).map_err(|_| Bound::Value)?;
                let fact = Fact {
                    relation: *relation,
                    values: cell.iter().copied().chain([joined]).collect(),
                };
                added = self.system.steps.fact_id(&fact);
            }
        }
        if !carried.contains(&added) {
            carried.push(added);
        }
        let next = self.system.steps.local_with(node, clock, &carried);
        step.effect.to = self.number_local(node, next);
        Ok(())
    }

    fn restart(&mut self, step: &mut Step) -> Result<(), Stop> {
        let &Local { node, id, .. } = self.local(step.from);
        step.uses = RESTARTS;
        // A restart ends a step, so there is none before the first one. A node without a clock has
        // nothing to lose then.
        let has_started = self.local(step.from).clock != 1;
        let next = if has_started { self.system.steps.restarted(node, id) } else { id };
        step.effect.to = self.number_local(node, next);
        step.effect.snapshot = self.idle_snapshot(step.effect.to)?;
        Ok(())
    }

    /// Returns the snapshot word of a node before its first step or after a restart, or 0 if there
    /// are no observers.
    pub fn idle_snapshot(&mut self, local: LocalRef) -> Result<u32, Stop> {
        let &Local { node, id, .. } = self.local(local);
        if self.system.observers { self.system.steps.idle_snapshot(node, id) } else { Ok(0) }
    }
}
