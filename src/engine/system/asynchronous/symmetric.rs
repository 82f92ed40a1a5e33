//! Explores one state for all states that are renamings of each other.
//!
//! [`crate::reduce::symmetry`] finds permutations of values that map the transition system onto itself. If a step
//! leads to a state s, the search continues from π(s), where π is a product of such permutations.
//!
//! So a path q₀ –c₀→ q₁ … of the search stands for runs of the program. Let π₀ be the permutation that was applied
//! after c₀, and let σ₁ be any permutation of this kind. Then, from the state σ₁π₀(q₀), the choice σ₁π₀(c₀) leads to
//! σ₁(q₁). This is true for every choice of π. That choice only affects how many states are left.
//!
//! **How π is chosen.** Each value of a class has a *column*: what the state says about it, without the value itself
//! and without other values of classes. A column is represented by a hash. It is the sum of what the local states,
//! buffers and snapshots say about the value. Neighbors in a class are swapped until their hashes are in order. If
//! each fact mentions at most one value of a class, all renamings of a state become the same state, unless two hashes
//! collide. If a fact mentions more, some renamings remain separate states.

use super::Asynchronous;
use super::reduced::Reduced;
use crate::network::traffic::Traffic;
use crate::reduce::Mutation;
use crate::reduce::symmetry::{NO_IMAGE, Swap, classes, exchange};
use crate::system::local::LocalSteps;
use dedalus::program::{Fact, LocatedFact, Program, Value};
use rustc_hash::{FxHashMap, FxHasher};
use search::system::{Choice, Stop, System as _};
use std::hash::{Hash, Hasher};

/// The swaps of a program, and their effects on parts of states, stored for reuse.
#[derive(Debug, Clone)]
pub struct Symmetric {
    swaps: Vec<Remembered>,
    /// For each value of a class, the number of the class, and the value's number among all values of classes.
    things: FxHashMap<Value, (u32, u32)>,
    /// The number of values in all classes.
    count: usize,
    nodes: Vec<Value>,
    /// What parts of states say about values, by kind of part and node, and then by the number of the part.
    said: [Vec<Vec<Option<Said>>>; 3],
    columns: Vec<u64>,
    next: Vec<u32>,
}

/// The numbers of values, and a hash of what is said about each.
type Said = Box<[(u32, u64)]>;

/// A swap of two neighbors in a class.
#[derive(Debug, Clone)]
struct Remembered {
    swap: Swap,
    /// The numbers of the two values.
    things: (u32, u32),
    facts: FxHashMap<u32, u32>,
    /// The images of parts of states, by kind of part and node, and then by the number of the part.
    images: [Vec<Vec<u32>>; 3],
}

const LOCAL: usize = 0;
const BUFFER: usize = 1;
const SNAPSHOT: usize = 2;
const UNKNOWN: u32 = u32::MAX;

impl Symmetric {
    /// Finds the symmetries of a program that also preserve the results about eager messages. Returns `None` if there
    /// are none.
    pub fn new(program: &Program, steps: &LocalSteps, reduced: &Reduced, mutation: Option<Mutation>) -> Option<Self> {
        let ground = steps.ground()?;
        let nodes = program.nodes.len();
        let table = || vec![Vec::new(); nodes];
        let mut things = FxHashMap::default();
        let mut swaps = Vec::new();
        for (number, class) in (0u32..).zip(classes(program, ground.engine(), mutation)) {
            let mut numbers = FxHashMap::default();
            for value in class.values {
                let thing = things.len() as u32;
                things.insert(value, (number, thing));
                numbers.insert(value, thing);
            }
            for swap in class.swaps {
                let mut facts = FxHashMap::default();
                for (node, atoms) in (0u32..).zip(&swap.atoms) {
                    let to = swap.nodes[node as usize].0;
                    let pairs = (0u32..).zip(atoms).filter(|(_, at)| **at != NO_IMAGE);
                    facts.extend(pairs.map(|(atom, &at)| (ground.fact_of(node, atom), ground.fact_of(to, at))));
                }
                if reduced.is_kept_by(&swap, &facts) {
                    let things = (numbers[&swap.values.0], numbers[&swap.values.1]);
                    swaps.push(Remembered { swap, things, facts, images: [table(), table(), table()] });
                }
            }
        }
        let said = || vec![Vec::new(); nodes];
        (!swaps.is_empty()).then(|| Symmetric {
            swaps,
            count: things.len(),
            things,
            nodes: program.nodes.clone(),
            said: [said(), said(), said()],
            columns: Vec::new(),
            next: Vec::new(),
        })
    }

    /// The swaps that generate all symmetries.
    pub fn swaps(&self) -> impl Iterator<Item = &Swap> {
        self.swaps.iter().map(|remembered| &remembered.swap)
    }

