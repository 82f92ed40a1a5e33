//! Generates relations whose facts differ before, during and after a step, and properties that can
//! tell.

use super::questions::unlocated;
use super::{Generator, Readable, THERE, X, atom};
use crate::oracles::mixed::program::{Atom, HERE, Literal, RelationId, RuleKind, Storage, Term};
use rand::RngExt;

impl Generator {
    /// Picks an event relation, or any relation if there is none.
    fn event(&mut self) -> RelationId {
        self.source(self.readable.iter().any(|readable| readable.transient))
    }

    /// Gives a relation the value 1 at all nodes.
    fn give_everywhere(&mut self, relation: RelationId, step: Option<u8>) {
        for node in 0..self.program.nodes {
            self.fact(relation, node, vec![Term::Integer(1)], step);
        }
    }

    /// Adds a relation that a step can change, either by what arrives in it or by what it leaves
    /// behind.
    pub(super) fn add_fleeting(&mut self) {
        let relation = self.relation("flag", 1);
        let row = atom(relation, vec![X]);
        let [cause, end] = [self.event(), self.event()];
        let arrives = Literal::Positive(self.reading(cause, X));
        let pattern = self.pattern();
        let undisturbed = Literal::Negated(self.reading(end, pattern));
        match self.rng.random_range(0..6) {
            // A token, which is there at first or is received, and stays until an event takes it
            // away.
            kind @ 0..=2 => {
                if kind != 0 {
                    self.rule(RuleKind::Deductive, row.clone(), vec![arrives]);
                }
                if kind != 1 {
                    self.give_everywhere(relation, Some(1));
                }
                self.rule(RuleKind::Next, row.clone(), vec![Literal::Positive(row), undisturbed]);
            }
            // False only while an event holds.
            3 => {
                let base = self.relation("base", 1);
                self.give_everywhere(base, None);
                self.rule(
                    RuleKind::Deductive,
                    row,
                    vec![Literal::Positive(atom(base, vec![X])), undisturbed],
                );
            }
            // True only in the step in which its source first holds.
            4 => {
                let done = self.relation("done", 1);
                self.program.relations[done].kept = true;
                let mut body = self.body(false);
                body.push(Literal::Negated(atom(done, vec![X])));
                self.rule(RuleKind::Deductive, row.clone(), body);
                self.rule(RuleKind::Next, atom(done, vec![X]), vec![Literal::Positive(row)]);
            }
            // True only in the step after an event.
            _ => self.rule(RuleKind::Next, row, vec![arrives]),
        }
        self.readable.push(Readable { relation, transient: false });
    }

    /// Returns literals about one node, which often pair an event with state. The first one binds
    /// `X`.
    pub(super) fn conditions_at(&mut self, location: &Term) -> Vec<Literal> {
        let cell =
            self.program.relations.iter().position(|relation| relation.storage == Storage::Max);
        let first = if self.chance(35) { self.event() } else { self.source(false) };
        let mut body = match cell.filter(|_| self.chance(50)) {
            Some(cell) => vec![Literal::Exact(atom(cell, vec![X]))],
            None => vec![Literal::Positive(self.reading(first, X))],
        };
        for _ in 0..self.pick(&[0, 1, 1, 2]) {
            let other = if self.chance(35) { self.event() } else { self.source(false) };
            if other != first {
                let pattern = self.pattern();
                let other = self.reading(other, pattern);
                body.push(self.maybe_negated(other));
            }
        }
        for atom in body.iter_mut().filter_map(Literal::atom_mut) {
            atom.location = location.clone();
        }
        body
    }

    /// Adds the relation of a property that compares two nodes. It can have a second rule, whose
    /// body is at one node.
    pub(super) fn add_snapshot_subject(&mut self) -> RelationId {
        let relation = self.relation("p", 0);
        let [a, b] = [0, 1].map(Term::Node);
        let [one, other] =
            self.pick(&[[HERE, THERE], [HERE, b.clone()], [a.clone(), b.clone()], [b, a]]);
        let mut body = self.conditions_at(&one);
        if self.chance(50) {
            body.extend(self.conditions_at(&other));
        } else {
            let source = self.source(false);
            let location = if other == THERE { Term::Anonymous } else { other };
            body.push(Literal::Negated(Atom { location, ..self.reading(source, X) }));
        }
        self.rule(RuleKind::Observer, unlocated(relation, Vec::new()), body);
        if self.chance(25) {
            let body = self.conditions_at(&one);
            self.rule(RuleKind::Observer, unlocated(relation, Vec::new()), body);
        }
        relation
    }
}
