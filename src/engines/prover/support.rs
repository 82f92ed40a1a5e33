//! Works out what a proof rests on: its assumptions, its proof rules, and the faults that it
//! covers.
//!
//! All three follow from the *support* of the proof, which is the claims and axioms that it uses,
//! directly or not. The search reads the support off its refutations, and the
//! [check of a certificate](crate::certificate) off the assertions, so both state the same theorem.
//!
//! **Soundness.** An assumption may be left out of a theorem only if the proof holds without it.
//! It can enter a proof in four ways, and [`Prover::used_assumptions`] looks for each:
//!
//! 1. It is the [source](AxiomSource::Assumption) of an axiom.
//! 2. It says that a predicate is shared, which the translation builds into that predicate and
//!    into all views of it. So it counts whenever a claim or an axiom depends on the predicate.
//! 3. It is an order of deliveries that spares some updates from having to commute.
//! 4. It says that inputs end, which every rule about fair runs takes for granted.

use crate::claims::outline::Outline;
use crate::claims::{ClaimEvidence, ClaimId, ProofClaim, Prover};
use crate::confluence::BY_POLARITY;
use crate::translate::rules::{
    ClauseLiteral, PredicateId, ProofAssumption, Statement, TimeDomain, predicate_of,
};
use crate::{FaultCoverage, ProofBasis};
use classifier::proof_rule::{ProofRule, ProofRules};
use dedalus::program::Feature;
use dedalus::program::cube::Cube;
use smt::instantiation::Refutation;
use smt::terms::{Axiom, AxiomSource, SmtTerm, TermHead};
use std::collections::{BTreeMap, BTreeSet};

/// What a [`ProofBasis`] is for.
#[derive(Clone, Copy)]
pub(crate) enum ProvedGoal<'c> {
    Property(ClaimId),
    /// Confluence, which follows from these claims.
    Confluence(&'c [ClaimId]),
    /// A hint, which needs these claims.
    Hint(&'c [ClaimId]),
}

/// What the proof of one claim uses directly.
#[derive(Debug, Clone, Default)]
pub(crate) struct Justification {
    /// `None` for an argument that only passes on the results of other claims.
    pub rule: Option<ProofRule>,
    /// The claims that it uses, in full or as induction hypotheses.
    pub claims: BTreeSet<ClaimId>,
    /// The outline of a proof from obligations about steps.
    pub outline: Option<Outline>,
    /// The sources of its axioms.
    sources: BTreeSet<AxiomSource>,
    /// The names of the functions in these axioms.
    symbols: BTreeSet<String>,
}

impl Justification {
    /// Starts a justification by a rule, without any axioms so far.
    pub(crate) fn by(rule: ProofRule) -> Self {
        Justification { rule: Some(rule), ..Justification::default() }
    }

    /// Returns the justification by an argument without a query.
    pub(crate) fn by_argument(reason: &str, premises: &[ClaimId]) -> Self {
        Justification {
            rule: (reason == BY_POLARITY).then_some(ProofRule::TemporalPolarity),
            claims: premises.iter().copied().collect(),
            ..Justification::default()
        }
    }

    /// Starts a justification by obligations about steps, without any axioms so far.
    pub(crate) fn by_steps(rule: ProofRule, outline: Outline) -> Self {
        let claims = outline.needs.iter().copied().collect();
        Justification { claims, outline: Some(outline), ..Justification::by(rule) }
    }

    /// Records that a query asserts an instance of an axiom.
    pub(crate) fn add_axiom(&mut self, axiom: &Axiom) {
        self.sources.insert(axiom.source);
        if let AxiomSource::Claim(used) = axiom.source {
            self.claims.insert(ClaimId::new(used));
        }

        let add_symbol = &mut |term: &SmtTerm| {
            if let TermHead::Function(function) = term.head() {
                self.symbols.insert(function.name.clone());
            }
        };
        axiom.premise.visit(add_symbol);
        axiom.conclusion.visit(add_symbol);
    }

    fn with_refutations<'r>(mut self, refutations: impl Iterator<Item = &'r Refutation>) -> Self {
        for axiom in refutations.flat_map(Refutation::used_axioms) {
            self.add_axiom(axiom);
        }
        self
    }
}

