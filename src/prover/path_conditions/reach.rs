//! Settles a case by evaluating the steps of all runs over terms. This is more precise than
//! [`super::possible`], and can terminate where that derives new facts forever. A *case* is a set
//! of values for the unknown constants, and is *settled* if they agree on each comparison that a
//! run can make.
//!
//! It is a breadth-first search of the transition system (semantics §2), with symbolic
//! facts. Each local step is evaluated exactly, so negated atoms are decided by the facts of the
//! step. This makes a difference if a program removes facts: an amount that was withdrawn once is
//! not withdrawn again.
//!
//! Messages in flight are counted as none, one or many (a counter abstraction). A step delivers at
//! most one copy of each message, and taking one from many leaves many. This adds steps, and leaves
//! none out.

use crate::path_conditions::oracle::{CaseOracle, SymbolicHalt};
use crate::path_conditions::possible::{TermFact, TermRow, local_step, relevant_relations};
use dedalus::program::{NodeId, Program, RelationId, When};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const MAX_STATES: usize = 5_000;

/// The maximum number of different messages in flight to one node. It is small because each subset
/// of them is delivered.
const MAX_IN_FLIGHT: usize = 10;

/// How many copies of a message are in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Copies {
    One,
    Many,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct NodeState {
    carried: BTreeSet<TermFact>,
    /// The number of the node's next step. It stops increasing after the last event.
    step: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct GlobalState {
    nodes: Vec<NodeState>,
    /// The messages in flight to each node.
    in_flight: Vec<BTreeMap<TermFact, Copies>>,
}

/// Everything that a local step depends on.
#[derive(PartialEq, Eq, Hash)]
struct StepInput {
    node: NodeId,
    state: NodeState,
    delivered: BTreeSet<TermFact>,
}

#[derive(Debug, Clone, Default)]
struct StepOutput {
    carried: BTreeSet<TermFact>,
    /// The messages, each with its addressee.
    sent: BTreeSet<(NodeId, TermFact)>,
}

/// Asks the oracle every question that a run may ask. If this succeeds, its current case is
/// settled.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached. Observer
/// rules are not supported, and are reported as a limit so that the caller tries the other method.
pub fn decide_conditions(
    program: &Program,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    if !program.observers.is_empty() {
        return Err(SymbolicHalt::Stopped(Bound::Facts));
    }
    let mut search = SymbolicSearch {
        program,
        oracle,
        is_relevant: relevant_relations(program),
        representatives: FxHashMap::default(),
        step_cache: FxHashMap::default(),
    };
    search.run()
}

struct SymbolicSearch<'s, 'l> {
    program: &'s Program,
    oracle: &'s mut CaseOracle<'l>,
    is_relevant: Vec<bool>,
    /// The rows that have occurred in any step, of which no two are equal in the current case.
    representatives: FxHashMap<(NodeId, RelationId), Vec<TermRow>>,
    step_cache: FxHashMap<StepInput, StepOutput>,
}

impl SymbolicSearch<'_, '_> {
    fn run(&mut self) -> Result<(), SymbolicHalt> {
        let max_states = MAX_STATES.min(self.oracle.budget().max_states);
        let node_count = self.program.nodes.len();
        let initial = GlobalState {
            nodes: vec![NodeState { carried: BTreeSet::new(), step: 1 }; node_count],
            in_flight: vec![BTreeMap::new(); node_count],
        };
        let mut seen = FxHashSet::from_iter([initial.clone()]);
        let mut queue = VecDeque::from([initial]);

        while let Some(state) = queue.pop_front() {
            for node in self.program.node_ids() {
                let inbox = &state.in_flight[node];
                if inbox.len() > MAX_IN_FLIGHT {
                    return Err(SymbolicHalt::Stopped(Bound::Transitions));
                }

                for delivered in subsets(inbox) {
                    self.oracle.check_budget()?;
                    let successor = self.successor(&state, node, delivered)?;
                    if seen.insert(successor.clone()) {
                        if seen.len() > max_states {
                            return Err(SymbolicHalt::Stopped(Bound::States));
                        }
                        queue.push_back(successor);
                    }
                }
            }
        }
        Ok(())
    }

    fn successor(
        &mut self,
        state: &GlobalState,
        node: NodeId,
        delivered: BTreeSet<TermFact>,
    ) -> Result<GlobalState, SymbolicHalt> {
        let mut successor = state.clone();
        let inbox = &mut successor.in_flight[node];
        for message in &delivered {
            if inbox.get(message) == Some(&Copies::One) {
                inbox.remove(message);
            }
        }

        let input = StepInput { node, state: state.nodes[node].clone(), delivered };
        let StepOutput { carried, sent } = self.step(input)?;
        let step = state.nodes[node].step.min(self.program.last_event(node)) + 1;
        successor.nodes[node] = NodeState { carried, step };

        for (addressee, message) in sent {
            successor.in_flight[addressee]
                .entry(message)
                .and_modify(|copies| *copies = Copies::Many)
                .or_insert(Copies::One);
        }
        Ok(successor)
    }

    /// Evaluates a local step (semantics §2).
    fn step(&mut self, input: StepInput) -> Result<StepOutput, SymbolicHalt> {
        if let Some(output) = self.step_cache.get(&input) {
            return Ok(output.clone());
        }

        let facts = self.input_facts(&input);
        let step = local_step(self.program, self.oracle, &self.is_relevant, input.node, facts)?;
        // Whether a fact is permanently true depends on which facts of different steps are equal,
        // so the oracle must be asked even about those that are neither carried nor sent.
        for fact in step.holds {
            self.canonicalize(input.node, fact)?;
        }

        let mut output = StepOutput::default();
        for fact in step.carried {
            output.carried.insert(self.canonicalize(input.node, fact)?);
        }
        for (addressee, message) in step.sent {
            output.sent.insert((addressee, self.canonicalize(addressee, message)?));
        }
        self.step_cache.insert(input, output.clone());
        Ok(output)
    }

    /// Returns the facts that a step starts with: the delivered, the carried and the given ones.
    fn input_facts(&mut self, input: &StepInput) -> Vec<TermFact> {
        let mut facts: Vec<TermFact> =
            input.delivered.iter().chain(&input.state.carried).cloned().collect();
        for given in self.program.facts.iter().filter(|given| given.node == input.node) {
            let relation = given.fact.relation;
            let holds_now = match given.when {
                When::Always => true,
                When::Step(step) => step == input.state.step,
            };
            if holds_now && self.is_relevant[relation] {
                facts.push(TermFact { relation, row: self.oracle.row(&given.fact.values) });
            }
        }
        facts
    }

    /// Returns the first fact at this node that was equal to `fact`. In a case with `?x == ?y`, for
    /// example, `r(?y)` becomes `r(?x)` if that has occurred before.
    fn canonicalize(&mut self, node: NodeId, fact: TermFact) -> Result<TermFact, SymbolicHalt> {
        let representatives = self.representatives.entry((node, fact.relation)).or_default();
        if representatives.contains(&fact.row) {
            return Ok(fact);
        }

        let has_unknowns = self.oracle.terms.has_unknowns(&fact.row);
        for row in representatives.iter() {
            let may_be_equal = has_unknowns || self.oracle.terms.has_unknowns(row);
            if may_be_equal && self.oracle.equal_rows(&fact.row, row)? {
                return Ok(TermFact { row: row.clone(), ..fact });
            }
        }
        representatives.push(fact.row.clone());
        Ok(fact)
    }
}

/// Iterates over all subsets of the messages in an inbox, by counting in binary.
fn subsets(inbox: &BTreeMap<TermFact, Copies>) -> impl Iterator<Item = BTreeSet<TermFact>> {
    let subset_count: usize = 1 << inbox.len();
    (0..subset_count).map(|mask| {
        let mut subset = BTreeSet::new();
        for (bit, message) in inbox.keys().enumerate() {
            if mask & (1 << bit) != 0 {
                subset.insert(message.clone());
            }
        }
        subset
    })
}
