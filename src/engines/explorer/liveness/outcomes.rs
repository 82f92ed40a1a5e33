//! Collects the outcomes of the [fair components](super::fairness).
//!
//! A run that takes all edges of a component forever ends with the output facts that hold in all
//! steps of their node. A fact *flickers* if it holds in only some of them. Other runs may avoid
//! the steps without it, so we also judge the fair components among the remaining edges, as
//! [`search::ultimate`] explains.
//!
//! For example, let `a` send `ping` in every step, and let `b` have the output
//! `alive() :- ping();`. The whole component includes the idle step of `b`, so its outcome lacks
//! `alive`. Without that step it is still fair, which gives a second outcome with `alive`.
//!
//! The search has more runs than the program, so an outcome need not be *real*. We know that a run
//! of the program has the outcome if the search is [exact](has_exact_paths), or if [`replay`] finds
//! a run for it.

mod replay;

pub(super) use replay::OutcomeReplayer;

use super::ids::{List, OutcomeId, SliceSet};
use super::judge::StemCoverage;
use super::loops::{LoopEdge, LoopGraph};
use super::tables::{FairTables, TableQuery};
use crate::reduction::ReductionBug;
use bytemuck::cast_slice;
use dedalus::plant_bug;
use dedalus::program::{Feature, LocatedFact, NodeId};
use dedalus::schedule::Schedule;
use itertools::Itertools;
use rustc_hash::FxHashSet;
use search::system::SearchStop;
use search::words::SliceInterner;
use std::collections::BTreeSet;
use stepper::eval::store::FactId;
use stepper::system::local::FactBounds;
use stepper::system::network::AddressedFact;

/// Takes the place of the output facts of a node that has crashed.
pub(super) const CRASHED: List<FactId> = List::NONE;

/// For each outcome, we look for a run in at most this many of the components that have it.
const MAX_REPLAYED_COMPONENTS: usize = 4;

/// How a fair run ends: its outcome, and the crashes and inputs on the way.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RunEnding {
    /// The nodes that crash.
    pub crashed: BTreeSet<NodeId>,
    /// The inputs from `may` rules, as [`Schedule::inputs`] returns them, if runs are compared by
    /// their inputs.
    pub inputs: Vec<LocatedFact>,
    /// The ultimate model.
    pub model: BTreeSet<LocatedFact>,
}

/// The interned form of a [`LocatedFact`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LocatedFactId {
    pub node: NodeId,
    pub fact: FactId,
}

impl LocatedFactId {
    pub(super) fn resolve(self, tables: &FairTables<'_>) -> LocatedFact {
        LocatedFact { node: self.node, fact: tables.steps.fact(self.fact).clone() }
    }
}

/// The output facts that hold in a step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct StepOutputs {
    node: NodeId,
    facts: List<FactId>,
}

impl StepOutputs {
    fn of_edge(tables: &FairTables<'_>, edge: &LoopEdge) -> Self {
        let step = tables.step_of(edge);
        StepOutputs { node: tables.steps.node(step), facts: tables.steps[step].effect.outputs }
    }

    /// Returns the distinct outputs of some edges, sorted by node.
    fn distinct(tables: &FairTables<'_>, edges: &[LoopEdge]) -> Vec<Self> {
        edges.iter().map(|edge| Self::of_edge(tables, edge)).sorted_unstable().dedup().collect()
    }
}

/// Where an outcome occurs.
#[derive(Debug, Default)]
struct Provenance {
    /// A state of the adversary that has the inputs of the outcome.
    adversary: u32,
    /// The first fair components with the outcome.
    components: Vec<Vec<LoopEdge>>,
    /// Set instead of `components` if the outcome was only found by symmetry.
    renamed_from: Option<Preimage>,
    /// Whether the outcome is known to be real even without a replay.
    is_exact: bool,
    replay: ReplayStatus,
}

