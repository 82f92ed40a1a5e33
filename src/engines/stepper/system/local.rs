//! Local steps: what a node does when some facts are delivered to it (semantics §2).
//!
//! A local step is determined by the node's [local state](states) and its *inbox*, the set of
//! delivered facts. It is *idle* if the inbox is empty. It yields the next local state and the
//! facts that the node sends, and also its [`outputs`] and what properties [observe](observation).
//!
//! Nodes interact only through messages, so there are far fewer local steps than global
//! transitions. Most are needed many times, which is why their results are cached.

mod observation;
mod outputs;
mod states;
pub mod windows;

pub use observation::ObservedRelations;
pub use observation::{EMPTY_SNAPSHOT, UNDEFINED_SNAPSHOT};
pub use outputs::FactBounds;

use super::cache::DirectMappedCache;
use super::network::{AddressedFact, EMPTY_INBOX};
use crate::eval::dataflow::Dataflow;
use crate::eval::store::{EMPTY_SET, FactId, SetId};
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleId, Value, When};
use outputs::OutputTables;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::TransitionError;
use search::words::ListInterner;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
use states::LocalStateTable;
use std::io;
use std::sync::Arc;
use windows::{Window, WindowStatus};

dedalus::define_id! {
    /// Identifies a local state. Each node has its own numbering.
    pub struct LocalId;
}

/// The value of [`LocalTransition::sent`] for a step that sends nothing.
pub const NOTHING_SENT: u32 = EMPTY_SET.0;

/// Evaluating a step with this many rules and facts takes about as long as a transition.
const SIZE_PER_TRANSITION: usize = 128;

/// What determines a local step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct StepKey {
    /// The node that steps.
    pub node: NodeId,
    /// Its state before the step.
    pub local: LocalId,
    /// Identifies the set of delivered facts.
    pub inbox: u32,
}

/// The effects of a local step on the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LocalTransition {
    /// The node's next local state.
    pub next: LocalId,
    /// The sent facts, as a number for [`LocalSteps::sent`].
    pub sent: u32,
    /// The node's [snapshot word](observation) after the step, or 0 if there are no observers.
    pub snapshot: u32,
    /// The facts of the step that history rules read, as a number for [`LocalSteps::observed_set`].
    pub recorded: u32,
    /// Whether the node derives a fact of a `never` relation in the step.
    pub violates_invariant: bool,
}

/// The local steps of one program, which are evaluated on demand.
#[derive(Debug)]
pub struct LocalSteps {
    evaluator: Dataflow,
    rule_count: usize,
    /// For each node, the number of its static facts.
    static_counts: Vec<usize>,
    /// The relations with a `never` property that is checked in the steps of single nodes.
    forbidden: Vec<RelationId>,
    /// For each [carried relation](Dataflow::carried_relations), whether it survives a restart.
    is_durable: Vec<bool>,
    /// Reads no relation if the program has no global property.
    observation: ObservedRelations,
    /// The timers that a node might try to set at another node, which is a runtime error. Each
    /// comes with the rule to blame.
    misplaced_timers: Vec<(RelationId, RuleId)>,
    /// Empty unless a search has [set](Self::set_windows) them.
    windows: Arc<[Window]>,
    window_statuses: Vec<WindowStatus>,

    /// Indexed by node.
    states: Vec<LocalStateTable>,
    /// The sets of facts that snapshots show or history rules read.
    observed_sets: ListInterner<FactId>,
    output_tables: OutputTables,

    /// The results of [`Self::step`].
    transitions: DirectMappedCache<StepKey, LocalTransition>,
    /// The results of [`Self::idle_snapshot`].
    idle_snapshots: DirectMappedCache<(NodeId, LocalId), u32>,

    /// Space for the facts of a step that are neither static nor carried.
    arriving: Vec<FactId>,
    /// See [`Self::work`].
    work: usize,
    /// The number of rules and carried facts, summed over all [charged](Self::charge) steps.
    charged_size: usize,
}

