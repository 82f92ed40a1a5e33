//! Drives a real system through random or given runs, and decides the verdict.

use super::adapter::Adapter;
use super::execution::{Checks, Driver, Execution};
use super::failure::{Abort, Failure, FailureKind};
use super::knowledge::{Obstacle, Reports};
use super::sampling::{Coverage, seeds};
use super::scope::Scope;
use super::script::{Script, Scripter};
use super::shrinking::DrivenRun;
pub use super::values::excerpt;
use super::values::reportable_relation;
use super::witnesses::Claim;
use crate::keywords::DriveVerdict;
use crate::load::LoadedProgram;
use crate::{Error, Settings};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{LocatedFact, Program, Property, PropertyKind, RelationId, unsupported};
use dedalus::schedule::Schedule;
use dedalus::source::Span;
use semantics::budget::{Bound, Budget};
use semantics::replay::{ClaimError, check_lasso};
use semantics::violation::check_violation;
use verify::read::Model;
use witness::file::{DrivenSettings, WitnessClaims};

/// A failure is shrunk only if it repeats this often, each time in a new process.
const CONFIRMATIONS: usize = 3;

/// How often a random run is drawn again, as the real order of its messages becomes known.
const MAX_REDRAWS: usize = 20;

/// The runs to execute.
#[derive(Debug, Clone)]
pub enum RunSource {
    /// This many random runs.
    Random(usize),
    /// The runs of a witness.
    Given(Box<WitnessClaims>),
}

impl From<Schedule> for RunSource {
    fn from(schedule: Schedule) -> Self {
        let driven = Some((schedule, DrivenSettings::default()));
        RunSource::Given(Box::new(WitnessClaims { driven, ..WitnessClaims::default() }))
    }
}

/// How much has been executed, not counting repetitions and shrinking.
#[derive(Debug, Clone, Copy, Default)]
pub struct DriveCounts {
    /// The number of runs that the real system has taken.
    pub runs: usize,
    /// The inputs, timers, messages and restarts in these runs.
    pub steps: usize,
    /// The runs that have reached a fair loop, in which liveness was evaluated.
    pub fair_runs: usize,
    /// The runs that were cut short, because the real system sends in another order.
    pub cut_runs: usize,
}

/// What the runs have shown.
#[derive(Debug, Default)]
pub struct DriveFindings {
    /// How much was executed.
    pub counts: DriveCounts,
    /// The properties that were excused in some runs, with the number of these.
    pub excused: Vec<(Property, usize)>,
    /// The run that fails, the two with different outcomes, or else all given runs.
    pub runs: Vec<DrivenRun>,
    /// The settings that repeat these runs.
    pub settings: DrivenSettings,
    /// A fact that the real system ends with in only one of two runs.
    pub contested: Option<LocatedFact>,
    /// The relation on which the outcomes of two runs were compared.
    pub output: Option<RelationId>,
    /// The length of the failing run before it was shrunk.
    pub original_length: Option<usize>,
    /// Whether the same requests have led to different replies.
    pub is_nondeterministic: bool,
    /// Whether some handler has gone on with idle steps after its events.
    pub has_long_handler: bool,
    /// The end of the adapter's log in the failing run.
    pub log: Vec<String>,
    /// The limit that has ended the work early.
    pub bound: Option<Bound>,
}

/// The result of `drive`.
#[derive(Debug)]
pub struct DriveResult {
    /// The model, in which all nodes are `serial`.
    pub model: Model,
    /// Whether they were so from the start.
    pub was_serial: bool,
    /// The instance and the values of unknown inputs, if an option or the witness gives them.
    pub given_facts: Vec<String>,
    /// Where the runs came from.
    pub source: RunSource,
    /// Which properties could be judged.
    pub scope: Scope,
    /// What the runs have shown.
    pub findings: DriveFindings,
    /// Whether the model violates the same property in the failing run.
    pub model_fails: bool,
    /// The index of the step that its trace should explain, if so.
    pub violating_step: Option<usize>,
    /// The number of rules that a run could cover.
    pub rule_count: usize,
    /// The rules that have fired in no run.
    pub uncovered: Vec<Span>,
}

