//! Generates helpers of properties, and views of single nodes beside them. All rules start
//! as rules of nodes, and `Program::resolve_helpers` then decides which of them are about the whole
//! network.

use super::questions::unlocated;
use super::{Generator, X, atom};
use crate::oracles::mixed::program::{Atom, HERE, Literal, RelationId, RuleKind, Term};
use rand::RngExt;

impl Generator {
    fn unmarked(&mut self, prefix: &str, columns: usize) -> RelationId {
        let relation = self.relation(prefix, columns);
        self.program.relations[relation].unmarked = true;
        relation
    }

    /// Adds a relation with one or two bodies at one node. It is sometimes read through a second
    /// relation.
    fn add_view(&mut self, columns: usize) -> RelationId {
        let view = self.unmarked("some", columns);
        for _ in 0..self.pick(&[1, 1, 2]) {
            let terms = self.terms(columns);
            let body = self.conditions_at(&HERE);
            self.rule(RuleKind::Deductive, atom(view, terms), body);
        }
        if columns == 0 || self.chance(75) {
            return view;
        }
        let alias = self.unmarked("alias", 1);
        self.rule(
            RuleKind::Deductive,
            atom(alias, vec![X]),
            vec![Literal::Positive(atom(view, vec![X]))],
        );
        alias
    }

    /// Adds a helper that only a property will read.
    fn add_helper(&mut self) -> RelationId {
        let node = Term::Node(self.node());
        let (term, body) = match self.rng.random_range(0..8) {
            0 | 1 => (Term::Count(Box::new(self.pick(&[X, HERE]))), self.conditions_at(&HERE)),
            2 => (X, self.conditions_at(&node)),
            3 => {
                let source = self.source(false);
                let location = self.pick(&[node, Term::Anonymous]);
                (
                    Term::Integer(1),
                    vec![Literal::Negated(Atom {
                        location,
                        ..self.reading(source, Term::Anonymous)
                    })],
                )
            }
            _ => return self.add_view(1),
        };
        let helper = self.unmarked("all", 1);
        self.rule(RuleKind::Deductive, atom(helper, vec![term]), body);
        helper
    }

    /// Adds a view with `#` in its head, and mostly a use that needs it at its nodes.
    fn add_local_view(&mut self) -> RelationId {
        let view = self.relation("own", 1);
        let body = self.conditions_at(&HERE);
        self.rule(RuleKind::Deductive, atom(view, vec![X]), body);
        if self.chance(25) {
            return view;
        }

        let body = vec![Literal::Positive(atom(view, vec![X]))];
        match self.rng.random_range(0..4) {
            0 => self.program.relations[view].output = true,
            1 => self.program.relations[view].kept = true,
            2 => {
                let history = self.history();
                self.rule(RuleKind::History, unlocated(history, vec![X]), body);
            }
            _ => {
                let later = self.unmarked("later", 1);
                self.rule(RuleKind::Next, atom(later, vec![X]), body);
            }
        }
        view
    }

    /// Adds the relation of a property that reads helpers, or is one.
    pub(super) fn add_helper_subject(&mut self) -> RelationId {
        if self.chance(15) {
            return self.add_view(0);
        }
        let are_local = [self.chance(25), self.chance(25)];
        let [first, second] = are_local
            .map(|is_local| if is_local { self.add_local_view() } else { self.add_helper() });
        // A rule that reads both kinds of relations must name its location.
        let is_located = are_local[0] != are_local[1] || self.chance(25);
        let mut body = if is_located { self.conditions_at(&HERE) } else { Vec::new() };
        body.push(Literal::Positive(atom(first, vec![X])));
        let pattern = self.pattern();
        body.push(self.maybe_negated(atom(second, vec![pattern])));
        let subject = self.unmarked("p", 0);
        self.rule(RuleKind::Deductive, atom(subject, Vec::new()), body);
        subject
    }
}
