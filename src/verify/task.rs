//! What an exhaustive search is asked to do.

use dedalus::program::{Program, RelationId};
pub use explorer::liveness::Detail;
use explorer::liveness::Ending;
use explorer::reduction::Reductions;
use semantics::budget::Budget;

/// What to compute of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Options {
    /// The maximum number of ultimate models to list (`--max-models`).
    pub max_models: usize,
    /// Which reductions to use (`--reduce`, `--no-reduction`).
    pub reductions: Reductions,
    /// How much to find out about outcomes. For a verdict, two different ones are enough.
    pub detail: Detail,
    /// The number of transitions that a search seems to have at its start. With it, tests get the
    /// other searches that only large ones have beside them.
    pub head_start: usize,
    /// Whether searches on tables start as if they were large
    /// ([`explorer::liveness::Options::is_large`]), for tests.
    pub is_large: bool,
}

impl Options {
    /// Returns whether all ultimate models are wanted, whatever it takes.
    pub const fn every_model(&self) -> bool {
        matches!(self.detail, Detail::Models)
    }

    /// The options of a command line without options.
    pub const DEFAULT: Options = Options {
        max_models: 1000,
        reductions: Reductions::ALL,
        detail: Detail::Verdict,
        head_start: 0,
        is_large: false,
    };
}

impl Default for Options {
    fn default() -> Self {
        Options::DEFAULT
    }
}

/// Owns the programs that are derived from a problem, so that paused searches can borrow them.
pub(crate) type Programs = typed_arena::Arena<Program>;

/// A search with this many transitions is large enough that other jobs may be faster.
pub(crate) const LARGE: usize = 1 << 18;

/// The ways to search all runs. Each falls back on the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Algorithm {
    /// [`explorer::safety`], for `never` properties only.
    Safety,
    /// [`explorer::liveness`].
    Fair,
    /// [`search::explore`].
    Reference,
}

impl Algorithm {
    pub fn name(self) -> &'static str {
        match self {
            Algorithm::Safety => "safety on tables",
            Algorithm::Fair => "fair runs on tables",
            Algorithm::Reference => "reference search",
        }
    }
}

/// A program to search. Its goals are its properties and, if it has outputs, its outcome.
#[derive(Debug, Clone)]
pub(crate) struct Task<'d> {
    pub program: &'d Program,
    pub options: Options,
    /// What earlier tasks have left of the limits.
    pub budget: Budget,
    /// The algorithm to begin with.
    pub algorithm: Algorithm,
    /// The number of open goals of the problem. `None` if the task is for models or runs, so that a
    /// violation does not end it.
    pub goals: Option<usize>,
    /// See [`explorer::liveness::Options::choices`].
    pub choices: Option<&'d [RelationId]>,
    /// See [`explorer::liveness::Options::wanted`].
    pub wanted: Option<(Ending, bool)>,
    /// The names of the simplifications that led to it.
    pub simplifications: Vec<&'static str>,
}

impl<'d> Task<'d> {
    pub fn new(program: &'d Program, options: Options, budget: Budget) -> Self {
        let algorithm = Algorithm::Fair;
        Task {
            program,
            options,
            budget,
            algorithm,
            goals: None,
            choices: None,
            wanted: None,
            simplifications: vec![],
        }
    }

    /// Returns whether [`Algorithm::Safety`] can decide it.
    pub fn is_about_safety(&self) -> bool {
        let Task { program, options, goals, .. } = self;
        let has_goals =
            goals.is_some() && !program.properties.is_empty() && !program.nodes.is_empty();
        has_goals && options.reductions.tables && program.is_within(explorer::safety::supports)
    }
}
