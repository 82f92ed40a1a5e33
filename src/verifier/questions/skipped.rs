//! The goal of `pre` and `post`, which only the synchronous rounds of `faults` decide.

use crate::{Error, Settings};
use dedalus::diagnostic::{Diagnostic, codes};
use verify::read::AnalyzedProgram;

impl Settings {
    /// Fails if a yes would seem to cover `pre` and `post`, although it does not. It does not seem
    /// to if the user has selected other goals, or if a comment allows it.
    pub fn check_no_goal_is_skipped(&self, model: &AnalyzedProgram) -> Result<(), Error> {
        let AnalyzedProgram { sources, program, .. } = model;
        let has_selection =
            self.leaves_out_rounds || !self.properties.is_empty() || self.options.outputs.is_some();
        let Some([pre, post]) = program.goal_only_for_rounds().filter(|_| !has_selection) else {
            return Ok(());
        };

        let message = "`pre` and `post` are a goal that only `watershed faults` checks";
        let to_check = "to check it under any delays, add a property such as \
                        `finally never lost(X) :- pre(X), notin post(X);`";
        let to_skip = "to skip it, select the other goals with `--property` or `--compare`, \
                       or add `// allow: E0905`";
        let [pre, post] = [pre, post].map(|relation| program.relation(relation).span);
        let error = Diagnostic::at(codes::GOAL_SKIPPED, post, message, "not checked")
            .with_label(pre, "not checked")
            .help(to_check)
            .help(to_skip);
        if sources.silences(&error) { Ok(()) } else { Err(Error::new(sources, [error])) }
    }
}
