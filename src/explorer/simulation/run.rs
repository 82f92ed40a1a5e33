//! One run on remembered local steps.
//!
//! [`Asynchronous::write_successor`] keeps everything but the messages: local states, snapshots,
//! history, inputs, crashes and drift. The messages are in a plain list with exact counts, so a run
//! lists no deliveries and stores no buffers.

use crate::eval::store::FactId;
use crate::system::asynchronous::adversary::{Injections, Input};
use crate::system::asynchronous::{Asynchronous, Counting, local};
use crate::system::cache::Cache;
use crate::system::local::{LocalId, Moved, StepKey};
use crate::system::network::{Addressed, EMPTY};
use dedalus::program::{Affected, Fact, Fault, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use rustc_hash::{FxHashMap, FxHashSet};
use search::sorting::SharedSort;
use search::system::{Choice, Stop, System as _};
use search::words::Lists;
use semantics::budget::{Bound, Budget};

/// The maximum number of steps of a run.
pub const MAX_STEPS: u32 = 1 << 12;

/// The maximum number of entries in the list of messages.
const MAX_ENVELOPES: usize = 1 << 11;

/// A part of what a step sends. Bit i stands for the sent facts whose index is i modulo 32.
pub type Mask = u32;

/// An entry in the log of a run. A step consists of what it receives, its faults, and then
/// [`Event::Step`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// The sender is known on ordered channels only.
    Receive {
        fact: FactId,
        from: Option<NodeId>,
        copies: u32,
    },
    Input {
        offer: FactId,
    },
    /// The latest steps form a waiting loop for the timer that fires.
    Waited {
        steps: u32,
    },
    Omission {
        to: NodeId,
        mask: Mask,
    },
    Duplication {
        to: NodeId,
        mask: Mask,
    },
    Restart,
    Crash {
        mask: Mask,
    },
    Step {
        key: StepKey,
        sent: u32,
    },
}

impl Event {
    pub fn is_step(&self) -> bool {
        matches!(self, Event::Step { .. })
    }

    pub fn is_fault(&self) -> bool {
        matches!(
            self,
            Event::Omission { .. }
                | Event::Duplication { .. }
                | Event::Restart
                | Event::Crash { .. }
        )
    }

    /// Whether this fault affects the sent fact with this index and addressee.
    fn affects(&self, index: usize, addressee: NodeId) -> bool {
        match *self {
            Event::Omission { to, mask } | Event::Duplication { to, mask } => {
                to == addressee && mask >> (index % 32) & 1 == 1
            }
            Event::Crash { mask } => mask >> (index % 32) & 1 == 1,
            _ => false,
        }
    }
}

/// What it means to send a fact of a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Message { connection: Option<u32> },
    Timer,
    Offer { rule: usize },
    Cancellation,
}

/// A timer that is set, all copies of an unordered message, or one copy on an ordered channel.
#[derive(Debug, Clone, Copy)]
pub struct Envelope {
    pub to: NodeId,
    /// The sender of the first copy.
    pub from: NodeId,
    pub fact: FactId,
    pub relation: RelationId,
    pub connection: Option<u32>,
    pub copies: u32,
    /// Twice the number of the step that sent it or last delivered a copy of it, plus 1 for an
    /// ordered duplicate.
    pub stamp: u32,
    /// Whether an older message is ahead of it on its channel.
    pub waits: bool,
    /// How likely it is to arrive next. 0 until that is drawn.
    pub weight: u64,
    /// A local state of the addressee in which it is known to have no effect.
    pub no_op_in: Option<LocalId>,
}

impl Envelope {
    /// The addressee, the sender and the connection, if the message is on an ordered channel.
    pub fn channel(&self) -> Option<(NodeId, NodeId, u32)> {
        self.connection.map(|connection| (self.to, self.from, connection))
    }
}

