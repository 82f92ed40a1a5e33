//! `watershed check`: whether the outcome of a program depends on when messages arrive.

pub(super) mod show;

use crate::commands::Exit;
use crate::session::checkpoint::{CheckpointOptions, resumed};
use crate::session::cluster::{Cluster, ClusterOptions, Role, Shape, join};
use crate::session::console::Verbosity;
use crate::session::format::{Format, PageOptions};
use crate::session::options::{FaultOptions, LimitOptions, ProgramOptions};
use crate::session::{Input, Loaded, Session, no_nodes};
use analysis::Analysis;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::program::gap;
use dedalus::schedule::Schedule;
use questions::check::Case;
use search::system::Stop;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
use semantics::violation::failing_step;
use show::{Decided, secure, show};
use std::path::PathBuf;
use verify::plan::Clock;
use verify::plan::Until;
use verify::scheduler::{Context, decide_by_rules, decide_in};
use verify::{Answer, Plan, Problem, RuntimeFailure};

/// The arguments of `watershed check`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: watershed check --restarts 1 -o page.html program.ded")]
#[command(mut_arg("format", with_sarif))]
pub struct Arguments {
    #[command(flatten)]
    pub(super) program: ProgramOptions,
    #[command(flatten)]
    pub(super) question: QuestionOptions,
    /// Go on after a violation, until all questions are decided
    #[arg(long, help_heading = None)]
    all: bool,
    /// Check only this property, such as `two` for `never two`
    ///
    /// The outcome is not checked then. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Search for the answer even if a theorem or a proof gives it
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
    /// Check every network and every input within these bounds, such as `nodes<=2, values<=2, facts<=4`
    #[arg(
        long = "up-to",
        help_heading = None,
        value_name = "BOUNDS",
        conflicts_with_all = [
            "instance", "valuation", "nodes", "checkpoint", "workers", "processes", "rank",
            "hostfile", "secret_file", "faulty",
        ],
    )]
    instances: Option<String>,
}

/// Adds SARIF to the option `--format`, which `check` otherwise shares with `explore`.
fn with_sarif(format: clap::Arg) -> clap::Arg {
    let formats = [Format::Sarif].into_iter().chain(Format::with_runs());
    format.value_parser(Format::among(formats))
}

/// The options that `check` and `explore` share.
#[derive(Debug, clap::Args)]
pub struct QuestionOptions {
    #[command(flatten)]
    pub(super) page: PageOptions,
    #[command(flatten)]
    pub(super) faults: FaultOptions,
    #[command(flatten)]
    limits: LimitOptions,
    #[command(flatten)]
    cluster: ClusterOptions,
    #[command(flatten)]
    checkpoint: CheckpointOptions,
    /// Explain why a property is violated, or why two runs differ
    #[arg(long, help_heading = None)]
    why: bool,
    /// Find the rules where message order matters, with the messages that race there and two runs that prove it
    #[arg(long, help_heading = None)]
    points: bool,
    /// Save the runs of the answer to this file, for `replay`
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Whether the answer is for the page of `serve`.
    #[arg(skip)]
    pub(super) is_served: bool,
}

impl QuestionOptions {
    /// Returns whether the answer includes explanations.
    fn explains(&self) -> bool {
        self.why || self.page.format == Format::Html
    }

    /// Returns whether an option is set that works for a single instance only.
    pub(super) fn needs_one_instance(&self) -> bool {
        self.checkpoint.is_asked() || !matches!(self.cluster.shape(), Ok(None))
    }
}

/// Runs `watershed check`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Option<Exit> {
    let plan = if arguments.no_theorems { Plan::CHECK.without_theorems() } else { Plan::CHECK };
    let plan = if arguments.all { plan.until(Until::AllDecided) } else { plan };
    let asking = Asking::new("check", &arguments.program, &arguments.question, plan, session)?;
    let asking = Asking { selected: &arguments.property, ..asking };
    match &arguments.instances {
        Some(bounds) => show(&asking, super::instances::decide(&asking, bounds, session)?, session),
        None => asking.answer(session),
    }
}

/// A command line of `check` or `explore` with valid options.
pub(super) struct Asking<'a> {
    pub command: &'a str,
    /// The program, with the limits on faults.
    pub program: ProgramOptions,
    pub question: &'a QuestionOptions,
    pub plan: Plan,
    pub budget: Budget,
    /// The names after `--property`.
    selected: &'a [String],
    shape: Option<Shape>,
}

