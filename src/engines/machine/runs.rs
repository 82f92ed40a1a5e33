//! Runs that the machine schedules, and that a [`Simulation`] executes to get all their facts.

use crate::bias::Bias;
use crate::log::logged_steps;
use crate::random::SplitMix64;
use crate::rounds::{FairLoop, RoundDelivery, RoundRobin};
use crate::steps::Machine;
use crate::walk::take_random_steps;
use dedalus::program::{FaultKind, FaultLimits, Program};
use dedalus::schedule::{Schedule, ScheduledStep};
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::{HISTORY, LassoError, LassoRun, check_lasso_in};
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
    /// The run was not meant to go on, or the rounds found no fair loop.
    Left,
}

/// The random part of a run. The same values give the same steps on every machine.
#[derive(Debug, Clone)]
pub struct RandomSteps {
    /// Selects the distribution of the run, and its steps.
    pub seed: u64,
    /// The maximum number of steps, for each node. The walk ends sooner if nothing new happens.
    pub steps_per_node: u32,
    /// The faults that the steps may have, whatever the program allows.
    pub faults: FaultLimits,
    /// Each fault that is possible in a step happens once in this many times.
    pub fault_odds: u32,
    /// Whether to take the steps without an effect too.
    pub takes_no_ops: bool,
}

impl RandomSteps {
    /// Returns the steps, from the initial state. The last one fails if a rule does. The budget
    /// limits only time, memory and facts.
    pub fn schedule(&self, program: &Program, budget: &Budget) -> Vec<ScheduledStep> {
        let program = without_goals(program, self.faults.clone());
        let mut machine = Machine::for_one_run(&program, budget);
        machine.max_clock = u32::MAX;
        let result = self.take(&mut machine);
        let mut steps = machine.schedule(&machine.log, machine.log.len()).stem;
        if let Err(TransitionError::RuntimeError { .. }) = result {
            steps.push(machine.unfinished_step());
        }
        steps
    }

    fn take(&self, machine: &mut Machine<'_>) -> Result<(), TransitionError> {
        let random = &mut SplitMix64::new(self.seed);
        let mut bias = Bias::draw(random);
        bias.max_steps = machine.clock + self.steps_per_node * machine.node_count();
        bias.faults_left = self.faults.clone();
        bias.fault_odds = self.fault_odds;
        if self.takes_no_ops {
            bias.take_no_ops(random);
        }
        take_random_steps(machine, &mut |_, _| (), random, bias)
    }

    /// Draws the length and the rate of faults for `watershed run --seed`.
    fn seeded(program: &Program, seed: u64) -> Self {
        let random = &mut SplitMix64::new(!seed);
        // `may` rules get no turn afterward.
        let (least, most) = if program.may_rules().next().is_some() { (8, 40) } else { (0, 12) };
        RandomSteps {
            seed,
            steps_per_node: least + random.below((most - least + 1).into()) as u32,
            faults: program.faults.clone(),
            fault_odds: random.pick(&[4, 8, 16, 32]),
            takes_no_ops: false,
        }
    }
}

/// The parts of a run, in their order.
#[derive(Debug, Clone)]
pub struct RunPlan<'a> {
    /// The first steps. Those that are impossible are skipped.
    pub given: &'a [ScheduledStep],
    /// The random steps that follow.
    pub random: Option<RandomSteps>,
    /// How the rounds deliver messages.
    pub rounds: RoundDelivery,
}

impl Default for RunPlan<'_> {
    fn default() -> Self {
        RunPlan { given: &[], random: None, rounds: RoundDelivery::Batched }
    }
}

