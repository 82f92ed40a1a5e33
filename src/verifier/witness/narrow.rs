//! Narrows the two runs of a divergence, until they differ in one [`Decision`].
//!
//! First, each run loses the faults and the batches that its outcome does not need. A fault that it
//! does need is the decision. Otherwise, one run is made more and more like the other: where they
//! part, it takes the other's step `x` first, and then goes on as before. Since the two end
//! differently, some such move changes the outcome. Now `x` commutes with the steps of other nodes,
//! so it matters whether `x` comes just before or just after one step of its own node. This is the
//! argument of Lemma 3 in Fischer, Lynch and Paterson, [Impossibility of Distributed Consensus with
//! One Faulty Process](https://doi.org/10.1145/3149.214121).
//!
//! For example, let `s` keep the last of three messages. Then `s{a} ; s{b} ; s{c}` ends with `c`,
//! and `s{b} ; s{c} ; s{a}` does not. Moving `b` to the front of the first run changes nothing, but
//! moving `c` before `a` does, so the decision is between `a` and `c`, after `b`.
//!
//! A move can fail, for example by disabling an input, so there may be no result. A result is a
//! pair that [`check_divergence`] has accepted, and no verdict depends on finding one.

mod simplify;

use crate::allowance::Allowance;
use crate::decision::{Decision, DecisionKind};
use crate::shrink::{split_batches, splits};
use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::{Schedule, ScheduledStep};
use machine::{Continuation, run_by_priority};
use semantics::LassoRun;
use semantics::budget::Budget;
use semantics::divergence::{check_divergence, check_faults};
use semantics::replay::check_lasso_in;
use semantics::simulate::Simulator;

/// The number of steps that may be simulated to narrow one divergence.
const MAX_STEPS: usize = 60_000;
/// A run is given up if it has this many steps more than both original runs together.
const MAX_EXTRA_STEPS: usize = 200;

/// Two fair runs with different outcomes that differ in one decision.
#[derive(Debug, Clone)]
pub struct NarrowedRuns {
    /// The run in which the contested fact becomes permanently true, and then the other.
    pub runs: [LassoRun; 2],
    /// Where they part.
    pub decision: Decision,
}

/// Looks for two runs that differ in one decision, given two `runs` of which only the first ends
/// with `fact`. The result has the same inputs, and no further faults.
pub fn narrow(
    simulator: &Simulator,
    program: &Program,
    fact: &LocatedFact,
    runs: &[LassoRun; 2],
    budget: &Budget,
) -> Option<NarrowedRuns> {
    let max_transitions = runs[0].records.len() + runs[1].records.len() + MAX_EXTRA_STEPS;
    let schedules = runs.each_ref().map(LassoRun::schedule);
    let mut narrower = Narrower {
        simulator,
        program,
        fact,
        original: runs,
        continuation: Continuation::OneByOne,
        budget: Budget { max_transitions, max_states: max_transitions, ..budget.clone() },
        allowance: Allowance::for_run(program, &runs[0].records, MAX_STEPS, budget),
    };

    for continuation in [
        Continuation::OneByOne,
        Continuation::InBatches,
        Continuation::Repeating(&schedules[0].cycle),
        Continuation::Repeating(&schedules[1].cycle),
    ] {
        narrower.continuation = continuation;
        if let Some(candidate) = narrower.find_decision(&schedules) {
            return Some(narrower.simplify(candidate));
        }
    }
    narrower.with_common_stem(&schedules)
}

type Steps = Vec<ScheduledStep>;

/// Two lists of priorities (see [`run_by_priority`]) that differ only in the middle.
#[derive(Clone)]
struct Fork {
    prefix: Steps,
    branches: [Steps; 2],
    suffix: Steps,
}

impl Fork {
    /// Puts either of two branches in the place of one step.
    fn at(steps: &[ScheduledStep], index: usize, branches: [Steps; 2]) -> Fork {
        Fork { prefix: steps[..index].to_vec(), branches, suffix: steps[index + 1..].to_vec() }
    }
}

fn both_orders(x: &ScheduledStep, y: &ScheduledStep) -> [Steps; 2] {
    [vec![x.clone(), y.clone()], vec![y.clone(), x.clone()]]
}

/// A fork whose branches have different outcomes.
struct Candidate {
    fork: Fork,
    narrowed: NarrowedRuns,
    rank: Rank,
}

/// The kinds of races, from the easiest to recognize to the hardest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Overtaking,
    TwoEvents,
    IdleStep,
    Batch,
}

impl NarrowedRuns {
    fn rank(&self, program: &Program) -> Rank {
        let NarrowedRuns { runs, decision } = self;
        let choices = runs.each_ref().map(|run| run.records[decision.step].scheduled());
        if choices.iter().any(ScheduledStep::is_batch) {
            Rank::Batch
        } else if choices.iter().any(is_idle) {
            Rank::IdleStep
        } else if decision.is_overtaking(program, runs) {
            Rank::Overtaking
        } else {
            Rank::TwoEvents
        }
    }
}

