//! A subset with as many elements is the same set. This is why a seal with a count works: once a
//! node has received as many facts as were sent, it has them all.

use super::law::Cue::{Needed, True};
use super::law::{self, Law, moments, same_run};
use super::steps::Stage::Holds;
use super::steps::StepTheory;
use crate::encoding::{equal, truth};
use crate::translate::sorts::{ValuePart, overloaded};
use crate::translate::{
    AggregateKind, ClassIndex, ClauseLiteral, Predicate, PredicateId, PredicateKind,
};
use dedalus::plant_bug;
use itertools::{Itertools as _, iproduct};
use smt::terms::{AxiomSource, SmtTerm, Sort, TermHead};

/// A group of a `count` or of a set, in some step.
#[derive(Clone)]
struct Group {
    /// The step, unless the group is static, and the key.
    identity: Vec<SmtTerm>,
    has_result: ClauseLiteral,
    size: SmtTerm,
    /// The atom that it has the element `Element0_`, `Element1_`, …
    has_element: ClauseLiteral,
    /// The classes of these variables, in ascending order.
    classes: Vec<ClassIndex>,
}

impl StepTheory<'_> {
    /// Compares each group that depends on arrivals with the other groups of such elements.
    pub(super) fn counting_laws(&mut self) -> Vec<Law> {
        let [t, u] = moments();
        let structure = &self.context.structure;
        let received =
            self.local.iter().copied().filter(|&aggregate| !structure.is_deterministic[aggregate]);
        let received =
            Vec::from_iter(received.filter(|&aggregate| self.rules.is_counting(aggregate)));
        let is_static = self.rules.predicates_where(Predicate::is_static);
        let expected = Vec::from_iter(is_static.chain(self.local.clone()));

        let mut laws = Vec::new();
        for (part, &whole) in iproduct!(received, &expected) {
            let mut views = iproduct!(self.groups(part, &t, "X."), self.groups(whole, &u, "Y."));
            if let Some((left, right)) = views.find(|(left, right)| left.classes == right.classes)
                && part != whole
            {
                let are_comparable =
                    if self.encoding.is_static(whole) { truth(true) } else { same_run(&t, &u) };
                let name = self.pair_name("same-elements", part, whole);
                let of_pair = self.subset_laws(&name, &left, &right, are_comparable);
                laws.extend(law::numbered(&name, AxiomSource::Runs, of_pair));
            }
        }
        laws
    }

    /// A group that is at least as large as another has an element that the other lacks, or else
    /// they are equal.
    fn subset_laws(
        &mut self,
        name: &str,
        part: &Group,
        whole: &Group,
        are_comparable: ClauseLiteral,
    ) -> [Law; 2] {
        let pair = [&part.identity[..], &whole.identity].concat();
        let (helper, _) = self.helper(name, PredicateKind::Input, &pair);
        let are_equal = self.encoding.atom(helper, &pair);
        let results = [part.has_result.clone(), whole.has_result.clone()];
        let is_large = ClauseLiteral::Test(whole.size.clone().at_most(part.size.clone()));

        let is_no_subset = [part.has_element.clone(), !whole.has_element.clone()];
        plant_bug!(self.omitted, "subset", is_no_subset = [truth(false), truth(false)]);
        [
            Law::given(results.clone().into_iter().chain([is_large, are_comparable]))
                .case([are_equal.clone(), equal(&part.size, &whole.size)])
                .case(is_no_subset)
                .on(results.map(Needed))
                .explained("a matching count shows that nothing is missing"),
            Law::given([are_equal.clone(), whole.has_element.clone()])
                .case([part.has_element.clone()])
                .on([True(are_equal), True(whole.has_element.clone())]),
        ]
    }

    /// Returns the ways to see a group, unless the predicate neither counts nor collects. The
    /// variables start with `prefix`.
    fn groups(&self, aggregate: PredicateId, step: &SmtTerm, prefix: &str) -> Vec<Group> {
        let PredicateKind::Aggregate(function, members) = self.rules[aggregate].kind else {
            return Vec::new();
        };
        let row = self.rules.generic_atom(aggregate, prefix).arguments;
        let Some((result, key)) = row.split_last() else { return Vec::new() };
        let size = match function {
            AggregateKind::Count => result.clone(),
            AggregateKind::Collection => overloaded("size", vec![result.clone()], Sort::Int),
            _ => return Vec::new(),
        };

        let time = Vec::from_iter((!self.encoding.is_static(aggregate)).then(|| step.clone()));
        let holds = |predicate, row: &[SmtTerm]| {
            let copy = self.copy(Holds, predicate).unwrap_or(predicate);
            self.encoding.atom(copy, &[&time, row].concat())
        };
        let member = self.rules.generic_atom(members, prefix).arguments;
        let group = |classes: &[ClassIndex], pack: &dyn Fn(Vec<SmtTerm>) -> Vec<SmtTerm>| Group {
            identity: [&time, key].concat(),
            has_result: holds(aggregate, &row),
            size: size.clone(),
            has_element: holds(members, &[key, &pack(self.element_variables(classes))].concat()),
            classes: classes.iter().copied().sorted().collect(),
        };

        let mut groups = vec![group(&self.rules[members].classes[key.len()..], &|fields| fields)];
        if let [element] = &member[key.len()..]
            && let Some(classes) = self.tuple_fields(members)
        {
            groups
                .push(group(&classes, &|fields| vec![overloaded("tuple", fields, element.sort())]));
        }
        groups
    }

    /// Returns variables for the fields of an element. They are numbered in the order of their
    /// classes, because two rules may list the same fields in different orders.
    fn element_variables(&self, classes: &[ClassIndex]) -> Vec<SmtTerm> {
        let order = Vec::from_iter((0..classes.len()).sorted_by_key(|&field| classes[field]));
        let numbered = order.into_iter().enumerate().sorted_by_key(|&(_, field)| field);
        let variable = |(number, field): (usize, usize)| {
            let sort = self.rules.class_sorts[&classes[field]].clone();
            SmtTerm::variable(format!("Element{number}_"), sort)
        };
        numbered.map(variable).collect()
    }

    /// If each clause of `members` writes a tuple of the same length into its last column, returns
    /// the classes of the fields. The rows of fields are then as many as the elements, so that
    /// `size({(X, Y) for …})` is `count<X; Y>`.
    fn tuple_fields(&self, members: PredicateId) -> Option<Vec<ClassIndex>> {
        // A rule that was not translated may add any elements.
        if !self.rules[members].is_derived() {
            return None;
        }
        let lengths = self.rules.clauses_of(members).map(|clause| {
            let element = clause.head.arguments.last()?;
            let TermHead::Function(function) = element.head() else { return None };
            function.name.starts_with("tuple/").then_some(element.parts().len())
        });
        let lengths = Vec::from_iter(lengths);
        plant_bug!(self.omitted, "only tuples", lengths = vec![lengths.into_iter().max()?]);
        let arity = lengths.into_iter().all_equal_value().ok()??;

        let inner = self.rules.compounds.get(self.rules[members].classes.last()?)?;
        (0..arity)
            .map(|index| inner.get(&ValuePart::TupleField { arity, index }).copied())
            .collect()
    }
}
