//! The rules by which the prover concludes, as an answer names them. They are defined here because
//! a [`Theorem`](crate::Theorem) lists them, whereas their arguments are in the crate `prover`.

/// One way to prove a claim about all instances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProofRule {
    /// The axioms about whole runs contradict a violation.
    RunAxioms,
    /// An invariant is inductive.
    Induction,
    /// Each fair run derives what any other does.
    CatchUp,
    /// Updates commute, and reach every replica.
    CommutingUpdates,
    /// The state settles, and the goal holds at rest.
    Quiescence,
    /// [Temporal polarity](crate::polarity) shows that runs agree on a relation.
    TemporalPolarity,
    /// The dependencies between relations suffice, so that no other rule is needed.
    Dependencies,
}

use ProofRule::*;

impl ProofRule {
    const ALL: [ProofRule; 7] = [
        RunAxioms,
        Induction,
        CatchUp,
        CommutingUpdates,
        Quiescence,
        TemporalPolarity,
        Dependencies,
    ];

    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            RunAxioms => "run-axioms",
            Induction => "induction",
            CatchUp => "catch-up",
            CommutingUpdates => "commuting-updates",
            Quiescence => "quiescence",
            TemporalPolarity => "temporal-polarity",
            Dependencies => "dependencies",
        }
    }

    /// Returns an explanation for readers of a report.
    pub fn argument(self) -> &'static str {
        match self {
            RunAxioms => {
                "Z3 derived the result from the rules and from axioms that hold in every run."
            }
            Induction => {
                "Z3 showed that an invariant holds at first, and that every step keeps it."
            }
            CatchUp => "Z3 showed that whatever one fair run derives, any other derives too.",
            CommutingUpdates => "Z3 showed that the order of updates does not change the result.",
            Quiescence => "Z3 showed that the state settles, and that the goal holds at rest.",
            TemporalPolarity => {
                "The form of the rules shows that timing cannot change some relations."
            }
            Dependencies => "The outputs follow from what the runs share, such as their inputs.",
        }
    }
}

/// A set of proof rules.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProofRules(u8);

impl ProofRules {
    /// Returns whether the set has this rule.
    pub fn contains(self, rule: ProofRule) -> bool {
        self.0 & (1 << rule as u8) != 0
    }

    /// Iterates over the rules, in the order in which reports list them.
    pub fn iter(self) -> impl Iterator<Item = ProofRule> {
        ProofRule::ALL.into_iter().filter(move |&rule| self.contains(rule))
    }
}

impl FromIterator<ProofRule> for ProofRules {
    fn from_iter<I: IntoIterator<Item = ProofRule>>(rules: I) -> Self {
        ProofRules(rules.into_iter().fold(0, |bits, rule| bits | (1 << rule as u8)))
    }
}
