//! Runs large searches with several threads and processes, and prints their speed and memory as a
//! Markdown table.

#![forbid(unsafe_code)]

use std::error::Error;
use std::io::read_to_string;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::time::Instant;

use clap::Parser;
use serde_json::Value;
use wait4::Wait4;
use watershed_peers::cli::positive;
use watershed_peers::compare::median;
use watershed_peers::families::thousands;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Run large searches with several threads and processes, and print a table
#[derive(Parser)]
struct Args {
    /// Number of runs of each setting
    #[arg(short = 'k', long, default_value_t = 1, value_parser = positive)]
    runs: usize,
    /// Explore only programs whose name contains this text
    #[arg(long, default_value = "", value_name = "TEXT")]
    only: String,
    /// Path of the `watershed` executable
    #[arg(long, value_name = "PATH", default_value = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/release/watershed"))]
    watershed: PathBuf,
    /// Also run this other version of `watershed`, with 1 and 2 threads
    #[arg(long, value_name = "PATH")]
    baseline: Option<PathBuf>,
}

/// A name, an executable, the number of threads, and the number of timely processes. With 0, timely
/// is not used.
type Setting<'a> = (&'a str, &'a Path, usize, usize);

struct Run {
    seconds: f64,
    /// The greatest resident memory of a process.
    megabytes: f64,
    /// The answer, without time and memory.
    answer: Value,
}

const PROTOCOLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../search");

/// The name of each search, and its arguments.
const PROGRAMS: [(&str, &str); 2] = [
    ("Raft, 3 elections", "../../examples/raft.ded --const elections=3"),
    ("Dynamo, 2 faults", "dynamo.ded --omissions 1 --duplications 1"),
];

/// Checks a protocol. The hostfile goes into `folder`.
fn explore(
    (_, executable, threads, processes): Setting<'_>,
    folder: &Path,
    arguments: &str,
) -> Result<Run> {
    let listeners = (0..processes)
        .map(|_| Ok(TcpListener::bind("127.0.0.1:0")?))
        .collect::<Result<Vec<_>>>()?;
    let hosts = listeners.into_iter().map(|listener| Ok(format!("{}\n", listener.local_addr()?)));
    std::fs::write(folder.join("hosts"), hosts.collect::<Result<String>>()?)?;
    let (start, mut children) = (Instant::now(), Vec::new());
    for process in 0..processes.max(1) {
        let line = format!(
            "check {arguments} --no-theorems --format json --threads {threads} --max-states 100000000 \
            --max-transitions 1000000000 --max-memory 8GiB --timeout 600"
        );
        let mut command = Command::new(executable.canonicalize()?);
        command.args(line.split(' ')).current_dir(PROTOCOLS).stdout(Stdio::piped());
        if processes > 0 {
            command.args([format!("--processes={processes}"), format!("--rank={process}")]);
            command.arg("--hostfile").arg(folder.join("hosts"));
        }
        children.push(command.spawn()?);
    }
    let output = read_to_string(children[0].stdout.take().ok_or("no output")?)?;
    let mut bytes = 0;
    for mut child in children {
        bytes = bytes.max(child.wait4()?.rusage.maxrss);
    }
    let (seconds, mut answer) =
        (start.elapsed().as_secs_f64(), serde_json::from_str::<Value>(&output)?);
    for key in ["wall_seconds", "peak_bytes"] {
        answer["statistics"][key].take();
    }
    Ok(Run { seconds, megabytes: bytes as f64 / 1e6, answer })
}

fn run(args: &Args) -> Result<()> {
    let (folder, ours) = (tempfile::tempdir()?, args.watershed.as_path());
    let mut settings = vec![
        ("1 thread", ours, 1, 0),
        ("2 threads", ours, 2, 0),
        ("2 processes", ours, 1, 2),
        ("4 processes", ours, 1, 4),
    ];
    if let Some(other) = &args.baseline {
        settings.extend([
            ("baseline, 1 thread", other.as_path(), 1, 0),
            ("baseline, 2 threads", other, 2, 0),
        ]);
    }
    println!("| program | states | transitions | setting | s | speed | MB | memory |");
    println!("|---|---:|---:|---|---:|---:|---:|---:|");
    for (name, arguments) in PROGRAMS.into_iter().filter(|(name, ..)| name.contains(&args.only)) {
        let series = |_| {
            settings.iter().map(|&setting| explore(setting, folder.path(), arguments)).collect()
        };
        let all: Vec<Vec<Run>> = (0..args.runs).map(series).collect::<Result<_>>()?;
        let expected = &all[0][0].answer;
        let count = |key: &str| thousands(expected["statistics"][key].as_u64().unwrap_or(0));
        let head = format!("{name} | {} | {}", count("states"), count("transitions"));
        for (at, &(setting, executable, ..)) in settings.iter().enumerate() {
            if executable == ours && all.iter().any(|runs| runs[at].answer != *expected) {
                return Err(format!("{name} has another answer with {setting}").into());
            }
            let of = |figure: fn(&Run, &Run) -> f64| {
                median(all.iter().map(|runs| Some(figure(&runs[at], &runs[0])))).unwrap_or(f64::NAN)
            };
            println!(
                "| {} | {setting} | {:.2} | {:.2} | {:.0} | {:.2} |",
                if at == 0 { &head } else { "| |" },
                of(|run, _| run.seconds),
                of(|run, alone| alone.seconds / run.seconds),
                of(|run, _| run.megabytes),
                of(|run, alone| run.megabytes / alone.megabytes)
            );
        }
    }
    Ok(())
}

fn main() -> ExitCode {
    let Err(error) = run(&Args::parse()) else { return ExitCode::SUCCESS };
    eprintln!("scaling: {error}");
    ExitCode::from(2)
}
