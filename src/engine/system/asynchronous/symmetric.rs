//! Explores one state for all states that are renamings of each other.
//!
//! [`crate::reduce::symmetry`] finds permutations of values that map the transition system onto itself. If a step
//! leads to a state s, the search continues from π(s), where π is a product of such permutations.
//!
//! So a path q₀ –c₀→ q₁ … of the search stands for runs of the program. Let π₀ be the permutation that was applied
//! after c₀, and let σ₁ be any permutation of this kind. Then, from the state σ₁π₀(q₀), the choice σ₁π₀(c₀) leads to
//! σ₁(q₁). This is true for every choice of π. That choice only affects how many states are left.
//!
//! **How π is chosen.** Neighbors in a class are swapped until their [`Colors`] are in order. If each fact mentions at most
//! one value of a class, all renamings of a state become the same state, unless two hashes collide. If a fact mentions
//! more, some renamings remain separate states.
//!
//! **Cycles.** A cycle with a renaming does not say which nodes take its steps, so it says nothing about fairness. Such a
//! transition never counts as part of a fair component, and a complete search with one on a cycle is repeated. π is the
//! identity after steps that deliver only [`Counting::recurring`] relations, so that these steps can form cycles.

use super::parts::Part;
use super::reduced::Reduced;
use super::{Asynchronous, Counting};
use crate::eval::store::FactId;
use crate::network::fifo::OVERFLOW;
use crate::reduce::Mutation;
use crate::reduce::names::{Colors, Names, Palette};
use crate::reduce::symmetry::{NO_IMAGE, Swap, classes_of, exchange};
use crate::system::local::LocalSteps;
use dedalus::mutation::is_planted;
use dedalus::program::{LocatedFact, NodeId, RelationId, Value};
use rustc_hash::FxHashMap;
use search::sorting::InsertAll;
use search::system::{Choice, Stop, System as _};
use std::collections::{BTreeMap, BTreeSet};

/// The swaps of a program, and their effects on parts of states, stored for reuse.
#[derive(Debug, Clone)]
pub struct Symmetric {
    swaps: Vec<Remembered>,
    palette: Palette,
    parts: Vec<Part>,
    /// See [`Counting::recurring`].
    recurring: BTreeSet<Option<RelationId>>,
    /// Whether transitions with a renaming count as parts of fair components, which is wrong.
    is_careless: bool,
    /// By index in a state and word.
    colors: Vec<Vec<Option<Colors>>>,
    /// Buffers for reuse.
    sums: Vec<u64>,
    spare: [Vec<u32>; 2],
}

/// A swap of two neighbors in a class.
#[derive(Debug, Clone)]
struct Remembered {
    swap: Swap,
    /// The indices of the two values.
    indices: [u32; 2],
    nodes: Vec<u32>,
    /// The images of the facts of a grounded program.
    facts: FxHashMap<u32, u32>,
    /// By index in a state and word.
    images: Vec<Vec<u32>>,
}

const UNKNOWN: u32 = u32::MAX;

impl Symmetric {
    /// Finds the symmetries of a system that also preserve the results about eager and pumped messages. Returns `None` if
    /// there are none.
    pub(super) fn new(system: &Asynchronous<'_>, counting: &Counting, mutation: Option<Mutation>) -> Option<Self> {
        let (Asynchronous { program, steps, reduced, .. }, parts) = (system, system.parts());
        // An ordered channel keeps its eager messages apart, and they are not renamed.
        if system.is_ordered() && reduced.has_eager_messages() {
            return None;
        }
        let (mut palette, mut swaps) = (Palette::default(), Vec::new());
        for (number, class) in (0..).zip(classes_of(program, steps.ground().map(|ground| ground.engine()), mutation)) {
            let start = palette.0.len() as u32;
            palette.0.extend((start..).zip(class.values).map(|(index, value)| (value, (index, number))));
            for swap in class.swaps {
                let keeps_pumped = counting.pumped.iter().all(|sent| counting.pumped.contains(&swap.sent(sent)));
                if let Some(facts) = ground_images(&swap, steps, reduced).filter(|_| keeps_pumped) {
                    let indices = [swap.values.0, swap.values.1].map(|value| palette.0[&value].0);
                    let nodes = swap.nodes.iter().map(|node| node.0).collect();
                    swaps.push(Remembered { swap, indices, nodes, facts, images: vec![Vec::new(); parts.len()] });
                }
            }
        }
        let timers = program.environment.timers.iter().map(|&timer| Some(timer));
        (!swaps.is_empty()).then(|| Symmetric {
            swaps,
            palette,
            recurring: counting.recurring.iter().copied().chain(timers).insert_all(),
            is_careless: is_planted(mutation, Mutation::Folded),
            colors: vec![Vec::new(); parts.len()],
            parts,
            sums: Vec::new(),
            spare: Default::default(),
        })
    }

