//! Builds *variations* of a run, in which a few deliveries come earlier or later. If that changes
//! the outcome, these deliveries are part of a race.
//!
//! A step depends on the previous step of its node, and on the steps that sent its messages, as in
//! Lamport's happens-before relation. The *pivot* is the step around which deliveries move. A
//! delivery can move before the pivot unless its message depends on the pivot, and the steps that
//! lead to the message move with it. For example, if the two steps of `a` in `a ; b{m} ; a ; b{n}`
//! send `m` and `n`, then moving `n` before the pivot `b{m}` gives a run that starts with
//! `a ; a ; b{n} ; b{m}`. A delivery can always move later, although the steps that depend on it
//! may become impossible.
//!
//! Correctness does not depend on this analysis. Each variation is simulated from the start, and an
//! impossible one is discarded. Variations take no inputs, so they are of no use for programs with
//! `may` or `must`.

mod closest;

pub use closest::{are_close, neighbors};

use crate::why::readings::MessageArrival;
use dedalus::program::{Fact, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use runs::{Chooser, NodeChoices, SchedulingChoice};
use semantics::simulate::StepRecord;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A copy of a message or timer that a step receives.
pub(crate) struct ReceivedCopy<'r> {
    pub message: &'r Fact,
    /// The index of the step that sent it.
    pub sending_step: usize,
}

/// Returns what each step receives, matched with the steps that sent it. Copies of a message are
/// alike, so the oldest one is taken to arrive first.
pub(crate) fn received_by_step(records: &[StepRecord]) -> Vec<Vec<ReceivedCopy<'_>>> {
    // The sending step of each copy in flight, oldest first.
    let mut in_flight: BTreeMap<(NodeId, &Fact), VecDeque<usize>> = BTreeMap::new();
    let mut received_by_step = Vec::new();
    for (step, record) in records.iter().enumerate() {
        let mut received = Vec::new();
        for Delivered { fact, from, copies } in &record.delivered {
            let queue = in_flight.entry((record.node, fact)).or_default();
            let matches_sender = |&sent: &usize| from.is_none_or(|from| records[sent].node == from);
            for _ in 0..*copies {
                let Some(oldest) = queue.iter().position(matches_sender) else { break };
                received.push(ReceivedCopy { message: fact, sending_step: queue[oldest] });
                queue.remove(oldest);
            }
        }
        received_by_step.push(received);

        for timer in &record.cancelled {
            in_flight.remove(&(record.node, timer));
        }
        for message in &record.sent {
            let queue = in_flight.entry((message.node, &message.fact)).or_default();
            for _ in 0..record.copies(message) {
                queue.push_back(step);
            }
        }
    }
    received_by_step
}

/// The happens-before relation between the steps of a run, which are identified by their indices.
#[derive(Debug)]
pub struct HappensBefore {
    /// For each step, the steps on which it depends directly.
    predecessors: Vec<Vec<usize>>,
}

impl HappensBefore {
    /// Finds the dependencies of the steps of a run.
    pub fn new(records: &[StepRecord]) -> Self {
        let mut latest_step: BTreeMap<NodeId, usize> = BTreeMap::new();
        let mut predecessors = Vec::new();
        for (step, received) in received_by_step(records).into_iter().enumerate() {
            let previous_step = latest_step.insert(records[step].node, step);
            let sending_steps = received.into_iter().map(|copy| copy.sending_step);
            predecessors.push(sending_steps.chain(previous_step).collect());
        }
        HappensBefore { predecessors }
    }

    /// Returns a step together with all steps on which it depends, directly or indirectly.
    pub fn causal_past(&self, step: usize) -> BTreeSet<usize> {
        let mut past = BTreeSet::new();
        let mut stack = vec![step];
        while let Some(step) = stack.pop() {
            if past.insert(step) {
                stack.extend(&self.predecessors[step]);
            }
        }
        past
    }
}

/// A reordering of the steps of a run, which [`VariationChooser`] tries out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variation {
    /// The steps up to the pivot and the moved deliveries. If one of them is impossible, so is the
    /// variation.
    prefix: Vec<ScheduledStep>,
    /// The index of the pivot in the reordered run.
    pub pivot: usize,
    /// The remaining steps, which are skipped if they are impossible.
    suffix: Vec<ScheduledStep>,
}

