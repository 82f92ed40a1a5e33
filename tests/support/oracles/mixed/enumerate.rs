//! Enumerates all runs of a program by the definition (semantics §2 and §5), to check Watershed
//! against it.
//!
//! A program that sends again and again has infinitely many states. Its graph is *cut*: it lacks
//! the transitions that lead to many copies of a message. Each run of such a graph is still a run
//! of the program.

mod order;

use super::evaluate::{Facts, Instance, Local, of};
use super::program::{CRASHED, Fact, Faults, Node, Program, Property, RelationId, RuleKind};
use order::{Causality, StartedTimers};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::Hash;
use std::rc::Rc;

/// The maximum number of copies of a message in flight to one node, not counting those from
/// duplications.
const MAX_COPIES: usize = 2;

/// The maximum number of messages and timers that wait for one node.
const MAX_WAITING: usize = 7;

/// The addressee of messages. If they are ordered, also their sender and their connection.
type Channel = (Node, Option<(Node, usize)>);

/// The connection of the causal messages that are on no other. Fairness needs their senders.
const CAUSAL_CONNECTION: usize = usize::MAX;

/// A message or a timer that can arrive now, or a fact that a `must` rule offers.
pub type Waiting = (Channel, usize);

/// The messages in flight: for each channel, a sequence of sorted multisets. An unordered channel
/// has one multiset.
type InFlight = BTreeMap<Channel, Vec<Vec<usize>>>;

/// All reachable states and transitions.
#[derive(Default)]
pub struct Graph {
    pub states: Vec<Summary>,
    pub transitions: Vec<Transition>,
    /// The relations whose property some step or snapshot decides, with the number of steps of a
    /// shortest such run.
    pub witnessed: BTreeMap<RelationId, usize>,
    /// The facts behind the numbers in [`Summary::inputs`].
    pub inputs: BTreeMap<usize, Fact>,
    pub is_cut: bool,
}

/// What fairness, outcomes and `finally` need to know about a state.
pub struct Summary {
    pub waiting: Vec<Waiting>,
    pub timers: Vec<Waiting>,
    /// The first state that differs from this one only in its snapshot and its history.
    pub representative: usize,
    pub crashed: Vec<Node>,
    /// The faults that can still happen.
    pub left: Faults,
    pub inputs: [Vec<usize>; 3],
    /// The snapshot of the running nodes.
    pub seen: Option<Rc<Facts>>,
}

#[derive(Clone)]
pub struct Transition {
    pub from: usize,
    pub to: usize,
    pub node: Node,
    pub arrived: Rc<[Waiting]>,
    pub has_input: bool,
    /// Whether a timer fires although the system is not quiet.
    pub is_early: bool,
    /// The facts of outputs and `choice` relations in this step.
    pub outputs: Rc<Facts>,
}

impl Graph {
    /// Returns `None` if there are too many transitions or waiting messages.
    pub fn explore(instance: &Instance, max_transitions: usize) -> Option<Graph> {
        let mut enumeration = Enumeration {
            program: instance.program,
            instance,
            locals: Numbering::default(),
            messages: Numbering::default(),
            histories: Numbering::default(),
            states: Numbering::default(),
            representatives: HashMap::new(),
            steps: HashMap::new(),
            memories: HashMap::new(),
            snapshots: HashMap::new(),
            graph: Graph::default(),
        };
        enumeration.visit_all(max_transitions)?;

        let Enumeration { mut graph, messages, .. } = enumeration;
        let numbers = graph.states.iter().flat_map(|state| state.inputs.iter().flatten());
        graph.inputs = numbers.map(|&number| (number, messages.values[number].clone())).collect();
        Some(graph)
    }
}

/// Gives a number to each different value, so that states are small.
struct Numbering<T> {
    values: Vec<T>,
    numbers: HashMap<T, usize>,
}

impl<T> Default for Numbering<T> {
    fn default() -> Self {
        Self { values: Vec::new(), numbers: HashMap::new() }
    }
}

