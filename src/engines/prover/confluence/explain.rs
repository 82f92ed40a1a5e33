//! Says in the program's words why it is confluent, or where the proof got stuck.

use crate::claims::confluence::ConfluenceClaim::*;
use crate::claims::confluence::TableClaim;
use crate::claims::{ClaimEvidence, ClaimId, ProofClaim, Prover};
use crate::rules::catch_up::law::REASON_PREFIX;
use crate::translate::names::{relation_names, user_relation};
use crate::translate::rules::{ClauseLiteral, PredicateId};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// A reason names this many of the laws on which it rests.
const MAX_LAWS: usize = 2;

impl Prover<'_> {
    /// Returns the failed claim that best explains why confluence is open: the one that is furthest
    /// upstream, since the others may have failed for lack of it.
    pub(crate) fn first_open_claim(&self) -> Option<ClaimId> {
        let failures = ClaimId::enumerate(&self.entries).filter_map(|(id, entry)| {
            let ProofClaim::Confluence(claim) = &entry.claim else { return None };
            let subject = claim.predicates()[0];
            let is_fold = self.structure.is_carried[subject] && self.reads_messages(subject);
            let preference = match claim {
                Late(_) if is_fold => 0,
                Sequence(_) if !is_fold => 1,
                Ever(_)
                    if self.structure.grows[subject]
                        || self.rules.predicates[subject].arrival.is_some() =>
                {
                    2
                }
                Late(_) => 3,
                _ => return None,
            };
            let has_failed = entry.evidence.is_none() && entry.counterexample.is_some();
            has_failed.then_some((self.structure.component[subject], preference, id))
        });
        failures.min().map(|(.., id)| id)
    }

    /// If catch-up has proved a claim, and that takes more than monotonicity, says what it has
    /// shown.
    pub(crate) fn catch_up_reason(&self, id: ClaimId) -> Option<String> {
        let claim = self.confluence_claim(id)?;
        let Some(ClaimEvidence::CatchUp(queries)) = &self.entries[id].evidence else { return None };
        let names = |predicates| relation_names(self.task.program, &self.rules, predicates);
        let subject = claim.predicates()[0];
        user_relation(self.task.program, &self.rules, subject)?;

        match claim {
            Ever(_) => {
                let mut racing = self.named_and_received(self.read_nonmonotonically(subject));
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
                    names(racing),
                    names(vec![subject])
                ))
            }
            SentOnce(_) | Table(TableClaim { progress: None, .. }) | Unique(..) => None,
            Best(..) if !self.rules.has_state(subject) => None,
            _ => Some(claim.describe(&names(claim.predicates()))),
        }
    }

    /// Returns the other relations that the rules of a predicate read, and that messages fill.
    pub(crate) fn received_sources(&self, predicate: PredicateId) -> Vec<PredicateId> {
        let sources = self.sources(self.structure.reads(predicate).clone());
        self.named_and_received(&sources - &[predicate].into())
    }

    fn named_and_received(&self, predicates: BTreeSet<PredicateId>) -> Vec<PredicateId> {
        let is_named = |&predicate: &PredicateId| {
            user_relation(self.task.program, &self.rules, predicate).is_some()
        };
        predicates
            .into_iter()
            .filter(is_named)
            .filter(|&predicate| self.is_received(predicate))
            .collect()
    }

    /// Returns the stored or arriving predicates that the rules of a predicate negate or aggregate,
    /// directly or in a view.
    fn read_nonmonotonically(&self, predicate: PredicateId) -> BTreeSet<PredicateId> {
        let mut roots = Vec::new();
        for reader in self.views_behind([predicate]) {
            let literals = self.rules.clauses_of(reader).flat_map(|clause| &clause.body);
            let negated = literals.filter(|literal| literal.positive_atom().is_none());
            roots.extend(negated.filter_map(ClauseLiteral::predicate));
            roots.extend(self.rules.predicates[reader].members());
        }
        self.sources(roots)
    }
}
