//! Enumerates all runs of a program by the definition (semantics §2, §3 and §5), to check Watershed against it.
//!
//! No message of a generated program depends on itself. So if the number of messages in flight is bounded, every run
//! sends finitely many. A fair run then ends among *settled* states: no message is in flight, and each running node
//! repeats a cycle of steps that send nothing. Conversely, some fair run passes a settled state again and again.

use super::evaluate::{Facts, Instance, Local, of};
use super::program::{Fact, Faults, Node, Program, Property, RelationId};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::Hash;
use std::rc::Rc;

/// The maximum number of transitions of a program, over all its valuations.
const MAX_TRANSITIONS: usize = 12_000;

/// The maximum number of copies in flight to one node.
const MAX_COPIES: usize = 6;

/// The right answers for a program.
#[derive(Debug)]
pub struct Truth {
    /// The relations whose property is violated under some valuation.
    pub violated: BTreeSet<RelationId>,
    /// Whether the program is confluent under every valuation.
    pub confluent: bool,
    /// The ultimate models of all fair runs.
    pub models: BTreeSet<Facts>,
}

/// Answers the questions of a program. Returns `None` if the program is too large.
pub fn truth(program: &Program) -> Option<Truth> {
    let mut truth = Truth { violated: BTreeSet::new(), confluent: true, models: BTreeSet::new() };
    let mut transitions_left = MAX_TRANSITIONS;
    for valuation in program.valuations() {
        let mut enumeration = Enumeration::new(Instance::new(program, valuation));
        enumeration.visit_all(&mut transitions_left)?;
        truth.violated.extend(enumeration.violated);
        truth.confluent &= is_confluent(program, &enumeration.outcomes);
        truth.models.extend(enumeration.outcomes.into_iter().map(|outcome| outcome.model));
    }
    Some(truth)
}

/// How a fair run ends.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Outcome {
    model: Facts,
    /// The ultimate facts of `choice` relations.
    chosen: Facts,
    crashed: Vec<Node>,
    has_faults: bool,
}

impl Outcome {
    /// Returns whether two runs have the same ultimate outputs and choices at the nodes that crash in neither run.
    fn agrees_with(&self, other: &Outcome) -> bool {
        let crashed = |fact: &Fact| self.crashed.contains(&fact.node) || other.crashed.contains(&fact.node);
        self.model
            .symmetric_difference(&other.model)
            .chain(self.chosen.symmetric_difference(&other.chosen))
            .all(crashed)
    }
}

fn is_confluent(program: &Program, outcomes: &BTreeSet<Outcome>) -> bool {
    if !program.has_choice() {
        return outcomes.iter().all(|one| outcomes.iter().all(|other| one.agrees_with(other)));
    }
    let (faulty, faultless): (Vec<_>, Vec<_>) = outcomes.iter().partition(|outcome| outcome.has_faults);
    faultless.iter().all(|one| faultless.iter().all(|other| one.chosen != other.chosen || one.model == other.model))
        && faulty.iter().all(|one| faultless.iter().any(|other| one.agrees_with(other)))
}

/// Gives a number to each different value, so that states are small.
struct Numbering<T> {
    values: Vec<T>,
    numbers: HashMap<T, usize>,
}

impl<T: Clone + Eq + Hash> Numbering<T> {
    fn new() -> Self {
        Self { values: Vec::new(), numbers: HashMap::new() }
    }

    fn number(&mut self, value: T) -> usize {
        *self.numbers.entry(value).or_insert_with_key(|value| {
            self.values.push(value.clone());
            self.values.len() - 1
        })
    }
}

/// The addressee of messages. If they are ordered, also their sender and their connection.
type Channel = (Node, Option<(Node, usize)>);

/// The messages in flight: for each channel, a sequence of sorted multisets. An unordered channel has one multiset.
type InFlight = BTreeMap<Channel, Vec<Vec<usize>>>;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    locals: Vec<usize>,
    /// For each node, the number of steps more than the slowest running node. Only counted with `drift`.
    lead: [u8; 3],
    crashed: Vec<Node>,
    in_flight: InFlight,
    /// The faults that can still happen.
    left: Faults,
}

/// A local step, with numbers for its states and messages.
struct NumberedStep {
    derived: Facts,
    sent: Vec<usize>,
    next: usize,
    restarted: usize,
}

struct Enumeration<'p> {
    instance: Instance<'p>,
    locals: Numbering<Local>,
    messages: Numbering<Fact>,
    steps: HashMap<(usize, Vec<usize>), Rc<NumberedStep>>,
    snapshots: HashMap<Vec<usize>, Rc<Facts>>,
    violated: BTreeSet<RelationId>,
    outcomes: BTreeSet<Outcome>,
}

