//! Derives one run of a divergence from the other by moving a single delivery, so that the
//! difference between them is the race.

use super::{Causes, Ending, Following, Variation, senders};
use crate::run::interact;
use dedalus::program::{NodeId, Program};
use dedalus::schedule::{Schedule, ScheduledStep};
use semantics::budget::Budget;
use semantics::{LassoRun, StepRecord};

/// The number of steps that all variations of one run may take.
const MAX_STEPS: usize = 1_500;

fn takes_something(step: &ScheduledStep) -> bool {
    !step.deliver.is_empty() || step.input.is_some()
}

/// Returns whether the nodes take the same messages and inputs in two schedules, except in at most
/// two steps.
pub fn are_close(program: &Program, schedules: [&Schedule; 2]) -> bool {
    let differing = |node: NodeId| {
        let [one, other] = schedules.map(|schedule| {
            Vec::from_iter(
                schedule.stem.iter().filter(|step| step.node == node && takes_something(step)),
            )
        });
        (0..one.len().max(other.len())).filter(|&at| one.get(at) != other.get(at)).count()
    };
    program.node_ids().map(differing).sum::<usize>() <= 2
}

/// Iterates over schedules in which one step of a run comes earlier or later among those of its
/// node, the smallest and latest moves first. The other steps follow as far as they are still
/// possible, and then the run goes on fairly. Callers must replay these schedules, because a limit
/// may have cut them short. None has a fault, and if the run has some, the first one only drops
/// them.
pub fn neighbors<'a>(
    program: &'a Program,
    run: &'a LassoRun,
    budget: &Budget,
) -> impl Iterator<Item = Schedule> + use<'a> {
    let records = &run.records[..if run.stem < MAX_STEPS / 8 { run.stem } else { 0 }];
    let mut moves = Vec::new();
    for late in (0..records.len()).rev() {
        let is_busy = |&at: &usize| {
            records[at].node == records[late].node && takes_something(&records[at].scheduled())
        };
        let earlier = (0..late).rev().filter(|early| is_busy(early) && is_busy(&late));
        moves.extend(earlier.enumerate().map(|(distance, early)| (distance, early, late)));
    }
    moves.sort_by_key(|&(distance, ..)| distance);
    moves.truncate(MAX_STEPS / 8);
    let budget = Budget { max_transitions: 4 * run.records.len() + 64, ..budget.clone() };
    let has_faults = records.iter().any(|record| !record.faults.is_empty());
    let unmoved = has_faults.then(|| Variation {
        first: Vec::new(),
        at: 0,
        rest: records.iter().map(StepRecord::scheduled).collect(),
    });
    let variations = moves.into_iter().flat_map(|(distance, early, late)| {
        moved(records, early, late).into_iter().take(1 + distance)
    });
    unmoved.into_iter().chain(variations).scan(0, move |steps, variation| {
        (*steps < MAX_STEPS && budget.check().is_ok()).then_some(())?;
        let run = interact(
            program,
            &mut Following::new(&variation, Ending { follows: true, apart: true }),
            &budget,
        );
        *steps += 1 + run.records.len();
        Some(run.schedule)
    })
}

/// Returns the run with the step `late` just before `early`, and the one with `early` just after
/// `late`. Returns neither if the messages of `late` depend on `early`.
fn moved(records: &[StepRecord], early: usize, late: usize) -> Vec<Variation> {
    let causes = Causes::of(records);
    let needed: Vec<usize> =
        senders(records)[late].iter().flat_map(|&(_, sender)| causes.past(sender)).collect();
    if needed.contains(&early) {
        return Vec::new();
    }
    let is_hastened = |at: usize| at < early || at == late || needed.contains(&at);
    let is_independent = |at: usize| {
        if records[at].node == records[early].node {
            at != early
        } else {
            !causes.past(at).contains(&early)
        }
    };
    let variation = |comes_first: &dyn Fn(usize) -> bool| {
        let (first, rest): (Vec<usize>, Vec<usize>) =
            (0..records.len()).partition(|&at| at <= late && comes_first(at));
        let [first, rest] = [first, rest]
            .map(|steps| Vec::from_iter(steps.into_iter().map(|at| records[at].scheduled())));
        Variation { at: first.len() - 1, first, rest }
    };
    vec![variation(&is_hastened), variation(&is_independent)]
}
