//! Aspects: the keywords with which a lemma says which part of a state or a run an atom reads.
//!
//! For example, `lemma never kept token(#A), flying pass(#B);` says that no node holds the token
//! while a `pass` message is in flight (semantics §1, *Lemmas*).

use serde::{Deserialize, Serialize};

/// Which facts of a relation an atom reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Aspect {
    /// The facts of any step. In a lemma about states, the relation must be static or history.
    Plain,
    /// The facts that the node of the first atom has in the same step or before it.
    Earlier,
    /// The facts that a node carries into its next step. For a relation that is recomputed in each
    /// step, those that the next step derives if nothing arrives.
    Kept,
    /// The facts of the latest step of each node.
    Latest,
    /// The messages in flight, or the timers that are set.
    Flying,
    /// The messages that were sent so far, whether or not they have arrived.
    Sent,
    /// The facts of all steps so far, and those that are stored for the next one.
    Ever,
    /// The facts of a view in any one step, which may be still to come. Programs cannot write this,
    /// but the prover reads some lemmas about runs in this way.
    Sometime,
    /// The messages that a `once` rule will not send again while its body stays true. Lowering
    /// replaces such an atom by one with `kept`.
    Once,
}

impl Aspect {
    /// The aspects that are written as a word before an atom.
    pub(crate) const WITH_KEYWORD: [Aspect; 7] = [
        Aspect::Earlier,
        Aspect::Kept,
        Aspect::Latest,
        Aspect::Flying,
        Aspect::Sent,
        Aspect::Ever,
        Aspect::Once,
    ];

    /// Returns what is written before the atom, including the space.
    pub fn prefix(self) -> &'static str {
        match self {
            Aspect::Plain | Aspect::Sometime => "",
            Aspect::Earlier => "earlier ",
            Aspect::Kept => "kept ",
            Aspect::Latest => "latest ",
            Aspect::Flying => "flying ",
            Aspect::Sent => "sent ",
            Aspect::Ever => "ever ",
            Aspect::Once => "once ",
        }
    }
}
