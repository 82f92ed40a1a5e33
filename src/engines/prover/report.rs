//! The result of an *attempt*, or one call of the prover: for each goal, what its proof rests on,
//! or how it might fail.

use crate::claims::confluence::ConfluenceClaim::{Ever, Late};
use crate::claims::lemma::Lemma;
use crate::claims::outline::Outline;
use crate::claims::{ClaimId, ProofClaim, Prover};
use crate::confluence::Agreement;
use crate::counterexample::{self, CandidateCounterexample};
use crate::cubes;
use crate::induction::HintStatus;
use crate::support::ProvedGoal;
use crate::translate::rules::{PredicateId, ProofAssumption, predicate_of};
use classifier::Theorem;
use classifier::proof_rule::ProofRules;
use dedalus::program::cube::Cube;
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

/// The faults under which a proved property also holds, in any number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FaultCoverage {
    /// Messages are lost.
    pub omissions: bool,
    /// Nodes stop.
    pub crashes: bool,
    /// Messages are duplicated.
    pub duplications: bool,
    /// Nodes restart.
    pub restarts: bool,
}

/// What a proof rests on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProofBasis {
    /// The assumptions that it uses.
    pub assumptions: BTreeSet<ProofAssumption>,
    /// The proof rules that it uses.
    pub rules: ProofRules,
    /// The indices of the other properties and the lemmas of the program that it uses.
    pub properties: Vec<usize>,
    /// The lemmas that were guessed for it, each as `never` and a body.
    pub lemmas: Vec<String>,
    /// The guessed conjuncts of its inductive invariant, each as `never` and a body.
    pub invariants: Vec<String>,
    /// Why it follows by catch-up, commuting updates or quiescence, in words.
    pub reasons: Vec<String>,
    /// The relations on which it shows that all runs agree.
    pub agreed: Vec<RelationId>,
    /// The faults that it covers.
    pub coverage: FaultCoverage,
}

impl ProofBasis {
    /// Returns the theorem that an answer cites for the goal.
    pub fn theorem(&self) -> Theorem {
        Theorem::Proof(self.rules)
    }
}