impl<T: Clone + Eq + Hash> Numbering<T> {
    fn number(&mut self, value: T) -> usize {
        *self.numbers.entry(value).or_insert_with_key(|value| {
            self.values.push(value.clone());
            self.values.len() - 1
        })
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct State {
    locals: [usize; 3],
    /// For each node, the number of steps more than the slowest running node. Only counted with
    /// `drift`.
    lead: [u8; 3],
    crashed: Vec<Node>,
    in_flight: InFlight,
    causality: Causality,
    started: StartedTimers,
    /// The faults that can still happen.
    left: Faults,
    history: usize,
    /// The sorted indices of the `may` rules with a limit, once for each time that the rule was
    /// applied.
    applied: Vec<usize>,
    /// The facts that each node has got from `may` rules, in order. Only recorded for confluence.
    inputs: [Vec<usize>; 3],
}

/// A local step, with numbers for its states and messages.
struct NumberedStep {
    number: usize,
    derived: Facts,
    outputs: Rc<Facts>,
    sent: Vec<usize>,
    offers: Vec<(usize, usize)>,
    witnessed: Vec<RelationId>,
    next: usize,
    restarted: usize,
}

/// What a node gets in a step, and the state without it.
struct Choice {
    arrived: Vec<Waiting>,
    input: Option<usize>,
    rest: State,
}

struct Enumeration<'p> {
    program: &'p Program,
    instance: &'p Instance<'p>,
    locals: Numbering<Local>,
    /// Messages, timers and inputs.
    messages: Numbering<Fact>,
    histories: Numbering<Facts>,
    states: Numbering<State>,
    representatives: HashMap<(State, Vec<Vec<usize>>), usize>,
    steps: HashMap<(usize, Vec<usize>), Rc<NumberedStep>>,
    /// The history after a step, by the step, the history before it and the crashed nodes.
    memories: HashMap<(usize, usize, Vec<Node>), usize>,
    snapshots: HashMap<(Vec<usize>, usize, Vec<Node>), Rc<Facts>>,
    graph: Graph,
}

impl Enumeration<'_> {
    /// Visits every reachable state, breadth first.
    fn visit_all(&mut self, max_transitions: usize) -> Option<()> {
        let program = self.program;
        let locals = [0, 1, 2].map(|node| self.locals.number(Local::initial(node)));
        let history = self.histories.number(Facts::new());
        self.states.number(State { locals, history, left: program.faults, ..State::default() });
        let mut depths = vec![0];
        while let Some(state) = self.states.values.get(self.graph.states.len()).cloned() {
            let from = self.graph.states.len();
            self.summarize(&state, depths[from]);
            let is_quiet = self.is_quiet(&state);
            let may_step =
                |node: &Node| program.drift.is_none_or(|drift| state.lead[*node] < drift);
            for node in running(program, &state).filter(may_step) {
                for Choice { arrived, input, rest } in self.choices(&state, node)? {
                    let received =
                        arrived.iter().map(|&(_, message)| message).chain(input).collect();
                    let step = self.step(state.locals[node], received);
                    step.witnessed
                        .iter()
                        .for_each(|&relation| self.witness(relation, depths[from] + 1));
                    let is_early =
                        !is_quiet && arrived.iter().any(|&(_, message)| self.is_timer(message));
                    let (arrived, has_input) = (Rc::from(arrived), input.is_some());
                    for mut next in self.successors(rest, node, &step) {
                        if has_too_many_copies(program, &next.in_flight) {
                            self.graph.is_cut = true;
                            continue;
                        }
                        next.causality.end_step(node, next.crashed.contains(&node));
                        self.update_started_timers(&mut next, &arrived);
                        next.history = self.remember(&step, &next);
                        let (to, arrived, outputs) =
                            (self.states.number(next), Rc::clone(&arrived), step.outputs.clone());
                        depths.resize(self.states.values.len(), depths[from] + 1);
                        self.graph.transitions.push(Transition {
                            from,
                            to,
                            node,
                            arrived,
                            has_input,
                            is_early,
                            outputs,
                        });
                    }
                }
            }
            if self.graph.transitions.len() > max_transitions {
                return None;
            }
        }
        Some(())
    }

    fn is_timer(&self, message: usize) -> bool {
        self.program.is_timer(self.messages.values[message].relation)
    }

