//! Describes one match of a rule's body by constraints over integers.
//!
//! For `leader() :- weight(W), 2 * W > 101;` the match is the fact `weight(#actor, unknown1)`, with
//! the constraints `result0 = 2 * unknown1` and `result0 > 101`. The solver only chooses *scalars*,
//! which are integers and symbols. The shapes of tuples, sets and maps are guessed beforehand.
//!
//! A method returns `None` for what it cannot describe, which is then left unconstrained.

use crate::audit::evaluate::ClauseEvaluator;
use crate::translate::{ValuePart, nullary};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    self as checked, Comparator, Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern,
    RelationId, Rule, RuleKind, Value,
};
use dedalus::value::CompoundShape;
use smt::terms::{SmtOperator, SmtTerm, Sort};
use std::collections::BTreeMap;

/// The solver sees symbols as the integers from this one on, which keeps the order of values.
pub(super) const FIRST_SYMBOL: i64 = 1 << 60;

/// Tuples and sets are nested at most this deeply.
const MAX_DEPTH: usize = 3;

/// A value with more integers and symbols than this is not described.
const MAX_SCALARS: usize = 64;

/// A rule gets at most this many states at the boundaries of its comparisons.
const MAX_BOUNDARIES: usize = 36;

/// The type for a part of a lattice value that may be any scalar, such as an element of a set.
/// Nothing is maximized: `max` is just a type for which an unconstrained scalar is created.
const ANY_SCALAR: &Lattice = &Lattice::Max;

/// A value whose shape is fixed, and whose integers and symbols the solver chooses.
#[derive(Clone)]
pub(super) enum SymbolicValue {
    Scalar(SmtTerm),
    /// The parts of a map are its keys and values in turn.
    Compound(CompoundShape, Vec<SymbolicValue>),
}

impl SymbolicValue {
    fn constant(value: Value) -> SymbolicValue {
        match value {
            Value::Int(integer) => SymbolicValue::Scalar(SmtTerm::integer(integer)),
            Value::Symbol(symbol) => {
                SymbolicValue::Scalar(SmtTerm::integer(FIRST_SYMBOL + i64::from(symbol.0)))
            }
            Value::Compound(compound) => SymbolicValue::Compound(
                compound.shape(),
                compound.parts().iter().copied().map(SymbolicValue::constant).collect(),
            ),
        }
    }

    /// Returns the integers and symbols in the value, from left to right.
    fn scalars(&self) -> Vec<SmtTerm> {
        match self {
            SymbolicValue::Scalar(term) => vec![term.clone()],
            SymbolicValue::Compound(_, parts) => {
                parts.iter().flat_map(SymbolicValue::scalars).collect()
            }
        }
    }
}

/// A fact whose first value is its location.
pub(super) struct SymbolicFact {
    pub relation: RelationId,
    pub values: Vec<SymbolicValue>,
}

/// A comparison of two values by their [scalars](SymbolicValue::scalars), in lexicographic order.
struct Comparison {
    comparator: Comparator,
    left: Vec<SmtTerm>,
    right: Vec<SmtTerm>,
}

impl Comparison {
    fn formula(&self) -> SmtTerm {
        let is_equal = SmtTerm::equal_rows(&self.left, &self.right);
        let is_less = SmtTerm::any(self.at_each_position(SmtTerm::less));
        match self.comparator {
            Comparator::Eq => is_equal,
            Comparator::Ne => is_equal.negated(),
            Comparator::Lt => is_less,
            Comparator::Le => SmtTerm::any([is_less, is_equal]),
            Comparator::Gt => SmtTerm::any([is_less, is_equal]).negated(),
            Comparator::Ge => is_less.negated(),
        }
    }

    /// Returns, for each position, the formula that both sides agree before it and are related at
    /// it.
    fn at_each_position(&self, related: impl Fn(SmtTerm, SmtTerm) -> SmtTerm) -> Vec<SmtTerm> {
        let mut formulas = Vec::new();
        for (position, (left, right)) in self.left.iter().zip(&self.right).enumerate() {
            let agree_before = SmtTerm::equal_rows(&self.left[..position], &self.right[..position]);
            formulas.push(SmtTerm::all([agree_before, related(left.clone(), right.clone())]));
        }
        formulas
    }
}

