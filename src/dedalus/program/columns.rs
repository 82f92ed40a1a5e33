//! The names that `table` and `message` give to columns (semantics §1, *Shorthands*). They do not
//! change what a program means.

use super::resolve::ResolveOptions;
use super::{Program, RelationId, RuleId, RuleKind};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{Ast, Declaration, DesugaredTable, ItemKind, Name};
pub use crate::syntax::expand::TableUpdate;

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
        self.table_writes.get(&helper).map(|&(table, _)| table)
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
        let skipped_columns = match self.table_writes.get(&relation) {
            Some(&(_, TableUpdate::Column(index))) if columns.keys == Some(column) => index,
            _ => 0,
        };
        format!("column `{}` of `{name}`", columns.names[column + skipped_columns])
    }
}

/// Fills in [`Program::columns`] and [`Program::table_writes`], and checks the `message`
/// declarations.
pub(super) fn read(
    program: &mut Program,
    trees: &[Ast],
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    read_tables(program, trees);

    for item in trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Declaration(Declaration::Message(name, columns)) = &item.kind else {
            continue;
        };
        match check_message(program, name, columns, item.span, options) {
            Ok(id) => {
                let names = column_names(columns);
                program.columns.insert(id, Columns { names, keys: None });
            }
            Err(error) => diagnostics.push(*error),
        }
    }
}

fn read_tables(program: &mut Program, trees: &[Ast]) {
    for DesugaredTable { table, helpers } in trees.iter().flat_map(|tree| &tree.tables) {
        let Some(id) = program.relation_named(&table.name.text) else { continue };
        let declared = [&table.keys[..], &table.columns].concat();
        let names = column_names(&declared);
        if names.len() != program.relation(id).arity {
            continue;
        }

        let keys = Some(table.keys.len());
        program.columns.insert(id, Columns { names, keys });
        for (name, change) in helpers {
            if let Some(helper) = program.relation_named(name) {
                program.table_writes.insert(helper, (id, *change));
            }
        }
    }
}

fn column_names(columns: &[Name]) -> Vec<String> {
    columns.iter().map(|name| name.text.clone()).collect()
}

/// Checks the declaration `message name(columns);`, and returns its relation.
fn check_message(
    program: &Program,
    name: &Name,
    columns: &[Name],
    span: Span,
    options: &ResolveOptions,
) -> Result<RelationId, Box<Diagnostic>> {
    let error = |problem: String, fix: &str| {
        Box::new(Diagnostic::at(codes::WRONG_COLUMNS, span, problem, "declared here").help(fix))
    };

    let can_be_sent = |&id: &RelationId| options.is_driven || is_sent(program, id);
    let Some(id) = program.relation_named(&name.text).filter(can_be_sent) else {
        let problem = format!("no rule sends `{name}`");
        return Err(error(problem, "check its spelling, or add a rule with `@async`"));
    };

    let arity = program.relation(id).arity;
    if columns.len() != arity {
        let problem = format!(
            "the rules give `{name}` {arity} column(s), but this declaration names {}",
            columns.len()
        );
        return Err(error(problem, "name each column, but not the location after `#`"));
    }

    for (index, column) in columns.iter().enumerate() {
        if columns[..index].iter().any(|earlier| earlier.text == column.text) {
            let problem = format!("`{name}` has two columns `{column}`");
            return Err(error(problem, "rename one of them"));
        }
    }

    if program.columns.contains_key(&id) {
        let problem = format!("the columns of `{name}` are declared twice");
        return Err(error(problem, "remove one of the declarations"));
    }
    Ok(id)
}

fn is_sent(program: &Program, relation: RelationId) -> bool {
    let mut rules = program.rules.iter().chain(&program.synchronous);
    rules.any(|rule| rule.kind == RuleKind::Async && rule.head.relation == relation)
}
