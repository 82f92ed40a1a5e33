//! `watershed check`: whether the outcome of a program depends on when messages arrive.

pub(super) mod show;
mod sizes;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::checkpoint::{CheckpointOptions, resumed};
use crate::session::cluster::{Cluster, ClusterOptions, Role, Shape, join};
use crate::session::console::Verbosity;
use crate::session::format::{Format, PageOptions};
use crate::session::options::{FaultOptions, LimitOptions, ProgramOptions};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use search::explore::Progress;
use semantics::budget::Budget;
use show::{secure, show};
use std::path::PathBuf;
use verify::family::{Watcher, readable};
use verify::read::{Model, Read};
use verify::scheduler::{Context, decide_in};
use verify::{Answer, Plan, Problem};
use watershed::check::Case;
use watershed::check::sizes::Sizes;
use watershed::decide::Host;
use watershed::error::both;
use watershed::{Checker, Error};

/// The arguments of `watershed check`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: watershed check --restarts 1 -o page.html program.ded")]
#[command(mut_arg("format", with_sarif))]
#[command(mut_arg("constants", with_ranges))]
pub struct Arguments {
    #[command(flatten)]
    pub(super) program: ProgramOptions,
    #[command(flatten)]
    pub(super) question: QuestionOptions,
    /// Continue after a violation until every question is decided
    #[arg(long, help_heading = None)]
    all: bool,
    /// Check only this property, such as `two` for `never two`
    ///
    /// This skips the confluence check. Can be repeated
    #[arg(long, help_heading = None, value_name = "NAME")]
    property: Vec<String>,
    /// Search the state space even if a theorem or proof applies
    #[arg(long, help_heading = "Search")]
    no_theorems: bool,
}

/// Adds SARIF to the option `--format`, which `check` otherwise shares with `explore`.
fn with_sarif(format: clap::Arg) -> clap::Arg {
    let formats = [Format::Sarif].into_iter().chain(Format::with_runs());
    format.value_parser(Format::among(formats))
}

/// Mentions ranges in the help for `--const`, because only `check` takes them.
fn with_ranges(constants: clap::Arg) -> clap::Arg {
    constants
        .help("Override a `const`, such as `n=5`, or try each value in `n=2..5`. Can be repeated")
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
    /// Explain a counterexample in full, quoting every rule
    #[arg(long, help_heading = None)]
    why: bool,
    /// Save the traces to this file, for `replay`
    #[arg(long, help_heading = None, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Whether the answer is for the page of `serve`.
    #[arg(skip)]
    pub(super) is_served: bool,
}

/// Runs `watershed check`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    let mut asking =
        Asking::new("check", &arguments.program, &arguments.question, Plan::CHECK, session)?;
    asking.checker = arguments.property.iter().fold(asking.checker, Checker::property);
    asking.checker = asking.checker.theorems(!arguments.no_theorems).keep_going(arguments.all);

    let ranges = sizes::take_ranges(&mut asking.program.reading.constants)?;
    if ranges.is_empty() { asking.answer(session) } else { sizes::answer(asking, ranges, session) }
}

/// A command line of `check` or `explore` with valid options.
pub(super) struct Asking<'a> {
    pub command: &'a str,
    /// The program, with the limits on faults.
    pub program: ProgramOptions,
    pub question: &'a QuestionOptions,
    /// The plan of the command, before the settings of the checker apply.
    pub plan: Plan,
    pub budget: Budget,
    pub checker: Checker,
    shape: Option<Shape>,
    /// The size that `program` and `checker` have, if `--const` has a range.
    sizes: Option<Sizes>,
}

impl<'a> Asking<'a> {
    /// Reads the options. Returns an error if one is invalid.
    pub fn new(
        command: &'a str,
        program: &ProgramOptions,
        question: &'a QuestionOptions,
        plan: Plan,
        session: &mut Session,
    ) -> Result<Self, Error> {
        let program = question.faults.apply(program)?;
        let (limits, shape) = both(question.limits.limits(), question.cluster.shape())?;
        if shape.as_ref().is_some_and(|shape| shape.process > 0) {
            // Process 0 prints the warnings and the answer.
            session.verbosity = Verbosity::Quiet;
            session.request.format = Format::Text;
            session.request.denied.clear();
        }
        let budget = session.budget(&limits);
        let checker = Checker { limits, ..session.checker(&program) };
        Ok(Asking { command, program, question, plan, budget, checker, shape, sizes: None })
    }

