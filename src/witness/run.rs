//! Simulates one fair run of a program until it repeats itself.
//!
//! A [`Chooser`] selects the first steps: nothing (`fifo`), a random generator, or a schedule. Then
//! the run is finished in rounds. In each round, every node in order takes one step that delivers
//! everything in flight to it, or several steps with one message each.
//!
//! Rounds take the steps of `must` rules, but no inputs. With `timely`, they deliver no timers.
//! Instead, the timer that has waited longest fires after each round that leaves the system quiet,
//! and whenever the rounds loop without it.
//!
//! Rounds contain no choices. So once all events are over, two round boundaries with equal carried
//! facts and messages in flight enclose a loop. The run is fair, because every node takes a step in
//! the loop and no message survives two rounds. [`lasso`] confirms this. If a node has infinitely
//! many states, the run may never repeat, and a limit ends it.

use dedalus::program::{Fact, Feature, LocatedFact, NodeId, Order, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::{LassoError, LassoRun, lasso};
use semantics::simulate::{Impossible, REFERENCE, Simulation, Simulator, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// How the steps before the rounds are chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Policy {
    /// No such steps: the run consists of rounds from the start.
    Fifo,
    /// Random steps of random nodes, determined by this seed.
    Seeded(u64),
}

/// A simulated run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// The choices of the run. It has a loop if the run was closed.
    pub schedule: Schedule,
    /// The steps of the run.
    pub records: Vec<StepRecord>,
    /// How the run ended.
    pub end: End,
}

/// The reason why a simulation ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// The run repeats a loop forever and is fair.
    Closed(LassoRun),
    /// The simulation reached a limit.
    Stopped(Bound),
    /// A rule failed with a runtime error in this step, which is not part of the run.
    RuntimeError(ScheduledStep, EvalError),
    /// The chooser ended the run.
    Left,
}

/// The possible steps of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeChoices {
    /// The node.
    pub node: NodeId,
    /// The messages in flight to the node, with the number of copies.
    pub in_flight: Vec<Delivered>,
    /// The messages on ordered channels, by sender and connection. Each channel has one set for
    /// each step that sent something, the oldest first.
    pub channels: Vec<(NodeId, Vec<BTreeSet<Fact>>)>,
    /// The inputs that the node can take instead of messages, as offers of `may` rules.
    pub inputs: Vec<Fact>,
    /// Whether the node receives at most one message in each step.
    pub serial: bool,
    /// Whether the node has crashed.
    pub crashed: bool,
}

impl NodeChoices {
    /// One step that delivers everything, or one step for each copy if the node receives one
    /// message at a time.
    fn together(&self) -> Vec<ScheduledStep> {
        if self.crashed {
            return Vec::new();
        }
        if !self.serial || self.in_flight.is_empty() {
            return vec![ScheduledStep::of(self.node, self.in_flight.clone())];
        }
        let ordered = self.channels.iter().flat_map(|(from, sets)| {
            sets.iter().flatten().map(|fact| Delivered {
                fact: fact.clone(),
                from: Some(*from),
                copies: 1,
            })
        });
        let others = self.unordered().flat_map(|copies| {
            (0..copies.copies)
                .map(|_| Delivered { copies: 1, ..copies.clone() })
                .collect::<Vec<_>>()
        });
        ordered.chain(others).map(|copy| ScheduledStep::of(self.node, [copy])).collect()
    }

    /// The messages in flight that are not on an ordered channel.
    pub fn unordered(&self) -> impl Iterator<Item = &Delivered> {
        self.in_flight.iter().filter(|copies| copies.from.is_none())
    }

    /// A step that delivers nothing, then one step for each message.
    fn apart(&self) -> Vec<ScheduledStep> {
        if self.serial || self.crashed {
            return self.together();
        }
        let one = |copies: &Delivered| ScheduledStep::of(self.node, [copies.clone()]);
        std::iter::once(ScheduledStep::of(self.node, []))
            .chain(self.in_flight.iter().map(one))
            .collect()
    }
}

