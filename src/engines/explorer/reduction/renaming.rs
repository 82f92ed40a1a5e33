//! Symmetry reduction: replaces each state by a representative of those that differ only in names.
//!
//! See Ip and Dill, *Better verification through symmetry* (1996),
//! <https://doi.org/10.1007/BF00625968>. [`super::symmetry`] finds the *classes* of interchangeable
//! values, and the *image* of a state is what a permutation within these classes turns it into.
//!
//! # Example
//!
//! The interchangeable nodes `a` and `b` each greet the other in their first step. The state in
//! which only `a` has done so is an image of the state in which only `b` has. In both, the sender
//! gets one [color](super::colors) and the addressee another. Sorting the nodes by color therefore
//! swaps their names in exactly one of the two states, and the search stores one state for both.
//!
//! # Soundness
//!
//! Each permutation within the classes maps runs to runs, and preserves what they violate. So the
//! search may continue from any image of a state, and its choice affects only the number of states.
//! The representative is in fact not canonical: if facts relate values of the same color, several
//! images of a state may be stored.

use super::colors::{ColorShare, Palette};
use super::symmetry::renamed;
use dedalus::program::{Fact, NodeId, Program, Value};
use rustc_hash::FxHashMap;
use search::words::{growth_of, map_growth, number};
use std::ops::Range;
use stepper::Inline;
use stepper::system::asynchronous::parts::{Parts, StatePart};
use stepper::system::local::LocalId;

/// The maximum number of values that are renamed.
const MAX_VALUES: usize = 1 << 8;

/// The number of the permutation that changes nothing.
pub(crate) const IDENTITY: u32 = 0;

/// A word at some position of a state, and the number of a permutation to apply to it. A *word* is
/// the number of one part of the state, such as a local state or a buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct ImageKey {
    pub permutation: u32,
    pub position: u32,
    pub word: u32,
}

/// An entry of the tables that [`Renaming::compute`] has to add before a state can be renamed.
#[derive(Debug, Clone)]
pub(crate) enum RenamingMiss {
    /// What the word at this position of a state adds to the colors.
    Colors { position: usize, word: u32 },
    /// The permutation that maps each index of a value to the index given here.
    Permutation(Box<[u32]>),
    /// The image of a word.
    Image(ImageKey),
}

/// A permutation within the classes.
#[derive(Debug)]
struct Permutation {
    /// The image of each value, as indices into [`Renaming::values`].
    values: Box<[u32]>,
    /// The image of each node.
    nodes: Box<[NodeId]>,
    /// For each word of a state, its position in the image.
    positions: Box<[u32]>,
}

/// The key by which the values of a class are sorted.
///
/// Buffers and snapshots only break ties, because a state can *cover* (make redundant) another one
/// that differs in these parts. The search is likelier to notice that if both get the same
/// renaming.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    /// The color from the local states, the history and the adversary.
    primary: u64,
    /// The color from the buffers and the snapshots.
    secondary: u64,
    /// The index of the value in [`Renaming::values`].
    index: u32,
}

/// Working memory that calls of [`Renaming::normalize`] can reuse.
#[derive(Debug, Default)]
pub(crate) struct RenamingScratch {
    keys: Inline<SortKey>,
    ranks: Inline<u32>,
    image: Inline<u32>,
}

/// The symmetries of a program, with caches of their effects on the words of states.
///
/// Permutations are identified by numbers, which they get when they are first needed.
#[derive(Debug)]
pub(crate) struct Renaming {
    /// The values of all classes, one class after another.
    values: Vec<Value>,
    /// The range of each class in `values`.
    classes: Vec<Range<usize>>,
    palette: Palette,
    /// What each position of a state stands for.
    parts: Vec<StatePart>,
    /// The [`IDENTITY`], then the [swaps](Self::swaps), and then all others that were needed.
    permutations: Vec<Permutation>,
    /// Finds a permutation by its [`Permutation::values`].
    permutation_numbers: FxHashMap<Box<[u32]>, u32>,
    /// Indexed by the position in a state, and then by the word there.
    color_shares: Vec<Vec<Option<Box<[ColorShare]>>>>,
    images: FxHashMap<ImageKey, u32>,
}

