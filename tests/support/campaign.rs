//! Runs a check on random programs, on all cores. Counts how often each case occurs, and finds a
//! small program for which the check fails.

use crate::generators::model::Model;
use crate::generators::shrink::shrink;
use crate::seeds;
use rayon::prelude::*;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

/// The case that [`Tally::skip_at_limit`] counts.
const AT_LIMIT: &str = "skipped at a limit";

/// Counts how often each case occurred.
#[derive(Debug, Clone, Default)]
pub struct Tally {
    pub programs: u64,
    counts: BTreeMap<&'static str, u64>,
}

impl Tally {
    pub fn count(&mut self, what: &'static str) {
        self.count_if(true, what);
    }

    pub fn count_if(&mut self, met: bool, what: &'static str) {
        self.count_by(u64::from(met), what);
    }

    pub fn count_by(&mut self, times: u64, what: &'static str) {
        *self.counts.entry(what).or_default() += times;
    }

    pub fn of(&self, what: &str) -> u64 {
        self.counts.get(what).copied().unwrap_or(0)
    }

    /// Starts an assertion about the share of the programs with a case.
    pub fn share<'a>(&self, what: &'a str) -> seeds::Share<'a> {
        seeds::share(what, self.of(what), self.programs)
    }

    /// Counts a program that is skipped at a limit. None of the fixed seeds reaches one, so there
    /// it is an error.
    pub fn skip_at_limit(&mut self, why: String) -> Result<(), String> {
        if seeds::is_fixed() {
            return Err(why);
        }
        println!("{AT_LIMIT}: {why}");
        self.count(AT_LIMIT);
        Ok(())
    }

    /// The number of checked programs.
    pub fn programs(&self) -> u64 {
        self.programs
    }

    pub fn add(&mut self, other: &Tally) {
        self.programs += other.programs;
        for (what, count) in &other.counts {
            *self.counts.entry(what).or_default() += count;
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:>6}  programs", self.programs)?;
        self.counts.iter().try_for_each(|(what, count)| writeln!(f, "{count:>6}  {what}"))
    }
}

/// Checks a program. A panic counts as a failure, so that its seed is reported.
fn attempt(check: Check, model: &Model, tally: &mut Tally) -> Result<(), String> {
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| check(model, tally))).unwrap_or_else(
        |panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            Err(text
                .or_else(|| panic.downcast_ref::<&str>().copied())
                .unwrap_or("it panics")
                .to_string())
        },
    )
}

type Check = fn(&Model, &mut Tally) -> Result<(), String>;

/// Checks the programs of a fifth of `count` seeds, so that all tests together take minutes. Prints
/// the counts. `WATERSHED_RANDOM=N` checks `count * N / 2000` programs instead. `WATERSHED_SEED` is
/// the first seed.
///
/// # Panics
/// Panics if the check fails for a program. The message contains the smallest such program that was
/// found.
pub fn campaign(count: u64, random: fn(u64) -> Model, check: Check) -> Tally {
    let wanted = seeds::count(400);
    let count = (count * wanted).div_ceil(2000);
    let first = seeds::first();
    let next = AtomicU64::new(0);
    let total = Mutex::new(Tally::default());
    let failures = Mutex::new(Vec::new());
    let work = || {
        let mut tally = Tally::default();
        loop {
            let seed = first + next.fetch_add(1, Ordering::Relaxed);
            if seed >= first + count {
                break;
            }
            tally.programs += 1;
            if let Err(complaint) = attempt(check, &random(seed), &mut tally) {
                // Print this immediately, because it may take long to find a small program.
                println!("seed {seed}: {complaint}");
                failures.lock().unwrap_or_else(PoisonError::into_inner).push(seed);
            }
        }
        total.lock().unwrap_or_else(PoisonError::into_inner).add(&tally);
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let tally = total.into_inner().unwrap_or_else(PoisonError::into_inner);
    println!("{tally}");
    let mut failures = failures.into_inner().unwrap_or_else(PoisonError::into_inner);
    failures.sort_unstable();
    if let Some(&seed) = failures.first() {
        let (smallest, complaint) =
            shrink(&random(seed), &|model| attempt(check, model, &mut Tally::default()));
        panic!("seeds {failures:?} fail; seed {seed}: {complaint}\n{}", smallest.text());
    }
    tally.share(AT_LIMIT).at_most_a_few();
    tally
}

/// Like [`campaign`], for programs that cannot be shrunk. Checks `count` seeds, or
/// `WATERSHED_RANDOM` of them.
pub fn each_seed(
    count: u64,
    check: impl Fn(u64, &mut Tally) -> Result<(), String> + Sync,
) -> Tally {
    let one = |seed: u64| {
        let mut tally = Tally { programs: 1, ..Tally::default() };
        check(seed, &mut tally).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        tally
    };
    let sum = |mut total: Tally, other: Tally| {
        total.add(&other);
        total
    };
    let tally =
        seeds::range(seeds::count(count)).into_par_iter().map(one).reduce(Tally::default, sum);
    println!("{tally}");
    tally.share(AT_LIMIT).at_most_a_few();
    tally
}
