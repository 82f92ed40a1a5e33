//! The probability distribution of one random run.
//!
//! Uniform choices rarely let one message overtake a whole exchange, and they use up all timeouts
//! and requests at the start. So each run first draws its own *bias*, much as in swarm testing
//! (Groce et al., ISSTA 2012): how slow each relation and each link between two nodes is, how slow
//! timers and inputs are, and how often messages are held up, arrive together, or meet a fault.
//!
//! A *delay* is an exponent: a step with the delay d is chosen 2ᵈ times less often than one
//! without. *Odds* of n mean a probability of 1/n, except that 0 means never.

use crate::log::{Event, logged_steps};
use crate::random::SplitMix64;
use dedalus::program::{FaultLimits, NodeId, RelationId};
use stepper::system::network::AddressedFact;

/// The maximum number of messages that get runs with a [`Focus`].
const MAX_FOCUSED_MESSAGES: usize = 1 << 7;

/// The parameters of a run. With the default, it takes no random step at all.
#[derive(Debug, Clone, Default)]
pub(crate) struct Bias {
    /// The number of steps at which the random part of the run ends.
    pub max_steps: u32,
    pub faults_left: FaultLimits,
    /// The odds of each fault that is possible in a step.
    pub fault_odds: u32,
    pub focus: Option<Focus>,
    /// Whether unordered messages stay in flight for as long as they would have no effect.
    pub defers_no_ops: bool,
    /// Whether the walk takes idle steps that have no effect.
    pub idles_in_place: bool,
    /// The delay of inputs, timers and other messages of a node to itself.
    pub timer_delay: u32,
    /// The odds that a single message is much slower than others of its kind.
    pub straggler_odds: u32,
    /// The odds that a delivery brings further messages along.
    pub batch_odds: u32,
    /// How many more inputs the walk takes from `may` rules with a limit, if not all that it can.
    pub inputs_left: Option<u32>,

    /// The nodes that take no step in the walk. Bit i stands for those whose index is i modulo 64.
    paused_nodes: u64,
    /// Determines the delay of each [`DelaySource`].
    seed: u64,
    /// The delays of relations, idle steps and inputs are less than this.
    relation_spread: u32,
    /// The delays of links are less than this.
    link_spread: u32,
}

/// Something that has its own delay in each run.
pub(crate) enum DelaySource {
    IdleSteps(NodeId),
    Inputs(NodeId),
    Relation(RelationId),
    Link { from: NodeId, to: NodeId },
}

impl DelaySource {
    /// Returns a number that is different for each source.
    fn code(&self) -> u64 {
        const TAG_BITS: u32 = 2;
        let pack = |tag: u32, high: u32, low: u32| {
            (u64::from(high) << u32::BITS) | u64::from((low << TAG_BITS) | tag)
        };
        match self {
            DelaySource::IdleSteps(node) => pack(0, node.0, 0),
            DelaySource::Inputs(node) => pack(1, node.0, 0),
            DelaySource::Relation(relation) => pack(2, relation.0, 0),
            DelaySource::Link { from, to } => pack(3, from.0, to.0),
        }
    }
}

impl Bias {
    /// Draws the timing of a run. The caller sets its length and its faults.
    pub(crate) fn draw(random: &mut SplitMix64) -> Self {
        Bias {
            seed: random.next_u64(),
            relation_spread: random.pick(&[1, 4, 8]),
            link_spread: random.pick(&[1, 4, 8]),
            timer_delay: random.pick(&[0, 3, 6]),
            straggler_odds: random.pick(&[0, 4, 8, 16]),
            defers_no_ops: !random.one_in(4),
            batch_odds: random.pick(&[0, 0, 8, 2]),
            ..Bias::default()
        }
    }

    /// Makes the walk take steps without an effect, and more batches, so that it shows all kinds of
    /// steps instead of getting far. Idle steps are then always possible, so the delays must be
    /// short, or a brief walk would have hardly any other steps.
    pub(crate) fn take_no_ops(&mut self, random: &mut SplitMix64) {
        self.defers_no_ops = false;
        self.idles_in_place = true;
        self.batch_odds = random.pick(&[4, 2, 1]);
        self.timer_delay = 0;
        self.relation_spread = random.pick(&[1, 3]);
        self.link_spread = random.pick(&[1, 3]);
    }

    /// Turns the walk into an *episode*: a few steps, which usually have at most one limited input
    /// and involve only some nodes. An election that a minority misses is a typical one.
    pub(crate) fn restrict_to_episode(&mut self, random: &mut SplitMix64, node_count: u32) {
        self.max_steps = node_count.max(3) * random.pick(&[3, 6, 12]);
        self.inputs_left = random.pick(&[Some(1), Some(1), None]);
        if self.fault_odds > 0 {
            self.fault_odds = 2 + random.below(self.max_steps.into()) as u32;
        }
        for _ in 0..random.below(node_count.into()) {
            self.paused_nodes |= 1u64.rotate_left(random.below(node_count.into()) as u32);
        }
    }

    /// Adapts the limits to a run that starts with a prefix. The faults of the prefix are taken
    /// from `faults_left`, whereas its steps come on top of `max_steps`.
    pub(crate) fn account_for_prefix(&mut self, prefix: &[Event], prefix_steps: u32) {
        self.max_steps += prefix_steps;
        for event in prefix {
            let remaining = match event {
                Event::Omission { .. } => &mut self.faults_left.omissions,
                Event::Duplication { .. } => &mut self.faults_left.duplications,
                Event::Restart => &mut self.faults_left.restarts,
                Event::Crash { .. } => &mut self.faults_left.crashes,
                _ => continue,
            };
            *remaining = remaining.saturating_sub(1);
        }
    }

    pub(crate) fn is_paused(&self, node: NodeId) -> bool {
        self.paused_nodes.rotate_right(node.0) & 1 == 1
    }

    /// Returns the delay of a source. It is a hash of the seed, so it stays the same during the run
    /// without being stored.
    pub(crate) fn delay(&self, source: DelaySource) -> u32 {
        let spread = match source {
            DelaySource::Link { .. } => self.link_spread,
            _ => self.relation_spread,
        };
        SplitMix64::new(self.seed ^ source.code()).below(spread.into()) as u32
    }
}

/// A single message that a run delivers as early or as late as it can, which exposes most races.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Focus {
    /// The message arrives before all others to its addressee.
    First(AddressedFact),
    /// The message arrives after all others.
    Last(AddressedFact),
}

impl Focus {
    /// Whether a message should wait for as long as anything else can happen.
    pub(crate) fn holds_back(self, message: AddressedFact) -> bool {
        match self {
            Focus::First(focused) => message.to == focused.to && message.fact != focused.fact,
            Focus::Last(focused) => message == focused,
        }
    }
}

/// Returns both focuses for each of the first messages that a run delivers. The list is meant to be
/// popped, so the earliest message comes last.
pub(crate) fn focuses(log: &[Event]) -> Vec<Focus> {
    let mut messages = Vec::new();
    for step in logged_steps(log) {
        for event in step.events {
            let Event::Receive { fact, .. } = *event else { continue };
            let message = AddressedFact { to: step.node, fact };
            if messages.len() < MAX_FOCUSED_MESSAGES && !messages.contains(&message) {
                messages.push(message);
            }
        }
    }
    messages
        .into_iter()
        .rev()
        .flat_map(|message| [Focus::First(message), Focus::Last(message)])
        .collect()
}
