//! Executes a [join plan](crate::eval::plan): nested loops over the facts of a step.
//!
//! The loops backtrack without recursion, so a long rule cannot overflow the stack. Throughout this
//! file, `pc` is the program counter: the position of an instruction in its plan. An operation that
//! raises a runtime error defers it, and then rejects the binding.

use super::StepMachine;
use crate::eval::plan::{
    JoinOperation, JoinPlan, KeyOperand, PlannedRule, Probe, RuleLocation, ScanRange,
};
use crate::eval::store::step::ExtentCursor;
use dedalus::program::rule::Comparator;
use dedalus::program::{Expr, Pattern, RuleId, Value, VariableId};
use semantics::eval::{EvalError, RuntimeError, scalar};
use std::ops::Range;

/// Each iteration of a loop counts as a lookup, and so does each test of a negated atom.
pub(super) const LOOKUPS_PER_BUDGET_CHECK: usize = 10_000;

/// In a relation with at most this many facts, repeating a few bindings is cheaper than looking for
/// repeats.
const FEW_FACTS: u32 = 8;

/// How execution has reached an instruction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    /// From the previous instruction, so a loop starts over.
    Forward,
    /// By backtracking, so a loop continues where it left off.
    Backward,
}

impl StepMachine {
    /// Derives everything that a rule derives with one of its plans.
    pub(super) fn join(&mut self, rule: &PlannedRule, plan: &JoinPlan) -> Result<(), EvalError> {
        if let RuleLocation::Variable(location) = rule.location {
            self.set_register(location, self.node_names[self.node]);
        }
        let is_aggregated = rule.head.is_aggregated();
        if is_aggregated {
            self.groups.begin(&rule.head);
        }

        let mut pc = 0;
        let mut direction = Direction::Forward;
        loop {
            let backtrack_to = if let Some(instruction) = plan.instructions.get(pc) {
                let succeeded = self.execute(rule.id, &instruction.operation, pc, direction)?;
                if succeeded {
                    pc += 1;
                    direction = Direction::Forward;
                    continue;
                }
                instruction.backtrack_to
            } else {
                // All instructions have succeeded, so the registers satisfy the body.
                match self.evaluate_head(&rule.head) {
                    Ok(()) if is_aggregated => {
                        self.groups.add(&rule.head, &self.head_row, &self.registers);
                    }
                    Ok(()) => self.derive_head_row(rule)?,
                    Err(error) => self.defer_error(rule.id, error),
                }
                plan.resume_at
            };

            let Some(enclosing_loop) = backtrack_to else { break };
            pc = enclosing_loop;
            direction = Direction::Backward;
        }

        if is_aggregated {
            self.derive_aggregates(rule)?;
        }
        Ok(())
    }

    /// Executes an operation, or one iteration if it is a loop. Returns whether it has succeeded.
    #[inline(always)]
    fn execute(
        &mut self,
        rule: RuleId,
        operation: &JoinOperation,
        pc: usize,
        direction: Direction,
    ) -> Result<bool, EvalError> {
        match operation {
            JoinOperation::Scan { atom, range, probe, binds, skips_repeats } => {
                if direction == Direction::Forward {
                    self.cursors[pc] = self.look_up(probe, self.positions(*atom, *range));
                }
                self.count_lookup()?;
                if *skips_repeats && self.deltas[*atom].end > FEW_FACTS {
                    return Ok(self.bind_next_distinct_fact(pc, probe, binds, direction));
                }
                Ok(self.bind_next_fact(pc, probe, binds))
            }
            JoinOperation::Match { pattern, value, each_element } => {
                if direction == Direction::Forward {
                    let candidates = self
                        .evaluate(value)
                        .and_then(|value| scalar::candidates(value, *each_element));
                    self.candidates[pc] = self.ok_or_defer(rule, candidates).unwrap_or_default();
                    // Candidates are popped from the end, so this keeps their order.
                    self.candidates[pc].reverse();
                }
                self.count_lookup()?;
                Ok(self.bind_next_candidate(rule, pc, pattern))
            }
            JoinOperation::Absent(probe) => {
                self.count_lookup()?;
                Ok(self.is_absent(probe))
            }
            JoinOperation::Compare { comparator, left, right, checks_types } => {
                let holds = self.compare(*comparator, left, right, *checks_types);
                Ok(self.ok_or_defer(rule, holds).unwrap_or(false))
            }
            JoinOperation::Assign(register, expr) => {
                let Some(value) = self.ok_or_defer(rule, self.evaluate(expr)) else {
                    return Ok(false);
                };
                self.set_register(*register, value);
                Ok(true)
            }
        }
    }

    /// Returns the positions that a positive atom has to read in its relation's *extent*, the list
    /// of that relation's facts in this step.
    #[inline]
    fn positions(&self, atom: usize, range: ScanRange) -> Range<u32> {
        let delta = self.deltas[atom];
        match range {
            ScanRange::Old => 0..delta.start,
            ScanRange::New => delta.start..delta.end,
            ScanRange::All => 0..delta.end,
        }
    }

