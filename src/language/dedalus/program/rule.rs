//! Rules after name resolution, with their atoms, conditions and expressions.
//!
//! Semantics §1 fixes the order in which a body is evaluated: positive atoms, conditions, negated
//! atoms, and then the expressions of the head. Within each group, the order of the vectors
//! applies.

use super::RuleOrigin;
use super::operand_log::OperandLog;
use super::role_size::SizeRead;
use super::{RelationId, Value};
pub use crate::aggregate::{AggregateBehavior, AggregateFunction};
use crate::function::{Function, Monotonicity};
use crate::lattice::Lattice;
use crate::source::Span;
use itertools::Either;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
pub use syntax::ast::{BinaryOperator, Comparator};

crate::define_id! {
    /// Identifies a rule: its index in a list of rules, such as [`super::Program::rules`].
    pub struct RuleId;

    /// Identifies a variable of a rule: its index in [`Rule::variables`].
    pub struct VariableId;
}

/// When and where the head of a rule holds, relative to the body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RuleKind {
    /// In the same step of the same node.
    Deductive,
    /// In the next step of the same node (`@next`).
    Inductive,
    /// In a later step of the addressee (`@async`).
    Async,
}

/// A rule with resolved names and numbered variables.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Rule {
    /// When the head holds.
    pub kind: RuleKind,
    /// The fact that the rule derives.
    pub head: Head,
    /// The location that the body names. A variable is bound to the node that evaluates the rule.
    /// With a constant, the rule fires at that node only. With `None`, it fires at every node.
    ///
    /// Always `None` for deductive observer rules and synchronous rules, whose atoms have their
    /// location as first argument. In a history rule, it is the node that has taken the step.
    pub location: Option<Term>,
    /// The positive atoms, in source order.
    pub positive: Vec<Atom>,
    /// Comparisons and equations, sorted so that each can be evaluated after those before it. They
    /// keep their source order where possible.
    pub conditions: Vec<Condition>,
    /// The negated atoms, in source order.
    pub negative: Vec<NegatedAtom>,
    /// The names of the variables, for messages. Names of generated variables start with `_`.
    pub variables: Vec<String>,
    /// The places at which a variable stands for the size of a role, although no atom binds it yet.
    /// Only lowering sees such rules, so this is empty in a finished program.
    #[serde(skip)]
    pub sizes: Vec<SizeRead>,
    /// Whether evaluation can fail, because of arithmetic, `sum` or a checked comparison. Literal
    /// constants in the head cannot fail. A rule that can fail must be evaluated strictly in the
    /// order that the [module](self) describes.
    pub can_err: bool,
    /// Where it comes from.
    pub origin: RuleOrigin,
    /// The position of the whole rule, or of the item for which it was generated.
    pub span: Span,
}

/// The head of a rule.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Head {
    /// The relation that the rule derives.
    pub relation: RelationId,
    /// The node at which the derived fact holds.
    pub destination: Destination,
    /// The columns, without the location. In an observer rule, the location is the first column.
    pub terms: Vec<HeadTerm>,
    /// The position of the head, including its suffix.
    pub span: Span,
}

/// The node at which a derived fact holds.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Destination {
    /// The node that evaluates the body. Deductive and inductive rules of one node always have this
    /// destination.
    Here,
    /// The node that this expression names. If it is not in the network, the message is dropped.
    At(Expr),
    /// Every node, written `#N` with a variable that the body does not bind.
    Everywhere,
}

/// A column of a head.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum HeadTerm {
    /// An expression.
    Expr(Expr),
    /// An aggregate. The other columns and the destination define its groups.
    Aggregate(Aggregate),
}

impl HeadTerm {
    /// Returns its expression, unless it is an aggregate.
    pub fn expr(&self) -> Option<&Expr> {
        if let HeadTerm::Expr(expr) = self { Some(expr) } else { None }
    }
}

