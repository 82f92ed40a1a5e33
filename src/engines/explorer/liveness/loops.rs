//! The graph of loops: the global states in which every node is [at rest](super::rest), and the
//! [cyclic](super::cycles) steps between them. A step is cyclic if a run may take it infinitely
//! often, and a node is at rest if it can go on fairly with such steps alone.
//!
//! Take a fair run, and end its stem anywhere in the part that repeats. The search for stems has a
//! state from which silent paths (steps that no other node notices) lead to configurations that
//! represent this end, and [`starts`] adds them to the graph. From there on, the run is a path of
//! the graph, and the edges that it takes infinitely often lie in a fair component
//! ([`super::fairness`]).
//!
//! An edge is a single transition without a fault. Unlike the search for stems, the graph does not
//! merge silent steps, reorder steps, or rename and cover states.
//!
//! # Timely programs
//!
//! If `timely` lets timers fire in quiet states only, a loop may as well start in a quiet state.
//! Nothing is in flight there, and the system is quiet again after finitely many steps, so we count
//! all copies exactly. For other programs we ignore `timely`, which only adds runs.

mod starts;

use super::configurations::SendMode;
use super::ids::{ConfigurationId, List, LoopStateId, StemStateId, StepId, TransitionId};
use super::states::GlobalState;
use super::stems::StoredStems;
use super::tables::{FairTables, TableAccess};
use super::transitions::Transition;
use bytemuck::{Pod, cast_slice};
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::system::SearchStop;
use search::words::SliceInterner;
use semantics::budget::Bound;

/// The number of new states between two checks of time and memory.
const STATES_PER_BUDGET_CHECK: usize = 256;

/// Finding and judging the components takes about this many times the memory of the edges.
const EDGE_COPIES: usize = 3;

/// A transition between two states of the graph.
#[derive(Debug, Clone, Copy)]
pub(super) struct LoopEdge {
    pub from: LoopStateId,
    pub to: LoopStateId,
    pub transition: TransitionId,
}

/// How a state of the graph was first reached.
#[derive(Debug, Clone, Copy)]
pub(super) enum LoopOrigin {
    /// From a state of the search for stems, by a silent path of each node to its rest point.
    Stem { state: StemStateId, rest_points: List<ConfigurationId> },
    /// From another state of the graph.
    Edge(LoopEdge),
}

/// The loops that a graph needs to have.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum WantedLoops {
    /// Those that may contradict a property.
    #[default]
    ForProperties,
    /// Enough to have all outcomes. If there are more than `limit`, this many are enough, provided
    /// that they show each fact that some outcome has, and each that some outcome lacks.
    ForOutcomes { limit: usize },
    /// All of them.
    All,
}

/// The states and transitions that fair runs may pass infinitely often.
#[derive(Debug, Default)]
pub(super) struct LoopGraph {
    pub wanted: WantedLoops,
    /// Whether the limit of [`WantedLoops::ForOutcomes`] may have left some out.
    pub lacks_outcomes: bool,
    /// Each state as the [`state_key`] of its configurations.
    states: SliceInterner,
    /// The origin of each state.
    pub origins: Vec<LoopOrigin>,
    /// The edges, sorted by their sources.
    pub edges: Vec<LoopEdge>,
    /// Memoizes [`FairTables::is_at_rest`].
    is_at_rest: FxHashMap<ConfigurationId, bool>,
}

/// Returns one word for each node, followed by the history and the adversary of `state`.
fn state_key<T: Pod>(node_words: &[T], state: &GlobalState) -> Vec<u32> {
    [cast_slice(node_words), &[state.history, state.adversary]].concat()
}

