//! `run`: one fair run, with its steps and its ultimate model.
//!
//! The run is a lasso: a finite *stem* of steps, followed by a loop that repeats forever.

mod stratified;

pub use stratified::Stratified;

use super::{Answered, Command};
use crate::codes;
use crate::session::Session;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Program, Property, PropertyKind};
use dedalus::source::SourceMap;
use machine::{SchedulingPolicy, SimulatedRun, SimulationEnd, run_with};
use questions::json::{CostObject, RunObject, Statistics, outputs};
use questions::keywords::{RunSemantics, RunVerdict};
use questions::limits::allows_faults;
use questions::report::{Answer, Exit};
use questions::view::advice;
use questions::view::runs::{RequestedRuns, document};
use questions::{Error, Settings, view};
use render::document::{Document, Headline, LabeledRow};
use render::formats::DrawableRuns;
use render::style::Tone;
use render::words::{counted, describe_facts, listed, show_facts};
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::ImpossibleStep;
use semantics::simulate::{Simulator, StepRecord};
use semantics::violation::{check_violation, may_violate, violating_part_in};
use stepper::eval::fast_simulator;
use verify::RuntimeFailure;
use verify::answer::ReplayedViolation;
use verify::read::AnalyzedProgram;
use witness::file::{InvariantObject, StepObject};
use witness::trace::{RecordedRun, TraceSubject};

/// The maximum number of violated properties that the headline names.
const MAX_LISTED: usize = 12;

/// Simulates one fair run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Run {
    /// The seed with which inputs, deliveries and faults are chosen at random. Without one, each
    /// node in turn receives all messages in flight to it.
    pub seed: Option<u64>,
}

impl Command for Run {
    type Details = RunObject;

    fn name(&self) -> &'static str {
        "run"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        if self.seed.is_none() && allows_faults(&settings.options.faults) {
            return Err(Run::faults_without_seed().into());
        }
        let model = session.load_instance(&settings)?;
        let policy = self.seed.map_or(SchedulingPolicy::Fifo, SchedulingPolicy::Seeded);
        let simulator = fast_simulator();
        let run = simulate(&simulator, &model, policy, budget)?;
        let run_bound =
            if let SimulationEnd::Stopped(bound) = run.end { Some(bound) } else { None };
        let PropertyCheck { violations, bound: property_bound } =
            check_properties(&simulator, &model, &run, budget)?;

        if run_bound.is_some() && violations.is_empty() {
            // A warning of the analysis may explain why the run does not end.
            let warnings = model.analysis.warnings(&model.program);
            let cause = warnings.into_iter().find(|warning| !model.sources.silences(warning));
            session.report(&model.sources, cause.as_slice());
        }
        let bound = property_bound.or(run_bound);
        let answer = RunAnswer {
            files: &session.request.files,
            is_random: self.seed.is_some(),
            model,
            simulator,
            run,
            violations,
            bound,
            max_facts: budget.max_facts,
        };
        Ok(session.conclude(&answer))
    }
}

impl Run {
    /// Returns the error for faults in a run that is not random.
    pub fn faults_without_seed() -> Diagnostic {
        Diagnostic::new(codes::USAGE, "only a random run has faults").help("add `--seed 1`")
    }
}

/// Simulates one run. If a rule fails, the error has the schedule that leads to the failure.
fn simulate(
    simulator: &Simulator,
    model: &AnalyzedProgram,
    policy: SchedulingPolicy,
    budget: &Budget,
) -> Result<SimulatedRun, Error> {
    let run = run_with(simulator, &model.program, policy, budget);
    let SimulationEnd::RuntimeError(step, error) = &run.end else { return Ok(run) };
    let EvalError::RuntimeError { rule, error } = *error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };

    let mut schedule = run.schedule.clone();
    schedule.stem.push(step.clone());
    let failure = RuntimeFailure { error: TransitionError::RuntimeError { rule, error }, schedule };
    Err(Error::failing_rule(&model.sources, &model.program, &failure))
}

struct PropertyCheck {
    violations: Vec<ReplayedViolation>,
    /// The limit that ended the check before the last property was decided.
    bound: Option<Bound>,
}

