//! Explores a program by brute force, as the semantics defines it (§2, §3), and as simply as
//! possible.
//!
//! A state contains what each node carries, the number of its next step while events are due, and a
//! multiset of messages in flight. Every choice of every state is taken, and the reference
//! evaluator evaluates every local step anew. Nothing is shared with the library's transition
//! system, buffers, search or component analysis.
//!
//! **Limits.** Copies are counted exactly up to a limit C. If more copies are sent, the system is
//! infinite or large. Then it is explored in two ways:
//!
//! - *Cut* leaves out the transitions that would create more than C copies. So each of its runs is
//!   a run of the program.
//! - *Saturate* writes ω for more than C copies. A delivery of some of ω copies leaves ω or any
//!   number up to C. So each run of the program is one of its runs.
//!
//! **Ordered channels.** Messages in flight are a sequence of sets for each sender and addressee,
//! and C limits the number of sets. Such a system is only ever cut. The saturated system without
//! order has all its runs, too.

mod judge;

use dedalus::program::{
    DeliveryOrder, Fact, LocatedFact, NodeId, Program, PropertyKind, RelationId, RelationKind, When,
};
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, StepResult};
use semantics::facts::FactSet;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Stands for more copies than the limit.
const OMEGA: u64 = u64::MAX;

/// What to do if a step sends more copies than the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Excess {
    /// Leave out the transition.
    StopReason,
    /// Set the count to ω.
    Saturate,
}

/// The limits of an exploration.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The maximum number of copies of a message, C.
    pub copies: u64,
    /// What to do with more copies.
    pub excess: Excess,
    /// The maximum number of transitions.
    pub transitions: usize,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct NodeState {
    carried: BTreeSet<Fact>,
    /// Steps taken, counted up to the last event of the node.
    steps: u64,
    buffer: Held,
    /// The facts that snapshots show and observers read, if a property is about observer relations.
    latest: Option<BTreeSet<Fact>>,
    /// Whether the next step is the first one after a restart.
    boots: bool,
    crashed: bool,
    /// The number of steps more than the slowest node that has not crashed. Counted only with
    /// `drift`.
    ahead: u32,
}

impl NodeState {
    /// Returns the state of a node before its first step.
    fn idle(program: &Program) -> Self {
        let buffer = match program.order {
            DeliveryOrder::Any => Held::Any(BTreeMap::new()),
            DeliveryOrder::Fifo => Held::Fifo(BTreeMap::new()),
            DeliveryOrder::Causal => panic!("only the oracle `mixed` knows causal delivery"),
        };
        NodeState {
            carried: BTreeSet::new(),
            steps: 0,
            buffer,
            latest: None,
            boots: false,
            crashed: false,
            ahead: 0,
        }
    }

    /// Returns the facts with which the next step of the node starts if it is idle.
    fn input(&self, program: &Program, node: NodeId) -> BTreeSet<Fact> {
        let mut input: BTreeSet<Fact> = due(program, node, self.steps + 1);
        input.extend(self.carried.iter().cloned());
        if self.boots {
            input.extend(boot_facts(program, node));
        }
        input
    }

    /// Returns what observers read in the next step of the node if it is idle, or `None` if that
    /// step fails.
    fn idle_facts(&self, program: &Program, node: NodeId) -> Option<BTreeSet<Fact>> {
        let step = Naive::new(program, 10_000).step(node, &self.input(program, node)).ok()?;
        Some(seen_by_observers(program, &step.derived))
    }

