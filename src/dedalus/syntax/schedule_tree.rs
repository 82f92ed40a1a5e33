//! The syntax tree of a schedule. Nodes and relations are not resolved yet.

use super::ast::{Atom, Name, Term};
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
    /// The fact after `may` or `must`, and the number after `by`.
    pub input: Option<(Atom, Option<Term>)>,
    /// The steps in each `waiting (…)`. They have no waiting loops themselves.
    pub waiting_loops: Vec<Vec<StepSyntax>>,
    /// The faults after the step.
    pub faults: Vec<FaultSyntax>,
    /// The position of the step in the source.
    pub span: Span,
}

/// A fault, such as `restart` or `omission s{m(#s, a)}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultSyntax {
    /// The kind of fault.
    pub word: Name,
    /// The recipient of the lost or duplicated messages. A crash or restart has none.
    pub to: Option<Term>,
    /// The affected messages, if they are listed.
    pub only: Option<Vec<Atom>>,
}

/// A delivered message, such as `m(#s, a)` or `m(#s, a) from n1`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeliverySyntax {
    /// The delivered fact.
    pub fact: Atom,
    /// The sender, if `from` is present: an integer or a symbol.
    pub from: Option<Term>,
}
