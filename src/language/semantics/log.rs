//! When a run explains the log of a real system (interface, *conform*).
//!
//! A log describes steps ([`LoggedStep`]). It says which inputs and messages arrive in the step,
//! and some of the facts that hold in it and of the messages that it sends. A run explains the log
//! if each described step is a step of the run ([`LoggedStep::is_shown_by`]), and if the steps of
//! each node come in the order of the log. The run may have any other steps, between them and after
//! them. It need not be complete: messages may still be in flight at its end. No run has a step in
//! which a rule fails.
//!
//! A step can also list *all* facts of some relations, and all timers, as it leaves them behind
//! ([`ExactState`]).
//!
//! Steps of different nodes have no order, unless a message orders them. With
//! [`LogGuarantees::ordered`], a described step comes before another one if its last line comes
//! before the first line of the other. With [`LogGuarantees::complete`], no message arrives that
//! the log does not have. Timers may fire in any step, whether the log has them or not, unless
//! [`LogGuarantees::has_timers`] is set. With [`LogGuarantees::has_sends`], a described step sends
//! no other messages than the logged ones, and with [`LogGuarantees::has_steps`], the run has no
//! other steps than the described ones.
//!
//! A restart or a crash is the end of a step. If a line reports only such a fault, the fault may
//! end the step that the node's previous line describes, or any later step of the node. The faults
//! of the log do not count for the limits on faults. The step in which a `serial` node recovers
//! from a restart receives nothing, so the log can leave it out unless it has every step.
//!
//! On a connection, a message arrives only if its addressee reads it. Each line with `disconnected`
//! allows one more disconnect, and a node that has such a line gets that event in no other step. No
//! log needs a step that differs from an idle one only in what connections keep hidden.

use crate::StepRecord;
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep as _};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// What is known about how a log was written, which limits the runs that can explain it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LogGuarantees {
    /// Whether the lines of all nodes together are in the order in which the steps were taken.
    pub ordered: bool,
    /// Whether the log has every message that arrived, apart from timers.
    pub complete: bool,
    /// Whether the log has the inputs. They replace the events of the program, and no `may` rule
    /// gives other inputs. The limits of these rules do not apply, because they only serve to keep
    /// a search finite.
    pub has_inputs: bool,
    /// Whether the log has every timer that fired.
    pub has_timers: bool,
    /// Whether the log has every message that a logged step sent. A timer is no message.
    pub has_sends: bool,
    /// Whether the log has every step, even an idle one.
    pub has_steps: bool,
}

/// A fault that ends a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoggedFault {
    /// The node starts again.
    Restart,
    /// The node stops.
    Crash,
}

/// What a step leaves behind, before any restart or crash.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExactState {
    /// The relations that are listed in full.
    pub relations: BTreeSet<RelationId>,
    /// Their facts: for an event relation those of the step, and for any other those that follow
    /// from the static facts and what the step carries.
    pub facts: BTreeSet<Fact>,
    /// The timers that are set afterward, if they are listed.
    pub timers: Option<BTreeSet<Fact>>,
}

impl ExactState {
    /// Returns what a step really leaves behind of the parts that are listed here.
    ///
    /// # Errors
    /// Fails if a rule fails on the state after the step.
    pub fn after(&self, record: &StepRecord, evaluator: &mut Naive<'_>) -> Result<Self, EvalError> {
        if *self == Self::default() {
            return Ok(Self::default());
        }

        // The record lacks what a restart has destroyed.
        let program = evaluator.program();
        let step = evaluator.step(record.node, &record.derived.to_set())?;
        let stored = step.next.into_iter().chain(program.static_facts(record.node));
        let idle = evaluator.step(record.node, &stored.collect())?;

        let events = step.derived.into_iter().filter(|fact| program.is_event(fact.relation));
        let facts =
            events.chain(idle.derived).filter(|fact| self.relations.contains(&fact.relation));

        let sent = || step.sent.iter().map(|message| &message.fact);
        let set = sent().filter(|fact| program.is_timer(fact.relation)).chain(&record.waiting);
        let timers = set.filter(|timer| !sent().any(|fact| program.cancels(fact, timer)));
        Ok(ExactState {
            relations: self.relations.clone(),
            facts: facts.collect(),
            timers: self.timers.is_some().then(|| timers.cloned().collect()),
        })
    }

    /// Returns the facts and timers that this has, and `other` lacks.
    pub fn without(&self, other: &Self) -> BTreeSet<Fact> {
        let mut facts = &self.facts - &other.facts;
        if let (Some(timers), Some(others)) = (&self.timers, &other.timers) {
            facts.extend(timers - others);
        }
        facts
    }
}