    /// Replaces a state by the representative of its renamings. Calls `applied` with each swap, in order.
    pub fn represent(
        &mut self,
        steps: &mut LocalSteps,
        traffic: &mut Traffic,
        state: &mut Vec<u32>,
        mut applied: impl FnMut(usize),
    ) {
        let nodes = self.nodes.len();
        let mut columns = std::mem::take(&mut self.columns);
        columns.clear();
        columns.resize(self.count, 0);
        for node in 0..nodes {
            self.add(steps, traffic, (LOCAL, node, state[2 * node]), &mut columns);
            self.add(steps, traffic, (BUFFER, node, state[2 * node + 1]), &mut columns);
            if let Some(snapshot) = state.get(2 * nodes + node).and_then(|seen| seen.checked_sub(1)) {
                self.add(steps, traffic, (SNAPSHOT, node, snapshot), &mut columns);
            }
        }
        let mut moved = true;
        while std::mem::take(&mut moved) {
            for at in 0..self.swaps.len() {
                let (one, other) = self.swaps[at].things;
                if columns[one as usize] > columns[other as usize] {
                    columns.swap(one as usize, other as usize);
                    self.swap(at, steps, traffic, state);
                    applied(at);
                    moved = true;
                }
            }
        }
        self.columns = columns;
    }

    fn add(&mut self, steps: &LocalSteps, traffic: &Traffic, part: (usize, usize, u32), columns: &mut [u64]) {
        let (kind, node, number) = part;
        let known = &self.said[kind][node];
        if known.get(number as usize).is_none_or(Option::is_none) {
            let said = self.said_by(steps, traffic, part);
            let known = &mut self.said[kind][node];
            if known.len() <= number as usize {
                known.resize(number as usize + 1, None);
            }
            known[number as usize] = Some(said);
        }
        for &(thing, what) in self.said[kind][node][number as usize].iter().flatten() {
            columns[thing as usize] = columns[thing as usize].wrapping_add(what);
        }
    }

    /// Returns what a part of a state says about values.
    fn said_by(&self, steps: &LocalSteps, traffic: &Traffic, (kind, node, number): (usize, usize, u32)) -> Said {
        let mut said = Vec::new();
        let place = self.nodes[node];
        match kind {
            LOCAL => {
                let Some(ground) = steps.ground() else { return said.into() };
                let mut carried = Vec::new();
                let clock = ground.carried(node as u32, number, &mut carried);
                if let Some(&(_, thing)) = self.things.get(&place) {
                    said.push((thing, hashed(&(LOCAL, clock))));
                }
                for (at, &word) in (0u32..).zip(&carried) {
                    let mut word = word;
                    while word != 0 {
                        let atom = at * 64 + word.trailing_zeros();
                        let fact = &ground.engine().atoms(dedalus::program::NodeId(node as u32))[atom as usize];
                        self.say(kind, place, fact, 1, &mut said);
                        word &= word - 1;
                    }
                }
            }
            BUFFER => traffic.messages(number, node as u32, |_, fact, copies| {
                self.say(kind, place, steps.fact(crate::eval::store::FactId(fact)), copies, &mut said);
            }),
            _ => steps.snapshot(number).iter().for_each(|&fact| {
                self.say(kind, place, steps.fact(crate::eval::store::FactId(fact)), 1, &mut said);
            }),
        }
        said.into()
    }

    /// Adds what a fact says about the values that it mentions.
    fn say(&self, kind: usize, place: Value, fact: &Fact, copies: u32, said: &mut Vec<(u32, u64)>) {
        let mentioned = || std::iter::once(place).chain(fact.values.iter().copied());
        for about in mentioned() {
            let Some(&(_, thing)) = self.things.get(&about) else { continue };
            let mut hasher = FxHasher::default();
            (kind, fact.relation, copies).hash(&mut hasher);
            for value in mentioned() {
                match self.things.get(&value) {
                    Some(_) if value == about => 1u8.hash(&mut hasher),
                    Some((class, _)) => (2u8, class).hash(&mut hasher),
                    None => (3u8, value).hash(&mut hasher),
                }
            }
            said.push((thing, hasher.finish()));
        }
    }

    fn swap(&mut self, at: usize, steps: &mut LocalSteps, traffic: &mut Traffic, state: &mut Vec<u32>) {
        let nodes = self.nodes.len();
        let mut next = std::mem::take(&mut self.next);
        next.clone_from(state);
        let remembered = &mut self.swaps[at];
        for node in 0..nodes {
            let to = remembered.swap.nodes[node].0 as usize;
            next[2 * to] = remembered.local(steps, node, state[2 * node]);
            next[2 * to + 1] = remembered.buffer(traffic, node, state[2 * node + 1]);
            if let Some(&seen) = state.get(2 * nodes + node) {
                next[2 * nodes + to] =
                    seen.checked_sub(1).map_or(0, |snapshot| remembered.snapshot(steps, node, snapshot) + 1);
            }
        }
        std::mem::swap(state, &mut next);
        self.next = next;
    }

    /// The identity permutation. A permutation contains the image of each value of a class.
    pub fn identity(&self) -> Vec<Value> {
        let mut values = vec![Value::Int(0); self.count];
        for (&value, &(_, thing)) in sorted(&self.things) {
            values[thing as usize] = value;
        }
        values
    }

