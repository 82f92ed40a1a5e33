//! Finds columns of aggregates that only grow or only shrink, and literals that only compare such a
//! column with a threshold.
//!
//! Let r be a relation without facts whose rules are all deductive and aggregate into the same
//! single column.
//!
//! If the bodies of these rules are up, a group that has a row keeps one. Its count and its maximum
//! never decrease, and its minimum never increases. So these literals are up, for every k:
//!
//! - `r(Ḡ, _)`,
//! - `∃N: r(Ḡ, N), N >= k` for counts and maximum values,
//! - `∃N: r(Ḡ, N), N <= k` for minimum values.
//!
//! If the bodies are down, all of this is reversed. The row disappears with the last tuple of its
//! group, and each of these literals is down.
//!
//! The same is true across fair runs. Let the body be up. A tuple that a group has at some step of
//! one run is in the group from some step on in any other run. So its count eventually is at least
//! as high there. Let the body be down. A tuple that is missing at some step of one run is
//! eventually missing in the other. So its count eventually is at most as high there.
//!
//! Several rules create several rows, and one of them is sufficient. For sums, only the existence
//! of a row matters, because terms may be negative.

use dedalus::program::rule::{Behavior, Comparator};
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Program, RelationId, Rule, RuleKind, Term,
    VariableId,
};
use std::cmp::Ordering;

/// The direction in which a column changes if the bodies of its rules are up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The values grow: counts and maximum values.
    Grows,
    /// The values shrink: minimum values.
    Shrinks,
    /// The direction is unknown: sums, or different kinds of aggregates.
    Unknown,
}

/// The column of a relation that contains the values of its aggregates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValueColumn {
    /// The index of the column.
    pub column: usize,
    /// The direction in which its values change.
    pub direction: Direction,
}

/// The part of a relation that a literal reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// Complete rows.
    Rows,
    /// Only whether the group has a row.
    Group,
    /// Only whether the group has a row on the side of a threshold toward which the values move.
    Threshold,
    /// Whether the group has a row on the other side of a threshold, or with a certain value. This
    /// is treated like [`Use::Rows`].
    Place,
}

/// Returns the value column of each relation that has one. Indexed by [`RelationId`].
pub fn value_columns(program: &Program) -> Vec<Option<ValueColumn>> {
    let mut columns: Vec<Option<ValueColumn>> = vec![None; program.relations.len()];
    let mut refused = vec![false; program.relations.len()];
    refused
        .iter_mut()
        .zip(&program.relations)
        .for_each(|(refused, relation)| *refused = relation.lattice.is_some());
    for (relation, _) in program.given_in_any_instance() {
        refused[relation.0 as usize] = true;
    }
    for rule in &program.rules {
        let head = rule.head.relation.0 as usize;
        match (value_column(rule), columns[head]) {
            (Some(new), None) => columns[head] = Some(new),
            (Some(new), Some(old)) if new.column == old.column => {
                if new.direction != old.direction {
                    columns[head] = Some(ValueColumn { direction: Direction::Unknown, ..new });
                }
            }
            _ => refused[head] = true,
        }
    }
    columns.into_iter().zip(refused).map(|(column, refused)| column.filter(|_| !refused)).collect()
}

fn value_column(rule: &Rule) -> Option<ValueColumn> {
    let mut found = None;
    for (column, term) in rule.head.terms.iter().enumerate() {
        let HeadTerm::Aggregate(aggregate) = term else { continue };
        let direction = match aggregate.function.behavior() {
            Behavior::Count | Behavior::Best(Ordering::Greater) => Direction::Grows,
            Behavior::Best(_) => Direction::Shrinks,
            Behavior::Arithmetic => Direction::Unknown,
        };
        if found.replace(ValueColumn { column, direction }).is_some() {
            return None;
        }
    }
    found.filter(|_| rule.kind == RuleKind::Deductive)
}

/// Returns how a positive atom reads its relation. `index` is the position of the atom in
/// [`Rule::positive`].
pub fn use_of_atom(columns: &[Option<ValueColumn>], rule: &Rule, index: usize) -> Use {
    let atom = &rule.positive[index];
    let Some(value) = columns[atom.relation.0 as usize] else { return Use::Rows };
    match atom.terms[value.column] {
        Term::Anonymous => Use::Group,
        Term::Constant(_) => Use::Rows,
        Term::Variable(variable) => use_of_variable(columns, rule, index, value, variable),
    }
}

