//! Extends a finite run to a fair lasso, by scheduling the nodes round-robin until a state repeats.
//!
//! In a *round*, each running node has a *turn*. It receives everything that is in flight to it at
//! that point, and then takes each `must` step that stays possible. Rounds have no other inputs and
//! no faults. Two restrictions from semantics §2 need more care:
//!
//! - With `drift`, the turns are interleaved, so that all nodes take equally many steps.
//! - With `timely`, turns deliver no timers. Instead, the oldest one fires after each round that
//!   leaves the system quiet, and whenever rounds without timers have returned to the same state,
//!   which makes them a *waiting loop*.
//!
//! A serial node needs a step for each copy of a message, and each step may send more. So the
//! sampler gives it only one copy in a round, unless `timely` forbids copies to pile up.
//!
//! For example, if node `a` sends `ping` to `b` in each step, the loop is `a ; b{ping}`. If a node
//! has infinitely many states, the run may never repeat, and a limit ends it.
//!
//! # Why the loop is a fair run
//!
//! It meets the conditions of [`semantics::replay`]:
//!
//! - At its start and at its end, the words of the state are equal. So the nodes are past their
//!   given events, and carry the same facts.
//! - The [`Contents`] of the network are the same. The end has at least as many copies of each
//!   message, or exactly as many with `timely`.
//! - Each *envelope* (a message in flight or a set timer) at the end was sent in the loop, or had a
//!   copy delivered there. So the loop has delivered or cancelled whatever was in flight at its
//!   start.

use crate::log::Event;
use crate::messages::Envelope;
use crate::steps::Machine;
use dedalus::program::{Feature, NodeId};
use network::{ALL_COPIES, Contents};
use rustc_hash::FxHashMap;
use search::system::{SystemOutcomes as _, TransitionError};
use semantics::budget::Bound;
use stepper::eval::store::FactId;

/// We give up on a loop that is still unfair after this many steps for each node, and a few more
/// for each envelope.
const MAX_UNFAIR_STEPS_PER_NODE: u32 = 64;
const UNFAIR_STEPS_PER_ENVELOPE: u32 = 4;

/// A serial node receives at most this many copies of a message in one round. Without a limit, the
/// copies could multiply with each turn.
const MAX_COPIES_PER_ROUND: u32 = 16;

/// Ends a run in which all nodes have crashed, or a timer never gets to fire.
pub(crate) const NO_FAIR_LOOP: TransitionError = TransitionError::Bound(Bound::Timely);

/// How a round delivers the messages to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoundDelivery {
    /// The node receives as many messages at once as it can.
    Batched,
    /// The node takes a step for each message. If it could receive any batch, an idle step comes
    /// first.
    OneByOne,
    /// The same, but in the reverse order of sending, as far as channels allow.
    NewestFirst,
}

/// The loop at the end of the log of a run.
#[derive(Debug)]
pub(crate) struct FairLoop {
    /// The number of events before the loop.
    pub stem_len: usize,
    pub delivery: RoundDelivery,
    /// For each property, whether it is a `finally` property that a snapshot in the loop
    /// contradicts.
    pub contradicted: Vec<bool>,
}

impl Machine<'_> {
    /// Takes rounds until they form a fair loop.
    ///
    /// # Errors
    /// Returns an error if a step fails or the run becomes too long, or [`NO_FAIR_LOOP`].
    pub(crate) fn close_loop(
        &mut self,
        delivery: RoundDelivery,
    ) -> Result<FairLoop, TransitionError> {
        let mut rounds = RoundRobin::new(self, delivery);
        loop {
            if let Some(fair_loop) = rounds.advance()? {
                return Ok(fair_loop);
            }
        }
    }
}

/// Everything that must be equal at both ends of a loop: the words of the state, and the network.
type LoopKey = (Vec<u32>, Contents<FactId>);

/// The point between two rounds.
struct Boundary {
    log_len: usize,
    clock: u32,
    /// The number of copies in each envelope, in the order of the [`LoopKey`].
    copies: Vec<u32>,
}

