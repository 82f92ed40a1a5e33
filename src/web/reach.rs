//! What would have to arrive for a fact to hold? Finds steps without faults that make it true, from
//! a given state.
//!
//! The search is breadth-first. Each step and each delivered message counts as 1, so it finds a
//! shortest way. If the search grows, random runs are tried too. Every way that is returned was
//! replayed with exact message counts.
//!
//! **Why [`Reach::Impossible`] is right.** It is returned only if the search has taken every step
//! in every state, and no step has failed. Three things make the search smaller, and none loses a
//! sequence of local steps:
//!
//! - A step receives at most one copy of an unordered message. A node sees a set of messages, and
//!   the copies that stay in flight prevent no later step.
//! - More copies of an unordered message than a cap count as any number. This only adds runs. If
//!   the way that is found needs copies that were never sent, the search starts over with a higher
//!   cap.
//! - States are equal if they differ only in what no later step reads: see `GoalSearch::is_new`.

use crate::offers::{Offer, offers, step};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::resolve::nearest;
use dedalus::program::{Fact, NodeId, Program, RelationId, Spelling};
use dedalus::schedule::ScheduledStep;
use dedalus::schedule::parse::parse_global_fact;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::{Bound, Budget};
use semantics::channels::Contents;
use semantics::eval::EvalError;
use semantics::simulate::{Buffer, Moment};
use semantics::{Impossible, Simulation};
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::Hash;
use std::rc::Rc;

/// Random runs are tried when the search has taken this many steps, and each time this number
/// doubles.
const LARGE: usize = 1 << 13;

/// The number of steps of a random run, for each node.
const RANDOM_STEPS: usize = 24;

/// What should become true.
#[derive(Debug, Clone)]
pub struct Goal {
    relation: RelationId,
    /// The fact, with its location as first value. `None` stands for any fact of the relation.
    fact: Option<Fact>,
}

impl Goal {
    /// Parses a fact with its location, or the name of a relation.
    ///
    /// # Errors
    /// Returns the mistakes in the text.
    pub fn parse(program: &Program, text: &str) -> Result<Goal, Vec<Diagnostic>> {
        if let Some(relation) = program.relation_named(text) {
            return Ok(Goal { relation, fact: None });
        }
        let name = text.split('(').next().unwrap_or(text).trim();
        let Some(relation) = program.relation_named(name) else {
            let similar =
                nearest(name, program.relations.iter().map(|relation| relation.name.as_str()));
            let help = similar.map_or("write a fact, or the name of a relation".into(), |name| {
                format!("did you mean `{name}`?")
            });
            let message = format!("the program has no relation `{name}`");
            return Err(vec![Diagnostic::new(codes::UNKNOWN_FACT_IN_SCHEDULE, message).help(help)]);
        };
        let mut fact = parse_global_fact(program, "fact", text).map_err(|(_, mistakes)| {
            let node = if program.spelling == Spelling::Hash { "#node" } else { "node" };
            let columns = ", constant".repeat(program.relation(relation).arity);
            let help = vec![format!(
                "write `{name}({node}{columns})` for one fact, or `{name}` for any fact"
            )];
            Vec::from_iter(
                mistakes.into_iter().next().map(|mistake| Diagnostic { help, ..mistake }),
            )
        })?;
        if let Some((lattice, value)) =
            program.relation(fact.relation).lattice.as_ref().zip(fact.values.last_mut())
        {
            let wrong =
                |message: &str| vec![Diagnostic::new(codes::UNKNOWN_FACT_IN_SCHEDULE, message)];
            let stored = lattice.admit(*value).map_err(|_| wrong(lattice.expected()))?;
            *value = stored
                .ok_or_else(|| wrong("an empty value in a column that merges is not a fact"))?;
        }
        Ok(Goal { relation: fact.relation, fact: Some(fact) })
    }

    fn holds(&self, simulation: &mut Simulation<'_>) -> Result<bool, EvalError> {
        let program = simulation.program();
        let matches =
            |fact: &Fact| self.fact.as_ref().is_none_or(|wanted| program.is_below(wanted, fact));
        Ok(current(simulation, self.relation)?.iter().any(matches))
    }
}

