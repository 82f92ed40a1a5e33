//! Everything that the search remembers apart from its states.
//!
//! Expanding a state takes only a few memoized [queries](TableQuery), most of which were asked
//! before. So threads first expand states in parallel, as far as the memoized answers go. One
//! thread then computes the missing answers in the order of the states, which keeps all identifiers
//! independent of the number of threads. [`TableAccess`] lets both passes share their code.
//!
//! A *configuration* is the local state of one node with the messages in flight to it, and *mail*
//! is a set of messages, grouped by addressee. A local step is *known* once the search has found it
//! possible.

use super::FairSearchOptions;
use super::causal::{Past, SendingStep};
use super::configurations::{Configuration, ConfigurationEntry, Precision, SendMode};
use super::counters::CounterSet;
use super::cycles::CycleAnalysis;
use super::dead::DeadGuesses;
use super::ids::{ConfigurationId, List, LocalRef, MessageId, RelationSubset, StepId};
use super::messages::{IncomingChannel, Mail};
use super::monotonicity::needs_every_snapshot;
use super::partial_order::{self, Commutation, CommutedSteps};
use super::repetition::unordered_messages;
use super::steps::Steps;
use super::transitions::Transition;
use crate::driver::has_evaluated_too_much;
use crate::reduction::Reductions;
use crate::reduction::renaming::Renaming;
use bytemuck::{Pod, cast};
use dedalus::program::{Feature, NodeId, Program, RelationId};
use rustc_hash::FxHashMap;
use search::system::SearchStop;
use search::words::{growth_of, map_growth};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The units of work between two checks of time and memory.
const WORK_PER_BUDGET_CHECK: usize = 256;

/// A memoized call. Each variant has the name and the arguments of a method of [`FairTables`] or
/// [`Steps`], which documents it: `MustMove` calls [`FairTables::must_move`], for example.
///
/// Every answer is stored as one word. A `bool` is 0 or 1, `None` is [`List::NONE`], and a struct
/// is interned as a list with one member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum TableQuery {
    /// What a node can do after steps that no other node notices.
    ClosureSummary { configuration: ConfigurationId },
    /// The steps that the search takes at once, such as retries.
    Saturation { configuration: ConfigurationId },
    /// A configuration after messages were sent to it.
    WithMessages {
        configuration: ConfigurationId,
        messages: List<MessageId>,
        stamp: Past,
        sending: SendMode,
    },
    /// A configuration after its node has sent causal messages.
    WithSendingStep { configuration: ConfigurationId },
    /// A configuration after the last causal copy of some step has arrived, at any node.
    WithoutSendingStep { configuration: ConfigurationId, step: SendingStep },
    /// A configuration after a limit on restarts or inputs was used up.
    WithCounters { configuration: ConfigurationId, counters: CounterSet },
    /// A configuration after its node has crashed.
    AfterCrash { configuration: ConfigurationId },
    /// The ways in which faults can strike a step.
    FaultVariants { adversary: u32, step: StepId },
    /// The inputs of a run so far.
    InputsTaken { adversary: u32 },
    /// The facts of the `history` relations after a step.
    HistoryAfter { step: StepId, history: u32, adversary: u32 },
    /// The messages in a buffer that can arrive while `withheld` does not.
    AvailableMessages { configuration: ConfigurationId, withheld: Option<MessageId> },
    /// The union of two sets.
    Union(List<MessageId>, List<MessageId>),
    /// The mail that does not travel on one channel.
    WithoutChannel { mail: Mail, to: NodeId, channel: IncomingChannel },

    /// Whether a node has to take a step that others notice before it can enter a loop.
    MustMove { configuration: ConfigurationId },
    /// The configurations in which a node can enter a loop without such a step.
    RestPoints { configuration: ConfigurationId },
    /// What a node always sends when it consumes a message in a loop.
    CertainlySent { component: u32, consumed: Option<MessageId> },
    /// Whether a node can stay in a loop while it is sent these messages.
    LoopCanConsume { local: LocalRef, counters: CounterSet, messages: List<MessageId> },
    /// What a node can send in the future if it may receive these messages.
    PossibleMail { local: LocalRef, counters: CounterSet, available: List<MessageId> },
    /// What a node can send in the future, whatever it receives.
    AllKnownMail { node: NodeId, clock: u32 },
    /// Whether it matters to a node that these messages are sent to it.
    IsAffectedBy { configuration: ConfigurationId, messages: List<MessageId> },
    /// The deliveries that partial-order reduction may try to put before all other steps.
    EagerCandidates { configuration: ConfigurationId },
    /// What a node's other steps send, provided that such a delivery commutes with them.
    MailIfCommuting(Commutation),
}

