//! `watershed run`: one fair run, with its steps and its ultimate model.

mod interactive;
mod stratified;

use crate::commands::Exit;
use crate::commands::check::runtime_error_finding;
use crate::session::options::{Format, LimitOptions, ProgramOptions, count};
use crate::session::page::PageOptions;
use crate::session::{Loaded, Session, json_text};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use interactive::Person;
use questions::answer::{CostObject, RunObject, SCHEMA, nodes, outputs};
use questions::check::view::violated;
use questions::sarif;
use questions::view;
use questions::view::advice;
use questions::view::runs::{Requested, document};
use report::document::{Headline, Row};
use report::formats::Drawable;
use report::run::Recorded;
use report::style::Tone;
use report::terminal;
use report::words::{counted, listed, shown};
use semantics::budget::{Bound, Budget};
use semantics::eval::EvalError;
use semantics::replay::{ClaimError, ImpossibleStep};
use semantics::simulate::{Impossible, StepRecord};
use semantics::violation::{check_violation, may_violate, violating_part};
use verify::answer::ReplayedViolation;
use verify::instance::figures::Figures;
use witness::file::{InvariantObject, StepObject};
use witness::run::{End, Policy, Run, interact, run as take};

/// The arguments of `watershed run`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    page: PageOptions,
    #[command(flatten)]
    limits: LimitOptions,
    /// Deliver messages at random, with this seed, and then in rounds as with `--fifo`
    #[arg(long, help_heading = None, value_name = "N", allow_hyphen_values = true)]
    #[arg(conflicts_with_all = ["fifo", "interactive"])]
    seed: Option<String>,
    /// Take the steps in rounds: each node in turn receives all messages that are in flight to it. This is the default
    #[arg(long, help_heading = None, conflicts_with = "interactive")]
    fifo: bool,
    /// Choose each step yourself
    #[arg(short, long, help_heading = None)]
    pub(super) interactive: bool,
    /// Semantics of the program
    #[arg(long, help_heading = None, value_enum, value_name = "NAME", default_value_t = Semantics::Asynchronous)]
    semantics: Semantics,
}

/// The semantics of a program (`--semantics`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Semantics {
    /// Runs of an asynchronous network
    Asynchronous,
    /// The stratified model, which does not depend on a schedule. Only programs in DedalusS have one
    Stratified,
}

impl Semantics {
    /// Returns the name in options and reports.
    fn name(self) -> &'static str {
        match self {
            Semantics::Asynchronous => "asynchronous",
            Semantics::Stratified => "stratified",
        }
    }
}

impl Arguments {
    /// Returns whether the command evaluates the program stratum by stratum, and not in steps.
    pub fn is_stratified(&self) -> bool {
        self.semantics == Semantics::Stratified
    }
}

/// Runs `watershed run`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let format = arguments.page.plain();
    let names = arguments.program.names();
    let mut wrong = Vec::new();
    let seed = count("--seed", &arguments.seed, &mut wrong);
    let limits = arguments.limits.limits().map_err(|more| wrong.extend(more));
    let stratified = arguments.semantics == Semantics::Stratified;
    if stratified && (arguments.fifo || arguments.interactive || arguments.seed.is_some()) {
        let message = "`--semantics stratified` has no schedule, so it does not accept `--seed`, `--fifo` and `-i`";
        wrong.push(Diagnostic::new(codes::USAGE, message).help("remove these options"));
    }
    session.report_placeless(&wrong);
    let (Ok(limits), true) = (limits, wrong.is_empty()) else { return session.refuse("run", names, format) };
    let budget = limits.budget(session);
    let Some(loaded) = session.load_instance(&arguments.program) else {
        return session.refuse("run", names, format);
    };
    if stratified {
        return stratified::run(arguments, &loaded, &budget, session);
    }
    let run = match (arguments.interactive, seed) {
        (true, _) => interact(&loaded.program, &mut Person::new(), &budget),
        (false, Some(seed)) => take(&loaded.program, Policy::Seeded(seed as u64), &budget),
        (false, None) => take(&loaded.program, Policy::Fifo, &budget),
    };
    if let End::RuntimeError(step, error) = &run.end {
        let mut schedule = run.schedule.clone();
        schedule.stem.push(step.clone());
        report_failing_rule(&loaded, &schedule, error, &budget, session);
        return session.refuse("run", names, format);
    }
    match violations(&loaded.program, &run, &budget) {
        Ok(violations) => {
            if matches!(run.end, End::Stopped(_)) && violations.is_empty() {
                session.report(&loaded.sources, &loaded.analysis.warnings(&loaded.program));
            }
            print(arguments, &loaded, &run, &violations, session)
        }
        Err(step) => match step.why.bound() {
            Some(bound) => print(arguments, &loaded, &Run { end: End::Stopped(bound), ..run }, &[], session),
            None => {
                session.report(&loaded.sources, &[step.diagnostic(&loaded.program)]);
                session.refuse("run", names, format)
            }
        },
    }
}

