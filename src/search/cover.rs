//! Searches a monotone system for the goals that its states can violate, without storing transitions.
//!
//! A state *covers* another if it can take all its steps, and they lead to states that cover their targets and violate at
//! least the same goals. For example, it has the same local states and more messages in flight.
//!
//! **Covered states are skipped.** When the search ends, each state that it has met is covered by an expanded state. So
//! the successors of expanded states are covered too, and by induction so is every reachable state. Nothing is ever
//! removed because its ancestor is covered, which is the mistake in the minimal coverability graph that Geeraerts, Raskin
//! and Van Begin describe (2007).
//!
//! **Loops are accelerated** (Karp and Miller, *Parallel program schemata*, 1969). If a new state covers one of its
//! ancestors, the path between them can repeat forever. The system then replaces the counts that have grown by ω. The new
//! state is the limit of reachable states, so it violates nothing that they do not. By Dickson's lemma, the search ends
//! if the system has finitely many classes of states.
//!
//! **Threads** expand states ahead, as far as the system can do so without changing its tables, and compare their successors
//! with the stored states. One thread then does the rest in the order of the states, and compares the successors with the
//! states that were stored since. So the result is the same for any number of threads.

use crate::system::Stop;
use crate::words::{growth_of, map_growth, number};
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// A transition system with an order of its states. A state is a slice of words, and all have the same length.
pub trait Monotone: Sync {
    /// Returns the initial state.
    fn initial(&mut self) -> Vec<u32>;

    /// Writes the successors of a state and the goals that it violates into `expansion`. It must be empty, or be what
    /// [`Self::try_expand`] has left.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    fn expand(&mut self, state: &[u32], expansion: &mut Expansion) -> Result<(), Stop>;

    /// Like [`Self::expand`], as far as that does not change the system. Returns whether the expansion is complete.
    fn try_expand(&self, state: &[u32], expansion: &mut Expansion) -> bool;

    /// Returns what rules out most pairs of states before [`Self::covers`] compares them.
    fn digest(&self, state: &[u32]) -> Digest;

    /// Whether a state covers another one. Each state covers itself.
    fn covers(&self, greater: &[u32], lesser: &[u32]) -> bool;

    /// Replaces `later`, which covers its ancestor `earlier`, by the limit of repeating the path between them. Returns
    /// whether that is another state.
    fn accelerate(&mut self, earlier: &[u32], later: &mut [u32]) -> bool;

    /// The number of bytes that the system's own tables may allocate at their next growth.
    fn growth(&self) -> usize;
}

/// If a state covers another, both have the same class, and it has all bits of the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Digest {
    /// A hash of the parts of the state that must be equal.
    pub class: u64,
    /// Hashes of the parts of which it can have more.
    pub bits: [u64; 2],
}

fn includes(more: [u64; 2], fewer: [u64; 2]) -> bool {
    (fewer[0] & !more[0]) | (fewer[1] & !more[1]) == 0
}

/// What follows from one state.
#[derive(Debug, Clone, Default)]
pub struct Expansion {
    /// The words of the successors, one after another.
    pub successors: Vec<u32>,
    /// The goals that the state violates.
    pub violated: Vec<u32>,
}

/// How the search has reached a state.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Arrival {
    /// The state from which it was discovered.
    pub parent: u32,
    /// Its index among the successors of that state.
    pub successor: u32,
}

/// The states of one class that nothing covers, each with its bits.
#[derive(Debug, Serialize, Deserialize)]
struct Antichain {
    /// The first state that had this class.
    first: u32,
    /// In the order of their numbers.
    members: Vec<([u64; 2], u32)>,
}

/// The maximum number of states that a thread expands ahead at a time.
const MAX_AHEAD: usize = 1 << 6;

/// The maximum number of states in a turn.
const MAX_TURN: usize = 1 << 12;

/// What a thread has found out about a state: its expansion, and the successors that nothing covered.
#[derive(Debug, Default)]
struct Prepared {
    state: u32,
    is_complete: bool,
    expansion: Expansion,
    uncovered: Vec<Candidate>,
}

/// A successor that none of the first states covers.
#[derive(Debug)]
struct Candidate {
    /// Its index among the successors.
    index: u32,
    digest: Digest,
    /// The number of these states, and those of them that it covers.
    compared: u32,
    covers: Vec<u32>,
}

