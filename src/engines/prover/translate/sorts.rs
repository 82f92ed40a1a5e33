//! Infers a sort for each column by unification, since Dedalus has no types.
//!
//! Columns that exchange or compare values form a *class*. For example, the rule
//! `late(V) :- vote(V, B), B > 3` puts the column of `late` into one class with the first column of
//! `vote`. That class gets an uninterpreted sort, whereas the class of `B` is ordered and so gets
//! the sort `Int`.
//!
//! **Soundness** does not depend on the classes: each sort can be read as the set of all values.
//! For the sort `Int`, symbols, tuples and sets are read as integers beyond all standard ones, in
//! their order. Such a model of arithmetic satisfies the same formulas as the integers. Arithmetic
//! on these values is a runtime error, and proofs say nothing about instances with such errors.

use dedalus::graph::reachable;
use dedalus::program::cube::Destructor;
use dedalus::sorts::{SortFacts, Unifier};
use itertools::Itertools as _;
use smt::terms::{FunctionSymbol, SmtTerm, Sort, TermHead};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Identifies a class of columns.
pub(crate) type ClassIndex = usize;

/// The class of nodes.
pub(crate) const NODES: ClassIndex = 0;

/// The name of a sort of sets spells out nested sets up to this depth. A limit is needed because a
/// class can be the class of its own elements.
const MAX_DEPTH: usize = 4;

/// The classes inside the values of a class.
pub(crate) type InnerClasses = BTreeMap<ValuePart, ClassIndex>;

/// A place inside a set, a tuple or a map.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ValuePart {
    SetElement,
    TupleField {
        arity: usize,
        index: usize,
    },
    /// The keys of a map count as its elements.
    MapValue,
}

impl ValuePart {
    /// Returns the places that a destructor with this many parts reads.
    pub(crate) fn read_by(destructor: Destructor, arity: usize) -> Vec<ValuePart> {
        match destructor {
            Destructor::Fields => {
                (0..arity).map(|index| ValuePart::TupleField { arity, index }).collect()
            }
            Destructor::Member => vec![ValuePart::SetElement],
            Destructor::Entry => vec![ValuePart::SetElement, ValuePart::MapValue],
        }
    }
}

#[derive(Debug, Clone, Default)]
struct Class {
    is_ordered: bool,
    is_number: bool,
}

impl SortFacts for Class {
    fn absorb(&mut self, other: Class) {
        self.is_ordered |= other.is_ordered;
        self.is_number |= other.is_number;
    }
}

/// The classes so far. Until they are complete, terms have [placeholders](Self::placeholder) as
/// their sorts.
#[derive(Debug)]
pub(crate) struct Classes {
    unifier: Unifier<ValuePart, Class>,
}

impl Classes {
    pub(crate) fn new() -> Self {
        Classes { unifier: Unifier::with_slots(NODES + 1) }
    }

    /// Adds a class about which nothing is known yet.
    pub(crate) fn fresh(&mut self) -> ClassIndex {
        self.unifier.new_slot()
    }

    /// Returns the least class that was unified with this one.
    pub(crate) fn root(&self, class: ClassIndex) -> ClassIndex {
        self.unifier.sort(class)
    }

    /// Merges two classes, and also the classes of their corresponding fields and elements.
    pub(crate) fn unify(&mut self, left: ClassIndex, right: ClassIndex) {
        self.unifier.unify(left, right);
    }

    /// Notes that a rule uses the order of the values of a class, as `<` and `max` do.
    pub(crate) fn mark_ordered(&mut self, class: ClassIndex) {
        self.unifier.facts_mut(class).is_ordered = true;
    }

    /// Notes that a class contains numbers, which also makes it ordered.
    pub(crate) fn mark_numeric(&mut self, class: ClassIndex) {
        *self.unifier.facts_mut(class) = Class { is_ordered: true, is_number: true };
    }

    /// Merges those of some classes whose tuples have the same fields.
    pub(crate) fn unify_alike(&mut self, classes: &[ClassIndex]) {
        for [&left, &right] in classes.iter().array_combinations() {
            let fields = self.inner_classes(left);
            if fields.is_some() && fields == self.inner_classes(right) {
                self.unify(left, right);
            }
        }
    }

