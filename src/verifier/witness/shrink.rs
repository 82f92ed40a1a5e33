//! Minimizes a witness by delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
//! Failure-Inducing Input", IEEE Transactions on Software Engineering, 2002).
//!
//! The shrinker removes chunks of steps, halving their length down to single steps, and then
//! removes single deliveries. It keeps a removal if a replay still shows the claim. If that uses a
//! fast evaluator, the caller has to confirm the result with the reference evaluator.
//!
//! Suppose that node `a` sends `m` and `n` in each step, and that node `b` violates an invariant
//! when it receives `m`. Removing steps turns `b ; a ; a ; b{m, n}` into `a ; b{m, n}`, and
//! removing deliveries leaves `a ; b{m}`.

use crate::allowance::Allowance;
use dedalus::program::{LocatedFact, Program, Property, RelationId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use machine::shrink::remove_chunks;
use semantics::budget::Budget;
use semantics::replay::{check_claim_in, check_lasso_in};
use semantics::simulate::{Simulation, Simulator};
use semantics::violation::check_violation_in;
use std::collections::BTreeSet;

/// What a schedule shows, and must still show when it is shorter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScheduleClaim {
    /// The schedule is a fair run in which the fact becomes permanently true (`holds`) or does not.
    Lasso {
        /// The fact.
        fact: LocatedFact,
        /// Whether the fact becomes permanently true.
        holds: bool,
    },
    /// The schedule is a fair run in which exactly these facts of some relations become permanently
    /// true.
    Model {
        /// The relations.
        relations: Vec<RelationId>,
        /// The facts.
        facts: BTreeSet<LocatedFact>,
    },
    /// The schedule violates this property.
    Violation(Property),
}

impl ScheduleClaim {
    /// Returns whether the schedule shows the claim. The simulation is reset first.
    pub fn is_shown_by(&self, simulation: &mut Simulation<'_>, schedule: &Schedule) -> bool {
        match self {
            ScheduleClaim::Lasso { fact, holds } => {
                check_claim_in(simulation, schedule, fact, *holds).is_ok()
            }
            ScheduleClaim::Model { relations, facts } => check_lasso_in(simulation, schedule)
                .is_ok_and(|run| run.ultimate_of(relations) == *facts),
            ScheduleClaim::Violation(property) => {
                check_violation_in(simulation, schedule, property).is_ok()
            }
        }
    }
}

/// The total number of steps that may be replayed to shrink one schedule.
const MAX_STEPS: usize = 200_000;

/// Shrinking also ends after replaying this many steps in vain, as it does if a run needs all its
/// thousand deliveries.
const MAX_FRUITLESS_STEPS: usize = 40_000;

/// Shortens a schedule that shows `claim`. A schedule that does not show it is returned unchanged.
///
/// The result is locally minimal: it no longer shows the claim if any single step or delivery
/// is removed. One pass replays O(n) schedules of n steps, and passes repeat as long as they remove
/// something. After a fixed amount of work, the shortest schedule found so far is returned; it may
/// not be minimal.
pub fn shrink_schedule(
    simulator: &Simulator,
    program: &Program,
    schedule: &Schedule,
    claim: &ScheduleClaim,
    budget: &Budget,
) -> Schedule {
    let required_inputs = match claim {
        // Confluence only compares runs that have the same inputs.
        ScheduleClaim::Lasso { .. } | ScheduleClaim::Model { .. } => Some(schedule.inputs(program)),
        ScheduleClaim::Violation(_) => None,
    };
    let mut simulation = simulator.start(program, budget);
    let run = Vec::from_iter(schedule.steps().map_while(|step| simulation.deliver(step).ok()));
    let total = Allowance::for_run(program, &run, MAX_STEPS, budget);
    let allowance = &Allowance::for_run(program, &run, MAX_FRUITLESS_STEPS, budget);
    let mut shows_claim = |candidate: &Schedule| {
        let lengths = candidate.steps().map(|step| 1 + step.waiting_loops.iter().flatten().count());
        let length = lengths.sum();
        let is_shown = allowance.spend(length)
            && required_inputs.as_ref().is_none_or(|inputs| *inputs == candidate.inputs(program))
            && claim.is_shown_by(&mut simulation, candidate);
        if total.spend(length) && is_shown {
            allowance.renew();
        }
        is_shown
    };

    let mut best = schedule.clone();
    if shows_claim(&best) {
        shrink_while(&mut best, allowance, &mut shows_claim);
    }
    best
}

/// Decides whether a changed schedule replaces the best one so far.
type Acceptance<'a> = &'a mut dyn FnMut(&Schedule) -> bool;

/// Removes steps and deliveries for as long as the result is accepted.
pub(crate) fn shrink_while(
    best: &mut Schedule,
    allowance: &Allowance<'_>,
    accepts: Acceptance<'_>,
) {
    let mut shrinker = Shrinker { allowance, accepts };
    loop {
        let previous = best.clone();
        shrinker.run_pass(best);
        if *best == previous {
            return;
        }
    }
}

