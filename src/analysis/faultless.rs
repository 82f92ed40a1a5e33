//! Checks that no rule of an instance can fail with a runtime error, for any order of deliveries.
//!
//! The analysis finds for each column what kinds of value it can contain ([`Content`]). It starts
//! without any values, and adds those of facts and of rules until nothing changes. This is sound:
//! each value reaches a column through a chain of rules that starts at a fact or a constant.
//!
//! A rule cannot fail under these conditions. All values that it uses in arithmetic and in checked
//! comparisons are integers. It divides only by constants other than 0. It reads and merges only
//! values of the declared types. Values beyond 64 bits are a limit of the tool, not a runtime
//! error.

use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::{Behavior, BinaryOperator};
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern, Program, Rule, Term, Value,
    VariableId,
};

/// Maximum number of passes. If the fixpoint is not reached by then, the result is unknown.
const MAX_ROUNDS: usize = 64;

/// The kinds of value that a column or an expression can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Nothing,
    /// Integers, all of them at least 0 if `natural`.
    Integers {
        natural: bool,
    },
    /// Sets of integers, or maps to integers.
    Collections {
        natural: bool,
    },
    Anything,
}

use Content::{Anything, Collections, Integers, Nothing};

impl Content {
    fn or(self, other: Content) -> Content {
        match (self, other) {
            (Nothing, one) | (one, Nothing) => one,
            (Integers { natural: a }, Integers { natural: b }) => Integers { natural: a && b },
            (Collections { natural: a }, Collections { natural: b }) => {
                Collections { natural: a && b }
            }
            _ => Anything,
        }
    }

    fn is_integer(self) -> bool {
        matches!(self, Nothing | Integers { .. })
    }

    fn is_natural(self) -> bool {
        matches!(self, Nothing | Integers { natural: true } | Collections { natural: true })
    }

    /// The elements of a set, or the values in a map.
    fn inside(self) -> Content {
        if let Collections { natural } = self { Integers { natural } } else { Anything }
    }

    fn collected(self) -> Content {
        match self {
            Nothing => Collections { natural: true },
            Integers { natural } => Collections { natural },
            _ => Anything,
        }
    }

    fn of(value: Value) -> Content {
        match (value.integer(), value.elements(), value.entries()) {
            (Some(integer), ..) => Integers { natural: integer >= 0 },
            (_, Some(elements), _) => {
                elements.iter().map(|&one| Self::of(one)).fold(Nothing, Content::or).collected()
            }
            (.., Some(entries)) => {
                entries.map(|(_, value)| Self::of(value)).fold(Nothing, Content::or).collected()
            }
            _ => Anything,
        }
    }
}

/// Returns whether no rule fails with a runtime error in any reachable step of this instance. The
/// analysis is conservative, so `false` means "unknown".
pub fn is_faultless(program: &Program) -> bool {
    let misplaces_timer =
        program.environment.timers.iter().any(|&timer| program.misplacing_rule(timer).is_some());
    !misplaces_timer && are_faultless(program, program.rules.iter().chain(&program.observers))
}

/// Like [`is_faultless`], but only for the expressions in some rules of the program.
#[expect(clippy::disallowed_fields, reason = "the answer is about this instance")]
pub fn are_faultless<'r>(program: &Program, asked: impl IntoIterator<Item = &'r Rule>) -> bool {
    let suspects: Vec<&Rule> = asked.into_iter().filter(|rule| rule.can_err).collect();
    if suspects.is_empty() {
        return true;
    }

    let rules = || program.rules.iter().chain(&program.observers);
    let contents = program.relations.iter();
    let contents = contents
        .map(|relation| vec![if relation.builtin { Anything } else { Nothing }; relation.arity]);
    let mut columns = Columns { program, contents: contents.collect() };
    for (relation, contents) in program.relations.iter().zip(&mut columns.contents) {
        if let (true, Some(last)) =
            (relation.lattice.as_ref().is_some_and(creates_values), contents.last_mut())
        {
            *last = Anything;
        }
    }
    for given in &program.facts {
        for (column, &value) in given.fact.values.iter().enumerate() {
            let known = &mut columns.contents[given.fact.relation.0 as usize][column];
            *known = known.or(Content::of(value));
        }
    }
    for _ in 0..MAX_ROUNDS {
        let mut changed = false;
        for rule in rules() {
            // In an observer rule, the location comes before the columns.
            let locations = rule.head.terms.len() - program.relation(rule.head.relation).arity;
            for (column, term) in rule.head.terms[locations..].iter().enumerate() {
                let more = columns.of_term(rule, term);
                let known = &mut columns.contents[rule.head.relation.0 as usize][column];
                let joined = known.or(more);
                changed |= *known != joined;
                *known = joined;
            }
        }
        if !changed {
            return suspects.iter().all(|rule| columns.cannot_err(rule));
        }
    }
    false
}

