//! `watershed run`: one fair run, with its steps and its ultimate model.

mod stratified;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::{Format, PageOptions};
use crate::session::options::{ProgramOptions, RunLimitOptions, count};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, Property, PropertyKind, unsupported};
use dedalus::source::SourceMap;
use explorer::eval::FAST;
use report::document::{Document, Headline, Row};
use report::formats::Drawable;
use report::style::Tone;
use report::words::{counted, listed, shown};
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::ImpossibleStep;
use semantics::simulate::StepRecord;
use semantics::violation::{check_violation, may_violate, violating_part_in};
use serde::Serialize;
use verify::RuntimeFailure;
use verify::answer::ReplayedViolation;
use verify::read::Model;
use watershed::json::{CostObject, DiagnosticObject, RunObject, Statistics, nodes, outputs};
use watershed::keywords::{RunSemantics, RunVerdict};
use watershed::view::advice;
use watershed::view::runs::{Requested, document};
use watershed::{Error, view};
use witness::file::{InvariantObject, StepObject};
use witness::run::{End, Policy, Run, run_with};
use witness::trace::{Recorded, Subject};

/// The arguments of `watershed run`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: RunLimitOptions,
    /// Take `may` inputs and deliver messages at random, with this seed, and then in rounds as with
    /// `--fifo`
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true, conflicts_with = "fifo")]
    seed: Option<String>,
    /// Schedule round-robin: each node in turn receives all messages in flight to it. This is the
    /// default
    #[arg(long, help_heading = None)]
    fifo: bool,
    /// Simulate an `asynchronous` run, or compute the `stratified` model
    #[arg(long, help_heading = None, value_enum, value_name = "NAME", default_value_t = Semantics::Asynchronous)]
    semantics: Semantics,
}

/// The semantics of a program (`--semantics`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Semantics {
    /// Runs of an asynchronous network
    Asynchronous,
    /// The stratified model, which does not depend on a schedule. Only programs in DedalusS have
    /// one
    Stratified,
}

impl Semantics {
    /// Returns the name in options and reports.
    fn name(self) -> RunSemantics {
        match self {
            Semantics::Asynchronous => RunSemantics::Asynchronous,
            Semantics::Stratified => RunSemantics::Stratified,
        }
    }
}

/// Runs `watershed run`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let mut wrong = Vec::new();
    let seed = count("--seed", &arguments.seed, &mut wrong);
    let limits = arguments.limits.parse(&mut wrong);
    let stratified = arguments.semantics == Semantics::Stratified;
    if stratified && (arguments.fifo || arguments.seed.is_some()) {
        let message =
            "`--semantics stratified` has no schedule, so it does not accept `--seed` and `--fifo`";
        wrong.push(Diagnostic::new(codes::USAGE, message).help("remove these options"));
    }
    if stratified && matches!(session.request.format, Format::Runs(_)) {
        let message =
            "`--semantics stratified` has no schedule, so there is no run to write in this format";
        wrong.push(
            Diagnostic::new(codes::USAGE, message)
                .help("choose the format `text`, `json` or `html`"),
        );
    }
    Error::if_any(wrong)?;
    let budget = session.budget(&limits);
    session.gap = stratified.then_some(&unsupported::STRATIFIED);
    let model = session.load_instance(&arguments.program)?;
    if stratified {
        return stratified::run(arguments, &model, &budget, session);
    }
    let policy = seed.map_or(Policy::Fifo, |seed| Policy::Seeded(seed as u64));
    let run = run_with(FAST, &model.program, policy, &budget);
    if let End::RuntimeError(step, error) = &run.end {
        let mut schedule = run.schedule.clone();
        schedule.stem.push(step.clone());
        let EvalError::RuntimeError { rule, error } = *error else {
            unreachable!("internal error: a limit that is reported as the error of a rule")
        };
        let failure = RuntimeFailure { error: Stop::RuntimeError { rule, error }, schedule };
        return Err(Error::failing_rule(&model.sources, &model.program, &failure));
    }
    // No run violates `reachable`, but we evaluate it last if its rules can fail, because `replay`
    // would report that.
    let can_fail = model.program.observers.iter().any(|rule| rule.can_err);
    let (examples, others): (Vec<&Property>, Vec<_>) = model
        .program
        .properties
        .iter()
        .partition(|property| property.kind == PropertyKind::Reachable);
    let mut violations = Vec::new();
    let mut cut = if let End::Stopped(bound) = run.end { Some(bound) } else { None };
    for &property in others.into_iter().chain(examples.into_iter().filter(|_| can_fail)) {
        match violation(&model.program, &run, property, &budget.with_grace_period()) {
            Ok(found) => violations.extend(found),
            Err(step) => {
                let failure = || Error::new(&model.sources, [step.diagnostic(&model.program)]);
                cut = Some(step.why.bound().ok_or_else(failure)?);
                break;
            }
        }
    }
    if matches!(run.end, End::Stopped(_)) && violations.is_empty() {
        let cause = model
            .analysis
            .warnings(&model.program)
            .into_iter()
            .find(|one| !model.sources.silences(one));
        session.report(&model.sources, cause.as_slice());
    }
    Ok(session.answer(&Ran { arguments, model, run, violations, cut, max_facts: budget.max_facts }))
}

