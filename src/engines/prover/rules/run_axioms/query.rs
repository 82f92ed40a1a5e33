//! Builds the *query* for a claim: a list of axioms whose refutation proves it.
//!
//! A query consists of a counterexample to the claim, the claims that were proved before, the
//! induction hypotheses, and the axioms about a run. So a claim can appear in three
//! forms. For `never bad`, they are:
//!
//! | Form | Meaning |
//! |---|---|
//! | [counterexample](counterexample_axioms) | `bad` has a fact at the position `now`. |
//! | [hypothesis](claim_axiom) | `bad` has no fact before `now`. |
//! | [proved claim](claim_axiom) | `bad` has no fact at any time. |

use crate::axioms::{
    BodyFormula, BodyTime, NEGATION_COST, RunSetting, SymbolicRun, existential_closure,
    integer_variable, late, now, with_background_axioms,
};
use crate::claims::{ClaimId, Ledger, Lemma, ProofClaim};
use crate::context::Context;
use crate::rule::QueryExtent;
use crate::translate::{ClauseAtom, ClauseLiteral, PredicateId, PredicateSet};
use dedalus::program::PropertyKind;
use smt::terms::{Axiom, AxiomSource, SmtTerm, Trigger};

/// In a safety query, the cost of adding a node to the snapshot although no formula reads its facts
/// there.
const UNREAD_NODE_COST: u8 = 4;

/// Returns axioms that have a model if a claim is violated, and `hypotheses` are not violated
/// earlier in the run.
pub(crate) fn query(
    ledger: &Ledger<'_>,
    claim: ClaimId,
    hypotheses: &[ClaimId],
    extent: QueryExtent,
) -> Vec<Axiom> {
    let context = ledger.context;
    let goal = &ledger[claim].claim;
    let run = run_for(context, goal);
    let cone = ledger.cone(claim);
    let mut axioms = counterexample_axioms(goal, &run);
    let mut predicates = cone.clone();
    predicates.extend(context.rules.predicates_in_assumptions());

    let is_usable = |&index: &ClaimId| is_usable_for(ledger, goal, &cone, index);
    let mut assume = |id: ClaimId, role: &str, before: Option<SmtTerm>| {
        let assumed = &ledger[id].claim;
        if let Some(axiom) = claim_axiom(assumed, format!("{role}.{id}"), &run, before) {
            predicates.extend(assumed.predicates());
            axioms.push(axiom.because(AxiomSource::Claim(id.index()), ledger.describe(id)));
        }
    };
    for id in ledger.proved_claims().filter(is_usable) {
        assume(id, "claim", None);
    }
    for id in hypotheses.iter().copied().filter(is_usable) {
        assume(id, "hypothesis", Some(now()));
    }

    if extent == QueryExtent::All {
        predicates.extend(context.rules.predicate_ids());
        run.request_all_ever_axioms();
    }
    with_background_axioms(axioms, &run, &context.structure.cone(predicates))
}

/// Returns the run that a counterexample to a claim consists of.
fn run_for<'c>(context: &'c Context<'_>, claim: &ProofClaim) -> SymbolicRun<'c> {
    SymbolicRun::new(RunSetting {
        is_fair: claim.is_about_fair_runs(),
        is_cut_off: matches!(claim, ProofClaim::Snapshots(PropertyKind::Never, _)),
        ..context.any_run_setting(&context.rules, &context.structure)
    })
}

/// Whether the query for `goal`, which depends on the predicates in `cone`, gets another claim.
fn is_usable_for(
    ledger: &Ledger<'_>,
    goal: &ProofClaim,
    cone: &PredicateSet,
    claim: ClaimId,
) -> bool {
    // Soundness needs this test, because the run of a safety query need not be fair.
    if ledger.is_about_fair_runs(claim) && !goal.is_about_fair_runs() {
        return false;
    }
    // This one only keeps the query small.
    let predicates = ledger[claim].claim.predicates();
    predicates.into_iter().all(|predicate| {
        cone.contains(&predicate) || ledger.context.is_deduced_from(cone, predicate)
    })
}

