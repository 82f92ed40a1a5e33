//! Simulates one run step by step, as semantics §2 defines it. In a step of node x, with the
//! multiset m of delivered messages:
//!
//! ```text
//! I         = static(x) ∪ events(x, step) ∪ carried(x) ∪ set(m)
//! D         = stratified fixpoint of the deductive rules over I
//! carried'  = what the inductive rules derive from D
//! sent      = what the async rules derive from D: one copy per addressee, fact and step
//! ```
//!
//! With ordered channels, each copy in flight is known by its sender and the sender's step
//! ([`crate::channels`]). The simulation uses no abstraction: local steps and copies are counted
//! exactly.

mod durations;
mod environment;
mod simulator;

use crate::budget::{Bound, Budget};
use crate::channels::{CausalPasts, ChannelContents, Channels, MessageCopy, MessageOrder};
use crate::eval::naive::Naive;
use crate::eval::{EvalError, StepResult};
use crate::facts::FactSet;
use dedalus::program::{ConnectionPart, Fact, Fault, LocatedFact, NodeId, Program, When};
use dedalus::schedule::{Delivered, ScheduledStep};
use durations::TimerWaits;
use environment::AsyncEffects;
use simulator::StepMemo;
pub use simulator::{CreateEvaluator, FastEvaluator, Simulator, StepInput};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The messages in flight and the timers that are set, with the number of copies of each. No number
/// is 0.
pub type Buffer = BTreeMap<LocatedFact, u64>;

/// The result of one step.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StepRecord {
    /// The node that took the step.
    pub node: NodeId,
    /// The number of the local step, counted from 1.
    pub step: u64,
    /// The delivered messages, sorted and without zero counts. With ordered channels, each has its
    /// sender.
    pub delivered: Vec<Delivered>,
    /// All facts that hold in the step (D in semantics §2). This includes the delivered facts.
    pub derived: FactSet,
    /// The facts that the node carries to its next step. After a restart, these are the durable
    /// ones.
    pub carried: FactSet,
    /// The input that the step took, as an *offer*: the internal fact with which a `may` or `must`
    /// rule allows it.
    pub input: Option<Fact>,
    /// The messages that were sent, one copy each. This includes messages that a fault loses or
    /// doubles, and the timers that are set after the step only because of it.
    pub sent: BTreeSet<LocatedFact>,
    /// Those of `sent` with which a crash [tells the peers](Program::crash_notices).
    pub crash_notices: Vec<LocatedFact>,
    /// Whether its input breaks a connection.
    pub disconnects: bool,
    /// The timers that were set before the step or in it, and that a `delete` rule or a restart
    /// cancels.
    pub cancelled: BTreeSet<Fact>,
    /// The timers that were set before the step, and that do not fire in it.
    pub waiting: BTreeSet<Fact>,
    /// The facts that the step adds to the history. The first value of each is its location.
    pub recorded: BTreeSet<Fact>,
    /// The faults of the step.
    pub faults: Vec<Fault>,
    /// See [`ScheduledStep::waiting_loops`].
    pub waiting_loops: Vec<Vec<ScheduledStep>>,
}

impl StepRecord {
    /// Returns the node, the deliveries and the faults of the step, without its results.
    pub fn scheduled(&self) -> ScheduledStep {
        ScheduledStep {
            node: self.node,
            deliver: self.delivered.clone(),
            input: self.input.clone(),
            faults: self.faults.clone(),
            waiting_loops: self.waiting_loops.clone(),
        }
    }

    /// Returns the number of copies of a sent message that are in flight after the step: usually 1,
    /// and 0 if a fault loses the message.
    pub fn copies(&self, message: &LocatedFact) -> u64 {
        // A message of a node to itself does not pass through the network.
        if message.node == self.node || self.crash_notices.contains(message) {
            return 1;
        }
        if self.faults.iter().any(|fault| fault.loses(message)) {
            return 0;
        }
        if self.faults.iter().any(|fault| fault.duplicates(message)) { 2 } else { 1 }
    }

