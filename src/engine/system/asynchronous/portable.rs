//! Packs the words of a state: local states, buffers, snapshots and entries of the ledger.
//!
//! This works only for grounded programs. Their facts are numbered before the search, from the program alone, so a
//! packed word refers to facts by number.

use super::{Asynchronous, local};
use search::system::System;
use search::system::portable::Portable;

impl Portable for Asynchronous<'_> {
    fn pack(&mut self, column: usize, word: u32, packed: &mut Vec<u32>) {
        if column < 2 * self.nodes() {
            match column % 2 {
                0 => self.steps.grounded().pack(column as u32 / 2, word, packed),
                _ => self.traffic.pack(word, packed),
            }
        } else if let Some(ledger) = self.ledger.as_ref().filter(|_| column + 1 == self.width()) {
            packed.extend_from_slice(ledger.entries().get(word));
        } else if let Some(snapshot) = word.checked_sub(1) {
            // The first word distinguishes a snapshot without facts from one that is undefined.
            packed.push(0);
            packed.extend_from_slice(self.steps.snapshot(snapshot));
        }
    }

    fn unpack(&mut self, column: usize, packed: &[u32]) -> u32 {
        if column < 2 * self.nodes() {
            match column % 2 {
                0 => self.steps.grounded().unpack(column as u32 / 2, packed),
                _ => self.traffic.unpack(packed),
            }
        } else if let Some(ledger) = self.ledger.as_ref().filter(|_| column + 1 == self.width()) {
            ledger.entries().intern(packed)
        } else {
            packed.get(1..).map_or(0, |facts| self.steps.snapshot_of(facts) + 1)
        }
    }

    fn pack_outputs(&mut self, state: &[u32], node: u32, bits: &mut Vec<u32>) {
        self.steps.grounded().output_bits(node, local(state, node), &[], bits);
    }
}
