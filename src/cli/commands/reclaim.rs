//! `watershed reclaim`: rules by which a program that only adds facts drops those that can no longer matter.

use crate::commands::Exit;
use crate::session::console::Verbosity;
use crate::session::options::{Format, FormatOptions, LimitOptions, ProgramOptions, count};
use crate::session::progress::Watch;
use crate::session::{Session, no_nodes};
use dedalus::diagnostic::{Diagnostic, codes};
use questions::answer::ReclaimObject;
use questions::reclaim::question::{Options, reclaim};
use questions::reclaim::view::{self, ReclaimCase};
use questions::sarif;
use report::terminal;
use semantics::budget::Bound;
use std::path::PathBuf;
use verify::instance::figures::Figures;
use verify::read::read_trees;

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
    /// Maximum number of omissions in the check with faults. An omission loses all messages that one node sends another
    /// in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true)]
    omissions: Option<String>,
    /// Maximum number of duplications in the check with faults. A duplication doubles all messages that one node sends
    /// another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true)]
    duplications: Option<String>,
    /// Also write the new program to this file
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    output_file: Option<PathBuf>,
}

/// Runs `watershed reclaim`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let format = arguments.format.format;
    let names = arguments.program.names();
    let mut wrong = Vec::new();
    let limits = arguments.limits.limits().map_err(|more| wrong.extend(more));
    let mut limit = |option, text| {
        let number = count(option, text, &mut wrong).unwrap_or(1);
        u32::try_from(number).unwrap_or(u32::MAX)
    };
    let faults = [limit("--omissions", &arguments.omissions), limit("--duplications", &arguments.duplications)];
    let reading = &arguments.program.reading;
    if reading.instance.is_some() || reading.valuation.is_some() {
        let message = "`reclaim` does not accept `--instance` and `--valuation`, because it rewrites the files";
        wrong.push(Diagnostic::new(codes::USAGE, message).help("write the facts into a file of the program"));
    }
    session.report_placeless(&wrong);
    let (Ok(limits), true) = (limits, wrong.is_empty()) else { return session.refuse("reclaim", names, format) };
    let budget = limits.budget(session);
    let (read, trees) = read_trees(&arguments.program.inputs(), &session.resolving(reading));
    session.report(&read.sources, &read.diagnostics);
    let Some((program, analysis)) = read.program.filter(|_| session.spares_sources(&read.sources)) else {
        return session.refuse("reclaim", names, format);
    };
    if program.nodes.is_empty() {
        session.report_placeless(&[no_nodes()]);
        return session.refuse("reclaim", names, format);
    }
    let options = Options { faults, instance: limits.instance(), mutation: None };
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let update = &mut |progress| watch.update(progress);
    let answer = reclaim(&program, &analysis, &trees, options, &budget, update);
    drop(watch);
    let answer = match answer {
        Ok(answer) => answer,
        Err(error) => {
            session.report(&read.sources, &[super::check::runtime_error_diagnostic(&program, &error)]);
            return session.refuse("reclaim", names, format);
        }
    };
    let shell_words = arguments.program.shell_words();
    let case = ReclaimCase {
        files: &names,
        shell_words: &shell_words,
        sources: &read.sources,
        program: &program,
        answer: &answer,
    };
    let mut exit = match answer.verdict() {
        "derived" => Exit::Yes,
        "inconclusive" if answer.bound == Some(Bound::Interrupt) => Exit::Interrupted,
        "inconclusive" => Exit::Inconclusive,
        _ => Exit::No,
    };
    if let (Some(path), Some(text)) = (&arguments.output_file, answer.text())
        && !session.write_file(path, &text)
    {
        exit = Exit::Wrong;
    }
    let statistics = session.statistics(&Figures::default());
    match format {
        Format::Json => {
            let diagnostics = session.diagnostics.clone();
            session.print_json(&ReclaimObject::new(&case, diagnostics, statistics), exit)
        }
        Format::Sarif => session.print_json(&sarif::log(&session.diagnostics, Vec::new()), exit),
        Format::Text if session.verbosity == Verbosity::Quiet => {
            session.print(&terminal::headline(&view::headline(&case), session.style()), exit)
        }
        Format::Text => session.print(&view::program(&case), exit),
    }
}
