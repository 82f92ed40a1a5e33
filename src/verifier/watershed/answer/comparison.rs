//! The answer of [`Checker::equiv`] and [`Checker::refines`].

use super::{Run, Warning, render_warnings, render_without_commands, unknown_peak};
use crate::{Checker, Error};
use dedalus::diagnostic::{Diagnostic, codes};
use questions::equiv::question::{EquivRequirement, OutcomeComparison};
use questions::equiv::{self, EquivCase};
use questions::keywords::EquivVerdict;
use render::words::show_facts;
use std::fmt;
use std::time::Instant;

/// The result of comparing two programs. `Display` writes it for people.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[must_use = "the programs may differ; read the verdict"]
pub struct Comparison {
    /// `Same` or `Refines` on success, or else `Different` or `Inconclusive`.
    pub verdict: EquivVerdict,
    /// The evidence for `Different`.
    pub difference: Option<Difference>,
    /// The sequences of inputs that only the second program accepts. The more there are, the less
    /// `Refines` says.
    pub unaccepted: Vec<Vec<String>>,
    /// The warnings about both programs.
    pub warnings: Vec<Warning>,
    text: String,
}

/// A run of one program whose inputs and outcome the other program cannot match.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Difference {
    /// Whether it is a run of the first program.
    pub is_of_first: bool,
    /// The inputs from `may` rules: node by node, and for each node in the order of its steps.
    pub inputs: Vec<String>,
    /// The output facts that become permanently true, sorted.
    pub outcome: Vec<String>,
    /// The run.
    pub run: Run,
}

impl Checker {
    /// Checks whether two programs have the same outcomes for the same inputs, like
    /// `watershed equiv`. Properties are ignored, and the limits are those of this checker.
    ///
    /// ```
    /// use watershed::{Checker, DeliveryOrder, EquivVerdict};
    ///
    /// let backup = Checker::from_text(
    ///     "nodes a, b; serial; output copy; table copy(-> value);
    ///      may 2 put(#a, V) :- V in {red, blue};
    ///      ship(#b, V)@async :- put(V);
    ///      copy(V)@next :- ship(V);",
    /// );
    /// let ordered = backup.clone().network(DeliveryOrder::Fifo);
    /// assert_eq!(ordered.equiv(&backup)?.verdict, EquivVerdict::Different);
    /// assert_eq!(ordered.refines(&backup)?.verdict, EquivVerdict::Refines);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns an error if a program is invalid or has unknown inputs, if their inputs or outputs
    /// do not match, if a checker allows crashes or selects a property, or if a rule fails.
    pub fn equiv(&self, other: &Checker) -> Result<Comparison, Error> {
        self.compare_with(other, EquivRequirement::Same)
    }

    /// Checks whether each outcome of this program is one of `specification` for the same inputs,
    /// like `watershed equiv --refines`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::equiv`].
    pub fn refines(&self, specification: &Checker) -> Result<Comparison, Error> {
        self.compare_with(specification, EquivRequirement::Refines)
    }

    fn compare_with(
        &self,
        other: &Checker,
        requirement: EquivRequirement,
    ) -> Result<Comparison, Error> {
        for settings in [&self.settings, &other.settings] {
            if settings.options.faults.crashes > 0 || !settings.properties.is_empty() {
                let message = "`equiv` does not accept the settings `crashes` and `property`";
                return Err(Diagnostic::new(codes::USAGE, message).into());
            }
        }

        let start = Instant::now();
        let subjects = equiv::load([&self.settings, &other.settings])?;
        let mut warnings = Vec::new();
        for subject in &subjects {
            warnings.extend(render_warnings(&subject.model.sources, &subject.warnings));
        }

        let budget = self.settings.limits.budget_from(start);
        let case = EquivCase::decide(&self.settings, subjects, requirement, &budget, &mut |_| ())?;
        warnings.extend(render_warnings(&case.sides[0].sources, case.warning().as_slice()));
        let statistics = questions::memory::statistics(&case.compared.search, start, unknown_peak);
        Ok(Comparison {
            verdict: case.compared.verdict(),
            difference: Difference::new(&case),
            unaccepted: case.compared.unaccepted.clone(),
            warnings,
            text: render_without_commands(equiv::view::document(&case, &statistics)),
        })
    }
}

impl Difference {
    fn new(case: &EquivCase) -> Option<Self> {
        let OutcomeComparison::Different(found) = &case.compared.comparison else { return None };
        let program = &case.sides[found.side].program;
        Some(Difference {
            is_of_first: found.side == 0,
            inputs: found.inputs.clone(),
            outcome: show_facts(program, &found.model),
            run: Run::new(program, &found.schedule, &found.run.records, found.run.stem),
        })
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
