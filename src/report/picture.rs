//! Runs drawn as space-time diagrams in text.
//!
//! Each node has a lifeline, and time runs downward. A dot is a step. A message leaves the step that sends it, waits in
//! a lane left of its receiver, and ends in an arrow at the step that receives it. Beside a dot stand the messages that
//! the step receives, the facts that are new (`+`) or lost (`−`), and the messages that it sends. A bracket marks the
//! loop.
//!
//! Facts that are too long are cut with `…`. No other output shortens facts.

mod grid;
mod lanes;
mod rounds;

use crate::run::{Dot, Run, Step};
use crate::wrap::{pad, paragraph, shorten, width_of, wrap};
use grid::{Column, Grid};
use lanes::Lane;

/// The width of the margin for the mark of the first difference and the bracket of the loop.
const MARGIN: usize = 4;
/// The minimum width of the text beside the lifelines. With less room, two runs stand below each other, and a run has
/// no lifelines.
const MIN_TEXT: usize = 26;
/// The width of the line between two runs.
const BETWEEN: usize = 3;

/// Draws one run, or two runs side by side if there is room. Each line ends with a line break and has no trailing
/// spaces.
///
/// A width below 40 columns is taken as 40.
pub fn draw(runs: &[Run], width: usize) -> String {
    let width = width.max(40);
    let mut lines =
        if runs.iter().any(|run| run.in_rounds) { rounds::lines(runs, width) } else { asynchronous(runs, width) };
    lines.extend(legend(runs, width));
    lines.iter().map(|line| format!("{}\n", line.trim_end())).collect()
}

fn asynchronous(runs: &[Run], width: usize) -> Vec<String> {
    let nodes = runs.first().map_or(&[][..], |run| &run.nodes);
    let lanes: Vec<Vec<Lane>> = runs.iter().map(|run| lanes::assign(&run.messages, nodes.len())).collect();
    let columns = grid::columns(nodes, &lanes::used(runs, &lanes, nodes.len()));
    let needed = MARGIN + grid::width(&columns) + MIN_TEXT;
    let half = width.saturating_sub(BETWEEN) / 2;
    let is_beside = runs.len() == 2 && needed <= half;
    let each = if is_beside { half } else { width };
    let columns = if needed <= each { columns } else { Vec::new() };
    let titles: Vec<Vec<String>> = runs.iter().map(|run| wrap(&run.title, each)).collect();
    // Side by side, the steps of both runs start in the same line.
    let height = if is_beside { titles.iter().map(Vec::len).max().unwrap_or(0) } else { 0 };
    let drawn = titles.into_iter().zip(runs).zip(&lanes).map(|((mut title, run), lanes)| {
        title.resize(title.len().max(height), String::new());
        one(title, run, lanes, &columns, each)
    });
    let drawn: Vec<Vec<String>> = drawn.collect();
    match drawn.as_slice() {
        [left, right] if is_beside => beside(left, right, each),
        _ => drawn.join(&String::new()),
    }
}

/// Returns the lines of two pictures side by side. The left one is `width` columns wide.
fn beside(left: &[String], right: &[String], width: usize) -> Vec<String> {
    let line = |lines: &[String], at: usize| lines.get(at).cloned().unwrap_or_default();
    let both = |at| format!("{} ┃ {}", pad(&line(left, at), width), line(right, at));
    (0..left.len().max(right.len())).map(both).collect()
}

/// Returns the lines of one run below the lines of its title.
fn one(mut lines: Vec<String>, run: &Run, lanes: &[Lane], columns: &[Column], width: usize) -> Vec<String> {
    if !columns.is_empty() {
        lines.push(format!("{}{}", " ".repeat(MARGIN), grid::heading(columns)));
    }
    let mut grid = Grid::new(columns);
    let room = width - MARGIN - grid::width(columns) - 1;
    let mut rows = Rows { lines, bracket: ' ' };
    for (at, step) in run.steps.iter().enumerate() {
        if run.loop_start == Some(at) {
            rows.push(' ', '╭', &grid.pass(), "repeats forever:");
            rows.bracket = '│';
        }
        let node = step.dots[0].0;
        let mark = if run.differs_at == Some(at) { '≠' } else { ' ' };
        let mut text = text(step, room).into_iter();
        let first = text.next().map(|(line, _)| line).unwrap_or_default();
        rows.push(mark, rows.bracket, &grid.step(node, lanes::ending(&run.messages, lanes, at)), &first);
        for (line, is_sending) in text {
            let drawn =
                if is_sending { grid.send(node, lanes::starting(&run.messages, lanes, at)) } else { grid.pass() };
            rows.push(' ', rows.bracket, &drawn, &line);
        }
    }
    if run.loop_start.is_some() {
        rows.push(' ', '╰', &grid.pass(), "");
    }
    rows.lines
}

/// Returns the lines of text beside a step, each with whether the messages of the step leave there.
fn text(step: &Step, room: usize) -> Vec<(String, bool)> {
    let mark = match step.dots[0].1 {
        Dot::True => " ✓",
        Dot::False => " ✗",
        _ => "",
    };
    let name = format!("{}{mark}", step.name);
    let mut lines = Vec::new();
    for (lead, facts) in step.lines() {
        if ["gets", "input"].contains(&lead) {
            lines.extend(paragraph(&format!("{name} {lead} "), &facts, room).into_iter().map(|line| (line, false)));
            continue;
        }
        if lines.is_empty() {
            lines.push((shorten(&name, room), false));
        }
        let of_list = paragraph(&format!("  {lead} "), &facts, room).into_iter().enumerate();
        let is_first = ["sends", "sets"].contains(&lead) && lines.iter().all(|(_, is_sending)| !is_sending);
        lines.extend(of_list.map(|(at, line)| (line, at == 0 && is_first)));
    }
    if lines.is_empty() {
        lines.push((shorten(&name, room), false));
    }
    lines
}

/// Returns what the marks of the pictures mean.
fn legend(runs: &[Run], width: usize) -> Vec<String> {
    let mut marks = Vec::new();
    if let Some(fact) = runs.iter().find_map(|run| run.fact.as_ref()) {
        marks.push(format!("✓ {fact} is true in this step · ✗ it is false"));
    }
    if runs.iter().any(|run| run.differs_at.is_some()) {
        marks.push("≠ first difference".to_string());
    }
    let leads = runs.iter().flat_map(|run| &run.steps).flat_map(Step::lines).map(|(lead, _)| lead);
    let leads: Vec<&str> = leads.filter(|lead| ["+", "−"].contains(lead)).collect();
    if !leads.is_empty() {
        marks.push("+ new fact, − lost fact".to_string());
    }
    wrap(&marks.join(" · "), width)
}

/// The lines of one run.
struct Rows {
    lines: Vec<String>,
    /// The character in the margin beside a step: the bracket of the loop, or a space.
    bracket: char,
}

impl Rows {
    fn push(&mut self, mark: char, bracket: char, drawn: &str, text: &str) {
        self.lines.push(format!("{mark} {bracket} {drawn} {text}").trim_end().to_string());
    }
}

/// Returns the width of the widest line.
fn widest(lines: &[String]) -> usize {
    lines.iter().map(|line| width_of(line)).max().unwrap_or(0)
}
