//! Searches the runs of one instance: a network with one set of facts.
//!
//! The search on tables goes first ([`fair`]). It has more runs than the program, so if it can neither show a goal nor replay a
//! counterexample, the reference search decides.
//!
//! That search counts the copies of messages in flight exactly, until it finds a loop that adds copies of a message. From
//! then on, only such a *pumped* message is counted up to a cap K ([`engine::network`]). The graph of this search is
//! read in two ways:
//!
//! - The whole graph contains all runs, and perhaps more. So what is certain there is certain.
//! - The part without ω contains only real runs, but none with more than K copies in flight. So what is contested there
//!   is contested.
//!
//! If neither decides a fact, K grows, up to [`MAX_COPIES`], or further if a node is `serial`. If a limit then cuts the
//! search, its exactly counted part still counts.

pub(crate) mod fair;
pub mod figures;
mod judge;
pub mod searcher;
pub(crate) mod target;

use crate::attempts::{Attempt, Pace, with_attempts};
use crate::instance::figures::SearchStatistics;
use crate::instance::judge::Judge;
use crate::instance::searcher::{Alone, Searcher};
use crate::instance::target::Target;
use crate::knowledge::{Ending, Knowledge, Model, StopReason};
use crate::simplify::{OF_RUNS, Solver, relaxation};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
pub use engine::fair::Detail;
use engine::reduce::Reductions;
use engine::system::asynchronous::{Asynchronous, Counting};
use search::explore::{Exploration, Progress, Stopped, explore_until};
use search::system::Stored as _;
use semantics::budget::{Bound, Budget};
use std::ops::ControlFlow;
use std::time::Instant;

/// The greatest cap on copies of a pumped message. If it is reached, facts may remain undecided.
pub const MAX_COPIES: u32 = 4;

/// The greatest cap if a node is `serial` and the last search had at most [`FEW_STATES`] states. While such a node
/// receives other messages one by one, the copies of a pumped message pile up. All of them stay in flight in the loop.
const MAX_SERIAL_COPIES: u32 = 16;
const FEW_STATES: usize = 10_000;

fn max_copies(program: &Program, last: &SearchStatistics) -> u32 {
    let is_serial = program.node_ids().any(|node| program.is_serial(node));
    if is_serial && last.states <= FEW_STATES { MAX_SERIAL_COPIES } else { MAX_COPIES }
}

/// What to compute of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Options {
    /// The maximum number of ultimate models to list (`--max-models`).
    pub max_models: usize,
    /// Which reductions to use (`--reduce`, `--no-reduction`).
    pub reductions: Reductions,
    /// How much to find out about outcomes. For a verdict, two different ones are enough.
    pub detail: Detail,
    /// The number of transitions that a search seems to have at its start. With it, tests get the attempts that only large
    /// searches have beside them.
    pub head_start: usize,
    /// Whether searches on tables start as if they were large ([`engine::fair::Options::is_large`]), for tests.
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

