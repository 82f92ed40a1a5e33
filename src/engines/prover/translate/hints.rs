//! Translates the cubes of a program: its *hints*, which are the lemmas that only proofs read, its
//! restated lemmas, and its ranks. Their atoms get predicates in place of relations, and the
//! [classes](super::sorts) of the columns that they join or compare are unified.

use super::Translator;
use super::rules::{AggregateKind, PredicateKind};
use super::sorts::{ClassIndex, NODES, ValuePart};
use crate::translate::rules::{PredicateId, predicate_of};
use dedalus::program::cube::{
    Aspect, Cube, Destructor, NODE, Operand, RESTARTED, RankRule, RelationAspect,
};
use dedalus::program::{Hint, RelationId};
use itertools::Itertools as _;
use std::collections::BTreeMap;

impl Translator<'_> {
    pub(crate) fn add_hints(&mut self) {
        let premises = &self.program.premises;
        for hint in &premises.hints {
            let cube = self.with_predicates(&hint.cube, &[]);
            self.unify_classes(&cube);
            self.rules.hints.push(Hint { cube, ..*hint });
        }
        for (relation, cube) in &premises.restated_lemmas {
            if self.is_static_lemma(*relation) {
                let cube = self.with_predicates(cube, &[]);
                self.unify_classes(&cube);
                self.rules.static_lemmas.insert(*relation, cube);
            } else {
                self.unify_classes(cube);
                self.rules.restated_lemmas.insert(*relation, cube.clone());
            }
        }

        let mut column_classes = BTreeMap::new();
        for rule in &premises.ranks {
            let body = self.with_predicates(&rule.body, &rule.columns);
            let classes = self.unify_classes(&body);
            for (column, variable) in rule.columns.iter().enumerate() {
                let first = column_classes.entry((&rule.name, column)).or_insert(classes[variable]);
                self.classes.unify(*first, classes[variable]);
            }
            self.rules.ranks.push(RankRule { body, ..rule.clone() });
        }
    }

    /// Whether a relation is the property of a lemma whose cube reads only static relations.
    pub(super) fn is_static_lemma(&self, relation: RelationId) -> bool {
        let is_static = |&((aspect, read), _): &(RelationAspect, Vec<Operand>)| {
            aspect == Aspect::Plain
                && (read == NODE || !self.program.is_history(RelationId(read.0)))
        };
        let mut lemmas = self.program.premises.restated_lemmas.iter();
        lemmas.any(|(lemma, cube)| *lemma == relation && cube.atoms().all(is_static))
    }

    /// Whether some hint could tell the value that a rule sends from the parts of that value, so
    /// that the translation must not send the parts in its place.
    ///
    /// It cannot if it ignores the value, or reads single members of a set. A maximum or minimum is
    /// one of its parts, so a hint that forbids certain parts also forbids such a value.
    pub(super) fn needs_whole_values(&self, message: RelationId) -> bool {
        let merged = &self.rules.predicates[predicate_of(message)];
        let is_extremum = match merged.kind {
            PredicateKind::Aggregate(AggregateKind::Least | AggregateKind::Greatest, _) => true,
            PredicateKind::Aggregate(AggregateKind::Join(_), _) => false,
            _ => return false,
        };

        self.program.premises.hints.iter().any(|Hint { cube: hint, .. }| {
            let uses = hint.variables().into_iter().counts();
            let is_ignored = |value| matches!(value, Operand::Variable(name) if uses[&name] == 1);
            // The positive atoms of the outermost scope come first.
            let harmless = if is_extremum { hint.present.len() } else { 0 };
            hint.atoms().skip(harmless).any(|&((aspect, relation), ref row)| {
                matches!(aspect, Aspect::Flying | Aspect::Sent)
                    && relation == predicate_of(message)
                    && !is_ignored(row[merged.classes.len() - 1])
            })
        })
    }

    /// Replaces the relations of a cube by predicates. `exported` are variables that must stay.
    fn with_predicates(&mut self, cube: &Cube, exported: &[usize]) -> Cube {
        let occurrences = [&cube.variables(), exported].concat();
        let mut cube = cube.clone();
        cube.visit_scopes(&mut |scope| {
            for ((_, predicate), _) in scope.present.iter_mut().chain(&mut scope.absent) {
                match *predicate {
                    NODE => *predicate = self.rules.node,
                    RESTARTED => *predicate = self.restarted_or_empty(),
                    _ => {}
                }
            }
            self.read_parts(scope, &occurrences);
        });
        cube
    }

    fn restarted_or_empty(&mut self) -> PredicateId {
        self.rules
            .restarted
            .unwrap_or_else(|| self.declare_step_flag("restarted", PredicateKind::Derived))
    }

    /// Lets atoms of lattice relations read their parts, which are what nodes carry and send. For
    /// sets, `flying m(#N, S), X in S` becomes `flying m.part(#N, X)` if S has no other use.
    fn read_parts(&self, scope: &mut Cube, occurrences: &[usize]) {
        for ((aspect, predicate), row) in scope.present.iter_mut().chain(&mut scope.absent) {
            let merged = &self.rules[*predicate];
            let PredicateKind::Aggregate(function, parts) = merged.kind else { continue };
            let value = &mut row[merged.classes.len() - 1];
            let uses =
                occurrences.iter().filter(|&&used| *value == Operand::Variable(used)).count();
            let is_sent = matches!(aspect, Aspect::Flying | Aspect::Sent);
            let is_set = function == AggregateKind::Collection;

            let membership = scope.patterns.iter().position(|(destructor, row)| {
                *destructor == Destructor::Member && row[0] == *value
            });
            if let Some(index) = membership
                && is_set
                && uses == 2
                && (is_sent || *aspect == Aspect::Kept)
            {
                *value = scope.patterns.remove(index).1[1];
                *predicate = parts;
            } else if is_sent && (!is_set || uses == 1) {
                *predicate = parts;
            }
        }
    }

    /// Returns the class of each variable.
    fn unify_classes(&mut self, cube: &Cube) -> BTreeMap<usize, ClassIndex> {
        let mut class_of_variable = BTreeMap::new();
        for scope in cube.scopes() {
            for (operand, class) in self.classify_operands(scope) {
                if let Operand::Remainder(_, divisor) = operand {
                    self.rules.divisors.push((class, divisor));
                }
                if let Operand::Constant(value) = operand {
                    // This records the constant. Its term is not needed yet.
                    self.constant(value, class);
                }
                if let Some(variable) = operand.variable() {
                    let first_class = *class_of_variable.entry(variable).or_insert(class);
                    self.classes.unify(first_class, class);
                }
            }
        }
        class_of_variable
    }

    /// Pairs each occurrence of an operand with the class of its column, or with a new class for
    /// its pattern or comparison.
    fn classify_operands(&mut self, scope: &Cube) -> Vec<(Operand, ClassIndex)> {
        let mut operands = Vec::new();
        for ((_, predicate), row) in scope.present.iter().chain(&scope.absent) {
            // The columns of a message can be followed by its sender and its position.
            let stamp = [NODES, self.classes.fresh()];
            self.classes.mark_ordered(stamp[1]);
            let classes = self.rules[*predicate].classes.iter().copied().chain(stamp);
            operands.extend(row.iter().copied().zip(classes));
        }

        for (destructor, row) in &scope.patterns {
            let whole = self.classes.fresh();
            operands.push((row[0], whole));
            for (&operand, part) in
                row[1..].iter().zip(ValuePart::read_by(*destructor, row.len() - 1))
            {
                operands.push((operand, self.classes.find_or_add_inner(whole, part)));
            }
        }

        let is_arithmetic = |operand| matches!(operand, Operand::Plus(..) | Operand::Remainder(..));
        for &(comparator, left, right) in &scope.tests {
            let class = self.classes.fresh();
            operands.extend([(left, class), (right, class)]);
            if is_arithmetic(left) || is_arithmetic(right) {
                self.classes.mark_numeric(class);
            } else if comparator.is_ordering() {
                self.classes.mark_ordered(class);
            }
        }
        operands
    }
}
