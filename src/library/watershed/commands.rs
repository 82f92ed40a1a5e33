//! The commands. Each is a value with its options, which a [`Checker`](crate::Checker) or a
//! [`Session`] asks about a program.
//!
//! # Adding a command
//!
//! 1. Write a file here with a type that implements [`Command`], and add its line below. `run`
//!    ends with `session.conclude`, which takes a `questions::report::Answer`. `Recheck` in
//!    `commands/prove.rs` has both in one file, whereas a large analysis keeps its answer in
//!    `questions`. `settings.load()` gives the lowered program, and `read_model` also the written
//!    one, as in `commands/expand.rs`. [`Checker::ask`](crate::Checker::ask) now takes the command.
//! 2. If it has a new JSON object, add that to `schema.rs`.
//! 3. Write a file in `src/apps/cli/commands/` with a clap struct and a function `run`. Add its
//!    module, its variant and its arm to `src/apps/cli/commands.rs`, and its name to `GROUPS` in
//!    `commands/definition.rs`. New arguments for files go into `invocation/outputs.rs`.
//! 4. Add it to the lists in `tests/system/cli/invalid_input.rs` and `option_pairs.rs`, and to
//!    `docs/interface.md`, `commands.md` and `library.md`. Then update what is generated, with
//!    `WATERSHED_BLESS=1 cargo test --test system -- cli::schemas feature_tables::`.

pub mod check;
pub mod classify;
pub mod conform;
pub mod coordinate;
pub mod drive;
pub mod equiv;
pub mod expand;
pub mod explain;
pub mod faults;
pub mod flow;
pub mod fmt;
pub mod given_runs;
pub mod prove;
pub mod reclaim;
pub mod replay;
pub mod reproduce;
pub mod rounds;
pub mod run;
pub mod test;

use crate::codes;
use crate::session::{Budget, Conclusion, Session};
use dedalus::diagnostic::Diagnostic;
use questions::{Error, Settings};
use std::path::Path;
use syntax::load::{SourceInput, read_text};

/// A question about a program, with the options that only this question has.
pub trait Command {
    /// The command's part of its JSON object.
    type Details;

    /// Returns the name of the command on the command line.
    fn name(&self) -> &'static str;

    /// Answers within `budget`, which has the limits of `settings`. Call it through
    /// [`Checker::ask`](crate::Checker::ask) or [`Session::ask`].
    ///
    /// # Errors
    /// Fails if the program or a setting is invalid, or if a rule fails in a reachable step.
    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self>;
}

/// How a command ends.
pub type Answered<C> = Result<Conclusion<<C as Command>::Details>, Error>;

/// Reads a file that is no program, and returns its name and its text.
pub(crate) fn read_file(file: &Path) -> Result<(String, String), Box<Diagnostic>> {
    read_text(&SourceInput::Path(file.to_path_buf())).map_err(|mut error| {
        // The usual help is about the arguments that name a program.
        error.help = vec!["name a readable text file".to_string()];
        error
    })
}

/// Returns an error if the settings replace the facts. `command` prints a rewritten copy of the
/// files, which would lack them.
fn replaced_facts(command: &str, settings: &Settings) -> Option<Diagnostic> {
    settings.instance.as_ref().or(settings.valuation.as_ref())?;
    let message = format!(
        "`{command}` does not accept `--instance` and `--valuation`, because it rewrites the files"
    );
    Some(Diagnostic::new(codes::USAGE, message).help("write the facts into a file of the program"))
}

/// Fails if the command would have to ignore one of these settings, each with whether it is set.
fn reject_settings(command: &str, settings: &[(&str, bool)]) -> Result<(), Error> {
    let error = |(name, _): &(&str, bool)| {
        Diagnostic::new(codes::USAGE, format!("`{command}` does not accept the setting `{name}`"))
    };
    Error::if_any(settings.iter().filter(|(_, is_set)| *is_set).map(error).collect())
}

/// Splits the inputs of a command for which each file stands alone into those files, and the rest.
fn separate_files(settings: &Settings) -> (Vec<SourceInput>, Vec<SourceInput>) {
    let is_file = |input: &SourceInput| {
        matches!(input, SourceInput::Path(_) | SourceInput::Stdin | SourceInput::Text { .. })
    };
    settings.inputs.iter().cloned().partition(is_file)
}
