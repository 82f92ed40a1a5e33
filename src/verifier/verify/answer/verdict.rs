//! Verdicts, and [`judge`], the only function that turns knowledge into one.

use super::GoalCoverage;
use crate::knowledge::{ErrorFree, Evidence, HoldsBy, KnownStatus};
use crate::problem::{InputDomain, Problem};
use classifier::Theorem;
use schemars::JsonSchema;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};

/// The answer to the questions that a program asks (semantics §3).
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// All fair runs have the same ultimate model, and every property holds.
    Confluent,
    /// Every property holds. The program does not ask whether its outcome depends on when messages
    /// arrive.
    Holds,
    /// Two fair runs have different ultimate models.
    Diffluent,
    /// Some run violates a property.
    Violated,
    /// No goal is refuted, but one of them was never put to the test.
    Vacuous,
    /// A limit was reached first.
    Inconclusive,
}

impl Verdict {
    /// Returns whether the answer is yes.
    pub fn is_positive(self) -> bool {
        matches!(self, Verdict::Confluent | Verdict::Holds)
    }

    /// Returns whether all goals are true, if only vacuously.
    pub fn all_goals_hold(self) -> bool {
        self.is_positive() || self == Verdict::Vacuous
    }

    /// Withdraws a yes if some goal was never put to the test. Any other verdict comes first.
    pub(super) fn given(self, coverage: &GoalCoverage) -> Verdict {
        if self.is_positive() && !coverage.untested.is_empty() { Verdict::Vacuous } else { self }
    }

    /// Returns whether some goal is refuted.
    pub fn is_negative(self) -> bool {
        matches!(self, Verdict::Diffluent | Verdict::Violated)
    }

    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Verdict::Confluent => "confluent",
            Verdict::Holds => "holds",
            Verdict::Diffluent => "diffluent",
            Verdict::Violated => "violated",
            Verdict::Vacuous => "vacuous",
            Verdict::Inconclusive => "inconclusive",
        }
    }
}

/// The instances to which a verdict applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Every network and every content of the EDB relations (the program's inputs) that the
    /// assumptions allow.
    AllInstances,
    /// The given network and facts.
    ThisInstance,
    /// The part that was searched.
    Bounded,
}

impl Scope {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Scope::AllInstances => "all-instances",
            Scope::ThisInstance => "this-instance",
            Scope::Bounded => "bounded",
        }
    }
}

/// The reason for a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// A theorem applies, by the form of the rules or by a proof.
    Theorem(Theorem),
    /// The search was complete.
    Explored,
    /// Replayed runs prove the verdict. The search was not complete, so there may be more to find.
    Runs,
    /// A limit was reached before the question was answered.
    Bound(Bound),
}

impl std::fmt::Display for Basis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Basis::Theorem(theorem) => f.write_str(&theorem.basis()),
            Basis::Explored => f.write_str("explored"),
            Basis::Runs => f.write_str("runs"),
            Basis::Bound(bound) => write!(f, "bound:{bound}"),
        }
    }
}

/// A verdict, with the instances to which it applies and the reason for it.
pub(super) struct Judgment {
    pub verdict: Verdict,
    pub scope: Scope,
    pub basis: Basis,
}

impl Judgment {
    fn positive(problem: &Problem<'_>, scope: Scope, basis: Basis) -> Self {
        let verdict = if problem.goals.outcome { Verdict::Confluent } else { Verdict::Holds };
        Judgment { verdict, scope, basis }
    }

    fn inconclusive(bound: Bound) -> Self {
        Judgment {
            verdict: Verdict::Inconclusive,
            scope: Scope::Bounded,
            basis: Basis::Bound(bound),
        }
    }
}

/// Returns the verdict on all goals together.
pub(super) fn judge(problem: &Problem<'_>, known: &Evidence, budget: &Budget) -> Judgment {
    if problem.goals.iter().any(|goal| known.status(goal).fails()) {
        return judge_refuted(problem, known);
    }
    if known.bound() == Some(Bound::Law) {
        return Judgment::inconclusive(Bound::Law);
    }

    match problem.inputs {
        InputDomain::Any => judge_all_instances(problem, known, budget),
        InputDomain::Given | InputDomain::Unknown => judge_this_instance(problem, known, budget),
    }
}

fn judge_refuted(problem: &Problem<'_>, known: &Evidence) -> Judgment {
    let verdict = if known.has_violation() { Verdict::Violated } else { Verdict::Diffluent };
    let may_lack_outcomes = problem.goals.outcome && known.certain.is_none();
    let is_complete = has_complete_search(known) && !may_lack_outcomes;
    let basis = if is_complete { Basis::Explored } else { Basis::Runs };
    Judgment { verdict, scope: Scope::ThisInstance, basis }
}

