//! Puts a huge integer in the place of each use of a size, and later replaces it by a variable.
//!
//! **Soundness.** Rules keep their constants as written, but a [`Cube`] has the sum of those in
//! `n - 1`, so an integer near a placeholder stands for that use with an offset. No other sum is
//! mistaken for one, because all integers of lemmas and ranks together are less than half the
//! [`SPACING`]. A sum of several placeholders accounts for one use at most, so another is missed.

use super::atom;
use crate::instance::Instance;
use crate::plain::Plain;
use crate::tree::visit::Visit;
use crate::tree::{Item, ItemKind, Literal};
use dedalus::program::cube::{Aspect, Cube, Operand, predicate_of};
use dedalus::program::role_size::{FrozenSize, RoleSize};
use dedalus::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Pattern, RelationId, Rule, Term, Value,
    VariableId,
};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::TermKind;
use syntax::visit::change::Part;
use syntax::visit::read;

/// The placeholder of the first use.
const FIRST: i64 = 1 << 62;

/// The distance between two placeholders.
const SPACING: i64 = 1 << 32;

/// The uses of all sizes. The placeholder of each depends on its index.
pub(super) struct Placeholders {
    uses: Vec<Use>,
}

struct Use {
    span: Span,
    /// An index into [`Premises::sizes`](dedalus::program::Premises::sizes).
    size: usize,
    /// Whether the program now follows this use.
    is_found: bool,
}

impl Placeholders {
    pub(super) fn new(sizes: &[RoleSize]) -> Self {
        let mut uses = Vec::new();
        for (size, RoleSize { uses: spans, .. }) in sizes.iter().enumerate() {
            uses.extend(spans.iter().map(|&span| Use { span, size, is_found: false }));
        }
        uses.sort_by_key(|used| used.span);
        Placeholders { uses }
    }

    /// Returns the placeholder of the use at this position, if there is one.
    pub(super) fn value_at(&self, span: Span) -> Option<Value> {
        self.integer_at(span).map(Value::Int)
    }

    fn integer_at(&self, span: Span) -> Option<i64> {
        let index = self.uses.binary_search_by_key(&span, |used| used.span).ok()?;
        Some(FIRST + index as i64 * SPACING)
    }

    /// Returns the index of the use whose placeholder is near an integer, and their difference.
    fn decode(&self, integer: i64) -> Option<(usize, i64)> {
        let shifted = integer.checked_sub(FIRST - SPACING / 2)?;
        let index = usize::try_from(shifted.div_euclid(SPACING)).ok()?;
        let offset = shifted.rem_euclid(SPACING) - SPACING / 2;
        (index < self.uses.len()).then_some((index, offset))
    }

    /// Iterates over the positions of the uses in a part of the program.
    pub(super) fn uses_within(&self, outer: Span) -> impl Iterator<Item = Span> {
        self.uses.iter().map(|used| used.span).filter(move |span| span.starts_within(outer))
    }

    /// Puts the placeholders into all rules, bodies of facts, assumptions, lemmas and ranks. Other
    /// items keep their values, because lowering evaluates them.
    ///
    /// # Errors
    /// Fails if the program has integers that could be mistaken for a placeholder.
    pub(super) fn insert(&self, plain: &mut Plain, instance: &Instance) -> Result<(), FrozenSize> {
        let mut cubes = Vec::from_iter(plain.items.iter_mut().filter_map(cube_body));
        let summands = Vec::from_iter(cubes.iter().flat_map(|body| integers(&**body)));
        let total: i128 = summands.iter().map(|&summand| i128::from(summand).abs()).sum();
        let written = [integers(&plain.clauses), integers(instance)].concat();
        let has_clash = written.into_iter().any(|integer| self.decode(integer).is_some());
        if has_clash || total >= i128::from(SPACING / 2) {
            return Err(self.blame([]));
        }

        let mut mark = |part: Part<'_>| {
            if let Part::Term(term @ TermKind::Constant(_), span) = part
                && let Some(placeholder) = self.integer_at(span)
            {
                *term = TermKind::from(placeholder);
            }
        };
        plain.clauses.change(&mut mark);
        cubes.iter_mut().for_each(|body| body.change(&mut mark));
        Ok(())
    }

    /// Returns the first use within the places of some errors, or else the first of all.
    pub(super) fn blame(&self, errors: impl IntoIterator<Item = Span>) -> FrozenSize {
        let at_error = errors.into_iter().find_map(|place| self.uses_within(place).next());
        FrozenSize::Use(at_error.unwrap_or(self.uses[0].span))
    }

    /// Records that the program follows the use at this position, if there is one.
    pub(super) fn accept(&mut self, span: Span) {
        for used in self.uses.iter_mut().filter(|used| used.span == span) {
            used.is_found = true;
        }
    }

    /// Fails with the first use that was neither replaced nor accepted.
    pub(super) fn check_all_found(&self) -> Result<(), FrozenSize> {
        match self.uses.iter().find(|used| !used.is_found) {
            Some(used) => Err(FrozenSize::Use(used.span)),
            None => Ok(()),
        }
    }

    /// Replaces the placeholders of a rule by variables, which new atoms of the `views` bind. These
    /// atoms start with `location`.
    pub(super) fn replace_in_rule(
        &mut self,
        rule: &mut Rule,
        views: &[RelationId],
        location: &[Term],
    ) {
        // The size and the first use of each new variable.
        let mut added: Vec<(usize, Span)> = Vec::new();
        let first_variable = rule.variables.len();
        replace_constants(rule, &mut |value| {
            let (index, _) = self.decode(value.integer()?)?;
            let used = &mut self.uses[index];
            used.is_found = true;
            let known = added.iter().position(|&(size, _)| size == used.size);
            let position = known.unwrap_or_else(|| {
                added.push((used.size, used.span));
                added.len() - 1
            });
            Some(VariableId::new(first_variable + position))
        });

        for (size, span) in added {
            let variable = VariableId::new(rule.variables.len());
            rule.variables.push(format!("_Size{size}"));
            let terms = [location, &[Term::Variable(variable)]].concat();
            rule.positive.push(atom(views[size], terms, span));
        }
    }

    /// Like [`Self::replace_in_rule`] for a cube, but returns the positions of the uses that it
    /// found, which the caller may [accept](Self::accept).
    pub(super) fn replace_in_cube(&self, cube: &mut Cube, views: &[RelationId]) -> BTreeSet<Span> {
        let mut next_variable = cube.variables().into_iter().max().map_or(0, |last| last + 1);
        let mut variables: BTreeMap<usize, usize> = BTreeMap::new();
        let mut found = BTreeSet::new();
        cube.visit_scopes(&mut |scope| {
            for operand in scope.operands_mut() {
                let Operand::Constant(Value::Int(integer)) = *operand else { continue };
                let Some((index, offset)) = self.decode(integer) else { continue };
                let used = &self.uses[index];
                found.insert(used.span);

                let variable = *variables.entry(used.size).or_insert_with(|| {
                    // The variable after this one is the location of its atom.
                    next_variable += 2;
                    next_variable - 2
                });
                *operand = match offset {
                    0 => Operand::Variable(variable),
                    _ => Operand::Plus(variable, offset),
                };
            }
        });

        for (size, variable) in variables {
            let row = vec![Operand::Variable(variable + 1), Operand::Variable(variable)];
            cube.present.push(((Aspect::Plain, predicate_of(views[size])), row));
        }
        found
    }
}