/// Everything that a proof uses.
pub(crate) struct Support {
    /// The claims with their justifications. This includes the claims of the goal itself.
    pub claims: BTreeMap<ClaimId, Justification>,
}

impl Support {
    /// Follows the proof of a goal through all claims that it uses.
    pub(crate) fn new(
        goal: ProvedGoal<'_>,
        mut justify: impl FnMut(ClaimId) -> Justification,
    ) -> Self {
        let mut worklist = match goal {
            ProvedGoal::Property(claim) => vec![claim],
            ProvedGoal::Confluence(claims) | ProvedGoal::Hint(claims) => claims.to_vec(),
        };
        let mut claims = BTreeMap::new();
        while let Some(claim) = worklist.pop() {
            claims.entry(claim).or_insert_with(|| {
                let justification = justify(claim);
                worklist.extend(&justification.claims);
                justification
            });
        }
        Support { claims }
    }

    fn uses(&self, source: AxiomSource) -> bool {
        self.claims.values().any(|justification| justification.sources.contains(&source))
    }

    fn rules(&self) -> ProofRules {
        let used = self.claims.values().filter_map(|justification| justification.rule);
        let needs_no_rule = used.clone().next().is_none();
        if needs_no_rule {
            ProofRules::from_iter([ProofRule::Dependencies])
        } else {
            used.collect()
        }
    }
}

