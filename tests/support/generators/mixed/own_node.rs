//! Generates `self`: in conditions, in locations, and as the sender of a message.

use super::{Generator, Readable, THERE, X, atom};
use crate::oracles::mixed::program::{
    Atom, Comparison, HERE, Literal, NODE, RelationId, Rule, RuleKind, SELF, Term,
};
use rand::RngExt;

impl Generator {
    /// Adds a message that names its sender, and a relation that reads it. Sometimes the receiver
    /// answers.
    pub(super) fn add_signed_message(&mut self) {
        let message = self.relation("m", 2);
        self.add_sender(message, 1, vec![SELF, X]);
        let received = Literal::Positive(atom(message, vec![THERE, X]));
        let relation = self.relation("m", 1);
        if self.chance(50) {
            let answer = Atom { relation, location: THERE, terms: vec![X] };
            self.rule(RuleKind::Async, answer, vec![received]);
        } else {
            let is_foreign = Literal::Compare(THERE, Comparison::Different, SELF);
            self.rule(RuleKind::Deductive, atom(relation, vec![X]), vec![received, is_foreign]);
        }
        self.readable.push(Readable { relation, transient: true });
    }

    /// Puts `self` into some rules of the protocol, and into the body of a `maybe` fact.
    pub(super) fn add_own_node(&mut self) {
        // Each node has a list of favorites, which may or may not include itself.
        let favorite = self.relation("favorite", 1);
        for node in 0..self.program.nodes {
            let other = if self.chance(70) { node } else { self.node() };
            self.fact(favorite, node, vec![Term::Node(other)], None);
        }

        for index in 0..self.program.rules.len() {
            let mut rule = self.program.rules[index].clone();
            let is_protocol = !matches!(rule.kind, RuleKind::Observer | RuleKind::History);
            // `scope` leaves out the helpers that could become observer relations.
            if is_protocol && self.scope(index).is_some() && self.chance(40) {
                self.mention_self(&mut rule, favorite);
                self.program.rules[index] = rule;
            }
        }

        // The body must keep a match, and `--valuation` has listed its facts.
        if let Some((mut rule, step)) = self.program.maybe_rule.clone()
            && self.program.valuation.is_none()
        {
            rule.body.push(self.condition_on_self(HERE, favorite));
            let original = self.program.maybe_rule.replace((rule, step));
            if self.program.possible_facts().is_empty() {
                self.program.maybe_rule = original;
            }
        }
    }

    fn mention_self(&mut self, rule: &mut Rule, favorite: RelationId) {
        let location = rule.body[0].atoms()[0].location.clone();
        let is_here = location == HERE;
        if rule.head.location == HERE && self.chance(40) {
            rule.head.location = SELF;
            return;
        }
        let lists_nodes = |atom: &Atom| atom.relation == NODE && atom.terms == [THERE];
        let condition = if rule.atoms().any(lists_nodes) {
            Literal::Compare(THERE, Comparison::Different, SELF)
        } else if is_here && self.chance(20) {
            Literal::Positive(Atom { location: SELF, ..atom(favorite, vec![SELF]) })
        } else {
            self.condition_on_self(location, favorite)
        };

        let nested = rule.body.iter_mut().find_map(|literal| match literal {
            Literal::Forall(left, _) => Some(left),
            Literal::Collect(comprehension) => Some(&mut comprehension.body),
            _ => None,
        });
        match nested {
            Some(body) if !matches!(condition, Literal::Compare(THERE, ..)) => body.push(condition),
            _ => rule.body.push(condition),
        }
    }

    /// Returns a literal about `self` for a body at `location`.
    fn condition_on_self(&mut self, location: Term, favorite: RelationId) -> Literal {
        let is_favorite = Atom { location, ..atom(favorite, vec![SELF]) };
        match self.rng.random_range(0..5) {
            0 => Literal::Negated(is_favorite),
            1 => Literal::Compare(SELF, Comparison::Different, Term::Node(self.node())),
            2 => Literal::Compare(SELF, Comparison::AtLeast, Term::Node(self.node())),
            _ => Literal::Positive(is_favorite),
        }
    }
}
