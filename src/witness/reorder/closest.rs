//! Proposes runs that differ from a given run by moving a single step.
//!
//! The two runs of a counterexample to confluence may differ in many irrelevant ways. If one of
//! them can be replaced by such a *neighbor* of the other, the difference that remains is the race.
//! Only *busy* steps, which receive a message or take an input, are worth moving.

use super::{HappensBefore, Variation, VariationChooser, VariationEnding, received_by_step};
use dedalus::program::{NodeId, Program};
use dedalus::schedule::{Schedule, ScheduledStep};
use runs::run_with_chooser;
use semantics::budget::Budget;
use semantics::{LassoRun, StepRecord};

/// The number of steps that all variations (reorderings) of one run may take together.
const MAX_STEPS: usize = 1_500;
/// A run with at least this many steps before its loop is too long to look for neighbors.
const STEM_LIMIT: usize = MAX_STEPS / 8;
/// The number of pairs of steps that are considered for reordering.
const MAX_PAIRS: usize = MAX_STEPS / 8;

fn is_busy(step: &ScheduledStep) -> bool {
    !step.deliver.is_empty() || step.input.is_some()
}

/// Returns whether the stems of two schedules give each node the same busy steps, apart from at
/// most two steps in total, as after one swap.
pub fn are_close(program: &Program, first: &Schedule, second: &Schedule) -> bool {
    let mut differences = 0;
    for node in program.node_ids() {
        let first = busy_steps(first, node);
        let second = busy_steps(second, node);
        let indices = 0..first.len().max(second.len());
        differences += indices.filter(|&index| first.get(index) != second.get(index)).count();
    }
    differences <= 2
}

fn busy_steps(schedule: &Schedule, node: NodeId) -> Vec<&ScheduledStep> {
    schedule.stem.iter().filter(|step| step.node == node && is_busy(step)).collect()
}

/// Iterates over schedules in which one step of a run comes earlier or later among those of its
/// node, starting with the smallest and latest moves. The other steps follow as far as they are
/// still possible, and then the run goes on fairly.
///
/// The schedules have no faults. If the run has some, the first schedule only removes them. Callers
/// must replay each schedule, because a limit may have cut it short.
pub fn neighbors<'a>(
    program: &'a Program,
    run: &'a LassoRun,
    budget: &Budget,
) -> impl Iterator<Item = Schedule> + use<'a> {
    // A stem that is too long counts as empty, and so has no neighbors.
    let stem = if run.stem < STEM_LIMIT { &run.records[..run.stem] } else { &[] };

    let mut without_faults = None;
    if stem.iter().any(|record| !record.faults.is_empty()) {
        // The steps can stay as they are, because the chooser ignores their faults. Nothing moves,
        // so the pivot is arbitrary.
        let suffix = stem.iter().map(StepRecord::scheduled).collect();
        without_faults = Some(Variation { prefix: Vec::new(), pivot: 0, suffix });
    }
    let reordered = closest_pairs(stem).into_iter().flat_map(|pair| reverse_pair(stem, pair));
    let mut variations = without_faults.into_iter().chain(reordered);

    // Give up on a neighbor that gets much longer than the run itself.
    let budget = Budget { max_transitions: 4 * run.records.len() + 64, ..budget.clone() };
    let ending = VariationEnding { replays_suffix: true, delivers_separately: true };
    let mut steps_taken = 0;
    std::iter::from_fn(move || {
        let variation = variations.next()?;
        if steps_taken >= MAX_STEPS || budget.check().is_err() {
            return None;
        }
        let neighbor =
            run_with_chooser(program, &mut VariationChooser::new(&variation, ending), &budget);
        steps_taken += 1 + neighbor.records.len();
        Some(neighbor.schedule)
    })
}

/// The indices of two busy steps of the same node.
struct StepPair {
    early: usize,
    late: usize,
    /// The number of busy steps of that node between them.
    distance: usize,
}

/// Returns the pairs to reorder, sorted by distance, and among equals with the latest first.
fn closest_pairs(records: &[StepRecord]) -> Vec<StepPair> {
    let busy: Vec<usize> =
        (0..records.len()).filter(|&step| is_busy(&records[step].scheduled())).collect();

    let mut pairs = Vec::new();
    for &late in busy.iter().rev() {
        let earlier =
            busy.iter().filter(|&&step| step < late && records[step].node == records[late].node);
        for (distance, &early) in earlier.rev().enumerate() {
            pairs.push(StepPair { early, late, distance });
        }
    }
    pairs.sort_by_key(|pair| pair.distance);
    pairs.truncate(MAX_PAIRS);
    pairs
}

/// Returns the variations in which the late step of a pair precedes the early one. There are none
/// if its messages depend on the early one.
fn reverse_pair(records: &[StepRecord], pair: StepPair) -> Vec<Variation> {
    let StepPair { early, late, distance } = pair;
    let causes = HappensBefore::new(records);
    let prerequisites: Vec<usize> = received_by_step(records)[late]
        .iter()
        .flat_map(|copy| causes.causal_past(copy.sending_step))
        .collect();
    if prerequisites.contains(&early) {
        return Vec::new();
    }

    // Move `late` to just before `early`, along with the steps that lead to its messages.
    let advanced = move_to_front(records, |step| {
        step < early || step == late || prerequisites.contains(&step)
    });
    if distance == 0 {
        // Moving `early` instead would put the busy steps of the node in the same order.
        return vec![advanced];
    }

    // Move `early` to just after `late`, along with the steps of other nodes that depend on it.
    let is_delayed = |step: usize| {
        if records[step].node == records[early].node {
            step == early
        } else {
            causes.causal_past(step).contains(&early)
        }
    };
    let delayed = move_to_front(records, |step| step <= late && !is_delayed(step));
    vec![advanced, delayed]
}

/// Returns the variation that takes the selected steps first, and then the others.
fn move_to_front(records: &[StepRecord], is_selected: impl Fn(usize) -> bool) -> Variation {
    let mut prefix = Vec::new();
    let mut suffix = Vec::new();
    for (step, record) in records.iter().enumerate() {
        if is_selected(step) {
            prefix.push(record.scheduled());
        } else {
            suffix.push(record.scheduled());
        }
    }
    Variation { pivot: prefix.len() - 1, prefix, suffix }
}
