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
//! If neither decides a fact, K grows, up to [`MOST_COPIES`], or further if a node is `serial`. If a limit then cuts the
//! search, its exactly counted part still counts.

mod bounded;
mod extend;
pub mod figures;
mod joint;
mod judge;
mod losses;
mod orbits;
mod part;
pub mod recheck;
mod recount;
mod relaxation;
pub mod sampling;
pub mod searcher;
mod slices;
pub mod verify;
#[cfg(feature = "timely")]
pub mod workers;

use crate::instance::figures::Figures;
use crate::instance::judge::Judge;
use crate::instance::losses::explore_losses;
use crate::instance::part::Part;
use crate::instance::searcher::{Alone, Searcher, Task};
use crate::instance::slices::explore_slices;
use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::Schedule;
use engine::eval::ground::Ground;
use engine::reduce::slices::Slices;
use engine::reduce::{Mutation, Reductions};
use engine::system::asynchronous::Counting;
use search::explore::{Progress, Stopped, explore};
use search::system::{Stop, System};
use semantics::budget::{Bound, Budget};
use semantics::checkpoint::Checkpoints;
use std::collections::BTreeSet;
use std::time::Instant;

/// The greatest cap on copies of a pumped message. If it is reached, facts may remain undecided.
pub const MOST_COPIES: u32 = 4;

/// The greatest cap if a node is `serial` and the last search had at most [`FEW_STATES`] states. While such a node
/// receives other messages one by one, the copies of a pumped message pile up. All of them stay in flight in the loop.
const MOST_SERIAL_COPIES: u32 = 16;
const FEW_STATES: usize = 10_000;

fn most_copies(program: &Program, last: &Figures) -> u32 {
    let is_serial = program.node_ids().any(|node| program.is_serial(node));
    if is_serial && last.states <= FEW_STATES { MOST_SERIAL_COPIES } else { MOST_COPIES }
}

/// What to compute of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Options {
    /// The maximum number of ultimate models to list (`--max-models`).
    pub max_models: usize,
    /// Which reductions to use (`--reduce`, `--no-reduction`).
    pub reductions: Reductions,
    /// Whether to search for all ultimate models, whatever it takes (`explore`). Otherwise, a search of several slices
    /// together is given up when it gets much larger than their separate searches. Such a search only finds the models
    /// that the slices have together.
    pub every_model: bool,
    /// Whether to test the choices that reductions leave out ([`recheck`], `--verify-reduction`).
    pub recheck: bool,
}

impl Default for Options {
    fn default() -> Self {
        Options { max_models: 1000, reductions: Reductions::ALL, every_model: false, recheck: false }
    }
}

/// Two runs with different outcomes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Divergence {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// A fair run in which the fact becomes permanently true.
    pub holds: Schedule,
    /// A fair run in which it does not.
    pub lacks: Schedule,
}

/// The answer for one property.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Invariant {
    /// The property holds in every run.
    Kept,
    /// This run violates the property. For `never`, it is a shortest run to a violation, unless only the reduced system
    /// could be searched.
    Violated(Schedule),
    /// Not known. A limit was reached, or only a run with approximated message counts violates the property.
    Unknown,
}

/// Why a search is not complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cut {
    /// A limit was reached.
    Bound(Bound),
    /// A rule fails with a runtime error at the end of this run.
    RuntimeError {
        /// The rule and the error.
        error: Stop,
        /// The run. Its last step is the one that fails.
        schedule: Schedule,
    },
}

/// Everything found about an instance.
#[derive(Debug, Clone)]
pub struct Findings {
    /// The facts that become permanently true in every fair run, sorted. `None` if the search was cut.
    pub certain: Option<Vec<LocatedFact>>,
    /// The facts that become permanently true in some fair runs but not in others, sorted. Runs with exact message
    /// counts show this for each of them. If the search was cut, there may be more.
    pub contested: Vec<LocatedFact>,
    /// The facts that differ between runs only because a race decides a `choice` relation, sorted.
    pub chosen: Vec<LocatedFact>,
    /// The facts that only runs with approximated message counts show to be contested, sorted.
    pub undecided: Vec<LocatedFact>,
    /// The first distinct ultimate models found, sorted.
    pub models: Vec<BTreeSet<LocatedFact>>,
    /// The number of distinct ultimate models found.
    pub models_found: usize,
    /// Whether `models` contains all ultimate models of the instance.
    pub models_complete: bool,
    /// Two runs with different outcomes, if there is a contested fact.
    pub divergence: Option<Divergence>,
    /// A run with the requested ultimate model ([`run_with_model`]).
    pub run: Option<Schedule>,
    /// The answer for each property, in the order in which the program declares them.
    pub invariants: Vec<Invariant>,
    /// Why the search is not complete. `None` if it is.
    pub cut: Option<Cut>,
    /// The search statistics.
    pub figures: Figures,
}

