//! Finds steps without faults that make a fact true, from a given state.
//!
//! The search is breadth-first. Each step and each delivered message counts as 1, so it finds a
//! shortest trace. If the search grows, random runs are tried too. Every trace that is returned was
//! replayed with exact message counts.
//!
//! **Why [`Reachability::Impossible`] is right.** It is returned only if the search has taken every
//! step in every state, and no step has failed. Three things make the search smaller, and none
//! loses a sequence of local steps:
//!
//! - A step receives at most one copy of an unordered message. A node sees a set of messages, and
//!   the copies that stay in flight prevent no later step.
//! - More copies of an unordered message than a cap count as any number. This counter abstraction
//!   only adds runs. If the trace that is found needs copies that were never sent, the search
//!   starts over with a higher cap.
//! - States are equal if they differ only in what no later step reads: see `GoalSearch::visit`.
//!
//! For example, if a sends `ping` to b in every step, the cap 1 leaves three contents of the
//! network: no copy, one, and any number. A trace in which b receives three copies after two steps
//! of a then fails its replay, and the cap doubles.

use crate::offers::{StepOffer, offers, step_receiving};
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, NodeId, Program, RelationId, Spelling};
use dedalus::schedule::ScheduledStep;
use dedalus::schedule::parse::parse_global_fact;
use machine::sampling::{random_node, random_step};
use machine::shrink::remove_chunks;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::{Bound, Budget};
use semantics::channels::ChannelContents;
use semantics::eval::EvalError;
use semantics::simulate::{Buffer, Precedence, SavedState};
use semantics::snapshot::{VisibleNodes, located};
use semantics::{Simulation, StepError};
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::Hash;
use std::rc::Rc;

/// Random runs are tried when the search has taken this many steps, and each time this number
/// doubles.
const FIRST_SAMPLING: usize = 1 << 13;

/// The number of steps of a random run, for each node.
const RANDOM_STEPS: usize = 24;

/// The number of caps on copies that are tried: 1, 2, 4 and so on.
const CAP_ATTEMPTS: u32 = 16;

/// What should become true.
#[derive(Debug, Clone)]
pub struct ReachTarget {
    relation: RelationId,
    /// The fact, with its location as first value. `None` stands for any fact of the relation.
    fact: Option<Fact>,
}

impl ReachTarget {
    /// Parses a fact with its location, or the name of a relation.
    ///
    /// # Errors
    /// Returns the mistakes in the text.
    pub fn parse(program: &Program, text: &str) -> Result<ReachTarget, Vec<Diagnostic>> {
        if let Some(relation) = program.relation_named(text) {
            return Ok(ReachTarget { relation, fact: None });
        }
        let name = text.split('(').next().unwrap_or(text).trim();
        let Some(relation) = program.relation_named(name) else {
            return Err(vec![unknown_relation(program, name)]);
        };

        let mut fact = parse_global_fact(program, "fact", text).map_err(|(_, mut errors)| {
            errors.truncate(1);
            if let Some(error) = errors.first_mut() {
                error.help = vec![syntax_help(program, relation, name)];
            }
            errors
        })?;

        // The value of a column that merges is compared in the form in which it is stored.
        if let Some(lattice) = &program.relation(fact.relation).lattice
            && let Some(value) = fact.values.last_mut()
        {
            let error =
                |message: &str| vec![Diagnostic::new(codes::UNKNOWN_FACT_IN_SCHEDULE, message)];
            let stored = lattice.normalize(*value).map_err(|_| error(lattice.expected()))?;
            *value = stored
                .ok_or_else(|| error("an empty value in a column that merges is not a fact"))?;
        }
        Ok(ReachTarget { relation: fact.relation, fact: Some(fact) })
    }

    fn holds(&self, simulation: &mut Simulation<'_>) -> Result<bool, EvalError> {
        let program = simulation.program();
        let matches =
            |fact: &Fact| self.fact.as_ref().is_none_or(|wanted| program.is_below(wanted, fact));
        Ok(current_facts(simulation, self.relation)?.iter().any(matches))
    }
}

