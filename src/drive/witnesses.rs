//! Takes real code through a run of the model, such as a counterexample of `check`.
//!
//! The run only selects inputs, faults and deliveries. A delivery stands for the real message that
//! the same handler has sent on the same link, and labels tell several of them apart.

mod handlers;

use crate::contract::Contract;
use crate::execution::{Driver, Execution, RunSettings};
use crate::failure::{Abort, Stop};
use crate::host::SentMessage;
use crate::monitor::Monitor;
use crate::run::Run;
use crate::trace::show_choice;
use crate::values::{RealFact, node_name};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, Property};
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
    match claim {
        Claim::Possible => {
            schedule.cycle.is_empty() || check_lasso(&program, &schedule, budget).is_ok()
        }
        Claim::Outcome(fact, holds) => {
            check_claim(&program, &schedule, fact, *holds, budget).is_ok()
        }
        Claim::Violates(property) => {
            let is_run = !property.kind.is_eventual()
                || check_violation(&program, &schedule, property, budget).is_ok();
            is_run
                && matches!(
                    judge_model(contract, handlers, *property, budget),
                    Err(Stop::Failed(_))
                )
        }
    }
}

/// Fails if a system that does just what the model does would show a violation in its replies.
fn judge_model(
    contract: &Contract,
    handlers: &Handlers,
    property: Property,
    budget: &Budget,
) -> Result<(), Stop> {
    let program = &contract.program;
    let properties = [property];
    let mut monitor = Monitor::new(contract, &properties, budget);
    let mut simulation = Simulation::memoizing(program, budget);
    let mut evaluator = Naive::within(program, budget.clone());
    let stored = contract.reported.iter().copied().filter(|&it| !program.is_event(it));
    let listed = ExactState { relations: stored.collect(), ..ExactState::default() };
    let is_event = |fact: &&Fact| {
        !listed.relations.contains(&fact.relation)
            && contract.goal_rules.rules_deriving(fact.relation).next().is_none()
    };
    let real = |fact: &Fact| RealFact::of_model(program, fact);

    for (index, handler) in handlers.stem.iter().chain(&handlers.cycle).enumerate() {
        let records =
            Vec::from_iter(handler.steps.iter().map_while(|step| simulation.deliver(step).ok()));
        let Some(last) = records.get(handler.steps.len() - 1) else { break };
        let state = listed.after(last, &mut evaluator)?.facts.iter().map(real).collect();
        let events = Vec::from_iter(records[0].derived.to_set().iter().filter(is_event).map(real));

        monitor.add_step(last.node, &state, &events, last.crashes())?;
        monitor.check_invariants(last.node)?;
        if index >= handlers.stem.len()
            && let Some(violation) = monitor.unmet_goal()?
        {
            return Err(violation.into());
        }
    }
    Ok(())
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

        self.real_steps.extend(std::iter::repeat_n(execution.steps.len(), records.len()));
        execution.take_with_faults(node, trigger, &mut |sent| self.faults(records, sent))?;
        require_victims(execution, records)
    }

    fn trigger(
        &mut self,
        execution: &Execution<'_>,
        record: &StepRecord,
    ) -> Result<DrivenTrigger, Stop> {
        let program = self.program;
        if let Some(offer) = &record.input {
            let rule = program.input_rule(offer.relation).expect("an input is an offer");
            return Ok(DrivenTrigger::Input {
                rule,
                fact: RealFact::of_model(program, offer).to_json(program),
            });
        }
        let Some(delivered) = record.delivered.first() else { return Ok(DrivenTrigger::Idle) };
        let fact = RealFact::of_model(program, &delivered.fact);
        if program.is_timer(fact.relation) {
            return Ok(DrivenTrigger::Timer(fact.to_json(program)));
        }
        self.select_message(execution, record.node, fact)
    }

    fn select_message(
        &mut self,
        execution: &Execution<'_>,
        node: NodeId,
        fact: RealFact,
    ) -> Result<DrivenTrigger, Stop> {
        let program = self.program;
        let sender = self.senders[self.real_steps.len()].expect("a message has a sender");
        let sent_in = self.real_steps[sender];
        let sending = &execution.steps[sent_in];
        let candidates = Vec::from_iter(
            sending
                .report
                .sent
                .iter()
                .filter(|it| it.to == node && fact.has_label(program, &it.label)),
        );

        let mut triggers =
            candidates.iter().map(|it| DrivenTrigger::Message { sent_in, position: it.position });
        let Some(trigger) = triggers.find(|trigger| execution.obstacle(node, trigger).is_none())
        else {
            let what = format!("{} from {}", fact.show(program), program.show_node(sending.node));
            let reason = if candidates.is_empty() {
                "no such message was sent"
            } else {
                "that message has arrived already, or another is ahead of it"
            };
            return Err(execution.unavailable(node, &what, reason));
        };
        let of_handler =
            self.records.iter().zip(&self.real_steps).filter(|&(_, &real)| real == sent_in);
        let has_rival = of_handler
            .flat_map(|(record, _)| &record.sent)
            .filter(|it| it.node == node && program.is_message(it.fact.relation))
            .map(|it| RealFact::of_model(program, &it.fact))
            .any(|other| other != fact && other.has_label(program, &candidates[0].label));
        if has_rival || !candidates.iter().all_equal() {
            self.ambiguous = Some(fact);
        }
        Ok(trigger)
    }

    /// Gives each real message the fate of the model's message for which it stands.
    fn faults(&mut self, records: &[StepRecord], sent: &[SentMessage]) -> DrivenFaults {
        let program = self.program;
        let mut faults = DrivenFaults {
            crash: records.iter().any(StepRecord::crashes),
            ..DrivenFaults::default()
        };
        for real in sent {
            let mut partners = Vec::new();
            for record in records {
                let on_link = record.sent.iter().filter(|message| message.node == real.to);
                partners.extend(
                    on_link.map(|it| (RealFact::of_model(program, &it.fact), record.copies(it))),
                );
            }
            partners.retain(|(fact, _)| fact.has_label(program, &real.label));

            let Some((fact, copies)) = partners.get(real.position).or(partners.first()) else {
                continue;
            };
            let has_rival = sent
                .iter()
                .any(|it| it != real && it.to == real.to && fact.has_label(program, &it.label));
            if (*copies != 1 && has_rival) || partners.iter().any(|(_, other)| other != copies) {
                self.ambiguous = Some(fact.clone());
            }
            let name = (node_name(program, real.to), real.position);
            match copies {
                0 => faults.lost.push(name),
                2 => faults.duplicated.push(name),
                _ => {}
            }
        }
        faults
    }
}

/// Fails if the model's handler loses or duplicates a message that the real one has not sent.
fn require_victims(execution: &Execution<'_>, records: &[StepRecord]) -> Result<(), Stop> {
    let program = execution.program;
    let sent = &execution.steps.last().expect("a step was taken").report.sent;
    for record in records {
        let messages = record.sent.iter().filter(|it| program.is_message(it.fact.relation));
        for victim in messages.filter(|it| record.copies(it) != 1) {
            let fact = RealFact::of_model(program, &victim.fact);
            if !sent.iter().any(|it| it.to == victim.node && fact.has_label(program, &it.label)) {
                let what = format!("a fault of {}", fact.show(program));
                return Err(execution.unavailable(record.node, &what, "no such message was sent"));
            }
        }
    }
    Ok(())
}
