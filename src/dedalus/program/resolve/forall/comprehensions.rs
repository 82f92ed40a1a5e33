//! Prepares comprehensions for being written out.
//!
//! [`isolate`] gives each comprehension a literal of its own, so that later passes need not look
//! inside expressions:
//!
//! ```text
//! before:  quorum(K) :- asked(K), size({M for acked(K, M)}) >= 2;
//! after:   quorum(K) :- asked(K), _Set == {M for acked(K, M)}, size(_Set) >= 2;
//! ```
//!
//! [`sort_for_evaluation`] then finds out which literals come before it. They give values to the
//! variables that it shares with the body, and protect it from runtime errors.

use super::{expr, expr_variables, is_binding, is_nested, literal, variables};
use crate::source::Span;
use crate::syntax::ast::{
    Argument, Comparator, Comprehension, Expr, ExprKind, Function, Literal, LiteralKind, Rule,
    TermKind,
};
use crate::syntax::expand::{VariableNames, as_term};
use std::collections::BTreeSet;

/// Takes apart a literal such as `_Set == {X for p(X)}`, which [`isolate`] has generated. Returns
/// the variable, the comprehension and its position.
pub(super) fn as_comprehension(literal: &Literal) -> Option<(&str, &Comprehension, Span)> {
    let LiteralKind::Comparison(left, Comparator::Eq, right) = &literal.kind else { return None };
    let ExprKind::Term(TermKind::Variable(name)) = &left.kind else { return None };
    let ExprKind::Comprehension(comprehension) = &right.kind else { return None };
    Some((name, comprehension, right.span))
}

/// Replaces each comprehension of a rule by a fresh variable, and adds an equation that binds it.
/// The equation precedes the condition in which the comprehension stood. For the head and for a
/// negated atom, which are evaluated after all conditions, it goes to the end of the body.
///
/// An atom with several expressions keeps only the last, because they may have to be evaluated at
/// different times. A rule without a nested body stays as it is.
pub(super) fn isolate(rule: &mut Rule) {
    let mut isolated = rule.clone();
    let mut isolator = Isolator { names: VariableNames::of_rule(rule) };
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
    names: VariableNames,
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
            let column = expr(TermKind::Variable(self.names.fresh("_Column")), span);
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
        let variable = expr(TermKind::Variable(self.names.fresh(wanted)), span);
        let value = std::mem::replace(value, variable.clone());
        equations.push(literal(LiteralKind::Comparison(variable, Comparator::Eq, value), span));
    }
}

/// A comprehension that needs the value of a variable, which in turn needs a comprehension.
pub(super) struct CircularVariable {
    pub name: String,
    /// The position of the comprehension.
    pub span: Span,
}

/// Sorts a body into the order in which its conditions are evaluated: next comes always the first
/// literal whose operands have values (semantics §1, *Evaluation*). An atom with expressions counts
/// as a condition here, although its other variables have values from the start.
///
/// `given` has the variables that have values before the body is evaluated, and `shared` those that
/// have one afterwards. All other variables of a comprehension are local to it.
pub(super) fn sort_for_evaluation(
    body: &mut Vec<Literal>,
    given: &BTreeSet<String>,
    shared: &BTreeSet<String>,
) -> Result<(), CircularVariable> {
    let mut bound = given | &column_variables(body);
    let mut waiting = std::mem::take(body);
    while let Some(index) = waiting.iter().position(|next| is_ready(next, &bound, shared)) {
        let next = waiting.remove(index);
        if let Some((name, ..)) = as_comprehension(&next) {
            bound.insert(name.to_string());
        } else if is_binding(&&next) {
            bound.extend(variables([&next]));
        }
        body.push(next);
    }

    for stuck in &waiting {
        if let Some(name) = missing_operand(stuck, &bound, shared) {
            return Err(CircularVariable { name, span: stuck.span });
        }
    }
    // Whatever else still waits has an unbound variable, which the resolver will report.
    body.append(&mut waiting);
    Ok(())
}

