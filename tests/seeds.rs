//! The seeds of the tests that generate random programs. By default, each run of the tests checks the same programs.
//! `make test-all` sets both variables below to check other programs, and more of them.
//!
//! proptest has its own seed, `PROPTEST_RNG_SEED`, whose default is in `.cargo/config.toml`.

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

/// Returns `count` consecutive seeds, from the [`first`] one on.
pub fn range(count: u64) -> Range<u64> {
    first()..first() + count
}