impl Findings {
    /// Creates findings that contain nothing but search statistics.
    pub fn none(figures: Figures) -> Self {
        Findings {
            certain: None,
            contested: Vec::new(),
            chosen: Vec::new(),
            undecided: Vec::new(),
            models: Vec::new(),
            models_found: 0,
            models_complete: false,
            divergence: None,
            run: None,
            invariants: Vec::new(),
            cut: None,
            figures,
        }
    }

    /// Adds the findings of a search with a greater cap that a limit has cut. Its exactly counted part consists of real
    /// runs. So what is contested or violated there is contested or violated in the program. All other findings stay
    /// valid, because they come from a complete search.
    fn admit(&mut self, cut: Findings, options: Options) {
        self.contested.extend(cut.contested);
        self.contested.sort();
        self.contested.dedup();
        self.undecided.retain(|fact| self.contested.binary_search(fact).is_err());
        self.divergence = self.divergence.take().or(cut.divergence);
        self.run = self.run.take().or(cut.run);
        for (mine, found) in self.invariants.iter_mut().zip(cut.invariants) {
            if *mine == Invariant::Unknown && matches!(found, Invariant::Violated(_)) {
                *mine = found;
            }
        }
        let models: BTreeSet<BTreeSet<LocatedFact>> = self.models.drain(..).chain(cut.models).collect();
        self.models_found = self.models_found.max(cut.models_found).max(models.len());
        self.models = models.into_iter().take(options.max_models).collect();
    }
}