/// What a node has yet to do in a round.
struct Turn {
    node: NodeId,
    /// The clock at its start. Envelopes from then on wait for the next round.
    start: u32,
    /// A message that a serial node has begun to receive, with the copies that are still due.
    unfinished: Option<(FactId, u32)>,
    /// The offers of `must` rules. They are collected once all messages have arrived.
    obligations: Option<Vec<FactId>>,
    is_done: bool,
}

/// Takes the rounds of one run.
pub(crate) struct RoundRobin<'r, 'p> {
    pub run: &'r mut Machine<'p>,
    /// Whether a serial node receives all copies of a message in one round.
    pub delivers_all_copies: bool,
    delivery: RoundDelivery,
    is_timely: bool,
    has_drift: bool,
    loop_starts: FxHashMap<LoopKey, Boundary>,
    /// The clock at each boundary since a timer last fired. A repetition is a waiting loop.
    seen_while_waiting: FxHashMap<(LoopKey, Vec<u32>), u32>,
    /// For each property, the clock after the latest step whose snapshot contradicts it, or 0.
    last_contradicted: Vec<u32>,
}

impl<'r, 'p> RoundRobin<'r, 'p> {
    pub(crate) fn new(run: &'r mut Machine<'p>, delivery: RoundDelivery) -> Self {
        let program = run.system.program;
        RoundRobin {
            run,
            delivers_all_copies: program.environment.timely,
            delivery,
            is_timely: program.environment.timely,
            has_drift: program.has(Feature::Drift),
            loop_starts: FxHashMap::default(),
            seen_while_waiting: FxHashMap::default(),
            last_contradicted: vec![0; program.properties.len()],
        }
    }

    /// Returns the fair loop that ends here, or else takes one more round. Fails like
    /// [`Machine::close_loop`].
    pub(crate) fn advance(&mut self) -> Result<Option<FairLoop>, TransitionError> {
        if self.run.running_nodes().next().is_none() {
            return Err(NO_FAIR_LOOP);
        }

        let (key, now) = self.boundary();
        let waiting_loop_start = if self.is_timely {
            // This returns the clock of an earlier visit, if there was one.
            self.seen_while_waiting.insert((key.clone(), now.copies.clone()), now.clock)
        } else {
            None
        };

        match self.loop_starts.get(&key).filter(|start| self.can_repeat(start, &now)) {
            Some(start) if self.is_fair_since(start) => return Ok(Some(self.loop_from(start))),
            // A timer still waits for its turn, which `drift` may never let it have.
            Some(start) if now.clock - start.clock > self.max_unfair_steps() => {
                return Err(NO_FAIR_LOOP);
            }
            Some(_) => {}
            None if self.loop_starts.len() >= self.run.budget.max_states => {
                return Err(Bound::States.into());
            }
            None => drop(self.loop_starts.insert(key, now)),
        }

        if let Some(since) = waiting_loop_start
            && let Some(timer) = self.find_overdue_timer(since)
        {
            self.run.log.push(Event::Waited { steps: self.run.clock - since });
            self.fire_timer(timer)?;
        } else {
            self.take_round()?;
            if self.is_timely
                && let Some(timer) = self.find_timer_if_quiet()?
            {
                self.fire_timer(timer)?;
            }
        }
        Ok(None)
    }

    /// Describes the current point of the run.
    fn boundary(&mut self) -> (LoopKey, Boundary) {
        let run = &mut *self.run;
        let (contents, copies) = run.network.contents();
        run.scheduling_work += 4 + copies.len() / 2;
        let boundary = Boundary { log_len: run.log.len(), clock: run.clock, copies };
        ((run.state.clone(), contents), boundary)
    }

    /// Whether the steps between two boundaries with the same key leave enough copies to repeat.
    fn can_repeat(&self, start: &Boundary, end: &Boundary) -> bool {
        if self.is_timely {
            start.copies == end.copies
        } else {
            start.copies.iter().zip(&end.copies).all(|(before, after)| before <= after)
        }
    }

