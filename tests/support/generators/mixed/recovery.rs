//! Generates rules that notice whether something arrives in the first step after a restart.

use super::environment::positive;
use super::{Generator, Readable, X, atom};
use crate::oracles::mixed::program::{Literal, Property, RESTARTED, RelationId, RuleKind, Term};
use rand::RngExt;

const ONE: Term = Term::Integer(1);

impl Generator {
    /// Adds a durable relation that records what arrives in the first step after a restart, which
    /// at a serial node is nothing. It may also record a constant for what arrives later, so that a
    /// search which loses those steps gets it wrong too.
    pub(super) fn add_race_with_recovery(&mut self) {
        let Some(arrival) = self.pick_arrival() else { return };
        let has_restarted = self.add_sign_of_restart();

        let mut later = None;
        if self.chance(40) {
            let recovered = self.add_kept("recovered", false);
            self.rule(RuleKind::Next, atom(recovered, vec![ONE]), has_restarted.clone());
            let arrives = Literal::Positive(self.reading(arrival, Term::Anonymous));
            later = Some(vec![arrives, positive(recovered, ONE)]);
        }

        let raced = self.add_kept("raced", true);
        let kind = self.pick(&[RuleKind::Deductive, RuleKind::Next]);
        let mut body = vec![Literal::Positive(self.reading(arrival, X))];
        body.extend(has_restarted);
        self.rule(kind, atom(raced, vec![X]), body);
        if let Some(body) = later {
            self.rule(kind, atom(raced, vec![Term::Integer(2)]), body);
        } else if self.chance(60) {
            let property = self.pick(&[Property::Never, Property::FinallyNever]);
            self.program.relations[raced].property = Some(property);
        }
        self.readable.push(Readable { relation: raced, transient: false });
    }

    /// Picks a message, a timer or an input, if later blocks can read one.
    fn pick_arrival(&mut self) -> Option<RelationId> {
        let arrives = |&id: &RelationId| {
            let mut rules = self.program.rules.iter().filter(|rule| rule.head.relation == id);
            rules.any(|rule| {
                matches!(rule.kind, RuleKind::Async | RuleKind::Once | RuleKind::May(_))
            })
        };
        let readable = self.readable.iter().map(|readable| readable.relation);
        let arrivals: Vec<RelationId> = readable.filter(arrives).collect();
        if arrivals.is_empty() { None } else { Some(self.pick(&arrivals)) }
    }

    /// Returns literals that are true exactly in the first step after a restart. Two of the three
    /// variants do without `restarted()`.
    fn add_sign_of_restart(&mut self) -> Vec<Literal> {
        match self.rng.random_range(0..3) {
            0 => vec![Literal::Positive(atom(RESTARTED, Vec::new()))],
            // The node has taken a step, but only its disk knows.
            1 => {
                let on_disk = self.add_step_flag(true);
                let in_memory = self.add_step_flag(false);
                vec![positive(on_disk, ONE), Literal::Negated(atom(in_memory, vec![ONE]))]
            }
            // An initial fact holds although the node has taken a step.
            _ => {
                let on_disk = self.add_step_flag(true);
                let initial = self.relation("initial", 1);
                self.durability.insert(initial, false);
                for node in 0..self.program.nodes {
                    self.fact(initial, node, vec![ONE], Some(1));
                }
                // A restart repeats only the facts of relations that have a rule.
                let never = vec![positive(on_disk, Term::Integer(2))];
                self.rule(RuleKind::Next, atom(initial, vec![ONE]), never);
                vec![positive(on_disk, ONE), positive(initial, ONE)]
            }
        }
    }

    /// Adds a relation that every step of every node writes.
    fn add_step_flag(&mut self, is_durable: bool) -> RelationId {
        let always = self.relation("always", 1);
        for node in 0..self.program.nodes {
            self.fact(always, node, vec![ONE], None);
        }
        let flag = self.add_kept("stepped", is_durable);
        self.rule(RuleKind::Next, atom(flag, vec![X]), vec![positive(always, X)]);
        flag
    }

    /// Adds a relation with `keep`.
    fn add_kept(&mut self, prefix: &str, is_durable: bool) -> RelationId {
        let relation = self.relation(prefix, 1);
        self.program.relations[relation].kept = true;
        self.durability.insert(relation, is_durable);
        relation
    }
}
