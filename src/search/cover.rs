//! Searches a monotone system for the goals that its states can violate, without storing
//! transitions.
//!
//! A state *covers* another if it can take all its steps, and they lead to states that cover their
//! targets and violate at least the same goals. For example, it has the same local states and more
//! messages in flight.
//!
//! **Covered states are skipped.** When the search ends, each state that it has met is covered by
//! an expanded state. So the successors of expanded states are covered too, and by induction so is
//! every reachable state. Nothing is ever removed because its ancestor is covered, which is the
//! mistake in the minimal coverability graph that Geeraerts, Raskin and Van Begin describe (2007).
//!
//! **Loops are accelerated** (Karp and Miller, *Parallel program schemata*, 1969). If a new state
//! covers one of its ancestors, the path between them can repeat forever. The system then replaces
//! the counts that have grown by ω. The new state is the limit of reachable states, so it violates
//! nothing that they do not. By Dickson's lemma, the search ends if the system has finitely many
//! classes of states.
//!
//! **States can be joined** if a system allows it. A new state is then replaced by one that also
//! covers a stored state, which may add runs but loses none.
//!
//! **Rounds.** A round expands the next states, and then offers all their successors to a
//! [`Store`]. States of different classes do not affect each other, so threads or processes can
//! each store some classes. All that changes the system happens on one thread, in the order of the
//! states. So the result is the same for any number of threads and processes.

mod index;
mod order;
mod store;

pub use order::{Digest, Order, Word};
pub use store::{Added, Address, Fetched, Offer, Shards, Store};

use crate::system::Stop;
use crate::words::{growth_of, number};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// A transition system with an order of its states. A state is a slice of words, and all have the
/// same length.
///
/// A state covers another if each of its [`Word`]s does.
pub trait Monotone: Sync {
    /// Writes the successors of a state and the goals that it violates into `expansion`. It must be
    /// empty, or be what [`Self::try_expand`] has left.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    fn expand(&mut self, state: &[u32], expansion: &mut Expansion) -> Result<(), Stop>;

    /// Like [`Self::expand`], as far as that does not change the system. Returns whether the
    /// expansion is complete.
    fn try_expand(&self, state: &[u32], expansion: &mut Expansion) -> bool;

    /// Returns how each word of a state is compared.
    fn words(&self) -> Vec<Word>;

    /// Returns the multiset that a word of a kind stands for: its members in ascending order, each
    /// with its count.
    fn multiset(&self, kind: u32, word: u32) -> Vec<[u32; 2]>;

    /// Replaces `later`, which covers its ancestor `earlier`, by the limit of repeating the path
    /// between them. Returns whether that is another state.
    fn accelerate(&mut self, _earlier: &[u32], _later: &mut [u32]) -> bool {
        false
    }

    /// Makes `new` cover `stored` too. The two differ only in words that are [`Word::Joined`] or
    /// ignored.
    fn join(&mut self, _stored: &[u32], _new: &mut [u32]) {}

    /// States with a lower number are expanded first, and those with the same number in the order
    /// of their discovery.
    fn priority(&self, _state: &[u32]) -> u32 {
        0
    }

    /// The number of bytes that the system's own tables may allocate at their next growth.
    fn growth(&self) -> usize;
}

/// What follows from one state.
#[derive(Debug, Clone, Default)]
pub struct Expansion {
    /// The words of the successors, one after another.
    pub successors: Vec<u32>,
    /// The goals that the state violates.
    pub violated: Vec<u32>,
    /// What the system wants to find in [`Cover::notes`] about the state.
    pub notes: Vec<Vec<u32>>,
}

impl Expansion {
    /// Empties all lists.
    pub fn clear(&mut self) {
        self.successors.clear();
        self.violated.clear();
        self.notes.clear();
    }
}

/// How the search has reached a state.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Arrival {
    /// The state from which it was discovered.
    pub parent: u32,
    /// Its index among the successors of that state.
    pub successor: u32,
}

/// The number of states that a thread expands at a time.
const SHARE: usize = 1 << 5;

/// The maximum number of states in a round, and about the maximum number of their successors.
const MAX_ROUND: usize = 1 << 12;
const MAX_SUCCESSORS: usize = 1 << 15;