/// An aggregate `function<variable; keys>` over the distinct tuples (variable, keys) of a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Aggregate {
    /// The aggregate function.
    pub function: AggregateFunction,
    /// The variable that is aggregated.
    pub variable: VariableId,
    /// The variables that distinguish tuples with the same value of `variable`. Often empty.
    pub keys: Vec<VariableId>,
    /// Where [`super::scalar::aggregate_group`] records each group, if path conditions need that.
    #[serde(with = "super::operand_log::absent")]
    pub log: Option<Arc<OperandLog>>,
}

impl Aggregate {
    /// Iterates over the variables of its tuples: the aggregated one, and then the keys.
    pub fn variables(&self) -> impl Iterator<Item = VariableId> {
        std::iter::once(self.variable).chain(self.keys.iter().copied())
    }
}

impl Head {
    /// Returns whether a column is an aggregate.
    pub fn is_aggregated(&self) -> bool {
        self.aggregates().next().is_some()
    }

    /// Iterates over the columns that are aggregates.
    pub fn aggregates(&self) -> impl Iterator<Item = &Aggregate> {
        self.terms.iter().filter_map(|term| match term {
            HeadTerm::Aggregate(aggregate) => Some(aggregate),
            HeadTerm::Expr(_) => None,
        })
    }

    /// Iterates over the other columns.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        self.terms.iter().filter_map(HeadTerm::expr)
    }

    /// Iterates over the variables of all columns from left to right, perhaps with repetitions.
    pub fn variables(&self) -> impl Iterator<Item = VariableId> {
        self.terms.iter().flat_map(|term| match term {
            HeadTerm::Expr(expr) => Either::Left(expr.variables()),
            HeadTerm::Aggregate(aggregate) => Either::Right(aggregate.variables()),
        })
    }

    /// Returns the first column that is this variable.
    pub fn column_of(&self, variable: VariableId) -> Option<usize> {
        self.terms.iter().position(|term| term.expr() == Some(&Expr::Variable(variable)))
    }

    /// Returns the first column whose expression has this variable once, and no other.
    pub fn column_with_only(&self, variable: VariableId) -> Option<usize> {
        let has_only = |expr: &Expr| expr.variables().eq([variable]);
        self.terms.iter().position(|term| term.expr().is_some_and(has_only))
    }

    /// Puts the values of [`Self::exprs`] and [`Self::aggregates`] into the order of the columns.
    pub fn interleave<T>(
        &self,
        exprs: impl IntoIterator<Item = T>,
        aggregates: impl IntoIterator<Item = T>,
    ) -> impl Iterator<Item = T> {
        let mut exprs = exprs.into_iter();
        let mut aggregates = aggregates.into_iter();
        self.terms.iter().filter_map(move |term| match term {
            HeadTerm::Expr(_) => exprs.next(),
            HeadTerm::Aggregate(_) => aggregates.next(),
        })
    }
}

/// A positive atom. The same variable may occur several times in it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Atom {
    /// The relation that it reads.
    pub relation: RelationId,
    /// The columns. In an observer rule or synchronous rule, the location comes first.
    pub terms: Vec<Term>,
    /// The round `k` if the atom is written `r(X)@k`: it matches only the facts of that round. Only
    /// observer rules (semantics §1) and programs with synchronous rounds may have it.
    pub time: Option<u64>,
    /// Whether the atom reads the final value of a column that merges (`exact`).
    pub exact: bool,
    /// The position in the source.
    pub span: Span,
}

impl Atom {
    /// Creates an atom without a round and without `exact`.
    pub fn new(relation: RelationId, terms: impl IntoIterator<Item = Term>, span: Span) -> Self {
        Atom { relation, terms: Vec::from_iter(terms), time: None, exact: false, span }
    }
}

/// An argument of a positive atom.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Term {
    /// A constant.
    Constant(Value),
    /// A variable.
    Variable(VariableId),
    /// `_`, which matches every value.
    Anonymous,
}

impl Term {
    /// Returns its value, if it is a constant.
    pub fn constant(self) -> Option<Value> {
        if let Term::Constant(value) = self { Some(value) } else { None }
    }

    /// Returns its variable, if it is one.
    pub fn variable(self) -> Option<VariableId> {
        if let Term::Variable(variable) = self { Some(variable) } else { None }
    }

