//! Dead messages: lets the safety search drop messages that can no longer have an effect.
//!
//! The reduction is our own. It is closest to dead-variable reduction (Bozga, Fernandez and Ghirvu,
//! *State space reduction based on live variables analysis*, SAS 1999), but learns what is dead
//! from the explored steps instead of the text of the program.
//!
//! A message is *ignored* in a local state if the step that delivers it has the same result as the
//! *idle step*, which delivers nothing: the same next local state, messages, snapshot and
//! violations. It is *dead* there if it is ignored in this local state and in all that follow it. A
//! message that is ignored by itself may matter in a batch, so only `serial` nodes drop messages.
//!
//! # Example
//!
//! Node `a` sends `ping` and `stop` to the `serial` node `b`, which has these rules:
//!
//! ```text
//! pong(#a)@async :- ping(), notin stopped();
//! stopped()@next :- stop();
//! keep stopped;
//! ```
//!
//! Once `b` has stopped, `ping` is dead, so states that differ only in the pings in flight become
//! one. But if `b` can restart and forget `stopped`, a ping is merely ignored, and has to stay.
//!
//! # Soundness
//!
//! **Guess and check.** Which local states follow is known only after the search. So the search
//! guesses from the steps that it has seen so far, and notes each message that it drops. Then
//! [`DeadMessages::find_revived`] tests them again with all steps of the search. If one is not dead
//! after all, the search does again what it has done since that guess, and now guesses from more
//! steps. If all are dead, the search is *confirmed*.
//!
//! **A confirmed search misses nothing.** By induction, each run of the program has a run of the
//! search with the same local steps, whose buffers lack only dead messages. If the program delivers
//! a message that the search still has, the search takes the same step. Otherwise, the search takes
//! the idle step, which has the same result, and can have the same faults. In both cases, it has
//! seen the step. So the messages that were dead before the step are dead after it.
//!
//! A node that recovers from a restart receives nothing, but we test its messages in that local
//! state all the same. This can only keep a message alive, and it makes for better guesses while
//! the local states after the recovery are still unknown.
//!
//! **No search adds a finite run**, confirmed or not, because the program can take the same steps
//! and leave the dropped messages in flight.
//!
//! **Ordered channels** are the exception, because a dead message holds up those behind it, so the
//! program must deliver it. A confirmed search still misses nothing. But one of its runs is real
//! only if steps that deliver the dropped messages can be inserted, which the caller must test.
//!
//! **Causal messages and ordered timers** are never dead, because their arrival affects what can
//! happen at other nodes.

use super::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::{NodeId, Program};
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::BufferId;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use stepper::eval::store::FactId;
use stepper::system::local::{LocalId, LocalSteps};
use stepper::system::network::EMPTY_BUFFER;
use stepper::system::network::traffic::Traffic;

/// The number of deliveries that are evaluated between two checks of the budget.
const EVALUATIONS_BETWEEN_CHECKS: usize = 256;

/// A message in flight, together with its addressee and the local state of that node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PendingMessage {
    pub node: NodeId,
    pub local: LocalId,
    pub fact: FactId,
}

/// Says that some step of a node, including its faults, leads from one local state to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct LocalEdge {
    pub node: NodeId,
    pub from: LocalId,
    pub to: LocalId,
}

/// What is known about a [`PendingMessage`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    /// Known steps lead to a local state in which the message is not ignored. This is final.
    Alive,
    /// The message is ignored here. `traversal` numbers the latest call of `is_dead` that has
    /// visited it, or is 0.
    Ignored { traversal: u32 },
    /// The message was found to be dead in this epoch. Each call of `find_revived` begins a new
    /// epoch, which has to test it again.
    Dead { epoch: u32 },
}

/// A local state on the stack of the depth-first search in [`DeadMessages::is_dead`].
#[derive(Clone, Copy)]
struct Frame {
    local: LocalId,
    /// The index of the successor to try next.
    next_successor: usize,
    /// Whether it leads back into the stack, so that it stays undecided until the traversal ends.
    reaches_cycle: bool,
}

