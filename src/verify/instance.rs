//! Searches the runs of one instance: a network with one set of facts.
//!
//! A search counts the copies of messages in flight exactly, until it finds a loop that adds copies of a message. From
//! then on, only such a *pumped* message is counted up to a cap K ([`engine::network`]). The graph of this search is
//! read in two ways:
//!
//! - The whole graph contains all runs, and perhaps more. So what is certain there is certain.
//! - The part without ω contains only real runs, but none with more than K copies in flight. So what is contested there
//!   is contested.
//!
//! If neither decides a fact, K grows, up to [`MAX_COPIES`], or further if a node is `serial`. If a limit then cuts the
//! search, its exactly counted part still counts. Smaller searches are attempted beside it ([`coarse`]).

pub mod coarse;
pub mod figures;
mod judge;
mod orbits;
mod recount;
pub mod searcher;
pub(crate) mod target;

use crate::attempts::with_attempts;
use crate::instance::coarse::Coarse;
use crate::instance::figures::SearchStatistics;
use crate::instance::judge::Judge;
use crate::instance::searcher::{Alone, Searcher, Task};
use crate::instance::target::Target;
use crate::knowledge::{Ending, Knowledge, Model, StopReason};
use crate::simplify::{OF_RUNS, Solver, relaxation};
use dedalus::program::{Feature, Program, RelationId};
use dedalus::schedule::Schedule;
use engine::eval::ground::Ground;
use engine::reduce::Reductions;
use engine::system::asynchronous::{Asynchronous, Counting};
use search::explore::{Exploration, Progress, Stopped, explore_until};
use search::system::{Stop, Stored as _};
use semantics::budget::{Bound, Budget};
use std::cell::RefCell;
use std::collections::BTreeSet;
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
    /// Whether to search for all ultimate models, whatever it takes (`explore`). Otherwise, two different ones are enough.
    pub every_model: bool,
    /// The number of transitions that a search seems to have at its start. With it, tests get the attempts that only large
    /// searches have beside them.
    pub head_start: usize,
}

impl Options {
    /// The options of a command line without options.
    pub const DEFAULT: Options =
        Options { max_models: 1000, reductions: Reductions::ALL, every_model: false, head_start: 0 };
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

/// Returns a fair run of `program` with exactly this ultimate model. The search does not use symmetry. The run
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
    let ground = Ground::new(program, solver.budget);
    let target = Target { program, ground, wants_run: Some(model), wants_ending: ending };
    let options = Options { reductions: Reductions { symmetry: false, ..solver.options.reductions }, ..solver.options };
    // An earlier search may be complete, and the last one may have ended at this time.
    let end = solver.budget.search_share().deadline;
    let found = explore_target(&target, &mut Solver { options, searcher: &mut Alone::default(), ..solver.reborrow() });
    found
        .run
        .ok_or_else(|| found.cut.or(end.filter(|&end| Instant::now() >= end).map(|_| StopReason::Bound(Bound::Time))))
}

/// Searches the runs of an instance, with a coarse search beside it if that may help.
pub(crate) fn explore_target(target: &Target<'_>, solver: &mut Solver<'_>) -> Knowledge {
    let program = target.program;
    let is_about_fair_runs = program.has(Feature::Outcome) || program.has(Feature::Finally);
    let is_wanted = is_about_fair_runs && target.wants_run.is_none() && solver.options.reductions != Reductions::NONE;
    if !is_wanted || !program.is_within(coarse::supports) {
        return count_copies(target, solver, &mut |_| ());
    }
    let (pumped, mut coarse) = (RefCell::new(BTreeSet::new()), Coarse::new(target, solver.options.reductions));
    with_attempts(
        solver,
        coarse.pace(),
        |solver, work| coarse.attempt(&pumped.borrow(), solver, work),
        |solver| count_copies(target, solver, &mut |relation| _ = pumped.borrow_mut().insert(relation)),
    )
}

