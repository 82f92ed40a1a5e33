//! The methods of a [`Checker`] for its common questions.

use crate::commands::check::Check;
use crate::commands::classify::Classify;
use crate::commands::drive::{Drive, Runs};
use crate::commands::equiv::Equiv;
use crate::commands::faults::FaultTable;
use crate::commands::given_runs::GivenRuns;
use crate::commands::prove::Prove;
use crate::commands::replay::Replay;
use crate::drive::{Adapter, DriveObject};
use crate::json::{
    CheckObject, ClassificationObject, EquivObject, ProofObject, ReplayObject, ToleranceObject,
};
use crate::{Checker, Error, Report};
use dedalus::program::FaultKind;

impl Checker {
    /// Checks the properties, and whether the outcome depends on when messages arrive, like
    /// `watershed check`.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, if there are no nodes to run, if a
    /// rule fails in a reachable step, or if a declared type breaks its laws.
    pub fn check(&self) -> Result<Report<CheckObject>, Error> {
        self.ask(Check::default())
    }

    /// Finds all outcomes by exhaustive search, like `watershed explore`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::check`].
    pub fn explore(&self) -> Result<Report<CheckObject>, Error> {
        self.ask(Check { explores: true, ..Check::default() })
    }

    /// Looks for a proof for every network and every input, and for a counterexample, like
    /// `watershed prove`. Only `reachable` is about the program's own instance.
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, or if a rule fails in a reachable
    /// step. [`Self::keep_going`] and [`Self::theorems`] do not apply to proofs, so changing them
    /// is an error too.
    pub fn prove(&self) -> Result<Report<ProofObject>, Error> {
        self.ask(Prove::default())
    }

    /// Runs one schedule, such as `n1 ; s{m(#s, a)} loop: n1 ; s`, with the reference evaluator,
    /// like `watershed replay`. The schedule names its own faults, and all properties are evaluated
    /// on it.
    ///
    /// # Errors
    /// Returns an error if the program, a setting or the schedule is invalid, or if a step is
    /// impossible.
    pub fn replay(&self, schedule: &str) -> Result<Report<ReplayObject>, Error> {
        self.ask(Replay(GivenRuns::schedule(schedule)))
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
        self.ask(Classify)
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
        let faults = &self.settings.options.faults;
        let mut checker = self
            .clone()
            .omissions(faults.omissions.max(1))
            .crashes(faults.crashes.max(1))
            .restarts(faults.restarts.max(1))
            .duplications(faults.duplications.max(1))
            .disconnects(faults.disconnects.max(1));
        let optional = [
            (FaultKind::Omission, faults.omissions),
            (FaultKind::Duplication, faults.duplications),
            (FaultKind::Disconnect, faults.disconnects),
        ];
        let unset = optional.into_iter().filter(|&(_, count)| count == 0);
        checker.settings.options.faults.defaults = unset.map(|(kind, _)| kind).collect();
        checker.ask(FaultTable { shows_traces: true })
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
        self.ask(Equiv { other: other.settings.clone(), refines: false })
    }

    /// Checks whether each outcome of this program is one of `specification` for the same inputs,
    /// like `watershed equiv --refines`.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::equiv`].
    pub fn refines(&self, specification: &Checker) -> Result<Report<EquivObject>, Error> {
        self.ask(Equiv { other: specification.settings.clone(), refines: true })
    }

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
        self.ask(Drive { adapter, runs, witness: None, log: None })
    }
}
