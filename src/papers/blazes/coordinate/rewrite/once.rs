//! Removes the memory of a `once` rule whose messages go to an outbox that keeps them.
//!
//! ```text
//! once update(#server, X)@async :- click(X);
//!
//! update_to(server, X) :- click(X), everyone(server);
//! keep update_to;
//! ```
//!
//! `once` only leaves out the messages that the body also derived in the previous step. The outbox
//! has those already, so it is the same with and without that memory.

use super::channels::ChannelGraph;
use super::plan::Sealing;
use dedalus::program::{Program, RelationId, RuleId};
use itertools::Itertools;
use syntax::ast::{self, Literal};

/// The three rules that a rule with `once` stands for.
#[derive(Debug, Clone, Copy)]
pub(super) struct OnceRules {
    /// `m_due(X) :- …`, with the written body.
    pub body: RuleId,
    /// `m_sent(X)@next :- m_due(X)`
    pub memory: RuleId,
    /// `m(X)@async :- m_due(X), notin m_sent(X)`
    pub sending: RuleId,
}

impl OnceRules {
    /// Returns the rules of the sealed channels that can do without their memory.
    pub(super) fn sealed_by(
        plan: &Sealing,
        program: &Program,
        channels: &ChannelGraph,
    ) -> Vec<OnceRules> {
        let mut sealed = channels.by_rule(channels.awaited_by(&plan.points).into_iter());
        // A sending rule that waits would have a guard, for which the written body has no place.
        for &point in &plan.points {
            sealed.remove(&channels.points[point].rule);
        }
        sealed.into_keys().filter_map(|sending| Self::of(program, sending)).collect()
    }

    /// Returns `None` if an async rule has no `once`, or if its messages merge, because the memory
    /// then decides which values are merged.
    fn of(program: &Program, sending: RuleId) -> Option<OnceRules> {
        let rule = &program.rules[sending];
        if !program.sends_once(rule) || program.merges(rule.head.relation) {
            return None;
        }

        let rule_of = |helper: RelationId| {
            program.rules.iter().position(|rule| rule.head.relation == helper).map(RuleId::new)
        };
        Some(OnceRules {
            body: rule_of(rule.positive[0].relation)?,
            memory: rule_of(rule.negative[0].relation)?,
            sending,
        })
    }
}

/// Turns the rule with the written `body` into one that sends the message, which has `arity`
/// columns.
pub(super) fn send_directly(body: &mut ast::Rule, sending: &ast::Rule, arity: usize) {
    let mut head = sending.head.clone();
    head.arguments.truncate(head.arguments.len() - arity);
    head.arguments.extend_from_slice(&body.head.arguments[body.head.arguments.len() - arity..]);

    // Only the sending rule has a name for its own node.
    let own_atoms = sending.body.iter().flat_map(Literal::atoms);
    let own_nodes = own_atoms.filter_map(|atom| atom.location.as_ref()).collect_vec();
    head.location.take_if(|destination| own_nodes.iter().any(|it| it.kind == destination.kind));
    body.head = head;
}