    /// Whether the steps since a boundary neglect no message and no timer.
    fn is_fair_since(&self, start: &Boundary) -> bool {
        self.run.envelopes().iter().all(|envelope| envelope.step() >= start.clock)
    }

    fn max_unfair_steps(&self) -> u32 {
        let for_envelopes = UNFAIR_STEPS_PER_ENVELOPE * self.run.envelopes().len() as u32;
        (MAX_UNFAIR_STEPS_PER_NODE + for_envelopes).saturating_mul(self.run.node_count())
    }

    fn loop_from(&self, start: &Boundary) -> FairLoop {
        let contradicted =
            self.last_contradicted.iter().map(|&clock| clock > start.clock).collect();
        FairLoop { stem_len: start.log_len, delivery: self.delivery, contradicted }
    }

    /// Returns the index of the oldest timer that can fire, and that has stayed set throughout the
    /// waiting loop that began at the clock `since`.
    fn find_overdue_timer(&self, since: u32) -> Option<usize> {
        self.run.envelopes().iter().position(|envelope| {
            envelope.is_timer()
                && !envelope.is_blocked()
                && envelope.step() < since
                && self.run.may_step(envelope.to)
        })
    }

    /// Returns the index of the oldest timer that can fire, if nothing but timers is in flight, no
    /// `must` step is possible, and no idle step would send or change anything.
    fn find_timer_if_quiet(&mut self) -> Result<Option<usize>, TransitionError> {
        if !self.run.envelopes().iter().all(Envelope::is_timer) {
            return Ok(None);
        }
        for node in self.turn_order() {
            if !self.run.idles_in_place(node)? || !self.obligations(node)?.is_empty() {
                return Ok(None);
            }
        }
        Ok(self.run.envelopes().iter().position(|timer| !timer.is_blocked()))
    }

    /// Fires a timer under `timely`. With `drift`, the other nodes take an idle step too.
    fn fire_timer(&mut self, index: usize) -> Result<(), TransitionError> {
        self.seen_while_waiting.clear();
        let owner = self.run.envelopes()[index].to;
        let mut others = if self.has_drift { self.turn_order() } else { Vec::new() };
        others.retain(|&node| node != owner);

        // Only in a quiet system can the owner be held back. Idle steps change nothing there.
        let mut others = others.into_iter();
        while !self.run.may_step(owner)
            && let Some(node) = others.next()
        {
            self.take_step(node)?;
        }
        self.run.receive(index, 1);
        self.take_step(owner)?;
        others.try_for_each(|node| self.take_step(node))
    }

    /// Returns the running nodes. Those that `drift` holds back come last, because they can step
    /// once all others have.
    fn turn_order(&self) -> Vec<NodeId> {
        let (mut nodes, held_back): (Vec<_>, Vec<_>) =
            self.run.running_nodes().partition(|&node| self.run.may_step(node));
        nodes.extend(held_back);
        nodes
    }

    fn take_round(&mut self) -> Result<(), TransitionError> {
        let mut turns = Vec::new();
        for node in self.turn_order() {
            let mut turn = self.begin_turn(node)?;
            while !self.has_drift && !turn.is_done {
                self.continue_turn(&mut turn)?;
            }
            turns.push(turn);
        }

        // With `drift`, each pass gives every node one step. That restores their leads, and with
        // them the order in which they may step.
        while turns.iter().any(|turn| !turn.is_done) {
            for turn in &mut turns {
                self.continue_turn(turn)?;
            }
        }

        let scanned_envelopes = turns.len() * self.run.envelopes().len();
        self.run.scheduling_work += 1 + scanned_envelopes / 64;
        Ok(())
    }

    /// Takes the first step of a turn, which takes no input.
    fn begin_turn(&mut self, node: NodeId) -> Result<Turn, TransitionError> {
        let program = self.run.system.program;
        let start = self.run.clock;
        let mut turn = Turn { node, start, unfinished: None, obligations: None, is_done: false };
        let begins_idle = self.delivery != RoundDelivery::Batched
            && !program.has_ordered_channels()
            && !program.is_serial(node);
        if !begins_idle && !self.run.is_recovering(node) {
            self.receive_due_messages(&mut turn);
        }
        self.take_step_of_turn(&mut turn)?;
        Ok(turn)
    }

