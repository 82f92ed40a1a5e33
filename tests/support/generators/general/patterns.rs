//! Patterns of protocols, which random rules alone would rarely form: timers, latches, channels and
//! observers.

use super::*;

impl Generator {
    /// Adds messages from one node to another node, to itself, or to all. The pattern has a source,
    /// an async rule, and sometimes a rule that remembers the messages.
    pub(super) fn channel(&mut self) {
        let from = self.node();
        // Most messages go to the same node, because a race needs several messages.
        let to = if self.chance(70) { self.model.nodes[0].clone() } else { self.node() };
        let message = self.relation("m", &[Type::Symbol], 0, false);
        self.relations[message].open = true;
        let source = self.relation("go", &[Type::Symbol], 0, true);
        let mut body = vec![self.positive(source, vec![variable("X")])];
        self.feed(source, &from, message, &mut body);
        let place = match self.below(10) {
            0 if self.model.hash => Place::Everywhere,
            1 if from == to => Place::Here,
            2..=6 => {
                let link = self.relation("link", &[Type::Node], 0, true);
                self.fact(link, Some(&from), vec![Term::Constant(to)], None);
                body.push(self.positive(link, vec![variable("To")]));
                Place::At(variable("To"))
            }
            _ => Place::At(Term::Constant(to)),
        };
        let head = Atom { place, ..self.atom(message, vec![variable("X")]) };
        self.rule(When::Async, head, body);
        match self.below(10) {
            0..=2 => self.persist(message),
            3..=7 => {
                let log = self.relation("log", &[Type::Symbol], 0, false);
                self.now(
                    log,
                    vec![variable("X")],
                    vec![self.positive(message, vec![variable("X")])],
                );
                self.persist(log);
            }
            _ => {}
        }
    }

    /// Gives facts to the source of a channel at the node `from`. If the source is to send only in
    /// some steps, adds the conditions to `body`, which is the body of the rule that sends
    /// `message`.
    fn feed(&mut self, source: Id, from: &Constant, message: Id, body: &mut Vec<Literal>) {
        let names: &[&str] = self.pick(&[&["a"][..], &["a", "b"], &["a", "b"], &["a", "b", "c"]]);
        let kind = match (self.full(), self.once) {
            (true, true) => self.below(8),
            (true, false) => 3 + self.below(12),
            (false, _) => 14,
        };
        match kind {
            0..=5 => {
                for name in names {
                    let step = self.pick(&[1, 1, 2, 3]);
                    self.fact(source, Some(from), vec![symbol(name)], Some(step));
                }
            }
            6 | 7 => {
                for step in 1..=self.pick(&[2, 3]) {
                    self.fact(source, Some(from), vec![symbol("a")], Some(step));
                }
            }
            8..=10 => {
                self.fact(source, Some(from), vec![symbol(names[0])], None);
                let on = self.oscillator();
                body.push(on);
            }
            11 => {
                self.fact(source, Some(from), vec![symbol("a")], Some(1));
                self.relations[source].edb = false;
                self.persist(source);
                let (clock, last) = self.clock();
                let number = variable("T");
                body.push(self.positive(clock, vec![number.clone()]));
                body.push(Literal::Compare(number, "<", int(last)));
            }
            12 => {
                self.fact(source, Some(from), vec![symbol("a")], None);
                let stop = self.relation("stop", &[], 0, false);
                self.relations[stop].open = true;
                let place = Place::At(Term::Constant(from.clone()));
                let head = Atom { place, ..self.atom(stop, vec![]) };
                let heard = self.positive(message, vec![variable("X")]);
                self.rule(When::Async, head, vec![heard]);
                if self.chance(70) {
                    self.persist(stop);
                }
                body.push(self.negative(stop, vec![]));
            }
            13 => {
                self.fact(source, Some(from), vec![symbol(names[0])], Some(1));
                self.persist(source);
            }
            _ => {
                let names = if self.full() { &names[..1] } else { &names[..names.len().min(2)] };
                for name in names {
                    self.fact(source, Some(from), vec![symbol(name)], None);
                }
            }
        }
    }

