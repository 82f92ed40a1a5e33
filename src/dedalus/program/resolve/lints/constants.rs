//! Warns about symbols that match nothing.

use crate::diagnostic::typos::nearest;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::resolve::all_rules;
use crate::program::{
    Comparator, Condition, Expr, HeadTerm, NegatedTerm, Program, Rule, SymbolId, Term, Value,
};
use crate::source::Span;
use crate::syntax::unknowns::is_stand_in;
use rustc_hash::FxHashSet;

/// Maximum number of warnings about unknown symbols.
const MAX_WARNINGS: usize = 8;

/// Warns about symbols in a body that no fact can have, if they look like a misspelled symbol or a
/// variable.
pub(super) fn check_unknown_symbols(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let possible = possible_symbols(program);
    let introduced: FxHashSet<SymbolId> = all_rules(program).flat_map(introduced_symbols).collect();
    let has_unknowns = possible.iter().any(|&it| is_stand_in(program.symbols.name(it)));

    let mut reported = FxHashSet::default();
    let mut causes = Vec::new();
    let mut consequences = Vec::new();
    for rule in all_rules(program) {
        let tested = if has_unknowns { Vec::new() } else { tested_symbols(rule) };
        let read = [required_symbols(rule), negated_symbols(rule), tested];
        for (symbol, span) in read.concat() {
            if possible.contains(&symbol)
                || reported.contains(&symbol)
                || reported.len() >= MAX_WARNINGS
            {
                continue;
            }
            let Some(help) = likely_fix(program, rule, symbol, &possible) else { continue };
            reported.insert(symbol);

            let name = program.symbols.name(symbol);
            let message = format!("no fact of this program can have the symbol `{name}`");
            let warning =
                Diagnostic::at(codes::UNKNOWN_SYMBOL, span, message, "matches nothing").help(help);
            // If some rule would introduce the symbol, it is missing only because that rule cannot
            // fire.
            if introduced.contains(&symbol) {
                consequences.push(warning);
            } else {
                causes.push(warning);
            }
        }
    }
    // Report the consequences only if there is no root cause, as when rules wait for each other in
    // a cycle.
    diagnostics.extend(if causes.is_empty() { consequences } else { causes });
}

/// Returns the symbols that facts can have. Rules cannot compute symbols, so each is a node, is in
/// a given fact, or is a constant of a rule that can fire without it.
fn possible_symbols(program: &Program) -> FxHashSet<SymbolId> {
    let given = program.facts.iter().flat_map(|given| given.fact.values.iter());
    let mut possible: FxHashSet<_> =
        given.chain(&program.nodes).copied().flat_map(symbols_in).collect();
    loop {
        let old_size = possible.len();
        for rule in all_rules(program) {
            if required_symbols(rule).iter().all(|(symbol, _)| possible.contains(symbol)) {
                possible.extend(written_symbols(rule));
            }
        }
        if possible.len() == old_size {
            return possible;
        }
    }
}

/// Returns the help for an impossible symbol, or `None` if it does not look like a mistake.
fn likely_fix(
    program: &Program,
    rule: &Rule,
    symbol: SymbolId,
    possible: &FxHashSet<SymbolId>,
) -> Option<String> {
    let name = program.symbols.name(symbol);
    if let Some(near) = nearest(name, possible.iter().map(|&id| program.symbols.name(id))) {
        return Some(format!("did you mean `{near}`?"));
    }

    // As in `p(x) :- q(x);`.
    let is_matched = required_symbols(rule).iter().any(|&(required, _)| required == symbol);
    let is_used_like_variable =
        name.len() <= 2 && is_matched && symbols_of(rule.exprs().collect()).contains(&symbol);
    let is_named_like_variable =
        rule.variables.iter().any(|variable| variable.to_lowercase() == name);
    if is_used_like_variable || is_named_like_variable {
        return Some("a variable starts with an upper-case letter".to_string());
    }
    None
}

/// Returns the symbols in the positive atoms of a rule.
fn required_symbols(rule: &Rule) -> Vec<(SymbolId, Span)> {
    let mut symbols = Vec::new();
    for atom in &rule.positive {
        for term in &atom.terms {
            if let Term::Constant(Value::Symbol(symbol)) = term {
                symbols.push((*symbol, atom.span));
            }
        }
    }
    symbols
}

fn negated_symbols(rule: &Rule) -> Vec<(SymbolId, Span)> {
    let mut symbols = Vec::new();
    for atom in &rule.negative {
        for term in &atom.terms {
            if let NegatedTerm::Expr(Expr::Constant(Value::Symbol(symbol))) = term {
                symbols.push((*symbol, atom.span));
            }
        }
    }
    symbols
}

/// Returns the symbols that a rule compares with a variable, as in `State in {ready, done}`.
fn tested_symbols(rule: &Rule) -> Vec<(SymbolId, Span)> {
    let mut symbols = Vec::new();
    for condition in &rule.conditions {
        let exprs = match condition {
            Condition::Compare {
                comparator: Comparator::Eq | Comparator::Ne, left, right, ..
            } => {
                vec![left, right]
            }
            Condition::Member { pattern, value, .. } if pattern.binds().is_empty() => {
                [pattern.exprs(), vec![value]].concat()
            }
            _ => continue,
        };
        if exprs.iter().any(|expr| expr.variables().next().is_some()) {
            symbols.extend(symbols_of(exprs).into_iter().map(|it| (it, condition.span())));
        }
    }
    symbols
}

/// Returns the symbols that a rule can write: those in its head, and those that it binds.
fn written_symbols(rule: &Rule) -> Vec<SymbolId> {
    let mut exprs = Vec::new();
    for term in &rule.head.terms {
        if let HeadTerm::Expr(expr) = term {
            exprs.push(expr);
        }
    }
    for condition in &rule.conditions {
        match condition {
            Condition::Bind { value, .. } => exprs.push(value),
            Condition::Member { pattern, value, .. } if !pattern.binds().is_empty() => {
                exprs.push(value);
            }
            Condition::Member { .. } | Condition::Compare { .. } => {}
        }
    }
    symbols_of(exprs)
}

fn symbols_of(exprs: Vec<&Expr>) -> Vec<SymbolId> {
    let constants = exprs.into_iter().flat_map(Expr::subexpressions).filter_map(as_constant);
    constants.flat_map(symbols_in).collect()
}

/// Returns the symbols of a value, including those inside tuples, sets and maps.
fn symbols_in(value: Value) -> Vec<SymbolId> {
    match value.compound() {
        Some(compound) => compound.parts().iter().copied().flat_map(symbols_in).collect(),
        None => Vec::from_iter(value.symbol()),
    }
}

/// Returns the symbols that a rule writes without requiring them.
fn introduced_symbols(rule: &Rule) -> Vec<SymbolId> {
    let required = required_symbols(rule);
    let mut symbols = written_symbols(rule);
    symbols.retain(|written| required.iter().all(|(symbol, _)| symbol != written));
    symbols
}

fn as_constant(expr: &Expr) -> Option<Value> {
    if let Expr::Constant(value) = expr { Some(*value) } else { None }
}
