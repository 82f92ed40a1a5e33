//! Rejects the programs whose [spelling](dedalus::program::Spelling) may be an accident (semantics
//! §1, *Location*).
//!
//! One `#` decides whether the first column of every relation is its location. So it must not be
//! missing from a program that was evidently not written for Molly, and in one that could have
//! been, it must not come from an unrelated question.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;
use syntax::ast::{
    Ast, Atom, Declaration, Fact, Item, ItemKind, Literal, Name, Shorthand, all_items,
};

/// The relation of a generated fact whose only purpose is to show the hash spelling. A printed
/// program gets one if it has lost the only items that showed it.
pub const LOCATION_MARKER: &str = "watershed_located";

/// The relations with which a program asks Molly's question (semantics §5).
const MOLLYS_GOAL: [&str; 2] = ["pre", "post"];

/// Adds a fact of [`LOCATION_MARKER`] to a rewritten program with a `#`, if it would otherwise be
/// rejected because it has lost its shorthands.
pub fn confirm_hash(tree: &mut Ast) {
    let trees = std::slice::from_ref(tree);
    if tree.marks_locations() && check(trees).is_some() {
        let span = tree.items[0].span;
        let atom = Atom::plain(Name { text: LOCATION_MARKER.to_string(), span }, Vec::new(), span);
        tree.items.push(Item::new(ItemKind::Fact(Fact { maybe: false, atom }), span));
    }
}

/// Returns an error if the spelling of a program is in doubt. It must still have its shorthands.
pub(super) fn check(trees: &[Ast]) -> Option<Diagnostic> {
    let first_hash = all_items(trees).find(|item| item.marks_locations());
    let extension = all_items(trees).find_map(|item| Some((extension(item)?, item.span)));
    match (first_hash, extension) {
        (None, Some((extension, span))) => Some(missing_hash(trees, extension, span)),
        (Some(item), None) => Some(unrelated_hash(item.span, goal_without_hash(trees)?)),
        (None, None) | (Some(_), Some(_)) => None,
    }
}

/// Names the extension of the language that an item uses, if that rules out Molly's spelling.
fn extension(item: &Item) -> Option<&'static str> {
    match &item.kind {
        ItemKind::Declaration(Declaration::Table(_)) => Some("`table`"),
        ItemKind::Declaration(Declaration::Message(..)) => Some("`message`"),
        ItemKind::Declaration(Declaration::Keep(_)) => Some("`keep`"),
        ItemKind::Declaration(Declaration::Timer(_)) => Some("`timer`"),
        ItemKind::Declaration(Declaration::Connection(_)) => Some("`connection`"),
        ItemKind::Declaration(Declaration::Roles(_)) => Some("a role"),
        ItemKind::Rule(rule) => match rule.shorthand.as_ref()? {
            Shorthand::Once => Some("`once`"),
            Shorthand::May(_) => Some("`may`"),
            Shorthand::Must => Some("`must`"),
            Shorthand::Delete | Shorthand::Property(_) | Shorthand::Maybe => None,
        },
        ItemKind::Declaration(_) | ItemKind::Fact(_) | ItemKind::Include(_) => None,
    }
}

fn head(item: &Item) -> Option<&Atom> {
    match &item.kind {
        ItemKind::Fact(fact) => Some(&fact.atom),
        ItemKind::Rule(rule) => Some(&rule.head),
        ItemKind::Declaration(_) | ItemKind::Include(_) => None,
    }
}

fn body(item: &Item) -> Vec<&Atom> {
    if let ItemKind::Rule(rule) = &item.kind { rule.atoms_read() } else { Vec::new() }
}

/// Returns whether an item is a rule that keeps, sends or offers an input.
fn is_protocol(item: &Item) -> bool {
    let ItemKind::Rule(rule) = &item.kind else { return false };
    item.fact_with_body().is_none() && (rule.shorthand.is_some() || rule.head.time.is_some())
}

fn is_maybe(item: &Item) -> bool {
    match &item.kind {
        ItemKind::Fact(fact) => fact.maybe,
        ItemKind::Rule(rule) => rule.shorthand == Some(Shorthand::Maybe),
        ItemKind::Declaration(_) | ItemKind::Include(_) => false,
    }
}

