//! Writes out the two shorthands that have a *nested* body, `forall` and comprehensions (semantics
//! §1, *Shorthands*). A `forall` becomes a double negation:
//!
//! ```text
//! done(K) :- sent(K), forall (peer(M) => acked(M, N), N >= K);
//!
//! done(K) :- sent(K), notin done_missing(K);
//! done_missing(K) :- sent(K), peer(M), notin done_match(K, M);
//! done_match(K, M) :- sent(K), peer(M), acked(M, N), N >= K;
//! ```
//!
//! A comprehension first gets a literal of its own (`comprehensions`), and then becomes a column
//! that merges (`writer::comprehension`).
//!
//! The atoms of a nested body belong to the enclosing rule, so they must be read at the same node
//! and the same moment after they have moved to other rules. That depends on the whole program,
//! which is why these shorthands are not in `syntax::expand`. We first resolve an *outline*, in
//! which each nested body is replaced by the negations of its atoms. The outline tells which rules
//! are observer rules and which relations are events, and its errors about locations and strata
//! have no generated names.

mod comprehensions;
mod types;
mod writer;

use super::drafts::{Drafts, location_arguments};
use super::{ResolveOptions, resolve};
use crate::diagnostic::Diagnostic;
use crate::program::{ComprehensionHelpers, Program, RelationId, Spelling};
use crate::source::{SourceMap, Span};
use crate::syntax::ast::{
    Argument, Ast, Atom, Comparator, Expr, ExprKind, Function, Item, ItemKind, Literal,
    LiteralKind, Rule, TermKind,
};
use crate::syntax::expand::{RelationCatalog, VariableNames, as_term, own_node, parse_generated};
use crate::syntax::unknowns::Unknowns;
use crate::syntax::visit::change;
use crate::syntax::visit::read::{Part, Visitor};
use comprehensions::as_comprehension;
use std::collections::{BTreeMap, BTreeSet};
use types::WrittenRule;
use writer::{ForallWriter, positive_atoms};

/// Replaces each `forall` and each comprehension in a rule by plain rules. All other shorthands,
/// and facts with a body, must already be written out.
///
/// If the program has errors, the trees become its outline. Then either `diagnostics` has an error,
/// or [`resolve`] will report one.
pub fn write_out(
    sources: &SourceMap,
    trees: &mut Vec<Ast>,
    options: &ResolveOptions,
    diagnostics: &mut Vec<Diagnostic>,
) {
    for item in trees.iter_mut().flat_map(|tree| &mut tree.items) {
        if let ItemKind::Rule(rule) = &mut item.kind {
            comprehensions::isolate(rule);
        }
    }
    if quantified_rules(trees).next().is_none() {
        return;
    }
    let spelling = spelling_of(&RelationCatalog::collect(trees));
    for rule in quantified_rules(trees) {
        rename_local_locations(rule, spelling);
    }

    let outline = outline(trees);
    let Some((program, unknowns)) = resolve_with_stand_ins(sources, &outline, options) else {
        *trees = outline;
        return;
    };

    let uncertain_events = uncertain_events(&program, &unknowns.facts);
    let write = |trees: &mut [Ast]| {
        ForallWriter::new(&program, uncertain_events.clone(), trees).write(trees)
    };
    let typed_copy = has_lattice_types(trees).then(|| trees.clone());
    let mut errors = write(trees);

    // Types are checked on a copy, in which a name stands for one variable.
    if let Some(mut copy) = typed_copy
        && errors.is_empty()
    {
        quantified_rules(&mut copy).for_each(rename_local_variables);
        let written = written_rules(&mut copy);
        errors = write(&mut copy);
        if let Some((expansion, _)) = resolve_with_stand_ins(sources, &copy, options) {
            let check = |rule| types::ambiguous_order(rule, &expansion);
            errors.extend(written.iter().filter_map(check));
        }
    }
    if !errors.is_empty() {
        *trees = outline;
        diagnostics.extend(errors);
    }
}

