//! Compares the analysis with its definition, on small random components. The definition lists all
//! cycles, and finds prices by Fourier-Motzkin elimination.

use super::*;
use crate::system::{BufferId, NodeId, TransitionChoice};
use crate::ultimate::fairness::split;
use proptest::prelude::*;
use std::collections::BTreeSet;

const MESSAGES: usize = 4;

/// For each message, whether it is in the set.
type MessageSet = [bool; MESSAGES];

#[derive(Debug, Clone, Copy)]
struct Step {
    from: u32,
    to: u32,
    delivered: MessageSet,
    sent: MessageSet,
}

fn step(from: u32, to: u32, delivered: MessageSet, sent: MessageSet) -> Step {
    Step { from, to, delivered, sent }
}

/// Creates a component. Each transition carries the index of its step in `choice.rest`.
fn component(states: u32, steps: &[Step], message_sets: &mut SetInterner) -> GraphComponent {
    let mut intern = |set: MessageSet| {
        let members: Vec<MessageNumber> =
            (0..MESSAGES as u32).filter(|&message| set[message as usize]).collect();
        message_sets.intern(&members)
    };

    let mut edges = Vec::new();
    for (id, step) in BufferId::enumerate(steps) {
        edges.push(ComponentEdge {
            from: step.from,
            to: step.to,
            choice: TransitionChoice { node: NodeId(0), inbox: 0, rest: id, injections: 0 },
            delivered: intern(step.delivered),
            sent: intern(step.sent),
            outputs: 0,
        });
    }
    edges.sort_by_key(|edge| edge.from);
    GraphComponent { states: (0..states).collect(), edges }
}

fn step_indices(edges: &[ComponentEdge]) -> BTreeSet<usize> {
    edges.iter().map(|edge| edge.choice.rest.index()).collect()
}

fn select(edges: &[ComponentEdge], is_selected: &[bool]) -> Vec<ComponentEdge> {
    (0..edges.len()).filter(|&index| is_selected[index]).map(|index| edges[index]).collect()
}

/// Repeats [`prune`] as the search for fair components does. Returns the remaining transitions,
/// and the greatest number of nested rounds that dropped something.
fn by_certificates(
    part: GraphComponent,
    omega: &MessageSet,
    message_sets: &SetInterner,
) -> (BTreeSet<usize>, usize) {
    let in_flight: Vec<(MessageNumber, MessagePresence)> = (0u32..)
        .zip(omega)
        .map(|(message, &has_omega)| (message, MessagePresence { states: 1, has_omega }))
        .collect();

    let mut remaining = BTreeSet::new();
    let mut max_rounds = 0;
    let mut worklist: Vec<(GraphComponent, usize)> =
        split(&part).into_iter().map(|part| (part, 0)).collect();
    while let Some((part, rounds)) = worklist.pop() {
        max_rounds = max_rounds.max(rounds);
        match prune(&part, &in_flight, message_sets, &Budget::default()).expect("no bound") {
            Pruning::Unchanged => remaining.extend(step_indices(&part.edges)),
            Pruning::Reduced(edges) => {
                assert!(edges.len() < part.edges.len());
                let parts = split(&GraphComponent { states: part.states, edges });
                worklist.extend(parts.into_iter().map(|part| (part, rounds + 1)));
                max_rounds = max_rounds.max(rounds + 1);
            }
        }
    }
    (remaining, max_rounds)
}

/// Computes the remaining transitions from the definition: in each strongly connected part, drops
/// the transitions whose cycles are all in no balanced circulation.
fn by_definition(part: &GraphComponent, steps: &[Step], omega: &MessageSet) -> BTreeSet<usize> {
    let mut remaining = BTreeSet::new();
    let mut worklist = split(part);
    while let Some(part) = worklist.pop() {
        let cycles = simple_cycles(&part);
        let gains: Vec<Vec<i128>> =
            cycles.iter().map(|cycle| cycle_gain(&part, cycle, steps, omega)).collect();
        let mut used = vec![false; part.edges.len()];
        for (cycle, gain) in cycles.iter().zip(&gains) {
            if !cannot_be_balanced(&gains, gain) {
                for &edge in cycle {
                    used[edge] = true;
                }
            }
        }

        if used.iter().all(|&used| used) {
            remaining.extend(step_indices(&part.edges));
        } else {
            let edges = select(&part.edges, &used);
            worklist.extend(split(&GraphComponent { states: part.states, edges }));
        }
    }
    remaining
}

/// Returns the gain of each message along a cycle. Only the messages in `omega` count.
fn cycle_gain(
    part: &GraphComponent,
    cycle: &[usize],
    steps: &[Step],
    omega: &MessageSet,
) -> Vec<i128> {
    let mut gain = vec![0; MESSAGES];
    for &edge in cycle {
        let step = steps[part.edges[edge].choice.rest];
        for message in (0..MESSAGES).filter(|&message| omega[message]) {
            if step.sent[message] {
                gain[message] += 1;
            }
            if step.delivered[message] {
                gain[message] -= 1;
            }
        }
    }
    gain
}

