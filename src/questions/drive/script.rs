//! Groups the steps of a run into handlers, which are what real code can be asked to do.
//!
//! The run must come from an [`EventLoop`], in which a node finishes its work before anything else
//! happens.

use super::failure::Abort;
use crate::Error;
use crate::replay::{ReplayStop, stop_reason};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{
    Fact, Fault, LocatedFact, NodeId, Program, Property, RelationId, RelationKind, RuleKind,
    SendKey, When,
};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use explorer::eval::fast_simulator;
use runs::{EventLoop, MAX_STEPS_PER_HANDLER, SendOrder, SimulatedRun, SimulationEnd};
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep as _, StepResult};
use semantics::facts::{FactSet, SortedFacts as _};
use semantics::replay::ImpossibleStep;
use semantics::simulate::{Simulation, Simulator, StepRecord};
use semantics::violation::violating_part_in;
use std::collections::BTreeSet;
use std::ops::Range;
use verify::RuntimeFailure;
use verify::read::Model;

/// A random run that has no fair loop after this many steps for each node ends without one.
const MAX_STEPS_PER_NODE: usize = 250;

/// The reason for a request to the adapter.
#[derive(Debug, Clone)]
pub enum Trigger {
    Start,
    Restart,
    /// The offer of a `may` or `must` rule.
    Offer(Fact),
    /// A fact such as `go()@1`.
    Event(Fact),
    Timer(Fact),
    Message(Delivered),
}

/// Consecutive steps of one node, after which it has nothing left to do.
#[derive(Debug, Clone)]
pub struct Handler {
    pub node: NodeId,
    /// Indices into [`Script::records`].
    pub steps: Range<usize>,
    /// Usually one, but more if an event with `@step` comes before the node has finished.
    pub phases: Vec<Phase>,
    /// What it sends, without the timers.
    pub messages: Vec<Outgoing>,
}

impl Handler {
    pub fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        self.phases.iter().flat_map(|phase| &phase.triggers)
    }
}

/// A step with triggers, and those after it that have none.
#[derive(Debug, Clone, Default)]
pub struct Phase {
    /// All of these belong to one step of the model, so no property looks between them.
    pub triggers: Vec<Trigger>,
    /// The local step with which the next phase begins, if there is one.
    pub end: Option<u64>,
    /// The facts of event relations in its steps.
    pub events: Vec<Fact>,
    /// Whether it has an idle step, after which snapshots no longer show these.
    pub ends_idle: bool,
    /// The facts of the model's node afterward, before any restart.
    pub state: FactSet,
}

/// Returns the model's facts of a relation after some phases, or for an event, during them.
pub(super) fn facts_after(program: &Program, phases: &[Phase], relation: RelationId) -> Vec<Fact> {
    if program.is_event(relation) {
        let events = phases.iter().flat_map(|phase| &phase.events);
        program.join_cells(events.filter(|fact| fact.relation == relation))
    } else {
        phases[phases.len() - 1].state.of_relation(relation).cloned().collect()
    }
}

/// A message that the model sends in a handler.
#[derive(Debug, Clone)]
pub struct Outgoing {
    pub message: LocatedFact,
    /// How many copies the faults leave.
    pub copies: u64,
    /// The local step that sends it.
    pub step: u64,
}

impl Outgoing {
    /// Returns whether the model sends it before another message of its handler, and the network
    /// keeps that order. A causal one does so even for different addressees.
    pub(crate) fn must_precede(&self, other: &Outgoing, program: &Program) -> bool {
        let facts = [&self.message.fact, &other.message.fact];
        if share_channel(program, &self.message, &other.message) {
            let [key, other_key] = facts.map(|fact| program.send_key(fact));
            self.step < other.step
                || (self.step == other.step && SendKey::is_before(key, other_key))
        } else {
            self.step < other.step && facts.iter().all(|fact| program.is_causal(fact.relation))
        }
    }
}

/// Returns whether two messages of one sender travel on the same ordered channel.
pub(super) fn share_channel(program: &Program, a: &LocatedFact, b: &LocatedFact) -> bool {
    let [first, second] = [a, b].map(|message| program.connection(message.fact.relation));
    a.node == b.node && first.is_some() && first == second
}

