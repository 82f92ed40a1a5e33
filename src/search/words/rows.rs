//! A table of distinct rows that all threads fill together, with numbers that do not depend on the threads.
//!
//! Rows arrive in a list of batches. A new row is numbered by its *rank*: the place of its first copy in this list. So
//! the numbers are the same as if one thread had added one row after another. There are three phases:
//!
//! 1. **Deduplicate.** One thread owns a shard of the index, and takes the batches in order. So it meets the first copy
//!    of each row first. That copy enters the index with a provisional number, which says where it is in the list.
//! 2. **Rank.** One thread counts the first copies in order.
//! 3. **Settle.** All threads store the new rows, and replace provisional numbers by final ones.

use super::index::{Index, WINDOW, equal, hash, read_ahead, shards_for};
use super::number;
use crate::checkpoint::{Reader, Writer, misfit};
use semantics::threads::{Padded, Threads};
use std::hint::black_box;
use std::io;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// The number of rows in a chunk.
const CHUNK: usize = 1 << 10;

/// Rows of the same width that one thread has collected for [`Rows::number`].
#[derive(Debug, Default)]
pub struct Batch {
    width: usize,
    words: Vec<u32>,
    hashes: Vec<u64>,
    index: Index,
    /// The hash and the place of each row, sorted by shard. `starts` says where each shard begins.
    sorted: Vec<(u64, u32)>,
    starts: Vec<usize>,
    /// The number of each row of `sorted`, which may be provisional.
    found: Vec<AtomicU32>,
    /// The number of each row in the table, after [`Rows::number`].
    pub numbers: Vec<u32>,
    /// The places of the rows that [`Rows::number`] added to the table, in ascending order.
    pub new: Vec<u32>,
}

impl Batch {
    /// Removes all rows. The next rows have `width` words.
    pub fn clear(&mut self, width: usize) {
        self.width = width;
        self.truncate(0);
        self.index.clear();
    }

    /// Keeps only the first `len` rows. No row may be added before the next [`Self::clear`].
    pub fn truncate(&mut self, len: usize) {
        self.words.truncate(len * self.width);
        self.hashes.truncate(len);
    }

    /// Adds a row, even if the batch has it already.
    #[inline]
    pub fn push(&mut self, row: &[u32]) {
        self.words.extend_from_slice(row);
        self.hashes.push(hash(row));
    }

    /// Returns the place of a row in the batch, and whether it was added now. A batch is small, so this finds a
    /// duplicate much faster than the table does.
    #[inline]
    pub fn intern(&mut self, row: &[u32]) -> (u32, bool) {
        let (hash, next) = (hash(row), self.hashes.len() as u32);
        let is_equal = |at: u32| equal(&self.words[at as usize * row.len()..][..row.len()], row);
        let at = self.index.intern(hash, is_equal, || next);
        if at == next {
            self.words.extend_from_slice(row);
            self.hashes.push(hash);
        }
        (at, at == next)
    }

    /// The row at a place.
    #[inline]
    pub fn get(&self, at: u32) -> &[u32] {
        &self.words[at as usize * self.width..][..self.width]
    }

    fn sort(&mut self, shards: usize) {
        let shard = |hash: u64| hash as usize & (shards - 1);
        self.starts.clear();
        self.starts.resize(shards + 1, 0);
        self.hashes.iter().for_each(|&hash| self.starts[shard(hash)] += 1);
        (0..shards).for_each(|at| self.starts[at + 1] += self.starts[at]);
        self.sorted.resize(self.hashes.len(), (0, 0));
        for (at, &hash) in self.hashes.iter().enumerate().rev() {
            self.starts[shard(hash)] -= 1;
            self.sorted[self.starts[shard(hash)]] = (hash, at as u32);
        }
        self.found.resize_with(self.hashes.len(), AtomicU32::default);
    }

    /// Collects what the shards found. `first` is the provisional number of the first row.
    fn collect(&mut self, first: u32) {
        self.numbers.resize(self.hashes.len(), 0);
        for (&(_, at), found) in self.sorted.iter().zip(&self.found) {
            self.numbers[at as usize] = found.load(Relaxed);
        }
        self.new.clear();
        self.new.extend((0..).zip(&self.numbers).filter(|&(at, &number)| number == first + at).map(|(at, _)| at));
    }
}

#[derive(Debug, Default)]
struct Shard {
    index: Index,
    /// The slots with provisional numbers.
    provisional: Vec<usize>,
}