    /// Iterates over the facts of the step that have a part in connections.
    pub fn connection_facts<'r>(
        &'r self,
        program: &'r Program,
        part: ConnectionPart,
    ) -> impl Iterator<Item = &'r Fact> {
        self.derived.iter().filter(move |fact| program.connection_part(fact.relation) == Some(part))
    }

    /// Returns what the written rules receive of something that arrives in the step. That is
    /// nothing if it is hidden, or on a connection that the node no longer reads.
    pub fn as_read(&self, program: &Program, delivered: &Fact) -> Option<Fact> {
        let is_read = program.connection_part(delivered.relation).is_none()
            || self.connection_facts(program, ConnectionPart::Reads).next().is_some();
        if is_read { program.as_written(delivered) } else { None }
    }

    /// Returns the deliveries [as they are read](Self::as_read).
    pub fn written_deliveries(&self, program: &Program) -> Vec<Delivered> {
        let as_read =
            |it: &Delivered| Some(Delivered { fact: self.as_read(program, &it.fact)?, ..*it });
        self.delivered.iter().filter_map(as_read).collect()
    }

    /// Returns what the step sends, [as the rules write it](Program::as_written).
    pub fn written_sends(&self, program: &Program) -> BTreeSet<LocatedFact> {
        let as_written = |it: &LocatedFact| {
            Some(LocatedFact { node: it.node, fact: program.as_written(&it.fact)? })
        };
        self.sent.iter().filter_map(as_written).collect()
    }

    /// Returns the peer about which the step gets `disconnected`, if any.
    pub fn disconnected_peer(&self, program: &Program) -> Option<NodeId> {
        let peer = self.connection_facts(program, ConnectionPart::Event).next()?.values[0];
        program.node_ids().find(|&node| program.node_value(node) == peer)
    }

    /// Returns whether the step has a fault, which may be a disconnect.
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty() || self.disconnects
    }

    /// Returns whether the node crashes in the step.
    pub fn crashes(&self) -> bool {
        self.faults.iter().any(Fault::is_crash)
    }

    /// Returns whether the node restarts at the end of the step.
    pub fn restarts(&self) -> bool {
        self.faults.contains(&Fault::Restart)
    }
}

/// The reason why a step cannot be taken. The simulation then stays as it was.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StepError {
    /// The step delivers more copies of a message than are in flight.
    NotInFlight {
        /// The message.
        fact: Fact,
        /// The number of copies that the step delivers.
        wanted: u64,
        /// The number of copies in flight to the node.
        in_flight: u64,
    },
    /// The step delivers a message before another one that is ahead of it. Only with ordered
    /// channels.
    OutOfOrder {
        /// The message that is delivered too early.
        fact: Fact,
        /// The message that must be delivered first.
        earlier: Fact,
        /// The sender of `earlier`.
        from: NodeId,
        /// Why `earlier` is ahead.
        order: MessageOrder,
    },
    /// The step fires a timer that still waits for a shorter one.
    TimerWaits {
        /// The timer that fires too early.
        timer: Fact,
        /// The timer that has to end first.
        shorter: LocatedFact,
    },
    /// The step does not say which sender a message is from. Only with ordered channels, if several
    /// senders have copies in flight and not all of them are delivered.
    SeveralSenders {
        /// The message.
        fact: Fact,
    },
    /// No `may` rule allows this input in the step.
    NotOffered {
        /// The input.
        fact: Fact,
    },
    /// The node has crashed in an earlier step.
    Crashed,
    /// The step has a crash and another fault (semantics §5).
    FaultBesideCrash,
    /// The step has an omission or a duplication, although the program has connections.
    FaultBesideConnections,
    /// A fault loses a message on a connection, but not one that the step writes behind it.
    GapInConnection,
    /// The step delivers several messages to a node that receives one at a time.
    SeveralMessages,
    /// The step receives a message or timer or takes an input, although its node
    /// [is recovering](Simulation::is_recovering).
    Recovering,
    /// The node would be too many steps ahead of another one.
    TooFarAhead {
        /// The maximum number of steps.
        drift: u32,
    },
    /// The evaluation of the local step failed.
    Eval(EvalError),
    /// The evaluation of the history rules or the observer rules failed after the step. The rule is
    /// an index into [`Program::observers`].
    Observe(EvalError),
}

impl StepError {
    /// Returns the limit that was reached, if that is the reason and not a mistake in the program
    /// or the schedule.
    pub fn bound(&self) -> Option<Bound> {
        match self {
            StepError::Eval(error) | StepError::Observe(error) => error.bound(),
            _ => None,
        }
    }
}

/// The state of a node between its steps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct NodeState {
    steps: u64,
    carried: FactSet,
    /// The facts that held in the latest step.
    latest: Option<FactSet>,
    /// The state before the latest step, or `None` if there is no such step or the node restarted
    /// in it.
    previous: Option<Arc<NodeState>>,
    /// The facts of the node that properties see in a snapshot. They are computed on first use.
    shown: Option<Arc<BTreeSet<Fact>>>,
    /// See [`Simulation::boots`].
    boots: bool,
    crashed: bool,
}