    /// Returns its value under a partial binding, if that determines it.
    #[inline]
    pub fn value(self, binding: &[Option<Value>]) -> Option<Value> {
        self.constant().or_else(|| binding[self.variable()?])
    }

    /// Converts it to an expression, unless it is `_`.
    pub fn to_expr(self) -> Option<Expr> {
        self.constant().map(Expr::Constant).or(self.variable().map(Expr::Variable))
    }
}

/// A negated atom. It holds if no fact matches.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NegatedAtom {
    /// The relation that it reads.
    pub relation: RelationId,
    /// The columns. In an observer rule or synchronous rule, the location comes first.
    pub terms: Vec<NegatedTerm>,
    /// The round, as in [`Atom::time`].
    pub time: Option<u64>,
    /// The position in the source.
    pub span: Span,
}

/// An argument of a negated atom.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum NegatedTerm {
    /// An expression over bound variables.
    Expr(Expr),
    /// A variable that occurs only in this atom. Equal numbers are the same variable.
    Existential(u32),
}

impl NegatedTerm {
    /// Returns its expression, unless it is existential.
    pub fn expr(&self) -> Option<&Expr> {
        if let NegatedTerm::Expr(expr) = self { Some(expr) } else { None }
    }

    /// Returns its bound variable or its constant, or `_` if it is neither.
    pub fn to_term(&self) -> Term {
        self.expr().map_or(Term::Anonymous, Expr::to_term)
    }
}

/// What [`Atom`] and [`NegatedAtom`] have in common.
#[derive(Debug, Clone, Copy)]
pub struct BodyAtom {
    /// The relation that it reads.
    pub relation: RelationId,
    /// The round, as in [`Atom::time`].
    pub time: Option<u64>,
    /// The position in the source.
    pub span: Span,
}

/// An expression of a rule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expr {
    /// A constant.
    Constant(Value),
    /// A bound variable.
    Variable(VariableId),
    /// Unary minus.
    Negate(Box<Expr>),
    /// An operation on two integers.
    Binary(BinaryOperator, Box<Expr>, Box<Expr>),
    /// A function of several values.
    Apply(Function, Box<[Expr]>),
}

impl Expr {
    /// Returns the expression and all expressions in it, in preorder.
    pub fn subexpressions(&self) -> impl Iterator<Item = &Expr> {
        let mut stack = vec![self];
        std::iter::from_fn(move || {
            let next = stack.pop()?;
            match next {
                Expr::Constant(_) | Expr::Variable(_) => {}
                Expr::Negate(operand) => stack.push(operand),
                Expr::Binary(_, left, right) => stack.extend([&**right, left]),
                Expr::Apply(_, parts) => stack.extend(parts.iter().rev()),
            }
            Some(next)
        })
    }

    /// Returns the variables of the expression, perhaps with repetitions.
    pub fn variables(&self) -> impl Iterator<Item = VariableId> {
        self.subexpressions().filter_map(Expr::variable)
    }

    /// Returns whether a variable occurs in the expression.
    pub fn mentions(&self, variable: VariableId) -> bool {
        self.variables().any(|used| used == variable)
    }

    /// Returns its variable, if it is one.
    pub fn variable(&self) -> Option<VariableId> {
        self.to_term().variable()
    }

    /// Returns its variable or its constant, or `_` if it computes a value.
    pub fn to_term(&self) -> Term {
        match *self {
            Expr::Constant(value) => Term::Constant(value),
            Expr::Variable(variable) => Term::Variable(variable),
            _ => Term::Anonymous,
        }
    }

    /// Returns the lattice of the result if the expression is a morphism in `variable`, which means
    /// that it preserves joins. For a set `S`, this holds for `{k: S}`, but not for `size(S)`.
    ///
    /// The variable has the type `lattice`, and must occur only once in the expression.
    pub fn morphism_result(&self, variable: VariableId, lattice: &Lattice) -> Option<Lattice> {
        match self {
            Expr::Variable(id) if *id == variable => Some(lattice.clone()),
            Expr::Apply(function, arguments) => {
                let index = arguments.iter().position(|argument| argument.mentions(variable))?;
                let argument_type = arguments[index].morphism_result(variable, lattice)?;
                match function.monotonicity_in(index, &argument_type)? {
                    (result_type, Monotonicity::Morphism) => Some(result_type),
                    (_, Monotonicity::Monotone) => None,
                }
            }
            _ => None,
        }
    }