/// Sees the simulation after each step, with the step and the number of rounds that have begun. It
/// returns whether the run should go on.
pub type Watcher<'a, 'p> = dyn FnMut(&mut Simulation<'p>, &StepRecord, usize) -> bool + 'a;

/// Simulates one fair run according to `policy`, with the reference evaluator.
///
/// ```
/// use machine::SchedulingPolicy;
/// use semantics::budget::Budget;
///
/// let text = "nodes a, b; up(#a); ping(#b)@async :- up(#a);";
/// # let program = model::program(text).expect("the program is valid");
/// let run = machine::run(&program, SchedulingPolicy::Fifo, &Budget::default());
/// assert_eq!(run.schedule.show(&program), "loop: a ; b{ping(#b)}");
/// ```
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
    let random = match policy {
        SchedulingPolicy::Fifo => None,
        SchedulingPolicy::Seeded(seed) => Some(RandomSteps::seeded(program, seed)),
    };
    let plan = RunPlan { random, ..RunPlan::default() };
    execute(&mut simulator.start(program, budget), &plan, budget, &mut |_, _, _| true)
}

/// Takes those of the `given` steps that are possible, and finishes the run in rounds.
pub fn finish(program: &Program, given: &[ScheduledStep], budget: &Budget) -> SimulatedRun {
    let plan = RunPlan { given, ..RunPlan::default() };
    execute(&mut Simulation::new(program, budget), &plan, budget, &mut |_, _, _| true)
}

/// Simulates a run from the initial state, until it has a fair loop or cannot go on. The budget
/// limits its steps as transitions, and its rounds as states.
pub fn execute<'p>(
    simulation: &mut Simulation<'p>,
    plan: &RunPlan<'_>,
    budget: &Budget,
    watcher: &mut Watcher<'_, 'p>,
) -> SimulatedRun {
    simulation.reset();
    let mut execution =
        Execution { simulation, budget, watcher, records: Vec::new(), followed: 0, rounds: 0 };
    match execution.find_lasso(plan) {
        Ok((schedule, run)) => {
            SimulatedRun { schedule, records: run.records.clone(), end: SimulationEnd::Closed(run) }
        }
        Err(end) => {
            let stem = execution.records.iter().map(StepRecord::scheduled).collect();
            let schedule = Schedule::without_loop(stem);
            SimulatedRun { schedule, records: execution.records, end }
        }
    }
}

/// Returns the program that the machine runs if it only has to schedule. Without properties, it
/// takes no snapshots, which would be part of its state.
fn without_goals(program: &Program, faults: FaultLimits) -> Program {
    Program { properties: Vec::new(), faults, ..program.clone() }
}

/// Returns limits that allow all restarts, crashes and disconnects of a plan, which the machine
/// counts.
fn faults_of(program: &Program, plan: &RunPlan<'_>) -> FaultLimits {
    let given = |kind| {
        let faults = plan.given.iter().flat_map(|step| &step.faults);
        faults.filter(|fault| fault.kind() == kind).count() as u32
    };
    let random = plan.random.as_ref().map_or(&program.faults, |random| &random.faults);
    FaultLimits {
        restarts: random.restarts + given(FaultKind::Restart),
        crashes: random.crashes + given(FaultKind::Crash),
        disconnects: random.disconnects
            + plan.given.iter().filter(|step| step.disconnects(program)).count() as u32,
        ..FaultLimits::default()
    }
}

/// A simulation that follows the machine.
struct Execution<'e, 'w, 'p> {
    simulation: &'e mut Simulation<'p>,
    budget: &'e Budget,
    watcher: &'e mut Watcher<'w, 'p>,
    records: Vec<StepRecord>,
    /// The number of events in the machine's log that the simulation has taken.
    followed: usize,
    rounds: usize,
}