impl LocalSteps {
    pub(crate) fn new(program: &Program, budget: &Budget) -> Self {
        let mut evaluator = Dataflow::new(program, budget.clone());
        let states = LocalStateTable::for_all_nodes(program, &mut evaluator);

        let is_local = |&relation: &RelationId| !program.is_observer(relation);
        let carried = evaluator.carried_relations().iter();
        let is_durable = carried.map(|relation| program.durable.contains(relation)).collect();

        let misplaced = |&timer: &RelationId| Some((timer, program.misplacing_rule(timer)?));
        let misplaced_timers = program.environment.timers.iter().filter_map(misplaced).collect();

        let mut static_counts = vec![0; program.nodes.len()];
        for given in program.facts.iter().filter(|given| given.when == When::Always) {
            static_counts[given.node] += 1;
        }

        LocalSteps {
            evaluator,
            rule_count: program.rules.len(),
            static_counts,
            forbidden: program.never_relations().filter(is_local).collect(),
            is_durable,
            observation: ObservedRelations::for_program(program).unwrap_or_default(),
            misplaced_timers,
            windows: Arc::default(),
            window_statuses: Vec::new(),
            states,
            observed_sets: ListInterner::default(),
            output_tables: OutputTables::new(program),
            transitions: DirectMappedCache::default(),
            idle_snapshots: DirectMappedCache::default(),
            arriving: Vec::new(),
            work: 0,
            charged_size: 0,
        }
    }

    /// Takes the step in which `node` receives `delivered`, or finds its result in the cache.
    ///
    /// `inbox` stands for `delivered` in the cache. Callers can number inboxes as they like, as
    /// long as different sets have different numbers and [`EMPTY_INBOX`] is the empty set.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit.
    #[inline(always)]
    pub fn step(
        &mut self,
        node: NodeId,
        local: LocalId,
        inbox: u32,
        delivered: &[FactId],
    ) -> Result<LocalTransition, TransitionError> {
        let key = StepKey { node, local, inbox };
        if let Some(transition) = self.transitions.get(key) {
            return Ok(transition);
        }
        let transition = self.step_uncached(node, local, delivered)?;
        Ok(self.transitions.put(key, transition))
    }

    /// Like [`Self::step`], with an empty inbox.
    #[inline(always)]
    pub fn idle_step(
        &mut self,
        node: NodeId,
        local: LocalId,
    ) -> Result<LocalTransition, TransitionError> {
        self.step(node, local, EMPTY_INBOX, &[])
    }

