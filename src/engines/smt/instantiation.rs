//! Quantifier instantiation: refutes axioms by finding instances of them that contradict each
//! other.
//!
//! The strategy is our own. It is closest to E-matching (de Moura and Bjørner, *Efficient
//! E-Matching for SMT Solvers*, CADE 2007, <https://doi.org/10.1007/978-3-540-73595-3_13>), but
//! matches triggers against a model, outside the solver. An *instance* of an axiom has ground terms
//! in place of its variables, and the solver sees nothing else. Whenever it finds a model of the
//! instances so far, a [`round`] reads this model as a part of a run, and adds the instances that
//! the run needs or violates.
//!
//! # Example
//!
//! ```text
//! ping(#b, 1)@async :- start();
//! bad() :- ping(2);
//! ```
//!
//! To prove `never bad`, we assert that `bad()` holds at some node, and
//! [ask](super::terms::SmtOperator::Ask) for its causes. The solver finds a model in which b has
//! `bad()` for no reason. This triggers the axiom that each fact has a cause, whose instance says
//! that b has received `ping(2)`. That in turn triggers the axiom that each message was sent: some
//! node a has applied the first rule, and therefore 1 = 2. These instances have no model.
//!
//! Following causes can go on forever, so each instance has a *cost*. It is 0 for the goal, and
//! grows with each cause that is asked for and with each [`Axiom::cost`] on the way from there.
//! Cheaper instances are tried first.
//!
//! # Soundness
//!
//! Each instance follows from its Skolemized axiom, and Skolemization preserves satisfiability. So
//! if the instances have no model, the axioms have none. Everything else in this module only
//! selects instances, and cannot make a proof wrong. Work is counted and not timed, so the same
//! axioms always give the same instances.

pub mod arena;
mod compile;
mod refutation;
mod round;
mod small;
mod table;
mod warm_start;

pub use refutation::{Refutation, axiom_definitions};
pub use round::{ModelFact, PartialModel};
pub use small::{SmallModel, small_model};
pub use warm_start::WarmStart;

use crate::answer::Satisfiability;
use crate::ground::GroundSolver;
use crate::terms::Axiom;
use arena::TermRef;
use itertools::Itertools as _;
use round::InstantiationRound;
use semantics::budget::Budget;
use table::{InstanceIndex, InstanceTable};

/// A query works in turns on a *portfolio* of subsets of its axioms. Each entry starts this far
/// ahead of the next, in [`Contender::virtual_time`].
const HEAD_START: u64 = 8_000;

/// The limits of one query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QueryLimits {
    /// The maximum work. About two million units take a second.
    pub work: u64,
    /// The maximum [cost](self) of an instance, if there is a limit.
    pub max_cost: Option<u32>,
}

impl QueryLimits {
    /// Whether instances of any cost are allowed. Such a query is about a few steps only, and its
    /// last model should be a real counterexample, so rounds take fewer shortcuts.
    fn wants_exact_model(self) -> bool {
        self.max_cost.is_none()
    }
}

/// A subset of the axioms of a query.
pub struct PortfolioEntry {
    /// The axioms to refute.
    pub axioms: Vec<Axiom>,
    /// Its share of the work, relative to the other entries.
    pub share: u64,
    /// How much each round adds.
    pub stride: Stride,
}

/// How far a round goes before the solver gets its instances. Longer strides save rounds, but can
/// swamp the solver.
#[derive(Debug, Clone, Copy)]
pub struct Stride {
    /// After selecting its first instance, a round still tries those that cost this much more.
    pub window: u32,
    /// The cost up to which the causes in a new instance are selected along with it.
    pub lookahead: u32,
    /// A long chain of invariants would take hundreds of short rounds. So in a query about a few
    /// steps, round n goes on until it has selected n instances, up to this number.
    pub batch: usize,
    /// No instance is selected beyond this cost. A model that needs only such instances ends the
    /// query, and is [truncated](PartialModel::is_truncated).
    pub horizon: u32,
    /// Whether an existential quantifier gets no new witness if the model has one already. Far more
    /// queries then end, but a refutation may take more rounds. To make up for that, an instance
    /// that contradicts the model's facts is selected at once.
    pub reuses_witnesses: bool,
}

