//! Type-checks the clauses of declared joins and functions, and proves simple functions monotone.
//!
//! A function can *promise* to be `monotone`, which preserves the order, or a `morphism`, which
//! also preserves joins: f(a ⊔ b) = f(a) ⊔ f(b). The terms are those of Bloom^L (Conway et al.,
//! *Logic and lattices for distributed programming*, SoCC 2012). Both properties are closed under
//! composition, so a function that only composes such functions keeps its promise.
//!
//! For example, let node a have the votes `{x}` and node b have `{y}`. `size` is monotone, because
//! merging them gives 2, which is no less than either size. But it is not a morphism: if the nodes
//! exchange their sizes instead, merging these by `max` gives only 1.

use super::{Checker, ValueType, bottom};
use dedalus::diagnostic::Diagnostic;
use dedalus::function::{Function, Monotonicity, UserFunction};
use dedalus::lattice::Lattice;
use dedalus::program::{Condition, Expr, HeadTerm, Pattern, Rule, Term, VariableId};

/// Checks a clause against the types of its parameters and of its result.
pub(crate) fn check_clause(
    clause: &mut Rule,
    parameter_types: &[Option<Lattice>],
    result_type: Option<&Lattice>,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let mut checker = Checker::new(clause, diagnostics);
    for (term, lattice) in clause.positive_terms().zip(parameter_types) {
        if let Term::Variable(variable) = term {
            checker.types[*variable].lattice = lattice.clone();
        }
    }

    checker.check_conditions(&mut clause.conditions);
    if let Some(HeadTerm::Expr(result)) = clause.head.terms.first_mut() {
        checker.resolve_joins(result, clause.head.span);
        if let Some(result_type) = result_type {
            checker.check_merged(result, result_type, clause.head.span);
        }
    }
}

/// Returns whether a function with only this clause provably keeps its promise for all values.
pub(crate) fn keeps_promise(clause: &Rule, function: &UserFunction) -> bool {
    let (Some(promise), Some(result_type)) = (function.monotonicity, &function.result) else {
        return false;
    };
    // The only conditions allowed are those for `at(M, k)`.
    let lookups: Option<Vec<Lookup>> = clause.conditions.iter().map(as_lookup).collect();
    let Some(lookups) = lookups else { return false };
    if !uses_only_proved(clause, function) {
        return false;
    }

    // The function is monotone if the clause type-checks while its parameters grow.
    let mut clause = clause.clone();
    let mut diagnostics = Vec::new();
    let mut checker = Checker::new(&clause, &mut diagnostics);
    let mut growing = Vec::new();
    for (term, lattice) in clause.positive_terms().zip(&function.parameters) {
        if let (Term::Variable(variable), Some(lattice)) = (term, lattice) {
            checker.types[*variable] = ValueType { lattice: Some(lattice.clone()), grows: true };
            growing.push((*variable, lattice));
        }
    }
    checker.check_conditions(&mut clause.conditions);
    let Some(HeadTerm::Expr(result)) = clause.head.terms.first_mut() else { return false };
    checker.check_merged(result, result_type, clause.head.span);

    // Unlike a rule, a clause gets no guard `E != {}`, so it must not order a value that may be ⊥.
    // Rules never pass ⊥ for a totally ordered parameter, but may for other types, or inside a map.
    let is_never_bottom = |variable| {
        growing.iter().any(|&(parameter, lattice)| parameter == variable && lattice.is_total())
    };
    let operands = checker.ordered_operands(result);
    let needs_guards =
        operands.iter().any(|operand| bottom::may_be_bottom(operand, &is_never_bottom));
    if !diagnostics.is_empty() || needs_guards {
        return false;
    }

    promise == Monotonicity::Monotone
        || growing
            .iter()
            .all(|&(parameter, lattice)| is_morphism_in(result, parameter, lattice, &lookups))
}

/// `value == at(map, k)` for a constant key.
struct Lookup {
    map: VariableId,
    value: VariableId,
}

fn as_lookup(condition: &Condition) -> Option<Lookup> {
    if let Condition::Member { pattern: Pattern::Tuple(entry), value: collection, .. } = condition
        && let [Pattern::Equal(Expr::Constant(_)), Pattern::Bind(value)] = entry[..]
        && let Expr::Apply(Function::Entries, arguments) = collection
        && let [Expr::Variable(map)] = arguments[..]
    {
        return Some(Lookup { map, value });
    }
    None
}

/// Returns whether the laws are proved for the types of a function, and for all that it calls.
fn uses_only_proved(clause: &Rule, function: &UserFunction) -> bool {
    let calls_are_proved = clause.subexpressions().all(|part| match part {
        Expr::Apply(Function::UserDefined(callee), _) => callee.definition.proved.get().is_some(),
        _ => true,
    });
    let mut types = function.parameters.iter().flatten().chain(&function.result);
    calls_are_proved && types.all(Lattice::is_proved)
}

/// Returns whether a monotone `result` also preserves the joins of one parameter.
fn is_morphism_in(
    result: &Expr,
    parameter: VariableId,
    lattice: &Lattice,
    lookups: &[Lookup],
) -> bool {
    let occurrences = |variable| result.variables().filter(|&used| used == variable).count();
    // In a total order, the join of two values is one of them, so monotonicity is enough.
    let preserves_joins = |variable, lattice: &Lattice| {
        lattice.is_total()
            || (occurrences(variable) <= 1 && result.morphism_result(variable, lattice).is_some())
    };

    let lookups: Vec<_> = lookups.iter().filter(|lookup| lookup.map == parameter).collect();
    match (&lookups[..], lattice) {
        ([], _) => preserves_joins(parameter, lattice),
        ([lookup], Lattice::Map(values)) => {
            occurrences(parameter) == 0 && preserves_joins(lookup.value, values)
        }
        // With two entries of one map, the result can depend on which of them arrive together.
        _ => false,
    }
}
