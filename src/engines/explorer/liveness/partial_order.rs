//! Partial-order reduction: explores one order of independent moves instead of all orders.
//!
//! The standard reference is Godefroid, *Partial-Order Methods for the Verification of Concurrent
//! Systems*, 1996, <https://doi.org/10.1007/3-540-60761-7>. In a *reduced* state, the search takes
//! only some of the [moves](super::moves), and postpones the others. (A move is a step that the
//! rest of the system can notice, with the node's unnoticed steps before it.) There are two ways to
//! choose, which it tries in this order:
//!
//! - An [`eager`] step delivers a message that has to arrive anyway, and that commutes with
//!   everything else that its addressee can do first. The search takes only this step.
//! - A [`persistent`] set is a set of nodes of which one has to move anyway, and to which the other
//!   nodes cannot send anything that matters until a member moves. The search takes all moves of
//!   these nodes, and no others.
//!
//! # Example
//!
//! A client has sent `request(1)` and `request(2)` to a `serial` server, and waits.
//!
//! If the server just echoes each request, both orders end in the same state with the same replies
//! in flight. So receiving `request(1)` is eager, and the other order is never explored.
//!
//! If the server grants a lock to the first request, the order matters, and neither is eager. Now
//! suppose that the client also has moves, in which it only sends messages to itself. They cannot
//! affect the server, so {server} is a persistent set. It is enough to try both requests, and not
//! the moves of the client before them. If the client could still send `request(3)`, which might
//! win the lock, {server} would not be persistent.
//!
//! # Why no fair run is lost
//!
//! Both reductions reorder the stem of a fair run so that it starts with a move that the search
//! takes, as their files show. They leave the end of the stem and the inputs of each node as they
//! are, and with them the loop, its fairness and its outcome. The global snapshots along the stem
//! do change, so both are off if these matter ([`super::monotonicity::needs_every_snapshot`]).
//!
//! # Why the known steps are enough
//!
//! Both reductions need to know what nodes can send in the future. The [`look_ahead`] computes that
//! from the *known* steps, those that the search has met so far, and not from the rules. Each
//! reduction is thus a guess. When its queue is empty, the search tests all reduced states again,
//! and expands those anew that fail the test.
//!
//! That may look circular: could a reduction hide the very step that would refute it? Suppose that
//! all guesses are confirmed, and take a finite run whose last step is its first unknown one.
//!
//! 1. All earlier steps of the run are known, so the look-ahead is right about them.
//! 2. In each reduced state, the search therefore either takes a move of this run, or we can insert
//!    a step that it does take, and the run remains possible. The inserted step is an eager step,
//!    or a fairly chosen step of a node that must move.
//! 3. Insertions cannot go on forever, because they would form a run of [cyclic](super::cycles)
//!    steps. In such a run, a node that is treated fairly comes to [rest](super::rest), and no
//!    longer must move. And an eager step receives a message that no cyclic step sends. This
//!    replaces the usual cycle proviso against the ignoring problem.
//! 4. So the search takes the last step, although perhaps only after eager steps of the same node,
//!    and thus from another local state. But if a step is known after an eager step, the
//!    [`commutation`] test makes its counterpart before the eager step known too.
//!
//! Hence the last step is known after all.
//!
//! A node that gets early facts ([`super::monotonicity`]) is the exception. The search delivers
//! these as soon as they are sent, and so skips the steps that the node would take with fewer of
//! them. But more early facts never make a node send less. So we assume that the node can send
//! whatever it ever sends with the given events that are still to come, and give it no eager steps.

mod commutation;
mod eager;
mod look_ahead;
mod payoff;
mod persistent;
mod uniqueness;

pub(super) use commutation::{Commutation, CommutedSteps};

use dedalus::program::Feature;

/// Returns whether the arguments for partial-order reduction cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | SortedSends | Omissions | Crashes | Restarts | Duplications | Timers
        | Timely | Inputs | Must => true,
        // `needs_every_snapshot` is tested separately.
        Outcome | Choice | LocalNever | GlobalNever | Reachable | Finally | Lattices
        | SeenCrashes => true,
        // The steps of each node keep their order, and with it their pasts.
        Causal => true,
        // These depend on the order of steps at different nodes.
        Drift | History | Durations => false,
        // A disconnect is an input with a counter.
        Connections | Disconnects => true,
        // The steps do not show that a crash sends notices.
        CrashNotices => false,
    }
}

/// Returns whether the argument for eager steps, which reorder the steps of one node, covers
/// programs with a feature.
pub fn eager_steps_support(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // A node that receives sooner sends greater stamps.
        Causal => false,
        Serial | Fifo | SortedSends | Omissions | Crashes | Restarts | Duplications | Timers
        | Timely | Inputs | Must | Outcome | Choice | LocalNever | GlobalNever | Reachable
        | Finally | Lattices | SeenCrashes | Drift | History | Durations => supports(feature),
        Connections | Disconnects | CrashNotices => supports(feature),
    }
}
