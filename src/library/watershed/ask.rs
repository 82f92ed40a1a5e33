//! The questions that a [`Checker`] answers. Each loads the program, decides, and reports.

use crate::json::{
    CheckObject, ClassificationObject, EquivObject, ProofObject, ReplayObject, ToleranceObject,
};
use crate::{Checker, Error, Report, Verdict};
use dedalus::diagnostic::{Diagnostic, codes};
use questions::check::warnings::warnings;
use questions::check::{CheckCommand, vacuous};
use questions::classify::ClassifyAnswer;
use questions::equiv::question::EquivRequirement;
use questions::equiv::{self, EquivCase};
use questions::load::LoadedProgram;
use questions::prove::proof::ProveCase;
use questions::prove::view::obstacles;
use questions::replay::{ReplayAnswer, ReplayStop, read_schedule, replay_without_claim};
use questions::tolerance::tabulate;
use questions::tolerance::view::ToleranceCase;
use verify::Plan;
use verify::read::AnalyzedProgram;

impl Checker {
    /// Checks the properties, and whether the outcome depends on when messages arrive, like
    /// `watershed check`.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, if there are no nodes to run, if a
    /// rule fails in a reachable step, or if a declared type breaks its laws.
    pub fn check(&self) -> Result<Report<CheckObject>, Error> {
        self.search(CheckCommand::Check, Plan::CHECK)
    }

    /// Finds all outcomes by exhaustive search, like `watershed explore`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::check`].
    pub fn explore(&self) -> Result<Report<CheckObject>, Error> {
        self.search(CheckCommand::Explore, Plan::EXPLORE)
    }

    fn search(&self, command: CheckCommand, plan: Plan) -> Result<Report<CheckObject>, Error> {
        let (mut reporter, budget) = self.start(command.name());
        let subject = self.settings.load()?;
        reporter.warn(&subject.model.sources, &subject.warnings);

        let decided = self.settings.decide(&subject, plan, &budget, &mut |_| ())?;
        let mut case = decided.case(command, &[], &[]);
        let is_verbose = false;
        let vacuity = vacuous::examine(&case, self.settings.limits.reductions, is_verbose, &budget);
        case.vacuity = Some(&vacuity);

        let no_reported_codes = &[];
        reporter.warn(case.sources, &warnings(&case, no_reported_codes));
        Ok(reporter.finish(&case))
    }

    /// Looks for a proof for every network and every input, and for a counterexample, like
    /// `watershed prove`. Only `reachable` is about the program's own instance.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, or if a rule fails in a reachable
    /// step. [`Self::keep_going`] and [`Self::theorems`] do not apply to proofs, so changing them
    /// is an error too. Without the feature `z3`, a question that stays open is the error E1204,
    /// because a solver might have answered it.
    pub fn prove(&self) -> Result<Report<ProofObject>, Error> {
        if self.settings.keep_going || !self.settings.theorems {
            let message = "`prove` does not accept the settings `keep_going` and `theorems`";
            return Err(Diagnostic::new(codes::USAGE, message).into());
        }

        let (mut reporter, budget) = self.start("prove");
        let mut settings = self.settings.clone();
        let subject = settings.load_for_proof(&budget)?;
        let found = settings.find_proof(&subject, &budget, &mut |_| (), &mut |_| ())?;
        if !prover::HAS_SOLVER && found.verdict() == Verdict::Inconclusive {
            let message =
                "a proof of this program needs a solver, and this build of watershed has none";
            return Err(Diagnostic::new(codes::NO_SOLVER, message)
                .help("enable the feature `z3`")
                .into());
        }

        let AnalyzedProgram { sources, program, analysis } = &subject.model;
        let proof = ProveCase {
            files: &[],
            shell_words: &[],
            valuation: settings.valuation.as_deref(),
            sources,
            program,
            analysis,
            found: &found,
            suggests_saving: false,
        };
        reporter.warn(sources, &subject.warnings);
        reporter.warn(sources, &obstacles::warnings(&settings.proof_problem(program, analysis)?));
        reporter.warn(sources, &proof.warnings(&budget));
        Ok(reporter.finish(&proof))
    }

    /// Runs one schedule, such as `n1 ; s{m(#s, a)} loop: n1 ; s`, with the reference evaluator,
    /// like `watershed replay`. The schedule names its own faults, and all properties are evaluated
    /// on it.
    ///
    /// # Errors
    /// Returns an error if the program, a setting or the schedule is invalid, or if a step is
    /// impossible.
    pub fn replay(&self, schedule: &str) -> Result<Report<ReplayObject>, Error> {
        let (mut reporter, budget) = self.start("replay");
        let subject = LoadedProgram::closed(self.settings.read()?)?;
        reporter.warn(&subject.model.sources, &subject.warnings);
        let model = subject.into_runnable_model()?;
        self.settings.check_property_names(&model.program)?;

        let schedule = read_schedule(&model.program, "<schedule>", schedule)?;
        let (runs, bound) = match replay_without_claim(&model.program, &schedule, &budget) {
            Ok(replayed) => (vec![replayed], None),
            Err(ReplayStop::Bound(bound)) => (Vec::new(), Some(bound)),
            Err(ReplayStop::Wrong(error)) => return Err(Error::new(&model.sources, [*error])),
        };
        Ok(reporter.finish(&ReplayAnswer { files: Vec::new(), model, runs, choices: None, bound }))
    }

