//! Says in the program's words what catch-up has shown.

use super::law::REASON_PREFIX;
use crate::claims::ConfluenceClaim::{self, *};
use crate::claims::{Refutations, TableClaim};
use crate::confluence::Dataflow;
use crate::context::Context;
use crate::translate::{ClauseLiteral, PredicateId, PredicateSet, user_relation};
use itertools::Itertools as _;

/// A reason names this many of the laws on which it rests.
const MAX_LAWS: usize = 2;

/// Says what the proof of a claim has shown, if that takes more than monotonicity.
pub(super) fn reason(
    context: &Context<'_>,
    claim: &ConfluenceClaim,
    queries: &Refutations,
) -> Option<String> {
    let flow = &Dataflow::of(context);
    let subject = claim.predicates()[0];
    user_relation(context.program, &context.rules, subject)?;

    match claim {
        Ever(_) => {
            let mut racing = named_and_received(flow, read_nonmonotonically(flow, subject));
            racing.retain(|&other| other != subject);
            if racing.is_empty() {
                return None;
            }

            let comments = queries.iter().flat_map(|(_, refutation)| refutation.comments());
            let laws = comments
                .filter_map(|comment| comment.strip_prefix(REASON_PREFIX))
                .unique()
                .take(MAX_LAWS)
                .join(" and ");
            let since = if laws.is_empty() { laws } else { format!(", since {laws}") };
            Some(format!(
                "the timing of {} cannot change {}{since}",
                context.names(racing),
                context.names([subject])
            ))
        }
        SentOnce(_) | Table(TableClaim { progress: None, .. }) | Unique(..) => None,
        Best(..) if !context.rules.has_state(subject) => None,
        _ => Some(claim.describe(&context.names(claim.predicates()))),
    }
}

/// Returns the other relations that the rules of a predicate read, and that messages fill.
pub(super) fn received_sources(flow: &Dataflow<'_>, predicate: PredicateId) -> Vec<PredicateId> {
    let sources = flow.sources(flow.context.structure.reads(predicate).clone());
    named_and_received(flow, &sources - &[predicate].into())
}

fn named_and_received(flow: &Dataflow<'_>, predicates: PredicateSet) -> Vec<PredicateId> {
    let is_named = |&predicate: &PredicateId| {
        user_relation(flow.context.program, &flow.context.rules, predicate).is_some()
    };
    predicates
        .into_iter()
        .filter(is_named)
        .filter(|&predicate| flow.is_received(predicate))
        .collect()
}

/// Returns the stored or arriving predicates that the rules of a predicate negate or aggregate,
/// directly or in a view.
fn read_nonmonotonically(flow: &Dataflow<'_>, predicate: PredicateId) -> PredicateSet {
    let mut roots = Vec::new();
    for reader in flow.views_behind([predicate]) {
        let literals = flow.context.rules.clauses_of(reader).flat_map(|clause| &clause.body);
        let negated = literals.filter(|literal| literal.positive_atom().is_none());
        roots.extend(negated.filter_map(ClauseLiteral::predicate));
        roots.extend(flow.context.rules[reader].members());
    }
    flow.sources(roots)
}
