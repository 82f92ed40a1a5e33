//! Fills in the locations that observer rules and history rules leave out (semantics §1, *Observer
//! rules*, and §3, *History*).
//!
//! In the hash spelling, which marks locations with `#`, history and the observer relations whose
//! heads have no `#` are *unlocated*: their facts belong to no node. Yet in a checked observer
//! rule, every atom has a location as its first term. So such a fact is derived at the dummy
//! location [`NOWHERE`], and read at `_`.

use super::drafts::{AtomDraft, Drafts, LiteralDraft, LocationTerm, RuleDraft};
use super::location::BodyLocation;
use super::observers::{Roles, RuleRole};
use super::occurrences::Occurrences;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::environment::{Environment, NOWHERE};
use crate::program::{Program, RelationId, RelationKind, Rule, RuleKind, Spelling, Symbols};
use crate::source::Span;
use std::collections::BTreeMap;

/// Fills in the locations, and sets [`Environment::unlocated`] and [`Environment::anywhere`].
pub(crate) fn fill_in_locations<'a>(
    drafts: &mut Drafts<'a>,
    locations: &mut [BodyLocation<'a>],
    roles: &Roles,
    symbols: &Symbols,
    environment: &mut Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let spelling = drafts.spelling;
    if spelling == Spelling::Hash {
        environment.unlocated = unlocated_observers(drafts, roles, diagnostics);
        environment.unlocated.extend(&environment.history);
    }

    let names = drafts.relations.iter().map(|entry| entry.name).collect();
    let mut locator = Locator { environment, roles, spelling, names, symbols };
    for ((draft, location), &role) in drafts.rules.iter_mut().zip(locations).zip(&roles.rules) {
        let mut errors = Vec::new();
        match role {
            RuleRole::Operational | RuleRole::Synchronous => continue,
            RuleRole::History => locator.locate_history_rule(draft, location, &mut errors),
            RuleRole::Observer => locator.locate_observer_rule(draft, location),
        }
        locator.set_dummy_locations(draft, &mut errors);
        if !errors.is_empty() {
            draft.is_valid = false;
        }
        diagnostics.extend(errors);
        if spelling == Spelling::Hash && role == RuleRole::Observer {
            diagnostics.extend(negated_everywhere(draft, location));
        }
    }
}

/// Warns about a body like `notin up(#N)`, which looks as if it were about some node, but is about
/// all of them.
fn negated_everywhere<'a>(
    draft: &RuleDraft<'a>,
    location: &BodyLocation<'a>,
) -> Option<Diagnostic> {
    let LocationTerm::Variable(name) = location.term else { return None };
    let index = location.negated_literal(draft)?;
    let is_misleading = location.remote_atom.is_none()
        && !name.starts_with('_')
        && Occurrences::read(draft, location, RuleRole::Observer).is_existential(name, index);
    if !is_misleading {
        return None;
    }

    let message =
        format!("`{name}` is unbound, so this atom says that no node at all has such a fact");
    let help =
        format!("add `node({name})` if you mean that some node lacks it, or else write `#_`");
    let warning =
        Diagnostic::at(codes::NEGATED_EVERYWHERE, location.span, message, "stands for every node");
    Some(warning.help(help))
}

/// Returns the observer relations whose first head has no `#`, and rejects later heads that differ.
fn unlocated_observers(
    drafts: &mut Drafts<'_>,
    roles: &Roles,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<RelationId> {
    let mut first_heads: BTreeMap<RelationId, &AtomDraft<'_>> = BTreeMap::new();
    for (draft, &role) in drafts.rules.iter_mut().zip(&roles.rules) {
        if role != RuleRole::Observer {
            continue;
        }
        let head = &draft.head;
        let first = first_heads.entry(head.relation).or_insert(head);
        if first.location.is_written() != head.location.is_written() {
            let name = drafts.relations[head.relation].name;
            let message = format!("`{name}` has a location in one head, and none in another");
            let label = "inconsistent with the first head";
            let help = "in an observer rule, a head without `#` has no location; write `#` in \
                        all heads, or in none";
            let error = Diagnostic::at(codes::OBSERVER_LOCATION, head.span, message, label);
            diagnostics.push(error.with_label(first.span, "the first head").help(help));
            draft.is_valid = false;
        }
    }

    first_heads.retain(|_, head| !head.location.is_written());
    first_heads.into_keys().collect()
}

fn atoms_mut<'d, 'a>(draft: &'d mut RuleDraft<'a>) -> impl Iterator<Item = &'d mut AtomDraft<'a>> {
    draft.body.iter_mut().filter_map(|literal| match literal {
        LiteralDraft::Positive(atom) | LiteralDraft::Negative(atom) => Some(atom),
        LiteralDraft::Comparison(..) | LiteralDraft::Member(..) | LiteralDraft::NonMember(..) => {
            None
        }
    })
}

struct Locator<'r> {
    environment: &'r mut Environment,
    roles: &'r Roles,
    spelling: Spelling,
    /// The name of each relation.
    names: Vec<&'r str>,
    symbols: &'r Symbols,
}

