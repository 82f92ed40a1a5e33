//! Searches for a run that explains a log.
//!
//! A state of the search has the local state of each node, the messages in flight to it, and the number of its logged
//! steps that are explained. The search tries the most promising states first. In most logs, the next step can be taken
//! as logged, and then the search never returns to earlier states. Choices are tried in stages:
//!
//! 1. A message that no later line receives arrives at once, because its line is probably missing. With
//!    [`Strategy::Late`], such messages arrive only when nothing else is possible.
//! 2. The next logged step is taken, without any other step before it. If the log is not in the order of time, it is
//!    read in an order in which messages are sent before they arrive (`suggested`).
//! 3. All other steps are tried, with more and more messages.
//!
//! **Why the answer is right.** If no run is found, all states were expanded in full, with two exceptions.
//!
//! - *Copies* of a message are counted up to a cap. More copies count as any number. This only adds runs.
//! - *Complete logs* ([`Options::complete`]). If a node can take its next logged step now, the search only expands the
//!   steps of this node. Let π be a run from this state that explains some lines. No step of another node changes what
//!   this node can do first: the messages of its next logged step are in flight, only the node itself takes them away,
//!   and its other steps receive nothing. So the first step of this node in π can be moved to the front. If π has no
//!   step of this node, it is also possible after the logged step, because more messages in flight never prevent a
//!   step. Either way, fewer steps of π or fewer logged steps are left. With [`Options::ordered`], all logged steps that
//!   must come before this one are already taken, so the order holds too.

use super::Options;
use super::log::LoggedStep;
use dedalus::program::{Fact, LocatedFact, NodeId, Program};
use engine::eval::store::FactId;
use engine::system::local::{LocalSteps, Moved};
use rustc_hash::FxHashMap;
use search::explore::Progress;
use search::system::Stop;
use search::words::Slices;
use semantics::budget::{Bound, Budget};
use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

/// Stands for any number of copies of a message.
const MANY: u32 = u32::MAX;

/// How much a logged step that is left counts against a state. A message that no later line receives counts as 1 when it
/// arrives. So several of them can arrive before anything else is tried.
const LEFT: u32 = 8;

/// How much any other step that the log does not have counts against a state, for each message and besides.
const DETOUR: u32 = 24;

/// The stage in which the next logged step is tried.
const AS_LOGGED: u32 = 1;

/// The number of nearest states that are examined after a refusal.
const MAX_NEAREST: usize = 4096;

/// When messages arrive that no line receives. This only changes which runs the search tries first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// As soon as they are sent.
    Early,
    /// When a line needs it.
    Late,
}

/// A step of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Taken {
    /// The node.
    pub node: NodeId,
    /// The messages that arrive.
    pub received: Vec<Fact>,
    /// The index of the logged step that this step explains.
    pub logged: Option<usize>,
}

/// The result of a search.
#[derive(Debug)]
pub enum Found {
    /// A run that explains the log, unless it needs copies that were not sent.
    Run(Vec<Taken>),
    /// There is no such run.
    Refused {
        /// The index of the first logged step that cannot be explained.
        logged: usize,
        /// Runs that explain everything before it. The last step of each is an attempt to take the logged step. Those
        /// with the fewest differences come first.
        nearest: Vec<Vec<Taken>>,
    },
}

/// How near a step is to the log: the number of logged steps that are explained before it, and whether it is logged.
type Nearness = (u32, bool);

/// A logged step, with facts as numbers. All lists are sorted.
struct Logged {
    /// The number of logged steps that end before this one starts.
    earlier: u32,
    node: usize,
    input: Vec<u32>,
    received: Option<Vec<u32>>,
    /// Addressees and facts.
    sent: Vec<[u32; 2]>,
    holds: Vec<FactId>,
}

/// How the search first came to a state.
#[derive(Clone, Copy)]
struct Arrival {
    from: u32,
    node: u32,
    /// The number of the set of received messages.
    received: u32,
    logged: Option<u32>,
    /// How much the steps since the last logged one count against the state.
    detours: u32,
}