impl Variation {
    /// Concatenates three lists of steps. The pivot is the last step of `changed`.
    fn new(before: &[ScheduledStep], changed: &[ScheduledStep], after: &[ScheduledStep]) -> Self {
        let prefix = [before, changed].concat();
        Variation { pivot: prefix.len() - 1, prefix, suffix: after.to_vec() }
    }
}

/// Moves the deliveries `arrivals`, which come after the step `pivot`, forward. The first variation
/// has them in the pivot itself, and the second in a new step just before it. There are no
/// variations if one of the messages depends on the pivot.
pub fn deliver_earlier(
    records: &[StepRecord],
    causes: &HappensBefore,
    pivot: usize,
    arrivals: &BTreeSet<MessageArrival>,
) -> Vec<Variation> {
    let prerequisites: BTreeSet<usize> =
        arrivals.iter().flat_map(|arrival| causes.causal_past(arrival.sent)).collect();
    if arrivals.is_empty() || prerequisites.contains(&pivot) {
        return Vec::new();
    }

    let mut before = Vec::new();
    let mut after = Vec::new();
    for (step, record) in records.iter().enumerate() {
        if step < pivot || prerequisites.contains(&step) {
            before.push(record.scheduled());
        } else if step > pivot {
            let moved_away = arrivals.iter().filter(|arrival| arrival.received == step);
            let messages = moved_away.map(|arrival| &arrival.message.fact).collect();
            after.push(without_messages(record, &messages));
        }
    }

    let pivot_step = records[pivot].scheduled();
    let moved: Vec<Delivered> =
        arrivals.iter().flat_map(|arrival| copies_of(records, arrival)).collect();
    let combined_step = with_deliveries(&pivot_step, &moved);
    let new_step = ScheduledStep::new(pivot_step.node, moved);
    vec![
        Variation::new(&before, &[combined_step], &after),
        Variation::new(&before, &[new_step, pivot_step], &after),
    ]
}

/// How long deliveries are delayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DelayUntil {
    /// They come in the pivot, or in a new step just before it.
    Step,
    /// They come in a new step just after the pivot.
    After,
}

/// Delays all copies of the messages of `arrivals` that the node of the step `pivot` receives in
/// that step or earlier. Returns no variations if there is nothing to delay.
pub fn deliver_later(
    records: &[StepRecord],
    pivot: usize,
    arrivals: &BTreeSet<MessageArrival>,
    until: DelayUntil,
) -> Vec<Variation> {
    let node = records[pivot].node;
    let messages: BTreeSet<&Fact> = arrivals.iter().map(|arrival| &arrival.message.fact).collect();
    let local_steps = records[..=pivot].iter().filter(|record| record.node == node);
    let deliveries = local_steps.flat_map(|record| &record.delivered);
    let moved: Vec<Delivered> =
        deliveries.filter(|delivered| messages.contains(&delivered.fact)).cloned().collect();
    if moved.is_empty() {
        return Vec::new();
    }

    let mut before = Vec::new();
    for record in &records[..pivot] {
        if record.node == node {
            before.push(without_messages(record, &messages));
        } else {
            before.push(record.scheduled());
        }
    }
    let after: Vec<_> = records[pivot + 1..].iter().map(StepRecord::scheduled).collect();

    let pivot_step = without_messages(&records[pivot], &messages);
    let new_step = ScheduledStep::new(node, moved.iter().cloned());
    match until {
        DelayUntil::Step => vec![
            Variation::new(&before, &[with_deliveries(&pivot_step, &moved)], &after),
            Variation::new(&before, &[new_step, pivot_step], &after),
        ],
        DelayUntil::After => {
            let mut variation = Variation::new(&before, &[pivot_step], &after);
            // This step is added afterwards, because `new` would take it for the pivot.
            variation.prefix.push(new_step);
            vec![variation]
        }
    }
}

