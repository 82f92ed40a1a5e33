//! The syntax tree of a schedule. Nodes and relations are not resolved yet.

use super::ast::{Atom, Term};
use crate::source::Span;

/// A schedule, such as `n1 ; s{m(#s, a)} ; s loop: n1 ; s`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ScheduleSyntax {
    /// The steps before `loop:`.
    pub stem: Vec<StepSyntax>,
    /// The steps after `loop:`, or empty if there is no loop.
    pub cycle: Vec<StepSyntax>,
}

/// One step, such as `s{m(#s, a), m(#s, a)}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepSyntax {
    /// The node that takes the step: an integer or a symbol.
    pub node: Term,
    /// The delivered messages. Several copies of a message are listed several times. All arguments
    /// are constants, and there is no `@`.
    pub deliver: Vec<DeliverySyntax>,
    /// The input that the node takes instead of messages.
    pub input: Option<InputSyntax>,
    /// The steps in each `waiting (…)`. They have no waiting loops themselves.
    pub waiting_loops: Vec<Vec<StepSyntax>>,
    /// The faults after the step.
    pub faults: Vec<FaultSyntax>,
    /// The position of the step in the source.
    pub span: Span,
}

/// An input, such as `may put(#n1, x) by 2`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InputSyntax {
    /// The fact after `may` or `must`.
    pub fact: Atom,
    /// The term after `by`, which selects one of the relation's `may` and `must` rules.
    pub rule_number: Option<Term>,
}

/// A fault, such as `restart` or `omission s{m(#s, a)}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultSyntax {
    /// `omission s`, with the recipient.
    Omission(Term, AffectedSyntax),
    /// `duplication s`, with the recipient.
    Duplication(Term, AffectedSyntax),
    /// `restart`
    Restart,
    /// `crash`
    Crash(AffectedSyntax),
}

/// The messages that a fault loses or duplicates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AffectedSyntax {
    /// All that it can affect, because no list follows.
    All,
    /// Those that are listed in braces.
    Only(Vec<Atom>),
}

/// A delivered message, such as `m(#s, a)` or `m(#s, a) from n1`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeliverySyntax {
    /// The delivered fact.
    pub fact: Atom,
    /// The sender, if `from` is present: an integer or a symbol.
    pub from: Option<Term>,
}
