//! The jobs that call the [`prover`], which derives properties and confluence from axioms about
//! whole runs.
//!
//! A proof covers the instances that satisfy its assumptions, so it can also answer for one
//! instance whose search is too large. Three conditions make that sound:
//!
//! - **No rule can fail** in the instance, because a proof is only about runs without errors.
//! - **The instance satisfies each assumption.** It is tested against those that the program
//!   declares, and the keys of its inputs. The prover reads all others off the instance, such as
//!   its roles or its serial nodes.
//! - **The proof covers its faults and its network**, because the prover is given the program with
//!   them, and each of its rules says which features it supports.

use super::OWN_BUDGET;
use super::one_run::following_goals;
use super::theorem::apply_theorem;
use crate::knowledge::{Evidence, HoldsBy, KnownStatus};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, JobMethod};
use crate::problem::{Goal, Goals, InputDomain, Problem};
use crate::task::LARGE_SEARCH;
use classifier::Theorem;
use classifier::faultless::is_faultless;
use classifier::proof_rule::ProofRule;
use prover::ProofLimits;
use semantics::assumptions::is_excluded;
use semantics::mechanism::Mechanism;
use tracing::info;

/// A short attempt with the lemmas that the user wrote.
pub(super) const SHORT_PROOF: JobKind = JobKind {
    name: "proof",
    mechanism: Mechanism::ShortProof,
    method: JobMethod::Proof,
    supports: prover::supports,
    create: |_| Box::new(ProofJob::new(ProofLimits::FIRST)),
};

/// The only attempt of `prove --no-guess`.
pub(super) const WRITTEN_PROOF: JobKind = JobKind {
    name: "written lemmas",
    mechanism: Mechanism::WrittenLemmas,
    create: |_| Box::new(ProofJob::new(ProofLimits::WRITTEN)),
    ..SHORT_PROOF
};

/// A longer attempt that also guesses lemmas.
pub(super) const PROOF_WITH_GUESSES: JobKind = JobKind {
    name: "guessed lemmas",
    mechanism: Mechanism::GuessedLemmas,
    create: |_| Box::new(ProofJob::new(ProofLimits::LAST)),
    ..SHORT_PROOF
};

/// An attempt to prove with queries what the theorem of temporal polarity says without any.
pub(super) const PROOF_FOR_CERTIFICATE: JobKind = JobKind {
    name: "proof for a certificate",
    supports: classifier::theorem::supports,
    create: |_| Box::new(CertificateProofJob),
    ..SHORT_PROOF
};

/// While a search is still small, all rules of an attempt together get this many times its share.
const TOTAL_PER_SHARE: u64 = 2;

/// Beside a large search, they get as much work as the search has had, but at least this.
const MIN_TOTAL_BESIDE_LARGE_SEARCH: u64 = 4_000_000;

/// Works before the theorem, which still answers if this job returns nothing.
struct CertificateProofJob;

impl Job<'_> for CertificateProofJob {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        request.plan.wants_certificate
            && request.problem.analysis.theorem == Some(Theorem::TemporalPolarity)
            && provable_goals(request).outcome
    }

    fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
        let limits = ProofLimits::FOR_CERTIFICATE;
        let budget = &request.budget.with_half_the_time();
        let confluence = Goals { outcome: true, properties: Vec::new() };
        let mut evidence = call_prover(&JobRequest { budget, ..*request }, &confluence, limits);

        // The theorem has no assumptions, and a proof without queries would be no better.
        let report = &evidence.findings[0];
        let proof = report.outcome.as_ref().and_then(|status| status.proof());
        let has_queries = proof.is_some_and(|proof| proof.rules.contains(ProofRule::CatchUp));
        if !has_queries || !report.is_unconditional() {
            info!("leaving confluence to the theorem, because catch-up does not prove as much");
            evidence = Evidence::default();
        }
        // The other goals keep all their work.
        evidence.statistics.proof_work = 0;
        JobReport::new(JobResult::Evidence(evidence), 0)
    }
}

/// What an attempt is for, which decides what its proofs may assume.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// An answer of `prove`, which lists the assumptions.
    AllInstances,
    /// To save the search of the given instance, which satisfies the assumptions.
    GivenInstance,
    /// An answer about other instances that has no place for assumptions: one for all values of
    /// unknown inputs, for a claim of a certificate, or one that generalizes a finished search.
    Unconditional,
}

