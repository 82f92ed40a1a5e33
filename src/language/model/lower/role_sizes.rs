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
//! We lower the program again, and resolve each use of the constant to a variable
//! ([`Rule::sizes`]). At the end, an atom of the view binds it. A computed constant has a
//! [view](views) of its own.
//!
//! **Soundness.** In every step, the view has exactly one fact, with the number of members. So in
//! an instance with k members, each rule derives what it does with the constant k, provided that
//! the size is mere data. There is no program for other sizes unless all of the following holds:
//!
//! 1. The roles are [plain](Program::is_plain_role), and have the size that the constant says. That
//!    is a linear function of it, so each size has at most one value of the constant.
//! 2. No use is a location or a step, or in a fact that is dropped if its value is ⊥. These are the
//!    only ways in which a value decides how a rule or a relation is classified.
//! 3. With the variables, the program has the same relations, of the same kinds.
//! 4. Each use has become a variable, so none was left in an item that cannot read a view.
//!
//! The stages in between must not conclude anything from the variable that they would not from the
//! constant. For example, `got(n), K > n` must not give `K > n` the type of the column of `got`.
//! So integer columns, lattice types, exact persistence and [`super::moments`] ask
//! [`Rule::is_size`]. For the same reason, the atom of the view comes only after them.

mod facts;
mod views;

use super::Context;
use crate::instance::Instance;
use crate::plain::Plain;
use crate::resolve::{SizePosition, SizeUse};
use crate::tree::visit::Visit;
use crate::tree::{Action, ItemKind};
use dedalus::diagnostic::any_fatal;
use dedalus::program::role_size::{FrozenSize, RoleSize, Scale, SizeRead};
use dedalus::program::{Atom, Expr, Premise, Program, RelationId, Rule, Term, VariableId};
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeMap;
use syntax::ast::{self, ExprKind, TermKind};
use syntax::visit::read::Part;

/// The uses of sizes that become variables, sorted by position. The program of one instance has
/// none.
#[derive(Clone, Copy, Default)]
pub(crate) struct VariedSizes<'a>(&'a [VariedUse]);

struct VariedUse {
    span: Span,
    /// Tells the variable of its constant from those of others.
    number: usize,
    /// The relation that [`views::add`] will add for it.
    view: RelationId,
}

impl<'a> VariedSizes<'a> {
    fn find(self, term: &TermKind, span: Span) -> Option<&'a VariedUse> {
        self.0.iter().find(|used| used.span == span && term.constant().is_some())
    }

    /// Returns the view that has the value of a term, if that is a size.
    pub(super) fn view(self, term: &TermKind, span: Span) -> Option<RelationId> {
        Some(self.find(term, span)?.view)
    }

    /// Iterates over the positions of the uses in a part of the program.
    pub(super) fn within(self, outer: Span) -> impl Iterator<Item = Span> {
        self.0.iter().map(|used| used.span).filter(move |span| span.starts_within(outer))
    }

    /// If an expression is a size, returns its variable in the rule that has these
    /// [`Rule::variables`] and [`Rule::sizes`], and records the use.
    pub(super) fn variable(
        self,
        expr: &ast::Expr,
        names: &mut Vec<String>,
        reads: &mut Vec<SizeRead>,
    ) -> Option<VariableId> {
        let ExprKind::Term(term) = &expr.kind else { return None };
        let &VariedUse { span, number, view } = self.find(term, expr.span)?;
        let variable = match reads.iter().find(|read| read.view == view) {
            Some(earlier) => earlier.variable,
            None => {
                names.push(format!("_Size{number}"));
                VariableId::new(names.len() - 1)
            }
        };
        reads.push(SizeRead { variable, view, span });
        Some(variable)
    }
}

