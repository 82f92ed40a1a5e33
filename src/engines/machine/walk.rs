//! The random walk, which chooses the steps and faults of a run.
//!
//! An *action* is an idle step, an input or the delivery of a message. It is chosen with a
//! probability that is proportional to its *weight*, which halves with each unit of delay that the
//! [bias](crate::bias) of the run gives it.
//!
//! Two heuristics keep the walk from wasting its steps. It *defers* actions without effect, such as
//! a timer that only sets itself again, until their node changes. And while it only repeats local
//! steps, as heartbeats do, whatever these steps send gets an additional delay, so that the slow
//! messages get their turn.

use crate::bias::{Bias, DelaySource};
use crate::log::{Event, SentMask};
use crate::messages::{Envelope, addressed};
use crate::random::SplitMix64;
use crate::steps::{EvaluatedStep, Machine};
use dedalus::program::NodeId;
use network::ALL_COPIES;
use search::system::TransitionError;
use stepper::system::asynchronous::local;
use stepper::system::local::LocalTransition;
use stepper::system::network::AddressedFact;

/// The binary logarithm of the weight of an action without delay.
const MAX_LOG_WEIGHT: u32 = 50;

/// The binary logarithm of the least weight that delays can lead to.
const MIN_LOG_WEIGHT: u32 = 8;

/// The weight of a message that is held back, so that the one message on which the run focuses
/// arrives first or last.
const HELD_BACK_WEIGHT: u64 = 1;

/// The additional delay of a message that is picked as a straggler.
const STRAGGLER_DELAY: u32 = 12;

/// A walk ends after this many consecutive steps for each node that only repeat earlier ones.
const MAX_REPEATS_PER_NODE: u32 = 4;

/// Takes random steps until nothing new happens, or the run has the length that its bias allows.
/// Calls `visit` after each step, with its node.
pub(crate) fn take_random_steps(
    run: &mut Machine<'_>,
    visit: &mut dyn FnMut(&mut Machine<'_>, NodeId),
    random: &mut SplitMix64,
    bias: Bias,
) -> Result<(), TransitionError> {
    let nodes = vec![NodeActions::default(); run.node_count() as usize];
    let max_repeats = MAX_REPEATS_PER_NODE * run.node_count();
    let mut walk =
        RandomWalk { run, visit, random, bias, nodes, repeats: 0, cumulative_weights: Vec::new() };
    for node in walk.run.node_ids() {
        walk.reset_weights(node);
    }

    while walk.run.clock < walk.bias.max_steps && walk.repeats < max_repeats {
        match walk.choose_action() {
            Some(Action::Idle(node)) => walk.try_idle_step(node)?,
            Some(Action::Input(node)) => walk.try_input(node)?,
            Some(Action::Deliver { envelope }) => walk.try_delivery(envelope)?,
            None => break,
        }
    }
    Ok(())
}

/// What it does to deliver a single message in some local state.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DeliveryEffect {
    /// Whether the step has the same result as the idle step, apart from sending this message.
    is_no_op: bool,
    /// Whether the step sends the message again, as a periodic timer does.
    is_resent: bool,
}

enum Action {
    Idle(NodeId),
    Input(NodeId),
    /// Deliver from the envelope with this index.
    Deliver {
        envelope: usize,
    },
}

/// What observer rules and history rules read of a step.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Observable {
    snapshot: u32,
    recorded: u32,
}

impl From<LocalTransition> for Observable {
    fn from(result: LocalTransition) -> Self {
        Observable { snapshot: result.snapshot, recorded: result.recorded }
    }
}

/// The two actions of a node that need no message. A weight of 0 defers one until the node steps.
#[derive(Clone, Copy, Default)]
struct NodeActions {
    idle_weight: u64,
    input_weight: u64,
    /// What was observable of the node's latest step in this walk, which an idle step may change.
    last_observable: Option<Observable>,
}

