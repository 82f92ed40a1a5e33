//! Generates `must` rules, and messages that keep a system with `timely` busy.

use super::environment::positive;
use super::{Feature, Generator, Readable, X, atom};
use crate::oracles::mixed::program::{Atom, Literal, RelationId, RuleKind, Term};

fn negated(relation: RelationId) -> Literal {
    Literal::Negated(atom(relation, vec![X]))
}

impl Generator {
    pub(super) fn add_fairness(&mut self) {
        if self.has(Feature::Timely) && self.chance(25) {
            self.add_chatter();
        }
        if self.has(Feature::Must) || self.has(Feature::Timely) && self.chance(10) {
            self.add_must();
        }
    }

    /// Adds a message that bounces between two nodes. An earlier relation may end that.
    fn add_chatter(&mut self) {
        let [serve, ping, pong] = ["serve", "ping", "pong"].map(|name| self.relation(name, 1));
        let to = |node, relation| Atom { relation, location: Term::Node(node), terms: vec![X] };
        self.fact(serve, 0, vec![Term::Integer(1)], Some(1));
        let mut again = vec![positive(pong, X)];
        if self.chance(40) {
            let stop = self.relation("stop", 1);
            let body = self.body(false);
            self.rule(RuleKind::Next, atom(stop, vec![X]), body);
            self.program.relations[stop].kept = self.chance(70);
            again.push(negated(stop));
        }
        self.rule(RuleKind::Async, to(1, ping), vec![positive(serve, X)]);
        self.rule(RuleKind::Async, to(1, ping), again);
        self.rule(RuleKind::Async, to(0, pong), vec![positive(ping, X)]);
        if self.chance(50) {
            self.readable.push(Readable { relation: pong, transient: true });
        }
    }

    /// Adds a step that is owed until it is taken, or forever. It may be possible only in every
    /// second step.
    fn add_must(&mut self) {
        let [owed, act] = ["owed", "act"].map(|name| self.relation(name, 1));
        self.program.relations[act].must = true;
        let cause = self.body(false);
        self.rule(RuleKind::Next, atom(owed, vec![X]), cause);
        let mut stays = vec![positive(owed, X)];
        stays.extend(self.chance(75).then(|| negated(act)));
        self.rule(RuleKind::Next, atom(owed, vec![X]), stays);
        let mut body = vec![positive(owed, X)];
        if self.chance(15) {
            let odd = self.relation("odd", 1);
            self.rule(RuleKind::Next, atom(odd, vec![X]), vec![positive(owed, X), negated(odd)]);
            body.push(positive(odd, X));
        }
        self.rule(RuleKind::May(None), atom(act, vec![X]), body);
        if self.chance(15) {
            let limit = self.pick(&[None, Some(1)]);
            let body = self.body(false);
            self.rule(RuleKind::May(limit), atom(act, vec![X]), body);
        }
        self.readable.push(Readable { relation: owed, transient: false });
        self.readable.push(Readable { relation: act, transient: true });
    }
}
