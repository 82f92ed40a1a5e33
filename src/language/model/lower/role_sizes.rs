//! Lets the constants that size roles vary with them (semantics §1, *Sizes*).
//!
//! With `const n = 3; nodes replica[n];`, a search evaluates the first of these rules, whereas
//! theorems and proofs read the other two:
//!
//! ```text
//! won() :- votes(K), 2 * K > 3;
//!
//! n(count<M>) :- replica(M);
//! won() :- votes(K), n(N), 2 * K > N;
//! ```
//!
//! To find the constant in resolved rules, we lower the program again with a *placeholder* for
//! each use: a huge integer that occurs nowhere else. Then each placeholder becomes a variable.
//!
//! **Soundness.** In every step, the view has exactly one fact, with the number of members. So in
//! an instance with k members, each rule derives what it does with the constant k, provided that
//! the size is mere data. We do not rely on lowering for that. There is no program for other
//! sizes unless all of the following holds:
//!
//! 1. The roles are [plain](Program::is_plain_role), and have the size that the constant says.
//! 2. No use is a location or a step, or in a fact that is dropped if its value is ⊥. These are the
//!    only ways in which a value decides how a rule or a relation is classified.
//! 3. With the placeholders, the program has the same relations, of the same kinds.
//! 4. Each placeholder is found again, so none was folded into another value or left in an item
//!    that cannot read a view.

mod facts;
mod placeholders;

use super::Context;
use crate::instance::Instance;
use crate::plain::Plain;
use crate::resolve::{SizePosition, SizeUse};
use crate::tree::Action;
use dedalus::diagnostic::any_fatal;
use dedalus::program::role_size::{FrozenSize, RoleSize};
use dedalus::program::rule::AggregateFunction;
use dedalus::program::{
    Aggregate, Atom, Comparator, Condition, Expr, HeadTerm, HintKind, Premise, Program, Relation,
    RelationId, RelationOrigin, Rule, Term, VariableId,
};
use dedalus::source::Span;
use itertools::Itertools;
use placeholders::Placeholders;

/// The stratum of the views. Only inputs are below it, and all other derived relations above.
const VIEW_STRATUM: usize = 1;

/// Fills in [`Premises::sizes`](dedalus::program::Premises::sizes). The free inputs must be known.
pub(super) fn read(program: &mut Program, plain: &Plain, instance: &Instance) {
    for constant in &instance.sizes {
        let uses = constant.uses.iter().filter(|used| !is_in_free_input(used, program));
        let uses: Vec<Span> = uses.map(|used| used.span).collect();
        if uses.is_empty() {
            continue;
        }

        let limited = may_limits(plain).filter(|(_, limit)| uses.contains(limit));
        let limits = limited.map(|(index, _)| index).collect();
        program.premises.sizes.push(RoleSize {
            constant: constant.name.clone(),
            roles: constant.roles.iter().filter_map(|name| role_named(program, name)).collect(),
            uses,
            limits,
            view: None,
            inequalities: Vec::new(),
        });
    }
}

/// Returns whether a use is in a fact that a proof varies anyway.
fn is_in_free_input(used: &SizeUse, program: &Program) -> bool {
    let SizePosition::Fact(name) = &used.position else { return false };
    program.relation_named(name).is_some_and(|id| program.is_free_input(id))
}

/// Returns the relation of a role. That of `nodes node[3]` is the built-in one.
fn role_named(program: &Program, name: &str) -> Option<RelationId> {
    program.relations.iter().position(|relation| relation.name == name).map(RelationId::new)
}

/// Iterates over the `may` rules with a limit, each as its index among the rules for inputs, and
/// the position of the limit.
fn may_limits(plain: &Plain) -> impl Iterator<Item = (usize, Span)> {
    let limits = plain.clauses.iter().filter_map(|clause| match &clause.action {
        Action::Offer { limit, .. } => Some(limit),
        _ => None,
    });
    limits.enumerate().filter_map(|(index, limit)| Some((index, limit.as_ref()?.span)))
}

/// Implements [`Model::lower_for_any_size`](crate::Model::lower_for_any_size).
pub(crate) fn for_any_size(
    program: &Program,
    plain: &Plain,
    instance: &Instance,
    context: Context<'_>,
) -> Result<Program, FrozenSize> {
    let sizes = &program.premises.sizes;
    if let Some(size) = sizes.iter().find(|size| !size.matches_instance(program)) {
        return Err(FrozenSize::OtherSize(size.uses[0]));
    }

    let mut uses = instance.sizes.iter().flat_map(|size| &size.uses);
    if let Some(used) = uses.find(|used| used.position == SizePosition::Structure) {
        return Err(FrozenSize::Use(used.span));
    }

    let mut placeholders = Placeholders::new(sizes);
    let mut marked = plain.clone();
    placeholders.insert(&mut marked, instance)?;
    let mut diagnostics = Vec::new();
    let mut general = super::lower(&marked, instance, context, &mut diagnostics);
    if any_fatal(&diagnostics) {
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic.is_fatal());
        let places = errors.filter_map(|error| Some(error.primary.as_ref()?.span));
        return Err(placeholders.blame(places.sorted()));
    }
    if !have_same_relations(program, &general) {
        return Err(placeholders.blame([]));
    }

    add_views(&mut general);
    facts::give_rules(&mut general, instance, &placeholders);
    read_views(&mut general, &mut placeholders);
    for (_, limit) in may_limits(plain) {
        // A proof knows of such a limit only that it is finite.
        placeholders.accept(limit);
    }
    placeholders.check_all_found()?;
    Ok(general)
}

