//! Finds the views that properties read across the network (semantics §1, *Views of the network*).
//!
//! The head of `committed() :- decided(#N, commit);` drops the location that its body names, so
//! this view has two readings: some node has committed, or this one has. Each *use* of the view
//! selects a reading, and if two uses disagree, the program has an error.
//!
//! **Why another question changes no answer.** The reading that a goal selects follows from the
//! rules on which that goal depends, and from nothing else. No use can overrule another, not even
//! one by the protocol, so a new reader either agrees with all earlier uses or is rejected.
//!
//! No use leaves the choice open, although `never bad; bad() :- red(#N), blue(#N);` seems to mean
//! the same either way. It does not on a single run, because a snapshot can show a fact before a
//! step has it.
//!
//! Only the text of the program counts, so an option such as `--compare` never changes what a
//! property means.

use super::Plain;
use super::location::BodyLocation;
use crate::tree::visit::Visit;
use crate::tree::{self, Clause, positive_atoms};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{RelationId, RelationOrigin, RuleKind};
use dedalus::source::Span;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use syntax::ast::{Argument, Declaration, TermKind};

/// A part of the program that needs each node to have a relation of its own.
#[derive(Clone, Copy)]
struct LocalUse {
    span: Span,
    /// What it is, such as "this output".
    description: &'static str,
}

/// The rules of a program, before its views have their readings.
pub(super) struct Views<'v> {
    pub plain: &'v Plain,
    /// For each relation, the indices of its rules.
    pub derivers: &'v [Vec<usize>],
    /// For each relation, whether its rules make it an observer relation in any case.
    pub is_observer: &'v [bool],
}