/// A successor of a state often covers one of the next states, which then need not be expanded. So
/// neighbors get different rounds.
const STRIDE: usize = 16;

/// Once rounds may have this many states, keeping all threads busy matters more, so a short queue
/// gets a shorter stride.
const MIN_SHARED_ROUND: usize = 1 << 8;

/// The expansion of a state of a round, and the digests of its first successors.
#[derive(Debug, Default)]
struct Prepared {
    is_complete: bool,
    expansion: Expansion,
    digests: Vec<Digest>,
}

/// The states that wait to be offered to the store, in their order.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Candidates {
    words: Vec<u32>,
    digests: Vec<Digest>,
    arrivals: Vec<Arrival>,
    /// The loops of those that were accelerated, by their indices.
    loops: BTreeMap<usize, Vec<u32>>,
    /// The number of those that were offered.
    offered: usize,
}

/// A search, without the words of its states. After a pause or a limit, it goes on as if it had
/// never stopped.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Cover {
    order: Order,
    states: Vec<(Arrival, Address)>,
    /// For each accelerated state, the ancestors at which its loops start, in the order of the
    /// accelerations.
    loops: FxHashMap<u32, Vec<u32>>,
    candidates: Candidates,
    /// The states that wait to be expanded, by priority.
    queues: BTreeMap<u32, VecDeque<u32>>,
    /// The states of the current rounds. This one takes one in `stride`, from the offset `phase`
    /// on.
    block: Vec<u32>,
    stride: usize,
    phase: usize,
    /// The number of states in the queues and in the block.
    waiting: usize,
    /// The notes of expansions, each with its state. The caller may take them.
    pub notes: Vec<(u32, Vec<u32>)>,
    /// The accelerated states that wait. They go first, because they cover many others.
    urgent: Vec<u32>,
    /// For each violated goal, the first state that violates it.
    pub violations: BTreeMap<u32, u32>,
    /// The number of expanded states.
    pub expanded: usize,
    /// The number of their successors.
    pub transitions: usize,
    /// Buffers for reuse.
    #[serde(skip)]
    prepared: Vec<Prepared>,
}

impl Cover {
    /// Starts a search of `system` from the state with these words. Its store must be empty.
    pub fn new(system: &dyn Monotone, initial: Vec<u32>) -> Self {
        let mut cover =
            Cover { order: Order::new(system.words()), stride: STRIDE, ..Cover::default() };
        cover.add_candidate(system, &initial, Arrival::default());
        cover
    }

    fn add_candidate(&mut self, system: &dyn Monotone, state: &[u32], arrival: Arrival) {
        self.candidates.words.extend_from_slice(state);
        self.candidates.digests.push(self.order.learn(system, state));
        self.candidates.arrivals.push(arrival);
    }

    fn enqueue(&mut self, state: u32, priority: u32) {
        self.queues.entry(priority).or_default().push_back(state);
        self.waiting += 1;
    }

    /// Queues expanded states again, because the system now has more successors for them.
    pub fn expand_again(&mut self, states: &[u32]) {
        for &state in states.iter() {
            self.enqueue(state, 0);
        }
    }

    /// The number of stored states. It includes those that were covered later.
    pub fn states(&self) -> usize {
        self.states.len()
    }

    /// The number of stored states that are still queued.
    pub fn frontier(&self) -> usize {
        self.waiting
    }

    /// Whether the search has begun, and no limit has ended the latest round.
    pub fn is_between_rounds(&self) -> bool {
        self.candidates.arrivals.is_empty()
    }

    /// Whether each reachable state is covered by an expanded one.
    pub fn is_complete(&self) -> bool {
        self.frontier() == 0 && self.is_between_rounds()
    }

    /// How the search has reached a state other than the initial state 0.
    pub fn arrival(&self, state: u32) -> Arrival {
        self.states[state as usize].0
    }

    /// Iterates over a state and its ancestors, back to the initial state.
    pub fn path(&self, state: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(Some(state), |&state| (state > 0).then(|| self.arrival(state).parent))
    }

    /// The ancestors with which a state was accelerated, in this order.
    pub fn loops(&self, state: u32) -> &[u32] {
        self.loops.get(&state).map_or(&[], Vec::as_slice)
    }