/// Fills in [`Premises::sizes`](dedalus::program::Premises::sizes). The free inputs must be known.
pub(super) fn read(
    program: &mut Program,
    plain: &Plain,
    instance: &Instance,
    context: Context<'_>,
) {
    for constant in &instance.sizes {
        let uses = constant.uses.iter().filter(|used| !is_in_free_input(used, program));
        let mut uses: Vec<Span> = uses.map(|used| used.span).collect();
        let named = |(name, scale): &(String, Scale)| Some((role_named(program, name)?, *scale));
        let (roles, scales): (Vec<_>, Vec<_>) = constant.roles.iter().filter_map(named).unzip();
        if uses.is_empty() {
            let is_linear = scales.iter().all(|scale| matches!(scale, Scale::Linear { .. }));
            if !is_linear || scales.iter().all(|&scale| scale == Scale::EQUAL) {
                continue;
            }
            uses.push(program.relation(roles[0]).span);
        }

        let mut computed = context.definitions.computed_sizes.iter();
        let can_err = computed.any(|it| constant.dependents.contains(&it.name) && it.can_err());
        let limited = may_limits(plain).filter(|(_, limit)| uses.contains(limit));
        let limits = limited.map(|(index, _)| index).collect();
        program.premises.sizes.push(RoleSize {
            constant: constant.name.clone(),
            roles,
            scales,
            uses,
            can_err,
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

    let is_linear = |size: &&RoleSize| !size.scales.iter().any(|it| matches!(it, Scale::Other(_)));
    if let Some(size) = sizes.iter().find(|size| !is_linear(size)) {
        return Err(FrozenSize::Use(size.uses[0]));
    }

    // The other lowering has the same relations, so its views will have the same numbers.
    let views = views::add(&mut program.clone(), &instance.sizes, context.definitions);
    let uses = varied_uses(program, instance, &views);
    let sizes = VariedSizes(&uses);
    let mut diagnostics = Vec::new();
    let mut general = super::lower(plain, instance, Context { sizes, ..context }, &mut diagnostics);
    if any_fatal(&diagnostics) || !have_same_relations(program, &general) {
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic.is_fatal());
        let places = errors.filter_map(|error| Some(error.primary.as_ref()?.span));
        let at_error = places.sorted().find_map(|place| sizes.within(place).next());
        return Err(FrozenSize::Use(at_error.unwrap_or(program.premises.sizes[0].uses[0])));
    }

    let added = views::add(&mut general, &instance.sizes, context.definitions);
    assert_eq!(added, views, "internal error: a view has an unexpected index");
    facts::give_rules(&mut general, instance, sizes);

    let mut followed = read_views(&mut general);
    followed.extend(terms_of_hints(plain));
    // A proof knows of such a limit only that it is finite.
    followed.extend(may_limits(plain).map(|(_, limit)| limit));
    match uses.iter().find(|used| !followed.contains(&used.span)) {
        Some(used) => Err(FrozenSize::Use(used.span)),
        None => Ok(general),
    }
}

/// Returns the uses of all sizes, given the view of each name.
fn varied_uses(
    program: &Program,
    instance: &Instance,
    views: &BTreeMap<String, RelationId>,
) -> Vec<VariedUse> {
    let is_read = |span| program.premises.sizes.iter().any(|size| size.uses.contains(&span));
    let uses = instance.sizes.iter().flat_map(|size| &size.uses).filter(|used| is_read(used.span));
    let in_order = Vec::from_iter(views.values().sorted().dedup());
    let varied = uses.map(|used| {
        let view = views[&used.name];
        VariedUse { span: used.span, number: in_order.partition_point(|&&it| it < view), view }
    });
    varied.sorted_by_key(|used| used.span).collect()
}

/// Returns whether each relation has the same index, name and kind in two programs.
fn have_same_relations(first: &Program, second: &Program) -> bool {
    let [first, second] = [first, second].map(|program| {
        program.relations.iter().map(|it| (&it.name, it.arity, it.kind, it.observer, it.normalised))
    });
    first.eq(second)
}

/// Binds the sizes in all rules, facts and assumptions, and returns the positions of their uses.
fn read_views(program: &mut Program) -> Vec<Span> {
    let premises = &mut program.premises;
    let mut uses = Vec::new();
    let fact_rules = premises.facts.iter_mut().filter_map(|given| given.rule.as_deref_mut());
    for rule in program.rules.iter_mut().chain(fact_rules) {
        uses.extend(bind_sizes(rule, &[]));
    }

    // An observer reads the view at any node, since all have the same.
    let assumptions = premises.assumptions.iter_mut().filter_map(|(premise, _)| match premise {
        Premise::Never(rule) => Some(&mut **rule),
        _ => None,
    });
    for rule in program.observers.iter_mut().chain(&mut premises.initial).chain(assumptions) {
        uses.extend(bind_sizes(rule, &[Term::Anonymous]));
    }
    uses
}

/// Binds each size of a rule by an atom that starts with `location`, and returns the positions of
/// their uses.
fn bind_sizes(rule: &mut Rule, location: &[Term]) -> Vec<Span> {
    let reads = std::mem::take(&mut rule.sizes);
    for &SizeRead { variable, view, span } in reads.iter().unique_by(|read| read.view) {
        // If `moments` has split a rule, both parts list all sizes.
        let term = Term::Variable(variable);
        let is_read = rule.exprs().flat_map(Expr::variables).contains(&variable)
            || rule.positive.iter().any(|atom| atom.terms.contains(&term));
        if is_read {
            rule.positive.push(Atom::new(view, [location, &[term]].concat(), span));
        }
    }
    reads.iter().map(|read| read.span).collect()
}

/// Returns the positions of the terms of hints and ranks. [`super::hints`] reads each of them, and
/// reports an error for a size that it cannot bind.
fn terms_of_hints(plain: &Plain) -> Vec<Span> {
    let mut spans = Vec::new();
    for item in &plain.items {
        if let ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body) = &item.kind {
            body.read(&mut |part| {
                if let Part::Term(_, span) = part {
                    spans.push(span);
                }
            });
        }
    }
    spans
}
