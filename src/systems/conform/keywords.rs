//! The fixed words, such as verdicts, that scripts can rely on in the answers (see
//! [`questions::keywords`](mod@questions::keywords)).

questions::keywords! {
    /// The verdict of `conform`.
    ConformVerdict {
        Accepted = "accepted",
        Violated = "violated",
        Refused = "refused",
        Open = "inconclusive",
        Vacuous = "vacuous",
    }
}
