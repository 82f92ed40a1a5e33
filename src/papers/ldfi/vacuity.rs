//! Why a search without a counterexample may have put nothing to the test (semantics §5).

use crate::{FaultsAnswer, LdfiVerdict};
use dedalus::program::{Program, RelationId};
use questions::check::coverage::{CoveredInstances, HoldingGoals};
use semantics::budget::Budget;
use semantics::rounds::SynchronousRun;
use semantics::rounds::specification::{CrashMode, Specification};
use std::collections::BTreeSet;
use verify::problem::Goals;
use verify::read::AnalyzedProgram;

/// The reason for the verdict `vacuous`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoundsVacuity {
    /// No run within the bounds ends with a tuple of `pre` that the verdict rule checks.
    NothingDemanded,
    /// The failure-free run has `pre` tuples but no `post` tuple at all, as when it needs more
    /// rounds. So there is no success that a fault could prevent.
    NothingAchieved,
    /// Faults were asked for, but none within the bounds can affect a goal.
    NothingToLose,
    /// The rules show that a `never` cannot fail, as [`FaultsAnswer::coverage`] explains.
    UntestedInvariant,
}

impl FaultsAnswer {
    /// Withdraws a certificate if an invariant of the program was not put to the test. Only the
    /// rules can show that, because the searches of `check` are about asynchronous runs.
    pub fn assess_coverage(&mut self, model: &AnalyzedProgram, budget: &Budget) {
        if self.verdict != LdfiVerdict::Certified {
            return;
        }
        let properties = (0..model.program.properties.len()).collect();
        let holding = HoldingGoals {
            model,
            goals: &Goals { outcome: false, properties },
            instances: CoveredInstances::All,
            reductions: Default::default(),
            transitions: 0,
            budget,
        };
        self.coverage = holding.coverage();
        if !self.coverage.untested.is_empty() {
            self.verdict = LdfiVerdict::Vacuous(RoundsVacuity::UntestedInvariant);
        }
    }
}

/// Returns whether a specification asks for any fault. With an EFF of 0 or 1 it asks for no
/// omission, unless it has only one round and so no room for a larger EFF.
pub(crate) fn asks_for_faults(specification: &Specification) -> bool {
    specification.crashes > 0 || specification.eff >= specification.eot.min(2)
}

/// Returns whether a fault of the specification may affect a goal, given the failure-free run.
///
/// If not, all runs have the same facts of the relations that goals depend on. By induction, they
/// agree on these up to some round, so they send the same messages of these relations in it. No
/// fault can lose one of those, so they agree on the next round too.
pub(crate) fn faults_can_matter(
    program: &Program,
    specification: &Specification,
    failure_free: &SynchronousRun,
) -> bool {
    let Specification { eot, eff, crashes, crash_mode } = *specification;
    let first = first_relevant_message(program, failure_free);
    let is_sent_before = |round| first.is_some_and(|first| first < round);

    let reads_crashes =
        program.crash_relation().is_some_and(|crash| read_by_goals(program).contains(&crash));
    let crash_matters = is_sent_before(eot) || reads_crashes || crash_mode == CrashMode::Stops;
    is_sent_before(eff) || (crashes > 0 && eot > 1 && crash_matters)
}

/// Returns the first round in which a node sends another a message that a goal depends on.
pub(crate) fn first_relevant_message(program: &Program, run: &SynchronousRun) -> Option<u64> {
    let relevant = read_by_goals(program);
    let (time, _) = (1..).zip(&run.rounds).find(|(_, round)| {
        let mut between_nodes = round.sent.iter().filter(|message| message.from != message.to);
        between_nodes.any(|message| relevant.contains(&message.fact.relation))
    })?;
    Some(time)
}

fn read_by_goals(program: &Program) -> BTreeSet<RelationId> {
    let specification = program.pre_and_post().into_iter().flatten();
    program.read_in_rounds(specification.chain(program.never_relations()))
}
