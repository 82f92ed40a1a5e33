//! Asks Z3 for a state in which a rule fires, and for states in which it almost does.
//!
//! For `leader() :- weight(W), 2 * W > 101, W < 90;` that is a weight such as 51, and then the
//! weights on both sides of each comparison: 50, 89, 90 and 91. The constraints come from the rule
//! as it is written, because a translation that wrongly never fires could not lead to the state
//! that exposes it.
//!
//! Nothing here has to be exact. Functions that the constraints do not describe are simply left
//! out, and the reference evaluator decides whether the rule really fires.

use super::evaluate::Evaluator;
use super::states::TestState;
use crate::smt::answer::Answer;
use crate::smt::ground::GroundSolver;
use crate::smt::instantiation::arena::Arena;
use crate::smt::terms::{Operator, Sort, Term};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    self as checked, Comparator, Condition, Destination, Expr, Fact, HeadTerm, NegatedTerm,
    Pattern, RelationId, Rule, RuleKind, SymbolId, Value,
};
use dedalus::value::Shape;
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// The solver sees symbols as the integers from this one on, which keeps the order of values.
const FIRST_SYMBOL: i64 = 1 << 60;

/// The numbers of elements that are tried for the sets and maps of a state.
const SET_SIZES: [usize; 4] = [2, 1, 3, 5];

/// Tuples and sets are nested at most this deeply.
const MAX_DEPTH: usize = 3;

/// A value with more integers and symbols than this is not described.
const MAX_SCALARS: usize = 64;

/// A rule gets at most this many states at the boundaries of its comparisons.
const MAX_BOUNDARIES: usize = 36;

/// The maximum work for one question, in Z3's unit.
const MAX_WORK: u64 = 50_000;

/// The states that the solver has found for a rule.
pub struct Candidates {
    pub states: BTreeSet<TestState>,
    /// The facts that the body matches in a solution of its comparisons. Empty if it has no
    /// comparisons.
    pub solution: BTreeSet<Fact>,
    /// Whether the conditions of the rule contradict each other, so that no state fires it.
    pub is_contradictory: bool,
}

/// Finds states for the rules of one program.
pub struct StateFinder<'f> {
    evaluator: Evaluator<'f>,
    budget: &'f Budget,
    solver: GroundSolver,
    arena: Arena,
}

impl<'f> StateFinder<'f> {
    pub fn new(evaluator: Evaluator<'f>, budget: &'f Budget) -> Self {
        StateFinder { evaluator, budget, solver: GroundSolver::new(), arena: Arena::default() }
    }

    /// Returns states that exercise a rule.
    pub fn candidates(&mut self, rule: &Rule) -> Candidates {
        let mut states = BTreeSet::new();
        let mut solution = BTreeSet::new();
        for set_size in SET_SIZES {
            let body = Constraints::of(self.evaluator, rule, set_size);

            let answer = self.solve(&body, body.conditions());
            let is_contradictory = answer == Answer::Impossible && body.is_exact;
            if is_contradictory {
                self.solve(&body, Vec::new());
            } else if answer != Answer::Possible {
                continue;
            }

            if let Some(state) = self.state(&body) {
                states.extend(state.neighbors());
                for blocking in body.negative.iter().filter_map(|atom| self.fact(atom)) {
                    states.extend(state.varying(&blocking));
                }
                if rule.head.is_aggregated()
                    || self.evaluator.program.relation(rule.head.relation).lattice.is_some()
                {
                    states.extend(self.with_second_match(&body, &state));
                }
                if !body.comparisons.is_empty() && !is_contradictory {
                    solution.clone_from(&state.facts);
                }
                states.insert(state);
            }
            for conditions in body.boundaries() {
                if self.solve(&body, conditions) == Answer::Possible {
                    states.extend(self.state(&body));
                }
            }
            return Candidates { states, solution, is_contradictory };
        }
        Candidates { states, solution, is_contradictory: false }
    }

