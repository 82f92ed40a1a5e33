//! The transition system of a program on an asynchronous network (semantics §2).
//!
//! In a transition, one node receives some of the messages in flight to it, takes a [local
//! step](super::local), and adds what it sends to the [buffers](super::network) of the addressees.
//! A [`TransitionChoice`] says which node that is, what it receives, and which inputs and faults
//! are injected.
//!
//! | Module | Subject |
//! |---|---|
//! | [`layout`] | the words of a state |
//! | [`transitions`] | the choices in a state, and the state after each |
//! | [`adversary`], [`injections`] | faults, `may` and `must` rules, and `drift` |
//! | [`timers`] | setting and canceling timers, and `timely` |
//! | [`precedence`] | causal order, and timers that wait for shorter ones |
//! | [`snapshots`], [`history`] | properties of all nodes at once |
//! | [`outcomes`], [`numbering`] | what a search needs to judge fairness and outcomes |
//! | [`pumping`] | messages whose copies pile up |
//! | [`parts`] | inspecting and renaming states, for symmetry reduction |
//! | [`describe`] | turning a choice into facts and faults, for a counterexample |
//! | [`profile`] | explaining why a state space is large |

pub mod adversary;
mod describe;
mod history;
mod injections;
mod layout;
mod numbering;
mod outcomes;
pub mod parts;
pub(crate) mod precedence;
pub mod profile;
mod pumping;
mod snapshots;
mod timers;
mod transitions;

pub use layout::local;
pub use layout::{buffer, set_buffer, set_local};
pub use pumping::CopyCounting;

use super::local::{LocalSteps, UNDEFINED_SNAPSHOT};
use super::network::fifo::FifoBuffers;
use super::network::lanes::{Lanes, Link};
use super::network::traffic::Traffic;
use super::network::unordered::UnorderedBuffers;
use super::network::{EMPTY_BUFFER, MAX_DELIVERIES};
use crate::eval::observers::ObserverEvaluator;
use crate::eval::store::FactId;
use adversary::{Adversary, INITIAL_ADVERSARY_STATE};
use dedalus::program::{Fact, NodeId, Program};
use history::{EMPTY_HISTORY, HistoryTable};
use numbering::PairNumbering;
use precedence::{INITIAL_PRECEDENCE, Precedence, PrecedenceTable};
use rustc_hash::FxHashSet;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::{
    Explorable, MessageKey, System, SystemTables, TransitionChoice, TransitionError,
};
use semantics::budget::Budget;
use snapshots::ContradictionMemo;
use std::io;
use transitions::{NodeChoices, TransitionCaches};

/// The transition system of a program, with the tables that give meaning to the words of its
/// states.
///
/// ```
/// use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};
/// use search::system::System;
/// use semantics::budget::Budget;
///
/// let text = "nodes a, b;  peer(#a, b)@1;  ping(#To)@async :- peer(To);";
/// let program = model::program(text).expect("the program is valid");
/// let counting = CopyCounting::default();
/// let mut system = AsynchronousSystem::new(&program, &Budget::default(), &counting);
///
/// // At first, each node can only take an idle step.
/// let mut state = Vec::new();
/// let mut choices = Vec::new();
/// system.initial(&mut state);
/// system.enabled(&state, &mut choices)?;
/// assert_eq!(choices.len(), 2);
///
/// // After the step of `a`, `b` can also receive the ping.
/// let mut next = Vec::new();
/// system.step(&state, choices[0], &mut next)?;
/// system.enabled(&next, &mut choices)?;
/// assert_eq!(choices.len(), 3);
/// # Ok::<(), search::system::TransitionError>(())
/// ```
#[derive(Debug)]
pub struct AsynchronousSystem<'p> {
    /// The program that runs.
    pub program: &'p Program,
    /// The memoized steps of its nodes.
    pub steps: LocalSteps,
    traffic: Traffic,
    /// The messages whose copies pile up, and are therefore counted only up to a cap.
    pumped: FxHashSet<MessageKey>,
    has_pumped_causal_messages: bool,
    /// `None` if the program has neither causal messages nor ordered timers.
    precedences: Option<PrecedenceTable>,
    /// `None` if the program has no faults, `may` or `must` rules, or `drift`.
    pub adversary: Option<Adversary>,
    caches: TransitionCaches,

    message_numbers: PairNumbering<Link>,
    output_numbers: PairNumbering<NodeId>,
    /// Space for the members of one set of output facts.
    output_scratch: Vec<FactId>,

    /// Whether the program has a global property, so that states contain snapshots.
    pub has_snapshots: bool,
    /// Whether every reachable snapshot matters, and not only those that recur in a fair run.
    tests_every_snapshot: bool,
    /// `None` unless the program has both history and a global property.
    histories: Option<HistoryTable>,
    contradiction_memo: ContradictionMemo,
    /// `None` until the first snapshot is tested.
    observers: Option<ObserverEvaluator>,
    /// The limits for evaluating observer rules and history rules.
    budget: Budget,
    /// A deterministic measure of the time spent on those rules: the number of rules and input
    /// facts, summed over all evaluations.
    pub observer_work: usize,
}

