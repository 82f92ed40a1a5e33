//! Random runs that fill the table of steps. Without them, a search would guess that every message
//! is dead whose time has not yet come, and would start over once for each phase of the protocol.

use super::configurations::Sending;
use super::moves::{Kind, Transition};
use super::states::State;
use super::tables::{Access, Tables};
use dedalus::program::NodeId;
use rustc_hash::FxBuildHasher;
use semantics::budget::Bound;
use std::hash::BuildHasher as _;

const RUNS: u64 = 20;
const MAX_STEPS: u64 = 400;

/// A run ends early once this many steps in a row were already known.
const MAX_KNOWN_STEPS: u64 = 100;

fn random(words: [u64; 3]) -> u64 {
    FxBuildHasher.hash_one([FxBuildHasher.hash_one(words), 1]) >> 8
}

impl Tables<'_> {
    /// Takes the runs. The cache is of no use afterwards.
    pub fn warm_up(&mut self) -> Result<(), Bound> {
        self.cache = Default::default();
        self.is_warming_up = true;
        let result = (0..RUNS).try_for_each(|seed| self.random_run(seed));
        self.is_warming_up = false;
        result
    }

    fn random_run(&mut self, seed: u64) -> Result<(), Bound> {
        let mut state = self.initial_state()?;
        let mut done = Vec::new();
        let mut last_news = 0;
        for time in 0..MAX_STEPS {
            let known = self.steps.table.known.len();
            Access::Write(self).saturate(&mut state, &mut done, None)?;
            let chosen = self.random_transition(&state, seed, time)?;
            let Some(transition) = chosen.filter(|_| time < last_news + MAX_KNOWN_STEPS) else {
                break;
            };
            let mut access = Access::Write(self);
            let variant =
                access.variant(&state, access.transition(transition).step, 0)?.unwrap_or_default();
            access.take(&mut state, transition, variant, Sending::Once)?;
            if self.steps.table.known.len() > known {
                last_news = time;
            }
        }
        Ok(())
    }

    /// Draws a transition that changes something. Each run has its own fast and slow nodes and
    /// relations.
    fn random_transition(
        &mut self,
        state: &State,
        seed: u64,
        time: u64,
    ) -> Result<Option<u32>, Bound> {
        let mut total = 0;
        let mut chosen = None;
        for (node, &configuration) in NodeId::enumerate(&state.nodes) {
            for index in self.transitions(configuration)? {
                let Transition { from, to, received, kind, .. } = self.transition(index);
                if kind == Kind::Failing || to == from && kind != Kind::Visible {
                    continue;
                }
                let first = self
                    .steps
                    .list(received)
                    .first()
                    .map(|&message| self.steps.message(message).fact);
                let relation =
                    first.map_or(0, |fact| 1 + u64::from(self.steps.fact(fact).relation.0));
                let weight =
                    1 << (random([seed, 0, node.0.into()]) % 4 + random([seed, 1, relation]) % 6);
                total += weight;
                if random([seed, time, total]) % total < weight {
                    chosen = Some(index);
                }
            }
        }
        Ok(chosen)
    }
}
