//! Variations of a run in which a few deliveries come earlier or later.
//!
//! A step depends on the previous step of its node, and on the steps that sent its messages. So a
//! delivery can move before a step if its message does not depend on that step. All steps on which
//! it depends are then moved, too. A delivery can always move later, except that steps which depend
//! on it may no longer be possible.
//!
//! Correctness does not depend on this analysis. Each variation is simulated from the start, and an
//! impossible one is discarded.

mod closest;

pub use closest::{are_close, neighbors};

use crate::run::{Choice, Chooser, NodeChoices};
use crate::why::readings::Arrival;
use dedalus::program::{Fact, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use semantics::simulate::StepRecord;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Returns the messages and timers that each step receives, each with the index of the step that
/// sent it. Copies of a message are alike, so the oldest one is taken to arrive first.
pub(crate) fn senders(records: &[StepRecord]) -> Vec<Vec<(&Fact, usize)>> {
    let mut in_flight: BTreeMap<(NodeId, &Fact), VecDeque<usize>> = BTreeMap::new();
    let mut all = Vec::new();
    for (index, record) in records.iter().enumerate() {
        let mut received = Vec::new();
        for Delivered { fact, from, copies } in &record.delivered {
            let waiting = in_flight.entry((record.node, fact)).or_default();
            let is_its = |sent: &usize| from.is_none_or(|from| records[*sent].node == from);
            received
                .extend((0..*copies).map_while(|_| {
                    Some((fact, waiting.remove(waiting.iter().position(is_its)?)?))
                }));
        }
        all.push(received);
        record.cancelled.iter().for_each(|timer| drop(in_flight.remove(&(record.node, timer))));
        for message in &record.sent {
            in_flight
                .entry((message.node, &message.fact))
                .or_default()
                .extend((0..record.copies(message)).map(|_| index));
        }
    }
    all
}

/// The direct dependencies of each step of a run, as indices of earlier steps.
#[derive(Debug)]
pub struct Causes {
    before: Vec<Vec<usize>>,
}

impl Causes {
    /// Finds the dependencies of the steps of a run.
    pub fn of(records: &[StepRecord]) -> Self {
        let mut last: BTreeMap<NodeId, usize> = BTreeMap::new();
        let causes = |(index, received): (usize, Vec<(&Fact, usize)>)| {
            received
                .into_iter()
                .map(|(_, sender)| sender)
                .chain(last.insert(records[index].node, index))
                .collect()
        };
        Causes { before: senders(records).into_iter().enumerate().map(causes).collect() }
    }

    /// Returns all steps on which a step depends, directly or indirectly, including the step
    /// itself.
    pub fn past(&self, of: usize) -> BTreeSet<usize> {
        let mut past = BTreeSet::new();
        let mut open = vec![of];
        while let Some(step) = open.pop() {
            if past.insert(step) {
                open.extend(&self.before[step]);
            }
        }
        past
    }
}

/// A sequence of steps that replaces a given run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variation {
    /// The first steps. Each delivers only messages that are in flight, because some may depend on
    /// a delivery that is delayed.
    first: Vec<ScheduledStep>,
    /// The index in `first` of the step that corresponds to the step under examination.
    pub at: usize,
    /// Further steps that may follow, with the same restriction on deliveries.
    rest: Vec<ScheduledStep>,
}

/// Moves the deliveries `arrivals`, which come after `step`, into that step or into a new step just
/// before it. Returns no variations if one of the messages depends on `step`.
pub fn sooner(
    records: &[StepRecord],
    causes: &Causes,
    step: usize,
    arrivals: &BTreeSet<Arrival>,
) -> Vec<Variation> {
    let mut past = BTreeSet::new();
    for arrival in arrivals {
        past.extend(causes.past(arrival.sent));
    }
    if past.contains(&step) || arrivals.is_empty() {
        return Vec::new();
    }
    let is_first = |index: &usize| *index < step || past.contains(index);
    let (first, rest): (Vec<usize>, Vec<usize>) =
        (0..records.len()).filter(|&index| index != step).partition(is_first);
    let moved: Vec<Delivered> =
        arrivals.iter().flat_map(|arrival| copies_of(records, arrival)).collect();
    let first: Vec<ScheduledStep> =
        first.into_iter().map(|index| records[index].scheduled()).collect();
    let left = |index: usize| {
        let gone = arrivals
            .iter()
            .filter(|arrival| arrival.at == index)
            .map(|arrival| &arrival.message.fact);
        without(&records[index], &gone.collect())
    };
    let rest: Vec<ScheduledStep> = rest.into_iter().map(left).collect();
    let node = records[step].node;
    let together = ScheduledStep::of(
        node,
        records[step].delivered.iter().cloned().chain(moved.iter().cloned()),
    );
    let before = [ScheduledStep::of(node, moved), records[step].scheduled()];
    let variation = |steps: &[ScheduledStep]| {
        let first = [&first[..], steps].concat();
        Variation { at: first.len() - 1, first, rest: rest.clone() }
    };
    vec![variation(&[together]), variation(&before)]
}

