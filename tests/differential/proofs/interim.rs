//! Checks that a limit loses nothing that was known, even if the process has to be ended.

use model::FaultOptions;
use prover::theory::RUNS;
use prover::{ProofLimits, ProofStatus, prove};
use semantics::budget::Budget;
use std::sync::atomic::Ordering;
use support::generators::proof_samples::Sample;
use verify::knowledge::HoldsBy;
use verify::scheduler::{SchedulerContext, decide_in};
use verify::{Goal, GoalStatus, Plan, Problem, ProblemAnswer, Verdict};

/// The first invariant is inductive, whereas the second needs the lemma that both counters are
/// equal.
const COUNTERS: &str = "
    nodes a; never stray, apart; up(#a);
    started() :- up(); keep started;
    stray() :- started(), notin up();
    table left(-> n); table right(-> n); left(0)@1; right(0)@1;
    may tick();
    left(N + 1)@next :- tick(), left(N);
    right(N + 1)@next :- tick(), right(N);
    apart() :- left(1000), right(999);";

/// Interrupts the work as soon as an interim answer says that the first goal holds. Returns that
/// answer and the final one.
fn interrupted(problem: &Problem<'_>, plan: Plan) -> [ProblemAnswer; 2] {
    let budget = Budget { max_states: 20_000, ..Budget::default() };
    let mut interim = None;
    let on_interim = &mut |answer: &ProblemAnswer| {
        if answer.goal_status(Goal::Property(0)).holds() == Some(true) {
            interim.get_or_insert_with(|| answer.clone());
            budget.interrupted.store(true, Ordering::Relaxed);
        }
    };

    let watch = &mut |_| ();
    let context =
        SchedulerContext { on_interim: Some(on_interim), ..SchedulerContext::new(&budget, watch) };
    let (last, _) = decide_in(problem, plan, context).expect("no runtime error");
    [interim.expect("an interim answer"), last]
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_interrupted_proof_keeps_its_proved_goals_and_its_failed_obligation() {
    let sample = Sample::read(COUNTERS.to_string(), Default::default()).expect("a program");
    let problem = Problem::new(&sample.program, &sample.analysis).for_any_inputs();
    for answer in interrupted(&problem, Plan::PROVE) {
        assert_eq!(answer.verdict, Verdict::Inconclusive);
        assert!(matches!(
            answer.goal_status(Goal::Property(0)),
            GoalStatus::Holds(HoldsBy::Theorem(_))
        ));

        let finding = answer.known.finding(Goal::Property(1));
        assert!(
            matches!(finding, Some(ProofStatus::Open(Some(story))) if story.obligation.is_some()),
            "{finding:?}"
        );
    }
}

/// Catch-up allows no faults, so only quiescence can say what is missing.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_first_attempt_has_an_obstacle_to_show_if_messages_can_be_lost() {
    let text = "nodes a, b; keep got; output got; item(#a, x)@1; got(#b, X)@async :- item(X);";
    let faults = FaultOptions { omissions: 1, ..FaultOptions::default() };
    let sample = Sample::read(text.to_string(), faults).expect("a program");

    let report = prove(super::task(&sample, RUNS), ProofLimits::FIRST, &Budget::default());
    let outcome = report.outcome;
    assert!(
        matches!(&outcome, Some(ProofStatus::Open(Some(story))) if story.obligation.is_some()),
        "{outcome:?}"
    );
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn an_interrupted_check_keeps_its_decided_goals() {
    let text = COUNTERS.replace("never stray, apart;", "reachable started; never apart;");
    let sample = Sample::read(text, Default::default()).expect("a program");
    for answer in interrupted(&Problem::new(&sample.program, &sample.analysis), Plan::CHECK) {
        assert_eq!(answer.verdict, Verdict::Inconclusive);
        assert_eq!(answer.goal_status(Goal::Property(0)).holds(), Some(true));
        assert_eq!(answer.goal_status(Goal::Property(1)), GoalStatus::Open);
    }
}