impl Renaming {
    /// Prepares to rename the states of a system. Returns `None` if there is no class.
    pub(crate) fn new(system: &dyn Parts, classes: &[Vec<Value>]) -> Option<Self> {
        let program = system.program();
        let classes = limit_classes(program, classes);
        if classes.is_empty() {
            return None;
        }

        let parts = system.parts();
        let mut renaming = Renaming {
            values: classes.concat(),
            classes: Vec::new(),
            palette: Palette::new(&classes),
            color_shares: vec![Vec::new(); parts.len()],
            parts,
            permutations: Vec::new(),
            permutation_numbers: FxHashMap::default(),
            images: FxHashMap::default(),
        };

        let identity: Box<[u32]> = (0..number(renaming.values.len())).collect();
        renaming.add_permutation(program, identity.clone());

        let mut start = 0;
        for class in &classes {
            let end = start + class.len();
            renaming.classes.push(start..end);
            for index in start + 1..end {
                let mut swap = identity.clone();
                swap.swap(index - 1, index);
                renaming.add_permutation(program, swap);
            }
            start = end;
        }
        Some(renaming)
    }

    fn add_permutation(&mut self, program: &Program, values: Box<[u32]>) {
        let node_image = |&node: &Value| {
            let image = program.node_of(self.permute_symbol(&values, node));
            image.expect("internal error: a symmetry takes a node to none")
        };
        let nodes: Box<[NodeId]> = program.nodes.iter().map(node_image).collect();
        let parts = self.parts.iter().enumerate();
        let positions =
            parts.map(|(position, part)| part.renamed_position(position, &nodes) as u32).collect();

        self.permutation_numbers.insert(values.clone(), number(self.permutations.len()));
        self.permutations.push(Permutation { values, nodes, positions });
    }

    /// Returns the image of a symbol, given the [`Permutation::values`] of a permutation.
    fn permute_symbol(&self, image_indices: &[u32], symbol: Value) -> Value {
        let Some(index) = self.palette.index_of(symbol) else { return symbol };
        let image_index = image_indices[index as usize];
        self.values[image_index as usize]
    }

    /// The values of all classes.
    pub(crate) fn values(&self) -> &[Value] {
        &self.values
    }

    /// The numbers of the permutations that swap two neighbors in a class. They generate all
    /// others.
    pub(crate) fn swaps(&self) -> Range<u32> {
        let first = IDENTITY + 1;
        let count = number(self.values.len() - self.classes.len());
        first..first + count
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        self.palette.growth()
            + map_growth(&self.images)
            + self.color_shares.iter().map(growth_of).sum::<usize>()
    }

    /// Returns the image of a value under a permutation.
    pub(crate) fn value(&self, permutation: u32, value: Value) -> Value {
        let image_indices = &self.permutations[permutation as usize].values;
        renamed(value, &|symbol| self.permute_symbol(image_indices, symbol))
    }

    /// Returns the image of a fact under a permutation.
    pub(crate) fn fact(&self, permutation: u32, fact: &Fact) -> Fact {
        Fact {
            relation: fact.relation,
            values: fact.values.iter().map(|&value| self.value(permutation, value)).collect(),
        }
    }

    /// Returns the image of each node under a permutation.
    pub(crate) fn nodes(&self, permutation: u32) -> &[NodeId] {
        &self.permutations[permutation as usize].nodes
    }

    /// Returns the image of a local state of `node`, which is a local state of that node's image.
    pub(crate) fn local_state(
        &mut self,
        system: &mut dyn Parts,
        permutation: u32,
        node: NodeId,
        local: LocalId,
    ) -> LocalId {
        // A state begins with a local state and a buffer for each node.
        let position = 2 * node.0;
        LocalId(self.image(system, ImageKey { permutation, position, word: local.0 }))
    }

    /// Returns the image under a permutation of the word at a position of a state, and caches it.
    pub(crate) fn image(&mut self, system: &mut dyn Parts, key: ImageKey) -> u32 {
        let ImageKey { permutation, position, word } = key;
        if let Some(&image) = self.images.get(&key) {
            return image;
        }

        let part = self.parts[position as usize];
        let rename_fact = |fact: &Fact| self.fact(permutation, fact);
        let image = system.renamed(part, word, self.nodes(permutation), &rename_fact);
        self.images.insert(key, image);
        image
    }

