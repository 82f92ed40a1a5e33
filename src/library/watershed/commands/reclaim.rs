//! `reclaim`: derives garbage-collection rules for a program that only accumulates facts. The
//! analysis is in [`edelweiss`].

pub use edelweiss::json::ReclaimObject;
pub use edelweiss::keywords::ReclaimVerdict;

use super::{Answered, Command, reject_settings, replaced_facts};
use crate::session::{Budget, Session};
use dedalus::program::unsupported;
use edelweiss::question::{MessageFaults, ReclaimAnswer, ReclaimOptions, reclaim};
use edelweiss::view::ReclaimCase;
use model::ResolveOptions;
use questions::limits::allows_faults;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use std::path::PathBuf;
use verify::read::{AnalyzedProgram, compound_node_error, read_model};

/// Adds rules that delete facts once they can no longer matter, and checks the new program.
#[derive(Debug, Clone, Default)]
pub struct Reclaim {
    /// The number of omissions in the check with faults. The default is 1.
    pub omissions: Option<usize>,
    /// The number of duplications in that check. The default is 1.
    pub duplications: Option<usize>,
    /// The file that gets the new program.
    pub output_file: Option<PathBuf>,
}

impl Command for Reclaim {
    type Details = ReclaimObject;

    fn name(&self) -> &'static str {
        "reclaim"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        Error::if_any(Vec::from_iter(replaced_facts("reclaim", &settings)))?;
        let has_faults = allows_faults(&settings.options.faults);
        let has_selection = !settings.properties.is_empty();
        reject_settings("reclaim", &[("faults", has_faults), ("property", has_selection)])?;
        session.will_write("--output-file", self.output_file.as_deref());

        let reading = ResolveOptions {
            limits_inputs: true,
            gap: Some(&unsupported::RECLAIM),
            ..settings.options
        };
        let (read, model) = read_model(&settings.inputs, &reading);
        let AnalyzedProgram { sources, program, analysis } =
            &session.accept(LoadedProgram::closed(read)?)?.into_runnable_model()?;
        if let Some(error) = compound_node_error(program, "the new program declares its network") {
            return Err(error.into());
        }

        let files = &session.request.files;
        let on_interim = &mut |answer: &ReclaimAnswer| {
            if answer.verdict() == ReclaimVerdict::Inconclusive
                && let Some(bound) = answer.bound
            {
                session
                    .set_partial_fallback(&ReclaimCase { files, sources, program, answer }, bound);
            }
        };
        let limit = |given: Option<usize>| u32::try_from(given.unwrap_or(1)).unwrap_or(u32::MAX);
        let faults = MessageFaults {
            omissions: limit(self.omissions),
            duplications: limit(self.duplications),
        };
        let instance = settings.limits.search_options();
        let options = ReclaimOptions { faults, instance, mutation: None };
        let watch = &mut |progress| session.search_progress(progress);
        let answer = &reclaim(program, analysis, &model, options, budget, watch, on_interim)
            .map_err(|error| Error::failing_rule(sources, program, &error))?;

        if let Some(path) = &self.output_file
            && let Some(text) = answer.text()
        {
            session.write_file(path, &text);
        }
        Ok(session.conclude(&ReclaimCase { files, sources, program, answer }))
    }
}