/// Returns the variable for the time of the fact that a claim is about, such as a lemma's
/// *subject*: the atom by whose position an induction orders the violations.
fn fact_time() -> SmtTerm {
    integer_variable("Time_")
}

/// How the violation of a lemma mentions its subject.
#[derive(Clone, Copy, PartialEq)]
enum SubjectTime {
    /// It holds at [`fact_time`], so that the caller can use [`subject_position`].
    Named,
    /// It holds at some time, which is named only if other atoms refer to it.
    Any,
}

fn subject_position(lemma: &Lemma, run: &SymbolicRun<'_>) -> Option<SmtTerm> {
    lemma.subject.as_ref().map(|subject| run.position(subject, &fact_time()))
}

/// Returns the body that a lemma forbids.
fn violation(lemma: &Lemma, run: &SymbolicRun<'_>, subject_time: SubjectTime) -> BodyFormula {
    let Some(subject) = &lemma.subject else { return run.untimed_body(&lemma.body) };
    let time = fact_time();

    // If the lemma looks back, `notin r` means that r has not held up to the subject. Such atoms go
    // into `not_yet`, whereas the atoms in `untimed` mean "at some time".
    let mut not_yet = Vec::new();
    let mut untimed = Vec::new();
    for literal in &lemma.body {
        match literal {
            ClauseLiteral::Negative(atom) if lemma.looks_back && is_tied_to_steps(atom, run) => {
                not_yet.push(atom)
            }
            _ => untimed.push(literal.clone()),
        }
    }
    let mut body = run.untimed_body(&untimed);

    for atom in &not_yet {
        let first_position = run.position(atom, &run.first_time(atom));
        let is_in_time = first_position.at_most(run.position(subject, &time));
        let has_happened = SmtTerm::all([run.ever(atom).asked(NEGATION_COST), is_in_time]);
        body.conjuncts.push(has_happened.negated());
    }
    for (index, atom) in lemma.earlier.iter().enumerate() {
        let earlier_time = integer_variable(&format!("Earlier{index}_"));
        prepend_atom(&mut body, run.holds(atom, &earlier_time));
        body.conjuncts.push(earlier_time.at_most(time.clone()));
    }

    if subject_time == SubjectTime::Any && not_yet.is_empty() && lemma.earlier.is_empty() {
        prepend_atom(&mut body, run.ever(subject));
    } else {
        prepend_atom(&mut body, run.holds(subject, &time));
    }
    body
}

/// Whether an atom is local, or reads the history of a projection of local facts.
fn is_tied_to_steps(atom: &ClauseAtom, run: &SymbolicRun<'_>) -> bool {
    let rules = run.setting.rules;
    rules[atom.predicate].is_local()
        || rules.histories.values().any(|&history| history == atom.predicate)
}

/// Makes an atom the first conjunct and the first trigger of a body, and asks for its causes.
fn prepend_atom(body: &mut BodyFormula, atom: SmtTerm) {
    body.conjuncts.insert(0, atom.clone().asked(0));
    body.triggers.insert(0, Trigger::Present(atom));
}

/// Returns the formula that a fact holds at some time. Unlike [`SymbolicRun::ever`], it names a
/// step, to which the axioms about clauses can then apply.
fn holds_in_some_step(run: &SymbolicRun<'_>, atom: &ClauseAtom) -> SmtTerm {
    let ever = run.ever(atom);
    let first = run.first_time(atom);
    SmtTerm::all([ever, run.holds(atom, &first), run.is_step(atom.location(), &first)])
}

/// Writes a lemma of [`Lemma::from_spreading`] as an axiom that derives the fact at the other node.
/// With `before`, it applies only to facts before this position.
fn spreading_axiom(
    name: String,
    lemma: &Lemma,
    run: &SymbolicRun<'_>,
    before: Option<SmtTerm>,
) -> Option<Axiom> {
    let [rest @ .., ClauseLiteral::Negative(elsewhere)] = &lemma.body[..] else { return None };
    let positive_part = Lemma { body: rest.to_vec(), ..lemma.clone() };
    let mut premise = violation(&positive_part, run, SubjectTime::Named);

    let position = subject_position(lemma, run)?;
    if let Some(bound) = before {
        premise.conjuncts.push(position.less(bound));
    }
    premise.implying(name, holds_in_some_step(run, elsewhere))
}

