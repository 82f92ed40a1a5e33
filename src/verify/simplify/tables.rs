//! Decides a problem that has only `never` properties by the search on tables of local steps ([`engine::tables`]).
//!
//! The general search remains for two kinds of program:
//!
//! - If a program is grounded and has none of [`UNREDUCED`], the reductions on ground rules can leave out far more. The
//!   search on tables is then attempted beside it.
//! - Only the general search can count messages that pile up on an ordered channel, or reduce very many batches.
//!
//! The order of channels only removes runs. So a property that holds without it holds with it, and a search without it is
//! attempted beside the other.

use super::{Simplification, Solver, Subject, relaxation};
use crate::attempts::{Attempt, Pace, with_attempts};
use crate::instance::figures::Figures;
use crate::instance::part::Part;
use crate::instance::shorten_violations;
use crate::knowledge::{Cut, Knowledge, Status};
use dedalus::program::{Feature, Program};
use engine::tables::{End, TableSearch, supports};
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::simulate::Impossible;
use semantics::violation::failing_step;

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "tables", supports, solve };

/// The features with which reductions on ground rules leave out little.
pub(super) const UNREDUCED: [Feature; 7] = {
    use Feature::*;
    [Serial, Fifo, Drift, Restarts, Duplications, Inputs, History]
};

/// On an ordered channel, no message is dead and no state is covered. So the search without the order is often smaller.
const UNORDERED: Pace = Pace { first: 1 << 14, growth: 4, allowance: |work| work / 2 };

/// A transition between ground states costs a fraction of one on tables, so the share is small.
const GROUNDED: Pace = Pace { first: 1 << 16, growth: 4, allowance: |work| work / 32 };

fn solve(subject: &Subject<'_>, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let (program, options) = (subject.program, solver.options);
    let is_wanted = options.reductions.tables && !options.recheck && !program.properties.is_empty();
    if !is_wanted || program.nodes.is_empty() {
        return None;
    }
    let is_reduced = options.reductions.slices && !UNREDUCED.iter().any(|&feature| program.has(feature));
    let general = |solver: &mut Solver<'_>| solver.solve_subject(subject.with_network(program));
    if is_reduced && subject.ground(solver.budget).is_some() {
        return Some(with_attempts(solver, GROUNDED, |solver, _| attempt(program, true, solver), general));
    }
    if !program.has(Feature::Fifo) {
        return search(program, solver);
    }
    let unordered = relaxation::unordered(program);
    let ordered = |solver: &mut Solver<'_>| search(program, solver).unwrap_or_else(|| general(solver));
    Some(with_attempts(solver, UNORDERED, |solver, _| attempt(&unordered, false, solver), ordered))
}

/// Tries to show that all properties hold, or with `may_refute`, that one is violated.
fn attempt(program: &Program, may_refute: bool, solver: &mut Solver<'_>) -> Attempt {
    match search(program, solver) {
        Some(found) if found.has_violation() && !may_refute => Attempt::Useless,
        Some(found) if found.has_violation() || found.properties.iter().all(Status::holds) => {
            Attempt::Answers(Box::new(found))
        }
        Some(Knowledge { cut: Some(Cut::Dismissed | Cut::Bound(Bound::Transitions)), .. }) => Attempt::Unfinished,
        _ => Attempt::Useless,
    }
}

/// Returns `None` if the program needs the general search.
fn search(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let options = solver.options;
    let mut search = TableSearch::new(program, &solver.budget.search_share(), options.reductions);
    let cut = match solver.searcher.search_tables(&mut search, &(program, options), solver.supervisor) {
        End::Complete => None,
        End::Dismissed => Some(Cut::Dismissed),
        End::Bound(Bound::Copies) => return None,
        End::Bound(bound) => Some(Cut::Bound(bound)),
        End::Failure => Some(failure(program, &mut search, &solver.budget.with_grace_period())?),
    };
    let mut known = Knowledge { cut, figures: figures(&search), ..Knowledge::default() };
    let is_complete = known.cut.is_none();
    for index in 0..program.properties.len() {
        known.properties.push(match search.run_to(Some(index), &solver.budget.with_grace_period()) {
            Ok(Some(schedule)) => Status::Fails(schedule),
            Ok(None) if is_complete => Status::EXPLORED,
            Ok(None) => Status::Open,
            Err(stop) => {
                known.cut = Cut::worse(known.cut.take(), Some(Cut::Bound(bound_of(stop))));
                Status::Open
            }
        });
    }
    known.variety = (known.is_too_large() && !known.has_violation()).then(|| Box::new(search.variety()));
    drop(search);
    if known.has_violation() {
        shorten_violations(&Part::whole(program, None), solver.budget, options, &mut known);
    }
    Some(known)
}

fn bound_of(stop: Stop) -> Bound {
    let Stop::Bound(bound) = stop else { panic!("internal error: a step of the tables fails when it is taken again") };
    bound
}

/// Returns the runtime error that the search has found, with its run.
fn failure(program: &Program, search: &mut TableSearch<'_>, budget: &Budget) -> Option<Cut> {
    let schedule = match search.run_to(None, budget) {
        Ok(schedule) => schedule?,
        Err(stop) => return Some(Cut::Bound(bound_of(stop))),
    };
    let Some(Impossible::Eval(error) | Impossible::Observe(error)) =
        failing_step(program, &schedule).map(|step| step.why)
    else {
        panic!("internal error: a run to a runtime error does not replay");
    };
    Some(Cut::RuntimeError { error: error.into(), schedule })
}

fn figures(search: &TableSearch<'_>) -> Figures {
    let (progress, transitions) = (search.progress(), search.moves());
    Figures {
        states: progress.states,
        frontier: progress.states - progress.expanded,
        transitions,
        duplicates: (transitions + 1).saturating_sub(progress.states),
        local_steps: progress.transitions as u64,
        searches: search.searches,
        tables: Some(search.savings()),
        ..Figures::default()
    }
}
