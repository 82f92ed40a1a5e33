//! Simulates single runs.

use crate::{MARRIAGE, ORDER, budget, closed_lasso};
use dedalus::program::Program;
use machine::{SchedulingPolicy, SimulatedRun, SimulationEnd, finish, run};
use semantics::budget::{Bound, Budget};
use semantics::check_lasso;
use std::collections::BTreeSet;
use support::load::program;

fn model(p: &Program, run: &SimulatedRun) -> Vec<String> {
    let lasso = closed_lasso(run);
    lasso.ultimate_model(p).iter().map(|f| f.show(p)).collect()
}

#[test]
fn fifo_delivers_in_rounds_until_the_run_repeats() {
    let p = program(ORDER);
    let fifo = run(&p, SchedulingPolicy::Fifo, &budget());
    // In each round, `s` takes its step after `c`. So both messages arrive in the same step, and
    // neither is recorded as earlier.
    assert_eq!(fifo.schedule.show(&p), "c ; s{m(#s, a), m(#s, b)} loop: c ; s");
    assert_eq!(model(&p, &fifo), [] as [&str; 0]);
    assert_eq!(fifo.records.len(), 4);
}

#[test]
fn seeds_reach_every_outcome_and_repeat_exactly() {
    let p = program(ORDER);
    let mut models = BTreeSet::new();
    for seed in 0..40 {
        let first = run(&p, SchedulingPolicy::Seeded(seed), &budget());
        assert_eq!(first, run(&p, SchedulingPolicy::Seeded(seed), &budget()));
        assert!(check_lasso(&p, &first.schedule, &budget()).is_ok());
        models.insert(model(&p, &first));
    }
    assert_eq!(models.len(), 3, "{models:?}");
}

#[test]
fn events_are_waited_for() {
    let p = program("nodes a; output got; e(#a)@5; got() :- e(); got()@next :- got();");
    assert_eq!(model(&p, &run(&p, SchedulingPolicy::Fifo, &budget())), ["got(#a)"]);
}

#[test]
fn a_counter_ends_at_the_bound_that_is_hit() {
    let p = program("nodes a; c(0)@next :- start(); start(#a)@1; c(N + 1)@next :- c(N);");
    let bounded = |budget: Budget| run(&p, SchedulingPolicy::Fifo, &budget).end;
    assert_eq!(
        bounded(Budget { max_transitions: 50, ..Budget::default() }),
        SimulationEnd::Stopped(Bound::Transitions)
    );
    assert_eq!(
        bounded(Budget { max_states: 50, ..Budget::default() }),
        SimulationEnd::Stopped(Bound::States)
    );
    let interrupted = Budget::default();
    interrupted.interrupted.store(true, std::sync::atomic::Ordering::Relaxed);
    assert_eq!(bounded(interrupted), SimulationEnd::Stopped(Bound::Interrupt));
    let endless_step = program("nodes a; n(0)@next :- start(); start(#a)@1; n(N + 1) :- n(N);");
    assert_eq!(
        run(&endless_step, SchedulingPolicy::Fifo, &budget()).end,
        SimulationEnd::Stopped(Bound::Facts)
    );
}

#[test]
fn a_fault_ends_the_run_with_its_step() {
    let p = program("nodes a; go(#a, 0)@2; q(8 / N) :- go(N);");
    let faulty = run(&p, SchedulingPolicy::Fifo, &budget());
    assert!(matches!(faulty.end, SimulationEnd::RuntimeError(..)), "{:?}", faulty.end);
    assert_eq!(faulty.records.len(), 1);
}

#[test]
fn given_steps_that_are_impossible_are_skipped() {
    let p = program(MARRIAGE);
    let text = "n1 ; n1{i_do(bride)} ; n1{i_do(bride)} ; n1{i_do(groom)}";
    let given = dedalus::schedule::parse::parse(&p, "given", text).expect("a schedule");
    let run = finish(&p, &given.stem, &budget());
    assert_eq!(run.schedule.show(&p), "n1 ; n1{i_do(#n1, bride)} ; n1{i_do(#n1, groom)} loop: n1");
    assert_eq!(model(&p, &run), ["i_do(#n1, bride)", "i_do(#n1, groom)", "runaway(#n1)"]);
}
