//! The order of work on confluence.
//!
//! Most obligations of catch-up are either easy or false, so it gets a quick pass first. Commuting
//! updates follow for folds of messages, then a thorough pass, commuting updates for the rest, and
//! at last quiescence. Open keys get a try with what catch-up has found out about tables.

use super::{Scheduled as _, share};
use crate::claims::confluence::ConfluenceClaim::{self, Ever, Late};
use crate::claims::{ClaimId, ProofClaim, Prover};
use crate::confluence::Agreement;
use crate::cubes;
use crate::rules::catch_up::CatchUpSearch;
use crate::translate::views::local_cone;
use dedalus::program::cube::Aspect;
use dedalus::program::{HintKind, Promise};
use smt::instantiation::QueryLimits;
use std::collections::BTreeSet;

/// The limits for a query of catch-up, and for all queries together.
#[derive(Clone, Copy)]
struct Pass {
    query: u64,
    max_cost: u32,
    work: u64,
    /// Whether queries may assume the routine invariants, which take a simulation to find.
    assumes_routine: bool,
    /// Whether claims upstream of the goals are tried before any proof asks for them.
    starts_upstream: bool,
}

const QUICK: Pass = Pass {
    query: 800_000,
    max_cost: 250,
    work: 3_000_000,
    assumes_routine: false,
    starts_upstream: true,
};
const THOROUGH: Pass = Pass {
    query: 8_000_000,
    max_cost: 400,
    work: 20_000_000,
    assumes_routine: true,
    starts_upstream: false,
};

/// Half of the claims about tables are false, so a query about one gets this much less work.
const TABLE_DISCOUNT: u64 = 4;

