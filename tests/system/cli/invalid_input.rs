//! Invalid input: exit code 2, with diagnostics on standard error and in the JSON object.

use support::command::{
    binary, corpus, directory, file_argument, json_answer, strings, watershed, with_input,
};
use support::repository::write_file;

#[test]
fn every_program_that_must_be_refused_is() {
    let mut seen = 0;
    for entry in std::fs::read_dir(corpus("papers/errors")).expect("the corpus") {
        let path = entry.expect("an entry").path();
        for command in ["check", "classify", "explore", "run"] {
            let output = watershed(&[command, path.to_str().expect("UTF-8"), "--format", "json"]);
            assert_eq!(output.code, Some(2), "{command} {path:?}: {output:#?}");
            let json = output.json();
            assert_eq!(json["command"], command);
            let diagnostic = &json["diagnostics"][0];
            assert_eq!(diagnostic["severity"], "error");
            assert!(
                diagnostic["line"].as_u64() > Some(0) && diagnostic["column"].as_u64() > Some(0)
            );
            assert!(
                output.stderr.contains(diagnostic["code"].as_str().expect("a code")),
                "{}",
                output.stderr
            );
        }
        seen += 1;
    }
    assert!(seen > 5);
}

#[test]
fn usage_errors_have_exit_code_2() {
    let file = corpus("papers/marriage.ded");
    for arguments in [
        &[][..],
        &["chekc"],
        &["check"],
        &["check", &file, "--max-state", "3"],
        &["check", &file, "--format", "yaml"],
        &["explore", &file, "--format", "sarif"],
        &["classify", &file, "--format", "sarif"],
        &["replay", &file],
        &["run", &file, "--seed", "1", "--fifo"],
        &["check", &file, "-q", "-v"],
        &["check", "no-such-file.ded"],
        &["check", "benchmarks"],
    ] {
        let output = watershed(arguments);
        assert_eq!(output.code, Some(2), "{arguments:?}: {output:#?}");
        assert!(!output.stderr.is_empty() && output.stdout.is_empty(), "{arguments:?}");
    }
    let json = json_answer(&["check", &file, "--max-state", "3"]);
    assert_eq!(json["diagnostics"][0]["code"], "E0606");
    for arguments in [&["--help"][..], &["--version"], &["help", "check"], &["check", "--help"]] {
        assert_eq!(watershed(arguments).code, Some(0), "{arguments:?}");
    }
}

#[test]
fn numbers_that_make_no_sense_are_diagnostics() {
    let file = corpus("papers/marriage.ded");
    for (option, text) in [
        ("--max-states", "many"),
        ("--max-states", "-1"),
        ("--max-states", ""),
        ("--max-transitions", "1.5"),
        ("--max-facts", "0x10"),
        ("--max-memory", "3 gigs"),
        ("--max-memory", "1"),
        ("--max-memory", "63MiB"),
        ("--timeout", "-1"),
        ("--timeout", "soon"),
        ("--max-models", "x"),
        ("--threads", "0"),
    ] {
        let is_for_searches = ["--max-models", "--threads"].contains(&option);
        for command in ["check", "explore"].into_iter().chain((!is_for_searches).then_some("run")) {
            let output = watershed(&[command, &file, option, text, "--format", "json"]);
            assert_eq!(output.code, Some(2), "{command} {option} {text}: {output:#?}");
            assert!(
                output.stderr.contains("error[E0607]") && output.stdout.contains("E0607"),
                "{command} {option} {text}"
            );
        }
    }
    let huge = watershed(&[
        "check",
        &file,
        "--max-states",
        &"9".repeat(40),
        "--timeout",
        &"9".repeat(400),
        "-q",
    ]);
    assert_eq!(huge.code, Some(1), "{huge:#?}");
}

#[test]
fn nothing_to_run_is_an_error() {
    for text in ["", "// nothing\n", "p(#X, Y) :- q(#X), r(#Y);"] {
        for command in ["check", "explore", "run"] {
            let output = with_input(&[command, "-", "--format", "json"], text);
            assert_eq!(output.code, Some(2), "{command} `{text}`: {output:#?}");
        }
    }
    let json = with_input(&["run", "-", "--format", "json"], "p(#X) :- q(#X);").json();
    assert!(
        json["diagnostics"].as_array().is_some_and(|all| all.iter().any(|d| d["code"] == "E0507")),
        "{json}"
    );
    let rules_of_dedalus_plus = "m(#Y)@async :- q(#X, Y); m(#X)@next :- m(#X);";
    assert_eq!(
        with_input(&["check", "-", "-q"], rules_of_dedalus_plus).code,
        Some(0),
        "a theorem needs no network"
    );
}

