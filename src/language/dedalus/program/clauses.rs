//! Joins and functions that a program declares. They consist of clauses, and the first one that
//! applies counts.
//!
//! A clause such as `function distance(A, B) = A - B :- A >= B;` is stored as a [`Rule`]. Its
//! positive atom has the parameters, its conditions are the guard, and its head has the result.

use super::binding::{Binding, satisfying, value_of};
use super::rule::HeadTerm;
use super::{Rule, Term, Value, scalar};
use crate::function::{Callable, RuntimeError};
use std::sync::OnceLock;

/// The clauses of a declared join or function.
#[derive(Debug, Default)]
pub struct FunctionClauses {
    /// The clauses as the program writes them. They are filled in once all types and functions
    /// exist, because clauses can refer to those.
    pub written: OnceLock<Vec<Rule>>,
    /// The same clauses with [operand logs](super::operand_log). Once set, calls evaluate these.
    pub instrumented: OnceLock<Vec<Rule>>,
}

impl FunctionClauses {
    /// The clauses that a call tries, in order.
    pub fn evaluated(&self) -> &[Rule] {
        self.instrumented.get().or(self.written.get()).map_or(&[], Vec::as_slice)
    }
}

impl Callable for FunctionClauses {
    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        for clause in self.evaluated() {
            if let Some(result) = apply(clause, arguments)? {
                return Ok(result);
            }
        }
        Err(RuntimeError::NoClause)
    }
}

/// Returns the result of a clause, or `None` if it does not apply.
fn apply(clause: &Rule, arguments: &[Value]) -> Result<Option<Value>, RuntimeError> {
    let Some(binding) = bind_parameters(clause, arguments) else { return Ok(None) };

    let mut first_error = None;
    let mut bindings = satisfying(clause, vec![binding], &mut |error| {
        first_error.get_or_insert(error);
    });

    // An error in the guard counts only if no binding satisfies the guard.
    if let Some(binding) = bindings.pop()
        && let Some(HeadTerm::Expr(result)) = clause.head.terms.first()
    {
        return scalar::evaluate(result, &|variable| value_of(&binding, variable)).map(Some);
    }
    match first_error {
        Some(error) => Err(error),
        None => Ok(None),
    }
}

/// Matches the arguments against the parameters, which may be constants or repeated variables.
fn bind_parameters(clause: &Rule, arguments: &[Value]) -> Option<Binding> {
    let mut binding: Binding = vec![None; clause.variables.len()];
    let parameters = clause.positive_terms();
    for (&parameter, &argument) in parameters.zip(arguments) {
        let expected = match parameter {
            Term::Constant(value) => value,
            Term::Variable(variable) => *binding[variable].get_or_insert(argument),
            Term::Anonymous => continue,
        };
        if argument != expected {
            return None;
        }
    }
    Some(binding)
}
