//! Properties of a program that were proved elsewhere, from the meaning of its rules.

use crate::polarity::Flags;
use dedalus::program::Program;

/// Flags and joined relations that the type system assumes. Whoever creates this must have a proof for each of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Granted {
    /// For each rule, flags of the facts that all rules of the same relation and kind derive together. So the lemma can
    /// treat these rules as one.
    ///
    /// - Up and occurs: once they derive a fact, they derive it at every later step. They derive it in every fair run
    ///   or in none.
    /// - Down: the same for the absence of a fact. Only for deductive rules.
    pub rules: Vec<Flags>,
    /// For each relation, flags of its facts.
    pub relations: Vec<Flags>,
    /// For each relation, whether its inductive rules carry the same set of facts in all fair runs, from some step on
    /// at each node.
    pub joined: Vec<bool>,
    /// Whether a relation occurs only if its rules occur with all their literals ([`super::late`]). Then such a
    /// relation has no facts that come in every run, but stay in some only.
    pub all_literals: bool,
}

impl Granted {
    /// Creates an empty collection, without any proved properties.
    pub fn nothing(program: &Program) -> Self {
        Granted {
            rules: vec![Flags::default(); program.rules.len()],
            relations: vec![Flags::default(); program.relations.len()],
            joined: vec![false; program.relations.len()],
            all_literals: false,
        }
    }
}