/// Returns the properties that a run violates, each with the part of the run that does.
fn violations(program: &Program, run: &Run, budget: &Budget) -> Result<Vec<ReplayedViolation>, ImpossibleStep> {
    let mut found = Vec::new();
    for &property in program.properties.iter().filter(|property| may_violate(program, &run.records, property)) {
        let budget = &budget.with_grace_period();
        if let Some(schedule) = violating_part(program, &run.schedule, &property, budget)? {
            let replayed = check_violation(program, &schedule, &property, budget);
            let impossible = |error: ClaimError| {
                error.impossible().cloned().expect("internal error: a violation that does not replay")
            };
            found.push(ReplayedViolation { property, violation: replayed.map_err(impossible)?, schedule });
        }
    }
    Ok(found)
}

/// Reports a rule that fails with a runtime error in the last step of `schedule`.
fn report_failing_rule(
    loaded: &Loaded,
    schedule: &Schedule,
    error: &EvalError,
    budget: &Budget,
    session: &mut Session,
) {
    let EvalError::RuntimeError { error, .. } = *error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };
    // The replay tells whether an operational or an observer rule failed.
    let replayed = semantics::replay::replay(&loaded.program, schedule, budget).err();
    let rule = match &replayed {
        Some(step @ ImpossibleStep { why: Impossible::Eval(_) | Impossible::Observe(_), .. }) => {
            step.failing_rule(&loaded.program)
        }
        _ => None,
    };
    let finding = runtime_error_finding(&loaded.program, error, rule.map(|rule| rule.span), schedule);
    session.report(&loaded.sources, &[finding]);
}

/// Returns the cost of a run whose loop starts after `stem` steps.
fn cost(loaded: &Loaded, run: &Run, stem: usize) -> CostObject {
    let sent = |records: &[StepRecord]| records.iter().map(|record| record.sent.len()).sum();
    CostObject {
        messages: sent(&run.records[..stem]),
        resent: sent(&run.records[stem..]),
        rounds: stem.div_ceil(loaded.program.nodes.len()),
    }
}

/// Returns the JSON object of an answer without a run.
fn object(
    arguments: &Arguments,
    loaded: &Loaded,
    verdict: &'static str,
    basis: String,
    session: &Session,
) -> RunObject {
    RunObject {
        schema: SCHEMA,
        command: "run",
        program: arguments.program.names(),
        class: loaded.analysis.classification.class.name(),
        semantics: arguments.semantics.name(),
        verdict,
        basis,
        nodes: nodes(&loaded.program),
        outputs: outputs(&loaded.program),
        diagnostics: session.diagnostics.clone(),
        statistics: session.statistics(&Figures::default()),
        network: loaded.program.order.name(),
        schedule: None,
        stem: Vec::new(),
        cycle: Vec::new(),
        ultimate_model: None,
        invariants: Vec::new(),
        cost: None,
    }
}