impl DriveResult {
    /// Returns how the real system has failed, if it has.
    pub fn failure(&self) -> Option<&Failure> {
        self.findings.runs.first()?.execution.failure.as_ref()
    }

    /// Returns the property that this failure violates, if any.
    pub(crate) fn violated_property(&self) -> Option<Property> {
        if let FailureKind::Violation(property) = self.failure()?.kind {
            Some(property)
        } else {
            None
        }
    }

    /// Returns the verdict about the real system.
    pub fn verdict(&self) -> DriveVerdict {
        if self.violated_property().is_some() {
            DriveVerdict::Violated
        } else if self.failure().is_some() {
            DriveVerdict::Differs
        } else if self.findings.contested.is_some() {
            DriveVerdict::Diffluent
        } else if self.findings.bound.is_some() {
            DriveVerdict::Inconclusive
        } else {
            DriveVerdict::Agrees
        }
    }

    /// Returns the warnings about what the runs could not show.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        let warning =
            Diagnostic::new(codes::UNREPEATABLE, NONDETERMINISTIC).help(HELP_FOR_DETERMINISM);
        Vec::from_iter(self.findings.is_nondeterministic.then_some(warning))
    }

    /// Finds out with the reference evaluator whether the model shares the violation.
    fn compare_with_model(&mut self, budget: &Budget) {
        let Some(property) = self.violated_property() else { return };
        let script = &self.findings.runs[0].script;
        let program = &self.model.program;
        self.model_fails = script.violates(program, &property, budget);
        if let Ok(violation) = check_violation(program, &script.schedule(), &property, budget)
            && violation.records.len() == script.records.len()
        {
            self.violating_step = Some(violation.at);
        }
    }
}

const NONDETERMINISTIC: &str =
    "the adapter is not deterministic: the same run gave different replies";
const HELP_FOR_DETERMINISM: &str = "fix its clock, derive random values from the `seed` in \
    `reset`, and let `reset` forget everything";

/// Reads the model. It is no mistake if that has a relation which only the real system fills or
/// reads.
///
/// # Errors
/// Fails if the program is invalid, or has unknown inputs.
pub fn load(settings: &Settings) -> Result<LoadedProgram, Error> {
    let mut subject = LoadedProgram::closed(settings.read()?)?;
    let harmless = [codes::NEVER_DERIVED, codes::NEVER_UNDERIVABLE, codes::UNREAD_HEAD];
    subject.warnings.retain(|warning| !harmless.contains(&warning.code));
    Ok(subject)
}

/// What to ask of a real system.
#[derive(Debug, Clone)]
pub struct DriveQuestion {
    /// Where the runs come from.
    pub source: RunSource,
    /// The seed, and the relations to compare.
    pub settings: DrivenSettings,
}

/// Executes runs of a model on a real system, until one fails. `watch` is called after each run.
///
/// # Errors
/// Fails if the adapter does not follow the protocol, if real code cannot take a run, or if there
/// is nothing to compare.
pub fn drive(
    settings: &Settings,
    mut model: Model,
    question: DriveQuestion,
    adapter: &mut impl Adapter,
    budget: &Budget,
    watch: &mut dyn FnMut(DriveCounts),
) -> Result<DriveResult, Error> {
    let original = model.program.clone();
    if let Some(error) = unsupported::DRIVE.refusal(&original) {
        return Err(Error::new(&model.sources, [error]));
    }
    model.program.delivery.serial = vec![true; original.nodes.len()];
    let checks = checks(settings, &original, &question)?;

    let mut test = Test {
        driver: Driver::new(Scripter::new(&model, budget), adapter, checks, Reports::default()),
        coverage: Coverage::new(&model.program, budget),
        reported_count: 0,
        findings: DriveFindings { settings: question.settings, ..DriveFindings::default() },
    };
    let ending = match &question.source {
        RunSource::Random(count) => test.take_random_runs(*count, watch),
        RunSource::Given(claims) => test.take_given_runs(&original, claims),
    };
    test.conclude(ending)?;

    let Test { driver: Driver { scope, .. }, coverage, findings, .. } = test;
    let mut result = DriveResult {
        was_serial: original.node_ids().all(|node| original.is_serial(node)),
        given_facts: settings
            .instance
            .iter()
            .chain(&settings.valuation)
            .filter(|facts| !facts.is_empty())
            .cloned()
            .collect(),
        source: question.source,
        scope,
        findings,
        model_fails: false,
        violating_step: None,
        rule_count: coverage.rule_count,
        uncovered: coverage.uncovered(),
        model,
    };
    result.compare_with_model(&Budget { max_facts: budget.max_facts, ..Budget::default() });
    Ok(result)
}

