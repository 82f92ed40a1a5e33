//! Interprets the result of `prove` for the text, the JSON object and the library.

use crate::check::vacuous::examine;
use crate::check::warnings::warnings;
use crate::check::{CheckCase, CheckCommand};
use crate::prove::question::ProveResult;
use crate::view;
use crate::view::hypotheses::Hypotheses;
use classifier::{Analysis, Theorem};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Hint, Program};
use dedalus::source::{SourceMap, Span};
use explorer::reduction::Reductions;
use itertools::Itertools as _;
use prover::{CandidateCounterexample, FaultCoverage, HintStatus, ProofStatus};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use verify::family::{self, expect_program};
use verify::knowledge::HoldsBy;
use verify::restriction::{self, Restriction};
use verify::statistics::SearchStatistics;
use verify::{Basis, Goal, GoalStatus, Verdict};

/// A program with the result of `prove`.
#[derive(Debug, Clone, Copy)]
pub struct ProveCase<'a> {
    /// The names of the files, as the user wrote them.
    pub files: &'a [String],
    /// The values of the unknown inputs in the program's own instance, as a text for `--valuation`.
    pub valuation: Option<&'a str>,
    /// The source texts of the program.
    pub sources: &'a SourceMap,
    /// The program, with its own instance.
    pub program: &'a Program,
    /// The analysis of its rules.
    pub analysis: &'a Analysis,
    /// The proofs and counterexamples that were found.
    pub found: &'a ProveResult,
    /// Whether to mention `--witness` below a counterexample.
    pub suggests_saving: bool,
}

