//! Finds the rules that determine whether a fact holds in a run, and the deliveries on which the
//! facts that they read depend.
//!
//! A *reading* is part of an explanation: a rule that fires in a step, or that negated literals
//! prevent from firing. A fact *depends directly* on a delivery if its derivations lead to that
//! delivery at the same node. They are followed through facts that hold, from step to step, until
//! each ends in the program text or in a delivery. The reasons for which a message was sent do not
//! count.

use super::{Claim, Explainer, How, MAX_REASONS, Pattern, located, without_location};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RuleId};
use dedalus::source::Span;
use semantics::StepRecord;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// A rule that matters for a fact, and the step in which it fires or fails.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reading {
    /// The index of the step.
    pub step: usize,
    /// The rule.
    pub rule: RuleId,
    /// The effect of the rule in the step.
    pub does: Does,
}

/// The effect of a rule in a step. Facts have no location.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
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
pub struct Arrival {
    /// The index of the step that delivers the message.
    pub at: usize,
    /// The index of the step that sent the message.
    pub sent: usize,
    /// The message.
    pub message: LocatedFact,
}

/// Finds the readings and deliveries on which facts of a run depend.
pub struct Reader<'p> {
    explainer: Explainer<'p>,
    rules: BTreeMap<Span, RuleId>,
    budget: &'p Budget,
}

impl<'p> Reader<'p> {
    /// Creates a reader for the run with these steps.
    pub fn new(program: &'p Program, records: &'p [StepRecord], budget: &'p Budget) -> Self {
        let rules =
            (0..).map(RuleId).zip(&program.rules).map(|(id, rule)| (rule.span, id)).collect();
        Reader { explainer: Explainer::new(program, records), rules, budget }
    }

    /// Returns the readings that explain why a fact holds in a step of its node, or why it does
    /// not. The order is that of the explanation, so the most direct reasons come first.
    pub fn readings(&mut self, fact: &LocatedFact, step: usize) -> Vec<Reading> {
        let reasons = self.explainer.explain(fact, step, self.budget);
        let reading = |reason: &super::Reason| match (&reason.claim, reason.how) {
            (Claim::Holds(head, _), How::Rule(span) | How::Sent(_, span)) => {
                let mut at = None;
                let mut holding = BTreeSet::new();
                for &part in &reason.parts {
                    match &reasons[part].claim {
                        Claim::Holds(fact, step) => {
                            at = Some(*step);
                            holding.insert(without_location(fact));
                        }
                        Claim::Absent(_, step) => at = Some(*step),
                        _ => {}
                    }
                }
                let does = Does::Fires { head: without_location(head), holding };
                Some(Reading { step: at?, rule: *self.rules.get(&span)?, does })
            }
            (Claim::Fails(rule, wanted, step), _) => {
                let does = Does::Fails(wanted.split_location()?.1);
                Some(Reading { step: *step, rule: RuleId(*rule as u32), does })
            }
            _ => None,
        };
        reasons.iter().filter_map(reading).collect()
    }

    /// Returns the deliveries on which a fact of a step depends directly.
    pub fn arrivals(&mut self, node: NodeId, fact: &Fact, step: usize) -> BTreeSet<Arrival> {
        let mut found = BTreeSet::new();
        let mut met = BTreeSet::new();
        let mut open = vec![(step, fact.clone())];
        while let Some((step, fact)) = open.pop() {
            if met.len() >= MAX_REASONS || !met.insert((step, fact.clone())) {
                continue;
            }
            let claim = Claim::Holds(located(self.explainer.program, node, &fact), step);
            let (how, parts) = self.explainer.explained(&claim);
            if let How::Sent(sent, _) = how {
                found.insert(Arrival { at: step, sent, message: LocatedFact { node, fact } });
                continue;
            }
            for part in parts {
                if let Claim::Holds(fact, step) = part {
                    open.push((step, without_location(&fact)));
                }
            }
        }
        found
    }
}
