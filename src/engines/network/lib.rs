//! The messages in flight and the timers of a single run, and which of them can arrive (semantics
//! §2).
//!
//! A search interns its buffers and enumerates all ways to deliver from them. A single run needs
//! neither, so a [`Network`] is a plain list of [`Envelope`]s, oldest first, with exact counts of
//! copies. It does not look inside messages. So it serves the crate `machine`, the execution of the
//! liveness search's counterexamples, and `drive`, whose messages come from real code.
//!
//! The definition in `semantics` has a network of its own, because it checks the runs of this one.
//!
//! ```
//! use dedalus::program::NodeId;
//! use network::{Network, Outgoing};
//!
//! let text = "nodes a, b; fifo; start(#a)@1; ping(#b)@async :- start(#a);";
//! # let program = model::program(text).expect("the program is valid");
//! let [a, b] = [NodeId(0), NodeId(1)];
//! let ping = Outgoing::new(b, program.relation_named("ping"), "ping");
//!
//! // A fault duplicates the ping. On an ordered channel, the duplicate waits for the original.
//! let mut network: Network<&str> = Network::new(&program);
//! network.send(a, 0, &[Outgoing { copies: 2, ..ping }]);
//! assert!(network.envelopes()[1].is_blocked());
//! network.receive(0, 1, 1);
//! assert!(!network.envelopes()[0].is_blocked());
//! ```

mod contents;
mod envelope;

pub use contents::Contents;
pub use envelope::{Envelope, Outgoing};

use dedalus::program::{DeliveryOrder, Feature, NodeId, Program, RelationId};
use envelope::{Route, Stamp};
use rustc_hash::FxHashMap;
use std::hash::Hash;

/// Makes [`Network::receive`] deliver all copies in an envelope.
pub const ALL_COPIES: u32 = u32::MAX;

/// Beyond this many comparisons, a hash table finds the earlier copies of messages sooner.
const MAX_COMPARISONS: usize = 1 << 12;

/// The messages of the type `M` that are in flight, each with a note of the type `N` for the
/// caller.
///
/// Steps are named by their index in the run, which counts the steps of all nodes.
#[derive(Debug)]
pub struct Network<'p, M, N = ()> {
    program: &'p Program,
    /// The route of each relation.
    routes: Vec<Route>,
    envelopes: Vec<Envelope<M, N>>,
    has_crashed: Vec<bool>,
    /// The vector clock of each node. The steps of a node whose index is below its entry are in the
    /// causal past.
    clocks: Vec<Vec<u32>>,
    has_durations: bool,
}

impl<'p, M: Clone + Eq + Hash, N: Default> Network<'p, M, N> {
    /// Creates a network in which nothing is in flight.
    pub fn new(program: &'p Program) -> Self {
        let route = |relation| {
            if program.is_timer(relation) {
                Route::Timer
            } else {
                Route::of_message(program.connection(relation), program.is_causal(relation))
            }
        };
        let count = program.nodes.len();
        let clock_width = if program.has(Feature::Causal) { count } else { 0 };
        Network {
            program,
            routes: program.relation_ids().map(route).collect(),
            envelopes: Vec::new(),
            has_crashed: vec![false; count],
            clocks: vec![vec![0; clock_width]; count],
            has_durations: program.has(Feature::Durations),
        }
    }

    /// Returns to the state of a new network.
    pub fn clear(&mut self) {
        self.envelopes.clear();
        self.has_crashed.fill(false);
        self.clocks.iter_mut().for_each(|clock| clock.fill(0));
    }

    /// All envelopes, oldest first. Each message comes after those that must arrive before it.
    pub fn envelopes(&self) -> &[Envelope<M, N>] {
        &self.envelopes
    }

    /// Iterates over the envelopes that wait for no other.
    pub fn deliverable(&self) -> impl Iterator<Item = &Envelope<M, N>> {
        self.envelopes.iter().filter(|envelope| !envelope.is_blocked())
    }

    /// Returns the note of the envelope with this index.
    pub fn note_mut(&mut self, index: usize) -> &mut N {
        &mut self.envelopes[index].note
    }

    /// Returns whether a node has crashed.
    pub fn has_crashed(&self, node: NodeId) -> bool {
        self.has_crashed[node]
    }

    /// Puts the messages of a step in flight, and sets its timers. Call this once for every step,
    /// after [`Self::receive`].
    ///
    /// Messages to crashed nodes are dropped, and a timer that is set already keeps running. All
    /// duplicates follow all originals.
    pub fn send(&mut self, from: NodeId, step: u32, outgoing: &[Outgoing<M>]) {
        if let Some(own) = self.clocks[from].get_mut(from.index()) {
            *own = step + 1;
        }

        let first_new = self.envelopes.len();
        let indices = self.index_unordered(outgoing.len());
        for sent in outgoing.iter().filter(|sent| sent.copies > 0) {
            if self.has_crashed[sent.to] {
                continue;
            }

            let route = match sent.channel {
                Some(connection) => Route::Ordered { connection, is_causal: false },
                None => self.route(sent.relation),
            };
            let stamp = Stamp { step, is_duplicate: false, position: sent.position };
            if route.is_ordered() {
                let past = route.is_causal().then(|| self.clocks[from].as_slice().into());
                for is_duplicate in [false, true].into_iter().take(sent.copies as usize) {
                    let stamp = Stamp { is_duplicate, ..stamp };
                    self.envelopes.push(Envelope::new(from, sent, route, stamp, past.clone()));
                }
                continue;
            }

            let is_same = |old: &Envelope<M, N>| old.to == sent.to && old.message == sent.message;
            let earlier = match &indices {
                Some(indices) => indices.get(&(sent.to, sent.message.clone())).copied(),
                None => self.envelopes[..first_new].iter().position(is_same),
            };
            match earlier {
                Some(_) if route == Route::Timer => {}
                Some(index) => self.envelopes[index].copies += sent.copies,
                None => self.envelopes.push(Envelope::new(from, sent, route, stamp, None)),
            }
        }

        self.queue_from(first_new);
        self.update_timers();
    }

