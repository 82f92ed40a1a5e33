//! The *precedence* in a state: which [timers](crate::system::network::durations) and [causal
//! messages](crate::system::network::causal) have to wait for which others.
//!
//! These orders reach across nodes, so they do not fit into the buffers. A state has one more word
//! for them, which only ever removes choices. It lists its timers and copies again, so the step of
//! a node can update it without looking at the buffers of the others.
//!
//! # Messages that pile up
//!
//! The count ω stands for any number of copies, whose pasts we cannot store. So as soon as a buffer
//! has ω, the precedence becomes *approximate* for the rest of the run, and ignores all
//! [pumped](super::pumping) messages. They then hold up nothing, wait only for their own channel,
//! and pass on no past. Pasts only shrink by this, so every run of the program remains. An
//! approximate state counts as saturated, which keeps counterexamples out of it.
//!
//! Unlike ω, this makes the image of a state depend on the path to it, so the image of a loop need
//! not be a loop. [`search::ultimate::timely`] has to allow for that.

use super::adversary::NO_INJECTIONS;
use super::{AsynchronousSystem, buffer};
use crate::eval::store::FactId;
use crate::system::local::{LocalTransition, NOTHING_SENT};
use crate::system::network::AddressedFact;
use crate::system::network::causal::{CausalMessage, CausalOrder};
use crate::system::network::deliveries::BufferDelivery;
use crate::system::network::durations::TimerOrder;
use crate::system::network::lanes::Lanes;
use crate::system::network::traffic::TakenCopies;
use dedalus::program::{Feature, Program};
use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use search::system::TransitionChoice;
use search::words::number;
use serde::{Deserialize, Serialize};

/// The number of the precedence in which nothing is in flight.
pub(super) const INITIAL_PRECEDENCE: u32 = 0;

/// Which timers and causal messages have to wait for which others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Precedence {
    pub timers: TimerOrder,
    pub causal: CausalOrder,
    is_approximate: bool,
}

impl Precedence {
    /// Returns the initial precedence, or `None` if a program needs none.
    pub(crate) fn initial(program: &Program) -> Option<Precedence> {
        if program.has(Feature::Causal) {
            let causal = CausalOrder::new(program.nodes.len());
            Some(Precedence { causal, ..Precedence::default() })
        } else if program.has(Feature::Durations) {
            Some(Precedence::default())
        } else {
            None
        }
    }
}

/// Interns the precedences.
#[derive(Debug)]
pub(super) struct PrecedenceTable {
    pub all: IndexSet<Precedence, FxBuildHasher>,
    /// For each relation, the result of [`Program::has_precedence`].
    is_tracked: Vec<bool>,
}

impl PrecedenceTable {
    /// Creates the table of a program, if it needs one.
    pub(super) fn new(program: &Program) -> Option<PrecedenceTable> {
        let all = IndexSet::from_iter([Precedence::initial(program)?]);
        let is_tracked =
            program.relation_ids().map(|relation| program.has_precedence(relation)).collect();
        Some(PrecedenceTable { all, is_tracked })
    }

    pub(super) fn get(&self, word: u32) -> &Precedence {
        &self.all[word as usize]
    }

    pub(super) fn intern(&mut self, precedence: Precedence) -> u32 {
        number(self.all.insert_full(precedence).0)
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub(super) fn growth(&self) -> usize {
        2 * self.all.capacity() * size_of::<Precedence>()
    }
}

impl AsynchronousSystem<'_> {
    fn precedence(&self, state: &[u32]) -> Option<&Precedence> {
        Some(self.precedences.as_ref()?.get(state[self.precedence_index()]))
    }

    /// Whether the precedence in a state has forgotten the pasts of some messages.
    pub(super) fn has_approximate_precedence(&self, state: &[u32]) -> bool {
        self.precedence(state).is_some_and(|precedence| precedence.is_approximate)
    }

    fn has_precedence(&self, fact: FactId) -> bool {
        let Some(table) = &self.precedences else { return false };
        table.is_tracked[self.steps.relation_of(fact)]
    }

    /// Whether a choice receives a causal message or fires an ordered timer. That can matter to
    /// other nodes, whatever the local step does.
    pub fn receives_with_precedence(&self, choice: TransitionChoice) -> bool {
        self.precedences.is_some()
            && self.traffic.inbox(choice.inbox).iter().any(|&fact| self.has_precedence(fact))
    }

    /// Removes those of `choices[first_choice..]` that receive something that has to wait.
    pub(super) fn remove_waiting_choices(
        &self,
        state: &[u32],
        first_choice: usize,
        choices: &mut Vec<TransitionChoice>,
    ) {
        let Some(precedence) = self.precedence(state) else { return };
        let has_to_wait = |&mut choice: &mut TransitionChoice| {
            let mut received = self.traffic.inbox(choice.inbox).iter();
            received.any(|&fact| precedence.timers.is_waiting(choice.node, fact))
                || !precedence.causal.can_receive(&self.causal_arrivals(precedence, state, choice))
        };
        choices.extract_if(first_choice.., has_to_wait).for_each(drop);
    }