/// The number of words for each node in a state: its local state, its buffer, and the number of its explained steps.
const WORDS: usize = 3;

/// A search. It can be used once.
pub struct Search<'a> {
    options: Options,
    strategy: Strategy,
    budget: &'a Budget,
    cap: u32,
    logged: Vec<Logged>,
    /// For each logged step, its place in the order in which the search tries to take them.
    ranks: Vec<u32>,
    /// For each node, its logged steps in order.
    of_node: Vec<Vec<u32>>,
    /// For each node and message, the position of the last logged step of the node that receives it.
    last_received: FxHashMap<(usize, u32), u32>,
    serial: Vec<bool>,
    steps: LocalSteps,
    /// The sets of messages in flight to a node: facts and copies in turn, sorted.
    buffers: Slices,
    /// Sets of facts that arrive in a step.
    sets: Slices,
    states: Slices,
    arrivals: Vec<Arrival>,
    /// States with their costs and the next stage of choices.
    queue: BinaryHeap<(Reverse<u32>, u32, u32)>,
    /// The greatest number of lines from the start of the log that a state explains, and the states that do.
    nearest: (usize, Vec<u32>),
    /// The step that is nearest to the log among those in which a rule fails, with its error.
    failure: Option<(Nearness, Arrival, Stop)>,
    /// The number of steps that were tried.
    pub transitions: usize,
    /// Whether a limit ended the search, so that limits no longer count.
    is_over: bool,
}

impl<'a> Search<'a> {
    /// Creates a search that counts up to `cap` copies of a message.
    pub fn new(
        program: &Program,
        log: &[LoggedStep],
        options: Options,
        (cap, strategy): (u32, Strategy),
        budget: &'a Budget,
    ) -> Self {
        let mut steps = LocalSteps::new(program, None, budget, Vec::new());
        let mut of_node: Vec<Vec<u32>> = vec![Vec::new(); program.nodes.len()];
        let mut logged: Vec<Logged> = Vec::new();
        for (index, step) in log.iter().enumerate() {
            let mut numbers = |facts: &mut dyn Iterator<Item = &Fact>| {
                let mut numbers: Vec<u32> = facts.map(|fact| steps.fact_id(fact).0).collect();
                numbers.sort_unstable();
                numbers
            };
            of_node[step.node.0 as usize].push(index as u32);
            logged.push(Logged {
                earlier: log.partition_point(|other| other.line() < step.first_line()) as u32,
                node: step.node.0 as usize,
                input: numbers(&mut step.input.iter()),
                received: step.received.as_ref().map(|received| numbers(&mut received.iter())),
                holds: numbers(&mut step.holds.iter()).into_iter().map(FactId).collect(),
                sent: step.sent.iter().map(|LocatedFact { node, fact }| [node.0, steps.fact_id(fact).0]).collect(),
            });
        }
        let mut last_received = FxHashMap::default();
        for (node, own) in of_node.iter().enumerate() {
            for (position, &index) in own.iter().enumerate() {
                let received = logged[index as usize].received.iter().flatten();
                last_received.extend(received.map(|&fact| ((node, fact), position as u32)));
            }
        }
        let (mut buffers, mut sets) = (Slices::default(), Slices::default());
        buffers.intern(&[]);
        sets.intern(&[]);
        Search {
            options,
            strategy,
            budget,
            cap,
            logged,
            ranks: suggested(log, &of_node),
            of_node,
            last_received,
            serial: program.node_ids().map(|node| program.is_serial(node)).collect(),
            steps,
            buffers,
            sets,
            states: Slices::default(),
            arrivals: Vec::new(),
            queue: BinaryHeap::new(),
            nearest: (0, Vec::new()),
            failure: None,
            transitions: 0,
            is_over: false,
        }
    }

    /// The number of states so far.
    pub fn states(&self) -> usize {
        self.states.len()
    }

    /// The number of local steps that were evaluated.
    pub fn local_steps(&self) -> u64 {
        self.steps.evaluated
    }

