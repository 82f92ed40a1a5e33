//! The last phase of the translation. All [classes](super::sorts) of columns are known by now, so
//! terms get their final sorts.

use super::rules::{ClausalProgram, ClauseLiteral, PredicateKind, Statement};
use super::sorts::{ClassIndex, Classes, NODES};
use super::{Translator, shared};
use crate::smt::terms::SmtTerm;
use std::collections::BTreeMap;

impl Translator<'_> {
    pub fn finish(self) -> ClausalProgram {
        let Translator { mut rules, mut classes, functions, .. } = self;
        rules.functions = functions.into_iter().map(|entry| entry.function).collect();
        shared::drop_locations(&mut rules);
        unconstrain_arbitrary_predicates(&mut rules);

        classes.order_fields();
        replace_classes_by_roots(&mut rules, &classes);
        record_numbers_and_compounds(&mut rules, &classes);
        assign_sorts(&mut rules, &classes);
        rules
    }
}

/// If one rule or fact of a relation has no translation, the axioms must say nothing about the
/// relation. So this removes what its other rules and facts have added.
fn unconstrain_arbitrary_predicates(rules: &mut ClausalProgram) {
    rules.clauses.retain(|clause| match rules.predicates[clause.head.predicate].kind {
        PredicateKind::Derived => true,
        PredicateKind::Arbitrary => false,
        PredicateKind::Input
        | PredicateKind::Subset
        | PredicateKind::Aggregate(..)
        | PredicateKind::BuiltIn(_) => {
            unreachable!("internal error: a clause for a predicate whose axioms would ignore it")
        }
    });
    for predicate in &mut rules.predicates {
        if predicate.kind == PredicateKind::Arbitrary {
            predicate.arrival = None;
            predicate.is_kept = false;
            predicate.ends = false;
        }
    }
}

/// Gives unified classes the same index, so that users of the result can compare them with `==`.
fn replace_classes_by_roots(rules: &mut ClausalProgram, classes: &Classes) {
    let columns = rules.predicates.iter_mut().flat_map(|predicate| &mut predicate.classes);
    let constants = rules.constants.iter_mut().map(|constant| &mut constant.class);
    let dividends = rules.divisors.iter_mut().map(|(class, _)| class);
    for class in columns.chain(constants).chain(dividends) {
        *class = classes.root(*class);
    }
    rules.node_class = NODES;

    rules.constants.sort_by_key(|constant| (constant.class, constant.value));
    rules.constants.dedup_by_key(|constant| (constant.class, constant.value));
}

/// Fills in [`ClausalProgram::numbers`] for the columns and the classes directly inside them, and
/// [`ClausalProgram::compounds`] at any depth.
fn record_numbers_and_compounds(rules: &mut ClausalProgram, classes: &Classes) {
    for &class in rules.predicates.iter().flat_map(|predicate| &predicate.classes) {
        if classes.is_number(class) {
            rules.numbers.insert(class);
        }
        if let Some(inner) = classes.inner_classes(class) {
            rules.compounds.insert(class, inner);
        }
    }

    let mut nested: Vec<ClassIndex> =
        rules.compounds.values().flat_map(BTreeMap::values).copied().collect();
    rules.numbers.extend(nested.iter().filter(|&&class| classes.is_number(class)));
    while let Some(class) = nested.pop() {
        if !rules.compounds.contains_key(&class)
            && let Some(inner) = classes.inner_classes(class)
        {
            nested.extend(inner.values());
            rules.compounds.insert(class, inner);
        }
    }
}

fn assign_sorts(rules: &mut ClausalProgram, classes: &Classes) {
    rules.node_sort = Some(classes.sort(NODES));
    for predicate in &mut rules.predicates {
        predicate.sorts = predicate.classes.iter().map(|&class| classes.sort(class)).collect();
    }

    for term in rules.literals_mut().flat_map(ClauseLiteral::terms_mut) {
        *term = classes.with_final_sorts(term);
    }
    for term in terms_outside_bodies(rules) {
        *term = classes.with_final_sorts(term);
    }
}

fn terms_outside_bodies(rules: &mut ClausalProgram) -> Vec<&mut SmtTerm> {
    let mut terms: Vec<_> = rules.constants.iter_mut().map(|constant| &mut constant.term).collect();
    for clause in &mut rules.clauses {
        terms.extend(&mut clause.head.arguments);
        terms.extend(&mut clause.location);
    }
    for (_, statement) in &mut rules.assumptions {
        if let Statement::Serial { nodes, .. } = statement {
            terms.extend(nodes);
        }
    }
    terms
}
