//! A set that is cheap to add to, because it removes duplicates only now and then.

/// The length at which [`DistinctList::push`] first removes duplicates.
const FIRST_COMPACTION: usize = 1 << 16;

/// Collects items in a vector. Once that is long, duplicates are removed whenever it has doubled,
/// so a join that derives the same fact a billion times needs little memory.
#[derive(Debug, Clone)]
pub(super) struct DistinctList<T> {
    items: Vec<T>,
    compact_at: usize,
}

impl<T: Ord + Copy> DistinctList<T> {
    pub(super) fn new() -> Self {
        DistinctList { items: Vec::new(), compact_at: FIRST_COMPACTION }
    }

    pub(super) fn clear(&mut self) {
        self.items.clear();
        self.compact_at = FIRST_COMPACTION;
    }

    #[inline]
    pub(super) fn push(&mut self, item: T) {
        self.items.push(item);
        if self.items.len() >= self.compact_at {
            self.compact();
            self.compact_at = self.compact_at.max(2 * self.items.len());
        }
    }

    pub(super) fn extend(&mut self, items: &[T]) {
        self.items.extend_from_slice(items);
    }

    /// Returns the items in ascending order, without duplicates.
    pub(super) fn sorted(&mut self) -> &[T] {
        self.compact();
        &self.items
    }

    fn compact(&mut self) {
        self.items.sort_unstable();
        self.items.dedup();
    }
}