    /// Like [`Self::step`], but neither reads nor fills its cache.
    pub fn step_uncached(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<LocalTransition, TransitionError> {
        self.evaluate(node, local, delivered)?;
        self.latest_transition(node, local)
    }

    /// Returns the effects of the step that `node` has just taken from `local`. This may evaluate
    /// further steps.
    fn latest_transition(
        &mut self,
        node: NodeId,
        local: LocalId,
    ) -> Result<LocalTransition, TransitionError> {
        let step = self.evaluator.latest(node);
        let mut transition = LocalTransition {
            next: self.states[node].successor(local, step.carried())?,
            sent: step.sent().0,
            violates_invariant: self.forbidden.iter().any(|&it| step.extent(it) != EMPTY_SET),
            ..LocalTransition::default()
        };
        if !self.windows.is_empty() {
            transition.next = self.apply_windows(node, local, transition.next);
        }
        if !self.misplaced_timers.is_empty() {
            self.check_timers(node, transition.sent)?;
        }

        if !self.observation.is_empty() {
            transition.recorded = self.intern_recorded_facts(node);
            transition.snapshot = self.snapshot_after_latest_step(node, local, transition.next)?;
        }
        Ok(transition)
    }

    /// Returns all facts that hold in a step, sorted. They are rarely needed, and so not cached.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit.
    pub(crate) fn derived(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<Vec<FactId>, TransitionError> {
        self.evaluate(node, local, delivered)?;
        Ok(self.evaluator.latest(node).derived())
    }

    /// Applies the rules, and leaves the result in [`Dataflow::latest`].
    fn evaluate(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<(), TransitionError> {
        let table = &self.states[node];
        self.arriving.clear();
        self.arriving.extend_from_slice(delivered);
        self.arriving.extend(table.events(local));
        self.evaluator.step_on_sets(node, table.carried(local), &self.arriving)?;

        let step = self.evaluator.latest(node);
        self.work += self.rule_count + step.fact_count() + self.sent(step.sent().0).len();
        Ok(())
    }

    /// Fails if a step of `node` that sends these facts sets a timer at another node.
    fn check_timers(&self, node: NodeId, sent: u32) -> Result<(), TransitionError> {
        for message in self.sent(sent).iter().filter(|message| message.to != node) {
            let relation = self.relation_of(message.fact);
            for &(timer, rule) in &self.misplaced_timers {
                if relation == timer {
                    return Err(TransitionError::RuntimeError {
                        rule,
                        error: RuntimeError::TimerElsewhere,
                    });
                }
            }
        }
        Ok(())
    }

    /// Returns the identifier of a fact.
    pub fn intern_fact(&mut self, fact: &Fact) -> FactId {
        self.evaluator.facts_mut().intern(fact)
    }

    /// Returns the fact with an identifier.
    pub fn fact(&self, id: FactId) -> &Fact {
        self.evaluator.facts().get(id)
    }

    /// Iterates over all facts that have been interned.
    pub fn all_facts(&self) -> impl Iterator<Item = &Fact> {
        self.evaluator.facts().iter()
    }

    /// Returns the relation of an interned fact.
    #[inline]
    pub fn relation_of(&self, fact: FactId) -> RelationId {
        self.fact(fact).relation
    }

    /// Returns a number for a set of sent facts, which must be sorted.
    pub(crate) fn intern_sent(&mut self, messages: &[AddressedFact]) -> u32 {
        self.evaluator.messages_mut().intern(messages).0
    }

    /// The set of sent facts with this number, sorted by addressee and then by fact.
    pub fn sent(&self, sent: u32) -> &[AddressedFact] {
        self.evaluator.messages().get(SetId(sent))
    }

    /// A deterministic measure of the time spent: the number of rules and resulting facts, summed
    /// over all evaluations. It does not depend on what the evaluator has memoized.
    pub fn work(&self) -> usize {
        self.work
    }

    /// Notes that a search takes `count` steps from a local state for the first time.
    pub fn charge(&mut self, node: NodeId, local: LocalId, count: usize) {
        let facts: usize = self.carried(node, local).iter().map(|&set| self.set(set).len()).sum();
        self.charged_size += count * (self.rule_count + self.static_counts[node] + facts);
    }

    /// What the [charged](Self::charge) steps have cost, in transitions. Unlike [`Self::work`],
    /// this does not depend on the caches, so it is the same after resuming from a checkpoint.
    pub fn charged_work(&self) -> usize {
        self.charged_size / SIZE_PER_TRANSITION
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub fn growth(&self) -> usize {
        let states: usize = self.states.iter().map(LocalStateTable::growth).sum();
        states + self.output_tables.growth() + self.evaluator.growth() + self.observed_sets.growth()
    }

    /// Frees the cached steps. They are evaluated again if they are needed.
    pub(crate) fn release_caches(&mut self) {
        self.transitions = DirectMappedCache::default();
        self.idle_snapshots = DirectMappedCache::default();
        self.evaluator.release_memo();
    }

    /// Writes the tables to which states refer into a checkpoint.
    pub(crate) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        let fact_count = self.evaluator.facts().len();
        writer.put(&fact_count)?;
        for id in FactId::range(fact_count) {
            write_fact(writer, self.fact(id))?;
        }

        writer.put(self.evaluator.sets())?;
        for table in &self.states {
            table.save(writer)?;
        }
        writer.put(&(&self.observed_sets, self.charged_size, &self.window_statuses))
    }

    /// Restores what [`Self::save`] wrote. `self` must be new, and belong to the same program.
    pub(crate) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        // Interning the facts in their original order gives them their original identifiers. The
        // first ones come from the program, and are already there.
        let fact_count: usize = reader.get()?;
        for _ in 0..fact_count {
            self.intern_fact(&read_fact(reader)?);
        }

        self.evaluator.replace_sets(reader.get()?);
        self.release_caches();
        for table in &mut self.states {
            table.restore(reader)?;
        }
        (self.observed_sets, self.charged_size, self.window_statuses) = reader.get()?;
        Ok(())
    }
}

fn write_fact(writer: &mut CheckpointWriter, fact: &Fact) -> io::Result<()> {
    let mut words = Vec::new();
    for value in &fact.values {
        value.encode(&mut words);
    }
    writer.put(&(fact.relation.0, fact.values.len(), words))
}

fn read_fact(reader: &mut CheckpointReader) -> io::Result<Fact> {
    let (relation, arity, words): (u32, usize, Vec<u64>) = reader.get()?;
    let mut words = words.into_iter();
    let values: Option<Box<[Value]>> = (0..arity).map(|_| Value::decode(&mut words)).collect();
    let values = values.ok_or(io::ErrorKind::InvalidData)?;
    Ok(Fact { relation: RelationId(relation), values })
}
