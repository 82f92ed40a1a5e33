//! Protects the files of users: no command replaces a file that it reads, or reads a file that the
//! user did not name.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use support::command::{Output, binary, corpus, directory, file, shell, with_input};
use support::repository::read_text;

/// Runs the binary in a directory.
fn run_in(directory: &Path, arguments: &[&str]) -> Output {
    let output = binary()
        .current_dir(directory)
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .expect("the binary runs");
    Output {
        code: output.status.code(),
        stdout: String::from_utf8(output.stdout).expect("UTF-8"),
        stderr: String::from_utf8(output.stderr).expect("UTF-8"),
    }
}

/// Returns the files below a directory, with their contents.
pub(super) fn contents(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut contents = BTreeMap::new();
    for entry in std::fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            contents.extend(self::contents(&path));
        } else if path.is_file() {
            contents.insert(path.clone(), std::fs::read(path).expect("a file"));
        }
    }
    contents
}

fn copied(directory: &Path, name: &str) {
    std::fs::copy(corpus(name), directory.join(Path::new(name).file_name().expect("a name")))
        .expect("copied");
}

#[test]
fn an_output_never_replaces_a_file_that_the_command_reads() {
    let directory = directory();
    let at = directory.path();
    copied(at, "papers/marriage.ded");
    file(at, "outer.ded", "include \"marriage.ded\";");
    file(at, "prices.toml", "rounds = 10\n");
    file(at, "hosts", "localhost:1\nlocalhost:2\n");
    file(at, "schedule", "n1 ; n1\n");
    std::fs::hard_link(at.join("marriage.ded"), at.join("hard.ded")).expect("a link");
    #[cfg(unix)]
    std::os::unix::fs::symlink("marriage.ded", at.join("soft.ded")).expect("a link");
    let before = contents(at);
    for arguments in [
        "check marriage.ded --witness marriage.ded",
        "check marriage.ded -o ./marriage.ded",
        "check marriage.ded -o hard.ded",
        "check soft.ded --witness marriage.ded",
        "check marriage.ded --checkpoint soft.ded",
        "check outer.ded --witness marriage.ded",
        "check outer.ded -o marriage.ded --format json",
        "check marriage.ded -o new --witness ./new",
        "explore marriage.ded --checkpoint marriage.ded",
        "explore marriage.ded --processes 2 --hostfile hosts -o hosts",
        "prove marriage.ded --witness marriage.ded",
        "run marriage.ded -o marriage.ded",
        "replay marriage.ded --schedule schedule -o schedule",
        "coordinate marriage.ded -o marriage.ded",
        "coordinate marriage.ded --prices prices.toml -o prices.toml",
        "coordinate outer.ded -o marriage.ded",
        "faults outer.ded -o marriage.ded",
        "faults marriage.ded -o marriage.ded",
    ] {
        let output = run_in(at, &arguments.split(' ').collect::<Vec<_>>());
        assert_eq!(output.code, Some(2), "{arguments}: {output:#?}");
        assert!(
            output.stderr.contains("E0613") && output.stderr.contains("help: "),
            "{arguments}: {}",
            output.stderr
        );
        assert_eq!(contents(at), before, "{arguments}");
    }
    let devices =
        run_in(at, &["check", "marriage.ded", "--witness", "/dev/null", "-o", "/dev/null"]);
    assert_eq!(devices.code, Some(1), "{devices:#?}");
}

/// The test above must know all arguments that name files.
#[test]
fn every_argument_that_names_a_file_is_an_input_or_an_output() {
    let tool = cli::commands::command();
    let known =
        [&cli::invocation::outputs::INPUTS[..], &cli::invocation::outputs::OUTPUTS].concat();
    let mut seen = std::collections::BTreeSet::new();
    for command in tool.get_subcommands() {
        for argument in command.get_arguments() {
            let names = argument.get_value_names().unwrap_or_default();
            if names.iter().any(|name| {
                ["FILE", "LOG", "ADAPTER", "OTHER", "FILE|STRING", "CERTIFICATE"]
                    .contains(&name.as_str())
            }) {
                let id = argument.get_id().as_str();
                assert!(known.contains(&id), "{} {id}", command.get_name());
                seen.insert(id);
            }
        }
    }
    assert_eq!(seen.len(), known.len(), "{seen:?}");
}

