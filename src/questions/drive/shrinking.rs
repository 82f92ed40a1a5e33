//! Shortens a run in which a real system fails, by delta debugging (Zeller and Hildebrandt, TSE
//! 2002).
//!
//! We drop some handlers or a fault, simulate the model again, and keep the result if the real
//! system fails in the same way. Dropping a step changes the terms and sequence numbers in later
//! messages, so a message is named by the handler that sent it and not by its content, as it is in
//! [`witness::shrink`].

use super::adapter::Adapter;
use super::execution::{Driver, Execution};
use super::failure::{Abort, FailureKind};
use super::script::{Script, Trigger};
use dedalus::program::{AffectedMessages, Fact, Fault, LocatedFact};
use dedalus::schedule::ScheduledStep;
use runs::EventLoop;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The maximum number of shorter runs that the real system has to take.
const MAX_ATTEMPTS: usize = 1000;

/// A script with what the real system did in it.
#[derive(Debug, Clone)]
pub struct DrivenRun {
    pub script: Script,
    pub execution: Execution,
}

/// The handler that has sent a message or set a timer, and its place among those of that handler
/// with the same addressee and relation.
type Origin = (usize, usize);

/// A handler in a form that survives the removal of others.
#[derive(Clone)]
struct Action {
    id: usize,
    /// Its first step, with the faults of all its steps.
    step: ScheduledStep,
    origin: Option<Origin>,
    is_start: bool,
}

/// Returns the actions in the first `chosen` steps of a script.
fn actions(script: &Script, chosen: usize) -> Vec<Action> {
    let mut in_flight: BTreeMap<LocatedFact, VecDeque<Origin>> = BTreeMap::new();
    let mut actions: Vec<Action> = Vec::new();
    let mut id = 0;
    let handlers = script.handlers.iter().take_while(|handler| handler.steps.end <= chosen);
    for (index, handler) in handlers.enumerate() {
        let node = handler.node;
        let steps = script.steps_of(handler);
        let mut step = steps[0].scheduled().with_waiting_loops(Vec::new());
        step.faults = steps.iter().flat_map(|step| step.faults.clone()).collect();
        let origin = step.deliver.first().and_then(|delivered| {
            let origins = in_flight.get_mut(&LocatedFact { node, fact: delivered.fact.clone() })?;
            let is_sender = |&(sender, _): &Origin| {
                delivered.from.is_none_or(|from| from == script.handlers[sender].node)
            };
            origins.remove(origins.iter().position(is_sender)?)
        });

        // A recovery is part of the action with the restart.
        if let Some(Trigger::Restart) = handler.triggers().next()
            && let Some(restart) = actions.last_mut()
        {
            restart.step.faults.extend(step.faults);
        } else {
            id = index;
            let is_start = matches!(handler.triggers().next(), Some(Trigger::Start));
            actions.push(Action { id, step, origin, is_start });
        }

        for timer in steps.iter().flat_map(|step| &step.cancelled) {
            in_flight.remove(&LocatedFact { node, fact: timer.clone() });
        }
        let mut earlier = Vec::from_iter(
            script.handlers[id..index].iter().flat_map(|handler| script.sent_by(handler)),
        );
        for (message, copies) in script.sent_by(handler) {
            let place = earlier.iter().filter(|(other, _)| is_alike(other, message)).count();
            in_flight.entry(message.clone()).or_default().extend((0..copies).map(|_| (id, place)));
            earlier.push((message, copies));
        }
    }
    actions
}

fn is_alike(a: &LocatedFact, b: &LocatedFact) -> bool {
    a.node == b.node && a.fact.relation == b.fact.relation
}

/// Takes those of the actions that are still possible.
fn perform(event_loop: &mut EventLoop<'_>, actions: &[Action]) {
    let mut sent: BTreeMap<usize, Vec<LocatedFact>> = BTreeMap::new();
    for Action { id, step, origin, is_start } in actions {
        let is_idle = *step == ScheduledStep::new(step.node, []);
        if is_idle && !is_start && event_loop.simulation().is_past_events(step.node) {
            continue;
        }

        let mut step = step.clone();
        if let Some((sender, place)) = origin {
            let original = LocatedFact { node: step.node, fact: step.deliver[0].fact.clone() };
            let mut alike = sent
                .get(sender)
                .into_iter()
                .flatten()
                .filter(|message| is_alike(message, &original));
            // Otherwise, another handler may have sent the very same message.
            if let Some(message) = alike.nth(*place) {
                step.deliver[0].fact = message.fact.clone();
            }
        }
        if let Some(original) = &step.input {
            let offers = event_loop.simulation().offers(step.node).unwrap_or_default();
            step.input = closest(offers, original).or(step.input);
        }

        let records = event_loop.handle(&step);
        sent.insert(*id, records.iter().flat_map(|record| record.sent.iter().cloned()).collect());
    }
}