/// Lists all cycles that visit no state twice. Each one starts at its smallest state.
fn simple_cycles(part: &GraphComponent) -> Vec<Vec<usize>> {
    let mut cycles = Vec::new();
    let mut worklist: Vec<Vec<usize>> = (0..part.edges.len()).map(|edge| vec![edge]).collect();
    while let Some(path) = worklist.pop() {
        let first = &part.edges[path[0]];
        let last = &part.edges[path[path.len() - 1]];
        if last.to == first.from {
            cycles.push(path);
            continue;
        }

        let repeats_state = path.iter().any(|&edge| part.edges[edge].from == last.to);
        if last.to < first.from || repeats_state {
            continue;
        }
        for (index, edge) in part.edges.iter().enumerate() {
            if edge.from == last.to {
                worklist.push([path.as_slice(), &[index]].concat());
            }
        }
    }
    cycles
}

/// Whether some λ ≥ 0 satisfies λ·gain ≤ 0 for all `gains` and λ·tested < 0, which can be scaled to
/// λ·tested ≤ −1. By Farkas' lemma, this is true exactly if no balanced circulation contains the
/// cycle whose gain is `tested`.
fn cannot_be_balanced(gains: &[Vec<i128>], tested: &[i128]) -> bool {
    let mut system = BTreeSet::new();
    for gain in gains {
        system.insert(Inequality { row: gain.clone(), bound: 0 });
    }
    system.insert(Inequality { row: tested.to_vec(), bound: -1 });
    for message in 0..MESSAGES {
        let mut row = vec![0; MESSAGES];
        row[message] = -1;
        system.insert(Inequality { row, bound: 0 });
    }

    // Eliminate one price after another, by combining each upper bound with each lower bound.
    for message in 0..MESSAGES {
        let (bounds, mut rest): (BTreeSet<_>, BTreeSet<_>) =
            system.into_iter().partition(|inequality| inequality.row[message] != 0);
        for upper in bounds.iter().filter(|inequality| inequality.row[message] > 0) {
            for lower in bounds.iter().filter(|inequality| inequality.row[message] < 0) {
                rest.insert(eliminate(message, upper, lower));
            }
        }
        system = rest;
    }
    system.iter().all(|inequality| inequality.bound >= 0)
}

/// The inequality row·λ ≤ bound.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Inequality {
    row: Vec<i128>,
    bound: i128,
}

/// Adds multiples of an upper and a lower bound on the price of `message`, so that it cancels.
fn eliminate(message: usize, upper: &Inequality, lower: &Inequality) -> Inequality {
    let upper_factor = -lower.row[message];
    let lower_factor = upper.row[message];
    let combine = |a: i128, b: i128| upper_factor * a + lower_factor * b;
    let row: Vec<i128> = upper.row.iter().zip(&lower.row).map(|(&a, &b)| combine(a, b)).collect();
    let bound = combine(upper.bound, lower.bound);

    let divisor = row.iter().fold(bound.abs(), |a, &b| gcd(a, b.abs())).max(1);
    Inequality { row: row.iter().map(|entry| entry / divisor).collect(), bound: bound / divisor }
}

fn gcd(a: i128, b: i128) -> i128 {
    if b == 0 { a } else { gcd(b, a % b) }
}

fn any_step(states: u32) -> impl Strategy<Value = Step> {
    let messages = || prop::array::uniform4(prop::bool::weighted(0.3));
    (0..states, 0..states, messages(), messages()).prop_map(|(from, to, delivered, sent)| Step {
        from,
        to,
        delivered,
        sent,
    })
}

fn small_graph() -> impl Strategy<Value = (u32, Vec<Step>)> {
    (1u32..5).prop_flat_map(|states| (Just(states), prop::collection::vec(any_step(states), 1..9)))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, ..ProptestConfig::default() })]

    #[test]
    fn exactly_the_transitions_of_balanced_circulations_remain(
        (states, steps) in small_graph(),
        omega in prop::array::uniform4(prop::bool::weighted(0.9))
    ) {
        let mut message_sets = SetInterner::default();
        let part = component(states, &steps, &mut message_sets);
        let expected = by_definition(&part, &steps, &omega);
        let (remaining, rounds) = by_certificates(part, &omega, &message_sets);
        prop_assert_eq!(remaining, expected);
        prop_assert!(rounds <= MESSAGES);
    }

    /// An arbitrary certificate is either rejected or valid. If it is valid, it agrees with the
    /// definition.
    #[test]
    fn a_wrong_certificate_drops_nothing_that_is_used(
        (states, steps) in small_graph(),
        prices in prop::array::uniform4(-1i64..4),
        heights in prop::collection::vec(-3i64..4, 4),
    ) {
        let mut message_sets = SetInterner::default();
        let part = component(states, &steps, &mut message_sets);
        let used = by_definition(&part, &steps, &[true; MESSAGES]);
        let certificate = Certificate {
            prices: (0u32..).zip(prices).collect(),
            heights: heights[..states as usize].to_vec(),
        };
        if let Some(is_tight) = certificate.tight(&part, &message_sets) {
            let kept = step_indices(&select(&part.edges, &is_tight));
            prop_assert!(used.is_subset(&kept));
        }
    }
}

