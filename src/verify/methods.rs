//! The ways to gain knowledge beside the exhaustive search, with a file for each.
//!
//! To add a method, write its file, and name it in the plans that use it ([`crate::plan`]) and in [`ALL`].

pub mod proof;
pub(crate) mod run_axioms;
pub mod sampling;
pub(crate) mod short_search;
pub mod theorem;

use crate::knowledge::{Knowledge, Reason, Status};
use crate::plan::Plan;
use crate::problem::{Goals, Problem};
use dedalus::program::Program;
use dedalus::program::feature::Supports;
use logic::runs::Task;
use logic::runs::audit::cross_examine;
use logic::theory::RUNS;
use semantics::budget::Budget;
use std::cell::OnceCell;

/// All methods.
pub const ALL: [Technique; 5] =
    [theorem::METHOD, proof::METHOD, run_axioms::METHOD, sampling::METHOD, short_search::METHOD];

/// A search with this many transitions is large enough that other methods may be faster.
pub const LARGE: usize = 1 << 18;

/// A time at which methods can work. The number is that of the transitions of all searches so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Turn {
    /// Before the search.
    First,
    /// Between two rounds of the search, whenever it has grown by a quarter.
    Beside(usize),
    /// After the search.
    Last(usize),
}

/// What a method sees in its turn.
#[derive(Debug, Clone, Copy)]
pub struct Request<'r> {
    /// What is asked.
    pub problem: &'r Problem<'r>,
    /// How it is decided.
    pub plan: Plan,
    /// What is known so far.
    pub known: &'r Knowledge,
    /// The turn.
    pub turn: Turn,
    /// About how long the searches have taken since the first turn beside them, in transitions of a fast search.
    pub effort: usize,
    /// The limits.
    pub budget: &'r Budget,
}

impl Request<'_> {
    /// Returns the goals that are still open.
    fn open_goals(&self) -> Goals {
        let Goals { outcome, properties } = &self.problem.goals;
        let properties = properties.iter().copied().filter(|&index| self.known.properties[index].is_open());
        Goals { outcome: *outcome && self.known.outcome.is_open(), properties: properties.collect() }
    }

    /// Returns whether a search has answered all questions, and the plan asks for the same answer for all instances.
    fn generalizes(&self) -> bool {
        let Request { problem, plan, known, turn, .. } = self;
        let is_only_goal = problem.goals.outcome && problem.goals.properties.is_empty();
        let is_single = known.outcome == Status::EXPLORED && known.chosen.is_empty();
        plan.generalizes && matches!(turn, Turn::Last(_)) && is_only_goal && is_single
    }
}

/// Returns what a method has found, without its proofs if runs of small instances contradict them, or if there was no time
/// to try.
pub(crate) fn cross_examined(found: Knowledge, request: &Request<'_>) -> Knowledge {
    let theorem = |status| if let Status::Holds(Reason::Theorem(theorem)) = status { Some(theorem) } else { None };
    let of_outcome = theorem(found.outcome.summary());
    let is_proved = |&index: &usize| theorem(found.properties[index].summary()).is_some();
    let properties: Vec<usize> = (0..found.properties.len()).filter(is_proved).collect();
    if !request.plan.cross_examines || of_outcome.is_none() && properties.is_empty() {
        return found;
    }
    let Problem { program, analysis, .. } = request.problem;
    let task = Task { program, analysis, properties: &properties, outcome: of_outcome.is_some(), theory: RUNS };
    let polarity = found.attempt.as_ref().map_or(&analysis.polarity, |attempt| &attempt.polarity);
    let uses_axioms = !properties.is_empty() || of_outcome == Some(logic::runs::THEOREM);
    let budget = request.budget.with_grace_period();
    match (cross_examine(task, polarity, uses_axioms, &budget), budget.check()) {
        (Ok(_), Ok(())) => found,
        (examined, _) => Knowledge { withdrawn: examined.err(), figures: found.figures, ..Knowledge::default() },
    }
}

/// One way to decide goals. Its work is counted and not timed, so answers are reproducible.
pub trait Method {
    /// Returns whether the method wants to work in this turn.
    fn is_due(&self, request: &Request<'_>) -> bool;

    /// Does the work of this turn, and returns what it has found. If it gives up, it returns no knowledge.
    fn advance(&mut self, request: &Request<'_>) -> Knowledge;
}

/// A method as a plan names it.
#[derive(Clone, Copy)]
pub struct Technique {
    /// The name in the documentation.
    pub name: &'static str,
    /// The features that it supports. It is off for a program with any other.
    pub supports: Supports,
    /// Whether it reasons about the rules alone, so that its results hold for all instances.
    pub covers_all_instances: bool,
    /// Creates the method. It can keep a program that it derives from the problem in the cell.
    create: for<'d> fn(&'d OnceCell<Program>) -> Box<dyn Method + 'd>,
}

impl Technique {
    /// Creates the method, unless the problem has a feature that it does not support, or no network to run.
    pub(crate) fn start<'d>(&self, problem: &Problem<'_>, cell: &'d OnceCell<Program>) -> Option<Box<dyn Method + 'd>> {
        let can_work = self.covers_all_instances || problem.has_instance();
        (can_work && problem.program.is_within(self.supports)).then(|| (self.create)(cell))
    }
}

impl std::fmt::Debug for Technique {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
