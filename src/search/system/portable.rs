//! States in a form that has the same meaning for every copy of a system, also on another machine.
//!
//! The words of a state are numbers in the tables of one process. Each word stands for a local state, a buffer or the
//! like, depending on its *column*: its index in the state. The packed form of a word is what it stands for.

use super::Explorable;

/// A system whose states can be sent to another copy of it.
pub trait Portable: Explorable {
    /// Appends the packed form of a word to `packed`. In the same column of any two copies, words have the same packed
    /// form exactly if they have the same meaning.
    fn pack(&mut self, column: usize, word: u32, packed: &mut Vec<u32>);

    /// Returns the word with this packed form.
    fn unpack(&mut self, column: usize, packed: &[u32]) -> u32;

    /// Appends the output facts in the idle step of a node to `bits`. A fact has the same bit in all states and copies.
    fn pack_outputs(&mut self, state: &[u32], node: u32, bits: &mut Vec<u32>);
}
