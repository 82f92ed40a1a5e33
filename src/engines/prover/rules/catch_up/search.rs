//! Finds a set of claims that hold together.
//!
//! A query may assume all candidates that have not failed. Those that its refutation uses are
//! tried next, and if one of them fails, the proofs that rest on it are tried again without it.

use super::{CatchUpQuery, FailedQuery, two_runs};
use crate::claims::confluence::ConfluenceClaim::{self, Best, Ever, Sequence, Unique};
use crate::claims::{ClaimEvidence, ClaimId, LastQuery, ProofClaim, Prover, used_claims};
use crate::rules::run_axioms::query::QueryExtent;
use dedalus::graph::reachable;
use itertools::{Itertools as _, chain};
use semantics::mechanism::Mechanism;
use smt::instantiation::{
    PartialModel, PortfolioEntry, QueryLimits, QueryResult, Refutation, Stride,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The cheap laws lead to few instances, so a round can afford to try many at once.
pub(super) const STRIDE: Stride = Stride { window: 16, lookahead: 4 };

/// Refuted obligations, with their titles.
type Refutations = Vec<(String, Arc<Refutation>)>;

/// A search with a fixed effort for each query.
pub(crate) struct CatchUpSearch {
    effort: QueryLimits,
    /// The claims that a query may assume before they are proved.
    pub candidates: Vec<ClaimId>,
    pub failed: BTreeSet<ClaimId>,
    /// The proofs that count once all claims that they use have one too.
    conditional: BTreeMap<ClaimId, Refutations>,
}

impl CatchUpSearch {
    pub(crate) fn new(effort: QueryLimits, candidates: Vec<ClaimId>) -> Self {
        CatchUpSearch { effort, candidates, failed: BTreeSet::new(), conditional: BTreeMap::new() }
    }
}

fn needs(proof: &Refutations) -> impl Iterator<Item = ClaimId> {
    proof.iter().flat_map(|(_, refutation)| used_claims(refutation))
}

impl Prover<'_> {
    /// Tries to prove a claim along with all that it needs, and returns whether it is proved.
    pub(crate) fn catch_up(&mut self, root: ClaimId, search: &mut CatchUpSearch) -> bool {
        while !self.is_proved(root) && !search.failed.contains(&root) {
            let uses = |claim| search.conditional.get(&claim).into_iter().flat_map(needs);
            let open = self.unproved_among(&Vec::from_iter(reachable([root], uses)));
            let Some(&claim) = open.iter().find(|claim| !search.conditional.contains_key(claim))
            else {
                for claim in open {
                    self.entries[claim].evidence =
                        search.conditional.remove(&claim).map(ClaimEvidence::CatchUp);
                }
                break;
            };

            if matches!(self.entries[claim].claim, ProofClaim::Invariant(_)) {
                self.find_invariant(claim, 0);
            } else if let Some(proof) = self.refute_obligations(claim, search) {
                search.conditional.insert(claim, proof);
                continue;
            }
            // A later allowance may go on from here.
            if self.is_out_of_budget() {
                break;
            }
            if !self.is_proved(claim) {
                search.failed.insert(claim);
                search.conditional.retain(|_, proof| needs(proof).all(|used| used != claim));
            }
        }
        self.is_proved(root)
    }

    fn refute_obligations(
        &mut self,
        claim: ClaimId,
        search: &CatchUpSearch,
    ) -> Option<Refutations> {
        // The failures of a property belong to the other rules.
        let is_own = self.confluence_claim(claim).is_some();
        let has_failed_before = is_own && !self.is_worth_trying(claim, search.effort);
        if self.is_out_of_budget() || !self.uses(Mechanism::CatchUp) || has_failed_before {
            return None;
        }

        let assumed = self.claims_to_assume(claim, search);
        let mut proof = Vec::new();
        for CatchUpQuery { title, mut axioms } in
            self.catch_up_queries(claim, &assumed, QueryExtent::Cone)?
        {
            axioms.retain(|axiom| !self.withheld.contains(&axiom.source));
            let work_before = self.work_spent;
            let entry = PortfolioEntry { stride: STRIDE, ..PortfolioEntry::only(axioms) };
            let result = self.refute(vec![entry], search.effort);
            let holds = matches!(result, QueryResult::Unsatisfiable(_));
            tracing::debug!(
                holds,
                work = self.work_spent - work_before,
                "{}",
                self.describe(claim)
            );

            let model = match result {
                QueryResult::Unsatisfiable(mut refutation) => {
                    let work = refutation.trim(search.effort.work, self.budget);
                    self.spend(work);
                    proof.push((title, Arc::new(refutation)));
                    continue;
                }
                QueryResult::Saturated(model) => model,
                QueryResult::Exhausted(model) => model.unwrap_or_default(),
            };
            if is_own {
                let query = FailedQuery { title, assumed, max_cost: search.effort.max_cost };
                self.record_failure(claim, query, &model, search.effort);
            }
            return None;
        }
        Some(proof)
    }

    fn record_failure(
        &mut self,
        claim: ClaimId,
        query: FailedQuery,
        model: &PartialModel,
        effort: QueryLimits,
    ) {
        let was_cut_short = self.is_out_of_budget();
        if was_cut_short && self.entries[claim].counterexample.is_some() {
            return;
        }

        let program = self.task.program;
        let candidate = two_runs::from_two_runs(program, &self.rules, &query.title, model);
        let work_limit = if was_cut_short { 0 } else { effort.work };
        let proved_count = self.proved_claims().count();
        self.entries[claim].counterexample = Some(candidate);
        self.entries[claim].failed_query = Some(query);
        self.entries[claim].last_query =
            LastQuery { work_limit, proved_count, ..LastQuery::default() };
    }

    /// Returns the candidates and the proved lemmas that are about something on which a claim or a
    /// choice depends.
    fn claims_to_assume(&self, claim: ClaimId, search: &CatchUpSearch) -> Vec<ClaimId> {
        let goal = self.confluence_claim(claim);
        let cone = self
            .global_cone(self.entries[claim].claim.predicates().into_iter().chain(self.choices()));
        let is_lemma = |&lemma: &ClaimId| match &self.entries[lemma].claim {
            ProofClaim::Confluence(claim) => claim.is_about_one_run(),
            other => matches!(other, ProofClaim::Never(_)),
        };
        let candidates =
            search.candidates.iter().copied().filter(|other| !search.failed.contains(other));
        let mut assumed = Vec::from_iter(
            chain!(goal.map(|_| claim), candidates, self.proved_claims().filter(is_lemma)).unique(),
        );

        let available =
            Vec::from_iter(assumed.iter().filter_map(|&other| self.confluence_claim(other)));
        assumed.retain(|&other| {
            let mut reads = self.entries[other].claim.predicates().into_iter();
            match self.confluence_claim(other) {
                Some(candidate) => {
                    reads.any(|read| cone.contains(&read))
                        && !is_distracting(candidate, goal, &available)
                }
                None => reads.all(|read| self.is_deduced_from(&cone, read)),
            }
        });
        assumed
    }
}

/// Whether one of the `available` claims says more than a candidate, or suits the goal better.
fn is_distracting(
    candidate: &ConfluenceClaim,
    goal: Option<&ConfluenceClaim>,
    available: &[&ConfluenceClaim],
) -> bool {
    let mut earlier = available.iter().take_while(|&&other| other != candidate);
    match (candidate, goal) {
        (Ever(read) | Best(read, _), Some(Sequence(machine)))
            if machine.predicates.contains(read) =>
        {
            true
        }
        (Sequence(_), Some(Best(..))) => true,
        (Ever(read), Some(Best(_, direction))) => available.contains(&&Best(*read, *direction)),
        (Best(..), Some(Best(..))) => false,
        (Best(read, _), _) => available.contains(&&Ever(*read)),
        (Sequence(machine), _) => earlier.any(
            |other| matches!(other, Sequence(first) if first.predicates == machine.predicates),
        ),
        (Unique(read, width), _) => earlier
            .any(|other| matches!(other, Unique(same, fewer) if same == read && fewer < width)),
        _ => false,
    }
}
