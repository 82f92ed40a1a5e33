//! `check`: checks the properties of a program, and whether its outcome depends on when
//! messages arrive.
//!
//! The crate `questions` decides. This module adds ranges of sizes, checkpoints, distributed
//! searches and interim answers, all of which `explore` shares.

mod checkpoint;
pub(super) mod show;
mod sizes;
mod units;

pub use crate::cluster::Topology;
pub use checkpoint::CheckpointFile;
pub use questions::check::sizes::ConstantRange;

use super::{Answered, Command};
use crate::cluster::{ProcessRole, SearchBackend, join};
use crate::codes;
use crate::session::{Conclusion, Session};
use classifier::infinite::{self, Counter};
use dedalus::diagnostic::Diagnostic;
use dedalus::source::SourceMap;
use questions::check::sizes::SizeSweep;
use questions::check::{CheckCase, CheckCommand};
use questions::decide::Host;
use questions::json::CheckObject;
use questions::load::LoadedProgram;
use questions::report::Exit;
use questions::{Error, Settings};
use search::explore::SearchProgress;
use semantics::budget::Budget;
use show::{set_fallback, show};
use std::path::PathBuf;
use units::UnitServer;
use verify::family::{CaseWatcher, expect_program};
use verify::parallel::RemoteWorkers;
use verify::read::{AnalyzedProgram, ReadResult};
use verify::scheduler::{SchedulerContext, decide_in};
use verify::{Plan, Problem, ProblemAnswer};

/// Checks the properties, and whether the outcome depends on when messages arrive.
#[derive(Debug, Clone, Default)]
pub struct Check {
    /// Whether to list all outcomes by exhaustive search, as `explore` does.
    pub explores: bool,
    /// The constants for which to try each value of a range, from the smallest.
    pub sizes: Vec<ConstantRange>,
    /// Whether the text explains a counterexample in full (`--why`).
    pub in_depth: bool,
    /// The file that gets the runs of the answer.
    pub witness: Option<PathBuf>,
    /// Where to save the search.
    pub checkpoint: Option<CheckpointFile>,
    /// The processes that share the search. This needs the feature `timely`.
    pub topology: Option<Topology>,
}

impl Command for Check {
    type Details = CheckObject;

    fn name(&self) -> &'static str {
        if self.explores { "explore" } else { "check" }
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        self.run_until(|case, session| session.conclude(case), settings, budget, session)
    }
}

/// The last step of a check, which gives its answer.
type Conclude = fn(&CheckCase<'_>, &Session) -> Conclusion<CheckObject>;

impl Check {
    pub(crate) fn run_until(
        &self,
        conclude: Conclude,
        settings: Settings,
        budget: &Budget,
        session: &Session,
    ) -> Answered<Self> {
        session.will_write("--witness", self.witness.as_deref());
        session.will_write("--checkpoint", self.checkpoint.as_ref().map(|file| &*file.path));
        let (command, plan) = if self.explores {
            (CheckCommand::Explore, Plan::EXPLORE)
        } else {
            (CheckCommand::Check, Plan::CHECK)
        };

        let options = self;
        let request = CheckRequest {
            command,
            options,
            plan,
            budget,
            settings,
            sizes: None,
            conclude,
            session,
        };
        if self.sizes.is_empty() { request.run() } else { sizes::run(request) }
    }
}

/// A check that is under way.
struct CheckRequest<'a> {
    command: CheckCommand,
    options: &'a Check,
    /// The plan of the command, before the settings apply.
    plan: Plan,
    budget: &'a Budget,
    settings: Settings,
    /// If a constant has a range, the position in it that `settings` are set to.
    sizes: Option<SizeSweep>,
    conclude: Conclude,
    session: &'a Session,
}

