//! Computes the value of an operator from those of its arguments, or finds it in a memo.

use super::graph::{Operation, Operator, OperatorId};
use crate::Inline;
use crate::eval::seminaive::Component;
use crate::eval::seminaive::machine::StepMachine;
use crate::eval::store::{AddressedFact, EMPTY_SET, FactId, SetId, SetTable};
use bytemuck::cast_slice;
use dedalus::program::{NodeId, RelationId, RuleKind};
use search::words::{ListInterner, SliceInterner, growth_of};
use semantics::eval::EvalError;

/// The memo starts afresh after this many calls, which take about 4 MiB. A direct-mapped cache was
/// slower, because cheap unions kept evicting expensive joins.
const MAX_CALLS: usize = 1 << 16;

/// A call starts with the operator and the node, which its arguments follow.
const FIRST_ARGUMENT: usize = 2;

/// The functions of all operators, and the tables of their values.
#[derive(Debug)]
pub(super) struct Functions {
    pub machine: StepMachine,
    pub sets: SetTable,
    pub messages: ListInterner<AddressedFact, SetId>,

    /// The current call. A union leaves out the arguments that are empty.
    call: Vec<u32>,
    /// The memo has these recent calls.
    calls: SliceInterner,
    /// For each of `calls`, its result, unless it has failed.
    results: Vec<Option<SetId>>,
}

impl Functions {
    pub(super) fn new(machine: StepMachine) -> Self {
        Functions {
            machine,
            sets: SetTable::default(),
            messages: ListInterner::default(),
            call: Vec::new(),
            calls: SliceInterner::default(),
            results: Vec::new(),
        }
    }

    pub(super) fn replace_sets(&mut self, sets: SetTable) {
        self.sets = sets;
        self.messages = ListInterner::default();
        self.machine.forget_loaded_sets();
        self.release_memo();
    }

    pub(super) fn release_memo(&mut self) {
        self.calls = SliceInterner::default();
        self.results = Vec::new();
    }

    pub(super) fn growth(&self) -> usize {
        self.sets.growth() + self.messages.growth() + self.calls.growth() + growth_of(&self.results)
    }

    /// Returns the set of each relation that has some of `facts`.
    pub(super) fn split(&mut self, facts: &[FactId]) -> Inline<(RelationId, SetId)> {
        let relation_of = |fact: &FactId| self.machine.table.get(*fact).relation;
        let mut sorted = Inline::from(facts);
        sorted.sort_unstable_by_key(|fact| (relation_of(fact), *fact));
        sorted.dedup();

        let extents = sorted.chunk_by(|left, right| relation_of(left) == relation_of(right));
        extents.map(|extent| (relation_of(&extent[0]), self.sets.intern(extent))).collect()
    }

    /// Returns the value of an operator at a node, given the `values` of all operators.
    ///
    /// A runtime error is left in [`StepMachine::deferred_error`]. The result then has what the
    /// other bindings derive.
    ///
    /// # Errors
    /// Fails at a limit of the budget.
    #[inline(always)]
    pub(super) fn apply(
        &mut self,
        id: OperatorId,
        operator: &Operator,
        node: NodeId,
        values: &[SetId],
    ) -> Result<SetId, EvalError> {
        let arguments = operator.arguments.iter().map(|&argument| values[argument]);
        self.call.clear();
        self.call.extend([id.0, node.0]);
        match operator.operation {
            Operation::Input => return Ok(values[id]),
            Operation::Union { merges } | Operation::UnionOfMessages { merges } => {
                for set in arguments.filter(|&set| set != EMPTY_SET) {
                    self.call.push(set.0);
                }
                match self.call[FIRST_ARGUMENT..] {
                    [] => return Ok(EMPTY_SET),
                    [only] if !merges => return Ok(SetId(only)),
                    _ => {}
                }
            }
            Operation::Rules { required, location, .. }
                if !location.includes(node)
                    || arguments.clone().take(required).any(|set| set == EMPTY_SET) =>
            {
                return Ok(EMPTY_SET);
            }
            Operation::Rules { .. } | Operation::Select(_) => {
                self.call.extend(arguments.map(|set| set.0));
            }
        }
        self.memoized(&operator.operation, node)
    }

    /// Returns the result of [`Self::call`].
    fn memoized(&mut self, operation: &Operation, node: NodeId) -> Result<SetId, EvalError> {
        if self.results.len() == MAX_CALLS {
            self.calls.clear();
            self.results.clear();
        }
        let slot = self.calls.intern(&self.call) as usize;
        match self.results.get(slot) {
            Some(&Some(set)) => return Ok(set),
            Some(None) => {}
            None => self.results.push(None),
        }

        let set = self.compute(operation, node)?;
        if self.machine.deferred_error.is_none() {
            self.results[slot] = Some(set);
        }
        Ok(set)
    }

    #[inline(never)]
    fn compute(&mut self, operation: &Operation, node: NodeId) -> Result<SetId, EvalError> {
        let Functions { machine, sets, messages, call, .. } = self;
        let arguments: &[SetId] = cast_slice(&call[FIRST_ARGUMENT..]);
        let set = match operation {
            Operation::Input => unreachable!("an input has no function"),
            Operation::Union { merges } => {
                let parts = arguments.iter().map(|&set| sets.get(set));
                let union = machine.unite(parts, *merges);
                sets.intern(union)
            }
            Operation::UnionOfMessages { merges } => {
                let parts = arguments.iter().map(|&set| messages.get(set));
                let union = machine.unite_messages(parts, *merges);
                messages.intern(union)
            }
            Operation::Select(relation) => {
                let mut facts = sets.get(arguments[0]).to_vec();
                facts.retain(|&fact| machine.table.get(fact).relation == *relation);
                sets.intern(&facts)
            }
            Operation::Rules { component, .. } => {
                // At a limit, an error that was deferred before must not outlive this call.
                self.evaluate(component, node)
                    .inspect_err(|_| self.machine.deferred_error = None)?
            }
        };
        Ok(set)
    }

    fn evaluate(&mut self, component: &Component, node: NodeId) -> Result<SetId, EvalError> {
        let Functions { machine, sets, messages, call, .. } = self;
        let arguments: &[SetId] = cast_slice(&call[FIRST_ARGUMENT..]);
        let (extents, initial) = arguments.split_at(component.reads.len());
        machine.begin(node, &component.heads);
        for (&relation, &set) in component.reads.iter().zip(extents) {
            machine.load(relation, set, sets);
        }
        machine.assume(initial.iter().flat_map(|&set| sets.get(set)))?;
        component.evaluate(machine)?;

        Ok(match component.rules[0].kind {
            RuleKind::Deductive => sets.intern(machine.derived()),
            RuleKind::Inductive => sets.intern(machine.kept()),
            RuleKind::Async => messages.intern(machine.sent()),
        })
    }
}