#[test]
fn a_link_for_output_stays_a_link() {
    let directory = directory();
    let at = directory.path();
    copied(at, "papers/marriage.ded");
    file(at, "real.json", "old");
    std::os::unix::fs::symlink("real.json", at.join("link.json")).expect("a link");
    assert_eq!(run_in(at, &["check", "marriage.ded", "--witness", "link.json"]).code, Some(1));
    assert!(at.join("link.json").is_symlink());
    assert!(read_text(at.join("real.json")).starts_with('{'));
}

#[test]
fn a_program_includes_only_regular_files_below_its_directory() {
    let directory = directory();
    let at = directory.path();
    for name in ["own", "own/inner", "lib"] {
        std::fs::create_dir(at.join(name)).expect("a directory");
    }
    file(at, "lib/rules.txt", "q(X) :- p(X);");
    file(at, "own/inner/rules.ded", "include \"../facts.ded\"; q(X) :- p(X);");
    file(at, "own/facts.ded", "p(#a, 1);");
    file(at, "own/within.ded", "include \"inner/rules.ded\";");
    file(at, "own/outside.ded", "include \"../lib/rules.txt\"; include \"facts.ded\";");
    file(at, "own/environment.ded", "include \"/proc/self/environ\"; nodes a;");
    file(at, "own/fifo.ded", "include \"fifo\"; nodes a;");
    std::os::unix::fs::symlink("../lib/rules.txt", at.join("own/link")).expect("a link");
    file(at, "own/linked.ded", "include \"link\"; include \"facts.ded\";");
    let made = Command::new("mkfifo").arg(at.join("own/fifo")).status();
    assert!(made.is_ok_and(|status| status.success()));
    assert_eq!(run_in(at, &["check", "own/within.ded", "-q"]).code, Some(0));
    file(at, "lib/rules.ded", "q(X) :- p(X);");
    file(at, "own/beside.ded", "include \"../lib/rules.ded\"; include \"facts.ded\";");
    file(at, "own/inner/far.ded", "include \"../../lib/rules.ded\"; include \"../facts.ded\";");
    assert_eq!(run_in(&at.join("own"), &["check", "beside.ded", "-q"]).code, Some(0));
    let far = run_in(&at.join("own/inner"), &["check", "far.ded"]);
    assert_eq!(far.stderr.matches("error[E0612]").count(), 1, "{far:#?}");
    for program in ["own/outside.ded", "own/linked.ded"] {
        let refused = run_in(at, &["check", program]);
        assert_eq!(refused.code, Some(2), "{refused:#?}");
        assert!(
            refused.stderr.contains("E0612") && refused.stderr.contains("--include DIR"),
            "{}",
            refused.stderr
        );
        assert_eq!(
            run_in(at, &["check", program, "--include", "lib", "-q"]).code,
            Some(0),
            "{program}"
        );
    }
    for program in ["own/environment.ded", "own/fifo.ded"] {
        let output =
            binary().current_dir(at).env("SECRET", "hunter2").args(["check", program]).output();
        let errors = String::from_utf8(output.expect("the binary runs").stderr).expect("UTF-8");
        assert!(errors.contains("E0612") && !errors.contains("hunter2"), "{errors}");
    }
    // The same is true for the program that a component graph names.
    file(
        at,
        "own/graph.yaml",
        "program: ../lib/counter.ded\ncomponents:\n  Counter: { rules: [total] }\n",
    );
    file(at, "lib/counter.ded", "nodes s;\ntotal(X)@next :- seen(X);\nseen(#s, 1)@1;");
    let refused = run_in(&at.join("own"), &["flow", "graph.yaml"]);
    assert!(refused.code == Some(2) && refused.stderr.contains("E0612"), "{refused:#?}");
    let allowed = run_in(at, &["flow", "own/graph.yaml", "--include", "lib"]);
    assert!(!allowed.stderr.contains("E0612"), "{allowed:#?}");
}