impl<'a> Asking<'a> {
    /// Reads the options. Reports invalid ones, and then returns `None`.
    pub fn new(
        command: &'a str,
        program: &ProgramOptions,
        question: &'a QuestionOptions,
        plan: Plan,
        session: &mut Session,
    ) -> Option<Self> {
        let program = session.valid(question.faults.apply(program))?;
        let (limits, shape) = (session.valid(question.limits.limits()), session.valid(question.cluster.shape()));
        let (limits, shape) = (limits?, shape?);
        if shape.as_ref().is_some_and(|shape| shape.process > 0) {
            // Process 0 prints the warnings and the answer.
            (session.verbosity, session.request.format) = (Verbosity::Quiet, Format::Text);
            session.request.denied.clear();
        }
        session.gap = question.points.then_some(&gap::POINTS);
        let plan = plan.searching(limits.instance());
        Some(Asking { command, program, question, plan, budget: limits.budget(session), selected: &[], shape })
    }

    /// Returns what is asked about a program. Reports a name after `--property` that it does not have.
    pub fn problem<'p>(
        &self,
        program: &'p Program,
        analysis: &'p Analysis,
        session: &mut Session,
    ) -> Option<Problem<'p>> {
        let is_declared = |name: &str| program.properties.iter().any(|property| program.is_named(property, name));
        if let Some(name) = self.selected.iter().find(|name| !is_declared(name)) {
            let all: Vec<String> =
                program.properties.iter().map(|one| format!("`{}`", program.show_property(one))).collect();
            let help = if all.is_empty() {
                "the program has none; declare one with `never` or `finally`".to_string()
            } else {
                format!("the program has {}", all.join(", "))
            };
            let message = format!("expected a property after `--property`, found `{name}`");
            return session.reject(Diagnostic::new(codes::NO_SUCH_PROPERTY, message).help(help));
        }
        let problem = Problem::new(program, analysis);
        let is_selected = |property: &_| self.selected.iter().any(|name| program.is_named(property, name));
        Some(if self.selected.is_empty() { problem } else { problem.without_outcome().with_properties(is_selected) })
    }

    /// Answers for the program's own instance, or for all values of its unknown inputs.
    pub fn answer(&self, session: &mut Session) -> Option<Exit> {
        match session.load_open(&self.program)? {
            Input::Closed(loaded) => self.answer_instance(*loaded, session),
            Input::Open(open, sources) => {
                show(self, super::valuations::decide(self, *open, sources, session)?, session)
            }
        }
    }

    fn answer_instance(&self, loaded: Loaded, session: &mut Session) -> Option<Exit> {
        let problem = self.problem(&loaded.program, &loaded.analysis, session)?;
        let mut cluster = match self.cluster(&problem, &loaded, session)? {
            Role::Answers(cluster) => cluster,
            Role::Ended(exit) => return Some(exit).filter(|&exit| exit != Exit::Wrong),
        };
        let exit = match self.decide(&problem, &loaded, &mut cluster, session)? {
            Ok(answer) => show(self, Decided { loaded, answer, instances: None, valuations: None }, session),
            Err(error) => reject_failing_rule(&loaded, &error, session),
        };
        Some(cluster.finish(exit.unwrap_or(Exit::Wrong))).filter(|_| exit.is_some())
    }

    /// Returns who makes the searches: this process with its checkpoints, or several workers.
    fn cluster(&self, problem: &Problem<'_>, loaded: &Loaded, session: &mut Session) -> Option<Role> {
        // Limits may change between two runs, except `max_facts`, which changes what a local step derives.
        let Asking { command, plan, budget: Budget { max_facts, .. }, .. } = self;
        let asked = format!("{command} {:?} {plan:?} {max_facts}", problem.goals);
        let opened = self.question.checkpoint.open(&asked, loaded, self.shape.is_some());
        let checkpoints = opened.map_err(|wrong| session.report_without_span(&[*wrong])).ok()?;
        session.output().checkpoints.clone_from(&checkpoints);
        let asked = format!("{command} {:?} {} {max_facts}", plan.max_method, plan.search.reductions);
        Some(match &self.shape {
            Some(shape) => join(shape, loaded, &asked, &self.budget, session),
            None => Role::Answers(Cluster::Alone(checkpoints)),
        })
    }

    /// Decides the problem. Returns `None` after it has reported an error of the options or the checkpoint.
    fn decide(
        &self,
        problem: &Problem<'_>,
        loaded: &Loaded,
        cluster: &mut Cluster,
        session: &mut Session,
    ) -> Option<Result<Answer, Box<RuntimeFailure>>> {
        let Asking { question, plan, ref budget, .. } = *self;
        if loaded.program.nodes.is_empty() {
            let answer =
                decide_by_rules(problem, plan, Clock::default(), budget).filter(|_| !loaded.program.rules.is_empty());
            session.report_without_span(answer.is_none().then(no_nodes).as_slice());
            return answer.map(Ok);
        }
        let checkpoints = session.output().checkpoints.clone();
        let mut watch = session.progress();
        let watch = &mut |progress| watch.update(progress);
        let names = [self.program.names(), self.program.shell_words()];
        let on_violation = &mut |answer: &Answer| {
            let program = (&loaded.program, &loaded.analysis);
            secure(self, &Case::new(self.command, [&names[0], &names[1]], &loaded.sources, program, answer), session);
        };
        let mut decide = || {
            decide_in(
                problem,
                plan,
                Context { budget, storage: cluster.storage(), watch, on_violation: Some(on_violation) },
            )
            .map(|(answer, _)| answer)
        };
        let rests_on_file = checkpoints.as_ref().is_some_and(|checkpoints| !checkpoints.is_empty());
        let Some(answer) = (if rests_on_file { resumed(decide) } else { Some(decide()) }) else {
            return session.reject(question.checkpoint.misfit());
        };
        session.report_without_span(&cluster.diagnostics());
        if let Some(checkpoints) = &checkpoints {
            if budget.check().is_err() || answer.as_ref().is_ok_and(Answer::needs_greater_limits) {
                checkpoints.note_cut();
            }
            let warning =
                question.checkpoint.close(checkpoints).map_err(|wrong| session.report_without_span(&[*wrong]));
            session.report_without_span(warning.ok()?.as_slice());
        }
        Some(answer)
    }
}

