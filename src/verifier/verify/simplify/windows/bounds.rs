//! Bounds the keys in a rule by a counter.
//!
//! In `ready(T) :- step(T), batch(_, T);`, the position `T` equals the counter `step`. So does the
//! column of each fact of `ready`, which therefore bounds `U` in `ready(T), batch(_, U), U > T`.
//!
//! A bound is an *offset* d. For a closing window, it says that in each match of the positive atoms
//! and the conditions, the counter has a row for the group, and the position is at least that row
//! plus d. For an opening window, it is at most that. Integers come first in the order of values,
//! so this also holds for a position that is compared with values of other kinds.

use super::rule_index::RuleIndex;
use dedalus::plant_bug;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{
    Atom, Comparator, Condition, Expr, RelationId, Rule, RuleKind, Term, Value, VariableId,
};
use explorer::reduction::ReductionBug;
use std::collections::BTreeMap;
use stepper::system::local::windows::{KeyColumns, WindowEdge};

/// A variable plus a constant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Shifted {
    pub variable: VariableId,
    pub shift: i64,
}

impl Shifted {
    fn of(expr: &Expr) -> Option<Shifted> {
        use BinaryOperator::{Add, Subtract};
        let Expr::Binary(operator, left, right) = expr else {
            return Some(Shifted { variable: expr.variable()?, shift: 0 });
        };
        let (variable, shift) = match (operator, &**left, &**right) {
            (Add, &Expr::Variable(variable), &Expr::Constant(Value::Int(shift)))
            | (Add, &Expr::Constant(Value::Int(shift)), &Expr::Variable(variable)) => {
                (variable, shift)
            }
            (Subtract, &Expr::Variable(variable), &Expr::Constant(Value::Int(shift))) => {
                (variable, shift.checked_neg()?)
            }
            _ => return None,
        };
        Some(Shifted { variable, shift })
    }
}

/// The key of an atom or a head.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Key {
    /// Variables and constants.
    pub group: Vec<Term>,
    pub position: Shifted,
}

/// The arguments of an atom or a head, with `None` for `_` and for aggregates.
pub(super) type Arguments = Vec<Option<Expr>>;

pub(super) fn head_arguments(rule: &Rule) -> Arguments {
    rule.head.terms.iter().map(|term| term.expr().cloned()).collect()
}

pub(super) fn atom_arguments(atom: &Atom) -> Arguments {
    atom.terms.iter().map(|term| term.to_expr()).collect()
}

impl Key {
    /// Returns the key in some columns, unless it has `_` or a complex expression.
    pub(super) fn read(columns: &KeyColumns, arguments: &Arguments) -> Option<Key> {
        let term = |&column: &usize| {
            let term = arguments[column].as_ref()?.to_term();
            if term == Term::Anonymous { None } else { Some(term) }
        };
        Some(Key {
            group: columns.group.iter().map(term).collect::<Option<_>>()?,
            position: Shifted::of(arguments[columns.position].as_ref()?)?,
        })
    }

    /// Returns the first columns in which some arguments of a relation have this key.
    pub(super) fn find(&self, relation: RelationId, arguments: &Arguments) -> Option<KeyColumns> {
        let column_of = |term: &Term| arguments.iter().position(|it| *it == term.to_expr());
        let is_position =
            |it: &Option<Expr>| it.as_ref().and_then(Shifted::of) == Some(self.position);
        Some(KeyColumns {
            relation,
            group: self.group.iter().map(column_of).collect::<Option<_>>()?,
            position: arguments.iter().position(is_position)?,
        })
    }
}

/// A condition of the form `V ⋈ W + difference`, for a given variable V.
#[derive(Clone, Copy)]
pub(super) struct Comparison {
    comparator: Comparator,
    pub other: VariableId,
    pub difference: i64,
}

impl Comparison {
    /// Reads a condition as a comparison of `variable` with another one.
    pub(super) fn of(condition: &Condition, variable: VariableId) -> Option<Comparison> {
        let (comparator, left, right) = match condition {
            Condition::Compare { comparator, left, right, .. } => {
                (*comparator, Shifted::of(left)?, Shifted::of(right)?)
            }
            Condition::Bind { variable, value, .. } => {
                (Comparator::Eq, Shifted { variable: *variable, shift: 0 }, Shifted::of(value)?)
            }
            Condition::Member { .. } => return None,
        };
        let (comparator, own, other) = if left.variable == variable {
            (comparator, left, right)
        } else if right.variable == variable {
            (comparator.mirrored(), right, left)
        } else {
            return None;
        };
        let difference = other.shift.checked_sub(own.shift)?;
        Some(Comparison { comparator, other: other.variable, difference })
    }

