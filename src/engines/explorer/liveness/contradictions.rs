//! Finds the properties that the runs in a [fair component](super::fairness) can contradict again
//! and again, which is what it takes to violate `finally` or `finally never`.
//!
//! A global snapshot shows each node after its latest step (semantics §3), but a state of the graph
//! of loops does not say which step that was. So we search the *product* of the component with the
//! latest snapshot of each node. It starts after every running node has taken a step of the
//! component, so each global snapshot in it can recur.

use super::ids::{GoalIndex, LoopStateId, SnapshotWord};
use super::loops::{LoopEdge, LoopGraph};
use super::tables::FairTables;
use super::walks::{edges_from, extend_walk};
use dedalus::program::NodeId;
use search::system::SearchStop;
use search::words::{SliceInterner, number};
use stepper::system::local::EMPTY_SNAPSHOT;

/// A goal, and a walk in a fair component that ends with a snapshot which contradicts it.
pub(super) struct LoopContradiction {
    pub goal: GoalIndex,
    pub walk: Vec<LoopEdge>,
}

/// A state of the product: the snapshot of each node, followed by the state of the graph.
struct ProductState {
    words: Vec<u32>,
}

impl ProductState {
    /// Returns the state at the end of a nonempty walk. Nodes without a step in it show nothing.
    fn after_walk(tables: &FairTables<'_>, walk: &[LoopEdge]) -> Self {
        let mut state = ProductState { words: vec![EMPTY_SNAPSHOT; tables.node_count + 1] };
        for edge in walk {
            state.follow(tables, edge);
        }
        state
    }

    fn follow(&mut self, tables: &FairTables<'_>, edge: &LoopEdge) {
        self.words[tables.node_of(edge)] = tables.steps[tables.step_of(edge)].effect.snapshot;
        self.words[tables.node_count] = edge.to.0;
    }

    fn snapshots(&self) -> &[SnapshotWord] {
        &self.words[..self.words.len() - 1]
    }

    fn graph_state(&self) -> LoopStateId {
        LoopStateId(self.words[self.words.len() - 1])
    }
}

/// How a state of the product was first reached.
#[derive(Clone, Copy)]
struct Parent {
    index: usize,
    edge: LoopEdge,
}

/// The tree of a breadth-first search of the product. States have the index of their discovery.
#[derive(Default)]
struct SearchTree {
    states: SliceInterner,
    parents: Vec<Option<Parent>>,
}

impl SearchTree {
    fn insert_if_new(&mut self, state: &ProductState, parent: Option<Parent>) {
        let index = self.states.intern(&state.words) as usize;
        let is_new = index == self.parents.len();
        if is_new {
            self.parents.push(parent);
        }
    }

    fn load(&self, index: usize, into: &mut ProductState) {
        into.words.copy_from_slice(self.states.get(number(index)));
    }

    fn path_to(&self, mut index: usize) -> Vec<LoopEdge> {
        let mut path = Vec::new();
        while let Some(parent) = self.parents[index] {
            path.push(parent.edge);
            index = parent.index;
        }
        path.reverse();
        path
    }
}

impl LoopGraph {
    /// Returns one contradiction for each goal that a fair component can contradict.
    pub(crate) fn contradictions(
        &self,
        tables: &mut FairTables<'_>,
        component: &[LoopEdge],
    ) -> Result<Vec<LoopContradiction>, SearchStop> {
        // All states of a component have the history and the crashes of its first one.
        let first_state = self.state(component[0].from);
        let mut prefix = Vec::new();
        for (node, &configuration) in NodeId::enumerate(&first_state.nodes) {
            if !tables.has_crashed(configuration) {
                extend_walk(component, &mut prefix, &mut |edge| tables.node_of(edge) == node);
            }
        }

        let mut state = ProductState::after_walk(tables, &prefix);
        let mut tree = SearchTree::default();
        tree.insert_if_new(&state, None);

        let mut contradictions: Vec<LoopContradiction> = Vec::new();
        let mut index = 0;
        while index < tree.states.len() {
            tables.check_work()?;
            tree.load(index, &mut state);
            for goal in tables.contradicted_goals(state.snapshots(), &first_state)? {
                if contradictions.iter().all(|earlier| earlier.goal != goal) {
                    let mut walk = prefix.clone();
                    walk.extend(tree.path_to(index));
                    contradictions.push(LoopContradiction { goal, walk });
                }
            }

            for &edge in edges_from(component, state.graph_state()) {
                tree.load(index, &mut state);
                state.follow(tables, &edge);
                tree.insert_if_new(&state, Some(Parent { index, edge }));
            }
            index += 1;
        }
        Ok(contradictions)
    }
}
