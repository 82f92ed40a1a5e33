//! A trace on a page: a table in which each step has its slice of the sequence diagram, its text,
//! and the state after it.

pub use super::diagram::markers;
use super::diagram::{Diagram, RowPosition};
use crate::document::Text;
use crate::page::{fact_list, prose, text};
use crate::trace::MAX_STEPS;
use dedalus::escape;
use dedalus::source::SourceMap;
use maud::{Markup, html};
use witness::trace::{
    RUN_NAMES, RuleQuote, StateCell, StepEffectKind, Trace, TraceColumn, TraceDecision,
    TraceReason, TraceRow,
};

/// With more nodes than this, their names are written vertically to save space.
const MAX_HORIZONTAL_NAMES: usize = 5;
/// The names are also written vertically if one has more characters than this.
const MAX_HORIZONTAL_NAME_LENGTH: usize = 10;
/// A name with at most this many characters stays horizontal regardless.
const MAX_SHORT_NAME_LENGTH: usize = 2;
/// With more nodes than this, the table may scroll sideways.
const MAX_NODES_WITHOUT_SCROLLING: usize = 7;
/// The number of relations whose columns the reader can choose. `trace.css` has a rule for each.
const MAX_RELATIONS: usize = 24;

/// Renders the claim, the steps, the reasons and the final state. `trace_index` distinguishes the
/// traces of one page.
pub(crate) fn with_explanation(trace: &Trace, sources: &SourceMap, trace_index: usize) -> Markup {
    html! {
        (claim(trace, sources))
        (steps(trace, trace_index))
        p .note .key {
            "Filled: cited below. Red: refused, or a fault. Dashed: delayed. Cross: lost. "
            @if trace.decision.is_some() { "Purple: the decision. " }
            span .state { "Yellow: changed by this step." }
        }
        div .topics {
            @for topic in &trace.topics {
                div {
                    h3 { "Why " (escape::lines(&topic.condition)) }
                    @for reason in &topic.reasons { (reason_item(reason, sources, trace_index)) }
                }
            }
            @if !trace.final_state.is_empty() { (final_state(trace)) }
        }
    }
}

fn claim(trace: &Trace, sources: &SourceMap) -> Markup {
    html! {
        @if !trace.title.is_empty() { h3 { (prose(&trace.title)) } }
        @if let Some(rule) = &trace.rule { (quote(rule, sources)) }
        ul .conditions {
            @for condition in &trace.conditions { li { (escape::lines(condition)) } }
        }
        @if let Some(decision) = &trace.decision { (choices(decision, sources)) }
        @for remark in &trace.remarks { p .rule { (prose(remark)) } }
    }
}

fn choices(decision: &TraceDecision, sources: &SourceMap) -> Markup {
    html! {
        div .decision {
            @for (run, name) in RUN_NAMES.iter().enumerate() {
                p {
                    b { (name) } " " code { (escape::lines(&decision.choices[run])) }
                    " → " (escape::lines(&decision.outcomes[run]))
                }
            }
        }
        @if let Some(cause) = &decision.cause {
            p .rule { (prose(&cause.text)) ":" }
            (quote(&cause.rule, sources))
        }
    }
}

