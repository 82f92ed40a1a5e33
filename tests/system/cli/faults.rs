//! `faults` on the command line: verdicts, exit codes, reports and refused questions.

use support::command::{corpus, watershed, with_input};

fn faults(program: &str, options: &[&str]) -> support::command::Output {
    let file = corpus(&format!("faults/{program}.ded"));
    watershed(&[&["faults", &file], options].concat())
}

#[test]
fn a_counterexample_names_its_faults_and_shows_both_runs() {
    let options = ["--eot", "4", "--eff", "2", "--crashes", "1"];
    let output = faults("retry", &options);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    assert!(output.stdout.starts_with("counterexample: post("), "{}", output.stdout);
    for part in [
        "lost in round 1",
        "a crashed in round 2",
        "With a to b lost",
        "Without faults",
        "LOST",
        "# crash",
    ] {
        assert!(output.stdout.contains(part), "{part} is not in\n{}", output.stdout);
    }
    let json = faults("retry", &[&options[..], &["--format", "json"]].concat()).json();
    assert_eq!(json["verdict"], "counterexample");
    assert_eq!(json["counterexample"]["omissions"][0]["from"], "a");
    assert_eq!(json["counterexample"]["omissions"][0]["time"], 1);
    assert_eq!(json["counterexample"]["crashes"][0]["node"], "a");
    assert!(
        json["counterexample"]["lost"][0].as_str().is_some_and(|lost| lost.starts_with("post("))
    );
    assert!(json["runs"].as_u64().is_some_and(|runs| runs > 1));
    let all = faults("retry", &[&options[..], &["--all", "--format", "json"]].concat()).json();
    assert_eq!(
        (all["counterexamples"].as_array().map(Vec::len), &all["complete"]),
        (Some(2), &true.into())
    );
}

#[test]
fn verdicts_have_exit_codes() {
    let certified = faults("redundant", &["--eot", "11", "--eff", "10", "--crashes", "1", "-q"]);
    assert_eq!((certified.code, certified.stdout.starts_with("certified: ")), (Some(0), true));
    let vacuous = faults("redundant", &["--eot", "1"]);
    assert_eq!(vacuous.code, Some(3));
    assert!(vacuous.stdout.starts_with("vacuous: no run has a `pre` fact"), "{vacuous:?}");
    let bad = with_input(
        &["faults", "-", "--eot", "2"],
        "nodes a; p(a, x); pre(N, X) :- p(N, X); post(N, X) :- p(N, X), X != x; post(a, y);",
    );
    assert_eq!(bad.code, Some(1));
    assert!(
        bad.stdout.contains("is missing without any fault") && bad.stderr.contains("W0902"),
        "{bad:?}"
    );
    let timed =
        faults("redundant", &["--eot", "11", "--eff", "10", "--timeout", "0", "--format", "json"]);
    assert_eq!((timed.code, &timed.json()["basis"]), (Some(3), &"bound:time".into()));
}

#[test]
fn a_sweep_widens_until_a_counterexample() {
    let swept = |program: &str, options: &[&str]| {
        faults(program, &[&["--sweep", "--format", "json"], options].concat())
    };
    let found = swept("retry", &["--eot", "6", "--crashes", "1"]);
    let json = found.json();
    assert_eq!(
        (found.code, &json["verdict"]),
        (Some(1), &"counterexample".into()),
        "{}",
        found.stderr
    );
    let stages = json["sweep"].as_array().expect("stages");
    let row = |stage: &serde_json::Value| {
        let number = |name: &str| stage[name].as_u64().expect("a number");
        (
            number("eot"),
            number("eff"),
            number("crashes"),
            stage["verdict"].as_str().expect("a verdict").to_string(),
        )
    };
    let rows: Vec<_> = stages.iter().map(row).collect();
    let certified = |eot, eff, crashes| (eot, eff, crashes, "certified".to_string());
    assert_eq!(rows[0], (1, 0, 0, "early".into()));
    assert_eq!(rows[1..3], [certified(2, 0, 0), certified(2, 0, 1)][..]);
    assert_eq!(rows.last(), Some(&(3, 2, 1, "counterexample".into())), "{rows:?}");
    assert!(rows.contains(&certified(3, 2, 0)), "{rows:?}");
    assert_eq!(json["specification"]["eot"], 3);
    let runs: u64 = stages.iter().map(|stage| stage["runs"].as_u64().expect("runs")).sum();
    assert_eq!(json["runs"], runs);

    let certified = swept("redundant", &["--eot", "5", "--eff", "3", "--crashes", "1"]);
    assert_eq!((certified.code, &certified.json()["verdict"]), (Some(0), &"certified".into()));
    let json = certified.json();
    let last = json["sweep"].as_array().and_then(|stages| stages.last()).map(row);
    assert_eq!(last, Some((5, 3, 1, "certified".into())));
    let text = faults("redundant", &["--sweep", "--eot", "4"]).stdout;
    assert!(text.contains("\n  4    0 to 3  0        3 runs  certified\n"), "{text}");

    assert_eq!(swept("redundant", &["--eot", "1"]).json()["verdict"], "vacuous");
    let timed = swept("redundant", &["--timeout", "0"]);
    assert_eq!((timed.code, &timed.json()["basis"]), (Some(3), &"bound:time".into()));
    let bad = with_input(
        &["faults", "-", "--sweep", "--eot", "3"],
        "nodes a; p(a, x); pre(N, X) :- p(N, X); post(a, y);",
    );
    assert!(
        bad.stdout.starts_with("counterexample: ")
            && bad.stdout.contains("  too few rounds for the run without faults\n"),
        "{bad:?}"
    );
}