    /// Returns a literal that is true in every second or third step.
    pub(super) fn oscillator(&mut self) -> Literal {
        if self.chance(70) {
            let flip = self.relation("flip", &[], 0, false);
            self.next(
                flip,
                vec![],
                vec![self.positive(self.up, vec![]), self.negative(flip, vec![])],
            );
            return if self.chance(50) {
                self.positive(flip, vec![])
            } else {
                self.negative(flip, vec![])
            };
        }
        let (turn, after) = (
            self.relation("turn", &[Type::Int], 0, false),
            self.relation("after", &[Type::Int; 2], 0, true),
        );
        let period = self.pick(&[2, 3]);
        for number in 0..period {
            self.fact(after, None, vec![int(number), int((number + 1) % period)], None);
        }
        self.at_every_node(turn, vec![int(0)], Some(1));
        let body = vec![
            self.positive(turn, vec![variable("X")]),
            self.positive(after, vec![variable("X"), variable("Y")]),
        ];
        self.next(turn, vec![variable("Y")], body);
        self.positive(turn, vec![int(0)])
    }

    pub(super) fn at_every_node(&mut self, relation: Id, terms: Vec<Term>, step: Option<u64>) {
        for node in self.model.nodes.clone() {
            self.fact(relation, Some(&node), terms.clone(), step);
        }
    }

    /// Adds a counter of steps up to a bound, with arithmetic or a successor relation. Returns the
    /// relation and the bound.
    pub(super) fn clock(&mut self) -> (Id, i64) {
        let clock = self.relation("clock", &[Type::Int], 0, false);
        let last = self.pick(&[2, 3]);
        self.at_every_node(clock, vec![int(0)], Some(1));
        let now = self.positive(clock, vec![variable("X")]);
        if self.chance(50) {
            let bounded = Literal::Compare(variable("X"), "<", int(last));
            self.next(clock, vec![Term::Plus("X".to_string(), 1)], vec![now.clone(), bounded]);
        } else {
            let successor = self.relation("succ", &[Type::Int; 2], 0, true);
            for number in 0..last {
                self.at_every_node(successor, vec![int(number), int(number + 1)], None);
            }
            let pair = self.positive(successor, vec![variable("X"), variable("Y")]);
            self.next(clock, vec![variable("Y")], vec![now.clone(), pair]);
        }
        if self.chance(60) {
            self.next(
                clock,
                vec![variable("X")],
                vec![now, Literal::Compare(variable("X"), ">=", int(last))],
            );
        }
        (clock, last)
    }

    /// Adds a fact that becomes true when a clock reaches its end, sometimes only if a message has
    /// not arrived by then.
    pub(super) fn timer(&mut self) {
        let (clock, last) = self.clock();
        let late = self.relation("late", &[], 0, false);
        let mut body = vec![self.positive(clock, vec![int(last)])];
        if self.full()
            && let Some(seen) = self.unary()
        {
            self.relations[late].level = self.level(seen) + 1;
            body.push(self.negative(seen, vec![Term::Anonymous]));
        }
        self.now(late, vec![], body);
        if self.chance(50) {
            self.persist(late);
        }
    }

    /// Adds a token that two nodes send to each other forever, or that one node sends to itself.
    pub(super) fn ping_pong(&mut self) {
        let (one, other) = (self.node(), self.node());
        let (ping, pong) =
            (self.relation("ping", &[], 0, false), self.relation("pong", &[], 0, false));
        let serve = self.relation("serve", &[], 0, true);
        self.fact(serve, Some(&one), vec![], Some(1));
        let to = |node: &Constant, atom: Atom| Atom {
            place: Place::At(Term::Constant(node.clone())),
            ..atom
        };
        let (ping_head, pong_head) =
            (to(&other, self.atom(ping, vec![])), to(&one, self.atom(pong, vec![])));
        self.rule(When::Async, ping_head.clone(), vec![self.positive(serve, vec![])]);
        self.rule(When::Async, pong_head, vec![self.positive(ping, vec![])]);
        self.rule(When::Async, ping_head, vec![self.positive(pong, vec![])]);
    }

