//! The *adversary* injects faults and inputs into steps, and enforces `drift` (semantics §2, §5).
//!
//! Its state is whatever determines the future of a run apart from local states and messages. It is
//! interned as a list of words with four sections:
//!
//! 1. the [`FaultCounts`] that are left,
//! 2. a [`NodeStatus`] for each node,
//! 3. for each `may` or `must` rule, how often it can still be applied,
//! 4. the *input log*, which has the inputs so far, by node and then in order of arrival. It stays
//!    empty unless confluence has to compare runs with the same inputs.
//!
//! In this module, `state` is the number of such a list, and not a global state. A program without
//! faults, `may`, `must` and `drift` has no adversary.

mod faults;

use crate::eval::store::FactId;
use crate::system::cache::DirectMappedCache;
use crate::system::network::AddressedFact;
use bytemuck::{Pod, Zeroable, cast, cast_slice, cast_slice_mut};
use dedalus::program::{FaultLimits, NodeId, Program};
use search::words::SliceInterner;
use std::ops::Range;

/// The state in which no fault or input has happened.
pub const INITIAL_ADVERSARY_STATE: u32 = 0;

/// The number of the default [`Injections`], which have neither an input nor a fault.
pub const NO_INJECTIONS: u32 = 0;

/// The number of applications that are left for a rule without a limit.
const UNLIMITED: u32 = u32::MAX;

const FAULT_WORDS: usize = words_in::<FaultCounts>();
const STATUS_WORDS: usize = words_in::<NodeStatus>();

const fn words_in<T>() -> usize {
    size_of::<T>() / size_of::<u32>()
}

/// A number of faults of each kind.
#[derive(Debug, Clone, Copy, Default, Pod, Zeroable)]
#[repr(C)]
pub struct FaultCounts {
    /// Lost messages.
    pub omissions: u32,
    /// Duplicated messages.
    pub duplications: u32,
    /// Restarts of nodes.
    pub restarts: u32,
    /// Nodes that stop for good.
    pub crashes: u32,
}

#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct NodeStatus {
    /// 1 if the node has crashed, and otherwise 0.
    crashed: u32,
    /// How many steps it is ahead of the slowest running node. 0 without `drift` or after a crash.
    lead: u32,
}

impl NodeStatus {
    fn is_running(self) -> bool {
        self.crashed == 0
    }
}

/// An application of a `may` or `must` rule.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub struct InjectedInput {
    /// The index of the rule among the `may` and `must` rules.
    pub rule: u32,
    /// The [offer](super::injections) that is delivered to the node.
    pub offer: FactId,
    /// The fact of the rule's head, which the node derives from the offer.
    pub fact: FactId,
}

/// What the adversary does in one step: at most one input, and any faults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Injections {
    /// The input that the step takes.
    pub input: Option<InjectedInput>,
    /// The messages that are lost, sorted. If the node crashes, they count as no omission.
    pub lost: Vec<AddressedFact>,
    /// The messages that arrive twice, sorted.
    pub duplicated: Vec<AddressedFact>,
    /// Whether the node restarts at the end of the step.
    pub restarts: bool,
    /// Whether this is the node's last step.
    pub crashes: bool,
}

impl Injections {
    /// Returns words for interning: a header, the input, the lost and the duplicated messages.
    fn encode(&self) -> Vec<u32> {
        let input: &[u32] = cast_slice(self.input.as_slice());
        let lost: &[u32] = cast_slice(&self.lost);
        let header =
            [self.restarts.into(), self.crashes.into(), input.len() as u32, lost.len() as u32];
        [&header, input, lost, cast_slice(&self.duplicated)].concat()
    }

    fn decode(words: &[u32]) -> Self {
        let (header, words) = words.split_first_chunk().expect("internal error: no header");
        let [restarts, crashes, input_len, lost_len] = *header;
        let (input, words) = words.split_at(input_len as usize);
        let (lost, duplicated) = words.split_at(lost_len as usize);
        Injections {
            input: cast_slice(input).first().copied(),
            lost: cast_slice(lost).to_vec(),
            duplicated: cast_slice(duplicated).to_vec(),
            restarts: restarts != 0,
            crashes: crashes != 0,
        }
    }

    /// One omission covers any of the step's messages to one addressee.
    fn omission_count(&self) -> u32 {
        if self.crashes { 0 } else { by_addressee(&self.lost).count() as u32 }
    }

    /// One duplication covers any of the step's messages to one addressee.
    fn duplication_count(&self) -> u32 {
        by_addressee(&self.duplicated).count() as u32
    }
}

/// Splits sorted messages into a nonempty group for each addressee.
pub(super) fn by_addressee(messages: &[AddressedFact]) -> impl Iterator<Item = &[AddressedFact]> {
    messages.chunk_by(|a, b| a.to == b.to)
}