fn unknown_relation(program: &Program, name: &str) -> Diagnostic {
    let names = program.relations.iter().map(|relation| relation.name.as_str());
    let help = match nearest(name, names) {
        Some(similar) => format!("did you mean `{similar}`?"),
        None => "write a fact, or the name of a relation".to_string(),
    };
    let message = format!("the program has no relation `{name}`");
    Diagnostic::new(codes::UNKNOWN_FACT_IN_SCHEDULE, message).help(help)
}

fn syntax_help(program: &Program, relation: RelationId, name: &str) -> String {
    let node = if program.spelling == Spelling::Hash { "#node" } else { "node" };
    let columns = ", constant".repeat(program.relation(relation).arity);
    format!("write `{name}({node}{columns})` for one fact, or `{name}` for any fact")
}

/// Returns the facts of a relation that hold in the latest steps, each with its location as first
/// value.
pub(crate) fn current_facts(
    simulation: &mut Simulation<'_>,
    relation: RelationId,
) -> Result<Vec<Fact>, EvalError> {
    let program = simulation.program();
    if program.relation(relation).observer {
        return Ok(simulation.snapshot(relation, VisibleNodes::All)?.unwrap_or_default());
    }
    let mut facts = Vec::new();
    for node in program.node_ids() {
        for fact in simulation.latest(node).into_iter().flatten() {
            if fact.relation == relation {
                facts.push(located(program, node, fact));
            }
        }
    }
    Ok(facts)
}

/// The result of a search for a goal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reachability {
    /// The goal holds after these steps. There are none if it holds already.
    Possible {
        /// The steps.
        steps: Vec<ScheduledStep>,
        /// Whether no other trace has a smaller sum of steps and messages.
        is_shortest: bool,
    },
    /// No steps without faults make the goal true.
    Impossible {
        /// The number of states that were explored.
        states: usize,
    },
}

/// Searches for steps that make a goal true. Afterwards, the simulation is in the same state as
/// before.
///
/// # Errors
/// Returns an error if a limit is reached, or if a rule fails. Then nothing is known about the
/// goal.
pub fn reach(
    simulation: &mut Simulation<'_>,
    goal: &ReachTarget,
    budget: &Budget,
) -> Result<Reachability, EvalError> {
    if goal.holds(simulation)? {
        return Ok(Reachability::Possible { steps: Vec::new(), is_shortest: true });
    }

    let start = simulation.save();
    let rng = ChaCha8Rng::seed_from_u64(0);
    let mut search =
        GoalSearch { simulation, start, goal, budget, rng, transitions: 0, seen: Seen::default() };
    let result = search.run();
    search.simulation.rewind(search.start);
    result
}

/// The states that a search has seen. Their parts are interned to save memory.
#[derive(Default)]
struct Seen {
    facts: HashMap<Vec<Fact>, u64>,
    networks: HashMap<(Buffer, ChannelContents, Precedence), u64>,
    states: HashSet<Vec<u64>>,
}

/// Stands in for the observable facts of a node if they are not needed, or cannot be computed.
const NOT_OBSERVED: u64 = u64::MAX;

fn intern<T: Hash + Eq>(numbers: &mut HashMap<T, u64>, part: T) -> u64 {
    let next = numbers.len() as u64;
    *numbers.entry(part).or_insert(next)
}

/// A state that still has steps to try.
struct FrontierState {
    saved: SavedState,
    /// The offers of each node: the messages in flight to it, and the inputs that it can take.
    offers: Vec<Vec<StepOffer>>,
    /// The index of the [`Arrival`] that led here, or `None` for the start.
    arrival: Option<usize>,
}

/// The step by which a state was first reached.
struct Arrival {
    /// The index of the arrival before it.
    parent: Option<usize>,
    step: ScheduledStep,
}

/// Returns the steps from the start up to and including `last`.
fn trace_to(last: &Arrival, arrivals: &[Arrival]) -> Vec<ScheduledStep> {
    let backwards = std::iter::successors(Some(last), |arrival| Some(&arrivals[arrival.parent?]));
    let mut steps: Vec<_> = backwards.map(|arrival| arrival.step.clone()).collect();
    steps.reverse();
    steps
}

/// A step to try.
struct Candidate {
    state: Rc<FrontierState>,
    node: NodeId,
    /// The indexes of the offers that the node receives, in ascending order.
    chosen: Vec<usize>,
}

type Queue = VecDeque<Candidate>;