/// The graph of the local steps that are known so far, and the messages that were dropped.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct DeadMessages {
    /// For each node, whether its dead messages are dropped.
    may_drop: Vec<bool>,
    /// For each relation, the result of [`Program::has_precedence`].
    has_precedence: Vec<bool>,
    /// For each node and local state, the other local states that follow it after one step.
    successors: Vec<Vec<Vec<LocalId>>>,
    /// The same graph as a set.
    edges: FxHashSet<LocalEdge>,
    statuses: FxHashMap<PendingMessage, Status>,
    /// The guesses that have to be confirmed, in the order in which they were made.
    dropped: Vec<PendingMessage>,
    dropped_set: FxHashSet<PendingMessage>,
    /// The memoized results of [`Self::prune`].
    pruned: FxHashMap<(NodeId, LocalId, BufferId), BufferId>,
    /// The number of calls of [`Self::find_revived`].
    epoch: u32,
    /// The number of calls of [`Self::is_dead`].
    traversal: u32,
    /// The number of calls of [`Self::is_ignored`].
    evaluations: usize,
    #[serde(skip)]
    pub(crate) budget: Budget,
    #[serde(skip)]
    mutation: Option<ReductionBug>,
}

impl DeadMessages {
    /// Creates the tables for a program, or returns `None` if none of its nodes can drop messages.
    pub(crate) fn new(
        program: &Program,
        budget: &Budget,
        mutation: Option<ReductionBug>,
    ) -> Option<Self> {
        let may_drop: Vec<bool> = program.node_ids().map(|node| program.is_serial(node)).collect();
        plant_bug!(mutation, ReductionBug::DeadInBatch, may_drop = vec![true; may_drop.len()]);
        if !may_drop.contains(&true) {
            return None;
        }

        Some(DeadMessages {
            has_precedence: program
                .relation_ids()
                .map(|relation| program.has_precedence(relation))
                .collect(),
            successors: vec![Vec::new(); may_drop.len()],
            may_drop,
            edges: FxHashSet::default(),
            statuses: FxHashMap::default(),
            dropped: Vec::new(),
            dropped_set: FxHashSet::default(),
            pruned: FxHashMap::default(),
            epoch: 0,
            traversal: 0,
            evaluations: 0,
            budget: budget.clone(),
            mutation,
        })
    }

    /// Adds a step to the graph, unless it cannot affect which messages are dead, because it stays
    /// in its local state or its node drops none. Returns whether the graph grew.
    pub(crate) fn note_step(&mut self, edge: LocalEdge) -> bool {
        let LocalEdge { node, from, to } = edge;
        if from == to || !self.may_drop[node] {
            return false;
        }

        let is_new = self.edges.insert(edge);
        if is_new {
            let successors = &mut self.successors[node];
            if successors.len() <= from.index() {
                successors.resize(from.index() + 1, Vec::new());
            }
            successors[from].push(to);
        }
        is_new
    }

    /// The number of steps in the graph.
    pub(crate) fn known_steps(&self) -> usize {
        self.edges.len()
    }

    /// Returns a buffer without the messages that seem dead in a local state. The result stays the
    /// same until [`Self::forget_guesses`].
    ///
    /// # Errors
    /// Returns an error if a limit on time or memory is reached.
    pub(crate) fn prune(
        &mut self,
        steps: &mut LocalSteps,
        traffic: &mut Traffic,
        node: NodeId,
        local: LocalId,
        buffer: BufferId,
    ) -> Result<BufferId, Bound> {
        if buffer == EMPTY_BUFFER || !self.may_drop[node] {
            return Ok(buffer);
        }
        let key = (node, local, buffer);
        if let Some(&pruned) = self.pruned.get(&key) {
            return Ok(pruned);
        }

        let mut dead = Vec::new();
        for fact in traffic.facts(buffer) {
            let message = PendingMessage { node, local, fact };
            if !self.has_precedence[steps.relation_of(fact)] && self.is_dead(steps, message)? {
                dead.push(fact);
                if self.dropped_set.insert(message) {
                    self.dropped.push(message);
                }
            }
        }

        let pruned = if dead.is_empty() { buffer } else { traffic.without(buffer, &dead) };
        self.pruned.insert(key, pruned);
        Ok(pruned)
    }

    /// Returns the first guess that the steps which are known now refute, with its index. If there
    /// is one, the search must call [`Self::forget_guesses`], and redo all that rests on those.
    ///
    /// # Errors
    /// Returns an error if a limit on time or memory is reached.
    pub(crate) fn find_revived(
        &mut self,
        steps: &mut LocalSteps,
    ) -> Result<Option<(usize, PendingMessage)>, Bound> {
        self.epoch += 1;
        for index in 0..self.dropped.len() {
            let message = self.dropped[index];
            if !self.is_dead(steps, message)? {
                plant_bug!(self.mutation, ReductionBug::Unconfirmed, continue);
                return Ok(Some((index, message)));
            }
        }
        Ok(None)
    }

