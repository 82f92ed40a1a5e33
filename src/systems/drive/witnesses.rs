//! Takes real code through a run of the model, such as a counterexample of `check`.
//!
//! The run only selects inputs, faults and deliveries. A delivery stands for the real message that
//! the same handler has sent on the same link, and labels tell several of them apart.

mod handlers;

use crate::codes;
use crate::contract::Contract;
use crate::execution::{Driver, Execution, RunSettings};
use crate::failure::{Abort, Stop};
use crate::host::SentMessage;
use crate::monitor::{Monitor, Outcome};
use crate::run::Run;
use crate::trace::show_choice;
use crate::values::{RealFact, node_name};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{ConnectionPart, Fact, LocatedFact, NodeId, Program, Property, Value};
use dedalus::schedule::{Schedule, ScheduledStep};
use handlers::{Handler, Handlers, is_idle};
use itertools::Itertools as _;
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::log::ExactState;
use semantics::replay::{check_claim, check_lasso};
use semantics::violation::check_violation;
use semantics::{Simulation, StepRecord};
use witness::file::driven::{DrivenFaults, DrivenTrigger};
use witness::senders::received_by_step;

const NOT_SENT: &str = "no such message was sent";

/// What the model does in a given run.
pub(crate) enum Claim<'c> {
    /// The run is possible, and its loop is fair.
    Possible,
    Violates(Property),
    /// A fact becomes permanently true, or does not.
    Outcome(&'c LocatedFact, bool),
}

/// The real system's version of a given run.
pub(crate) struct GivenRun {
    pub run: Run,
    /// A message of the model whose real counterpart was a guess.
    pub ambiguous: Option<RealFact>,
}

/// Executes a run for which the model has been shown to meet the claim.
pub(crate) fn execute(
    driver: &mut Driver<'_>,
    settings: RunSettings,
    schedule: &Schedule,
    claim: &Claim<'_>,
) -> Result<GivenRun, Abort> {
    let Driver { contract, budget, max_rounds, .. } = *driver;
    let program = &contract.program;
    let refuse = || budget.check().map_or_else(Abort::Limit, |()| refusal(schedule).into());
    let handlers = Handlers::new(program, schedule, budget)
        .filter(|it| still_shows(contract, it, claim, budget));
    let Handlers { stem, mut cycle } = handlers.ok_or_else(refuse)?;
    if cycle.iter().flat_map(|handler| &handler.steps).all(is_idle) {
        cycle.clear();
    }

    let mut simulation = Simulation::memoizing(program, budget);
    let unrolled =
        stem.iter().chain(cycle.iter().cycle().take(cycle.len().saturating_mul(max_rounds)));
    let records = unrolled.flat_map(|handler| &handler.steps).map(|step| simulation.deliver(step));
    let records: Vec<StepRecord> = records.try_collect().map_err(|_| refuse())?;
    let senders =
        received_by_step(&records).into_iter().map(|copies| Some(copies.first()?.sending_step));

    let mut guide = Guide {
        program,
        senders: senders.collect(),
        records: &records,
        real_steps: Vec::new(),
        ambiguous: None,
        unsent_victim: None,
    };
    let run = driver.run(settings, |execution| {
        guide.take_all(execution, &stem)?;
        if cycle.is_empty() {
            Ok(())
        } else {
            execution.repeat(|execution| guide.take_all(execution, &cycle))
        }
    })?;
    Ok(GivenRun { run, ambiguous: guide.ambiguous })
}

fn refusal(schedule: &Schedule) -> Diagnostic {
    let (need, help) = if schedule.steps().any(ScheduledStep::is_batch) {
        ("several messages to arrive in one step", "look for another with `check --delivery one`")
    } else {
        (
            "a moment within a handler, or before all nodes have started",
            "if your code can be interrupted there, give the later work a `must` rule or a timer",
        )
    };
    Diagnostic::new(
        codes::UNDRIVABLE,
        format!("real code cannot take this run, which needs {need}"),
    )
    .help(help)
}

/// Whether the model meets a claim in the rearranged run too. Otherwise it would mean nothing that
/// the real system does not.
fn still_shows(
    contract: &Contract,
    handlers: &Handlers,
    claim: &Claim<'_>,
    budget: &Budget,
) -> bool {
    // The waiting loops are gone, and the real run is checked for early timers anyway.
    let mut program = contract.program.clone();
    program.environment.timely = false;
    let schedule = handlers.schedule();
    match *claim {
        Claim::Possible => {
            schedule.cycle.is_empty() || check_lasso(&program, &schedule, budget).is_ok()
        }
        Claim::Outcome(contested, holds) => {
            let fact = RealFact::of_model(&program, &contested.fact);
            let has_fact = |outcome: &Outcome| {
                outcome[contested.node].as_ref().is_some_and(|facts| facts.contains(&fact))
            };
            check_claim(&program, &schedule, contested, holds, budget).is_ok()
                && judge_model(contract, handlers, &[], budget)
                    .is_ok_and(|outcomes| outcomes.iter().all(has_fact) == holds)
        }
        Claim::Violates(property) => {
            let is_run = !property.kind.is_eventual()
                || check_violation(&program, &schedule, &property, budget).is_ok();
            is_run
                && matches!(
                    judge_model(contract, handlers, &[property], budget),
                    Err(Stop::Failed(_))
                )
        }
    }
}

