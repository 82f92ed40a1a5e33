//! What an exhaustive search is asked to do.
//!
//! A *task* is a simplified program whose goals are those that were open when the search began. A
//! search either finishes its task or is *dismissed*, which means that it is ended early because
//! the rest of it is no longer needed.

use dedalus::program::{Program, RelationId};
pub use explorer::liveness::OutcomeDetail;
use explorer::liveness::RunEnding;
use explorer::reduction::Reductions;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use serde::{Deserialize, Serialize};

/// What an exhaustive search should find out, and with which reductions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExhaustiveOptions {
    /// The maximum number of ultimate models to list (`--max-models`).
    pub max_models: usize,
    /// Which reductions to use (`--without`, `--no-reduction`).
    pub reductions: Reductions,
    /// How much to find out about outcomes. For a verdict, two different ones are enough.
    pub detail: OutcomeDetail,
    /// Whether a second search looks for shorter counterexamples than a reduced one has found.
    pub shortens_runs: bool,
    /// For tests: a number of transitions that the lead search pretends to have taken already. The
    /// lead search is the one whose transitions are the scheduler's clock, so a head start lets the
    /// searches that race it run even on small programs.
    pub head_start: usize,
    /// For tests: whether to use from the start what only pays off in a large search
    /// ([`explorer::liveness::FairSearchOptions::is_large`],
    /// [`explorer::safety::SafetySearch::as_if_large`]).
    pub is_large: bool,
}

impl ExhaustiveOptions {
    /// Returns whether all ultimate models are wanted, even after the verdict is clear.
    pub(crate) const fn lists_all_models(&self) -> bool {
        matches!(self.detail, OutcomeDetail::Models)
    }

    /// The defaults of the command line.
    pub const DEFAULT: ExhaustiveOptions = ExhaustiveOptions {
        max_models: 1000,
        reductions: Reductions::ALL,
        detail: OutcomeDetail::Verdict,
        shortens_runs: true,
        head_start: 0,
        is_large: false,
    };
}

impl Default for ExhaustiveOptions {
    fn default() -> Self {
        ExhaustiveOptions::DEFAULT
    }
}

/// Owns the programs that are derived from a problem, so that paused searches can borrow them.
#[derive(Default)]
pub(crate) struct ProgramArena(elsa::sync::FrozenVec<Box<Program>>);

impl ProgramArena {
    pub(crate) fn alloc(&self, program: Program) -> &Program {
        self.0.push_get(Box::new(program))
    }
}

/// A search with this many transitions is large enough that other jobs may be faster.
pub(crate) const LARGE_SEARCH: usize = 1 << 18;

/// The ways to search all runs. Each falls back on the next one. The first two are the *searches on
/// tables*, so called because they evaluate each local step once and keep the result in a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Algorithm {
    /// [`explorer::safety`], for `never` properties only.
    Safety,
    /// [`explorer::liveness`], which also decides confluence and `finally`.
    Liveness,
    /// [`search::explore`], which has no reductions and supports every program.
    Reference,
    /// The liveness search for `never` properties only, with messages that repeat where that seems
    /// harmless. It only races other searches, and so has no fallback.
    Repeating,
}

impl Algorithm {
    /// Returns the name that `-v` prints.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Algorithm::Safety => "safety on tables",
            Algorithm::Liveness | Algorithm::Repeating => "fair runs on tables",
            Algorithm::Reference => "reference search",
        }
    }
}

/// How the search for a task came to an end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TaskEnd {
    /// It is complete or has reached a limit, so repeating it would not help.
    Finished,
    /// It was ended early, so another search may still decide the goals that it left open.
    Dismissed,
}

/// What a task is for.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) enum TaskAim {
    /// Deciding this many open goals of the problem.
    Verdict { goal_count: usize },
    /// Listing models, or finding a wanted run. A violation does not end such a task.
    ModelsOrRun,
}

/// A program to search. Its goals are its properties and, if it has outputs, its outcome.
#[derive(Debug, Clone)]
pub(crate) struct Task<'d> {
    pub program: &'d Program,
    pub options: ExhaustiveOptions,
    /// What earlier tasks have left of the limits.
    pub budget: Budget,
    /// The algorithm to begin with.
    pub algorithm: Algorithm,
    pub aim: TaskAim,
    /// If this is given, two outcomes are compared only if they agree on their inputs and on these
    /// relations. The reference search cannot do that.
    pub choices: Option<&'d [RelationId]>,
    /// A run to look for instead of comparing outcomes.
    pub wanted_run: Option<RunEnding>,
    /// The names of the simplifications that led to this task.
    pub simplifications: Vec<&'static str>,
}

impl<'d> Task<'d> {
    /// Creates the task of finding the ultimate models and violations of a program as it is.
    pub(crate) fn new(program: &'d Program, options: ExhaustiveOptions, budget: Budget) -> Self {
        Task {
            program,
            options,
            budget,
            algorithm: Algorithm::Liveness,
            aim: TaskAim::ModelsOrRun,
            choices: None,
            wanted_run: None,
            simplifications: Vec::new(),
        }
    }

    /// Returns whether the task is for a verdict, as opposed to a list of models or a wanted run.
    pub(crate) fn is_for_verdict(&self) -> bool {
        matches!(self.aim, TaskAim::Verdict { .. })
    }

    /// Returns whether [`Algorithm::Safety`] can decide the task.
    pub(crate) fn is_about_safety(&self) -> bool {
        let program = self.program;
        self.is_for_verdict()
            && !program.properties.is_empty()
            && !program.nodes.is_empty()
            && self.options.reductions.uses(Mechanism::Tables)
            && program.is_supported_by(explorer::safety::supports)
    }

    /// Returns a copy for a search that keeps its states beside those of the lead search. When
    /// memory gets scarce, it ends and leaves all of it to the latter.
    pub(crate) fn for_race(&self) -> Self {
        let budget = Budget { max_memory: self.budget.max_memory / 3 * 2, ..self.budget.clone() };
        Task { budget, ..self.clone() }
    }
}
