//! The axioms about `|`, `&`, `-`, `..`, `subsets` and `notin X in S`, which say what the members
//! of each result are.
//!
//! Where a function would fail, the axioms are true of this reading: an operand stands for the set
//! of its members, of which a value that is no collection has none. A range that ends in a symbol
//! has those values between its ends that the finitely many instances of the axioms mention.

use super::maps::{implication, is_in};
use super::values::apply_to_variables;
use crate::translate::ClausalProgram;
use dedalus::function::Function;
use smt::terms::{Axiom, FunctionSymbol, SmtTerm, Sort, Trigger};

/// If a symbol stands for a function on sets, returns that function and the sort of the elements.
pub(super) fn find<'r>(
    rules: &'r ClausalProgram,
    function: &FunctionSymbol,
) -> Option<(&'r Function, &'r Sort)> {
    let mut known = rules.set_functions.iter();
    let known = known.find(|it| function.name.starts_with(&format!("function!{}/", it.index)))?;
    Some((&rules.functions[known.index], &rules.class_sorts[&known.elements]))
}

pub(super) fn function_axioms(rules: &ClausalProgram, function: &FunctionSymbol) -> Vec<Axiom> {
    let Some((known, elements)) = find(rules, function) else { return Vec::new() };
    let element = &SmtTerm::variable("e", elements.clone());
    let result = &apply_to_variables(function, "x");
    let has = |set: &SmtTerm| is_in(element, set);
    let axiom =
        |name, triggers: &[&SmtTerm], conclusion| implication(name, function, triggers, conclusion);

    match (known, result.parts()) {
        (Function::Contains, [set, wanted]) => {
            let is_zero = result.clone().equals(SmtTerm::integer(0));
            let is_member = is_in(wanted, set);
            let either = SmtTerm::any([is_zero.clone(), is_member.clone().asked(0)]);
            let not_both = is_zero.implies(is_member.negated());
            vec![axiom("zero-means-absent", &[result], SmtTerm::all([either, not_both]))]
        }
        (Function::Range, [low, high]) => {
            let ends =
                [low.clone().at_most(element.clone()), element.clone().at_most(high.clone())];
            let is_between = SmtTerm::all(ends);
            let name = format!("ranges-have-no-gaps.{}", function.name);
            vec![
                axiom("ranges-have-ends", &[&has(result)], is_between.clone()),
                Axiom::new(name, vec![Trigger::Absent(has(result))], is_between, has(result)),
            ]
        }
        (Function::Subsets, [set]) => {
            let subset = &SmtTerm::variable("s", set.sort());
            let triggers = [&is_in(subset, result), &has(subset)];
            vec![axiom("subsets-add-nothing", &triggers, has(set).asked(0))]
        }
        (Function::Intersection, [left, right]) => vec![
            axiom(
                "intersections-add-nothing",
                &[&has(result)],
                SmtTerm::all([has(left).asked(0), has(right).asked(0)]),
            ),
            axiom(
                "intersections-lose-nothing",
                &[result, &has(left)],
                has(right).implies(has(result)),
            ),
        ],
        (Function::Difference, [left, right]) => vec![
            axiom(
                "differences-add-nothing",
                &[&has(result)],
                SmtTerm::all([has(left).asked(0), has(right).negated()]),
            ),
            axiom(
                "differences-lose-nothing",
                &[result, &has(left)],
                SmtTerm::any([has(right).asked(0), has(result)]),
            ),
        ],
        (Function::Union | Function::Join(_), [left, right]) => vec![
            axiom(
                "unions-add-nothing",
                &[&has(result)],
                SmtTerm::any([has(left).asked(0), has(right).asked(0)]),
            ),
            axiom("unions-keep-the-left", &[result, &has(left)], has(result)),
            axiom("unions-keep-the-right", &[result, &has(right)], has(result)),
        ],
        _ => Vec::new(),
    }
}
