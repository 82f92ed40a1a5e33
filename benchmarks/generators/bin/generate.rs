//! Writes a larger instance of a protocol:
//! `cargo run --release --example generate -- two-phase-commit --agents 5`.
#![allow(clippy::disallowed_methods, clippy::print_stdout, clippy::print_stderr)]

use clap::Parser;
use std::io::{self, Write};

/// Writes a Dedalus program of any size to standard output.
#[derive(Parser)]
struct Arguments {
    #[command(subcommand)]
    family: families::Family,
}

fn main() -> io::Result<()> {
    io::stdout().write_all(Arguments::parse().family.program().as_bytes())
}