/// Interns the adversary's states and injections, and computes its transitions.
#[derive(Debug, Clone)]
pub struct Adversary {
    /// The states, and also the lists of [`Self::intern_input_log`].
    pub(super) states: SliceInterner,
    injections: SliceInterner,
    /// The results of [`Self::state_after`], by its arguments.
    successors: DirectMappedCache<(u32, NodeId, u32), u32>,
    /// How many steps a node may be ahead of the slowest running node.
    drift: Option<u32>,
    /// Says which nodes and channels can fail.
    limits: FaultLimits,
    /// The position in a state at which the applications left for each rule begin.
    input_limits_start: usize,
    /// The position in a state at which the input log begins.
    input_log_start: usize,
    logs_inputs: bool,
    /// The rule for disconnects, which are faults and so stay out of the log.
    disconnect_rule: Option<usize>,
}

impl Adversary {
    /// Creates the adversary of a program, if it needs one.
    pub(crate) fn new(program: &Program) -> Option<Adversary> {
        let limits = &program.faults;
        let input_rules = &program.environment.inputs;
        // A single node cannot get ahead of anyone.
        let drift = if program.nodes.len() > 1 { program.delivery.drift } else { None };
        if !limits.allow_any() && drift.is_none() && input_rules.is_empty() {
            return None;
        }

        let FaultLimits { omissions, duplications, restarts, crashes, .. } = *limits;
        let faults = [FaultCounts { omissions, duplications, restarts, crashes }];
        let statuses = vec![NodeStatus { crashed: 0, lead: 0 }; program.nodes.len()];
        let mut initial: Vec<u32> = [cast_slice(&faults), cast_slice(&statuses)].concat();
        let input_limits_start = initial.len();
        let limit_of = |rule| program.input_limit(rule).unwrap_or(UNLIMITED);
        initial.extend((0..input_rules.len()).map(limit_of));

        Some(Adversary {
            states: SliceInterner::starting_with(&initial),
            injections: SliceInterner::starting_with(&Injections::default().encode()),
            successors: DirectMappedCache::default(),
            drift,
            limits: limits.clone(),
            input_limits_start,
            input_log_start: initial.len(),
            logs_inputs: program.compares_inputs(),
            disconnect_rule: input_rules.iter().position(|rule| program.is_disconnect(rule.offer)),
        })
    }

    /// The fields of [`Self::faults_left`].
    fn fault_words(&self, state: u32) -> [u32; FAULT_WORDS] {
        *self.states.get(state).first_chunk().expect("internal error: not an adversary's state")
    }

    /// Returns the faults that the adversary may still cause.
    pub fn faults_left(&self, state: u32) -> FaultCounts {
        cast(self.fault_words(state))
    }

    pub(crate) fn has_faults_left(&self, state: u32) -> bool {
        self.fault_words(state).iter().any(|&count| count > 0)
    }

    #[inline]
    fn status_range(&self) -> Range<usize> {
        FAULT_WORDS..self.input_limits_start
    }

    #[inline]
    fn status(&self, state: u32, node: NodeId) -> NodeStatus {
        let start = FAULT_WORDS + STATUS_WORDS * node.index();
        cast_slice(&self.states.get(state)[start..start + STATUS_WORDS])[0]
    }

    /// Returns one number that encodes both whether a node has crashed and its lead.
    pub fn node_status(&self, state: u32, node: NodeId) -> u32 {
        let NodeStatus { crashed, lead } = self.status(state, node);
        2 * lead + crashed
    }

    /// Returns whether a node has stopped running.
    pub fn has_crashed(&self, state: u32, node: NodeId) -> bool {
        !self.status(state, node).is_running()
    }

    /// Whether a node can take a step: it has not crashed, and is not too far ahead of another.
    pub fn may_step(&self, state: u32, node: NodeId) -> bool {
        let status = self.status(state, node);
        status.is_running() && self.drift.is_none_or(|max_lead| status.lead < max_lead)
    }

    /// For each `may` or `must` rule, how often it can still be applied.
    #[inline]
    fn inputs_left(&self, state: u32) -> &[u32] {
        &self.states.get(state)[self.input_limits_start..self.input_log_start]
    }

    /// Whether the `may` or `must` rule with this index can still be applied.
    pub fn allows_input(&self, state: u32, rule: usize) -> bool {
        self.inputs_left(state)[rule] > 0
    }

    pub(crate) fn has_inputs_left(&self, state: u32) -> bool {
        self.inputs_left(state).iter().any(|&count| count > 0)
    }

