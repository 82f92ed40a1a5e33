//! The reductions that follow from the rules of a program, and not from the table of steps.
//!
//! A node without `serial` has 2ᵏ steps for k messages in flight. The table cannot tell that a
//! batch is redundant without evaluating it, so here we read the rules instead:
//!
//! - [`staging`] adds the messages that a node stores to its local state one by one, instead of
//!   trying all batches. [`views`] makes sure that no snapshot shows a difference.
//! - [`early`] facts are stored messages whose effects are monotonic. They arrive as soon as they
//!   are sent.
//! - [`additivity`] lets a node drop dead messages, which it will always ignore, although it
//!   receives batches.
//!
//! They build on [`polarity`], which finds the relations that only grow. A relation is *kept* if it
//! has the rule `r(X)@next :- r(X);`, for which `keep r;` is short.

mod additivity;
mod early;
mod polarity;
mod staging;
mod views;

pub use additivity::{additivity_supports, is_additive};
pub use early::early_facts_support;
pub use staging::staging_supports;
pub use views::retractable_relations;

use crate::reduction::{ReductionBug, Reductions};
use dedalus::plant_bug;
use dedalus::program::{Feature, Program, RelationId, RuleKind};
use early::timing_sensitive_relations;
use polarity::StepPolarities;
use semantics::mechanism::Mechanism;
use staging::staging_targets;
use views::is_staging_invisible;

/// What the search may do with the facts of one relation.
#[derive(Debug, Clone, Copy, Default)]
pub struct RelationTreatment {
    /// If its messages are staged, the relation of the facts that staging adds.
    pub staged_as: Option<RelationId>,
    /// Whether it is staged as a kept relation, so that further copies make no difference.
    pub is_absorbed: bool,
    /// Whether its messages may be staged as soon as they are sent.
    pub is_early: bool,
    /// Whether a node that sends one of its facts goes on sending it forever.
    pub is_resent: bool,
    /// Whether it is early, and whatever an idle step adds to it is also added by any other step.
    pub is_inevitable: bool,
}

/// Returns the treatment of each relation, in the order of [`Program::relations`]. `can_fail` is
/// `false` if it is known that no rule has a runtime error in any run.
pub fn treatments(
    program: &Program,
    reductions: Reductions,
    can_fail: bool,
) -> Vec<RelationTreatment> {
    let polarities = StepPolarities::new(program);
    let kept = &polarities.kept;
    let tests_every_snapshot = needs_every_snapshot(program);
    let may_change_snapshots = tests_every_snapshot && !is_staging_invisible(program, &polarities);
    plant_bug!(reductions.mutation, ReductionBug::StagedViews, may_change_snapshots = false);
    let may_stage = reductions.uses(Mechanism::Staging)
        && program.is_supported_by(staging_supports)
        && !may_change_snapshots;
    if !may_stage {
        return vec![RelationTreatment::default(); program.relations.len()];
    }

    let allows_early_facts = reductions.uses(Mechanism::EarlyFacts)
        && !tests_every_snapshot
        && program.is_supported_by(early_facts_support);
    let sensitive = timing_sensitive_relations(program, &polarities, can_fail, reductions.mutation);
    let targets = staging_targets(program, kept, reductions.mutation);
    let mut treatments = Vec::new();
    for (relation, staged_as) in program.relation_ids().zip(targets) {
        let is_absorbed = staged_as.is_some_and(|target| kept.contains(target));
        let is_sensitive = staged_as.is_some_and(|target| sensitive.contains(target));
        let is_early = allows_early_facts && is_absorbed && !is_sensitive;
        treatments.push(RelationTreatment {
            staged_as,
            is_absorbed,
            is_early,
            is_resent: true,
            is_inevitable: is_early && kept.contains(relation),
        });
    }

    // `is_resent` and `is_inevitable` were optimistic: they do not hold if a body can become false
    // again.
    for rule in program.rules.iter().filter(|rule| !polarities.body_grows(rule)) {
        let head = &mut treatments[rule.head.relation];
        match rule.kind {
            RuleKind::Async => {
                plant_bug!(reductions.mutation, ReductionBug::EarlyUnsent, continue);
                head.is_resent = false;
            }
            RuleKind::Deductive | RuleKind::Inductive => head.is_inevitable = false,
        }
    }
    treatments
}

/// Returns whether a search must test the global snapshots of stems, and not only those of loops.
/// That rules out any reordering of steps.
///
/// Loops are enough if the relations of all `never` properties across nodes can only grow, like
/// "two nodes have decided differently". Continue a violating run with an idle step of each node
/// and then fairly, and every snapshot of its loop violates the property too.
pub fn needs_every_snapshot(program: &Program) -> bool {
    if program.has_global_properties() && program.can_observers_err() {
        return true;
    }
    if !program.has(Feature::GlobalNever) {
        return false;
    }

    // The argument above does not cover these features.
    let unsupported = [Feature::Crashes, Feature::Restarts, Feature::History, Feature::Timely];
    if unsupported.into_iter().any(|feature| program.has(feature)) {
        return true;
    }
    let growing = StepPolarities::new(program).growing;
    program.never_relations().any(|never| program.is_observer(never) && !growing.contains(never))
}
