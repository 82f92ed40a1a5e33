//! Turns a fact such as `missing(#server, n - 1)@1;` into a rule, because lowering has computed
//! its columns with one value of `n`.

use super::VariedSizes;
use crate::instance::{Fact, Instance};
use crate::lower::names;
use dedalus::program::{Expr, HeadTerm, Program, Rule, Symbols};
use std::collections::BTreeMap;
use syntax::ast::{self, Argument, ExprKind};

/// Sets the [rule](dedalus::program::WrittenFact::rule) of each fact whose columns read a size.
///
/// A fact whose last column merges gets no rule, so its uses are never followed. At another size,
/// its value could be ⊥, and without that fact its relation might be an event.
pub(super) fn give_rules(program: &mut Program, instance: &Instance, sizes: VariedSizes<'_>) {
    for Fact { atom, .. } in &instance.facts {
        if sizes.within(atom.span).next().is_none() {
            continue;
        }

        for given in program.premises.facts.iter_mut().filter(|given| given.span == atom.span) {
            if program.relations[given.fact.relation].lattice.is_some() {
                continue;
            }

            let mut rule = given.as_rule();
            let terms =
                atom.columns.iter().zip(&given.fact.values).map(|(column, &value)| match column {
                    _ if column.is_unknown() => Some(Expr::Constant(value)),
                    Argument::Expr(expr) => convert(expr, &program.symbols, sizes, &mut rule),
                    Argument::Aggregate(_) => None,
                });
            let Some(terms) = terms.collect::<Option<Vec<Expr>>>() else { continue };

            rule.can_err = terms.iter().any(Expr::computes);
            rule.head.terms = terms.into_iter().map(HeadTerm::Expr).collect();
            given.rule = Some(Box::new(rule));
        }
    }
}

/// Returns a column of a valid fact without evaluating it. Its sizes become variables of `rule`.
fn convert(
    expr: &ast::Expr,
    symbols: &Symbols,
    sizes: VariedSizes<'_>,
    rule: &mut Rule,
) -> Option<Expr> {
    if let Some(size) = sizes.variable(expr, &mut rule.variables, &mut rule.sizes) {
        return Some(Expr::Variable(size));
    }

    let mut operand = |expr| convert(expr, symbols, sizes, rule);
    Some(match &expr.kind {
        ExprKind::Term(term) => Expr::Constant(symbols.value(term.constant()?)?),
        ExprKind::Negate(inner) => Expr::Negate(Box::new(operand(inner)?)),
        ExprKind::Binary(operator, left, right) => {
            Expr::Binary(*operator, Box::new(operand(left)?), Box::new(operand(right)?))
        }
        ExprKind::Apply(function, parts) => {
            let function = names::function(function, parts.len(), &BTreeMap::new()).ok()?;
            Expr::Apply(function, parts.iter().map(operand).collect::<Option<_>>()?)
        }
        ExprKind::Comprehension(_) => return None,
    })
}
