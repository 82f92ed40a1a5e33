//! Pictures of synchronous runs: a row for each round, and below it a row for each message.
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
use dedalus::program::Program;
use semantics::rounds::Sent;

/// The maximum number of messages that are drawn for one round.
const MAX_MESSAGES: usize = 24;

/// Draws one run, or two side by side if there is room. A width below 40 columns is taken as 40.
pub fn draw(program: &Program, runs: &[RecordedRounds<'_>], width: usize) -> String {
    let width = width.max(40);
    let drawn: Vec<Vec<String>> = runs.iter().map(|run| one(program, run, width)).collect();
    let widest = |lines: &[String]| lines.iter().map(|line| width_of(line)).max().unwrap_or(0);
    let line = |lines: &[String], at: usize| lines.get(at).cloned().unwrap_or_default();
    let lines = match drawn.as_slice() {
        [left, right] if widest(left) + 3 + widest(right) <= width => {
            let column = widest(left);
            let both = |at| format!("{} ┃ {}", pad(&line(left, at), column), line(right, at));
            (0..left.len().max(right.len())).map(both).collect()
        }
        _ => drawn.join(&String::new()),
    };
    lines.iter().map(|line| format!("{}\n", line.trim_end())).collect()
}

fn one(program: &Program, run: &RecordedRounds<'_>, width: usize) -> Vec<String> {
    let nodes = Vec::from_iter(program.node_ids().map(|node| program.show_node(node)));
    let lane = nodes.iter().map(|name| width_of(name)).max().unwrap_or(1).clamp(4, 12) + 2;
    let margin = run.run.rounds.len().to_string().len() + 2;
    let room = width.saturating_sub(margin + lane * nodes.len() + 1).max(12);
    let heading: String = nodes.iter().map(|name| pad(&shorten(name, lane - 1), lane)).collect();
    let mut lines = wrap(&run.title, width);
    lines.push(format!("{}{heading}", " ".repeat(margin)).trim_end().to_string());
    for at in 0..run.run.rounds.len() {
        let mark = |node| match run.faults.crashed(node, at as u64 + 1) {
            _ if run.crashes(node, at) => "# crash",
            true if run.has_stopped(node, at) => " ",
            true => "#",
            false => "●",
        };
        let row: String = program.node_ids().map(|node| pad(mark(node), lane)).collect();
        lines.push(format!("{:>width$}  {row}", at + 1, width = margin - 2).trim_end().to_string());
        for message in run.messages(at).take(MAX_MESSAGES) {
            let lost = if message.lost { " LOST" } else { "" };
            let mut lead = format!("{}{}", " ".repeat(margin), arrow(message, nodes.len(), lane));
            for text in
                wrap(&format!("{}{lost}", program.show_fact(message.to, &message.fact)), room)
            {
                lines.push(format!("{lead}{text}"));
                lead = " ".repeat(width_of(&lead));
            }
        }
        let left_out = run.messages(at).count().saturating_sub(MAX_MESSAGES);
        if left_out > 0 {
            lines.push(format!("{}and {left_out} more messages", " ".repeat(margin)));
        }
    }
    lines
}

fn arrow(message: &Sent, nodes: usize, lane: usize) -> String {
    let mut cells: Vec<char> = vec![' '; lane * nodes];
    (0..nodes).for_each(|node| cells[node * lane] = '│');
    let (from, to) = (message.from.0 as usize * lane, message.to.0 as usize * lane);
    let is_rightward = from < to;
    let between = if is_rightward { from + 1..to } else { to + 1..from };
    for cell in between {
        cells[cell] = '─';
    }
    cells[from] = '○';
    if message.lost {
        // The line breaks off after a third of a lane.
        let (stop, gone) =
            if is_rightward { (from + 3, from + 4..to) } else { (from - 3, to + 1..from - 3) };
        for cell in gone {
            cells[cell] = if cell % lane == 0 { '│' } else { ' ' };
        }
        cells[stop] = '✗';
    } else if is_rightward {
        cells[to - 1] = '▶';
    } else {
        cells[to + 1] = '◀';
    }
    cells.into_iter().collect()
}
