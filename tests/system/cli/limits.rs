//! `--timeout`, `--max-memory` and Ctrl-C end every phase of every command.
//!
//! The tests check answers and processor time, which unlike the time on the clock does not grow on
//! a busy machine. Without its limit, each command takes tens of seconds or several gigabytes.

use super::schemas::{errors, strict};
use serde_json::Value;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::Duration;
use support::command::{
    Output, binary, directory, eventually, file, file_argument, signal_after, watershed, with_input,
};
use support::repository::read_text;
use wait4::Wait4 as _;

/// A correct program whose proof takes seconds.
const HARD_TO_PROVE: &str = include_str!("../../proofs/replicas/cells.ded");

fn many_facts(count: usize) -> String {
    let facts: String = (0..count).map(|value| format!("r(#a, {value});\n")).collect();
    format!("nodes a; output p;\n{facts}p(X)@next :- r(X), notin p(X);")
}

/// Starts a command whose standard input stays open, like a pipe that nobody closes.
fn waiting(arguments: &[&str]) -> Child {
    let child = binary()
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    child.expect("the binary starts")
}

/// Waits for a command whose input is still open, and kills it if it does not end. Returns its exit
/// code and its standard output.
fn ended(mut child: Child) -> (Option<i32>, String) {
    let input = child.stdin.take();
    eventually(|| child.try_wait().expect("its state").is_some());
    let _ = child.kill();
    let output = child.wait_with_output().expect("it ends");
    drop(input);
    (output.status.code(), String::from_utf8(output.stdout).expect("UTF-8"))
}

/// Runs a command on a program. Returns its output, and the processor time that it used.
fn measured(command: &str, program: &str, options: &[&str]) -> (Output, Duration) {
    let directory = directory();
    let program = file(directory.path(), "program.ded", program);
    // A pipe would fill up while this process waits.
    let [stdout, stderr] = ["stdout", "stderr"].map(|name| directory.path().join(name));
    let mut process = binary();
    process.arg(command).arg(program).args(options);
    process.stdout(File::create(&stdout).expect("a temporary file"));
    process.stderr(File::create(&stderr).expect("a temporary file"));
    let child = process.spawn().expect("the binary starts");
    let ended = child.wait4().expect("the binary ends");
    let [stdout, stderr] = [stdout, stderr].map(read_text);
    (Output { code: ended.status.code(), stdout, stderr }, ended.rusage.utime + ended.rusage.stime)
}

/// Runs a command with a timeout of one second. It must end at most one second later
/// (`docs/interface.md`), so on one thread it cannot use more than two seconds of processor time.
fn with_timeout(command: &str, program: &str, options: &[&str]) -> Output {
    let options = [options, &["--timeout", "1", "--threads", "1"]].concat();
    let (output, time) = measured(command, program, &options);
    assert!(time <= Duration::from_secs(2), "{command} {options:?} used {time:?}");
    output
}

#[test]
fn reading_ends_with_an_answer_in_each_format() {
    // Each command waits for most of a second, so all of them start before the first is examined.
    let commands =
        ["check", "classify", "run", "prove", "coordinate", "faults", "equiv", "flow", "replay"];
    let objects = commands.map(|command| {
        let more: &[&str] = match command {
            "equiv" => &["--", "tests/corpus/papers/marriage.ded"],
            "replay" => &["--schedule", "a"],
            _ => &[],
        };
        let arguments = [&[command, "--timeout", "0.1", "--format", "json", "-"], more].concat();
        (command, waiting(&arguments))
    });
    let text = waiting(&["check", "-", "--timeout", "0.1"]);
    let sarif = waiting(&["check", "-", "--timeout", "0.1", "--format", "sarif"]);
    let documents = [&["fmt", "-"][..], &["check", "-", "--format", "svg"]]
        .map(|command| (command, waiting(&[command, &["--timeout", "0.1"]].concat())));
    for (command, child) in objects {
        let (code, stdout) = ended(child);
        assert_eq!(code, Some(3), "{command}: {stdout}");
        let json: Value = serde_json::from_str(&stdout).expect("one object");
        assert_eq!(
            (&json["verdict"], &json["basis"]),
            (&"inconclusive".into(), &"bound:time".into()),
            "{command}"
        );
        assert_eq!(json["program"][0], "<stdin>", "{command}");
        assert_eq!(errors(&strict(command), &json), Vec::<String>::new(), "{command}");
    }
    let (code, text) = ended(text);
    assert_eq!((code, text.lines().count()), (Some(3), 2), "{text}");
    assert!(text.starts_with("inconclusive: the time limit was reached"), "{text}");
    let (code, sarif) = ended(sarif);
    let sarif: Value = serde_json::from_str(&sarif).expect("one object");
    assert_eq!(
        (code, &sarif["runs"][0]["results"][0]["ruleId"]),
        (Some(3), &"inconclusive".into())
    );
    for (command, child) in documents {
        let (code, stdout) = ended(child);
        assert_eq!(
            (code, stdout.as_str()),
            (Some(3), ""),
            "{command:?}: standard output is for a document"
        );
    }
}