impl Prover<'_> {
    pub(super) fn prove_confluence(&mut self) -> Agreement {
        if let Some(proved @ Agreement::Proved(_)) = self.agreement_on_route() {
            return proved;
        }
        if self.can_compare_runs()
            && let Some(claims) = self.compare_runs()
        {
            return Agreement::Proved(claims);
        }

        let at_rest = self.same_at_rest();
        self.try_quiescence(at_rest, share::ALL);
        if self.is_proved(at_rest) {
            return Agreement::Proved(vec![at_rest]);
        }
        Agreement::Open(self.first_open_claim().unwrap_or(at_rest))
    }

    /// Returns the claims about the outputs, if catch-up and commuting updates prove them.
    fn compare_runs(&mut self) -> Option<Vec<ClaimId>> {
        let goals = self.confluence_claims();

        // With little work, a thorough pass would only repeat the quick one.
        let has_little_work = self.work_for(THOROUGH) == self.work_for(QUICK);
        let is_thorough = !has_little_work && self.is_thorough_pass_due();
        // The searches wait for a first attempt, so it gets at most one of the two costly stages.
        let tries_all_folds = has_little_work || self.limits.guesses || self.limits.is_last;
        let is_proved = self.try_catch_up(&goals, QUICK)
            || self.try_folds(&goals, Self::is_about_fold)
            || (is_thorough && self.try_catch_up(&goals, THOROUGH))
            || (tries_all_folds && self.try_folds(&goals, |_, _| true));
        self.try_keys();
        if is_proved { self.proofs_of(&goals) } else { None }
    }

    /// There is one thorough pass before lemmas are guessed, and one after. The first attempt takes
    /// the former, unless an open invariant means that the searches must run anyway.
    fn is_thorough_pass_due(&self) -> bool {
        let has_open_invariant = self.property_claims().any(|claim| {
            !self.is_proved(claim)
                && !self.is_key(claim)
                && !self.entries[claim].claim.is_about_fair_runs()
        });
        if self.limits.guesses {
            self.has_guessed || has_open_invariant
        } else {
            self.limits.is_last || !has_open_invariant
        }
    }

    fn is_key(&self, claim: ClaimId) -> bool {
        matches!(self.property_of(claim).and_then(|it| it.promise), Some(Promise::Key(_)))
    }

    /// Tries commuting updates for the outputs, and before them for the kept relations that a fold
    /// of messages fills. Returns whether the goals follow.
    fn try_folds(&mut self, goals: &[ConfluenceClaim], is_due: fn(&Self, ClaimId) -> bool) -> bool {
        let mut folds = self.varying_predicates();
        folds.retain(|&fold| {
            self.rules.predicates[fold].is_kept
                && self.reads_messages(fold)
                && self.proofs_of(&[Ever(fold)]).is_none()
        });
        let mut claims =
            Vec::from_iter(folds.into_iter().map(|fold| self.find_or_add_claim(Late(fold))));
        claims.retain(|&claim| self.depends_on_mutable_state(claim));
        claims.extend(self.output_claims());

        for claim in claims {
            if self.is_proved(claim) || !is_due(self, claim) {
                continue;
            }
            self.try_commuting(claim);
            if self.is_proved(claim) && self.try_catch_up(goals, QUICK) {
                return true;
            }
        }
        false
    }

    /// Whether a claim depends on mutable state that changes only as messages arrive.
    fn is_about_fold(&self, claim: ClaimId) -> bool {
        let roots = self.entries[claim].claim.predicates().into_iter().collect();
        let mut state = local_cone(&self.rules, &roots, &BTreeSet::new());
        state.retain(|&predicate| {
            self.structure.is_carried[predicate] && self.rules.has_state(predicate)
        });
        !state.is_empty() && state.into_iter().all(|predicate| self.reads_messages(predicate))
    }

    /// Gives some claims a quick pass, such as those that a node gets the same updates in all runs.
    pub(crate) fn try_quickly(&mut self, claims: &[ConfluenceClaim]) {
        self.try_catch_up(claims, QUICK);
    }

    /// Returns whether one pass proves all goals.
    fn try_catch_up(&mut self, goals: &[ConfluenceClaim], pass: Pass) -> bool {
        let derive_all = |prover: &mut Self, search: &mut CatchUpSearch| {
            goals.iter().filter(|goal| !prover.derive(goal, search)).count() == 0
        };
        let mut only_arguments = CatchUpSearch::new(self.query_limits(pass), Vec::new());
        if self.within(self.allow(0), |prover| derive_all(prover, &mut only_arguments)) {
            return true;
        }

        let work = self.work_for(pass);
        let (mut search, for_upstream) = self.within(self.allow(work.min(QUICK.work)), |prover| {
            (prover.start_pass(pass), prover.allowance_left())
        });
        self.within(self.allow(for_upstream + work), |prover| {
            // What is proved upstream helps the rest, and what fails there explains the most. A
            // proof that has begun may go on with the work for the goals, or it would be lost.
            let cone = prover.global_cone(goals.iter().flat_map(ConfluenceClaim::predicates));
            for predicate in prover.varying_predicates() {
                let declaration = &prover.rules.predicates[predicate];
                if pass.starts_upstream
                    && prover.allowance_left() > work
                    && cone.contains(&predicate)
                    && (declaration.is_kept || declaration.is_message_or_timer())
                {
                    prover.derive(&Ever(predicate), &mut search);
                }
            }
            derive_all(prover, &mut search)
        })
    }

    /// Proves what it can about tables, and returns a search among the claims about two runs.
    fn start_pass(&mut self, pass: Pass) -> CatchUpSearch {
        let invariants = self.invariant_claims(pass);
        let keys = self.key_claims();
        let effort = self.query_limits(Pass { query: pass.query / TABLE_DISCOUNT, ..pass });
        let mut search = self.search_among(&keys, &invariants, effort);
        for key in &keys {
            self.derive(key, &mut search);
        }

        self.search_among(&self.hypotheses(), &invariants, self.query_limits(pass))
    }

    /// Starts a search that may assume some claims, except those that a simulation refutes.
    fn search_among(
        &mut self,
        claims: &[ConfluenceClaim],
        invariants: &[ClaimId],
        effort: QueryLimits,
    ) -> CatchUpSearch {
        let mut search = CatchUpSearch::new(effort, invariants.to_vec());
        for claim in claims {
            let id = self.find_or_add_claim(claim.clone());
            if self.argue(id) || !self.simulation_refutes(claim) {
                search.candidates.push(id);
            } else {
                search.failed.insert(id);
            }
        }
        search
    }

    /// Returns claims for the lemmas about states, and for the routine invariants of stored facts.
    fn invariant_claims(&mut self, pass: Pass) -> Vec<ClaimId> {
        let mut invariants = Vec::new();
        if pass.assumes_routine && self.limits.simulates && !self.table_claims().is_empty() {
            invariants = self.routine_invariants().to_vec();
            invariants.retain(|cube| {
                cubes::tables(cube).all(|(aspect, predicate)| {
                    aspect == Aspect::Plain
                        || (aspect == Aspect::Kept && self.structure.is_carried[predicate])
                })
            });
        }
        invariants.extend(self.rules.hints_of(HintKind::States).cloned());

        let claims = invariants.into_iter().map(|cube| {
            let known = self.claim_where(
                |entry| matches!(&entry.claim, ProofClaim::Invariant(it) if *it == cube),
            );
            known.unwrap_or_else(|| self.add_claim(ProofClaim::Invariant(cube)))
        });
        claims.collect()
    }

    /// Tries the declared keys that are still open, which may follow from sequence numbers.
    fn try_keys(&mut self) {
        let keys = Vec::from_iter(self.property_claims().filter(|&claim| self.is_key(claim)));
        let mut search = CatchUpSearch::new(self.query_limits(QUICK), Vec::new());
        for key in keys {
            self.within(self.allow(QUICK.work), |prover| prover.catch_up(key, &mut search));
        }
    }

    fn work_for(&self, pass: Pass) -> u64 {
        pass.work.min(2 * self.limits.work)
    }

    fn query_limits(&self, pass: Pass) -> QueryLimits {
        QueryLimits { work: pass.query.min(self.limits.query), max_cost: Some(pass.max_cost) }
    }
}
