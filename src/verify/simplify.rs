//! Turns a problem into smaller ones before it is searched, with a file for each way to do so.
//!
//! Here, a problem is a program: its goals are its properties and, if it has outputs, its outcome. Each file says why its
//! answer is the same, and which results carry over. To add a simplification, write its file, and name it in [`ALL`].

pub(crate) mod choice;
mod initial;
mod invariants;
mod needed_faults;
pub(crate) mod relaxation;
pub mod relevant;
mod tables;

use crate::instance::figures::SearchStatistics;
use crate::instance::searcher::Searcher;
use crate::instance::target::Target;
use crate::instance::{Options, explore_target};
use crate::knowledge::Knowledge;
use dedalus::program::Program;
use dedalus::program::feature::Supports;
use search::explore::{Progress, Supervisor};
use semantics::budget::Budget;

/// The simplifications that are tried before a search, in this order.
pub const ALL: &[Simplification] = &[
    initial::SIMPLIFICATION,
    invariants::SIMPLIFICATION,
    needed_faults::SIMPLIFICATION,
    relevant::SIMPLIFICATION,
    tables::SIMPLIFICATION,
    choice::SIMPLIFICATION,
    relaxation::SIMPLIFICATION,
];

/// The simplifications that leave the question as it is: they ignore `choice`, and keep all faults.
pub const OF_RUNS: &[Simplification] = &[relaxation::SIMPLIFICATION];

/// One way to solve a problem by solving smaller ones.
#[derive(Debug, Clone, Copy)]
pub struct Simplification {
    /// The name in the documentation.
    pub name: &'static str,
    /// The features that it supports. It is off for a program with any other.
    pub supports: Supports,
    /// Returns the knowledge about the program, or `None` if the simplification does not help.
    solve: fn(&Program, &mut Solver<'_>) -> Option<Knowledge>,
}

impl Simplification {
    /// Solves the program with this simplification, if it supports the program and helps.
    pub(crate) fn apply(&self, program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
        if program.is_within(self.supports) { (self.solve)(program, solver) } else { None }
    }
}

/// Solves problems with some simplifications, and then by a search.
pub(crate) struct Solver<'s> {
    pub budget: &'s Budget,
    pub options: Options,
    pub searcher: &'s mut dyn Searcher,
    pub supervisor: &'s mut Supervisor<'s>,
    pub simplifications: &'static [Simplification],
}

impl<'s> Solver<'s> {
    /// Creates a solver with all simplifications.
    pub fn new(
        budget: &'s Budget,
        options: Options,
        searcher: &'s mut dyn Searcher,
        supervisor: &'s mut Supervisor<'s>,
    ) -> Self {
        Solver { budget, options, searcher, supervisor, simplifications: ALL }
    }

    /// Returns what the first simplification that helps finds out, or else what a search does.
    pub fn solve(&mut self, program: &Program) -> Knowledge {
        for (index, simplification) in self.simplifications.iter().enumerate() {
            let later = &self.simplifications[index + 1..];
            if let Some(found) =
                simplification.apply(program, &mut Solver { simplifications: later, ..self.reborrow() })
            {
                return found;
            }
        }
        explore_target(&Target::new(program), self)
    }

    /// Returns a copy that can have other settings.
    pub fn reborrow(&mut self) -> Solver<'_> {
        let Solver { budget, options, simplifications, .. } = *self;
        Solver { budget, options, simplifications, searcher: &mut *self.searcher, supervisor: &mut *self.supervisor }
    }

    /// Calls `work` with a solver for one of several searches. It has what is left after earlier searches with these
    /// statistics, and reports the progress of all of them.
    pub fn after<T>(&mut self, earlier: SearchStatistics, work: impl FnOnce(&mut Solver<'_>) -> T) -> T {
        let Solver { budget, options, simplifications, .. } = *self;
        let budget = &budget.after(earlier.states, earlier.transitions);
        let mut supervisor = |now: Progress| (self.supervisor)(now.after(earlier.states, earlier.transitions));
        work(&mut Solver {
            budget,
            options,
            simplifications,
            searcher: &mut *self.searcher,
            supervisor: &mut supervisor,
        })
    }
}
