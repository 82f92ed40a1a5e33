//! The coverability search: finds the goals that a monotone system can violate, without storing
//! transitions. It is the forward algorithm of Karp and Miller (*Parallel program schemata*, 1969,
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>), with subsumption between branches.
//!
//! A state *covers* another if it can take all its steps, and they lead to states that cover their
//! targets and violate at least the same goals. For example, it has the same local states and more
//! messages in flight. A *class* consists of the states that agree on all that must be equal for
//! covering, such as the local states.
//!
//! **Example.** Node `a` sends `ping` to node `b` at every step, and `b` remembers whether it has
//! received one. Write a state as the memory of `b` and the number of pings in flight.
//!
//! 1. From (no, 0), a step of `a` leads to (no, 1). That covers its parent, so the search also adds
//!    (no, ω), where ω means "arbitrarily many".
//! 2. (no, ω) covers (no, 1), which is therefore never expanded.
//! 3. A delivery leads from (no, ω) to (yes, ω). All further successors are covered, so the search
//!    ends, although the system has infinitely many states.
//!
//! **Covered states are skipped.** When the search ends, each state that it has met is covered by
//! an expanded state. So the successors of expanded states are covered too, and by induction so is
//! every reachable state. Nothing is ever removed because its ancestor is covered, which is the
//! mistake in the minimal coverability graph that Geeraerts, Raskin and Van Begin describe (*On the
//! efficient computation of the minimal coverability set for Petri nets*, ATVA 2007).
//!
//! **Loops are accelerated.** If a new state covers one of its ancestors, the path between them can
//! repeat forever. The system then replaces the counts that have grown by ω. The new state is the
//! limit of reachable states, so it violates nothing that they do not. By Dickson's lemma, the
//! search ends if the system has finitely many classes of states.
//!
//! **States can be joined** if a system allows it. A new state is then replaced by one that also
//! covers a stored state, which may add runs but loses none. For example, two states in which `b`
//! can receive only `ping` and only `pong` become one in which it can receive both.
//!
//! **Rounds.** A round expands the next states, and then offers all their successors, the
//! *candidates*, to a [`StateStore`]. States of different classes do not affect each other, so
//! threads or processes can each store some classes. All that changes the system happens on one
//! thread, in the order of the states. So the result is the same for any number of threads and
//! processes.

mod index;
mod order;
mod store;

pub use order::{CoverOrder, StateDigest, WordOrder};
pub use store::{
    AcceptedState, FetchedBatch, OfferedBatch, ShardedStore, StateAddress, StateStore,
};

use crate::system::SearchStop;
use crate::words::{growth_of, number};
use itertools::izip;
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// A transition system with an order of its states. A state is a slice of words, and all have the
/// same length.
///
/// A state covers another if the two words at each position compare as the [`WordOrder`] of that
/// position requires.
pub trait MonotoneSystem: Sync {
    /// Writes the successors of a state and the goals that it violates into `expansion`.
    /// `expansion` must be empty, or be what [`Self::try_expand`] has left.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    fn expand(&mut self, state: &[u32], expansion: &mut Expansion) -> Result<(), SearchStop>;

    /// Does as much of [`Self::expand`] as is possible without changing the system, so that threads
    /// can call it in parallel. Returns whether the expansion is complete.
    fn try_expand(&self, state: &[u32], expansion: &mut Expansion) -> bool;

    /// Returns how each word of a state is compared.
    fn words(&self) -> Vec<WordOrder>;

    /// Returns the multiset of this kind ([`WordOrder`]) that `word` stands for, as pairs
    /// `[member, count]` in ascending order.
    fn multiset(&self, kind: u32, word: u32) -> Vec<[u32; 2]>;

    /// Replaces `later`, which covers its ancestor `earlier`, by the limit of repeating the path
    /// between them. Returns whether `later` has changed.
    fn accelerate(&mut self, _earlier: &[u32], _later: &mut [u32]) -> bool {
        false
    }

    /// Makes `new` cover `stored` too. The two differ only in words that are [`WordOrder::Joined`]
    /// or ignored.
    fn join(&mut self, _stored: &[u32], _new: &mut [u32]) {}

