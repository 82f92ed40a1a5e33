//! Relaxes a program, by dropping restrictions of its network and rules that no goal depends on.
//!
//! This is over-approximation (Clarke, Grumberg and Long, TOPLAS 1994,
//! <https://doi.org/10.1145/186025.186051>): what holds in the relaxed program holds in the
//! original, but its counterexamples may be spurious. Although it has more runs, its search can be
//! far smaller, because restrictions switch reductions off, and the order of a channel multiplies
//! the states. So the relaxed search races the search of the original program, and is made in full
//! if the reference search leaves the outcome undecided.
//!
//! **Example.** Under `fifo`, node `a` sends `put(1)` and then `put(2)` to a `serial` node `b`. If
//! `b` keeps all values, it ends with both in whichever order they arrive, so it also does under
//! `fifo`. If it keeps only the latest, the relaxed program can end with 1 or with 2. That tells us
//! nothing, and indeed only 2 is possible under `fifo`.
//!
//! **Why restrictions can be dropped.** Ordered channels, `serial` and `drift` only remove runs,
//! and some fair run always remains: in rounds, each node in turn receives what is in flight to it.
//! (`serial` also suspends `must` rules during a recovery, but that makes no unfair run fair, since
//! restarts are finitely many.) So a fact that is in every outcome without the restrictions is in
//! every outcome with them, and a property that holds without them holds with them. If the program
//! has a single ultimate model without them, this is the model of all runs. All this is also true
//! if only the order of channels is removed.
//!
//! **Causal order and durations** are such restrictions too, and the first that we drop, because
//! they cost the most reductions. For properties, that works even with inputs and `timely`: each
//! run with these restrictions is a run without them, and so is each of its waiting loops.
//!
//! **Why rules can be dropped.** Take the slice of a program that its outputs and properties depend
//! on ([`super::slice`]). A fair run of the program, without the other messages, is a fair run
//! of the slice with no more faults, the same outcome and the same snapshots. So what holds in the
//! slice holds in the program. A run of the slice is not a counterexample, though, because it does
//! not deliver the other messages.

use super::slice::slice_for;
use dedalus::program::{DeliveryOrder, Feature, Program};
use explorer::liveness::monotonicity::treatments;
use explorer::reduction::Reductions;
use semantics::mechanism::Mechanism;

/// Returns whether the argument above covers programs with a feature.
pub(super) fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        SortedSends | Causal | Durations => true,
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
        // Their rules rely on `serial` and on their own order.
        Connections | Disconnects | CrashNotices => false,
    }
}

/// Returns the program without the order of its channels, and without `drift`.
pub(crate) fn unordered(program: &Program) -> Program {
    let mut relaxed = program.clone();
    relaxed.replace_order(DeliveryOrder::Any);
    relaxed.delivery.drift = None;
    relaxed
}

/// Returns whether the program orders messages or timers in a way that plain channels cannot.
pub(crate) fn has_precedence(program: &Program) -> bool {
    program.has(Feature::Causal)
        || program.has(Feature::Durations)
        || program.has_partly_sorted_connection()
}

/// Returns the program without such orders, so that causal messages just travel on FIFO channels.
/// Returns `None` if it has none.
fn without_precedence(program: &Program) -> Option<Program> {
    if !has_precedence(program) {
        return None;
    }

    let mut relaxed = program.clone();
    relaxed.order = program.order.min(DeliveryOrder::Fifo);
    relaxed.delivery.causal.clear();
    relaxed.delivery.durations.clear();
    if program.has_partly_sorted_connection() {
        relaxed.delivery.sorted_sends.clear();
    }
    Some(relaxed)
}

/// Returns the relaxed programs that have a chance in a race against a safety search. That search
/// skips a state if another has the same messages in flight and more, which does not work for
/// ordered channels and timers.
pub(crate) fn candidates_for_safety(program: &Program) -> Vec<Program> {
    let with_plain_channels = without_precedence(program);
    let mut candidates = Vec::new();
    if program.has(Feature::Fifo) {
        candidates.push(unordered(with_plain_channels.as_ref().unwrap_or(program)));
    }
    if program.has(Feature::Fifo) && program.has(Feature::Durations) {
        candidates.push(unordered(program));
    }
    candidates.extend(with_plain_channels);
    candidates
}

/// Returns the slice of the program that its goals depend on. Returns `None` if that drops no rule
/// that keeps or sends facts, since only such rules add states.
fn slice_with_less_state(program: &Program) -> Option<Program> {
    let properties = program.property_relations();
    let slice = slice_for(program, program.outputs.iter().copied().chain(properties));
    if count_stateful_rules(&slice) < count_stateful_rules(program) { Some(slice) } else { None }
}

fn count_stateful_rules(program: &Program) -> usize {
    program.temporal_rules().count()
}

/// Returns the relaxed programs in the order in which to try them: without causal order and
/// durations, with only `serial` left, with no restriction left, and with fewer rules.
pub(crate) fn candidates(program: &Program) -> Vec<Program> {
    let is_supported = program.is_supported_by(supports);
    if let Some(relaxed) = without_precedence(program) {
        if !is_supported && program.has(Feature::Outcome) {
            return Vec::new();
        }
        let mut all = candidates(&relaxed);
        all.insert(0, relaxed);
        return all;
    }
    if !is_supported {
        return Vec::new();
    }

    let slice = slice_with_less_state(program);
    let base = slice.as_ref().unwrap_or(program);

    let mut candidates = Vec::new();
    if base.has(Feature::Fifo) && base.has(Feature::Serial) {
        candidates.push(unordered(base));
    }
    if base.is_restricted() {
        candidates.push(base.unrestricted());
    }
    candidates.extend(slice);
    candidates
}

/// Returns those [`candidates`] that have a chance in a race against a liveness search.
pub(crate) fn promising_candidates(program: &Program, reductions: Reductions) -> Vec<Program> {
    let is_about_fair_runs = program.has(Feature::Outcome) || program.has(Feature::Finally);
    if !is_about_fair_runs || !reductions.uses(Mechanism::Tables) {
        return Vec::new();
    }

    // Without `serial`, a node can receive any batch of messages, and fewer messages can be ignored
    // for having no effect. Only the reduction for early facts, which delivers messages with
    // monotonic effects as soon as they are sent, can make up for that.
    let mut promising = candidates(program);
    promising.retain(|relaxed| {
        let keeps_serial = relaxed.has(Feature::Serial) == program.has(Feature::Serial);
        keeps_serial || has_early_facts(relaxed, reductions)
    });
    promising
}

/// Returns whether the liveness search may deliver some facts early instead of trying every time of
/// arrival ([`explorer::liveness::monotonicity`]).
fn has_early_facts(program: &Program, reductions: Reductions) -> bool {
    let can_fail = false;
    treatments(program, reductions, can_fail).iter().any(|treatment| treatment.is_early)
}
