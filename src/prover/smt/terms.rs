//! Formulas as typed terms. They are printed as SMT-LIB, and can be taken apart.
//!
//! ```
//! use prover::smt::terms::{Sort, Term};
//!
//! let ballot = Term::variable("b", Sort::Int);
//! let is_promised = Term::apply("promised", vec![ballot.clone()], Sort::Bool);
//! let formula = is_promised.implies(Term::integer(0).less(ballot));
//! assert_eq!(formula.to_string(), "(or (not (promised b)) (not (<= b 0)))");
//! ```

mod axiom;
mod schema;

pub use axiom::{Axiom, Source, Trigger};
pub use schema::{Scope, Theory};

use std::fmt;
use std::rc::Rc;

/// The type of a term.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sort {
    /// Truth values.
    Bool,
    /// Integers.
    Int,
    /// Values that can only be tested for equality.
    Named(Rc<str>),
}

/// A function, predicate or constant about which only axioms say something.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Function {
    /// Its name, which must be a simple symbol of SMT-LIB.
    pub name: String,
    /// The sorts of its arguments.
    pub parameters: Vec<Sort>,
    /// The sort of its result.
    pub result: Sort,
}

/// A function of the logic itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operator {
    /// True without operands.
    And,
    /// False without operands.
    Or,
    /// Negation.
    Not,
    /// `=`. In an axiom, its operands are no formulas.
    Equal,
    /// `<=`
    AtMost,
    /// `+`
    Add,
    /// `-`
    Subtract,
    /// `*`. One operand is a number.
    Multiply,
    /// `div`, which rounds down. The divisor is a positive number.
    Divide,
    /// `ite`, for integers.
    IfThenElse,
    /// Means the same as its operand. If that is true, the prover looks at its causes, at this
    /// cost.
    Ask(u8),
}

/// What a term is, apart from its parts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Head {
    /// A variable, which an axiom or [`Head::Exists`] binds.
    Variable(String, Sort),
    /// A number.
    Integer(i64),
    /// The parts are the arguments.
    Function(Rc<Function>),
    /// The parts are the operands.
    Operator(Operator),
    /// The last part is true for some values of the others, which are variables.
    Exists,
}

/// A term or a formula. Clones share their parts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Term(Rc<(Head, Vec<Term>)>);

impl Term {
    /// Creates a term from its head and its parts.
    pub fn new(head: Head, parts: Vec<Term>) -> Term {
        Term(Rc::new((head, parts)))
    }

    /// What the term is.
    pub fn head(&self) -> &Head {
        &self.0.0
    }

    /// The arguments or operands.
    pub fn parts(&self) -> &[Term] {
        &self.0.1
    }

    /// Creates a variable.
    pub fn variable(name: impl Into<String>, sort: Sort) -> Term {
        Term::new(Head::Variable(name.into(), sort), Vec::new())
    }

    /// Creates a number.
    pub fn integer(value: i64) -> Term {
        Term::new(Head::Integer(value), Vec::new())
    }

    /// Applies the function with this name, and with the sorts of these arguments.
    pub fn apply(name: impl Into<String>, arguments: Vec<Term>, result: Sort) -> Term {
        let function = Function {
            name: name.into(),
            parameters: arguments.iter().map(Term::sort).collect(),
            result,
        };
        Term::new(Head::Function(Rc::new(function)), arguments)
    }

    /// Applies an operator.
    pub fn operation(operator: Operator, operands: impl Into<Vec<Term>>) -> Term {
        Term::new(Head::Operator(operator), operands.into())
    }

    fn joined(operator: Operator, operands: impl IntoIterator<Item = Term>) -> Term {
        let mut flat = Vec::new();
        for operand in operands {
            match operand.head() {
                Head::Operator(inner) if *inner == operator => {
                    flat.extend_from_slice(operand.parts())
                }
                Head::Operator(Operator::And | Operator::Or) if operand.parts().is_empty() => {
                    return operand;
                }
                _ => flat.push(operand),
            }
        }
        if flat.len() == 1 { flat.swap_remove(0) } else { Term::operation(operator, flat) }
    }

    /// Returns the conjunction.
    pub fn all(formulas: impl IntoIterator<Item = Term>) -> Term {
        Term::joined(Operator::And, formulas)
    }

    /// Returns the disjunction.
    pub fn any(formulas: impl IntoIterator<Item = Term>) -> Term {
        Term::joined(Operator::Or, formulas)
    }

    /// Returns a truth value.
    pub fn truth(value: bool) -> Term {
        if value { Term::all([]) } else { Term::any([]) }
    }

    /// Returns the negation.
    #[must_use]
    pub fn negated(self) -> Term {
        match (self.head(), self.parts()) {
            (Head::Operator(Operator::Not), [inner]) => inner.clone(),
            (Head::Operator(operator @ (Operator::And | Operator::Or)), []) => {
                Term::truth(*operator == Operator::Or)
            }
            _ => Term::operation(Operator::Not, [self]),
        }
    }

    /// Returns `self → conclusion`.
    #[must_use]
    pub fn implies(self, conclusion: Term) -> Term {
        Term::any([self.negated(), conclusion])
    }