    /// Adds another match of the body to the `state` of the latest model, once for each unknown in
    /// which the two can differ.
    fn with_second_match(&mut self, body: &Constraints<'_>, state: &TestState) -> Vec<TestState> {
        let is_as_before =
            |unknown: &Term| unknown.clone().equals(Term::integer(self.number(unknown)));
        let unchanged: Vec<Term> = body.unknowns.iter().map(is_as_before).collect();

        let mut states = Vec::new();
        for changed in &unchanged {
            let mut formulas = body.conditions();
            formulas.push(changed.clone().negated());
            self.prefer(&mut formulas, &unchanged);
            if self.check(&formulas) == Answer::Possible
                && let Some(second) = self.state(body)
            {
                states.push(TestState { facts: &state.facts | &second.facts, ..state.clone() });
            }
        }
        states
    }

    /// Looks for a model of some formulas. As far as they allow, the unknowns get different small
    /// numbers, so that a mix-up of two columns shows and arithmetic does not fail.
    fn solve(&mut self, body: &Constraints<'_>, mut formulas: Vec<Term>) -> Answer {
        let answer = self.check(&formulas);
        if answer != Answer::Possible {
            return answer;
        }

        let mut small = Vec::new();
        let mut different = Vec::new();
        for (index, unknown) in (0..).zip(&body.unknowns) {
            small.push(Term::integer(0).at_most(unknown.clone()));
            small.push(unknown.clone().less(Term::integer(1 << 20)));
            different.push(unknown.clone().equals(Term::integer(11 + 6 * index)));
        }
        self.prefer(&mut formulas, &small);
        self.prefer(&mut formulas, &different);
        self.check(&formulas)
    }

    /// Adds those of the `preferences` to the formulas that keep them satisfiable, greedily from
    /// the first one on.
    fn prefer(&mut self, formulas: &mut Vec<Term>, preferences: &[Term]) {
        if self.check(&[formulas, preferences].concat()) == Answer::Possible {
            formulas.extend_from_slice(preferences);
        } else if preferences.len() > 1 {
            let (first, second) = preferences.split_at(preferences.len() / 2);
            self.prefer(formulas, first);
            self.prefer(formulas, second);
        }
    }

    fn check(&mut self, formulas: &[Term]) -> Answer {
        let formula = self.arena.add(&Term::all(formulas.iter().cloned()), &mut Vec::new());
        self.solver.check_with(&self.arena, formula, MAX_WORK, self.budget)
    }

    /// Reads the state off the latest model.
    fn state(&mut self, body: &Constraints<'_>) -> Option<TestState> {
        let facts = body.positive.iter().map(|atom| self.fact(atom)).collect::<Option<_>>()?;
        let addressee = body.addressee.as_ref().and_then(|addressee| self.value(addressee));
        Some(TestState::new(addressee, self.value(&body.actor)?, facts))
    }

    fn fact(&mut self, atom: &SymbolicFact) -> Option<Fact> {
        let values = atom.values.iter().map(|value| self.value(value)).collect::<Option<_>>()?;
        Some(Fact { relation: atom.relation, values })
    }

    fn number(&mut self, term: &Term) -> i64 {
        let id = self.arena.add(term, &mut Vec::new());
        self.solver.value(&self.arena, id)
    }

    fn value(&mut self, value: &Symbolic) -> Option<Value> {
        match value {
            Symbolic::Scalar(term) => {
                let number = self.number(term);
                let symbols =
                    FIRST_SYMBOL..FIRST_SYMBOL + self.evaluator.program.symbols.len() as i64;
                if symbols.contains(&number) {
                    Some(Value::Symbol(SymbolId((number - FIRST_SYMBOL) as u32)))
                } else {
                    Some(Value::Int(number))
                }
            }
            Symbolic::Compound(shape, parts) => {
                let parts: Vec<Value> =
                    parts.iter().map(|part| self.value(part)).collect::<Option<_>>()?;
                let constructor = match shape {
                    Shape::Tuple => Function::Tuple,
                    Shape::Set => Function::Set,
                    Shape::Map => Function::Map,
                };
                constructor.apply(&parts).ok()
            }
        }
    }
}