/// Searches with growing caps. `on_pumped` gets the relation of each pumped message.
fn count_copies(target: &Target<'_>, solver: &mut Solver<'_>, on_pumped: &mut dyn FnMut(RelationId)) -> Knowledge {
    let (budget, options) = (solver.budget, solver.options);
    let mut searches = Searches::new(target, options.reductions);
    let mut best: Option<Knowledge> = None;
    loop {
        let (system, found) = searches.next(solver, best.as_ref().is_some_and(Knowledge::has_violation), on_pumped);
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
        let figures = searches.figures.with_search(&system, &found, cap);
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
    if options.reductions != Reductions::NONE && best.has_violation() {
        shorten_violations(target, budget, options, &mut best);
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

/// The searches of one program. Each of them learns from those before it how to count messages, and which reductions fail.
struct Searches<'p> {
    target: &'p Target<'p>,
    counting: Counting,
    reductions: Reductions,
    figures: SearchStatistics,
}

impl<'p> Searches<'p> {
    fn new(target: &'p Target<'p>, reductions: Reductions) -> Self {
        let counting = Counting { cap: 1, ..Counting::default() };
        Searches { target, counting, reductions, figures: SearchStatistics::default() }
    }

    /// Searches with the current cap, and starts over as long as a search cannot be judged. `violates_invariant` says that an earlier
    /// search has found a violation.
    fn next(
        &mut self,
        solver: &mut Solver<'_>,
        violates_invariant: bool,
        on_pumped: &mut dyn FnMut(RelationId),
    ) -> (Asynchronous<'p>, Exploration) {
        loop {
            let (target, counting, reductions) = (self.target, &self.counting, self.reductions);
            let mut system = target.system(solver.budget, counting, reductions);
            let options = Options { reductions, ..solver.options };
            let task = Task { program: target.program, ground: target.ground.as_ref(), counting, options };
            let mut supervisor = |now: Progress| {
                (solver.supervisor)(Progress {
                    violates_invariant: violates_invariant || now.violates_invariant,
                    ..now
                })
            };
            let found = solver.searcher.explore(&mut system, task, &solver.budget.search_share(), &mut supervisor);
            system.release_caches();
            self.figures.searches += 1;
            self.figures.local_steps += found.statistics.taken as u64;
            if !self.starts_over(&mut system, &found) {
                return (system, found);
            }
            self.counting.pumped.iter().for_each(|(_, message)| on_pumped(message.fact.relation));
        }
    }

    /// Returns whether a search must be repeated, and changes how.
    fn starts_over(&mut self, system: &mut Asynchronous<'_>, found: &Exploration) -> bool {
        let (statistics, is_symmetric) = (found.statistics, system.symmetric().is_some());
        match &found.stopped {
            // With persistent sets, a node that resends messages may take many steps before their addressee takes one.
            // The search would then miss loops with exact message counts.
            Some(Stopped::Pumped(messages)) => {
                let sent = orbits::messages(system.symmetric(), messages.iter().map(|&key| system.sent_message(key)));
                self.counting
                    .recurring
                    .extend(sent.iter().map(|(_, message)| Some(message.fact.relation)).chain([None]));
                self.counting.pumped.extend(sent);
                self.reductions.persistent = false;
            }
            // Without persistent sets and symmetry, the search may find the loop that adds copies sooner. A renamed state
            // may not cover the states before it.
            Some(Stopped::At { stop: Stop::Bound(Bound::States | Bound::Transitions), .. })
                if statistics.grew && (self.reductions.persistent || is_symmetric) =>
            {
                (self.reductions.persistent, self.reductions.symmetry) = (false, false);
            }
            None | Some(Stopped::At { stop: Stop::Bound(Bound::States | Bound::Transitions), .. }) if is_symmetric => {
                match orbits::recurring(system, &found.graph) {
                    Ok(None) => return false,
                    Ok(Some(relations)) => self.counting.recurring.extend(relations),
                    Err(_) => self.reductions.symmetry = false,
                }
            }
            _ => return false,
        }
        true
    }
}

/// The maximum size of the search for shorter violations, as a multiple of the size of the reduced system.
const WHOLE_TO_REDUCED: usize = 8;

/// The search for shorter violations may always have this many states.
const SHORTENING_STATES: usize = 1 << 12;

/// Replaces violating runs by shorter ones. A reduction may leave out the shortest run to a violation. So this searches
/// the whole system, up to a limit that depends on the size of the reduced system if that is complete.
pub(crate) fn shorten_violations(target: &Target<'_>, budget: &Budget, options: Options, known: &mut Knowledge) {
    let reduced = if known.cut.is_none() { known.figures.states } else { 0 };
    let states = (WHOLE_TO_REDUCED * reduced).max(SHORTENING_STATES);
    let short = Budget {
        max_states: states.min(budget.max_states),
        max_transitions: (WHOLE_TO_REDUCED * states).min(budget.max_transitions),
        ..budget.half()
    };
    let counting = Counting { cap: 1, ..Counting::default() };
    let mut system = target.system(&short, &counting, Reductions::NONE);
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
