//! Checks logs with `conform`: logs of random runs, which must be accepted, altered logs, a long
//! log, and the logs of a real service with a bug that can be switched on.
//!
//! [`mixed`] compares the answers with a plain search.

mod mixed;

use conform::log::ParsedLog;
use conform::question::{Conformance, conform};
use dedalus::program::{Fact, Program, RelationKind, When};
use machine::{SchedulingPolicy, run};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::log::{LogGuarantees, LoggedStep};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use support::command::{Output, directory, file_argument, watershed};
use support::load::Source;
use support::repository::write_file;
use support::seeds;
use watershed::commands::test::collect_programs;

/// Returns a line for each step of a run. It has the messages that arrive, and some or all of the
/// facts and sent messages.
pub(crate) fn logged(
    program: &Program,
    records: &[StepRecord],
    has_inputs: bool,
    random: &mut ChaCha8Rng,
) -> Vec<Value> {
    let line = |record: &StepRecord| {
        let mut some = |facts: Vec<String>| {
            let count = if random.random_bool(0.5) {
                facts.len()
            } else {
                random.random_range(0..=facts.len().min(3))
            };
            facts.sample(random, count).cloned().collect::<Vec<String>>()
        };
        let at_node = |fact| program.show_fact(record.node, fact);
        // The built-in relation `node` cannot be named in a log.
        let is_named = |fact: &&Fact| {
            !program.relation(fact.relation).builtin && !program.is_helper(fact.relation)
        };
        let sent = record.sent.iter().map(|message| message.show(program));
        let received = record.delivered.iter().map(|delivered| at_node(&delivered.fact));
        let mut line = json!({
            "node": program.show_node(record.node).trim_matches('"'),
            "received": received.collect::<Vec<_>>(),
            "holds": some(record.derived.iter().filter(is_named).map(at_node).collect()),
            "sent": some(sent.collect()),
        });
        if has_inputs {
            let is_input = |relation| program.relation(relation).kind == RelationKind::Event;
            let given = program.facts.iter().filter(|given| {
                given.node == record.node
                    && given.when == When::Step(record.step)
                    && is_input(given.fact.relation)
            });
            let offered = record
                .input
                .iter()
                .map(|offer| program.show_fact(record.node, &program.input_of(offer)));
            line["input"] = given.map(|given| at_node(&given.fact)).chain(offered).collect();
        }
        line
    };
    records.iter().map(line).collect()
}

/// Reads a log for a program.
///
/// # Panics
/// Panics if the log is not valid.
pub(crate) fn steps(program: &Program, lines: &[Value]) -> Vec<LoggedStep> {
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let log = ParsedLog::read("log", &text).expect("a valid log");
    log.steps(program).unwrap_or_else(|wrong| panic!("{wrong:?}\n{text}"))
}

fn program(path: &Path) -> Option<Program> {
    let program = Source::file(path).read().program?.0;
    // Timers that the log lacks could fire at any time, and properties would need a second search.
    let has_only_messages =
        program.environment.timers.is_empty() && program.environment.inputs.is_empty();
    (has_only_messages && !program.nodes.is_empty())
        .then_some(Program { properties: Vec::new(), ..program })
}

/// Returns the programs of the corpus that have only messages.
fn corpus() -> Vec<(String, Program)> {
    let mut files = Vec::new();
    collect_programs(Path::new("tests/corpus"), &mut files).expect("the corpus can be read");
    files.sort();
    let read = files.into_iter().filter_map(|path| {
        let name = path.display().to_string();
        program(&path).map(|program| (name, program))
    });
    read.collect()
}

fn limited() -> Budget {
    Budget { max_states: 200_000, ..Budget::default() }
}

