//! The names that `table` and `message` give to columns (semantics §1, *Shorthands*). They do not
//! change what a program means.

use super::{Program, RelationId, RuleId, TableUpdate};

/// The columns of a table or a message.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Columns {
    /// Their names, without the location.
    pub names: Vec<String>,
    /// For a table, how many leading columns form its key. `None` for a message.
    pub keys: Option<usize>,
}

impl Program {
    /// Returns whether a relation is declared with `table`.
    pub fn is_table(&self, relation: RelationId) -> bool {
        self.columns.get(&relation).is_some_and(|columns| columns.keys.is_some())
    }

    /// Returns whether a relation is declared with `message`.
    pub fn is_declared_message(&self, relation: RelationId) -> bool {
        self.columns.get(&relation).is_some_and(|columns| columns.keys.is_none())
    }

    /// Returns the table to which a generated relation records writes, if it is such a relation.
    pub fn table_written_by(&self, helper: RelationId) -> Option<RelationId> {
        self.table_update(helper).map(|(table, _)| table)
    }

    /// Returns whether a rule was generated to apply writes to a table, or to check its key.
    pub fn maintains_table(&self, rule: RuleId) -> bool {
        let rule = &self.rules[rule];
        let head = rule.head.relation;
        let applies_writes =
            self.is_table(head) || rule.reads().any(|read| self.table_written_by(read).is_some());
        if applies_writes {
            return true;
        }
        self.properties
            .iter()
            .any(|property| property.relation == head && self.is_implicit_key(property))
    }

    /// Writes an atom as traces do: `entry(key: k, time: 1)` if its columns have names, and else
    /// `entry(k, 1)`. The `values` exclude the location. One that is `None` is left out in the
    /// first form, and is `_` in the second.
    pub fn spell_atom(&self, relation: RelationId, values: Vec<Option<String>>) -> String {
        let name = &self.relation(relation).name;
        if values.iter().all(Option::is_none) {
            return name.clone();
        }

        let arguments: Vec<String> = match self.columns.get(&relation) {
            Some(declared) => {
                let named = declared.names.iter().zip(values);
                named.filter_map(|(name, value)| Some(format!("{name}: {}", value?))).collect()
            }
            None => values.into_iter().map(|value| value.unwrap_or_else(|| "_".into())).collect(),
        };
        format!("{name}({})", arguments.join(", "))
    }

    /// Describes a column to the user, as in "column `time` of `entry`" or "column 2 of
    /// `update`". `column` is counted from 0, without the location.
    pub fn show_column(&self, relation: RelationId, column: usize) -> String {
        let owner = self.table_written_by(relation).unwrap_or(relation);
        let name = self.source_name(owner);
        if self.helper_kind(owner).is_some() {
            return format!("a value in a rule for `{name}`");
        }
        let Some(columns) = self.columns.get(&owner) else {
            return format!("column {} of `{name}`", column + 1);
        };

        // The generated relation for an update of one column has only the table's key and that
        // column. To find the column's name, we skip the `index` columns between the two.
        let skipped_columns = match self.table_update(relation) {
            Some((_, TableUpdate::Column(index))) if columns.keys == Some(column) => index,
            _ => 0,
        };
        format!("column `{}` of `{name}`", columns.names[column + skipped_columns])
    }
}
