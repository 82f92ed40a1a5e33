//! Writes a run as a log for `conform`, and lets the protocol rules follow it.

use crate::codes;
use crate::contract::Contract;
use crate::failure::{Abort, FailureKind};
use crate::run::{RealStep, Run, RunEnd};
use crate::trace::show_occasion;
use crate::values::{RealFact, node_name};
use conform::log::{ParsedLog, version};
use conform::question::{Conformance, conform};
use conform::view::near_miss;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{FaultLimits, Program};
use dedalus::schedule::ScheduledStep;
use dedalus::source::SourceMap;
use itertools::Itertools as _;
use questions::error::runtime_error_diagnostic;
use render::document::LabeledRow;
use semantics::Simulation;
use semantics::budget::Budget;
use semantics::facts::FactSet;
use semantics::log::LogGuarantees;
use serde_json::{Value as Json, json};
use witness::file::driven::{DrivenFaults, DrivenTrigger};

/// With whole labels, a log has all that happened.
const GUARANTEES: LogGuarantees = LogGuarantees {
    ordered: true,
    complete: true,
    has_inputs: true,
    has_timers: true,
    has_sends: true,
    has_steps: true,
};

/// Returns the log as a file, whose first line also has the version of the format.
pub(crate) fn file(contract: &Contract, run: &Run) -> String {
    let (mut lines, _) = lines(contract, run);
    if let Some(first) = lines.first_mut() {
        first[version::FIELD] = json!(version::CURRENT);
    }
    as_text(&lines)
}

