//! The generator of random numbers. Its sequence depends only on the seed, so that a program gets
//! the same runs on every machine.

/// The generator of Steele, Lea and Flood, *Fast splittable pseudorandom number generators*
/// (OOPSLA 2014).
#[derive(Debug, Clone, Copy)]
pub(crate) struct SplitMix64 {
    state: u64,
}

impl SplitMix64 {
    pub(crate) fn new(seed: u64) -> Self {
        SplitMix64 { state: seed }
    }

    pub(crate) fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number in `0..end`, or 0 if that range is empty.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        // This multiplies `end` by a random fraction with 64 binary places.
        ((u128::from(self.next_u64()) * u128::from(end)) >> 64) as u64
    }

    /// Returns an index into a list of this length, or 0 if the list is empty.
    pub(crate) fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    /// Returns `true` with a probability of 1 / `odds`, and never if `odds` is 0.
    pub(crate) fn one_in(&mut self, odds: u32) -> bool {
        if odds == 0 {
            return false;
        }
        self.below(odds.into()) == 0
    }

    /// Returns one of the values, of which there must be at least one.
    pub(crate) fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.index(values.len())]
    }
}