    fn witness(&mut self, relation: RelationId, steps: usize) {
        let least = self.graph.witnessed.entry(relation).or_insert(steps);
        *least = steps.min(*least);
    }

    /// Checks the snapshot of a state, and adds the state to the graph.
    fn summarize(&mut self, state: &State, depth: usize) {
        let program = self.program;
        let whole = self.snapshot(state, (0..program.nodes).collect());
        for (relation, property) in
            program.properties().filter(|&(relation, _)| program.is_global(relation))
        {
            if matches!(property, Property::Never | Property::Reachable)
                && of(&whole, relation).next().is_some()
            {
                self.witness(relation, depth);
            }
        }
        let seen = Some(self.snapshot(state, running(program, state).collect()));
        let mut waiting =
            Vec::from_iter(running(program, state).flat_map(|node| self.timers(state, node)));
        for (&channel, sequence) in &state.in_flight {
            waiting.extend(sequence[0].iter().map(|&message| (channel, message)));
        }
        let timers =
            waiting.iter().copied().filter(|&(_, message)| self.is_timer(message)).collect();
        waiting.extend(running(program, state).flat_map(|node| self.obligations(state, node)));
        let representative = self.representative(state);
        let (crashed, inputs) = (state.crashed.clone(), state.inputs.clone());
        self.graph.states.push(Summary {
            waiting,
            timers,
            representative,
            crashed,
            left: state.left,
            inputs,
            seen,
        });
    }

    /// Returns the global snapshot with the facts of these nodes.
    fn snapshot(&mut self, state: &State, nodes: Vec<Node>) -> Rc<Facts> {
        let key = (
            nodes.iter().map(|&node| state.locals[node]).collect(),
            state.history,
            state.crashed.clone(),
        );
        let snapshot = self.snapshots.entry(key).or_insert_with(|| {
            let mut facts = &self.histories.values[state.history] | &crashes(state);
            for node in nodes {
                let latest = self.locals.values[state.locals[node]].latest.clone();
                facts.extend(
                    latest.unwrap_or_else(|| self.instance.shown_at_start(&Local::initial(node))),
                );
            }
            Rc::new(self.instance.observe(facts))
        });
        Rc::clone(snapshot)
    }

    /// Returns the history with what a step adds. The state has the earlier history, and the
    /// crashes up to this step.
    fn remember(&mut self, step: &NumberedStep, state: &State) -> usize {
        *self.memories.entry((step.number, state.history, state.crashed.clone())).or_insert_with(
            || {
                let earlier = &self.histories.values[state.history];
                let added = self.instance.remember(&(&(earlier | &step.derived) | &crashes(state)));
                self.histories.number(earlier | &added)
            },
        )
    }

    fn timers(&mut self, state: &State, node: Node) -> Vec<Waiting> {
        let timers = &self.locals.values[state.locals[node]].timers;
        timers.iter().map(|timer| ((node, None), self.messages.number(timer.clone()))).collect()
    }

    fn update_started_timers(&mut self, state: &mut State, arrived: &[Waiting]) {
        let program = self.program;
        let mut set = BTreeSet::new();
        for node in running(program, state) {
            set.extend(self.timers(state, node).into_iter().map(|(_, timer)| timer));
        }
        let chains = program.timer_chains.concat();
        set.retain(|&timer| chains.contains(&self.messages.values[timer].relation));
        state.started.step(&Vec::from_iter(arrived.iter().map(|&(_, fired)| fired)), set);
    }

    /// Returns the timers that have to end before this one can fire, sorted.
    fn awaited_timers(&self, state: &State, timer: usize) -> Vec<usize> {
        let relation = |timer: usize| self.messages.values[timer].relation;
        let mut awaited = Vec::from_iter(state.started.not_after(timer));
        awaited.retain(|&other| self.program.is_shorter(relation(other), relation(timer)));
        awaited.sort_unstable();
        awaited
    }

    /// Returns whether the next step of a node is the first one of a serial node after a restart.
    fn is_recovering(&self, state: &State, node: Node) -> bool {
        self.program.serial.contains(&node)
            && self.locals.values[state.locals[node]].has_restarted()
            && !self.program.skips_recovery
    }