/// Returns the offer of the same rule that differs in the fewest columns.
fn closest(offers: Vec<Fact>, original: &Fact) -> Option<Fact> {
    let distance =
        |offer: &Fact| offer.values.iter().zip(&original.values).filter(|(a, b)| a != b).count();
    offers.into_iter().filter(|offer| offer.relation == original.relation).min_by_key(distance)
}

/// Iterates over the ways to simplify some actions, the boldest first.
fn simplifications(actions: &[Action]) -> impl Iterator<Item = Vec<Action>> {
    let widths =
        std::iter::successors(Some(actions.len()), |&width| (width > 1).then(|| width.div_ceil(2)));
    let gaps = widths.flat_map(|width| {
        (0..actions.len()).step_by(width.max(1)).rev().map(move |start| start..start + width)
    });
    let shorter = gaps.map(|gap| {
        let kept = actions
            .iter()
            .enumerate()
            .filter(|(index, action)| action.is_start || !gap.contains(index));
        kept.map(|(_, action)| action.clone()).collect()
    });

    let faulty = (0..actions.len()).filter(|&index| !actions[index].step.faults.is_empty());
    let milder = faulty.flat_map(move |index| {
        simpler_steps(&actions[index]).map(move |action| {
            let mut actions = actions.to_vec();
            actions[index] = action;
            actions
        })
    });
    milder.chain(shorter)
}

/// Returns an action without its faults, with nothing but them, and with faults that do not depend
/// on the content of messages.
fn simpler_steps(action: &Action) -> [Action; 3] {
    let Action { step, .. } = action;
    let mut coarse = action.clone();
    for fault in &mut coarse.step.faults {
        if let Fault::Omission(_, affected)
        | Fault::Duplication(_, affected)
        | Fault::Crash(affected) = fault
        {
            *affected = AffectedMessages::All;
        }
    }
    let idle = ScheduledStep::new(step.node, []).with_faults(step.faults.clone());
    [
        Action { step: step.clone().with_faults(Vec::new()), ..*action },
        Action { step: idle, origin: None, ..*action },
        coarse,
    ]
}

/// What shrinking minimizes. It is also progress to leave one of the first `chosen` steps to the
/// rounds that finish the run.
fn size(script: &Script, chosen: usize) -> (usize, usize, usize) {
    let weight = |fault: &Fault| match fault {
        Fault::Omission(_, AffectedMessages::Only(_))
        | Fault::Duplication(_, AffectedMessages::Only(_))
        | Fault::Crash(AffectedMessages::Only(_)) => 2,
        _ => 1,
    };
    let faults = script.records.iter().flat_map(|step| &step.faults);
    (faults.map(weight).sum(), script.length(), chosen)
}

impl<A: Adapter> Driver<'_, A> {
    /// Executes a script, and cuts it off after the handler that fails.
    pub(crate) fn run_to_failure(
        &mut self,
        mut script: Script,
        seed: u64,
    ) -> Result<DrivenRun, Abort> {
        let execution = self.execute(&script, seed)?;
        if execution.failure_kind().is_some_and(|kind| !kind.is_eventual()) {
            script = self.scripter.prefix(&script, execution.handlers)?;
        }
        Ok(DrivenRun { script, execution })
    }

    /// Replaces a failing run by smaller ones, as long as it finds any. After an error, `best` is
    /// still a failing run.
    pub(super) fn shrink(&mut self, best: &mut DrivenRun, seed: u64) -> Result<(), Abort> {
        let kind = best.execution.failure_kind();
        let mut tried = BTreeSet::new();
        let mut best_chosen = best.script.stem_steps();
        'improved: loop {
            for actions in simplifications(&actions(&best.script, best_chosen)) {
                let mut event_loop = self.scripter.event_loop(best.script.records.len());
                perform(&mut event_loop, &actions);
                let chosen = event_loop.step_count();
                let run = if kind.is_some_and(FailureKind::is_eventual) {
                    event_loop.finish()
                } else {
                    event_loop.leave()
                };
                let script = self.scripter.script_of(&run)?;
                if size(&script, chosen) >= size(&best.script, best_chosen) {
                    continue;
                }
                if run.schedule == best.script.schedule() {
                    best_chosen = chosen;
                    continue 'improved;
                }
                if !tried.insert(run.schedule) {
                    continue;
                }

                // What only this run reports must not change how the others are judged.
                let reports = self.scope.reports.clone();
                let candidate = self.run_to_failure(script, seed);
                if self.scope.reports != reports {
                    self.assume(reports);
                    continue;
                }

                let candidate = candidate?;
                match candidate.execution.failure_kind() {
                    found if found == kind => {
                        let is_shorter = candidate.script.length() < best.script.length();
                        best_chosen =
                            if is_shorter { candidate.script.stem_steps() } else { chosen };
                        *best = candidate;
                        continue 'improved;
                    }
                    // Each further hang would take a whole timeout.
                    Some(FailureKind::Hang) => return Ok(()),
                    _ if tried.len() >= MAX_ATTEMPTS => return Ok(()),
                    _ => {}
                }
            }
            return Ok(());
        }
    }
}
