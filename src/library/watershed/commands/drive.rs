//! `drive`: tests real code, behind an adapter, against the goals of a model. The module
//! [`drive`](crate::drive) has an example.

use super::given_runs::{GivenRuns, ParsedRuns};
use super::{Answered, Command};
use crate::codes;
use crate::json::{CheckObject, InvariantObject};
use crate::session::{Budget, ProgramChanges, Progress, Session};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use drive::Adapter;
use drive::json::{DriveObject, witness_file};
use drive::question::{DriveQuestion, RunSource, drive, load};
use drive::view::DriveCase;
use questions::report::{Answer, Report};
use questions::{Error, Settings};
use std::path::{Path, PathBuf};
use witness::file::{self, WitnessClaims, WitnessFile};

/// Schedules the messages of real code, and evaluates the model's goals on the real state.
#[derive(Debug)]
pub struct Drive<'a, A> {
    /// The real code.
    pub adapter: &'a mut A,
    /// The runs to take it through.
    pub runs: &'a Runs,
    /// The file that gets a failing random run.
    pub witness: Option<PathBuf>,
    /// The file that gets the failing run, or else the last one, as a log for `conform`.
    pub log: Option<PathBuf>,
}

impl<A: Adapter> Command for Drive<'_, A> {
    type Details = DriveObject;

    fn name(&self) -> &'static str {
        "drive"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        session.will_write("--witness", self.witness.as_deref());
        session.will_write("--save-log", self.log.as_deref());
        let Runs { ref kind, seed, follows, max_rounds } = *self.runs;
        if let RunsKind::Given(given) = kind {
            given.adopt_overrides(&mut settings);
        }

        let mut model = session.accept(load(&settings)?)?.into_runnable_model()?;
        let changes = &ProgramChanges {
            constants: Some(model.program.given_constants.clone()),
            instance: settings.instance.clone(),
            valuation: settings.valuation.clone(),
            ..ProgramChanges::default()
        };
        let source = kind.read(&settings, &mut model.program, session)?;
        let question = DriveQuestion { source, seed, follows, max_rounds };
        let result = &drive(&settings, model, question, self.adapter, budget, &mut |counts| {
            session.progress(Progress::Runs { runs: counts.runs, steps: counts.steps });
        })?;
        session.report_without_span(&result.warnings());

        let witness_text = || witness_file(&settings, result).map(|file| file.to_json());
        let witness = save(self.witness.as_deref(), witness_text, session);
        let log = save(self.log.as_deref(), || result.log(), session);
        let case = DriveCase { files: &session.request.files, changes, witness, log, result };
        session.set_verdict(&case, case.exit());

        let mut conclusion = session.conclude(&case);
        if let Some(report) = &mut conclusion.report {
            report.details.witness = witness_text();
            report.details.conform_log = result.log();
        }
        Ok(conclusion)
    }
}

/// Writes a file if it is wanted and has a text. Returns its name if that succeeds.
fn save<'p>(
    path: Option<&'p Path>,
    text: impl FnOnce() -> Option<String>,
    session: &Session,
) -> Option<&'p str> {
    if session.write_file(path?, &text()?) { path?.to_str() } else { None }
}

/// The runs through which [`Drive`] takes a real system.
#[derive(Debug, Clone)]
#[must_use]
pub struct Runs {
    kind: RunsKind,
    seed: Option<u64>,
    follows: bool,
    max_rounds: Option<usize>,
}

#[derive(Debug, Clone)]
enum RunsKind {
    Random(usize),
    Given(GivenRuns),
    Counterexample(Box<CheckObject>),
}

impl Runs {
    fn new(kind: RunsKind) -> Self {
        Runs { kind, seed: None, follows: false, max_rounds: None }
    }

    /// Draws this many runs, with the faults that the checker allows (`--runs`).
    pub fn random(count: usize) -> Self {
        Runs::new(RunsKind::Random(count))
    }

    /// Takes one run of the model, in the notation of `--schedule`.
    pub fn schedule(text: impl Into<String>) -> Self {
        Runs::given(GivenRuns::schedule(text))
    }

    /// Takes the runs in the [`witness`](DriveObject::witness) of an earlier failure with the same
    /// checker.
    pub fn saved(witness: impl Into<String>) -> Self {
        Runs::given(GivenRuns::witness(witness))
    }

    /// Takes the runs of a schedule or a witness file (`--schedule`).
    pub fn given(runs: GivenRuns) -> Self {
        Runs::new(RunsKind::Given(runs))
    }

    /// Takes the counterexamples in a report of the same checker's `check`.
    pub fn counterexample(report: &Report<CheckObject>) -> Self {
        Runs::new(RunsKind::Counterexample(Box::new(report.details.clone())))
    }

    /// Selects other random runs, or for a given run, sets the adapter's seed (`--seed`).
    pub fn seed(self, seed: u64) -> Self {
        Runs { seed: Some(seed), ..self }
    }

    /// Requires the model's protocol rules to take the same steps (`--follow`).
    pub fn follow(self) -> Self {
        Runs { follows: true, ..self }
    }

    /// Sets for how many rounds, at least 1, a run waits for the system to settle (`--max-rounds`).
    pub fn max_rounds(self, rounds: usize) -> Self {
        Runs { max_rounds: Some(rounds.max(1)), ..self }
    }
}

impl RunsKind {
    fn read(
        &self,
        settings: &Settings,
        program: &mut Program,
        session: &Session,
    ) -> Result<RunSource, Error> {
        Ok(match self {
            RunsKind::Random(count) => RunSource::Random(*count),
            RunsKind::Given(given) => {
                given.require_declared_order(&settings.options, program)?;
                match given.parse(&settings.options, program, session)? {
                    ParsedRuns::Schedule(schedule) => RunSource::Schedule(schedule),
                    ParsedRuns::Claims(claims) => RunSource::Witness(claims),
                }
            }
            RunsKind::Counterexample(checked) => {
                RunSource::Witness(Box::new(claims_of(checked, program)?))
            }
        })
    }
}

/// Reads the runs of a report as a witness file, because the program may have changed since.
fn claims_of(checked: &CheckObject, program: &Program) -> Result<WitnessClaims, Error> {
    let is_counterexample =
        |property: &&InvariantObject| property.holds == Some(false) && property.notation.is_some();
    let violations = Vec::from_iter(checked.invariants.iter().filter(is_counterexample).cloned());
    if violations.is_empty() && checked.witness.is_none() {
        let error = Diagnostic::new(codes::USAGE, "the report has no counterexample to drive");
        return Err(error.help("use `Runs::random` for a model whose goals hold").into());
    }

    let saved = WitnessFile::new(program, "check", checked.witness.clone(), violations);
    Ok(file::read(program, "<counterexample>", &saved.to_json())?)
}
