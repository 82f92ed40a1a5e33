//! The [`Machine`], which executes the steps of a run on memoized local steps.
//!
//! A node that [may step](Machine::may_step) can idle, take one of its [offers](Machine::offers),
//! or receive [envelopes](Machine::envelopes) that are not blocked.
//!
//! A step has three phases, so that the caller can choose its faults after seeing what it sends:
//!
//! 1. [`Machine::receive`] or [`Machine::accept`] fills the inbox. An *idle* step skips this.
//! 2. [`Machine::evaluate`] applies the rules.
//! 3. [`Machine::commit`] updates the state and sends the messages.
//!
//! The state is that of [`AsynchronousSystem`], with local states, snapshots, history, inputs,
//! crashes and drift. Its buffers stay empty, because the messages are kept in a
//! [`Network`].

use crate::log::Event;
use crate::messages::{SentKind, WalkNote};
use crate::walk::DeliveryEffect;
use dedalus::program::{Fact, NodeId, Program};
use network::{Network, Outgoing};
use rustc_hash::FxHashMap;
use search::system::{System as _, TransitionChoice, TransitionError};
use search::words::ListInterner;
use semantics::budget::{Bound, Budget};
use stepper::eval::store::FactId;
use stepper::system::asynchronous::adversary::{
    Adversary, InjectedInput, Injections, NO_INJECTIONS,
};
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting, local};
use stepper::system::cache::DirectMappedCache;
use stepper::system::local::{LocalId, LocalTransition, NOTHING_SENT, StepKey};
use stepper::system::network::{AddressedFact, EMPTY_BUFFER, EMPTY_INBOX};

/// The maximum number of steps of a sampled run, unless the instance is large.
const MAX_STEPS: usize = 1 << 12;

/// A sampled run may have this many steps for each given fact.
const STEPS_PER_FACT: usize = 8;

/// A sampled run may have one envelope, that is, one entry for a message in flight or a timer, for
/// this many of the steps that it may have.
const STEPS_PER_ENVELOPE: usize = 2;

/// Returns the maximum number of steps of a sampled run, before it has turned out to need more.
fn max_steps(program: &Program) -> u32 {
    u32::try_from(MAX_STEPS.max(STEPS_PER_FACT * program.facts.len())).unwrap_or(u32::MAX)
}

/// Ends a run that has too many steps or envelopes.
pub(crate) const RUN_TOO_LARGE: TransitionError = TransitionError::Bound(Bound::Transitions);

/// The number of steps between two checks of the budget.
const STEPS_BETWEEN_CHECKS: usize = 64;

/// A set of delivered facts, in a form that fits into [`StepKey::inbox`]. Most steps receive at
/// most one fact, and so need no table.
#[derive(Clone, Copy)]
enum InboxKey {
    Empty,
    Single(FactId),
    /// A number in [`Machine::batches`], which is never 0.
    Batch(u32),
}

impl InboxKey {
    fn encode(self) -> u32 {
        match self {
            InboxKey::Empty => EMPTY_INBOX,
            InboxKey::Single(fact) => 2 * fact.0 + 1,
            InboxKey::Batch(batch) => 2 * batch,
        }
    }

    fn decode(word: u32) -> Self {
        if word == EMPTY_INBOX {
            InboxKey::Empty
        } else if word % 2 == 1 {
            InboxKey::Single(FactId(word / 2))
        } else {
            InboxKey::Batch(word / 2)
        }
    }
}

/// A local step whose result is known, but which the run has not taken yet.
#[derive(Clone, Copy)]
pub(crate) struct EvaluatedStep {
    pub key: StepKey,
    pub result: LocalTransition,
}

