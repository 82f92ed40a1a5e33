//! Checks specifications with increasing numbers of rounds and faults, until one has a
//! counterexample. EOT is the last round, and omissions are possible only before round EFF.
//!
//! ```text
//! for EOT = 1, 2, … up to the limit
//!     skip this EOT if it is early (see below)
//!     for EFF = 0, 2, 3, … up to the limit and to EOT − 1
//!         for crashes = 0, 1, … up to the limit
//!             investigate ⟨EOT, EFF, crashes⟩; stop at a counterexample
//! ```
//!
//! As in the paper, EFF stays below EOT. So messages of round EOT − 1 always arrive, and a protocol
//! that retries has one more chance. EFF 1 is skipped, because it allows the same faults as EFF 0:
//! no message is sent before round 1.
//!
//! A protocol needs some rounds before its outcome means anything. So a failure-free run that lacks
//! a `post` tuple or has no `pre` tuple is ignored as long as EOT can still grow. Such a stage is
//! *early*. At the last EOT, or once a failure-free run has been good, the run counts.
//!
//! Wider bounds may put a vacuous stage to the test, so only the last stage can make the whole
//! sweep vacuous.

use crate::search::{FailedRun, FaultsAnswer, FaultsQuestion, LdfiVerdict, investigate};
use crate::vacuity::asks_for_faults;
use dedalus::program::Program;
use semantics::budget::Budget;
use semantics::rounds::specification::Specification;

/// The result for one specification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SweepStage {
    /// The fault specification that was checked.
    pub specification: Specification,
    /// The verdict. If [`SweepStage::early`] is set, a counterexample without faults means that
    /// there were too few rounds.
    pub verdict: LdfiVerdict,
    /// The number of simulated runs, including the failure-free run.
    pub runs: u64,
    /// Whether the failure-free run was bad or vacuous while EOT could still grow.
    pub early: bool,
}

/// The result of a complete sweep.
#[derive(Debug, Clone)]
pub struct Sweep {
    /// The results for all specifications, in the order in which they were checked.
    pub stages: Vec<SweepStage>,
    /// The last question.
    pub question: FaultsQuestion,
    /// The answer to the last question, which is also the answer of the sweep. If it is
    /// `Certified`, then no stage has a counterexample, unless it is early.
    pub answer: FaultsAnswer,
}

impl Sweep {
    /// Returns the number of simulated runs of all stages.
    pub fn runs(&self) -> u64 {
        self.stages.iter().map(|stage| stage.runs).sum()
    }
}

impl SweepStage {
    /// Returns the name that reports use: the name of the verdict, or `early`.
    pub fn name(&self) -> &'static str {
        if self.early { "early" } else { self.verdict.name() }
    }
}

/// Checks all specifications up to the limits of `widest`, until one has a counterexample.
///
/// # Errors
/// Fails if a rule fails with a runtime error in some run.
pub fn sweep(
    program: &Program,
    widest: &FaultsQuestion,
    budget: &Budget,
) -> Result<Sweep, FailedRun> {
    let limits = widest.specification;
    let mut stages: Vec<SweepStage> = Vec::new();
    let mut last: Option<(FaultsQuestion, FaultsAnswer)> = None;

    'widening: for eot in 1..=limits.eot {
        let effs = std::iter::once(0).chain(2..=limits.eff.min(eot - 1));
        for eff in effs {
            for crashes in 0..=limits.crashes.min(program.nodes.len()) {
                let question = FaultsQuestion {
                    specification: Specification { eot, eff, crashes, ..limits },
                    ..*widest
                };
                let answer = investigate(program, &question, budget)?;

                let verdict = answer.verdict;
                let has_enough_rounds = stages.iter().any(|stage| !stage.early);
                let early = answer.may_lack_rounds() && !has_enough_rounds && eot < limits.eot;
                stages.push(SweepStage {
                    specification: question.specification,
                    verdict,
                    runs: answer.statistics.runs,
                    early,
                });
                last = Some((question, answer));

                if early {
                    continue 'widening;
                }
                if matches!(verdict, LdfiVerdict::Counterexample | LdfiVerdict::Inconclusive(_)) {
                    break 'widening;
                }
            }
        }
    }

    let (question, mut answer) = last.expect("internal error: a sweep without rounds");
    // With few rounds, even the last stage has no omissions.
    if asks_for_faults(&limits) {
        answer.require_faults(program, &question.specification);
    }
    Ok(Sweep { stages, question, answer })
}