/// Resolves a program, or returns `None` if it has errors. That needs values, so unknown constants
/// such as `?x` get stand-ins.
fn resolve_with_stand_ins(
    sources: &SourceMap,
    trees: &[Ast],
    options: &ResolveOptions,
) -> Option<(Program, Unknowns)> {
    let (unknowns, _) = Unknowns::collect(trees);
    let concrete = unknowns.placeholder_valuation(trees).apply(trees);
    let (program, _) = resolve(sources, &concrete, options);
    Some((program?, unknowns))
}

/// Returns the rules that have a nested body. A shorthand may have turned one into several.
fn written_rules(trees: &mut [Ast]) -> Vec<WrittenRule> {
    let mut by_span: BTreeMap<Span, WrittenRule> = BTreeMap::new();
    for item in trees.iter_mut().flat_map(|tree| &mut tree.items) {
        let span = item.span;
        let Some(rule) = quantified_rule(item) else { continue };
        let outer_atoms: BTreeSet<Span> =
            positive_atoms(&rule.body).map(|atom| atom.span).collect();
        let written = by_span.entry(span).or_insert_with(|| WrittenRule {
            span,
            variables: BTreeSet::new(),
            outer_atoms: outer_atoms.clone(),
        });
        written.variables.extend(variables(&rule.body));
        written.outer_atoms.retain(|atom| outer_atoms.contains(atom));
    }
    by_span.into_values().collect()
}