    /// Returns the facts that the `must` rules of a node offer. Each rule has a channel of its own,
    /// without a sender.
    fn obligations(&mut self, state: &State, node: Node) -> Vec<Waiting> {
        if self.is_recovering(state, node) {
            return Vec::new();
        }
        let idle = self.step(state.locals[node], Vec::new());
        let fair = idle
            .offers
            .iter()
            .filter(|&&(rule, _)| self.program.is_must(&self.program.rules[rule]));
        fair.map(|&(rule, fact)| ((node, Some((Node::MAX, rule))), fact)).collect()
    }

    /// See [`Summary::representative`]. Only `timely` needs it.
    fn representative(&mut self, state: &State) -> usize {
        if !self.program.timely {
            return self.graph.states.len();
        }
        let locals = state.locals.map(|local| {
            let mut local = self.locals.values[local].clone();
            local.latest = None;
            self.locals.number(local)
        });

        // Of the order in which timers started, a state has only which of them wait for which.
        let mut waits = Vec::new();
        for node in running(self.program, state) {
            for (_, timer) in self.timers(state, node) {
                waits.push(self.awaited_timers(state, timer));
            }
        }
        let plain =
            State { locals, history: 0, started: StartedTimers::default(), ..state.clone() };
        *self.representatives.entry((plain, waits)).or_insert(self.graph.states.len())
    }

    /// Returns whether no message is in flight, no `must` step is possible, and no idle step would
    /// change a node or send.
    fn is_quiet(&mut self, state: &State) -> bool {
        state.in_flight.is_empty()
            && running(self.program, state).all(|node| self.obligations(state, node).is_empty())
            && running(self.program, state).all(|node| {
                let idle = self.step(state.locals[node], Vec::new());
                idle.sent.is_empty()
                    && self.locals.values[idle.next]
                        .acts_like(&self.locals.values[state.locals[node]])
            })
    }

    /// Returns all that a node can get in one step: messages and timers, or an input. Returns
    /// `None` if it is too much.
    fn choices(&mut self, state: &State, node: Node) -> Option<Vec<Choice>> {
        if self.is_recovering(state, node) {
            return Some(vec![Choice { arrived: Vec::new(), input: None, rest: state.clone() }]);
        }
        let program = self.program;
        let mut timers = self.timers(state, node);
        timers.retain(|&(_, timer)| self.awaited_timers(state, timer).is_empty());
        let channels = state.in_flight.iter().filter(|((to, _), _)| *to == node);
        let waiting =
            timers.len() + channels.flat_map(|(_, sequence)| sequence).map(Vec::len).sum::<usize>();
        if waiting > MAX_WAITING {
            return None;
        }
        let most = if program.serial.contains(&node) { 1 } else { waiting };
        let mut choices = Vec::new();
        let facts = &self.messages.values;
        let is_queued_before =
            |first: usize, second: usize| program.is_queued_before(&facts[first], &facts[second]);
        for (messages, in_flight) in deliveries(&state.in_flight, node, most, &is_queued_before) {
            let mut causal = Vec::new();
            for &((_, sender_and_connection), message) in &messages {
                if program.is_causal(facts[message].relation) {
                    causal.push((sender_and_connection.expect("a sender").0, message));
                }
            }
            let mut causality = state.causality.clone();
            if !causality.receive(node, &causal) {
                continue;
            }

            for fired in
                subsets(&timers).into_iter().filter(|fired| messages.len() + fired.len() <= most)
            {
                let (in_flight, causality) = (in_flight.clone(), causality.clone());
                let rest = State { in_flight, causality, ..state.clone() };
                choices.push(Choice {
                    arrived: [messages.clone(), fired].concat(),
                    input: None,
                    rest,
                });
            }
        }
        for obligation in self.obligations(state, node) {
            choices.push(Choice { arrived: vec![obligation], input: None, rest: state.clone() });
        }
        let idle = self.step(state.locals[node], Vec::new());
        for &(rule, input) in
            idle.offers.iter().filter(|&&(rule, _)| !program.is_must(&program.rules[rule]))
        {
            let mut rest = state.clone();
            if let RuleKind::May(Some(limit)) = program.rules[rule].kind {
                if rest.applied.iter().filter(|&&applied| applied == rule).count()
                    == usize::from(limit)
                {
                    continue;
                }
                rest.applied.push(rule);
                rest.applied.sort_unstable();
            }
            rest.inputs[node].extend(program.asks_confluence().then_some(input));
            choices.push(Choice { arrived: Vec::new(), input: Some(input), rest });
        }
        Some(choices)
    }

