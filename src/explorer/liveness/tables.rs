//! Everything that the search remembers apart from its states.
//!
//! Expanding a state takes only a few [`Query`]s, most of which were asked before. Threads expand
//! states as far as the remembered answers go, and one thread then computes the missing ones in the
//! order of the states, so no number depends on the threads. [`Access`] lets both do so with the
//! same code.

use super::configurations::{Configuration, Sending};
use super::cycles::Cycles;
use super::dead::Dead;
use super::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use super::monotonicity::needs_every_snapshot;
use super::moves::Transition;
use super::partial_order::Commutation;
use super::steps::Steps;
use super::{Options, Precision};
use crate::reduction::Reductions;
use crate::reduction::renaming::Renaming;
use bytemuck::{Pod, cast};
use dedalus::program::{NodeId, Program};
use rustc_hash::FxHashMap;
use search::words::{growth_of, map_growth};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// A question whose answer is one word. [`Tables::compute`] leads to the function that describes
/// each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Query {
    Summary { configuration: ConfigurationId },
    Free { configuration: ConfigurationId },
    Receive { configuration: ConfigurationId, messages: List<MessageId>, sending: Sending },
    WithCounters { configuration: ConfigurationId, counters: u32 },
    Crashed { configuration: ConfigurationId },
    Variants { adversary: u32, step: StepId },
    Inputs { adversary: u32 },
    Record { step: StepId, history: u32, adversary: u32 },
    Available { configuration: ConfigurationId, without: Option<MessageId> },
    Union(List<MessageId>, List<MessageId>),
    // The answers from here on depend on the known steps.
    MustMove { configuration: ConfigurationId },
    Rests { configuration: ConfigurationId },
    Consequences { component: u32, message: Option<MessageId> },
    Accepts { local: LocalRef, counters: u32, messages: List<MessageId> },
    MaySend { local: LocalRef, counters: u32, available: List<MessageId> },
    EverSends { node: NodeId, clock: u32 },
    Matters { configuration: ConfigurationId, messages: List<MessageId> },
    Candidates { configuration: ConfigurationId },
    Commutes(Commutation),
}

impl Query {
    fn is_guess(&self) -> bool {
        use Query::*;
        match self {
            Summary { .. }
            | Free { .. }
            | Receive { .. }
            | WithCounters { .. }
            | Crashed { .. } => false,
            Variants { .. } | Inputs { .. } | Record { .. } | Available { .. } | Union(..) => false,
            MustMove { .. }
            | Rests { .. }
            | Consequences { .. }
            | Accepts { .. }
            | MaySend { .. } => true,
            EverSends { .. } | Matters { .. } | Candidates { .. } | Commutes(_) => true,
        }
    }
}

/// A configuration, and what was computed about it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Entry {
    pub configuration: Configuration,
    /// The part of it that a covering configuration must share, and the multiset of its other due
    /// messages.
    pub class: List,
    pub owed: List<MessageId>,
    /// Whether some message is due more than once.
    pub has_copies: bool,
    /// The indices of its transitions.
    pub transitions: Option<Range<u32>>,
    pub summary: Option<u32>,
    pub free: Option<u32>,
    /// The latest traversal that has visited it.
    pub visit: u32,
}

/// What is forgotten when the search starts over.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Cache {
    pub entries: Vec<Entry>,
    pub numbers: FxHashMap<Configuration, ConfigurationId>,
    pub transitions: Vec<Transition>,
    pub visits: u32,
    answers: FxHashMap<Query, u32>,
    /// These answers are also forgotten when the known steps are analyzed again.
    pub guesses: FxHashMap<Query, u32>,
    /// Whether a relation has got its first lasting message, which changes the classes of states.
    pub is_outdated: bool,
}

