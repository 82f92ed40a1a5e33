//! Compares the buffers of ordered channels with the definition. Facts are plain numbers here, and
//! a channel is written as the list of its sets, oldest first.

use super::*;
use crate::system::network::{EMPTY_BUFFER, EMPTY_INBOX};
use itertools::Itertools;
use std::collections::BTreeSet;

const LANE: Lane = 0;
const ADDRESSEE: NodeId = NodeId(1);

/// A delivery from one channel, without interning or run-length encoding.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PlainDelivery {
    facts: Vec<u32>,
    rest: Vec<Vec<u32>>,
}

fn capped_buffers(cap: CopyCount, pumped: &[u32]) -> FifoBuffers {
    let pumped = pumped.iter().map(|&fact| (LANE, ADDRESSEE, FactId(fact))).collect();
    FifoBuffers::new(cap, pumped, &[], &Budget::default())
}

fn exact_buffers() -> FifoBuffers {
    capped_buffers(9, &[])
}

fn send_all(buffers: &mut FifoBuffers, sets: &[&[u32]]) -> BufferId {
    sets.iter()
        .fold(EMPTY_BUFFER, |buffer, set| buffers.send(buffer, LANE, ADDRESSEE, cast_slice(set)))
}

fn list_deliveries(buffers: &mut FifoBuffers, buffer: BufferId) -> Vec<BufferDelivery> {
    buffers.deliveries(buffer, ADDRESSEE, &|_| None).expect("few deliveries").to_vec()
}

/// Tries all subsets of the copies, and keeps those in which no copy overtakes another.
fn deliveries_by_definition(sets: &[&[u32]]) -> BTreeSet<PlainDelivery> {
    #[derive(PartialEq)]
    struct SentCopy {
        step: usize,
        fact: u32,
    }

    let mut copies = Vec::new();
    for (step, set) in sets.iter().enumerate() {
        copies.extend(set.iter().map(|&fact| SentCopy { step, fact }));
    }

    let mut deliveries = BTreeSet::new();
    for delivered in copies.iter().powerset() {
        let waiting: Vec<_> = copies.iter().filter(|copy| !delivered.contains(copy)).collect();
        let overtakes = |copy: &&SentCopy| waiting.iter().any(|older| older.step < copy.step);
        if delivered.iter().any(overtakes) {
            continue;
        }

        let facts = delivered.iter().map(|copy| copy.fact).sorted().dedup().collect();
        let rest = waiting
            .chunk_by(|a, b| a.step == b.step)
            .map(|set| set.iter().map(|copy| copy.fact).collect())
            .collect();
        deliveries.insert(PlainDelivery { facts, rest });
    }
    deliveries
}

fn to_plain(buffers: &FifoBuffers, delivery: BufferDelivery) -> PlainDelivery {
    let mut rest = Vec::new();
    for entry in buffers.entries(delivery.rest) {
        for _ in 0..entry.copies {
            rest.push(cast_slice(&entry.facts).to_vec());
        }
    }
    PlainDelivery { facts: cast_slice(buffers.inbox(delivery.inbox)).to_vec(), rest }
}

#[test]
fn deliveries_are_those_that_overtake_nothing() {
    let channels: [&[&[u32]]; 7] = [
        &[],
        &[&[1]],
        &[&[1], &[1], &[1]],
        &[&[1], &[2], &[1]],
        &[&[1, 2], &[2]],
        &[&[1, 2, 3], &[1, 2], &[1, 2]],
        &[&[1, 2], &[1, 2], &[2], &[2], &[1, 3]],
    ];
    for sets in channels {
        let mut buffers = exact_buffers();
        let buffer = send_all(&mut buffers, sets);
        let listed = list_deliveries(&mut buffers, buffer);
        let distinct: BTreeSet<_> =
            listed.iter().map(|&delivery| to_plain(&buffers, delivery)).collect();

        assert_eq!(distinct, deliveries_by_definition(sets), "{sets:?}");
        assert_eq!(distinct.len(), listed.len(), "{sets:?}: a delivery is listed twice");
        assert_eq!(listed[0], BufferDelivery { inbox: EMPTY_INBOX, rest: buffer });
    }
}