struct RandomWalk<'w, 'p> {
    run: &'w mut Machine<'p>,
    visit: &'w mut dyn FnMut(&mut Machine<'_>, NodeId),
    random: &'w mut SplitMix64,
    bias: Bias,
    nodes: Vec<NodeActions>,
    /// How many of the latest steps in a row have repeated earlier local steps of the walk.
    repeats: u32,
    /// Working memory for [`Self::choose_action`].
    cumulative_weights: Vec<u64>,
}

impl RandomWalk<'_, '_> {
    /// Draws an action by its weight. Returns `None` if all are impossible or deferred.
    fn choose_action(&mut self) -> Option<Action> {
        // The list has the idle step and the input of each node, and then the envelopes.
        let mut total = 0;
        self.cumulative_weights.clear();
        for (node, actions) in NodeId::enumerate(&self.nodes) {
            let may_step = self.may_step(node);
            for weight in [actions.idle_weight, actions.input_weight] {
                if may_step {
                    total += weight;
                }
                self.cumulative_weights.push(total);
            }
        }

        let first_delivery = self.cumulative_weights.len();
        for index in 0..self.run.envelopes().len() {
            total += self.delivery_weight(index);
            self.cumulative_weights.push(total);
        }
        self.run.scheduling_work += 1 + self.cumulative_weights.len() / 12;

        let drawn = self.random.below(total);
        let chosen = self.cumulative_weights.iter().position(|&sum| sum > drawn)?;
        if chosen >= first_delivery {
            return Some(Action::Deliver { envelope: chosen - first_delivery });
        }
        let node = NodeId::new(chosen / 2);
        Some(if chosen % 2 == 0 { Action::Idle(node) } else { Action::Input(node) })
    }

    fn may_step(&self, node: NodeId) -> bool {
        self.run.may_step(node) && !self.bias.is_paused(node)
    }

    /// Converts a delay to a weight. Each repeated step counts as a further unit of delay.
    fn weight(&self, delay: u32) -> u64 {
        let log_weight = MAX_LOG_WEIGHT.saturating_sub(delay + self.repeats).max(MIN_LOG_WEIGHT);
        1 << log_weight
    }

    /// Gives new weights to the idle step and the inputs of a node, even if they were deferred.
    fn reset_weights(&mut self, node: NodeId) {
        let idle_delay = self.bias.delay(DelaySource::IdleSteps(node));
        self.nodes[node].idle_weight = self.weight(idle_delay);

        if !self.run.system.program.environment.inputs.is_empty() {
            let input_delay = self.bias.delay(DelaySource::Inputs(node)) + self.bias.timer_delay;
            self.nodes[node].input_weight = self.weight(input_delay);
        }
    }

    /// Returns the weight of an envelope, or 0 if it cannot arrive now or is deferred.
    fn delivery_weight(&mut self, index: usize) -> u64 {
        let envelope = &self.run.envelopes()[index];
        let Envelope { to, message, note, .. } = *envelope;
        let local = local(&self.run.state, to);
        if envelope.is_blocked() || note.deferred_in == Some(local) || !self.may_step(to) {
            return 0;
        }

        if let Some(effect) = self.run.delivery_effects.get((to, local, message))
            && self.should_defer(index, effect)
        {
            self.run.network.note_mut(index).deferred_in = Some(local);
            return 0;
        }

        let weight = note.weight.unwrap_or_else(|| self.draw_weight(index));
        self.run.network.note_mut(index).weight = Some(weight);
        weight
    }

    /// Draws the weight that an envelope keeps for as long as it is in flight.
    fn draw_weight(&mut self, index: usize) -> u64 {
        let envelope = &self.run.envelopes()[index];
        if let Some(focus) = self.bias.focus {
            let is_held_back = focus.holds_back(addressed(envelope));
            return if is_held_back { HELD_BACK_WEIGHT } else { self.weight(0) };
        }

        let Envelope { from, to, message, .. } = *envelope;
        let relation = self.run.fact(message).relation;
        let mut delay = self.bias.delay(DelaySource::Relation(relation));
        if from == to {
            delay += self.bias.timer_delay;
        } else {
            delay += self.bias.delay(DelaySource::Link { from, to });
            if self.random.one_in(self.bias.straggler_odds) {
                delay += STRAGGLER_DELAY;
            }
        }
        self.weight(delay)
    }

