//! Early facts: delivers a stored message as soon as it is sent, if a delay cannot matter.
//!
//! The reduction is our own. It applies the idea of the CALM theorem, that monotonic programs do
//! not depend on the timing of messages, to single relations of any program (Hellerstein and
//! Alvaro, *Keeping CALM*, 2019, <https://arxiv.org/abs/1901.01930>).
//!
//! A body *grows* if its positive atoms stay true once they are true, and its negated ones stay
//! false. A rule has an *effect* if it sends, derives something that is carried or that `never`
//! forbids, or may fail. A kept relation (one with `keep`) is *early* if every rule with an effect
//! that depends on it at the same node has a growing body.
//!
//! # Example
//!
//! ```text
//! keep item;
//! item(#N, X)@async :- item(X), node(N);
//! ```
//!
//! Node `a` starts with `item(1)`, and `b` with `item(2)`. Getting `item(1)` sooner only makes `b`
//! forward it sooner, so `item` is early. The move in which `a` sends it also puts it into the
//! local state of `b`, and no state has it in flight.
//!
//! With the further rule `alone()@next :- item(2), notin item(1);`, node `b` would notice the
//! delay. That rule has an effect and its body does not grow, so `item` would not be early.
//!
//! # Why it is sound
//!
//! Take a fair run in which a node gets an early fact at some time, and let it have the fact
//! sooner.
//!
//! 1. By induction over the steps, each growing body is true no later than before, and for the same
//!    values in the end. All other rules with an effect derive what they did.
//! 2. The node may send additional copies, but only of messages that both runs send forever. So the
//!    old deliveries are still possible and fair.
//! 3. From some step on, both runs have the same facts.
//!
//! They therefore have the same outcome, violations and errors, and the search may stage an early
//! message as soon as it is certain to be sent.

use super::polarity::StepPolarities;
use crate::liveness::ids::RelationSubset;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::{Feature, Program, Rule, RuleKind};

/// Returns whether the argument for early facts covers programs with a feature.
pub fn early_facts_support(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Outcome | Choice | LocalNever | Reachable | Finally | Lattices | Omissions
        | Duplications => true,
        // Rules that set or cancel a timer never count as growing, and `needs_every_snapshot` is
        // tested separately.
        Timers | Inputs | Must | GlobalNever => true,
        // An additional copy takes a step of its own, holds up others, or keeps the system busy.
        Serial | Fifo | SortedSends | Causal | Durations | Drift | Timely => false,
        // A node may stop sending, or the time of a step is recorded.
        Crashes | SeenCrashes | Restarts | History => false,
        Connections | Disconnects | CrashNotices => false,
    }
}

/// Returns the relations that cannot be early, because it can matter when their facts appear.
pub(crate) fn timing_sensitive_relations(
    program: &Program,
    polarities: &StepPolarities,
    program_can_fail: bool,
    mutation: Option<ReductionBug>,
) -> RelationSubset {
    let sensitive = RelationSubset::empty(program);
    let mut analysis = Sensitivity { program, polarities, program_can_fail, mutation, sensitive };
    loop {
        let size_before = analysis.sensitive.len();
        for rule in &program.rules {
            if analysis.notices_timing(rule) || analysis.may_hide_error(rule) {
                for relation in rule.reads() {
                    analysis.sensitive.insert(relation);
                }
            }
        }
        if analysis.sensitive.len() == size_before {
            return analysis.sensitive;
        }
    }
}

/// A least fixed point in progress, which spreads backward from rules to what they read.
struct Sensitivity<'a> {
    program: &'a Program,
    polarities: &'a StepPolarities,
    /// See [`crate::liveness::FairSearchOptions::can_fail`].
    program_can_fail: bool,
    mutation: Option<ReductionBug>,
    sensitive: RelationSubset,
}

impl Sensitivity<'_> {
    /// Returns whether it can matter to a rule when the facts that it reads appear.
    fn notices_timing(&self, rule: &Rule) -> bool {
        match rule.kind {
            RuleKind::Async => self.async_rule_notices_timing(rule),
            RuleKind::Deductive | RuleKind::Inductive => self.local_rule_notices_timing(rule),
        }
    }

    fn async_rule_notices_timing(&self, rule: &Rule) -> bool {
        let program = self.program;
        let head = rule.head.relation;
        if program.is_timer(head) || program.cancellation(head).is_some() {
            return true;
        }

        // A greater value of a lattice is sent instead of a smaller one, and not in addition to it.
        // That is harmless only if the addressee may get the greater value early too.
        let may_be_early = self.polarities.kept.contains(head) && !self.sensitive.contains(head);
        if program.merges(head) && !may_be_early {
            return true;
        }

        plant_bug!(self.mutation, ReductionBug::EarlySends, return false);
        !self.polarities.body_grows(rule)
    }

    fn local_rule_notices_timing(&self, rule: &Rule) -> bool {
        let head = rule.head.relation;
        if self.sensitive.contains(head) {
            return true;
        }
        if self.polarities.body_grows(rule) {
            return false;
        }
        plant_bug!(self.mutation, ReductionBug::EarlyLatches, return false);

        // The body may hold only while a fact is delayed, which matters if that leaves a trace.
        let is_carried = rule.kind == RuleKind::Inductive || self.polarities.kept.contains(head);
        is_carried || self.program.never_relations().any(|forbidden| forbidden == head)
    }

    /// Returns whether an early fact could prevent a runtime error of a rule, by keeping its body
    /// from matching, or by replacing the value of a lattice for which it fails.
    fn may_hide_error(&self, rule: &Rule) -> bool {
        if !rule.can_err || rule.is_exact_persistence() {
            return false;
        }
        let reads_lattice = rule.reads().any(|relation| self.program.merges(relation));
        let may_prevent_match = !self.polarities.body_grows(rule);
        let may_replace_value = self.program_can_fail && reads_lattice;
        may_prevent_match || may_replace_value
    }
}
