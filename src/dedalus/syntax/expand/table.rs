//! Tables: state with a key, whose rows persist until a rule changes them.
//!
//! Each rule for a table becomes a deductive rule for a relation of its own: new rows, removed
//! keys, or new values of one column. These relations say what changes in this step. Generated
//! rules then derive the rows of the next step:
//!
//! ```text
//! table account(owner -> balance, tier);
//! account(A, balance: B - X)@next :- withdraw(A, X), account(A, B, _);
//!
//! account_balance(A, B - X) :- withdraw(A, X), account(A, B, _);
//! account_next_balance(Owner, Balance) :- account_balance(Owner, Balance);
//! account_next_balance(Owner, Balance) :- account(Owner, Balance, _), notin account_balance(Owner, _);
//! account(Owner, Balance, Tier)@next :- account(Owner, _, Tier), account_next_balance(Owner, Balance);
//! key account(Owner, _, _);
//! ```
//!
//! So two rules that change different columns of a row do not conflict. Two values for one column
//! give two rows with the same key, which the `key` declaration forbids. A row that is removed and
//! changed in the same step is removed.

use super::{Relations, item};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{
    Argument, Ast, Declaration, Item, ItemKind, Name, Rule, Shorthand, Table, Time,
};
use std::collections::{BTreeMap, BTreeSet};

/// The tables of a program, by name.
pub struct Tables(BTreeMap<String, Changes>);

/// What a rule does to a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Change {
    /// It writes a whole row.
    Row,
    /// It removes the row of a key.
    Deletion,
    /// It writes one column, whose index counts from the end of the key.
    Column(usize),
}

/// A table, and how its rules change it.
struct Changes {
    /// The variables of generated rules for the key, and for the other columns.
    keys: Vec<String>,
    columns: Vec<String>,
    names: Vec<String>,
    /// The relation of new rows, if a rule gives whole rows.
    rows: Option<String>,
    /// The relation of removed keys, if a rule removes rows.
    removed: Option<String>,
    /// For each column the relation of its new values, if a rule changes this column alone.
    values: Vec<Option<String>>,
    /// Names for these relations, and for the values of each column in the next step.
    unused: Vec<String>,
    next: Vec<String>,
}

