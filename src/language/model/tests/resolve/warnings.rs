//! Warnings about messages, static facts and counts, and the limits on types and functions.

use super::reading::findings;

fn codes(text: &str) -> Vec<&'static str> {
    findings(text).into_iter().map(|(code, _)| code).collect()
}

#[test]
fn a_rule_needs_facts_that_fit_at_its_node() {
    for (rules, expected) in [
        ("once m(#b)@async :- go(); keep m; p() :- m(#a);", &["W0707"][..]),
        ("m(#b, yes)@async :- go(); p() :- m(no);", &["W0707"]),
        ("m(#b, x, y)@async :- go(); p() :- m(X, Y), m(Y, X);", &["W0707"]),
        ("m(#b, 1)@async :- go(); p() :- m(X), X == 2;", &["W0707"]),
        ("m(#b)@async :- go(); may 1 p() :- m();", &["W0707"]),
        // Only the cause is reported.
        ("m(#b, 1)@async :- go(); p() :- m(2); q() :- p();", &["W0707"]),
        // Other instances have other inputs.
        ("m(#N)@async :- go(), peer(N); p() :- m(#a);", &[]),
        ("p() :- peer(a);", &[]),
        ("s(#a, ?v)@1 :- node(a); s(0)@next :- s(_); p() :- s(7);", &[]),
        ("m(#N)@async :- go(), node(N); p() :- m(#a);", &[]),
        ("m(#b, 0)@async :- go(); m(X + 1)@next :- m(X), X < 3; p() :- m(2);", &[]),
    ] {
        let text = format!("nodes a, b; go(#a)@1; peer(#a, b); {rules}");
        assert_eq!(codes(&text), expected, "{rules}");
    }
}

#[test]
fn a_static_fact_is_no_state() {
    for (rules, expected) in [
        ("table t(k -> v); t(#a, 1, 2); delete t(K)@next :- go(K);", &["W0510"][..]),
        ("c(#a, 0); c(N + 1)@next :- c(N), go(_);", &["W0510"]),
        ("c(#a, 0); keep c; c(N + 1)@next :- c(N), go(_);", &[]),
        ("c(#a, 0); c(N + 1)@next :- c(N), N < 7;", &[]),
        ("c(#a, 0); c(N)@next :- go(N);", &[]),
    ] {
        assert_eq!(codes(&format!("nodes a; go(#a, 1)@1; {rules}")), expected, "{rules}");
    }
}

#[test]
fn no_count_is_zero() {
    for (rules, expected) in [
        ("n(count<X>) :- go(X); idle() :- n(0);", &["W0707"][..]),
        ("n(count<X>) :- go(X); idle() :- n(N), N < 1;", &["W0707"]),
        ("n(sum<X>) :- p(X); p(N + 1)@next :- n(N); finally p;", &["W0707"]),
        ("n(count<X>) :- go(X); n(0) :- notin go(_); idle() :- n(0);", &[]),
        ("n(count<X>) :- go(X); few() :- n(N), N < 2;", &[]),
    ] {
        assert_eq!(codes(&format!("nodes a; go(#a, 1)@1; {rules}")), expected, "{rules}");
    }
}

#[test]
fn sets_can_come_from_tuples_and_functions() {
    assert_eq!(codes("p(#a, (1, (2, {3}))); q(size(S)) :- p((_, (_, S)));"), [""; 0]);
    assert_eq!(codes("function one(X) = {X}; p(#a, 1); q(Y) :- p(X), Y in one(X);"), [""; 0]);
    assert_eq!(codes("lattice t = (A: bool, B: max); lattice p(V: t); q(#a);"), [""; 0]);
}

#[test]
fn large_declarations_are_one_error() {
    let chain = |first: &str, length: usize, next: &str| {
        let line = |at: usize| {
            next.replace("THIS", &at.to_string()).replace("LAST", &(at - 1).to_string())
        };
        codes(&(1..length).map(line).fold(format!("p(#a); {first}"), |text, line| text + &line))
    };
    let (types, functions) = ("lattice t0 = (A: max, B: max);", "function f0(X) = X;");
    assert_eq!(chain(types, 60, "lattice tTHIS = (A: dom<tLAST, tLAST>, B: max);"), ["E1710"]);
    assert_eq!(chain(functions, 60, "function fTHIS(X) = fLAST(X) + fLAST(X);"), ["E1710"]);
    assert_eq!(chain(functions, 2_000, "function fTHIS(X) = fLAST(X);"), ["E1710"]);
    assert_eq!(chain(functions, 60, "function fTHIS(X) = Y + Y :- Y == fLAST(X);"), [""; 0]);
}

#[test]
fn a_map_has_no_entries_to_match() {
    for (rules, expected) in [
        ("p(K) :- M == {R: C for go(R, C)}, (K, 1) in M;", &["W0216"][..]),
        (
            "m({R: C}) :- go(R, C); lattice m(M: map<max>); p(K) :- exact m(M), (K, 1) in M;",
            &["W0216"],
        ),
        ("p(K) :- M == {R: C for go(R, C)}, K in M, at(M, K) == 1;", &[]),
        ("p(K) :- M == {(R, C): 0 for go(R, C)}, (K, 1) in M;", &[]),
        ("id((R, C)) :- go(R, C); p(K) :- id(I), (K, 1) in {I: 0};", &[]),
        ("p(K) :- S == {(R, C) for go(R, C)}, (K, 1) in S;", &[]),
    ] {
        assert_eq!(codes(&format!("nodes a; go(#a, x, 1)@1; {rules}")), expected, "{rules}");
    }
}