impl<'p> Enumeration<'p> {
    fn new(instance: Instance<'p>) -> Self {
        Self {
            instance,
            locals: Numbering::new(),
            messages: Numbering::new(),
            steps: HashMap::new(),
            snapshots: HashMap::new(),
            violated: BTreeSet::new(),
            outcomes: BTreeSet::new(),
        }
    }

    /// Visits every reachable state. Returns `None` if there are too many transitions or copies.
    fn visit_all(&mut self, transitions_left: &mut usize) -> Option<()> {
        let program = self.instance.program;
        let locals = (0..program.nodes).map(|node| self.locals.number(Local::initial(node))).collect();
        let initial =
            State { locals, lead: [0; 3], crashed: Vec::new(), in_flight: InFlight::new(), left: program.faults };
        let mut seen = HashSet::from([initial.clone()]);
        let mut open = vec![initial];
        while let Some(state) = open.pop() {
            self.judge(&state);
            let may_step = |node: &Node| program.drift.is_none_or(|drift| state.lead[*node] < drift);
            for node in running(program, &state).filter(may_step) {
                for (received, in_flight) in deliveries(program, &state.in_flight, node)? {
                    let step = self.step(state.locals[node], received);
                    let delivered =
                        State { locals: state.locals.clone(), crashed: state.crashed.clone(), in_flight, ..state };
                    for next in self.successors(delivered, node, &step) {
                        *transitions_left = transitions_left.checked_sub(1)?;
                        if !seen.contains(&next) {
                            seen.insert(next.clone());
                            open.push(next);
                        }
                    }
                }
            }
        }
        Some(())
    }

    /// Takes a local step, and notes the properties that it violates.
    fn step(&mut self, local: usize, received: Vec<usize>) -> Rc<NumberedStep> {
        let step = self.steps.entry((local, received)).or_insert_with_key(|(_, received)| {
            let received = received.iter().map(|&message| self.messages.values[message].clone()).collect();
            let step = self.instance.step(&self.locals.values[local], received);
            self.violated.extend(step.violated);
            Rc::new(NumberedStep {
                derived: step.derived,
                sent: step.sent.into_iter().map(|message| self.messages.number(message)).collect(),
                next: self.locals.number(step.next),
                restarted: self.locals.number(step.restarted),
            })
        });
        Rc::clone(step)
    }

    /// Returns the states after a step, with each possible combination of faults.
    fn successors(&self, mut state: State, node: Node, step: &NumberedStep) -> Vec<State> {
        let program = self.instance.program;
        let may_fail = program.faulty.is_none_or(|faulty| faulty == node);
        let addressees: Vec<Node> = running(program, &state).collect();
        state.locals[node] = step.next;
        state.lead[node] += u8::from(program.drift.is_some());
        let crash = (may_fail && state.left.crashes > 0).then(|| crash(state.clone(), node));
        let mut all = vec![state];
        for to in addressees {
            let sent: Vec<usize> =
                step.sent.iter().copied().filter(|&sent| self.messages.values[sent].node == to).collect();
            if sent.is_empty() {
                continue;
            }
            for mut state in std::mem::take(&mut all) {
                if may_fail && to != node && state.left.omissions > 0 {
                    all.push(State {
                        left: Faults { omissions: state.left.omissions - 1, ..state.left },
                        ..state.clone()
                    });
                }
                self.send(&mut state.in_flight, node, &sent);
                if may_fail && to != node && state.left.duplications > 0 {
                    let mut doubled = state.clone();
                    doubled.left.duplications -= 1;
                    self.send(&mut doubled.in_flight, node, &sent);
                    all.push(doubled);
                }
                all.push(state);
            }
        }
        for mut state in all.iter().filter(|state| may_fail && state.left.restarts > 0).cloned().collect::<Vec<_>>() {
            state.left.restarts -= 1;
            state.locals[node] = step.restarted;
            all.push(state);
        }
        all.extend(crash);
        for state in &mut all {
            let slowest = running(program, state).map(|node| state.lead[node]).min().unwrap_or(0);
            state.lead = state.lead.map(|lead| lead.saturating_sub(slowest));
        }
        all
    }