    fn step(&mut self, local: usize, received: Vec<usize>) -> Rc<NumberedStep> {
        let (program, number) = (self.program, self.steps.len());
        let step = self.steps.entry((local, received)).or_insert_with_key(|(_, received)| {
            let received =
                received.iter().map(|&message| self.messages.values[message].clone()).collect();
            let step = self.instance.step(&self.locals.values[local], received);
            let is_compared = |fact: &&Fact| {
                program.is_output(fact.relation) || program.relations[fact.relation].choice
            };
            Rc::new(NumberedStep {
                number,
                outputs: Rc::new(step.derived.iter().filter(is_compared).cloned().collect()),
                derived: step.derived,
                sent: step.sent.into_iter().map(|message| self.messages.number(message)).collect(),
                offers: step
                    .offers
                    .into_iter()
                    .map(|(rule, input)| (rule, self.messages.number(input)))
                    .collect(),
                witnessed: step.witnessed,
                next: self.locals.number(step.next),
                restarted: self.locals.number(step.restarted),
            })
        });
        Rc::clone(step)
    }

    /// Returns the states after a step, with each possible combination of faults.
    fn successors(&self, mut state: State, node: Node, step: &NumberedStep) -> Vec<State> {
        let program = self.program;
        let may_fail = program.faulty.is_none_or(|faulty| faulty == node);
        let addressees: Vec<Node> = running(program, &state).collect();
        state.locals[node] = step.next;
        state.lead[node] += u8::from(program.drift.is_some());
        let mut all = Vec::from_iter(
            (may_fail && state.left.crashes > 0).then(|| crash(state.clone(), node)),
        );
        if may_fail && state.left.restarts > 0 {
            let mut restarted = state.clone();
            restarted.left.restarts -= 1;
            restarted.locals[node] = step.restarted;
            all.push(restarted);
        }
        all.push(state);
        for to in addressees {
            let sent: Vec<usize> = step
                .sent
                .iter()
                .copied()
                .filter(|&sent| self.messages.values[sent].node == to)
                .collect();
            if !sent.is_empty() {
                all = all
                    .iter()
                    .flat_map(|state| self.transmit(state, node, to, &sent, may_fail))
                    .collect();
            }
        }
        for state in &mut all {
            let slowest = running(program, state).map(|node| state.lead[node]).min().unwrap_or(0);
            state.lead = state.lead.map(|lead| lead.saturating_sub(slowest));
        }
        all
    }

    /// Returns the states after a step has sent messages to one node. Some of them can be lost, and
    /// some doubled.
    fn transmit(
        &self,
        state: &State,
        from: Node,
        to: Node,
        sent: &[usize],
        may_fail: bool,
    ) -> Vec<State> {
        let crashes = state.crashed.contains(&from);
        if crashes && to == from {
            return vec![state.clone()];
        }
        let may_lose = may_fail && to != from && (crashes || state.left.omissions > 0);
        let may_double = may_fail && to != from && !crashes && state.left.duplications > 0;
        let mut all = Vec::new();
        for kept in if may_lose { subsets(sent) } else { vec![sent.to_vec()] } {
            for doubled in subsets(if may_double { &kept } else { &[] }) {
                let mut state = state.clone();
                state.left.omissions -= u8::from(!crashes && kept.len() < sent.len());
                state.left.duplications -= u8::from(!doubled.is_empty());
                self.send(&mut state.in_flight, from, &kept);
                self.send(&mut state.in_flight, from, &doubled);
                for (copies, are_duplicates) in [(&kept, false), (&doubled, true)] {
                    for &message in copies {
                        if self.program.is_causal(self.messages.values[message].relation) {
                            state.causality.send(from, to, message, are_duplicates);
                        }
                    }
                }
                all.push(state);
            }
        }
        all
    }