    /// States with a lower number are expanded first, and those with the same number in the order
    /// of their discovery.
    fn priority(&self, _state: &[u32]) -> u32 {
        0
    }

    /// The number of bytes that the system's own tables may allocate at their next growth.
    fn growth(&self) -> usize;
}

/// The result of expanding one state.
#[derive(Debug, Clone, Default)]
pub struct Expansion {
    /// The words of the successors, one after another.
    pub successors: Vec<u32>,
    /// The goals that the state violates.
    pub violated: Vec<u32>,
    /// Annotations of the state, which the search passes on to [`CoverSearch::notes`] without
    /// reading them.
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
pub struct ParentLink {
    /// The state from which it was discovered.
    pub parent: u32,
    /// Its index among the successors of that state.
    pub successor: u32,
}

/// The [`MonotoneSystem::priority`] of the queue that is served first.
const FIRST_PRIORITY: u32 = 0;

/// The number of states that a thread expands at a time.
const CHUNK_SIZE: usize = 1 << 5;

/// A round may expand one state for every so many stored states.
const STORED_PER_EXPANDED: usize = 128;

/// The maximum number of states in a round.
const MAX_ROUND_SIZE: usize = 1 << 12;

/// The approximate maximum number of successors in a round.
const MAX_SUCCESSORS: usize = 1 << 15;

/// The usual number of rounds among which a [`Block`] is divided.
const STRIDE: usize = 16;

/// Once rounds may have this many states, keeping all threads busy matters more than separating
/// neighbors, so a short queue gets a shorter stride.
const MIN_PARALLEL_ROUND_SIZE: usize = 1 << 8;

/// Returns one state from a concatenation of states that have `width` words each.
#[inline]
fn nth_state(words: &[u32], width: usize, index: usize) -> &[u32] {
    &words[index * width..][..width]
}

/// States from the front of a queue, which are expanded in several interleaved rounds.
///
/// A successor of a state often covers a neighbor of that state in the queue, which then need not
/// be expanded. So neighbors get different rounds: with a stride of 16, the first round takes
/// positions 0, 16, 32, …, and the second takes 1, 17, 33, ….
#[derive(Debug, Default, Serialize, Deserialize)]
struct Block {
    states: Vec<u32>,
    stride: usize,
    /// The number of finished rounds, which is also the first position of the next round.
    rounds_done: usize,
}

impl Block {
    fn next_round(&self) -> impl Iterator<Item = u32> {
        self.states.iter().copied().skip(self.rounds_done).step_by(self.stride)
    }

    fn is_done(&self) -> bool {
        self.rounds_done >= self.stride.min(self.states.len())
    }
}

/// The expansion of one state, which any thread can begin, and the calling thread completes.
#[derive(Debug, Default)]
struct ExpansionBuffer {
    /// The result of [`MonotoneSystem::try_expand`].
    is_complete: bool,
    expansion: Expansion,
    /// The digests (summaries for quick comparison) of the successors, up to the first successor
    /// with a multiset that the covering order has not learned yet.
    digests: Vec<StateDigest>,
}

impl ExpansionBuffer {
    /// Does the part of the work that only reads the system and the order.
    fn begin(&mut self, system: &dyn MonotoneSystem, order: &CoverOrder, state: &[u32]) {
        self.expansion.clear();
        self.is_complete = system.try_expand(state, &mut self.expansion);

        let successors = self.expansion.successors.chunks_exact(order.width());
        self.digests.clear();
        self.digests.extend(successors.map_while(|successor| order.digest(successor)));
    }

    /// Adds the successors and digests that [`Self::begin`] could not compute.
    fn complete(
        &mut self,
        system: &mut dyn MonotoneSystem,
        order: &mut CoverOrder,
        state: &[u32],
    ) -> Result<(), SearchStop> {
        if !self.is_complete {
            system.expand(state, &mut self.expansion)?;
        }

        let successors = self.expansion.successors.chunks_exact(order.width());
        for successor in successors.skip(self.digests.len()) {
            self.digests.push(order.learn(system, successor));
        }
        Ok(())
    }
}

/// The states that the current round offers to the store, as parallel arrays.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Candidates {
    words: Vec<u32>,
    digests: Vec<StateDigest>,
    parent_links: Vec<ParentLink>,
    /// For the index of each accelerated candidate, the ancestors at which its loops start.
    loops: BTreeMap<usize, Vec<u32>>,
    /// How many candidates were offered already.
    offered: usize,
}