impl Locator<'_> {
    fn is_unlocated(&self, atom: &AtomDraft<'_>) -> bool {
        self.environment.unlocated.contains(&atom.relation)
    }

    fn is_history(&self, atom: &AtomDraft<'_>) -> bool {
        self.environment.history.contains(&atom.relation)
    }

    fn is_crashed(&self, atom: &AtomDraft<'_>) -> bool {
        self.environment.crashed == Some(atom.relation)
    }

    /// Returns whether an atom is at a node that it does not name.
    fn omits_location(&self, atom: &AtomDraft<'_>) -> bool {
        !atom.location.is_written() && !self.is_unlocated(atom)
    }

    /// Decides at which node an observer rule reads its atoms without `#`.
    fn locate_observer_rule<'a>(
        &mut self,
        draft: &mut RuleDraft<'a>,
        location: &mut BodyLocation<'a>,
    ) {
        let is_hash = self.spelling == Spelling::Hash;
        if is_hash && self.lacks_default_node(draft, location) {
            // Any node will do if all nodes have the same facts of the relation, which
            // `ambiguous_locations` checks once the facts are known, unless the rule has an error.
            let is_valid = draft.is_valid;
            for atom in atoms_mut(draft) {
                if !self.omits_location(atom) {
                    continue;
                }
                atom.location = LocationTerm::Anonymous;
                if is_valid {
                    self.environment.anywhere.push((atom.relation, atom.span));
                }
            }
        } else if is_hash && matches!(location.term, LocationTerm::Anonymous) {
            // `notin p(#_)` is about all nodes, so it does not name the location of the body.
            if location.negated_literal(draft).is_some() {
                location.term = LocationTerm::Unwritten;
                location.naming_literal = None;
            }
        } else {
            // In `up(), notin vote(#N, N)`, both atoms are at N, as in a rule of the protocol.
            for atom in atoms_mut(draft).filter(|atom| self.omits_location(atom)) {
                atom.location = location.term;
            }
        }
    }

    /// Returns whether a body has no obvious node for its atoms without `#`.
    fn lacks_default_node(&self, draft: &RuleDraft<'_>, location: &BodyLocation<'_>) -> bool {
        let has_several_locations = location.remote_atom.is_some_and(|remote| !remote.is_head);
        let is_about_whole_network = location.naming_literal.is_none()
            && draft.atoms().any(|atom| self.is_unlocated(atom) && !self.is_history(atom));
        // `crashed(#N)` and `notin crashed(#n)` name a node to ask about, not one to read facts at.
        let asks_about_crash = draft.body.iter().any(|literal| match literal {
            LiteralDraft::Positive(atom) => self.is_crashed(atom),
            LiteralDraft::Negative(atom) => {
                self.is_crashed(atom) && matches!(atom.location, LocationTerm::Constant(_))
            }
            LiteralDraft::Comparison(..)
            | LiteralDraft::Member(..)
            | LiteralDraft::NonMember(..) => false,
        });
        has_several_locations || is_about_whole_network || asks_about_crash
    }

    /// Gives unlocated relations the location `_` in the body, and [`NOWHERE`] in the head.
    fn set_dummy_locations(&self, draft: &mut RuleDraft<'_>, diagnostics: &mut Vec<Diagnostic>) {
        for atom in atoms_mut(draft).filter(|atom| self.is_unlocated(atom)) {
            self.reject_written_location(atom, diagnostics);
            atom.location = LocationTerm::Anonymous;
        }
        if self.is_unlocated(&draft.head) {
            self.reject_written_location(&draft.head, diagnostics);
            draft.head.location = LocationTerm::Constant(NOWHERE);
        }
    }

    fn reject_written_location(&self, atom: &AtomDraft<'_>, diagnostics: &mut Vec<Diagnostic>) {
        if atom.location.is_written() {
            let span = atom.location_span;
            let message = format!("`{}` has no location", self.names[atom.relation]);
            let help = "history, and a head without `#` in an observer rule, have no location; \
                        to name a node, use a column";
            let error = Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected no `#`");
            diagnostics.push(error.help(help));
        }
    }

    /// Checks a history rule, and sets `location` to the node whose step it reads.
    fn locate_history_rule<'a>(
        &self,
        draft: &RuleDraft<'a>,
        location: &mut BodyLocation<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let mut reject = |span, message, label, help| {
            diagnostics.push(Diagnostic::at(codes::WRONG_HISTORY, span, message, label).help(help));
        };
        let name = self.names[draft.head.relation];
        if draft.kind != RuleKind::Deductive {
            let message =
                format!("`{name}` is history, so its rules have no `@`, and it needs no `keep`");
            let help = "history is permanent and belongs to no node";
            reject(draft.head.span, message, "expected a plain rule", help);
        }

        // Start over, because atoms of history and `crashed` say nothing about who takes the step.
        *location = BodyLocation::unwritten(location.span);
        for (index, literal) in draft.body.iter().enumerate() {
            let Some(atom) = literal.atom() else { continue };
            if self.is_history(atom) || self.is_crashed(atom) {
                continue;
            }
            if self.roles.is_observer[atom.relation] {
                let read = self.names[atom.relation];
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
            } else if !location.term.is_same_node(atom.location) {
                let first = location.term.show(self.symbols);
                let second = atom.location.show(self.symbols);
                let message =
                    format!("a history rule for `{name}` reads facts at {first} and at {second}");
                let help = "a history rule sees one step of one node; record when each fact \
                            begins and ends, as in \"State leads-to across nodes\" in the book";
                reject(atom.location_span, message, "expected one node", help);
            }
        }
    }
}

