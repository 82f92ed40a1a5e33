//! Compares the ready-made property `watershed/linearizable` with the linearizability tester of
//! stateright, on random histories of a register.
//!
//! Keys are independent, so one program contains many histories, each with a key of its own. Their
//! operations are events, and `watershed replay` takes the steps of the clients in the order of the
//! histories.

#![forbid(unsafe_code)]

use std::error::Error;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use clap::Parser;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use stateright::semantics::register::{Register, RegisterOp, RegisterRet};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const CLIENTS: usize = 4;
const STEPS: usize = 14;
/// The number of histories in one program.
const KEYS: usize = 20;

/// Compare Watershed's rules for linearizability with the tester of stateright
#[derive(Parser)]
struct Arguments {
    /// Number of random histories
    #[arg(long, default_value_t = 10_000)]
    histories: usize,
    /// The `watershed` command
    #[arg(long, default_value = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/debug/watershed"))]
    watershed: PathBuf,
}

/// One history, as both tools see it. The register starts with 0, and the writes have the values 1,
/// 2 and so on.
struct History {
    key: usize,
    facts: String,
    tester: LinearizabilityTester<usize, Register<usize>>,
    writes: usize,
    /// For each client, its operation that has not ended, and the step in which it began.
    pending: [Option<(RegisterOp<usize>, usize)>; CLIENTS],
}

impl History {
    /// Creates a history in which the clients take steps in the order of `schedule`.
    fn random(key: usize, schedule: &[usize], rng: &mut ChaCha8Rng) -> Result<History> {
        let tester = LinearizabilityTester::new(Register(0));
        let mut history =
            History { key, facts: String::new(), tester, writes: 0, pending: Default::default() };
        let mut steps = [0; CLIENTS];
        for &client in schedule {
            steps[client] += 1;
            if rng.random_bool(0.7) {
                history.end(client, steps[client], rng)?;
            }
            if history.pending[client].is_none() && rng.random_bool(0.7) {
                history.begin(client, steps[client], rng)?;
                if rng.random_bool(0.2) {
                    history.end(client, steps[client], rng)?;
                }
            }
        }
        Ok(history)
    }

    fn begin(&mut self, client: usize, step: usize, rng: &mut ChaCha8Rng) -> Result<()> {
        let key = self.key;
        let operation = if rng.random_bool(0.4) {
            self.writes += 1;
            self.facts += &format!("begins_write(#c{client}, {key}, {})@{step};\n", self.writes);
            RegisterOp::Write(self.writes)
        } else {
            self.facts += &format!("begins_read(#c{client}, {step}, {key})@{step};\n");
            RegisterOp::Read
        };
        self.tester.on_invoke(client, operation.clone())?;
        self.pending[client] = Some((operation, step));
        Ok(())
    }

    fn end(&mut self, client: usize, step: usize, rng: &mut ChaCha8Rng) -> Result<()> {
        let Some((operation, began)) = self.pending[client].take() else { return Ok(()) };
        let key = self.key;
        let result = if let RegisterOp::Write(value) = operation {
            self.facts += &format!("ends_write(#c{client}, {key}, {value})@{step};\n");
            RegisterRet::WriteOk
        } else {
            // Most reads return a recent value. A few return one that is not written yet.
            let is_early = rng.random_bool(0.02);
            let value = if is_early {
                self.writes + 1
            } else {
                self.writes.saturating_sub(rng.random_range(0..3))
            };
            self.facts += &format!("ends_read(#c{client}, {began}, {key}, {value})@{step};\n");
            RegisterRet::ReadOk(value)
        };
        self.tester.on_return(client, result)?;
        Ok(())
    }
}

/// Returns the facts of `never` relations that Watershed derives for these histories.
fn violations(
    arguments: &Arguments,
    histories: &[History],
    schedule: &[usize],
) -> Result<Vec<Value>> {
    let nodes: Vec<String> = (0..CLIENTS).map(|client| format!("c{client}")).collect();
    let head = format!(
        "include \"watershed/linearizable\";\nconst initial_value = 0;\nnodes judge, {};\n",
        nodes.join(", ")
    );
    // `replay` reports only the first facts of a `never` relation. So a last step of another node
    // collects all keys.
    let head =
        head + "ends(#judge)@1;\nnever found;\nfound(K) :- not_linearizable(K), ends(#judge);\n";
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(
        file.path(),
        histories.iter().fold(head, |text, history| text + &history.facts),
    )?;
    let steps: Vec<&str> =
        schedule.iter().map(|&client| nodes[client].as_str()).chain(["judge"]).collect();
    let mut command = Command::new(&arguments.watershed);
    command.args(["replay", "--format", "json", "--schedule", &steps.join(" ; ")]).arg(file.path());
    let answer: Value = serde_json::from_slice(&command.output()?.stdout)?;
    Ok(answer["runs"][0]["violations"]
        .as_array()
        .ok_or_else(|| format!("no run: {answer}"))?
        .clone())
}

/// Returns whether the tools agree on all histories.
fn run(arguments: &Arguments) -> Result<bool> {
    let mut rng = ChaCha8Rng::seed_from_u64(0);
    let (mut violated, mut differing) = (0, 0);
    for first in (0..arguments.histories).step_by(KEYS) {
        let schedule: Vec<usize> = (0..STEPS).map(|_| rng.random_range(0..CLIENTS)).collect();
        let keys = first..arguments.histories.min(first + KEYS);
        let histories = keys
            .map(|key| History::random(key, &schedule, &mut rng))
            .collect::<Result<Vec<_>>>()?;
        let found = violations(arguments, &histories, &schedule)?;
        if let Some(other) =
            found.iter().find(|fact| fact.to_string().contains("misused_operation"))
        {
            return Err(format!("Watershed derives {other}").into());
        }
        for History { key, facts, tester, .. } in &histories {
            let is_linearizable = tester.is_consistent();
            violated += usize::from(!is_linearizable);
            if is_linearizable == found.contains(&format!("found({key})").into()) {
                differing += 1;
                println!(
                    "the tools differ. stateright: linearizable = {is_linearizable}\n{schedule:?}\n{facts}"
                );
            }
        }
    }
    println!(
        "{} histories, {violated} not linearizable, {differing} with different answers",
        arguments.histories
    );
    Ok(differing == 0)
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(agree) => ExitCode::from(u8::from(!agree)),
        Err(error) => {
            eprintln!("linearizable: {error}");
            ExitCode::from(2)
        }
    }
}
