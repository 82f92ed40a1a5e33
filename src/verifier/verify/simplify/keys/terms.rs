//! Finds the key of an atom, and decides whether two atoms of a rule always have the same key.

use dedalus::function::Function;
use dedalus::program::{
    Atom, Comparator, Condition, Expr, Fact, Head, NegatedAtom, Pattern, RelationId, Value,
    VariableId,
};

/// Where the facts of a relation have their key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct KeyPosition {
    /// The column, not counting the location.
    pub column: usize,
    /// The field, if the column has tuples of which only one field is the key.
    pub field: Option<usize>,
}

impl KeyPosition {
    /// Returns the key of a fact without a location, or `None` if it lacks the field.
    pub(super) fn key_of(self, fact: &Fact) -> Option<Value> {
        let value = *fact.values.get(self.column)?;
        match self.field {
            None => Some(value),
            Some(field) => value.fields()?.get(field).copied(),
        }
    }
}

/// An atom or a head.
#[derive(Debug)]
pub(super) struct Occurrence {
    pub relation: RelationId,
    /// The columns without the location. Wildcards and aggregates are `None`.
    pub columns: Vec<Option<Expr>>,
}

/// In all three constructors, `skipped` is 1 if the first term is the location, and otherwise 0.
impl Occurrence {
    pub(super) fn of_atom(atom: &Atom, skipped: usize) -> Self {
        let columns = atom.terms.iter().skip(skipped).map(|term| term.to_expr());
        Occurrence { relation: atom.relation, columns: columns.collect() }
    }

    pub(super) fn of_negated_atom(atom: &NegatedAtom, skipped: usize) -> Self {
        let columns = atom.terms.iter().skip(skipped).map(|term| term.expr().cloned());
        Occurrence { relation: atom.relation, columns: columns.collect() }
    }

    pub(super) fn of_head(head: &Head, skipped: usize) -> Self {
        let columns = head.terms.iter().skip(skipped).map(|term| term.expr().cloned());
        Occurrence { relation: head.relation, columns: columns.collect() }
    }

    /// Returns the expression that the rule writes at a position, if it writes one.
    pub(super) fn expr_at(&self, position: KeyPosition) -> Option<Expr> {
        match (self.columns.get(position.column)?.as_ref()?, position.field) {
            (expr, None) => Some(expr.clone()),
            (Expr::Apply(Function::Tuple, fields), Some(field)) => fields.get(field).cloned(),
            (Expr::Constant(tuple), Some(field)) => {
                tuple.fields()?.get(field).copied().map(Expr::Constant)
            }
            (_, Some(_)) => None,
        }
    }

    /// Returns the value at a position, or `None` if it is computed or could be anything.
    pub(super) fn term_at(&self, position: KeyPosition) -> Option<KeyTerm> {
        match (self.columns.get(position.column)?, position.field) {
            (Some(Expr::Variable(tuple)), Some(field)) => Some(KeyTerm::Field(*tuple, field)),
            _ => KeyTerm::of_expr(&self.expr_at(position)?),
        }
    }
}

/// A value that a binding of a rule determines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyTerm {
    Constant(Value),
    Variable(VariableId),
    /// A field of the tuple in a variable.
    Field(VariableId, usize),
}

impl KeyTerm {
    fn of_expr(expr: &Expr) -> Option<Self> {
        match expr {
            Expr::Constant(value) => Some(KeyTerm::Constant(*value)),
            Expr::Variable(variable) => Some(KeyTerm::Variable(*variable)),
            _ => None,
        }
    }

    fn of_pattern(pattern: &Pattern) -> Option<Self> {
        match pattern {
            Pattern::Bind(variable) => Some(KeyTerm::Variable(*variable)),
            Pattern::Equal(expr) => KeyTerm::of_expr(expr),
            Pattern::Any | Pattern::Tuple(_) => None,
        }
    }
}

/// The classes of terms that are equal in every binding that satisfies some conditions.
#[derive(Debug, Default)]
pub(super) struct Equalities {
    classes: Vec<Vec<KeyTerm>>,
}

impl Equalities {
    pub(super) fn new(conditions: &[Condition]) -> Self {
        let mut equalities = Equalities::default();
        for condition in conditions {
            match condition {
                Condition::Bind { variable, value, .. } => {
                    equalities.add_equation(&Expr::Variable(*variable), value);
                }
                Condition::Compare { comparator: Comparator::Eq, left, right, .. } => {
                    equalities.add_equation(left, right);
                    equalities.add_equation(right, left);
                }
                Condition::Member {
                    pattern: Pattern::Tuple(fields),
                    value: Expr::Variable(tuple),
                    each: false,
                    ..
                } => equalities.add_fields(*tuple, fields.iter().map(KeyTerm::of_pattern)),
                Condition::Compare { .. } | Condition::Member { .. } => {}
            }
        }
        equalities
    }

    fn add_equation(&mut self, left: &Expr, right: &Expr) {
        let Expr::Variable(variable) = *left else { return };
        if let Expr::Apply(Function::Tuple, fields) = right {
            self.add_fields(variable, fields.iter().map(KeyTerm::of_expr));
        } else if let Some(right) = KeyTerm::of_expr(right) {
            self.unite(KeyTerm::Variable(variable), right);
        }
    }

    fn add_fields(&mut self, tuple: VariableId, fields: impl Iterator<Item = Option<KeyTerm>>) {
        for (index, field) in fields.enumerate() {
            if let Some(field) = field {
                self.unite(KeyTerm::Field(tuple, index), field);
            }
        }
    }

    fn unite(&mut self, left: KeyTerm, right: KeyTerm) {
        let has_either = |class: &mut Vec<KeyTerm>| class.contains(&left) || class.contains(&right);
        let mut united = vec![left, right];
        united.extend(self.classes.extract_if(.., has_either).flatten());
        self.classes.push(united);
    }

    /// Returns whether two terms are known, and equal.
    pub(super) fn are_equal(&self, left: Option<KeyTerm>, right: Option<KeyTerm>) -> bool {
        let (Some(left), Some(right)) = (left, right) else { return false };
        left == right
            || self.classes.iter().any(|class| class.contains(&left) && class.contains(&right))
    }
}

/// Returns whether a condition can neither fail nor compute anything, apart from taking a tuple
/// apart or building one.
pub(super) fn is_plain_equation(condition: &Condition) -> bool {
    let is_plain = |expr: &Expr| match expr {
        Expr::Apply(Function::Tuple, fields) => !fields.iter().any(Expr::computes),
        _ => !expr.computes(),
    };
    match condition {
        Condition::Bind { value, .. } => is_plain(value),
        Condition::Compare { comparator, left, right, .. } => {
            *comparator == Comparator::Eq && is_plain(left) && is_plain(right)
        }
        Condition::Member { pattern, value, each, .. } => {
            !each && is_plain(value) && pattern.exprs().into_iter().all(is_plain)
        }
    }
}
