//! Checks the theories for proofs: each has a model, and the arguments that rely on a theory follow
//! from it.
use semantics::budget::Budget;
use smt::script::{DEFAULT_WORK_LIMIT, ScriptAnswer, satisfiable};

const SEMILATTICE: &str = include_str!("../../../../theories/semilattice.smt2");

fn ask(theories: &[&str], more: &[&str]) -> ScriptAnswer {
    let mut text = theories.join("\n");
    let mut count: usize = theories.iter().map(|theory| theory.matches("\n(assert").count()).sum();
    for line in more {
        text.push_str(line);
        count += line.matches("(assert").count();
    }
    satisfiable(&text, count, DEFAULT_WORK_LIMIT, &Budget::default())
}

fn follows(theories: &[&str], declarations: &str, claim: &str) {
    let negated = format!("(assert (not {claim}))");
    assert_eq!(ask(theories, &[declarations, &negated]), ScriptAnswer::Unsatisfiable, "{claim}");
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn each_theory_has_a_model() {
    let three = "(declare-const p Element)(declare-const q Element)(assert (distinct p q bottom (join p q)))";
    assert!(matches!(ask(&[SEMILATTICE], &[three]), ScriptAnswer::Satisfiable(_)));
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn the_laws_of_semilattices_make_an_order() {
    let given = "(declare-const x Element)(declare-const y Element)(declare-const z Element)";
    follows(&[SEMILATTICE], given, "(below x (join x y))");
    follows(&[SEMILATTICE], given, "(=> (and (below x y) (below y z)) (below x z))");
    follows(&[SEMILATTICE], given, "(=> (and (below x z) (below y z)) (below (join x y) z))");
}
