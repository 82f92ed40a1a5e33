//! Coverability with Karp–Miller acceleration: the order on states that [`search::cover`] needs.
//!
//! See Karp and Miller, *Parallel program schemata* (1969),
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>, and Finkel and Schnoebelen, *Well-structured
//! transition systems everywhere!* (2001), <https://doi.org/10.1016/S0304-3975(00)00102-X>.
//!
//! # Example
//!
//! With the static fact `up(#a)` and the rule `ping(#b)@async :- up(#a);`, each step of `a` sends
//! another ping to `b`, so the state space is infinite. But the state with one ping in flight can
//! do everything that the initial state can, by never delivering the ping, so it *covers* that
//! state. The step between them can therefore repeat, and the search *accelerates* this loop by
//! storing ω (arbitrarily many) pings. That covers the states with two, three or more.
//!
//! # Soundness
//!
//! **Covering.** A state covers another if both have the same local states, history, crashes and
//! ordered channels, and if it has at least the other's snapshots, messages, timers, and remaining
//! faults and inputs. No step needs a message or a timer to be absent, and no message has to be
//! delivered. So the covering state can take the same local steps, to states that again cover.
//!
//! The exception is an ordered timer, since a longer one may have to wait for it. Such timers are
//! part of the *precedence*, along with causal messages, and that must be equal too.
//!
//! **Acceleration.** A loop that adds copies of a message adds them each time that it is taken. If
//! symmetry reduction renames the state along the loop, some number of repetitions restores the
//! names, and adds these copies and their images. A timer has at most one copy, so it never gets ω.

use super::node_states::NO_SNAPSHOT;
use super::system::MoveSystem;
use crate::reduction::ReductionBug;
use crate::reduction::renaming::RenamingScratch;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::cover::{Expansion, MonotoneSystem, WordOrder};
use search::system::SearchStop;
use search::system::{BufferId, OMEGA};
use semantics::mechanism::Mechanism;
use stepper::system::asynchronous::parts::{Parts as _, StatePart};
use stepper::system::asynchronous::{buffer, set_buffer};
use stepper::system::network::traffic::Traffic;

// The kinds of words that are compared as multisets.
const BUFFER: u32 = 0;
const SNAPSHOT: u32 = 1;
const ADVERSARY: u32 = 2;

/// Pairs of a member and its count, sorted by member, as [`MonotoneSystem::multiset`] returns them.
type Multiset = Vec<[u32; 2]>;

impl MonotoneSystem for MoveSystem<'_> {
    fn expand(&mut self, state: &[u32], expansion: &mut Expansion) -> Result<(), SearchStop> {
        self.node_states.forget_if_single_node();
        self.retry(|system| system.find_violations(state, &mut expansion.violated))?;

        let mut scratch = std::mem::take(&mut self.scratch);
        self.retry(|system| system.add_successors(state, &mut expansion.successors, &mut scratch))?;
        self.scratch = scratch;
        Ok(())
    }

    fn try_expand(&self, state: &[u32], expansion: &mut Expansion) -> bool {
        let mut scratch = RenamingScratch::default();
        self.add_successors(state, &mut expansion.successors, &mut scratch).is_ok()
            && self.find_violations(state, &mut expansion.violated).is_ok()
    }

    fn words(&self) -> Vec<WordOrder> {
        let system = &self.node_states.system;
        if !self.node_states.reductions.uses(Mechanism::Covering) {
            return vec![WordOrder::Equal; system.parts().len()];
        }
        let comparison = |part: StatePart| match part {
            StatePart::Local(_) | StatePart::Precedence | StatePart::History => WordOrder::Equal,
            StatePart::Buffer(_) if system.is_ordered() => WordOrder::Equal,
            StatePart::Buffer(_) => WordOrder::More(BUFFER),
            StatePart::Snapshot(_) => WordOrder::More(SNAPSHOT),
            StatePart::Adversary => WordOrder::More(ADVERSARY),
        };
        system.parts().into_iter().map(comparison).collect()
    }

    fn multiset(&self, kind: u32, word: u32) -> Multiset {
        match kind {
            BUFFER => self.buffer_multiset(BufferId(word)),
            SNAPSHOT => self.snapshot_multiset(word),
            ADVERSARY => self.adversary_multiset(word),
            _ => Vec::new(),
        }
    }

    fn accelerate(&mut self, earlier: &[u32], later: &mut [u32]) -> bool {
        if !self.node_states.reductions.uses(Mechanism::Acceleration) {
            return false;
        }
        let program = self.node_states.system.program();
        let mutation = self.node_states.reductions.mutation;
        let (steps, Traffic::Unordered(buffers)) = self.node_states.system.tables_mut() else {
            return false;
        };

        let mut is_changed = false;
        for node in program.node_ids() {
            let exact = buffer(later, node);
            let grown_facts = buffers.surplus(buffer(earlier, node), exact).unwrap_or_default();
            let contents = buffers.contents(exact).map(|(fact, copies)| {
                let has_grown = grown_facts.contains(&fact);
                plant_bug!(mutation, ReductionBug::Accelerated, has_grown = true);
                let is_unbounded = has_grown && !program.is_timer(steps.fact(fact).relation);
                (fact, if is_unbounded { OMEGA } else { copies })
            });

            let accelerated = buffers.intern(contents.collect());
            if accelerated != exact {
                set_buffer(later, node, accelerated);
                is_changed = true;
            }
        }
        is_changed
    }

    fn growth(&self) -> usize {
        self.table_growth()
    }
}

impl MoveSystem<'_> {
    /// An unordered buffer covers another if it has at least as many copies of each message.
    fn buffer_multiset(&self, buffer: BufferId) -> Multiset {
        let Traffic::Unordered(buffers) = self.node_states.system.traffic() else {
            return Vec::new();
        };
        let members = buffers.contents(buffer).map(|(fact, copies)| {
            plant_bug!(
                self.node_states.reductions.mutation,
                ReductionBug::CoverCopies,
                copies = copies.min(1)
            );
            [fact.0, copies]
        });
        members.collect()
    }

    /// A snapshot covers only itself and [`NO_SNAPSHOT`].
    fn snapshot_multiset(&self, snapshot: u32) -> Multiset {
        plant_bug!(
            self.node_states.reductions.mutation,
            ReductionBug::CoverUnseen,
            return Vec::new()
        );
        if snapshot == NO_SNAPSHOT { Vec::new() } else { vec![[snapshot, 1]] }
    }

    /// The adversary is the part of a state that tracks faults and inputs. It covers another if
    /// each node has the same status, such as having crashed, and if at least as many faults and
    /// inputs are left.
    fn adversary_multiset(&self, word: u32) -> Multiset {
        let Some(adversary) = &self.node_states.system.adversary else { return Vec::new() };
        let mut multiset = Vec::new();
        let mut next_member = 0;
        let mut add_counter = |count: u32| {
            if count > 0 {
                multiset.push([next_member, count]);
            }
            next_member += 1;
        };

        // Counts are compared by ≥, so equality takes two of them: x = y if and only if x ≥ y and
        // !x ≥ !y, where ! is the bitwise complement.
        for node in NodeId::range(self.node_count) {
            let status = adversary.node_status(word, node);
            add_counter(status);
            add_counter(!status);
        }

        for remaining in adversary.faults_and_inputs_left(word) {
            plant_bug!(self.node_states.reductions.mutation, ReductionBug::CoverFaults, continue);
            add_counter(remaining);
        }
        multiset
    }
}