    /// Returns a runtime error that the search has met, with a run whose last step has the error.
    pub fn failure(&self) -> Option<(Stop, Vec<Taken>)> {
        let (_, Arrival { from, node, received, logged, .. }, error) = self.failure?;
        let mut run = self.path(from);
        run.push(self.taken(node, received, logged));
        Some((error, run))
    }

    /// Returns the first logged step of each node that no state explains, in ascending order.
    pub fn unexplained(&self) -> Vec<usize> {
        let done = |node| (0..self.states() as u32).map(|state| self.states.get(state)[node * WORDS + 2]).max();
        let first = |(node, own): (_, &Vec<u32>)| Some(*own.get(done(node)? as usize)? as usize);
        Vec::from_iter(self.of_node.iter().enumerate().filter_map(first).collect::<BTreeSet<_>>())
    }

    /// Searches for a run, and reports its progress.
    ///
    /// # Errors
    /// Returns an error if a limit is reached.
    pub fn run(&mut self, update: &mut dyn FnMut(Progress)) -> Result<Found, Bound> {
        let nodes = self.of_node.len();
        let initial: Vec<u32> = (0..nodes as u32).flat_map(|node| [self.steps.initial(node), 0, 0]).collect();
        self.reach(&initial, Arrival { from: 0, node: 0, received: 0, logged: None, detours: 0 });
        while let Some((Reverse(cost), state, stage)) = self.queue.pop() {
            if self.explained(state) == self.logged.len() {
                return Ok(Found::Run(self.path(state)));
            }
            if self.states.len() > self.budget.max_states {
                return Err(Bound::States);
            }
            if state.is_multiple_of(256) {
                let (states, transitions) = (self.states.len(), self.transitions);
                update(Progress { states, expanded: states - self.queue.len(), transitions, ..Progress::default() });
            }
            if self.expand(state, stage)? {
                self.queue.push((Reverse(cost.saturating_add(DETOUR)), state, stage + 1));
            }
        }
        self.refused(MAX_NEAREST)
    }

    /// Returns the nearest runs after a limit has ended the search.
    ///
    /// # Errors
    /// Returns an error if a step reaches a limit.
    pub fn nearest(&mut self) -> Result<Found, Bound> {
        self.is_over = true;
        self.refused(16)
    }

    /// Adds a state to the queue. Returns `false` if it is not new.
    fn reach(&mut self, state: &[u32], arrival: Arrival) -> bool {
        let id = self.states.intern(state);
        if id as usize != self.arrivals.len() {
            return false;
        }
        self.arrivals.push(arrival);
        let done: u32 = state.iter().skip(2).step_by(WORDS).sum();
        let left = self.logged.len() as u32 - done;
        self.queue.push((Reverse(left.saturating_mul(LEFT).saturating_add(arrival.detours)), id, 0));
        let explained = self.explained(id);
        if explained > self.nearest.0 {
            self.nearest = (explained, Vec::new());
        }
        if explained == self.nearest.0 && self.nearest.1.len() < MAX_NEAREST {
            self.nearest.1.push(id);
        }
        true
    }

    /// The next logged step of each node, in the order in which to try them.
    fn next(&self, state: u32) -> Vec<u32> {
        let done = self.states.get(state).iter().skip(2).step_by(WORDS);
        let mut next: Vec<u32> =
            self.of_node.iter().zip(done).filter_map(|(own, &done)| own.get(done as usize).copied()).collect();
        next.sort_unstable_by_key(|&logged| self.ranks[logged as usize]);
        next
    }

    /// The number of logged steps before the first one that is not explained.
    fn explained(&self, state: u32) -> usize {
        self.next(state).into_iter().min().map_or(self.logged.len(), |first| first as usize)
    }

