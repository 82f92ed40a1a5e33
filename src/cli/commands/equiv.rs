//! `watershed equiv P… -- Q…`: whether two programs have the same ultimate models.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::CommandAnswer;
use crate::session::format::FormatOptions;
use crate::session::limits::LimitOptions;
use crate::session::options::{ProgramOptions, ReadingOptions};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::unsupported;
use report::document::Document;
use serde::Serialize;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use watershed::Error;
use watershed::equiv::question::{NotComparable, OutcomeComparison, align_outputs, compare};
use watershed::equiv::{EquivCase, view};
use watershed::error::both;
use watershed::json::{DiagnosticObject, EquivObject, Statistics};

/// The arguments of `watershed equiv`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: watershed equiv old.ded -- new.ded")]
pub struct EquivArguments {
    /// Files that make up the first program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    first: Vec<OsString>,
    /// Files that make up the second program, after `--`
    #[arg(required = true, last = true, value_name = "OTHER")]
    second: Vec<OsString>,
    /// Compare the facts of these relations instead of the declared outputs, such as `r,s`
    #[arg(long, value_name = "RELATIONS")]
    compare: Option<String>,
    #[command(flatten)]
    reading: ReadingOptions,
    #[command(flatten)]
    format: FormatOptions,
    #[command(flatten)]
    limits: LimitOptions,
}

/// Runs `watershed equiv`.
pub fn run(arguments: &EquivArguments, session: &mut Session) -> Result<Exit, Error> {
    Error::if_any(arguments.second.iter().filter_map(|word| misplaced_option(word)).collect())?;

    session.unsupported = Some(&unsupported::EQUIV);
    let programs = [&arguments.first, &arguments.second].map(|files| ProgramOptions {
        files: files.clone(),
        compare: arguments.compare.clone(),
        reading: arguments.reading.clone(),
    });
    let limits = arguments.limits.limits()?;
    let budget = session.budget(&limits);

    let [first, second] = programs.each_ref().map(|program| session.load_instance(program));
    let mut sides: [Model; 2] = both(first, second)?.into();
    align_outputs(&mut sides).map_err(|why| not_comparable(&why))?;

    let compared = compare(&sides, &budget, limits.search_options(), &mut session.progress());
    let compared = compared.map_err(|(side, error)| {
        Error::failing_rule(&sides[side].sources, &sides[side].program, &error)
    })?;
    let case = EquivCase {
        files: programs.each_ref().map(ProgramOptions::names),
        shell_words: programs.each_ref().map(ProgramOptions::shell_words),
        sides,
        compared,
    };
    Ok(session.print_answer(&case))
}

/// Returns an error for an option after `--`, where all words are files. Returns `None` if there is
/// a file with that name.
fn misplaced_option(word: &OsStr) -> Option<Diagnostic> {
    let text = word.to_string_lossy();
    if text == "-" || !text.starts_with('-') || Path::new(word).exists() {
        return None;
    }
    let message =
        format!("expected a file of the second program after `--`, found the option `{text}`");
    let help = "write options before `--`: `watershed equiv --compare r old.ded -- new.ded`";
    Some(Diagnostic::new(codes::USAGE, message).help(help))
}

fn not_comparable(why: &NotComparable) -> Diagnostic {
    Diagnostic::new(codes::NOT_COMPARABLE, format!("the programs cannot be compared: {why}"))
        .help("name the relations to compare: `--compare r,s`")
}

impl CommandAnswer for EquivCase {
    fn exit(&self) -> Exit {
        match self.compared.comparison {
            OutcomeComparison::Same => Exit::Yes,
            OutcomeComparison::Different(_) => Exit::No,
            OutcomeComparison::Open(bound) => Exit::at_limit(bound),
        }
    }

    fn document(&self, statistics: &Statistics) -> Document<'_> {
        view::document(self, statistics)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        EquivObject::new(self, diagnostics, statistics)
    }

    fn search_statistics(&self) -> SearchStatistics {
        let mut search = SearchStatistics::default();
        for side in &self.compared.search {
            search.add(side);
        }
        search
    }
}
