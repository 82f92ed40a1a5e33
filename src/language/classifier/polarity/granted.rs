//! Flags that the type system is asked to assume.

use crate::polarity::PolarityFlags;
use dedalus::program::Program;

/// Flags that the type system assumes without checking them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Granted {
    /// For each relation, flags of its facts.
    pub relations: Vec<PolarityFlags>,
    /// Whether to treat late literals ([`super::late`]) like all others. A message that is resent
    /// until it is acknowledged then does not count as occurring, because timing decides for how
    /// long it is sent.
    pub all_literals: bool,
}

impl Granted {
    /// Grants no flags to any relation.
    pub fn nothing(program: &Program) -> Self {
        Granted {
            relations: vec![PolarityFlags::default(); program.relations.len()],
            all_literals: false,
        }
    }
}
