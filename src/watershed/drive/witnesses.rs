//! Turns a given run, such as a counterexample of `check`, into one that real code can take.
//!
//! In the model, a node can receive a batch, or be interrupted between two idle steps. We split
//! batches and let each handler finish, and then check that the model still shows what the witness
//! claims. If it does not, the witness needs something that an adapter cannot do.

use super::failure::Abort;
use super::script::{Script, Scripter, without_timely};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{AffectedMessages, Fault, LocatedFact, Program, Property};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::replay::{check_claim, check_lasso};
use semantics::simulate::{Simulation, StepRecord};
use witness::run::EventLoop;

/// What the model does in a given run.
#[derive(Debug, Clone)]
pub enum Claim {
    /// The run is possible, and its loop is fair.
    Possible,
    Violates(Property),
    /// A fact becomes permanently true, or does not.
    Outcome(LocatedFact, bool),
}

/// A step of a given run, with what tells its own effects from those of earlier steps.
struct GivenStep {
    record: StepRecord,
    /// What the node would have sent anyway, because it had not finished its previous handler.
    leftovers: Vec<LocatedFact>,
    /// Whether it had not finished that handler.
    was_busy: bool,
}

impl GivenStep {
    fn is_interrupting(&self) -> bool {
        self.was_busy && (self.record.input.is_some() || !self.record.delivered.is_empty())
    }
}

impl Scripter<'_> {
    /// Returns the script for a run of `original`, which is the model before it was made `serial`.
    pub fn script_for_claim(
        &self,
        original: &Program,
        schedule: &Schedule,
        claim: &Claim,
    ) -> Result<Script, Abort> {
        let steps = self.examine(original, schedule)?;
        let (stem, cycle) = steps.split_at(schedule.stem.len());
        let starts = Vec::from_iter(original.node_ids().map(|node| ScheduledStep::new(node, [])));
        let stem = handlers(original, starts.clone(), stem);
        let mut cycle = handlers(original, Vec::new(), cycle);
        if !schedule.cycle.is_empty() {
            let is_running =
                |idle: &ScheduledStep| schedule.cycle.iter().any(|step| step.node == idle.node);
            cycle.extend(starts.into_iter().filter(is_running));
        }

        // Finishing the handlers early can move work out of the first iteration of the loop.
        for unrolled in [&[][..], &cycle] {
            let mut event_loop = self.event_loop(usize::MAX);
            let has_stem = follow(&mut event_loop, &stem) && follow(&mut event_loop, unrolled);
            let loop_start = event_loop.step_count();
            let is_possible = has_stem && follow(&mut event_loop, &cycle);

            let mut run = event_loop.leave();
            self.check_end(&run)?;
            run.schedule.cycle = run.schedule.stem.split_off(loop_start);
            let script = self.script(&run.schedule)?;
            if is_possible && self.shows(&script, claim) {
                return Ok(script);
            }
        }
        self.budget.check().map_err(Abort::Limit)?;
        Err(refusal(original, &steps).into())
    }

    fn examine(&self, original: &Program, schedule: &Schedule) -> Result<Vec<GivenStep>, Abort> {
        let mut simulation = Simulation::memoizing(original, self.budget);
        let mut steps = Vec::new();
        for (index, step) in schedule.steps().enumerate() {
            let node = step.node;
            let was_busy = simulation.is_busy(node);

            let saved = simulation.save();
            let idle = simulation.deliver(&ScheduledStep::new(node, [])).unwrap_or_default();
            simulation.rewind(saved);
            let record = self.take(&mut simulation, step, index)?;
            steps.push(GivenStep { record, leftovers: idle.sent.into_iter().collect(), was_busy });
        }
        Ok(steps)
    }

    fn shows(&self, script: &Script, claim: &Claim) -> bool {
        let program = &without_timely(&self.model.program);
        let schedule = &script.schedule();
        match claim {
            Claim::Possible => {
                schedule.cycle.is_empty() || check_lasso(program, schedule, self.budget).is_ok()
            }
            Claim::Violates(property) => script.violates(program, property, self.budget),
            Claim::Outcome(fact, holds) => {
                check_claim(program, schedule, fact, *holds, self.budget).is_ok()
            }
        }
    }
}