    /// Applies the result of a step to everything but the messages in flight.
    fn advance(
        &mut self,
        program: &Program,
        node: NodeId,
        step: &StepResult,
        restarts: bool,
        is_observed: bool,
    ) {
        let before = is_observed.then(|| self.idle_facts(program, node)).flatten();
        self.steps = (self.steps + 1).min(program.last_event(node));
        self.carried = step.next.clone();
        self.ahead += 1;
        self.boots =
            restarts && (program.is_serial(node) || boot_facts(program, node).next().is_some());
        if restarts {
            self.carried.retain(|fact| program.durable.contains(&fact.relation));
        }
        if is_observed {
            let during = seen_by_observers(program, &step.derived);
            let after = self.idle_facts(program, node);
            let show = |(before, after)| {
                let [before, during, after] = [before, during, after].map(FactSet::from);
                semantics::snapshot::shown(program, &before, &during, &after)
            };
            self.latest = if restarts { after } else { before.zip(after).map(show) };
        }
    }
}

/// For each channel to a node, the messages in flight on it.
type Channels = BTreeMap<Channel, Vec<BTreeSet<Fact>>>;

/// Messages that are ordered among themselves: a connection from a sender, or copies of a single
/// fact.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Channel {
    From(usize, u32),
    Alone(Fact),
}

/// The messages in flight to a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Held {
    /// A multiset.
    Any(BTreeMap<Fact, u64>),
    /// For each channel, a set for each step that sent messages on it, oldest first.
    Fifo(Channels),
}

/// A message or a channel. If it always has copies in flight, some of them must be delivered.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Waiting {
    Message(Fact),
    Channel(Channel),
}

impl Held {
    fn waiting(&self) -> BTreeSet<Waiting> {
        match self {
            Held::Any(buffer) => buffer.keys().cloned().map(Waiting::Message).collect(),
            Held::Fifo(channels) => channels.keys().cloned().map(Waiting::Channel).collect(),
        }
    }
}

/// The nodes, and the numbers of omissions, crashes, restarts and duplications that can still
/// happen.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    nodes: Vec<NodeState>,
    left: [u32; 4],
}

impl State {
    /// Counts the steps of each node from those of the slowest one that has not crashed.
    fn normalize_drift(&mut self, program: &Program) {
        let running = self.nodes.iter().filter(|node| !node.crashed).map(|node| node.ahead);
        let least = running.min().unwrap_or(0);
        for node in &mut self.nodes {
            let counts =
                program.delivery.drift.is_some() && program.nodes.len() > 1 && !node.crashed;
            node.ahead = if counts { node.ahead - least } else { 0 };
        }
    }
}

/// The faults of a step.
#[derive(Debug, Clone, Default)]
struct Faults {
    lost: BTreeSet<LocatedFact>,
    doubled: BTreeSet<LocatedFact>,
    restarts: bool,
    crashes: bool,
}

impl Faults {
    /// All faults that a step of `node` can have if it sends these messages.
    fn possible(
        program: &Program,
        node: NodeId,
        sent: &[&LocatedFact],
        left: [u32; 4],
    ) -> Vec<Faults> {
        let mut all = vec![Faults::default()];
        if !program.faults.allow_at(node) {
            return all;
        }
        let is_allowed =
            |faults: &Faults| faults.counts().iter().zip(left).all(|(&count, left)| count <= left);
        all.extend([
            Faults { restarts: true, ..Faults::default() },
            Faults { crashes: true, ..Faults::default() },
        ]);
        all.retain(is_allowed);
        for &message in sent.iter().filter(|message| message.node != node) {
            for faults in all.clone() {
                let (mut loses, mut doubles) = (faults.clone(), faults);
                loses.lost.insert(message.clone());
                doubles.doubled.insert(message.clone());
                all.push(loses);
                all.extend((!doubles.crashes).then_some(doubles));
            }
            all.retain(is_allowed);
        }
        all
    }

    /// The numbers of omissions, crashes, restarts and duplications. What a crash loses is no
    /// omission.
    fn counts(&self) -> [u32; 4] {
        let addressees = |messages: &BTreeSet<LocatedFact>| {
            messages.iter().map(|message| message.node).collect::<BTreeSet<_>>().len() as u32
        };
        let omissions = if self.crashes { 0 } else { addressees(&self.lost) };
        [omissions, u32::from(self.crashes), u32::from(self.restarts), addressees(&self.doubled)]
    }

