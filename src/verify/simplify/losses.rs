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

use super::{Simplification, Solver, Subject};
use crate::knowledge::Knowledge;
use dedalus::program::{Feature, NodeId, Program};
use engine::eval::ground::Ground;
use engine::reduce::once::is_repeatable_without_losses;
use std::collections::BTreeSet;

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "lossy channels", supports, solve };

/// The maximum number of searches.
const MAX_SEARCHES: usize = 64;

/// Two nodes, of which the first sends messages to the second.
type Channel = (NodeId, NodeId);

/// The searches only divide the runs among them, whatever else is true of these runs.
fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | LocalNever | GlobalNever | Finally | Lattices => true,
        // Runs with equal choices may be in different searches. [`super::choice`] removes the declaration first.
        Choice => false,
        Timers | History | SeenCrashes | Reachable => true,
        // These compare or restrict runs of different searches.
        Timely | Inputs => false,
    }
}

fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let (program, options) = (subject.program, solver.options);
    if program.faults.omissions == 0 || !options.reductions.eager {
        return None;
    }
    let ground = subject.ground(solver.budget)?;
    if !is_repeatable_without_losses(program, ground, options.reductions.mutation) {
        return None;
    }
    let mut all: Option<Knowledge> = None;
    for lossy in sets(&channels(program, ground), program.faults.omissions as usize)? {
        let pairs = program.node_ids().flat_map(|from| program.node_ids().map(move |to| (from, to)));
        let others = pairs.filter(|channel| !lossy.contains(channel));
        let faults = program.faults.sparing(others);
        let case = Program { faults, ..program.clone() };
        let earlier = all.as_ref().map(|all| all.figures.progress(all.has_violation())).unwrap_or_default();
        let found = solver.after(earlier, |solver| solver.solve(&case));
        let is_cut = found.cut.is_some();
        match &mut all {
            Some(all) => all.add_case(found),
            None => all = Some(found),
        }
        if is_cut {
            // Nothing is known about the remaining cases.
            all.iter_mut().for_each(|all| all.add_case(Knowledge::open(program)));
            break;
        }
    }
    all.iter_mut().for_each(|all| all.limit_models(options.max_models));
    all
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
