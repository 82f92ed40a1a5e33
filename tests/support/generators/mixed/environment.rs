//! Generates timers, inputs that may come, and rules that react to a restart.

use super::{Feature, Generator, Readable, X, atom};
use crate::oracles::mixed::program::{
    Atom, Literal, RESTARTED, RelationId, RuleKind, Storage, Term,
};
use rand::RngExt;

pub(super) fn positive(relation: RelationId, term: Term) -> Literal {
    Literal::Positive(atom(relation, vec![term]))
}

impl Generator {
    /// Picks a relation to read. All are equally likely.
    pub(super) fn any_source(&mut self) -> RelationId {
        self.pick(&self.readable.clone()).relation
    }

    /// Returns a literal that asks whether a relation has a fact, or has none.
    fn guard(&mut self) -> Literal {
        let source = if self.chance(50) { self.source(false) } else { self.any_source() };
        let term = if self.chance(70) { Term::Anonymous } else { self.constant() };
        let atom = self.reading(source, term);
        if self.chance(75) { Literal::Negated(atom) } else { Literal::Positive(atom) }
    }

    /// Adds a relation that has a fact after a restart. Mostly, it also has the facts of an earlier
    /// relation.
    pub(super) fn add_recovery(&mut self) {
        let (relation, constant) = (self.relation("boot", 1), self.constant());
        self.rule(
            RuleKind::Deductive,
            atom(relation, vec![constant]),
            vec![Literal::Positive(atom(RESTARTED, vec![]))],
        );
        if self.readable[0].transient && self.chance(80) {
            let body = self.body(true);
            self.rule(RuleKind::Deductive, atom(relation, vec![X]), body);
        }
        self.readable.push(Readable { relation, transient: true });
    }

    pub(super) fn add_may(&mut self) {
        let (item, put) = (self.relation("item", 1), self.relation("put", 1));
        for value in 1..=self.pick(&[1, 2, 2]) {
            let node = if self.chance(75) { 0 } else { self.node() };
            self.fact(item, node, vec![Term::Integer(value)], None);
        }
        for _ in 0..if self.chance(15) { 2 } else { 1 } {
            let limit = self.pick(&[None, Some(1), Some(1), Some(2), Some(2)]);
            let (term, body) = match self.rng.random_range(0..10) {
                0 => (self.constant(), Vec::new()),
                1 | 2 => (X, self.body(false)),
                _ => (X, vec![positive(item, X)]),
            };
            self.rule(RuleKind::May(limit), atom(put, vec![term]), body);
        }
        let kept = self.chance(10);
        self.program.relations[put].kept = kept;
        self.readable.push(Readable { relation: put, transient: !kept });
    }

    pub(super) fn timer(&mut self, columns: usize) -> RelationId {
        let timer = self.relation("alarm", columns);
        self.program.relations[timer].storage = Storage::Timer;
        timer
    }

    /// Adds a timer. An event, an earlier relation or both set it.
    pub(super) fn add_timer(&mut self) {
        let columns = if self.chance(25) { 2 } else { 1 };
        let timer = self.timer(columns);
        let (by_event, by_rule) =
            self.pick(&[(true, false), (false, true), (false, true), (true, true)]);
        if by_event {
            let (wake, node, value, terms) =
                (self.relation("wake", 1), self.node(), self.constant(), self.terms(columns));
            self.fact(wake, node, vec![value], Some(1));
            self.rule(RuleKind::Async, atom(timer, terms), vec![positive(wake, X)]);
        }
        if by_rule {
            let transient =
                self.readable.iter().any(|readable| readable.transient) && self.chance(70);
            let (kind, terms) = (
                if self.chance(20) { RuleKind::Once } else { RuleKind::Async },
                self.terms(columns),
            );
            let body = self.body(transient);
            self.rule(kind, atom(timer, terms), body);
        }
        self.readable.push(Readable { relation: timer, transient: true });
    }

