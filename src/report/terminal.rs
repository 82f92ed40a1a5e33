//! Prints documents as text.

use crate::document::{Block, Document, Headline, Part, Shown, Text};
use crate::picture;
use crate::reasons::tree;
use crate::style::{Style, Tone};
use crate::wrap::{pad, width_of};
use std::fmt::Write as _;

/// The maximum number of facts of a list that is not shown in full.
const MAX_FACTS: usize = 12;
/// The maximum width of a line of sentences.
const MAX_WIDTH: usize = 120;
/// The width of the names in a list of rows.
const NAMES: usize = 10;

/// Returns the first line of an answer.
pub fn headline(headline: &Headline, style: Style) -> String {
    let Headline { verdict, tone, meaning } = headline;
    format!("{}: {meaning}\n", style.paint(*tone, verdict))
}

/// Returns the answer as text. `verbose` adds the parts that are only for interested readers, and
/// shows lists in full.
pub fn print(document: &Document<'_>, style: Style, verbose: bool) -> String {
    let writer = Writer::new(style, verbose);
    let mut text = headline(&document.headline, style);
    // If an answer starts with a trace, its claim comes right after the headline.
    let ([claim, steps], parts) = match document.parts.first().map(|part| &part.blocks[..]) {
        Some([Block::Trace(subject)])
            if subject.runs.len() == 2 || subject.runs[0].title.is_empty() =>
        {
            (writer.trace(subject), &document.parts[1..])
        }
        _ => (Default::default(), &document.parts[..]),
    };
    text.push_str(&claim);
    for sentence in &document.summary {
        writer.sentence("  ", sentence, &mut text);
    }
    text.push_str(&steps);
    let last = writer.parts(parts, &mut text);
    if !document.statistics.is_empty() {
        let gap = if last == NEXT { "" } else { "\n" };
        let _ = writeln!(text, "{gap}{}", style.paint(Tone::Faint, &document.statistics));
    }
    text
}

/// Returns parts of an answer as text. This is for answers that are printed while the command still
/// works.
pub fn parts(parts: &[Part<'_>], style: Style, verbose: bool) -> String {
    let mut text = String::new();
    Writer::new(style, verbose).parts(parts, &mut text);
    text
}

/// The name of the last part, with the commands to run next. The statistics follow it without an
/// empty line.
pub const NEXT: &str = "next";

struct Writer {
    style: Style,
    verbose: bool,
    max_facts: usize,
}

impl Writer {
    fn new(style: Style, verbose: bool) -> Self {
        Writer { style, verbose, max_facts: if verbose { usize::MAX } else { MAX_FACTS } }
    }

    /// Writes the parts for a terminal, and returns the name of the last one.
    fn parts(&self, parts: &[Part<'_>], text: &mut String) -> &'static str {
        let is_shown = |part: &&Part<'_>| match part.shown {
            Shown::Always | Shown::InTerminal => true,
            Shown::Verbose => self.verbose,
            Shown::OnPage => false,
        };
        let mut last = "";
        for part in parts.iter().filter(is_shown).filter(|part| !part.blocks.is_empty()) {
            text.push('\n');
            last = part.name;
            if !part.heading.is_empty() {
                let _ = writeln!(text, "{}", self.style.paint(Tone::Strong, &part.heading));
            }
            part.blocks.iter().for_each(|block| self.block(block, text));
        }
        last
    }

    fn trace(&self, subject: &witness::trace::Subject<'_>) -> [String; 2] {
        crate::trace::text(
            &subject.trace(self.verbose),
            Style { width: self.style.width.clamp(40, MAX_WIDTH), ..self.style },
        )
    }

    fn block(&self, block: &Block<'_>, text: &mut String) {
        match block {
            Block::Text(sentence) => self.sentence("", sentence, text),
            Block::Rows(rows) => {
                for row in rows {
                    let name = self.style.paint(Tone::Strong, &format!("{:<NAMES$}", row.name));
                    let room = self.style.width.min(MAX_WIDTH).saturating_sub(NAMES + 3).max(40);
                    let mut lines = wrapped(&row.value.plain(self.max_facts), room).into_iter();
                    let _ = writeln!(text, "  {name} {}", lines.next().unwrap_or_default());
                    for line in lines {
                        let _ = writeln!(text, "  {:NAMES$} {line}", "");
                    }
                }
            }
            Block::List(items) => {
                for item in items {
                    self.sentence("  - ", item, text);
                }
            }
            Block::Code(lines) => {
                for line in lines {
                    let _ = writeln!(text, "    {line}");
                }
            }
            Block::Commands(commands) => {
                for (label, command) in commands {
                    let _ = writeln!(text, "{label}: {command}");
                }
            }
            Block::Trace(subject) => {
                text.push_str(self.trace(subject).concat().trim_start_matches('\n'))
            }
            Block::Rounds(program, runs) => {
                text.push_str(&picture::draw(program, runs, self.style.width))
            }
            Block::Tree(reasons) => {
                let (branches, is_cut) = tree(reasons, self.verbose);
                for branch in branches {
                    let _ = writeln!(
                        text,
                        "{}{}",
                        "  ".repeat(branch.depth.min(200)),
                        branch.text.plain(usize::MAX)
                    );
                }
                if is_cut {
                    text.push_str("… `-v` shows the rest\n");
                }
            }
            Block::Table(header, rows) => self.table(header, rows, text),
            Block::Program(..) | Block::Marked(..) => {}
        }
    }

    /// Writes a sentence after `lead`. Further lines are indented by the width of the lead.
    fn sentence(&self, lead: &str, sentence: &Text, text: &mut String) {
        let room = self.style.width.min(MAX_WIDTH).saturating_sub(lead.len()).max(40);
        for (number, line) in wrapped(&sentence.plain(self.max_facts), room).iter().enumerate() {
            let lead = if number == 0 { lead.to_string() } else { " ".repeat(lead.len()) };
            let _ = writeln!(text, "{lead}{line}");
        }
    }

    fn table(&self, header: &[String], rows: &[(Tone, Vec<String>)], text: &mut String) {
        let all = || std::iter::once(header).chain(rows.iter().map(|(_, row)| &row[..]));
        // A row with fewer cells is a remark. It may be wider than the columns.
        let is_full = |row: &&[String]| row.len() == header.len();
        let widths: Vec<usize> = (0..header.len())
            .map(|column| {
                all().filter(is_full).map(|row| width_of(&row[column])).max().unwrap_or(0)
            })
            .collect();
        let line = |row: &[String]| {
            let cells: Vec<String> =
                row.iter().zip(&widths).map(|(cell, width)| pad(cell, *width)).collect();
            format!("  {}", cells.join("  ")).trim_end().to_string()
        };
        if header.iter().any(|cell| !cell.is_empty()) {
            let _ = writeln!(text, "{}", self.style.paint(Tone::Faint, &line(header)));
        }
        for (tone, row) in rows {
            let line = line(row);
            let line = if *tone == Tone::Strong { line } else { self.style.paint(*tone, &line) };
            let _ = writeln!(text, "{line}");
        }
    }
}

/// Returns lines of at most `room` columns, if no word is longer. Spaces inside the text stay as
/// they are.
fn wrapped(text: &str, room: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if width_of(line) + 1 + width_of(word) <= room => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }
    lines
}