/// Returns whether a negated atom only reads whether its group has a row.
pub fn use_of_negated(
    columns: &[Option<ValueColumn>],
    relation: RelationId,
    terms: &[NegatedTerm],
) -> Use {
    let Some(value) = columns[relation.0 as usize] else { return Use::Rows };
    let NegatedTerm::Existential(own) = terms[value.column] else { return Use::Rows };
    let uses = terms
        .iter()
        .filter(|term| matches!(term, NegatedTerm::Existential(other) if *other == own))
        .count();
    if uses == 1 { Use::Group } else { Use::Rows }
}

fn use_of_variable(
    columns: &[Option<ValueColumn>],
    rule: &Rule,
    index: usize,
    value: ValueColumn,
    variable: VariableId,
) -> Use {
    let mentions = |expr: &Expr| expr.variables().any(|other| other == variable);
    let in_atoms = rule
        .positive
        .iter()
        .enumerate()
        .flat_map(|(i, atom)| atom.terms.iter().enumerate().map(move |(c, t)| (i, c, t)));
    let elsewhere = in_atoms
        .filter(|&(i, c, term)| {
            (i, c) != (index, value.column) && *term == Term::Variable(variable)
        })
        .count()
        > 0
        || rule.location == Some(Term::Variable(variable))
        || rule
            .negative
            .iter()
            .flat_map(|atom| &atom.terms)
            .any(|term| matches!(term, NegatedTerm::Expr(e) if mentions(e)))
        || matches!(&rule.head.destination, Destination::At(expr) if mentions(expr))
        || rule.head.terms.iter().any(|term| match term {
            HeadTerm::Expr(expr) => mentions(expr),
            HeadTerm::Aggregate(aggregate) => {
                aggregate.variable == variable || aggregate.keys.contains(&variable)
            }
        });
    if elsewhere {
        return Use::Rows;
    }
    // The value must be compared with something that other literals determine, and that is not a
    // value column itself.
    let fixed = |expr: &Expr| {
        let values: Vec<VariableId> = value_variables(columns, rule);
        expr.variables().all(|other| !values.contains(&other))
    };
    let mut read = Use::Group;
    for condition in &rule.conditions {
        let (left, right, comparator) = match condition {
            Condition::Bind { variable: bound, value, .. } => {
                if *bound == variable || mentions(value) {
                    return Use::Rows;
                }
                continue;
            }
            Condition::Member { pattern, value, .. } => {
                if mentions(value) || pattern.exprs().into_iter().any(mentions) {
                    return Use::Rows;
                }
                continue;
            }
            Condition::Compare { left, right, comparator, .. } => (left, right, *comparator),
        };
        let up = match (left, right) {
            (Expr::Variable(own), limit)
                if *own == variable && !mentions(limit) && fixed(limit) =>
            {
                comparator
            }
            (limit, Expr::Variable(own))
                if *own == variable && !mentions(limit) && fixed(limit) =>
            {
                match comparator {
                    Comparator::Lt => Comparator::Gt,
                    Comparator::Le => Comparator::Ge,
                    Comparator::Gt => Comparator::Lt,
                    Comparator::Ge => Comparator::Le,
                    same @ (Comparator::Eq | Comparator::Ne) => same,
                }
            }
            (left, right) if mentions(left) || mentions(right) => return Use::Rows,
            _ => continue,
        };
        let right_side = match value.direction {
            Direction::Grows => matches!(up, Comparator::Ge | Comparator::Gt),
            Direction::Shrinks => matches!(up, Comparator::Le | Comparator::Lt),
            Direction::Unknown => false,
        };
        if !right_side {
            return Use::Place;
        }
        read = Use::Threshold;
    }
    read
}

/// Returns the variables that are bound in value columns.
fn value_variables(columns: &[Option<ValueColumn>], rule: &Rule) -> Vec<VariableId> {
    let of = |atom: &dedalus::program::Atom| {
        let value = columns[atom.relation.0 as usize]?;
        match atom.terms[value.column] {
            Term::Variable(variable) => Some(variable),
            _ => None,
        }
    };
    rule.positive.iter().filter_map(of).collect()
}
