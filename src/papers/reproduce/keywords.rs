//! The fixed words, such as verdicts, that scripts can rely on in the answers (see
//! [`questions::keywords`](mod@questions::keywords)).

questions::keywords! {
    /// The verdict of `reproduce`.
    ReproduceVerdict {
        Agree = "agree",
        Mixed = "mixed",
        Disagree = "disagree",
        NotYet = "not-yet",
        Inconclusive = "inconclusive",
    }
    /// Where published results were read.
    PaperSource {
        Paper = "paper",
        Programs = "programs",
        Abstract = "abstract",
        Digest = "digest",
    }
    /// How a result compares with the published one.
    RowStatus from crate::ClaimStatus {
        Agree = "agree",
        Erratum = "erratum",
        Beside = "beside",
        Own = "own",
        NotYet = "not yet",
        Differs = "differs",
        Disagree = "disagree",
    }
}

questions::convert!(crate::ArtifactVerdict => ReproduceVerdict { Agree, Mixed, Disagree, NotYet });
