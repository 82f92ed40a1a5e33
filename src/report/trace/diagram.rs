//! Draws the sequence diagram of a trace in SVG, as one horizontal *slice* for each row.
//!
//! A slice stretches to whatever size it gets, so the text beside it can wrap freely. An arrow
//! therefore has up to three segments: from the sender to a vertical *lane*, down that lane through
//! the rows in between, and from there to the receiver.
//!
//! Horizontal positions are measured in columns. Each node has one, with its lifeline in the
//! middle. Vertical positions are in pixels from the top of the slice.

use super::MAX_STEPS;
use maud::{Markup, html};
use std::collections::{BTreeMap, BTreeSet};
use witness::trace::{StepEffectKind, Trace, TraceRow};

/// The vertical position of the circle that stands for a step.
const STEP_Y: u32 = 20;
/// The distances of the lanes from the lifeline of the receiver, in order of preference.
const LANE_OFFSETS: [f32; 3] = [0.44, 0.36, 0.28];
/// Lanes that are no further apart than this count as the same.
const LANE_TOLERANCE: f32 = 0.01;

/// Identifies a row of a trace by its indices. Positions are ordered from top to bottom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RowPosition {
    pub section: usize,
    pub row: usize,
}

/// A message that is delivered.
struct Arrow {
    sent: RowPosition,
    received: RowPosition,
    /// The horizontal position of its lane.
    lane: f32,
    /// Its CSS classes.
    class: String,
}

/// A trace whose messages have been assigned to lanes.
pub(super) struct Diagram<'t> {
    trace: &'t Trace,
    arrows: Vec<Arrow>,
}

/// Returns the arrowheads, which a page or a file must define once.
pub fn markers() -> Markup {
    html! {
        defs {
            @for id in ["tip", "cited-tip", "racing-tip"] {
                marker id=(id) markerUnits="userSpaceOnUse" markerWidth="8" markerHeight="8"
                    refX="19" refY="4" orient="auto"
                {
                    path d="M0 0 L8 4 L0 8 Z" {}
                }
            }
        }
    }
}

impl<'t> Diagram<'t> {
    pub(super) fn new(trace: &'t Trace) -> Self {
        let mut diagram = Diagram { trace, arrows: Vec::new() };
        let mut position_of_label = BTreeMap::new();
        // Messages from one step to one node share a lane. So if two runs branch while a message is
        // in flight, both continue the same line.
        let mut lanes = BTreeMap::new();

        for (section_index, section) in trace.sections.iter().enumerate() {
            for (row_index, row) in section.rows.iter().enumerate().take(MAX_STEPS) {
                let received = RowPosition { section: section_index, row: row_index };
                for &sent in row.senders.iter().filter_map(|label| position_of_label.get(label)) {
                    let lane = *lanes
                        .entry((sent, row.node))
                        .or_insert_with(|| diagram.choose_lane(sent, received));
                    let class = diagram.arrow_class(sent, received);
                    diagram.arrows.push(Arrow { sent, received, lane, class });
                }
                position_of_label.insert(&row.label, received);
            }
        }
        diagram
    }