impl Candidate {
    /// Enqueues the steps that receive one more offer. Going through the queue again is what makes
    /// each message cost as much as a step.
    fn enqueue_extensions(&self, program: &Program, queue: &mut Queue) {
        let Candidate { state, node, chosen } = self;
        let offers = &state.offers[*node];
        let must_be_alone = |index: usize| program.is_serial(*node) || offers[index].is_input;
        if chosen.iter().any(|&index| must_be_alone(index)) {
            return;
        }

        let first = chosen.last().map_or(0, |last| last + 1);
        for (index, offer) in offers.iter().enumerate().skip(first) {
            let is_in_order = offer.ahead.iter().all(|ahead| chosen.contains(ahead));
            let can_join = chosen.is_empty() || !must_be_alone(index);
            if is_in_order && can_join {
                let chosen = [&chosen[..], &[index]].concat();
                queue.push_back(Candidate { state: state.clone(), node: *node, chosen });
            }
        }
    }
}

struct GoalSearch<'a, 'p> {
    simulation: &'a mut Simulation<'p>,
    start: SavedState,
    goal: &'a ReachTarget,
    budget: &'a Budget,
    rng: ChaCha8Rng,
    transitions: usize,
    seen: Seen,
}

impl GoalSearch<'_, '_> {
    fn run(&mut self) -> Result<Reachability, EvalError> {
        for cap in (0..CAP_ATTEMPTS).map(|exponent| 1 << exponent) {
            let result = self.explore(cap)?;
            let Reachability::Possible { steps, .. } = &result else { return Ok(result) };
            if self.replays(steps)? {
                return Ok(result);
            }
            tracing::info!(cap, "raising the cap: the trace needs copies that were never sent");
        }
        Err(EvalError::Stopped(Bound::Copies))
    }

    /// Searches breadth first, with more than `cap` copies of a message counting as any number.
    fn explore(&mut self, cap: u64) -> Result<Reachability, EvalError> {
        let program = self.simulation.program();
        let mut arrivals: Vec<Arrival> = Vec::new();
        let mut queue = Queue::new();
        self.seen = Seen::default();
        self.simulation.rewind(self.start.clone());
        self.visit(cap);
        self.enqueue_state(None, &mut queue);

        while let Some(candidate) = queue.pop_front() {
            self.transitions += 1;
            if self.transitions > self.budget.max_transitions {
                return Err(EvalError::Stopped(Bound::Transitions));
            }
            if self.transitions >= FIRST_SAMPLING
                && self.transitions.is_power_of_two()
                && let Some(steps) = self.sample()?
            {
                return Ok(Reachability::Possible {
                    steps: self.shorten(steps),
                    is_shortest: false,
                });
            }

            let Candidate { state, node, chosen } = &candidate;
            let step = step_receiving(*node, &state.offers[*node], chosen);
            self.simulation.rewind(state.saved.clone());
            if !self.try_step(&step)? {
                // The node has crashed or must wait, whatever it receives.
                continue;
            }

            let arrival = Arrival { parent: state.arrival, step };
            if self.goal.holds(self.simulation)? {
                let steps = trace_to(&arrival, &arrivals);
                return Ok(Reachability::Possible { steps, is_shortest: true });
            }
            let is_new = self.visit(cap);
            if is_new {
                self.enqueue_state(Some(arrivals.len()), &mut queue);
                arrivals.push(arrival);
            }
            candidate.enqueue_extensions(program, &mut queue);
        }
        Ok(Reachability::Impossible { states: self.seen.states.len() })
    }

    /// Adds a step without messages for each node in the current state.
    fn enqueue_state(&mut self, arrival: Option<usize>, queue: &mut Queue) {
        let program = self.simulation.program();
        let offers = program.node_ids().map(|node| offers(self.simulation, node)).collect();
        let state = Rc::new(FrontierState { saved: self.simulation.save(), offers, arrival });
        queue.extend(program.node_ids().map(|node| Candidate {
            state: state.clone(),
            node,
            chosen: Vec::new(),
        }));
    }

