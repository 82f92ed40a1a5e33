//! Renders documents as text for a terminal.

use crate::document::{Block, Document, DocumentPart, Headline, LabeledRow, PartVisibility, Text};
use crate::picture;
use crate::reasons::{ExplanationGraph, ReasonTree, tree};
use crate::style::{Style, Tone};
use crate::trace::TraceText;
use crate::wrap::{pad, width_of, wrap_preserving_spaces};
use dedalus::escape;
use itertools::Itertools;
use witness::trace::{ShownSteps, Trace, TraceSubject};

/// The name of the last part, with the commands to run next. The statistics follow it without an
/// empty line.
pub const NEXT: &str = "next";

/// The number of facts after which a list is truncated, unless the output is verbose.
const MAX_FACTS: usize = 12;
/// Wrapped text gets at least this many columns, however narrow the terminal is.
const MIN_WIDTH: usize = 40;
/// Text is wrapped at this column, however wide the terminal is.
const MAX_WIDTH: usize = 120;
/// The width of the column of names in a [`Block::Rows`].
const NAME_WIDTH: usize = 10;
/// The depth in a [`Block::Tree`] at which indentation stops growing.
const MAX_INDENTED_DEPTH: usize = 200;

/// Returns the first line of an answer.
pub fn headline(headline: &Headline, style: Style) -> String {
    let Headline { verdict, tone, meaning } = headline;
    format!("{}: {}\n", style.paint(*tone, verdict), escape::line(meaning))
}

/// Returns the answer as text. `verbose` adds the parts marked [`PartVisibility::Verbose`], and
/// shows lists in full.
pub fn print(document: &Document<'_>, style: Style, verbose: bool) -> String {
    let mut writer = Writer { style, verbose, output: headline(&document.headline, style) };

    let mut parts = &document.parts[..];
    if let Some(TraceText { claim, body }) = writer.leading_trace(document) {
        // The claim of this trace (what it shows, such as the violated property) spells out the
        // headline, so it comes before the summary.
        writer.output.push_str(&claim);
        writer.write_paragraphs("  ", &document.summary);
        writer.output.push_str(&body);
        parts = &parts[1..];
    } else {
        writer.write_paragraphs("  ", &document.summary);
    }
    writer.write_parts(parts);

    if !document.statistics.is_empty() {
        let last_part = parts.iter().rfind(|part| writer.is_visible(part));
        let follows_commands = last_part.is_some_and(|part| part.name == NEXT);
        if !follows_commands {
            writer.write_line("");
        }
        writer.write_line(&style.paint(Tone::Faint, &document.statistics));
    }
    writer.output
}

/// Returns a document as comments, followed by the text of a program.
pub fn above_program(document: &Document<'_>, program: Option<&str>, verbose: bool) -> String {
    let mut text = String::new();
    for line in print(document, Style::IN_COMMENTS, verbose).lines() {
        text += format!("// {line}").trim_end();
        text += "\n";
    }
    if let Some(program) = program {
        text += &format!("\n{program}");
    }
    text
}

