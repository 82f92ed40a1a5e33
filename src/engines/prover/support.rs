//! Works out what a proof rests on: its assumptions, its proof rules, and the faults that it
//! covers.
//!
//! All three follow from the *support* of the proof, which is the claims and axioms that it uses,
//! directly or not. The search reads the support off its refutations, and the
//! [check of a certificate](crate::certificate) off the assertions, so both state the same theorem.
//!
//! **Soundness.** An assumption may be left out of a theorem only if the proof holds without it.
//! It can enter a proof in four ways, and [`Support::assumptions`] looks for each:
//!
//! 1. It is the [source](AxiomSource::Assumption) of an axiom.
//! 2. It says that a predicate is shared, which the translation builds into that predicate and
//!    into all views of it. So it counts whenever a claim or an axiom depends on the predicate.
//! 3. A rule notes it in its outline: an order of deliveries that spares some updates from having
//!    to commute, or that the bounds of a cursor are integers.
//! 4. It says that inputs end, which every rule about fair runs takes for granted.

use crate::claims::{ClaimEntry, ClaimEvidence, ClaimId, Ledger, Outline, ProofClaim, RuleName};
use crate::context::Context;
use crate::cubes;
use crate::rule::Prover;
use crate::translate::{
    ClauseLiteral, PredicateId, PredicateSet, ProofAssumption, Statement, predicate_of,
};
use classifier::Theorem;
use classifier::proof_rule::{ProofRule, ProofRules};
use dedalus::program::{Feature, RelationId};
use itertools::Itertools as _;
use smt::terms::{Axiom, AxiomSource, SmtTerm, TermHead};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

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
    /// Connections break.
    pub disconnects: bool,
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
    /// Why it follows by rules such as catch-up or quiescence, in words.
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
#[derive(Debug, Clone)]
pub(crate) struct Justification {
    pub rule: RuleName,
    pub outline: Outline,
    /// The claims that it uses, in full or as induction hypotheses.
    pub claims: BTreeSet<ClaimId>,
    /// The sources of its axioms.
    sources: BTreeSet<AxiomSource>,
    /// The names of the functions in these axioms.
    symbols: BTreeSet<String>,
}

impl Justification {
    /// Starts a justification, without any axioms so far.
    pub(crate) fn new(rule: RuleName, outline: Outline) -> Self {
        let claims = outline.needs.iter().copied().collect();
        Justification { rule, outline, claims, sources: BTreeSet::new(), symbols: BTreeSet::new() }
    }

    /// Returns what the proof of an entry uses directly.
    pub(crate) fn of(entry: &ClaimEntry) -> Self {
        let ClaimEvidence { rule, outline, queries, .. } = entry.proof();
        let mut justification = Justification::new(*rule, outline.clone());
        for axiom in queries.iter().flat_map(|(_, refutation)| refutation.used_axioms()) {
            justification.add_axiom(axiom);
        }
        justification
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
}

/// Follows the proof of a goal through all claims that it uses, including its own.
pub(crate) fn follow_proof(
    goal: ProvedGoal<'_>,
    mut justify: impl FnMut(ClaimId) -> Justification,
) -> BTreeMap<ClaimId, Justification> {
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
    claims
}

/// Returns the assumptions of a hint whose proof uses these claims, and axioms with these sources.
pub(crate) fn assumptions_of_hint(
    prover: &mut Prover<'_>,
    claims: &[ClaimId],
    sources: BTreeSet<AxiomSource>,
) -> BTreeSet<ProofAssumption> {
    let mut assumptions = Support::collect(prover, ProvedGoal::Hint(claims)).assumptions();
    for (index, (assumption, _)) in prover.context.rules.assumptions.iter().enumerate() {
        if sources.contains(&AxiomSource::Assumption(index)) {
            assumptions.insert(assumption.clone());
        }
    }
    assumptions
}

/// Everything that the proof of a goal uses.
pub(crate) struct Support<'s> {
    pub ledger: &'s Ledger<'s>,
    pub goal: ProvedGoal<'s>,
    /// The result of [`follow_proof`].
    pub claims: BTreeMap<ClaimId, Justification>,
}

impl<'s> Support<'s> {
    /// Returns the support of a goal that this attempt has proved. For a certificate, refutations
    /// from the axioms about runs are first reduced to unsatisfiable cores.
    pub(crate) fn collect(prover: &'s mut Prover<'_>, goal: ProvedGoal<'s>) -> Self {
        let Prover { context, ledger, meter, .. } = prover;
        let claims = follow_proof(goal, |claim| {
            if let Some(evidence) = &mut ledger[claim].evidence
                && evidence.rule.is(ProofRule::RunAxioms)
                && context.limits.certifies
                && let Some(refutation) = Arc::get_mut(&mut evidence.queries[0].1)
            {
                meter.trim(refutation, context.limits.query);
            }
            Justification::of(&ledger[claim])
        });
        Support { ledger, goal, claims }
    }

    /// Returns the assumptions, rules and faults of the proof, without any explanations.
    pub(crate) fn basis(&self) -> ProofBasis {
        let assumptions = self.assumptions();
        let coverage = self.covered_faults(&assumptions);
        ProofBasis { assumptions, rules: self.rules(), coverage, ..ProofBasis::default() }
    }

    fn uses(&self, source: AxiomSource) -> bool {
        self.claims.values().any(|justification| justification.sources.contains(&source))
    }