/// Returns the facts of a relation that hold in the latest steps, each with its location as first
/// value.
pub(crate) fn current(
    simulation: &mut Simulation<'_>,
    relation: RelationId,
) -> Result<Vec<Fact>, EvalError> {
    let program = simulation.program();
    if program.relation(relation).observer {
        return Ok(simulation.snapshot(relation, false)?.unwrap_or_default());
    }
    let mut facts = Vec::new();
    for node in program.node_ids() {
        for fact in
            simulation.latest(node).into_iter().flatten().filter(|fact| fact.relation == relation)
        {
            let values = std::iter::once(program.node_value(node))
                .chain(fact.values.iter().copied())
                .collect();
            facts.push(Fact { relation, values });
        }
    }
    Ok(facts)
}

/// The result of a search for a goal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// The goal holds after these steps. There are none if it holds already.
    Possible {
        /// The steps.
        steps: Vec<ScheduledStep>,
        /// Whether no other way has a smaller sum of steps and messages.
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
    goal: &Goal,
    budget: &Budget,
) -> Result<Reach, EvalError> {
    if goal.holds(simulation)? {
        return Ok(Reach::Possible { steps: Vec::new(), is_shortest: true });
    }
    let (start, generator) = (simulation.moment(), ChaCha8Rng::seed_from_u64(0));
    let mut search = GoalSearch {
        simulation,
        start,
        goal,
        budget,
        generator,
        transitions: 0,
        seen: Seen::default(),
    };
    let found = search.run();
    search.simulation.rewind(search.start);
    found
}

/// The states that a search has seen. Their parts are numbered to save memory.
#[derive(Default)]
struct Seen {
    facts: HashMap<Vec<Fact>, u64>,
    networks: HashMap<(Buffer, Contents), u64>,
    states: HashSet<Vec<u64>>,
}

fn number<T: Hash + Eq>(numbers: &mut HashMap<T, u64>, part: T) -> u64 {
    let next = numbers.len() as u64;
    *numbers.entry(part).or_insert(next)
}

/// A state that still has steps to try.
struct Open {
    moment: Moment,
    /// The messages in flight to each node.
    offers: Vec<Vec<Offer>>,
    /// The index of the step that led here.
    arrival: Option<usize>,
}

/// Steps to try: a state, a node, and the indexes of the chosen offers in ascending order.
type Queue = VecDeque<(Rc<Open>, NodeId, Vec<usize>)>;

struct GoalSearch<'a, 'p> {
    simulation: &'a mut Simulation<'p>,
    start: Moment,
    goal: &'a Goal,
    budget: &'a Budget,
    generator: ChaCha8Rng,
    transitions: usize,
    seen: Seen,
}

impl GoalSearch<'_, '_> {
    fn run(&mut self) -> Result<Reach, EvalError> {
        for cap in (0..16).map(|exponent| 1 << exponent) {
            match self.explore(cap)? {
                Reach::Possible { steps, .. } if !self.replays(&steps)? => {}
                found => return Ok(found),
            }
        }
        Err(EvalError::Stopped(Bound::Copies))
    }

    fn explore(&mut self, cap: u64) -> Result<Reach, EvalError> {
        let program = self.simulation.program();
        let mut arrivals: Vec<(Option<usize>, ScheduledStep)> = Vec::new();
        let mut queue = Queue::new();
        self.seen = Seen::default();
        self.simulation.rewind(self.start.clone());
        self.is_new(cap);
        self.open(None, &mut queue);
        while let Some((state, node, chosen)) = queue.pop_front() {
            self.transitions += 1;
            if self.transitions > self.budget.max_transitions {
                return Err(EvalError::Stopped(Bound::Transitions));
            }
            if self.transitions >= LARGE
                && self.transitions.is_power_of_two()
                && let Some(steps) = self.sample()?
            {
                return Ok(Reach::Possible { steps: self.shorten(steps)?, is_shortest: false });
            }
            let offers = &state.offers[node.0 as usize];
            let step = step(node, offers, &chosen);
            self.simulation.rewind(state.moment.clone());
            if !self.take(&step)? {
                // The node has crashed or must wait, whatever it receives.
                continue;
            }
            if self.goal.holds(self.simulation)? {
                let earlier = std::iter::successors(state.arrival, |&index| arrivals[index].0);
                let mut steps = vec![step];
                steps.extend(earlier.map(|index| arrivals[index].1.clone()));
                steps.reverse();
                return Ok(Reach::Possible { steps, is_shortest: true });
            }
            if self.is_new(cap) {
                self.open(Some(arrivals.len()), &mut queue);
                arrivals.push((state.arrival, step));
            }
            if chosen.iter().all(|&index| !program.is_serial(node) && !offers[index].is_input) {
                let later = chosen.last().map_or(0, |last| last + 1)..offers.len();
                let ready = later.filter(|&next| {
                    offers[next].ahead.clone().all(|ahead| chosen.contains(&ahead))
                });
                let ready = ready.filter(|&next| chosen.is_empty() || !offers[next].is_input);
                queue.extend(
                    ready.map(|next| (state.clone(), node, [&chosen[..], &[next]].concat())),
                );
            }
        }
        Ok(Reach::Impossible { states: self.seen.states.len() })
    }

