//! The facts that rules are being applied to, and the application of single rules.
//!
//! To apply a rule, this file picks a plan. Then [`join`] enumerates the bindings of the body, and
//! [`head`] turns them into facts.
//!
//! A runtime error does not end the evaluation at once, because which error comes first depends on
//! the join order. Instead, errors are *deferred* to the end of the stratum, where the smallest one
//! is raised.

mod head;
mod join;

use super::cells::LatticeCells;
use super::distinct::DistinctList;
use super::groups::AggregateGroups;
use crate::eval::plan::{JoinPlan, PlannedRule};
use crate::eval::store::step::{ExtentCursor, StepFacts};
use crate::eval::store::{AddressedFact, FactId, FactTable, SetId, SetTable};
use dedalus::program::{NodeId, Program, RelationId, RuleId, Value};
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError};
use std::collections::BTreeSet;

/// The rule that is reported if joining lattice values fails outside of any rule.
const FALLBACK_RULE: RuleId = RuleId(0);

/// We estimate that each known column divides the number of matching facts by 2³.
const LOG2_SELECTIVITY: usize = 3;

/// Everything that join plans read and write. Its memory is reused.
#[derive(Debug)]
pub(crate) struct StepMachine {
    // These fields last for all steps.
    pub table: FactTable,
    /// Indexed by node, and sorted.
    node_names: Vec<Value>,
    budget: Budget,
    lookups_until_budget_check: usize,
    facts: StepFacts,
    /// For each relation, the set that `facts` has for it, if it is one that was loaded.
    loaded: Vec<Option<SetId>>,

    // These describe the evaluation of the current component.
    node: NodeId,
    cells: LatticeCells,
    /// The facts that the node keeps for its next step.
    kept: DistinctList<FactId>,
    sent: DistinctList<AddressedFact>,
    /// The smallest error so far. The caller takes it.
    pub deferred_error: Option<(RuleId, RuntimeError)>,

    // These describe the current application of a rule.
    /// Indexed by positive atom.
    deltas: Vec<Delta>,
    registers: Vec<Value>,
    /// The progress of each `Scan`, by its position in the plan.
    cursors: Vec<ExtentCursor>,
    /// The values that each `Scan` has bound so far, if it skips repeats.
    bound_before: Vec<BTreeSet<Vec<Value>>>,
    /// The values that each `Match` has yet to try, by its position in the plan. The next is last.
    candidates: Vec<Vec<Value>>,
    /// The values of the head, preceded by its destination if that is an expression.
    head_row: Vec<Value>,
    groups: AggregateGroups,
}

/// The positions `start..end` of the facts that are new to an atom. The facts before `start` are
/// old. The rule itself may append facts from `end` on, but reads them only in its next
/// application.
#[derive(Debug, Clone, Copy)]
struct Delta {
    start: u32,
    end: u32,
}

impl StepMachine {
    /// Creates a machine for plans whose indexes are declared in `facts`.
    pub(crate) fn new(program: &Program, facts: StepFacts, budget: Budget) -> Self {
        StepMachine {
            table: FactTable::new(),
            node_names: program.nodes.clone(),
            loaded: vec![None; program.relations.len()],
            budget,
            lookups_until_budget_check: join::LOOKUPS_PER_BUDGET_CHECK,
            node: NodeId(0),
            facts,
            cells: LatticeCells::new(program),
            kept: DistinctList::new(),
            sent: DistinctList::new(),
            deferred_error: None,
            deltas: Vec::new(),
            registers: Vec::new(),
            cursors: Vec::new(),
            bound_before: Vec::new(),
            candidates: Vec::new(),
            head_row: Vec::new(),
            groups: AggregateGroups::default(),
        }
    }

    /// Makes room for the registers and loops of a rule. Must be called before it is applied.
    pub(in crate::eval) fn reserve_for(&mut self, rule: &PlannedRule) {
        if self.registers.len() < rule.register_count {
            self.registers.resize(rule.register_count, Value::Int(0));
        }
        for plan in rule.full_plans.iter().chain(&rule.delta_plans) {
            let length = plan.instructions.len();
            if self.cursors.len() < length {
                self.cursors.resize(length, ExtentCursor::default());
                self.bound_before.resize(length, BTreeSet::new());
                self.candidates.resize(length, Vec::new());
            }
        }
    }

