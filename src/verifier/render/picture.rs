//! Draws synchronous runs as text. Each node has a vertical *lane*, and each round has a line that
//! is followed by a line for each message. Widths are in terminal columns.
//!
//! ```text
//!      a     b     c
//!  1   ●     ●     ●
//!      ○────▶│     │     log(b, x)
//!      ○──✗  │     │     log(c, x) LOST
//!  2   #     ●     ●
//! ```

use crate::rounds::RecordedRounds;
use crate::wrap::{pad, shorten, width_of, wrap};
use dedalus::program::{NodeId, Program};
use itertools::Itertools;
use semantics::rounds::RoundMessage;

/// The maximum number of messages that are drawn for one round.
const MAX_MESSAGES: usize = 24;
/// A narrower terminal is treated as if it had this width.
const MIN_WIDTH: usize = 40;
const MIN_LANE_WIDTH: usize = 6;
const MAX_LANE_WIDTH: usize = 14;
/// The text of a message gets this much space, even if the lanes fill the terminal.
const MIN_MESSAGE_WIDTH: usize = 12;
/// The space after the number of a round, and after the name of a node.
const GAP: usize = 2;
/// The distance from the sender at which the arrow of a lost message breaks off.
const LOST_ARROW_LENGTH: usize = 3;
const DIVIDER: &str = " ┃ ";

/// Draws runs one below the other, or side by side if there are two and they fit in `width`.
pub fn draw(program: &Program, runs: &[RecordedRounds<'_>], width: usize) -> String {
    let width = width.max(MIN_WIDTH);
    let pictures: Vec<Vec<String>> = runs.iter().map(|run| draw_run(program, run, width)).collect();

    let lines = match pictures.as_slice() {
        [left, right] if max_width(left) + width_of(DIVIDER) + max_width(right) <= width => {
            side_by_side(left, right)
        }
        // A blank line separates the runs.
        _ => pictures.join(&String::new()),
    };
    lines.iter().map(|line| format!("{}\n", line.trim_end())).collect()
}

fn max_width(texts: &[String]) -> usize {
    texts.iter().map(|text| width_of(text)).max().unwrap_or(0)
}

fn side_by_side(left: &[String], right: &[String]) -> Vec<String> {
    let left_width = max_width(left);
    let blank = String::new();
    let pairs = left.iter().zip_longest(right).map(|pair| pair.or(&blank, &blank));
    pairs.map(|(left, right)| format!("{}{DIVIDER}{right}", pad(left, left_width))).collect()
}

fn draw_run(program: &Program, recorded: &RecordedRounds<'_>, width: usize) -> Vec<String> {
    let names = program.node_names();
    let lane_width = (max_width(&names) + GAP).clamp(MIN_LANE_WIDTH, MAX_LANE_WIDTH);
    let round_count = recorded.run.rounds.len();
    let digits = round_count.to_string().len();
    let margin = " ".repeat(digits + GAP);
    let diagram_width = margin.len() + lane_width * names.len();
    let message_width = width.saturating_sub(diagram_width + 1).max(MIN_MESSAGE_WIDTH);

    let mut lines = wrap(&recorded.title, width);
    let heading: String =
        names.iter().map(|name| pad(&shorten(name, lane_width - 1), lane_width)).collect();
    lines.push(format!("{margin}{heading}").trim_end().to_string());

    for round in 0..round_count {
        let number = pad(&format!("{:>digits$}", round + 1), margin.len());
        let marks: String = program
            .node_ids()
            .map(|node| pad(node_mark(recorded, node, round), lane_width))
            .collect();
        lines.push(format!("{number}{marks}").trim_end().to_string());

        for message in recorded.messages(round).take(MAX_MESSAGES) {
            let mut text = program.show_fact(message.to, &message.fact);
            if message.lost {
                text.push_str(" LOST");
            }
            let arrow = draw_arrow(message, names.len(), lane_width);
            for (index, line) in wrap(&text, message_width).iter().enumerate() {
                let prefix =
                    if index == 0 { format!("{margin}{arrow}") } else { " ".repeat(diagram_width) };
                lines.push(format!("{prefix}{line}"));
            }
        }

        let omitted = recorded.messages(round).count().saturating_sub(MAX_MESSAGES);
        if omitted > 0 {
            lines.push(format!("{margin}and {omitted} more messages"));
        }
    }
    lines
}

fn node_mark(recorded: &RecordedRounds<'_>, node: NodeId, round: usize) -> &'static str {
    if recorded.crashes_in(node, round) {
        "# crash"
    } else if recorded.has_stopped(node, round) {
        " "
    } else if recorded.has_crashed(node, round) {
        "#"
    } else {
        "●"
    }
}

/// Draws all lanes, with an arrow across them for a message between two different nodes.
fn draw_arrow(message: &RoundMessage, node_count: usize, lane_width: usize) -> String {
    let mut cells = vec![' '; lane_width * node_count];
    for node in 0..node_count {
        cells[node * lane_width] = '│';
    }

    let from = message.from.index() * lane_width;
    let to = message.to.index() * lane_width;
    let length = if message.lost { LOST_ARROW_LENGTH } else { from.abs_diff(to) - 1 };
    let tip = if from < to { from + length } else { from - length };

    cells[from.min(tip)..from.max(tip)].fill('─');
    cells[from] = '○';
    cells[tip] = if message.lost {
        '✗'
    } else if from < to {
        '▶'
    } else {
        '◀'
    };
    cells.into_iter().collect()
}