    /// Adds a step without messages for each node in the current state.
    fn open(&mut self, arrival: Option<usize>, queue: &mut Queue) {
        let program = self.simulation.program();
        let offers = program.node_ids().map(|node| offers(self.simulation, node)).collect();
        let state = Rc::new(Open { moment: self.simulation.moment(), offers, arrival });
        queue.extend(program.node_ids().map(|node| (state.clone(), node, Vec::new())));
    }

    /// Applies the cap to the current state, remembers the state, and returns whether it is new.
    ///
    /// The number of steps of a node matters only up to its last event, and for `drift`. Only
    /// observer rules read snapshots. The same nodes have crashed in all states.
    fn is_new(&mut self, cap: u64) -> bool {
        self.simulation.saturate(cap);
        let GoalSearch { simulation, seen, .. } = self;
        let program = simulation.program();
        let live: Vec<_> =
            program.node_ids().filter(|&node| !simulation.has_crashed(node)).collect();
        let least = live.iter().map(|&node| simulation.steps_taken(node)).min().unwrap_or(0);
        let mut state =
            vec![number(&mut seen.networks, (simulation.buffer().clone(), simulation.channels()))];
        state.push(number(&mut seen.facts, simulation.history().iter().cloned().collect()));
        state.extend(simulation.inputs_taken().iter().copied().map(u64::from));
        for node in live {
            let steps = simulation.steps_taken(node);
            let is_observed = program.relation(self.goal.relation).observer;
            let shown = is_observed.then(|| simulation.shown(node).ok()).flatten();
            state.extend([
                steps.min(simulation.last_event(node)),
                program.delivery.drift.map_or(0, |_| steps - least),
                u64::from(simulation.boots(node)),
                number(&mut seen.facts, simulation.carried(node).iter().cloned().collect()),
                shown.map_or(u64::MAX, |facts| {
                    number(&mut seen.facts, facts.iter().cloned().collect())
                }),
            ]);
        }
        seen.states.insert(state)
    }

    /// Takes a step, and returns whether the network allows it.
    fn take(&mut self, step: &ScheduledStep) -> Result<bool, EvalError> {
        match self.simulation.deliver(step) {
            Err(Impossible::Eval(error) | Impossible::Observe(error)) => Err(error),
            taken => Ok(taken.is_ok()),
        }
    }

    /// Returns whether the steps are possible with exact message counts, and make the goal true.
    fn replays(&mut self, steps: &[ScheduledStep]) -> Result<bool, EvalError> {
        self.simulation.rewind(self.start.clone());
        for step in steps {
            if !self.take(step)? {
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
            let share = self.generator.random_range(0.2..1.0);
            let mut steps = Vec::new();
            for _ in 0..length {
                let node = NodeId(self.generator.random_range(0..program.nodes.len() as u32));
                let offers = offers(self.simulation, node);
                let most = if program.is_serial(node) { 1 } else { offers.len() };
                let chosen =
                    (0..offers.len()).filter(|_| self.generator.random_bool(share)).take(most);
                let step = step(node, &offers, &chosen.collect::<Vec<_>>());
                if self.take(&step)? {
                    steps.push(step);
                    if self.goal.holds(self.simulation)? {
                        return Ok(Some(steps));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Removes single steps and messages for as long as the goal still becomes true.
    fn shorten(&mut self, mut steps: Vec<ScheduledStep>) -> Result<Vec<ScheduledStep>, EvalError> {
        loop {
            let before = steps.clone();
            for index in (0..steps.len()).rev() {
                let step = steps.remove(index);
                if self.replays(&steps)? {
                    continue;
                }
                steps.insert(index, step);
                for place in (0..steps[index].deliver.len()).rev() {
                    let message = steps[index].deliver.remove(place);
                    if !self.replays(&steps)? {
                        steps[index].deliver.insert(place, message);
                    }
                }
            }
            if steps == before {
                return Ok(steps);
            }
        }
    }
}
