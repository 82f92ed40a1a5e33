//! Prints the table of classification times in `benchmarks/README.md`:
//! `cargo bench --bench classify-scaling`.
//!
//! Each time is that of the fastest of several runs, because other programs on the machine can only
//! add time. The command fails if the time per rule of the largest program is at least three times
//! that of the smallest.
#![allow(clippy::disallowed_methods, clippy::print_stdout, clippy::print_stderr)]

mod reading;

use families::Family;
use std::process::ExitCode;
use std::time::Duration;

const RUNS: usize = 15;

fn main() -> ExitCode {
    println!("| rules | parse | resolve | analyze | total | per rule |");
    println!("|---:|---:|---:|---:|---:|---:|");
    let mut per_rule = Vec::new();
    for rules in [1_000, 3_000, 10_000, 30_000] {
        let text = Family::Layered { rules }.program();
        let count = reading::classify(&text).0.rules.len();
        let best = (0..RUNS).map(|_| reading::classify(&text).2).min().expect("some runs");
        let milliseconds = |time: Duration| format!("{:.1} ms", time.as_secs_f64() * 1e3);
        let [parse, resolve, analyze, total] =
            [best.parse, best.resolve, best.analyze, best.total].map(milliseconds);
        let each = best.total.as_secs_f64() * 1e6 / count as f64;
        println!("| {count} | {parse} | {resolve} | {analyze} | {total} | {each:.2} µs |");
        per_rule.push(each);
    }
    let linear = per_rule.last() < per_rule.first().map(|first| first * 3.0).as_ref();
    if linear { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
