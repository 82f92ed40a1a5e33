//! Drives a real system through random or given runs, and decides the verdict.

use crate::codes;
use crate::contract::{Contract, RequestedGoals};
use crate::execution::{Driver, IfUnavailable, RunSettings};
use crate::failure::{Abort, Failure, FailureKind};
use crate::host::{Host, Hosted, reported_relations};
use crate::random::{Walk, seeds};
use crate::run::{Comparison, RealStep, Run, compare};
use crate::vacuity::{UntestedGoal, untested_goal};
use crate::values::{RealFact, node_named};
use crate::witnesses::{self, Claim, GivenRun};
use crate::{Adapter, DriveVerdict, log, shrinking};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::unsupported::{AWAITS, Construct, Unsupported};
use dedalus::program::{Fault, FaultKind, Program, Property, PropertyKind, RelationId};
use dedalus::schedule::Schedule;
use itertools::Itertools as _;
use questions::load::LoadedProgram;
use questions::replay::{ReplayStop, replay_without_claim, stop_reason};
use questions::{Error, Settings};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use verify::read::AnalyzedProgram;
use witness::file::WitnessClaims;
use witness::file::driven::{DrivenRuns, DrivenStep, DrivenTrigger};

/// What `drive` rejects.
pub const UNSUPPORTED: Unsupported = Unsupported {
    subject: "`drive`",
    constructs: &[
        (
            &[Construct::Drift],
            codes::UNDRIVABLE,
            "real nodes take no idle steps that could be counted",
        ),
        (&[AWAITS], codes::UNDRIVABLE, "replies do not say which real message answers a request"),
    ],
    instead: "use plain timers, and compare their durations, as in `timer lease < takeover`",
};

const DEFAULT_MAX_ROUNDS: usize = 100;

/// One in this many random runs takes all rounds, in case a goal only fails after a long time.
const LONG_RUN_ODDS: u64 = 16;

/// A failure is shrunk only if it repeats this often, each time in a new process.
const CONFIRMATIONS: usize = 3;

/// An answer names at most this many strings that the model does not mention.
const MAX_FOREIGN: usize = 100;

/// The runs to execute.
#[derive(Debug, Clone)]
pub enum RunSource {
    /// This many random runs.
    Random(usize),
    /// One run of the model.
    Schedule(Schedule),
    /// The runs in a witness file.
    Witness(Box<WitnessClaims>),
}

/// What to ask of a real system.
#[derive(Debug, Clone)]
pub struct DriveQuestion {
    /// Where the runs come from.
    pub source: RunSource,
    /// The seed of the first run. By default, it is that of a saved run, or else 0.
    pub seed: Option<u64>,
    /// Whether the protocol rules must follow each run.
    pub follows: bool,
    /// For how many rounds a run waits for the system to settle. By default, that is as many as
    /// for a saved run, or else 100.
    pub max_rounds: Option<usize>,
}

impl DriveQuestion {
    pub(crate) fn claims(&self) -> Option<&WitnessClaims> {
        if let RunSource::Witness(claims) = &self.source { Some(claims) } else { None }
    }

    fn saved(&self) -> Option<&DrivenRuns> {
        self.claims()?.driven.as_ref()
    }

    fn first_seed(&self) -> u64 {
        self.seed.or(self.saved().map(|saved| saved.seed)).unwrap_or(0)
    }

    pub(crate) fn rounds(&self) -> usize {
        let saved = self.saved().map(|saved| saved.max_rounds.max(1));
        self.max_rounds.or(saved).unwrap_or(DEFAULT_MAX_ROUNDS)
    }

    /// Returns the kinds of fault that can occur. A plain schedule has no limits on them.
    fn fault_kinds(&self, program: &Program) -> Vec<FaultKind> {
        match &self.source {
            RunSource::Schedule(schedule) => {
                schedule.steps().flat_map(|step| &step.faults).map(Fault::kind).collect()
            }
            _ => FaultKind::ALL.into_iter().filter(|&kind| program.faults.max(kind) > 0).collect(),
        }
    }

