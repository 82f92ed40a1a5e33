//! A trace on a page: a table in which each step has its slice of the sequence diagram, its text,
//! and the state after it.

use super::diagram::Diagram;
pub use super::diagram::markers;
use crate::document::Text;
use crate::page::text;
use crate::trace::MAX_STEPS;
use dedalus::escape::lines as visible;
use dedalus::source::SourceMap;
use maud::{Markup, html};
use witness::trace::{Cell, Effect, Quote, Row, Trace};

/// Returns the claim, the steps, the final state and the reasons. `number` distinguishes the traces
/// of one page.
pub fn whole(trace: &Trace, sources: &SourceMap, number: usize) -> Markup {
    let link = |rule: &Quote| text(&Text::linked(rule.place.clone(), sources, rule.span));
    let quote =
        |rule: &Quote| html! { p .rule { (link(rule)) " " code { (visible(&rule.text)) } } };
    html! {
        @if !trace.title.is_empty() { h3 { (text(&trace.title.as_str().into())) } }
        @if let Some(rule) = &trace.rule { (quote(rule)) }
        ul .conditions { @for condition in &trace.conditions { li { (visible(condition)) } } }
        @if !trace.race.is_empty() { p .rule { (visible(&trace.race.join("; "))) "." } }
        (steps(trace, number))
        p .note .key { "Filled: cited below. Red: refused, or a fault. Dashed: delayed. Cross: lost. " span .state { "Yellow: changed by this step." } }
        div .topics {
            @for topic in &trace.topics { div {
                h3 { "Why " (visible(&topic.condition)) }
                @for reason in &topic.reasons { div .reason {
                    @if reason.step.is_some() {
                        a .badge href={ "#" (anchor(number, &reason.label)) } { (reason.label) }
                    } @else {
                        span .badge { "end" }
                    }
                    div {
                        p { (visible(&reason.text)) @for rule in &reason.mentioned { " · " (link(rule)) } }
                        @for rule in &reason.quoted { (quote(rule)) }
                    }
                } }
            } }
            @if !trace.final_state.is_empty() { div {
                h3 { (trace.final_heading) }
                @for (nodes, facts) in &trace.final_state { p .rule { b { (visible(nodes)) } " " (text(&Text::facts(facts.clone()))) } }
            } }
        }
    }
}

pub(crate) fn anchor(number: usize, label: &str) -> String {
    format!("trace-{}-step-{label}", number + 1)
}

/// Returns the table of steps, with at most [`MAX_STEPS`] of each section. The page must also have
/// the [`markers`].
pub fn steps(trace: &Trace, number: usize) -> Markup {
    let diagram = Diagram::new(trace);
    let slice =
        |here, is_step| html! { td .lanes { svg .diagram { (diagram.slice(here, is_step)) } } };
    let remark = |here, words: &str| html! { tr .remark { (slice(here, false)) td colspan=(1 + trace.columns.len()) { (visible(words)) } } };
    let is_crowded =
        trace.nodes.len() > 5 || trace.nodes.iter().any(|name| name.chars().count() > 10);
    html! {
        div .sheet .crowded[is_crowded] .huge[trace.nodes.len() > 7] { table .trace {
            thead {
                tr {
                    th .lanes rowspan="2" { div { @for name in &trace.nodes { span .short[name.chars().count() <= 2] { (visible(name)) } } } }
                    th .what rowspan="2" { "Step" }
                    @for group in trace.columns.chunk_by(|one, other| one.0 == other.0) {
                        th .state .first colspan=(group.len()) { (visible(&trace.nodes[group[0].0])) }
                    }
                }
                tr { @for (at, (_, name)) in trace.columns.iter().enumerate() { td .state .first[starts_node(trace, at)] { (visible(name)) } } }
            }
            @for (index, section) in trace.sections.iter().enumerate() { tbody {
                @if !section.title.is_empty() { tr { th .part colspan=(2 + trace.columns.len()) { (visible(&section.title)) } } }
                @for (at, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
                    @if row.starts_loop { (remark((index, at), "Then forever:")) }
                    tr .step .cited[row.is_cited] id=(anchor(number, &row.label)) data-step=(at) {
                        (slice((index, at), true)) (step(trace, row)) (cells(trace, &row.cells))
                    }
                }
                @let end = (index, section.rows.len());
                @if end.1 > MAX_STEPS { (remark(end, &format!("The page leaves out {} more steps.", end.1 - MAX_STEPS))) }
                @if !section.ending.is_empty() { (remark(end, &section.ending.join(" "))) }
                @if !section.last.is_empty() { tr .last .state { th colspan="2" { (trace.final_heading.trim_end_matches(", where it differs")) } (cells(trace, &section.last)) } }
            } }
        } }
    }
}

fn starts_node(trace: &Trace, column: usize) -> bool {
    column == 0 || trace.columns[column - 1].0 != trace.columns[column].0
}

fn step(trace: &Trace, row: &Row) -> Markup {
    html! {
        td .what {
            p { b { (visible(&trace.nodes[row.node])) } " " (visible(&row.trigger)) }
            p .effects { @for (at, (effect, words)) in row.effects.iter().enumerate() {
                @if at > 0 { "; " }
                span .refusal[*effect == Effect::Refusal] .fault[*effect == Effect::Fault] { (visible(words)) }
            } }
        }
    }
}

fn cells(trace: &Trace, cells: &[Cell]) -> Markup {
    html! {
        @for (at, cell) in cells.iter().enumerate() {
            td .state .first[starts_node(trace, at)] .marked[cell.is_marked] {
                @if cell.facts.is_empty() { "·" }
                @for fact in &cell.facts { p { (visible(fact)) } }
            }
        }
    }
}
