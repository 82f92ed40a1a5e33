//! The interface of a proof rule, and what a rule gets to work with.
//!
//! A [`Rule`] reduces a claim to *obligations*, which are queries that must have no model. They
//! follow from the program and an [`Outline`], in which the rule notes whatever it has chosen. The
//! search finds an outline and refutes its obligations. `--recheck` reads the outline from a
//! certificate, and derives the obligations again.
//!
//! # Adding a rule
//!
//! 1. Write a file in `rules/` that opens with the soundness argument, such as `directly.rs`:
//!
//!    ```ignore
//!    //! Refutes a violation without any induction hypothesis. That is sound because each run is
//!    //! a model of the axioms, which for a safety claim allow the declared faults.
//!
//!    use super::run_axioms::query;
//!    use crate::claims::{ClaimId, Ledger, Outline, RuleName};
//!    use crate::rule::{Prover, Query, QueryExtent, Rule};
//!
//!    pub(super) struct Directly;
//!
//!    impl Rule for Directly {
//!        fn name(&self) -> RuleName {
//!            RuleName::Own { name: "directly", reason: "no run has a violation" }
//!        }
//!
//!        fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool {
//!            !ledger.is_about_fair_runs(claim)
//!        }
//!
//!        fn obligations(
//!            &mut self,
//!            prover: &mut Prover<'_>,
//!            claim: ClaimId,
//!            _: &mut Outline,
//!        ) -> Option<Vec<Query>> {
//!            let axioms = query(&prover.ledger, claim, &[], QueryExtent::All);
//!            Some(vec![Query { title: "no run has a violation".to_string(), axioms }])
//!        }
//!    }
//!    ```
//!
//! 2. Add the line `mod directly; directly::Directly,` to the table in `rules.rs`.
//!
//! The rule now gets one turn at each property and lemma, before all standard rules, so it cannot
//! use what those prove. For an induction hypothesis, pass `&[claim]` to `query`, and for axioms of
//! your own, see [`crate::axioms`]. The fields of its struct are its state, and it can override
//! [`Rule::prove`] to search for an outline. [`checked_obligations`] guards it against some
//! mistakes.
//!
//! Certificates name the rule. Answers give its `reason` and cite it as `run-axioms`, and
//! `--without run-axioms` switches it off. Its proofs cover only the declared faults, which may be
//! fewer than a standard rule would cover. They list the assumptions of their axioms and all that
//! the translation has built in.
//!
//! A rule that is to stay needs a wrong program for each of its conditions, in
//! `tests/differential/proofs/obligations.rs`, and a row in the survey. A [`Mechanism`] of the same
//! name gives it its own switch. To be cited by name, to get a [place](crate::rations) later in the
//! schedule, or to work on confluence, it must become a [standard](RuleName::Standard) rule.

use crate::claims::{ClaimEvidence, ClaimId, Ledger, Outline, RuleName, used_claims};
use crate::context::{Context, covers_fair_runs};
use crate::guess::Guesser;
use crate::meter::{Meter, Metered};
use crate::rations;
use semantics::mechanism::Mechanism;
use smt::instantiation::{PortfolioEntry, QueryResult};
use smt::terms::{Axiom, AxiomSource};
use std::sync::Arc;

/// One way to prove claims about all instances.
pub(crate) trait Rule {
    fn name(&self) -> RuleName;

