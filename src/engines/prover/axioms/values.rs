//! The axioms about values: constants, remainders, tuples and finite sets. They are the same for
//! all runs.

use super::scope::PredicateScope;
use super::{SymbolicRun, maps, set_terms};
use crate::translate::sorts::overloaded;
use crate::translate::{ClauseConstant, arithmetic, numbered_variables, precedes};
use dedalus::program::Value;
use dedalus::program::rule::BinaryOperator::{Divide, Multiply, Subtract};
use itertools::{Itertools as _, iproduct};
use smt::terms::{Axiom, FunctionSymbol, SmtTerm, Sort, TermHead, Trigger};
use std::collections::{BTreeMap, BTreeSet};

/// The cost of the definition of `%`. Division slows the solver down, and is rarely needed.
const REMAINDER_COST: u8 = 16;

/// The cost of comparing a count with the size of a set of tuples.
const ROW_COST: u8 = 8;

/// The schemas of `theories/runs.smt2` for each sort of sets.
const SET_SCHEMAS: [&str; 12] = [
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

impl SymbolicRun<'_> {
    /// Returns the axioms about the program's constants, and about the functions of values that
    /// occur in `query`.
    pub(crate) fn value_axioms(&self, query: &[Axiom]) -> Vec<Axiom> {
        let rules = self.rules;
        let mut axioms = symbol_axioms(&rules.constants);
        let mut functions = value_functions(query);
        for function in &functions {
            axioms.extend(maps::function_axioms(rules, function));
            axioms.extend(set_terms::function_axioms(rules, function));
        }
        functions.extend(value_functions(&axioms));
        for function in &functions {
            match base_name(function) {
                Some("in") => {
                    axioms.extend(self.set_axioms(function, &functions));
                    axioms.extend(row_axioms(function, &functions));
                }
                Some("remainder") => {
                    let divisors: BTreeSet<i64> =
                        rules.divisors.iter().map(|&(_, divisor)| divisor).collect();
                    axioms.extend(divisors.into_iter().map(remainder_axiom));
                }
                Some("entry") => axioms.extend(maps::entry_axioms(function)),
                Some("tuple") => {
                    axioms.push(tuple_axiom(function));
                    axioms.extend(tuples_are_no_constants(function, &functions, &rules.constants));
                }
                Some("set") => axioms.extend(set_literal_axioms(function, &functions)),
                _ => {}
            }
        }
        axioms
    }

    /// Returns the axioms about the sort of sets that a function `in` takes.
    fn set_axioms(
        &self,
        membership: &FunctionSymbol,
        functions: &BTreeSet<FunctionSymbol>,
    ) -> Vec<Axiom> {
        let Some((set, element)) = membership.parameters.split_last() else { return Vec::new() };
        let is_summed = functions
            .iter()
            .any(|function| base_name(function) == Some("sum") && function.parameters[0] == *set);

        let mut schemas = SET_SCHEMAS.to_vec();
        // Only a query about one step compares a set with its successor.
        if self.rules[self.rules.step].is_static() {
            schemas.push("subsets-are-nearly-as-large");
        }
        if self.rules.combines_counts {
            schemas.extend(["unions-are-not-larger", "unions-are-not-smaller"]);
        }
        if is_summed {
            schemas.push("equal-sets-have-equal-sums");
        }
        let suffix = format!(".{}", membership.name);
        PredicateScope::for_sets(self, set, element).instantiate(&schemas, &suffix)
    }
}

