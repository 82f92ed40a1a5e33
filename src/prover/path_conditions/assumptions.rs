//! Splits cases until each assumption about facts is true for all valuations of a case, or for
//! none.
//!
//! `assume never` is an observer rule over the inputs, so the argument of [`super`] applies to it.
//! `assume shared` and `assume once` depend only on which facts are equal, and `assume ring` only
//! on which node each successor is.
//!
//! A *valuation* gives each unknown constant a value, and a *case* is a set of valuations. The
//! *oracle* answers questions about values for one case, or reports that the case must be split.

use crate::path_conditions::oracle::{CaseOracle, SymbolicHalt};
use crate::path_conditions::possible::decide_relations;
use dedalus::program::{InitialFact, Premise, Program, Rule};
use semantics::assumptions::program_for;
use semantics::budget::Bound;

/// Asks the oracle every question on which the assumptions depend. If this succeeds, the
/// assumptions allow either every valuation of the current case or none.
///
/// # Errors
/// Returns the first question with two possible answers, or the limit that was reached.
pub fn decide_conditions(
    program: &Program,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    // A limit in one assumption must not keep the others from splitting the case.
    let mut first_limit = None;
    for (premise, _) in &program.premises.assumptions {
        match decide_premise(program, premise, oracle) {
            Ok(()) => {}
            Err(SymbolicHalt::Open(question)) => return Err(SymbolicHalt::Open(question)),
            Err(limit @ SymbolicHalt::Stopped(_)) => first_limit = first_limit.or(Some(limit)),
        }
    }
    match first_limit {
        Some(limit) => Err(limit),
        None => Ok(()),
    }
}

fn decide_premise(
    program: &Program,
    premise: &Premise,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    let is_read = program.cone_of_influence(premise.reads().into_iter());
    let facts: Vec<&InitialFact> =
        program.facts.iter().filter(|given| is_read[given.fact.relation]).collect();
    let mut values = facts.iter().flat_map(|given| &given.fact.values);
    let reads_unknown = values.any(|&value| oracle.encoding().unknown(value).is_some());
    if !reads_unknown {
        return Ok(());
    }

    match premise {
        Premise::Never(rule) => decide_never(program, rule, oracle),
        Premise::Shared(_) => compare_pairs(&facts, |left, right| left.node != right.node, oracle),
        Premise::Once(_) => compare_pairs(&facts, |left, right| left.node == right.node, oracle),
        Premise::Ring(_) => compare_with_nodes(program, &facts, oracle),
        Premise::Node(_) => Ok(()),
    }
}

fn decide_never(
    program: &Program,
    rule: &Rule,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    let observing_program = program_for(program, rule);
    // Symbolic terms cannot express tuples, sets or maps.
    if observing_program.first_compound().is_some() {
        return Err(SymbolicHalt::Stopped(Bound::Solver));
    }
    let relevant = observing_program.cone_of_influence([rule.head.relation].into_iter());
    decide_relations(&observing_program, &relevant, oracle)
}

/// Asks whether two facts of one relation have the same values, for each pair that `matters`.
fn compare_pairs(
    facts: &[&InitialFact],
    matters: fn(&InitialFact, &InitialFact) -> bool,
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    for (index, later) in facts.iter().enumerate() {
        oracle.check_budget()?;
        for earlier in facts[..index].iter().filter(|earlier| matters(later, earlier)) {
            let columns = later.fact.values.iter().zip(&earlier.fact.values);
            let pairs: Vec<_> =
                columns.map(|(&left, &right)| (oracle.term(left), oracle.term(right))).collect();
            // Either answer will do, as long as the whole case agrees on it.
            let _are_equal = oracle.all_equal(&pairs)?;
        }
    }
    Ok(())
}

/// Asks which node, if any, is in the only column of each fact.
fn compare_with_nodes(
    program: &Program,
    facts: &[&InitialFact],
    oracle: &mut CaseOracle<'_>,
) -> Result<(), SymbolicHalt> {
    for given in facts {
        let successor = oracle.term(given.fact.values[0]);
        let _node = oracle.find_node(program, successor)?;
    }
    Ok(())
}
