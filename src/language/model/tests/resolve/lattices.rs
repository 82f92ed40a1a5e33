//! Errors in declared types and functions, and in the use of columns that merge.

use super::reading::{diagnostics, findings};

#[test]
fn a_type_needs_a_join() {
    assert_eq!(
        findings("nodes n; lattice pair = (A, B);\nlattice r(P: pair); r(#n, (1, 2));"),
        [("E1706", 1)]
    );
    assert_eq!(
        findings("nodes n; lattice pair = (A: max, B: max);\nlattice r(P: pair); r(#n, (1, 2));"),
        []
    );
}

/// Both joins look correct, but violate a law. The second one is that of a published key-value
/// store.
#[test]
fn a_join_has_the_laws_of_a_lattice() {
    let ties = "nodes r; lattice stamped = (T, V);
        join stamped((T, V), (U, W)) = (U, W) :- U >= T;
        join stamped((T, V), (U, W)) = (T, V);
        lattice last(P: stamped); put(#r, 1, x)@1; last((T, V)) :- put(T, V);";
    let pairs = "nodes r; lattice clocked = (Clock: map<max>, Values: set);
        join clocked((C, V), (D, W)) = (C, V) :- C >= D, C != D;
        join clocked((C, V), (D, W)) = (D, W) :- D >= C, C != D;
        join clocked((C, V), (D, W)) = (C | D, V | W);
        lattice store(P: clocked); put(#r, {x: 1}, a)@1; store((C, {V})) :- put(C, V);";
    for (text, law) in [(ties, "commutative"), (pairs, "associative")] {
        let found = diagnostics(text);
        assert!(
            found.iter().any(|one| one.code.0 == "E1707" && one.message.contains(law)),
            "{found:#?}"
        );
    }
}

#[test]
fn a_declared_join_has_no_proof() {
    let newest = "nodes r; lattice newest = (Time, Values: set);
        join newest((T, V), (U, W)) = (T, V) :- T > U;
        join newest((T, V), (U, W)) = (U, W) :- U > T;
        join newest((T, V), (T, W)) = (T, V | W);
        lattice last(P: newest); put(#r, 1, x)@1; last((T, {V})) :- put(T, V);";
    assert_eq!(findings(newest).iter().map(|one| one.0).collect::<Vec<_>>(), ["W1703"]);
}

#[test]
fn constants_and_numbers_need_the_right_type() {
    let with = |rule: &str| {
        let declared =
            "nodes n; lattice on(V: bool); lattice all(V: set); lattice most(V: max); e(#n, 1);";
        findings(&format!(
            "{declared} on(true) :- e(_); all({{X}}) :- e(X); most(X) :- e(X);\n{rule}"
        ))
    };
    assert_eq!(with("ok() :- on(true);"), []);
    assert_eq!(with("ok() :- most(1);"), [("E1702", 2)]);
    assert_eq!(with("all(count<X>) :- e(X);"), [("E1703", 2)]);
    assert_eq!(with("most(count<X>) :- e(X);"), []);
}

#[test]
fn joins_and_functions_do_not_use_themselves() {
    let with =
        |declared: &str| findings(&format!("nodes n; lattice s(S: o); e(#n, 1); {declared}"));
    let joined = "lattice o = (T, V: set);\njoin o(A, B) = A | B; s((X, {X})) :- e(X);";
    assert_eq!(with(joined), [("E1705", 2)]);
    let called =
        "lattice o = x < y;\nfunction h(N) = g(N); function g(N) = h(N); s(x) :- e(X), h(X) > 0;";
    assert_eq!(with(called), [("E1705", 2)]);
}

#[test]
fn each_value_of_an_order_counts() {
    let with = |order: &str| {
        findings(&format!("nodes n; lattice s(S: o); s(#n, x);\nlattice o = {order};"))
    };
    assert_eq!(with("x < z, y < z, w"), [("E1707", 2)]);
    assert_eq!(with("x, y"), [("E1707", 2)]);
    assert_eq!(with("x"), []);
}

#[test]
fn a_growing_value_can_be_that_of_a_version() {
    let declared = "nodes n; lattice s(S: set); lattice d(D: dom<max, set>); lattice low(N: min); lattice top(N: max);";
    let with = |rule: &str| {
        findings(&format!("{declared} e(#n, 1); s({{X}}) :- e(X); top(X) :- e(X);\n{rule}"))
    };
    assert_eq!(with("d({1: S}) :- s(S);"), []);
    assert_eq!(with("low(N) :- top(N);"), [("E1703", 2)]);
}
