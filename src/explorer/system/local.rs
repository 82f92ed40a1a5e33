//! Local steps: what a node does when some facts are delivered to it (semantics §2).
//!
//! A local step is determined by the node's [local state](states) and its *inbox*, the set of
//! delivered facts. It is *idle* if the inbox is empty. It yields the next local state and the
//! facts that the node sends, and also its [`outputs`] and what properties [observe](observation).
//!
//! Nodes interact only through messages, so there are far fewer local steps than global
//! transitions. Most are needed many times, which is why their results are cached.
//!
//! Other crates see only [`LocalId`] and [`ObservedRelations`].

mod ahead;
mod observation;
mod outputs;
mod states;

pub(crate) use ahead::{Prospect, offer_relations};
pub use observation::ObservedRelations;
pub(crate) use observation::{EMPTY_SNAPSHOT, UNDEFINED_SNAPSHOT};
pub(crate) use outputs::FactBounds;

use super::cache::DirectMappedCache;
use super::network::{AddressedFact, EMPTY_INBOX};
use crate::eval::seminaive::{InternedStepResult, SemiNaive};
use crate::eval::store::FactId;
use ahead::StepsAhead;
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleId, Value};
use outputs::OutputTables;
use rustc_hash::FxHashMap;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::TransitionError;
use search::words::ListInterner;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
use states::LocalStateTable;
use std::io;

dedalus::define_id! {
    /// Identifies a local state. Each node has its own numbering.
    pub struct LocalId;
}

/// The value of [`LocalTransition::sent`] for a step that sends nothing.
pub(crate) const NOTHING_SENT: u32 = 0;

/// What determines a local step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct StepKey {
    pub node: NodeId,
    pub local: LocalId,
    /// Identifies the set of delivered facts.
    pub inbox: u32,
}

/// The effects of a local step on the rest of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct LocalTransition {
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

/// The effects of a local step, before its lists are interned. All lists are sorted.
#[derive(Debug, Default)]
struct EvaluatedStep {
    next: LocalId,
    sent: Vec<AddressedFact>,
    violates_invariant: bool,
    /// The facts that global properties or history rules read.
    observed: Vec<FactId>,
    outputs: Vec<FactId>,
}

/// Why the facts of a relation matter beyond the step in which they hold.
#[derive(Debug, Clone, Copy, Default)]
struct RelationUses {
    is_output: bool,
    /// Whether a global property or a history rule reads the relation.
    is_observed: bool,
    /// Whether it has a `never` property that is checked in the steps of single nodes.
    is_forbidden: bool,
    /// Whether its facts survive a restart.
    is_durable: bool,
}

/// The local steps of one program, which are evaluated on demand.
#[derive(Debug)]
pub(crate) struct LocalSteps {
    evaluator: SemiNaive,
    rule_count: usize,
    /// Indexed by relation.
    relation_uses: Vec<RelationUses>,
    /// Reads no relation if the program has no global property.
    observation: ObservedRelations,
    /// The timers that a node might try to set at another node, which is a runtime error. Each
    /// comes with the rule to blame.
    misplaced_timers: Vec<(RelationId, RuleId)>,

    /// Indexed by node.
    states: Vec<LocalStateTable>,
    sent_sets: ListInterner<AddressedFact>,
    /// The sets of facts that snapshots show or history rules read.
    observed_sets: ListInterner<FactId>,
    output_tables: OutputTables,

    /// The results of [`Self::step`].
    transitions: DirectMappedCache<StepKey, LocalTransition>,
    /// The results of [`Self::idle_snapshot`].
    idle_snapshots: DirectMappedCache<(NodeId, LocalId), u32>,
    /// Idle steps that were recently evaluated for a snapshot. A search is about to take them.
    prefetched_idle_steps: FxHashMap<(NodeId, LocalId), EvaluatedStep>,
    ahead: StepsAhead,
    /// Whether there are several threads, and the program
    /// [allows them](Program::is_self_contained).
    may_work_ahead: bool,

