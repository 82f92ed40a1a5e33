//! The fixed words, such as verdicts, that scripts can rely on in the answers (see
//! [`watershed::keywords`](mod@watershed::keywords)).

watershed::keywords! {
    /// The verdict of `conform`.
    ConformVerdict from crate::question::Conformance {
        Accepted = "accepted",
        Violated = "violated",
        Refused = "refused",
        Open = "inconclusive",
    }
}
