//! Prints the answer of any command in any format.
//!
//! A command describes its answer with [`CommandAnswer`], and passes it to
//! [`Session::print_answer`]. It can also prepare *fallback* answers for the *watchdog*, the thread
//! that ends a command which overruns its limits.

use crate::commands::Exit;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::watchdog::{KnownVerdict, PartialAnswer};
use crate::session::{Session, json_text, plain_answer, quantity};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use dedalus::{escape, plant_bug};
use questions::json::{DiagnosticObject, Refusal, SizesObject, SpanObject, Statistics};
use questions::sarif;
use questions::sarif::SarifFinding;
use render::document::{
    Block, Document, DocumentPart, Headline, LinkTarget, PartVisibility, Text, TextPiece,
};
use render::formats::{DrawableRuns, FORMATS, RunWriter};
use render::{page, terminal};
use semantics::budget::Bound;
use serde::Serialize;
use verify::statistics::SearchStatistics;

/// The answer of a command, in the forms that the formats are made from.
pub trait CommandAnswer {
    /// Returns the exit code.
    fn exit(&self) -> Exit;

    /// Returns the answer for people.
    fn document(&self, statistics: &Statistics) -> Document<'_>;

    /// Returns the JSON object (docs/interface.md, *JSON*).
    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize;

    /// Returns the first line. Override this if the whole document is costly to build.
    fn headline(&self) -> Headline {
        self.document(&Statistics::default()).headline
    }

    /// Returns a text that replaces the document in a terminal, such as a rewritten program.
    fn text(&self, _session: &Session) -> Option<String> {
        None
    }

    /// Returns the size of the searches.
    fn search_statistics(&self) -> SearchStatistics {
        SearchStatistics::default()
    }

    /// Returns the results for SARIF, apart from diagnostics.
    fn findings(&self) -> Vec<SarifFinding> {
        Vec::new()
    }

    /// Returns the runs to draw.
    fn runs(&self) -> Option<DrawableRuns<'_>> {
        None
    }

    /// Returns the graph for Graphviz, if the answer is about one.
    fn graph(&self) -> Option<String> {
        None
    }

    /// Returns the files that a web page shows, so that diagnostics can link to their lines.
    fn sources(&self) -> Option<&SourceMap> {
        None
    }
}

impl Session {
    /// Prints an answer. With `-o`, writes it to the file, and prints the headline.
    pub(crate) fn print_answer(&mut self, answer: &impl CommandAnswer) -> Exit {
        let exit = if self.failed_to_write { Exit::Invalid } else { answer.exit() };
        self.keep_plain_answer(answer);
        let rendered = self.render(answer);
        plain_answer::discard();
        let text = match rendered {
            Ok(text) => text,
            Err(diagnostic) => {
                // Having nothing to draw is only a warning, which leaves the exit code alone.
                let exit = if diagnostic.is_error() { Exit::Invalid } else { exit };
                self.report_without_span(&[*diagnostic]);
                self.print_note(&self.render_headline(answer));
                return exit;
            }
        };

        if let Some(path) = self.request.output_file.clone() {
            if !self.write_file(&path, &text) {
                return Exit::Invalid;
            }
            let file = escape::line(&path.display().to_string()).to_string();
            self.print(&format!("{}written to {file}\n", self.render_headline(answer)), exit)
        } else if self.request.format == Format::Text {
            self.print(&text, exit)
        } else {
            self.print_verbatim(&text, exit)
        }
    }

    /// Hands only the headline and the exit code to the watchdog, which is cheaper than
    /// [`Self::set_fallback`].
    pub(crate) fn set_verdict(&self, answer: &impl CommandAnswer, exit: Exit) {
        let headline = self.render_headline(answer);
        self.output().verdict = Some(KnownVerdict { headline, exit });
    }

    /// Hands an answer with a verdict to the watchdog, which prints it if it has to end the
    /// command.
    pub(crate) fn set_fallback(&self, answer: &impl CommandAnswer) {
        self.keep_plain_answer(answer);
        let fallback = match self.request.format {
            // The watchdog writes neither files nor pictures.
            _ if self.request.output_file.is_some() => None,
            Format::Html | Format::Graph | Format::Runs(_) => None,
            Format::Text => {
                self.render(answer).ok().map(|text| escape::terminal(&text).to_string())
            }
            Format::Json | Format::Sarif => self.render(answer).ok(),
        };
        let headline = self.render_headline(answer);

        let mut output = self.output();
        output.verdict = Some(KnownVerdict { headline, exit: answer.exit() });
        output.fallback = fallback;
        output.partial_fallbacks.clear();
    }

    /// Hands the goals that are decided so far to the watchdog, which prints them if it has to end
    /// the command at `bound`.
    pub(crate) fn set_partial_fallback(&self, answer: &impl CommandAnswer, bound: Bound) {
        let statistics = self.statistics(&answer.search_statistics());
        let text = if self.verbosity == Verbosity::Quiet {
            self.render_headline(answer)
        } else {
            // The watchdog appends the statistics as they are when it ends the command.
            let document = Document { statistics: String::new(), ..answer.document(&statistics) };
            terminal::print(&document, self.style(), self.verbosity == Verbosity::Verbose)
        };
        let object = if self.request.format == Format::Json {
            serde_json::to_value(answer.object(self.diagnostics(), statistics)).ok()
        } else {
            None
        };

        let partial = PartialAnswer { text: escape::terminal(&text).to_string(), object };
        self.output().partial_fallbacks.insert(bound, partial);
    }