#[test]
fn different_lanes_have_no_order() {
    let mut buffers = exact_buffers();
    let fact = FactId(7);
    let on_lane_0 = buffers.send(EMPTY_BUFFER, 0, ADDRESSEE, &[fact]);
    let on_lane_2 = buffers.send(EMPTY_BUFFER, 2, ADDRESSEE, &[fact]);
    let on_both = buffers.send(on_lane_2, 0, ADDRESSEE, &[fact]);
    assert_eq!(buffers.send(on_lane_0, 2, ADDRESSEE, &[fact]), on_both);

    let origins: Vec<Vec<(Lane, FactId)>> = list_deliveries(&mut buffers, on_both)
        .iter()
        .map(|delivery| buffers.origins(delivery.inbox).collect())
        .collect();
    assert_eq!(origins, [vec![], vec![(0, fact)], vec![(2, fact)], vec![(0, fact), (2, fact)]]);
}

/// If an exact delivery leads from B to B', then one with the same facts leads from α(B) to α(B').
#[test]
fn the_abstraction_simulates_every_exact_delivery() {
    for cap in 1..3 {
        for copies in 1..6 {
            let mut sets: Vec<&[u32]> = vec![&[3]];
            for _ in 0..copies {
                sets.push(&[1, 2]);
            }
            sets.push(&[2]);

            let mut buffers = capped_buffers(cap, &[1, 2]);
            let buffer = send_all(&mut buffers, &sets);
            assert_eq!(buffers.is_saturated(buffer), copies > cap);

            let listed = list_deliveries(&mut buffers, buffer);
            for exact in deliveries_by_definition(&sets) {
                let facts: &[FactId] = cast_slice(&exact.facts);
                let rest: Vec<&[u32]> = exact.rest.iter().map(Vec::as_slice).collect();
                let abstract_rest = send_all(&mut buffers, &rest);
                let is_simulated = listed.iter().any(|delivery| {
                    buffers.inbox(delivery.inbox) == facts && delivery.rest == abstract_rest
                });
                assert!(is_simulated, "cap {cap}, {copies} copies: {exact:?}");
            }
        }
    }
}

#[test]
fn alternating_messages_overflow_only_if_they_are_pumped() {
    let period: [&[u32]; 2] = [&[1], &[2]];
    let alternating = period.repeat(4);

    let mut buffers = exact_buffers();
    let buffer = send_all(&mut buffers, &alternating);
    assert_ne!(buffer, OVERFLOW);
    assert_eq!(buffers.max_finite_count(buffer), 4);

    let mut buffers = capped_buffers(1, &[1, 2]);
    assert_eq!(send_all(&mut buffers, &alternating), OVERFLOW);
    assert!(buffers.is_saturated(OVERFLOW));
    assert!(list_deliveries(&mut buffers, OVERFLOW).is_empty());
}

#[test]
fn a_channel_has_a_surplus_only_over_its_subsequences() {
    let mut buffers = exact_buffers();
    let short = send_all(&mut buffers, &[&[1], &[2]]);
    let long = send_all(&mut buffers, &[&[1], &[3], &[2], &[2]]);
    let reversed = send_all(&mut buffers, &[&[2], &[1]]);

    assert_eq!(buffers.surplus(short, long), Some(vec![(LANE, FactId(2)), (LANE, FactId(3))]));
    assert_eq!(buffers.surplus(long, short), None);
    assert_eq!(buffers.surplus(short, short), Some(vec![]));
    assert_eq!(buffers.surplus(short, reversed), None);
}

#[test]
fn a_delivery_that_leads_above_the_cap_is_counted_exactly() {
    let mut buffers = capped_buffers(1, &[7]);
    let before = send_all(&mut buffers, &[&[7, 8], &[7, 8], &[7, 8], &[7]]);

    // Taking two whole sets and the third 8 leaves {7} twice, which is ω.
    let mut saturating = list_deliveries(&mut buffers, before);
    saturating.retain(|delivery| buffers.is_saturated(delivery.rest));
    assert_eq!(saturating.len(), 1);
    assert_eq!(buffers.copies_taken(before, saturating[0], LANE, FactId(7)), 2);
    assert_eq!(buffers.copies_taken(before, saturating[0], LANE, FactId(8)), 3);
}
