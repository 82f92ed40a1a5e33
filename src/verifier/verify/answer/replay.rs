//! Shortens counterexamples, and replays them on the user's program with the reference evaluator.
//!
//! A replay checks both that the run exists and that it shows what a job claims, so a bug in a
//! reduction cannot lead to a false counterexample. An infinite run is given as a *lasso*: a finite
//! stem, followed by a loop that repeats forever.

use crate::knowledge::{DivergentRuns, StopReason};
use dedalus::program::{Feature, LocatedFact, Program, Property};
use dedalus::schedule::Schedule;
use semantics::budget::{Bound, Budget};
use semantics::divergence::{check_divergence, check_faults};
use semantics::replay::{ClaimError, HISTORY, LassoError, LassoRun, check_claim, check_lasso};
use semantics::violation::{Violation, check_violation};
use stepper::eval::fast_simulator;
use witness::decision::Decision;
use witness::narrow::{NarrowedRuns, narrow};
use witness::shrink::{ScheduleClaim, shrink_schedule};

/// Two replayed fair runs with different outcomes, which refute confluence.
#[derive(Debug, Clone)]
pub struct ReplayedDivergence {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// The shortened schedules of the runs.
    pub schedules: [Schedule; 2],
    /// The runs, as the reference evaluator replayed them.
    pub runs: [LassoRun; 2],
    /// The one choice in which they differ, unless they could not be narrowed that far.
    pub decision: Option<Decision>,
}

/// A replayed run that violates a property, or that is the example for a `reachable` property.
#[derive(Debug, Clone)]
pub struct ReplayedViolation {
    /// The violated property.
    pub property: Property,
    /// The schedule of the run.
    pub schedule: Schedule,
    /// The violation in the replayed run.
    pub violation: Violation,
}

/// Shortens and replays a run that violates the property with this index, or shows it if it is
/// `reachable`.
///
/// # Errors
/// Returns the limit or the runtime error that ended the replay.
pub(crate) fn replay_violation(
    program: &Program,
    index: usize,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<ReplayedViolation, StopReason> {
    let property = program.properties[index].as_searched();
    let schedule = shrink_schedule(
        &fast_simulator(),
        program,
        schedule,
        &ScheduleClaim::Violation(property),
        &budget.with_half_the_time(),
    );

    let explain = |error| explain_failed_replay(program, &schedule, &error);
    check_faults(program, &schedule).map_err(explain)?;
    let budget = budget.with_grace_period();
    let violation = check_violation(program, &schedule, &property, &budget).map_err(explain)?;
    Ok(ReplayedViolation { property: program.properties[index], schedule, violation })
}

/// Shortens and replays two runs with different outcomes, and narrows them to one decision.
///
/// # Errors
/// Returns the limit or the runtime error that ended the replay.
pub(crate) fn replay_divergence(
    program: &Program,
    divergence: &DivergentRuns,
    budget: &Budget,
) -> Result<ReplayedDivergence, StopReason> {
    let DivergentRuns { fact, holds, lacks } = divergence;
    let holds = settle_history(program, holds, budget)?;
    let lacks = settle_history(program, lacks, budget)?;

    let replayer = DivergenceReplayer { program, fact, budget };
    let (holds, holding_run) = replayer.shorten(&holds, Side::Holds)?;
    let (lacks, lacking_run) = replayer.shorten(&lacks, Side::Lacks)?;
    check_divergence(program, fact, &holding_run, &lacking_run)
        .map_err(|error| explain_failed_replay(program, &holds, &error))?;

    let witness = ReplayedDivergence {
        fact: fact.clone(),
        schedules: [holds, lacks],
        runs: [holding_run, lacking_run],
        decision: None,
    };
    Ok(replayer.narrow(&witness).unwrap_or(witness))
}

/// One of the two runs of a divergence.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    /// The run in which the contested fact becomes permanently true.
    Holds,
    /// The run in which it does not.
    Lacks,
}

/// Replays runs that are claimed to differ in `fact`.
struct DivergenceReplayer<'a> {
    program: &'a Program,
    fact: &'a LocatedFact,
    budget: &'a Budget,
}