/// Returns the entries for a delivery in the record of the receiving step.
fn copies_of(records: &[StepRecord], arrival: &MessageArrival) -> Vec<Delivered> {
    let sender = records[arrival.sent].node;
    let is_match = |delivered: &&Delivered| {
        delivered.fact == arrival.message.fact && delivered.from.is_none_or(|from| from == sender)
    };
    records[arrival.received].delivered.iter().filter(is_match).cloned().collect()
}

/// Returns a step with the deliveries of `step` and some more. It has no input and no faults.
fn with_deliveries(step: &ScheduledStep, extra: &[Delivered]) -> ScheduledStep {
    ScheduledStep::new(step.node, step.deliver.iter().chain(extra).cloned())
}

/// Returns a step with the deliveries of `record` except `messages`. It has no input and no faults.
fn without_messages(record: &StepRecord, messages: &BTreeSet<&Fact>) -> ScheduledStep {
    let remaining = record.delivered.iter().filter(|delivered| !messages.contains(&delivered.fact));
    ScheduledStep::new(record.node, remaining.cloned())
}

/// How a variation continues after the pivot and the moved deliveries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VariationEnding {
    /// Whether the remaining steps of the original run come first, as far as they are possible.
    replays_suffix: bool,
    /// Whether messages are then delivered one by one ([`SchedulingChoice::FinishApart`]).
    delivers_separately: bool,
}

impl VariationEnding {
    /// All endings. Those with the shortest runs come first.
    pub const ALL: [VariationEnding; 4] = [
        VariationEnding { replays_suffix: false, delivers_separately: false },
        VariationEnding { replays_suffix: true, delivers_separately: false },
        VariationEnding { replays_suffix: false, delivers_separately: true },
        VariationEnding { replays_suffix: true, delivers_separately: true },
    ];
}

/// A chooser that takes the steps of a variation, without their faults, and then finishes the run.
#[derive(Debug)]
pub struct VariationChooser<'v> {
    variation: &'v Variation,
    ending: VariationEnding,
    steps_tried: usize,
    /// Whether a step of the prefix was refused, so that the next choice ends the run.
    is_impossible: bool,
}

impl<'v> VariationChooser<'v> {
    /// Starts with the first step of the variation.
    pub fn new(variation: &'v Variation, ending: VariationEnding) -> Self {
        VariationChooser { variation, ending, steps_tried: 0, is_impossible: false }
    }

    fn next_step(&mut self) -> Option<&'v ScheduledStep> {
        let Variation { prefix, suffix, .. } = self.variation;
        let index = self.steps_tried;
        self.steps_tried += 1;
        if index < prefix.len() {
            Some(&prefix[index])
        } else if self.ending.replays_suffix {
            suffix.get(index - prefix.len())
        } else {
            None
        }
    }
}

impl Chooser for VariationChooser<'_> {
    fn choose(&mut self, _: &Program, choices: &[NodeChoices]) -> SchedulingChoice {
        if self.is_impossible {
            return SchedulingChoice::Leave;
        }
        match self.next_step() {
            Some(step) => {
                SchedulingChoice::Step(restrict_to_in_flight(step, &choices[step.node].in_flight))
            }
            None if self.ending.delivers_separately => SchedulingChoice::FinishApart,
            None => SchedulingChoice::Finish,
        }
    }

    fn refused(&mut self) {
        let was_in_prefix = self.steps_tried <= self.variation.prefix.len();
        if was_in_prefix {
            self.is_impossible = true;
        }
    }
}

/// Drops the copies that are not in flight from a step. After a reordering, some messages of the
/// original run may not have been sent.
fn restrict_to_in_flight(step: &ScheduledStep, in_flight: &[Delivered]) -> ScheduledStep {
    let mut deliveries = step.deliver.clone();
    for wanted in &mut deliveries {
        let is_match = |message: &&Delivered| {
            message.fact == wanted.fact && (wanted.from.is_none() || message.from == wanted.from)
        };
        let available: u64 = in_flight.iter().filter(is_match).map(|message| message.copies).sum();
        wanted.copies = wanted.copies.min(available);
    }
    ScheduledStep::new(step.node, deliveries).with_input(step.input.clone())
}
