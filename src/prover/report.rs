//! The result of an *attempt*, or one call of the prover: for each goal, what its proof rests on,
//! or how it might fail.
//!
//! An answer must name the assumptions that a proof uses, and the faults that it covers. Both
//! follow from the *support* of the proof: the claims and axioms that it uses, directly or not.

use crate::claims::{ClaimEvidence, ClaimId, Lemma, ProofClaim, Prover, used_claims};
use crate::confluence::Agreement;
use crate::confluence::ConfluenceClaim::{Ever, Late};
use crate::counterexample::{self, CandidateCounterexample};
use crate::induction::HintStatus;
use crate::induction::{Outline, cubes};
use crate::translate::rules::{
    ClauseLiteral, PredicateId, ProofAssumption, Statement, predicate_of,
};
use dedalus::program::cube::Cube;
use dedalus::program::{Feature, RelationId};
use itertools::Itertools as _;
use smt::terms::AxiomSource;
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
    /// Whether [`crate::ProofLimits::total`] has cut the attempt short.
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

/// What a [`ProofBasis`] is for.
#[derive(Clone, Copy)]
enum ProvedGoal<'c> {
    Property(ClaimId),
    /// Confluence, which follows from these claims.
    Confluence(&'c [ClaimId]),
    /// A hint, which needs these claims.
    Hint(&'c [ClaimId]),
}

/// Everything that a proof uses.
struct Support {
    /// This includes the claims of the goal itself.
    claims: BTreeSet<ClaimId>,
    /// The sources of the axioms in the refutations for these claims.
    sources: BTreeSet<AxiomSource>,
    /// The predicates on which the goal and these claims depend.
    cone: BTreeSet<PredicateId>,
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
                let proof = self.summarize_proof(ProvedGoal::Confluence(&claims), &mut used);
                report.outcome = Some(ProofStatus::Proved(proof));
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
        if self.limits.certifies && self.limits.simulates && is_last_attempt {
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
            has_run_out: self.has_run_out,
            ..report
        }
    }

    /// Returns how an open claim might fail, as far as the solver could tell.
    fn candidate_counterexample(&self, claim: ClaimId) -> Option<CandidateCounterexample> {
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
        used.extend(&support.claims);
        let assumptions = self.used_assumptions(goal, &support);
        let coverage = self.covered_faults(goal, &support, &assumptions);
        let mut proof = ProofBasis { assumptions, coverage, ..ProofBasis::default() };

        for &claim in &support.claims {
            let entry = &self.entries[claim];
            let is_goal = matches!(goal, ProvedGoal::Property(property) if property == claim);
            if !is_goal {
                proof.properties.extend(entry.property);
            }
            if entry.guess.is_some() {
                proof.lemmas.push(self.describe(claim));
            }
            proof.reasons.extend(entry.reason.clone().or_else(|| self.catch_up_reason(claim)));
            if let Some(ClaimEvidence::Steps(outline, _)) = &entry.evidence {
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
        proof
    }

    /// Follows the proof of a goal through all claims that it uses. For a certificate, their
    /// refutations are first reduced to unsatisfiable cores.
    fn collect_support(&mut self, goal: ProvedGoal<'_>) -> Support {
        let mut worklist = match goal {
            ProvedGoal::Property(claim) => vec![claim],
            ProvedGoal::Confluence(claims) | ProvedGoal::Hint(claims) => claims.to_vec(),
        };
        let mut claims = BTreeSet::new();
        let mut sources = BTreeSet::new();
        while let Some(claim) = worklist.pop() {
            if !claims.insert(claim) {
                continue;
            }
            match &mut self.entries[claim].evidence {
                Some(ClaimEvidence::Query(refutation)) => {
                    if self.limits.certifies {
                        self.work_spent += refutation.trim(self.limits.query, self.budget);
                    }
                    worklist.extend(used_claims(refutation));
                    sources.extend(refutation.sources());
                }
                Some(ClaimEvidence::CatchUp(queries)) => {
                    for (_, refutation) in queries {
                        worklist.extend(used_claims(refutation));
                        sources.extend(refutation.sources());
                    }
                }
                Some(ClaimEvidence::Argument { premises, .. }) => worklist.extend(premises.iter()),
                Some(ClaimEvidence::Steps(outline, queries)) => {
                    worklist.extend(&outline.needs);
                    sources.extend(queries.iter().flat_map(|(_, refutation)| refutation.sources()));
                }
                None => unreachable!("internal error: a proof uses a claim that has none"),
            }
        }

        let mut roots: Vec<PredicateId> =
            claims.iter().flat_map(|&claim| self.entries[claim].claim.predicates()).collect();
        if let ProvedGoal::Confluence(_) = goal {
            roots.extend(self.output_predicates());
        }
        Support { claims, sources, cone: self.structure.cone(roots) }
    }

    /// Returns the assumptions of a hint whose proof uses these claims, and axioms with these
    /// sources.
    pub(crate) fn assumptions_of_hint(
        &mut self,
        claims: &[ClaimId],
        sources: BTreeSet<AxiomSource>,
    ) -> BTreeSet<ProofAssumption> {
        let goal = ProvedGoal::Hint(claims);
        let mut support = self.collect_support(goal);
        support.sources.extend(sources);
        // The steps of the transition system can read any predicate.
        support.cone.extend(PredicateId::range(self.rules.predicates.len()));
        self.used_assumptions(goal, &support)
    }

    fn needs_fairness(&self, goal: ProvedGoal<'_>) -> bool {
        match goal {
            ProvedGoal::Property(claim) => self.is_about_fair_runs(claim),
            ProvedGoal::Confluence(_) => true,
            ProvedGoal::Hint(_) => false,
        }
    }

    fn used_assumptions(
        &self,
        goal: ProvedGoal<'_>,
        support: &Support,
    ) -> BTreeSet<ProofAssumption> {
        let read = self.predicates_read_by(support);
        let mut assumptions = BTreeSet::new();
        for (index, (assumption, statement)) in self.rules.assumptions.iter().enumerate() {
            // That a predicate is shared is built into its translation, so no axiom shows its use.
            let is_built_in =
                matches!(statement, Statement::Shared(shared) if read.contains(shared));
            if is_built_in || support.sources.contains(&AxiomSource::Assumption(index)) {
                assumptions.insert(assumption.clone());
            }
        }

        for &claim in &support.claims {
            if let Some(ClaimEvidence::Steps(outline, _)) = &self.entries[claim].evidence {
                assumptions.extend(outline.order.clone());
            }
        }
        if self.needs_fairness(goal) {
            assumptions.extend(self.finite_inputs());
        }
        assumptions
    }

    /// Returns the predicates on which a proof's claims, assumptions and invariants depend.
    fn predicates_read_by(&self, support: &Support) -> BTreeSet<PredicateId> {
        let mut read = support.cone.clone();
        for (index, (_, statement)) in self.rules.assumptions.iter().enumerate() {
            if let Statement::Never(body) = statement
                && support.sources.contains(&AxiomSource::Assumption(index))
            {
                read.extend(self.structure.cone(body.iter().filter_map(ClauseLiteral::predicate)));
            }
        }

        for entry in support.claims.iter().map(|&claim| &self.entries[claim]) {
            if matches!(entry.claim, ProofClaim::Confluence(_))
                || matches!(entry.evidence, Some(ClaimEvidence::CatchUp(_)))
            {
                read.extend(self.global_cone(
                    entry.claim.predicates().into_iter().chain(self.optional_inputs()),
                ));
            }
            let Some(ClaimEvidence::Steps(outline, _)) = &entry.evidence else { continue };
            let mut roots = entry.claim.predicates();
            for ((_, predicate), _) in outline.cubes.values().flat_map(Cube::atoms) {
                roots.push(*predicate);
            }
            let follows_arrivals = true;
            read.extend(self.rules.dependencies(roots, &BTreeSet::new(), follows_arrivals));
        }
        read
    }

    /// Returns what each claim about fair runs takes for granted: that the `may` rules with a limit
    /// stop at some time.
    pub(crate) fn finite_inputs(&self) -> impl Iterator<Item = ProofAssumption> {
        let inputs = self.task.program.environment.inputs.iter().enumerate();
        inputs
            .filter(|(_, rule)| rule.limit.is_some())
            .map(|(index, _)| ProofAssumption::FiniteInputs(index))
    }

    fn covered_faults(
        &self,
        goal: ProvedGoal<'_>,
        support: &Support,
        assumptions: &BTreeSet<ProofAssumption>,
    ) -> FaultCoverage {
        let program = self.task.program;
        let declared = FaultCoverage {
            omissions: program.has(Feature::Omissions),
            crashes: program.has(Feature::Crashes),
            duplications: program.has(Feature::Duplications),
            restarts: program.has(Feature::Restarts),
        };
        if self.needs_fairness(goal) {
            // A proof about fair runs covers only declared faults, and never crashes.
            return FaultCoverage { crashes: false, ..declared };
        }

        let mut evidence = support.claims.iter().map(|&claim| &self.entries[claim].evidence);
        if evidence.any(|evidence| matches!(evidence, Some(ClaimEvidence::CatchUp(_)))) {
            return FaultCoverage::default();
        }

        // An eventual property that needs no fairness is a lemma with `notin`. It is about whole
        // runs, and a run with faults is only the beginning of one.
        if let ProvedGoal::Property(claim) = goal
            && self.property_of(claim).is_some_and(|property| property.kind.is_eventual())
        {
            return FaultCoverage::default();
        }

        // An invariant also holds under undeclared faults, unless its proof uses their absence.
        let crashed = program.environment.crashed.map(predicate_of);
        let reads_crashes = crashed.is_some_and(|crashed| support.cone.contains(&crashed));
        FaultCoverage {
            omissions: declared.omissions || !assumptions.contains(&ProofAssumption::Fifo),
            crashes: declared.crashes || !reads_crashes,
            duplications: declared.duplications
                || !support.sources.contains(&AxiomSource::NoDuplicates),
            restarts: declared.restarts,
        }
    }

    /// Returns the conjuncts of an inductive invariant that the user has not written, but could.
    fn describe_guessed_invariants(&self, outline: &Outline) -> Vec<String> {
        let mut stated = cubes::key_violations(self.task.program, &self.rules);

        stated.extend(
            ClaimId::range(self.entries.len()).filter_map(|claim| self.forbidden_cube(claim)),
        );
        stated.extend(cubes::dead_facts(&self.rules));
        stated.extend(self.rules.restated_lemmas.values().cloned());
        stated.extend_from_slice(self.routine.as_deref().unwrap_or_default());
        stated.extend_from_slice(&self.rules.hints);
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
            return self.describe_forbidden(&self.rules.hints[hint]);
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
