//! Checks the models in `examples`, which users copy.

#![cfg(all(unix, feature = "z3"))]

use support::command::shell;
use support::repository::root;

#[test]
#[ignore = "slow"]
fn examples_meet_their_expectations_without_warnings() {
    let (printed, exit) = shell("watershed test examples --deny warnings", 0, root());
    assert_eq!(exit, 0, "{printed}");
}