impl FairTables<'_> {
    pub(crate) fn step_of(&self, edge: &LoopEdge) -> StepId {
        self.transition(edge.transition).step
    }

    pub(super) fn node_of(&self, edge: &LoopEdge) -> NodeId {
        self.steps.node(self.step_of(edge))
    }

    /// Returns whether `timely`, as far as we respect it, lets timers fire in a state.
    fn may_fire_timers(&mut self, state: &GlobalState) -> Result<bool, SearchStop> {
        if !self.learned.cycles.timers_wait_for_quiet {
            return Ok(true);
        }
        for &configuration in &state.nodes {
            if !self.is_quiet(configuration)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

impl LoopGraph {
    /// Builds the graph for the states that the search for stems has found so far.
    pub(super) fn build(
        tables: &mut FairTables<'_>,
        stems: &mut StoredStems<'_>,
        wanted: WantedLoops,
    ) -> Result<Self, SearchStop> {
        let mut graph = starts::graph_of_starts(tables, stems, wanted)?;

        // New states join the end, so this is a breadth-first search.
        let mut expanded = 0;
        while expanded < graph.state_count() {
            tables.check_work()?;
            if expanded.is_multiple_of(STATES_PER_BUDGET_CHECK) {
                tables
                    .steps
                    .budget
                    .check_growth(EDGE_COPIES * size_of_val(graph.edges.as_slice()))?;
            }
            graph.add_edges_from(tables, LoopStateId::new(expanded))?;
            expanded += 1;
        }
        Ok(graph)
    }

    pub(super) fn state_count(&self) -> usize {
        self.origins.len()
    }

    /// The configuration of each node in a state.
    pub(super) fn nodes(&self, state: LoopStateId) -> &[ConfigurationId] {
        let [nodes @ .., _history, _adversary] = self.states.get(state.0) else {
            unreachable!("internal error: a state without its shared words");
        };
        cast_slice(nodes)
    }

    pub(super) fn state(&self, state: LoopStateId) -> GlobalState {
        let &[.., history, adversary] = self.states.get(state.0) else {
            unreachable!("internal error: a state without its shared words");
        };
        GlobalState { nodes: self.nodes(state).to_vec(), history, adversary }
    }

    /// Returns the identifier of a state. If it is new, it gets this origin.
    fn intern_state(
        &mut self,
        tables: &FairTables<'_>,
        state: &GlobalState,
        origin: LoopOrigin,
    ) -> Result<LoopStateId, SearchStop> {
        let budget = &tables.steps.budget;
        let id = LoopStateId(self.states.intern(&state_key(&state.nodes, state)));
        let is_new = id.index() == self.state_count();
        if is_new {
            self.origins.push(origin);
            if id.index().is_multiple_of(STATES_PER_BUDGET_CHECK) {
                budget.check_growth(self.states.growth())?;
            }
        }

        if self.state_count() > budget.max_states {
            return Err(Bound::States.into());
        }
        Ok(id)
    }

    fn add_edges_from(
        &mut self,
        tables: &mut FairTables<'_>,
        from: LoopStateId,
    ) -> Result<(), SearchStop> {
        let state = self.state(from);
        let may_fire_timers = tables.may_fire_timers(&state)?;
        for &configuration in &state.nodes {
            for transition in tables.transitions(configuration)? {
                let step = tables.transition(transition).step;
                let is_cyclic = tables.learned.cycles.is_cyclic(&tables.steps, step);
                if is_cyclic && (may_fire_timers || !tables.steps.fires_timer(step)) {
                    self.add_edge(tables, from, &state, transition)?;
                }
            }
        }
        Ok(())
    }

    /// Adds the edge for a cyclic transition from `state`, unless no loop can contain it.
    fn add_edge(
        &mut self,
        tables: &mut FairTables<'_>,
        from: LoopStateId,
        state: &GlobalState,
        transition: TransitionId,
    ) -> Result<(), SearchStop> {
        tables.count_work()?;
        let counts_exactly = tables.learned.cycles.timers_wait_for_quiet;
        let sending = if counts_exactly { SendMode::Exact } else { SendMode::InLoop };
        let mut next = state.clone();
        TableAccess::Write(tables).take_without_faults(&mut next, transition, sending)?;

        let taken = tables.transition(transition);
        let is_self_loop = next == *state && !tables.steps[taken.step].changes_local_state();
        if is_self_loop {
            self.edges.push(LoopEdge { from, to: from, transition });
            return Ok(());
        }

        if !counts_exactly {
            let mut saturated = state.nodes.clone();
            TableAccess::Write(tables).saturate(&mut next, &mut saturated)?;
        }
        if self.may_lie_on_loop(tables, state, taken, &next)? {
            let id_if_new = LoopStateId::new(self.state_count());
            let origin = LoopOrigin::Edge(LoopEdge { from, to: id_if_new, transition });
            let to = self.intern_state(tables, &next, origin)?;
            self.edges.push(LoopEdge { from, to, transition });
        }
        Ok(())
    }

    /// Returns whether a transition leaves all nodes at rest, and adds neither history nor early
    /// facts (messages that are stored as soon as they are sent). Both only grow, so they do not
    /// change in a loop.
    fn may_lie_on_loop(
        &mut self,
        tables: &mut FairTables<'_>,
        before: &GlobalState,
        taken: Transition,
        after: &GlobalState,
    ) -> Result<bool, SearchStop> {
        if after.history != before.history {
            return Ok(false);
        }
        for (&old, &new) in before.nodes.iter().zip(&after.nodes) {
            if old == new {
                continue;
            }
            let is_moving_node = old == taken.from;
            let before_mail = if is_moving_node { taken.to } else { old };
            let got_early_facts = tables[new].local != tables[before_mail].local;
            if got_early_facts || !self.is_at_rest(tables, new)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_at_rest(
        &mut self,
        tables: &mut FairTables<'_>,
        configuration: ConfigurationId,
    ) -> Result<bool, SearchStop> {
        if let Some(&is_at_rest) = self.is_at_rest.get(&configuration) {
            return Ok(is_at_rest);
        }
        let is_at_rest = tables.is_at_rest(configuration)?;
        self.is_at_rest.insert(configuration, is_at_rest);
        Ok(is_at_rest)
    }
}
