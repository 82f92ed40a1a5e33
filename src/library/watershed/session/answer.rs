//! Gives the answer of any command in any format.

use super::{Format, Session, Verbosity};
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::escape;
use dedalus::source::SourceMap;
use questions::Error;
use questions::json::{DiagnosticObject, Refusal, SizesObject, SpanObject};
use questions::report::{Answer, Exit, Report};
use questions::sarif;
use render::document::{
    Block, Document, DocumentPart, LinkTarget, PartVisibility, Text, TextPiece,
};
use render::formats::{FORMATS, RunWriter};
use render::{page, terminal};
use semantics::threads::lock;
use serde::Serialize;
use verify::statistics::SearchStatistics;

/// How a command has ended.
#[derive(Debug)]
pub struct Conclusion<D> {
    /// Whether the answer is yes, no or neither.
    pub exit: Exit,
    /// The report, if [it is wanted](super::Request::wants_report). In a distributed search, only
    /// process 0 has one.
    pub report: Option<Report<D>>,
}

impl Session {
    /// Hands an answer to the host. With an output file, the host gets only the headline.
    pub(crate) fn conclude<A: Answer>(&self, answer: &A) -> Conclusion<A::Details> {
        let exit = if self.state().failed_to_write { Exit::Invalid } else { answer.exit() };
        self.keep_plain_answer(answer);
        let rendered = self.render(answer);
        *lock(&self.shared.plain_answer) = None;

        let exit = match &rendered {
            Ok(text) => self.deliver(answer, text, exit),
            Err(diagnostic) => {
                self.report_without_span(std::slice::from_ref(diagnostic));
                self.note(self.render_headline(answer));
                // Having nothing to draw is only a warning, which leaves the exit code alone.
                if diagnostic.is_error() { Exit::Invalid } else { exit }
            }
        };
        self.conclusion(exit, || {
            let report = self.new_report(answer.details(), &answer.search_statistics());
            report.with_answer(answer, rendered.unwrap_or_default())
        })
    }

    /// Like [`Self::conclude`], for an answer that is a listing instead of a verdict.
    pub(crate) fn conclude_with_text<D: Serialize>(
        &self,
        details: D,
        text: String,
        exit: Exit,
    ) -> Conclusion<D> {
        let mut report = self.new_report(details, &SearchStatistics::default());
        report.text = if self.request.format == Format::Json { json_text(&report) } else { text };
        self.conclusion(self.print(&report.text, exit), || report)
    }

    fn conclusion<D>(&self, exit: Exit, report: impl FnOnce() -> Report<D>) -> Conclusion<D> {
        let exit = self.unless_denied(exit);
        let mut report = self.request.wants_report.then(report);
        if let Some(report) = &mut report {
            report.exit = exit;
        }
        Conclusion { exit, report }
    }

    fn deliver(&self, answer: &impl Answer, text: &str, exit: Exit) -> Exit {
        match &self.request.output_file {
            Some(path) if self.write_file(path, text) => {
                let file = escape::line(&path.display().to_string());
                let text = format!("{}written to {file}\n", self.render_headline(answer));
                self.print(&escape::terminal(&text), exit)
            }
            Some(_) => Exit::Invalid,
            None if self.request.format == Format::Text => {
                self.print(&escape::terminal(text), exit)
            }
            None => self.print(text, exit),
        }
    }

    /// Hands a text to the host. Returns `exit`, or [`Exit::Invalid`] if the text is lost.
    pub fn print(&self, text: &str, exit: Exit) -> Exit {
        self.host.print(text, exit)
    }

    /// Like [`Self::print`], for a JSON object.
    pub fn print_json(&self, object: &impl Serialize, exit: Exit) -> Exit {
        self.print(&json_text(object), exit)
    }

