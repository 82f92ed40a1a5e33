//! Turns a problem into smaller ones before it is searched, with a file for each way to do so.
//!
//! Here, a problem is a program: its goals are its properties and, if it has outputs, its outcome. Each file says why its
//! answer is the same, and which results carry over. To add a simplification, write its file, and name it in [`ALL`].

pub(crate) mod bounded;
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
use engine::eval::ground::Ground;
use search::explore::{Progress, Supervisor};
use semantics::budget::Budget;
use std::cell::{Cell, OnceCell};

/// The simplifications that are tried before a search, in this order.
pub const ALL: &[Simplification] = &[
    initial::SIMPLIFICATION,
    invariants::SIMPLIFICATION,
    needed_faults::SIMPLIFICATION,
    relevant::SIMPLIFICATION,
    tables::SIMPLIFICATION,
    choice::SIMPLIFICATION,
    bounded::SIMPLIFICATION,
    relaxation::SIMPLIFICATION,
];

/// The simplifications that leave the question as it is: they ignore `choice`, and keep all faults.
pub const OF_RUNS: &[Simplification] = &[bounded::SIMPLIFICATION, relaxation::SIMPLIFICATION];

/// One way to solve a problem by solving smaller ones.
#[derive(Debug, Clone, Copy)]
pub struct Simplification {
    /// The name in the documentation.
    pub name: &'static str,
    /// The features that it supports. It is off for a program with any other.
    pub supports: Supports,
    /// Returns the knowledge about the subject, or `None` if the simplification does not help.
    solve: fn(&Subject<'_>, &mut Solver<'_>) -> Option<Knowledge>,
}

impl Simplification {
    /// Solves the subject with this simplification, if it supports the subject and helps.
    pub(crate) fn apply(&self, subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
        if subject.program.is_within(self.supports) { (self.solve)(subject, solver) } else { None }
    }
}

/// A program to solve.
pub(crate) struct Subject<'p> {
    pub program: &'p Program,
    ground: OnceCell<Option<Ground>>,
}

impl<'p> Subject<'p> {
    pub fn new(program: &'p Program) -> Self {
        Subject { program, ground: OnceCell::new() }
    }

    /// Returns the subject for a program that differs only in its restrictions, and so has the same ground rules.
    fn with_network<'o>(&self, program: &'o Program) -> Subject<'o> {
        Subject { program, ground: self.ground.clone() }
    }

    /// Returns the ground rules, or `None` if there are too many.
    fn ground(&self, budget: &Budget) -> Option<&Ground> {
        self.ground.get_or_init(|| bounded::ground(self.program, budget)).as_ref()
    }
}

/// Solves problems with some simplifications, and then by a search.
pub(crate) struct Solver<'s> {
    pub budget: &'s Budget,
    pub options: Options,
    pub searcher: &'s mut dyn Searcher,
    pub supervisor: &'s mut Supervisor<'s>,
    pub simplifications: &'static [Simplification],
    /// Becomes true if the only goal is refuted, and the search goes on to list contested facts.
    pub only_lists: Option<&'s Cell<bool>>,
}

impl<'s> Solver<'s> {
    /// Creates a solver with all simplifications.
    pub fn new(
        budget: &'s Budget,
        options: Options,
        searcher: &'s mut dyn Searcher,
        supervisor: &'s mut Supervisor<'s>,
    ) -> Self {
        Solver { budget, options, searcher, supervisor, simplifications: ALL, only_lists: None }
    }

    /// Returns what the first simplification that helps finds out, or else what a search does.
    pub fn solve(&mut self, program: &Program) -> Knowledge {
        self.solve_subject(Subject::new(program))
    }

    fn solve_subject(&mut self, subject: Subject<'_>) -> Knowledge {
        for (index, simplification) in self.simplifications.iter().enumerate() {
            let later = &self.simplifications[index + 1..];
            if let Some(found) =
                simplification.apply(&subject, &mut Solver { simplifications: later, ..self.reborrow() })
            {
                return found;
            }
        }
        subject.ground(self.budget);
        explore_target(&Target::new(subject.program, subject.ground.into_inner().flatten()), self)
    }

    /// Returns a copy that can have other settings.
    pub fn reborrow(&mut self) -> Solver<'_> {
        let Solver { budget, options, simplifications, only_lists, .. } = *self;
        Solver {
            budget,
            options,
            simplifications,
            only_lists,
            searcher: &mut *self.searcher,
            supervisor: &mut *self.supervisor,
        }
    }

    /// Calls `work` with a solver for one of several searches. It has what is left after earlier searches with these
    /// statistics, and reports the progress of all of them.
    pub fn after<T>(&mut self, earlier: SearchStatistics, work: impl FnOnce(&mut Solver<'_>) -> T) -> T {
        let Solver { budget, options, simplifications, only_lists, .. } = *self;
        let budget = &budget.after(earlier.states, earlier.transitions);
        let mut supervisor = |now: Progress| (self.supervisor)(now.after(earlier.states, earlier.transitions));
        work(&mut Solver {
            budget,
            options,
            simplifications,
            only_lists,
            searcher: &mut *self.searcher,
            supervisor: &mut supervisor,
        })
    }
}