    /// Confluence is a goal only for declared outputs, or for the relation that a witness contests.
    fn goals<'r>(&self, program: &Program, names: &'r [String]) -> RequestedGoals<'r> {
        let outputs = if !names.is_empty() {
            Vec::new()
        } else if program.outputs_declared {
            program.outputs.clone()
        } else {
            let pair = self.claims().and_then(|claims| claims.witness.as_ref());
            Vec::from_iter(pair.map(|pair| pair.fact.fact.relation))
        };
        RequestedGoals {
            names,
            outputs,
            faults: self.fault_kinds(program),
            follows: self.follows || self.saved().is_some_and(|saved| saved.follow),
        }
    }
}

/// How much has been executed, not counting repetitions and shrinking.
#[derive(Debug, Clone, Copy, Default)]
pub struct DriveCounts {
    /// The number of runs, without the second ones for confluence.
    pub runs: usize,
    /// The inputs, timers, messages and restarts in all runs.
    pub steps: usize,
    /// The pairs of runs whose outcomes were found to be the same.
    pub pairs: usize,
}

/// One run, or two whose outcomes are compared.
#[derive(Debug, Clone)]
pub(crate) struct Trial {
    pub settings: RunSettings,
    pub runs: Vec<Run>,
    pub failure: Option<Failure>,
    has_same_outcomes: bool,
}

impl Trial {
    /// If a run has failed by itself, the trial consists of that one.
    fn new(contract: &Contract, settings: RunSettings, mut runs: Vec<Run>) -> Trial {
        let severity = |run: &Run| {
            let kind = run.failure.as_ref()?.kind;
            Some((kind.is_conclusive(), kind != FailureKind::Unavailable))
        };
        if let Some(worst) = runs.iter().position_max_by_key(severity)
            && runs[worst].failure.is_some()
        {
            runs = vec![runs.swap_remove(worst)];
        }

        let mut trial =
            Trial { settings, failure: runs[0].failure.clone(), runs, has_same_outcomes: false };
        if let [a, b] = &trial.runs[..]
            && !contract.outputs.is_empty()
        {
            match compare(contract, [a, b]) {
                Comparison::Same => trial.has_same_outcomes = true,
                Comparison::Incomparable => {}
                Comparison::Failed(failure) => trial.failure = Some(*failure),
            }
        }
        trial
    }

    pub(crate) fn replay(
        driver: &mut Driver<'_>,
        settings: RunSettings,
        choices: &[Vec<DrivenStep>],
        if_unavailable: IfUnavailable,
    ) -> Result<Trial, Abort> {
        let replay = |steps: &Vec<_>| {
            driver.run(settings, |execution| execution.replay(steps, if_unavailable))
        };
        let runs = choices.iter().map(replay).try_collect()?;
        Ok(Trial::new(driver.contract, settings, runs))
    }

    /// If confluence is a goal, adds a random run with the same inputs to a single one that passes.
    fn paired(mut self, driver: &mut Driver<'_>) -> Result<Trial, Abort> {
        let contract = driver.contract;
        if contract.outputs.is_empty() || self.failure.is_some() || self.runs.len() > 1 {
            return Ok(self);
        }
        let walk = Walk::with_inputs_of(&contract.program, self.settings.seed, &self.runs[0]);
        self.runs.push(driver.run(self.settings, |execution| walk.take_steps(execution))?);
        Ok(Trial::new(contract, self.settings, self.runs))
    }

    fn random(driver: &mut Driver<'_>, settings: RunSettings) -> Result<Trial, Abort> {
        let walk = Walk::new(&driver.contract.program, settings.seed);
        let run = driver.run(settings, |execution| walk.take_steps(execution))?;
        let trial = Trial::new(driver.contract, settings, vec![run]).paired(driver)?;
        if trial.failure_kind() == Some(FailureKind::Unsettled) && !settings.takes_all_rounds {
            return Trial::random(driver, RunSettings { takes_all_rounds: true, ..settings });
        }
        Ok(trial)
    }

    pub(crate) fn failure_kind(&self) -> Option<FailureKind> {
        self.failure.as_ref().map(|failure| failure.kind)
    }

    pub(crate) fn choices(&self, program: &Program) -> Vec<Vec<DrivenStep>> {
        self.runs.iter().map(|run| run.choices(program)).collect()
    }

    pub(crate) fn length(&self) -> usize {
        self.runs.iter().map(Run::length).sum()
    }

    fn steps(&self) -> impl Iterator<Item = &RealStep> {
        self.runs.iter().flat_map(|run| &run.steps)
    }