/// An earlier outcome, and the permutation that turns it into a later one.
#[derive(Debug, Clone, Copy)]
struct Preimage {
    outcome: OutcomeId,
    swap: u32,
}

#[derive(Debug, Default)]
enum ReplayStatus {
    #[default]
    NotTried,
    Failed,
    Confirmed(Box<Schedule>),
}

/// The outcomes of a search, in the order in which it found them.
#[derive(Debug)]
pub(super) struct OutcomeTable {
    /// Each row has the set of output facts of each node, and then the list of inputs.
    rows: SliceInterner,
    provenance: Vec<Provenance>,
    /// From this many outcomes on, we no longer try to make several flickering facts permanent
    /// together, but still try each by itself.
    limit: usize,
    /// Whether no limit has cut anything off. Even if one has, each fact that a run ends with is in
    /// one of the outcomes, and each that some run lacks is missing from one. (The value of a
    /// lattice counts as its parts here.)
    pub is_complete: bool,
    has_exact_paths: bool,
}

/// Returns whether each path of the search is a run of the program, in which the dead messages
/// (those that the search drops as having no effect) stay in flight.
fn has_exact_paths(tables: &FairTables<'_>, coverage: StemCoverage) -> bool {
    let program = tables.steps.program;
    let has_lasting_messages = !tables.learned.lasting_relations.is_empty();
    plant_bug!(tables.steps.mutation, ReductionBug::Unreplayed, has_lasting_messages = false);
    if has_lasting_messages || tables.learned.postpones || tables.has_pasts || program.is_timely() {
        return false;
    }

    // A staged message really arrives in the next step, but a step with an input receives nothing.
    let has_staging = tables.steps.table.messages.iter().any(|message| message.is_staged());
    if has_staging && !program.environment.inputs.is_empty() {
        return false;
    }

    // On an ordered channel, a dead message holds up those behind it. And until the search is
    // complete, a dropped message may not be dead at all.
    let is_dropping_exact = !program.has(Feature::Fifo) && coverage == StemCoverage::Complete;
    is_dropping_exact || tables.learned.dead.dropped_count() == 0
}

/// Returns the edges of a component, except for the steps of `wanted.node` that lack `wanted.fact`.
fn edges_preserving(
    tables: &FairTables<'_>,
    component: &[LoopEdge],
    wanted: LocatedFactId,
) -> Vec<LoopEdge> {
    let steps = &tables.steps;
    // A greater value of a lattice implies a smaller one.
    let implies_wanted = |&fact: &FactId| {
        fact == wanted.fact
            || steps.program.is_implied_output(steps.fact(wanted.fact), steps.fact(fact))
    };

    let mut edges = Vec::new();
    for edge in component {
        let outputs = StepOutputs::of_edge(tables, edge);
        if outputs.node != wanted.node || steps.list(outputs.facts).iter().any(implies_wanted) {
            edges.push(*edge);
        }
    }
    edges
}

/// Given the distinct outputs of the steps of one node, returns the facts that hold in all of them,
/// and appends the others to `flickering`.
fn permanent_facts(
    tables: &mut FairTables<'_>,
    outputs: &[StepOutputs],
    flickering: &mut Vec<LocatedFactId>,
) -> List<FactId> {
    if let [only] = outputs {
        return only.facts;
    }

    let node = outputs[0].node;
    let sets: Vec<Vec<FactId>> =
        outputs.iter().map(|of_step| tables.steps.list(of_step.facts).to_vec()).collect();
    let FactBounds { intersection, union } = tables.steps.system.steps.common_facts(node, &sets);
    for fact in union {
        if !intersection.contains(&fact) {
            flickering.push(LocatedFactId { node, fact });
        }
    }
    tables.steps.intern(&intersection)
}

fn has_idle_step(tables: &FairTables<'_>, component: &[LoopEdge], node: NodeId) -> bool {
    let mut steps = component.iter().map(|edge| tables.step_of(edge));
    steps.any(|step| tables.steps.node(step) == node && tables.steps[step].inbox.is_empty())
}

