//! Rules that find broken promises: `key` and `seal` declarations (semantics §1, *Shorthands*).
//!
//! For each promise there is a relation that has a fact as soon as the promise is broken. So a
//! promise is checked like `never`. The resolver adds these rules to a program, and
//! `watershed expand` prints them.

use super::{Relations, Variables, not_declared, numbered, plain_at, replace, term};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{
    Argument, Ast, Atom, Declaration, Expr, ExprKind, Item, ItemKind, Name, Term, TermKind,
};
use crate::syntax::visit::{change, read};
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
    /// Facts that agree in these columns are equal. A location in the first column counts as a
    /// column.
    Key(Vec<usize>),
    /// Once the named relation has a matching fact, no new facts come.
    Seal(Name),
}

/// Returns the promises of a program, and the relations that are needed to check them.
pub fn promises(trees: &[Ast], diagnostics: &mut Vec<Diagnostic>) -> (Vec<Promise>, Vec<String>) {
    let declared = || {
        trees.iter().flat_map(|tree| &tree.items).filter_map(|item| match &item.kind {
            ItemKind::Declaration(declaration @ (Declaration::Key(_) | Declaration::Seal(..))) => {
                Some(declaration)
            }
            _ => None,
        })
    };
    let mut promises = Vec::new();
    if declared().next().is_none() {
        return (promises, Vec::new());
    }
    let mut relations = Relations::of(trees);
    for declaration in declared() {
        match declaration {
            Declaration::Key(atoms) => {
                for atom in atoms {
                    if !is_known("key", atom, &relations, diagnostics) {
                        continue;
                    }
                    let Some(columns) = key_columns(atom, relations.first_column) else {
                        let message =
                            format!("this does not identify a fact of `{}`", atom.name.text);
                        let finding =
                            Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, "not a key");
                        let is_whole = !atom
                            .arguments
                            .iter()
                            .any(|one| term(one) == Some(&TermKind::Anonymous));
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
                    let rules =
                        plain_at(&key_rules(atom, &columns, &broken, &relations), atom.span);
                    promises.push(Promise {
                        about: atom.name.clone(),
                        broken,
                        kind: PromiseKind::Key(columns),
                        rules,
                    });
                }
            }
            Declaration::Seal(left, right) => {
                let known = [left, right]
                    .into_iter()
                    .all(|atom| is_known("seal", atom, &relations, diagnostics));
                if !known {
                    continue;
                }
                let sides = match seal_sides(left, right, relations.first_column) {
                    Ok(sides) => sides,
                    Err(finding) => {
                        diagnostics.push(*finding);
                        continue;
                    }
                };
                let broken = relations.fresh(&format!("{}_late", left.name.text));
                let rules = plain_at(&seal_rules(sides, &broken, &mut relations), left.span);
                let kind = PromiseKind::Seal(right.name.clone());
                promises.push(Promise { about: left.name.clone(), broken, kind, rules });
            }
            _ => {}
        }
    }
    (promises, relations.added)
}

/// Replaces promises by the rules that check them, and by `never` declarations. A key of an input
/// relation stays, because it is an assumption about the input.
pub fn written_out(trees: &[Ast], is_input: impl Fn(&str) -> bool) -> Vec<Item> {
    let (promises, _) = promises(trees, &mut Vec::new());
    let mut items = Vec::new();
    for item in trees.iter().flat_map(|tree| &tree.items) {
        let mut generated = Vec::new();
        match &item.kind {
            ItemKind::Declaration(Declaration::Key(atoms)) => {
                let assumed: Vec<Atom> =
                    atoms.iter().filter(|atom| is_input(&atom.name.text)).cloned().collect();
                if !assumed.is_empty() {
                    generated.push(super::item(
                        ItemKind::Declaration(Declaration::Key(assumed)),
                        item.span,
                    ));
                }
            }
            ItemKind::Declaration(Declaration::Seal(..)) => {}
            _ => {
                items.push(item.clone());
                continue;
            }
        }
        let span = item.span;
        let inside = |name: &Name| {
            name.span.file == span.file && (span.start..span.end).contains(&name.span.start)
        };
        let is_assumed = |promise: &Promise| {
            matches!(promise.kind, PromiseKind::Key(_)) && is_input(&promise.about.text)
        };
        for promise in
            promises.iter().filter(|promise| inside(&promise.about) && !is_assumed(promise))
        {
            generated.extend(promise.rules.clone());
            generated.extend(plain_at(&format!("never {};", promise.broken), span));
        }
        replace(&mut items, item.clone(), generated);
    }
    items
}

fn is_known(
    word: &str,
    atom: &Atom,
    relations: &Relations,
    diagnostics: &mut Vec<Diagnostic>,
) -> bool {
    match relations.arguments(&atom.name.text) {
        None => diagnostics.push(not_declared(word, &atom.name)),
        Some(count) if count != atom.arguments.len() => {
            let message =
                format!("`{}` has {count} columns, not {}", atom.name.text, atom.arguments.len());
            let finding =
                Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, "wrong number of columns");
            diagnostics.push(finding.help("write one variable or `_` for each column"));
        }
        Some(_) => return true,
    }
    false
}