impl TableQuery {
    /// Returns whether the answer has to be computed again when more steps are known.
    fn is_guess(&self) -> bool {
        match self {
            Self::ClosureSummary { .. }
            | Self::Saturation { .. }
            | Self::WithMessages { .. }
            | Self::WithSendingStep { .. }
            | Self::WithoutSendingStep { .. }
            | Self::WithCounters { .. }
            | Self::AfterCrash { .. }
            | Self::FaultVariants { .. }
            | Self::InputsTaken { .. }
            | Self::HistoryAfter { .. }
            | Self::AvailableMessages { .. }
            | Self::Union(..)
            | Self::WithoutChannel { .. } => false,
            Self::MustMove { .. }
            | Self::RestPoints { .. }
            | Self::CertainlySent { .. }
            | Self::LoopCanConsume { .. }
            | Self::PossibleMail { .. }
            | Self::AllKnownMail { .. }
            | Self::IsAffectedBy { .. }
            | Self::EagerCandidates { .. }
            | Self::MailIfCommuting(_) => true,
        }
    }
}

/// The configurations and the memoized answers, which the search forgets when it starts over.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct ConfigurationCache {
    pub entries: Vec<ConfigurationEntry>,
    pub configuration_ids: FxHashMap<Configuration, ConfigurationId>,
    pub transitions: Vec<Transition>,
    /// Numbers the traversals of silent paths. See [`ConfigurationEntry::last_traversal`].
    pub current_traversal: u32,
    answers: FxHashMap<TableQuery, u32>,
    /// The answers that [`FairTables::analyze_known_steps`] forgets.
    guesses: FxHashMap<TableQuery, u32>,
    /// What the search assumes can be sent with or after each message ([`super::superseded`]).
    pub followers: BTreeMap<MessageId, List<MessageId>>,
    /// A relation that has got its first lasting message (one whose copies are not counted) since
    /// the last start. That invalidates [`ConfigurationEntry::class`], so the search has to start
    /// over.
    pub newly_lasting: Option<RelationId>,
    /// A relation that has left [`SearchMemory::repeated_relations`] since the last start.
    pub newly_counted: Option<RelationId>,
    /// A relation with so many [premature](super::premature) messages that they should wait.
    pub piling_up: Option<RelationId>,
}

/// What the search keeps when it starts over, in addition to the steps.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct SearchMemory {
    pub precision: Precision,
    /// See [`super::superseded`].
    pub orders_lasting: bool,
    /// Whether [premature](super::premature) messages wait. Until they pile up, they do not.
    pub postpones: bool,
    /// Whether partial-order reduction is off, usually because it has saved too few states.
    pub takes_all_moves: bool,
    /// The symmetric images of the first this many known steps are known too.
    pub renamed_steps: usize,
    pub dead: DeadGuesses,
    pub cycles: CycleAnalysis,
    /// For each message, whether no run sends it twice. Empty until eager steps need it.
    pub is_unique: Vec<bool>,
    /// The relations of which some message has been lasting.
    pub lasting_relations: RelationSubset,
    /// The relations whose messages are always lasting ([`super::repetition`]).
    pub repeated_relations: RelationSubset,
    /// For each node, whether it has got an early fact: a message that is stored as soon as it is
    /// sent.
    pub has_early_facts: Vec<bool>,
    /// For each node, what the tests of whether steps commute have made known.
    pub commuted_steps: Vec<CommutedSteps>,
    /// The work so far, which counts against `--max-transitions`. A unit is the computation of one
    /// [`Transition`], or something of similar cost.
    pub work: usize,
}

