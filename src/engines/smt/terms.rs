//! Terms and formulas of many-sorted first-order logic, which print as SMT-LIB.
//!
//! A term is a tree with a *head*, such as a function or an operator, and *parts*, which are its
//! direct subterms. A *formula* is a term of the sort `Bool`, and an *atom* applies a predicate.
//!
//! ```
//! use smt::terms::{Sort, SmtTerm};
//!
//! let ballot = SmtTerm::variable("b", Sort::Int);
//! let is_promised = SmtTerm::apply("promised", vec![ballot.clone()], Sort::Bool);
//! let formula = is_promised.implies(SmtTerm::integer(0).less(ballot));
//! assert_eq!(formula.to_string(), "(or (not (promised b)) (not (<= b 0)))");
//! ```

mod axiom;
mod schema;

pub use axiom::{Axiom, AxiomSource, Trigger};
pub use schema::{SchemaScope, Theory};

use itertools::Itertools as _;
use std::fmt;
use std::sync::Arc;

/// The type of a term.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sort {
    /// Truth values.
    Bool,
    /// Integers.
    Int,
    /// An uninterpreted sort, whose values can only be tested for equality.
    Named(Arc<str>),
}

/// An uninterpreted function, predicate or constant, which only axioms give a meaning.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FunctionSymbol {
    /// Its name, which must be a simple symbol of SMT-LIB.
    pub name: String,
    /// The sorts of its arguments.
    pub parameters: Vec<Sort>,
    /// The sort of its result.
    pub result: Sort,
}

/// A function that is built into the logic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SmtOperator {
    /// Conjunction. Without operands, it is the constant `true`.
    And,
    /// Disjunction. Without operands, it is the constant `false`.
    Or,
    /// Negation.
    Not,
    /// `=`. In an axiom, its operands must not be formulas.
    Equal,
    /// `<=`
    AtMost,
    /// `+`
    Add,
    /// `-`
    Subtract,
    /// `*`. In an axiom, one operand is a literal, so that arithmetic stays linear.
    Multiply,
    /// `div`, which rounds down. In an axiom, the divisor is a positive literal.
    Divide,
    /// `ite`, for integers.
    IfThenElse,
    /// A hint for [quantifier instantiation](super::instantiation), which is logically equivalent
    /// to its operand. If this atom is true in a model, the prover asks why: it instantiates the
    /// axioms whose [`Trigger::Asked`] matches. The number is added to the cost of these instances.
    Ask(u8),
}

/// The symbol at the root of a term.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TermHead {
    /// A variable, which an axiom or [`TermHead::Exists`] binds.
    Variable(String, Sort),
    /// An integer literal.
    Integer(i64),
    /// The parts are the arguments.
    Function(Arc<FunctionSymbol>),
    /// The parts are the operands.
    Operator(SmtOperator),
    /// An existential quantifier. The parts are the bound variables, followed by the body.
    Exists,
}

/// A term or a formula. Clones share their parts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SmtTerm(Arc<TermNode>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct TermNode {
    head: TermHead,
    parts: Vec<SmtTerm>,
}

impl SmtTerm {
    /// Creates a term from its head and its parts.
    pub fn new(head: TermHead, parts: Vec<SmtTerm>) -> SmtTerm {
        SmtTerm(Arc::new(TermNode { head, parts }))
    }

    /// Returns the symbol at the root.
    pub fn head(&self) -> &TermHead {
        &self.0.head
    }

    /// Returns the direct subterms, such as arguments or operands.
    pub fn parts(&self) -> &[SmtTerm] {
        &self.0.parts
    }

    /// Creates a variable.
    pub fn variable(name: impl Into<String>, sort: Sort) -> SmtTerm {
        SmtTerm::new(TermHead::Variable(name.into(), sort), Vec::new())
    }

    /// Creates an integer literal.
    pub fn integer(value: i64) -> SmtTerm {
        SmtTerm::new(TermHead::Integer(value), Vec::new())
    }

    /// Applies an uninterpreted function, whose parameter sorts are inferred from the arguments.
    pub fn apply(name: impl Into<String>, arguments: Vec<SmtTerm>, result: Sort) -> SmtTerm {
        let function = FunctionSymbol {
            name: name.into(),
            parameters: arguments.iter().map(SmtTerm::sort).collect(),
            result,
        };
        SmtTerm::new(TermHead::Function(Arc::new(function)), arguments)
    }