#[test]
fn logs_of_random_runs_are_accepted_without_half_of_their_lines() {
    let (programs, logs) = (corpus(), seeds::capped(seeds::size(30, 200)));
    let (mut accepted, mut refused, mut wrong) = (0, 0, Vec::new());
    for seed in seeds::range(logs) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let (name, program) = programs.choose(&mut random).expect("a program");
        let records = run(program, SchedulingPolicy::Seeded(seed), &limited()).records;
        let mut lines = logged(program, &records, false, &mut random);
        let answer = |lines: &[Value], max_states| {
            let log = steps(program, lines);
            let budget = Budget { max_states, ..limited() };
            let answer = conform(program, &log, LogGuarantees::default(), &budget, &mut |_| ());
            (answer.expect("no rule fails in this run").result, log)
        };
        lines.retain(|_| random.random_bool(0.5));
        match answer(&lines, 200_000).0 {
            Conformance::Accepted(_) => accepted += 1,
            Conformance::Open { .. } => {
                println!("seed {seed}, {name}: no run found within the limit")
            }
            other => wrong.push(format!("seed {seed}, {name}: {other:?}")),
        }
        // A line gets the facts of another line of its node.
        let Some(at) = (0..lines.len()).collect::<Vec<_>>().choose(&mut random).copied() else {
            continue;
        };
        let others: Vec<Value> =
            lines.iter().filter(|line| line["node"] == lines[at]["node"]).cloned().collect();
        lines[at] = others.choose(&mut random).expect("at least the line itself").clone();
        if let (Conformance::Refused { logged, .. }, log) = answer(&lines, 20_000) {
            refused += 1;
            if log[logged].last_line() <= at {
                wrong.push(format!(
                    "seed {seed}, {name}: line {} is refused before line {}",
                    log[logged].last_line(),
                    at + 1
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{} of {logs} logs: {}", wrong.len(), wrong.join("\n"));
    println!("{accepted} accepted, {refused} altered logs refused");
    // About one log in 200 stays open, and the fixed seeds have one.
    seeds::share("true logs that stay open", logs - accepted, logs).at_most(1, 30);
    seeds::share("altered logs that are refused", refused, logs).at_least(1, seeds::size(15, 10));
}

/// Runs the store of `examples/conform`, and returns its log.
fn store(arguments: &[&str]) -> String {
    let output = Command::new("python3").arg("examples/conform/store.py").args(arguments).output();
    let output = output.expect("python3 runs");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn check(log: &str, options: &[&str]) -> Output {
    let directory = directory();
    let file = directory.path().join("log.ndjson");
    write_file(&file, log);
    let file = file.to_str().expect("UTF-8");
    watershed(
        &[&["conform", "examples/conform/store.ded", file, "--format", "json"], options].concat(),
    )
}

#[test]
fn the_bug_of_a_real_store_is_found() {
    let log = store(&[]);
    for options in [&["--complete"][..], &["--complete", "--ordered"], &[]] {
        let output = check(&log, options);
        assert_eq!(output.code, Some(0), "{options:?}: {output:?}\n{log}");
    }
    let log = store(&["--bug", "early"]);
    let output = check(&log, &["--complete"]);
    assert_eq!(output.code, Some(1), "{output:?}\n{log}");
    let refused = &output.json()["refused"];
    // The primary says that the first write is done when the first backup has it.
    let first =
        log.lines().position(|line| line.contains("\"done(#client, 1)\"]")).expect("an answer");
    assert_eq!(refused["line"], first + 1, "{refused:#}\n{log}");
    assert_eq!(refused["attempts"][0]["unsent"], json!(["done(#client, 1)"]), "{refused:#}");
}

#[test]
fn a_long_log_is_followed_without_detours() {
    let log = store(&["--requests", seeds::size("300", "1800")]);
    let lines = log.lines().count() as u64;
    assert!(lines >= seeds::size(1_600, 10_000), "{lines} lines");
    for options in [&["--complete"][..], &[]] {
        let output = check(&log, options);
        assert_eq!(output.code, Some(0), "{:?}", output.stderr);
        let transitions = output.json()["statistics"]["transitions"].as_u64();
        assert!(transitions < Some(2 * lines), "{transitions:?} transitions for {lines} lines");
    }
    // Without half of its lines, the log still has all inputs. The seed is fixed, because this
    // search has no limit.
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let half = log.lines().filter(|line| line.contains("\"input\"") || random.random_bool(0.5));
    assert_eq!(check(&half.collect::<Vec<_>>().join("\n"), &[]).code, Some(0));
}

#[test]
#[ignore = "slow"]
fn the_memory_for_a_log_grows_like_its_length() {
    let peak = |orders: u64| {
        let mut log = String::new();
        for id in 1..=orders {
            log += &format!(
                "{}\n",
                json!({"node": "a", "input": format!("order({id})"), "sent": format!("m(#b, {id})")})
            );
            log += &format!(
                "{}\n",
                json!({"node": "b", "received": format!("m({id})"), "holds": format!("total({id})")})
            );
        }
        let text = "nodes a, b; event order; keep ordered, seen; never more; ordered(I) :- order(I); seen(I) :- m(I);
            m(#b, I)@async :- order(I); total(count<I>) :- seen(I); more(#b) :- seen(#b, I), notin ordered(#a, I);";
        let directory = directory();
        let file = file_argument(directory.path(), "p.ded", text);
        let arguments = ["conform", &file, "-", "--complete", "--format", "json"];
        let answer = support::command::with_input(&arguments, &log).json();
        assert_eq!(answer["verdict"], "accepted");
        answer["statistics"]["peak_bytes"].as_u64().expect("a number")
    };
    // The peak includes the executable, which would hide the growth. Its resident part varies by
    // about 1 MiB, so even the shorter log has to need far more than that.
    let fixed = peak(1);
    assert!(peak(16_000) - fixed < 12 * (peak(2_000) - fixed));
}