    /// Returns whether the result is an integer that is computed from integers.
    pub fn is_arithmetic(&self) -> bool {
        matches!(self, Expr::Negate(_) | Expr::Binary(..))
    }

    /// Returns whether the expression computes a value. Only then can its evaluation fail.
    pub fn computes(&self) -> bool {
        !matches!(self, Expr::Constant(_) | Expr::Variable(_))
    }
}

impl Rule {
    /// Creates a deductive rule that applies in every step of every node.
    pub fn without_body(relation: RelationId, terms: Vec<HeadTerm>, span: Span) -> Rule {
        Rule {
            kind: RuleKind::Deductive,
            head: Head { relation, destination: Destination::Here, terms, span },
            location: None,
            positive: Vec::new(),
            conditions: Vec::new(),
            negative: Vec::new(),
            variables: Vec::new(),
            sizes: Vec::new(),
            can_err: false,
            origin: RuleOrigin::default(),
            span,
        }
    }

    /// Like [`Self::without_body`], with the head `relation(X1, …, Xn)`.
    pub fn over_variables(relation: RelationId, arity: usize, span: Span) -> Rule {
        let terms = VariableId::range(arity).map(Expr::Variable).map(HeadTerm::Expr);
        let variables = (1..=arity).map(|column| format!("X{column}")).collect();
        Rule { variables, ..Rule::without_body(relation, terms.collect(), span) }
    }

    /// Adds a positive atom to the body, with the position of the rule.
    pub fn add_atom(&mut self, relation: RelationId, terms: Vec<Term>) {
        self.positive.push(Atom::new(relation, terms, self.span));
    }

    /// Adds a variable that occurs nowhere yet.
    pub fn add_variable(&mut self, name: &str) -> VariableId {
        let id = VariableId::new(self.variables.len());
        self.variables.push(name.to_string());
        id
    }

    /// Makes a location the first column of every atom of the body.
    ///
    /// # Panics
    /// Panics if the location is `_`.
    pub fn locate_atoms(&mut self, location: Term) {
        let expr = location.to_expr().expect("internal error: a location without a name");
        for atom in &mut self.positive {
            atom.terms.insert(0, location);
        }
        for atom in &mut self.negative {
            atom.terms.insert(0, NegatedTerm::Expr(expr.clone()));
        }
    }

    /// Returns whether a variable stands for one of its [sizes](Self::sizes). It then takes the
    /// place of a constant, and says nothing about the columns in which it occurs.
    pub fn is_size(&self, variable: VariableId) -> bool {
        self.sizes.iter().any(|read| read.variable == variable)
    }

    /// Returns its location. If it names none, that is the first variable that it does not have.
    pub fn node_term(&self) -> Term {
        let further = Term::Variable(VariableId::new(self.variables.len()));
        self.location.filter(|&term| term != Term::Anonymous).unwrap_or(further)
    }

    /// Returns whether it may send its head to another node.
    pub fn may_send_elsewhere(&self) -> bool {
        match (&self.head.destination, self.location) {
            (Destination::Here, _) => false,
            (Destination::At(Expr::Constant(to)), Some(Term::Constant(from))) => *to != from,
            _ => true,
        }
    }