const NONE: MessageSet = [false; MESSAGES];
const A: MessageSet = [true, false, false, false];
const B: MessageSet = [false, true, false, false];

/// The message is sent at every second step, so it cannot be delivered at every step.
fn every_second_step() -> Vec<Step> {
    vec![step(0, 1, NONE, A), step(1, 0, NONE, NONE), step(0, 1, A, A), step(1, 0, A, NONE)]
}

/// A certificate is valid if no price is negative, and each step has price × (sent − delivered) ≤
/// height(to) − height(from). `tight` returns for each step whether the two sides are equal, or
/// `None` if the certificate is invalid.
#[test]
fn planted_certificates_are_refused() {
    let mut message_sets = SetInterner::default();
    let whole = component(2, &every_second_step(), &mut message_sets);
    let tight = |prices: &[(MessageNumber, i64)], heights: &[i64]| {
        Certificate { prices: prices.to_vec(), heights: heights.to_vec() }
            .tight(&whole, &message_sets)
    };

    // The cycle that only sends has a positive gain, so no heights fit a positive price.
    assert_eq!(tight(&[(0, 1)], &[0, 1]), None);
    assert_eq!(tight(&[(0, 1)], &[0, 0]), None);
    // At a negative price, the cycle that only sends would have a negative gain.
    assert_eq!(tight(&[(0, -1)], &[0, 0]), None);
    // Without prices, each state needs a height, and the heights must be equal.
    assert_eq!(tight(&[], &[0]), None);
    assert_eq!(tight(&[], &[0, 1]), None);
    assert_eq!(tight(&[], &[0, 0]), Some(vec![true; 4]));

    let always_delivering: Vec<Step> = every_second_step().into_iter().skip(2).collect();
    let part = component(2, &always_delivering, &mut message_sets);
    let valid = Certificate { prices: vec![(0, 1)], heights: vec![0, 0] };
    assert_eq!(valid.tight(&part, &message_sets), Some(vec![true, false]));
}

/// Returns a cycle that delivers `lost` in its first `losses` steps, and then sends `gained` in
/// `gains` steps.
fn exchange(losses: u32, lost: MessageSet, gains: u32, gained: MessageSet) -> Vec<Step> {
    let length = losses + gains;
    let mut cycle = Vec::new();
    for from in 0..length {
        let to = (from + 1) % length;
        if from < losses {
            cycle.push(step(from, to, lost, NONE));
        } else {
            cycle.push(step(from, to, NONE, gained));
        }
    }
    cycle
}

/// Joins two cycles so that they share only state 0.
fn figure_eight(first: Vec<Step>, second: Vec<Step>) -> Vec<Step> {
    let shift = first.len() as u32 - 1;
    let renumber = |state: u32| if state == 0 { 0 } else { state + shift };
    let mut steps = first;
    for step in second {
        steps.push(Step { from: renumber(step.from), to: renumber(step.to), ..step });
    }
    steps
}

/// One cycle turns 2 copies of `A` into 5 of `B`, and the other turns those into 3, 2 or 1 of `A`.
/// Together they are balanced unless `A` is lost. `scale` makes both cycles longer.
#[test]
fn prices_other_than_one_are_found() {
    for (gained, scale) in [(3, 1), (2, 1), (1, 1), (3, 1000), (2, 1000), (1, 1000)] {
        let kept = gained >= 2;
        let steps = figure_eight(
            exchange(2 * scale, A, 5 * scale, B),
            exchange(5 * scale, B, gained * scale, A),
        );
        let states = steps.len() as u32 - 1;

        let mut message_sets = SetInterner::default();
        let part = component(states, &steps, &mut message_sets);
        let (remaining, rounds) = by_certificates(part.clone(), &[true; MESSAGES], &message_sets);
        assert_eq!(remaining.len(), if kept { steps.len() } else { 0 });
        assert_eq!(rounds > 0, !kept);
        if scale == 1 {
            assert_eq!(remaining, by_definition(&part, &steps, &[true; MESSAGES]));
        }
    }
}

/// A long ring sends `A` once at its end, and delivers it at every second step. It is balanced only
/// if each of those steps has an alternative that sends `A` again. `B` never runs short, because
/// each step that delivers it also sends it.
#[test]
fn a_long_ring_is_decided() {
    let length = 200_000u32;
    for (resent, kept) in [(A, true), (NONE, false)] {
        let mut steps = Vec::new();
        for from in 0..length {
            let delivered = if from % 2 == 0 { A } else { B };
            steps.push(step(from, from + 1, delivered, B));
        }
        steps.push(step(length, 0, NONE, A));

        // The alternatives.
        for from in (0..length).step_by(2) {
            steps.push(step(from, from + 1, A, resent));
        }
        // This one gains no more than the other closing step, so it does not affect the balance.
        steps.push(step(length, 0, NONE, resent));

        let mut message_sets = SetInterner::default();
        let part = component(length + 1, &steps, &mut message_sets);
        let (remaining, _) = by_certificates(part, &[true; MESSAGES], &message_sets);
        assert_eq!(remaining.is_empty(), !kept, "{} of {} remain", remaining.len(), steps.len());
    }
}
