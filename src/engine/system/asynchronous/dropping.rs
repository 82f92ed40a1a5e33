//! Drops dead messages ([`crate::reduce::dead`]) in a search for fair runs. All nodes must be `serial`.
//!
//! **Each fair run remains.** In a confirmed search, a buffer has exactly those messages of the program's buffer that are not
//! dead. Where a run of the program delivers a dead message, the search takes the idle step, with the same snapshot and the
//! same output facts. All other deliveries stay, so this run is fair too. The reverse is not true: the program has to take a
//! step for each dead copy.
//!
//! **With persistent sets**, the search still sees each step between local states. Otherwise, take a finite run of the program
//! that ends with the first such step that was not seen. All dropped messages are quiet in it, so the argument for persistent
//! sets applies to it. Each partially expanded state then takes a step of this run, or a step that leaves it possible. No cycle
//! has such a state, so the search takes all steps of the run.
//!
//! The guesses depend on the order of the steps. So such a system has one thread, and is never saved.

use super::{Asynchronous, Caches, Stop, buffer, local};
use crate::reduce::dead::DeadMessages;
use dedalus::program::RelationId;
use search::system::System as _;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;

/// The guesses are first confirmed after this many steps of a search, and then whenever the steps have doubled.
const FIRST_CONFIRMATION: usize = 1 << 8;

/// Dropping messages pays if at least one of this many steps drops one.
const MAX_STEPS_PER_DROP: usize = 64;

/// The guesses of a system, and the statistics of its latest search.
#[derive(Debug)]
pub struct Dropping {
    dead: DeadMessages,
    steps: usize,
    drops: usize,
    /// The number of steps at the next confirmation. `None` between searches.
    confirm_at: Option<usize>,
    /// Whether a guess of this search was wrong.
    is_refuted: bool,
}

impl Asynchronous<'_> {
    /// Lets the system drop dead messages. Each search must begin with [`Self::start_search`], and counts only after
    /// [`Self::confirm_dead_messages`].
    #[must_use]
    pub fn dropping_dead_messages(mut self, budget: &Budget) -> Self {
        let dead = DeadMessages::new(self.program, budget, self.reduced.mutation());
        self.dropping =
            dead.map(|dead| Box::new(Dropping { dead, steps: 0, drops: 0, confirm_at: None, is_refuted: false }));
        self
    }

    /// Prepares a search in which all messages of these relations count as pumped. The system must have no symmetry.
    pub fn start_search(&mut self, pumped: &BTreeSet<RelationId>) {
        if self.pumped_relations != *pumped {
            (self.pumped_relations, self.caches) = (pumped.clone(), Caches::default());
        }
        if !pumped.is_empty() {
            self.reduced.stop_looking_ahead();
        }
        if let Some(dropping) = &mut self.dropping {
            (dropping.steps, dropping.drops) = (0, 0);
            (dropping.confirm_at, dropping.is_refuted) = (Some(FIRST_CONFIRMATION), false);
        }
    }

    /// Ends a search, and returns whether all messages that it has dropped are dead.
    ///
    /// # Errors
    /// Returns an error if a limit on time or memory is reached.
    pub fn confirm_dead_messages(&mut self) -> Result<bool, Bound> {
        let Some(dropping) = &mut self.dropping else { return Ok(true) };
        dropping.confirm_at = None;
        dropping.is_refuted = dropping.is_refuted || !dropping.dead.confirm(&mut self.steps)?;
        Ok(!dropping.is_refuted)
    }

    /// Whether the latest search has dropped enough messages to be much smaller, and none of them wrongly.
    pub fn drops_often(&self) -> bool {
        self.dropping.as_ref().is_some_and(|last| !last.is_refuted && last.drops * MAX_STEPS_PER_DROP > last.steps)
    }

    /// Drops the dead messages after a step of `node` from `state` to `next`. Fails if a guess was wrong.
    #[inline(never)]
    pub(super) fn drop_dead_messages(&mut self, state: &[u32], node: u32, next: &mut [u32]) -> Result<(), Stop> {
        let nodes = self.nodes() as u32;
        let Some(dropping) = &mut self.dropping else { return Ok(()) };
        dropping.steps += 1;
        if !dropping.is_refuted && dropping.confirm_at.is_some_and(|at| dropping.steps >= at) {
            dropping.confirm_at = Some(2 * dropping.steps);
            dropping.is_refuted = !dropping.dead.confirm(&mut self.steps)?;
        }
        if dropping.is_refuted {
            return Err(Bound::Copies.into());
        }
        // Nothing reaches a node that has crashed.
        if !self.ledger.as_ref().is_some_and(|ledger| ledger.has_crashed(next[next.len() - 1], node)) {
            dropping.dead.note_step(node, local(state, node), local(next, node));
        }
        for node in 0..nodes {
            let key = [node, local(next, node), buffer(next, node)];
            if key[1..] != [local(state, node), buffer(state, node)] {
                let pruned = dropping.dead.prune((&mut self.steps, &mut self.traffic), key)?;
                dropping.drops += usize::from(pruned != key[2]);
                next[2 * node as usize + 1] = pruned;
            }
        }
        Ok(())
    }
}
