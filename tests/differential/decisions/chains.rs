//! Checks each statement of a chain against the records of a replay, without evaluating any rule.

use dedalus::program::{Fact, LocatedFact, Program, RelationKind};
use semantics::{LassoRun, StepRecord};
use witness::trace::{Deed, TraceChain};

/// Returns the first statement that is not true of the two runs.
pub(super) fn check(
    program: &Program,
    chain: &TraceChain,
    runs: [&LassoRun; 2],
) -> Result<(), String> {
    for passage in &chain.passages {
        let [ours, theirs] = [passage.run, 1 - passage.run].map(|run| &runs[run].records[..]);
        if passage.order.is_some_and(|order| !is_reversed(program, order, ours, theirs)) {
            return Err(format!("false order: {}", passage.heading));
        }
        for step in &passage.steps {
            let is_true =
                |(deed, fact): &(Deed, Fact)| does(program, &ours[step.step], *deed, fact);
            if step.deeds.is_empty() || !step.deeds.iter().all(is_true) {
                return Err(format!(
                    "false in step {} of run {}: {}",
                    step.step, passage.run, step.text
                ));
            }
        }
    }
    Ok(())
}

/// Returns whether a step does something with a fact, whose first value is its location.
fn does(program: &Program, step: &StepRecord, deed: Deed, located: &Fact) -> bool {
    let Some(node) = program.node_of(located.values[0]) else { return false };
    let fact = located.without_location();
    let message = LocatedFact { node, fact: fact.clone() };
    let restarts = step.restarts();
    // The record has only what survives a fault of the node.
    let is_carried = step.carried.contains(&fact);
    let is_written = is_carried || restarts || step.crashes();

    let is_local = match deed {
        Deed::Sends => {
            return step.sent.contains(&message) || is_timer_set(program, step, &message);
        }
        Deed::Loses => return step.sent.contains(&message) && step.copies(&message) == 0,
        Deed::Duplicates => return step.sent.contains(&message) && step.copies(&message) > 1,
        Deed::Crashes => return step.crashes(),
        Deed::Takes => step.input.as_ref().is_some_and(|offer| program.input_of(offer) == fact),
        Deed::Derives => step.derived.contains(&fact),
        Deed::Keeps => {
            !events(program, step).is_empty() && step.derived.contains(&fact) && is_written
        }
        Deed::Writes => is_written,
        Deed::Deletes if program.is_timer(fact.relation) => step.cancelled.contains(&fact),
        Deed::Deletes | Deed::Drops => step.derived.contains(&fact) && !is_carried,
        Deed::Forgets => restarts && !is_carried,
        Deed::RestartsWith => restarts,
    };
    is_local && node == step.node
}

/// A timer that is set and cancelled in one step is not among the messages.
fn is_timer_set(program: &Program, step: &StepRecord, timer: &LocatedFact) -> bool {
    program.is_timer(timer.fact.relation) && step.cancelled.contains(&timer.fact)
}

/// Returns the messages, timers and inputs of a step.
fn events(program: &Program, step: &StepRecord) -> Vec<Fact> {
    let mut events = Vec::from_iter(step.delivered.iter().map(|it| it.fact.clone()));
    events.extend(step.input.iter().map(|offer| program.input_of(offer)));
    let is_given = |fact: &&Fact| program.relation(fact.relation).kind == RelationKind::Event;
    events.extend(step.derived.iter().filter(is_given).cloned());
    events
}

/// Returns whether the other run handles an event of the second step, before or without the same
/// occurrence of an event of the first.
fn is_reversed(
    program: &Program,
    [first, second]: [usize; 2],
    ours: &[StepRecord],
    theirs: &[StepRecord],
) -> bool {
    let node = ours[first].node;
    let their_positions = |index: usize| {
        Vec::from_iter(events(program, &ours[index]).into_iter().map(|event| {
            let handles = |it: &StepRecord| it.node == node && events(program, it).contains(&event);
            let occurrence = ours[..index].iter().filter(|it| handles(it)).count();
            (0..theirs.len()).filter(|&it| handles(&theirs[it])).nth(occurrence)
        }))
    };

    let overtaken = their_positions(first);
    let overtakes = |position: usize| overtaken.iter().any(|it| it.is_none_or(|it| position < it));
    first < second
        && ours[second].node == node
        && their_positions(second).into_iter().flatten().any(overtakes)
}