#[test]
fn programs_may_include_programs_below_the_current_directory() {
    let directory = directory();
    let at = &directory.path().join("project");
    for folder in ["own", "lib"] {
        std::fs::create_dir_all(at.join(folder)).expect("a directory");
    }
    for name in ["lib/facts.ded", "lib/facts.txt", "../facts.ded"] {
        file(at, name, "p(#a)@1;");
    }
    for (link, target) in
        [("lib/text.ded", "facts.txt"), ("lib/far.ded", "../../facts.ded"), ("up", "..")]
    {
        std::os::unix::fs::symlink(target, at.join(link)).expect("a link");
    }
    let check = |included: &str| {
        file(
            at,
            "own/main.ded",
            &format!("include \"../{included}\"; keep p; output q; q(#a) :- p(#a);"),
        );
        run_in(at, &["check", "own/main.ded"])
    };
    assert_eq!(check("lib/facts.ded").code, Some(0));
    for included in ["lib/facts.txt", "../facts.ded", "lib/text.ded", "lib/far.ded", "up/facts.ded"]
    {
        let errors = check(included).stderr;
        assert!(
            errors.contains("E0612") && errors.matches("-->").count() == 1,
            "{included}: {errors}"
        );
    }
}

#[test]
fn programs_that_are_tested_together_may_include_each_other() {
    let directory = directory();
    let at = directory.path();
    for name in ["lib", "cases"] {
        std::fs::create_dir(at.join(name)).expect("a directory");
    }
    file(at, "lib/rules.txt", "q(X) :- p(X);\n");
    file(at, "cases/one.ded", "// expect: confluent\ninclude \"../lib/rules.txt\";\np(#a, 1);\n");
    let tested = run_in(at, &["test", "."]);
    assert_eq!(tested.code, Some(0), "{tested:#?}");
    assert_eq!(run_in(at, &["test", "cases"]).code, Some(1));
}

#[test]
fn what_is_no_text_is_not_printed() {
    let directory = directory();
    let at = directory.path();
    file(at, "binary.ded", "nodes a;\0\u{1}secret");
    let output = run_in(at, &["check", "binary.ded"]);
    assert_eq!(output.code, Some(2));
    assert!(
        output.stderr.contains("E0603") && !output.stderr.contains("secret"),
        "{}",
        output.stderr
    );
    let zero = run_in(at, &["replay", "binary.ded", "--schedule", "/dev/zero"]);
    assert_eq!(zero.code, Some(2), "{zero:#?}");
}

#[test]
fn a_schedule_without_steps_and_an_unknown_witness_are_refused() {
    let directory = directory();
    let at = directory.path();
    copied(at, "papers/marriage.ded");
    file(at, "empty", "");
    file(at, "comment", "// no step\n");
    for schedule in ["empty", "comment", ""] {
        let output = run_in(at, &["replay", "marriage.ded", "--schedule", schedule]);
        assert_eq!(output.code, Some(2), "{schedule}: {output:#?}");
        assert!(output.stderr.contains("E0712"), "{}", output.stderr);
    }
    assert_eq!(run_in(at, &["check", "marriage.ded", "--witness", "runs.json"]).code, Some(1));
    let witness = read_text(at.join("runs.json"));
    assert_eq!(run_in(at, &["replay", "marriage.ded", "--schedule", "runs.json"]).code, Some(0));
    for schema in ["99", "0", "\"1\""] {
        let other = witness.replacen("\"schema\": 1", &format!("\"schema\": {schema}"), 1);
        assert_ne!(other, witness);
        file(at, "other.json", &other);
        let output = run_in(at, &["replay", "marriage.ded", "--schedule", "other.json"]);
        assert_eq!(output.code, Some(2), "{schema}: {output:#?}");
        assert!(
            output.stderr.contains("E0705") && output.stderr.contains("schema"),
            "{}",
            output.stderr
        );
    }
    let piped =
        with_input(&["replay", &corpus("papers/marriage.ded"), "--schedule", "-"], &witness);
    assert_eq!(piped.code, Some(0), "{piped:#?}");
}

