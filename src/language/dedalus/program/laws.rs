//! Tests the laws of the joins and functions that a program declares.
//!
//! A join must be idempotent, commutative and associative, and a function must keep its promise to
//! be `monotone` or a `morphism`. We try small values first, so that counterexamples are short.
//!
//! Passing these tests proves nothing, so theorems do not rely on such a type or function unless it
//! has a proof ([`Lattice::is_proved`]). After a search, [`Program::broken_law`] tests the laws
//! again on the values that actually occurred.

mod small_values;

use crate::diagnostic::{Diagnostic, codes};
use crate::function::{Declared, Function, Monotonicity, UserFunction};
use crate::lattice::{Lattice, UserLattice};
use crate::program::{Expr, Program, Symbols, Value};
use crate::source::Span;
use itertools::iproduct;
use rustc_hash::FxHashMap;
use small_values::universes;
use std::collections::BTreeSet;

/// The maximum number of small values of which all pairs or triples are tested.
const MAX_SAMPLES: usize = 40;

/// Formats a value for a message.
type ShowValue<'a> = &'a dyn Fn(Value) -> String;

/// Returns an error if a join violates a law on small values, or else a warning that it was only
/// tested.
pub fn test_join(declared: &Declared<UserLattice>, symbols: &Symbols, span: Span) -> Diagnostic {
    let lattice = Lattice::UserDefined(declared.clone());
    for universe in universes(symbols) {
        let values = universe.values(Some(&lattice));
        // The first few tuples would differ only in their last field, so spread the samples out.
        let stride = values.len().div_ceil(MAX_SAMPLES).max(1);
        let samples: Vec<Value> = values.into_iter().step_by(stride).collect();
        if let Some(message) = join_violation(declared, &samples, &|value| symbols.show(value)) {
            return violated(message, span);
        }
    }
    let message = format!("the laws of `join {}` are checked on small values only", declared.name);
    only_tested(message, span)
}

/// Like [`test_join`], for the promise of a function. Returns `None` if it promises nothing.
pub fn test_function(
    function: &Declared<UserFunction>,
    symbols: &Symbols,
    span: Span,
) -> Option<Diagnostic> {
    let UserFunction { monotonicity: Some(_), parameters, result, .. } = &*function.definition
    else {
        return None;
    };
    if result.is_none() {
        let message = format!("`{}` is declared monotonic, but has no result type", function.name);
        let help = "write the type before `=`: `monotone half(N: max): max = N / 2;`";
        return Some(Diagnostic::at(codes::MISSING_JOIN, span, message, "no type").help(help));
    }

    for universe in universes(symbols) {
        // Vary one argument at a time, while the others keep their first values.
        let domains: Vec<_> =
            parameters.iter().map(|lattice| universe.values(lattice.as_ref())).collect();
        let arguments: Vec<_> =
            domains.iter().filter_map(|values| values.first().copied()).collect();
        for (position, values) in domains.iter().enumerate() {
            let call = VariedCall { function, arguments: &arguments, position };
            let samples = &values[..values.len().min(MAX_SAMPLES)];
            for (&a, &b) in iproduct!(samples, samples) {
                if let Some(message) = call.violation(a, b, &|value| symbols.show(value)) {
                    let help = "declare it `monotone` if it only preserves the order, or \
                                `function` to use it after `exact`";
                    return Some(violated(message, span).help(help));
                }
            }
        }
    }
    Some(only_tested(format!("`{}` is checked on small values only", function.name), span))
}

/// A call in which the argument at `position` varies, and the others are fixed.
struct VariedCall<'a> {
    function: &'a Declared<UserFunction>,
    arguments: &'a [Value],
    position: usize,
}

impl VariedCall<'_> {
    fn apply(&self, value: Value) -> Option<Value> {
        let mut arguments = self.arguments.to_vec();
        arguments[self.position] = value;
        self.function.definition.body.call(&arguments).ok()
    }

    /// Describes how the function breaks its promise for `a` and `b`, if it does. It promises
    /// nothing about parameters without a type, or values for which it is undefined.
    fn violation(&self, a: Value, b: Value, show: ShowValue<'_>) -> Option<String> {
        let Declared { name, definition } = self.function;
        let promise = definition.monotonicity?;
        let parameter_type = definition.parameters[self.position].as_ref()?;
        let result_type = definition.result.as_ref()?;

        let joined = parameter_type.join(a, b).ok()?;
        let f_a = self.apply(a)?;
        let f_b = self.apply(b)?;
        let f_joined = self.apply(joined)?;

        let a_is_below_b = joined == b && a != b;
        if a_is_below_b && !result_type.is_below(f_a, f_b) {
            let [a, b, f_a, f_b] = [a, b, f_a, f_b].map(show);
            return Some(format!(
                "{name} is not monotone: {a} is below {b}, {name}({a}) = {f_a} is not below \
                 {name}({b}) = {f_b}"
            ));
        }

        let preserves_join = result_type.join(f_a, f_b) == Ok(f_joined);
        if promise == Monotonicity::Morphism && !preserves_join {
            let [a, b, joined, f_a, f_b, f_joined] = [a, b, joined, f_a, f_b, f_joined].map(show);
            return Some(format!(
                "{name} is monotone, but not a morphism: of {joined} it is {f_joined}, of {a} \
                 and {b} it is {f_a} and {f_b}"
            ));
        }
        None
    }
}