/// A search. After a pause or a limit, it goes on as if it had never stopped.
#[derive(Debug, Serialize, Deserialize)]
pub struct Cover {
    width: usize,
    words: Vec<u32>,
    arrivals: Vec<Arrival>,
    /// For each state, whether it is expanded or covered.
    is_done: Vec<bool>,
    classes: FxHashMap<u64, Antichain>,
    /// For each accelerated state, the ancestors at which its loops start, in the order of the accelerations.
    loops: FxHashMap<u32, Vec<u32>>,
    /// The first state that has not had its turn.
    next: u32,
    /// The end of the states of this turn.
    end: u32,
    /// The accelerated states that wait. They go first, because they cover many others.
    urgent: VecDeque<u32>,
    /// For each violated goal, the first state that violates it.
    pub violations: BTreeMap<u32, u32>,
    /// The number of expanded states.
    pub expanded: usize,
    /// The number of their successors.
    pub transitions: usize,
}

impl Cover {
    /// Starts a search of `system`.
    pub fn new(system: &mut dyn Monotone) -> Self {
        let initial = system.initial();
        let Digest { class, bits } = system.digest(&initial);
        Cover {
            width: initial.len(),
            words: initial,
            arrivals: vec![Arrival { parent: 0, successor: 0 }],
            is_done: vec![false],
            classes: FxHashMap::from_iter([(class, Antichain { first: 0, members: vec![(bits, 0)] })]),
            loops: FxHashMap::default(),
            next: 0,
            end: 0,
            urgent: VecDeque::new(),
            violations: BTreeMap::new(),
            expanded: 0,
            transitions: 0,
        }
    }

    /// The number of stored states. It includes those that were covered later.
    pub fn states(&self) -> usize {
        self.arrivals.len()
    }

    /// The number of states that have not had their turn. If it is 0, the search is complete.
    pub fn frontier(&self) -> usize {
        self.states() - self.next as usize
    }

    /// Whether no limit has ended the latest turn.
    pub fn is_between_turns(&self) -> bool {
        self.next == self.end
    }

    /// The words of a state.
    pub fn state(&self, state: u32) -> &[u32] {
        &self.words[state as usize * self.width..][..self.width]
    }

    /// How the search has reached a state other than the initial state 0.
    pub fn arrival(&self, state: u32) -> Arrival {
        self.arrivals[state as usize]
    }

    /// The ancestors with which a state was accelerated, in this order.
    pub fn loops(&self, state: u32) -> &[u32] {
        self.loops.get(&state).map_or(&[], Vec::as_slice)
    }