    /// Returns the words of states, one after another.
    ///
    /// # Errors
    /// Returns an error if the store cannot be reached.
    pub fn fetch(&self, store: &mut dyn Store, states: &[u32]) -> Result<Fetched, Bound> {
        store.fetch(
            &self.order,
            &states.iter().map(|&state| self.states[state as usize].1).collect::<Vec<_>>(),
        )
    }

    /// Expands some of the next states in one round. Rounds grow with the search.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn advance(
        &mut self,
        system: &mut dyn Monotone,
        store: &mut dyn Store,
        budget: &Budget,
    ) -> Result<(), Stop> {
        budget.check_growth(system.growth() + growth_of(&self.states) + self.order.growth())?;
        if self.is_between_rounds() {
            let fitting = MAX_SUCCESSORS * (self.expanded + 1) / (self.transitions + 1);
            let size = (self.states() / 128).min(fitting).clamp(1, MAX_ROUND);
            if self.urgent.is_empty() {
                if self.block.is_empty()
                    && let Some(mut queue) = self.queues.first_entry()
                {
                    let count = queue.get().len().min(STRIDE * size);
                    self.block.extend(queue.get_mut().drain(..count));
                    self.stride =
                        if size < MIN_SHARED_ROUND { STRIDE } else { count.div_ceil(size) };
                    if queue.get().is_empty() {
                        queue.remove();
                    }
                }
                let round = self.block.iter().copied().skip(self.phase).step_by(self.stride);
                let states: Vec<u32> =
                    round.filter(|state| !self.loops.contains_key(state)).collect();
                self.expand(system, store, &states, budget)?;
                self.phase += 1;
                if self.phase >= self.stride.min(self.block.len()) {
                    self.waiting -= self.block.drain(..).len();
                    self.phase = 0;
                }
            } else {
                let states = self.urgent[..size.min(self.urgent.len())].to_vec();
                self.expand(system, store, &states, budget)?;
                self.urgent.drain(..states.len());
            }
        }
        while self.candidates.offered < self.candidates.arrivals.len() {
            self.offer(system, store, budget)?;
        }
        let Candidates { words, digests, arrivals, loops, offered } = &mut self.candidates;
        words.clear();
        digests.clear();
        arrivals.clear();
        *offered = 0;
        loops.clear();
        Ok(())
    }

    /// Makes candidates of the successors of the states that nothing covers. After an error, there
    /// are no candidates.
    fn expand(
        &mut self,
        system: &mut dyn Monotone,
        store: &mut dyn Store,
        states: &[u32],
        budget: &Budget,
    ) -> Result<(), Stop> {
        let Fetched { words, is_covered } = self.fetch(store, states)?;
        let width = self.order.width();
        let waiting = states.iter().copied().zip(words.chunks_exact(width)).zip(is_covered);
        let waiting: Vec<(u32, &[u32])> =
            waiting.filter(|(_, is_covered)| !is_covered).map(|found| found.0).collect();
        self.prepared.resize_with(self.prepared.len().max(waiting.len()), Prepared::default);
        let prepared = &mut self.prepared[..waiting.len()];
        let order = &self.order;
        let reader = &*system;
        let mut shares: Vec<_> = prepared.chunks_mut(SHARE).zip(waiting.chunks(SHARE)).collect();
        budget.threads.share(&mut shares, |_, (prepared, states)| {
            for (Prepared { is_complete, expansion, digests }, (_, state)) in
                prepared.iter_mut().zip(*states)
            {
                expansion.clear();
                digests.clear();
                *is_complete = reader.try_expand(state, expansion);
                digests.extend(
                    expansion.successors.chunks_exact(width).map_while(|next| order.digest(next)),
                );
            }
        });
        let mut transitions = self.transitions;
        for (Prepared { is_complete, expansion, digests }, &(state, words)) in
            prepared.iter_mut().zip(&waiting)
        {
            if !*is_complete {
                system.expand(words, expansion)?;
            }
            let unknown = expansion.successors.chunks_exact(width).skip(digests.len());
            digests.extend(unknown.map(|next| self.order.learn(system, next)));
            for &goal in &expansion.violated {
                self.violations.entry(goal).or_insert(state);
            }
            transitions += digests.len();
            if transitions > budget.max_transitions {
                return Err(Bound::Transitions.into());
            }
        }
        for (Prepared { expansion, digests, .. }, &(parent, _)) in prepared.iter_mut().zip(&waiting)
        {
            self.notes.extend(expansion.notes.drain(..).map(|note| (parent, note)));
            self.candidates.words.extend_from_slice(&expansion.successors);
            self.candidates.digests.extend_from_slice(digests);
            self.candidates
                .arrivals
                .extend((0..number(digests.len())).map(|successor| Arrival { parent, successor }));
        }
        self.expanded += waiting.len();
        self.transitions = transitions;
        Ok(())
    }

    /// Offers as many candidates to the store as the limit on states allows.
    fn offer(
        &mut self,
        system: &mut dyn Monotone,
        store: &mut dyn Store,
        budget: &Budget,
    ) -> Result<(), Bound> {
        let start = self.candidates.offered;
        let width = self.order.width();
        let known = number(self.states());
        let room = budget.max_states.saturating_sub(self.states());
        let end = self.candidates.arrivals.len().min(start.saturating_add(if room == 0 {
            usize::MAX
        } else {
            room
        }));
        let words = &self.candidates.words[start * width..end * width];
        let digests = &self.candidates.digests[start..end];
        let offer =
            Offer { words: words.into(), digests: digests.into(), known, may_add: room > 0 };
        let added = store.offer(&self.order, &offer, budget)?;
        self.candidates.offered = end;
        // Each new state with the ancestors that may be in its class.
        let mut repeating: Vec<(usize, Vec<u32>)> = Vec::new();
        let (joinable, added): (Vec<Added>, Vec<Added>) =
            added.into_iter().partition(|added| added.is_joinable);
        for Added { index, address, first, .. } in added {
            let index = start + index as usize;
            let new = number(self.states());
            let arrival = self.candidates.arrivals[index];
            self.states.push((arrival, address));
            self.enqueue(new, system.priority(&self.candidates.words[index * width..][..width]));
            if let Some(loops) = self.candidates.loops.remove(&index) {
                self.loops.insert(new, loops);
                self.urgent.push(new);
                continue;
            }
            let ancestors = self.path(new).skip(1).take_while(|&ancestor| ancestor >= first);
            let alike: Vec<u32> = ancestors
                .filter(|&other| self.states[other as usize].1.class == address.class)
                .collect();
            repeating.extend((!alike.is_empty()).then_some((index, alike)));
        }
        if !joinable.is_empty() {
            let stored = store.fetch(
                &self.order,
                &joinable.iter().map(|found| found.address).collect::<Vec<_>>(),
            )?;
            for (found, stored) in joinable.iter().zip(stored.words.chunks_exact(width)) {
                let index = start + found.index as usize;
                let mut state = self.candidates.words[index * width..][..width].to_vec();
                system.join(stored, &mut state);
                self.add_candidate(system, &state, self.candidates.arrivals[index]);
            }
        }
        if repeating.is_empty() { Ok(()) } else { self.accelerate(system, store, &repeating) }
    }

    /// Adds a further candidate for each one that covers some of its ancestors.
    fn accelerate(
        &mut self,
        system: &mut dyn Monotone,
        store: &mut dyn Store,
        repeating: &[(usize, Vec<u32>)],
    ) -> Result<(), Bound> {
        let ancestors: Vec<u32> =
            repeating.iter().flat_map(|(_, ancestors)| ancestors).copied().collect();
        let Fetched { words, .. } = self.fetch(store, &ancestors)?;
        let width = self.order.width();
        let mut earlier = words.chunks_exact(width);
        for (index, ancestors) in repeating {
            let mut state = self.candidates.words[index * width..][..width].to_vec();
            let mut loops = Vec::new();
            for (&start, words) in ancestors.iter().zip(&mut earlier) {
                if self.order.covers(&state, words) && system.accelerate(words, &mut state) {
                    self.order.learn(system, &state);
                    loops.push(start);
                }
            }
            if !loops.is_empty() {
                self.candidates.loops.insert(self.candidates.arrivals.len(), loops);
                self.add_candidate(system, &state, self.candidates.arrivals[*index]);
            }
        }
        Ok(())
    }
}
