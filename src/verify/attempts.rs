//! Attempts beside a search: other searches that may give its answer much sooner.
//!
//! The main search pauses when it has reached a certain size. The attempt then gets an amount of work in proportion to
//! this size. If that is not enough, it starts over with more work later. So an attempt that never helps costs a fixed share.
//! Work is counted in transitions, so the same problem always gets the same answer.

use crate::instance::searcher::Searcher;
use crate::knowledge::Knowledge;
use crate::simplify::Solver;
use engine::network::MAX_DELIVERIES;
use engine::system::asynchronous::Asynchronous;
use engine::tables::{End, Search};
use search::explore::{Exploration, Progress, Supervisor, explore_until};
use search::system::System as _;
use semantics::budget::Budget;
use std::fmt::Debug;
use std::ops::ControlFlow;

/// When attempts take place, and how much work they get.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pace {
    /// The number of transitions of the main search at the first attempt.
    pub first: usize,
    /// The factor by which the main search grows between two attempts.
    pub growth: usize,
    /// Returns the maximum number of transitions of an attempt, for those of the main search.
    pub allowance: fn(usize) -> usize,
}

/// The result of an attempt.
pub(crate) enum Attempt {
    /// The main search is no longer needed.
    Answers(Box<Knowledge>),
    /// An attempt with more work may give the answer.
    Unfinished,
    /// No attempt will give the answer.
    Useless,
}

/// Adds up the transitions of searches that follow each other.
///
/// What a search has before its first report comes from a checkpoint, and does not count. Attempts are not saved, so they
/// would otherwise take all the time of each command that resumes the search.
#[derive(Debug, Default)]
struct Work {
    sum: usize,
    latest: Option<Progress>,
}

impl Work {
    fn count(&mut self, now: Progress) -> usize {
        let before = self.latest.replace(now).filter(|before| before.transitions <= now.transitions);
        self.sum += before.map_or(0, |before| now.transitions.saturating_sub(before.transitions));
        self.sum
    }
}

/// Runs the searches of an attempt in this process. They list no more choices than they may take.
struct Limited {
    /// The number of transitions that all further searches may take together.
    left: usize,
}

impl Searcher for Limited {
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        _: &dyn Debug,
        budget: &Budget,
        supervisor: &mut Supervisor<'_>,
    ) -> Exploration {
        let budget = Budget { max_transitions: budget.max_transitions.min(self.left), ..budget.clone() };
        system.limit_choices(Some(budget.max_transitions.min(MAX_DELIVERIES as usize)));
        let found = explore_until(system, &budget, None, supervisor);
        system.limit_choices(None);
        self.left = self.left.saturating_sub(found.statistics.transitions);
        found
    }

    fn search(&mut self, search: &mut dyn Search, _: &dyn Debug, supervisor: &mut Supervisor<'_>) -> End {
        engine::tables::run(search, None, supervisor)
    }
}

/// Returns the result of `main`, or that of an attempt beside it.
/// Its searches are dismissed as soon as they seem to violate a `never` property, and it is not made again.
pub(crate) fn with_attempts(
    solver: &mut Solver<'_>,
    pace: Pace,
    mut attempt: impl FnMut(&mut Solver<'_>) -> Attempt,
    main: impl FnOnce(&mut Solver<'_>) -> Knowledge,
) -> Knowledge {
    let Solver { budget, options, simplifications, .. } = *solver;
    let (mut work, mut turn, mut answer) = (Work::default(), Some(pace.first), None);
    // The progress that the caller sees includes the attempts.
    let mut beside = Progress::default();
    let mut supervisor = |own: Progress| {
        let report = |beside: Progress| own.after(beside.states, beside.transitions);
        (solver.supervisor)(report(beside))?;
        let done = work.count(own) + options.head_start;
        if turn.is_some_and(|turn| done >= turn) && !own.violates_invariant {
            let allowance = (pace.allowance)(done).min(budget.max_transitions);
            let (before, mut spent, mut flow) = (beside, Work::default(), ControlFlow::Continue(()));
            let mut violates_invariant = false;
            let mut watch = |now: Progress| {
                let transitions = spent.count(now);
                let states = beside.states.max(before.states + now.states);
                beside = Progress { states, transitions: before.transitions + transitions, ..before };
                violates_invariant |= now.violates_invariant;
                flow = (solver.supervisor)(report(beside));
                if violates_invariant || transitions > allowance { ControlFlow::Break(()) } else { flow }
            };
            let budget = &Budget { max_transitions: allowance, ..budget.clone() };
            let searcher = &mut Limited { left: allowance };
            let side = &mut Solver { budget, options, simplifications, searcher, supervisor: &mut watch };
            match attempt(side) {
                Attempt::Answers(found) => (turn, answer) = (None, Some(*found)),
                Attempt::Unfinished if !violates_invariant => turn = Some(done.saturating_mul(pace.growth)),
                Attempt::Unfinished | Attempt::Useless => turn = None,
            }
            flow?;
        }
        if answer.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let searcher = &mut *solver.searcher;
    let found = main(&mut Solver { budget, options, simplifications, searcher, supervisor: &mut supervisor });
    let Some(mut answer) = answer else { return found };
    answer.figures.searches += found.figures.searches;
    answer.figures.local_steps += found.figures.local_steps;
    answer
}
