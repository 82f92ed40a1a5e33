//! Traverses the terms and spans of atoms, literals and clauses, as [`syntax::visit`] does for
//! syntax trees.

use super::{Atom, Clause, Comprehension, FactRule, ItemKind, Literal, LiteralKind, Location};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;
use syntax::ast::{Argument, Declaration, Expr, Term, TermKind};
use syntax::visit::{change, read};

/// A part of a tree that has terms.
pub trait Visit {
    /// Calls `visit` for each term, aggregated variable and span, in source order.
    fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>));

    /// Like [`Self::read`], for changing them.
    fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>));

    /// Returns the names of its variables.
    fn variables(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        self.read(&mut |part| names.extend(part.variable().map(str::to_string)));
        names
    }

    /// Returns the positions at which it has `self`.
    fn own_nodes(&self) -> Vec<Span> {
        let mut spans = Vec::new();
        self.read(&mut |part| {
            if let read::Part::Term(TermKind::OwnNode, span) = part {
                spans.push(span);
            }
        });
        spans
    }

    /// Replaces each occurrence of a term.
    fn substitute(&mut self, old: &TermKind, new: &TermKind) {
        self.change(&mut |part| match part {
            change::Part::Term(term, _) if term == old => term.clone_from(new),
            _ => {}
        });
    }
}

/// Returns the distinct variables of some atoms, in source order.
pub(crate) fn ordered_variables<'a>(atoms: impl IntoIterator<Item = &'a Atom>) -> Vec<TermKind> {
    let mut names = Vec::new();
    for atom in atoms {
        atom.read(&mut |part| names.extend(part.variable()));
    }
    names.into_iter().unique().map(|name| TermKind::Variable(name.to_string())).collect()
}

/// Implements [`Visit`] for a type that consists of the parts in `$parts`. The block borrows them
/// by matching on `$whole`, so that the same code serves for reading and for changing.
macro_rules! consists_of {
    ($type:ty, |$whole:ident, $visit:ident| $parts:block) => {
        impl Visit for $type {
            fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>)) {
                let $whole = self;
                let mut $visit = |part: &'a dyn Visit| part.read(visit);
                $parts
            }

            fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>)) {
                let $whole = self;
                let mut $visit = |part: &'a mut dyn Visit| part.change(visit);
                $parts
            }
        }
    };
}

/// Implements [`Visit`] for a type of the syntax tree, which its visitors have a method for.
macro_rules! syntax_leaf {
    ($($type:ty: $method:ident),*) => {$(
        impl Visit for $type {
            fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>)) {
                read::Visitor(visit).$method(self);
            }

            fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>)) {
                change::Visitor(visit).$method(self);
            }
        }
    )*};
}

syntax_leaf!(Span: span, Term: term, Expr: expr, Argument: argument, Declaration: declaration);

/// Implements [`Visit`] for a collection.
macro_rules! collection {
    ($($type:ty),*) => {$(
        impl<T: Visit> Visit for $type {
            fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>)) {
                self.iter().for_each(|element| element.read(visit));
            }

            fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>)) {
                self.iter_mut().for_each(|element| element.change(visit));
            }
        }
    )*};
}

collection!([T], Vec<T>, Option<T>, [T; 2]);

impl<T: Visit> Visit for Box<T> {
    fn read<'a>(&'a self, visit: &mut dyn FnMut(read::Part<'a>)) {
        T::read(self, visit);
    }

    fn change<'a>(&'a mut self, visit: &mut dyn FnMut(change::Part<'a>)) {
        T::change(self, visit);
    }
}

consists_of!(Atom, |atom, visit| {
    let Atom { location, columns, stamp, name_span, span, .. } = atom;
    visit(span);
    visit(name_span);
    match location {
        Location::Omitted => {}
        Location::Named(term) => visit(term),
        Location::Computed(argument) => visit(argument),
    }
    visit(columns);
    visit(stamp);
});

consists_of!(Literal, |literal, visit| {
    let Literal { kind, span } = literal;
    visit(span);
    match kind {
        LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => visit(atom),
        LiteralKind::Comparison(left, _, right)
        | LiteralKind::Member(left, right)
        | LiteralKind::NonMember(left, right) => {
            visit(left);
            visit(right);
        }
        LiteralKind::Forall(left, right) => {
            visit(left);
            visit(right);
        }
        LiteralKind::Comprehension(comprehension) => visit(comprehension),
    }
});

consists_of!(Comprehension, |comprehension, visit| {
    let Comprehension { variable, element, value, body } = comprehension;
    visit(variable);
    visit(element);
    visit(value);
    visit(body);
});

consists_of!(Clause, |clause, visit| {
    let Clause { head, body, .. } = clause;
    visit(head);
    visit(body);
});

consists_of!(FactRule, |rule, visit| {
    let FactRule { head, body, .. } = rule;
    visit(head);
    visit(body);
});

consists_of!(ItemKind, |item, visit| {
    match item {
        ItemKind::Clause(clause) => visit(clause),
        ItemKind::FactRule(rule) => visit(rule),
        ItemKind::Assumption(body)
        | ItemKind::Lemma(body)
        | ItemKind::Hint(_, body)
        | ItemKind::Rank(_, _, body) => visit(body),
        ItemKind::Declaration(declaration) => visit(declaration),
        // These are what their rules say.
        ItemKind::Promise(_) | ItemKind::Convergence(_) => {}
    }
});