    /// Tries the choices of a stage. Returns whether there may be more in the next stage.
    fn expand(&mut self, state: u32, stage: u32) -> Result<bool, Bound> {
        let mut next = self.next(state);
        if self.options.ordered {
            let explained = self.explained(state) as u32;
            next.retain(|&logged| self.logged[logged as usize].earlier <= explained);
        }
        let is_early = self.strategy == Strategy::Early && !self.options.complete;
        if stage < AS_LOGGED && is_early && self.deliver_unlogged(state)? {
            return Ok(true);
        }
        if stage <= AS_LOGGED {
            for logged in next {
                let Logged { node, ref received, .. } = self.logged[logged as usize];
                let received = received.clone().unwrap_or_default();
                if self.take(state, node, &received, Some(logged))?.is_some() {
                    if self.options.complete {
                        self.take(state, node, &[], None)?;
                        return Ok(false);
                    }
                    return Ok(true);
                }
            }
            return Ok(true);
        }
        let size = (stage - AS_LOGGED) as usize - 1;
        let mut is_more = false;
        for node in 0..self.of_node.len() {
            let logged = next.iter().copied().find(|&logged| self.logged[logged as usize].node == node);
            let known = logged.and_then(|logged| self.logged[logged as usize].received.clone());
            if let Some(received) = known.as_ref().filter(|_| size == 0) {
                self.take(state, node, received, logged)?;
            }
            let in_flight = self.in_flight(state, node);
            let most = match (self.options.complete, self.serial[node]) {
                (true, _) => 0,
                (false, true) => in_flight.len().min(1),
                (false, false) => in_flight.len(),
            };
            is_more |= size < most;
            let mut choice = (size <= most).then(|| (0..size).collect::<Vec<usize>>());
            while let Some(chosen) = choice {
                let received: Vec<u32> = chosen.iter().map(|&index| in_flight[index]).collect();
                self.take(state, node, &received, None)?;
                if logged.is_some() && known.is_none() {
                    self.take(state, node, &received, logged)?;
                }
                choice = following(chosen, in_flight.len());
            }
        }
        Ok(is_more)
    }

