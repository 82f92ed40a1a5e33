//! Generates random programs that are small and valid, and that often depend on the order of
//! messages.
//!
//! A program consists of patterns such as channels, timers, latches and registers, and of random
//! rules. All of them read and write the same growing list of relations.
//!
//! Three restrictions keep programs valid and small. Columns have types, so arithmetic and
//! comparisons never apply to symbols. Numbers grow only up to a bound, and counts are only
//! compared. So only message copies can make a system infinite. Each relation has a level, so that
//! deductive rules can be stratified.

mod patterns;

use super::model::{Atom, Constant, Fact, Literal, Model, Place, Rule, Term, When};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// The sublanguage of a program (semantics §4).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fragment {
    Dedalus,
    DedalusS,
    DedalusPlus,
}

/// The type of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Type {
    Symbol,
    Int,
    Node,
    /// The result of a count or a sum, which only comparisons read.
    Count,
}

#[derive(Debug, Clone)]
struct Relation {
    name: String,
    columns: Vec<Type>,
    level: usize,
    edb: bool,
    /// Whether inductive, async and random rules may also derive it.
    open: bool,
}

/// The index of a relation.
type Id = usize;

/// Returns a program of the fragment. The same seed gives the same program.
pub fn program(seed: u64, fragment: Fragment) -> Model {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let hash = rng.random_bool(0.5);
    let nodes = [1, 1, 1, 2, 2, 2, 2, 2, 3][rng.random_range(0..9)];
    let model = Model {
        hash,
        nodes: (1..=nodes).map(|n| Constant::Symbol(format!("n{n}"))).collect(),
        declared: rng.random_bool(0.7),
        ..Model::default()
    };
    let mut generator =
        Generator { rng, model, relations: Vec::new(), up: 0, fragment, once: false };
    generator.build();
    generator.model
}

struct Generator {
    rng: ChaCha8Rng,
    model: Model,
    relations: Vec<Relation>,
    /// The static relation without columns that is true at every node.
    up: Id,
    fragment: Fragment,
    /// Whether messages are sent a few times only, and not forever.
    once: bool,
}

fn variable(name: &str) -> Term {
    Term::Variable(name.to_string())
}

fn symbol(name: &str) -> Term {
    Term::Constant(Constant::symbol(name))
}

