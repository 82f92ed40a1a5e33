//! Renders documents as self-contained web pages, with styles for print and for dark mode.
//!
//! A page has no script. `maud` escapes all text, and the content security policy allows only the
//! page's own style, by its hash, so no symbol of a program can run or load anything.

mod listing;

use crate::document::{Block, Document, DocumentPart, LinkTarget, PartVisibility, Text, TextPiece};
use crate::reasons::{ExplanationGraph, ReasonTree, TreeLine, tree};
use crate::rounds::RecordedRounds;
use crate::style::Tone;
use crate::trace::page as trace;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dedalus::escape;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use maud::{DOCTYPE, Html, html};
use sha2::{Digest as _, Sha256};
use witness::trace::{ShownSteps, Trace};

/// The style of all pages.
pub const STYLE: &str = concat!(
    include_str!("svg/picture.css"),
    include_str!("page/page.css"),
    include_str!("trace/trace.css")
);

/// The number of facts, or lines of code, after which a list is truncated.
const MAX_FACTS: usize = 400;

/// Returns the page for an answer. `command` is the command line after `watershed`, and `files` are
/// the source files, which the title names.
pub fn write(document: &Document<'_>, command: &str, files: &[String], verbose: bool) -> String {
    let sections = group_into_sections(&document.parts, verbose);
    let mut writer = Writer { traces_written: 0, verbose };
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            (head(document, files))
            body {
                (header(document, command, &sections))
                main {
                    @for section in &sections { (writer.section(section)) }
                    @if !document.statistics.is_empty() { p .note { (document.statistics) } }
                }
            }
        }
    };
    markup.into_string() + "\n"
}

/// Returns the hash by which a content security policy allows an inline style or script.
pub fn hash(text: &str) -> String {
    format!("sha256-{}", STANDARD.encode(Sha256::digest(text.as_bytes())))
}

/// The visible parts that have the same name. There is at least one.
struct Section<'d> {
    name: &'static str,
    parts: Vec<&'d DocumentPart<'d>>,
}

impl Section<'_> {
    fn anchor(&self) -> String {
        self.name.replace(' ', "-")
    }
}

fn group_into_sections<'d>(parts: &'d [DocumentPart<'d>], verbose: bool) -> Vec<Section<'d>> {
    let mut sections: Vec<Section<'_>> = Vec::new();
    for part in parts {
        let is_enabled = match part.shown {
            PartVisibility::Always | PartVisibility::OnPage => true,
            PartVisibility::Verbose => verbose,
            PartVisibility::InTerminal => false,
        };
        if !is_enabled || part.blocks.is_empty() {
            continue;
        }
        match sections.iter_mut().find(|section| section.name == part.name) {
            Some(section) => section.parts.push(part),
            None => sections.push(Section { name: part.name, parts: vec![part] }),
        }
    }

    // If the page starts with runs, move their explanation up to second place.
    if sections.first().is_some_and(|first| first.name == "runs")
        && let Some(index) = sections.iter().position(|section| section.name == "why")
    {
        let explanation = sections.remove(index);
        sections.insert(1, explanation);
    }
    sections
}

fn head(document: &Document<'_>, files: &[String]) -> Html {
    let policy = format!(
        "default-src 'none'; style-src '{}'; base-uri 'none'; form-action 'none'",
        hash(STYLE)
    );
    html! {
        head {
            meta charset="utf-8";
            meta http-equiv="Content-Security-Policy" content=(policy);
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta name="color-scheme" content="light dark";
            meta name="generator" content=(concat!("watershed ", env!("CARGO_PKG_VERSION")));
            title { (document.headline.verdict) ": " (escape::line(&files.join(" "))) }
            style { (Html::from_already_escaped_const(STYLE)) }
        }
    }
}

/// Renders the command, the verdict, the summary and the table of contents.
fn header(document: &Document<'_>, command: &str, sections: &[Section<'_>]) -> Html {
    let headline = &document.headline;
    // The mark is for readers who cannot see the color.
    let (class, mark) = match headline.tone {
        Tone::Good => ("good", "✓"),
        Tone::Bad => ("bad", "✗"),
        _ => ("open", "?"),
    };
    html! {
        header {
            p .asked { "watershed " (escape::line(command)) }
            div .verdict {
                h1 class=(class) { span .mark aria-hidden="true" { (mark) } " " (headline.verdict) }
                p .meaning { (prose(&headline.meaning)) }
            }
            @for sentence in &document.summary { p { (text(sentence)) } }
            nav aria-label="Parts of this page" {
                @for section in sections {
                    a href={ "#" (section.anchor()) } { (section.name) } " "
                }
            }
        }
    }
}

