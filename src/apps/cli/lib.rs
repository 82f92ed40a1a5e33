//! The `watershed` command line. This is a library only so that the tests can inspect it: users
//! depend on the crate `watershed`.

pub mod commands;
pub mod invocation;

// Only benchmarks use it, but Cargo has no optional dev-dependencies.
#[cfg(feature = "criterion")]
use criterion as _;
