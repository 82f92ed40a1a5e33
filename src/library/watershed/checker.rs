//! [`Checker`], the entry point of the library, and its settings.

mod shorthands;

use crate::commands::Command;
use crate::session::{Host, Request, Session};
use dedalus::program::DeliveryOrder;
use explorer::reduction::Reductions;
use model::ResolveOptions;
use questions::limits::MAX_FAULTS;
use questions::report::Report;
use questions::{Error, Settings};
use std::fmt::Display;
use std::num::{NonZeroU16, NonZeroUsize};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use syntax::load::SourceInput;

/// A program together with the constants, faults and limits under which to check it.
///
/// By default, there are no faults, and no limits on time, states and memory. The program is read
/// when you ask a question, so that is also when mistakes in it or in the settings are reported.
///
/// ```
/// use watershed::{Checker, Verdict};
///
/// let checker = Checker::from_text(
///     "nodes a, b; finally got;
///      start(#a)@1;
///      ping(#b)@async :- start(#a);
///      got() :- ping();
///      got()@next :- got();",
/// );
/// checker.check()?.assert_holds();
/// assert_eq!(checker.omissions(1).check()?.verdict, Verdict::Violated);
/// # Ok::<(), watershed::Error>(())
/// ```
#[derive(Debug, Clone)]
#[must_use = "a checker does nothing until you ask it a question"]
pub struct Checker {
    settings: Settings,
    host: Option<Arc<dyn Host>>,
}

impl From<Settings> for Checker {
    fn from(settings: Settings) -> Self {
        Checker { settings, host: None }
    }
}

impl Checker {
    /// Creates a checker for the program that these files make up together.
    pub fn from_files(paths: impl IntoIterator<Item = impl Into<PathBuf>>) -> Self {
        let inputs = paths.into_iter().map(|path| SourceInput::Path(path.into())).collect();
        Settings::new(inputs, ResolveOptions::default()).into()
    }

    /// Creates a checker for the text of a program, which counts as the file `program.ded` in the
    /// working directory.
    pub fn from_text(text: impl Into<String>) -> Self {
        Settings::from_text(text).into()
    }

    /// Asks any of the [`commands`](crate::commands). The common ones also have a method.
    ///
    /// ```
    /// use watershed::Checker;
    /// use watershed::commands::run::Run;
    ///
    /// let checker = Checker::from_text("nodes a; output p; keep p; p(X) :- q(X); q(#a, 1)@1;");
    /// let report = checker.ask(Run { seed: Some(7) })?;
    /// assert_eq!(report.ultimate_model, Some(vec!["p(#a, 1)".to_string()]));
    /// # Ok::<(), watershed::Error>(())
    /// ```
    ///
    /// # Errors
    /// Returns an error if the program or a setting is invalid, or if a rule fails in a reachable
    /// step.
    ///
    /// # Panics
    /// Panics in a distributed search, except in process 0. The others need a [`Session`].
    pub fn ask<C: Command>(&self, command: C) -> Result<Report<C::Details>, Error> {
        let request = Request {
            wants_report: true,
            wants_interim: self.host.is_some(),
            ..Request::new(command.name(), self.settings.names())
        };
        let session = Session::new(request, self.host.clone().unwrap_or_else(|| Arc::new(drop)));
        let conclusion = session.ask(command, self.settings.clone())?;
        Ok(conclusion.report.expect("only process 0 of a distributed search has a report"))
    }

    /// Passes the [progress](crate::Progress) of each question to a closure or another [`Host`].
    /// This includes the answer so far.
    pub fn watch(mut self, host: impl Host + 'static) -> Self {
        self.host = Some(Arc::new(host));
        self
    }

    /// Ends each question once `flag` is set, with what is known by then. As with
    /// [`Self::timeout`], a call of the solver may have to finish first.
    pub fn cancel_on(mut self, flag: Arc<AtomicBool>) -> Self {
        self.settings.limits.interrupted = flag;
        self
    }

