//! Splits cases until each assumption about facts is true for all valuations of a case, or for
//! none.
//!
//! `assume never` is an observer rule over the inputs, so the argument of [`super`] applies to it.
//! `assume shared` and `assume once` depend only on which facts are equal, and `assume ring` only
//! on which node each successor is.

use crate::path_conditions::oracle::{Halt, Oracle};
use crate::path_conditions::possible::decide_relations;
use dedalus::program::{InitialFact, Premise, Program, Rule};
use semantics::assumptions::program_for;
use semantics::budget::Bound;

/// Asks the oracle every question on which the assumptions depend. If this succeeds, any valuation
/// of its current case shows whether all of them are allowed.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn decide_conditions(program: &Program, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    // A limit in one assumption must not keep the others from splitting the case.
    let mut result = Ok(());
    for (premise, _) in &program.premises.assumptions {
        match decide_premise(program, premise, oracle) {
            open @ Err(Halt::Open(_)) => return open,
            decided => result = result.and(decided),
        }
    }
    result
}

fn decide_premise(
    program: &Program,
    premise: &Premise,
    oracle: &mut Oracle<'_>,
) -> Result<(), Halt> {
    let is_read = program.cone_of_influence(premise.reads().into_iter());
    let facts: Vec<&InitialFact> =
        program.facts.iter().filter(|given| is_read[given.fact.relation.0 as usize]).collect();
    let mut values = facts.iter().flat_map(|given| &given.fact.values);
    if values.all(|&value| oracle.line().unknown(value).is_none()) {
        return Ok(());
    }

    match premise {
        Premise::Never(rule) => evaluate(program, rule, oracle),
        Premise::Shared(_) => compare_pairs(&facts, |one, other| one.node != other.node, oracle),
        Premise::Once(_) => compare_pairs(&facts, |one, other| one.node == other.node, oracle),
        Premise::Ring(_) => compare_with_nodes(program, &facts, oracle),
        Premise::Node(_) => Ok(()),
    }
}

fn evaluate(program: &Program, rule: &Rule, oracle: &mut Oracle<'_>) -> Result<(), Halt> {
    let alone = program_for(program, rule);
    if alone.first_compound().is_some() {
        return Err(Halt::Stopped(Bound::Solver));
    }
    let relevant = alone.cone_of_influence([rule.head.relation].into_iter());
    decide_relations(&alone, &relevant, oracle)
}

/// Asks whether two facts of one relation have the same values, for each pair that `matters`.
fn compare_pairs(
    facts: &[&InitialFact],
    matters: fn(&InitialFact, &InitialFact) -> bool,
    oracle: &mut Oracle<'_>,
) -> Result<(), Halt> {
    for (index, one) in facts.iter().enumerate() {
        oracle.spend()?;
        for other in facts[..index].iter().filter(|other| matters(one, other)) {
            let columns = one.fact.values.iter().zip(&other.fact.values);
            let pairs: Vec<_> =
                columns.map(|(&left, &right)| (oracle.term(left), oracle.term(right))).collect();
            oracle.all_equal(&pairs)?;
        }
    }
    Ok(())
}

/// Asks which node, if any, is in the only column of each fact.
fn compare_with_nodes(
    program: &Program,
    facts: &[&InitialFact],
    oracle: &mut Oracle<'_>,
) -> Result<(), Halt> {
    for given in facts {
        let successor = oracle.term(given.fact.values[0]);
        for &node in &program.nodes {
            let node = oracle.term(node);
            if oracle.equal(successor, node)? {
                break;
            }
        }
    }
    Ok(())
}