    /// Applies an operator.
    pub fn operation(operator: SmtOperator, operands: impl Into<Vec<SmtTerm>>) -> SmtTerm {
        SmtTerm::new(TermHead::Operator(operator), operands.into())
    }

    /// Applies `and` or `or`, flattening nested uses of it and simplifying `true` and `false`.
    fn connect(operator: SmtOperator, operands: impl IntoIterator<Item = SmtTerm>) -> SmtTerm {
        let mut flat = Vec::new();
        for operand in operands {
            match operand.head() {
                TermHead::Operator(inner) if *inner == operator => {
                    flat.extend_from_slice(operand.parts())
                }
                // This is `false` in a conjunction, or `true` in a disjunction.
                TermHead::Operator(SmtOperator::And | SmtOperator::Or)
                    if operand.parts().is_empty() =>
                {
                    return operand;
                }
                _ => flat.push(operand),
            }
        }
        if flat.len() == 1 { flat.swap_remove(0) } else { SmtTerm::operation(operator, flat) }
    }

    /// Returns the conjunction.
    pub fn all(formulas: impl IntoIterator<Item = SmtTerm>) -> SmtTerm {
        SmtTerm::connect(SmtOperator::And, formulas)
    }

    /// Returns the disjunction.
    pub fn any(formulas: impl IntoIterator<Item = SmtTerm>) -> SmtTerm {
        SmtTerm::connect(SmtOperator::Or, formulas)
    }

    /// Returns the constant `true` or `false`.
    pub fn truth(value: bool) -> SmtTerm {
        if value { SmtTerm::all([]) } else { SmtTerm::any([]) }
    }

    /// Returns the negation.
    #[must_use]
    pub fn negated(self) -> SmtTerm {
        match (self.head(), self.parts()) {
            (TermHead::Operator(SmtOperator::Not), [inner]) => inner.clone(),
            (TermHead::Operator(SmtOperator::And), []) => SmtTerm::truth(false),
            (TermHead::Operator(SmtOperator::Or), []) => SmtTerm::truth(true),
            _ => SmtTerm::operation(SmtOperator::Not, [self]),
        }
    }

    /// Returns `self → conclusion`.
    #[must_use]
    pub fn implies(self, conclusion: SmtTerm) -> SmtTerm {
        SmtTerm::any([self.negated(), conclusion])
    }

    /// Returns `self = other`.
    #[must_use]
    pub fn equals(self, other: SmtTerm) -> SmtTerm {
        if self == other {
            SmtTerm::truth(true)
        } else {
            SmtTerm::operation(SmtOperator::Equal, [self, other])
        }
    }

    /// Returns the formula that two lists of terms are equal, position by position.
    pub fn equal_rows(left: &[SmtTerm], right: &[SmtTerm]) -> SmtTerm {
        SmtTerm::all(left.iter().zip(right).map(|(left, right)| left.clone().equals(right.clone())))
    }

    /// Returns `self <= other`.
    #[must_use]
    pub fn at_most(self, other: SmtTerm) -> SmtTerm {
        SmtTerm::operation(SmtOperator::AtMost, [self, other])
    }

    /// Returns `self < other`.
    #[must_use]
    pub fn less(self, other: SmtTerm) -> SmtTerm {
        other.at_most(self).negated()
    }

    /// Returns `self + offset`.
    #[must_use]
    pub fn plus(self, offset: i64) -> SmtTerm {
        SmtTerm::operation(SmtOperator::Add, [self, SmtTerm::integer(offset)])
    }

    /// Marks this atom as one whose causes the prover should look for ([`SmtOperator::Ask`]).
    #[must_use]
    pub fn asked(self, cost: u8) -> SmtTerm {
        SmtTerm::operation(SmtOperator::Ask(cost), [self])
    }

    /// Returns `∃ variables. self`.
    #[must_use]
    pub fn for_some(self, mut variables: Vec<SmtTerm>) -> SmtTerm {
        if variables.is_empty() {
            return self;
        }
        variables.push(self);
        SmtTerm::new(TermHead::Exists, variables)
    }

    /// Returns the sort.
    pub fn sort(&self) -> Sort {
        use SmtOperator::*;
        match self.head() {
            TermHead::Variable(_, sort) => sort.clone(),
            TermHead::Function(function) => function.result.clone(),
            TermHead::Integer(_)
            | TermHead::Operator(Add | Subtract | Multiply | Divide | IfThenElse) => Sort::Int,
            TermHead::Exists | TermHead::Operator(And | Or | Not | Equal | AtMost | Ask(_)) => {
                Sort::Bool
            }
        }
    }

