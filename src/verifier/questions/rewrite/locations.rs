//! Names the locations that a rule leaves implicit, where a rewrite could change their meaning.

use super::names::fresh_name;
use super::variables;
use dedalus::program::{Program, Relation};
use syntax::ast::{Item, ItemKind, Literal, Rule, Term, TermKind, Time};
use syntax::visit::{change, read};

/// Replaces each `self` by the location of its rule, which gets a name if it has none. For example,
/// `ask(#M, self)@async :- peer(M)` becomes `ask(#M, Self)@async :- peer(#Self, M)`. A rule stays
/// as it is if none of its atoms can have a location. It must have no shorthands.
pub(super) fn spell_out_self(item: &mut Item) {
    let mut has_self = false;
    read::parts([&*item], |part| {
        has_self |= matches!(part, read::Part::Term(TermKind::OwnNode, _))
    });
    let fresh = fresh_variable(item, "Self");
    let (ItemKind::Rule(rule), true) = (&mut item.kind, has_self) else { return };

    let atoms =
        rule.body.iter_mut().flat_map(Literal::atoms_mut).filter(|atom| !atom.is_built_in_node());
    // This prefers the first atom that names a location.
    let Some(atom) = atoms.min_by_key(|atom| atom.named_location().is_none()) else { return };
    let node = match atom.named_location() {
        Some(location) if location.kind != TermKind::Anonymous => location.kind.clone(),
        _ => fresh,
    };
    atom.location = Some(Term { kind: node.clone(), span: atom.name.span });

    change::parts([item], |part| {
        if let change::Part::Term(term @ TermKind::OwnNode, _) = part {
            term.clone_from(&node);
        }
    });
}

/// Makes the locations of heads explicit, so that `r(X) :- s(#N, X)` becomes
/// `r(#N, X) :- s(#N, X)`.
///
/// If a property reads a relation whose head has no location, that relation can be taken to
/// describe the whole network instead of one node. An output declaration, a key or `@next` prevents
/// this, but a rewrite may remove them.
pub(super) fn locate_heads(program: &Program, items: &mut [Item]) {
    if program.properties.is_empty() {
        return;
    }

    let is_persisted = classifier::persistence::guarded(program);
    for item in items {
        let fresh = fresh_variable(item, "Node");
        let ItemKind::Rule(rule) = &mut item.kind else { continue };
        let Some(id) = program.relation_named(&rule.head.name.text) else { continue };
        let is_plain =
            rule.shorthand.is_none() && !matches!(rule.head.time, Some((Time::Async, _)));
        let may_become_global = !program.is_observer(id) && !is_persisted[id];
        if is_plain && may_become_global {
            locate_head(rule, fresh);
        }
    }
}

/// Gives a head without `#` the location that its body names, if any. If that is `_`, it becomes
/// the `fresh` variable.
fn locate_head(rule: &mut Rule, fresh: TermKind) {
    if rule.head.named_location().is_some() {
        return;
    }
    let atoms = rule.body.iter_mut().flat_map(Literal::atoms_mut);
    let mut locations = atoms.filter_map(|atom| atom.location.as_mut());
    let Some(location) = locations.find(|location| location.kind != TermKind::OwnNode) else {
        return;
    };
    if location.kind == TermKind::Anonymous {
        location.kind = fresh;
    }
    rule.head.location = Some(location.clone());
}

fn fresh_variable(item: &Item, wanted: &str) -> TermKind {
    TermKind::Variable(fresh_name(wanted, &variables(item)))
}

/// Returns a relation that describes one node in a program and the whole network in its rewrite, or
/// the other way around. A property that reads it would mean something else.
pub fn relocated_relation<'p>(program: &'p Program, rewritten: &Program) -> Option<&'p str> {
    let has_moved = |relation: &&Relation| {
        rewritten
            .relation_named(&relation.name)
            .is_some_and(|id| rewritten.is_observer(id) != relation.observer)
    };
    program.relations.iter().find(has_moved).map(|relation| relation.name.as_str())
}
