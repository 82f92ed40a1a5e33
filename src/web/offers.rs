//! The messages and inputs that the next step of a node can receive, and the faults that it can
//! have.

use dedalus::program::{Affected, Fault, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;
use std::mem::discriminant;
use std::ops::Range;

/// A message that can be delivered. On an ordered channel, each copy is an offer of its own.
#[derive(Debug)]
pub struct Offer {
    /// The message, with the number of its copies in flight.
    pub message: Delivered,
    /// The indexes of the offers that are ahead of this one on its channel.
    pub ahead: Range<usize>,
    /// Whether the fact is no message, but the offer of a `may` rule. A step that takes it receives
    /// nothing else.
    pub is_input: bool,
}

/// Returns the messages in flight to a node. Each comes after the messages that are ahead of it.
/// The inputs come last.
pub fn offers(simulation: &mut Simulation<'_>, node: NodeId) -> Vec<Offer> {
    let unordered =
        simulation.in_flight_to(node).into_iter().filter(|message| message.from.is_none());
    let mut offers: Vec<Offer> =
        unordered.map(|message| Offer { message, ahead: 0..0, is_input: false }).collect();
    for ((from, ..), sets) in
        simulation.channels().into_iter().filter(|&((_, to, _), _)| to == node)
    {
        let first = offers.len();
        for set in sets {
            let ahead = first..offers.len();
            let offer = |fact| Offer {
                message: Delivered { fact, from: Some(from), copies: 1 },
                ahead: ahead.clone(),
                is_input: false,
            };
            offers.extend(set.into_iter().map(offer));
        }
    }
    // If the idle step fails, the error is reported when it is taken.
    let inputs = simulation.offers(node).unwrap_or_default().into_iter();
    offers.extend(inputs.map(|fact| Offer {
        message: Delivered { fact, from: None, copies: 1 },
        ahead: 0..0,
        is_input: true,
    }));
    offers
}

/// Returns the step that delivers one copy of each chosen offer, and the messages that are ahead of
/// these. If one is an input, the step takes only this.
///
/// # Panics
/// Panics if `chosen` has an index that `offers` does not have.
pub fn step(node: NodeId, offers: &[Offer], chosen: &[usize]) -> ScheduledStep {
    if let Some(input) = chosen.iter().map(|&index| &offers[index]).find(|offer| offer.is_input) {
        return ScheduledStep::of(node, []).with_input(Some(input.message.fact.clone()));
    }
    let all: BTreeSet<usize> =
        chosen.iter().flat_map(|&index| offers[index].ahead.clone().chain([index])).collect();
    ScheduledStep::of(
        node,
        all.into_iter().map(|index| Delivered { copies: 1, ..offers[index].message.clone() }),
    )
}

/// Returns the faults that the limits of the program still allow for a step of `node` after
/// `records`.
pub fn faults(program: &Program, records: &[StepRecord], node: NodeId) -> Vec<Fault> {
    let limits = &program.faults;
    let mut all =
        vec![(Fault::Crash(Affected::All), limits.crashes), (Fault::Restart, limits.restarts)];
    for to in program.node_ids().filter(|&to| to != node) {
        all.extend([
            (Fault::Omission(to, Affected::All), limits.omissions),
            (Fault::Duplication(to, Affected::All), limits.duplications),
        ]);
    }
    let past: Vec<_> = records.iter().flat_map(|record| &record.faults).map(discriminant).collect();
    let used = |fault: &Fault| past.iter().filter(|&&kind| kind == discriminant(fault)).count();
    all.retain(|(fault, limit)| limits.allow(node) && used(fault) < *limit as usize);
    all.into_iter().map(|(fault, _)| fault).collect()
}
