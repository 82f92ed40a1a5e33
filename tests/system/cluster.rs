//! Tests the command in several processes on this machine. Process 0 must print the same as a
//! single process.
#![cfg(feature = "timely")]

mod independent_work;

use serde_json::Value;
use std::io::Write as _;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};
use support::generators::general::{self, Fragment};
use support::load::allowing_slips;
use support::repository::{read_text, root};
use support::seeds;
use tempfile::NamedTempFile;
use watershed::commands::test::collect_programs;

/// Returns the files of the corpus.
fn corpus() -> Vec<PathBuf> {
    let mut files = Vec::new();
    collect_programs(&root().join("tests/corpus"), &mut files).expect("a readable corpus");
    // A program with unknown inputs has many cases, which `independent_work` tests.
    files.retain(|file| !file.components().any(|part| part.as_os_str() == "unknown"));
    assert!(files.len() >= 40, "the corpus has {} programs", files.len());
    files
}

/// Returns the text of a random program.
fn random(seed: u64) -> String {
    let fragment = if seed.is_multiple_of(4) { Fragment::DedalusS } else { Fragment::Dedalus };
    allowing_slips(&general::program(seed, fragment).text())
}

/// Writes a program into a file that is deleted when the value is dropped.
fn program_file(text: &str) -> NamedTempFile {
    let mut file = NamedTempFile::with_suffix(".ded").expect("a temporary file");
    file.write_all(text.as_bytes()).expect("written");
    file
}

