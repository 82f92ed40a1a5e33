//! The search for violations of `never`, on tables of local steps.
//!
//! Such a property needs no fair run, and no message has to be delivered. Nodes have few local states, so each local step
//! is evaluated once, and all reductions come from the results. They need no ground rules.
//!
//! | File | What it leaves out |
//! |---|---|
//! | [`crate::reduce::dead`] | messages that can no longer have an effect |
//! | `places` | the orders of steps that no other node notices |
//! | `system`, with [`search::cover`] | states that have fewer messages or faults left than another one |
//! | [`symmetry`] and `renaming` | states that differ only in names |
//!
//! Each file has its own argument. Together, they show this by induction over the moves of a run: an image of the state of
//! the program, without its dead messages, is covered by what silent paths lead to from some expanded state. The local steps
//! of the run are images of steps in the tables, and its snapshots are images of those that the search tests.

mod places;
mod renaming;
mod runs;
pub mod symmetry;
mod system;

use crate::reduce::Reductions;
use crate::reduce::dead::DeadMessages;
use crate::system::asynchronous::{Asynchronous, Counting};
use dedalus::program::{Feature, Program};
use dedalus::schedule::Schedule;
use places::{FAILURE, Places};
use renaming::Renaming;
use search::cover::Cover;
use search::explore::{Progress, Supervisor};
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use system::Tables;

/// Returns whether the arguments cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        LocalNever | GlobalNever | Reachable | Lattices => true,
        // These are about fair runs.
        Outcome | Choice | Finally | Timely => false,
        // The steps of a place are those of the program, with their restrictions, timers, inputs and faults.
        Serial | Fifo | Timers | Omissions | Duplications | Restarts => true,
        // A step that changes the history or the ledger is not silent.
        Drift | Crashes | SeenCrashes | Inputs | History => true,
    }
}

/// With more distinct steps between local states, finding dead messages costs more than it saves.
const MAX_STEPS: usize = 1 << 18;

/// The maximum number of states that have their turn between two calls of the supervisor.
const MAX_TURN: usize = 1 << 12;

/// Dead messages are first confirmed at this many states, and then whenever they have doubled.
const FIRST_CONFIRMATION: usize = 1 << 6;

/// Why a search has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// It has covered all runs, or all properties are violated.
    Complete,
    /// The supervisor does not need the rest.
    Dismissed,
    /// A rule fails with a runtime error.
    Failure,
    /// A limit was reached. [`Bound::Copies`] means that an ordered channel grows, which needs another search.
    Bound(Bound),
}

/// A search of all runs of a program for violations of its `never` properties.
#[derive(Debug)]
pub struct TableSearch<'p> {
    tables: Tables<'p>,
    cover: Cover,
    /// The transitions of the searches that had to start over.
    earlier: usize,
    /// The number of searches. Each wrong guess of dead messages starts another one.
    pub searches: usize,
}

impl<'p> TableSearch<'p> {
    /// Prepares a search. The program must have a node, and be within [`supports`].
    pub fn new(program: &'p Program, budget: &Budget, reductions: Reductions) -> Self {
        let counting = Counting { cap: 1, ..Counting::default() };
        let system = Asynchronous::grounded(program, None, budget, &counting, Reductions::NONE);
        let mut places = Places::new(system, budget, reductions.mutation);
        if reductions.eager {
            places.dead = DeadMessages::new(program, budget, reductions.mutation);
        }
        if reductions.symmetry {
            places.renaming = Renaming::new(&places.system, &symmetry::classes(program, reductions.mutation));
        }
        let mut tables = Tables::new(places);
        TableSearch { cover: Cover::new(&mut tables), tables, earlier: 0, searches: 1 }
    }

    /// Searches until there is a reason to end.
    pub fn run(&mut self, supervisor: &mut Supervisor<'_>) -> End {
        let budget = self.tables.places.budget.clone();
        let (goals, mut confirm_at) = (self.tables.places.system.program().properties.len(), FIRST_CONFIRMATION);
        loop {
            let turn = (self.cover.states() / 16).clamp(1, MAX_TURN);
            let advanced = self.cover.advance(&mut self.tables, turn, &budget);
            match advanced {
                _ if self.cover.violations.contains_key(&FAILURE) => return End::Failure,
                _ if self.cover.violations.len() == goals => return End::Complete,
                Err(Stop::Bound(bound)) => return End::Bound(bound),
                Err(Stop::RuntimeError { .. }) => unreachable!("internal error: a runtime error without its step"),
                Ok(()) => {}
            }
            let is_complete = self.cover.frontier() == 0;
            if !is_complete && supervisor(self.progress()).is_break() {
                return End::Dismissed;
            }
            // A violation is real even if the guess is wrong, and starting over would lose it.
            if is_complete || self.cover.states() >= confirm_at && self.cover.violations.is_empty() {
                confirm_at = 2 * self.cover.states();
                match self.confirm() {
                    Ok(true) if is_complete => return End::Complete,
                    Ok(true) => {}
                    Ok(false) => self.start_over(),
                    Err(bound) => return End::Bound(bound),
                }
            }
        }
    }

    /// Returns whether all dropped messages are dead.
    fn confirm(&mut self) -> Result<bool, Bound> {
        let Places { dead, system, .. } = &mut self.tables.places;
        match dead {
            Some(known) if known.known_steps() > MAX_STEPS => Ok(dead.take().is_some_and(|dead| !dead.has_dropped())),
            Some(dead) => dead.confirm(system.tables_mut().0),
            None => Ok(true),
        }
    }

    fn start_over(&mut self) {
        if std::env::var_os("WS_TRACE").is_some() {
            eprintln!(
                "over at {} states, work {} dead {:?}",
                self.cover.states(),
                self.tables.places.work,
                self.tables.places.dead.as_ref().map(|d| (d.work, d.known_steps()))
            );
        }
        (self.earlier, self.searches) = (self.earlier + self.cover.transitions, self.searches + 1);
        self.tables.clear();
        self.cover = Cover::new(&mut self.tables);
    }

    /// The size of the last search. The transitions are those of all searches, and include the steps in the tables.
    pub fn progress(&self) -> Progress {
        Progress {
            states: self.cover.states(),
            expanded: self.cover.states() - self.cover.frontier(),
            transitions: self.earlier + self.cover.transitions + self.tables.places.work,
            share: None,
            alarm: !self.cover.violations.is_empty(),
        }
    }

    /// The number of moves that the last search has taken.
    pub fn moves(&self) -> usize {
        self.cover.transitions
    }

    /// Returns a run that violates the property with this index, if the search has found one. With `None`, returns a run
    /// that ends with a runtime error. The run has not been replayed.
    ///
    /// # Errors
    /// Returns an error if a limit is reached, or if the run needs too many copies of a message.
    pub fn run_to(&mut self, property: Option<usize>, budget: &Budget) -> Result<Option<Schedule>, Stop> {
        let goal = property.map_or(FAILURE, |index| index as u32);
        self.tables.places.budget = budget.clone();
        let state = self.cover.violations.get(&goal);
        state.map(|&state| runs::run_to(&mut self.tables, &self.cover, state, goal)).transpose()
    }
}
