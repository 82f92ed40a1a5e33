//! Deliberate bugs, with which the tests show that they would notice a wrong analysis or reduction.

/// Returns whether a test has switched on this bug. Without debug assertions, the answer is a
/// constant `false`, so the compiler removes the bugs from the binary that users install.
#[inline]
pub fn is_planted<M: PartialEq>(mutation: Option<M>, bug: M) -> bool {
    cfg!(debug_assertions) && mutation == Some(bug)
}
