//! Writes out `forall` as a double negation (semantics §1, *Shorthands*):
//!
//! ```text
//! done(K) :- sent(K), forall (peer(M) => acked(M, N), N >= K);
//!
//! done(K) :- sent(K), notin done_missing(K);
//! done_missing(K) :- sent(K), peer(M), notin done_match(K, M);
//! done_match(K, M) :- sent(K), peer(M), acked(M, N), N >= K;
//! ```
//!
//! The atoms of a `forall` belong to the enclosing rule, so they must be read at the same node and
//! the same moment after they have moved to other rules. That depends on the whole program, which
//! is why this shorthand is not in `syntax::expand`. We first resolve an *outline*, in which each
//! `forall` is replaced by the negations of its atoms. It tells which rules are observer rules and
//! which relations are events, and its errors about locations and strata have no generated names.

mod writer;

use super::{Options, resolve};
use crate::diagnostic::Diagnostic;
use crate::source::{SourceMap, Span};
use crate::syntax::ast::{
    Argument, Ast, Atom, Comparator, Expr, ExprKind, Item, ItemKind, Literal, LiteralKind, Rule,
    TermKind,
};
use crate::syntax::expand::{Relations, Variables, numbered, plain_at, term};
use crate::syntax::unknowns::Unknowns;
use crate::syntax::visit::change;
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::BTreeSet;
use writer::Writer;

/// Replaces each `forall` in a rule by plain rules. All other shorthands, and facts with a body,
/// must be written out.
///
/// If the program has errors, the trees become its outline, for which [`resolve`] or `diagnostics`
/// has an error.
pub fn write_out(
    sources: &SourceMap,
    trees: &mut Vec<Ast>,
    options: &Options,
    diagnostics: &mut Vec<Diagnostic>,
) {
    if !trees.iter_mut().flat_map(|tree| &mut tree.items).any(|item| quantified(item).is_some()) {
        return;
    }
    let first_column = Relations::of(trees).first_column;
    for rule in trees.iter_mut().flat_map(|tree| &mut tree.items).filter_map(quantified) {
        let mut names = Variables::default();
        Visitor(|part| names.see(&part)).rule(rule);
        // Only locations can be confused, so the other variables keep the names by which errors
        // refer to them.
        let mut kept = variables(&rule.body);
        kept = &kept - &locations(&rule.body, first_column);
        kept.extend(variables([&literal(
            LiteralKind::Positive(rule.head.clone()),
            rule.head.span,
        )]));
        kept.extend(locations(
            rule.body.iter().filter(|literal| !is_forall(literal)),
            first_column,
        ));
        rename_apart(&mut rule.body, &kept, BTreeSet::new(), &mut names);
    }
    let outline = outline(trees);
    let known = Unknowns::collect(&outline).0.stand_ins(&outline).apply(&outline);
    let Some(program) = resolve(sources, &known, options).0 else {
        *trees = outline;
        return;
    };
    let errors = Writer::new(&program, trees).write(trees);
    if !errors.is_empty() {
        *trees = outline;
        diagnostics.extend(errors);
    }
}

/// Returns the rule of an item if its body has a `forall`.
fn quantified(item: &mut Item) -> Option<&mut Rule> {
    let ItemKind::Rule(rule) = &mut item.kind else { return None };
    rule.body.iter().any(is_forall).then_some(rule)
}

fn is_forall(literal: &Literal) -> bool {
    matches!(literal.kind, LiteralKind::Forall(..))
}

/// Renames the variables that are local to each `forall` of a body, so that two of them never count
/// as one location because they share a name. `outer` has the variables that keep their names, and
/// `taken` the local names that occur elsewhere.
fn rename_apart(
    body: &mut [Literal],
    outer: &BTreeSet<String>,
    mut taken: BTreeSet<String>,
    names: &mut Variables,
) {
    let outer = outer | &bound_variables(body);
    // A variable that occurs only under `notin` is local to its atom.
    taken.extend(variables(body.iter().filter(|literal| !is_forall(literal))));
    for quantifier in body.iter_mut().filter(|literal| is_forall(literal)) {
        for name in
            variables([&*quantifier]).difference(&outer).filter(|&name| !taken.insert(name.clone()))
        {
            rename(std::slice::from_mut(quantifier), name, names);
        }
        if let LiteralKind::Forall(left, right) = &mut quantifier.kind {
            rename_apart(left, &outer, variables(&*right), names);
            let bound = &outer | &bound_variables(left);
            for name in (&variables(&*left) & &variables(&*right)).difference(&bound) {
                rename(right, name, names);
            }
            rename_apart(right, &bound, variables(&*left), names);
        }
    }
}

