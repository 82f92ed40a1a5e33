//! Tests real code against the goals of a model, like `watershed drive`.
//!
//! Watershed owns the network and the timers. You implement an [`Adapter`], which passes each
//! message, timer and input to your code, and reports what that sends and stores. Here, the model
//! only says that registers must converge, which they do not if each keeps the latest write:
//!
//! ```
//! use std::collections::BTreeMap;
//! use watershed::Checker;
//! use watershed::drive::{Adapter, AdapterError, DriveVerdict, Event, Reply, Runs, Setup};
//!
//! #[derive(Default)]
//! struct Registers(BTreeMap<String, i64>);
//!
//! impl Adapter for Registers {
//!     type Body = i64;
//!
//!     fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
//!         self.0 = setup.nodes.iter().map(|node| (node.clone(), 0)).collect();
//!         Ok(())
//!     }
//!
//!     fn step(&mut self, node: &str, event: Event<i64>) -> Result<Reply<i64>, AdapterError> {
//!         let mut reply = Reply::default();
//!         let value = match event {
//!             Event::Input { fact } => {
//!                 let value = fact[1].as_i64().ok_or("not a number")?;
//!                 reply.send(if node == "a" { "b" } else { "a" }, value);
//!                 value
//!             }
//!             Event::Deliver { body, .. } => body,
//!             _ => self.0[node],
//!         };
//!         self.0.insert(node.to_string(), value);
//!         reply.report("value", [[value]]);
//!         Ok(reply)
//!     }
//! }
//!
//! let checker = Checker::from_text(
//!     "nodes a, b; table value(-> number); converge value;
//!      may 1 put(#a, 1); may 1 put(#b, 2);",
//! );
//! let report = checker.drive(&mut Registers::default(), &Runs::random(50))?;
//! assert_eq!(report.verdict, DriveVerdict::Violated);
//! println!("{report}"); // two writes that cross
//! # Ok::<(), watershed::Error>(())
//! ```

pub use ::drive::json::{DriveObject, RealRunObject, RealStepObject};
pub use ::drive::{Adapter, AdapterError, DriveVerdict, Event, Message, Reply, Setup};
pub use serde_json::{Value, json};

use crate::json::{CheckObject, InvariantObject};
use crate::{Checker, Error, Report};
use ::drive::json::witness_file;
use ::drive::question::{DriveQuestion, RunSource, drive, load};
use ::drive::view::DriveCase;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use questions::replay::read_schedule;
use witness::file::{self, WitnessClaims, WitnessFile};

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
        Runs::new(RunsKind::Schedule(text.into()))
    }

    /// Takes the runs in the [`witness`](DriveObject::witness) of an earlier failure with the same
    /// checker.
    pub fn saved(witness: impl Into<String>) -> Self {
        Runs::new(RunsKind::Saved(witness.into()))
    }

    /// Takes the counterexamples in a report of the same checker's [`Checker::check`].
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
            RunsKind::Counterexample(checked) => {
                RunSource::Witness(Box::new(claims_of(checked, program)?))
            }
        };
        Ok(DriveQuestion { source, seed, follows, max_rounds })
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

impl Checker {
    /// Schedules the messages of real code, and evaluates the model's goals on the real state,
    /// like `watershed drive`. The module [`drive`](crate::drive) has an example.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, if a reply does not fit the model
    /// (E1906), if real code cannot take a run (E1907), or if a goal cannot be judged (E1908).
    pub fn drive(
        &self,
        adapter: &mut impl Adapter,
        runs: &Runs,
    ) -> Result<Report<DriveObject>, Error> {
        let (mut reporter, budget) = self.start("drive");
        let subject = load(&self.settings)?;
        reporter.warn(&subject.model.sources, &subject.warnings);
        let model = subject.into_runnable_model()?;

        let question = runs.question(&model.program)?;
        let result = &drive(&self.settings, model, question, adapter, &budget, &mut |_| ())?;
        reporter.warn(&result.model.sources, &result.warnings());

        let mut report = reporter.finish(&DriveCase {
            files: &[],
            shell_words: &[],
            own_options: &[],
            adapter: "",
            witness: None,
            log: None,
            result,
        });
        report.details.witness = witness_file(&self.settings, result).map(|file| file.to_json());
        report.details.conform_log = result.log();
        Ok(report)
    }
}
