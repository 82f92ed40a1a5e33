//! Asks Z3 whether scripts in SMT-LIB are satisfiable.
//!
//! Each thread has one solver, which is reset between queries. Z3 stops after a fixed amount of
//! [work](super), so an answer depends on the speed of the machine only if time runs out first.

pub use crate::answer::ScriptAnswer;
use semantics::budget::Budget;
use std::time::{Duration, Instant};
use z3::{Params, SatResult, Solver};

/// The default work limit of a query, in Z3's unit (`rlimit`). It corresponds to a few seconds.
pub const DEFAULT_WORK_LIMIT: u32 = 20_000_000;

const MAX_QUERY_TIME: Duration = Duration::from_secs(20);

/// Z3 stops this long after the deadline. If it stopped a moment before, the budget would not be
/// used up yet, and the answer would blame the solver instead of `--timeout`.
const DEADLINE_MARGIN: Duration = Duration::from_millis(5);

thread_local! {
    static SOLVER: Solver = Solver::new();
}

/// Returns the settings of Z3 that are the same for all queries.
pub(super) fn fixed_params() -> Params {
    let mut params = Params::new();
    params.set_u32("random_seed", 0);
    // Otherwise, Z3 handles Ctrl-C itself, which ends one query instead of the command.
    params.set_bool("ctrl_c", false);
    params
}

/// Returns the time for one query in milliseconds, or `None` if the budget is used up.
pub(super) fn query_timeout(budget: &Budget) -> Option<u32> {
    budget.check().ok()?;
    let timeout = match budget.deadline {
        Some(deadline) => deadline.saturating_duration_since(Instant::now()) + DEADLINE_MARGIN,
        None => MAX_QUERY_TIME,
    };
    u32::try_from(timeout.min(MAX_QUERY_TIME).as_millis()).ok()
}

/// Returns Z3's settings for one query, or `None` if the budget is used up.
fn query_params(work: u32, budget: &Budget) -> Option<Params> {
    let mut params = fixed_params();
    params.set_u32("rlimit", work);
    params.set_u32("timeout", query_timeout(budget)?);
    Some(params)
}

/// Decides whether a script is satisfiable, within `work` units of work.
///
/// The script must consist of declarations and assertions. `assertions` is the number of the
/// latter, by which we notice if Z3 has failed to parse one.
///
/// # Panics
/// Panics if Z3 cannot read the whole script. This is an internal error, because scripts are
/// generated.
pub fn satisfiable(script: &str, assertions: usize, work: u32, budget: &Budget) -> ScriptAnswer {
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
) -> Option<ScriptAnswer> {
    let Some(params) = query_params(work, budget) else {
        return Some(ScriptAnswer::Unknown("a bound was hit".to_string()));
    };
    SOLVER.with(|solver| {
        solver.reset();
        solver.set_params(&params);
        solver.from_string(script);
        if solver.get_assertions().len() != assertions {
            return None;
        }

        let answer = match solver.check() {
            SatResult::Unsat => ScriptAnswer::Unsatisfiable,
            SatResult::Sat => ScriptAnswer::Satisfiable(
                solver.get_model().map(|model| model.to_string()).unwrap_or_default(),
            ),
            SatResult::Unknown => ScriptAnswer::Unknown(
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
    fn queries_do_not_see_each_other() {
        let budget = Budget::default();
        let irreflexive = format!("{ORDER}(declare-const a V)(assert (not (le a a)))");
        assert_eq!(
            satisfiable(&irreflexive, 2, DEFAULT_WORK_LIMIT, &budget),
            ScriptAnswer::Unsatisfiable
        );
        assert!(matches!(
            satisfiable(ORDER, 1, DEFAULT_WORK_LIMIT, &budget),
            ScriptAnswer::Satisfiable(_)
        ));
        assert_eq!(
            satisfiable(&irreflexive, 2, DEFAULT_WORK_LIMIT, &budget),
            ScriptAnswer::Unsatisfiable
        );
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
        assert!(matches!(
            satisfiable(hard, 1, DEFAULT_WORK_LIMIT, &budget),
            ScriptAnswer::Unknown(_)
        ));
        assert!(start.elapsed() < Duration::from_secs(10));
        assert!(
            matches!(satisfiable(hard, 1, DEFAULT_WORK_LIMIT, &budget), ScriptAnswer::Unknown(_)),
            "after the deadline"
        );
    }

    #[test]
    #[should_panic(expected = "internal error: Z3 cannot read")]
    fn a_script_with_a_mistake_is_no_answer() {
        satisfiable("(assert (undeclared))", 1, DEFAULT_WORK_LIMIT, &Budget::default());
    }
}
