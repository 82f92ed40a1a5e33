//! Guesses which columns of a relation are a key and a version.
//!
//! A guess need not be right, because entries are dropped only after checking that, with the
//! guessed key and version, no rule needs the earlier versions.

use crate::clause::{Column, TextAtom, TextClause, TextLiteral};
use itertools::Itertools;

/// Which of two versions is the later one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Later {
    Greater,
    Smaller,
}

impl Later {
    /// Returns the operator that means "is later than".
    pub(super) fn operator(self) -> &'static str {
        match self {
            Later::Greater => ">",
            Later::Smaller => "<",
        }
    }

    /// Returns `T` if the column is `max<T>`, or `min<T>` if smaller versions are later.
    fn aggregated_version(self, column: &Column) -> Option<Column> {
        let Column::Computed { text, variables } = column else { return None };
        let [name] = &variables[..] else { return None };
        let latest = match self {
            Later::Greater => format!("max<{name}>"),
            Later::Smaller => format!("min<{name}>"),
        };
        if *text == latest { Some(Column::variable(name)) } else { None }
    }
}

/// A comparison of two variables with `<`, `<=`, `>` or `>=`.
pub(super) struct VersionComparison {
    pub(super) left: Column,
    pub(super) right: Column,
    /// The order of versions in which `left` is at least as late as `right`.
    left_wins_if: Later,
}

impl VersionComparison {
    pub(super) fn parse(literal: &TextLiteral) -> Option<Self> {
        let TextLiteral::Filter(filter) = literal else { return None };
        let (left, operator, right) = filter.text.split(' ').collect_tuple()?;
        if filter.variables != [left, right] {
            return None;
        }
        let left_wins_if = match operator {
            ">" | ">=" => Later::Greater,
            "<" | "<=" => Later::Smaller,
            _ => return None,
        };
        Some(Self { left: Column::variable(left), right: Column::variable(right), left_wins_if })
    }

    /// If the comparison requires `version` to be later than another variable, or at least as late,
    /// returns that variable.
    pub(super) fn lower_bound(&self, version: &Column, later: Later) -> Option<Column> {
        let (newer, older) = if later == self.left_wins_if {
            (&self.left, &self.right)
        } else {
            (&self.right, &self.left)
        };
        if newer == version { Some(older.clone()) } else { None }
    }
}

/// The terms that an atom has as its key and version, such as `K` and `T` in `write(K, V, T)`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Stamp {
    pub(super) key: Vec<Column>,
    pub(super) version: Column,
}

impl Stamp {
    /// Iterates over the key, and then the version.
    pub(super) fn columns(&self) -> impl Iterator<Item = &Column> {
        self.key.iter().chain([&self.version])
    }
}

/// The indexes of the columns that hold the key and the version of a relation.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) key: Vec<usize>,
    pub(super) version: usize,
}

impl Layout {
    /// Finds a stamp among `columns`. It must consist of distinct variables.
    pub(super) fn locate(columns: &[Column], stamp: &Stamp) -> Option<Self> {
        if !stamp.columns().all(Column::is_variable)
            || !stamp.columns().map(Column::text).all_unique()
        {
            return None;
        }
        let index_of = |wanted: &Column| columns.iter().position(|column| column == wanted);
        let key = stamp.key.iter().map(index_of).collect::<Option<_>>()?;
        Some(Layout { key, version: index_of(&stamp.version)? })
    }

    /// Finds a stamp in a head that aggregates its latest version, such as `latest(K, max<T>)`.
    pub(super) fn locate_aggregated(head: &TextAtom, stamp: &Stamp, later: Later) -> Option<Self> {
        let without_aggregate =
            |column: &Column| later.aggregated_version(column).unwrap_or_else(|| column.clone());
        let columns: Vec<Column> = head.columns.iter().map(without_aggregate).collect();
        Layout::locate(&columns, stamp)
            .filter(|layout| later.aggregated_version(&head.columns[layout.version]).is_some())
    }

    pub(super) fn stamp(&self, atom: &TextAtom) -> Stamp {
        let key = self.key.iter().map(|&index| atom.columns[index].clone()).collect();
        Stamp { key, version: atom.columns[self.version].clone() }
    }
}

/// Returns a relation in the body of a rule, with the layout that the rule suggests for it.
///
/// The version is a variable that the head aggregates, or a variable of the head that the body
/// compares.
pub(super) fn suggest_layout(rule: &TextClause, later: Later) -> Option<(&str, Layout)> {
    let head = &rule.head.columns;
    let aggregated = head.iter().filter_map(|column| later.aggregated_version(column));
    let compared = rule
        .body
        .iter()
        .filter_map(VersionComparison::parse)
        .flat_map(|comparison| [comparison.left, comparison.right])
        .filter(|column| head.contains(column));
    aggregated.chain(compared).find_map(|version| layout_for_version(rule, version))
}

/// The key consists of the variables of the head by which the rule groups, or joins all its atoms.
fn layout_for_version(rule: &TextClause, version: Column) -> Option<(&str, Layout)> {
    let atom = rule.positive().find(|atom| atom.columns.contains(&version))?;
    let mut key = Vec::new();
    for column in &atom.columns {
        let is_head_variable = column.is_variable() && rule.head.columns.contains(column);
        let groups_or_joins =
            rule.is_aggregated || rule.positive().all(|atom| atom.columns.contains(column));
        if is_head_variable && groups_or_joins && *column != version {
            key.push(column.clone());
        }
    }
    Some((&atom.relation, Layout::locate(&atom.columns, &Stamp { key, version })?))
}
