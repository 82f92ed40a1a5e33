//! The transition system of one program on its network (semantics §2), as an implementation of
//! [`System`].
//!
//! A state contains, for each node, the number of its local state and the number of its buffer. If
//! a property is about global snapshots ([`snapshots`]), the state also contains what each node
//! shows, and the [`history`] if there is one. With faults, `may` or `drift`, it ends with a state
//! of the [`adversary`]. Two global states are equal exactly if these numbers are equal, because
//! the future of a node depends on nothing else.

pub(crate) mod adversary;
mod history;
mod injections;
mod outcomes;
pub(crate) mod parts;
pub mod profile;
mod pumping;
mod snapshots;
mod timers;
mod transitions;

use super::local::{LocalId, LocalSteps, Moved};
use crate::eval::store::FactId;
use crate::system::network::fifo::FifoBuffers;
use crate::system::network::traffic::{Lanes, Link, Traffic};
use crate::system::network::{Buffers, Delivery, EMPTY, MAX_DELIVERIES, Pairs};
use adversary::Adversary;
use dedalus::program::{Fact, LocatedFact, NodeId, Order, Program, PropertyKind};
use history::Histories;
pub use pumping::Counting;
use rustc_hash::FxHashSet;
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{
    BufferId, Choice, Explorable, Message, MessageKey, Output, OutputSet, Stop, Stored, System,
};
use semantics::budget::Budget;
use snapshots::Contradictions;
use std::io;
use transitions::Caches;

/// The transition system of a program.
#[derive(Debug)]
pub struct Asynchronous<'p> {
    pub(crate) program: &'p Program,
    pub(crate) steps: LocalSteps,
    traffic: Traffic,
    messages: Pairs<Link>,
    outputs: Pairs<NodeId>,
    shown: Vec<FactId>,
    pumped: FxHashSet<MessageKey>,
    /// Whether states contain snapshots.
    pub(crate) observers: bool,
    /// Whether every snapshot is tested, and not only those in fair components.
    tests_snapshots: bool,
    /// The limits for evaluating observer rules and history rules.
    budget: Budget,
    histories: Option<Histories>,
    pub(crate) adversary: Option<Adversary>,
    contradictions: Contradictions,
    /// The number of observer rules and facts that were evaluated, summed over all snapshots and
    /// histories.
    pub(crate) observing: usize,
    caches: Caches,
}

impl<'p> Asynchronous<'p> {
    /// Creates the system of `program`.
    pub fn new(program: &'p Program, budget: &Budget, counting: &Counting) -> Self {
        let observers = program.properties.iter().any(|property| program.is_global(property));
        let histories = Histories::new(program).filter(|_| observers);
        let mut steps = LocalSteps::new(program, budget);
        let lanes = Lanes::new(program);
        let mut numbered = Vec::new();
        for (sender, message) in &counting.pumped {
            let fact = steps.fact_id(&message.fact);
            let lane = lanes.of(sender.unwrap_or_default(), message.fact.relation, fact);
            numbered.push((lane, message.node, fact));
        }
        let serial = program.delivery.serial.clone();
        let traffic = match program.order {
            Order::Any => Traffic::Any(Buffers::new(counting.cap, budget).with_serial(serial)),
            Order::Fifo => {
                let pumped = numbered.iter().copied().collect();
                Traffic::Fifo(
                    FifoBuffers::new(counting.cap, pumped, budget).with_serial(serial),
                    lanes,
                )
            }
        };
        let link = |lane, addressee| traffic.link(addressee, |_| lane);
        let pumped =
            numbered.iter().map(|&(lane, addressee, fact)| (link(lane, addressee), fact)).collect();
        let adversary = Adversary::new(program);
        Asynchronous {
            program,
            steps,
            traffic,
            messages: Pairs::default(),
            outputs: Pairs::default(),
            shown: Vec::new(),
            pumped,
            observers,
            tests_snapshots: observers && snapshots::are_always_needed(program),
            budget: budget.clone(),
            histories,
            adversary,
            contradictions: Contradictions::default(),
            observing: 0,
            caches: Caches::default(),
        }
    }