/// A run that real code can follow.
#[derive(Debug, Clone)]
pub struct Script {
    pub records: Vec<StepRecord>,
    pub handlers: Vec<Handler>,
    /// The number of handlers before the fair loop, or of all if there is none.
    pub stem: usize,
}

impl Script {
    pub fn has_loop(&self) -> bool {
        self.stem < self.handlers.len()
    }

    /// Returns whether the loop, if there is one, never calls a real node.
    pub(crate) fn ends_at_rest(&self) -> bool {
        self.handlers[self.stem..].iter().flat_map(Handler::triggers).next().is_none()
    }

    /// Returns the number of steps before the loop.
    pub fn stem_steps(&self) -> usize {
        self.handlers.get(self.stem).map_or(self.records.len(), |first| first.steps.start)
    }

    pub fn schedule(&self) -> Schedule {
        let mut stem = Vec::from_iter(self.records.iter().map(StepRecord::scheduled));
        let cycle = stem.split_off(self.stem_steps());
        Schedule { stem, cycle }
    }

    /// Like [`Self::schedule`], with an idle step after each handler. A real node reports its new
    /// state at once, whereas the model's local properties and history see it only in the next
    /// step.
    fn schedule_with_idle_steps(&self, program: &Program) -> Schedule {
        let steps_of = |handler: &Handler| {
            let mut steps =
                Vec::from_iter(self.steps_of(handler).iter().map(StepRecord::scheduled));
            let last = &self.records[handler.steps.end - 1];
            let crash_loses_message = last.crashes()
                && last
                    .sent
                    .iter()
                    .any(|sent| program.is_message(sent.fact.relation) && last.copies(sent) == 0);
            if crash_loses_message || self.would_move_event(program, handler) {
                return steps;
            }

            let mut idle = ScheduledStep::new(handler.node, []);
            for step in &mut steps {
                idle.faults.extend(
                    step.faults
                        .extract_if(.., |fault| matches!(fault, Fault::Restart | Fault::Crash(_))),
                );
            }
            steps.push(idle);
            steps
        };
        let (stem, cycle) = self.handlers.split_at(self.stem);
        Schedule {
            stem: stem.iter().flat_map(steps_of).collect(),
            cycle: cycle.iter().flat_map(steps_of).collect(),
        }
    }

    /// Whether a further step after a handler would move an event ahead of what its node does next.
    fn would_move_event(&self, program: &Program, handler: &Handler) -> bool {
        let StepRecord { node, step, .. } = self.records[handler.steps.end - 1];
        let goes_on = self.records[handler.steps.end..].iter().any(|later| later.node == node);
        if goes_on { step < program.last_event(node) } else { has_event(program, node, step + 1) }
    }

    /// Returns whether the model violates a property in this run, according to the reference
    /// evaluator.
    pub fn violates(&self, program: &Program, property: &Property, budget: &Budget) -> bool {
        self.violates_in(&mut Simulation::new(&without_timely(program), budget), property)
    }

    /// The same in any simulation of a program [without `timely`](without_timely).
    pub(crate) fn violates_in(&self, simulation: &mut Simulation<'_>, property: &Property) -> bool {
        let schedules = [self.schedule(), self.schedule_with_idle_steps(simulation.program())];
        schedules.iter().any(|schedule| {
            simulation.reset();
            matches!(violating_part_in(simulation, schedule, property), Ok(Some(_)))
        })
    }

    /// Returns the relations, other than events, that have facts in the later steps of some
    /// handler, but never after one.
    pub fn transient(&self, program: &Program) -> BTreeSet<RelationId> {
        let later_steps = self.handlers.iter().flat_map(|handler| &self.steps_of(handler)[1..]);
        let mut relations = BTreeSet::from_iter(
            later_steps.flat_map(|step| &step.derived).map(|fact| fact.relation),
        );
        relations.retain(|&relation| {
            let mut phases = self.handlers.iter().flat_map(|handler| &handler.phases);
            !program.is_event(relation)
                && phases.all(|phase| phase.state.of_relation(relation).next().is_none())
        });
        relations
    }