impl Purpose {
    fn of(request: &JobRequest<'_, '_>) -> Self {
        match request.problem.inputs {
            InputDomain::Any if request.work == OWN_BUDGET => Purpose::AllInstances,
            InputDomain::Given if !request.should_generalize() => Purpose::GivenInstance,
            _ => Purpose::Unconditional,
        }
    }

    /// Returns the goals to attempt.
    fn goals(self, request: &JobRequest<'_, '_>) -> Goals {
        let mut goals = provable_goals(request);
        if self == Purpose::Unconditional {
            // The features without a theorem, such as `fifo`, would all be assumptions.
            let program = &request.problem.program;
            let is_plain = program.is_supported_by(classifier::theorem::supports);
            let is_wanted = goals.outcome || request.should_generalize();
            let outcome = is_wanted && is_plain && program.choices.is_empty();
            goals = Goals { outcome, properties: Vec::new() };
        }
        goals
    }
}

/// Returns whether a proof for all instances says something about the problem (see [above](self)).
fn proofs_cover(problem: &Problem<'_>) -> bool {
    match problem.inputs {
        InputDomain::Any => true,
        InputDomain::Given => is_faultless(&problem.program) && !is_excluded(&problem.program),
        // Only a proof without assumptions counts, so it does not matter which values they allow.
        InputDomain::Unknown => is_faultless(&problem.program),
    }
}

/// Tries to prove all goals that still need it.
struct ProofJob {
    /// The limits for [`Purpose::AllInstances`].
    full_limits: ProofLimits,
    /// The goals and the limits of the latest attempt.
    latest: Option<(Goals, ProofLimits)>,
}

impl ProofJob {
    fn new(full_limits: ProofLimits) -> Self {
        ProofJob { full_limits, latest: None }
    }

    /// Returns whether an attempt may interrupt a search. It must differ from the one before, and
    /// earlier attempts must have taken less work than the searches. A unit of the prover is about
    /// six times as fast as a transition, so failing proofs get under a fifth of a long check.
    fn may_interrupt(&self, request: &JobRequest<'_, '_>, purpose: Purpose) -> bool {
        let attempt = (purpose.goals(request), self.limits(request, purpose));
        let is_paid_for = request.known.statistics.proof_work <= request.clock.work as u64;
        is_paid_for && self.latest.as_ref() != Some(&attempt)
    }

    fn limits(&self, request: &JobRequest<'_, '_>, purpose: Purpose) -> ProofLimits {
        let JobRequest { plan, known, .. } = request;
        if purpose == Purpose::AllInstances {
            let on_route: u64 = known.findings.iter().map(|report| report.route_work).sum();
            let elsewhere = known.statistics.proof_work - on_route;
            let effort = plan.effort;
            return ProofLimits {
                total: effort.of(ProofLimits::DEFAULT_TOTAL).saturating_sub(elsewhere),
                route_total: effort.of(ProofLimits::DEFAULT_ROUTE_TOTAL).saturating_sub(on_route),
                route: effort.of(self.full_limits.route),
                ..self.full_limits
            };
        }

        // If the search has already answered, a more general answer is worth as much work again.
        let is_answered = request.should_generalize();
        let work = if is_answered { known.statistics.transitions } else { request.work };
        let mut limits = self.full_limits.beside_search(work as u64);
        if !request.clock.has_ended && request.clock.work < LARGE_SEARCH {
            // Some rules have a generous minimum, which would delay a search that is about to end.
            limits.total = TOTAL_PER_SHARE * work as u64;
        } else if !request.clock.has_ended {
            limits.total = MIN_TOTAL_BESIDE_LARGE_SEARCH.max(request.clock.work as u64);
        }
        limits
    }
}