    /// Returns the message with this number.
    pub fn message(&self, message: Message) -> LocatedFact {
        self.sent_message(self.messages.get(message)).1
    }

    /// Returns a message, and its sender if messages of different senders have different keys.
    pub fn sent_message(&self, (link, fact): MessageKey) -> (Option<NodeId>, LocatedFact) {
        let (sender, addressee) = self.traffic.ends(self.nodes(), link);
        let fact = self.steps.fact(fact).clone();
        (sender, LocatedFact { node: addressee, fact })
    }

    /// Returns the output fact with this number.
    pub fn output(&self, output: Output) -> LocatedFact {
        let (node, fact) = self.outputs.get(output);
        LocatedFact { node, fact: self.steps.fact(fact).clone() }
    }

    /// Returns the copies that `choice` delivers in `state`, for a schedule: each fact, its sender
    /// on ordered channels, and the number of copies. If the buffer contains ω copies, the number
    /// is 1.
    pub fn delivered_copies(
        &self,
        state: &[u32],
        choice: Choice,
    ) -> Vec<(Fact, Option<NodeId>, u64)> {
        let delivery = Delivery { inbox: choice.inbox, rest: choice.rest };
        let taken = self.traffic.taken(buffer(state, choice.node), delivery);
        let fact = |fact| self.steps.fact(fact).clone();
        let copies = taken.into_iter();
        copies.map(|(sender, id, copies)| (fact(id), sender, u64::from(copies))).collect()
    }

    /// Whether a state has no choices because an ordered channel has too many entries
    /// ([`crate::system::network::fifo`]).
    pub fn overflows(&self, state: &[u32]) -> bool {
        self.program.node_ids().any(|node| self.traffic.is_overflow(buffer(state, node)))
    }

    /// Appends the choices of one node. Returns `false` if its buffer overflows.
    #[inline(always)]
    pub(crate) fn add_choices(
        &mut self,
        state: &[u32],
        node: NodeId,
        choices: &mut Vec<Choice>,
    ) -> Result<bool, Stop> {
        if let (Some(adversary), Some(&entry)) = (&self.adversary, state.last())
            && !adversary.may_step(entry, node)
        {
            return Ok(true);
        }
        let listed = self.traffic.deliveries(buffer(state, node), node)?;
        let first = choices.len();
        let overflows = listed.is_empty();
        choices.extend(listed.iter().map(|&Delivery { inbox, rest }| Choice {
            node,
            inbox,
            rest,
            injections: 0,
        }));
        if self.adversary.is_some() && !overflows {
            self.add_injections(state, first, choices)?;
        }
        Ok(!overflows)
    }

    /// Takes the local step of a choice.
    #[inline(always)]
    fn moved(&mut self, state: &[u32], Choice { node, inbox, .. }: Choice) -> Result<Moved, Stop> {
        self.steps.moved(node, local(state, node), inbox, self.traffic.inbox(inbox))
    }

    /// Returns the `never` relations of a node that hold in a step, as indices.
    pub(crate) fn own_violated_invariants(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<Vec<u32>, Stop> {
        let derived = self.steps.derived(node, local, delivered)?;
        let holds = |relation| derived.iter().any(|&id| self.steps.fact(id).relation == relation);
        Ok((0u32..)
            .zip(&self.program.properties)
            .filter(|(_, property)| property.kind == PropertyKind::Never)
            .filter(|(_, property)| {
                !self.program.relation(property.relation).observer && holds(property.relation)
            })
            .map(|(index, _)| index)
            .collect())
    }

    /// Returns the number of a node's local state.
    pub fn local_state(&self, state: &[u32], node: NodeId) -> LocalId {
        local(state, node)
    }

    /// Returns the output facts that hold in an idle step from a local state.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn idle_outputs(&mut self, node: NodeId, local: LocalId) -> Result<OutputSet, Stop> {
        self.steps.outputs(node, local, &[])
    }