/// Returns the part of a run that violates a property, replayed by the reference evaluator.
fn violation(
    program: &Program,
    run: &Run,
    property: Property,
    budget: &Budget,
) -> Result<Option<ReplayedViolation>, ImpossibleStep> {
    if !may_violate(program, &run.records, &property) {
        return Ok(None);
    }
    let part =
        violating_part_in(&mut FAST(program, budget), &run.schedule, &property.as_searched())?;
    let Some(schedule) = part.filter(|_| property.kind != PropertyKind::Reachable) else {
        return Ok(None);
    };
    let violation = check_violation(program, &schedule, &property, budget).map_err(|error| {
        error.impossible().cloned().expect("internal error: a violation that does not replay")
    })?;
    Ok(Some(ReplayedViolation { property, violation, schedule }))
}

/// Returns the cost of a run whose loop starts after `stem` steps.
fn cost(model: &Model, run: &Run, stem: usize) -> CostObject {
    let sent = |records: &[StepRecord]| records.iter().map(|record| record.sent.len()).sum();
    CostObject {
        messages: sent(&run.records[..stem]),
        resent: sent(&run.records[stem..]),
        rounds: stem.div_ceil(model.program.nodes.len()),
    }
}

/// Returns the JSON object of an answer without a run.
fn object(
    arguments: &Arguments,
    model: &Model,
    (verdict, basis): (RunVerdict, String),
    diagnostics: Vec<DiagnosticObject>,
    statistics: Statistics,
) -> RunObject {
    RunObject {
        program: arguments.program.names(),
        class: model.analysis.classification.class.into(),
        semantics: arguments.semantics.name(),
        verdict,
        basis,
        nodes: nodes(&model.program),
        outputs: outputs(&model.program),
        diagnostics,
        statistics,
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
struct Ran<'a> {
    arguments: &'a Arguments,
    model: Model,
    run: Run,
    violations: Vec<ReplayedViolation>,
    /// The limit that ended the run, or the check of its properties.
    cut: Option<Bound>,
    max_facts: usize,
}

impl Ran<'_> {
    /// Returns the number of steps before the loop.
    fn stem(&self) -> usize {
        if let End::Closed(lasso) = &self.run.end { lasso.stem } else { self.run.records.len() }
    }

    fn whole(&self) -> Recorded<'_> {
        Recorded {
            simulator: FAST,
            max_facts: self.max_facts,
            ..Recorded::new(&self.run.records, self.stem())
        }
    }

    fn outcome(&self) -> Option<Vec<String>> {
        let End::Closed(lasso) = &self.run.end else { return None };
        Some(shown(&self.model.program, &lasso.ultimate_model(&self.model.program)))
    }

    /// Returns the part of the run that violates each property, preceded by the whole run unless
    /// one of them is all of it.
    fn subjects(&self) -> Vec<Subject<'_>> {
        let Model { program, sources, .. } = &self.model;
        let violating_part =
            |found| Recorded { shows_idle_steps: false, ..view::runs::violation(program, found) };
        let violating: Vec<_> = self.violations.iter().map(violating_part).collect();
        let is_longer = violating.iter().all(|part| part.records.len() < self.run.records.len());
        let whole = is_longer.then(|| self.whole());
        whole
            .into_iter()
            .chain(violating)
            .map(|run| Subject::new(program, sources, [run]))
            .collect()
    }

    /// Returns the verdict, its tone, its meaning and the exit code.
    fn verdict(&self) -> (RunVerdict, Tone, String, Exit) {
        let (program, stem, steps) =
            (&self.model.program, self.stem(), |steps: usize| counted(steps as u64, "step"));
        match (&self.run.end, self.cut) {
            _ if !self.violations.is_empty() => {
                let names: Vec<String> = self
                    .violations
                    .iter()
                    .map(|found| format!("`{}`", program.show_property(&found.property)))
                    .collect();
                (
                    RunVerdict::Violated,
                    Tone::Bad,
                    format!("this run violates {}", listed(&names, 12)),
                    Exit::No,
                )
            }
            (End::Closed(_), None) => {
                let cycle = steps(self.run.records.len() - stem);
                (
                    RunVerdict::Ended,
                    Tone::Good,
                    format!("a fair run with {} and then a loop of {cycle}", steps(stem)),
                    Exit::Yes,
                )
            }
            (_, None) => {
                (RunVerdict::Left, Tone::Open, format!("left after {}", steps(stem)), Exit::Yes)
            }
            (_, Some(bound)) => {
                let what = if self.run.schedule.cycle.is_empty() {
                    format!("the run did not end after {}", steps(stem))
                } else {
                    "could not finish checking the properties".to_string()
                };
                let how = format!("{what}, because {}", advice::meaning(bound));
                (RunVerdict::Inconclusive, Tone::Open, how, Exit::at(bound))
            }
        }
    }
}

