//! Coarse searches for fair runs. They are attempted beside the search that counts all messages.
//!
//! Heartbeats and their replies are sent again and again, and each count of such a message multiplies the states. So do the
//! subsets of old messages that no longer matter.
//!
//! 1. **None or some.** The cap is 0: sending a pumped message gives ω, and a delivery leaves ω or nothing. This system
//!    contains all runs ([`engine::network`]). So a property that holds in it holds, and if it has one outcome, all runs have
//!    this outcome.
//! 2. **At most one copy.** If something is left open, the cap is 1, and the search ends at each state with ω. The runs of
//!    this system have exact counts, so its counterexamples count. It shows nothing about all runs.
//!
//! Both arguments are true no matter which messages count as pumped. So all messages of a relation do if one does. Then the
//! searches start over once for each relation, and not once for each message.
//!
//! If all nodes are `serial`, both searches drop dead messages (`engine::system::asynchronous::dropping`). That may add fair
//! runs too. So a counterexample is completed with the dropped deliveries, and counts only if it replays.

use super::figures::SearchStatistics;
use super::judge::Judge;
use super::recount::deliver_leftovers;
use super::searcher::Task;
use super::{Options, Target};
use crate::attempts::{Attempt, Pace};
use crate::knowledge::{Knowledge, Status, StopReason};
use crate::methods::LARGE;
use crate::simplify::Solver;
use crate::simplify::bounded::replaying;
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, RelationId};
use engine::reduce::{Mutation, Reductions};
use engine::system::asynchronous::{Asynchronous, Counting};
use search::explore::{Exploration, Stopped};
use search::system::{Stop, Stored as _};
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;

/// These searches are usually far smaller than one that counts, so they get most of the work.
const PACE: Pace = Pace { first: 1 << 12, growth: 8, allowance: |work| work.saturating_mul(32) };

/// Until messages turn out to be pumped or dead, a search gets only this fraction of the work of the main search.
const TRIAL_FRACTION: usize = 16;

/// Returns whether the arguments above cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // A search in which a `never` relation holds is given up, so it shows nothing to be reachable.
        Timers | History | SeenCrashes | Reachable | Inputs | Must => true,
        // The order of copies matters. [`crate::simplify::relaxation`] removes it.
        Fifo => false,
        // Whether a timer may fire depends on the copies in flight, including those of dead messages.
        Timely => false,
    }
}

/// What earlier attempts have found out.
pub(super) struct Coarse<'p> {
    target: &'p Target<'p>,
    counting: Counting,
    /// Whether dead messages are dropped.
    drops: bool,
    /// The system of the unfinished search. It remembers local steps, and which messages are not dead.
    system: Option<Asynchronous<'p>>,
    /// The statistics of all searches.
    figures: SearchStatistics,
    /// The properties that hold and the counterexamples, once the first search has ended.
    known: Option<Knowledge>,
}

impl<'p> Coarse<'p> {
    pub fn new(target: &'p Target<'p>, reductions: Reductions) -> Self {
        let ends_at_cap = is_planted(reductions.mutation, Mutation::Capped);
        let counting = Counting { ends_at_cap, ..Counting::default() };
        let drops = reductions.eager && target.program.node_ids().all(|node| target.program.is_serial(node));
        Coarse { target, counting, drops, system: None, figures: SearchStatistics::default(), known: None }
    }

    /// Returns when attempts take place. Without `serial`, other reductions deal with most resent messages, and a search for
    /// outcomes that is not large lists more than these do.
    pub fn pace(&self) -> Pace {
        if !self.drops && self.target.program.has(Feature::Outcome) { Pace { first: LARGE, ..PACE } } else { PACE }
    }

    /// Makes an attempt. The main search has taken `work` transitions, and has found the relations `pumped`.
    pub fn attempt(&mut self, pumped: &BTreeSet<RelationId>, solver: &mut Solver<'_>, work: usize) -> Attempt {
        self.counting.relations.extend(pumped);
        if self.counting.is_exact() && !self.drops {
            return Attempt::Waits;
        }
        self.advance(solver, work).map_or_else(|end| end, |found| Attempt::Answers(Box::new(found)))
    }

