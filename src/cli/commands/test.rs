//! `watershed test`: checks programs against the answers that they state in comments.
//!
//! Each file is a program of its own, together with the files that it includes. Directories are
//! searched for `*.ded` files. The programs in a directory may include each other.

pub mod examine;
mod expectation;
mod faults;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::Format;
use crate::session::options::LimitOptions;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::syntax::load::Input;
use dedalus::{escape, files};
use examine::{Examined, examine};
use report::document::{Document, Headline};
use report::style::{Style, Tone};
use semantics::budget::Bound;
use serde::Serialize;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Instant;
use verify::statistics::SearchStatistics;
use watershed::json::{
    DiagnosticObject, FailureObject, SpanObject, Statistics, TestObject, TestedProgram,
};
use watershed::keywords::{ProgramVerdict, TestResult, TestVerdict};
use watershed::{Error, sarif};

/// The arguments of `watershed test`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed test programs/\n  \
    watershed test one.ded other.ded\n\n\
    A program states its expected answer in a comment, such as `// expect: confluent`")]
pub struct Arguments {
    /// Files with one program each, and directories that are searched for `*.ded` files
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::among([Format::Sarif]))]
    format: Format,
    #[command(flatten)]
    limits: LimitOptions,
    /// Search the state space even if a theorem applies
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
}

/// Runs `watershed test`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names: Vec<String> =
        arguments.files.iter().map(|file| file.to_string_lossy().into_owned()).collect();
    let limits = arguments.limits.limits()?;
    let files = programs(&arguments.files)?;
    let mut tested = Vec::new();
    let (mut search, mut broken) = (SearchStatistics::default(), false);
    let directories = arguments.files.iter().map(PathBuf::from).filter(|path| path.is_dir());
    let includes: Vec<Input> = directories.map(Input::Includes).collect();
    for file in &files {
        let budget = session.budget_from(&limits, Instant::now());
        let examined = examine(file, &includes, &budget, limits.instance(), !arguments.no_theorems);
        broken |= !examined.broken.is_empty();
        session.report(&examined.sources, &examined.broken);
        session.report(&examined.sources, &examined.warnings);
        search.states += examined.search.map_or(0, |search| search.states);
        search.transitions += examined.search.map_or(0, |search| search.transitions);
        search.local_steps += examined.search.map_or(0, |search| search.local_steps);
        let interrupted = examined.bound == Some(Bound::Interrupt);
        tested.push(object(&examined));
        if interrupted {
            return Ok(session.answer(&Tested {
                names,
                programs: tested,
                search,
                stopped: Some(Exit::Interrupted),
            }));
        }
    }
    if !broken && tested.iter().all(|program| program.expectations == 0) {
        // The errors of a program without expectations are already reported.
        if tested.iter().all(|program| program.failures.is_empty()) {
            let message = "none of the programs states an expected answer";
            session.report_without_span(&[Diagnostic::new(codes::NOTHING_EXPECTED, message).help(
                "add a comment with the expected answer to the program: `// expect: confluent`",
            )]);
        }
        broken = true;
    }
    Ok(session.answer(&Tested {
        names,
        programs: tested,
        search,
        stopped: broken.then_some(Exit::Wrong),
    }))
}

/// Returns the programs to test. The programs of a directory are sorted by name.
fn programs(arguments: &[OsString]) -> Result<Vec<PathBuf>, Box<Diagnostic>> {
    let mut files = Vec::new();
    for argument in arguments {
        let path = Path::new(argument);
        if path.is_dir() {
            walk(path, &mut files).map_err(|error| {
                let message = format!("cannot read the directory `{}`: {error}", path.display());
                Box::new(Diagnostic::new(codes::CANNOT_READ, message))
            })?;
        } else if argument == "-" || path.exists() {
            files.push(path.to_path_buf());
        } else {
            let message = format!("there is no program or directory `{}`", path.display());
            return Err(Box::new(Diagnostic::new(codes::CANNOT_READ, message)));
        }
    }
    Ok(files)
}

/// Adds the `*.ded` files below a directory to `files`, sorted. Symbolic links to directories are
/// not followed.
pub fn walk(directory: &Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    let mut open = vec![directory.to_path_buf()];
    let mut found = Vec::new();
    while let Some(directory) = open.pop() {
        for path in files::entries(&directory)? {
            if path.is_dir() && !path.is_symlink() {
                open.push(path);
            } else if path.extension().is_some_and(|extension| extension == "ded") {
                found.push(path);
            }
        }
    }
    found.sort_unstable();
    files.append(&mut found);
    Ok(())
}