/// Judges the replies of a system that does just what the model does. Fails if they violate one of
/// the properties, and otherwise returns the outputs after each handler of the loop.
fn judge_model(
    contract: &Contract,
    handlers: &Handlers,
    properties: &[Property],
    budget: &Budget,
) -> Result<Vec<Outcome>, Stop> {
    let program = &contract.program;
    let mut monitor = Monitor::new(contract, properties, budget);
    let mut simulation = Simulation::memoizing(program, budget);
    let mut evaluator = Naive::within(program, budget.clone());
    let stored = contract.reported.iter().copied().filter(|&it| !program.is_event(it));
    let listed = ExactState { relations: stored.collect(), ..ExactState::default() };
    let is_event = |fact: &&Fact| {
        !listed.relations.contains(&fact.relation)
            && contract.goal_rules.rules_deriving(fact.relation).next().is_none()
    };
    let real = |fact: &Fact| RealFact::of_model(program, fact);

    let mut outcomes = Vec::new();
    for (index, handler) in handlers.stem.iter().chain(&handlers.cycle).enumerate() {
        let records =
            Vec::from_iter(handler.steps.iter().map_while(|step| simulation.deliver(step).ok()));
        let Some(last) = records.get(handler.steps.len() - 1) else { break };
        let state = listed.after(last, &mut evaluator)?.facts.iter().map(real).collect();
        let events = Vec::from_iter(records[0].derived.to_set().iter().filter(is_event).map(real));

        monitor.add_step(last.node, &state, &events, last.crashes())?;
        monitor.check_invariants(last.node)?;
        if index >= handlers.stem.len() {
            if let Some(violation) = monitor.unmet_goal()? {
                return Err(violation.into());
            }
            outcomes.push(monitor.outcome());
        }
    }
    Ok(outcomes)
}

#[derive(PartialEq)]
struct ModelMessage {
    to: NodeId,
    fact: RealFact,
    /// How often it can arrive.
    copies: u64,
}

struct Guide<'g> {
    program: &'g Program,
    /// The steps of the model, with the loop unrolled.
    records: &'g [StepRecord],
    /// For each of them that receives something, the index of the one that has sent it.
    senders: Vec<Option<usize>>,
    /// For each of them so far, the index of the real step for its handler.
    real_steps: Vec<usize>,
    ambiguous: Option<RealFact>,
    /// A message that the model loses or duplicates, but that the real system has not sent.
    unsent_victim: Option<RealFact>,
}