/// States a claim, if it is a lemma. With `before`, it says only that there is no counterexample
/// before this position.
fn claim_axiom(
    claim: &ProofClaim,
    name: String,
    run: &SymbolicRun<'_>,
    before: Option<SmtTerm>,
) -> Option<Axiom> {
    let ProofClaim::Never(lemma) = claim else { return None };
    if lemma.spreading.is_some() {
        return spreading_axiom(name, lemma, run, before);
    }
    let Some(bound) = before else {
        return violation(lemma, run, SubjectTime::Any).implying(name, SmtTerm::truth(false));
    };
    let body = violation(lemma, run, SubjectTime::Named);
    body.implying(name, bound.at_most(subject_position(lemma, run)?))
}

/// Returns axioms that describe a counterexample to a claim. If the claim is proved by induction,
/// the counterexample is at `now`.
fn counterexample_axioms(claim: &ProofClaim, run: &SymbolicRun<'_>) -> Vec<Axiom> {
    let mut axioms = Vec::new();

    let conjuncts = match claim {
        ProofClaim::Never(lemma) => {
            let mut conjuncts = violation(lemma, run, SubjectTime::Named).conjuncts;
            if let Some(position) = subject_position(lemma, run) {
                conjuncts.push(position.equals(now()));
            }
            conjuncts
        }
        ProofClaim::Snapshots(kind, predicate) => {
            violating_snapshot(run, *kind, *predicate, &mut axioms)
        }
        // Without a counterexample, the query has a model.
        ProofClaim::Invariant(_) | ProofClaim::Confluence(_) | ProofClaim::SameAtRest(_) => {
            return Vec::new();
        }
    };

    axioms.push(Axiom::fact("counterexample", existential_closure(SmtTerm::all(conjuncts))));
    axioms.into_iter().map(|axiom| axiom.because(AxiomSource::Goal, "")).collect()
}

/// Says that the snapshot at `now` violates a property. Returns the existential conjuncts, and adds
/// the universal statements to `axioms`.
fn violating_snapshot(
    run: &SymbolicRun<'_>,
    kind: PropertyKind,
    predicate: PredicateId,
    axioms: &mut Vec<Axiom>,
) -> Vec<SmtTerm> {
    let rules = run.setting.rules;
    let node = SmtTerm::variable("N_", rules.node_sort());
    let is_node = run.global("node", [node.clone()]);
    let latest_step = run.global("cut", [node, now()]);

    // A run that violates a liveness property does so in infinitely many snapshots, so we may pick
    // one in which all nodes have reached `late`. The axiom is stated for two different triggers.
    let min_steps = if kind == PropertyKind::Never { SmtTerm::integer(0) } else { late() };
    let has_enough_steps = min_steps.at_most(latest_step.clone());
    let bound_axiom = |name: &str, trigger: &SmtTerm| {
        let triggers = vec![Trigger::Present(trigger.clone())];
        Axiom::new(name, triggers, is_node.clone(), has_enough_steps.clone())
    };
    axioms.push(bound_axiom("snapshots-have-steps", &latest_step));
    let cost = if kind.is_eventual() { 0 } else { UNREAD_NODE_COST };
    axioms.push(Axiom { cost, ..bound_axiom("snapshots-have-all-nodes", &is_node) });

    let any_fact = ClauseLiteral::Positive(rules.generic_atom(predicate, "X_"));
    let mut has_fact = BodyFormula::default();
    run.add_literals(&mut has_fact, &[any_fact], BodyTime::Snapshot(&now()), |_| 0);

    // `finally` fails if the snapshot has no fact, and the other kinds fail if it has one.
    let is_position = run.global("moment", [now()]);
    if kind == PropertyKind::Finally {
        axioms.extend(has_fact.implying("snapshot-has-no-fact".to_string(), SmtTerm::truth(false)));
        vec![is_position, is_node]
    } else {
        has_fact.conjuncts.push(is_position);
        has_fact.conjuncts
    }
}