/// The tables of a search for fair runs. Most files of the search add methods to this type, which
/// fail with a [`Bound`] if they reach a limit.
#[derive(Debug)]
pub(super) struct FairTables<'p> {
    pub steps: Steps<'p>,
    pub cache: ConfigurationCache,
    pub learned: SearchMemory,
    /// The symmetries of the program, while symmetry reduction is on.
    pub renaming: Option<Renaming>,
    pub reductions: Reductions,
    /// Whether partial-order reduction is sound for the program.
    pub may_reorder: bool,
    /// Whether that includes eager steps.
    pub may_be_eager: bool,
    /// Whether some messages are [causal](super::causal).
    pub has_pasts: bool,
    pub node_count: usize,
    /// Whether the snapshots of stems are tested, and not only those of loops. See
    /// [`needs_every_snapshot`].
    pub tests_every_snapshot: bool,
    /// Whether the random runs of [`super::warm_up`] are under way. They guess no dead messages,
    /// and take no batches.
    pub is_warming_up: bool,
    /// Beyond this value of [`SearchMemory::work`], computations end with [`Bound::Transitions`].
    /// What they have memoized stays valid, so they can be repeated with a higher limit.
    pub max_work: usize,
    /// The same for [`Self::total_work`], at which the search lets other jobs work.
    pub pause_at: usize,
}

impl std::ops::Index<ConfigurationId> for FairTables<'_> {
    type Output = Configuration;

    fn index(&self, configuration: ConfigurationId) -> &Configuration {
        &self.entry(configuration).configuration
    }
}

impl<'p> FairTables<'p> {
    pub(super) fn new(program: &'p Program, budget: &Budget, options: &FairSearchOptions) -> Self {
        let node_count = program.nodes.len();
        let tests_every_snapshot = needs_every_snapshot(program);
        let repeated_relations = if options.repeats_messages {
            unordered_messages(program)
        } else {
            RelationSubset::empty(program)
        };
        let learned = SearchMemory {
            lasting_relations: repeated_relations.clone(),
            repeated_relations,
            has_early_facts: vec![false; node_count],
            commuted_steps: vec![CommutedSteps::default(); node_count],
            ..SearchMemory::default()
        };
        FairTables {
            steps: Steps::new(program, budget, options),
            cache: ConfigurationCache::default(),
            learned,
            renaming: None,
            reductions: options.reductions,
            may_reorder: !tests_every_snapshot && program.is_supported_by(partial_order::supports),
            may_be_eager: program.is_supported_by(partial_order::eager_steps_support),
            has_pasts: program.has(Feature::Causal),
            node_count,
            tests_every_snapshot,
            is_warming_up: false,
            max_work: usize::MAX,
            pause_at: usize::MAX,
        }
    }

