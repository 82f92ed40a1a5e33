//! Tests the race that `check` names in a diffluent answer.

use questions::check::race::first_race;
use questions::check::view::race::describe;
use semantics::budget::Budget;
use support::load::Source;
use support::repository::root;
use verify::read::Model;
use verify::{Plan, Problem, Verdict, decide};

/// Returns the literal and the messages of the race in a diffluent program.
fn race(source: Source) -> Option<String> {
    let model = source.read().into_model();
    let Model { sources, program, analysis } = model.expect("a valid program");
    let budget = Budget::default();
    let problem = Problem::new(&program, &analysis);
    let answer = decide(&problem, Plan::CHECK.without_proofs(), &budget, &mut |_| ())
        .expect("no rule fails");
    assert_eq!(answer.verdict, Verdict::Diffluent);

    let race = first_race(&program, &analysis, &answer, &budget)?;
    Some(format!("{}: {}", sources.text(race.span), describe(&program, &race)))
}

fn race_in_corpus(name: &str) -> Option<String> {
    race(Source::file(root().join(format!("tests/corpus/{name}.ded"))))
}

#[test]
fn negations_aggregates_and_joins_have_races() {
    for (name, expected) in [
        (
            "papers/marriage",
            "i_do(groom): at n1, i_do(#n1, groom) from n1 races with i_do(#n1, bride) from n1",
        ),
        (
            "papers/gc-freed",
            "live(X): at n1, refers(#n1, r, x) from m1 races with addr(#n1, x) from m1",
        ),
        (
            "cart/destructive",
            "remove(I): at s, remove(#s, pen) from c races with add(#s, pen) from c",
        ),
        ("papers/join-unguarded", "q(): at n1, q(#n1) from n1 races with r(#n1) from n1"),
        (
            "counting/exact",
            "vote(M, yes): at chair, vote(#chair, o, yes) from o races with vote(#chair, m, yes) from m, \
             vote(#chair, n, yes) from n",
        ),
    ] {
        assert_eq!(race_in_corpus(name).as_deref(), Some(expected), "{name}");
    }
}

/// `notin late` only passes on what another rule decides. No delivery changes what it reads.
#[test]
fn a_literal_that_passes_on_what_was_decided_is_no_race() {
    let text = "output calm; nodes a; go(#a, x)@1; go(#a, y)@1; m(#a, X)@async :- go(X); m(X)@next :- m(X);
        calm() :- end(), notin late(); late() :- m(x), notin m(y); late()@next :- late(); end() :- m(x), m(y);";
    let found = race(Source::text(text));
    assert_eq!(found.as_deref(), Some("m(y): at a, m(#a, y) from a races with m(#a, x) from a"));
}

#[test]
fn diffluence_without_a_point_of_order_has_no_race() {
    assert_eq!(race_in_corpus("papers/pingpong"), None);
}
