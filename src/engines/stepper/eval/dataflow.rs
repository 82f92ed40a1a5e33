//! Evaluates local steps incrementally, on interned sets. All searches of this crate use it.
//!
//! The facts of one relation in one step form a set, which is interned and so is just a number. A
//! rule is then a function from the numbers of the sets that it reads to the number of the set that
//! it derives, and a program is an acyclic [`graph`] of such *operators*.
//!
//! Two things make a step cheap. It starts from the values that the operators had in the node's
//! previous step, and revisits only those with an argument that has changed. And the [`functions`]
//! of the operators are memoized, so a rule is only joined if its arguments are new together.
//!
//! For example, take `seen(X)@next :- put(X); big(X) :- seen(X), X > 9;`. If a search delivers
//! `put(1)` and then `put(2)` to the same local state, the second step skips the rule for `big`. If
//! it later delivers `put(2)` to another local state, the memo has the result of the first rule.
//!
//! # Why nothing depends on earlier steps
//!
//! An operator that is skipped or found in the memo has been computed on the same arguments before,
//! with the same result, and so would intern nothing new. Facts and sets therefore get the same
//! numbers whatever the memo has forgotten, for example after resuming from a checkpoint.

mod functions;
mod graph;

use super::store::{AddressedFact, EMPTY_SET, FactId, FactTable, SetId, SetTable};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, RuleId};
use functions::Functions;
use graph::{Graph, Input, OperatorId};
use itertools::Itertools as _;
use search::words::ListInterner;
use semantics::budget::Budget;
use semantics::eval::{EvalError, LocalStep, RuntimeError, StepResult};
use std::collections::BTreeSet;

/// [`Dataflow::step_on_facts`] forgets all sets once they take this many bytes.
const MAX_UNUSED_BYTES: usize = 1 << 23;

/// The result of a local step, with facts from a [`FactTable`]. All lists are sorted and without
/// duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct InternedStepResult {
    /// The facts that hold in the step, including its input. Semantics §2 calls them D.
    pub derived: Vec<FactId>,
    /// The facts that the node keeps for its next step.
    pub next: Vec<FactId>,
    /// The facts that the node sends, with their addressees.
    pub sent: Vec<AddressedFact>,
}

/// The fast evaluator of one program.
#[derive(Debug)]
pub struct Dataflow {
    graph: Graph,
    functions: Functions,
    /// The facts of the built-in relation `node`, which hold in every step.
    builtin_facts: Vec<FactId>,
    /// Indexed by node. It grows on demand, because observers use node 0 even without nodes.
    nodes: Vec<NodeValues>,
}

/// The values of all operators in the latest step of one node.
#[derive(Debug, Default)]
struct NodeValues {
    /// The facts that hold in each of its steps, apart from the built-in ones.
    static_facts: Vec<FactId>,
    /// Indexed by operator, or empty before the first step.
    sets: Vec<SetId>,
    /// A bit for each operator whose arguments have changed since it was computed, or that has
    /// failed on them.
    stale: Vec<u64>,
    /// The inputs for arriving facts that are not empty.
    arrivals: Vec<OperatorId>,
    /// The sum of the sizes of all extents.
    fact_count: usize,
}

impl NodeValues {
    #[inline]
    fn assign(&mut self, graph: &Graph, operator: OperatorId, set: SetId) {
        if std::mem::replace(&mut self.sets[operator], set) != set {
            for reader in &graph.readers[operator] {
                self.stale[reader.index() / 64] |= 1 << (reader.index() % 64);
            }
        }
    }

    /// Returns the first stale operator whose index is at least `start`.
    #[inline]
    fn next_stale(&self, start: usize) -> Option<OperatorId> {
        let mut word = start / 64;
        let mut bits = self.stale.get(word)? & (u64::MAX << (start % 64));
        while bits == 0 {
            word += 1;
            bits = *self.stale.get(word)?;
        }
        Some(OperatorId(64 * word as u32 + bits.trailing_zeros()))
    }

    #[inline]
    fn mark_fresh(&mut self, operator: OperatorId) {
        self.stale[operator.index() / 64] &= !(1 << (operator.index() % 64));
    }
}

