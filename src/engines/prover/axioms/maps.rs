//! The axioms about maps, and about the joins of maps and records.
//!
//! The solver knows a map by the predicate `entry(key, value, map)`. Where a function would fail,
//! the axioms are true of this reading: any other value has no entries, and of two values for one
//! key, the first counts.

use super::values::apply_to_variables;
use super::{BodyFormula, SymbolicRun, integer_variable};
use crate::cubes::{Destructor, destructuring};
use crate::translate::joins::{JoinLeaf, LeafKind};
use crate::translate::sorts::overloaded;
use crate::translate::{AggregateKind, ClausalProgram, PredicateId, PredicateKind, ValuePart};
use dedalus::function::Function;
use smt::terms::{Axiom, FunctionSymbol, SmtTerm, Sort, Trigger};

fn entry(key: &SmtTerm, value: &SmtTerm, map: &SmtTerm) -> SmtTerm {
    overloaded("entry", vec![key.clone(), value.clone(), map.clone()], Sort::Bool)
}

pub(super) fn is_in(element: &SmtTerm, set: &SmtTerm) -> SmtTerm {
    overloaded("in", vec![element.clone(), set.clone()], Sort::Bool)
}

/// Returns the axiom that some atoms imply a conclusion. Terms that are not atoms only trigger it.
pub(super) fn implication(
    name: &str,
    function: &FunctionSymbol,
    triggers: &[&SmtTerm],
    conclusion: SmtTerm,
) -> Axiom {
    let atoms = triggers.iter().filter(|term| term.sort() == Sort::Bool).map(|&atom| atom.clone());
    let triggers = triggers.iter().map(|&term| Trigger::Present(term.clone())).collect();
    Axiom::new(format!("{name}.{}", function.name), triggers, SmtTerm::all(atoms), conclusion)
}

/// States that each key of a map is a member of it, and has one value.
pub(super) fn entry_axioms(predicate: &FunctionSymbol) -> Vec<Axiom> {
    let first = apply_to_variables(predicate, "x");
    let [key, value, map] = first.parts() else { return Vec::new() };
    let other = SmtTerm::variable("y", value.sort());
    vec![
        implication("entries-have-keys", predicate, &[&first], is_in(key, map)),
        implication(
            "keys-have-one-value",
            predicate,
            &[&first, &entry(key, &other, map)],
            other.equals(value.clone()),
        ),
    ]
}

/// If a function builds maps or takes them apart, states what their entries are.
pub(super) fn function_axioms(rules: &ClausalProgram, function: &FunctionSymbol) -> Vec<Axiom> {
    let mut known = rules.map_functions.iter();
    let Some(known) =
        known.find(|known| function.name.starts_with(&format!("function!{}/", known.index)))
    else {
        return Vec::new();
    };
    let field = |index| {
        rules.class_sorts
            [&rules.compounds[&known.pairs][&ValuePart::TupleField { arity: 2, index }]]
            .clone()
    };
    let key = &SmtTerm::variable("k", field(0));
    let value = &SmtTerm::variable("v", field(1));
    let pair = &overloaded(
        "tuple",
        vec![key.clone(), value.clone()],
        rules.class_sorts[&known.pairs].clone(),
    );
    let result = &apply_to_variables(function, "x");
    let axiom =
        |name, triggers: &[&SmtTerm], conclusion| implication(name, function, triggers, conclusion);

    let other = SmtTerm::variable("w", value.sort());
    let has_value = entry(key, &other, result).asked(0).for_some(vec![other]);
    match (&rules.functions[known.index], result.parts()) {
        (Function::Entries, [map]) => vec![
            axiom("pairs-are-entries", &[&is_in(pair, result)], entry(key, value, map).asked(0)),
            axiom("entries-are-pairs", &[&entry(key, value, map)], is_in(pair, result)),
        ],
        (Function::ToMap, [pairs]) => vec![
            axiom("entries-were-pairs", &[&entry(key, value, result)], is_in(pair, pairs).asked(0)),
            axiom("pairs-give-keys", &[result, &is_in(pair, pairs)], has_value.clone()),
            axiom("keys-have-values", &[&is_in(key, result)], has_value),
        ],
        (_, listed) => {
            let is_listed =
                listed.chunks(2).map(|listed| SmtTerm::equal_rows(listed, pair.parts()));
            let has_keys = listed.iter().step_by(2).map(|key| is_in(key, result));
            vec![
                axiom("entries-are-listed", &[&entry(key, value, result)], SmtTerm::any(is_listed)),
                axiom("lists-give-keys", &[result], SmtTerm::all(has_keys)),
                axiom("keys-have-values", &[&is_in(key, result)], has_value),
            ]
        }
    }
}