impl Job<'_> for ProofJob {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        let JobRequest { problem, known, budget, clock, .. } = request;
        let purpose = Purpose::of(request);
        let goals = purpose.goals(request);
        let is_promising = match purpose {
            Purpose::AllInstances => !known.is_out_of_proof_work() && budget.check().is_ok(),
            // Without guesses, an invariant of a large search is hardly ever inductive.
            _ if !self.full_limits.guesses => goals.outcome,
            // Guessing is worth it during a search, or if a sizable one has hit a limit.
            Purpose::GivenInstance => {
                let is_sizable = known.statistics.transitions >= LARGE_SEARCH / 4;
                !clock.has_ended || (is_sizable && known.bound().is_some())
            }
            Purpose::Unconditional => false,
        };
        let is_beside_search = purpose != Purpose::AllInstances && !clock.has_ended;
        if is_beside_search && !self.may_interrupt(request, purpose) {
            return false;
        }
        is_promising && !goals.is_empty() && proofs_cover(problem)
    }

    fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
        let purpose = Purpose::of(request);
        let limits = self.limits(request, purpose);
        let mut goals = purpose.goals(request);
        self.latest = Some((goals.clone(), limits));
        if goals.outcome && !limits.guesses {
            // One run will decide these if confluence is proved.
            let following = following_goals(request).properties;
            goals.properties.retain(|index| !following.contains(index));
        }
        let mut evidence = call_prover(request, &goals, limits);

        let counts = match purpose {
            Purpose::AllInstances => true,
            Purpose::GivenInstance => request.clock.has_ended || saves_a_search(&evidence, request),
            Purpose::Unconditional => evidence.findings[0].is_unconditional(),
        };
        if !counts {
            info!("discarding an attempt that has proved too little, or assumed too much");
            evidence = Evidence { statistics: evidence.statistics, ..Evidence::default() };
        }
        JobReport::new(JobResult::Evidence(evidence), 0)
    }
}

/// Returns whether all open invariants are proved, or all open goals about fair runs. Anything
/// less, such as the keys of tables, would hardly make the next search smaller than this one.
fn saves_a_search(evidence: &Evidence, request: &JobRequest<'_, '_>) -> bool {
    let properties = &request.problem.program.properties;
    let is_about_fair_runs =
        |goal: &Goal| goal.property().is_none_or(|index| properties[index].kind.is_eventual());
    let (fair, invariants): (Vec<Goal>, Vec<Goal>) =
        request.open_goals().iter().partition(is_about_fair_runs);

    let following = following_goals(request);
    let is_proved = |&goal: &Goal| {
        let follows = evidence.outcome.holds() && following.iter().any(|other| other == goal);
        follows || evidence.status(goal).holds()
    };
    let are_proved = |goals: &[Goal]| !goals.is_empty() && goals.iter().all(is_proved);
    let is_written =
        |goal: &Goal| goal.property().is_some_and(|index| properties[index].promise.is_none());
    are_proved(&fair)
        || (are_proved(&invariants) && (fair.is_empty() || invariants.iter().any(is_written)))
}

/// Returns the unproved goals that the prover can handle.
fn provable_goals(request: &JobRequest<'_, '_>) -> Goals {
    let mut goals = request.unproved_goals();
    goals.retain(|goal| request.problem.obstacle(goal).is_none());
    goals.retain(|goal| request.problem.unprovable.iter().all(|&(other, _)| other != goal));
    goals
}

/// Makes one attempt, whose result is the only entry of [`Evidence::findings`].
fn call_prover(request: &JobRequest<'_, '_>, goals: &Goals, limits: ProofLimits) -> Evidence {
    let program = &*request.problem.program;
    let limits = ProofLimits {
        mechanisms: request.plan.mechanisms(),
        prefers_queries: request.plan.wants_certificate,
        ..limits
    };
    let report = prover::prove(request.problem.proof_task(goals), limits, request.budget);
    let theorem_for = |goal: Goal| Some(report.status_of(goal.property())?.proof()?.theorem());

    let mut evidence = Evidence::default();
    if let Some(theorem) = theorem_for(Goal::Outcome) {
        // With `choice`, or with an environment such as inputs, there may be no single ultimate
        // model to compute.
        let has_environment = !program.environment.words.is_empty();
        if program.choices.is_empty() && !has_environment {
            evidence = apply_theorem(theorem, request);
        } else {
            evidence.outcome = KnownStatus::Holds(HoldsBy::Theorem(theorem));
        }
    }

    evidence.properties = vec![KnownStatus::Open; program.properties.len()];
    for (index, status) in evidence.properties.iter_mut().enumerate() {
        if let Some(theorem) = theorem_for(Goal::Property(index)) {
            *status = KnownStatus::Holds(HoldsBy::Theorem(theorem));
        }
    }

    evidence.statistics.solver_calls = report.queries;
    evidence.statistics.proof_work = report.work;
    evidence.findings = vec![report];
    evidence
}