    fn row(&self, position: RowPosition) -> &'t TraceRow {
        &self.trace.sections[position.section].rows[position.row]
    }

    fn choose_lane(&self, sent: RowPosition, received: RowPosition) -> f32 {
        let sender = self.row(sent).node;
        let receiver = self.row(received).node;
        if !is_delayed(sent, received) && sender != receiver {
            // Crossing into the next row after 60% of the way makes the arrow nearly straight.
            return lifeline(0) + 0.4 * sender as f32 + 0.6 * receiver as f32;
        }

        // The message waits beside the receiver, on the side from which it comes.
        let side = if sender < receiver { -1.0 } else { 1.0 };
        let candidates = LANE_OFFSETS.map(|offset| lifeline(receiver) + side * offset);
        let is_free = |lane: &f32| {
            let mut in_flight = self.arrows.iter().filter(|arrow| arrow.received > sent);
            in_flight.all(|arrow| (arrow.lane - lane).abs() > LANE_TOLERANCE)
        };
        candidates.into_iter().find(is_free).unwrap_or(candidates[0])
    }

    fn arrow_class(&self, sent: RowPosition, received: RowPosition) -> String {
        let mut class = "arrow".to_string();
        if is_delayed(sent, received) {
            class.push_str(" delayed");
        }
        if self.row(received).is_racing {
            class.push_str(" racing");
        } else if self.row(sent).is_cited && self.row(received).is_cited {
            class.push_str(" cited");
        }
        class
    }

    /// Draws the slice for a step.
    pub(super) fn step_slice(&self, position: RowPosition) -> Markup {
        let row = self.row(position);
        let x = self.percentage(lifeline(row.node));
        let is_failing = row.effects.iter().any(|(effect, _)| *effect != StepEffectKind::Plain);
        let passing = self
            .arrows_in(position.section)
            .filter(|arrow| arrow.sent < position && position < arrow.received);

        html! {
            (self.vertical_lines(passing))
            @for Arrow { sent, received, lane, class } in self.arrows_in(position.section) {
                @if *sent == position {
                    line class=(class) x1=(x) y1=(STEP_Y) x2=(self.percentage(*lane)) y2="100%" {}
                }
                @if *received == position {
                    line class={ (class) " end" } x1=(self.percentage(*lane)) x2=(x) y2=(STEP_Y) {}
                }
            }
            @for &addressee in &row.lost_to { (self.lost_message(row.node, addressee)) }
            g .bead .cited[row.is_cited] .failing[is_failing] .racing[row.is_racing] {
                circle cx=(x) cy=(STEP_Y) r="11" {}
                text x=(x) y=(STEP_Y + 4) { (row.label) }
            }
        }
    }

    /// Draws the slice for a remark just above `position`, which may be one past the end of its
    /// section. All lines pass straight through.
    pub(super) fn remark_slice(&self, position: RowPosition) -> Markup {
        let passing = self
            .arrows_in(position.section)
            .filter(|arrow| arrow.sent < position && position <= arrow.received);
        self.vertical_lines(passing)
    }

    /// Iterates over the arrows that start or end in a section. An arrow from the shared steps to
    /// the second run does not pass through the first.
    fn arrows_in(&self, section: usize) -> impl Iterator<Item = &Arrow> {
        self.arrows
            .iter()
            .filter(move |arrow| arrow.sent.section == section || arrow.received.section == section)
    }

    /// Draws the lifelines, and the lanes of the arrows that pass through a slice.
    fn vertical_lines<'a>(&self, passing: impl Iterator<Item = &'a Arrow>) -> Markup {
        let lanes: BTreeSet<_> =
            passing.map(|arrow| (self.percentage(arrow.lane), &arrow.class)).collect();
        html! {
            @for node in 0..self.trace.nodes.len() {
                @let x = self.percentage(lifeline(node));
                line .life x1=(x) x2=(x) y2="100%" {}
            }
            @for (x, class) in lanes { line class=(class) x1=(x) x2=(x) y2="100%" {} }
        }
    }

    /// Draws a line that ends in a cross just short of the lifeline of its addressee.
    fn lost_message(&self, sender: usize, addressee: usize) -> Markup {
        let gap = if sender < addressee { -0.2 } else { 0.2 };
        let end_x = self.percentage(lifeline(addressee) + gap);
        let end_y = STEP_Y + 12;
        html! {
            g .lost {
                line x1=(self.percentage(lifeline(sender))) y1=(STEP_Y) x2=(end_x) y2=(end_y) {}
                svg x=(end_x) y=(end_y) overflow="visible" { path d="M-4 -4 L4 4 M-4 4 L4 -4" {} }
            }
        }
    }

    /// Converts a horizontal position to a percentage of the width of the diagram.
    fn percentage(&self, columns: f32) -> String {
        format!("{:.2}%", 100.0 * columns / self.trace.nodes.len() as f32)
    }
}

/// Returns the horizontal position of a node's lifeline.
fn lifeline(node: usize) -> f32 {
    node as f32 + 0.5
}

/// Returns whether a message arrives anywhere but in the next row of the same section.
fn is_delayed(sent: RowPosition, received: RowPosition) -> bool {
    received.section != sent.section || received.row != sent.row + 1
}
