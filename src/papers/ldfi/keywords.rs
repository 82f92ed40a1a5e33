//! The closed sets of words in the answers of this crate (see
//! [`questions::keywords`](mod@questions::keywords)).

questions::keywords! {
    /// The verdict of `faults`.
    FaultsVerdict from crate::LdfiVerdict {
        Counterexample = "counterexample",
        Certified = "certified",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
    }
    /// The verdict on one stage of `faults --sweep`.
    StageVerdict {
        Early = "early",
        Counterexample = "counterexample",
        Certified = "certified",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
    }
    /// What a crash means in synchronous rounds.
    CrashKind from crate::CrashMode {
        LosesSends = "sends",
        Stops = "stop",
    }
    /// The definition of a counterexample in synchronous rounds.
    BadRun from crate::VerdictRule {
        Invariant = "invariant",
        Baseline = "baseline",
    }
    /// The synchronous run that an explanation is about.
    RoundsRun {
        FailureFree = "failure-free",
        Counterexample = "counterexample",
    }
    /// What an explanation claims about a synchronous run.
    RoundsClaim {
        Holds = "holds",
        Absent = "absent",
        Fails = "fails",
        Lost = "lost",
        Condition = "condition",
    }
    /// Why a claim about a synchronous run is true.
    RoundsCause {
        Given = "given",
        Rule = "rule",
        Sent = "sent",
        Kept = "kept",
        Fault = "fault",
        Observed = "observed",
        Nothing = "nothing",
        NoRule = "no-rule",
        Literal = "literal",
        Cut = "cut",
    }
}

questions::convert!(
    crate::LdfiVerdict => StageVerdict { Counterexample, Certified, Vacuous, Inconclusive }
);
