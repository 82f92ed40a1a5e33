//! Removes repeated rules, which have no effect.
//!
//! Rules are compared by an encoding that leaves out spans and the names of variables. Since
//! variables are numbered by first occurrence, `p(X) :- q(X);` then equals `p(Y) :- q(Y);`.

use dedalus::program::{
    Condition, Destination, Expr, Head, HeadTerm, NegatedTerm, Pattern, Rule, Term,
};
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::hash::BuildHasher;

/// Keeps the first copy of each rule.
pub(super) fn remove_duplicates(rules: Vec<Rule>) -> Vec<Rule> {
    let mut seen = FxHashSet::default();
    let mut distinct = Vec::with_capacity(rules.len());
    for rule in rules {
        // Equal variables can stand for the sizes of different roles.
        let sizes = Vec::from_iter(rule.sizes.iter().map(|read| read.span));
        if seen.insert((encode(&rule), sizes)) {
            distinct.push(rule);
        }
    }
    distinct
}

/// Starts the encoding of a variant. With these tags, and a length before each list, the encoding
/// is unambiguous.
enum Tag {
    Here,
    Everywhere,
    Constant,
    Variable,
    Anonymous,
    Existential,
    Negate,
    Binary,
    Apply,
    Aggregate,
    Compare,
    Bind,
    Member,
    Tuple,
}

fn encode(rule: &Rule) -> Vec<u64> {
    let mut code = Vec::with_capacity(32);
    code.push(rule.kind as u64);
    match rule.location {
        None => code.push(Tag::Everywhere as u64),
        Some(term) => encode_term(term, &mut code),
    }
    encode_head(&rule.head, &mut code);

    // Rounds are numbered from 1, so 0 can stand for an atom without `@`.
    code.push(rule.positive.len() as u64);
    for atom in &rule.positive {
        code.extend([u64::from(atom.relation.0), atom.time.unwrap_or(0), atom.terms.len() as u64]);
        code.push(u64::from(atom.exact));
        for &term in &atom.terms {
            encode_term(term, &mut code);
        }
    }

    code.push(rule.conditions.len() as u64);
    for condition in &rule.conditions {
        encode_condition(condition, &mut code);
    }

    code.push(rule.negative.len() as u64);
    for atom in &rule.negative {
        code.extend([u64::from(atom.relation.0), atom.time.unwrap_or(0), atom.terms.len() as u64]);
        for term in &atom.terms {
            match term {
                NegatedTerm::Expr(expr) => encode_expr(expr, &mut code),
                NegatedTerm::Existential(number) => {
                    code.extend([Tag::Existential as u64, u64::from(*number)])
                }
            }
        }
    }

    // The order of the atoms matters, because synchronous rounds run a rule at its first one.
    for negated in &rule.negative {
        let earlier = rule.positive.iter().filter(|atom| atom.span.start < negated.span.start);
        code.push(earlier.count() as u64);
    }
    code
}

fn encode_head(head: &Head, code: &mut Vec<u64>) {
    code.push(u64::from(head.relation.0));
    match &head.destination {
        Destination::Here => code.push(Tag::Here as u64),
        Destination::Everywhere => code.push(Tag::Everywhere as u64),
        Destination::At(address) => encode_expr(address, code),
    }

    code.push(head.terms.len() as u64);
    for term in &head.terms {
        match term {
            HeadTerm::Expr(expr) => encode_expr(expr, code),
            HeadTerm::Aggregate(aggregate) => {
                code.extend([Tag::Aggregate as u64, aggregate.function as u64]);
                code.extend([u64::from(aggregate.variable.0), aggregate.keys.len() as u64]);
                code.extend(aggregate.keys.iter().map(|key| u64::from(key.0)));
            }
        }
    }
}

fn encode_condition(condition: &Condition, code: &mut Vec<u64>) {
    match condition {
        Condition::Compare { comparator, left, right, .. } => {
            code.extend([Tag::Compare as u64, *comparator as u64]);
            encode_expr(left, code);
            encode_expr(right, code);
        }
        Condition::Bind { variable, value, .. } => {
            code.extend([Tag::Bind as u64, u64::from(variable.0)]);
            encode_expr(value, code);
        }
        Condition::Member { pattern, value, each, .. } => {
            code.extend([Tag::Member as u64, u64::from(*each)]);
            encode_pattern(pattern, code);
            encode_expr(value, code);
        }
    }
}

fn encode_pattern(pattern: &Pattern, code: &mut Vec<u64>) {
    match pattern {
        Pattern::Any => code.push(Tag::Anonymous as u64),
        Pattern::Bind(variable) => code.extend([Tag::Bind as u64, u64::from(variable.0)]),
        Pattern::Equal(expr) => encode_expr(expr, code),
        Pattern::Tuple(fields) => {
            code.extend([Tag::Tuple as u64, fields.len() as u64]);
            for field in fields {
                encode_pattern(field, code);
            }
        }
    }
}

fn encode_term(term: Term, code: &mut Vec<u64>) {
    match term {
        Term::Constant(value) => encode_expr(&Expr::Constant(value), code),
        Term::Variable(variable) => encode_expr(&Expr::Variable(variable), code),
        Term::Anonymous => code.push(Tag::Anonymous as u64),
    }
}

fn encode_expr(expr: &Expr, code: &mut Vec<u64>) {
    match expr {
        Expr::Constant(value) => {
            code.push(Tag::Constant as u64);
            value.encode(code);
        }
        Expr::Variable(variable) => code.extend([Tag::Variable as u64, u64::from(variable.0)]),
        Expr::Negate(operand) => {
            code.push(Tag::Negate as u64);
            encode_expr(operand, code);
        }
        Expr::Binary(operator, left, right) => {
            code.extend([Tag::Binary as u64, *operator as u64]);
            encode_expr(left, code);
            encode_expr(right, code);
        }
        Expr::Apply(function, arguments) => {
            code.extend([
                Tag::Apply as u64,
                FxBuildHasher.hash_one(function),
                arguments.len() as u64,
            ]);
            for argument in arguments {
                encode_expr(argument, code);
            }
        }
    }
}
