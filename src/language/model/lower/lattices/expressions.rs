//! Infers the lattice types of expressions, and checks those that a head merges into a column.

use super::{Checker, ValueType, empty_value, is_max_or_min, type_mismatch};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::rule::BinaryOperator;
use dedalus::program::{Expr, Value};
use dedalus::source::Span;

/// An expression reads a growing value, but its result need not grow with it.
pub(super) struct NotMonotone;

impl Checker<'_> {
    pub(super) fn infer(&self, expr: &Expr) -> Result<ValueType, NotMonotone> {
        match expr {
            Expr::Variable(variable) if !self.is_size(expr) => Ok(self.types[*variable].clone()),
            Expr::Constant(_) | Expr::Variable(_) => Ok(ValueType::default()),
            Expr::Negate(operand) => {
                if self.infer(operand)?.grows {
                    Err(NotMonotone)
                } else {
                    Ok(ValueType::default())
                }
            }
            Expr::Binary(operator, left, right) => self.infer_arithmetic(left, *operator, right),
            Expr::Apply(function, arguments) => self.infer_call(function, arguments),
        }
    }

    /// Arithmetic keeps the type of a growing operand if it preserves the order, as `V - 1` and
    /// `2 * V` do, but `1 - V` does not.
    fn infer_arithmetic(
        &self,
        left: &Expr,
        operator: BinaryOperator,
        right: &Expr,
    ) -> Result<ValueType, NotMonotone> {
        let left_type = self.infer(left)?;
        let right_type = self.infer(right)?;
        if !left_type.grows && !right_type.grows {
            return Ok(ValueType::default());
        }

        let both_grow = left_type.grows && right_type.grows;
        let is_nonnegative =
            |expr: &Expr| matches!(expr, Expr::Constant(Value::Int(0..))) || self.is_size(expr);
        let preserves_order = match operator {
            BinaryOperator::Add => !both_grow || left_type.lattice == right_type.lattice,
            BinaryOperator::Subtract => !right_type.grows,
            BinaryOperator::Multiply => is_nonnegative(left) || is_nonnegative(right),
            BinaryOperator::Divide => {
                matches!(right, Expr::Constant(Value::Int(1..))) || self.is_size(right)
            }
            BinaryOperator::Remainder => false,
        };
        let growing = if left_type.grows { left_type } else { right_type };
        if preserves_order && growing.lattice.as_ref().is_some_and(is_max_or_min) {
            Ok(growing)
        } else {
            Err(NotMonotone)
        }
    }

    /// A function must be monotone in each growing argument, and these must agree on the lattice
    /// of the result.
    fn infer_call(
        &self,
        function: &Function,
        arguments: &[Expr],
    ) -> Result<ValueType, NotMonotone> {
        let mut result = ValueType::default();
        if let Function::UserDefined(declared) = function {
            result.lattice = declared.definition.result.clone();
        }

        for (position, argument) in arguments.iter().enumerate() {
            let ValueType { lattice, grows } = self.infer(argument)?;
            let monotonicity =
                lattice.and_then(|lattice| function.monotonicity_in(position, &lattice));
            let result_lattice = monotonicity.map(|(lattice, _)| lattice);
            if grows {
                let disagrees = result.grows && result.lattice != result_lattice;
                if result_lattice.is_none() || disagrees {
                    return Err(NotMonotone);
                }
                result = ValueType { lattice: result_lattice, grows: true };
            } else if result.lattice.is_none() {
                result.lattice = result_lattice;
            }
        }
        Ok(result)
    }

    /// Specializes each `V | W` and `versions(V)` in an expression to the lattice of its arguments.
    /// Without one, `|` stays the union of sets.
    pub(super) fn resolve_joins(&mut self, expr: &mut Expr, span: Span) {
        match expr {
            Expr::Constant(_) | Expr::Variable(_) => {}
            Expr::Negate(operand) => self.resolve_joins(operand, span),
            Expr::Binary(_, left, right) => {
                self.resolve_joins(left, span);
                self.resolve_joins(right, span);
            }
            Expr::Apply(function, arguments) => {
                for argument in arguments.iter_mut() {
                    self.resolve_joins(argument, span);
                }
                let lattice =
                    || arguments.iter().find_map(|argument| self.infer(argument).ok()?.lattice);
                if matches!(function, Function::Union | Function::Versions(None))
                    && let Some(typed) = lattice().and_then(|it| function.specialize(&it))
                {
                    *function = typed;
                }

                if *function == Function::Versions(None) {
                    self.diagnostics.push(untyped_versions(span));
                } else if function.is_set_operation() && arguments.iter().any(is_no_set) {
                    self.diagnostics.push(needs_sets(function, arguments, span));
                }
            }
        }
    }

    /// Checks an expression that is merged into a column of type `lattice`.
    pub(super) fn check_merged(&mut self, expr: &mut Expr, lattice: &Lattice, span: Span) {
        if let Expr::Apply(Function::Tuple, fields) = expr
            && let Lattice::Record(types) = lattice
            && fields.len() == types.len()
        {
            self.check_merged_record(fields, types, span);
            return;
        }

        let Ok(inferred) = self.infer(expr) else {
            self.report_nonmonotonic(span, "this function");
            return;
        };
        if !fits_column(expr, &inferred, lattice) || (self.is_size(expr) && !is_max_or_min(lattice))
        {
            let mut error = type_mismatch(lattice, span);
            if inferred.lattice.as_ref().is_some_and(is_max_or_min) && lattice.is_total() {
                let help =
                    "this value has a different lattice type: read its final value with `exact`";
                error = error.help(help);
            }
            self.diagnostics.push(error);
            return;
        }

        let is_empty = match expr {
            Expr::Constant(value) => lattice.normalize(*value) == Ok(None),
            Expr::Apply(Function::Set | Function::Map, elements) => elements.is_empty(),
            _ => false,
        };
        if is_empty {
            self.diagnostics.push(empty_value(span));
        }
        split_map_entries(expr, lattice);
    }

    fn check_merged_record(&mut self, fields: &mut [Expr], types: &[Lattice], span: Span) {
        let earlier_diagnostics = self.diagnostics.len();
        for (field, lattice) in fields.iter_mut().zip(types) {
            self.check_merged(field, lattice, span);
        }

        // A record is empty only if all its fields are. If some field is not, withdraw the warnings
        // about the empty ones.
        let mut of_fields = self.diagnostics.split_off(earlier_diagnostics);
        let empty_fields =
            of_fields.iter().filter(|warning| warning.code == codes::MERGES_NOTHING).count();
        if empty_fields < fields.len() {
            of_fields.retain(|warning| warning.code != codes::MERGES_NOTHING);
        }
        self.diagnostics.extend(of_fields);
    }
}

