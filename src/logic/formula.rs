//! Translates rules into first-order formulas.
//!
//! A formula is about one node, `self`. A relation at some moment is a predicate over the values of its columns,
//! without the location. The formula of a rule is true for the rows that the rule derives. It is the rule's body, in
//! which the variables that do not occur in the head are quantified. For `min` and `max`, the formula says that the
//! value is in the group, and that no value in the group is less or greater.
//!
//! **Values.** If rules compute, values are integers (`theories/integers.smt2`). Otherwise, they are a total order
//! without further properties (`theories/values.smt2`). Symbols are constants, and only their order is known. So every
//! finite set of values that an instance can contain occurs in some model. What is true in all models is therefore true
//! for all instances. If rules compute, this is limited to instances in which no rule fails with a runtime error and no
//! integer exceeds 64 bits.

mod mentions;
mod script;

pub use script::{Script, apply, constants, subsets, this_node, variables};

use crate::terms::{Operator, Term};
use crate::theory::{INTEGERS, VALUES};
use dedalus::program::rule::{AggregateFunction, Behavior, BinaryOperator, Comparator};
use dedalus::program::{
    self as checked, Condition, Destination, Expr, HeadTerm, NegatedAtom, NegatedTerm, Program, RelationId, Rule,
    RuleKind, Value,
};
use mentions::{Beyond, Mentions, variable_of};
use script::{value, variable};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The reason why a rule cannot be written as a formula.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, thiserror::Error)]
pub enum NoFormula {
    /// The rule uses `count` or `sum`.
    #[error("counts and sums are not first-order")]
    Counts,
    /// The head has several aggregates.
    #[error("a head with several aggregates is not covered")]
    Aggregates,
    /// A relation depends on itself within one step.
    #[error("recursion within a step is not first-order")]
    Recursion,
}

/// Returns the formula for a row of a relation.
type Read<'r> = &'r dyn Fn(RelationId, &[Term]) -> Term;

/// The names of relations and constants in the formulas of some rules.
#[derive(Debug)]
pub struct Vocabulary {
    /// A name for each relation that is valid in an SMT-LIB symbol.
    names: Vec<String>,
    constants: BTreeMap<Value, Term>,
    computes: bool,
    orders: bool,
    /// The places where rules ask for a row with a greater or smaller value.
    beyond: BTreeSet<Beyond>,
    /// Whether a rule uses the node at which it is evaluated.
    located: bool,
}

