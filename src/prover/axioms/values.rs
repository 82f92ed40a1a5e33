//! The axioms about values: constants, tuples and finite sets. They are the same for all runs.

use super::{About, Run};
use crate::smt::terms::{Axiom, Function, Head, Sort, Term, Trigger};
use crate::translate::sorts::overloaded;
use crate::translate::{arithmetic, precedes};
use dedalus::program::Value;
use dedalus::program::rule::BinaryOperator::{Divide, Multiply, Subtract};
use std::collections::{BTreeMap, BTreeSet};

const SETS: [&str; 12] = [
    "all-sets-matter",
    "sizes-are-natural",
    "elements-count",
    "two-elements-count",
    "sizes-have-an-element",
    "sizes-have-two-elements",
    "quorums-intersect",
    "three-sets-leave-out-faults",
    "three-sets-intersect",
    "equal-sets-are-equal",
    "subsets-are-not-larger",
    "proper-subsets-are-smaller",
];

impl Run<'_> {
    /// Returns the axioms about the values that other axioms mention.
    pub fn values(&self, axioms: &[Axiom]) -> Vec<Axiom> {
        let mut functions: BTreeSet<Function> = BTreeSet::new();
        for formula in axioms.iter().flat_map(|axiom| [&axiom.premise, &axiom.conclusion]) {
            formula.visit(&mut |term| match term.head() {
                Head::Function(function)
                    if function.name.contains('/') && !functions.contains(&**function) =>
                {
                    functions.insert((**function).clone());
                }
                _ => {}
            });
        }
        let mut found = self.constants();
        for function in &functions {
            match (function.name.split('/').next(), function.parameters.split_last()) {
                (Some("in"), Some((set, elements))) => {
                    let has_sums = functions
                        .iter()
                        .any(|other| other.name.starts_with("sum/") && other.parameters[0] == *set);
                    let laws: Vec<&str> = SETS
                        .into_iter()
                        .chain(has_sums.then_some("equal-sets-have-equal-sums"))
                        .collect();
                    let sets = Some((elements.to_vec(), set.clone()));
                    let about = About {
                        run: self,
                        predicate: self.setting.rules.node,
                        cancellation: 0,
                        sets,
                    };
                    found.extend(self.schemas(&laws, &about, &format!(".{}", function.name)));
                }
                (Some("remainder"), _) => found.extend(
                    BTreeSet::from_iter(self.setting.rules.divisors.iter().map(|pair| pair.1))
                        .into_iter()
                        .map(remainders),
                ),
                (Some("tuple"), _) => found.push(tuples_differ(function)),
                (Some("set"), _) => found.extend(listed_elements(function)),
                _ => {}
            }
        }
        found
    }

    /// Different symbols differ. If their sort has an order, they follow all integers, in the order
    /// of their bytes.
    fn constants(&self) -> Vec<Axiom> {
        let (constants, mut symbols) =
            (&self.setting.rules.constants, BTreeMap::<Sort, BTreeMap<Value, &Term>>::new());
        for constant in constants.iter().filter(|constant| constant.value.symbol().is_some()) {
            symbols.entry(constant.term.sort()).or_default().insert(constant.value, &constant.term);
        }
        let greatest = constants
            .iter()
            .filter_map(|constant| constant.value.integer())
            .max()
            .map(Term::integer);
        let axiom = |(sort, symbols): (Sort, BTreeMap<Value, &Term>)| {
            let mut terms: Vec<Term> = symbols.into_values().cloned().collect();
            let formula =
                if sort == Sort::Int {
                    terms.splice(0..0, greatest.clone());
                    Term::all(terms.windows(2).map(|pair| pair[0].clone().less(pair[1].clone())))
                } else {
                    let pairs =
                        (0..terms.len()).flat_map(|one| (0..one).map(move |other| (one, other)));
                    Term::all(pairs.map(|(one, other)| {
                        terms[one].clone().equals(terms[other].clone()).negated()
                    }))
                };
            Axiom::fact(format!("symbols-differ.{sort}"), formula)
        };
        symbols.into_iter().map(axiom).collect()
    }
}

/// Returns variables for the arguments of a function, and the function of them.
fn general(function: &Function, letter: &str) -> (Vec<Term>, Term) {
    let row: Vec<Term> = function
        .parameters
        .iter()
        .enumerate()
        .map(|(at, sort)| Term::variable(format!("{letter}{at}"), sort.clone()))
        .collect();
    (row.clone(), Term::apply(&function.name, row, function.result.clone()))
}

/// Defines the remainder for a positive divisor. Division slows the solver down and is rarely
/// needed, so this has a high cost.
fn remainders(divisor: i64) -> Axiom {
    let (dividend, by) = (Term::variable("x", Sort::Int), Term::integer(divisor));
    let remainder = overloaded("remainder", vec![dividend.clone(), by.clone()], Sort::Int);
    let value = arithmetic(
        Subtract,
        dividend.clone(),
        arithmetic(Multiply, by.clone(), arithmetic(Divide, dividend, by)),
    );
    let triggers = vec![Trigger::Present(remainder.clone())];
    Axiom {
        cost: 16,
        ..Axiom::new(
            format!("remainders.{divisor}"),
            triggers,
            Term::truth(true),
            remainder.equals(value),
        )
    }
}

/// Tuples are equal only if their fields are, and they are ordered by their fields.
fn tuples_differ(function: &Function) -> Axiom {
    let ((fields, one), (others, other)) = (general(function, "x"), general(function, "y"));
    let triggers = [&one, &other].map(|tuple| Trigger::Present(tuple.clone())).to_vec();
    let mut laws =
        vec![one.clone().equals(other.clone()).implies(Term::equal_rows(&fields, &others))];
    if function.parameters.iter().chain([&function.result]).all(|sort| *sort == Sort::Int) {
        laws.push(precedes(&fields, &others).implies(one.less(other)));
    }
    Axiom::new(
        format!("tuples-differ.{}", function.name),
        triggers,
        Term::truth(true),
        Term::all(laws),
    )
}

/// A set that is written as a list has these elements, and no others.
fn listed_elements(function: &Function) -> Vec<Axiom> {
    let ((elements, set), name) = (general(function, "x"), &function.name);
    let has = |element: &Term| overloaded("in", vec![element.clone(), set.clone()], Sort::Bool);
    let size = overloaded("size", vec![set.clone()], Sort::Int)
        .at_most(Term::integer(elements.len() as i64));
    let all = Term::all(elements.iter().map(has).chain([size]));
    let mut axioms = vec![Axiom::new(
        format!("lists-have-elements.{name}"),
        vec![Trigger::Present(set.clone())],
        Term::truth(true),
        all,
    )];
    if let Some(sort) = function.parameters.first() {
        let element = Term::variable("e", sort.clone());
        let is_listed =
            Term::any(elements.iter().map(|listed| listed.clone().equals(element.clone())));
        let triggers = vec![Trigger::Present(has(&element))];
        axioms.push(Axiom::new(
            format!("lists-have-no-others.{name}"),
            triggers,
            has(&element),
            is_listed,
        ));
    }
    axioms
}
