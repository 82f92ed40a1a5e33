//! Computes the flags of rule bodies and of derived facts.

use crate::polarity::distributive::reads_distributively;
use crate::polarity::thresholds::{Use, ValueColumn, use_of_atom, use_of_negated};
use crate::polarity::{Flags, Mutation};
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, Rule};
use dedalus::source::Span;

/// A literal that reads a relation.
#[derive(Debug, Clone, Copy)]
pub struct Literal {
    pub relation: RelationId,
    pub negated: bool,
    /// The part of the relation that it reads.
    pub read: Use,
    /// Whether it is a negated literal that holds until the head has held ([`super::late`]).
    pub late: bool,
    /// Whether it reads the final value of a column that merges (`exact`).
    pub exact: bool,
    /// Whether it makes no difference which parts of a merged value hold in the same step
    /// ([`super::distributive`]).
    pub distributive: bool,
    pub span: Span,
}

/// Returns the literals of a rule. Positive ones come first. `late` says which negated ones are
/// late.
pub fn literals(
    program: &Program,
    columns: &[Option<ValueColumn>],
    rule: &Rule,
    late: &[bool],
    mutation: Option<Mutation>,
) -> Vec<Literal> {
    let positive = rule.positive.iter().enumerate().map(|(index, atom)| Literal {
        relation: atom.relation,
        negated: false,
        read: use_of_atom(columns, rule, index),
        late: false,
        exact: atom.exact && !is_planted(mutation, Mutation::Exactness),
        distributive: is_planted(mutation, Mutation::Distribution)
            || reads_distributively(program, rule, index),
        span: atom.span,
    });
    let negative = rule.negative.iter().zip(late).map(|(atom, &late)| Literal {
        relation: atom.relation,
        negated: true,
        read: use_of_negated(columns, atom.relation, &atom.terms),
        late,
        exact: false,
        distributive: true,
        span: atom.span,
    });
    positive.chain(negative).collect()
}

/// Returns the flags of a literal. `rows` and `groups` are the flags of its relation for complete
/// rows and for groups.
pub fn of_literal(
    literal: &Literal,
    rows: Flags,
    groups: Flags,
    mutation: Option<Mutation>,
) -> Flags {
    let read = match literal.read {
        Use::Rows => rows,
        Use::Place if !is_planted(mutation, Mutation::Thresholds) => rows,
        Use::Group | Use::Threshold | Use::Place => rows.or(Flags { occurs: false, ..groups }),
    };
    if literal.exact && !read.is_constant() {
        return Flags { timed: read.timed, ..Flags::default() };
    }
    if !literal.negated || is_planted(mutation, Mutation::Negation) {
        return Flags { occurs: read.occurs && literal.distributive, ..read };
    }
    Flags { up: read.down, down: read.up, timed: read.timed, occurs: false }
}

/// Returns the flags of a body, given those of its literals.
pub fn of_body(literals: impl Iterator<Item = Flags>, mutation: Option<Mutation>) -> Flags {
    let mut all = Flags::ALL;
    let (mut changing, mut occurring) = (0usize, 0usize);
    for flags in literals {
        if !flags.is_constant() {
            changing += 1;
            occurring += usize::from(flags.occurs);
        }
        all = all.and(Flags { occurs: true, ..flags });
    }
    let alone = changing == 1 || is_planted(mutation, Mutation::Meetings);
    all.occurs = all.up || all.timed || (alone && occurring == changing);
    all
}

/// Returns the flags of the facts that a rule derives, given those of its body.
pub fn of_derived(rule: &Rule, body: Flags, mutation: Option<Mutation>) -> Flags {
    if !rule.head.is_aggregated() || is_planted(mutation, Mutation::Aggregates) {
        return body;
    }
    let constant = body.is_constant();
    Flags { up: constant, down: constant, timed: body.timed, occurs: constant || body.timed }
}
