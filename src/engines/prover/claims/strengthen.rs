//! Derives lemmas from a `never` property that say more than it does, and suit an induction better.
//!
//! This is the usual *strengthening of the induction hypothesis*, with two heuristics of our own:
//!
//! - **Forget the snapshot.** `split() :- decided(#a, V), decided(#b, W), V != W` forbids that a
//!   and b disagree at the same moment. The lemma forbids it even at different times. Unlike a
//!   claim about snapshots, it can serve as a hypothesis.
//! - **Look back.** For `commit(#b), notin prepared(#a)`, the lemma says that b commits only after
//!   a has prepared, which makes "B happens only after A" its own induction hypothesis.
//!
//! Soundness does not depend on these heuristics, because the property still needs a query of its
//! own, which may use the lemmas once they are proved.

use super::{ClaimId, Ledger, Lemma, ProofClaim};
use crate::context::Context;
use crate::translate::{ClausalProgram, ClauseLiteral, TimeDomain};
use dedalus::program::PropertyKind;

/// How much more than a property its lemmas may say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Strengthening {
    /// Forget the snapshot only if all positive atoms in all rules of the property stay true, so
    /// that atoms which hold at different times eventually hold together.
    Exact,
    /// Forget the snapshot in each rule that can be written as a lemma, although that lemma may be
    /// false even if the property holds.
    Loose,
}

/// Identifies a lemma of [`Ledger::strengthen`], so that a certificate can name it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StrengthenedFrom {
    pub goal: ClaimId,
    pub mode: Strengthening,
    /// The index of the lemma in the result.
    pub index: usize,
}

impl Ledger<'_> {
    /// Adds the lemmas of [`Self::strengthen`] as claims, unless the goal already has some.
    pub(crate) fn add_strengthened(&mut self, goal: ClaimId, mode: Strengthening) {
        let mut origins = self.entries.iter().filter_map(|entry| entry.strengthened_from);
        if origins.any(|origin| origin.goal == goal) {
            return;
        }

        let is_about_snapshots = matches!(self[goal].claim, ProofClaim::Snapshots(..));
        for (index, lemma) in self.strengthen(goal, mode).into_iter().enumerate() {
            let says_the_same = mode == Strengthening::Exact && !lemma.looks_back;
            let claim = self.add_claim(ProofClaim::Never(lemma));
            self[claim].strengthened_from = Some(StrengthenedFrom { goal, mode, index });
            if says_the_same && is_about_snapshots {
                self[goal].prerequisites.push(claim);
            }
        }
    }

    /// Returns a lemma for each suitable rule of a `never` property about snapshots. If the goal is
    /// a lemma with `notin`, its exact strengthening is the version that looks back.
    pub(crate) fn strengthen(&self, goal: ClaimId, mode: Strengthening) -> Vec<Lemma> {
        let rules = &self.context.rules;
        let is_exact = mode == Strengthening::Exact;
        match &self[goal].claim {
            ProofClaim::Snapshots(PropertyKind::Never, predicate) => {
                let mut lemmas = Vec::new();
                for clause in rules.clauses_of(*predicate) {
                    if clause
                        .body
                        .iter()
                        .all(|literal| can_forget_snapshot(self.context, literal, mode))
                    {
                        let lemma = Lemma::new(rules, clause.body.clone());
                        lemmas.push(looking_back(rules, lemma));
                    } else if is_exact {
                        return Vec::new();
                    }
                }
                lemmas
            }
            ProofClaim::Never(lemma) if is_exact && can_look_back(rules, lemma) => {
                vec![looking_back(rules, lemma.clone())]
            }
            _ => Vec::new(),
        }
    }
}

fn can_forget_snapshot(
    context: &Context<'_>,
    literal: &ClauseLiteral,
    mode: Strengthening,
) -> bool {
    let Context { rules, structure, .. } = context;
    let is_static = rules.time_of(literal) == TimeDomain::Static;
    match literal {
        ClauseLiteral::Positive(atom) => {
            let stays_true = is_static || structure.grows[atom.predicate];
            rules[atom.predicate].has_first_step() && (stays_true || mode == Strengthening::Loose)
        }
        ClauseLiteral::Negative(_) => is_static || negates_local_facts(rules, literal),
        ClauseLiteral::Test(_) | ClauseLiteral::Match { .. } => true,
    }
}

/// Whether a literal negates a local predicate, or a projection of one.
fn negates_local_facts(rules: &ClausalProgram, literal: &ClauseLiteral) -> bool {
    let ClauseLiteral::Negative(atom) = literal else { return false };
    rules.time_of(literal) == TimeDomain::Local || rules.histories.contains_key(&atom.predicate)
}

fn can_look_back(rules: &ClausalProgram, lemma: &Lemma) -> bool {
    lemma.body.iter().any(|literal| negates_local_facts(rules, literal))
}

/// Lets the negations of local facts in a lemma, if it has any, mean "not so far".
fn looking_back(rules: &ClausalProgram, mut lemma: Lemma) -> Lemma {
    lemma.looks_back = can_look_back(rules, &lemma);
    // A projection such as `proposed(#_, V)` belongs to no node's step, so negate its history
    // instead, which has all its facts so far.
    for literal in &mut lemma.body {
        if let ClauseLiteral::Negative(atom) = literal
            && let Some(&history) = rules.histories.get(&atom.predicate)
        {
            atom.predicate = history;
        }
    }
    lemma
}
