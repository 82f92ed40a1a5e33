//! Draws the steps of a random run.
//!
//! Uniform choices rarely let one message overtake a whole exchange, and they use up all timeouts
//! and requests at the start. So each run first draws its *bias*: a speed for each relation and for
//! each pair of nodes, how slow timers and inputs are, and how often messages are delayed, arrive
//! together, or meet a fault. A step is chosen with a probability that is proportional to its
//! speed. Speeds are powers of two, and the numbers here are their exponents.
//!
//! No step is spent on a timer that only sets itself again, or on an idle step that changes
//! nothing. While a run only repeats its local steps, as heartbeats do, what these steps send
//! becomes slower. So the slow messages get their turn.

use super::run::{Envelope, Event, Run};
use crate::eval::store::FactId;
use crate::system::asynchronous::local;
use crate::system::local::{Moved, StepKey};
use crate::system::network::Addressed;
use dedalus::program::{FaultLimits, NodeId};
use search::system::Stop;

/// The speed of a step that nothing slows down.
const FULL_SPEED: u32 = 50;

/// The least speed, except for messages that a [`Focus`] holds back.
const MIN_SPEED: u32 = 8;

/// How much slower a single message is that is delayed by accident.
const ACCIDENT: u32 = 12;

/// A run ends after this many steps for each node that repeat earlier steps.
const MAX_REPEATS: u32 = 4;

/// A generator of random numbers (SplitMix64).
#[derive(Debug, Clone, Copy)]
pub struct Random(pub u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ mixed >> 31
    }

    /// Returns a number below `end`, or 0.
    pub fn below(&mut self, end: u64) -> u64 {
        ((u128::from(self.next()) * u128::from(end)) >> 64) as u64
    }

    /// Returns `true` in one of `odds` cases, and never if `odds` is 0.
    pub fn one_in(&mut self, odds: u32) -> bool {
        odds > 0 && self.below(odds.into()) == 0
    }

    pub fn pick<T: Copy + Default>(&mut self, values: &[T]) -> T {
        values.get(self.below(values.len() as u64) as usize).copied().unwrap_or_default()
    }
}

/// A message that arrives after all others, or before all others to its addressee. Most races need
/// no more than that.
#[derive(Debug, Clone, Copy)]
pub struct Focus {
    pub to: NodeId,
    pub fact: FactId,
    pub is_last: bool,
}

/// What is the same for all steps of a run. Odds are as in [`Random::one_in`].
#[derive(Debug, Clone, Default)]
pub struct Bias {
    /// The maximum number of steps.
    pub length: u32,
    /// The faults that the run can still have, and the odds of each in a step.
    pub faults: FaultLimits,
    pub fault_odds: u32,
    pub focus: Option<Focus>,
    /// Whether unordered messages stay in flight for as long as they would have no effect.
    pub defers_no_ops: bool,
    /// Determines the speeds of relations and of pairs of nodes, which differ by less than these
    /// spreads.
    seed: u64,
    relation_spread: u32,
    link_spread: u32,
    /// How much slower inputs, timers and other messages of a node to itself are.
    timer_delay: u32,
    delay_odds: u32,
    batch_odds: u32,
}

impl Bias {
    /// Draws the speeds of a run without faults.
    pub fn draw(random: &mut Random) -> Self {
        Bias {
            seed: random.next(),
            relation_spread: random.pick(&[1, 4, 8]),
            link_spread: random.pick(&[1, 4, 8]),
            timer_delay: random.pick(&[0, 3, 6]),
            delay_odds: random.pick(&[0, 4, 8, 16]),
            defers_no_ops: !random.one_in(4),
            batch_odds: random.pick(&[0, 0, 8, 2]),
            ..Bias::default()
        }
    }

    /// Adapts the limits to a run that starts with these events and this many steps.
    pub fn follow(&mut self, start: &[Event], steps: u32) {
        self.length += steps;
        for event in start {
            let left = match event {
                Event::Omission { .. } => &mut self.faults.omissions,
                Event::Duplication { .. } => &mut self.faults.duplications,
                Event::Restart => &mut self.faults.restarts,
                Event::Crash { .. } => &mut self.faults.crashes,
                _ => continue,
            };
            *left = left.saturating_sub(1);
        }
    }

    /// Returns how much slower something is in this run.
    fn delay(&self, what: Slowed) -> u32 {
        let ([kind, one, other], spread) = match what {
            Slowed::Idle(node) => ([0, node.0, 0], self.relation_spread),
            Slowed::Inputs(node) => ([1, node.0, 0], self.relation_spread),
            Slowed::Relation(relation) => ([2, relation, 0], self.relation_spread),
            Slowed::Link(from, to) => ([3, from.0, to.0], self.link_spread),
        };
        let name = u64::from(one) << 32 | u64::from(other << 2 | kind);
        Random(self.seed ^ name).below(spread.into()) as u32
    }
}

/// What has a speed of its own.
enum Slowed {
    Idle(NodeId),
    Inputs(NodeId),
    Relation(u32),
    Link(NodeId, NodeId),
}