/// What a log says about one step of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedStep {
    /// The number, counted from 1, and the position of each line about the step. There is at least
    /// one.
    pub lines: Vec<(usize, Span)>,
    /// The node that took the step.
    pub node: NodeId,
    /// The facts that come from outside in this step: events, or a fact that a `may` rule allows.
    pub input: BTreeSet<Fact>,
    /// The messages that arrive in this step, sorted, with an element for each copy. Further timers
    /// may fire. `None` if any messages may arrive.
    pub received: Option<Vec<Fact>>,
    /// Messages that the step sends, and timers that are set after it. There may be more.
    pub sent: BTreeSet<LocatedFact>,
    /// Facts that hold in the step. More facts may hold.
    pub holds: BTreeSet<Fact>,
    /// The peer about which the step gets `disconnected`.
    pub disconnected: Option<NodeId>,
    /// What the step leaves behind, exactly.
    pub state: ExactState,
    /// The fault with which the step ends.
    pub ending: Option<LoggedFault>,
}

impl LoggedStep {
    /// Returns the number of the first line about the step.
    pub fn first_line(&self) -> usize {
        self.lines[0].0
    }

    /// Returns the number of the last line about the step. Answers name the step by this line.
    pub fn last_line(&self) -> usize {
        self.lines[self.lines.len() - 1].0
    }

    /// Returns whether the log says only that the node restarts or crashes.
    pub fn is_only_ending(&self) -> bool {
        let says_nothing = self.input.is_empty()
            && self.sent.is_empty()
            && self.holds.is_empty()
            && self.disconnected.is_none()
            && self.state == ExactState::default();
        says_nothing && self.received.is_none() && self.ending.is_some()
    }

    /// Returns the logged messages that a step does not send. Setting a timer that waits already
    /// counts as sending it.
    pub fn unsent(&self, record: &StepRecord, program: &Program) -> BTreeSet<LocatedFact> {
        let is_set = |timer: &LocatedFact| {
            timer.node == record.node
                && (record.cancelled.contains(&timer.fact) || record.waiting.contains(&timer.fact))
        };
        let sent = record.written_sends(program);
        self.sent.difference(&sent).filter(|message| !is_set(message)).cloned().collect()
    }

    /// Returns the messages of a step that the log should have, but lacks. A line with nothing but
    /// an ending says nothing about them, because it does not describe a step of its own.
    pub fn unlogged(
        &self,
        record: &StepRecord,
        program: &Program,
        guarantees: LogGuarantees,
    ) -> BTreeSet<LocatedFact> {
        if !guarantees.has_sends || self.is_only_ending() {
            return BTreeSet::new();
        }
        let sent = record.written_sends(program);
        let others = sent.difference(&self.sent);
        others.filter(|message| program.is_message(message.fact.relation)).cloned().collect()
    }

    /// Returns whether a step is as the log says, apart from [`Self::state`]. The run must have the
    /// inputs.
    pub fn is_shown_by(
        &self,
        record: &StepRecord,
        program: &Program,
        guarantees: LogGuarantees,
    ) -> bool {
        if self.node != record.node || !self.matches_deliveries(record, program, guarantees) {
            return false;
        }

        // Inputs that merge occur in the step only as their join.
        let merges = |fact: &Fact| program.merges(fact.relation);
        let has_inputs =
            self.input.iter().all(|fact| record.derived.contains(fact) || merges(fact));
        let has_ending = match self.ending {
            Some(LoggedFault::Restart) => record.restarts(),
            Some(LoggedFault::Crash) => record.crashes(),
            None => true,
        };

        has_inputs
            && has_ending
            && record.derived.contains_all(&self.holds)
            && self.disconnected.is_none_or(|peer| record.disconnected_peer(program) == Some(peer))
            && self.unsent(record, program).is_empty()
            && self.unlogged(record, program, guarantees).is_empty()
    }

    /// Whether the step receives the logged messages, and besides them only timers that the log may
    /// leave out.
    fn matches_deliveries(
        &self,
        record: &StepRecord,
        program: &Program,
        guarantees: LogGuarantees,
    ) -> bool {
        let logged = self.received.as_deref().unwrap_or_default();
        let is_unlogged_timer =
            |fact: &Fact| program.is_timer(fact.relation) && !logged.contains(fact);
        if guarantees.has_timers
            && record.delivered.iter().any(|delivery| is_unlogged_timer(&delivery.fact))
        {
            return false;
        }
        if self.received.is_none() {
            return true;
        }

        let delivered = record.written_deliveries(program);
        let copies = delivered
            .iter()
            .filter(|delivery| !is_unlogged_timer(&delivery.fact))
            .flat_map(|delivery| std::iter::repeat_n(&delivery.fact, delivery.copies as usize));
        copies.eq(logged)
    }
}
