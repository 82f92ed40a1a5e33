//! The transition system of one program on its network (semantics §2), as an implementation of [`System`].
//!
//! A state contains, for each node, the number of its local state and the number of its buffer. If a property is about
//! global snapshots ([`snapshots`]), the state also contains what each node shows, and the
//! [`history`] if there is one. With faults, `may` or `drift`, it ends with an entry of the [`ledger`]. Two global states are equal
//! exactly if these numbers are equal, because the future of a node depends on nothing else.

mod batches;
mod dropping;
mod history;
mod incidents;
pub(crate) mod ledger;
mod outcomes;
pub(crate) mod parts;
mod persistent;
mod portable;
mod pumping;
mod reduced;
mod snapshots;
pub mod symmetric;
mod timers;
mod transitions;
pub mod variety;

use super::local::{LocalSteps, Moved};
use crate::eval::ground::Ground;
use crate::eval::store::FactId;
use crate::network::fifo::FifoBuffers;
use crate::network::traffic::{Lanes, Traffic};
use crate::network::{Buffers, Delivery, EMPTY, MAX_DELIVERIES, Pairs};
use crate::reduce::Reductions;
use batches::Needed;
use dedalus::program::{Fact, LocatedFact, NodeId, Order, Program, PropertyKind, RelationId};
use history::Histories;
use ledger::Ledger;
pub use pumping::Counting;
use reduced::Reduced;
use rustc_hash::FxHashSet;
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{Choice, Counted as _, Explorable, Message, MessageKey, Output, OutputSet, Stop, Stored, System};
use search::words::equal;
use semantics::budget::Budget;
use snapshots::Contradictions;
use std::collections::BTreeSet;
use std::io;
use symmetric::Symmetric;
use transitions::Caches;

/// The transition system of a program, without the choices that reductions leave out.
#[derive(Debug)]
pub struct Asynchronous<'p> {
    pub(crate) program: &'p Program,
    pub(crate) steps: LocalSteps,
    traffic: Traffic,
    messages: Pairs,
    outputs: Pairs,
    shown: Vec<FactId>,
    pumped: FxHashSet<(u32, u32)>,
    pumped_relations: BTreeSet<RelationId>,
    ends_at_cap: bool,
    dropping: Option<Box<dropping::Dropping>>,
    /// Whether states contain snapshots.
    pub(crate) observers: bool,
    /// Whether every snapshot is tested, and not only those in fair components.
    tests_snapshots: bool,
    /// The limits for evaluating observer rules and history rules.
    budget: Budget,
    histories: Option<Histories>,
    pub(crate) ledger: Option<Ledger>,
    contradictions: Contradictions,
    /// The number of observer rules and facts that were evaluated, summed over all snapshots and histories.
    pub(crate) observing: usize,
    reduced: Reduced,
    symmetric: Option<Box<Symmetric>>,
    needed: Needed,
    caches: Caches,
    /// Buffers for reuse.
    candidates: persistent::Candidates,
    kept: Vec<Choice>,
    next: Vec<u32>,
}

impl<'p> Asynchronous<'p> {
    /// Creates the system of `program`. Applies those of the `reductions` that are possible.
    pub fn new(program: &'p Program, budget: &Budget, counting: &Counting, reductions: Reductions) -> Self {
        Self::grounded(program, Ground::new(program, budget), budget, counting, reductions)
    }

