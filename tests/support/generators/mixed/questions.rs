//! Generates outputs, properties, and the history and observer rules that properties read.

use super::{Feature, Generator, THERE, X, Y, atom};
use crate::oracles::mixed::program::{
    Atom, CRASHED, Comparison, HERE, Literal, NOWHERE, Property, RelationId, RuleKind, Storage,
    Term,
};
use rand::RngExt;

pub(super) fn unlocated(relation: RelationId, terms: Vec<Term>) -> Atom {
    Atom { relation, location: Term::Node(NOWHERE), terms }
}

impl Generator {
    pub(super) fn add_questions(&mut self) {
        let needs_property =
            [Feature::History, Feature::Reachable, Feature::Snapshots, Feature::Helpers]
                .iter()
                .any(|&one| self.has(one));
        let properties = self.pick(if needs_property { &[1, 1, 2] } else { &[0, 0, 1, 1, 1, 2] });
        let outputs =
            if properties == 0 { self.pick(&[0, 1, 1, 2]) } else { self.pick(&[0, 0, 1, 2]) };
        for _ in 0..outputs {
            let output = self.derived();
            self.program.relations[output].output = true;
        }
        if (outputs > 0 || properties == 0) && self.chance(35) {
            let choice = self.derived();
            self.program.relations[choice].choice = true;
        }
        if self.has(Feature::History) {
            self.add_history();
        }
        for index in 0..properties {
            let property = match self.rng.random_range(0..4) {
                _ if index == 0 && self.has(Feature::Reachable) => Property::Reachable,
                0 | 1
                    if !(self.has(Feature::Timely) || self.has(Feature::Must))
                        || self.chance(25) =>
                {
                    Property::Never
                }
                0 | 2 => Property::Finally,
                _ => Property::FinallyNever,
            };
            let reads_history = self.has(Feature::History) && (index == 0 || self.chance(40));
            let relation = self.add_subject(reads_history);
            self.program.relations[relation].property = Some(property);
        }
        if self.program.asks_confluence() {
            for index in 0..self.program.rules.len() {
                let rule = &self.program.rules[index];
                if rule.kind == RuleKind::May(None) && !self.program.is_must(rule) {
                    self.program.rules[index].kind =
                        RuleKind::May(Some(self.rng.random_range(1..=2)));
                }
            }
        }
    }

    /// Picks a derived relation. Later relations are more likely.
    fn derived(&mut self) -> RelationId {
        let derived: Vec<_> =
            (0..self.program.relations.len()).filter(|&id| self.program.is_derived(id)).collect();
        let back = (1..derived.len()).take_while(|_| self.chance(40)).count();
        derived[derived.len() - 1 - back]
    }

    /// Returns `X`, `_` or a constant.
    pub(super) fn pattern(&mut self) -> Term {
        let constant = self.constant();
        self.pick(&[X, X, Term::Anonymous, constant])
    }

    pub(super) fn maybe_negated(&mut self, atom: Atom) -> Literal {
        if self.chance(50) { Literal::Negated(atom) } else { Literal::Positive(atom) }
    }

    /// Returns a literal about the crash of some node, or of one that the body names.
    fn crashed(&mut self, named: Term) -> Literal {
        let node = Term::Node(self.node());
        let location = self.pick(&[named.clone(), named, node, Term::Anonymous]);
        self.maybe_negated(Atom { relation: CRASHED, location, terms: Vec::new() })
    }

    pub(super) fn history(&mut self) -> RelationId {
        let relation = self.relation("h", 1);
        self.program.relations[relation].storage = Storage::History;
        relation
    }

    /// Adds history relations. Each reads the one before it, and so can notice the order of steps.
    fn add_history(&mut self) {
        if self.chance(12) {
            return self.add_tie();
        }
        for _ in 0..self.pick(&[1, 1, 2, 2, 3]) {
            let (relation, source) = (self.history(), self.any_source());
            let location = if self.chance(75) { HERE } else { Term::Node(self.node()) };
            let mut body = vec![Literal::Positive(Atom {
                location: location.clone(),
                ..self.reading(source, X)
            })];
            let pattern = self.pattern();
            match (self.global.last().copied(), self.rng.random_range(0..10)) {
                (Some(earlier), 0) => body = vec![Literal::Positive(unlocated(earlier, vec![X]))],
                (Some(earlier), _) => {
                    body.push(self.maybe_negated(unlocated(earlier, vec![pattern])))
                }
                (None, 0 | 1) => {
                    body.push(Literal::Negated(unlocated(relation, vec![Term::Anonymous])))
                }
                (None, 2) if location == HERE => {
                    let (who, other) = (self.history(), self.any_source());
                    let seen = vec![Literal::Positive(self.reading(other, Term::Anonymous))];
                    self.rule(RuleKind::History, unlocated(who, vec![HERE]), seen);
                    let different = Literal::Compare(THERE, Comparison::Different, HERE);
                    body.extend([Literal::Positive(unlocated(who, vec![THERE])), different]);
                }
                (None, 3) => {
                    let other = self.any_source();
                    body.push(Literal::Negated(Atom { location, ..self.reading(other, pattern) }));
                }
                (None, 4..=6) => {
                    let second = Literal::Positive(Atom { location, ..self.reading(source, Y) });
                    body.extend([second, Literal::Compare(X, Comparison::Different, Y)]);
                }
                (None, _) => {}
            }
            if self.has(Feature::Crashes) && self.chance(35) {
                body.push(self.crashed(Term::Node(0)));
            }
            self.rule(RuleKind::History, unlocated(relation, vec![X]), body);
            self.global.push(relation);
        }
    }