/// Searches all runs of `program` for its ultimate models and its violations. This is for questions that need the models
/// themselves: it ignores `choice`, and replays no run. Verdicts come from [`crate::decide`].
pub fn explore_instance(
    program: &Program,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Knowledge {
    explore_instance_with(program, budget, options, &mut Alone::default(), watch)
}

/// Like [`explore_instance`], but `searcher` makes the searches.
pub fn explore_instance_with(
    program: &Program,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Knowledge {
    Solver { simplifications: OF_RUNS, ..Solver::new(budget, options, searcher, &mut only_watching(watch)) }
        .solve(program)
}

fn only_watching(watch: &mut dyn FnMut(Progress)) -> impl FnMut(Progress) -> ControlFlow<()> {
    move |progress| {
        watch(Progress { violates_invariant: false, ..progress });
        ControlFlow::Continue(())
    }
}

/// Returns a fair run of `program` with exactly this ultimate model. The run
/// has not been replayed yet.
///
/// # Errors
/// If there is no such run, returns the limit that the search reached, if it reached one.
pub fn run_with_model(
    program: &Program,
    model: &Model,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Schedule, Option<Bound>> {
    let (searcher, supervisor) = (&mut Alone::default(), &mut only_watching(watch));
    let found = run_ending_with(program, model, None, &mut Solver::new(budget, options, searcher, supervisor));
    found.map_err(|cut| if let Some(StopReason::Bound(bound)) = cut { Some(bound) } else { None })
}

/// Like [`run_with_model`]. With `ending`, the run also has exactly its crashes and its inputs.
pub(crate) fn run_ending_with(
    program: &Program,
    model: &Model,
    ending: Option<&Ending>,
    solver: &mut Solver<'_>,
) -> Result<Schedule, Option<StopReason>> {
    let target = Target { program, wants_run: Some(model), wants_ending: ending };
    // An earlier search may be complete, and the last one may have ended at this time.
    let end = solver.budget.search_share().deadline;
    let found = explore_target(&target, &mut Solver { searcher: &mut Alone::default(), ..solver.reborrow() });
    found
        .run
        .ok_or_else(|| found.cut.or(end.filter(|&end| Instant::now() >= end).map(|_| StopReason::Bound(Bound::Time))))
}

/// Lasting messages can make a search on tables far larger than the reference search, or even infinite. That is rare, so the share
/// of the reference search is small.
const REFERENCE: Pace = Pace { first: 1 << 17, growth: 4, allowance: |work| work / 32 };

/// Searches the runs of an instance.
pub(crate) fn explore_target(target: &Target<'_>, solver: &mut Solver<'_>) -> Knowledge {
    let attempt = |solver: &mut Solver<'_>| {
        let mut found = count_copies(target, solver);
        let is_refuted = found.has_violation() || found.outcome.fails() && solver.options.detail == Detail::Verdict;
        match found.cut {
            None if found.undecided.is_empty() && !found.has_open_property() => {}
            Some(StopReason::RuntimeError { .. }) => {}
            _ if is_refuted => found.cut = Some(StopReason::Dismissed),
            _ => return Attempt::Unfinished,
        }
        Attempt::Answers(Box::new(found))
    };
    let unsupported = || Knowledge { cut: Some(StopReason::Bound(Bound::Copies)), ..Knowledge::open(target.program) };
    let on_tables = |solver: &mut Solver<'_>| fair::search(target, None, solver).unwrap_or_else(unsupported);
    let mut known = with_attempts(solver, REFERENCE, attempt, on_tables);
    if known.bound() == Some(Bound::Copies) {
        let SearchStatistics { searches, local_steps, .. } = known.figures;
        let earlier =
            Knowledge { cut: None, figures: SearchStatistics { searches, local_steps, ..Default::default() }, ..known };
        known = count_copies(target, solver);
        known.merge(earlier);
        known.limit_models(solver.options.max_models);
    } else if known.has_violation() {
        shorten_violations(target, solver.budget, solver.options, &mut known);
    }
    known
}

/// Runs the reference search with growing caps.
fn count_copies(target: &Target<'_>, solver: &mut Solver<'_>) -> Knowledge {
    let (budget, options) = (solver.budget, solver.options);
    let mut searches = Searches {
        program: target.program,
        counting: Counting { cap: 1, ..Counting::default() },
        figures: SearchStatistics::default(),
    };
    let mut best: Option<Knowledge> = None;
    loop {
        let (system, found) = searches.next(solver, best.as_ref().is_some_and(Knowledge::has_violation));
        if let (Some(stopped), Some(best)) = (&found.stopped, &mut best) {
            // The exactly counted part of a cut search consists of real runs. All that the complete search with a smaller
            // cap has found stays valid, so the answer does not mention the cut.
            if *stopped != Stopped::Dismissed {
                solver.searcher.note_limit();
            }
            let figures = SearchStatistics { searches: searches.figures.searches, ..best.figures };
            let more = Judge { target, budget, options, system, found, figures }.knowledge();
            best.merge(Knowledge { cut: None, ..more });
            best.figures = figures;
            best.limit_models(options.max_models);
            break;
        }
        let cap = if searches.counting.is_exact() { 0 } else { searches.counting.cap };
        let figures = searches.figures.with_search(&found, cap);
        let budget_to_judge = budget.after_interrupt();
        let best = best.insert(Judge { target, budget: &budget_to_judge, options, system, found, figures }.knowledge());
        searches.figures = best.figures;
        let is_undecided =
            !best.undecided.is_empty() || best.bound() == Some(Bound::Copies) && best.contested.is_empty();
        let is_open = is_undecided || best.has_open_property() && best.cut.is_none();
        let cap = &mut searches.counting.cap;
        if !is_open || *cap >= max_copies(target.program, &best.figures) {
            break;
        }
        if *cap == 1 && is_undecided && best.contested.is_empty() && relax(target, solver, best) {
            break;
        }
        *cap += if *cap < MAX_COPIES { 1 } else { *cap };
    }
    let mut best = best.expect("internal error: a search that was never judged");
    if !best.busy.is_empty() && (best.has_open_property() || !best.undecided.is_empty()) {
        best.cut.get_or_insert(StopReason::Bound(Bound::Timely));
    } else {
        best.busy.clear();
    }
    best
}

/// Adds what holds without the restrictions of the program. Returns whether nothing is open any more.
fn relax(target: &Target<'_>, solver: &mut Solver<'_>, known: &mut Knowledge) -> bool {
    let is_complete = matches!(known.cut, None | Some(StopReason::Bound(Bound::Copies)));
    let relaxed = is_complete.then(|| relaxation::solve_afterwards(target.program, solver));
    let Some(found) = relaxed.flatten() else { return false };
    let searches = known.figures.searches + found.figures.searches;
    if found.outcome.holds() {
        // The answer is now about the other search.
        (known.cut, known.figures) = (None, SearchStatistics::default());
    }
    known.merge(found);
    known.figures.searches = searches;
    known.outcome.holds() && !known.has_open_property()
}

/// The reference searches of one program. Each learns from those before it which messages are pumped.
struct Searches<'p> {
    program: &'p Program,
    counting: Counting,
    figures: SearchStatistics,
}

impl<'p> Searches<'p> {
    /// Searches with the current cap, and starts over whenever a further message is pumped. `is_violated` says that an earlier
    /// search has found a violation.
    fn next(&mut self, solver: &mut Solver<'_>, is_violated: bool) -> (Asynchronous<'p>, Exploration) {
        loop {
            let mut system = Asynchronous::new(self.program, solver.budget, &self.counting);
            let mut supervisor = |now: Progress| {
                (solver.supervisor)(Progress { violates_invariant: is_violated || now.violates_invariant, ..now })
            };
            let identity = (self.program, &self.counting);
            let found = solver.searcher.explore(&mut system, &identity, &solver.budget.search_share(), &mut supervisor);
            system.release_caches();
            self.figures.searches += 1;
            self.figures.local_steps += found.statistics.transitions as u64;
            let Some(Stopped::Pumped(messages)) = &found.stopped else { return (system, found) };
            self.counting.pumped.extend(messages.iter().map(|&key| system.sent_message(key)));
        }
    }
}

/// The maximum size of the search for shorter violations, as a multiple of the size of the reduced system.
const WHOLE_TO_REDUCED: usize = 8;

/// The search for shorter violations may always have this many states.
const SHORTENING_STATES: usize = 1 << 12;

/// Replaces violating runs by shorter ones. A reduction may leave out the shortest run to a violation. So this searches
/// the whole system, up to a limit that depends on the size of the reduced system if that is complete.
pub(crate) fn shorten_violations(target: &Target<'_>, budget: &Budget, options: Options, known: &mut Knowledge) {
    let mut goals = target.program.properties.iter().zip(&known.properties);
    if !goals.any(|(property, status)| status.fails() && !property.kind.is_eventual()) {
        return;
    }
    let reduced = if known.cut.is_none() { known.figures.states } else { 0 };
    let states = (WHOLE_TO_REDUCED * reduced).max(SHORTENING_STATES);
    let short = Budget {
        max_states: states.min(budget.max_states),
        max_transitions: (WHOLE_TO_REDUCED * states).min(budget.max_transitions),
        ..budget.half()
    };
    let counting = Counting { cap: 1, ..Counting::default() };
    let mut system = Asynchronous::new(target.program, &short, &counting);
    let is_single = known.properties.iter().filter(|status| !status.holds()).count() == 1;
    let mut supervisor = |now: Progress| {
        if now.violates_invariant && is_single { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let found = explore_until(&mut system, &short, None, &mut supervisor);
    let mut judge = Judge { target, budget, options, system, found, figures: known.figures };
    let exact = judge.exact_part();
    // Properties with `finally` stay as they are, because this search does not look for fair runs.
    for (status, shorter) in known.properties.iter_mut().zip(judge.nevers(exact.as_ref(), false)) {
        if status.fails() && shorter.fails() {
            *status = shorter;
        }
    }
}
