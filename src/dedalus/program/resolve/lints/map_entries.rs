//! Warns about `(K, V) in M` for a map `M`. In many languages this ranges over the entries, but
//! here it ranges over the keys, and so matches nothing unless they are pairs.

use super::shapes::Shapes;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::program::resolve::all_rules;
use crate::program::{Condition, Expr, Pattern, Program, Rule, Value};
use crate::source::Span;
use crate::value::CompoundShape;

pub(super) fn check(program: &Program, shapes: &Shapes, diagnostics: &mut Vec<Diagnostic>) {
    let mut given = program.facts.iter().flat_map(|given| given.fact.values.iter().copied());
    let may_have_tuple_keys = given.any(has_tuple_key)
        || all_rules(program).any(|rule| may_build_tuple_key(shapes, rule));
    if may_have_tuple_keys {
        return;
    }

    for rule in all_rules(program) {
        let variables = shapes.in_rule(rule);
        for condition in &rule.conditions {
            if let Condition::Member { pattern: Pattern::Tuple(_), value, each: true, span } =
                condition
                && variables.may_have(value, CompoundShape::Map)
            {
                diagnostics.push(warning(*span));
            }
        }
    }
}

/// Returns whether a value contains a map with a tuple as a key.
fn has_tuple_key(value: Value) -> bool {
    let mut entries = value.entries().into_iter().flatten();
    let mut parts = value.compound().into_iter().flat_map(|compound| compound.parts());
    entries.any(|(key, _)| key.fields().is_some()) || parts.any(|&part| has_tuple_key(part))
}

fn may_build_tuple_key(shapes: &Shapes, rule: &Rule) -> bool {
    let variables = shapes.in_rule(rule);
    let may_be_tuple = |key: &Expr| variables.may_have(key, CompoundShape::Tuple);
    let builds_tuple_key = |expr: &Expr| match expr {
        Expr::Constant(value) => has_tuple_key(*value),
        Expr::Apply(Function::Map, parts) => parts.iter().step_by(2).any(may_be_tuple),
        // `to_map`, and thus a comprehension, makes a map from pairs.
        Expr::Apply(Function::Tuple, pair) => may_be_tuple(&pair[0]),
        _ => false,
    };
    rule.exprs().flat_map(Expr::subexpressions).any(builds_tuple_key)
}

fn warning(span: Span) -> Diagnostic {
    let message = "`in` ranges over the keys of a map, and these keys are not tuples";
    Diagnostic::at(codes::TUPLE_IN_MAP, span, message, "matches no key")
        .help("to range over the entries of a map `M`, write `K in M, V == at(M, K)`")
}
