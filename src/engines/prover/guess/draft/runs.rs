//! The steps and the fair runs from any [state](super::worlds).
//!
//! These follow the [transition system](crate::system) rather than one instance: an event can come
//! at any time, and neither inputs nor faults have a limit.

use super::worlds::{FactId, Item, Place, State, Worlds};
use dedalus::program::{Feature, NodeId};
use itertools::Itertools as _;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;

/// A run ends after this many steps, or when a state has this many items.
const MAX_STEPS: usize = 200;
const MAX_ITEMS: usize = 64;

/// A message is not sent while this many copies of it are in flight.
const MAX_COPIES: usize = 2;

/// Each run draws how fast each node and each relation is, so that some things lag far behind.
const SPEEDS: [u32; 5] = [1, 8, 8, 8, 30];

#[derive(Clone)]
pub(super) enum Action {
    /// A node receives these messages and timers, which may be none.
    Receive(NodeId, Vec<Item>),
    /// A node takes the offer of a `may` or `must` rule.
    Take(NodeId, FactId),
    /// The next step of a node gets this event.
    Start(Item),
    /// A message arrives, and stays in flight.
    Duplicate(Item),
    Lose(Item),
    /// A node takes an idle step, and then restarts.
    Restart(NodeId),
}

/// A node, with what arrives there first, if anything.
type Trigger = (NodeId, Option<FactId>);

impl Action {
    fn trigger(&self) -> Trigger {
        match *self {
            Action::Receive(node, ref batch) => (node, batch.first().map(|item| item.fact)),
            Action::Take(node, offer) => (node, Some(offer)),
            Action::Start(item) | Action::Duplicate(item) | Action::Lose(item) => {
                (item.node, Some(item.fact))
            }
            Action::Restart(node) => (node, None),
        }
    }
}

impl Item {
    pub(super) fn is_in_flight(&self) -> bool {
        matches!(self.place, Place::Timer | Place::Message { .. })
    }
}

impl State {
    /// Sorts the items, and numbers the stamps 2, 4, 6, …, which leaves room between them.
    pub(super) fn normalize(&mut self) {
        let sending = |item: &Item| match item.place {
            Place::Message { from, stamp } => Some((stamp, from)),
            _ => None,
        };
        let steps = Vec::from_iter(self.items.iter().filter_map(sending).sorted_unstable().dedup());
        for item in &mut self.items {
            if let Place::Message { from, stamp } = &mut item.place {
                *stamp = 2 * steps.partition_point(|&step| step <= (*stamp, *from)) as u32;
            }
        }
        self.items.sort_unstable();
        self.items.dedup();
    }
}