    /// Whether this is a variable.
    pub fn is_variable(&self) -> bool {
        matches!(self.head(), TermHead::Variable(..))
    }

    /// Calls `visit` for the term and all its subterms, in preorder.
    pub fn visit(&self, visit: &mut impl FnMut(&SmtTerm)) {
        visit(self);
        for part in self.parts() {
            part.visit(visit);
        }
    }

    /// Appends the free variables that are not in the list yet.
    pub fn collect_free_variables(&self, variables: &mut Vec<SmtTerm>) {
        if let (TermHead::Exists, [bound @ .., body]) = (self.head(), self.parts()) {
            // While the bound variables are in the list, the body does not append them.
            let start = variables.len();
            variables.extend_from_slice(bound);
            body.collect_free_variables(variables);
            variables.drain(start..start + bound.len());
        } else if self.is_variable() && !variables.contains(self) {
            variables.push(self.clone());
        } else {
            for part in self.parts() {
                part.collect_free_variables(variables);
            }
        }
    }

    /// Applies a substitution, which is a list of pairs `(old, new)`. Bound variables are not
    /// renamed, so they must not occur in it.
    #[must_use]
    pub fn replacing(&self, substitution: &[(SmtTerm, SmtTerm)]) -> SmtTerm {
        if let Some((_, new)) = substitution.iter().find(|(old, _)| old == self) {
            return new.clone();
        }
        if self.parts().is_empty() {
            return self.clone();
        }
        let parts = self.parts().iter().map(|part| part.replacing(substitution)).collect();
        SmtTerm::new(self.head().clone(), parts)
    }
}

impl SmtOperator {
    /// Returns its name in SMT-LIB. [`SmtOperator::Ask`] has none.
    pub fn name(self) -> Option<&'static str> {
        Some(match self {
            SmtOperator::And => "and",
            SmtOperator::Or => "or",
            SmtOperator::Not => "not",
            SmtOperator::Equal => "=",
            SmtOperator::AtMost => "<=",
            SmtOperator::Add => "+",
            SmtOperator::Subtract => "-",
            SmtOperator::Multiply => "*",
            SmtOperator::Divide => "div",
            SmtOperator::IfThenElse => "ite",
            SmtOperator::Ask(_) => return None,
        })
    }
}

/// Returns the command that declares the logic of a script. `QF_UFLIA` has no `div`, not even by a
/// constant.
pub fn set_logic(script: &str) -> &'static str {
    if script.contains("(div ") { "(set-logic ALL)" } else { "(set-logic QF_UFLIA)" }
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

/// Formats variables as a quantifier or a definition binds them, such as `((n Node) (t Int))`.
pub(crate) fn binders(variables: &[SmtTerm]) -> String {
    let mut pairs = variables.iter().map(|variable| format!("({variable} {})", variable.sort()));
    format!("({})", pairs.join(" "))
}

impl fmt::Display for SmtTerm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.head(), self.parts()) {
            (TermHead::Integer(value), _) if *value < 0 => {
                write!(f, "(- {})", value.unsigned_abs())
            }
            (TermHead::Integer(value), _) => write!(f, "{value}"),
            (TermHead::Variable(name, _), _) => f.write_str(name),
            (TermHead::Function(function), arguments) => {
                write_application(f, &function.name, arguments)
            }
            (TermHead::Operator(SmtOperator::And), []) => f.write_str("true"),
            (TermHead::Operator(SmtOperator::Or), []) => f.write_str("false"),
            (TermHead::Operator(operator), operands) => match operator.name() {
                Some(name) => write_application(f, name, operands),
                None => operands[0].fmt(f),
            },
            (TermHead::Exists, [bound @ .., body]) => {
                write!(f, "(exists {} {body})", binders(bound))
            }
            (TermHead::Exists, []) => {
                unreachable!("internal error: a quantifier without a formula")
            }
        }
    }
}

fn write_application(f: &mut fmt::Formatter<'_>, name: &str, arguments: &[SmtTerm]) -> fmt::Result {
    if arguments.is_empty() {
        return f.write_str(name);
    }
    write!(f, "({name}")?;
    for argument in arguments {
        write!(f, " {argument}")?;
    }
    f.write_str(")")
}
