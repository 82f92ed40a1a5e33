//! Runs a command, and writes its output into a marked section of `benchmarks/README.md`.

#![forbid(unsafe_code)]

use std::error::Error;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

use clap::Parser;

/// Run a command, and write its output into a section of benchmarks/README.md
#[derive(Parser)]
struct Args {
    /// Name in the marks of the section
    name: String,
    /// The command and its arguments
    #[arg(required = true, trailing_var_arg = true)]
    command: Vec<String>,
}

fn run(Args { name, command }: Args) -> Result<(), Box<dyn Error>> {
    let output = Command::new(&command[0]).args(&command[1..]).stderr(Stdio::inherit()).output()?;
    let text = String::from_utf8(output.stdout)?;
    print!("{text}");
    let ended = if output.status.success() {
        Ok(())
    } else {
        Err(format!("`{}` ended with {}", command.join(" "), output.status).into())
    };
    // Exit code 1 means that a benchmark has missed its aim. Its table is complete, and shows by
    // how much.
    if text.is_empty() || !matches!(output.status.code(), Some(0 | 1)) {
        return ended;
    }
    let section = if text.contains("|---") { text } else { format!("```text\n{text}```\n") };
    let page = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../README.md"));
    watershed_peers::page::update(page, &name, &section)?;
    ended
}

fn main() -> ExitCode {
    let Err(error) = run(Args::parse()) else { return ExitCode::SUCCESS };
    eprintln!("section: {error}");
    ExitCode::from(2)
}