/// The facts that the program text gives to a node.
#[derive(Debug, Clone, Default)]
struct Given {
    always: FactSet,
    events: BTreeMap<u64, Vec<Fact>>,
}

/// What a run remembers apart from its nodes and messages.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Past {
    history: BTreeSet<Fact>,
    /// How often each `may` rule was applied. Rules without a limit are not counted.
    inputs_taken: Vec<u32>,
    timer_waits: TimerWaits,
}

impl Past {
    fn new(program: &Program) -> Past {
        let inputs_taken = vec![0; program.environment.inputs.len()];
        Past { history: BTreeSet::new(), inputs_taken, timer_waits: TimerWaits::new() }
    }
}

/// Which timers and causal messages have to wait for which others. Along with the messages in
/// flight and their channels, this decides what can arrive.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Precedence {
    timer_waits: TimerWaits,
    causal_pasts: CausalPasts,
}

/// A run that is being simulated.
#[derive(Debug)]
pub struct Simulation<'p> {
    program: &'p Program,
    budget: Budget,
    evaluator: Naive<'p>,
    /// A faster replacement for `evaluator` in local steps, for runs that need not confirm a
    /// counterexample.
    fast: Option<Box<dyn FastEvaluator>>,
    /// The results of earlier local steps, if they are memoized.
    memo: Option<StepMemo>,
    given: Vec<Given>,
    nodes: Vec<NodeState>,
    buffer: Buffer,
    /// The copies in `buffer` one by one, with ordered channels. Empty otherwise.
    channels: Channels,
    past: Past,
}

/// A saved state of a [`Simulation`].
#[derive(Debug, Clone)]
pub struct SavedState {
    nodes: Vec<NodeState>,
    buffer: Buffer,
    channels: Channels,
    past: Past,
}

/// The messages that arrive in a step.
struct Arrivals {
    delivered: Vec<Delivered>,
    /// The ordered channels without these messages.
    channels_after: Channels,
}

impl<'p> Simulation<'p> {
    /// Creates a simulation in the initial state: nothing is in flight or carried, and no step has
    /// been taken.
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        let mut given = vec![Given::default(); program.nodes.len()];
        let mut always = vec![Vec::new(); program.nodes.len()];
        for initial in &program.facts {
            let facts = match initial.when {
                When::Always => &mut always[initial.node],
                When::Step(step) => given[initial.node].events.entry(step).or_default(),
            };
            facts.push(initial.fact.clone());
        }
        for (given, always) in given.iter_mut().zip(always) {
            given.always = always.into();
        }

