//! `equiv`: programs that are the same, programs that differ, and comparisons that are refused.

use support::command::{corpus, directory, file_argument, watershed};

const RULES: &str =
    "nodes a, b; output got; m(#b, X)@async :- put(X); got(X)@next :- m(X); got(X)@next :- got(X);";
const FACTS: &str = "put(#a, 1)@1; put(#a, 2)@1;";

#[test]
fn variants_with_the_same_models_are_the_same() {
    let directory = directory();
    let name = |name: &str, text: &str| file_argument(directory.path(), name, text);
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
    let name = |name: &str, text: String| file_argument(directory.path(), name, &text);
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

#[test]
fn programs_with_unknowns_are_compared_for_given_values() {
    let directory = directory();
    let name = |name: &str, text: String| file_argument(directory.path(), name, &text);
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