/// Describes how a join violates a law for some of these values. The time is cubic in their number.
fn join_violation(
    declared: &Declared<UserLattice>,
    values: &[Value],
    show: ShowValue<'_>,
) -> Option<String> {
    let name = &declared.name;
    // The same joins are needed for many triples.
    let mut cache = FxHashMap::default();
    let mut join =
        |a, b| *cache.entry((a, b)).or_insert_with(|| declared.definition.join.call(&[a, b]));

    for &a in values {
        if let Ok(aa) = join(a, a)
            && aa != a
        {
            let [a, aa] = [a, aa].map(show);
            return Some(format!("join {name} is not idempotent: {a} joined with {a} is {aa}"));
        }
        for &b in values {
            let (Ok(ab), Ok(ba)) = (join(a, b), join(b, a)) else {
                return Some(format!("join {name} is not defined for {} and {}", show(a), show(b)));
            };
            if ab != ba {
                let [a, b, ab, ba] = [a, b, ab, ba].map(show);
                return Some(format!(
                    "join {name} is not commutative: {a} with {b} is {ab}, the other way round {ba}"
                ));
            }
        }
    }

    for (&a, &b, &c) in iproduct!(values, values, values) {
        let left = join(a, b).and_then(|ab| join(ab, c));
        let right = join(b, c).and_then(|bc| join(a, bc));
        if left != right {
            let [a, b, c] = [a, b, c].map(show);
            let [left, right] =
                [left, right].map(|result| result.map_or("nothing".to_string(), show));
            return Some(format!(
                "join {name} is not associative: {a}, {b} and {c} give {left} with the first two \
                 joined first, {right} with the last two"
            ));
        }
    }
    None
}

/// Tests the promise of a function on the arguments with which it has been called so far.
fn violation_in_past_calls(
    function: &Declared<UserFunction>,
    show: ShowValue<'_>,
) -> Option<String> {
    let past_calls: Vec<Vec<Value>> =
        function.definition.samples.lock().ok()?.iter().cloned().collect();
    for arguments in &past_calls {
        for position in 0..function.definition.parameters.len() {
            let call = VariedCall { function, arguments, position };
            let a = arguments[position];
            for b in past_calls.iter().map(|past| past[position]) {
                if a != b
                    && let Some(message) = call.violation(a, b, show)
                {
                    return Some(message);
                }
            }
        }
    }
    None
}

/// Tests the laws of a join on the values that it has joined so far.
fn violation_in_past_joins(
    declared: &Declared<UserLattice>,
    show: ShowValue<'_>,
) -> Option<String> {
    let values: Vec<Value> = declared.definition.samples.lock().ok()?.iter().copied().collect();
    join_violation(declared, &values, show)
}

impl Program {
    /// Tests the unproved laws of declared joins and functions on the values that they were applied
    /// to so far. Returns an error if one is violated, which voids every answer about the program.
    pub fn broken_law(&self) -> Option<Diagnostic> {
        self.broken_join().or_else(|| self.broken_function())
    }

    fn broken_join(&self) -> Option<Diagnostic> {
        let show = |value| self.show_value(value);
        for relation in &self.relations {
            let Some(lattice) = &relation.lattice else { continue };
            for join in lattice.declared_joins() {
                if join.definition.proved.get().is_none()
                    && let Some(message) = violation_in_past_joins(join, &show)
                {
                    return Some(
                        violated(message, relation.span).help("the program joins these values"),
                    );
                }
            }
        }
        None
    }

    fn broken_function(&self) -> Option<Diagnostic> {
        let show = |value| self.show_value(value);
        let mut tested = BTreeSet::new();
        for rule in self.rules_and_observers() {
            for part in rule.subexpressions() {
                let Expr::Apply(Function::UserDefined(function), _) = part else { continue };
                let is_first_call = tested.insert(&function.name);
                if is_first_call
                    && function.definition.proved.get().is_none()
                    && let Some(message) = violation_in_past_calls(function, &show)
                {
                    let help = "the program applies the function to these values";
                    return Some(violated(message, rule.span).help(help));
                }
            }
        }
        None
    }
}

fn violated(message: String, span: Span) -> Diagnostic {
    Diagnostic::at(codes::LAW_VIOLATED, span, message, "this law does not hold")
}

fn only_tested(message: String, span: Span) -> Diagnostic {
    Diagnostic::at(codes::SMALL_VALUES_ONLY, span, message, "no counterexample found")
        .help("theorems do not use it, so `check` explores the given instance")
}