impl<'p> AsynchronousSystem<'p> {
    /// Creates the system of `program`. It is exact with the default `counting`.
    pub fn new(program: &'p Program, budget: &Budget, counting: &CopyCounting) -> Self {
        let mut steps = LocalSteps::new(program, budget);

        let lanes = Lanes::new(program);
        let mut pumped_on_lanes = Vec::new();
        for (sender, message) in &counting.pumped {
            let fact = steps.intern_fact(&message.fact);
            // Only an unordered message has no sender, and its lane (the number of its channel)
            // does not depend on one.
            let lane = lanes.lane(program, sender.unwrap_or_default(), &message.fact, fact);
            pumped_on_lanes.push((lane, message.node, fact));
        }

        let is_serial = &program.delivery.serial;
        let traffic = if program.has_ordered_channels() {
            let pumped = pumped_on_lanes.iter().copied().collect();
            Traffic::Fifo(FifoBuffers::new(counting.cap, pumped, is_serial, budget), lanes)
        } else {
            Traffic::Unordered(UnorderedBuffers::new(counting.cap, is_serial, budget))
        };
        let pumped = pumped_on_lanes
            .into_iter()
            .map(|(lane, addressee, fact)| (traffic.link(addressee, |_| lane), fact))
            .collect();
        let mut pumped_relations = counting.pumped.iter().map(|(_, message)| message.fact.relation);
        let has_pumped_causal_messages =
            pumped_relations.any(|relation| program.is_causal(relation));

        let is_observed = program.has_global_properties();
        let has_history = is_observed && !program.environment.history.is_empty();
        Self {
            program,
            steps,
            traffic,
            pumped,
            has_pumped_causal_messages,
            precedences: PrecedenceTable::new(program),
            adversary: Adversary::new(program),
            caches: TransitionCaches::default(),
            message_numbers: PairNumbering::default(),
            output_numbers: PairNumbering::default(),
            output_scratch: Vec::new(),
            has_snapshots: is_observed,
            tests_every_snapshot: is_observed && snapshots::every_snapshot_matters(program),
            histories: if has_history { Some(HistoryTable::new()) } else { None },
            contradiction_memo: ContradictionMemo::default(),
            observers: None,
            budget: budget.clone(),
            observer_work: 0,
        }
    }

    /// Whether the network has ordered channels.
    pub fn is_ordered(&self) -> bool {
        matches!(self.traffic, Traffic::Fifo(..))
    }

    /// Whether a state has no choices because an ordered channel has
    /// [overflowed](crate::system::network::fifo). A search that reaches one is incomplete.
    pub fn overflows(&self, state: &[u32]) -> bool {
        self.program.node_ids().any(|node| self.traffic.is_overflow(buffer(state, node)))
    }

    /// Iterates over the facts of all local steps that were evaluated so far.
    pub fn seen_facts(&self) -> impl Iterator<Item = &Fact> {
        self.steps.all_facts()
    }

    /// Returns the program whose runs these are.
    pub fn program(&self) -> &'p Program {
        self.program
    }

    /// Returns the table of the buffers of messages in flight.
    pub fn traffic(&self) -> &Traffic {
        &self.traffic
    }

    /// Borrows the tables of local steps and of buffers at the same time.
    pub fn tables_mut(&mut self) -> (&mut LocalSteps, &mut Traffic) {
        (&mut self.steps, &mut self.traffic)
    }
}