impl Worlds<'_> {
    /// Returns the actions that a state allows. Of the many batches, it has a few random ones.
    pub(super) fn actions(&mut self, state: &State, random: &mut ChaCha8Rng) -> Vec<Action> {
        let instance = self.worlds[state.world].instance.clone();
        let program = &instance.program;
        let can_fail = |node| program.faults.nodes.as_ref().is_none_or(|it| it.contains(&node));
        let recovers = |node| state.booting.contains(&node) && program.is_serial(node);

        let mut actions = Vec::new();
        for node in program.node_ids() {
            let Some(idle) = self.step(state, node, &[]) else { continue };
            let mut is_busy =
                state.booting.contains(&node) || !state.at(node, Place::Kept).eq(idle.next.clone());
            for &(_, fact) in &idle.sent {
                match program.input_rule(self.facts[fact].relation) {
                    Some(rule) if recovers(node) || program.input_limit(rule) == Some(0) => {}
                    Some(_) => actions.push(Action::Take(node, fact)),
                    None => is_busy = true,
                }
            }
            actions.extend(is_busy.then_some(Action::Receive(node, Vec::new())));
            if program.faults.restarts > 0 && can_fail(node) {
                actions.push(Action::Restart(node));
            }
        }

        for &item in &state.items {
            actions.extend((item.place == Place::Pending).then_some(Action::Start(item)));
            let is_lossy = matches!(item.place, Place::Message { from, .. }
                if from != item.node && can_fail(from));
            if is_lossy && self.context.program.has(Feature::Omissions) {
                actions.push(Action::Lose(item));
            }
            if !item.is_in_flight() || recovers(item.node) || !self.is_next(state, item, &[]) {
                continue;
            }
            if is_lossy && self.context.program.has(Feature::Duplications) {
                actions.push(Action::Duplicate(item));
            }

            let mut batch = vec![item];
            if !program.is_serial(item.node) && random.random() {
                for &other in state.items.iter().filter(|it| it.node == item.node && **it != item) {
                    if other.is_in_flight() && random.random() && self.is_next(state, other, &batch)
                    {
                        batch.push(other);
                    }
                }
            }
            actions.push(Action::Receive(item.node, batch));
        }
        actions
    }

    /// Whether all messages that are ahead of one on its channel are in a batch.
    fn is_next(&self, state: &State, item: Item, batch: &[Item]) -> bool {
        let Place::Message { from, stamp } = item.place else { return true };
        let channel = |it: &Item| self.context.program.only_channel(self.facts[it.fact].relation);
        let is_ahead = |other: &Item| {
            matches!(other.place, Place::Message { from: sender, stamp: other_stamp }
                if (sender, other.node) == (from, item.node) && other_stamp < stamp)
                && channel(other) == channel(&item)
        };
        channel(&item).is_none() || state.items.iter().all(|it| !is_ahead(it) || batch.contains(it))
    }

    /// Returns the state after an action, unless a rule fails.
    pub(super) fn apply(&mut self, state: &State, action: &Action) -> Option<State> {
        let mut next = state.clone();
        let (node, first) = action.trigger();
        let mut arrivals = Vec::from_iter(first);
        match action {
            Action::Start(item) | Action::Lose(item) => {
                next.items.retain(|other| other != item);
                let started = Item { place: Place::Kept, ..*item };
                next.items.extend((item.place == Place::Pending).then_some(started));
                next.normalize();
                return Some(next);
            }
            Action::Receive(_, batch) => {
                next.items.retain(|item| !batch.contains(item));
                arrivals = batch.iter().map(|item| item.fact).sorted_unstable().dedup().collect();
            }
            Action::Take(..) | Action::Duplicate(_) | Action::Restart(_) => {}
        }

        let effects = self.step(state, node, &arrivals)?;
        next.items.retain(|item| (item.node, item.place) != (node, Place::Kept));
        next.items.extend(effects.next.iter().map(|&fact| Item { node, place: Place::Kept, fact }));
        let happened = effects.derived.iter().filter(|&&fact| self.is_remembered(fact));
        next.items.extend(happened.map(|&fact| Item { node, place: Place::Happened, fact }));
        self.send(&mut next, node, &effects.sent);

        next.booting.remove(&node);
        if let Action::Restart(_) = action {
            let program = self.program(state);
            next.items.retain(|item| {
                let is_stored =
                    item.node == node && matches!(item.place, Place::Kept | Place::Timer);
                !is_stored || program.is_durable(self.facts[item.fact].relation)
            });
            next.booting.extend(program.has_boot_step(node).then_some(node));
        }
        next.normalize();
        Some(next)
    }

    /// Applies what the `@async` rules of a node have derived.
    fn send(&self, state: &mut State, from: NodeId, sent: &[(NodeId, FactId)]) {
        let program = self.context.program;
        for &(node, fact) in sent {
            let relation = self.facts[fact].relation;
            let is_copy = |it: &&Item| {
                (it.node, it.fact) == (node, fact)
                    && matches!(it.place, Place::Message { from: sender, .. } if sender == from)
            };
            if program.is_timer(relation) {
                state.items.push(Item { node, place: Place::Timer, fact });
            } else if program.is_message(relation)
                && state.items.iter().filter(is_copy).count() < MAX_COPIES
            {
                let place = Place::Message { from, stamp: u32::MAX };
                state.items.push(Item { node, place, fact });
            }
        }
        state.items.retain(|timer| {
            let cancels = |&(_, it): &_| program.cancels(&self.facts[it], &self.facts[timer.fact]);
            (timer.node, timer.place) != (from, Place::Timer) || !sent.iter().any(cancels)
        });
    }

    /// Whether a fair run cannot ignore an action forever.
    fn is_fair(&self, action: &Action) -> bool {
        match *action {
            Action::Receive(..) | Action::Start(_) => true,
            Action::Take(_, offer) => {
                self.context.program.is_obligation(self.facts[offer].relation)
            }
            Action::Duplicate(_) | Action::Lose(_) | Action::Restart(_) => false,
        }
    }
}