    /// Adds a periodic timer that sets a second one. The next step of the node cancels the second
    /// timer.
    pub(super) fn add_brief_timer(&mut self) {
        let (periodic, brief, own, node) =
            (self.timer(1), self.timer(1), self.relation("own", 1), self.node());
        self.fact(own, node, vec![Term::Integer(1)], None);
        self.rule(RuleKind::Async, atom(periodic, vec![X]), vec![positive(own, X)]);
        self.rule(RuleKind::Async, atom(brief, vec![X]), vec![positive(periodic, X)]);
        let is_idle = vec![positive(own, X), Literal::Negated(atom(periodic, vec![X]))];
        self.rule(RuleKind::Cancel, atom(brief, vec![X]), is_idle);
        self.readable.push(Readable { relation: brief, transient: true });
    }

    /// Adds requests and replies that can go on forever. A reply starts the next round, so few
    /// messages are in flight.
    pub(super) fn add_rounds(&mut self, has_timers: bool) {
        let (start, request, reply) =
            (self.relation("start", 1), self.relation("ask", 1), self.relation("reply", 1));
        let to = |node, relation| Atom { relation, location: Term::Node(node), terms: vec![X] };
        self.fact(start, 0, vec![Term::Integer(1)], Some(1));
        let trigger = if self.has(Feature::May) && (!has_timers || self.chance(40)) {
            let (turn, next) = (self.relation("turn", 1), self.relation("next", 1));
            self.rule(RuleKind::Deductive, atom(turn, vec![X]), vec![positive(start, X)]);
            self.rule(RuleKind::Next, atom(turn, vec![X]), vec![positive(reply, X)]);
            self.rule(
                RuleKind::Next,
                atom(turn, vec![X]),
                vec![positive(turn, X), Literal::Negated(atom(next, vec![X]))],
            );
            self.rule(RuleKind::May(None), atom(next, vec![X]), vec![positive(turn, X)]);
            next
        } else {
            let (next, kind) = if self.chance(70) {
                (self.timer(1), RuleKind::Async)
            } else {
                (self.relation("next", 1), RuleKind::Next)
            };
            self.rule(kind, atom(next, vec![X]), vec![positive(start, X)]);
            self.rule(kind, atom(next, vec![X]), vec![positive(reply, X)]);
            next
        };
        self.rule(RuleKind::Async, to(1, request), vec![positive(trigger, X)]);
        self.rule(RuleKind::Async, to(0, reply), vec![positive(request, X)]);
        self.readable.extend(
            [trigger, request, reply].map(|relation| Readable { relation, transient: true }),
        );
        if has_timers && (!self.program.is_timer(trigger) || self.chance(75)) {
            let timeout = self.timer(1);
            let setter = self.pick(&[trigger, trigger, trigger, request]);
            self.rule(RuleKind::Async, atom(timeout, vec![X]), vec![positive(setter, X)]);
            if self.chance(80) {
                self.rule(RuleKind::Cancel, atom(timeout, vec![X]), vec![positive(reply, X)]);
            }
            self.readable.push(Readable { relation: timeout, transient: true });
        }
    }

    /// Lets later relations renew and cancel timers, and enable inputs.
    pub(super) fn add_feedback(&mut self) {
        for timer in (0..self.program.relations.len())
            .filter(|&id| self.program.is_timer(id))
            .collect::<Vec<_>>()
        {
            let columns = self.program.relations[timer].columns;
            if self.chance(30) {
                let mut body = vec![Literal::Positive(self.reading(timer, X))];
                body.extend(self.chance(50).then(|| self.guard()));
                let terms = self.terms(columns);
                self.rule(RuleKind::Async, atom(timer, terms), body);
            }
            if self.chance(45) {
                let source = self.any_source();
                let body = vec![Literal::Positive(self.reading(source, X))];
                let terms = self.terms(columns).into_iter();
                let terms = terms
                    .map(|term| if self.chance(40) { Term::Anonymous } else { term })
                    .collect();
                self.rule(RuleKind::Cancel, atom(timer, terms), body);
            }
        }
        for index in 0..self.program.rules.len() {
            let rule = &self.program.rules[index];
            if matches!(rule.kind, RuleKind::May(_)) && !rule.body.is_empty() && self.chance(45) {
                let guard = if self.has(Feature::Restarts) && self.chance(60) {
                    Literal::Positive(atom(RESTARTED, Vec::new()))
                } else {
                    self.guard()
                };
                self.program.rules[index].body.push(guard);
            }
        }
    }
}