    /// Whether both have the same failure and the same states. Bodies may differ in a timestamp.
    fn is_like(&self, other: &Trial) -> bool {
        let [a, b] =
            [self, other].map(|trial| trial.steps().map(|step| (step.node, &step.report.state)));
        self.failure_kind() == other.failure_kind() && a.eq(b)
    }
}

/// What the runs have shown.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    pub counts: DriveCounts,
    /// The first trial with a conclusive failure, or else with any failure, or else the last one.
    pub trial: Option<Trial>,
    /// Its length before it was shrunk.
    pub original_length: Option<usize>,
    /// The relations of the `reachable` properties that some run has met.
    pub reached: BTreeSet<RelationId>,
    /// The indices of the `may` and `must` rules that some run has applied.
    pub applied: BTreeSet<usize>,
    /// The relations of which some reply has had a row.
    pub filled: BTreeSet<RelationId>,
    /// See [`Run::foreign`].
    pub foreign: BTreeSet<String>,
    /// Whether the same requests have led to different replies.
    pub is_nondeterministic: bool,
    /// The end of the adapter's log in the failing run.
    pub log: Vec<String>,
    /// The limit that has ended the work early.
    pub bound: Option<Bound>,
}

impl Findings {
    /// Returns whether the trial decides the verdict.
    fn add(&mut self, trial: Trial) -> bool {
        self.counts.runs += 1;
        self.counts.steps += trial.steps().filter(|step| step.is_counted()).count();
        self.counts.pairs += usize::from(trial.has_same_outcomes);
        for step in trial.steps() {
            let facts = step.report.state.iter().chain(&step.report.events);
            self.filled.extend(facts.map(|fact| fact.relation).dedup());
            if let DrivenTrigger::Input { rule, .. } = step.trigger {
                self.applied.insert(rule);
            }
        }
        for run in &trial.runs {
            self.reached.extend(&run.reached);
            self.foreign.extend(run.foreign.iter().take(MAX_FOREIGN - self.foreign.len()).cloned());
        }

        let is_decisive = trial.failure_kind().is_some_and(FailureKind::is_conclusive);
        if is_decisive || self.failure().is_none() {
            self.trial = Some(trial);
        }
        is_decisive
    }

    pub(crate) fn failure(&self) -> Option<&Failure> {
        self.trial.as_ref()?.failure.as_ref()
    }
}

/// The result of `drive`.
#[derive(Debug)]
pub struct DriveResult {
    /// The model.
    pub model: AnalyzedProgram,
    pub(crate) question: DriveQuestion,
    /// The instance and the values of unknown inputs, if an option or the witness gives them.
    pub(crate) given_facts: Vec<String>,
    /// `None` if a limit was reached before the adapter's first reply.
    pub(crate) contract: Option<Contract>,
    pub(crate) findings: Findings,
}

impl DriveResult {
    /// Returns the verdict about the real system.
    pub fn verdict(&self) -> DriveVerdict {
        match self.findings.failure() {
            Some(failure) => failure.kind.verdict(),
            None if self.findings.bound.is_some() => DriveVerdict::Inconclusive,
            None if self.untested_goal().is_some() => DriveVerdict::Vacuous,
            None if self.is_random() && !self.unseen().is_empty() => DriveVerdict::Inconclusive,
            None => DriveVerdict::Agrees,
        }
    }

    /// Returns the limit to which an `inconclusive` verdict is due. There is none if random runs
    /// have only missed a `reachable`.
    pub fn bound(&self) -> Option<Bound> {
        match self.findings.failure() {
            Some(failure) if failure.kind.is_conclusive() => None,
            Some(_) => Some(self.findings.bound.unwrap_or(Bound::Rounds)),
            None => self.findings.bound,
        }
    }

    fn is_random(&self) -> bool {
        matches!(self.question.source, RunSource::Random(_))
    }

    /// Returns the `reachable` properties that no run has met.
    pub(crate) fn unseen(&self) -> Vec<Property> {
        let properties = self.contract.iter().flat_map(|contract| &contract.properties);
        let is_unseen = |property: &&Property| {
            property.kind == PropertyKind::Reachable
                && !self.findings.reached.contains(&property.relation)
        };
        properties.filter(is_unseen).copied().collect()
    }