/// What the search keeps when it starts over, in addition to the steps.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Learned {
    pub precision: Precision,
    /// Whether the search relies on symmetry instead of guesses, so that it need not know the
    /// images of its steps.
    pub counts_orbits: bool,
    pub dead: Dead,
    pub cycles: Cycles,
    /// For each relation, whether one of its messages has been lasting.
    pub has_lasted: Vec<bool>,
    /// For each node, whether it has got an early fact.
    pub has_early_facts: Vec<bool>,
    /// For each node, the number of steps that became known by commuting.
    pub commuted: Vec<usize>,
    /// The number of transitions between configurations that were computed, and similar units of
    /// work.
    pub work: usize,
}

/// The tables of a search.
#[derive(Debug)]
pub struct Tables<'p> {
    pub steps: Steps<'p>,
    pub cache: Cache,
    pub learned: Learned,
    pub renaming: Option<Renaming>,
    pub reductions: Reductions,
    /// Whether the program allows partial-order reduction.
    pub may_reorder: bool,
    pub nodes: usize,
    /// Whether configurations include snapshots, because all of these are tested.
    pub tests_snapshots: bool,
    /// Whether random runs are filling the table. They drop no messages, and take no batches.
    pub is_warming_up: bool,
    /// The work at which a computation ends with [`Bound::Transitions`]. What it has remembered
    /// stays valid.
    pub max_work: usize,
}

impl std::ops::Index<ConfigurationId> for Tables<'_> {
    type Output = Configuration;

    fn index(&self, configuration: ConfigurationId) -> &Configuration {
        &self.entry(configuration).configuration
    }
}

impl<'p> Tables<'p> {
    pub fn new(program: &'p Program, budget: &Budget, options: &Options) -> Self {
        let nodes = program.nodes.len();
        let tests_snapshots = needs_every_snapshot(program);
        let learned = Learned {
            has_lasted: vec![false; program.relations.len()],
            has_early_facts: vec![false; nodes],
            commuted: vec![0; nodes],
            ..Learned::default()
        };
        Tables {
            steps: Steps::new(program, budget, options),
            cache: Cache::default(),
            learned,
            renaming: None,
            reductions: options.reductions,
            may_reorder: !tests_snapshots && program.is_within(super::partial_order::supports),
            nodes,
            tests_snapshots,
            is_warming_up: false,
            max_work: usize::MAX,
        }
    }

