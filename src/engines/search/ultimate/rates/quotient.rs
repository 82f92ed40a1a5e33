//! Reduces a component to a small quotient that has the same certificates. The [parent
//! module](super) defines gains, prices, heights and inequality (1). In short, a *certificate*
//! shows that some transitions cannot repeat forever, because they use up messages whose count is ω
//! ("many").
//!
//! 1. Copies of a message can be missing only if some transition draws the message from ω without
//!    sending it. Only these messages are considered.
//! 2. A transition is *free* if it loses none of these messages. If a cycle of free transitions
//!    gains a message, the price of this message is 0 in every certificate. The reason is that no
//!    cycle may have a positive gain. Such messages are removed. Then more transitions are free,
//!    and the step is repeated. Usually, no messages remain.
//! 3. Now cycles of free transitions gain nothing. Along such a cycle, the sum of (1) is 0 ≤ 0. So
//!    (1) holds with equality, and all heights on the cycle are equal. Therefore each strongly
//!    connected part of the free transitions becomes one state, called a *group*.
//! 4. If several transitions have the same source, target and gain, one of them is enough.
//!    Transitions from a state to itself that gain nothing are removed.

use crate::explore::components::components;
use crate::system::MessageNumber;
use crate::ultimate::adjacency::EdgeOffsets;
use crate::ultimate::fairness::{ComponentEdge, GraphComponent};
use crate::words::SetInterner;
use rustc_hash::FxHashMap;

/// The quotient of a component.
pub(super) struct Quotient {
    /// The messages that may have a price, sorted.
    pub messages: Vec<MessageNumber>,
    /// The distinct gains of transitions, each with one number per message.
    pub gains: Vec<Vec<i64>>,
    /// For each state of the component, its state in the quotient.
    pub group_of: Vec<u32>,
    /// The number of states of the quotient. They are strongly connected.
    pub group_count: usize,
    /// The transitions of the quotient, sorted.
    pub arcs: Vec<QuotientArc>,
}

/// A transition of the quotient.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct QuotientArc {
    pub from: u32,
    pub to: u32,
    /// An index into [`Quotient::gains`].
    pub gain_index: u32,
}

impl Quotient {
    /// Creates the quotient of `part`. `omega` contains the messages whose count is ω in some
    /// state, sorted. Returns `None` if no message can run short. Then nothing can be dropped.
    pub(super) fn new(
        part: &GraphComponent,
        omega: &[MessageNumber],
        message_sets: &SetInterner,
    ) -> Option<Quotient> {
        let kinds = EdgeKinds::new(part, omega, message_sets);

        // Step 1. The messages that may run short are called scarce, and are indices into `omega`.
        let mut scarce: Vec<usize> = (0..omega.len()).collect();
        scarce.retain(|&message| kinds.gains.iter().any(|gain| gain[message] < 0));

        // Steps 2 and 3.
        let Condensation { group_of, group_count } = loop {
            if scarce.is_empty() {
                return None;
            }
            let is_free = kinds.free_kinds(&scarce);
            let condensation = condense(part, |edge| is_free[kinds.by_edge[edge] as usize]);
            let free_gains = kinds.gains_on_free_cycles(part, &is_free, &condensation.group_of);

            let is_replenished = |&message: &usize| free_gains.iter().any(|gain| gain[message] > 0);
            if !scarce.iter().any(is_replenished) {
                break condensation;
            }
            scarce.retain(|message| !is_replenished(message));
        };

        // Step 4.
        let EdgeKinds { by_edge, gains } = kinds.project(&scarce);
        let mut arcs = Vec::new();
        for (edge, gain_index) in part.edges.iter().zip(by_edge) {
            let from = group_of[edge.from as usize];
            let to = group_of[edge.to as usize];
            let has_no_effect =
                from == to && gains[gain_index as usize].iter().all(|&copies| copies == 0);
            if !has_no_effect {
                arcs.push(QuotientArc { from, to, gain_index });
            }
        }
        arcs.sort();
        arcs.dedup();

        let messages = scarce.iter().map(|&message| omega[message]).collect();
        Some(Quotient { messages, gains, group_of, group_count, arcs })
    }

    /// Returns the gain of a circulation that uses every transition. It combines one closed walk
    /// for each transition: from state 0 to the transition, through it, and back to state 0.
    pub(super) fn full_circulation_gain(&self) -> Vec<i128> {
        let mut uses = vec![1u64; self.arcs.len()];
        add_paths_to_sources(self.group_count, &self.arcs, &mut uses);

        // A way back from a target is a path to a source in the reversed graph.
        let reversed: Vec<QuotientArc> = self
            .arcs
            .iter()
            .map(|arc| QuotientArc { from: arc.to, to: arc.from, ..*arc })
            .collect();
        add_paths_to_sources(self.group_count, &reversed, &mut uses);

        self.total_gain(self.arcs.iter().zip(uses))
    }

    /// Returns the total gain of some transitions, each taken a number of times.
    pub(super) fn total_gain<'a>(
        &self,
        arcs: impl Iterator<Item = (&'a QuotientArc, u64)>,
    ) -> Vec<i128> {
        let mut totals = vec![0i128; self.messages.len()];
        for (arc, uses) in arcs {
            for (total, &gain) in totals.iter_mut().zip(&self.gains[arc.gain_index as usize]) {
                *total += i128::from(gain) * i128::from(uses);
            }
        }
        totals
    }
}