/// The condition that the sides of a comparison are equal or differ by one, in one of their
/// scalars.
struct Boundary {
    /// The index of the comparison.
    comparison: usize,
    /// The index of the scalar.
    position: usize,
    formula: SmtTerm,
}

/// One match of the body of a rule, with the constraints on its values.
pub(super) struct BodyConstraints<'c> {
    evaluator: ClauseEvaluator<'c>,
    /// The number of elements in each set or map that is guessed.
    set_size: usize,
    /// The scalars that the solver chooses.
    pub unknowns: Vec<SmtTerm>,
    /// The value of each variable of the rule, if it is bound and can be described.
    variables: Vec<Option<SymbolicValue>>,
    /// The node that evaluates the rule.
    pub actor: SymbolicValue,
    pub addressee: Option<SymbolicValue>,
    /// The fact that each positive atom matches.
    pub positive: Vec<SymbolicFact>,
    /// For each negated atom, a fact that would keep the rule from firing.
    pub negative: Vec<SymbolicFact>,
    comparisons: Vec<Comparison>,
    /// The constraints from types and patterns, and the definitions of intermediate results.
    required: Vec<SmtTerm>,
    /// Whether every real match satisfies the constraints, because no shape was guessed and nothing
    /// was rounded.
    pub is_exact: bool,
}

impl<'c> BodyConstraints<'c> {
    pub(super) fn new(evaluator: ClauseEvaluator<'c>, rule: &Rule, set_size: usize) -> Self {
        let actor = nullary("actor", Sort::Int);
        let mut body = BodyConstraints {
            evaluator,
            set_size,
            unknowns: vec![actor.clone()],
            variables: vec![None; rule.variables.len()],
            actor: SymbolicValue::Scalar(actor),
            addressee: None,
            positive: Vec::new(),
            negative: Vec::new(),
            comparisons: Vec::new(),
            required: Vec::new(),
            is_exact: true,
        };
        body.add_body(rule);
        body.add_head(rule);
        body
    }

    pub(super) fn has_comparisons(&self) -> bool {
        !self.comparisons.is_empty()
    }

    /// Returns the formulas under which the rule fires, starting with one for each comparison.
    pub(super) fn conditions(&self) -> Vec<SmtTerm> {
        let comparisons = self.comparisons.iter().map(Comparison::formula);
        comparisons.chain(self.required.iter().cloned()).collect()
    }

    /// Returns variants of [`Self::conditions`] in which a [`Boundary`] replaces its comparison.
    pub(super) fn boundaries(&self) -> Vec<Vec<SmtTerm>> {
        let mut boundaries = Vec::new();
        for (index, comparison) in self.comparisons.iter().enumerate() {
            for offset in [-1, 0, 1] {
                let formulas =
                    comparison.at_each_position(|left, right| left.equals(right.plus(offset)));
                for (position, formula) in formulas.into_iter().enumerate() {
                    boundaries.push(Boundary { comparison: index, position, formula });
                }
            }
        }

        // Early positions come first, so that wide tuples do not crowd out the other comparisons.
        boundaries.sort_by_key(|boundary| boundary.position);
        boundaries.truncate(MAX_BOUNDARIES);

        let mut variants = Vec::new();
        for boundary in boundaries {
            let mut conditions = self.conditions();
            conditions[boundary.comparison] = boundary.formula;
            variants.push(conditions);
        }
        variants
    }

    fn add_body(&mut self, rule: &Rule) {
        match rule.location {
            Some(checked::Term::Variable(variable)) => {
                self.variables[variable] = Some(self.actor.clone());
            }
            Some(checked::Term::Constant(node)) => self.actor = SymbolicValue::constant(node),
            Some(checked::Term::Anonymous) | None => {}
        }

        self.bind_lattice_values(rule);
        for atom in &rule.positive {
            self.add_positive(rule, atom);
        }
        for condition in &rule.conditions {
            self.add_condition(condition);
        }
        for atom in &rule.negative {
            self.add_negative(rule, atom);
        }
    }

    fn add_head(&mut self, rule: &Rule) {
        let head = &rule.head;
        if let Destination::At(addressee) = &head.destination {
            self.addressee = self.expression(addressee);
        }

        // A fact with a body is evaluated at the node of its head.
        let has_location_column =
            head.terms.len() > self.evaluator.program.relation(head.relation).arity;
        if has_location_column
            && rule.kind == RuleKind::Deductive
            && let HeadTerm::Expr(location) = &head.terms[0]
            && let Some(location) = self.expression(location)
        {
            self.actor = location;
        }
    }