    /// Like [`Self::new`], for a program whose ground rules are known. `ground` is `None` if the program cannot be
    /// grounded. If it is given, nothing else is read from the program's rules and facts, except the observer rules.
    pub fn grounded(
        program: &'p Program,
        ground: Option<Ground>,
        budget: &Budget,
        counting: &Counting,
        reductions: Reductions,
    ) -> Self {
        let observers = program.properties.iter().any(|property| program.is_global(property));
        let histories = Histories::new(program, budget).filter(|_| observers);
        let mut steps = LocalSteps::new(program, ground, budget);
        let reduced = Reduced::new(program, steps.ground(), reductions);
        let lanes = Lanes::new(program);
        let mut numbered = Vec::new();
        for (sender, message) in &counting.pumped {
            let fact = steps.fact_id(&message.fact).0;
            let lane = lanes.of(sender.map_or(0, |node| node.0), message.fact.relation, fact);
            numbered.push((lane, message.node.0, fact));
        }
        let serial = program.delivery.serial.clone();
        let traffic = match program.order {
            Order::Any => {
                let buffers = Buffers::new(counting.cap, budget).with_serial(serial);
                Traffic::Any(buffers.with_once(reduced.once().to_vec()))
            }
            Order::Fifo => {
                let pumped = numbered.iter().copied().collect();
                Traffic::Fifo(FifoBuffers::new(counting.cap, pumped, budget).with_serial(serial), lanes)
            }
        };
        let link = |lane, addressee| traffic.link(addressee, |_| Some(lane));
        let pumped = numbered.iter().map(|&(lane, addressee, fact)| (link(lane, addressee), fact)).collect();
        let ledger = Ledger::new(program, &budget.threads);
        let mut system = Asynchronous {
            program,
            steps,
            traffic,
            messages: Pairs::default(),
            outputs: Pairs::default(),
            shown: Vec::new(),
            pumped,
            pumped_relations: counting.relations.clone(),
            ends_at_cap: counting.ends_at_cap,
            dropping: None,
            observers,
            tests_snapshots: observers && snapshots::are_always_needed(program),
            budget: budget.clone(),
            histories,
            ledger,
            contradictions: Contradictions::default(),
            observing: 0,
            reduced,
            symmetric: None,
            needed: Needed::default(),
            caches: Caches::default(),
            candidates: persistent::Candidates::default(),
            kept: Vec::new(),
            next: Vec::new(),
        };
        if reductions.possible(program).symmetry {
            system.symmetric = Symmetric::new(&system, counting, reductions.mutation).map(Box::new);
        }
        system
    }

    /// Returns the message with this number.
    pub fn message(&self, message: Message) -> LocatedFact {
        self.sent_message(self.messages.get(message)).1
    }

    /// Returns a message, and its sender if messages of different senders have different keys.
    pub fn sent_message(&self, (link, fact): MessageKey) -> (Option<NodeId>, LocatedFact) {
        let (sender, addressee) = self.traffic.ends(self.nodes(), link);
        let fact = self.steps.fact(FactId(fact)).clone();
        (sender.map(NodeId), LocatedFact { node: NodeId(addressee), fact })
    }

    /// Returns the output fact with this number.
    pub fn output(&self, output: Output) -> LocatedFact {
        let (node, fact) = self.outputs.get(output);
        LocatedFact { node: NodeId(node), fact: self.steps.fact(FactId(fact)).clone() }
    }

    /// Returns the number of a fact at a node as an output fact.
    pub fn output_of(&mut self, located: &LocatedFact) -> Output {
        let fact = self.steps.fact_id(&located.fact);
        self.outputs.intern((located.node.0, fact.0))
    }

    /// Returns the copies that `choice` delivers in `state`, for a schedule: each fact, its sender on ordered
    /// channels, and the number of copies. If the buffer contains ω copies, the number is 1.
    pub fn delivered_copies(&self, state: &[u32], choice: Choice) -> Vec<(Fact, Option<NodeId>, u64)> {
        let delivery = Delivery { inbox: choice.inbox, rest: choice.rest };
        let taken = self.traffic.taken(buffer(state, choice.node), delivery);
        let fact = |fact| self.steps.fact(FactId(fact)).clone();
        let copies = taken.into_iter();
        copies.map(|(sender, id, copies)| (fact(id), sender.map(NodeId), u64::from(copies))).collect()
    }