    /// Returns a goal that no random run has put to the test. A given run need not test them all.
    pub(crate) fn untested_goal(&self) -> Option<UntestedGoal> {
        let contract = self.contract.as_ref().filter(|_| self.is_random())?;
        untested_goal(&self.model, contract, &self.findings.filled)
    }

    /// Returns the warnings about the adapter.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        let warning =
            Diagnostic::new(codes::UNREPEATABLE, NONDETERMINISTIC).help(HELP_FOR_DETERMINISM);
        Vec::from_iter(self.findings.is_nondeterministic.then_some(warning))
    }

    /// Returns the failing run, or else the last one, as a log for `conform`. Of a pair, it is the
    /// first. Returns `None` if no run was completed.
    pub fn log(&self) -> Option<String> {
        Some(log::file(self.contract.as_ref()?, &self.findings.trial.as_ref()?.runs[0]))
    }

    /// Returns the trial that the answer shows. A random one that passes is of no interest.
    pub(crate) fn shown(&self) -> Option<&Trial> {
        self.findings.trial.as_ref().filter(|trial| trial.failure.is_some() || !self.is_random())
    }
}

const NONDETERMINISTIC: &str =
    "the adapter is not deterministic: the same run gave different replies";
const HELP_FOR_DETERMINISM: &str = "fix its clock, derive random values from the `seed` in \
    `reset`, and let `reset` forget everything";
const HELP_FOR_WITNESS: &str =
    "a witness of `check` is first replayed on the model, which must still have its bug";

/// Reads the model. It is no mistake if that has a relation which only the real system fills or
/// reads.
///
/// # Errors
/// Fails if the program is invalid, or has unknown inputs.
pub fn load(settings: &Settings) -> Result<LoadedProgram, Error> {
    let mut settings = settings.clone();
    settings.options.is_driven = true;
    settings.options.limits_inputs = true;
    let mut loaded = settings.read().and_then(LoadedProgram::closed);

    let matters = |warning: &Diagnostic| warning.code != codes::UNREAD_HEAD;
    match &mut loaded {
        Ok(subject) => subject.warnings.retain(matters),
        Err(error) => error.reports.iter_mut().for_each(|(_, report)| report.retain(matters)),
    }
    loaded
}

/// Executes runs on a real system, until one fails. `watch` is called after each random run.
///
/// # Errors
/// Fails if the adapter does not follow the protocol, if real code cannot take a given run, or if
/// the replies are not enough to judge a goal.
pub fn drive(
    settings: &Settings,
    model: AnalyzedProgram,
    question: DriveQuestion,
    adapter: &mut impl Adapter,
    budget: &Budget,
    watch: &mut dyn FnMut(DriveCounts),
) -> Result<DriveResult, Error> {
    if let Some(error) = UNSUPPORTED.refusal(&model.program) {
        return Err(Error::new(&model.sources, [error]));
    }
    if settings.instance.is_some()
        && let Some(error) = crate::contract::instance_error(&model.program)
    {
        return Err(Error::new(&model.sources, [error]));
    }
    settings.check_property_names(&model.program)?;

    let given_facts =
        settings.instance.iter().chain(&settings.valuation).filter(|facts| !facts.is_empty());
    let mut result = DriveResult {
        model,
        question,
        given_facts: given_facts.cloned().collect(),
        contract: None,
        findings: Findings::default(),
    };
    let mut host = Hosted { adapter, bodies: Vec::new() };
    let ending = test(settings, &mut result, &mut host, budget, watch);
    let result = conclude(result, ending, &mut host)?;
    if result.verdict() == DriveVerdict::Agrees {
        settings.check_no_goal_is_skipped(&result.model)?;
    }
    Ok(result)
}

