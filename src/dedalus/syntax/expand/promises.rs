//! Rules that find broken promises: `key` and `seal` declarations (semantics §1, *Shorthands*).
//!
//! For each promise there is a relation that has a fact as soon as the promise is broken. So a promise is checked like
//! `never`. The resolver adds these rules to a program, and `watershed expand` prints them.

use super::{Relations, not_declared, numbered, plain_at, replace};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{Argument, Ast, Atom, Declaration, ExprKind, Item, ItemKind, Name, TermKind};
use std::collections::BTreeSet;

/// A `key` or `seal` declaration, with the relation that has a fact if the promise is broken.
pub struct Promise {
    /// The relation that the promise is about.
    pub about: Name,
    /// The relation that has a fact if the promise is broken.
    pub broken: String,
    /// What the promise says.
    pub kind: PromiseKind,
    /// The rules that derive `broken`.
    pub rules: Vec<Item>,
}

/// What a promise says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PromiseKind {
    /// Facts that agree in these columns are equal. A location in the first column counts as a column.
    Key(Vec<usize>),
    /// Once the named relation has a matching fact, no new facts come.
    Seal(Name),
}

/// Returns the promises of a program, and the relations that are needed to check them.
pub fn promises(trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) -> (Vec<Promise>, Vec<String>) {
    let declared = || {
        trees.iter().flat_map(|tree| &tree.items).filter_map(|item| match &item.kind {
            ItemKind::Declaration(declaration @ (Declaration::Key(_) | Declaration::Seal(..))) => Some(declaration),
            _ => None,
        })
    };
    let mut promises = Vec::new();
    if declared().next().is_none() {
        return (promises, Vec::new());
    }
    let mut relations = Relations::of(trees);
    let first_column = !trees.iter().any(Ast::marks_locations);
    for declaration in declared() {
        match declaration {
            Declaration::Key(atoms) => {
                for atom in atoms {
                    if !is_known("key", atom, &relations, diagnostics) {
                        continue;
                    }
                    let Some(columns) = key_columns(atom, first_column) else {
                        let message = format!("this does not identify a fact of `{}`", atom.name.text);
                        let finding = Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, "not a key");
                        let is_whole = !atom.arguments.iter().any(|one| term(one) == Some(&TermKind::Anonymous));
                        let help = if is_whole {
                            "facts that agree in all columns are always equal: write `_` for the columns outside the key, \
                             such as `key r(K, _);`"
                        } else {
                            "write a different variable for each column of the key, and `_` for the others: `key r(K, _);`"
                        };
                        diagnostics.push(finding.help(help));
                        continue;
                    };
                    let broken = relations.fresh(&format!("{}_key", atom.name.text));
                    let rules = plain_at(&key_rules(atom, &columns, &broken, &relations), atom.span);
                    promises.push(Promise { about: atom.name.clone(), broken, kind: PromiseKind::Key(columns), rules });
                }
            }
            Declaration::Seal(left, right) => {
                let known = [left, right].into_iter().all(|atom| is_known("seal", atom, &relations, diagnostics));
                if !known {
                    continue;
                }
                let bound = variables(left);
                let free = variables(right).into_iter().find(|name| !bound.contains(name));
                if free.is_some() || left.time.is_some() || right.time.is_some() {
                    let message = "the right side of this seal does not say which facts are complete".to_string();
                    let finding = Diagnostic::at(codes::WRONG_COLUMNS, right.span, message, "not bound on the left");
                    diagnostics.push(finding.help("use only variables of the left side, without `@`"));
                    continue;
                }
                let broken = relations.fresh(&format!("{}_late", left.name.text));
                let rules = plain_at(&seal_rules(left, right, &broken, &mut relations), left.span);
                let kind = PromiseKind::Seal(right.name.clone());
                promises.push(Promise { about: left.name.clone(), broken, kind, rules });
            }
            _ => {}
        }
    }
    (promises, relations.added)
}

/// Replaces promises by the rules that check them, and by `never` declarations. A key of an input relation stays,
/// because it is an assumption about the input.
pub fn written_out(trees: &[Ast], is_input: impl Fn(&str) -> bool) -> Vec<Item> {
    let (promises, _) = promises(trees, &mut Vec::new());
    let mut items = Vec::new();
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let is_assumption = match &item.kind {
            ItemKind::Declaration(Declaration::Key(atoms)) => atoms.iter().all(|atom| is_input(&atom.name.text)),
            ItemKind::Declaration(Declaration::Seal(..)) => false,
            _ => true,
        };
        if is_assumption {
            items.push(item.clone());
            continue;
        }
        let span = item.span;
        let inside = |name: &Name| name.span.file == span.file && (span.start..span.end).contains(&name.span.start);
        let mut generated = Vec::new();
        for promise in promises.iter().filter(|promise| inside(&promise.about)) {
            generated.extend(promise.rules.clone());
            generated.extend(plain_at(&format!("never {};", promise.broken), span));
        }
        replace(&mut items, item.clone(), generated);
    }
    items
}