impl Candidates {
    fn len(&self) -> usize {
        self.parent_links.len()
    }

    fn add_successors(&mut self, parent: u32, buffer: &ExpansionBuffer) {
        self.words.extend_from_slice(&buffer.expansion.successors);
        self.digests.extend_from_slice(&buffer.digests);
        let successors = 0..number(buffer.digests.len());
        self.parent_links.extend(successors.map(|successor| ParentLink { parent, successor }));
    }

    fn clear(&mut self) {
        self.words.clear();
        self.digests.clear();
        self.parent_links.clear();
        self.loops.clear();
        self.offered = 0;
    }
}

/// A newly stored candidate that may cover some of its ancestors.
struct PossibleLoop {
    /// An index into the [`Candidates`].
    candidate: usize,
    /// The ancestors whose class has the same hash, nearest first.
    ancestors: Vec<u32>,
}

/// A candidate that is to be joined with a stored state.
struct PendingJoin {
    /// An index into the [`Candidates`].
    candidate: usize,
    partner: StateAddress,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredState {
    parent_link: ParentLink,
    address: StateAddress,
}

/// A coverability search. It numbers its states in the order in which they are stored, and leaves
/// their words to a [`StateStore`]. After a pause or a limit, it goes on as if it had never
/// stopped.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct CoverSearch {
    order: CoverOrder,
    states: Vec<StoredState>,
    /// For each accelerated state, the ancestors at which its loops start, in the order of the
    /// accelerations.
    loops: FxHashMap<u32, Vec<u32>>,
    candidates: Candidates,
    /// The states that wait to be expanded, by priority.
    queues: BTreeMap<u32, VecDeque<u32>>,
    block: Block,
    /// The number of states in the queues and in the block.
    waiting: usize,
    /// The [`Expansion::notes`] so far, each with its state. The caller may take them.
    pub notes: Vec<(u32, Vec<u32>)>,
    /// The accelerated states that wait to be expanded. They go first, because they cover many
    /// others. They are in the queues too, but are skipped there.
    urgent: Vec<u32>,
    /// For each violated goal, the first state that violates it.
    pub violations: BTreeMap<u32, u32>,
    /// The number of expanded states.
    pub expanded: usize,
    /// The number of their successors.
    pub transitions: usize,
    /// One buffer for each state of a round, kept to avoid allocations.
    #[serde(skip)]
    buffers: Vec<ExpansionBuffer>,
}

impl CoverSearch {
    /// Starts a search of `system` from the state with these words. Its store must be empty.
    pub fn new(system: &dyn MonotoneSystem, initial: Vec<u32>) -> Self {
        let block = Block { stride: STRIDE, ..Block::default() };
        let mut cover =
            CoverSearch { order: CoverOrder::new(system.words()), block, ..CoverSearch::default() };
        cover.add_candidate(system, &initial, ParentLink::default());
        cover
    }

    fn add_candidate(
        &mut self,
        system: &dyn MonotoneSystem,
        state: &[u32],
        parent_link: ParentLink,
    ) {
        self.candidates.words.extend_from_slice(state);
        self.candidates.digests.push(self.order.learn(system, state));
        self.candidates.parent_links.push(parent_link);
    }

    fn candidate_words(&self, index: usize) -> &[u32] {
        nth_state(&self.candidates.words, self.order.width(), index)
    }

    fn address(&self, state: u32) -> StateAddress {
        self.states[state as usize].address
    }

    fn enqueue(&mut self, state: u32, priority: u32) {
        self.queues.entry(priority).or_default().push_back(state);
        self.waiting += 1;
    }

    /// Queues expanded states again, because the system now has more successors for them. This has
    /// no effect on accelerated states, which are expanded only once.
    pub fn expand_again(&mut self, states: &[u32]) {
        for &state in states {
            self.enqueue(state, FIRST_PRIORITY);
        }
    }