    fn advance(&mut self, solver: &mut Solver<'_>, work: usize) -> Result<Knowledge, Attempt> {
        let (has_outputs, every_model) = (self.target.program.has(Feature::Outcome), solver.options.every_model);
        if self.known.is_none() {
            let found = self.search(solver, work)?;
            let has_models = found.models_complete || !every_model;
            if found.properties.iter().all(Status::holds) && (!has_outputs || found.outcome.holds() && has_models) {
                return Ok(found);
            }
            self.known = Some(self.real_part(found, solver.budget));
            (self.counting.cap, self.counting.ends_at_cap) = (1, true);
        }
        let mut known = self.known.clone().unwrap_or_default();
        // The main search lists more contested facts and models.
        if every_model && has_outputs {
            return Err(Attempt::Useless);
        } else if work < LARGE && known.properties.iter().all(Status::holds) {
            return Err(Attempt::Waits);
        }
        let is_refuted = |known: &Knowledge| known.has_violation() || known.outcome.fails();
        if !is_refuted(&known) && !self.counting.is_exact() {
            let found = self.search(solver, work)?;
            known.figures = SearchStatistics::default();
            known.merge(self.real_part(found, solver.budget));
        }
        if is_refuted(&known) { Ok(known) } else { Err(Attempt::Useless) }
    }

    /// Returns the properties that hold, and the counterexamples that are runs of the program.
    fn real_part(&self, mut found: Knowledge, budget: &Budget) -> Knowledge {
        let (program, proved) = (self.target.program, found.properties.clone());
        if self.drops {
            let violations = found.properties.iter_mut().filter_map(|status| match status {
                Status::Fails(run) => Some(run),
                _ => None,
            });
            violations.for_each(|run| deliver_leftovers(program, run));
            if let Status::Fails(runs) = &mut found.outcome {
                [&mut runs.holds, &mut runs.lacks].into_iter().for_each(|run| deliver_leftovers(program, run));
            }
        }
        let mut real = replaying(program, found, budget);
        real.properties.iter_mut().zip(proved).filter(|(_, was)| was.holds()).for_each(|(status, was)| *status = was);
        real
    }

    /// Searches and judges. Returns an error unless the search ends, and no `never` relation holds in it.
    fn search(&mut self, solver: &mut Solver<'_>, work: usize) -> Result<Knowledge, Attempt> {
        let (target, budget, options) = (self.target, solver.budget, solver.options);
        let mut system = self.system.take().unwrap_or_else(|| {
            let eager = options.reductions.eager && !self.drops;
            let reductions = Reductions { symmetry: false, eager, ..options.reductions };
            let system = target.system(budget, &self.counting, reductions);
            if self.drops { system.dropping_dead_messages(budget) } else { system }
        });
        let Some(mut found) = self.explore(&mut system, solver, work)? else {
            self.system = Some(system);
            return Err(Attempt::Unfinished);
        };
        system.release_caches();
        found.stopped = (self.counting.cap > 0).then_some(Stopped::Dismissed);
        let figures = self.figures.with_search(&system, &found, u32::from(!self.counting.is_exact()));
        // Two models are enough to refute confluence, unless they differ only by crashes.
        let needs_all = options.every_model || target.program.has(Feature::Crashes);
        let options = Options { max_models: options.max_models.min(if needs_all { usize::MAX } else { 2 }), ..options };
        let known = Judge { target, budget, options, system, found, figures }.knowledge();
        if matches!(known.cut, None | Some(StopReason::Dismissed)) { Ok(known) } else { Err(Attempt::Useless) }
    }

    /// Searches until no further message is pumped, and all dropped ones are dead. Returns `None` if that needs more work.
    fn explore(
        &mut self,
        system: &mut Asynchronous<'_>,
        solver: &mut Solver<'_>,
        work: usize,
    ) -> Result<Option<Exploration>, Attempt> {
        let (mut spent, mut is_trial) = (0, true);
        loop {
            is_trial &= self.counting.is_exact() && !system.drops_often();
            let allowance = if is_trial { work / TRIAL_FRACTION } else { solver.budget.max_transitions };
            let Some(max_transitions) = allowance.checked_sub(spent).filter(|&left| left > 0) else { return Ok(None) };
            system.start_search(&self.counting.relations);
            let (program, ground) = (self.target.program, self.target.ground.as_ref());
            let task = Task { program, ground, counting: &self.counting, options: solver.options };
            let budget = Budget { max_transitions, ..solver.budget.search_share() };
            let found = solver.searcher.explore(system, task, &budget, solver.supervisor);
            spent += found.statistics.taken.max(1);
            self.figures.searches += 1;
            self.figures.local_steps += found.statistics.taken as u64;
            let is_confirmed = system.confirm_dead_messages().map_err(|_| Attempt::Useless)?;
            match found.stopped {
                _ if found.statistics.violates_invariant => return Err(Attempt::Useless),
                Some(Stopped::Dismissed) => return Ok(None),
                Some(Stopped::Pumped(messages)) => {
                    let relations = messages.iter().map(|&message| system.sent_message(message).1.fact.relation);
                    self.counting.relations.extend(relations);
                }
                _ if !is_confirmed => {}
                None => return Ok(Some(found)),
                Some(Stopped::At { stop: Stop::Bound(Bound::Transitions), .. }) => spent = spent.max(allowance),
                Some(Stopped::At { .. }) => return Err(Attempt::Useless),
            }
        }
    }
}
