//! Replaces a state by a renaming of it, so that the search meets few of the states that differ
//! only in names.
//!
//! Each permutation within the [`classes`](super::symmetry::classes) maps runs to runs, and keeps
//! what they violate. So the search may continue from any image of a state. Which one it takes
//! affects only how many states there are.
//!
//! The values of a class are sorted by their [`Colors`].
//! Local states count first, so that a state and one that covers it mostly get the same
//! renaming. If facts relate values of the same color, some renamings of a state remain apart.

use super::symmetry::renamed;
use crate::Inline;
use crate::reduction::names::{Colors, Palette};
use crate::system::asynchronous::parts::{Part, Parts};
use crate::system::local::LocalId;
use dedalus::program::{Fact, NodeId, Program, Value};
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use search::words::{growth_of, map_growth, number};
use std::ops::Range;

/// The maximum number of values that are renamed.
const MAX_VALUES: usize = 1 << 8;

/// A result that [`Renaming::compute`] must add first.
#[derive(Debug, Clone)]
pub enum Missing {
    /// What the word at this index of a state says about values.
    Colors(usize, u32),
    Permutation(Box<[u32]>),
    /// The image of the word at this index under the permutation with this number.
    Image([u32; 3]),
}

/// A permutation of the values of the classes.
#[derive(Debug)]
struct Permutation {
    /// The image of each value, as indices into [`Renaming::values`].
    values: Box<[u32]>,
    nodes: Box<[NodeId]>,
    /// For each word of a state, its index in the image.
    words: Box<[u32]>,
}

/// Buffers for reuse.
#[derive(Debug, Default)]
pub struct Scratch {
    colors: Inline<([u64; 2], u32)>,
    images: Inline<u32>,
    state: Inline<u32>,
}

/// The symmetries of a program, and their effects on the parts of states.
#[derive(Debug)]
pub struct Renaming {
    /// The values of all classes, and the range of each class.
    values: Vec<Value>,
    classes: Vec<Range<usize>>,
    indices: Palette,
    parts: Vec<Part>,
    /// Number 0 is the identity. The swaps of neighbors follow, which generate all others.
    permutations: Vec<Permutation>,
    numbers: FxHashMap<Box<[u32]>, u32>,
    /// By index in a state and word.
    colors: Vec<Vec<Option<Colors>>>,
    images: FxHashMap<[u32; 3], u32>,
}

impl Renaming {
    /// Returns `None` if there is no class.
    pub fn new(system: &dyn Parts, classes: &[Vec<Value>]) -> Option<Self> {
        // Some members of a class are symmetric too. Nodes come first, because they have the most
        // variants.
        let mut classes = classes.to_vec();
        let mut left = MAX_VALUES;
        classes.shared_sort_by_key(|class| system.program().node_of(class[0]).is_none());
        classes.retain_mut(|class| {
            class.truncate(left);
            left -= class.len();
            class.len() > 1
        });
        let parts = system.parts();
        let mut renaming = Renaming {
            values: classes.concat(),
            classes: Vec::new(),
            indices: Palette::default(),
            colors: vec![Vec::new(); parts.len()],
            parts,
            permutations: Vec::new(),
            numbers: FxHashMap::default(),
            images: FxHashMap::default(),
        };
        let identity: Box<[u32]> = (0..number(renaming.values.len())).collect();
        renaming.add_permutation(system.program(), identity.clone());
        for (class, values) in (0..).zip(&classes) {
            let start = renaming.indices.0.len();
            renaming.indices.0.extend(
                (start as u32..).zip(values).map(|(index, &value)| (value, (index, class))),
            );
            renaming.classes.push(start..start + values.len());
            for index in start + 1..start + values.len() {
                let mut swap = identity.clone();
                swap.swap(index - 1, index);
                renaming.add_permutation(system.program(), swap);
            }
        }
        (!classes.is_empty()).then_some(renaming)
    }

    fn add_permutation(&mut self, program: &Program, values: Box<[u32]>) {
        let image = |&node: &Value| {
            let index = self.indices.0.get(&node).map(|&(index, _)| values[index as usize]);
            let image = program.node_of(index.map_or(node, |index| self.values[index as usize]));
            image.expect("internal error: a symmetry takes a node to none")
        };
        let nodes: Box<[NodeId]> = program.nodes.iter().map(image).collect();
        let words =
            self.parts.iter().enumerate().map(|(at, part)| part.moved(at, &nodes) as u32).collect();
        self.numbers.insert(values.clone(), number(self.permutations.len()));
        self.permutations.push(Permutation { values, nodes, words });
    }

