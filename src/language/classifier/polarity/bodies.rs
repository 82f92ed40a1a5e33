//! Computes the flags of rule bodies and of derived facts. The parent module defines the flags:
//! *up* (only grows), *down* (only shrinks), *timed* (depends only on the step number), and
//! *occurs* (holds at some step in every fair run or in none).

use crate::polarity::distributive::reads_distributively;
use crate::polarity::thresholds::{ValueColumn, ValueUse, use_of_atom, use_of_negated};
use crate::polarity::{PolarityBug, PolarityFlags};
use dedalus::plant_bug;
use dedalus::program::{Program, RelationId, Rule};
use dedalus::source::Span;

/// A literal that reads a relation.
#[derive(Debug, Clone, Copy)]
pub(super) struct PolarLiteral {
    pub relation: RelationId,
    pub negated: bool,
    /// The part of the relation that it reads.
    pub read: ValueUse,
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
pub(super) fn literals(
    program: &Program,
    columns: &[Option<ValueColumn>],
    rule: &Rule,
    late: &[bool],
    mutation: Option<PolarityBug>,
) -> Vec<PolarLiteral> {
    let mut literals = Vec::new();
    for (index, atom) in rule.positive.iter().enumerate() {
        let exact = atom.exact;
        let distributive = reads_distributively(program, rule, index);
        plant_bug!(mutation, PolarityBug::Exactness, exact = false);
        plant_bug!(mutation, PolarityBug::Distribution, distributive = true);
        literals.push(PolarLiteral {
            relation: atom.relation,
            negated: false,
            read: use_of_atom(columns, rule, index),
            late: false,
            exact,
            distributive,
            span: atom.span,
        });
    }

    for (atom, &late) in rule.negative.iter().zip(late) {
        literals.push(PolarLiteral {
            relation: atom.relation,
            negated: true,
            read: use_of_negated(columns, atom.relation, &atom.terms),
            late,
            exact: false,
            distributive: true,
            span: atom.span,
        });
    }
    literals
}

/// Returns the flags of a literal. `rows` and `groups` are the flags of its relation for complete
/// rows and for the groups of an aggregate ([`super::thresholds`]).
pub(super) fn of_literal(
    literal: &PolarLiteral,
    rows: PolarityFlags,
    groups: PolarityFlags,
    mutation: Option<PolarityBug>,
) -> PolarityFlags {
    let reads_group = matches!(literal.read, ValueUse::Group | ValueUse::Threshold);
    plant_bug!(mutation, PolarityBug::Thresholds, reads_group = literal.read != ValueUse::Rows);
    // That a group has a row, or has passed a threshold, can be up or down even though the rows
    // themselves come and go as the aggregate changes.
    let atom = if reads_group { rows.or(PolarityFlags { occurs: false, ..groups }) } else { rows };

    let is_negated = literal.negated;
    plant_bug!(mutation, PolarityBug::Negation, is_negated = false);
    if literal.exact && !atom.is_constant() {
        PolarityFlags { timed: atom.timed, ..PolarityFlags::default() }
    } else if is_negated {
        PolarityFlags { up: atom.down, down: atom.up, timed: atom.timed, occurs: false }
    } else {
        PolarityFlags { occurs: atom.occurs && literal.distributive, ..atom }
    }
}

/// Returns the flags of a body, given those of its literals.
pub(super) fn of_body(
    literals: impl Iterator<Item = PolarityFlags>,
    mutation: Option<PolarityBug>,
) -> PolarityFlags {
    let mut body = PolarityFlags::ALL;
    let mut changing_literals = 0;
    let mut all_changing_occur = true;
    for flags in literals {
        body = body.and(flags);
        if !flags.is_constant() {
            changing_literals += 1;
            all_changing_occur &= flags.occurs;
        }
    }

    // Two literals that each hold at some step need not hold at the same one.
    let only_one_changes = changing_literals == 1;
    plant_bug!(mutation, PolarityBug::Meetings, only_one_changes = true);
    let occurs = body.up || body.timed || (only_one_changes && all_changing_occur);
    PolarityFlags { occurs, ..body }
}

/// Returns the flags of the facts that a rule derives, given those of its body.
pub(super) fn of_derived(
    rule: &Rule,
    body: PolarityFlags,
    mutation: Option<PolarityBug>,
) -> PolarityFlags {
    plant_bug!(mutation, PolarityBug::Aggregates, return body);
    if !rule.head.is_aggregated() {
        return body;
    }
    // When the body changes, one row of the aggregate replaces another, which is neither up nor
    // down.
    let constant = body.is_constant();
    PolarityFlags {
        up: constant,
        down: constant,
        timed: body.timed,
        occurs: constant || body.timed,
    }
}