/// Takes the random steps of one run.
pub struct Walk<'w, 'p> {
    run: &'w mut Run<'p>,
    random: &'w mut Random,
    bias: Bias,
    /// The weights of the idle step and of the inputs of each node. They are 0 while these have no
    /// effect.
    own: Vec<[u64; 2]>,
    /// What observers and history rules have read of the latest step of each node.
    shown: Vec<Option<[u32; 2]>>,
    /// The number of the latest steps that repeat earlier local steps of the run.
    repeats: u32,
    /// The running sums of the weights of all actions.
    sums: Vec<u64>,
}

enum Action {
    Idle(NodeId),
    Input(NodeId),
    Deliver(usize),
}

impl<'w, 'p> Walk<'w, 'p> {
    /// Takes random steps until nothing new happens, or the run has its length.
    pub fn take(run: &'w mut Run<'p>, random: &'w mut Random, bias: Bias) -> Result<(), Stop> {
        let nodes = run.nodes();
        let own = vec![[0; 2]; nodes as usize];
        let shown = vec![None; nodes as usize];
        let mut walk = Walk { run, random, bias, own, shown, repeats: 0, sums: Vec::new() };
        for node in walk.run.node_ids() {
            walk.wake(node);
        }
        while walk.run.clock < walk.bias.length
            && walk.repeats < MAX_REPEATS * nodes
            && let Some(action) = walk.choose()
        {
            if let Some(node) = walk.prepare(action)? {
                walk.step(node)?;
            }
        }
        Ok(())
    }

    fn weight(&self, delay: u32) -> u64 {
        1 << FULL_SPEED.saturating_sub(delay + self.repeats).max(MIN_SPEED)
    }

    fn wake(&mut self, node: NodeId) {
        let bias = &self.bias;
        let has_inputs = !self.run.system.program.environment.inputs.is_empty();
        let input = if has_inputs {
            self.weight(bias.delay(Slowed::Inputs(node)) + bias.timer_delay)
        } else {
            0
        };
        self.own[node] = [self.weight(bias.delay(Slowed::Idle(node))), input];
    }

    fn weigh(&mut self, envelope: &Envelope) -> u64 {
        let bias = &self.bias;
        if let Some(Focus { to, fact, is_last }) = bias.focus {
            return if envelope.to == to && (envelope.fact == fact) == is_last {
                1
            } else {
                self.weight(0)
            };
        }
        let way = if envelope.from == envelope.to {
            bias.timer_delay
        } else {
            let accident = if self.random.one_in(bias.delay_odds) { ACCIDENT } else { 0 };
            bias.delay(Slowed::Link(envelope.from, envelope.to)) + accident
        };
        self.weight(way + bias.delay(Slowed::Relation(envelope.relation.0)))
    }

    /// Whether an envelope can arrive now, and is not known to be without effect.
    fn is_ready(&mut self, at: usize) -> bool {
        let Envelope { to, fact, waits, no_op_in, .. } = self.run.envelopes[at];
        let local = local(&self.run.state, to);
        if waits || no_op_in == Some(local) || !self.run.may_step(to) {
            return false;
        }
        !self.run.no_ops.get((to, local, fact)).is_some_and(|no_op| self.sleeps(at, no_op))
    }

    fn choose(&mut self) -> Option<Action> {
        let mut sum = 0;
        self.sums.clear();
        for (node, weights) in NodeId::enumerate(&self.own) {
            for weight in weights {
                sum += u64::from(self.run.may_step(node)) * weight;
                self.sums.push(sum);
            }
        }
        for at in 0..self.run.envelopes.len() {
            if self.is_ready(at) {
                if self.run.envelopes[at].weight == 0 {
                    self.run.envelopes[at].weight = self.weigh(&{ self.run.envelopes[at] });
                }
                sum += self.run.envelopes[at].weight;
            }
            self.sums.push(sum);
        }
        self.run.work += 1 + self.sums.len() / 12;
        let drawn = self.random.below(sum);
        let at = self.sums.iter().position(|&sum| sum > drawn)?;
        Some(match at.checked_sub(2 * self.own.len()) {
            Some(at) => Action::Deliver(at),
            None if at % 2 == 0 => Action::Idle(NodeId::new(at / 2)),
            None => Action::Input(NodeId::new(at / 2)),
        })
    }

    /// Gives the next step what it receives, and returns its node. If the action would have no
    /// effect, puts it to sleep.
    fn prepare(&mut self, action: Action) -> Result<Option<NodeId>, Stop> {
        let program = self.run.system.program;
        match action {
            Action::Idle(node) => {
                let idle = self.run.preview(node, None)?;
                let is_shown = self.shown[node] == Some([idle.1.snapshot, idle.1.recorded])
                    && !self.is_new_violation(idle);
                if is_shown && program.delivery.drift.is_none() && self.run.rests(node)? {
                    self.own[node][0] = 0;
                    return Ok(None);
                }
                Ok(Some(node))
            }
            Action::Input(node) => {
                let offers = self.run.offers(node)?;
                if offers.is_empty() {
                    self.own[node][1] = 0;
                    return Ok(None);
                }
                self.run.accept(self.random.pick(&offers));
                Ok(Some(node))
            }
            Action::Deliver(at) => {
                let node = self.run.envelopes[at].to;
                if !program.is_serial(node) && self.random.one_in(self.bias.batch_odds) {
                    self.run.receive(at, 1);
                    self.add_batch(node);
                } else if self.is_no_op(at)? {
                    return Ok(None);
                } else {
                    self.run.receive(at, 1);
                }
                Ok(Some(node))
            }
        }
    }