    fn route(&self, relation: Option<RelationId>) -> Route {
        let Some(relation) = relation else {
            let order = self.program.order;
            let connection = (order != DeliveryOrder::Any).then_some(0);
            return Route::of_message(connection, order == DeliveryOrder::Causal);
        };
        self.routes[relation]
    }

    /// Returns the index of each unordered message, if that pays for so many lookups.
    fn index_unordered(&self, lookups: usize) -> Option<FxHashMap<(NodeId, M), usize>> {
        if lookups * self.envelopes.len() <= MAX_COMPARISONS {
            return None;
        }
        let unordered = self.envelopes.iter().zip(0..).filter(|(it, _)| !it.route.is_ordered());
        Some(unordered.map(|(it, index)| ((it.to, it.message.clone()), index)).collect())
    }

    /// Sorts the envelopes of a step, which start at this index, and counts what each waits for.
    fn queue_from(&mut self, first_new: usize) {
        self.envelopes[first_new..].sort_by_key(|envelope| (envelope.stamp, envelope.key));
        for index in first_new..self.envelopes.len() {
            let (earlier, rest) = self.envelopes.split_at_mut(index);
            let new = &mut rest[0];
            if new.route.is_ordered() {
                new.awaited = earlier.iter().filter(|old| old.is_ahead_of(new)).count();
            }
        }
    }

    /// A timer waits for each shorter one that was set no later.
    fn timer_waits_for(&self, long: &Envelope<M, N>, short: &Envelope<M, N>) -> bool {
        let (Some(long_relation), Some(short_relation)) = (long.relation, short.relation) else {
            return false;
        };
        short.step() <= long.step() && self.program.is_shorter(short_relation, long_relation)
    }

    fn update_timers(&mut self) {
        if !self.has_durations {
            return;
        }
        for index in 0..self.envelopes.len() {
            let timer = &self.envelopes[index];
            if timer.is_timer() {
                let shorter = self.envelopes.iter().filter(|it| self.timer_waits_for(timer, it));
                self.envelopes[index].awaited = shorter.count();
            }
        }
    }

    /// Delivers up to `max_copies` from the envelope with this index in a step, and returns how
    /// many. The envelope is removed with its last copy, which shifts the indices of later ones.
    ///
    /// A message that waited for it can then arrive in the same step, but a timer only in a later
    /// one.
    pub fn receive(&mut self, index: usize, max_copies: u32, step: u32) -> u32 {
        let envelope = &mut self.envelopes[index];
        if max_copies < envelope.copies {
            envelope.copies -= max_copies;
            envelope.stamp.step = step;
            return max_copies;
        }

        let received = self.envelopes.remove(index);
        self.note_arrival(&received);
        received.copies
    }

    /// Delivers all copies in the selected envelopes in one step, and returns those envelopes.
    pub fn receive_all(
        &mut self,
        mut is_selected: impl FnMut(&Envelope<M, N>) -> bool,
    ) -> Vec<Envelope<M, N>> {
        let received = Vec::from_iter(self.envelopes.extract_if(.., |it| is_selected(it)));
        for envelope in &received {
            self.note_arrival(envelope);
        }
        received
    }

    fn note_arrival(&mut self, received: &Envelope<M, N>) {
        if !received.route.is_ordered() {
            return;
        }
        for later in &mut self.envelopes {
            if received.is_ahead_of(later) {
                later.awaited -= 1;
            }
        }
        if let Some(past) = &received.past {
            for (own, &other) in self.clocks[received.to].iter_mut().zip(past.iter()) {
                *own = other.max(*own);
            }
        }
    }

    /// Cancels the selected timers of a node.
    pub fn cancel_timers(
        &mut self,
        node: NodeId,
        mut is_selected: impl FnMut(&Envelope<M, N>) -> bool,
    ) {
        self.envelopes.retain(|it| !(it.to == node && it.is_timer() && is_selected(it)));
        self.update_timers();
    }

    /// Cancels the timers of a node that a restart loses.
    pub fn restart(&mut self, node: NodeId) {
        let program = self.program;
        self.cancel_timers(node, |timer| !timer.relation.is_some_and(|it| program.is_durable(it)));
    }

    /// Drops all messages to a node and all its timers, now and from now on.
    pub fn crash(&mut self, node: NodeId) {
        self.has_crashed[node] = true;
        self.envelopes.retain(|envelope| envelope.to != node);
        self.clocks[node].fill(0);
        self.update_timers();
    }
}
