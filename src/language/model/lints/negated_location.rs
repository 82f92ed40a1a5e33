//! Rejects a body whose only location stands under `notin`, or after `=>`, where it does not mean
//! what it seems to (semantics §1, *Location*):
//!
//! | Body | Seems to say | Would say |
//! |---|---|---|
//! | `acked(), notin copy(#backup)` | some node has `acked` | the backup has it |
//! | `notin leader(#_)` in a rule of a node | no node leads | this node does not |
//! | `notin up(#N)` in a property | some node is down | all are |
//! | `forall (job(J) => done(#backup, J))` | for all jobs | for those that the backup has |

use crate::plain::Plain;
use crate::plain::location::BodyLocation;
use crate::plain::observers::RuleRole;
use crate::tree::visit::Visit;
use crate::tree::{Atom, Clause, Literal, LiteralKind, Location, Tree, atoms, positive_atoms};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::program::{HelperKind, RelationId, RuleKind, Spelling};
use std::cell::LazyCell;
use std::collections::BTreeSet;
use syntax::ast::TermKind;

/// Checks a program with `#`, whose atoms still have the locations that were written.
pub(crate) fn check(plain: &Plain, diagnostics: &mut Vec<Diagnostic>) {
    let differing = LazyCell::new(|| differing_relations(plain));
    // Shorthands repeat a body in several rules.
    let mut reported = BTreeSet::new();
    for (index, clause) in plain.clauses.iter().enumerate().filter(|(_, it)| it.is_valid) {
        let role = plain.roles.rules[index];
        let Some(body) = NegatedLocation::find(plain, clause, &plain.locations[index], role) else {
            continue;
        };
        if let Some(error) = body.error(&differing)
            && reported.insert(body.atom.span)
        {
            diagnostics.push(error);
        }
    }
}

/// A body that is read at the location of a negated atom.
struct NegatedLocation<'p> {
    plain: &'p Plain,
    clause: &'p Clause,
    role: RuleRole,
    /// The negated atom.
    atom: &'p Atom,
}

impl<'p> NegatedLocation<'p> {
    fn find(
        plain: &'p Plain,
        clause: &'p Clause,
        location: &BodyLocation,
        role: RuleRole,
    ) -> Option<Self> {
        // In a history rule, `crashed` says nothing about who takes the step.
        let is_history = role == RuleRole::History;
        let names_node = |atom: &&Atom| {
            atom.location.is_written()
                && !(is_history && plain.environment.crashed == Some(atom.relation))
        };
        let reads_several_nodes = !is_history && location.remote_atom.is_some();
        if reads_several_nodes || positive_atoms(&clause.body).any(|atom| names_node(&atom)) {
            return None;
        }
        let atom = clause.atoms().into_iter().find(names_node)?;
        Some(NegatedLocation { plain, clause, role, atom })
    }

    fn error(&self, differing: &BTreeSet<RelationId>) -> Option<Diagnostic> {
        let head = &self.clause.head;
        let node = self.atom.location.term()?;
        let is_observer = self.role == RuleRole::Observer;
        let is_sent = self.clause.kind() == RuleKind::Async
            && !self.plain.environment.timers.contains(&head.relation);
        if !is_sent && head.location.is_same_node(&self.atom.location) {
            return None;
        }

        match node {
            TermKind::Anonymous if is_observer => return None,
            TermKind::Anonymous => return Some(self.about_own_node()),
            TermKind::Variable(name) if !self.occurs_elsewhere(name) => {
                if !is_observer {
                    return Some(self.about_own_node());
                }
                return (!name.starts_with('_')).then(|| self.about_all_nodes(name));
            }
            // As in `idle(N) :- tick(), notin busy(#N);`, which only gives the node a name.
            TermKind::Variable(name) if !self.is_bound(name) && self.is_in_columns(name) => {
                return None;
            }
            _ => {}
        }

        // An atom about a crash does not move the others, or else moves them to a node that runs.
        if self.plain.environment.crashed == Some(self.atom.relation) {
            return None;
        }
        let is_moved = |atom: &&Atom| {
            atom.location == Location::Omitted
                && self.plain.relations[atom.relation].origin.helper_kind()
                    != Some(HelperKind::Forall)
                && differing.contains(&atom.relation)
                && !self.plain.environment.unlocated.contains(&atom.relation)
        };
        self.clause
            .atoms()
            .into_iter()
            .find(is_moved)
            .map(|moved| moves(self.atom, moved, self.name(moved), "under `notin`"))
    }

    fn occurs_elsewhere(&self, name: &str) -> bool {
        let is_other = |literal: &&Literal| literal.atom().is_none_or(|it| it != self.atom);
        self.clause.head.variables().contains(name)
            || self.clause.body.iter().filter(is_other).any(|it| it.variables().contains(name))
    }

    fn is_bound(&self, name: &str) -> bool {
        let may_bind = |it: &&Literal| !matches!(it.kind, LiteralKind::Negative(_));
        self.clause.body.iter().filter(may_bind).any(|it| it.variables().contains(name))
    }

    fn is_in_columns(&self, name: &str) -> bool {
        self.clause.head.columns.iter().any(|column| column.as_variable() == Some(name))
    }

    fn name(&self, atom: &Atom) -> &str {
        written_name(self.plain, atom.relation)
    }

