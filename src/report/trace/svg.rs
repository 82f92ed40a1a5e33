//! Traces as an SVG file: what they show, such as a violated property, and the steps beside their
//! sequence diagram. Sizes are in pixels.

use super::diagram::{Diagram, RowPosition, markers};
use super::lists::{wrap_item, wrap_list};
use super::{claim_lines, effect_texts};
use crate::svg::{STYLE, standalone_file};
use crate::trace::MAX_STEPS;
use crate::wrap::width_of;
use dedalus::escape;
use maud::{Markup, PreEscaped, html};
use witness::trace::Trace;

/// The number of characters at which text is wrapped.
const LINE_LENGTH: usize = 76;
const CHARACTER_WIDTH: usize = 8;
const LINE_HEIGHT: usize = 16;
/// The distance from the top of a strip to the baseline of its first line.
const BASELINE: usize = 20;
const STRIP_PADDING: usize = 12;
const MIN_NODE_WIDTH: usize = 64;

/// A horizontal strip of the picture: a slice of the diagram, with text to its right.
struct Strip {
    slice: Markup,
    lines: Vec<String>,
}

impl Strip {
    fn height(&self) -> usize {
        LINE_HEIGHT * self.lines.len() + STRIP_PADDING
    }

    fn draw(&self, top: usize, diagram_width: usize) -> Markup {
        html! {
            svg .diagram y=(top) width=(diagram_width) height=(self.height()) { (self.slice) }
            @for (index, line) in self.lines.iter().enumerate() {
                @let y = top + BASELINE + LINE_HEIGHT * index;
                text x=(diagram_width + CHARACTER_WIDTH) y=(y) { (escape::lines(line)) }
            }
        }
    }
}

/// Returns an SVG file with traces of the same network, one below the other.
pub fn file(traces: &[Trace]) -> String {
    let nodes: &[String] = match traces.first() {
        Some(trace) => &trace.nodes,
        None => &[],
    };
    let longest_name = nodes.iter().map(|name| width_of(name)).max().unwrap_or(0);
    let node_width = ((longest_name + 1) * CHARACTER_WIDTH).max(MIN_NODE_WIDTH);
    let diagram_width = node_width * nodes.len();

    let strips: Vec<Strip> = traces.iter().flat_map(|trace| strips(trace, node_width)).collect();
    let lines = strips.iter().flat_map(|strip| &strip.lines);
    let longest_line = lines.map(|line| width_of(line)).max().unwrap_or(0);
    // The text has a margin of one character on each side.
    let width = diagram_width + CHARACTER_WIDTH * (longest_line + 2);

    let mut height = 0;
    let mut drawings = Vec::new();
    for strip in &strips {
        drawings.push(strip.draw(height, diagram_width));
        height += strip.height();
    }

    standalone_file(html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img"
            width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) }
        {
            title { "Sequence diagram" }
            style { (PreEscaped(STYLE)) }
            (markers())
            rect .paper width="100%" height="100%" {}
            @for drawing in drawings { (drawing) }
        }
    })
}

/// Returns the strips of a trace from top to bottom. Each has at least one line of text.
fn strips(trace: &Trace, node_width: usize) -> Vec<Strip> {
    let diagram = Diagram::new(trace);
    let mut strips = vec![Strip { slice: html! {}, lines: claim_lines(trace, LINE_LENGTH) }];
    for (section_index, section) in trace.sections.iter().enumerate() {
        let title = vec![section.title.clone()];
        strips.push(Strip { slice: node_names(trace, node_width), lines: title });

        for (row_index, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
            let position = RowPosition { section: section_index, row: row_index };
            if row.starts_loop {
                let lines = vec!["Then forever:".to_string()];
                strips.push(Strip { slice: diagram.remark_slice(position), lines });
            }
            let prefix = format!("{} ", trace.nodes[row.node]);
            let mut lines = wrap_item(&prefix, &row.trigger, LINE_LENGTH);
            lines.extend(wrap_list("  ", &effect_texts(row), ";", LINE_LENGTH));
            strips.push(Strip { slice: diagram.step_slice(position), lines });
        }

        let mut ending = Vec::new();
        if section.rows.len() > MAX_STEPS {
            ending.push("The diagram omits the remaining steps.".to_string());
        }
        ending.extend(wrap_list("", &section.ending, "", LINE_LENGTH));
        let end = RowPosition { section: section_index, row: section.rows.len() };
        strips.push(Strip { slice: diagram.remark_slice(end), lines: ending });
    }
    strips.retain(|strip| !strip.lines.is_empty());
    strips
}

fn node_names(trace: &Trace, node_width: usize) -> Markup {
    html! {
        @for (node, name) in trace.nodes.iter().enumerate() {
            text .node x=(node_width * node + node_width / 2) y=(BASELINE) { (escape::lines(name)) }
        }
    }
}
