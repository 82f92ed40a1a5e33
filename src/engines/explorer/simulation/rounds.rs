//! Extends a finite run to a fair lasso, by scheduling the nodes round-robin until a state repeats.
//!
//! A *round* delivers each message that is in flight at its start, and every running node takes a
//! step in it. It also takes each `must` step that stays possible, but has no other inputs and no
//! faults. With `drift`, all nodes take equally many steps in it. With `timely` (semantics §2),
//! only the oldest timer fires, and only if the system is quiet or if rounds without timers have
//! returned to the same state, which makes them a *waiting loop*.
//!
//! For example, let `b` send a ping to `a` in every step. The first round starts with nothing in
//! flight, and ends with one ping. The second delivers that ping and sends another. If this changes
//! no local state, the second round is the loop.
//!
//! # Why the loop is a fair run
//!
//! It meets the conditions of [`semantics::replay`]:
//!
//! - At its start and at its end, the words of the state are equal. So the nodes are past their
//!   given events, and carry the same facts.
//! - The ordered channels, the timers and their precedence are the same. So are the other messages
//!   in flight, of which the end has at least as many copies, or exactly as many with `timely`.
//! - Each *envelope* (a message in flight or a set timer) at the end has a *stamp* from the loop:
//!   it was sent there, or had a copy delivered there. So the loop has delivered or cancelled
//!   whatever was in flight at its start.

use super::envelopes::{ALL_COPIES, Envelope, Stamp};
use super::log::Event;
use super::run::RandomRun;
use crate::system::asynchronous::precedence::Precedence;
use crate::system::network::AddressedFact;
use dedalus::program::{Feature, NodeId};
use rustc_hash::FxHashMap;
use search::system::{SystemOutcomes as _, TransitionError};
use semantics::budget::Bound;

/// We give up on a loop that is still unfair after this many steps for each node.
const MAX_UNFAIR_STEPS_PER_NODE: u32 = 64;

/// Ends a run in which all nodes have crashed, or a timer never gets to fire.
pub(super) const NO_FAIR_LOOP: TransitionError = TransitionError::Bound(Bound::Timely);

/// How a round delivers the messages to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoundDelivery {
    /// The node receives as many messages at once as it can.
    Batched,
    /// The node takes an idle step, and then a step for each message.
    OneByOne,
}

/// The loop at the end of the log of a run.
#[derive(Debug)]
pub(super) struct FairLoop {
    /// The number of events before the loop.
    pub stem_len: usize,
    pub delivery: RoundDelivery,
    /// For each property, whether it is a `finally` property that a snapshot in the loop
    /// contradicts.
    pub contradicted: Vec<bool>,
}

impl RandomRun<'_> {
    /// Takes rounds until they form a fair loop.
    ///
    /// # Errors
    /// Returns an error if a step fails or the run becomes too long, or [`NO_FAIR_LOOP`].
    pub(crate) fn close_loop(
        &mut self,
        delivery: RoundDelivery,
    ) -> Result<FairLoop, TransitionError> {
        let is_timely = self.system.program.environment.timely;
        let last_contradicted = vec![0; self.violated.len()];
        RoundRobin { run: self, delivery, is_timely, last_contradicted }.find_loop()
    }
}

/// Everything that must be equal at both ends of a loop: the words of the state, followed by an
/// encoding of the envelopes without their counts, and which of them wait for which.
type LoopKey = (Vec<u32>, Option<Precedence>);

/// The point between two rounds.
struct Boundary {
    log_len: usize,
    clock: u32,
    /// The number of copies in each envelope, in the order of the [`LoopKey`].
    copies: Vec<u32>,
}

/// What a round has to do.
struct Agenda {
    /// Envelopes from this time on wait for the next round.
    start: Stamp,
    /// The offers of `must` rules that have not had their turn yet.
    obligations: Vec<AddressedFact>,
    /// With `timely`, the only timer that may fire.
    timely_timer: Option<AddressedFact>,
}

struct RoundRobin<'r, 'p> {
    run: &'r mut RandomRun<'p>,
    delivery: RoundDelivery,
    is_timely: bool,
    /// For each property, the clock after the latest step whose snapshot contradicts it, or 0.
    last_contradicted: Vec<u32>,
}