    pub fn steps_of(&self, handler: &Handler) -> &[StepRecord] {
        &self.records[handler.steps.clone()]
    }

    /// Iterates over the messages and timers of a handler, each with its number of copies.
    pub(crate) fn sent_by(&self, handler: &Handler) -> impl Iterator<Item = (&LocatedFact, u64)> {
        self.steps_of(handler)
            .iter()
            .flat_map(|step| step.sent.iter().map(|message| (message, step.copies(message))))
    }

    /// Returns the number of inputs, timers, messages and restarts.
    pub fn length(&self) -> usize {
        let triggers = self.handlers.iter().flat_map(Handler::triggers);
        triggers.filter(|trigger| !matches!(trigger, Trigger::Start)).count()
    }

    /// Iterates over the handlers, and repeats those of the loop forever.
    pub fn unrolled(&self) -> impl Iterator<Item = &Handler> {
        let (stem, cycle) = self.handlers.split_at(self.stem);
        stem.iter().chain(cycle.iter().cycle())
    }
}

/// Simulates the model. It remembers the results of steps until it is told to
/// [forget](Self::forget) them.
pub(super) struct Scripter<'m> {
    pub model: &'m Model,
    pub budget: &'m Budget,
    /// What the real system has shown of the order in which it sends.
    pub send_order: SendOrder,
    pub simulator: Simulator,
}

impl<'m> Scripter<'m> {
    pub(super) fn new(model: &'m Model, budget: &'m Budget) -> Self {
        Scripter { model, budget, send_order: SendOrder::new(), simulator: fast_simulator() }
    }

    /// Frees the memory of earlier runs.
    pub(super) fn forget(&mut self) {
        *self = Scripter::new(self.model, self.budget);
    }