    /// Iterates over the relations of the positive atoms, and then over those of the negated atoms.
    pub fn reads(&self) -> impl Iterator<Item = RelationId> + '_ {
        self.positive
            .iter()
            .map(|atom| atom.relation)
            .chain(self.negative.iter().map(|atom| atom.relation))
    }

    /// Like [`Self::reads`], for changing them.
    pub fn reads_mut(&mut self) -> impl Iterator<Item = &mut RelationId> {
        let positive = self.positive.iter_mut().map(|atom| &mut atom.relation);
        positive.chain(self.negative.iter_mut().map(|atom| &mut atom.relation))
    }

    /// Iterates over the relations that it aggregates or reads with `exact`, and then over those
    /// that it negates.
    pub fn nonmonotonic_reads(&self) -> impl Iterator<Item = RelationId> {
        let positive = self.positive.iter().filter(|atom| atom.exact || self.head.is_aggregated());
        positive.map(|atom| atom.relation).chain(self.negative.iter().map(|atom| atom.relation))
    }

    /// Iterates over the positive atoms, and then over the negated ones.
    pub fn atoms(&self) -> impl Iterator<Item = BodyAtom> {
        let positive = self.positive.iter().map(|&Atom { relation, time, span, .. }| BodyAtom {
            relation,
            time,
            span,
        });
        let negative = self
            .negative
            .iter()
            .map(|&NegatedAtom { relation, time, span, .. }| BodyAtom { relation, time, span });
        positive.chain(negative)
    }

    /// Returns whether an atom is written `r(X)@k`.
    pub fn names_round(&self) -> bool {
        self.atoms().any(|atom| atom.time.is_some())
    }

    /// Iterates over the columns of all positive atoms.
    pub fn positive_terms(&self) -> impl Iterator<Item = &Term> {
        self.positive.iter().flat_map(|atom| &atom.terms)
    }

    /// Iterates over the columns of all negated atoms, except the existential ones.
    pub fn negated_exprs(&self) -> impl Iterator<Item = &Expr> {
        self.negative.iter().flat_map(|atom| &atom.terms).filter_map(NegatedTerm::expr)
    }

    /// Returns whether an equation such as `Y == X + 1` gives a variable its value.
    pub fn assigns(&self, target: VariableId) -> bool {
        self.conditions
            .iter()
            .any(|it| matches!(it, Condition::Bind { variable, .. } if *variable == target))
    }

    /// Iterates over [`Self::exprs`] and all expressions in them, in preorder.
    pub fn subexpressions(&self) -> impl Iterator<Item = &Expr> {
        self.exprs().flat_map(Expr::subexpressions)
    }

    /// If this is an inductive rule whose head repeats a positive atom of its body, returns the
    /// index of this atom in [`Rule::positive`]. An example is `p(X)@next :- p(X), notin gone(X);`.
    pub fn repeated_atom(&self) -> Option<usize> {
        if self.kind != RuleKind::Inductive {
            return None;
        }

        let is_same_term = |(head, term): (&HeadTerm, &Term)| match (head, term) {
            (HeadTerm::Expr(Expr::Variable(a)), Term::Variable(b)) => a == b,
            (HeadTerm::Expr(Expr::Constant(a)), Term::Constant(b)) => a == b,
            _ => false,
        };
        let is_repeated = |atom: &Atom| {
            atom.relation == self.head.relation
                && atom.time.is_none()
                && atom.terms.len() == self.head.terms.len()
                && self.head.terms.iter().zip(&atom.terms).all(is_same_term)
        };
        self.positive.iter().position(is_repeated)
    }

    /// Returns whether this is the exact persistence rule of its head: `p(X̄)@next :- p(X̄)` with
    /// distinct variables. The variable of the location must be distinct, too.
    pub fn is_exact_persistence(&self) -> bool {
        let [atom] = self.positive.as_slice() else { return false };
        let is_unconditional = self.conditions.is_empty() && self.negative.is_empty();
        if !is_unconditional || !self.sizes.is_empty() || self.repeated_atom().is_none() {
            return false;
        }

        // A constant or a repeated variable would keep only some of the facts.
        let named_location = self.location.filter(|&location| location != Term::Anonymous);
        let mut is_seen = vec![false; self.variables.len()];
        for term in named_location.iter().chain(&atom.terms) {
            let Term::Variable(variable) = term else { return false };
            match is_seen.get_mut(variable.index()) {
                Some(seen) if !*seen => *seen = true,
                _ => return false,
            }
        }
        true
    }

    /// Returns whether the rule has a pattern, a function call, or a constant tuple, set or map.
    pub(super) fn uses_compounds(&self) -> bool {
        let is_pattern = |condition: &Condition| matches!(condition, Condition::Member { .. });
        let is_compound_term = |term: &Term| matches!(term, Term::Constant(Value::Compound(_)));
        let is_compound_expr =
            |expr: &Expr| matches!(expr, Expr::Constant(Value::Compound(_)) | Expr::Apply(..));

        self.conditions.iter().any(is_pattern)
            || self.positive_terms().any(is_compound_term)
            || self.subexpressions().any(is_compound_expr)
    }

    /// Iterates over the outermost expressions of the rule: those of the conditions, the negated
    /// atoms, the head, its destination, and the patterns.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        let conditions = self.conditions.iter().flat_map(|condition| match condition {
            Condition::Compare { left, right, .. } => [Some(left), Some(right)],
            Condition::Bind { value, .. } | Condition::Member { value, .. } => [Some(value), None],
        });
        let destination =
            if let Destination::At(expr) = &self.head.destination { Some(expr) } else { None };
        let patterns = self.conditions.iter().flat_map(|condition| match condition {
            Condition::Member { pattern, .. } => pattern.exprs(),
            _ => Vec::new(),
        });

        conditions
            .flatten()
            .chain(self.negated_exprs())
            .chain(self.head.exprs())
            .chain(destination)
            .chain(patterns)
    }
}

