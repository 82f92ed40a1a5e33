//! Decides where a plan continues when it backtracks, so that it does not enumerate values which
//! nothing reads.
//!
//! What a plan does from some position on depends only on the registers that it reads from there
//! on, the head included. So it need not return to the enclosing loop, but can *backjump* to the
//! last loop that determines one of these registers. The loops in between could only lead to the
//! same position with the same values, and a repeated binding changes neither the facts nor an
//! aggregate ([`dedalus::program::binding::VariableUses`]). For `p(X) :- q(X), r(Y), s(Y), t(X);`:
//!
//! ```text
//! 0: Scan q, binding X
//! 1: Scan r, binding Y       when exhausted, backtrack to 0
//! 2: Scan s with the key Y   when exhausted, backtrack to 1
//! 3: Scan t with the key X   when exhausted, backjump to 0, since another Y would not help
//!    derive p(X)             then resume 0
//! ```
//!
//! An abandoned loop must not hide a runtime error or the entry of an operand log. Only the head
//! and the [pinned](super::conditions) operations have those, so what they read counts as read
//! until the end of the plan.

use super::conditions::BodyConditions;
use super::{JoinInstruction, JoinOperation, JoinPlan};
use dedalus::program::{Destination, Expr, Head, Program, VariableId};

/// The position of a read that keeps a loop from ever being abandoned.
const FOREVER: usize = usize::MAX;

/// Turns the operations of a rule, of which the last are the pinned ones, into a plan.
pub(super) fn link_loops(
    program: &Program,
    head: &Head,
    conditions: &BodyConditions,
    mut operations: Vec<JoinOperation>,
) -> JoinPlan {
    let reads = Reads::of(head, conditions, &operations);
    let last_loop = operations.iter().rposition(JoinOperation::is_loop);
    for (position, operation) in operations.iter_mut().enumerate() {
        if let JoinOperation::Scan { probe, binds, skips_repeats, .. } = operation {
            *binds = binds.iter().copied().filter(|&(_, it)| reads.is_read[it]).collect();

            // Two facts that differ only in an ignored column would repeat all inner loops.
            let used_columns = probe.key.len() + probe.equal_columns.len() + binds.len();
            let ignores_column = used_columns < program.relation(probe.relation).arity;
            *skips_repeats = ignores_column && !binds.is_empty() && Some(position) != last_loop;
        }
    }

    let mut open_loops: Vec<usize> = Vec::new();
    let mut instructions = Vec::new();
    for (position, operation) in operations.into_iter().enumerate() {
        let backtrack_to = reads.innermost_needed(&mut open_loops, position);
        if operation.is_loop() {
            open_loops.push(position);
        }
        instructions.push(JoinInstruction { operation, backtrack_to });
    }
    let resume_at = reads.innermost_needed(&mut open_loops, instructions.len());
    JoinPlan { instructions, resume_at }
}

/// Which registers and loops the operations of a plan depend on.
struct Reads {
    /// For each register, whether anything reads it.
    is_read: Vec<bool>,
    /// For each register, the position of the innermost loop on which its value depends.
    source: Vec<Option<usize>>,
    /// For the position of each loop, the last position that reads a value from it.
    needed_until: Vec<usize>,
}

impl Reads {
    fn of(head: &Head, conditions: &BodyConditions, operations: &[JoinOperation]) -> Self {
        let mut reads = Reads {
            is_read: vec![false; conditions.register_count],
            source: vec![None; conditions.register_count],
            needed_until: vec![0; operations.len()],
        };

        let first_pinned = operations.len() - conditions.pinned.len();
        for (position, operation) in operations.iter().enumerate() {
            let operands = operation.reads();
            reads.add(&operands, if position < first_pinned { position } else { FOREVER });
            if can_fail_in_any_iteration(operation) {
                reads.needed_until[position] = FOREVER;
            }

            // An assignment may depend on outer loops too. It keeps them needed up to its own
            // position, so they continue when the innermost one is exhausted.
            let source = if operation.is_loop() {
                Some(position)
            } else {
                operands.iter().filter_map(|&register| reads.source[register]).max()
            };
            for register in operation.writes() {
                reads.source[register] = source;
            }
        }
        reads.add(&head_reads(head), FOREVER);
        reads
    }

    fn add(&mut self, registers: &[VariableId], position: usize) {
        for &register in registers {
            self.is_read[register] = true;
            if let Some(source) = self.source[register] {
                self.needed_until[source] = self.needed_until[source].max(position);
            }
        }
    }

    /// Removes the inner loops that are not needed from `position` on, and returns the next one.
    fn innermost_needed(&self, open_loops: &mut Vec<usize>, position: usize) -> Option<usize> {
        while open_loops.last().is_some_and(|&last| self.needed_until[last] < position) {
            open_loops.pop();
        }
        open_loops.last().copied()
    }
}

/// Whether a loop evaluates an expression for each candidate, as in `(X, 6 / X) in S`.
fn can_fail_in_any_iteration(operation: &JoinOperation) -> bool {
    match operation {
        JoinOperation::Match { pattern, .. } => pattern.exprs().into_iter().any(Expr::computes),
        JoinOperation::Scan { .. }
        | JoinOperation::Absent(_)
        | JoinOperation::Compare { .. }
        | JoinOperation::Assign(..) => false,
    }
}

/// Returns the registers that a head reads.
fn head_reads(head: &Head) -> Vec<VariableId> {
    let mut registers = Vec::new();
    if let Destination::At(expr) = &head.destination {
        registers.extend(expr.variables());
    }
    registers.extend(head.variables());
    registers
}