impl OutcomeTable {
    pub(super) fn new(tables: &FairTables<'_>, coverage: StemCoverage, limit: usize) -> Self {
        OutcomeTable {
            rows: SliceInterner::default(),
            provenance: Vec::new(),
            limit,
            is_complete: true,
            has_exact_paths: has_exact_paths(tables, coverage),
        }
    }

    pub(super) fn count(&self) -> usize {
        self.provenance.len()
    }

    /// Returns for each node its facts in an outcome, or [`CRASHED`].
    pub(super) fn outputs(&self, outcome: OutcomeId) -> &[List<FactId>] {
        let row = self.rows.get(outcome.0);
        cast_slice(&row[..row.len() - 1])
    }

    pub(super) fn inputs(&self, outcome: OutcomeId) -> List<AddressedFact> {
        let row = self.rows.get(outcome.0);
        List::from_word(row[row.len() - 1])
    }

    /// Returns whether an outcome is known to be real without a replay.
    pub(super) fn is_exact(&self, outcome: OutcomeId) -> bool {
        self.provenance[outcome].is_exact
    }

    pub(super) fn ending(&self, tables: &FairTables<'_>, outcome: OutcomeId) -> RunEnding {
        let mut ending = RunEnding::default();
        for &AddressedFact { to: node, fact } in tables.steps.list(self.inputs(outcome)) {
            ending.inputs.push(LocatedFactId { node, fact }.resolve(tables));
        }
        for (node, &facts) in NodeId::enumerate(self.outputs(outcome)) {
            if facts == CRASHED {
                ending.crashed.insert(node);
                continue;
            }
            for &fact in tables.steps.list(facts) {
                ending.model.insert(LocatedFactId { node, fact }.resolve(tables));
            }
        }
        ending
    }

    /// Returns the identifier of an outcome. If it is new, it gets this provenance.
    fn intern(
        &mut self,
        tables: &mut FairTables<'_>,
        outputs: &[List<FactId>],
        provenance: Provenance,
    ) -> Result<OutcomeId, SearchStop> {
        tables.count_work()?;
        tables.check_work()?;

        let inputs: List<AddressedFact> =
            tables.ask(TableQuery::InputsTaken { adversary: provenance.adversary })?;
        let id = OutcomeId(self.rows.intern(&[cast_slice(outputs), &[inputs.0]].concat()));
        let is_new = id.index() == self.count();
        if is_new {
            self.provenance.push(provenance);
        }
        Ok(id)
    }

    /// Adds the outcomes of all fair runs within a maximal fair component.
    pub(crate) fn add_maximal_component(
        &mut self,
        tables: &mut FairTables<'_>,
        graph: &LoopGraph,
        maximal: Vec<LoopEdge>,
    ) -> Result<(), SearchStop> {
        let flickering = self.add_outcome_of(tables, graph, &maximal)?;
        plant_bug!(tables.steps.mutation, ReductionBug::Steady, return Ok(()));
        if flickering.is_empty() {
            return Ok(());
        }

        // Make each flickering fact permanent in turn, and go on with what still flickers then.
        let mut seen = SliceSet::default();
        let mut stack = vec![(maximal, flickering)];
        while let Some((component, flickering)) = stack.pop() {
            for fact in flickering {
                let edges = edges_preserving(tables, &component, fact);
                for smaller in graph.fair_components(tables, &edges)? {
                    if !seen.insert(&component_key(&smaller)) {
                        continue;
                    }
                    let still_flickering = self.add_outcome_of(tables, graph, &smaller)?;
                    if !still_flickering.is_empty() {
                        stack.push((smaller, still_flickering));
                    }
                }
            }

            if self.count() >= self.limit && !stack.is_empty() {
                self.is_complete = false;
                break;
            }
        }
        Ok(())
    }

