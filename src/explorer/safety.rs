//! The search for violations of `never`, on tables of local steps.
//!
//! Such a property needs no fair run, and no message has to be delivered. Nodes have few local
//! states, so each local step is evaluated once, and all reductions come from the results.
//!
//! | File | What it leaves out |
//! |---|---|
//! | [`crate::reduction::dead`] | messages that can no longer have an effect |
//! | `node_states` | the orders of steps that no other node notices |
//! | `system`, with [`search::cover`] | states that have fewer messages or faults left than another one |
//! | [`symmetry`] and `renaming` | states that differ only in names |
//!
//! Each file has its own argument. Together, they show this by induction over the moves of a run:
//! an image of the state of the program, without its dead messages, is covered by what silent paths
//! lead to from some expanded state. The local steps of the run are images of steps in the tables,
//! and its snapshots are images of those that the search tests.

mod node_states;
mod runs;
mod system;

use crate::driver::{End, Search};
use crate::reduction::dead::DeadMessages;
use crate::reduction::renaming::Renaming;
use crate::reduction::{Reductions, Savings};
use crate::system::asynchronous::profile::{self, StateProfile};
use crate::system::asynchronous::{Asynchronous, Counting};
use dedalus::program::{Feature, Program};
use dedalus::schedule::Schedule;
use node_states::{FAILURE, NodeStates};
use search::checkpoint::{Reader, Writer};
use search::cover::{Cover, Store};
use search::explore::Progress;
use search::sorting::InsertAll;
use search::system::{Stop, System as _};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use std::io;
use system::Tables;

/// Returns whether the arguments cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        LocalNever | GlobalNever | Reachable | Lattices => true,
        // These are about fair runs.
        Outcome | Choice | Finally | Timely => false,
        // The steps of a node state are those of the program, with their restrictions, timers,
        // inputs and faults.
        Serial | Fifo | Timers | Omissions | Duplications | Restarts => true,
        // A step that changes the history or the adversary is not silent.
        Drift | Crashes | SeenCrashes | Inputs | Must | History => true,
    }
}

/// Dead messages are first confirmed at this many states, and then whenever they have doubled.
const FIRST_CONFIRMATION: usize = 1 << 6;

/// A search of all runs of a program for violations of its `never` properties.
#[derive(Debug)]
pub struct TableSearch<'p> {
    tables: Tables<'p>,
    cover: Cover,
    /// After the search, the words of the states on the paths to violations, and of those that show
    /// its profile.
    words: BTreeMap<u32, Vec<u32>>,
    /// The number of states at which dead messages are confirmed next.
    confirm_at: usize,
    /// The work of the searches that had to start over.
    earlier: usize,
    /// The number of searches. Each wrong guess of dead messages starts another one.
    pub searches: usize,
}

impl<'p> TableSearch<'p> {
    /// Prepares a search. The program must have a node, and be within [`supports`].
    pub fn new(program: &'p Program, budget: &Budget, reductions: Reductions) -> Self {
        let counting = Counting { cap: 1, ..Counting::default() };
        let system = Asynchronous::new(program, budget, &counting);
        let mut node_states = NodeStates::new(system, budget, reductions.mutation);
        if reductions.eager {
            node_states.dead = DeadMessages::new(program, budget, reductions.mutation);
        }
        if reductions.symmetry {
            node_states.renaming = Renaming::new(
                &node_states.system,
                &crate::reduction::symmetry::classes(program, reductions.mutation),
            );
        }
        let mut tables = Tables::new(node_states);
        let cover = tables.start();
        let words = BTreeMap::new();
        TableSearch {
            cover,
            words,
            tables,
            confirm_at: FIRST_CONFIRMATION,
            earlier: 0,
            searches: 1,
        }
    }

    /// Returns the end of a search whose violations leave nothing to find.
    fn early_end(&self) -> Option<End> {
        let violations = &self.cover.violations;
        let are_all_violated = violations.len() == self.system().program.properties.len();
        if violations.contains_key(&FAILURE) {
            Some(End::Failure)
        } else {
            are_all_violated.then_some(End::Complete)
        }
    }

    /// Returns whether all dropped messages are dead.
    fn confirm(&mut self) -> Result<bool, Bound> {
        let max_steps = self.tables.node_states.max_steps();
        let NodeStates { dead, system, .. } = &mut self.tables.node_states;
        match dead {
            Some(known) if known.known_steps() > max_steps => {
                Ok(dead.take().is_some_and(|dead| !dead.has_dropped()))
            }
            Some(dead) => dead.confirm(system.tables_mut().0),
            None => Ok(true),
        }
    }

    fn start_over(&mut self) {
        self.earlier = self.progress().transitions;
        self.searches += 1;
        self.tables.clear();
        self.cover = self.tables.start();
    }

