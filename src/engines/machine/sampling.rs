//! A random scheduler for the reference evaluator. It chooses which node takes a step, what that
//! node receives, and which faults occur.

use dedalus::program::{AffectedMessages, Fault, Feature, NodeId, Program};
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::{Simulation, StepRecord};

/// The number of steps of an ordinary run, for each node.
pub const STEPS_PER_NODE: usize = 14;

/// The probabilities that a step takes an offered input, fires a given timer, ends with a restart,
/// and loses or duplicates its messages to a given node.
const INPUT_RATE: f64 = 0.25;
const TIMER_RATE: f64 = 0.25;
const RESTART_RATE: f64 = 0.04;
const MESSAGE_FAULT_RATE: f64 = 0.1;

/// The probability that any node may take the next step, although only some have messages waiting.
const ANY_NODE_RATE: f64 = 0.3;

/// A stalled node receives no messages for this many steps of the run.
const STALL_STEPS: usize = 24;

/// Returns a random element of a slice, which must not be empty.
fn pick<T: Clone>(options: &[T], random: &mut ChaCha8Rng) -> T {
    options[random.random_range(..options.len())].clone()
}

/// Returns a random node. The program must have one.
pub fn random_node(program: &Program, random: &mut ChaCha8Rng) -> NodeId {
    NodeId(random.random_range(..program.nodes.len() as u32))
}

/// Returns a random step of a node, in which each message arrives with the probability
/// `delivery_rate`. A serial node receives only one of those.
pub fn random_step(
    simulation: &mut Simulation<'_>,
    node: NodeId,
    delivery_rate: f64,
    random: &mut ChaCha8Rng,
) -> ScheduledStep {
    let program = simulation.program();
    let offers = simulation.offers(node).unwrap_or_default();
    if !offers.is_empty() && random.random_bool(INPUT_RATE) {
        return ScheduledStep::new(node, []).with_input(Some(pick(&offers, random)));
    }

    let mut arriving = deliverable(simulation, node);
    arriving.retain(|message| {
        let is_timer = program.is_timer(message.fact.relation);
        random.random_bool(if is_timer { TIMER_RATE } else { delivery_rate })
    });
    if program.is_serial(node) && !arriving.is_empty() {
        arriving = vec![Delivered { copies: 1, ..pick(&arriving, random) }];
    }
    ScheduledStep::new(node, arriving).with_faults(random_faults(program, node, random))
}

fn random_faults(program: &Program, node: NodeId, random: &mut ChaCha8Rng) -> Vec<Fault> {
    let mut faults = Vec::new();
    if !program.faults.allow_at(node) {
        return faults;
    }
    if program.has(Feature::Restarts) && random.random_bool(RESTART_RATE) {
        faults.push(Fault::Restart);
    }
    for addressee in program.node_ids().filter(|&addressee| addressee != node) {
        if program.has(Feature::Omissions) && random.random_bool(MESSAGE_FAULT_RATE) {
            faults.push(Fault::Omission(addressee, AffectedMessages::All));
        } else if program.has(Feature::Duplications) && random.random_bool(MESSAGE_FAULT_RATE) {
            faults.push(Fault::Duplication(addressee, AffectedMessages::All));
        }
    }
    faults
}

/// Returns the timers and the messages in flight to a node that do not have to wait for another.
/// A node that is recovering from a restart can receive none.
pub fn deliverable(simulation: &Simulation<'_>, node: NodeId) -> Vec<Delivered> {
    if simulation.is_recovering(node) {
        return Vec::new();
    }

    // Only the messages on ordered channels name their sender.
    let mut messages = simulation.receivable(node);
    messages.retain(|message| message.from.is_none());

    let queue = simulation.queue(node);
    for (index, copy) in queue.iter().enumerate() {
        if queue[..index].iter().all(|earlier| earlier.order_ahead_of(copy).is_none()) {
            messages.push(copy.delivery());
        }
    }
    messages
}

/// Chooses the steps of one random run.
pub struct Scheduler {
    seed: u64,
    random: ChaCha8Rng,
    delivery_rate: f64,
    /// Each node, repeated according to its speed. Some are slow, so that one leader can finish
    /// before another one starts.
    weighted_nodes: Vec<NodeId>,
    node_count: usize,
    steps_per_node: usize,
    steps_taken: usize,
}

impl Scheduler {
    /// Prepares a run with this many steps for each node, which the seed determines.
    pub fn new(program: &Program, steps_per_node: usize, seed: u64) -> Scheduler {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let delivery_rate = pick(&[0.3, 0.6, 0.9], &mut random);
        let mut weighted_nodes = Vec::new();
        for node in program.node_ids() {
            let speed = pick(&[1, 3, 6], &mut random);
            weighted_nodes.extend(std::iter::repeat_n(node, speed));
        }
        let node_count = program.nodes.len();
        Scheduler {
            seed,
            random,
            delivery_rate,
            weighted_nodes,
            node_count,
            steps_per_node,
            steps_taken: 0,
        }
    }

    /// Takes the next step. Returns `None` if the run has its full length, or if the step fails.
    pub fn take_step(&mut self, simulation: &mut Simulation<'_>) -> Option<StepRecord> {
        if self.steps_taken == self.steps_per_node * self.node_count {
            return None;
        }
        let node = self.choose_node(simulation);
        let delivery_rate = if self.is_stalled(node) { 0.0 } else { self.delivery_rate };
        let step = random_step(simulation, node, delivery_rate, &mut self.random);
        self.steps_taken += 1;
        simulation.deliver(&step).ok()
    }

    fn choose_node(&mut self, simulation: &Simulation<'_>) -> NodeId {
        let has_messages =
            |node: &NodeId| simulation.buffer().keys().any(|message| message.node == *node);
        let busy: Vec<NodeId> = self.weighted_nodes.iter().copied().filter(has_messages).collect();
        if busy.is_empty() || self.random.random_bool(ANY_NODE_RATE) {
            pick(&self.weighted_nodes, &mut self.random)
        } else {
            pick(&busy, &mut self.random)
        }
    }

    /// In long runs, each node in turn stalls for a while, so that old messages meet new ones. One
    /// further turn belongs to no node.
    fn is_stalled(&self, node: NodeId) -> bool {
        let turn = (self.steps_taken / STALL_STEPS + self.seed as usize) % (self.node_count + 1);
        let is_long_run = self.steps_per_node > STEPS_PER_NODE;
        is_long_run && turn == node.index()
    }
}