    /// Whether a state has no choices because an ordered channel has too many entries ([`crate::network::fifo`]).
    pub fn overflows(&self, state: &[u32]) -> bool {
        self.program.node_ids().any(|node| self.traffic.is_overflow(buffer(state, node.0)))
    }

    /// Appends the choices of one node. Returns `false` if its buffer overflows.
    #[inline(always)]
    pub(crate) fn add_choices(&mut self, state: &[u32], node: u32, choices: &mut Vec<Choice>) -> Result<bool, Stop> {
        if let (Some(ledger), Some(&entry)) = (&self.ledger, state.last())
            && !ledger.may_step(entry, node)
        {
            return Ok(true);
        }
        let listed = self.traffic.deliveries(buffer(state, node), node, |fact| self.reduced.is_eager(node, fact))?;
        let (first, overflows) = (choices.len(), listed.is_empty());
        choices.extend(listed.iter().map(|&Delivery { inbox, rest }| Choice { node, inbox, rest, incidents: 0 }));
        if self.ledger.is_some() && !overflows {
            self.add_incidents(state, first, choices)?;
        }
        Ok(!overflows)
    }

    /// Takes the local step of a choice.
    #[inline(always)]
    fn moved(&mut self, state: &[u32], Choice { node, inbox, .. }: Choice) -> Result<Moved, Stop> {
        self.steps.moved(node, local(state, node), inbox, self.traffic.inbox(inbox))
    }

    /// The number of eager messages: those that are delivered as soon as their addressee takes a step.
    pub fn eager_messages(&self) -> usize {
        self.reduced.eager_messages()
    }

    /// Whether there are eager messages: those that are delivered as soon as their addressee takes a step.
    pub fn has_eager_messages(&self) -> bool {
        self.reduced.has_eager_messages()
    }

    /// Whether a message is eager. All its copies are then delivered as soon as its addressee takes a step.
    pub fn is_eager(&self, node: NodeId, fact: &Fact) -> bool {
        self.steps.known_id(fact).is_some_and(|id| self.reduced.is_eager(node.0, id.0))
    }

    /// Whether a message is delivered at most once, and further copies are dropped ([`crate::reduce::once`]).
    pub fn is_once(&self, node: NodeId, fact: &Fact) -> bool {
        self.steps.known_id(fact).is_some_and(|id| self.reduced.is_once(node.0, id.0))
    }

    /// Whether a message has no effect if its addressee already carries the fact ([`crate::reduce::absorbed`]).
    pub fn is_kept(&self, node: NodeId, fact: &Fact) -> bool {
        self.reduced.is_kept(self.program, node.0, fact.relation)
    }

    /// Whether some messages can be absorbed.
    pub fn absorbs(&self) -> bool {
        self.reduced.absorbs()
    }

    /// Whether some messages are delivered at most once.
    pub fn has_once_messages(&self) -> bool {
        !self.reduced.once().is_empty()
    }

    /// Returns a step that delivers only eager messages and can be taken immediately, if there is one.
    fn extra_step(&mut self, state: &[u32], choices: &[Choice]) -> Result<Option<Choice>, Stop> {
        let mut next = std::mem::take(&mut self.next);
        for of_node in choices.chunk_by(|a, b| a.node == b.node) {
            let choice @ Choice { node, inbox, .. } = of_node[0];
            if self.traffic.inbox(inbox).is_empty() {
                continue;
            }
            self.step(state, choice, &mut next)?;
            let moved = self.moved(state, choice)?;
            let sent = self.steps.sent(moved.sent);
            if next != state
                && self.reduced.is_extra(self.steps.ground(), node, local(state, node), moved.next, sent)
                && !self.is_seen_early(state, &next, node)
            {
                self.next = next;
                return Ok(Some(choice));
            }
        }
        self.next = next;
        Ok(None)
    }

