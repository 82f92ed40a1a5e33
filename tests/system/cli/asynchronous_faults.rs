//! Tests faults together with message orders: `check` on programs whose `pre` and `post` are made a
//! property.

use support::command::{Output, corpus, strings, watershed, with_input};
use support::repository::read_text;

/// Checks that each `pre` fact eventually has its `post` fact. `columns` are the arguments of both
/// relations.
fn check(text: &str, columns: &str, options: &str) -> Output {
    let program = format!(
        "{text} lost({columns}) :- pre({columns}), notin post({columns}); finally never lost;"
    );
    let arguments: Vec<&str> = ["check", "-", "--property", "lost"]
        .into_iter()
        .chain(options.split_whitespace())
        .collect();
    with_input(&arguments, &program)
}

/// Like [`check`], but returns only the verdict and the kinds of the faults in the counterexample,
/// in alphabetical order: `violated by crash, omission`.
fn verdict(text: &str, columns: &str, options: &str) -> String {
    let answer = check(text, columns, &format!("{options} --format json")).json();
    let verdict = answer["verdict"].as_str().unwrap_or_else(|| panic!("{answer:#}"));
    let mut kinds: Vec<&str> = Vec::new();
    for part in ["schedule", "loop"] {
        let steps = answer["invariants"][0][part].as_array().into_iter().flatten();
        for fault in steps.filter_map(|step| step.get("faults")).flat_map(strings) {
            kinds.extend(fault.split([' ', '{']).next());
        }
    }
    kinds.sort_unstable();
    if kinds.is_empty() {
        verdict.to_string()
    } else {
        format!("{verdict} by {}", kinds.join(", "))
    }
}

/// Returns a program of the corpus, without the atoms that only synchronous rounds know. Every
/// broadcast starts at `a`.
fn protocol(name: &str) -> String {
    let text = read_text(corpus(&format!("faults/{name}.ded")));
    text.replace("notin broadcast(N, P)@1", "N != a")
        .replace("crash(N, N, _)", "crashed(N)")
        .replace("crash(R, R, _)", "crashed(R)")
}

#[test]
fn protocols_of_the_corpus() {
    for (name, columns, options, expected) in [
        ("best-effort", "N, P", "", "holds"),
        ("best-effort", "N, P", "--omissions 1", "violated by omission"),
        ("retry", "N, P", "--omissions 1", "holds"),
        ("redundant", "N, P", "--omissions 2", "holds"),
        ("redundant", "N, P", "--omissions 1 --duplications 1", "holds"),
        ("classic", "N, P", "--omissions 1", "holds"),
        ("racing-flag", "V", "", "holds"),
        ("racing-flag", "V", "--omissions 1", "violated by omission"),
        ("racing-flag-repaired", "V", "--omissions 1", "holds"),
        ("hinted-handoff", "R, V", "--omissions 1", "holds"),
        ("hinted-handoff", "R, V", "--crashes 1", "holds"),
        ("hinted-handoff", "R, V", "--omissions 1 --crashes 1", "violated by crash, omission"),
        // These specifications want a log at every member, also at one that has stopped.
        ("retry", "N, P", "--crashes 1", "violated by crash"),
        ("redundant", "N, P", "--crashes 1", "violated by crash"),
        ("redundant", "N, P", "--omissions 2 --crashes 1", "violated by crash"),
        // Synchronous rounds certify these. There, both writes arrive together, and a promise
        // arrives together with the values that its acceptor has accepted.
        ("register", "N, V", "", "violated"),
        ("paxos-repaired", "V", "", "violated"),
    ] {
        assert_eq!(verdict(&protocol(name), columns, options), expected, "{name} {options}");
    }
}

#[test]
fn restarts_and_duplications() {
    let keeps = "nodes a, b; put(a, v)@1; to(a, b);
        copy(B, V)@async :- put(A, V), to(A, B);
        copy(B, V)@next :- copy(B, V);
        sent(A, V) :- put(A, V); sent(A, V)@next :- sent(A, V);
        pre(V) :- sent(_, V); post(V) :- copy(_, V);";
    assert_eq!(verdict(keeps, "V", "--duplications 3"), "holds");
    assert_eq!(verdict(keeps, "V", "--restarts 1"), "violated by restart");

    // If the second copy arrives alone, there is another step with a payment.
    let counts = "nodes a, b; put(a, v)@1; to(a, b);
        pay(B, V)@async :- put(A, V), to(A, B);
        paid(B, V)@next :- pay(B, V);
        paid(B, V)@next :- paid(B, V);
        again(B, V)@next :- pay(B, V), paid(B, V);
        again(B, V)@next :- again(B, V);
        pre(V) :- paid(_, V); post(V) :- paid(B, V), notin again(B, V);";
    assert_eq!(verdict(counts, "V", ""), "holds");
    assert_eq!(verdict(counts, "V", "--duplications 1"), "violated by duplication");

    // A restart does not remove facts that are static by normalization.
    let given = "nodes a; put(a, v)@1; put(A, V)@next :- put(A, V); pre(V) :- put(_, V); post(V) :- put(a, V);";
    assert_eq!(verdict(given, "V", "--restarts 2"), "holds");
}