/// A runtime error. Of several, the least one counts, as in the reference evaluator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Failure {
    /// See [`graph::Operator::phase`].
    phase: usize,
    rule: RuleId,
    error: RuntimeError,
}

impl Dataflow {
    /// Compiles the operational rules of a program. Time and space are linear in the program, with
    /// one exception: choosing the join order takes quadratic time for rules with up to 64 atoms.
    pub fn new(program: &Program, budget: Budget) -> Self {
        let (graph, mut machine) = graph::compile(program, budget);

        let mut builtin_facts = Vec::new();
        for (id, relation) in RelationId::enumerate(&program.relations) {
            if relation.builtin {
                for &node in &program.nodes {
                    builtin_facts.push(machine.table.intern_row(id, &[node]));
                }
            }
        }
        Dataflow { graph, functions: Functions::new(machine), builtin_facts, nodes: Vec::new() }
    }

    /// The table to which all [`FactId`]s of this evaluator refer.
    pub fn facts(&self) -> &FactTable {
        &self.functions.machine.table
    }

    /// The same table, for interning the input of a step.
    pub fn facts_mut(&mut self) -> &mut FactTable {
        &mut self.functions.machine.table
    }

    /// Evaluates a step of `node`. `input` may have any order. See [`LocalStep::step`] for what it
    /// must contain.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit of the budget.
    ///
    /// # Panics
    /// Panics if a fact is not from [`Self::facts`], or belongs to no relation of the program.
    pub fn step_interned(
        &mut self,
        node: NodeId,
        input: &[FactId],
    ) -> Result<InternedStepResult, EvalError> {
        self.step_on_facts(node, input)?;

        let step = self.latest(node);
        let next = step.carried().flat_map(|set| self.sets().get(set)).copied();
        Ok(InternedStepResult {
            derived: step.derived(),
            next: next.sorted_unstable().collect(),
            sent: self.messages().get(step.sent()).to_vec(),
        })
    }

    /// Like [`Self::step_on_sets`], for a caller that never holds on to the number of a set.
    pub(super) fn step_on_facts(
        &mut self,
        node: NodeId,
        input: &[FactId],
    ) -> Result<(), EvalError> {
        if self.sets().bytes() + self.messages().bytes() > MAX_UNUSED_BYTES {
            self.replace_sets(SetTable::default());
        }
        self.step_on_sets(node, &[], input)
    }

    /// The table to which all [`SetId`]s of facts refer.
    #[inline]
    pub(crate) fn sets(&self) -> &SetTable {
        &self.functions.sets
    }

    /// The same table, to which only sorted lists may be added.
    pub(crate) fn sets_mut(&mut self) -> &mut SetTable {
        &mut self.functions.sets
    }

    /// The table of the sets of messages that steps send.
    #[inline]
    pub(crate) fn messages(&self) -> &ListInterner<AddressedFact, SetId> {
        &self.functions.messages
    }

    /// The same table, to which only sorted lists may be added.
    pub(crate) fn messages_mut(&mut self) -> &mut ListInterner<AddressedFact, SetId> {
        &mut self.functions.messages
    }

    /// Replaces the table of sets, and forgets all earlier steps and their messages.
    pub(crate) fn replace_sets(&mut self, sets: SetTable) {
        self.functions.replace_sets(sets);
        for values in &mut self.nodes {
            let static_facts = std::mem::take(&mut values.static_facts);
            *values = NodeValues { static_facts, ..NodeValues::default() };
        }
    }

    /// Frees the memo. Its results are computed again if they are needed.
    pub(crate) fn release_memo(&mut self) {
        self.functions.release_memo();
    }

    /// The number of bytes that the sets and the memo may allocate at their next growth.
    pub(crate) fn growth(&self) -> usize {
        self.functions.growth()
    }

    /// The relations that `@next` rules derive, sorted. A node carries a set for each.
    pub(crate) fn carried_relations(&self) -> &[RelationId] {
        &self.graph.carried_relations
    }

    /// Makes some facts hold in all steps of a node.
    pub(crate) fn set_static_facts(&mut self, node: NodeId, static_facts: Vec<FactId>) {
        self.reserve(node);
        self.nodes[node] = NodeValues { static_facts, ..NodeValues::default() };
    }

    fn reserve(&mut self, node: NodeId) {
        if self.nodes.len() <= node.index() {
            self.nodes.resize_with(node.index() + 1, NodeValues::default);
        }
    }