/// Appends the first step of each handler in a part of a run, with the faults of that handler.
fn handlers(
    program: &Program,
    mut handlers: Vec<ScheduledStep>,
    steps: &[GivenStep],
) -> Vec<ScheduledStep> {
    for GivenStep { record, leftovers, was_busy } in steps {
        let node = record.node;
        let idle = ScheduledStep::new(node, []);
        let mut previous = handlers.iter().rposition(|handler| handler.node == node);
        // Idle steps are implied, except for those that lead to an event.
        let awaits_event = !was_busy
            && (2..=program.last_event(node)).contains(&record.step)
            && record.scheduled().with_faults(Vec::new()) == idle;
        if awaits_event {
            previous = Some(handlers.len());
            handlers.push(idle.clone());
        }

        let count = handlers.len();
        for delivered in &record.delivered {
            let single = ScheduledStep::new(node, [Delivered { copies: 1, ..delivered.clone() }]);
            handlers.extend((0..delivered.copies).map(|_| single.clone()));
        }
        handlers.extend(record.input.clone().map(|offer| idle.clone().with_input(Some(offer))));

        for fault in &record.faults {
            let affects = |message: &&LocatedFact| {
                message.node != node && (fault.loses(message) || fault.duplicates(message))
            };
            let affected = Vec::from_iter(record.sent.iter().filter(affects).cloned());
            match fault {
                // As a handler of its own, it is the one that gets the faults of the recovery.
                Fault::Restart => {
                    handlers.push(idle.clone().with_faults(vec![Fault::Restart]));
                    continue;
                }
                Fault::Omission(..) | Fault::Duplication(..) if affected.is_empty() => continue,
                _ => {}
            }
            let is_earlier =
                !affected.is_empty() && affected.iter().all(|message| leftovers.contains(message));
            let index = match previous {
                Some(previous) if is_earlier && (handlers.len() == count || !fault.is_crash()) => {
                    previous
                }
                _ if handlers.len() > count => handlers.len() - 1,
                _ => {
                    handlers.push(idle.clone());
                    count
                }
            };
            handlers[index].faults.push(restricted(fault, affected));
        }
    }
    handlers
}

/// Lets a fault name its messages, so that it finds them in whichever step sends them.
fn restricted(fault: &Fault, messages: Vec<LocatedFact>) -> Fault {
    match *fault {
        Fault::Omission(to, _) => Fault::Omission(to, AffectedMessages::Only(messages)),
        Fault::Duplication(to, _) => Fault::Duplication(to, AffectedMessages::Only(messages)),
        Fault::Crash(_) => Fault::Crash(AffectedMessages::Only(messages)),
        Fault::Restart => Fault::Restart,
    }
}

/// Returns whether all handlers were possible, with all their faults.
fn follow(event_loop: &mut EventLoop<'_>, handlers: &[ScheduledStep]) -> bool {
    handlers.iter().all(|step| {
        let records = event_loop.handle(step);
        !records.is_empty()
            && records.iter().flat_map(|record| &record.faults).count() == step.faults.len()
    })
}

fn refusal(program: &Program, steps: &[GivenStep]) -> Diagnostic {
    let is_batch = |step: &GivenStep| {
        step.record.delivered.iter().map(|delivered| delivered.copies).sum::<u64>() > 1
    };
    let place = |index: usize| {
        format!("in step {}, {}", index + 1, program.show_node(steps[index].record.node))
    };
    if let Some(index) = steps.iter().position(is_batch) {
        let message =
            format!("this run needs a batch: {} receives several messages at once", place(index));
        return Diagnostic::new(codes::UNDRIVABLE, message).help(
            "an adapter gets one message at a time, so declare `serial;` and run `check` again",
        );
    }

    let mut message = "this run needs something to happen in the middle of a handler".to_string();
    if let Some(index) = steps.iter().rposition(GivenStep::is_interrupting) {
        message += &format!(": {} has not finished its earlier work", place(index));
    }
    let help = "if real code can pause there, give the rest of the work to a `must` rule or \
        a `timer`, and write events with `may` instead of `@1`";
    Diagnostic::new(codes::UNDRIVABLE, message).help(help)
}