    /// Iterates over the number of faults left of each kind, and then of inputs left for each rule.
    pub fn faults_and_inputs_left(&self, state: u32) -> impl Iterator<Item = u32> {
        self.fault_words(state).into_iter().chain(self.inputs_left(state).iter().copied())
    }

    /// The input log of a state, which is empty if inputs are not logged.
    pub fn inputs_taken(&self, state: u32) -> &[AddressedFact] {
        cast_slice(&self.states.get(state)[self.input_log_start..])
    }

    /// Returns a number for the input log alone, or `None` if inputs are not logged.
    pub(crate) fn intern_input_log(&mut self, state: u32) -> Option<u32> {
        if !self.logs_inputs {
            return None;
        }
        let log = self.inputs_taken(state).to_vec();
        Some(self.states.intern(cast_slice(&log)))
    }

    /// The log for which [`Self::intern_input_log`] has returned this number.
    pub(crate) fn input_log(&self, number: u32) -> &[AddressedFact] {
        cast_slice(self.states.get(number))
    }

    /// Returns the number by which a transition refers to its injections.
    pub fn intern_injections(&mut self, injections: &Injections) -> u32 {
        self.injections.intern(&injections.encode())
    }

    /// The injections for which [`Self::intern_injections`] has returned this number.
    pub(crate) fn injections(&self, number: u32) -> Injections {
        Injections::decode(self.injections.get(number))
    }

    /// Returns the state after a step of `node` with these injections, which `state` must allow.
    pub fn state_after(&mut self, state: u32, node: NodeId, injections: u32) -> u32 {
        let key = (state, node, injections);
        if let Some(successor) = self.successors.get(key) {
            return successor;
        }
        let words = self.successor_words(state, node, &self.injections(injections));
        self.successors.put(key, self.states.intern(&words))
    }

    #[cold]
    fn successor_words(&self, state: u32, node: NodeId, injections: &Injections) -> Vec<u32> {
        let mut words = self.states.get(state).to_vec();

        let budget: &mut FaultCounts = &mut cast_slice_mut(&mut words[..FAULT_WORDS])[0];
        budget.omissions -= injections.omission_count();
        budget.duplications -= injections.duplication_count();
        if injections.restarts {
            budget.restarts -= 1;
        }
        if injections.crashes {
            budget.crashes -= 1;
        }

        let statuses: &mut [NodeStatus] = cast_slice_mut(&mut words[self.status_range()]);
        if injections.crashes {
            statuses[node].crashed = 1;
        }
        if self.drift.is_some() {
            statuses[node].lead += 1;
            normalize_leads(statuses);
        }

        if let Some(input) = injections.input {
            self.spend_input(&mut words, node, input);
        }
        words
    }

    /// Counts an input against the limit of its rule in the words of a state, and logs it.
    fn spend_input(&self, words: &mut Vec<u32>, node: NodeId, input: InjectedInput) {
        let applications_left = &mut words[self.input_limits_start + input.rule as usize];
        if *applications_left == UNLIMITED {
            // Such an input is not logged either. In a program that logs inputs, a rule without a
            // limit is a `must` rule, whose steps are part of the protocol.
            return;
        }
        *applications_left -= 1;

        if self.logs_inputs && self.disconnect_rule != Some(input.rule as usize) {
            let log: &[AddressedFact] = cast_slice(&words[self.input_log_start..]);
            let preceding = log.partition_point(|logged| logged.to <= node);
            let position = self.input_log_start + words_in::<AddressedFact>() * preceding;
            words.splice(position..position, [node.0, input.fact.0]);
        }
    }

    /// Returns the image of a state under a symmetry, given the images of nodes and facts.
    pub(crate) fn renamed(
        &mut self,
        state: u32,
        node_images: &[NodeId],
        fact_image: &mut dyn FnMut(FactId) -> FactId,
    ) -> u32 {
        let mut words = self.states.get(state).to_vec();

        let statuses: &mut [NodeStatus] = cast_slice_mut(&mut words[self.status_range()]);
        for (node, &image) in NodeId::enumerate(node_images) {
            statuses[image] = self.status(state, node);
        }

        let log: &mut [AddressedFact] = cast_slice_mut(&mut words[self.input_log_start..]);
        for input in log.iter_mut() {
            *input = AddressedFact { to: node_images[input.to], fact: fact_image(input.fact) };
        }
        // The sort is stable, so each node's inputs stay in their order.
        log.sort_by_key(|input| input.to);

        self.states.intern(&words)
    }
}

/// Makes all leads relative to the slowest running node again.
fn normalize_leads(statuses: &mut [NodeStatus]) {
    let running = statuses.iter().filter(|status| status.is_running());
    let slowest = running.map(|status| status.lead).min().unwrap_or(0);
    for status in statuses {
        status.lead = if status.is_running() { status.lead - slowest } else { 0 };
    }
}
