//! Looks for a runtime error in small instances after a proof, which says nothing about such runs.
//!
//! With `share(T / (n - 1))`, for example, a theorem may apply to every network, but the one with a
//! single node has no run at all.

use super::{RandomSearch, SETUP_WORK};
use crate::answer::RuntimeFailure;
use crate::other_instances::{FailingInstance, RefutingCase};
use crate::plan::Plan;
use crate::problem::{Goals, Problem};
use crate::read::ReadResult;
use crate::scheduler::decide;
use classifier::faultless::{is_faultless, is_faultless_in_all_instances};
use dedalus::diagnostic::codes;
use dedalus::program::Program;
use prover::instances::GeneratedInstance;
use search::system::TransitionError;
use semantics::assumptions::is_excluded;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
use semantics::mechanism::Mechanism;

/// The number of seeds, each of which gives a tiny instance, a random one, and one with a low
/// integer.
const SEEDS: u64 = 12;

/// The maximum number of transitions in the search of one instance.
const MAX_TRANSITIONS: usize = 1 << 9;

/// No further search begins after this much work, in transitions.
const MAX_WORK: usize = 1 << 15;

/// Returns an instance in which a rule fails. It does no work if the rules alone rule that out, or
/// if the problem is about no other instance than its own.
pub fn failing_instance(
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
) -> Option<FailingInstance> {
    let bare = problem.bare?;
    if !plan.mechanisms().contains(Mechanism::TinyInstances)
        || is_faultless_in_all_instances(&problem.program)
    {
        return None;
    }

    let max_transitions = budget.max_transitions.min(MAX_TRANSITIONS);
    let budget = Budget { max_transitions, ..budget.clone() };
    let without_goals = Problem { goals: Goals::default(), ..problem.clone() };
    let mut search = RandomSearch::new(&without_goals, bare, plan.searches_only(), &budget);
    let max_work = search.work_after(MAX_WORK);
    for seed in 1..=SEEDS {
        let generator = &search.generator;
        let instances =
            [generator.tiny(seed), generator.instance(seed), generator.with_low_integer(seed)];
        for instance in instances.into_iter().flatten() {
            if !search.may_continue(max_work) {
                return None;
            }
            if search.seen.insert(search.generator.text(&instance))
                && let Some(found) = search.find_error(&instance)
            {
                return Some(found);
            }
        }
    }
    None
}

impl RandomSearch<'_> {
    /// Reads an instance from its text, and returns it if a rule fails in a way that counts.
    fn find_error(&self, instance: &GeneratedInstance) -> Option<FailingInstance> {
        let has_final_rules = instance.program.first_frozen_size().is_none();
        if has_final_rules && is_faultless(&instance.program) {
            return None;
        }

        self.charge(SETUP_WORK);
        let read = self.read(instance);
        let (program, analysis) = read.program.as_ref()?;
        if is_excluded(program) {
            return None;
        }
        let problem = self.problem.for_instance(program, analysis);
        let failure = match decide(&problem, self.plan, &self.budget, &mut |_| ()) {
            Ok(answer) => {
                self.charge(answer.jobs.iter().map(|job| job.work).sum());
                return None;
            }
            Err(failure) => *failure,
        };

        // The generator only guesses which kinds of values an input is meant to have.
        let is_about_kinds = !matches!(
            failure.error,
            TransitionError::RuntimeError {
                error: RuntimeError::DivisionByZero | RuntimeError::TimerElsewhere,
                ..
            }
        );
        if is_about_kinds && !self.generator.has_usual_values(instance) {
            return None;
        }
        if is_allowed(&read, program, &failure) {
            return None;
        }
        let instance = RefutingCase { text: self.generator.text(instance), read };
        Some(FailingInstance { instance, failure })
    }
}

/// Returns whether the author accepts, with `// allow:`, that this rule fails in some instances.
fn is_allowed(read: &ReadResult, program: &Program, failure: &RuntimeFailure) -> bool {
    let TransitionError::RuntimeError { rule, .. } = failure.error else { return false };
    // Observer rules are numbered separately, and the error does not say which kind it means.
    let mut rules =
        [&program.rules, &program.observers].into_iter().flat_map(|it| it.get(rule.index()));
    rules.any(|rule| rule.can_err && read.sources.allows(codes::FAILS_ELSEWHERE, rule.span))
}
