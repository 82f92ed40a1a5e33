//! Simulates one fair run of a program until it repeats itself.
//!
//! The first steps are [`random`], come from a [`Chooser`], or follow [`priorities`]. Then
//! [`round_robin`] finishes the run in *rounds*, in which each node in turn receives everything in
//! flight to it.
//!
//! Callers that need many short runs take their steps from [`sampling`], which is cheaper.

mod priorities;
mod random;
mod round_robin;
pub mod sampling;
pub mod shrink;

pub use priorities::{Continuation, run_by_priority};

use dedalus::program::{Fact, Feature, NodeId, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use semantics::budget::{Bound, Budget};
use semantics::channels::MessageCopy;
use semantics::eval::EvalError;
use semantics::replay::LassoRun;
use semantics::simulate::{Simulation, Simulator, StepError, StepRecord};

/// How the steps before the rounds are chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SchedulingPolicy {
    /// No such steps: the run consists of rounds from the start.
    Fifo,
    /// Random steps, with the faults that the program allows, determined by this seed.
    Seeded(u64),
}

/// A simulated run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SimulatedRun {
    /// The choices of the run. It has a loop only if the run ends with [`SimulationEnd::Closed`].
    pub schedule: Schedule,
    /// The steps of the run.
    pub records: Vec<StepRecord>,
    /// How the run ended.
    pub end: SimulationEnd,
}

/// The reason why a simulation ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SimulationEnd {
    /// The run repeats a loop forever and is fair.
    Closed(LassoRun),
    /// The simulation reached a limit.
    Stopped(Bound),
    /// A rule failed with a runtime error in this step, which is not part of the run.
    RuntimeError(ScheduledStep, EvalError),
    /// The chooser ended the run, or the rounds found no fair loop.
    Left,
}

/// The possible steps of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeChoices {
    /// The node.
    pub node: NodeId,
    /// The messages in flight to the node, with the number of copies, and the timers that can fire.
    pub in_flight: Vec<Delivered>,
    /// The copies on ordered channels, in an order in which they can arrive one by one.
    pub queue: Vec<MessageCopy>,
    /// The inputs that the node can take instead of messages, as offers of `may` rules.
    pub inputs: Vec<Fact>,
    /// Whether the node receives at most one message in each step.
    pub serial: bool,
    /// Whether the node is serial and has just restarted, so that its next step receives nothing.
    pub recovering: bool,
    /// Whether the node has crashed.
    pub crashed: bool,
}

impl NodeChoices {
    /// Returns one step that delivers everything, or one step for each copy if the node is serial.
    /// A node that is recovering only takes its idle step.
    fn deliver_together(&self) -> Vec<ScheduledStep> {
        if self.crashed {
            return Vec::new();
        }
        if self.recovering {
            return vec![ScheduledStep::new(self.node, [])];
        }
        if !self.serial || self.in_flight.is_empty() {
            return vec![ScheduledStep::new(self.node, self.in_flight.clone())];
        }
        self.deliver_each_copy()
    }

    fn deliver_each_copy(&self) -> Vec<ScheduledStep> {
        let mut copies = Vec::from_iter(self.queue.iter().map(MessageCopy::delivery));
        for message in self.unordered() {
            for _ in 0..message.copies {
                copies.push(Delivered { copies: 1, ..message.clone() });
            }
        }
        copies.into_iter().map(|copy| ScheduledStep::new(self.node, [copy])).collect()
    }

    /// Iterates over the messages in flight that are not on an ordered channel.
    pub fn unordered(&self) -> impl Iterator<Item = &Delivered> {
        self.in_flight.iter().filter(|message| message.from.is_none())
    }

    /// Returns an idle step, and then one step for each message with all its copies. With ordered
    /// channels, each copy has a step.
    fn deliver_separately(&self) -> Vec<ScheduledStep> {
        if self.serial || self.crashed {
            return self.deliver_together();
        }
        if !self.queue.is_empty() {
            return self.deliver_each_copy();
        }

        let mut steps = vec![ScheduledStep::new(self.node, [])];
        for message in &self.in_flight {
            steps.push(ScheduledStep::new(self.node, [message.clone()]));
        }
        steps
    }
}

/// A choice of a [`Chooser`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SchedulingChoice {
    /// Take this step.
    Step(ScheduledStep),
    /// Continue in rounds until the run repeats itself.
    Finish,
    /// End the run here.
    Leave,
}

/// Selects the steps of a run.
pub trait Chooser {
    /// Returns the next choice. `choices` has the possible steps of each node, in order.
    fn choose(&mut self, program: &Program, choices: &[NodeChoices]) -> SchedulingChoice;

    /// Reports that the last step was impossible. [`Chooser::choose`] is called again afterwards.
    fn refused(&mut self) {}
}

/// Simulates one fair run according to `policy`.
pub fn run(program: &Program, policy: SchedulingPolicy, budget: &Budget) -> SimulatedRun {
    run_with(&Simulator::default(), program, policy, budget)
}

/// Like [`run`], with any simulator.
pub fn run_with(
    simulator: &Simulator,
    program: &Program,
    policy: SchedulingPolicy,
    budget: &Budget,
) -> SimulatedRun {
    let runner = Runner::new(simulator, program, budget);
    match policy {
        SchedulingPolicy::Fifo => runner.follow(&mut ScriptedChooser::default()),
        SchedulingPolicy::Seeded(seed) => random::walk(runner, seed),
    }
}

/// Simulates one run whose first steps `chooser` selects.
pub fn run_with_chooser(
    program: &Program,
    chooser: &mut dyn Chooser,
    budget: &Budget,
) -> SimulatedRun {
    Runner::new(&Simulator::default(), program, budget).follow(chooser)
}