impl DivergenceReplayer<'_> {
    fn replay(&self, schedule: &Schedule, side: Side) -> Result<LassoRun, StopReason> {
        let Self { program, fact, budget } = *self;
        let explain = |error| explain_failed_replay(program, schedule, &error);
        check_faults(program, schedule).map_err(explain)?;
        let budget = budget.with_grace_period();
        check_claim(program, schedule, fact, side == Side::Holds, &budget).map_err(explain)
    }

    /// Returns a shortened schedule for the same side, and its replay.
    fn shorten(&self, schedule: &Schedule, side: Side) -> Result<(Schedule, LassoRun), StopReason> {
        let Self { program, fact, budget } = *self;
        let preserved = if program.choices.is_empty() {
            ScheduleClaim::Lasso { fact: fact.clone(), holds: side == Side::Holds }
        } else {
            // A shorter run with the same fact might make another choice, which would excuse the
            // difference. So it has to keep its whole outcome.
            let relations = [&program.outputs[..], &program.choices].concat();
            let facts = self.replay(schedule, side)?.ultimate_of(&relations);
            ScheduleClaim::Model { facts, relations }
        };

        let shortened = shrink_schedule(
            &fast_simulator(),
            program,
            schedule,
            &preserved,
            &budget.with_half_the_time(),
        );
        let run = self.replay(&shortened, side)?;
        Ok((shortened, run))
    }

    /// Returns two replayed runs that differ in one decision, if there is time to find them.
    fn narrow(&self, witness: &ReplayedDivergence) -> Option<ReplayedDivergence> {
        let Self { program, fact, budget } = *self;
        let NarrowedRuns { runs, decision } =
            narrow(&fast_simulator(), program, fact, &witness.runs, &budget.with_half_the_time())?;

        let schedules = runs.each_ref().map(LassoRun::schedule);
        let holding = self.replay(&schedules[0], Side::Holds).ok()?;
        let lacking = self.replay(&schedules[1], Side::Lacks).ok()?;
        check_divergence(program, fact, &holding, &lacking).ok()?;
        Some(ReplayedDivergence {
            fact: fact.clone(),
            schedules,
            runs: [holding, lacking],
            decision: Some(decision),
        })
    }
}

/// Unrolls the loop of a lasso into its stem until the loop adds nothing to the history relations.
/// The infinite run stays the same.
///
/// A replay requires a loop to leave the history as it is, whereas a search for outcomes ignores
/// the history, because no output depends on it.
///
/// # Errors
/// Fails if the history keeps growing.
pub fn settle_history(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<Schedule, StopReason> {
    const MAX_ITERATIONS: usize = 100;

    let mut schedule = schedule.clone();
    if !program.has(Feature::History) {
        return Ok(schedule);
    }

    for _ in 0..MAX_ITERATIONS {
        let replayed = check_lasso(program, &schedule, &budget.with_grace_period());
        if !matches!(replayed, Err(LassoError::Changes(HISTORY))) {
            return Ok(schedule);
        }
        for step in &schedule.cycle {
            // Only the steps of a loop need waiting loops (semantics §2, `timely`).
            schedule.stem.push(step.clone().with_waiting_loops(Vec::new()));
        }
    }
    // The history keeps growing, which we report as too many facts.
    Err(StopReason::Bound(Bound::Facts))
}

/// Returns the limit or the runtime error that stopped the replay of a run.
///
/// # Panics
/// Panics if there is no such reason. Then a job has found a run that does not exist, or that
/// refutes nothing.
fn explain_failed_replay(program: &Program, run: &Schedule, error: &ClaimError) -> StopReason {
    // If a declared join breaks its laws, a run depends on the order of evaluation, so it need not
    // replay.
    if program.broken_law().is_some() {
        return StopReason::Bound(Bound::Law);
    }
    if let Some(step) = error.impossible()
        && let Some(reason) = StopReason::from_replay(run, step)
    {
        return reason;
    }
    panic!("internal error: evidence does not replay: {}", error.describe(program))
}