/// A choice of a [`Chooser`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Choice {
    /// Take this step.
    Step(ScheduledStep),
    /// Continue in rounds until the run repeats itself.
    Finish,
    /// Like [`Choice::Finish`], but with several steps in each round. Every node takes an empty
    /// step, and then one step for each message in flight to it, with all copies.
    ///
    /// With ordered channels, this is the same as [`Choice::Finish`], because the number of copies
    /// would grow.
    FinishApart,
    /// End the run here.
    Leave,
}

/// Selects the steps of a run.
pub trait Chooser {
    /// Returns the next choice. `choices` has the possible steps of each node, in order.
    fn choose(&mut self, program: &Program, choices: &[NodeChoices]) -> Choice;

    /// Reports that the last step was impossible. [`Chooser::choose`] is called again afterwards.
    fn refused(&mut self) {}
}

/// Simulates one fair run according to `policy`.
pub fn run(program: &Program, policy: Policy, budget: &Budget) -> Run {
    run_with(REFERENCE, program, policy, budget)
}

/// Like [`run`], with any simulator.
pub fn run_with(simulator: Simulator, program: &Program, policy: Policy, budget: &Budget) -> Run {
    let progress = Progress::new(simulator, program, budget);
    match policy {
        Policy::Fifo => follow(progress, &mut Rounds::default()),
        Policy::Seeded(seed) => follow(progress, &mut Random::new(program, seed)),
    }
}

/// Simulates one run whose first steps `chooser` selects.
pub fn interact(program: &Program, chooser: &mut dyn Chooser, budget: &Budget) -> Run {
    follow(Progress::new(REFERENCE, program, budget), chooser)
}

fn follow(mut progress: Progress<'_>, chooser: &mut dyn Chooser) -> Run {
    let program = progress.simulation.program();
    loop {
        let choices = progress.choices();
        match chooser.choose(program, &choices) {
            Choice::Step(step) => match progress.step(&step) {
                Ok(()) => {}
                Err(Stop::End(end)) => return progress.end(end),
                Err(Stop::Refused(_)) => chooser.refused(),
            },
            Choice::Finish => return progress.finish(NodeChoices::together),
            Choice::FinishApart if program.order == Order::Any => {
                return progress.finish(NodeChoices::apart);
            }
            Choice::FinishApart => return progress.finish(NodeChoices::together),
            Choice::Leave => return progress.end(End::Left),
        }
    }
}

/// A run that is being simulated.
struct Progress<'p> {
    simulator: Simulator,
    simulation: Simulation<'p>,
    budget: Budget,
    records: Vec<StepRecord>,
    /// The steps of each node that `drift` has cut from its last round. This is `None`, and each
    /// round starts afresh, until that turns out to starve a message.
    postponed: Option<BTreeMap<NodeId, Vec<ScheduledStep>>>,
}

/// The reason why a step was not taken.
enum Stop {
    End(End),
    Refused(Impossible),
}

impl<'p> Progress<'p> {
    fn new(simulator: Simulator, program: &'p Program, budget: &Budget) -> Self {
        let simulation = simulator(program, budget);
        Progress {
            simulator,
            simulation,
            budget: budget.clone(),
            records: Vec::new(),
            postponed: None,
        }
    }

    fn choices(&mut self) -> Vec<NodeChoices> {
        let mut nodes: Vec<NodeChoices> =
            self.simulation.program().node_ids().map(|node| self.choices_of(node)).collect();
        for of in &mut nodes {
            // If the idle step fails, the run reports the error when it takes this step.
            of.inputs = self.simulation.offers(of.node).unwrap_or_default();
        }
        nodes
    }

    fn choices_of(&self, node: NodeId) -> NodeChoices {
        NodeChoices {
            node,
            in_flight: self.simulation.in_flight_to(node),
            channels: (self.simulation.channels().iter())
                .filter(|&(&(_, to, _), _)| to == node)
                .map(|(&(from, ..), sets)| (from, sets.clone()))
                .collect(),
            inputs: Vec::new(),
            serial: self.simulation.program().is_serial(node),
            crashed: self.simulation.has_crashed(node),
        }
    }

