//! Flags that the type system is asked to assume.

use crate::polarity::Flags;
use dedalus::program::Program;

/// Flags that the type system assumes without checking them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Granted {
    /// For each relation, flags of its facts.
    pub relations: Vec<Flags>,
    /// Whether a relation occurs only if its rules occur with all their literals ([`super::late`]).
    /// Then such a relation has no facts that come in every run, but stay in some only.
    pub all_literals: bool,
}

impl Granted {
    /// Creates an empty collection, without any proved properties.
    pub fn nothing(program: &Program) -> Self {
        Granted { relations: vec![Flags::default(); program.relations.len()], all_literals: false }
    }
}
