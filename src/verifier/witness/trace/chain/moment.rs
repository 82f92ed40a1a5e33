//! A step in one of two runs, and its *twin*: the step of the other run that handles the same
//! event.

use crate::trace::facts::Facts;
use crate::trace::steps::{Run, Step, shared_steps};
use crate::trace::support::Scope;
use crate::trace::words::RUN_NAMES;
use dedalus::program::{Fact, Value};
use itertools::Itertools;

/// The index of a run, and that of one of its steps.
pub(super) type MomentKey = (usize, usize);

#[derive(Clone, Copy)]
pub(super) struct Moment<'a> {
    runs: &'a [Run<'a>],
    /// The number of steps with which both runs begin.
    pub fork: usize,
    /// The index of the run.
    pub side: usize,
    pub step: &'a Step<'a>,
}

impl PartialEq for Moment<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl<'a> Moment<'a> {
    /// Returns the last step of a node in the first run.
    pub(super) fn last_of(runs: &'a [Run<'a>], node: Value) -> Option<Self> {
        let step = runs[0].steps.iter().rfind(|step| step.node == node)?;
        Some(Moment { runs, fork: shared_steps(runs), side: 0, step })
    }

    pub(super) fn run(self) -> &'a Run<'a> {
        &self.runs[self.side]
    }

    pub(super) fn name(self) -> &'static str {
        RUN_NAMES[self.side]
    }

    pub(super) fn index(self) -> usize {
        self.step.index
    }

    pub(super) fn key(self) -> MomentKey {
        (self.side, self.index())
    }

    pub(super) fn scope(self) -> Scope<'a> {
        self.run().scope(self.index())
    }

    pub(super) fn facts(self) -> &'a Facts {
        self.scope().facts
    }

    /// Returns whether both runs have this step.
    pub(super) fn is_shared(self) -> bool {
        self.index() < self.fork
    }

    pub(super) fn has_event(self) -> bool {
        !self.step.triggers.is_empty()
    }

    /// Returns another step of the same run.
    pub(super) fn at(self, step: &'a Step<'a>) -> Self {
        Moment { step, ..self }
    }

    /// Iterates over all steps of its node in its own run.
    pub(super) fn ours(self) -> impl DoubleEndedIterator<Item = Self> + Clone {
        self.steps_of_node(self.side)
    }

    /// Iterates over all steps of its node in the other run.
    pub(super) fn theirs(self) -> impl DoubleEndedIterator<Item = Self> + Clone {
        self.steps_of_node(1 - self.side)
    }

    /// Iterates over the steps of its node that precede it.
    pub(super) fn earlier(self) -> impl DoubleEndedIterator<Item = Self> + Clone {
        self.ours().filter(move |other| other.index() < self.index())
    }

    fn steps_of_node(self, side: usize) -> impl DoubleEndedIterator<Item = Self> + Clone {
        let steps = self.runs[side].steps.iter().filter(move |step| step.node == self.step.node);
        steps.map(move |step| Moment { side, step, ..self })
    }

    /// Returns the step that has stored a fact which this one starts with.
    pub(super) fn writer(self, fact: &Fact) -> Option<Self> {
        Some(self.at(self.run().writer(fact, self.index())?))
    }

    /// Returns the step that has sent a message or set a timer that this step receives. In a loop,
    /// that is the step which keeps sending it.
    pub(super) fn sender(self, event: &Fact) -> Option<Self> {
        let received = self.step.received.iter().find(|received| received.message == *event)?;
        let mut repeated = self.run().loop_steps();
        match repeated.find(|step| step.outgoing().contains(event)) {
            Some(step) if self.step.in_loop => Some(self.at(step)),
            _ => Some(self.at(&self.run().steps[received.sending_step])),
        }
    }

    /// Returns the step of the other run that handles the same occurrence of one of its events. A
    /// loop has all further occurrences.
    pub(super) fn twin_for(self, event: &Fact) -> Option<Self> {
        let handles = |other: &Self| other.step.triggers.contains(event);
        let mut theirs = self.theirs().filter(handles);
        let repeated = theirs.clone().find(|other| other.step.in_loop);
        if self.step.in_loop {
            return repeated;
        }
        theirs.nth(self.earlier().filter(handles).count()).or(repeated)
    }

    /// Returns the same step in the other run if it is shared, or else the twin for one of its
    /// events.
    pub(super) fn exact_twin(self) -> Option<Self> {
        if self.is_shared() {
            return self.theirs().find(|other| other.index() == self.index());
        }
        self.step.triggers.iter().find_map(|event| self.twin_for(event))
    }

    /// Like [`Self::exact_twin`], but also accepts a step that handles what the twin of the sender
    /// has sent instead. The first steps of a node are twins if they have no events.
    pub(super) fn twin(self) -> Option<Self> {
        let first = self.theirs().next();
        let starts_alike = self.step.is_first_of_node() && !self.has_event();
        let fallback = if starts_alike { first } else { None };
        self.exact_twin().or_else(|| self.twin_for_other_message()).or(fallback)
    }

    fn twin_for_other_message(self) -> Option<Self> {
        self.step.received.iter().find_map(|ours| {
            let sender = self.at(&self.run().steps[ours.sending_step]);
            let their_sender = sender.exact_twin()?;
            self.theirs().find(|other| {
                other.step.received.iter().any(|theirs| {
                    theirs.sending_step == their_sender.index()
                        && theirs.message.relation == ours.message.relation
                        && !sender.step.outgoing().contains(&theirs.message)
                })
            })
        })
    }

    /// Returns whether this step comes before a `later` one of its node, whereas the other run
    /// handles the event of that one first. Each must have exactly one event.
    pub(super) fn is_overtaken_by(self, later: Self) -> bool {
        let [[first], [second]] = [self, later].map(|it| &it.step.triggers[..]) else {
            return false;
        };
        let is_ordered = self.side == later.side
            && self.step.node == later.step.node
            && self.index() < later.index();
        if !is_ordered || later.step.in_loop || first == second {
            return false;
        }

        let Some(overtaking) = later.twin_for(second) else { return false };
        !overtaking.step.in_loop
            && self.twin_for(first).is_none_or(|overtaken| overtaking.index() < overtaken.index())
    }
}
