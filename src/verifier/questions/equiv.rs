//! Decides whether two programs have the same outcomes for the same inputs (`watershed equiv`).

mod answer;
mod behaviors;
pub mod question;
pub mod signature;
pub mod vacuity;
pub mod view;

use crate::error::both;
use crate::keywords::EquivVerdict;
use crate::load::LoadedProgram;
use crate::{Error, Settings};
use question::{EquivRequirement, EquivResult};
use search::explore::SearchProgress;
use semantics::budget::Budget;
use vacuity::EmptyComparison;
use verify::read::AnalyzedProgram;
use verify::ultimate_models::ExhaustiveOptions;

/// The default of `--max-models`. It is high because behaviors are compared, and not printed.
const MAX_BEHAVIORS: usize = 1 << 16;

/// Two programs and the answer of `equiv`, with everything that the output shows.
#[derive(Debug)]
pub struct EquivCase {
    /// The files of each program, as the user wrote them.
    pub files: [Vec<String>; 2],
    /// The two programs, in the order of the command line.
    pub sides: [AnalyzedProgram; 2],
    /// The relations that are left out because only one program derives them.
    pub unmatched: Vec<String>,
    /// The result of comparing them.
    pub compared: EquivResult,
    /// Why they agree only vacuously, if that is so.
    pub vacuity: Option<EmptyComparison>,
}

/// Loads the two programs of a comparison.
///
/// # Errors
/// Returns the errors of both programs. Unknown inputs need values.
pub fn load(sides: [&Settings; 2]) -> Result<[LoadedProgram; 2], Error> {
    let [first, second] = sides.map(|settings| {
        let mut settings = settings.clone();
        // Elsewhere, `--compare` asks for confluence, which needs limits on the inputs.
        settings.options.limits_inputs = settings.options.outputs.is_some();
        LoadedProgram::closed(settings.read()?)
    });
    Ok(both(first, second)?.into())
}

impl EquivCase {
    /// Compares two programs within the limits of `settings`.
    ///
    /// # Errors
    /// Fails if the programs have no nodes, if their inputs or outputs do not match, or if a rule
    /// fails in a reachable step.
    pub fn decide(
        settings: &Settings,
        [first, second]: [LoadedProgram; 2],
        requirement: EquivRequirement,
        budget: &Budget,
        watch: &mut dyn FnMut(SearchProgress),
    ) -> Result<Self, Error> {
        let mut sides = [first.into_runnable_model()?, second.into_runnable_model()?];
        let unmatched = signature::unmatched_relations(&sides);
        signature::align(&mut sides).map_err(|mismatch| mismatch.error(&sides))?;

        let max_models = settings.limits.max_models.unwrap_or(MAX_BEHAVIORS);
        let options = ExhaustiveOptions { max_models, ..settings.limits.search_options() };
        let compared = question::compare(&sides, requirement, budget, options, watch);
        let compared = compared.map_err(|(side, failure)| {
            Error::failing_rule(&sides[side].sources, &sides[side].program, &failure)
        })?;

        for AnalyzedProgram { sources, program, .. } in &sides {
            if let Some(broken_law) = program.broken_law() {
                return Err(Error::new(sources, [broken_law]));
            }
        }

        let files = ["the first program", "the second program"].map(|name| vec![name.to_string()]);
        let vacuity = vacuity::examine(&sides, &unmatched, &compared);
        Ok(EquivCase { files, sides, unmatched, compared, vacuity })
    }

    /// Returns the first word of the answer.
    pub fn verdict(&self) -> EquivVerdict {
        if self.vacuity.is_some() { EquivVerdict::Vacuous } else { self.compared.verdict() }
    }
}