    /// Whether the rule may be tried on a claim. Neither the search nor `--recheck` goes on if not,
    /// so this or [`Self::obligations`] must refuse the faults and features that it does not cover.
    fn applies(&self, ledger: &Ledger<'_>, claim: ClaimId) -> bool;

    /// Returns the queries whose refutations prove a claim, or `None` if it has no proof with this
    /// outline. The outline may come from a certificate, so it is not trusted.
    ///
    /// **Soundness.** A proved claim may be used through an axiom whose source it is, or else must
    /// be added to [`Outline::needs`]. A safety claim must not use one about fair runs, because its
    /// own run may be unfair or cut off. An assumption must be the source of an axiom.
    fn obligations(
        &mut self,
        prover: &mut Prover<'_>,
        claim: ClaimId,
        outline: &mut Outline,
    ) -> Option<Vec<Query>>;

    /// Looks for a proof of one claim, with the work that the meter allows. By default, it refutes
    /// the obligations of the empty outline.
    fn prove(&mut self, prover: &mut Prover<'_>, claim: ClaimId) -> Option<ClaimEvidence> {
        let mut outline = Outline::default();
        let mut queries = Vec::new();
        for Query { title, axioms } in checked_obligations(self, prover, claim, &mut outline)? {
            let effort = prover.meter.effort(rations::ALL);
            let result = prover.meter.refute(vec![PortfolioEntry::only(axioms)], effort);
            let QueryResult::Unsatisfiable(mut refutation) = result else { return None };
            prover.meter.trim(&mut refutation, effort.work);
            outline.needs.extend(used_claims(&refutation).filter(|&used| used != claim));
            queries.push((title, Arc::new(refutation)));
        }
        let is_grounded = prover.ledger.unproved_among(&outline.needs).is_empty();
        is_grounded.then(|| ClaimEvidence { rule: self.name(), outline, queries, reason: None })
    }

    /// Tries some open claims, and enters its proofs in the ledger. A rule overrides this instead
    /// of [`Self::prove`] if it proves several claims at once.
    fn attempt(&mut self, prover: &mut Prover<'_>, claims: &[ClaimId]) {
        for &claim in claims {
            if let Some(evidence) = self.prove(prover, claim) {
                prover.ledger[claim].evidence = Some(evidence);
            }
        }
    }
}

/// Returns [`Rule::obligations`]. A rule that is not standard gets only what cannot be misused:
///
/// - claims that the program states, and those about fair runs only if the axioms cover them;
/// - for a safety claim, no claim about fair runs;
/// - its own claim only as an induction hypothesis, whose name starts with `hypothesis.`.
///
/// Leaving out an axiom is always sound. The rule must also have at least one obligation.
pub(crate) fn checked_obligations(
    rule: &mut (impl Rule + ?Sized),
    prover: &mut Prover<'_>,
    claim: ClaimId,
    outline: &mut Outline,
) -> Option<Vec<Query>> {
    if let RuleName::Standard(_) = rule.name() {
        return rule.obligations(prover, claim, outline);
    }
    let entry = &prover.ledger[claim];
    let is_fair = entry.claim.is_about_fair_runs();
    if entry.property.or(entry.hint).is_none()
        || (is_fair && !covers_fair_runs(prover.context.program))
    {
        return None;
    }

    let mut queries = rule.obligations(prover, claim, outline)?;
    let is_usable = |used| used != claim && (is_fair || !prover.ledger.is_about_fair_runs(used));
    for query in &mut queries {
        query.axioms.retain(|axiom| match axiom.source {
            AxiomSource::Claim(used) if used == claim.index() => {
                axiom.name.starts_with("hypothesis.")
            }
            AxiomSource::Claim(used) => is_usable(ClaimId::new(used)),
            _ => true,
        });
    }
    (!queries.is_empty() && outline.needs.iter().copied().all(is_usable)).then_some(queries)
}

/// An obligation as axioms, which must have no model.
pub(crate) struct Query {
    /// What its refutation shows, as a sentence without a period.
    pub title: String,
    pub axioms: Vec<Axiom>,
}

/// The predicates about which a query has axioms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum QueryExtent {
    /// Those on which its claims and the assumptions depend.
    Cone,
    /// All of them. Checking a certificate needs this, because the original query may have had
    /// axioms for the sake of a claim that the certificate leaves out.
    All,
}

/// What the rules of an attempt share. Whatever only one of them needs belongs in its own struct.
pub(crate) struct Prover<'p> {
    pub context: &'p Context<'p>,
    pub ledger: Ledger<'p>,
    pub meter: Meter,
    pub guesser: Guesser<'p>,
}

impl<'p> Prover<'p> {
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        Prover {
            context,
            ledger: Ledger::new(context),
            meter: Meter::new(context.limits, context.budget),
            guesser: Guesser::new(context),
        }
    }

    /// Lets a rule try those of some claims that are open and that it applies to, unless it is
    /// switched off.
    pub(crate) fn apply(&mut self, rule: &mut dyn Rule, claims: &[ClaimId]) {
        let switch = Mechanism::named(rule.name().text()).unwrap_or(Mechanism::RunAxioms);
        let mut open = self.ledger.unproved_among(claims);
        open.retain(|&claim| rule.applies(&self.ledger, claim));
        if self.context.uses(switch) && !open.is_empty() {
            rule.attempt(self, &open);
        }
    }
}

impl Metered for Prover<'_> {
    fn meter(&mut self) -> &mut Meter {
        &mut self.meter
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ProofLimits, ProofTask};
    use smt::terms::SmtTerm;

    /// Assumes both claims of the program, whichever it is asked for.
    struct Careless;

    impl Rule for Careless {
        fn name(&self) -> RuleName {
            RuleName::Own { name: "careless", reason: "" }
        }

        fn applies(&self, _: &Ledger<'_>, _: ClaimId) -> bool {
            true
        }

        fn obligations(
            &mut self,
            _: &mut Prover<'_>,
            _: ClaimId,
            _: &mut Outline,
        ) -> Option<Vec<Query>> {
            let assume = |id| {
                Axiom::fact("claim", SmtTerm::truth(false)).because(AxiomSource::Claim(id), "")
            };
            Some(vec![Query { title: String::new(), axioms: vec![assume(0), assume(1)] }])
        }
    }

    fn axioms_left(claim: usize, crashes: u32) -> Option<usize> {
        let text = "nodes a; never bad; finally good; p(#a, 1); good() :- p(1); bad() :- p(2);";
        let program = &mut model::program(text).expect("a program");
        program.faults.crashes = crashes;
        let analysis = &classifier::analyze(program);
        let task = ProofTask {
            program,
            analysis,
            properties: &[],
            outcome: false,
            theory: crate::theory::RUNS,
        };
        let budget = Default::default();
        let context = Context::new(task, ProofLimits::FIRST, &budget);
        let prover = &mut Prover::new(&context);
        let queries = checked_obligations(
            &mut Careless,
            prover,
            ClaimId::new(claim),
            &mut Outline::default(),
        )?;
        Some(queries[0].axioms.len())
    }

    #[test]
    fn a_new_rule_gets_neither_its_own_claim_nor_fairness_that_a_run_may_lack() {
        assert_eq!(
            [axioms_left(0, 0), axioms_left(1, 0), axioms_left(1, 1)],
            [Some(0), Some(1), None]
        );
    }
}
