//! Compares proofs about the meaning of rules with searches: no program that is proved may be diffluent.

use super::campaign::Tally;
use super::instances::LIMITS;
use super::library;
use super::model::Model;
use analysis::analyse;
use dedalus::program::Program;
use logic::prover::Mutation;
use logic::semantic;
use logic::semantic::Semantic;
use semantics::budget::Budget;

fn attempt(program: &Program, mutation: Option<Mutation>) -> Option<Semantic> {
    let analysis = analyse(program);
    if analysis.theorem.is_some() {
        return None;
    }
    Some(semantic::mutated(program, &analysis, LIMITS, &Budget::default(), mutation))
}

/// If a program is proved, although no theorem applies by the form of its rules, a complete search must find no
/// contested fact.
pub fn what_is_proved_is_confluent(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = library::program(&model.text()) else {
        tally.count("refused as invalid");
        return Ok(());
    };
    let analysis = analyse(&program);
    if let Some(theorem) = analysis.theorem {
        tally.count(theorem.name);
        return Ok(());
    }
    let semantic = semantic::mutated(&program, &analysis, LIMITS, &Budget::default(), None);
    let found = library::explore(&program);
    let contested = !found.contested.is_empty();
    let settled = found.cut.is_none() && found.undecided.is_empty() && !contested;
    let Some(proof) = semantic.proof else {
        tally.count_if(contested, "not proved, and diffluent");
        tally.count_if(settled, "not proved, and this instance is confluent");
        return Ok(());
    };
    tally.count(proof.name);
    tally.count_if(semantic.attempts.iter().any(|attempt| !attempt.invariants.is_empty()), "proved with invariants");
    tally.count_if(
        semantic.attempts.iter().any(|attempt| {
            attempt.cell.own.iter().any(|own| {
                program.rules.iter().any(|r| r.head.relation == *own && r.kind == dedalus::program::RuleKind::Async)
            })
        }),
        "proved with what is sent back",
    );
    tally.count_if(settled, "proved, explored to the end");
    if contested {
        let fact = &found.contested[0];
        return Err(format!("proved ({}), and {} is contested", proof.name, program.show_fact(fact.node, &fact.fact)));
    }
    Ok(())
}

/// Returns a diffluent program that a prover with this mutation proves.
pub fn trap(mutation: Mutation) -> &'static str {
    match mutation {
        Mutation::Joins => {
            "nodes a, r; output s; event e; e(#a, 1)@1; e(#a, 2)@1; m(#r, X)@async :- e(#A, X);
             any() :- m(_); s(X)@next :- m(X); s(X)@next :- s(X), notin any();"
        }
        Mutation::Sends => {
            "nodes a, r; output s; event e; e(#a, 1)@1; e(#a, 2)@2; m(#r, X)@async :- e(#A, X), X == 1; k(#r, X)@async :- e(#A, X), X == 2;
             s(#a, X)@async :- m(X), notin k(_); s(X)@next :- s(X);"
        }
        Mutation::Strangers => {
            "nodes a, r; output s; event e; e(#a, 1)@1; e(#a, 2)@1; m(#r, X)@async :- e(#A, X), X == 1; k(#r, X)@async :- e(#A, X), X == 2;
             b(X) :- m(X), notin k(_); s(X)@next :- s(X); s(X)@next :- b(X);"
        }
        Mutation::Unknowns => {
            "nodes a, r; output s; event e; e(#a, 1)@1; m(#r, X)@async :- e(#A, X); k(#r, X)@async :- e(#A, X);
             s(X)@next :- s(X); s(X) :- m(X), notin k(X);"
        }
    }
}

/// Whether a prover with this mutation proves the diffluent program, and the correct prover does not.
pub fn is_caught(mutation: Mutation) -> bool {
    let program = library::program(trap(mutation)).expect("a valid program");
    let proved = |mutation| attempt(&program, mutation).is_some_and(|semantic| semantic.proof.is_some());
    proved(Some(mutation)) && !proved(None) && !library::explore(&program).contested.is_empty()
}