impl Vocabulary {
    /// Collects the names that these rules need.
    pub fn new<'r>(program: &Program, rules: impl Iterator<Item = &'r Rule>) -> Self {
        let mut names: Vec<String> = Vec::with_capacity(program.relations.len());
        let mut seen = BTreeSet::new();
        for (index, relation) in program.relations.iter().enumerate() {
            let plain = relation.name.chars().all(|c| c.is_ascii_alphanumeric() || "_?.@".contains(c));
            let taken = !plain || !seen.insert(&relation.name);
            names.push(if taken { format!("relation..{index}") } else { relation.name.clone() });
        }
        let mut mentions = Mentions::default();
        for rule in rules {
            mentions.rule(rule);
        }
        let Mentions { values, computes, orders, beyond, located } = mentions;
        let name = |value: Value| match value {
            Value::Int(integer) => format!("number.{integer}"),
            _ => {
                let symbol = program.symbols.text(value);
                let plain = !symbol.is_empty() && symbol.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
                if plain { format!("symbol.{symbol}") } else { format!("symbol..{}", value.hash_word()) }
            }
        };
        let term = |own: Value| {
            own.integer().filter(|_| computes).map_or_else(|| value(&name(own), Vec::new()), Term::integer)
        };
        let constants = values.into_iter().map(|own| (own, term(own))).collect();
        Vocabulary { names, constants, computes, orders, beyond, located }
    }

    /// Returns the predicate for a relation at a moment.
    pub fn name(&self, moment: &str, relation: RelationId) -> String {
        format!("{moment}.{}", self.names[relation.0 as usize])
    }

    /// Declares the theory of values, the node, and the constants with their order.
    pub fn preamble(&self) -> Script {
        let mut script = match (self.computes, self.orders) {
            (true, _) => Script::theory(INTEGERS),
            (false, true) => Script::theory(VALUES),
            (false, false) => Script::of("(declare-sort Value 0)\n", 0),
        };
        script.constants(&[this_node()]);
        let declared: Vec<Term> = self
            .constants
            .iter()
            .filter(|(value, _)| !self.computes || value.integer().is_none())
            .map(|(_, name)| name.clone())
            .collect();
        script.constants(&declared);
        if self.computes || self.orders {
            if self.computes
                && let Some(first) = declared.first()
            {
                script.assert(&apply("le", &[value("first-symbol", Vec::new()), first.clone()]));
            }
            for pair in declared.windows(2) {
                script.assert(&apply("lt", pair));
            }
        } else if declared.len() > 1 {
            script.assert(&apply("distinct", &declared));
        }
        script
    }

    /// Asserts that a relation has greatest and least rows, as finite sets do. This is only done where rules ask for
    /// such rows: see [`Script::extreme`].
    pub fn finite(&self, script: &mut Script, name: &str, relation: RelationId, arity: usize) {
        for beyond in self.beyond.iter().filter(|beyond| beyond.relation == relation) {
            script.extreme(name, arity, beyond.column, &beyond.key, beyond.greatest);
        }
    }

    /// Returns whether a rule uses the node at which it is evaluated.
    pub fn is_located(&self) -> bool {
        self.located
    }

    /// Returns whether rules compare values by their order.
    pub fn is_ordered(&self) -> bool {
        self.computes || self.orders
    }

    /// Returns the constants with their terms, in ascending order.
    pub fn constants(&self) -> impl Iterator<Item = (Value, &Term)> {
        self.constants.iter().map(|(value, term)| (*value, term))
    }

    /// Returns a formula that is true if the rule derives the row `a0`, `a1`, …. For an async rule, the last column is
    /// the addressee. `read` returns the formula for a row of a relation. If the rule aggregates, the rows of its
    /// groups become a predicate with the name `group`.
    ///
    /// # Errors
    /// Returns an error if the rule cannot be written as a formula.
    pub fn derives(&self, script: &mut Script, rule: &Rule, group: &str, read: Read<'_>) -> Result<Term, NoFormula> {
        let arity = rule.head.terms.len() + usize::from(rule.kind == RuleKind::Async);
        let row = variables("a", arity);
        let aggregates: Vec<(usize, AggregateFunction)> = (rule.head.terms.iter().enumerate())
            .filter_map(|(column, term)| match term {
                HeadTerm::Aggregate(aggregate) => Some((column, aggregate.function)),
                HeadTerm::Expr(_) => None,
            })
            .collect();
        let body = self.body(rule, &row, read);
        let &[(column, function)] = aggregates.as_slice() else {
            return if aggregates.is_empty() { Ok(body) } else { Err(NoFormula::Aggregates) };
        };
        let other = variable("other".to_string());
        let better = match function.behavior() {
            Behavior::Best(Ordering::Less) => apply("lt", &[other.clone(), row[column].clone()]),
            Behavior::Best(_) => apply("lt", &[row[column].clone(), other.clone()]),
            Behavior::Count | Behavior::Arithmetic => return Err(NoFormula::Counts),
        };
        script.definition(group, arity, body);
        let key: Vec<usize> = (0..arity).filter(|other| *other != column).collect();
        script.extreme(group, arity, column, &key, function.behavior() == Behavior::Best(Ordering::Greater));
        let mut with_other = row.clone();
        with_other[column] = other.clone();
        let beaten = Term::all([apply(group, &with_other), better]).for_some(vec![other]);
        Ok(Term::all([apply(group, &row), beaten.negated()]))
    }

    /// Returns the formula of the body. The aggregated variable counts as a column of the head.
    fn body(&self, rule: &Rule, row: &[Term], read: Read<'_>) -> Term {
        let addressee = row.get(rule.head.terms.len());
        let mut scope = Scope { vocabulary: self, rule, names: vec![None; rule.variables.len()], bound: Vec::new() };
        let mut parts = Vec::new();
        match &rule.location {
            Some(checked::Term::Variable(variable)) => scope.names[variable.0 as usize] = Some(this_node()),
            Some(checked::Term::Constant(value)) => parts.push(this_node().equals(self.constants[value].clone())),
            Some(checked::Term::Anonymous) | None => {}
        }
        let mut columns: Vec<(Expr, &Term)> = Vec::new();
        for (term, argument) in rule.head.terms.iter().zip(row) {
            columns.push(match term {
                HeadTerm::Expr(expr) => (expr.clone(), argument),
                HeadTerm::Aggregate(aggregate) => (Expr::Variable(aggregate.variable), argument),
            });
        }
        match (&rule.head.destination, addressee) {
            (Destination::At(expr), Some(addressee)) => columns.push((expr.clone(), addressee)),
            (Destination::Here, Some(addressee)) => parts.push(this_node().equals(addressee.clone())),
            (Destination::At(_) | Destination::Here | Destination::Everywhere, _) => {}
        }
        let columns = scope.take_from_head(columns);
        for atom in &rule.positive {
            let arguments: Vec<Term> = atom.terms.iter().map(|term| scope.term(*term)).collect();
            parts.push(read(atom.relation, &arguments));
        }
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, .. } => {
                    parts.push(compare(*comparator, scope.expression(left), scope.expression(right)));
                }
                Condition::Member { .. } => dedalus::program::rule::refused_before(),
                Condition::Bind { variable, value, .. } => {
                    scope.names[variable.0 as usize] = Some(scope.expression(value));
                }
            }
        }
        for atom in &rule.negative {
            parts.push(scope.absent(atom, read));
        }
        for (expr, argument) in columns {
            parts.push(argument.clone().equals(scope.expression(&expr)));
        }
        Term::all(parts).for_some(scope.bound)
    }
}

