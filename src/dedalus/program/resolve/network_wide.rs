//! Finds the helpers of properties that are about the whole network (semantics §1, *Helpers of
//! properties*).
//!
//! Only the text of the program counts, so an option such as `--compare` never changes what a
//! property means.

use super::location::BodyLocation;
use super::occurrences::Occurrences;
use super::relations::{Draft, Drafts, Literal, LocationTerm};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Environment, PropertyKind, RelationId, RuleKind, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Argument, Declaration, Name};
use crate::syntax::expand::premises;

/// A use that makes a relation one of each node.
#[derive(Clone, Copy)]
enum Use {
    /// The protocol or a promise needs the relation, so nobody expects it to be about the network.
    Protocol,
    /// A use that is easy to overlook, with its position and its description.
    Other(Span, &'static str),
}

fn is_aggregated(draft: &Draft<'_>) -> bool {
    draft.head.columns.iter().any(|column| matches!(column, Argument::Aggregate(_)))
}

/// What decides which relations lose their location. The vectors are indexed by [`RelationId`].
pub struct Helpers<'h, 'a> {
    drafts: &'h Drafts<'a>,
    places: &'h [BodyLocation<'a>],
    derivers: &'h [Vec<u32>],
    properties: Vec<Vec<PropertyKind>>,
    /// Why the relation is no helper.
    needed: Vec<Option<Use>>,
    /// The first `#` in an atom of the relation.
    marks: Vec<Option<Span>>,
}

