//! A subset with as many elements is the same set. This is why a seal with a count works: once a
//! node has received as many facts as were sent, it has them all.

use super::law::Cue::{Needed, True};
use super::law::{self, Law, moments, same_run};
use super::steps::Stage::Holds;
use super::steps::StepTheory;
use crate::encoding::{equal, truth};
use crate::translate::sorts::overloaded;
use crate::translate::{
    AggregateKind, ClassIndex, ClauseLiteral, Predicate, PredicateId, PredicateKind,
};
use dedalus::plant_bug;
use itertools::{Itertools as _, iproduct};
use smt::terms::{AxiomSource, SmtTerm, Sort};

/// A group of a `count` or of a set, in some step.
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
            if let (Some(left), Some(right)) =
                (self.group(part, &t, "X."), self.group(whole, &u, "Y."))
                && left.classes == right.classes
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

    /// Returns `None` unless a predicate counts or collects. Its variables start with `prefix`.
    fn group(&self, aggregate: PredicateId, step: &SmtTerm, prefix: &str) -> Option<Group> {
        let PredicateKind::Aggregate(function, members) = self.rules[aggregate].kind else {
            return None;
        };
        let row = self.rules.generic_atom(aggregate, prefix).arguments;
        let (result, key) = row.split_last()?;
        let size = match function {
            AggregateKind::Count => result.clone(),
            AggregateKind::Collection => overloaded("size", vec![result.clone()], Sort::Int),
            _ => return None,
        };

        // Two rules may list the same fields in different orders.
        let classes = &self.rules[members].classes;
        let fields =
            Vec::from_iter((key.len()..classes.len()).sorted_by_key(|&column| classes[column]));
        let mut member = self.rules.generic_atom(members, prefix).arguments;
        for (index, &column) in fields.iter().enumerate() {
            member[column] = SmtTerm::variable(format!("Element{index}_"), member[column].sort());
        }

        let time = Vec::from_iter((!self.encoding.is_static(aggregate)).then(|| step.clone()));
        let holds = |predicate, row: &[SmtTerm]| {
            let copy = self.copy(Holds, predicate).unwrap_or(predicate);
            self.encoding.atom(copy, &[&time, row].concat())
        };
        Some(Group {
            identity: [&time, key].concat(),
            has_result: holds(aggregate, &row),
            size,
            has_element: holds(members, &member),
            classes: fields.into_iter().map(|column| classes[column]).collect(),
        })
    }
}
