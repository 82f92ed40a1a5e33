//! Draws a trace as message sequence charts in SVG, one for each run. Sizes are in pixels.
//!
//! ```text
//!   shop                 stock
//!    (1)───────╮           │
//!    (2)───────┼────────▶(3a)
//!     │        │  1st: cancel
//!     │        ╰────────▶(4a)
//!     │           2nd: try
//!     │           +held(o1)
//! ```
//!
//! Each node has a vertical *lane*, and each step has a horizontal *band* to itself, with all its
//! text in the *gap* on one side of its lane. So no two labels can overlap. An arrow is a straight
//! line that ends just above its label. The arrows of a step leave it one below the other, and
//! in both charts in the order in which the second run receives them. So a message that overtakes
//! another crosses it.
//!
//! [`bands`] decides what a chart shows, and [`drawing`] where.

mod bands;
mod drawing;

use super::lists::wrap_item;
use crate::wrap::width_of;
use bands::Band;
use drawing::Lanes;
use maud::Html;
use witness::trace::{Trace, TraceRow};

/// The width of a character, which is generous for the usual monospace fonts at 12 pixels.
pub(super) const CHARACTER_WIDTH: f32 = 7.3;
pub(super) const LINE_HEIGHT: f32 = 15.0;

/// The chart of one run.
pub(super) struct Chart {
    pub width: f32,
    pub height: f32,
    /// The content of its `svg` element.
    pub content: Html,
}

/// What the chart of one run shows, from top to bottom.
struct Outline<'t> {
    /// What the run is called, and what it decides.
    heading: String,
    bands: Vec<Band<'t>>,
    /// How it ends.
    outcome: &'t str,
}

/// Returns the chart of a run, or those of two runs, which have the same lanes.
pub(super) fn charts(trace: &Trace) -> Vec<Chart> {
    let (shared, runs) = match &trace.sections[..] {
        [shared, runs @ ..] if runs.len() == 2 => (&shared.rows[..], runs),
        runs => (&[][..], runs),
    };

    let mut shown: Vec<Vec<Option<&TraceRow>>> = Vec::new();
    for run in runs {
        shown.push(bands::fold(Vec::from_iter(shared.iter().chain(&run.rows))));
    }
    let nodes = bands::involved_nodes(shown.iter().flatten().flatten().copied());

    let mut outlines = Vec::new();
    for (index, (run, rows)) in runs.iter().zip(&shown).enumerate() {
        let heading = match &trace.decision {
            Some(decision) => format!("{}: {}", run.title, decision.choices[index]),
            None => run.title.clone(),
        };
        let bands = bands::bands(trace, &nodes, rows, shared.len());
        outlines.push(Outline { heading, bands, outcome: &run.outcome });
    }

    let lanes = Lanes::new(trace, &nodes, &outlines);
    drawing::draw(&lanes, &outlines)
}

/// Wraps a text to a number of characters. An empty text has no lines.
fn wrapped(text: &str, length: usize) -> Vec<String> {
    let lines = if text.is_empty() { Vec::new() } else { wrap_item("", text, length) };
    lines.iter().map(|line| line.trim_start().to_string()).collect()
}

pub(super) fn text_width(text: &str) -> f32 {
    width_of(&dedalus::escape::lines(text)) as f32 * CHARACTER_WIDTH
}
