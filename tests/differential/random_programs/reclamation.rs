//! Random event-log programs. `reclaim` must not change their outputs, also if one message is lost
//! and one is doubled.
//!
//! The programs store what events, messages and other stores tell them, send it, hide it and join
//! it. Most of them keep their declared keys, because the second column of a fact depends on the
//! first one.

use edelweiss::question::{
    MessageFaults, ReclaimAnswer, ReclaimOptions, recheck, reclaim_without_panic,
};
use edelweiss::uses::EntryUse;
use questions::equiv::question::OutcomeComparison;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use semantics::budget::Budget;
use std::panic::{AssertUnwindSafe, catch_unwind};
use support::campaign::Tally;
use support::generators::event_logs::Generator;
use support::load::Source;
use support::seeds;

fn options() -> ReclaimOptions {
    ReclaimOptions {
        faults: MessageFaults { omissions: 1, duplications: 1 },
        instance: Default::default(),
        mutation: None,
    }
}

fn budget() -> Budget {
    Budget { max_states: 3_000, max_transitions: 100_000, ..Budget::default() }
}

/// Rewrites a program and checks the result. Returns `None` if the program is not valid.
fn answer(text: &str) -> Option<ReclaimAnswer> {
    let (read, as_written) = Source::text(text).read_model();
    let (program, analysis) = read.program?;
    reclaim_without_panic(&program, &analysis, &as_written, options(), &budget(), &mut |_| ()).ok()
}

fn check(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let mut generator = Generator { random: ChaCha8Rng::seed_from_u64(seed) };
    let rules = generator.program();
    let [text, other] = [0, 1].map(|_| format!("{rules}{}", generator.events()));
    tally.programs += 1;
    let Some(answer) = answer(&text) else {
        tally.count("not valid");
        return Ok(());
    };
    tally.count(answer.verdict().name());
    let freed = answer.written.plan.freed.values();
    tally.count_by(freed.len() as u64, "logs freed");
    tally.count_by(
        freed.filter(|uses| uses.iter().any(|one: &EntryUse| one.is_sealed)).count() as u64,
        "freed with a seal",
    );
    tally.count_by(answer.written.plan.acknowledged.len() as u64, "rules acknowledged");
    tally.count_by(answer.written.plan.refusing.len() as u64, "logs that refuse entries");
    tally.count_by(answer.written.ranges.len() as u64, "memories as ranges");
    let after = &answer.written.text;
    if let Some(difference) = answer.difference() {
        return Err(format!("another outcome {:?}\n{text}\n// after:\n{after}", difference.model));
    }
    if answer.written.plan.freed.is_empty() {
        return Ok(());
    }
    // The new rules must be right for other events, too, if these keep the promises.
    let is_event =
        |line: &&str| ["put(#", "drop(#", "blink(#"].iter().any(|event| line.starts_with(event));
    let rules: Vec<&str> = after.lines().filter(|line| !is_event(line)).collect();
    let events: Vec<&str> = other.lines().filter(is_event).collect();
    let after = format!("{}\n{}\n", rules.join("\n"), events.join("\n"));
    let (read, as_written) = Source::text(&other).read_model();
    let Some((program, analysis)) = read.program else { return Ok(()) };
    let promises =
        reclaim_without_panic(&program, &analysis, &as_written, options(), &budget(), &mut |_| ());
    if promises.is_ok_and(|answer| !answer.broken.is_empty()) {
        return Ok(());
    }
    tally.count("compared with other events");
    match recheck(&program, &as_written, &after, options(), &budget(), &mut |_| ()) {
        Ok(checks) => match checks.outputs.comparison {
            OutcomeComparison::Different(difference) => Err(format!(
                "another outcome {:?} of\n{other}\n// after:\n{after}",
                difference.model
            )),
            _ => Ok(()),
        },
        Err(error) => Err(format!("{:?} in\n{after}", error.error)),
    }
}

fn check_with_environment(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let text = Generator { random: ChaCha8Rng::seed_from_u64(seed) }.program_with_environment();
    tally.programs += 1;
    let Some(answer) = answer(&text) else {
        tally.count("not valid");
        return Ok(());
    };

    tally.count(answer.verdict().name());
    tally.count_by(answer.written.plan.acknowledged.len() as u64, "rules acknowledged");
    match answer.difference() {
        Some(_) => Err(format!("another outcome of\n{text}\n// after:\n{}", answer.written.text)),
        None => Ok(()),
    }
}

#[test]
fn reclaimed_programs_have_the_same_outputs() {
    campaign(check).share("derived").at_least(1, 3);
}

#[test]
fn reclaimed_programs_with_inputs_and_timers_have_the_same_outputs() {
    campaign(check_with_environment).share("derived").at_least(1, 5);
}

/// Checks the program of each seed, and fails with the shortest one that changes.
fn campaign(check: fn(u64, &mut Tally) -> Result<(), String>) -> Tally {
    let count = seeds::count(seeds::size(48, 400)) / 2;
    let found: Vec<(Tally, Result<(), String>)> = seeds::range(count)
        .into_par_iter()
        .map(|seed| {
            let mut tally = Tally::default();
            let checked = AssertUnwindSafe(|| check(seed, &mut tally));
            let found = catch_unwind(checked)
                .unwrap_or_else(|_| Err("it panics".to_string()))
                .map_err(|wrong| format!("seed {seed}: {wrong}"));
            (tally, found)
        })
        .collect();
    let mut tally = Tally::default();
    found.iter().for_each(|(one, _)| tally.add(one));
    println!("{tally}");
    let wrong: Vec<&String> = found.iter().filter_map(|(_, found)| found.as_ref().err()).collect();
    assert!(
        wrong.is_empty(),
        "{} programs change, such as {}",
        wrong.len(),
        wrong.iter().min_by_key(|text| text.len()).map_or("", |text| text)
    );
    tally
}
