//! `classify`: the smallest sublanguage that contains a program, with the reasons why it is not
//! smaller.

use super::{Answered, Command};
use crate::session::{Budget, Format, Session, Verbosity};
use questions::Settings;
use questions::classify::ClassifyAnswer;
use questions::json::ClassificationObject;

/// Finds out what the form of the rules guarantees. This needs no search.
#[derive(Debug, Clone, Copy, Default)]
pub struct Classify;

impl Command for Classify {
    type Details = ClassificationObject;

    fn name(&self) -> &'static str {
        "classify"
    }

    fn run(self, settings: Settings, _: &Budget, session: &Session) -> Answered<Self> {
        // The class does not depend on the values of unknown inputs.
        let model = session.accept(settings.load()?)?.model;

        // These warnings can fill several screens, so the summary only counts them.
        let request = &session.request;
        let is_summary = request.format == Format::Text
            && request.verbosity == Verbosity::Normal
            && !request.wants_report;
        let mut warnings = model.analysis.warnings(&model.program);
        warnings.retain(|warning| !is_summary || request.denies(warning.code));
        session.report(&model.sources, &warnings);

        let files = request.files.clone();
        Ok(session.conclude(&ClassifyAnswer { files, model, is_verbose: request.is_verbose() }))
    }
}