    /// Adds one copy of each message.
    fn send(&self, in_flight: &mut InFlight, from: Node, sent: &[usize]) {
        let mut by_channel = BTreeMap::<Channel, Vec<usize>>::new();
        for &number in sent {
            let message = &self.messages.values[number];
            let carries = |relations: &Vec<RelationId>| {
                relations.is_empty() || relations.contains(&message.relation)
            };
            let mut connection = self.program.connections.iter().position(carries);
            if connection.is_none() && self.program.is_causal(message.relation) {
                connection = Some(CAUSAL_CONNECTION);
            }
            by_channel
                .entry((message.node, connection.map(|connection| (from, connection))))
                .or_default()
                .push(number);
        }
        for (channel, mut copies) in by_channel {
            let sequence = in_flight.entry(channel).or_default();
            if channel.1.is_none() {
                copies.extend(sequence.pop().unwrap_or_default());
            }
            copies.sort_unstable();
            sequence.push(copies);
        }
    }
}

fn running(program: &Program, state: &State) -> impl Iterator<Item = Node> {
    (0..program.nodes).filter(|node| !state.crashed.contains(node))
}

/// Returns the facts of `crashed`.
fn crashes(state: &State) -> Facts {
    state.crashed.iter().map(|&node| Fact { relation: CRASHED, node, values: Vec::new() }).collect()
}

/// Returns the state in which a node has crashed. The node receives nothing any more.
fn crash(mut state: State, node: Node) -> State {
    state.left.crashes -= 1;
    state.crashed.push(node);
    state.lead[node] = 0;
    state.in_flight.retain(|&(to, _), _| to != node);
    state
}

fn has_too_many_copies(program: &Program, in_flight: &InFlight) -> bool {
    let copies = || in_flight.values().flatten().flatten();
    let most = MAX_COPIES + usize::from(program.faults.duplications);
    copies().any(|message| copies().filter(|&other| other == message).count() > most)
}

fn subsets<T: Copy>(items: &[T]) -> Vec<Vec<T>> {
    let subset = |bits: usize| {
        (0..items.len()).filter(|index| bits >> index & 1 == 1).map(|index| items[index]).collect()
    };
    (0..1 << items.len()).map(subset).collect()
}

/// Returns each multiset of at most `most` messages that a node can receive, with what remains in
/// flight.
fn deliveries(
    in_flight: &InFlight,
    node: Node,
    most: usize,
    is_queued_before: &dyn Fn(usize, usize) -> bool,
) -> Vec<(Vec<Waiting>, InFlight)> {
    let mut all = vec![(Vec::new(), in_flight.clone())];
    let mut smaller = 0..1;
    // A delivery is a smaller delivery and one more copy from the first multiset of some channel.
    for _ in 0..most {
        let mut larger = BTreeMap::new();
        for (received, rest) in &all[smaller] {
            for (&channel, sequence) in rest.iter().filter(|((to, _), _)| *to == node) {
                for (index, &message) in sequence[0].iter().enumerate() {
                    if sequence[0].iter().any(|&other| is_queued_before(other, message)) {
                        continue;
                    }
                    let mut received = [received.as_slice(), &[(channel, message)]].concat();
                    received.sort_unstable();
                    larger.entry(received).or_insert_with(|| without(rest, &channel, index));
                }
            }
        }
        smaller = all.len()..all.len() + larger.len();
        all.extend(larger);
    }
    all
}

/// Returns the messages in flight, without one copy of the first multiset of a channel.
fn without(in_flight: &InFlight, channel: &Channel, index: usize) -> InFlight {
    let mut rest = in_flight.clone();
    let mut sequence = rest.remove(channel).expect("a channel with messages");
    sequence[0].remove(index);
    sequence.retain(|copies| !copies.is_empty());
    if !sequence.is_empty() {
        rest.insert(*channel, sequence);
    }
    rest
}