impl Guide<'_> {
    fn take_all(
        &mut self,
        execution: &mut Execution<'_>,
        handlers: &[Handler],
    ) -> Result<(), Stop> {
        handlers.iter().try_for_each(|handler| self.take(execution, handler))
    }

    fn take(&mut self, execution: &mut Execution<'_>, handler: &Handler) -> Result<(), Stop> {
        let records = &self.records[self.real_steps.len()..][..handler.steps.len()];
        let node = records[0].node;
        let trigger = if handler.is_restart {
            DrivenTrigger::Restart
        } else {
            self.trigger(execution, &records[0])?
        };
        if let Some(reason) = execution.obstacle(node, &trigger) {
            return Err(execution.unavailable(node, &show_choice(self.program, &trigger), reason));
        }

        let real_step = execution.steps.len();
        self.real_steps.extend(std::iter::repeat_n(real_step, records.len()));
        let crash = records.iter().any(StepRecord::crashes);
        execution.take_with_faults(node, trigger, &mut |sent| DrivenFaults {
            crash,
            ..self.faults(real_step, sent)
        })?;

        let Some(victim) = &self.unsent_victim else { return Ok(()) };
        let what = format!("a fault of {}", victim.show(self.program));
        Err(execution.unavailable(node, &what, NOT_SENT))
    }

    fn trigger(
        &mut self,
        execution: &Execution<'_>,
        record: &StepRecord,
    ) -> Result<DrivenTrigger, Stop> {
        let program = self.program;
        if let Some(peer) = record.disconnected_peer(program) {
            return Ok(self.disconnection(execution, record, peer));
        }
        if let Some(offer) = &record.input {
            let rule = program.input_rule(offer.relation).expect("an input is an offer");
            return Ok(DrivenTrigger::Input {
                rule,
                fact: RealFact::of_model(program, offer).to_json(program),
            });
        }
        let Some(received) = record.written_deliveries(program).into_iter().next() else {
            return Ok(DrivenTrigger::Idle);
        };
        let fact = RealFact::of_model(program, &received.fact);
        if program.is_timer(fact.relation) {
            return Ok(DrivenTrigger::Timer(fact.to_json(program)));
        }
        self.select_message(execution, record.node, &fact)
    }

    /// Returns the trigger for a step in which a node gets `disconnected`.
    fn disconnection(
        &self,
        execution: &Execution<'_>,
        record: &StepRecord,
        peer: NodeId,
    ) -> DrivenTrigger {
        let program = self.program;
        let name = node_name(program, peer);
        if record.input.as_ref().is_some_and(|offer| program.is_disconnect(offer.relation)) {
            return DrivenTrigger::Disconnect(name);
        }

        let lost = record.connection_facts(program, ConnectionPart::Loses).next();
        if let Some([_, Value::Int(number)]) = lost.map(|fact| &fact.values[..]) {
            return DrivenTrigger::Notice { peer: name, connection: *number as u32 };
        }
        // A write to a crashed peer repeats the event for the newest connection.
        let connection = execution.network.connections.newest(record.node, peer);
        DrivenTrigger::Notice { peer: name, connection }
    }

    fn select_message(
        &mut self,
        execution: &Execution<'_>,
        node: NodeId,
        fact: &RealFact,
    ) -> Result<DrivenTrigger, Stop> {
        let program = self.program;
        let sender = self.senders[self.real_steps.len()].expect("a message has a sender");
        let sent_in = self.real_steps[sender];
        let sending = &execution.steps[sent_in];
        let positions = self.counterparts(node, fact, sent_in, &sending.report.sent);

        for &position in &positions {
            let trigger = DrivenTrigger::Message { sent_in, position };
            if execution.obstacle(node, &trigger).is_none() {
                if self.has_unequal_copies(execution, node, fact) {
                    self.ambiguous = Some(fact.clone());
                }
                return Ok(trigger);
            }
        }
        let what = format!("{} from {}", fact.show(program), program.show_node(sending.node));
        let reason = if positions.is_empty() {
            NOT_SENT
        } else {
            "that message has arrived already, or another is ahead of it"
        };
        Err(execution.unavailable(node, &what, reason))
    }

    /// Whether different real messages in flight stand for copies of a fact. The model tells those
    /// apart only on an ordered channel, so otherwise its run does not say which one arrives.
    fn has_unequal_copies(&self, execution: &Execution<'_>, to: NodeId, fact: &RealFact) -> bool {
        let mut delivered = self.records[self.real_steps.len()].delivered.iter();
        if delivered.any(|it| self.program.connection(it.fact.relation).is_some()) {
            return false;
        }
        let mut copies = Vec::new();
        for envelope in execution.network.messages.envelopes().iter().filter(|it| it.to == to) {
            let real = execution.steps[envelope.message.sent_in]
                .report
                .message(to, envelope.message.position);
            let of_model = self.messages_of(envelope.message.sent_in);
            if real.is_some_and(|real| fact.has_label(self.program, &real.label))
                && of_model.iter().any(|it| it.to == to && it.fact == *fact)
            {
                copies.push((envelope.from, real));
            }
        }
        !copies.iter().all_equal()
    }

    /// Loses and duplicates the counterparts of the messages that the model loses and duplicates.
    fn faults(&mut self, real_step: usize, sent: &[SentMessage]) -> DrivenFaults {
        let mut faults = DrivenFaults::default();
        for victim in self.messages_of(real_step).iter().filter(|it| it.copies != 1) {
            let positions = self.counterparts(victim.to, &victim.fact, real_step, sent);
            if positions.is_empty() {
                self.unsent_victim = Some(victim.fact.clone());
            }
            let affected =
                if victim.copies == 0 { &mut faults.lost } else { &mut faults.duplicated };
            let to = node_name(self.program, victim.to);
            affected.extend(positions.into_iter().map(|position| (to.clone(), position)));
        }
        faults
    }

    /// Returns the positions of the real messages that can stand for a message of the model. Notes
    /// an ambiguity unless they are all equal, and can stand for no other.
    fn counterparts(
        &mut self,
        to: NodeId,
        fact: &RealFact,
        real_step: usize,
        sent: &[SentMessage],
    ) -> Vec<usize> {
        let program = self.program;
        let fitting = Vec::from_iter(
            sent.iter().filter(|it| it.to == to && fact.has_label(program, &it.label)),
        );

        let mut rivals = self.messages_of(real_step);
        rivals.retain(|it| {
            it.to == to && fitting.iter().any(|real| it.fact.has_label(program, &real.label))
        });
        if !fitting.iter().all_equal() || !rivals.iter().all_equal() {
            self.ambiguous = Some(fact.clone());
        }
        fitting.iter().map(|real| real.position).collect()
    }

    /// Returns what the model sends in the handler that a real step stands for.
    fn messages_of(&self, real_step: usize) -> Vec<ModelMessage> {
        let program = self.program;
        let start = self.real_steps.partition_point(|&step| step < real_step);
        let end = self.real_steps.partition_point(|&step| step <= real_step);

        let mut messages = Vec::new();
        for record in &self.records[start..end] {
            for sent in record.sent.iter().filter(|it| program.is_message(it.fact.relation)) {
                let Some(written) = program.as_written(&sent.fact) else { continue };
                let fact = RealFact::of_model(program, &written);
                messages.push(ModelMessage { to: sent.node, fact, copies: record.copies(sent) });
            }
        }
        messages
    }
}
