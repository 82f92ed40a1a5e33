//! Dead messages: messages that can no longer have an effect, such as those of an earlier term.
//!
//! A message is *quiet* in a local state if the step that delivers it has the same result as the
//! idle step: the same next local state, messages, snapshot and violations. It is *dead* there if
//! it is quiet in this local state and in all that follow it. A search drops dead messages.
//!
//! **Guess and check.** Which local states follow is known only after the search. So the search
//! guesses from the steps that it has seen so far, and notes each message that it drops. Then
//! [`DeadMessages::confirm`] tests them again with all steps of the search. If one is not dead
//! after all, the search starts over, and knows more steps.
//!
//! **Why a confirmed search misses nothing.** By induction, each run of the program has a run of
//! the search with the same local steps, whose buffers lack only dead messages. If the program
//! delivers a message that the search still has, the search takes the same step. Otherwise, the
//! search takes the idle step, which has the same result, and can have the same faults. In both
//! cases, it has seen the step. So the messages that were dead before the step are dead after it.
//!
//! **Why it adds no finite run**, confirmed or not: the dropped messages stay in flight in the run
//! of the program.
//!
//! A message that is quiet by itself may matter together with another one. So only `serial` nodes
//! drop messages.
//!
//! **Ordered channels.** There, a dead message holds up others, so the program must deliver it. The
//! first argument still applies. But a run of the search is one of the program only if the steps
//! that deliver the dropped messages can be added to it. So a search must test its runs.

use super::Mutation;
use crate::eval::store::FactId;
use crate::system::local::{LocalId, LocalSteps};
use crate::system::network::EMPTY;
use crate::system::network::traffic::Traffic;
use dedalus::mutation::is_planted;
use dedalus::program::{NodeId, Program};
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::BufferId;
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};

/// A node, one of its local states, and a fact that is sent to it.
type Pair = (NodeId, LocalId, FactId);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    /// Some known steps lead to a local state in which the message is not quiet. More steps do not
    /// change that.
    Alive,
    /// The message is quiet here. It was last visited by the test with this number.
    Quiet(u32),
    /// The message was dead with the steps that were known in the epoch with this number.
    Dead(u32),
}

/// The steps that searches have seen, and the messages that they have dropped.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DeadMessages {
    /// For each node, whether it drops messages.
    drops: Vec<bool>,
    /// For each node and local state, the other local states that follow it after one step.
    next: Vec<Vec<Vec<LocalId>>>,
    steps: FxHashSet<(NodeId, LocalId, LocalId)>,
    statuses: FxHashMap<Pair, Status>,
    dropped: Vec<Pair>,
    is_dropped: FxHashSet<Pair>,
    /// The results of [`Self::prune`], by node, local state and buffer.
    pruned: FxHashMap<(NodeId, LocalId, BufferId), BufferId>,
    epoch: u32,
    tests: u32,
    #[serde(skip)]
    pub(crate) budget: Budget,
    #[serde(skip)]
    mutation: Option<Mutation>,
    /// The number of steps that were evaluated to find quiet messages.
    pub work: usize,
}

impl DeadMessages {
    /// Creates the tables for a program, or returns `None` if none of its nodes can drop messages.
    pub fn new(program: &Program, budget: &Budget, mutation: Option<Mutation>) -> Option<Self> {
        let drops =
            |node: NodeId| program.is_serial(node) || is_planted(mutation, Mutation::DeadInBatch);
        let drops: Vec<bool> = program.node_ids().map(drops).collect();
        drops.contains(&true).then(|| DeadMessages {
            next: vec![Vec::new(); drops.len()],
            drops,
            steps: FxHashSet::default(),
            statuses: FxHashMap::default(),
            dropped: Vec::new(),
            is_dropped: FxHashSet::default(),
            pruned: FxHashMap::default(),
            epoch: 0,
            tests: 0,
            budget: budget.clone(),
            mutation,
            work: 0,
        })
    }

    /// Notes that a step of a node, with its faults, leads from one local state to another. Returns
    /// whether that is new.
    pub fn note_step(&mut self, node: NodeId, from: LocalId, to: LocalId) -> bool {
        let is_new = from != to && self.drops[node] && self.steps.insert((node, from, to));
        if is_new {
            let next = &mut self.next[node];
            next.resize(next.len().max(from.index() + 1), Vec::new());
            next[from].push(to);
        }
        is_new
    }

    /// The number of distinct steps that were noted.
    pub fn known_steps(&self) -> usize {
        self.steps.len()
    }

