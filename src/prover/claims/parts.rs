//! Splits a query into parts that take turns. Leaving out axioms is always sound.
//!
//! Axioms about causes add new terms, and these have causes in turn. Most proofs follow few
//! messages back, need one kind of law about sets, and need no history of a table about which a
//! lemma says enough.

use super::{Claim, Prover};
use crate::smt::terms::Axiom;

/// The starts of the names of some axioms.
const MESSAGES: &[&str] = &["arrivals-were-sent", "late-arrivals-are-sent-late", "messages-arrive"];
const QUORUMS: &[&str] = &["quorums-intersect"];
const TRIPLES: &[&str] = &["three-sets"];
const SUBSETS: &[&str] =
    &["subsets-are", "proper-subsets", "sizes-have", "two-elements", "equal-sets"];
const CAUSES: &[&str] =
    &["carried-facts-began", "stretches", "facts-have-causes", "facts-have-a-first-cause"];
const STRETCHES: &[&str] =
    &["carried-facts", "stretches", "facts-have-causes", "facts-have-a-first-cause"];

/// The relations that nodes carry from step to step, and whose causes a part leaves out.
#[derive(Clone, Copy)]
enum Hidden {
    Nothing,
    /// Those that a proved lemma reads, unless the claim is about them.
    Known,
    /// Also all relations that a proved lemma of the program begins with.
    Stated,
    /// All but those that the claim is about.
    Others,
}

const ALL: usize = usize::MAX;

/// For each part: the number of messages that it follows back, the laws that it leaves out, and its
/// share of the work.
const PARTS: [(usize, &[&[&str]], Hidden, u64); 12] = [
    (0, &[SUBSETS, QUORUMS, TRIPLES], Hidden::Known, 2),
    (0, &[SUBSETS, QUORUMS, TRIPLES], Hidden::Nothing, 2),
    (1, &[SUBSETS, TRIPLES], Hidden::Nothing, 1),
    (1, &[QUORUMS, TRIPLES], Hidden::Nothing, 2),
    (ALL, &[SUBSETS, TRIPLES], Hidden::Stated, 2),
    (ALL, &[SUBSETS, QUORUMS, TRIPLES], Hidden::Nothing, 3),
    (ALL, &[SUBSETS, TRIPLES], Hidden::Others, 2),
    (ALL, &[SUBSETS, TRIPLES], Hidden::Known, 2),
    (ALL, &[SUBSETS, TRIPLES], Hidden::Nothing, 2),
    (ALL, &[QUORUMS, TRIPLES], Hidden::Nothing, 1),
    (ALL, &[SUBSETS, QUORUMS], Hidden::Nothing, 1),
    (ALL, &[], Hidden::Nothing, 1),
];

impl Prover<'_> {
    /// Returns the parts of the axioms for a claim, each with its share of the work. The last one
    /// has all axioms.
    pub fn parts(&self, claim: usize, axioms: &[Axiom]) -> Vec<(Vec<Axiom>, u64)> {
        let own = self.entries[claim].claim.predicates();
        // Once it is known what enters a buffer, its causes and the network are best left out, but
        // it must still keep its facts.
        let spreading = |claim: usize| {
            if let Claim::Never(lemma) = &self.entries[claim].claim { lemma.spreads } else { None }
        };
        let spreads = spreading(claim).is_some()
            && self.proved().filter_map(spreading).any(|(at, _)| self.structure.is_carried[at]);
        let lemmas = self
            .proved()
            .map(|other| &self.entries[other].claim)
            .filter(|other| matches!(other, Claim::Never(_)));
        let (known, distances): (Vec<usize>, _) =
            (lemmas.flat_map(Claim::predicates).collect(), self.rules.distances(own.clone()));
        let stated = self
            .proved()
            .map(|other| &self.entries[other])
            .filter(|entry| entry.property.is_some());
        let subjects: Vec<usize> =
            stated.filter_map(|entry| entry.claim.predicates().first().copied()).collect();
        let is_of =
            |axiom: &Axiom, names: &[&str]| names.iter().any(|name| axiom.name.starts_with(name));
        let about = |axiom: &Axiom| {
            self.rules
                .predicates
                .iter()
                .position(|one| axiom.name.split_once('.').is_some_and(|name| name.1 == one.name))
        };
        let predicates: Vec<Option<usize>> = axioms.iter().map(about).collect();
        let mut parts: Vec<(Vec<usize>, u64)> = Vec::new();
        for (radius, laws, hidden, share) in PARTS {
            let is_hidden = |at: usize| {
                let is_carried =
                    self.structure.is_carried[at] && !self.rules.predicates[at].is_projection;
                !own.contains(&at)
                    && match hidden {
                        Hidden::Nothing => false,
                        Hidden::Known => (is_carried || spreads) && known.contains(&at),
                        Hidden::Stated => {
                            is_carried && known.contains(&at) || subjects.contains(&at)
                        }
                        Hidden::Others => is_carried,
                    }
            };
            let is_left_out = |(axiom, about): (&Axiom, Option<usize>)| {
                laws.iter().any(|names| is_of(axiom, names))
                    || about.is_some_and(|at| {
                        is_of(axiom, MESSAGES) && distances[at] >= radius
                            || is_of(axiom, if spreads { CAUSES } else { STRETCHES })
                                && is_hidden(at)
                    })
            };
            let share = if spreads && matches!(hidden, Hidden::Known) && radius == 0 {
                8 * share
            } else {
                share
            };
            let part: Vec<usize> = (0..axioms.len())
                .filter(|&at| !is_left_out((&axioms[at], predicates[at])))
                .collect();
            let before =
                parts.iter().position(|known| known.0 == part).map_or(0, |at| parts.remove(at).1);
            parts.push((part, share + before));
        }
        parts
            .into_iter()
            .map(|(part, share)| (part.into_iter().map(|at| axioms[at].clone()).collect(), share))
            .collect()
    }
}
