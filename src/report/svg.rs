//! Pictures of synchronous runs as SVG. [`bars`] draws charts.
//!
//! A picture needs no script, font or other file, and follows the light or dark mode of the reader's system. Shapes and
//! words repeat what colors show. `maud` escapes all text, and [`dedalus::escape`] makes hidden characters visible.

pub mod bars;

use crate::run::{Dot, Message, Run, Step};
use crate::wrap::{shorten, width_of, wrap};
use dedalus::escape::lines as visible;
use maud::{Markup, PreEscaped, html};
use std::collections::BTreeMap;

/// The style of all pictures.
pub(crate) const STYLE: &str = include_str!("svg/picture.css");

/// The width of a character and the height of a line, in pixels.
const CHARACTER: f32 = 7.25;
const LINE: f32 = 16.0;
/// The number of columns for the text beside the lifelines.
const TEXT_COLUMNS: usize = 44;
/// The room left of the first lifeline.
const MARGIN: f32 = 40.0;
/// The room for the title and the names of the nodes, above the first row.
const HEAD: f32 = 56.0;
/// The distance between rows.
const GAP: f32 = 12.0;
const RADIUS: f32 = 6.0;

/// Returns a file with the runs side by side, and with a legend below them.
pub fn file(runs: &[Run]) -> String {
    const BETWEEN: f32 = 24.0;
    let layouts: Vec<Layout<'_>> = runs.iter().map(Layout::new).collect();
    let width =
        layouts.iter().map(|layout| layout.width).sum::<f32>() + BETWEEN * layouts.len().saturating_sub(1) as f32;
    let marks: Vec<String> = legend(runs).into_iter().map(|(mark, what)| format!("{mark} {what}")).collect();
    let bottom = layouts.iter().map(|layout| layout.height).fold(0.0, f32::max) + 8.0;
    let height = bottom + LINE * marks.len() as f32 + 4.0;
    let mut left = 0.0;
    let svg = html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img" width=(px(width)) height=(px(height))
            viewBox=(format!("0 0 {} {}", px(width), px(height))) {
            title { (visible(&runs.iter().map(|run| run.title.as_str()).collect::<Vec<_>>().join("; "))) }
            style { (PreEscaped(STYLE)) }
            rect class="paper" width="100%" height="100%" {}
            @for layout in &layouts {
                g transform=(format!("translate({} 0)", px(left))) {
                    (layout.content())
                }
                @let () = left += layout.width + BETWEEN;
            }
            @for (number, mark) in marks.iter().enumerate() {
                text class="note" x="8" y=(px(bottom + 10.0 + LINE * number as f32)) { (visible(mark)) }
            }
        }
    };
    standing_alone(svg)
}

/// Returns one run for a page that has the style of pictures.
pub fn inline(run: &Run) -> Markup {
    let layout = Layout::new(run);
    let (width, height) = (px(layout.width), px(layout.height));
    html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture" role="img" width=(width) height=(height) viewBox=(format!("0 0 {width} {height}")) {
            title { (visible(&run.title)) }
            (layout.content())
        }
    }
}

/// Returns the names of the lifelines alone. They stay visible while the picture below them scrolls.
pub fn heads(run: &Run) -> Markup {
    let layout = Layout::new(run);
    let (width, height) = (px(layout.width), px(LINE + 6.0));
    html! {
        svg xmlns="http://www.w3.org/2000/svg" class="picture heads" aria-hidden="true" width=(width) height=(height) viewBox=(format!("0 0 {width} {height}")) {
            @for (name, x) in run.nodes.iter().zip(&layout.columns) {
                text class="node" x=(px(*x)) y=(px(LINE - 1.0)) { (visible(&shorten(name, 14))) }
            }
        }
    }
}

/// Returns the text of a file with one picture.
pub(crate) fn standing_alone(svg: Markup) -> String {
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", svg.into_string())
}

/// Returns the marks in the pictures, with their meaning.
pub fn legend(runs: &[Run]) -> Vec<(&'static str, String)> {
    let has = |dot: Dot| runs.iter().any(|run| run.steps.iter().any(|step| step.dots.iter().any(|&(_, of)| of == dot)));
    let messages = || runs.iter().flat_map(|run| &run.messages);
    let mut marks = Vec::new();
    if has(Dot::Crash) || has(Dot::Crashed) {
        marks.push(("■", "crash; hollow: crashed, its messages are lost".to_string()));
    }
    if messages().any(|message| message.is_lost) {
        marks.push(("⨯", "lost message".to_string()));
    }
    marks
}

/// Returns a number of pixels, rounded to a tenth.
fn px(value: f32) -> String {
    let text = format!("{value:.1}");
    text.strip_suffix(".0").map_or(text.clone(), str::to_string)
}

/// The positions of everything in a picture.
struct Layout<'a> {
    run: &'a Run,
    /// The lifelines.
    columns: Vec<f32>,
    /// For each step, the middle of its dots, and the top and the height of its row.
    rows: Vec<(f32, f32, f32)>,
    /// The lines of text beside each step.
    lines: Vec<Vec<String>>,
    /// The left end of the text.
    text: f32,
    width: f32,
    height: f32,
}

