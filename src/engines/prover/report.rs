//! The result of an *attempt*, or one call of the prover: for each goal, what its proof rests on,
//! or how it might fail.

use crate::certificate;
use crate::claims::ConfluenceClaim::{Ever, Late};
use crate::claims::{ClaimEvidence, ClaimId, Outline, Progress, ProofClaim, ProofPart, RuleName};
use crate::context::Context;
use crate::counterexample::{self, CandidateCounterexample};
use crate::cubes::{self, Cube};
use crate::guess::is_routine;
use crate::induction::lemmas::HintStatus;
use crate::meter::Meter;
use crate::rule::Prover;
use crate::schedule::polarity::replace_polarity;
use crate::schedule::{Agreement, Schedule};
use crate::support::{ProofBasis, ProvedGoal, Support, assumptions_of_hint};
use crate::translate::predicate_of;
use dedalus::program::{HintKind, RelationId};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// The result of an attempt.
#[derive(Debug, Clone, Default)]
pub struct ProverReport {
    /// The result for each property of the task, with its index. `reachable` properties have none,
    /// and after a timeout or an interrupt, others may be missing too.
    pub properties: Vec<(usize, ProofStatus)>,
    /// The result for each of [`dedalus::program::Premises::hints`], if the attempt has judged
    /// them.
    pub hints: Vec<HintStatus>,
    /// The open properties that follow from the lemmas, although some of those have failed.
    pub conditional: Vec<usize>,
    /// If a goal is open, the guessed lemmas that are proved anyway, each without the word `lemma`.
    pub drafted: Vec<String>,
    /// The result for confluence, if the task asks for it.
    pub outcome: Option<ProofStatus>,
    /// Without a proof of confluence: the first relation on which runs may differ.
    pub differing: Option<RelationId>,
    /// With [`crate::ProofLimits::certifies`], the SMT-LIB scripts for all proved goals. In their
    /// comments, `@2:17` stands for the rule at offset 17 of file 2.
    pub certificate: String,
    /// The number of queries.
    pub queries: u64,
    /// The work that the attempt took, in the units of [`crate::ProofLimits`].
    pub work: u64,
    /// The part of it that the route took.
    pub route_work: u64,
    /// Whether one of the totals in [`crate::ProofLimits`] has cut the attempt short.
    pub has_run_out: bool,
}

impl ProverReport {
    /// Returns the result for the property with this index. `None` stands for confluence.
    pub fn status_of(&self, property: Option<usize>) -> Option<&ProofStatus> {
        let Some(property) = property else { return self.outcome.as_ref() };
        self.properties.iter().find(|(index, _)| *index == property).map(|(_, status)| status)
    }

    fn confluence_proof(&self) -> Option<&ProofBasis> {
        self.outcome.as_ref()?.proof()
    }

    /// Returns whether confluence is the only goal, and is proved without any assumption.
    pub fn is_unconditional(&self) -> bool {
        self.properties.is_empty()
            && self.confluence_proof().is_some_and(|proof| proof.assumptions.is_empty())
    }

    /// Removes the proofs, and keeps what was found out about the other goals.
    pub fn withdraw_proofs(&mut self) {
        self.retain_goals(|status| status.proof().is_none());
        self.hints.clear();
        self.drafted.clear();
        self.certificate.clear();
    }

    fn retain_goals(&mut self, keep: impl Fn(&ProofStatus) -> bool) {
        self.properties.retain(|(_, status)| keep(status));
        self.outcome.take_if(|status| !keep(status));
    }

    fn has_open_goal(&self) -> bool {
        let properties = self.properties.iter().map(|(_, status)| status);
        properties.chain(&self.outcome).any(|status| status.proof().is_none())
    }
}

/// The result for one goal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProofStatus {
    /// The goal holds.
    Proved(ProofBasis),
    /// There is no proof. The candidate counterexample, if any, says how the goal might fail.
    Open(Option<CandidateCounterexample>),
}

impl ProofStatus {
    /// Returns the proof, if there is one.
    pub fn proof(&self) -> Option<&ProofBasis> {
        if let ProofStatus::Proved(proof) = self { Some(proof) } else { None }
    }

    /// Whether this is worth showing although the attempt was cut short. The model that the solver
    /// happened to have at that time is not, unless it is a counterexample to an obligation.
    fn survives_interruption(&self) -> bool {
        match self {
            ProofStatus::Proved(_) => true,
            ProofStatus::Open(Some(candidate)) => candidate.has_state(),
            ProofStatus::Open(None) => false,
        }
    }
}