    /// Gives the next states their turn. Turns grow with the search.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn advance(&mut self, system: &mut dyn Monotone, budget: &Budget) -> Result<(), Stop> {
        if self.next == self.end {
            self.end += number((self.states() / 16).clamp(1, MAX_TURN).min(self.frontier()));
        }
        let states: Vec<u32> = (self.next..self.end).collect();
        let own = growth_of(&self.words) + growth_of(&self.arrivals) + map_growth(&self.classes);
        budget.check_growth(system.growth() + own)?;
        let mut prepared = self.prepare(system, &states, budget).into_iter().flatten();
        let mut own = Prepared::default();
        for state in states {
            match prepared.next() {
                Some(mut ahead) => self.expand(system, &mut ahead, budget)?,
                None => self.expand(system, own.reset(state), budget)?,
            }
            while let Some(&state) = self.urgent.front() {
                self.expand(system, own.reset(state), budget)?;
                self.urgent.pop_front();
            }
            self.next = state + 1;
        }
        Ok(())
    }

    /// Expands states on all threads, without a change. Returns nothing if that is not worth it.
    fn prepare(&self, system: &dyn Monotone, states: &[u32], budget: &Budget) -> Vec<Vec<Prepared>> {
        if budget.threads.count() == 1 || states.len() <= MAX_AHEAD {
            return Vec::new();
        }
        let unprepared = |&state: &u32| Prepared { state, ..Prepared::default() };
        let mut shares: Vec<Vec<Prepared>> =
            states.chunks(MAX_AHEAD).map(|share| share.iter().map(unprepared).collect()).collect();
        budget.threads.share(&mut shares, |_, share| {
            for ahead in share.iter_mut().filter(|ahead| !self.is_done[ahead.state as usize]) {
                ahead.is_complete = system.try_expand(self.state(ahead.state), &mut ahead.expansion);
                for (index, next) in (0..).zip(ahead.expansion.successors.chunks_exact(self.width)) {
                    let digest = system.digest(next);
                    if !self.is_covered(system, next, digest, 0) {
                        let covers = self.covered_by(system, next, digest, 0).collect();
                        ahead.uncovered.push(Candidate { index, digest, compared: number(self.states()), covers });
                    }
                }
            }
        });
        shares
    }

    fn expand(&mut self, system: &mut dyn Monotone, found: &mut Prepared, budget: &Budget) -> Result<(), Stop> {
        let Prepared { state, is_complete, expansion, uncovered } = found;
        if self.is_done[*state as usize] {
            return Ok(());
        }
        if self.expanded.is_multiple_of(256) {
            budget.check()?;
        }
        if !*is_complete {
            let known = expansion.successors.len() / self.width;
            system.expand(self.state(*state), expansion)?;
            let candidate =
                |(index, next)| Candidate { index, digest: system.digest(next), compared: 0, covers: Vec::new() };
            uncovered.extend((0..).zip(expansion.successors.chunks_exact(self.width)).skip(known).map(candidate));
        }
        for &goal in &expansion.violated {
            self.violations.entry(goal).or_insert(*state);
        }
        let transitions = self.transitions + expansion.successors.len() / self.width;
        if transitions > budget.max_transitions {
            return Err(Bound::Transitions.into());
        }
        for candidate in uncovered.drain(..) {
            let next = &mut expansion.successors[candidate.index as usize * self.width..][..self.width];
            if !self.is_covered(system, next, candidate.digest, candidate.compared) {
                if self.states() >= budget.max_states {
                    return Err(Bound::States.into());
                }
                self.add(system, next, *state, candidate);
            }
        }
        (self.is_done[*state as usize], self.expanded, self.transitions) = (true, self.expanded + 1, transitions);
        Ok(())
    }

    /// Iterates over the states of a class that nothing covers, from the latest one back to the number `first`.
    fn members(&self, class: u64, first: u32) -> impl Iterator<Item = &([u64; 2], u32)> {
        let members = self.classes.get(&class).map_or(&[][..], |class| &class.members);
        members.iter().rev().take_while(move |member| member.1 >= first)
    }

    /// Whether a stored state with at least the number `first` covers a state.
    fn is_covered(&self, system: &dyn Monotone, state: &[u32], digest: Digest, first: u32) -> bool {
        let covers = |&(bits, other): &(_, u32)| includes(bits, digest.bits) && system.covers(self.state(other), state);
        self.members(digest.class, first).any(covers)
    }

    /// Iterates over the stored states with at least the number `first` that a state covers, and nothing else does.
    fn covered_by(
        &self,
        system: &dyn Monotone,
        state: &[u32],
        digest: Digest,
        first: u32,
    ) -> impl Iterator<Item = u32> {
        let is_covered =
            move |&&(bits, other): &&(_, u32)| includes(digest.bits, bits) && system.covers(state, self.state(other));
        self.members(digest.class, first).filter(is_covered).map(|member| member.1)
    }

    /// Stores a state that nothing covers.
    fn add(&mut self, system: &mut dyn Monotone, state: &mut [u32], parent: u32, candidate: Candidate) {
        let Candidate { index, mut digest, mut compared, mut covers } = candidate;
        let arrival = Arrival { parent, successor: index };
        let new = number(self.states());
        let first = self.classes.get(&digest.class).map_or(new, |class| class.first);
        let parent = |&state: &u32| (state > 0).then(|| self.arrival(state).parent);
        let ancestors = std::iter::successors(Some(arrival.parent), parent).take_while(|&ancestor| ancestor >= first);
        let is_loop =
            |&start: &u32| system.covers(state, self.state(start)) && system.accelerate(self.state(start), state);
        let loops: Vec<u32> = ancestors.filter(is_loop).collect();
        if !loops.is_empty() {
            (digest, compared) = (system.digest(state), 0);
            self.loops.insert(new, loops);
            self.urgent.push_back(new);
        }
        covers.extend(self.covered_by(system, state, digest, compared));
        let class =
            self.classes.entry(digest.class).or_insert_with(|| Antichain { first, members: Vec::with_capacity(1) });
        for other in covers {
            if let Ok(at) = class.members.binary_search_by_key(&other, |member| member.1) {
                class.members.remove(at);
                self.is_done[other as usize] = true;
            }
        }
        class.members.push((digest.bits, new));
        self.words.extend_from_slice(state);
        self.arrivals.push(arrival);
        self.is_done.push(false);
    }
}

impl Prepared {
    fn reset(&mut self, state: u32) -> &mut Self {
        (self.state, self.is_complete) = (state, false);
        self.expansion.successors.clear();
        self.uncovered.clear();
        self
    }
}
