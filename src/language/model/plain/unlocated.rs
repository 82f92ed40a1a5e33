//! Fills in the locations that observer rules and history rules leave out (semantics §1, *Observer
//! rules*, and §3, *History*).
//!
//! The observer relations whose heads have no location, and in the hash spelling all history, are
//! *unlocated*: their facts belong to no node. Yet in a checked observer rule, every atom has a
//! location as its first term. So such a fact is derived at the dummy location [`NOWHERE`], and
//! read at `_`.

use super::Plain;
use super::location::BodyLocation;
use super::observers::{Roles, RuleRole};
use crate::lints::negated_location;
use crate::tree::{self, Clause, Literal, LiteralKind, Relations};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::environment::NOWHERE;
use dedalus::program::{Environment, RelationId, RuleKind, Spelling};
use std::collections::BTreeMap;
use syntax::ast::TermKind;

/// Fills in the locations, and sets [`Environment::unlocated`] and [`Environment::anywhere`].
pub(super) fn fill_in_locations(plain: &mut Plain, diagnostics: &mut Vec<Diagnostic>) {
    plain.environment.unlocated = unlocated_observers(plain, diagnostics);
    if plain.spelling == Spelling::Hash {
        plain.environment.unlocated.extend(&plain.environment.history);
        negated_location::check(plain, diagnostics);
    }

    let Plain { relations, clauses, locations, roles, environment, .. } = plain;
    let mut locator = Locator { environment, roles, relations };
    for ((clause, location), &role) in clauses.iter_mut().zip(locations).zip(&roles.rules) {
        let mut errors = Vec::new();
        match role {
            RuleRole::Operational | RuleRole::Synchronous => continue,
            RuleRole::History => locator.locate_history_rule(clause, location, &mut errors),
            RuleRole::Observer => locator.locate_observer_rule(clause, location),
        }
        locator.set_dummy_locations(clause, &mut errors);

        if !errors.is_empty() {
            clause.is_valid = false;
        }
        diagnostics.extend(errors);
    }
}

/// Returns the observer relations whose first head has no `#`, and rejects later heads that differ.
fn unlocated_observers(plain: &mut Plain, diagnostics: &mut Vec<Diagnostic>) -> Vec<RelationId> {
    let mut first_heads: BTreeMap<RelationId, &tree::Atom> = BTreeMap::new();
    for (clause, &role) in plain.clauses.iter_mut().zip(&plain.roles.rules) {
        if role != RuleRole::Observer {
            continue;
        }
        let head = &clause.head;
        let first = first_heads.entry(head.relation).or_insert(head);
        if first.location.is_written() != head.location.is_written() {
            let name = &plain.relations[head.relation].name;
            let message = format!("`{name}` has a location in one head, and none in another");
            let label = "inconsistent with the first head";
            let help = "in an observer rule, a head without `#` has no location; write `#` in \
                        all heads, or in none";
            let error = Diagnostic::at(codes::OBSERVER_LOCATION, head.span, message, label);
            diagnostics.push(error.with_label(first.span, "the first head").help(help));
            clause.is_valid = false;
        }
    }

    first_heads.retain(|_, head| !head.location.is_written());
    first_heads.into_keys().collect()
}

fn atoms_mut(clause: &mut Clause) -> impl Iterator<Item = &mut tree::Atom> {
    clause.body.iter_mut().filter_map(Literal::atom_mut)
}

struct Locator<'r> {
    environment: &'r mut Environment,
    roles: &'r Roles,
    relations: &'r Relations,
}

