//! `watershed fmt`: formats files, each on its own. Comments are kept, and included files are not
//! read.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::options::ResourceOptions;
use clap::Args;
use dedalus::escape;
use dedalus::source::SourceFile;
use dedalus::syntax::load::{Input, load_alone};
use std::ffi::OsString;
use std::path::Path;
use watershed::Error;

/// The arguments of `watershed fmt`.
#[derive(Debug, Clone, Args)]
pub struct Arguments {
    /// Files to format; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<OsString>,
    /// Write the result to the files instead of standard output
    #[arg(long, conflicts_with = "check")]
    pub write: bool,
    /// List the files that are not formatted, without changing them. The exit code is 1 if there
    /// are any
    #[arg(long)]
    pub check: bool,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed fmt`. A file with syntax errors is reported and not changed. The other files are
/// still formatted.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.budget(session)?;
    let mut shown = String::new();
    let mut differing = false;
    let mut wrong = false;
    for argument in &arguments.files {
        let loaded = load_alone(&Input::from_argument(argument));
        session.report(&loaded.sources, &loaded.diagnostics);
        let (Some((_, SourceFile { name, text, .. })), Some(formatted)) =
            (loaded.sources.files().next(), loaded.formatted())
        else {
            wrong = true;
            continue;
        };
        if arguments.check {
            if *text != formatted {
                differing = true;
                shown.push_str(&format!("{}\n", escape::line(name)));
            }
        } else if !arguments.write || argument == "-" {
            shown.push_str(&formatted);
        } else if *text != formatted {
            wrong |= !session.write_file(Path::new(argument), &formatted);
        }
    }
    let exit = match (wrong, differing) {
        (true, _) => Exit::Wrong,
        (_, true) => Exit::No,
        _ => Exit::Yes,
    };
    let printed = session.print_exactly(&shown, exit);
    if arguments.check && differing {
        session.print_aside(
            "These files are not formatted. Run `watershed fmt --write` to format them.\n",
        );
    }
    Ok(printed)
}