impl RoundRobin<'_, '_> {
    fn find_loop(&mut self) -> Result<FairLoop, TransitionError> {
        let max_unfair_steps = MAX_UNFAIR_STEPS_PER_NODE * self.run.node_count();
        let mut loop_starts: FxHashMap<LoopKey, Boundary> = FxHashMap::default();
        // The clock at each boundary since a timer last fired. A repetition is a waiting loop.
        let mut seen_while_waiting = FxHashMap::default();

        while self.run.node_ids().any(|node| !self.run.crashed[node]) {
            let (key, now) = self.boundary();
            let waiting_loop_start = if self.is_timely {
                // This returns the clock of an earlier visit, if there was one.
                seen_while_waiting.insert((key.clone(), now.copies.clone()), now.clock)
            } else {
                None
            };

            if let Some(start) = loop_starts.get(&key)
                && self.can_repeat(start, &now)
            {
                if let Some(fair_loop) = self.fair_loop_from(start) {
                    return Ok(fair_loop);
                }
                // A timer still waits for its turn, which `drift` may never let it have.
                if now.clock - start.clock > max_unfair_steps {
                    break;
                }
            } else {
                loop_starts.insert(key, now);
            }

            if let Some(since) = waiting_loop_start
                && let Some(timer) = self.find_overdue_timer(since)
            {
                self.fire_overdue_timer(timer, since)?;
                seen_while_waiting.clear();
            } else {
                let agenda = self.plan_round()?;
                if agenda.timely_timer.is_some() {
                    seen_while_waiting.clear();
                }
                self.take_round(agenda)?;
            }
        }
        Err(NO_FAIR_LOOP)
    }

    /// Describes the current point of the run.
    fn boundary(&mut self) -> (LoopKey, Boundary) {
        // On an ordered channel, the messages with one stamp form a group. The order of the groups
        // matters, but the stamps themselves differ in each repetition of a loop.
        let group_of =
            |envelope: &Envelope| envelope.channel().map(|channel| (channel, envelope.stamp));
        let run = &mut *self.run;
        let mut envelopes: Vec<&Envelope> = run.envelopes.iter().collect();
        envelopes.sort_by_key(|envelope| (group_of(envelope), envelope.to, envelope.fact));

        let mut key = run.state.clone();
        let mut previous_group = None;
        for envelope in &envelopes {
            let group = group_of(envelope);
            let begins_group = group != previous_group;
            let sender = envelope.ordered_sender().unwrap_or_default();
            key.extend([envelope.to.0, envelope.fact.0, sender.0, begins_group.into()]);
            previous_group = group;
        }

        let copies = envelopes.iter().map(|envelope| envelope.copies).collect();
        run.scheduling_work += 4 + run.envelopes.len() / 2;
        let boundary = Boundary { log_len: run.log.len(), clock: run.clock, copies };
        ((key, run.precedence.clone()), boundary)
    }

    /// Whether the steps between two boundaries with the same key leave enough copies to repeat.
    fn can_repeat(&self, start: &Boundary, end: &Boundary) -> bool {
        if self.is_timely {
            start.copies == end.copies
        } else {
            start.copies.iter().zip(&end.copies).all(|(before, after)| before <= after)
        }
    }

    /// Returns the loop from `start` to the current point, unless it neglects a message or a timer.
    fn fair_loop_from(&self, start: &Boundary) -> Option<FairLoop> {
        let start_stamp = Stamp::of_step(start.clock);
        if self.run.envelopes.iter().any(|envelope| envelope.stamp < start_stamp) {
            return None;
        }
        let contradicted =
            self.last_contradicted.iter().map(|&clock| clock > start.clock).collect();
        Some(FairLoop { stem_len: start.log_len, delivery: self.delivery, contradicted })
    }

    /// Returns the index of the oldest timer that can fire, and that has stayed set throughout the
    /// waiting loop that began at the clock `since`.
    fn find_overdue_timer(&self, since: u32) -> Option<usize> {
        self.run.envelopes.iter().position(|envelope| {
            self.run.is_timer(envelope)
                && !envelope.is_blocked
                && envelope.stamp < Stamp::of_step(since)
                && self.run.may_step(envelope.to)
        })
    }

    fn fire_overdue_timer(&mut self, index: usize, since: u32) -> Result<(), TransitionError> {
        let owner = self.run.envelopes[index].to;
        self.run.log.push(Event::Waited { steps: self.run.clock - since });
        self.run.receive(index, 1);
        self.take_step(owner)?;

        // With `drift`, the other nodes have to keep up.
        if self.run.system.program.has(Feature::Drift) {
            for node in self.run.node_ids() {
                if node != owner && self.run.may_step(node) {
                    self.take_step(node)?;
                }
            }
        }
        Ok(())
    }

    fn plan_round(&mut self) -> Result<Agenda, TransitionError> {
        let obligations = self.obligations()?;
        let may_fire_timer =
            self.is_timely && obligations.is_empty() && self.waits_only_for_timers()?;
        let oldest_ready = self.run.envelopes.iter().find(|envelope| !envelope.is_blocked);
        let timely_timer = if may_fire_timer { oldest_ready.map(Envelope::message) } else { None };
        Ok(Agenda { start: Stamp::of_step(self.run.clock), obligations, timely_timer })
    }

