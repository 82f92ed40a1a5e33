//! A separate search for each set of channels that lose messages.
//!
//! If a protocol resends until a reply arrives, and if any message can be lost, every copy matters: it may cause the
//! reply that gets through. If only some channels lose messages, that is so only for messages with replies on these
//! channels ([`engine::reduce::once`]). So several searches of this kind are much smaller than a single search.
//!
//! **Why nothing is lost.** Each omission loses what one node sends another. So a run with at most k omissions loses
//! messages on at most k channels. It is a run of the search in which these channels can lose messages. Conversely,
//! each run of a search is a run of the program. Runs without omissions are runs of each search. So suppose that a fact
//! becomes permanently true in every run of one search, but not of another one. Then it is contested in the other one.

use crate::instance::searcher::Searcher;
use crate::instance::{Findings, Invariant, Options, explore_instance_with};
use dedalus::program::{FaultLimits, LocatedFact, NodeId, Program};
use engine::eval::ground::Ground;
use engine::reduce::once::is_repeatable_without_losses;
use search::explore::Progress;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The maximum number of searches.
const MAX_SEARCHES: usize = 64;

/// Two nodes, of which the first sends messages to the second.
type Channel = (NodeId, NodeId);

/// Explores an instance in several searches. Returns `None` if a single search is as good.
pub fn explore_losses(
    program: &Program,
    ground: &Ground,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Option<Findings> {
    if program.faults.lossy.is_some()
        || program.faults.omissions == 0
        || !options.reductions.eager
        || !is_repeatable_without_losses(program, ground, options.reductions.mutation)
    {
        return None;
    }
    let mut all: Option<Findings> = None;
    for lossy in sets(&channels(program, ground), program.faults.omissions as usize)? {
        let faults = FaultLimits { lossy: Some(lossy), ..program.faults.clone() };
        let before = all.as_ref().map(|all| all.figures).unwrap_or_default();
        let left = budget.after(before.states, before.transitions);
        let mut watch = |now: Progress| watch(now.after(before.states, before.transitions));
        let found = explore_instance_with(&Program { faults, ..program.clone() }, &left, options, searcher, &mut watch);
        let joined = match all.take() {
            Some(before) => join(before, found, options.max_models),
            None => found,
        };
        let is_cut = joined.cut.is_some();
        all = Some(joined);
        if is_cut {
            break;
        }
    }
    all.map(|all| if all.cut.is_some() { unfinished(all) } else { all })
}

/// Returns the channels on which messages can be lost.
fn channels(program: &Program, ground: &Ground) -> Vec<Channel> {
    let from = |from: NodeId| ground.messages(from).iter().map(move |&(to, _)| (from, to));
    let channels: BTreeSet<Channel> = program.node_ids().flat_map(from).collect();
    channels.into_iter().filter(|&(from, to)| program.faults.can_lose(from, to)).collect()
}

/// Returns all sets of `size` channels, or the set of all channels if there are fewer. Returns `None` if there are too
/// many sets.
fn sets(channels: &[Channel], size: usize) -> Option<Vec<Vec<Channel>>> {
    let size = size.min(channels.len());
    let mut sets: Vec<(usize, Vec<Channel>)> = vec![(0, Vec::new())];
    for _ in 0..size {
        let longer = |(next, set): &(usize, Vec<Channel>)| {
            let with = |at: usize| (at + 1, set.iter().copied().chain([channels[at]]).collect());
            (*next..channels.len()).map(with).collect::<Vec<_>>()
        };
        sets = sets.iter().flat_map(longer).collect();
        if sets.len() > channels.len() * MAX_SEARCHES {
            return None;
        }
    }
    (sets.len() <= MAX_SEARCHES).then(|| sets.into_iter().map(|(_, set)| set).collect())
}

/// Returns what two searches have found together.
fn join(mut all: Findings, more: Findings, max_models: usize) -> Findings {
    let union = |one: Vec<LocatedFact>, other: Vec<LocatedFact>| -> Vec<LocatedFact> {
        one.into_iter().chain(other).collect::<BTreeSet<_>>().into_iter().collect()
    };
    all.certain = all.certain.zip(more.certain).map(|(one, other)| {
        let other: BTreeSet<LocatedFact> = other.into_iter().collect();
        one.into_iter().filter(|fact| other.contains(fact)).collect()
    });
    all.contested = union(all.contested, more.contested);
    all.chosen = union(all.chosen, more.chosen);
    all.undecided = union(all.undecided, more.undecided);
    all.undecided.retain(|fact| all.contested.binary_search(fact).is_err());
    let models: BTreeSet<BTreeSet<LocatedFact>> = all.models.into_iter().chain(more.models).collect();
    all.models_complete &= more.models_complete;
    all.models_found = all.models_found.max(more.models_found).max(models.len());
    all.models = models.into_iter().take(max_models).collect();
    all.divergence = all.divergence.or(more.divergence);
    all.invariants = all.invariants.into_iter().zip(more.invariants).map(|(one, other)| worse(one, other)).collect();
    all.cut = all.cut.or(more.cut);
    if let Some(rechecked) = more.figures.rechecked {
        all.figures.rechecked.get_or_insert_default().add(rechecked);
    }
    all.figures.add(&more.figures);
    all
}

/// Returns the worse of two answers for a property. Of two violations, that is the one with the shorter run.
fn worse(one: Invariant, other: Invariant) -> Invariant {
    match (one, other) {
        (Invariant::Violated(one), Invariant::Violated(other)) => {
            Invariant::Violated(if other.steps().count() < one.steps().count() { other } else { one })
        }
        (Invariant::Violated(run), _) | (_, Invariant::Violated(run)) => Invariant::Violated(run),
        (Invariant::Unknown, _) | (_, Invariant::Unknown) => Invariant::Unknown,
        (Invariant::Kept, Invariant::Kept) => Invariant::Kept,
    }
}

/// Returns the findings of searches that do not cover all runs.
fn unfinished(mut findings: Findings) -> Findings {
    findings.certain = None;
    findings.models_complete = false;
    for invariant in &mut findings.invariants {
        if *invariant == Invariant::Kept {
            *invariant = Invariant::Unknown;
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_of_channels() {
        let channels: Vec<Channel> = (0..4).map(|to| (NodeId(9), NodeId(to))).collect();
        let count = |size| sets(&channels, size).map(|sets| sets.len());
        assert_eq!([1, 2, 3, 4, 5].map(count), [4, 6, 4, 1, 1].map(Some));
        let many: Vec<Channel> = (0..70).map(|to| (NodeId(70), NodeId(to))).collect();
        assert_eq!(sets(&many, 1), None);
    }
}