    /// Replaces the network of the program (`--nodes`).
    pub fn nodes(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.settings.options.nodes = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Compares the facts of these relations instead of the declared outputs (`--compare`).
    pub fn compare(mut self, relations: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.settings.options.outputs = Some(relations.into_iter().map(Into::into).collect());
        self
    }

    /// Sets whether each step receives one message at most (`--delivery`).
    pub fn serial(mut self, enabled: bool) -> Self {
        self.settings.options.serial = Some(enabled);
        self
    }

    /// Lets no node get more than this many steps ahead of another (`--drift`).
    pub fn drift(mut self, steps: NonZeroU16) -> Self {
        self.settings.options.drift = Some(steps.get().into());
        self
    }

    /// Allows the program to include files below this directory (`--include`). This is a
    /// permission, and not a search path.
    pub fn include(mut self, directory: impl Into<PathBuf>) -> Self {
        self.settings.inputs.push(SourceInput::Includes(directory.into()));
        self
    }

    /// Gives another value to a `const`, replacing an earlier call (`--const`). It is an error if
    /// the program has no such constant.
    pub fn constant(mut self, name: &str, value: impl Display) -> Self {
        self.settings.inputs.retain(|input| !input.sets_constant(name));
        self.settings.inputs.push(SourceInput::Constant(format!("{name}={value}")));
        self
    }

    /// Replaces the network and the input facts by a text such as `nodes a, b; r(#a, 1);`
    /// (`--instance`).
    pub fn instance(mut self, text: impl Into<String>) -> Self {
        self.settings.instance = Some(text.into());
        self
    }

    /// Gives values to the unknown inputs, such as `?v == 1, notin q(#a)` (`--valuation`). By
    /// default, all values are checked.
    pub fn valuation(mut self, text: impl Into<String>) -> Self {
        self.settings.valuation = Some(text.into());
        self
    }

    /// Replaces the declared order in which the network delivers messages (`--network`).
    pub fn network(mut self, order: DeliveryOrder) -> Self {
        self.settings.options.order = Some(order);
        self
    }

    /// Allows this many omissions in a run. Each loses some of the messages that one node sends
    /// another in one step.
    pub fn omissions(mut self, count: u32) -> Self {
        self.settings.options.faults.omissions = count.min(MAX_FAULTS);
        self
    }

    /// Allows this many duplications in a run. Each doubles some of the messages that one node
    /// sends another in one step.
    pub fn duplications(mut self, count: u32) -> Self {
        self.settings.options.faults.duplications = count.min(MAX_FAULTS);
        self
    }

    /// Allows this many disconnects in a run. Each breaks a connection that the program declares.
    pub fn disconnects(mut self, count: u32) -> Self {
        self.settings.options.faults.disconnects = count.min(MAX_FAULTS);
        self
    }

    /// Allows this many crashes in a run. Each stops a node forever.
    pub fn crashes(mut self, count: u32) -> Self {
        self.settings.options.faults.crashes = count.min(MAX_FAULTS);
        self
    }

    /// Allows this many restarts in a run. Each leaves a node only its `durable` facts and timers.
    pub fn restarts(mut self, count: u32) -> Self {
        self.settings.options.faults.restarts = count.min(MAX_FAULTS);
        self
    }

    /// Lets [`Self::prove`] use only the lemmas that the program states (`--no-guess`).
    pub fn no_guess(mut self) -> Self {
        self.settings.guesses = false;
        self
    }

    /// Multiplies the work after which [`Self::prove`] gives up (`--effort`).
    pub fn effort(mut self, factor: f64) -> Self {
        self.settings.effort = factor;
        self
    }

    /// Lets only these nodes or roles fail (`--faulty`). It is an error if no faults are allowed.
    pub fn faulty(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.settings.options.faults.nodes = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Checks only this property, such as `two` or `never two`, and not the outcome (`--property`).
    /// Further calls add to the selection. It is an error if the program has no such property.
    pub fn property(mut self, name: impl Into<String>) -> Self {
        self.settings.properties.push(name.into());
        self
    }

    /// Sets whether a check goes on after a violation, until all properties are decided (`--all`).
    /// The default is `false`.
    pub fn keep_going(mut self, enabled: bool) -> Self {
        self.settings.keep_going = enabled;
        self
    }

    /// Lets a theorem or a proof replace the search, which is the default. `false` corresponds to
    /// `--no-theorems`.
    pub fn theorems(mut self, enabled: bool) -> Self {
        self.settings.theorems = enabled;
        self
    }

    /// Lets the search reduce the state space, which is the default. `false` corresponds to
    /// `--no-reduction`.
    pub fn reductions(mut self, enabled: bool) -> Self {
        self.settings.limits.reductions = if enabled { Reductions::ALL } else { Reductions::NONE };
        self
    }

    /// Limits the time of each question. Searches check the clock as they go, but unlike the
    /// command line, a library cannot end the process, so reading a program, a call of the solver,
    /// or the replay of a counterexample may overrun the limit.
    pub fn timeout(mut self, duration: Duration) -> Self {
        self.settings.limits.timeout = Some(duration);
        self
    }

    /// Limits the number of states to explore.
    pub fn max_states(mut self, count: usize) -> Self {
        self.settings.limits.max_states = Some(count);
        self
    }

    /// Limits the number of cases of unknown constants, for each choice of the `maybe` facts. The
    /// default is 1000 if they meet computed integers, because their cases may then never end.
    pub fn max_cases(mut self, count: usize) -> Self {
        self.settings.limits.max_cases = Some(count);
        self
    }

    /// Limits the number of transitions to explore.
    pub fn max_transitions(mut self, count: usize) -> Self {
        self.settings.limits.max_transitions = Some(count);
        self
    }

    /// Limits the number of facts in one step of a node. The default is 1,000,000.
    pub fn max_facts(mut self, count: usize) -> Self {
        self.settings.limits.max_facts = Some(count);
        self
    }

    /// Limits the number of outcomes that an answer lists (`--max-models`). The default is 1,000.
    pub fn max_outcomes(mut self, count: usize) -> Self {
        self.settings.limits.max_models = Some(count);
        self
    }

    /// Stops when `allocated` returns more than `bytes`. Only the global allocator of your program
    /// can count memory, so you have to supply this function, for example from `peak_alloc`. It
    /// is called often, and should be cheap. On Linux, a search expects the spare capacity of its
    /// vectors to cost nothing, so a count that includes it can overshoot `bytes`.
    pub fn max_memory(mut self, bytes: usize, allocated: fn() -> usize) -> Self {
        self.settings.limits.max_memory = Some(bytes);
        self.settings.limits.allocated = Some(allocated);
        self
    }

    /// Sets the number of threads, which does not change the answer. The default, 0, means one for
    /// each processor.
    pub fn threads(mut self, count: usize) -> Self {
        self.settings.limits.threads = NonZeroUsize::new(count);
        self
    }
}