    /// Returns the first line of an answer, for a terminal.
    pub(crate) fn render_headline(&self, answer: &impl CommandAnswer) -> String {
        terminal::headline(&answer.headline(), self.style())
    }

    /// Returns an answer in the format of the command line.
    ///
    /// # Errors
    /// Returns a warning if there is nothing to draw, and an error if `--run` selects a run that
    /// does not exist.
    pub fn render(&self, answer: &impl CommandAnswer) -> Result<String, Box<Diagnostic>> {
        plant_bug!(
            std::env::var("WATERSHED_BUG").ok().as_deref(),
            "explanation",
            panic!("a deliberate bug")
        );
        let statistics = self.statistics(&answer.search_statistics());
        match self.request.format {
            Format::Text => Ok(self.render_text(answer, &statistics)),
            Format::Json => Ok(self.request.json(answer.object(self.diagnostics(), statistics))),
            Format::Sarif => Ok(json_text(&sarif::log(&self.diagnostics(), answer.findings()))),
            Format::Html => Ok(self.render_page(answer, &statistics)),
            Format::Graph => answer.graph().ok_or_else(nothing_to_draw),
            Format::Runs(index) => self.render_runs(answer, &FORMATS[index].write),
        }
    }

    fn render_text(&self, answer: &impl CommandAnswer, statistics: &Statistics) -> String {
        if self.verbosity == Verbosity::Quiet {
            return self.render_headline(answer);
        }
        if let Some(text) = answer.text(self) {
            return text;
        }
        let is_verbose = self.verbosity == Verbosity::Verbose;
        terminal::print(&answer.document(statistics), self.style(), is_verbose)
    }

    fn render_page(&self, answer: &impl CommandAnswer, statistics: &Statistics) -> String {
        let mut document = answer.document(statistics);
        let diagnostics = self.diagnostics();
        if !diagnostics.is_empty() {
            let items = diagnostics
                .iter()
                .map(|diagnostic| diagnostic_text(diagnostic, answer.sources()))
                .collect();
            document.parts.push(
                DocumentPart::new("warnings", vec![Block::List(items)])
                    .with_visibility(PartVisibility::OnPage),
            );
        }

        let is_verbose = self.verbosity == Verbosity::Verbose;
        page::write(&document, &self.request.title, &self.request.files, is_verbose)
    }

    fn render_runs(
        &self,
        answer: &impl CommandAnswer,
        writer: &RunWriter,
    ) -> Result<String, Box<Diagnostic>> {
        let runs = answer.runs().filter(|runs| runs.count() > 0).ok_or_else(nothing_to_draw)?;
        match writer {
            RunWriter::All(write) => Ok(write(&runs, self.verbosity == Verbosity::Verbose)),
            RunWriter::One(write) => {
                let requested = self.request.run.as_deref().unwrap_or("1");
                Ok(write(&runs, parse_run_index(requested, runs.count())?))
            }
        }
    }

    /// Ends a command whose input is invalid. The diagnostics are already on standard error. For
    /// JSON and SARIF, they are also printed on standard output. `schedule` is the run in which a
    /// rule fails, if that is the error.
    pub fn refuse(&mut self, schedule: Option<String>) -> Exit {
        match self.request.format {
            Format::Json => {
                let statistics = self.statistics(&SearchStatistics::default());
                let refusal =
                    Refusal::new(self.request.files.clone(), self.diagnostics(), statistics);
                let sizes = self.output().sizes.as_ref().map(SizesObject::stopped);
                let text = self.request.json(Refusal { schedule, sizes, ..refusal });
                self.print_verbatim(&text, Exit::Invalid)
            }
            Format::Sarif => {
                self.print_json(&sarif::log(&self.diagnostics(), Vec::new()), Exit::Invalid)
            }
            _ => Exit::Invalid,
        }
    }
}

fn nothing_to_draw() -> Box<Diagnostic> {
    let diagnostic =
        Diagnostic::new(codes::NOTHING_TO_DRAW, "there is no run to draw in this answer");
    Box::new(diagnostic.help("`watershed run` can draw a run of any program"))
}

/// Converts the value of `--run`, which counts from 1, into an index below `count`.
fn parse_run_index(text: &str, count: usize) -> Result<usize, Box<Diagnostic>> {
    if let Ok(number) = quantity::count(text)
        && (1..=count).contains(&number)
    {
        return Ok(number - 1);
    }
    let message =
        format!("expected the number of a run, 1 to {count}, after `--run`, found `{text}`");
    Err(Box::new(Diagnostic::new(codes::NO_SUCH_RUN, message)))
}

/// Returns a diagnostic for a web page, with a link to its line if the page shows its file.
fn diagnostic_text(diagnostic: &DiagnosticObject, sources: Option<&SourceMap>) -> Text {
    let DiagnosticObject { code, severity, message, place, help } = diagnostic;
    let link = sources.and_then(|sources| link_to_line(place, sources)).unwrap_or_default();
    let help: String = help.iter().map(|help| format!(" Help: {help}.")).collect();
    Text::from(format!("{} {code}: ", severity.name())).and(link).and(format!("{message}.{help}"))
}

fn link_to_line(place: &SpanObject, sources: &SourceMap) -> Option<Text> {
    let name = place.file.as_ref()?;
    let (file, _) = sources.files().find(|(_, file)| file.name == *name)?;
    let link = TextPiece::Link(place.short()?, LinkTarget::Line(file, place.line?));
    Some(Text(vec![link]).and(": "))
}
