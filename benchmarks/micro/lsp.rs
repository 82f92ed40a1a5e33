//! Prints the time from a keystroke to each answer of the language server, on a program with 3,000
//! rules.
//!
//! The command fails if the median of 20 tries of a request is 100 ms or more.
#![allow(clippy::disallowed_methods, clippy::print_stdout, clippy::print_stderr)]

use std::process::ExitCode;
use std::time::Instant;
use support::editor::large;

const TRIES: usize = 20;
const LIMIT_MILLISECONDS: u128 = 100;

fn main() -> ExitCode {
    println!("| request | fastest | median |\n|---|---:|---:|");
    let (mut client, mut in_time) = (large::session(), true);
    for request in large::REQUESTS {
        let mut times = [(); TRIES].map(|()| {
            let start = Instant::now();
            large::change_and_ask(&mut client, request);
            (client.arrived - start).as_millis()
        });
        times.sort_unstable();
        println!("| {request} | {} ms | {} ms |", times[0], times[TRIES / 2]);
        in_time &= times[TRIES / 2] < LIMIT_MILLISECONDS;
    }
    if in_time { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