/// Returns the position of a goal that, with the protocol and its inputs, is in Molly's spelling.
fn goal_without_hash(trees: &[Ast]) -> Option<Span> {
    let protocol = || all_items(trees).filter(|item| is_protocol(item));
    let is_fact =
        |item: &&Item| matches!(item.kind, ItemKind::Fact(_)) || item.fact_with_body().is_some();
    let heads = all_items(trees).filter(|item| !is_fact(item)).filter_map(head);
    let derived: BTreeSet<&str> = heads.map(|atom| atom.name.text.as_str()).collect();
    let inputs = all_items(trees).filter(|item| {
        !is_maybe(item) && head(item).is_some_and(|atom| !derived.contains(&*atom.name.text))
    });
    if protocol().chain(inputs).any(Item::marks_locations) {
        return None;
    }

    // Mark the relations that depend on an atom which Molly's spelling does not allow. A `maybe`
    // fact must not change how the other facts and rules of its relation are read.
    let certain = all_items(trees).filter(|item| !is_maybe(item)).filter_map(head);
    let defined: BTreeSet<&str> = certain.map(|atom| atom.name.text.as_str()).collect();
    let needs_hash = |atom: &Atom| atom.location.is_some() || atom.arguments.is_empty();
    let mut roots = Vec::new();
    let mut edges = Vec::new();
    for item in all_items(trees) {
        let Some(head) = head(item) else { continue };
        let name = head.name.text.as_str();
        if is_maybe(item) && defined.contains(name) {
            continue;
        }
        if needs_hash(head) || body(item).into_iter().any(needs_hash) {
            roots.push(name);
        }
        edges.extend(body(item).into_iter().map(|atom| (atom.name.text.as_str(), name)));
    }
    let mut readers = edges.into_iter().into_group_map();
    let marked = reachable(roots, |name| readers.remove(name).unwrap_or_default());

    let is_marked = |atom: &Atom| needs_hash(atom) || marked.contains(atom.name.text.as_str());
    if marked.contains(LOCATION_MARKER) || protocol().filter_map(head).any(is_marked) {
        return None;
    }

    let atoms = all_items(trees).flat_map(|item| head(item).into_iter().chain(body(item)));
    let mentioned = BTreeSet::from_iter(atoms.map(|atom| atom.name.text.as_str()));
    let asks_like_molly =
        MOLLYS_GOAL.iter().all(|name| mentioned.contains(name) && !marked.contains(name));
    let unmarked_goal = all_items(trees).find(|item| match &item.kind {
        ItemKind::Declaration(
            Declaration::Property(_, names)
            | Declaration::Output(names)
            | Declaration::Converge(names, _),
        ) => names.iter().any(|name| !marked.contains(name.text.as_str())),
        ItemKind::Declaration(Declaration::Outcomes(outputs)) => {
            outputs.iter().any(|(name, _)| !marked.contains(name.text.as_str()))
        }
        ItemKind::Declaration(Declaration::Key(atoms)) => !atoms.iter().all(is_marked),
        ItemKind::Declaration(Declaration::Seal(left, right)) => {
            !is_marked(left) && !is_marked(right)
        }
        ItemKind::Declaration(Declaration::Lemma(literals)) => {
            !literals.iter().flat_map(Literal::atoms).any(is_marked)
        }
        // Molly's programs state their goal with `pre` and `post`.
        _ => {
            let mut atoms = head(item).into_iter().chain(body(item));
            asks_like_molly && atoms.any(|atom| MOLLYS_GOAL.contains(&&*atom.name.text))
        }
    });
    unmarked_goal.map(|item| item.span)
}

fn missing_hash(trees: &[Ast], extension: &str, span: Span) -> Diagnostic {
    let message = "the program has no `#`, so each first column would be taken for a location";
    let reason = format!("a program with {extension} marks locations with `#`");

    // `#self` changes nothing in a rule of a node, so that is the best place.
    let is_rule = |item: &Item| matches!(item.kind, ItemKind::Rule(_));
    let candidates = all_items(trees).filter_map(|item| Some((item, head(item)?)));
    // The help would leave out named columns.
    let candidates = candidates.filter(|(_, head)| head.named.is_empty());
    let Some((item, atom)) =
        candidates.min_by_key(|(item, _)| (!is_rule(item), !is_protocol(item)))
    else {
        return Diagnostic::at(codes::UNMARKED_LOCATIONS, span, message, reason)
            .help("add a fact at a node, such as `start(#a)@1;`");
    };

    let name = &atom.name;
    let node = if is_rule(item) { "#self" } else { "#NODE" };
    let columns: String = atom.arguments.iter().map(|column| format!(", {column}")).collect();
    let error = Diagnostic::at(codes::UNMARKED_LOCATIONS, atom.span, message, "expected a `#`")
        .with_label(span, reason)
        .help(format!("one is enough: write `{name}({node}{columns})` here"));
    match columns.strip_prefix(", ") {
        Some(columns) => error.help(format!(
            "if the first columns are locations, mark them all, as in `{name}(#{columns})`"
        )),
        None => error,
    }
}

fn unrelated_hash(hash: Span, goal: Span) -> Diagnostic {
    let message = "this `#` would turn the first columns of the protocol from locations into data";
    Diagnostic::at(codes::UNMARKED_LOCATIONS, hash, message, "has the first `#`")
        .with_label(goal, "neither this goal nor the protocol has one")
        .help("if the first columns are locations, remove each `#`")
        .help("if they are data, write a `#` in the protocol too, such as `#self` in a head")
}
