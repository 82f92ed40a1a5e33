//! Compares the answer of a search with reductions to the answer without.

use dedalus::program::{LocatedFact, Program};
use std::collections::BTreeSet;
use verify::{Evidence, Goal};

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

/// Compares the results of two searches of the same instance.
pub fn compare(program: &Program, whole: &Evidence, reduced: &Evidence) -> Verified {
    let show = |fact: &LocatedFact| program.show_fact(fact.node, &fact.fact);
    for (one, other) in [(whole, reduced), (reduced, whole)] {
        let certain: BTreeSet<&LocatedFact> = one.certain.iter().flatten().collect();
        if let Some(fact) = other.contested.iter().find(|fact| certain.contains(fact)) {
            return Verified::Different(format!(
                "{} is certain by one search and contested by the other",
                show(fact)
            ));
        }
        for (number, (one, other)) in one.properties.iter().zip(&other.properties).enumerate() {
            if one.holds() && other.fails() {
                let name = program.show_property(&program.properties[number]);
                return Verified::Different(format!(
                    "`{name}` holds in one search and is violated in the other"
                ));
            }
        }
    }
    let is_open_in_one =
        |index| whole.status(Goal::Property(index)) != reduced.status(Goal::Property(index));
    if !is_complete(whole)
        || !is_complete(reduced)
        || (0..program.properties.len()).any(is_open_in_one)
    {
        return Verified::AsFarAsDecided;
    }
    let pairs = [
        (
            "certain",
            whole.certain.clone().unwrap_or_default(),
            reduced.certain.clone().unwrap_or_default(),
        ),
        ("contested", whole.contested.clone(), reduced.contested.clone()),
    ];
    // A search that was dismissed and started again for the other goals has not listed all facts.
    let are_listed = whole.certain.is_some() == reduced.certain.is_some();
    let omits_certain = omits_certain_facts(program, whole, reduced);
    for (what, whole, reduced) in pairs {
        if what == "certain" && omits_certain {
            continue;
        }
        if are_listed && whole != reduced {
            let list =
                |facts: &[LocatedFact]| facts.iter().map(show).collect::<Vec<_>>().join(", ");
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

/// Returns whether `reduced` may list fewer certain facts, and lists no wrong one. A verdict up to
/// `choice` need not rule out spurious choices, which hide such facts.
pub fn omits_certain_facts(program: &Program, whole: &Evidence, reduced: &Evidence) -> bool {
    let is_certain = |fact| whole.certain.as_ref().is_some_and(|all| all.contains(fact));
    !program.choices.is_empty()
        && !reduced.models_complete
        && reduced.certain.iter().flatten().all(is_certain)
}

fn is_complete(known: &Evidence) -> bool {
    known.stop_reason.is_none() && known.undecided.is_empty()
}
