//! Makes the counterexample to an obligation of catch-up fit for the user.
//!
//! Most proofs do without the routine invariants, so a counterexample may have a timer at a node
//! that never sets it. Here they are taken for granted, although they are only guesses. That cannot
//! make a proof wrong, because these queries only select what is shown.

use super::search::STRIDE;
use super::steps::{Stage, copy_name};
use super::two_runs;
use crate::claims::{ClaimId, Prover};
use crate::rules::run_axioms::query::QueryExtent;
use smt::instantiation::SmallModel;

/// An obligation that the solver has not refuted.
#[derive(Debug)]
pub(crate) struct FailedQuery {
    pub title: String,
    /// The claims that its query has assumed.
    pub assumed: Vec<ClaimId>,
    /// The limit of that query on the cost of instances.
    pub max_cost: Option<u32>,
}

impl Prover<'_> {
    /// Replaces the counterexample to a claim by a small one that satisfies the routine invariants.
    /// If there is none, the failure is not worth showing, and the claim is left without any.
    pub(crate) fn simplify_catch_up_failure(&mut self, claim: ClaimId) {
        let Some(FailedQuery { title, assumed, max_cost }) =
            self.entries[claim].failed_query.take()
        else {
            return;
        };
        let routine = self.routine_invariants();
        let queries = self.catch_up_queries_given(claim, &assumed, &routine, QueryExtent::Cone);
        let Some(query) = queries.into_iter().flatten().find(|query| query.title == title) else {
            return;
        };

        let names = self.rules.predicates.iter().map(|predicate| &predicate.name);
        let shown = names.flat_map(|name| [name.clone(), copy_name(Stage::Holds, name)]).collect();
        match self.small_model(&query.axioms, &shown, max_cost, STRIDE) {
            SmallModel::Found(model) | SmallModel::Exhausted(Some(model)) => {
                let program = self.task.program;
                let small = two_runs::from_two_runs(program, &self.rules, &title, &model);
                self.entries[claim].counterexample = Some(small);
            }
            SmallModel::Unsatisfiable => self.entries[claim].counterexample = None,
            SmallModel::Exhausted(None) => {}
        }
    }
}