/// Renders the sections of one page.
struct Writer {
    /// Numbers the traces, so that the anchors of their steps are unique on the page.
    traces_written: usize,
    verbose: bool,
}

impl Writer {
    fn section(&mut self, section: &Section<'_>) -> Html {
        html! {
            section id=(section.anchor()) {
                @if section.parts[0].heading.is_empty() { h2 { (capitalized(section.name)) } }
                @for (index, part) in section.parts.iter().enumerate() {
                    @if !part.heading.is_empty() {
                        @let heading = prose(&part.heading);
                        @if index == 0 {
                            h2 id=[&part.anchor] { (heading) }
                        } @else {
                            h3 id=[&part.anchor] { (heading) }
                        }
                    }
                    @for block in &part.blocks { (self.block(block)) }
                }
            }
        }
    }

    fn block(&mut self, block: &Block<'_>) -> Html {
        match block {
            Block::Text(sentence) => html! { p { (text(sentence)) } },
            Block::Rows(rows) => html! {
                table .facts {
                    @for row in rows {
                        tr { th scope="row" { (row.name) } td { (text(&row.value)) } }
                    }
                }
            },
            Block::List(items) => html! {
                ul { @for item in items { li { (text(item)) } } }
            },
            Block::Code(lines) => html! {
                pre .commands {
                    @for line in lines.iter().take(MAX_FACTS) { (escape::lines(line)) "\n" }
                    @if lines.len() > MAX_FACTS { "and " (lines.len() - MAX_FACTS) " more\n" }
                }
            },
            Block::NextSteps(_) => html! {},
            Block::Commands(commands) => html! {
                @for (label, command) in commands {
                    p .note { (label) }
                    pre .commands { (escape::lines(command)) }
                }
            },
            Block::Trace(subject) => {
                self.trace(&subject.trace(ShownSteps::all_if(self.verbose)), subject.sources)
            }
            Block::Observed(trace, sources) => self.trace(trace, sources),
            Block::Rounds(program, runs) => self.rounds(program, runs),
            Block::Tree(reasons) => explanation(reasons),
            Block::Table(header, rows) => table(header, rows, |cell| prose(cell)),
            Block::LinkedTable(header, rows) => table(header, rows, text),
            Block::Folded(label, blocks) => html! {
                details {
                    summary { (text(label)) }
                    @for block in blocks { (self.block(block)) }
                }
            },
            Block::Chart { svg, caption } => html! {
                figure .plot {
                    (Html::from_already_escaped(svg.clone()))
                    figcaption .note { (text(caption)) }
                }
            },
            Block::Program(sources, points_of_order) => listing::program(sources, points_of_order),
            Block::Marked(text, marked_lines) => listing::rewritten_program(text, marked_lines),
        }
    }

    fn trace(&mut self, trace: &Trace, sources: &SourceMap) -> Html {
        let markup = trace::with_explanation(trace, sources, self.traces_written);
        self.traces_written += 1;
        markup
    }