    /// Returns the first copies of the messages to a node, and then the second copies.
    fn copies(&self, sent: &[&LocatedFact], to: NodeId) -> [BTreeSet<Fact>; 2] {
        let first =
            sent.iter().filter(|message| message.node == to && !self.lost.contains(message));
        let second = self.doubled.iter().filter(|message| message.node == to);
        [
            first.map(|message| message.fact.clone()).collect(),
            second.map(|message| message.fact.clone()).collect(),
        ]
    }
}

struct Transition {
    from: usize,
    to: usize,
    node: usize,
    served: BTreeSet<Waiting>,
    outputs: BTreeSet<Fact>,
}

/// A completely explored system.
pub struct Explored {
    states: Vec<State>,
    transitions: Vec<Transition>,
    nodes: usize,
    /// Whether a count exceeded the limit C.
    pub exceeded: bool,
    /// Indices of the violated properties.
    pub violated: BTreeSet<usize>,
}

/// The facts that become permanently true in fair runs of a system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ultimate {
    /// The facts that become permanently true in some fair run.
    pub possible: BTreeSet<LocatedFact>,
    /// The facts that are true in some step, but that are false infinitely often in some fair run.
    pub avoidable: BTreeSet<LocatedFact>,
}

impl Ultimate {
    /// The facts that become permanently true in all fair runs.
    pub fn certain(&self) -> BTreeSet<LocatedFact> {
        self.possible.difference(&self.avoidable).cloned().collect()
    }

    /// The facts that become permanently true in some fair runs but not in others.
    pub fn contested(&self) -> BTreeSet<LocatedFact> {
        self.possible.intersection(&self.avoidable).cloned().collect()
    }
}

/// Why the system could not be explored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refused {
    /// It has more transitions than the limit.
    TooLarge,
    /// A local step fails.
    Fault,
}

fn initial_state(program: &Program, observing: bool) -> State {
    let idle = NodeState::idle(program);
    let node = |node| NodeState {
        latest: idle.idle_facts(program, node).filter(|_| observing),
        ..idle.clone()
    };
    let limits = &program.faults;
    let left = [limits.omissions, limits.crashes, limits.restarts, limits.duplications];
    State { nodes: program.node_ids().map(node).collect(), left }
}

/// Explores the system of a program.
pub fn explore(program: &Program, limits: Limits) -> Result<Explored, Refused> {
    let observing = program.properties.iter().any(|property| program.is_global(property));
    let idle = NodeState::idle(program);
    let initial = initial_state(program, observing);
    let mut explored = Explored {
        states: vec![initial.clone()],
        transitions: Vec::new(),
        nodes: program.nodes.len(),
        exceeded: false,
        violated: violated(program, &BTreeSet::new(), &initial),
    };
    let mut numbers = BTreeMap::from([(initial, 0)]);
    let mut open = VecDeque::from([0]);
    while let Some(from) = open.pop_front() {
        let state = explored.states[from].clone();
        for node in program.node_ids() {
            let before = &state.nodes[node.0 as usize];
            if before.crashed || program.delivery.drift.is_some_and(|drift| before.ahead >= drift) {
                continue;
            }
            for delivery in deliveries(&before.buffer, limits.copies) {
                // A serial node recovers from a restart in a step of its own.
                let most = if before.boots { 0 } else { 1 };
                if delivery.copies > most && program.is_serial(node) {
                    continue;
                }
                let mut input = before.input(program, node);
                input.extend(delivery.delivered.iter().cloned());
                let step =
                    Naive::new(program, 10_000).step(node, &input).map_err(|_| Refused::Fault)?;
                let is_live =
                    |message: &&LocatedFact| !state.nodes[message.node.0 as usize].crashed;
                let sent: Vec<&LocatedFact> = step.sent.iter().filter(is_live).collect();
                for faults in Faults::possible(program, node, &sent, state.left) {
                    let mut next = state.clone();
                    for (left, count) in next.left.iter_mut().zip(faults.counts()) {
                        *left -= count;
                    }
                    let here = &mut next.nodes[node.0 as usize];
                    here.advance(program, node, &step, faults.restarts, observing);
                    here.buffer = delivery.left.clone();
                    let mut fits = true;
                    for to in program.node_ids().filter(|&to| to != node || !faults.crashes) {
                        for facts in faults.copies(&sent, to) {
                            let held = &mut next.nodes[to.0 as usize].buffer;
                            let exceeded =
                                send(program, held, node.0 as usize, facts, limits.copies);
                            explored.exceeded |= exceeded;
                            fits &= !exceeded || limits.excess == Excess::Saturate;
                        }
                    }
                    if !fits {
                        continue;
                    }
                    if faults.crashes {
                        let latest = next.nodes[node.0 as usize].latest.take();
                        next.nodes[node.0 as usize] =
                            NodeState { latest, crashed: true, ..idle.clone() };
                    }
                    next.normalize_drift(program);
                    explored.violated.extend(violated(program, &step.derived, &next));
                    let to = *numbers.entry(next).or_insert_with_key(|next| {
                        explored.states.push(next.clone());
                        open.push_back(explored.states.len() - 1);
                        explored.states.len() - 1
                    });
                    let is_output = |fact: &&Fact| program.outputs.contains(&fact.relation);
                    let outputs = step.derived.iter().filter(is_output).cloned().collect();
                    let (node, served) = (node.0 as usize, delivery.served.clone());
                    explored.transitions.push(Transition { from, to, node, served, outputs });
                    if explored.transitions.len() > limits.transitions {
                        return Err(Refused::TooLarge);
                    }
                }
            }
        }
    }
    let eventual = explored.eventually_violated(program);
    explored.violated.extend(eventual);
    Ok(explored)
}