    /// Replaces a state by the image in which each class is sorted by color, and returns the number
    /// of the permutation. This only reads the tables, so several threads can call it at once.
    ///
    /// # Errors
    /// If the tables lack an entry, the state stays as it is. Pass the error to [`Self::compute`],
    /// and try again.
    pub(crate) fn normalize(
        &self,
        state: &mut [u32],
        scratch: &mut RenamingScratch,
    ) -> Result<u32, RenamingMiss> {
        let RenamingScratch { keys, ranks, image } = scratch;
        self.write_sort_keys(state, keys)?;
        if self.classes.iter().all(|class| keys[class.clone()].is_sorted()) {
            return Ok(IDENTITY);
        }

        // The permutation maps each value to its rank in the sorted order.
        for class in &self.classes {
            keys[class.clone()].sort_unstable();
        }
        ranks.resize(keys.len(), 0);
        for (rank, key) in (0..).zip(keys.iter()) {
            ranks[key.index as usize] = rank;
        }
        let Some(&permutation) = self.permutation_numbers.get(&ranks[..]) else {
            return Err(RenamingMiss::Permutation(ranks[..].into()));
        };

        // Rename each word, and move it to the position of its renamed node.
        let new_positions = &self.permutations[permutation as usize].positions;
        image.resize(state.len(), 0);
        for (position, &word, &new_position) in itertools::izip!(0.., state.iter(), new_positions) {
            let key = ImageKey { permutation, position, word };
            image[new_position as usize] =
                *self.images.get(&key).ok_or(RenamingMiss::Image(key))?;
        }
        state.copy_from_slice(image);
        Ok(permutation)
    }

    /// Fills `keys` with the key that each value has in a state.
    #[inline]
    fn write_sort_keys(
        &self,
        state: &[u32],
        keys: &mut Inline<SortKey>,
    ) -> Result<(), RenamingMiss> {
        let indices = 0..self.values.len() as u32;
        keys.clear();
        keys.extend(indices.map(|index| SortKey { primary: 0, secondary: 0, index }));

        for (position, (&word, cache)) in state.iter().zip(&self.color_shares).enumerate() {
            let Some(Some(shares)) = cache.get(word as usize) else {
                return Err(RenamingMiss::Colors { position, word });
            };
            let is_secondary =
                matches!(self.parts[position], StatePart::Buffer(_) | StatePart::Snapshot(_));
            for share in shares {
                let key = &mut keys[share.index as usize];
                let color = if is_secondary { &mut key.secondary } else { &mut key.primary };
                *color = color.wrapping_add(share.color);
            }
        }
        Ok(())
    }

    /// Adds an entry that [`Self::normalize`] has missed.
    pub(crate) fn compute(&mut self, system: &mut dyn Parts, miss: RenamingMiss) {
        match miss {
            RenamingMiss::Colors { position, word } => {
                let shares = self.palette.color_shares(system, self.parts[position], word);
                let cache = &mut self.color_shares[position];
                let word = word as usize;
                if cache.len() <= word {
                    cache.resize(word + 1, None);
                }
                cache[word] = Some(shares);
            }
            RenamingMiss::Permutation(values) => self.add_permutation(system.program(), values),
            RenamingMiss::Image(key) => {
                self.image(system, key);
            }
        }
    }
}

/// Cuts the classes down to [`MAX_VALUES`] in all, which is sound because any part of a class is
/// symmetric too. Classes of nodes come first, because their symmetry saves the most.
fn limit_classes(program: &Program, classes: &[Vec<Value>]) -> Vec<Vec<Value>> {
    let (of_nodes, others): (Vec<_>, Vec<_>) =
        classes.iter().cloned().partition(|class| program.node_of(class[0]).is_some());
    let mut classes = [of_nodes, others].concat();

    let mut remaining = MAX_VALUES;
    for class in &mut classes {
        class.truncate(remaining);
        remaining -= class.len();
    }
    classes.retain(|class| class.len() > 1);
    classes
}