/// Returns whether an expression may have the type of a column.
fn fits_column(expr: &Expr, inferred: &ValueType, column: &Lattice) -> bool {
    let Some(actual) = &inferred.lattice else { return shape_fits_column(expr, column) };
    match (expr, column) {
        // A map with a single entry, `{Version: V}`, is also a `dom` with one version. (A `dom`
        // maps versions to values, and drops the versions that others dominate.)
        (Expr::Apply(Function::Map, keys_and_values), Lattice::Dom(types))
            if keys_and_values.len() == 2 =>
        {
            let (_, values) = &**types;
            *actual == Lattice::Map(values.clone().into())
        }
        _ => {
            // A final value may change its type, for example from `max` to `min`.
            let can_convert = !inferred.grows && column.is_total();
            actual == column || can_convert
        }
    }
}

/// Like [`fits_column`], for an expression of unknown type. Doubtful cases are left to run time.
fn shape_fits_column(expr: &Expr, column: &Lattice) -> bool {
    match (expr, column) {
        (Expr::Constant(value), Lattice::Max | Lattice::Min) => {
            value.compound().is_none() || value.fields().is_some()
        }
        (Expr::Constant(value), _) => column.normalize(*value).is_ok(),
        (Expr::Apply(Function::Set, _), Lattice::Set) => true,
        // `{}` need not mean a set: it is also the empty map.
        (Expr::Apply(Function::Set, elements), _) => elements.is_empty() && !column.is_total(),
        (Expr::Apply(function, _), _)
            if function.is_set_operation() || *function == Function::Range =>
        {
            *column == Lattice::Set
        }
        (Expr::Apply(Function::Map | Function::ToMap, _), _) => {
            matches!(column, Lattice::Map(_) | Lattice::Dom(_))
        }
        (Expr::Apply(Function::Tuple, fields), Lattice::UserDefined(declared)) => {
            fields.len() == declared.definition.fields.len()
        }
        (Expr::Variable(_) | Expr::Apply(Function::UserDefined(_), _), _) => true,
        (Expr::Apply(..) | Expr::Negate(_) | Expr::Binary(..), _) => is_max_or_min(column),
    }
}

/// Rewrites `{K: V, L: W}` as `{K: V} | {L: W}`, so that the values merge if the keys are equal.
fn split_map_entries(expr: &mut Expr, lattice: &Lattice) {
    let Expr::Apply(Function::Map, keys_and_values) = expr else { return };
    let value_type = match lattice {
        Lattice::Map(values) => values,
        Lattice::Dom(types) => &types.1,
        _ => return,
    };

    // Keys and values alternate.
    for value in keys_and_values.iter_mut().skip(1).step_by(2) {
        split_map_entries(value, value_type);
    }
    let entries = keys_and_values.chunks(2);
    if entries.len() > 1 {
        let singletons = entries.map(|entry| Expr::Apply(Function::Map, entry.into()));
        *expr = Expr::Apply(Function::Join(lattice.clone()), singletons.collect());
    }
}

fn untyped_versions(span: Span) -> Diagnostic {
    let message = "`versions` needs a value of type `dom`";
    Diagnostic::at(codes::OTHER_TYPE, span, message, "unknown type")
        .help("bind it in an atom: `r(K, V), C = versions(V)`")
}

/// Whether the form of an expression shows that its value is never a set.
fn is_no_set(expr: &Expr) -> bool {
    match expr {
        Expr::Constant(value) => value.elements().is_none(),
        Expr::Apply(Function::Tuple | Function::Map | Function::Size | Function::Sum, _) => true,
        _ => expr.is_arithmetic(),
    }
}

fn needs_sets(function: &Function, operands: &[Expr], span: Span) -> Diagnostic {
    let (message, help) = match function {
        Function::Union => (
            "`|` needs sets, or a value from a lattice column",
            "add an element with `S | {X}`; for `or`, write `X in {a, b}` or a rule for each case",
        ),
        Function::Intersection => ("`&` needs two sets", "for `and`, separate literals with `,`"),
        Function::Difference => ("a difference needs two sets", "remove an element with `S - {X}`"),
        _ => ("`subsets` needs a set", "write a set as `{a, b}` or `1..N`"),
    };
    let has_symbol =
        operands.iter().any(|it| matches!(it, Expr::Constant(it) if it.symbol().is_some()));
    let for_symbol = "write `{a}` for one symbol, or `{R for replica(R)}` for a role or a relation";
    Diagnostic::at(codes::OTHER_TYPE, span, message, "an operand is no set").help(if has_symbol {
        for_symbol
    } else {
        help
    })
}
