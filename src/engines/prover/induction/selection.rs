//! Selects the axioms that a query about a few steps probably needs, and says which come first.
//!
//! This only leaves axioms out or changes their costs, so it cannot make a proof wrong.

use super::Obligation;
use crate::encoding::StepEncoding;
use crate::translate::{ClauseLiteral, PredicateSet, PredicateStructure};
use smt::terms::SmtOperator::{Add, Divide, Multiply, Subtract};
use smt::terms::{Axiom, AxiomSource, SmtTerm, TermHead};
use std::collections::BTreeSet;

/// The cost of applying an invariant with a negated atom.
pub(super) const IMPLICATION_COST: u8 = 12;

/// The same if it reads none of the state that the goal does. A query that ends at a horizon must
/// get to it sooner.
pub(super) const FAR_IMPLICATION_COST: u8 = 60;
pub(super) const FAR_COST_WITHIN_HORIZON: u8 = 20;

/// The cost of asking how a fact of a recursive view was derived. The answer has another such fact,
/// so the invariant gets its turn first.
const DERIVATION_COST: u8 = 24;

/// The names of the laws that compare the sizes of sets start with these. That quorums intersect is
/// not among them.
pub(super) const LAWS_OF_SIZES: [&str; 5] =
    ["subsets-are", "proper-subsets", "sizes-have", "two-elements", "three-sets"];

/// Whether an axiom applies an invariant that reads none of the state that the goal does.
pub(super) fn is_far_invariant(axiom: &Axiom) -> bool {
    matches!(axiom.source, AxiomSource::Invariant(_)) && axiom.cost > IMPLICATION_COST
}

/// Leaves out that bodies imply their heads, except for the predicates in `needed`. If nothing
/// reads a predicate negatively, then further facts of it cannot lead to a contradiction.
pub(super) fn drop_unread_rules(
    axioms: &mut Vec<Axiom>,
    encoding: &StepEncoding,
    needed: &PredicateSet,
) {
    let names = BTreeSet::from_iter(
        needed.iter().map(|&predicate| encoding.rules[predicate].name.as_str()),
    );
    axioms.retain(|axiom| {
        let rule = axiom.name.strip_prefix("rule.").and_then(|rest| rest.rsplit_once('.'));
        rule.is_none_or(|(head, _)| names.contains(head))
    });
}

/// Lets the axioms wait which say that each fact of a recursive predicate has a derivation.
pub(super) fn delay_derivations(
    axioms: &mut [Axiom],
    encoding: &StepEncoding,
    structure: &PredicateStructure,
) {
    let recursive =
        encoding.rules.declarations().filter(|&(predicate, _)| structure.is_recursive[predicate]);
    let names = BTreeSet::from_iter(recursive.map(|(_, declaration)| declaration.name.as_str()));
    for axiom in axioms {
        if axiom.name.strip_prefix("facts-have-causes.").is_some_and(|name| names.contains(name)) {
            axiom.cost = DERIVATION_COST;
        }
    }
}

/// Leaves out the laws about the sizes of sets that would probably just add members forever.
pub(super) fn drop_laws_of_sets(axioms: &mut Vec<Axiom>, obligation: &Obligation) {
    let reads_size = |axiom: &Axiom| {
        is_among(axiom, &["groups-have-values", "facts-have-causes"])
            && applies(&axiom.conclusion, "size/")
    };

    let mut dropped = Vec::new();
    if !obligation.compares_counts {
        dropped.push("all-sets-matter");
    }
    // A lemma with a prophecy needs just that quorums intersect.
    if obligation.is_prophetic || !axioms.iter().any(reads_size) {
        dropped.extend(LAWS_OF_SIZES);
    }
    axioms.retain(|axiom| !is_among(axiom, &dropped));
}

/// Leaves out that large sets intersect, unless some rule or assumption could say how large a
/// quorum is. These laws have an instance for each three sets, and each of those adds members.
pub(super) fn drop_laws_of_quorums(axioms: &mut Vec<Axiom>) {
    let is_literal = |term: &SmtTerm| matches!(term.head(), TermHead::Integer(_));
    let mut has_arithmetic = false;
    let stated = ["rule.", "facts-have-causes.", "assumption."];
    for axiom in axioms.iter().filter(|axiom| is_among(axiom, &stated)) {
        for formula in [&axiom.premise, &axiom.conclusion] {
            formula.visit(&mut |term| {
                has_arithmetic |= match term.head() {
                    TermHead::Operator(Multiply | Divide) => true,
                    TermHead::Operator(Add | Subtract) => !term.parts().iter().any(is_literal),
                    _ => false,
                };
            });
        }
    }
    if !has_arithmetic {
        axioms.retain(|axiom| !is_among(axiom, &["quorums-intersect", "three-sets"]));
    }
}

/// Whether the name of an axiom starts with one of these prefixes.
pub(super) fn is_among(axiom: &Axiom, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| axiom.name.starts_with(prefix))
}

/// Adapts the heuristics for quantifier instantiation, which are made for whole runs, to queries
/// about a few steps. This cannot make a proof wrong.
pub(super) fn tune_instantiation(axioms: &mut [Axiom]) {
    for axiom in axioms {
        // The conclusion of a lazy axiom is first taken to be true without telling the solver. A
        // rule with a negated atom, which always has a cost, could then derive a false fact, and so
        // hide a contradiction.
        if axiom.cost > 0 {
            axiom.is_lazy = false;
        }
        // Ask for the causes of each aggregate's result. Counts and sums are explained only if
        // something reads them, because comparing their sets is expensive.
        if axiom.name.starts_with("groups-have-values")
            && !["size/", "sum/"].iter().any(|function| applies(&axiom.conclusion, function))
        {
            axiom.conclusion = axiom.conclusion.clone().asked(0);
        }
    }
}

/// Whether a formula applies a function whose name has this prefix.
fn applies(formula: &SmtTerm, prefix: &str) -> bool {
    let mut has_any = false;
    formula.visit(&mut |term| {
        if let TermHead::Function(function) = term.head()
            && function.name.starts_with(prefix)
        {
            has_any = true;
        }
    });
    has_any
}

/// Returns the cost of applying a constraint. An invariant with a negated atom makes the solver add
/// facts, to which further invariants apply, so it waits until the others have had their turn.
pub(super) fn cost_of(
    source: AxiomSource,
    body: &[ClauseLiteral],
    of_implication: impl Fn() -> u8,
) -> u8 {
    let adds_facts = body.iter().any(|literal| matches!(literal, ClauseLiteral::Negative(_)));
    match source {
        AxiomSource::Invariant(_) if adds_facts => of_implication(),
        _ => 0,
    }
}