    fn step(&mut self, step: &ScheduledStep) -> Result<(), Stop> {
        if self.records.len() >= self.budget.max_transitions {
            return Err(Stop::End(End::Stopped(Bound::Transitions)));
        }
        let record = self.simulation.deliver(step).map_err(|why| match (why.bound(), why) {
            (Some(bound), _) => Stop::End(End::Stopped(bound)),
            (None, Impossible::Eval(error) | Impossible::Observe(error)) => {
                Stop::End(End::RuntimeError(step.clone(), error))
            }
            (None, why) => Stop::Refused(why),
        })?;
        self.records.push(record);
        Ok(())
    }

    fn schedule(&self, stem: usize) -> Schedule {
        let (stem, cycle) = self.records.split_at(stem);
        let stem =
            stem.iter().map(|record| record.scheduled().with_waiting_loops(Vec::new())).collect();
        Schedule { stem, cycle: cycle.iter().map(StepRecord::scheduled).collect() }
    }

    fn end(self, end: End) -> Run {
        Run { schedule: self.schedule(self.records.len()), records: self.records, end }
    }

    /// Continues in rounds until a round boundary is equal to an earlier one. `round` returns the
    /// steps of one node in a round; together they deliver everything in flight to it.
    fn finish(mut self, round: fn(&NodeChoices) -> Vec<ScheduledStep>) -> Run {
        let program = self.simulation.program();
        let mut boundaries: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        let mut timers = Vec::new();
        loop {
            if let Some(settled) = self.simulation.settled() {
                let state = (settled, timers.clone(), self.leads(), self.postponed_deliveries());
                let now = self.records.len();
                if let Some(visits) = boundaries.get(&state) {
                    let schedule = self.schedule(visits[0]);
                    match lasso(&mut (self.simulator)(program, &self.budget), &schedule) {
                        Ok(run) => return closed(schedule, run),
                        // Apart from limits, only an idle step can fail, which `must` evaluates
                        // although the run avoids it.
                        Err(LassoError::Impossible(step)) => {
                            return self.end(step.why.bound().map_or(End::Left, End::Stopped));
                        }
                        Err(LassoError::MessageStarved(message)) if timers.contains(&message) => {
                            if let Err(end) =
                                self.fire_overdue(&mut timers, visits[visits.len() - 1])
                            {
                                return self.end(end);
                            }
                        }
                        Err(LassoError::MessageStarved(_) | LassoError::ChannelStarved { .. })
                            if self.postponed.is_none() =>
                        {
                            self.postponed = Some(BTreeMap::new());
                            boundaries.clear();
                        }
                        // Rounds give no fair loop, for example because the network has no nodes.
                        Err(_) => return self.end(End::Left),
                    }
                }
                if boundaries.len() >= self.budget.max_states {
                    return self.end(End::Stopped(Bound::States));
                }
                boundaries.entry(state).or_default().push(now);
            }
            if let Err(end) = self.take_round(round).and_then(|()| self.fire_timely(&mut timers)) {
                return self.end(end);
            }
        }
    }

    /// Returns how many steps each running node is ahead of the slowest one, if the program limits
    /// that. A loop must restore these leads.
    fn leads(&self) -> Vec<u64> {
        let program = self.simulation.program();
        let running = program
            .node_ids()
            .filter(|&node| program.has(Feature::Drift) && !self.simulation.has_crashed(node));
        let steps: Vec<u64> = running.map(|node| self.simulation.steps_taken(node)).collect();
        let slowest = steps.iter().copied().min().unwrap_or(0);
        steps.iter().map(|steps| steps - slowest).collect()
    }

    fn postponed_deliveries(&self) -> Vec<(NodeId, Vec<Delivered>)> {
        let steps = self.postponed.iter().flat_map(BTreeMap::values).flatten();
        steps.map(|step| (step.node, step.deliver.clone())).collect()
    }

