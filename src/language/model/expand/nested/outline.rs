//! The outline of a program with nested bodies, and what it tells about each relation.

use super::{bound_variables, has_nested_body};
use crate::instance::Instance;
use crate::lower::{self, Context};
use crate::plain::Plain;
use crate::tree::build::Builder;
use crate::tree::visit::Visit;
use crate::tree::{Atom, Clause, Literal, LiteralKind, Tree};
use dedalus::diagnostic::{Diagnostic, any_fatal};
use dedalus::graph::reachable;
use dedalus::program::{Program, RelationId, RelationKind, RuleKind, Spelling};
use itertools::Itertools;
use std::collections::BTreeSet;
use syntax::ast::{Comparator, Expr, ExprKind, Function, TermKind};

/// Returns the outline. It is never evaluated, so only its dependencies and locations matter, and
/// that its variables are bound.
pub(super) fn with_negations(tree: &Tree) -> Tree {
    let mut outline = tree.clone();
    let Some(span) = tree.items.first().map(|item| item.source) else { return outline };
    let everywhere = outline.relations.add_internal("everywhere", 0, span);
    outline.relations[everywhere].given.declared_input = Some(span);

    let literals = tree.clauses().flat_map(|clause| &clause.body);
    let collecting =
        literals.filter(|literal| matches!(literal.kind, LiteralKind::Comprehension(_)));
    outline.outlined_comprehensions = collecting.map(|literal| literal.span).collect();

    for clause in outline.clauses_mut().filter(|clause| has_nested_body(clause)) {
        negate_nested_atoms(clause);
        // An atom that holds at every node binds the location of the atoms without `#`. Molly's
        // spelling has no such atoms.
        if tree.spelling == Spelling::Hash {
            clause.body.push(Builder(clause.head.span).atom(everywhere, &[]).holds());
        }
    }
    outline
}

/// Replaces each nested body by `notin p(#N, _)` for each of its atoms `p(#N, X)`. If `N` is not
/// bound, the dummy equation `N == 0` binds it. The value of a comprehension is `{}`.
fn negate_nested_atoms(clause: &mut Clause) {
    let body = &mut clause.body;
    let bound = bound_variables(body);
    let nested = Vec::from_iter(body.extract_if(.., |literal| literal.is_nested()));

    for Literal { kind, span } in &nested {
        if let LiteralKind::Comprehension(comprehension) = kind {
            let value = comprehension.variable.kind.clone().expr(*span);
            let empty = Expr { kind: ExprKind::Apply(Function::Set, Vec::new()), span: *span };
            body.push(Literal {
                kind: LiteralKind::Comparison(value, Comparator::Eq, empty),
                span: *span,
            });
        }
    }

    // A `self` must stay, because it is an error if this turns out to be an observer rule.
    for span in nested.own_nodes() {
        body.push(Builder(span).compare(&TermKind::OwnNode, Comparator::Eq, &TermKind::OwnNode));
    }

    for literal in &nested {
        for atom in literal.atoms() {
            let columns = vec![TermKind::Anonymous.argument(atom.span); atom.columns.len()];
            body.push(Atom { exact: false, columns, ..atom.clone() }.absent());

            if let Some(node @ TermKind::Variable(name)) = atom.location.term()
                && !bound.contains(name)
            {
                body.push(Builder(atom.span).compare(node, Comparator::Eq, &0.into()));
            }
        }
    }
}

/// The lowered rules of an outline. Its methods take atoms of the tree that is being expanded.
pub(super) struct Outline {
    program: Program,
    /// The relation of `program` for each one of the tree.
    numbers: Vec<Option<RelationId>>,
    /// The relations that are event relations in some valuations, but not in `program`.
    uncertain_events: BTreeSet<RelationId>,
}

impl Outline {
    /// Lowers the result of [`with_negations`], or returns its errors.
    pub(super) fn of(
        tree: &Tree,
        instance: &Instance,
        context: Context<'_>,
    ) -> Result<Self, Vec<Diagnostic>> {
        let mut diagnostics = Vec::new();
        let plain = Plain::new(tree, context, &mut diagnostics);
        let program = lower::rules_alone(&plain, instance, context, &mut diagnostics);
        if any_fatal(&diagnostics) {
            diagnostics.retain(Diagnostic::is_fatal);
            return Err(diagnostics);
        }

        // `program` has all `maybe` facts. An absent fact can only make more relations events, so
        // it is enough to compare with the program that has none.
        let maybe_facts = instance.facts.iter().filter(|fact| fact.maybe);
        let maybe_facts = BTreeSet::from_iter(maybe_facts.map(|fact| fact.atom.span));
        let mut without = program.clone();
        without.premises.facts.retain(|given| !maybe_facts.contains(&given.span));
        let uncertain_events = &without.find_events() - &program.find_events();

        // The first helper will have the number of `everywhere`.
        let everywhere = tree.relations.entries().len() - 1;
        let numbers = RelationId::range(everywhere).map(|id| plain.number(id)).collect();
        Ok(Outline { program, numbers, uncertain_events })
    }

    /// Returns whether the outline has a relation, and it passes a test.
    fn test(&self, relation: RelationId, test: impl Fn(&Program, RelationId) -> bool) -> bool {
        self.number(relation).is_some_and(|id| test(&self.program, id))
    }

    fn number(&self, relation: RelationId) -> Option<RelationId> {
        *self.numbers.get(relation.index())?
    }

    /// Returns whether an atom reads neither the helper of a nested body, nor the built-in `node`.
    pub(super) fn takes_location(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |program, id| !program.relation(id).builtin)
    }

    /// Returns whether an atom reads the helper of a nested body.
    pub(super) fn lacks(&self, atom: &Atom) -> bool {
        self.number(atom.relation).is_none()
    }

    pub(super) fn is_observer(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |program, id| program.is_observer(id))
    }

    pub(super) fn is_history(&self, atom: &Atom) -> bool {
        self.test(atom.relation, Program::is_history)
    }

    pub(super) fn is_unlocated(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |program, id| program.is_unlocated(id))
    }

    pub(super) fn is_crashed(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |program, id| program.environment.crashed == Some(id))
    }

    pub(super) fn is_event(&self, atom: &Atom) -> bool {
        self.test(atom.relation, Program::is_event)
    }

    /// Returns whether a `maybe` fact decides if an atom is an event.
    pub(super) fn is_uncertain_event(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |_, id| self.uncertain_events.contains(&id))
    }

    pub(super) fn can_change(&self, atom: &Atom) -> bool {
        self.test(atom.relation, |program, id| program.relation(id).kind != RelationKind::Static)
    }

    /// Returns whether an atom without `#` is read at an arbitrary node.
    pub(super) fn is_read_anywhere(&self, atom: &Atom) -> bool {
        self.program.environment.anywhere.iter().any(|&(_, span)| span == atom.span)
    }

    /// Returns a relation, and those that depend on it within one step.
    pub(super) fn dependents(&self, relation: RelationId) -> BTreeSet<RelationId> {
        let dependents = reachable(self.number(relation), |read| {
            let rules = self.program.rules_and_observers();
            let views = rules.filter(|view| view.kind == RuleKind::Deductive);
            views.filter(move |view| view.reads().contains(&read)).map(|view| view.head.relation)
        });
        let all = RelationId::range(self.numbers.len());
        all.filter(|&id| self.test(id, |_, number| dependents.contains(&number))).collect()
    }
}