    /// Binds each variable in a lattice column to a value of that lattice. This comes first,
    /// because an ordinary column with the same variable might give it another shape.
    fn bind_lattice_values(&mut self, rule: &Rule) {
        let mut last_columns = Vec::new();
        for atom in &rule.positive {
            if let Some(checked::Term::Variable(variable)) = atom.terms.last() {
                last_columns.push((atom.relation, *variable));
            }
        }
        if let Some(HeadTerm::Expr(Expr::Variable(variable))) = rule.head.terms.last() {
            last_columns.push((rule.head.relation, *variable));
        }

        for (relation, variable) in last_columns {
            let has_lattice = self.evaluator.program.relation(relation).lattice.is_some();
            if has_lattice && self.variables[variable].is_none() {
                let from_end = 0;
                self.variables[variable] = Some(self.fresh_in_column(relation, from_end));
            }
        }
    }

    fn add_positive(&mut self, rule: &Rule, atom: &checked::Atom) {
        let mut values = Vec::new();
        for (term, from_end) in atom.terms.iter().zip((0..atom.terms.len()).rev()) {
            values.push(match *term {
                checked::Term::Constant(value) => SymbolicValue::constant(value),
                checked::Term::Anonymous => self.fresh_in_column(atom.relation, from_end),
                checked::Term::Variable(variable) => {
                    let known = self.variables[variable].clone();
                    let value =
                        known.unwrap_or_else(|| self.fresh_in_column(atom.relation, from_end));
                    self.variables[variable] = Some(value.clone());
                    value
                }
            });
        }
        self.positive.push(self.located(rule, atom.relation, values));
    }

    fn add_negative(&mut self, rule: &Rule, atom: &checked::NegatedAtom) {
        let mut existentials = BTreeMap::new();
        let mut values = Vec::new();
        for (term, from_end) in atom.terms.iter().zip((0..atom.terms.len()).rev()) {
            values.push(match term {
                NegatedTerm::Expr(expr) => {
                    self.expression(expr).unwrap_or_else(|| self.fresh_scalar())
                }
                NegatedTerm::Existential(number) => existentials
                    .entry(number)
                    .or_insert_with(|| self.fresh_in_column(atom.relation, from_end))
                    .clone(),
            });
        }
        self.negative.push(self.located(rule, atom.relation, values));
    }

    /// Puts the fact for an atom at the actor, unless an observer can read it anywhere.
    fn located(
        &self,
        rule: &Rule,
        relation: RelationId,
        mut values: Vec<SymbolicValue>,
    ) -> SymbolicFact {
        let program = self.evaluator.program;
        let lacks_location = values.len() == program.relation(relation).arity;
        if lacks_location {
            values.insert(0, self.actor.clone());
        } else if program.is_history(rule.head.relation) && !program.relation(relation).observer {
            // A history rule sees only the facts of the node that takes the step.
            values[0] = self.actor.clone();
        }
        SymbolicFact { relation, values }
    }

    /// Adds a condition, or returns `None` if it cannot be described.
    fn add_condition(&mut self, condition: &Condition) -> Option<()> {
        match condition {
            Condition::Compare { comparator, left, right, .. } => {
                let left = self.expression(left)?.scalars();
                let right = self.expression(right)?.scalars();
                if left.len() != 1 || right.len() != 1 {
                    self.is_exact = false;
                }
                self.comparisons.push(Comparison { comparator: *comparator, left, right });
            }
            Condition::Bind { variable, value, .. } => {
                self.variables[*variable] = self.expression(value)
            }
            Condition::Member { pattern, value, each, .. } => {
                self.is_exact = false;
                match self.expression(value)? {
                    // For `X in S`, it is enough that the first element matches.
                    SymbolicValue::Compound(_, parts) if *each => {
                        self.add_pattern(pattern, parts.first()?)?
                    }
                    value => self.add_pattern(pattern, &value)?,
                }
            }
        }
        Some(())
    }

