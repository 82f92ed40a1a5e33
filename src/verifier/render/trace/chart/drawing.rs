//! Gives lanes and bands their positions, and draws them.

use super::bands::{Band, Mark, Note, Side, StepBand};
use super::{CHARACTER_WIDTH, Chart, LINE_HEIGHT, Outline, text_width, wrapped};
use dedalus::escape;
use maud::{Html, html};
use std::collections::BTreeMap;
use witness::trace::{NodeFault, Trace};

const MIN_GAP: f32 = 150.0;
/// The gaps are widened until the outer lanes are this far apart.
const MIN_SPAN: f32 = 300.0;
const MARGIN: f32 = 34.0;
/// The radius of the circle that stands for a step.
const RADIUS: f32 = 11.0;
/// The distances from a lane to a note, to one after a symbol, and to that of a lost message.
const INDENT: f32 = 16.0;
const SYMBOL_INDENT: f32 = 34.0;
const LOST_INDENT: f32 = 54.0;
/// The distance from the middle of a line of text to its baseline.
const TO_BASELINE: f32 = 4.0;
/// The distance between the arrows that leave a step.
const DEPARTURE_SPACING: f32 = 9.0;
/// The distance from the end of a band to the circle of the next one.
const BAND_SPACING: f32 = 20.0;

#[derive(Clone, Copy)]
struct Point {
    x: f32,
    y: f32,
}

/// The horizontal layout, which all charts of a trace share.
pub(super) struct Lanes<'t> {
    names: Vec<&'t str>,
    positions: Vec<f32>,
    width: f32,
}

impl<'t> Lanes<'t> {
    /// Makes each gap wide enough for the notes in it.
    pub(super) fn new(trace: &'t Trace, nodes: &[usize], outlines: &[Outline<'_>]) -> Self {
        let names = Vec::from_iter(nodes.iter().map(|&node| trace.nodes[node].as_str()));
        let half_name = |lane: usize| names.get(lane).map_or(0.0, |name| text_width(name) / 2.0);
        // A single lane has its notes on the right.
        let count = names.len().saturating_sub(1).max(1);
        let mut gaps = Vec::from_iter(
            (0..count).map(|gap| MIN_GAP.max(half_name(gap) + half_name(gap + 1) + INDENT)),
        );

        let mut make_room = |gap: usize, indent: f32, lines: &[String]| {
            for line in lines {
                gaps[gap] = gaps[gap].max(indent + text_width(line) + INDENT);
            }
        };
        for band in outlines.iter().flat_map(|outline| &outline.bands) {
            let Band::Step(StepBand { lane, side, notes, lost, .. }) = band else { continue };
            for note in notes {
                make_room(side.gap(*lane), indent(note), &note.lines);
            }
            for (side, lines) in lost {
                make_room(side.gap(*lane), LOST_INDENT, lines);
            }
        }

        let extra = (MIN_SPAN - gaps.iter().sum::<f32>()).max(0.0) / count as f32;
        let mut positions = vec![MARGIN.max(half_name(0) + 4.0).ceil()];
        for gap in gaps {
            positions.push((positions[positions.len() - 1] + gap + extra).ceil());
        }
        let width = positions[count] + MARGIN.max(half_name(count) + 4.0).ceil();
        Lanes { names, positions, width }
    }

    /// Wraps a text that goes across all lanes.
    fn caption(&self, text: &str) -> Vec<String> {
        wrapped(text, (self.width / CHARACTER_WIDTH) as usize - 2)
    }
}

fn indent(note: &Note<'_>) -> f32 {
    match note.mark {
        Mark::None | Mark::Arrow(..) => INDENT,
        Mark::Stub | Mark::Timer | Mark::Restart => SYMBOL_INDENT,
    }
}

/// Returns a chart for each outline. Their lanes start at the same height.
pub(super) fn draw(lanes: &Lanes<'_>, outlines: &[Outline<'_>]) -> Vec<Chart> {
    let heading_lines = outlines.iter().map(|it| lanes.caption(&it.heading).len()).max();
    let order = Vec::from_iter(outlines.iter().rev().flat_map(|it| arrows(&it.bands)));
    let draw = |outline: &Outline<'_>| {
        let mut heading = lanes.caption(&outline.heading);
        heading.resize(heading_lines.unwrap_or(0), String::new());
        chart(Pen::new(lanes, &outline.bands, &order), &heading, outline)
    };
    outlines.iter().map(draw).collect()
}

/// Identifies an arrow by the label of the sending step, its text, and the receiving lane.
type ArrowKey<'t> = (&'t str, &'t str, usize);

/// Returns the arrows of a chart, in the order of their arrival.
fn arrows<'t>(bands: &[Band<'t>]) -> Vec<ArrowKey<'t>> {
    let mut arrows = Vec::new();
    for band in bands {
        let Band::Step(step) = band else { continue };
        for note in &step.notes {
            if let Mark::Arrow(sender, text) = note.mark {
                arrows.push((sender, text, step.lane));
            }
        }
    }
    arrows
}