fn watershed(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_watershed"));
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Returns a hostfile with free addresses.
fn hostfile(processes: usize) -> NamedTempFile {
    let listeners: Vec<TcpListener> =
        (0..processes).map(|_| TcpListener::bind("127.0.0.1:0").expect("a free port")).collect();
    let mut file = NamedTempFile::new().expect("a temporary file");
    for listener in &listeners {
        writeln!(file, "{}", listener.local_addr().expect("bound")).expect("written");
    }
    file
}

/// Starts one of several processes.
fn start(arguments: &[&str], hostfile: &Path, processes: usize, process: usize) -> Child {
    let [processes, process] = [processes, process].map(|number| number.to_string());
    watershed(arguments)
        .args(["--processes", &processes, "--rank", &process, "--hostfile"])
        .arg(hostfile)
        .spawn()
        .expect("a process")
}

/// Runs all processes, and starts process 0 last.
fn together(arguments: &[&str], processes: usize) -> Vec<Output> {
    let hosts = hostfile(processes);
    let mut started: Vec<Child> = (0..processes)
        .rev()
        .map(|process| start(arguments, hosts.path(), processes, process))
        .collect();
    started.reverse();
    started.into_iter().map(|child| child.wait_with_output().expect("it ends")).collect()
}

/// Whether a text has the code of a diagnostic that says how a search was distributed.
fn is_about_workers(text: &str) -> bool {
    text.contains("W0621")
}

/// Returns the printed answer, without time, memory, and how the search was distributed.
fn answer(output: &Output) -> Value {
    let text = String::from_utf8_lossy(&output.stdout);
    let mut object: Value = serde_json::from_str(&text)
        .unwrap_or_else(|_| panic!("no JSON: {text} {}", String::from_utf8_lossy(&output.stderr)));
    object["diagnostics"]
        .as_array_mut()
        .expect("a list")
        .retain(|diagnostic| !is_about_workers(&diagnostic["code"].to_string()));
    for effort in ["wall_seconds", "peak_bytes"] {
        object["statistics"][effort] = Value::Null;
    }
    object
}

fn compare(arguments: &[&str], processes: usize) {
    let alone = watershed(arguments).output().expect("a process");
    let all = together(arguments, processes);
    assert_eq!(answer(&all[0]), answer(&alone), "{arguments:?}");
    let warnings = |output: &Output| -> String {
        String::from_utf8_lossy(&output.stderr)
            .lines()
            .filter(|line| !is_about_workers(line))
            .collect()
    };
    assert_eq!(warnings(&all[0]), warnings(&alone), "{arguments:?}");
    for other in &all[1..] {
        assert_eq!(other.status.code(), alone.status.code(), "{arguments:?}");
        assert!(other.stdout.is_empty(), "{arguments:?}: {other:?}");
    }
}

const BOUNDS: [&str; 4] = ["--max-states", "3000", "--max-transitions", "20000"];

#[test]
fn two_processes_answer_as_one() {
    for file in corpus().iter().step_by(seeds::size(49, 7)) {
        let file = file.to_str().expect("a name in UTF-8");
        let arguments = [&["explore", file, "--format", "json"][..], &BOUNDS].concat();
        compare(&arguments, 2);
    }
}

#[test]
fn two_processes_answer_as_one_about_random_programs() {
    for seed in seeds::range(seeds::capped(12)) {
        let file = program_file(&random(1000 + seed));
        let file = file.path().to_str().expect("a name in UTF-8");
        compare(&[&["check", file, "--no-theorems", "--format", "json"][..], &BOUNDS].concat(), 2);
    }
}

#[test]
fn two_processes_search_for_never_as_one() {
    let folder = root().join("benchmarks/search");
    let cases = [
        ("multi-paxos.ded", "10000"),
        ("heartbeat.ded", "10000"),
        ("../../examples/raft.ded", "700"),
        ("lease.ded", "10000"),
    ];
    // One search of the sample ends, and one reaches its limit.
    for &(name, states) in
        seeds::size(&[("lease.ded", "10000"), ("../../examples/raft.ded", "100")][..], &cases[..])
    {
        let file = folder.join(name);
        compare(
            &[
                "check",
                file.to_str().expect("a name in UTF-8"),
                "--format",
                "json",
                "--max-states",
                states,
            ],
            2,
        );
    }
}

/// Four replicas count up and gossip. Their search is far too large to finish, and no random run
/// can refute it.
const LARGE: &str =
    "nodes replica[4]; output count; timer tick; lattice count(M, C: max); keep count; serial;
    start()@1; count(M, 0)@1 :- replica(M); tick()@async :- start(); tick()@async :- more(_);
    more(#N, C + 1) :- tick(#N), exact count(#N, N, C), C < 9; count(#N, N, C)@next :- more(#N, C);
    count(#M, O, C)@async :- count(#N, O, C), replica(#N, M), M != N;";

#[test]
#[ignore = "slow"]
fn three_processes_of_two_workers_answer_as_one() {
    let file = program_file(LARGE);
    let file = file.path().to_str().expect("a name in UTF-8");
    let arguments = ["explore", file, "--format", "json", "--workers", "2", "--max-states", "6000"];
    let all = together(&arguments, 3);
    let alone =
        watershed(&[&arguments[..4], &arguments[6..]].concat()).output().expect("a process");
    assert_eq!(answer(&all[0]), answer(&alone));
    assert!(all.iter().all(|output| output.status.code() == alone.status.code()));
}

#[cfg(target_os = "linux")]
/// Waits until the workers of a process have started. Before that, the processes have connected to
/// each other.
fn wait_for_workers(child: &Child) {
    let tasks = format!("/proc/{}/task", child.id());
    let is_worker = |task: std::io::Result<std::fs::DirEntry>| {
        let name = task.and_then(|task| std::fs::read_to_string(task.path().join("comm")));
        name.is_ok_and(|name| name.starts_with("timely:work"))
    };
    let end = Instant::now() + Duration::from_secs(60);
    while !std::fs::read_dir(&tasks).is_ok_and(|mut tasks| tasks.any(is_worker)) {
        assert!(Instant::now() < end, "no worker begins");
        sleep(Duration::from_millis(5));
    }
}

fn ended_within(child: Child, seconds: u64) -> Output {
    let mut child = child;
    let end = Instant::now() + Duration::from_secs(seconds);
    while child.try_wait().expect("a child").is_none() {
        if Instant::now() > end {
            child.kill().expect("killed");
            panic!("it does not end: {:?}", child.wait_with_output());
        }
        sleep(Duration::from_millis(20));
    }
    child.wait_with_output().expect("it has ended")
}

#[cfg(target_os = "linux")]
#[test]
fn a_killed_process_is_named_in_an_inconclusive_answer() {
    let file = program_file(LARGE);
    let arguments = ["explore", file.path().to_str().expect("a name in UTF-8"), "--format", "json"];
    for (victim, milliseconds) in [(1, 0), (2, 20), (1, 100), (2, 200)] {
        let hosts = hostfile(3);
        let mut all = [0, 1, 2].map(|process| start(&arguments, hosts.path(), 3, process));
        all.iter().for_each(wait_for_workers);
        sleep(Duration::from_millis(milliseconds));
        all[victim].kill().expect("killed");
        let outputs = all.map(|child| ended_within(child, 60));
        let found = answer(&outputs[0]);
        assert_eq!(
            (outputs[0].status.code(), found["basis"].as_str()),
            (Some(3), Some("bound:process")),
            "{found}"
        );
        let warnings = found["diagnostics"].to_string();
        let is_named =
            |process: usize| warnings.contains(&format!("process {process} at 127.0.0.1:"));
        assert!(
            warnings.contains("W0620") && is_named(victim) && !is_named(3 - victim),
            "{warnings}"
        );
        assert!(!format!("{outputs:?}").contains("internal error"), "{outputs:?}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn without_process_zero_the_others_end_with_a_diagnostic() {
    let file = program_file(LARGE);
    let file = file.path().to_str().expect("a name in UTF-8");
    let arguments = ["explore", file];
    let hosts = hostfile(2);
    let [mut first, second] = [0, 1].map(|process| start(&arguments, hosts.path(), 2, process));
    wait_for_workers(&second);
    first.kill().expect("killed");
    first.wait().expect("it has ended");
    let output = ended_within(second, 60);
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{errors}");
    assert!(errors.contains("E0622") && !errors.contains("internal error"), "{errors}");
}

/// Runs two processes with these arguments, and checks that both refuse to work together for this
/// reason. Returns their errors. Process 0 waits for a better partner until its timeout, so a short
/// one is tried first. On a busy machine, that one may pass before the processes meet.
fn refused(arguments: [&[&str]; 2], reason: &str) -> [String; 2] {
    let run = |timeout: &str| {
        let hosts = hostfile(2);
        let children = [0, 1].map(|process| {
            let arguments = [arguments[process], &["--timeout", timeout][..]].concat();
            start(&arguments, hosts.path(), 2, process)
        });
        children.map(|child| ended_within(child, 60))
    };
    let errors = |output: &Output| String::from_utf8_lossy(&output.stderr).into_owned();
    let is_refused = |output: &Output| {
        output.status.code() == Some(2)
            && errors(output).contains("E0621")
            && errors(output).contains(reason)
    };
    let mut outputs = run("0.5");
    if !outputs.iter().all(is_refused) {
        outputs = run("5");
    }
    assert!(outputs.iter().all(is_refused), "{outputs:?}");
    outputs.each_ref().map(errors)
}

#[test]
fn processes_that_were_asked_something_else_are_refused() {
    let files = ["p(#a, b); q(X) :- p(X);", "p(#a, c); q(X) :- p(X);"].map(program_file);
    let [one, other] =
        files.each_ref().map(|file| ["explore", file.path().to_str().expect("a name in UTF-8")]);
    refused([&one[..], &other[..]], "another program");
}

#[test]
fn processes_that_do_not_fit_together_are_refused() {
    let mut short = NamedTempFile::new().expect("a temporary file");
    writeln!(short, "# This is no address.\nlocalhost:1\n").expect("written");
    let short = short.path().to_str().expect("a name in UTF-8");
    let wrong: [(&[&str], &str); 8] = [
        (&["--rank", "1"], "E0620"),
        (&["--processes", "2", "--rank", "2"], "E0620"),
        (&["--processes", "0"], "E0620"),
        (&["--workers", "0"], "E0620"),
        (&["--workers", "100000"], "E0620"),
        (&["--workers", "many"], "E0607"),
        (&["--processes", "2", "--hostfile", "no such file"], "E0601"),
        (&["--processes", "2", "--hostfile", short], "E0620"),
    ];
    let program = corpus()[0].to_str().expect("a name in UTF-8").to_string();
    for (options, code) in wrong {
        let output =
            watershed(&[&["check", &program], options].concat()).output().expect("a process");
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{options:?} {errors}");
        assert!(errors.contains(code) && !errors.contains("--nodes"), "{options:?} {errors}");
        assert!(
            errors.contains("help: ") || errors.contains("expected a whole number"),
            "{options:?} {errors}"
        );
    }
}

#[test]
fn a_process_that_starts_early_stays_until_the_end() {
    let file = program_file(LARGE);
    let file = file.path().to_str().expect("a name in UTF-8");
    let (timeout, lead) =
        seeds::size(("3", Duration::from_millis(1500)), ("6", Duration::from_secs(2)));
    let arguments = ["explore", file, "-q", "--timeout", timeout, "--max-states", "100000000"];
    let hosts = hostfile(2);
    let early = start(&arguments, hosts.path(), 2, 1);
    sleep(lead);
    let [late, _] =
        [start(&arguments, hosts.path(), 2, 0), early].map(|child| ended_within(child, 60));
    assert!(!late.stdout.is_empty() && !format!("{late:?}").contains("W0620"), "{late:?}");
}

#[test]
#[ignore = "slow"]
fn a_process_with_little_memory_names_the_limit() {
    let file = program_file(&format!("{} output bad;", support::generators::HUGE_RING));
    let arguments = ["explore", file.path().to_str().expect("a name in UTF-8"), "--format", "json"];
    let hosts = hostfile(2);
    let small = start(&[&arguments[..], &["--max-memory", "64MiB"]].concat(), hosts.path(), 2, 1);
    sleep(Duration::from_millis(200));
    let [first, _] =
        [start(&arguments, hosts.path(), 2, 0), small].map(|child| ended_within(child, 60));
    assert_eq!(answer(&first)["basis"], "bound:memory", "{first:?}");
}

#[test]
fn waiting_for_others_ends_with_the_time() {
    let hosts = hostfile(2);
    let program = corpus()[0].to_str().expect("a name in UTF-8").to_string();
    let output =
        ended_within(start(&["check", &program, "--timeout", "0.2"], hosts.path(), 2, 0), 30);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("E0621"));
}

/// One stranger sends single bytes, many send nothing, and one sends a wrong greeting. The search
/// must start as if they had not connected. To wait five seconds for each greeting in turn would
/// take longer than the timeout.
#[test]
fn strangers_neither_hold_nor_end_a_search() {
    let program = corpus()[0].to_str().expect("a name in UTF-8").to_string();
    let hosts = hostfile(2);
    let address = read_text(hosts.path()).lines().next().expect("a line").to_string();
    let first = start(&["explore", &program, "--timeout", "60"], hosts.path(), 2, 0);
    let call = || loop {
        if let Ok(stream) = TcpStream::connect(&address) {
            return stream;
        }
        sleep(Duration::from_millis(10));
    };
    let (mut slow, _silent, mut wrong) = (call(), [(); 14].map(|()| call()), call());
    wrong.write_all(&[b'x'; 200]).expect("somebody listens");
    slow.write_all(b"w").expect("somebody listens");
    sleep(Duration::from_millis(200));
    let second = start(&["explore", &program, "--timeout", "60"], hosts.path(), 2, 1);
    let codes = [first, second].map(|child| ended_within(child, 120).status.code());
    assert_eq!(codes[0], codes[1]);
    assert!(matches!(codes[0], Some(0 | 1)), "{codes:?}");
}

/// A stranger that keeps sending must not delay the end of a process.
#[test]
fn a_slow_stranger_does_not_extend_the_time() {
    let program = corpus()[0].to_str().expect("a name in UTF-8").to_string();
    let hosts = hostfile(2);
    let address = read_text(hosts.path()).lines().next().expect("a line").to_string();
    let begun = Instant::now();
    let mut first = start(&["explore", &program, "--timeout", "2"], hosts.path(), 2, 0);
    while first.try_wait().expect("a child").is_none() {
        if let Ok(mut stranger) = TcpStream::connect(&address) {
            while stranger.write_all(b"w").is_ok() && first.try_wait().expect("a child").is_none() {
                sleep(Duration::from_millis(100));
            }
        }
        assert!(begun.elapsed() < Duration::from_secs(120), "it does not end");
    }
    assert_eq!(first.wait().expect("it has ended").code(), Some(2));
}

#[test]
fn only_processes_that_know_the_secret_join() {
    let program = corpus()[0].to_str().expect("a name in UTF-8").to_string();
    let secrets =
        ["a secret that is long enough", "another secret, just as long", "short"].map(|text| {
            let mut file = NamedTempFile::new().expect("a temporary file");
            writeln!(file, "{text}").expect("written");
            file
        });
    let [ours, theirs, short] = secrets.each_ref().map(|secret| {
        [
            "explore",
            program.as_str(),
            "--secret-file",
            secret.path().to_str().expect("a name in UTF-8"),
        ]
    });
    let run = |arguments: &[&str]| together(&[arguments, &["--timeout", "30"][..]].concat(), 2);
    assert!(run(&ours[..]).iter().all(|output| matches!(output.status.code(), Some(0 | 1))));
    for errors in refused([&ours[..], &theirs[..]], "secret") {
        assert!(!errors.contains("long enough"), "the secret is printed: {errors}");
    }
    for output in run(&short[..]) {
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.code() == Some(2) && errors.contains("E0620"), "{errors}");
    }
}
