//! Whether this build has Z3, and whether it is one that proofs can rest on.

use dedalus::diagnostic::{Diagnostic, codes};
use smt::version;

/// The help for whatever needs Z3 in a build without it.
pub(crate) const HOW_TO_GET_Z3: &str = "install the complete command with `pip install` or \
    `uv tool install` and the URL of Watershed's repository, or build with the feature `z3`";

/// Returns `Z3 5.4.1.0`, for example, or `without Z3`.
pub fn description() -> String {
    version::loaded().map_or_else(|| "without Z3".to_string(), |version| format!("Z3 {version}"))
}

/// Checks the version of the Z3 library, if this build has one.
///
/// # Errors
/// Fails if the library is too old.
pub fn check_version() -> Result<(), Box<Diagnostic>> {
    let Some(loaded) = version::loaded() else { return Ok(()) };
    if version::is_supported(loaded) {
        return Ok(());
    }
    let [major, minor] = version::MINIMUM;
    let message = format!("the Z3 library has version {loaded}, but {major}.{minor} is required");
    Err(Box::new(Diagnostic::new(codes::NO_SOLVER, message).help(HOW_TO_GET_Z3)))
}
