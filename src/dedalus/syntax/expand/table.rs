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
//! account_next_balance(Owner, Balance) :-
//!     account(Owner, Balance, _), notin account_balance(Owner, _);
//! account(Owner, Balance, Tier)@next :-
//!     account(Owner, _, Tier), account_next_balance(Owner, Balance);
//! key account(Owner, _, _);
//! ```
//!
//! So two rules that change different columns of a row do not conflict. Two values for one column
//! give two rows with the same key, which the `key` declaration forbids. A row that is removed and
//! changed in the same step is removed.

use super::{RelationCatalog, generated_item, has_update_syntax};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{
    Argument, Ast, Declaration, HelperKind, Item, ItemKind, Name, Rule, Shorthand, Table, Time,
    all_items,
};
use itertools::Itertools;
use std::collections::BTreeMap;

/// What a rule does to a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum TableUpdate {
    /// It writes a whole row.
    Row,
    /// It removes the row of a key.
    Deletion,
    /// It writes one column, given by its index among the columns after `->`.
    Column(usize),
}

/// The tables of a program, by name.
pub(super) struct DeclaredTables(BTreeMap<String, TableExpansion>);

/// A table, and the kinds of update that its rules have used so far.
struct TableExpansion {
    name: String,
    /// The variables that stand for the key in generated rules.
    key_variables: Vec<String>,
    /// The columns outside the key.
    columns: Vec<ValueColumn>,
    /// `account_row`: the rows that are written as a whole.
    new_rows: UpdateHelper,
    /// `account_deleted`: the keys of deleted rows.
    deleted_keys: UpdateHelper,
}

struct ValueColumn {
    name: String,
    /// The variable that stands for the column in generated rules.
    variable: String,
    /// `account_balance`: the values that rules write to this column by name.
    new_values: UpdateHelper,
    /// `account_next_balance`: the relation with the values of the next step, whether new or old.
    next_values: String,
}

/// A helper relation that holds one kind of update during a step.
struct UpdateHelper {
    name: String,
    /// Whether any rule derives it. If not, the generated rules leave it out.
    is_used: bool,
}

impl UpdateHelper {
    fn new(table: &Name, suffix: &str, relations: &mut RelationCatalog) -> Self {
        UpdateHelper {
            name: relations.helper(HelperKind::Table, &table.text, suffix),
            is_used: false,
        }
    }

    /// Returns a copy of `update` that derives this helper in the same step, with `value` as an
    /// additional last argument.
    fn derive_from(&mut self, update: &Rule, value: Option<&Argument>) -> Item {
        self.is_used = true;
        let mut rule = Rule { shorthand: None, ..update.clone() };
        rule.head.name.text.clone_from(&self.name);
        rule.head.time = None;
        rule.head.named.clear();
        rule.head.arguments.extend(value.cloned());
        generated_item(ItemKind::Rule(Box::new(rule)), update.head.span)
    }
}