#[test]
fn a_fact_is_explained_in_the_run_in_which_it_matters() {
    let options = ["--eot", "4", "--eff", "2", "--crashes", "1", "--why"];
    let lost = faults("retry", &[&options[..], &["post(c, hello)"]].concat());
    assert!(
        lost.stdout.contains("Why post(c, hello) is not true with these faults\n"),
        "{}",
        lost.stdout
    );
    assert!(lost.stdout.contains("sent by a in round 3, is lost"), "{}", lost.stdout);
    let held =
        faults("redundant", &["--eot", "4", "--why", "post(c, hello)", "--format", "json"]).json();
    let why = &held["why"];
    assert_eq!((&why["run"], &why["holds"]), (&"failure-free".into(), &true.into()));
    assert_eq!(why["reasons"][0]["claim"], "holds");
    let none = faults("retry", &[&options[..], &["post(hello, b)"]].concat());
    assert!(
        none.stderr.contains("W0903")
            && none.stdout.contains("Why post(hello, b) is not true without faults")
    );
    // With `#`, `post` is a relation of a node, not of observers.
    let text =
        "nodes a, b; go(#a)@1; m(#b)@async :- go(#a); done()@next :- m(); done()@next :- done();
        alive(#b); pre(#b) :- alive(#b); post(#b) :- done(#b);";
    for fact in ["post(#b)", "done(#b)"] {
        let lost = with_input(&["faults", "-", "--eot", "4", "--why", fact], text).stdout;
        assert!(
            lost.contains("with these faults\n")
                && lost.contains("m(#b), sent by a in round 1, is lost"),
            "{lost}"
        );
    }
    for (fact, code) in [("post(d, hello)", "E0702"), ("nothing(a)", "E0702"), ("post(b", "E0")] {
        let refused = faults("retry", &[&options[..], &[fact]].concat());
        assert_eq!(refused.code, Some(2), "{fact}");
        assert!(refused.stderr.contains(code), "{}", refused.stderr);
    }
}

#[test]
fn options_of_check_are_usage_errors_in_rounds() {
    let of_runs =
        ["--omissions=1", "--restarts=1", "--duplications=1", "--faulty=a", "--witness=bad.json"];
    let of_searches =
        ["--max-transitions=9", "--no-reduction", "--without=staging", "--compare=log"];
    for option in of_runs.into_iter().chain(of_searches) {
        let output = faults("retry", &[option]);
        assert_eq!(output.code, Some(2), "{option}");
        let name = option.split('=').next().expect("a name");
        assert!(output.stderr.contains(name), "{option}: {}", output.stderr);
    }

    // Rounds use one thread, which is within any limit.
    assert_eq!(faults("retry", &["--threads=1"]).code, faults("retry", &[]).code);

    let help = watershed(&["faults", "--help"]).stdout;
    let words: Vec<&str> = help.split_whitespace().collect();
    assert!(words.join(" ").contains("watershed check --omissions 1"), "{help}");
}

#[test]
fn an_instance_replaces_the_programs_own() {
    let members = "nodes a, b; member(a, b); broadcast(a, hello)@1;";
    let output = faults(
        "retry",
        &["--instance", members, "--eot", "4", "--eff", "2", "--crashes", "1", "--format", "json"],
    );
    assert_eq!(output.json()["nodes"], serde_json::json!(["a", "b"]));
}
