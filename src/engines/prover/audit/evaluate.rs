//! Evaluates the terms, bodies and aggregates of the translation on concrete values, as the solver
//! reads them.
//!
//! The translation splits a relation with a lattice column in two. One predicate has its *parts*,
//! which are the values or set elements that are merged into it, and another aggregates them.
//! Predicates that stand for no relation at all are called *helpers*.
//!
//! Whatever cannot be evaluated is `None`, such as a variable that nothing binds or a function that
//! fails. The audit does not compare anything that depends on it.

use crate::rules::catch_up::law::IN_FIRST_RUN;
use crate::translate::{AggregateKind, ClausalProgram, ClauseLiteral, PredicateId, PredicateKind};
use dedalus::function::members;
use dedalus::program::{Fact, Program, RelationId, Value};
use semantics::eval::naive::of_relation;
use smt::terms::{SmtOperator, SmtTerm, TermHead};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A body with more matches is not evaluated.
const MAX_BINDINGS: usize = 1 << 10;

// Values have no Boolean type, so formulas evaluate to these integers.
const FALSE: Value = Value::Int(0);
const TRUE: Value = Value::Int(1);

/// The facts of a predicate, each as the values of its columns.
pub(super) type Rows = BTreeSet<Vec<Value>>;

/// The values of variables, and of constants that only a query has, such as the node that takes the
/// step.
pub(super) type TermValues = Vec<(SmtTerm, Value)>;

/// An interpreter for `rules`, which are the translation of `program`.
#[derive(Clone, Copy)]
pub(super) struct ClauseEvaluator<'e> {
    pub program: &'e Program,
    pub rules: &'e ClausalProgram,
}

