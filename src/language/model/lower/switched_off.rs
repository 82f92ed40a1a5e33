//! Removes the rules that a constant switches off, if only they keep a relation from being an input
//! (semantics §1, *Facts*).
//!
//! ```text
//! const bug = none;   skew(#a, 1);   skew(0) :- bug == reset;
//! ```
//!
//! Without its rule, `skew` is an input, and a proof covers any facts of it. A rule that derives
//! nothing must not narrow that proof to `skew(1)`.

use super::Context;
use super::rules::RulesByRole;
use crate::plain::Plain;
use dedalus::program::{Condition, Expr, RelationId, RelationOrigin, Rule, RuleKind, scalar};
use std::collections::BTreeMap;

/// Removes such rules, and returns them.
pub(super) fn remove_writers(
    plain: &Plain,
    rules: &mut RulesByRole,
    context: Context<'_>,
) -> Vec<Rule> {
    let Context { options, definitions, .. } = context;
    // Real code can change any of its state, and rounds have no proofs.
    if options.is_driven || options.synchronous {
        return Vec::new();
    }
    let is_off = |condition: &Condition| {
        let mut uses = definitions.sizes.iter().flat_map(|size| &size.uses);
        (definitions.switched_off.contains(&condition.span()) || is_false_threshold(condition))
            && !uses.any(|used| used.span.starts_within(condition.span()))
    };
    let is_removable =
        |rule: &Rule| rule.kind != RuleKind::Async && rule.conditions.iter().any(is_off);

    let mut others: BTreeMap<RelationId, Vec<&Rule>> = BTreeMap::new();
    for rule in rules.all().filter(|rule| !is_removable(rule)) {
        others.entry(rule.head.relation).or_default().push(rule);
    }
    let is_input_otherwise = |id: RelationId| {
        let entry = &plain.relations[id];
        let given = &entry.given;
        let has_same_runs = match others.get(&id).map(Vec::as_slice) {
            // A restart repeats the `@1` facts of derived relations only.
            None => !given.has_first_step || options.faults.restarts == 0,
            // Normalization makes this relation static.
            Some([rule]) => rule.is_exact_persistence() && !given.has_static && !given.has_later,
            Some(_) => false,
        };
        // A relation without facts is meant to be empty, and a fixed one is meant not to vary.
        has_same_runs
            && given.first.is_some()
            && !given.are_fixed()
            && entry.origin == RelationOrigin::Written
            && !plain.environment.timers.contains(&id)
            && !rules.invalid_heads.contains(&id)
    };

    let (removed, kept) = rules
        .operational
        .iter()
        .cloned()
        .partition(|rule| is_removable(rule) && is_input_otherwise(rule.head.relation));
    rules.operational = kept;
    removed
}

/// Returns whether a condition is like `retries > 0` with `const retries = 0`.
fn is_false_threshold(condition: &Condition) -> bool {
    let Condition::Compare { comparator, left, right, checked, .. } = condition else {
        return false;
    };
    let (&Expr::Constant(left), &Expr::Constant(right)) = (left, right) else { return false };
    comparator.is_ordering() && scalar::compare(*comparator, left, right, *checked) == Ok(false)
}
