//! A trace on a page: its explanation, its charts, and a table in which each step has its text and
//! the state after it.

use super::GROUNDS;
use super::chart::charts;
use crate::document::Text;
use crate::page::{fact_list, prose, text};
use crate::trace::MAX_STEPS;
use dedalus::escape;
use dedalus::source::SourceMap;
use maud::{Html, html};
use witness::trace::{
    ChainStep, RUN_NAMES, RuleQuote, StateCell, StepEffectKind, Trace, TraceChain, TraceColumn,
    TraceDecision, TraceReason, TraceRow,
};

/// With more nodes than this, the table may scroll sideways.
const MAX_NODES_WITHOUT_SCROLLING: usize = 7;
/// The number of relations whose columns the reader can choose. `trace.css` has a rule for each.
const MAX_RELATIONS: usize = 24;

/// Renders the claim, its reasons beside the charts, the steps and the final state. `trace_index`
/// distinguishes the traces of one page.
pub(crate) fn with_explanation(trace: &Trace, sources: &SourceMap, trace_index: usize) -> Html {
    html! {
        (claim(trace, sources))
        div .overview {
            @if trace.chain.is_some() || !trace.topics.is_empty() {
                div .topics {
                    @if let Some(it) = &trace.chain { (chain(it, sources, trace_index)) }
                    @for topic in &trace.topics {
                        h3 { "Why " (escape::lines(&topic.condition)) }
                        @for reason in &topic.reasons {
                            (reason_item(reason, sources, trace_index))
                        }
                    }
                }
            }
            (pictures(trace))
        }
        (steps(trace, trace_index))
        p .note .key {
            "Filled: cited above. Red: refused, or a fault. "
            span .state { "Yellow: changed by this step." }
        }
        @if !trace.final_state.is_empty() { (final_state(trace)) }
    }
}

/// Renders the message sequence chart of each run.
pub fn pictures(trace: &Trace) -> Html {
    html! {
        div .charts {
            @for chart in charts(trace) {
                svg .picture .chart role="img" aria-label="Message sequence chart"
                    width=(chart.width) height=(chart.height)
                    viewBox={ "0 0 " (chart.width) " " (chart.height) }
                {
                    (chart.content)
                }
            }
        }
    }
}

fn chain(chain: &TraceChain, sources: &SourceMap, trace_index: usize) -> Html {
    html! {
        @for passage in &chain.passages {
            h3 { (escape::lines(&passage.heading)) }
            @for ChainStep { label, text, rules, contrast, .. } in &passage.steps {
                div .reason {
                    (badge(trace_index, label))
                    div {
                        p { (escape::lines(text)) }
                        @for rule in rules { (quote(rule, sources)) }
                        @if let Some(contrast) = contrast { p .note { (prose(contrast)) } }
                    }
                }
            }
        }
        @if !chain.grounds.is_empty() {
            h3 { (GROUNDS) }
            @for rule in &chain.grounds { (quote(rule, sources)) }
        }
    }
}

/// Renders a link to the row with this label.
fn badge(trace_index: usize, label: &str) -> Html {
    html! { a .badge href={ "#" (anchor(trace_index, label)) } { (label) } }
}

fn claim(trace: &Trace, sources: &SourceMap) -> Html {
    html! {
        @if !trace.title.is_empty() { h3 { (prose(&trace.title)) } }
        @if let Some(rule) = &trace.rule { (quote(rule, sources)) }
        ul .conditions {
            @for condition in &trace.conditions { li { (escape::lines(condition)) } }
        }
        @if let Some(decision) = &trace.decision { (choices(decision)) }
        @for remark in &trace.remarks { p .rule { (prose(remark)) } }
    }
}

fn choices(decision: &TraceDecision) -> Html {
    html! {
        div .decision {
            @for (run, name) in RUN_NAMES.iter().enumerate() {
                p .(format!("racer{run}")) {
                    b { (name) } " " code { (escape::lines(&decision.choices[run])) }
                    " → " (escape::lines(&decision.outcomes[run]))
                }
            }
        }
    }
}

fn reason_item(reason: &TraceReason, sources: &SourceMap, trace_index: usize) -> Html {
    html! {
        div .reason {
            @if reason.step.is_some() {
                (badge(trace_index, &reason.label))
            } @else {
                span .badge { "end" }
            }
            div {
                p {
                    (escape::lines(&reason.text))
                    @if reason.is_refusal && reason.text.is_empty() { "refused by" }
                    @for rule in &reason.mentioned { " · " (link(rule, sources)) }
                }
                @for rule in &reason.quoted { (quote(rule, sources)) }
            }
        }
    }
}

fn final_state(trace: &Trace) -> Html {
    html! {
        div {
            h3 { (trace.final_heading) }
            @for (nodes, facts) in &trace.final_state {
                p .rule { b { (escape::lines(nodes)) } " " (fact_list(facts)) }
            }
        }
    }
}

fn link(rule: &RuleQuote, sources: &SourceMap) -> Html {
    text(&Text::linked(rule.line.clone(), sources, rule.span))
}

fn quote(rule: &RuleQuote, sources: &SourceMap) -> Html {
    html! { p .rule { (link(rule, sources)) " " code { (escape::lines(&rule.text)) } } }
}

/// Returns the target of links to the row with this label.
pub(crate) fn anchor(trace_index: usize, label: &str) -> String {
    format!("trace-{}-step-{label}", trace_index + 1)
}

