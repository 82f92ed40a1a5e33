//! Bindings of a rule's variables, and the conditions that they meet.

use super::scalar::{self, RuntimeError};
use super::{Condition, Rule, Value, VariableId};

/// The values of a rule's variables. An entry is `None` while the variable is not bound.
pub type Binding = Vec<Option<Value>>;

/// Returns the value of a variable.
///
/// # Panics
/// Panics if the variable is not bound. Checked rules read only bound variables.
pub fn value_of(binding: &Binding, variable: VariableId) -> Value {
    binding[variable.0 as usize]
        .expect("internal error: a checked rule reads a variable that nothing binds")
}

/// Returns the bindings with which all conditions of a rule hold. Binds the variables that the
/// conditions define. If an expression fails, the binding is skipped and `fail` is called.
pub fn satisfying(
    rule: &Rule,
    mut bindings: Vec<Binding>,
    fail: &mut impl FnMut(RuntimeError),
) -> Vec<Binding> {
    for condition in &rule.conditions {
        if let Condition::Member { pattern, value, each, .. } = condition {
            let mut matching = Vec::new();
            for binding in bindings {
                let of = |variable| value_of(&binding, variable);
                let all =
                    scalar::evaluate(value, &of).and_then(|all| scalar::candidates(all, *each));
                let all = all.unwrap_or_else(|error| {
                    fail(error);
                    Vec::new()
                });
                for candidate in all {
                    let mut bound = Vec::new();
                    match scalar::matches(pattern, candidate, &of, &mut bound) {
                        Ok(true) => {
                            let mut binding = binding.clone();
                            bound.into_iter().for_each(|(variable, value)| {
                                binding[variable.0 as usize] = Some(value)
                            });
                            matching.push(binding);
                        }
                        Ok(false) => {}
                        Err(error) => fail(error),
                    }
                }
            }
            bindings = matching;
            continue;
        }
        bindings.retain_mut(|binding| {
            holds(condition, binding).unwrap_or_else(|error| {
                fail(error);
                false
            })
        });
    }
    bindings
}

fn holds(condition: &Condition, binding: &mut Binding) -> Result<bool, RuntimeError> {
    match condition {
        Condition::Compare { comparator, left, right, checked, .. } => {
            let left = scalar::evaluate(left, &|v| value_of(binding, v))?;
            let right = scalar::evaluate(right, &|v| value_of(binding, v))?;
            scalar::compare(*comparator, left, right, *checked)
        }
        Condition::Bind { variable, value, .. } => {
            let value = scalar::evaluate(value, &|v| value_of(binding, v))?;
            binding[variable.0 as usize] = Some(value);
            Ok(true)
        }
        Condition::Member { .. } => {
            unreachable!("internal error: this condition can have several bindings")
        }
    }
}
