//! The question and the answer of [`Checker::drive`].

use super::{Warning, render_warnings, render_without_commands, unknown_peak};
use crate::{Answer, Checker, Error, Verdict};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::schedule::parse::parse_fact;
use drive::json::{DriveObject, RealRunObject, witness_file};
use drive::question::{DriveQuestion, RunSource, drive, load};
use drive::view::{DriveCase, document};
use drive::{Adapter, DriveVerdict};
use questions::replay::read_schedule;
use std::fmt;
use std::time::Instant;
use verify::statistics::SearchStatistics;
use witness::file::{self, ClaimedWitness, WitnessClaims};

/// The runs through which [`Checker::drive`] takes a real system.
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
    Schedule(String),
    Saved(String),
    Counterexample(Box<Answer>),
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
        Runs::new(RunsKind::Schedule(text.into()))
    }

    /// Takes the runs in the [`DriveAnswer::witness`] of an earlier failure with the same checker.
    pub fn saved(witness: impl Into<String>) -> Self {
        Runs::new(RunsKind::Saved(witness.into()))
    }

    /// Takes the counterexamples in an answer of the same checker's [`Checker::check`].
    pub fn counterexample(answer: &Answer) -> Self {
        Runs::new(RunsKind::Counterexample(Box::new(answer.clone())))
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

    fn question(&self, program: &Program) -> Result<DriveQuestion, Error> {
        let Runs { ref kind, seed, follows, max_rounds } = *self;
        let source = match kind {
            RunsKind::Random(count) => RunSource::Random(*count),
            RunsKind::Schedule(text) => {
                RunSource::Schedule(read_schedule(program, "<schedule>", text)?)
            }
            RunsKind::Saved(text) => {
                RunSource::Witness(Box::new(file::read(program, "<witness>", text)?))
            }
            RunsKind::Counterexample(answer) => {
                RunSource::Witness(Box::new(claims_of(answer, program)?))
            }
        };
        Ok(DriveQuestion { source, seed, follows, max_rounds })
    }
}

/// Reads the runs of an answer again, because the program may have changed since.
fn claims_of(answer: &Answer, program: &Program) -> Result<WitnessClaims, Error> {
    let read = |run: &crate::Run| read_schedule(program, "<counterexample>", &run.schedule);
    if answer.properties.len() != program.properties.len() {
        let error = Diagnostic::new(codes::USAGE, "the answer is about other properties");
        return Err(error.help("check and drive the same model").into());
    }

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
    /// The property that the real system violates, such as `never lost`.
    pub property: Option<String>,
    /// The run that fails, the two that end differently, or else the last given ones.
    pub runs: Vec<RealRunObject>,
    /// For a random run that fails, the text of a witness file for [`Runs::saved`].
    pub witness: Option<String>,
    /// The failing run, or else the last one, as a log for `watershed conform`.
    pub log: Option<String>,
    /// The `reachable` properties that no run has met.
    pub not_seen: Vec<String>,
    /// The inputs of the `may` and `must` rules that no run has applied.
    pub not_taken: Vec<String>,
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
    /// Schedules the messages of real code, and evaluates the model's goals on the real state,
    /// like `watershed drive`. The module [`drive`](crate::drive) has an example.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, if a reply does not fit the model
    /// (E1906), if real code cannot take a run (E1907), or if a goal cannot be judged (E1908).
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

        let case = DriveCase {
            files: &[],
            shell_words: &[],
            own_options: &[],
            adapter: "",
            witness: None,
            log: None,
            result: &result,
        };
        let statistics =
            questions::memory::statistics(&SearchStatistics::default(), start, unknown_peak);
        let text = render_without_commands(document(&case, &statistics));
        let DriveObject { verdict, shown, property, not_seen, not_taken, .. } =
            DriveObject::new(&case, Vec::new(), statistics);
        Ok(DriveAnswer {
            verdict,
            property,
            runs: shown,
            witness: witness_file(&self.settings, &result).map(|file| file.to_json()),
            log: result.log(),
            not_seen,
            not_taken,
            warnings: render_warnings(&result.model.sources, &warnings),
            text,
        })
    }
}
