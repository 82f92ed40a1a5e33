//! The closed sets of words in the answers of this crate (see
//! [`watershed::keywords`](mod@watershed::keywords)).

watershed::keywords! {
    /// The verdict of `conform`.
    ConformVerdict from crate::question::Conformance {
        Accepted = "accepted", Violated = "violated", Refused = "refused", Open = "inconclusive",
    }
}
