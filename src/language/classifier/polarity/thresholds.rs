//! Finds columns of aggregates that only grow or only shrink, and literals that only compare such a
//! column with a threshold.
//!
//! Suppose that `a` and `b` each send a vote to `a`, which keeps and counts them. The fact
//! `votes(1)` holds for a while, or never if both arrive together. But
//! `quorum() :- votes(N), N >= 2` becomes true in every fair run and stays so. Bloom^L calls this a
//! monotone function into `lbool`.
//!
//! In general, let r be a relation without facts whose rules are all deductive and aggregate into
//! the same single column, its *value column*. Its other columns Ḡ identify a *group*.
//!
//! If the bodies of these rules are *up* (once true, they stay true), a group that has a row keeps
//! one. Its count and its maximum never decrease, and its minimum never increases. So these
//! literals are up, for every k:
//!
//! - `r(Ḡ, _)`,
//! - `∃N: r(Ḡ, N), N >= k` for counts and maximum values,
//! - `∃N: r(Ḡ, N), N <= k` for minimum values.
//!
//! If the bodies are *down* (once false, they stay false), all of this is reversed. The row
//! disappears with the last tuple of its group, and each of these literals is down.
//!
//! The same is true across fair runs. Let the body be up. A tuple that a group has at some step of
//! one run is in the group from some step on in any other run. So its count eventually is at least
//! as high there. Let the body be down. A tuple that is missing at some step of one run is
//! eventually missing in the other. So its count eventually is at most as high there.
//!
//! If r has several rules, a group can have a row from each, and a literal holds as soon as one row
//! satisfies it. For sums, only the existence of a row matters, because terms may be negative.

use dedalus::program::rule::{AggregateBehavior, Comparator};
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Program, RelationId, Rule, RuleKind, Term,
    VariableId,
};
use std::cmp::Ordering;

/// The direction in which a column changes if the bodies of its rules are up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    /// The values grow: counts and maximum values.
    Grows,
    /// The values shrink: minimum values.
    Shrinks,
    /// The direction is unknown: sums, or different kinds of aggregates.
    Unknown,
}

/// The column of a relation that contains the values of its aggregates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ValueColumn {
    /// The index of the column.
    pub column: usize,
    /// The direction in which its values change.
    pub direction: Direction,
}

/// The part of a relation that a literal reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueUse {
    /// Complete rows.
    Rows,
    /// Only whether the group has a row.
    Group,
    /// Only whether the group has a row on the side of a threshold toward which the values move.
    Threshold,
    /// Whether the group has a row on the other side of a threshold, or with a certain value. This
    /// is treated like [`ValueUse::Rows`].
    OtherComparison,
}

/// Returns the value column of each relation that has one. Indexed by [`RelationId`].
pub(super) fn value_columns(program: &Program) -> Vec<Option<ValueColumn>> {
    let mut columns: Vec<Option<ValueColumn>> = vec![None; program.relations.len()];
    let mut is_excluded: Vec<bool> =
        program.relations.iter().map(|relation| relation.lattice.is_some()).collect();
    for (relation, _) in program.given_in_any_instance() {
        is_excluded[relation] = true;
    }

    for rule in &program.rules {
        let head = rule.head.relation;
        if is_excluded[head] {
            continue;
        }
        match (value_column(rule), columns[head]) {
            (Some(new), None) => columns[head] = Some(new),
            (Some(new), Some(old)) if new == old => {}
            (Some(new), Some(old)) if new.column == old.column => {
                columns[head] = Some(ValueColumn { direction: Direction::Unknown, ..new });
            }
            _ => {
                columns[head] = None;
                is_excluded[head] = true;
            }
        }
    }
    columns
}

/// Returns the column of the aggregate, if the rule is deductive and has exactly one.
fn value_column(rule: &Rule) -> Option<ValueColumn> {
    if rule.kind != RuleKind::Deductive {
        return None;
    }

    let mut aggregates = Vec::new();
    for (column, term) in rule.head.terms.iter().enumerate() {
        let HeadTerm::Aggregate(aggregate) = term else { continue };
        let direction = match aggregate.function.behavior() {
            AggregateBehavior::Count | AggregateBehavior::Best(Ordering::Greater) => {
                Direction::Grows
            }
            AggregateBehavior::Best(_) => Direction::Shrinks,
            AggregateBehavior::Arithmetic => Direction::Unknown,
        };
        aggregates.push(ValueColumn { column, direction });
    }
    if let [only] = aggregates[..] { Some(only) } else { None }
}

