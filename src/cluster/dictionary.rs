//! Translates states between the systems of two workers.
//!
//! Packing a whole state takes longer than computing it. But most states consist of local states and buffers that
//! other states have too. So a worker sends its own words, and defines each word only when it first sends it to a worker.

use search::system::portable::Portable;

/// Marks a word that a table has no entry for.
const UNKNOWN: u32 = u32::MAX;

/// A number for each column and word.
#[derive(Clone)]
struct Table(Vec<Vec<u32>>);

/// Returns the entry of a word. The column grows in small steps, because it may be long.
#[inline]
fn entry(column: &mut Vec<u32>, word: u32) -> &mut u32 {
    #[cold]
    fn grow(column: &mut Vec<u32>, len: usize) {
        column.reserve_exact(len - column.len());
        column.resize(len, UNKNOWN);
    }
    if column.len() <= word as usize {
        grow(column, word as usize + word as usize / 8 + 16);
    }
    &mut column[word as usize]
}

/// The sending end: the words that one addressee knows.
#[derive(Clone)]
pub struct Encoder {
    /// A bit for each word, which is set while the word is unknown.
    unknown: Table,
    /// The definitions that were not sent yet: column, word, length, and packed form.
    definitions: Vec<u32>,
}

impl Encoder {
    pub fn new(width: usize) -> Self {
        Encoder { unknown: Table(vec![Vec::new(); width]), definitions: Vec::new() }
    }

    /// Defines the words of a state that the addressee does not know.
    #[inline]
    pub fn define(&mut self, system: &mut dyn Portable, state: &[u32]) {
        for (column, (unknown, &word)) in self.unknown.0.iter_mut().zip(state).enumerate() {
            let (bits, bit) = (entry(unknown, word / 32), 1 << (word % 32));
            if *bits & bit != 0 {
                *bits ^= bit;
                self.definitions.extend([column as u32, word, 0]);
                let start = self.definitions.len();
                system.pack(column, word, &mut self.definitions);
                self.definitions[start - 1] = (self.definitions.len() - start) as u32;
            }
        }
    }

    /// Returns the definitions since the last call. They must reach [`Decoder::translate`].
    pub fn definitions(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.definitions)
    }
}

/// The receiving end: the own word for each word of one sender.
#[derive(Clone)]
pub struct Decoder(Table);

impl Decoder {
    pub fn new(width: usize) -> Self {
        Decoder(Table(vec![Vec::new(); width]))
    }

    /// Reads definitions, and then replaces the words of the sender in `states` by those of `system`.
    pub fn translate(&mut self, system: &mut dyn Portable, mut definitions: &[u32], states: &mut [u32]) {
        let Table(columns) = &mut self.0;
        while let &[column, word, length, ref rest @ ..] = definitions {
            *entry(&mut columns[column as usize], word) = system.unpack(column as usize, &rest[..length as usize]);
            definitions = &rest[length as usize..];
        }
        for state in states.chunks_exact_mut(columns.len()) {
            state.iter_mut().zip(&*columns).for_each(|(word, column)| *word = column[*word as usize]);
        }
    }
}
