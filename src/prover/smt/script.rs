//! Asks Z3 whether scripts in SMT-LIB are satisfiable.
//!
//! Each thread has one solver, which is reset between questions. Z3 counts its work, and stops at a
//! maximum count. So an answer does not depend on the speed of the machine, unless the deadline of
//! the budget passes. Only `sat` and `unsat` are answers. Everything else is unknown.

use semantics::budget::Budget;
use std::time::{Duration, Instant};
use z3::{Params, SatResult, Solver};

/// The default for the maximum work for one question, in Z3's unit (`rlimit`). It corresponds to a
/// few seconds.
pub const WORK: u32 = 20_000_000;

/// The maximum time for one question.
const LONGEST: Duration = Duration::from_secs(20);

thread_local! {
    static SOLVER: Solver = Solver::new();
}

/// The answer of Z3 to a script.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The assertions are unsatisfiable.
    Unsatisfiable,
    /// The assertions are satisfiable. The text is a model from Z3.
    Satisfiable(String),
    /// There is no answer. The text is the reason.
    Unknown(String),
}

/// Returns the limits for one question, or `None` if the budget is used up.
pub(super) fn limits(work: u32, budget: &Budget) -> Option<Params> {
    budget.check().ok()?;
    let left = budget.deadline.map_or(LONGEST, |deadline| {
        deadline.saturating_duration_since(Instant::now()).min(LONGEST)
    });
    let mut params = Params::new();
    params.set_u32("random_seed", 0);
    // Otherwise, Z3 handles Ctrl-C itself, which ends one question instead of the command.
    params.set_bool("ctrl_c", false);
    params.set_u32("rlimit", work);
    params.set_u32("timeout", u32::try_from(left.as_millis()).unwrap_or(u32::MAX).max(1));
    Some(params)
}

/// Asks whether a script is satisfiable. The script must consist of declarations and `assertions`
/// assertions. Z3 stops after the amount of work given by `work`.
///
/// # Panics
/// Panics if Z3 cannot read the whole script. This is an internal error, because scripts are
/// generated.
pub fn satisfiable(script: &str, assertions: usize, work: u32, budget: &Budget) -> Answer {
    try_satisfiable(script, assertions, work, budget)
        .expect("internal error: Z3 cannot read a script")
}

/// Like [`satisfiable`], for a script that comes from a user. Returns `None` if Z3 cannot read all
/// its assertions.
pub fn try_satisfiable(
    script: &str,
    assertions: usize,
    work: u32,
    budget: &Budget,
) -> Option<Answer> {
    let Some(params) = limits(work, budget) else {
        return Some(Answer::Unknown("a bound was hit".to_string()));
    };
    SOLVER.with(|solver| {
        solver.reset();
        solver.set_params(&params);
        solver.from_string(script);
        (solver.get_assertions().len() == assertions).then_some(())?;
        let answer = match solver.check() {
            SatResult::Unsat => Answer::Unsatisfiable,
            SatResult::Sat => Answer::Satisfiable(
                solver.get_model().map(|model| model.to_string()).unwrap_or_default(),
            ),
            SatResult::Unknown => Answer::Unknown(
                solver.get_reason_unknown().unwrap_or_else(|| "unknown".to_string()),
            ),
        };
        solver.reset();
        Some(answer)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = "(declare-sort V 0)(declare-fun le (V V) Bool)
        (assert (forall ((x V) (y V)) (or (le x y) (le y x))))";

    #[test]
    fn questions_do_not_see_each_other() {
        let budget = Budget::default();
        let not = format!("{ORDER}(declare-const a V)(assert (not (le a a)))");
        assert_eq!(satisfiable(&not, 2, WORK, &budget), Answer::Unsatisfiable);
        assert!(matches!(satisfiable(ORDER, 1, WORK, &budget), Answer::Satisfiable(_)));
        assert_eq!(satisfiable(&not, 2, WORK, &budget), Answer::Unsatisfiable);
    }

    #[test]
    fn what_takes_too_long_is_unknown() {
        let hard = "(declare-const x Int)(declare-const y Int)(declare-const z Int)
            (assert (and (> x 1) (> y 1) (> z 1) (= (+ (* x x x) (* y y y)) (* z z z))))";
        let budget = Budget {
            deadline: Some(Instant::now() + Duration::from_millis(300)),
            ..Budget::default()
        };
        let start = Instant::now();
        assert!(matches!(satisfiable(hard, 1, WORK, &budget), Answer::Unknown(_)));
        assert!(start.elapsed() < Duration::from_secs(10));
        assert!(
            matches!(satisfiable(hard, 1, WORK, &budget), Answer::Unknown(_)),
            "after the deadline"
        );
    }

    #[test]
    #[should_panic(expected = "internal error: Z3 cannot read")]
    fn a_script_with_a_mistake_is_no_answer() {
        satisfiable("(assert (undeclared))", 1, WORK, &Budget::default());
    }
}