fn as_text(lines: &[Json]) -> String {
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Returns the lines of the log, and the index of the step in each.
fn lines(contract: &Contract, run: &Run) -> (Vec<Json>, Vec<usize>) {
    let lacks_reply = run
        .failure
        .as_ref()
        .is_some_and(|it| matches!(it.kind, FailureKind::Error | FailureKind::Hang));
    let mut lines = Vec::new();
    for (index, step) in run.steps.iter().enumerate().dropping_back(usize::from(lacks_reply)) {
        if step.trigger == DrivenTrigger::Restart {
            lines.push((
                json!({ "node": node_name(&contract.program, step.node), "restart": true }),
                index,
            ));
        }
        lines.push((line(contract, step), index));
    }
    lines.into_iter().unzip()
}

fn line(contract: &Contract, step: &RealStep) -> Json {
    let program = &contract.program;
    let report = &step.report;
    let mut line = json!({ "node": node_name(program, step.node) });

    // A log can leave out a message, but has no notation for a part of one.
    let is_logged =
        |label: &[Json]| contract.follows || RealFact::from_json(program, label).is_some();
    match (&step.trigger, &step.received) {
        (_, Some((_, message))) if is_logged(&message.label) => {
            line["received"] = json!([message.label])
        }
        (_, Some(_)) => {}
        (DrivenTrigger::Timer(timer), _) => line["received"] = json!([timer]),
        _ => {
            // The facts with `@1` of derived relations stay in the model.
            let inputs = step.inputs.iter().filter(|it| {
                program.is_edb(it.relation) || matches!(step.trigger, DrivenTrigger::Input { .. })
            });
            line["input"] = inputs.map(|input| input.to_json(program)).collect();
            line["received"] = json!([]);
        }
    }
    let sent = report.sent.iter().filter(|message| is_logged(&message.label));
    line["sent"] =
        sent.map(|it| json!({ "to": node_name(program, it.to), "as": it.label })).collect();

    for &relation in &contract.reported {
        let facts = report.state.iter().chain(&report.events).filter(|it| it.relation == relation);
        line["state"][&program.relation(relation).name] = facts.map(RealFact::row).collect();
    }
    if !program.environment.timers.is_empty() {
        line["timers"] = report.timers.iter().map(|timer| timer.to_json(program)).collect();
    }
    if let Some(connection) = step.connection_events.disconnected {
        line["disconnected"] = json!(node_name(program, connection.peer));
    }
    if step.faults.crash {
        line["crash"] = json!(true);
    }
    line
}

/// If the protocol rules cannot take a step of a run, ends it there with that failure.
pub(crate) fn follow(contract: &Contract, run: &mut Run, budget: &Budget) -> Result<(), Abort> {
    let (lines, step_of_line) = lines(contract, run);
    let text = as_text(&lines);
    let mut program = Program {
        properties: Vec::new(),
        observers: Vec::new(),
        faults: message_faults(run),
        ..contract.program.clone()
    };
    // A log does not say which rule has offered an input, and the run has kept the limits.
    for rule in &mut program.environment.inputs {
        rule.limit = None;
    }
    let refusal = find_refusal(&program, &text, budget)?;
    let refused = refusal.map(|Refusal { line, details }| (step_of_line[line - 1], details));
    let Some((index, details)) =
        refused.into_iter().chain(find_double_send(run)).min_by_key(|it| it.0)
    else {
        return Ok(());
    };

    let step = &run.steps[index];
    let node = program.show_node(step.node);
    let headline = format!(
        "the protocol rules cannot follow the real {node} on {}",
        show_occasion(&program, step)
    );
    let mut failure = FailureKind::Unfollowed.because(headline);
    failure.details = details;
    run.failure = Some(failure);
    run.steps.truncate(index + 1);
    run.end = RunEnd::Cut;
    Ok(())
}

/// Returns the first step that sends a message twice, which a log cannot express, and what to say.
fn find_double_send(run: &Run) -> Option<(usize, Vec<LabeledRow>)> {
    let sends_twice =
        |step: &RealStep| !step.report.sent.iter().map(|it| (it.to, &it.label)).all_unique();
    let index = run.steps.iter().position(sends_twice)?;
    Some((index, vec![LabeledRow::new("model", "one step cannot send the same message twice")]))
}

/// Counts the faults that a log does not list.
fn message_faults(run: &Run) -> FaultLimits {
    let count = |affected: fn(&DrivenFaults) -> &Vec<(String, usize)>| {
        let steps = run.steps.iter().filter(|step| !step.faults.crash);
        steps.map(|step| affected(&step.faults).iter().unique_by(|(to, _)| to).count() as u32).sum()
    };
    FaultLimits {
        omissions: count(|faults| &faults.lost),
        duplications: count(|faults| &faults.duplicated),
        ..FaultLimits::default()
    }
}

/// The first line of a log that no run explains, counted from 1.
struct Refusal {
    line: usize,
    details: Vec<LabeledRow>,
}

impl Refusal {
    /// For a log with a message or a string that the model does not have.
    fn unreadable(sources: &SourceMap, errors: &[Diagnostic]) -> Self {
        let error = &errors[0];
        let (line, _) = sources.line_column(error.primary.as_ref().expect("it names a line").span);
        Refusal { line, details: vec![LabeledRow::new("model", error.message.as_str())] }
    }
}

fn find_refusal(program: &Program, text: &str, budget: &Budget) -> Result<Option<Refusal>, Abort> {
    let read = ParsedLog::read("", text)
        .and_then(|log| log.steps(program).map_err(|errors| (log.sources, errors)));
    let steps = match read {
        Ok(steps) => steps,
        Err((sources, errors)) => return Ok(Some(Refusal::unreadable(&sources, &errors))),
    };
    let answer = conform(program, &steps, GUARANTEES, budget, &mut |_| ())
        .map_err(|failure| runtime_error_diagnostic(&failure.program, &failure.report))?;

    let mut schedule = answer.run().map(|run| run.schedule.stem.clone()).unwrap_or_default();
    let refusal = match answer.result {
        Conformance::Accepted(_) => None,
        Conformance::Violated { .. } => unreachable!("the program has no properties"),
        Conformance::Open { bound, .. } => return Err(Abort::Limit(bound)),
        Conformance::Refused { logged, attempts, .. } => {
            let mut details = Vec::new();
            if let Some(nearest) = attempts.iter().find_or_first(|it| it.step.is_ok()) {
                schedule.extend(nearest.step.iter().map(|record| record.scheduled()));
                details = near_miss::rows(program, "model", &steps[logged], nearest);
            }
            Some(Refusal { line: steps[logged].last_line(), details })
        }
    };
    require_single_steps(program, &schedule, budget)?;
    Ok(refusal)
}

/// Fails if the model leaves a part of some handler to an idle step, which no reply would match.
fn require_single_steps(
    program: &Program,
    schedule: &[ScheduledStep],
    budget: &Budget,
) -> Result<(), Abort> {
    let mut simulation = Simulation::memoizing(program, budget);
    for step in schedule {
        let node = step.node;
        let Ok(record) = simulation.deliver(step) else { break };
        if simulation.boots(node) || step.restarts() {
            continue;
        }

        let saved = simulation.save();
        let Ok(idle) = simulation.deliver(&ScheduledStep::new(node, [])) else { continue };
        simulation.rewind(saved);
        let written = |facts: &FactSet| {
            let is_hidden = |it| program.checks_declaration(it) || program.serves_connections(it);
            facts.filtered(|fact| !is_hidden(fact.relation)).to_set()
        };
        // A kept view is stored one step after it first holds, which changes nothing.
        let changed = &(&written(&idle.carried) - &idle.derived.to_set())
            | &(&written(&record.carried) - &written(&idle.carried));
        let mut effects =
            idle.sent.iter().map(|sent| &sent.fact).chain(&idle.cancelled).chain(&changed);
        if let Some(effect) = effects.next() {
            let message = format!(
                "the protocol rules cannot follow, because {} sends or changes `{}` \
                 although nothing arrives",
                program.show_node(node),
                program.source_name(effect.relation)
            );
            let help =
                "do that in the step of the message, timer or input that causes it, or with `must`";
            return Err(Diagnostic::new(codes::UNDRIVABLE, message).help(help).into());
        }
    }
    budget.check().map_err(Abort::Limit)
}