impl System for AsynchronousSystem<'_> {
    fn width(&self) -> usize {
        let mut width = self.snapshot_range().end;
        if self.histories.is_some() {
            width += 1;
        }
        if self.adversary.is_some() {
            width += 1;
        }
        width
    }

    fn nodes(&self) -> usize {
        self.program.nodes.len()
    }

    fn initial(&mut self, state: &mut Vec<u32>) {
        state.clear();
        for node in self.program.node_ids() {
            state.extend([self.steps.initial(node).0, EMPTY_BUFFER.0]);
        }
        if self.precedences.is_some() {
            state.push(INITIAL_PRECEDENCE);
        }
        if self.has_snapshots {
            for node in self.program.node_ids() {
                // This fails only if the budget is exhausted, and then the search ends at its first
                // step.
                let snapshot = self.steps.idle_snapshot(node, local(state, node));
                state.push(snapshot.unwrap_or(UNDEFINED_SNAPSHOT));
            }
        }
        if self.histories.is_some() {
            state.push(EMPTY_HISTORY);
        }
        if self.adversary.is_some() {
            state.push(INITIAL_ADVERSARY_STATE);
        }
    }

    fn enabled(
        &mut self,
        state: &[u32],
        choices: &mut Vec<TransitionChoice>,
    ) -> Result<(), TransitionError> {
        choices.clear();
        for node in self.program.node_ids() {
            if self.add_choices(state, node, choices)? == NodeChoices::Overflowed {
                // Nothing is known about what follows an overflow.
                choices.clear();
                break;
            }
        }
        Ok(())
    }

    fn step(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        next: &mut Vec<u32>,
    ) -> Result<bool, TransitionError> {
        let transition = self.local_step(state, choice)?;
        self.write_successor(state, choice, transition, next)
    }

    fn limit_choices(&mut self, max: Option<usize>) {
        self.traffic.limit_deliveries(max.map_or(MAX_DELIVERIES, |max| max as u64));
    }

    fn violated_invariants(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<Vec<u32>, TransitionError> {
        let node = choice.node;
        let delivered = self.traffic.inbox(choice.inbox).to_vec();
        let mut violated = self.local_violations(node, local(state, node), &delivered)?;

        if self.has_snapshots {
            let mut next = Vec::new();
            self.step(state, choice, &mut next)?;
            violated.extend(self.observed_violations(&next)?);
            violated.sort();
        }
        Ok(violated)
    }
}

impl SystemTables for AsynchronousSystem<'_> {
    fn release_caches(&mut self) {
        self.caches = TransitionCaches::default();
        self.steps.release_caches();
    }

    fn growth(&self) -> usize {
        let histories = self.histories.as_ref().map_or(0, |histories| histories.encoded.growth());
        let precedences = self.precedences.as_ref().map_or(0, PrecedenceTable::growth);
        self.steps.growth() + self.traffic.growth() + histories + precedences
    }

    fn save(&self, writer: &mut CheckpointWriter) -> io::Result<()> {
        self.steps.save(writer)?;
        self.traffic.save(writer)?;
        if let Some(precedences) = &self.precedences {
            writer.put(&Vec::from_iter(&precedences.all))?;
        }
        if let Some(histories) = &self.histories {
            writer.put(&histories.encoded)?;
        }
        if let Some(adversary) = &self.adversary {
            writer.put(&adversary.states)?;
        }
        Ok(())
    }

    fn restore(&mut self, reader: &mut CheckpointReader) -> io::Result<()> {
        self.steps.restore(reader)?;
        self.traffic.restore(reader)?;
        if let Some(precedences) = &mut self.precedences {
            let saved: Vec<Precedence> = reader.get()?;
            precedences.all = saved.into_iter().collect();
        }
        if let Some(histories) = &mut self.histories {
            histories.encoded = reader.get()?;
        }
        if let Some(adversary) = &mut self.adversary {
            adversary.states = reader.get()?;
        }
        Ok(())
    }
}

impl Explorable for AsynchronousSystem<'_> {}