/// Takes the steps of a run within a budget, and records them.
struct Runner<'p> {
    simulator: Simulator,
    simulation: Simulation<'p>,
    budget: Budget,
    records: Vec<StepRecord>,
}

/// The reason why a step was not taken.
enum StepFailure {
    /// The run cannot go on.
    End(SimulationEnd),
    /// This step is impossible, but another may follow.
    Refused(StepError),
}

impl StepFailure {
    fn new(step: &ScheduledStep, reason: StepError) -> Self {
        if let Some(bound) = reason.bound() {
            return StepFailure::End(SimulationEnd::Stopped(bound));
        }
        match reason {
            StepError::Eval(error) | StepError::Observe(error) => {
                StepFailure::End(SimulationEnd::RuntimeError(step.clone(), error))
            }
            _ => StepFailure::Refused(reason),
        }
    }
}

impl<'p> Runner<'p> {
    fn new(simulator: &Simulator, program: &'p Program, budget: &Budget) -> Self {
        let simulation = simulator.start(program, budget);
        Runner {
            simulator: simulator.clone(),
            simulation,
            budget: budget.clone(),
            records: Vec::new(),
        }
    }

    fn follow(mut self, chooser: &mut dyn Chooser) -> SimulatedRun {
        let program = self.simulation.program();
        loop {
            match chooser.choose(program, &self.choices()) {
                SchedulingChoice::Step(step) => match self.take_step(&step) {
                    Ok(()) => {}
                    Err(StepFailure::End(end)) => return self.into_run(end),
                    Err(StepFailure::Refused(_)) => chooser.refused(),
                },
                SchedulingChoice::Finish => {
                    return round_robin::finish(self, NodeChoices::deliver_together);
                }
                SchedulingChoice::Leave => return self.into_run(SimulationEnd::Left),
            }
        }
    }

    fn choices(&mut self) -> Vec<NodeChoices> {
        let mut choices = Vec::new();
        for node in self.simulation.program().node_ids() {
            // Offers are computed from the idle step. If that fails, the error only counts once the
            // run takes this step.
            let inputs = self.simulation.offers(node).unwrap_or_default();
            choices.push(NodeChoices { inputs, ..self.choices_without_inputs(node) });
        }
        choices
    }

    /// Returns the copies on the ordered channels to a node. They are listed channel by channel,
    /// unless causal order ties the channels together.
    fn queue(&self, node: NodeId) -> Vec<MessageCopy> {
        let program = self.simulation.program();
        let mut queue = Vec::from_iter(self.simulation.queue(node).into_iter().cloned());
        if !program.has(Feature::Causal) {
            queue.sort_by_cached_key(|copy| {
                let Delivered { fact, from, .. } = copy.delivery();
                (from, program.connection(fact.relation))
            });
        }
        queue
    }

    fn choices_without_inputs(&self, node: NodeId) -> NodeChoices {
        NodeChoices {
            node,
            in_flight: self.simulation.receivable(node),
            queue: self.queue(node),
            inputs: Vec::new(),
            serial: self.simulation.program().is_serial(node),
            recovering: self.simulation.is_recovering(node),
            crashed: self.simulation.has_crashed(node),
        }
    }

    fn take_step(&mut self, step: &ScheduledStep) -> Result<(), StepFailure> {
        if self.records.len() >= self.budget.max_transitions {
            return Err(StepFailure::End(SimulationEnd::Stopped(Bound::Transitions)));
        }
        let record =
            self.simulation.deliver(step).map_err(|reason| StepFailure::new(step, reason))?;
        self.records.push(record);
        Ok(())
    }

    /// Takes a step if it is possible, and returns whether it was.
    fn try_step(&mut self, step: &ScheduledStep) -> Result<bool, SimulationEnd> {
        match self.take_step(step) {
            Ok(()) => Ok(true),
            Err(StepFailure::Refused(_)) => Ok(false),
            Err(StepFailure::End(end)) => Err(end),
        }
    }

    /// Returns what a step would do, without taking it.
    fn preview(&mut self, step: &ScheduledStep) -> Result<StepRecord, StepFailure> {
        let saved = self.simulation.save();
        self.take_step(step)?;
        self.simulation.rewind(saved);
        Ok(self.records.pop().expect("the step has a record"))
    }

    /// Returns the steps so far as a schedule, in which those from `loop_start` on repeat forever.
    fn schedule(&self, loop_start: usize) -> Schedule {
        let (stem, cycle) = self.records.split_at(loop_start);
        // `timely` only restricts the steps that repeat, so the stem needs no waiting loops. These
        // justify a timeout, by showing that the system could otherwise stay busy forever.
        let stem =
            stem.iter().map(|record| record.scheduled().with_waiting_loops(Vec::new())).collect();
        Schedule { stem, cycle: cycle.iter().map(StepRecord::scheduled).collect() }
    }

    /// Ends the run without a loop.
    fn into_run(self, end: SimulationEnd) -> SimulatedRun {
        SimulatedRun { schedule: self.schedule(self.records.len()), records: self.records, end }
    }
}

/// A chooser that takes the given steps, and then finishes the run in rounds.
#[derive(Debug, Default)]
pub struct ScriptedChooser(pub std::vec::IntoIter<ScheduledStep>);

impl Chooser for ScriptedChooser {
    fn choose(&mut self, _: &Program, _: &[NodeChoices]) -> SchedulingChoice {
        self.0.next().map_or(SchedulingChoice::Finish, SchedulingChoice::Step)
    }
}