    /// Adds one copy of each message that a step sends to one node.
    fn send(&self, in_flight: &mut InFlight, from: Node, sent: &[usize]) {
        let mut by_channel = BTreeMap::<Channel, Vec<usize>>::new();
        for &number in sent {
            let message = &self.messages.values[number];
            let carries = |relations: &Vec<RelationId>| relations.is_empty() || relations.contains(&message.relation);
            let connection = self.instance.program.connections.iter().position(carries);
            by_channel.entry((message.node, connection.map(|connection| (from, connection)))).or_default().push(number);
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

    /// Checks the snapshot of a state. If the state is settled, also notes the outcome of the runs that end there.
    fn judge(&mut self, state: &State) {
        let program = self.instance.program;
        let Some(snapshot) = self.snapshot(&state.locals) else { return };
        let ultimate = self.ultimate_facts(state);
        for (relation, property) in program.properties() {
            let present = of(&snapshot, relation).next().is_some();
            let violated = match property {
                Property::Never => present,
                Property::Finally => ultimate.is_some() && !present,
                Property::FinallyNever => ultimate.is_some() && present,
                Property::Key(_) | Property::Seal(..) => false,
            };
            self.violated.extend(violated.then_some(relation));
        }
        if let Some(ultimate) = ultimate {
            self.outcomes.insert(Outcome {
                model: ultimate.iter().filter(|fact| program.is_output(fact.relation)).cloned().collect(),
                chosen: ultimate.iter().filter(|fact| program.relations[fact.relation].choice).cloned().collect(),
                crashed: state.crashed.clone(),
                has_faults: state.left != program.faults,
            });
        }
    }

    /// Returns the global snapshot, if every node has taken a step.
    fn snapshot(&mut self, locals: &[usize]) -> Option<Rc<Facts>> {
        if !self.snapshots.contains_key(locals) {
            let latest: Option<Vec<&Facts>> =
                locals.iter().map(|&local| self.locals.values[local].latest.as_ref()).collect();
            let snapshot = self.instance.observe(latest?.into_iter().flatten().cloned().collect());
            self.snapshots.insert(locals.to_vec(), Rc::new(snapshot));
        }
        self.snapshots.get(locals).cloned()
    }

    /// Returns the facts that stay true at the running nodes, if the state is settled.
    fn ultimate_facts(&mut self, state: &State) -> Option<Facts> {
        if !state.in_flight.is_empty() {
            return None;
        }
        let mut cycles = Vec::new();
        for node in running(self.instance.program, state) {
            cycles.push(self.silent_cycle(state.locals[node])?);
        }
        let always = |cycle: &Vec<Rc<NumberedStep>>| {
            cycle[1..].iter().fold(cycle[0].derived.clone(), |facts, step| self.instance.common(&facts, &step.derived))
        };
        Some(cycles.iter().flat_map(always).collect())
    }

    /// Returns the steps without messages that lead a node back to its state, if there are such steps.
    fn silent_cycle(&mut self, start: usize) -> Option<Vec<Rc<NumberedStep>>> {
        let mut cycle: Vec<Rc<NumberedStep>> = Vec::new();
        loop {
            let step = self.step(cycle.last().map_or(start, |last| last.next), Vec::new());
            if !step.sent.is_empty() || cycle.iter().any(|earlier| earlier.next == step.next) {
                return None;
            }
            let closed = step.next == start;
            cycle.push(step);
            if closed {
                return Some(cycle);
            }
        }
    }
}

fn running(program: &Program, state: &State) -> impl Iterator<Item = Node> {
    (0..program.nodes).filter(|node| !state.crashed.contains(node))
}

/// Returns the state in which a node has crashed. The node receives nothing any more.
fn crash(mut state: State, node: Node) -> State {
    state.left.crashes -= 1;
    state.crashed.push(node);
    state.lead[node] = 0;
    state.in_flight.retain(|&(to, _), _| to != node);
    state
}

/// Returns each multiset that a node can receive, with what remains in flight. Returns `None` if there are too many.
fn deliveries(program: &Program, in_flight: &InFlight, node: Node) -> Option<Vec<(Vec<usize>, InFlight)>> {
    let channels = || in_flight.iter().filter(|((to, _), _)| *to == node);
    let copies = channels().flat_map(|(_, sequence)| sequence).map(Vec::len).sum::<usize>();
    if copies > MAX_COPIES {
        return None;
    }
    let most = if program.serial.contains(&node) { 1 } else { copies };
    let mut all = vec![(Vec::new(), in_flight.clone())];
    let mut smaller = 0..1;
    // A delivery is a smaller delivery and one more copy from the first multiset of some channel.
    for _ in 0..most {
        let mut larger = BTreeSet::new();
        for (received, rest) in &all[smaller] {
            for (channel, sequence) in rest.iter().filter(|((to, _), _)| *to == node) {
                for (index, &message) in sequence[0].iter().enumerate() {
                    let mut received = [received.as_slice(), &[message]].concat();
                    received.sort_unstable();
                    larger.insert((received, without(rest, channel, index)));
                }
            }
        }
        smaller = all.len()..all.len() + larger.len();
        all.extend(larger);
    }
    Some(all)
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