fn is_known(word: &str, atom: &Atom, relations: &Relations, diagnostics: &mut Vec<Diagnostic>) -> bool {
    match relations.arguments(&atom.name.text) {
        None => diagnostics.push(not_declared(word, &atom.name)),
        Some(count) if count != atom.arguments.len() => {
            let message = format!("`{}` has {count} columns, not {}", atom.name.text, atom.arguments.len());
            let finding = Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, "the wrong number of columns");
            diagnostics.push(finding.help("write one variable or `_` for each column"));
        }
        Some(_) => return true,
    }
    false
}

/// Returns the columns of a key, or `None` if the atom does not describe one. A location always belongs to the key.
fn key_columns(atom: &Atom, first_column: bool) -> Option<Vec<usize>> {
    let mut names = BTreeSet::new();
    let mut columns = Vec::new();
    for (number, argument) in atom.arguments.iter().enumerate() {
        match term(argument)? {
            TermKind::Variable(name) if names.insert(name) => columns.push(number),
            TermKind::Anonymous if first_column && number == 0 => columns.push(number),
            TermKind::Anonymous => {}
            _ => return None,
        }
    }
    (atom.location.is_none() && atom.time.is_none() && columns.len() < atom.arguments.len()).then_some(columns)
}

fn term(argument: &Argument) -> Option<&TermKind> {
    match argument {
        Argument::Expr(expr) => match &expr.kind {
            ExprKind::Term(kind) => Some(kind),
            _ => None,
        },
        Argument::Aggregate(_) => None,
    }
}

fn variables(atom: &Atom) -> Vec<&str> {
    let names = atom.arguments.iter().filter_map(|argument| match term(argument) {
        Some(TermKind::Variable(name)) => Some(name.as_str()),
        _ => None,
    });
    names.collect()
}

/// One rule for each column outside the key: `r_key(K) :- r(K, A), r(K, B), A != B;`.
fn key_rules(atom: &Atom, columns: &[usize], broken: &str, relations: &Relations) -> String {
    let names = numbered("K", columns.len());
    let key = names.join(", ");
    let others = (0..atom.arguments.len()).filter(|column| !columns.contains(column));
    let rule = |other: usize| {
        let side = |value: &str| {
            let mut key = names.iter();
            let arguments = (0..atom.arguments.len()).map(|column| match columns.contains(&column) {
                true => key.next().map_or("_", String::as_str),
                false if column == other => value,
                false => "_",
            });
            format!(
                "{}{}({})",
                relations.final_value(&atom.name.text),
                atom.name.text,
                arguments.collect::<Vec<_>>().join(", ")
            )
        };
        format!("{broken}({key}) :- {}, {}, A != B;\n", side("A"), side("B"))
    };
    others.map(rule).collect()
}

/// Remembers both sides, even if the node restarts. A fact is late if the seal held in an earlier step and the fact did
/// not.
fn seal_rules(left: &Atom, right: &Atom, broken: &str, relations: &mut Relations) -> String {
    let before = relations.fresh(&format!("{}_before", left.name.text));
    let sealed = relations.fresh(&format!("{}_sealed", left.name.text));
    let names = variables(left);
    let fresh = |number: usize| {
        let mut name = format!("L{number}");
        while names.contains(&name.as_str()) {
            name.push('_');
        }
        name
    };
    let columns = left.arguments.iter().enumerate().map(|(number, argument)| match term(argument) {
        Some(TermKind::Anonymous) => fresh(number + 1),
        _ => argument.to_string(),
    });
    let columns = columns.collect::<Vec<_>>().join(", ");
    let shared = variables(right).join(", ");
    let left = format!("{}{}", relations.final_value(&left.name.text), left.name.text);
    let right = format!("{}{right}", relations.final_value(&right.name.text));
    format!(
        "durable {before}, {sealed};\n\
         {before}({columns})@next :- {before}({columns});\n\
         {before}({columns})@next :- {left}({columns});\n\
         {sealed}({shared})@next :- {sealed}({shared});\n\
         {sealed}({shared})@next :- {right};\n\
         {broken}({columns}) :- {left}({columns}), {sealed}({shared}), notin {before}({columns});\n"
    )
}