impl Prover<'_> {
    /// Returns what the proof of a claim uses directly.
    pub(crate) fn justification(&self, claim: ClaimId) -> Justification {
        let evidence = self.entries[claim].evidence.as_ref();
        let (start, queries) = match evidence.expect("internal error: a claim without a proof") {
            ClaimEvidence::Argument { reason, premises } => {
                return Justification::by_argument(reason, premises);
            }
            ClaimEvidence::Query(refutation) => {
                let only = std::iter::once(&**refutation);
                return Justification::by(ProofRule::RunAxioms).with_refutations(only);
            }
            ClaimEvidence::CatchUp(queries) => (Justification::by(ProofRule::CatchUp), queries),
            ClaimEvidence::Steps(outline, queries) => (
                Justification::by_steps(self.rule_of(claim, outline), Outline::clone(outline)),
                queries,
            ),
        };
        start.with_refutations(queries.iter().map(|(_, refutation)| &**refutation))
    }

    /// Returns the rule by which an outline proves a claim.
    pub(crate) fn rule_of(&self, claim: ClaimId, outline: &Outline) -> ProofRule {
        if self.forbidden_cube(claim).is_some() {
            ProofRule::Induction
        } else if outline.measures.is_some() {
            ProofRule::Quiescence
        } else {
            ProofRule::CommutingUpdates
        }
    }

    /// Returns the support of a goal that this attempt has proved. For a certificate, the
    /// refutations are first reduced to unsatisfiable cores.
    pub(crate) fn collect_support(&mut self, goal: ProvedGoal<'_>) -> Support {
        Support::new(goal, |claim| {
            if let Some(ClaimEvidence::Query(refutation)) = &mut self.entries[claim].evidence
                && self.limits.certifies
            {
                let work = refutation.trim(self.limits.query, self.budget);
                self.spend(work);
            }
            self.justification(claim)
        })
    }

    /// Returns the assumptions, rules and faults of a proof, without any explanations.
    pub(crate) fn basis_of(&self, goal: ProvedGoal<'_>, support: &Support) -> ProofBasis {
        let assumptions = self.used_assumptions(goal, support);
        let coverage = self.covered_faults(goal, support, &assumptions);
        ProofBasis { assumptions, rules: support.rules(), coverage, ..ProofBasis::default() }
    }

    /// Returns the assumptions of a hint whose proof uses these claims, and axioms with these
    /// sources.
    pub(crate) fn assumptions_of_hint(
        &mut self,
        claims: &[ClaimId],
        sources: BTreeSet<AxiomSource>,
    ) -> BTreeSet<ProofAssumption> {
        let goal = ProvedGoal::Hint(claims);
        let support = self.collect_support(goal);
        let mut assumptions = self.used_assumptions(goal, &support);
        for (index, (assumption, _)) in self.rules.assumptions.iter().enumerate() {
            if sources.contains(&AxiomSource::Assumption(index)) {
                assumptions.insert(assumption.clone());
            }
        }
        assumptions
    }

    /// Returns the predicates on which a goal and the claims of its support depend.
    fn cone_of(&self, goal: ProvedGoal<'_>, support: &Support) -> BTreeSet<PredicateId> {
        let claims = support.claims.keys().map(|&claim| &self.entries[claim].claim);
        let mut roots: Vec<PredicateId> = claims.flat_map(ProofClaim::predicates).collect();
        match goal {
            ProvedGoal::Property(_) => {}
            ProvedGoal::Confluence(_) => roots.extend(self.output_predicates()),
            // The steps of the transition system can read any predicate.
            ProvedGoal::Hint(_) => roots.extend(PredicateId::range(self.rules.predicates.len())),
        }
        self.structure.cone(roots)
    }

    fn needs_fairness(&self, goal: ProvedGoal<'_>) -> bool {
        match goal {
            ProvedGoal::Property(claim) => self.is_about_fair_runs(claim),
            ProvedGoal::Confluence(_) => true,
            ProvedGoal::Hint(_) => false,
        }
    }

    pub(crate) fn used_assumptions(
        &self,
        goal: ProvedGoal<'_>,
        support: &Support,
    ) -> BTreeSet<ProofAssumption> {
        let read = self.predicates_read_by(goal, support);
        let mut assumptions = BTreeSet::new();
        for (index, (assumption, statement)) in self.rules.assumptions.iter().enumerate() {
            let is_built_in =
                matches!(statement, Statement::Shared(shared) if read.contains(shared));
            if is_built_in || support.uses(AxiomSource::Assumption(index)) {
                assumptions.insert(assumption.clone());
            }
        }

        let outlines = support.claims.values().flat_map(|justification| &justification.outline);
        assumptions.extend(outlines.filter_map(|outline| outline.order.clone()));
        if self.needs_fairness(goal) {
            assumptions.extend(self.finite_inputs());
        }
        assumptions
    }

    /// Returns the predicates on which a proof's claims, axioms and invariants depend.
    fn predicates_read_by(&self, goal: ProvedGoal<'_>, support: &Support) -> BTreeSet<PredicateId> {
        let mut read = self.cone_of(goal, support);
        for (index, (_, statement)) in self.rules.assumptions.iter().enumerate() {
            if let Statement::Never(body) = statement
                && support.uses(AxiomSource::Assumption(index))
            {
                read.extend(self.structure.cone(body.iter().filter_map(ClauseLiteral::predicate)));
            }
        }

        for (&claim, justification) in &support.claims {
            // A query can have axioms about rules on which its claim does not depend.
            let mentioned = self.rules.predicates_where(|predicate| {
                predicate.time == TimeDomain::Static
                    && justification.symbols.contains(&format!("r.{}", predicate.name))
            });
            read.extend(self.structure.cone(mentioned));

            let entry = &self.entries[claim];
            if matches!(entry.claim, ProofClaim::Confluence(_))
                || justification.rule == Some(ProofRule::CatchUp)
            {
                read.extend(self.global_cone(
                    entry.claim.predicates().into_iter().chain(self.optional_inputs()),
                ));
            }
            let Some(outline) = &justification.outline else { continue };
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
    fn finite_inputs(&self) -> impl Iterator<Item = ProofAssumption> {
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

        if support.rules().contains(ProofRule::CatchUp) {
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
        let reads_crashes =
            crashed.is_some_and(|crashed| self.cone_of(goal, support).contains(&crashed));
        FaultCoverage {
            omissions: declared.omissions || !assumptions.contains(&ProofAssumption::Fifo),
            crashes: declared.crashes || !reads_crashes,
            duplications: declared.duplications || !support.uses(AxiomSource::NoDuplicates),
            restarts: declared.restarts,
        }
    }
}