impl CheckRequest<'_> {
    /// Answers for the program's own instance, or for all values of its unknown inputs.
    fn run(&self) -> Answered<Check> {
        let subject = self.session.accept(self.settings.load()?)?;
        let has_unknown_inputs = subject.open.is_some();
        if has_unknown_inputs && self.options.checkpoint.is_some() {
            let message = "`--checkpoint` needs values for the unknown inputs";
            let help = "give the values with `--valuation`";
            return Err(Diagnostic::new(codes::NOT_SYMBOLIC, message).help(help).into());
        }

        Self::lead(self.start_backend(&subject, &self.settings)?, |backend| {
            let host = &mut CommandHost { request: self, backend };
            show(self, self.settings.decide_truth(&subject, self.plan, self.budget, host)?)
        })
    }

    /// Does the work if this process leads the search, and then ends the others.
    fn lead(
        role: ProcessRole,
        work: impl FnOnce(&mut SearchBackend) -> Answered<Check>,
    ) -> Answered<Check> {
        let mut backend = match role {
            ProcessRole::Leader(backend) => backend,
            ProcessRole::Finished(exit) => return Ok(Conclusion { exit, report: None }),
        };
        let result = work(&mut backend);
        backend.finish(result.as_ref().map_or(Exit::Invalid, |conclusion| conclusion.exit));
        result
    }

    /// Reports warnings. If a constant has a range, leaves out those that earlier values had too.
    fn warn(&self, sources: &SourceMap, mut warnings: Vec<Diagnostic>) {
        if let Some(sizes) = &self.sizes {
            sizes::retain_new_warnings(&mut warnings, sources, sizes, self.session);
        }
        self.session.report(sources, &warnings);
    }

    /// Opens the checkpoint or joins the other processes, if the options ask for that. If `--const`
    /// has a range, `base` has the settings without a value for it.
    fn start_backend(
        &self,
        subject: &LoadedProgram,
        base: &Settings,
    ) -> Result<ProcessRole, Error> {
        let model = &subject.model;

        // A key has the settings that must match in order to resume or share a search. The only
        // limit among them is `max_facts`, because it changes what a local step derives.
        let command = self.command.name();
        let max_facts = self.budget.max_facts;
        let plan = self.settings.plan(self.plan);
        let goals = self.settings.problem(model)?.goals;
        let checkpoint_key = format!("{command} {goals:?} {plan:?} {max_facts}");

        let Check { checkpoint, topology, .. } = self.options;
        let open = |file: &CheckpointFile| file.open(&checkpoint_key, model, topology.is_some());
        let checkpoints = checkpoint.as_ref().map(open).transpose()?;
        self.session.state().checkpoints.clone_from(&checkpoints);
        let Some(topology) = topology else {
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
        join(topology, model, &cluster_key, handler, self.budget, self.session)
    }

    /// Keeps the answer so far, and passes on its open goals and a growing counter.
    fn set_interim(&self, model: &AnalyzedProgram, answer: &ProblemAnswer) {
        let AnalyzedProgram { sources, program, analysis } = model;
        let open = answer.goals.iter().filter(|&goal| answer.known.status(goal).is_open());
        self.session.set_open_goals(program, open);
        if let Some(counter) = &answer.known.growing_counter {
            self.note_growth(model, counter);
        }

        let files = &self.session.request.files;
        let case = CheckCase::new(self.command, files, sources, program, analysis, answer);
        // One size that holds says nothing about the rest of a range.
        if self.sizes.is_none() || !case.is_verified() {
            set_fallback(self, &case);
        }
    }

    /// Says once that the search may not end because of a counter. This is a note and not a
    /// warning, because the search may still end, and then the answer has nothing to warn about.
    fn note_growth(&self, model: &AnalyzedProgram, counter: &Counter) {
        let AnalyzedProgram { sources, program, .. } = model;
        let warning = infinite::warning(program, counter);
        if sources.silences(&warning)
            || std::mem::replace(&mut self.session.state().has_noted_growth, true)
        {
            return;
        }

        let (relation, column) = counter.column;
        let column = program.show_column(relation, column);
        let place = sources.file_and_line(program.rules[counter.rule].head.span);
        self.session.note(format!(
            "watershed: the search may never end, because {column} keeps growing ({}): \
             add a guard such as `N < 10` at {place}, or set `--max-states`\n",
            warning.code.0
        ));
    }

    /// Keeps the counterexample for some values of the unknown inputs as the interim answer.
    fn set_counterexample(&self, answer: &ProblemAnswer, valuation: &str, read: &ReadResult) {
        let (program, analysis) = expect_program(read, valuation);
        let files = &self.session.request.files;
        let case = CheckCase::new(self.command, files, &read.sources, program, analysis, answer);
        set_fallback(self, &case);
    }
}

/// What a command adds to a check: progress, checkpoints, other machines, and interim answers.
struct CommandHost<'a> {
    request: &'a CheckRequest<'a>,
    backend: &'a mut SearchBackend,
}

impl CaseWatcher for CommandHost<'_> {
    fn progress(&mut self, progress: SearchProgress) {
        self.request.session.search_progress(progress);
    }

    fn counterexample(&mut self, answer: &ProblemAnswer, valuation: &str, read: &ReadResult) {
        self.request.set_counterexample(answer, valuation, read);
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
        let CommandHost { request, backend } = self;
        let session = request.session;
        let checkpoints = session.state().checkpoints.clone();

        session.set_open_goals(&problem.program, problem.goals.iter());
        let on_interim = &mut |answer: &ProblemAnswer| request.set_interim(model, answer);
        let context = SchedulerContext {
            budget,
            storage: backend.storage(),
            watch: &mut |progress| session.search_progress(progress),
            on_interim: Some(on_interim),
        };
        if checkpoints.as_ref().is_some_and(|checkpoints| !checkpoints.is_empty()) {
            tracing::info!("resuming the search from its checkpoint");
        }
        let answer = decide_in(problem, plan, context).map(|(answer, _)| answer);
        session.report_without_span(&backend.diagnostics());

        if let Some((checkpoints, file)) = checkpoints.zip(request.options.checkpoint.as_ref()) {
            // Keep the file if the same command could get further with greater limits.
            if budget.check().is_err()
                || answer.as_ref().is_ok_and(ProblemAnswer::needs_greater_limits)
            {
                checkpoints.mark_incomplete();
            }
            let warning = file.close(&checkpoints)?;
            session.report_without_span(warning.as_slice());
        }
        answer.map_err(|failure| Error::with_failing_run(model, &failure))
    }
}