/// A table of distinct slices of the same width, numbered in order of first appearance.
///
/// Rows are stored in chunks of a fixed size, so a table never moves. Doubling a single array would briefly need
/// three times the memory, and waste half of it afterwards.
#[derive(Debug)]
pub struct Rows {
    width: usize,
    chunks: Vec<Vec<u32>>,
    len: usize,
    shards: Vec<Padded<Shard>>,
    /// A buffer for reuse: the final number for each provisional number of a first copy.
    ranks: Vec<u32>,
}

impl Rows {
    /// Creates an empty table for these threads, with rows of `width` words.
    pub fn new(width: usize, threads: &Threads) -> Self {
        let shards = (0..shards_for(threads.count())).map(|_| Padded::default()).collect();
        Rows { width, chunks: Vec::new(), len: 0, shards, ranks: Vec::new() }
    }

    /// Returns the number of a row. A new row is stored.
    pub fn intern(&mut self, row: &[u32]) -> u32 {
        let (hash, next) = (hash(row), number(self.len));
        let shard = hash as usize & (self.shards.len() - 1);
        let is_equal = |id| equal(row_of(&self.chunks, self.width, id), row);
        let id = self.shards[shard].0.index.intern(hash, is_equal, || next);
        if id == next {
            self.push(row);
        }
        id
    }

    /// Stores a row under the next number. It cannot be looked up by its words.
    pub fn push(&mut self, row: &[u32]) {
        debug_assert_eq!(row.len(), self.width);
        if self.len.is_multiple_of(CHUNK) {
            self.chunks.push(Vec::with_capacity(self.len.min(CHUNK) * self.width));
        }
        self.chunks[self.len / CHUNK].extend_from_slice(row);
        self.len += 1;
    }

    /// Finds the numbers of all rows in `batches`, and stores the new rows. The results are in the batches.
    pub fn number(&mut self, batches: &mut [&mut Batch], threads: &Threads) {
        let old = self.len;
        // The first provisional number of each batch.
        let mut firsts = Vec::with_capacity(batches.len());
        let end = batches.iter().fold(old, |first, batch| {
            firsts.push(number(first));
            first + batch.hashes.len()
        });
        let mut shards = std::mem::take(&mut self.shards);
        threads.share(batches, |_, batch| batch.sort(shards.len()));
        threads.share(&mut shards, |at, shard| self.deduplicate(at, &mut shard.0, batches, &firsts));
        threads.share(batches, |at, batch| batch.collect(firsts[at]));

        self.ranks.resize(number(end) as usize - old, 0);
        // The first final number of each batch.
        let mut starts = Vec::with_capacity(batches.len());
        for (batch, &first) in batches.iter().zip(&firsts) {
            starts.push(self.len);
            for (rank, &at) in (self.len as u32..).zip(&batch.new) {
                self.ranks[(first + at) as usize - old] = rank;
            }
            self.len += batch.new.len();
        }

        let settled = |id: u32| (id as usize).checked_sub(old).map_or(id, |at| self.ranks[at]);
        threads.share(batches, |_, batch| batch.numbers.iter_mut().for_each(|id| *id = settled(*id)));
        threads.share(&mut shards, |_, Padded(shard)| {
            shard.provisional.drain(..).for_each(|slot| shard.index.renumber(slot, settled));
        });
        self.shards = shards;
        threads.fill_chunks(&mut self.chunks, CHUNK, old..self.len, |range, chunk| {
            chunk.reserve_exact(
                if range.start < CHUNK { range.len() } else { CHUNK - range.start % CHUNK } * self.width,
            );
            let first = starts.partition_point(|&start| start <= range.start) - 1;
            for (batch, &start) in
                batches[first..].iter().zip(&starts[first..]).take_while(|(_, start)| **start < range.end)
            {
                let new = &batch.new[range.start.saturating_sub(start)..batch.new.len().min(range.end - start)];
                for run in new.chunk_by(|at, next| at + 1 == *next) {
                    chunk.extend_from_slice(&batch.words[run[0] as usize * self.width..][..run.len() * self.width]);
                }
            }
        });
    }

