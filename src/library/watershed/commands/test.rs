//! `test`: checks programs against the answers that they state in comments.
//!
//! Each file is a program of its own, together with the files that it includes. Directories are
//! searched for `*.ded` files. The programs in a directory may include each other.

mod answer;
mod checked;
mod examine;
mod expectation;
mod faults;
mod options;

pub use examine::{TestFailure, TestReport, test_program};

use super::{Answered, Command, separate_files};
use crate::codes;
use crate::session::{Budget, Session};
use answer::TestAnswer;
use dedalus::diagnostic::Diagnostic;
use dedalus::files;
use questions::Settings;
use questions::json::TestObject;
use questions::report::Exit;
use semantics::budget::Bound;
use std::path::{Path, PathBuf};
use std::time::Instant;
use syntax::load::SourceInput;

/// Checks programs against their `// expect:` comments. Each file is a program of its own, with the
/// whole time limit, and a directory stands for the `*.ded` files below it.
#[derive(Debug, Clone, Copy, Default)]
pub struct Test;

impl Command for Test {
    type Details = TestObject;

    fn name(&self) -> &'static str {
        "test"
    }

    fn run(self, settings: Settings, _: &Budget, session: &Session) -> Answered<Self> {
        let (given, mut others) = separate_files(&settings);
        let files = find_programs(&given, &mut others)?;

        let names = given.iter().map(examine::name_of).collect();
        let mut answer = TestAnswer { names, ..TestAnswer::default() };
        for file in &files {
            tracing::debug!(?file, "testing a program");
            // Each program gets the whole time limit.
            let budget = settings.limits.budget_from(Instant::now());
            session.set_deadline(budget.deadline);
            let report = test_program(
                file,
                &others,
                &budget,
                settings.limits.search_options(),
                settings.theorems,
            );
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
        Ok(session.conclude(&answer))
    }
}

fn nothing_expected() -> Diagnostic {
    Diagnostic::new(codes::NOTHING_EXPECTED, "none of the programs states an expected answer")
        .help("add a comment with the expected answer to the program: `// expect: confluent`")
}

/// Returns the programs to test, and adds each directory to `includes`. The programs of a directory
/// are sorted by name.
fn find_programs(
    given: &[SourceInput],
    includes: &mut Vec<SourceInput>,
) -> Result<Vec<SourceInput>, Box<Diagnostic>> {
    let mut programs = Vec::new();
    for input in given {
        match input {
            SourceInput::Path(path) if path.is_dir() => {
                let mut files = Vec::new();
                collect_programs(path, &mut files).map_err(|error| {
                    let message =
                        format!("cannot read the directory `{}`: {error}", path.display());
                    Box::new(Diagnostic::new(codes::CANNOT_READ, message))
                })?;
                programs.extend(files.into_iter().map(SourceInput::Path));
                includes.push(SourceInput::Includes(path.clone()));
            }
            SourceInput::Path(path) if !path.exists() => {
                let message = format!("there is no program or directory `{}`", path.display());
                return Err(Box::new(Diagnostic::new(codes::CANNOT_READ, message)));
            }
            _ => programs.push(input.clone()),
        }
    }
    Ok(programs)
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
