//! An answer as a document: what it says, independent of where it is shown.
//!
//! Each question builds a [`Document`] from its result. [`crate::terminal`] prints it as text, and
//! [`crate::page`] writes it as a web page. All text may contain names from the user's program: the
//! writers escape it.

use crate::reasons::Reasons;
use crate::rounds::RecordedRounds;
use crate::style::Tone;
use dedalus::source::{FileId, SourceMap, Span};

/// An answer to a question.
#[derive(Debug, Default)]
pub struct Document<'a> {
    /// The verdict, and what it means.
    pub headline: Headline,
    /// Sentences that explain the verdict, one for each line.
    pub summary: Vec<Text>,
    /// The parts, in their order.
    pub parts: Vec<Part<'a>>,
    /// The number of states, the time, and other figures, in one line.
    pub statistics: String,
}

/// The first line of an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Headline {
    /// The verdict, such as `confluent`.
    pub verdict: String,
    /// Whether the verdict is good, bad or open.
    pub tone: Tone,
    /// What the verdict means, in one sentence without a full stop.
    pub meaning: String,
}

impl Default for Headline {
    fn default() -> Self {
        Headline::new("", Tone::Strong, "")
    }
}

impl Headline {
    /// Creates a headline.
    pub fn new(verdict: impl Into<String>, tone: Tone, meaning: impl Into<String>) -> Self {
        Headline { verdict: verdict.into(), tone, meaning: meaning.into() }
    }
}

/// Where a part of a document is shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Shown {
    /// In the terminal and on a page.
    #[default]
    Always,
    /// Only with `--verbose`.
    Verbose,
    /// Only on a page.
    OnPage,
    /// Only in the terminal.
    InTerminal,
}

/// A part of a document.
#[derive(Debug, Default)]
pub struct Part<'a> {
    /// The name of the part on a page, and the target of links to it. A page puts parts with the
    /// same name together.
    pub name: &'static str,
    /// The heading. Without a heading, a terminal shows no line and a page shows the name.
    pub heading: String,
    /// Where the part is shown.
    pub shown: Shown,
    /// The content.
    pub blocks: Vec<Block<'a>>,
}

impl<'a> Part<'a> {
    /// Creates a part without a heading that is always shown.
    pub fn new(name: &'static str, blocks: Vec<Block<'a>>) -> Self {
        Part { name, blocks, ..Part::default() }
    }

    /// Adds a heading.
    #[must_use]
    pub fn heading(self, heading: impl Into<String>) -> Self {
        Part { heading: heading.into(), ..self }
    }

    /// Sets where the part is shown.
    #[must_use]
    pub fn shown(self, shown: Shown) -> Self {
        Part { shown, ..self }
    }
}

/// A piece of the content.
#[derive(Debug)]
pub enum Block<'a> {
    /// A paragraph.
    Text(Text),
    /// Names with their values. A row without a name continues the row before it.
    Rows(Vec<Row>),
    /// Items, each on its own line.
    List(Vec<Text>),
    /// Lines that a reader may copy, such as facts.
    Code(Vec<String>),
    /// Commands that a reader may run, each after its label.
    Commands(Vec<(String, String)>),
    /// One asynchronous run or two, with their explanation.
    Trace(witness::trace::Subject<'a>),
    /// Synchronous runs that are compared with each other, side by side if there is room.
    Rounds(&'a dedalus::program::Program, Vec<RecordedRounds<'a>>),
    /// An explanation as a tree.
    Tree(Reasons),
    /// A table: its header and its rows, each with its tone.
    Table(Vec<String>, Vec<(Tone, Vec<String>)>),
    /// The text of a program, with marks at some places. A terminal does not show it.
    Program(&'a SourceMap, Vec<Span>),
    /// A text with the numbers of the marked lines, counted from 1. A terminal does not show it.
    Marked(&'a str, Vec<usize>),
}

/// A name with its value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The name. It is empty if the row continues the one before it.
    pub name: String,
    /// The value.
    pub value: Text,
}

impl Row {
    /// Creates a row.
    pub fn new(name: impl Into<String>, value: impl Into<Text>) -> Self {
        Row { name: name.into(), value: value.into() }
    }
}

/// Text with links and lists of facts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text(pub Vec<Piece>);

/// A piece of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// Words.
    Plain(String),
    /// Words that lead to another place on the page.
    Link(String, Target),
    /// Facts. The writers cut a long list and say how many facts are left out.
    Facts(Vec<String>),
}

/// Where a link on a page leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// A line of a file, counted from 1.
    Line(FileId, usize),
    /// A round of a synchronous run. Both are numbers on the page, counted from 0.
    Round(usize, usize),
}

impl Text {
    /// Appends text.
    #[must_use]
    pub fn and(mut self, more: impl Into<Text>) -> Self {
        self.0.extend(more.into().0);
        self
    }

    /// Returns a link to a place of a program: `file.ded:7`.
    pub fn place(sources: &SourceMap, span: Span) -> Text {
        Text::linked(sources.place(span), sources, span)
    }

    /// Returns words that lead to a place of a program.
    pub fn linked(words: String, sources: &SourceMap, span: Span) -> Text {
        let (line, _) = sources.line_column(span);
        Text(vec![Piece::Link(words, Target::Line(span.file, line))])
    }

    /// Returns a list of facts.
    pub fn facts(facts: Vec<String>) -> Text {
        Text(vec![Piece::Facts(facts)])
    }

    /// Returns the words without links, with at most `max_facts` facts of each list.
    pub fn plain(&self, max_facts: usize) -> String {
        let piece = |piece: &Piece| match piece {
            Piece::Plain(text) | Piece::Link(text, _) => text.clone(),
            Piece::Facts(facts) => crate::words::listed(facts, max_facts),
        };
        self.0.iter().map(piece).collect()
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Text(vec![Piece::Plain(text)])
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        text.to_string().into()
    }
}