#[cfg(unix)]
#[test]
fn a_signal_ends_a_command_that_waits_for_input() {
    let child = waiting(&["check", "-", "--format", "json"]);
    signal_after(&child, "-INT", Duration::ZERO);
    let (code, stdout) = ended(child);
    assert_eq!(code, Some(130), "{stdout}");
    let json: Value = serde_json::from_str(&stdout).expect("one object");
    assert_eq!(json["basis"], "bound:interrupt");
}

#[cfg(target_os = "linux")]
#[test]
fn a_hangup_stays_ignored_under_nohup() {
    let mut command = std::process::Command::new("nohup");
    command.arg(binary().get_program()).args(["check", "-"]);
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");

    // The mask has a bit for each signal, from SIGHUP (1) on. SIGTERM (15) gets its handler later.
    let has_signal = |mask: &str, signal: u32| {
        let status = read_text(format!("/proc/{}/status", child.id()));
        let bits = status.lines().find_map(|line| line.strip_prefix(mask)).expect("a mask");
        u128::from_str_radix(bits.trim(), 16).expect("a number") & (1 << (signal - 1)) != 0
    };
    eventually(|| has_signal("SigCgt:", 15));
    assert!(has_signal("SigIgn:", 1));

    signal_after(&child, "-TERM", Duration::ZERO);
    assert_eq!(ended(child).0, Some(130));
}

/// Starts a command on a program, with pipes that nobody reads until it has ended.
fn with_stalled_readers(directory: &Path, program: &str, arguments: &[&str]) -> Child {
    let program = file_argument(directory, "program.ded", program);
    waiting(&[arguments, &[&program]].concat())
}

/// A program whose text does not fit into a pipe.
fn long_program() -> String {
    format!("nodes a; output p; p(X) :- q(X); q(#a, {});", "x".repeat(200_000))
}

#[test]
fn a_timeout_ends_a_command_whose_output_is_not_read() {
    let directory = directory();
    let arguments = ["expand", "--timeout", "2"];
    let (code, stdout) = ended(with_stalled_readers(directory.path(), &long_program(), &arguments));
    assert_eq!(code, Some(3));
    assert!(stdout.len() < long_program().len());
}

#[cfg(unix)]
#[test]
fn a_signal_ends_a_command_whose_output_is_not_read() {
    for signal in ["-INT", "-TERM"] {
        let directory = directory();
        let mut child = with_stalled_readers(directory.path(), &long_program(), &["expand"]);
        let stdout = child.stdout.as_mut().expect("a pipe");
        stdout.read_exact(&mut [0]).expect("the command has begun to write");
        signal_after(&child, signal, Duration::ZERO);
        assert_eq!(ended(child).0, Some(130), "{signal}");
    }
}

#[test]
fn a_command_whose_warnings_are_not_read_still_answers() {
    let rule = |index| format!("p() :- q(), {}{index}();\n", "undefined".repeat(10));
    let program = format!("nodes a; output p; q(#a);\n{}", String::from_iter((0..500).map(rule)));
    let directory = directory();
    let arguments = ["check", "--timeout", "2"];
    let (code, stdout) = ended(with_stalled_readers(directory.path(), &program, &arguments));
    assert_eq!(code, Some(3), "{stdout}");
    assert!(stdout.starts_with("inconclusive: the time limit was reached"), "{stdout}");
}