/// Returns whether a value can have a lattice type, from a column or as the result of a function.
fn has_lattice_types(trees: &[Ast]) -> bool {
    let mut has_type = false;
    let mut visitor = Visitor(|part: Part<'_>| has_type |= matches!(part, Part::Type(_)));
    for item in trees.iter().flat_map(|tree| &tree.items) {
        visitor.item(item);
    }
    has_type
}

/// Returns [`Program::comprehensions`].
pub(super) fn comprehension_helpers(
    trees: &[Ast],
    drafts: &Drafts<'_>,
) -> Vec<ComprehensionHelpers> {
    let names = trees.iter().flat_map(|tree| &tree.comprehensions);
    let helpers = names.filter_map(|names| {
        let elements = drafts.named(&names.elements)?;
        Some(ComprehensionHelpers { elements, value: drafts.named(&names.value)? })
    });
    helpers.collect()
}

/// Returns the derived relations that are event relations only if some `maybe` facts are absent.
/// `program` has all of these facts. An absent fact can only make more relations events, so it is
/// enough to compare with the program that has none.
fn uncertain_events(program: &Program, maybe_facts: &[Atom]) -> Vec<RelationId> {
    if maybe_facts.is_empty() {
        return Vec::new();
    }
    let maybe_spans: BTreeSet<Span> = maybe_facts.iter().map(|fact| fact.span).collect();
    let mut without = program.clone();
    without.premises.facts.retain(|given| !maybe_spans.contains(&given.span));
    without.find_events().difference(&program.find_events()).copied().collect()
}

fn spelling_of(relations: &RelationCatalog) -> Spelling {
    if relations.first_column { Spelling::FirstColumn } else { Spelling::Hash }
}

fn quantified_rules(trees: &mut [Ast]) -> impl Iterator<Item = &mut Rule> {
    trees.iter_mut().flat_map(|tree| &mut tree.items).filter_map(quantified_rule)
}

/// Returns the rule of an item if it has a nested body.
fn quantified_rule(item: &mut Item) -> Option<&mut Rule> {
    let ItemKind::Rule(rule) = &mut item.kind else { return None };
    if rule.body.iter().any(is_nested) { Some(rule) } else { None }
}

/// Returns whether a literal is a `forall`, or binds the value of a comprehension.
fn is_nested(literal: &Literal) -> bool {
    matches!(literal.kind, LiteralKind::Forall(..)) || as_comprehension(literal).is_some()
}

fn nested_literals(body: &[Literal]) -> impl Iterator<Item = &Literal> {
    body.iter().filter(|literal| is_nested(literal))
}

fn plain_literals(body: &[Literal]) -> impl Iterator<Item = &Literal> {
    body.iter().filter(|literal| !is_nested(literal))
}

fn is_deductive(rule: &Rule) -> bool {
    rule.head.time.is_none() && rule.shorthand.is_none()
}

/// Renames location variables that are local to a nested body, so that no two bodies share one.
/// Otherwise the outline of `forall (p(#N) => q(#N)), forall (r(#N) => s(#N))` would seem to be at
/// a single node.
fn rename_local_locations(rule: &mut Rule, spelling: Spelling) {
    // All other variables keep the names by which errors refer to them.
    let head = literal(LiteralKind::Positive(rule.head.clone()), rule.head.span);
    let mut kept = &variables(&rule.body) - &location_variables(&rule.body, spelling);
    kept.extend(variables([&head]));
    kept.extend(location_variables(plain_literals(&rule.body), spelling));

    let mut names = VariableNames::of_rule(rule);
    rename_apart(&mut rule.body, &kept, BTreeSet::new(), &mut names);
}

/// Renames all variables that are local to a nested body, so that no two bodies share one.
fn rename_local_variables(rule: &mut Rule) {
    // A negated atom or the head can bind the location.
    let head = literal(LiteralKind::Positive(rule.head.clone()), rule.head.span);
    let kept = variables(plain_literals(&rule.body).chain([&head]));

    let mut names = VariableNames::of_rule(rule);
    rename_apart(&mut rule.body, &kept, BTreeSet::new(), &mut names);
}

/// Renames the local variables of each nested body if they clash with others. `kept` has the
/// variables that keep their names, and `taken` the names that are in use elsewhere.
fn rename_apart(
    body: &mut [Literal],
    kept: &BTreeSet<String>,
    mut taken: BTreeSet<String>,
    names: &mut VariableNames,
) {
    let kept = kept | &bound_variables(body);
    // A variable that occurs only under `notin` is local to its atom.
    taken.extend(variables(plain_literals(body)));

    for quantifier in body.iter_mut().filter(|literal| is_nested(literal)) {
        for name in &variables([&*quantifier]) - &kept {
            if taken.contains(&name) {
                rename(std::slice::from_mut(quantifier), &name, names);
            } else {
                taken.insert(name);
            }
        }

        if let LiteralKind::Comparison(_, _, value) = &mut quantifier.kind
            && let ExprKind::Comprehension(comprehension) = &mut value.kind
        {
            rename_apart(&mut comprehension.body, &kept, BTreeSet::new(), names);
        }
        let LiteralKind::Forall(left, right) = &mut quantifier.kind else { continue };
        rename_apart(left, &kept, variables(&*right), names);
        // A name on both sides of `=>` is one variable only if it is bound by then.
        let bound = &kept | &bound_variables(left);
        let on_both_sides = &variables(&*left) & &variables(&*right);
        for name in on_both_sides.difference(&bound) {
            rename(right, name, names);
        }
        rename_apart(right, &bound, variables(&*left), names);
    }
}

/// Gives a variable a fresh name in some literals.
fn rename(literals: &mut [Literal], name: &str, names: &mut VariableNames) {
    let old = TermKind::Variable(name.to_string());
    let new = TermKind::Variable(names.fresh(name));
    let replace = |part: change::Part<'_>| match part {
        change::Part::Term(term, _) if *term == old => term.clone_from(&new),
        _ => {}
    };
    for literal in literals {
        change::Visitor(replace).literal(&mut literal.kind);
    }
}

fn location_variables<'a>(
    literals: impl IntoIterator<Item = &'a Literal>,
    spelling: Spelling,
) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for atom in literals.into_iter().flat_map(Literal::atoms) {
        if let Some(TermKind::Variable(name)) = location(atom, spelling) {
            names.insert(name.clone());
        }
    }
    names
}

/// Returns the outline of a program. It is never evaluated, so only its dependencies and locations
/// matter, and that its variables are bound.
fn outline(trees: &[Ast]) -> Vec<Ast> {
    let mut relations = RelationCatalog::collect(trees);
    let spelling = spelling_of(&relations);
    let everywhere = relations.fresh("everywhere");
    let mut trees = trees.to_vec();
    let mut added = Vec::new();
    let mut comprehensions = Vec::new();
    for rule in quantified_rules(&mut trees) {
        let collecting = rule.body.iter().filter(|literal| as_comprehension(literal).is_some());
        comprehensions.extend(collecting.map(|literal| literal.span));
        outline_body(&mut rule.body, spelling);
        if spelling == Spelling::FirstColumn {
            continue;
        }

        // An atom that holds at every node binds the location of the atoms without `#`.
        let span = rule.head.span;
        rule.body.extend(parse_literal(&format!("{everywhere}()"), span));
        added.extend(parse_generated(&format!("{everywhere}();"), span));
    }
    trees[0].items.extend(added);
    trees[0].outlined_comprehensions = comprehensions;
    trees
}

