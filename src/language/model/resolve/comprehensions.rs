//! Gives each comprehension a literal of its own, so that later passes need not look inside
//! expressions:
//!
//! ```text
//! before:  quorum(K) :- asked(K), size({M for acked(K, M)}) >= 2;
//! after:   quorum(K) :- asked(K), _Set == {M for acked(K, M)}, size(_Set) >= 2;
//! ```

use crate::tree::names::FreshNames;
use dedalus::source::Span;
use std::collections::BTreeSet;
use syntax::ast::{
    Argument, Comparator, Comprehension, Expr, ExprKind, Function, Literal, LiteralKind, Rule,
};
use syntax::visit::read::{Part, Visitor};

/// Replaces each comprehension of a rule by a fresh variable, and adds an equation that binds it.
/// The equation precedes the condition in which the comprehension stood. For the head and for a
/// negated atom, which are evaluated after all conditions, it goes to the end of the body.
///
/// An atom with several expressions keeps only the last, because they may have to be evaluated at
/// different times. A rule without a nested body stays as it is.
pub(super) fn isolate(rule: &mut Rule) {
    let mut taken = BTreeSet::new();
    Visitor(|part: Part<'_>| taken.extend(part.variable().map(str::to_string))).rule(rule);
    let mut isolator = Isolator { names: FreshNames::of_variables(taken) };

    let mut isolated = rule.clone();
    isolator.body(&mut isolated.body);
    for argument in expressions(&mut isolated.head.arguments) {
        isolator.expr(argument, &mut isolated.body);
    }

    if isolated.body.iter().any(is_nested) {
        *rule = isolated;
    }
}

fn expressions(arguments: &mut [Argument]) -> impl Iterator<Item = &mut Expr> {
    arguments.iter_mut().filter_map(|argument| match argument {
        Argument::Expr(expr) => Some(expr),
        Argument::Aggregate(_) => None,
    })
}

/// Returns whether an argument only takes tuples apart. It then waits for nothing and cannot fail.
fn is_pattern(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Term(_) => true,
        ExprKind::Apply(Function::Tuple, fields) => fields.iter().all(is_pattern),
        _ => false,
    }
}

struct Isolator {
    names: FreshNames,
}

impl Isolator {
    fn body(&mut self, body: &mut Vec<Literal>) {
        let mut last = Vec::new();
        for mut original in std::mem::take(body) {
            let mut following = Vec::new();
            match &mut original.kind {
                LiteralKind::Comparison(left, _, right)
                | LiteralKind::Member(left, right)
                | LiteralKind::NonMember(left, right) => {
                    self.expr(left, body);
                    self.expr(right, body);
                }
                LiteralKind::Positive(atom) => {
                    self.split_atom(&mut atom.arguments, body);
                    for argument in expressions(&mut atom.arguments) {
                        self.positive_argument(argument, &mut following);
                    }
                }
                LiteralKind::Negative(atom) => {
                    for argument in expressions(&mut atom.arguments) {
                        self.expr(argument, &mut last);
                    }
                }
                LiteralKind::Forall(left, right) => {
                    self.body(left);
                    self.body(right);
                }
            }
            body.push(original);
            body.append(&mut following);
        }
        body.append(&mut last);
    }

    /// Turns `p(X + 1, (Y, _), Z + 1)` into `p(_Column, _Column2, Z + 1)`, and appends the
    /// `conditions` `_Column == X + 1, (Y, _) in {_Column2}`. With `in`, a tuple is matched exactly
    /// as in an atom. The last expression stays, since it may need the type of a lattice column.
    fn split_atom(&mut self, arguments: &mut [Argument], conditions: &mut Vec<Literal>) {
        let mut compound: Vec<&mut Expr> = expressions(arguments).collect();
        compound.retain(|argument| !matches!(argument.kind, ExprKind::Term(_)));
        if compound.iter().all(|argument| is_pattern(argument)) {
            return;
        }

        compound.pop();
        for argument in compound {
            let is_tuple = matches!(argument.kind, ExprKind::Apply(Function::Tuple, _));
            self.expr(argument, conditions);
            if !is_tuple {
                self.bind_to_variable(argument, "_Column", conditions);
                continue;
            }

            let span = argument.span;
            let column = self.names.variable("_Column").expr(span);
            let pattern = std::mem::replace(argument, column.clone());
            let singleton = Expr { kind: ExprKind::Apply(Function::Set, vec![column]), span };
            conditions.push(literal(LiteralKind::Member(pattern, singleton), span));
        }
    }

    /// Turns `p(K, {X for q(K, X)})` into `p(K, _Column)` and a comparison, because the atom may
    /// have to bind variables of the comprehension.
    fn positive_argument(&mut self, argument: &mut Expr, equations: &mut Vec<Literal>) {
        let earlier = equations.len();
        self.expr(argument, equations);
        if equations.len() > earlier {
            self.bind_to_variable(argument, "_Column", equations);
        }
    }

    /// Replaces the comprehensions in an expression, and appends their `equations`.
    fn expr(&mut self, expr: &mut Expr, equations: &mut Vec<Literal>) {
        match &mut expr.kind {
            ExprKind::Term(_) => {}
            ExprKind::Negate(operand) => self.expr(operand, equations),
            ExprKind::Binary(_, left, right) => {
                self.expr(left, equations);
                self.expr(right, equations);
            }
            ExprKind::Apply(_, parts) => {
                for part in parts {
                    self.expr(part, equations);
                }
            }
            ExprKind::Comprehension(comprehension) => {
                let Comprehension { element, value, body } = &mut **comprehension;
                self.body(body);
                self.expr(element, body);
                if let Some(value) = value {
                    self.expr(value, body);
                }
                let name = if value.is_some() { "_Map" } else { "_Set" };
                self.bind_to_variable(expr, name, equations);
            }
        }
    }

    /// Replaces an expression by a variable with a name like `wanted`, and appends their equation.
    fn bind_to_variable(&mut self, value: &mut Expr, wanted: &str, equations: &mut Vec<Literal>) {
        let span = value.span;
        let variable = self.names.variable(wanted).expr(span);
        let value = std::mem::replace(value, variable.clone());
        equations.push(literal(LiteralKind::Comparison(variable, Comparator::Eq, value), span));
    }
}

/// Returns whether a literal is a `forall`, or an equation that [`isolate`] has generated.
fn is_nested(literal: &Literal) -> bool {
    match &literal.kind {
        LiteralKind::Comparison(_, _, right) => matches!(right.kind, ExprKind::Comprehension(_)),
        kind => matches!(kind, LiteralKind::Forall(..)),
    }
}

fn literal(kind: LiteralKind, span: Span) -> Literal {
    Literal { kind, span, leading: Vec::new() }
}