/// Compares the group of a `count<X; Y>`, whose members are rows, with a set of tuples `(X, Y)`.
///
/// Different rows give different tuples. So if the group has no row whose tuple the set lacks, it
/// is not larger than the set, and if it is as large, it has the row of each tuple. This holds
/// whatever else the set contains, unlike the laws with the two exchanged.
fn row_axioms(membership: &FunctionSymbol, functions: &BTreeSet<FunctionSymbol>) -> Vec<Axiom> {
    let Some((group, columns @ [_, _, ..])) = membership.parameters.split_last() else {
        return Vec::new();
    };
    let named = |name| functions.iter().filter(move |function| base_name(function) == Some(name));
    let constructors = named("tuple").filter(|constructor| constructor.parameters == columns);

    let mut axioms = Vec::new();
    for (constructor, of_tuples) in iproduct!(constructors, named("in")) {
        let [element, set] = &of_tuples.parameters[..] else { continue };
        if *element != constructor.result {
            continue;
        }
        let (group, set) =
            (SmtTerm::variable("a", group.clone()), SmtTerm::variable("b", set.clone()));
        let in_both = |prefix| {
            let tuple = apply_to_variables(constructor, prefix);
            let arguments = [tuple.parts(), std::slice::from_ref(&group)].concat();
            (overloaded("in", arguments, Sort::Bool), maps::is_in(&tuple, &set), tuple)
        };
        let (has_row, has_tuple, tuple) = in_both("e");
        let has_further_row =
            SmtTerm::all([has_row.asked(0), has_tuple.negated()]).for_some(tuple.parts().to_vec());
        let [rows, tuples] =
            [&group, &set].map(|it| overloaded("size", vec![it.clone()], Sort::Int));
        let (has_row, has_tuple, _) = in_both("d");

        let mut add = |name, premise, conclusion, triggers: &[&SmtTerm]| {
            let name = format!("{name}.{}.{}", constructor.name, of_tuples.name);
            let triggers = triggers.iter().map(|&term| Trigger::Present(term.clone())).collect();
            axioms
                .push(Axiom { cost: ROW_COST, ..Axiom::new(name, triggers, premise, conclusion) });
        };
        let is_larger = tuples.clone().less(rows.clone());
        add("rows-are-not-more", is_larger, has_further_row.clone(), &[&rows, &tuples]);
        let is_large = SmtTerm::all([tuples.clone().at_most(rows.clone()), has_tuple.clone()]);
        let is_complete = SmtTerm::any([has_row.asked(0), has_further_row]);
        add("rows-are-all", is_large, is_complete, &[&rows, &tuples, &has_tuple]);
    }
    axioms
}

/// If a function is [`overloaded`], returns its name without the sorts.
fn base_name(function: &FunctionSymbol) -> Option<&str> {
    function.name.split_once('/').map(|(name, _sorts)| name)
}

/// Returns the [`overloaded`] functions that occur in some axioms.
fn value_functions(axioms: &[Axiom]) -> BTreeSet<FunctionSymbol> {
    let mut functions = BTreeSet::new();
    for formula in axioms.iter().flat_map(|axiom| [&axiom.premise, &axiom.conclusion]) {
        formula.visit(&mut |term| {
            if let TermHead::Function(function) = term.head()
                && base_name(function).is_some()
                && !functions.contains(function.as_ref())
            {
                functions.insert(FunctionSymbol::clone(function));
            }
        });
    }
    functions
}

/// States that different symbols are different values. If their sort is ordered, they follow all
/// integers of the program, in the order of their bytes.
fn symbol_axioms(constants: &[ClauseConstant]) -> Vec<Axiom> {
    let mut by_sort: BTreeMap<Sort, BTreeMap<Value, SmtTerm>> = BTreeMap::new();
    for ClauseConstant { value, term, .. } in constants {
        if value.symbol().is_some() {
            by_sort.entry(term.sort()).or_default().insert(*value, term.clone());
        }
    }
    let greatest_integer = constants.iter().filter_map(|constant| constant.value.integer()).max();

    let mut axioms = Vec::new();
    for (sort, symbols) in by_sort {
        let mut terms: Vec<SmtTerm> = symbols.into_values().collect();
        let formula = if sort == Sort::Int {
            if let Some(integer) = greatest_integer {
                terms.insert(0, SmtTerm::integer(integer));
            }
            ascending(&terms)
        } else {
            distinct(&terms)
        };
        axioms.push(Axiom::fact(format!("symbols-differ.{sort}"), formula));
    }
    axioms
}

fn ascending(terms: &[SmtTerm]) -> SmtTerm {
    SmtTerm::all(terms.windows(2).map(|pair| pair[0].clone().less(pair[1].clone())))
}

fn distinct(terms: &[SmtTerm]) -> SmtTerm {
    let mut inequalities = Vec::new();
    for (index, term) in terms.iter().enumerate() {
        for earlier in &terms[..index] {
            inequalities.push(term.clone().equals(earlier.clone()).negated());
        }
    }
    SmtTerm::all(inequalities)
}

/// Applies a function to the variables `{prefix}0`, `{prefix}1`, and so on.
pub(super) fn apply_to_variables(function: &FunctionSymbol, prefix: &str) -> SmtTerm {
    let variables = numbered_variables(prefix, function.parameters.iter().cloned());
    SmtTerm::apply(&function.name, variables, function.result.clone())
}