/// Checks the properties on one run. It is an error if one of their rules fails.
fn check_properties(
    simulator: &Simulator,
    model: &AnalyzedProgram,
    run: &SimulatedRun,
    budget: &Budget,
) -> Result<PropertyCheck, Error> {
    let program = &model.program;
    let (reachable, mut properties): (Vec<&Property>, Vec<_>) =
        program.properties.iter().partition(|property| property.kind == PropertyKind::Reachable);
    // No run violates `reachable`, but we evaluate it last if its rules can fail, because `replay`
    // would report that.
    if program.can_observers_err() {
        properties.extend(reachable);
    }

    let mut violations = Vec::new();
    for &property in properties {
        match find_violation(simulator, program, run, property, &budget.with_grace_period()) {
            Ok(violation) => violations.extend(violation),
            Err(impossible) => {
                let Some(bound) = impossible.why.bound() else {
                    return Err(Error::new(&model.sources, [impossible.diagnostic(program)]));
                };
                return Ok(PropertyCheck { violations, bound: Some(bound) });
            }
        }
    }
    Ok(PropertyCheck { violations, bound: None })
}

/// Returns the part of a run that violates a property, replayed by the reference evaluator.
fn find_violation(
    simulator: &Simulator,
    program: &Program,
    run: &SimulatedRun,
    property: Property,
    budget: &Budget,
) -> Result<Option<ReplayedViolation>, ImpossibleStep> {
    if !may_violate(program, &run.records, &property) {
        return Ok(None);
    }
    let part = violating_part_in(
        &mut simulator.start(program, budget),
        &run.schedule,
        &property.as_searched(),
    )?;
    let Some(schedule) = part else { return Ok(None) };
    // Satisfying `reachable` is no violation. We evaluated it only to find runtime errors.
    if property.kind == PropertyKind::Reachable {
        return Ok(None);
    }

    let violation = check_violation(program, &schedule, &property, budget).map_err(|error| {
        error.impossible().cloned().expect("internal error: a violation that does not replay")
    })?;
    Ok(Some(ReplayedViolation { property, violation, schedule }))
}

/// Returns the cost of a run whose loop starts after `stem` steps.
fn cost(model: &AnalyzedProgram, run: &SimulatedRun, stem: usize) -> CostObject {
    let sent = |records: &[StepRecord]| records.iter().map(|record| record.sent.len()).sum();
    CostObject {
        messages: sent(&run.records[..stem]),
        resent: sent(&run.records[stem..]),
        rounds: stem.div_ceil(model.program.nodes.len()),
    }
}

/// Returns the JSON object of an answer without a run.
fn base_object(
    files: &[String],
    semantics: RunSemantics,
    model: &AnalyzedProgram,
    verdict: RunVerdict,
    basis: String,
) -> RunObject {
    RunObject {
        program: files.to_vec(),
        class: model.analysis.classification.class.into(),
        semantics,
        verdict,
        basis,
        nodes: model.program.node_names(),
        outputs: outputs(&model.program),
        network: model.program.order.into(),
        schedule: None,
        stem: Vec::new(),
        cycle: Vec::new(),
        ultimate_model: None,
        invariants: Vec::new(),
        cost: None,
    }
}

/// A run, with the properties that it violates.
struct RunAnswer<'a> {
    files: &'a [String],
    is_random: bool,
    model: AnalyzedProgram,
    /// The simulator that has taken the run, and remembers its steps.
    simulator: Simulator,
    run: SimulatedRun,
    violations: Vec<ReplayedViolation>,
    /// The limit that ended the run, or the check of its properties.
    bound: Option<Bound>,
    max_facts: usize,
}

