//! Finds the locations in observer rules and history rules (semantics §1, *Observer rules*, and §3,
//! *History*).
//!
//! In a checked observer rule, each atom has its location as first term. So a head without a
//! location gets [`NOWHERE`], and an atom that can be at any node gets `_`.

use super::location::{BodyLocation, same, show};
use super::observers::{Role, Roles};
use super::occurrences::Occurrences;
use super::relations::{Draft, Drafts, Literal, Located, LocationTerm};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::environment::{Environment, NOWHERE};
use crate::program::{Kind, Program, RelationId, Rule, RuleKind, Spelling, Symbols};
use crate::source::Span;

/// Fills in the locations, and records the relations that have none.
pub fn assign<'a>(
    drafts: &mut Drafts<'a>,
    places: &mut [BodyLocation<'a>],
    (roles, symbols): (&Roles, &Symbols),
    environment: &mut Environment,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let is_hash = drafts.spelling == Spelling::Hash;
    if is_hash {
        environment.unlocated = unlocated(drafts, roles, environment, diagnostics);
    }
    let names: Vec<&str> = drafts.relations.iter().map(|entry| entry.name).collect();
    let rules = Rules { environment, roles, names: &names, symbols };
    let is_open = |atom: &&mut Located<'_>| {
        matches!(atom.place, LocationTerm::Unwritten) && !rules.is_unlocated(atom)
    };
    let mut anywhere = Vec::new();
    for ((draft, place), role) in drafts.rules.iter_mut().zip(places).zip(&roles.rules) {
        let errors = diagnostics.len();
        match role {
            Role::Operational | Role::Synchronous => continue,
            Role::History => rules.history_rule(draft, place, diagnostics),
            Role::Observer if is_hash && rules.has_no_own_node(draft, place) => {
                for atom in atoms_mut(draft).filter(is_open) {
                    atom.place = LocationTerm::Anonymous;
                    anywhere.push((atom.relation, atom.span));
                }
            }
            // `notin p(#_)` is about all nodes, so it does not name the location of the body.
            Role::Observer if is_hash && matches!(place.own, LocationTerm::Anonymous) => {
                if place
                    .own_literal
                    .is_some_and(|at| matches!(draft.body[at], Literal::Negative(_)))
                {
                    place.own = LocationTerm::Unwritten;
                    place.own_literal = None;
                }
            }
            // In `up(), notin vote(#N, N)`, both atoms are at N, as they would be in a rule of the
            // protocol.
            Role::Observer => {
                for atom in atoms_mut(draft).filter(is_open) {
                    atom.place = place.own;
                }
            }
        }
        rules.remove_locations(draft, diagnostics);
        draft.sound &= diagnostics.len() == errors;
        if is_hash && *role == Role::Observer {
            diagnostics.extend(negated_everywhere(draft, place));
        }
    }
    environment.anywhere = anywhere;
}

/// Warns about a body like `notin up(#N)`, which looks as if it were about some node, but is about
/// all of them.
fn negated_everywhere<'a>(draft: &Draft<'a>, place: &BodyLocation<'a>) -> Option<Diagnostic> {
    let LocationTerm::Variable(name) = place.own else { return None };
    let at = place.own_literal.filter(|&at| matches!(draft.body[at], Literal::Negative(_)))?;
    let is_misleading = place.across.is_none() && !name.starts_with('_');
    (is_misleading && Occurrences::read(draft, place, true).existential(name, at)).then(|| {
        let message =
            format!("`{name}` is unbound, so this atom says that no node at all has such a fact");
        Diagnostic::at(codes::NEGATED_EVERYWHERE, place.own_span, message, "stands for every node")
            .help(format!(
                "add `node({name})` if you mean that some node lacks it, or else write `#_`"
            ))
    })
}