    /// Returns `self = other`.
    #[must_use]
    pub fn equals(self, other: Term) -> Term {
        if self == other {
            Term::truth(true)
        } else {
            Term::operation(Operator::Equal, [self, other])
        }
    }

    /// Returns the formula that two rows are equal.
    pub fn equal_rows(one: &[Term], other: &[Term]) -> Term {
        Term::all(one.iter().zip(other).map(|(one, other)| one.clone().equals(other.clone())))
    }

    /// Returns `self <= other`.
    #[must_use]
    pub fn at_most(self, other: Term) -> Term {
        Term::operation(Operator::AtMost, [self, other])
    }

    /// Returns `self < other`.
    #[must_use]
    pub fn less(self, other: Term) -> Term {
        other.at_most(self).negated()
    }

    /// Returns `self + offset`.
    #[must_use]
    pub fn plus(self, offset: i64) -> Term {
        Term::operation(Operator::Add, [self, Term::integer(offset)])
    }

    /// See [`Operator::Ask`].
    #[must_use]
    pub fn asked(self, cost: u8) -> Term {
        Term::operation(Operator::Ask(cost), [self])
    }

    /// Returns the formula that this one is true for some values of the variables.
    #[must_use]
    pub fn for_some(self, mut variables: Vec<Term>) -> Term {
        if variables.is_empty() {
            return self;
        }
        variables.push(self);
        Term::new(Head::Exists, variables)
    }

    /// Returns the sort.
    pub fn sort(&self) -> Sort {
        use Operator::*;
        match self.head() {
            Head::Variable(_, sort) => sort.clone(),
            Head::Function(function) => function.result.clone(),
            Head::Integer(_) | Head::Operator(Add | Subtract | Multiply | Divide | IfThenElse) => {
                Sort::Int
            }
            Head::Exists | Head::Operator(And | Or | Not | Equal | AtMost | Ask(_)) => Sort::Bool,
        }
    }

    /// Whether this is a variable.
    pub fn is_variable(&self) -> bool {
        matches!(self.head(), Head::Variable(..))
    }

    /// Calls `visit` for the term and all terms in it.
    pub fn visit(&self, visit: &mut impl FnMut(&Term)) {
        visit(self);
        self.parts().iter().for_each(|part| part.visit(visit));
    }

    /// Appends the free variables that are not in the list yet.
    pub fn add_variables(&self, variables: &mut Vec<Term>) {
        if let (Head::Exists, [bound @ .., body]) = (self.head(), self.parts()) {
            let start = variables.len();
            variables.extend_from_slice(bound);
            body.add_variables(variables);
            variables.drain(start..start + bound.len());
        } else if self.is_variable() && !variables.contains(self) {
            variables.push(self.clone());
        } else {
            self.parts().iter().for_each(|part| part.add_variables(variables));
        }
    }

    /// Replaces terms by their images. Bound variables must not occur in the pairs.
    #[must_use]
    pub fn replacing(&self, images: &[(Term, Term)]) -> Term {
        match images.iter().find(|(term, _)| term == self) {
            Some((_, image)) => image.clone(),
            None if self.parts().is_empty() => self.clone(),
            None => Term::new(
                self.head().clone(),
                self.parts().iter().map(|part| part.replacing(images)).collect(),
            ),
        }
    }
}

impl Operator {
    /// Returns its name in SMT-LIB. [`Operator::Ask`] has none.
    pub fn name(self) -> Option<&'static str> {
        Some(match self {
            Operator::And => "and",
            Operator::Or => "or",
            Operator::Not => "not",
            Operator::Equal => "=",
            Operator::AtMost => "<=",
            Operator::Add => "+",
            Operator::Subtract => "-",
            Operator::Multiply => "*",
            Operator::Divide => "div",
            Operator::IfThenElse => "ite",
            Operator::Ask(_) => return None,
        })
    }
}

impl fmt::Display for Sort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Sort::Bool => "Bool",
            Sort::Int => "Int",
            Sort::Named(name) => name,
        })
    }
}

/// Returns variables with their sorts, as SMT-LIB binds them.
pub fn binders(variables: &[Term]) -> String {
    let pairs: Vec<String> =
        variables.iter().map(|variable| format!("({variable} {})", variable.sort())).collect();
    format!("({})", pairs.join(" "))
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match (self.head(), self.parts()) {
            (Head::Integer(value), _) if *value < 0 => {
                return write!(f, "(- {})", value.unsigned_abs());
            }
            (Head::Integer(value), _) => return write!(f, "{value}"),
            (Head::Operator(operator), []) => return write!(f, "{}", *operator == Operator::And),
            (Head::Exists, [bound @ .., body]) => {
                return write!(f, "(exists {} {body})", binders(bound));
            }
            (Head::Variable(name, _), _) => name,
            (Head::Function(function), _) => function.name.as_str(),
            (Head::Operator(operator), parts) => match operator.name() {
                Some(name) => name,
                None => return parts[0].fmt(f),
            },
            (Head::Exists, []) => unreachable!("internal error: a quantifier without a formula"),
        };
        if self.parts().is_empty() {
            return f.write_str(name);
        }
        write!(f, "({name}")?;
        self.parts().iter().try_for_each(|part| write!(f, " {part}"))?;
        f.write_str(")")
    }
}