        Simulation {
            program,
            budget: budget.clone(),
            evaluator: Naive::within(program, budget.clone()),
            fast: None,
            memo: None,
            given,
            nodes: vec![NodeState::default(); program.nodes.len()],
            buffer: Buffer::new(),
            channels: Channels::default(),
            past: Past::new(program),
        }
    }

    /// Like [`Simulation::new`], but saves the result of each local step. This is useful for a
    /// program that runs many times.
    pub fn memoizing(program: &'p Program, budget: &Budget) -> Self {
        Simulation { memo: Some(StepMemo::default()), ..Self::new(program, budget) }
    }

    /// Returns to the initial state.
    pub fn reset(&mut self) {
        self.nodes.fill(NodeState::default());
        self.buffer.clear();
        self.channels = Channels::default();
        self.past = Past::new(self.program);
    }

    /// Takes one step. If a message is listed several times, the numbers of copies are added.
    ///
    /// # Errors
    /// Fails if a message is not in flight, if its channel does not allow it yet, or if the
    /// evaluation fails.
    ///
    /// # Panics
    /// Panics if the node is not in the network of the program.
    pub fn deliver(&mut self, step: &ScheduledStep) -> Result<StepRecord, StepError> {
        self.check_can_step(step)?;
        self.check_input(step)?;
        let arrivals = self.arrivals(step)?;

        let mut input = self.idle_input(step.node);
        input.arriving.extend(arrivals.delivered.iter().map(|delivery| delivery.fact.clone()));
        input.arriving.extend(step.input.clone());
        let StepResult { derived, next, sent } =
            self.evaluate_step(input).map_err(StepError::Eval)?;
        let effects = AsyncEffects::new(self.program, step.node, sent).map_err(StepError::Eval)?;
        self.check_lost_suffix(step, &effects.messages)?;
        let history = self.history_after(step, &derived).map_err(StepError::Observe)?;

        // Nothing can fail any more, so the state may now change.
        let mut record = self.commit(step, arrivals, derived, next, effects);
        if let Some(history) = history {
            record.recorded = history.difference(self.history()).cloned().collect();
            self.past.history = history;
        }
        Ok(record)
    }

    /// Like [`Self::deliver`], but the caller says what the local step derives. So only the network
    /// checks the step.
    ///
    /// # Errors
    /// Fails if a message is not in flight, or if its channel does not allow it yet.
    pub fn deliver_with(
        &mut self,
        step: &ScheduledStep,
        result: StepResult,
    ) -> Result<StepRecord, StepError> {
        self.check_can_step(step)?;
        let arrivals = self.arrivals(step)?;
        let effects =
            AsyncEffects::new(self.program, step.node, result.sent).map_err(StepError::Eval)?;
        Ok(self.commit(step, arrivals, result.derived.into(), result.next.into(), effects))
    }

    /// Checks that the faults of a step leave no gap in what it writes on a connection.
    fn check_lost_suffix(
        &self,
        step: &ScheduledStep,
        sent: &BTreeSet<LocatedFact>,
    ) -> Result<(), StepError> {
        let is_lost = |message: &&LocatedFact| step.faults.iter().any(|fault| fault.loses(message));
        let has_gap = sent.iter().filter(is_lost).any(|lost| {
            let mut kept = sent.iter().filter(|other| other.node == lost.node && !is_lost(other));
            !self.has_crashed(lost.node)
                && kept.any(|kept| self.program.is_ahead_on_connection(&lost.fact, &kept.fact))
        });
        if has_gap { Err(StepError::GapInConnection) } else { Ok(()) }
    }

    /// Checks that the network can deliver the messages of a step.
    fn arrivals(&self, step: &ScheduledStep) -> Result<Arrivals, StepError> {
        self.check_durations(step)?;
        if !self.program.has_ordered_channels() {
            let delivered = self.unordered_deliveries(step)?;
            return Ok(Arrivals { delivered, channels_after: Channels::default() });
        }

        // `fifo` may apply to some relations only.
        let (ordered, unordered): (Vec<_>, Vec<_>) =
            step.deliver.iter().cloned().partition(|delivery| self.is_ordered(&delivery.fact));
        let (channels_after, mut delivered) =
            self.channels.take(&ScheduledStep::new(step.node, ordered))?;
        delivered.extend(self.unordered_deliveries(&ScheduledStep::new(step.node, unordered))?);
        delivered.sort();
        Ok(Arrivals { delivered, channels_after })
    }

    fn is_ordered(&self, message: &Fact) -> bool {
        self.program.connection(message.relation).is_some()
    }

    /// Applies a step that has passed all checks, except for its effect on the history. `next` is
    /// what its inductive rules derive.
    fn commit(
        &mut self,
        step: &ScheduledStep,
        arrivals: Arrivals,
        derived: FactSet,
        next: FactSet,
        effects: AsyncEffects,
    ) -> StepRecord {
        let node = step.node;
        self.channels = arrivals.channels_after;
        for Delivered { fact, copies, .. } in &arrivals.delivered {
            let message = LocatedFact { node, fact: fact.clone() };
            let left = self.in_flight(&message) - copies;
            if left == 0 {
                self.buffer.remove(&message);
            } else {
                self.buffer.insert(message, left);
            }
        }

        let restarts = step.restarts();
        let mut carried = next;
        if restarts {
            carried = carried.filtered(|fact| self.program.is_durable(fact.relation));
        }

        // A new timer counts as a message of the node to itself.
        let waiting = self.timers(node);
        let timers = effects.timers_after(self.program, &waiting, restarts);
        let cancelled =
            waiting.iter().chain(&effects.timers).filter(|timer| !timers.contains(timer));
        let mut messages = effects.messages;
        for timer in timers.difference(&waiting) {
            messages.insert(LocatedFact { node, fact: timer.clone() });
        }

        let crashes = step.faults.iter().any(Fault::is_crash);
        let crash_notices = if crashes { self.program.crash_notices(node) } else { Vec::new() };
        messages.extend(crash_notices.iter().cloned());

        let record = StepRecord {
            node,
            step: self.steps_taken(node) + 1,
            delivered: arrivals.delivered,
            derived,
            carried,
            input: step.input.clone(),
            sent: messages,
            crash_notices,
            disconnects: step.disconnects(self.program),
            cancelled: cancelled.cloned().collect(),
            waiting,
            recorded: BTreeSet::new(),
            faults: step.faults.clone(),
            waiting_loops: step.waiting_loops.clone(),
        };
        self.update_network(&record);
        self.update_timer_waits(&record);
        self.count_input(&record);
        self.update_node(&record);
        record
    }

    /// Returns the input of the next step of a node if it receives nothing.
    fn idle_input(&self, node: NodeId) -> StepInput {
        self.idle_input_from(node, &self.nodes[node])
    }

    fn idle_input_from(&self, node: NodeId, state: &NodeState) -> StepInput {
        let given = &self.given[node];
        let events = given.events.get(&(state.steps + 1));
        let mut arriving: BTreeSet<Fact> = events.into_iter().flatten().cloned().collect();
        if state.boots {
            arriving.extend(self.program.boot_facts(node));
        }
        StepInput { node, arriving, carried: state.carried.clone(), always: given.always.clone() }
    }

    /// Sends the messages of a step, and drops those that can no longer arrive.
    fn update_network(&mut self, record: &StepRecord) {
        let node = record.node;
        for timer in &record.cancelled {
            self.buffer.remove(&LocatedFact { node, fact: timer.clone() });
        }

        let mut surviving = Vec::new();
        for message in &record.sent {
            let copies = record.copies(message);
            if copies == 0 || self.has_crashed(message.node) {
                continue;
            }
            *self.buffer.entry(message.clone()).or_insert(0) += copies;
            surviving.push((message, copies));
        }
        if self.program.has_ordered_channels() {
            self.channels.send(self.program, node, record.step, &surviving);
        }

        if record.crashes() {
            self.buffer.retain(|message, _| message.node != node);
            self.channels.forget(node);
        }
    }

    /// Counts the input of a step against the limit of its `may` rule.
    fn count_input(&mut self, record: &StepRecord) {
        if let Some(offer) = &record.input
            && let Some(rule) = self.program.input_rule(offer.relation)
            && self.program.environment.inputs[rule].limit.is_some()
        {
            self.past.inputs_taken[rule] += 1;
        }
    }

    fn update_node(&mut self, record: &StepRecord) {
        let node = record.node;
        let restarts = record.restarts();

        // Snapshots look back only one step, so the older states can go.
        let previous = std::mem::take(&mut self.nodes[node]);
        let previous = NodeState { latest: None, previous: None, shown: None, ..previous };

        self.nodes[node] = NodeState {
            steps: record.step,
            carried: record.carried.clone(),
            latest: Some(record.derived.clone()),
            previous: if restarts { None } else { Some(Arc::new(previous)) },
            boots: restarts && self.program.has_boot_step(node),
            crashed: record.crashes(),
            shown: None,
        };
    }

    /// Checks whether a node can take a step, apart from the messages that the step delivers.
    fn check_can_step(&self, step: &ScheduledStep) -> Result<(), StepError> {
        self.budget.check().map_err(|bound| StepError::Eval(EvalError::Stopped(bound)))?;
        if self.nodes[step.node].crashed {
            return Err(StepError::Crashed);
        }
        if step.faults.len() > 1 && step.faults.iter().any(Fault::is_crash) {
            return Err(StepError::FaultBesideCrash);
        }
        let has_connections = self.program.connections().is_some();
        if step.faults.iter().any(|fault| !fault.kind().applies(has_connections)) {
            return Err(StepError::FaultBesideConnections);
        }

        let copies = step
            .deliver
            .iter()
            .fold(0u64, |copies, delivered| copies.saturating_add(delivered.copies));
        if copies > 1 && self.program.is_serial(step.node) {
            return Err(StepError::SeveralMessages);
        }
        if (copies > 0 || step.input.is_some()) && self.is_recovering(step.node) {
            return Err(StepError::Recovering);
        }

        let live = self.nodes.iter().filter(|state| !state.crashed);
        let slowest = live.map(|state| state.steps).min().unwrap_or(0);
        match self.program.delivery.drift {
            Some(drift) if self.steps_taken(step.node) >= slowest + u64::from(drift) => {
                Err(StepError::TooFarAhead { drift })
            }
            _ => Ok(()),
        }
    }

    /// Returns whether no further step of a node has an event, or [boots](Self::boots) it.
    pub fn is_past_events(&self, node: NodeId) -> bool {
        self.steps_taken(node) >= self.last_event(node) && !self.boots(node)
    }

    /// Returns whether a node has crashed.
    pub fn has_crashed(&self, node: NodeId) -> bool {
        self.nodes[node].crashed
    }

    /// Returns whether the next step of a node is the first one after a restart, and differs from
    /// other steps because of that ([`Program::has_boot_step`]).
    pub fn boots(&self, node: NodeId) -> bool {
        self.nodes[node].boots
    }

    /// Returns whether a `serial` node has restarted in its latest step. Its next step is then a
    /// *recovery step*, which receives no message or timer and takes no input (semantics §5).
    pub fn is_recovering(&self, node: NodeId) -> bool {
        self.boots(node) && self.program.is_serial(node)
    }

    /// Returns the deliveries of a step, sorted and combined, if all copies are in flight.
    fn unordered_deliveries(&self, step: &ScheduledStep) -> Result<Vec<Delivered>, StepError> {
        let without_senders =
            step.deliver.iter().map(|delivered| Delivered { from: None, ..delivered.clone() });
        let wanted = ScheduledStep::new(step.node, without_senders).deliver;
        for &Delivered { ref fact, copies, .. } in &wanted {
            let in_flight = self.in_flight(&LocatedFact { node: step.node, fact: fact.clone() });
            if copies > in_flight {
                return Err(StepError::NotInFlight {
                    fact: fact.clone(),
                    wanted: copies,
                    in_flight,
                });
            }
        }
        Ok(wanted)
    }

    /// Returns the program that is simulated.
    pub fn program(&self) -> &'p Program {
        self.program
    }

    /// Returns the number of steps that a node has taken.
    pub fn steps_taken(&self, node: NodeId) -> u64 {
        self.nodes[node].steps
    }

    /// Returns the facts that inductive rules have derived for the next step of a node.
    pub fn carried(&self, node: NodeId) -> &FactSet {
        &self.nodes[node].carried
    }

    /// Returns the facts that hold in the latest step of a node, if it has taken a step.
    pub fn latest(&self, node: NodeId) -> Option<&FactSet> {
        self.nodes[node].latest.as_ref()
    }

    /// Returns all messages in flight.
    pub fn buffer(&self) -> &Buffer {
        &self.buffer
    }

    /// Returns the number of copies of a message that are in flight.
    pub fn in_flight(&self, message: &LocatedFact) -> u64 {
        self.buffer.get(message).copied().unwrap_or(0)
    }

    /// Returns all messages in flight to a node. With ordered channels, they are listed by sender.
    pub fn in_flight_to(&self, node: NodeId) -> Vec<Delivered> {
        let mut messages = self.channels.in_flight_to(node);
        for (message, &copies) in &self.buffer {
            if message.node == node && !self.is_ordered(&message.fact) {
                messages.push(Delivered { fact: message.fact.clone(), from: None, copies });
            }
        }
        messages
    }

    /// Returns those of [`Self::in_flight_to`] that can arrive together in the next step of a node
    /// that is not `serial`. These are all but the timers that wait for shorter ones.
    pub fn receivable(&self, node: NodeId) -> Vec<Delivered> {
        let mut messages = self.in_flight_to(node);
        messages.retain(|message| self.awaited_timer(node, &message.fact).is_none());
        messages
    }

    /// Returns the copies on the ordered channels to a node, in an order in which they can arrive
    /// one by one.
    pub fn queue(&self, node: NodeId) -> Vec<&MessageCopy> {
        self.channels.queue(node).collect()
    }

    /// Returns which timers and causal messages have to wait for which others.
    pub fn precedence(&self) -> Precedence {
        let causal_pasts = self.channels.causal_pasts(self.program);
        Precedence { timer_waits: self.past.timer_waits.clone(), causal_pasts }
    }

    /// Returns the messages in flight by channel. Empty unless channels are ordered.
    pub fn channels(&self) -> ChannelContents {
        self.channels.contents()
    }

    /// Returns the last local step at which the program gives a fact to a node, or 0 if there is no
    /// such step.
    pub fn last_event(&self, node: NodeId) -> u64 {
        self.given[node].events.last_key_value().map_or(0, |(&step, _)| step)
    }

    /// Saves the current state.
    pub fn save(&self) -> SavedState {
        SavedState {
            nodes: self.nodes.clone(),
            buffer: self.buffer.clone(),
            channels: self.channels.clone(),
            past: self.past.clone(),
        }
    }

    /// Returns to a saved state of this simulation.
    pub fn rewind(&mut self, saved: SavedState) {
        self.nodes = saved.nodes;
        self.buffer = saved.buffer;
        self.channels = saved.channels;
        self.past = saved.past;
    }
}
