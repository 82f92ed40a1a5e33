//! Shorthands keep their meaning, and an instance fits its program.

use support::command::{Output, with_input};

fn run(command: &str, options: &[&str], text: &str) -> Output {
    with_input(&[&[command, "-"], options].concat(), text)
}

/// Returns the first word of the answer, or the code of the first error.
fn verdict(command: &str, options: &[&str], text: &str) -> String {
    let output = run(command, options, text);
    assert_ne!(output.code, Some(101), "{text}: {output:?}");
    match output.stderr.split_once("error[") {
        Some((_, rest)) => rest[..5].to_string(),
        None => output.stdout.split(':').next().unwrap_or_default().to_string(),
    }
}

/// Checks the answer for each program, and for the program that `expand` prints.
fn check_all(cases: &[(&str, &str)]) {
    for (expected, text) in cases {
        assert_eq!(verdict("check", &[], text), *expected, "{text}");
        if !expected.starts_with('E') {
            // A promise becomes a property, which unlike the promise would have to be tested.
            let expanded = run("expand", &[], text).stdout;
            let allowance = if *expected == "vacuous" { "" } else { " // allow: vacuous" };
            assert_eq!(
                verdict("check", &[], &expanded.replace(";\n", &format!(";{allowance}\n"))),
                *expected,
                "expanded: {text}"
            );
        }
    }
}

#[test]
fn once_sends_what_the_plain_rule_sends() {
    let start = "nodes a, b, c; to(#a, {(b, 1)})@1; never leak; leak() :- m(#c, _);";
    let lattice = "nodes a, b; lattice m(S: set); lattice s(S: set); s(#a, {1})@1; s({2}) :- s(_); never full;";
    check_all(&[
        ("holds", &format!("{start} once m(#To, X)@async :- to(S), (To, X) in S;")),
        ("holds", &format!("{start} once m(#To, X)@async :- to(S), P in S, (To, X) == P;")),
        ("violated", &format!("{start} once m(#_, 1)@async :- to(_);")),
        ("violated", &format!("{start} once m(#C2, 1 + 1)@async :- to(_);")),
        ("violated", &format!("{start} once m(#c, count<C2>)@async :- to(S), (C2, _) in S;")),
        (
            "violated",
            &format!("{lattice} once m(#b, S)@async :- s(S); full() :- m(#b, S), size(S) >= 2;"),
        ),
        ("violated", "nodes a, b; go(#a)@1; once m(#b)@async :- go(#_); never m;"),
        ("violated", "nodes a, b; input stop(); once m(#b)@async :- notin stop(#a); never m;"),
        ("E0310", "nodes a, b; once m(b, X)@async :- X == 1;"),
        ("E1806", "nodes a; go(#a)@1; once m()@next :- go();"),
        ("E1806", "nodes a; table t(k -> v); go(#a, 1)@1; once t(K)@next :- go(K);"),
    ]);
}

#[test]
fn a_seal_is_about_the_facts_that_it_names() {
    let race = "nodes a, b, c; go(#a)@1; keep r, s; output s; s(#b, (1, x))@async :- go();";
    let with = |rest: &str| format!("{race} r(#b, (1, y), c)@async :- go(); {rest}");
    let first = "nodes a, b; go(a)@1; r(N, E)@next :- r(N, E); s(N, E)@next :- s(N, E); output s; s(b, 1)@async :- go(a); r(b, 1)@async :- go(a);";
    check_all(&[
        ("violated", &with("seal r((E, _), _) :- s((E, _));")),
        ("violated", &with("seal r(#b, (L2, _), _) :- s((L2, _));")),
        ("confluent", &with("seal r((_, E), _) :- s((_, E));")),
        ("confluent", &with("seal r(_, _) :- s(#c, _);")),
        ("confluent", &with("seal r(#N, _, N) :- s(_);")),
        ("confluent", &with("seal r(_, N) :- s(#N, _);")),
        ("E1802", &with("seal r(#b, _, _) :- s(#c, _);")),
        ("E1802", &with("seal r(_, _) :- s((E, _));")),
        ("violated", &format!("{first} seal r(_, E) :- s(_, E);")),
        ("violated", &format!("{first} seal r(b, E) :- s(b, E);")),
        ("confluent", &format!("{first} seal r(a, E) :- s(_, E);")),
    ]);
}

#[test]
fn no_program_can_name_a_helper() {
    let once = "nodes a, b; go(#a)@1; once m(#b)@async :- go();";
    check_all(&[
        ("violated", &format!("{once} m_sent(#a); never m;")),
        ("E0203", &format!("{once} never m_due;")),
        ("E0203", &format!("{once} durable m_sent;")),
        ("E0203", "nodes a; table t(k -> v); t(#a, 1, 2)@1; output t_key;"),
    ]);
    assert_eq!(verdict("check", &["--compare", "m_due"], once), "E0203");
    for command in ["check", "faults"] {
        assert_eq!(verdict(command, &["--instance", "nodes a, b; m_sent(#a);"], once), "E0509");
    }
}

#[test]
fn const_works_wherever_a_constant_can_stand() {
    check_all(&[
        (
            "violated",
            "const t = 2; nodes a; p(#a)@1; q(#a)@t; r()@next :- p(); s() :- r(), q(); never s;",
        ),
        ("E0113", "const t = x; nodes a; p(#a)@t;"),
        (
            "violated",
            "const top = all; lattice r = read < top; lattice p(V: r); p(#a, all); never p;",
        ),
        (
            "violated",
            "const k = 1; function f(k) = yes; function f(_) = no; p(#a, 1); q() :- p(X), f(X) == yes; never q;",
        ),
        ("E1807", "const x = y, y = x; p(#a, x);"),
    ]);
    let send =
        "const boss = a, n = 2; nodes a, b; go(#a)@1; m(#b)@async :- go(); keep m; finally m;";
    assert_eq!(
        verdict("check", &["--nodes", "boss,b", "--omissions", "1", "--faulty", "boss"], send),
        "violated"
    );
    let open = "const n = 2; nodes a; p(#a, ?v); q() :- p(2); never q;";
    assert_eq!(verdict("check", &["--valuation", "?v == n"], open), "violated");
}
