//! Evaluates the facts of the program text, and places them at the nodes of the network.

use super::body::misplaced_aggregate;
use super::constants::Constants;
use super::drafts::{Drafts, FactDraft, LocationTerm, entangled, step_zero, unknown_step};
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Fact, InitialFact, NodeId, Premises, Relation, Spelling, Value, When, WrittenFact,
};
use crate::source::Span;
use crate::syntax::ast::{Argument, Ast, Time};

/// The parts of the program that facts are checked against.
pub(super) struct FactReader<'p> {
    pub drafts: &'p Drafts<'p>,
    pub constants: &'p Constants<'p>,
    /// The nodes, sorted.
    pub nodes: &'p [Value],
    pub relations: &'p [Relation],
    /// With synchronous rounds, a fact outside the network is a warning instead of an error.
    pub is_synchronous: bool,
}

enum Location {
    Everywhere,
    At(Value),
}

impl FactReader<'_> {
    /// Returns all facts, sorted and without duplicates, where a fact without a location has a copy
    /// for each node. Also returns premises that have only the facts as they are written.
    pub(super) fn read(&self, diagnostics: &mut Vec<Diagnostic>) -> (Vec<InitialFact>, Premises) {
        let mut facts = Vec::with_capacity(self.drafts.facts.len());
        let mut premises = Premises::default();
        for draft in &self.drafts.facts {
            let Some(written) = self.evaluate(draft, diagnostics) else { continue };
            let relation = self.relation(draft);
            // Facts of the built-in `node` only declare the network, which has already been read.
            if !draft.is_valid || relation.builtin {
                continue;
            }
            if !relation.is_edb() || self.drafts.entry(draft.atom.relation).is_fixed {
                premises.facts.push(written.clone());
            } else if relation.arity == 0 {
                premises.fixable.push(written.clone());
            }

            let WrittenFact { node, when, fact, span, .. } = written;
            let fact_at =
                |index: usize, fact| InitialFact { node: NodeId(index as u32), when, fact, span };
            let Some(node) = node else {
                facts.extend((0..self.nodes.len()).map(|index| fact_at(index, fact.clone())));
                continue;
            };
            if let Ok(index) = self.nodes.binary_search(&node) {
                facts.push(fact_at(index, fact));
            } else {
                diagnostics.push(self.outside_network(draft, node));
            }
        }

        facts.sort_unstable();
        facts.dedup_by(|later, first| {
            (later.node, later.when, &later.fact) == (first.node, first.when, &first.fact)
        });
        (facts, premises)
    }

    fn relation(&self, draft: &FactDraft<'_>) -> &Relation {
        &self.relations[draft.atom.relation]
    }

    /// Evaluates a fact, or reports why that fails. The methods for its parts do the same.
    fn evaluate(
        &self,
        draft: &FactDraft<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<WrittenFact> {
        let span = draft.atom.span;
        let when = self.when(draft, diagnostics);
        let location = self.location(draft, diagnostics);
        let values = self.values(draft, diagnostics);
        let (Some(when), Some(location), Some(mut values)) = (when, location, values) else {
            return None;
        };

        if let Some(lattice) = &self.relation(draft).lattice
            && let Some(last) = values.last_mut()
        {
            match lattice.normalize(*last) {
                Ok(Some(value)) => *last = value,
                // The value is the bottom of the lattice, such as `{}`, which is stored as no fact.
                Ok(None) => {
                    diagnostics.push(super::lattices::empty_value(span));
                    return None;
                }
                Err(_) => {
                    diagnostics.push(super::lattices::type_mismatch(lattice, span));
                    return None;
                }
            }
        }

        let node = match location {
            Location::At(node) => Some(node),
            Location::Everywhere => None,
        };
        let fact = Fact { relation: draft.atom.relation, values };
        Some(WrittenFact { node, when, fact, rule: None, span })
    }

    fn when(&self, draft: &FactDraft<'_>, diagnostics: &mut Vec<Diagnostic>) -> Option<When> {
        let Some((time, span)) = draft.atom.time else { return Some(When::Always) };
        let relation = self.relation(draft);
        if relation.builtin {
            let message = "a `node` fact is given at a numbered step";
            let error =
                Diagnostic::at(codes::BUILT_IN_RELATION, span, message, "true in every step");
            diagnostics.push(error.help("the network does not change: write `node(n);`"));
            return None;
        }

        let error = match time {
            Time::At(0) => step_zero(span),
            // The relation only persists its `@1` facts, so normalization has made it static.
            Time::At(_) if relation.normalised => return Some(When::Always),
            Time::At(step) => return Some(When::Step(*step)),
            Time::Named(name) => unknown_step(name, span),
            Time::Variable(name) => entangled(name, span),
            Time::Next | Time::Async => {
                let message = "a fact cannot have `@next` or `@async`";
                let help = "a fact without suffix is true in every step, and a fact with `@1` \
                            only in the first step of its node";
                Diagnostic::at(codes::SUFFIX_ON_FACT, span, message, "only for rules").help(help)
            }
        };
        diagnostics.push(error);
        None
    }

    fn location(
        &self,
        draft: &FactDraft<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Location> {
        let name = match draft.atom.location {
            LocationTerm::Unwritten => return Some(Location::Everywhere),
            LocationTerm::Constant(value) => return Some(Location::At(value)),
            LocationTerm::Computed(argument) => {
                return self.value(argument, diagnostics).map(Location::At);
            }
            LocationTerm::Variable(name) => name,
            LocationTerm::Anonymous => "_",
        };

        let span = draft.atom.location_span;
        let message = format!("the location of a fact is the variable `{name}`");
        let help =
            "name a node; in a program with `#`, a fact without location is true at every node";
        diagnostics.push(
            Diagnostic::at(codes::VARIABLE_IN_FACT, span, message, "not a constant").help(help),
        );
        None
    }

    fn values(
        &self,
        draft: &FactDraft<'_>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Box<[Value]>> {
        // All columns are evaluated first, so that one error does not hide the next.
        let columns = draft.atom.columns.iter();
        let values = Vec::from_iter(columns.map(|argument| self.value(argument, diagnostics)));
        values.into_iter().collect()
    }

    fn value(&self, argument: &Argument, diagnostics: &mut Vec<Diagnostic>) -> Option<Value> {
        match argument {
            Argument::Expr(expr) => match self.constants.evaluate(expr) {
                Ok(value) => return Some(value),
                Err(error) => diagnostics.push(*error),
            },
            Argument::Aggregate(aggregate) => diagnostics.push(misplaced_aggregate(aggregate.span)),
        }
        None
    }

    fn outside_network(&self, draft: &FactDraft<'_>, node: Value) -> Diagnostic {
        let span = draft.atom.location_span;
        let name = LocationTerm::Constant(node).show(&self.constants.symbols);
        let message = format!("a fact is at {name}, which is not in the network");
        if self.is_synchronous {
            return Diagnostic::at(codes::FACT_OUTSIDE_IGNORED, span, message, "ignored");
        }
        let help = match self.drafts.spelling {
            Spelling::FirstColumn => super::location::FIRST_COLUMN_HELP,
            Spelling::Hash => {
                "add it to the `nodes` declaration or to `--nodes`, or remove the fact"
            }
        };
        Diagnostic::at(codes::FACT_OUTSIDE, span, message, "no such node").help(help)
    }
}

/// Returns the position of the first fact with a body, such as `term(#R, 0)@1 :- replica(R);`,
/// that belongs to a derived relation.
pub(super) fn first_computed(
    trees: &[Ast],
    drafts: &Drafts<'_>,
    relations: &[Relation],
) -> Option<Span> {
    let is_derived = |name: &str| drafts.named(name).is_some_and(|id| !relations[id].is_edb());
    trees
        .iter()
        .flat_map(|tree| &tree.facts_with_body)
        .map(|rule| &rule.head.name)
        .find(|name| is_derived(&name.text))
        .map(|name| name.span)
}