    pub(super) fn entry(&self, configuration: ConfigurationId) -> &ConfigurationEntry {
        &self.cache.entries[configuration]
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(super) fn next_growth(&self) -> usize {
        self.steps.growth()
            + growth_of(&self.cache.entries)
            + growth_of(&self.cache.transitions)
            + map_growth(&self.cache.configuration_ids)
            + map_growth(&self.cache.answers)
            + map_growth(&self.cache.guesses)
            + self.learned.dead.growth()
            + self.renaming.as_ref().map_or(0, Renaming::growth)
    }

    /// Counts a unit of work, and checks time and memory now and then.
    pub(super) fn count_work(&mut self) -> Result<(), SearchStop> {
        self.learned.work += 1;
        if self.learned.work.is_multiple_of(WORK_PER_BUDGET_CHECK) {
            self.steps.budget.check_growth(self.next_growth())?;
        }
        Ok(())
    }

    /// The work on the tables, including the evaluation of local steps.
    pub(super) fn total_work(&self) -> usize {
        self.learned.work + self.steps.evaluation_work()
    }

    /// Fails if the work has exceeded the budget, [`Self::max_work`] or [`Self::pause_at`].
    pub(super) fn check_work(&self) -> Result<(), SearchStop> {
        if self.learned.work > self.max_work
            || has_evaluated_too_much(self.steps.evaluation_work(), &self.steps.budget)
        {
            return Err(Bound::Transitions.into());
        }
        self.check_pause()
    }

    /// Fails if the work has exceeded [`Self::pause_at`].
    pub(super) fn check_pause(&self) -> Result<(), SearchStop> {
        if self.total_work() > self.pause_at { Err(Bound::Transitions.into()) } else { Ok(()) }
    }

    /// The number of questions about the future that were computed since
    /// [`Self::analyze_known_steps`], and not just looked up.
    pub(super) fn computed_guesses(&self) -> usize {
        self.cache.guesses.len()
    }

    /// Returns whether steps have become known since [`Self::analyze_known_steps`].
    pub(super) fn has_new_steps(&self) -> bool {
        self.learned.cycles.analyzed_steps < self.steps.table.known.len()
    }

    /// Brings the cyclic steps up to date, and forgets the answers that came from fewer steps.
    pub(super) fn analyze_known_steps(&mut self) -> Result<(), SearchStop> {
        self.learn_images()?;
        if self.has_new_steps() {
            self.steps.update_heights();
            self.learned.cycles = CycleAnalysis::analyze(&self.steps);
        }
        self.learned.is_unique.clear();
        self.cache.guesses.clear();
        Ok(())
    }

    /// Answers a query, from memory if possible. `T` must be the type of its answer.
    pub(super) fn ask<T: Pod>(&mut self, query: TableQuery) -> Result<T, SearchStop> {
        TableAccess::Write(self).ask(query)
    }

    #[inline]
    fn memoized(&self, query: TableQuery) -> Option<u32> {
        match query {
            // These two are asked so often that they bypass the hash maps.
            TableQuery::ClosureSummary { configuration } => {
                self.entry(configuration).closure_summary
            }
            TableQuery::Saturation { configuration } => self.entry(configuration).saturation,
            _ if query.is_guess() => self.cache.guesses.get(&query).copied(),
            _ => self.cache.answers.get(&query).copied(),
        }
    }

    fn compute_and_memoize(&mut self, query: TableQuery) -> Result<u32, SearchStop> {
        let answer = self.compute(query)?;
        match query {
            TableQuery::ClosureSummary { configuration } => {
                self.cache.entries[configuration].closure_summary = Some(answer);
            }
            TableQuery::Saturation { configuration } => {
                self.cache.entries[configuration].saturation = Some(answer);
            }
            _ if query.is_guess() => {
                self.cache.guesses.insert(query, answer);
            }
            _ => {
                self.cache.answers.insert(query, answer);
            }
        }
        Ok(answer)
    }

    /// Calls the method behind a query, and encodes its result as a word.
    fn compute(&mut self, query: TableQuery) -> Result<u32, SearchStop> {
        Ok(match query {
            TableQuery::ClosureSummary { configuration } => {
                let summary = self.closure_summary(configuration)?;
                self.steps.intern(&[summary]).0
            }
            TableQuery::Saturation { configuration } => {
                let saturation = self.saturation(configuration)?;
                self.steps.intern(&[saturation]).0
            }
            TableQuery::WithMessages { configuration, messages, stamp, sending } => {
                self.with_messages(configuration, messages, stamp, sending)?.0
            }
            TableQuery::WithSendingStep { configuration } => {
                self.with_sending_step(configuration).0
            }
            TableQuery::WithoutSendingStep { configuration, step } => {
                self.without_sending_step(configuration, step).0
            }
            TableQuery::WithCounters { configuration, counters } => {
                self.with_counters(configuration, counters)?.0
            }
            TableQuery::AfterCrash { configuration } => self.after_crash(configuration).0,
            TableQuery::FaultVariants { adversary, step } => {
                self.fault_variants(adversary, step)?.0
            }
            TableQuery::InputsTaken { adversary } => self.inputs_taken(adversary).0,
            TableQuery::HistoryAfter { step, history, adversary } => {
                self.history_after(step, history, adversary)?
            }
            TableQuery::AvailableMessages { configuration, withheld } => {
                self.available_messages(configuration, withheld).0
            }
            TableQuery::Union(left, right) => self.steps.union(left, right).0,
            TableQuery::WithoutChannel { mail, to, channel } => {
                self.steps.without_channel(mail, to, channel).0
            }

            TableQuery::MustMove { configuration } => self.must_move(configuration)?.into(),
            TableQuery::RestPoints { configuration } => self.rest_points(configuration)?.0,
            TableQuery::CertainlySent { component, consumed } => {
                self.certainly_sent(component, consumed).unwrap_or(List::NONE).0
            }
            TableQuery::LoopCanConsume { local, counters, messages } => {
                self.loop_can_consume(local, counters, messages)?.into()
            }
            TableQuery::PossibleMail { local, counters, available } => {
                self.possible_mail(local, counters, available)?.0
            }
            TableQuery::AllKnownMail { node, clock } => self.all_known_mail(node, clock).0,
            TableQuery::IsAffectedBy { configuration, messages } => {
                self.is_affected_by(configuration, messages)?.into()
            }
            TableQuery::EagerCandidates { configuration } => {
                self.eager_candidates(configuration)?.0
            }
            TableQuery::MailIfCommuting(question) => {
                self.mail_if_commuting(question)?.unwrap_or(List::NONE).0
            }
        })
    }
}

/// The tables, with or without the right to add to them.
pub(super) enum TableAccess<'t, 'p> {
    /// For parallel threads. A query fails unless its answer is memoized.
    Read(&'t FairTables<'p>),
    Write(&'t mut FairTables<'p>),
}

impl<'p> std::ops::Deref for TableAccess<'_, 'p> {
    type Target = FairTables<'p>;