    fn at_location(&self, message: String, label: &str) -> Diagnostic {
        Diagnostic::at(codes::NEGATED_LOCATION, self.atom.location_span(), message, label)
    }

    fn about_own_node(&self) -> Diagnostic {
        let name = self.name(self.atom);
        let message = format!("this rule reads one node, so it cannot know that none has `{name}`");
        let help = if self.role == RuleRole::History {
            "to ask about all nodes, use a property, or record the relation in history too"
        } else {
            "to learn about other nodes, let them send messages; only a property can read them all"
        };
        self.at_location(message, "would be only the node that takes the step")
            .help("if you mean that node, leave out the location")
            .help(help)
    }

    fn about_all_nodes(&self, name: &str) -> Diagnostic {
        let message =
            format!("`{name}` is unbound, so this atom says that no node at all has such a fact");
        self.at_location(message, "stands for every node").help(format!(
            "add `node({name})` if you mean that some node lacks it, or else write `#_`"
        ))
    }
}

/// Checks the written rules that have a `forall`, whose expansion repeats its location.
pub(crate) fn check_nested(written: &Tree, plain: &Plain, diagnostics: &mut Vec<Diagnostic>) {
    if plain.spelling != Spelling::Hash {
        return;
    }
    let differing = LazyCell::new(|| differing_relations(plain));
    let is_moved = |atom: &&Atom| {
        atom.location == Location::Omitted
            && plain.number(atom.relation).is_some_and(|id| {
                differing.contains(&id) && !plain.environment.unlocated.contains(&id)
            })
    };

    for clause in written.clauses() {
        for literal in &clause.body {
            let LiteralKind::Forall(premise, conclusion) = &literal.kind else { continue };
            let negated = if conclusion.is_empty() { premise } else { conclusion };
            let Some(atom) = only_location(clause, negated) else { continue };
            if plain.number(atom.relation) == plain.environment.crashed {
                continue;
            }

            // A variable that is local to the `forall` moves only the atoms inside it.
            let mut candidates = Vec::new();
            if !conclusion.is_empty() {
                candidates.extend(atoms(premise));
            }
            if atom.location.term().is_some_and(TermKind::is_constant) {
                candidates.extend(clause.body.iter().filter_map(Literal::atom));
            }
            if let Some(moved) = candidates.into_iter().find(is_moved) {
                let place = if conclusion.is_empty() { "under `notin`" } else { "after `=>`" };
                diagnostics.push(moves(
                    atom,
                    moved,
                    &written.relations[moved.relation].name,
                    place,
                ));
                break;
            }
        }
    }
}

/// Returns an atom among some literals of a rule, if only these literals name a node, all name the
/// same one, and the head does not confirm it.
fn only_location<'c>(clause: &'c Clause, literals: &'c [Literal]) -> Option<&'c Atom> {
    let is_located = |atom: &&Atom| atom.location.is_written();
    let inside = Vec::from_iter(atoms(literals).into_iter().filter(is_located));
    let &first = inside.first()?;
    // `_` is never the same node, not even as itself.
    let is_only = clause.atoms().into_iter().filter(is_located).count() == inside.len()
        && inside.iter().all(|atom| atom.location.is_same_node(&first.location));
    let is_confirmed =
        clause.kind() != RuleKind::Async && clause.head.location.is_same_node(&first.location);
    if is_only && !is_confirmed { Some(first) } else { None }
}

/// The error for an atom whose location, at this `place`, also applies to `moved`.
fn moves(atom: &Atom, moved: &Atom, name: &str, place: &str) -> Diagnostic {
    let node = atom.location.show();
    let message = format!("a location {place} makes this rule read `{name}` at {node}");
    let label = "the only location of the body";
    Diagnostic::at(codes::NEGATED_LOCATION, atom.location_span(), message, label)
        .with_label(moved.span, "expected a location")
        .help(format!("if you mean {node}, write that location in `{name}` too"))
        .help(format!(
            "in a property, `{name}(#_, …)` reads any node; the protocol needs a message for that"
        ))
}

/// Returns the name of a relation, or of the written one that it is a helper of.
fn written_name(plain: &Plain, mut relation: RelationId) -> &str {
    while let Some(owner) = plain.entry(relation).origin.owner() {
        relation = owner;
    }
    &plain.entry(relation).name
}

/// Returns the relations whose facts may differ between nodes. It makes no difference where the
/// others are read, such as `node` and the roles.
fn differing_relations(plain: &Plain) -> BTreeSet<RelationId> {
    let mut readers = vec![Vec::new(); plain.relations.entries().len()];
    let mut roots = Vec::from_iter(plain.relations.ids().filter(|&id| {
        let entry = &plain.relations[id];
        let is_unknown = entry.given.first.is_none() && entry.first_head.is_none();
        !entry.builtin && (entry.given.has_located || entry.given.are_events() || is_unknown)
    }));
    for clause in &plain.clauses {
        let names_node = clause.atoms().into_iter().any(|atom| atom.location.is_written())
            || clause.head.location.is_written()
            || !clause.own_nodes().is_empty();
        if names_node || clause.kind() != RuleKind::Deductive {
            roots.push(clause.head.relation);
        }
        for atom in clause.atoms() {
            readers[atom.relation].push(clause.head.relation);
        }
    }
    reachable(roots, |relation: RelationId| readers[relation].clone())
}
