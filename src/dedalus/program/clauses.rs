//! Joins and functions that a program declares. They consist of clauses, and the first one that
//! applies counts.
//!
//! A clause is a rule without a network: a positive atom has the arguments, and the head has the
//! result.

use super::binding::{satisfying, value_of};
use super::rule::HeadTerm;
use super::{Rule, Term, Value, scalar};
use crate::function::{Call, RuntimeError};
use std::sync::OnceLock;

/// The clauses of a declared join or function. They are set after all types and functions have
/// their names.
#[derive(Debug, Default)]
pub struct Clauses(pub OnceLock<Vec<Rule>>);

impl Call for Clauses {
    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        for clause in self.0.get().into_iter().flatten() {
            if let Some(result) = apply(clause, arguments)? {
                return Ok(result);
            }
        }
        Err(RuntimeError::NoClause)
    }
}

/// Returns the result of a clause, or `None` if it does not apply.
fn apply(clause: &Rule, arguments: &[Value]) -> Result<Option<Value>, RuntimeError> {
    let mut binding: Vec<Option<Value>> = vec![None; clause.variables.len()];
    for (term, &argument) in clause.positive.iter().flat_map(|atom| &atom.terms).zip(arguments) {
        let matches = match *term {
            Term::Constant(value) => value == argument,
            Term::Variable(variable) => {
                *binding[variable.0 as usize].get_or_insert(argument) == argument
            }
            Term::Anonymous => true,
        };
        if !matches {
            return Ok(None);
        }
    }
    let mut failure = None;
    let mut bindings = satisfying(clause, vec![binding], &mut |error| {
        failure.get_or_insert(error);
    });
    let (Some(binding), Some(HeadTerm::Expr(result))) = (bindings.pop(), clause.head.terms.first())
    else {
        return failure.map_or(Ok(None), Err);
    };
    scalar::evaluate(result, &|variable| value_of(&binding, variable)).map(Some)
}