    fn take_round(&mut self, round: fn(&NodeChoices) -> Vec<ScheduledStep>) -> Result<(), End> {
        let program = self.simulation.program();
        for node in program.node_ids() {
            let mut of = self.choices_of(node);
            of.in_flight.retain(|copies| {
                !(program.environment.timely && program.is_timer(copies.fact.relation))
            });
            let resumed = self.postponed.as_mut().and_then(|postponed| postponed.remove(&node));
            let steps = resumed.unwrap_or_else(|| round(&of));
            for (at, step) in steps.iter().enumerate() {
                match self.step(step) {
                    Ok(()) => {}
                    Err(Stop::End(end)) => return Err(end),
                    // The node waits for the others, and takes the remaining steps in the next
                    // round.
                    Err(Stop::Refused(Impossible::TooFarAhead { .. })) => {
                        if let Some(postponed) = &mut self.postponed {
                            postponed.insert(node, steps[at..].to_vec());
                        }
                        break;
                    }
                    // An earlier step of the round has cancelled the timer.
                    Err(Stop::Refused(Impossible::NotInFlight { fact, .. }))
                        if program.is_timer(fact.relation) => {}
                    Err(Stop::Refused(_)) => {
                        unreachable!("internal error: what is in flight cannot be delivered")
                    }
                }
            }
            self.take_obligations(node)?;
        }
        Ok(())
    }

    /// Takes each step that the `must` rules of a node offer now, unless an earlier one makes it
    /// impossible.
    fn take_obligations(&mut self, node: NodeId) -> Result<(), End> {
        let program = self.simulation.program();
        let idle = |node| ScheduledStep::of(node, []);
        // If the idle step fails, taking it reports the error.
        let Ok(offers) = self.simulation.obligations(node) else {
            return self.try_step(&idle(node)).map(drop);
        };
        for offer in offers {
            for other in program.node_ids().filter(|_| program.has(Feature::Drift)) {
                if self.simulation.steps_taken(other) < self.simulation.steps_taken(node) {
                    self.try_step(&idle(other))?;
                }
            }
            self.try_step(&idle(node).with_input(Some(offer)))?;
        }
        Ok(())
    }

    /// Takes a step if it is possible, and returns whether it was.
    fn try_step(&mut self, step: &ScheduledStep) -> Result<bool, End> {
        match self.step(step) {
            Err(Stop::End(end)) => Err(end),
            result => Ok(result.is_ok()),
        }
    }

    /// Fires the first of `timers` that stays set in the loop from step `start` on. If a timer has
    /// fired in that loop, it is no waiting loop, and so the rounds have to go on first.
    fn fire_overdue(&mut self, timers: &mut Vec<LocatedFact>, start: usize) -> Result<(), End> {
        let mut delivered = self.records[start..].iter().flat_map(|record| &record.delivered);
        if delivered.any(|one| self.simulation.program().is_timer(one.fact.relation)) {
            return Ok(());
        }
        let stays = |timer: &LocatedFact| {
            !self.records[start..]
                .iter()
                .any(|one| one.node == timer.node && one.cancelled.contains(&timer.fact))
        };
        let at = timers.iter().position(stays).ok_or(End::Stopped(Bound::Timely))?;
        let timer = timers.remove(at);
        let mut waiting = self.schedule(start).cycle;
        // With `drift`, the node may have to wait for its turn in the loop.
        for _ in 0..waiting.len() {
            if self.try_step(&firing(&timer).with_waiting_loops(vec![waiting.clone()]))? {
                return Ok(());
            }
            self.try_step(&waiting[0])?;
            waiting.rotate_left(1);
        }
        Err(End::Stopped(Bound::Timely))
    }

