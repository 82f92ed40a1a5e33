//! Desugars the *promises* `key` and `seal` into invariants (semantics §1, *Shorthands*).
//!
//! `key r(K, _);` promises a functional dependency, and `seal r(E, _) :- closed(E);` promises that
//! no new fact matches `r(E, _)` once `closed(E)` has held. Each promise gets a relation that has a
//! fact as soon as it is broken, which is then checked like `never`. The resolver adds these rules
//! to a program, and `watershed expand` prints them.

use super::names::distinct_variables;
use super::{
    RelationCatalog, VariableNames, as_term, not_declared, numbered_variables, parse_generated,
    rewrite_items,
};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{
    Argument, Ast, Atom, Declaration, ExprKind, Helper, HelperKind, Item, ItemKind, Name, Term,
    TermKind, all_items,
};
use crate::syntax::visit::{change, read};
use itertools::Itertools;
use std::collections::BTreeSet;

/// A `key` or `seal` declaration, with the relation that has a fact if the promise is broken.
pub struct DesugaredPromise {
    /// The relation that the promise is about.
    pub relation: Name,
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

/// Returns the valid promises of a program, and the names of the helper relations that check them.
/// Invalid promises are reported in `diagnostics`.
pub fn promises(
    trees: &[Ast],
    diagnostics: &mut Vec<Diagnostic>,
) -> (Vec<DesugaredPromise>, Vec<Helper>) {
    if !all_items(trees).any(is_promise) {
        return (Vec::new(), Vec::new());
    }

    let mut relations = RelationCatalog::collect(trees);
    let mut promises = Vec::new();
    let mut record = |result: Result<DesugaredPromise, Box<Diagnostic>>| match result {
        Ok(promise) => promises.push(promise),
        Err(error) => diagnostics.push(*error),
    };
    for item in all_items(trees) {
        match &item.kind {
            ItemKind::Declaration(Declaration::Key(atoms)) => {
                for atom in atoms {
                    record(expand_key(atom, &mut relations));
                }
            }
            ItemKind::Declaration(Declaration::Seal(left, right)) => {
                record(expand_seal(left, right, &mut relations));
            }
            _ => {}
        }
    }
    (promises, relations.added)
}

/// Returns the items of all trees, with each promise replaced by its rules and a `never`
/// declaration. A key of an input relation stays, because it is an assumption about the input.
pub fn desugared_items(trees: &[Ast], is_input: impl Fn(&str) -> bool) -> Vec<Item> {
    // Invalid promises are for the resolver to report, so the diagnostics are discarded.
    let (promises, _) = promises(trees, &mut Vec::new());
    let mut items = all_items(trees).cloned().collect();
    rewrite_items(&mut items, |item| expand_item(item, &promises, &is_input));
    items
}

fn is_promise(item: &Item) -> bool {
    matches!(item.kind, ItemKind::Declaration(Declaration::Key(_) | Declaration::Seal(..)))
}

/// Returns the items that replace `item`, or `None` if it declares no promise.
fn expand_item(
    item: &Item,
    promises: &[DesugaredPromise],
    is_input: &dyn Fn(&str) -> bool,
) -> Option<Vec<Item>> {
    if !is_promise(item) {
        return None;
    }

    let mut generated = Vec::new();
    if let ItemKind::Declaration(Declaration::Key(atoms)) = &item.kind {
        let assumed: Vec<Atom> =
            atoms.iter().filter(|atom| is_input(&atom.name.text)).cloned().collect();
        if !assumed.is_empty() {
            let declaration = ItemKind::Declaration(Declaration::Key(assumed));
            generated.push(super::generated_item(declaration, item.span));
        }
    }

    for promise in promises {
        if !promise.relation.span.starts_within(item.span) {
            continue;
        }
        let is_assumed =
            matches!(promise.kind, PromiseKind::Key(_)) && is_input(&promise.relation.text);
        if !is_assumed {
            generated.extend(promise.rules.clone());
            generated.extend(parse_generated(&format!("never {};", promise.broken), item.span));
        }
    }
    Some(generated)
}

/// Checks that the program has the relation of `atom`, with as many columns.
fn check_arity(
    keyword: &str,
    atom: &Atom,
    relations: &RelationCatalog,
) -> Result<(), Box<Diagnostic>> {
    let name = &atom.name;
    let arity = relations.arity(&name.text).ok_or_else(|| not_declared(keyword, name))?;
    if arity != atom.arguments.len() {
        let message = format!("`{name}` has {arity} columns, not {}", atom.arguments.len());
        let help = "write one variable or `_` for each column";
        return Err(column_error(atom, &message, "wrong number of columns", help));
    }
    Ok(())
}

fn column_error(atom: &Atom, message: &str, label: &str, help: &str) -> Box<Diagnostic> {
    Box::new(Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, label).help(help))
}

