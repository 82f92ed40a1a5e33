//! The warm-up: random runs that fill the table of steps before the search relies on it.
//!
//! A message that only matters in a later phase of a protocol seems [dead](super::dead) as long as
//! no step of that phase is known. Without a warm-up, the search would drop such messages, and
//! would start over once for each phase.

use super::configurations::SendMode;
use super::ids::{List, MessageId, TransitionId};
use super::states::GlobalState;
use super::tables::{ConfigurationCache, FairTables, TableAccess};
use super::transitions::{Transition, TransitionKind};
use dedalus::program::NodeId;
use rustc_hash::FxBuildHasher;
use search::system::SearchStop;
use std::hash::BuildHasher as _;

const RUNS: u64 = 20;
const MAX_STEPS_PER_RUN: u64 = 400;

/// The warm-up cannot pause for other jobs, so it ends after this much work.
const MAX_WORK: usize = 1 << 19;

/// A run ends early after this many steps in a row that have made no step known.
const MAX_STEPS_WITHOUT_DISCOVERY: u64 = 100;

/// In each run, a node or a relation gets one of this many speeds, each twice the one before.
const NODE_SPEEDS: u64 = 4;
const RELATION_SPEEDS: u64 = 6;

/// The streams of [`random`] from which these speeds are drawn.
const NODE_STREAM: u64 = 0;
const RELATION_STREAM: u64 = 1;

/// Returns a pseudo-random number that depends only on the arguments.
fn random(seed: u64, stream: u64, index: u64) -> u64 {
    // One round of FxHash mixes poorly, so we hash twice and drop the lowest bits.
    let hash = FxBuildHasher.hash_one([seed, stream, index]);
    FxBuildHasher.hash_one([hash, 1]) >> 8
}

impl FairTables<'_> {
    /// Takes the random runs. They leave out batches, so the caller must reset the cache afterward.
    pub(crate) fn warm_up(&mut self) -> Result<(), SearchStop> {
        self.cache = ConfigurationCache::default();
        self.is_warming_up = true;
        let result = self.take_random_runs();
        self.is_warming_up = false;
        tracing::debug!(known_steps = self.steps.table.known.len(), "the warm-up has ended");
        result
    }

    fn take_random_runs(&mut self) -> Result<(), SearchStop> {
        let max_work = self.total_work() + MAX_WORK;
        for seed in 0..RUNS {
            self.take_random_run(seed, max_work)?;
        }
        Ok(())
    }

    fn take_random_run(&mut self, seed: u64, max_work: usize) -> Result<(), SearchStop> {
        let mut state = self.initial_state()?;
        let mut saturated = Vec::new();
        let mut last_discovery = 0;
        for time in 0..MAX_STEPS_PER_RUN {
            let known_before = self.steps.table.known.len();
            TableAccess::Write(self).saturate(&mut state, &mut saturated)?;
            let Some(transition) = self.random_transition(&state, seed, time)? else { break };
            if time >= last_discovery + MAX_STEPS_WITHOUT_DISCOVERY || self.total_work() > max_work
            {
                break;
            }

            TableAccess::Write(self).take_without_faults(
                &mut state,
                transition,
                SendMode::InStem,
            )?;
            let has_discovered_step = self.steps.table.known.len() > known_before;
            if has_discovered_step {
                last_discovery = time;
            }
        }
        Ok(())
    }

    /// Draws a transition that changes something, by weighted reservoir sampling.
    fn random_transition(
        &mut self,
        state: &GlobalState,
        seed: u64,
        time: u64,
    ) -> Result<Option<TransitionId>, SearchStop> {
        let mut total_weight = 0;
        let mut chosen = None;
        for (node, &configuration) in NodeId::enumerate(&state.nodes) {
            for transition in self.transitions(configuration)? {
                let Transition { from, to, received, kind, .. } = self.transition(transition);
                let changes_nothing = to == from && kind != TransitionKind::Visible;
                if changes_nothing || kind == TransitionKind::Failing {
                    continue;
                }

                let weight = self.random_weight(seed, node, received);
                total_weight += weight;
                if random(seed, time, total_weight) % total_weight < weight {
                    chosen = Some(transition);
                }
            }
        }
        Ok(chosen)
    }

    /// Returns the weight of a transition. Each run has its own fast and slow nodes and relations,
    /// because a uniform choice would rarely delay a message for long.
    fn random_weight(&self, seed: u64, node: NodeId, received: List<MessageId>) -> u64 {
        let relation_key = match self.steps.list(received).first() {
            Some(&message) => 1 + u64::from(self.steps.relation_of(message).0),
            None => 0,
        };
        let node_speed = random(seed, NODE_STREAM, node.0.into()) % NODE_SPEEDS;
        let relation_speed = random(seed, RELATION_STREAM, relation_key) % RELATION_SPEEDS;
        1 << (node_speed + relation_speed)
    }
}