    /// With `timely`, fires the first of `timers` if the system is quiet. The list has the timers
    /// that are set, in the order in which they were set.
    fn fire_timely(&mut self, timers: &mut Vec<LocatedFact>) -> Result<(), End> {
        let (program, set) = (self.simulation.program(), self.simulation.buffer());
        if !program.environment.timely {
            return Ok(());
        }
        timers.retain(|timer| set.contains_key(timer));
        let new = set
            .keys()
            .filter(|timer| program.is_timer(timer.fact.relation) && !timers.contains(timer));
        timers.extend(new.cloned().collect::<Vec<_>>());
        if !timers.is_empty() && self.simulation.is_quiet() && self.try_step(&firing(&timers[0]))? {
            timers.remove(0);
        }
        Ok(())
    }
}

fn firing(timer: &LocatedFact) -> ScheduledStep {
    ScheduledStep::of(timer.node, [Delivered { fact: timer.fact.clone(), from: None, copies: 1 }])
}

fn closed(schedule: Schedule, run: LassoRun) -> Run {
    Run { schedule, records: run.records.clone(), end: End::Closed(run) }
}

/// A chooser that takes the given steps, and then finishes the run in rounds.
#[derive(Debug, Default)]
pub struct Rounds(pub std::vec::IntoIter<ScheduledStep>);

impl Chooser for Rounds {
    fn choose(&mut self, _: &Program, _: &[NodeChoices]) -> Choice {
        self.0.next().map_or(Choice::Finish, Choice::Step)
    }
}

/// A chooser that selects random steps of random nodes. A seed gives the same run on every machine.
#[derive(Debug)]
pub struct Random {
    generator: ChaCha8Rng,
    left: usize,
}

impl Random {
    /// Maximum number of random steps per node.
    const STEPS: usize = 12;

    /// Creates the chooser for a seed.
    pub fn new(program: &Program, seed: u64) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        let left = generator.random_range(0..=Self::STEPS.saturating_mul(program.nodes.len()));
        Random { generator, left }
    }

    fn deliver(&mut self, order: Order, of: &NodeChoices) -> Vec<Delivered> {
        // One third of the steps deliver nothing, so that messages wait. The others deliver some
        // copies of some messages.
        if self.generator.random_range(0..3) == 0 {
            return Vec::new();
        }
        if of.serial {
            let steps = of.together();
            return steps[self.generator.random_range(0..steps.len())].deliver.clone();
        }
        let mut deliver = Vec::new();
        if order == Order::Fifo {
            of.channels.iter().for_each(|(from, sets)| self.draw(*from, sets, &mut deliver));
        }
        for Delivered { fact, copies, .. } in of.unordered() {
            let number = if self.generator.random_range(0..2) == 0 {
                0
            } else {
                self.generator.random_range(1..=*copies)
            };
            if number > 0 {
                deliver.push(Delivered { fact: fact.clone(), from: None, copies: number });
            }
        }
        deliver
    }

    /// Delivers part of a channel in order: some complete sets and a part of the next one.
    fn draw(&mut self, from: NodeId, sets: &[BTreeSet<Fact>], deliver: &mut Vec<Delivered>) {
        let whole = self.generator.random_range(0..=sets.len());
        for (index, set) in sets.iter().enumerate().take(whole + 1) {
            for fact in set {
                if index < whole || self.generator.random_range(0..2) == 0 {
                    deliver.push(Delivered { fact: fact.clone(), from: Some(from), copies: 1 });
                }
            }
        }
    }
}

impl Chooser for Random {
    fn choose(&mut self, program: &Program, choices: &[NodeChoices]) -> Choice {
        if self.left == 0 || choices.is_empty() {
            return Choice::Finish;
        }
        self.left -= 1;
        let of = &choices[self.generator.random_range(0..choices.len())];
        if !of.inputs.is_empty() && self.generator.random_range(0..4) == 0 {
            let input = of.inputs[self.generator.random_range(0..of.inputs.len())].clone();
            return Choice::Step(ScheduledStep::of(of.node, []).with_input(Some(input)));
        }
        let deliver = self.deliver(program.order, of);
        Choice::Step(ScheduledStep::of(of.node, deliver))
    }
}
