//! Shows a state of a run: the facts of each node with their reasons, and the steps that can
//! follow.

use crate::offers::{StepOffer, faults, offers, step_receiving};
use crate::reach::current_facts;
use dedalus::escape::line as visible;
use dedalus::program::{Fact, Fault, NodeId, Program, Property, PropertyKind, RelationKind};
use dedalus::schedule::{ScheduledStep, show_input, show_message};
use dedalus::source::SourceMap;
use itertools::Itertools as _;
use maud::{Markup, html};
use report::reasons::brief;
use report::words::{counted, listed, show_facts};
use semantics::eval::EvalError;
use semantics::snapshot::located;
use semantics::{Simulation, StepError, StepRecord};
use witness::why::Explainer;

/// The maximum number of facts or messages in a list.
pub(crate) const MAX_LISTED: usize = 200;

/// The maximum number of messages to one node whose effect is shown.
const MAX_PREVIEWS: usize = 16;

/// The maximum number of facts that are listed for a violated invariant.
const MAX_VIOLATIONS: usize = 8;

/// The maximum number of facts for each kind of change in a preview.
const MAX_CHANGES: usize = 3;

/// Returns the state of a simulation that has taken the steps in `records`.
pub(crate) fn show(
    simulation: &mut Simulation<'_>,
    sources: &SourceMap,
    records: &[StepRecord],
) -> Markup {
    let program = simulation.program();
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
                @if simulation.has_crashed(node) {
                    p .bad { "crashed" }
                } @else {
                    (step_buttons(simulation, records, node))
                }
                (node_facts(simulation, sources, records, node))
            }
        }
    }
}

fn invariant_status(simulation: &mut Simulation<'_>, invariant: &Property) -> Markup {
    let program = simulation.program();
    let name = html! { code { (visible(&program.show_property(invariant))) } };
    match current_facts(simulation, invariant.relation) {
        Ok(facts) if facts.is_empty() => {
            html! { p .property { (name) " is not violated in this state" } }
        }
        Ok(facts) => {
            let facts: Vec<String> =
                facts.iter().map(|fact| program.show_global_fact(fact)).collect();
            let facts = visible(&listed(&facts, MAX_VIOLATIONS));
            html! { p .property .bad { "✗ " (name) " is violated: " code { (facts) } } }
        }
        Err(error) => html! { p .property .open { (name) " cannot be evaluated: " (error) } },
    }
}

fn history(simulation: &Simulation<'_>) -> Markup {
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

/// Returns whether a fact can change, and belongs to a relation that the user wrote.
fn is_shown(program: &Program, fact: &Fact) -> bool {
    program.relation(fact.relation).kind != RelationKind::Static
        && !program.helpers.contains(&fact.relation)
}

/// Returns the facts of the latest step of a node, and the further facts that it carries to its
/// next step.
fn node_facts(
    simulation: &Simulation<'_>,
    sources: &SourceMap,
    records: &[StepRecord],
    node: NodeId,
) -> Markup {
    let program = simulation.program();
    let Some(last_step) = records.iter().rposition(|record| record.node == node) else {
        return html! {};
    };
    let derived = &records[last_step].derived;
    let present = derived.with(simulation.carried(node));
    let facts: Vec<&Fact> = present.iter().filter(|fact| is_shown(program, fact)).collect();
    let mut explainer = Explainer::new(program, records);
    html! {
        @for fact in facts.iter().copied().take(MAX_LISTED) {
            @let text = visible(&program.show_fact(node, fact));
            @if derived.contains(fact) {
                @let (how, parts) =
                    explainer.explain_presence(&located(program, node, fact), last_step);
                details .fact {
                    summary title="Why is this true?" { code { (text) } }
                    p .note { (visible(&brief(program, sources, records, how, &parts))) }
                }
            } @else if !simulation.has_crashed(node) {
                p .next { code { (text) } span .note { " in the next step" } }
            }
        }
        @if facts.len() > MAX_LISTED {
            p .note { "and " (facts.len() - MAX_LISTED) " more facts" }
        }
    }
}

/// Returns the buttons for the next step of a node.
fn step_buttons(simulation: &mut Simulation<'_>, records: &[StepRecord], node: NodeId) -> Markup {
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
                @let (verb, text) = button_label(program, node, offer);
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
                        span .effect {
                            (preview(simulation, &step_receiving(node, &offers, &[index])))
                        }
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
                span .effect { (preview(simulation, &ScheduledStep::new(node, []))) }
            }
            @if !faults.is_empty() { li { (fault_menu(program, &faults)) } }
        }
    }
}

/// Returns the verb and the fact on the button of an offer.
fn button_label(program: &Program, node: NodeId, offer: &StepOffer) -> (&'static str, String) {
    let fact = &offer.message.fact;
    if offer.is_input {
        ("Take the input ", visible(&show_input(program, node, fact)))
    } else if program.is_timer(fact.relation) {
        ("Fire ", visible(&program.show_fact(node, fact)))
    } else {
        ("Deliver ", visible(&show_message(program, node, &offer.message)))
    }
}

fn fault_menu(program: &Program, faults: &[Fault]) -> Markup {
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

/// Returns what a step would change, without taking it.
fn preview(simulation: &mut Simulation<'_>, step: &ScheduledStep) -> String {
    let program = simulation.program();
    let node = step.node;
    let saved = simulation.save();
    let before = simulation.latest(node).cloned().unwrap_or_default();
    let record = match simulation.deliver(step) {
        Ok(record) => record,
        Err(StepError::Eval(EvalError::Stopped(bound))) => {
            return format!("no preview: a limit was reached ({bound})");
        }
        Err(StepError::Eval(error) | StepError::Observe(error)) => {
            return format!("fails: {}", describe_error(error));
        }
        Err(_) => return "not enabled".to_string(),
    };

    let texts = |facts: &mut dyn Iterator<Item = &Fact>| -> Vec<String> {
        facts
            .filter(|fact| is_shown(program, fact))
            .map(|fact| program.show_fact(node, fact))
            .collect()
    };
    let is_derived = |fact: &&Fact| step.deliver.iter().all(|message| message.fact != **fact);
    let changes = [
        ("+", texts(&mut record.derived.difference(&before).filter(is_derived))),
        ("−", texts(&mut before.difference(&record.derived))),
        ("next", texts(&mut simulation.carried(node).difference(&record.derived))),
        ("sends", show_facts(program, &record.sent)),
        ("cancels", texts(&mut record.cancelled.iter())),
        ("history:", record.recorded.iter().map(|fact| program.show_global_fact(fact)).collect()),
    ];
    simulation.rewind(saved);

    let summary = changes
        .iter()
        .filter(|(_, facts)| !facts.is_empty())
        .map(|(label, facts)| format!("{label} {}", listed(facts, MAX_CHANGES)))
        .join(" · ");
    visible(&summary)
}
