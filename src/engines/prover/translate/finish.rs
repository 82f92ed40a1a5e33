//! The last phase of the translation. All [classes](super::sorts) of columns are known by now, so
//! terms get their final sorts.

use super::rules::{
    AggregateKind, ClausalProgram, ClauseLiteral, NormalClause, PredicateKind, Statement,
};
use super::sorts::{ClassIndex, Classes, NODES};
use super::{Translator, shared};
use super::{UninterpretedFunction, joins};
use dedalus::function::Function;
use dedalus::graph::reachable;
use smt::terms::{SmtOperator, SmtTerm, TermHead};
use std::collections::BTreeSet;

impl Translator<'_> {
    pub(super) fn finish(self) -> ClausalProgram {
        let Translator { mut rules, mut classes, functions, program, empty_sets, counted, .. } =
            self;
        rules.functions = functions.iter().map(|entry| entry.function.clone()).collect();
        shared::drop_locations(&mut rules);
        unconstrain_arbitrary_predicates(&mut rules);

        // The laws about sizes only compare sets of one sort.
        classes.unify_alike(&counted);
        classes.order_fields();
        replace_classes_by_roots(&mut rules, &classes);
        let is_opaque = |entry: &&UninterpretedFunction| {
            !matches!(entry.function, Function::Map | Function::Entries | Function::ToMap)
        };
        let mut results = Vec::from_iter(
            functions.iter().filter(is_opaque).map(|entry| classes.root(entry.result)),
        );
        for (relation, predicate) in program.relations.iter().zip(&rules.predicates) {
            if relation.lattice.as_ref().is_some_and(|lattice| !joins::is_structural(lattice)) {
                results.extend(predicate.classes.last());
            }
        }
        describe_classes(&mut rules, &classes);
        assign_sorts(&mut rules, &classes);

        let mut bottoms = unknown_classes(&rules, &classes, results);
        bottoms.extend(rules.compounds.keys());
        bottoms.extend(empty_sets.into_iter().map(|class| classes.root(class)));
        rules.combines_counts = rules.clauses.iter().any(|clause| combines_counts(&rules, clause));
        rules.join_leaves = joins::leaves(program, &rules, &bottoms);
        rules
    }
}

/// Whether a clause adds a count to another unknown number, or subtracts them. A clause that also
/// multiplies is about quorums, which have laws of their own.
fn combines_counts(rules: &ClausalProgram, clause: &NormalClause) -> bool {
    let counts = rules.predicates.iter().filter(|predicate| {
        matches!(predicate.kind, PredicateKind::Aggregate(AggregateKind::Count, _))
    });
    let classes = BTreeSet::from_iter(counts.filter_map(|count| count.classes.last()));

    let mut terms = Vec::from_iter(&clause.head.arguments);
    let mut counts = Vec::new();
    for literal in &clause.body {
        match literal {
            ClauseLiteral::Test(formula) => terms.push(formula),
            ClauseLiteral::Positive(atom) => {
                let columns = atom.arguments.iter().zip(&rules[atom.predicate].classes);
                counts.extend(columns.filter(|(_, it)| classes.contains(it)).map(|(it, _)| it));
            }
            ClauseLiteral::Negative(_) | ClauseLiteral::Match { .. } => {}
        }
    }
    let is_count = |term: &SmtTerm| match term.head() {
        TermHead::Function(function) => function.name.starts_with("size/"),
        _ => counts.contains(&term),
    };
    let is_literal = |term: &SmtTerm| matches!(term.head(), TermHead::Integer(_));

    let (mut adds, mut multiplies) = (false, false);
    for term in terms {
        term.visit(&mut |part| match (part.head(), part.parts()) {
            (TermHead::Operator(SmtOperator::Add | SmtOperator::Subtract), operands) => {
                adds |= operands.iter().any(is_count) && !operands.iter().any(is_literal);
            }
            (TermHead::Operator(SmtOperator::Multiply), _) => multiplies = true,
            _ => {}
        });
    }
    adds && !multiplies
}

/// Returns the classes that may have any value, because it comes from an input, from a constant
/// map, or from a function or a declared join with a result in `results`.
fn unknown_classes(
    rules: &ClausalProgram,
    classes: &Classes,
    results: Vec<ClassIndex>,
) -> BTreeSet<ClassIndex> {
    let mut worklist = results;
    for predicate in &rules.predicates {
        if matches!(predicate.kind, PredicateKind::Input | PredicateKind::Arbitrary) {
            worklist.extend(&predicate.classes);
        }
    }
    let maps = rules.constants.iter().filter(|constant| constant.value.compound().is_some());
    worklist.extend(maps.map(|constant| constant.class));

    reachable(worklist, |class| classes.inner_classes(class).unwrap_or_default().into_values())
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
    let pairs = rules.map_functions.iter_mut().map(|function| &mut function.pairs);
    let elements = rules.set_functions.iter_mut().map(|function| &mut function.elements);
    for class in columns.chain(constants).chain(dividends).chain(pairs).chain(elements) {
        *class = classes.root(*class);
    }
    rules.node_class = NODES;

    rules.constants.sort_by_key(|constant| (constant.class, constant.value));
    rules.constants.dedup_by_key(|constant| (constant.class, constant.value));
}

/// Records the sort of each class that occurs in a column, at any depth, and whether it has numbers
/// or compound values.
fn describe_classes(rules: &mut ClausalProgram, classes: &Classes) {
    let mut worklist: Vec<ClassIndex> =
        rules.predicates.iter().flat_map(|predicate| predicate.classes.clone()).collect();
    worklist.extend(rules.map_functions.iter().map(|function| function.pairs));
    worklist.extend(rules.set_functions.iter().map(|function| function.elements));
    while let Some(class) = worklist.pop() {
        if rules.class_sorts.insert(class, classes.sort(class)).is_some() {
            continue;
        }
        if classes.is_number(class) {
            rules.numbers.insert(class);
        }
        if let Some(inner) = classes.inner_classes(class) {
            worklist.extend(inner.values());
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
        if let Statement::Serial { nodes, .. } | Statement::Faulty { nodes, .. } = statement {
            terms.extend(nodes);
        }
    }
    terms
}
