//! Decides when `check` tries a proof, and how much work the proof may take.

use analysis::{Analysis, Theorem};
use dedalus::program::Program;
use logic::prover::ProofLimits;
use logic::semantic;
use semantics::budget::Budget;

/// A proof is tried when a search has this many transitions, and each time it has [`PROVE_AGAIN`] times as many.
pub const PROVE_AFTER: usize = 1 << 17;
const PROVE_AGAIN: usize = 8;

/// Attempts to prove that all instances are confluent, while a search is running.
pub struct Proofs<'p> {
    pub program: &'p Program,
    pub analysis: &'p Analysis,
    pub budget: &'p Budget,
    /// The number of transitions at which the next attempt is made. `None` if there are no more attempts.
    pub next: Option<usize>,
    pub questions: u64,
    pub found: Option<Theorem>,
}

impl Proofs<'_> {
    /// Makes an attempt if the search is large enough for the next one. Returns whether there is a proof.
    pub fn try_beside(&mut self, transitions: usize) -> bool {
        if self.next.is_some_and(|next| transitions >= next) {
            self.attempt(transitions);
            self.next = self.next.map(|_| transitions.saturating_mul(PROVE_AGAIN));
        }
        self.found.is_some()
    }

    pub fn attempt(&mut self, transitions: usize) {
        let semantic = semantic::prove(self.program, self.analysis, ProofLimits::like_search(transitions), self.budget);
        self.questions += semantic.questions as u64;
        self.found = semantic.proof;
    }
}
