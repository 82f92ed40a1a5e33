//! An answer as a document: what it says, independent of where it is shown.
//!
//! Each question builds a [`Document`] from its result. [`crate::terminal`] prints it as text, and
//! [`crate::page`] writes it as a web page. All text may contain names from the user's program: the
//! writers escape it.

use crate::next_step::NextStep;
use crate::reasons::ExplanationGraph;
use crate::rounds::RecordedRounds;
use crate::style::Tone;
use dedalus::source::{FileId, SourceMap, Span};

/// An answer, ready to be rendered as text or as a web page.
///
/// ```
/// use render::document::{Document, Headline};
/// use render::style::{Style, Tone};
///
/// let document = Document {
///     headline: Headline::new("confluent", Tone::Good, "all runs agree"),
///     statistics: "12 states".to_string(),
///     ..Document::default()
/// };
/// let text = render::terminal::print(&document, Style::plain(), false);
/// assert_eq!(text, "confluent: all runs agree\n\n12 states\n");
/// ```
#[derive(Debug, Default)]
pub struct Document<'a> {
    /// The verdict, and what it means.
    pub headline: Headline,
    /// Sentences that explain the verdict, one for each line.
    pub summary: Vec<Text>,
    /// The body, such as a counterexample and the commands to run next.
    pub parts: Vec<DocumentPart<'a>>,
    /// The last line, with measurements such as the number of states and the time.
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
pub enum PartVisibility {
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

/// A titled group of blocks.
#[derive(Debug, Default)]
pub struct DocumentPart<'a> {
    /// The name of the part on a page, and the target of links to it. A page puts parts with the
    /// same name together.
    pub name: &'static str,
    /// The heading. If it is empty, a page shows the name instead, and a terminal shows nothing.
    pub heading: String,
    /// The name by which a [`LinkTarget::Heading`] refers to the heading. It is unique on the page.
    pub anchor: Option<String>,
    /// Where the part is shown.
    pub shown: PartVisibility,
    /// The content.
    pub blocks: Vec<Block<'a>>,
}

impl<'a> DocumentPart<'a> {
    /// Creates a part without a heading that is always shown.
    pub fn new(name: &'static str, blocks: Vec<Block<'a>>) -> Self {
        DocumentPart { name, blocks, ..DocumentPart::default() }
    }

    /// Creates the part of a page that lists the program, as a [`Block::Program`].
    pub fn program(sources: &'a SourceMap, marked: Vec<Span>) -> Self {
        DocumentPart::new("program", vec![Block::Program(sources, marked)])
            .with_visibility(PartVisibility::OnPage)
    }

    /// Adds a heading.
    #[must_use]
    pub fn heading(self, heading: impl Into<String>) -> Self {
        DocumentPart { heading: heading.into(), ..self }
    }

    /// Makes the heading a target for [`Text::link_to_heading`].
    #[must_use]
    pub fn with_anchor(self, anchor: String) -> Self {
        DocumentPart { anchor: Some(anchor), ..self }
    }

    /// Sets where the part is shown.
    #[must_use]
    pub fn with_visibility(self, shown: PartVisibility) -> Self {
        DocumentPart { shown, ..self }
    }
}

