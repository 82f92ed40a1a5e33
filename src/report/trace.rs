//! Prints a [`Trace`] as text. Long facts are wrapped, and never cut. [`page`] and [`svg`] show the
//! same rows beside a sequence diagram.

mod diagram;
pub mod page;
pub mod svg;

use crate::style::{Style, Tone};
use crate::wrap::{pad, width_of};
use witness::trace::{Effect, Quote, Reason, Row, Trace};

/// The number of steps of a run that a page or a picture shows at most.
pub const MAX_STEPS: usize = 800;

/// Returns the claim, and then the steps with the final state and the reasons, for a terminal of
/// `style.width` columns.
pub fn text(trace: &Trace, style: Style) -> [String; 2] {
    let width = style.width;
    let heading = |text: &str| style.paint(Tone::Strong, text);
    let columns = Columns::best(trace, width);
    let mut steps = Vec::new();
    for section in &trace.sections {
        steps.extend((!section.title.is_empty()).then(|| heading(&section.title)));
        for row in &section.rows {
            steps.extend(row.starts_loop.then(|| "  Then forever:".to_string()));
            let has_fault = row.effects.iter().any(|(effect, _)| *effect == Effect::Fault);
            steps.extend(
                columns
                    .lines(trace, row)
                    .into_iter()
                    .map(|line| if has_fault { style.paint(Tone::Bad, &line) } else { line }),
            );
        }
        steps.extend(fill("  ", &section.ending, "", width));
    }
    let names = trace
        .final_state
        .iter()
        .map(|(nodes, _)| width_of(nodes))
        .max()
        .unwrap_or(0)
        .min(width / 3);
    steps.extend(trace.final_state.first().map(|_| heading(&trace.final_heading)));
    for (nodes, facts) in &trace.final_state {
        steps.extend(beside("  ", nodes, names, facts, width));
    }
    let mut reasons = Vec::new();
    for topic in &trace.topics {
        reasons.extend(
            fill("Why ", std::slice::from_ref(&topic.condition), "", width)
                .iter()
                .map(|line| heading(line)),
        );
        for reason in &topic.reasons {
            reasons.extend(fill(
                &format!("  {:>1$} ", reason.label, columns.label),
                &[sentence(reason)],
                "",
                width,
            ));
            reasons.extend(
                reason.quoted.iter().flat_map(|rule| quoted(columns.label + 5, rule, width)),
            );
        }
    }
    let paragraphs = [steps, reasons].into_iter().filter(|lines| !lines.is_empty());
    let body = paragraphs.flat_map(|lines| [String::new()].into_iter().chain(lines)).collect();
    [claim(trace, width), body].map(|lines| lines.into_iter().map(|line| line + "\n").collect())
}

fn claim(trace: &Trace, width: usize) -> Vec<String> {
    let rule = trace.rule.iter().flat_map(|rule| quoted(2, rule, width));
    crate::wrap::wrap(&trace.title, width)
        .into_iter()
        .chain(rule)
        .chain(
            [&trace.conditions, &trace.race]
                .into_iter()
                .flat_map(|parts| fill("  ", parts, ";", width)),
        )
        .collect()
}

fn quoted(indent: usize, Quote { place, text, .. }: &Quote, width: usize) -> Vec<String> {
    fill(&" ".repeat(indent), &[format!("{place}: {text}")], "", width)
}

/// Returns a reason with the places of the rules that it does not quote.
fn sentence(reason: &Reason) -> String {
    let mut places = Vec::new();
    for Quote { place, text, .. } in &reason.mentioned {
        if reason.text.contains(&format!("{place} needs")) {
            continue;
        }
        places.push(match text.split_once(' ') {
            Some((keyword @ ("may" | "must"), _)) => format!("the `{keyword}` rule at {place}"),
            _ => place.clone(),
        });
    }
    let also = if reason.quoted.is_empty() { "" } else { "also " };
    if places.is_empty() {
        reason.text.clone()
    } else {
        format!("{} ({also}{})", reason.text, places.join(", "))
    }
}

/// The widths of the columns of the steps, and of a whole line.
#[derive(Clone, Copy)]
struct Columns {
    label: usize,
    node: usize,
    trigger: usize,
    line: usize,
}

impl Columns {
    /// Chooses the width of the triggers that gives the fewest lines, judging by the first hundred
    /// rows.
    fn best(trace: &Trace, line: usize) -> Columns {
        let rows = || trace.sections.iter().flat_map(|section| &section.rows);
        let label = rows().map(|row| row.label.len()).max().unwrap_or(1);
        let node = rows().map(|row| width_of(&trace.nodes[row.node])).max().unwrap_or(0);
        let narrowest = Columns { label, node, trigger: 0, line };
        let widths: std::collections::BTreeSet<usize> =
            rows().map(|row| width_of(&row.trigger)).collect();
        let options = widths
            .range(..line.saturating_sub(label + node) / 2)
            .rev()
            .map(|&trigger| Columns { trigger, ..narrowest });
        options
            .min_by_key(|columns| {
                rows().take(100).map(|row| columns.lines(trace, row).len()).sum::<usize>()
            })
            .unwrap_or(narrowest)
    }

    fn lines(self, trace: &Trace, row: &Row) -> Vec<String> {
        let mark = if row.is_cited { '*' } else { ' ' };
        let lead = format!(
            "{mark} {:>2$} {}  ",
            row.label,
            pad(&trace.nodes[row.node], self.node),
            self.label
        );
        let effects: Vec<String> = row.effects.iter().map(|(_, text)| text.clone()).collect();
        beside(&lead, &row.trigger, self.trigger, &effects, self.line)
    }
}

/// Returns a list to the right of a name, or below it if the name is wider than its column.
fn beside(lead: &str, name: &str, column: usize, parts: &[String], width: usize) -> Vec<String> {
    if width_of(name) <= column {
        return fill(&format!("{lead}{}  ", pad(name, column)), parts, ";", width);
    }
    [
        fill(lead, &[name.to_string()], "", width),
        fill(&" ".repeat(width_of(lead) + column + 2), parts, ";", width),
    ]
    .concat()
}

/// Returns the lines of a list after `lead`. It breaks between its parts if it can, then between
/// facts, and only then within one.
fn fill(lead: &str, parts: &[String], separator: &str, width: usize) -> Vec<String> {
    let indent = width_of(lead);
    let room = width.saturating_sub(indent);
    let mut lines: Vec<String> = Vec::new();
    for (at, part) in parts.iter().enumerate() {
        let part = format!("{part}{}", if at + 1 < parts.len() { separator } else { "" });
        let overflows = width_of(&part) > room;
        let mut depth = 0;
        let mut previous = ' ';
        let phrases = part.split(|c| {
            depth += i32::from("([{".contains(c)) - i32::from(")]}".contains(c));
            ",:+".contains(std::mem::replace(&mut previous, c))
                && c == ' '
                && depth == 0
                && overflows
        });
        let pieces = phrases.flat_map(|phrase| {
            let is_long = overflows && width_of(phrase) + 2 > room;
            phrase.split(move |c| c == ' ' && is_long)
        });
        for (number, piece) in pieces.enumerate() {
            match lines.last_mut() {
                None => lines.push(format!("{lead}{piece}")),
                Some(line) if width_of(line) + 1 + width_of(piece) <= width => {
                    *line += &format!(" {piece}")
                }
                Some(_) => lines.push(format!("{}{piece}", " ".repeat(indent + 2 * number.min(1)))),
            }
        }
    }
    lines
}
