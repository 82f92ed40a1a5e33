//! Makes the counterexample to an obligation of catch-up fit for the user.
//!
//! Most proofs do without the routine invariants, so a counterexample may have a timer at a node
//! that never sets it. Here they are taken for granted, although they are only guesses. That cannot
//! make a proof wrong, because these queries only select what is shown.

use super::queries;
use super::search::STRIDE;
use super::steps::{Stage, copy_name};
use super::two_runs::from_two_runs;
use crate::claims::{ClaimId, LastQuery};
use crate::rule::{Prover, QueryExtent};
use smt::instantiation::SmallModel;

/// Replaces the counterexample to a claim by a small one that satisfies the routine invariants. If
/// there is none, the failure is not worth showing, and the claim is left without any.
pub(crate) fn simplify_failure(prover: &mut Prover<'_>, claim: ClaimId) {
    let Prover { context, ledger, meter, guesser } = prover;
    let Some(title) = ledger[claim].last_query.title.take() else { return };
    let LastQuery { hypotheses, max_cost, .. } = &ledger[claim].last_query;
    let routine = guesser.routine_invariants(meter);
    let queries = queries(ledger, claim, hypotheses, &routine, QueryExtent::Cone);
    let Some(query) = queries.into_iter().flatten().find(|query| query.title == title) else {
        return;
    };

    let names = context.rules.predicates.iter().map(|predicate| &predicate.name);
    let shown = names.flat_map(|name| [name.clone(), copy_name(Stage::Holds, name)]).collect();
    match meter.small_model(&query.axioms, &shown, *max_cost, STRIDE) {
        SmallModel::Found(model) | SmallModel::Exhausted(Some(model)) => {
            ledger[claim].counterexample = Some(from_two_runs(context, &title, &model));
        }
        SmallModel::Unsatisfiable => ledger[claim].counterexample = None,
        SmallModel::Exhausted(None) => {}
    }
}