    /// Marks the fields of ordered tuples as ordered. The classes must be complete.
    pub(crate) fn order_fields(&mut self) {
        let ordered = self.unifier.sorts().filter(|&class| self.unifier.facts(class).is_ordered);
        let with_fields = reachable(ordered, |class| {
            let parts = self.unifier.parts(class).iter();
            let fields = parts.filter(|(part, _)| matches!(part, ValuePart::TupleField { .. }));
            fields.map(|(_, &inner)| inner)
        });
        for class in with_fields {
            self.mark_ordered(class);
        }
    }

    /// Returns the class of the field `index` in those tuples of a class that have `arity` fields.
    pub(crate) fn field(&mut self, class: ClassIndex, arity: usize, index: usize) -> ClassIndex {
        self.find_or_add_inner(class, ValuePart::TupleField { arity, index })
    }

    /// Notes that a class contains sets, and returns the class of their elements.
    pub(crate) fn elements(&mut self, class: ClassIndex) -> ClassIndex {
        self.find_or_add_inner(class, ValuePart::SetElement)
    }

    /// Returns the class of a place inside the values of a class.
    pub(crate) fn find_or_add_inner(&mut self, class: ClassIndex, part: ValuePart) -> ClassIndex {
        let fresh = self.fresh();
        self.unifier.part_or(class, part, fresh)
    }

    pub(crate) fn is_number(&self, class: ClassIndex) -> bool {
        self.unifier.facts(class).is_number
    }

    /// Returns the classes inside the values of a class, if it has tuples or sets.
    pub(crate) fn inner_classes(&self, class: ClassIndex) -> Option<InnerClasses> {
        let inner = self.unifier.parts(class);
        if inner.is_empty() {
            return None;
        }
        Some(inner.iter().map(|(&part, &class)| (part, self.root(class))).collect())
    }

    /// Returns a temporary sort for a class, whose name is the index of the class.
    pub(crate) fn placeholder(class: ClassIndex) -> Sort {
        Sort::Named(class.to_string().into())
    }

    /// Returns the final sort of a class. The classes must be complete.
    pub(crate) fn sort(&self, class: ClassIndex) -> Sort {
        self.nested_sort(class, 0)
    }

    fn nested_sort(&self, class: ClassIndex, depth: usize) -> Sort {
        let root = self.root(class);
        if self.unifier.facts(root).is_ordered {
            Sort::Int
        } else if root == NODES {
            Sort::Named("Node".into())
        } else if depth < MAX_DEPTH
            && let Some(&elements) = self.unifier.parts(root).get(&ValuePart::SetElement)
        {
            set_of(&[self.nested_sort(elements, depth + 1)])
        } else {
            Sort::Named(format!("Value{root}").into())
        }
    }

    /// Replaces the placeholders in a term by final sorts.
    pub(crate) fn with_final_sorts(&self, term: &SmtTerm) -> SmtTerm {
        let parts: Vec<SmtTerm> =
            term.parts().iter().map(|part| self.with_final_sorts(part)).collect();
        match term.head() {
            TermHead::Variable(name, sort) => {
                SmtTerm::variable(name, self.resolve_placeholder(sort))
            }
            TermHead::Function(function) => {
                overloaded(&function.name, parts, self.resolve_placeholder(&function.result))
            }
            head => SmtTerm::new(head.clone(), parts),
        }
    }

    fn resolve_placeholder(&self, sort: &Sort) -> Sort {
        if let Sort::Named(name) = sort
            && let Ok(class) = name.parse()
        {
            self.sort(class)
        } else {
            sort.clone()
        }
    }
}

/// Returns the sort of sets whose elements have fields of these sorts, such as `Set-Node-Int`.
pub(crate) fn set_of(fields: &[Sort]) -> Sort {
    let name = fields.iter().fold("Set".to_string(), |name, sort| format!("{name}-{sort}"));
    Sort::Named(name.into())
}

/// Applies a function that exists for many sorts. The solver tells functions apart by name, so the
/// sorts are appended to it, as in `size/Set-Node/Int`.
pub(crate) fn overloaded(name: &str, arguments: Vec<SmtTerm>, result: Sort) -> SmtTerm {
    let parameters: Vec<Sort> = arguments.iter().map(SmtTerm::sort).collect();
    let sorts = parameters.iter().chain([&result]).filter(|sort| **sort != Sort::Bool);
    let name = sorts.fold(name.to_string(), |name, sort| format!("{name}/{sort}"));
    SmtTerm::new(
        TermHead::Function(Arc::new(FunctionSymbol { name, parameters, result })),
        arguments,
    )
}
