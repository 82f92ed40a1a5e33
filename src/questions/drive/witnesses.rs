//! Turns a given run, such as a counterexample of `check`, into one that real code can take.
//!
//! In the model, a node can receive a batch, or be interrupted between two idle steps. We split
//! batches and let each handler finish, and then check that the model still shows what the witness
//! claims. If it does not, the witness needs something that an adapter cannot do.

use super::failure::Abort;
use super::script::{Script, Scripter, has_event, without_timely};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{AffectedMessages, Fault, LocatedFact, Program, Property};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use runs::{EventLoop, MAX_STEPS_PER_HANDLER};
use semantics::replay::{check_claim, check_lasso};
use semantics::simulate::{Simulation, StepRecord};

/// What the model does in a given run.
#[derive(Debug, Clone)]
pub(super) enum Claim {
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
    pub(crate) fn script_for_claim(
        &self,
        original: &Program,
        schedule: &Schedule,
        claim: &Claim,
    ) -> Result<Script, Abort> {
        if let Some(schedule) = self.as_handlers(schedule) {
            let script = self.script(&schedule)?;
            if self.shows(&script, claim) {
                return Ok(script);
            }
        }

        let steps = self.examine(original, schedule)?;
        let (stem, cycle) = steps.split_at(schedule.stem.len());
        let starts = Vec::from_iter(original.node_ids().map(|node| ScheduledStep::new(node, [])));
        let stem = handlers(starts.clone(), stem);
        let mut cycle = handlers(Vec::new(), cycle);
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
            let is_same_run = match claim {
                Claim::Possible => keeps_events(original, &steps, &script),
                Claim::Outcome(..) => self.keeps_choices(original, schedule, &script),
                Claim::Violates(_) => true,
            };
            if is_possible && is_same_run && self.shows(&script, claim) {
                return Ok(script);
            }
        }
        self.budget.check().map_err(Abort::Limit)?;
        Err(refusal(original, &steps).into())
    }

    /// Returns a run with its last handler completed, if real code can take it as it is. That holds
    /// for those that `drive` has saved.
    fn as_handlers(&self, schedule: &Schedule) -> Option<Schedule> {
        let program = &self.model.program;
        let mut simulation = Simulation::memoizing(program, self.budget);
        let mut unstarted = program.node_ids();
        let mut busy = None;
        for (index, step) in schedule.steps().enumerate() {
            let is_idle = step.input.is_none() && step.deliver.is_empty();
            let due = busy.or_else(|| unstarted.next());
            let is_in_turn = due.is_none_or(|node| node == step.node && is_idle);
            // The loop must repeat neither a start nor half a handler.
            let crosses_into_loop = due.is_some() && index == schedule.stem.len();
            let restarts_halfway =
                step.faults.contains(&Fault::Restart) && leaves_work(&mut simulation, step);
            if !is_in_turn
                || crosses_into_loop
                || restarts_halfway
                || simulation.deliver(step).is_err()
            {
                return None;
            }
            busy = simulation.is_busy(step.node).then_some(step.node);
        }

        let mut completed = schedule.clone();
        if let Some(node) = busy
            && schedule.cycle.is_empty()
        {
            let idle = ScheduledStep::new(node, []);
            for _ in 0..MAX_STEPS_PER_HANDLER {
                simulation.deliver(&idle).ok()?;
                completed.stem.push(idle.clone());
                if !simulation.is_busy(node) {
                    busy = None;
                    break;
                }
            }
        }
        (unstarted.next().is_none() && busy.is_none()).then_some(completed)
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

    /// With a `choice`, one fact does not make a divergence, so the whole outcome must stay.
    fn keeps_choices(&self, original: &Program, given: &Schedule, script: &Script) -> bool {
        let relations = [&original.outputs[..], &original.choices].concat();
        let program = without_timely(original);
        let outcome = |schedule: &Schedule| {
            Some(check_lasso(&program, schedule, self.budget).ok()?.ultimate_of(&relations))
        };
        original.choices.is_empty() || outcome(given) == outcome(&script.schedule())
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

/// Whether a node would still be busy after a step without its faults.
fn leaves_work(simulation: &mut Simulation<'_>, step: &ScheduledStep) -> bool {
    let saved = simulation.save();
    let is_possible = simulation.deliver(&step.clone().with_faults(Vec::new())).is_ok();
    let is_busy = is_possible && simulation.is_busy(step.node);
    simulation.rewind(saved);
    is_busy
}

/// Appends the first step of each handler in a part of a run, with the faults of that handler.
fn handlers(mut handlers: Vec<ScheduledStep>, steps: &[GivenStep]) -> Vec<ScheduledStep> {
    for GivenStep { record, leftovers, was_busy } in steps {
        let node = record.node;
        let idle = ScheduledStep::new(node, []);
        let previous = handlers.iter().rposition(|handler| handler.node == node);
        let count = handlers.len();

        // An idle step of its own can record history, or lead to an event.
        let is_idle = record.input.is_none() && record.delivered.is_empty();
        if is_idle && !was_busy && record.step > 1 && !record.faults.contains(&Fault::Restart) {
            handlers.push(idle.clone());
        }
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

/// Whether the events with `@step` keep their places among what else happens to each node.
fn keeps_events(program: &Program, given: &[GivenStep], script: &Script) -> bool {
    // The step of an event, or `None` for an arrival, a restart or a crash.
    let happenings = |record: &StepRecord| {
        let has_event = has_event(program, record.node, record.step);
        let copies =
            record.delivered.iter().map(|delivered| delivered.copies as usize).sum::<usize>();
        let ends_node = record.crashes() || record.faults.contains(&Fault::Restart);
        let others = copies + usize::from(record.input.is_some()) + usize::from(ends_node);
        has_event.then_some(Some(record.step)).into_iter().chain(std::iter::repeat_n(None, others))
    };
    program.node_ids().all(|node| {
        let is_own = |record: &&StepRecord| record.node == node;
        let before = given.iter().map(|step| &step.record).filter(is_own).flat_map(happenings);
        let after = script.records.iter().filter(is_own).flat_map(happenings);
        before.zip(after).all(|(before, after)| before == after)
    })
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
            "an adapter gets one message at a time, so declare `serial;` and run `check` again, \
            or select another claim with `--property`",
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
