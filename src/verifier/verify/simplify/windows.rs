//! Finds the [windows](stepper::system::local::windows) of a program: counters that delimit when
//! rules can read a stored fact. Searches then forget expired facts, and postpone premature
//! messages.
//!
//! **Example.** These rules read `vote` only for the current ballot:
//!
//! ```text
//! keep vote;
//! tally(B, count<R>) :- vote(R, B);
//! won() :- ballot(B), tally(B, N), N > 1;
//! ```
//!
//! The counter is `ballot`. The relation `vote` is *keyed* by `B`, and so is `tally`, which passes
//! the key on. The rule for `won` is *guarded*, because its key lies in the window.
//!
//! **Why a fact outside the window affects only its own key.** Each keyed atom of a rule either
//! has a key that [`bounds`] shows to lie in the window, or has the key of the head, which is keyed
//! too and stays at the node. So take two steps whose inputs differ only in keyed facts with some
//! keys outside the window. By induction over the strata, so do all their facts. No goal reads a
//! keyed relation, unless it is [evidently](evident_keys) empty. The differing facts raise no
//! error, because their rules either cannot fail, or join the guard before they evaluate anything.
//!
//! **Why a premature key evolves by itself.** A rule on which the stored facts of an opening window
//! depend either derives a key in the window, or needs a keyed fact with the key of its head, and
//! reads no other. Apart from those, it reads only static facts, and comparisons with the counter
//! that are the same for all premature keys. Such facts therefore go back to messages alone.

mod bounds;
mod evident_keys;
mod keyed;
mod rule_index;

use dedalus::plant_bug;
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use explorer::reduction::{ReductionBug, Reductions};
use itertools::Itertools;
use keyed::KeyedRelations;
use rule_index::RuleIndex;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;
use stepper::system::local::windows::{KeyColumns, Window, WindowEdge, WindowFault};

pub(crate) const EXPIRY: &str = "expired facts";
pub(crate) const POSTPONEMENT: &str = "premature messages";

/// Each pair of a counter and a stored relation is tried, so larger programs get no windows.
const MAX_RULES: usize = 1 << 10;

/// Each way to find the group among the columns of a relation is tried, so it must be narrow.
const MAX_GROUP_COLUMNS: usize = 2;

/// Returns whether forgetting expired facts is sound for programs with a feature.
pub(super) fn expiry_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // The runs take the same steps, and send the same messages.
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timers | Inputs | Must => true,
        Omissions | Crashes | Restarts | Duplications | SeenCrashes => true,
        // No goal reads a keyed relation, and a column that merges is no part of a key.
        LocalNever | GlobalNever | Reachable | History | Outcome | Choice | Finally => true,
        Lattices => true,
        // Whether the system is quiet depends on all that nodes carry.
        Timely => false,
        // The rules show all that can arrive, including the notices of a crash.
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns whether postponing premature messages is sound for programs with a feature.
pub(super) fn postponement_supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // An idle step takes the place of a delivery, and can have the same faults.
        Serial | Timers | Inputs | Must | Omissions | Crashes | Duplications | SeenCrashes => true,
        // A restart that loses premature facts refutes the window.
        Restarts => true,
        // Ordered messages are not postponed.
        Fifo | SortedSends | Causal => true,
        LocalNever | GlobalNever | Reachable | History | Outcome | Choice | Finally => true,
        Lattices => true,
        // A message in flight keeps the system from being quiet.
        Timely => false,
        // Only the liveness search postpones messages.
        Drift | Durations => false,
        Connections | Disconnects => true,
        // The steps do not show that a crash sends notices.
        CrashNotices => false,
    }
}