/// A value whose shape is fixed, and whose integers and symbols the solver chooses.
#[derive(Clone)]
enum Symbolic {
    Scalar(Term),
    /// The parts of a map are its keys and values in turn.
    Compound(Shape, Vec<Symbolic>),
}

impl Symbolic {
    fn constant(value: Value) -> Symbolic {
        match value {
            Value::Int(integer) => Symbolic::Scalar(Term::integer(integer)),
            Value::Symbol(symbol) => {
                Symbolic::Scalar(Term::integer(FIRST_SYMBOL + i64::from(symbol.0)))
            }
            Value::Compound(compound) => Symbolic::Compound(
                compound.shape(),
                compound.parts().iter().copied().map(Symbolic::constant).collect(),
            ),
        }
    }

    /// Returns the integers and symbols in the value, from left to right.
    fn scalars(&self) -> Vec<Term> {
        match self {
            Symbolic::Scalar(term) => vec![term.clone()],
            Symbolic::Compound(_, parts) => parts.iter().flat_map(Symbolic::scalars).collect(),
        }
    }
}

/// A fact whose first value is its location.
struct SymbolicFact {
    relation: RelationId,
    values: Vec<Symbolic>,
}

/// A comparison of two values by their [scalars](Symbolic::scalars), in lexicographic order.
struct Comparison {
    comparator: Comparator,
    left: Vec<Term>,
    right: Vec<Term>,
}

impl Comparison {
    fn formula(&self) -> Term {
        let is_equal = Term::equal_rows(&self.left, &self.right);
        let is_less = Term::any(self.at_each_position(Term::less));
        match self.comparator {
            Comparator::Eq => is_equal,
            Comparator::Ne => is_equal.negated(),
            Comparator::Lt => is_less,
            Comparator::Le => Term::any([is_less, is_equal]),
            Comparator::Gt => Term::any([is_less, is_equal]).negated(),
            Comparator::Ge => is_less.negated(),
        }
    }

    /// Returns, for each position, the formula that both sides agree before it and are related at
    /// it.
    fn at_each_position(&self, related: impl Fn(Term, Term) -> Term) -> Vec<Term> {
        let formula = |(position, (left, right)): (usize, (&Term, &Term))| {
            let agree_before = Term::equal_rows(&self.left[..position], &self.right[..position]);
            Term::all([agree_before, related(left.clone(), right.clone())])
        };
        self.left.iter().zip(&self.right).enumerate().map(formula).collect()
    }
}

/// One match of the body of a rule, with the constraints on its values.
struct Constraints<'c> {
    evaluator: Evaluator<'c>,
    set_size: usize,
    unknowns: Vec<Term>,
    /// The value of each variable of the rule, if it is bound and can be described.
    variables: Vec<Option<Symbolic>>,
    actor: Symbolic,
    addressee: Option<Symbolic>,
    positive: Vec<SymbolicFact>,
    /// For each negated atom, a fact that would keep the rule from firing.
    negative: Vec<SymbolicFact>,
    comparisons: Vec<Comparison>,
    /// The constraints from types and patterns, and the definitions of intermediate results.
    required: Vec<Term>,
    /// Whether every real match satisfies the constraints, because no shape was guessed and nothing
    /// was rounded.
    is_exact: bool,
}