impl Stride {
    /// Tries little more than the cheapest instances.
    pub const SHORT: Stride =
        Stride { window: 2, lookahead: 2, batch: 32, horizon: u32::MAX, reuses_witnesses: false };
    /// Selects only what the current model needs. Each idle instance slows down all later rounds.
    pub const FRUGAL: Stride =
        Stride { window: 8, lookahead: 0, batch: 8, reuses_witnesses: true, ..Self::SHORT };
    /// Tries all instances, so that an endless supply of cheap ones cannot starve the others.
    pub const BREADTH_FIRST: Stride = Stride { window: u32::MAX, ..Self::SHORT };
}

impl PortfolioEntry {
    /// Returns the entry for a portfolio that has no others.
    pub fn only(axioms: Vec<Axiom>) -> Self {
        PortfolioEntry { axioms, share: 1, stride: Stride::SHORT }
    }
}

/// The result of [`refute`].
#[derive(Debug)]
pub enum QueryResult {
    /// The axioms have no model.
    Unsatisfiable(Refutation),
    /// This model triggers no further instance up to the maximum cost.
    Saturated(PartialModel),
    /// A limit was reached. This is the last model, if there was one.
    Exhausted(Option<PartialModel>),
}

/// Tries to refute some axioms, and returns the result together with the work that it took.
///
/// A subset of the axioms is often quicker to refute, so `portfolio` has several subsets, of which
/// the last must contain all axioms. They take turns. With a `warm_start`, the first of them begins
/// with its instances, and leaves its own there.
pub fn refute(
    portfolio: Vec<PortfolioEntry>,
    mut warm_start: Option<&mut WarmStart>,
    limits: QueryLimits,
    budget: &Budget,
) -> (QueryResult, u64) {
    let mut contenders = Vec::new();
    for (rank, entry) in (0..).zip(portfolio) {
        contenders.push(Contender { entry, rank, attempt: None });
    }

    let mut work = 0;
    let mut best_model = None;
    // The index of the contender that has refuted its axioms, or else a model of all of them.
    let mut end = None;
    while end.is_none() && work < limits.work && budget.check().is_ok() {
        let Some(index) = contenders.iter().position_min_by_key(|it| it.virtual_time()) else {
            break;
        };
        let all_axioms = contenders[contenders.len() - 1].entry.axioms.len();
        let contender = &mut contenders[index];
        let has_all_axioms = contender.entry.axioms.len() == all_axioms;

        let work_before = contender.work();
        let limits = QueryLimits { work: limits.work - work, ..limits };
        let result = contender.take_turn(warm_start.as_deref(), limits, budget);
        work += contender.work() - work_before;

        match result {
            RoundResult::Unsatisfiable => end = Some(Ok(index)),
            RoundResult::Saturated(model) if has_all_axioms => end = Some(Err(model)),
            // This subset is too weak, so it leaves the portfolio.
            RoundResult::Saturated(_) => drop(contenders.remove(index)),
            RoundResult::Unfinished(model) => {
                if has_all_axioms || best_model.is_none() {
                    best_model = Some(model);
                }
            }
            RoundResult::SolverGaveUp => break,
        }
    }

    if let Some(warm_start) = &mut warm_start
        && let Some(Contender { rank: 0, attempt: Some(first), .. }) = contenders.first()
    {
        **warm_start = WarmStart::new(&first.table);
    }
    let result = match end {
        Some(Ok(winner)) => QueryResult::Unsatisfiable(contenders.remove(winner).into_refutation()),
        Some(Err(model)) => QueryResult::Saturated(model),
        None => QueryResult::Exhausted(best_model),
    };
    (result, work)
}