    /// The input of the latest call of [`Self::run_evaluator`].
    input: Vec<FactId>,
    /// Its result.
    result: InternedStepResult,
    /// The step of the latest call of [`Self::step_uncached`].
    latest_step: EvaluatedStep,
    /// See [`Self::work`].
    work: usize,
}

impl LocalSteps {
    pub(crate) fn new(program: &Program, budget: &Budget) -> Self {
        let observation = ObservedRelations::for_program(program).unwrap_or_default();
        let mut evaluator = SemiNaive::new(program, budget.clone());
        let states = LocalStateTable::for_all_nodes(program, evaluator.facts_mut());

        let mut misplaced_timers = Vec::new();
        for &timer in &program.environment.timers {
            if let Some(rule) = program.misplacing_rule(timer) {
                misplaced_timers.push((timer, rule));
            }
        }

        LocalSteps {
            evaluator,
            rule_count: program.rules.len(),
            relation_uses: relation_uses(program, &observation),
            observation,
            misplaced_timers,
            states,
            sent_sets: ListInterner::default(),
            observed_sets: ListInterner::default(),
            output_tables: OutputTables::new(program),
            transitions: DirectMappedCache::default(),
            idle_snapshots: DirectMappedCache::default(),
            prefetched_idle_steps: FxHashMap::default(),
            ahead: StepsAhead::default(),
            may_work_ahead: budget.threads.count() > 1 && program.is_self_contained(),
            input: Vec::new(),
            result: InternedStepResult::default(),
            latest_step: EvaluatedStep::default(),
            work: 0,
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
    pub(crate) fn step(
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
    pub(crate) fn idle_step(
        &mut self,
        node: NodeId,
        local: LocalId,
    ) -> Result<LocalTransition, TransitionError> {
        self.step(node, local, EMPTY_INBOX, &[])
    }

    /// Like [`Self::step`], but neither reads nor fills its cache.
    #[inline(always)]
    pub(crate) fn step_uncached(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<LocalTransition, TransitionError> {
        if delivered.is_empty()
            && let Some(idle_step) = self.prefetched_idle_steps.remove(&(node, local))
        {
            self.latest_step = idle_step;
        } else {
            let recycled = std::mem::take(&mut self.latest_step);
            self.latest_step = self.evaluate(node, local, delivered, recycled)?;
        }
        if !self.misplaced_timers.is_empty() {
            self.check_timers(node)?;
        }

        let step = &self.latest_step;
        let mut transition = LocalTransition {
            next: step.next,
            sent: NOTHING_SENT,
            violates_invariant: step.violates_invariant,
            ..LocalTransition::default()
        };
        if !step.sent.is_empty() {
            transition.sent = self.sent_sets.intern(&step.sent);
        }
        if !self.observation.is_empty() {
            transition.recorded = self.intern_recorded_facts();
            transition.snapshot = self.snapshot_after_latest_step(node, local)?;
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
        self.run_evaluator(node, local, delivered)?;
        Ok(self.result.derived.clone())
    }

    /// Computes the effects of a step. `step` only provides memory, and is overwritten.
    fn evaluate(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
        mut step: EvaluatedStep,
    ) -> Result<EvaluatedStep, TransitionError> {
        self.run_evaluator(node, local, delivered)?;
        step.next = self.states[node].successor(local, &self.result.next)?;
        step.sent.clear();
        step.sent.extend(self.result.sent.iter().map(|&(to, fact)| AddressedFact { to, fact }));

        step.violates_invariant = false;
        step.outputs.clear();
        step.observed.clear();
        for &fact in &self.result.derived {
            let uses = self.relation_uses[self.relation_of(fact)];
            if uses.is_forbidden {
                step.violates_invariant = true;
            }
            if uses.is_output {
                step.outputs.push(fact);
            }
            if uses.is_observed {
                step.observed.push(fact);
            }
        }
        Ok(step)
    }

    /// Applies the rules, and leaves what they derive in `self.result`.
    fn run_evaluator(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<(), TransitionError> {
        if let Some(result) = self.ahead.take(node, local, delivered) {
            self.result = result;
        } else {
            self.states[node].write_input(local, &mut self.input);
            self.input.extend_from_slice(delivered);
            self.evaluator.step_into(node, &self.input, &mut self.result)?;
        }
        self.work += self.rule_count + self.result.derived.len() + self.result.sent.len();
        Ok(())
    }

    /// Fails if the latest step, which `node` took, sets a timer at another node.
    fn check_timers(&self, node: NodeId) -> Result<(), TransitionError> {
        for message in self.latest_step.sent.iter().filter(|message| message.to != node) {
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

    pub(crate) fn intern_fact(&mut self, fact: &Fact) -> FactId {
        self.evaluator.facts_mut().intern(fact)
    }

    pub(crate) fn fact(&self, id: FactId) -> &Fact {
        self.evaluator.facts().get(id)
    }

    /// Iterates over all facts that have been interned.
    pub(crate) fn all_facts(&self) -> impl Iterator<Item = &Fact> {
        self.evaluator.facts().iter()
    }

    #[inline]
    pub(crate) fn relation_of(&self, fact: FactId) -> RelationId {
        self.fact(fact).relation
    }

    /// Returns a number for a set of sent facts, which must be sorted.
    pub(crate) fn intern_sent(&mut self, messages: &[AddressedFact]) -> u32 {
        self.sent_sets.intern(messages)
    }

    /// The set of sent facts with this number, sorted by addressee and then by fact.
    pub(crate) fn sent(&self, sent: u32) -> &[AddressedFact] {
        self.sent_sets.get(sent)
    }

    /// A deterministic measure of the time spent: the number of rules and resulting facts, summed
    /// over all evaluations.
    pub(crate) fn work(&self) -> usize {
        self.work
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        let states: usize = self.states.iter().map(LocalStateTable::growth).sum();
        states + self.output_tables.growth() + self.sent_sets.growth() + self.observed_sets.growth()
    }

    /// Frees the cached steps. They are evaluated again if they are needed.
    pub(crate) fn release_caches(&mut self) {
        self.transitions = DirectMappedCache::default();
        self.idle_snapshots = DirectMappedCache::default();
    }

    /// Writes the tables to which states refer into a checkpoint.
    pub(crate) fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        let fact_count = self.evaluator.facts().len();
        writer.put(&fact_count)?;
        for id in FactId::range(fact_count) {
            write_fact(writer, self.fact(id))?;
        }

        for table in &self.states {
            table.save(writer)?;
        }
        writer.put(&self.observed_sets)
    }

    /// Restores what [`Self::save`] wrote. `self` must be new, and belong to the same program.
    pub(crate) fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        // Interning the facts in their original order gives them their original identifiers. The
        // first ones come from the program, and are already there.
        let fact_count: usize = reader.get()?;
        for _ in 0..fact_count {
            self.intern_fact(&read_fact(reader)?);
        }

        for table in &mut self.states {
            table.restore(reader)?;
        }
        self.observed_sets = reader.get()?;
        Ok(())
    }
}

fn relation_uses(program: &Program, observation: &ObservedRelations) -> Vec<RelationUses> {
    let mut uses = vec![RelationUses::default(); program.relations.len()];
    for &relation in &program.outputs {
        uses[relation].is_output = true;
    }
    for (relation, is_observed) in observation.relations().into_iter().enumerate() {
        uses[relation].is_observed = is_observed;
    }
    for relation in program.never_relations() {
        uses[relation].is_forbidden = !program.relation(relation).observer;
    }
    for &relation in &program.durable {
        uses[relation].is_durable = true;
    }
    uses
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