/// Returns how a positive atom reads its relation. `index` is the position of the atom in
/// [`Rule::positive`].
pub(super) fn use_of_atom(columns: &[Option<ValueColumn>], rule: &Rule, index: usize) -> ValueUse {
    let atom = &rule.positive[index];
    let Some(value) = columns[atom.relation] else { return ValueUse::Rows };
    match atom.terms[value.column] {
        Term::Anonymous => ValueUse::Group,
        Term::Constant(_) => ValueUse::Rows,
        Term::Variable(variable) => use_of_variable(columns, rule, value.direction, variable),
    }
}

/// Returns whether a negated atom only reads whether its group has a row.
pub(super) fn use_of_negated(
    columns: &[Option<ValueColumn>],
    relation: RelationId,
    terms: &[NegatedTerm],
) -> ValueUse {
    let Some(value) = columns[relation] else { return ValueUse::Rows };
    let NegatedTerm::Existential(variable) = terms[value.column] else { return ValueUse::Rows };
    let uses = terms
        .iter()
        .filter(|term| matches!(term, NegatedTerm::Existential(other) if *other == variable))
        .count();
    // A repeated variable, as in `notin r(X, X)`, compares the value with another column.
    if uses == 1 { ValueUse::Group } else { ValueUse::Rows }
}

/// Returns how a rule uses a variable that it binds in a value column.
fn use_of_variable(
    columns: &[Option<ValueColumn>],
    rule: &Rule,
    direction: Direction,
    variable: VariableId,
) -> ValueUse {
    if is_used_outside_conditions(rule, variable) {
        return ValueUse::Rows;
    }

    // A threshold must not move, so it may not come from a value column itself.
    let moving = value_variables(columns, rule);
    let is_threshold = |expr: &Expr| expr.variables().all(|used| !moving.contains(&used));
    let is_variable = |expr: &Expr| expr.variable() == Some(variable);

    let mut usage = ValueUse::Group;
    for condition in
        rule.conditions.iter().filter(|condition| condition_mentions(condition, variable))
    {
        let Condition::Compare { left, right, comparator, .. } = condition else {
            return ValueUse::Rows;
        };
        let comparator = if is_variable(left) && is_threshold(right) {
            *comparator
        } else if is_variable(right) && is_threshold(left) {
            comparator.mirrored()
        } else {
            return ValueUse::Rows;
        };

        let stays_true = match direction {
            Direction::Grows => matches!(comparator, Comparator::Ge | Comparator::Gt),
            Direction::Shrinks => matches!(comparator, Comparator::Le | Comparator::Lt),
            Direction::Unknown => false,
        };
        if !stays_true {
            return ValueUse::OtherComparison;
        }
        usage = ValueUse::Threshold;
    }
    usage
}

/// Whether a variable of a positive atom occurs in any further atom, column or location.
fn is_used_outside_conditions(rule: &Rule, variable: VariableId) -> bool {
    let terms = rule.positive_terms().chain(&rule.location);
    let is_joined = terms.filter(|&&term| term == Term::Variable(variable)).count() > 1;

    let is_negated = rule.negated_exprs().any(|expr| expr.mentions(variable));

    let is_destination =
        matches!(&rule.head.destination, Destination::At(expr) if expr.mentions(variable));
    let is_in_head = rule.head.variables().any(|used| used == variable);

    is_joined || is_negated || is_destination || is_in_head
}

/// Returns the variables that are bound in value columns.
fn value_variables(columns: &[Option<ValueColumn>], rule: &Rule) -> Vec<VariableId> {
    let mut variables = Vec::new();
    for atom in &rule.positive {
        if let Some(value) = columns[atom.relation]
            && let Term::Variable(variable) = atom.terms[value.column]
        {
            variables.push(variable);
        }
    }
    variables
}

/// Whether a condition reads a variable or assigns to it. A pattern that only binds it does not
/// count.
pub(super) fn condition_mentions(condition: &Condition, variable: VariableId) -> bool {
    let is_in = |expr: &Expr| expr.mentions(variable);
    match condition {
        Condition::Compare { left, right, .. } => is_in(left) || is_in(right),
        Condition::Bind { variable: assigned, value, .. } => *assigned == variable || is_in(value),
        Condition::Member { pattern, value, .. } => {
            is_in(value) || pattern.exprs().into_iter().any(is_in)
        }
    }
}
