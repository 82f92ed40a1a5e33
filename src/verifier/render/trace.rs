//! Prints a [`Trace`] as text. Long facts are wrapped, and never cut. [`page`] and [`svg`] also
//! draw it as a message sequence chart.
//!
//! A trace starts with its *claim*, such as the violated property. Its reasons follow, or for
//! two runs the chain that leads to their outcomes. Then each step has a row with its label, its
//! node, its *trigger* (what the node handles) and its effects. The final state comes last.

mod chart;
mod lists;
pub mod page;
pub mod svg;

use crate::style::{Style, Tone};
use crate::wrap::{pad, width_of};
use lists::{wrap_item, wrap_list};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use witness::trace::{
    ChainStep, RUN_NAMES, RuleQuote, StepEffectKind, Trace, TraceChain, TraceDecision, TraceReason,
    TraceRow,
};

/// The number of steps of a run that a page or a picture shows at most.
pub const MAX_STEPS: usize = 800;

/// The number of rows on which each candidate layout is tried.
const SAMPLE_ROWS: usize = 100;

/// A trace as text, in two parts so that a summary can go between them.
#[derive(Debug)]
pub struct TraceText {
    /// What the trace shows, such as the violated property.
    pub claim: String,
    /// The chain or the reasons, the steps and the final state.
    pub body: String,
}

impl TraceText {
    /// Returns the claim, followed by the body.
    pub fn concat(self) -> String {
        self.claim + &self.body
    }
}

/// Renders a trace for a terminal.
pub fn text(trace: &Trace, style: Style) -> TraceText {
    let layout = Layout::most_compact(trace, style.width);
    let mut steps = step_lines(trace, layout, style);
    steps.extend(final_state_lines(trace, style));
    let reasons = reason_lines(trace, layout, style);
    let chain = trace.chain.as_ref().map(|it| chain_lines(it, style)).unwrap_or_default();

    let mut body = String::new();
    for paragraph in [chain, reasons, steps] {
        if !paragraph.is_empty() {
            body.push('\n');
            body.push_str(&join_lines(paragraph));
        }
    }
    TraceText { claim: join_lines(claim_lines(trace, style.width)), body }
}

fn join_lines(lines: Vec<String>) -> String {
    lines.into_iter().map(|line| line + "\n").collect()
}

/// Returns the opening of a trace, wrapped to `width` columns.
pub fn claim_lines(trace: &Trace, width: usize) -> Vec<String> {
    let mut lines = crate::wrap::wrap(&trace.title, width);
    if let Some(rule) = &trace.rule {
        lines.extend(quote_lines("  ", rule, width));
    }
    lines.extend(wrap_list("  ", &trace.conditions, ";", width));
    if let Some(decision) = &trace.decision {
        lines.extend(decision_lines(decision, width));
    }
    lines.extend(wrap_list("  ", &trace.remarks, "", width));
    lines
}

fn decision_lines(decision: &TraceDecision, width: usize) -> Vec<String> {
    let TraceDecision { choices, outcomes, .. } = decision;
    let widest = |texts: &[String; 2]| width_of(&texts[0]).max(width_of(&texts[1]));
    let fits = "  A    ".len() + widest(choices) + widest(outcomes) <= width;
    let choice_width = if fits { widest(choices) } else { 0 };

    let mut lines = Vec::new();
    for (run, name) in RUN_NAMES.iter().enumerate() {
        lines.extend(named_list(
            &format!("  {name}  "),
            &choices[run],
            choice_width,
            &outcomes[run..=run],
            width,
        ));
    }
    lines
}

/// The heading of [`TraceChain::grounds`].
const GROUNDS: &str = "These steps also rest on";

/// Returns the text of a chain.
pub fn chain_lines(chain: &TraceChain, style: Style) -> Vec<String> {
    let width = style.width;
    let label_width = chain.steps().map(|(_, step)| step.label.len()).max().unwrap_or(0);
    // Rules start two columns to the right of the sentence that they belong to.
    let quote_indent = " ".repeat(label_width + 5);
    let heading = |text: &str| {
        wrap_item("", text, width).into_iter().map(|line| style.paint(Tone::Strong, &line))
    };

    let mut lines = Vec::new();
    for passage in &chain.passages {
        lines.extend(heading(&passage.heading));
        for ChainStep { label, text, rules, contrast, .. } in &passage.steps {
            lines.extend(wrap_item(&format!("  {label:>label_width$} "), text, width));
            lines.extend(rules.iter().flat_map(|rule| quote_lines(&quote_indent, rule, width)));
            lines.extend(contrast.iter().flat_map(|text| wrap_item(&quote_indent, text, width)));
        }
    }
    if !chain.grounds.is_empty() {
        lines.extend(heading(GROUNDS));
        lines.extend(chain.grounds.iter().flat_map(|rule| quote_lines(&quote_indent, rule, width)));
    }
    lines
}

fn step_lines(trace: &Trace, layout: Layout, style: Style) -> Vec<String> {
    let mut lines = Vec::new();
    for section in trace.sections.iter().filter(|section| !section.is_empty()) {
        if !section.title.is_empty() {
            lines.push(style.paint(Tone::Strong, &section.title));
        }
        for row in &section.rows {
            if row.starts_loop {
                lines.push("  Then forever:".to_string());
            }
            let has_fault = row.effects.iter().any(|(effect, _)| *effect == StepEffectKind::Fault);
            for line in layout.row_lines(trace, row) {
                lines.push(if has_fault { style.paint(Tone::Bad, &line) } else { line });
            }
        }
        lines.extend(wrap_list("  ", &section.ending, "", style.width));
    }
    lines
}