    /// The swaps that generate all symmetries.
    pub fn swaps(&self) -> impl Iterator<Item = &Swap> {
        self.swaps.iter().map(|remembered| &remembered.swap)
    }

    /// Replaces a state by the representative of its renamings. Appends the swaps to `applied`, in order.
    fn represent(&mut self, system: &mut Asynchronous<'_>, state: &mut Vec<u32>, applied: &mut Vec<u32>) {
        self.sums.clear();
        self.sums.resize(self.palette.0.len(), 0);
        for ((&word, known), &part) in state.iter().zip(&mut self.colors).zip(&self.parts) {
            known.resize(known.len().max(word as usize + 1), None);
            let weight = if matches!(part, Part::Local(_)) { 257 } else { 1 };
            for &(index, color) in
                &**known[word as usize].get_or_insert_with(|| self.palette.colors(system, part, word))
            {
                self.sums[index as usize] = self.sums[index as usize].wrapping_add(color.wrapping_mul(weight));
            }
        }
        let mut moved = true;
        while std::mem::take(&mut moved) {
            for (at, remembered) in (0..).zip(&mut self.swaps) {
                let [one, other] = remembered.indices.map(|index| index as usize);
                if self.sums[one] > self.sums[other] {
                    self.sums.swap(one, other);
                    self.spare[0].resize(state.len(), 0);
                    remembered.apply(system, &self.parts, state, &mut self.spare[0]);
                    std::mem::swap(state, &mut self.spare[0]);
                    applied.push(at);
                    moved = true;
                }
            }
        }
    }
}

/// Returns the images of the facts of a grounded program. Returns `None` if the swap does not preserve its reductions.
fn ground_images(swap: &Swap, steps: &LocalSteps, reduced: &Reduced) -> Option<FxHashMap<u32, u32>> {
    let mut facts = FxHashMap::default();
    let Some(ground) = steps.ground() else { return Some(facts) };
    for (node, atoms) in (0u32..).zip(&swap.atoms) {
        let (to, pairs) = (swap.nodes[node as usize].0, (0u32..).zip(atoms).filter(|(_, at)| **at != NO_IMAGE));
        facts.extend(pairs.map(|(atom, &at)| (ground.fact_of(node, atom), ground.fact_of(to, at))));
    }
    reduced.is_kept_by(swap, &facts).then_some(facts)
}

