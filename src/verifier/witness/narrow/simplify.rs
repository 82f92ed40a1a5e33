//! Makes two runs that differ in one decision easier to read. Each change is kept only if they
//! still have different outcomes.

use super::{Candidate, Fork, NarrowedRuns, Narrower, Rank, both_orders, is_idle};
use crate::decision::DecisionKind;
use crate::shrink::{shrink_while, split_batches};
use dedalus::schedule::{Schedule, ScheduledStep};
use machine::shrink::remove_chunks;

impl Narrower<'_> {
    pub(super) fn simplify(&self, mut best: Candidate) -> NarrowedRuns {
        while let Some(later) = self.later_race(&best) {
            best = later;
        }
        self.postpone_decision(&mut best);
        if best.narrowed.decision.kind == DecisionKind::Order {
            self.exchange_rival(&mut best);
            self.replace_bystander(&mut best);
        }
        self.shorten_prefix(&mut best);

        let mut narrowed = best.narrowed;
        self.shorten_ending(&mut narrowed, 0);
        self.shorten_ending(&mut narrowed, 1);
        narrowed
    }

    /// Returns the last race after the decision that changes the outcome too. An earlier race often
    /// just sets the stage, whereas the last one is where the outcome is settled.
    fn later_race(&self, best: &Candidate) -> Option<Candidate> {
        let NarrowedRuns { runs, decision } = &best.narrowed;
        if decision.kind == DecisionKind::Fault || best.rank == Rank::Overtaking {
            return None;
        }
        runs.iter().find_map(|run| {
            let stem = run.schedule().stem;
            let forks = (decision.step + 2..stem.len())
                .rev()
                .flat_map(|index| swaps_with_next(&stem, index));
            self.affordable(forks)
                .filter_map(|fork| self.try_fork(fork))
                .find(|later| later.rank <= Rank::TwoEvents)
        })
    }

    /// Moves steps from the suffix to the prefix, where a trace shows them only once.
    fn postpone_decision(&self, best: &mut Candidate) {
        let mut index = 0;
        while index < best.fork.suffix.len() && self.allowance.lasts() {
            let mut fork = best.fork.clone();
            fork.prefix.push(fork.suffix.remove(index));
            match self.try_fork(fork) {
                Some(later) => *best = later,
                None => index += 1,
            }
        }
    }

    /// Tries earlier steps of the node in place of one of the two that race. For example, if a node
    /// waits for a seal from each of its peers, any seal can be the last one, but the mistake is
    /// plainest with the one that overtakes its own data.
    fn exchange_rival(&self, best: &mut Candidate) {
        let original = best.fork.clone();
        for (index, earlier) in self.affordable(original.prefix.iter().enumerate().rev()) {
            for branch in &original.branches {
                let [kept, replaced] = &branch[..] else { continue };
                if earlier.node != kept.node || best.rank == Rank::Overtaking {
                    continue;
                }

                let mut fork = Fork { branches: both_orders(kept, earlier), ..original.clone() };
                fork.prefix.remove(index);
                fork.prefix.push(replaced.clone());
                if let Some(exchanged) = self.try_fork(fork)
                    && exchanged.rank < best.rank
                {
                    *best = exchanged;
                }
            }
        }
    }

    /// An event may seem to race only because handling it takes a step. If an idle step does as
    /// well, the race is with the node's own progress.
    fn replace_bystander(&self, best: &mut Candidate) {
        if best.rank == Rank::IdleStep {
            return;
        }
        for branch in best.fork.branches.clone() {
            let delayed = [&[ScheduledStep::new(branch[0].node, [])], &branch[..]].concat();
            let fork = Fork { branches: [branch, delayed], ..best.fork.clone() };
            if let Some(plainer) = self.try_fork(fork) {
                *best = plainer;
                return;
            }
        }
    }

    fn shorten_prefix(&self, best: &mut Candidate) {
        let length = |candidate: &Candidate| -> usize {
            candidate.narrowed.runs.iter().map(|run| run.stem).sum()
        };
        remove_chunks(best.fork.prefix.len(), |chunk| {
            let mut fork = best.fork.clone();
            let removed = fork.prefix.drain(chunk).len();
            // Nothing is gained if the steps come back after the decision.
            if let Some(shorter) = self.try_fork(fork)
                && length(&shorter) + 2 * removed <= length(best)
            {
                *best = shorter;
            }
            if self.allowance.lasts() { best.fork.prefix.len() } else { 0 }
        });

        let mut prefix = Schedule::without_loop(best.fork.prefix.clone());
        split_batches(&mut prefix, &self.allowance, &mut |split| {
            let fork = Fork { prefix: split.stem.clone(), ..best.fork.clone() };
            let Some(plainer) = self.try_fork(fork) else { return false };
            *best = plainer;
            true
        });
    }

    /// Removes the needless steps and batches that follow the decision in one run.
    fn shorten_ending(&self, narrowed: &mut NarrowedRuns, side: usize) {
        let Schedule { stem: mut start, cycle } = narrowed.runs[side].schedule();
        // The event that loses the race stays, even if the loop would deliver it too.
        let choice = narrowed.decision.step;
        let is_loser = |step: &ScheduledStep| {
            step.node == start[choice].node && !is_idle(step) && !step.is_batch()
        };
        let has_loser = !start[choice].is_batch() && start.get(choice + 1).is_some_and(is_loser);
        let kept = if has_loser { 2 } else { 1 };
        let mut ending = Schedule { stem: start.split_off(choice + kept), cycle };

        let mut try_ending = |ending: &Schedule| {
            let schedule = Schedule { stem: [&start[..], &ending.stem].concat(), ..ending.clone() };
            let Some(run) = self.replay(&schedule) else { return false };
            let mut pair = narrowed.runs.each_ref();
            pair[side] = &run;
            let still_diverges = self.is_divergence(pair);
            if still_diverges {
                narrowed.runs[side] = run;
            }
            still_diverges
        };
        shrink_while(&mut ending, &self.allowance, &mut try_ending);
        split_batches(&mut ending, &self.allowance, &mut try_ending);
    }
}

/// Returns the forks between a step and the next event of its node, in the place of either.
fn swaps_with_next(stem: &[ScheduledStep], first: usize) -> Vec<Fork> {
    let is_event = |&index: &usize| stem[index].node == stem[first].node && !is_idle(&stem[index]);
    if !is_event(&first) {
        return Vec::new();
    }
    let Some(second) = (first + 1..stem.len()).find(is_event) else { return Vec::new() };

    let branches = both_orders(&stem[first], &stem[second]);
    let mut early = Fork::at(stem, first, branches.clone());
    early.suffix.remove(second - first - 1);
    let mut late = Fork::at(stem, second, branches);
    late.prefix.remove(first);
    vec![late, early]
}
