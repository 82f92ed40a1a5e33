//! Checks the models in `examples`, which users copy.

#![cfg(unix)]

use support::command::shell;
use support::repository::root;

#[test]
#[ignore = "slow"]
fn examples_meet_their_expectations_without_warnings() {
    // To `check`, a model without protocol rules rightly looks like a mistake.
    let command = "watershed test examples/*.ded examples/conform examples/drive/pysyncobj \
        --deny warnings && watershed test examples/drive/*.ded examples/drive/foca/*.ded";
    let (printed, exit) = shell(command, 0, root());
    assert_eq!(exit, 0, "{printed}");
}