impl Execution<'_, '_, '_> {
    fn find_lasso(&mut self, plan: &RunPlan<'_>) -> Result<(Schedule, LassoRun), SimulationEnd> {
        let program = self.simulation.program();
        let program = without_goals(program, faults_of(program, plan));
        let machine = &mut Machine::for_one_run(&program, self.budget);

        for step in plan.given {
            self.try_step(step)?;
        }
        for record in &self.records {
            machine.apply(record).map_err(end_at)?;
        }
        let given = Vec::from_iter(self.records.iter().map(StepRecord::scheduled));

        if let Some(random) = &plan.random {
            let result = random.take(machine);
            self.follow(machine, result)?;
        }

        // Without goals, the machine ignores history, which may still grow in its loop. Then the
        // run goes on, for twice as many loops each time, so that the replays cost little.
        let mut loop_count = 1;
        loop {
            for _ in 1..loop_count {
                self.take_rounds(machine, plan.rounds)?;
            }
            let fair_loop = self.take_rounds(machine, plan.rounds)?;
            let mut schedule = machine.schedule(&machine.log, fair_loop.stem_len);
            // `timely` only restricts the steps that repeat, so the stem needs no waiting loops.
            let stem = given.iter().map(|step| step.clone().with_waiting_loops(Vec::new()));
            schedule.stem.splice(..0, stem);
            if let Some(run) = self.check_lasso(&schedule)? {
                return Ok((schedule, run));
            }
            loop_count *= 2_u64;
        }
    }

    fn take_rounds(
        &mut self,
        machine: &mut Machine<'_>,
        delivery: RoundDelivery,
    ) -> Result<FairLoop, SimulationEnd> {
        if machine.running_nodes().next().is_none() {
            return Err(SimulationEnd::Left);
        }
        let mut rounds = RoundRobin::new(machine, delivery);
        rounds.delivers_all_copies = true;
        loop {
            self.rounds += 1;
            if self.rounds > self.budget.max_states.saturating_add(1) {
                return Err(SimulationEnd::Stopped(Bound::States));
            }
            let result = rounds.advance();
            if let Some(fair_loop) = self.follow(rounds.run, result)? {
                return Ok(fair_loop);
            }
        }
    }

    /// Takes the new steps of the machine. If they have ended with an error, also takes the step
    /// that has failed, to get the error of the reference evaluator.
    fn follow<T>(
        &mut self,
        machine: &Machine<'_>,
        result: Result<T, TransitionError>,
    ) -> Result<T, SimulationEnd> {
        for step in logged_steps(&machine.log[self.followed..]) {
            self.followed += step.events.len();
            let is_possible = self.try_step(&machine.scheduled_step(step))?;
            assert!(is_possible, "internal error: the machine has taken an impossible step");
        }
        if let Err(TransitionError::RuntimeError { .. }) = result {
            self.try_step(&machine.unfinished_step())?;
        }
        result.map_err(end_at)
    }

    /// Takes a step if it is possible, and returns whether it was.
    fn try_step(&mut self, step: &ScheduledStep) -> Result<bool, SimulationEnd> {
        if self.records.len() >= self.budget.max_transitions {
            return Err(SimulationEnd::Stopped(Bound::Transitions));
        }
        let record = match self.simulation.deliver(step) {
            Ok(record) => record,
            Err(StepError::Eval(error) | StepError::Observe(error)) => {
                let failure = || SimulationEnd::RuntimeError(step.clone(), error);
                return Err(error.bound().map_or_else(failure, SimulationEnd::Stopped));
            }
            Err(_) => return Ok(false),
        };

        let goes_on = (self.watcher)(self.simulation, &record, self.rounds);
        self.records.push(record);
        if goes_on { Ok(true) } else { Err(SimulationEnd::Left) }
    }

    /// Replays a lasso from the start. Returns `None` if its loop still adds to the history.
    fn check_lasso(&mut self, lasso: &Schedule) -> Result<Option<LassoRun>, SimulationEnd> {
        let saved = self.simulation.save();
        self.simulation.reset();
        let result = check_lasso_in(self.simulation, lasso);
        self.simulation.rewind(saved);

        match result {
            Ok(run) => Ok(Some(run)),
            Err(LassoError::Impossible(step)) => {
                Err(step.why.bound().map_or(SimulationEnd::Left, SimulationEnd::Stopped))
            }
            Err(LassoError::Changes(HISTORY)) => Ok(None),
            Err(_) => Err(SimulationEnd::Left),
        }
    }
}

/// Returns the end of a run whose machine has failed, although the simulation has not.
fn end_at(error: TransitionError) -> SimulationEnd {
    match error {
        TransitionError::Bound(bound) => SimulationEnd::Stopped(bound),
        TransitionError::RuntimeError { .. } => SimulationEnd::Left,
    }
}