impl Tables {
    /// Collects the declared tables.
    pub fn declared(
        trees: &[Ast],
        relations: &mut Relations,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut tables = BTreeMap::new();
        for item in trees.iter().flat_map(|tree| &tree.items) {
            let ItemKind::Declaration(Declaration::Table(table)) = &item.kind else { continue };
            let mut seen = BTreeSet::new();
            let repeated = table
                .keys
                .iter()
                .chain(&table.columns)
                .find(|column| !seen.insert(variable(column)));
            if let Some(column) = repeated {
                let message =
                    format!("the table `{}` has two columns `{}`", table.name.text, column.text);
                diagnostics.push(wrong(column, message, "the second column"));
            }
            if relations.first_column && table.keys.is_empty() {
                let message =
                    format!("the key of the table `{}` lacks the location", table.name.text);
                let help = "no atom of this program has a `#`, so write the location first: `table t(node -> value);`";
                diagnostics
                    .push(wrong(&table.name, message, "expected a column before `->`").help(help));
            }
            if tables.insert(table.name.text.clone(), Changes::none(table, relations)).is_some() {
                let message = format!("`{}` is declared as a table twice", table.name.text);
                diagnostics.push(wrong(&table.name, message, "the second declaration"));
            }
        }
        Tables(tables)
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Returns the rules that say what `rule` changes.
    pub fn rules(&mut self, rule: &Rule, diagnostics: &mut Vec<Diagnostic>) -> Vec<Item> {
        let head = &rule.head;
        let Some(table) = self.0.get_mut(&head.name.text) else {
            let what = if rule.shorthand == Some(Shorthand::Delete) {
                "`delete`"
            } else {
                "a head that names columns"
            };
            let message =
                format!("{what} changes a table, but `{}` is not a table", head.name.text);
            let finding =
                Diagnostic::at(codes::NOT_DECLARED, head.name.span, message, "not a table");
            let help = format!(
                "declare it with its columns, such as `table {}(name -> value);`",
                head.name.text
            );
            let finding = finding.help(help);
            let timer = format!("if it is a timer, declare it: `timer {};`", head.name.text);
            diagnostics.push(if rule.shorthand == Some(Shorthand::Delete) {
                finding.help(timer)
            } else {
                finding
            });
            return Vec::new();
        };
        if matches!(rule.shorthand, Some(Shorthand::May(_) | Shorthand::Must)) {
            let word = if rule.shorthand == Some(Shorthand::Must) { "must" } else { "may" };
            let message = format!("`{word}` gives an input, but `{}` is a table", head.name.text);
            let finding = Diagnostic::at(
                codes::MISPLACED_SHORTHAND,
                head.span,
                message,
                "expected a plain relation",
            );
            diagnostics
                .push(finding.help("use a separate input relation, and update the table from it"));
            return Vec::new();
        }
        if rule.shorthand == Some(Shorthand::Once) {
            let message = format!("`once` sends a message, but `{}` is a table", head.name.text);
            let finding = Diagnostic::at(
                codes::MISPLACED_SHORTHAND,
                head.span,
                message,
                "expected a message",
            );
            diagnostics
                .push(finding.help("send another relation, and change the table when it arrives"));
            return Vec::new();
        }
        if !matches!(head.time, Some((Time::Next, _))) {
            let message =
                format!("a rule that updates the table `{}` needs `@next`", head.name.text);
            let finding = Diagnostic::at(codes::TABLE_NOW, head.span, message, "missing `@next`");
            diagnostics.push(
                finding.help("write `@next` after the head, or `@1` if this is the initial state"),
            );
            return Vec::new();
        }
        let given = head.arguments.len();
        let (wanted, what) = match &rule.shorthand {
            Some(_) => (table.keys.len(), "the columns of its key"),
            None => (table.keys.len() + table.columns.len(), "all its columns"),
        };
        if given != wanted {
            let message = format!(
                "this head gives {given} columns of `{}` in order, not {wanted}",
                head.name.text
            );
            let finding =
                Diagnostic::at(codes::WRONG_COLUMNS, head.span, message, "wrong number of columns");
            diagnostics.push(
                finding.help(format!("write {what} in order; other columns need their names")),
            );
            return Vec::new();
        }
        let derive = |relation: &str, value: Option<&Argument>| {
            let mut changed = Rule { shorthand: None, ..rule.clone() };
            changed.head.name.text = relation.to_string();
            changed.head.time = None;
            changed.head.arguments.extend(value.cloned());
            item(ItemKind::Rule(Box::new(changed)), head.span)
        };
        match &rule.shorthand {
            Some(Shorthand::Change(changes)) => {
                let mut rules = Vec::new();
                for (number, (column, value)) in changes.iter().enumerate() {
                    if changes[..number].iter().any(|(other, _)| other.text == column.text) {
                        let message = format!("this head gives two values to `{}`", column.text);
                        diagnostics.push(
                            wrong(column, message, "the second value").help("remove one of them"),
                        );
                    }
                    match table.names.iter().position(|name| *name == column.text) {
                        Some(index) => rules.push(derive(table.value(index), Some(value))),
                        None => {
                            let message = format!(
                                "`{}` has no column `{}` that can change",
                                head.name.text, column.text
                            );
                            let help = format!(
                                "the columns that can change are {}",
                                table.names.join(", ")
                            );
                            diagnostics.push(wrong(column, message, "unknown").help(help));
                        }
                    }
                }
                rules
            }
            Some(_) => {
                vec![derive(table.removed.get_or_insert_with(|| table.unused[1].clone()), None)]
            }
            None => vec![derive(table.rows.get_or_insert_with(|| table.unused[0].clone()), None)],
        }
    }

    /// Returns the names of the helpers that rules for a table can derive.
    pub fn helpers(&self, name: &str) -> Vec<(String, Change)> {
        let changes = [Change::Row, Change::Deletion].into_iter().chain((0..).map(Change::Column));
        self.0[name].unused.iter().cloned().zip(changes).collect()
    }

    /// Returns the rules for the next step of a table, and its key. All rules that change it must
    /// have been seen.
    pub fn text(&self, name: &str) -> String {
        self.0[name].text(name)
    }
}

impl Changes {
    fn none(table: &Table, relations: &mut Relations) -> Self {
        let name = &table.name.text;
        let suffixes = ["row", "deleted"]
            .into_iter()
            .chain(table.columns.iter().map(|column| column.text.as_str()));
        let unused = suffixes.map(|suffix| relations.fresh(&format!("{name}_{suffix}"))).collect();
        let next = table
            .columns
            .iter()
            .map(|column| relations.fresh(&format!("{name}_next_{}", column.text)));
        Changes {
            keys: table.keys.iter().map(variable).collect(),
            columns: table.columns.iter().map(variable).collect(),
            names: table.columns.iter().map(|column| column.text.clone()).collect(),
            rows: None,
            removed: None,
            values: vec![None; table.columns.len()],
            unused,
            next: next.collect(),
        }
    }