impl DeclaredTables {
    /// Checks the `table` declarations, and reserves names for their helpers.
    pub(super) fn collect(
        trees: &[Ast],
        relations: &mut RelationCatalog,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut tables = BTreeMap::new();
        for item in all_items(trees) {
            let ItemKind::Declaration(Declaration::Table(table)) = &item.kind else { continue };
            let name = &table.name;

            let columns = table.keys.iter().chain(&table.columns);
            if let Some(column) = columns.duplicates_by(|column| variable(column)).next() {
                let message = format!("the table `{name}` has two columns `{column}`");
                diagnostics.push(column_error(column, message, "the second column"));
            }
            if tables.contains_key(&name.text) {
                let message = format!("`{name}` is declared as a table twice");
                diagnostics.push(column_error(name, message, "the second declaration"));
            }

            tables.insert(name.text.clone(), TableExpansion::new(table, relations));
        }
        DeclaredTables(tables)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// Turns a rule that updates a table into rules for its helpers.
    ///
    /// # Errors
    /// Fails if the rule as a whole is invalid. Errors in single named columns go to `diagnostics`
    /// instead, and the other columns still get their rules.
    pub(crate) fn expand_update(
        &mut self,
        rule: &Rule,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Vec<Item>, Box<Diagnostic>> {
        let table = self.0.get_mut(&rule.head.name.text).ok_or_else(|| not_a_table(rule))?;
        check_rule_kind(rule)?;
        table.check_arity(rule)?;

        Ok(match &rule.shorthand {
            None if rule.head.named.is_empty() => vec![table.new_rows.derive_from(rule, None)],
            None => table.expand_named_columns(rule, diagnostics),
            // Only `delete` is left.
            Some(_) => vec![table.deleted_keys.derive_from(rule, None)],
        })
    }

    /// Returns the names of the helpers that rules for a table can derive.
    pub(super) fn helpers(&self, name: &str) -> Vec<(String, TableUpdate)> {
        let table = &self.0[name];
        let mut helpers = vec![
            (table.new_rows.name.clone(), TableUpdate::Row),
            (table.deleted_keys.name.clone(), TableUpdate::Deletion),
        ];
        for (index, column) in table.columns.iter().enumerate() {
            helpers.push((column.new_values.name.clone(), TableUpdate::Column(index)));
        }
        helpers
    }

    /// Returns the text that replaces the declaration of a table: the rules for its next step, and
    /// its key. All its updates must have been expanded.
    pub(crate) fn declaration_text(&self, name: &str) -> String {
        let table = &self.0[name];
        let has_column_updates = table.columns.iter().any(|column| column.new_values.is_used);
        let mut text =
            if has_column_updates { table.rules_by_column() } else { table.rules_by_row() };
        // A key of all columns would promise nothing, and is an error.
        if !table.columns.is_empty() {
            text.push_str(&format!("key {};\n", table.any_row(name)));
        }
        text
    }
}

impl TableExpansion {
    fn new(table: &Table, relations: &mut RelationCatalog) -> Self {
        let name = &table.name;
        let new_rows = UpdateHelper::new(name, "row", relations);
        let deleted_keys = UpdateHelper::new(name, "deleted", relations);
        let column_helpers: Vec<UpdateHelper> = table
            .columns
            .iter()
            .map(|column| UpdateHelper::new(name, &column.text, relations))
            .collect();

        let mut columns = Vec::new();
        for (column, new_values) in table.columns.iter().zip(column_helpers) {
            columns.push(ValueColumn {
                name: column.text.clone(),
                variable: variable(column),
                new_values,
                next_values: relations.helper(
                    HelperKind::Table,
                    &name.text,
                    &format!("next_{column}"),
                ),
            });
        }
        let key_variables = table.keys.iter().map(variable).collect();
        TableExpansion { name: name.text.clone(), key_variables, columns, new_rows, deleted_keys }
    }

    /// Checks the number of positional arguments in the head of an update.
    fn check_arity(&self, rule: &Rule) -> Result<(), Box<Diagnostic>> {
        let head = &rule.head;
        let actual = head.arguments.len();
        let (expected, description) = if has_update_syntax(rule) {
            (self.key_variables.len(), "the columns of its key")
        } else {
            (self.key_variables.len() + self.columns.len(), "all its columns")
        };
        if actual == expected {
            return Ok(());
        }

        let message =
            format!("this head gives {actual} columns of `{}` in order, not {expected}", head.name);
        let help = if expected == 0 && self.columns.is_empty() {
            format!("a flag has no value, so write `{0}()@next` or `delete {0}()@next`", head.name)
        } else if head.named.is_empty() {
            format!("write {description} in order; other columns need their names")
        } else {
            "to change a row, write its key in order and name the columns that change; to add \
             one, write all its columns in order"
                .to_string()
        };
        let error =
            Diagnostic::at(codes::WRONG_COLUMNS, head.span, message, "wrong number of columns");
        Err(Box::new(error.help(help)))
    }

    /// Returns one rule for each `column: value` in the head of an update.
    fn expand_named_columns(
        &mut self,
        rule: &Rule,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Vec<Item> {
        let values = &rule.head.named;
        let mut rules = Vec::new();
        for (index, (name, value)) in values.iter().enumerate() {
            if values[..index].iter().any(|(earlier, _)| earlier.text == name.text) {
                let message = format!("this head gives two values to `{name}`");
                let error = column_error(name, message, "the second value");
                diagnostics.push(error.help("remove one of them"));
            }
            match self.columns.iter_mut().find(|column| column.name == name.text) {
                Some(column) => rules.push(column.new_values.derive_from(rule, Some(value))),
                None => diagnostics.push(self.unknown_column(name)),
            }
        }
        rules
    }

    fn unknown_column(&self, name: &Name) -> Diagnostic {
        let message = format!("`{}` has no column `{name}` that can change", self.name);
        let names = self.columns.iter().map(|column| &column.name).join(", ");
        column_error(name, message, "unknown")
            .help(format!("the columns that can change are {names}"))
    }

    /// Returns the rules for the next step if rows are only written as a whole.
    fn rules_by_row(&self) -> String {
        let row = self.full_row(&self.name);
        let not_deleted = self.not_deleted();
        if !self.new_rows.is_used {
            return format!("{row}@next :- {row}{not_deleted};\n");
        }

        let new_row = self.full_row(&self.new_rows.name);
        let replaced = self.any_row(&self.new_rows.name);
        format!(
            "{row}@next :- {new_row}{not_deleted};\n\
             {row}@next :- {row}, notin {replaced}{not_deleted};\n"
        )
    }

    /// Returns rules that compute each changing column separately, and one that joins the columns
    /// into the rows of the next step.
    fn rules_by_column(&self) -> String {
        let can_change =
            |index: usize| self.new_rows.is_used || self.columns[index].new_values.is_used;

        let mut text = String::new();
        let mut body = Vec::new();
        if !self.new_rows.is_used {
            // The row must exist already, and supplies the columns that never change.
            body.push(self.partial_row(&self.name, |index| !can_change(index)));
        }
        for (index, column) in self.columns.iter().enumerate() {
            if can_change(index) {
                text.push_str(&self.next_value_rules(index));
                body.push(self.key_and_value(&column.next_values, &column.variable));
            }
        }

        let row = self.full_row(&self.name);
        text.push_str(&format!("{row}@next :- {}{};\n", body.join(", "), self.not_deleted()));
        text
    }

    /// Returns the rules for the value of one column in the next step: a new value if there is one,
    /// and otherwise the old one.
    fn next_value_rules(&self, index: usize) -> String {
        let column = &self.columns[index];
        let head = self.key_and_value(&column.next_values, &column.variable);
        let read_column = |relation| self.partial_row(relation, |candidate| candidate == index);

        let mut text = String::new();
        let mut old_value = vec![read_column(&self.name)];
        if column.new_values.is_used {
            let mut new_value = vec![self.key_and_value(&column.new_values.name, &column.variable)];
            if self.new_rows.is_used {
                // An update of a single column must not create a row. If whole rows are written
                // too, the join in `rules_by_column` does not require an old row, so this rule
                // must.
                new_value.push(self.any_row(&self.name));
            }
            text.push_str(&format!("{head} :- {};\n", new_value.join(", ")));
            old_value.push(format!("notin {}", self.key_and_value(&column.new_values.name, "_")));
        }
        if self.new_rows.is_used {
            text.push_str(&format!("{head} :- {};\n", read_column(&self.new_rows.name)));
            old_value.push(format!("notin {}", self.any_row(&self.new_rows.name)));
        }
        text.push_str(&format!("{head} :- {};\n", old_value.join(", ")));
        text
    }

    /// Returns `, notin account_deleted(Owner)`, or nothing if no rule deletes rows.
    fn not_deleted(&self) -> String {
        if !self.deleted_keys.is_used {
            return String::new();
        }
        format!(", notin {}({})", self.deleted_keys.name, self.key_variables.join(", "))
    }

    /// Returns an atom such as `relation(Owner, Balance, Tier)`.
    fn full_row(&self, relation: &str) -> String {
        self.partial_row(relation, |_| true)
    }

    /// Returns an atom such as `relation(Owner, _, _)`.
    fn any_row(&self, relation: &str) -> String {
        self.partial_row(relation, |_| false)
    }

    /// Returns an atom that binds the key and the selected columns, such as
    /// `relation(Owner, _, Tier)`.
    fn partial_row(&self, relation: &str, is_selected: impl Fn(usize) -> bool) -> String {
        let mut arguments: Vec<&str> = self.key_variables.iter().map(String::as_str).collect();
        for (index, column) in self.columns.iter().enumerate() {
            arguments.push(if is_selected(index) { &column.variable } else { "_" });
        }
        format!("{relation}({})", arguments.join(", "))
    }

    /// Returns an atom with the key and one more argument, such as `relation(Owner, value)`.
    fn key_and_value(&self, relation: &str, value: &str) -> String {
        let arguments = self.key_variables.iter().map(String::as_str).chain([value]).join(", ");
        format!("{relation}({arguments})")
    }
}

/// Checks that a rule for a table has `@next`, and is not a `may`, `must` or `once` rule.
fn check_rule_kind(rule: &Rule) -> Result<(), Box<Diagnostic>> {
    let name = &rule.head.name;
    let span = rule.head.span;
    let error = match &rule.shorthand {
        Some(shorthand @ (Shorthand::May(_) | Shorthand::Must)) => {
            let keyword = if *shorthand == Shorthand::Must { "must" } else { "may" };
            let message = format!("`{keyword}` gives an input, but `{name}` is a table");
            Diagnostic::at(codes::MISPLACED_SHORTHAND, span, message, "expected a plain relation")
                .help("use a separate input relation, and update the table from it")
        }
        Some(Shorthand::Once) => {
            let message = format!("`once` sends a message, but `{name}` is a table");
            Diagnostic::at(codes::MISPLACED_SHORTHAND, span, message, "expected a message")
                .help("send another relation, and change the table when it arrives")
        }
        _ if !matches!(rule.head.time, Some((Time::Next, _))) => {
            let message = format!("a rule that updates the table `{name}` needs `@next`");
            Diagnostic::at(codes::TABLE_NOW, span, message, "missing `@next`")
                .help("write `@next` after the head, or `@1` if this is the initial state")
        }
        _ => return Ok(()),
    };
    Err(Box::new(error))
}

fn not_a_table(rule: &Rule) -> Diagnostic {
    let name = &rule.head.name;
    let message = format!("`delete` changes a table, but `{name}` is not a table");
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "not a table")
        .help(format!("declare it with its columns, such as `table {name}(name -> value);`"))
        .help(format!("if it is a timer, declare it: `timer {name};`"))
}

/// Returns the variable for a column: its name with an upper-case first letter.
fn variable(column: &Name) -> String {
    let mut letters = column.text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

fn column_error(name: &Name, message: String, label: &str) -> Diagnostic {
    Diagnostic::at(codes::WRONG_COLUMNS, name.span, message, label)
}
