//! What an explanation claims about a run, and how it justifies each claim.

use crate::provenance::FactPattern;
use dedalus::program::Fact;
use dedalus::source::Span;

/// A claim that can be explained. Facts and patterns have their location as first value, and are
/// followed by the index of a step.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum StepClaim {
    /// The fact holds.
    Holds(Fact, usize),
    /// No fact that matches the pattern holds.
    Absent(FactPattern, usize),
    /// The rule with this index derives no fact that matches the pattern.
    Fails(usize, FactPattern, usize),
}

/// How a claim follows from its premises.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepJustification {
    /// The program text gives the fact, or the fact is built in.
    Given,
    /// The rule at this position derives the fact. For a [`StepClaim::Fails`], this is the rule
    /// that fails.
    Rule(Span),
    /// The fact was delivered. The step with this index sent it, by the rule at this position.
    Sent(usize, Span),
    /// The fact is an input from the `may` rule at this position.
    Input(Span),
    /// The rule at this position has persisted the fact since the step with this index.
    Kept(usize, Span),
    /// Nothing derives or delivers the fact. The premises, if any, are the rules that fail to.
    Nothing,
    /// The claim is not explained, because the explanation became too large.
    Cut,
}