    /// Starts a run that has room for `given_steps` steps, and for its own after them.
    pub(super) fn event_loop(&self, given_steps: usize) -> EventLoop<'m> {
        let program = &self.model.program;
        let max_transitions = given_steps.saturating_add(MAX_STEPS_PER_NODE * program.nodes.len());
        let budget = Budget { max_transitions, ..self.budget.clone() };
        EventLoop::new(&self.simulator, program, &self.send_order, &budget)
    }

    /// Fails if a run has ended with a mistake in the model, or at one of the user's limits.
    pub(super) fn check_end(&self, run: &SimulatedRun) -> Result<(), Abort> {
        match &run.end {
            SimulationEnd::Closed(_)
            | SimulationEnd::Left
            | SimulationEnd::Stopped(Bound::Transitions | Bound::Timely) => Ok(()),
            SimulationEnd::Stopped(bound) => Err(Abort::Limit(*bound)),
            SimulationEnd::Restless(node) => {
                let error = restless_error(&self.model.program, *node, &run.records);
                Err(Abort::Invalid(Error::new(&self.model.sources, [error])))
            }
            SimulationEnd::RuntimeError(step, error) => {
                let mut schedule = run.schedule.clone();
                schedule.stem.push(step.clone());
                Err(self.failed_rule(error, schedule))
            }
        }
    }

    fn failed_rule(&self, error: &EvalError, schedule: Schedule) -> Abort {
        let &EvalError::RuntimeError { rule, error } = error else {
            unreachable!("internal error: a limit that is reported as the error of a rule")
        };
        let failure =
            RuntimeFailure { error: TransitionError::RuntimeError { rule, error }, schedule };
        Abort::Invalid(Error::with_failing_run(self.model, &failure))
    }

    /// Takes the step with this index in its schedule.
    pub(super) fn take(
        &self,
        simulation: &mut Simulation<'_>,
        step: &ScheduledStep,
        index: usize,
    ) -> Result<StepRecord, Abort> {
        let number = simulation.steps_taken(step.node) + 1;
        simulation.deliver(step).map_err(|why| {
            self.impossible(&ImpossibleStep { index, node: step.node, step: number, why })
        })
    }

    /// Returns why a step of a given schedule cannot be taken.
    pub(super) fn impossible(&self, step: &ImpossibleStep) -> Abort {
        match stop_reason(&self.model.program, step) {
            ReplayStop::Bound(bound) => Abort::Limit(bound),
            ReplayStop::Wrong(error) => Abort::Invalid(Error::new(&self.model.sources, [*error])),
        }
    }

    /// Returns the script for a run of an [`EventLoop`].
    pub(super) fn script_of(&self, run: &SimulatedRun) -> Result<Script, Abort> {
        self.check_end(run)?;
        self.script(&run.schedule)
    }

    /// Returns the script for the schedule of such a run. If a limit has cut off its last handler,
    /// that is left out.
    pub(super) fn script(&self, schedule: &Schedule) -> Result<Script, Abort> {
        let mut simulation = self.simulator.start(&self.model.program, self.budget);
        let mut script = Script { records: Vec::new(), handlers: Vec::new(), stem: 0 };
        let mut first_step = 0;
        let mut recovers = false;

        for (index, step) in schedule.steps().enumerate() {
            let node = step.node;
            recovers |= simulation.is_recovering(node);
            let before = StepRecord {
                node,
                step: simulation.steps_taken(node),
                carried: stored_before(&simulation, node),
                waiting: simulation.timers(node),
                ..StepRecord::default()
            };

            // The real node finishes its handler before it restarts or crashes.
            let ends_node =
                step.faults.iter().any(|fault| matches!(fault, Fault::Restart | Fault::Crash(_)));
            let faultless = if ends_node {
                self.without_faults(&mut simulation, step, index)?
            } else {
                Vec::new()
            };
            let record = self.take(&mut simulation, step, index)?;
            if has_event(&self.model.program, node, record.step) {
                self.require_separable(before, &triggers_of(&simulation, &record))?;
            }
            script.records.push(record);
            let state = match faultless.last() {
                Some(last) => Some(self.state_at_rest(last)),
                None if simulation.is_busy(node) => None,
                None => simulation.idle_facts(node).ok(),
            };

            let Some(state) = state else { continue };
            let rest = faultless.get(1..).unwrap_or_default();
            let taken = &script.records[first_step..];

            script.handlers.push(Handler {
                node,
                steps: first_step..index + 1,
                phases: self.phases(&simulation, taken, rest, recovers, state),
                messages: outgoing(&self.model.program, taken, rest),
            });
            recovers = false;
            first_step = index + 1;
            script.stem += usize::from(index < schedule.stem.len());
        }

        self.budget.check().map_err(Abort::Limit)?;
        script.records.truncate(first_step);
        Ok(script)
    }

    /// Returns what a step would do without its faults, followed by the rest of its phase. The
    /// simulation stays where it is.
    fn without_faults(
        &self,
        simulation: &mut Simulation<'_>,
        step: &ScheduledStep,
        index: usize,
    ) -> Result<Vec<StepRecord>, Abort> {
        let saved = simulation.save();
        let first = self.take(simulation, &step.clone().with_faults(Vec::new()), index)?;
        simulation.rewind(saved);
        let rest = self.further_work(&first);
        Ok([vec![first], rest].concat())
    }

    /// Returns the steps that would follow if nothing came from outside, while they have an effect.
    pub(super) fn further_work(&self, first: &StepRecord) -> Vec<StepRecord> {
        let next = |previous: &StepRecord| {
            let step = self.step_after(previous, &[])?;
            let is_idle = step.carried == previous.carried
                && step.sent.is_empty()
                && step.cancelled.is_disjoint(&step.waiting);
            (!is_idle).then_some(step)
        };
        std::iter::successors(next(first), next).take(MAX_STEPS_PER_HANDLER).collect()
    }

    /// Evaluates a step with these events. The run does not take it, so a rule may fail in it.
    pub(super) fn step_after(&self, previous: &StepRecord, events: &[Fact]) -> Option<StepRecord> {
        let program = &self.model.program;
        let node = previous.node;
        let facts =
            previous.carried.iter().chain(events).cloned().chain(program.static_facts(node));
        let StepResult { derived, next, mut sent, .. } =
            Naive::within(program, self.budget.clone()).step(node, &facts.collect()).ok()?;

        let mut waiting = timers_after(program, previous);
        waiting.retain(|timer| !events.contains(timer));
        let effects = Vec::from_iter(sent.iter().map(|sent| &sent.fact));
        let is_cancelled = |timer: &&Fact| effects.iter().any(|fact| program.cancels(fact, timer));
        let cancelled = BTreeSet::from_iter(
            waiting.iter().chain(effects.iter().copied()).filter(is_cancelled).cloned(),
        );
        sent.retain(|LocatedFact { fact, .. }| {
            let is_new = !waiting.contains(fact) && !cancelled.contains(fact);
            program.is_message(fact.relation) || (program.is_timer(fact.relation) && is_new)
        });

        Some(StepRecord {
            node,
            step: previous.step + 1,
            derived: derived.into(),
            carried: next.into(),
            sent,
            cancelled,
            waiting,
            ..StepRecord::default()
        })
    }

    /// Divides the steps of a handler that ends in this state. For `rest`, see [`outgoing`].
    fn phases(
        &self,
        simulation: &Simulation<'_>,
        taken: &[StepRecord],
        rest: &[StepRecord],
        recovers: bool,
        state: FactSet,
    ) -> Vec<Phase> {
        let program = simulation.program();
        let mut phases = Vec::new();
        let mut phase = Phase::default();
        phase.triggers.extend(recovers.then_some(Trigger::Restart));
        let mut previous: Option<&StepRecord> = None;
        let events = |step: &StepRecord| {
            Vec::from_iter(
                step.derived.iter().filter(|fact| program.is_event(fact.relation)).cloned(),
            )
        };
        for step in taken {
            let triggers = triggers_of(simulation, step);
            if let Some(previous) = previous
                && !triggers.is_empty()
                && !phase.triggers.is_empty()
            {
                phase.state = self.state_at_rest(previous);
                phase.end = Some(step.step);
                phases.push(std::mem::take(&mut phase));
            }
            phase.ends_idle = triggers.is_empty() && previous.is_some();
            phase.triggers.extend(triggers);
            phase.events.extend(events(step));
            previous = Some(step);
        }
        phase.events.extend(rest.iter().flat_map(events));
        phases.push(Phase { state, ..phase });
        phases
    }

    /// Returns what a node has before the inputs of its first step, when it has nothing left to do.
    pub(super) fn state_after_start(&self, node: NodeId) -> FactSet {
        let carried = initial_facts(&self.model.program, node);
        self.state_at_rest(&StepRecord { node, carried, ..StepRecord::default() })
    }

    /// Returns the facts of a node, with their views, once it has finished the work of a step.
    fn state_at_rest(&self, step: &StepRecord) -> FactSet {
        let rest = self.further_work(step);
        let last = rest.last().unwrap_or(step);
        self.step_after(last, &[]).map_or_else(|| last.carried.clone(), |idle| idle.derived)
    }

    /// Returns the first `count` handlers of a script, for which its loop may have to be repeated.
    pub(super) fn prefix(&self, script: &Script, count: usize) -> Result<Script, Abort> {
        let steps = script.unrolled().take(count).flat_map(|handler| script.steps_of(handler));
        let stem = steps.map(|step| step.scheduled().with_waiting_loops(Vec::new())).collect();
        self.script(&Schedule { stem, cycle: Vec::new() })
    }
}