    /// Returns a buffer without the messages that seem dead in a local state. The result stays the
    /// same until [`Self::confirm`] fails.
    ///
    /// # Errors
    /// Returns an error if a limit on time or memory is reached.
    pub fn prune(
        &mut self,
        (steps, traffic): (&mut LocalSteps, &mut Traffic),
        node: NodeId,
        local: LocalId,
        buffer: BufferId,
    ) -> Result<BufferId, Bound> {
        if buffer == EMPTY || !self.drops[node] {
            return Ok(buffer);
        }
        let key = (node, local, buffer);
        if let Some(&pruned) = self.pruned.get(&key) {
            return Ok(pruned);
        }
        let mut dead = Vec::new();
        for fact in traffic.facts(buffer) {
            let pair = (node, local, fact);
            if self.is_dead(steps, pair)? {
                dead.push(fact);
                self.dropped.extend(self.is_dropped.insert(pair).then_some(pair));
            }
        }
        let pruned = if dead.is_empty() { buffer } else { traffic.without(buffer, &dead) };
        self.pruned.insert(key, pruned);
        Ok(pruned)
    }

    /// Returns whether all dropped messages are dead with the steps that are known now. If not,
    /// they are forgotten, and the search must start over.
    ///
    /// # Errors
    /// Returns an error if a limit on time or memory is reached.
    pub fn confirm(&mut self, steps: &mut LocalSteps) -> Result<bool, Bound> {
        self.epoch += 1;
        for at in 0..self.dropped.len() {
            if !self.is_dead(steps, self.dropped[at])?
                && !is_planted(self.mutation, Mutation::Unconfirmed)
            {
                self.dropped.clear();
                self.is_dropped.clear();
                self.pruned.clear();
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a message was dropped.
    pub fn has_dropped(&self) -> bool {
        !self.dropped.is_empty()
    }

    /// The number of distinct messages that were dropped, each with its addressee.
    pub fn dropped(&self) -> usize {
        self.dropped.iter().map(|&(node, _, fact)| (node, fact)).collect::<FxHashSet<_>>().len()
    }

    /// Searches the known steps depth first for a local state in which the message is not quiet.
    fn is_dead(
        &mut self,
        steps: &mut LocalSteps,
        (node, local, fact): Pair,
    ) -> Result<bool, Bound> {
        self.tests += 1;
        // Each entry has a local state, the number of its successors that were tried, and whether
        // all of these are dead.
        let mut path: Vec<(LocalId, usize, bool)> = Vec::new();
        let mut undecided = Vec::new();
        let mut entered = Some(local);
        loop {
            if let Some(local) = entered.take() {
                match self.status(steps, (node, local, fact))? {
                    Status::Alive => break,
                    Status::Dead(epoch) if epoch == self.epoch => {}
                    Status::Quiet(test) if test == self.tests => {
                        if let Some(top) = path.last_mut() {
                            top.2 = false;
                        }
                    }
                    _ => {
                        self.statuses.insert((node, local, fact), Status::Quiet(self.tests));
                        path.push((local, 0, true));
                    }
                }
            }
            let Some((local, tried, is_closed)) = path.pop() else {
                self.statuses.extend(
                    undecided
                        .into_iter()
                        .map(|local| ((node, local, fact), Status::Dead(self.epoch))),
                );
                return Ok(true);
            };
            entered = self.next[node].get(local.index()).and_then(|next| next.get(tried).copied());
            if entered.is_some() {
                path.push((local, tried + 1, is_closed));
            } else if is_closed {
                self.statuses.insert((node, local, fact), Status::Dead(self.epoch));
            } else {
                undecided.push(local);
                if let Some(top) = path.last_mut() {
                    top.2 = false;
                }
            }
        }
        self.statuses
            .extend(path.into_iter().map(|(local, ..)| ((node, local, fact), Status::Alive)));
        Ok(false)
    }

    /// Returns what is known about a pair. The first time, this compares its step with the idle
    /// step.
    fn status(
        &mut self,
        steps: &mut LocalSteps,
        pair @ (node, local, fact): Pair,
    ) -> Result<Status, Bound> {
        if let Some(&status) = self.statuses.get(&pair) {
            return Ok(status);
        }
        self.work += 1;
        if self.work.is_multiple_of(256) {
            self.budget.check()?;
        }
        // No run may have this step, so an error in it is no error of the program.
        let is_quiet =
            match (steps.moved(node, local, 0, &[]), steps.moved_anew(node, local, &[fact])) {
                (Ok(idle), Ok(moved)) if is_planted(self.mutation, Mutation::DeadUnseen) => {
                    (idle.next, idle.sent) == (moved.next, moved.sent)
                }
                // Steps that violate properties may violate different ones.
                (Ok(idle), Ok(moved)) => idle == moved && !moved.violates_invariant,
                _ => false,
            };
        let status = if is_quiet { Status::Quiet(0) } else { Status::Alive };
        self.statuses.insert(pair, status);
        Ok(status)
    }
}