    /// Adds other messages to the next step: all, or each one by chance.
    fn add_batch(&mut self, node: NodeId) {
        let odds = self.random.pick(&[1, 2, 1 + self.run.envelopes.len() as u32 / 2]);
        let mut at = 0;
        while let Some(envelope) = self.run.envelopes.get(at) {
            if envelope.to == node && !envelope.waits && self.random.one_in(odds) {
                self.run.receive(at, u32::MAX);
            } else {
                at += 1;
            }
        }
    }

    fn is_new_violation(&self, (key, moved): (StepKey, Moved)) -> bool {
        moved.violates_invariant && !self.run.violations.contains_key(&key)
    }

    /// Whether the step of an envelope would be like the idle step, and the envelope now sleeps.
    fn is_no_op(&mut self, at: usize) -> Result<bool, Stop> {
        let Envelope { to, fact, .. } = self.run.envelopes[at];
        let key = (to, local(&self.run.state, to), fact);
        if self.run.no_ops.get(key).is_some() {
            return Ok(false);
        }
        let step @ (_, moved) = self.run.preview(to, Some(fact))?;
        let (_, idle) = self.run.preview(to, None)?;
        if self.is_new_violation(step) {
            return Ok(false);
        }
        let others =
            |sent| self.run.sent(sent).iter().filter(|&&message| message != Addressed { to, fact });
        let is_idle = (moved.next, moved.snapshot, moved.recorded)
            == (idle.next, idle.snapshot, idle.recorded)
            && others(moved.sent).eq(others(idle.sent));
        let no_op = self
            .run
            .no_ops
            .put(key, [is_idle, self.run.sent(moved.sent).contains(&Addressed { to, fact })]);
        Ok(self.sleeps(at, no_op))
    }

    /// Lets an envelope without effect stay in flight until its addressee changes, unless it holds
    /// up others. Returns whether it does.
    fn sleeps(&mut self, at: usize, [is_idle, is_resent]: [bool; 2]) -> bool {
        let envelope = &self.run.envelopes[at];
        let sleeps = is_idle
            && match envelope.channel() {
                None => is_resent || self.bias.defers_no_ops,
                channel => {
                    is_resent
                        && !self
                            .run
                            .envelopes
                            .iter()
                            .any(|other| other.waits && other.channel() == channel)
                }
            };
        if sleeps {
            self.run.envelopes[at].no_op_in = Some(local(&self.run.state, envelope.to));
        }
        sleeps
    }

    fn step(&mut self, node: NodeId) -> Result<(), Stop> {
        let step @ (key, moved) = self.run.evaluate(node)?;
        let faults =
            if self.bias.fault_odds > 0 { self.draw_faults(node, moved.sent) } else { Vec::new() };
        let first_step = self.run.steps - self.run.clock as usize;
        let is_repeated = self.run.taken.get(key) == Some(first_step);
        self.run.taken.put(key, first_step);
        self.repeats = if is_repeated { self.repeats + 1 } else { 0 };
        self.shown[node] = Some([moved.snapshot, moved.recorded]);
        self.wake(node);
        self.run.complete(step, &faults)
    }

    fn draw_faults(&mut self, node: NodeId, sent: u32) -> Vec<Event> {
        let Bias { faults: left, fault_odds, .. } = &mut self.bias;
        let random = &mut *self.random;
        let mut faults = Vec::new();
        if !left.allow(node) {
            return faults;
        }
        let mut happens = |left: &mut u32| {
            let happens = *left > 0 && random.one_in(*fault_odds);
            *left -= u32::from(happens);
            happens.then(|| if random.one_in(2) { u32::MAX } else { random.next() as u32 })
        };
        if let Some(mask) = happens(&mut left.crashes) {
            return vec![Event::Crash { mask }];
        }
        if happens(&mut left.restarts).is_some() {
            faults.push(Event::Restart);
        }
        let mut previous = None;
        for (index, Addressed { to, .. }) in
            self.run.exposed(node, sent).filter(|&(_, Addressed { to, .. })| !self.run.crashed[to])
        {
            if previous.replace(to) == Some(to) {
                continue;
            }
            let is_alone = self.run.sent(sent).get(index + 1).is_none_or(|next| next.to != to);
            let widen = |mask| if is_alone { u32::MAX } else { mask };
            if left.can_lose(node, to)
                && let Some(mask) = happens(&mut left.omissions).map(widen)
            {
                faults.push(Event::Omission { to, mask });
            } else if let Some(mask) = happens(&mut left.duplications).map(widen) {
                faults.push(Event::Duplication { to, mask });
            }
        }
        faults
    }
}