#[test]
fn a_rule_that_errs_is_reported_with_its_run() {
    let program = "m(#S, X)@async :- go(#C, S, X); got(X) :- m(X); share(10 / X) :- got(X);\n\
                   go(#c, s, 0)@1; go(#c, s, 5)@1; nodes c, s;";
    for command in ["check", "explore", "run"] {
        let output = with_input(&[command, "-", "--format", "json"], program);
        assert_eq!(output.code, Some(2), "{command}: {output:#?}");
        let json = output.json();
        let found = json["diagnostics"]
            .as_array()
            .and_then(|all| all.iter().find(|d| d["code"] == "E0801"))
            .cloned();
        let found = found.unwrap_or_else(|| panic!("{command}: {json}"));
        assert_eq!(found["line"], 1);
        assert!(output.stderr.contains("m(#s, 0)"), "the run is named: {}", output.stderr);
    }
}

#[test]
fn unreadable_and_odd_files_are_refused() {
    let directory = directory();
    let latin = directory.path().join("latin.ded");
    write_file(&latin, [b'p', 0xE9]);
    let output = watershed(&["check", latin.to_str().expect("UTF-8")]);
    assert_eq!(output.code, Some(2));
    assert!(output.stderr.contains("E0603"), "{}", output.stderr);
    let deep = file_argument(
        directory.path(),
        "deep.ded",
        &format!("p({}1{});", "(".repeat(50_000), ")".repeat(50_000)),
    );
    assert_eq!(watershed(&["check", &deep]).code, Some(2));
}

#[test]
fn a_closed_standard_output_is_no_panic() {
    let mut child = binary()
        .args(["check", &corpus("papers/marriage.ded")])
        .stdout(std::process::Stdio::piped())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .expect("the binary starts");
    drop(child.stdout.take());
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(1));
    assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn warnings_are_drawn_and_change_nothing() {
    let program = "p(#X) :- q(#X, Y); q(#a, 1);";
    let output = with_input(&["check", "-"], program);
    assert_eq!(output.code, Some(0), "{output:#?}");
    assert!(output.stderr.contains("warning[W0214]"), "{}", output.stderr);
    assert_eq!(
        with_input(&["check", "-", "-q"], program).stderr,
        output.stderr,
        "the answer may be about another program"
    );
    assert_eq!(with_input(&["check", "-", "-q"], "nodes a, a; q(#a); p() :- q();").stderr, "");
}

/// Returns the codes and the help texts of all diagnostics.
fn diagnosed(options: &[&str], program: &str) -> Vec<(String, String)> {
    let json = with_input(&[&["check", "-", "--format", "json"], options].concat(), program).json();
    let help = |d: &serde_json::Value| strings(&d["help"]).join("; ");
    let found = json["diagnostics"].as_array().expect("diagnostics");
    found.iter().map(|d| (d["code"].as_str().expect("a code").to_string(), help(d))).collect()
}

const COUNTED: &str = "nodes c, s;\noutput total;\ngo(#c, s, 1)@1;\ngot(#S, X)@async :- \
    go(#C, S, X);\n\
                       got(#S, X)@next :- got(#S, X);\ntotal(#S, count<X>) :- got(#S, X);\n";

#[test]
fn one_mistake_is_one_diagnostic_that_says_what_to_write() {
    for (right, wrong, code, help) in [
        ("count<X>", "cnt<X>", "E0116", "`count<X>`"),
        ("count<X>", "count(X)", "E0102", "`count<X>`"),
        ("@next :-", "@next :", "E0102", "`:-`"),
        ("@next :-", "@next =:", "E0102", "`:-`"),
        (
            "count<X>) :- got(#S, X)",
            "count<X>) :- got(#S, X), not in go(#S, X, X)",
            "E0115",
            "`notin p(X)`",
        ),
        ("count<X>) :- got(#S, X)", "count<X>) :- got(#S, X), X =< 3", "E0102", "`<=`"),
        ("count<X>) :- got(#S, X)", "count<Y>) :- got(#S, X), Y := X + 3", "E0102", "`Y == X + 1`"),
        (
            "count<X>) :- got(#S, X)",
            "count<X>) :- got(#S, X) and go(#S, Y, Z)",
            "E0102",
            "separated by `,`",
        ),
        (
            "count<X>) :- got(#S, X)",
            "count<X>) :- got(#S, X) /\\ go(#S, Y, Z)",
            "E0101",
            "separated by `,`",
        ),
        (
            "count<X>) :- got(#S, X)",
            "count<X>) :- got(#S, X) \\/ go(#S, X, X)",
            "E0101",
            "one rule for each",
        ),
        ("output total", "Output total", "E0109", "did you mean `output`?"),
        ("nodes c, s", "node c, s", "E0109", "did you mean `nodes`?"),
        ("nodes c, s", "nodes c s", "E0102", "separated by `,`"),
        ("nodes c, s;", "# note\nnodes c, s;", "E0102", "`//`"),
        ("nodes c, s;", "-- note\nnodes c, s;", "E0102", "`//`"),
        ("go(#c, s, 1)@1;", "go(#c, s, 1)@1; go(c, s, 2)@1;", "E0201", "write `#` before it"),
        ("output total", "output totl", "E0203", "did you mean `total`?"),
        (
            "got(#S, X)@next",
            "got(#S, Value)@next :- got(#S, Valeu); got(#S, X)@next",
            "E0401",
            "did you mean `Valeu`?",
        ),
        (
            "(#S, X)@async :- go(#C, S,",
            "(#srv, X)@async :- go(#C, _,",
            "E0513",
            "add it to the `nodes` declaration",
        ),
        (
            "got(#S, X);\n",
            "got(#S, X);\ntotal(#q, X) :- got(#q, X);\n",
            "E0513",
            "add it to the network",
        ),
    ] {
        let program = COUNTED.replacen(right, wrong, 1);
        assert_ne!(program, COUNTED, "{right}");
        let found = diagnosed(&[], &program);
        assert_eq!(found.len(), 1, "{wrong}: {found:#?}");
        assert!(found[0].0 == code && found[0].1.contains(help), "{wrong}: {found:#?}");
    }
    assert_eq!(diagnosed(&[], COUNTED), []);
}