fn final_state_lines(trace: &Trace, style: Style) -> Vec<String> {
    let Some(widest_name) = trace.final_state.iter().map(|(nodes, _)| width_of(nodes)).max() else {
        return Vec::new();
    };
    let name_width = widest_name.min(style.width / 3);

    let mut lines = vec![style.paint(Tone::Strong, &trace.final_heading)];
    for (nodes, facts) in &trace.final_state {
        lines.extend(named_list("  ", nodes, name_width, facts, style.width));
    }
    lines
}

fn reason_lines(trace: &Trace, layout: Layout, style: Style) -> Vec<String> {
    let label_width = layout.label_width;
    // Rules start two columns to the right of the sentence that they belong to.
    let quote_indent = " ".repeat(label_width + 5);

    let mut lines = Vec::new();
    for topic in &trace.topics {
        for line in wrap_item("Why ", &topic.condition, style.width) {
            lines.push(style.paint(Tone::Strong, &line));
        }
        for reason in &topic.reasons {
            let mut prefix = format!("  {:>label_width$} ", reason.label);
            if !reason.text.is_empty() {
                lines.extend(wrap_item(&prefix, &sentence(reason), style.width));
                prefix.clone_from(&quote_indent);
            }
            let verb = match (reason.text.is_empty(), reason.is_refusal) {
                (true, true) => "refused by ",
                (true, false) => "uses ",
                (false, _) => "",
            };
            for RuleQuote { line, text, .. } in &reason.quoted {
                lines.extend(wrap_item(&prefix, &format!("{verb}{line}: {text}"), style.width));
                // Each reason has its label once, however many rules it quotes.
                prefix = " ".repeat(prefix.len());
            }
        }
    }
    lines
}

fn quote_lines(indent: &str, rule: &RuleQuote, width: usize) -> Vec<String> {
    wrap_item(indent, &format!("{}: {}", rule.line, rule.text), width)
}

/// Returns the text of a reason, followed by references to the rules that it does not quote, as in
/// `(also line 7, line 9)`.
fn sentence(reason: &TraceReason) -> String {
    let mut references = Vec::new();
    for rule in &reason.mentioned {
        let place = &rule.line;
        // A text such as "line 7 needs …" refers to the rule by itself.
        let is_already_named = reason.text.contains(&format!("{place} needs"));
        if is_already_named {
            continue;
        }
        references.push(match rule.text.split_once(' ') {
            Some((keyword @ ("may" | "must"), _)) => format!("the `{keyword}` rule at {place}"),
            _ => place.clone(),
        });
    }

    if references.is_empty() {
        return reason.text.clone();
    }
    let also = if reason.quoted.is_empty() { "" } else { "also " };
    format!("{} ({also}{})", reason.text, references.join(", "))
}

/// The widths in the table of steps. The effects get the rest of the line.
#[derive(Clone, Copy)]
struct Layout {
    label_width: usize,
    node_width: usize,
    trigger_width: usize,
    line_width: usize,
}

impl Layout {
    /// Chooses the width of the triggers that gives the fewest lines, and the widest in a tie.
    fn most_compact(trace: &Trace, line_width: usize) -> Layout {
        let rows = || trace.sections.iter().flat_map(|section| &section.rows);
        let label_width = rows().map(|row| row.label.len()).max().unwrap_or(1);
        let node_width = rows().map(|row| width_of(&trace.nodes[row.node])).max().unwrap_or(0);
        let narrowest = Layout { label_width, node_width, trigger_width: 0, line_width };

        // Triggers get less than half of the space that they share with the effects.
        let limit = line_width.saturating_sub(label_width + node_width) / 2;
        let trigger_widths: BTreeSet<usize> = rows().map(|row| width_of(&row.trigger)).collect();
        let candidates = trigger_widths
            .range(..limit)
            .map(|&trigger_width| Layout { trigger_width, ..narrowest });

        let line_count = |layout: &Layout| -> usize {
            rows().take(SAMPLE_ROWS).map(|row| layout.row_lines(trace, row).len()).sum()
        };
        candidates
            .min_by_key(|layout| (line_count(layout), Reverse(layout.trigger_width)))
            .unwrap_or(narrowest)
    }

    fn row_lines(self, trace: &Trace, row: &TraceRow) -> Vec<String> {
        let Layout { label_width, node_width, trigger_width, line_width } = self;
        let node = pad(&trace.nodes[row.node], node_width);
        let prefix = format!("  {:>label_width$} {node}  ", row.label);
        named_list(&prefix, &row.trigger, trigger_width, &effect_texts(row), line_width)
    }
}

fn effect_texts(row: &TraceRow) -> Vec<String> {
    row.effects.iter().map(|(_, text)| text.clone()).collect()
}

/// Lays out a name and a list in two columns. If the name overflows its column, the list starts on
/// the next line.
fn named_list(
    prefix: &str,
    name: &str,
    name_width: usize,
    items: &[String],
    line_width: usize,
) -> Vec<String> {
    const GAP: &str = "  ";
    if width_of(name) <= name_width {
        let prefix = format!("{prefix}{}{GAP}", pad(name, name_width));
        return wrap_list(&prefix, items, ";", line_width);
    }

    let indent = " ".repeat(width_of(prefix) + name_width + GAP.len());
    let mut lines = wrap_item(prefix, name, line_width);
    lines.extend(wrap_list(&indent, items, ";", line_width));
    lines
}
