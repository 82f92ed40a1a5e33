//! The static views that take the place of the constants that size roles, and of those that are
//! computed from them.
//!
//! With `const f = 1, quorum = f + 1; nodes replica[2 * f + 1];`, these are:
//!
//! ```text
//! size of replica(count<M>) :- replica(M);
//! f((N - 1) / 2) :- size of replica(N);
//! quorum(F + 1) :- f(F);
//! ```
//!
//! Proofs then assume that the size is `2 * f + 1`, which makes the division exact.

use crate::resolve::{ComputedSize, ConstDefinitions, SizeConstant};
use dedalus::program::role_size::{RoleSize, Scale};
use dedalus::program::rule::{AggregateFunction, BinaryOperator};
use dedalus::program::{
    Aggregate, Atom, Comparator, Condition, Expr, HeadTerm, Program, Relation, RelationId,
    RelationOrigin, Rule, Term, Value, VariableId,
};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{self, ExprKind};

/// The stratum of the views. Only inputs are below it, and all other derived relations above.
const VIEW_STRATUM: usize = 1;

/// Adds the views to a program, and returns the view of each name that is read. `constants` has the
/// uses in this instance. The sizes must be linear.
pub(super) fn add(
    program: &mut Program,
    constants: &[SizeConstant],
    definitions: &ConstDefinitions,
) -> BTreeMap<String, RelationId> {
    for (relation, stratum) in program.relations.iter().zip(&mut program.strata) {
        if !relation.is_edb() {
            *stratum += VIEW_STRATUM + 1;
        }
    }

    let mut views = BTreeMap::new();
    let mut read = BTreeSet::new();
    let mut sizes = std::mem::take(&mut program.premises.sizes);
    for size in &mut sizes {
        let view = add_size(program, size);
        for constant in constants.iter().filter(|it| it.name == size.constant) {
            views.extend(constant.aliases.iter().map(|alias| (alias.clone(), view)));
            let uses = constant.uses.iter().filter(|used| size.uses.contains(&used.span));
            read.extend(uses.map(|used| used.name.as_str()));
        }
    }
    program.premises.sizes = sizes;

    for computed in definitions.computed_sizes.iter().rev() {
        if read.contains(computed.name.as_str()) {
            read.extend(computed.operands());
        }
    }
    for computed in definitions.computed_sizes.iter().filter(|it| read.contains(it.name.as_str())) {
        let view = add_computed(program, computed, &views);
        program.premises.computed_sizes.push(view);
        views.insert(computed.name.clone(), view);
    }
    views
}

/// Adds the view of a constant that sizes roles, and those that count them. Returns the former.
fn add_size(program: &mut Program, size: &mut RoleSize) -> RelationId {
    let span = size.uses[0];
    let view = add_view(program, size.constant.clone(), span);
    // Answers show it under the name that the author has given to the constant.
    program.relations[view].origin = RelationOrigin::Written;
    size.view = Some(view);

    for (index, (&role, &scale)) in size.roles.iter().zip(&size.scales).enumerate() {
        if index == 0 && scale == Scale::EQUAL {
            program.rules.push(counting_rule(view, role, span));
            continue;
        }
        let Scale::Linear { factor, offset } = scale else {
            unreachable!("internal error: a view of a size that is not linear")
        };

        let count = add_view(program, format!("size of {}", program.relation(role).name), span);
        program.rules.push(counting_rule(count, role, span));
        if index == 0 {
            let number = VariableId(0);
            let product = apply(Expr::Variable(number), BinaryOperator::Subtract, offset, 0);
            let value = apply(product, BinaryOperator::Divide, factor, 1);
            let mut rule = Rule::without_body(view, vec![HeadTerm::Expr(value)], span);
            rule.variables.push("N".to_string());
            rule.positive.push(Atom::new(count, vec![Term::Variable(number)], span));
            program.rules.push(rule);
        }
        size.inequalities.push(inequality([view, count], factor, offset, span));
    }
    view
}