    /// Whether copies from one sender arrive in the order sent.
    pub fn is_ordered(&self) -> bool {
        matches!(self.traffic, Traffic::Fifo(..))
    }
}

/// Reads the local state of a node from the words of a state.
pub(crate) fn local(state: &[u32], node: NodeId) -> LocalId {
    LocalId(state[2 * node.index()])
}

/// Reads the buffer of a node from the words of a state.
pub(crate) fn buffer(state: &[u32], node: NodeId) -> BufferId {
    BufferId(state[2 * node.index() + 1])
}

pub(crate) fn set_local(state: &mut [u32], node: NodeId, local: LocalId) {
    state[2 * node.index()] = local.0;
}

pub(crate) fn set_buffer(state: &mut [u32], node: NodeId, buffer: BufferId) {
    state[2 * node.index() + 1] = buffer.0;
}

impl System for Asynchronous<'_> {
    fn width(&self) -> usize {
        self.nodes() * if self.observers { 3 } else { 2 }
            + usize::from(self.histories.is_some())
            + usize::from(self.adversary.is_some())
    }

    fn nodes(&self) -> usize {
        self.program.nodes.len()
    }

    fn initial(&mut self, state: &mut Vec<u32>) {
        state.clear();
        for node in self.program.node_ids() {
            state.extend([self.steps.initial(node).0, EMPTY.0]);
        }
        for node in NodeId::range(self.nodes()).filter(|_| self.observers) {
            // This fails only if the budget is exhausted, and then the search ends at its first
            // step.
            state.push(self.steps.idle_snapshot(node, local(state, node)).unwrap_or(0));
        }
        state.resize(self.width(), 0);
    }

    fn enabled(&mut self, state: &[u32], choices: &mut Vec<Choice>) -> Result<(), Stop> {
        choices.clear();
        for node in self.program.node_ids() {
            if !self.add_choices(state, node, choices)? {
                // Nothing is known about what follows an overflow.
                choices.clear();
                break;
            }
        }
        Ok(())
    }

    fn step(&mut self, state: &[u32], choice: Choice, next: &mut Vec<u32>) -> Result<bool, Stop> {
        let moved = self.moved(state, choice)?;
        self.write_successor(state, choice, moved, next)
    }

    fn limit_choices(&mut self, max: Option<usize>) {
        *self.traffic.max_deliveries() = max.map_or(MAX_DELIVERIES, |max| max as u64);
    }

    fn violated_invariants(&mut self, state: &[u32], choice: Choice) -> Result<Vec<u32>, Stop> {
        let delivered = self.traffic.inbox(choice.inbox).to_vec();
        let mut held =
            self.own_violated_invariants(choice.node, local(state, choice.node), &delivered)?;
        if self.observers {
            let mut next = Vec::new();
            self.step(state, choice, &mut next)?;
            held.extend(self.observed_violations(&next)?);
            held.shared_sort();
        }
        Ok(held)
    }
}

impl Stored for Asynchronous<'_> {
    fn release_caches(&mut self) {
        self.caches = Caches::default();
        self.steps.forget();
    }

    fn growth(&self) -> usize {
        self.steps.growth()
            + self.traffic.growth()
            + self.histories.as_ref().map_or(0, |histories| histories.table.growth())
    }

    fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.steps.save(to)?;
        self.traffic.save(to)?;
        self.histories.iter().try_for_each(|histories| to.put(&histories.table))?;
        self.adversary.iter().try_for_each(|adversary| to.put(&adversary.entries))
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.steps.restore(from)?;
        self.traffic.restore(from)?;
        self.histories
            .iter_mut()
            .try_for_each(|histories| from.get().map(|table| histories.table = table))?;
        self.adversary
            .iter_mut()
            .try_for_each(|adversary| from.get().map(|entries| adversary.entries = entries))
    }
}

impl Explorable for Asynchronous<'_> {}