    /// Evaluates a step of `node`, whose result is then [`Self::latest`]. `carried` has a set for
    /// each of the [carried relations](Self::carried_relations), or is empty in all steps.
    /// `arriving` has all other facts of the input that are not static, in any order.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit of the budget.
    pub(crate) fn step_on_sets(
        &mut self,
        node: NodeId,
        carried: &[SetId],
        arriving: &[FactId],
    ) -> Result<(), EvalError> {
        if self.nodes.get(node.index()).is_none_or(|values| values.sets.is_empty()) {
            self.prepare_first_step(node);
        }
        self.assign_inputs(node, carried, arriving);

        let Some(Failure { phase, rule, error }) = self.propagate(node)? else {
            return self.functions.machine.check_fact_count(self.nodes[node].fact_count);
        };
        // The reference evaluator would have stopped at the limit before it met the error.
        self.functions.machine.check_fact_count(self.fact_count_until(node, phase))?;
        Err(EvalError::RuntimeError { rule, error })
    }

    #[cold]
    fn prepare_first_step(&mut self, node: NodeId) {
        self.reserve(node);
        let values = &mut self.nodes[node];
        let count = self.graph.operators.len();
        values.sets = vec![EMPTY_SET; count];
        values.stale = vec![0; count.div_ceil(64)];
        for index in 0..count {
            values.stale[index / 64] |= 1 << (index % 64);
        }

        let facts = [&values.static_facts[..], &self.builtin_facts].concat();
        for (relation, set) in self.functions.split(&facts) {
            values.sets[Input::Static.of(relation)] = set;
        }
    }

    fn assign_inputs(&mut self, node: NodeId, carried: &[SetId], arriving: &[FactId]) {
        let graph = &self.graph;
        let values = &mut self.nodes[node];
        for (&relation, &set) in graph.carried_relations.iter().zip(carried) {
            values.assign(graph, Input::Carried.of(relation), set);
        }

        while let Some(input) = values.arrivals.pop() {
            values.assign(graph, input, EMPTY_SET);
        }
        for (relation, set) in self.functions.split(arriving) {
            let input = Input::Arriving.of(relation);
            values.assign(graph, input, set);
            values.arrivals.push(input);
        }
    }

    /// Computes the stale operators in their order, up to the end of the first phase that fails.
    fn propagate(&mut self, node: NodeId) -> Result<Option<Failure>, EvalError> {
        let Dataflow { graph, functions, nodes, .. } = self;
        let values = &mut nodes[node];
        let mut least_failure: Option<Failure> = None;
        let mut start = 0;
        while let Some(id) = values.next_stale(start) {
            start = id.index() + 1;
            let operator = &graph.operators[id];
            if least_failure.is_some_and(|failure| failure.phase < operator.phase) {
                break;
            }

            let set = functions.apply(id, operator, node, &values.sets)?;
            if let Some((rule, error)) = functions.machine.deferred_error.take() {
                let failure = Failure { phase: operator.phase, rule, error };
                least_failure = Some(least_failure.map_or(failure, |least| least.min(failure)));
            } else {
                values.mark_fresh(id);
            }

            let old = values.sets[id];
            if operator.is_extent && old != set {
                values.fact_count += functions.sets.get(set).len();
                values.fact_count -= functions.sets.get(old).len();
            }
            values.assign(graph, id, set);
        }
        Ok(least_failure)
    }

    /// Returns the number of facts at the end of a phase, when the later relations have only their
    /// input.
    fn fact_count_until(&self, node: NodeId, phase: usize) -> usize {
        let facts_of = |operator: OperatorId| self.sets().get(self.nodes[node].sets[operator]);
        let count = |(relation, &extent): (RelationId, &OperatorId)| {
            if self.graph.operators[extent].phase <= phase {
                facts_of(extent).len()
            } else {
                Input::all_of(relation).into_iter().flat_map(facts_of).unique().count()
            }
        };
        RelationId::enumerate(&self.graph.extents).map(count).sum()
    }

    /// The result of the latest step of a node, which must have succeeded.
    #[inline]
    pub(crate) fn latest(&self, node: NodeId) -> LatestStep<'_> {
        LatestStep { graph: &self.graph, sets: self.sets(), values: &self.nodes[node] }
    }
}

