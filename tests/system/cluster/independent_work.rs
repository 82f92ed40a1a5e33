//! Sizes, cases and keys have the same answer on any number of threads and processes.

use super::{answer, refused, together, watershed};
use serde_json::Value;

const COUNTERS: &str = "check benchmarks/search/parallel/counters.ded --no-theorems --format json";
const CASES: &str = "benchmarks/search/parallel/cases.ded";

fn words(command: &str) -> Vec<&str> {
    command.split_whitespace().collect()
}

/// Returns standard error without the lines of progress, which only a busy machine prints.
fn diagnostics(output: &std::process::Output) -> Vec<String> {
    let text = String::from_utf8_lossy(&output.stderr);
    text.lines()
        .filter(|line| !line.starts_with("watershed: working on"))
        .map(String::from)
        .collect()
}

/// Runs a command on one thread, on three, and in two processes, and returns their common answer.
fn common_answer(command: &str) -> Value {
    let [one, three] = [1, 3].map(|threads| format!("{command} --threads {threads}"));
    let alone = watershed(&words(&one)).output().expect("a process");
    let threaded = watershed(&words(&three)).output().expect("a process");
    let processes = together(&words(&one), 2);

    for output in [&threaded, &processes[0]] {
        assert_eq!(answer(output), answer(&alone), "{command}");
        assert_eq!(
            (diagnostics(output), output.status),
            (diagnostics(&alone), alone.status),
            "{command}"
        );
    }
    assert_eq!(processes[1].status, alone.status, "{command}");
    answer(&alone)
}

/// Checks that the second of two processes contributes a unit of this kind.
fn assert_is_shared(command: &str, kind: &str) {
    let hosts = super::hostfile(2);
    let helper = super::start(&words(command), hosts.path(), 2, 1);
    let leader = watershed(&words(&format!("{command} --threads 1 --processes 2 --hostfile")))
        .arg(hosts.path())
        .env("WATERSHED_LOG", "info")
        .output()
        .expect("a process");
    super::ended_within(helper, 60);

    let log = String::from_utf8_lossy(&leader.stderr);
    assert!(log.contains(&format!("has replied kind={kind}")), "{log}");
}

#[test]
fn sizes_that_hold() {
    let command = format!("{COUNTERS} --const clients=5 --const salt=1..16");
    assert_eq!(common_answer(&command)["verdict"], "holds");
    assert_is_shared(&command, "Size");
}

#[test]
fn the_smallest_violated_size_is_shown() {
    // The other process starts with the second size.
    for range in ["1..30", "3..30"] {
        let command =
            format!("check tests/golden/check/roles/majority.ded --format json --const n={range}");
        assert_eq!(common_answer(&command)["sizes"]["stopped_at"][0], "n=4");
    }
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn cases() {
    let command = format!("{COUNTERS} {CASES}");
    assert_eq!(common_answer(&command)["verdict"], "holds");
    assert_is_shared(&command, "Case");

    for command in ["check", "explore"] {
        let command = format!("{command} tests/corpus/unknown/withdrawals.ded --format json");
        assert_eq!(common_answer(&command)["verdict"], "diffluent");
    }
}

#[test]
#[ignore = "slow"]
fn postponed_cases() {
    let command = format!("{COUNTERS} {CASES} --const clients=8 --const levels=1");
    assert_eq!(common_answer(&command)["verdict"], "holds");
}

#[test]
fn keys() {
    let command = format!("{COUNTERS} --const keys=6 --const clients=5");
    assert_eq!(common_answer(&command)["verdict"], "holds");
    assert_is_shared(&command, "Part");
}

#[test]
fn a_process_with_another_question_is_refused() {
    let ours = format!("{COUNTERS} --const salt=1..3");
    let others = [
        format!("{COUNTERS} --const salt=1..4"),
        format!("{ours} --const limit=5"),
        format!("{ours} --duplications 1"),
        format!("{ours} --network fifo"),
    ];
    for theirs in &others {
        refused([&words(&ours), &words(theirs)], "another program");
    }

    let ours = format!("{COUNTERS} {CASES}");
    refused([&words(&ours), &words(&format!("{ours} --restarts 1"))], "another program");
}

#[cfg(target_os = "linux")]
#[test]
fn process_zero_takes_over_the_sizes_of_a_lost_process() {
    let command = format!("{COUNTERS} --const salt=1..8 --threads 1");
    let hosts = super::hostfile(2);
    let [leader, mut helper] =
        [0, 1].map(|rank| super::start(&words(&command), hosts.path(), 2, rank));
    super::wait_for_workers(&leader);
    helper.kill().expect("killed");
    helper.wait().expect("it has ended");

    let alone = watershed(&words(&command)).output().expect("a process");
    assert_eq!(answer(&super::ended_within(leader, 60)), answer(&alone));
}
