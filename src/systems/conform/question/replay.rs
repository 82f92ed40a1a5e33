//! Replays the runs of a search with the reference evaluator, and turns them into evidence.
//!
//! If the log has inputs, they replace the program's events. The search takes them from the log,
//! but the reference evaluator only knows events with a step number, such as `start(#a)@3`. Each
//! replay therefore uses a copy of the program with the events of its run.

use super::{ConformFailure, Conformance, ExplainingRun, LogViolation, NearMiss};
use crate::matching::{MatchedRun, MatchedStep};
use dedalus::program::{Fact, InitialFact, Program, Property, PropertyKind, RelationKind, When};
use dedalus::schedule::{Delivered, Schedule};
use dedalus::source::{FileId, Span};
use semantics::budget::Budget;
use semantics::eval::{StepResult, naive};
use semantics::log::{LogGuarantees, LoggedStep};
use semantics::snapshot::{VisibleNodes, located};
use semantics::violation::failing_step;
use semantics::{Simulation, StepError, StepRecord};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use verify::RuntimeFailure;
use verify::read::LOCATION_MARKER;

/// The reference evaluator derives all facts anew in each step, which takes quadratic time if nodes
/// accumulate facts. So once it has derived more than this many in total, it stops after the next
/// large step.
const MAX_REPLAYED_FACTS: usize = 100_000;

/// A step is large if it derives more facts than this.
const SMALL_STEP_FACTS: usize = 64;

/// A program and the log that it should explain.
pub(super) struct LogProblem<'a> {
    /// If the log has inputs, this has no events, and its `may` rules have no limits.
    pub program: Program,
    /// The logged events that are part of the initial state (see [`remove_events`]).
    pub initial_events: Vec<InitialFact>,
    pub log: &'a [LoggedStep],
    pub guarantees: LogGuarantees,
    pub budget: &'a Budget,
}

impl<'a> LogProblem<'a> {
    pub(super) fn new(
        program: &Program,
        log: &'a [LoggedStep],
        guarantees: LogGuarantees,
        budget: &'a Budget,
    ) -> Self {
        let mut program = program.clone();
        let disconnects = log.iter().filter(|step| step.disconnected.is_some()).count();
        program.faults.disconnects = program.faults.disconnects.saturating_add(disconnects as u32);

        let mut initial_events = Vec::new();
        if guarantees.has_inputs {
            initial_events = remove_events(&mut program, log);
            for rule in &mut program.environment.inputs {
                rule.limit = None;
            }
        }
        LogProblem { program, initial_events, log, guarantees, budget }
    }

    /// Replays a run that explains the whole log.
    pub(super) fn replay(&self, run: &MatchedRun) -> Result<ExplainingRun, StepError> {
        let program = self.program_with_events(run);
        self.replay_steps(run, &mut self.simulation(&program))
    }

    /// Replays a run, and returns [`Conformance::Violated`] at `blamed_step` if a property is
    /// violated right before or after the run's *rejected step*: the final step, which the search
    /// tried but did not take.
    pub(super) fn replay_violation(
        &self,
        blamed_step: usize,
        run: &MatchedRun,
    ) -> Result<Option<Conformance>, StepError> {
        let program = self.program_with_events(run);
        let mut simulation = self.simulation(&program);
        for step in &run.steps {
            self.replay_step(step, &mut simulation)?;
        }

        let mut length = run.steps.len();
        let mut violated = violated_invariant(&mut simulation, None)?;
        if violated.is_none()
            && let Some(step) = &run.rejected
        {
            let record = self.replay_step(step, &mut simulation)?;
            violated = violated_invariant(&mut simulation, Some(&record))?;
            length += 1;
        }

        let Some((property, facts)) = violated else { return Ok(None) };
        let run = self.explanation(&program, run.all_steps().take(length), length);
        Ok(Some(Conformance::Violated {
            logged: blamed_step,
            violation: LogViolation { property, facts, run },
        }))
    }

    /// Returns the runtime error of a run, if the reference evaluator confirms it.
    pub(super) fn replay_failure(&self, run: &MatchedRun) -> Option<Box<ConformFailure>> {
        let program = self.program_with_events(run);
        let evaluated_steps = 0;
        let ExplainingRun { mut schedule, instance, logged, .. } =
            self.explanation(&program, run.all_steps(), evaluated_steps);
        let failing = match failing_step(&program, &schedule) {
            Some(failing) => failing,
            None => {
                // The snapshot before the last step anticipates its events, so an observer rule may
                // fail there and nowhere else.
                schedule.stem.pop();
                failing_step(&program, &schedule)?
            }
        };
        if failing.why.bound().is_some() {
            return None;
        }
        let (StepError::Eval(error) | StepError::Observe(error)) = failing.why else {
            return None;
        };

        schedule.stem.truncate(failing.index + 1);
        let last_step = schedule.stem.len().checked_sub(1);
        let logged = last_step.and_then(|index| logged[index]);
        let report = RuntimeFailure { error: error.into(), schedule };
        Some(Box::new(ConformFailure { report, program, instance, logged }))
    }