    /// Applies the cap to the current state, remembers the state, and returns whether it is new.
    ///
    /// What no later step reads is left out. A node's step count matters only up to its last timed
    /// event, and with `drift`, relative to the slowest node. The facts that a node shows to
    /// observer rules matter only if such rules derive the goal. Crashed nodes are skipped, because
    /// the search adds no faults, so they are the same in all states.
    fn visit(&mut self, cap: u64) -> bool {
        self.simulation.saturate(cap);
        let GoalSearch { simulation, seen, .. } = self;
        let program = simulation.program();
        let live: Vec<_> =
            program.node_ids().filter(|&node| !simulation.has_crashed(node)).collect();
        let fewest_steps = live.iter().map(|&node| simulation.steps_taken(node)).min().unwrap_or(0);

        let network = (simulation.buffer().clone(), simulation.channels(), simulation.precedence());
        let mut state = vec![intern(&mut seen.networks, network)];
        state.push(intern(&mut seen.facts, simulation.history().iter().cloned().collect()));
        state.extend(simulation.inputs_taken().iter().copied().map(u64::from));

        let reads_snapshots = program.relation(self.goal.relation).observer;
        for node in live {
            let steps = simulation.steps_taken(node);
            let lead = if program.delivery.drift.is_some() { steps - fewest_steps } else { 0 };
            let carried =
                intern(&mut seen.facts, simulation.carried(node).iter().cloned().collect());
            let observable = if reads_snapshots && let Ok(facts) = simulation.shown(node) {
                intern(&mut seen.facts, facts.iter().cloned().collect())
            } else {
                NOT_OBSERVED
            };
            state.extend([
                steps.min(simulation.last_event(node)),
                lead,
                u64::from(simulation.boots(node)),
                carried,
                observable,
            ]);
        }
        seen.states.insert(state)
    }

    /// Takes a step, and returns whether the network allows it.
    fn try_step(&mut self, step: &ScheduledStep) -> Result<bool, EvalError> {
        match self.simulation.deliver(step) {
            Err(StepError::Eval(error) | StepError::Observe(error)) => Err(error),
            Err(_) => Ok(false),
            Ok(_) => Ok(true),
        }
    }

    /// Returns whether the steps are possible with exact message counts, and make the goal true.
    fn replays(&mut self, steps: &[ScheduledStep]) -> Result<bool, EvalError> {
        self.simulation.rewind(self.start.clone());
        for step in steps {
            if !self.try_step(step)? {
                return Ok(false);
            }
        }
        self.goal.holds(self.simulation)
    }

    /// Tries random runs, with half as many steps in total as the search has taken.
    fn sample(&mut self) -> Result<Option<Vec<ScheduledStep>>, EvalError> {
        let program = self.simulation.program();
        let length = RANDOM_STEPS * program.nodes.len();
        for _ in 0..(self.transitions / 2).div_ceil(length) {
            self.simulation.rewind(self.start.clone());
            let probability = self.rng.random_range(0.2..1.0);
            let mut steps = Vec::new();
            for _ in 0..length {
                let node = random_node(program, &mut self.rng);
                let mut step = random_step(self.simulation, node, probability, &mut self.rng);
                step.faults.clear();
                if self.try_step(&step)? {
                    steps.push(step);
                    if self.goal.holds(self.simulation)? {
                        return Ok(Some(steps));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Removes steps and messages for as long as the goal still becomes true.
    fn shorten(&mut self, mut steps: Vec<ScheduledStep>) -> Vec<ScheduledStep> {
        loop {
            let before = steps.clone();
            remove_chunks(steps.len(), |chunk| {
                self.try_change(&mut steps, |shorter| drop(shorter.drain(chunk)));
                steps.len()
            });
            for index in (0..steps.len()).rev() {
                remove_chunks(steps[index].deliver.len(), |chunk| {
                    self.try_change(&mut steps, |shorter| {
                        drop(shorter[index].deliver.drain(chunk))
                    });
                    steps[index].deliver.len()
                });
            }
            if steps == before {
                return steps;
            }
        }
    }

    /// Changes the steps if the goal then still becomes true.
    fn try_change(
        &mut self,
        steps: &mut Vec<ScheduledStep>,
        change: impl FnOnce(&mut Vec<ScheduledStep>),
    ) {
        let mut changed = steps.clone();
        change(&mut changed);
        if self.budget.check().is_ok() && self.replays(&changed) == Ok(true) {
            *steps = changed;
        }
    }
}