/// Chooses a shortest path from state 0 to the source of each arc, and adds to `uses` how many of
/// these paths use each arc.
fn add_paths_to_sources(state_count: usize, arcs: &[QuotientArc], uses: &mut [u64]) {
    let mut outgoing: Vec<Vec<u32>> = vec![Vec::new(); state_count];
    for (index, arc) in (0u32..).zip(arcs) {
        outgoing[arc.from as usize].push(index);
    }

    // Build a breadth-first tree, with `order` as the queue.
    let mut parent_arcs: Vec<Option<u32>> = vec![None; state_count];
    let mut order = vec![0];
    let mut expanded = 0;
    while let Some(&state) = order.get(expanded) {
        expanded += 1;
        for &arc in &outgoing[state] {
            let target = arcs[arc as usize].to as usize;
            if target != 0 && parent_arcs[target].is_none() {
                parent_arcs[target] = Some(arc);
                order.push(target);
            }
        }
    }

    // From the leaves up, count the paths that end in or below each state. They all use its parent
    // arc.
    let mut paths: Vec<u64> = outgoing.iter().map(|arcs| arcs.len() as u64).collect();
    for &state in order.iter().rev() {
        if let Some(arc) = parent_arcs[state] {
            let parent = arcs[arc as usize].from as usize;
            uses[arc as usize] += paths[state];
            paths[parent] += paths[state];
        }
    }
}

/// The gains of the transitions of a component. Transitions of one *kind* share their gain, which
/// is stored only once.
struct EdgeKinds {
    /// The kind of each transition.
    by_edge: Vec<u32>,
    /// For each kind, its gain of each message.
    gains: Vec<Vec<i64>>,
}

impl EdgeKinds {
    /// Makes a kind for each distinct pair of delivered and sent messages.
    fn new(part: &GraphComponent, omega: &[MessageNumber], message_sets: &SetInterner) -> Self {
        let mut kinds = FxHashMap::default();
        let mut gains = Vec::new();
        let mut by_edge = Vec::with_capacity(part.edges.len());
        for edge in &part.edges {
            let kind = *kinds.entry((edge.delivered, edge.sent)).or_insert_with(|| {
                gains.push(edge_gain(edge, omega, message_sets));
                gains.len() as u32 - 1
            });
            by_edge.push(kind);
        }
        EdgeKinds { by_edge, gains }
    }

    /// For each kind, whether it loses none of the `scarce` messages.
    fn free_kinds(&self, scarce: &[usize]) -> Vec<bool> {
        self.gains.iter().map(|gain| scarce.iter().all(|&message| gain[message] >= 0)).collect()
    }

    /// Returns the gains of the kinds that occur on some cycle of free transitions. A free
    /// transition lies on such a cycle if it stays within its group.
    fn gains_on_free_cycles(
        &self,
        part: &GraphComponent,
        is_free: &[bool],
        group_of: &[u32],
    ) -> Vec<&[i64]> {
        let mut is_listed = vec![false; self.gains.len()];
        let mut gains = Vec::new();
        for (edge, &kind) in part.edges.iter().zip(&self.by_edge) {
            let kind = kind as usize;
            let is_on_free_cycle =
                is_free[kind] && group_of[edge.from as usize] == group_of[edge.to as usize];
            if is_on_free_cycle && !is_listed[kind] {
                is_listed[kind] = true;
                gains.push(self.gains[kind].as_slice());
            }
        }
        gains
    }

    /// Restricts the gains to `messages`, and merges the kinds whose gains are then equal.
    fn project(mut self, messages: &[usize]) -> Self {
        let mut kinds = FxHashMap::default();
        let mut gains = Vec::new();
        let mut new_kinds = Vec::with_capacity(self.gains.len());
        for gain in &self.gains {
            let projected: Vec<i64> = messages.iter().map(|&message| gain[message]).collect();
            let kind = *kinds.entry(projected).or_insert_with_key(|projected| {
                gains.push(projected.clone());
                gains.len() as u32 - 1
            });
            new_kinds.push(kind);
        }

        for kind in &mut self.by_edge {
            *kind = new_kinds[*kind as usize];
        }
        EdgeKinds { by_edge: self.by_edge, gains }
    }
}

/// Returns how many copies of each message in `omega` a transition gains: −1, 0 or 1.
fn edge_gain(
    edge: &ComponentEdge,
    omega: &[MessageNumber],
    message_sets: &SetInterner,
) -> Vec<i64> {
    let mut gain = vec![0; omega.len()];
    for (set, copies) in [(edge.delivered, -1), (edge.sent, 1)] {
        for message in message_sets.members(set) {
            if let Ok(index) = omega.binary_search(&message) {
                gain[index] += copies;
            }
        }
    }
    gain
}

/// A division of states into strongly connected groups.
struct Condensation {
    /// The group of each state.
    group_of: Vec<u32>,
    group_count: usize,
}

/// Computes the strongly connected components of `part`, using only the transitions whose index
/// `keep` accepts.
fn condense(part: &GraphComponent, keep: impl Fn(usize) -> bool) -> Condensation {
    let count = part.states.len();
    let kept = (0..part.edges.len()).filter(|&index| keep(index)).map(|index| &part.edges[index]);
    let offsets = EdgeOffsets::new(count, kept.clone().map(|edge| edge.from));
    let targets: Vec<u32> = kept.map(|edge| edge.to).collect();
    let successors = |state| &targets[offsets.outgoing(state)];

    let mut group_of = vec![0; count];
    let mut group_count = 0;
    let add_group = |members: &[u32]| {
        for &member in members {
            group_of[member as usize] = group_count as u32;
        }
        group_count += 1;
    };
    components(count, 0..count as u32, successors, |_| true, add_group);
    Condensation { group_of, group_count }
}