/// Returns the integers that a part of a program writes.
fn integers(part: &(impl Visit + ?Sized)) -> Vec<i64> {
    let mut integers = Vec::new();
    part.read(&mut |part| {
        if let read::Part::Term(TermKind::Constant(constant), _) = part {
            integers.extend(constant.integer());
        }
    });
    integers
}

/// Returns the body of an item that may become a cube.
fn cube_body(item: &mut Item) -> Option<&mut Vec<Literal>> {
    match &mut item.kind {
        ItemKind::Lemma(body) | ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body) => Some(body),
        _ => None,
    }
}

/// For the value of a constant, the variable that should take its place, if any.
type Replacement<'r> = dyn FnMut(Value) -> Option<VariableId> + 'r;

fn replace_constants(rule: &mut Rule, replacement: &mut Replacement<'_>) {
    for term in rule.positive.iter_mut().flat_map(|atom| &mut atom.terms) {
        if let Term::Constant(value) = *term
            && let Some(variable) = replacement(value)
        {
            *term = Term::Variable(variable);
        }
    }

    for condition in &mut rule.conditions {
        match condition {
            Condition::Compare { left, right, .. } => {
                replace_in_expr(left, replacement);
                replace_in_expr(right, replacement);
            }
            Condition::Bind { value, .. } => replace_in_expr(value, replacement),
            Condition::Member { pattern, value, .. } => {
                replace_in_pattern(pattern, replacement);
                replace_in_expr(value, replacement);
            }
        }
    }

    for term in rule.negative.iter_mut().flat_map(|atom| &mut atom.terms) {
        match term {
            NegatedTerm::Expr(expr) => replace_in_expr(expr, replacement),
            NegatedTerm::Existential(_) => {}
        }
    }

    for term in &mut rule.head.terms {
        match term {
            HeadTerm::Expr(expr) => replace_in_expr(expr, replacement),
            HeadTerm::Aggregate(_) => {}
        }
    }
    if let Destination::At(expr) = &mut rule.head.destination {
        replace_in_expr(expr, replacement);
    }
}

fn replace_in_pattern(pattern: &mut Pattern, replacement: &mut Replacement<'_>) {
    match pattern {
        Pattern::Any | Pattern::Bind(_) => {}
        Pattern::Equal(expr) => replace_in_expr(expr, replacement),
        Pattern::Tuple(fields) => {
            for field in fields {
                replace_in_pattern(field, replacement);
            }
        }
    }
}

fn replace_in_expr(expr: &mut Expr, replacement: &mut Replacement<'_>) {
    match expr {
        Expr::Constant(value) => {
            if let Some(variable) = replacement(*value) {
                *expr = Expr::Variable(variable);
            }
        }
        Expr::Variable(_) => {}
        Expr::Negate(operand) => replace_in_expr(operand, replacement),
        Expr::Binary(_, left, right) => {
            replace_in_expr(left, replacement);
            replace_in_expr(right, replacement);
        }
        Expr::Apply(_, operands) => {
            for operand in operands {
                replace_in_expr(operand, replacement);
            }
        }
    }
}