/// A pattern that destructures a value, such as `(K, _)` in `(K, _) in S`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Pattern {
    /// `_`: any value.
    Any,
    /// Matches any value, and binds this still unbound variable to it.
    Bind(VariableId),
    /// The value of this expression, whose variables are bound.
    Equal(Expr),
    /// A tuple whose fields match these patterns.
    Tuple(Vec<Pattern>),
}

impl Pattern {
    /// Returns the expressions in the pattern.
    pub fn exprs(&self) -> Vec<&Expr> {
        match self {
            Pattern::Any | Pattern::Bind(_) => Vec::new(),
            Pattern::Equal(expr) => vec![expr],
            Pattern::Tuple(parts) => parts.iter().flat_map(Pattern::exprs).collect(),
        }
    }

    /// Returns the variables that get a value, each once.
    pub fn binds(&self) -> Vec<VariableId> {
        match self {
            Pattern::Any | Pattern::Equal(_) => Vec::new(),
            Pattern::Bind(variable) => vec![*variable],
            Pattern::Tuple(parts) => parts.iter().flat_map(Pattern::binds).collect(),
        }
    }
}

/// A comparison, or a condition that binds variables.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Condition {
    /// Compares two expressions whose variables are bound.
    Compare {
        /// The comparison operator.
        comparator: Comparator,
        /// The left side.
        left: Expr,
        /// The right side.
        right: Expr,
        /// Whether it is an error if one side is an integer and the other a symbol. This is so for
        /// `<`, `<=`, `>` and `>=` if one side is a column that must hold integers.
        checked: bool,
        /// The position in the source.
        span: Span,
    },
    /// An equation that binds a new variable, such as `M == N + 1`.
    Bind {
        /// The variable.
        variable: VariableId,
        /// The expression whose value it gets.
        value: Expr,
        /// The position in the source.
        span: Span,
    },
    /// Binds the variables of a pattern, once for each match, as in `X in S` or `(A, B) == Pair`.
    /// Despite the name, the second form is no membership: see `each`.
    Member {
        /// The pattern to match.
        pattern: Pattern,
        /// The expression that is evaluated.
        value: Expr,
        /// Whether each element of a set, or each key of a map, is compared with the pattern.
        /// Otherwise, the value itself is.
        each: bool,
        /// The position in the source.
        span: Span,
    },
}

impl Condition {
    /// Returns the position of the literal or the expression that the condition comes from.
    pub fn span(&self) -> Span {
        match *self {
            Condition::Compare { span, .. }
            | Condition::Bind { span, .. }
            | Condition::Member { span, .. } => span,
        }
    }
}