    /// Adds a relation that remembers the first message.
    pub(super) fn latch(&mut self) {
        let Some(message) = self.unary() else { return };
        let level = self.level(message);
        let win = self.relation("win", &[Type::Symbol], level, false);
        if self.full() {
            let taken = self.relation("taken", &[], 0, false);
            let arrives = self.positive(message, vec![variable("X")]);
            self.now(win, vec![variable("X")], vec![arrives.clone(), self.negative(taken, vec![])]);
            self.relations[win].level = level.max(1);
            self.next(taken, vec![], vec![arrives]);
            self.persist(taken);
        } else {
            let bar = self.relation("bar", &[Type::Symbol], 0, true);
            self.at_every_node(bar, vec![symbol("a")], None);
            let body = vec![
                self.positive(message, vec![variable("X")]),
                self.negative(bar, vec![variable("X")]),
            ];
            self.now(win, vec![variable("X")], body);
        }
        self.persist(win);
    }

    /// Adds a relation that remembers which values were present before which others.
    pub(super) fn order_recorder(&mut self) {
        let Some(seen) = self.unary() else { return };
        let all = self.relation("all", &[Type::Symbol], 0, true);
        for name in ["a", "b"] {
            self.at_every_node(all, vec![symbol(name)], None);
        }
        let plus = self.fragment == Fragment::DedalusPlus;
        let level = self.level(seen) + usize::from(!plus);
        let before = self.relation("before", &[Type::Symbol; 2], level, false);
        let mut body =
            vec![self.positive(seen, vec![variable("X")]), self.positive(all, vec![variable("Y")])];
        body.push(match plus {
            true => Literal::Compare(variable("X"), self.pick(&["!=", "<"]), variable("Y")),
            false => self.negative(seen, vec![variable("Y")]),
        });
        self.now(before, vec![variable("X"), variable("Y")], body);
        if self.chance(70) {
            self.persist(before);
        }
    }

    /// Adds an aggregate, and sometimes a rule that reads it.
    pub(super) fn aggregate(&mut self) {
        let plus = self.fragment == Fragment::DedalusPlus;
        let Some(of) = self
            .choose(|r| (r.edb || !plus) && matches!(r.columns[..], [Type::Symbol | Type::Int]))
        else {
            return;
        };
        let column = self.relations[of].columns[0];
        let level = self.level(of) + 1;
        let function = match column {
            Type::Int => self.pick(&["count", "sum", "min", "max"]),
            _ => self.pick(&["count", "count", "min", "max"]),
        };
        let aggregate = Term::Aggregate(function, "X".to_string(), vec![]);
        let body = vec![self.positive(of, vec![variable("X")])];
        if matches!(function, "min" | "max") {
            let best = self.relation("best", &[column], level, false);
            if self.chance(30) {
                self.next(best, vec![aggregate], body);
            } else {
                self.now(best, vec![aggregate], body);
            }
            if self.chance(30) {
                self.persist(best);
            }
        } else {
            let number = self.relation("number", &[Type::Count], level, false);
            self.now(number, vec![aggregate], body);
            let enough = self.relation("enough", &[], level, false);
            let comparator = self.pick(&[">=", "==", "<", "!="]);
            let least = int(self.pick(&[1, 2, 2, 3]));
            let body = vec![
                self.positive(number, vec![variable("X")]),
                Literal::Compare(variable("X"), comparator, least),
            ];
            self.now(enough, vec![], body);
            if self.chance(50) {
                self.persist(enough);
            }
        }
    }

