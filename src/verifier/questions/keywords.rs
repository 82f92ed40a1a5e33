//! The closed sets of words in answers, such as the verdicts of each command.
//!
//! Each word is spelled once, so that the text, the JSON object and its schema cannot disagree. The
//! fields in [`json`](crate::json) say what the words mean.

/// Converts an enum into one that has variants with the same names, and drops their data.
#[doc(hidden)]
#[macro_export]
macro_rules! convert {
    // `keywords!` takes this arm for an enum without `from`.
    (=> $name:ident $variants:tt) => {};
    ($source:ty => $name:ident { $($variant:ident),+ }) => {
        impl<T: std::borrow::Borrow<$source>> From<T> for $name {
            fn from(source: T) -> Self {
                type Source = $source;
                match source.borrow() { $(Source::$variant { .. } => Self::$variant),+ }
            }
        }
    };
}

/// Defines enums that are written as the given words. `from` names an enum that converts into the
/// new one.
#[doc(hidden)]
#[macro_export]
macro_rules! keywords {
    ($(
        #[$doc:meta]
        $name:ident $(from $source:ty)? { $($variant:ident = $word:literal),+ $(,)? }
    )+) => {$(
        #[$doc]
        #[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
        #[schemars(inline)]
        #[expect(missing_docs, reason = "the fields of this type explain the words")]
        pub enum $name { $(#[serde(rename = $word)] $variant),+ }

        impl $name {
            /// Returns the word.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $word),+ }
            }
        }

        impl From<$name> for String {
            fn from(word: $name) -> String {
                word.name().to_string()
            }
        }

        $crate::convert!($($source)? => $name { $($variant),+ });
    )+};
}

keywords! {
    /// The smallest sublanguage that contains a program.
    ClassName from classifier::Class {
        DedalusPlus = "dedalus+",
        DedalusS = "dedalus-s",
        Dedalus = "dedalus",
    }

    /// The order in which the network delivers messages.
    Network from dedalus::program::DeliveryOrder { Any = "any", Fifo = "fifo", Causal = "causal" }

    /// The severity of a diagnostic.
    Level from dedalus::diagnostic::Severity { Error = "error", Warning = "warning" }

    /// The verdict of a command that a limit ended before it had an answer.
    RefusalVerdict { Inconclusive = "inconclusive" }

    /// The scope of that verdict.
    RefusalScope { Bounded = "bounded" }

    /// The verdict of `run`.
    RunVerdict {
        Violated = "violated",
        Ended = "ended",
        Left = "left",
        Inconclusive = "inconclusive",
    }

    /// How `run` evaluates a program.
    RunSemantics { Asynchronous = "asynchronous", Stratified = "stratified" }

    /// The verdict of `replay`.
    ReplayVerdict {
        Reproduced = "reproduced",
        NotReproduced = "not-reproduced",
        Inconclusive = "inconclusive",
    }

    /// The verdict of `test`.
    TestVerdict { Met = "met", NotMet = "not-met" }

    /// Whether one program meets its expectations.
    TestResult { Met = "met", NotMet = "not-met", None = "none" }

    /// The verdict on a program that `test` has checked.
    ProgramVerdict {
        Confluent = "confluent",
        Holds = "holds",
        Diffluent = "diffluent",
        Violated = "violated",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
        Error = "error",
    }

    /// The verdict of `prove --recheck`.
    RecheckVerdict { Accepted = "accepted", Refused = "refused", Inconclusive = "inconclusive" }

    /// The verdict of `equiv`.
    EquivVerdict {
        Same = "same",
        Refines = "refines",
        Different = "different",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
    }

    /// The verdict of `faults` on a program without `pre` and `post`.
    ToleranceVerdict {
        Certified = "certified",
        Counterexample = "counterexample",
        Vacuous = "vacuous",
        Inconclusive = "inconclusive",
    }

    /// Whether a goal survives one kind of fault.
    Survival { Yes = "yes", No = "no", Open = "open", Inapplicable = "n/a" }

    /// One of two programs that are compared.
    EquivSide { First = "first", Second = "second" }

    /// Whether the facts of an input hold always or in one step.
    EdbKind { Static = "static", Event = "event" }

    /// Why a program is not in a smaller class.
    ClassReason from classifier::classify::ExclusionKind {
        EventFact = "event-fact",
        EventRelation = "event-relation",
        UnguardedAsync = "unguarded-async",
        NegatedIdb = "negated-idb",
        AggregatedIdb = "aggregated-idb",
        NegatedCycle = "negated-cycle",
        AggregatedCycle = "aggregated-cycle",
        ExactIdb = "exact-idb",
        ExactCycle = "exact-cycle",
        Merges = "merges",
    }

    /// How a rule reads a relation.
    LiteralSign from classifier::dependency::Sign {
        Positive = "positive",
        Negated = "negated",
        Aggregated = "aggregated",
        Exact = "exact",
    }

    /// Why the order of messages that meet in a rule can matter.
    MeetingCause from classifier::order::MeetingKind {
        SameChannel = "same-channel",
        Scratches = "scratches",
        Growing = "growing",
    }

    /// The kind of a point of order.
    PointKind {
        Negated = "negated",
        Aggregated = "aggregated",
        Exact = "exact",
        SameChannel = "same-channel",
        Scratches = "scratches",
        Growing = "growing",
    }

    /// What the rules say about the convergence of a relation.
    OutputStanding { Flagged = "flagged", Ends = "ends", Settles = "settles", Open = "open" }

    /// Why the rules do not show that a relation converges.
    SpoilerCause from classifier::polarity::ObstacleCause {
        Latch = "latch",
        Unkept = "unkept",
        Cycle = "cycle",
        Counter = "counter",
    }

    /// The run that an explanation is about.
    ExplainedRun { Holds = "holds", Lacks = "lacks", Violation = "violation" }
}

// `from` cannot derive this conversion, because `Verdict` has no variant `Error`.
convert!(verify::Verdict => ProgramVerdict {
    Confluent, Holds, Diffluent, Violated, Vacuous, Inconclusive
});