/// Returns what the next step of a node begins with, apart from static facts and its inputs.
fn stored_before(simulation: &Simulation<'_>, node: NodeId) -> FactSet {
    let program = simulation.program();
    let carried = simulation.carried(node);
    if simulation.steps_taken(node) == 0 {
        initial_facts(program, node)
    } else if simulation.is_recovering(node) {
        carried.iter().cloned().chain(program.boot_facts(node)).collect()
    } else {
        carried.clone()
    }
}

/// Returns the timers that are set after a step.
pub(super) fn timers_after(program: &Program, step: &StepRecord) -> BTreeSet<Fact> {
    let set =
        step.sent.iter().map(|sent| &sent.fact).filter(|fact| program.is_timer(fact.relation));
    step.waiting.difference(&step.cancelled).chain(set).cloned().collect()
}

fn initial_facts(program: &Program, node: NodeId) -> FactSet {
    let initial = program.facts.iter().filter(|given| {
        given.node == node && given.when == When::Step(1) && !is_input(program, &given.fact, 1)
    });
    initial.map(|given| given.fact.clone()).collect()
}

/// Returns the messages of a handler. If the model's node crashes halfway, the real one still takes
/// the `rest` of the steps, but their messages are lost.
pub(super) fn outgoing(
    program: &Program,
    taken: &[StepRecord],
    rest: &[StepRecord],
) -> Vec<Outgoing> {
    let mut messages = Vec::new();
    for (index, record) in taken.iter().chain(rest).enumerate() {
        for message in record.sent.iter().filter(|sent| !program.is_timer(sent.fact.relation)) {
            let copies = if index < taken.len() { record.copies(message) } else { 0 };
            messages.push(Outgoing { message: message.clone(), copies, step: record.step });
        }
    }
    messages
}