    /// Returns the `never` relations of a node that hold in a step, as indices.
    pub(crate) fn own_violated_invariants(
        &mut self,
        node: u32,
        local: u32,
        delivered: &[u32],
    ) -> Result<Vec<u32>, Stop> {
        let derived = self.steps.derived(node, local, delivered)?;
        let holds = |relation| derived.iter().any(|&id| self.steps.fact(id).relation == relation);
        Ok((0u32..)
            .zip(&self.program.properties)
            .filter(|(_, property)| property.kind == PropertyKind::Never)
            .filter(|(_, property)| !self.program.relation(property.relation).observer && holds(property.relation))
            .map(|(index, _)| index)
            .collect())
    }

    /// Returns the number of a node's local state.
    pub fn local_state(&self, state: &[u32], node: u32) -> u32 {
        local(state, node)
    }

    /// Returns the output facts that hold in an idle step from a local state.
    ///
    /// # Errors
    /// Returns an error if the step fails.
    pub fn idle_outputs(&mut self, node: u32, local: u32) -> Result<OutputSet, Stop> {
        self.steps.outputs(node, local, &[])
    }

    /// Whether copies from one sender arrive in the order sent.
    pub fn is_ordered(&self) -> bool {
        matches!(self.traffic, Traffic::Fifo(..))
    }
}

pub(crate) fn local(state: &[u32], node: u32) -> u32 {
    state[2 * node as usize]
}

fn buffer(state: &[u32], node: u32) -> u32 {
    state[2 * node as usize + 1]
}