    fn add_pattern(&mut self, pattern: &Pattern, value: &SymbolicValue) -> Option<()> {
        match (pattern, value) {
            (Pattern::Any, _) | (Pattern::Tuple(_), SymbolicValue::Scalar(_)) => {}
            (Pattern::Bind(variable), _) => self.variables[*variable] = Some(value.clone()),
            (Pattern::Equal(expr), _) => {
                let wanted = self.expression(expr)?;
                self.required.push(SmtTerm::equal_rows(&wanted.scalars(), &value.scalars()));
            }
            (Pattern::Tuple(patterns), SymbolicValue::Compound(_, fields)) => {
                for (pattern, field) in patterns.iter().zip(fields) {
                    self.add_pattern(pattern, field)?;
                }
            }
        }
        Some(())
    }

    fn expression(&mut self, expr: &Expr) -> Option<SymbolicValue> {
        let term = match expr {
            Expr::Constant(value) => return Some(SymbolicValue::constant(*value)),
            Expr::Variable(variable) => return self.variables[*variable].clone(),
            Expr::Apply(function, arguments) => match self.application(function, arguments)? {
                SymbolicValue::Scalar(term) => term,
                compound if compound.scalars().len() > MAX_SCALARS => return None,
                compound @ SymbolicValue::Compound(..) => return Some(compound),
            },
            Expr::Negate(operand) => SmtTerm::operation(
                SmtOperator::Subtract,
                [SmtTerm::integer(0), self.scalar(operand)?],
            ),
            Expr::Binary(operator, left, right) => {
                let left = self.scalar(left)?;
                let right = self.scalar(right)?;
                self.arithmetic(*operator, left, right)
            }
        };

        // Without a name, each use would copy the term, which is exponential in a chain of
        // bindings.
        let name = nullary(format!("result{}", self.required.len()), Sort::Int);
        self.required.push(name.clone().equals(term));
        Some(SymbolicValue::Scalar(name))
    }

    fn arithmetic(&mut self, operator: BinaryOperator, left: SmtTerm, right: SmtTerm) -> SmtTerm {
        // The solver rounds negative quotients differently.
        if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
            self.is_exact = false;
        }

