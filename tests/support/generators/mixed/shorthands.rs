//! Generates `forall`, `maybe` with a body, and `converge`.

use super::questions::unlocated;
use super::{Generator, Readable, THERE, X, atom};
use crate::oracles::mixed::program::{
    Atom, Comparison, Literal, NODE, NOWHERE, Property, RelationId, Rule, RuleKind, Storage, Term,
};
use rand::RngExt;

/// The first variable that only `forall` and comprehensions use. Each of two levels has three.
pub(super) const LOCAL: usize = 5;

/// What the literals of a `forall` or a comprehension can refer to.
#[derive(Clone)]
pub(super) struct Scope {
    pub relations: Vec<RelationId>,
    pub values: Vec<Term>,
    pub nodes: Vec<Term>,
    /// Whether they can read further nodes.
    pub observes: bool,
}

impl Generator {
    /// Adds a `forall` to some rules of any kind, and often a property that consists of one.
    pub(super) fn add_foralls(&mut self) {
        let mut has_one = false;
        for index in 0..self.program.rules.len() {
            let percent =
                if self.program.rules[index].kind == RuleKind::Observer { 70 } else { 20 };
            if let Some(scope) = self.scope(index).filter(|_| self.chance(percent)) {
                let ranges = scope.observes && self.chance(40);
                let forall = self.forall(scope, LOCAL, ranges);
                self.program.rules[index].body.push(forall);
                has_one = true;
            }
        }
        if !has_one || self.chance(40) {
            let body = vec![self.forall(self.network_scope(), LOCAL, true)];
            self.add_property_with_body(body);
        }
    }

    /// Returns what the only literal of an observer rule can refer to.
    pub(super) fn network_scope(&self) -> Scope {
        let relations = self.readable.iter().map(|readable| readable.relation).collect();
        Scope { relations, values: Vec::new(), nodes: Vec::new(), observes: true }
    }

    /// Adds a property about whether a body has a match in a snapshot.
    pub(super) fn add_property_with_body(&mut self, body: Vec<Literal>) {
        let all = self.relation("all", 0);
        self.rule(RuleKind::Observer, unlocated(all, Vec::new()), body);
        let mut subject = all;
        if self.chance(60) {
            subject = self.relation("p", 0);
            self.rule(
                RuleKind::Observer,
                unlocated(subject, Vec::new()),
                vec![Literal::Negated(unlocated(all, Vec::new()))],
            );
        }
        let property = self.pick(&[
            Property::Never,
            Property::Never,
            Property::Finally,
            Property::FinallyNever,
        ]);
        self.program.relations[subject].property = Some(property);
    }

    /// Returns what a `forall` at the end of a rule can refer to, or `None` if the rule cannot have
    /// one.
    pub(super) fn scope(&self, index: usize) -> Option<Scope> {
        let program = &self.program;
        let rule = &program.rules[index];
        let observes = rule.kind == RuleKind::Observer;
        let Literal::Positive(first) = rule.body.first()? else { return None };
        let is_unmarked =
            rule.atoms().chain([&rule.head]).any(|atom| program.relations[atom.relation].unmarked);
        if is_unmarked
            || first.relation == NODE
            || first.location == Term::Anonymous
            || program.is_global(first.relation) && !observes
        {
            return None;
        }
        let is_later = |id| {
            program.rules[index..]
                .iter()
                .any(|one| one.kind == RuleKind::Deductive && one.head.relation == id)
        };
        let cells = (0..program.relations.len())
            .filter(|&id| program.relations[id].storage == Storage::Max);
        let mut relations: Vec<_> =
            self.readable.iter().map(|readable| readable.relation).chain(cells).collect();
        relations.retain(|&id| rule.kind != RuleKind::Deductive || !is_later(id));
        relations.extend(
            self.global
                .iter()
                .filter(|&&id| observes && program.relations[id].storage == Storage::History),
        );
        let values = Vec::from_iter(first.terms.contains(&X).then_some(X));
        let node = if first.location == Term::Node(NOWHERE) {
            Term::Node(1)
        } else {
            first.location.clone()
        };
        Some(Scope { relations, values, nodes: vec![node], observes })
    }

