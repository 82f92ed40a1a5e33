//! The possible values of the variables of one rule, narrowed literal by literal as in constraint
//! propagation.

use dedalus::program::scalar::{compare, evaluate};
use dedalus::program::{Comparator, Condition, Expr, Term, Value, VariableId};
use dedalus::source::Span;
use itertools::Itertools;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// Maximum number of combinations of values for which an expression is evaluated.
const MAX_COMBINATIONS: usize = 4_096;

/// Values, each with the position that it comes from.
pub(super) type Values = BTreeMap<Value, Span>;

/// The possible values of a variable or column.
#[derive(Clone)]
pub(super) enum Domain {
    Any,
    Only(Values),
}

impl Domain {
    pub(super) const EMPTY: Domain = Domain::Only(Values::new());

    /// Adds values, and returns whether the domain grew.
    pub(super) fn join(&mut self, added: Domain) -> bool {
        let Domain::Only(values) = self else { return false };
        let Domain::Only(added) = added else {
            *self = Domain::Any;
            return true;
        };
        let old_size = values.len();
        for (value, origin) in added {
            values.entry(value).or_insert(origin);
        }
        values.len() > old_size
    }
}

/// A fact of the program text.
pub(super) struct GivenFact {
    /// `None` if the fact holds at every node.
    pub node: Option<Value>,
    /// The columns, with `None` for an expression that has an error.
    pub values: Vec<Option<Value>>,
    /// The columns that have an unknown constant such as `?v`, which can be any value.
    pub unknown_columns: Vec<usize>,
    pub span: Span,
}

/// No values satisfy the body of the rule.
pub(super) struct CannotFire;

fn require(is_satisfiable: bool) -> Result<(), CannotFire> {
    if is_satisfiable { Ok(()) } else { Err(CannotFire) }
}

/// The domain of each variable of a rule.
pub(super) struct Domains {
    by_variable: Vec<Domain>,
}

impl Domains {
    pub(super) fn unrestricted(variables: usize) -> Self {
        Domains { by_variable: vec![Domain::Any; variables] }
    }

    pub(super) fn get(&self, variable: VariableId) -> &Domain {
        &self.by_variable[variable]
    }

    pub(super) fn set(&mut self, variable: VariableId, values: Values) {
        self.by_variable[variable] = Domain::Only(values);
    }

    /// Requires a term to have one of the `allowed` values.
    pub(super) fn restrict(&mut self, term: Term, allowed: &Values) -> Result<(), CannotFire> {
        match term {
            Term::Anonymous => Ok(()),
            Term::Constant(value) => require(allowed.contains_key(&value)),
            Term::Variable(variable) if matches!(self.get(variable), Domain::Any) => {
                self.set(variable, allowed.clone());
                require(!allowed.is_empty())
            }
            Term::Variable(variable) => self.retain(variable, |value| allowed.contains_key(&value)),
        }
    }

    /// Filters the values of a variable, unless it can have any.
    fn retain(
        &mut self,
        variable: VariableId,
        keep: impl Fn(Value) -> bool,
    ) -> Result<(), CannotFire> {
        let Domain::Only(values) = &mut self.by_variable[variable] else { return Ok(()) };
        values.retain(|&value, _| keep(value));
        require(!values.is_empty())
    }

    /// Returns whether a term can match a part of a [`GivenFact`], where `None` matches anything.
    fn allows(&self, term: Term, value: Option<Value>) -> bool {
        let Some(value) = value else { return true };
        match term {
            Term::Constant(constant) => constant == value,
            Term::Variable(variable) => match self.get(variable) {
                Domain::Any => true,
                Domain::Only(values) => values.contains_key(&value),
            },
            Term::Anonymous => true,
        }
    }