    fn deref(&self) -> &FairTables<'p> {
        match self {
            TableAccess::Read(tables) => tables,
            TableAccess::Write(tables) => tables,
        }
    }
}

impl<'p> TableAccess<'_, 'p> {
    /// Returns the tables for a computation. A reader fails with [`Bound::Transitions`], as if it
    /// had a budget of zero, and its caller repeats the work later with write access.
    pub(super) fn write(&mut self) -> Result<&mut FairTables<'p>, SearchStop> {
        match self {
            TableAccess::Read(_) => Err(Bound::Transitions.into()),
            TableAccess::Write(tables) => Ok(tables),
        }
    }

    /// Answers a query, from memory if possible. `T` must be the type of its answer.
    #[inline]
    pub(super) fn ask<T: Pod>(&mut self, query: TableQuery) -> Result<T, SearchStop> {
        let answer = match self.memoized(query) {
            Some(answer) => answer,
            None => self.write()?.compute_and_memoize(query)?,
        };
        Ok(cast(answer))
    }

    /// Answers a query whose answer is a `bool`.
    #[inline]
    pub(super) fn ask_whether(&mut self, query: TableQuery) -> Result<bool, SearchStop> {
        Ok(self.ask::<u32>(query)? != 0)
    }

    /// Answers a query whose answer is a struct of several words.
    pub(super) fn ask_struct<T: Pod>(&mut self, query: TableQuery) -> Result<T, SearchStop> {
        let singleton: List<T> = self.ask(query)?;
        Ok(self.steps.list(singleton)[0])
    }
}