    /// Returns what varies most in the states of a search that has reached a limit. `None` if they
    /// are lost.
    pub fn profile(&mut self) -> Option<StateProfile> {
        let count = self.cover.states();
        let words = &self.words;
        let is_kept = profile::samples(count).all(|state| words.contains_key(&(state as u32)));
        is_kept.then(|| {
            self.tables.node_states.system.profile(count, &|state| &words[&(state as u32)])
        })
    }

    /// The transition system whose steps are in the tables.
    pub fn system(&self) -> &Asynchronous<'p> {
        &self.tables.node_states.system
    }

    /// The number of moves that the last search has taken.
    pub fn moves(&self) -> usize {
        self.cover.transitions
    }

    /// Returns what the reductions have left out.
    pub fn savings(&self) -> Savings {
        let NodeStates { dead, renaming, .. } = &self.tables.node_states;
        Savings {
            covered: (self.cover.states() - self.cover.frontier())
                .saturating_sub(self.cover.expanded),
            dead: dead.as_ref().map_or(0, DeadMessages::dropped),
            symmetric: renaming.as_ref().map_or(0, |renaming| renaming.values().len()),
            ..Savings::default()
        }
    }

    /// Returns a run that violates the property with this index, if the search has found one. With
    /// `None`, returns a run that ends with a runtime error. The run has not been replayed. On
    /// ordered channels, it lacks the steps that deliver dead messages, and may be no run of the
    /// program even with them.
    ///
    /// # Errors
    /// Returns an error if a limit is reached, or if the run needs too many copies of a message.
    pub fn run_to(
        &mut self,
        property: Option<usize>,
        budget: &Budget,
    ) -> Result<Option<Schedule>, Stop> {
        let goal = property.map_or(FAILURE, |index| index as u32);
        self.tables.node_states.set_budget(budget);
        let state = self.cover.violations.get(&goal);
        state
            .map(|&state| runs::run_to(&mut self.tables, (&self.cover, &self.words), state, goal))
            .transpose()
    }
}

impl Search for TableSearch<'_> {
    fn progress(&self) -> Progress {
        Progress {
            states: self.cover.states(),
            expanded: self.cover.states() - self.cover.frontier(),
            transitions: self.earlier + self.cover.transitions + self.tables.node_states.work,
            violates_invariant: !self.cover.violations.is_empty(),
        }
    }

    fn has_wide_states(&self) -> bool {
        false
    }

    fn may_pause(&self) -> bool {
        self.cover.is_between_rounds() && self.cover.frontier() > 0 && self.early_end().is_none()
    }

    fn advance(&mut self, store: &mut dyn Store) -> Result<Option<End>, Bound> {
        if let end @ Some(_) = self.early_end() {
            return Ok(end);
        }
        let is_complete = self.cover.is_complete();
        // A violation is real even if the guess is wrong, and starting over would lose it.
        let is_due = self.cover.states() >= self.confirm_at && self.cover.is_between_rounds();
        if is_complete || is_due && self.cover.violations.is_empty() {
            let is_confirmed = self.confirm()?;
            self.confirm_at = 2 * self.cover.states();
            if !is_confirmed {
                self.start_over();
                store.clear();
            } else if is_complete {
                return Ok(Some(End::Complete));
            }
        }
        let budget = &self.tables.node_states.budget.clone();
        match self.cover.advance(&mut self.tables, store, budget) {
            Err(Stop::Bound(bound)) => Err(bound),
            Err(Stop::RuntimeError { .. }) => {
                unreachable!("internal error: a runtime error without its step")
            }
            Ok(()) => Ok(None),
        }
    }

    fn finish(&mut self, store: &mut dyn Store, end: End) -> End {
        let paths = self.cover.violations.values().flat_map(|&state| self.cover.path(state));
        let samples =
            profile::samples(self.cover.states()).filter(|_| matches!(end, End::Bound(_)));
        let states: Vec<u32> = paths.chain(samples.map(|state| state as u32)).collect();
        let fetched = if states.is_empty() {
            Ok(Vec::new())
        } else {
            self.cover.fetch(store, &states).map(|all| all.words)
        };
        match fetched {
            Ok(words) => {
                let width = self.system().width();
                self.words = states
                    .into_iter()
                    .zip(words.chunks_exact(width).map(<[u32]>::to_vec))
                    .insert_all();
                end
            }
            Err(bound) => {
                self.cover.violations.clear();
                End::Bound(bound)
            }
        }
    }

    fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.tables.save(to)?;
        to.put(&self.cover)?;
        to.put(&self.confirm_at)?;
        to.put(&self.earlier)?;
        to.put(&self.searches)
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.tables.restore(from)?;
        self.cover = from.get()?;
        self.confirm_at = from.get()?;
        self.earlier = from.get()?;
        self.searches = from.get()?;
        Ok(())
    }
}
