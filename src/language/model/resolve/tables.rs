//! Reads the declarations of tables, and the heads of the rules that change them.

use crate::expand::table::column_variable;
use crate::tree::Action;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::columns::Columns;
use itertools::Itertools;
use std::collections::BTreeMap;
use syntax::ast::{Ast, Declaration, ItemKind, Name, Rule, Shorthand, Time, all_items};

/// Returns the columns of each table, by its name.
pub(super) fn declared(trees: &[Ast], errors: &mut Vec<Diagnostic>) -> BTreeMap<String, Columns> {
    let mut tables = BTreeMap::new();
    for item in all_items(trees) {
        let ItemKind::Declaration(Declaration::Table(table)) = &item.kind else { continue };
        let name = &table.name;
        let columns = || table.keys.iter().chain(&table.columns);
        if let Some(column) = columns().duplicates_by(|it| column_variable(&it.text)).next() {
            let message = format!("the table `{name}` has two columns `{column}`");
            errors.push(column_error(column, message, "the second column"));
        }

        if tables.contains_key(&name.text) {
            let message = format!("`{name}` is declared as a table twice");
            errors.push(column_error(name, message, "the second declaration"));
        } else {
            let names = columns().map(|column| column.text.clone()).collect();
            tables.insert(name.text.clone(), Columns { names, keys: Some(table.keys.len()) });
        }
    }
    tables
}

/// Returns what a rule does to a table, and moves the values of named columns behind the key.
pub(super) fn update(rule: &mut Rule, table: &Columns) -> Result<Action, Box<Diagnostic>> {
    let (keys, values) = table.names.split_at(table.keys.unwrap_or(0));
    check_rule_kind(rule)?;
    check_arity(rule, keys.len(), values.len())?;
    if rule.shorthand.is_some() {
        return Ok(Action::DeleteRow);
    }
    if rule.head.named.is_empty() {
        return Ok(Action::WriteRow);
    }

    let mut changed = Vec::new();
    for (name, value) in std::mem::take(&mut rule.head.named) {
        let Some(column) = values.iter().position(|column| *column == name.text) else {
            let message = format!("`{}` has no column `{name}` that can change", rule.head.name);
            let help = format!("the columns that can change are {}", values.join(", "));
            return Err(column_error(&name, message, "unknown").help(help).into());
        };
        if changed.contains(&column) {
            let message = format!("this head gives two values to `{name}`");
            let error = column_error(&name, message, "the second value");
            return Err(error.help("remove one of them").into());
        }
        changed.push(column);
        rule.head.arguments.push(value);
    }
    Ok(Action::UpdateRow(changed))
}

/// Checks the number of positional arguments in the head of an update.
fn check_arity(rule: &Rule, keys: usize, values: usize) -> Result<(), Box<Diagnostic>> {
    let head = &rule.head;
    let actual = head.arguments.len();
    let (expected, description) = if rule.shorthand.is_some() || !head.named.is_empty() {
        (keys, "the columns of its key")
    } else {
        (keys + values, "all its columns")
    };
    if actual == expected {
        return Ok(());
    }

    let message =
        format!("this head gives {actual} columns of `{}` in order, not {expected}", head.name);
    let help = if keys + values == 0 {
        format!("a flag has no value, so write `{0}()@next` or `delete {0}()@next`", head.name)
    } else if head.named.is_empty() {
        format!("write {description} in order; other columns need their names")
    } else {
        "to change a row, write its key in order and name the columns that change; to add one, \
         write all its columns in order"
            .to_string()
    };
    let error = Diagnostic::at(codes::WRONG_COLUMNS, head.span, message, "wrong number of columns");
    Err(Box::new(error.help(help)))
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

/// The error for a `delete` of something that is neither a table nor a timer.
pub(super) fn not_a_table(rule: &Rule) -> Diagnostic {
    let name = &rule.head.name;
    let message = format!("`delete` changes a table, but `{name}` is not a table");
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "not a table")
        .help(format!("declare it with its columns, such as `table {name}(name -> value);`"))
        .help(format!("if it is a timer, declare it: `timer {name};`"))
}

fn column_error(name: &Name, message: String, label: &str) -> Diagnostic {
    Diagnostic::at(codes::WRONG_COLUMNS, name.span, message, label)
}