/// Returns the history relations, and the observer relations whose heads have no `#`.
fn unlocated(
    drafts: &mut Drafts<'_>,
    roles: &Roles,
    environment: &Environment,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<RelationId> {
    let mut first: Vec<Option<(bool, Span)>> = vec![None; drafts.relations.len()];
    for (draft, _) in
        drafts.rules.iter_mut().zip(&roles.rules).filter(|(_, role)| **role == Role::Observer)
    {
        let (index, is_unlocated) =
            (draft.head.relation.0 as usize, matches!(draft.head.place, LocationTerm::Unwritten));
        let (was_unlocated, before) = *first[index].get_or_insert((is_unlocated, draft.head.span));
        if was_unlocated != is_unlocated {
            let message = format!(
                "`{}` has a location in one head, and none in another",
                drafts.relations[index].name
            );
            let finding = Diagnostic::at(
                codes::OBSERVER_LOCATION,
                draft.head.span,
                message,
                "inconsistent with the first head",
            );
            let help = "in an observer rule, a head without `#` has no location; write `#` in all heads, or in none";
            diagnostics.push(finding.with(before, "the first head").help(help));
            draft.sound = false;
        }
    }
    let without =
        (0..).map(RelationId).zip(first).filter(|(_, first)| first.is_some_and(|first| first.0));
    without.map(|(relation, _)| relation).chain(environment.history.iter().copied()).collect()
}

fn atoms_mut<'d, 'a>(draft: &'d mut Draft<'a>) -> impl Iterator<Item = &'d mut Located<'a>> {
    draft.body.iter_mut().filter_map(|literal| match literal {
        Literal::Positive(atom) | Literal::Negative(atom) => Some(atom),
        Literal::Comparison(..) | Literal::Member(..) => None,
    })
}

struct Rules<'r> {
    environment: &'r Environment,
    roles: &'r Roles,
    names: &'r [&'r str],
    symbols: &'r Symbols,
}

impl Rules<'_> {
    fn is_unlocated(&self, atom: &Located<'_>) -> bool {
        self.environment.unlocated.contains(&atom.relation)
    }

    /// Returns whether an atom without `#` cannot be at the location of the body: the body has
    /// several, or it is that of a crashed node, or `notin crashed(#n)` names it, or the body names
    /// none and reads what holds in the whole network.
    fn has_no_own_node(&self, draft: &Draft<'_>, place: &BodyLocation<'_>) -> bool {
        let is_crashed = |atom: &Located<'_>| Some(atom.relation) == self.environment.crashed;
        let is_about_other = |literal: &Literal<'_>| match literal {
            Literal::Positive(atom) => is_crashed(atom),
            Literal::Negative(atom) => {
                is_crashed(atom) && matches!(atom.place, LocationTerm::Constant(_))
            }
            Literal::Comparison(..) | Literal::Member(..) => false,
        };
        let is_of_network = |atom: &Located<'_>| {
            self.is_unlocated(atom) && !self.environment.history.contains(&atom.relation)
        };
        place.own_literal.is_none() && draft.atoms().any(is_of_network)
            || place.across.is_some_and(|across| !across.head)
            || draft.body.iter().any(is_about_other)
    }

    /// Gives the atoms of relations without a location the location `_`, and the head [`NOWHERE`].
    fn remove_locations(&self, draft: &mut Draft<'_>, diagnostics: &mut Vec<Diagnostic>) {
        let mut remove = |atom: &mut Located<'_>, place: LocationTerm<'static>| {
            if !matches!(std::mem::replace(&mut atom.place, place), LocationTerm::Unwritten) {
                let message = format!("`{}` has no location", self.names[atom.relation.0 as usize]);
                let finding = Diagnostic::at(
                    codes::OBSERVER_LOCATION,
                    atom.place_span,
                    message,
                    "expected no `#`",
                );
                diagnostics.push(finding.help("history, and a head without `#` in an observer rule, have no location; to name a node, use a column"));
            }
        };
        atoms_mut(draft)
            .filter(|atom| self.is_unlocated(atom))
            .for_each(|atom| remove(atom, LocationTerm::Anonymous));
        if self.is_unlocated(&draft.head) {
            remove(&mut draft.head, LocationTerm::Constant(NOWHERE));
        }
    }

    /// Checks a history rule, and finds the node whose step it reads.
    fn history_rule<'a>(
        &self,
        draft: &Draft<'a>,
        place: &mut BodyLocation<'a>,
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let name = self.names[draft.head.relation.0 as usize];
        if draft.kind != RuleKind::Deductive {
            let message =
                format!("`{name}` is history, so its rules have no `@`, and it needs no `keep`");
            let finding = Diagnostic::at(
                codes::WRONG_HISTORY,
                draft.head.span,
                message,
                "expected a plain rule",
            );
            diagnostics.push(finding.help("history is permanent and belongs to no node"));
        }
        *place = BodyLocation {
            own: LocationTerm::Unwritten,
            own_literal: None,
            across: None,
            ..*place
        };
        for (index, atom) in draft
            .body
            .iter()
            .enumerate()
            .filter_map(|(index, literal)| Some((index, literal.atom()?)))
        {
            if self.environment.history.contains(&atom.relation)
                || Some(atom.relation) == self.environment.crashed
            {
                continue;
            }
            if self.roles.relations[atom.relation.0 as usize] {
                let message = format!(
                    "a history rule reads `{}`, which an observer rule derives",
                    self.names[atom.relation.0 as usize]
                );
                let finding = Diagnostic::at(
                    codes::WRONG_HISTORY,
                    atom.span,
                    message,
                    "expected a fact of one step, or history",
                );
                diagnostics.push(
                    finding.help(
                        "write the body of that rule here, or declare its head with `history`",
                    ),
                );
            } else if matches!(atom.place, LocationTerm::Unwritten) {
            } else if place.own_literal.is_none() {
                (place.own, place.own_span, place.own_literal) =
                    (atom.place, atom.place_span, Some(index));
            } else if !same(place.own, atom.place) {
                let [own, other] = [place.own, atom.place].map(|place| show(place, self.symbols));
                let message =
                    format!("a history rule for `{name}` reads facts at {own} and at {other}");
                let finding = Diagnostic::at(
                    codes::WRONG_HISTORY,
                    atom.place_span,
                    message,
                    "expected one node",
                );
                diagnostics.push(finding.help(
                    "a history rule sees one step of one node; record the other node in another history relation",
                ));
            }
        }
    }
}