impl ClauseEvaluator<'_> {
    /// Returns the relation that a predicate stands for. For a predicate of parts, this is the
    /// lattice relation that merges them. Helpers of the translation have none.
    pub(super) fn relation(self, predicate: PredicateId) -> Option<RelationId> {
        let mut relations = PredicateId::range(self.program.relations.len());
        let index = if self.rules[predicate].is_part {
            relations.find(|&relation| self.rules.head_predicate(relation) == predicate)?
        } else if predicate.index() < self.program.relations.len() {
            predicate
        } else {
            return None;
        };
        Some(RelationId(index.0))
    }

    /// Returns the rows of a predicate among some facts, whose first value is their location. A
    /// helper has `None`.
    pub(super) fn rows_among(self, predicate: PredicateId, facts: &BTreeSet<Fact>) -> Option<Rows> {
        let facts = of_relation(facts, self.relation(predicate)?);
        let rows = facts.map(|fact| self.row(predicate, &fact.values)).collect();
        self.split_into_parts(predicate, rows)
    }

    /// Turns the location and the columns of a fact into a row of a predicate. This drops the
    /// location if the predicate has none, as for a relation that all nodes share.
    pub(super) fn row(self, predicate: PredicateId, located_values: &[Value]) -> Vec<Value> {
        let width = self.rules[predicate].sorts.len();
        located_values[located_values.len() - width..].to_vec()
    }

    /// Turns rows of a [relation](Self::relation) into rows of the predicate. They differ only for
    /// the parts of a set column, where `(k, {1, 2})` becomes `(k, 1)` and `(k, 2)`.
    pub(super) fn split_into_parts(self, predicate: PredicateId, rows: Rows) -> Option<Rows> {
        let whole = self.relation(predicate)?.index();
        if self.rules.predicates[whole].kind
            != PredicateKind::Aggregate(AggregateKind::Collection, predicate)
        {
            return Some(rows);
        }

        let mut parts = Rows::new();
        for row in &rows {
            let (set, key) = row.split_last()?;
            parts.extend(set.elements()?.iter().map(|&element| [key, &[element]].concat()));
        }
        Some(parts)
    }

    /// Groups and aggregates `members` as a predicate does. If it is not an aggregate, they are
    /// returned unchanged.
    pub(super) fn aggregate(self, predicate: PredicateId, members: &Rows) -> Option<Rows> {
        let declaration = &self.rules[predicate];
        let PredicateKind::Aggregate(function, _) = declaration.kind else {
            return Some(members.clone());
        };

        let key_width = declaration.sorts.len() - 1;
        let mut groups: BTreeMap<&[Value], Vec<Value>> = BTreeMap::new();
        for member in members {
            groups.entry(&member[..key_width]).or_default().push(member[key_width]);
        }

        let mut rows = Rows::new();
        for (key, values) in groups {
            let result = self.aggregate_group(function, values)?;
            rows.insert([key, &[result]].concat());
        }
        Some(rows)
    }

    /// Returns the result for one group, whose values are sorted.
    fn aggregate_group(self, function: AggregateKind, values: Vec<Value>) -> Option<Value> {
        match function {
            AggregateKind::Least => values.first().copied(),
            AggregateKind::Greatest => values.last().copied(),
            AggregateKind::Count => Some(Value::Int(values.len() as i64)),
            AggregateKind::Sum => {
                let mut sum: i64 = 0;
                for value in values {
                    sum = sum.checked_add(value.integer()?)?;
                }
                Some(Value::Int(sum))
            }
            AggregateKind::Join(relation) => {
                let lattice = self.program.relations[relation].lattice.as_ref()?;
                let normalize = |value| lattice.normalize(value).ok().flatten();
                let (&first, rest) = values.split_first()?;
                let mut joined = normalize(first)?;
                for &value in rest {
                    joined = lattice.join(joined, normalize(value)?).ok()?;
                }
                Some(joined)
            }
            AggregateKind::Collection => Value::set(values).ok(),
        }
    }

    /// Returns the extensions of `start` that make a body true. `read` gives the rows of a
    /// predicate.
    pub(super) fn matches(
        self,
        body: &[ClauseLiteral],
        start: TermValues,
        read: &mut dyn FnMut(PredicateId) -> Option<Rc<Rows>>,
    ) -> Option<Vec<TermValues>> {
        // Positive atoms come first, because they bind the variables that the others read.
        let is_positive = |literal: &&ClauseLiteral| matches!(literal, ClauseLiteral::Positive(_));
        let positive = body.iter().filter(is_positive);
        let others = body.iter().filter(|literal| !is_positive(literal));

        let mut bindings = vec![start];
        for literal in positive.chain(others) {
            let rows = match literal.atom() {
                Some(atom) => read(atom.predicate)?,
                None => Rc::default(),
            };
            for binding in std::mem::take(&mut bindings) {
                bindings.extend(self.extensions(literal, &rows, binding)?);
            }
            if bindings.len() > MAX_BINDINGS {
                return None;
            }
            if bindings.is_empty() {
                break;
            }
        }
        Some(bindings)
    }

    /// Returns the extensions of a binding that make a literal true. `rows` are those of its atom.
    fn extensions(
        self,
        literal: &ClauseLiteral,
        rows: &Rows,
        binding: TermValues,
    ) -> Option<Vec<TermValues>> {
        let is_true = match literal {
            ClauseLiteral::Positive(atom) => {
                return self.unifiers(&atom.arguments, rows.iter().map(Vec::as_slice), binding);
            }
            // `value = tuple(X, Y)` binds the fields of a tuple.
            ClauseLiteral::Match { formula, pattern }
                if matches!(formula.head(), TermHead::Operator(SmtOperator::Equal)) =>
            {
                let fields = self.value(&formula.parts()[0], &binding)?.fields();
                return self.unifiers(pattern.parts(), fields.into_iter(), binding);
            }
            // `in(X, set)` binds each element in turn.
            ClauseLiteral::Match { pattern: membership, .. } => {
                let pattern = &membership.parts()[..1];
                let set = self.value(&membership.parts()[1], &binding)?;
                let elements: Vec<Value> = members(set).ok()?.collect();
                return self.unifiers(pattern, elements.iter().map(std::slice::from_ref), binding);
            }
            ClauseLiteral::Negative(atom) => {
                !rows.contains(&self.values(&atom.arguments, &binding)?)
            }
            ClauseLiteral::Test(formula) => self.value(formula, &binding)? == TRUE,
        };
        Some(if is_true { vec![binding] } else { Vec::new() })
    }

    /// Returns the extensions of a binding under which the terms are equal to one of the rows.
    fn unifiers<'r>(
        self,
        terms: &[SmtTerm],
        rows: impl Iterator<Item = &'r [Value]>,
        mut binding: TermValues,
    ) -> Option<Vec<TermValues>> {
        let bound_before = binding.len();
        let mut unifiers = Vec::new();
        'rows: for row in rows.filter(|row| row.len() == terms.len()) {
            binding.truncate(bound_before);
            for (term, &value) in terms.iter().zip(row) {
                match self.value(term, &binding) {
                    None if term.is_variable() => binding.push((term.clone(), value)),
                    None => return None,
                    Some(known) if known != value => continue 'rows,
                    Some(_) => {}
                }
            }
            unifiers.push(binding.clone());
        }
        Some(unifiers)
    }

    pub(super) fn values(self, terms: &[SmtTerm], binding: &TermValues) -> Option<Vec<Value>> {
        terms.iter().map(|term| self.value(term, binding)).collect()
    }

    /// Evaluates a term. The sort `Int` stands for all values in their order
    /// ([`crate::translate::sorts`]).
    fn value(self, term: &SmtTerm, binding: &TermValues) -> Option<Value> {
        match term.head() {
            TermHead::Variable(..) => bound_value(term, binding),
            TermHead::Integer(integer) => Some(Value::Int(*integer)),
            TermHead::Operator(operator) => {
                apply_operator(*operator, &self.values(term.parts(), binding)?)
            }
            TermHead::Function(function) => {
                let arguments = self.values(term.parts(), binding)?;
                bound_value(term, binding)
                    .or_else(|| self.apply(&function.name, arguments))
                    .or_else(|| self.constant_value(term))
            }
            TermHead::Exists => None,
        }
    }

    fn constant_value(self, term: &SmtTerm) -> Option<Value> {
        let constant = self.rules.constants.iter().find(|constant| constant.term == *term)?;
        Some(constant.value)
    }

    /// Applies a function by its name for the solver, such as `size/Set-Int/Int` or
    /// `function!2/Int/Int`.
    fn apply(self, name: &str, arguments: Vec<Value>) -> Option<Value> {
        let mut words = name.split(['/', '!']);
        let base_name = words.next()?;
        let number: Option<usize> = words.next().and_then(|number| number.parse().ok());
        match base_name {
            // The audit looks at one run at a time.
            IN_FIRST_RUN => Some(TRUE),
            "tuple" => Value::tuple(arguments).ok(),
            "set" | "bottom" => Value::set(arguments).ok(),
            "size" => Some(Value::Int(members(arguments[0]).ok()?.len() as i64)),
            "product" => on_integers(i64::checked_mul, &arguments),
            "quotient" => on_integers(i64::checked_div, &arguments),
            "remainder" => on_integers(i64::checked_rem, &arguments),
            "function" => self.rules.functions[number?].apply(&arguments).ok(),
            "is-fact" => {
                let lattice = self.program.relations[number?].lattice.as_ref()?;
                Some(truth(lattice.normalize(arguments[0]).ok()?.is_some()))
            }
            _ => None,
        }
    }
}

