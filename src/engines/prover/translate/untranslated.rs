//! What the translation leaves out, and why.

use dedalus::program::RelationId;
use dedalus::source::Span;

/// Why a rule, a fact or an assumption has no translation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[expect(missing_docs, reason = "the message of each variant describes it")]
pub enum TranslationError {
    #[error("it relies on a law of a declared join or function that was only tested")]
    UnprovedLaw,
    #[error("it joins more than two values at once")]
    JoinOfMany,
    #[error("it sets a timer or offers an input whose last column merges")]
    MergingTimerOrInput,
    #[error("it reads the facts of a numbered step")]
    NumberedStep,
    #[error("it offers an input from an aggregate over inputs")]
    AggregateOfInputs,
    #[error("it is a history rule that negates facts at another node")]
    NegationElsewhere,
    #[error("it gives a fact to a relation whose rules read several nodes")]
    FactOfObserver,
}

/// A rule, a fact or an assumption that the translation leaves out.
///
/// This is sound, because the axioms then allow more runs: the head of a rule or a fact may have
/// any facts at any time, and an assumption excludes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct UntranslatedItem {
    /// The position of the item.
    pub span: Span,
    /// Why it is left out.
    pub reason: TranslationError,
    /// The relation that it defines, or `None` if it is an assumption.
    pub relation: Option<RelationId>,
}
