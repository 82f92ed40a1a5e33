//! Divides confluence into claims about single predicates, and says how they follow from each
//! other.
//!
//! [Catch-up](crate::rules::catch_up) proves what two runs ever derive, and
//! [commuting updates](crate::rules::commutativity) prove how a fold of messages ends. [`arguments`]
//! passes their results to each other, and on to the outputs. [`candidates`] guesses which claims
//! to make.
//!
//! # Example
//!
//! ```text
//! bid(#P, X)@async :- offer(#_, P, X);
//! seen(X) :- bid(X);  keep seen;
//! best(max<X>) :- seen(X);
//! ```
//!
//! Catch-up gives `Ever` for `bid` and `seen`. For `best`, `Ever` is false, since `best(1)` holds
//! only if 1 arrives before 2. But `seen` grows and is finite, which gives `Late` for it, and hence
//! `Late` and `Ultimate` for `best`.

mod arguments;
mod candidates;
mod explain;

pub(crate) use arguments::{BY_POLARITY, trusts_polarity};

use crate::claims::confluence::ConfluenceClaim;
use crate::claims::{ClaimEvidence, ClaimId, ProofClaim, Prover};
use crate::rules::catch_up::CatchUpSearch;
use crate::translate::rules::{PredicateId, TimeDomain};
use crate::translate::views::{Views, basis, is_view};
use std::collections::BTreeSet;

use ConfluenceClaim::*;

/// The result of trying to prove that all fair runs agree on the outputs.
pub(crate) enum Agreement {
    /// It follows from these proved claims.
    Proved(Vec<ClaimId>),
    /// There is no proof. This failed claim says best what is missing.
    Open(ClaimId),
}

impl Prover<'_> {
    pub(crate) fn confluence_claim(&self, id: ClaimId) -> Option<&ConfluenceClaim> {
        if let ProofClaim::Confluence(claim) = &self.entries[id].claim { Some(claim) } else { None }
    }

    fn find_claim(&self, claim: &ConfluenceClaim) -> Option<ClaimId> {
        self.claim_where(
            |entry| matches!(&entry.claim, ProofClaim::Confluence(known) if known == claim),
        )
    }

    pub(crate) fn find_or_add_claim(&mut self, claim: ConfluenceClaim) -> ClaimId {
        self.find_claim(&claim).unwrap_or_else(|| self.add_claim(ProofClaim::Confluence(claim)))
    }

    /// Returns the numbers of some claims, if all of them are proved.
    pub(crate) fn proofs_of(&self, claims: &[ConfluenceClaim]) -> Option<Vec<ClaimId>> {
        claims
            .iter()
            .map(|claim| self.find_claim(claim).filter(|&claim| self.is_proved(claim)))
            .collect()
    }

    /// Returns the claims that together say that the program is confluent.
    pub(crate) fn confluence_claims(&self) -> Vec<ConfluenceClaim> {
        self.output_predicates().into_iter().map(Ultimate).collect()
    }

    /// Tries to prove a claim by an argument, whose premises it tries in turn, or else by catching
    /// up. Returns whether it is proved.
    pub(crate) fn derive(&mut self, claim: &ConfluenceClaim, search: &mut CatchUpSearch) -> bool {
        let id = self.find_or_add_claim(claim.clone());
        if self.argue(id) || search.failed.contains(&id) {
            return self.is_proved(id);
        }
        match claim {
            Late(_) | Ultimate(_) => {}
            // Such a claim needs itself as a hypothesis, unless that was found to be hopeless.
            Sequence(_) if !search.candidates.contains(&id) => return false,
            _ => return self.catch_up(id, search),
        }

        for argument in self.arguments(claim) {
            if argument.premises.iter().all(|premise| self.derive(premise, search)) {
                return self.argue(id);
            }
        }
        search.failed.insert(id);
        false
    }

    /// Concludes a claim if it has an argument whose premises are proved. Returns whether the claim
    /// is proved by now.
    pub(crate) fn argue(&mut self, id: ClaimId) -> bool {
        if let Some(claim) = self.confluence_claim(id)
            && !self.is_proved(id)
        {
            self.entries[id].evidence = self.arguments(claim).into_iter().find_map(|argument| {
                let premises = self.proofs_of(&argument.premises)?;
                Some(ClaimEvidence::Argument { reason: argument.reason, premises })
            });
        }
        self.is_proved(id)
    }

    /// Returns why a claim follows from exactly these proved ones, if there is such an argument.
    pub(crate) fn argument_from(&self, id: ClaimId, premises: &[ClaimId]) -> Option<&'static str> {
        let mut arguments = self.arguments(self.confluence_claim(id)?).into_iter();
        let argument = arguments
            .find(|argument| self.proofs_of(&argument.premises).as_deref() == Some(premises))?;
        Some(argument.reason)
    }

    /// Returns unproved `Late` claims from which the remaining outputs would follow.
    pub(crate) fn output_claims(&mut self) -> Vec<ClaimId> {
        let outputs = self.output_predicates().into_iter();
        let open =
            outputs.filter(|&output| self.proofs_of(&[Ultimate(output)]).is_none()).collect();

        // The claims compare a node with itself, so a view need not be the same at all nodes.
        let predicates = basis(&self.rules, &self.structure, &open, &BTreeSet::new(), Views::All);
        let mut claims =
            Vec::from_iter(predicates.into_iter().map(|read| self.find_or_add_claim(Late(read))));
        claims.retain(|&claim| !self.argue(claim));
        claims
    }

    /// Whether the facts of a predicate arrive, or are stored as something does.
    fn is_received(&self, predicate: PredicateId) -> bool {
        self.rules.predicates[predicate].is_message_or_timer() || self.reads_messages(predicate)
    }

    /// Returns `roots` and the views through which their rules read.
    fn views_behind(&self, roots: impl IntoIterator<Item = PredicateId>) -> BTreeSet<PredicateId> {
        dedalus::graph::reachable(roots, |reader| {
            let reads = self.structure.reads(reader).iter().copied();
            reads.filter(|&read| is_view(&self.rules, read, Views::All))
        })
    }

    /// Returns the predicates that change and are no views, from which a step computes `roots`.
    fn sources(&self, roots: impl IntoIterator<Item = PredicateId>) -> BTreeSet<PredicateId> {
        let is_view = |predicate: &PredicateId| is_view(&self.rules, *predicate, Views::All);
        let (views, mut sources): (BTreeSet<_>, BTreeSet<_>) = roots.into_iter().partition(is_view);
        sources.extend(
            self.views_behind(views).into_iter().flat_map(|view| self.structure.reads(view)),
        );
        sources.retain(|source| {
            !is_view(source) && self.rules.predicates[*source].time != TimeDomain::Static
        });
        sources
    }
}