    /// Returns the answer for people, with the next steps that the host can spell.
    pub(crate) fn document<'a>(&self, answer: &'a impl Answer) -> Document<'a> {
        let mut document = answer.document(&self.statistics(&answer.search_statistics()));
        document.spell_next_steps(|step| self.host.spell(step));
        document
    }

    /// Creates a report with the diagnostics so far.
    pub(crate) fn new_report<D>(&self, details: D, search: &SearchStatistics) -> Report<D> {
        Report::new(&self.request.command, details, self.diagnostics(), self.statistics(search))
    }

    /// Returns the first line of an answer, for a terminal.
    pub(crate) fn render_headline(&self, answer: &impl Answer) -> String {
        terminal::headline(&answer.headline(), self.request.style)
    }

    /// Returns an answer in the requested format.
    ///
    /// # Errors
    /// Returns a warning if there is nothing to draw, and an error if `--run` selects a run that
    /// does not exist.
    pub(crate) fn render(&self, answer: &impl Answer) -> Result<String, Box<Diagnostic>> {
        #[cfg(feature = "testing")]
        dedalus::plant_bug!(
            std::env::var("WATERSHED_BUG").ok().as_deref(),
            "explanation",
            panic!("a deliberate bug")
        );
        match self.request.format {
            Format::Text => Ok(self.render_text(answer)),
            Format::Json => {
                Ok(json_text(&self.new_report(answer.details(), &answer.search_statistics())))
            }
            Format::Sarif => Ok(json_text(&sarif::log(
                &self.request.files,
                &self.diagnostics(),
                answer.findings(),
            ))),
            Format::Html => Ok(self.render_page(answer)),
            Format::Graph => answer.graph().ok_or_else(nothing_to_draw),
            Format::Runs(index) => self.render_runs(answer, &FORMATS[index].write),
        }
    }

    fn render_text(&self, answer: &impl Answer) -> String {
        if self.request.verbosity == Verbosity::Quiet {
            return self.render_headline(answer);
        }
        let (style, is_verbose) = (self.request.style, self.request.is_verbose());
        let document = self.document(answer);
        answer
            .text(&document, style, is_verbose)
            .unwrap_or_else(|| terminal::print(&document, style, is_verbose))
    }

    fn render_page(&self, answer: &impl Answer) -> String {
        let mut document = self.document(answer);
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

        let is_verbose = self.request.is_verbose();
        page::write(&document, &self.request.title, &self.request.files, is_verbose)
    }

    fn render_runs(
        &self,
        answer: &impl Answer,
        writer: &RunWriter,
    ) -> Result<String, Box<Diagnostic>> {
        let runs = answer.runs().filter(|runs| runs.count() > 0).ok_or_else(nothing_to_draw)?;
        match writer {
            RunWriter::All(write) => Ok(write(&runs, self.request.is_verbose())),
            RunWriter::One(write) => {
                let requested = self.request.run.as_deref().unwrap_or("1");
                Ok(write(&runs, parse_run_index(requested, runs.count())?))
            }
        }
    }

    /// Ends a command whose input is invalid. The host gets the diagnostics, and for JSON and SARIF
    /// also an answer with them.
    pub fn refuse(&self, error: Error) -> Exit {
        self.report_error(&error);
        let schedule = error.schedule;
        match self.request.format {
            Format::Json => {
                let sizes = self.state().sizes.as_ref().map(SizesObject::stopped);
                let refusal =
                    Refusal { schedule, sizes, ..Refusal::new(self.request.files.clone()) };
                let report = self.new_report(refusal, &SearchStatistics::default());
                self.print_json(&report, Exit::Invalid)
            }
            Format::Sarif => {
                let log = sarif::log(&self.request.files, &self.diagnostics(), Vec::new());
                self.print_json(&log, Exit::Invalid)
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
    if let Ok(number) = text.trim().parse::<usize>()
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
    let DiagnosticObject { code, severity, message, place, help, .. } = diagnostic;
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

/// Pretty-prints a JSON object, with hidden characters escaped and a final newline.
pub(crate) fn json_text(object: &impl Serialize) -> String {
    let text =
        serde_json::to_string_pretty(object).expect("strings, numbers and lists are always JSON");
    escape::json(&text) + "\n"
}
