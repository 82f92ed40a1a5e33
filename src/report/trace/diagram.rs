//! The sequence diagram, cut into one slice for each row. A slice fills whatever width and height
//! it gets, so the text beside it can wrap freely. A message goes to a lane beside the lifeline of
//! its receiver, and waits there until it arrives.

use maud::{Markup, html};
use std::collections::{BTreeMap, BTreeSet};
use witness::trace::{Effect, Row, Trace};

/// The distance of a step from the top of its row, in pixels.
const STEP: u32 = 20;

/// A message between two rows, each given by its section and its index there.
struct Arrow {
    sent: (usize, usize),
    received: (usize, usize),
    /// The position of its lane, in columns from the left.
    lane: f32,
    class: String,
}

pub struct Diagram<'t> {
    trace: &'t Trace,
    arrows: Vec<Arrow>,
}

/// Returns the arrowheads, which a page or a file must define once.
pub fn markers() -> Markup {
    html! {
        defs { @for id in ["tip", "cited-tip"] {
            marker id=(id) markerUnits="userSpaceOnUse" markerWidth="8" markerHeight="8" refX="19" refY="4" orient="auto" { path d="M0 0 L8 4 L0 8 Z" {} }
        } }
    }
}

impl<'t> Diagram<'t> {
    pub fn new(trace: &'t Trace) -> Self {
        let mut earlier = BTreeMap::<&String, ((usize, usize), &Row)>::new();
        let mut arrows: Vec<Arrow> = Vec::new();
        let mut lanes = BTreeMap::new();
        for (section, rows) in trace.sections.iter().map(|section| &section.rows).enumerate() {
            for (at, row) in rows.iter().enumerate().take(crate::trace::MAX_STEPS) {
                for &(sent, sender) in row.senders.iter().filter_map(|label| earlier.get(label)) {
                    let is_delayed = (sent.0, sent.1 + 1) != (section, at);
                    let side = if sender.node < row.node { -1.0 } else { 1.0 };
                    let beside =
                        [0.44, 0.36, 0.28].map(|offset| row.node as f32 + 0.5 + side * offset);
                    let is_free = |lane: &f32| {
                        arrows
                            .iter()
                            .all(|other| (other.lane - lane).abs() > 0.01 || other.received <= sent)
                    };
                    let direct = (!is_delayed && sender.node != row.node)
                        .then_some(0.5 + 0.4 * sender.node as f32 + 0.6 * row.node as f32);
                    // Both runs continue the same line from a shared step.
                    let lane = *lanes.entry((sent, row.node)).or_insert(
                        direct.or(beside.into_iter().find(is_free)).unwrap_or(beside[0]),
                    );
                    let marks = [
                        (true, "arrow"),
                        (is_delayed, " delayed"),
                        (sender.is_cited && row.is_cited, " cited"),
                    ];
                    let class = marks.iter().filter(|mark| mark.0).map(|mark| mark.1).collect();
                    arrows.push(Arrow { sent, received: (section, at), lane, class });
                }
                earlier.insert(&row.label, ((section, at), row));
            }
        }
        Diagram { trace, arrows }
    }

    fn x(&self, columns: f32) -> String {
        format!("{:.2}%", 100.0 * columns / self.trace.nodes.len() as f32)
    }

    /// Returns a line that ends in a cross just short of the lifeline of its addressee.
    fn lost_message(&self, sender: usize, addressee: usize) -> Markup {
        let gap = if sender < addressee { -0.2 } else { 0.2 };
        let end = self.x(addressee as f32 + 0.5 + gap);
        html! {
            g .lost {
                line x1=(self.x(sender as f32 + 0.5)) y1=(STEP) x2=(end) y2=(STEP + 12) {}
                svg x=(end) y=(STEP + 12) overflow="visible" { path d="M-4 -4 L4 4 M-4 4 L4 -4" {} }
            }
        }
    }

    /// Returns the slice for a row. Without `is_step`, it is for a remark just above that row,
    /// through which all lines pass.
    pub fn slice(&self, here @ (section, at): (usize, usize), is_step: bool) -> Markup {
        let row = self.trace.sections[section].rows.get(at).filter(|_| is_step);
        let x = self.x(row.map_or(0.0, |row| row.node as f32 + 0.5));
        let arrows =
            self.arrows.iter().filter(|arrow| [arrow.sent.0, arrow.received.0].contains(&section));
        let passes = |arrow: &&Arrow| {
            arrow.sent < here && (here < arrow.received || here == arrow.received && !is_step)
        };
        let passing: BTreeSet<_> =
            arrows.clone().filter(passes).map(|arrow| (self.x(arrow.lane), &arrow.class)).collect();
        html! {
            @for x in (0..self.trace.nodes.len()).map(|node| self.x(node as f32 + 0.5)) { line .life x1=(x) x2=(x) y2="100%" {} }
            @for (lane, class) in passing { line class=(class) x1=(lane) x2=(lane) y2="100%" {} }
            @if let Some(row) = row {
                @for Arrow { sent, received, lane, class } in arrows {
                    @if *sent == here { line class=(class) x1=(x) y1=(STEP) x2=(self.x(*lane)) y2="100%" {} }
                    @if *received == here { line class={ (class) " end" } x1=(self.x(*lane)) x2=(x) y2=(STEP) {} }
                }
                @for &addressee in &row.lost_to { (self.lost_message(row.node, addressee)) }
                g .bead .cited[row.is_cited] .failing[row.effects.iter().any(|(effect, _)| *effect != Effect::Plain)] {
                    circle cx=(x) cy=(STEP) r="11" {}
                    text x=(x) y=(STEP + 4) { (row.label) }
                }
            }
        }
    }
}
