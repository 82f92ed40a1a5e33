//! Reports mistakes with the names of columns.

use crate::plain::Plain;
use crate::resolve::columns::declared_columns;
use dedalus::diagnostic::{Diagnostic, codes};
use itertools::Itertools;
use syntax::ast::{Argument, Atom, Item, ItemKind, Name, Shorthand, Time};

/// Rejects a head that names columns, and so only updates rows, of a table that never gets any.
pub(super) fn check_updates(plain: &Plain, written: &[Item], diagnostics: &mut Vec<Diagnostic>) {
    let heads = written.iter().filter_map(|item| match &item.kind {
        ItemKind::Rule(rule) if rule.shorthand != Some(Shorthand::Delete) => Some(&rule.head),
        _ => None,
    });
    let heads = heads.into_group_map_by(|head| head.name.text.as_str());
    let is_update =
        |head: &&Atom| !head.named.is_empty() && matches!(head.time, Some((Time::Next, _)));

    for (name, _) in declared_columns(written).iter().filter(|(_, it)| it.key_count.is_some()) {
        let has_facts = plain
            .relations
            .named(name)
            .is_none_or(|id| plain.relations[id].given.position().is_some());
        if let Some(heads) = heads.get(name.as_str())
            && !has_facts
            && heads.iter().all(is_update)
        {
            let message = format!("nothing adds a row to `{name}`");
            let label = "a head that names columns only changes an existing row";
            let warning = Diagnostic::at(codes::NEVER_DERIVED, heads[0].span, message, label);
            diagnostics
                .push(warning.help("to add a row, write all its columns in order, without names"));
        }
    }
}

/// Warns about a variable that is named after another column, as in `append(Index, Term)` for
/// `message append(term, index);`. This finds swaps that kinds cannot, such as one of two integers.
pub(super) fn check_variables(written: &[Item], diagnostics: &mut Vec<Diagnostic>) {
    let declared = declared_columns(written);
    for item in written {
        let check_atom =
            |atom: &Atom| misplaced_variable(atom, &declared.get(&atom.name.text)?.names);
        diagnostics.extend(item.atoms().into_iter().find_map(check_atom));
    }
}

fn misplaced_variable(atom: &Atom, columns: &[Name]) -> Option<Diagnostic> {
    for (argument, column) in atom.arguments.iter().zip(columns) {
        let (Some(variable), Argument::Expr(expr)) = (argument.as_variable(), argument) else {
            continue;
        };
        let Some(index) = columns.iter().position(|it| is_named_after(variable, it)) else {
            continue;
        };

        // In `link(From, From)`, the variable is in its own column too.
        let own_column = &columns[index];
        let named = atom.named.iter().find(|(name, _)| name.text == own_column.text);
        let in_own_column = atom.arguments.get(index).or(named.map(|(_, value)| value));
        if in_own_column.and_then(Argument::as_variable) == Some(variable) {
            continue;
        }

        let message = format!(
            "`{variable}` is in the column `{column}` of `{}`, and not in `{own_column}`",
            atom.name
        );
        let label = format!("the column `{column}`");
        let warning = Diagnostic::at(codes::NAMED_AFTER_OTHER_COLUMN, expr.span, message, label)
            .with_label(own_column.span, "a column with the name of the variable")
            .help("check the order of the arguments, or rename the variable");
        return Some(warning);
    }
    None
}

/// Whether a variable such as `LastIndex` has the name of a column such as `last_index`. A single
/// letter says too little.
fn is_named_after(variable: &str, column: &Name) -> bool {
    let letters = |name: &str| name.replace('_', "").to_ascii_lowercase();
    letters(variable).len() > 1 && letters(variable) == letters(&column.text)
}
