//! Checks that comparisons, equations and patterns use growing values only monotonically.

use super::{Checker, ValueType, is_max_or_min, type_mismatch};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{Comparator, Condition, Expr, Pattern, Value};
use dedalus::source::Span;

impl Checker<'_> {
    /// Checks conditions in order, and gives types to the variables that they bind.
    pub(super) fn check_conditions(&mut self, conditions: &mut [Condition]) {
        for condition in conditions {
            match condition {
                Condition::Bind { variable, value, span } => {
                    self.resolve_joins(value, *span);
                    self.require_final(value, *span, "an equation");
                    // A growing value has just been reported. Treating the variable as final avoids
                    // another error at each of its uses.
                    let lattice = self.infer(value).unwrap_or_default().lattice;
                    self.types[variable.index()] = ValueType { lattice, grows: false };
                }
                Condition::Member { pattern, value, each, span } => {
                    self.resolve_joins(value, *span);
                    self.resolve_joins_in_pattern(pattern, *span);
                    let matched = looked_up_map(value).unwrap_or(value);
                    match self.infer(matched) {
                        Ok(matched_type) if *each => {
                            self.check_membership(pattern, value, matched_type, *span)
                        }
                        Ok(matched_type) => self.check_destructuring(pattern, matched_type, *span),
                        Err(_) => self.report_nonmonotonic(*span, "`in`"),
                    }
                }
                Condition::Compare { comparator, left, right, span, .. } => {
                    self.resolve_joins(left, *span);
                    self.resolve_joins(right, *span);
                    self.check_comparison(left, comparator, right, *span);
                }
            }
        }
    }

    /// Checks `pattern in collection`, which stays true while a set or a map grows.
    fn check_membership(
        &mut self,
        pattern: &Pattern,
        collection: &Expr,
        collection_type: ValueType,
        span: Span,
    ) {
        let ValueType { lattice, grows } = collection_type;
        if grows && !matches!(lattice, Some(Lattice::Set | Lattice::Map(_))) {
            let message = "`in` needs a set or a map, but this value is neither";
            self.diagnostics.push(Diagnostic::at(
                codes::OTHER_TYPE,
                span,
                message,
                "mismatched type",
            ));
            return;
        }
        self.require_final_pattern(pattern, span);

        // The result of `at(M, K)` has the type of the map's values, and grows with the map.
        if looked_up_map(collection).is_some()
            && let Some(Lattice::Map(values)) = lattice
            && let Pattern::Tuple(entry) = pattern
            && let Some(Pattern::Bind(result)) = entry.last()
        {
            self.types[*result] = ValueType { lattice: Some(*values), grows };
        }
    }

    /// Checks a pattern that takes a tuple apart, and gives its variables the types of the fields.
    fn check_destructuring(&mut self, pattern: &Pattern, tuple_type: ValueType, span: Span) {
        let grows = tuple_type.grows;
        let field_types: Vec<Option<Lattice>> = match tuple_type.lattice {
            // Only a record merges field by field, so that each field grows with the whole.
            Some(Lattice::Record(fields)) => fields.into_iter().map(Some).collect(),
            _ if grows => {
                self.report_nonmonotonic(span, "a pattern");
                return;
            }
            Some(Lattice::UserDefined(declared)) => declared.definition.fields.clone(),
            _ => Vec::new(),
        };
        self.require_final_pattern(pattern, span);

        let Pattern::Tuple(fields) = pattern else { return };
        for (field, lattice) in fields.iter().zip(field_types) {
            let field_type = ValueType { lattice, grows };
            match field {
                Pattern::Bind(variable) => self.types[*variable] = field_type,
                Pattern::Any => {}
                _ if grows => {
                    self.report_equality(span, "a field of a record");
                    return;
                }
                _ => self.check_destructuring(field, field_type, span),
            }
        }
    }

    fn require_final_pattern(&mut self, pattern: &Pattern, span: Span) {
        for expr in pattern.exprs() {
            self.require_final(expr, span, "a pattern");
        }
    }

    fn resolve_joins_in_pattern(&mut self, pattern: &mut Pattern, span: Span) {
        match pattern {
            Pattern::Any | Pattern::Bind(_) => {}
            Pattern::Equal(expr) => self.resolve_joins(expr, span),
            Pattern::Tuple(fields) => {
                for field in fields {
                    self.resolve_joins_in_pattern(field, span);
                }
            }
        }
    }

    /// Checks that a comparison with a growing value is a threshold test, such as `V >= 3` for
    /// `max`.
    fn check_comparison(
        &mut self,
        left: &mut Expr,
        comparator: &mut Comparator,
        right: &mut Expr,
        span: Span,
    ) {
        let (Ok(left_type), Ok(right_type)) = (self.infer(left), self.infer(right)) else {
            self.report_nonmonotonic(span, "a comparison");
            return;
        };
        // The order that matters is the one in which a value grows.
        let lattice = if right_type.grows {
            right_type.lattice.as_ref().or(left_type.lattice.as_ref())
        } else {
            left_type.lattice.as_ref().or(right_type.lattice.as_ref())
        };
        let Some(lattice) = lattice else { return };

        for (side_type, opposite) in [(&left_type, &*right), (&right_type, &*left)] {
            let Some(expected) = &side_type.lattice else { continue };
            let is_outside = match opposite {
                Expr::Constant(value) => expected.normalize(*value).is_err(),
                _ => self.is_size(opposite) && !is_max_or_min(expected),
            };
            if is_outside {
                self.diagnostics.push(type_mismatch(expected, span));
            }
        }

        // Growth favors the left side if it keeps `left >= right` true. That is so if the left side
        // grows, except for `min`, whose values grow by getting smaller.
        let favors_left = if *lattice == Lattice::Min { right_type.grows } else { left_type.grows };
        let stays_true = match comparator {
            Comparator::Ge | Comparator::Gt => favors_left,
            Comparator::Le | Comparator::Lt => !favors_left,
            Comparator::Eq | Comparator::Ne => false,
        };
        if left_type.grows && right_type.grows {
            self.report_nonmonotonic(span, "a comparison of two values that grow");
        } else if (left_type.grows || right_type.grows) && !stays_true {
            self.report_nonmonotonic(span, "this comparison");
        } else if !lattice.is_total() {
            rewrite_for_partial_order(lattice, left, comparator, right);
        }
    }
}

