//! `expand`: the plain program that shorthands stand for.

use super::{Answered, Command};
use crate::session::{Budget, Session};
use questions::load::LoadedProgram;
use questions::report::Exit;
use questions::rewrite::print_expanded;
use questions::{Error, Settings};
use verify::read::read_model;

/// Writes all files as one program without shorthands and includes, which is the text of the
/// report.
#[derive(Debug, Clone, Copy, Default)]
pub struct Expand;

impl Command for Expand {
    type Details = ();

    fn name(&self) -> &'static str {
        "expand"
    }

    fn run(self, settings: Settings, _: &Budget, session: &Session) -> Answered<Self> {
        Error::if_any(super::replaced_facts("expand", &settings).into_iter().collect())?;
        let (read, written) = read_model(&settings.inputs, &settings.options);
        // Unknown inputs are printed as they are.
        let LoadedProgram { model, mut warnings, .. } = LoadedProgram::new(read)?;

        warnings.retain(|warning| session.request.denies(warning.code));
        session.report(&model.sources, &warnings);
        Ok(session.conclude_with_text((), print_expanded(&model.program, &written), Exit::Yes))
    }
}