/// Returns whether each relation has the same index, name and kind in two programs.
fn have_same_relations(first: &Program, second: &Program) -> bool {
    let [first, second] = [first, second].map(|program| {
        program.relations.iter().map(|it| (&it.name, it.arity, it.kind, it.observer, it.normalised))
    });
    first.eq(second)
}

/// Adds a view that counts each role whose size the program reads.
fn add_views(program: &mut Program) {
    for (relation, stratum) in program.relations.iter().zip(&mut program.strata) {
        if !relation.is_edb() {
            *stratum += VIEW_STRATUM + 1;
        }
    }

    let mut sizes = std::mem::take(&mut program.premises.sizes);
    for size in &mut sizes {
        let span = size.uses[0];
        let view = add_view(program, size.constant.clone(), size.roles[0], span);
        // Answers show it under the name that the author has given to the constant.
        program.relations[view].origin = RelationOrigin::Written;
        size.view = Some(view);

        for &role in &size.roles[1..] {
            let name = format!("size of {}", program.relation(role).name);
            let other = add_view(program, name, role, span);

            size.inequalities.push(inequality(view, other, span));
        }
    }
    program.premises.sizes = sizes;
}

/// Adds `name(count<M>) :- role(M);`.
fn add_view(program: &mut Program, name: String, role: RelationId, span: Span) -> RelationId {
    let view = program.add_relation(Relation::derived(name, 1, span));
    program.strata[view] = VIEW_STRATUM;

    let member = VariableId(0);
    let function = AggregateFunction::Count;
    let count = Aggregate { function, variable: member, keys: Vec::new(), log: None };
    let mut rule = Rule::without_body(view, vec![HeadTerm::Aggregate(count)], span);
    rule.variables.push("M".to_string());
    rule.positive.push(atom(role, vec![Term::Variable(member)], span));
    program.rules.push(rule);
    view
}

/// Returns an observer rule with the body `view(#_, N), other(#_, M), N != M`. Nothing reads its
/// head.
fn inequality(view: RelationId, other: RelationId, span: Span) -> Rule {
    let mut rule = Rule::without_body(other, Vec::new(), span);
    let [left, right] = [VariableId(0), VariableId(1)];
    rule.variables = vec!["N".to_string(), "M".to_string()];
    for (relation, size) in [(view, left), (other, right)] {
        rule.positive.push(atom(relation, vec![Term::Anonymous, Term::Variable(size)], span));
    }
    rule.conditions.push(Condition::Compare {
        comparator: Comparator::Ne,
        left: Expr::Variable(left),
        right: Expr::Variable(right),
        checked: false,
        span,
    });
    rule
}

/// Replaces the placeholders in all rules, facts, assumptions, lemmas and ranks.
fn read_views(program: &mut Program, placeholders: &mut Placeholders) {
    let premises = &mut program.premises;
    let views: Vec<RelationId> = premises.sizes.iter().filter_map(|size| size.view).collect();

    let fact_rules = premises.facts.iter_mut().filter_map(|given| given.rule.as_deref_mut());
    for rule in program.rules.iter_mut().chain(fact_rules) {
        placeholders.replace_in_rule(rule, &views, &[]);
    }

    // An observer reads the view at any node, since all have the same.
    let assumptions = premises.assumptions.iter_mut().filter_map(|(premise, _)| match premise {
        Premise::Never(rule) => Some(&mut **rule),
        _ => None,
    });
    for rule in program.observers.iter_mut().chain(&mut premises.initial).chain(assumptions) {
        placeholders.replace_in_rule(rule, &views, &[Term::Anonymous]);
    }

    // A lemma with `earlier` cannot read a static relation.
    let hints = premises.hints.iter_mut().filter(|hint| hint.kind != HintKind::Runs);
    let hints = hints.map(|hint| &mut hint.cube);
    for cube in hints.chain(premises.ranks.iter_mut().map(|rank| &mut rank.body)) {
        for used in placeholders.replace_in_cube(cube, &views) {
            placeholders.accept(used);
        }
    }

    // The rule of such a lemma has all its uses, so the second form can simply go.
    premises.restated_lemmas.retain_mut(|(relation, cube)| {
        let found = placeholders.replace_in_cube(cube, &views);
        let mut lemmas = program.properties.iter().filter(|lemma| lemma.relation == *relation);
        lemmas.all(|lemma| placeholders.uses_within(lemma.span).all(|used| found.contains(&used)))
    });
}

fn atom(relation: RelationId, terms: Vec<Term>, span: Span) -> Atom {
    Atom { relation, terms, time: None, exact: false, span }
}