    /// Adds history that notices if the first two values arrive in the same step. The state of the
    /// node does not show it.
    fn add_tie(&mut self) {
        let is_sent = |id| {
            [RuleKind::Async, RuleKind::Once].iter().any(|&kind| self.program.has_rule(kind, id))
        };
        let message =
            self.readable.iter().map(|readable| readable.relation).find(|&id| is_sent(id));
        let arrival = self.reading(message.expect("a message"), X);
        let (store, first, tie) = (self.relation("store", 1), self.history(), self.history());
        self.program.relations[store].kept = true;
        self.rule(RuleKind::Deductive, atom(store, vec![X]), vec![Literal::Positive(arrival)]);
        let is_first = Literal::Negated(unlocated(first, vec![Term::Anonymous]));
        self.rule(
            RuleKind::History,
            unlocated(first, vec![X]),
            vec![Literal::Positive(atom(store, vec![X])), is_first],
        );
        let [one, other] = [X, Y].map(|value| Literal::Positive(unlocated(first, vec![value])));
        self.rule(
            RuleKind::History,
            unlocated(tie, vec![X]),
            vec![one, other, Literal::Compare(X, Comparison::Different, Y)],
        );
        self.global.push(tie);
    }

    /// Adds the relation that a property is about.
    fn add_subject(&mut self, reads_history: bool) -> RelationId {
        if !reads_history && self.has(Feature::Helpers) && self.chance(90) {
            return self.add_helper_subject();
        }
        if !reads_history && self.has(Feature::Snapshots) && self.chance(75) {
            return self.add_snapshot_subject();
        }
        let history = self.global.last().copied().filter(|_| reads_history);
        if let Some(history) =
            history.filter(|&id| self.program.relations[id].property.is_none() && self.chance(25))
        {
            return history;
        }
        let observes =
            history.is_some() || self.chance(if self.has(Feature::Crashes) { 65 } else { 35 });
        let (mut body, is_located) = match history {
            Some(history) => self.about(history),
            None if observes && self.chance(35) => {
                let summary = self.add_summary();
                self.about(summary)
            }
            None => (self.about_nodes(observes), true),
        };
        if observes && self.has(Feature::Crashes) && self.chance(55) {
            body.push(self.crashed(if is_located { HERE } else { Term::Anonymous }));
        }
        let relation = self.relation("p", 0);
        let has_location = !observes || is_located && self.chance(35);
        let head =
            if has_location { atom(relation, Vec::new()) } else { unlocated(relation, Vec::new()) };
        self.rule(if observes { RuleKind::Observer } else { RuleKind::Deductive }, head, body);
        relation
    }

    /// Returns a body that reads a relation without a location, and whether the body binds `HERE`.
    fn about(&mut self, global: RelationId) -> (Vec<Literal>, bool) {
        let (source, pattern, constant) = (self.any_source(), self.pattern(), self.constant());
        let first = Literal::Positive(unlocated(global, vec![X]));
        match self.rng.random_range(0..7) {
            0 => (vec![Literal::Positive(unlocated(global, vec![constant]))], false),
            6 => {
                // A node has its static facts before its first step, and `finally` does not see
                // them after a crash.
                let (up, node) = (self.relation("up", 0), self.node());
                self.fact(up, node, Vec::new(), None);
                let is_up = Atom { relation: up, location: Term::Node(node), terms: Vec::new() };
                (vec![first, self.maybe_negated(is_up)], false)
            }
            1 => (vec![first, Literal::Negated(unlocated(global, vec![constant]))], false),
            2 => {
                let location = Term::Node(self.node());
                let other = Atom { location, ..self.reading(source, pattern) };
                (vec![first, self.maybe_negated(other)], false)
            }
            _ => {
                let local = Literal::Positive(self.reading(source, X));
                (vec![local, self.maybe_negated(unlocated(global, vec![pattern]))], true)
            }
        }
    }

    /// Returns a body that binds `HERE` and `X`. If it `observes`, it reads several nodes.
    fn about_nodes(&mut self, observes: bool) -> Vec<Literal> {
        let (first, second) = (self.source(false), self.source(false));
        let mut body = vec![Literal::Positive(self.reading(first, X))];
        let location = if observes { Term::Node(self.node()) } else { HERE };
        let (pattern, constant) = (self.pattern(), self.constant());
        match self.rng.random_range(0..5) {
            0 | 1 if !observes => body = self.body(false),
            0 => body.push(Literal::Positive(Atom { location, ..self.reading(second, pattern) })),
            1 | 2 => body.extend([
                Literal::Positive(Atom {
                    location: if observes { THERE } else { HERE },
                    ..self.reading(second, Y)
                }),
                Literal::Compare(X, Comparison::Different, Y),
            ]),
            3 => body.push(Literal::Negated(Atom { location, ..self.reading(second, constant) })),
            _ => body.push(Literal::Negated(Atom { location, ..self.reading(second, X) })),
        }
        body
    }

    /// Adds an observer relation without a location. It collects values from all nodes, or counts
    /// values or nodes.
    fn add_summary(&mut self) -> RelationId {
        let (summary, body) = (self.relation("all", 1), self.about_nodes(true));
        let term = self.pick(&[X, X, Term::Count(Box::new(X)), Term::Count(Box::new(HERE))]);
        self.rule(RuleKind::Observer, unlocated(summary, vec![term]), body);
        summary
    }
}
