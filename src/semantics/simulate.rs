//! Simulates one run step by step, as semantics §2 defines it.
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

mod environment;

use crate::budget::{Bound, Budget};
use crate::channels::{Channels, Contents};
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep, StepResult};
use dedalus::program::{Fact, Fault, LocatedFact, NodeId, Order, Program, When};
use dedalus::schedule::{Delivered, ScheduledStep};
use environment::Sent;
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
    pub derived: BTreeSet<Fact>,
    /// The facts that the node carries to its next step. After a restart, these are the durable
    /// ones.
    pub carried: BTreeSet<Fact>,
    /// The offer of a `may` rule that the step took.
    pub input: Option<Fact>,
    /// The messages that were sent, one copy each. This includes messages that a fault loses or
    /// doubles, and the timers that are set after the step only because of it.
    pub sent: BTreeSet<LocatedFact>,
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
        let has = |affects: fn(&Fault, &LocatedFact) -> bool| {
            message.node != self.node && self.faults.iter().any(|fault| affects(fault, message))
        };
        if has(Fault::loses) { 0 } else { 1 + u64::from(has(Fault::doubles)) }
    }

    /// Returns whether the node crashes in the step.
    pub fn crashes(&self) -> bool {
        self.faults.iter().any(Fault::is_crash)
    }
}

/// The reason why a step cannot be taken. The simulation then stays as it was.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Impossible {
    /// The step delivers more copies of a message than are in flight.
    NotInFlight {
        /// The message.
        fact: Fact,
        /// The number of copies that the step delivers.
        wanted: u64,
        /// The number of copies in flight to the node.
        in_flight: u64,
    },
    /// The step delivers a message before another one that the same sender sent in an earlier step.
    /// Only with ordered channels.
    OutOfOrder {
        /// The message that is delivered too early.
        fact: Fact,
        /// The message that must be delivered first.
        earlier: Fact,
        /// The sender of both messages.
        from: NodeId,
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
    /// The step delivers several messages to a node that receives one at a time.
    SeveralMessages,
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

impl Impossible {
    /// Returns the limit that was reached, if that is the reason and not a mistake in the program
    /// or the schedule.
    pub fn bound(&self) -> Option<Bound> {
        match self {
            Impossible::Eval(error) | Impossible::Observe(error) => error.bound(),
            _ => None,
        }
    }
}

/// The state of a node between its steps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct NodeState {
    steps: u64,
    carried: BTreeSet<Fact>,
    latest: Option<BTreeSet<Fact>>,
    /// The state before the latest step, or `None` if there is no such step or the node restarted
    /// in it.
    previous: Option<Arc<NodeState>>,
    /// What snapshots show of the node, once one of them has needed it.
    shown: Option<Arc<BTreeSet<Fact>>>,
    /// Whether the next step is the first one after a restart, and has facts because of that.
    boots: bool,
    crashed: bool,
}

/// The facts that the program text gives to a node.
#[derive(Debug, Clone, Default)]
struct Given {
    always: BTreeSet<Fact>,
    events: BTreeMap<u64, Vec<Fact>>,
}

/// What a run remembers apart from its nodes and messages.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Past {
    history: BTreeSet<Fact>,
    /// How often each `may` rule was applied. Rules without a limit are not counted.
    inputs: Vec<u32>,
}

impl Past {
    fn new(program: &Program) -> Past {
        Past { history: BTreeSet::new(), inputs: vec![0; program.environment.inputs.len()] }
    }
}

/// A global state after the last event. It determines which steps can follow.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SettledState {
    carried: Vec<BTreeSet<Fact>>,
    buffer: Buffer,
    channels: Contents,
    past: Past,
}

/// A run that is being simulated.
#[derive(Debug)]
pub struct Simulation<'p> {
    program: &'p Program,
    budget: Budget,
    evaluator: Naive<'p>,
    /// What evaluates local steps instead, if the run is not meant as evidence.
    fast: Option<Box<dyn LocalStep>>,
    /// The outcomes of earlier steps by node and input, if they are saved. They determine the
    /// outcome of a local step.
    known: Option<BTreeMap<(NodeId, BTreeSet<Fact>), StepResult>>,
    given: Vec<Given>,
    nodes: Vec<NodeState>,
    buffer: Buffer,
    /// The copies in `buffer` one by one, with ordered channels. Empty otherwise.
    channels: Channels,
    past: Past,
}

/// Creates a simulation in the initial state, like [`Simulation::new`].
pub type Simulator = for<'p> fn(&'p Program, &Budget) -> Simulation<'p>;

/// The simulator with the reference evaluator.
pub const REFERENCE: Simulator = |program, budget| Simulation::new(program, budget);

