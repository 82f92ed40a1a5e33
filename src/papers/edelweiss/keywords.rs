//! The closed sets of words in the answers of this crate (see
//! [`questions::keywords`](mod@questions::keywords)).

questions::keywords! {
    /// The verdict of `reclaim`.
    ReclaimVerdict {
        Derived = "derived",
        Nothing = "nothing",
        Violated = "violated",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
    }
    /// Why `reclaim` cannot free a relation.
    KeptReason {
        Output = "output",
        Guard = "guard",
        Durable = "durable",
        Static = "static",
        OwnRule = "own-rule",
        Seal = "seal",
        Aggregated = "aggregated",
        Negated = "negated",
        Channel = "channel",
        Transient = "transient",
        Join = "join",
        Returns = "returns",
    }
}
