//! What a proof from obligations about steps has chosen, and what it leaves to later proofs.

use super::{ClaimId, Refutations};
use crate::system::SymbolicSystem;
use crate::translate::ProofAssumption;
use dedalus::program::cube::Cube;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A statement within a proof that has queries of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProofPart {
    /// The obligation with this number, in the order in which the rule requires them, holds.
    Required(usize),
    /// No reachable state matches the cube with this number.
    Reached(usize),
    /// No *reordered* state matches the cube with this number. Such a state results from a
    /// reachable one by applying updates in any order ([`crate::rules::commutativity`]).
    Reordered(usize),
    /// No state [at rest](crate::rules::quiescence) matches the cube with this number.
    AtRest(usize),
}

impl ProofPart {
    /// Returns the number of its cube, if it is a part of the invariant.
    pub(crate) fn cube_number(self) -> Option<usize> {
        match self {
            ProofPart::Required(_) => None,
            ProofPart::Reached(number)
            | ProofPart::Reordered(number)
            | ProofPart::AtRest(number) => Some(number),
        }
    }

    pub(crate) fn is_required(self) -> bool {
        matches!(self, ProofPart::Required(_))
    }

    pub(crate) fn is_reached(self) -> bool {
        matches!(self, ProofPart::Reached(_))
    }
}

/// What a certificate must record, so that its check can derive the queries of a proof again.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Outline {
    /// For the rule of commuting updates, the index of the plan.
    pub plan: usize,
    /// What the rule relies on although no axiom says it, such as an order of deliveries.
    #[serde(skip)]
    pub assumptions: BTreeSet<ProofAssumption>,
    /// For the rule of quiescence, the indices of the measures by which the state settles.
    pub measures: Option<Vec<usize>>,
    /// If that rule has shown the goal at rest first, the measures for a state that has settled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measures_at_rest: Option<Vec<usize>>,
    /// If that rule has shown several stated outcomes at once, their claims.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub together: Vec<ClaimId>,
    /// The cubes whose consecution has a query for each trigger of the step.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub split: BTreeSet<usize>,
    /// The guessed cubes that count as lemmas which stand before the written ones, in this order.
    /// So their proofs may use induction on a recursive view, and the earlier ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ordered: Vec<usize>,
    /// Whether the system has the views that nothing reads, so that guesses may use them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_spare_views: bool,
    /// Whether the step of the system reads views from the state. Only stored certificates lack it.
    #[serde(default)]
    pub shares_views: bool,
    /// The cubes that need no queries because they restate a proved claim, with that claim.
    pub restated: BTreeMap<usize, ClaimId>,
    /// The cubes, by their numbers.
    pub cubes: BTreeMap<usize, Cube>,
    /// The parts of the proof. During the search, this includes the guesses that queries may assume
    /// although they are not proved yet.
    pub parts: BTreeSet<ProofPart>,
    /// The claims that the proof rests on.
    pub needs: Vec<ClaimId>,
}

impl Outline {
    /// Whether each cube that it names exists. One about reordered states must be proved for the
    /// reachable ones too, which is its base case.
    pub(crate) fn is_well_formed(&self) -> bool {
        let has_base_case = |part: &ProofPart| match *part {
            ProofPart::Reordered(number) => self.parts.contains(&ProofPart::Reached(number)),
            ProofPart::Required(_) | ProofPart::Reached(_) | ProofPart::AtRest(_) => true,
        };
        let of_parts = self.parts.iter().filter_map(|part| part.cube_number());
        let mut numbers = of_parts.chain(self.ordered.iter().copied());
        numbers.all(|number| self.cubes.contains_key(&number))
            && self.parts.iter().all(has_base_case)
    }
}

/// The proof of a [`ProofPart`].
#[derive(Default, Clone)]
pub(crate) struct PartProof {
    /// The refuted queries, with their titles.
    pub queries: Refutations,
    /// The parts that it assumes.
    pub needs: BTreeSet<ProofPart>,
}

/// What the proofs about one transition system have found out, so that the next can go on from
/// there.
#[derive(Clone)]
pub(crate) struct Progress {
    pub system: Arc<SymbolicSystem>,
    pub cubes: BTreeMap<usize, Cube>,
    /// The cubes that are proved, along with all that they assume or that is granted.
    pub proofs: BTreeMap<ProofPart, PartProof>,
    pub restated: BTreeMap<usize, ClaimId>,
    pub split: BTreeSet<usize>,
    pub ordered: Vec<usize>,
    pub suspended: BTreeSet<ProofPart>,
}

impl Progress {
    pub(crate) fn new(system: Arc<SymbolicSystem>) -> Progress {
        Progress {
            system,
            cubes: BTreeMap::new(),
            proofs: BTreeMap::new(),
            restated: BTreeMap::new(),
            split: BTreeSet::new(),
            ordered: Vec::new(),
            suspended: BTreeSet::new(),
        }
    }

    /// Returns the parts that have a proof, as does all that they rest on.
    pub(crate) fn proved_parts(&self) -> BTreeSet<ProofPart> {
        let mut parts = BTreeSet::from_iter(self.proofs.keys().copied());
        while let Some(&open) = parts.iter().find(|it| !self.proofs[it].needs.is_subset(&parts)) {
            parts.remove(&open);
        }
        parts
    }
}
