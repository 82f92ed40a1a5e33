//! Evaluates the conditions of a rule, such as `X < Y` and `X in S`, on bindings of its variables,
//! and says which values of a binding the rest of the rule still needs.

use super::scalar::{self, RuntimeError};
use super::{
    Atom, Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern, Rule, Term, Value,
    VariableId,
};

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
        bindings = apply_condition(condition, bindings, on_error);
    }
    bindings
}

/// Like [`satisfying`], for a single condition.
pub fn apply_condition(
    condition: &Condition,
    mut bindings: Vec<Binding>,
    on_error: &mut impl FnMut(RuntimeError),
) -> Vec<Binding> {
    match condition {
        Condition::Member { pattern, value, each, .. } => {
            match_pattern(pattern, value, *each, bindings, on_error)
        }
        Condition::Compare { .. } | Condition::Bind { .. } => {
            bindings.retain_mut(|binding| match compare_or_bind(condition, binding) {
                Ok(holds) => holds,
                Err(error) => {
                    on_error(error);
                    false
                }
            });
            bindings
        }
    }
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

/// Where the variables of a rule occur. A *position* counts the positive atoms, and then the
/// conditions. The negated atoms and the head share the position after those.
///
/// Without this, `q(X) :- e(_), e(Y), e(X);` would have a binding for each triple of facts. But
/// what the rest of a rule does with a binding depends only on the variables that it mentions.
/// Bindings that agree on these derive the same facts, raise the same runtime errors and log the
/// same operands, and all three are sets. An aggregate is over the distinct tuples of variables
/// that the head mentions, so it does not count bindings either. One binding therefore stands for
/// all of them.
#[derive(Debug)]
pub struct VariableUses(Vec<Uses>);

/// The occurrences of one variable.
#[derive(Debug, Clone, Copy, Default)]
struct Uses {
    count: usize,
    last_position: usize,
}

impl VariableUses {
    /// Finds the occurrences in a rule.
    pub fn of(rule: &Rule) -> Self {
        let mut uses = VariableUses(vec![Uses::default(); rule.variables.len()]);
        uses.add_terms(0, rule.location.as_slice());
        for (position, atom) in rule.positive.iter().enumerate() {
            uses.add_terms(position, &atom.terms);
        }
        for (position, condition) in (rule.positive.len()..).zip(&rule.conditions) {
            uses.add_condition(position, condition);
        }

        let end = rule.positive.len() + rule.conditions.len();
        for term in rule.negative.iter().flat_map(|atom| &atom.terms) {
            match term {
                NegatedTerm::Expr(expr) => uses.add_expr(end, expr),
                NegatedTerm::Existential(_) => {}
            }
        }
        match &rule.head.destination {
            Destination::At(expr) => uses.add_expr(end, expr),
            Destination::Here | Destination::Everywhere => {}
        }
        for term in &rule.head.terms {
            match term {
                HeadTerm::Expr(expr) => uses.add_expr(end, expr),
                HeadTerm::Aggregate(aggregate) => {
                    uses.add(end, [aggregate.variable]);
                    uses.add(end, aggregate.keys.iter().copied());
                }
            }
        }
        uses
    }

    fn add_condition(&mut self, position: usize, condition: &Condition) {
        match condition {
            Condition::Compare { left, right, .. } => {
                self.add_expr(position, left);
                self.add_expr(position, right);
            }
            Condition::Bind { variable, value, .. } => {
                self.add(position, [*variable]);
                self.add_expr(position, value);
            }
            Condition::Member { pattern, value, .. } => {
                self.add(position, pattern.binds());
                for expr in pattern.exprs().into_iter().chain([value]) {
                    self.add_expr(position, expr);
                }
            }
        }
    }

    fn add_terms(&mut self, position: usize, terms: &[Term]) {
        for term in terms {
            if let Term::Variable(variable) = *term {
                self.add(position, [variable]);
            }
        }
    }

    fn add_expr(&mut self, position: usize, expr: &Expr) {
        self.add(position, expr.variables());
    }

    fn add(&mut self, position: usize, variables: impl IntoIterator<Item = VariableId>) {
        for variable in variables {
            self.0[variable].count += 1;
            self.0[variable].last_position = position;
        }
    }

    /// Returns whether a variable occurs only once, so that it might as well be `_`.
    pub fn is_singleton(&self, variable: VariableId) -> bool {
        self.0[variable].count == 1
    }

    /// Returns whether the atom at `position` adds nothing to `binding` that is needed later, so
    /// that its first match is as good as all.
    pub fn is_test(&self, position: usize, atom: &Atom, binding: &Binding) -> bool {
        atom.terms.iter().all(|term| match *term {
            Term::Variable(variable) => {
                binding[variable].is_some() || self.0[variable].last_position <= position
            }
            Term::Constant(_) | Term::Anonymous => true,
        })
    }

    /// Unbinds the variables that do not occur after `position`.
    pub fn forget_unneeded(&self, position: usize, binding: &mut Binding) {
        for (value, uses) in binding.iter_mut().zip(&self.0) {
            if uses.last_position <= position {
                *value = None;
            }
        }
    }
}