    /// Returns the permutation that first applies the swaps `by`, in order, and then the permutation `after`.
    pub fn after(&self, after: &[Value], by: &[usize]) -> Vec<Value> {
        let image = |value| by.iter().fold(value, |value, &at| exchange(self.swaps[at].swap.values, value));
        self.identity().into_iter().map(|value| after[self.things[&image(value)].1 as usize]).collect()
    }

    /// Returns the image of a fact under a permutation.
    ///
    /// # Panics
    /// Panics if the permutation maps the fact's node to a value that is not a node.
    pub fn image(&self, permutation: &[Value], program: &Program, located: &LocatedFact) -> LocatedFact {
        let value = |value: Value| self.things.get(&value).map_or(value, |&(_, thing)| permutation[thing as usize]);
        let node = program.node_of(value(program.node_value(located.node)));
        let values = located.fact.values.iter().map(|&v| value(v)).collect();
        LocatedFact {
            node: node.expect("internal error: a symmetry takes a node to none"),
            fact: Fact { relation: located.fact.relation, values },
        }
    }
}

impl Asynchronous<'_> {
    /// The symmetries of the program, or `None` if there are none.
    pub fn symmetric(&self) -> Option<&Symmetric> {
        self.symmetric.as_ref()
    }

    /// Returns the renamings that turn a path of the search into a run of the program. `path` leads from one
    /// representative to the next. `state` returns the words of a state. The result has one permutation for each step
    /// of the path, and then `last`, which renames the last state.
    ///
    /// # Errors
    /// Returns an error if a local step fails.
    pub fn renamings<'g>(
        &mut self,
        path: &[(u32, Choice)],
        state: impl Fn(u32) -> &'g [u32],
        last: Vec<Value>,
    ) -> Result<Vec<Vec<Value>>, Stop> {
        let mut renamings = vec![last];
        let mut next = Vec::new();
        for &(at, choice) in path.iter().rev() {
            self.step(state(at), choice, &mut next)?;
            if let (Some(symmetric), Some(after)) = (&mut self.symmetric, renamings.last()) {
                let mut by = Vec::new();
                if next != state(at) {
                    symmetric.represent(&mut self.steps, &mut self.traffic, &mut next, |swap| by.push(swap));
                }
                renamings.push(symmetric.after(after, &by));
            }
        }
        renamings.reverse();
        Ok(renamings)
    }
}

fn sorted(things: &FxHashMap<Value, (u32, u32)>) -> Vec<(&Value, &(u32, u32))> {
    let mut list: Vec<_> = things.iter().collect();
    list.sort_unstable();
    list
}

fn hashed(what: &impl Hash) -> u64 {
    let mut hasher = FxHasher::default();
    what.hash(&mut hasher);
    hasher.finish()
}

/// Returns the entry for a part of a state. The table grows if necessary.
fn slot(table: &mut Vec<u32>, number: u32) -> &mut u32 {
    if table.len() <= number as usize {
        table.resize(number as usize + 1, UNKNOWN);
    }
    &mut table[number as usize]
}

impl Remembered {
    fn local(&mut self, steps: &mut LocalSteps, node: usize, local: u32) -> u32 {
        let image = slot(&mut self.images[LOCAL][node], local);
        if *image == UNKNOWN {
            let atoms = &self.swap.atoms[node];
            let carried =
                steps.ground().map_or(0, |ground| ground.engine().carried_atoms(dedalus::program::NodeId(node as u32)));
            let mut packed = Vec::new();
            steps.grounded().pack(node as u32, local, &mut packed);
            let bits = packed.split_off(packed.len() - carried.div_ceil(32));
            let from = packed.len();
            packed.resize(from + bits.len(), 0);
            for (at, &image) in atoms[..carried].iter().enumerate() {
                if bits[at / 32] >> (at % 32) & 1 == 1 {
                    packed[from + image as usize / 32] |= 1 << (image % 32);
                }
            }
            *image = steps.grounded().unpack(self.swap.nodes[node].0, &packed);
        }
        *image
    }

    fn buffer(&mut self, traffic: &mut Traffic, node: usize, buffer: u32) -> u32 {
        let image = slot(&mut self.images[BUFFER][node], buffer);
        if *image == UNKNOWN {
            *image = match traffic {
                Traffic::Any(buffers) => {
                    let mut pairs: Vec<(u32, u32)> =
                        buffers.marked_contents(buffer).map(|(fact, copies)| (self.facts[&fact], copies)).collect();
                    pairs.sort_unstable();
                    let words: Vec<u32> = pairs.into_iter().flat_map(|(fact, copies)| [fact, copies]).collect();
                    buffers.number_of(&words)
                }
                Traffic::Fifo(..) => unreachable!("internal error: states with ordered channels are not renamed"),
            };
        }
        *image
    }

    fn snapshot(&mut self, steps: &mut LocalSteps, node: usize, snapshot: u32) -> u32 {
        let image = slot(&mut self.images[SNAPSHOT][node], snapshot);
        if *image == UNKNOWN {
            let mut facts: Vec<u32> = steps.snapshot(snapshot).iter().map(|fact| self.facts[fact]).collect();
            facts.sort_unstable();
            *image = steps.snapshot_of(&facts);
        }
        *image
    }
}
