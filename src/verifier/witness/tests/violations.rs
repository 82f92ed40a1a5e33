//! Replays runs that claim to violate a property.

use crate::{budget, schedule};
use dedalus::program::{Program, Property};
use semantics::replay::{ClaimError, LassoError};
use semantics::violation::{Violation, check_violation};
use support::load::program;

fn replay_violation(
    program: &Program,
    text: &str,
    property: &Property,
) -> Result<Violation, ClaimError> {
    check_violation(program, &schedule(program, text), property, &budget())
}

#[test]
fn a_never_relation_is_violated_in_the_last_step() {
    let p = program(
        "nodes c, s; never bad; go(#c, s, a)@1; go(#c, s, b)@1; m(#S, X)@async :- go(#C, S, X);
         bad() :- m(a), m(b);",
    );
    let bad = &p.properties[0];
    let together = schedule(&p, "c ; s{m(#s, a), m(#s, b)}");
    assert_eq!(check_violation(&p, &together, bad, &budget()).unwrap().facts, ["bad(#s)"]);
    for text in ["c ; s{m(#s, a)} ; s{m(#s, b)}", "c ; s{m(#s, a), m(#s, b)} ; s", "c", ""] {
        let error = replay_violation(&p, text, bad).unwrap_err();
        assert_eq!(error, ClaimError::NotViolated(*bad), "{text}");
    }
    let impossible = replay_violation(&p, "s{m(#s, a)}", bad).unwrap_err();
    assert_eq!(impossible.impossible().map(|step| step.index), Some(0));
    let endless = replay_violation(&p, "c loop: s", bad).unwrap_err();
    assert_eq!(endless, ClaimError::NotFinite);
}

#[test]
fn an_observer_relation_is_violated_in_the_last_snapshot() {
    let p = program(
        "nodes a, b; never both; tick(a, 1)@1; tick(b, 1)@2; holds(X) :- tick(X, 1);
         both(X, Y) :- holds(X), holds(Y), X < Y;",
    );
    let both = &p.properties[0];
    assert!(p.is_observer(both.relation));
    // `a` has its tick in its first step, and `b` in its second. A snapshot contains both ticks
    // only if `a` has taken no further step.
    let seen = replay_violation(&p, "b ; a ; b", both).unwrap();
    assert_eq!(seen.facts, ["both(a, b)"]);
    let missed = replay_violation(&p, "b ; a ; a ; b", both).unwrap_err();
    assert_eq!(missed, ClaimError::NotViolated(*both));
}

#[test]
fn there_is_no_snapshot_before_the_first_step_of_each_node() {
    let p = program(
        "nodes a, b; never alone; up(#a); up(#b); alone(#X) :- up(#X), node(Y), X != Y, notin up(#Y);",
    );
    let alone = replay_violation(&p, "a", &p.properties[0]).unwrap_err();
    assert_eq!(alone, ClaimError::NotViolated(p.properties[0]));
}

#[test]
fn a_fair_run_violates_what_must_hold_finally() {
    let p = program(
        "nodes a, b; finally done; finally never twice; go(#a)@1; m(#b)@async :- go(#a); n(#b)@async :- go(#a);
         first()@next :- m(), notin first(); first()@next :- first(); done() :- first(), n();
         twice(#X) :- first(#X), node(Y), up(#Y); up(#a);",
    );
    let [done, twice] = [&p.properties[0], &p.properties[1]];
    let run = schedule(&p, "a ; b{m(#b), n(#b)} loop: a ; b");
    let missing = check_violation(&p, &run, done, &budget()).unwrap();
    assert_eq!((missing.facts.len(), missing.stem, missing.at), (0, 2, 2));
    let seen = check_violation(&p, &run, twice, &budget()).unwrap();
    assert_eq!((seen.facts, seen.stem, seen.at), (vec!["twice(#b)".to_string()], 2, 2));
    // The first pass starts while the snapshot still shows `done`, so the violation belongs to the
    // second.
    let late = replay_violation(&p, "a ; b{m(#b)} ; b{n(#b)} loop: a ; b", done).unwrap();
    assert_eq!((late.facts.len(), late.stem, late.at), (0, 5, 5));
    let finite = replay_violation(&p, "a ; b{m(#b)}", done).unwrap_err();
    assert_eq!(finite, ClaimError::Lasso(LassoError::NoLoop));
    let unfair = replay_violation(&p, "a loop: a ; b", done).unwrap_err();
    assert!(matches!(unfair, ClaimError::Lasso(LassoError::MessageStarved(_))), "{unfair:?}");
}
