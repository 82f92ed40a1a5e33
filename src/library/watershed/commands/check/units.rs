//! The units of [parallel work](verify::parallel) that need the options of the command: the check
//! of one size, and the replies of the other processes to process 0.

use dedalus::diagnostic::Diagnostic;
use questions::check::CheckCommand;
use questions::check::sizes::SizeSweep;
use questions::check::warnings::warnings;
use questions::decide::{DecidedInstance, Host};
use questions::{Error, Settings};
use search::explore::SearchProgress;
use semantics::budget::Budget;
use std::borrow::Cow;
use syntax::load::SourceInput;
use verify::family::CaseWatcher;
use verify::jobs::{BatchRequest, PartRequest};
use verify::parallel::remote::{UnitKind, UnitRequest, decode, encode, read_request};
use verify::parallel::{UnitUpdate, UnitWatcher, Work};
use verify::problem::Goals;
use verify::read::open::OpenProgram;
use verify::read::{AnalyzedProgram, ReadResult};
use verify::scheduler::{SchedulerContext, Storage, decide_in};
use verify::valuations::CaseUnit;
use verify::{Plan, Problem, ProblemAnswer};

/// One value for each constant that has a range.
#[derive(Clone, PartialEq)]
pub(super) struct Size {
    /// The values as `--const` takes them.
    pub constants: Vec<String>,
    is_last: bool,
}

impl Size {
    /// Returns the size at which a sweep is.
    pub(super) fn current(sizes: &SizeSweep) -> Size {
        let constants = sizes.current().iter().map(ToString::to_string).collect();
        Size { constants, is_last: !sizes.clone().advance() }
    }
}

/// The result for one size.
pub(super) enum SizeResult {
    /// All goals hold, with these warnings, and another size follows.
    Verified(Vec<Diagnostic>),
    /// The size is the last one, or it is not verified. This lacks the unknown inputs.
    Final(Box<DecidedInstance<'static>>),
}

/// Checks single sizes. Each attempt reads the program anew, so it shares nothing with others.
pub(super) struct SizeWork {
    /// The settings with pinned sources, and without values for the ranges.
    pub settings: Settings,
    pub plan: Plan,
}

impl Work for SizeWork {
    type Unit = Size;
    type Output = Result<SizeResult, Error>;

    fn run(&self, size: &Size, budget: &Budget, watcher: &mut UnitWatcher) -> Self::Output {
        let _span = tracing::info_span!("size", constants = size.constants.join(", ")).entered();
        let settings = with_constants(&self.settings, &size.constants);
        let subject = settings.load()?;
        let decided = settings.decide_truth(&subject, self.plan, budget, &mut UnitHost(watcher))?;

        // This case is never printed, so it needs no file names.
        let case = decided.case(CheckCommand::Check, &[]);
        if case.is_verified() && !size.is_last {
            // Unlike `show`, this does not look for untested goals or rules that never fire, which
            // are normal in the smaller sizes.
            let already_reported = &[];
            return Ok(SizeResult::Verified(warnings(&case, already_reported)));
        }

        let DecidedInstance { model, answer, valuations, .. } = decided;
        let model = Cow::Owned(model.into_owned());
        Ok(SizeResult::Final(Box::new(DecidedInstance { model, answer, valuations, open: None })))
    }

    fn request(&self, size: &Size) -> Option<UnitRequest> {
        if size.is_last { None } else { UnitRequest::new(UnitKind::Size, &size.constants) }
    }

    fn read_reply(&self, _: &Size, reply: &[u8]) -> Option<Self::Output> {
        Some(Ok(SizeResult::Verified(decode(reply)?)))
    }
}

/// Returns the settings with further arguments of `--const`.
pub(super) fn with_constants(settings: &Settings, constants: &[String]) -> Settings {
    let mut settings = settings.clone();
    settings.inputs.extend(constants.iter().cloned().map(SourceInput::Constant));
    settings
}

/// Searches in the memory of this process, and passes all news to the watcher of a unit.
struct UnitHost<'w>(&'w mut UnitWatcher);

impl CaseWatcher for UnitHost<'_> {
    fn progress(&mut self, progress: SearchProgress) {
        self.0.progress(progress);
    }

    fn counterexample(&mut self, answer: &ProblemAnswer, valuation: &str, read: &ReadResult) {
        self.0.counterexample(answer, valuation, read);
    }
}

impl Host for UnitHost<'_> {
    fn search(
        &mut self,
        model: &AnalyzedProgram,
        problem: &Problem<'_>,
        plan: Plan,
        budget: &Budget,
    ) -> Result<ProblemAnswer, Error> {
        let watcher = &*self.0;
        let context = SchedulerContext {
            budget,
            storage: Storage::Memory,
            watch: &mut |progress| watcher.send(UnitUpdate::Progress(progress)),
            on_interim: Some(&mut |answer| {
                watcher.send(UnitUpdate::Interim(Box::new(answer.clone())))
            }),
        };
        match decide_in(problem, plan, context) {
            Ok((answer, _)) => Ok(answer),
            Err(failure) => Err(Error::with_failing_run(model, &failure)),
        }
    }
}

/// Replies to the requests of process 0.
pub(super) struct UnitServer {
    /// The settings of the command. If `--const` has a range, this is [`SizeWork::settings`].
    pub settings: Settings,
    /// The plan of the command, before the settings apply.
    pub plan: Plan,
    /// The program, if it has unknown inputs.
    pub open: Option<Box<OpenProgram>>,
    pub goals: Goals,
}

impl UnitServer {
    /// Describes everything on which the replies depend, apart from the texts of the program.
    /// Processes must agree on this, or one could verify a size with fewer faults, for example.
    pub(super) fn settings(&self) -> String {
        // A new field must be considered here. The plan has the settings that we skip, except for
        // the limits that come with each request.
        let Settings {
            leaves_out_rounds: _,
            guesses: _,
            effort: _,
            wants_certificate: _,
            inputs,
            options,
            instance,
            valuation,
            properties,
            theorems: _,
            keep_going: _,
            limits: _,
        } = &self.settings;
        let plan = self.settings.plan(self.plan);

        // The paths of files may differ between machines.
        let constants: Vec<&SourceInput> =
            inputs.iter().filter(|input| matches!(input, SourceInput::Constant(_))).collect();
        format!("{constants:?} {options:?} {instance:?} {valuation:?} {properties:?} {plan:?}")
    }

    /// Does a unit of work. Returns `None` if process 0 must do it itself.
    pub(super) fn reply(&self, request: &[u8], budget: &Budget) -> Option<Vec<u8>> {
        let (UnitRequest { kind, unit }, budget) = read_request(request, budget)?;
        match kind {
            UnitKind::Size => self.reply_for_size(decode(&unit)?, &budget),
            UnitKind::Case => {
                let case: CaseUnit = decode(&unit)?;
                let plan = self.settings.plan(self.plan);
                case.reply(self.open.as_ref()?, self.goals.clone(), plan, &budget)
            }
            UnitKind::Part => decode::<PartRequest>(&unit)?.reply(&budget),
            UnitKind::Batch => decode::<BatchRequest>(&unit)?.reply(&budget),
        }
    }

    fn reply_for_size(&self, constants: Vec<String>, budget: &Budget) -> Option<Vec<u8>> {
        let work = SizeWork { settings: self.settings.clone(), plan: self.plan };
        let size = Size { constants, is_last: false };
        match work.run(&size, budget, &mut UnitWatcher::default()).ok()? {
            SizeResult::Verified(warnings) => encode(&warnings),
            SizeResult::Final(_) => None,
        }
    }
}