/// Ends an attempt. `agreement` is its result for confluence, if it has tried that.
pub(crate) fn finish(mut schedule: Schedule<'_>, agreement: Option<Agreement>) -> ProverReport {
    let context @ Context { task, limits, .. } = schedule.prover.context;
    let mut report = ProverReport { has_run_out: schedule.has_run_out, ..ProverReport::default() };
    let mut used = BTreeSet::new();
    for &property in task.properties {
        let prover = &mut schedule.prover;
        let Some(claim) = prover.ledger.claim_of(property) else { continue };
        let status = if prover.ledger.is_proved(claim) {
            summarize_proof(prover, ProvedGoal::Property(claim), &mut used)
        } else {
            ProofStatus::Open(candidate_counterexample(&schedule, claim))
        };
        if status.proof().is_none() && schedule.prover.ledger[claim].is_conditional {
            report.conditional.push(property);
        }
        report.properties.push((property, status));
    }

    match agreement {
        Some(Agreement::Proved(claims)) => {
            // No property rests on polarity, so this leaves the proofs above as they are.
            let prover = &mut schedule.prover;
            if limits.prefers_queries {
                replace_polarity(prover, &claims);
            }
            report.outcome =
                Some(summarize_proof(prover, ProvedGoal::Confluence(&claims), &mut used));
        }
        Some(Agreement::Open(claim)) => {
            let ledger = &schedule.prover.ledger;
            let mut candidate = candidate_counterexample(&schedule, claim);
            if !schedule.route_failures.contains_key(&claim) {
                let subjects = ledger[claim].claim.predicates().into_iter();
                report.differing = subjects
                    .chain(context.output_predicates())
                    .find_map(|subject| context.rules[subject].relation);
            } else if ledger.property_claims().contains(&claim) {
                // A stated outcome has told this story already.
                candidate = None;
            }
            report.outcome = Some(ProofStatus::Open(candidate));
        }
        None => {}
    }

    let is_last_attempt = limits.is_last || report.has_run_out || !report.has_open_goal();
    if limits.shows_failures() && is_last_attempt {
        let hints = 0..context.rules.hints.len();
        report.hints = hints.map(|hint| judge_hint(&mut schedule, hint)).collect();
    }
    if limits.guesses && report.has_open_goal() {
        report.drafted = drafted_lemmas(&schedule.prover);
    }
    if context.budget.check().is_err() {
        report.retain_goals(ProofStatus::survives_interruption);
    }

    // Confluence needs no claim at all if there are no outputs.
    let Prover { ledger, meter, .. } = &schedule.prover;
    let has_proof = !used.is_empty() || report.confluence_proof().is_some();
    if limits.certifies && has_proof {
        report.certificate = certificate::write(ledger, &used);
    }
    let Meter { queries, work_spent: work, route_work, .. } = *meter;
    tracing::debug!(
        claims = ledger.entries.len(),
        proved = ledger.proved_claims().count(),
        queries,
        work,
        "finished a proof attempt"
    );
    ProverReport { queries, work, route_work, ..report }
}

fn judge_hint(schedule: &mut Schedule<'_>, index: usize) -> HintStatus {
    let Schedule { prover, lemmas, quiescence, .. } = schedule;
    let hint = &prover.context.rules.hints[index];
    let status = match hint.kind {
        HintKind::Runs => {
            let claim =
                prover.ledger.proved_claims().find(|&it| prover.ledger[it].hint == Some(index));
            let Some(claim) = claim else { return HintStatus::Unknown(None) };
            Some(HintStatus::Proved(assumptions_of_hint(prover, &[claim], BTreeSet::new())))
        }
        HintKind::States => lemmas.judge(prover, &hint.cube),
        HintKind::Rest => quiescence.final_lemmas.get(&index).cloned(),
    };
    status.unwrap_or(HintStatus::Unchecked)
}

/// Returns how an open claim might fail, as far as the solver could tell.
fn candidate_counterexample(
    schedule: &Schedule<'_>,
    claim: ClaimId,
) -> Option<CandidateCounterexample> {
    let Prover { context, ledger, .. } = &schedule.prover;
    let mut failed = schedule.lemmas.failed.iter();
    if let Some((_, status)) = failed.find(|&(&it, _)| ledger.lemmas[it].claim == Some(claim)) {
        return status.counterexample();
    }
    if let Some(failure) = schedule.route_failures.get(&claim) {
        return failure.clone();
    }
    // Other claims may be waiting for a lemma that has failed.
    if !schedule.lemmas.failed.is_empty() {
        return None;
    }

    let entry = &ledger[claim];
    if let Some(candidate) = &entry.counterexample {
        return Some(candidate.clone());
    }
    // A prerequisite is an easier lemma that must be proved before the claim is tried. While one is
    // open, the latest model is therefore found in its entry.
    let open_prerequisite =
        entry.prerequisites.iter().copied().find(|&lemma| !ledger.is_proved(lemma));
    let model = ledger[open_prerequisite.unwrap_or(claim)].last_query.model.as_ref()?;
    Some(counterexample::from_run(context.program, &context.rules, model))
}

