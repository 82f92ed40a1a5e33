//! The version of the format of certificates. A certificate that names none has the first.
//!
//! A query repeats the definitions of its axioms, and ours change now and then. Each such change
//! needs a new version. In an older certificate, today's definition replaces the written one. That
//! is sound because the query still asserts only instances of today's axioms, and the solvers still
//! have to refute it.

use super::CertificateFlaw;

/// The version that this build writes.
const CURRENT: u64 = 2;

/// The start of the line that has the version.
const PREFIX: &str = "; format: ";

/// Returns the line that gives a new certificate its version.
pub fn current_line() -> String {
    format!("{PREFIX}{CURRENT}\n")
}

/// Returns whether a certificate has an earlier version than this build writes.
///
/// # Errors
/// Fails if it has a later one, or one that is not a number.
pub fn is_outdated(certificate: &str) -> Result<bool, CertificateFlaw> {
    let mut lines = (1..).zip(certificate.lines());
    let Some((line, version)) =
        lines.find_map(|(line, text)| Some((line, text.strip_prefix(PREFIX)?)))
    else {
        return Ok(true);
    };
    match version.trim().parse::<u64>() {
        Ok(version) if version <= CURRENT => Ok(version < CURRENT),
        Ok(version) => {
            let message = format!("format {version} is newer than Watershed, so upgrade Watershed");
            Err(CertificateFlaw::in_line(line, message))
        }
        Err(_) => Err(CertificateFlaw::in_line(line, "the format is not a number")),
    }
}