    /// Takes the next step of a turn, which is idle if the turn is done.
    fn continue_turn(&mut self, turn: &mut Turn) -> Result<(), TransitionError> {
        match &mut turn.obligations {
            None => self.receive_due_messages(turn),
            Some(obligations) if obligations.is_empty() => {}
            Some(obligations) => self.run.accept(obligations.remove(0)),
        }
        self.take_step_of_turn(turn)
    }

    /// Takes a step with what is in the inbox, and finds out what is left of the turn.
    fn take_step_of_turn(&mut self, turn: &mut Turn) -> Result<(), TransitionError> {
        self.take_step(turn.node)?;
        if turn.obligations.is_none() && self.find_due(turn).is_some() {
            return Ok(());
        }

        let offered = self.obligations(turn.node)?;
        let obligations = turn.obligations.get_or_insert_with(|| offered.clone());
        obligations.retain(|offer| offered.contains(offer));
        turn.is_done = obligations.is_empty();
        Ok(())
    }

    /// Returns what `must` rules offer to a node.
    fn obligations(&mut self, node: NodeId) -> Result<Vec<FactId>, TransitionError> {
        if !self.run.system.program.has(Feature::Must) {
            return Ok(Vec::new());
        }
        let mut offers = self.run.offers(node)?;
        offers.retain(|&offer| self.run.is_obligation(offer));
        Ok(offers)
    }

    /// Returns the index of the next envelope that belongs to a turn, and can be delivered now.
    fn find_due(&self, turn: &Turn) -> Option<usize> {
        let mut envelopes = self.run.envelopes().iter();
        if let Some((message, _)) = turn.unfinished {
            return envelopes.position(|it| it.to == turn.node && it.message == message);
        }
        let belongs = belongs_to(turn, self.is_timely);
        let is_due = |envelope: &Envelope| belongs(envelope) && !envelope.is_blocked();
        if self.delivery == RoundDelivery::NewestFirst {
            envelopes.rposition(is_due)
        } else {
            envelopes.position(is_due)
        }
    }

    /// Fills the inbox with as many messages of a turn as its next step may receive.
    fn receive_due_messages(&mut self, turn: &mut Turn) {
        let is_serial = self.run.system.program.is_serial(turn.node);
        if !is_serial && self.delivery == RoundDelivery::Batched {
            // A message only waits for older ones to the same node, which are in the batch too.
            let belongs = belongs_to(turn, self.is_timely);
            self.run.receive_all(|it| belongs(it) && !(it.is_timer() && it.is_blocked()));
        } else if let Some(index) = self.find_due(turn) {
            if is_serial && self.delivers_all_copies {
                let Envelope { message, copies, .. } = self.run.envelopes()[index];
                let due = turn.unfinished.map_or(copies.min(MAX_COPIES_PER_ROUND), |(_, due)| due);
                turn.unfinished = (due > 1).then_some((message, due - 1));
            }
            self.run.receive(index, if is_serial { 1 } else { ALL_COPIES });
        }
    }

    /// Takes a step without faults, and notes which properties the snapshot after it contradicts.
    fn take_step(&mut self, node: NodeId) -> Result<(), TransitionError> {
        let step = self.run.evaluate(node)?;
        let no_faults = &[];
        self.run.commit(step, no_faults)?;
        for property in self.run.system.contradicted(&self.run.state)? {
            self.last_contradicted[property as usize] = self.run.clock;
        }
        Ok(())
    }
}

/// Returns a test for the envelopes that a turn has to deliver.
fn belongs_to(turn: &Turn, is_timely: bool) -> impl Fn(&Envelope) -> bool + use<> {
    let Turn { node, start, .. } = *turn;
    move |envelope| {
        envelope.to == node && envelope.step() < start && !(is_timely && envelope.is_timer())
    }
}