    /// Replays each run, and compares its rejected step with the log. Runs that are spurious or
    /// reach a limit are left out.
    pub(super) fn replay_near_misses(&self, runs: &[MatchedRun]) -> Vec<NearMiss> {
        runs.iter().filter_map(|run| self.replay_near_miss(run)).collect()
    }

    fn replay_near_miss(&self, run: &MatchedRun) -> Option<NearMiss> {
        let rejected = run.rejected.as_ref()?;
        let logged = &self.log[rejected.log_index?];
        let program = self.program_with_events(run);
        let mut simulation = self.simulation(&program);
        let before = self.replay_steps(run, &mut simulation).ok()?;

        let available = simulation.in_flight_to(rejected.step.node);
        let as_written = |message: &Delivered| program.as_written(&message.fact);
        let mut absent = absent_messages(&rejected.step.deliver, &available);
        let mut in_flight = BTreeSet::from_iter(available.iter().filter_map(as_written));
        // What is further back on a connection is no closer to arriving than what is not sent.
        if program.connections().is_some() {
            absent = absent.iter().filter_map(|fact| program.as_written(fact)).collect();
            in_flight.retain(|fact| !absent.contains(fact));
        }

        let step = simulation.deliver(&rejected.step);
        let mut unsent = BTreeSet::new();
        let mut unlogged = BTreeSet::new();
        let mut state = None;
        if let Ok(record) = &step {
            state = logged.state.after(record, &mut self.evaluator()).ok();
            unsent = logged.unsent(record, &program);
            unlogged = logged.unlogged(record, &self.program, self.guarantees);
        }

        let carried = run.carried.clone();
        Some(NearMiss { before, carried, in_flight, absent, step, unsent, unlogged, state })
    }

    fn evaluator(&self) -> naive::Naive<'_> {
        naive::Naive::within(&self.program, self.budget.after_interrupt())
    }

    fn simulation<'p>(&self, program: &'p Program) -> Simulation<'p> {
        Simulation::new(program, &self.budget.after_interrupt())
    }

    /// Replays a run without its rejected step.
    fn replay_steps(
        &self,
        run: &MatchedRun,
        simulation: &mut Simulation<'_>,
    ) -> Result<ExplainingRun, StepError> {
        let mut evaluated = 0;
        let mut total_facts = 0;
        for step in &run.steps {
            let facts = self.replay_step(step, simulation)?.derived.len();
            evaluated += 1;
            total_facts += facts;
            if facts > SMALL_STEP_FACTS && total_facts > MAX_REPLAYED_FACTS {
                tracing::info!(evaluated, "the replay is too costly: checking only deliveries");
                break;
            }
        }

        // For the remaining steps, we trust the search about what is sent, and check only that the
        // deliveries are possible. Stored facts then matter only to the rejected step, so we supply
        // `run.carried` as the result of the same node's preceding step.
        let before_rejected = run.rejected.as_ref().and_then(|rejected| {
            run.steps.iter().rposition(|earlier| earlier.step.node == rejected.step.node)
        });
        for (index, MatchedStep { step, sent, .. }) in run.steps.iter().enumerate().skip(evaluated)
        {
            let next =
                if Some(index) == before_rejected { run.carried.clone() } else { BTreeSet::new() };
            let result = StepResult { derived: BTreeSet::new(), next, sent: sent.clone() };
            simulation.deliver_with(step, result)?;
        }
        Ok(self.explanation(simulation.program(), run.steps.iter(), evaluated))
    }

    /// Takes a step with the reference evaluator, and checks it against the log.
    fn replay_step(
        &self,
        matched: &MatchedStep,
        simulation: &mut Simulation<'_>,
    ) -> Result<StepRecord, StepError> {
        let record = simulation.deliver(&matched.step)?;
        if let Some(index) = matched.log_index {
            let logged = &self.log[index];
            let state =
                logged.state.after(&record, &mut self.evaluator()).map_err(StepError::Eval)?;
            let agrees = state == logged.state
                && logged.is_shown_by(&record, simulation.program(), self.guarantees);
            assert!(agrees, "internal error: a step is not as the log says: {record:?}");
        }
        Ok(record)
    }

    /// Returns the program with the events of the log, at the steps at which they arrive in a run.
    fn program_with_events(&self, run: &MatchedRun) -> Program {
        let mut program = self.program.clone();
        let mut steps_taken = vec![0; program.nodes.len()];
        for MatchedStep { step, log_index, .. } in run.all_steps() {
            steps_taken[step.node] += 1;
            let Some(index) = *log_index else { continue };
            for fact in logged_events(&self.program, &self.log[index]) {
                program.facts.push(InitialFact {
                    node: step.node,
                    when: When::Step(steps_taken[step.node]),
                    fact: fact.clone(),
                    span: Span::new(FileId(0), 0, 0),
                });
            }
        }

        // Snapshots still anticipate the initial events of nodes that have not started.
        let pending = self.initial_events.iter().filter(|event| steps_taken[event.node] == 0);
        program.facts.extend(pending.cloned());
        program.facts.sort();
        program
    }

    fn explanation<'s>(
        &self,
        program: &Program,
        steps: impl Iterator<Item = &'s MatchedStep>,
        evaluated: usize,
    ) -> ExplainingRun {
        let (stem, logged) = steps.map(|matched| (matched.step.clone(), matched.log_index)).unzip();
        let instance = if self.guarantees.has_inputs { Some(instance_text(program)) } else { None };
        ExplainingRun { schedule: Schedule::without_loop(stem), instance, logged, evaluated }
    }
}

