//! Evaluates the terms, bodies and aggregates of the translation on concrete values, as the solver
//! reads them.
//!
//! Whatever cannot be evaluated is `None`, such as a variable that nothing binds or a function that
//! fails. The audit does not compare anything that depends on it.

use crate::smt::terms::{Head, Operator, Term};
use crate::translate::rules::{Literal, Role, Rules, Summary};
use dedalus::function::members;
use dedalus::program::{Fact, Program, RelationId, Value};
use semantics::eval::naive::of_relation;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A body with more matches is not evaluated.
const MAX_BINDINGS: usize = 1 << 10;

/// The facts of a predicate, each as the values of its columns.
pub type Rows = BTreeSet<Vec<Value>>;

/// The values of variables, and of constants that only a query has, such as the node that takes the
/// step.
pub type Binding = Vec<(Term, Value)>;

/// Gives the translation `rules` of `program` its meaning.
#[derive(Clone, Copy)]
pub struct Evaluator<'e> {
    pub program: &'e Program,
    pub rules: &'e Rules,
}

impl Evaluator<'_> {
    /// Returns the relation that a predicate stands for, or whose parts it has. Helpers of the
    /// translation have none.
    pub fn relation(self, predicate: usize) -> Option<RelationId> {
        let count = self.program.relations.len();
        let mut index = predicate;
        if self.rules.predicates[predicate].is_part {
            index = (0..count).find(|&relation| self.rules.written(relation) == predicate)?;
        }
        (index < count).then_some(RelationId(index as u32))
    }

    /// Returns the rows of a predicate among some facts, whose first value is their location. A
    /// helper has `None`.
    pub fn rows_among(self, predicate: usize, facts: &BTreeSet<Fact>) -> Option<Rows> {
        // The predicate of a shared relation has no column for the location.
        let width = self.rules.predicates[predicate].sorts.len();
        let facts = of_relation(facts, self.relation(predicate)?);
        self.parts(
            predicate,
            facts.map(|fact| fact.values[fact.values.len() - width..].to_vec()).collect(),
        )
    }

    /// Turns rows of a [relation](Self::relation) into rows of the predicate: the parts of a set
    /// are its elements.
    pub fn parts(self, predicate: usize, rows: Rows) -> Option<Rows> {
        let whole = self.relation(predicate)?.0 as usize;
        if self.rules.predicates[whole].role != Role::Aggregate(Summary::Collection, predicate) {
            return Some(rows);
        }

        let mut parts = Rows::new();
        for row in &rows {
            let (set, key) = row.split_last()?;
            parts.extend(set.elements()?.iter().map(|&element| [key, &[element]].concat()));
        }
        Some(parts)
    }

    /// Returns the rows of an aggregate for these members. Other predicates have the rows
    /// themselves.
    pub fn summarized(self, predicate: usize, members: &Rows) -> Option<Rows> {
        let own = &self.rules.predicates[predicate];
        let Role::Aggregate(summary, _) = own.role else { return Some(members.clone()) };

        let width = own.sorts.len() - 1;
        let mut groups: BTreeMap<&[Value], Vec<Value>> = BTreeMap::new();
        for member in members {
            groups.entry(&member[..width]).or_default().push(member[width]);
        }
        groups
            .into_iter()
            .map(|(key, values)| Some([key, &[self.summary(summary, values)?]].concat()))
            .collect()
    }

    /// Returns the result for one group, whose values are sorted.
    fn summary(self, summary: Summary, values: Vec<Value>) -> Option<Value> {
        match summary {
            Summary::Least => values.first().copied(),
            Summary::Greatest => values.last().copied(),
            Summary::Count => Some(Value::Int(values.len() as i64)),
            Summary::Sum => values
                .iter()
                .try_fold(0i64, |sum, one| sum.checked_add(one.integer()?))
                .map(Value::Int),
            Summary::Join(of) => {
                let lattice = self.program.relations[of].lattice.as_ref()?;
                let mut admitted = values.into_iter().map(|value| lattice.admit(value).ok()?);
                let first = admitted.next()??;
                admitted.try_fold(first, |all, one| lattice.join(all, one?).ok())
            }
            Summary::Collection => Value::set(values).ok(),
        }
    }

    /// Returns the extensions of `start` that make a body true. `read` gives the rows of a
    /// predicate.
    pub fn matches(
        self,
        body: &[Literal],
        start: Binding,
        read: &mut dyn FnMut(usize) -> Option<Rc<Rows>>,
    ) -> Option<Vec<Binding>> {
        let is_positive = |literal: &&Literal| matches!(literal, Literal::Positive(_));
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
    fn extensions(self, literal: &Literal, rows: &Rows, binding: Binding) -> Option<Vec<Binding>> {
        let is_true = match literal {
            Literal::Positive(atom) => {
                return self.unifiers(&atom.arguments, rows.iter().map(Vec::as_slice), binding);
            }
            Literal::Match(formula, pattern)
                if matches!(formula.head(), Head::Operator(Operator::Equal)) =>
            {
                let fields = self.value(&formula.parts()[0], &binding)?.fields();
                return self.unifiers(pattern.parts(), fields.into_iter(), binding);
            }
            Literal::Match(_, membership) => {
                let elements: Vec<Value> =
                    members(self.value(&membership.parts()[1], &binding)?).ok()?.collect();
                return self.unifiers(&membership.parts()[..1], elements.chunks(1), binding);
            }
            Literal::Negative(atom) => !rows.contains(&self.values(&atom.arguments, &binding)?),
            Literal::Test(formula) => self.value(formula, &binding)? == truth(true),
        };
        Some(if is_true { vec![binding] } else { Vec::new() })
    }

    /// Returns the extensions of a binding under which the terms are equal to one of the rows.
    fn unifiers<'r>(
        self,
        terms: &[Term],
        rows: impl Iterator<Item = &'r [Value]>,
        mut binding: Binding,
    ) -> Option<Vec<Binding>> {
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

    pub fn values(self, terms: &[Term], binding: &Binding) -> Option<Vec<Value>> {
        terms.iter().map(|term| self.value(term, binding)).collect()
    }

    /// Evaluates a term. The sort `Int` stands for all values in their order
    /// ([`crate::translate::sorts`]).
    fn value(self, term: &Term, binding: &Binding) -> Option<Value> {
        let bound = || binding.iter().find(|(known, _)| known == term).map(|(_, value)| *value);
        let constant =
            || self.rules.constants.iter().find(|one| one.term == *term).map(|one| one.value);
        match term.head() {
            Head::Variable(..) => bound(),
            Head::Integer(integer) => Some(Value::Int(*integer)),
            Head::Operator(operator) => operation(*operator, &self.values(term.parts(), binding)?),
            Head::Function(function) => {
                let arguments = self.values(term.parts(), binding)?;
                bound().or_else(|| self.apply(&function.name, arguments)).or_else(constant)
            }
            Head::Exists => None,
        }
    }

    /// Applies a function by its name for the solver, such as `size/Set-Int/Int` or
    /// `function!2/Int/Int`.
    fn apply(self, name: &str, arguments: Vec<Value>) -> Option<Value> {
        let mut words = name.split(['/', '!']);
        let word = words.next()?;
        let number: Option<usize> = words.next().and_then(|number| number.parse().ok());
        match word {
            "tuple" => Value::tuple(arguments).ok(),
            "set" | "bottom" => Value::set(arguments).ok(),
            "size" => Some(Value::Int(members(arguments[0]).ok()?.len() as i64)),
            "product" => on_integers(i64::checked_mul, &arguments),
            "quotient" => on_integers(i64::checked_div, &arguments),
            "remainder" => on_integers(i64::checked_rem, &arguments),
            "function" => self.rules.functions[number?].apply(&arguments).ok(),
            "is-fact" => {
                let lattice = self.program.relations[number?].lattice.as_ref()?;
                Some(truth(lattice.admit(arguments[0]).ok()?.is_some()))
            }
            _ => None,
        }
    }
}

fn operation(operator: Operator, operands: &[Value]) -> Option<Value> {
    match operator {
        Operator::And => Some(truth(!operands.contains(&truth(false)))),
        Operator::Or => Some(truth(operands.contains(&truth(true)))),
        Operator::Not => Some(truth(operands[0] == truth(false))),
        Operator::Equal => Some(truth(operands[0] == operands[1])),
        Operator::AtMost => Some(truth(operands[0] <= operands[1])),
        Operator::Add => on_integers(i64::checked_add, operands),
        Operator::Subtract => on_integers(i64::checked_sub, operands),
        Operator::Multiply => on_integers(i64::checked_mul, operands),
        Operator::Divide => on_integers(i64::checked_div_euclid, operands),
        Operator::IfThenElse => {
            Some(if operands[0] == truth(true) { operands[1] } else { operands[2] })
        }
        Operator::Ask(_) => None,
    }
}

fn on_integers(operation: fn(i64, i64) -> Option<i64>, operands: &[Value]) -> Option<Value> {
    operation(operands[0].integer()?, operands[1].integer()?).map(Value::Int)
}

fn truth(is_true: bool) -> Value {
    Value::Int(is_true.into())
}