/// The current run, and the tables that all runs share.
#[derive(Debug)]
pub(crate) struct Machine<'p> {
    pub system: AsynchronousSystem<'p>,
    pub budget: Budget,
    /// For each relation, what it means to send one of its facts.
    pub sent_kinds: Vec<SentKind>,

    // The current run.
    pub state: Vec<u32>,
    /// Working memory for the successor of `state`.
    next_state: Vec<u32>,
    pub network: Network<'p, FactId, WalkNote>,
    /// Working memory for [`Self::send`].
    pub outgoing: Vec<Outgoing<FactId>>,
    /// The node whose step was evaluated last.
    pub last_evaluated: NodeId,
    /// The facts that the next step receives.
    pub inbox: Vec<FactId>,
    pub log: Vec<Event>,
    /// The number of steps so far, of all nodes together.
    pub clock: u32,
    /// The limit on [`Self::clock`] in this run.
    pub max_clock: u32,
    /// The limit with which each run starts. It also determines how many envelopes a run may have.
    pub max_steps: u32,
    /// For each property, whether it is a `never` property that the run has violated.
    pub violated: Vec<bool>,

    // Statistics of all runs.
    /// The local steps after which a `never` property was violated. Each has the properties that it
    /// violates by itself, that is, without observer rules.
    pub violating_steps: FxHashMap<StepKey, Vec<u32>>,
    /// For each `never` property that was violated, the number of distinct local steps that did so.
    pub hits: Vec<Option<usize>>,
    /// The number of steps, where starting a run also counts as one.
    pub total_steps: usize,
    /// The work on everything but evaluating rules.
    pub scheduling_work: usize,

    // Tables that all runs share.
    /// For a local step, the [`Self::id`] of the latest run whose random walk took it.
    pub last_taken_in: DirectMappedCache<StepKey, usize>,
    /// For a local step, the number of its set of output facts.
    output_sets: DirectMappedCache<StepKey, u32>,
    /// What it does to deliver a single fact to a node in a local state.
    pub delivery_effects: DirectMappedCache<(NodeId, LocalId, FactId), DeliveryEffect>,
    /// Interns the inboxes with several facts.
    batches: ListInterner<FactId>,
}

impl<'p> Machine<'p> {
    /// Creates empty tables. [`Self::reset`] starts the first run.
    pub(crate) fn new(program: &'p Program, budget: &Budget) -> Self {
        Machine {
            system: AsynchronousSystem::new(program, budget, &CopyCounting::default()),
            budget: budget.clone(),
            sent_kinds: program
                .relation_ids()
                .map(|relation| SentKind::new(program, relation))
                .collect(),

            state: Vec::new(),
            next_state: Vec::new(),
            network: Network::new(program),
            outgoing: Vec::new(),
            last_evaluated: NodeId(0),
            inbox: Vec::new(),
            log: Vec::new(),
            clock: 0,
            max_clock: max_steps(program),
            max_steps: max_steps(program),
            violated: vec![false; program.properties.len()],

            violating_steps: FxHashMap::default(),
            hits: vec![None; program.properties.len()],
            total_steps: 0,
            scheduling_work: 0,

            last_taken_in: DirectMappedCache::default(),
            output_sets: DirectMappedCache::default(),
            delivery_effects: DirectMappedCache::default(),
            batches: ListInterner::default(),
        }
    }

    /// Starts a run whose size only the budget limits.
    pub(crate) fn for_one_run(program: &'p Program, budget: &Budget) -> Self {
        let mut machine = Machine::new(program, budget);
        machine.max_steps = u32::MAX;
        machine.reset();
        machine.max_clock = u32::try_from(budget.max_transitions).unwrap_or(u32::MAX);
        machine
    }

    /// Starts a new run in the initial state.
    pub(crate) fn reset(&mut self) {
        self.system.initial(&mut self.state);
        self.network.clear();
        self.inbox.clear();
        self.log.clear();
        self.clock = 0;
        self.max_clock = self.max_steps;
        self.violated.fill(false);

        self.total_steps += 1;
        self.scheduling_work += self.state.len();
    }

    /// Identifies the current run, by the total number of steps before it.
    pub(crate) fn id(&self) -> usize {
        self.total_steps - self.clock as usize
    }

    /// The work of all runs on evaluating rules. Observer rules weigh more, because their work
    /// does not count the facts that they derive.
    pub(crate) fn evaluation_work(&self) -> usize {
        self.system.steps.work() / 2 + 4 * self.system.observer_work
    }

    pub(crate) fn total_work(&self) -> usize {
        self.scheduling_work + self.evaluation_work()
    }