    /// Returns a `forall` whose variables start at `first`. If it `ranges`, one of them is a
    /// location.
    fn forall(&mut self, mut scope: Scope, first: usize, ranges: bool) -> Literal {
        let [value, witness, node] = [0, 1, 2].map(|offset| Term::Variable(first + offset));
        let mut domain = self.inner_atom(&scope, value.clone());
        if ranges && domain.location != Term::Node(NOWHERE) {
            domain.location = node.clone();
            scope.nodes.push(node);
        }
        scope.values.push(value);
        let mut left = vec![Literal::Positive(domain)];
        if self.chance(25) {
            left.push(self.inner_condition(&scope, first));
        }
        let mut right = Vec::new();
        if self.chance(30) {
            right.push(Literal::Positive(self.inner_atom(&scope, witness.clone())));
            scope.values.push(witness);
        }
        right.push(self.inner_condition(&scope, first));
        Literal::Forall(left, right)
    }

    pub(super) fn inner_atom(&mut self, scope: &Scope, term: Term) -> Atom {
        let relation = self.pick(&scope.relations);
        let location = if self.program.is_global(relation) {
            Term::Node(NOWHERE)
        } else if scope.nodes.is_empty() || scope.observes && self.chance(30) {
            self.pick(&[Term::Node(0), Term::Node(1), Term::Anonymous])
        } else {
            self.pick(&scope.nodes)
        };
        Atom { location, ..self.reading(relation, term) }
    }

    pub(super) fn inner_condition(&mut self, scope: &Scope, first: usize) -> Literal {
        let value = self.pick(&scope.values);
        match self.rng.random_range(0..8) {
            0 if first == LOCAL => {
                let ranges = scope.observes && self.chance(40);
                self.forall(scope.clone(), first + 3, ranges)
            }
            1 | 2 => {
                let other = self.pick(&scope.values);
                let other = if other == value { self.constant() } else { other };
                Literal::Compare(
                    value,
                    self.pick(&[Comparison::Different, Comparison::Less, Comparison::AtLeast]),
                    other,
                )
            }
            _ => {
                let atom = self.inner_atom(scope, value);
                let merges = self.program.relations[atom.relation].storage == Storage::Max;
                if merges { Literal::Positive(atom) } else { self.maybe_negated(atom) }
            }
        }
    }

    /// Adds a `maybe` whose body gives one or two facts, of the first input or of a relation that
    /// is kept.
    pub(super) fn add_maybe_with_body(&mut self) {
        let input = self
            .program
            .facts
            .iter()
            .find(|given| given.atom.relation == self.readable[0].relation);
        let mut targets = Vec::from_iter(input.map(|given| (given.atom.relation, given.step)));
        for (id, relation) in self.program.relations.iter().enumerate() {
            let is_store =
                relation.kept && relation.columns == 1 && relation.storage == Storage::Plain;
            targets.extend((is_store && self.program.is_derived(id)).then_some((id, Some(1))));
        }
        let (target, step) = self.pick(&targets);
        let candidate = self.relation("pick", 1);
        for value in [Term::Integer(2), self.constant()] {
            let node = self.node();
            self.fact(candidate, node, vec![value], None);
        }
        let mut body = vec![Literal::Positive(atom(candidate, vec![X]))];
        if self.chance(30) {
            body.push(Literal::Compare(X, Comparison::AtLeast, Term::Integer(2)));
        }
        let head = atom(target, self.terms(1));
        self.program.maybe_rule = Some((Rule { kind: RuleKind::Deductive, head, body }, step));
        if self.program.has_lattice() || self.program.has_tuple() {
            self.program.valuation = Some(self.pick(&self.program.valuations()));
        }
    }

    /// Adds a message to all nodes, so that replicas have a chance to agree.
    pub(super) fn add_broadcast(&mut self) {
        let relation = self.relation("m", 1);
        let mut body = self.body(false);
        body.push(Literal::Positive(atom(NODE, vec![THERE])));
        self.rule(RuleKind::Once, Atom { relation, location: THERE, terms: vec![X] }, body);
        self.readable.push(Readable { relation, transient: true });
    }

    /// Declares that a relation of nodes converges, often among the first two nodes only.
    pub(super) fn add_convergence(&mut self) {
        let merges = |&id: &RelationId| {
            matches!(self.program.relations[id].storage, Storage::Max | Storage::Set)
        };
        let latest = self.readable.iter().rev().take(2).map(|readable| readable.relation);
        let candidates: Vec<_> =
            (0..self.program.relations.len()).filter(merges).chain(latest).collect();
        let mut relation = self.pick(&candidates);
        if self.program.relations[relation].property.is_some() {
            let source = self.reading(relation, X);
            relation = self.relation("view", 1);
            self.rule(
                RuleKind::Deductive,
                atom(relation, vec![X]),
                vec![Literal::Positive(source)],
            );
        }
        self.program.relations[relation].property = Some(Property::Converge);
        self.program.has_role = self.chance(60);
    }
}