/// Replaces each nested body by `notin p(#N, _)` for each of its atoms `p(#N, X)`. If `N` is not
/// bound, the dummy equation `N == 0` binds it. The value of a comprehension is `{}`.
fn outline_body(body: &mut Vec<Literal>, spelling: Spelling) {
    let bound = bound_variables(body);
    let (quantifiers, rest): (Vec<_>, Vec<_>) = body.drain(..).partition(is_nested);
    *body = rest;

    for (name, _, span) in quantifiers.iter().filter_map(as_comprehension) {
        let value = expr(TermKind::Variable(name.to_string()), span);
        let empty = Expr { kind: ExprKind::Apply(Function::Set, Vec::new()), span };
        body.push(literal(LiteralKind::Comparison(value, Comparator::Eq, empty), span));
    }

    // A `self` must stay, because it is an error if this turns out to be an observer rule.
    let mut keep_self = Visitor(|part: Part<'_>| {
        if let Part::Term(TermKind::OwnNode, span) = part {
            let node = expr(TermKind::OwnNode, span);
            body.push(literal(LiteralKind::Comparison(node.clone(), Comparator::Eq, node), span));
        }
    });
    keep_self.literals(&quantifiers);

    for atom in quantifiers.iter().flat_map(Literal::atoms) {
        let span = atom.span;
        let mut negated = Atom { exact: false, ..atom.clone() };
        for argument in negated.arguments.iter_mut().skip(location_arguments(spelling)) {
            *argument = Argument::Expr(expr(TermKind::Anonymous, span));
        }
        body.push(literal(LiteralKind::Negative(negated), span));

        if let Some(node @ TermKind::Variable(name)) = location(atom, spelling)
            && !bound.contains(name)
        {
            let node = expr(node.clone(), span);
            let zero = expr(0.into(), span);
            body.push(literal(LiteralKind::Comparison(node, Comparator::Eq, zero), span));
        }
    }
}

/// Returns the location that an atom names.
fn location(atom: &Atom, spelling: Spelling) -> Option<&TermKind> {
    match spelling {
        Spelling::FirstColumn => atom.arguments.first().and_then(as_term),
        Spelling::Hash => own_node::named_location(atom).map(|location| &location.kind),
    }
}

/// Returns whether all variables of a literal have values when the negations of its body are
/// evaluated.
fn is_binding(literal: &&Literal) -> bool {
    !matches!(literal.kind, LiteralKind::Negative(_)) && !is_nested(literal)
}

fn bound_variables(body: &[Literal]) -> BTreeSet<String> {
    let mut names = variables(body.iter().filter(is_binding));
    names.extend(body.iter().filter_map(as_comprehension).map(|(name, ..)| name.to_string()));
    names
}

fn variables<'a>(literals: impl IntoIterator<Item = &'a Literal>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for literal in literals {
        Visitor(|part: Part<'_>| names.extend(part.variable().map(str::to_string)))
            .literal(&literal.kind);
    }
    names
}

fn expr_variables(expr: &Expr) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    Visitor(|part: Part<'_>| names.extend(part.variable().map(str::to_string))).expr(expr);
    names
}

fn expr(term: TermKind, span: Span) -> Expr {
    Expr { kind: ExprKind::Term(term), span }
}

fn literal(kind: LiteralKind, span: Span) -> Literal {
    Literal { kind, span, leading: Vec::new() }
}

/// Parses the text of a generated literal.
fn parse_literal(text: &str, span: Span) -> Option<Literal> {
    let ItemKind::Rule(mut rule) = parse_generated(&format!("head() :- {text};"), span).pop()?.kind
    else {
        return None;
    };
    rule.body.pop()
}
