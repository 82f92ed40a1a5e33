//! Tables that several threads fill at the same time. A clone is another handle to the same table.
//!
//! Numbers depend on which thread comes first. So they may be compared for equality, but must never be sorted into an
//! answer. Reading an entry takes no lock. Adding or finding one locks one shard of the index.

use super::index::{Index, WINDOW, equal, hash, read_ahead, shards_for};
use super::number;
use crate::checkpoint::{Reader, Writer, misfit};
use semantics::threads::{Padded, Threads, lock};
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

#[derive(Debug)]
struct Table<T> {
    entries: Padded<boxcar::Vec<Box<[T]>>>,
    shards: Box<[Padded<Mutex<Index>>]>,
}

impl<T> Table<T> {
    fn new(threads: &Threads) -> Arc<Self> {
        let shards = (0..shards_for(threads.count())).map(|_| Padded::default()).collect();
        Arc::new(Table { entries: Padded::default(), shards })
    }

    fn shard(&self, hash: u64) -> MutexGuard<'_, Index> {
        lock(&self.shards[hash as usize & (self.shards.len() - 1)].0)
    }

    /// Shards fill evenly, so the first one stands for all.
    fn growth(&self) -> usize {
        // Each block of entries is as large as all before it.
        let count = self.entries.0.count();
        let is_nearly_full = count > count.next_power_of_two() / 8 * 7;
        self.shard(0).growth() * self.shards.len() + usize::from(is_nearly_full) * count * 3 * size_of::<usize>()
    }
}

/// A shared table of distinct slices of any length. Their numbers are 0, 1, 2, ….
#[derive(Debug, Clone)]
pub struct SharedSlices(Arc<Table<u32>>);

impl SharedSlices {
    /// Creates a table for these threads in which `first` has number 0.
    pub fn new(first: &[u32], threads: &Threads) -> Self {
        let slices = SharedSlices(Table::new(threads));
        slices.intern(first);
        slices
    }

    /// Returns the number of a slice. A new slice is stored.
    pub fn intern(&self, slice: &[u32]) -> u32 {
        let hash = hash(slice);
        let store = || number(self.0.entries.0.push(slice.into()));
        self.0.shard(hash).intern(hash, |id| equal(self.get(id), slice), store)
    }

    /// The slice with this number.
    #[inline]
    pub fn get(&self, id: u32) -> &[u32] {
        &self.0.entries.0[id as usize]
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.0.growth()
    }

    /// Saves all slices. No other thread may add one meanwhile.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        to.put(&number(self.0.entries.0.count()))?;
        self.0.entries.0.iter().try_for_each(|(_, slice)| to.put(slice))
    }

    /// Adds the slices that [`Self::save`] wrote.
    ///
    /// # Errors
    /// Returns an error if reading fails, or if a slice does not get the number that it had.
    pub fn restore(&self, from: &mut Reader) -> io::Result<()> {
        for id in 0..from.get()? {
            if self.intern(&from.get::<Vec<u32>>()?) != id {
                return Err(misfit());
            }
        }
        Ok(())
    }
}

/// The number of rows that a handle allocates at a time.
const BLOCK: u32 = 64;

/// A shared table of distinct slices of the same width. It needs less memory for each slice than [`SharedSlices`].
///
/// Each handle fills its own block of rows, so a few numbers stay unused. Words are written before their number enters
/// the index, and never again. The lock of the index orders these writes before all reads by other threads.
#[derive(Debug)]
pub struct SharedRows {
    width: usize,
    table: Arc<Table<AtomicU32>>,
    /// The unused numbers in the block of this handle.
    free: Range<u32>,
}

impl Clone for SharedRows {
    fn clone(&self) -> Self {
        SharedRows { width: self.width, table: Arc::clone(&self.table), free: 0..0 }
    }
}

/// A row of [`SharedRows`], or a part of it.
#[derive(Debug, Clone, Copy)]
pub struct Row<'t>(&'t [AtomicU32]);

impl<'t> Row<'t> {
    /// Returns the words in order.
    #[inline]
    pub fn words(self) -> impl Iterator<Item = u32> + 't {
        self.0.iter().map(|word| word.load(Ordering::Relaxed))
    }

    /// The word at an index, or 0 if the row is shorter.
    #[inline]
    pub fn word(self, at: usize) -> u32 {
        self.0.get(at).map_or(0, |word| word.load(Ordering::Relaxed))
    }

    /// Returns the words in pairs. The first word of a pair is the lower half.
    #[inline]
    pub fn pairs(self) -> impl Iterator<Item = u64> + 't {
        let load = |word: &AtomicU32| u64::from(word.load(Ordering::Relaxed));
        let mut words = self.0.iter();
        std::iter::from_fn(move || Some(load(words.next()?) | words.next().map_or(0, load) << 32))
    }

    /// The row without its first word, which must exist.
    #[must_use]
    pub fn tail(self) -> Self {
        Row(&self.0[1..])
    }

    /// Whether the row has these words. There must be as many as the row has.
    #[inline]
    pub fn is(self, words: &[u32]) -> bool {
        self.words().zip(words).all(|(mine, &word)| mine == word)
    }

    fn write(self, words: &[u32]) {
        self.0.iter().zip(words).for_each(|(mine, &word)| mine.store(word, Ordering::Relaxed));
    }
}