/// Returns the static facts, and the events of this step.
fn due(program: &Program, node: NodeId, step: u64) -> BTreeSet<Fact> {
    let given = program.facts.iter().filter(|given| given.node == node);
    given
        .filter(|given| matches!(given.when, When::Always) || given.when == When::Step(step))
        .map(|given| given.fact.clone())
        .collect()
}

/// Returns the `@1` facts of derived relations that are not durable.
fn boot_facts(program: &Program, node: NodeId) -> impl Iterator<Item = Fact> + '_ {
    let first =
        program.facts.iter().filter(move |given| given.node == node && given.when == When::Step(1));
    let boots = |fact: &Fact| {
        program.relation(fact.relation).kind == RelationKind::Idb
            && !program.durable.contains(&fact.relation)
    };
    first.map(|given| given.fact.clone()).filter(boots)
}

/// Adds the copies that a step sends. Returns whether a count exceeded the limit. Channels are not
/// saturated.
fn send(
    program: &Program,
    held: &mut Held,
    sender: usize,
    facts: BTreeSet<Fact>,
    most: u64,
) -> bool {
    let mut exceeded = false;
    match held {
        Held::Any(buffer) => {
            for fact in facts {
                let copies = buffer.entry(fact).or_insert(0);
                if *copies == OMEGA {
                } else if *copies < most {
                    *copies += 1;
                } else {
                    exceeded = true;
                    *copies = OMEGA;
                }
            }
        }
        Held::Fifo(channels) => {
            let mut by_channel: BTreeMap<Channel, BTreeSet<Fact>> = BTreeMap::new();
            for fact in facts {
                let connection = program.connection(fact.relation);
                let channel = connection
                    .map_or(Channel::Alone(fact.clone()), |number| Channel::From(sender, number));
                by_channel.entry(channel).or_default().insert(fact);
            }
            for (channel, facts) in by_channel {
                let sets = channels.entry(channel).or_default();
                sets.push(facts);
                exceeded |= sets.len() as u64 > most;
            }
        }
    }
    exceeded
}

/// A possible delivery: the set of delivered facts, the messages or channels that it serves, and
/// the messages that remain.
struct Delivery {
    delivered: BTreeSet<Fact>,
    /// The number of copies. Of ω copies, any number may be delivered, so this is the least
    /// possible number.
    copies: u64,
    served: BTreeSet<Waiting>,
    left: Held,
}