fn expand_key(
    atom: &Atom,
    relations: &mut RelationCatalog,
) -> Result<DesugaredPromise, Box<Diagnostic>> {
    check_arity("key", atom, relations)?;
    let columns = key_columns(atom, relations.first_column).ok_or_else(|| not_a_key(atom))?;
    let broken = relations.helper(HelperKind::Property, &atom.name.text, "key");
    let rules = parse_generated(&key_rules(atom, &columns, &broken, relations), atom.span);
    Ok(DesugaredPromise {
        relation: atom.name.clone(),
        broken,
        kind: PromiseKind::Key(columns),
        rules,
    })
}

/// Returns the columns of a key, or `None` if the atom does not describe one. A location always
/// belongs to the key.
fn key_columns(atom: &Atom, first_column: bool) -> Option<Vec<usize>> {
    if atom.location.is_some() || atom.time.is_some() {
        return None;
    }

    let mut names = BTreeSet::new();
    let mut columns = Vec::new();
    for (column, argument) in atom.arguments.iter().enumerate() {
        match as_term(argument)? {
            TermKind::Variable(name) if !names.contains(name) => {
                names.insert(name);
                columns.push(column);
            }
            TermKind::Anonymous if first_column && column == 0 => columns.push(column),
            TermKind::Anonymous => {}
            _ => return None,
        }
    }
    // A key of all columns would promise nothing.
    if columns.len() < atom.arguments.len() { Some(columns) } else { None }
}

fn not_a_key(atom: &Atom) -> Box<Diagnostic> {
    let message = format!("this does not identify a fact of `{}`", atom.name);
    let has_wildcard =
        atom.arguments.iter().any(|argument| as_term(argument) == Some(&TermKind::Anonymous));
    let help = if has_wildcard {
        "write a different variable for each column of the key, and `_` for the others: \
         `key r(K, _);`"
    } else {
        "facts that agree in all columns are always equal: write `_` for the columns outside the \
         key, such as `key r(K, _);`"
    };
    column_error(atom, &message, "not a key", help)
}

/// Returns one rule for each column outside the key: `r_key(K) :- r(K, A), r(K, B), A != B;`.
fn key_rules(
    atom: &Atom,
    key_columns: &[usize],
    broken: &str,
    relations: &RelationCatalog,
) -> String {
    let name = &atom.name.text;
    let exact = relations.exact_prefix(name);
    let key_variables = numbered_variables("K", key_columns.len());
    let key = key_variables.join(", ");

    let mut pattern = vec!["_"; atom.arguments.len()];
    for (&column, variable) in key_columns.iter().zip(&key_variables) {
        pattern[column] = variable;
    }
    let atom_binding = |column: usize, variable: &str| {
        let mut arguments = pattern.clone();
        arguments[column] = variable;
        format!("{exact}{name}({})", arguments.join(", "))
    };

    let mut rules = String::new();
    for column in (0..pattern.len()).filter(|column| !key_columns.contains(column)) {
        let first = atom_binding(column, "A");
        let second = atom_binding(column, "B");
        rules.push_str(&format!("{broken}({key}) :- {first}, {second}, A != B;\n"));
    }
    rules
}

/// Desugars `seal left :- right;`.
fn expand_seal(
    left: &Atom,
    right: &Atom,
    relations: &mut RelationCatalog,
) -> Result<DesugaredPromise, Box<Diagnostic>> {
    check_arity("seal", left, relations)?;
    check_arity("seal", right, relations)?;

    let mut left = left.clone();
    let mut right = right.clone();
    let mut variables = VariableNames::default();
    for side in [&left, &right] {
        read::Visitor(|part| variables.record(&part)).atom(side);
    }
    let location = common_location(&left, &right, relations.first_column, &mut variables)?;
    for side in [&mut left, &mut right] {
        set_location(side, location.clone(), relations.first_column);
    }

    let bound = distinct_variables([&left]);
    let has_unbound = distinct_variables([&right]).iter().any(|name| !bound.contains(name));
    if has_unbound || left.time.is_some() || right.time.is_some() {
        let message = "the right side of this seal does not say which facts are complete";
        let help = "use only variables of the left side, without `@`";
        return Err(column_error(&right, message, "not bound on the left", help));
    }

    name_wildcards(&mut left, &mut variables);
    let broken = relations.helper(HelperKind::Property, &left.name.text, "late");
    let rules = parse_generated(&seal_rules(&left, &right, &broken, relations), left.span);
    Ok(DesugaredPromise { relation: left.name, broken, kind: PromiseKind::Seal(right.name), rules })
}

