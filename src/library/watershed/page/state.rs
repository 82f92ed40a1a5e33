//! Shows a state of a run: the facts of each node with their reasons, and the steps that can
//! follow.

use super::offers::{StepOffer, faults, offers, step_receiving};
use dedalus::escape::line as visible;
use dedalus::program::{Fact, RelationId};
use dedalus::program::{Fault, NodeId, Program, Property, PropertyKind};
use dedalus::schedule::ScheduledStep;
use dedalus::source::SourceMap;
use semantics::snapshot::{VisibleNodes, located};

use maud::{Html, html};
use render::trace::page::effects;
use render::words::{counted, listed};
use semantics::eval::EvalError;

use semantics::{Simulation, StepError, StepRecord};
use witness::trace::{ExplainedFact, Inspector, RecordedRun, spell_connection_event, spell_fact};

/// The maximum number of facts or messages in a list.
pub(crate) const MAX_LISTED: usize = 200;

/// The maximum number of messages to one node whose effect is shown.
const MAX_PREVIEWS: usize = 16;

/// The maximum number of facts that are listed for a violated invariant.
const MAX_VIOLATIONS: usize = 8;

/// Returns the state of a simulation that has taken the steps in `records`.
pub(crate) fn show(
    simulation: &mut Simulation<'_>,
    sources: &SourceMap,
    records: &[StepRecord],
) -> Html {
    let program = simulation.program();
    let run = RecordedRun::new(records, records.len());
    let inspector = &Inspector::new(program, sources, &run);
    html! {
        @for property in &program.properties {
            @if property.kind == PropertyKind::Never { (invariant_status(simulation, property)) }
        }
        @if !program.environment.history.is_empty() { (history(simulation)) }
        @for node in program.node_ids() {
            form .card data-node=(node.0) {
                h3 {
                    (visible(&program.show_node(node)))
                    span .note { " after " (counted(simulation.steps_taken(node), "step")) }
                }
                (node_facts(simulation, inspector, node))
                @if simulation.has_crashed(node) {
                    p .bad { "crashed" }
                } @else {
                    (step_buttons(simulation, inspector, records, node))
                }
            }
        }
    }
}

/// Reports an invariant unless it holds in this state.
fn invariant_status(simulation: &mut Simulation<'_>, invariant: &Property) -> Html {
    let program = simulation.program();
    let name = html! { code { (visible(&program.show_property(invariant))) } };
    match current_facts(simulation, invariant.relation) {
        Ok(facts) if facts.is_empty() => html! {},
        Ok(facts) => {
            let facts: Vec<String> =
                facts.iter().map(|fact| program.show_global_fact(fact)).collect();
            let facts = visible(&listed(&facts, MAX_VIOLATIONS));
            html! { p .property .bad { "✗ " (name) " is violated: " code { (facts) } } }
        }
        Err(error) => html! { p .property .open { (name) " cannot be evaluated: " (error) } },
    }
}

fn history(simulation: &Simulation<'_>) -> Html {
    let program = simulation.program();
    let facts: Vec<String> =
        simulation.history().iter().map(|fact| program.show_global_fact(fact)).collect();
    html! {
        p .property {
            "History: "
            @if facts.is_empty() { "empty" }
            @else { code { (visible(&listed(&facts, MAX_LISTED))) } }
        }
    }
}

/// Returns the state of a node. Each fact opens to show its reason.
fn node_facts(simulation: &mut Simulation<'_>, inspector: &Inspector<'_>, node: NodeId) -> Html {
    let facts = inspector.facts(simulation, node);
    let omitted = facts.len().saturating_sub(MAX_LISTED);
    html! {
        @for ExplainedFact { text, reason, rules } in facts.take(MAX_LISTED) {
            details .fact {
                summary title="Why is this true?" { code { (visible(&text)) } }
                p .note { (visible(&reason)) }
                @for rule in rules {
                    p .note { (visible(&rule.line)) ": " code { (visible(&rule.text)) } }
                }
            }
        }
        @if omitted > 0 { p .note { "and " (omitted) " more facts" } }
    }
}