fn bound_value(term: &SmtTerm, binding: &TermValues) -> Option<Value> {
    binding.iter().find(|(bound, _)| bound == term).map(|(_, value)| *value)
}

fn apply_operator(operator: SmtOperator, operands: &[Value]) -> Option<Value> {
    match operator {
        SmtOperator::And => Some(truth(!operands.contains(&FALSE))),
        SmtOperator::Or => Some(truth(operands.contains(&TRUE))),
        SmtOperator::Not => Some(truth(operands[0] == FALSE)),
        SmtOperator::Equal => Some(truth(operands[0] == operands[1])),
        SmtOperator::AtMost => Some(truth(operands[0] <= operands[1])),
        SmtOperator::Add => on_integers(i64::checked_add, operands),
        SmtOperator::Subtract => on_integers(i64::checked_sub, operands),
        SmtOperator::Multiply => on_integers(i64::checked_mul, operands),
        SmtOperator::Divide => on_integers(i64::checked_div_euclid, operands),
        SmtOperator::IfThenElse => {
            Some(if operands[0] == TRUE { operands[1] } else { operands[2] })
        }
        SmtOperator::Ask(_) => None,
    }
}

fn on_integers(operation: fn(i64, i64) -> Option<i64>, operands: &[Value]) -> Option<Value> {
    operation(operands[0].integer()?, operands[1].integer()?).map(Value::Int)
}

fn truth(is_true: bool) -> Value {
    if is_true { TRUE } else { FALSE }
}