/// The current run, and the tables that all runs share.
#[derive(Debug)]
pub struct Run<'p> {
    pub system: Asynchronous<'p>,
    pub budget: Budget,
    pub state: Vec<u32>,
    pub envelopes: Vec<Envelope>,
    pub log: Vec<Event>,
    /// The number of steps of the run, and its limit.
    pub clock: u32,
    pub max_clock: u32,
    /// For each node, whether it has crashed.
    pub crashed: Vec<bool>,
    /// For each property, whether a step of the run violates it as a `never` property.
    pub violated: Vec<bool>,
    /// For each local step in which a `never` relation holds, these relations of its node.
    pub violations: FxHashMap<StepKey, Vec<u32>>,
    /// For each `never` property that some run violates, the number of distinct local steps that
    /// do.
    pub hits: Vec<Option<usize>>,
    /// The number of steps of all runs. Each start counts as a step.
    pub steps: usize,
    /// The work apart from evaluating rules.
    pub work: usize,
    /// For local steps, the latest run that took them, as the number of all steps before that run.
    pub taken: Cache<StepKey, usize>,
    /// For local steps, the number of their set of output facts.
    pub outputs: Cache<StepKey, u32>,
    /// For steps with one message, whether they are like the idle step, and whether they send the
    /// message again.
    pub no_ops: Cache<(NodeId, LocalId, FactId), [bool; 2]>,
    /// The lengths of the log after the steps that have led to a new snapshot, or without observers
    /// to a new local state.
    pub news: Vec<usize>,
    /// The nodes with the local states that steps have led to.
    reached: FxHashSet<(NodeId, LocalId)>,
    roles: Vec<Role>,
    /// The sets of several delivered facts.
    batches: Lists<FactId>,
    /// The facts that the next step receives.
    delivered: Vec<FactId>,
    next: Vec<u32>,
}