/// Returns the columns of a key, or `None` if the atom does not describe one. A location always
/// belongs to the key.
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
    (atom.location.is_none() && atom.time.is_none() && columns.len() < atom.arguments.len())
        .then_some(columns)
}

/// Returns the distinct variables of an atom, in source order.
fn variables<'a>(atom: &'a Atom) -> Vec<&'a str> {
    let mut names = Vec::new();
    let see = |part: read::Part<'a>| match part.variable() {
        Some(name) if !names.contains(&name) => names.push(name),
        _ => {}
    };
    read::Visitor(see).atom(atom);
    names
}

/// One rule for each column outside the key: `r_key(K) :- r(K, A), r(K, B), A != B;`.
fn key_rules(atom: &Atom, columns: &[usize], broken: &str, relations: &Relations) -> String {
    let names = numbered("K", columns.len());
    let key = names.join(", ");
    let others = (0..atom.arguments.len()).filter(|column| !columns.contains(column));
    let rule = |other: usize| {
        let side = |value: &str| {
            let mut key = names.iter();
            let arguments =
                (0..atom.arguments.len()).map(|column| match columns.contains(&column) {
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

/// Returns both sides of a seal with the same location, and with a new variable for each `_` on the
/// left.
fn seal_sides(left: &Atom, right: &Atom, first_column: bool) -> Result<[Atom; 2], Box<Diagnostic>> {
    let wrong = |message: &str, label: &str, help: &str| {
        Err(Box::new(Diagnostic::at(codes::WRONG_COLUMNS, right.span, message, label).help(help)))
    };
    if first_column && (left.location.is_some() || right.location.is_some()) {
        let help = "no rule or fact of this program has a `#`, so the first column is the location";
        return wrong("this seal has a location with `#`", "expected no `#` in the seal", help);
    }
    let mut names = Variables::default();
    [left, right].into_iter().for_each(|side| read::Visitor(|part| names.see(&part)).atom(side));
    let place = |side: &Atom| {
        let written = if first_column {
            side.arguments.first().and_then(term)
        } else {
            side.location.as_ref().map(|at| &at.kind)
        };
        written.filter(|kind| **kind != TermKind::Anonymous).cloned()
    };
    let location = match (place(left), place(right)) {
        (Some(one), Some(other)) if one != other => {
            let help = "a seal applies to one node: write the same location on both sides";
            return wrong(
                "the sides of this seal have different locations",
                &format!("expected `{one}`"),
                help,
            );
        }
        (one, other) => {
            one.or(other).or_else(|| first_column.then(|| TermKind::Variable(names.fresh("Node"))))
        }
    };
    let [mut left, right] = [left, right].map(|side| {
        let mut side = side.clone();
        match (side.arguments.first_mut(), &location) {
            (Some(Argument::Expr(Expr { kind: ExprKind::Term(first), .. })), Some(location))
                if first_column =>
            {
                *first = location.clone();
            }
            _ if first_column => {}
            _ => side.location = location.clone().map(|kind| Term { kind, span: side.span }),
        }
        side
    });
    let bound = variables(&left);
    if variables(&right).iter().any(|name| !bound.contains(name))
        || left.time.is_some()
        || right.time.is_some()
    {
        let message = "the right side of this seal does not say which facts are complete";
        return wrong(
            message,
            "not bound on the left",
            "use only variables of the left side, without `@`",
        );
    }
    let mut number = usize::from(left.location.is_none());
    let name = |part: change::Part<'_>| {
        let change::Part::Term(kind, _) = part else { return };
        if *kind == TermKind::Anonymous {
            *kind = TermKind::Variable(names.fresh(&format!("L{number}")));
        }
        number += 1;
    };
    change::Visitor(name).atom(&mut left);
    Ok([left, right])
}

/// Remembers both sides, even if the node restarts. A fact is late if the seal held in an earlier
/// step and the fact did not.
fn seal_rules([left, right]: [Atom; 2], broken: &str, relations: &mut Relations) -> String {
    let before = relations.fresh(&format!("{}_before", left.name.text));
    let sealed = relations.fresh(&format!("{}_sealed", left.name.text));
    let columns: Vec<String> = left.arguments.iter().map(Argument::to_string).collect();
    let location =
        right.arguments.first().filter(|_| relations.first_column).map(Argument::to_string);
    let others = variables(&right)
        .into_iter()
        .map(str::to_string)
        .filter(|name| Some(name) != location.as_ref());
    let shared: Vec<String> = location.iter().cloned().chain(others).collect();
    let [any_columns, any_shared] =
        [&columns, &shared].map(|list| numbered("X", list.len()).join(", "));
    let (columns, shared) = (columns.join(", "), shared.join(", "));
    let [left, right] =
        [left, right].map(|side| format!("{}{side}", relations.final_value(&side.name.text)));
    format!(
        "durable {before}, {sealed};\n\
         {before}({any_columns})@next :- {before}({any_columns});\n\
         {before}({columns})@next :- {left};\n\
         {sealed}({any_shared})@next :- {sealed}({any_shared});\n\
         {sealed}({shared})@next :- {right};\n\
         {broken}({columns}) :- {left}, {sealed}({shared}), notin {before}({columns});\n"
    )
}