/// Returns the verdict, its tone, its meaning and the exit code. The loop starts after `stem` steps.
fn verdict(
    program: &Program,
    run: &Run,
    stem: usize,
    violations: &[ReplayedViolation],
) -> (&'static str, Tone, String, Exit) {
    let steps = |steps: usize| counted(steps as u64, "step");
    match &run.end {
        _ if !violations.is_empty() => {
            let names: Vec<String> =
                violations.iter().map(|found| format!("`{}`", program.show_property(&found.property))).collect();
            ("violated", Tone::Bad, format!("this run violates {}", listed(&names, 12)), Exit::No)
        }
        End::Closed(_) => {
            let how = format!("a fair run: {}, then {} repeated forever", steps(stem), steps(run.records.len() - stem));
            ("ended", Tone::Good, how, Exit::Yes)
        }
        End::Left | End::RuntimeError(..) => ("left", Tone::Open, format!("left after {}", steps(stem)), Exit::Yes),
        End::Stopped(bound) => {
            let how = format!("the run did not end after {}, because {}", steps(stem), advice::meaning(*bound));
            let exit = if *bound == Bound::Interrupt { Exit::Interrupted } else { Exit::Inconclusive };
            ("inconclusive", Tone::Open, how, exit)
        }
    }
}

fn print(
    arguments: &Arguments,
    loaded: &Loaded,
    run: &Run,
    violations: &[ReplayedViolation],
    session: &mut Session,
) -> Exit {
    let program = &loaded.program;
    let (stem, model) = match &run.end {
        End::Closed(lasso) => (lasso.stem, Some(lasso.ultimate_model(program))),
        _ => (run.records.len(), None),
    };
    let (verdict, tone, how, exit) = verdict(program, run, stem, violations);
    let basis = match run.end {
        End::Stopped(bound) if violations.is_empty() => format!("bound:{bound}"),
        _ => "explored".to_string(),
    };
    let first_line = Headline::new(verdict, tone, how);
    let headline = terminal::headline(&first_line, session.style());
    let recorded =
        Recorded { title: String::new(), records: &run.records, stem, fact: None, differs_at: None, violated: &[] };
    if let Some(drawn) = arguments.page.drawn(program, &[Drawable::Run(recorded.clone())]) {
        return arguments.page.show_drawn(drawn, &headline, exit, session);
    }
    let text = match arguments.page.plain() {
        Format::Json => {
            let steps = |records: &[_]| records.iter().map(|r| StepObject::new(program, r)).collect();
            json_text(&RunObject {
                schedule: Some(run.schedule.show(program)),
                stem: steps(&run.records[..stem]),
                cycle: steps(&run.records[stem..]),
                ultimate_model: model.map(|model| shown(program, &model)),
                invariants: violations
                    .iter()
                    .map(|found| InvariantObject::violated(program, &found.property, &found.violation))
                    .collect(),
                cost: Some(cost(loaded, run, stem)),
                ..object(arguments, loaded, verdict, basis, session)
            })
        }
        Format::Sarif => {
            let mut findings = sarif::of_violations(program, &loaded.sources, violations);
            if let End::Stopped(bound) = run.end {
                findings.push(sarif::of_bound(bound));
            }
            json_text(&sarif::log(&session.diagnostics, findings))
        }
        Format::Text => {
            let mut rows: Vec<Row> = Vec::new();
            if let Some(model) = model {
                let what = "permanently true at the end of this run";
                rows.push(Row::new("outcome", view::facts(shown(program, &model), what)));
            }
            rows.extend(view::network(program));
            let schedule = run.schedule.show(program);
            let requested = Requested {
                headline: first_line,
                runs: vec![recorded],
                rows,
                commands: view::replays(&arguments.program.shell_words(), None, &[schedule]),
                program,
                sources: &loaded.sources,
                analysis: &loaded.analysis,
            };
            let page = &arguments.page;
            let mut document = document(&requested, page.is_page());
            document.summary.extend(violations.iter().flat_map(|found| violated(program, found)));
            page.write(document, "run", &arguments.program.names(), &loaded.sources, session)
        }
    };
    arguments.page.deliver(&text, &headline, exit, session)
}