/// The result of a step, as long as its node takes no other.
#[derive(Clone, Copy)]
pub(crate) struct LatestStep<'e> {
    graph: &'e Graph,
    sets: &'e SetTable,
    values: &'e NodeValues,
}

impl<'e> LatestStep<'e> {
    /// Iterates over the sets that the node keeps, one for each of the [carried
    /// relations](Dataflow::carried_relations).
    #[inline]
    pub(crate) fn carried(self) -> impl Iterator<Item = SetId> + 'e {
        self.graph.next.iter().map(|&operator| self.values.sets[operator])
    }

    /// What the node sends, as a number in [`Dataflow::messages`].
    #[inline]
    pub(crate) fn sent(self) -> SetId {
        self.values.sets[self.graph.sent]
    }

    /// The set of the facts that a relation has.
    #[inline]
    pub(crate) fn extent(self, relation: RelationId) -> SetId {
        self.values.sets[self.graph.extents[relation]]
    }

    /// The number of facts that hold.
    #[inline]
    pub(crate) fn fact_count(self) -> usize {
        self.values.fact_count
    }

    /// Overwrites `facts` with those of some distinct relations, sorted.
    pub(crate) fn write_facts(self, relations: &[RelationId], facts: &mut Vec<FactId>) {
        facts.clear();
        for &relation in relations {
            facts.extend_from_slice(self.sets.get(self.extent(relation)));
        }
        facts.sort_unstable();
    }

    /// Returns all facts that hold, sorted.
    pub(crate) fn derived(self) -> Vec<FactId> {
        let mut facts = Vec::with_capacity(self.fact_count());
        self.write_facts(&Vec::from_iter(RelationId::range(self.graph.extents.len())), &mut facts);
        facts
    }
}

impl LocalStep for Dataflow {
    fn step(&mut self, node: NodeId, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError> {
        let input: Vec<FactId> = input.iter().map(|fact| self.facts_mut().intern(fact)).collect();
        let InternedStepResult { derived, next, sent } = self.step_interned(node, &input)?;

        let to_fact = |id: FactId| self.facts().get(id).clone();
        let to_message = |AddressedFact { to, fact }| LocatedFact { node: to, fact: to_fact(fact) };
        Ok(StepResult {
            derived: derived.into_iter().map(to_fact).collect(),
            next: next.into_iter().map(to_fact).collect(),
            sent: sent.into_iter().map(to_message).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dedalus::program::Value;

    const NODE: NodeId = NodeId(0);

    /// Returns what the steps with each of some lists of numbers for `put` yield, and all facts in
    /// the order of their identifiers. `between` is called after each step.
    fn steps(
        between: fn(&mut Dataflow),
    ) -> (Vec<Result<InternedStepResult, EvalError>>, Vec<Fact>) {
        let program = support::load::program(
            "nodes a; put(#a, 1)@1;
             below(X) :- put(X); below(X - 1) :- below(X), X > 1;
             pair(X, Y) :- below(X), below(Y);
             share(12 / X)@next :- put(X), pair(_, _);",
        );
        let put = program.relation_named("put").expect("it is declared");
        let mut evaluator = Dataflow::new(&program, Budget::default());

        let mut results = Vec::new();
        for numbers in [&[3][..], &[3, 0], &[3, 0], &[2], &[3], &[5, 2], &[], &[3, 0], &[5]] {
            let table = evaluator.facts_mut();
            let intern = |&number: &i64| table.intern_row(put, &[Value::Int(number)]);
            let input = Vec::from_iter(numbers.iter().map(intern));
            results.push(evaluator.step_interned(NODE, &input));
            between(&mut evaluator);
        }
        (results, evaluator.facts().iter().cloned().collect())
    }

    #[test]
    fn neither_results_nor_identifiers_depend_on_what_is_remembered() {
        let remembering = steps(|_| ());
        let failures = remembering.0.iter().positions(Result::is_err);
        assert_eq!(Vec::from_iter(failures), [1, 2, 7]);

        assert_eq!(steps(Dataflow::release_memo), remembering);
        assert_eq!(steps(|evaluator| evaluator.replace_sets(SetTable::default())), remembering);
    }
}