impl<'a> ProveCase<'a> {
    /// Returns the generated instance that refutes a goal, if one was found.
    pub(crate) fn refuting_instance(&self) -> Option<&'a family::RefutingCase> {
        self.found.refuting().map(|(instance, _)| instance)
    }

    /// Returns the instance that the answer is about: a small one if it refutes a goal, and
    /// otherwise the program's own instance.
    pub fn case(&self) -> CheckCase<'a> {
        let files = self.files;
        let answer = self.found.answer();
        match self.refuting_instance() {
            Some(family::RefutingCase { text, read, .. }) => {
                let (program, analysis) = expect_program(read, text);
                CheckCase {
                    instance: Some(text),
                    ..CheckCase::new(
                        CheckCommand::Prove,
                        files,
                        &read.sources,
                        program,
                        analysis,
                        answer,
                    )
                }
            }
            None => CheckCase::new(
                CheckCommand::Prove,
                files,
                self.sources,
                self.program,
                self.analysis,
                answer,
            ),
        }
    }

    /// Returns the status of a goal for all instances. A goal that holds only by a search of one
    /// instance is open, except for `reachable`, which asks for no more than that.
    pub fn goal_status(&self, goal: Goal) -> GoalStatus<'a> {
        let status = self.found.own_answer.goal_status(goal);
        match status {
            GoalStatus::NotAsked | GoalStatus::Holds(HoldsBy::Theorem(_)) => status,
            GoalStatus::Holds(_) if goal.is_reachability(self.program) => status,
            _ if self.found.answer().goal_status(goal) == GoalStatus::Fails => GoalStatus::Fails,
            _ => GoalStatus::Open,
        }
    }

    /// Iterates over the goals that are neither proved nor refuted.
    pub fn open_goals(&self) -> impl Iterator<Item = Goal> {
        self.found
            .own_answer
            .goals
            .iter()
            .filter(|&goal| self.goal_status(goal) == GoalStatus::Open)
    }

    /// Returns the goals that fail without a restriction which proofs ignore, each with its name.
    /// After a real counterexample, these no longer matter.
    pub(crate) fn unprovable(&self) -> &'a [(Goal, &'static str)] {
        if self.verdict() == Verdict::Inconclusive { &self.found.unprovable } else { &[] }
    }

    /// Returns a goal as the program declares it, or `confluence`.
    pub fn goal_name(&self, goal: Goal) -> String {
        view::goal_name(self.program, goal)
    }

    /// Returns the result of the prover's latest attempt at a goal.
    pub fn finding(&self, goal: Goal) -> Option<&'a ProofStatus> {
        self.found.own_answer.known.finding(goal)
    }

    /// Iterates over the goals that the prover has proved, as opposed to a theorem of `classifier`.
    pub fn proofs(&self) -> impl Iterator<Item = (Goal, &'a prover::ProofBasis)> {
        self.found
            .own_answer
            .goals
            .iter()
            .filter_map(|goal| Some((goal, self.finding(goal)?.proof()?)))
    }

    /// Iterates over the open goals for which the prover can say why its proof failed. Its account,
    /// the *story*, need not be a real run.
    pub(crate) fn stories(&self) -> impl Iterator<Item = (Goal, &'a CandidateCounterexample)> {
        self.open_goals().filter_map(|goal| match self.finding(goal)? {
            ProofStatus::Open(Some(story)) => Some((goal, story)),
            _ => None,
        })
    }

    /// Iterates over the lemmas that only the prover reads, each with the result of the latest
    /// attempt at it.
    pub fn hints(&self) -> impl Iterator<Item = (Span, Option<&'a HintStatus>)> {
        self.weakest_parts().into_iter().map(|(hint, status)| (hint.span, status))
    }

    /// Iterates over all parts of these lemmas.
    pub(crate) fn hint_parts(&self) -> impl Iterator<Item = (&'a Hint, Option<&'a HintStatus>)> {
        let found = self.found;
        let hints = self.program.premises.hints.iter().enumerate();
        hints.map(move |(index, hint)| (hint, found.hint_status(index)))
    }

    /// Returns the part of each of these lemmas that is farthest from a proof.
    pub(crate) fn weakest_parts(&self) -> Vec<(&'a Hint, Option<&'a HintStatus>)> {
        let progress = |&(_, status): &(&Hint, Option<&HintStatus>)| match status {
            Some(HintStatus::False(_)) => 0,
            Some(HintStatus::NotInductive(_)) => 1,
            Some(HintStatus::Unknown(_)) => 2,
            Some(HintStatus::Unchecked) | None => 3,
            Some(HintStatus::Conditional) => 4,
            Some(HintStatus::Proved(_)) => 5,
        };
        let lemmas = self.hint_parts().chunk_by(|(hint, _)| hint.lemma);
        lemmas.into_iter().filter_map(|(_, parts)| parts.min_by_key(progress)).collect()
    }

    /// Returns the number of lemmas that are no goals, and have no proof.
    pub(crate) fn unproved_lemmas(&self) -> usize {
        let is_proved = |status| matches!(status, Some(&HintStatus::Proved(_)));
        let hints = self.hints().filter(|&(_, status)| !is_proved(status));
        hints.count() + self.program.premises.untested_lemmas.len()
    }

    /// Returns what the proved [hints](Self::hints) assume, and the proved goals do not.
    pub(crate) fn further_assumptions_of_hints(&self) -> BTreeSet<Restriction> {
        let mut restrictions = BTreeSet::new();
        for (_, status) in self.hint_parts() {
            if let Some(HintStatus::Proved(assumptions)) = status {
                restrictions
                    .extend(restriction::of_proof(self.program, assumptions.iter().cloned()));
            }
        }
        &restrictions - &self.found.own_answer.restrictions
    }

    /// Returns whether a goal follows from the lemmas, although some of them have failed.
    pub(crate) fn is_conditional(&self, goal: Goal) -> bool {
        let attempt = self.found.own_answer.known.findings.last();
        attempt.zip(goal.property()).is_some_and(|(it, index)| it.conditional.contains(&index))
    }

    /// Returns the lemmas that were guessed and proved on the way to a goal that stays open.
    pub fn drafted_lemmas(&self) -> &'a [String] {
        match self.found.own_answer.known.findings.last() {
            Some(attempt) if self.verdict() == Verdict::Inconclusive => &attempt.drafted,
            _ => &[],
        }
    }

    /// Returns the lemmas that the prover has inferred, as a file to be read together with the
    /// program.
    pub fn inferred_lemmas(&self) -> String {
        let inferred =
            self.proofs().flat_map(|(_, proof)| proof.lemmas.iter().chain(&proof.invariants));
        let declarations = inferred
            .chain(self.drafted_lemmas())
            .unique()
            .map(|lemma| format!("lemma {lemma};\n"))
            .join("");
        format!(
            "// Inferred by `watershed prove`. Each is proved again before its use.\n{declarations}"
        )
    }

    /// Returns the warnings about the answer. A proof can be as vacuous as a search, so the runs of
    /// the program's own instance are examined as they are for `check`.
    pub fn warnings(&self, budget: &Budget) -> Vec<Diagnostic> {
        if !self.is_proved() {
            return self.found.own_answer.withdrawal().into_iter().collect();
        }

        let case = self.case();
        let is_verbose = false;
        let no_reported_codes = &[];
        let vacuity = examine(&case, Reductions::ALL, is_verbose, budget);
        warnings(&CheckCase { vacuity: Some(&vacuity), ..case }, no_reported_codes)
    }

    /// Returns whether the program's own instance is confluent. Returns `None` if a search did not
    /// decide that.
    pub(crate) fn instance_confluence(&self) -> Option<bool> {
        if self.found.theorem().is_some() {
            return None;
        }
        self.found.own_answer.goal_status(Goal::Outcome).holds()
    }

    /// Returns whether all goals are proved, if only vacuously.
    pub fn is_proved(&self) -> bool {
        self.verdict().all_goals_hold()
    }

    /// Returns the verdict. It is `confluent` only if all goals were proved for all instances.
    pub fn verdict(&self) -> Verdict {
        self.found.verdict()
    }

    /// Returns what the verdict is based on.
    pub fn basis(&self) -> Basis {
        match self.verdict() {
            Verdict::Confluent | Verdict::Holds | Verdict::Vacuous => self.found.own_answer.basis,
            Verdict::Diffluent | Verdict::Violated => Basis::Explored,
            Verdict::Inconclusive => Basis::Bound(self.found.cut.unwrap_or(Bound::Proof)),
        }
    }

    /// Returns the statistics of the search that the answer is about, with all calls of the solver.
    pub fn search_statistics(&self) -> SearchStatistics {
        SearchStatistics {
            solver_calls: self.found.own_answer.known.statistics.solver_calls,
            search_work: self.found.own_answer.known.statistics.search_work,
            proof_work: self.found.own_answer.known.statistics.proof_work,
            ..self.found.answer().known.statistics
        }
    }

    /// Returns the theorem of each proved goal.
    pub(crate) fn theorems(&self) -> Vec<Theorem> {
        let theorem = |goal| match self.goal_status(goal) {
            GoalStatus::Holds(HoldsBy::Theorem(theorem)) => Some(theorem),
            _ => None,
        };
        self.found.own_answer.goals.iter().filter_map(theorem).collect()
    }

    /// Returns what the proved goals take for granted.
    pub fn hypotheses(&self) -> Hypotheses<'a> {
        let restrictions = &self.found.own_answer.restrictions;
        Hypotheses { program: self.program, sources: self.sources, restrictions }
    }
}

/// Returns the names of the faults that a proof covers.
pub(crate) fn covered_faults(coverage: FaultCoverage) -> Vec<&'static str> {
    let FaultCoverage { omissions, crashes, duplications, restarts, disconnects } = coverage;
    let faults = [
        (omissions, "omissions"),
        (crashes, "crashes"),
        (duplications, "duplications"),
        (restarts, "restarts"),
        (disconnects, "disconnects"),
    ];
    faults.into_iter().filter(|&(is_covered, _)| is_covered).map(|(_, name)| name).collect()
}