/// Reports a rule that fails with a runtime error in a reachable step. Returns `None`, which ends a command.
pub fn reject_failing_rule<T>(loaded: &Loaded, report: &RuntimeFailure, session: &mut Session) -> Option<T> {
    session.failing_schedule = Some(report.schedule.show(&loaded.program));
    session.report(&loaded.sources, &[runtime_error_diagnostic(&loaded.program, report)]);
    None
}

/// Returns the diagnostic for a rule that fails with a runtime error in the last step of a schedule.
pub fn runtime_error_diagnostic(program: &Program, report: &RuntimeFailure) -> Diagnostic {
    let Stop::RuntimeError { rule, error } = report.error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };
    // Observer rules have numbers of their own. The replay tells whether an observer rule failed.
    let replayed = failing_step(program, &report.schedule);
    let rule = replayed.as_ref().and_then(|step| step.failing_rule(program)).or(program.rules.get(rule.0 as usize));
    runtime_error_finding(program, error, rule.map(|rule| rule.span), &report.schedule)
}

/// Returns the code of the diagnostic for a runtime error.
pub fn runtime_error_code(error: RuntimeError) -> codes::Code {
    match error {
        RuntimeError::DivisionByZero => codes::DIVISION_BY_ZERO,
        RuntimeError::ArithmeticOnSymbol => codes::ARITHMETIC_MEETS_SYMBOL,
        RuntimeError::OrdersIntegerAndSymbol => codes::ORDERING_MEETS_SYMBOL,
        RuntimeError::TimerElsewhere => codes::TIMER_ELSEWHERE,
        RuntimeError::NotASet
        | RuntimeError::NegativeElement
        | RuntimeError::KeyTwice
        | RuntimeError::NoClause
        | RuntimeError::OtherType => codes::WRONG_VALUE,
        RuntimeError::IntegerBeyond64Bits | RuntimeError::ValueTooLarge => {
            unreachable!("internal error: a limit that is reported as the error of a rule")
        }
    }
}

/// Returns the diagnostic for a runtime error, with the schedule of a run that leads to it.
pub fn runtime_error_finding(
    program: &Program,
    error: RuntimeError,
    rule: Option<dedalus::source::Span>,
    schedule: &Schedule,
) -> Diagnostic {
    let code = runtime_error_code(error);
    let message = format!("a rule {error} in a reachable step");
    let finding = match rule {
        Some(span) => Diagnostic::at(code, span, message, error.to_string()),
        None => Diagnostic::new(code, message),
    };
    if schedule.stem.is_empty() && schedule.cycle.is_empty() {
        return finding.help("it fails in the initial state, before any node takes a step");
    }
    finding.help(format!("it fails in the last step of this schedule: {}", schedule.show(program)))
}