/// Returns an error for each atom of [`Environment::anywhere`] whose relation is not static and the
/// same at all nodes. `may_differ` has the names of relations that are not, whatever facts the
/// program has.
pub fn ambiguous(program: &Program, may_differ: &[&str]) -> Vec<Diagnostic> {
    let is_same = |relation: RelationId| {
        let at = |node| {
            program
                .facts
                .iter()
                .filter(move |given| given.node == node && given.fact.relation == relation)
        };
        let facts = |node| at(node).map(|given| &given.fact);
        let first = program.node_ids().next();
        program.relation(relation).kind == Kind::Static
            && !program.relation(relation).observer
            && !may_differ.contains(&program.relation(relation).name.as_str())
            && program
                .node_ids()
                .all(|node| first.is_some_and(|first| facts(node).eq(facts(first))))
    };
    let report = |&(relation, span): &(RelationId, Span)| {
        let name = &program.relation(relation).name;
        let message = format!("this rule does not say at which node it reads `{name}`");
        let mut finding =
            Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected a location").help(
                format!(
                    "write `{name}(#N, …)` for the node N, or `{name}(#_, …)` for at least one node"
                ),
            );
        let is_unplaced =
            |rule: &&Rule| rule.kind == RuleKind::Deductive && rule.location.is_none();
        let definitions =
            program.rules.iter().filter(|rule| rule.head.relation == relation).filter(is_unplaced);
        if let Some(negated) = definitions
            .flat_map(|rule| &rule.negative)
            .find(|atom| !program.helpers.contains(&atom.relation))
        {
            let negated = &program.relation(negated.relation).name;
            finding = finding.help(format!(
                "each node derives `{name}` from its own `{negated}`; if you mean all nodes at once, write locations in that rule instead, as in `{negated}(#_, …)`"
            ));
        }
        let encloses = |rule: &&Rule| {
            rule.span.file == span.file && (rule.span.start..rule.span.end).contains(&span.start)
        };
        let mut beside = program.observers.iter().filter(encloses).flat_map(Rule::reads);
        let is_own = |id: &RelationId| !program.is_history(*id) && !program.helpers.contains(id);
        let Some(global) =
            beside.find(|id| program.environment.unlocated.contains(id) && is_own(id))
        else {
            return finding;
        };
        let global = &program.relation(global).name;
        finding.help(format!("`{global}` is about the whole network; if you mean the same node, also write `{global}(#N, …)` here and in its heads"))
    };
    program
        .environment
        .anywhere
        .iter()
        .filter(|(relation, _)| !is_same(*relation))
        .map(report)
        .collect()
}

/// Returns an error if only one of `pre` and `post` has a location. Then none of their facts would
/// be equal.
pub fn unequal_conditions(program: &Program) -> Option<Diagnostic> {
    let [pre, post] = [program.relation_named("pre")?, program.relation_named("post")?];
    let is_unlocated = |relation| program.environment.unlocated.contains(&relation);
    let (without, with) = if is_unlocated(pre) { (pre, post) } else { (post, pre) };
    (is_unlocated(without) && !is_unlocated(with)).then(|| {
        let [without, with] = [without, with].map(|relation| program.relation(relation));
        let message = format!("`{}` has a location, but `{}` has none", with.name, without.name);
        Diagnostic::at(codes::OBSERVER_LOCATION, without.span, message, "expected a location")
            .help("in an observer rule, a head without `#` has no location; write the node in the head: `#N`")
    })
}