impl Asynchronous<'_> {
    /// The symmetries of the program, or `None` if there are none.
    pub fn symmetric(&self) -> Option<&Symmetric> {
        self.symmetric.as_deref()
    }

    /// Iterates over the relations that a choice delivers. If there is none, the only item is `None`.
    pub fn delivered_relations(&self, choice: Choice) -> impl Iterator<Item = Option<RelationId>> {
        let facts = self.traffic.inbox(choice.inbox);
        let relations = facts.iter().map(|&fact| Some(self.steps.fact(FactId(fact)).relation));
        relations.chain(facts.is_empty().then_some(None))
    }

    fn may_rename(&self, choice: Choice) -> bool {
        let is_new = |recurring: &BTreeSet<_>| self.delivered_relations(choice).any(|one| !recurring.contains(&one));
        self.symmetric().is_some_and(|Symmetric { recurring, .. }| recurring.is_empty() || is_new(recurring))
    }

    /// See [`search::system::System::represent`]. Calls `applied` with the swaps, in order.
    pub(super) fn rename<T>(
        &mut self,
        (state, choice): (&[u32], Choice),
        next: &mut Vec<u32>,
        applied: impl FnOnce(&[u32]) -> T,
    ) -> T {
        let may_rename = self.may_rename(choice) && next != state;
        let Some(mut symmetric) = self.symmetric.take_if(|_| may_rename) else { return applied(&[]) };
        let mut swaps = std::mem::take(&mut symmetric.spare[1]);
        swaps.clear();
        symmetric.represent(self, next, &mut swaps);
        // A transition from a state to itself would pass for a step that changes nothing. A swap is its own inverse.
        if next == state && !symmetric.is_careless {
            for at in swaps.drain(..).rev() {
                symmetric.swaps[at as usize].apply(self, &symmetric.parts, &next.clone(), next);
            }
        }
        let result = applied(&swaps);
        symmetric.spare[1] = swaps;
        self.symmetric = Some(symmetric);
        result
    }

    /// Whether the search renames the state after a step.
    ///
    /// # Errors
    /// Returns an error if the local step fails.
    pub fn is_renaming(&mut self, state: &[u32], choice: Choice) -> Result<bool, Stop> {
        if !self.may_rename(choice) || self.symmetric().is_some_and(|symmetric| symmetric.is_careless) {
            return Ok(false);
        }
        let mut next = Vec::new();
        self.step(state, choice, &mut next)?;
        Ok(self.represent(state, choice, &mut next))
    }

    /// Returns, for each step of a path of the search, the renaming that makes it a step of a run of the program. `state`
    /// returns the words of a state. The run leads to the last state, or to its image under the swap with the index `last`.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn renamings<'g>(
        &mut self,
        path: &[(u32, Choice)],
        state: impl Fn(u32) -> &'g [u32],
        last: Option<usize>,
    ) -> Result<Vec<BTreeMap<Value, Value>>, Stop> {
        let swaps: Vec<_> = self.symmetric().iter().flat_map(|all| all.swaps()).map(|swap| swap.values).collect();
        let values = swaps.iter().flat_map(|&(one, other)| [one, other]);
        let images = values.map(|value| (value, last.map_or(value, |at| exchange(swaps[at], value)))).insert_all();
        let (mut names, mut renamings, mut next) = (Names { program: self.program, images }, Vec::new(), Vec::new());
        for &(at, choice) in path.iter().rev() {
            let applied = match self.may_rename(choice).then(|| self.step(state(at), choice, &mut next)) {
                Some(Ok(_)) => self.rename((state(at), choice), &mut next, <[u32]>::to_vec),
                Some(Err(limit @ Stop::Bound(_))) => return Err(limit),
                // Only the last step can fail.
                Some(Err(Stop::RuntimeError { .. })) | None => Vec::new(),
            };
            let image = |value| applied.iter().fold(value, |value, &at| exchange(swaps[at as usize], value));
            names.images = names.images.keys().map(|&value| (value, names.value(image(value)))).insert_all();
            renamings.push(names.images.clone());
        }
        renamings.reverse();
        Ok(renamings)
    }
}

impl Swap {
    /// Returns the image of a message with its sender.
    pub fn sent(&self, (sender, message): &(Option<NodeId>, LocatedFact)) -> (Option<NodeId>, LocatedFact) {
        (sender.map(|node| self.nodes[node.0 as usize]), self.located(message))
    }
}

impl Remembered {
    /// Writes the image of `state` into `next`.
    fn apply(&mut self, system: &mut Asynchronous<'_>, parts: &[Part], state: &[u32], next: &mut [u32]) {
        for (at, (&word, &part)) in state.iter().zip(parts).enumerate() {
            if self.images[at].get(word as usize).is_none_or(|&image| image == UNKNOWN) {
                let image = self.image(system, part, word);
                let known = &mut self.images[at];
                known.resize(known.len().max(word as usize + 1), UNKNOWN);
                known[word as usize] = image;
            }
            next[part.moved(at, &self.nodes)] = self.images[at][word as usize];
        }
    }

    fn image(&self, system: &mut Asynchronous<'_>, part: Part, word: u32) -> u32 {
        match (part, system.steps.ground()) {
            (Part::Buffer(_), _) if word == OVERFLOW && system.is_ordered() => word,
            (Part::Buffer(_), Some(_)) => system.traffic.renamed(word, &self.nodes, |fact| self.facts[&fact]),
            (Part::Local(node), Some(ground)) => {
                let (carried, mut packed) = (ground.engine().carried_atoms(NodeId(node)), Vec::new());
                ground.pack(node, word, &mut packed);
                let bits = packed.split_off(packed.len() - carried.div_ceil(32));
                let from = packed.len();
                packed.resize(from + bits.len(), 0);
                for (at, &image) in self.swap.atoms[node as usize][..carried].iter().enumerate() {
                    if bits[at / 32] >> (at % 32) & 1 == 1 {
                        packed[from + image as usize / 32] |= 1 << (image % 32);
                    }
                }
                system.steps.grounded().unpack(self.nodes[node as usize], &packed)
            }
            _ => system.renamed(part, word, &self.nodes, &|fact| self.swap.fact(fact)),
        }
    }
}
