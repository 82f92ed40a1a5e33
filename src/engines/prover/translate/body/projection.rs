//! Replaces an atom with wildcards by a *projection*, which is a helper without these columns.
//!
//! For example, `notin vote(B, _)` becomes `notin vote.some(B)`, with the new clause
//! `vote.some(B) :- vote(B, V)`. So no body needs a quantifier under a negation.

use super::{ClauseBuilder, TypedTerm, Viewpoint, split_terms_and_classes};
use crate::translate::rules::{ClauseAtom, ClauseBody, NormalClause, PredicateKind, TimeDomain};
use crate::translate::sorts::{ClassIndex, NODES};
use dedalus::program::RelationId;
use smt::terms::SmtTerm;

/// An argument of an atom that is to be projected.
#[derive(PartialEq)]
pub(super) enum Argument {
    Given(SmtTerm),
    /// A wildcard. Those with the same number stand for the same value.
    Any(u32),
}

impl Argument {
    pub(super) fn term(&self) -> Option<SmtTerm> {
        if let Argument::Given(term) = self { Some(term.clone()) } else { None }
    }

    fn wildcard(&self) -> Option<u32> {
        if let Argument::Any(number) = self { Some(*number) } else { None }
    }
}

/// What two atoms must have in common to share a projection.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProjectionKey {
    relation: RelationId,
    /// For each argument, its number if it is a wildcard.
    wildcards: Vec<Option<u32>>,
    time: TimeDomain,
    viewpoint: Viewpoint,
}

impl ClauseBuilder<'_, '_> {
    /// Returns an atom that is true if a relation has a fact which matches the arguments. Adds the
    /// projection if it is new.
    pub(super) fn project(&mut self, relation: RelationId, arguments: Vec<Argument>) -> ClauseAtom {
        let classes = self.term_classes(relation);
        let original = self.translator.rules.predicates[self.predicate_to_read(relation)].clone();

        // An observer's projection belongs to a node if it is about one step of one node.
        let is_in_step = original.time == TimeDomain::Local && self.reads_single_step(relation);
        let is_located = match self.viewpoint {
            Viewpoint::Node => true,
            Viewpoint::Observer => is_in_step && matches!(arguments[0], Argument::Given(_)),
        };
        // A projection that belongs to a node has the time domain of its relation, and any other
        // has that of the body. History rules are the exception: their body is local, but a
        // projection without a node reads history or a static relation there, and keeps that time
        // domain.
        let time =
            if is_located || self.time == TimeDomain::Local { original.time } else { self.time };

        let wildcards = arguments.iter().map(Argument::wildcard).collect();
        let key = ProjectionKey { relation, wildcards, time, viewpoint: self.viewpoint };
        let given = arguments.iter().filter_map(Argument::term);
        let arguments = self.implicit_location().into_iter().chain(given).collect();
        if let Some(&predicate) = self.translator.projections.get(&key) {
            return ClauseAtom { predicate, arguments };
        }

        let builder = ClauseBuilder::new(self.translator, self.rule, time, self.viewpoint);
        let (head_row, body) = builder.projection_clause(&key, &classes);
        let (head_terms, head_classes) = split_terms_and_classes(head_row);

        let name = format!("{}.some", original.name);
        let predicate = self.translator.add_predicate(
            &name,
            time,
            is_located,
            PredicateKind::Derived,
            head_classes,
        );
        self.translator.projections.insert(key, predicate);
        let rules = &mut self.translator.rules;
        rules.predicates[predicate].is_projection = true;
        rules.predicates[predicate].is_event = original.is_event;

        let location = if is_located { head_terms.first().cloned() } else { None };
        let head = ClauseAtom { predicate, arguments: head_terms };
        rules.clauses.push(NormalClause::deductive(head, location, body));
        ClauseAtom { predicate, arguments }
    }

    /// Returns the arguments of the head, and the body, of the clause that defines a projection.
    fn projection_clause(
        mut self,
        key: &ProjectionKey,
        classes: &[ClassIndex],
    ) -> (Vec<TypedTerm>, ClauseBody) {
        let mut head_row = Vec::new();
        if self.viewpoint == Viewpoint::Node {
            // Other rules reuse the projection, so it applies at every node.
            let node = self.fresh_variable("N", NODES);
            self.location = Some(node.clone());
            head_row.push(TypedTerm { term: node, class: NODES });
        }

        let mut body_terms: Vec<SmtTerm> = Vec::new();
        for (column, (&wildcard, &class)) in key.wildcards.iter().zip(classes).enumerate() {
            let earlier_columns = &key.wildcards[..column];
            if wildcard.is_none() {
                let term = self.fresh_variable("V", class);
                body_terms.push(term.clone());
                head_row.push(TypedTerm { term, class });
            } else if let Some(first_use) =
                earlier_columns.iter().position(|&earlier| earlier == wildcard)
            {
                self.translator.classes.unify(classes[first_use], class);
                body_terms.push(body_terms[first_use].clone());
            } else {
                body_terms.push(self.fresh_variable("V", class));
            }
        }
        (head_row, self.atom_literals(key.relation, body_terms))
    }
}