    /// Takes an idle step, or defers it if it would have no effect.
    fn try_idle_step(&mut self, node: NodeId) -> Result<(), TransitionError> {
        let idle = self.run.preview_idle(node)?;
        let is_observable = self.nodes[node].last_observable != Some(Observable::from(idle.result))
            || self.is_new_violation(idle);
        // With `drift`, even a step that changes nothing lets the other nodes advance.
        let has_drift = self.run.system.program.delivery.drift.is_some();

        let is_wanted = is_observable || has_drift || self.bias.idles_in_place;
        if !is_wanted && self.run.idles_in_place(node)? {
            self.nodes[node].idle_weight = 0;
            return Ok(());
        }
        self.take_step(node)
    }

    /// Takes a step with a random input, or defers the inputs of the node if none is offered.
    fn try_input(&mut self, node: NodeId) -> Result<(), TransitionError> {
        let mut offers = self.run.offers(node)?;
        if self.bias.inputs_left == Some(0) {
            offers.retain(|&offer| self.run.limited_rule(offer).is_none());
        }
        if offers.is_empty() {
            self.nodes[node].input_weight = 0;
            return Ok(());
        }

        let offer = self.random.pick(&offers);
        if let Some(left) = &mut self.bias.inputs_left
            && self.run.limited_rule(offer).is_some()
        {
            *left -= 1;
        }
        self.run.accept(offer);
        self.take_step(node)
    }

    /// Delivers a copy from an envelope, perhaps in a batch, or defers it if it would have no
    /// effect.
    ///
    /// If the addressee has yet to recover from a restart, it takes that step instead. Otherwise a
    /// bias against its idle steps would hold up all its messages.
    fn try_delivery(&mut self, index: usize) -> Result<(), TransitionError> {
        let message = addressed(&self.run.envelopes()[index]);
        let node = message.to;
        if self.run.is_recovering(node) {
            return self.take_step(node);
        }

        let allows_batches = !self.run.system.program.is_serial(node);
        if allows_batches && self.random.one_in(self.bias.batch_odds) {
            self.run.receive(index, 1);
            self.extend_batch(node);
            return self.take_step(node);
        }

        // If the effect is cached, `delivery_weight` has already decided not to defer the message.
        let key = (node, local(&self.run.state, node), message.fact);
        let is_cached = self.run.delivery_effects.get(key).is_some();
        if !is_cached
            && let Some(effect) = self.learn_effect(message)?
            && self.should_defer(index, effect)
        {
            self.run.network.note_mut(index).deferred_in = Some(local(&self.run.state, node));
            return Ok(());
        }
        self.run.receive(index, 1);
        self.take_step(node)
    }

    /// Adds further messages to the inbox of a node: all, about half, or a few of them.
    fn extend_batch(&mut self, node: NodeId) {
        let odds_for_few = 1 + self.run.envelopes().len() as u32 / 2;
        let odds = self.random.pick(&[1, 2, odds_for_few]);

        let mut index = 0;
        while let Some(envelope) = self.run.envelopes().get(index) {
            let is_deliverable = envelope.to == node && !envelope.is_blocked();
            if is_deliverable && self.random.one_in(odds) {
                // This removes the envelope, so `index` then refers to the next one.
                self.run.receive(index, ALL_COPIES);
            } else {
                index += 1;
            }
        }
    }

    /// Whether a step violates an invariant, and no run has taken it yet.
    fn is_new_violation(&self, step: EvaluatedStep) -> bool {
        step.result.violates_invariant && !self.run.violating_steps.contains_key(&step.key)
    }