/// Returns an axiom without a premise, which is instantiated wherever all `triggers` occur.
fn unconditional(name: String, triggers: &[&SmtTerm], formula: SmtTerm) -> Axiom {
    let triggers = triggers.iter().map(|&term| Trigger::Present(term.clone())).collect();
    Axiom::new(name, triggers, SmtTerm::truth(true), formula)
}

/// States that `x % divisor == x - divisor * (x / divisor)`, for a positive divisor.
fn remainder_axiom(divisor: i64) -> Axiom {
    let name = format!("remainders.{divisor}");
    let dividend = SmtTerm::variable("x", Sort::Int);
    let divisor = SmtTerm::integer(divisor);

    let remainder = overloaded("remainder", vec![dividend.clone(), divisor.clone()], Sort::Int);
    let quotient = arithmetic(Divide, dividend.clone(), divisor.clone());
    let value = arithmetic(Subtract, dividend, arithmetic(Multiply, divisor, quotient));
    let definition = remainder.clone().equals(value);
    Axiom { cost: REMAINDER_COST, ..unconditional(name, &[&remainder], definition) }
}

/// States that tuples are equal only if their fields are, and are ordered lexicographically.
fn tuple_axiom(constructor: &FunctionSymbol) -> Axiom {
    let left = apply_to_variables(constructor, "x");
    let right = apply_to_variables(constructor, "y");

    let same_fields = SmtTerm::equal_rows(left.parts(), right.parts());
    let mut laws = vec![left.clone().equals(right.clone()).implies(same_fields)];
    if constructor.parameters.iter().chain([&constructor.result]).all(|sort| *sort == Sort::Int) {
        laws.push(precedes(left.parts(), right.parts()).implies(left.clone().less(right.clone())));
    }
    unconditional(
        format!("tuples-differ.{}", constructor.name),
        &[&left, &right],
        SmtTerm::all(laws),
    )
}

/// States that no tuple is one of the program's symbols or `{}`, the least value of a lattice.
fn tuples_are_no_constants(
    constructor: &FunctionSymbol,
    functions: &BTreeSet<FunctionSymbol>,
    constants: &[ClauseConstant],
) -> Vec<Axiom> {
    let tuple = apply_to_variables(constructor, "x");
    let symbols = constants.iter().filter(|constant| constant.value.symbol().is_some());
    let mut others = Vec::from_iter(symbols.map(|symbol| symbol.term.clone()).sorted().dedup());
    let bottoms = functions.iter().filter(|function| base_name(function) == Some("bottom"));
    others.extend(bottoms.map(|bottom| apply_to_variables(bottom, "y")));
    others.retain(|other| other.sort() == constructor.result);

    let axiom = |(index, other): (usize, SmtTerm)| {
        let name = format!("tuples-are-no-constants!{index}.{}", constructor.name);
        unconditional(name, &[&tuple], tuple.clone().equals(other).negated())
    };
    others.into_iter().enumerate().map(axiom).collect()
}

/// States that a set such as `{X, Y}` has the listed elements, and no others.
fn set_literal_axioms(
    constructor: &FunctionSymbol,
    functions: &BTreeSet<FunctionSymbol>,
) -> Vec<Axiom> {
    let set = apply_to_variables(constructor, "x");
    let listed = set.parts();
    let contains = |element: &SmtTerm| maps::is_in(element, &set);

    // The size is only bounded, because listed elements may be equal.
    let size = overloaded("size", vec![set.clone()], Sort::Int);
    let bounds = [
        SmtTerm::integer(0).at_most(size.clone()),
        size.at_most(SmtTerm::integer(listed.len() as i64)),
    ];
    let has_listed = SmtTerm::all(listed.iter().map(contains).chain(bounds));
    let name = format!("lists-have-elements.{}", constructor.name);
    // A constant has a value in every model, so `{}` would not always be matched.
    let is_measured =
        functions.iter().any(|it| base_name(it) == Some("size") && it.parameters == [set.sort()]);
    let triggers = if listed.is_empty() && is_measured { &[][..] } else { &[&set] };
    let mut axioms = vec![unconditional(name, triggers, has_listed)];

    if let Some(sort) = constructor.parameters.first() {
        let element = SmtTerm::variable("e", sort.clone());
        let is_listed =
            SmtTerm::any(listed.iter().map(|term| term.clone().equals(element.clone())));
        let name = format!("lists-have-no-others.{}", constructor.name);
        let triggers = vec![Trigger::Present(contains(&element))];
        axioms.push(Axiom::new(name, triggers, contains(&element), is_listed));
    }
    axioms
}
