//! Guesses from the form of the rules which claims a proof of confluence may need.

use crate::claims::ConfluenceClaim::{self, *};
use crate::claims::{Ledger, Machine};
use crate::confluence::Dataflow;
use crate::context::Context;
use crate::translate::{PredicateId, PredicateSet};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// Returns the claims that some messages, and all that lead to them, are sent only once. Each
/// may need those before it, as when a node forwards what it receives.
pub(crate) fn single_send_claims(
    context: &Context<'_>,
    messages: &PredicateSet,
) -> Vec<ConfluenceClaim> {
    let cone = context.rules.global_cone(messages.iter().copied()).into_iter();
    let upstream_first = cone.sorted_by_key(|&predicate| context.structure.component[predicate]);
    upstream_first
        .map(SentOnce)
        .filter(|claim| Dataflow::of(context).is_well_formed(claim))
        .collect()
}

/// Returns the claims about two runs that may serve as hypotheses.
pub(crate) fn hypotheses(ledger: &Ledger<'_>) -> Vec<ConfluenceClaim> {
    let context = ledger.context;
    let flow = Dataflow::of(context);
    let mut tracked = flow.varying_predicates();
    tracked.retain(|&predicate| {
        let is_unfolded =
            context.rules.is_view(predicate) && !context.structure.is_recursive[predicate];
        (context.choices().contains(&predicate) || !is_unfolded)
            && !context.optional_inputs().contains(&predicate)
    });

    let mut advancing = flow.table_claims();
    advancing.retain(|table| {
        table.progress.is_some() && ledger.proofs_of(&[Table(table.clone())]).is_some()
    });

    // Without a sequence number, state that handles messages depends on their order.
    let machines = flow.machines().into_iter().filter(|Machine { predicates, .. }| {
        advancing.iter().any(|claim| predicates.contains(&claim.table))
            || !predicates.iter().any(|&member| flow.reads_messages(member))
    });
    let mut claims = Vec::from_iter(machines.map(Sequence));
    claims.extend(tracked.iter().copied().map(Ever));
    for table in advancing {
        let Some(Best(improving, direction)) = flow.best_claim(&table) else { continue };
        if !flow.reads_messages(improving) {
            continue;
        }

        let value_class = |predicate: PredicateId| context.rules[predicate].classes[1..].last();
        let carriers = tracked.iter().filter(|&&predicate| {
            let is_message = context.rules[predicate].is_message_or_timer();
            (is_message || predicate == improving)
                && value_class(predicate) == value_class(improving)
        });
        claims.extend(carriers.map(|&predicate| Best(predicate, direction)));
    }
    claims
}

/// Returns the claims about one run: those about tables, and that the first columns of a fact
/// which a machine or an aggregate may consume determine the others.
pub(crate) fn key_claims(context: &Context<'_>) -> Vec<ConfluenceClaim> {
    let flow = Dataflow::of(context);
    let mut claims = Vec::from_iter(flow.table_claims().into_iter().map(Table));
    let state = flow.machines().into_iter().flat_map(|machine| machine.predicates);
    let mut consumed = BTreeSet::from_iter(
        state.flat_map(|member| &flow.local_sources(member) - &[member].into()),
    );
    for aggregate in context.rules.global_cone(context.output_predicates()) {
        // If its result feeds back into its members, nothing upstream says how many there are.
        let component = |predicate: PredicateId| context.structure.component[predicate];
        let sources = flow.sources(context.rules[aggregate].members());
        consumed.extend(sources.into_iter().filter(|&source| {
            context.rules[source].arrival.is_some() && component(source) == component(aggregate)
        }));
    }

    for predicate in consumed.into_iter().filter(|&source| flow.is_received(source)) {
        claims.extend(
            (1..context.rules[predicate].sorts.len()).map(|width| Unique(predicate, width)),
        );
    }
    claims
}