fn chart<'p>(mut pen: Pen<'p>, heading: &[String], outline: &'p Outline<'p>) -> Chart {
    let lanes = pen.lanes;
    pen.caption(heading, "heading");
    pen.names();
    let top = pen.y;

    for band in &outline.bands {
        match band {
            Band::Step(step) => pen.step(step),
            Band::Divider(text) => pen.divider(text),
        }
    }
    pen.y += BAND_SPACING / 2.0;
    let bottom = pen.y;
    pen.caption(&lanes.caption(outline.outcome), "outcome");

    let content = html! {
        @for (lane, x) in lanes.positions.iter().enumerate().take(lanes.names.len()) {
            line .life x1=(x) y1=(top) x2=(x) y2=(pen.crashes.get(&lane).unwrap_or(&bottom)) {}
        }
        @for part in pen.arrows.iter().chain(&pen.foreground) { (part) }
    };
    Chart { width: lanes.width, height: pen.y + 6.0, content }
}

/// Draws a chart from top to bottom.
struct Pen<'p> {
    lanes: &'p Lanes<'p>,
    /// The end of what has been drawn.
    y: f32,
    /// For the label of each step, its arrows in the order in which they leave.
    outgoing: BTreeMap<&'p str, Vec<ArrowKey<'p>>>,
    /// Where the arrows start that have not arrived yet.
    departures: BTreeMap<ArrowKey<'p>, Vec<Point>>,
    /// Where each lane ends whose node crashes.
    crashes: BTreeMap<usize, f32>,
    /// The number of arrows so far that return to their own lane.
    loops: usize,
    arrows: Vec<Html>,
    foreground: Vec<Html>,
}

impl<'p> Pen<'p> {
    /// The arrows of a step will leave it as they come in `order`.
    fn new(lanes: &'p Lanes<'p>, bands: &[Band<'p>], order: &[ArrowKey<'p>]) -> Self {
        let mut arrows = arrows(bands);
        arrows.sort_by_cached_key(|arrow| order.iter().position(|it| it == arrow));
        let mut outgoing: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for arrow @ (sender, ..) in arrows {
            outgoing.entry(sender).or_default().push(arrow);
        }

        Pen {
            lanes,
            y: 0.0,
            outgoing,
            departures: BTreeMap::new(),
            crashes: BTreeMap::new(),
            loops: 0,
            arrows: Vec::new(),
            foreground: Vec::new(),
        }
    }

    /// Writes lines across all lanes.
    fn caption(&mut self, lines: &[String], class: &str) {
        if !lines.is_empty() {
            self.y += 4.0;
        }
        for line in lines {
            self.y += LINE_HEIGHT;
            let at = Point { x: self.lanes.width / 2.0, y: self.y };
            self.foreground.push(line_of_text(line, at, "middle", class));
        }
    }

    fn names(&mut self) {
        self.y += LINE_HEIGHT + 10.0;
        for (name, &x) in self.lanes.names.iter().zip(&self.lanes.positions) {
            self.foreground.push(line_of_text(name, Point { x, y: self.y }, "middle", "node"));
        }
        self.y += 6.0;
    }

    fn divider(&mut self, text: &str) {
        let y = self.y + BAND_SPACING - 4.0;
        let at = Point { x: self.lanes.width / 2.0, y: y + TO_BASELINE };
        let half_text = (text_width(text) / 2.0).ceil();
        let [left, right, end] = [at.x - half_text, at.x + half_text, self.lanes.width];
        self.foreground.push(html! {
            path .divider d=(format!("M0 {y} H{left} M{right} {y} H{end}")) {}
            (line_of_text(text, at, "middle", "effect"))
        });
        self.y = y + 4.0;
    }

    fn step(&mut self, step: &'p StepBand<'p>) {
        let StepBand { row, lane, side, .. } = *step;
        let center = Point { x: self.lanes.positions[lane], y: self.y + BAND_SPACING };

        // Until the notes are written, this is the middle of the next line.
        self.y = center.y;
        let notes = Vec::from_iter(step.notes.iter().map(|note| self.note(note, lane, side)));
        self.y = (self.y - LINE_HEIGHT / 2.0).max(center.y + RADIUS).ceil();

        let lost =
            Vec::from_iter(step.lost.iter().map(|(side, it)| self.lost(center.x, *side, it)));
        for arrow in self.outgoing.remove(&*row.label).unwrap_or_default() {
            self.y += DEPARTURE_SPACING;
            let start = Point { x: center.x, y: self.y };
            self.departures.entry(arrow).or_default().insert(0, start);
        }

        let crashes = row.fault == Some(NodeFault::Crash);
        if crashes {
            self.y += RADIUS;
            self.crashes.insert(lane, self.y);
        }
        self.foreground.push(html! {
            g .step data-step=(step.position) {
                line .busy x1=(center.x) y1=(center.y) x2=(center.x) y2=(self.y + 2.0) {}
                g .bead .cited[row.is_cited] {
                    circle cx=(center.x) cy=(center.y) r=(RADIUS) {}
                    text x=(center.x) y=(center.y + 3.0) { (row.label) }
                }
                @for part in notes.iter().chain(&lost) { (part) }
                @if crashes { g .fault .crash { (cross(Point { y: self.y, ..center }, 8.0)) } }
            }
        });
    }