/// Judges a problem of `prove` in which no goal is refuted.
fn judge_all_instances(problem: &Problem<'_>, known: &Evidence, budget: &Budget) -> Judgment {
    // This answer is about unbounded values, and assumes that there is no runtime error. So it does
    // not matter how far the search of the program's own instance got.
    if let Some(theorem) = theorem_for_all_goals(problem, known) {
        return Judgment::positive(problem, Scope::AllInstances, Basis::Theorem(theorem));
    }
    if let Some(bound) = limit_within_step(known) {
        return Judgment::inconclusive(bound);
    }

    // Name a limit if it left something open. Otherwise, what is missing is a proof.
    let limit_left_errors_open = may_have_runtime_error(problem, known) && known.bound().is_some();
    if has_open_goal(problem, known) || limit_left_errors_open {
        let limit = limit_to_blame(problem, known, budget);
        return Judgment::inconclusive(limit.unwrap_or(Bound::Proof));
    }
    Judgment::inconclusive(Bound::Proof)
}

/// Judges a problem about the program's own network in which no goal is refuted.
fn judge_this_instance(problem: &Problem<'_>, known: &Evidence, budget: &Budget) -> Judgment {
    // Not even a theorem counts until runtime errors are ruled out.
    let may_have_errors = may_have_runtime_error(problem, known);
    let theorem = if may_have_errors { None } else { theorem_for_all_goals(problem, known) };

    // Only `prove` lists the assumptions of a proof, so here such a proof is claimed for this
    // instance only. It is about unbounded values, so limits within a step do not affect it.
    if let Some(theorem) = theorem
        && may_rest_on_assumptions(problem, known)
    {
        return Judgment::positive(problem, Scope::ThisInstance, Basis::Theorem(theorem));
    }
    // No other argument covers a step that was cut short.
    if let Some(bound) = limit_within_step(known) {
        return Judgment::inconclusive(bound);
    }
    if let Some(theorem) = theorem {
        return Judgment::positive(problem, Scope::AllInstances, Basis::Theorem(theorem));
    }

    if may_have_errors || has_open_goal(problem, known) {
        // A search that reaches no limit leaves a goal open only if it approximates message counts.
        let bound = limit_to_blame(problem, known, budget).unwrap_or(Bound::Copies);
        return Judgment::inconclusive(bound);
    }

    // If all goals are `reachable` properties, their examples suffice without a complete search.
    let has_example_for_each_goal =
        !known.examples.is_empty() && known.examples.len() == problem.goals.count();
    let rests_on_examples = has_example_for_each_goal && !has_complete_search(known);
    let rests_on_one_run = known.rests_on_one_run() && !has_complete_search(known);
    let basis = if rests_on_examples || rests_on_one_run { Basis::Runs } else { Basis::Explored };
    Judgment::positive(problem, Scope::ThisInstance, basis)
}

fn has_complete_search(known: &Evidence) -> bool {
    known.stop_reason.is_none() && known.statistics.searches > 0
}

fn has_open_goal(problem: &Problem<'_>, known: &Evidence) -> bool {
    problem.goals.iter().any(|goal| known.status(goal).is_open())
}

fn may_have_runtime_error(problem: &Problem<'_>, known: &Evidence) -> bool {
    known.error_free < ErrorFree::required(&problem.program)
}

/// Returns the limit that was reached, if it kept a single step from being evaluated.
fn limit_within_step(known: &Evidence) -> Option<Bound> {
    known.bound().filter(|bound| matches!(bound, Bound::Facts | Bound::Integer | Bound::Value))
}

/// Returns the limit that ended the work while something was open, or `None` if the work was done.
fn limit_to_blame(problem: &Problem<'_>, known: &Evidence, budget: &Budget) -> Option<Bound> {
    if let Some(bound) = known.bound() {
        return Some(bound);
    }

    // No limit is recorded if the search was dismissed (cut short by the scheduler), as in an
    // interim answer, or if time ran out between finding a contested fact and finding the two runs
    // for it.
    let lacks_divergence =
        problem.goals.outcome && known.outcome.is_open() && !known.contested.is_empty();
    if known.stop_reason.is_some() || lacks_divergence {
        return Some(budget.check().err().unwrap_or(Bound::Time));
    }
    None
}

/// Returns whether some goal rests on the prover, whose proofs can make assumptions that
/// the answer would have to list.
fn may_rest_on_assumptions(problem: &Problem<'_>, known: &Evidence) -> bool {
    let Problem { program, goals, .. } = problem;
    let uses_prover =
        goals.iter().any(|goal| known.status(goal).theorem().is_some_and(Theorem::is_proof));
    if !uses_prover {
        return false;
    }

    let is_plain_confluence =
        goals.properties.is_empty() && program.choices.is_empty() && !program.compares_inputs();
    match known.findings.last() {
        Some(report) if is_plain_confluence => !report.is_unconditional(),
        _ => true,
    }
}

/// If all goals are proved, returns the theorem to [cite](Theorem::and) for them.
///
/// In a problem about all instances, `reachable` is still about the program's own instance, so an
/// example is enough for it.
fn theorem_for_all_goals(problem: &Problem<'_>, known: &Evidence) -> Option<Theorem> {
    let mut theorems = Vec::new();
    for goal in problem.goals.iter() {
        let is_example_enough =
            problem.inputs == InputDomain::Any && goal.is_reachability(&problem.program);
        match known.status(goal) {
            KnownStatus::Holds(HoldsBy::Theorem(theorem)) => theorems.push(theorem),
            KnownStatus::Holds(HoldsBy::Explored) if is_example_enough => {}
            _ => return None,
        }
    }
    theorems.into_iter().reduce(Theorem::and)
}