/// Returns the location for both sides of a seal. If neither names one, the first-column spelling
/// needs a fresh variable, whereas the hash spelling needs nothing.
fn common_location(
    left: &Atom,
    right: &Atom,
    first_column: bool,
    variables: &mut VariableNames,
) -> Result<Option<TermKind>, Box<Diagnostic>> {
    if first_column && (left.location.is_some() || right.location.is_some()) {
        let message = "this seal has a location with `#`";
        let help = "no rule or fact of this program has a `#`, so the first column is the location";
        return Err(column_error(right, message, "expected no `#` in the seal", help));
    }

    match (named_location(left, first_column), named_location(right, first_column)) {
        (Some(on_left), Some(on_right)) if on_left != on_right => {
            let message = "the sides of this seal have different locations";
            let help = "a seal applies to one node: write the same location on both sides";
            Err(column_error(right, message, &format!("expected `{on_left}`"), help))
        }
        (Some(location), _) | (None, Some(location)) => Ok(Some(location.clone())),
        (None, None) if first_column => Ok(Some(TermKind::Variable(variables.fresh("Node")))),
        (None, None) => Ok(None),
    }
}

/// Returns the location of an atom, unless it is missing or `_`.
fn named_location(atom: &Atom, first_column: bool) -> Option<&TermKind> {
    let location = if first_column {
        as_term(atom.arguments.first()?)?
    } else {
        &atom.location.as_ref()?.kind
    };
    if *location == TermKind::Anonymous { None } else { Some(location) }
}

fn set_location(atom: &mut Atom, location: Option<TermKind>, first_column: bool) {
    if !first_column {
        atom.location = location.map(|kind| Term { kind, span: atom.span });
    } else if let Some(location) = location
        && let Some(Argument::Expr(first)) = atom.arguments.first_mut()
        && let ExprKind::Term(term) = &mut first.kind
    {
        *term = location;
    }
}

/// Replaces each `_` by a fresh variable that is named after its position, so that `r(E, _)`
/// becomes `r(E, L2)`.
fn name_wildcards(atom: &mut Atom, variables: &mut VariableNames) {
    // The visitor starts with the `#` location, if there is one.
    let mut position = if atom.location.is_some() { 0 } else { 1 };
    let mut visitor = change::Visitor(|part: change::Part<'_>| {
        let change::Part::Term(term, _) = part else { return };
        if *term == TermKind::Anonymous {
            *term = TermKind::Variable(variables.fresh(&format!("L{position}")));
        }
        position += 1;
    });
    visitor.atom(atom);
}

/// Returns the rules that check a seal. `r_before` and `r_sealed` remember the matches of its left
/// and right side in earlier steps, even if the node restarts. A fact is late if it first appears
/// after a step in which the matching right side held:
///
/// ```text
/// r_late(E, L2) :- r(E, L2), r_sealed(E), notin r_before(E, L2);
/// ```
fn seal_rules(left: &Atom, right: &Atom, broken: &str, relations: &mut RelationCatalog) -> String {
    let before = relations.helper(HelperKind::Property, &left.name.text, "before");
    let sealed = relations.helper(HelperKind::Property, &left.name.text, "sealed");

    // The columns of `r_sealed` are the variables that both sides share, after the location.
    let mut shared: Vec<String> =
        distinct_variables([right]).into_iter().map(String::from).collect();
    if relations.first_column
        && let Some(location) = right.arguments.first()
    {
        let location = location.to_string();
        shared.retain(|name| *name != location);
        shared.insert(0, location);
    }

    let any_columns = numbered_variables("X", left.arguments.len()).join(", ");
    let any_shared = numbered_variables("X", shared.len()).join(", ");
    let columns = left.arguments.iter().join(", ");
    let shared = shared.join(", ");
    let left = format!("{}{left}", relations.exact_prefix(&left.name.text));
    let right = format!("{}{right}", relations.exact_prefix(&right.name.text));
    format!(
        "durable {before}, {sealed};\n\
         {before}({any_columns})@next :- {before}({any_columns});\n\
         {before}({columns})@next :- {left};\n\
         {sealed}({any_shared})@next :- {sealed}({any_shared});\n\
         {sealed}({shared})@next :- {right};\n\
         {broken}({columns}) :- {left}, {sealed}({shared}), notin {before}({columns});\n"
    )
}
