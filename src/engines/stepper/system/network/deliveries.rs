//! What unordered and ordered buffers both need in order to list their deliveries.

use super::MAX_DELIVERIES;
use dedalus::program::NodeId;
use search::system::{BufferId, CopyCount, OMEGA, TransitionError};
use search::words::growth_of;
use semantics::budget::{Bound, Budget};
use std::ops::Range;

const DELIVERIES_PER_BUDGET_CHECK: usize = 4096;

/// One way to deliver messages from a buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BufferDelivery {
    /// The number of the set of delivered facts.
    pub inbox: u32,
    /// The buffer after the delivery.
    pub rest: BufferId,
}

/// Stores the deliveries of each buffer once they have been listed, and limits the effort for that.
#[derive(Debug, Clone)]
pub(super) struct DeliveryTable {
    /// All lists, one after another.
    pub all: Vec<BufferDelivery>,
    /// For each addressee and buffer, its part of `all`.
    ranges: Vec<Vec<Option<Range<usize>>>>,
    /// Indexed by addressee. Missing entries are `false`.
    is_serial: Vec<bool>,
    pub max_per_buffer: u64,
    budget: Budget,
}

impl DeliveryTable {
    pub(super) fn new(is_serial: &[bool], budget: &Budget) -> Self {
        DeliveryTable {
            all: Vec::new(),
            ranges: Vec::new(),
            is_serial: is_serial.to_vec(),
            max_per_buffer: MAX_DELIVERIES,
            budget: budget.clone(),
        }
    }

    /// Whether a node receives at most one message in a step.
    pub(super) fn is_serial(&self, addressee: NodeId) -> bool {
        self.is_serial.get(addressee.index()) == Some(&true)
    }

    /// Returns where the deliveries of a buffer are in `all`, if they have been listed.
    #[inline]
    pub(super) fn find(&self, buffer: BufferId, addressee: NodeId) -> Option<Range<usize>> {
        self.ranges.get(addressee.index())?.get(buffer.index())?.clone()
    }

    /// Fails if independent choices with these numbers of options have too many combinations.
    pub(crate) fn check_combinations(
        &self,
        option_counts: impl Iterator<Item = u64>,
    ) -> Result<(), TransitionError> {
        if option_counts.fold(1, u64::saturating_mul) > self.max_per_buffer {
            return Err(TransitionError::Bound(Bound::Transitions));
        }
        Ok(())
    }

    /// Appends a delivery, and checks the budget now and then.
    pub(crate) fn push_within_budget(
        &mut self,
        delivery: BufferDelivery,
    ) -> Result<(), TransitionError> {
        self.all.push(delivery);
        if self.all.len().is_multiple_of(DELIVERIES_PER_BUDGET_CHECK) {
            self.budget.check()?;
        }
        Ok(())
    }

    /// Registers `all[start..]` as the deliveries of a buffer, and returns that range.
    pub(crate) fn finish_list(
        &mut self,
        buffer: BufferId,
        addressee: NodeId,
        start: usize,
    ) -> Range<usize> {
        if self.ranges.len() <= addressee.index() {
            self.ranges.resize(addressee.index() + 1, Vec::new());
        }
        let ranges = &mut self.ranges[addressee];
        if ranges.len() <= buffer.index() {
            ranges.resize(buffer.index() + 1, None);
        }

        let range = start..self.all.len();
        ranges[buffer] = Some(range.clone());
        range
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub(super) fn growth(&self) -> usize {
        growth_of(&self.all)
    }
}

/// Calls `visit` with each way to pick one of the options in every list. No list may be empty.
///
/// Unlike in `Itertools::multi_cartesian_product`, the first pick changes fastest, and a
/// combination needs no allocation.
pub(super) fn for_each_combination<T>(
    options: &[Vec<T>],
    mut visit: impl FnMut(&[&T]) -> Result<(), TransitionError>,
) -> Result<(), TransitionError> {
    // This is an odometer, with a digit for each list.
    let mut digits = vec![0; options.len()];
    let mut picks = Vec::with_capacity(options.len());
    loop {
        picks.clear();
        picks.extend(options.iter().zip(&digits).map(|(list, &digit)| &list[digit]));
        visit(&picks)?;

        let can_advance = |&list: &usize| digits[list] + 1 < options[list].len();
        let Some(list) = (0..options.len()).find(can_advance) else { return Ok(()) };
        digits[list] += 1;
        digits[..list].fill(0);
    }
}

/// Returns the counts that can remain after taking exactly one of `copies`, greatest first.
pub(super) fn counts_after_taking_one(copies: CopyCount, cap: CopyCount) -> Vec<CopyCount> {
    // ω stands for any count above the cap, so one less is still ω, or exactly the cap.
    if copies == OMEGA { vec![OMEGA, cap] } else { vec![copies - 1] }
}

/// Returns the counts that can remain after taking at least `min_taken` of `copies`, greatest
/// first.
pub(super) fn counts_after_taking_at_least(
    min_taken: CopyCount,
    copies: CopyCount,
    cap: CopyCount,
) -> Vec<CopyCount> {
    if copies == OMEGA {
        std::iter::once(OMEGA).chain((0..=cap).rev()).collect()
    } else {
        (min_taken..=copies).map(|taken| copies - taken).collect()
    }
}