impl Answer for Ran<'_> {
    fn exit(&self) -> Exit {
        self.verdict().3
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        let Model { sources, program, analysis } = &self.model;
        let outcome = |facts| {
            Row::new("outcome", view::facts(facts, "permanently true at the end of this run"))
        };
        let cut = self.cut.filter(|_| !self.violations.is_empty());
        let limit = cut.map(|bound| {
            Row::new("limit", format!("bound:{bound}: other properties may be violated too"))
        });
        // `replay` rejects an empty schedule, unless the initial state violates a property.
        let is_replayable = !self.run.records.is_empty() || !self.violations.is_empty();
        let schedule = is_replayable.then(|| self.run.schedule.show(program));
        let skips_inputs = self.arguments.seed.is_none() && program.may_rules().next().is_some();
        let inputs = skips_inputs.then(|| {
            Row::new(
                "may",
                "this run takes no optional inputs; add `--seed 1` to take some at random",
            )
        });
        let requested = Requested {
            headline: self.headline(),
            runs: self.subjects(),
            rows: [self.outcome().map(outcome), limit, inputs, view::network(program)]
                .into_iter()
                .flatten()
                .collect(),
            commands: view::replays(
                &self.arguments.program.shell_words(),
                None,
                schedule.as_slice(),
            ),
            sources,
            analysis,
        };
        document(&requested)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let (Ran { arguments, model, run, violations, .. }, program, stem) =
            (self, &self.model.program, self.stem());
        let basis = match self.cut {
            Some(bound) if violations.is_empty() => format!("bound:{bound}"),
            _ => "explored".to_string(),
        };
        let steps =
            |records: &[_]| records.iter().map(|record| StepObject::new(program, record)).collect();
        let invariant = |found: &ReplayedViolation| {
            InvariantObject::violated(program, &found.property, &found.violation)
        };
        RunObject {
            schedule: Some(run.schedule.show(program)),
            stem: steps(&run.records[..stem]),
            cycle: steps(&run.records[stem..]),
            ultimate_model: self.outcome(),
            invariants: violations.iter().map(invariant).collect(),
            cost: Some(cost(model, run, stem)),
            ..object(arguments, model, (self.verdict().0, basis), diagnostics, statistics)
        }
    }

    fn headline(&self) -> Headline {
        let (verdict, tone, meaning, _) = self.verdict();
        Headline::new(verdict, tone, meaning)
    }

    fn runs(&self) -> Option<Drawable<'_>> {
        let whole = self.whole();
        Some(Drawable::Runs(vec![Subject::new(&self.model.program, &self.model.sources, [whole])]))
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }
}