impl<'c> Constraints<'c> {
    fn of(evaluator: Evaluator<'c>, rule: &Rule, set_size: usize) -> Self {
        let actor = Term::apply("actor", Vec::new(), Sort::Int);
        let mut body = Constraints {
            evaluator,
            set_size,
            unknowns: vec![actor.clone()],
            variables: vec![None; rule.variables.len()],
            actor: Symbolic::Scalar(actor),
            addressee: None,
            positive: Vec::new(),
            negative: Vec::new(),
            comparisons: Vec::new(),
            required: Vec::new(),
            is_exact: true,
        };
        match rule.location {
            Some(checked::Term::Variable(variable)) => {
                body.variables[variable.0 as usize] = Some(body.actor.clone())
            }
            Some(checked::Term::Constant(node)) => body.actor = Symbolic::constant(node),
            Some(checked::Term::Anonymous) | None => {}
        }

        body.bind_lattice_values(rule);
        for atom in &rule.positive {
            body.add_positive(rule, atom);
        }
        for condition in &rule.conditions {
            body.add_condition(condition);
        }
        for atom in &rule.negative {
            body.add_negative(rule, atom);
        }

        if let Destination::At(addressee) = &rule.head.destination {
            body.addressee = body.expression(addressee);
        }
        // A fact with a body is evaluated at the node of its head.
        let has_location_column =
            rule.head.terms.len() > evaluator.program.relation(rule.head.relation).arity;
        if has_location_column
            && rule.kind == RuleKind::Deductive
            && let HeadTerm::Expr(location) = &rule.head.terms[0]
            && let Some(location) = body.expression(location)
        {
            body.actor = location;
        }
        body
    }

    /// Returns the formulas under which the rule fires.
    fn conditions(&self) -> Vec<Term> {
        self.comparisons
            .iter()
            .map(Comparison::formula)
            .chain(self.required.iter().cloned())
            .collect()
    }

    /// Returns variants of [`Self::conditions`] in which the sides of one comparison are equal, or
    /// differ by one.
    fn boundaries(&self) -> Vec<Vec<Term>> {
        let mut boundaries = Vec::new();
        for (index, comparison) in self.comparisons.iter().enumerate() {
            for offset in [-1, 0, 1] {
                let formulas =
                    comparison.at_each_position(|left, right| left.equals(right.plus(offset)));
                boundaries.extend(
                    formulas
                        .into_iter()
                        .enumerate()
                        .map(|(position, formula)| (position, index, formula)),
                );
            }
        }
        // A comparison of wide tuples must not use up the share of the others.
        boundaries.sort_by_key(|&(position, ..)| position);
        boundaries.truncate(MAX_BOUNDARIES);

        let variant = |(_, index, formula): (usize, usize, Term)| {
            let mut conditions = self.conditions();
            conditions[index] = formula;
            conditions
        };
        boundaries.into_iter().map(variant).collect()
    }

