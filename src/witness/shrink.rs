//! Shortens a schedule that shows a claim, so that it still shows the claim.
//!
//! As in delta debugging, it removes sequences of steps, first long ones and then ever shorter ones
//! down to single steps. Then it removes single deliveries. This repeats until nothing more can be
//! removed. Every attempt is replayed with the reference evaluator, so the result is always
//! checked. The loop is shortened first, because readers have to imagine that it repeats.

use dedalus::program::{LocatedFact, Program, Property, RelationId};
use dedalus::schedule::{Schedule, ScheduledStep};
use semantics::budget::Budget;
use semantics::replay::{claim, lasso};
use semantics::simulate::Simulation;
use semantics::violation::violation;
use std::collections::BTreeSet;

/// What a schedule shows, and must still show when it is shorter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Claim {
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

impl Claim {
    /// Returns whether the schedule shows the claim. The simulation is reset first.
    pub fn shown_in(&self, simulation: &mut Simulation<'_>, schedule: &Schedule) -> bool {
        match self {
            Claim::Lasso { fact, holds } => claim(simulation, schedule, fact, *holds).is_ok(),
            Claim::Model { relations, facts } => {
                lasso(simulation, schedule).is_ok_and(|run| run.ultimate_of(relations) == *facts)
            }
            Claim::Violation(property) => violation(simulation, schedule, property).is_ok(),
        }
    }
}

/// Maximum number of local steps that are replayed.
const MAX_STEPS: usize = 200_000;

/// Shortens a schedule that shows `claim`. A schedule that does not show it is returned unchanged.
///
/// The result is locally minimal: it no longer shows the claim if any single step or delivered copy
/// is removed. One pass replays O(n) schedules of n steps, and passes repeat as long as they remove
/// something. After a fixed amount of work, the shortest schedule found so far is returned; it may
/// not be minimal.
pub fn shrink_loop(
    program: &Program,
    schedule: &Schedule,
    claim: &Claim,
    budget: &Budget,
) -> Schedule {
    // Runs are compared only if they have the same inputs.
    let inputs = (!matches!(claim, Claim::Violation(_))).then(|| schedule.inputs(program));
    let mut shrinker = Shrinker {
        simulation: Simulation::remembering(program, budget),
        claim,
        inputs,
        budget,
        left: MAX_STEPS,
    };
    let mut best = schedule.clone();
    if !shrinker.shows(&best) {
        return best;
    }
    loop {
        let before = best.clone();
        shrinker.drop_steps(&mut best, Part::Cycle);
        shrinker.drop_copies(&mut best, Part::Cycle);
        for step in 0..best.cycle.len() {
            for index in 0..best.cycle[step].waiting_loops.len() {
                shrinker.drop_steps(&mut best, Part::Waiting { step, index });
            }
        }
        shrinker.drop_steps(&mut best, Part::Stem);
        shrinker.drop_copies(&mut best, Part::Stem);
        if best == before {
            return best;
        }
    }
}

#[derive(Clone, Copy)]
enum Part {
    Stem,
    Cycle,
    Waiting { step: usize, index: usize },
}

fn part(schedule: &mut Schedule, which: Part) -> &mut Vec<ScheduledStep> {
    match which {
        Part::Stem => &mut schedule.stem,
        Part::Cycle => &mut schedule.cycle,
        Part::Waiting { step, index } => &mut schedule.cycle[step].waiting_loops[index],
    }
}

struct Shrinker<'a> {
    simulation: Simulation<'a>,
    claim: &'a Claim,
    /// The inputs that a schedule must have.
    inputs: Option<Vec<LocatedFact>>,
    budget: &'a Budget,
    left: usize,
}

impl Shrinker<'_> {
    fn shows(&mut self, schedule: &Schedule) -> bool {
        let cost: usize =
            schedule.steps().map(|step| 1 + step.waiting_loops.iter().flatten().count()).sum();
        if cost > self.left || self.budget.check().is_err() {
            self.left = 0;
            return false;
        }
        self.left -= cost;
        self.inputs
            .as_ref()
            .is_none_or(|inputs| *inputs == schedule.inputs(self.simulation.program()))
            && self.claim.shown_in(&mut self.simulation, schedule)
    }

    fn drop_steps(&mut self, best: &mut Schedule, which: Part) {
        let mut length = part(best, which).len();
        while length > 0 {
            // Start at the end, so that removing steps does not move those that are still to be
            // tried.
            let mut end = part(best, which).len();
            while end > 0 {
                let start = end.saturating_sub(length);
                let mut candidate = best.clone();
                part(&mut candidate, which).drain(start..end);
                if self.shows(&candidate) {
                    *best = candidate;
                }
                end = start;
            }
            length /= 2;
        }
    }

    fn drop_copies(&mut self, best: &mut Schedule, which: Part) {
        for step in (0..part(best, which).len()).rev() {
            for fact in (0..part(best, which)[step].deliver.len()).rev() {
                let copies = part(best, which)[step].deliver[fact].copies;
                for keep in [0, 1] {
                    if keep >= copies {
                        break;
                    }
                    let mut candidate = best.clone();
                    let deliver = &mut part(&mut candidate, which)[step].deliver;
                    if keep == 0 {
                        deliver.remove(fact);
                    } else {
                        deliver[fact].copies = keep;
                    }
                    if self.shows(&candidate) {
                        *best = candidate;
                        break;
                    }
                }
            }
        }
    }
}
