//! Writes documents as web pages: one file that needs nothing else, for a browser or for paper,
//! light and dark.
//!
//! A page has no script. `maud` escapes all text, and the content security policy allows only the
//! page's own style, by its hash, so no symbol of a program can run or load anything.

mod listing;

use crate::document::{Block, Document, Part, Piece, Shown, Target, Text};
use crate::reasons::{Branch, tree};
use crate::style::Tone;
use crate::trace::page as trace;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use dedalus::escape;
use dedalus::escape::lines as visible;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest as _, Sha256};

/// The style of all pages.
pub const STYLE: &str = concat!(
    include_str!("svg/picture.css"),
    include_str!("page/page.css"),
    include_str!("trace/trace.css")
);

/// The maximum number of facts of a list.
const MAX_FACTS: usize = 400;

/// Returns the page of an answer. `command` has the arguments that asked for it, among them the
/// `files`.
pub fn write(document: &Document<'_>, command: &str, files: &[String], verbose: bool) -> String {
    let policy = format!(
        "default-src 'none'; style-src '{}'; base-uri 'none'; form-action 'none'",
        hash(STYLE)
    );
    let headline = &document.headline;
    // The mark repeats what the color shows.
    let (class, mark) = match headline.tone {
        Tone::Good => ("good", "✓"),
        Tone::Bad => ("bad", "✗"),
        _ => ("open", "?"),
    };
    let is_shown = |part: &&Part<'_>| {
        part.shown != Shown::InTerminal
            && (verbose || part.shown != Shown::Verbose)
            && !part.blocks.is_empty()
    };
    let parts = document.parts.iter().filter(is_shown);
    let mut sections: Vec<Vec<&Part<'_>>> = Vec::new();
    for part in parts {
        match sections.iter_mut().find(|section| section[0].name == part.name) {
            Some(section) => section.push(part),
            None => sections.push(vec![part]),
        }
    }
    // The cause stands beside the runs, or right after them.
    if sections.first().is_some_and(|first| first[0].name == "runs") {
        sections[1..].sort_by_key(|section| section[0].name != "why");
    }
    let mut writer = Writer { runs: 0, verbose };
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                meta name="generator" content=(concat!("watershed ", env!("CARGO_PKG_VERSION")));
                title { (headline.verdict) ": " (escape::line(&files.join(" "))) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                header {
                    p .asked { "watershed " (escape::line(command)) }
                    div .verdict {
                        h1 class=(class) { span .mark aria-hidden="true" { (mark) } " " (headline.verdict) }
                        p .meaning { (prose(&headline.meaning)) }
                    }
                    @for sentence in &document.summary { p { (text(sentence)) } }
                    nav aria-label="Parts of this page" {
                        @for section in &sections { a href=(format!("#{}", id(section[0].name))) { (section[0].name) } " " }
                    }
                }
                main {
                    @for section in &sections {
                        section id=(id(section[0].name)) {
                            @if section[0].heading.is_empty() { h2 { (capitalized(section[0].name)) } }
                            @for (number, part) in section.iter().enumerate() {
                                @if !part.heading.is_empty() {
                                    @if number == 0 { h2 { (prose(&part.heading)) } } @else { h3 { (prose(&part.heading)) } }
                                }
                                @for block in &part.blocks { (writer.block(block)) }
                            }
                        }
                    }
                    @if !document.statistics.is_empty() { p .note { (document.statistics) } }
                }
            }
        }
    };
    markup.into_string() + "\n"
}

/// Returns the target of links to a part.
fn id(name: &str) -> String {
    name.replace(' ', "-")
}

