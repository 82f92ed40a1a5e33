//! Resolves the atoms of `key` and `seal` declarations, which cannot introduce a relation.

use super::clauses::Resolver;
use super::not_declared;
use crate::tree::visit::Visit;
use crate::tree::{self, Location, Promise, PromiseKind, location_arguments};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Spelling;
use itertools::Itertools;
use syntax::ast::{Atom, Name, TermKind};

type Fallible<T> = Result<T, Box<Diagnostic>>;

impl Resolver<'_> {
    /// Resolves `key atom;`.
    pub(super) fn key(&mut self, atom: &Atom) -> Fallible<Promise> {
        let subject = self.promised_atom("key", atom)?;
        let is_role = self.definitions.roles.iter().any(|role| role.name.text == atom.name.text);
        if is_role || self.is_built_in_node(atom) {
            return Err(about_network(&atom.name).into());
        }
        if !is_key(atom, &subject) {
            return Err(not_a_key(atom));
        }
        Ok(Promise { subject, kind: PromiseKind::Key { is_implicit: false }, violations: None })
    }

    /// Resolves `seal left :- right;`.
    pub(super) fn seal(&mut self, left: &Atom, right: &Atom) -> Fallible<Promise> {
        let mut subject = self.promised_atom("seal", left)?;
        let mut condition = self.promised_atom("seal", right)?;
        if self.is_built_in_node(left) {
            return Err(about_network(&left.name).into());
        }
        let has_hash = left.location.is_some() || right.location.is_some();
        if has_hash && self.tree.spelling == Spelling::FirstColumn {
            let message = "this seal has a location with `#`";
            let help =
                "no rule or fact of this program has a `#`, so the first column is the location";
            return Err(column_error(right, message, "expected no `#` in the seal", help));
        }

        let location = common_location(&subject.location, &condition.location, right)?;
        subject.location = location.clone();
        condition.location = location;
        let is_bound = condition.variables().is_subset(&subject.variables());
        if !is_bound || left.time.is_some() || right.time.is_some() {
            let message = "the right side of this seal does not say which facts are complete";
            let help = "use only variables of the left side, without `@`";
            return Err(column_error(right, message, "not bound on the left", help));
        }
        Ok(Promise { subject, kind: PromiseKind::Seal(Box::new(condition)), violations: None })
    }

    /// Resolves an atom whose relation must exist, with as many columns.
    fn promised_atom(&mut self, keyword: &str, atom: &Atom) -> Fallible<tree::Atom> {
        let name = &atom.name;
        let arity = if self.is_built_in_node(atom) {
            1
        } else {
            let relation = self.tree.relations.named(&name.text);
            let relation = relation.ok_or_else(|| not_declared(keyword, name))?;
            self.tree.relations[relation].arity + location_arguments(self.tree.spelling)
        };
        if arity != atom.arguments.len() {
            let message = format!("`{name}` has {arity} columns, not {}", atom.arguments.len());
            let help = "write one variable or `_` for each column";
            return Err(column_error(atom, &message, "wrong number of columns", help));
        }
        Ok(self.atom(atom.clone()))
    }
}

/// Returns whether an atom has different variables for the key, and `_` for at least one column.
fn is_key(written: &Atom, resolved: &tree::Atom) -> bool {
    let terms = written.arguments.iter().map(|argument| argument.as_term());
    let mut named = terms.filter(|&term| term != Some(&TermKind::Anonymous));
    let mut columns = resolved.columns.iter();
    written.location.is_none()
        && written.time.is_none()
        && named.clone().all(|term| term.and_then(TermKind::variable).is_some())
        && named.by_ref().filter_map(|term| term?.variable()).all_unique()
        && columns.any(|column| column.as_term() == Some(&TermKind::Anonymous))
}

/// Returns the location for both sides of a seal, whose right side is `right`.
fn common_location(first: &Location, second: &Location, right: &Atom) -> Fallible<Location> {
    let is_named = |location: &&Location| location.is_written() && !location.is_anonymous();
    match Vec::from_iter([first, second].into_iter().filter(is_named))[..] {
        [] => Ok(Location::Omitted),
        [only] => Ok(only.clone()),
        _ if first.is_same_node(second) => Ok(first.clone()),
        _ => {
            let message = "the sides of this seal have different locations";
            let help = "a seal applies to one node: write the same location on both sides";
            Err(column_error(right, message, &format!("expected {}", first.show()), help))
        }
    }
}

fn column_error(atom: &Atom, message: &str, label: &str, help: &str) -> Box<Diagnostic> {
    Box::new(Diagnostic::at(codes::WRONG_COLUMNS, atom.span, message, label).help(help))
}

fn not_a_key(atom: &Atom) -> Box<Diagnostic> {
    let message = format!("this does not identify a fact of `{}`", atom.name);
    let has_wildcard =
        atom.arguments.iter().any(|argument| argument.as_term() == Some(&TermKind::Anonymous));
    let help = if has_wildcard {
        "write a different variable for each column of the key, and `_` for the others: \
         `key r(K, _);`"
    } else {
        "facts that agree in all columns are always equal: write `_` for the columns outside the \
         key, such as `key r(K, _);`"
    };
    column_error(atom, &message, "not a key", help)
}

fn about_network(name: &Name) -> Diagnostic {
    let message = format!("`{name}` describes the network, and is no relation of the program");
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "expected a relation")
        .help("to restrict the networks, write `assume never …`")
}