    /// Returns the bound on V that it gives, relative to W.
    fn offset(self, edge: WindowEdge) -> Option<i64> {
        use Comparator::{Eq, Ge, Gt, Le, Lt};
        match (edge, self.comparator) {
            (WindowEdge::Closing, Eq | Ge) | (WindowEdge::Opening, Eq | Le) => {
                Some(self.difference)
            }
            (WindowEdge::Closing, Gt) => self.difference.checked_add(1),
            (WindowEdge::Opening, Lt) => self.difference.checked_sub(1),
            _ => None,
        }
    }
}

/// The bounds for one edge and one counter.
pub(super) struct Bounds<'r, 'p> {
    rules: &'r RuleIndex<'p>,
    pub edge: WindowEdge,
    pub counter: &'r KeyColumns,
    /// Memoizes [`Self::of_relation`]. A relation has no bound while it is being computed.
    by_relation: BTreeMap<KeyColumns, Option<i64>>,
}

impl<'r, 'p> Bounds<'r, 'p> {
    pub(super) fn new(rules: &'r RuleIndex<'p>, edge: WindowEdge, counter: &'r KeyColumns) -> Self {
        let by_relation = BTreeMap::from([(counter.clone(), Some(0))]);
        Bounds { rules, edge, counter, by_relation }
    }

    /// Returns the one of two offsets that makes the window wider.
    pub(super) fn wider(&self, first: i64, second: i64) -> i64 {
        match self.edge {
            WindowEdge::Opening => first.max(second),
            WindowEdge::Closing => first.min(second),
        }
    }

    /// Returns a bound on a key that the positive atoms of a rule give by themselves.
    pub(super) fn by_atoms(&mut self, rule: &Rule, key: &Key) -> Option<i64> {
        let Shifted { variable, shift } = key.position;
        plant_bug!(self.rules.mutation, ReductionBug::WindowUnshifted, shift = 0);
        self.of_variable(rule, &key.group, variable)?.checked_add(shift)
    }

    /// Returns a bound on a key that takes a condition of the rule.
    pub(super) fn by_conditions(&mut self, rule: &Rule, key: &Key) -> Option<i64> {
        rule.conditions.iter().find_map(|condition| {
            let comparison = Comparison::of(condition, key.position.variable)?;
            let offset = comparison.offset(self.edge);
            plant_bug!(self.rules.mutation, ReductionBug::WindowCompared, offset = Some(0));
            let other = self.of_variable(rule, &key.group, comparison.other)?;
            other.checked_add(offset?)?.checked_add(key.position.shift)
        })
    }

    /// Returns a bound on the key in some columns of the head of a rule.
    pub(super) fn of_head(&mut self, rule: &Rule, columns: &KeyColumns) -> Option<i64> {
        let key = Key::read(columns, &head_arguments(rule))?;
        self.by_atoms(rule, &key).or_else(|| self.by_conditions(rule, &key))
    }

    fn of_variable(&mut self, rule: &Rule, group: &[Term], variable: VariableId) -> Option<i64> {
        let key = Key { group: group.to_vec(), position: Shifted { variable, shift: 0 } };
        rule.positive.iter().find_map(|atom| {
            plant_bug!(self.rules.mutation, ReductionBug::WindowAnyGroup, {
                let term = atom.terms.get(self.counter.position);
                if atom.relation == self.counter.relation && term == Some(&Term::Variable(variable))
                {
                    return Some(0);
                }
            });
            self.of_relation(key.find(atom.relation, &atom_arguments(atom))?)
        })
    }

    /// Returns a bound on all facts that a relation has in a step.
    fn of_relation(&mut self, columns: KeyColumns) -> Option<i64> {
        if let Some(&known) = self.by_relation.get(&columns) {
            return known;
        }
        self.by_relation.insert(columns.clone(), None);
        let bound = self.of_view(&columns);
        self.by_relation.insert(columns, bound);
        bound
    }

    fn of_view(&mut self, columns: &KeyColumns) -> Option<i64> {
        let rules = self.rules;
        let relation = columns.relation;
        if rules.has_facts(relation) || rules.has_merging_key(columns) {
            return None;
        }

        // A node takes an offer from the local state in which its rule has made it.
        let is_offer = rules.program.input_rule(relation).is_some();
        let mut widest = None;
        for rule in rules.writers(relation) {
            let is_in_same_state = rule.kind == RuleKind::Deductive || is_offer;
            plant_bug!(rules.mutation, ReductionBug::WindowStaleGuard, is_in_same_state = true);
            if !is_in_same_state {
                return None;
            }
            let bound = self.of_head(rule, columns)?;
            widest = Some(widest.map_or(bound, |widest| self.wider(widest, bound)));
        }
        widest
    }
}