/// The statement that a value has something at a leaf of its lattice.
struct LeafFormula {
    body: BodyFormula,
    /// The member of the set, or the value of the `max` or `min`.
    content: SmtTerm,
    /// The variables on the way there, apart from the keys of maps.
    variables: Vec<SmtTerm>,
}

impl SymbolicRun<'_> {
    /// If a predicate joins records or maps, states that the result has, at each leaf, the union or
    /// the best of what its parts have there.
    pub(super) fn join_axioms(&self, index: PredicateId) -> Vec<Axiom> {
        let rules = self.rules;
        let predicate = &rules[index];
        let PredicateKind::Aggregate(AggregateKind::Join(lattice), parts) = predicate.kind else {
            return Vec::new();
        };
        let last = predicate.sorts.len() - 1;
        let result = rules.generic_atom(index, "X_");
        let mut part = rules.generic_atom(parts, "X_");
        part.arguments[last] = SmtTerm::variable("Part_", predicate.sorts[last].clone());
        let [is_result, is_part] =
            [&result, &part].map(|atom| self.holds(atom, &integer_variable("Time_")));

        let mut axioms = Vec::new();
        let leaves = rules.join_leaves.iter().enumerate();
        for (number, leaf) in
            leaves.filter(|(_, leaf)| leaf.lattice == lattice && leaf.sort == predicate.sorts[last])
        {
            let name = |law| format!("{law}!{number}.{}", predicate.name);
            let in_result = self.leaf_formula(leaf, &result.arguments[last], "R");
            let in_part = self.leaf_formula(leaf, &part.arguments[last], "P");
            let is_same = in_part.content.clone().equals(in_result.content.clone());

            let mut has_content = in_result.body.clone();
            has_content.require(is_result.clone());
            let source = SmtTerm::all(
                in_part
                    .body
                    .conjuncts
                    .iter()
                    .cloned()
                    .chain([is_part.clone().asked(0), is_same.clone()]),
            );
            let hidden = [&in_part.variables[..], &part.arguments[last..]].concat();
            axioms.extend(has_content.implying(name("joins-add-nothing"), source.for_some(hidden)));

            let mut contributes = in_part.body;
            if leaf.may_be_bottom {
                let bottom = overloaded("bottom", Vec::new(), in_part.content.sort());
                contributes.conjuncts.push(in_part.content.clone().equals(bottom).negated());
            }
            let is_fact = overloaded(
                &format!("is-fact!{lattice}"),
                part.arguments[last..].to_vec(),
                Sort::Bool,
            );
            let mut is_denied = contributes.clone();
            is_denied.triggers.push(Trigger::Absent(is_fact.clone()));
            axioms.extend(is_denied.implying(name("contents-make-facts"), is_fact));

            let is_as_good = match leaf.kind {
                LeafKind::Set => is_same,
                LeafKind::Max => in_part.content.at_most(in_result.content),
                LeafKind::Min => in_result.content.at_most(in_part.content),
            };
            contributes.require(is_part.clone());
            contributes.require(is_result.clone());
            let is_covered = SmtTerm::all(in_result.body.conjuncts.into_iter().chain([is_as_good]));
            axioms.extend(
                contributes
                    .implying(name("joins-lose-nothing"), is_covered.for_some(in_result.variables)),
            );
        }
        axioms
    }

    /// The variables start with `prefix`, except that all formulas share those for the keys of
    /// maps.
    fn leaf_formula(&self, leaf: &JoinLeaf, whole: &SmtTerm, prefix: &str) -> LeafFormula {
        let mut content = whole.clone();
        let mut literals = Vec::new();
        let mut variables = Vec::new();
        for (depth, step) in leaf.path.iter().enumerate() {
            let mut parts = Vec::new();
            for (index, sort) in step.sorts.iter().cloned().enumerate() {
                if step.destructor == Destructor::Entry && index == 0 {
                    parts.push(SmtTerm::variable(format!("Key{depth}_"), sort));
                } else {
                    parts.push(SmtTerm::variable(format!("{prefix}{depth}_{index}"), sort));
                    variables.push(parts[index].clone());
                }
            }
            literals.push(destructuring(step.destructor, &content, &parts));
            content = parts.swap_remove(step.followed);
        }
        LeafFormula { body: self.untimed_body(&literals), content, variables }
    }
}
