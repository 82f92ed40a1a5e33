//! Evaluates the conditions of a rule, such as `X < Y` and `X in S`, on bindings of its variables.

use super::scalar::{self, RuntimeError};
use super::{Condition, Expr, Pattern, Rule, Value, VariableId};

/// The values of a rule's variables. An entry is `None` while the variable is not bound.
pub type Binding = Vec<Option<Value>>;

/// Returns the value of a variable.
///
/// # Panics
/// Panics if the variable is not bound. Checked rules read only bound variables.
pub fn value_of(binding: &Binding, variable: VariableId) -> Value {
    binding[variable].expect("internal error: a checked rule reads a variable that nothing binds")
}

/// Returns the bindings with which all conditions of a rule hold. Binds the variables that the
/// conditions define. If an expression fails, the binding is skipped and `on_error` is called.
pub fn satisfying(
    rule: &Rule,
    mut bindings: Vec<Binding>,
    on_error: &mut impl FnMut(RuntimeError),
) -> Vec<Binding> {
    for condition in &rule.conditions {
        match condition {
            Condition::Member { pattern, value, each, .. } => {
                bindings = match_pattern(pattern, value, *each, bindings, on_error);
            }
            Condition::Compare { .. } | Condition::Bind { .. } => {
                bindings.retain_mut(|binding| match compare_or_bind(condition, binding) {
                    Ok(holds) => holds,
                    Err(error) => {
                        on_error(error);
                        false
                    }
                });
            }
        }
    }
    bindings
}

/// Evaluates a [`Condition::Member`] with these fields, which extends each binding once per match.
/// With `each`, the pattern is matched against every member of the value of `expr`, and otherwise
/// against that value itself.
fn match_pattern(
    pattern: &Pattern,
    expr: &Expr,
    each: bool,
    bindings: Vec<Binding>,
    on_error: &mut impl FnMut(RuntimeError),
) -> Vec<Binding> {
    let mut matching = Vec::new();
    for binding in bindings {
        let lookup = |variable| value_of(&binding, variable);
        let value = scalar::evaluate(expr, &lookup);
        let candidates = match value.and_then(|value| scalar::candidates(value, each)) {
            Ok(candidates) => candidates,
            Err(error) => {
                on_error(error);
                continue;
            }
        };

        for candidate in candidates {
            let mut newly_bound = Vec::new();
            match scalar::matches(pattern, candidate, &lookup, &mut newly_bound) {
                Ok(true) => {
                    let mut extended = binding.clone();
                    for (variable, value) in newly_bound {
                        extended[variable] = Some(value);
                    }
                    matching.push(extended);
                }
                Ok(false) => {}
                Err(error) => on_error(error),
            }
        }
    }
    matching
}

/// Returns whether a comparison holds. An equation binds its variable instead, and always holds.
fn compare_or_bind(condition: &Condition, binding: &mut Binding) -> Result<bool, RuntimeError> {
    let lookup = |variable| value_of(binding, variable);
    match condition {
        Condition::Compare { comparator, left, right, checked, .. } => {
            let left = scalar::evaluate(left, &lookup)?;
            let right = scalar::evaluate(right, &lookup)?;
            scalar::compare(*comparator, left, right, *checked)
        }
        Condition::Bind { variable, value, .. } => {
            let value = scalar::evaluate(value, &lookup)?;
            binding[*variable] = Some(value);
            Ok(true)
        }
        Condition::Member { .. } => {
            unreachable!("internal error: this condition can have several bindings")
        }
    }
}