/// Returns the windows that the searches of a program may use.
pub fn find_windows(program: &Program, reductions: Reductions) -> Vec<Window> {
    let mut edges = Vec::new();
    if reductions.uses(Mechanism::ExpiredFacts) && program.is_supported_by(expiry_supports) {
        edges.push(WindowEdge::Closing);
    }
    if reductions.uses(Mechanism::PrematureMessages)
        && program.is_supported_by(postponement_supports)
    {
        edges.push(WindowEdge::Opening);
    }
    if edges.is_empty() || program.rules.len() > MAX_RULES {
        return Vec::new();
    }

    let rules = RuleIndex::new(program, reductions.mutation);
    let carried: BTreeSet<RelationId> =
        program.rules_of_kind(RuleKind::Inductive).map(|rule| rule.head.relation).collect();
    let mut windows = Vec::new();
    for counter in carried.iter().flat_map(|&relation| counters(&rules, relation)) {
        for (&edge, &stored) in edges.iter().cartesian_product(&carried) {
            if stored != counter.relation && !rules.is_observed(stored) {
                add_window(&rules, edge, &counter, stored, &mut windows);
            }
        }
    }

    // No window may hide a row of the counter of another.
    let stored: BTreeSet<RelationId> = windows.iter().flat_map(stored_relations).collect();
    windows.retain(|window| !stored.contains(&window.counter.relation));
    for window in &mut windows {
        window.overlooked = overlooked_fault(reductions.mutation);
    }
    windows
}

/// Returns the ways to read a relation as a counter. Its facts must be the same in all steps from
/// a local state.
fn counters(rules: &RuleIndex<'_>, relation: RelationId) -> Vec<KeyColumns> {
    let program = rules.program;
    let is_state = rules.writers(relation).all(|rule| rule.kind == RuleKind::Inductive);
    plant_bug!(rules.mutation, ReductionBug::WindowDerivedCounter, is_state = true);
    let only_grows = rules.writers(relation).any(|rule| rule.is_exact_persistence());
    if !is_state || only_grows || program.merges(relation) || rules.has_static_facts(relation) {
        return Vec::new();
    }

    let key = program.keys.iter().find(|key| key.relation == relation);
    let group = key.map_or(Vec::new(), |key| key.columns.clone());
    if group.len() > MAX_GROUP_COLUMNS {
        return Vec::new();
    }
    let positions = (0..program.relation(relation).arity).filter(|column| !group.contains(column));
    positions.map(|position| KeyColumns { relation, group: group.clone(), position }).collect()
}

/// Adds a window for a stored relation, if it has one that adds something to the others.
fn add_window(
    rules: &RuleIndex<'_>,
    edge: WindowEdge,
    counter: &KeyColumns,
    relation: RelationId,
    windows: &mut Vec<Window>,
) {
    // A message can wait for only one counter.
    let rivals = windows.iter().filter(|other| {
        other.edge == edge && (edge == WindowEdge::Opening || other.counter == *counter)
    });
    let taken: BTreeSet<RelationId> = rivals.flat_map(keyed_relations).collect();
    if taken.contains(&relation) {
        return;
    }

    let columns = 0..rules.program.relation(relation).arity;
    let found = columns.permutations(1 + counter.group.len()).find_map(|columns| {
        let stored = KeyColumns { relation, group: columns[1..].to_vec(), position: columns[0] };
        KeyedRelations::new(rules, edge, counter).into_window(stored)
    });
    let is_independent = |window: &Window| {
        edge == WindowEdge::Closing || keyed_relations(window).all(|id| !taken.contains(&id))
    };
    windows.extend(found.filter(is_independent));
}

fn stored_relations(window: &Window) -> impl Iterator<Item = RelationId> {
    window.stored.iter().map(|columns| columns.relation)
}

fn keyed_relations(window: &Window) -> impl Iterator<Item = RelationId> {
    stored_relations(window).chain(window.messages.iter().map(|columns| columns.relation))
}

/// Returns the fault that a deliberate bug keeps from refuting a window.
fn overlooked_fault(mutation: Option<ReductionBug>) -> Option<WindowFault> {
    plant_bug!(mutation, ReductionBug::WindowFalls, return Some(WindowFault::Falls));
    plant_bug!(mutation, ReductionBug::WindowJumps, return Some(WindowFault::Jumps));
    plant_bug!(mutation, ReductionBug::WindowRestarts, return Some(WindowFault::Restarts));
    plant_bug!(mutation, ReductionBug::WindowUnstable, return Some(WindowFault::Unstable));
    None
}
