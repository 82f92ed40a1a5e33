//! Projection: tests an invariant on as few nodes at a time as its rules read.
//!
//! In a state of a search, each node has several *candidates*: the snapshots that it can show after
//! steps that no other node notices. Every combination of them is reachable, but there are
//! exponentially many. The reduction is closest to view abstraction (Abdulla, Haziza and Holík,
//! *All for the price of few*, VMCAI 2013), except that it loses no precision.
//!
//! # Example
//!
//! ```text
//! never split;
//! split() :- decided(#A, X), decided(#B, Y), X != Y;
//! ```
//!
//! Five nodes with ten candidates each have 100,000 combinations. The rule reads two nodes, and
//! there are only 1,000 pairs, most of which other states have too.
//!
//! # Why it is sound
//!
//! A *projection* has a candidate for k nodes, and leaves the others *blank*, with only their
//! static facts. [`width`] finds a k such that every violating combination has a projection with
//! the same violation, or one in which a rule fails. So without such an *alarm*, all is well.
//!
//! An alarm can be false, because `notin` is true at a blank node. We therefore fill in the blank
//! nodes with any of their candidates, and report only what this real combination violates. If that
//! does not confirm the alarm, other candidates might, so we test all combinations. That is
//! needless if the width is *firm*, which means that the other nodes make no difference.

mod width;

use crate::reduction::Reductions;
use crate::system::asynchronous::AsynchronousSystem;
use crate::system::local::UNDEFINED_SNAPSHOT;
use dedalus::program::{Program, RelationKind};
use itertools::Itertools as _;
use search::system::SearchStop;
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use std::collections::BTreeMap;
use width::Width;

/// The goal that a runtime error violates. All other goals are indices of properties.
pub(crate) const RUNTIME_ERROR: u32 = u32::MAX;

/// If one state needs more tests, the program needs another algorithm.
const MAX_TESTS: usize = 1 << 18;

/// The result for a projection is usually memoized, so this many cost as much as one combination.
const PROJECTIONS_PER_COMBINATION: usize = 16;

/// The number of tests between two checks of time and memory.
const TESTS_PER_BUDGET_CHECK: usize = 256;

/// Tests the invariants across nodes of one program.
#[derive(Debug)]
pub(crate) struct InvariantTester {
    width: Width,
    /// The snapshot of each node when it is blank. Empty until it is needed.
    blanks: Vec<u32>,
}

/// What the combinations of some candidates violate.
#[derive(Debug, Default)]
pub(crate) struct SnapshotViolations {
    /// For each violated goal, a candidate of each node with which it is violated.
    pub by_goal: BTreeMap<u32, Vec<u32>>,
    /// The effort of finding them, in transitions.
    pub work: usize,
}

impl InvariantTester {
    pub(crate) fn new(program: &Program, reductions: Reductions) -> Self {
        let mut width = Width::of_violations(program, reductions.mutation);
        if !reductions.uses(Mechanism::Projection) {
            width.nodes = program.nodes.len();
        }
        InvariantTester { width, blanks: Vec::new() }
    }

    /// Returns how many tests a state may need if each of its nodes has this many candidates.
    pub(crate) fn max_tests(&self, nodes: usize, candidates: usize) -> usize {
        let counts = vec![candidates; nodes];
        let combinations = count_projections(&counts, nodes);
        if self.width.is_firm {
            combinations.min(count_projections(&counts, self.width.nodes.min(nodes)))
        } else {
            combinations
        }
    }

    /// Finds the goals that some combination of a candidate for each node violates. `state` is a
    /// state of `system`, of which only the history and the adversary matter.
    ///
    /// # Errors
    /// Fails at a limit, and asks for a fallback if there are too many combinations.
    pub(crate) fn test(
        &mut self,
        system: &mut AsynchronousSystem<'_>,
        state: Vec<u32>,
        mut candidates: Vec<Vec<u32>>,
        budget: &Budget,
    ) -> Result<SnapshotViolations, SearchStop> {
        for of_node in &mut candidates {
            of_node.retain(|&snapshot| snapshot != UNDEFINED_SNAPSHOT);
        }
        if candidates.iter().any(Vec::is_empty) {
            return Ok(SnapshotViolations::default());
        }
        if self.blanks.is_empty() {
            self.blanks = candidates.iter().map(|of_node| blank(system, of_node[0])).collect();
        }

        // A node that can only be blank need not be part of a projection.
        let showing: Vec<usize> =
            (0..candidates.len()).filter(|&node| candidates[node] != [self.blanks[node]]).collect();
        let counts: Vec<usize> = showing.iter().map(|&node| candidates[node].len()).collect();
        let combinations = count_projections(&counts, showing.len());
        let projections = count_projections(&counts, self.width.nodes.min(showing.len()));
        let projection_pays = self.width.nodes < showing.len()
            && projections
                <= MAX_TESTS.min(combinations.saturating_mul(PROJECTIONS_PER_COMBINATION));

        let mut tests = Tests {
            system,
            state,
            candidates: &candidates,
            blanks: &self.blanks,
            budget,
            count: 0,
            found: SnapshotViolations::default(),
        };
        if projection_pays {
            tests.found.work += projections.div_ceil(PROJECTIONS_PER_COMBINATION);
            let has_open_alarm = tests.test_projections(&showing, self.width)?;
            if !has_open_alarm {
                return Ok(tests.found);
            }
        }

        if combinations > MAX_TESTS {
            return Err(SearchStop::NeedsFallback(
                "a state has too many combinations of snapshots",
            ));
        }
        tests.test_combinations(&showing)?;
        Ok(tests.found)
    }
}