    /// Returns the lowest number of a state that waits to be expanded, or that of the next state if
    /// there is none. All earlier states have been expanded or were covered.
    ///
    /// This reads only the front of each queue, so the search must not use [`Self::expand_again`].
    pub fn first_waiting(&self) -> u32 {
        let fronts = self.queues.values().filter_map(VecDeque::front);
        fronts.chain(self.block.states.first()).fold(number(self.states()), |a, &b| a.min(b))
    }

    /// Queues all states from this number on, expanded or not, because the system may now have
    /// other successors for them. The search must be between rounds.
    pub fn expand_again_from(&mut self, first: u32) {
        let first = first.min(self.first_waiting());
        self.queues.clear();
        self.block = Block { stride: STRIDE, ..Block::default() };
        self.urgent.clear();
        self.waiting = 0;
        for state in first..number(self.states()) {
            self.enqueue(state, FIRST_PRIORITY);
            if self.loops.contains_key(&state) {
                self.urgent.push(state);
            }
        }
    }

    /// The number of stored states. It includes those that were covered later.
    pub fn states(&self) -> usize {
        self.states.len()
    }

    /// Returns the number of states that were covered by the time they were dequeued.
    pub fn covered(&self) -> usize {
        (self.states() - self.frontier()).saturating_sub(self.expanded)
    }

    /// The number of stored states that are still queued.
    pub fn frontier(&self) -> usize {
        self.waiting
    }

    /// Whether no candidates are pending. This is false before the initial state is stored, and
    /// after a limit has kept the successors of a round from being stored.
    pub fn is_between_rounds(&self) -> bool {
        self.candidates.parent_links.is_empty()
    }

    /// Whether each reachable state is covered by an expanded one.
    pub fn is_complete(&self) -> bool {
        self.frontier() == 0 && self.is_between_rounds()
    }

    /// How the search has reached a state other than the initial state 0.
    pub fn arrival(&self, state: u32) -> ParentLink {
        self.states[state as usize].parent_link
    }

    /// Iterates over a state and its ancestors, back to the initial state.
    pub fn path(&self, state: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(Some(state), |&state| {
            if state == 0 { None } else { Some(self.arrival(state).parent) }
        })
    }

    /// The ancestors at which the accelerated loops of a state start, in the order of the
    /// accelerations. Empty if the state was not accelerated.
    pub fn loops(&self, state: u32) -> &[u32] {
        self.loops.get(&state).map_or(&[], Vec::as_slice)
    }

    /// Returns the words of states, one after another.
    ///
    /// # Errors
    /// Returns an error if the store cannot be reached.
    pub fn fetch(&self, store: &mut dyn StateStore, states: &[u32]) -> Result<FetchedBatch, Bound> {
        let addresses: Vec<StateAddress> =
            states.iter().map(|&state| self.address(state)).collect();
        store.fetch(&self.order, &addresses)
    }