impl RunAnswer<'_> {
    /// Returns the number of steps before the loop.
    fn stem_length(&self) -> usize {
        if let SimulationEnd::Closed(lasso) = &self.run.end {
            lasso.stem
        } else {
            self.run.records.len()
        }
    }

    fn whole_run(&self) -> RecordedRun<'_> {
        RecordedRun {
            shows_idle_steps: true,
            simulator: self.simulator.clone(),
            max_facts: self.max_facts,
            ..RecordedRun::new(&self.run.records, self.stem_length())
        }
    }

    fn outcome(&self) -> Option<Vec<String>> {
        let SimulationEnd::Closed(lasso) = &self.run.end else { return None };
        Some(show_facts(&self.model.program, &lasso.ultimate_model(&self.model.program)))
    }

    /// Returns the whole run, followed by the part of it that violates each property. The whole run
    /// is left out if one of these parts already has all its steps.
    fn subjects(&self) -> Vec<TraceSubject<'_>> {
        let AnalyzedProgram { program, sources, .. } = &self.model;
        let mut runs = Vec::new();
        for violation in &self.violations {
            runs.push(RecordedRun {
                shows_idle_steps: true,
                ..view::runs::violation(program, violation)
            });
        }
        if runs.iter().all(|part| part.records.len() < self.run.records.len()) {
            runs.insert(0, self.whole_run());
        }
        runs.into_iter().map(|run| TraceSubject::new(program, sources, [run])).collect()
    }

    fn verdict(&self) -> RunVerdict {
        if !self.violations.is_empty() {
            RunVerdict::Violated
        } else if self.bound.is_some() {
            RunVerdict::Inconclusive
        } else if matches!(self.run.end, SimulationEnd::Closed(_)) {
            RunVerdict::Ended
        } else {
            RunVerdict::Left
        }
    }

    /// Returns the words that follow the verdict in the headline.
    fn meaning(&self) -> String {
        if !self.violations.is_empty() {
            let program = &self.model.program;
            let names: Vec<String> = self
                .violations
                .iter()
                .map(|violation| program.quote_property(&violation.property))
                .collect();
            return format!("this run violates {}", listed(&names, MAX_LISTED));
        }

        let stem = counted(self.stem_length() as u64, "step");
        if let Some(bound) = self.bound {
            let why = advice::meaning(bound);
            let is_run_unfinished = self.run.schedule.cycle.is_empty();
            if is_run_unfinished {
                format!("the run did not end after {stem}, because {why}")
            } else {
                format!("could not finish checking the properties, because {why}")
            }
        } else if matches!(self.run.end, SimulationEnd::Closed(_)) {
            let cycle = counted((self.run.records.len() - self.stem_length()) as u64, "step");
            format!("a fair run with {stem} and then a loop of {cycle}")
        } else {
            format!("left after {stem}")
        }
    }

    /// Returns the outcome of the run, and the caveats that apply to it.
    fn rows(&self) -> Vec<LabeledRow> {
        let program = &self.model.program;
        let mut rows = Vec::new();
        if let SimulationEnd::Closed(lasso) = &self.run.end {
            let facts = describe_facts(program, &lasso.ultimate_model(program));
            let facts = view::facts(facts, "permanently true at the end of this run");
            rows.push(LabeledRow::new("outcome", facts));
        }
        if let Some(bound) = self.bound
            && !self.violations.is_empty()
        {
            let caveat = format!("bound:{bound}: other properties may be violated too");
            rows.push(LabeledRow::new("limit", caveat));
        }
        if !self.is_random && program.may_rules().next().is_some() {
            let caveat = "this run takes no optional inputs; add `--seed 1` to take some at random";
            rows.push(LabeledRow::new("may", caveat));
        }
        rows.extend(view::network(program));
        rows
    }
}

impl Answer for RunAnswer<'_> {
    type Details = RunObject;

    fn exit(&self) -> Exit {
        if self.violations.is_empty() {
            self.bound.map_or(Exit::Yes, Exit::at_limit)
        } else {
            Exit::No
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let AnalyzedProgram { sources, program, analysis } = &self.model;

        // `replay` rejects an empty schedule, unless the initial state violates a property.
        let mut schedules = Vec::new();
        if !self.run.records.is_empty() || !self.violations.is_empty() {
            schedules.push(self.run.schedule.show(program));
        }

        document(&RequestedRuns {
            headline: self.headline(),
            runs: self.subjects(),
            rows: self.rows(),
            commands: view::replay_steps(&Default::default(), &schedules),
            sources,
            analysis,
        })
    }

    fn details(&self) -> RunObject {
        let RunAnswer { files, model, run, violations, .. } = self;
        let program = &model.program;
        let (stem, cycle) = run.records.split_at(self.stem_length());
        let basis = match self.bound {
            Some(bound) if violations.is_empty() => format!("bound:{bound}"),
            _ => "explored".to_string(),
        };
        let invariants = violations.iter().map(|replayed| {
            InvariantObject::violated(program, &replayed.property, &replayed.violation)
        });

        RunObject {
            schedule: Some(run.schedule.show(program)),
            stem: StepObject::list(program, stem),
            cycle: StepObject::list(program, cycle),
            ultimate_model: self.outcome(),
            invariants: invariants.collect(),
            cost: Some(cost(model, run, stem.len())),
            ..base_object(files, RunSemantics::Asynchronous, model, self.verdict(), basis)
        }
    }

    fn headline(&self) -> Headline {
        let verdict = self.verdict();
        let tone = match verdict {
            RunVerdict::Ended => Tone::Good,
            RunVerdict::Violated => Tone::Bad,
            RunVerdict::Inconclusive | RunVerdict::Left => Tone::Open,
        };
        Headline::new(verdict, tone, self.meaning())
    }

    fn runs(&self) -> Option<DrawableRuns<'_>> {
        let whole = self.whole_run();
        Some(DrawableRuns::Runs(vec![TraceSubject::new(
            &self.model.program,
            &self.model.sources,
            [whole],
        )]))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}
