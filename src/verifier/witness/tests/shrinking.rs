//! Shortens runs without losing what they show.

use crate::{MARRIAGE, ORDER, budget, fact, schedule};
use semantics::simulate::Simulator;
use support::load::program;
use witness::shrink::{ScheduleClaim, shrink_schedule};

#[test]
fn unnecessary_steps_are_removed() {
    let p = program(MARRIAGE);
    let claim = |holds| ScheduleClaim::Lasso { fact: fact(&p, "runaway(#n1)"), holds };
    let long =
        "n1 ; n1 ; n1{i_do(bride)} ; n1 ; n1 ; n1{i_do(groom)} ; n1 loop: n1 ; n1 ; n1 ; n1 ; n1";
    let short =
        shrink_schedule(&Simulator::default(), &p, &schedule(&p, long), &claim(true), &budget());
    assert_eq!(short.show(&p), "n1 ; n1{i_do(#n1, bride)} ; n1{i_do(#n1, groom)} loop: n1");
    // A schedule that does not show the claim stays unchanged.
    let other = schedule(&p, long);
    assert_eq!(shrink_schedule(&Simulator::default(), &p, &other, &claim(false), &budget()), other);
}

#[test]
fn unnecessary_copies_are_removed() {
    let p = program("nodes s; output o; on(#s); f(#S)@async :- on(#S); o() :- f();");
    let claim = ScheduleClaim::Lasso { fact: fact(&p, "o(#s)"), holds: true };
    let long = "s ; s{f} ; s ; s ; s loop: s{f, f} ; s{f} ; s{f} ; s{f}".replace("f", "f(#s)");
    assert!(
        !claim.is_shown_by(&mut semantics::Simulation::new(&p, &budget()), &schedule(&p, &long))
    );
    let long = long.replace("{f(#s), f(#s)}", "{f(#s)}");
    let short = shrink_schedule(&Simulator::default(), &p, &schedule(&p, &long), &claim, &budget());
    assert_eq!(short.show(&p), "s loop: s{f(#s)}");
}

#[test]
fn violations_shrink_too() {
    let p = program(&ORDER.replace("output before;", "never bad; bad() :- before(b, a);"));
    let claim = ScheduleClaim::Violation(p.properties[0]);
    let long = "s ; c ; s ; c ; s{m(b)} ; s ; c ; s{m(a)}";
    let short = shrink_schedule(&Simulator::default(), &p, &schedule(&p, long), &claim, &budget());
    assert_eq!(short.show(&p), "c ; s{m(#s, b)}");
}