    /// Adds a set to which some messages add values, and from which others delete them.
    pub(super) fn mutable(&mut self) {
        let Some(add) = self.unary() else { return };
        let delete = self.relation("del", &[Type::Symbol], 0, false);
        self.relations[delete].open = true;
        let value = self.relation("val", &[Type::Symbol], self.level(add), false);
        match self.unary() {
            Some(other) if other != add && other < delete => {
                self.relations[delete].level = self.level(other);
                self.now(
                    delete,
                    vec![variable("X")],
                    vec![self.positive(other, vec![variable("X")])],
                );
            }
            _ => {
                let node = self.node();
                let step = self.pick(&[1, 2, 3]);
                self.fact(delete, Some(&node), vec![symbol("a")], Some(step));
                let source = self.relation("drop", &[Type::Symbol], 0, true);
                let from = self.node();
                self.fact(source, Some(&from), vec![symbol("a")], Some(step));
                let head = Atom {
                    place: Place::At(Term::Constant(node)),
                    ..self.atom(delete, vec![variable("X")])
                };
                self.rule(When::Async, head, vec![self.positive(source, vec![variable("X")])]);
            }
        }
        let x = || vec![variable("X")];
        self.now(value, x(), vec![self.positive(add, x())]);
        self.next(value, x(), vec![self.positive(value, x()), self.negative(delete, x())]);
    }

    /// Adds a relation for values that two relations have in the same step.
    pub(super) fn join(&mut self) {
        let (Some(one), Some(other)) = (self.unary(), self.unary()) else { return };
        let level = self.level(one).max(self.level(other));
        let both = self.relation("both", &[Type::Symbol], level, false);
        let with = self.pick(&["X", "Y"]);
        let body = vec![
            self.positive(one, vec![variable("X")]),
            self.positive(other, vec![variable(with)]),
        ];
        self.now(both, vec![variable("X")], body);
        if self.chance(60) {
            self.persist(both);
        }
    }

    /// Adds a relation for values that one relation has and another does not have.
    pub(super) fn difference(&mut self) {
        let plus = self.fragment == Fragment::DedalusPlus;
        let Some(one) = self.unary() else { return };
        let Some(other) = self.choose(|r| (r.edb || !plus) && r.columns == [Type::Symbol]) else {
            return;
        };
        let level = self.level(one).max(self.level(other) + 1);
        let only = self.relation("only", &[Type::Symbol], level, false);
        let body = vec![
            self.positive(one, vec![variable("X")]),
            self.negative(other, vec![variable("X")]),
        ];
        self.now(only, vec![variable("X")], body);
        if self.chance(75) {
            self.persist(only);
        }
    }

    /// Adds a `never` relation over the global snapshot.
    pub(super) fn observer(&mut self) {
        let (Some(one), Some(other)) = (self.unary(), self.unary()) else { return };
        let at = |node: &str, atom: Atom| Atom { place: Place::At(variable(node)), ..atom };
        let bad = Atom {
            relation: "bad".to_string(),
            place: Place::At(variable("A")),
            terms: vec![variable("X")],
        };
        if self.model.nevers.contains(&bad.relation) {
            return;
        }
        let first = at("A", self.atom(one, vec![variable("X")]));
        let second = at("B", self.atom(other, vec![variable("X")]));
        let mut body = vec![Literal::Positive(first)];
        if self.chance(50) {
            body.push(Literal::Positive(second));
            body.push(Literal::Compare(variable("A"), "!=", variable("B")));
        } else {
            body.push(Literal::Positive(at("B", self.atom(self.up, vec![]))));
            body.push(Literal::Negative(second));
        }
        self.model.nevers.push(bad.relation.clone());
        self.rule(When::Now, bad, body);
        if let Some(rule) = self.model.rules.last_mut() {
            rule.located = true;
        }
    }
}
