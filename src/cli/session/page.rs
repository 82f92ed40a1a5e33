//! Output as a web page, a picture or a trace: `--format html|svg|dot|itf`, `-o`, `--run`.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::options::Format;
use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use questions::answer::DiagnosticObject;
use report::document::{Block, Document, Part, Piece, Shown, Target, Text};
use report::formats::{Drawable, FORMATS, Write};
use report::page;
use std::path::PathBuf;
use std::sync::LazyLock;

/// The output format of a command whose answer includes runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PageFormat {
    /// Text for people.
    Text,
    /// One JSON object.
    Json,
    /// SARIF 2.1.0, for code scanning tools.
    Sarif,
    /// A web page with the runs step by step, explanations, the dependency graph and the program.
    Html,
    /// Only the runs, in the format with this index in [`FORMATS`].
    Runs(usize),
}

impl ValueEnum for PageFormat {
    fn value_variants<'a>() -> &'a [Self] {
        static ALL: LazyLock<Vec<PageFormat>> = LazyLock::new(|| {
            let whole = [PageFormat::Text, PageFormat::Json, PageFormat::Sarif, PageFormat::Html];
            whole.into_iter().chain((0..FORMATS.len()).map(PageFormat::Runs)).collect()
        });
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let (name, about) = match self {
            PageFormat::Text => ("text", "Text for people"),
            PageFormat::Json => ("json", "One JSON object"),
            PageFormat::Sarif => ("sarif", "SARIF 2.1.0, for code scanning tools"),
            PageFormat::Html => {
                ("html", "A web page with the runs step by step, explanations, the dependency graph and the program")
            }
            PageFormat::Runs(format) => (FORMATS[*format].name, FORMATS[*format].about),
        };
        Some(PossibleValue::new(name).help(about))
    }
}

/// Options that select the output format and the output file.
#[derive(Debug, Clone, Args)]
pub struct PageOptions {
    /// Output format
    #[arg(long, value_enum, default_value_t = PageFormat::Text)]
    pub format: PageFormat,
    /// Write the answer to this file, and print only the verdict. A name such as `a.html` or `a.json` implies the
    /// format
    #[arg(short, long, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
    /// Select the run that `--format itf` writes, counted from 1 [default: 1]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub run: Option<String>,
}

impl PageOptions {
    /// Returns the format of an answer without runs, such as a list of errors.
    pub fn plain(&self) -> Format {
        match self.format {
            PageFormat::Json => Format::Json,
            PageFormat::Sarif => Format::Sarif,
            _ => Format::Text,
        }
    }

    /// Returns whether the answer is a web page, which shows more details than text.
    pub fn is_page(&self) -> bool {
        self.format == PageFormat::Html
    }

    /// Writes a document as text or as a web page.
    pub fn write(
        &self,
        mut document: Document<'_>,
        command: &str,
        files: &[String],
        sources: &SourceMap,
        session: &Session,
    ) -> String {
        if self.is_page() {
            document.parts.extend(warnings(sources, &session.diagnostics));
            return page::write(&document, command, files);
        }
        session.text(&document)
    }

    /// Draws the runs of an answer as a picture, a graph or a trace. Returns `None` for the other formats.
    ///
    /// # Errors
    /// Returns a warning if the answer has no runs, and an error if `--run` selects a run that does not exist.
    pub fn drawn(&self, program: &Program, runs: &[Drawable<'_>]) -> Option<Result<String, Box<Diagnostic>>> {
        let PageFormat::Runs(format) = self.format else { return None };
        if runs.is_empty() {
            let message = "there is no run to draw in this answer";
            return Some(Err(Box::new(
                Diagnostic::new(codes::NOTHING_TO_DRAW, message).help("`watershed run` can draw a run of any program"),
            )));
        }
        Some(match FORMATS[format].write {
            Write::All(write) => Ok(write(&runs.iter().map(|run| run.picture(program)).collect::<Vec<_>>())),
            Write::One(write) => self.chosen(runs).map(|run| write(program, run)),
        })
    }

    fn chosen<'r, 'a>(&self, runs: &'r [Drawable<'a>]) -> Result<&'r Drawable<'a>, Box<Diagnostic>> {
        let asked = self.run.as_deref().unwrap_or("1");
        let number = super::quantity::number(asked).and_then(|number| usize::try_from(number).ok());
        number.and_then(|number| runs.get(number.checked_sub(1)?)).ok_or_else(|| {
            let message = format!("expected the number of a run, 1 to {}, after `--run`, found `{asked}`", runs.len());
            Box::new(Diagnostic::new(codes::NO_SUCH_RUN, message))
        })
    }

    /// Prints the result of [`PageOptions::drawn`], or reports why there is no picture.
    pub fn show_drawn(
        &self,
        drawn: Result<String, Box<Diagnostic>>,
        headline: &str,
        exit: Exit,
        session: &mut Session,
    ) -> Exit {
        match drawn {
            Ok(text) => self.deliver(&text, headline, exit, session),
            Err(finding) => {
                let exit = if finding.is_error() { Exit::Wrong } else { exit };
                session.report_placeless(&[*finding]);
                session.print_aside(headline);
                exit
            }
        }
    }

    /// Prints an answer. With `-o`, writes it to the file and prints the headline.
    pub fn deliver(&self, text: &str, headline: &str, exit: Exit, session: &mut Session) -> Exit {
        let Some(path) = &self.output_file else {
            let is_for_people = self.format == PageFormat::Text;
            return if is_for_people { session.print(text, exit) } else { session.print_exactly(text, exit) };
        };
        if !session.write_file(path, text) {
            return Exit::Wrong;
        }
        session.print(&format!("{headline}written to {}\n", escape::line(&path.display().to_string())), exit)
    }
}

/// Returns the part of a page with the diagnostics of a program.
fn warnings<'a>(sources: &SourceMap, diagnostics: &[DiagnosticObject]) -> Option<Part<'a>> {
    let item = |DiagnosticObject { code, severity, message, place, help }: &DiagnosticObject| {
        let file = sources.files().find(|(_, file)| Some(&file.name) == place.file.as_ref()).map(|(id, _)| id);
        let link = place.short().zip(file.zip(place.line));
        let link = link.map(|(name, (file, line))| Text(vec![Piece::Link(name, Target::Line(file, line))]).and(": "));
        let help: String = help.iter().map(|help| format!(" Help: {help}.")).collect();
        Text::from(format!("{severity} {code}: ")).and(link.unwrap_or_default()).and(format!("{message}.{help}"))
    };
    let items: Vec<Text> = diagnostics.iter().map(item).collect();
    (!items.is_empty()).then(|| Part::new("warnings", vec![Block::List(items)]).shown(Shown::OnPage))
}
