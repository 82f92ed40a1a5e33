//! The result of `prove`, as the text and the JSON output need it.

use crate::check::Case;
use crate::check::vacuous::examine;
use crate::check::warnings::warnings;
use crate::prove::question::Found;
use analysis::Analysis;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Program, PropertyKind};
use dedalus::source::SourceMap;
use explorer::reduction::Reductions;
use semantics::budget::{Bound, Budget};
use verify::family::{self, readable};
use verify::knowledge::Reason;
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, GoalStatus, Verdict};

/// A program with the result of `prove`.
#[derive(Debug, Clone, Copy)]
pub struct Proof<'a> {
    /// The names of the files, as the user wrote them.
    pub files: &'a [String],
    /// The arguments that name the program in another command, quoted for a shell. They include the
    /// small instance that refutes the program, if there is one.
    pub shell_words: &'a [String],
    /// The values of the unknown inputs in the program's own instance, as a text for `--valuation`.
    pub valuation: Option<&'a str>,
    /// The source texts of the program.
    pub sources: &'a SourceMap,
    /// The program.
    pub program: &'a Program,
    /// The analysis of its rules.
    pub analysis: &'a Analysis,
    /// The result.
    pub found: &'a Found,
}

impl<'a> Proof<'a> {
    /// Returns the other instance that refutes a goal.
    pub fn refuting(&self) -> Option<&'a family::Found> {
        self.found.refuting().map(|(found, _)| found)
    }

    /// Returns the instance that the answer is about: a small one if it refutes a goal, and
    /// otherwise the program's own instance.
    pub fn case(&self) -> Case<'a> {
        let (names, answer) = ([self.files, self.shell_words], self.found.answer());
        let case = match self.refuting() {
            Some(family::Found { text, read, .. }) => {
                let (program, analysis) = readable(read, text);
                Case {
                    instance: Some(text),
                    ..Case::new("prove", names, &read.sources, (program, analysis), answer)
                }
            }
            None => Case::new("prove", names, self.sources, (self.program, self.analysis), answer),
        };
        Case {
            instances: self.found.others.small.as_ref().and_then(|small| small.searched),
            ..case
        }
    }

    /// Returns the answer to a question about all instances. What only a search has shown is open,
    /// except for `reachable`.
    pub fn goal_status(&self, goal: Goal) -> GoalStatus<'a> {
        let is_example = matches!(goal, Goal::Property(at) if self.program.properties[at].kind == PropertyKind::Reachable);
        match (self.found.own.goal_status(goal), self.found.answer().goal_status(goal)) {
            (own @ (GoalStatus::NotAsked | GoalStatus::Holds(Reason::Theorem(_))), _) => own,
            (own @ GoalStatus::Holds(_), _) if is_example => own,
            (_, GoalStatus::Fails) => GoalStatus::Fails,
            _ => GoalStatus::Open,
        }
    }

    /// Returns the warnings about the answer. A proof can be as vacuous as a search, so the runs of
    /// the program's own instance are examined as they are for `check`.
    pub fn warnings(&self, budget: &Budget) -> Vec<Diagnostic> {
        if !matches!(self.verdict(), Verdict::Confluent | Verdict::Holds) {
            return self.found.own.withdrawal().into_iter().collect();
        }
        let case = self.case();
        let vacuity = examine(&case, Reductions::ALL, false, budget);
        warnings(&Case { vacuity: Some(&vacuity), ..case }, &[])
    }

    /// Returns whether the program's own instance is confluent. Returns `None` if a search did not
    /// decide that.
    pub fn confluence(&self) -> Option<bool> {
        self.found.own.goal_status(Goal::Outcome).holds().filter(|_| self.found.theorem().is_none())
    }

    /// Returns the verdict. It is `confluent` only if all goals were proved for all instances.
    pub fn verdict(&self) -> Verdict {
        self.found.answer().verdict
    }

    /// Returns what the verdict is based on.
    pub fn basis(&self) -> Basis {
        match self.verdict() {
            Verdict::Confluent | Verdict::Holds => self.found.own.basis,
            Verdict::Diffluent | Verdict::Violated => Basis::Explored,
            Verdict::Inconclusive => Basis::Bound(self.found.cut.unwrap_or(Bound::Proof)),
        }
    }

    /// Returns the statistics of the search that the answer is about, with all calls of the solver.
    pub fn search_statistics(&self) -> SearchStatistics {
        SearchStatistics {
            solver_calls: self.found.own.known.statistics.solver_calls,
            ..self.found.answer().known.statistics
        }
    }

    /// Returns what the proof assumes about an instance, except for the kinds of its EDB relations.
    pub fn assumptions(&self) -> Vec<String> {
        crate::view::scope::sentences(self.program, self.sources, &self.found.own.restrictions)
    }
}
