//! Two small searches for programs that send messages again and again, such as heartbeats.
//!
//! Each count of a pumped message multiplies the states. So these searches are attempted beside a search that counts:
//!
//! 1. **None or some.** The cap is 0: sending gives ω, and a delivery leaves ω or nothing. This system contains all runs
//!    ([`engine::network`]). So a property that holds in it holds, and if it has one outcome, all runs have this outcome.
//! 2. **At most one copy.** If something is left open, the cap is 1, and the search ends at each state with ω. All runs of
//!    this system are real, so its counterexamples count. It shows nothing about all runs.
//!
//! Both arguments are true no matter which messages count as pumped. So all messages of a relation do if one does. Then the
//! searches start over once for each relation, and not once for each message.

use super::judge::Judge;
use super::{Part, Searches};
use crate::attempts::{Attempt, Pace};
use crate::knowledge::{Cut, Knowledge, Status};
use crate::methods::LARGE;
use crate::simplify::Solver;
use dedalus::program::{Feature, RelationId};
use engine::reduce::Mutation;
use engine::system::asynchronous::Counting;
use search::explore::Stopped;
use search::system::Stop;
use semantics::budget::Bound;
use std::collections::BTreeSet;

/// These searches are usually far smaller than one that counts, so they get most of the work.
pub(super) const PACE: Pace = Pace { first: 1 << 12, growth: 8, allowance: |work| work.saturating_mul(32) };

/// Returns whether the arguments above cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | LocalNever | GlobalNever | Finally | Lattices => true,
        // Only real runs show that a relation is reachable, and a timer is never pumped.
        Timers | History | SeenCrashes | Reachable | Inputs | Choice => true,
        // The order of copies matters. [`crate::simplify::relaxation`] removes it.
        Fifo => false,
        // The additional runs may be the only fair ones that continue some run.
        Timely => false,
    }
}

/// What earlier attempts have found out.
pub(super) struct Repeated<'p> {
    part: &'p Part<'p>,
    relations: BTreeSet<RelationId>,
    /// The properties that hold, once the first search has ended.
    proved: Option<Vec<Status<dedalus::schedule::Schedule>>>,
}

impl<'p> Repeated<'p> {
    pub fn new(part: &'p Part<'p>) -> Self {
        Repeated { part, relations: BTreeSet::new(), proved: None }
    }

    /// Makes an attempt. The main search has taken `work` transitions, and has found the relations `pumped`.
    pub fn attempt(&mut self, pumped: &BTreeSet<RelationId>, solver: &mut Solver<'_>, work: usize) -> Attempt {
        self.relations.extend(pumped);
        if self.relations.is_empty() {
            return Attempt::Waits;
        }
        let has_outputs = self.part.program().has(Feature::Outcome);
        if self.proved.is_none() {
            let mut found = match self.search(0, solver) {
                Ok(found) => found,
                Err(end) => return end,
            };
            let has_models = found.models_complete || !solver.options.every_model && self.part.is_whole();
            if found.properties.iter().all(Status::holds) && (!has_outputs || found.outcome.holds() && has_models) {
                return Attempt::Answers(Box::new(found));
            }
            found.properties.iter_mut().filter(|status| status.fails()).for_each(|status| *status = Status::Open);
            self.proved = Some(found.properties);
        }
        // A search that counts lists more contested facts and models.
        if has_outputs && (solver.options.every_model || work < LARGE) {
            return if solver.options.every_model { Attempt::Useless } else { Attempt::Waits };
        }
        match self.search(1, solver) {
            Ok(mut found) if found.has_violation() || found.outcome.fails() => {
                found.merge(Knowledge { properties: self.proved.take().unwrap_or_default(), ..Knowledge::default() });
                Attempt::Answers(Box::new(found))
            }
            Ok(_) => Attempt::Useless,
            Err(end) => end,
        }
    }

    /// Searches with the cap 0, or up to the cap 1. Returns an error unless the search ends without an alarm.
    fn search(&mut self, cap: u32, solver: &mut Solver<'_>) -> Result<Knowledge, Attempt> {
        let (part, budget, options) = (self.part, solver.budget, solver.options);
        let mut searches = Searches::new(part, options.reductions);
        let ends_at_cap = cap > 0 || options.reductions.mutation == Some(Mutation::Capped);
        searches.counting = Counting { cap, ends_at_cap, relations: self.relations.clone(), ..searches.counting };
        searches.reductions.persistent = false;
        let (system, mut found) = searches.next(solver, false, &mut |_| ());
        self.relations.clone_from(&searches.counting.relations);
        match found.stopped {
            _ if found.statistics.alarm => return Err(Attempt::Useless),
            Some(Stopped::Dismissed | Stopped::At { stop: Stop::Bound(Bound::Transitions), .. }) => {
                return Err(Attempt::Unfinished);
            }
            Some(_) => return Err(Attempt::Useless),
            None => found.stopped = (cap > 0).then_some(Stopped::Dismissed),
        }
        let figures = searches.figures_of(&system, &found);
        let mut judge = Judge { part, budget, options, system, found, figures };
        let mut known = judge.knowledge();
        if options.recheck {
            known.figures.rechecked = Some(judge.recheck());
        }
        if matches!(known.cut, None | Some(Cut::Dismissed)) { Ok(known) } else { Err(Attempt::Useless) }
    }
}
