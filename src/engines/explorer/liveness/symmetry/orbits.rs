//! Orbits: symmetry reduction that also keeps the table of steps small.
//!
//! The *orbit* of a state is the set of its images under all renamings. This mode of the search is
//! our own. It is closest to plain symmetry reduction (Ip and Dill, 1996,
//! <https://doi.org/10.1007/BF00625968>), because it gives up the reductions that would need the
//! images of all steps:
//!
//! - A reception is never merged with the node's next steps, and the state is renamed after it.
//! - The search guesses neither dead messages nor a partial order.
//! - The images of known steps are not computed.
//!
//! # Example
//!
//! Node `a` sends 16 interchangeable votes to `b`, which collects them. Then `b` has 2¹⁶ local
//! states in only 17 orbits, one for each number of votes. The ordinary search stores few global
//! states, but still visits all those local states, on the silent paths of `b` and as images of its
//! steps. With orbits, it only visits one local state of each orbit, and its successors.
//!
//! # Why it is sound
//!
//! Without the guesses, only the [cyclic steps](crate::liveness::cycles) would still need images.
//! So we require that all runs eventually stop communicating, and the search starts over without
//! orbits if [`may_communicate_forever`] cannot confirm that. In such a program, cyclic steps
//! neither receive nor send. We do not rename after a step of this kind, so all cycles through a
//! stored state are known under their own names.

use crate::liveness::cycles::{CyclicSteps, repeatable_steps};
use crate::liveness::ids::LocalRef;
use crate::liveness::steps::{LocalStateInfo, Steps};
use dedalus::program::{Fact, Feature, Value};
use rustc_hash::FxBuildHasher;
use search::words::SliceInterner;
use std::hash::BuildHasher as _;

/// Returns whether the argument for orbits covers programs with a feature.
pub(crate) fn orbits_support(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // Outcomes are closed under renaming afterward, and a renaming preserves each property.
        Outcome | Choice | Finally | LocalNever | GlobalNever | Reachable | Lattices => true,
        // A renaming covers the channels, the history and the faults so far.
        Serial | Fifo | Causal | History | Omissions | Duplications | Restarts | Crashes
        | SeenCrashes => true,
        // Timers and inputs are messages here, so getting them forever counts as communicating.
        Timers | Timely | Inputs | Must => true,
        // No renaming changes the column by which messages are sorted.
        SortedSends => true,
        // The liveness search does not support these.
        Drift | Durations => false,
    }
}

/// Returns whether some image of a known step that receives or sends may be cyclic.
///
/// To avoid computing the images, we look for cycles in a quotient in which they are all alike. It
/// merges the local states with the same [`shape`], and the messages of the same relation. Merging
/// only adds cycles, so `false` is reliable.
pub(crate) fn may_communicate_forever(steps: &Steps<'_>, symmetric: &[Value]) -> bool {
    let mut shapes = SliceInterner::default();
    let mut shape_ids = Vec::new();
    for local in LocalRef::range(steps.table.locals.len()) {
        shape_ids.push(shapes.intern(&shape(steps, local, symmetric)));
    }

    let local_class = |local: LocalRef| shape_ids[local];
    let message_class = |message| steps.relation_of(message).0;
    let cyclic =
        CyclicSteps::in_quotient(steps, repeatable_steps(steps), &local_class, &message_class);
    cyclic.steps.iter().any(|&step| steps[step].communicates())
}

/// Returns a fingerprint of a local state that no renaming changes.
fn shape(steps: &Steps<'_>, local: LocalRef, symmetric: &[Value]) -> Vec<u32> {
    let &LocalStateInfo { node, id, clock, .. } = steps.local(local);
    let mut words = Vec::new();
    if !steps.has_crashed(local) {
        let (_, facts) = steps.system.steps.clock_and_facts(node, id);
        words.extend(facts.iter().map(|&fact| hash_without_names(steps.fact(fact), symmetric)));
        words.sort_unstable();
    }
    words.push(clock);
    words
}

/// Hashes a fact without its symmetric values, and without compound values, which may contain some.
fn hash_without_names(fact: &Fact, symmetric: &[Value]) -> u32 {
    let mut hash = fact.relation.0;
    for value in fact.values.iter() {
        if value.compound().is_none() && !symmetric.contains(value) {
            hash = FxBuildHasher.hash_one((hash, value.hash_word())) as u32;
        }
    }
    hash
}
