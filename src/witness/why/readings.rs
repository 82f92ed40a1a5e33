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

use super::{Claim, Explainer, How, MAX_REASONS, Pattern, Reason, located, without_location};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RuleId};
use dedalus::source::Span;
use semantics::StepRecord;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// A rule that matters for a fact, and the step in which it fires or fails.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
// RENAME: RuleReading
pub struct Reading {
    /// The index of the step.
    pub step: usize,
    /// The rule.
    pub rule: RuleId,
    /// The effect of the rule in the step.
    // RENAME: outcome
    pub does: Does,
}

/// The effect of a rule in a step. Facts have no location.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
// RENAME: RuleOutcome
pub enum Does {
    /// The rule fires.
    Fires {
        /// The derived fact.
        head: Fact,
        /// The facts that match its positive atoms. For an aggregate, these are the facts of all
        /// members of the group.
        holding: BTreeSet<Fact>,
    },
    /// The rule derives no fact that matches this pattern.
    Fails(Pattern),
}

/// A delivery on which a fact depends directly.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
// RENAME: MessageArrival
pub struct Arrival {
    /// The index of the step that delivers the message.
    // RENAME: received
    pub at: usize,
    /// The index of the step that sent the message.
    pub sent: usize,
    /// The message.
    pub message: LocatedFact,
}

/// Finds the readings and deliveries on which facts of a run depend.
// RENAME: ReadingFinder
pub struct Reader<'p> {
    explainer: Explainer<'p>,
    rule_by_span: BTreeMap<Span, RuleId>,
    budget: &'p Budget,
}

impl<'p> Reader<'p> {
    /// Creates a reader for the run with these steps.
    pub fn new(program: &'p Program, records: &'p [StepRecord], budget: &'p Budget) -> Self {
        let rule_by_span =
            (0..).map(RuleId).zip(&program.rules).map(|(id, rule)| (rule.span, id)).collect();
        Reader { explainer: Explainer::new(program, records), rule_by_span, budget }
    }

    /// Returns the readings that explain why a fact holds in a step of its node, or why it does
    /// not. The order is that of the explanation, so the most direct reasons come first.
    pub fn readings(&mut self, fact: &LocatedFact, step: usize) -> Vec<Reading> {
        let reasons = self.explainer.explain(fact, step, self.budget);
        reasons.iter().filter_map(|reason| self.reading(reason, &reasons)).collect()
    }

    /// Converts one of the reasons in `graph` to a reading, if it is about a rule.
    fn reading(&self, reason: &Reason, graph: &[Reason]) -> Option<Reading> {
        match (&reason.claim, reason.how) {
            (Claim::Holds(head, _), How::Rule(span) | How::Sent(_, span)) => {
                // The rule fires in the step of its premises. With `@next` or `@async`, that is
                // before the head holds.
                let mut firing_step = None;
                let mut holding = BTreeSet::new();
                for &premise in &reason.parts {
                    match &graph[premise].claim {
                        Claim::Holds(fact, step) => {
                            firing_step = Some(*step);
                            holding.insert(without_location(fact));
                        }
                        Claim::Absent(_, step) => firing_step = Some(*step),
                        Claim::Fails(..) => {}
                    }
                }
                Some(Reading {
                    step: firing_step?,
                    rule: *self.rule_by_span.get(&span)?,
                    does: Does::Fires { head: without_location(head), holding },
                })
            }
            (Claim::Fails(rule, pattern, step), _) => {
                let (_, local) = pattern.split_location()?;
                Some(Reading { step: *step, rule: RuleId(*rule as u32), does: Does::Fails(local) })
            }
            _ => None,
        }
    }

    /// Returns the deliveries on which a fact of a step depends directly. The fact has no location.
    pub fn arrivals(&mut self, node: NodeId, fact: &Fact, step: usize) -> BTreeSet<Arrival> {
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
            let (how, premises) = self.explainer.present(&located_fact, step);
            if let How::Sent(sent, _) = how {
                arrivals.insert(Arrival { at: step, sent, message: LocatedFact { node, fact } });
                continue;
            }
            for premise in premises {
                if let Claim::Holds(fact, step) = premise {
                    stack.push((step, without_location(&fact)));
                }
            }
        }
        arrivals
    }
}
