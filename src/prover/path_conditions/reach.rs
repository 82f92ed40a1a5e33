//! Evaluates the steps of all runs over terms. This is used if [`super::possible`] finds no end or
//! too many facts.
//!
//! It is a breadth-first search of the transition system (semantics §2), with rows instead of
//! facts. Each local step is evaluated exactly, so negated atoms are decided by the facts of the
//! step. This makes a difference if a program removes facts: an amount that was withdrawn once is
//! not withdrawn again.
//!
//! Deliveries are simplified. A step delivers at most one copy of each message. Two copies in
//! flight stand for any number of copies, so this number never decreases. This adds steps, and
//! leaves none out.

use crate::path_conditions::oracle::{Halt, Oracle};
use crate::path_conditions::possible::{Possible, Row, relevant};
use dedalus::program::{NodeId, Program, RelationId, When};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Bound;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The maximum number of states.
const MAX_STATES: usize = 5_000;
/// The maximum number of different messages in flight to one node. All subsets of them are
/// delivered.
const MAX_IN_FLIGHT: usize = 10;
/// This number of copies stands for any larger number, too.
const MANY: u8 = 2;

/// A fact at some node.
type Fact = (RelationId, Row);

/// The local state of a node.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Local {
    carried: BTreeSet<Fact>,
    /// The number of the node's next step. It stops increasing after the last event.
    step: u64,
}

/// A state of the whole system.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    nodes: Vec<Local>,
    in_flight: Vec<BTreeMap<Fact, u8>>,
}

/// The result of a local step.
#[derive(Debug, Clone)]
struct StepResult {
    next: BTreeSet<Fact>,
    sent: BTreeSet<(NodeId, Fact)>,
}

struct Reach<'p, 'o, 'l> {
    program: &'p Program,
    oracle: &'o mut Oracle<'l>,
    relevant: Vec<bool>,
    /// For each node, the facts that occurred. No two of them are equal.
    met: Vec<FxHashMap<RelationId, Vec<Row>>>,
    steps: FxHashMap<(NodeId, Local, BTreeSet<Fact>), StepResult>,
}

/// Settles the current case of the oracle.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn decide_conditions(program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    if !program.observers.is_empty() {
        return Err(Halt::Stopped(Bound::Facts));
    }
    let met = vec![FxHashMap::default(); program.nodes.len()];
    let mut reach =
        Reach { program, oracle, relevant: relevant(program), met, steps: FxHashMap::default() };
    let local = Local { carried: BTreeSet::new(), step: 1 };
    let initial = State {
        nodes: vec![local; program.nodes.len()],
        in_flight: vec![BTreeMap::new(); program.nodes.len()],
    };
    let mut seen: FxHashSet<State> = FxHashSet::default();
    seen.insert(initial.clone());
    let mut queue = VecDeque::from([initial]);
    while let Some(state) = queue.pop_front() {
        for node in program.node_ids() {
            let waiting: Vec<Fact> = state.in_flight[node.0 as usize].keys().cloned().collect();
            if waiting.len() > MAX_IN_FLIGHT {
                return Err(Halt::Stopped(Bound::Transitions));
            }
            for part in 0..1usize << waiting.len() {
                reach.oracle.spend()?;
                let chosen = waiting.iter().enumerate().filter(|(i, _)| part >> i & 1 == 1);
                let delivered: BTreeSet<Fact> = chosen.map(|(_, fact)| fact.clone()).collect();
                let successor = reach.successor(&state, node, delivered)?;
                if seen.insert(successor.clone()) {
                    if seen.len() > MAX_STATES.min(reach.oracle.budget().max_states) {
                        return Err(Halt::Stopped(Bound::States));
                    }
                    queue.push_back(successor);
                }
            }
        }
    }
    Ok(())
}

impl Reach<'_, '_, '_> {
    fn successor(
        &mut self,
        state: &State,
        node: NodeId,
        delivered: BTreeSet<Fact>,
    ) -> Result<State, Halt> {
        let index = node.0 as usize;
        let mut successor = state.clone();
        let buffer = &mut successor.in_flight[index];
        for fact in &delivered {
            match buffer.get_mut(fact) {
                Some(1) => {
                    buffer.remove(fact);
                }
                Some(copies) if *copies < MANY => *copies -= 1,
                _ => {}
            }
        }
        let StepResult { next, sent } = self.step(node, &state.nodes[index], delivered)?;
        let step = (state.nodes[index].step + 1).min(self.program.last_event(node) + 1);
        successor.nodes[index] = Local { carried: next, step };
        for (addressee, fact) in sent {
            let copies = successor.in_flight[addressee.0 as usize].entry(fact).or_insert(0);
            *copies = (*copies + 1).min(MANY);
        }
        Ok(successor)
    }

    /// Evaluates a local step (semantics §2).
    fn step(
        &mut self,
        node: NodeId,
        local: &Local,
        delivered: BTreeSet<Fact>,
    ) -> Result<StepResult, Halt> {
        let key = (node, local.clone(), delivered);
        if let Some(outcome) = self.steps.get(&key) {
            return Ok(outcome.clone());
        }
        let program = self.program;
        let mut input: Vec<Fact> = key.2.iter().chain(&local.carried).cloned().collect();
        for given in program.facts.iter().filter(|given| given.node == node) {
            let due = match given.when {
                When::Always => true,
                When::Step(step) => step == local.step,
            };
            if due && self.relevant[given.fact.relation.0 as usize] {
                let row = given.fact.values.iter().map(|&value| self.oracle.term(value)).collect();
                input.push((given.fact.relation, row));
            }
        }
        let derived = Possible::local_step(program, self.oracle, &self.relevant, node, input)?;
        // Facts of different steps must also be compared, because a permanently true fact holds in
        // many steps.
        for (relation, row) in derived.holds {
            self.one(node, relation, row)?;
        }
        let mut outcome = StepResult { next: BTreeSet::new(), sent: BTreeSet::new() };
        for (_, relation, row) in derived.next {
            let row = self.one(node, relation, row)?;
            outcome.next.insert((relation, row));
        }
        for (addressee, relation, row) in derived.sent {
            let row = self.one(addressee, relation, row)?;
            outcome.sent.insert((addressee, (relation, row)));
        }
        self.steps.insert(key, outcome.clone());
        Ok(outcome)
    }

    /// Returns the row that represents all rows equal to this one.
    fn one(&mut self, node: NodeId, relation: RelationId, row: Row) -> Result<Row, Halt> {
        let met = self.met[node.0 as usize].entry(relation).or_default();
        if met.contains(&row) {
            return Ok(row);
        }
        let is_known = |oracle: &Oracle<'_>, row: &Row| {
            row.iter().all(|&term| oracle.terms.known(term).is_some())
        };
        for other in met.iter() {
            if is_known(self.oracle, &row) && is_known(self.oracle, other) {
                continue;
            }
            let pairs: Vec<_> = row.iter().copied().zip(other.iter().copied()).collect();
            if self.oracle.all_equal(&pairs)? {
                return Ok(other.clone());
            }
        }
        met.push(row.clone());
        Ok(row)
    }
}
