//! Checks the models in `examples`, which users copy.

#![cfg(unix)]

use support::command::shell;
use support::repository::root;

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "their proofs need the solver")]
fn examples_meet_their_expectations_without_warnings() {
    let (printed, exit) = shell("watershed test examples --deny warnings", 0, root());
    assert_eq!(exit, 0, "{printed}");
}