#[test]
fn a_broken_item_hides_no_other_mistake() {
    let program =
        COUNTED.replace("count<X>", "cnt<X>").replace("output total", "output total, gott");
    let codes: Vec<String> = diagnosed(&[], &program).into_iter().map(|found| found.0).collect();
    assert_eq!(codes, ["E0116", "E0203"], "`total` stands in the broken rule, `gott` nowhere");
}

#[test]
fn names_given_to_options_are_checked() {
    for (option, names, expected) in [
        ("--nodes", "c,s,t", None),
        ("--nodes", "c,server", Some(("E0513", "if `s` is a node"))),
        ("--nodes", "c,s,C", None),
        ("--nodes", ",", Some(("E0506", "at least one"))),
        ("--nodes", "c,s2", Some(("W0506", "did you mean `s`?"))),
        ("--compare", "total,got", None),
        ("--compare", "totl", Some(("E0203", "did you mean `total`?"))),
        ("--compare", "", Some(("E0203", "at least one"))),
    ] {
        let found = diagnosed(&[option, names], COUNTED);
        let expected: Vec<(&str, &str)> = expected.into_iter().collect();
        assert_eq!(found.len(), expected.len(), "{option} {names}: {found:#?}");
        for (found, (code, help)) in found.iter().zip(expected) {
            assert!(found.0 == code && found.1.contains(help), "{option} {names}: {found:#?}");
        }
    }
}

#[test]
fn a_command_rejects_the_options_that_would_have_no_effect() {
    for (command, options) in [
        ("run", "--max-models --threads --no-reduction --without"),
        (
            "replay",
            "--max-states --max-transitions --max-models --threads --no-reduction --without",
        ),
        ("explore", "--no-theorems"),
        ("conform", "--compare --max-models --threads --no-reduction --without"),
    ] {
        let help = watershed(&[command, "--help"]).stdout;
        assert!(help.contains("--timeout") && help.contains("--max-facts"), "{help}");
        for option in options.split(' ') {
            let output = watershed(&[command, option]);
            assert_eq!(output.code, Some(2), "{command} {option}");
            assert!(
                output.stderr.contains(&format!("unexpected argument '{option}'")),
                "{output:#?}"
            );
        }
    }
}

#[test]
fn the_help_lists_everyday_commands_first_and_omits_those_for_packagers() {
    let help = watershed(&["--help"]).stdout;
    let groups = help.lines().take_while(|&line| line != "Options:");
    let first_words = groups.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let listed: Vec<&str> = first_words.filter(|name| !name.is_empty()).collect();
    let verifying = "check prove faults equiv test coordinate classify flow reclaim drive conform";
    let others = "run replay explore serve fmt expand lsp explain reproduce help";
    assert_eq!(listed.join(" "), format!("{verifying} {others}"));
    let tool = cli::commands::command();
    let names = tool.get_subcommands().map(clap::Command::get_name);
    let omitted: Vec<&str> = names.filter(|name| !listed.contains(name)).collect();
    assert_eq!(omitted, ["completions", "man"], "every other command needs a group");
}

#[test]
fn only_the_long_help_lists_advanced_options() {
    let tool = cli::commands::command();
    for advanced in ["max-transitions", "max-facts"] {
        let has_it = |command: &&clap::Command| {
            command.get_arguments().any(|one| one.get_long() == Some(advanced))
        };
        let commands: Vec<&str> =
            tool.get_subcommands().filter(has_it).map(clap::Command::get_name).collect();
        assert!(commands.contains(&"check"), "{advanced}");
        for command in commands {
            let lists =
                |flag| watershed(&[command, flag]).stdout.contains(&format!("  --{advanced} <"));
            assert!(lists("--help") && !lists("-h"), "{command} --{advanced}");
        }
    }
}
