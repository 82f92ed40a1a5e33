//! The names that `table` and `message` give to columns (semantics §1, *Shorthands*). They do not
//! change what a program means.

use super::{Program, RelationId, RuleId, RuleKind, Spelling};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{Ast, Declaration, ItemKind, Name};
pub use crate::syntax::expand::Change;

/// The columns of a table or a message.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Columns {
    /// Their names, without the location.
    pub names: Vec<String>,
    /// For a table, how many of them are its key.
    pub keys: Option<usize>,
}

impl Program {
    /// Returns whether a relation is declared with `table`.
    pub fn is_table(&self, relation: RelationId) -> bool {
        self.columns.get(&relation).is_some_and(|columns| columns.keys.is_some())
    }

    /// Returns the table to which a generated relation records writes, if it is such a relation.
    pub fn table_written_by(&self, helper: RelationId) -> Option<RelationId> {
        self.table_writes.get(&helper).map(|&(table, _)| table)
    }

    /// Returns whether a rule was generated to apply writes to a table, or to check its key.
    pub fn maintains_table(&self, rule: RuleId) -> bool {
        let rule = &self.rules[rule.0 as usize];
        self.is_table(rule.head.relation)
            || rule.reads().any(|read| self.table_written_by(read).is_some())
            || self
                .properties
                .iter()
                .any(|key| key.relation == rule.head.relation && self.is_implicit_key(key))
    }

    /// Returns the name under which the author knows a relation: that of the table, if it only
    /// records writes to one.
    pub fn source_name(&self, relation: RelationId) -> &str {
        &self.relation(self.table_written_by(relation).unwrap_or(relation)).name
    }

    /// Returns a column for a sentence, such as "column `time` of `entry`" or "column 2 of
    /// `update`". `column` is counted from 0, without the location.
    pub fn show_column(&self, relation: RelationId, column: usize) -> String {
        let owner = self.table_written_by(relation).unwrap_or(relation);
        let name = &self.relation(owner).name;
        let Some(columns) = self.columns.get(&owner) else {
            return format!("column {} of `{name}`", column + 1);
        };
        let offset = match self.table_writes.get(&relation) {
            Some(&(_, Change::Column(index))) if columns.keys == Some(column) => index,
            _ => 0,
        };
        format!("column `{}` of `{name}`", columns.names[column + offset])
    }
}

/// Fills in [`Program::columns`] and [`Program::table_writes`], and checks the `message`
/// declarations.
pub(super) fn read(program: &mut Program, trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) {
    let location = usize::from(program.spelling != Spelling::Hash);
    let texts =
        |names: &[Name]| names.iter().skip(location).map(|name| name.text.clone()).collect();
    for (table, helpers) in trees.iter().flat_map(|tree| &tree.tables) {
        let columns = Columns {
            names: texts(&[&table.keys[..], &table.columns].concat()),
            keys: table.keys.len().checked_sub(location),
        };
        let id = program
            .relation_named(&table.name.text)
            .filter(|&id| program.relation(id).arity == columns.names.len());
        let Some(id) = id else { continue };
        program.columns.insert(id, columns);
        for (name, change) in helpers {
            program
                .table_writes
                .extend(program.relation_named(name).map(|helper| (helper, (id, *change))));
        }
    }
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let ItemKind::Declaration(Declaration::Message(name, names)) = &item.kind else { continue };
        match message(program, name, names, location) {
            Ok(id) => _ = program.columns.insert(id, Columns { names: texts(names), keys: None }),
            Err([problem, fix]) => diagnostics.push(
                Diagnostic::at(codes::WRONG_COLUMNS, item.span, problem, "declared here").help(fix),
            ),
        }
    }
}

/// Returns the relation of a `message` declaration, or else a problem and its fix. `location` is 1
/// if that is a column.
fn message(
    program: &Program,
    name: &Name,
    names: &[Name],
    location: usize,
) -> Result<RelationId, [String; 2]> {
    let mut sending = program
        .rules
        .iter()
        .chain(&program.synchronous)
        .filter(|rule| rule.kind == RuleKind::Async);
    let Some(id) = program
        .relation_named(&name.text)
        .filter(|&id| sending.any(|rule| rule.head.relation == id))
    else {
        return Err([
            format!("no rule sends `{name}`"),
            "check its spelling, or add a rule with `@async`".to_string(),
        ]);
    };
    let arity = program.relation(id).arity + location;
    let repeated = (0..names.len())
        .find(|&at| names[..at].iter().any(|earlier| earlier.text == names[at].text));
    if names.len() != arity {
        let fix = [
            "name each column, but not the location after `#`",
            "name each column, starting with the receiver",
        ][location];
        Err([
            format!(
                "the rules give `{name}` {arity} column(s), but this declaration names {}",
                names.len()
            ),
            fix.to_string(),
        ])
    } else if let Some(at) = repeated {
        Err([format!("`{name}` has two columns `{}`", names[at]), "rename one of them".to_string()])
    } else if program.columns.contains_key(&id) {
        Err([
            format!("the columns of `{name}` are declared twice"),
            "remove one of the declarations".to_string(),
        ])
    } else {
        Ok(id)
    }
}