/// A [`PortfolioEntry`] with its progress.
struct Contender {
    entry: PortfolioEntry,
    /// Its position in the portfolio.
    rank: u64,
    /// `None` until its first turn, because compiling the axioms takes work.
    attempt: Option<Attempt>,
}

impl Contender {
    fn work(&self) -> u64 {
        self.attempt.as_ref().map_or(0, Attempt::work)
    }

    /// As in weighted fair queueing, the contender with the least virtual time has the next turn.
    fn virtual_time(&self) -> u64 {
        self.rank * HEAD_START + self.work() / self.entry.share
    }

    fn take_turn(
        &mut self,
        warm_start: Option<&WarmStart>,
        limits: QueryLimits,
        budget: &Budget,
    ) -> RoundResult {
        let attempt = self.attempt.get_or_insert_with(|| {
            let mut attempt = Attempt::new(&self.entry.axioms);
            if let (0, Some(warm_start)) = (self.rank, warm_start) {
                warm_start.select_in(&mut attempt.table);
            }
            attempt
        });
        attempt.run_round(limits, self.entry.stride, budget)
    }

    fn into_refutation(self) -> Refutation {
        let attempt = self.attempt.expect("internal error: a refutation without a turn");
        Refutation::new(self.entry.axioms, attempt.table)
    }
}

enum RoundResult {
    Unsatisfiable,
    /// The model needs no further instance.
    Saturated(PartialModel),
    /// The round has found new instances, or has run out of work while reading the model.
    Unfinished(PartialModel),
    SolverGaveUp,
}

/// The search for a refutation of one list of axioms.
struct Attempt {
    table: InstanceTable,
    solver: GroundSolver,
    /// The instances that need no trigger, such as the goal. Each round starts from them.
    roots: Vec<InstanceIndex>,
    /// How many of [`InstanceTable::selected`] the solver has received.
    asserted_count: usize,
    round_count: u32,
}

impl Attempt {
    fn new(axioms: &[Axiom]) -> Self {
        let mut table = InstanceTable::new(axioms);
        let mut roots = Vec::new();
        for axiom in 0..axioms.len() {
            if table.axioms[axiom].needs_no_trigger() {
                // Such an axiom has no variables, so its only instance needs no terms.
                let root = table.instantiate(axiom, &[]);
                table.select(root);
                roots.push(root);
            }
        }
        Attempt { table, solver: GroundSolver::new(), roots, asserted_count: 0, round_count: 0 }
    }

    fn work(&self) -> u64 {
        self.table.work + self.solver.work()
    }

    /// Gives the solver the newly selected instances, and selects further ones from its model.
    fn run_round(&mut self, limits: QueryLimits, stride: Stride, budget: &Budget) -> RoundResult {
        self.assert_selected();
        match self.solver.check(limits.work, budget) {
            Satisfiability::Unsat => RoundResult::Unsatisfiable,
            Satisfiability::Unknown => RoundResult::SolverGaveUp,
            Satisfiability::Sat => self.read_model(limits, stride),
        }
    }

    /// Gives the solver the newly selected instances, and returns their formulas.
    fn assert_selected(&mut self) -> Vec<TermRef> {
        let Attempt { table, solver, .. } = self;
        let selected = table.selected[self.asserted_count..].iter();
        let formulas = Vec::from_iter(selected.map(|&instance| table.instances[instance].formula));
        for &formula in &formulas {
            solver.assert(&table.arena, formula);
        }
        self.asserted_count = table.selected.len();
        formulas
    }

    /// Selects the instances that the solver's latest model needs or violates.
    fn read_model(&mut self, limits: QueryLimits, stride: Stride) -> RoundResult {
        self.round_count += 1;
        let Attempt { table, solver, .. } = self;
        let cumulative_limits = QueryLimits { work: table.work + limits.work, ..limits };
        let mut round =
            InstantiationRound::new(table, solver, self.round_count, cumulative_limits, stride);
        round.run(&self.roots);
        if round.is_saturated() {
            RoundResult::Saturated(round.into_model())
        } else {
            RoundResult::Unfinished(round.into_model())
        }
    }
}