    /// Answers for the program's own instance, or for all values of its unknown inputs.
    pub fn answer(&self, session: &mut Session) -> Result<Exit, Error> {
        let subject = session.accept(self.checker.load()?)?;
        if subject.open.is_some() && (self.question.checkpoint.is_asked() || self.shape.is_some()) {
            let message =
                "`--checkpoint`, `--workers` and `--processes` need values for the unknown inputs";
            return Err(Diagnostic::new(codes::NOT_SYMBOLIC, message)
                .help("give the values with `--valuation`")
                .into());
        }
        let cluster = match self.role(&subject.model, session)? {
            Role::Answers(cluster) => cluster,
            Role::Ended(exit) => return Ok(exit),
        };
        let mut host = CommandHost { asking: self, watch: session.progress(), session, cluster };
        let decided = self.checker.decide(&subject, self.plan, &self.budget, &mut host);
        let CommandHost { cluster, watch, .. } = host;
        drop(watch);
        let exit = decided.and_then(|decided| show(self, decided, session));
        cluster.finish(*exit.as_ref().unwrap_or(&Exit::Wrong));
        exit
    }

    /// Reports warnings, except those that a smaller size had too.
    fn warn(&self, sources: &SourceMap, mut warnings: Vec<Diagnostic>, session: &mut Session) {
        if let Some(sizes) = &self.sizes {
            sizes::retain_new_warnings(&mut warnings, sources, sizes, session);
        }
        session.report(sources, &warnings);
    }

    /// Returns who makes the searches: this process with its checkpoints, or several workers.
    fn role(&self, model: &Model, session: &mut Session) -> Result<Role, Error> {
        // Limits may change between two runs, except `max_facts`, which changes what a local step
        // derives.
        let Asking { command, budget: Budget { max_facts, .. }, .. } = self;
        let plan = self.checker.plan(self.plan);
        let asked =
            format!("{command} {:?} {plan:?} {max_facts}", self.checker.problem(model)?.goals);
        let checkpoints = self.question.checkpoint.open(&asked, model, self.shape.is_some())?;
        session.output().checkpoints.clone_from(&checkpoints);
        let asked =
            format!("{command} {:?} {} {max_facts}", plan.max_method, plan.search.reductions);
        match &self.shape {
            Some(shape) => join(shape, model, &asked, &self.budget, session),
            None => Ok(Role::Answers(Cluster::Alone(checkpoints))),
        }
    }
}

/// What a command adds to a check: a progress line, checkpoints, other machines, and early answers
/// for the watchdog.
struct CommandHost<'a> {
    asking: &'a Asking<'a>,
    session: &'a mut Session,
    watch: Box<dyn FnMut(Progress)>,
    cluster: Cluster,
}

impl Watcher for CommandHost<'_> {
    fn progress(&mut self, progress: Progress) {
        (self.watch)(progress);
    }

    fn counterexample(&mut self, answer: &Answer, text: &str, read: &Read) {
        let (program, analysis) = readable(read, text);
        let mut options = self.asking.program.clone();
        options.reading.valuation = Some(text.to_string());
        let names = [options.names(), options.shell_words()];
        let case = Case::new(
            self.asking.command,
            [&names[0], &names[1]],
            &read.sources,
            (program, analysis),
            answer,
        );
        secure(self.asking, &case, self.session);
    }
}

impl Host for CommandHost<'_> {
    fn search(
        &mut self,
        model: &Model,
        problem: &Problem<'_>,
        plan: Plan,
        budget: &Budget,
    ) -> Result<Answer, Error> {
        let CommandHost { asking, session, watch, cluster, .. } = self;
        let checkpoints = session.output().checkpoints.clone();
        let names = [asking.program.names(), asking.program.shell_words()];
        let on_interim = &mut |answer: &Answer| {
            let program = (&model.program, &model.analysis);
            let case =
                Case::new(asking.command, [&names[0], &names[1]], &model.sources, program, answer);
            // One size that holds says nothing about the rest of a range.
            if asking.sizes.is_none() || !case.is_verified() {
                secure(asking, &case, session);
            }
        };
        let context =
            Context { budget, storage: cluster.storage(), watch, on_interim: Some(on_interim) };
        let decide = || decide_in(problem, plan, context).map(|(answer, _)| answer);
        let rests_on_file = checkpoints.as_ref().is_some_and(|checkpoints| !checkpoints.is_empty());
        let file = &asking.question.checkpoint;
        let answer = if rests_on_file { resumed(decide) } else { Some(decide()) };
        let answer = answer.ok_or_else(|| file.not_resumed("its contents are inconsistent"))?;
        session.report_without_span(&cluster.diagnostics());
        if let Some(checkpoints) = &checkpoints {
            if budget.check().is_err() || answer.as_ref().is_ok_and(Answer::needs_greater_limits) {
                checkpoints.note_cut();
            }
            session.report_without_span(file.close(checkpoints)?.as_slice());
        }
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}