impl<'a> Layout<'a> {
    fn new(run: &'a Run) -> Self {
        let widest = run.nodes.iter().map(|name| width_of(name)).max().unwrap_or(1).min(14);
        let column = (widest as f32 * CHARACTER + 14.0).max(54.0);
        let columns: Vec<f32> = (0..run.nodes.len()).map(|node| MARGIN + column / 2.0 + node as f32 * column).collect();
        let text = MARGIN + column * run.nodes.len() as f32 + 16.0;
        let lines: Vec<Vec<String>> = run.steps.iter().map(lines_of).collect();
        let mut y = HEAD;
        let mut rows = Vec::with_capacity(lines.len());
        for of_row in &lines {
            let height = LINE * of_row.len().max(1) as f32 + GAP;
            rows.push((y + GAP / 2.0 + LINE / 2.0, y, height));
            y += height;
        }
        let longest = lines.iter().flatten().map(|line| width_of(line)).fold(TEXT_COLUMNS, usize::max);
        let width = text + longest as f32 * CHARACTER + 8.0;
        Layout { run, columns, rows, lines, text, width, height: y + 22.0 }
    }

    fn content(&self) -> Markup {
        let bottom = self.height - 14.0;
        html! {
            text class="title" x="8" y="18" { (visible(&shorten(&self.run.title, self.title_columns()))) }
            @for (name, x) in self.run.nodes.iter().zip(&self.columns) {
                line class="lifeline" x1=(px(*x)) y1=(px(HEAD - 8.0)) x2=(px(*x)) y2=(px(bottom)) {}
                text class="node" x=(px(*x)) y=(px(HEAD - 14.0)) { (visible(&shorten(name, 14))) }
            }
            g class="messages" {
                @for (arrow, facts) in arrows(self.run) { (self.arrow(&arrow, &facts)) }
            }
            @for (index, step) in self.run.steps.iter().enumerate() { (self.step(index, step)) }
        }
    }

    fn title_columns(&self) -> usize {
        (self.width / (CHARACTER + 0.5)) as usize
    }

    fn step(&self, index: usize, step: &Step) -> Markup {
        let (y, top, height) = self.rows[index];
        html! {
            g class="step" data-step=(index) {
                rect class="row" x="30" y=(px(top)) width=(px(self.width - 32.0)) height=(px(height)) rx="4" {}
                @for &(node, dot) in &step.dots { (mark(dot, self.columns[node], y)) }
                @for (number, line) in self.lines[index].iter().enumerate() {
                    text class=(if number == 0 { "line first" } else { "line" }) x=(px(self.text)) y=(px(y + 4.0 + number as f32 * LINE)) {
                        (visible(line))
                    }
                }
            }
        }
    }

    fn arrow(&self, arrow: &Message, facts: &[&str]) -> Markup {
        let (from, to) = (self.columns[arrow.from], self.columns[arrow.to]);
        let (start, ..) = self.rows[arrow.sent];
        let class = if arrow.is_lost { "message lost" } else { "message" };
        let what = visible(&facts.join(", "));
        let Some(delivered) = arrow.delivered else {
            // The line ends a little below the sender, in the direction of the receiver.
            let towards = (to - from).clamp(-26.0, 26.0);
            let (x, y) = (from + towards, start + 17.0);
            return html! {
                g class=(class) data-sent=(arrow.sent) {
                    title { (what) ", lost" }
                    line x1=(px(from)) y1=(px(start)) x2=(px(x)) y2=(px(y)) {}
                    path d=(format!("M{} {} l8 8 m0 -8 l-8 8", px(x - 4.0), px(y - 4.0))) {}
                }
            };
        };
        let (end, ..) = self.rows[delivered];
        let away = RADIUS + 1.0;
        let length = (to - from).hypot(end - start).max(1.0);
        let along = ((to - from) / length, (end - start) / length);
        let tip = (to - along.0 * away, end - along.1 * away);
        let shape = format!("M{} {} L{} {}", px(from), px(start), px(tip.0), px(tip.1));
        html! {
            g class=(class) data-sent=(arrow.sent) data-delivered=(delivered) {
                title { (what) }
                path d=(shape) {}
                path class="head" d=(head(tip, along)) {}
            }
        }
    }
}

/// Returns an arrow head with this tip, in the direction of this unit vector.
fn head(tip: (f32, f32), along: (f32, f32)) -> String {
    let back = (tip.0 - along.0 * 8.0, tip.1 - along.1 * 8.0);
    let side = (-along.1 * 3.5, along.0 * 3.5);
    format!(
        "M{} {} L{} {} L{} {} Z",
        px(tip.0),
        px(tip.1),
        px(back.0 + side.0),
        px(back.1 + side.1),
        px(back.0 - side.0),
        px(back.1 - side.1)
    )
}

/// Returns the text beside a step.
fn lines_of(step: &Step) -> Vec<String> {
    let changes: Vec<String> = step.lines().map(|(lead, facts)| format!("{lead} {}", facts.join(", "))).collect();
    wrap(&format!("{} {}", step.name, changes.join("; ")), TEXT_COLUMNS)
}

/// Returns an arrow for each step that receives messages of another step, with these messages.
fn arrows(run: &Run) -> Vec<(Message, Vec<&str>)> {
    let mut arrows: BTreeMap<Message, Vec<&str>> = BTreeMap::new();
    for message in &run.messages {
        let arrow = Message { fact: String::new(), ..message.clone() };
        arrows.entry(arrow).or_default().push(&message.fact);
    }
    arrows.into_iter().collect()
}

/// Returns the mark of a step. Each kind has its own shape.
fn mark(dot: Dot, x: f32, y: f32) -> Markup {
    let square = |r: f32| (px(x - r), px(y - r), px(2.0 * r));
    html! {
        @match dot {
            Dot::Step => { circle class="dot" cx=(px(x)) cy=(px(y)) r=(px(RADIUS - 1.5)) {} }
            Dot::Crash => { @let (x, y, side) = square(RADIUS + 1.0); rect class="dot crash" x=(x) y=(y) width=(side) height=(side) {} }
            Dot::Crashed => { @let (x, y, side) = square(RADIUS - 1.0); rect class="dot crashed" x=(x) y=(y) width=(side) height=(side) {} }
        }
    }
}