fn deliveries(held: &Held, most: u64) -> Vec<Delivery> {
    match held {
        Held::Any(buffer) => (multisets(buffer, most).into_iter())
            .map(|(delivered, left)| {
                let served = delivered.iter().cloned().map(Waiting::Message).collect();
                let taken = |fact: &Fact| {
                    let left = left.get(fact).copied().unwrap_or(0);
                    match buffer[fact] {
                        OMEGA if left == OMEGA => 1,
                        OMEGA => most + 1 - left,
                        before => before - left,
                    }
                };
                let copies = delivered.iter().map(taken).sum();
                Delivery { delivered, copies, served, left: Held::Any(left) }
            })
            .collect(),
        Held::Fifo(channels) => in_order(channels),
    }
}

/// Returns every choice of copies from each channel. No copy that was sent before a chosen one may
/// stay behind.
fn in_order(channels: &Channels) -> Vec<Delivery> {
    let mut ways: Vec<(BTreeSet<Fact>, BTreeSet<Waiting>, Channels)> =
        vec![(BTreeSet::new(), BTreeSet::new(), BTreeMap::new())];
    for (channel, sets) in channels {
        let copies: Vec<(usize, &Fact)> = sets
            .iter()
            .enumerate()
            .flat_map(|(at, set)| set.iter().map(move |fact| (at, fact)))
            .collect();
        assert!(copies.len() < 24, "too many copies in a channel to take every choice of them");
        // The copies before each copy, as bits of a choice.
        let before = |&(set, _): &(usize, &Fact)| {
            (1u32 << copies.partition_point(|&(other, _)| other < set)) - 1
        };
        let before: Vec<u32> = copies.iter().map(before).collect();
        let mut longer = Vec::new();
        for choice in 0..1u32 << copies.len() {
            let chosen = |at: usize| choice >> at & 1 > 0;
            if before.iter().enumerate().any(|(at, before)| chosen(at) && before & !choice != 0) {
                continue;
            }
            let mut left: Vec<BTreeSet<Fact>> = vec![BTreeSet::new(); sets.len()];
            for (_, &(set, fact)) in copies.iter().enumerate().filter(|&(at, _)| !chosen(at)) {
                left[set].insert(fact.clone());
            }
            left.retain(|set| !set.is_empty());
            for (delivered, served, rest) in &ways {
                let (mut delivered, mut served, mut rest) =
                    (delivered.clone(), served.clone(), rest.clone());
                delivered.extend(
                    (0..copies.len()).filter(|&at| chosen(at)).map(|at| copies[at].1.clone()),
                );
                if choice > 0 {
                    served.insert(Waiting::Channel(channel.clone()));
                }
                if !left.is_empty() {
                    rest.insert(channel.clone(), left.clone());
                }
                longer.push((delivered, served, rest));
            }
        }
        ways = longer;
    }
    let count =
        |channels: &Channels| channels.values().flatten().map(|set| set.len() as u64).sum::<u64>();
    let delivery = |(delivered, served, rest): (BTreeSet<Fact>, BTreeSet<Waiting>, Channels)| {
        let copies = count(channels) - count(&rest);
        Delivery { delivered, copies, served, left: Held::Fifo(rest) }
    };
    ways.into_iter().map(delivery).collect()
}

