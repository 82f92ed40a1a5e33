//! Expands states of the next round while a worker waits for letters. This hides the delay of the network, and evens out
//! rounds in which one worker has more to do.
//!
//! The transitions of a state depend only on the state, and on whether reductions apply. A round takes a piece from here
//! only if it is complete, and has exactly the states that the round would expand. So timing does not affect the result.

use crate::dataflow::{Letter, Mail};
use crate::directory::Fingerprint;
use crate::worker::Worker;
use search::explore::part::{Allowance, Part};
use std::collections::VecDeque;
use std::ops::Range;

/// A state with more choices of one node is left to its round, which may never come.
const MAX_CHOICES: usize = 1 << 11;

/// A part with the fingerprint of each of its successors.
#[derive(Default)]
pub struct Piece {
    pub part: Part,
    pub fingerprints: Vec<Fingerprint>,
}

/// The work that a worker does ahead.
#[derive(Default)]
pub struct Ahead {
    pub pieces: VecDeque<Piece>,
    /// The places of further states that the next round will probably expand.
    pub places: Range<u32>,
    /// Whether reductions apply.
    pub reduces: bool,
    /// The number of transitions that may still be taken. This limits the memory.
    pub transitions: usize,
}

impl Worker<'_> {
    /// Expands the states at `places`. See [`Part::expand`].
    pub fn piece(&mut self, places: &[u32], allowance: &Allowance, taken: &mut usize) -> Piece {
        let Piece { mut part, mut fingerprints } = self.spare.pop().unwrap_or_default();
        let sources = places.iter().map(|&place| (self.numbers[place as usize], self.graph.states.get(place)));
        part.expand(self.system, sources, (allowance, &self.budget), taken);
        fingerprints.clear();
        let successors = (0..part.origins.len() as u32).map(|at| part.successors.get(at));
        fingerprints.extend(successors.map(|state| self.fingerprints.of(self.system, state)));
        Piece { part, fingerprints }
    }

    /// Like [`Self::piece`], if the work is already done.
    pub fn ready_piece(&mut self, places: &[u32], allowance: &Allowance, taken: &mut usize) -> Option<Piece> {
        let is_allowed = self.ahead.reduces == allowance.reduces && !allowance.is_used_by(*taken);
        let states = places.iter().map(|&place| self.numbers[place as usize]);
        let fits = |piece: &Piece| is_allowed && states.eq(piece.part.expansions.iter().map(|of| of.state));
        *taken += self.ahead.pieces.front().filter(|piece| fits(piece))?.part.transitions();
        self.ahead.pieces.pop_front()
    }

    /// Expands one more piece. Returns false if there is nothing to do.
    pub fn work_ahead(&mut self) -> bool {
        let Ahead { reduces, transitions, .. } = self.ahead;
        if transitions == 0 || self.ahead.places.len() < self.piece_size {
            return false;
        }
        let places: Vec<u32> = self.ahead.places.by_ref().take(self.piece_size).collect();
        let (allowance, mut taken) = (Allowance { reduces, pause: transitions, transitions, states: 0 }, 0);
        self.system.limit_choices(Some(MAX_CHOICES));
        let piece = self.piece(&places, &allowance, &mut taken);
        self.system.limit_choices(None);
        self.ahead.transitions = transitions.saturating_sub(taken);
        // An error uses up the allowance too.
        if allowance.is_used_by(taken) {
            self.spare.push(piece)
        } else {
            self.ahead.pieces.push_back(piece)
        }
        true
    }

    /// Waits for the next letter of each worker, and works ahead meanwhile.
    pub fn receive_all(&mut self, mail: &mut Mail<'_>) -> Vec<Letter> {
        mail.receive_all(&mut || self.work_ahead())
    }
}
