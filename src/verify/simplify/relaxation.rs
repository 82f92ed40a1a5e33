//! A second way to an answer: without the restrictions of the network, and without rules that no
//! goal depends on.
//!
//! Ordered channels, `serial` and `drift` only remove runs, and some fair run always remains: in
//! rounds, each node in turn receives what is in flight to it. So what is certain without the
//! restrictions is certain with them, and a property that holds without them holds with them. If
//! the program has a single ultimate model without them, this is the model of all runs. The reverse
//! is not true: runs that differ without the restrictions may be impossible with them. All this is
//! also true if only the order of channels is removed.
//!
//! Restrictions switch reductions off, and the order of a channel multiplies the states. So the
//! search without them can be far smaller. It is attempted beside the search with them, and made in
//! full if that search leaves something open.
//!
//! The same goes for the part of a program that its outputs and properties depend on
//! ([`super::relevant`]). A fair run of the program, without the other messages, is a fair run of
//! the part with no more faults, the same outcome and the same snapshots. So what holds in the part
//! holds in the program. A run of the part is no witness, because it does not deliver the other
//! messages.

use super::relevant::needed_for;
use dedalus::program::{Delivery, Feature, Order, Program, Rule, RuleKind};
use explorer::liveness::monotonicity::treatments;
use explorer::reduction::Reductions;

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | LocalNever | GlobalNever | Finally | Lattices => true,
        // The argument is about a single model. [`super::choice`] removes the declaration first.
        Choice => false,
        Timers | History | SeenCrashes | Reachable => true,
        // A rule that no goal depends on can keep the system busy, and so decide when timers fire.
        Timely => false,
        // Runs with different inputs have different models.
        Inputs => false,
        // Rounds can also take the steps that `must` rules ask for. If such a rule is left out, its
        // steps become idle.
        Must => true,
    }
}

/// Returns the program without the order of its channels, and without `drift`.
pub fn unordered(program: &Program) -> Program {
    let delivery = Delivery { serial: program.delivery.serial.clone(), ..Delivery::default() };
    Program { order: Order::Any, delivery, ..program.clone() }
}

/// Returns the part of the program that its goals depend on, if that leaves out a rule that keeps
/// or sends something.
fn pruned(program: &Program) -> Option<Program> {
    let properties = program.properties.iter().map(|property| property.relation);
    let part = needed_for(program, program.outputs.iter().copied().chain(properties));
    let stateful =
        |rules: &[Rule]| rules.iter().filter(|rule| rule.kind != RuleKind::Deductive).count();
    (stateful(&part.rules) < stateful(&program.rules)).then_some(part)
}

/// Returns the programs to attempt: with fewer and fewer restrictions, and then with all
/// restrictions but fewer rules.
pub fn relaxed(program: &Program) -> Vec<Program> {
    if !program.is_within(supports) {
        return Vec::new();
    }
    let pruned = pruned(program);
    let part = pruned.as_ref().unwrap_or(program);
    let unordered = (part.has(Feature::Fifo) && part.has(Feature::Serial)).then(|| unordered(part));
    let unrestricted = part.is_restricted().then(|| part.unrestricted());
    [unordered, unrestricted, pruned].into_iter().flatten().collect()
}

/// Returns those relaxed programs that are worth attempting beside a search for fair runs.
pub fn promising(program: &Program, reductions: Reductions) -> Vec<Program> {
    let is_about_fair_runs = program.has(Feature::Outcome) || program.has(Feature::Finally);
    if !is_about_fair_runs || reductions == Reductions::NONE {
        return Vec::new();
    }
    let mut relaxed = relaxed(program);
    // Giving up `serial` adds batches and revives dead messages, which only early facts can make up
    // for.
    let has_early =
        |other: &Program| treatments(other, reductions, false).iter().any(|one| one.is_early);
    relaxed.retain(|other| {
        other.has(Feature::Serial) == program.has(Feature::Serial) || has_early(other)
    });
    relaxed
}