    /// Returns the image of a value under the permutation with this number.
    pub fn value(&self, permutation: u32, value: Value) -> Value {
        let images = &self.permutations[permutation as usize].values;
        let image = |value| {
            self.indices
                .0
                .get(&value)
                .map_or(value, |&(at, _)| self.values[images[at as usize] as usize])
        };
        renamed(value, &image)
    }

    /// Returns the image of a fact under the permutation with this number.
    pub fn fact(&self, permutation: u32, fact: &Fact) -> Fact {
        Fact {
            relation: fact.relation,
            values: fact.values.iter().map(|&value| self.value(permutation, value)).collect(),
        }
    }

    /// The image of each node under the permutation with this number.
    pub fn nodes(&self, permutation: u32) -> &[NodeId] {
        &self.permutations[permutation as usize].nodes
    }

    /// The numbers of the swaps that generate all permutations.
    pub fn swaps(&self) -> Range<u32> {
        1..1 + number(self.values.len() - self.classes.len())
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        map_growth(&self.images) + self.colors.iter().map(growth_of).sum::<usize>()
    }

    /// The values of all classes.
    pub fn values(&self) -> &[Value] {
        &self.values
    }

    /// Returns the images of a node and two of its local states under the swaps that generate all
    /// permutations.
    pub fn swapped_steps(
        &mut self,
        system: &mut dyn Parts,
        node: NodeId,
        from: LocalId,
        to: LocalId,
    ) -> Vec<(NodeId, LocalId, LocalId)> {
        let swaps = self.swaps();
        let swapped = |swap: u32| {
            let [from, to] =
                [from, to].map(|local| LocalId(self.image(system, [swap, 2 * node.0, local.0])));
            (self.nodes(swap)[node], from, to)
        };
        swaps.map(swapped).collect()
    }

    /// Returns the image under a permutation of the word at an index of a state.
    pub fn image(
        &mut self,
        system: &mut dyn Parts,
        key @ [permutation, at, word]: [u32; 3],
    ) -> u32 {
        if let Some(&image) = self.images.get(&key) {
            return image;
        }
        let image =
            system.renamed(self.parts[at as usize], word, self.nodes(permutation), &|fact| {
                self.fact(permutation, fact)
            });
        self.images.insert(key, image);
        image
    }

    /// Replaces a state by its image, and returns the number of the permutation.
    ///
    /// # Errors
    /// Returns a result that is not known yet. Then the state stays as it is.
    pub fn represent(&self, state: &mut [u32], scratch: &mut Scratch) -> Result<u32, Missing> {
        let Scratch { colors, images, state: next } = scratch;
        colors.clear();
        colors.extend((0..self.values.len() as u32).map(|index| ([0; 2], index)));
        for (at, (&word, known)) in state.iter().zip(&self.colors).enumerate() {
            let rank = usize::from(matches!(self.parts[at], Part::Buffer(_) | Part::Snapshot(_)));
            for &(index, color) in known
                .get(word as usize)
                .and_then(Option::as_ref)
                .ok_or(Missing::Colors(at, word))?
            {
                let sum = &mut colors[index as usize].0[rank];
                *sum = sum.wrapping_add(color);
            }
        }
        if self.classes.iter().all(|class| colors[class.clone()].is_sorted()) {
            return Ok(0);
        }
        for class in &self.classes {
            colors[class.clone()].sort_unstable();
        }
        images.resize(colors.len(), 0);
        for (image, &(_, index)) in (0..).zip(&*colors) {
            images[index as usize] = image;
        }
        let permutation = *self
            .numbers
            .get(&images[..])
            .ok_or_else(|| Missing::Permutation(images[..].into()))?;
        next.resize(state.len(), 0);
        for ((at, &word), &to) in
            (0..).zip(&*state).zip(&self.permutations[permutation as usize].words)
        {
            next[to as usize] = *self
                .images
                .get(&[permutation, at, word])
                .ok_or(Missing::Image([permutation, at, word]))?;
        }
        state.copy_from_slice(next);
        Ok(permutation)
    }

    /// Adds a result that was missing.
    pub fn compute(&mut self, system: &mut dyn Parts, missing: Missing) {
        match missing {
            Missing::Colors(at, word) => {
                let colors = self.indices.colors(system, self.parts[at], word);
                let known = &mut self.colors[at];
                known.resize(known.len().max(word as usize + 1), None);
                known[word as usize] = Some(colors);
            }
            Missing::Permutation(values) => self.add_permutation(system.program(), values),
            Missing::Image(key) => drop(self.image(system, key)),
        }
    }
}
