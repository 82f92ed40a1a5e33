//! Evaluates a fact with a body, such as `term(#R, 0)@1 :- replica(R);` (semantics §1, *Facts*).

use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep as _};
use dedalus::program::{Expr, HeadTerm, LocatedFact, Program, Rule, Term};
use std::collections::BTreeSet;

/// The maximum number of facts that one body gives, at all nodes together.
pub const MAX_FACTS: usize = 100_000;

/// Returns what a deductive rule of a node derives from the static relations, at each node.
///
/// # Errors
/// Fails if the rule has a runtime error, or derives more than [`MAX_FACTS`].
pub fn evaluate(program: &Program, rule: &Rule) -> Result<Vec<LocatedFact>, EvalError> {
    let relation = rule.head.relation;
    let is_read = program.cone_of_influence(rule.reads());
    let mut slice = program.clone();
    slice.rules.retain(|view| is_read[view.head.relation] && view.head.relation != relation);
    slice.rules.push(rule.clone());
    slice.facts.retain(|given| is_read[given.fact.relation]);
    // The rule need not be one of the program, so its head may lie below what it reads.
    slice.strata[relation] = program.strata.iter().max().map_or(0, |highest| highest + 1);

    let mut facts = Vec::new();
    for node in program.node_ids() {
        let input = BTreeSet::from_iter(slice.static_facts(node));
        let step = Naive::new(&slice, input.len() + MAX_FACTS).step(node, &input)?;
        let derived = step.derived.into_iter().filter(|fact| fact.relation == relation);
        facts.extend(derived.map(|fact| LocatedFact { node, fact }));
        if facts.len() > MAX_FACTS {
            return Err(EvalError::TooManyFacts { limit: MAX_FACTS });
        }
    }
    Ok(facts)
}

/// Turns one of the [initial rules](dedalus::program::Premises::initial), whose atoms all have the
/// location of its head, into the rule of a node.
pub fn at_one_node(initial: &Rule) -> Rule {
    let mut rule = initial.clone();
    rule.location = match rule.head.terms.remove(0) {
        HeadTerm::Expr(Expr::Variable(node)) => Some(Term::Variable(node)),
        HeadTerm::Expr(Expr::Constant(node)) => Some(Term::Constant(node)),
        _ => unreachable!("internal error: a fact at a computed location"),
    };
    for atom in &mut rule.positive {
        atom.terms.remove(0);
    }
    for atom in &mut rule.negative {
        atom.terms.remove(0);
    }
    rule
}