/// Whether a join can have another kind of value than its operands, as in `1 < top, 2 < top`.
fn creates_values(lattice: &Lattice) -> bool {
    match lattice {
        Lattice::Max | Lattice::Min | Lattice::Bool(_) | Lattice::Set => false,
        Lattice::Map(values) => creates_values(values),
        Lattice::Dom(_) | Lattice::Order(_) | Lattice::Record(_) | Lattice::Own(_) => true,
    }
}

struct Columns<'p> {
    program: &'p Program,
    contents: Vec<Vec<Content>>,
}

impl Columns<'_> {
    fn of_term(&self, rule: &Rule, term: &HeadTerm) -> Content {
        match term {
            HeadTerm::Expr(expr) => self.of(rule, expr),
            HeadTerm::Aggregate(aggregate) => match aggregate.function.behavior() {
                Behavior::Count => Integers { natural: true },
                Behavior::Arithmetic => {
                    Integers { natural: self.of_variable(rule, aggregate.variable).is_natural() }
                }
                Behavior::Best(_) => self.of_variable(rule, aggregate.variable),
            },
        }
    }

    /// Returns what an expression can be whenever its evaluation succeeds.
    fn of(&self, rule: &Rule, expr: &Expr) -> Content {
        let all = |parts: &[Expr]| {
            parts.iter().map(|part| self.of(rule, part)).fold(Nothing, Content::or)
        };
        match expr {
            Expr::Constant(value) => Content::of(*value),
            Expr::Variable(variable) => self.of_variable(rule, *variable),
            Expr::Negate(_) | Expr::Binary(BinaryOperator::Subtract, ..) => {
                Integers { natural: false }
            }
            Expr::Binary(_, left, right) => Integers {
                natural: self.of(rule, left).is_natural() && self.of(rule, right).is_natural(),
            },
            Expr::Apply(function, parts) => match function {
                Function::Size | Function::Sum | Function::Above(_) => Integers { natural: true },
                Function::Join(lattice) if creates_values(lattice) => Anything,
                Function::Min | Function::Max | Function::Join(_) | Function::Merge => all(parts),
                Function::Set => all(parts).collected(),
                Function::Map => {
                    let values = parts.iter().skip(1).step_by(2).map(|value| self.of(rule, value));
                    values.fold(Nothing, Content::or).collected()
                }
                Function::Tuple
                | Function::Entries
                | Function::Versions(_)
                | Function::Values
                | Function::Own(_) => Anything,
            },
        }
    }

    fn of_variable(&self, rule: &Rule, variable: VariableId) -> Content {
        for atom in &rule.positive {
            let contents = &self.contents[atom.relation.0 as usize];
            let mut columns = atom.terms[atom.terms.len() - contents.len()..].iter().zip(contents);
            if let Some((_, content)) = columns.find(|(term, _)| **term == Term::Variable(variable))
            {
                return *content;
            }
        }
        // The recursion ends, because an equation can use only variables that are bound before it.
        for condition in &rule.conditions {
            match condition {
                Condition::Bind { variable: own, value, .. } if *own == variable => {
                    return self.of(rule, value);
                }
                Condition::Member { pattern: Pattern::Bind(own), value, each: true, .. }
                    if *own == variable =>
                {
                    // The keys of a map can be anything.
                    let is_set = self.lattice(rule, value) == Some(&Lattice::Set);
                    return if is_set { self.of(rule, value).inside() } else { Anything };
                }
                Condition::Member {
                    pattern: Pattern::Tuple(parts),
                    value: Expr::Apply(Function::Entries, map),
                    ..
                } if matches!(parts.last(), Some(Pattern::Bind(own)) if *own == variable) => {
                    return self.of(rule, &map[0]).inside();
                }
                _ => {}
            }
        }
        Anything
    }

    /// Returns the declared type of a variable that an atom binds in a column that merges.
    fn lattice(&self, rule: &Rule, expr: &Expr) -> Option<&Lattice> {
        let Expr::Variable(variable) = expr else { return None };
        let atoms = rule
            .positive
            .iter()
            .filter(|atom| atom.terms.last() == Some(&Term::Variable(*variable)));
        atoms.into_iter().find_map(|atom| self.program.relation(atom.relation).lattice.as_ref())
    }

    /// Whether the value of an expression certainly belongs to a lattice.
    fn fits(&self, rule: &Rule, expr: &Expr, lattice: &Lattice) -> bool {
        match (expr, lattice) {
            (_, Lattice::Max | Lattice::Min) => true,
            // The declared join may not be defined for all values.
            _ if !lattice.is_proved() => false,
            (Expr::Apply(Function::Tuple, parts), Lattice::Record(fields)) => {
                parts.len() == fields.len()
                    && parts.iter().zip(fields).all(|(part, field)| self.fits(rule, part, field))
            }
            (Expr::Constant(value), _) => lattice.admit(*value).is_ok(),
            (Expr::Apply(Function::Set, _), Lattice::Set) => true,
            (Expr::Apply(Function::Map, entry), Lattice::Map(values)) => {
                entry.len() == 2 && self.fits(rule, &entry[1], values)
            }
            (Expr::Apply(Function::Map, entry), Lattice::Dom(types)) => {
                entry.len() == 2
                    && self.fits(rule, &entry[0], &types.0)
                    && self.fits(rule, &entry[1], &types.1)
            }
            (Expr::Apply(Function::Join(own), parts), _) => {
                own == lattice && parts.iter().all(|part| self.fits(rule, part, lattice))
            }
            _ => self.lattice(rule, expr) == Some(lattice),
        }
    }

    fn cannot_err(&self, rule: &Rule) -> bool {
        let conditions = rule.conditions.iter().all(|condition| match condition {
            Condition::Compare { left, right, checked, .. } => {
                self.is_safe(rule, left)
                    && self.is_safe(rule, right)
                    && (!checked
                        || (self.of(rule, left).is_integer() && self.of(rule, right).is_integer()))
            }
            Condition::Bind { value, .. } => self.is_safe(rule, value),
            Condition::Member { pattern, value, each, .. } => {
                let is_collection = match value {
                    Expr::Apply(Function::Entries | Function::Values, _) => true,
                    _ => matches!(self.lattice(rule, value), Some(Lattice::Set | Lattice::Map(_))),
                };
                self.is_safe(rule, value)
                    && (!each || is_collection)
                    && pattern.exprs().into_iter().all(|expr| self.is_safe(rule, expr))
            }
        });
        let negated = rule.negative.iter().flat_map(|atom| &atom.terms).all(|term| match term {
            NegatedTerm::Expr(expr) => self.is_safe(rule, expr),
            NegatedTerm::Existential(_) => true,
        });
        let head = rule.head.terms.iter().all(|term| match term {
            HeadTerm::Expr(expr) => self.is_safe(rule, expr),
            HeadTerm::Aggregate(aggregate) => {
                aggregate.function.behavior() != Behavior::Arithmetic
                    || self.of_variable(rule, aggregate.variable).is_integer()
            }
        });
        let merges =
            match (&self.program.relation(rule.head.relation).lattice, rule.head.terms.last()) {
                (Some(lattice), Some(HeadTerm::Expr(expr))) => self.fits(rule, expr, lattice),
                (Some(lattice), _) => matches!(lattice, Lattice::Max | Lattice::Min),
                (None, _) => true,
            };
        let destination = match &rule.head.destination {
            Destination::At(expr) => self.is_safe(rule, expr),
            Destination::Here | Destination::Everywhere => true,
        };
        conditions && negated && head && merges && destination
    }

    /// Whether the evaluation of the expression cannot fail.
    fn is_safe(&self, rule: &Rule, expr: &Expr) -> bool {
        let is_collection = |expr: &Expr| {
            matches!(
                self.lattice(rule, expr),
                Some(Lattice::Set | Lattice::Map(_) | Lattice::Dom(_))
            )
        };
        expr.parts().all(|part| match part {
            Expr::Constant(_) | Expr::Variable(_) => true,
            Expr::Negate(inner) => self.of(rule, inner).is_integer(),
            Expr::Binary(operator, left, right) => {
                let divides =
                    matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder);
                let by_number =
                    matches!(&**right, Expr::Constant(Value::Int(number)) if *number != 0);
                (!divides || by_number)
                    && self.of(rule, left).is_integer()
                    && self.of(rule, right).is_integer()
            }
            Expr::Apply(function, parts) => match function {
                Function::Tuple | Function::Set | Function::Min | Function::Max => true,
                Function::Map => parts.len() <= 2,
                Function::Merge | Function::Own(_) => false,
                Function::Versions(_) | Function::Values => {
                    matches!(self.lattice(rule, &parts[0]), Some(Lattice::Dom(_)))
                }
                Function::Size => is_collection(&parts[0]),
                Function::Sum => {
                    is_collection(&parts[0])
                        && matches!(
                            self.of(rule, &parts[0]),
                            Nothing | Collections { natural: true }
                        )
                }
                Function::Entries => matches!(self.lattice(rule, &parts[0]), Some(Lattice::Map(_))),
                Function::Above(lattice) | Function::Join(lattice) => {
                    parts.iter().all(|part| self.fits(rule, part, lattice))
                }
            },
        })
    }
}
