//! `watershed check`: checks the properties of a program, and whether its outcome depends on when
//! messages arrive.
//!
//! The crate `questions` does the work. This module adds checkpoints, distributed searches and
//! fallback answers for the watchdog, all of which `explore` shares. The *watchdog* is the thread
//! that ends a command which overruns its limits, and a *fallback* is the answer that it then
//! prints.

pub(super) mod show;
mod sizes;
mod units;

use crate::commands::Exit;
use crate::session::Session;
use crate::session::checkpoint::CheckpointOptions;
use crate::session::cluster::{ClusterOptions, ProcessRole, SearchBackend, Topology, join};
use crate::session::console::Verbosity;
use crate::session::format::{Format, PageOptions};
use crate::session::limits::CaseLimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::SourceMap;
use questions::check::sizes::SizeSweep;
use questions::check::{CheckCase, CheckCommand};
use questions::decide::Host;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use search::explore::SearchProgress;
use semantics::budget::Budget;
use show::{set_fallback, show};
use std::path::PathBuf;
use units::UnitServer;
use verify::family::{CaseWatcher, expect_program};
use verify::parallel::{RemoteWorkers, UnitUpdate};
use verify::read::{AnalyzedProgram, ReadResult};
use verify::scheduler::{SchedulerContext, decide_in};
use verify::{Plan, Problem, ProblemAnswer};

/// The arguments of `watershed check`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: watershed check --restarts 1 -o page.html program.ded")]
#[command(mut_arg("format", with_sarif))]
#[command(mut_arg("constants", with_ranges))]
pub struct CheckArguments {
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
    format.value_parser(Format::parser(formats))
}

/// Mentions ranges in the help for `--const`, because only `check` takes them.
fn with_ranges(constants: clap::Arg) -> clap::Arg {
    constants
        .help("Override a `const`, such as `n=5`, or try each value in `n=2..5`. Can be repeated")
}

/// The options that `check` and `explore` share.
#[derive(Debug, clap::Args)]
pub(super) struct QuestionOptions {
    #[command(flatten)]
    pub(super) page: PageOptions,
    #[command(flatten)]
    pub(super) faults: FaultArguments,
    #[command(flatten)]
    limits: CaseLimitOptions,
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
pub(super) fn run(arguments: &CheckArguments, session: &mut Session) -> Result<Exit, Error> {
    let mut request = CheckRequest::new(
        CheckCommand::Check,
        &arguments.program,
        &arguments.question,
        Plan::CHECK,
        session,
    )?;
    request.settings.properties.clone_from(&arguments.property);
    request.settings.theorems = !arguments.no_theorems;
    request.settings.keep_going = arguments.all;

    let ranges = sizes::take_ranges(&mut request.program.reading.constants)?;
    if ranges.is_empty() { request.run(session) } else { sizes::run(request, ranges, session) }
}

/// A command line of `check` or `explore` with valid options.
pub(super) struct CheckRequest<'a> {
    pub command: CheckCommand,
    /// The program, with the limits on faults.
    pub program: ProgramOptions,
    pub question: &'a QuestionOptions,
    /// The plan of the command, before the settings apply.
    pub plan: Plan,
    pub budget: Budget,
    pub settings: Settings,
    /// `None` unless the search is distributed.
    topology: Option<Topology>,
    /// If `--const` has a range, the position in it that `program` and `settings` are set to.
    sizes: Option<SizeSweep>,
}

impl<'a> CheckRequest<'a> {
    /// Reads the options. Returns an error if one is invalid.
    pub(super) fn new(
        command: CheckCommand,
        program: &ProgramOptions,
        question: &'a QuestionOptions,
        plan: Plan,
        session: &mut Session,
    ) -> Result<Self, Error> {
        let program = question.faults.apply(program)?;
        let limits = question.limits.limits();
        let topology = question.cluster.topology()?;
        if topology.as_ref().is_some_and(|topology| topology.process > 0) {
            // Process 0 prints the warnings and the answer.
            session.verbosity = Verbosity::Quiet;
            session.request.format = Format::Text;
            session.request.denied.clear();
        }

        let budget = session.budget(&limits);
        let settings = Settings { limits, ..session.settings(&program) };
        Ok(CheckRequest {
            command,
            program,
            question,
            plan,
            budget,
            settings,
            topology,
            sizes: None,
        })
    }

    /// Answers for the program's own instance, or for all values of its unknown inputs.
    pub(super) fn run(&self, session: &mut Session) -> Result<Exit, Error> {
        let subject = session.accept(self.settings.load()?)?;
        let has_unknown_inputs = subject.open.is_some();
        if has_unknown_inputs && self.question.checkpoint.is_enabled() {
            let message = "`--checkpoint` needs values for the unknown inputs";
            let help = "give the values with `--valuation`";
            return Err(Diagnostic::new(codes::NOT_SYMBOLIC, message).help(help).into());
        }

        let backend = match self.start_backend(&subject, &self.settings, session)? {
            ProcessRole::Leader(backend) => backend,
            ProcessRole::Finished(exit) => return Ok(exit),
        };
        let mut host = CommandHost::new(self, backend, session);
        let decided = self.settings.decide_truth(&subject, self.plan, &self.budget, &mut host);
        let backend = host.finish();

        let result = decided.and_then(|decided| show(self, decided, session));
        backend.finish(result.as_ref().copied().unwrap_or(Exit::Invalid));
        result
    }

    /// Reports warnings. If `--const` has a range, leaves out those that earlier values had too.
    fn warn(&self, sources: &SourceMap, mut warnings: Vec<Diagnostic>, session: &mut Session) {
        if let Some(sizes) = &self.sizes {
            sizes::retain_new_warnings(&mut warnings, sources, sizes, session);
        }
        session.report(sources, &warnings);
    }