    fn value(&mut self, column: usize) -> &str {
        self.values[column].get_or_insert_with(|| self.unused[2 + column].clone())
    }

    /// Returns an atom with the key and the columns that `keep` selects. Others are `_`.
    fn atom(&self, relation: &str, keep: impl Fn(usize) -> bool) -> String {
        let columns = self.columns.iter().enumerate();
        let columns = columns.map(|(i, column)| if keep(i) { column.as_str() } else { "_" });
        let arguments: Vec<&str> = self.keys.iter().map(String::as_str).chain(columns).collect();
        format!("{relation}({})", arguments.join(", "))
    }

    /// Returns an atom with the key and one column, or `_` instead of this column.
    fn single(&self, relation: &str, column: &str) -> String {
        let arguments: Vec<&str> = self.keys.iter().map(String::as_str).chain([column]).collect();
        format!("{relation}({})", arguments.join(", "))
    }

    fn text(&self, name: &str) -> String {
        let keys = self.keys.join(", ");
        let removed = self
            .removed
            .iter()
            .map(|removed| format!(", notin {removed}({keys})"))
            .collect::<String>();
        let next = self.atom(name, |_| true);
        let mut text = String::new();
        if self.values.iter().all(Option::is_none) {
            let mut kept = String::new();
            if let Some(rows) = &self.rows {
                text.push_str(&format!("{next}@next :- {}{removed};\n", self.atom(rows, |_| true)));
                kept = format!(", notin {}", self.atom(rows, |_| false));
            }
            text.push_str(&format!("{next}@next :- {next}{kept}{removed};\n"));
        } else {
            // Whole rows change every column.
            let changes = |column: usize| self.rows.is_some() || self.values[column].is_some();
            for column in (0..self.columns.len()).filter(|&column| changes(column)) {
                self.next_values(name, column, &mut text);
            }
            let mut body = Vec::new();
            if self.rows.is_none() {
                body.push(self.atom(name, |column| !changes(column)));
            }
            for column in (0..self.columns.len()).filter(|&column| changes(column)) {
                body.push(self.single(&self.next[column], &self.columns[column]));
            }
            text.push_str(&format!("{next}@next :- {}{removed};\n", body.join(", ")));
        }
        if !self.columns.is_empty() {
            text.push_str(&format!("key {};\n", self.atom(name, |_| false)));
        }
        text
    }

    /// Writes the rules for the values of one column in the next step: its new values, or its old
    /// one.
    fn next_values(&self, name: &str, column: usize, text: &mut String) {
        let head = self.single(&self.next[column], &self.columns[column]);
        let mut unchanged = String::new();
        if let Some(values) = &self.values[column] {
            // A row that does not exist does not come into being column by column.
            let exists = if self.rows.is_some() {
                format!(", {}", self.atom(name, |_| false))
            } else {
                String::new()
            };
            text.push_str(&format!(
                "{head} :- {}{exists};\n",
                self.single(values, &self.columns[column])
            ));
            unchanged.push_str(&format!(", notin {}", self.single(values, "_")));
        }
        if let Some(rows) = &self.rows {
            text.push_str(&format!("{head} :- {};\n", self.atom(rows, |other| other == column)));
            unchanged.push_str(&format!(", notin {}", self.atom(rows, |_| false)));
        }
        text.push_str(&format!(
            "{head} :- {}{unchanged};\n",
            self.atom(name, |other| other == column)
        ));
    }
}

/// Returns the variable for a column: its name with an upper-case first letter.
fn variable(column: &Name) -> String {
    let mut letters = column.text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

fn wrong(name: &Name, message: String, label: &str) -> Diagnostic {
    Diagnostic::at(codes::WRONG_COLUMNS, name.span, message, label)
}