fn test(
    settings: &Settings,
    result: &mut DriveResult,
    host: &mut dyn Host,
    budget: &Budget,
    watch: &mut dyn FnMut(DriveCounts),
) -> Result<(), Abort> {
    let DriveResult {
        model: AnalyzedProgram { program, .. }, question, contract, findings, ..
    } = result;
    let seed = question.first_seed();
    let reported = reported_relations(host, program, seed)?;
    let contract = contract.insert(Contract::new(
        program,
        question.goals(program, &settings.properties),
        reported,
    )?);

    let driver = Driver { contract, host, budget, max_rounds: question.rounds() };
    let mut test = Test { driver, findings, seed };
    match &question.source {
        RunSource::Random(count) => test.take_random_runs(*count, watch)?,
        RunSource::Schedule(schedule) => test.take_schedule(schedule)?,
        RunSource::Witness(claims) => {
            test.take_witness(claims)?;
            if settings.properties.is_empty() && test.findings.failure().is_none() {
                require_all_claims(test.driver.contract, claims)?;
            }
            if claims.driven.is_none() {
                let has_pair = claims.witness.is_some() && !test.driver.contract.outputs.is_empty();
                test.require_shown(has_pair, claims.violations.iter().map(|(it, _)| *it));
            }
        }
    }

    let (message, help) = if findings.failure().is_some() {
        return Ok(());
    } else if findings.counts.runs == 0 {
        ("there is no run for the selected properties", "remove `--property`")
    } else if !contract.outputs.is_empty() && findings.counts.pairs == 0 {
        (
            "confluence cannot be judged, because no two runs had the same inputs and choices",
            "try more random runs, or select the other goals with `--property`",
        )
    } else {
        return Ok(());
    };
    Err(Diagnostic::new(codes::CANNOT_JUDGE, message).help(help).into())
}

/// Ends the adapter, which may still turn out to have written too much.
fn conclude(
    mut result: DriveResult,
    ending: Result<(), Abort>,
    host: &mut dyn Host,
) -> Result<DriveResult, Error> {
    let (ending, log) = match host.shut_down() {
        Ok(log) => (ending, log),
        Err(error) => (Err(error.into()), Vec::new()),
    };
    match ending {
        Ok(()) => {}
        Err(Abort::Limit(bound)) => result.findings.bound = Some(bound),
        Err(Abort::Invalid(mut error)) => {
            if error.code == codes::BROKEN_ADAPTER {
                error.help.extend(log.iter().map(|line| format!("its log has: {line}")));
            }
            return Err(Error::new(&result.model.sources, [*error]));
        }
    }
    Ok(result)
}

struct Test<'t> {
    driver: Driver<'t>,
    findings: &'t mut Findings,
    seed: u64,
}

