//! `equiv`: programs that are the same, programs that differ, and comparisons that are refused.

use crate::cli::invocation::{corpus, directory, file, watershed};

const RULES: &str =
    "nodes a, b; output got; m(#b, X)@async :- put(X); got(X)@next :- m(X); got(X)@next :- got(X);";
const FACTS: &str = "put(#a, 1)@1; put(#a, 2)@1;";

#[test]
fn variants_with_the_same_models_are_the_same() {
    let directory = directory();
    let name = |name: &str, text: &str| {
        file(directory.path(), name, text).to_str().expect("UTF-8").to_string()
    };
    let (rules, facts) = (name("rules.ded", RULES), name("facts.ded", FACTS));
    // One program has an additional relation, and the other uses the first-column spelling.
    let detour = name(
        "detour.ded",
        "nodes a, b; output got; m(#b, X)@async :- put(X); seen(X) :- m(X); got(X)@next :- seen(X); got(X)@next :- got(X), notin never_so(X); input never_so(x);",
    );
    let other = name(
        "other.ded",
        "nodes a, b; output got; m(b, X)@async :- put(A, X); got(B, X)@next :- m(B, X); got(B, X)@next :- got(B, X); put(a, 1)@1; put(a, 2)@1;",
    );
    for second in [&[&detour, &facts][..], &[&other]] {
        let mut arguments = vec!["equiv", &rules, &facts, "--format", "json", "--"];
        arguments.extend(second.iter().map(|name| name.as_str()));
        let output = watershed(&arguments);
        assert_eq!(output.code, Some(0), "{}", output.stderr);
        let json = output.json();
        assert_eq!((&json["verdict"], &json["scope"]), (&"same".into(), &"this-instance".into()));
        assert_eq!(json["models"], serde_json::json!([1, 1]));
    }
    let text = watershed(&["equiv", &rules, &facts, "--", &other]).stdout;
    assert!(text.starts_with("same: both programs have the same outcome\n"), "{text}");
    assert!(text.contains("the facts of got\n"), "{text}");
}

#[test]
fn a_run_that_only_one_program_has_is_shown_and_replays() {
    let (plain, stamped) = (corpus("papers/overwrite.ded"), corpus("papers/overwrite-stamped.ded"));
    for (first, second, of) in [(&plain, &stamped, "first"), (&stamped, &plain, "second")] {
        let output =
            watershed(&["equiv", first, "--compare", "value", "--format", "json", "--", second]);
        assert_eq!(output.code, Some(1), "{}", output.stderr);
        let json = output.json();
        assert_eq!(
            (&json["verdict"], &json["difference"]["of"]),
            (&"different".into(), &of.into())
        );
        let schedule = json["difference"]["schedule"].as_str().expect("a schedule");
        assert_eq!(watershed(&["replay", &plain, "--schedule", schedule]).code, Some(0));
    }
    let text = watershed(&["equiv", &plain, "--compare", "value", "--", &stamped]).stdout;
    assert!(
        text.starts_with("different: ")
            && text.contains(" has an outcome that ")
            && text.contains("\nReplay: "),
        "{text}"
    );
}

#[test]
fn incomparable_programs_are_refused_and_limits_are_named() {
    let (marriage, overwrite) = (corpus("papers/marriage.ded"), corpus("papers/overwrite.ded"));
    let output = watershed(&["equiv", &marriage, "--", &overwrite]);
    assert!(output.code == Some(2) && output.stderr.contains("E1207"), "{}", output.stderr);
    assert_eq!(watershed(&["equiv", &marriage]).code, Some(2));
    let output = watershed(&[
        "equiv",
        &overwrite,
        "--max-states",
        "2",
        "--format",
        "json",
        "--",
        &overwrite,
    ]);
    assert_eq!(output.code, Some(3), "{}", output.stderr);
    assert_eq!(output.json()["basis"], "bound:states");
    assert_eq!(
        watershed(&["equiv", &overwrite, "--", &overwrite]).code,
        Some(0),
        "a program is the same as itself"
    );
}

/// Runs the command after `Replay:` in an answer. Quoted words contain no escapes here.
fn replayed(text: &str) -> Option<i32> {
    let command =
        text.split("Replay: ").nth(1).and_then(|rest| rest.lines().next()).expect("a command");
    let words: Vec<&str> =
        command.split('\'').enumerate().fold(Vec::new(), |mut words, (i, part)| {
            if i % 2 == 1 {
                words.push(part)
            } else {
                words.extend(part.split_whitespace())
            }
            words
        });
    watershed(&words[1..]).code
}

const LAST: &str = "nodes a, b, r; output kept; m(#r, X)@async :- put(X); kept(X)@next :- m(X), notin kept(_); kept(X)@next :- kept(X);";
const LOW: &str = "nodes a, b, r; output kept; m(#r, X)@async :- put(X); low(min<X>) :- m(X); kept(X)@next :- low(X), notin kept(_); kept(X)@next :- kept(X);";

