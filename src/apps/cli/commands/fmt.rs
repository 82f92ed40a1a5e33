//! `watershed fmt`: formats files, each on its own. Comments are kept, and included files are not
//! read.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::limits::ResourceOptions;
use clap::Args;
use dedalus::escape;
use questions::Error;
use std::ffi::OsString;
use std::path::Path;
use syntax::load::{SourceInput, load_alone};

/// The arguments of `watershed fmt`.
#[derive(Debug, Clone, Args)]
pub struct FmtArguments {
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
pub(super) fn run(arguments: &FmtArguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.enforce(session);

    let mut output = String::new();
    let mut has_unformatted = false;
    let mut has_error = false;
    for argument in &arguments.files {
        let loaded = load_alone(&SourceInput::from_argument(argument));
        session.report(&loaded.sources, &loaded.diagnostics);
        let (Some((_, file)), Some(formatted)) =
            (loaded.sources.files().next(), loaded.formatted())
        else {
            has_error = true;
            continue;
        };

        let is_formatted = file.text == formatted;
        if arguments.check {
            if !is_formatted {
                has_unformatted = true;
                output.push_str(&format!("{}\n", escape::line(&file.name)));
            }
        } else if !arguments.write || argument == "-" {
            output.push_str(&formatted);
        } else if !is_formatted {
            let is_written = session.write_file(Path::new(argument), &formatted);
            if !is_written {
                has_error = true;
            }
        }
    }

    let exit = if has_error {
        Exit::Invalid
    } else if has_unformatted {
        Exit::No
    } else {
        Exit::Yes
    };
    let exit = session.print_verbatim(&output, exit);
    if has_unformatted {
        session.print_note(
            "These files are not formatted. Run `watershed fmt --write` to format them.\n",
        );
    }
    Ok(exit)
}