impl<'p> Run<'p> {
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        let role = |relation| match program.input_rule(relation) {
            Some(rule) => Role::Offer { rule },
            None if program.is_timer(relation) => Role::Timer,
            None if program.is_message(relation) => {
                Role::Message { connection: program.connection(relation) }
            }
            None => Role::Cancellation,
        };
        Run {
            system: Asynchronous::new(program, budget, &Counting::default()),
            budget: budget.clone(),
            state: Vec::new(),
            envelopes: Vec::new(),
            log: Vec::new(),
            clock: 0,
            max_clock: MAX_STEPS,
            crashed: vec![false; program.nodes.len()],
            violated: vec![false; program.properties.len()],
            violations: FxHashMap::default(),
            hits: vec![None; program.properties.len()],
            steps: 0,
            work: 0,
            no_ops: Cache::default(),
            news: Vec::new(),
            reached: FxHashSet::default(),
            taken: Cache::default(),
            outputs: Cache::default(),
            roles: (0..program.relations.len() as u32).map(RelationId).map(role).collect(),
            batches: Lists::default(),
            delivered: Vec::new(),
            next: Vec::new(),
        }
    }

    /// Returns to the initial state.
    pub fn reset(&mut self) {
        self.system.initial(&mut self.state);
        self.envelopes.clear();
        self.log.clear();
        self.news.clear();
        self.delivered.clear();
        self.crashed.fill(false);
        self.violated.fill(false);
        self.clock = 0;
        self.max_clock = MAX_STEPS;
        self.steps += 1;
        self.work += self.state.len();
    }

    /// The work of all runs. Observer rules use the reference evaluator, which is slower.
    pub fn all_work(&self) -> usize {
        self.work + self.system.steps.work() / 2 + 12 * self.system.observing
    }

    pub fn nodes(&self) -> u32 {
        self.crashed.len() as u32
    }

    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        self.system.program.node_ids()
    }

    pub fn fact(&self, fact: FactId) -> &Fact {
        self.system.steps.fact(fact)
    }

    pub fn role(&self, fact: FactId) -> Role {
        self.roles[self.fact(fact).relation.0 as usize]
    }

    pub fn is_timer(&self, envelope: &Envelope) -> bool {
        self.roles[envelope.relation.0 as usize] == Role::Timer
    }

    /// The addressees and facts of a set of sent facts.
    pub fn sent(&self, sent: u32) -> &[Addressed] {
        self.system.steps.sent(sent)
    }

    /// Whether a node has not crashed, and is not too far ahead of another one.
    pub fn may_step(&self, node: NodeId) -> bool {
        match (&self.system.adversary, self.state.last(), self.system.program.delivery.drift) {
            (Some(adversary), Some(&entry), Some(_)) => adversary.may_step(entry, node),
            _ => !self.crashed[node],
        }
    }

    /// Returns the next step of a node if it receives only this fact, or nothing. The step is not
    /// taken.
    pub fn preview(
        &mut self,
        node: NodeId,
        fact: Option<FactId>,
    ) -> Result<(StepKey, Moved), Stop> {
        let key = StepKey {
            node,
            local: local(&self.state, node),
            inbox: fact.map_or(0, |fact| 2 * fact.0 + 1),
        };
        Ok((key, self.system.steps.moved(node, key.local, key.inbox, fact.as_slice())?))
    }

    /// Returns the facts that a local step receives.
    pub fn inbox(&self, StepKey { inbox, .. }: StepKey) -> Vec<FactId> {
        match inbox {
            0 => Vec::new(),
            _ if inbox % 2 == 1 => vec![FactId(inbox / 2)],
            _ => self.batches.get(inbox / 2).to_vec(),
        }
    }

    /// Returns the inputs that a node can take in its next step.
    pub fn offers(&mut self, node: NodeId) -> Result<Vec<FactId>, Stop> {
        let (_, idle) = self.preview(node, None)?;
        let is_allowed =
            |&fact: &FactId| match (self.role(fact), &self.system.adversary, self.state.last()) {
                (Role::Offer { rule }, Some(adversary), Some(&entry)) => {
                    adversary.allows_input(entry, rule)
                }
                _ => false,
            };
        Ok(self
            .sent(idle.sent)
            .iter()
            .map(|&Addressed { fact, .. }| fact)
            .filter(is_allowed)
            .collect())
    }

    /// Gives one of [`Self::offers`] to the next step, which must receive nothing else.
    pub fn accept(&mut self, offer: FactId) {
        self.delivered.push(offer);
        self.log.push(Event::Input { offer });
    }

    /// Gives up to this many copies of an envelope that does not wait to the next step.
    pub fn receive(&mut self, at: usize, copies: u32) {
        let envelope = &mut self.envelopes[at];
        let copies = copies.min(envelope.copies);
        envelope.copies -= copies;
        envelope.stamp = 2 * self.clock;
        self.delivered.push(envelope.fact);
        self.log.push(Event::Receive {
            fact: envelope.fact,
            from: envelope.connection.map(|_| envelope.from),
            copies,
        });
        if envelope.copies > 0 {
            return;
        }
        if let channel @ Some(_) = self.envelopes.remove(at).channel() {
            let is_on = |envelope: &Envelope| envelope.channel() == channel;
            let first = self
                .envelopes
                .iter()
                .filter(|envelope| is_on(envelope))
                .map(|envelope| envelope.stamp)
                .min();
            for envelope in self.envelopes.iter_mut().filter(|envelope| is_on(envelope)) {
                envelope.waits = Some(envelope.stamp) != first;
            }
        }
        self.work += self.envelopes.len() / 16;
    }

    /// Evaluates the next step of a node with what it was given. [`Self::complete`] must follow.
    pub fn evaluate(&mut self, node: NodeId) -> Result<(StepKey, Moved), Stop> {
        self.delivered.sort_unstable();
        self.delivered.dedup();
        if self.delivered.len() < 2 {
            return self.preview(node, self.delivered.first().copied());
        }
        let key = StepKey {
            node,
            local: local(&self.state, node),
            inbox: 2 * self.batches.intern(&self.delivered),
        };
        Ok((key, self.system.steps.moved(node, key.local, key.inbox, &self.delivered)?))
    }

    /// Takes a step with these faults. Omissions and duplications that affect no message are left
    /// out.
    pub fn complete(
        &mut self,
        (key, moved): (StepKey, Moved),
        faults: &[Event],
    ) -> Result<(), Stop> {
        let node = key.node;
        if self.clock >= self.max_clock
            || self.envelopes.len() + self.sent(moved.sent).len() > MAX_ENVELOPES
        {
            return Err(Stop::Bound(Bound::Transitions));
        }
        if self.steps.is_multiple_of(64) {
            self.budget.check()?;
        }
        let injections = self.injections(faults);
        for &fault in faults {
            if matches!(fault, Event::Restart | Event::Crash { .. })
                || self
                    .exposed(node, moved.sent)
                    .any(|(index, Addressed { to, .. })| fault.affects(index, to))
            {
                self.log.push(fault);
            }
        }
        self.log.push(Event::Step { key, sent: moved.sent });
        self.send(node, moved.sent, faults);
        if faults.iter().any(|fault| matches!(fault, Event::Crash { .. })) {
            self.crashed[node] = true;
            self.envelopes.retain(|envelope| envelope.to != node);
        } else if faults.contains(&Event::Restart) {
            let roles = &self.roles;
            let program = self.system.program;
            let is_volatile =
                |of: RelationId| roles[of.0 as usize] == Role::Timer && !program.is_durable(of);
            self.envelopes
                .retain(|envelope| envelope.to != node || !is_volatile(envelope.relation));
        }
        let observing = self.system.observing;
        let choice = Choice { node, inbox: 0, rest: EMPTY, injections };
        let violates_invariant = self.system.write_successor(
            &self.state,
            choice,
            Moved { sent: 0, ..moved },
            &mut self.next,
        )?;
        std::mem::swap(&mut self.state, &mut self.next);
        let is_new = match self.system.observers {
            true => self.system.observing > observing,
            false => moved.next != key.local && self.reached.insert((node, moved.next)),
        };
        if is_new {
            self.news.push(self.log.len());
        }
        if violates_invariant {
            self.note_violations(key, moved)?;
        }
        self.delivered.clear();
        self.clock += 1;
        self.steps += 1;
        self.work += 3;
        Ok(())
    }

    /// Takes a step without faults.
    pub fn step(&mut self, node: NodeId) -> Result<(), Stop> {
        let step = self.evaluate(node)?;
        self.complete(step, &[])
    }

    /// Returns the number of the injections of the next step that do not concern messages.
    fn injections(&mut self, faults: &[Event]) -> u32 {
        let offer =
            if let Some(&Event::Input { offer }) = self.log.last() { Some(offer) } else { None };
        if offer.is_none() && faults.is_empty() {
            return 0;
        }
        let input = offer.and_then(|offer| {
            let Role::Offer { rule } = self.role(offer) else { return None };
            let input = self.system.program.input_of(self.fact(offer));
            Some(Input { rule: rule as u32, offer, fact: self.system.steps.fact_id(&input) })
        });
        let crashes = faults.iter().any(|fault| matches!(fault, Event::Crash { .. }));
        let injections = Injections {
            input,
            restarts: faults.contains(&Event::Restart),
            crashes,
            ..Injections::default()
        };
        self.system.adversary.as_mut().map_or(0, |adversary| adversary.number(&injections))
    }

    /// Iterates over the sent facts that faults can affect, each with its index.
    pub fn exposed(&self, node: NodeId, sent: u32) -> impl Iterator<Item = (usize, Addressed)> {
        self.sent(sent)
            .iter()
            .copied()
            .enumerate()
            .filter(move |&(_, Addressed { to, .. })| to != node)
    }

    fn send(&mut self, from: NodeId, sent: u32, faults: &[Event]) {
        let count = self.sent(sent).len();
        let mut cancels = false;
        for index in 0..count {
            let Addressed { to, fact } = self.sent(sent)[index];
            let relation = self.fact(fact).relation;
            let role = self.roles[relation.0 as usize];
            cancels |= role == Role::Cancellation;
            let connection = match role {
                Role::Message { connection } if !self.crashed[to] => connection,
                Role::Timer if !self.is_in_flight(to, fact) => None,
                _ => continue,
            };
            let copies = match faults.iter().find(|fault| to != from && fault.affects(index, to)) {
                None => 1,
                Some(Event::Duplication { .. }) => 2,
                Some(_) => 0,
            };
            for stamp in 2 * self.clock..2 * self.clock + copies {
                self.post(Envelope {
                    to,
                    from,
                    fact,
                    relation,
                    connection,
                    copies: 1,
                    stamp,
                    waits: false,
                    weight: 0,
                    no_op_in: None,
                });
            }
        }
        if cancels {
            let mut envelopes = std::mem::take(&mut self.envelopes);
            envelopes.retain(|envelope| envelope.to != from || !self.cancels(sent, envelope.fact));
            self.envelopes = envelopes;
        }
        self.work += count * (8 + self.envelopes.len()) / 64;
    }

    fn post(&mut self, envelope: Envelope) {
        if envelope.connection.is_some() {
            let is_ahead = |other: &Envelope| {
                other.channel() == envelope.channel() && other.stamp < envelope.stamp
            };
            self.envelopes
                .push(Envelope { waits: self.envelopes.iter().any(is_ahead), ..envelope });
        } else if let Some(same) = self
            .envelopes
            .iter_mut()
            .find(|other| (other.to, other.fact) == (envelope.to, envelope.fact))
        {
            same.copies += 1;
        } else {
            self.envelopes.push(envelope);
        }
    }

    pub fn is_in_flight(&self, to: NodeId, fact: FactId) -> bool {
        self.envelopes.iter().any(|envelope| (envelope.to, envelope.fact) == (to, fact))
    }

    /// Whether a step that sends these facts cancels a timer.
    fn cancels(&self, sent: u32, timer: FactId) -> bool {
        self.sent(sent).iter().any(|&Addressed { fact: helper, .. }| {
            self.system.program.cancels(self.fact(helper), self.fact(timer))
        })
    }

    /// Whether the idle step of a node sends no message, and changes neither its local state nor
    /// its timers.
    pub fn rests(&mut self, node: NodeId) -> Result<bool, Stop> {
        let (StepKey { local, .. }, idle) = self.preview(node, None)?;
        let changes = |&Addressed { fact, .. }: &Addressed| match self.role(fact) {
            Role::Message { .. } => true,
            Role::Timer => !self.is_in_flight(node, fact) && !self.cancels(idle.sent, fact),
            Role::Cancellation => self
                .envelopes
                .iter()
                .any(|timer| timer.to == node && self.cancels(idle.sent, timer.fact)),
            Role::Offer { .. } => false,
        };
        Ok(idle.next == local && !self.sent(idle.sent).iter().any(changes))
    }

    #[cold]
    fn note_violations(
        &mut self,
        key @ StepKey { node, local, .. }: StepKey,
        moved: Moved,
    ) -> Result<(), Stop> {
        let is_new = !self.violations.contains_key(&key);
        if is_new {
            let own = moved
                .violates_invariant
                .then(|| self.system.own_violated_invariants(node, local, &self.delivered));
            self.violations.insert(key, own.transpose()?.unwrap_or_default());
        }
        let observed = if self.system.observers {
            self.system.observed_violations(&self.state)?
        } else {
            Vec::new()
        };
        for &index in self.violations.get(&key).into_iter().flatten().chain(&observed) {
            self.violated[index as usize] = true;
            *self.hits[index as usize].get_or_insert(0) += usize::from(is_new);
        }
        Ok(())
    }

    /// Converts a log to a schedule. `stem` is the number of events before the loop.
    pub fn schedule(&self, log: &[Event], stem: usize) -> Schedule {
        let start = log[..stem].iter().filter(|event| event.is_step()).count();
        let mut all: Vec<ScheduledStep> = Vec::new();
        for events in log.split_inclusive(Event::is_step) {
            let loops = match events[0] {
                Event::Waited { steps } if all.len() >= start => {
                    vec![all[all.len() - steps as usize..].to_vec()]
                }
                _ => Vec::new(),
            };
            all.extend(self.scheduled_step(events).map(|step| step.with_waiting_loops(loops)));
        }
        Schedule { cycle: all.split_off(start), stem: all }
    }

    fn scheduled_step(&self, events: &[Event]) -> Option<ScheduledStep> {
        let &Event::Step { key: StepKey { node, .. }, sent } = events.last()? else { return None };
        let affected = |fault: &Event, addressee: Option<NodeId>| {
            let exposed = self
                .exposed(node, sent)
                .filter(|(_, Addressed { to, .. })| addressee.is_none_or(|only| only == *to));
            let (hit, spared): (Vec<_>, Vec<_>) =
                exposed.partition(|&(index, Addressed { to, .. })| fault.affects(index, to));
            let located = |(_, Addressed { to, fact }): (usize, Addressed)| LocatedFact {
                node: to,
                fact: self.fact(fact).clone(),
            };
            let mut only: Vec<LocatedFact> = hit.into_iter().map(located).collect();
            only.shared_sort();
            if spared.is_empty() { Affected::All } else { Affected::Only(only) }
        };
        let mut deliver = Vec::new();
        let mut input = None;
        let mut faults = Vec::new();
        for event in events {
            match *event {
                Event::Receive { fact, from, copies } => {
                    deliver.push(Delivered {
                        fact: self.fact(fact).clone(),
                        from,
                        copies: copies.into(),
                    });
                }
                Event::Input { offer } => input = Some(self.fact(offer).clone()),
                Event::Omission { to, .. } => {
                    faults.push(Fault::Omission(to, affected(event, Some(to))))
                }
                Event::Duplication { to, .. } => {
                    faults.push(Fault::Duplication(to, affected(event, Some(to))))
                }
                Event::Restart => faults.push(Fault::Restart),
                Event::Crash { .. } => faults.push(Fault::Crash(affected(event, None))),
                Event::Waited { .. } | Event::Step { .. } => {}
            }
        }
        faults.shared_sort();
        Some(ScheduledStep::of(node, deliver).with_input(input).with_faults(faults))
    }
}