impl Test<'_> {
    fn take_random_runs(
        &mut self,
        count: usize,
        watch: &mut dyn FnMut(DriveCounts),
    ) -> Result<(), Abort> {
        for seed in seeds(self.seed).take(count) {
            let settings = RunSettings { seed, takes_all_rounds: seed % LONG_RUN_ODDS == 0 };
            let mut trial = Trial::random(&mut self.driver, settings)?;
            if self.findings.counts.runs == 0 && trial.failure.is_none() {
                let first =
                    std::mem::replace(&mut trial, Trial::random(&mut self.driver, settings)?);
                self.findings.is_nondeterministic = !trial.is_like(&first);
            }
            let is_decisive = self.findings.add(trial);
            watch(self.findings.counts);
            if is_decisive {
                break;
            }
        }
        self.shrink_failure()
    }

    fn shrink_failure(&mut self) -> Result<(), Abort> {
        let replay = |driver: &mut Driver<'_>, trial: &Trial| {
            Trial::replay(
                driver,
                trial.settings,
                &trial.choices(&driver.contract.program),
                IfUnavailable::Fail,
            )
        };
        if !self.confirm_failure(CONFIRMATIONS, &replay)? {
            return Ok(());
        }
        let trial = self.findings.trial.as_mut().expect("a trial has failed");
        let original = trial.clone();
        self.findings.original_length = Some(original.length());
        shrinking::shrink(&mut self.driver, trial)?;

        if !self.confirm_failure(1, &replay)? {
            self.findings.trial = Some(original);
            self.findings.original_length = None;
        }
        Ok(())
    }

    /// Repeats a failing trial in new processes, and returns whether it fails each time. A hang is
    /// not repeated, because that takes too long.
    fn confirm_failure(
        &mut self,
        repetitions: usize,
        repeat: &impl Fn(&mut Driver<'_>, &Trial) -> Result<Trial, Abort>,
    ) -> Result<bool, Abort> {
        let Findings { trial: Some(trial), log, is_nondeterministic, .. } = self.findings else {
            return Ok(false);
        };
        let Some(kind) = trial.failure_kind() else { return Ok(false) };
        *log = self.driver.host.shut_down()?;
        if kind == FailureKind::Hang {
            return Ok(false);
        }

        for _ in 0..repetitions {
            let again = repeat(&mut self.driver, trial)?;
            // Two outcomes show a race only if nothing else can have caused their difference.
            if kind == FailureKind::Divergence && !again.is_like(trial) {
                return Err(Abort::broken_adapter(
                    NONDETERMINISTIC.to_string(),
                    HELP_FOR_DETERMINISM,
                ));
            }
            if again.failure_kind() != Some(kind) {
                *is_nondeterministic = true;
                return Ok(false);
            }
            *log = self.driver.host.shut_down()?;
        }
        if kind == FailureKind::Divergence {
            require_clean_reset(&mut self.driver, trial)?;
        }
        Ok(true)
    }

    fn take_schedule(&mut self, schedule: &Schedule) -> Result<(), Abort> {
        let Driver { contract, budget, .. } = self.driver;
        // Without a claim to check, nothing would show that such a fault has missed its purpose.
        if schedule.steps().flat_map(|step| &step.faults).any(|fault| *fault != Fault::Restart) {
            let message = "a written schedule cannot say which real messages a fault affects";
            let help = "use a file that `--witness` has saved, or random runs with faults";
            return Err(Diagnostic::new(codes::UNDRIVABLE, message).help(help).into());
        }
        let replayed = replay_without_claim(&contract.program, schedule, budget)?;
        if let Some(error) = replayed.failure {
            return Err(error.into());
        }
        self.take_model_runs(&[(schedule, Claim::Possible)])?;
        self.require_shown(false, replayed.violated.into_iter());
        Ok(())
    }

    /// Records a failure if the given runs have passed, although in the model they end differently
    /// (`diverges`), or violate or reach one of the `claimed` properties.
    fn require_shown(&mut self, diverges: bool, claimed: impl Iterator<Item = Property>) {
        let contract = self.driver.contract;
        let Findings { trial: Some(trial @ Trial { failure: None, .. }), reached, .. } =
            self.findings
        else {
            return;
        };

        let mut goals = claimed.filter(|property| contract.properties.contains(property));
        let unshown =
            goals.find(|it| it.kind != PropertyKind::Reachable || !reached.contains(&it.relation));
        let headline = match unshown {
            _ if diverges => {
                "the real system takes both runs, but unlike the model, it does not diverge".into()
            }
            Some(property) => format!(
                "the real system takes the run, but unlike the model, it does not {} `{}`",
                if property.kind == PropertyKind::Reachable { "meet" } else { "violate" },
                contract.program.show_property(&property)
            ),
            None => return,
        };
        trial.failure = Some(FailureKind::Unshown.because(headline));
    }

    fn take_witness(&mut self, claims: &WitnessClaims) -> Result<(), Abort> {
        let Driver { contract, budget, .. } = self.driver;
        let program = &contract.program;
        if let Some(saved) = &claims.driven {
            return self.take_saved_runs(saved);
        }
        claims.check(program, budget).map_err(|(_, error)| match error.impossible() {
            Some(step) => Abort::from(stop_reason(program, step)),
            None => error.diagnostic(program).help(HELP_FOR_WITNESS).into(),
        })?;

        if let Some(pair) = &claims.witness
            && !contract.outputs.is_empty()
        {
            let sides = pair.schedules.iter().unique_by(|(holds, _)| holds);
            let runs = Vec::from_iter(
                sides.map(|(holds, schedule)| (schedule, Claim::Outcome(&pair.fact, *holds))),
            );
            if !runs.is_empty() && self.take_model_runs(&runs)? {
                return Ok(());
            }
        }
        for (property, schedule) in
            claims.violations.iter().filter(|(it, _)| contract.properties.contains(it))
        {
            if self.take_model_runs(&[(schedule, Claim::Violates(property.as_searched()))])? {
                break;
            }
        }
        Ok(())
    }

    fn take_saved_runs(&mut self, saved: &DrivenRuns) -> Result<(), Abort> {
        let Contract { program, outputs, .. } = self.driver.contract;
        if saved.runs.len() > 1 && outputs.is_empty() {
            let error = Diagnostic::new(codes::CANNOT_JUDGE, "the saved runs are about confluence");
            return Err(error.help("declare an `output`, and select no `--property`").into());
        }
        if saved.runs.len() > 1 && saved.outputs != crate::json::names_of_outputs(program) {
            let error =
                Diagnostic::new(codes::CANNOT_JUDGE, "the saved runs compare other outputs");
            return Err(error.help(format!("add `--compare {}`", saved.outputs.join(","))).into());
        }
        if !saved.runs.iter().all(|steps| has_same_nodes(program, steps)) {
            let error = Diagnostic::new(codes::UNDRIVABLE, "the run was saved for other nodes");
            return Err(error.help("use the same model, and the same `--nodes`").into());
        }
        self.take_given(|driver, settings| {
            Trial::replay(driver, settings, &saved.runs, IfUnavailable::Fail)
        })
        .map(drop)
    }

    /// Executes one run of the model or a divergent pair, and returns whether that decides.
    fn take_model_runs(&mut self, given: &[(&Schedule, Claim<'_>)]) -> Result<bool, Abort> {
        self.take_given(|driver, settings| {
            let mut runs = Vec::new();
            let mut unclear = None;
            for (schedule, claim) in given {
                let GivenRun { run, ambiguous } =
                    witnesses::execute(driver, settings, schedule, claim)?;
                runs.push(run);
                unclear = unclear.or(ambiguous);
            }

            // A guess among the real messages can find a failure, but cannot rule one out.
            let trial = Trial::new(driver.contract, settings, runs);
            let has_failed = trial.failure_kind().is_some_and(|it| it != FailureKind::Unavailable);
            match unclear {
                Some(fact) if !has_failed => Err(ambiguity(&driver.contract.program, &fact)),
                _ => Ok(trial),
            }
        })
    }

    fn take_given(
        &mut self,
        execute: impl Fn(&mut Driver<'_>, RunSettings) -> Result<Trial, Abort>,
    ) -> Result<bool, Abort> {
        let settings = RunSettings { seed: self.seed, takes_all_rounds: true };
        let take = |driver: &mut Driver<'_>| execute(driver, settings)?.paired(driver);
        let is_decisive = self.findings.add(take(&mut self.driver)?);
        if is_decisive {
            self.confirm_failure(CONFIRMATIONS, &|driver, _| take(driver))?;
        }
        Ok(is_decisive)
    }
}

/// Whether a saved run starts the nodes of the program in their order, and has no others.
fn has_same_nodes(program: &Program, steps: &[DrivenStep]) -> bool {
    let mut nodes = steps.iter().map(|step| node_named(program, &step.node));
    program.node_ids().zip(&mut nodes).all(|(expected, node)| node == Some(expected))
        && nodes.all(|node| node.is_some())
}

/// Fails if a witness has a run for a property that is no goal here.
fn require_all_claims(contract: &Contract, claims: &WitnessClaims) -> Result<(), Abort> {
    let Some((property, _)) =
        claims.violations.iter().find(|(it, _)| !contract.properties.contains(it))
    else {
        return Ok(());
    };
    let message = format!(
        "the replies cannot show `{}`, for which the witness has a run",
        contract.program.show_property(property)
    );
    let error = Diagnostic::new(codes::CANNOT_JUDGE, message);
    Err(error.help("report the table of a key, or select the other goals with `--property`").into())
}

fn ambiguity(program: &Program, message: &RealFact) -> Abort {
    let problem = format!("it is unclear which real message stands for {}", message.show(program));
    Diagnostic::new(codes::BROKEN_ADAPTER, problem)
        .help("label each message with enough of its fact to tell them apart, in the field `as`")
        .help("if their facts are equal, add a column such as the sender, or use random runs")
        .into()
}

/// Fails if the second run of a pair goes differently in a new process, where nothing of the first
/// can be left.
fn require_clean_reset(driver: &mut Driver<'_>, pair: &Trial) -> Result<(), Abort> {
    let second = &pair.runs[1];
    let choices = second.choices(&driver.contract.program);
    let alone =
        driver.run(pair.settings, |execution| execution.replay(&choices, IfUnavailable::Fail))?;
    if alone.steps.iter().zip(&second.steps).all(|(a, b)| a.report.state == b.report.state) {
        return Ok(());
    }
    Err(Abort::broken_adapter(NONDETERMINISTIC.to_string(), HELP_FOR_DETERMINISM))
}

impl From<ReplayStop> for Abort {
    fn from(stop: ReplayStop) -> Self {
        match stop {
            ReplayStop::Bound(bound) => Abort::Limit(bound),
            ReplayStop::Wrong(error) => Abort::Invalid(error),
        }
    }
}