/// Returns the program on which to replay a script. The run from which that was made has justified
/// its timeouts, with waiting loops that may no longer fit.
pub(super) fn without_timely(program: &Program) -> Program {
    let mut program = program.clone();
    program.environment.timely = false;
    program
}

/// Whether a fact with `@step` comes from outside, instead of being part of the initial state.
pub(super) fn is_input(program: &Program, fact: &Fact, step: u64) -> bool {
    let is_offered = program.environment.inputs.iter().any(|rule| rule.relation == fact.relation);
    let is_stored = program
        .rules
        .iter()
        .any(|rule| rule.kind == RuleKind::Inductive && rule.head.relation == fact.relation);
    step > 1
        || (is_offered && !is_stored && !program.reinitializes_on_restart(fact.relation))
        || program.relation(fact.relation).kind == RelationKind::Event
}

/// Returns whether a node is given a fact in the step with this number.
pub(super) fn has_event(program: &Program, node: NodeId, step: u64) -> bool {
    program.facts.iter().any(|given| given.node == node && given.when == When::Step(step))
}

fn triggers_of(simulation: &Simulation<'_>, record: &StepRecord) -> Vec<Trigger> {
    let program = simulation.program();
    let mut triggers = Vec::new();
    if record.step == 1 {
        triggers.push(Trigger::Start);
    }
    for fact in simulation.given_in_step(record.node, record.step) {
        if is_input(program, fact, record.step) {
            triggers.push(Trigger::Event(fact.clone()));
        }
    }

    triggers.extend(record.input.clone().map(Trigger::Offer));
    for delivered in &record.delivered {
        let is_timer = program.is_timer(delivered.fact.relation);
        triggers.push(if is_timer {
            Trigger::Timer(delivered.fact.clone())
        } else {
            Trigger::Message(delivered.clone())
        });
    }
    triggers
}

fn restless_error(program: &Program, node: NodeId, records: &[StepRecord]) -> Diagnostic {
    let name = program.show_node(node);
    let mut evaluator = Naive::within(program, Budget::default());
    let mut sending = program
        .rules
        .iter()
        .filter(|rule| rule.kind == RuleKind::Async && program.is_message(rule.head.relation));
    let sending_rule = records.last().and_then(|step| {
        sending.find(|rule| evaluator.fires(rule, node, &step.derived) == Ok(true))
    });
    let error = match sending_rule {
        Some(rule) => {
            let message = format!("{name} never stops sending, although nothing arrives");
            Diagnostic::at(codes::UNDRIVABLE, rule.head.span, message, "sent in every step")
        }
        None => Diagnostic::new(
            codes::UNDRIVABLE,
            format!("{name} never stops changing, although nothing arrives"),
        ),
    };
    error.help(
        "real code acts on a message, a timer or an input, so give the rule a \
        `timer`, or mark it `once`",
    )
}
