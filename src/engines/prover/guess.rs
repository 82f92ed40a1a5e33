//! Whatever guesses lemmas and invariants. Each guess must be proved, so nothing here is trusted.

mod clocks;
pub(crate) mod generalize;
mod monotonicity;
pub(crate) mod provenance;
mod routine;
pub(crate) mod runs;
pub(crate) mod samples;

/// The form of guessed cubes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Vocabulary {
    /// They may relate any facts and absences.
    Free,
    /// The [`provenance`] invariants link the nodes, so a guess either denies two facts, or says
    /// what one node must have. There are far fewer such guesses that are true by coincidence.
    History,
}