    /// Evaluates and caches what it does to deliver a chosen message now.
    ///
    /// Returns `None` if that fails or causes a new violation, so that it must not be deferred.
    fn learn_effect(
        &mut self,
        message: AddressedFact,
    ) -> Result<Option<DeliveryEffect>, TransitionError> {
        let AddressedFact { to, fact } = message;
        let key = (to, local(&self.run.state, to), fact);
        let Ok(delivery) = self.run.preview(to, Some(fact)) else { return Ok(None) };
        let idle = self.run.preview_idle(to)?;
        if self.is_new_violation(delivery) {
            return Ok(None);
        }

        let other_messages = |step: EvaluatedStep| {
            self.run.sent(step.result.sent).iter().filter(|&&sent| sent != message)
        };
        let is_no_op = delivery.result.next == idle.result.next
            && Observable::from(delivery.result) == Observable::from(idle.result)
            && other_messages(delivery).eq(other_messages(idle));
        let is_resent = self.run.sent(delivery.result.sent).contains(&message);

        let effect = DeliveryEffect { is_no_op, is_resent };
        self.run.delivery_effects.put(key, effect);
        Ok(Some(effect))
    }

    /// Whether an envelope should stay in flight until the local state of its addressee changes.
    fn should_defer(&self, index: usize, effect: DeliveryEffect) -> bool {
        let envelope = &self.run.envelopes()[index];
        let relation = self.run.fact(envelope.message).relation;
        if !effect.is_no_op || self.run.system.program.has_precedence(relation) {
            return false;
        }
        if envelope.ordered_sender().is_none() {
            return effect.is_resent || self.bias.defers_no_ops;
        }

        // On an ordered channel, we defer a message only if no other waits behind it.
        effect.is_resent && !self.run.envelopes().iter().any(|other| envelope.is_ahead_of(other))
    }

    /// Takes a step of a node with what is in the inbox, and with random faults.
    fn take_step(&mut self, node: NodeId) -> Result<(), TransitionError> {
        let step = self.run.evaluate(node)?;
        let faults = self.draw_faults(node, step.result.sent);

        let run_id = self.run.id();
        let is_repeated = self.run.last_taken_in.get(step.key) == Some(run_id);
        self.run.last_taken_in.put(step.key, run_id);
        self.repeats = if is_repeated { self.repeats + 1 } else { 0 };

        self.nodes[node].last_observable = Some(Observable::from(step.result));
        self.reset_weights(node);
        self.run.commit(step, &faults)?;
        (self.visit)(self.run, node);
        Ok(())
    }

    /// Draws the faults of a step that sends these facts, and deducts them from those that are
    /// left.
    fn draw_faults(&mut self, node: NodeId, sent: u32) -> Vec<Event> {
        let odds = self.bias.fault_odds;
        let limits = &mut self.bias.faults_left;
        if odds == 0 || !limits.allow_at(node) {
            return Vec::new();
        }

        // A step with a crash has no other fault.
        if let Some(mask) = draw_fault(self.random, odds, &mut limits.crashes) {
            // Any other part could leave a gap in a connection.
            let has_connections = self.run.system.program.connections().is_some();
            let mask = if has_connections && mask != SentMask::ALL { SentMask(0) } else { mask };
            return vec![Event::Crash { mask }];
        }

        let mut faults = Vec::new();
        if draw_fault(self.random, odds, &mut limits.restarts).is_some() {
            faults.push(Event::Restart);
        }

        for messages in self.run.sent(sent).chunk_by(|left, right| left.to == right.to) {
            let to = messages[0].to;
            if to == node || self.run.network.has_crashed(to) {
                continue;
            }
            // A random mask would miss a single message half of the time, and waste the fault.
            let widen = |mask| if messages.len() == 1 { SentMask::ALL } else { mask };
            if limits.can_lose(node, to)
                && let Some(mask) = draw_fault(self.random, odds, &mut limits.omissions)
            {
                faults.push(Event::Omission { to, mask: widen(mask) });
            } else if let Some(mask) = draw_fault(self.random, odds, &mut limits.duplications) {
                faults.push(Event::Duplication { to, mask: widen(mask) });
            }
        }
        faults
    }
}

/// Decides whether one of the `remaining` faults of some kind happens. If so, uses it up and
/// returns the messages that it affects.
fn draw_fault(random: &mut SplitMix64, odds: u32, remaining: &mut u32) -> Option<SentMask> {
    if *remaining == 0 || !random.one_in(odds) {
        return None;
    }
    *remaining -= 1;
    Some(if random.one_in(2) { SentMask::ALL } else { SentMask(random.next_u64() as u32) })
}
