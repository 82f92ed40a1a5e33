//! Finds the helpers of properties that are about the whole network (semantics §1, *Helpers of
//! properties*).
//!
//! A *helper* is a relation without facts that only deductive rules derive, and on which nothing
//! but properties depend. If it is never written with `#`, although one of its bodies names a
//! location, it becomes an observer relation without a location. So
//! `committed() :- decided(#N, commit);` means that some node has committed, whereas
//! `committed(#N)` would be a fact of each such node.
//!
//! Only the text of the program counts, so an option such as `--compare` never changes what a
//! property means.

use super::drafts::{Drafts, LocationTerm, RuleDraft};
use super::location::BodyLocation;
use super::observers::RuleRole;
use super::occurrences::Occurrences;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Environment, PropertyKind, RelationId, RuleKind, Spelling};
use crate::source::Span;
use crate::syntax::ast::{Argument, Declaration};
use crate::syntax::expand::premises;
use itertools::Itertools;

/// A use that ties a relation to the nodes, so that it is not a helper.
#[derive(Clone, Copy)]
enum LocalUse {
    /// The protocol, a `key` or a `seal` needs the relation, so nobody expects it to be about the
    /// network.
    Protocol,
    /// A use that is easy to overlook, with its position and its description.
    Subtle(Span, &'static str),
}

/// How the program uses each relation.
pub struct HelperAnalysis<'h, 'a> {
    drafts: &'h Drafts<'a>,
    /// The location of each rule.
    locations: &'h [BodyLocation<'a>],
    /// For each relation, the indices of its rules.
    derivers: &'h [Vec<usize>],
    /// For each relation, the properties that name it.
    properties: Vec<Vec<PropertyKind>>,
    /// For each relation, why it is not a helper.
    local_use: Vec<Option<LocalUse>>,
    /// For each relation, the first `#` in one of its atoms.
    first_hash: Vec<Option<Span>>,
}