fn int(number: i64) -> Term {
    Term::Constant(Constant::Int(number))
}

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.rng.random_range(0..bound)
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn pick<T: Clone>(&mut self, list: &[T]) -> T {
        list[self.below(list.len())].clone()
    }

    fn full(&self) -> bool {
        self.fragment == Fragment::Dedalus
    }

    fn build(&mut self) {
        self.up = self.relation("up", &[], 0, true);
        for node in self.model.nodes.clone() {
            self.fact(self.up, Some(&node), vec![], None);
        }
        self.once = self.full() && self.chance(60);
        let channels = match (self.full(), self.once) {
            (true, true) => self.pick(&[1, 2, 2, 3, 3]),
            (true, false) => self.pick(&[1, 1, 2, 2]),
            (false, _) => self.pick(&[1, 1, 2]),
        };
        for _ in 0..channels {
            self.channel();
        }
        for _ in 0..self.pick(&[0, 1, 1, 2, 2, 3, 3]) {
            match self.below(12) {
                0 => self.timer(),
                1 if self.full() && !self.once => self.ping_pong(),
                2 | 3 | 9 => self.latch(),
                4 | 10 => self.order_recorder(),
                5 => self.aggregate(),
                6 if self.full() => self.mutable(),
                7 => self.join(),
                8 if self.chance(40) => self.observer(),
                _ => self.difference(),
            }
        }
        for _ in 0..self.pick(&[0, 0, 1, 1, 2, 3, 4]) {
            self.random_rule();
        }
        if self.fragment != Fragment::Dedalus {
            self.guard_asynchrony();
        }
        self.declare();
    }

    // Relations, facts and rules.

    fn relation(&mut self, stem: &str, columns: &[Type], level: usize, edb: bool) -> Id {
        let number = self
            .relations
            .iter()
            .filter(|r| r.name.trim_end_matches(|c: char| c.is_ascii_digit()) == stem)
            .count();
        let name = if number == 0 { stem.to_string() } else { format!("{stem}{number}") };
        self.relations.push(Relation { name, columns: columns.to_vec(), level, edb, open: false });
        self.relations.len() - 1
    }

    fn level(&self, relation: Id) -> usize {
        self.relations[relation].level
    }

    fn atom(&self, relation: Id, terms: Vec<Term>) -> Atom {
        Atom { relation: self.relations[relation].name.clone(), place: Place::Here, terms }
    }

    fn positive(&self, relation: Id, terms: Vec<Term>) -> Literal {
        Literal::Positive(self.atom(relation, terms))
    }

    fn negative(&self, relation: Id, terms: Vec<Term>) -> Literal {
        Literal::Negative(self.atom(relation, terms))
    }

    fn fact(&mut self, relation: Id, node: Option<&Constant>, terms: Vec<Term>, step: Option<u64>) {
        let mut atom = self.atom(relation, terms);
        atom.place = node.map_or(Place::Everywhere, |node| Place::At(Term::Constant(node.clone())));
        let step = step.filter(|_| self.full());
        self.model.facts.push(Fact { atom, step });
    }

    fn rule(&mut self, when: When, head: Atom, body: Vec<Literal>) {
        let located = self.chance(40);
        self.model.rules.push(Rule { head, when, body, at: None, located });
    }

    fn now(&mut self, head: Id, terms: Vec<Term>, body: Vec<Literal>) {
        self.rule(When::Now, self.atom(head, terms), body);
    }

    fn next(&mut self, head: Id, terms: Vec<Term>, body: Vec<Literal>) {
        self.rule(When::Next, self.atom(head, terms), body);
    }

    fn variables(&self, relation: Id) -> Vec<Term> {
        (0..self.relations[relation].columns.len())
            .map(|column| variable(["X", "Y", "Z"][column]))
            .collect()
    }

    fn persist(&mut self, relation: Id) {
        let terms = self.variables(relation);
        self.next(relation, terms.clone(), vec![self.positive(relation, terms)]);
    }

    fn node(&mut self) -> Constant {
        self.pick(&self.model.nodes.clone())
    }

    fn constant(&mut self, of: Type) -> Term {
        match of {
            Type::Symbol => symbol(["a", "b", "c"][self.pick(&[0, 0, 1, 1, 2])]),
            Type::Int | Type::Count => int(self.below(3) as i64),
            Type::Node => Term::Constant(self.node()),
        }
    }

    /// Selects a random relation for which `fits` returns true.
    fn choose(&mut self, fits: impl Fn(&Relation) -> bool) -> Option<Id> {
        let fitting: Vec<Id> =
            (0..self.relations.len()).filter(|&id| fits(&self.relations[id])).collect();
        (!fitting.is_empty()).then(|| self.pick(&fitting))
    }

    /// Selects an IDB relation with one symbol column, if there is one. Prefers relations that
    /// messages fill.
    fn unary(&mut self) -> Option<Id> {
        let heard = |r: &Relation| {
            matches!(r.name.trim_end_matches(|c: char| c.is_ascii_digit()), "m" | "log")
        };
        if self.chance(50)
            && let Some(heard) = self.choose(heard)
        {
            return Some(heard);
        }
        self.choose(|r| !r.edb && r.columns == [Type::Symbol])
    }

    // Patterns.

    /// Adds a rule with one to three positive atoms, at most one negated atom and at most one
    /// comparison.
    fn random_rule(&mut self) {
        let when = match self.below(10) {
            0..=5 => When::Now,
            6..=7 => When::Next,
            _ if self.once => When::Now,
            _ => When::Async,
        };
        // Deductive rules must be stratified, and in DedalusS all rules.
        let stratified = when == When::Now || self.fragment == Fragment::DedalusS;
        let most = if stratified { 2 } else { usize::MAX };
        let mut level = 0;
        let mut bound: Vec<(String, Type)> = Vec::new();
        let mut body = Vec::new();
        for _ in 0..self.pick(&[1, 1, 2, 2, 3]) {
            let Some(relation) = self.choose(|r| r.level <= most) else { return };
            let terms = self.arguments(relation, &mut bound);
            level = level.max(self.level(relation));
            body.push(self.positive(relation, terms));
        }
        if self.chance(45) {
            let plus = self.fragment == Fragment::DedalusPlus;
            if let Some(relation) = self.choose(|r| r.level < most && (r.edb || !plus)) {
                let terms = self.negated_arguments(relation, &bound);
                level = level.max(self.level(relation) + 1);
                body.push(self.negative(relation, terms));
            }
        }
        if self.chance(25)
            && let Some(comparison) = self.comparison(&bound)
        {
            body.push(comparison);
        }
        if !stratified {
            level = 0;
        }
        let head = self.head(when, level, &bound);
        let terms: Option<Vec<Term>> = self.relations[head]
            .columns
            .clone()
            .into_iter()
            .map(|column| self.value(column, &bound))
            .collect();
        let Some(terms) = terms else { return };
        let place = match when {
            When::Async => self.destination(&bound),
            _ => Place::Here,
        };
        let head = Atom { place, ..self.atom(head, terms) };
        let at = self.chance(8).then(|| self.node());
        let located = self.chance(40);
        self.model.rules.push(Rule { head, when, body, at, located });
    }

    /// Returns a relation that a rule of this level may derive: an open relation, or a new one.
    fn head(&mut self, when: When, level: usize, bound: &[(String, Type)]) -> Id {
        let old = self.choose(|r| {
            !r.edb
                && r.level >= level
                && !r.columns.contains(&Type::Count)
                && (r.open || when != When::Async)
        });
        if let Some(old) = old
            && self.chance(60)
        {
            return old;
        }
        let column = bound.iter().map(|&(_, column)| column).find(|&column| column != Type::Count);
        let columns: Vec<Type> = column.into_iter().filter(|_| self.chance(60)).collect();
        let new = self.relation("r", &columns, level, false);
        if self.chance(40) {
            self.persist(new);
        }
        new
    }

    fn arguments(&mut self, relation: Id, bound: &mut Vec<(String, Type)>) -> Vec<Term> {
        let mut terms = Vec::new();
        for column in self.relations[relation].columns.clone() {
            let known: Vec<String> = bound
                .iter()
                .filter(|(_, of)| *of == column)
                .map(|(name, _)| name.clone())
                .collect();
            terms.push(match self.below(10) {
                0 => Term::Anonymous,
                1 if column != Type::Count => self.constant(column),
                2..=6 if !known.is_empty() => Term::Variable(self.pick(&known)),
                _ => {
                    let name = format!("V{}", bound.len());
                    bound.push((name.clone(), column));
                    Term::Variable(name)
                }
            });
        }
        terms
    }

    fn negated_arguments(&mut self, relation: Id, bound: &[(String, Type)]) -> Vec<Term> {
        let mut terms = Vec::new();
        for column in self.relations[relation].columns.clone() {
            let value = self.value(column, bound);
            terms.push(match (self.below(10), value) {
                (0, _) => variable("Some"),
                (1, _) | (_, None) => Term::Anonymous,
                (_, Some(value)) => value,
            });
        }
        terms
    }

    /// Returns a bound variable of the type, or a constant.
    fn value(&mut self, of: Type, bound: &[(String, Type)]) -> Option<Term> {
        let known: Vec<String> = bound
            .iter()
            .filter(|(_, column)| *column == of)
            .map(|(name, _)| name.clone())
            .collect();
        if !known.is_empty() && self.chance(85) {
            return Some(Term::Variable(self.pick(&known)));
        }
        (of != Type::Count).then(|| self.constant(of))
    }

    fn comparison(&mut self, bound: &[(String, Type)]) -> Option<Literal> {
        let (name, column) = (!bound.is_empty()).then(|| self.pick(bound))?;
        let right = self.value(column, bound).unwrap_or(int(1));
        let comparator = self.pick(&["==", "!=", "!=", "<", "<=", ">", ">="]);
        Some(Literal::Compare(Term::Variable(name), comparator, right))
    }

    fn destination(&mut self, bound: &[(String, Type)]) -> Place {
        let nodes: Vec<String> = bound
            .iter()
            .filter(|(_, of)| *of == Type::Node)
            .map(|(name, _)| name.clone())
            .collect();
        match self.below(8) {
            0 => Place::Here,
            1 if self.model.hash => Place::Everywhere,
            2..=5 if !nodes.is_empty() => Place::At(Term::Variable(self.pick(&nodes))),
            _ => Place::At(Term::Constant(self.node())),
        }
    }

    // Completion.

    /// Adds an exact persistence rule for each relation that async rules derive.
    fn guard_asynchrony(&mut self) {
        for relation in 0..self.relations.len() {
            let name = &self.relations[relation].name;
            if self
                .model
                .rules
                .iter()
                .any(|rule| rule.when == When::Async && rule.head.relation == *name)
            {
                self.persist(relation);
            }
        }
    }

    /// Adds outputs, properties and facts of IDB relations. Writes facts of all nodes in the
    /// spelling of the program.
    fn declare(&mut self) {
        let idb: Vec<Id> =
            (0..self.relations.len()).filter(|&id| !self.relations[id].edb).collect();
        for _ in 0..self.pick(&[0, 0, 0, 1, 2]) {
            let relation = self.pick(&idb);
            let terms: Vec<Term> = self.relations[relation]
                .columns
                .clone()
                .into_iter()
                .map(|of| self.constant(of))
                .collect();
            let node = self.node();
            let step = if self.once { self.pick(&[1, 1, 2]) } else { self.pick(&[0, 1, 2]) };
            let step = (step > 0).then_some(step);
            self.fact(relation, Some(&node), terms, step);
        }
        if self.chance(30) {
            let relation = self.pick(&idb);
            let name = self.relations[relation].name.clone();
            self.model.nevers.push(name);
        }
        if self.chance(20) {
            for relation in [self.pick(&idb), self.pick(&idb)] {
                let name = self.relations[relation].name.clone();
                if !self.model.outputs.contains(&name) {
                    self.model.outputs.push(name);
                }
            }
        }
        // Some facts are true at every node. Only the hash spelling can write that as one fact.
        if !self.model.hash {
            let nodes = self.model.nodes.clone();
            let facts = std::mem::take(&mut self.model.facts);
            for fact in facts {
                if fact.atom.place == Place::Everywhere {
                    for node in &nodes {
                        let place = Place::At(Term::Constant(node.clone()));
                        let atom = Atom { place, ..fact.atom.clone() };
                        self.model.facts.push(Fact { atom, step: fact.step });
                    }
                } else {
                    self.model.facts.push(fact);
                }
            }
        }
        if self.chance(30) {
            let relation = self.pick(&idb);
            let word = self.pick(&["finally", "finally never"]);
            self.model.finally.push((word, self.relations[relation].name.clone()));
        }
    }
}
