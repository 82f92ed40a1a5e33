//! Compares the answer of a search with reductions to the answer without (`--verify-reduction`). [`super::recheck`]
//! tests single choices.

use crate::instance::{Findings, Invariant, Options, explore_instance};
use dedalus::program::{LocatedFact, Program};
use engine::reduce::Reductions;
use search::explore::Progress;
use semantics::budget::Budget;
use std::collections::BTreeSet;

/// The result of a comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verified {
    /// Both answers are the same.
    Same,
    /// A search was cut or left something undecided. The answers agree in what both have decided.
    AsFarAsDecided,
    /// The answers differ. The text says in what.
    Different(String),
}

/// Searches `program` without reductions, and compares the answer to `reduced`.
pub fn verify(
    program: &Program,
    budget: &Budget,
    options: Options,
    reduced: &Findings,
    watch: &mut dyn FnMut(Progress),
) -> Verified {
    let whole =
        explore_instance(program, budget, Options { reductions: Reductions::NONE, recheck: false, ..options }, watch);
    compare(program, &whole, reduced)
}

/// Compares the findings of two searches of the same instance.
pub fn compare(program: &Program, whole: &Findings, reduced: &Findings) -> Verified {
    let show = |fact: &LocatedFact| program.show_fact(fact.node, &fact.fact);
    for (one, other) in [(whole, reduced), (reduced, whole)] {
        let certain: BTreeSet<&LocatedFact> = one.certain.iter().flatten().collect();
        if let Some(fact) = other.contested.iter().find(|fact| certain.contains(fact)) {
            return Verified::Different(format!("{} is certain by one search and contested by the other", show(fact)));
        }
        for (number, (one, other)) in one.invariants.iter().zip(&other.invariants).enumerate() {
            if *one == Invariant::Kept && matches!(other, Invariant::Violated(_)) {
                let name = program.show_property(&program.properties[number]);
                return Verified::Different(format!("`{name}` holds in one search and is violated in the other"));
            }
        }
    }
    if !is_decided(whole) || !is_decided(reduced) {
        return Verified::AsFarAsDecided;
    }
    let pairs = [
        ("certain", whole.certain.clone().unwrap_or_default(), reduced.certain.clone().unwrap_or_default()),
        ("contested", whole.contested.clone(), reduced.contested.clone()),
    ];
    for (what, whole, reduced) in pairs {
        if whole != reduced {
            let list = |facts: &[LocatedFact]| facts.iter().map(show).collect::<Vec<_>>().join(", ");
            return Verified::Different(format!(
                "{what}: {} without reductions, {} with",
                list(&whole),
                list(&reduced)
            ));
        }
    }
    if whole.models_complete && reduced.models_complete && whole.models != reduced.models {
        return Verified::Different("the ultimate models differ".to_string());
    }
    Verified::Same
}

fn is_decided(findings: &Findings) -> bool {
    findings.cut.is_none() && findings.undecided.is_empty() && !findings.invariants.contains(&Invariant::Unknown)
}