    fn deduplicate(&self, number: usize, shard: &mut Shard, batches: &[&mut Batch], firsts: &[u32]) {
        let Shard { index, provisional } = shard;
        let range = |batch: &Batch| batch.starts[number]..batch.starts[number + 1];
        index.reserve(batches.iter().map(|batch| range(batch).len()).sum());
        let row = |id: u32| {
            if (id as usize) < self.len {
                return self.get(id);
            }
            let at = firsts.partition_point(|&first| first <= id) - 1;
            batches[at].get(id - firsts[at])
        };
        let touch = |row: &[u32]| row.first().unwrap_or(&0) ^ row.last().unwrap_or(&0);
        for (batch, &first) in batches.iter().zip(firsts) {
            let (sorted, found) = (&batch.sorted[range(batch)], &batch.found[range(batch)]);
            for (window, found) in sorted.chunks(WINDOW).zip(found.chunks(WINDOW)) {
                read_ahead(window.iter().map(|&(hash, _)| index.start(hash)));
                read_ahead(window.iter().map(|&(hash, _)| index.overflow(hash)));
                let mut likely: [[&[u32]; 2]; WINDOW] = [[&[]; 2]; WINDOW];
                let mut count = 0;
                for &(hash, at) in window {
                    if let Some(id) = index.guess(hash) {
                        likely[count] = [row(id), batch.get(at)];
                        count += 1;
                    }
                }
                black_box(likely[..count].iter().flatten().fold(0, |all, row| all ^ touch(row)));
                for (&(hash, at), found) in window.iter().zip(found) {
                    let id = index.find(hash, |id| equal(row(id), batch.get(at))).unwrap_or_else(|slot| {
                        index.insert(slot, hash, first + at);
                        provisional.push(slot);
                        first + at
                    });
                    found.store(id, Relaxed);
                }
            }
        }
    }

    /// The number of bytes that the table may allocate at its next growth.
    pub fn growth(&self) -> usize {
        self.width * CHUNK * size_of::<u32>() + self.shards.iter().map(|shard| shard.0.index.growth()).sum::<usize>()
    }

    /// The row with this number.
    #[inline]
    pub fn get(&self, id: u32) -> &[u32] {
        row_of(&self.chunks, self.width, id)
    }

    /// The number of rows.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Keeps only the first `len` rows, and drops the index. After that, no rows can be looked up by their words.
    pub fn freeze(&mut self, len: usize) {
        (self.shards, self.ranks, self.len) = (Vec::new(), Vec::new(), len);
        self.chunks.truncate(len.div_ceil(CHUNK));
        if let Some(last) = self.chunks.get_mut(len / CHUNK) {
            last.truncate(len % CHUNK * self.width);
        }
    }

    /// Saves the first `len` rows.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    pub fn save(&self, len: usize, to: &mut Writer) -> io::Result<()> {
        to.put(&len)?;
        self.chunks[..len.div_ceil(CHUNK)].iter().try_for_each(|chunk| to.put(chunk))
    }

    /// Adds the rows that [`Self::save`] wrote. The table may have only the first of them.
    ///
    /// # Errors
    /// Returns an error if reading fails, or if the rows do not fit the table.
    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        let len: usize = from.get()?;
        let mut batch = Batch::default();
        for start in (0..len).step_by(CHUNK) {
            let words: Vec<u32> = from.get()?;
            batch.clear(self.width);
            for at in 0..CHUNK.min(len - start) {
                batch.push(words.get(at * self.width..(at + 1) * self.width).ok_or_else(misfit)?);
            }
            self.number(&mut [&mut batch], Threads::single());
        }
        if self.len == len { Ok(()) } else { Err(misfit()) }
    }
}

#[inline]
fn row_of(chunks: &[Vec<u32>], width: usize, id: u32) -> &[u32] {
    &chunks[id as usize / CHUNK][id as usize % CHUNK * width..][..width]
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use std::collections::BTreeMap;
    use std::num::NonZeroUsize;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn rows_are_numbered_in_order_of_appearance(
            rounds in vec(vec(vec(prop::array::uniform2(0u32..70), 0..700), 0..5), 1..5),
            count in 1usize..4,
        ) {
            let threads = Threads::new(NonZeroUsize::new(count).expect("not 0"));
            let mut table = Rows::new(2, &threads);
            let mut seen: BTreeMap<[u32; 2], u32> = BTreeMap::new();
            for lists in &rounds {
                let mut batches: Vec<Batch> = lists.iter().map(|_| Batch::default()).collect();
                for (batch, rows) in batches.iter_mut().zip(lists) {
                    batch.clear(2);
                    rows.iter().for_each(|row| batch.push(row));
                }
                table.number(&mut batches.iter_mut().collect::<Vec<_>>(), &threads);
                for (batch, rows) in batches.iter().zip(lists) {
                    for (at, row) in (0..).zip(rows) {
                        let next = seen.len() as u32;
                        let id = *seen.entry(*row).or_insert(next);
                        prop_assert_eq!((batch.numbers[at as usize], table.get(id)), (id, &row[..]));
                        prop_assert_eq!(batch.new.binary_search(&at).is_ok(), id == next);
                        prop_assert_eq!(table.intern(row), id);
                    }
                }
            }
            prop_assert_eq!(table.len(), seen.len());
        }
    }
}