    #[inline(always)]
    fn look_up(&mut self, probe: &Probe, positions: Range<u32>) -> ExtentCursor {
        let registers = &self.registers;
        let key = probe.key.iter().map(|&(column, operand)| (column, value_of(operand, registers)));
        self.facts.look_up(probe.relation, probe.index, positions, key)
    }

    /// Loads the next fact of a `Scan` into the registers. Returns `false` if there is none.
    fn bind_next_fact(&mut self, pc: usize, probe: &Probe, binds: &[(usize, VariableId)]) -> bool {
        let extent = self.facts.extent(probe.relation);
        let is_match = |row: &[Value]| rest_matches(probe, row, &self.registers);
        let Some(position) = extent.next_match(&mut self.cursors[pc], is_match) else {
            return false;
        };

        let row = extent.row(position);
        for &(column, register) in binds {
            self.registers[register] = row[column];
        }
        true
    }

    /// Like [`Self::bind_next_fact`], but skips the values that this loop has bound before.
    fn bind_next_distinct_fact(
        &mut self,
        pc: usize,
        probe: &Probe,
        binds: &[(usize, VariableId)],
        direction: Direction,
    ) -> bool {
        if direction == Direction::Forward {
            self.bound_before[pc].clear();
        }
        while self.bind_next_fact(pc, probe, binds) {
            let values = binds.iter().map(|&(_, register)| self.register(register)).collect();
            if self.bound_before[pc].insert(values) {
                return true;
            }
        }
        false
    }

    /// Loads the next fitting candidate of a `Match` into the registers. Returns `false` if there
    /// is none.
    fn bind_next_candidate(&mut self, rule: RuleId, pc: usize, pattern: &Pattern) -> bool {
        while let Some(candidate) = self.candidates[pc].pop() {
            let mut bindings = Vec::new();
            let read_register = |register| self.register(register);
            match scalar::matches(pattern, candidate, &read_register, &mut bindings) {
                Ok(true) => {
                    for (register, value) in bindings {
                        self.set_register(register, value);
                    }
                    return true;
                }
                Ok(false) => {}
                Err(error) => self.defer_error(rule, error),
            }
        }
        false
    }

    fn is_absent(&mut self, probe: &Probe) -> bool {
        let size = self.facts.extent(probe.relation).size();
        let mut cursor = self.look_up(probe, 0..size);
        let extent = self.facts.extent(probe.relation);
        extent.next_match(&mut cursor, |row| rest_matches(probe, row, &self.registers)).is_none()
    }

    #[inline]
    fn compare(
        &self,
        comparator: Comparator,
        left: &Expr,
        right: &Expr,
        checks_types: bool,
    ) -> Result<bool, RuntimeError> {
        let left = self.evaluate(left)?;
        let right = self.evaluate(right)?;
        scalar::compare(comparator, left, right, checks_types)
    }

    /// Evaluates an expression with the current values of the registers.
    #[inline]
    pub(super) fn evaluate(&self, expr: &Expr) -> Result<Value, RuntimeError> {
        scalar::evaluate(expr, &|register| self.register(register))
    }

    fn register(&self, register: VariableId) -> Value {
        self.registers[register]
    }

    fn set_register(&mut self, register: VariableId, value: Value) {
        self.registers[register] = value;
    }

    /// Like [`Result::ok`], but defers the error instead of dropping it.
    #[inline(always)]
    fn ok_or_defer<T>(&mut self, rule: RuleId, result: Result<T, RuntimeError>) -> Option<T> {
        if let Err(error) = result {
            self.defer_error(rule, error);
        }
        result.ok()
    }

    /// Checks the budget now and then, so that a huge join can be interrupted.
    fn count_lookup(&mut self) -> Result<(), EvalError> {
        self.lookups_until_budget_check -= 1;
        if self.lookups_until_budget_check == 0 {
            self.lookups_until_budget_check = LOOKUPS_PER_BUDGET_CHECK;
            self.budget.spend(LOOKUPS_PER_BUDGET_CHECK).map_err(EvalError::Stopped)?;
        }
        Ok(())
    }
}

#[inline]
fn value_of(operand: KeyOperand, registers: &[Value]) -> Value {
    match operand {
        KeyOperand::Constant(value) => value,
        KeyOperand::Register(register) => registers[register],
    }
}

/// Whether a row matches a probe, apart from the first column of the key, which the cursor tests.
#[inline]
fn rest_matches(probe: &Probe, row: &[Value], registers: &[Value]) -> bool {
    if let [_, rest_of_key @ ..] = &*probe.key {
        for &(column, operand) in rest_of_key {
            if row[column] != value_of(operand, registers) {
                return false;
            }
        }
    }
    probe.equal_columns.iter().all(|&(a, b)| row[a] == row[b])
}