impl Prover<'_> {
    /// Ends the attempt. `agreement` is its result for confluence, if it has tried that.
    pub(crate) fn into_report(mut self, agreement: Option<Agreement>) -> ProverReport {
        let mut report = ProverReport::default();
        let mut used = BTreeSet::new();
        for &property in self.task.properties {
            let Some(claim) = self.claim_of(property) else { continue };
            let status = if self.is_proved(claim) {
                ProofStatus::Proved(self.summarize_proof(ProvedGoal::Property(claim), &mut used))
            } else {
                ProofStatus::Open(self.candidate_counterexample(claim))
            };
            report.properties.push((property, status));
        }

        match agreement {
            Some(Agreement::Proved(claims)) => {
                // No property rests on polarity, so this leaves the proofs above as they are.
                if self.limits.prefers_queries {
                    self.replace_polarity(&claims);
                }
                let proof = self.summarize_proof(ProvedGoal::Confluence(&claims), &mut used);
                report.outcome = Some(ProofStatus::Proved(proof));
            }
            Some(Agreement::Open(claim)) if self.route.failures.contains_key(&claim) => {
                // A stated outcome has told this story already.
                let is_told = self.property_claims().any(|goal| goal == claim);
                let candidate = if is_told { None } else { self.candidate_counterexample(claim) };
                report.outcome = Some(ProofStatus::Open(candidate));
            }
            Some(Agreement::Open(claim)) => {
                let candidate = self.candidate_counterexample(claim);
                report.outcome = Some(ProofStatus::Open(candidate));
                let subjects = self.entries[claim].claim.predicates().into_iter();
                report.differing = subjects
                    .chain(self.output_predicates())
                    .find_map(|subject| self.rules.predicates[subject].relation);
            }
            None => {}
        }

        let is_last_attempt = self.limits.is_last || self.has_run_out || !report.has_open_goal();
        if self.limits.shows_failures() && is_last_attempt {
            report.hints = self.judge_hints();
        }
        if self.budget.check().is_err() {
            report.retain_goals(ProofStatus::survives_interruption);
        }

        // Confluence needs no claim at all if there are no outputs.
        let has_proof = !used.is_empty() || report.confluence_proof().is_some();
        if self.limits.certifies && has_proof {
            report.certificate = self.certificate(&used);
        }
        tracing::debug!(
            claims = self.entries.len(),
            proved = self.proved_claims().count(),
            queries = self.queries,
            work = self.work_spent,
            "finished a proof attempt"
        );
        ProverReport {
            queries: self.queries,
            work: self.work_spent,
            route_work: self.route.work,
            has_run_out: self.has_run_out,
            ..report
        }
    }

    /// Returns how an open claim might fail, as far as the solver could tell.
    fn candidate_counterexample(&self, claim: ClaimId) -> Option<CandidateCounterexample> {
        // Other claims may be waiting for a lemma that has failed.
        if let Some((position, status)) = &self.route.failed_lemma {
            let is_to_blame = self.lemmas[*position].claim == Some(claim);
            return if is_to_blame { status.counterexample() } else { None };
        }
        if let Some(failure) = self.route.failures.get(&claim) {
            return failure.clone();
        }

        let entry = &self.entries[claim];
        if let Some(candidate) = &entry.counterexample {
            return Some(candidate.clone());
        }
        // A prerequisite is an easier lemma that must be proved before the claim is tried. While
        // one is open, the latest model is therefore found in its entry.
        let open_prerequisite =
            entry.prerequisites.iter().copied().find(|&lemma| !self.is_proved(lemma));
        let model = self.entries[open_prerequisite.unwrap_or(claim)].last_query.model.as_ref()?;
        Some(counterexample::from_run(self.task.program, &self.rules, model))
    }

    /// Returns what the proof of a goal rests on, and adds the claims of its support to `used`.
    fn summarize_proof(
        &mut self,
        goal: ProvedGoal<'_>,
        used: &mut BTreeSet<ClaimId>,
    ) -> ProofBasis {
        let support = self.collect_support(goal);
        used.extend(support.claims.keys());
        let mut proof = self.basis_of(goal, &support);

        for (&claim, justification) in &support.claims {
            let entry = &self.entries[claim];
            let is_goal = matches!(goal, ProvedGoal::Property(property) if property == claim);
            if !is_goal {
                proof.properties.extend(entry.property);
            }
            if entry.guess.is_some() {
                proof.lemmas.push(self.describe(claim));
            }
            proof.reasons.extend(entry.reason.clone().or_else(|| self.catch_up_reason(claim)));
            if let Some(outline) = &justification.outline {
                proof.invariants.extend(self.describe_guessed_invariants(outline));
            }
            if let ProofClaim::Confluence(Ever(predicate) | Late(predicate)) = entry.claim
                && !self.structure.is_deterministic[predicate]
            {
                proof.agreed.extend(self.rules.predicates[predicate].relation);
            }
        }

        // List the relations in the order of their dependencies.
        proof.agreed.sort_by_key(|&id| (self.structure.component[predicate_of(id)], id));
        proof.agreed.dedup();
        proof.reasons.dedup();
        proof
    }

    /// Returns the conjuncts of an inductive invariant that the user has not written, but could.
    fn describe_guessed_invariants(&self, outline: &Outline) -> Vec<String> {
        let mut stated = cubes::key_violations(self.task.program, &self.rules);

        stated.extend(
            ClaimId::range(self.entries.len()).filter_map(|claim| self.forbidden_cube(claim)),
        );
        stated.extend(cubes::dead_facts(&self.rules));
        stated.extend(self.rules.restated_lemmas.values().cloned());
        stated.extend(self.rules.static_lemmas.values().cloned());
        stated.extend_from_slice(self.routine.as_deref().unwrap_or_default());
        stated.extend(self.rules.hints_of(HintKind::States).cloned());
        outline
            .cubes
            .values()
            .filter(|cube| {
                !stated.contains(cube) && cubes::is_writable(cube, self.task.program, &self.rules)
            })
            .map(|cube| self.describe_forbidden(cube))
            .collect()
    }

    fn describe_forbidden(&self, cube: &Cube) -> String {
        format!("never {}", cubes::show(cube, self.task.program, &self.rules))
    }

    /// Returns a claim in words.
    pub(crate) fn describe(&self, claim: ClaimId) -> String {
        let entry = &self.entries[claim];
        if let Some(property) = self.property_of(claim) {
            return self.task.program.show_property(property);
        }
        if let Some(guess) = &entry.guess {
            return self.describe_forbidden(guess);
        }
        if let Some(hint) = entry.hint.or(entry.implied_by) {
            return self.describe_forbidden(&self.rules.hints[hint].cube);
        }

        let name = |predicate: PredicateId| &self.rules.predicates[predicate].name;
        match entry.claim {
            ProofClaim::Invariant(ref cube) => self.describe_forbidden(cube),
            ProofClaim::Confluence(ref claim) => claim
                .describe(&format!("`{}`", claim.predicates().into_iter().map(name).join("`, `"))),
            ProofClaim::SameAtRest(_) => "all runs come to rest with the same outputs".to_string(),
            ProofClaim::Never(Lemma { spreading: Some(spreading), .. }) => {
                format!("each fact of `{}` reaches all replicas", name(spreading.predicate))
            }
            // Only strengthened properties are left.
            ProofClaim::Never(_) | ProofClaim::Snapshots(..) => {
                "the body of a property has no match, even at different times".to_string()
            }
        }
    }
}
