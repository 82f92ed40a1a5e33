//! Extracts from provenance what the search for races needs: the rules that decide whether a fact
//! holds, and the deliveries that feed them.
//!
//! A *reading* is a rule that fires or fails in some step, as part of the explanation of a fact. A
//! fact *depends directly* on a delivery if the fact's derivation leads back to it without leaving
//! the node. For example:
//!
//! ```text
//! seen(X) :- vote(X);
//! seen(X)@next :- seen(X);
//! ```
//!
//! Here `seen(1)` depends directly on the delivery of `vote(1)`, however long ago that was, but not
//! on whatever made the sender vote. Negated atoms are not followed.

use super::{
    ExplainedStepClaim, Explainer, FactPattern, MAX_REASONS, StepClaim, StepJustification, located,
    without_location,
};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RuleId};
use dedalus::source::Span;
use semantics::StepRecord;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// A rule that matters for a fact, and the step in which it fires or fails.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RuleReading {
    /// The index of the step.
    pub step: usize,
    /// The rule.
    pub rule: RuleId,
    /// The effect of the rule in the step.
    pub outcome: RuleOutcome,
}

/// The effect of a rule in a step. Facts have no location.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RuleOutcome {
    /// The rule fires.
    Fires {
        /// The derived fact.
        head: Fact,
        /// The facts that match its positive atoms. For an aggregate, these are the facts of all
        /// members of the group.
        holding: BTreeSet<Fact>,
    },
    /// The rule derives no fact that matches this pattern.
    Fails(FactPattern),
}

/// A delivery on which a fact depends directly.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageArrival {
    /// The index of the step that delivers the message.
    pub received: usize,
    /// The index of the step that sent the message.
    pub sent: usize,
    /// The message.
    pub message: LocatedFact,
}

/// Finds the readings and deliveries on which facts of a run depend.
pub struct ReadingFinder<'p> {
    explainer: Explainer<'p>,
    rule_by_span: BTreeMap<Span, RuleId>,
    budget: &'p Budget,
}

impl<'p> ReadingFinder<'p> {
    /// Creates a reader for the run with these steps.
    pub fn new(program: &'p Program, records: &'p [StepRecord], budget: &'p Budget) -> Self {
        let rule_by_span =
            RuleId::enumerate(&program.rules).map(|(id, rule)| (rule.span, id)).collect();
        ReadingFinder { explainer: Explainer::new(program, records), rule_by_span, budget }
    }

    /// Returns the readings that explain why a fact holds in a step of its node, or why it does
    /// not. The order is that of the explanation, so the most direct reasons come first.
    pub fn readings(&mut self, fact: &LocatedFact, step: usize) -> Vec<RuleReading> {
        let reasons = self.explainer.explain(fact, step, self.budget);
        reasons.iter().filter_map(|reason| self.reading(reason, &reasons)).collect()
    }

    /// Converts one of the reasons in `graph` to a reading, if it is about a rule.
    fn reading(
        &self,
        reason: &ExplainedStepClaim,
        graph: &[ExplainedStepClaim],
    ) -> Option<RuleReading> {
        match (&reason.claim, reason.how) {
            (
                StepClaim::Holds(head, _),
                StepJustification::Rule(span) | StepJustification::Sent(_, span),
            ) => {
                // The rule fires in the step of its premises. With `@next` or `@async`, that is
                // before the head holds.
                let mut firing_step = None;
                let mut holding = BTreeSet::new();
                for &premise in &reason.premises {
                    match &graph[premise].claim {
                        StepClaim::Holds(fact, step) => {
                            firing_step = Some(*step);
                            holding.insert(without_location(fact));
                        }
                        StepClaim::Absent(_, step) => firing_step = Some(*step),
                        StepClaim::Fails(..) => {}
                    }
                }
                Some(RuleReading {
                    step: firing_step?,
                    rule: *self.rule_by_span.get(&span)?,
                    outcome: RuleOutcome::Fires { head: without_location(head), holding },
                })
            }
            (StepClaim::Fails(rule, pattern, step), _) => {
                let (_, local) = pattern.split_location()?;
                Some(RuleReading {
                    step: *step,
                    rule: RuleId(*rule as u32),
                    outcome: RuleOutcome::Fails(local),
                })
            }
            _ => None,
        }
    }

    /// Returns the deliveries on which a fact of a step depends directly. The fact has no location.
    pub fn arrivals(&mut self, node: NodeId, fact: &Fact, step: usize) -> BTreeSet<MessageArrival> {
        let mut arrivals = BTreeSet::new();
        let mut visited = BTreeSet::new();
        let mut stack = vec![(step, fact.clone())];
        while visited.len() < MAX_REASONS
            && let Some((step, fact)) = stack.pop()
        {
            if !visited.insert((step, fact.clone())) {
                continue;
            }

            let located_fact = located(self.explainer.program, node, &fact);
            let (how, premises) = self.explainer.explain_presence(&located_fact, step);
            if let StepJustification::Sent(sent, _) = how {
                arrivals.insert(MessageArrival {
                    received: step,
                    sent,
                    message: LocatedFact { node, fact },
                });
                continue;
            }
            for premise in premises {
                if let StepClaim::Holds(fact, step) = premise {
                    stack.push((step, without_location(&fact)));
                }
            }
        }
        arrivals
    }
}
