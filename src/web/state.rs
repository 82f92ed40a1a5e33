//! Shows a state of a run: the facts of each node with their reasons, and the steps that can
//! follow.

use crate::offers::{faults, offers, step};
use crate::reach::current;
use dedalus::escape::line as visible;
use dedalus::program::{Fact, Kind, NodeId, Program, PropertyKind};
use dedalus::schedule::{ScheduledStep, show_copy, show_input};
use dedalus::source::SourceMap;
use maud::{Markup, html};
use report::reasons::brief;
use report::words::{counted, listed, shown};
use semantics::eval::EvalError;
use semantics::{Impossible, Simulation, StepRecord};
use witness::why::Explainer;

/// The maximum number of facts or messages in a list.
pub const MAX_LISTED: usize = 200;

/// The maximum number of messages to one node whose effect is shown.
const MAX_PREVIEWS: usize = 16;

/// Returns the state of a simulation that has taken the steps in `records`.
pub fn show(
    simulation: &mut Simulation<'_>,
    sources: &SourceMap,
    records: &[StepRecord],
) -> Markup {
    let program = simulation.program();
    html! {
        @for property in program.properties.iter().filter(|property| property.kind == PropertyKind::Never) {
            @let name = visible(&program.show_property(property));
            @match current(simulation, property.relation) {
                Ok(facts) if facts.is_empty() => { p .property { code { (name) } " is not violated in this state" } },
                Ok(facts) => {
                    @let facts: Vec<String> = facts.iter().map(|fact| program.show_global_fact(fact)).collect();
                    p .property .bad { "✗ " code { (name) } " is violated: " code { (visible(&listed(&facts, 8))) } }
                },
                Err(error) => { p .property .open { code { (name) } " cannot be evaluated: " (error) } },
            }
        }
        @if !program.environment.history.is_empty() {
            @let facts: Vec<String> = simulation.history().iter().map(|fact| program.show_global_fact(fact)).collect();
            p .property { "History: " @if facts.is_empty() { "empty" } @else { code { (visible(&listed(&facts, MAX_LISTED))) } } }
        }
        @for node in program.node_ids() {
            form .card data-node=(node.0) {
                h3 {
                    (visible(&program.show_node(node)))
                    span .note { " after " (counted(simulation.steps_taken(node), "step")) }
                }
                @if simulation.has_crashed(node) { p .bad { "crashed" } } @else { (choices(simulation, records, node)) }
                (facts(simulation, sources, records, node))
            }
        }
    }
}

/// Returns whether a fact can change, and belongs to a relation that the user wrote.
fn is_shown(program: &Program, fact: &Fact) -> bool {
    program.relation(fact.relation).kind != Kind::Static
        && !program.helpers.contains(&fact.relation)
}

/// Returns the facts of the latest step of a node, and the further facts that it carries to its
/// next step.
fn facts(
    simulation: &Simulation<'_>,
    sources: &SourceMap,
    records: &[StepRecord],
    node: NodeId,
) -> Markup {
    let program = simulation.program();
    let Some(at) = records.iter().rposition(|record| record.node == node) else { return html! {} };
    let (holds, carried) = (&records[at].derived, simulation.carried(node));
    let all: Vec<&Fact> = holds.union(carried).filter(|fact| is_shown(program, fact)).collect();
    let mut reasons = Explainer::new(program, records);
    html! {
        @for fact in all.iter().copied().take(MAX_LISTED) {
            @let text = visible(&program.show_fact(node, fact));
            @if holds.contains(fact) {
                @let (how, parts) = reasons.present(&semantics::snapshot::located(program, node, fact), at);
                details .fact {
                    summary title="Why is this true?" { code { (text) } }
                    p .note { (visible(&brief(program, sources, records, how, &parts))) }
                }
            } @else if !simulation.has_crashed(node) {
                p .next { code { (text) } span .note { " in the next step" } }
            }
        }
        @if all.len() > MAX_LISTED { p .note { "and " (all.len() - MAX_LISTED) " more facts" } }
    }
}

/// Returns the buttons for the next step of a node.
fn choices(simulation: &mut Simulation<'_>, records: &[StepRecord], node: NodeId) -> Markup {
    let program = simulation.program();
    let (offers, faults) = (offers(simulation, node), faults(program, records, node));
    let can_batch =
        offers.iter().filter(|offer| !offer.is_input).count() > 1 && !program.is_serial(node);
    html! {
        ul .offers {
            @for (index, offer) in offers.iter().enumerate().take(MAX_LISTED) {
                @let (verb, text) = match &offer.message.fact {
                    fact if offer.is_input => ("Take the input ", visible(&show_input(program, node, fact))),
                    fact if program.is_timer(fact.relation) => ("Fire ", visible(&program.show_fact(node, fact))),
                    _ => ("Deliver ", visible(&show_copy(program, node, &offer.message))),
                };
                li {
                    @if can_batch && !offer.is_input { input type="checkbox" value=(index) aria-label=(format!("Select {text}")); }
                    button value=(index) { (verb) code { (text) } }
                    @if offer.message.copies > 1 { span .note { (offer.message.copies) " copies" } }
                    @if !offer.ahead.is_empty() { span .note { "with " (offer.ahead.len()) " ahead of it" } }
                    @if index < MAX_PREVIEWS { span .effect { (effect(simulation, &step(node, &offers, &[index]))) } }
                }
            }
            @if offers.len() > MAX_LISTED { li .note { "and " (offers.len() - MAX_LISTED) " more messages" } }
            @if can_batch { li { button value="selected" disabled { "Deliver the selected messages together" } } }
            li {
                button value="none" { "Step without messages" }
                span .effect { (effect(simulation, &ScheduledStep::of(node, []))) }
            }
            @if !faults.is_empty() {
                li {
                    select aria-label="Fault in the next step" {
                        option value="" { "no fault" }
                        @for (index, fault) in faults.iter().enumerate() {
                            option value=(index) { (visible(&fault.show(program))) }
                        }
                    }
                }
            }
        }
    }
}

/// Returns why a step fails, without the internal number of a rule.
pub fn reason(error: EvalError) -> String {
    if let EvalError::RuntimeError { error, .. } = error {
        format!("a rule {error}")
    } else {
        error.to_string()
    }
}

/// Returns what a step would change, without taking it.
fn effect(simulation: &mut Simulation<'_>, step: &ScheduledStep) -> String {
    let (program, node, moment) = (simulation.program(), step.node, simulation.moment());
    let before = simulation.latest(node).cloned().unwrap_or_default();
    let record = match simulation.deliver(step) {
        Ok(record) => record,
        Err(Impossible::Eval(EvalError::Stopped(bound))) => {
            return format!("no preview: a limit was reached ({bound})");
        }
        Err(Impossible::Eval(error) | Impossible::Observe(error)) => {
            return format!("fails: {}", reason(error));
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
        ("sends", shown(program, &record.sent)),
        ("cancels", texts(&mut record.cancelled.iter())),
        ("history:", record.recorded.iter().map(|fact| program.show_global_fact(fact)).collect()),
    ];
    simulation.rewind(moment);
    let changes = changes.iter().filter(|(_, facts)| !facts.is_empty());
    visible(
        &changes
            .map(|(lead, facts)| format!("{lead} {}", listed(facts, 3)))
            .collect::<Vec<_>>()
            .join(" · "),
    )
}
