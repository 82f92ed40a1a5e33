//! Theorems that make every instance of a program confluent.
//!
//! **Theorem 1** of Marczak et al., *Confluence analysis for distributed programs*
//! (<https://www.neilconway.org/docs/dedalus_confluence_tr.pdf>), says that every Dedalus⁺ program
//! is confluent. It is a form of the CALM theorem: monotonic programs need no coordination.
//!
//! ```text
//! item(#a, x);  item(#a, y);
//! got(#b, X)@async :- item(#a, X);
//! got(X)@next :- got(X);
//! ```
//!
//! Whether `x` or `y` reaches `b` first, `b` keeps it, and no rule can notice that the other one is
//! still missing. So every fair run ends with `got(x)` and `got(y)`.
//!
//! In general, let I(x, t) be the input of step t of node x, and D(x, t) the facts of that step.
//!
//! 1. No fact has `@k`, so the facts that the program gives to x are the same at every step.
//! 2. The relation of a delivered fact is the head of an async rule, so it has its exact
//!    persistence rule. So the fact is in D from then on.
//! 3. Positive rules are monotone. The relations that they negate or aggregate are EDB, and
//!    therefore static.
//! 4. By induction on t, I(x, t) ⊆ I(x, t+1) and D(x, t) ⊆ D(x, t+1). So a fact that holds once
//!    holds forever, and each derived fact is permanently true.
//! 5. An async rule that has fired once fires at every later step with the same bindings. By
//!    fairness, its message arrives.
//! 6. So in every fair run, a node derives exactly the facts that follow if inductive and async
//!    rules are read as deductive (Lemma 4). One direction follows by induction on the run, the
//!    other by induction on the derivation. This set of facts does not depend on the run.
//!
//! The domain may be infinite, but each local step must end. So the theorem is not applied to
//! programs in which one step may derive infinitely many facts; the search handles them. A rule
//! fails with a runtime error in every fair run or in none, because its bindings consist of facts
//! of that same set.
//!
//! **Temporal polarity**: [`crate::polarity`] states and proves this theorem. It does not cover
//! instances in which a rule fails with a runtime error.

use crate::classify::{Class, Classification};
use crate::infinite::{Counter, CounterExtent};
use crate::polarity::Polarity;
use crate::proof_rule::{ProofRule, ProofRules};
use dedalus::program::{Feature, Program};

/// Returns whether the theorems cover programs with a feature. Restrictions only remove runs, a
/// `choice` only weakens the question, and no output depends on a property.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | SortedSends | Causal | Durations | Drift => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // The arguments need every message to arrive, and every node to keep its facts and to
        // continue.
        Omissions | Crashes | Restarts | Duplications => false,
        History | SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input
        // need not come.
        Timers | Timely | Inputs | Must => false,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// Why a goal holds in every instance of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Theorem {
    /// Theorem 1: every Dedalus⁺ program is confluent.
    ///
    /// It has no input events, persists every message, and negates or aggregates only inputs, so a
    /// node's facts only grow. A message that is sent once is therefore sent forever, and every
    /// fair run delivers it. Each node ends with what the rules derive if `@next` and `@async` are
    /// read as plain deduction (Lemma 4), which does not depend on the order of messages.
    DedalusPlus,
    /// The theorem of [`crate::polarity`].
    TemporalPolarity,
    /// The prover has found a proof with these rules.
    Proof(ProofRules),
}

impl Theorem {
    /// Returns whether it comes from the prover, as opposed to the form of the rules alone.
    pub fn is_proof(self) -> bool {
        matches!(self, Theorem::Proof(_))
    }

    /// Returns the theorem to cite for two goals. Two proofs combine their rules, and otherwise it
    /// is the first.
    #[must_use]
    pub fn and(self, other: Theorem) -> Theorem {
        match (self, other) {
            (Theorem::Proof(first), Theorem::Proof(second)) => {
                Theorem::Proof(first.iter().chain(second.iter()).collect())
            }
            _ => self,
        }
    }

    /// Returns the name that reports use, or for a proof, those of its rules.
    pub fn names(self) -> Vec<&'static str> {
        match self {
            Theorem::DedalusPlus => vec!["dedalus+"],
            Theorem::TemporalPolarity => vec!["temporal-polarity"],
            Theorem::Proof(rules) => rules.iter().map(ProofRule::name).collect(),
        }
    }

    /// Returns its [names](Self::names), with commas between them.
    pub fn name(self) -> String {
        self.names().join(",")
    }

    /// Returns the value of `basis` in reports: `theorem:<name>` or `proof:<rule>,<rule>…`.
    pub fn basis(self) -> String {
        let kind = if self.is_proof() { "proof" } else { "theorem" };
        format!("{kind}:{}", self.name())
    }

    /// Returns where to find its statement.
    pub fn source(self) -> &'static str {
        match self {
            Theorem::DedalusPlus => {
                "Marczak et al., Confluence analysis for distributed programs (2012), Theorem 1"
            }
            Theorem::TemporalPolarity => "see the book's chapter on methods",
            Theorem::Proof(_) => "`prove --certificate` writes its queries",
        }
    }

    /// Returns an explanation for readers of a report.
    pub fn argument(self) -> String {
        let sentences = match self {
            Theorem::DedalusPlus => {
                vec!["The program is monotonic, so a late message can never retract a conclusion."]
            }
            Theorem::TemporalPolarity => vec![
                "Message timing can delay what is persisted or sent, but cannot change the \
                 outcome.",
            ],
            Theorem::Proof(rules) => rules.iter().map(ProofRule::argument).collect(),
        };
        sentences.join(" ")
    }
}

/// Returns the theorem that makes every instance of a program confluent, if there is one.
///
/// There is no such theorem for Dedalusˢ with the semantics of plain Dedalus: the marriage
/// ceremony, an example of Marczak et al., is in Dedalusˢ and is diffluent.
pub fn applies(
    program: &Program,
    classification: &Classification,
    polarity: &Polarity,
    counters: &[Counter],
) -> Option<Theorem> {
    // Both theorems require that each local step ends, and that all instances have the same rules
    // and the same facts of derived relations. Neither knows timers or inputs.
    let varies = program.computed_facts.is_some() || program.first_frozen_size().is_some();
    let has_environment =
        !program.environment.timers.is_empty() || !program.environment.inputs.is_empty();
    let has_endless_step = counters.iter().any(|counter| counter.extent == CounterExtent::OneStep);

    if has_environment || varies || has_endless_step {
        None
    } else if classification.class == Class::DedalusPlus {
        Some(Theorem::DedalusPlus)
    } else if polarity.is_confluent(program) {
        Some(Theorem::TemporalPolarity)
    } else {
        None
    }
}