/// Returns some parts as text, for commands that print their answer incrementally.
pub fn parts(parts: &[DocumentPart<'_>], style: Style, verbose: bool) -> String {
    let mut writer = Writer { style, verbose, output: String::new() };
    writer.write_parts(parts);
    writer.output
}

struct Writer {
    style: Style,
    verbose: bool,
    output: String,
}

impl Writer {
    fn is_visible(&self, part: &DocumentPart<'_>) -> bool {
        let is_enabled = match part.shown {
            PartVisibility::Always | PartVisibility::InTerminal => true,
            PartVisibility::Verbose => self.verbose,
            PartVisibility::OnPage => false,
        };
        is_enabled && !part.blocks.is_empty()
    }

    fn write_line(&mut self, line: &str) {
        self.output.push_str(line);
        self.output.push('\n');
    }

    fn write_parts(&mut self, parts: &[DocumentPart<'_>]) {
        for part in parts {
            if !self.is_visible(part) {
                continue;
            }
            self.write_line("");
            if !part.heading.is_empty() {
                self.write_line(&self.style.paint(Tone::Strong, &part.heading));
            }
            for block in &part.blocks {
                self.write_block(block);
            }
        }
    }

    fn write_block(&mut self, block: &Block<'_>) {
        match block {
            Block::Text(text) => self.write_wrapped("", 0, text),
            Block::Rows(rows) => self.write_rows(rows),
            Block::List(items) => self.write_paragraphs("  - ", items),
            Block::Code(lines) => {
                for line in lines {
                    self.write_line(&format!("    {line}"));
                }
            }
            Block::Commands(commands) => {
                for (label, command) in commands {
                    self.write_line(&format!("{label}: {command}"));
                }
            }
            Block::Trace(subject) => self.write_trace(self.explain(subject)),
            Block::Observed(trace, _) => self.write_trace(self.render_trace(trace)),
            Block::Rounds(program, runs) => {
                self.output.push_str(&picture::draw(program, runs, self.style.width));
            }
            Block::Tree(reasons) => self.write_tree(reasons),
            Block::Table(header, rows) => self.write_table(header, rows),
            Block::LinkedTable(..)
            | Block::NextSteps(_)
            | Block::Folded(..)
            | Block::Chart { .. }
            | Block::Program(..)
            | Block::Marked(..) => {}
        }
    }

    /// Returns the trace that makes up the first part, unless it is a single run with its own
    /// title.
    fn leading_trace(&self, document: &Document<'_>) -> Option<TraceText> {
        match &document.parts.first()?.blocks[..] {
            [Block::Trace(subject)]
                if subject.runs.len() == 2 || subject.runs[0].title.is_empty() =>
            {
                Some(self.explain(subject))
            }
            [Block::Observed(trace, _)] => Some(self.render_trace(trace)),
            _ => None,
        }
    }

    fn explain(&self, subject: &TraceSubject<'_>) -> TraceText {
        self.render_trace(&subject.trace(ShownSteps::all_if(self.verbose)))
    }

    fn render_trace(&self, trace: &Trace) -> TraceText {
        let width = self.style.width.clamp(MIN_WIDTH, MAX_WIDTH);
        crate::trace::text(trace, Style { width, ..self.style })
    }

    fn write_trace(&mut self, text: TraceText) {
        self.output.push_str(text.concat().trim_start_matches('\n'));
    }

    fn write_paragraphs(&mut self, prefix: &str, paragraphs: &[Text]) {
        for paragraph in paragraphs {
            self.write_wrapped(prefix, prefix.len(), paragraph);
        }
    }

    fn write_rows(&mut self, rows: &[LabeledRow]) {
        let indent = "  ".len() + NAME_WIDTH + " ".len();
        for row in rows {
            let name = self.style.paint(Tone::Strong, &format!("{:<NAME_WIDTH$}", row.name));
            self.write_wrapped(&format!("  {name} "), indent, &row.value);
        }
    }

    /// Writes the first line of `text` after `prefix`, and the others after `indent` spaces.
    fn write_wrapped(&mut self, prefix: &str, indent: usize, text: &Text) {
        let max_facts = if self.verbose { usize::MAX } else { MAX_FACTS };
        let line_width = self.style.width.min(MAX_WIDTH);
        let text_width = line_width.saturating_sub(indent).max(MIN_WIDTH);
        let lines = wrap_preserving_spaces(&escape::line(&text.plain(max_facts)), text_width);

        let line_break = format!("\n{}", " ".repeat(indent));
        self.write_line(&format!("{prefix}{}", lines.join(&line_break)));
    }

    fn write_tree(&mut self, reasons: &ExplanationGraph) {
        let ReasonTree { lines, is_truncated } = tree(reasons, self.verbose);
        for line in lines {
            let indent = "  ".repeat(line.depth.min(MAX_INDENTED_DEPTH));
            self.write_line(&format!("{indent}{}", escape::line(&line.text.plain(usize::MAX))));
        }
        if is_truncated {
            self.write_line("… `-v` shows the rest");
        }
    }

    fn write_table(&mut self, header: &[String], rows: &[(Tone, Vec<String>)]) {
        let mut widths: Vec<usize> = header.iter().map(|cell| width_of(cell)).collect();
        for (_, cells) in rows {
            // A row with fewer cells is a remark, which may overflow its column.
            if cells.len() == header.len() {
                for (width, cell) in widths.iter_mut().zip(cells) {
                    *width = width_of(cell).max(*width);
                }
            }
        }

        if header.iter().any(|cell| !cell.is_empty()) {
            self.write_line(&self.style.paint(Tone::Faint, &table_line(header, &widths)));
        }
        for (tone, cells) in rows {
            let line = table_line(cells, &widths);
            // In a table, `Strong` stands for an ordinary row.
            if *tone == Tone::Strong {
                self.write_line(&line);
            } else {
                self.write_line(&self.style.paint(*tone, &line));
            }
        }
    }
}

fn table_line(cells: &[String], widths: &[usize]) -> String {
    let line = cells.iter().zip(widths).map(|(cell, &width)| pad(cell, width)).join("  ");
    format!("  {line}").trim_end().to_string()
}