    fn note(&mut self, note: &Note<'p>, lane: usize, side: Side) -> Html {
        let x = self.lanes.positions[lane];
        let at = Point { x: x + side.sign() * (SYMBOL_INDENT - RADIUS), y: self.y };
        let symbol = match note.mark {
            Mark::None => html! {},
            Mark::Arrow(sender, text) => {
                self.arrow((sender, text, lane), side, note.class);
                self.y += LINE_HEIGHT - 3.0;
                html! {}
            }
            Mark::Stub => {
                let tip = Point { x: x + side.sign() * (RADIUS + 1.0), ..at };
                arrow(Point { x: at.x + side.sign() * 7.0, ..at }, tip)
            }
            Mark::Timer => symbol(at, "m-5 -6 h10 l-10 12 h10 z"),
            Mark::Restart => symbol(at, "m5 -3 a6 6 0 1 0 1 4 m0 -8 v5 h-5"),
        };

        let lines = self.lines(&note.lines, x, side, indent(note));
        html! { g .(note.class) { (symbol) (lines) } }
    }

    /// Writes lines at a distance from the lane at `x`. `self.y` is the middle of the first one.
    fn lines(&mut self, lines: &[String], x: f32, side: Side, indent: f32) -> Html {
        let anchor = if side == Side::Left { "end" } else { "start" };
        let mut written = Vec::new();
        for line in lines {
            let at = Point { x: x + side.sign() * indent, y: self.y + TO_BASELINE };
            written.push(line_of_text(line, at, anchor, "label"));
            self.y += LINE_HEIGHT;
        }
        html! { @for line in written { (line) } }
    }

    /// Draws an arrow that ends at the current height.
    fn arrow(&mut self, key: ArrowKey<'p>, side: Side, class: &str) {
        let Some(start) = self.departures.get_mut(&key).and_then(Vec::pop) else { return };
        let x = self.lanes.positions[key.2];
        let drawn = if start.x == x {
            // A message to the own node goes around the side without text.
            let turn = x - side.sign() * (RADIUS + 10.0 + 4.0 * (self.loops % 3) as f32);
            self.loops += 1;
            let tip = Point { x: x - side.sign() * (RADIUS + 1.0), y: self.y };
            html! {
                path .stroke d=(format!("M{x} {} H{turn} V{}", start.y, tip.y)) {}
                (arrow(Point { x: turn, ..tip }, tip))
            }
        } else {
            arrow(start, Point { x: x + (start.x - x).signum() * (RADIUS + 1.0), y: self.y })
        };
        self.arrows.push(html! { g .arrow .(class) { (drawn) } });
    }

    /// Draws a line that leaves the lane at `x` and ends in a cross, followed by its label.
    fn lost(&mut self, x: f32, side: Side, label: &[String]) -> Html {
        let start = Point { x, y: self.y + 2.0 };
        let end = Point { x: x + side.sign() * (LOST_INDENT - 12.0), y: self.y + 10.0 };
        self.y = end.y;
        let lines = self.lines(label, x, side, LOST_INDENT);
        self.y = (self.y - LINE_HEIGHT / 2.0).ceil();
        html! { g .fault .lost { (stroke(start, end)) (cross(end, 5.0)) (lines) } }
    }
}

fn line_of_text(text: &str, at: Point, anchor: &str, class: &str) -> Html {
    html! { text class=(class) x=(at.x) y=(at.y) text-anchor=(anchor) { (escape::lines(text)) } }
}

fn stroke(from: Point, to: Point) -> Html {
    html! { line .stroke x1=(from.x) y1=(from.y) x2=(to.x) y2=(to.y) {} }
}

fn arrow(from: Point, to: Point) -> Html {
    let degrees = (to.y - from.y).atan2(to.x - from.x).to_degrees();
    let placement = format!("translate({} {}) rotate({degrees:.0})", to.x, to.y);
    html! { (stroke(from, to)) path .tip d="M1 0 l-9 -4 v8 z" transform=(placement) {} }
}

/// Draws a path whose commands are relative to a point.
fn symbol(at: Point, commands: &str) -> Html {
    html! { path .symbol d=(format!("M{} {} {commands}", at.x, at.y)) {} }
}

fn cross(at: Point, radius: f32) -> Html {
    let size = 2.0 * radius;
    symbol(at, &format!("m-{radius} -{radius} l{size} {size} m0 -{size} l-{size} {size}"))
}
