//! The states of a search ([`search::cover`]), stored by all workers.
//!
//! Process 0 expands the states, and needs its memory for the tables of the system. So if there are
//! other processes, only their workers store states. Each stores some classes. The exception is a
//! search for fair runs on two processes: its states are wide and usually outweigh the tables, so
//! both processes share them.

use crate::cluster::Command;
use crate::dataflow::{Letter, Mail};
use crate::{Cluster, Layout};
use explorer::driver::SharedStore;
use search::cover::{Added, Address, Fetched, Offer, Order, Shards, Store, Word};
use semantics::budget::{Bound, Budget};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// What process 0 asks of the stores of all workers.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Start with an empty store, for states with these kinds of words. The workers before this one
    /// store nothing.
    Open(Vec<Word>, usize),
    /// Add these definitions to the order, and then see [`Store::offer`].
    Offer(Vec<u32>, Offer<'static>),
    /// See [`Store::fetch`].
    Fetch(Vec<Address>),
}

/// The store of one worker, with its copy of the order.
#[derive(Default)]
pub struct Own(Option<(Shards, Order)>);

impl Own {
    /// Carries out a request, and returns the reply.
    pub fn obey(&mut self, request: Request, mail: &Mail<'_>, budget: &Budget) -> Letter {
        match (request, &mut self.0) {
            (Request::Open(kinds, first), own) => {
                let shards =
                    mail.me().checked_sub(first).map(|me| Shards::of(me, mail.workers() - first));
                *own = shards.map(|shards| (shards, Order::new(kinds)));
                Letter::new(&Ok::<(), Bound>(()))
            }
            (Request::Offer(definitions, offer), Some((shards, order))) => {
                order.define(&definitions);
                Letter::new(&shards.offer(order, &offer, &budget.search_share()))
            }
            (Request::Fetch(addresses), Some((shards, order))) => {
                Letter::new(&shards.fetch(order, &addresses))
            }
            (_, None) => Letter::default(),
        }
    }
}

/// The workers of this process, which are connected to all others. For process 0, they are one
/// store.
#[derive(Debug)]
pub struct Workers {
    /// The threads and connections.
    pub cluster: Cluster,
    /// Whether this process made a search alone, because the reference search is not distributed.
    pub searched_alone: bool,
    /// The length of the definitions that the workers have. `None` before the first offer.
    sent: Option<usize>,
    /// The first worker that stores states.
    first: usize,
}

impl SharedStore for Workers {
    fn open(&mut self, has_wide_states: bool) {
        self.clear();
        let own = self.cluster.own_workers();
        let all = self.cluster.workers();
        self.first = if has_wide_states && all == 2 * own { 0 } else { own % all };
    }

    fn note_unused(&mut self) {
        self.searched_alone = true;
    }
}

impl Workers {
    /// Starts the workers of this process for searches within `budget`.
    ///
    /// # Errors
    /// Returns an error if the operating system cannot start the threads.
    pub fn start(budget: &Budget, layout: Layout) -> Result<Workers, String> {
        Ok(Workers {
            cluster: Cluster::start(layout, budget)?,
            searched_alone: false,
            sent: None,
            first: 0,
        })
    }

    fn ask<T: DeserializeOwned>(&mut self, request: Request) -> Result<Vec<T>, Bound> {
        self.cluster.ask(&Command::Store(request))?[self.first..]
            .iter()
            .map(Letter::value)
            .collect()
    }
}

impl Store for Workers {
    fn offer(&mut self, order: &Order, offer: &Offer<'_>, _: &Budget) -> Result<Vec<Added>, Bound> {
        if self.sent.is_none() {
            self.ask::<()>(Request::Open(order.kinds().to_vec(), self.first))?;
        }
        let definitions = order.definitions()
            [self.sent.replace(order.definitions().len()).unwrap_or(0)..]
            .to_vec();
        let offer = Offer {
            words: offer.words.to_vec().into(),
            digests: offer.digests.to_vec().into(),
            ..*offer
        };
        let mut added = self.ask::<Vec<Added>>(Request::Offer(definitions, offer))?.concat();
        added.sort_unstable_by_key(|added| added.index);
        Ok(added)
    }

    fn fetch(&mut self, order: &Order, addresses: &[Address]) -> Result<Fetched, Bound> {
        let replies: Vec<Fetched> = self.ask(Request::Fetch(addresses.to_vec()))?;
        let mut states: Vec<_> = replies
            .iter()
            .map(|own| own.words.chunks_exact(order.width()).zip(&own.is_covered))
            .collect();
        let mut all = Fetched::default();
        for address in addresses {
            let next = states[address.worker(replies.len())].next();
            let (words, &is_covered) = next.expect("internal error: workers are out of step");
            all.words.extend_from_slice(words);
            all.is_covered.push(is_covered);
        }
        Ok(all)
    }

    fn clear(&mut self) {
        if self.sent.take().is_some() {
            // If a process is lost, the next request reports it.
            let _ = self.ask::<()>(Request::Open(Vec::new(), self.first));
        }
    }
}