    /// Gives the variables in columns that merge a value of their type, since a plain column may
    /// bind them first.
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
            let merges = self.evaluator.program.relation(relation).lattice.is_some();
            if merges && self.variables[variable.0 as usize].is_none() {
                self.variables[variable.0 as usize] = Some(self.any_in_column(relation, 0));
            }
        }
    }

    fn add_positive(&mut self, rule: &Rule, atom: &checked::Atom) {
        let mut values = Vec::new();
        for (term, from_end) in atom.terms.iter().zip((0..atom.terms.len()).rev()) {
            values.push(match *term {
                checked::Term::Constant(value) => Symbolic::constant(value),
                checked::Term::Anonymous => self.any_in_column(atom.relation, from_end),
                checked::Term::Variable(variable) => {
                    let known = self.variables[variable.0 as usize].take();
                    let value =
                        known.unwrap_or_else(|| self.any_in_column(atom.relation, from_end));
                    self.variables[variable.0 as usize] = Some(value.clone());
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
                    self.expression(expr).unwrap_or_else(|| self.any_scalar())
                }
                NegatedTerm::Existential(number) => existentials
                    .entry(number)
                    .or_insert_with(|| self.any_in_column(atom.relation, from_end))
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
        mut values: Vec<Symbolic>,
    ) -> SymbolicFact {
        let program = self.evaluator.program;
        if values.len() == program.relation(relation).arity {
            values.insert(0, self.actor.clone());
        } else if program.is_history(rule.head.relation) && !program.relation(relation).observer {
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
                self.is_exact &= left.len() == 1 && right.len() == 1;
                self.comparisons.push(Comparison { comparator: *comparator, left, right });
            }
            Condition::Bind { variable, value, .. } => {
                self.variables[variable.0 as usize] = self.expression(value)
            }
            Condition::Member { pattern, value, each, .. } => {
                self.is_exact = false;
                match self.expression(value)? {
                    Symbolic::Compound(_, parts) if *each => {
                        self.add_pattern(pattern, parts.first()?)?
                    }
                    value => self.add_pattern(pattern, &value)?,
                }
            }
        }
        Some(())
    }

    fn add_pattern(&mut self, pattern: &Pattern, value: &Symbolic) -> Option<()> {
        match (pattern, value) {
            (Pattern::Any, _) | (Pattern::Tuple(_), Symbolic::Scalar(_)) => {}
            (Pattern::Bind(variable), _) => {
                self.variables[variable.0 as usize] = Some(value.clone())
            }
            (Pattern::Equal(expr), _) => {
                let wanted = self.expression(expr)?;
                self.required.push(Term::equal_rows(&wanted.scalars(), &value.scalars()));
            }
            (Pattern::Tuple(patterns), Symbolic::Compound(_, fields)) => {
                for (pattern, field) in patterns.iter().zip(fields) {
                    self.add_pattern(pattern, field)?;
                }
            }
        }
        Some(())
    }

    fn expression(&mut self, expr: &Expr) -> Option<Symbolic> {
        let term = match expr {
            Expr::Constant(value) => return Some(Symbolic::constant(*value)),
            Expr::Variable(variable) => return self.variables[variable.0 as usize].clone(),
            Expr::Apply(function, arguments) => match self.application(function, arguments)? {
                Symbolic::Scalar(term) => term,
                compound if compound.scalars().len() > MAX_SCALARS => return None,
                compound @ Symbolic::Compound(..) => return Some(compound),
            },
            Expr::Negate(operand) => {
                Term::operation(Operator::Subtract, [Term::integer(0), self.scalar(operand)?])
            }
            Expr::Binary(operator, left, right) => {
                let left = self.scalar(left)?;
                let right = self.scalar(right)?;
                let apply = |operator| Term::operation(operator, [left.clone(), right.clone()]);
                // The solver rounds negative quotients differently.
                self.is_exact &=
                    !matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder);
                match operator {
                    BinaryOperator::Add => apply(Operator::Add),
                    BinaryOperator::Subtract => apply(Operator::Subtract),
                    BinaryOperator::Multiply => apply(Operator::Multiply),
                    BinaryOperator::Divide => apply(Operator::Divide),
                    BinaryOperator::Remainder => {
                        let multiple = Term::operation(
                            Operator::Multiply,
                            [right.clone(), apply(Operator::Divide)],
                        );
                        Term::operation(Operator::Subtract, [left, multiple])
                    }
                }
            }
        };

        // Without a name, each use would copy the term, which is exponential in a chain of
        // bindings.
        let name = Term::apply(format!("result{}", self.required.len()), Vec::new(), Sort::Int);
        self.required.push(name.clone().equals(term));
        Some(Symbolic::Scalar(name))
    }

    fn scalar(&mut self, expr: &Expr) -> Option<Term> {
        if let Symbolic::Scalar(term) = self.expression(expr)? { Some(term) } else { None }
    }

    fn application(&mut self, function: &Function, arguments: &[Expr]) -> Option<Symbolic> {
        use Symbolic::{Compound, Scalar};
        self.is_exact = false;
        let arguments: Vec<Symbolic> =
            arguments.iter().map(|one| self.expression(one)).collect::<Option<_>>()?;
        let choose = |condition, one: &Term, other: &Term| {
            Scalar(Term::operation(Operator::IfThenElse, [condition, one.clone(), other.clone()]))
        };
        Some(match (function, &arguments[..]) {
            (Function::Tuple, _) => Compound(Shape::Tuple, arguments),
            (Function::Set, _) => Compound(Shape::Set, arguments),
            (Function::Map, _) => Compound(Shape::Map, arguments),
            (Function::Size, [Compound(Shape::Set, elements)]) => {
                Scalar(Term::integer(elements.len() as i64))
            }
            (Function::Size, [Compound(Shape::Map, parts)]) => {
                Scalar(Term::integer(parts.len() as i64 / 2))
            }
            (Function::Min, [Scalar(one), Scalar(other)]) => {
                choose(one.clone().at_most(other.clone()), one, other)
            }
            (Function::Max, [Scalar(one), Scalar(other)]) => {
                choose(one.clone().at_most(other.clone()), other, one)
            }
            (Function::Entries, [Compound(Shape::Map, parts)]) => Compound(
                Shape::Set,
                parts.chunks(2).map(|entry| Compound(Shape::Tuple, entry.to_vec())).collect(),
            ),
            // Equal values are enough to reach a threshold.
            (Function::Above(_), [value, threshold]) => choose(
                Term::equal_rows(&value.scalars(), &threshold.scalars()),
                &Term::integer(1),
                &Term::integer(0),
            ),
            _ => return None,
        })
    }

    fn any_scalar(&mut self) -> Symbolic {
        let unknown = Term::apply(format!("unknown{}", self.unknowns.len()), Vec::new(), Sort::Int);
        self.unknowns.push(unknown.clone());
        Symbolic::Scalar(unknown)
    }

    /// Returns a new value for a column, which is counted from the last one because only some atoms
    /// have a location.
    fn any_in_column(&mut self, relation: RelationId, from_end: usize) -> Symbolic {
        let Evaluator { program, rules } = self.evaluator;
        let Some(&class) = rules.predicates[relation.0 as usize].classes.iter().rev().nth(from_end)
        else {
            return self.any_scalar();
        };
        match &program.relation(relation).lattice {
            // The class knows more about these, for example that the elements of a set are pairs.
            Some(Lattice::Max | Lattice::Min | Lattice::Set) => self.any_in_class(class, 0),
            Some(lattice) if from_end == 0 => self.any_in_lattice(lattice),
            _ => self.any_in_class(class, 0),
        }
    }

    /// Returns a new value of the shape that rules expect in a [class](crate::translate::sorts) of
    /// columns.
    fn any_in_class(&mut self, class: usize, depth: usize) -> Symbolic {
        let Some(fields) = self.evaluator.rules.compounds.get(&class) else {
            return self.any_scalar();
        };
        self.is_exact = false;
        match fields.first_key_value() {
            Some((&(0, _), &elements)) if depth < MAX_DEPTH => {
                let elements = (0..self.set_size).map(|_| self.any_in_class(elements, depth + 1));
                Symbolic::Compound(Shape::Set, elements.collect())
            }
            Some((&(width, _), _)) if depth < MAX_DEPTH => {
                let fields =
                    fields.values().take(width).map(|&field| self.any_in_class(field, depth + 1));
                Symbolic::Compound(Shape::Tuple, fields.collect())
            }
            _ => self.any_scalar(),
        }
    }

    fn any_in_lattice(&mut self, lattice: &Lattice) -> Symbolic {
        self.is_exact = false;
        let (shape, types): (Shape, Vec<&Lattice>) = match lattice {
            Lattice::Max | Lattice::Min => return self.any_scalar(),
            Lattice::Bool(only) => return Symbolic::constant(*only),
            Lattice::Order(order) => {
                let value = self.any_scalar();
                let is = |element: &Value| {
                    Term::equal_rows(&value.scalars(), &Symbolic::constant(*element).scalars())
                };
                self.required.push(Term::any(order.meaning.elements().iter().map(is)));
                return value;
            }
            // `max` stands for a part that can be any integer or symbol.
            Lattice::Set => (Shape::Set, vec![&Lattice::Max; self.set_size]),
            Lattice::Map(values) => (Shape::Map, [&Lattice::Max, values].repeat(self.set_size)),
            Lattice::Dom(types) => (Shape::Map, vec![&types.0, &types.1]),
            Lattice::Record(fields) => (Shape::Tuple, fields.iter().collect()),
            Lattice::Own(own) => (
                Shape::Tuple,
                own.meaning
                    .fields
                    .iter()
                    .map(|field| field.as_ref().unwrap_or(&Lattice::Max))
                    .collect(),
            ),
        };
        Symbolic::Compound(shape, types.into_iter().map(|part| self.any_in_lattice(part)).collect())
    }
}
