//! Which cases the tests check. `make test` checks a sample of each slow campaign, and the same one
//! each time. `make test-all` sets the three variables below to check everything, with other random
//! programs and more of them.
//!
//! proptest has its own seed, `PROPTEST_RNG_SEED`, whose default is in `.cargo/config.toml`.
//!
//! A wrong answer always fails a test. Whether the random cases were *useful* is another question,
//! which [`share`] answers: exactly for the fixed seeds, and with a margin for chance for all
//! others.

use proptest::prelude::ProptestConfig;
use std::ops::Range;

fn from_environment(name: &str, default: u64) -> u64 {
    let Ok(text) = std::env::var(name) else { return default };
    text.parse().unwrap_or_else(|_| panic!("{name} is not a number: {text}"))
}

/// Returns the first seed, which is `WATERSHED_SEED` or 0.
pub fn first() -> u64 {
    from_environment("WATERSHED_SEED", 0)
}

/// Returns the number of programs, which is `WATERSHED_RANDOM` or `default`.
pub fn count(default: u64) -> u64 {
    from_environment("WATERSHED_RANDOM", default)
}

/// Returns the size of a campaign that does not grow with `WATERSHED_RANDOM`, but shrinks if that
/// is smaller.
pub fn capped(size: u64) -> u64 {
    count(size).min(size)
}

/// Returns the configuration of a proptest with a [`capped`] number of cases.
pub fn proptest_cases(cases: u32) -> ProptestConfig {
    ProptestConfig::with_cases(capped(cases.into()) as u32)
}

/// Returns whether `WATERSHED_RANDOM` asks for a run of hours, in which exhaustive tests can afford
/// larger bounds too.
pub fn is_long() -> bool {
    count(0) >= 10_000
}

/// Returns whether the seeds and their number are the default ones, so that each count is the same
/// in every run.
pub fn is_fixed() -> bool {
    first() == 0
        && from_environment("PROPTEST_RNG_SEED", 0) == 0
        && std::env::var_os("WATERSHED_RANDOM").is_none()
}

/// Returns `count` consecutive seeds, from the [`first`] one on.
pub fn range(count: u64) -> Range<u64> {
    first()..first() + count
}

/// Returns whether slow campaigns run in full, which `WATERSHED_FULL` asks for. So does
/// `WATERSHED_BLESS`, because it has to rewrite every expected output.
pub fn is_full() -> bool {
    ["WATERSHED_FULL", "WATERSHED_BLESS"].iter().any(|name| std::env::var_os(name).is_some())
}

/// Returns the size of a campaign: that of its sample, or its [full](is_full) size.
pub fn size<T>(sample: T, full: T) -> T {
    if is_full() { full } else { sample }
}

/// Returns one item in `stride`, starting with the first, or all items if campaigns run in
/// [full](is_full).
pub fn sample<T>(items: impl IntoIterator<Item = T>, stride: usize) -> Vec<T> {
    items.into_iter().step_by(size(stride, 1)).collect()
}

/// The factor by which the true rate of a case may miss its quota, since quotas were chosen by
/// looking at the fixed seeds.
const TOLERANCE: f64 = 1.5;

/// The highest probability with which a rate within the tolerance fails its quota by chance.
const FALSE_ALARMS: f64 = 1e-5;

/// How many of a campaign's cases are of some kind.
#[must_use]
pub struct Share<'a> {
    pub what: &'a str,
    pub found: u64,
    pub total: u64,
    /// Whether quotas apply without a margin for chance.
    pub is_exact: bool,
}

/// Starts an assertion that `found` of `total` cases are enough, or few enough, as in
/// `share("diffluent", 7, 20).at_least(1, 4)`.
///
/// The cases must be roughly independent. Assert a sum that one program can dominate, such as that
/// of all states, only if the seeds are [fixed](is_fixed).
pub fn share(what: &str, found: u64, total: u64) -> Share<'_> {
    Share { what, found, total, is_exact: is_fixed() }
}

impl Share<'_> {
    /// Asserts that at least `some` in `of` cases are of this kind.
    #[track_caller]
    pub fn at_least(self, some: u64, of: u64) {
        let Share { what, found, total, .. } = self;
        assert!(
            !self.is_below(some, of),
            "too rare: {what} ({found} of {total}, but the quota is {some} in {of})"
        );
    }

    /// Asserts that at most `some` in `of` cases are of this kind.
    #[track_caller]
    pub fn at_most(self, some: u64, of: u64) {
        let Share { what, found, total, .. } = self;
        assert!(
            !self.is_above(some, of),
            "too common: {what} ({found} of {total}, but the quota is {some} in {of})"
        );
    }

    /// Asserts that few cases were skipped at a limit that none of the fixed seeds reaches.
    #[track_caller]
    pub fn at_most_a_few(self) {
        let percent = if self.is_exact { 0 } else { 3 };
        self.at_most(percent, 100);
    }

    /// Returns whether fewer than `some` in `of` cases are of this kind, and chance does not
    /// explain it.
    pub fn is_below(&self, some: u64, of: u64) -> bool {
        if self.is_exact {
            return self.found * of < self.total * some;
        }
        let expected = (self.total * some) as f64 / of as f64 / TOLERANCE;
        (self.found as f64) < expected && self.is_unlikely(expected)
    }

    /// Like `is_below`, for more than `some` in `of` cases.
    pub fn is_above(&self, some: u64, of: u64) -> bool {
        if self.is_exact {
            return self.found * of > self.total * some;
        }
        let expected = (self.total * some) as f64 / of as f64 * TOLERANCE;
        self.found as f64 > expected && self.is_unlikely(expected)
    }

    /// Returns whether a count this far from the expected one is too improbable, by the
    /// multiplicative Chernoff bound.
    fn is_unlikely(&self, expected: f64) -> bool {
        let found = self.found as f64;
        let log_bound = if self.found == 0 {
            -expected
        } else {
            found - expected - found * (found / expected).ln()
        };
        log_bound < FALSE_ALARMS.ln()
    }
}
