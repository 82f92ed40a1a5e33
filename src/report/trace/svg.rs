//! Traces as an SVG file: the claim, and the steps beside their sequence diagram.

use super::diagram::{Diagram, markers};
use super::{claim, fill};
use crate::svg::{STYLE, standing_alone};
use crate::trace::MAX_STEPS;
use crate::wrap::width_of;
use dedalus::escape::lines as visible;
use maud::{Markup, PreEscaped, html};
use witness::trace::Trace;

/// The number of characters in a line of text, and the size of one in pixels.
const COLUMNS: usize = 76;
const CHARACTER: usize = 8;
const LINE: usize = 16;

/// Returns a file with some traces, one below the other.
pub fn file(traces: &[Trace]) -> String {
    let nodes = traces.first().map_or(&[][..], |trace| &trace.nodes);
    let lane = nodes.iter().map(|name| (width_of(name) + 1) * CHARACTER).fold(64, usize::max);
    let left = lane * nodes.len();
    let rows: Vec<(Markup, Vec<String>)> =
        traces.iter().flat_map(|trace| rows(trace, lane)).collect();
    let width = left
        + CHARACTER
            * (2 + rows
                .iter()
                .flat_map(|row| &row.1)
                .map(|line| width_of(line))
                .max()
                .unwrap_or(0));
    let height_of = |lines: &[String]| LINE * lines.len().max(1) + 12;
    let height: usize = rows.iter().map(|row| height_of(&row.1)).sum();
    let mut top = 0;
    standing_alone(html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img" width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } {
            title { "Sequence diagram" }
            style { (PreEscaped(STYLE)) }
            (markers())
            rect .paper width="100%" height="100%" {}
            @for (slice, lines) in &rows {
                svg .diagram y=(top) width=(left) height=(height_of(lines)) { (slice) }
                @for (at, line) in lines.iter().enumerate() { text x=(left + CHARACTER) y=(top + 20 + LINE * at) { (visible(line)) } }
                @let () = top += height_of(lines);
            }
        }
    })
}

/// Returns the picture and the lines of text for each row.
fn rows(trace: &Trace, lane: usize) -> Vec<(Markup, Vec<String>)> {
    let diagram = Diagram::new(trace);
    let names = html! { @for (at, name) in trace.nodes.iter().enumerate() { text .node x=(lane * at + lane / 2) y="20" { (visible(name)) } } };
    let mut rows = vec![(html! {}, claim(trace, COLUMNS))];
    for (index, section) in trace.sections.iter().enumerate() {
        rows.push((names.clone(), vec![section.title.clone()]));
        for (at, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
            rows.extend(
                row.starts_loop.then(|| {
                    (diagram.slice((index, at), false), vec!["Then forever:".to_string()])
                }),
            );
            let effects: Vec<String> = row.effects.iter().map(|(_, text)| text.clone()).collect();
            let trigger = fill(
                &format!("{} ", trace.nodes[row.node]),
                std::slice::from_ref(&row.trigger),
                "",
                COLUMNS,
            );
            rows.push((
                diagram.slice((index, at), true),
                [trigger, fill("  ", &effects, ";", COLUMNS)].concat(),
            ));
        }
        let left_out = (section.rows.len() > MAX_STEPS)
            .then(|| "The diagram omits the remaining steps.".to_string());
        let ending = left_out.into_iter().chain(fill("", &section.ending, "", COLUMNS));
        rows.push((diagram.slice((index, section.rows.len()), false), ending.collect()));
    }
    rows.retain(|(_, lines)| !lines.is_empty());
    rows
}
