//! Checked rules.
//!
//! Semantics §1 fixes the order in which a body is evaluated: positive atoms, conditions, negated
//! atoms, and then the expressions of the head. Within each group, the order of the vectors
//! applies.

use super::{RelationId, Value};
pub use crate::aggregate::{AggregateFunction, Behavior};
use crate::function::{Function, Role};
use crate::lattice::Lattice;
use crate::source::Span;
pub use crate::syntax::ast::{BinaryOperator, Comparator};
use serde::{Deserialize, Serialize};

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
    /// Whether evaluation can fail, because of arithmetic, `sum` or a checked comparison. Literal
    /// constants in the head cannot fail. Such a rule must be evaluated strictly in the order of
    /// the fields above.
    pub can_err: bool,
    /// The position of the whole rule.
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

/// An aggregate `function<variable; keys>` over the distinct tuples (variable, keys) of a group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Aggregate {
    /// The aggregate function.
    pub function: AggregateFunction,
    /// The variable that is aggregated.
    pub variable: VariableId,
    /// The variables that distinguish tuples with the same value of `variable`. Often empty.
    pub keys: Vec<VariableId>,
}

impl Head {
    /// Returns whether a column is an aggregate.
    pub fn is_aggregated(&self) -> bool {
        self.terms.iter().any(|t| matches!(t, HeadTerm::Aggregate(_)))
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

/// An expression of a rule.
#[derive(Debug, Clone, Serialize, Deserialize)]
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

/// Ends the process where only plain values can occur, because the command refuses other programs.
///
/// # Panics
/// Always.
pub fn refused_before() -> ! {
    unreachable!(
        "internal error: a command that supports only plain values met a tuple, a set or a map"
    )
}

impl Expr {
    /// Returns the expression and all expressions in it, from left to right.
    pub fn parts(&self) -> impl Iterator<Item = &Expr> {
        let mut open = vec![self];
        std::iter::from_fn(move || {
            let next = open.pop()?;
            match next {
                Expr::Constant(_) | Expr::Variable(_) => {}
                Expr::Negate(operand) => open.push(operand),
                Expr::Binary(_, left, right) => open.extend([&**right, left]),
                Expr::Apply(_, parts) => open.extend(parts.iter().rev()),
            }
            Some(next)
        })
    }

    /// Returns the variables of the expression, perhaps with repetitions.
    pub fn variables(&self) -> impl Iterator<Item = VariableId> {
        self.parts().filter_map(|part| {
            if let Expr::Variable(variable) = part { Some(*variable) } else { None }
        })
    }

    /// Returns the lattice of the result if the expression keeps joins of `value`, which occurs in
    /// it once. `lattice` is that of `value`.
    pub fn keeps_joins(&self, value: VariableId, lattice: &Lattice) -> Option<Lattice> {
        match self {
            Expr::Variable(variable) if *variable == value => Some(lattice.clone()),
            Expr::Apply(function, parts) => {
                let number = parts
                    .iter()
                    .position(|part| part.variables().any(|variable| variable == value))?;
                let inner = parts[number].keeps_joins(value, lattice)?;
                let (lattice, role) = function.of_lattice(number, &inner)?;
                (role == Role::Morphism).then_some(lattice)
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
    /// Iterates over the relations of the positive atoms, and then over those of the negated atoms.
    pub fn reads(&self) -> impl Iterator<Item = RelationId> + '_ {
        self.positive
            .iter()
            .map(|atom| atom.relation)
            .chain(self.negative.iter().map(|atom| atom.relation))
    }

    /// If this is an inductive rule whose head repeats a positive atom of its body, returns the
    /// position of this atom.
    pub fn repeated_atom(&self) -> Option<usize> {
        let same = |(head, term): (&HeadTerm, &Term)| match (head, term) {
            (HeadTerm::Expr(Expr::Variable(a)), Term::Variable(b)) => a == b,
            (HeadTerm::Expr(Expr::Constant(a)), Term::Constant(b)) => a == b,
            _ => false,
        };
        let is_repeated = |atom: &Atom| {
            atom.relation == self.head.relation
                && atom.time.is_none()
                && atom.terms.len() == self.head.terms.len()
                && self.head.terms.iter().zip(&atom.terms).all(same)
        };
        if self.kind == RuleKind::Inductive {
            self.positive.iter().position(is_repeated)
        } else {
            None
        }
    }

    /// Returns whether this is the exact persistence rule of its head: `p(X̄)@next :- p(X̄)` with
    /// distinct variables. The variable of the location must be distinct, too.
    pub fn is_exact_persistence(&self) -> bool {
        let [atom] = self.positive.as_slice() else { return false };
        if self.repeated_atom() != Some(0)
            || !self.conditions.is_empty()
            || !self.negative.is_empty()
        {
            return false;
        }
        let mut seen = vec![false; self.variables.len()];
        let mut fresh = |term: &Term| match term {
            Term::Variable(variable) => {
                seen.get_mut(variable.0 as usize).is_some_and(|s| !std::mem::replace(s, true))
            }
            Term::Constant(_) | Term::Anonymous => false,
        };
        let located = match &self.location {
            Some(Term::Anonymous) | None => true,
            Some(location) => fresh(location),
        };
        located && atom.terms.iter().all(fresh)
    }

    /// Returns all expressions of the rule: those of the conditions, the negated atoms, and the
    /// head.
    pub fn exprs(&self) -> impl Iterator<Item = &Expr> {
        let conditions = self.conditions.iter().flat_map(|condition| match condition {
            Condition::Compare { left, right, .. } => [Some(left), Some(right)],
            Condition::Bind { value, .. } | Condition::Member { value, .. } => [Some(value), None],
        });
        let negated = self.negative.iter().flat_map(|atom| &atom.terms).map(|term| match term {
            NegatedTerm::Expr(expr) => Some(expr),
            NegatedTerm::Existential(_) => None,
        });
        let head = self.head.terms.iter().map(|term| match term {
            HeadTerm::Expr(expr) => Some(expr),
            HeadTerm::Aggregate(_) => None,
        });
        let destination =
            if let Destination::At(expr) = &self.head.destination { Some(expr) } else { None };
        let patterns = self.conditions.iter().flat_map(|condition| match condition {
            Condition::Member { pattern, .. } => pattern.exprs(),
            _ => Vec::new(),
        });
        conditions.chain(negated).chain(head).chain([destination]).flatten().chain(patterns)
    }
}

/// What a value must be like.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Pattern {
    /// `_`: any value.
    Any,
    /// Any value. The variable, which has no value before, gets it.
    Bind(VariableId),
    /// The value of this expression, whose variables are bound.
    Equal(Expr),
    /// A tuple with such fields.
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
    /// Binds `variable`, which has no value before.
    Bind {
        /// The variable.
        variable: VariableId,
        /// The expression whose value it gets.
        value: Expr,
        /// The position in the source.
        span: Span,
    },
    /// Binds the variables of a pattern, once for each match.
    Member {
        /// What a matching value is like.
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