fn is_idle(step: &ScheduledStep) -> bool {
    step.deliver.is_empty() && step.input.is_none() && step.faults.is_empty()
}

/// In its methods, a `side` is 0 for the run with the contested fact, and 1 for the other.
struct Narrower<'a> {
    simulator: &'a Simulator,
    program: &'a Program,
    fact: &'a LocatedFact,
    original: &'a [LassoRun; 2],
    /// How all runs end, so that the ending cannot be what makes two of them differ.
    continuation: Continuation<'a>,
    budget: Budget,
    allowance: Allowance<'a>,
}

impl Narrower<'_> {
    fn find_decision(&self, schedules: &[Schedule; 2]) -> Option<Candidate> {
        let mut stems = [self.plain_stem(&schedules[0], 0)?, self.plain_stem(&schedules[1], 1)?];
        for (side, stem) in stems.iter_mut().enumerate() {
            if let Some(fault) = self.remove_faults(stem, side) {
                return Some(fault);
            }
        }

        let batches = stems.iter().filter_map(|stem| self.find_batch(stem));
        let swaps = [0, 1].into_iter().filter_map(|side| self.find_swap(stems.clone(), side));
        batches.chain(swaps).min_by_key(|candidate| candidate.rank)
    }

    /// Returns the stem of a run without needless batches, unless the outcome depends on its loop.
    fn plain_stem(&self, schedule: &Schedule, side: usize) -> Option<Steps> {
        let stem = self.stem_on_side(&schedule.stem, side)?;
        let mut plain = Schedule::without_loop(stem);
        split_batches(&mut plain, &self.allowance, &mut |split| {
            self.stem_on_side(&split.stem, side).is_some()
        });
        self.stem_on_side(&plain.stem, side)
    }

    /// Removes faults from a stem, the last one first, until one turns out to be the decision.
    fn remove_faults(&self, stem: &mut Steps, side: usize) -> Option<Candidate> {
        for index in (0..stem.len()).rev() {
            let Some(step) = stem.get(index) else { continue };
            let count = step.faults.len() + usize::from(step.disconnects(self.program));
            for fault in (0..count).rev() {
                let mut healthy = stem.clone();
                match healthy.get_mut(index) {
                    Some(step) if fault < step.faults.len() => drop(step.faults.remove(fault)),
                    Some(step) if step.disconnects(self.program) => step.input = None,
                    _ => continue,
                }
                let branches = [vec![stem[index].clone()], vec![healthy[index].clone()]];
                if let Some(shorter) = self.stem_on_side(&healthy, side) {
                    *stem = shorter;
                } else if let Some(candidate) = self.try_fork(Fork::at(stem, index, branches)) {
                    return Some(candidate);
                }
            }
        }
        None
    }

    fn find_batch(&self, stem: &[ScheduledStep]) -> Option<Candidate> {
        stem.iter().enumerate().find_map(|(index, batch)| {
            let fork = |split| Fork::at(stem, index, [vec![batch.clone()], Vec::from(split)]);
            self.affordable(splits(batch)).find_map(|split| self.try_fork(fork(split)))
        })
    }

    /// Extends the common prefix of two stems until that changes an outcome. The stem on the side
    /// `yielding` adopts the steps of the other wherever it can.
    fn find_swap(&self, mut stems: [Steps; 2], yielding: usize) -> Option<Candidate> {
        'prefix: for common in self.affordable(0..self.budget.max_transitions) {
            for side in [yielding, 1 - yielding] {
                let Some(step) = stems[1 - side].get(common).cloned() else { continue };
                let mut others = stems[side].clone();
                let old_index = (common..others.len()).find(|&index| others[index] == step);
                if let Some(index) = old_index {
                    others.remove(index);
                }

                let overtaken = common..old_index.unwrap_or(others.len());
                let rivals = Vec::from_iter(overtaken.filter(|&i| others[i].node == step.node));
                let mut moved = others.clone();
                moved.insert(common.min(others.len()), step.clone());
                let commutes = old_index.is_some() && rivals.is_empty();
                let stem = if commutes { Some(moved) } else { self.stem_on_side(&moved, side) };
                if let Some(stem) = stem {
                    stems[side] = stem;
                    continue 'prefix;
                }

                for index in self.affordable(rivals) {
                    let fork = Fork::at(&others, index, both_orders(&step, &others[index]));
                    if let Some(candidate) = self.try_fork(fork) {
                        return Some(candidate);
                    }
                }
            }
            break;
        }
        None
    }

    /// Looks for a stem after which two loops have different outcomes.
    fn with_common_stem(mut self, schedules: &[Schedule; 2]) -> Option<NarrowedRuns> {
        let mut lassos = schedules.to_vec();
        for continuation in [Continuation::InBatches, Continuation::OneByOne] {
            self.continuation = continuation;
            let runs = schedules.iter().filter_map(|schedule| self.run(&schedule.stem));
            lassos.extend(runs.map(|run| run.schedule()));
        }

        lassos.iter().find_map(|Schedule { stem, .. }| {
            let with_loop = |other: &Schedule| Schedule { stem: stem.clone(), ..other.clone() };
            let mut runs = lassos.iter().filter_map(|other| self.replay(&with_loop(other)));
            let first = runs.next()?;
            runs.find_map(|second| self.compare([first.clone(), second]))
        })
    }

    /// Iterates over some attempts until the allowance is spent.
    fn affordable<I: IntoIterator>(&self, attempts: I) -> impl Iterator<Item = I::Item> {
        attempts.into_iter().take_while(|_| self.allowance.lasts())
    }

    /// Counts simulated steps, and fails once there have been too many.
    fn spend(&self, steps: usize) -> Option<()> {
        if self.allowance.spend(steps) { Some(()) } else { None }
    }

    /// Returns the fair run with these priorities, if it has the original inputs.
    fn run(&self, steps: &[ScheduledStep]) -> Option<LassoRun> {
        let Narrower { simulator, program, continuation, .. } = *self;
        self.spend(steps.len())?;
        let run = run_by_priority(simulator, program, steps, continuation, &self.budget);
        let length = run.as_ref().map_or(self.budget.max_transitions, |run| run.records.len());
        self.spend(length.saturating_sub(steps.len()))?;
        run.filter(|run| run.inputs(program) == self.original[0].inputs(program))
    }

    fn replay(&self, schedule: &Schedule) -> Option<LassoRun> {
        self.spend(schedule.steps().count())?;
        check_lasso_in(&mut self.simulator.start(self.program, &self.budget), schedule).ok()
    }

    /// Returns the stem of the run with these priorities, if it could replace the original run of
    /// this side.
    fn stem_on_side(&self, steps: &[ScheduledStep], side: usize) -> Option<Steps> {
        let run = self.run(steps)?;
        let mut pair = self.original.each_ref();
        pair[side] = &run;
        if self.is_divergence(pair) { Some(run.schedule().stem) } else { None }
    }

    fn try_fork(&self, fork: Fork) -> Option<Candidate> {
        let run = |branch: &Steps| self.run(&[&fork.prefix[..], branch, &fork.suffix].concat());
        let narrowed = self.compare([run(&fork.branches[0])?, run(&fork.branches[1])?])?;

        // A step that was not possible in its place has been postponed or changed.
        let is_taken = |branch: &Steps| {
            let wanted = [&fork.prefix[..], &branch[..1]].concat();
            narrowed.runs.iter().any(|run| run.schedule().stem.starts_with(&wanted))
        };
        let parts_at_fork = narrowed.decision.kind != DecisionKind::Loop
            && narrowed.decision.step == fork.prefix.len()
            && fork.branches.iter().all(is_taken);
        if parts_at_fork {
            Some(Candidate { fork, rank: narrowed.rank(self.program), narrowed })
        } else {
            None
        }
    }

    /// Returns two runs in their proper order, if they are a divergence that starts at a decision.
    fn compare(&self, mut runs: [LassoRun; 2]) -> Option<NarrowedRuns> {
        if !runs[0].holds(self.fact) {
            runs.reverse();
        }
        if !self.is_divergence(runs.each_ref()) {
            return None;
        }
        let decision = Decision::between(self.program, &runs[0].schedule(), &runs[1].schedule())?;
        Some(NarrowedRuns { runs, decision })
    }

    fn is_divergence(&self, runs: [&LassoRun; 2]) -> bool {
        let program = self.program;
        check_divergence(program, self.fact, runs[0], runs[1]).is_ok()
            && runs.iter().all(|run| check_faults(program, &run.schedule()).is_ok())
            && !self.may_be_excused_by_choice(runs)
    }

    /// If only one run has faults, [`check_divergence`] lets the two make different choices, and
    /// relies on a search to have shown that no run without faults has the faulty outcome. We know
    /// that only of the outcome which the search has reported.
    fn may_be_excused_by_choice(&self, runs: [&LassoRun; 2]) -> bool {
        let Program { choices, outputs, .. } = self.program;
        let Some(faulty) = only_faulty(runs) else { return false };
        let choose_alike = runs[0].ultimate_of(choices) == runs[1].ultimate_of(choices);
        if choices.is_empty() || (choose_alike && faulty.crashed().is_empty()) {
            return false;
        }

        let outcome =
            |run: &LassoRun| (run.ultimate_of(outputs), run.ultimate_of(choices), run.crashed());
        only_faulty(self.original.each_ref()).map(outcome) != Some(outcome(faulty))
    }
}

/// Returns the run that has faults, if exactly one does.
fn only_faulty(runs: [&LassoRun; 2]) -> Option<&LassoRun> {
    match runs.map(LassoRun::has_faults) {
        [true, false] => Some(runs[0]),
        [false, true] => Some(runs[1]),
        _ => None,
    }
}
