//! Generates comprehensions: in the rules of a program, in a property, and in a message.

use super::shorthands::{LOCAL, Scope};
use super::{Generator, MERGED, Readable, X, atom};
use crate::oracles::mixed::program::{
    Atom, COLLECTED, Comparison, Comprehension, HERE, Literal, NOWHERE, Node, RuleKind, Term,
};
use rand::RngExt;

impl Generator {
    /// Adds a test of a comprehension to some rules of any kind, and often a property that consists
    /// of one.
    pub(super) fn add_comprehensions(&mut self) {
        let mut has_one = false;
        for index in 0..self.program.rules.len() {
            let rule = &self.program.rules[index];
            let is_taken = rule.body.iter().any(|literal| matches!(literal, Literal::Collect(_)));
            let percent = if rule.kind == RuleKind::Observer { 70 } else { 20 };
            let Some(mut scope) = self.scope(index) else { continue };
            if is_taken || !self.chance(percent) {
                continue;
            }

            let ranges = scope.observes && self.chance(40);
            let mut body = std::mem::take(&mut self.program.rules[index].body);
            match body.last_mut() {
                Some(Literal::Forall(_, right)) if self.chance(60) => {
                    scope.values.push(Term::Variable(LOCAL));
                    right.extend(self.tested_comprehension(&scope, LOCAL + 3, ranges));
                }
                _ => body.extend(self.tested_comprehension(&scope, LOCAL, ranges)),
            }
            self.program.rules[index].body = body;
            has_one = true;
        }
        if !has_one || self.chance(30) {
            let body = self.tested_comprehension(&self.network_scope(), LOCAL, true);
            self.add_property_with_body(body);
        }
    }

    /// Returns a comprehension whose variables start at `first`, and a test of its value.
    fn tested_comprehension(&mut self, scope: &Scope, first: usize, ranges: bool) -> Vec<Literal> {
        let [whole, other] = COLLECTED.map(Term::Variable);
        let mut comprehension = self.comprehension(scope, first, ranges, COLLECTED[0]);
        let key = comprehension.element.clone();
        let operand = self.operand(scope);
        let mut literals = Vec::new();
        let test = match self.rng.random_range(0..8) {
            0 | 1 => Literal::Element(operand, whole),
            2 => {
                let second = self.comprehension(scope, first, ranges, COLLECTED[1]);
                literals.push(Literal::Collect(second));
                Literal::Compare(whole, Comparison::Different, other)
            }
            3 => {
                let value = self.operand(scope);
                comprehension.value = Some(self.pick(&[key, value]));
                Literal::Lookup(whole, operand, self.constant())
            }
            // A map from each key to the size of a second comprehension, which may be 0.
            4 if first == LOCAL => {
                let inner_scope = Scope { values: vec![key], ..scope.clone() };
                let inner = self.comprehension(&inner_scope, first + 3, ranges, COLLECTED[1]);
                comprehension.body.push(Literal::Collect(inner));
                comprehension.value = Some(Term::Size(Box::new(other)));
                Literal::Lookup(whole, operand, Term::Integer(self.rng.random_range(0..2)))
            }
            _ => {
                // With a local location, count the nodes too.
                let node = &comprehension.body[0].atoms()[0].location;
                if *node == Term::Variable(first + 2) {
                    comprehension.element = Term::Pair(Box::new((node.clone(), key)));
                }
                self.size_test(whole)
            }
        };
        literals.extend([Literal::Collect(comprehension), test]);
        literals
    }

    /// Returns a set of integers. If it `ranges`, one of its variables is a location.
    fn comprehension(
        &mut self,
        scope: &Scope,
        first: usize,
        ranges: bool,
        variable: usize,
    ) -> Comprehension {
        let [element, node] = [first, first + 2].map(Term::Variable);
        let mut scope = scope.clone();
        let mut domain = self.inner_atom(&scope, element.clone());
        if ranges && domain.location != Term::Node(NOWHERE) {
            domain.location = node.clone();
            scope.nodes.push(node);
        }
        scope.values.push(element.clone());
        let mut body = vec![Literal::Positive(domain)];
        if self.chance(55) {
            body.push(self.inner_condition(&scope, first));
        }
        Comprehension { variable, element, value: None, body, is_inline: self.chance(60) }
    }

    /// Returns a constant, or a variable of the enclosing body.
    fn operand(&mut self, scope: &Scope) -> Term {
        let mut operands = scope.values.clone();
        operands.push(self.constant());
        self.pick(&operands)
    }

    /// Compares a size with a constant. A size never becomes data, because the enumeration tries
    /// too few values of `?v` for that.
    fn size_test(&mut self, set: Term) -> Literal {
        let comparison = self.pick(&[Comparison::Different, Comparison::Less, Comparison::AtLeast]);
        Literal::Compare(Term::Size(Box::new(set)), comparison, self.constant())
    }

    /// Adds a message with a whole set, which may be empty, and a relation that unpacks it.
    pub(super) fn add_whole_set_message(&mut self) {
        const RECEIVER: Node = 1;
        let message = self.relation("m", 1);
        let is_once = self.chance(45) || !self.readable.iter().any(|readable| readable.transient);
        let mut body = self.body(!is_once);
        let scope =
            Scope { values: vec![X], nodes: vec![HERE], observes: false, ..self.network_scope() };
        body.push(Literal::Collect(self.comprehension(&scope, LOCAL, false, COLLECTED[0])));
        let location = self.address(RECEIVER, &mut body);
        let head = Atom { relation: message, location, terms: vec![Term::Variable(COLLECTED[0])] };
        self.rule(if is_once { RuleKind::Once } else { RuleKind::Async }, head, body);

        let unpacked = self.relation("got", 1);
        let received = Literal::Positive(atom(message, vec![MERGED]));
        let body = vec![received.clone(), Literal::Element(X, MERGED)];
        self.rule(RuleKind::Deductive, atom(unpacked, vec![X]), body);
        let (constant, test) = (self.constant(), self.size_test(MERGED));
        self.rule(RuleKind::Deductive, atom(unpacked, vec![constant]), vec![received, test]);
        self.readable.push(Readable { relation: unpacked, transient: true });
    }
}
