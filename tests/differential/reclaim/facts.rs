//! Programs whose rewrite was once wrong for other facts than their own. The rules must be right
//! for all facts that keep the declared promises.

use super::reclaimed;
use dedalus::program::Program;
use edelweiss::question::{MessageFaults, ReclaimOptions, recheck};
use questions::equiv::question::OutcomeComparison;
use semantics::budget::Budget;
use support::load::Source;

/// What is special about each program, its rules and declarations, its own facts, and other facts.
const PROGRAMS: [(&str, &str, &str, &str); 19] = [
    (
        "a location that only a left-out atom names",
        "nodes a, b; output shown; event put, blink, hide; log(X)@next :- log(X); log(X) :- put(X);
         gone(X, N)@next :- gone(X, N); gone(X, N) :- hide(X, N);
         shown(X) :- log(X), blink(#N, X), notin gone(X, N); shown(X)@next :- shown(X);",
        "put(#a, 1)@1; blink(#a, 1)@3; hide(#a, 1, a)@1;",
        "put(#a, 1)@1; blink(#a, 1)@3; hide(#a, 1, b)@1;",
    ),
    (
        "a seal about one group",
        "nodes a; output shown; event put, join, close; log(I, E)@next :- log(I, E);
         log(I, E) :- put(I, E); member(E, N)@next :- member(E, N); member(E, N) :- join(E, N);
         closed(X)@next :- closed(X); closed(X) :- close(X); seal member(1, _) :- closed(_);
         shown(I, N) :- log(I, E), member(E, N); shown(I, N)@next :- shown(I, N);",
        "put(#a, 1, 2)@1; join(#a, 2, 7)@1; close(#a, 1)@1;",
        "put(#a, 1, 2)@1; join(#a, 2, 7)@3; close(#a, 1)@1;",
    ),
    (
        "a variable with the name of the location",
        "nodes a, b; output shown; event put, hide; log(#L, X)@next :- log(#L, X);
         log(#L, X) :- put(#L, X); gone(X)@next :- gone(X); gone(X) :- hide(X);
         shown(#N, L) :- log(#N, L), notin gone(#N, L);",
        "put(#a, 1)@1; hide(#a, 1)@4;",
        "put(#a, 1)@1;",
    ),
    (
        "two uses that differ in the location",
        "nodes a, b; output one, two; event put, hide; b(a); b(b); log(X)@next :- log(X);
         log(X) :- put(X); gone(X, N)@next :- gone(X, N); gone(X, N) :- hide(X, N);
         one(#N, X) :- log(#N, X), b(N), notin gone(X, N);
         two(#N, X, K) :- log(#N, X), b(K), notin gone(X, K);",
        "put(#a, 1)@1; hide(#a, 1, b)@2;",
        "put(#a, 1)@1; hide(#a, 1, a)@2;",
    ),
    (
        "two uses that differ in an expression",
        "nodes a; output one, two; event put, hide; log(X, Y)@next :- log(X, Y); log(X, Y) :- put(X, Y);
         gone(X)@next :- gone(X); gone(X) :- hide(X); one(X, Y) :- log(X, Y), notin gone(X + 1);
         two(X, Y) :- log(Y, X), notin gone(X + 1);",
        "put(#a, 1, 5)@1; hide(#a, 9)@2;",
        "put(#a, 1, 5)@1; hide(#a, 2)@2;",
    ),
    (
        "a message with its columns in another order",
        "nodes a, b; output got, shown; event put, hide; peer(#a, b); key log(I, J, _);
         log(I, J, V)@next :- log(I, J, V); log(I, J, V) :- put(I, J, V); gone(I, J)@next :- gone(I, J);
         gone(I, J) :- hide(I, J); msg(#N, J, I, V)@async :- log(I, J, V), peer(N);
         got(J, I, V) :- msg(J, I, V); got(J, I, V)@next :- got(J, I, V);
         shown(I, J) :- log(I, J, _), notin gone(I, J);",
        "put(#a, 1, 2, x)@1; hide(#a, 1, 2)@6;",
        "put(#a, 1, 2, x)@1; put(#a, 2, 1, y)@3; hide(#a,1,2)@1; hide(#a,2,1)@1;",
    ),
    (
        "ranges where the location is named N",
        "nodes a; output value; event put, hide; key ins(I, _); ins(#M, I, V)@next :- ins(#M, I, V);
         ins(#N, I, V) :- put(#N, I, V); del(#M, I)@next :- del(#M, I); del(#M, I) :- hide(#M, I);
         value(#M, I, V) :- ins(#M, I, V), notin del(#M, I);",
        "put(#a, 1, x)@1; hide(#a, 1)@2;",
        "put(#a, 1, x)@1; hide(#a, 1)@2; put(#a, 1, x)@9;",
    ),
    (
        "`_` where the location is named X2",
        "nodes a; output value; event put, hide; ins(#L, I)@next :- ins(#L, I); ins(#L, I) :- put(#L, I);
         del(#L, I, J)@next :- del(#L, I, J); del(#L, I, J) :- hide(#L, I, J);
         value(#X2, I) :- ins(#X2, I), notin del(#X2, I, _);",
        "put(#a, 1)@1; hide(#a, 1, a)@1;",
        "put(#a, 1)@5; hide(#a, 1, 7)@1;",
    ),
    (
        "a comparison that another atom guards",
        "nodes a; output shown; event put, hide, fine; log(I, J)@next :- log(I, J);
         log(I, J) :- put(I, J); gone(I)@next :- gone(I); gone(I) :- hide(I);
         shown(I) :- log(I, J), fine(J), 10 / J > 1, notin gone(I);",
        "put(#a, 1, 2)@1; hide(#a, 1)@4; fine(#a, 2)@1;",
        "put(#a, 1, 0)@1; hide(#a, 1)@4; fine(#a, 2)@1;",
    ),
    (
        "a message with a column twice",
        "nodes a, b; output got, shown; event put, hide; peer(#a, b); key log(I, _);
         log(I, V)@next :- log(I, V); log(I, V) :- put(I, V); gone(I)@next :- gone(I);
         gone(I) :- hide(I); msg(#N, I, I, V)@async :- log(I, V), peer(N); got(J, I, V) :- msg(J, I, V);
         got(J, I, V)@next :- got(J, I, V); shown(I) :- log(I, _), notin gone(I);",
        "put(#a, 1, x)@1; hide(#a, 1)@6;",
        "put(#a, 1, x)@1; hide(#a, 1)@6;",
    ),
    (
        "a seal about one node",
        "nodes a, b; output shown; event put, join, close; log(I, E)@next :- log(I, E);
         log(I, E) :- put(I, E); member(E, N)@next :- member(E, N); member(E, N) :- join(E, N);
         closed(X)@next :- closed(X); closed(X) :- close(X); seal member(#a, E, _) :- closed(#a, E);
         shown(I, N) :- log(I, E), member(E, N); shown(I, N)@next :- shown(I, N);",
        "put(#a, 1, 2)@1; join(#a, 2, 7)@1; close(#a, 2)@1;",
        "put(#b, 1, 2)@1; join(#b, 2, 7)@3; close(#b, 2)@1;",
    ),
    (
        "a seal with a column twice",
        "nodes a, b; output shown; event put, join, close; log(I, E)@next :- log(I, E);
         log(I, E) :- put(I, E); member(E, N)@next :- member(E, N); member(E, N) :- join(E, N);
         closed(X)@next :- closed(X); closed(X) :- close(X); seal member(E, E) :- closed(E);
         shown(I, N) :- log(I, E), member(E, N); shown(I, N)@next :- shown(I, N);",
        "put(#a, 1, 2)@1; join(#a, 2, 7)@1; close(#a, 2)@1;",
        "put(#a, 1, 2)@1; join(#a, 2, 7)@3; close(#a, 2)@1;",
    ),
    (
        "`keep` where a reader uses its names",
        "nodes a; output shown; event put, hide; log(S, I)@next :- log(S, I);
         gone(S, I)@next :- gone(S, I); log(S, I) :- put(S, I);
         gone(S, I) :- hide(S, I); shown(I, X1) :- log(I, X1), notin gone(I, X1);",
        "put(a, 1)@1; hide(a, 1)@2;",
        "put(a, 1)@1;",
    ),
    (
        "a relation that persists at one node",
        "nodes a, b; output shown; event put, hide; log(X)@next :- log(X); log(X) :- put(X);
         gone(#b, X)@next :- gone(#b, X); gone(X) :- hide(X); shown(X) :- log(X), notin gone(X);",
        "put(#b, 1)@1; hide(#b, 1)@2;",
        "put(#a, 1)@1; hide(#a, 1)@2;",
    ),
    (
        "a memory at one node",
        "nodes a, b; output shown; event put; log(X)@next :- log(X); log(X) :- put(X);
         shown(#b, X)@next :- shown(#b, X); shown(X) :- log(X);",
        "put(#b, 1)@1;",
        "put(#a, 1)@1;",
    ),
    (
        "messages that one node stores",
        "nodes a, b, c; output got; event put; peer(#a, b); log(X)@next :- log(X); log(X) :- put(X);
         got(#b, X)@next :- got(#b, X); got(#N, X)@async :- log(X), peer(N);",
        "put(#a, 1)@1;",
        "put(#a, 1)@1;",
    ),
    (
        "a relation that persists in part",
        "nodes a, b; output shown; event put, hide; log(X)@next :- log(X); log(X) :- put(X);
         gone(#N, N)@next :- gone(#N, N); gone(X) :- hide(X); shown(X) :- log(X), notin gone(_);",
        "put(#b, 1)@1; hide(#b, b)@2;",
        "put(#a, 1)@1; hide(#a, b)@2;",
    ),
    (
        "identifiers that are sent in another order",
        "nodes a, b; output got, shown; event put, hide; peer(#a, b); log(I, J)@next :- log(I, J);
         log(I, J) :- put(I, J); gone(I)@next :- gone(I); gone(I) :- hide(I);
         msg(#N, J, I)@async :- log(I, J), peer(N); got(J, I) :- msg(J, I); got(J, I)@next :- got(J, I);
         shown(I) :- log(I, _), notin gone(I);",
        "put(#a, 1, 1)@1; hide(#a, 1)@6;",
        "put(#a, 1, 2)@1; put(#a, 2, 1)@3; hide(#a,1)@1; hide(#a,2)@1;",
    ),
    (
        "a key that is sent in another order",
        "nodes a, b; output got, shown; event put, hide; peer(#a, b); key log(I, J, _); keep log;
         keep gone; keep got; log(I, J, V) :- put(I, J, V); gone(I) :- hide(I);
         msg(#N, J, I, V)@async :- log(I, J, V), peer(N); got(J, I, V) :- msg(J, I, V);
         shown(I) :- log(I, _, _), notin gone(I);",
        "put(#a, 1, 1, x)@1;",
        "put(#a, 1, 2, x)@1; put(#a, 2, 1, y)@3; hide(#a,1)@1; hide(#a,2)@1;",
    ),
];

fn program(text: &str) -> Program {
    let (read, _) = Source::text(text).read_model();
    read.program.unwrap_or_else(|| panic!("{text}\n{:?}", read.diagnostics)).0
}

#[test]
fn the_rules_are_right_for_other_facts() {
    for (what, rules, own, other) in PROGRAMS {
        let answer = reclaimed(&format!("{rules}\n{own}"), MessageFaults::NONE, None);
        assert!(answer.difference().is_none(), "{what}: {}", answer.written.text);
        let events: Vec<&str> =
            own.split(';').map(str::trim).filter(|event| !event.is_empty()).collect();
        let is_event =
            |line: &&str| events.iter().any(|event| line.trim_end_matches(';') == *event);
        let after: Vec<&str> = answer.written.text.lines().filter(|line| !is_event(line)).collect();
        let after = format!("{}\n{other}", after.join("\n"));
        let before = format!("{rules}\n{other}");
        let (_, as_written) = Source::text(&before).read_model();
        let options = ReclaimOptions {
            faults: MessageFaults::NONE,
            instance: Default::default(),
            mutation: None,
        };
        let checks = recheck(
            &program(&before),
            &as_written,
            &after,
            options,
            &Budget::default(),
            &mut |_| (),
        );
        let checks = checks
            .unwrap_or_else(|error| panic!("{what}: a rule fails: {:?}\n{after}", error.error));
        assert!(
            matches!(checks.outputs.comparison, OutcomeComparison::Same),
            "{what}: other outputs after\n{after}"
        );
    }
}