/// Returns the buttons for the next step of a node.
fn step_buttons(
    simulation: &mut Simulation<'_>,
    inspector: &Inspector<'_>,
    records: &[StepRecord],
    node: NodeId,
) -> Html {
    let program = simulation.program();
    let offers = offers(simulation, node);
    let faults = faults(program, records, node);
    let can_batch =
        offers.iter().filter(|offer| !offer.is_input).count() > 1 && !program.is_serial(node);
    let idle_label =
        if simulation.is_recovering(node) { "Recover" } else { "Step without messages" };
    html! {
        ul .offers {
            @for (index, offer) in offers.iter().enumerate().take(MAX_LISTED) {
                @let (verb, text) = button_label(program, offer);
                @let step = step_receiving(node, &offers, &[index]);
                @let verb = if is_unread(simulation, &step) { "Drop the lost " } else { verb };
                li {
                    @if can_batch && !offer.is_input {
                        input type="checkbox" value=(index) aria-label=(format!("Select {text}"));
                    }
                    button value=(index) { (verb) code { (text) } }
                    @if offer.message.copies > 1 { span .note { (offer.message.copies) " copies" } }
                    @if !offer.ahead.is_empty() {
                        span .note { "with " (offer.ahead.len()) " ahead of it" }
                    }
                    @if index < MAX_PREVIEWS {
                        (preview(simulation, inspector, &step))
                    }
                }
            }
            @if offers.len() > MAX_LISTED {
                li .note { "and " (offers.len() - MAX_LISTED) " more messages" }
            }
            @if simulation.is_recovering(node) {
                li .note { "Messages, timers and inputs wait until the node has recovered." }
            }
            @if can_batch {
                li { button value="selected" disabled { "Deliver the selected messages together" } }
            }
            li {
                button value="none" { (idle_label) }
                (preview(simulation, inspector, &ScheduledStep::new(node, [])))
            }
            @if !faults.is_empty() { li { (fault_menu(program, &faults)) } }
        }
    }
}

/// Returns the verb and the fact on the button of an offer.
fn button_label(program: &Program, offer: &StepOffer) -> (&'static str, String) {
    let fact = &offer.message.fact;
    let (verb, text) = if let Some(label) = spell_connection_event(program, fact) {
        label
    } else if offer.is_input {
        ("Take the input ", spell_fact(program, &program.input_of(fact)))
    } else if program.is_timer(fact.relation) {
        ("Fire ", spell_fact(program, fact))
    } else if let Some(sender) = offer.message.from {
        ("Deliver ", format!("{} from {}", spell_fact(program, fact), program.show_node(sender)))
    } else {
        ("Deliver ", spell_fact(program, fact))
    };
    (verb, visible(&text))
}

/// Returns whether a step would get a message on a connection that its node no longer reads.
fn is_unread(simulation: &mut Simulation<'_>, step: &ScheduledStep) -> bool {
    let program = simulation.program();
    if step.deliver.iter().all(|it| program.message_on_wire(&it.fact).is_none()) {
        return false;
    }
    let saved = simulation.save();
    let record = simulation.deliver(step);
    simulation.rewind(saved);
    record.is_ok_and(|record| record.written_deliveries(program).is_empty())
}

fn fault_menu(program: &Program, faults: &[Fault]) -> Html {
    html! {
        select aria-label="Fault in the next step" {
            option value="" { "no fault" }
            @for (index, fault) in faults.iter().enumerate() {
                option value=(index) { (visible(&fault.show(program))) }
            }
        }
    }
}

/// Returns why a step fails, without the internal number of a rule.
pub(crate) fn describe_error(error: EvalError) -> String {
    if let EvalError::RuntimeError { error, .. } = error {
        format!("a rule {error}")
    } else {
        error.to_string()
    }
}

/// Returns what a step would do, without taking it.
fn preview(
    simulation: &mut Simulation<'_>,
    inspector: &Inspector<'_>,
    step: &ScheduledStep,
) -> Html {
    html! {
        span .effect {
            @match inspector.preview(simulation, step) {
                Ok(row) => (effects(&row)),
                Err(StepError::Eval(EvalError::Stopped(bound))) => {
                    "no preview: a limit was reached (" (bound) ")"
                },
                Err(StepError::Eval(error) | StepError::Observe(error)) => {
                    "fails: " (describe_error(error))
                },
                Err(_) => "not enabled",
            }
        }
    }
}

/// Returns the facts of a relation that hold in the latest steps, each with its location as first
/// value.
fn current_facts(
    simulation: &mut Simulation<'_>,
    relation: RelationId,
) -> Result<Vec<Fact>, EvalError> {
    let program = simulation.program();
    if program.is_observer(relation) {
        return Ok(simulation.snapshot(relation, VisibleNodes::All)?.unwrap_or_default());
    }
    let mut facts = Vec::new();
    for node in program.node_ids() {
        for fact in simulation.latest(node).into_iter().flatten() {
            if fact.relation == relation {
                facts.push(located(program, node, fact));
            }
        }
    }
    Ok(facts)
}
