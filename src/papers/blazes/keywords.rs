//! The verdicts and other fixed words in the answers of this crate (see
//! [`questions::keywords`](mod@questions::keywords)).

questions::keywords! {
    /// The verdict of `coordinate`.
    CoordinateVerdict {
        Found = "found",
        Unneeded = "unneeded",
        Vacuous = "vacuous",
        Impossible = "impossible",
        Inconclusive = "inconclusive",
    }
    /// The verdict of `flow`.
    FlowVerdict from crate::flow::question::AnomalyVerdict {
        NoAnomaly = "no-anomaly", Anomaly = "anomaly", Inconclusive = "inconclusive",
    }
    /// The coordination that `flow` proposes.
    MeasureKind { Seal = "seal", Sequence = "sequence", Order = "order" }
    /// Whether a stream has the same contents in all runs.
    ContentsVerdict { Same = "same", Different = "different", Open = "open" }
    /// Which contents of a stream are compared.
    ContentsClaim { Carried = "carried", Ultimate = "ultimate" }
}