/// Returns an error for each atom that an observer rule reads at an unspecified node
/// ([`Environment::anywhere`]), unless its relation is static and the same at all nodes.
///
/// The relations named in `may_differ` count as differing, whatever facts the program has.
pub fn ambiguous_locations(program: &Program, may_differ: &[&str]) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for &(relation, span) in &program.environment.anywhere {
        let name = program.relation(relation).name.as_str();
        if may_differ.contains(&name) || !is_same_at_all_nodes(program, relation) {
            errors.push(missing_location(program, relation, span));
        }
    }
    errors
}

fn is_same_at_all_nodes(program: &Program, id: RelationId) -> bool {
    let relation = program.relation(id);
    if relation.kind != RelationKind::Static || relation.observer {
        return false;
    }
    let facts_at = |node| {
        let at_node = program.facts.iter().filter(move |given| given.node == node);
        at_node.map(|given| &given.fact).filter(move |fact| fact.relation == id)
    };
    let Some(first) = program.node_ids().next() else { return true };
    program.node_ids().all(|node| facts_at(node).eq(facts_at(first)))
}

fn missing_location(program: &Program, relation: RelationId, span: Span) -> Diagnostic {
    let name = &program.relation(relation).name;
    let message = format!("this rule does not say at which node it reads `{name}`");
    let help =
        format!("write `{name}(#N, …)` for the node N, or `{name}(#_, …)` for at least one node");
    let mut error =
        Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected a location").help(help);

    // A definition such as `idle() :- notin busy();` may be meant for the whole network.
    let negation = program
        .rules
        .iter()
        .filter(|rule| rule.head.relation == relation)
        .filter(|rule| rule.kind == RuleKind::Deductive && rule.location.is_none())
        .flat_map(|rule| &rule.negative)
        .find(|atom| !program.helpers.contains(&atom.relation));
    if let Some(atom) = negation {
        let negated = &program.relation(atom.relation).name;
        error = error.help(format!(
            "each node derives `{name}` from its own `{negated}`; if you mean all nodes at once, \
             write locations in that rule instead, as in `{negated}(#_, …)`"
        ));
    }

    // Conversely, a network-wide relation in the same body may be meant for one node.
    let network_wide = program
        .observers
        .iter()
        .filter(|rule| span.starts_within(rule.span))
        .flat_map(Rule::reads)
        .filter(|id| program.environment.unlocated.contains(id))
        .find(|id| !program.is_history(*id) && !program.helpers.contains(id));
    if let Some(id) = network_wide {
        let global = &program.relation(id).name;
        error = error.help(format!(
            "`{global}` is about the whole network; if you mean the same node, also write \
             `{global}(#N, …)` here and in its heads"
        ));
    }
    error
}

/// Returns an error if only one of `pre` and `post` has a location. `watershed faults` compares
/// their facts, and none would be equal.
pub(crate) fn mismatched_pre_and_post(program: &Program) -> Option<Diagnostic> {
    let pre = program.relation_named("pre")?;
    let post = program.relation_named("post")?;
    let is_unlocated = |relation| program.environment.unlocated.contains(&relation);
    let (unlocated, located) = match (is_unlocated(pre), is_unlocated(post)) {
        (true, false) => (program.relation(pre), program.relation(post)),
        (false, true) => (program.relation(post), program.relation(pre)),
        _ => return None,
    };

    let message = format!("`{}` has a location, but `{}` has none", located.name, unlocated.name);
    let help =
        "in an observer rule, a head without `#` has no location; write the node in the head: `#N`";
    let error =
        Diagnostic::at(codes::OBSERVER_LOCATION, unlocated.span, message, "expected a location");
    Some(error.help(help))
}