impl Views<'_> {
    /// Returns the views that become observer relations without a location, and reports those that
    /// are needed at single nodes too.
    pub(super) fn network_wide(&self, diagnostics: &mut Vec<Diagnostic>) -> Vec<RelationId> {
        let mut local_uses = self.local_uses();
        let mut readers = BTreeMap::new();
        for (view, span) in self.property_views() {
            let mut reads = self.read_across_network(view);
            if self.ambiguous_rule(view).is_some() {
                if reads.is_empty() && self.is_about_one_node(view) {
                    local_uses.push((view, LocalUse { span, description: "this property" }));
                } else {
                    reads.insert(view, span);
                }
            }
            for (relation, reader) in reads {
                readers.entry(relation).or_insert(reader);
            }
        }

        let local_uses = self.with_dependencies(local_uses);
        let mut views = Vec::new();
        for (view, reader) in readers {
            match local_uses.get(&view) {
                Some(local) => diagnostics.push(self.two_readings(view, reader, local)),
                None => views.push(view),
            }
        }
        views
    }

    fn rules(&self, relation: RelationId) -> impl Iterator<Item = (&Clause, &BodyLocation)> {
        let indices = &self.derivers[relation];
        indices.iter().map(|&index| (&self.plain.clauses[index], &self.plain.locations[index]))
    }

    fn atoms_of(&self, relation: RelationId) -> impl Iterator<Item = &tree::Atom> {
        self.rules(relation).flat_map(|(clause, _)| clause.atoms())
    }

    /// Returns whether deductive rules alone define a relation, so that it is neither kept, sent,
    /// nor offered as an input.
    fn is_view(&self, relation: RelationId) -> bool {
        self.plain.environment.inputs.iter().all(|input| input.relation != relation)
            && !self.plain.environment.history.contains(&relation)
            && self.rules(relation).all(|(clause, _)| clause.kind() == RuleKind::Deductive)
    }

    /// Returns whether a node could deduce a view, and none of its heads has a `#`.
    fn has_plain_heads(&self, relation: RelationId) -> bool {
        self.is_view(relation)
            && !self.is_observer[relation]
            && self.rules(relation).all(|(clause, _)| !clause.head.location.is_written())
    }

    /// Returns a rule that gives a view two readings, because only its body names a location.
    fn ambiguous_rule(&self, relation: RelationId) -> Option<&Clause> {
        let (clause, _) = self.rules(relation).find(|(_, body)| body.naming_literal.is_some())?;
        if self.has_plain_heads(relation) { Some(clause) } else { None }
    }

    /// Returns whether the `#` of an atom is what gives its relation a location.
    fn locates_relation(&self, atom: &tree::Atom) -> bool {
        atom.location.is_written() && self.has_plain_heads(atom.relation)
    }

    /// Returns whether a property that reads a relation also reads the atoms of its rules.
    fn is_transparent(&self, relation: RelationId) -> bool {
        self.is_view(relation) && !self.plain.relations[relation].origin.checks_declaration()
    }

    /// Returns the views that `never`, `finally` and `reachable` name, each with that place.
    fn property_views(&self) -> Vec<(RelationId, Span)> {
        let mut views = Vec::new();
        for declaration in self.plain.declarations() {
            let Declaration::Property(_, names) = declaration else { continue };
            for name in names {
                if let Some(relation) = self.plain.relations.named(&name.text)
                    && self.is_transparent(relation)
                {
                    views.push((relation, name.span));
                }
            }
        }
        views
    }

    /// Returns the views with two readings that the rules of a property read without `#`, each with
    /// such an atom.
    fn read_across_network(&self, property: RelationId) -> BTreeMap<RelationId, Span> {
        let mut readers = BTreeMap::new();
        let mut worklist = vec![property];
        while let Some(relation) = worklist.pop() {
            for atom in self.atoms_of(relation).filter(|atom| !self.locates_relation(atom)) {
                if let Entry::Vacant(entry) = readers.entry(atom.relation) {
                    entry.insert(atom.span);
                    if self.is_transparent(atom.relation) {
                        worklist.push(atom.relation);
                    }
                }
            }
        }
        readers.retain(|&relation, _| self.ambiguous_rule(relation).is_some());
        readers
    }

    /// Returns whether each fact of a view comes from a single node. That is not so with an
    /// aggregate, or with `notin p(#_)`. And `self` beside another location is probably a mistake,
    /// which is reported for an observer rule.
    fn is_about_one_node(&self, view: RelationId) -> bool {
        self.rules(view).all(|(clause, location)| {
            selects_one_node(clause, location)
                && !is_aggregated(clause)
                && clause.own_nodes().is_empty()
        })
    }

    /// Returns the uses that read the steps of single nodes, other than those by properties.
    fn local_uses(&self) -> Vec<(RelationId, LocalUse)> {
        let plain = self.plain;
        let mut uses = Vec::new();
        let mut add =
            |relation, span, description| uses.push((relation, LocalUse { span, description }));

        for clause in plain.acting_rules() {
            add(clause.head.relation, clause.span, "this rule of the protocol");
        }
        for input in &self.plain.environment.inputs {
            add(input.relation, input.span, "this rule of the protocol");
        }

        for declaration in plain.declarations() {
            let (Declaration::Output(names) | Declaration::Choice(names)) = declaration else {
                continue;
            };
            for name in names {
                if let Some(relation) = plain.relations.named(&name.text) {
                    add(relation, name.span, "this declaration");
                }
            }
        }

        for clause in &plain.clauses {
            let head = clause.head.relation;
            let entry = &plain.relations[head];
            if entry.origin.checks_declaration() || entry.origin == RelationOrigin::Premise {
                add(head, clause.span, "this declaration");
            } else if self.plain.environment.history.contains(&head) {
                add(head, clause.span, "this history rule");
            } else if matches!(&*entry.name, "pre" | "post") {
                add(head, clause.span, "this rule for `watershed faults`");
            } else if let Some(fact) = entry.given.first
                && !self.is_observer[head]
            {
                add(head, fact, "this fact");
            }
            for atom in clause.atoms().into_iter().filter(|atom| self.locates_relation(atom)) {
                add(atom.relation, atom.span, "this atom");
            }
        }
        uses
    }

    /// Passes each use on to all relations on which the used one depends. The nearest use wins.
    fn with_dependencies(
        &self,
        uses: Vec<(RelationId, LocalUse)>,
    ) -> BTreeMap<RelationId, LocalUse> {
        let mut used = BTreeMap::new();
        let mut queue = VecDeque::from(uses);
        while let Some((relation, local)) = queue.pop_front() {
            if used.contains_key(&relation) {
                continue;
            }
            used.insert(relation, local);
            queue.extend(self.atoms_of(relation).map(|atom| (atom.relation, local)));
        }
        used
    }

    fn two_readings(&self, view: RelationId, reader: Span, local: &LocalUse) -> Diagnostic {
        let entry = &self.plain.relations[view];
        let name = &entry.name;
        let columns = if entry.arity == 0 { "" } else { ", …" };
        let user = local.description;

        let message = format!("`{name}` is read both across the network and at one node");
        let label = format!("{user} needs each node's own `{name}`");
        let mut error = Diagnostic::at(codes::TWO_READINGS, local.span, message, label)
            .with_label(reader, "a property reads it across the network here");
        if let Some(rule) = self.ambiguous_rule(view) {
            error = error.with_label(rule.head.span, "this head drops the location of its body");
        }
        error
            .help(format!(
                "if it describes one node, write the head as `{name}(#N{columns})`, and let the \
                 property read `{name}(#_{columns})` for any node"
            ))
            .help(format!(
                "if it describes the whole network, give {user} a second view, with `#N` in its \
                 head"
            ))
    }
}

fn is_aggregated(clause: &Clause) -> bool {
    clause.head.columns.iter().any(|column| matches!(column, Argument::Aggregate(_)))
}

/// Returns whether each match of a body is at one node. That is not so if its location occurs only
/// under `notin` or in a `forall`, where it ranges over all nodes.
fn selects_one_node(clause: &Clause, location: &BodyLocation) -> bool {
    match location.term.term() {
        Some(TermKind::Anonymous) => location.negated_literal(clause).is_none(),
        Some(TermKind::Variable(name)) => positive_atoms(&clause.body).any(|atom| {
            atom.location.is_same_node(&location.term)
                || atom.columns.iter().any(|column| column.as_variable() == Some(name))
        }),
        _ => true,
    }
}