/// Renders the table of steps, with at most [`MAX_STEPS`] of each section, and a checkbox for each
/// relation of the state. Two runs stand side by side below their shared steps. `trace_index`
/// distinguishes the traces of one page.
pub fn steps(trace: &Trace, trace_index: usize) -> Html {
    let is_huge = trace.nodes.len() > MAX_NODES_WITHOUT_SCROLLING;

    let relations = trace.columns.chunk_by(|left, right| left.relation == right.relation);
    let relations = relations.take(MAX_RELATIONS).collect();
    let table = StepTable { trace, trace_index, relations };
    let sheet = |section| {
        html! {
            div .sheet .huge[is_huge] {
                table .trace {
                    thead { (table.header_rows()) }
                    tbody { (table.section_rows(section)) }
                }
            }
        }
    };
    html! {
        div .viewer {
            @if !table.relations.is_empty() { (table.checkboxes()) }
            @if let [shared, _, _] = &trace.sections[..] {
                @if !shared.is_empty() { div .prefix { (sheet(0)) } }
                div .fork { (sheet(1)) (sheet(2)) }
            } @else {
                (sheet(0))
            }
        }
    }
}

/// Returns the class of the checkbox and the cells of the relation with this index.
fn relation_class(index: usize) -> String {
    format!("r{index}")
}

/// A table with a column for the labels of the steps, one for their text, and then the *state
/// columns*, each of which shows one relation at one node.
struct StepTable<'t> {
    trace: &'t Trace,
    trace_index: usize,
    /// The state columns of each relation.
    relations: Vec<&'t [TraceColumn]>,
}

impl StepTable<'_> {
    fn checkboxes(&self) -> Html {
        html! {
            p .columns {
                "State: "
                @for (index, columns) in self.relations.iter().enumerate() {
                    @let TraceColumn { relation, is_default, .. } = &columns[0];
                    label {
                        input .(relation_class(index)) type="checkbox" checked[*is_default];
                        (escape::lines(relation))
                    }
                    " "
                }
            }
        }
    }

    /// Iterates over the state columns, each with its classes.
    fn state_columns(&self) -> impl Iterator<Item = (&TraceColumn, String)> {
        self.relations.iter().enumerate().flat_map(|(index, columns)| {
            columns.iter().enumerate().map(move |(position, column)| {
                let first = if position == 0 { " first" } else { "" };
                (column, format!("state {}{first}", relation_class(index)))
            })
        })
    }

    /// Renders two rows: state columns have their relation in the first, and their node in the
    /// second.
    fn header_rows(&self) -> Html {
        let trace = self.trace;
        html! {
            tr {
                th .what rowspan="2" colspan="2" { "Step" }
                @for (index, columns) in self.relations.iter().enumerate() {
                    th .state .first .(relation_class(index)) colspan=(columns.len()) {
                        (escape::lines(&columns[0].relation))
                    }
                }
            }
            tr {
                @for (column, classes) in self.state_columns() {
                    td .(classes) { (escape::lines(&trace.nodes[column.node])) }
                }
            }
        }
    }

    fn section_rows(&self, section_index: usize) -> Html {
        let trace = self.trace;
        let section = &trace.sections[section_index];
        let omitted = section.rows.len().saturating_sub(MAX_STEPS);

        html! {
            @if !section.title.is_empty() {
                tr {
                    th .part colspan=(2 + trace.columns.len()) { (escape::lines(&section.title)) }
                }
            }
            @for (row_index, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
                @if row.starts_loop { (self.remark_row("Then forever:")) }
                (self.step_row(row_index, row))
            }

            @if omitted > 0 {
                (self.remark_row(&format!("The page leaves out {omitted} more steps.")))
            }
            @if !section.ending.is_empty() { (self.remark_row(&section.ending.join(" "))) }
            @if !section.last.is_empty() {
                tr .last .state {
                    // This row fills every state column, whether or not the nodes differ in it.
                    th colspan="2" { (trace.final_heading.trim_end_matches(", where it differs")) }
                    (self.state_cells(&section.last))
                }
            }
        }
    }

    fn step_row(&self, position: usize, row: &TraceRow) -> Html {
        let id = anchor(self.trace_index, &row.label);
        let node = &self.trace.nodes[row.node];
        html! {
            tr .step .cited[row.is_cited] .racing[row.is_racing] id=(id) data-step=(position) {
                td .number { span { (row.label) } }
                td .what {
                    p { b { (escape::lines(node)) } " " (escape::lines(&row.trigger)) }
                    p .effects { (effects(&row.effects)) }
                }
                (self.state_cells(&row.cells))
            }
        }
    }

    fn remark_row(&self, remark: &str) -> Html {
        html! {
            tr .remark {
                td colspan=(2 + self.trace.columns.len()) { (prose(remark)) }
            }
        }
    }

    fn state_cells(&self, cells: &[StateCell]) -> Html {
        html! {
            @for ((_, classes), cell) in self.state_columns().zip(cells) {
                td .(classes) .marked[cell.is_marked] {
                    @if cell.facts.is_empty() { "·" }
                    @for fact in &cell.facts { p { (escape::lines(fact)) } }
                }
            }
        }
    }
}

/// Renders what a step does.
pub fn effects(effects: &[(StepEffectKind, String)]) -> Html {
    html! {
        @for (index, (effect, words)) in effects.iter().enumerate() {
            @if index > 0 { "; " }
            span .refusal[*effect == StepEffectKind::Refusal]
                .fault[*effect == StepEffectKind::Fault] {
                (escape::lines(words))
            }
        }
    }
}