        match operator {
            BinaryOperator::Add => SmtTerm::operation(SmtOperator::Add, [left, right]),
            BinaryOperator::Subtract => SmtTerm::operation(SmtOperator::Subtract, [left, right]),
            BinaryOperator::Multiply => SmtTerm::operation(SmtOperator::Multiply, [left, right]),
            BinaryOperator::Divide => SmtTerm::operation(SmtOperator::Divide, [left, right]),
            BinaryOperator::Remainder => {
                let quotient =
                    SmtTerm::operation(SmtOperator::Divide, [left.clone(), right.clone()]);
                let multiple = SmtTerm::operation(SmtOperator::Multiply, [right, quotient]);
                SmtTerm::operation(SmtOperator::Subtract, [left, multiple])
            }
        }
    }

    fn scalar(&mut self, expr: &Expr) -> Option<SmtTerm> {
        if let SymbolicValue::Scalar(term) = self.expression(expr)? { Some(term) } else { None }
    }

    fn application(&mut self, function: &Function, arguments: &[Expr]) -> Option<SymbolicValue> {
        use SymbolicValue::{Compound, Scalar};
        self.is_exact = false;
        let arguments: Vec<SymbolicValue> =
            arguments.iter().map(|argument| self.expression(argument)).collect::<Option<_>>()?;

        Some(match (function, &arguments[..]) {
            (Function::Tuple, _) => Compound(CompoundShape::Tuple, arguments),
            (Function::Set, _) => Compound(CompoundShape::Set, arguments),
            (Function::Map, _) => Compound(CompoundShape::Map, arguments),
            (Function::Size, [Compound(CompoundShape::Set, elements)]) => {
                Scalar(SmtTerm::integer(elements.len() as i64))
            }
            (Function::Size, [Compound(CompoundShape::Map, parts)]) => {
                Scalar(SmtTerm::integer(parts.len() as i64 / 2))
            }
            (Function::Min, [Scalar(left), Scalar(right)]) => {
                if_then_else(left.clone().at_most(right.clone()), left, right)
            }
            (Function::Max, [Scalar(left), Scalar(right)]) => {
                if_then_else(left.clone().at_most(right.clone()), right, left)
            }
            (Function::Entries, [Compound(CompoundShape::Map, parts)]) => {
                let entries =
                    parts.chunks(2).map(|entry| Compound(CompoundShape::Tuple, entry.to_vec()));
                Compound(CompoundShape::Set, entries.collect())
            }
            (Function::Above(_), [value, threshold]) => {
                // Equality is one way to reach a threshold, and one way is all that we need.
                let is_reached = SmtTerm::equal_rows(&value.scalars(), &threshold.scalars());
                if_then_else(is_reached, &SmtTerm::integer(1), &SmtTerm::integer(0))
            }
            _ => return None,
        })
    }

    fn fresh_scalar(&mut self) -> SymbolicValue {
        let unknown = nullary(format!("unknown{}", self.unknowns.len()), Sort::Int);
        self.unknowns.push(unknown.clone());
        SymbolicValue::Scalar(unknown)
    }

    /// Returns a new value for a column, which is counted from the last one because only some atoms
    /// have a location.
    fn fresh_in_column(&mut self, relation: RelationId, from_end: usize) -> SymbolicValue {
        let ClauseEvaluator { program, rules } = self.evaluator;
        let classes = &rules.predicates[relation].classes;
        let Some(&class) = classes.iter().rev().nth(from_end) else {
            return self.fresh_scalar();
        };
        match &program.relation(relation).lattice {
            // For these lattices, the class of the column says more than the type does, for example
            // that the elements of a set are pairs.
            Some(Lattice::Max | Lattice::Min | Lattice::Set) => self.fresh_in_class(class, 0),
            Some(lattice) if from_end == 0 => self.fresh_in_lattice(lattice),
            _ => self.fresh_in_class(class, 0),
        }
    }

    /// Returns a new value of the shape that rules expect in a [class](crate::translate::sorts) of
    /// columns.
    fn fresh_in_class(&mut self, class: usize, depth: usize) -> SymbolicValue {
        let Some(fields) = self.evaluator.rules.compounds.get(&class) else {
            return self.fresh_scalar();
        };
        self.is_exact = false;
        if depth >= MAX_DEPTH {
            return self.fresh_scalar();
        }

        match fields.first_key_value() {
            Some((ValuePart::SetElement, &elements)) => {
                let elements = (0..self.set_size).map(|_| self.fresh_in_class(elements, depth + 1));
                SymbolicValue::Compound(CompoundShape::Set, elements.collect())
            }
            Some((&ValuePart::TupleField { arity, .. }, _)) => {
                let fields =
                    fields.values().take(arity).map(|&field| self.fresh_in_class(field, depth + 1));
                SymbolicValue::Compound(CompoundShape::Tuple, fields.collect())
            }
            Some((ValuePart::MapValue, _)) | None => self.fresh_scalar(),
        }
    }

    fn fresh_in_lattice(&mut self, lattice: &Lattice) -> SymbolicValue {
        self.is_exact = false;
        let (shape, types): (CompoundShape, Vec<&Lattice>) = match lattice {
            Lattice::Max | Lattice::Min => return self.fresh_scalar(),
            Lattice::Bool(only) => return SymbolicValue::constant(*only),
            Lattice::Finite(order) => {
                let value = self.fresh_scalar();
                let equals = |element: &Value| {
                    SmtTerm::equal_rows(
                        &value.scalars(),
                        &SymbolicValue::constant(*element).scalars(),
                    )
                };
                self.required.push(SmtTerm::any(order.definition.elements().iter().map(equals)));
                return value;
            }
            Lattice::Set => (CompoundShape::Set, vec![ANY_SCALAR; self.set_size]),
            Lattice::Map(values) => {
                (CompoundShape::Map, [ANY_SCALAR, values].repeat(self.set_size))
            }
            Lattice::Dom(types) => (CompoundShape::Map, vec![&types.0, &types.1]),
            Lattice::Record(fields) => (CompoundShape::Tuple, fields.iter().collect()),
            Lattice::UserDefined(declared) => {
                let fields = declared.definition.fields.iter();
                (
                    CompoundShape::Tuple,
                    fields.map(|field| field.as_ref().unwrap_or(ANY_SCALAR)).collect(),
                )
            }
        };
        let parts = types.into_iter().map(|part| self.fresh_in_lattice(part)).collect();
        SymbolicValue::Compound(shape, parts)
    }
}

fn if_then_else(condition: SmtTerm, then: &SmtTerm, otherwise: &SmtTerm) -> SymbolicValue {
    let operands = [condition, then.clone(), otherwise.clone()];
    SymbolicValue::Scalar(SmtTerm::operation(SmtOperator::IfThenElse, operands))
}