fn reason_item(reason: &TraceReason, sources: &SourceMap, trace_index: usize) -> Markup {
    html! {
        div .reason {
            @if reason.step.is_some() {
                a .badge href={ "#" (anchor(trace_index, &reason.label)) } { (reason.label) }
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

fn final_state(trace: &Trace) -> Markup {
    html! {
        div {
            h3 { (trace.final_heading) }
            @for (nodes, facts) in &trace.final_state {
                p .rule { b { (escape::lines(nodes)) } " " (fact_list(facts)) }
            }
        }
    }
}

fn link(rule: &RuleQuote, sources: &SourceMap) -> Markup {
    text(&Text::linked(rule.line.clone(), sources, rule.span))
}

fn quote(rule: &RuleQuote, sources: &SourceMap) -> Markup {
    html! { p .rule { (link(rule, sources)) " " code { (escape::lines(&rule.text)) } } }
}

/// Returns the target of links to the row with this label.
pub(crate) fn anchor(trace_index: usize, label: &str) -> String {
    format!("trace-{}-step-{label}", trace_index + 1)
}

/// Renders the table of steps, with at most [`MAX_STEPS`] of each section, and a checkbox for each
/// relation of the state. Two runs stand side by side below their shared steps. `trace_index`
/// distinguishes the traces of one page, which must also contain the [`markers`].
pub fn steps(trace: &Trace, trace_index: usize) -> Markup {
    let has_long_name =
        trace.nodes.iter().any(|name| name.chars().count() > MAX_HORIZONTAL_NAME_LENGTH);
    let is_crowded = trace.nodes.len() > MAX_HORIZONTAL_NAMES || has_long_name;
    let is_huge = trace.nodes.len() > MAX_NODES_WITHOUT_SCROLLING;

    let relations = trace.columns.chunk_by(|left, right| left.relation == right.relation);
    let relations = relations.take(MAX_RELATIONS).collect();
    let table = StepTable { trace, trace_index, relations, diagram: Diagram::new(trace) };
    let sheet = |section| {
        html! {
            div .sheet .crowded[is_crowded] .huge[is_huge] {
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

/// A table with a column for the diagram, one for the text of the steps, and then the *state
/// columns*, each of which shows one relation at one node.
struct StepTable<'t> {
    trace: &'t Trace,
    trace_index: usize,
    /// The state columns of each relation.
    relations: Vec<&'t [TraceColumn]>,
    diagram: Diagram<'t>,
}

impl StepTable<'_> {
    fn checkboxes(&self) -> Markup {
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
    fn header_rows(&self) -> Markup {
        let trace = self.trace;
        html! {
            tr {
                th .lanes rowspan="2" {
                    div {
                        @for name in &trace.nodes {
                            @let is_short = name.chars().count() <= MAX_SHORT_NAME_LENGTH;
                            span .short[is_short] { (escape::lines(name)) }
                        }
                    }
                }
                th .what rowspan="2" { "Step" }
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

    fn section_rows(&self, section_index: usize) -> Markup {
        let trace = self.trace;
        let section = &trace.sections[section_index];
        let end = RowPosition { section: section_index, row: section.rows.len() };
        let omitted = section.rows.len().saturating_sub(MAX_STEPS);

        html! {
            @if !section.title.is_empty() {
                tr {
                    th .part colspan=(2 + trace.columns.len()) { (escape::lines(&section.title)) }
                }
            }
            @for (row_index, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
                @let position = RowPosition { section: section_index, row: row_index };
                @if row.starts_loop { (self.remark_row(position, "Then forever:")) }
                (self.step_row(position, row))
            }

            @if omitted > 0 {
                (self.remark_row(end, &format!("The page leaves out {omitted} more steps.")))
            }
            @if !section.ending.is_empty() { (self.remark_row(end, &section.ending.join(" "))) }
            @if !section.last.is_empty() {
                tr .last .state {
                    // This row fills every state column, whether or not the nodes differ in it.
                    th colspan="2" { (trace.final_heading.trim_end_matches(", where it differs")) }
                    (self.state_cells(&section.last))
                }
            }
        }
    }

    fn step_row(&self, position: RowPosition, row: &TraceRow) -> Markup {
        let id = anchor(self.trace_index, &row.label);
        let node = &self.trace.nodes[row.node];
        html! {
            tr .step .cited[row.is_cited] .racing[row.is_racing] id=(id) data-step=(position.row) {
                td .lanes { svg .diagram { (self.diagram.step_slice(position)) } }
                td .what {
                    p { b { (escape::lines(node)) } " " (escape::lines(&row.trigger)) }
                    p .effects { (effects(&row.effects)) }
                }
                (self.state_cells(&row.cells))
            }
        }
    }

    fn remark_row(&self, position: RowPosition, remark: &str) -> Markup {
        html! {
            tr .remark {
                td .lanes { svg .diagram { (self.diagram.remark_slice(position)) } }
                td colspan=(1 + self.trace.columns.len()) { (prose(remark)) }
            }
        }
    }

    fn state_cells(&self, cells: &[StateCell]) -> Markup {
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
pub fn effects(effects: &[(StepEffectKind, String)]) -> Markup {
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
