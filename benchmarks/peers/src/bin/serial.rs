//! Prints the tables of `benchmarks/README.md` about programs that receive one message at a time.

#![forbid(unsafe_code)]

use std::error::Error;
use std::process::{Command, ExitCode};

use serde_json::Value;
use watershed_peers::compare::median;
use watershed_peers::families::thousands;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const ACTORS: [&str; 3] =
    ["actors/two-phase-commit", "actors/paxos-register", "actors/abd-register"];
const OTHERS: [&str; 5] = [
    "services/chain",
    "services/consumer",
    "services/raft-log",
    "services/quorum-store",
    "paxos/duel",
];

/// Returns the answer of a command about a program of the corpus, with or without `serial;`.
fn answer(command: &str, name: &str, is_serial: bool) -> Result<Value> {
    let text = std::fs::read_to_string(format!("{ROOT}/tests/corpus/{name}.ded"))?
        .replace("\nserial;", "\n");
    let folder = name.split_once('/').map_or("", |(folder, _)| folder);
    // The copy lies beside the program, which may include other files.
    let copy = tempfile::NamedTempFile::new_in(format!("{ROOT}/tests/corpus/{folder}"))?;
    std::fs::write(copy.path(), text + if is_serial { "\nserial;\n" } else { "" })?;
    let mut watershed = Command::new(format!("{ROOT}/target/release/watershed"));
    let output = watershed
        .args(command.split(' '))
        .args(["--format", "json", "--threads", "1"])
        .arg(copy.path())
        .output()?;
    if !matches!(output.status.code(), Some(0 | 1)) {
        return Err(format!("`{command}` of {name} ended with {}", output.status).into());
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}

fn states(answer: &Value) -> Result<String> {
    let states = answer["statistics"]["states"].as_u64().ok_or("no statistics")?;
    Ok(if answer["verdict"] == "violated" { "violated".to_string() } else { thousands(states) })
}

fn timed(command: &str, name: &str) -> Result<String> {
    let runs: Vec<Value> = (0..3).map(|_| answer(command, name, true)).collect::<Result<_>>()?;
    let seconds = median(runs.iter().map(|run| run["statistics"]["wall_seconds"].as_f64()))
        .ok_or("no time")?;
    Ok(format!("{} | {seconds:.2}", states(&runs[0])?))
}

fn run() -> Result<()> {
    println!(
        "| program | states of `check` | s | states of `explore --no-reduction` | s |\n|---|---:|---:|---:|---:|"
    );
    for name in ACTORS {
        println!(
            "| `{name}` | {} | {} |",
            timed("check", name)?,
            timed("explore --no-reduction", name)?
        );
    }
    println!(
        "\n| program | states of `explore`, any deliveries | with `serial;` |\n|---|---:|---:|"
    );
    for name in ACTORS.into_iter().chain(OTHERS) {
        let [any, serial] =
            [false, true].map(|is_serial| states(&answer("explore", name, is_serial)?));
        println!("| `{name}` | {} | {} |", any?, serial?);
    }
    Ok(())
}

fn main() -> ExitCode {
    let Err(error) = run() else { return ExitCode::SUCCESS };
    eprintln!("serial: {error}");
    ExitCode::from(2)
}
