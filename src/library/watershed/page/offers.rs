//! The messages and inputs that the next step of a node can receive, and the faults that it can
//! have. Each such message or input is an *offer*, which the page shows as a button.

use dedalus::program::{AffectedMessages, Fault, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;
use std::mem::discriminant;

/// A message that can be delivered. On an ordered channel, each copy is an offer of its own.
#[derive(Debug)]
pub struct StepOffer {
    /// The message, with the number of its copies in flight.
    pub message: Delivered,
    /// The indexes of the offers that must not arrive after this one.
    pub ahead: BTreeSet<usize>,
    /// Whether the fact is an input that a `may` rule allows, and not a message. A step that takes
    /// it receives nothing else.
    pub is_input: bool,
}

/// Returns the messages in flight to a node. Each comes after the messages that are ahead of it.
/// A timer that waits for a shorter one is left out, and the inputs come last. A node that is
/// recovering from a restart has no offers.
pub fn offers(simulation: &mut Simulation<'_>, node: NodeId) -> Vec<StepOffer> {
    if simulation.is_recovering(node) {
        return Vec::new();
    }

    let unordered =
        simulation.receivable(node).into_iter().filter(|message| message.from.is_none());
    let mut offers: Vec<StepOffer> = unordered
        .map(|message| StepOffer { message, ahead: BTreeSet::new(), is_input: false })
        .collect();

    let first_ordered = offers.len();
    let queue = simulation.queue(node);
    for (position, copy) in queue.iter().enumerate() {
        // What is ahead of an earlier copy is ahead of this one too.
        let mut ahead = BTreeSet::new();
        for (earlier_position, earlier) in queue[..position].iter().enumerate().rev() {
            let index = first_ordered + earlier_position;
            if !ahead.contains(&index) && earlier.order_ahead_of(copy).is_some() {
                ahead.insert(index);
                ahead.extend(&offers[index].ahead);
            }
        }
        offers.push(StepOffer { message: copy.delivery(), ahead, is_input: false });
    }

    // Finding the inputs evaluates a step without messages. If that fails, the user sees the error
    // on taking the step.
    let inputs = simulation.offers(node).unwrap_or_default().into_iter();
    offers.extend(inputs.map(|fact| StepOffer {
        message: Delivered { fact, from: None, copies: 1 },
        ahead: BTreeSet::new(),
        is_input: true,
    }));
    offers
}

/// Returns the step that delivers one copy of each chosen offer, and the messages that are ahead of
/// them. If a chosen offer is an input, the step takes only that input.
///
/// # Panics
/// Panics if `chosen` has an index that `offers` does not have.
pub fn step_receiving(node: NodeId, offers: &[StepOffer], chosen: &[usize]) -> ScheduledStep {
    if let Some(input) = chosen.iter().map(|&index| &offers[index]).find(|offer| offer.is_input) {
        return ScheduledStep::new(node, []).with_input(Some(input.message.fact.clone()));
    }
    let delivered: BTreeSet<usize> = chosen
        .iter()
        .flat_map(|&index| offers[index].ahead.iter().copied().chain([index]))
        .collect();
    ScheduledStep::new(
        node,
        delivered.into_iter().map(|index| Delivered { copies: 1, ..offers[index].message.clone() }),
    )
}

/// Returns the faults that the limits of the program still allow for a step of `node` after
/// `records`.
pub fn faults(program: &Program, records: &[StepRecord], node: NodeId) -> Vec<Fault> {
    let limits = &program.faults;
    if !limits.allow_at(node) {
        return Vec::new();
    }

    let mut candidates = vec![
        (Fault::Crash(AffectedMessages::All), limits.crashes),
        (Fault::Restart, limits.restarts),
    ];
    for to in program.node_ids().filter(|&to| to != node) {
        candidates.extend([
            (Fault::Omission(to, AffectedMessages::All), limits.omissions),
            (Fault::Duplication(to, AffectedMessages::All), limits.duplications),
        ]);
    }

    let past_kinds: Vec<_> =
        records.iter().flat_map(|record| &record.faults).map(discriminant).collect();
    let times_used =
        |fault: &Fault| past_kinds.iter().filter(|&&kind| kind == discriminant(fault)).count();
    candidates.retain(|(fault, limit)| times_used(fault) < *limit as usize);
    candidates.into_iter().map(|(fault, _)| fault).collect()
}
