//! Tests `conform` as a command: runs that replay, exit codes, errors with their places, and the
//! JSON object.

use super::schemas::{errors, strict};
use serde_json::Value;
use support::command::{Output, binary, directory, file_argument, watershed, with_input};

/// A server counts to two, and asks for the next request.
const PROGRAM: &str = "nodes c, s; event ask; ask(#c, first)@1;\n\
    req(#s, X)@async :- ask(#c, X); seen(X) :- req(X); keep seen;\n\
    answer(#c, X)@async :- req(#s, X), notin old(X); old(X)@next :- req(X); keep old;\n";

/// Checks a log against [`PROGRAM`] and more rules.
fn checked(rules: &str, log: &str, options: &[&str]) -> Output {
    let directory = directory();
    let program = file_argument(directory.path(), "p.ded", &format!("{PROGRAM}{rules}"));
    with_input(&[&["conform", &program, "-"], options].concat(), log)
}

#[test]
fn the_run_of_an_accepted_log_replays() {
    let directory = directory();
    let program = &file_argument(directory.path(), "p.ded", PROGRAM);
    let log = r#"{"node": "s", "received": "req(#s, other)", "sent": "answer(#c, other)"}
        {"node": "c", "input": ["ask(#c, other)"], "note": {"time": 17}}

        {"node": "s", "holds": "seen(other)"}"#;
    let log = &file_argument(directory.path(), "log.ndjson", log);
    let output = watershed(&["conform", program, log, "--format", "json"]);
    assert_eq!(output.code, Some(0), "{output:?}");
    let json = output.json();
    assert_eq!(errors(&strict("conform"), &json), [""; 0]);
    assert_eq!((&json["verdict"], &json["logged"]), (&"accepted".into(), &3.into()));
    let lines = json["run"]["lines"].as_array().expect("a list").iter().filter_map(Value::as_u64);
    assert_eq!(lines.collect::<Vec<_>>(), [2, 1, 4]);
    let text = |field: &str| json["run"][field].as_str().expect("a string").to_string();
    let replayed =
        ["replay", program, "--instance", &text("instance"), "--schedule", &text("schedule")];
    assert_eq!(watershed(&replayed).code, Some(0), "{replayed:?}");
    // The printed command does the same.
    let output = watershed(&["conform", program, log]);
    let command = output
        .stdout
        .lines()
        .find_map(|line| line.strip_prefix("Replay: watershed "))
        .expect("a command");
    let shell = format!("{} {command}", binary().get_program().to_str().expect("UTF-8"));
    let status = std::process::Command::new("sh").args(["-c", &shell]).output().expect("sh runs");
    assert!(status.status.success(), "{shell}: {status:?}");
    // In the order of time, the answer comes before the request.
    assert_eq!(watershed(&["conform", program, log, "--ordered"]).code, Some(1));
}