    /// Returns what `must` rules offer to the running nodes.
    fn obligations(&mut self) -> Result<Vec<AddressedFact>, TransitionError> {
        if !self.run.system.program.has(Feature::Must) {
            return Ok(Vec::new());
        }

        let mut obligations = Vec::new();
        for node in self.run.node_ids() {
            if self.run.crashed[node] {
                continue;
            }
            for offer in self.run.offers(node)? {
                if self.run.is_obligation(offer) {
                    obligations.push(AddressedFact { to: node, fact: offer });
                }
            }
        }
        Ok(obligations)
    }

    /// Whether nothing but timers is in flight, and no idle step of a running node would send or
    /// change anything. Idle steps preserve this, so it is still true when the owner of a timer has
    /// its turn.
    fn waits_only_for_timers(&mut self) -> Result<bool, TransitionError> {
        if !self.run.envelopes.iter().all(|envelope| self.run.is_timer(envelope)) {
            return Ok(false);
        }
        for node in self.run.node_ids() {
            if !self.run.crashed[node] && !self.run.idles_in_place(node)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Passes over the running nodes until the agenda is done. All of them step in the first pass.
    fn take_round(&mut self, mut agenda: Agenda) -> Result<(), TransitionError> {
        let has_drift = self.run.system.program.delivery.drift.is_some();
        let mut is_first_pass = true;
        while is_first_pass || !self.is_done(&agenda) {
            let is_idle_pass = is_first_pass && self.delivery == RoundDelivery::OneByOne;
            for node in self.turn_order() {
                if !is_idle_pass {
                    self.receive_due_messages(node, &agenda);
                    if self.run.inbox.is_empty() {
                        self.accept_next_obligation(node, &mut agenda)?;
                    }
                }
                if is_first_pass || has_drift || !self.run.inbox.is_empty() {
                    self.take_step(node)?;
                }
            }

            let scanned_envelopes = self.run.node_count() as usize * self.run.envelopes.len();
            self.run.scheduling_work += 1 + scanned_envelopes / 64;
            is_first_pass = false;
        }
        Ok(())
    }

    /// Returns the running nodes. Those that `drift` holds back come last, because they can step
    /// once all others have.
    fn turn_order(&self) -> Vec<NodeId> {
        let running = self.run.node_ids().filter(|&node| !self.run.crashed[node]);
        let (mut nodes, held_back): (Vec<_>, Vec<_>) =
            running.partition(|&node| self.run.may_step(node));
        nodes.extend(held_back);
        nodes
    }

    fn is_done(&self, agenda: &Agenda) -> bool {
        agenda.obligations.is_empty()
            && !self.run.envelopes.iter().any(|envelope| self.is_due(envelope, agenda))
    }

    /// Whether an envelope belongs to this round, and can be delivered now.
    fn is_due(&self, envelope: &Envelope, agenda: &Agenda) -> bool {
        let is_untimely = self.is_timely
            && self.run.is_timer(envelope)
            && agenda.timely_timer != Some(envelope.message());
        envelope.stamp < agenda.start && !envelope.is_blocked && !is_untimely
    }

    /// Fills the inbox with as many due messages as the next step of a node may receive.
    fn receive_due_messages(&mut self, node: NodeId, agenda: &Agenda) {
        if self.run.is_recovering(node) {
            return;
        }

        let is_serial = self.run.system.program.is_serial(node);
        let max_copies = if is_serial { 1 } else { ALL_COPIES };
        while let Some(index) = self.find_due(node, agenda) {
            self.run.receive(index, max_copies);
            if is_serial || self.delivery == RoundDelivery::OneByOne {
                break;
            }
        }
    }

    fn find_due(&self, node: NodeId, agenda: &Agenda) -> Option<usize> {
        let mut envelopes = self.run.envelopes.iter();
        envelopes.position(|envelope| envelope.to == node && self.is_due(envelope, agenda))
    }

    /// Takes the next obligation of a node off the agenda, and accepts it if it is still offered.
    fn accept_next_obligation(
        &mut self,
        node: NodeId,
        agenda: &mut Agenda,
    ) -> Result<(), TransitionError> {
        if let Some(index) = agenda.obligations.iter().position(|offer| offer.to == node) {
            let offer = agenda.obligations.remove(index).fact;
            if self.run.offers(node)?.contains(&offer) {
                self.run.accept(offer);
            }
        }
        Ok(())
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