/// The names of the variables in a rule's body.
struct Scope<'a> {
    vocabulary: &'a Vocabulary,
    rule: &'a Rule,
    names: Vec<Option<Term>>,
    /// The variables that are quantified.
    bound: Vec<Term>,
}

impl Scope<'_> {
    /// Names variables after the column of the head in which they occur, if they also occur in a positive atom. Returns
    /// the other columns, which must be equal to their expressions.
    fn take_from_head<'c>(&mut self, columns: Vec<(Expr, &'c Term)>) -> Vec<(Expr, &'c Term)> {
        let in_atoms: BTreeSet<u32> =
            self.rule.positive.iter().flat_map(|atom| &atom.terms).filter_map(variable_of).collect();
        let mut left = Vec::new();
        for (expr, argument) in columns {
            match &expr {
                Expr::Variable(variable)
                    if in_atoms.contains(&variable.0) && self.names[variable.0 as usize].is_none() =>
                {
                    self.names[variable.0 as usize] = Some(argument.clone());
                }
                _ => left.push((expr, argument)),
            }
        }
        left
    }

    fn fresh(&mut self) -> Term {
        let name = variable(format!("x{}", self.bound.len()));
        self.bound.push(name.clone());
        name
    }

    fn term(&mut self, term: checked::Term) -> Term {
        match term {
            checked::Term::Constant(value) => self.vocabulary.constants[&value].clone(),
            checked::Term::Anonymous => self.fresh(),
            checked::Term::Variable(variable) => {
                if let Some(name) = &self.names[variable.0 as usize] {
                    return name.clone();
                }
                let name = self.fresh();
                self.names[variable.0 as usize] = Some(name.clone());
                name
            }
        }
    }

    /// Returns the term for an expression whose variables are bound.
    fn expression(&self, expr: &Expr) -> Term {
        match expr {
            Expr::Constant(value) => self.vocabulary.constants[value].clone(),
            Expr::Variable(variable) => self.names[variable.0 as usize]
                .clone()
                .expect("internal error: a rule whose variables are not bound in its order"),
            Expr::Apply(..) => dedalus::program::rule::refused_before(),
            Expr::Negate(inner) => Term::operation(Operator::Subtract, [self.expression(inner)]),
            Expr::Binary(operator, left, right) => {
                let operands = vec![self.expression(left), self.expression(right)];
                match operator {
                    BinaryOperator::Add => Term::operation(Operator::Add, operands),
                    BinaryOperator::Subtract => Term::operation(Operator::Subtract, operands),
                    BinaryOperator::Multiply => Term::operation(Operator::Multiply, operands),
                    BinaryOperator::Divide => value("quotient", operands),
                    BinaryOperator::Remainder => value("remainder", operands),
                }
            }
        }
    }

    fn absent(&self, atom: &NegatedAtom, read: Read<'_>) -> Term {
        let mut existential = BTreeSet::new();
        let arguments: Vec<Term> = (atom.terms.iter())
            .map(|term| match term {
                NegatedTerm::Expr(expr) => self.expression(expr),
                NegatedTerm::Existential(number) => {
                    let any = variable(format!("e{number}"));
                    existential.insert(any.clone());
                    any
                }
            })
            .collect();
        read(atom.relation, &arguments).for_some(existential.into_iter().collect()).negated()
    }
}

fn compare(comparator: Comparator, left: Term, right: Term) -> Term {
    match comparator {
        Comparator::Eq => left.equals(right),
        Comparator::Ne => left.equals(right).negated(),
        Comparator::Lt => apply("lt", &[left, right]),
        Comparator::Le => apply("le", &[left, right]),
        Comparator::Gt => apply("lt", &[right, left]),
        Comparator::Ge => apply("le", &[right, left]),
    }
}
