//! The states of a search ([`search::cover`]), stored by all workers.
//!
//! Process 0 expands the states, and needs its memory for the tables of memoized local steps. So if
//! there are other processes, only their workers store states. The exception is a search for fair
//! runs on two processes: its states are wide and usually outweigh the tables, so both processes
//! store states.
//!
//! A state *covers* another if it can match all the other's steps and violations. States that could
//! cover each other go to the same worker, which can then compare them on its own.

use crate::cluster::Command;
use crate::dataflow::{Letter, Mailbox};
use crate::{Cluster, Layout, RequestHandler};
use explorer::driver::{RemoteWorkers, SharedStore};
use search::cover::{
    AcceptedState, CoverOrder, FetchedBatch, OfferedBatch, ShardedStore, StateAddress, StateStore,
    WordOrder,
};
use semantics::budget::{Bound, Budget};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// What process 0 asks of the stores of all workers.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum StoreRequest {
    /// Start with an empty store, for states with these kinds of words. The workers before
    /// `first_storing` store nothing.
    Open { kinds: Vec<WordOrder>, first_storing: usize },
    /// Add new definitions to the covering order, and then see [`StateStore::offer`].
    Offer { definitions: Vec<u32>, offer: OfferedBatch<'static> },
    /// See [`StateStore::fetch`].
    Fetch(Vec<StateAddress>),
}

/// The store of one worker, with its copy of the covering order. `None` if it stores nothing.
#[derive(Default)]
pub(crate) struct WorkerStore(Option<(ShardedStore, CoverOrder)>);

impl WorkerStore {
    /// Carries out a request, and returns the reply.
    pub(crate) fn handle(
        &mut self,
        request: StoreRequest,
        mailbox: &Mailbox<'_>,
        budget: &Budget,
    ) -> Letter {
        match (request, &mut self.0) {
            (StoreRequest::Open { kinds, first_storing }, store) => {
                *store = None;
                if mailbox.me() >= first_storing {
                    let shards = ShardedStore::for_worker(
                        mailbox.me() - first_storing,
                        mailbox.workers() - first_storing,
                    );
                    *store = Some((shards, CoverOrder::new(kinds)));
                }
                Letter::new(&Ok::<(), Bound>(()))
            }
            (StoreRequest::Offer { definitions, offer }, Some((shards, order))) => {
                order.define(&definitions);
                Letter::new(&shards.offer(order, &offer, &budget.search_share()))
            }
            (StoreRequest::Fetch(addresses), Some((shards, order))) => {
                Letter::new(&shards.fetch(order, &addresses))
            }
            // Nobody reads the reply of a worker that stores nothing.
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
    /// Whether the workers have opened their stores for this search, which the first offer does.
    are_stores_open: bool,
    /// The length of the covering order's definitions that the open stores have.
    definitions_sent: usize,
    /// The first worker that stores states.
    first_storing: usize,
}

impl SharedStore for Workers {
    fn open(&mut self, has_wide_states: bool) {
        self.clear();
        let local_workers = self.cluster.local_workers();
        let processes = self.cluster.workers() / local_workers;
        let stores_locally = processes == 1 || (processes == 2 && has_wide_states);
        self.first_storing = if stores_locally { 0 } else { local_workers };
    }

    fn note_unused(&mut self) {
        self.searched_alone = true;
    }

    fn remote_workers(&self) -> RemoteWorkers {
        self.cluster.remote_workers()
    }
}

impl Workers {
    /// Starts the workers of this process for searches within `budget`. They pass requests for
    /// independent work to `handler`.
    ///
    /// # Errors
    /// Returns an error if the operating system cannot start the threads.
    pub fn start(
        budget: &Budget,
        layout: Layout,
        handler: RequestHandler,
    ) -> Result<Workers, String> {
        Ok(Workers {
            cluster: Cluster::start(layout, budget, handler)?,
            searched_alone: false,
            are_stores_open: false,
            definitions_sent: 0,
            first_storing: 0,
        })
    }

    fn ask<T: DeserializeOwned>(&mut self, request: StoreRequest) -> Result<Vec<T>, Bound> {
        let replies = self.cluster.ask(&Command::Store(request))?;
        replies[self.first_storing..].iter().map(Letter::value).collect()
    }
}

impl StateStore for Workers {
    fn offer(
        &mut self,
        order: &CoverOrder,
        offer: &OfferedBatch<'_>,
        _: &Budget,
    ) -> Result<Vec<AcceptedState>, Bound> {
        if !self.are_stores_open {
            self.ask::<()>(StoreRequest::Open {
                kinds: order.word_orders().to_vec(),
                first_storing: self.first_storing,
            })?;
            self.are_stores_open = true;
            self.definitions_sent = 0;
        }

        let definitions = order.definitions()[self.definitions_sent..].to_vec();
        self.definitions_sent = order.definitions().len();

        let offer = OfferedBatch {
            words: offer.words.to_vec().into(),
            digests: offer.digests.to_vec().into(),
            ..*offer
        };
        let mut added =
            self.ask::<Vec<AcceptedState>>(StoreRequest::Offer { definitions, offer })?.concat();
        added.sort_unstable_by_key(|added| added.index);
        Ok(added)
    }

    fn fetch(
        &mut self,
        order: &CoverOrder,
        addresses: &[StateAddress],
    ) -> Result<FetchedBatch, Bound> {
        let replies: Vec<FetchedBatch> = self.ask(StoreRequest::Fetch(addresses.to_vec()))?;
        let mut states: Vec<_> = replies
            .iter()
            .map(|reply| reply.words.chunks_exact(order.width()).zip(&reply.is_covered))
            .collect();

        // Each worker has returned its own states, in the order of the addresses.
        let mut all = FetchedBatch::default();
        for address in addresses {
            let next = states[address.worker(replies.len())].next();
            let (words, &is_covered) = next.expect("internal error: workers are out of step");
            all.words.extend_from_slice(words);
            all.is_covered.push(is_covered);
        }
        Ok(all)
    }

    fn clear(&mut self) {
        if self.are_stores_open {
            self.are_stores_open = false;
            // Opening an empty store frees the old one. If a process is lost, the next request
            // reports it.
            let _ = self.ask::<()>(StoreRequest::Open {
                kinds: Vec::new(),
                first_storing: self.first_storing,
            });
        }
    }
}
