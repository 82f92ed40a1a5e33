//! Consecutive numbers for messages and output facts, which is all that a search sees of them.

use crate::eval::store::FactId;
use bytemuck::{Pod, cast};
use search::words::number;

const UNNUMBERED: u32 = u32::MAX;

/// Numbers pairs of a place and a fact in order of first appearance. The place `P` is a link (the
/// addressee, with the channel if it is ordered) for a message and a node for an output fact. Both
/// are small numbers, so no hashing is needed.
#[derive(Debug, Clone, Default)]
pub(super) struct PairNumbering<P> {
    pairs: Vec<(P, FactId)>,
    /// For each place and fact, its position in `pairs`, or [`UNNUMBERED`].
    numbers: Vec<Vec<u32>>,
}

impl<P: Pod> PairNumbering<P> {
    pub(super) fn intern(&mut self, place: P, fact: FactId) -> u32 {
        let place_index = cast::<P, u32>(place) as usize;
        if self.numbers.len() <= place_index {
            self.numbers.resize(place_index + 1, Vec::new());
        }
        let numbers = &mut self.numbers[place_index];
        if numbers.len() <= fact.index() {
            numbers.resize(fact.index() + 1, UNNUMBERED);
        }

        if numbers[fact] == UNNUMBERED {
            numbers[fact] = number(self.pairs.len());
            self.pairs.push((place, fact));
        }
        numbers[fact]
    }

    pub(super) fn get(&self, number: u32) -> (P, FactId) {
        self.pairs[number as usize]
    }
}