    /// Starts to evaluate a component at a node. Its `heads` have no facts yet.
    pub(crate) fn begin(&mut self, node: NodeId, heads: &[RelationId]) {
        self.node = node;
        self.kept.clear();
        self.sent.clear();
        self.cells.clear();
        self.facts.begin(heads);
        // Their facts will be in the order of derivation. Reusing them would make the order of a
        // later join, and so the numbers of its facts, depend on the memo.
        for &head in heads {
            self.loaded[head] = None;
        }
    }

    /// Gives a relation the facts of a set. If it has them already, it keeps its indexes.
    pub(crate) fn load(&mut self, relation: RelationId, set: SetId, sets: &SetTable) {
        if self.loaded[relation].replace(set) != Some(set) {
            self.facts.load(&self.table, relation, sets.get(set));
        }
    }

    /// Must be called when the numbers of sets lose their meaning.
    pub(crate) fn forget_loaded_sets(&mut self) {
        self.loaded.fill(None);
    }

    /// Makes some facts of the heads hold, without applying a rule.
    pub(crate) fn assume<'a>(
        &mut self,
        facts: impl Iterator<Item = &'a FactId>,
    ) -> Result<(), EvalError> {
        for &fact in facts {
            if let Err(error) = self.insert(fact) {
                return Err(EvalError::RuntimeError { rule: FALLBACK_RULE, error });
            }
        }
        self.remove_outdated_facts();
        self.check_fact_limit()
    }

    /// The facts that the heads have, sorted.
    pub(crate) fn derived(&mut self) -> &[FactId] {
        self.facts.sorted()
    }

    /// The facts that `@next` rules have derived, sorted.
    pub(crate) fn kept(&mut self) -> &[FactId] {
        self.kept.sorted()
    }

    /// The facts that `@async` rules have derived, sorted.
    pub(crate) fn sent(&mut self) -> &[AddressedFact] {
        self.sent.sorted()
    }

    /// Returns the sorted union of some lists. With `merges`, each lattice cell has one value.
    pub(crate) fn unite<'a>(
        &mut self,
        parts: impl Iterator<Item = &'a [FactId]>,
        merges: bool,
    ) -> &[FactId] {
        self.kept.clear();
        parts.for_each(|part| self.kept.extend(part));
        if merges {
            let facts = self.kept.sorted().to_vec();
            let merged = self.merge(&facts);
            self.kept.clear();
            self.kept.extend(&merged);
        }
        self.kept.sorted()
    }

    /// Like [`Self::unite`]. Only the messages to the same node are merged.
    pub(crate) fn unite_messages<'a>(
        &mut self,
        parts: impl Iterator<Item = &'a [AddressedFact]>,
        merges: bool,
    ) -> &[AddressedFact] {
        self.sent.clear();
        parts.for_each(|part| self.sent.extend(part));
        if merges {
            let messages = self.sent.sorted().to_vec();
            self.sent.clear();
            for to_one in messages.chunk_by(|left, right| left.to == right.to) {
                let facts = Vec::from_iter(to_one.iter().map(|message| message.fact));
                for fact in self.merge(&facts) {
                    self.sent.push(AddressedFact { to: to_one[0].to, fact });
                }
            }
        }
        self.sent.sorted()
    }

    /// Returns `facts`, with those of each lattice cell joined into one.
    fn merge(&mut self, facts: &[FactId]) -> Vec<FactId> {
        let mut last_error = None;
        let merged = self.cells.merge_all(&mut self.table, facts, &mut last_error);
        if let Some(error) = last_error {
            self.defer_error(FALLBACK_RULE, error);
        }
        merged
    }

    /// Applies a rule once to all facts that are derived so far.
    pub(super) fn apply_to_all_facts(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let sizes = rule.positive.iter().map(|&relation| self.facts.extent(relation).size());
        self.deltas.clear();
        self.deltas.extend(sizes.map(|end| Delta { start: 0, end }));
        if !self.may_fire(rule) {
            return Ok(());
        }
        self.join(rule, self.cheapest_full_plan(rule))
    }

    /// Whether a recursive atom of a rule has more facts than `read_counts` says it has read.
    #[inline]
    pub(super) fn has_new_facts(&self, rule: &PlannedRule, read_counts: &[u32]) -> bool {
        let size = |atom: usize| self.facts.extent(rule.positive[atom]).size();
        rule.recursive_atoms.iter().any(|&atom| size(atom) > read_counts[atom])
    }

    /// Applies a rule to the bindings in which some recursive atom matches a fact beyond its entry
    /// in `read_counts`.
    pub(super) fn apply_to_new_facts(
        &mut self,
        rule: &PlannedRule,
        read_counts: &[u32],
    ) -> Result<(), EvalError> {
        if rule.delta_plans.is_empty() {
            return self.apply_to_all_facts(rule);
        }

        let sizes = rule.positive.iter().map(|&relation| self.facts.extent(relation).size());
        self.deltas.clear();
        self.deltas.extend(read_counts.iter().zip(sizes).map(|(&start, end)| Delta { start, end }));
        if !self.may_fire(rule) {
            return Ok(());
        }

        for (plan, &atom) in rule.delta_plans.iter().zip(&rule.recursive_atoms) {
            let delta = self.deltas[atom];
            if delta.start < delta.end {
                self.join(rule, plan)?;
            }
        }
        Ok(())
    }

    /// Writes how many facts each atom of the most recently applied rule has now read.
    #[inline]
    pub(super) fn update_read_counts(&self, read_counts: &mut [u32]) {
        for (count, delta) in read_counts.iter_mut().zip(&self.deltas) {
            *count = delta.end;
        }
    }

    /// Whether the current rule is at this node, and none of its positive atoms is without facts.
    #[inline]
    fn may_fire(&self, rule: &PlannedRule) -> bool {
        rule.location.includes(self.node) && self.deltas.iter().all(|delta| delta.end > 0)
    }

    /// Returns the plan whose outermost loop is expected to match the fewest facts.
    #[inline]
    fn cheapest_full_plan<'r>(&self, rule: &'r PlannedRule) -> &'r JoinPlan {
        let expected_matches = |&first_atom: &usize| {
            // A rule without positive atoms has a plan too.
            let size = self.deltas.get(first_atom).map_or(0, |delta| delta.end);
            let shift = LOG2_SELECTIVITY * rule.full_plans[first_atom].first_key_len();
            size >> shift.min(u32::BITS as usize - 1)
        };
        let cheapest = (0..rule.full_plans.len()).min_by_key(expected_matches).unwrap_or(0);
        &rule.full_plans[cheapest]
    }

    /// Makes a fact hold in this step. A lattice value is first joined with the value of its
    /// *cell*, which the relation and the other columns identify.
    fn insert(&mut self, fact: FactId) -> Result<(), RuntimeError> {
        if let Some(merged) = self.cells.merge(&mut self.table, fact)? {
            self.facts.insert(&self.table, merged);
        }
        Ok(())
    }

    /// Removes the facts whose lattice values have been superseded.
    pub(super) fn remove_outdated_facts(&mut self) {
        self.facts.remove(&self.cells.take_outdated());
    }

    fn check_fact_limit(&self) -> Result<(), EvalError> {
        self.check_fact_count(self.facts.count())
    }

    /// Fails if a step may not have this many facts.
    #[inline]
    pub(crate) fn check_fact_count(&self, count: usize) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        if count > limit { Err(EvalError::TooManyFacts { limit }) } else { Ok(()) }
    }

    fn defer_error(&mut self, rule: RuleId, error: RuntimeError) {
        if self.deferred_error.is_none_or(|smallest| (rule, error) < smallest) {
            self.deferred_error = Some((rule, error));
        }
    }
}