impl System for Asynchronous<'_> {
    fn width(&self) -> usize {
        self.nodes() * if self.observers { 3 } else { 2 }
            + usize::from(self.histories.is_some())
            + usize::from(self.ledger.is_some())
    }

    fn nodes(&self) -> usize {
        self.program.nodes.len()
    }

    fn initial(&mut self, state: &mut Vec<u32>) {
        state.clear();
        for node in self.program.node_ids() {
            state.extend([self.steps.initial(node.0), EMPTY]);
        }
        for node in (0..self.nodes() as u32).filter(|_| self.observers) {
            // This fails only if the budget is exhausted, and then the search ends at its first step.
            state.push(self.steps.idle_snapshot(node, local(state, node)).unwrap_or(0));
        }
        state.resize(self.width(), 0);
    }

    fn enabled(&mut self, state: &[u32], choices: &mut Vec<Choice>) -> Result<(), Stop> {
        choices.clear();
        if self.ends_at_cap && self.saturated(state) {
            return Ok(());
        }
        for node in self.program.node_ids() {
            if !self.add_choices(state, node.0, choices)? {
                // Nothing is known about what follows an overflow.
                choices.clear();
                break;
            }
        }
        Ok(())
    }

    fn ample(&mut self, state: &[u32], choices: &mut Vec<Choice>) -> Result<Option<&'static str>, Stop> {
        if self.reduced.has_eager_messages()
            && let Some(choice) = self.extra_step(state, choices)?
        {
            choices.clear();
            choices.push(choice);
            return Ok(Some("eager"));
        }
        let is_persistent = self.persistent_set(state, choices)?;
        let mut reduction = is_persistent.then_some("persistent");
        // A persistent set is small, so selecting among its choices costs more than it saves.
        for at in 0..if is_persistent { 0 } else { self.reduced.selections.len() } {
            let (name, select) = self.reduced.selections[at];
            let mut next = std::mem::take(&mut self.next);
            if select(self, state, choices, &mut next)? {
                reduction.get_or_insert(name);
            }
            self.next = next;
        }
        if self.reduced.splits_batches() && self.without_batches(state, choices)? {
            reduction.get_or_insert("batches");
        }
        Ok(reduction)
    }

    fn step(&mut self, state: &[u32], choice: Choice, next: &mut Vec<u32>) -> Result<bool, Stop> {
        let moved = self.moved(state, choice)?;
        self.write_successor(state, choice, moved, next)
    }

    fn limit_choices(&mut self, max: Option<usize>) {
        *self.traffic.max_deliveries() = max.map_or(MAX_DELIVERIES, |max| max as u64);
    }

    fn loops(
        &mut self,
        state: &[u32],
        choice: &Choice,
        next: &mut Vec<u32>,
        violates_invariant: &mut bool,
    ) -> Result<bool, Stop> {
        let (&Choice { node, inbox, .. }, before) = (choice, local(state, choice.node));
        let moved = self.steps.moved_with([node, before, inbox], || self.traffic.inbox(inbox))?;
        if self.changes_nothing(state, *choice, moved) {
            *violates_invariant |= moved.violates_invariant | self.observers_violate(state)?;
            return Ok(true);
        }
        *violates_invariant |= self.write_successor(state, *choice, moved, next)?;
        Ok(moved.next == before && equal(next, state))
    }

    fn represent(&mut self, state: &[u32], choice: Choice, next: &mut Vec<u32>) -> bool {
        self.symmetric.is_some() && self.rename((state, choice), next, |swaps| !swaps.is_empty())
    }

    fn violated_invariants(&mut self, state: &[u32], choice: Choice) -> Result<Vec<u32>, Stop> {
        let delivered = self.traffic.inbox(choice.inbox).to_vec();
        let mut held = self.own_violated_invariants(choice.node, local(state, choice.node), &delivered)?;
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
    fn prepare(&mut self, states: &[&[u32]]) {
        /// The maximum number of steps of a node. It limits the time between two checks of the limits.
        const MAX_STEPS: usize = 1 << 11;
        let usual = std::mem::replace(self.traffic.max_deliveries(), MAX_STEPS as u64);
        for node in 0..self.nodes() as u32 {
            if !self.steps.wants_preparation(node) {
                continue;
            }
            let mut keys = Vec::with_capacity(MAX_STEPS);
            for state in states.iter().filter(|state| buffer(state, node) != EMPTY) {
                // The search finds an error by itself.
                let listed = self.traffic.deliveries(buffer(state, node), node, self.reduced.eager_facts(node));
                let Some(listed) = listed.ok().filter(|listed| keys.len() + listed.len() <= MAX_STEPS) else { break };
                let inboxes = listed.iter().map(|delivery| delivery.inbox).filter(|&inbox| inbox != 0);
                keys.extend(inboxes.map(|inbox| [node, local(state, node), inbox]));
            }
            self.steps.prepare(node, &keys, |inbox| self.traffic.inbox(inbox));
        }
        *self.traffic.max_deliveries() = usual;
    }

    fn release_caches(&mut self) {
        self.needed.clear();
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
        self.histories.iter().try_for_each(|histories| histories.table.save(to))?;
        self.ledger.iter().try_for_each(|ledger| ledger.entries().save(to))
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.steps.restore(from)?;
        self.traffic.restore(from)?;
        self.histories.iter().try_for_each(|histories| histories.table.restore(from))?;
        self.ledger.iter().try_for_each(|ledger| ledger.entries().restore(from))
    }
}

impl Explorable for Asynchronous<'_> {
    fn fork<'s>(&self) -> Option<Box<dyn Explorable + 's>>
    where
        Self: 's,
    {
        Some(Box::new(Asynchronous {
            steps: self.dropping.is_none().then(|| self.steps.fork())??,
            dropping: None,
            traffic: self.traffic.clone(),
            messages: Pairs::default(),
            outputs: Pairs::default(),
            shown: Vec::new(),
            pumped: self.pumped.clone(),
            pumped_relations: self.pumped_relations.clone(),
            budget: self.budget.clone(),
            histories: self.histories.clone(),
            ledger: self.ledger.clone(),
            contradictions: self.contradictions.clone(),
            reduced: self.reduced.clone(),
            symmetric: self.symmetric.clone(),
            needed: Needed::default(),
            caches: Caches::default(),
            candidates: persistent::Candidates::default(),
            kept: Vec::new(),
            next: Vec::new(),
            ..*self
        }))
    }
}
