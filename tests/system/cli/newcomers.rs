//! Programs with typical mistakes of new users. A mistake must not look like an answer, and answers
//! must not contradict each other.

use support::command::with_input;
use support::seeds;

/// Two clients write to a server that keeps the last write. The server has no facts, so only
/// messages show that it is a node.
const ADDRESS_FROM_DATA: &str =
    "output value; server(#a, s); server(#b, s); writes(#a, x)@1; writes(#b, y)@1;
    put(#S, V)@async :- writes(V), server(S);
    value(V)@next :- put(V); value(V)@next :- value(V), notin put(_);";

#[test]
fn addresses_belong_to_a_network_that_is_not_declared() {
    let output = with_input(&["check", "-", "--format", "json"], ADDRESS_FROM_DATA);
    let json = output.json();
    assert_eq!((output.code, &json["nodes"]), (Some(1), &serde_json::json!(["a", "b", "s"])));
    assert_eq!(json["contested"], serde_json::json!(["value(#s, x)", "value(#s, y)"]));
    let text = with_input(&["check", "-"], ADDRESS_FROM_DATA).stdout;
    assert!(text.contains("network    a, b, s (inferred"), "{text}");
    // An address can come from a message, a comparison or arithmetic. A value to which no rule
    // sends is not a node.
    for (program, nodes) in [
        ("ask(#s, a)@async :- go(); answer(#C)@async :- ask(C); go(#b)@1;", &["a", "b", "s"][..]),
        ("m(#P)@async :- parent(P), P != none; parent(#a, b); parent(#b, none);", &["a", "b"]),
        (
            "m(#S)@async :- route(K, S), K == target; route(#a, timeout, 5); route(#a, target, s);",
            &["a", "s"],
        ),
        ("t(#M)@async :- t(#N), M == (N + 1) % 3; t(#0)@1;", &["0", "1", "2"]),
    ] {
        let json = with_input(&["check", "-", "--format", "json"], program).json();
        assert_eq!(json["nodes"], serde_json::json!(nodes), "{program}");
    }
    // Addresses that double reach the limit within a few passes over the rules. Those that count
    // take thousands.
    let doubling = "t(#M, M)@async :- t(#N, K), M == N + K; t(#1, 1)@1;";
    for program in seeds::sample([doubling, "t(#M)@async :- t(#N), M == N + 1; t(#0)@1;"], 2) {
        let endless = with_input(&["check", "-"], program);
        assert!(endless.code == Some(2) && endless.stderr.contains("E0508"), "{endless:#?}");
    }
}

#[test]
fn a_theorem_does_not_pass_over_integers_beyond_their_bound() {
    let program = "output big; nodes a, s; p(#a, 4000000000)@1; m(#s, X)@async :- p(X);
        big(X * X)@next :- m(X); big(X)@next :- big(X);";
    let json = with_input(&["check", "-", "--format", "json"], program).json();
    assert_eq!(
        (&json["verdict"], &json["basis"]),
        (&"inconclusive".into(), &"bound:integer".into()),
        "{json}"
    );
}

/// Returns a program that violates `never rare` only if the writes arrive in descending order. Few
/// runs show that.
fn rare(clients: usize) -> String {
    let names: Vec<String> = (1..=clients).map(|n| format!("c{n}")).collect();
    let writes: String = names.iter().map(|c| format!("w(#{c})@1; ")).collect();
    let falling: Vec<String> =
        names.iter().enumerate().map(|(n, c)| format!("got(#{c}, {})", clients - n)).collect();
    format!(
        "output got; never rare; nodes {}, s; {writes}
         put(#s, C)@async :- w(#C); wait(C) :- put(C); wait(C)@next :- wait(C), notin turn(C); turn(min<C>) :- wait(C);
         v(#s, 1)@1; v(N)@next :- v(N), notin turn(_); v(N + 1)@next :- v(N), turn(_);
         reply(#C, N)@async :- turn(#s, C), v(#s, N); got(N)@next :- reply(N); got(N)@next :- got(N);
         rare(#c1) :- {};",
        names.join(", "),
        falling.join(", ")
    )
}

#[test]
fn a_search_goes_on_while_a_never_is_undecided_with_a_limit_and_without() {
    for limit in [&[][..], &["--timeout", "500"]] {
        let output = with_input(&[&["check", "-", "-q"], limit].concat(), &rare(4));
        assert!(output.stdout.starts_with("violated"), "{limit:?}: {output:#?}");
    }
}

#[test]
fn undecided_answers_are_not_complete() {
    let program = "output o, s; nodes a, b, c; e(#a, 2)@2; e(#b, 3)@1; f(#c, 2)@1; m(#_N, X)@async :- e(X);
        k(#c, X)@async :- s(X); s(X)@next :- t(X), notin k(_); s(X)@next :- u(X); t(X)@next :- f(X);
        s(X)@next :- k(X), notin s(_); t(X)@next :- k(X); u(X) :- m(X), notin s(_); s(X)@next :- s(X), notin m(_); o(X) :- u(X);";
    for states in ["10", "100", "1000", "10000"] {
        let json =
            with_input(&["check", "-", "--max-states", states, "--format", "json"], program).json();
        let open = json["undecided"].as_array().is_some_and(|facts| !facts.is_empty());
        let complete = json["contested_complete"] == true;
        assert!(!(open && complete), "{states}: {json}");
        assert_eq!(json["basis"] == "explored", complete, "{states}: {json}");
    }
}

#[test]
fn coordination_keeps_every_payment_and_prints_a_program() {
    let payments = "output total; nodes a, r; pay(#a, 5)@1; pay(#a, 5)@2; m(#r, X)@async :- pay(X); total(#r, 0)@1;
        d(sum<X>) :- m(X); total(T + D)@next :- total(T), d(D); total(T)@next :- total(T), notin d(_);";
    let json = with_input(&["coordinate", "-", "--format", "json"], payments).json();
    assert_eq!(
        (&json["verdict"], &json["plan"]["model"]),
        (&"found".into(), &serde_json::json!(["total(#r, 10)"])),
        "{json}"
    );
    let chosen =
        with_input(&["coordinate", "-", "--aim", "total(#r, 5)", "--format", "json"], payments)
            .json();
    assert_eq!(chosen["plan"]["model"], serde_json::json!(["total(#r, 5)"]), "{chosen}");
    let confluent =
        "// A comment.\noutput q;\nnodes a;\np(#a, x);\nq(X) :- p(X);   // odd layout\n";
    let printed = with_input(&["coordinate", "-"], confluent);
    assert!(printed.code == Some(0) && printed.stdout.ends_with(confluent), "{printed:#?}");
    assert_eq!(with_input(&["check", "-", "-q"], &printed.stdout).code, Some(0));
}