    /// Adds the outcome of a run that takes all edges of a fair component forever. Returns the
    /// facts that flicker in it.
    fn add_outcome_of(
        &mut self,
        tables: &mut FairTables<'_>,
        graph: &LoopGraph,
        component: &[LoopEdge],
    ) -> Result<Vec<LocatedFactId>, SearchStop> {
        // In a fair component, only a crashed node has no step.
        let mut outputs = vec![CRASHED; tables.node_count];
        let mut flickering = Vec::new();
        let mut is_exact = self.has_exact_paths;
        let step_outputs = StepOutputs::distinct(tables, component);
        for of_node in step_outputs.chunk_by(|step, next| step.node == next.node) {
            let node = of_node[0].node;
            outputs[node] = permanent_facts(tables, of_node, &mut flickering);
            // A real run has to deliver the dead messages, which it can do in place of idle steps.
            if !has_idle_step(tables, component, node) {
                is_exact = false;
            }
        }

        let adversary = graph.state(component[0].from).adversary;
        let id =
            self.intern(tables, &outputs, Provenance { adversary, ..Provenance::default() })?;
        let provenance = &mut self.provenance[id];
        if is_exact {
            provenance.is_exact = true;
        }
        if provenance.components.len() < MAX_REPLAYED_COMPONENTS {
            provenance.components.push(component.to_vec());
        }
        Ok(flickering)
    }

    /// Adds the images of all outcomes under the [symmetries](super::symmetry). Beyond `limit`
    /// outcomes, it adds only those that give some node a set of facts which it has in no other.
    pub(crate) fn add_images(
        &mut self,
        tables: &mut FairTables<'_>,
        limit: usize,
    ) -> Result<(), SearchStop> {
        plant_bug!(tables.steps.mutation, ReductionBug::OutcomeImages, return Ok(()));

        if tables.swaps().is_empty() {
            return Ok(());
        }

        let mut seen: FxHashSet<(usize, List<FactId>)> = OutcomeId::range(self.count())
            .flat_map(|outcome| self.outputs(outcome).iter().copied().enumerate())
            .collect();

        // New images join the end of the table, so the loop applies the swaps to them too. The
        // swaps generate all permutations, so no image of a node's facts is missed.
        let mut index = 0;
        while index < self.count() {
            tables.steps.budget.check()?;
            for swap in tables.swaps() {
                let preimage = Preimage { outcome: OutcomeId::new(index), swap };
                let outputs = self.renamed_outputs(tables, preimage);
                let seen_before = seen.len();
                seen.extend(outputs.iter().copied().enumerate());
                if self.count() <= limit || seen.len() > seen_before {
                    self.add_image(tables, preimage, &outputs)?;
                } else {
                    self.is_complete = false;
                }
            }
            index += 1;
        }
        Ok(())
    }

    fn renamed_outputs(
        &self,
        tables: &mut FairTables<'_>,
        preimage: Preimage,
    ) -> Vec<List<FactId>> {
        let Preimage { outcome, swap } = preimage;
        let mut outputs = vec![CRASHED; tables.node_count];
        for (node, &facts) in NodeId::enumerate(self.outputs(outcome)) {
            if facts != CRASHED {
                outputs[tables.renamed_node(swap, node)] = tables.renamed_facts(swap, facts);
            }
        }
        outputs
    }

    fn add_image(
        &mut self,
        tables: &mut FairTables<'_>,
        preimage: Preimage,
        outputs: &[List<FactId>],
    ) -> Result<(), SearchStop> {
        let Preimage { outcome, swap } = preimage;
        let original = &self.provenance[outcome];
        let provenance = Provenance {
            adversary: tables.renamed_adversary(swap, original.adversary),
            renamed_from: Some(preimage),
            is_exact: original.is_exact,
            ..Provenance::default()
        };
        self.intern(tables, outputs, provenance)?;
        Ok(())
    }
}

/// Returns words that identify a component.
fn component_key(component: &[LoopEdge]) -> Vec<u32> {
    component.iter().flat_map(|edge| [edge.from.0, edge.transition.0]).collect()
}