/// Returns the `M` of `entries(M)`. A lookup `at(M, K)` has become `(K, V) in entries(M)` by now.
fn looked_up_map(collection: &Expr) -> Option<&Expr> {
    match collection {
        Expr::Apply(Function::Entries, arguments) => arguments.first(),
        _ => None,
    }
}

/// Rewrites a comparison in a partial order as one of integers: a ⊒ b as `above(a, b) == 1`, and
/// a ⊐ b as `above(a, b) > above(b, a)`.
fn rewrite_for_partial_order(
    lattice: &Lattice,
    left: &mut Expr,
    comparator: &mut Comparator,
    right: &mut Expr,
) {
    let (greater, lesser) = match comparator {
        Comparator::Eq | Comparator::Ne => return,
        Comparator::Ge | Comparator::Gt => (left.clone(), right.clone()),
        Comparator::Le | Comparator::Lt => (right.clone(), left.clone()),
    };
    let above = |a, b| Expr::Apply(Function::Above(lattice.clone()), [a, b].into());

    *left = above(greater.clone(), lesser.clone());
    if matches!(comparator, Comparator::Gt | Comparator::Lt) {
        *comparator = Comparator::Gt;
        *right = above(lesser, greater);
    } else {
        *comparator = Comparator::Eq;
        *right = Expr::Constant(Value::Int(1));
    }
}