#[cfg(unix)]
#[test]
fn a_timeout_ends_a_command_whose_output_file_is_a_pipe_without_a_reader() {
    let directory = directory();
    let pipe = directory.path().join("pipe");
    let created = std::process::Command::new("mkfifo").arg(&pipe).status();
    assert!(created.is_ok_and(|status| status.success()));

    let program = "tests/corpus/papers/marriage.ded";
    let pipe = pipe.to_str().expect("UTF-8");
    let child = waiting(&["check", program, "--timeout", "2", "--witness", pipe]);
    assert_eq!(ended(child).0, Some(3));
}

/// Z3 must not handle the signal itself. It would end one question, and then continue with the
/// next.
#[cfg(unix)]
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn a_signal_ends_a_proof() {
    let directory = directory();
    let program = file_argument(directory.path(), "hard.ded", HARD_TO_PROVE);
    let child = waiting(&["prove", &program]);
    signal_after(&child, "-INT", Duration::from_millis(500));
    assert_eq!(ended(child).0, Some(130));
}

#[cfg(target_os = "linux")]
#[test]
fn memory_is_limited_while_a_file_is_read() {
    // An endless sequence of facts.
    let mut facts = std::process::Command::new("yes")
        .arg("p(#a, x);")
        .stdout(Stdio::piped())
        .spawn()
        .expect("`yes`");
    let mut command = binary();
    command
        .args(["check", "-", "--max-memory", "200MB", "--format", "json"])
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut child =
        command.stdin(facts.stdout.take().expect("a pipe")).spawn().expect("the binary starts");
    drop(command);
    // `wait` also counts the memory of this process, from which the child was forked. So read the
    // memory from `/proc`.
    let status = format!("/proc/{}/status", child.id());
    let mut peak = 0;
    let ended = loop {
        if let Some(ended) = child.try_wait().expect("a child") {
            break ended;
        }
        let status = std::fs::read_to_string(&status).unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        peak = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse().ok()).unwrap_or(peak);
        std::thread::sleep(Duration::from_millis(1));
    };
    assert_eq!(ended.code(), Some(3));
    assert!((20 << 10..220 << 10).contains(&peak), "{peak} KiB");
    facts.wait().expect("`yes` ends with its reader");
}

#[cfg(unix)]
#[test]
fn binary_data_is_no_schedule() {
    let output =
        watershed(&["replay", "tests/corpus/papers/marriage.ded", "--schedule", "/dev/zero"]);
    assert_eq!(output.code, Some(2), "{output:#?}");
    assert!(output.stderr.contains("zero byte"), "{output:#?}");
}