    fn rules(&self) -> ProofRules {
        let used = self.claims.values().map(|justification| justification.rule.cited());
        let used = ProofRules::from_iter(used.filter(|&rule| rule != ProofRule::Dependencies));
        if used == ProofRules::default() {
            ProofRules::from_iter([ProofRule::Dependencies])
        } else {
            used
        }
    }

    /// Whether it uses a rule of which nothing is known here, so that we must assume the worst.
    fn has_own_rule(&self) -> bool {
        self.claims.values().any(|it| matches!(it.rule, RuleName::Own { .. }))
    }

    /// Returns the predicates on which the goal and the claims depend.
    fn cone(&self) -> PredicateSet {
        let context = self.ledger.context;
        let claims = self.claims.keys().map(|&claim| &self.ledger[claim].claim);
        let mut roots: Vec<PredicateId> = claims.flat_map(ProofClaim::predicates).collect();
        if let ProvedGoal::Confluence(_) = self.goal {
            roots.extend(context.output_predicates());
        }
        // The steps of the transition system can read any predicate.
        if matches!(self.goal, ProvedGoal::Hint(_)) || self.has_own_rule() {
            roots.extend(context.rules.predicate_ids());
        }
        context.structure.cone(roots)
    }

    fn needs_fairness(&self) -> bool {
        match self.goal {
            ProvedGoal::Property(claim) => self.ledger.is_about_fair_runs(claim),
            ProvedGoal::Confluence(_) => true,
            ProvedGoal::Hint(_) => false,
        }
    }

    pub(crate) fn assumptions(&self) -> BTreeSet<ProofAssumption> {
        let Context { program, rules, .. } = self.ledger.context;
        let read = self.predicates_read();
        let mut assumptions = BTreeSet::new();
        for (index, (assumption, statement)) in rules.assumptions.iter().enumerate() {
            let is_built_in =
                matches!(statement, Statement::Shared(shared) if read.contains(shared));
            if is_built_in || self.uses(AxiomSource::Assumption(index)) {
                assumptions.insert(assumption.clone());
            }
        }

        assumptions.extend(self.claims.values().flat_map(|it| it.outline.assumptions.clone()));
        if self.needs_fairness() {
            // Each claim about fair runs takes for granted that the `may` rules with a limit stop.
            let inputs = program.environment.inputs.iter();
            let finite = inputs.positions(|rule| rule.limit.is_some() && rule.fault.is_none());
            assumptions.extend(finite.map(ProofAssumption::FiniteInputs));
        }
        assumptions
    }

    /// Returns the predicates on which the claims, axioms and invariants depend.
    fn predicates_read(&self) -> PredicateSet {
        let context @ Context { rules, structure, .. } = self.ledger.context;
        let mut read = self.cone();
        for (index, (_, statement)) in rules.assumptions.iter().enumerate() {
            if let Statement::Never(body) = statement
                && self.uses(AxiomSource::Assumption(index))
            {
                read.extend(structure.cone(body.iter().filter_map(ClauseLiteral::predicate)));
            }
        }

        for (&id, Justification { rule, outline, symbols, .. }) in &self.claims {
            // A query can have axioms about rules on which its claim does not depend.
            let mentioned = rules.predicates_where(|predicate| {
                predicate.is_static() && symbols.contains(&format!("r.{}", predicate.name))
            });
            read.extend(structure.cone(mentioned));

            // Rules about steps also read the guards of inputs, and what cancels timers.
            let claim = &self.ledger[id].claim;
            let compares_runs =
                matches!(claim, ProofClaim::Confluence(_)) || rule.is(ProofRule::CatchUp);
            if compares_runs || !rule.is(ProofRule::RunAxioms) {
                let mut roots = claim.predicates();
                roots.extend(outline.cubes.values().flat_map(cubes::tables).map(|(_, read)| read));
                if compares_runs {
                    roots.extend(context.optional_inputs());
                }
                read.extend(rules.global_cone(roots));
            }
        }
        read
    }

    fn covered_faults(&self, assumptions: &BTreeSet<ProofAssumption>) -> FaultCoverage {
        let program = self.ledger.context.program;
        let declared = FaultCoverage {
            omissions: program.has(Feature::Omissions),
            crashes: program.has(Feature::Crashes),
            duplications: program.has(Feature::Duplications),
            restarts: program.has(Feature::Restarts),
            disconnects: program.has(Feature::Disconnects),
        };
        if self.needs_fairness() {
            // A proof about fair runs covers only declared faults, and never crashes.
            return FaultCoverage { crashes: false, ..declared };
        }

        if self.rules().contains(ProofRule::CatchUp) {
            return FaultCoverage::default();
        }

        // An eventual property that needs no fairness is a lemma with `notin`. It is about whole
        // runs, and a run with faults is only the beginning of one.
        if let ProvedGoal::Property(claim) = self.goal
            && self.ledger.property_of(claim).is_some_and(|property| property.kind.is_eventual())
        {
            return FaultCoverage::default();
        }

        // With connections, the rules for all other faults were switched off.
        if self.has_own_rule() || program.has(Feature::Connections) {
            return declared;
        }

        // An invariant also holds under undeclared faults, unless its proof uses their absence.
        let crashed = program.environment.crashed.map(predicate_of);
        let reads_crashes = crashed.is_some_and(|crashed| self.cone().contains(&crashed));
        FaultCoverage {
            omissions: declared.omissions || !assumptions.contains(&ProofAssumption::Fifo),
            crashes: declared.crashes || !reads_crashes,
            duplications: declared.duplications || !self.uses(AxiomSource::NoDuplicates),
            ..declared
        }
    }
}
