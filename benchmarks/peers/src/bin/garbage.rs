//! Compares Watershed's stratified evaluation with the same query in ascent.

#![forbid(unsafe_code)]

use std::process::ExitCode;

use clap::Parser;
use watershed_peers::garbage::GarbageArgs;

fn main() -> ExitCode {
    match GarbageArgs::parse().run() {
        Ok(table) => {
            print!("{table}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("garbage: {error}");
            ExitCode::from(2)
        }
    }
}