/// Gives the messages of batches their own steps, wherever the result is accepted.
pub(crate) fn split_batches(
    best: &mut Schedule,
    allowance: &Allowance<'_>,
    accepts: Acceptance<'_>,
) {
    for segment in [Segment::Stem, Segment::Cycle] {
        let mut index = 0;
        while let Some(step) = &segment.steps_in(best).get(index).cloned() {
            let accepted = splits(step).take_while(|_| allowance.lasts()).find_map(|split| {
                let mut candidate = best.clone();
                segment.steps_in(&mut candidate).splice(index..=index, split);
                if accepts(&candidate) { Some(candidate) } else { None }
            });
            match accepted {
                Some(candidate) => *best = candidate,
                None => index += 1,
            }
        }
    }
}

/// Returns all ways to take one message out of a batch, and deliver it just before or after.
pub(crate) fn splits(step: &ScheduledStep) -> impl Iterator<Item = [ScheduledStep; 2]> {
    let batch = if step.is_batch() { &step.deliver[..] } else { &[] };
    batch.iter().enumerate().flat_map(|(index, message)| {
        let single = ScheduledStep::new(step.node, [Delivered { copies: 1, ..message.clone() }]);
        let mut rest = step.clone();
        rest.deliver[index].copies -= 1;
        rest.deliver.retain(|delivered| delivered.copies > 0);
        [[single.clone(), rest.clone()], [rest, single]]
    })
}

/// One of the lists of steps in a schedule.
#[derive(Clone, Copy)]
enum Segment {
    Stem,
    Cycle,
    /// One of the [`ScheduledStep::waiting_loops`] of a step in the cycle. Under `timely`, such a
    /// loop justifies a timeout, by showing that the system could otherwise stay busy forever.
    WaitingLoop {
        step: usize,
        index: usize,
    },
}

impl Segment {
    fn steps_in(self, schedule: &mut Schedule) -> &mut Vec<ScheduledStep> {
        match self {
            Segment::Stem => &mut schedule.stem,
            Segment::Cycle => &mut schedule.cycle,
            Segment::WaitingLoop { step, index } => &mut schedule.cycle[step].waiting_loops[index],
        }
    }
}

struct Shrinker<'a> {
    allowance: &'a Allowance<'a>,
    accepts: Acceptance<'a>,
}

impl Shrinker<'_> {
    /// Tries each kind of removal once. The loop goes first, because readers have to imagine it
    /// repeating.
    fn run_pass(&mut self, best: &mut Schedule) {
        self.remove_steps(best, Segment::Cycle);
        self.remove_deliveries(best, Segment::Cycle);
        for step in 0..best.cycle.len() {
            for index in 0..best.cycle[step].waiting_loops.len() {
                self.remove_steps(best, Segment::WaitingLoop { step, index });
            }
        }

        self.remove_steps(best, Segment::Stem);
        self.remove_deliveries(best, Segment::Stem);
    }

    fn remove_steps(&mut self, best: &mut Schedule, segment: Segment) {
        remove_chunks(segment.steps_in(best).len(), |chunk| {
            let mut candidate = best.clone();
            segment.steps_in(&mut candidate).drain(chunk);
            if (self.accepts)(&candidate) {
                *best = candidate;
            }
            if self.allowance.lasts() { segment.steps_in(best).len() } else { 0 }
        });
    }

    /// Tries to remove each delivery, or failing that, to reduce it to a single copy.
    fn remove_deliveries(&mut self, best: &mut Schedule, segment: Segment) {
        for step in (0..segment.steps_in(best).len()).rev() {
            for index in (0..segment.steps_in(best)[step].deliver.len()).rev() {
                if !self.allowance.lasts() {
                    return;
                }

                let mut without_delivery = best.clone();
                let removed = segment.steps_in(&mut without_delivery)[step].deliver.remove(index);
                if (self.accepts)(&without_delivery) {
                    *best = without_delivery;
                } else if removed.copies > 1 {
                    let mut with_one_copy = best.clone();
                    segment.steps_in(&mut with_one_copy)[step].deliver[index].copies = 1;
                    if (self.accepts)(&with_one_copy) {
                        *best = with_one_copy;
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_candidate_follows_the_end_of_the_allowance() {
        let program = support::load::program("nodes a; go(#a)@1; m(#a)@async :- go();");
        let mut schedule =
            dedalus::schedule::parse::parse_prefix(&program, &["a{m(#a)}"; 100].join(" ; "));
        let budget = Budget::default();
        let allowance = Allowance::new(3, &budget);

        let mut candidates = 0;
        shrink_while(&mut schedule, &allowance, &mut |_| {
            allowance.spend(1);
            candidates += 1;
            false
        });
        assert_eq!(candidates, 3);
    }
}