/// Returns a body without the conditions and expressions whose operands get no value, either from
/// the other literals or as `given` variables. The body must consist of positive atoms and
/// conditions, without a nested body.
pub(super) fn evaluable_part(body: &[Literal], given: &BTreeSet<String>) -> Vec<Literal> {
    let shared = BTreeSet::new();
    let mut bound = given | &column_variables(body);
    loop {
        let ready = body.iter().filter(|literal| is_ready(literal, &bound, &shared));
        let now_bound = variables(ready);
        if now_bound.is_subset(&bound) {
            break;
        }
        bound.extend(now_bound);
    }

    let evaluable = |literal: &Literal| {
        if is_ready(literal, &bound, &shared) {
            Some(literal.clone())
        } else {
            without_expressions(literal)
        }
    };
    body.iter().filter_map(evaluable).collect()
}

/// Returns the variables that are a whole column of a positive atom. They have values before any
/// condition is evaluated.
pub(super) fn column_variables(body: &[Literal]) -> BTreeSet<String> {
    variables(&Vec::from_iter(body.iter().filter_map(without_expressions)))
}

/// Returns a positive atom with `_` in place of each expression. That is the part of the atom which
/// is evaluated before all conditions.
pub(super) fn without_expressions(original: &Literal) -> Option<Literal> {
    let LiteralKind::Positive(atom) = &original.kind else { return None };
    let mut atom = atom.clone();
    for argument in atom.arguments.iter_mut().filter(|argument| as_term(argument).is_none()) {
        *argument = Argument::Expr(expr(TermKind::Anonymous, original.span));
    }
    Some(literal(LiteralKind::Positive(atom), original.span))
}

/// Returns a variable for which a comprehension still waits, or `None` for any other literal.
fn missing_operand(
    literal: &Literal,
    bound: &BTreeSet<String>,
    shared: &BTreeSet<String>,
) -> Option<String> {
    let (value, ..) = as_comprehension(literal)?;
    let mut operands = variables([literal]).into_iter().filter(|name| shared.contains(name));
    operands.find(|name| name != value && !bound.contains(name))
}

fn is_ready(literal: &Literal, bound: &BTreeSet<String>, shared: &BTreeSet<String>) -> bool {
    if as_comprehension(literal).is_some() {
        return missing_operand(literal, bound, shared).is_none();
    }
    let has_value = |expr: &Expr| expr_variables(expr).is_subset(bound);
    let can_match = |pattern: &Expr| {
        let mut known = bound.clone();
        add_pattern_variables(pattern, &mut known);
        expr_variables(pattern).is_subset(&known)
    };
    match &literal.kind {
        LiteralKind::Positive(atom) => atom.arguments.iter().all(|argument| match argument {
            Argument::Expr(pattern) => can_match(pattern),
            Argument::Aggregate(_) => true,
        }),
        LiteralKind::Comparison(left, Comparator::Eq, right) => {
            (has_value(left) && can_match(right)) || (has_value(right) && can_match(left))
        }
        LiteralKind::Comparison(left, _, right) | LiteralKind::NonMember(left, right) => {
            has_value(left) && has_value(right)
        }
        LiteralKind::Member(pattern, collection) => has_value(collection) && can_match(pattern),
        // These bind nothing, and are evaluated last wherever they stand.
        LiteralKind::Negative(_) | LiteralKind::Forall(..) => true,
    }
}

/// Adds the variables that a pattern can bind, such as `X` but not `Y` in `(X, Y + 1)`.
fn add_pattern_variables(pattern: &Expr, names: &mut BTreeSet<String>) {
    match &pattern.kind {
        ExprKind::Term(TermKind::Variable(name)) => {
            names.insert(name.clone());
        }
        ExprKind::Apply(Function::Tuple, fields) => {
            for field in fields {
                add_pattern_variables(field, names);
            }
        }
        _ => {}
    }
}