/// A piece of the content.
#[derive(Debug)]
pub enum Block<'a> {
    /// A paragraph.
    Text(Text),
    /// Names with their values. A row without a name continues the row before it.
    Rows(Vec<LabeledRow>),
    /// Items, each on its own line.
    List(Vec<Text>),
    /// Lines that a reader may copy, such as facts.
    Code(Vec<String>),
    /// What the reader may want to run. No writer shows it before [`Document::spell_next_steps`].
    NextSteps(Vec<NextStep>),
    /// Pairs of a label and a command that the reader can copy.
    Commands(Vec<(String, String)>),
    /// One asynchronous run or two, with their explanation.
    Trace(witness::trace::TraceSubject<'a>),
    /// What a real system did, with the text of its model.
    Observed(Box<witness::trace::Trace>, &'a SourceMap),
    /// Synchronous runs that are compared with each other, side by side if there is room.
    Rounds(&'a dedalus::program::Program, Vec<RecordedRounds<'a>>),
    /// An explanation as a tree.
    Tree(ExplanationGraph),
    /// A table: its header and its rows, each with its tone.
    Table(Vec<String>, Vec<(Tone, Vec<String>)>),
    /// A table whose cells may contain links. A terminal does not show it.
    LinkedTable(Vec<String>, Vec<(Tone, Vec<Text>)>),
    /// Blocks that a reader opens by clicking on a label. A terminal does not show them.
    Folded(Text, Vec<Block<'a>>),
    /// A chart, which a terminal does not show.
    Chart {
        /// An `svg` element. A page includes it verbatim, so its text must be escaped already.
        svg: String,
        /// What the chart shows.
        caption: Text,
    },
    /// The text of a program, with the positions of its points of order: the negations and
    /// aggregates whose results may depend on the order of deliveries. A terminal does not show it.
    Program(&'a SourceMap, Vec<Span>),
    /// The text of a rewritten program, and the lines to mark with `+`, counted from 1. A terminal
    /// does not show it.
    Marked(&'a str, Vec<usize>),
}

/// A name with its value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LabeledRow {
    /// The name. It is empty if the row continues the one before it.
    pub name: String,
    /// The value.
    pub value: Text,
}

impl LabeledRow {
    /// Creates a row.
    pub fn new(name: impl Into<String>, value: impl Into<Text>) -> Self {
        LabeledRow { name: name.into(), value: value.into() }
    }
}

/// Text with links and lists of facts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text(pub Vec<TextPiece>);

/// A piece of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextPiece {
    /// Words.
    Plain(String),
    /// Words that lead to another place on the page.
    Link(String, LinkTarget),
    /// Facts. The writers cut a long list and say how many facts are left out.
    Facts(Vec<String>),
}

/// Where a link on a page leads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LinkTarget {
    /// A line of a file, counted from 1.
    Line(FileId, usize),
    /// The index of a synchronous run on the page, and the index of one of its rounds.
    Round(usize, usize),
    /// The heading of the part with this [`DocumentPart::anchor`].
    Heading(String),
}

impl Text {
    /// Appends text.
    #[must_use]
    pub fn and(mut self, more: impl Into<Text>) -> Self {
        self.0.extend(more.into().0);
        self
    }

    /// Returns a link to a position in a program, labeled as in `file.ded:7`.
    pub fn place(sources: &SourceMap, span: Span) -> Text {
        Text::linked(sources.file_and_line(span), sources, span)
    }

    /// Returns a link to a position in a program, labeled with `words`.
    pub fn linked(words: String, sources: &SourceMap, span: Span) -> Text {
        let (line, _) = sources.line_column(span);
        Text(vec![TextPiece::Link(words, LinkTarget::Line(span.file, line))])
    }

    /// Returns a link to the part with this [`DocumentPart::anchor`], labeled with `words`.
    pub fn link_to_heading(words: impl Into<String>, anchor: String) -> Text {
        Text(vec![TextPiece::Link(words.into(), LinkTarget::Heading(anchor))])
    }

    /// Returns a list of facts.
    pub fn facts(facts: Vec<String>) -> Text {
        Text(vec![TextPiece::Facts(facts)])
    }

    /// Returns the words without links, with at most `max_facts` facts of each list.
    pub fn plain(&self, max_facts: usize) -> String {
        let piece = |piece: &TextPiece| match piece {
            TextPiece::Plain(text) | TextPiece::Link(text, _) => text.clone(),
            TextPiece::Facts(facts) => crate::words::listed(facts, max_facts),
        };
        self.0.iter().map(piece).collect()
    }
}

impl From<String> for Text {
    fn from(text: String) -> Self {
        Text(vec![TextPiece::Plain(text)])
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Self {
        text.to_string().into()
    }
}