impl<'h, 'a> HelperAnalysis<'h, 'a> {
    pub fn new(
        drafts: &'h Drafts<'a>,
        locations: &'h [BodyLocation<'a>],
        derivers: &'h [Vec<usize>],
        environment: &Environment,
    ) -> Self {
        let count = drafts.relations.len();
        let mut first_hash = vec![None; count];
        for draft in &drafts.rules {
            for atom in std::iter::once(&draft.head).chain(draft.atoms()) {
                if atom.location.is_written() {
                    first_hash[atom.relation].get_or_insert(atom.location_span);
                }
            }
        }

        let mut properties = vec![Vec::new(); count];
        for declaration in &drafts.declarations {
            let Declaration::Property(kind, names) = declaration else { continue };
            for id in names.iter().filter_map(|name| drafts.named(&name.text)) {
                properties[id].push(*kind);
            }
        }

        let local_use = vec![None; count];
        let mut analysis =
            HelperAnalysis { drafts, locations, derivers, properties, local_use, first_hash };
        analysis.propagate_local_uses(environment);
        analysis
    }

    /// Passes each local use on to all relations on which the used one depends.
    fn propagate_local_uses(&mut self, environment: &Environment) {
        let mut uses = self.uses_by_declarations(environment);
        uses.extend(self.uses_by_rules(environment));
        let (protocol, subtle): (Vec<_>, Vec<_>) =
            uses.into_iter().partition(|(_, reason)| matches!(reason, LocalUse::Protocol));

        // The uses of the protocol go on top, so that they take precedence.
        let mut stack = [subtle, protocol].concat();
        while let Some((relation, reason)) = stack.pop() {
            if self.local_use[relation].is_some() {
                continue;
            }
            self.local_use[relation] = Some(reason);
            for (draft, _) in self.rules(relation) {
                stack.extend(draft.atoms().map(|atom| (atom.relation, reason)));
            }
        }
    }

    fn uses_by_declarations(&self, environment: &Environment) -> Vec<(RelationId, LocalUse)> {
        let mut uses: Vec<_> =
            environment.inputs.iter().map(|input| (input.relation, LocalUse::Protocol)).collect();
        let mut add = |name: &str, reason| {
            if let Some(relation) = self.drafts.named(name) {
                uses.push((relation, reason));
            }
        };

        // `watershed faults` reads these two relations without a declaration.
        add("pre", LocalUse::Protocol);
        add("post", LocalUse::Protocol);
        for declaration in &self.drafts.declarations {
            match declaration {
                Declaration::Output(names) => {
                    for name in names {
                        add(&name.text, LocalUse::Subtle(name.span, "this output"));
                    }
                }
                Declaration::Choice(names) => {
                    for name in names {
                        add(&name.text, LocalUse::Protocol);
                    }
                }
                Declaration::Key(atoms) => {
                    for atom in atoms {
                        add(&atom.name.text, LocalUse::Protocol);
                    }
                }
                // Seals and `may` rules have become `@next` rules, which `uses_by_rules` finds.
                _ => {}
            }
        }
        uses
    }

    fn uses_by_rules(&self, environment: &Environment) -> Vec<(RelationId, LocalUse)> {
        let drafts = self.drafts;
        let premise_spans: Vec<Span> = drafts
            .rules
            .iter()
            .filter(|draft| premises::is_generated_head(drafts.entry(draft.head.relation).name))
            .map(|draft| draft.span)
            .collect();

        let mut uses = Vec::new();
        for draft in &drafts.rules {
            let head = draft.head.relation;
            // The rules that remember facts for a lemma have a position inside of it.
            let premise = premise_spans.iter().find(|&&span| draft.span.starts_within(span));
            if let Some(&span) = premise {
                uses.push((head, LocalUse::Subtle(span, "this declaration")));
            } else if draft.kind != RuleKind::Deductive {
                uses.push((head, LocalUse::Protocol));
            } else if environment.history.contains(&head) {
                uses.push((head, LocalUse::Subtle(draft.span, "this history rule")));
            } else if !self.is_property(head)
                && let Some(fact) = drafts.entry(head).first_fact
            {
                uses.push((head, LocalUse::Subtle(fact, "this fact")));
            }
        }
        uses
    }

    fn is_property(&self, relation: RelationId) -> bool {
        !self.properties[relation].is_empty()
    }

    fn rules(
        &self,
        relation: RelationId,
    ) -> impl Iterator<Item = (&RuleDraft<'a>, &BodyLocation<'a>)> {
        let indices = &self.derivers[relation];
        indices.iter().map(|&index| (&self.drafts.rules[index], &self.locations[index]))
    }

    fn has_body_with_hash(&self, relation: RelationId) -> bool {
        self.drafts.spelling == Spelling::Hash
            && self.rules(relation).any(|(_, location)| location.naming_literal.is_some())
    }

    /// Returns whether a relation on which a property depends becomes an observer relation.
    pub fn is_network_wide(&self, relation: RelationId) -> bool {
        let is_helper =
            self.local_use[relation].is_none() && self.drafts.entry(relation).first_fact.is_none();
        is_helper
            && self.first_hash[relation].is_none()
            && self.has_body_with_hash(relation)
            && !self.can_stay_at_nodes(relation)
    }

    /// Returns whether a helper means the same if each node evaluates it, which needs no snapshots.
    /// An example is `never bad;` with `bad() :- red(#N), blue(#N);`.
    ///
    /// If no rule reads the helper, all that matters is whether it has a fact. Its body normally
    /// matches in the whole network exactly if the body matches at some node. This equivalence
    /// fails for an aggregate, and for `notin p(#_)`. It also fails for `finally` with several
    /// rules, because a snapshot can show each body at a different moment. And a rule with `self`
    /// must not escape the error that it gets as an observer rule.
    fn can_stay_at_nodes(&self, relation: RelationId) -> bool {
        let is_eventual = self.properties[relation].iter().any(|kind| kind.is_eventual());
        let spans_nodes =
            |(draft, location)| negates_at_all_nodes(draft, location) || is_aggregated(draft);
        let mixes_moments = is_eventual && self.rules(relation).count() != 1;
        self.drafts.entry(relation).first_read.is_none()
            && !mixes_moments
            && !self.rules(relation).any(spans_nodes)
            && self.rules(relation).all(|(draft, _)| draft.own_node.is_none())
    }

    /// Warns if the rule of a property reads a relation as if it were about the whole network, but
    /// a [`LocalUse::Subtle`] ties that relation to the nodes. `affects_property` marks the
    /// relations on which properties depend.
    pub fn warn_about_local_helpers(
        &self,
        affects_property: &[bool],
        is_observer: &[bool],
        diagnostics: &mut Vec<Diagnostic>,
    ) {
        let serves_property = |&head: &RelationId| match self.local_use[head] {
            None => affects_property[head],
            Some(_) => self.is_property(head) && !is_observer[head],
        };
        let suspects = self
            .drafts
            .ids()
            .filter(serves_property)
            .flat_map(|head| self.rules(head))
            .filter(|(draft, location)| {
                location.naming_literal.is_none() && !self.is_deliberately_local(draft)
            })
            .flat_map(|(draft, _)| draft.atoms())
            .unique_by(|atom| atom.relation);

        for atom in suspects {
            let relation = atom.relation;
            if is_observer[relation] || !self.has_body_with_hash(relation) {
                continue;
            }
            let hash = self.first_hash[relation].map(|span| LocalUse::Subtle(span, "this `#`"));
            let Some(LocalUse::Subtle(span, cause)) = self.local_use[relation].or(hash) else {
                continue;
            };

            let name = self.drafts.entry(relation).name;
            let message = format!("`{name}` has a location, so this rule reads one node at a time");
            let help =
                format!("write the locations in this rule, such as `{name}(#N, …)` for the node N");
            diagnostics.push(
                Diagnostic::at(codes::HELPER_STAYS_LOCAL, atom.span, message, "local to each node")
                    .with_label(span, format!("{cause} makes `{name}` local to each node"))
                    .help(help),
            );
        }
    }

    /// Returns whether the author evidently means each node: the body is a single atom, so it
    /// compares nothing, and the relation of that atom is defined with `#` in its head.
    fn is_deliberately_local(&self, draft: &RuleDraft<'_>) -> bool {
        let Ok(atom) = draft.atoms().exactly_one() else { return false };
        let definition = self.rules(atom.relation).next();
        !is_aggregated(draft) && definition.is_none_or(|(rule, _)| rule.head.location.is_written())
    }
}

fn is_aggregated(draft: &RuleDraft<'_>) -> bool {
    draft.head.columns.iter().any(|column| matches!(column, Argument::Aggregate(_)))
}

/// Returns whether the location of a body comes from `notin p(#_)`, or from `notin p(#N)` with an
/// existential `N`.
fn negates_at_all_nodes<'a>(draft: &RuleDraft<'a>, location: &BodyLocation<'a>) -> bool {
    let Some(index) = location.negated_literal(draft) else { return false };
    match location.term {
        LocationTerm::Anonymous => true,
        // An atom without `#` would be at the same node, and so bind the variable.
        LocationTerm::Variable(name) => {
            draft.atoms().all(|atom| atom.location.is_written())
                && Occurrences::read(draft, location, RuleRole::Observer)
                    .is_existential(name, index)
        }
        _ => false,
    }
}
