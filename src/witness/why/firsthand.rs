//! Explains one fact by its direct dependencies. This is a single step of the explanation that [`super::why`] computes.

use super::{Claim, Explainer, How, Moments, located};
use dedalus::program::{LocatedFact, Program};
use dedalus::source::Span;
use semantics::StepRecord;

/// Explains single facts of a run, and saves intermediate results for later calls.
pub struct Firsthand<'p>(Explainer<'p>);

impl std::fmt::Debug for Firsthand<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Firsthand")
    }
}

impl<'p> Firsthand<'p> {
    /// Creates an explainer for a run with these steps, which must include the first one.
    pub fn new(program: &'p Program, records: &'p [StepRecord]) -> Self {
        Firsthand(Explainer::new(program, records))
    }

    /// Explains why a fact holds in a step of its node. Returns the explanation, and the claims on which it depends.
    pub fn held(&mut self, fact: &LocatedFact, step: usize) -> (How, Vec<Claim>) {
        let fact = located(self.0.program, fact.node, &fact.fact);
        self.0.explained(&Claim::Holds(fact, Moments::Step(step)))
    }

    /// Returns the first rule that sends a message in a step, and the claims on which this depends.
    pub fn sent(&mut self, message: &LocatedFact, step: usize) -> Option<(Span, Vec<Claim>)> {
        let (rule, firing) = self.0.sending(message, step)?;
        Some((rule.span, self.0.parts(&firing, Moments::Step(step))))
    }
}
