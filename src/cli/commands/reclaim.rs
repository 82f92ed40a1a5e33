//! `watershed reclaim`: rules by which a program that only adds facts drops those that can no
//! longer matter.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::FormatOptions;
use crate::session::options::{LimitOptions, ProgramOptions, count};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::unsupported;
use edelweiss::json::ReclaimObject;
use edelweiss::keywords::ReclaimVerdict;
use edelweiss::question::{Options, reclaim};
use edelweiss::view;
use edelweiss::view::ReclaimCase;
use report::document::{Document, Headline};
use serde::Serialize;
use std::path::PathBuf;
use verify::read::{Model, read_trees};
use watershed::Error;
use watershed::json::{DiagnosticObject, Statistics};
use watershed::load::Subject;

/// The arguments of `watershed reclaim`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed reclaim program.ded\n  \
    watershed reclaim --omissions 2 -o reclaimed.ded program.ded")]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    format: FormatOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Maximum number of omissions in the check with faults. An omission loses some of the messages
    /// that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true)]
    omissions: Option<String>,
    /// Maximum number of duplications in the check with faults. A duplication doubles some of the
    /// messages that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true)]
    duplications: Option<String>,
    /// Also write the new program to this file
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
}

/// Runs `watershed reclaim`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let mut wrong = Vec::new();
    let limits = arguments.limits.parse(&mut wrong);
    let mut limit = |option, text| {
        let number = count(option, text, &mut wrong).unwrap_or(1);
        u32::try_from(number).unwrap_or(u32::MAX)
    };
    let faults = [
        limit("--omissions", &arguments.omissions),
        limit("--duplications", &arguments.duplications),
    ];
    let reading = &arguments.program.reading;
    if reading.instance.is_some() || reading.valuation.is_some() {
        let message = "`reclaim` does not accept `--instance` and `--valuation`, because it rewrites the files";
        wrong.push(
            Diagnostic::new(codes::USAGE, message)
                .help("write the facts into a file of the program"),
        );
    }
    Error::if_any(wrong)?;
    let budget = session.budget(&limits);
    session.gap = Some(&unsupported::RECLAIM);
    let (read, trees) =
        read_trees(&arguments.program.inputs(), &session.resolving(&arguments.program));
    let Model { sources, program, analysis } =
        session.accept(Subject::closed(read)?)?.runnable()?;
    let options = Options { faults, instance: limits.instance(), mutation: None };
    let answer = reclaim(&program, &analysis, &trees, options, &budget, &mut session.progress());
    let answer = answer.map_err(|error| Error::failing_rule(&sources, &program, &error))?;
    let shell_words = arguments.program.shell_words();
    let case = ReclaimCase {
        files: &names,
        shell_words: &shell_words,
        sources: &sources,
        program: &program,
        answer: &answer,
    };
    if let Some((path, text)) = arguments.output_file.as_ref().zip(answer.text()) {
        session.write_file(path, &text);
    }
    Ok(session.answer(&case))
}

impl Answer for ReclaimCase<'_> {
    fn exit(&self) -> Exit {
        match self.answer.verdict() {
            ReclaimVerdict::Derived => Exit::Yes,
            ReclaimVerdict::Inconclusive => self.answer.bound.map_or(Exit::Inconclusive, Exit::at),
            _ => Exit::No,
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(self)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        ReclaimObject::new(self, diagnostics, statistics)
    }

    fn headline(&self) -> Headline {
        view::headline(self)
    }

    fn text(&self, _: &Session) -> Option<String> {
        Some(view::program(self))
    }
}