/// How a step of a run has ended.
#[derive(PartialEq, Eq)]
pub(super) enum Progress {
    Moved,
    /// No step that is sure to come changes what a node stores.
    AtRest,
    /// A rule has failed, or the run has reached a limit.
    Stopped,
}

/// A random fair run.
pub(super) struct Run {
    pub state: State,
    steps: usize,
    /// Only this many steps may have faults and optional inputs.
    free_steps: usize,
    /// What has arrived since a node has last changed its state.
    idle: Vec<Trigger>,
    node_speeds: Vec<u32>,
    relation_speeds: Vec<u32>,
}

impl Run {
    pub(super) fn new(
        worlds: &Worlds<'_>,
        state: State,
        free_steps: usize,
        random: &mut ChaCha8Rng,
    ) -> Run {
        let program = worlds.program(&state);
        let mut speeds =
            |count| (0..count).map(|_| SPEEDS[random.random_range(..SPEEDS.len())]).collect();
        let (node_speeds, relation_speeds) =
            (speeds(program.nodes.len()), speeds(program.relations.len()));
        Run { state, steps: 0, free_steps, idle: Vec::new(), node_speeds, relation_speeds }
    }

    pub(super) fn advance(&mut self, worlds: &mut Worlds<'_>, random: &mut ChaCha8Rng) -> Progress {
        let mut actions = worlds.actions(&self.state, random);
        let is_new = |trigger| !self.idle.contains(&trigger);
        let has_work = actions.iter().any(|it| worlds.is_fair(it) && is_new(it.trigger()))
            || self
                .state
                .items
                .iter()
                .any(|it| it.is_in_flight() && is_new((it.node, Some(it.fact))));
        if self.steps >= self.free_steps {
            actions.retain(|action| worlds.is_fair(action));
        }
        if !has_work && (actions.iter().all(|it| worlds.is_fair(it)) || random.random_ratio(1, 4)) {
            return Progress::AtRest;
        }

        let Ok(action) = actions.choose_weighted(random, |it| self.weight(worlds, it)) else {
            return Progress::Stopped;
        };
        self.steps += 1;
        let next = worlds.apply(&self.state, action);
        let Some(next) = next.filter(|it| it.items.len() <= MAX_ITEMS && self.steps <= MAX_STEPS)
        else {
            return Progress::Stopped;
        };

        let is_stored = |item: &&Item| !item.is_in_flight();
        let is_same =
            next.items.iter().filter(is_stored).eq(self.state.items.iter().filter(is_stored));
        match action {
            _ if !is_same || !worlds.is_fair(action) || next.booting != self.state.booting => {
                self.idle.clear()
            }
            // One message of a batch may have masked another.
            Action::Receive(_, batch) if batch.len() > 1 => {}
            _ => self.idle.push(action.trigger()),
        }
        self.state = next;
        Progress::Moved
    }

    fn weight(&self, worlds: &Worlds<'_>, action: &Action) -> u32 {
        let trigger @ (node, fact) = action.trigger();
        let speed = match fact {
            _ if 2 * self.steps > MAX_STEPS => 64,
            Some(fact) => {
                self.node_speeds[node] * self.relation_speeds[worlds.facts[fact].relation]
            }
            None => self.node_speeds[node] * 8,
        };
        match (worlds.is_fair(action), self.idle.contains(&trigger)) {
            (true, false) => 2 * speed,
            (true, true) => 1 + speed / 2,
            (false, _) => 1 + speed / 8,
        }
    }
}