    /// Runs one round, or finishes the one that a limit has interrupted. Rounds grow with the
    /// search.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn advance(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        budget: &Budget,
    ) -> Result<(), SearchStop> {
        budget.check_growth(system.growth() + growth_of(&self.states) + self.order.growth())?;

        if self.is_between_rounds() {
            if self.urgent.is_empty() {
                self.expand_queued(system, store, budget)?;
            } else {
                self.expand_urgent(system, store, budget)?;
            }
        }

        // An offer can add further candidates, by joins and accelerations.
        while self.candidates.offered < self.candidates.len() {
            self.offer(system, store, budget)?;
        }
        self.candidates.clear();
        Ok(())
    }

    /// How many states the next round should expand.
    fn round_size(&self) -> usize {
        let by_search_size = self.states() / STORED_PER_EXPANDED;
        let by_branching_factor = MAX_SUCCESSORS * (self.expanded + 1) / (self.transitions + 1);
        by_search_size.min(by_branching_factor).clamp(1, MAX_ROUND_SIZE)
    }

    fn expand_urgent(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        budget: &Budget,
    ) -> Result<(), SearchStop> {
        let count = self.round_size().min(self.urgent.len());
        let states = self.urgent[..count].to_vec();
        self.expand(system, store, &states, budget)?;
        // They are removed only now, so that they still wait after an error.
        self.urgent.drain(..count);
        Ok(())
    }

    fn expand_queued(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        budget: &Budget,
    ) -> Result<(), SearchStop> {
        if self.block.states.is_empty() {
            self.refill_block();
        }

        // Accelerated states were already expanded as urgent ones.
        let states: Vec<u32> =
            self.block.next_round().filter(|state| !self.loops.contains_key(state)).collect();
        self.expand(system, store, &states, budget)?;

        self.block.rounds_done += 1;
        if self.block.is_done() {
            self.waiting -= self.block.states.len();
            self.block.states.clear();
            self.block.rounds_done = 0;
        }
        Ok(())
    }

    /// Moves states from the front of the first queue into the empty block.
    fn refill_block(&mut self) {
        let round_size = self.round_size();
        let Some(mut queue) = self.queues.first_entry() else { return };
        let count = queue.get().len().min(STRIDE * round_size);
        self.block.states.extend(queue.get_mut().drain(..count));
        if queue.get().is_empty() {
            queue.remove();
        }

        self.block.stride =
            if round_size < MIN_PARALLEL_ROUND_SIZE { STRIDE } else { count.div_ceil(round_size) };
    }

    /// Expands those of `states` that nothing covers, and adds their successors to the candidates.
    /// After an error, there are no candidates.
    fn expand(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        states: &[u32],
        budget: &Budget,
    ) -> Result<(), SearchStop> {
        let fetched = self.fetch(store, states)?;
        let state_words = fetched.words.chunks_exact(self.order.width());
        let mut uncovered = Vec::new();
        for (&state, words, is_covered) in izip!(states, state_words, fetched.is_covered) {
            if !is_covered {
                uncovered.push((state, words));
            }
        }
        if self.buffers.len() < uncovered.len() {
            self.buffers.resize_with(uncovered.len(), ExpansionBuffer::default);
        }
        let buffers = &mut self.buffers[..uncovered.len()];

        // All threads expand as far as they can without changing the system.
        let mut chunks: Vec<_> =
            buffers.chunks_mut(CHUNK_SIZE).zip(uncovered.chunks(CHUNK_SIZE)).collect();
        budget.threads.share(&mut chunks, |_, (buffers, states)| {
            for (buffer, (_, words)) in buffers.iter_mut().zip(*states) {
                buffer.begin(system, &self.order, words);
            }
        });

        // This thread does the rest in the order of the states, which keeps it deterministic.
        let mut transitions = self.transitions;
        for (buffer, &(state, words)) in buffers.iter_mut().zip(&uncovered) {
            buffer.complete(system, &mut self.order, words)?;
            for &goal in &buffer.expansion.violated {
                self.violations.entry(goal).or_insert(state);
            }
            transitions += buffer.digests.len();
            if transitions > budget.max_transitions {
                return Err(Bound::Transitions.into());
            }
        }

        // Nothing can fail any more, so commit the results.
        for (buffer, &(state, _)) in buffers.iter_mut().zip(&uncovered) {
            self.notes.extend(buffer.expansion.notes.drain(..).map(|note| (state, note)));
            self.candidates.add_successors(state, buffer);
        }
        self.expanded += uncovered.len();
        self.transitions = transitions;
        Ok(())
    }

    /// Offers the next candidates to the store, and queues those that it stores. Their joins and
    /// accelerations become further candidates.
    fn offer(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        budget: &Budget,
    ) -> Result<(), Bound> {
        let offer_start = self.candidates.offered;
        let offer = self.next_offer(budget);
        let uncovered = store.offer(&self.order, &offer, budget)?;
        self.candidates.offered += offer.digests.len();

        let mut joins = Vec::new();
        let mut possible_loops = Vec::new();
        for AcceptedState { index, is_joinable, address, class_start } in uncovered {
            let candidate = offer_start + index as usize;
            if is_joinable {
                joins.push(PendingJoin { candidate, partner: address });
                continue;
            }

            let state = number(self.states());
            self.states.push(StoredState {
                parent_link: self.candidates.parent_links[candidate],
                address,
            });
            self.enqueue(state, system.priority(self.candidate_words(candidate)));

            if let Some(loops) = self.candidates.loops.remove(&candidate) {
                // The candidate is the result of an acceleration.
                self.loops.insert(state, loops);
                self.urgent.push(state);
            } else {
                let ancestors = self.ancestors_in_class(state, class_start);
                if !ancestors.is_empty() {
                    possible_loops.push(PossibleLoop { candidate, ancestors });
                }
            }
        }

        if !joins.is_empty() {
            self.join(system, store, &joins)?;
        }
        if !possible_loops.is_empty() {
            self.accelerate(system, store, &possible_loops)?;
        }
        Ok(())
    }

    /// Returns as many of the pending candidates as the limit on states has room for. If there is
    /// no room, it returns every pending candidate with `may_add` off, because the search can go on
    /// as long as stored states cover them.
    fn next_offer(&self, budget: &Budget) -> OfferedBatch<'_> {
        let room = budget.max_states.saturating_sub(self.states());
        let may_add = room > 0;
        let start = self.candidates.offered;
        let pending = self.candidates.len() - start;
        let count = if may_add { pending.min(room) } else { pending };
        let end = start + count;

        let width = self.order.width();
        OfferedBatch {
            words: self.candidates.words[start * width..end * width].into(),
            digests: self.candidates.digests[start..end].into(),
            stored_before: number(self.states()),
            may_add,
        }
    }

    /// Returns the ancestors of `state` whose class has the same hash. No state of the class has a
    /// number below `class_start`, so the walk stops there.
    fn ancestors_in_class(&self, state: u32, class_start: u32) -> Vec<u32> {
        let class = self.address(state).class;
        self.path(state)
            .skip(1)
            .take_while(|&ancestor| ancestor >= class_start)
            .filter(|&ancestor| self.address(ancestor).class == class)
            .collect()
    }

    /// Computes the joins, and adds them as further candidates.
    fn join(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        joins: &[PendingJoin],
    ) -> Result<(), Bound> {
        let addresses: Vec<StateAddress> = joins.iter().map(|join| join.partner).collect();
        let fetched = store.fetch(&self.order, &addresses)?;
        let partners = fetched.words.chunks_exact(self.order.width());

        for (&PendingJoin { candidate, .. }, partner) in joins.iter().zip(partners) {
            let mut state = self.candidate_words(candidate).to_vec();
            system.join(partner, &mut state);
            self.add_candidate(system, &state, self.candidates.parent_links[candidate]);
        }
        Ok(())
    }

    /// For each candidate that covers some of its ancestors, adds the limit of repeating those
    /// loops as a further candidate.
    fn accelerate(
        &mut self,
        system: &mut dyn MonotoneSystem,
        store: &mut dyn StateStore,
        possible_loops: &[PossibleLoop],
    ) -> Result<(), Bound> {
        // The store may be remote, so fetch all ancestors at once, in the order of their use below.
        let all_ancestors: Vec<u32> =
            possible_loops.iter().flat_map(|possible| &possible.ancestors).copied().collect();
        let fetched = self.fetch(store, &all_ancestors)?;
        let mut ancestor_words = fetched.words.chunks_exact(self.order.width());

        for PossibleLoop { candidate, ancestors } in possible_loops {
            let mut state = self.candidate_words(*candidate).to_vec();
            let mut loop_starts = Vec::new();
            for (&ancestor, words) in ancestors.iter().zip(&mut ancestor_words) {
                if !self.order.covers(&state, words) {
                    continue;
                }
                let has_grown = system.accelerate(words, &mut state);
                if has_grown {
                    // The next comparison needs the new multisets.
                    self.order.learn(system, &state);
                    loop_starts.push(ancestor);
                }
            }

            if !loop_starts.is_empty() {
                let new_candidate = self.candidates.len();
                self.candidates.loops.insert(new_candidate, loop_starts);
                self.add_candidate(system, &state, self.candidates.parent_links[*candidate]);
            }
        }
        Ok(())
    }
}