#[test]
fn a_refusal_says_what_the_program_would_do() {
    let again =
        "{\"node\": \"s\", \"received\": \"req(#s, first)\", \"sent\": \"answer(#c, first)\"}\n"
            .repeat(2);
    let output = checked("", &again, &["--format", "json"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    let json = output.json();
    assert_eq!(errors(&strict("conform"), &json), [""; 0]);
    let refused = &json["refused"];
    assert_eq!(
        (&refused["line"], &refused["attempts"][0]["absent"][0]),
        (&2.into(), &"req(#s, first)".into())
    );
    // Now the request arrives twice, but the server does not answer again.
    let output = checked("req(#s, X)@async :- again(#c, X); again(X)@next :- ask(X);", &again, &[]);
    assert_eq!(output.code, Some(1), "{output:?}");
    let text = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        text.starts_with("refused: no run of the program explains line 2 of <stdin>"),
        "{text}"
    );
    assert!(
        text.contains(
            "s gets req(#s, first), but does not send answer(#c, first); it sends nothing"
        ),
        "{text}"
    );
    let quiet = checked("", &again, &["--quiet"]);
    assert_eq!(quiet.stdout.lines().count(), 1, "{quiet:?}");
}

#[test]
fn lines_with_the_same_step_describe_one_step() {
    let lines = |first: &str, second: &str| {
        format!(
            "{{\"node\": \"s\", \"step\": {first}, \"received\": \"req(#s, first)\"}}\n\
             {{\"node\": \"c\", \"step\": 1}}\n\
             {{\"node\": \"s\", \"step\": {second}, \"sent\": \"answer(#c, first)\"}}\n"
        )
    };
    let deep = "[".repeat(100_000) + &"]".repeat(100_000);
    let objects = (r#"{"term": 1, "at": ["a"]}"#, r#"{"at":["\u0061"],"term":1}"#);
    for (first, second) in [("1", "1"), ("[1.5, 2]", "[1.5,2]"), objects, (&deep, &deep)] {
        assert_eq!(checked("", &lines(first, second), &[]).code, Some(0), "{first:.50}");
    }
    for (first, second) in
        [("1", "2"), ("1", "\"1\""), ("[18446744073709551616]", "[18446744073709551617]")]
    {
        let apart = checked("", &lines(first, second), &["--format", "json"]);
        assert_eq!((apart.code, &apart.json()["refused"]["line"]), (Some(1), &3.into()), "{first}");
    }
}

#[test]
fn a_refusal_shows_all_lines_of_the_step() {
    let lines = [
        r#"{"node": "s", "step": 1, "holds": "seen(x)"}"#,
        r#"{"node": "s", "step": 1, "received": []}"#,
    ];
    // Some programs start a file with a byte order mark.
    let output = checked("", &format!("\u{feff}{}", lines.join("\n")), &[]);
    assert!(
        output.code == Some(1) && lines.iter().all(|line| output.stdout.contains(line)),
        "{output:?}"
    );
}

#[test]
fn a_refusal_says_if_a_limit_hides_the_first_wrong_line() {
    // Seven copies are sent, so line 8 is wrong. A search that counts only four copies fails at
    // line 9.
    let rules = "clock(#c, 0)@1; clock(N + 1)@next :- clock(N), N < 6; beat(#s)@async :- clock(_);";
    let log = "{\"node\": \"s\", \"received\": \"beat()\"}\n".repeat(8)
        + r#"{"node": "s", "holds": "clock(1)"}"#;
    let answer = |states: usize, format| {
        checked(rules, &log, &["--max-states", &states.to_string(), "--format", format])
    };
    let all = answer(100_000, "json").json();
    assert_eq!((&all["refused"]["line"], &all["refused"]["limit"]), (&8.into(), &Value::Null));
    let states = all["statistics"]["states"].as_u64().expect("a number") as usize * 3 / 4;
    let cut = answer(states, "json").json();
    assert_eq!(errors(&strict("conform"), &cut), [""; 0]);
    assert_eq!(
        (&cut["verdict"], &cut["refused"]["limit"]),
        (&"refused".into(), &"bound:states".into())
    );
    let text = answer(states, "text").stdout;
    assert!(
        text.contains("explains lines 1 to 9") && text.contains("may be an earlier one"),
        "{text}"
    );
}

#[test]
fn a_refusal_names_the_later_line_that_holds_a_message_back() {
    let log = r#"{"node": "s", "received": "req(x)"}
        {"node": "c", "received": "answer(y)"}
        {"node": "c", "input": "ask(x)"}"#;
    assert_eq!(
        checked("", log, &["--format", "json"]).json()["refused"]["suspects"],
        serde_json::json!([2])
    );
    assert!(checked("", log, &[]).stdout.contains("line 2"));
    let log = r#"{"node": "c", "step": 1, "input": "ask(x)"}
        {"node": "s", "received": "req(x)"}
        {"node": "c", "step": 1, "holds": "ask(y)"}"#;
    assert!(checked("", log, &["--ordered"]).stdout.contains("line 3"));
}

#[test]
fn messages_that_were_not_sent_cause_no_errors_and_explain_no_lines() {
    let refused = |rules: &str, lines: &[&str], options: &[&str]| {
        let log = [&[r#"{"node": "c", "input": "ask(1)"}"#; 5], lines].concat().join("\n");
        checked(rules, &log, &[options, &["--format", "json"]].concat()).json()["refused"]["line"]
            .clone()
    };
    let (one, zero) =
        (r#"{"node": "s", "received": "req(1)"}"#, r#"{"node": "s", "received": "req(0)"}"#);
    assert_eq!(refused("share(6 / X) :- req(X);", &[zero], &[]), 6);
    assert_eq!(refused("", &[one, one, one, one, one, one, zero], &["--complete"]), 11);
    let countdown =
        "left(#s, 6)@1; left(N - 1)@next :- left(N), req(_); left(N)@next :- left(N), notin req(_);
        share(6 / N) :- left(N);";
    assert_eq!(refused(countdown, &[r#"{"node": "s", "holds": "left(9)"}"#], &[]), 6);
}

#[test]
fn mistakes_have_a_place_in_the_log() {
    for (line, code, column, message) in [
        (r#"{"node": "s", "restart": "yes"}"#, "E1901", 30, "expected a boolean"),
        (r#"{"node": "x"}"#, "E1901", 10, "`x` is not a node"),
        (r#"{"node": "s", "holds": 3}"#, "E1901", 24, "expected a fact"),
        (r#"{"node": "s", "holds": "sen(a)"}"#, "E0702", 25, "no relation `sen`"),
        (r#"{"node": "s", "received": "req(#c, a)"}"#, "E07", 28, "is located at c"),
        (r#"{"node": "s", "input": "req(#s, a)"}"#, "E1902", 24, "is not an event relation"),
        ("nonsense", "E1901", 2, "expected an object"),
        (r#"["s"]"#, "E1901", 1, "this is a list"),
    ] {
        let log = format!("{{\"node\": \"s\"}}\n{line}\n");
        let output = checked("", &log, &["--format", "json"]);
        assert_eq!(output.code, Some(2), "{line}: {output:?}");
        let found = &output.json()["diagnostics"][0];
        let is_code = found["code"].as_str().is_some_and(|found| found.starts_with(code));
        let place = (found["line"].as_u64(), found["column"].as_u64());
        assert!(
            is_code && found["message"].as_str().is_some_and(|text| text.contains(message)),
            "{line}: {found:#}"
        );
        assert_eq!(place, (Some(2), Some(column)), "{line}: {found:#}");
    }
    assert_eq!(watershed(&["conform", "p.ded"]).code, Some(2));
    let twice = watershed(&["conform", "-", "-"]);
    assert!(twice.code == Some(2) && twice.stderr.contains("only one standard input"), "{twice:?}");
}

#[test]
fn limits_end_a_search_that_has_no_end() {
    let counts = "tick(#s, 1)@1; tick(N + 1)@next :- tick(N);";
    let line = "{\"node\": \"s\", \"holds\": \"tick(-1)\"}\n";
    for (limit, basis) in
        [("--max-states", "bound:states"), ("--max-transitions", "bound:transitions")]
    {
        let output = checked(counts, line, &[limit, "1000", "--format", "json"]);
        assert_eq!(
            (output.code, &output.json()["basis"]),
            (Some(3), &Value::from(basis)),
            "{output:?}"
        );
    }
    let failing = "half(#s, 1)@1; half(1 / N)@next :- half(N), M = N - 1, M != 5; bad(1 / (N - 1)) :- half(N);";
    let output = checked(failing, line.replace("tick(-1)", "seen(a)").as_str(), &[]);
    assert!(output.code == Some(2) && output.stderr.contains("E08"), "{output:?}");
}
