//! The claims about two runs into which a proof of confluence is divided.

use super::{ClaimId, Ledger, ProofClaim};
use crate::translate::{PredicateId, PredicateSet};
use serde::{Deserialize, Serialize};

/// A statement about any two fair runs without faults, which have the same instance, inputs and
/// choices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ConfluenceClaim {
    /// A fact that holds at some time in one run holds at some time in the other.
    Ever(PredicateId),
    /// The same, except that its last column may be further in this direction.
    Best(PredicateId, Direction),
    /// The machine passes through the same sequence of states.
    Sequence(Machine),
    /// Only steps with an input send this message, and a node's k-th such step sends the same.
    SameSends(PredicateId),
    /// In each run, no two steps send the same fact of this message.
    SentOnce(PredicateId),
    /// This holds in each of the runs.
    Table(TableClaim),
    /// In each run, facts that agree in this many leading columns are equal, even at different
    /// times.
    Unique(PredicateId, usize),
    /// From some step on, the runs have the same facts in the same steps.
    Late(PredicateId),
    /// The same facts become permanently true. For the outputs, this is confluence.
    Ultimate(PredicateId),
}

use ConfluenceClaim::*;

impl ConfluenceClaim {
    pub(crate) fn predicates(&self) -> Vec<PredicateId> {
        match self {
            Ever(predicate)
            | Best(predicate, _)
            | SameSends(predicate)
            | SentOnce(predicate)
            | Unique(predicate, _)
            | Late(predicate)
            | Ultimate(predicate) => vec![*predicate],
            Sequence(machine) => machine.predicates.iter().copied().collect(),
            Table(claim) => vec![claim.table],
        }
    }

    /// Whether it speaks of each run on its own.
    pub(crate) fn is_about_one_run(&self) -> bool {
        matches!(self, SentOnce(_) | Table(_) | Unique(..))
    }

    /// Returns the claim in words, given the names of its predicates.
    pub(crate) fn describe(&self, names: &str) -> String {
        match self {
            Ever(_) => format!("all runs have the same facts of {names} at some time"),
            Best(_, Direction::Up) => format!("each run gets {names} as high as any other"),
            Best(_, Direction::Down) => format!("each run gets {names} as low as any other"),
            Sequence(Machine { is_driven: true, .. }) => {
                format!("a node's inputs determine its {names}")
            }
            Sequence(_) => format!("all runs take {names} through the same states"),
            SameSends(_) => format!("a node's inputs determine the {names} that it sends"),
            SentOnce(_) => format!("no fact of {names} is sent twice"),
            Table(TableClaim { progress, .. }) => match progress {
                None => format!("{names} has one row for each key"),
                Some((_, Direction::Up)) => format!("{names} only rises"),
                Some((_, Direction::Down)) => format!("{names} only falls"),
            },
            Unique(_, width) => format!("{names} has one fact for the same first {width} columns"),
            Late(_) => format!("all runs have the same facts of {names} in late steps"),
            Ultimate(_) => format!("all runs end with the same facts of {names}"),
        }
    }
}

/// Stored predicates that change together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Machine {
    pub predicates: PredicateSet,
    /// The number of leading columns, including the location, for each value of which there is a
    /// separate machine, such as one for each sender. Their sorts are the same in all predicates.
    pub key_width: usize,
    /// Whether it moves only when a `may` rule gives it an input.
    pub is_driven: bool,
}

/// A direction in the order of values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Direction {
    Up,
    Down,
}

/// The claim that a node never stores two rows of a mutable table with the same key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TableClaim {
    pub table: PredicateId,
    /// The columns of the key, including the location.
    pub key: Vec<usize>,
    /// If present, no row is ever removed, and each update moves this column in this direction.
    pub progress: Option<(usize, Direction)>,
}

impl Ledger<'_> {
    pub(crate) fn confluence_claim(&self, id: ClaimId) -> Option<&ConfluenceClaim> {
        if let ProofClaim::Confluence(claim) = &self[id].claim { Some(claim) } else { None }
    }

    /// Returns the numbers of some claims, if all of them are proved.
    pub(crate) fn proofs_of(&self, claims: &[ConfluenceClaim]) -> Option<Vec<ClaimId>> {
        let find = |claim: &ConfluenceClaim| self.find(&claim.clone().into());
        claims.iter().map(|claim| find(claim).filter(|&claim| self.is_proved(claim))).collect()
    }

    /// Returns the claims that together say that the program is confluent.
    pub(crate) fn confluence_claims(&self) -> Vec<ConfluenceClaim> {
        self.context.output_predicates().into_iter().map(Ultimate).collect()
    }

    /// Returns the claim that all runs come to rest with the same outputs, which says so too.
    pub(crate) fn same_at_rest(&self) -> ProofClaim {
        ProofClaim::SameAtRest(self.context.output_predicates())
    }
}

impl From<ConfluenceClaim> for ProofClaim {
    fn from(claim: ConfluenceClaim) -> Self {
        ProofClaim::Confluence(claim)
    }
}