/// Removes the scheduled events from a program, and returns the logged events that belong to the
/// initial state. These are all events of a node's first logged step, if the program schedules one
/// of them `@1`.
fn remove_events(program: &mut Program, log: &[LoggedStep]) -> Vec<InitialFact> {
    let (scheduled, remaining): (Vec<_>, Vec<_>) = std::mem::take(&mut program.facts)
        .into_iter()
        .partition(|given| is_event(program, &given.fact) && given.when != When::Always);
    program.facts = remaining;

    let mut initial_events = Vec::new();
    for event in scheduled {
        if event.when == When::Step(1)
            && let Some(first_step) = log.iter().find(|step| step.node == event.node)
            && first_step.input.contains(&event.fact)
        {
            for fact in logged_events(program, first_step) {
                initial_events.push(InitialFact { fact: fact.clone(), ..event });
            }
        }
    }
    initial_events.sort();
    initial_events.dedup();
    initial_events
}

fn is_event(program: &Program, fact: &Fact) -> bool {
    program.relation(fact.relation).kind == RelationKind::Event
}

fn logged_events<'s>(program: &Program, step: &'s LoggedStep) -> impl Iterator<Item = &'s Fact> {
    step.input.iter().filter(|fact| is_event(program, fact))
}

/// Returns the `wanted` messages of which too few copies are `available`.
fn absent_messages(wanted: &[Delivered], available: &[Delivered]) -> BTreeSet<Fact> {
    let copies = |messages: &[Delivered], fact: &Fact| -> u64 {
        messages.iter().filter(|message| message.fact == *fact).map(|message| message.copies).sum()
    };
    let facts = wanted.iter().map(|message| &message.fact);
    facts.filter(|fact| copies(available, fact) < copies(wanted, fact)).cloned().collect()
}

/// Returns the first invariant that the current snapshot or `last_step` violates, with the
/// offending facts as text.
fn violated_invariant(
    simulation: &mut Simulation<'_>,
    last_step: Option<&StepRecord>,
) -> Result<Option<(Property, Vec<String>)>, StepError> {
    let program = simulation.program();
    let mut facts = BTreeSet::new();
    if program.has_global_invariants() {
        facts = simulation
            .whole_snapshot(VisibleNodes::All)
            .map_err(StepError::Observe)?
            .unwrap_or_default();
        facts.retain(|fact| program.is_observer(fact.relation));
    }
    if let Some(step) = last_step {
        facts.extend(step.derived.iter().map(|fact| located(program, step.node, fact)));
    }

    for &property in &program.properties {
        if property.kind != PropertyKind::Never {
            continue;
        }
        let offending: Vec<String> = naive::of_relation(&facts, property.relation)
            .map(|fact| program.show_global_fact(fact))
            .collect();
        if !offending.is_empty() {
            return Ok(Some((property, offending)));
        }
    }
    Ok(None)
}

/// Returns the network and the input facts of a program, as a text for `--instance`.
fn instance_text(program: &Program) -> String {
    let nodes = program.node_names().join(", ");
    let mut text = format!("nodes {nodes};");
    for given in &program.facts {
        let relation = program.relation(given.fact.relation);
        let is_input = relation.is_edb() && !relation.builtin && relation.name != LOCATION_MARKER;
        if !is_input {
            continue;
        }
        let when = match given.when {
            When::Step(step) => format!("@{step}"),
            // The source gave this fact `@1` and persisted it, which normalization made static.
            When::Always if relation.normalised => "@1".to_string(),
            When::Always => String::new(),
        };
        let _ = write!(text, " {}{when};", program.show_fact(given.node, &given.fact));
    }
    text
}