    /// Returns the causal messages that a choice receives, once for each copy.
    fn causal_arrivals(
        &self,
        precedence: &Precedence,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Vec<CausalMessage> {
        let mut arrivals = Vec::new();
        if !self.program.has(Feature::Causal) || !self.receives_with_precedence(choice) {
            return arrivals;
        }

        let delivery = BufferDelivery { inbox: choice.inbox, rest: choice.rest };
        let taken = self.traffic.taken_copies(buffer(state, choice.node), delivery);
        for TakenCopies { sender, fact, copies } in taken {
            let Some(sender) = sender else { continue };
            let causal = CausalMessage { sender, message: AddressedFact { to: choice.node, fact } };
            if self.has_past(causal, precedence.is_approximate) {
                arrivals.extend(std::iter::repeat_n(causal, copies as usize));
            }
        }
        arrivals
    }

    /// Whether the [`CausalOrder`] keeps track of a message.
    fn has_past(&self, causal: CausalMessage, is_approximate: bool) -> bool {
        let CausalMessage { sender, message: AddressedFact { to, fact } } = causal;
        let relation = self.steps.relation_of(fact);
        if !self.program.is_causal(relation) {
            return false;
        }
        let link = self.traffic.link(to, |lanes: &Lanes| {
            lanes.lane(self.program, sender, self.steps.fact(fact), fact)
        });
        !is_approximate || !self.pumped.contains(&(link, fact))
    }

    /// Writes the precedence after a step into `next`, whose buffers must be up to date.
    pub(super) fn update_precedence(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        transition: LocalTransition,
        next: &mut [u32],
    ) {
        let mut sent = self.steps.sent(transition.sent).iter();
        let is_affected = self.receives_with_precedence(choice)
            || choice.injections != NO_INJECTIONS
            || sent.any(|sent| self.has_precedence(sent.fact) || !self.is_message(sent.fact));
        if !is_affected && !self.has_pumped_causal_messages {
            return;
        }

        let Some(mut precedence) = self.precedence(state).cloned() else { return };
        if self.program.has(Feature::Durations) {
            self.update_timer_order(&mut precedence.timers, choice, next);
        }
        if self.program.has(Feature::Causal) {
            self.update_causal_order(&mut precedence, state, choice, transition);
            self.approximate_if_saturated(&mut precedence, next);
        }

        let index = self.precedence_index();
        if let Some(table) = &mut self.precedences {
            next[index] = table.intern(precedence);
        }
    }

    fn update_timer_order(&self, timers: &mut TimerOrder, choice: TransitionChoice, next: &[u32]) {
        let mut set = self.traffic.facts(buffer(next, choice.node));
        set.retain(|&fact| self.has_precedence(fact) && self.is_timer(fact));
        let received = self.traffic.inbox(choice.inbox);
        timers.update(choice.node, received, &set, |short, long| self.is_shorter(short, long));
    }

    /// Whether one timer is declared to be shorter than another.
    pub(crate) fn is_shorter(&self, short: FactId, long: FactId) -> bool {
        self.program.is_shorter(self.steps.relation_of(short), self.steps.relation_of(long))
    }

    fn update_causal_order(
        &mut self,
        precedence: &mut Precedence,
        state: &[u32],
        choice: TransitionChoice,
        transition: LocalTransition,
    ) {
        for causal in self.causal_arrivals(precedence, state, choice) {
            precedence.causal.receive(causal);
        }

        let sender = choice.node;
        let (originals, duplicates, crashes) = if self.adversary.is_some() {
            let effects = self.effects_of_choice(state, choice, transition);
            (effects.surviving, effects.duplicated, effects.crashes)
        } else {
            (transition.sent, NOTHING_SENT, false)
        };
        let is_approximate = precedence.is_approximate;
        let has_past = |&message: &AddressedFact| {
            self.has_past(CausalMessage { sender, message }, is_approximate)
        };
        let causal_among = |sent| self.steps.sent(sent).iter().copied().filter(has_past);
        precedence.causal.send(sender, causal_among(originals), causal_among(duplicates));

        if crashes {
            precedence.causal.crash(sender);
        }
    }

    fn approximate_if_saturated(&self, precedence: &mut Precedence, next: &[u32]) {
        let may_change = self.has_pumped_causal_messages && !precedence.is_approximate;
        if may_change && self.has_saturated_buffer(next) {
            precedence.is_approximate = true;
            precedence.causal.retain(|causal| self.has_past(causal, precedence.is_approximate));
        }
    }
}
