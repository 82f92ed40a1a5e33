//! Prints the answer of any command in any format.
//!
//! A command passes its [`Answer`] to [`Session::print_answer`]. Before that, it can hand interim
//! reports to the *watchdog*, the thread that ends a command which overruns its limits.

use crate::commands::Exit;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::{Session, json_text, plain_answer, quantity};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use dedalus::{escape, plant_bug};
use questions::json::{DiagnosticObject, Refusal, SizesObject, SpanObject, Statistics};
use questions::report::{Answer, Report};
use questions::sarif;
use render::document::{
    Block, Document, DocumentPart, LinkTarget, PartVisibility, Text, TextPiece,
};
use render::formats::{FORMATS, RunWriter};
use render::{page, terminal};
use semantics::budget::Bound;
use serde_json::Value;
use verify::statistics::SearchStatistics;

impl Session {
    /// Prints an answer. With `-o`, writes it to the file, and prints the headline.
    pub(crate) fn print_answer(&mut self, answer: &impl Answer) -> Exit {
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

    /// Creates a report with the diagnostics so far.
    pub(crate) fn new_report<D>(&self, details: D, search: &SearchStatistics) -> Report<D> {
        Report::new(&self.request.command, details, self.diagnostics(), self.statistics(search))
    }

    /// Hands only the headline and the exit code to the watchdog, which is cheaper than
    /// [`Self::set_fallback`].
    pub(crate) fn set_verdict(&self, answer: &impl Answer, exit: Exit) {
        let headline = answer.headline();
        let empty = self.new_report(Value::Null, &answer.search_statistics());

        let mut output = self.output();
        let latest = output.latest.get_or_insert(empty);
        latest.headline = headline;
        latest.exit = exit;
    }

    /// Hands an answer with a verdict to the watchdog, which prints it if it has to end the
    /// command.
    pub(crate) fn set_fallback(&self, answer: &impl Answer) {
        self.keep_plain_answer(answer);
        // The watchdog writes neither files nor pictures.
        let is_printable = matches!(self.request.format, Format::Text | Format::Sarif)
            && self.request.output_file.is_none();
        let text = if is_printable { self.render(answer).ok() } else { None };
        let report = self.interim_report(answer, text.unwrap_or_default());

        let mut output = self.output();
        output.latest = Some(report);
        output.undecided.clear();
    }

    /// Hands the goals that are decided so far to the watchdog, which prints them if it has to end
    /// the command at `bound`.
    pub(crate) fn set_partial_fallback(&self, answer: &impl Answer, bound: Bound) {
        let text = if self.verbosity == Verbosity::Quiet {
            self.render_headline(answer)
        } else {
            // The watchdog appends the statistics as they are when it ends the command.
            let statistics = self.statistics(&answer.search_statistics());
            let document = Document { statistics: String::new(), ..answer.document(&statistics) };
            terminal::print(&document, self.style(), self.verbosity == Verbosity::Verbose)
        };
        let report = self.interim_report(answer, text);
        self.output().undecided.insert(bound, report);
    }

    /// Returns a report for the watchdog, whose details are `null` unless it will print JSON.
    fn interim_report(&self, answer: &impl Answer, text: String) -> Report<Value> {
        let details = match self.request.format {
            Format::Json => serde_json::json!(answer.details()),
            _ => Value::Null,
        };
        self.new_report(details, &answer.search_statistics()).with_answer(answer, text)
    }

    /// Returns the first line of an answer, for a terminal.
    pub(crate) fn render_headline(&self, answer: &impl Answer) -> String {
        terminal::headline(&answer.headline(), self.style())
    }

    /// Returns an answer in the format of the command line.
    ///
    /// # Errors
    /// Returns a warning if there is nothing to draw, and an error if `--run` selects a run that
    /// does not exist.
    pub fn render(&self, answer: &impl Answer) -> Result<String, Box<Diagnostic>> {
        plant_bug!(
            std::env::var("WATERSHED_BUG").ok().as_deref(),
            "explanation",
            panic!("a deliberate bug")
        );
        let statistics = self.statistics(&answer.search_statistics());
        match self.request.format {
            Format::Text => Ok(self.render_text(answer, &statistics)),
            Format::Json => {
                Ok(json_text(&self.new_report(answer.details(), &answer.search_statistics())))
            }
            Format::Sarif => Ok(json_text(&sarif::log(
                &self.request.files,
                &self.diagnostics(),
                answer.findings(),
            ))),
            Format::Html => Ok(self.render_page(answer, &statistics)),
            Format::Graph => answer.graph().ok_or_else(nothing_to_draw),
            Format::Runs(index) => self.render_runs(answer, &FORMATS[index].write),
        }
    }

    fn render_text(&self, answer: &impl Answer, statistics: &Statistics) -> String {
        if self.verbosity == Verbosity::Quiet {
            return self.render_headline(answer);
        }
        let is_verbose = self.verbosity == Verbosity::Verbose;
        if let Some(text) = answer.text(self.style(), is_verbose) {
            return text;
        }
        terminal::print(&answer.document(statistics), self.style(), is_verbose)
    }

    fn render_page(&self, answer: &impl Answer, statistics: &Statistics) -> String {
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
        answer: &impl Answer,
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
                let sizes = self.output().sizes.as_ref().map(SizesObject::stopped);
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