/// Gives a variable a fresh name in some literals.
fn rename(literals: &mut [Literal], name: &str, names: &mut Variables) {
    let old = TermKind::Variable(name.to_string());
    let new = TermKind::Variable(names.fresh(name));
    let replace = |part: change::Part<'_>| match part {
        change::Part::Term(term, _) if *term == old => term.clone_from(&new),
        _ => {}
    };
    literals.iter_mut().for_each(|literal| change::Visitor(replace).literal(&mut literal.kind));
}

/// Returns the variables that some literals use as locations.
fn locations<'a>(
    literals: impl IntoIterator<Item = &'a Literal>,
    first_column: bool,
) -> BTreeSet<String> {
    let named = literals
        .into_iter()
        .flat_map(Literal::atoms)
        .filter_map(|atom| location(atom, first_column));
    named
        .filter_map(|at| if let TermKind::Variable(name) = at { Some(name.clone()) } else { None })
        .collect()
}

/// Returns the outline of a program. An equation, or an atom that holds everywhere, binds each
/// location that needs it.
fn outline(trees: &[Ast]) -> Vec<Ast> {
    let mut relations = Relations::of(trees);
    let first_column = relations.first_column;
    let everywhere = relations.fresh("everywhere");
    let mut trees = trees.to_vec();
    let mut added = Vec::new();
    for rule in trees.iter_mut().flat_map(|tree| &mut tree.items).filter_map(quantified) {
        let bound = bound_variables(&rule.body);
        let (quantifiers, others): (Vec<_>, Vec<_>) = rule.body.drain(..).partition(is_forall);
        rule.body = others;
        for atom in quantifiers.iter().flat_map(Literal::atoms) {
            let span = atom.span;
            let mut negated = Atom { exact: false, ..atom.clone() };
            for argument in negated.arguments.iter_mut().skip(usize::from(first_column)) {
                *argument = Argument::Expr(expr(TermKind::Anonymous, span));
            }
            rule.body.push(literal(LiteralKind::Negative(negated), span));
            if let Some(node @ TermKind::Variable(name)) = location(atom, first_column)
                && !bound.contains(name)
            {
                let equation = LiteralKind::Comparison(
                    expr(node.clone(), span),
                    Comparator::Eq,
                    expr(0.into(), span),
                );
                rule.body.push(literal(equation, span));
            }
        }
        if !first_column {
            rule.body.extend(parsed(&format!("{everywhere}()"), rule.head.span));
            added.extend(plain_at(&format!("{everywhere}();"), rule.head.span));
            if rule.head.location.is_none() && rule.head.time.is_none() && rule.shorthand.is_none()
            {
                // A helper that no rule reads may be left at its nodes, which would hide that it is
                // about the whole network.
                let head = format!(
                    "{}({})",
                    rule.head.name,
                    numbered("X", rule.head.arguments.len()).join(", ")
                );
                added.extend(plain_at(&format!("{head} :- {head};"), rule.head.span));
            }
        }
    }
    trees[0].items.extend(added);
    trees
}

/// Returns the location that an atom names.
fn location(atom: &Atom, first_column: bool) -> Option<&TermKind> {
    if first_column {
        atom.arguments.first().and_then(term)
    } else {
        atom.location.as_ref().map(|at| &at.kind)
    }
}

/// Returns whether a literal is evaluated before the negations of its body, so that its variables
/// have values.
fn binds(literal: &&Literal) -> bool {
    !matches!(literal.kind, LiteralKind::Negative(_) | LiteralKind::Forall(..))
}

fn bound_variables(body: &[Literal]) -> BTreeSet<String> {
    variables(body.iter().filter(binds))
}

fn variables<'a>(literals: impl IntoIterator<Item = &'a Literal>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for literal in literals {
        Visitor(|part: Part<'_>| names.extend(part.variable().map(str::to_string)))
            .literal(&literal.kind);
    }
    names
}

fn expr(term: TermKind, span: Span) -> Expr {
    Expr { kind: ExprKind::Term(term), span }
}

fn literal(kind: LiteralKind, span: Span) -> Literal {
    Literal { kind, span, leading: Vec::new() }
}

/// Parses the text of a generated literal.
fn parsed(text: &str, span: Span) -> Option<Literal> {
    let ItemKind::Rule(mut rule) = plain_at(&format!("head() :- {text};"), span).pop()?.kind else {
        return None;
    };
    rule.body.pop()
}