#[test]
fn rounds_with_faults_are_limited() {
    let program =
        "nodes a, b; log(#a, x)@1; log(X)@next :- log(X); log(#M, X)@async :- log(#N, X), node(M);
        pre(X) :- log(X); post(X) :- log(X);";
    let question = ["faults", "-", "--eot", "1000000", "--eff", "2", "--crashes", "1"];
    let output =
        with_input(&[&question[..], &["--timeout", "1", "--format", "json"]].concat(), program);
    assert_eq!(output.code, Some(3), "{output:#?}");
    assert_eq!(output.json()["verdict"], "inconclusive");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn proofs_are_limited() {
    let at_once = with_input(&["prove", "-", "--timeout", "0"], HARD_TO_PROVE);
    for output in [at_once, with_timeout("prove", HARD_TO_PROVE, &[])] {
        assert_eq!(output.code, Some(3), "{output:#?}");
        let headline = output.stdout.lines().next().expect("a headline");
        assert!(headline.contains("the time limit was reached"), "{output:#?}");
    }
}

/// Each command takes less than a second. With one scan of the relation for each fact, it would
/// take minutes.
#[test]
fn many_facts_are_negated_in_time() {
    const LONGEST: Duration = Duration::from_secs(5);
    let program = many_facts(40_000);
    let (run, time) = measured("run", &program, &["--format", "json"]);
    assert_eq!(run.code, Some(0), "{}", run.stderr);
    assert!(time <= LONGEST, "`run` used {time:?}");
    let schedule = run.json()["schedule"].as_str().expect("a schedule").to_string();
    let (replay, time) = measured("replay", &program, &["--schedule", &schedule, "-q"]);
    assert_eq!(replay.code, Some(0), "{}", replay.stderr);
    assert!(time <= LONGEST, "`replay` used {time:?}");
}

/// A search quickly finds two runs that differ. Replaying and drawing them takes seconds.
#[test]
#[ignore = "slow"]
fn evidence_is_limited() {
    let race = "e(#a, x)@1; e(#a, y)@1; m(#b, X)@async :- e(#a, X); seen()@next :- m(X); seen()@next :- seen();
        first(X)@next :- m(X), notin seen(); first(X)@next :- first(X); output first; nodes b;";
    let program = many_facts(40_000).replace("#a", "#b").replace("output p;", "") + race;
    let output = with_timeout("check", &program, &[]);
    let verdict = output.stdout.split(':').next();
    assert!(
        matches!(
            (output.code, verdict),
            (Some(1), Some("diffluent")) | (Some(3), Some("inconclusive"))
        ),
        "{output:#?}"
    );
    let contested = with_timeout("check", &program, &["--format", "json"]);
    assert!(matches!(contested.code, Some(1 | 3)), "{contested:#?}");
    contested.json();
}

#[test]
fn coordination_is_limited() {
    let output = with_timeout("coordinate", &many_facts(100_000), &["-q"]);
    assert!(matches!(output.code, Some(0 | 3)), "{output:#?}");
}

/// A theorem decides each size without looking at the time, so it is the watchdog that ends this
/// range.
#[test]
fn a_timeout_says_which_sizes_are_verified() {
    let program = "const n = 1; nodes a; output p; q(#a, n); p(X) :- q(X);";
    let arguments =
        ["check", "-", "--const", "n=1..1000000000", "--timeout", "0.1", "--format", "json"];
    let output = with_input(&arguments, program);
    let json = output.json();
    assert_eq!((output.code, &json["basis"]), (Some(3), &"bound:time".into()), "{json:#}");
    assert_eq!(errors(&strict("check"), &json), Vec::<String>::new());

    let stopped_at = json["sizes"]["stopped_at"][0]
        .as_str()
        .and_then(|size| size.strip_prefix("n=")?.parse().ok());
    let verified = match stopped_at.expect("a size") {
        1_u64 => serde_json::json!([]),
        2 => serde_json::json!([["n=1"]]),
        size => serde_json::json!([[format!("n=1..{}", size - 1)]]),
    };
    assert_eq!(json["sizes"]["verified"], verified);
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn each_search_uses_most_of_the_memory_but_no_more() {
    let searches = [
        ("never bad;", "--threads=1"),
        ("finally never bad;", "--threads=2"),
        ("never bad;", "--no-reduction"),
    ];
    let percentages = searches.map(|(property, option)| {
        let arguments =
            ["check", "-", "--no-theorems", "--max-memory=200M", "--format=json", option];
        let text = format!("{} {property}", support::generators::HUGE_RING);
        let answer = with_input(&arguments, &text).json();
        assert_eq!(answer["basis"], "bound:memory");
        assert!(answer["frontier"].as_u64() > Some(0), "the search stops by itself: {answer}");
        answer["statistics"]["peak_bytes"].as_u64().expect("a number") / 2_000_000
    });

    // A search stops early if one of its hash tables has no room to double.
    assert!(percentages.iter().all(|used| (75..100).contains(used)), "{percentages:?}");
    assert!(percentages.iter().any(|&used| used >= 85), "{percentages:?}");
}

#[test]
#[cfg(target_os = "linux")]
fn the_default_memory_limit_stays_within_ulimit() {
    let scratch = directory();
    let values = "v(X) :- n(X); v(X + 1) :- v(X), X < 3000; p(X, Y) :- v(X), v(Y);";
    file(scratch.path(), "pairs.ded", &format!("nodes a; output p; n(#a, 0); {values}"));
    let command = "ulimit -v 600000; watershed explore pairs.ded --quiet --max-facts 100000000";
    let (printed, exit) = support::command::shell(command, 0, scratch.path());
    assert!(printed.contains("the memory limit was reached"), "{printed}");
    assert_eq!(exit, 3);
}