    /// Forgets the guesses from this index on, but keeps the steps, so the next guesses are better.
    pub(crate) fn forget_guesses(&mut self, first: usize) {
        for message in self.dropped.drain(first..) {
            self.dropped_set.remove(&message);
        }
        self.pruned.clear();
    }

    /// The number of guesses so far, each of which has dropped one message in one local state.
    pub(crate) fn guess_count(&self) -> usize {
        self.dropped.len()
    }

    /// The number of distinct messages that were dropped in some local state.
    pub(crate) fn dropped_count(&self) -> usize {
        let messages = self.dropped.iter().map(|message| (message.node, message.fact));
        messages.collect::<FxHashSet<_>>().len()
    }

    /// Returns whether the message is ignored in all local states that known steps lead to. The
    /// search for them is depth first, and caches its result for the local states on the way.
    fn is_dead(&mut self, steps: &mut LocalSteps, message: PendingMessage) -> Result<bool, Bound> {
        self.traversal += 1;
        let visited_in_this_call = Status::Ignored { traversal: self.traversal };
        let dead_in_this_epoch = Status::Dead { epoch: self.epoch };
        let message_in = |local| PendingMessage { local, ..message };

        let mut stack: Vec<Frame> = Vec::new();
        let mut undecided = Vec::new();
        let mut entering = Some(message.local);
        loop {
            if let Some(local) = entering {
                let status = self.status(steps, message_in(local))?;
                if status == Status::Alive {
                    // Every local state on the stack leads here.
                    for frame in stack {
                        self.statuses.insert(message_in(frame.local), Status::Alive);
                    }
                    return Ok(false);
                }
                if status == visited_in_this_call {
                    note_cycle(&mut stack);
                } else if status != dead_in_this_epoch {
                    self.statuses.insert(message_in(local), visited_in_this_call);
                    stack.push(Frame { local, next_successor: 0, reaches_cycle: false });
                }
            }

            // Descend into the next successor, or backtrack if there is none.
            let Some(frame) = stack.pop() else { break };
            entering = self.successor(message.node, frame.local, frame.next_successor);
            if entering.is_some() {
                stack.push(Frame { next_successor: frame.next_successor + 1, ..frame });
            } else if frame.reaches_cycle {
                undecided.push(frame.local);
                note_cycle(&mut stack);
            } else {
                self.statuses.insert(message_in(frame.local), dead_in_this_epoch);
            }
        }

        for local in undecided {
            self.statuses.insert(message_in(local), dead_in_this_epoch);
        }
        Ok(true)
    }

    fn successor(&self, node: NodeId, local: LocalId, index: usize) -> Option<LocalId> {
        self.successors[node].get(local.index())?.get(index).copied()
    }

    /// Returns what is known about a message, which at least says whether it is ignored.
    fn status(&mut self, steps: &mut LocalSteps, message: PendingMessage) -> Result<Status, Bound> {
        if let Some(&status) = self.statuses.get(&message) {
            return Ok(status);
        }

        steps.charge(message.node, message.local, 1);
        self.evaluations += 1;
        if self.evaluations.is_multiple_of(EVALUATIONS_BETWEEN_CHECKS) {
            self.budget.check()?;
        }
        let status = if self.is_ignored(steps, message) {
            Status::Ignored { traversal: 0 }
        } else {
            Status::Alive
        };
        self.statuses.insert(message, status);
        Ok(status)
    }

    /// Whether delivering the message has the same result as the idle step.
    fn is_ignored(&self, steps: &mut LocalSteps, message: PendingMessage) -> bool {
        let PendingMessage { node, local, fact } = message;
        let idle = steps.idle_step(node, local);
        let delivery = steps.step_uncached(node, local, &[fact]);

        // Perhaps no run takes these steps, so a runtime error in them must not be reported.
        let (Ok(idle), Ok(delivery)) = (idle, delivery) else { return false };
        plant_bug!(
            self.mutation,
            ReductionBug::DeadUnseen,
            return idle.next == delivery.next && idle.sent == delivery.sent
        );

        // The results only say whether some invariant is violated, and it might not be the same
        // one.
        idle == delivery && !delivery.violates_invariant
    }
}

/// Notes that the local state on top of the stack leads to a cycle.
fn note_cycle(stack: &mut [Frame]) {
    if let Some(frame) = stack.last_mut() {
        frame.reaches_cycle = true;
    }
}
