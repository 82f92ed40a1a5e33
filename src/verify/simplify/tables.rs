//! Decides a problem that has only `never` properties by the search on tables of local steps ([`engine::tables`]).
//!
//! It has no partial-order reduction, and tries all batches. So if messages can be staged, it is only attempted beside the search
//! for fair runs ([`engine::fair`]), which also takes over if messages pile up on an ordered channel.
//!
//! The order of channels only removes runs. So a property that holds without it holds with it, and a search without it is
//! attempted beside the other.

use super::{Simplification, Solver, relaxation};
use crate::attempts::{Attempt, Pace, with_attempts};
use crate::instance::figures::SearchStatistics;
use crate::instance::target::Target;
use crate::instance::{Options, shorten_violations};
use crate::knowledge::{Knowledge, Status, StopReason};
use dedalus::program::{Feature, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use engine::reduce::Reductions;
use engine::tables::{End, Search as _, TableSearch, supports};
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::replay::ImpossibleStep;
use semantics::simulate::{Impossible, Simulation};
use semantics::violation::violating_part;

/// The simplification.
pub const SIMPLIFICATION: Simplification = Simplification { name: "tables", supports, solve };

/// An ordered channel covers no other one. So the search without the order is often smaller.
const UNORDERED: Pace = Pace { first: 1 << 14, growth: 4, allowance: |work| work / 2 };

/// Covering and symmetry can leave out more here, because no message has to arrive.
const BESIDE_FAIR: Pace = Pace { first: 1 << 14, growth: 4, allowance: |work| work / 4 };

fn solve(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let options = solver.options;
    let is_wanted = options.reductions.tables && !program.properties.is_empty();
    if !is_wanted || program.nodes.is_empty() {
        return None;
    }
    let of_fair_runs = |solver: &mut Solver<'_>| solver.solve(program);
    if engine::fair::reduces_batches(program, options.reductions) {
        return Some(with_attempts(solver, BESIDE_FAIR, |solver| attempt(program, true, solver), of_fair_runs));
    }
    if !program.has(Feature::Fifo) {
        return search(program, solver);
    }
    let unordered = relaxation::unordered(program);
    let ordered = |solver: &mut Solver<'_>| search(program, solver).unwrap_or_else(|| of_fair_runs(solver));
    Some(with_attempts(solver, UNORDERED, |solver| attempt(&unordered, false, solver), ordered))
}

/// Tries to show that all properties hold, or with `may_refute`, that one is violated.
fn attempt(program: &Program, may_refute: bool, solver: &mut Solver<'_>) -> Attempt {
    match search(program, solver) {
        Some(found) if found.has_violation() && !may_refute => Attempt::Useless,
        Some(found) if found.has_violation() || found.properties.iter().all(Status::holds) => {
            Attempt::Answers(Box::new(found))
        }
        Some(Knowledge { cut: Some(StopReason::Dismissed | StopReason::Bound(Bound::Transitions)), .. }) => {
            Attempt::Unfinished
        }
        _ => Attempt::Useless,
    }
}

/// Returns `None` if the program needs another search.
fn search(program: &Program, solver: &mut Solver<'_>) -> Option<Knowledge> {
    let options = solver.options;
    let mut search = TableSearch::new(program, &solver.budget.search_share(), options.reductions);
    let end = solver.searcher.search(&mut search, &(program, options), solver.supervisor);
    // Silent paths reach such limits of a step early. Another search may find a violation before them.
    if matches!(end, End::Bound(Bound::Copies | Bound::Facts | Bound::Integer | Bound::Value)) {
        return None;
    }
    let Some(mut known) = judge(program, &mut search, end, &solver.budget.with_grace_period()) else {
        let may_be_dead = program.has(Feature::Fifo) && options.reductions.eager;
        assert!(may_be_dead, "internal error: a run of the search on tables does not replay");
        drop(search);
        let options = Options { reductions: Reductions { eager: false, ..options.reductions }, ..options };
        return self::search(program, &mut Solver { options, ..solver.reborrow() });
    };
    known.variety = (known.is_too_large() && !known.has_violation()).then(|| search.profile().map(Box::new)).flatten();
    drop(search);
    if known.has_violation() {
        shorten_violations(&Target::new(program), solver.budget, options, &mut known);
    }
    Some(known)
}

/// Returns what a search has found, or `None` if one of its runs is no run of the program.
fn judge(program: &Program, search: &mut TableSearch<'_>, end: End, budget: &Budget) -> Option<Knowledge> {
    let figures = SearchStatistics::of_tables(search.progress(), search.moves(), search.searches, search.savings());
    let mut known = Knowledge { figures, ..Knowledge::open(program) };
    known.cut = match end {
        End::Complete | End::Failure => None,
        End::Dismissed => Some(StopReason::Dismissed),
        End::Bound(bound) => Some(StopReason::Bound(bound)),
    };
    for goal in (0..program.properties.len()).map(Some).chain([None]) {
        let found = search.run_to(goal, budget).map_err(bound_of).and_then(|run| match run {
            Some(run) if program.has(Feature::Fifo) => with_dead_messages(program, run, budget).map(Some),
            run => Ok(run),
        });
        match (found, goal) {
            (Err(bound), _) => known.cut = StopReason::worse(known.cut.take(), Some(StopReason::Bound(bound))),
            (Ok(None), Some(index)) if end == End::Complete => known.properties[index] = Status::EXPLORED,
            (Ok(None), _) => {}
            (Ok(Some(run)), Some(index)) if !program.has(Feature::Fifo) => known.properties[index] = Status::Fails(run),
            (Ok(Some(run)), Some(index)) => match violating_part(program, &run, &program.properties[index], budget) {
                Err(ImpossibleStep { why, .. }) => {
                    known.cut = StopReason::worse(known.cut.take(), Some(StopReason::Bound(why.bound()?)))
                }
                Ok(part) => known.properties[index] = Status::Fails(part?),
            },
            (Ok(Some(run)), None) => known.cut = Some(StopReason::of_failing(program, run)?),
        }
    }
    Some(known)
}

/// Adds a step for each message that holds up one which the run delivers.
fn with_dead_messages(program: &Program, run: Schedule, budget: &Budget) -> Result<Schedule, Bound> {
    let (mut simulation, mut stem) = (Simulation::new(program, budget), Vec::new());
    let mut open: Vec<ScheduledStep> = run.stem.into_iter().rev().collect();
    while let Some(step) = open.pop() {
        budget.check()?;
        match simulation.deliver(&step) {
            Err(Impossible::OutOfOrder { earlier, from, .. }) => {
                let dead = ScheduledStep::of(step.node, [Delivered { fact: earlier, from: Some(from), copies: 1 }]);
                open.extend([step, dead]);
            }
            Ok(_) => stem.push(step),
            // The replay reports this.
            Err(_) => {
                stem.push(step);
                break;
            }
        }
    }
    Ok(Schedule { stem, cycle: Vec::new() })
}

fn bound_of(stop: Stop) -> Bound {
    let Stop::Bound(bound) = stop else { panic!("internal error: a step of the tables fails when it is taken again") };
    bound
}
