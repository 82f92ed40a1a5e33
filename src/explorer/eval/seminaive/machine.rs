//! The state of the step that is being evaluated, and the application of single rules to it.
//!
//! To apply a rule, this file picks a plan and consults the [memo](super::memo). On a miss,
//! [`join`] enumerates the bindings of the body, and [`head`] turns them into facts.
//!
//! A runtime error does not end the evaluation at once, because which error comes first depends on
//! the join order. Instead, errors are *deferred* to the end of the stratum, where the smallest one
//! is raised.

mod head;
mod join;

use super::InternedStepResult;
use super::cells::LatticeCells;
use super::distinct::DistinctList;
use super::groups::AggregateGroups;
use super::memo::{JoinMemo, MAX_KEY_WORDS, MemoLookup};
use crate::eval::plan::{JoinPlan, PlannedRule};
use crate::eval::store::step::{ExtentCursor, StepFacts};
use crate::eval::store::{FactId, FactTable};
use dedalus::program::{NodeId, Program, RelationId, RuleId, Value};
use semantics::budget::Budget;
use semantics::eval::{EvalError, RuntimeError};
use std::collections::BTreeSet;

/// The rule that is reported if joining lattice values fails outside of any rule.
const FALLBACK_RULE: RuleId = RuleId(0);

/// We estimate that each known column divides the number of matching facts by 2³.
const LOG2_SELECTIVITY: usize = 3;

/// Everything that join plans read and write. Its memory is reused from step to step.
#[derive(Debug, Clone)]
pub(super) struct StepMachine {
    // These fields last for all steps.
    pub table: FactTable,
    /// Indexed by node, and sorted.
    node_names: Vec<Value>,
    memo: JoinMemo,
    budget: Budget,
    lookups_until_budget_check: usize,