    fn rounds(&mut self, program: &Program, runs: &[RecordedRounds<'_>]) -> Html {
        let trace_of = |(index, run): (usize, &RecordedRounds<'_>)| {
            // Runs are compared in pairs.
            let partner = if index.is_multiple_of(2) { index + 1 } else { index - 1 };
            run.trace(program, runs.get(partner))
        };
        let traces = Vec::from_iter(runs.iter().enumerate().map(trace_of));

        let markup = html! {
            @if runs.len() == 2 {
                p .note .key {
                    "Filled: the node does something else in this round of the other run. "
                    "Red: a fault."
                }
            }
            div .charts { @for trace in &traces { (trace::pictures(trace)) } }
            div .pair {
                @for (index, trace) in traces.iter().enumerate() {
                    div { (trace::steps(trace, self.traces_written + index)) }
                }
            }
        };
        self.traces_written += runs.len();
        markup
    }
}

fn table<C>(header: &[String], rows: &[(Tone, Vec<C>)], render: impl Fn(&C) -> Html) -> Html {
    html! {
        div .grid tabindex="0" {
            table {
                tr { @for cell in header { th scope="col" { (escape::lines(cell)) } } }
                @for (tone, cells) in rows {
                    tr class=[row_class(*tone)] { @for cell in cells { td { (render(cell)) } } }
                }
            }
        }
    }
}

fn row_class(tone: Tone) -> Option<&'static str> {
    match tone {
        Tone::Bad => Some("bad"),
        Tone::Open => Some("open"),
        Tone::Faint => Some("note"),
        _ => None,
    }
}

fn explanation(reasons: &ExplanationGraph) -> Html {
    let in_full = false;
    let ReasonTree { lines, is_truncated } = tree(reasons, in_full);
    html! {
        div .tree tabindex="0" { (nested_lists(&lines)) }
        @if is_truncated {
            p .note { "The rest is left out: the text output shows it with " code { "-v" } "." }
        }
    }
}

/// Renders the lines of a tree, given in preorder, with the children of an item in a list inside
/// it.
fn nested_lists(lines: &[TreeLine]) -> Html {
    let mut open_lists = 0;
    let mut markup = String::new();
    for line in lines {
        let needed_lists = line.depth + 1;
        if needed_lists > open_lists {
            markup.push_str("<ul class=\"reasons\">");
            open_lists += 1;
        } else {
            markup.push_str("</li>");
            markup.push_str(&"</ul></li>".repeat(open_lists - needed_lists));
            open_lists = needed_lists;
        }
        markup.push_str("<li>");
        markup.push_str(&text(&line.text).into_string());
    }
    markup.push_str(&"</li></ul>".repeat(open_lists));
    Html::from_already_escaped(markup)
}

/// Renders text with its links and lists of facts.
pub(crate) fn text(text: &Text) -> Html {
    html! {
        @for piece in &text.0 {
            @match piece {
                TextPiece::Plain(words) => (prose(words)),
                TextPiece::Link(words, target) => {
                    a href={ "#" (anchor(target)) } { (escape::lines(words)) }
                },
                TextPiece::Facts(facts) => (fact_list(facts)),
            }
        }
    }
}

/// Renders facts as code, separated by commas.
pub(crate) fn fact_list(facts: &[String]) -> Html {
    html! {
        @if facts.is_empty() { "nothing" }
        @for (index, fact) in facts.iter().take(MAX_FACTS).enumerate() {
            @if index > 0 { ", " }
            code { (escape::lines(fact)) }
        }
        @if facts.len() > MAX_FACTS { " and " (facts.len() - MAX_FACTS) " more" }
    }
}

/// Renders text in which backticks mark code, as in Markdown.
///
/// A quoted symbol from the user's program may contain backticks too. If one does, or if they are
/// unbalanced, all backticks are shown literally.
pub(crate) fn prose(words: &str) -> Html {
    let is_balanced = words.matches('`').count().is_multiple_of(2);
    // Every second piece between double quotes is the inside of a quoted symbol.
    let mut quoted_symbols = words.split('"').skip(1).step_by(2);
    if !is_balanced || quoted_symbols.any(|symbol| symbol.contains('`')) {
        return html! { (escape::lines(words)) };
    }

    html! {
        @for (index, part) in words.split('`').enumerate() {
            @let is_code = index % 2 == 1;
            @if is_code { code { (escape::lines(part)) } } @else { (escape::lines(part)) }
        }
    }
}

fn anchor(target: &LinkTarget) -> String {
    match target {
        LinkTarget::Line(file, line) => listing::anchor(*file, *line),
        LinkTarget::Round(run, round) => trace::anchor(*run, &crate::rounds::label(*round, 0)),
        LinkTarget::Heading(anchor) => anchor.clone(),
    }
}

fn capitalized(name: &str) -> String {
    let mut letters = name.chars();
    match letters.next() {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => String::new(),
    }
}
