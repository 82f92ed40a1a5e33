//! `watershed test`: checks programs against the answers that they state in comments.
//!
//! Each file is a program of its own, together with the files that it includes. Directories are
//! searched for `*.ded` files. The programs in a directory may include each other.

mod answer;
mod checked;
pub mod examine;
mod expectation;
mod faults;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use crate::session::limits::CaseLimitOptions;
use answer::TestAnswer;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::files;
use examine::test_program;
use questions::Error;
use semantics::budget::Bound;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Instant;
use syntax::load::SourceInput;

/// The arguments of `watershed test`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed test programs/\n  \
    watershed test one.ded other.ded\n\n\
    A program states its expected answer in a comment, such as `// expect: confluent`.\n\
    All expectations of a program share its `--timeout`")]
pub struct TestArguments {
    /// Files with one program each, and directories that are searched for `*.ded` files
    #[arg(required = true, value_name = "FILE")]
    files: Vec<OsString>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([Format::Sarif]))]
    format: Format,
    #[command(flatten)]
    limits: CaseLimitOptions,
    /// Search the state space even if a theorem applies
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
}

/// Runs `watershed test`.
pub fn run(arguments: &TestArguments, session: &mut Session) -> Result<Exit, Error> {
    let limits = arguments.limits.limits();
    let files = find_programs(&arguments.files)?;
    let directories = arguments.files.iter().map(PathBuf::from).filter(|path| path.is_dir());
    let includes: Vec<SourceInput> = directories.map(SourceInput::Includes).collect();

    let names = arguments.files.iter().map(|file| file.to_string_lossy().into_owned()).collect();
    let mut answer = TestAnswer { names, ..TestAnswer::default() };
    for file in &files {
        tracing::debug!(?file, "testing a program");
        // Each program gets the whole time limit.
        let budget = session.budget_from(&limits, Instant::now());
        let report =
            test_program(file, &includes, &budget, limits.search_options(), !arguments.no_theorems);
        session.report(&report.sources, &report.malformed);
        session.report(&report.sources, &report.warnings);
        answer.add(&report);

        if report.bound == Some(Bound::Interrupt) {
            answer.overriding_exit = Some(Exit::Interrupted);
            break;
        }
        if !report.malformed.is_empty() {
            answer.overriding_exit = Some(Exit::Invalid);
        }
    }

    let expects_nothing = answer.programs.iter().all(|program| program.expectations == 0);
    if answer.overriding_exit.is_none() && expects_nothing {
        // If a program has errors, the table lists them, and that is explanation enough.
        if answer.programs.iter().all(|program| program.failures.is_empty()) {
            session.report_without_span(&[nothing_expected()]);
        }
        answer.overriding_exit = Some(Exit::Invalid);
    }
    Ok(session.print_answer(&answer))
}

fn nothing_expected() -> Diagnostic {
    Diagnostic::new(codes::NOTHING_EXPECTED, "none of the programs states an expected answer")
        .help("add a comment with the expected answer to the program: `// expect: confluent`")
}

/// Returns the programs to test. The programs of a directory are sorted by name.
fn find_programs(arguments: &[OsString]) -> Result<Vec<PathBuf>, Box<Diagnostic>> {
    let mut files = Vec::new();
    for argument in arguments {
        let path = Path::new(argument);
        if path.is_dir() {
            collect_programs(path, &mut files).map_err(|error| {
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
/// not followed, and the directories of other tools are left out.
pub fn collect_programs(directory: &Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    let mut pending = vec![directory.to_path_buf()];
    let mut programs = Vec::new();
    while let Some(directory) = pending.pop() {
        for path in files::entries(&directory)? {
            if path.is_dir() && !path.is_symlink() {
                if !is_of_other_tool(&path) {
                    pending.push(path);
                }
            } else if path.extension().is_some_and(|extension| extension == "ded") {
                programs.push(path);
            }
        }
    }

    programs.sort_unstable();
    files.append(&mut programs);
    Ok(())
}

/// Returns whether a directory is a Python environment or a cache, such as Cargo's `target`. These
/// can have copies of programs, for example of the examples in our wheel.
fn is_of_other_tool(directory: &Path) -> bool {
    ["pyvenv.cfg", "CACHEDIR.TAG"].iter().any(|marker| directory.join(marker).exists())
}
