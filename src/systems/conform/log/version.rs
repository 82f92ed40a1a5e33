//! The version of the format of logs. A log that names none has the first.

use super::parse::SourceLine;
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use serde_json::Value as Json;

/// The field in which any line can give the version. Real logs have fields such as `version` of
/// their own.
pub const FIELD: &str = "watershed_log";

/// The version that this build writes, and the latest that it reads.
pub const CURRENT: u64 = 1;

/// Returns an error if a line names a later version, whatever its other fields are.
pub(super) fn refusal(line: &SourceLine<'_>) -> Option<Diagnostic> {
    // Few lines have the field, and the others need not be parsed again.
    if !line.text.contains(FIELD) {
        return None;
    }
    let version = serde_json::from_str::<Json>(line.text).ok()?.get(FIELD)?.as_u64()?;
    if version <= CURRENT {
        return None;
    }
    Some(Diagnostic::newer_format(codes::LOG_FIELD, line.span, "log", version))
}
