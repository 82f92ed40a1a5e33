//! The costs of those literals that proofs of a stated outcome judge differently.
//!
//! Such a proof follows cursors through logs. It needs `I + 1` often, whereas a cube about `I <= 0`
//! or `r(0)` is nearly always a special case.

use crate::context::Context;

#[derive(Clone, Copy)]
pub(super) struct Prices {
    /// `X >= 3`, and `X < 0` if the class has no smaller constant.
    pub bound: usize,
    /// `X <= 3`, and any other `X < 3`.
    pub at_most: usize,
    /// `X != 3` and `X > 3`.
    pub unlike: usize,
    /// The further cost of `notin r(3)`.
    pub integer: usize,
    /// The further cost of `notin r(X + 1)` and `notin r(X - 1)`.
    pub successor: usize,
    /// The further cost of negating a view.
    pub view: usize,
    /// Triples of atoms are drawn from this many facts.
    pub facts_for_triples: usize,
}

impl Prices {
    const USUAL: Prices = Prices {
        bound: 3,
        at_most: 3,
        unlike: 6,
        integer: 3,
        successor: 3,
        view: 0,
        facts_for_triples: 24,
    };
    const FOR_OUTCOMES: Prices = Prices {
        bound: 2,
        at_most: 5,
        unlike: 3,
        integer: 4,
        successor: 2,
        view: 2,
        facts_for_triples: 36,
    };

    pub(super) fn of(context: &Context<'_>) -> Prices {
        if context.program.outcomes.is_empty() { Prices::USUAL } else { Prices::FOR_OUTCOMES }
    }
}