fn object(examined: &Examined) -> TestedProgram {
    TestedProgram {
        file: examined.file.clone(),
        result: match (
            examined.expectations,
            examined.failures.is_empty() && examined.broken.is_empty(),
        ) {
            (_, false) => TestResult::NotMet,
            (0, true) => TestResult::None,
            (_, true) => TestResult::Met,
        },
        class: examined.class.map(|class| class.name()),
        verdict: (!examined.rounds_only)
            .then(|| examined.verdict.map_or(ProgramVerdict::Error, Into::into)),
        states: examined.search.map(|search| search.states),
        transitions: examined.search.map(|search| search.transitions),
        expectations: examined.expectations,
        failures: (examined.failures.iter())
            .map(|failure| FailureObject {
                message: failure.message.clone(),
                place: failure
                    .span
                    .map(|span| SpanObject::new(&examined.sources, span))
                    .unwrap_or_default(),
            })
            .collect(),
    }
}

struct Tested {
    names: Vec<String>,
    programs: Vec<TestedProgram>,
    search: SearchStatistics,
    /// The exit code, if not all programs could be tested.
    stopped: Option<Exit>,
}

impl Tested {
    fn count(&self, result: TestResult) -> usize {
        self.programs.iter().filter(|program| program.result == result).count()
    }

    fn verdict(&self) -> TestVerdict {
        if self.exit() == Exit::Yes { TestVerdict::Met } else { TestVerdict::NotMet }
    }
}

impl Answer for Tested {
    fn exit(&self) -> Exit {
        self.stopped.unwrap_or(if self.count(TestResult::NotMet) == 0 {
            Exit::Yes
        } else {
            Exit::No
        })
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let [met, failed, none] = [TestResult::Met, TestResult::NotMet, TestResult::None]
            .map(|result| self.count(result));
        let rest =
            if none == 0 { String::new() } else { format!(" ({none} more without expectations)") };
        let tone = if failed == 0 { Tone::Good } else { Tone::Bad };
        let programs = report::words::counted((met + failed) as u64, "program");
        let meaning = match failed {
            0 if met == 0 => "no expectation was checked".to_string(),
            0 => format!("the expectations hold in {programs}{rest}"),
            _ => format!("an expectation fails in {failed} of {programs}{rest}"),
        };
        let headline = Headline::new(self.verdict(), tone, meaning);
        Document { headline, ..Document::default() }
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let (program, programs) = (self.names.clone(), self.programs.clone());
        TestObject { program, verdict: self.verdict(), diagnostics, statistics, programs }
    }

    fn text(&self, session: &Session) -> Option<String> {
        let style = session.style();
        Some(format!(
            "{}\n{}",
            table(&self.programs, style),
            report::terminal::headline(&self.headline(), style)
        ))
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.search
    }

    fn findings(&self) -> Vec<sarif::Finding> {
        sarif::of_tests(&self.programs)
    }
}

/// Returns the results as a table, with the failures of a program below its line.
pub fn table(tested: &[TestedProgram], style: Style) -> String {
    let count =
        |count: Option<usize>| count.map_or_else(|| "-".to_string(), |count| count.to_string());
    let header =
        ["program", "result", "class", "verdict", "states", "transitions"].map(str::to_string);
    let rows: Vec<[String; 6]> = std::iter::once(header)
        .chain(tested.iter().map(|program| {
            let class = program.class.unwrap_or("-");
            let result =
                if program.result == TestResult::None { "-" } else { program.result.name() };
            let cells = [
                &*escape::line(&program.file),
                result,
                class,
                program.verdict.map_or("-", ProgramVerdict::name),
            ]
            .map(str::to_string);
            let [file, result, class, verdict] = cells;
            [file, result, class, verdict, count(program.states), count(program.transitions)]
        }))
        .collect();
    let width =
        |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..6).map(width).collect();
    let mut text = String::new();
    for (index, row) in rows.iter().enumerate() {
        let mut line = String::new();
        for (column, cell) in row.iter().enumerate() {
            let width = widths[column];
            let _ = if column < 4 {
                write!(line, "{cell:<width$}  ")
            } else {
                write!(line, "{cell:>width$}  ")
            };
        }
        let line = line.trim_end();
        let failures =
            index.checked_sub(1).map_or(&[][..], |program| &tested[program].failures[..]);
        let tone = if index == 0 {
            Some(Tone::Strong)
        } else {
            (!failures.is_empty()).then_some(Tone::Bad)
        };
        let _ = writeln!(
            text,
            "{}",
            tone.map_or_else(|| line.to_string(), |tone| style.paint(tone, line))
        );
        for failure in failures {
            let line = failure.place.line.map(|line| format!("line {line}: ")).unwrap_or_default();
            let _ = writeln!(text, "    {line}{}", failure.message);
        }
    }
    text
}