/// After a restart, a node has its durable facts, and its `@1` facts hold again.
#[test]
fn restarted_nodes_keep_durable_facts() {
    let text = "nodes a, b; write(#a, x)@1; copy(#b, X)@async :- write(X); copy(X)@next :- copy(X);
        sent(X) :- write(#a, X); sent(X)@next :- sent(X); up(#b)@1; up()@next :- up(), notin off(); off(#b)@next :- off(#b);
        pre(#a, X) :- sent(#a, X); post(#a, X) :- copy(#b, X), up(#b);";
    let with = |durable: &str| verdict(&format!("{text} {durable}"), "#a, X", "--restarts 1");
    assert_eq!(with(""), "violated by restart");
    assert_eq!(with("durable sent;"), "violated by restart");
    assert_eq!(with("durable sent, copy;"), "holds");
    // If `sent` is lost, `pre` has no fact, so the specification holds. Only node `a` can fail
    // here.
    assert_eq!(verdict(text, "#a, X", "--restarts 1 --faulty a"), "holds");
}

#[test]
fn restrictions_count() {
    let text =
        "nodes a, b; put(#a, 1)@1; put(#a, 2)@2; copy(#b, V)@async :- put(V); table last(-> value);
        last(max<V>)@next :- copy(V); pre(#b) :- last(#b, _); post(#b) :- last(#b, 2);";
    assert_eq!(verdict(text, "#b", ""), "violated");
    assert_eq!(verdict(&format!("{text} fifo; serial; drift 2;"), "#b", ""), "holds");
    assert_eq!(verdict(&format!("{text} fifo;"), "#b", "--omissions 1"), "violated by omission");
}

#[test]
fn both_spellings_have_the_same_verdict() {
    let hash = "nodes a, b, c; put(#a, v)@1;
        copy(#M, V)@async :- put(#N, V);
        copy(#N, V)@next :- copy(#N, V);
        pre(#a, V) :- put_once(#a, V); post(#a, V) :- copy(#b, V), copy(#c, V);
        put_once(#N, V) :- put(#N, V); put_once(#N, V)@next :- put_once(#N, V);";
    let first = "nodes a, b, c; put(a, v)@1; node_of(a, a); node_of(a, b); node_of(a, c);
        copy(M, V)@async :- put(N, V), node_of(N, M);
        copy(N, V)@next :- copy(N, V);
        pre(a, V) :- put_once(a, V); post(a, V) :- copy(b, V), copy(c, V);
        put_once(N, V) :- put(N, V); put_once(N, V)@next :- put_once(N, V);";
    for (options, expected) in [
        ("", "holds"),
        ("--omissions 1", "violated by omission"),
        ("--crashes 1", "violated by crash"),
    ] {
        assert_eq!(verdict(hash, "#a, V", options), expected, "{options}");
        assert_eq!(verdict(first, "a, V", options), expected, "{options}");
    }
}

#[test]
fn mistakes_are_reported() {
    let retry = corpus("faults/retry.ded");
    for (options, part) in [
        (["--omissions=few", "--faulty=a"], "E0607"),
        (["--omissions=1", "--faulty=nobody"], "`--faulty` names `nobody`"),
    ] {
        let output = watershed(&["check", &retry, options[0], options[1]]);
        assert!(output.code == Some(2) && output.stderr.contains(part), "{output:#?}");
    }
    let errs = "nodes a, b; p(a, 0)@1; m(b, V)@async :- p(a, V); q(N, V)@next :- m(N, V); q(N, V)@next :- q(N, V);
        pre(V) :- q(_, V); post(V) :- q(_, W), V == 1 / W;";
    let output = check(errs, "V", "--omissions 1");
    assert!(output.code == Some(2) && output.stderr.contains("divides by zero"), "{output:#?}");
}