/// Returns a snapshot with only the static facts of another.
fn blank(system: &mut AsynchronousSystem<'_>, snapshot: u32) -> u32 {
    let mut facts = system.steps.snapshot_facts(snapshot).to_vec();
    facts.retain(|&fact| {
        system.program.relation(system.steps.relation_of(fact)).kind == RelationKind::Static
    });
    system.steps.intern_snapshot(&facts)
}

/// Returns the number of ways to choose `size` nodes and a candidate for each, given how many
/// candidates each node has.
fn count_projections(counts: &[usize], size: usize) -> usize {
    // The answer for each size, with the nodes so far.
    let mut ways = vec![0_usize; size + 1];
    ways[0] = 1;
    for &count in counts {
        for size in (1..=size).rev() {
            ways[size] = ways[size].saturating_add(ways[size - 1].saturating_mul(count));
        }
    }
    ways[size]
}

/// The tests of one state.
struct Tests<'t, 'p> {
    system: &'t mut AsynchronousSystem<'p>,
    state: Vec<u32>,
    candidates: &'t [Vec<u32>],
    blanks: &'t [u32],
    budget: &'t Budget,
    count: usize,
    found: SnapshotViolations,
}

impl Tests<'_, '_> {
    /// Tests the projections to some of these nodes. Returns whether it has stopped at an alarm
    /// that only a test of all combinations can settle.
    fn test_projections(&mut self, nodes: &[usize], width: Width) -> Result<bool, Bound> {
        let mut selection = vec![0; self.candidates.len()];
        for chosen in nodes.iter().copied().combinations(width.nodes) {
            loop {
                let are_confirmed = self.test_projection(&chosen, &selection)?;
                if !are_confirmed && !width.is_firm {
                    return Ok(true);
                }
                if !self.advance(&chosen, &mut selection) {
                    break;
                }
            }
        }
        Ok(false)
    }

    /// Tests one projection, and returns whether real combinations confirm all its alarms.
    fn test_projection(&mut self, nodes: &[usize], selection: &[usize]) -> Result<bool, Bound> {
        let snapshots = &mut self.state[self.system.snapshot_range()];
        snapshots.copy_from_slice(self.blanks);
        for &node in nodes {
            snapshots[node] = self.candidates[node][selection[node]];
        }

        let alarms = match self.violated_goals() {
            // A blank node may be the cause of these limits.
            Err(Bound::Facts | Bound::Integer | Bound::Value) => vec![RUNTIME_ERROR],
            result => result?,
        };
        if !self.are_found(&alarms) {
            self.test_combination(selection)?;
        }
        Ok(self.are_found(&alarms))
    }

    fn are_found(&self, goals: &[u32]) -> bool {
        goals.iter().all(|goal| self.found.by_goal.contains_key(goal))
    }

    fn test_combinations(&mut self, nodes: &[usize]) -> Result<(), Bound> {
        let mut selection = vec![0; self.candidates.len()];
        loop {
            self.test_combination(&selection)?;
            if !self.advance(nodes, &mut selection) {
                return Ok(());
            }
        }
    }

    /// Tests the combination that has the candidate with the selected index for each node.
    fn test_combination(&mut self, selection: &[usize]) -> Result<(), Bound> {
        let range = self.system.snapshot_range();
        for (node, snapshot) in self.state[range.clone()].iter_mut().enumerate() {
            *snapshot = self.candidates[node][selection[node]];
        }

        self.found.work += 1;
        for goal in self.violated_goals()? {
            self.found.by_goal.entry(goal).or_insert_with(|| self.state[range.clone()].to_vec());
        }
        Ok(())
    }

    fn violated_goals(&mut self) -> Result<Vec<u32>, Bound> {
        self.count += 1;
        if self.count.is_multiple_of(TESTS_PER_BUDGET_CHECK) {
            self.budget.check()?;
        }

        match self.system.observed_violations(&self.state) {
            Ok(goals) => Ok(goals),
            Err(TransitionError::RuntimeError { .. }) => Ok(vec![RUNTIME_ERROR]),
            Err(TransitionError::Bound(bound)) => Err(bound),
        }
    }

    /// Advances the selection for some nodes, like an odometer whose first digit is fastest.
    /// Returns `false` when it is back at zero.
    fn advance(&self, nodes: &[usize], selection: &mut [usize]) -> bool {
        for &node in nodes {
            selection[node] += 1;
            if selection[node] < self.candidates[node].len() {
                return true;
            }
            selection[node] = 0;
        }
        false
    }
}