/// Output never contains hidden characters or characters that control a terminal, even if the input
/// does.
#[test]
fn output_has_no_hidden_characters() {
    const NAME: &str = "a\u{1b}[2J\u{1b}]0;t\u{7}\nerror: forged\u{202e}\u{200b}.ded";
    let directory = directory();
    let at = directory.path();
    let symbol = r"x\u{1b}[31m\u{202e}\n\u{200b}\u{9b}";
    let marriage = read_text(corpus("papers/marriage.ded"));
    let hostile = marriage.replace("groom", &format!("\"{symbol}\"")).replace("\"\"", "\"");
    file(at, NAME, &hostile);
    file(at, &format!("bad{NAME}"), "p(X) :- \u{202e}q(\u{9b}X;\n// \u{1b}[2J");
    let check = |arguments: &[&str]| {
        let output = run_in(at, arguments);
        for text in [&output.stdout, &output.stderr] {
            let hidden = text.chars().find(|&c| c != '\n' && dedalus::escape::is_hidden(c));
            assert_eq!(hidden, None, "{arguments:?}: {text}");
            assert!(
                !text.lines().any(|line| line.starts_with("error: forged")),
                "{arguments:?}: {text}"
            );
        }
        output
    };
    for format in ["text", "json", "sarif", "html", "svg", "itf"] {
        let output = check(&["check", NAME, "--format", format]);
        assert_eq!(output.code, Some(1), "{format}: {output:#?}");
        check(&["check", &format!("bad{NAME}"), "--format", format]);
        if format != "sarif" {
            check(&["run", NAME, "--format", format]);
        }
    }
    let sarif = run_in(at, &["check", NAME, "--format", "sarif"]).json().to_string();
    assert!(
        sarif.contains("a%1B%5B2J%1B%5D0%3Bt%07%0Aerror%3A%20forged%E2%80%AE%E2%80%8B.ded"),
        "{sarif}"
    );
    let json = run_in(at, &["check", NAME, "--format", "json"]).json();
    assert_eq!(json["program"][0], NAME, "data is what it is");
    for command in ["classify", "prove", "explore", "coordinate", "test", "faults"] {
        check(&[command, NAME]);
    }
    check(&["classify", NAME, "--format", "dot"]);
    check(&["equiv", NAME, "--", NAME]);
    check(&["fmt", "--check", NAME]);
    check(&["check", "no\u{1b}[2Jfile"]);
    check(&["check", "--no\u{1b}[2J\n\u{202e}option"]);
    check(&["check", NAME, "-o", &format!("out{NAME}")]);
    // The suggested command is quoted for a shell, so that the shell finds the file with this name.
    let text = run_in(at, &["check", NAME, "-v"]).stdout;
    let command = text
        .lines()
        .find_map(|line| Some(line.split_once(": watershed replay ")?.1))
        .expect("a command");
    let binary = env!("CARGO_BIN_EXE_watershed");
    let typed = Command::new("bash")
        .current_dir(at)
        .args(["-c", &format!("{binary} replay {command}")])
        .output();
    assert_eq!(typed.expect("a shell").status.code(), Some(0), "{command}");
}

#[cfg(unix)]
#[test]
fn a_witness_that_goes_to_an_open_log_is_added_to_it() {
    let directory = directory();
    let at = directory.path();
    std::fs::copy(corpus("papers/marriage.ded"), at.join("a.ded")).expect("copied");
    // The test uses its own link to standard output, because a bug could replace `/dev/stdout`.
    std::os::unix::fs::symlink("/dev/stdout", at.join("stdout")).expect("a link");
    std::os::unix::fs::symlink("/dev/fd/3", at.join("third")).expect("a link");

    for redirected in [
        "--witness stdout >> log",
        "--witness stdout | cat >> log",
        "--witness log >> log",
        "--witness /dev/fd/2 2>> log >&2",
        "--witness /dev/fd/3 3>> log >> log",
        "--witness /dev/fd/3 3>> log | cat >> log",
        "--witness third 3>> log | cat >> log",
    ] {
        file(at, "log", "earlier\n");
        shell(&format!("watershed check a.ded -q {redirected}"), 0, at);
        let log = read_text(at.join("log"));
        assert!(log.starts_with("earlier\n{"), "{redirected}: {log}");
        assert!(log.contains("}\ndiffluent: "), "{redirected}: {log}");
    }

    // Without `>>`, the answer would overwrite a witness that was written by other means.
    shell("watershed check a.ded -q --witness stdout > log", 0, at);
    let log = read_text(at.join("log"));
    assert!(log.starts_with('{') && log.contains("}\ndiffluent: "), "{log}");
}
