//! Prints the answer of any command in any format.
//!
//! A command describes its answer with [`Answer`], and passes it to [`Session::answer`].

use crate::commands::Exit;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::watchdog::PartialAnswer;
use crate::session::{Session, json_text, quantity};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::source::SourceMap;
use report::document::{Block, Document, Headline, Part, Piece, Shown, Target, Text};
use report::formats::{Drawable, FORMATS, Write};
use report::{page, terminal};
use semantics::budget::Bound;
use serde::Serialize;
use verify::statistics::SearchStatistics;
use watershed::json::{DiagnosticObject, Refusal, SizesObject, Statistics};
use watershed::sarif;
use watershed::sarif::Finding;

/// The answer of a command, in the forms that the formats are made from.
pub trait Answer {
    /// Returns the exit code.
    fn exit(&self) -> Exit;

    /// Returns the answer for people.
    fn document(&self, statistics: &Statistics) -> Document<'_>;

    /// Returns the JSON object (docs/interface.md, *JSON*).
    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize;

    /// Returns the first line. An answer with a large document has a cheaper way.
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
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// Returns the runs to draw.
    fn runs(&self) -> Option<Drawable<'_>> {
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
    pub fn answer(&mut self, answer: &impl Answer) -> Exit {
        let exit = if self.failed_to_write { Exit::Wrong } else { answer.exit() };
        let headline = |session: &Session| terminal::headline(&answer.headline(), session.style());
        match (self.render(answer), self.request.output_file.clone()) {
            (Ok(text), None) if self.request.format == Format::Text => self.print(&text, exit),
            (Ok(text), None) => self.print_exactly(&text, exit),
            (Ok(text), Some(path)) if self.write_file(&path, &text) => {
                let file = escape::line(&path.display().to_string()).to_string();
                self.print(&format!("{}written to {file}\n", headline(self)), exit)
            }
            (Ok(_), Some(_)) => Exit::Wrong,
            (Err(finding), _) => {
                let exit = if finding.is_error() { Exit::Wrong } else { exit };
                self.report_without_span(&[*finding]);
                self.print_aside(&headline(self));
                exit
            }
        }
    }

    /// Hands an answer with a verdict to the watchdog, which prints it if it has to end the
    /// command.
    pub fn secure(&self, answer: &impl Answer) {
        let fallback = match self.request.format {
            _ if self.request.output_file.is_some() => None,
            Format::Text => {
                self.render(answer).ok().map(|text| escape::terminal(&text).to_string())
            }
            Format::Json | Format::Sarif => self.render(answer).ok(),
            Format::Html | Format::Graph | Format::Runs(_) => None,
        };
        let headline = terminal::headline(&answer.headline(), self.style());

        let mut output = self.output();
        output.headline = Some((headline, answer.exit()));
        output.fallback = fallback;
        output.partial.clear();
    }

    /// Hands the goals that are decided so far to the watchdog, which prints them if it has to end
    /// the command at `bound`.
    pub fn secure_partial(&self, answer: &impl Answer, bound: Bound) {
        let statistics = self.statistics(&answer.search_statistics());
        let text = if self.verbosity == Verbosity::Quiet {
            terminal::headline(&answer.headline(), self.style())
        } else {
            let document = Document { statistics: String::new(), ..answer.document(&statistics) };
            terminal::print(&document, self.style(), self.verbosity == Verbosity::Verbose)
        };
        let object = match self.request.format {
            Format::Json => {
                serde_json::to_value(answer.object(self.diagnostics(), statistics)).ok()
            }
            _ => None,
        };
        self.output()
            .partial
            .insert(bound, PartialAnswer { text: escape::terminal(&text).to_string(), object });
    }

    /// Returns an answer in the format of the command line.
    ///
    /// # Errors
    /// Returns a warning if there is nothing to draw, and an error if `--run` selects a run that
    /// does not exist.
    pub fn render(&self, answer: &impl Answer) -> Result<String, Box<Diagnostic>> {
        let statistics = self.statistics(&answer.search_statistics());
        Ok(match self.request.format {
            Format::Text if self.verbosity == Verbosity::Quiet => {
                terminal::headline(&answer.headline(), self.style())
            }
            Format::Text => answer.text(self).unwrap_or_else(|| {
                terminal::print(
                    &answer.document(&statistics),
                    self.style(),
                    self.verbosity == Verbosity::Verbose,
                )
            }),
            Format::Json => self.request.json(answer.object(self.diagnostics(), statistics)),
            Format::Sarif => json_text(&sarif::log(&self.diagnostics(), answer.findings())),
            Format::Html => {
                let mut document = answer.document(&statistics);
                document.parts.extend(warnings(
                    answer.sources().unwrap_or(&SourceMap::new()),
                    &self.diagnostics(),
                ));
                page::write(
                    &document,
                    &self.request.title,
                    &self.request.files,
                    self.verbosity == Verbosity::Verbose,
                )
            }
            Format::Graph => answer.graph().ok_or_else(nothing_to_draw)?,
            Format::Runs(format) => {
                let runs =
                    answer.runs().filter(|runs| runs.count() > 0).ok_or_else(nothing_to_draw)?;
                match FORMATS[format].write {
                    Write::All(write) => write(&runs, self.verbosity == Verbosity::Verbose),
                    Write::One(write) => write(
                        &runs,
                        chosen(runs.count(), self.request.run.as_deref().unwrap_or("1"))?,
                    ),
                }
            }
        })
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
                self.print_exactly(
                    &self.request.json(Refusal { schedule, sizes, ..refusal }),
                    Exit::Wrong,
                )
            }
            Format::Sarif => {
                self.print_json(&sarif::log(&self.diagnostics(), Vec::new()), Exit::Wrong)
            }
            _ => Exit::Wrong,
        }
    }
}

fn nothing_to_draw() -> Box<Diagnostic> {
    let finding = Diagnostic::new(codes::NOTHING_TO_DRAW, "there is no run to draw in this answer");
    Box::new(finding.help("`watershed run` can draw a run of any program"))
}

fn chosen(count: usize, asked: &str) -> Result<usize, Box<Diagnostic>> {
    let number = quantity::number(asked).and_then(|number| usize::try_from(number).ok());
    number.and_then(|number| number.checked_sub(1)).filter(|&index| index < count).ok_or_else(
        || {
            let message = format!(
                "expected the number of a run, 1 to {count}, after `--run`, found `{asked}`"
            );
            Box::new(Diagnostic::new(codes::NO_SUCH_RUN, message))
        },
    )
}

/// Returns the part of a page with the diagnostics of a program.
fn warnings<'a>(sources: &SourceMap, diagnostics: &[DiagnosticObject]) -> Option<Part<'a>> {
    let item = |DiagnosticObject { code, severity, message, place, help }: &DiagnosticObject| {
        let file = sources
            .files()
            .find(|(_, file)| Some(&file.name) == place.file.as_ref())
            .map(|(id, _)| id);
        let link = place.short().zip(file.zip(place.line));
        let link = link.map(|(name, (file, line))| {
            Text(vec![Piece::Link(name, Target::Line(file, line))]).and(": ")
        });
        let help: String = help.iter().map(|help| format!(" Help: {help}.")).collect();
        Text::from(format!("{} {code}: ", severity.name()))
            .and(link.unwrap_or_default())
            .and(format!("{message}.{help}"))
    };
    let items: Vec<Text> = diagnostics.iter().map(item).collect();
    (!items.is_empty())
        .then(|| Part::new("warnings", vec![Block::List(items)]).shown(Shown::OnPage))
}