    /// Finds out what the form of the rules guarantees, like `watershed classify`. This needs no
    /// search, so the limits and the numbers of faults do not matter.
    ///
    /// ```
    /// use watershed::Checker;
    ///
    /// let backup = Checker::from_text(
    ///     "nodes a, b; output seen, last; keep seen; table last(-> value);
    ///      may 2 put(#a, V) :- V in {red, blue};
    ///      ship(#b, V)@async :- put(V);
    ///      seen(V) :- ship(V);
    ///      last(V)@next :- ship(V);",
    /// );
    /// let classification = backup.classify()?;
    /// assert_eq!(classification.confluent_outputs, ["seen"]);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid.
    pub fn classify(&self) -> Result<Report<ClassificationObject>, Error> {
        let (mut reporter, _) = self.start("classify");
        let LoadedProgram { model, warnings, .. } = self.settings.load()?;
        reporter.warn(&model.sources, &warnings);
        reporter.warn(&model.sources, &model.analysis.warnings(&model.program));
        Ok(reporter.finish(&ClassifyAnswer { files: Vec::new(), model, is_verbose: false }))
    }

    /// Checks each goal with each kind of fault by itself, like `watershed faults` on a program
    /// without `pre` and `post`. A run has one fault, unless the checker allows more of that kind.
    ///
    /// ```
    /// use watershed::{Checker, Survival};
    ///
    /// let table = Checker::from_text(
    ///     "nodes a, b; finally got; keep got; durable got;
    ///      start(#a)@1;
    ///      got(#b)@async :- start();",
    /// )
    /// .faults()?;
    /// let failures = table.cells.iter().filter(|cell| cell.holds == Survival::No);
    /// let faults: Vec<&str> = failures.map(|cell| cell.fault).collect();
    /// assert_eq!(faults, ["omission", "crash"]);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns the same errors as [`Self::check`], and an error if all goals are `reachable`.
    pub fn faults(&self) -> Result<Report<ToleranceObject>, Error> {
        let (mut reporter, budget) = self.start("faults");
        let faults = &self.settings.options.faults;
        let checker = self
            .clone()
            .omissions(faults.omissions.max(1))
            .crashes(faults.crashes.max(1))
            .restarts(faults.restarts.max(1))
            .duplications(faults.duplications.max(1));
        let subject = checker.settings.load()?;
        reporter.warn(&subject.model.sources, &subject.warnings);

        let table = &tabulate(&checker.settings, subject, &budget, &mut |_| ())?;
        reporter.warn(&table.model.sources, &table.warnings);
        Ok(reporter.finish(&ToleranceCase {
            files: &[],
            shell_words: &[],
            shows_traces: true,
            table,
        }))
    }

    /// Checks whether two programs have the same outcomes for the same inputs, like
    /// `watershed equiv`. Properties are ignored, and the limits are those of this checker.
    ///
    /// ```
    /// use watershed::{Checker, DeliveryOrder, EquivVerdict};
    ///
    /// let backup = Checker::from_text(
    ///     "nodes a, b; serial; output copy; table copy(-> value);
    ///      may 2 put(#a, V) :- V in {red, blue};
    ///      ship(#b, V)@async :- put(V);
    ///      copy(V)@next :- ship(V);",
    /// );
    /// let ordered = backup.clone().network(DeliveryOrder::Fifo);
    /// assert_eq!(ordered.equiv(&backup)?.verdict, EquivVerdict::Different);
    /// assert_eq!(ordered.refines(&backup)?.verdict, EquivVerdict::Refines);
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns an error if a program is invalid or has unknown inputs, if their inputs or outputs
    /// do not match, if a checker allows crashes or selects a property, or if a rule fails.
    pub fn equiv(&self, other: &Checker) -> Result<Report<EquivObject>, Error> {
        self.compare_with(other, EquivRequirement::Same)
    }

    /// Checks whether each outcome of this program is one of `specification` for the same inputs,
    /// like `watershed equiv --refines`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::equiv`].
    pub fn refines(&self, specification: &Checker) -> Result<Report<EquivObject>, Error> {
        self.compare_with(specification, EquivRequirement::Refines)
    }

    fn compare_with(
        &self,
        other: &Checker,
        requirement: EquivRequirement,
    ) -> Result<Report<EquivObject>, Error> {
        for settings in [&self.settings, &other.settings] {
            if settings.options.faults.crashes > 0 || !settings.properties.is_empty() {
                let message = "`equiv` does not accept the settings `crashes` and `property`";
                return Err(Diagnostic::new(codes::USAGE, message).into());
            }
        }

        let (mut reporter, budget) = self.start("equiv");
        let subjects = equiv::load([&self.settings, &other.settings])?;
        for subject in &subjects {
            reporter.warn(&subject.model.sources, &subject.warnings);
        }

        let case = EquivCase::decide(&self.settings, subjects, requirement, &budget, &mut |_| ())?;
        Ok(reporter.finish(&case))
    }
}