    /// Restricts the location and the terms of an atom to the values of the facts that match it.
    pub(super) fn match_facts(
        &mut self,
        location: Option<Term>,
        terms: &[Term],
        facts: &[GivenFact],
        nodes: &Values,
    ) -> Result<(), CannotFire> {
        let location = location.unwrap_or(Term::Anonymous);
        let mut matched_columns = vec![Domain::EMPTY; terms.len()];
        let mut matched_nodes = Values::new();
        let mut has_match = false;
        for fact in facts {
            let mut columns = terms.iter().zip(&fact.values).enumerate();
            let matches = self.allows(location, fact.node)
                && columns.all(|(column, (&term, &value))| {
                    fact.unknown_columns.contains(&column) || self.allows(term, value)
                });
            if !matches {
                continue;
            }
            has_match = true;
            for (column, (domain, value)) in
                matched_columns.iter_mut().zip(&fact.values).enumerate()
            {
                if fact.unknown_columns.contains(&column) {
                    *domain = Domain::Any;
                } else if let (Domain::Only(domain), Some(value)) = (domain, value) {
                    domain.insert(*value, fact.span);
                }
            }
            if let Some(node) = fact.node {
                matched_nodes.insert(node, fact.span);
            } else {
                matched_nodes.extend(nodes);
            }
        }

        require(has_match)?;
        for (&term, domain) in terms.iter().zip(&matched_columns) {
            if let Domain::Only(values) = domain {
                self.restrict(term, values)?;
            }
        }
        self.restrict(location, &matched_nodes)
    }

    /// Removes values that a condition rules out, as far as that is easy to see.
    pub(super) fn apply_condition(&mut self, condition: &Condition) -> Result<(), CannotFire> {
        match condition {
            Condition::Bind { variable, value, span } => match self.image(value, *span) {
                Domain::Only(image) => self.restrict(Term::Variable(*variable), &image),
                Domain::Any => Ok(()),
            },
            // The elements of sets are not tracked.
            Condition::Member { .. } => Ok(()),
            Condition::Compare { comparator, left, right, .. } => {
                self.apply_comparison(left, *comparator, right)
            }
        }
    }

    /// Applies a comparison that has at most one variable, or the form `X == Y`.
    fn apply_comparison(
        &mut self,
        left: &Expr,
        comparator: Comparator,
        right: &Expr,
    ) -> Result<(), CannotFire> {
        let variables: Vec<_> = left.variables().chain(right.variables()).dedup().collect();
        match (&variables[..], left, right) {
            // Without variables, any value will do.
            ([], ..) => require(may_hold(left, comparator, right, Value::Int(0))),
            ([only], ..) => self.retain(*only, |value| may_hold(left, comparator, right, value)),
            (_, Expr::Variable(left), Expr::Variable(right)) if comparator == Comparator::Eq => {
                for (from, to) in [(left, right), (right, left)] {
                    if let Domain::Only(allowed) = self.get(*from).clone() {
                        self.restrict(Term::Variable(*to), &allowed)?;
                    }
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Returns the possible values of an expression, or "any value" if there are too many.
    /// Constants and computed values get `span` as their origin.
    pub(super) fn image(&self, expr: &Expr, span: Span) -> Domain {
        match expr {
            Expr::Constant(value) => return Domain::Only([(*value, span)].into()),
            Expr::Variable(variable) => return self.get(*variable).clone(),
            _ => {}
        }

        let mut choices: Vec<(VariableId, Vec<Value>)> = Vec::new();
        let mut combinations: usize = 1;
        for variable in expr.variables().sorted_unstable().dedup() {
            let Domain::Only(values) = self.get(variable) else { return Domain::Any };
            let Some(product) = combinations.checked_mul(values.len()) else { return Domain::Any };
            combinations = product;
            choices.push((variable, values.keys().copied().collect()));
        }
        if combinations > MAX_COMBINATIONS {
            return Domain::Any;
        }

        // Each combination is a mixed-radix number with one digit for each variable.
        let evaluate_combination = |mut digits: usize| {
            let mut binding: FxHashMap<VariableId, Value> = FxHashMap::default();
            for (variable, values) in &choices {
                binding.insert(*variable, values[digits % values.len()]);
                digits /= values.len();
            }
            evaluate(expr, &|variable| binding[&variable]).ok()
        };
        let values = (0..combinations).filter_map(evaluate_combination);
        Domain::Only(values.map(|value| (value, span)).collect())
    }
}

/// Evaluates a comparison whose only variable has this value. A runtime error counts as true, so
/// that no address is missed.
fn may_hold(left: &Expr, comparator: Comparator, right: &Expr, value: Value) -> bool {
    let Ok(left) = evaluate(left, &|_| value) else { return true };
    let Ok(right) = evaluate(right, &|_| value) else { return true };
    let checks_types = false;
    compare(comparator, left, right, checks_types).unwrap_or(true)
}
