//! Names for values: `const quorum = 2;`.

use super::{Rank, Role};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::{SourceMap, Span};
use crate::syntax::ast::{Ast, Declaration, ItemKind, TermKind, Time};
use crate::syntax::parser;
use crate::syntax::visit::change::{Part, parts};
use crate::syntax::visit::read;
use std::collections::{BTreeMap, BTreeSet};

/// The names that stand for values or for nodes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Definitions {
    /// The value of each name that `const` declares. No value is such a name itself.
    values: BTreeMap<String, TermKind>,
    /// The values from `--const`, such as `n=5`, in order of their names.
    pub given: Vec<String>,
    /// The names that rules or assumptions use, with their values, such as `quorum = 2`.
    pub used: Vec<String>,
    /// The roles, in order of declaration.
    pub roles: Vec<Role>,
}

impl Definitions {
    /// Reads the declarations of a program. `ranks` has the rank of each tree, and `given` the
    /// texts after `--const`.
    pub(super) fn declared(
        trees: &[Ast],
        ranks: &[Rank],
        given: &[&str],
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Self {
        let mut written: BTreeMap<&str, (Rank, Span, &TermKind)> = BTreeMap::new();
        for (tree, &rank) in trees.iter().zip(ranks) {
            for item in &tree.items {
                let ItemKind::Declaration(Declaration::Const(list)) = &item.kind else { continue };
                for (name, value) in list {
                    match written.get(name.text.as_str()) {
                        Some((known, before, _)) if *known == rank => {
                            let message = format!("`{}` has two values", name.text);
                            let finding = Diagnostic::at(
                                codes::TWO_VALUES,
                                name.span,
                                message,
                                "the second value",
                            );
                            let help = "remove one of the two, or give the value in a file that you name after this one";
                            diagnostics.push(finding.with(*before, "the first value").help(help));
                        }
                        Some((known, ..)) if *known > rank => {}
                        _ => drop(written.insert(&name.text, (rank, name.span, &value.kind))),
                    }
                }
            }
        }
        let declared: Vec<&str> = written.keys().copied().collect();
        let given = given_values(given, &declared, diagnostics);
        for (name, (.., value)) in &mut written {
            *value = given.get(*name).unwrap_or(value);
        }
        let mut values = BTreeMap::new();
        for (&name, &(_, span, first)) in &written {
            // A constant may stand for another one. Only a cycle makes a chain longer than the
            // list.
            let next = |value: &&TermKind| written.get(value.symbol()?).map(|&(.., next)| next);
            match std::iter::successors(Some(first), next)
                .take(written.len())
                .find(|value| next(value).is_none())
            {
                Some(value) => drop(values.insert(name.to_string(), value.clone())),
                None => {
                    let message =
                        format!("`{name}` has no value, because its definition is cyclic");
                    let finding =
                        Diagnostic::at(codes::NO_VALUE, span, message, "expected a value");
                    diagnostics.push(
                        finding.help("give one of these names an integer or a non-`const` symbol"),
                    );
                }
            }
        }
        let given = given.iter().map(|(name, value)| format!("{name}={value}")).collect();
        Definitions { used: used(trees, &values), values, given, roles: Vec::new() }
    }

    /// Returns the definitions of a program whose shorthands are written out.
    pub fn of(trees: &[Ast]) -> Self {
        trees.first().map(|tree| tree.definitions.clone()).unwrap_or_default()
    }

    /// Iterates over the declared names.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// Replaces all declared names in a tree by their values.
    pub fn apply(&self, tree: &mut Ast) {
        if !self.values.is_empty() {
            parts(&mut tree.items, |part| self.replace(part));
        }
    }

    /// Replaces a part by its value if it is a declared name.
    pub fn replace(&self, part: Part<'_>) {
        match part {
            Part::Term(term, _) => self.replace_term(term),
            Part::Time(time) => {
                let Time::Named(name) = &*time else { return };
                let value = self.values.get(name).and_then(|value| value.constant()?.integer());
                if let Some(step) = value.and_then(|step| u64::try_from(step).ok()) {
                    *time = Time::At(step);
                }
            }
            Part::Span(_) | Part::Aggregated(_) | Part::Relation(_) | Part::Type(_) => {}
        }
    }

    /// Replaces a term by its value if it is a declared name.
    pub fn replace_term(&self, term: &mut TermKind) {
        if let Some(value) = term.symbol().and_then(|name| self.values.get(name)) {
            *term = value.clone();
        }
    }
}

/// Returns [`Definitions::used`]. The size of a role and the limit of a `may` rule do not count,
/// because proofs vary them.
fn used(trees: &[Ast], values: &BTreeMap<String, TermKind>) -> Vec<String> {
    let mut used = BTreeSet::new();
    let mut note = |part: read::Part<'_>| {
        if let read::Part::Term(term, _) = part
            && let Some((name, value)) = term.symbol().and_then(|name| values.get_key_value(name))
        {
            used.insert(format!("{name} = {value}"));
        }
    };
    for item in trees.iter().flat_map(|tree| &tree.items) {
        match &item.kind {
            ItemKind::Rule(rule) => {
                read::Visitor(&mut note).atom(&rule.head);
                read::Visitor(&mut note).literals(&rule.body);
            }
            ItemKind::Fact(_)
            | ItemKind::Declaration(
                Declaration::Const(_) | Declaration::Nodes(_) | Declaration::Roles(_),
            ) => {}
            _ => read::parts([item], &mut note),
        }
    }
    used.into_iter().collect()
}

/// Reads the texts after `--const`. Each must give a value to one of the `declared` names.
fn given_values(
    texts: &[&str],
    declared: &[&str],
    diagnostics: &mut Vec<Diagnostic>,
) -> BTreeMap<String, TermKind> {
    let mut values = BTreeMap::new();
    for text in texts {
        let (message, help) = match given_value(text) {
            None if text.contains("..") => (
                format!("expected a name and a single value after `--const`, found `{text}`"),
                "give one value, as in `--const n=5`; only `watershed check` takes a range such as `n=2..5`"
                    .to_string(),
            ),
            None => (
                format!("expected a name and a value after `--const`, found `{text}`"),
                "write an integer or a symbol, and repeat the option for each name: `--const n=5`".to_string(),
            ),
            Some((name, _)) if !declared.contains(&name.as_str()) => (
                format!("`--const` names `{name}`, but the program declares no such constant"),
                match declared {
                    [] => format!("declare it in the program: `const {name} = 1;`"),
                    _ => format!("the program has these constants: {}", declared.join(", ")),
                },
            ),
            Some((name, value)) => match values.insert(name.clone(), value) {
                Some(_) => (format!("`--const` gives `{name}` two values"), "remove one of the two".to_string()),
                None => continue,
            },
        };
        diagnostics.push(Diagnostic::new(codes::BAD_CONSTANT, message).help(help));
    }
    values
}

fn given_value(text: &str) -> Option<(String, TermKind)> {
    let mut sources = SourceMap::new();
    let file = sources.add("<const>", format!("const {text};"));
    let (tree, findings) = parser::parse(&sources, file);
    let ([item], []) = (&tree.items[..], &findings[..]) else { return None };
    let ItemKind::Declaration(Declaration::Const(list)) = &item.kind else { return None };
    let [(name, value)] = &list[..] else { return None };
    Some((name.text.clone(), value.kind.clone()))
}
