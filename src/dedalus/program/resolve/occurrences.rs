//! Finds the named variables of a rule. A variable that occurs only in one negated atom is
//! existential there.

use super::location::BodyLocation;
use super::relations::{Draft, Literal, Located, LocationTerm};
use crate::program::VariableId;
use crate::source::Span;
use crate::syntax::ast::{Argument, Expr, ExprKind, TermKind};
use rustc_hash::{FxBuildHasher, FxHashMap};

pub struct Occurrences<'a> {
    of: FxHashMap<&'a str, Occurrence>,
}

#[derive(Default)]
pub struct Occurrence {
    /// Its number in the checked rule, once it is assigned.
    pub number: Option<VariableId>,
    /// The position of the first negated atom that has it as an argument.
    pub negated: Option<Span>,
    /// The index of the negated atom, if the variable occurs only there.
    confined: Option<usize>,
}

impl<'a> Occurrences<'a> {
    /// Reads a rule. `located` says whether atoms have their location as first term.
    pub fn read(draft: &Draft<'a>, place: &BodyLocation<'a>, located: bool) -> Self {
        // Few rules have more than 7 variables, so one allocation is enough.
        let mut found = Occurrences { of: FxHashMap::with_capacity_and_hasher(7, FxBuildHasher) };
        if let (false, LocationTerm::Variable(name)) = (located, place.own) {
            found.note(name, None);
        }
        found.atom(&draft.head, None, true);
        for (i, literal) in draft.body.iter().enumerate() {
            match literal {
                Literal::Positive(atom) => found.atom(atom, None, located),
                Literal::Negative(atom) => {
                    found.atom(atom, Some(i), located);
                    for name in atom.columns.iter().filter_map(plain) {
                        found.of.entry(name).or_default().negated.get_or_insert(atom.span);
                    }
                }
                Literal::Comparison(left, _, right, _) | Literal::Member(left, right, _) => {
                    found.expr(left);
                    found.expr(right);
                }
            }
        }
        found
    }

    pub fn get(&self, name: &str) -> Option<&Occurrence> {
        self.of.get(name)
    }

    /// Returns the entry of a variable, and creates it if necessary.
    pub fn of(&mut self, name: &'a str) -> &mut Occurrence {
        self.of.entry(name).or_default()
    }

    /// Whether the variable occurs only in this negated atom, and in no expression.
    pub fn existential(&self, name: &str, literal: usize) -> bool {
        self.get(name).is_some_and(|occurrence| occurrence.confined == Some(literal))
    }

    fn note(&mut self, name: &'a str, negated: Option<usize>) {
        let occurrence = self.of.entry(name).or_insert(Occurrence {
            number: None,
            negated: None,
            confined: negated,
        });
        if occurrence.confined != negated {
            occurrence.confined = None;
        }
    }

    fn atom(&mut self, atom: &Located<'a>, negated: Option<usize>, located: bool) {
        if let (true, LocationTerm::Variable(name)) = (located, atom.place) {
            self.note(name, negated);
        }
        if let (true, LocationTerm::Computed(argument)) = (located, atom.place) {
            self.argument(argument, negated);
        }
        for argument in atom.columns {
            self.argument(argument, negated);
        }
    }

    fn argument(&mut self, argument: &'a Argument, negated: Option<usize>) {
        match argument {
            Argument::Expr(expr) => match &expr.kind {
                ExprKind::Term(TermKind::Variable(name)) => self.note(name, negated),
                _ => self.expr(expr),
            },
            Argument::Aggregate(aggregate) => {
                self.note(&aggregate.variable.text, None);
                for key in &aggregate.keys {
                    self.note(&key.text, None);
                }
            }
        }
    }

    /// Variables inside an expression or a comparison must be bound.
    fn expr(&mut self, expr: &'a Expr) {
        match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => self.note(name, None),
            ExprKind::Term(_) => {}
            ExprKind::Negate(operand) => self.expr(operand),
            ExprKind::Apply(_, parts) => parts.iter().for_each(|part| self.expr(part)),
            ExprKind::Binary(_, left, right) => {
                self.expr(left);
                self.expr(right);
            }
        }
    }
}

/// Returns the variable if the argument is nothing else.
fn plain(argument: &Argument) -> Option<&str> {
    match argument {
        Argument::Expr(Expr { kind: ExprKind::Term(TermKind::Variable(name)), .. }) => Some(name),
        _ => None,
    }
}