/// Says what the proof of a goal rests on, and adds the claims of its support to `used`.
fn summarize_proof(
    prover: &mut Prover<'_>,
    goal: ProvedGoal<'_>,
    used: &mut BTreeSet<ClaimId>,
) -> ProofStatus {
    let Context { rules, structure, .. } = prover.context;
    let support = Support::collect(prover, goal);
    let mut proof = support.basis();

    for claim in support.claims.into_keys() {
        used.insert(claim);
        let entry = &prover.ledger[claim];
        let is_goal = matches!(goal, ProvedGoal::Property(property) if property == claim);
        if !is_goal {
            proof.properties.extend(entry.property);
        }
        if entry.guess.is_some() {
            proof.lemmas.push(prover.ledger.describe(claim));
        }
        let ClaimEvidence { rule, outline, reason, .. } = entry.proof();
        if let RuleName::Own { reason, .. } = rule {
            proof.reasons.push(reason.to_string());
        } else if !rule.is_argument() {
            proof.reasons.extend(reason.clone());
        }
        proof.invariants.extend(describe_guessed_invariants(prover, outline));
        if let ProofClaim::Confluence(Ever(predicate) | Late(predicate)) = entry.claim
            && !structure.is_deterministic[predicate]
        {
            proof.agreed.extend(rules[predicate].relation);
        }
    }

    // List the relations in the order of their dependencies.
    proof.agreed.sort_by_key(|&id| (structure.component[predicate_of(id)], id));
    proof.agreed.dedup();
    proof.reasons.dedup();
    ProofStatus::Proved(proof)
}

/// Returns the guesses that are proved, whether or not a goal is.
fn drafted_lemmas(prover: &Prover<'_>) -> Vec<String> {
    // A lemma is of no use if it rests on one that can neither be written nor be guessed again.
    let Prover { context, guesser, .. } = prover;
    let can_be_saved = |cube: &Cube| {
        cubes::is_writable(cube, context.program, &context.rules)
            || is_routine(context, cube)
            || guesser.routine.as_deref().unwrap_or_default().contains(cube)
    };
    let of_system = |progress: &Progress| {
        let mut progress = progress.clone();
        let Progress { proofs, cubes, .. } = &mut progress;
        proofs.retain(|part, _| part.cube_number().is_none_or(|it| can_be_saved(&cubes[&it])));
        let parts = progress.proved_parts();
        let Progress { cubes, ordered, .. } = progress;
        let outline = Outline { cubes, ordered, parts, ..Outline::default() };
        describe_guessed_invariants(prover, &outline)
    };
    prover.ledger.progress.values().flat_map(of_system).unique().collect()
}

/// Returns the conjuncts of an inductive invariant that the user has not written, but could. They
/// are in an order in which they can be proved as lemmas.
fn describe_guessed_invariants(prover: &Prover<'_>, outline: &Outline) -> Vec<String> {
    let Prover { context, ledger, guesser, .. } = prover;
    let Context { program, rules, limits, .. } = context;
    let mut stated = cubes::key_violations(program, rules);
    stated.extend(ledger.ids().filter_map(|claim| ledger.forbidden_cube(claim)));
    stated.extend(cubes::dead_facts(rules));
    stated.extend(rules.restated_lemmas.values().cloned());
    stated.extend(rules.static_lemmas.values().cloned());
    stated.extend_from_slice(guesser.routine.as_deref().unwrap_or_default());
    stated.extend(rules.hints_of(HintKind::States).cloned());

    let mut lemmas = Vec::new();
    for &part in &outline.parts {
        let (number, keyword) = match part {
            ProofPart::Reached(number) => (number, ""),
            ProofPart::AtRest(number) => (number, "finally "),
            ProofPart::Required(_) | ProofPart::Reordered(_) => continue,
        };
        let cube = &outline.cubes[&number];
        let is_obvious = stated.contains(cube) || (!limits.guesses && is_routine(context, cube));
        if !is_obvious && cubes::is_writable(cube, program, rules) {
            let position = outline.ordered.iter().position(|&other| other == number);
            let place = (keyword, position.unwrap_or(usize::MAX), number);
            lemmas.push((place, format!("{keyword}{}", ledger.describe_forbidden(cube))));
        }
    }
    lemmas.sort();
    lemmas.into_iter().map(|(_, text)| text).collect()
}