    /// Delivers a message that no later line receives. Returns whether this leads to a new state.
    fn deliver_unlogged(&mut self, state: u32) -> Result<bool, Bound> {
        for node in 0..self.of_node.len() {
            let done = self.states.get(state)[node * WORDS + 2];
            for message in self.in_flight(state, node) {
                if !self.is_awaited(node, message, done) && self.take(state, node, &[message], None)? == Some(true) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns whether a logged step of a node receives a message, apart from the first `done` logged steps.
    fn is_awaited(&self, node: usize, message: u32, done: u32) -> bool {
        self.last_received.get(&(node, message)).is_some_and(|&last| last >= done)
    }

    /// The distinct messages in flight to a node.
    fn in_flight(&self, state: u32, node: usize) -> Vec<u32> {
        let buffer = self.states.get(state)[node * WORDS + 1];
        self.buffers.get(buffer).iter().step_by(2).copied().collect()
    }

    /// Takes a step, if the messages are in flight, no rule fails, and the step is as logged. Returns whether the next
    /// state is new, or `None` if the step is not taken.
    fn take(&mut self, from: u32, node: usize, received: &[u32], logged: Option<u32>) -> Result<Option<bool>, Bound> {
        if self.serial[node] && received.len() > 1 {
            return Ok(None);
        }
        let mut state = self.states.get(from).to_vec();
        let at = node * WORDS;
        let mut buffer = self.buffers.get(state[at + 1]).to_vec();
        for &fact in received {
            let Some(entry) = buffer.chunks_exact(2).position(|entry| entry[0] == fact) else { return Ok(None) };
            match buffer[2 * entry + 1] {
                1 => drop(buffer.drain(2 * entry..2 * entry + 2)),
                MANY => {}
                _ => buffer[2 * entry + 1] -= 1,
            }
        }
        let moved = match self.moved(from, node, received, logged) {
            Ok((moved, 0)) => moved,
            Ok(_) => return Ok(None),
            Err(Stop::Bound(bound)) => return Err(bound),
            Err(error) => {
                let nearness = (state.iter().skip(2).step_by(WORDS).sum(), logged.is_some());
                if self.failure.is_none_or(|(known, ..)| known < nearness) {
                    let received = self.sets.intern(received);
                    self.failure =
                        Some((nearness, Arrival { from, node: node as u32, received, logged, detours: 0 }, error));
                }
                return Ok(None);
            }
        };
        state[at] = moved.next;
        state[at + 1] = self.buffers.intern(&buffer);
        state[at + 2] += u32::from(logged.is_some());
        for message in self.steps.sent(moved.sent).chunks_exact(2) {
            let at = message[0] as usize * WORDS + 1;
            let mut buffer = self.buffers.get(state[at]).to_vec();
            match buffer.chunks_exact(2).position(|entry| entry[0] >= message[1]) {
                Some(entry) if buffer[2 * entry] == message[1] => {
                    let copies = &mut buffer[2 * entry + 1];
                    *copies = if *copies >= self.cap { MANY } else { *copies + 1 };
                }
                entry => {
                    let at = entry.map_or(buffer.len(), |entry| 2 * entry);
                    buffer.splice(at..at, [message[1], 1]);
                }
            }
            state[at] = self.buffers.intern(&buffer);
        }
        let before = self.arrivals[from as usize].detours;
        let detours = match (logged, received) {
            (Some(logged), _) if self.next(from).first() == Some(&logged) => 0,
            (Some(_), _) if self.strategy == Strategy::Late => 0,
            (Some(_), _) => before + DETOUR,
            (None, &[message])
                if self.strategy == Strategy::Early && !self.is_awaited(node, message, state[at + 2]) =>
            {
                before + 1
            }
            _ => before + DETOUR * (1 + received.len() as u32),
        };
        let received = self.sets.intern(received);
        Ok(Some(self.reach(&state, Arrival { from, node: node as u32, received, logged, detours })))
    }

    /// Evaluates a step. Returns its result, and how many logged facts and messages it lacks.
    fn moved(&mut self, from: u32, node: usize, received: &[u32], logged: Option<u32>) -> Result<(Moved, usize), Stop> {
        self.transitions += 1;
        if self.transitions > self.budget.max_transitions && !self.is_over {
            return Err(Stop::Bound(Bound::Transitions));
        }
        if self.transitions.is_multiple_of(256) && !self.is_over {
            let growth = self.states.growth() + self.buffers.growth() + self.steps.growth();
            self.budget.check_growth(growth).map_err(Stop::Bound)?;
        }
        let local = self.states.get(from)[node * WORDS];
        let mut arriving = received.to_vec();
        if let Some(logged) = logged {
            arriving.extend_from_slice(&self.logged[logged as usize].input);
            arriving.sort_unstable();
            arriving.dedup();
        }
        let inbox = self.sets.intern(&arriving);
        let moved = self.steps.moved(node as u32, local, inbox, &arriving)?;
        let Some(logged) = logged else { return Ok((moved, 0)) };
        let Logged { sent, holds, .. } = &self.logged[logged as usize];
        let messages = self.steps.sent(moved.sent);
        let mut missing = sent.iter().filter(|message| !messages.chunks_exact(2).any(|sent| sent == *message)).count();
        if !holds.is_empty() {
            let derived = self.steps.derived(node as u32, local, &arriving)?;
            missing += holds.iter().filter(|fact| derived.binary_search(fact).is_err()).count();
        }
        Ok((moved, missing))
    }

    /// Returns the first logged step that cannot be explained, and the runs that come nearest to it.
    fn refused(&mut self, most: usize) -> Result<Found, Bound> {
        let (logged, mut states) = std::mem::take(&mut self.nearest);
        states.truncate(most);
        let Logged { node, ref received, .. } = self.logged[logged];
        let received = received.clone();
        let mut attempts = Vec::new();
        for state in states {
            let in_flight = self.in_flight(state, node);
            let choices = match &received {
                Some(received) => vec![received.clone()],
                None if self.options.complete => vec![Vec::new()],
                None => std::iter::once(Vec::new()).chain(in_flight.iter().map(|&fact| vec![fact])).collect(),
            };
            for received in choices {
                let absent = received.iter().filter(|fact| !in_flight.contains(fact)).count();
                let local = self.states.get(state)[node * WORDS];
                let (next, missing) = match self.moved(state, node, &received, Some(logged as u32)) {
                    // The attempt may be impossible, so its error says nothing about the program.
                    Err(Stop::RuntimeError { .. }) => (local, 0),
                    Err(Stop::Bound(bound)) => return Err(bound),
                    Ok((moved, missing)) => (moved.next, missing),
                };
                attempts.push((absent + missing, state, self.sets.intern(&received), (local, next, absent)));
            }
        }
        attempts.sort_unstable_by_key(|&(differences, state, received, _)| (differences, state, received));
        let mut seen = BTreeSet::new();
        attempts.retain(|&(.., kind)| seen.insert(kind));
        attempts.truncate(3);
        let run = |(_, state, received, _): (usize, u32, u32, _)| {
            let mut run = self.path(state);
            run.push(self.taken(node as u32, received, Some(logged as u32)));
            run
        };
        Ok(Found::Refused { logged, nearest: attempts.into_iter().map(run).collect() })
    }

    fn taken(&self, node: u32, received: u32, logged: Option<u32>) -> Taken {
        let received = self.sets.get(received).iter().map(|&fact| self.steps.fact(FactId(fact)).clone()).collect();
        Taken { node: NodeId(node), received, logged: logged.map(|logged| logged as usize) }
    }

    /// Returns the steps that led to a state.
    fn path(&self, mut state: u32) -> Vec<Taken> {
        let mut path = Vec::new();
        while state != 0 {
            let Arrival { from, node, received, logged, .. } = self.arrivals[state as usize];
            path.push(self.taken(node, received, logged));
            state = from;
        }
        path.reverse();
        path
    }
}

/// Returns for each logged step its place in an order that is likely for a run. It keeps the order of each node, and
/// each message is sent before it arrives, as far as the log says both. Otherwise, it is the order of the log.
fn suggested(log: &[LoggedStep], of_node: &[Vec<u32>]) -> Vec<u32> {
    let mut unsent: FxHashMap<(NodeId, &Fact), usize> = FxHashMap::default();
    for message in log.iter().flat_map(|step| &step.sent) {
        *unsent.entry((message.node, &message.fact)).or_default() += 1;
    }
    let mut in_flight: FxHashMap<(NodeId, &Fact), usize> = FxHashMap::default();
    let mut done = vec![0; of_node.len()];
    let mut ranks = vec![0; log.len()];
    for rank in 0..log.len() as u32 {
        let next = || of_node.iter().zip(&done).filter_map(|(own, &done)| own.get(done).copied());
        let is_ready = |&index: &u32| {
            let LoggedStep { node, received, .. } = &log[index as usize];
            let can_arrive = |fact| {
                let count = |counts: &FxHashMap<_, usize>| counts.get(&(*node, fact)).copied().unwrap_or(0);
                count(&in_flight) > 0 || count(&unsent) == 0
            };
            received.iter().flatten().all(can_arrive)
        };
        let Some(index) = next().filter(is_ready).min().or_else(|| next().min()) else { break };
        let LoggedStep { node, received, sent, .. } = &log[index as usize];
        ranks[index as usize] = rank;
        done[node.0 as usize] += 1;
        for fact in received.iter().flatten() {
            in_flight.entry((*node, fact)).and_modify(|copies| *copies = copies.saturating_sub(1));
        }
        for message in sent {
            let key = (message.node, &message.fact);
            *in_flight.entry(key).or_default() += 1;
            unsent.entry(key).and_modify(|copies| *copies -= 1);
        }
    }
    ranks
}

/// Returns the next choice of indices below `count`, in lexicographic order.
fn following(mut chosen: Vec<usize>, count: usize) -> Option<Vec<usize>> {
    let size = chosen.len();
    let at = (0..size).rev().find(|&at| chosen[at] < count - size + at)?;
    let first = chosen[at] + 1;
    chosen[at..].iter_mut().enumerate().for_each(|(offset, index)| *index = first + offset);
    Some(chosen)
}
