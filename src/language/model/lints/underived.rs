//! Rejects relations that rules read, but that have no facts, rules or declaration. Usually,
//! the name is misspelled.

use crate::plain::Plain;
use crate::plain::observers::molly_crash;
use crate::tree::Clause;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Relation, RelationId, Spelling};
use dedalus::source::Span;
use std::collections::BTreeMap;

pub(crate) fn check(plain: &Plain, relations: &[Relation], diagnostics: &mut Vec<Diagnostic>) {
    let fault_relations =
        [molly_crash(plain), plain.environment.crashed, plain.environment.restarted];
    let mut first_reads = BTreeMap::new();
    for atom in plain.clauses.iter().flat_map(Clause::atoms) {
        first_reads.entry(atom.relation).or_insert(atom.span);
    }

    for id in plain.relations.ids() {
        let entry = &plain.relations[id];
        // Shorthands and lemmas know relations only by name, and their rules leave out locations.
        let resembles_node =
            entry.name == "node" && !entry.builtin && plain.spelling == Spelling::Hash;
        if resembles_node && entry.arity == 1 {
            diagnostics.push(located_node(*first_reads.get(&id).unwrap_or(&entry.span)));
            continue;
        }
        if resembles_node
            && let Some(built_in) = plain.relations.entries().iter().find(|other| other.builtin)
        {
            diagnostics.push(second_node(entry.span, built_in.span));
            continue;
        }

        let Some(&span) = first_reads.get(&id) else { continue };
        // A persistence rule alone derives nothing.
        let is_derived = entry.first_head.is_some() && !relations[id].normalised;
        let is_built_in = entry.builtin || fault_relations.contains(&Some(id));
        if is_derived || is_built_in || entry.given.position().is_some() {
            continue;
        }

        if resembles_node && entry.arity == 0 {
            diagnostics.push(located_node(span));
        } else {
            let error = always_empty(plain, id, span);
            plain.relations.report_unknown(&entry.name, error, diagnostics);
        }
    }
}

fn located_node(span: Span) -> Diagnostic {
    let message = "the built-in `node(P)` has no location";
    Diagnostic::at(codes::LOCATED_NODE, span, message, "not the built-in")
        .help("write `node(P)`: it is true for every node P, at every node")
        .help("if you mean a relation of your own, give it another name")
}

fn second_node(span: Span, built_in: Span) -> Diagnostic {
    let message = "two relations are called `node`";
    Diagnostic::at(codes::LOCATED_NODE, span, message, "not the built-in")
        .with_label(built_in, "this needs the built-in `node(P)`")
        .help("give your own relation another name")
}

fn always_empty(plain: &Plain, relation: RelationId, span: Span) -> Diagnostic {
    let (entry, spelling) = (&plain.relations[relation], plain.spelling);
    let name = entry.name.as_str();
    let message = format!("nothing derives `{name}` and it has no facts");
    let help = if plain.environment.history.contains(&relation) {
        format!("write a rule that records it: `{name}(…) :- …;`")
    } else {
        format!(
            "if its facts come from elsewhere, declare it: `input {name}(…);` or `event {name};`"
        )
    };
    let error = Diagnostic::at(codes::NEVER_DERIVED, span, message, "always empty").help(help);
    match name {
        "crash" if spelling == Spelling::Hash => {
            error.help("Molly's `crash(Observer, Node, Time)` exists only in programs without `#`")
        }
        "subset" | "subseteq" => error.help("for sets, write `difference(S, T) == {}`"),
        "crashed" | "restarted" => error
            .help("the built-in `crashed(#N)` and `restarted()` have a location, but no column"),
        _ => error,
    }
}