/// Searches the runs of `program`, separately for each slice if there are slices.
pub fn explore_instance(
    program: &Program,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Findings {
    explore_instance_with(program, budget, options, &mut Alone, watch)
}

/// Like [`explore_instance`], but `searcher` makes the searches.
pub fn explore_instance_with(
    program: &Program,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Findings {
    let ground = Ground::new(program, budget);
    if ground.is_none()
        && options.reductions != Reductions::NONE
        && let Some(bounded) = bounded::bounded(program, budget)
        && Ground::new(&bounded, budget).is_some()
        && let Some(findings) =
            bounded::accept(program, explore_instance_with(&bounded, budget, options, searcher, watch))
    {
        return findings;
    }
    let alone = Options { reductions: Reductions { slices: false, ..options.reductions }, ..options };
    // A run of a slice becomes a run of the program by delivering all other messages immediately (see `extend`).
    // Restrictions may forbid that. A slice does not know the facts with which a node restarts. And the limits on
    // faults apply to all slices together.
    if options.reductions.slices
        && !program.is_restricted()
        && !program.faults.allow_any()
        && let Some(ground) = &ground
        && let Some(slices) = Slices::new(program, ground, options.reductions)
        && let Some(findings) = explore_slices(program, ground, &slices, budget, alone, searcher, watch)
    {
        return findings;
    }
    if let Some(ground) = &ground
        && let Some(findings) = explore_losses(program, ground, budget, options, searcher, watch)
    {
        return findings;
    }
    explore_part(&Part::whole(program, ground), budget, alone, searcher, watch)
}

/// Returns a fair run of `program` with exactly this ultimate model. The search uses neither slices nor symmetry. The run
/// has not been replayed yet.
///
/// # Errors
/// If there is no such run, returns the limit that the search reached, if it reached one.
pub fn run_with_model(
    program: &Program,
    model: &BTreeSet<LocatedFact>,
    budget: &Budget,
    options: Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Schedule, Option<Bound>> {
    let mut part = Part::whole(program, Ground::new(program, budget));
    part.wants_divergence = false;
    part.wants_run = Some(model.clone());
    let options =
        Options { reductions: Reductions { slices: false, symmetry: false, ..options.reductions }, ..options };
    // An earlier search may be complete, and the last one may have ended at this time.
    let end = budget.search_share().deadline;
    let findings = explore_part(&part, budget, options, &mut Alone, watch);
    findings.run.ok_or_else(|| match findings.cut {
        Some(Cut::Bound(bound)) => Some(bound),
        _ => end.filter(|&end| Instant::now() >= end).map(|_| Bound::Time),
    })
}

/// Searches the runs of a part of an instance. The findings contain facts and runs of the whole program.
pub(super) fn explore_part(
    part: &Part<'_>,
    budget: &Budget,
    options: Options,
    searcher: &mut dyn Searcher,
    watch: &mut dyn FnMut(Progress),
) -> Findings {
    let mut counting = Counting { cap: 1, ..Counting::default() };
    let mut figures = Figures::default();
    let mut best: Option<Findings> = None;
    let mut grows = false;
    let mut symmetry = options.reductions.symmetry;
    loop {
        // With persistent sets, a node that resends messages may take many steps before their addressee takes one. The
        // search would then miss loops with exact message counts.
        let persistent = options.reductions.persistent && !grows && counting.pumped.is_empty();
        let reductions = Reductions { persistent, symmetry, ..options.reductions };
        let mut system = part.system(budget, &counting, reductions);
        let share = budget.search_share();
        let task = Task {
            program: part.program(),
            ground: part.ground(),
            counting: &counting,
            options: Options { reductions, ..options },
        };
        let found = searcher.explore(&mut system, task, &share, watch);
        system.settle();
        figures.searches += 1;
        let statistics = found.statistics;
        figures.local_steps += statistics.taken as u64;
        let is_pumped = matches!(found.stopped, Some(Stopped::Pumped(_)));
        let keeps_loops = options.reductions.mutation == Some(Mutation::Folded);
        if system.symmetric().is_some()
            && (is_pumped || (!keeps_loops && (statistics.folded || found.graph.cycles().any())))
        {
            // A loop may lead to a renaming of its first state, and not to the state itself. So the search starts over
            // without symmetry.
            symmetry = false;
            continue;
        }
        if let Some(Stopped::Pumped(messages)) = &found.stopped {
            counting.pumped.extend(messages.iter().map(|&message| system.sent_message(message)));
            continue;
        }
        let counted_out = |stopped: &Stopped| {
            matches!(stopped, Stopped::At { stop: Stop::Bound(Bound::States | Bound::Transitions), .. })
        };
        if (persistent || system.symmetric().is_some())
            && statistics.grew
            && !budget.is_enough()
            && found.stopped.as_ref().is_some_and(counted_out)
        {
            // Without persistent sets and symmetry, the search may find the loop that adds copies sooner. A renamed
            // state may not cover the states before it.
            grows = true;
            symmetry = false;
            continue;
        }
        if found.stopped.is_some()
            && let Some(best) = &mut best
        {
            // The answer does not mention that this search was cut, but its checkpoint must be saved.
            budget.checkpoints.iter().for_each(Checkpoints::note_cut);
            best.figures.searches = figures.searches;
            let figures = best.figures;
            best.admit(Judge { part, budget, options, system, found, figures }.findings(), options);
            break;
        }
        figures.states = statistics.states;
        figures.frontier = statistics.states - statistics.expanded();
        figures.transitions = statistics.transitions();
        // For each state but the first, there is one transition that led to a new state.
        figures.duplicates = (figures.transitions + 1).saturating_sub(figures.states);
        figures.eager_messages = system.eager_messages();
        (figures.in_part, figures.again, figures.mapped) = (statistics.partial, statistics.again, statistics.mapped);
        figures.cap = if counting.pumped.is_empty() { 0 } else { counting.cap };
        let budget_to_judge = budget.after_interrupt();
        let mut judge = Judge { part, budget: &budget_to_judge, options, system, found, figures };
        let mut findings = judge.findings();
        if options.recheck {
            findings.figures.rechecked.get_or_insert_default().add(judge.recheck());
        }
        figures = findings.figures;
        let open = !findings.undecided.is_empty()
            || (findings.cut == Some(Cut::Bound(Bound::Copies)) && findings.contested.is_empty())
            || (findings.invariants.contains(&Invariant::Unknown) && findings.cut.is_none());
        let best = best.insert(findings);
        if !open
            || counting.cap >= most_copies(part.program(), &figures)
            || (counting.cap == 1 && relaxation::settle(part.program(), budget, options, watch, best))
        {
            break;
        }
        counting.cap += if counting.cap < MOST_COPIES { 1 } else { counting.cap };
    }
    let mut best = best.expect("internal error: a search that was never judged");
    if options.reductions != Reductions::NONE {
        shorten_violations(part, budget, options, &mut best);
    }
    best
}

/// The maximum size of the search for shorter violations, as a multiple of the size of the reduced system.
const WHOLE_TO_REDUCED: usize = 8;

/// Replaces violating runs by shorter ones. A reduction may leave out the shortest run to a violation. So this searches
/// the whole system, up to a limit that depends on the size of the reduced system.
fn shorten_violations(part: &Part<'_>, budget: &Budget, options: Options, findings: &mut Findings) {
    let violated = |invariant: &Invariant| matches!(invariant, Invariant::Violated(_));
    if !findings.invariants.iter().any(violated) {
        return;
    }
    let states = (WHOLE_TO_REDUCED * findings.figures.states).max(1 << 12);
    let short = Budget {
        max_states: states.min(budget.max_states),
        max_transitions: (WHOLE_TO_REDUCED * states).min(budget.max_transitions),
        ..budget.clone()
    };
    let counting = Counting { cap: 1, ..Counting::default() };
    let mut system = part.system(&short, &counting, Reductions::NONE);
    let found = explore(&mut system, &short, &mut |_| ());
    let figures = findings.figures;
    let mut judge = Judge { part, budget, options, system, found, figures };
    let exact = judge.exact_part();
    // Properties with `finally` stay as they are, because this search does not look for fair runs.
    for (known, shorter) in findings.invariants.iter_mut().zip(judge.invariants(exact.as_ref(), false)) {
        if violated(known) && violated(&shorter) {
            *known = shorter;
        }
    }
}