impl Locator<'_> {
    fn is_unlocated(&self, atom: &tree::Atom) -> bool {
        self.environment.unlocated.contains(&atom.relation)
    }

    fn is_history(&self, atom: &tree::Atom) -> bool {
        self.environment.history.contains(&atom.relation)
    }

    fn is_crashed(&self, atom: &tree::Atom) -> bool {
        self.environment.crashed == Some(atom.relation)
    }

    /// Returns whether an atom is at a node that it does not name.
    fn omits_location(&self, atom: &tree::Atom) -> bool {
        !atom.location.is_written() && !self.is_unlocated(atom)
    }

    /// Decides at which node an observer rule reads its atoms without `#`.
    fn locate_observer_rule(&mut self, clause: &mut Clause, location: &mut BodyLocation) {
        if self.lacks_default_node(clause, location) {
            // Any node will do if all nodes have the same facts of the relation, which
            // `ambiguous_locations` checks once the facts are known, unless the rule has an error.
            let is_valid = clause.is_valid;
            for atom in atoms_mut(clause) {
                if !self.omits_location(atom) {
                    continue;
                }
                atom.set_location(TermKind::Anonymous);
                if is_valid {
                    self.environment.anywhere.push((atom.relation, atom.span));
                }
            }
        } else if location.term.is_anonymous() {
            // `notin p(#_)` is about all nodes, so it does not name the location of the body.
            if location.negated_literal(clause).is_some() {
                location.term = tree::Location::Omitted;
                location.naming_literal = None;
            }
        } else if let Some(node) = location.term.term() {
            // In `up(), notin vote(#N, N)`, both atoms are at N, as in a rule of the protocol.
            for atom in atoms_mut(clause).filter(|atom| self.omits_location(atom)) {
                atom.set_location(node.clone());
            }
        }
    }

    /// Returns whether a body has no obvious node for its atoms without `#`.
    fn lacks_default_node(&self, clause: &Clause, location: &BodyLocation) -> bool {
        let has_several_locations =
            location.remote_atom.as_ref().is_some_and(|remote| !remote.is_head);
        let is_about_whole_network = location.naming_literal.is_none()
            && clause
                .atoms()
                .into_iter()
                .any(|atom| self.is_unlocated(atom) && !self.is_history(atom));
        // `crashed(#N)` and `notin crashed(#n)` name a node to ask about, not one to read facts at.
        let asks_about_crash = clause.body.iter().any(|literal| match &literal.kind {
            LiteralKind::Positive(atom) => self.is_crashed(atom),
            LiteralKind::Negative(atom) => {
                self.is_crashed(atom) && atom.location.term().is_some_and(TermKind::is_constant)
            }
            _ => false,
        });

        has_several_locations || is_about_whole_network || asks_about_crash
    }

    /// Gives unlocated relations the location `_` in the body, and [`NOWHERE`] in the head.
    fn set_dummy_locations(&self, clause: &mut Clause, diagnostics: &mut Vec<Diagnostic>) {
        for atom in atoms_mut(clause).filter(|atom| self.is_unlocated(atom)) {
            self.reject_written_location(atom, diagnostics);
            atom.set_location(TermKind::Anonymous);
        }
        if self.is_unlocated(&clause.head) {
            self.reject_written_location(&clause.head, diagnostics);
            clause.head.set_location(TermKind::from(NOWHERE.integer().expect("an integer")));
        }
    }

    fn reject_written_location(&self, atom: &tree::Atom, diagnostics: &mut Vec<Diagnostic>) {
        if atom.location.is_written() {
            let span = atom.location_span();
            let message = format!("`{}` has no location", self.relations[atom.relation].name);
            let help = "history, and a head without `#` in an observer rule, have no location; \
                        to name a node, use a column";
            let error = Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected no `#`");
            diagnostics.push(error.help(help));
        }
    }

    /// Checks a history rule, and sets `location` to the node whose step it reads.
    fn locate_history_rule(
        &self,
        clause: &Clause,
        location: &mut BodyLocation,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let mut reject = |span, message, label, help| {
            diagnostics.push(Diagnostic::at(codes::WRONG_HISTORY, span, message, label).help(help));
        };
        let name = &self.relations[clause.head.relation].name;
        if clause.kind() != RuleKind::Deductive {
            let message =
                format!("`{name}` is history, so its rules have no `@`, and it needs no `keep`");
            let help = "history is permanent and belongs to no node";
            reject(clause.head.span, message, "expected a plain rule", help);
        }

        // Start over, because atoms of history and `crashed` say nothing about who takes the step.
        *location = BodyLocation::unwritten(location.span);
        for (index, literal) in clause.body.iter().enumerate() {
            let Some(atom) = literal.atom() else { continue };
            if self.is_history(atom) || self.is_crashed(atom) {
                continue;
            }
            if self.roles.is_observer[atom.relation] {
                let read = &self.relations[atom.relation].name;
                let message =
                    format!("a history rule reads `{read}`, which an observer rule derives");
                let help = "if that rule reads one node, write its body here; otherwise, see \
                            \"State leads-to across nodes\" in the book";
                reject(atom.span, message, "expected a fact of one step, or history", help);
                continue;
            }
            if !atom.location.is_written() {
                continue;
            }

            if location.naming_literal.is_none() {
                *location = BodyLocation::of_atom(atom, index);
            } else if !location.term.is_same_node(&atom.location) {
                let first = location.term.show();
                let second = atom.location.show();
                let message =
                    format!("a history rule for `{name}` reads facts at {first} and at {second}");
                let help = "a history rule sees one step of one node; record when each fact \
                            begins and ends, as in \"State leads-to across nodes\" in the book";
                reject(atom.location_span(), message, "expected one node", help);
            }
        }
    }
}
