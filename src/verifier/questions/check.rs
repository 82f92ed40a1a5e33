//! Explains the verdict of `check` and `explore`, after [`decide`](crate::decide) has found it.
//!
//! [`coverage`] finds the goals that were never put to the test, which withdraws a yes. Nothing
//! else here changes a verdict. [`vacuous`] finds weaker signs that a property holds for the wrong
//! reason, [`warnings`] chooses what to warn about, and [`view`] puts the answer into words. A
//! [`CheckCase`] bundles what they need.

mod answer;
pub mod coverage;
pub mod environment;
mod replicas;
pub mod sizes;
pub mod vacuous;
pub mod view;
pub mod warnings;

use crate::check::sizes::SizeSweep;
use crate::check::vacuous::Vacuity;
use classifier::Analysis;
use dedalus::program::{Program, Property};
use dedalus::source::SourceMap;
use verify::answer::ReplayedViolation;
use verify::read::open::OpenProgram;
use verify::valuations::SearchedCases as Cases;
use verify::{Goal, GoalStatus, ProblemAnswer};

/// The command that asked for a [`CheckCase`], on which some rows and advice depend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CheckCommand {
    /// `watershed check`
    Check,
    /// `watershed explore`
    Explore,
    /// `watershed prove`
    Prove,
}

impl CheckCommand {
    /// Returns the name that a user types.
    pub fn name(self) -> &'static str {
        match self {
            Self::Check => "check",
            Self::Explore => "explore",
            Self::Prove => "prove",
        }
    }
}

/// A program and the answer of `check` or `explore`, with everything that the output shows.
#[derive(Debug, Clone, Copy)]
pub struct CheckCase<'a> {
    /// The command that asked for the answer.
    pub command: CheckCommand,
    /// The files, as the user wrote them.
    pub files: &'a [String],
    /// The texts of the program.
    pub sources: &'a SourceMap,
    /// The program, with the instance that the runs of the answer belong to.
    pub program: &'a Program,
    /// The analysis of the program.
    pub analysis: &'a Analysis,
    /// The verdict with its evidence.
    pub answer: &'a ProblemAnswer,
    /// Whether `--why` asks for all reasons.
    pub in_depth: bool,
    /// Whether to mention `--witness` below a counterexample.
    pub suggests_saving: bool,
    /// The rules that never fire and the limits that runs reach, if they were looked for.
    pub vacuity: Option<&'a Vacuity<'a>>,
    /// Whether a violated property is known to hold with `timely`.
    pub needs_timely: bool,
    /// The text of the small instance that was found. `program` and `answer` are about this
    /// instance.
    pub instance: Option<&'a str>,
    /// The cases of the unknown inputs. `program` and `answer` are about the case that was found,
    /// if there is one.
    pub valuations: Option<&'a Cases>,
    /// The program with its unknown inputs, from which the programs of those cases are read.
    pub open: Option<&'a OpenProgram>,
    /// The last size that was tried, if `--const` has a range. `program` and `answer` are about
    /// this size.
    pub sizes: Option<&'a SizeSweep>,
}

impl<'a> CheckCase<'a> {
    /// Returns the constants that size the roles of [`Self::instance`], with their values. There
    /// are none if the answer is about the program's own instance.
    pub fn instance_sizes(&self) -> Vec<(String, i64)> {
        if self.instance.is_some() { self.program.sizes_in_instance() } else { Vec::new() }
    }

    /// Returns the [`Self::instance_sizes`] as texts for `--const`, such as `n=4`.
    pub(crate) fn constants_of_instance(&self) -> Vec<String> {
        self.instance_sizes().iter().map(|(name, size)| format!("{name}={size}")).collect()
    }

    /// Creates the case of an answer about a single instance, without explanations.
    pub fn new(
        command: CheckCommand,
        files: &'a [String],
        sources: &'a SourceMap,
        program: &'a Program,
        analysis: &'a Analysis,
        answer: &'a ProblemAnswer,
    ) -> Self {
        CheckCase {
            command,
            files,
            sources,
            program,
            analysis,
            answer,
            in_depth: false,
            suggests_saving: false,
            vacuity: None,
            needs_timely: false,
            instance: None,
            valuations: None,
            open: None,
            sizes: None,
        }
    }

    /// Returns the counterexample to a property, or the example of a `reachable` one.
    pub fn run_for(&self, property: &Property) -> Option<&'a ReplayedViolation> {
        let mut runs = self.answer.violations.iter().chain(&self.answer.examples);
        runs.find(|run| run.property == *property)
    }

    /// Returns whether everything that was asked holds, if only vacuously.
    pub fn is_verified(&self) -> bool {
        self.answer.verdict.all_goals_hold()
    }
}

/// Returns the properties whose status in `answer` is wanted, in the order of their declarations.
fn properties_with_status<'p>(
    program: &'p Program,
    answer: &ProblemAnswer,
    is_wanted: impl Fn(GoalStatus<'_>) -> bool,
) -> Vec<&'p Property> {
    let mut properties = Vec::new();
    for (index, property) in program.properties.iter().enumerate() {
        if is_wanted(answer.goal_status(Goal::Property(index))) {
            properties.push(property);
        }
    }
    properties
}