/// Returns each multiset that can be delivered, as a set, with the messages that remain.
fn multisets(
    buffer: &BTreeMap<Fact, u64>,
    most: u64,
) -> Vec<(BTreeSet<Fact>, BTreeMap<Fact, u64>)> {
    let mut ways = vec![(BTreeSet::new(), BTreeMap::new())];
    for (fact, &copies) in buffer {
        let remaining: Vec<(bool, u64)> = if copies == OMEGA {
            [(false, OMEGA), (true, OMEGA)]
                .into_iter()
                .chain((0..=most).map(|left| (true, left)))
                .collect()
        } else {
            (0..=copies).map(|left| (left < copies, left)).collect()
        };
        let mut longer = Vec::new();
        for (delivered, rest) in &ways {
            for &(some, left) in &remaining {
                let (mut delivered, mut rest): (BTreeSet<Fact>, BTreeMap<Fact, u64>) =
                    (delivered.clone(), rest.clone());
                if some {
                    delivered.insert(fact.clone());
                }
                if left > 0 {
                    rest.insert(fact.clone(), left);
                }
                longer.push((delivered, rest));
            }
        }
        ways = longer;
    }
    ways
}

fn seen_by_observers(program: &Program, derived: &BTreeSet<Fact>) -> BTreeSet<Fact> {
    let read = |fact: &&Fact| {
        let mut eventual = program.properties.iter().filter(|property| property.kind.is_eventual());
        eventual.any(|property| property.relation == fact.relation)
            || program.observers.iter().any(|rule| {
                rule.positive.iter().any(|atom| atom.relation == fact.relation)
                    || rule.negative.iter().any(|atom| atom.relation == fact.relation)
            })
    };
    derived.iter().filter(read).cloned().collect()
}

/// Returns the `never` properties that a step or the snapshot after it violates.
fn violated(program: &Program, derived: &BTreeSet<Fact>, after: &State) -> BTreeSet<usize> {
    let mut held: BTreeSet<_> = derived.iter().map(|fact| fact.relation).collect();
    held.extend(observed(program, after, |_| true).into_iter().flatten());
    let nevers =
        (0..).zip(&program.properties).filter(|(_, property)| property.kind == PropertyKind::Never);
    nevers
        .filter(|(_, property)| held.contains(&property.relation))
        .map(|(index, _)| index)
        .collect()
}

/// Returns the observer relations with a fact in the global snapshot of the nodes that are seen.
/// Returns `None` if some node shows nothing.
fn observed(
    program: &Program,
    state: &State,
    is_seen: fn(&NodeState) -> bool,
) -> Option<BTreeSet<RelationId>> {
    let snapshot: Vec<_> =
        state.nodes.iter().map(|node| node.latest.as_ref().filter(|_| is_seen(node))).collect();
    state.nodes.iter().all(|node| node.latest.is_some()).then(|| {
        let observed = Naive::new(program, 1_000_000)
            .observe(&snapshot)
            .expect("observer rules of generated programs cannot err");
        observed.into_iter().map(|fact| fact.relation).collect()
    })
}

/// Adds all meets of values of the same cell.
pub fn closed(program: &Program, facts: BTreeSet<LocatedFact>) -> BTreeSet<LocatedFact> {
    let mut cells: BTreeMap<(u32, u32, Vec<dedalus::program::Value>), BTreeSet<LocatedFact>> =
        BTreeMap::new();
    for located in facts {
        let merges = program.relation(located.fact.relation).lattice.is_some();
        let key = &located.fact.values[..located.fact.values.len() - usize::from(merges)];
        cells
            .entry((located.node.0, located.fact.relation.0, key.to_vec()))
            .or_default()
            .insert(located);
    }
    let mut all = BTreeSet::new();
    for (_, mut values) in cells {
        loop {
            let meet = |a: &LocatedFact, b: &LocatedFact| {
                let lattice = program.relation(a.fact.relation).outcome_lattice()?;
                let (value, cell) = a.fact.values.split_last()?;
                let value = lattice.meet(*value, *b.fact.values.last()?)?;
                let values = cell.iter().copied().chain([value]).collect();
                Some(LocatedFact { node: a.node, fact: Fact { relation: a.fact.relation, values } })
            };
            let more: Vec<LocatedFact> =
                values.iter().flat_map(|a| values.iter().filter_map(move |b| meet(a, b))).collect();
            let before = values.len();
            values.extend(more);
            if values.len() == before {
                break;
            }
        }
        all.extend(values);
    }
    all
}