impl<'h, 'a> Helpers<'h, 'a> {
    /// Reads how the program uses each relation. `derivers` has the rules of each relation.
    pub fn new(
        drafts: &'h Drafts<'a>,
        places: &'h [BodyLocation<'a>],
        derivers: &'h [Vec<u32>],
        environment: &Environment,
    ) -> Self {
        let count = drafts.relations.len();
        let mut marks = vec![None; count];
        let atoms =
            drafts.rules.iter().flat_map(|draft| std::iter::once(&draft.head).chain(draft.atoms()));
        for atom in atoms.filter(|atom| !matches!(atom.place, LocationTerm::Unwritten)) {
            marks[atom.relation.0 as usize].get_or_insert(atom.place_span);
        }
        let mut properties = vec![Vec::new(); count];
        for declaration in &drafts.declarations {
            let Declaration::Property(kind, names) = declaration else { continue };
            for id in names.iter().filter_map(|name| drafts.named(&name.text)) {
                properties[id.0 as usize].push(*kind);
            }
        }
        let mut helpers =
            Helpers { drafts, places, derivers, properties, needed: vec![None; count], marks };
        let mut open = helpers.direct_uses(environment);
        // The stack handles the uses of the protocol first, so that they take precedence.
        open.sort_by_key(|(_, why)| matches!(why, Use::Protocol));
        while let Some((RelationId(id), why)) = open.pop() {
            if helpers.needed[id as usize].is_none() {
                helpers.needed[id as usize] = Some(why);
                open.extend(
                    helpers
                        .rules(id as usize)
                        .flat_map(|(draft, _)| draft.atoms())
                        .map(|atom| (atom.relation, why)),
                );
            }
        }
        helpers
    }

    /// Returns the relations that are no helpers, whatever depends on them.
    fn direct_uses(&self, environment: &Environment) -> Vec<(RelationId, Use)> {
        let drafts = self.drafts;
        let named = |name: &Name, why| Some((drafts.named(&name.text)?, why));
        let conditions = ["pre", "post"].into_iter().filter_map(|name| drafts.named(name));
        let mut uses: Vec<_> = conditions
            .chain(environment.inputs.iter().map(|rule| rule.relation))
            .map(|id| (id, Use::Protocol))
            .collect();
        for declaration in &drafts.declarations {
            match declaration {
                Declaration::Output(names) => {
                    uses.extend(
                        names
                            .iter()
                            .filter_map(|name| named(name, Use::Other(name.span, "this output"))),
                    );
                }
                Declaration::Choice(names) => {
                    uses.extend(names.iter().filter_map(|name| named(name, Use::Protocol)))
                }
                Declaration::Key(atoms) => {
                    uses.extend(atoms.iter().filter_map(|atom| named(&atom.name, Use::Protocol)))
                }
                // Seals and `may` rules have become rules that keep facts.
                _ => {}
            }
        }
        let is_premise =
            |draft: &&Draft<'_>| premises::is_head(drafts.entry(draft.head.relation).name);
        let premises: Vec<Span> =
            drafts.rules.iter().filter(is_premise).map(|draft| draft.span).collect();
        for draft in &drafts.rules {
            let head = draft.head.relation;
            // The rules that remember facts for a lemma have a position inside of it.
            let encloses = |span: &&Span| {
                span.file == draft.span.file && (span.start..span.end).contains(&draft.span.start)
            };
            let why = match premises.iter().find(encloses) {
                Some(&span) => Some(Use::Other(span, "this declaration")),
                None if draft.kind != RuleKind::Deductive => Some(Use::Protocol),
                None if environment.history.contains(&head) => {
                    Some(Use::Other(draft.span, "this history rule"))
                }
                None if !self.properties[head.0 as usize].is_empty() => None,
                None => drafts.entry(head).fact.map(|span| Use::Other(span, "this fact")),
            };
            uses.extend(why.map(|why| (head, why)));
        }
        uses
    }

    fn rules(&self, relation: usize) -> impl Iterator<Item = (&Draft<'a>, &BodyLocation<'a>)> {
        self.derivers[relation]
            .iter()
            .map(|&rule| (&self.drafts.rules[rule as usize], &self.places[rule as usize]))
    }

    fn names_location(&self, relation: usize) -> bool {
        self.drafts.spelling == Spelling::Hash
            && self.rules(relation).any(|(_, place)| place.own_literal.is_some())
    }

    /// Returns whether a relation on which a property depends becomes an observer relation.
    pub fn is_global(&self, relation: usize) -> bool {
        let is_helper =
            self.needed[relation].is_none() && self.drafts.relations[relation].fact.is_none();
        is_helper
            && self.marks[relation].is_none()
            && self.names_location(relation)
            && !self.is_decided_by_nodes(relation)
    }

    /// Returns whether a helper can stay at its nodes, where it needs no snapshots, because nobody
    /// could tell.
    ///
    /// If no rule reads it, all that matters is whether it has a fact, and it has one in the
    /// network exactly if it has one at some node. That fails for an aggregate, and for
    /// `notin p(#_)`. It also fails for `finally` with several rules, because a snapshot can show
    /// each body at a different moment.
    fn is_decided_by_nodes(&self, relation: usize) -> bool {
        let spans_nodes = |(draft, place): (&Draft<'a>, &BodyLocation<'a>)| {
            let negated =
                place.own_literal.filter(|&at| matches!(draft.body[at], Literal::Negative(_)));
            let is_about_all = |at| match place.own {
                // An atom without `#` is at the same node, and so binds the variable.
                LocationTerm::Variable(_)
                    if draft.atoms().any(|atom| matches!(atom.place, LocationTerm::Unwritten)) =>
                {
                    false
                }
                LocationTerm::Variable(name) => {
                    Occurrences::read(draft, place, true).existential(name, at)
                }
                own => matches!(own, LocationTerm::Anonymous),
            };
            negated.is_some_and(is_about_all) || is_aggregated(draft)
        };
        let is_eventual = self.properties[relation].iter().any(|kind| kind.is_eventual());
        self.drafts.relations[relation].read.is_none()
            && (!is_eventual || self.derivers[relation].len() == 1)
            && !self.rules(relation).any(spans_nodes)
    }

    /// Warns once about each relation that keeps its location, although the rule of a property
    /// reads it as if it had none. `observed` says on which relations a property depends, and
    /// `observers` which ones are observer relations.
    pub fn warn(&self, observed: &[bool], observers: &[bool], diagnostics: &mut Vec<Diagnostic>) {
        let serves_property = |&head: &usize| match self.needed[head] {
            None => observed[head],
            Some(_) => !self.properties[head].is_empty() && !observers[head],
        };
        let rules = (0..observed.len()).filter(serves_property).flat_map(|head| self.rules(head));
        // A single atom compares nothing, and a `#` in its head shows that the author means each
        // node.
        let is_deliberate = |draft: &Draft<'_>| {
            let mut heads =
                draft.atoms().filter_map(|atom| self.rules(atom.relation.0 as usize).next());
            draft.atoms().count() == 1
                && !is_aggregated(draft)
                && heads.all(|(rule, _)| !matches!(rule.head.place, LocationTerm::Unwritten))
        };
        let unmarked =
            rules.filter(|(draft, place)| place.own_literal.is_none() && !is_deliberate(draft));
        let mut is_done = observers.to_vec();
        for atom in unmarked.flat_map(|(draft, _)| draft.atoms()) {
            let read = atom.relation.0 as usize;
            let why =
                self.needed[read].or(self.marks[read].map(|span| Use::Other(span, "this `#`")));
            let Some(Use::Other(span, what)) = why else { continue };
            if std::mem::replace(&mut is_done[read], true) || !self.names_location(read) {
                continue;
            }
            let name = self.drafts.relations[read].name;
            let message = format!("`{name}` has a location, so this rule reads one node at a time");
            diagnostics.push(
                Diagnostic::at(codes::HELPER_STAYS_LOCAL, atom.span, message, "local to each node")
                    .with(span, format!("{what} makes `{name}` local to each node"))
                    .help(format!(
                        "write the locations in this rule, such as `{name}(#N, …)` for the node N"
                    )),
            );
        }
    }
}