/// The time until which deliveries are delayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// They come in the step under examination, or in a new step just before it.
    Step,
    /// They come in a new step just after it.
    After,
}

/// Delays the messages of `arrivals`, which come in `step` or earlier, for the node of that step.
/// Returns no variations if there is nothing to delay.
pub fn later(
    records: &[StepRecord],
    step: usize,
    arrivals: &BTreeSet<Arrival>,
    until: Until,
) -> Vec<Variation> {
    let node = records[step].node;
    let gone: BTreeSet<&Fact> = arrivals.iter().map(|arrival| &arrival.message.fact).collect();
    let of_node = records[..=step]
        .iter()
        .filter(|record| record.node == node)
        .flat_map(|record| &record.delivered);
    let moved: Vec<Delivered> =
        of_node.filter(|delivered| gone.contains(&delivered.fact)).cloned().collect();
    if moved.is_empty() {
        return Vec::new();
    }
    let steps = |records: &[StepRecord]| -> Vec<ScheduledStep> {
        let left = |record: &StepRecord| {
            if record.node == node { without(record, &gone) } else { record.scheduled() }
        };
        records.iter().map(left).collect()
    };
    let first = steps(&records[..step]);
    let rest: Vec<ScheduledStep> = records[step + 1..].iter().map(StepRecord::scheduled).collect();
    let alone = ScheduledStep::of(node, moved.iter().cloned());
    let own = without(&records[step], &gone);
    let variation = |more: &[ScheduledStep], back: usize| {
        let first = [&first[..], more].concat();
        Variation { at: first.len() - 1 - back, first, rest: rest.clone() }
    };
    match until {
        Until::Step => {
            let together = ScheduledStep::of(node, own.deliver.iter().cloned().chain(moved));
            vec![variation(&[together], 0), variation(&[alone, own], 0)]
        }
        Until::After => vec![variation(&[own, alone], 1)],
    }
}

/// Returns the copies that a delivery brings.
fn copies_of<'r>(
    records: &'r [StepRecord],
    arrival: &Arrival,
) -> impl Iterator<Item = Delivered> + use<'r> {
    let (fact, from) = (arrival.message.fact.clone(), records[arrival.sent].node);
    let its = move |delivered: &&Delivered| {
        delivered.fact == fact && delivered.from.is_none_or(|sender| sender == from)
    };
    records[arrival.at].delivered.iter().filter(its).cloned()
}

/// Returns a step without the deliveries of some facts.
fn without(record: &StepRecord, gone: &BTreeSet<&Fact>) -> ScheduledStep {
    let left = record.delivered.iter().filter(|delivered| !gone.contains(&delivered.fact));
    ScheduledStep::of(record.node, left.cloned())
}

/// How a variation of a run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ending {
    /// Whether the remaining steps of the original run come first, as far as they are possible.
    pub follows: bool,
    /// Whether messages are then delivered one by one ([`Choice::FinishApart`]).
    pub apart: bool,
}

impl Ending {
    /// All endings. Those with the shortest runs come first.
    pub const ALL: [Ending; 4] = [
        Ending { follows: false, apart: false },
        Ending { follows: true, apart: false },
        Ending { follows: false, apart: true },
        Ending { follows: true, apart: true },
    ];
}

/// Selects the steps of a variation and then finishes the run.
#[derive(Debug)]
pub struct Following<'v> {
    variation: &'v Variation,
    ending: Ending,
    next: usize,
    failed: bool,
}

impl<'v> Following<'v> {
    /// Starts with the first step of the variation.
    pub fn new(variation: &'v Variation, ending: Ending) -> Self {
        Following { variation, ending, next: 0, failed: false }
    }
}

impl Chooser for Following<'_> {
    fn choose(&mut self, _: &Program, choices: &[NodeChoices]) -> Choice {
        if self.failed {
            return Choice::Leave;
        }
        let place = self.next;
        self.next += 1;
        let Variation { first, rest, .. } = self.variation;
        let followed = || rest.get(place - first.len()).filter(|_| self.ending.follows);
        let step = first.get(place).or_else(followed);
        let Some(step) = step else {
            return if self.ending.apart { Choice::FinishApart } else { Choice::Finish };
        };
        let of = &choices[step.node.0 as usize];
        let there = |wanted: &Delivered| {
            let is_it = |copies: &&Delivered| {
                copies.fact == wanted.fact && (wanted.from.is_none() || copies.from == wanted.from)
            };
            let left: u64 = of.in_flight.iter().filter(is_it).map(|copies| copies.copies).sum();
            Delivered { copies: wanted.copies.min(left), ..wanted.clone() }
        };
        Choice::Step(
            ScheduledStep::of(step.node, step.deliver.iter().map(there))
                .with_input(step.input.clone()),
        )
    }

    fn refused(&mut self) {
        // A step of `rest` may be refused; then it is skipped.
        self.failed |= self.next <= self.variation.first.len();
    }
}
