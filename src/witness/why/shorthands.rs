//! Takes the relations that shorthands add out of an explanation. Their rules are those that the user wrote.

use super::{Claim, How, Why};
use dedalus::program::{Program, Rule, RuleKind};
use std::collections::BTreeSet;

/// Returns whether this is the generated rule that gives a table its next rows.
pub(super) fn is_of_table(program: &Program, rule: &Rule) -> bool {
    let head = rule.head.relation;
    rule.kind == RuleKind::Inductive
        && program.keys.iter().any(|key| key.relation == head)
        && rule.reads().all(|relation| relation == head || program.helpers.contains(&relation))
}

impl Why {
    /// Replaces each claim about a relation that a shorthand adds by the claims on which it rests. If such a relation has a fact
    /// by a rule that the user wrote, this claim stays, and says that the rule applies.
    #[must_use]
    pub fn without_helpers(mut self, program: &Program) -> Why {
        let is_helper = |relation| program.helpers.contains(&relation);
        let mut order = vec![0];
        let mut numbers = vec![None; self.reasons.len()];
        numbers[0] = Some(0);
        for next in 0.. {
            let Some(&at) = order.get(next) else { break };
            let (mut open, mut seen, mut parts) = (self.reasons[at].parts.clone(), BTreeSet::new(), Vec::new());
            open.reverse();
            while let Some(part) = open.pop() {
                let reason = &self.reasons[part];
                let is_hidden = match (&reason.claim, reason.how) {
                    (_, How::Input(_)) => false,
                    (Claim::Holds(fact, _), How::Rule(_)) => {
                        program.is_hidden(fact.relation)
                            || is_helper(fact.relation) && reason.how == self.reasons[at].how
                    }
                    (Claim::Fails(_, pattern, _), _) => program.is_hidden(pattern.relation),
                    (Claim::Absent(pattern, _), _) => is_helper(pattern.relation),
                    (Claim::Holds(fact, _) | Claim::Supplies { fact, .. } | Claim::Later(fact, ..), _)
                    | (Claim::Lost(fact, _) | Claim::Instead(fact, _), _) => is_helper(fact.relation),
                    _ => false,
                };
                // The event that guards a hidden copy is already part of the explanation.
                let is_guard = |cause: usize| match (&reason.claim, &self.reasons[cause].claim) {
                    (Claim::Holds(copy, _), Claim::Holds(cause, _)) => {
                        program.original(copy.relation) != copy.relation && program.is_event(cause.relation)
                    }
                    _ => false,
                };
                match (seen.insert(part), is_hidden) {
                    (false, _) => {}
                    (true, true) => open.extend(reason.parts.iter().rev().filter(|&&cause| !is_guard(cause))),
                    (true, false) => parts.push(part),
                }
            }
            for &part in &parts {
                numbers[part].get_or_insert_with(|| {
                    order.push(part);
                    order.len() - 1
                });
            }
            self.reasons[at].parts = parts;
        }
        let renumbered = |at: usize| {
            let reason = &self.reasons[at];
            super::Reason { parts: reason.parts.iter().filter_map(|&part| numbers[part]).collect(), ..reason.clone() }
        };
        Why { reasons: order.into_iter().map(renumbered).collect() }
    }
}