    pub(crate) fn node_count(&self) -> u32 {
        self.system.program.nodes.len() as u32
    }

    pub(crate) fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        self.system.program.node_ids()
    }

    pub(crate) fn running_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.node_ids().filter(|&node| !self.network.has_crashed(node))
    }

    pub(crate) fn fact(&self, fact: FactId) -> &Fact {
        self.system.steps.fact(fact)
    }

    /// Resolves the number of a set of sent facts. Those to the same addressee are adjacent.
    pub(crate) fn sent(&self, sent: u32) -> &[AddressedFact] {
        self.system.steps.sent(sent)
    }

    /// Iterates over the sent facts that leave their node, and that faults can therefore affect.
    /// Each comes with its index in [`Self::sent`].
    pub(crate) fn sent_to_others(
        &self,
        sender: NodeId,
        sent: u32,
    ) -> impl Iterator<Item = (usize, AddressedFact)> {
        self.sent(sent).iter().copied().enumerate().filter(move |(_, message)| message.to != sender)
    }

    /// Returns the adversary with its word of the state, if the program has faults, inputs or
    /// `drift`.
    fn adversary(&self) -> Option<(&Adversary, u32)> {
        self.system.adversary.as_ref().zip(self.state.last().copied())
    }

    /// Whether a node has not crashed, and is not further ahead of another than `drift` allows.
    pub(crate) fn may_step(&self, node: NodeId) -> bool {
        if self.system.program.delivery.drift.is_some()
            && let Some((adversary, word)) = self.adversary()
        {
            return adversary.may_step(word, node);
        }
        !self.network.has_crashed(node)
    }

    /// Whether a `serial` node has just restarted, so that its next step must be idle.
    pub(crate) fn is_recovering(&self, node: NodeId) -> bool {
        self.system.is_recovering(&self.state, node)
    }

    fn step_key(&self, node: NodeId, inbox: InboxKey) -> StepKey {
        StepKey { node, local: local(&self.state, node), inbox: inbox.encode() }
    }

    /// Evaluates the step that a node would take if it received only this fact, or nothing.
    pub(crate) fn preview(
        &mut self,
        node: NodeId,
        fact: Option<FactId>,
    ) -> Result<EvaluatedStep, TransitionError> {
        self.last_evaluated = node;
        let key = self.step_key(node, fact.map_or(InboxKey::Empty, InboxKey::Single));
        let result = self.system.steps.step(node, key.local, key.inbox, fact.as_slice())?;
        Ok(EvaluatedStep { key, result })
    }

    /// Evaluates the step that a node would take if it received nothing.
    pub(crate) fn preview_idle(&mut self, node: NodeId) -> Result<EvaluatedStep, TransitionError> {
        self.preview(node, None)
    }

    /// Whether the idle step of a node sends no message, and changes neither its local state nor
    /// its timers.
    pub(crate) fn idles_in_place(&mut self, node: NodeId) -> Result<bool, TransitionError> {
        let idle = self.preview_idle(node)?;
        if idle.result.next != idle.key.local {
            return Ok(false);
        }

        let sent = idle.result.sent;
        let has_effect = |&AddressedFact { fact, .. }: &AddressedFact| match self.sent_kind(fact) {
            SentKind::Message => true,
            SentKind::Timer => {
                !self.is_in_flight(AddressedFact { to: node, fact }) && !self.cancels(sent, fact)
            }
            SentKind::Cancellation => self
                .envelopes()
                .iter()
                .any(|timer| timer.to == node && self.cancels(sent, timer.message)),
            SentKind::Offer { .. } => false,
        };
        Ok(!self.sent(sent).iter().any(has_effect))
    }

    /// Returns the number of the set of output facts that hold in a local step.
    pub(crate) fn output_set(&mut self, key: StepKey) -> Result<u32, TransitionError> {
        if let Some(set) = self.output_sets.get(key) {
            return Ok(set);
        }
        let delivered = match InboxKey::decode(key.inbox) {
            InboxKey::Empty => Vec::new(),
            InboxKey::Single(fact) => vec![fact],
            InboxKey::Batch(batch) => self.batches.get(batch).to_vec(),
        };
        let set = self.system.steps.outputs(key.node, key.local, &delivered)?;
        self.output_sets.put(key, set);
        Ok(set)
    }

    /// Returns the inputs that `may` and `must` rules offer to a node for its next step.
    pub(crate) fn offers(&mut self, node: NodeId) -> Result<Vec<FactId>, TransitionError> {
        if self.is_recovering(node) {
            return Ok(Vec::new());
        }

        let idle = self.preview_idle(node)?;
        let Some((adversary, word)) = self.adversary() else { return Ok(Vec::new()) };

        let mut offers = Vec::new();
        for &AddressedFact { fact, .. } in self.sent(idle.result.sent) {
            if let SentKind::Offer { rule } = self.sent_kind(fact)
                && adversary.allows_input(word, rule)
            {
                offers.push(fact);
            }
        }
        Ok(offers)
    }

    /// Whether an offer comes from a `must` rule.
    pub(crate) fn is_obligation(&self, offer: FactId) -> bool {
        self.system.program.is_obligation(self.fact(offer).relation)
    }

    /// Whether an entry of the log is a fault, which may be a disconnect.
    pub(crate) fn is_fault(&self, event: &Event) -> bool {
        match *event {
            Event::Input { offer } => self.system.program.is_disconnect(self.fact(offer).relation),
            _ => event.is_fault(),
        }
    }

    /// Returns the index of the `may` rule from which an offer comes, if that rule has a limit.
    pub(crate) fn limited_rule(&self, offer: FactId) -> Option<usize> {
        let SentKind::Offer { rule } = self.sent_kind(offer) else { return None };
        if self.system.program.environment.inputs[rule].limit.is_some() { Some(rule) } else { None }
    }

    /// Returns the input fact that a node gets by accepting an offer.
    fn input_fact(&mut self, offer: FactId) -> FactId {
        let input = self.system.program.input_of(self.fact(offer));
        self.system.steps.intern_fact(&input)
    }

    /// Puts one of [`Self::offers`] into the inbox of the next step, which must receive nothing
    /// else.
    pub(crate) fn accept(&mut self, offer: FactId) {
        self.inbox.push(offer);
        self.log.push(Event::Input { offer });
    }

    /// Evaluates the next step of a node on the inbox. [`Self::commit`] must follow.
    pub(crate) fn evaluate(&mut self, node: NodeId) -> Result<EvaluatedStep, TransitionError> {
        self.inbox.sort_unstable();
        self.inbox.dedup();
        if self.inbox.len() < 2 {
            return self.preview(node, self.inbox.first().copied());
        }

        self.last_evaluated = node;
        let batch = self.batches.intern(&self.inbox);
        let key = self.step_key(node, InboxKey::Batch(batch));
        let result = self.system.steps.step(node, key.local, key.inbox, &self.inbox)?;
        Ok(EvaluatedStep { key, result })
    }

    /// Takes an evaluated step with these faults.
    ///
    /// # Errors
    /// Returns [`RUN_TOO_LARGE`] if the run has too many steps or messages, and another error
    /// if a rule fails or the budget is exhausted.
    pub(crate) fn commit(
        &mut self,
        step: EvaluatedStep,
        faults: &[Event],
    ) -> Result<(), TransitionError> {
        let copies = |index, to| match faults.iter().find(|fault| fault.affects(index, to)) {
            None => 1,
            Some(Event::Duplication { .. }) => 2,
            // An omission or a crash loses the message.
            Some(_) => 0,
        };
        let restarts = faults.contains(&Event::Restart);
        let crashes = faults.iter().any(Event::is_crash);

        self.check_limits(step)?;
        let input = self.accepted_input();
        self.log_step(step, faults);
        self.update(step, &copies, Injections { input, restarts, crashes, ..Injections::default() })
    }

    /// Like [`Self::commit`], but without logging the step. For `copies`, see [`Self::send`].
    pub(crate) fn commit_with(
        &mut self,
        step: EvaluatedStep,
        copies: &dyn Fn(usize, NodeId) -> u32,
        restarts: bool,
        crashes: bool,
    ) -> Result<(), TransitionError> {
        let input = self.accepted_input();
        self.update(step, copies, Injections { input, restarts, crashes, ..Injections::default() })
    }

    fn check_limits(&self, step: EvaluatedStep) -> Result<(), TransitionError> {
        let envelope_count = self.envelopes().len() + self.sent(step.result.sent).len();
        let max_envelopes = self.max_steps as usize / STEPS_PER_ENVELOPE;
        if self.clock >= self.max_clock || envelope_count > max_envelopes {
            return Err(RUN_TOO_LARGE);
        }
        if self.total_steps.is_multiple_of(STEPS_BETWEEN_CHECKS) {
            self.budget.check()?;
        }
        Ok(())
    }

    /// Applies a step to the network and the state.
    fn update(
        &mut self,
        step: EvaluatedStep,
        copies: &dyn Fn(usize, NodeId) -> u32,
        injections: Injections,
    ) -> Result<(), TransitionError> {
        let node = step.key.node;
        self.send(node, step.result.sent, copies);
        if injections.crashes {
            self.crash(node);
        } else if injections.restarts {
            self.network.restart(node);
        }

        let is_plain = injections.input.is_none() && !injections.restarts && !injections.crashes;
        let injections = match &mut self.system.adversary {
            Some(adversary) if !is_plain => adversary.intern_injections(&injections),
            _ => NO_INJECTIONS,
        };
        self.update_state(step, injections)?;

        self.inbox.clear();
        self.clock += 1;
        self.total_steps += 1;
        self.scheduling_work += 3;
        Ok(())
    }

    /// Returns the input of the next step, which must not be in the log yet.
    fn accepted_input(&mut self) -> Option<InjectedInput> {
        let &Event::Input { offer } = self.log.last()? else { return None };
        let SentKind::Offer { rule } = self.sent_kind(offer) else { return None };
        Some(InjectedInput { rule: rule as u32, offer, fact: self.input_fact(offer) })
    }

    /// Logs a step with its faults, except for omissions and duplications that affect no message.
    fn log_step(&mut self, step: EvaluatedStep, faults: &[Event]) {
        let sent = step.result.sent;
        for &fault in faults {
            let has_effect = match fault {
                Event::Restart | Event::Crash { .. } => true,
                _ => self
                    .sent_to_others(step.key.node, sent)
                    .any(|(index, message)| fault.affects(index, message.to)),
            };
            if has_effect {
                self.log.push(fault);
            }
        }
        self.log.push(Event::Step { key: step.key, sent });
    }

    /// Applies a step to [`Self::state`], and notes whether the result is a violation.
    fn update_state(
        &mut self,
        step: EvaluatedStep,
        injections: u32,
    ) -> Result<(), TransitionError> {
        let node = step.key.node;

        // The system sees a step that neither receives nor sends, so its buffers stay empty.
        let choice = TransitionChoice { node, inbox: EMPTY_INBOX, rest: EMPTY_BUFFER, injections };
        let result = LocalTransition { sent: NOTHING_SENT, ..step.result };
        let violates_invariant =
            self.system.write_successor(&self.state, choice, result, &mut self.next_state)?;
        std::mem::swap(&mut self.state, &mut self.next_state);

        if violates_invariant {
            self.note_violations(step)?;
        }
        Ok(())
    }

    /// Records which `never` properties a step, or the snapshot after it, violates.
    #[cold]
    fn note_violations(&mut self, step: EvaluatedStep) -> Result<(), TransitionError> {
        let key = step.key;
        let is_new_step = !self.violating_steps.contains_key(&key);
        if is_new_step {
            let local_violations = if step.result.violates_invariant {
                self.system.local_violations(key.node, key.local, &self.inbox)?
            } else {
                Vec::new()
            };
            self.violating_steps.insert(key, local_violations);
        }

        let global_violations = if self.system.has_snapshots {
            self.system.observed_violations(&self.state)?
        } else {
            Vec::new()
        };

        for &property in self.violating_steps[&key].iter().chain(&global_violations) {
            self.violated[property as usize] = true;
            let hits = self.hits[property as usize].get_or_insert(0);
            if is_new_step {
                *hits += 1;
            }
        }
        Ok(())
    }
}