    pub fn entry(&self, configuration: ConfigurationId) -> &Entry {
        &self.cache.entries[configuration]
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn next_growth(&self) -> usize {
        let Cache { entries, numbers, transitions, answers, guesses, .. } = &self.cache;
        let maps = map_growth(numbers)
            + map_growth(answers)
            + map_growth(guesses)
            + self.learned.dead.growth();
        let renaming = self.renaming.as_ref().map_or(0, Renaming::growth);
        self.steps.growth() + growth_of(entries) + growth_of(transitions) + maps + renaming
    }

    /// Counts a unit of work, and checks the limits now and then.
    pub fn tick(&mut self) -> Result<(), Bound> {
        self.learned.work += 1;
        if self.learned.work.is_multiple_of(256) {
            self.steps.budget.check_growth(self.next_growth())
        } else {
            Ok(())
        }
    }

    /// Returns whether steps have become known since their cycles were analyzed.
    pub fn has_new_steps(&self) -> bool {
        self.learned.cycles.analyzed < self.steps.table.known.len()
    }

    /// Fails if the work has reached its limit.
    pub fn check_work(&self) -> Result<(), Bound> {
        if self.learned.work > self.max_work { Err(Bound::Transitions) } else { Ok(()) }
    }

    #[inline]
    fn remembered(&self, query: Query) -> Option<u32> {
        match query {
            Query::Summary { configuration } => self.entry(configuration).summary,
            Query::Free { configuration } => self.entry(configuration).free,
            _ if query.is_guess() => self.cache.guesses.get(&query).copied(),
            _ => self.cache.answers.get(&query).copied(),
        }
    }

    /// Answers a query, from memory if possible. `T` must be the type that its function in
    /// [`Self::compute`] returns.
    pub fn ask<T: Pod>(&mut self, query: Query) -> Result<T, Bound> {
        self.remembered(query).map_or_else(|| self.compute(query), Ok).map(cast)
    }

    /// Computes the answer to a query, and remembers it.
    fn compute(&mut self, query: Query) -> Result<u32, Bound> {
        let answer = match query {
            Query::Summary { configuration } => self.summarize(configuration)?.0,
            Query::Free { configuration } => self.free_steps(configuration)?.0,
            Query::Receive { configuration, messages, sending } => {
                self.receive(configuration, messages, sending)?.0
            }
            Query::WithCounters { configuration, counters } => {
                self.with_counters(configuration, counters)?.0
            }
            Query::Crashed { configuration } => self.crashed(configuration).0,
            Query::Variants { adversary, step } => self.variants(adversary, step)?.0,
            Query::Inputs { adversary } => self.inputs(adversary).0,
            Query::Record { step, history, adversary } => self.record(step, history, adversary)?,
            Query::Available { configuration, without } => self.available(configuration, without).0,
            Query::Union(one, other) => {
                self.steps.set([self.steps.list(one), self.steps.list(other)].concat()).0
            }
            Query::MustMove { configuration } => self.must_move(configuration)?.into(),
            Query::Rests { configuration } => self.rests(configuration)?.0,
            Query::Consequences { component, message } => self.consequences(component, message).0,
            Query::Accepts { local, counters, messages } => {
                self.accepts(local, counters, messages)?.into()
            }
            Query::MaySend { local, counters, available } => {
                self.may_send(local, counters, available)?.0
            }
            Query::EverSends { node, clock } => self.ever_sends(node, clock).0,
            Query::Matters { configuration, messages } => {
                self.matters(configuration, messages)?.into()
            }
            Query::Candidates { configuration } => self.eager_candidates(configuration)?.0,
            Query::Commutes(question) => self.commutes(question)?.0,
        };
        match query {
            Query::Summary { configuration } => {
                self.cache.entries[configuration].summary = Some(answer)
            }
            Query::Free { configuration } => self.cache.entries[configuration].free = Some(answer),
            _ if query.is_guess() => drop(self.cache.guesses.insert(query, answer)),
            _ => drop(self.cache.answers.insert(query, answer)),
        }
        Ok(answer)
    }
}

/// The tables, with or without the right to add to them.
pub enum Access<'t, 'p> {
    Read(&'t Tables<'p>),
    Write(&'t mut Tables<'p>),
}

impl<'p> std::ops::Deref for Access<'_, 'p> {
    type Target = Tables<'p>;

    fn deref(&self) -> &Tables<'p> {
        match self {
            Access::Read(tables) => tables,
            Access::Write(tables) => tables,
        }
    }
}

impl<'p> Access<'_, 'p> {
    /// Returns the tables for a computation. A reader may do no work at all, so it gets the error
    /// for too much work.
    pub fn write(&mut self) -> Result<&mut Tables<'p>, Bound> {
        match self {
            Access::Read(_) => Err(Bound::Transitions),
            Access::Write(tables) => Ok(tables),
        }
    }

    #[inline]
    pub fn ask<T: Pod>(&mut self, query: Query) -> Result<T, Bound> {
        self.remembered(query).map_or_else(|| self.write()?.compute(query), Ok).map(cast)
    }

    /// Answers a query whose answer is yes or no.
    #[inline]
    pub fn holds(&mut self, query: Query) -> Result<bool, Bound> {
        Ok(self.ask::<u32>(query)? != 0)
    }

    /// Returns the record with this index in a list, if there is one.
    pub fn record_at<T: Pod>(&self, list: List<T>, index: usize) -> Option<T> {
        self.steps.list(list).get(index).copied()
    }

    /// Answers a query whose answer is a list with one member.
    pub fn ask_for<T: Pod>(&mut self, query: Query) -> Result<T, Bound> {
        let list = self.ask(query)?;
        Ok(self.record_at(list, 0).expect("internal error: an answer of the wrong shape"))
    }
}
