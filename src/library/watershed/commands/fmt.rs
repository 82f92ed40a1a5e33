//! `fmt`: formats files, each on its own. Comments are kept, and included files are not read.

use super::{Answered, Command, separate_files};
use crate::session::{Budget, Session};
use dedalus::escape;
use questions::Settings;
use questions::report::Exit;
use syntax::load::{SourceInput, load_alone};

/// Formats each file. One with syntax errors is reported and not changed, and the others are still
/// formatted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Fmt {
    /// The result is the text of the report.
    #[default]
    Print,
    /// The result replaces the files.
    Write,
    /// The text of the report lists the files that are not formatted, and any makes the answer no.
    Check,
}

impl Command for Fmt {
    type Details = ();

    fn name(&self) -> &'static str {
        "fmt"
    }

    fn run(self, settings: Settings, _: &Budget, session: &Session) -> Answered<Self> {
        let mut output = String::new();
        let mut has_error = false;
        for input in separate_files(&settings).0 {
            let loaded = load_alone(&input);
            session.report(&loaded.sources, &loaded.diagnostics);
            let (Some((_, file)), Some(formatted)) =
                (loaded.sources.files().next(), loaded.formatted())
            else {
                has_error = true;
                continue;
            };

            match (self, &input) {
                (Fmt::Check, _) | (Fmt::Write, SourceInput::Path(_)) if file.text == formatted => {}
                (Fmt::Check, _) => output += &format!("{}\n", escape::line(&file.name)),
                (Fmt::Write, SourceInput::Path(path)) => {
                    has_error |= !session.write_file(path, &formatted);
                }
                _ => output += &formatted,
            }
        }

        let has_unformatted = self == Fmt::Check && !output.is_empty();
        let exit = if has_error {
            Exit::Invalid
        } else if has_unformatted {
            Exit::No
        } else {
            Exit::Yes
        };
        let conclusion = session.conclude_with_text((), output, exit);
        if has_unformatted {
            let note = "These files are not formatted. Run `watershed fmt --write` to format them.";
            session.note(format!("{note}\n"));
        }
        Ok(conclusion)
    }
}