/// A saved state of a [`Simulation`].
#[derive(Debug, Clone)]
pub struct Moment {
    nodes: Vec<NodeState>,
    buffer: Buffer,
    channels: Channels,
    past: Past,
}

impl<'p> Simulation<'p> {
    /// Creates a simulation in the initial state: nothing is in flight or carried, and no step has
    /// been taken.
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        let mut given = vec![Given::default(); program.nodes.len()];
        for initial in &program.facts {
            let at = &mut given[initial.node.0 as usize];
            match initial.when {
                When::Always => {
                    at.always.insert(initial.fact.clone());
                }
                When::Step(k) => at.events.entry(k).or_default().push(initial.fact.clone()),
            }
        }
        Simulation {
            program,
            budget: budget.clone(),
            evaluator: Naive::within(program, budget.clone()),
            fast: None,
            known: None,
            given,
            nodes: vec![NodeState::default(); program.nodes.len()],
            buffer: Buffer::new(),
            channels: Channels::default(),
            past: Past::new(program),
        }
    }

    /// Like [`Simulation::new`], but saves the outcome of each local step. This is useful for a
    /// program that runs many times.
    pub fn remembering(program: &'p Program, budget: &Budget) -> Self {
        Simulation { known: Some(BTreeMap::new()), ..Self::new(program, budget) }
    }

    /// Like [`Simulation::new`], but another evaluator takes the local steps. Such a run confirms
    /// no counterexample.
    pub fn with_evaluator(
        program: &'p Program,
        budget: &Budget,
        evaluator: Box<dyn LocalStep>,
    ) -> Self {
        Simulation { fast: Some(evaluator), ..Self::new(program, budget) }
    }

    /// Returns to the initial state.
    pub fn restart(&mut self) {
        self.nodes.fill(NodeState::default());
        self.buffer.clear();
        self.channels = Channels::default();
        self.past = Past::new(self.program);
    }

    fn outcome(&mut self, node: NodeId, input: BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        if let Some(fast) = &mut self.fast {
            return fast.step(node, &input);
        }
        let Some(known) = &mut self.known else { return self.evaluator.step(node, &input) };
        let key = (node, input);
        if let Some(outcome) = known.get(&key) {
            return Ok(outcome.clone());
        }
        let outcome = self.evaluator.step(node, &key.1)?;
        known.insert(key, outcome.clone());
        Ok(outcome)
    }

    /// Takes one step. If a message is listed several times, the numbers of copies are added.
    ///
    /// # Errors
    /// Fails if a message is not in flight, if its channel does not allow it yet, or if the
    /// evaluation fails.
    ///
    /// # Panics
    /// Panics if the node is not in the network of the program.
    pub fn deliver(&mut self, step: &ScheduledStep) -> Result<StepRecord, Impossible> {
        self.take(step, None)
    }

    /// Like [`Self::deliver`], but the caller says what the local step derives. So only the network
    /// checks the step.
    ///
    /// # Errors
    /// Fails if a message is not in flight, or if its channel does not allow it yet.
    pub fn deliver_with(
        &mut self,
        step: &ScheduledStep,
        outcome: StepResult,
    ) -> Result<StepRecord, Impossible> {
        self.take(step, Some(outcome))
    }

    fn take(
        &mut self,
        step: &ScheduledStep,
        given: Option<StepResult>,
    ) -> Result<StepRecord, Impossible> {
        self.budget.check().map_err(|bound| Impossible::Eval(EvalError::Stopped(bound)))?;
        let (node, program, is_given) = (step.node, self.program, given.is_some());
        self.may_take(step)?;
        if !is_given {
            self.may_take_input(step)?;
        }
        let (rest, delivered) = match self.program.order {
            Order::Any => (Channels::default(), self.possible(step)?),
            Order::Fifo => {
                // Only some relations may be on a connection.
                let ordered =
                    |delivered: &&Delivered| program.connection(delivered.fact.relation).is_some();
                let (ordered, others): (Vec<_>, Vec<_>) = step.deliver.iter().partition(ordered);
                let part =
                    |copies: Vec<&Delivered>| ScheduledStep::of(node, copies.into_iter().cloned());
                let (rest, mut delivered) = self.channels.take(&part(ordered))?;
                delivered.extend(self.possible(&part(others))?);
                delivered.sort();
                (rest, delivered)
            }
        };
        let evaluate = || {
            let mut input = self.idle_input(node);
            input.extend(
                delivered.iter().map(|delivered| &delivered.fact).chain(&step.input).cloned(),
            );
            self.outcome(node, input).map_err(Impossible::Eval)
        };
        let StepResult { derived, next, sent } = given.map_or_else(evaluate, Ok)?;
        let sent = Sent::new(program, node, sent).map_err(Impossible::Eval)?;
        let history = if is_given {
            None
        } else {
            self.history_after(step, &derived).map_err(Impossible::Observe)?
        };

        self.channels = rest;
        for Delivered { fact, copies, .. } in &delivered {
            let message = LocatedFact { node, fact: fact.clone() };
            let left = self.in_flight(&message) - copies;
            if left == 0 {
                self.buffer.remove(&message);
            } else {
                self.buffer.insert(message, left);
            }
        }
        let waiting = self.timers(node);
        let timers = sent.timers_after(program, &waiting, step.faults.contains(&Fault::Restart));
        let mut record = StepRecord {
            node,
            step: self.steps_taken(node) + 1,
            delivered,
            derived,
            input: step.input.clone(),
            sent: sent.messages,
            cancelled: waiting
                .iter()
                .chain(&sent.timers)
                .filter(|timer| !timers.contains(timer))
                .cloned()
                .collect(),
            waiting: waiting.iter().cloned().collect(),
            recorded: history
                .iter()
                .flat_map(|history| history.difference(self.history()))
                .cloned()
                .collect(),
            faults: step.faults.clone(),
            waiting_loops: step.waiting_loops.clone(),
            ..StepRecord::default()
        };
        record.sent.extend(
            timers.difference(&waiting).map(|timer| LocatedFact { node, fact: timer.clone() }),
        );
        if let Some(history) = history {
            self.past.history = history;
        }
        self.finish_step(&record, next);
        record.carried = self.carried(node).clone();
        Ok(record)
    }

    /// Returns the input of the next step of a node if it receives nothing.
    fn idle_input(&self, node: NodeId) -> BTreeSet<Fact> {
        self.idle_input_from(node, &self.nodes[node.0 as usize])
    }

    fn idle_input_from(&self, node: NodeId, state: &NodeState) -> BTreeSet<Fact> {
        let given = &self.given[node.0 as usize];
        let mut input: BTreeSet<Fact> = given.always.union(&state.carried).cloned().collect();
        input.extend(given.events.get(&(state.steps + 1)).into_iter().flatten().cloned());
        if state.boots {
            input.extend(self.program.boot_facts(node));
        }
        input
    }

    /// Sends the messages of a step, and applies its faults. `carried` is what its inductive rules
    /// derive.
    fn finish_step(&mut self, record: &StepRecord, mut carried: BTreeSet<Fact>) {
        let (node, program) = (record.node, self.program);
        for timer in &record.cancelled {
            self.buffer.remove(&LocatedFact { node, fact: timer.clone() });
        }
        for message in
            record.sent.iter().filter(|message| !self.nodes[message.node.0 as usize].crashed)
        {
            let copies = record.copies(message);
            if copies > 0 {
                *self.buffer.entry(message.clone()).or_insert(0) += copies;
            }
            if let Some(connection) = program.connection(message.fact.relation) {
                self.channels.send(node, record.step, connection, message, copies);
            }
        }
        if let Some(rule) =
            record.input.as_ref().and_then(|offer| program.input_rule(offer.relation))
        {
            self.past.inputs[rule] += u32::from(program.environment.inputs[rule].limit.is_some());
        }
        let (restarts, crashed) = (record.faults.contains(&Fault::Restart), record.crashes());
        if restarts {
            carried.retain(|fact| program.is_durable(fact.relation));
        }
        if crashed {
            self.buffer.retain(|message, _| message.node != node);
            self.channels.forget(node);
        }
        let previous = std::mem::take(&mut self.nodes[node.0 as usize]);
        let previous = NodeState { latest: None, previous: None, shown: None, ..previous };
        self.nodes[node.0 as usize] = NodeState {
            steps: record.step,
            carried,
            latest: Some(record.derived.clone()),
            previous: (!restarts).then(|| Arc::new(previous)),
            boots: restarts && !program.boot_facts(node).is_empty(),
            crashed,
            shown: None,
        };
    }

    /// Checks whether a node can take a step, apart from the messages that the step delivers.
    fn may_take(&self, step: &ScheduledStep) -> Result<(), Impossible> {
        if self.nodes[step.node.0 as usize].crashed {
            return Err(Impossible::Crashed);
        }
        if step.faults.len() > 1 && step.faults.iter().any(Fault::is_crash) {
            return Err(Impossible::FaultBesideCrash);
        }
        let copies = step
            .deliver
            .iter()
            .fold(0u64, |copies, delivered| copies.saturating_add(delivered.copies));
        if copies > 1 && self.program.is_serial(step.node) {
            return Err(Impossible::SeveralMessages);
        }
        let live = self.nodes.iter().filter(|state| !state.crashed);
        let least = live.map(|state| state.steps).min().unwrap_or(0);
        match self.program.delivery.drift {
            Some(drift) if self.steps_taken(step.node) >= least + u64::from(drift) => {
                Err(Impossible::TooFarAhead { drift })
            }
            _ => Ok(()),
        }
    }

    /// Returns whether no further step of a node has an event, or the facts that hold after a
    /// restart.
    pub fn is_past_events(&self, node: NodeId) -> bool {
        self.steps_taken(node) >= self.last_event(node) && !self.boots(node)
    }

    /// Returns whether a node has crashed.
    pub fn has_crashed(&self, node: NodeId) -> bool {
        self.nodes[node.0 as usize].crashed
    }

    /// Returns whether the next step of a node has facts because it is the first one after a
    /// restart.
    pub fn boots(&self, node: NodeId) -> bool {
        self.nodes[node.0 as usize].boots
    }

    /// Returns the deliveries of a step, sorted and combined, if all copies are in flight.
    fn possible(&self, step: &ScheduledStep) -> Result<Vec<Delivered>, Impossible> {
        let without_senders =
            step.deliver.iter().map(|delivered| Delivered { from: None, ..delivered.clone() });
        let wanted = ScheduledStep::of(step.node, without_senders).deliver;
        for &Delivered { ref fact, copies, .. } in &wanted {
            let in_flight = self.in_flight(&LocatedFact { node: step.node, fact: fact.clone() });
            if copies > in_flight {
                return Err(Impossible::NotInFlight {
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
        self.nodes[node.0 as usize].steps
    }

    /// Returns the facts that inductive rules have derived for the next step of a node.
    pub fn carried(&self, node: NodeId) -> &BTreeSet<Fact> {
        &self.nodes[node.0 as usize].carried
    }

    /// Returns the facts that hold in the latest step of a node, if it has taken a step.
    pub fn latest(&self, node: NodeId) -> Option<&BTreeSet<Fact>> {
        self.nodes[node.0 as usize].latest.as_ref()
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
        match self.program.order {
            Order::Any => (self.buffer.iter())
                .filter(|(message, _)| message.node == node)
                .map(|(message, &copies)| Delivered {
                    fact: message.fact.clone(),
                    from: None,
                    copies,
                })
                .collect(),
            Order::Fifo => {
                let unordered = |message: &LocatedFact| {
                    self.program.connection(message.fact.relation).is_none()
                };
                let others = self
                    .buffer
                    .iter()
                    .filter(|(message, _)| message.node == node && unordered(message));
                let others = others.map(|(message, &copies)| Delivered {
                    fact: message.fact.clone(),
                    from: None,
                    copies,
                });
                self.channels.in_flight_to(node).into_iter().chain(others).collect()
            }
        }
    }

    /// Returns the messages in flight by channel. Empty unless channels are ordered.
    pub fn channels(&self) -> Contents {
        self.channels.contents()
    }

    /// Returns the last local step at which the program gives a fact to a node, or 0 if there is no
    /// such step.
    pub fn last_event(&self, node: NodeId) -> u64 {
        self.given[node.0 as usize].events.last_key_value().map_or(0, |(&step, _)| step)
    }

    /// Returns the carried facts and the messages in flight if every node is past its last event,
    /// and no node restarts. From equal states, equal choices lead to equal steps.
    pub fn settled(&self) -> Option<SettledState> {
        let over =
            self.program.node_ids().all(|node| self.has_crashed(node) || self.is_past_events(node));
        over.then(|| SettledState {
            carried: self.nodes.iter().map(|state| state.carried.clone()).collect(),
            buffer: self.buffer.clone(),
            channels: self.channels.contents(),
            past: self.past.clone(),
        })
    }

    /// Gives each unordered message with more than `cap` copies in flight the same huge number of
    /// copies.
    ///
    /// This adds runs that do not exist. So the steps after it can show only that something never
    /// happens.
    pub fn saturate(&mut self, cap: u64) {
        for (message, copies) in &mut self.buffer {
            if *copies > cap && self.program.connection(message.fact.relation).is_none() {
                *copies = u64::MAX / 2;
            }
        }
    }

    /// Saves the current state.
    pub fn moment(&self) -> Moment {
        Moment {
            nodes: self.nodes.clone(),
            buffer: self.buffer.clone(),
            channels: self.channels.clone(),
            past: self.past.clone(),
        }
    }

    /// Returns to a saved state of this simulation.
    pub fn rewind(&mut self, moment: Moment) {
        self.nodes = moment.nodes;
        self.buffer = moment.buffer;
        self.channels = moment.channels;
        self.past = moment.past;
    }
}
