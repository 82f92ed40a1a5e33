//! `check --why` for faults and loops, and the suggested commands that repeat an answer.

use crate::cli::invocation::with_input;

/// Returns the explanation of an answer.
fn why(program: &str, options: &[&str]) -> String {
    let output = with_input(&[&["check", "-", "--why"], options].concat(), program);
    output.stdout.split_once("\nWhy ").unwrap_or_else(|| panic!("{output:#?}")).1.to_string()
}

#[test]
fn the_absence_in_a_loop_is_explained_in_the_loop() {
    let text =
        "nodes a, b; finally kept; log(#a)@1; msg(#b)@async :- log(#a); kept(#b) :- msg(#b);";
    let reasons = why(text, &[]);
    assert!(
        reasons.starts_with("no node has kept\n  2 b has kept on msg, but no rule keeps it"),
        "{reasons}"
    );
}

#[test]
fn lost_messages_are_named() {
    let kept =
        "nodes a, b; finally kept; log(#a)@1; msg(#b)@async :- log(#a); kept(#b)@next :- msg(#b);
        kept()@next :- kept();";
    let reasons = why(kept, &["--restarts", "1", "--faulty", "b"]);
    assert!(reasons.contains("b restarts and loses what is not durable: kept"), "{reasons}");
    let seen = "nodes a, b; finally seen; log(#a)@1; msg(#b)@async :- log(#a); seen(#b) :- msg(#b); seen()@next :- seen();";
    let reasons = why(seen, &["--omissions", "1"]);
    assert!(reasons.contains("1 a sends msg to b, and it is lost"), "{reasons}");
}

#[test]
fn both_copies_of_a_message_have_a_sender() {
    let text =
        "nodes a, b; never again; log(#a)@1; msg(#b)@async :- log(#a); one(#b)@next :- msg(#b);
        again(#b) :- msg(#b), one(#b);";
    let reasons = with_input(&["check", "-", "--duplications", "1"], text).stdout;
    assert_eq!(reasons.matches("msg from a [1]").count(), 2, "{reasons}");
}

#[test]
fn a_seal_holds_after_a_restart() {
    let text = "nodes a, b; output s; seal r(E) :- s(E); durable r, s; g(#a)@1; s(#b, e)@async :- g(#a);
        s(E)@next :- s(E); boot(#b)@1; boot(#b)@next :- boot(#b), g(#b); r(#b, e) :- boot(#b), s(#b, e);
        r(E)@next :- r(E);";
    assert_eq!(with_input(&["check", "-"], text).code, Some(0));
    assert_eq!(with_input(&["check", "-", "--restarts", "1"], text).code, Some(1));
    // The new fact is derived some steps after the restart.
    let later =
        "nodes b; input unused(); durable had; keep had, r, closed; up(#b)@1; up() :- unused();
        m(1)@async :- up(), notin had(); m(2)@async :- up(), had(); r(X) :- m(X); closed() :- r(_);
        had()@next :- closed(); seal r(_) :- closed();";
    assert_eq!(with_input(&["check", "-"], later).code, Some(0));
    assert_eq!(with_input(&["check", "-", "--restarts", "1"], later).code, Some(1));
    let promised =
        "nodes a; keep r, s; e(#a)@1; r() :- e(); s() :- e(); seal r() :- s(); pre(#a, 1) :- r(#a);
        post(#a, 1) :- r(#a); lost(#a, X) :- pre(#a, X), notin post(#a, X); finally never lost;";
    let output = with_input(&["check", "-", "--property", "lost", "--restarts", "1"], promised);
    assert_eq!(output.code, Some(0), "{output:#?}");
}

#[test]
fn the_fault_is_among_the_reasons() {
    let text = "nodes a, b; output t; e(#a)@1; m(#b)@async :- e(#a); t()@next :- m(); keep t;";
    let reasons = why(text, &["--omissions", "1"]);
    assert!(reasons.contains("1b a sends m to b, and it is lost"), "{reasons}");
    let reasons = why(text, &["--crashes", "1", "--faulty", "a"]);
    assert!(reasons.contains("1b a sends m to b, but crashes, so it is lost"), "{reasons}");
    let silent = "nodes a, b; output t; e(#a)@2; m(#b)@async :- e(#a); t(#b) :- m(#b); keep t;";
    let reasons = why(silent, &["--crashes", "1", "--faulty", "a"]);
    assert!(reasons.contains("1b a crashes"), "{reasons}");
    let again = "nodes a; input unused(); output t; s(#a)@1; s() :- unused(); m()@async :- s(); t() :- m(); keep t; never twice;
        durable had; keep had; had()@next :- s(); twice() :- s(), had();";
    let reasons = why(again, &["--restarts", "1"]);
    assert!(reasons.contains("a restarts"), "{reasons}");
}

/// `check` has no numbered rounds, and observers do not know which nodes have crashed.
#[test]
fn properties_that_a_search_cannot_check_are_refused() {
    for text in [
        "nodes a; never bad; g(#a)@1; bad(#a) :- g(#a)@1;",
        "nodes a; finally ok; g(#a)@1; ok(#a) :- early(#a); early(#a) :- g(#a)@1;",
        "nodes a, b; up(a); up(b); live(X) :- up(X), notin crash(X, b, _); never bad; bad(X) :- up(X), notin live(X);",
    ] {
        let output = with_input(&["check", "-"], text);
        assert_eq!(output.code, Some(2), "{text}: {}", output.stdout);
        assert!(output.stderr.contains("E0405"), "{}", output.stderr);
    }
}

#[test]
fn commands_that_repeat_an_answer_have_its_options() {
    let text = "nodes a, b; fifo; output seen; go(#a)@1; two(#a)@next :- go(#a); m(#b, 1)@async :- go(#a);
        m(#b, 2)@async :- two(#a); seen(X)@next :- m(X), notin any(); any()@next :- m(_); any()@next :- any();
        seen(X)@next :- seen(X);";
    let output = with_input(&["check", "-", "--network", "any"], text);
    assert!(output.stdout.contains("--network any --schedule"), "{}", output.stdout);
}

#[test]
fn the_first_lines_say_which_properties_hold() {
    let text = "nodes a, b, c; output won; never two; bid(#a, a)@1; bid(#b, b)@1; ask(#c, X)@async :- bid(X);
        won(#c, min<X>)@next :- ask(#c, X), notin won(#c, _); won(X)@next :- won(X); two(#c) :- won(#c, a), won(#c, b);";
    let output = with_input(&["check", "-"], text);
    let first: Vec<&str> = output.stdout.lines().take(6).collect();
    assert!(
        first[0].starts_with("diffluent") && first.contains(&"  The invariant `never two` holds."),
        "{first:#?}"
    );
}

#[test]
fn a_fact_that_stays_is_told_apart_from_one_that_toggles() {
    let ask =
        |program| crate::cli::invocation::with_input(&["check", "-", "--why"], program).stdout;
    let busy = ask("nodes a, b; go(#a)@1; table st(-> v); st(#b, idle)@1; m(#b)@async :- go(); st(busy)@next :- m();
        st(idle)@next :- rel(); rel(#b)@async :- go(), notin go(); finally never stuck; stuck() :- st(#b, busy);");
    assert!(busy.contains("b sets st = busy on m") && !busy.contains("recurs"), "{busy}");
    let toggles = ask("nodes a, b; on()@next :- notin on(); bad() :- on(#a); finally never bad;");
    assert!(
        toggles.contains("Why ") && toggles.contains("recurs") && !toggles.contains("Final state"),
        "{toggles}"
    );
}