fn add_view(program: &mut Program, name: String, span: Span) -> RelationId {
    let view = program.add_relation(Relation::derived(name, 1, span));
    program.strata[view] = VIEW_STRATUM;
    view
}

/// Returns `left operator right`, or just `left` if `right` is the `neutral` element.
fn apply(left: Expr, operator: BinaryOperator, right: i64, neutral: i64) -> Expr {
    if right == neutral {
        return left;
    }
    Expr::Binary(operator, Box::new(left), Box::new(Expr::Constant(Value::Int(right))))
}

/// Returns `view(count<M>) :- role(M);`.
fn counting_rule(view: RelationId, role: RelationId, span: Span) -> Rule {
    let member = VariableId(0);
    let function = AggregateFunction::Count;
    let count = Aggregate { function, variable: member, keys: Vec::new(), log: None };
    let mut rule = Rule::without_body(view, vec![HeadTerm::Aggregate(count)], span);
    rule.variables.push("M".to_string());
    rule.positive.push(Atom::new(role, vec![Term::Variable(member)], span));
    rule
}

/// Returns an observer rule with the body `view(#_, N), count(#_, M), N * factor + offset != M`.
/// Nothing reads its head.
fn inequality([view, count]: [RelationId; 2], factor: i64, offset: i64, span: Span) -> Rule {
    let mut rule = Rule::without_body(count, Vec::new(), span);
    let [left, right] = [VariableId(0), VariableId(1)];
    rule.variables = vec!["N".to_string(), "M".to_string()];
    for (relation, size) in [(view, left), (count, right)] {
        rule.positive.push(Atom::new(relation, vec![Term::Anonymous, Term::Variable(size)], span));
    }
    let product = apply(Expr::Variable(left), BinaryOperator::Multiply, factor, 1);
    rule.conditions.push(Condition::Compare {
        comparator: Comparator::Ne,
        left: apply(product, BinaryOperator::Add, offset, 0),
        right: Expr::Variable(right),
        checked: false,
        span,
    });
    rule
}

/// Adds the view of a constant, given the `views` of those that it reads.
fn add_computed(
    program: &mut Program,
    ComputedSize { name, expr }: &ComputedSize,
    views: &BTreeMap<String, RelationId>,
) -> RelationId {
    let view = add_view(program, name.clone(), expr.span);
    program.relations[view].origin = RelationOrigin::Written;
    let mut rule = Rule::without_body(view, Vec::new(), expr.span);
    let value = convert(expr, views, &mut rule);
    rule.head.terms.push(HeadTerm::Expr(value));
    program.rules.push(rule);
    view
}

/// Converts valid arithmetic, and adds an atom to `rule` for each constant that it reads.
fn convert(expr: &ast::Expr, views: &BTreeMap<String, RelationId>, rule: &mut Rule) -> Expr {
    match &expr.kind {
        ExprKind::Negate(operand) => Expr::Negate(Box::new(convert(operand, views, rule))),
        ExprKind::Binary(operator, left, right) => {
            let [left, right] = [left, right].map(|it| Box::new(convert(it, views, rule)));
            let divides = matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder);
            rule.can_err |= divides && !matches!(*right, Expr::Constant(_));
            Expr::Binary(*operator, left, right)
        }
        _ => {
            let operand = expr.as_term().and_then(|term| term.constant());
            let operand = operand.expect("internal error: a definition that is no arithmetic");
            let Some(name) = operand.symbol() else {
                return Expr::Constant(Value::Int(operand.integer().unwrap_or_default()));
            };
            let variable = VariableId::new(rule.variables.len());
            rule.variables.push(format!("N{}", variable.0));
            rule.positive.push(Atom::new(views[name], vec![Term::Variable(variable)], expr.span));
            Expr::Variable(variable)
        }
    }
}
