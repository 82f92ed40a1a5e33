//! What `faults` and `coordinate` share. Each is a *series* of checks of one program, with other
//! faults or guarantees each time, and keeps the counterexamples that it meets.

pub mod view;

use crate::Settings;
use crate::check::warnings::warnings;
use crate::check::{CheckCommand, vacuous};
use crate::decide::DecidedInstance;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use dedalus::source::SourceMap;
use search::explore::SearchProgress;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::divergence::check_divergence;
use semantics::replay::check_lasso_in;
use semantics::simulate::Simulation;
use semantics::violation::check_violation_in;
use verify::answer::{ReplayedDivergence, ReplayedViolation};
use verify::plan::{JobMethod, StopCondition};
use verify::{Goal, Plan};

/// The plan of one check. It ends at a counterexample, and needs no proof for other instances.
pub const FULL_CHECK: Plan =
    Plan { until: StopCondition::Refuted, generalizes: false, ..Plan::CHECK };

/// The plan of a check with a small limit, after which the solver would take far longer.
pub const SHORT_CHECK: Plan = Plan { max_method: JobMethod::Theorem, ..FULL_CHECK };

/// News from a series whose answer has the type `A`.
#[derive(Debug)]
pub enum SeriesUpdate<'a, A> {
    /// A check begins. It has a description such as `1 restart`, and this is the answer until then.
    Started(&'a str, &'a A),
    /// The progress of that check.
    Progress(SearchProgress),
}

/// Gets the news from a series.
pub type SeriesWatcher<'w, A> = &'w mut dyn FnMut(SeriesUpdate<'_, A>);

/// Replayed runs that refute a goal, with the variant of the program that has them.
#[derive(Debug, Clone)]
pub struct Counterexample {
    /// The texts of the program.
    pub sources: SourceMap,
    /// The program, with the faults, guarantees and values of the check.
    pub program: Program,
    /// The goal that fails.
    pub goal: Goal,
    /// The evidence.
    pub runs: CounterexampleRuns,
}

/// The runs of a [`Counterexample`].
#[derive(Debug, Clone)]
pub enum CounterexampleRuns {
    /// A run that violates a property.
    Violation(Box<ReplayedViolation>),
    /// Two runs with different outcomes.
    Divergence(Box<ReplayedDivergence>),
}

impl CounterexampleRuns {
    /// Returns the schedule of each run.
    pub fn schedules(&self) -> &[Schedule] {
        match self {
            CounterexampleRuns::Violation(run) => std::slice::from_ref(&run.schedule),
            CounterexampleRuns::Divergence(runs) => &runs.schedules,
        }
    }

    /// Returns the steps of all runs.
    pub fn records(&self) -> Vec<&StepRecord> {
        match self {
            CounterexampleRuns::Violation(run) => run.violation.records.iter().collect(),
            CounterexampleRuns::Divergence(pair) => {
                pair.runs.iter().flat_map(|run| &run.records).collect()
            }
        }
    }

    /// Returns the number of runs that have a fault.
    pub fn faulty_runs(&self, program: &Program) -> usize {
        let has_fault = |run: &&Schedule| run.steps().any(|step| step.has_faults(program));
        self.schedules().iter().filter(has_fault).count()
    }

    /// Replays the schedules on a variant of their program with the same rules. Returns `None`
    /// unless they refute the goal there too.
    pub fn replay_in(&self, simulation: &mut Simulation<'_>) -> Option<Self> {
        let mut replayed = self.clone();
        match &mut replayed {
            CounterexampleRuns::Violation(run) => {
                run.violation =
                    check_violation_in(simulation, &run.schedule, &run.property).ok()?;
            }
            CounterexampleRuns::Divergence(pair) => {
                let holding = check_lasso_in(simulation, &pair.schedules[0]).ok()?;
                let lacking = check_lasso_in(simulation, &pair.schedules[1]).ok()?;
                check_divergence(simulation.program(), &pair.fact, &holding, &lacking).ok()?;
                pair.runs = [holding, lacking];
            }
        }
        Some(replayed)
    }
}

impl DecidedInstance<'_> {
    /// Returns a counterexample for each goal that the runs of the answer refute.
    pub fn counterexamples(&self) -> Vec<Counterexample> {
        let program = &self.model.program;
        let mut refuted = Vec::new();
        for (index, property) in program.properties.iter().enumerate() {
            for run in self.answer.violations.iter().filter(|run| run.property == *property) {
                let runs = CounterexampleRuns::Violation(Box::new(run.clone()));
                refuted.push((Goal::Property(index), runs));
            }
        }
        if let Some(witness) = &self.answer.witness {
            refuted
                .push((Goal::Outcome, CounterexampleRuns::Divergence(Box::new(witness.clone()))));
        }

        let with_program = |(goal, runs)| Counterexample {
            sources: self.model.sources.clone(),
            program: program.clone(),
            goal,
            runs,
        };
        refuted.into_iter().map(with_program).collect()
    }

    /// Returns the warnings that `check` adds to this answer, such as rules that never fire.
    pub fn warnings(&self, settings: &Settings, budget: &Budget) -> Vec<Diagnostic> {
        let mut case = self.case(CheckCommand::Check, &[]);
        let is_verbose = false;
        let vacuity = vacuous::examine(&case, settings.limits.reductions, is_verbose, budget);
        case.vacuity = Some(&vacuity);

        let no_reported_codes = &[];
        warnings(&case, no_reported_codes)
    }
}
