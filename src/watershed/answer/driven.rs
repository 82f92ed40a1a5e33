//! The question and the answer of [`Checker::drive`].

use super::{Warning, render_warnings, render_without_commands, unknown_peak};
use crate::{Answer, Checker, Error, Verdict};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::parse::parse_fact;
use questions::drive::Adapter;
use questions::drive::json::{DriveObject, RealRunObject, witness_file};
use questions::drive::question::{DriveQuestion, RunSource, drive, load};
use questions::drive::view::{DriveCase, document};
use questions::keywords::DriveVerdict;
use questions::machine;
use questions::replay::read_schedule;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;
use verify::statistics::SearchStatistics;
use witness::file::{ClaimedWitness, DrivenSettings, WitnessClaims};

/// The runs through which [`Checker::drive`] takes a real system, and what it compares in them
/// apart from the model's properties.
#[derive(Debug, Clone)]
#[must_use]
pub struct Runs {
    kind: RunsKind,
    settings: DrivenSettings,
}

#[derive(Debug, Clone)]
enum RunsKind {
    Random(usize),
    Schedule(String),
    Counterexample(Box<Answer>),
}

impl Runs {
    /// Draws this many runs, with the faults that the checker allows (`--runs`).
    pub fn random(count: usize) -> Self {
        Runs { kind: RunsKind::Random(count), settings: DrivenSettings::default() }
    }

    /// Takes one run, such as the schedule of an earlier failure (`--schedule`).
    pub fn schedule(text: impl Into<String>) -> Self {
        Runs { kind: RunsKind::Schedule(text.into()), settings: DrivenSettings::default() }
    }

    /// Takes the counterexamples in an answer of the same checker's [`Checker::check`].
    pub fn counterexample(answer: &Answer) -> Self {
        Runs {
            kind: RunsKind::Counterexample(Box::new(answer.clone())),
            settings: DrivenSettings::default(),
        }
    }

    /// Selects other random runs, or for a given run, sets the adapter's seed (`--seed`).
    pub fn seed(mut self, seed: u64) -> Self {
        self.settings.seed = seed;
        self
    }

    /// Requires a relation to be as in the model after each step (`--same`).
    pub fn same(mut self, relation: impl Into<String>) -> Self {
        self.settings.same.push(relation.into());
        self
    }

    /// Requires a relation to be as in the model at the end of each run (`--same-at-end`).
    pub fn same_at_end(mut self, relation: impl Into<String>) -> Self {
        self.settings.same_at_end.push(relation.into());
        self
    }

    fn question(&self, program: &Program) -> Result<DriveQuestion, Error> {
        let settings = self.settings.clone();
        let source = match &self.kind {
            RunsKind::Random(count) => RunSource::Random(*count),
            RunsKind::Schedule(text) => {
                RunSource::from(read_schedule(program, "<schedule>", text)?)
            }
            RunsKind::Counterexample(answer) => {
                RunSource::Given(Box::new(claims_of(answer, program)?))
            }
        };
        Ok(DriveQuestion { source, settings })
    }
}

/// Reads the runs of an answer again, because the program may have changed since.
fn claims_of(answer: &Answer, program: &Program) -> Result<WitnessClaims, Error> {
    let read = |run: &crate::Run| read_schedule(program, "<counterexample>", &run.schedule);
    let mut claims = WitnessClaims::default();
    for (result, &property) in answer.properties.iter().zip(&program.properties) {
        if let (Verdict::Violated, Some(run)) = (result.verdict, &result.run) {
            claims.violations.push((property, read(run)?));
        }
    }
    if let Some(divergence) = &answer.divergence {
        let fact = parse_fact(program, "<counterexample>", &divergence.fact, None)?;
        let schedules = vec![(true, read(&divergence.with)?), (false, read(&divergence.without)?)];
        claims.witness = Some(ClaimedWitness { fact, schedules, choices: None });
    }

    if claims == WitnessClaims::default() {
        let error = Diagnostic::new(codes::USAGE, "the answer has no counterexample to drive");
        return Err(error.help("use `Runs::random` for a model whose goals hold").into());
    }
    Ok(claims)
}

/// What a real system did. `Display` writes the trace of a failure, with the real state.
#[derive(Debug, Clone)]
#[non_exhaustive]
#[must_use = "the real system may have failed; read the verdict, or call `assert_agrees`"]
pub struct DriveAnswer {
    /// `Agrees` if no run has shown anything wrong, which is no proof.
    pub verdict: DriveVerdict,
    /// Whether the model violates the same property in the failing run, so that its design is
    /// wrong.
    pub model_violates: bool,
    /// The run that fails, the two that end differently, or else the given runs.
    pub runs: Vec<RealRunObject>,
    /// For a random run that fails, the text of a witness file for `watershed replay`.
    pub witness: Option<String>,
    /// The goals that could not be evaluated, each with the reason.
    pub skipped: BTreeMap<String, String>,
    /// The goals that a state within a handler could violate, although no reply shows it.
    pub unseen: Vec<String>,
    /// The rules that have fired in no run, as `file:line`.
    pub uncovered: Vec<String>,
    /// All warnings that the program does not suppress.
    pub warnings: Vec<Warning>,
    text: String,
}

impl DriveAnswer {
    /// Fails a test unless the verdict is `Agrees`.
    ///
    /// # Panics
    /// Panics with the whole answer as its message.
    #[track_caller]
    pub fn assert_agrees(&self) {
        assert!(self.verdict == DriveVerdict::Agrees, "{self}");
    }
}

impl fmt::Display for DriveAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Checker {
    /// Executes runs of the model on real code, and evaluates its properties on the real state,
    /// like `watershed drive`. The module [`drive`](crate::drive) has an example.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, if a reply does not fit the model
    /// (E1906), if real code cannot take a run (E1907), or if there is nothing to check (E1908).
    pub fn drive(&self, adapter: &mut impl Adapter, runs: &Runs) -> Result<DriveAnswer, Error> {
        let start = Instant::now();
        let subject = load(&self.settings)?;
        let mut warnings = subject.warnings.clone();
        let model = subject.into_runnable_model()?;
        let question = runs.question(&model.program)?;
        let result = drive(
            &self.settings,
            model,
            question,
            adapter,
            &self.settings.limits.budget_from(start),
            &mut |_| (),
        )?;
        warnings.extend(result.warnings());

        let case =
            DriveCase { files: &[], shell_words: &[], adapter: "", witness: None, result: &result };
        let statistics = machine::statistics(&SearchStatistics::default(), start, unknown_peak);
        let text = render_without_commands(document(&case, &statistics));
        let DriveObject { verdict, shown, skipped, unseen, uncovered, .. } =
            DriveObject::new(&case, Vec::new(), statistics);
        Ok(DriveAnswer {
            verdict,
            model_violates: result.model_fails,
            runs: shown,
            witness: witness_file(&self.settings, &result).map(|file| file.to_json()),
            skipped,
            unseen,
            uncovered,
            warnings: render_warnings(&result.model.sources, &warnings),
            text,
        })
    }
}
