//! Reads claims and lemmas as *invariants*: cubes that no reachable state matches.

use super::{ClaimId, Ledger, ProofClaim};
use crate::cubes::{self, Aspect, Cube};
use crate::translate::{ClausalProgram, TimeDomain, predicate_of};
use dedalus::program::{HintKind, PropertyKind};

/// A lemma whose proof may use those that stand before it, in the same state. It is a hint about
/// states, or a lemma without keywords that reads only static relations.
#[derive(Debug, Clone)]
pub(crate) struct OrderedLemma {
    pub cube: Cube,
    /// The claim of a lemma without keywords.
    pub claim: Option<ClaimId>,
}

impl Ledger<'_> {
    /// Returns the cube that a claim forbids in all states, if the claim is such an invariant.
    pub(crate) fn forbidden_cube(&self, claim: ClaimId) -> Option<Cube> {
        let entry = &self[claim];
        if let Some(hint) = entry.implied_by {
            return Some(self.context.rules.hints[hint].cube.clone());
        }
        if let Some(cube) = self.restated_cube(claim) {
            return Some(with_prophecy(cube.clone(), &self.context.rules));
        }

        let table = match &entry.claim {
            _ if self.static_cube(claim).is_some() => {
                (Aspect::Plain, predicate_of(self.property_of(claim)?.relation))
            }
            ProofClaim::Invariant(cube) => return Some(cube.clone()),
            ProofClaim::Snapshots(PropertyKind::Never, predicate) => (Aspect::Plain, *predicate),
            ProofClaim::Never(lemma) => {
                let predicate = lemma.subject.as_ref()?.predicate;
                let property = &self.context.program.properties[entry.property?];
                if predicate != predicate_of(property.relation) {
                    return None;
                }
                match self.context.rules[predicate].time {
                    TimeDomain::Local => (Aspect::Latest, predicate),
                    TimeDomain::Static | TimeDomain::Global => (Aspect::Plain, predicate),
                }
            }
            _ => return None,
        };
        Some(cubes::any_fact(&self.context.rules, table))
    }

    /// If a claim is a lemma about runs, returns the equivalent cube with `ever`.
    pub(crate) fn restated_cube(&self, claim: ClaimId) -> Option<&Cube> {
        let relation = self.property_of(claim)?.relation;
        self.context.rules.restated_lemmas.get(&relation)
    }

    /// If a claim is a lemma about static relations, returns the cube from which it should follow.
    fn static_cube(&self, claim: ClaimId) -> Option<&Cube> {
        self.context.rules.static_lemmas.get(&self.property_of(claim)?.relation)
    }

    /// Returns the cubes of the program's lemmas, and of its `never` properties if it has lemmas
    /// about states, since these are written to be inductive together.
    pub(crate) fn stated_cubes(&self) -> Vec<Cube> {
        let hints = Vec::from_iter(self.context.rules.hints_of(HintKind::States).cloned());
        let is_invariant =
            |claim| self.property_of(claim).is_some_and(|property| property.promise.is_none());
        let claims = self
            .ids()
            .filter(|&claim| self.is_lemma(claim) || (is_invariant(claim) && !hints.is_empty()));
        let cube_of =
            |claim| self.static_cube(claim).cloned().or_else(|| self.forbidden_cube(claim));
        let mut cubes = Vec::from_iter(claims.filter_map(cube_of));
        cubes.extend(hints);
        cubes
    }

    /// Returns [`Self::lemmas`].
    pub(super) fn ordered_lemmas(&self) -> Vec<OrderedLemma> {
        let mut lemmas = Vec::new();
        for hint in self.context.rules.hints.iter().filter(|hint| hint.kind == HintKind::States) {
            lemmas.push((hint.span, OrderedLemma { cube: hint.cube.clone(), claim: None }));
        }
        for claim in self.ids() {
            if let Some(property) = self.property_of(claim)
                && let Some(cube) = self.static_cube(claim)
            {
                lemmas
                    .push((property.span, OrderedLemma { cube: cube.clone(), claim: Some(claim) }));
            }
        }
        lemmas.sort_by_key(|&(span, _)| span);
        lemmas.into_iter().map(|(_, lemma)| lemma).collect()
    }
}

/// Lets the last atom of a restated lemma be about any step, if it is a view and not the only atom
/// that changes.
fn with_prophecy(mut cube: Cube, rules: &ClausalProgram) -> Cube {
    let changing = cube.present.iter_mut().filter(|((aspect, _), _)| *aspect == Aspect::Ever);
    let views = changing
        .skip(1)
        .filter(|((_, predicate), _)| rules.is_view(*predicate) && !rules[*predicate].is_event);
    if let Some(((aspect, _), _)) = views.last() {
        *aspect = Aspect::Sometime;
    }
    cube
}