    // These describe the current step.
    node: NodeId,
    facts: StepFacts,
    cells: LatticeCells,
    /// The facts that the node keeps for its next step.
    kept: DistinctList<FactId>,
    sent: DistinctList<(NodeId, FactId)>,
    /// The smallest error in the current stratum.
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
    pub(super) fn new(program: &Program, facts: StepFacts, budget: Budget) -> Self {
        StepMachine {
            table: FactTable::new(),
            node_names: program.nodes.clone(),
            memo: JoinMemo::default(),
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
    pub(super) fn reserve_for(&mut self, rule: &PlannedRule) {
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

    /// Forgets the previous step, and starts one in which `input` holds.
    pub(super) fn begin_step<'a>(
        &mut self,
        node: NodeId,
        input: impl Iterator<Item = &'a FactId>,
    ) -> Result<(), EvalError> {
        self.node = node;
        self.deferred_error = None;
        self.kept.clear();
        self.sent.clear();
        self.facts.begin_step();
        self.cells.clear();
        self.assume(input)
    }

    /// The facts that a relation has so far.
    pub(super) fn facts_of(&self, relation: RelationId) -> &[FactId] {
        self.facts.extent(relation).ids()
    }

    /// Makes some facts hold in this step, without applying a rule.
    pub(super) fn assume<'a>(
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

    /// Writes the result of the step, after all rules have been applied.
    pub(super) fn finish_step(&mut self, result: &mut InternedStepResult) -> Result<(), EvalError> {
        self.merge_kept_and_sent();
        self.raise_deferred_error()?;

        result.derived.clear();
        result.derived.extend_from_slice(self.facts.all());
        result.derived.sort_unstable();
        result.next.clear();
        result.next.extend_from_slice(self.kept.sorted());
        result.sent.clear();
        result.sent.extend_from_slice(self.sent.sorted());
        Ok(())
    }

    /// Applies a rule that is not recursive. In most steps, most rules lack some fact.
    #[inline]
    pub(super) fn apply_once(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let has_facts = |&relation: &RelationId| self.facts.extent(relation).size() > 0;
        if rule.positive.iter().all(has_facts) { self.apply_to_all_facts(rule) } else { Ok(()) }
    }

    /// Applies a rule once to all facts that are derived so far.
    pub(super) fn apply_to_all_facts(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let sizes = rule.positive.iter().map(|&relation| self.facts.extent(relation).size());
        self.deltas.clear();
        self.deltas.extend(sizes.map(|end| Delta { start: 0, end }));
        if !self.may_fire(rule) {
            return Ok(());
        }

        if rule.is_persistence {
            self.kept.extend(self.facts.extent(rule.positive[0]).ids());
            return Ok(());
        }
        self.join_memoized(rule, self.cheapest_full_plan(rule), None)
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
                self.join_memoized(rule, plan, Some(atom))?;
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

    /// Executes a plan, or repeats what it derived from the same facts in an earlier step.
    /// `delta_atom` is the atom that reads only new facts, or `None` for a full plan.
    fn join_memoized(
        &mut self,
        rule: &PlannedRule,
        plan: &JoinPlan,
        delta_atom: Option<usize>,
    ) -> Result<(), EvalError> {
        match self.look_up_join(rule, delta_atom) {
            MemoLookup::Hit => {
                for position in 0..self.memo.derived().len() {
                    let (addressee, fact) = self.memo.derived()[position];
                    self.emit(rule, addressee, fact)?;
                }
            }
            MemoLookup::Miss { slot } => {
                self.join(rule, plan)?;
                // The memo stores no errors, so a join that may have raised one must run again.
                if self.deferred_error.is_none() {
                    self.memo.store(slot);
                }
            }
            MemoLookup::KeyTooLong => self.join(rule, plan)?,
        }
        Ok(())
    }

    /// Looks up a join in the memo, under a key that has everything on which the join depends.
    #[inline]
    fn look_up_join(&mut self, rule: &PlannedRule, delta_atom: Option<usize>) -> MemoLookup {
        let plan_tag = delta_atom.map_or(0, |atom| atom as u32 + 1);
        let key = &mut self.memo.key;
        key.clear();
        key.extend([rule.id.0, self.node.0, plan_tag]);
        if delta_atom.is_some() {
            key.extend(self.deltas.iter().flat_map(|delta| [delta.start, delta.end]));
        }

        for &relation in rule.positive.iter().chain(&rule.negated) {
            let facts = self.facts.extent(relation).ids();
            if key.len() + facts.len() > MAX_KEY_WORDS {
                return MemoLookup::KeyTooLong;
            }
            key.push(facts.len() as u32);
            key.extend(facts.iter().map(|fact| fact.0));
        }
        self.memo.look_up()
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

    /// Leaves one value for each lattice cell among the kept facts, and likewise among the facts
    /// that are sent to each addressee.
    fn merge_kept_and_sent(&mut self) {
        let has_lattice = |fact| self.cells.lattice(self.table.get(fact).relation).is_some();
        let needs_merging = self.kept.sorted().iter().any(|&fact| has_lattice(fact))
            || self.sent.sorted().iter().any(|&(_, fact)| has_lattice(fact));
        if !needs_merging {
            return;
        }

        let mut last_error = None;
        let kept = self.cells.merge_all(&mut self.table, self.kept.sorted(), &mut last_error);
        self.kept.clear();
        self.kept.extend(&kept);

        let sent = self.sent.sorted().to_vec();
        self.sent.clear();
        for messages in sent.chunk_by(|(a, _), (b, _)| a == b) {
            let (addressee, _) = messages[0];
            let facts: Vec<FactId> = messages.iter().map(|&(_, fact)| fact).collect();
            for fact in self.cells.merge_all(&mut self.table, &facts, &mut last_error) {
                self.sent.push((addressee, fact));
            }
        }

        if let Some(error) = last_error {
            self.defer_error(FALLBACK_RULE, error);
        }
    }

    fn check_fact_limit(&self) -> Result<(), EvalError> {
        let limit = self.budget.max_facts;
        if self.facts.all().len() > limit {
            return Err(EvalError::TooManyFacts { limit });
        }
        Ok(())
    }

    fn defer_error(&mut self, rule: RuleId, error: RuntimeError) {
        if self.deferred_error.is_none_or(|smallest| (rule, error) < smallest) {
            self.deferred_error = Some((rule, error));
        }
    }

    pub(super) fn raise_deferred_error(&self) -> Result<(), EvalError> {
        match self.deferred_error {
            Some((rule, error)) => Err(EvalError::RuntimeError { rule, error }),
            None => Ok(()),
        }
    }
}