fn checks(
    settings: &Settings,
    program: &Program,
    question: &DriveQuestion,
) -> Result<Checks, Error> {
    settings.check_property_names(program)?;
    let is_selected = |property: &Property| {
        settings.properties.is_empty()
            || settings.properties.iter().any(|name| program.is_named(property, name))
    };
    let resolve = |names: &[String]| -> Result<Vec<RelationId>, Error> {
        let usage = |reason| {
            Diagnostic::new(codes::USAGE, reason)
                .help("compare relations that the adapter reports")
                .into()
        };
        names.iter().map(|name| reportable_relation(program, name).map_err(usage)).collect()
    };
    let mut checks = Checks {
        properties: program.properties.iter().copied().filter(is_selected).collect(),
        are_selected: !settings.properties.is_empty(),
        same: resolve(&question.settings.same)?,
        same_at_end: resolve(&question.settings.same_at_end)?,
        outputs: Vec::new(),
    };

    if let Some(&event) = checks.same_at_end.iter().find(|&&relation| program.is_event(relation)) {
        let message = format!(
            "`{}` is an event, so it does not last until the end",
            program.source_name(event)
        );
        return Err(Diagnostic::new(codes::NOTHING_COMPARED, message)
            .help("compare it with `--same`")
            .into());
    }
    if let Some(saved) = &question.settings.property
        && !checks.are_selected
    {
        checks.properties.retain(|property| program.show_property(property) == *saved);
        checks.are_selected = true;
        if checks.properties.is_empty() {
            let message =
                format!("the witness is about `{}`, which the model lacks", excerpt(saved));
            return Err(Diagnostic::new(codes::NOTHING_COMPARED, message)
                .help("name another with `--property`")
                .into());
        }
    }
    if let RunSource::Given(claims) = &question.source {
        // A witness asks about its own claim, which another violation on the way must not hide.
        let claimed = Vec::from_iter(claimed_violations(claims).map(|(property, _)| *property));
        if !checks.are_selected && (!claimed.is_empty() || claims.witness.is_some()) {
            checks.properties.retain(|property| claimed.contains(property));
        }
        if let Some(witness) = &claims.witness
            && settings.properties.is_empty()
        {
            checks.outputs = [&[witness.fact.fact.relation], &program.choices[..]].concat();
        }
    }
    Ok(checks)
}

/// Iterates over the counterexamples to properties, without the examples of `reachable`.
pub(super) fn claimed_violations(
    claims: &WitnessClaims,
) -> impl Iterator<Item = &(Property, Schedule)> {
    claims.violations.iter().filter(|(property, _)| property.kind != PropertyKind::Reachable)
}

fn invisible_counterexample() -> Abort {
    let message = "this counterexample does not show in the states between handlers, \
        which are all that an adapter reports";
    Diagnostic::new(codes::UNDRIVABLE, message).help(Obstacle::StateInHandler.help()).into()
}

struct Test<'t, A> {
    driver: Driver<'t, A>,
    coverage: Coverage<'t>,
    /// The number of reported relations after the previous run.
    reported_count: usize,
    findings: DriveFindings,
}

