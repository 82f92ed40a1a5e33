//! The lifelines, lanes and arrows of a picture, row by row.
//!
//! Each cell of a row has the directions in which lines leave it. The sum of the directions selects the box-drawing
//! character, so lines that cross or join need no special case.

use crate::wrap::{shorten, width_of};

const UP: u8 = 1;
const DOWN: u8 = 2;
const LEFT: u8 = 4;
const RIGHT: u8 = 8;

/// The characters, by the sum of their directions.
const BOXES: [char; 16] = [' ', '╵', '╷', '│', '╴', '╯', '╮', '┤', '╶', '╰', '╭', '├', '─', '┴', '┬', '┼'];

/// The column of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    name: String,
    /// The position of the lifeline.
    line: usize,
    lanes: usize,
}

impl Column {
    /// Returns the position of a lane. Between the lanes and the lifeline is room for an arrow head.
    fn lane(&self, lane: usize) -> usize {
        self.line - 2 - lane
    }
}

/// Returns columns for nodes with these names and numbers of lanes. No two names or lines touch each other.
pub fn columns(names: &[String], lanes: &[usize]) -> Vec<Column> {
    const MAX_NAME: usize = 10;
    let mut columns: Vec<Column> = Vec::new();
    let mut name_end = 0;
    for (name, &lanes) in names.iter().zip(lanes) {
        let name = shorten(name, MAX_NAME);
        let half = (width_of(&name).max(1) - 1) / 2;
        let room = if lanes == 0 { 0 } else { lanes + 1 };
        let line = match columns.last() {
            None => room.max(half),
            Some(before) => (before.line + 2 + room).max(name_end + 1 + half),
        };
        name_end = line - half + width_of(&name);
        columns.push(Column { name, line, lanes });
    }
    columns
}

/// Returns the width of all columns together.
pub fn width(columns: &[Column]) -> usize {
    columns.last().map_or(0, |last| last.line + 1)
}

/// Returns the line with the names of the nodes. The last name may be wider than the columns.
pub fn heading(columns: &[Column]) -> String {
    let mut text = String::new();
    for column in columns {
        let half = (width_of(&column.name).max(1) - 1) / 2;
        text.push_str(&" ".repeat((column.line - half).saturating_sub(width_of(&text))));
        text.push_str(&column.name);
    }
    text
}

/// Draws the rows of a picture from the top to the bottom.
pub struct Grid<'a> {
    columns: &'a [Column],
    /// For each lane of each node, whether a message is in flight in it.
    in_use: Vec<Vec<bool>>,
}

impl<'a> Grid<'a> {
    /// Creates a grid without messages in flight. Without columns, every row is empty.
    pub fn new(columns: &'a [Column]) -> Self {
        Grid { columns, in_use: columns.iter().map(|column| vec![false; column.lanes]).collect() }
    }

    /// Returns a row in which nothing happens.
    pub fn pass(&self) -> String {
        show(&self.lines(), None)
    }

    /// Returns the row of a step of `node` that receives the messages in these lanes.
    pub fn step(&mut self, node: usize, lanes: impl Iterator<Item = usize>) -> String {
        let Some(column) = self.columns.get(node) else { return String::new() };
        let mut cells = self.lines();
        let mut has_arrow = false;
        for lane in lanes {
            let from = column.lane(lane);
            cells[from] = (cells[from] & !DOWN) | UP | RIGHT;
            for cell in &mut cells[from + 1..column.line] {
                *cell |= LEFT | RIGHT;
            }
            self.in_use[node][lane] = false;
            has_arrow = true;
        }
        show(&cells, Some((column.line, has_arrow)))
    }

    /// Returns the row in which messages of `node` leave for these receivers and lanes.
    pub fn send(&mut self, node: usize, messages: impl Iterator<Item = (usize, usize)>) -> String {
        let Some(column) = self.columns.get(node) else { return String::new() };
        let mut cells = self.lines();
        for (receiver, lane) in messages {
            let to = self.columns[receiver].lane(lane);
            let (from, near, far) = if to > column.line { (column.line, RIGHT, LEFT) } else { (to, LEFT, RIGHT) };
            cells[column.line] |= near;
            cells[to] |= far | DOWN;
            for cell in &mut cells[from + 1..column.line.max(to)] {
                *cell |= LEFT | RIGHT;
            }
            self.in_use[receiver][lane] = true;
        }
        show(&cells, None)
    }

    /// Returns the lifelines and the lanes in use.
    fn lines(&self) -> Vec<u8> {
        let mut cells = vec![0; width(self.columns)];
        for (column, in_use) in self.columns.iter().zip(&self.in_use) {
            cells[column.line] = UP | DOWN;
            for (lane, _) in in_use.iter().enumerate().filter(|(_, in_use)| **in_use) {
                cells[column.lane(lane)] = UP | DOWN;
            }
        }
        cells
    }
}

/// Returns the characters of the cells, with a dot at the lifeline `dot.0`, and an arrow head before it if `dot.1`.
fn show(cells: &[u8], dot: Option<(usize, bool)>) -> String {
    let character = |(at, &cell): (usize, &u8)| match dot {
        Some((line, _)) if at == line => '●',
        Some((line, true)) if at + 1 == line => '▶',
        _ => BOXES[usize::from(cell & 15)],
    };
    cells.iter().enumerate().map(character).collect()
}