/// The first program keeps the messages that arrive first, and the second program keeps the
/// smallest of these. With a single fact, both have the same outcome.
#[test]
fn programs_that_are_the_same_on_their_own_instance_may_differ_on_another() {
    let directory = directory();
    let name = |name: &str, text: String| {
        file(directory.path(), name, &text).to_str().expect("UTF-8").to_string()
    };
    let one = name("one.ded", format!("{LAST} put(#a, 1)@1;"));
    let other = name("other.ded", format!("{LOW} put(#a, 1)@1;"));
    assert_eq!(watershed(&["equiv", &one, "--", &other]).code, Some(0));
    let instance = "nodes r; put(#r, 1)@1; put(#r, 2)@1;";
    let output = watershed(&["equiv", &one, "--instance", instance, "--", &other]);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    let text = output.stdout;
    assert!(text.contains("--instance 'nodes r; put("), "{text}");
    assert_eq!(replayed(&text), Some(0), "{text}");
    let quiet = watershed(&["equiv", &one, "--instance", instance, "-q", "--", &other]).stdout;
    assert!(quiet.starts_with("different: ") && quiet.lines().count() == 1, "{quiet}");
}

/// `q` is an event of both programs, but only one of them has `off`. An instance with `off` must
/// work for both.
#[test]
fn an_instance_with_a_relation_of_one_program_can_be_given_to_both() {
    let directory = directory();
    let name = |name: &str, text: &str| {
        file(directory.path(), name, text).to_str().expect("UTF-8").to_string()
    };
    let one =
        name("one.ded", "nodes a; output p; p(X)@next :- q(#L, X); p(X)@next :- p(X); event q;");
    let other = name(
        "other.ded",
        "nodes a; output p; p(X)@next :- q(#L, X), notin off(X); p(X)@next :- p(X); event q, off;",
    );
    let instance = "nodes n1; q(#n1, v1)@1; off(#n1, v1)@1;";
    assert_eq!(watershed(&["equiv", &one, "--instance", instance, "--", &other]).code, Some(1));
}

#[test]
fn programs_with_unknowns_are_compared_for_given_values() {
    let directory = directory();
    let name = |name: &str, text: String| {
        file(directory.path(), name, &text).to_str().expect("UTF-8").to_string()
    };
    let facts = "put(#a, ?x)@1; put(#b, ?y)@1;";
    let (one, other) =
        (name("one.ded", format!("{LAST} {facts}")), name("other.ded", format!("{LOW} {facts}")));
    let values = "?x == 1, ?y == 2";
    let output = watershed(&["equiv", &one, "--valuation", values, "--", &other]);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    assert_eq!(replayed(&output.stdout), Some(0), "{}", output.stdout);
    let alike = watershed(&["equiv", &one, "--valuation", "?x == 1, ?y == 1", "--", &other]);
    assert_eq!(alike.code, Some(0), "{}", alike.stderr);
    let assumed = name("assumed.ded", format!("{LOW} {facts} assume ?x == ?y;"));
    let output = watershed(&["equiv", &one, "--valuation", values, "--", &assumed]);
    assert!(
        output.code == Some(2) && output.stderr.contains("the assumption `?x == ?y`"),
        "{}",
        output.stderr
    );
}

#[test]
fn mistakes_with_unknowns_of_two_programs_are_named() {
    use crate::cli::invocation::with_input;

    let start = "nodes a; output p; p(X)@next :- p(X); ";
    let directory = directory();
    let other = |text: &str| {
        let path = file(directory.path(), "other.ded", &format!("{start}{text}"));
        path.to_str().expect("UTF-8").to_string()
    };
    let own = format!("{start}p(X)@next :- q(X); q(#a, ?x); assume ?x > 3;");
    for (text, options, code, message) in [
        ("p(X)@next :- q(X); q(#a, ?x);", &[][..], "E1202", "choose values with `--valuation"),
        (
            "p(10 / (X - 5))@next :- q(X); q(#a, ?x);",
            &["--valuation", "?x == 5"],
            "E0801",
            "in a reachable step",
        ),
        (
            "p(X)@next :- q(X); q(#a, ?y);",
            &["--valuation", "?x == 4"],
            "E1203",
            "the program has no unknown `?x`",
        ),
        (
            "p(X)@next :- q(X); q(#a, 1);",
            &["--instance", "nodes a;"],
            "E1202",
            "values are needed here",
        ),
        ("p(X, 1)@next :- q(X); q(#a, 1);", &[], "E02", "p"),
    ] {
        let output = with_input(&[&["equiv", "-"], options, &["--", &other(text)]].concat(), &own);
        assert_eq!(output.code, Some(2), "{text}: {}", output.stderr);
        assert!(
            output.stderr.contains(code) && output.stderr.contains(message),
            "{text}: {}",
            output.stderr
        );
    }
    let known = other("p(X)@next :- q(X); q(#a, 1);");
    let output = watershed(&["equiv", &known, "--valuation", "?x == 1", "--", &known]);
    assert!(
        output.code == Some(2) && output.stderr.contains("the program has no unknowns"),
        "{}",
        output.stderr
    );
    let without =
        with_input(&["equiv", "-", "--", &known], "output p; p(X)@next :- q(X); input q(x);");
    assert!(without.code == Some(2) && without.stderr.contains("no nodes"), "{}", without.stderr);
}

#[test]
fn options_after_the_dashes_are_rejected_with_help() {
    let p = corpus("papers/overwrite.ded");
    let output = watershed(&["equiv", &p, "--", &p, "--compare", "value"]);
    assert_eq!(output.code, Some(2), "{output:#?}");
    for part in ["E0606", "found the option `--compare`", "write options before `--`"] {
        assert!(output.stderr.contains(part), "{part}: {}", output.stderr);
    }
    assert!(!output.stderr.contains("E0601"), "the relation is no file: {}", output.stderr);
}