impl<A: Adapter> Test<'_, A> {
    fn take_random_runs(
        &mut self,
        count: usize,
        watch: &mut dyn FnMut(DriveCounts),
    ) -> Result<(), Abort> {
        for seed in seeds(&mut self.driver.scripter, self.findings.settings.seed, count)? {
            let mut run = self.take_random_run(seed)?;
            if self.findings.counts.runs == 0 && run.execution.failure.is_none() {
                let first = run.execution.fingerprint;
                run = self.driver.run_to_failure(run.script, seed)?;
                self.findings.is_nondeterministic = run.execution.fingerprint != first;
            }
            if self.must_start_over(&run) {
                return self.take_random_runs(count, watch);
            }
            self.excuse_hidden(&mut run, &[])?;
            self.count(&run);
            watch(self.findings.counts);
            if run.execution.failure.is_some() {
                self.findings.settings.seed = seed;
                self.findings.runs = vec![run];
                return self.shrink_failure();
            }
        }

        if self.findings.counts.cut_runs == count && count > 0 {
            let message = "each run was cut short, because the real system sends in another order";
            let help = "declare the order within a step with `fifo … by`";
            return Err(Diagnostic::new(codes::NOTHING_COMPARED, message).help(help).into());
        }
        self.skip_excused(if self.driver.checks.are_selected { 1 } else { count });
        self.require_comparison(&[])
    }

    fn take_random_run(&mut self, seed: u64) -> Result<DrivenRun, Abort> {
        self.driver.scripter.forget();
        let mut redraws = 0;
        loop {
            let scripter = &self.driver.scripter;
            let assumed_order = scripter.send_order.clone();
            let script = scripter.script_of(&scripter.event_loop(0).walk(seed))?;
            let run = self.driver.run_to_failure(script, seed)?;

            let has_learned = self.driver.scripter.send_order != assumed_order;
            if run.execution.overtaking.is_none() || !has_learned || redraws == MAX_REDRAWS {
                return Ok(run);
            }
            redraws += 1;
        }
    }

    fn take_given_runs(&mut self, original: &Program, claims: &WitnessClaims) -> Result<(), Abort> {
        let mut scripts = Vec::new();
        let given = self.verified_runs(original, claims)?;
        for (schedule, claim) in &given {
            scripts.push(self.driver.scripter.script_for_claim(original, schedule, claim)?);
        }

        let claimed = Vec::from_iter(claimed_violations(claims).map(|(property, _)| *property));
        for script in scripts {
            let mut run = self.driver.run_to_failure(script, self.findings.settings.seed)?;
            if self.must_start_over(&run) {
                return self.take_given_runs(original, claims);
            }
            self.excuse_hidden(&mut run, &claimed)?;
            self.count(&run);
            if let Some(reason) = &run.execution.overtaking {
                let message = format!("this run is impossible on an ordered channel: {reason}");
                let help =
                    "declare the order within a step with `fifo … by`, and run `check` again";
                return Err(Diagnostic::new(codes::UNDRIVABLE, message).help(help).into());
            }
            if run.execution.failure.is_some() {
                self.findings.runs = vec![run];
                return self.confirm_failure(CONFIRMATIONS).map(drop);
            }
            self.findings.runs.push(run);
        }

        if self.findings.runs.is_empty() {
            let error = Diagnostic::new(
                codes::NOTHING_COMPARED,
                "the witness has no run for the selected properties",
            );
            return Err(error.help("remove `--property`").into());
        }
        self.skip_excused(1);
        self.require_comparison(&claimed)?;
        let has_divergence = !self.driver.checks.outputs.is_empty();
        if let Some(witness) = &claims.witness
            && has_divergence
        {
            self.compare_outcomes(&witness.fact)?;
            self.findings.output = Some(witness.fact.fact.relation);
        }
        if self.findings.contested.is_none() {
            for (run, (_, claim)) in self.findings.runs.iter().zip(&given) {
                self.require_visible(&run.script, claim)?;
            }
        }
        Ok(())
    }

    /// Fails unless a system that behaved just like the model would have shown the counterexample.
    /// Otherwise it means nothing that the real one has not.
    fn require_visible(&self, script: &Script, claim: &Claim) -> Result<(), Abort> {
        let is_visible = match claim {
            // An example of `reachable` is searched as a violation, but is no failure.
            Claim::Violates(property) if self.driver.checks.properties.contains(property) => {
                self.driver.shows_in_replies(*property, script)?
            }
            Claim::Outcome(fact, holds) => {
                let checks = Checks { outputs: vec![fact.fact.relation], ..Checks::default() };
                self.driver.play_back(script, checks)?.outcome.contains(fact) == *holds
            }
            Claim::Violates(_) | Claim::Possible => true,
        };
        if is_visible { Ok(()) } else { Err(invisible_counterexample()) }
    }

    /// Replays a witness on the model, and returns its runs, first those about the outcome.
    fn verified_runs<'c>(
        &self,
        original: &Program,
        claims: &'c WitnessClaims,
    ) -> Result<Vec<(&'c Schedule, Claim)>, Abort> {
        let Driver { scripter, checks, .. } = &self.driver;
        let false_claim = |error: ClaimError| match error.impossible() {
            Some(step) => scripter.impossible(step),
            None => {
                Abort::Invalid(Error::new(&scripter.model.sources, [error.diagnostic(original)]))
            }
        };
        claims.check(original, scripter.budget).map_err(|(_, error)| false_claim(error))?;

        let mut runs = Vec::new();
        if let Some(witness) = &claims.witness
            && !checks.outputs.is_empty()
        {
            for wanted in [true, false] {
                let Some((_, schedule)) =
                    witness.schedules.iter().find(|(holds, _)| *holds == wanted)
                else {
                    let error = Diagnostic::new(
                        codes::NOTHING_COMPARED,
                        "the witness lacks one of its two runs",
                    );
                    return Err(error.help("create it again with `check --witness`").into());
                };
                runs.push((schedule, Claim::Outcome(witness.fact.clone(), wanted)));
            }
        }
        for (property, schedule) in &claims.violations {
            if checks.properties.contains(property) {
                runs.push((schedule, Claim::Violates(property.as_searched())));
            }
        }
        if let Some((schedule, _)) = &claims.driven {
            if !schedule.cycle.is_empty() {
                check_lasso(original, schedule, scripter.budget)
                    .map_err(|error| false_claim(ClaimError::Lasso(error)))?;
            }
            runs.push((schedule, Claim::Possible));
        }
        Ok(runs)
    }

    /// Looks for a real difference between the first two runs, in the relation on which the model's
    /// outcomes differ.
    fn compare_outcomes(&mut self, in_model: &LocatedFact) -> Result<(), Abort> {
        for run in &self.findings.runs[..2] {
            for _ in 0..CONFIRMATIONS {
                self.driver.adapter.shut_down()?;
                let again = self.driver.execute(&run.script, self.findings.settings.seed)?;
                if again.failure.is_some() || again.outcome != run.execution.outcome {
                    return Err(Abort::broken_adapter(
                        NONDETERMINISTIC.to_string(),
                        HELP_FOR_DETERMINISM,
                    ));
                }
            }
        }

        let [a, b] = [0, 1].map(|index| &self.findings.runs[index]);
        let steps = || a.script.records.iter().chain(&b.script.records);
        let is_running =
            |fact: &&LocatedFact| !steps().any(|step| step.node == fact.node && step.crashes());
        let differences = &a.execution.outcome ^ &b.execution.outcome;
        let candidates = differences
            .iter()
            .filter(|fact| is_running(fact) && fact.fact.relation == in_model.fact.relation);
        let contested = candidates.min_by_key(|fact| *fact != in_model);

        // A race may decide a `choice`, and with it the outputs, but a fault may not. A crash can
        // hide what was chosen.
        let choices = &self.driver.program().choices;
        let has_other_choice = differences.iter().any(|fact| choices.contains(&fact.fact.relation));
        let may_hide_choice =
            contested.is_some() && !choices.is_empty() && steps().any(|step| step.crashes());
        if has_other_choice && steps().all(|step| step.faults.is_empty()) {
            return self.require_same_choice_in_model([&a.script, &b.script]);
        }
        if has_other_choice || may_hide_choice {
            let message = "cannot tell whether the fault or a race has decided the real `choice`";
            let help =
                "state what the fault must not change with `finally`, and drive its counterexample";
            return Err(Diagnostic::new(codes::NOTHING_COMPARED, message).help(help).into());
        }

        self.findings.contested = contested.cloned();
        if self.findings.contested.is_some() {
            self.findings.runs.truncate(2);
        }
        Ok(())
    }

    /// Fails if even the model's own replies seem to choose differently in the two runs of a
    /// witness, because a `choice` keeps changing within handlers.
    fn require_same_choice_in_model(&self, scripts: [&Script; 2]) -> Result<(), Abort> {
        let checks = Checks { outputs: self.driver.program().choices.clone(), ..Checks::default() };
        let [a, b] = scripts.map(|script| self.driver.play_back(script, checks.clone()));
        if a?.outcome == b?.outcome { Ok(()) } else { Err(invisible_counterexample()) }
    }

    /// If a run that passes has reported a new relation, forgets the earlier runs, which were
    /// judged without it.
    fn must_start_over(&mut self, run: &DrivenRun) -> bool {
        let reported = self.driver.scope.reports.relations.len();
        let has_grown = std::mem::replace(&mut self.reported_count, reported) < reported;
        let starts_over =
            has_grown && self.findings.counts.runs > 0 && run.execution.failure.is_none();
        if starts_over {
            self.findings.counts = DriveCounts::default();
            self.findings.runs.clear();
            self.findings.excused.clear();
        }
        starts_over
    }

    /// Excuses the properties whose violation a run could not have shown. Those that are `claimed`
    /// have runs of their own, for [`Self::require_visible`].
    fn excuse_hidden(&self, run: &mut DrivenRun, claimed: &[Property]) -> Result<(), Abort> {
        for property in self.driver.scope.properties() {
            if run.execution.failure.is_none()
                && !claimed.contains(&property)
                && !run.execution.excused.contains(&property)
                && self.driver.hides_violation(property, &run.script)?
            {
                run.execution.excused.push(property);
            }
        }
        Ok(())
    }

    fn count(&mut self, DrivenRun { script, execution }: &DrivenRun) {
        let is_cut = execution.overtaking.is_some();
        let counts = &mut self.findings.counts;
        counts.runs += 1;
        counts.steps += execution.steps;
        counts.cut_runs += usize::from(is_cut);
        counts.fair_runs += usize::from(script.has_loop() && !is_cut);
        self.coverage.add(script, execution.handlers - usize::from(is_cut));
        let mut phases = script.handlers.iter().flat_map(|handler| &handler.phases);
        self.findings.has_long_handler |= phases.any(|phase| phase.ends_idle);

        let is_due =
            |property: &&Property| !property.kind.is_eventual() || (script.has_loop() && !is_cut);
        for property in execution.excused.iter().filter(is_due) {
            match self.findings.excused.iter_mut().find(|(known, _)| known == property) {
                Some((_, runs)) => *runs += 1,
                None => self.findings.excused.push((*property, 1)),
            }
        }
    }

    /// Counts a property as not evaluated if it was excused in this many runs, or in all that could
    /// have violated it.
    fn skip_excused(&mut self, min_runs: usize) {
        let fair_runs = self.findings.counts.fair_runs;
        let is_unjudged = |&mut (property, runs): &mut (Property, usize)| {
            runs >= min_runs || (property.kind.is_eventual() && runs >= fair_runs)
        };
        for (property, _) in self.findings.excused.extract_if(.., is_unjudged) {
            self.driver.scope.skip(property, Obstacle::StateInHandler);
        }
    }

    /// Fails unless the runs could have shown something wrong with the real state. That must
    /// include the `required` properties, and all relations that the user has named.
    fn require_comparison(&self, required: &[Property]) -> Result<(), Abort> {
        let Driver { checks, scope, .. } = &self.driver;
        let program = self.driver.program();
        let nothing_compared = |message: String| Diagnostic::new(codes::NOTHING_COMPARED, message);

        let skipped = |(property, reason): &(Property, Obstacle)| {
            format!("cannot evaluate `{}`, because {reason}", program.show_property(property))
        };

        for relation in checks.compared() {
            if let Err(reason) = scope.knowledge(program).can_compare(relation) {
                let message =
                    format!("cannot compare `{}`, because {reason}", program.source_name(relation));
                return Err(nothing_compared(message).help(reason.help()).into());
            }
        }
        if let Some(entry) = scope
            .skipped
            .iter()
            .find(|(property, _)| checks.are_selected || required.contains(property))
        {
            let (_, reason) = entry;
            return Err(nothing_compared(skipped(entry)).help(reason.help()).into());
        }

        let written = Vec::from_iter(scope.properties().filter(|property| {
            checks.are_selected || required.contains(property) || !program.is_implicit_key(property)
        }));
        if written.is_empty() && checks.compared().is_empty() {
            let mut error =
                nothing_compared("there is nothing to check in the real state".to_string());
            error.help.extend(
                scope
                    .skipped
                    .iter()
                    .filter(|(property, _)| property.promise.is_none())
                    .map(skipped),
            );
            return Err(error
                .help(
                    "declare a property about reported relations, or name \
                some after `--same` or `--same-at-end`",
                )
                .into());
        }

        let has_invariant =
            !checks.same.is_empty() || written.iter().any(|property| !property.kind.is_eventual());
        let asks_for_end = !checks.same_at_end.is_empty()
            || (checks.are_selected && written.iter().any(|property| property.kind.is_eventual()));
        if self.findings.counts.fair_runs == 0 && (!has_invariant || asks_for_end) {
            let message = "no run has reached a loop, so nothing could be checked in the end";
            return Err(nothing_compared(message.to_string())
                .help("give the model's counters a limit, or give the schedule a `loop:`")
                .into());
        }
        Ok(())
    }

    /// Repeats the failing run in new processes, and returns whether it fails each time. A hang is
    /// not repeated, because that takes too long.
    fn confirm_failure(&mut self, repetitions: usize) -> Result<bool, Abort> {
        let DriveFindings { runs, log, settings, is_nondeterministic, .. } = &mut self.findings;
        let DrivenRun { script, execution } = &runs[0];
        *log = self.driver.adapter.shut_down()?;
        if execution.failure_kind() == Some(FailureKind::Hang) {
            return Ok(false);
        }

        let symptom = |execution: &Execution| (execution.failure_kind(), execution.handlers);
        for _ in 0..repetitions {
            if symptom(&self.driver.execute(script, settings.seed)?) != symptom(execution) {
                *is_nondeterministic = true;
                return Ok(false);
            }
            *log = self.driver.adapter.shut_down()?;
        }
        Ok(true)
    }

    fn shrink_failure(&mut self) -> Result<(), Abort> {
        if !self.confirm_failure(CONFIRMATIONS)? {
            return Ok(());
        }
        let original = self.findings.runs[0].clone();
        self.findings.original_length = Some(original.script.length());
        match self.driver.shrink(&mut self.findings.runs[0], self.findings.settings.seed) {
            // A mistake that only another run shows must not hide this failure.
            Ok(()) | Err(Abort::Invalid(_)) => {}
            Err(limit) => return Err(limit),
        }

        if !self.confirm_failure(1)? {
            self.findings.runs[0] = original;
            self.findings.original_length = None;
        }
        Ok(())
    }

    /// Ends the adapter, which may still turn out to have written too much.
    fn conclude(&mut self, ending: Result<(), Abort>) -> Result<(), Error> {
        let (ending, log) = match self.driver.adapter.shut_down() {
            Ok(log) => (ending, log),
            Err(error) => (Err(error.into()), Vec::new()),
        };
        match ending {
            Ok(()) => Ok(()),
            Err(Abort::Limit(bound)) => {
                self.findings.bound = Some(bound);
                Ok(())
            }
            Err(Abort::Invalid(mut error)) => {
                let mut diagnostics =
                    error.reports.iter_mut().flat_map(|(_, diagnostics)| diagnostics);
                if let Some(diagnostic) =
                    diagnostics.find(|diagnostic| diagnostic.code == codes::BROKEN_ADAPTER)
                {
                    diagnostic.help.extend(log.iter().map(|line| format!("its log has: {line}")));
                }
                Err(error)
            }
        }
    }
}