fn capitalized(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Returns the hash of a text as a content security policy names it.
pub fn hash(text: &str) -> String {
    format!("sha256-{}", STANDARD.encode(Sha256::digest(text.as_bytes())))
}

/// Returns words in which backticks mark code. In the symbols of a program, which have quotes, they
/// are characters.
fn prose(words: &str) -> Markup {
    let is_marked = words.matches('`').count().is_multiple_of(2)
        && !words.split('"').skip(1).step_by(2).any(|quoted| quoted.contains('`'));
    html! {
        @for (number, part) in words.split(|c| is_marked && c == '`').enumerate() {
            @if number % 2 == 1 { code { (visible(part)) } } @else { (visible(part)) }
        }
    }
}

pub(crate) fn text(text: &Text) -> Markup {
    html! {
        @for piece in &text.0 {
            @match piece {
                Piece::Plain(words) => (prose(words)),
                Piece::Link(words, target) => { a href=(format!("#{}", anchor(*target))) { (visible(words)) } },
                Piece::Facts(facts) => {
                    @if facts.is_empty() { "nothing" }
                    @for (number, fact) in facts.iter().take(MAX_FACTS).enumerate() {
                        @if number > 0 { ", " }
                        code { (visible(fact)) }
                    }
                    @if facts.len() > MAX_FACTS { " and " (facts.len() - MAX_FACTS) " more" }
                }
            }
        }
    }
}

fn anchor(target: Target) -> String {
    match target {
        Target::Line(file, line) => listing::anchor(file, line),
        Target::Round(run, round) => trace::anchor(run, &crate::rounds::label(round, 0)),
    }
}

/// Writes the content, and counts the runs on the page.
struct Writer {
    runs: usize,
    verbose: bool,
}

impl Writer {
    fn block(&mut self, block: &Block<'_>) -> Markup {
        html! {
            @match block {
                Block::Text(sentence) => { p { (text(sentence)) } },
                Block::Rows(rows) => {
                    table .facts {
                        @for row in rows { tr { th scope="row" { (row.name) } td { (text(&row.value)) } } }
                    }
                }
                Block::List(items) => { ul { @for item in items { li { (text(item)) } } } },
                Block::Code(lines) => {
                    pre .commands {
                        @for line in lines.iter().take(MAX_FACTS) { (visible(line)) "\n" }
                        @if lines.len() > MAX_FACTS { "and " (lines.len() - MAX_FACTS) " more\n" }
                    }
                }
                Block::Commands(commands) => {
                    @for (label, command) in commands {
                        p .note { (label) }
                        pre .commands { (visible(command)) }
                    }
                }
                Block::Trace(subject) => {
                    @if self.runs == 0 { svg .markers aria-hidden="true" { (trace::markers()) } }
                    (trace::whole(&subject.trace(self.verbose), subject.sources, self.runs))
                    @let () = self.runs += 1;
                }
                Block::Rounds(program, runs) => {
                    @if self.runs == 0 { svg .markers aria-hidden="true" { (trace::markers()) } }
                    @if runs.len() == 2 { p .note .key { "Filled: the node does something else in this round of the other run. Red: a fault." } }
                    div .pair { @for (at, run) in runs.iter().enumerate() { (trace::steps(&run.trace(program, runs.get(at ^ 1)), self.runs + at)) } }
                    @let () = self.runs += runs.len();
                }
                Block::Tree(reasons) => {
                    @let (branches, is_cut) = tree(reasons, false);
                    div .tree tabindex="0" { (nested(&branches)) }
                    @if is_cut { p .note { "The rest is left out: the text output shows it with " code { "-v" } "." } }
                }
                Block::Table(header, rows) => {
                    table .facts {
                        tr { @for cell in header { th scope="col" { (visible(cell)) } } }
                        @for (_, row) in rows { tr { @for cell in row { td { (visible(cell)) } } } }
                    }
                }
                Block::Program(sources, points) => (listing::listing(sources, points)),
                Block::Marked(text, lines) => {
                    (listing::numbered(text, |line| format!("written-line-{line}"), |line| if lines.contains(&line) { "+" } else { "" }))
                }
            }
        }
    }
}

/// Returns nested lists. A list is part of the item that it explains.
fn nested(branches: &[Branch]) -> Markup {
    let mut open = 0;
    let mut markup = String::new();
    for branch in branches {
        if branch.depth + 1 > open {
            markup.push_str("<ul class=\"reasons\">");
            open += 1;
        } else {
            markup.push_str("</li>");
            markup.push_str(&"</ul></li>".repeat(open - branch.depth - 1));
            open = branch.depth + 1;
        }
        markup.push_str("<li>");
        markup.push_str(&text(&branch.text).into_string());
    }
    markup.push_str(&"</li></ul>".repeat(open));
    PreEscaped(markup)
}
