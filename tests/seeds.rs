//! Which cases the tests check. `make test` checks a sample of each slow campaign, and the same one each time.
//! `make test-all` sets the three variables below to check everything, with other random programs and more of them.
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

/// Returns whether slow campaigns run in full, which `WATERSHED_FULL` asks for. So does `WATERSHED_BLESS`, because it has to
/// rewrite every expected output.
pub fn is_full() -> bool {
    ["WATERSHED_FULL", "WATERSHED_BLESS"].iter().any(|name| std::env::var_os(name).is_some())
}

/// Returns the size of a campaign: that of its sample, or its [full](is_full) size.
pub fn size<T>(sample: T, full: T) -> T {
    if is_full() { full } else { sample }
}

/// Returns one item in `stride`, starting with the first, or all items if campaigns run in [full](is_full).
pub fn sample<T>(items: impl IntoIterator<Item = T>, stride: usize) -> Vec<T> {
    items.into_iter().step_by(size(stride, 1)).collect()
}