impl Table<AtomicU32> {
    #[inline]
    fn row(&self, width: usize, id: u32) -> Row<'_> {
        Row(&self.entries.0[(id / BLOCK) as usize][(id % BLOCK) as usize * width..][..width])
    }

    /// Returns the number of a row with this hash, whose shard is `index`. A new row takes a number from `free`.
    #[inline(always)]
    fn intern(&self, index: &mut Index, free: &mut Range<u32>, hash: u64, row: &[u32]) -> u32 {
        let store = || {
            if free.start == free.end {
                *free = self.allocate(row.len());
            }
            self.row(row.len(), free.start).write(row);
            free.start += 1;
            free.start - 1
        };
        index.intern(hash, |id| self.row(row.len(), id).is(row), store)
    }

    /// Adds a block, and returns the numbers of its rows.
    fn allocate(&self, width: usize) -> Range<u32> {
        let block = self.entries.0.push((0..width * BLOCK as usize).map(|_| AtomicU32::new(0)).collect());
        let end = number((block + 1) * BLOCK as usize);
        end - BLOCK..end
    }
}

impl SharedRows {
    /// Creates an empty table for these threads, with rows of `width` words.
    pub fn new(width: usize, threads: &Threads) -> Self {
        SharedRows { width, table: Table::new(threads), free: 0..0 }
    }

    /// Returns the number of a row. A new row is stored.
    pub fn intern(&mut self, row: &[u32]) -> u32 {
        debug_assert_eq!(row.len(), self.width);
        let hash = hash(row);
        self.table.intern(&mut self.table.shard(hash), &mut self.free, hash, row)
    }

    /// Like [`Self::intern`] for `count` rows, one after another in `rows`. This waits less for memory and locks.
    pub fn intern_all(&mut self, count: usize, rows: &[u32]) -> Vec<u32> {
        let row = |at: usize| &rows[at * self.width..][..self.width];
        let shards = self.table.shards.len();
        let mut by_shard: Vec<_> = (0..shards).map(|_| Vec::with_capacity(2 * count / shards)).collect();
        for (at, hash) in (0..count).map(row).map(hash).enumerate() {
            by_shard[hash as usize & (shards - 1)].push((hash, at));
        }
        let mut numbers = vec![0; count];
        for window in by_shard.iter().flat_map(|list| list.chunks(WINDOW)) {
            let mut index = self.table.shard(window[0].0);
            read_ahead(window.iter().map(|&(hash, _)| index.start(hash)));
            read_ahead(window.iter().map(|&(hash, _)| index.overflow(hash)));
            for &(hash, at) in window {
                numbers[at] = self.table.intern(&mut index, &mut self.free, hash, row(at));
            }
        }
        numbers
    }

    /// The row with this number.
    #[inline]
    pub fn get(&self, id: u32) -> Row<'_> {
        self.table.row(self.width, id)
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.table.growth()
    }

    /// Saves all rows. No other thread may add one meanwhile.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        let mut used = vec![0u8; self.table.entries.0.count()];
        for shard in &self.table.shards {
            lock(&shard.0).numbers().for_each(|id| used[(id / BLOCK) as usize] += 1);
        }
        to.put(&used)?;
        self.table.entries.0.iter().try_for_each(|(_, block)| to.put(&Row(block).words().collect::<Vec<u32>>()))
    }

    /// Replaces the table by the one that [`Self::save`] wrote. There must be no other handle.
    ///
    /// # Errors
    /// Returns an error if reading fails, or if the rows have another width.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        let shards = self.table.shards.iter().map(|_| Padded::default()).collect();
        self.table = Arc::new(Table { entries: Padded::default(), shards });
        self.free = 0..0;
        for used in from.get::<Vec<u8>>()? {
            let words: Vec<u32> = from.get()?;
            if words.len() != self.width * BLOCK as usize || u32::from(used) > BLOCK {
                return Err(misfit());
            }
            self.free = self.table.allocate(self.width);
            for at in 0..usize::from(used) {
                self.intern(&words[at * self.width..][..self.width]);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::num::NonZeroUsize;

    #[test]
    fn all_threads_get_the_same_number_for_the_same_words() {
        let threads = Threads::new(NonZeroUsize::new(4).expect("not 0"));
        let (rows, slices) = (SharedRows::new(2, &threads), SharedSlices::new(&[], &threads));
        let mut found = vec![Vec::new(); 4];
        threads.share(&mut found, |_, found| {
            let mut rows = rows.clone();
            found.extend((0..20_000).map(|n| (rows.intern(&[n, n % 7]), slices.intern(&[n]))));
        });
        assert!(found.iter().all(|numbers| *numbers == found[0]));
        for (n, &(row, slice)) in (0..).zip(&found[0]) {
            assert!(rows.get(row).is(&[n, n % 7]) && slices.get(slice) == [n]);
        }
        let words: Vec<u32> = (19_000..21_000).chain([20_999]).flat_map(|n| [n, n % 7]).collect();
        let together = rows.clone().intern_all(words.len() / 2, &words);
        assert!(words.chunks(2).map(|row| rows.clone().intern(row)).eq(together));
    }
}