    /// Opens the checkpoint or joins the other processes, if the options ask for that. If `--const`
    /// has a range, `base` has the settings without a value for it.
    fn start_backend(
        &self,
        subject: &LoadedProgram,
        base: &Settings,
        session: &mut Session,
    ) -> Result<ProcessRole, Error> {
        let model = &subject.model;

        // A key has the settings that must match in order to resume or share a search. The only
        // limit among them is `max_facts`, because it changes what a local step derives.
        let command = self.command.name();
        let max_facts = self.budget.max_facts;
        let plan = self.settings.plan(self.plan);
        let goals = self.settings.problem(model)?.goals;
        let checkpoint_key = format!("{command} {goals:?} {plan:?} {max_facts}");

        let checkpoints =
            self.question.checkpoint.open(&checkpoint_key, model, self.topology.is_some())?;
        session.output().checkpoints.clone_from(&checkpoints);
        let Some(topology) = &self.topology else {
            return Ok(ProcessRole::Leader(SearchBackend::Local(checkpoints)));
        };

        let server = UnitServer {
            settings: base.clone(),
            plan: self.plan,
            open: subject.open.clone(),
            goals,
        };
        let ranges = self.sizes.as_ref().map(SizeSweep::ranges);
        let cluster_key = format!("{checkpoint_key} {ranges:?} {}", server.settings());
        let handler = move |request: &[u8], budget: &Budget| server.reply(request, budget);
        join(topology, model, &cluster_key, handler, &self.budget, session)
    }

    /// Hands the answer so far to the watchdog, and its open goals and growing counter to the
    /// progress.
    fn set_interim(&self, model: &AnalyzedProgram, answer: &ProblemAnswer, session: &Session) {
        let open = answer.goals.iter().filter(|&goal| answer.known.status(goal).is_open());
        session.set_open_goals(&model.program, open);
        if let Some(counter) = &answer.known.growing_counter {
            session.note_growth(model, counter);
        }

        let files = self.program.names();
        let shell_words = self.program.shell_words();
        let AnalyzedProgram { sources, program, analysis } = model;
        let case =
            CheckCase::new(self.command, &files, &shell_words, sources, program, analysis, answer);

        // One size that holds says nothing about the rest of a range.
        if self.sizes.is_none() || !case.is_verified() {
            set_fallback(self, &case, session);
        }
    }
}

/// What a command adds to a check: a progress line, checkpoints, other machines, and early answers
/// for the watchdog.
struct CommandHost<'a> {
    request: &'a CheckRequest<'a>,
    session: &'a mut Session,
    show_progress: Box<dyn FnMut(SearchProgress)>,
    backend: SearchBackend,
}

impl<'a> CommandHost<'a> {
    fn new(
        request: &'a CheckRequest<'a>,
        backend: SearchBackend,
        session: &'a mut Session,
    ) -> Self {
        CommandHost { request, show_progress: session.progress(), session, backend }
    }

    /// Handles an update from another thread, which is checking `model`.
    fn update(&mut self, model: &AnalyzedProgram, update: UnitUpdate) {
        match update {
            UnitUpdate::Progress(progress) => self.progress(progress),
            UnitUpdate::Interim(answer) => self.request.set_interim(model, &answer, self.session),
            UnitUpdate::Counterexample(answer, valuation, read) => {
                self.counterexample(&answer, &valuation, &read);
            }
        }
    }

    /// Drops `show_progress`, which removes the progress line so that the answer can be printed,
    /// and gives back the backend.
    fn finish(self) -> SearchBackend {
        self.backend
    }
}

impl CaseWatcher for CommandHost<'_> {
    fn progress(&mut self, progress: SearchProgress) {
        (self.show_progress)(progress);
    }

    fn counterexample(&mut self, answer: &ProblemAnswer, valuation: &str, read: &ReadResult) {
        let (program, analysis) = expect_program(read, valuation);
        let mut options = self.request.program.clone();
        options.reading.valuation = Some(valuation.to_string());

        let files = options.names();
        let shell_words = options.shell_words();
        let case = CheckCase::new(
            self.request.command,
            &files,
            &shell_words,
            &read.sources,
            program,
            analysis,
            answer,
        );
        set_fallback(self.request, &case, self.session);
    }

    fn remote_workers(&mut self) -> RemoteWorkers {
        self.backend.storage().remote_workers()
    }
}

impl Host for CommandHost<'_> {
    fn search(
        &mut self,
        model: &AnalyzedProgram,
        problem: &Problem<'_>,
        plan: Plan,
        budget: &Budget,
    ) -> Result<ProblemAnswer, Error> {
        let CommandHost { request, session, show_progress, backend } = self;
        let checkpoints = session.output().checkpoints.clone();

        session.set_open_goals(&problem.program, problem.goals.iter());
        let on_interim = &mut |answer: &ProblemAnswer| request.set_interim(model, answer, session);
        let context = SchedulerContext {
            budget,
            storage: backend.storage(),
            watch: show_progress,
            on_interim: Some(on_interim),
        };
        if checkpoints.as_ref().is_some_and(|checkpoints| !checkpoints.is_empty()) {
            tracing::info!("resuming the search from its checkpoint");
        }
        let answer = decide_in(problem, plan, context).map(|(answer, _)| answer);
        session.report_without_span(&backend.diagnostics());

        if let Some(checkpoints) = &checkpoints {
            // Keep the file if the same command could get further with greater limits.
            if budget.check().is_err()
                || answer.as_ref().is_ok_and(ProblemAnswer::needs_greater_limits)
            {
                checkpoints.mark_incomplete();
            }
            let warning = request.question.checkpoint.close(checkpoints)?;
            session.report_without_span(warning.as_slice());
        }
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}
