//! Finds the ultimate models of the fair runs of an explored system (semantics §3). An ultimate
//! model is the set of output facts that become permanently true in a run.
//!
//! From some time on, a fair run stays in one fair component E ([`fairness`]), and uses all of it
//! forever. A fact becomes permanently true in the run if it holds in *every* step of its node in
//! E. Facts hold in steps, that is in transitions, not in states. So the ultimate models are the
//! sets U(E) of these facts, for all fair components E.
//!
//! For a maximal fair component C, U(C) is the smallest model of all parts of C. Every other model
//! belongs to a smaller part. It is U(C') for a maximal fair component C' of C, restricted to the
//! transitions that keep some further facts. [`analyze_fair_runs`] finds out, fact by fact and
//! exactly, which facts are in every model, and which are in some model. It lists the models
//! themselves up to a given number.
//!
//! **Example.** Node `a` sends `ping` to node `b` forever, and the output `busy` holds in exactly
//! the steps of `b` that receive one. The maximal fair component has steps of `b` with and without
//! a ping, so its model is empty. Restricting it to the transitions that keep `busy` removes the
//! idle steps of `b`. The rest is still fair, so {`busy`} is a second model.
//!
//! **Lattices.** If a column merges, a run has a value for each cell that becomes permanently true:
//! the greatest one that the cell never falls below from some step on (lattices §3).
//! [`fair_parts_keeping`] restricts a component to the steps with at least a given value. The
//! values to try are the *pieces* into which
//! [`common_outputs`](crate::system::SystemOutcomes::common_outputs) splits the values of the
//! steps. They suffice for this reason. Let c be the permanent value of a cell in a component, and
//! let a run in the component have another value u. Then u is greater than c, and has a piece that
//! is not below c. Every step that the run repeats has at least this piece, so restricting the
//! component to such steps leaves a component with a value other than c. So the pieces decide
//! whether there is another model, and they find all models if there are fewer than `max_models`.
//!
//! **Representation.** A fact belongs to a node, so a model consists of one set of output facts per
//! node. The system numbers these sets. A model is stored as a row of these numbers until its facts
//! are needed. This matters because large systems have a component, and often a model, for every
//! second state.

mod adjacency;
pub mod fairness;
pub mod lasso;
mod rates;
pub mod timely;

use crate::system::{
    Explorable, NO_OUTPUTS, NodeId, OutputNumber, OutputSet, TransitionChoice, TransitionError,
};
use crate::words::SliceInterner;
use fairness::{GraphComponent, GraphRegion};
use itertools::Itertools;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// The facts that become permanently true in the fair runs of a region, and the ultimate models.
#[derive(Debug)]
pub struct FairRunAnalysis {
    /// The facts that become permanently true in every fair run, sorted.
    pub certain: Vec<OutputNumber>,
    /// The facts that become permanently true in some fair run, sorted. If a column merges and not
    /// all models were found, some of its values can be missing.
    pub possible: Vec<OutputNumber>,
    /// The distinct ultimate models found.
    pub models: UltimateModels,
    /// The number of maximal fair components. It is 0 only if a limit ended the exploration of the
    /// region.
    pub components: usize,
    /// The `finally` properties that some fair run of the region violates, each with a state that
    /// such a run visits infinitely often. If states contain snapshots, it is the smallest one that
    /// contradicts the property.
    pub contradicted: BTreeMap<u32, u32>,
}

impl FairRunAnalysis {
    /// Returns the facts that become permanently true in some fair runs but not in others, sorted.
    pub fn contested(&self) -> Vec<OutputNumber> {
        self.possible
            .iter()
            .filter(|output| self.certain.binary_search(output).is_err())
            .copied()
            .collect()
    }
}

/// Distinct ultimate models, in the order of their components.
#[derive(Debug)]
pub struct UltimateModels {
    /// A row for each model: the [`OutputSet`] of each node, followed by [`Self::inputs`] if models
    /// are grouped by inputs.
    rows: SliceInterner,
    nodes: usize,
    /// For each model, the smallest state of a component that has this model.
    first_states: Vec<u32>,
    /// Whether these are all models.
    pub complete: bool,
}

impl UltimateModels {
    fn new(region: &GraphRegion<'_>) -> Self {
        UltimateModels {
            rows: SliceInterner::default(),
            nodes: region.system.nodes(),
            first_states: Vec::new(),
            complete: true,
        }
    }

    /// Records the model of a component whose smallest state is `state`.
    fn add(&mut self, region: &mut GraphRegion<'_>, model: &[OutputSet], state: u32) {
        let inputs = region.system.inputs(region.graph.states.get(state));
        let row = [model, inputs.as_slice()].concat();
        let id = self.rows.intern(&row) as usize;
        match self.first_states.get_mut(id) {
            Some(first) => *first = state.min(*first),
            None => self.first_states.push(state),
        }
    }

    /// Adds the models of a maximal fair component. It always examines the restrictions of the
    /// component by one fact, because they decide which facts are possible. Deeper restrictions
    /// only give further models, so they end once `max_models` are known.
    fn add_component(
        &mut self,
        region: &mut GraphRegion<'_>,
        component: GraphComponent,
        max_models: usize,
    ) -> Result<(), TransitionError> {
        let outputs = component_outputs(region, &component);
        self.add(region, &outputs.model, component.states[0]);
        if outputs.sometimes.is_empty() {
            return Ok(());
        }

        let mut parts = PartWorklist::default();
        for &fact in &outputs.sometimes {
            self.add_parts_keeping(region, &component, fact, &mut parts)?;
        }
        drop(component);

        while let Some((part, part_outputs)) = parts.pending.pop() {
            for &fact in &part_outputs.sometimes {
                if self.len() >= max_models {
                    self.complete = false;
                    return Ok(());
                }
                self.add_parts_keeping(region, &part, fact, &mut parts)?;
            }
        }
        Ok(())
    }

    /// Restricts `component` to the transitions that keep `fact`. Adds the models of the new fair
    /// parts, and queues the parts that can be restricted further.
    fn add_parts_keeping(
        &mut self,
        region: &mut GraphRegion<'_>,
        component: &GraphComponent,
        fact: OutputNumber,
        parts: &mut PartWorklist,
    ) -> Result<(), TransitionError> {
        for part in fair_parts_keeping(region, component, fact)? {
            if !parts.seen.insert(edge_keys(&part)) {
                continue;
            }
            let outputs = component_outputs(region, &part);
            self.add(region, &outputs.model, part.states[0]);
            if !outputs.sometimes.is_empty() {
                parts.pending.push((part, outputs));
            }
        }
        Ok(())
    }

    /// The set of output facts of each node in a model.
    fn output_sets(&self, model: usize) -> &[OutputSet] {
        &self.rows.get(model as u32)[..self.nodes]
    }

    /// The number of models found.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether no model was found.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the facts of a model, sorted. `system` must be the system that was analyzed.
    pub fn facts(&self, system: &mut dyn Explorable, model: usize) -> Vec<OutputNumber> {
        let mut facts = model_facts(system, self.output_sets(model));
        facts.sort_unstable();
        facts
    }

    /// Identifies the inputs of the runs with this model
    /// ([`SystemOutcomes::inputs`](crate::system::SystemOutcomes::inputs)).
    pub fn inputs(&self, model: usize) -> Option<u32> {
        self.rows.get(model as u32).get(self.nodes).copied()
    }

    /// Whether a node has stopped forever in the runs with this model, so that the model does not
    /// contain its facts.
    pub fn has_stopped(&self, model: usize, node: NodeId) -> bool {
        self.output_sets(model)[node] == NO_OUTPUTS
    }

    /// Returns the facts that are in all models, and those that are in some model. Both are sorted.
    /// Models of runs in which a node has stopped say nothing about its facts.
    fn certain_and_possible(
        &self,
        system: &mut dyn Explorable,
    ) -> (Vec<OutputNumber>, Vec<OutputNumber>) {
        let mut certain = Vec::new();
        let mut possible = Vec::new();
        for node in NodeId::range(self.nodes) {
            let sets: Vec<OutputSet> = (0..self.len())
                .map(|model| self.output_sets(model)[node])
                .filter(|&set| set != NO_OUTPUTS)
                .dedup()
                .collect();
            if sets.is_empty() {
                continue;
            }
            let bounds = system.output_bounds(node, &sets);
            system.members(node, bounds.intersection, &mut certain);
            system.members(node, bounds.union, &mut possible);
        }

        certain.sort_unstable();
        possible.sort_unstable();
        (certain, possible)
    }

    /// The smallest state of a component with this model. It is the one that is nearest to the
    /// initial state.
    pub fn first_state(&self, model: usize) -> u32 {
        self.first_states[model]
    }

    /// Returns the two distinct models that are nearest to the initial state, if there are two.
    pub fn nearest_two(&self) -> Option<(usize, usize)> {
        let key = |&model: &usize| (self.first_states[model], model);
        let first = (0..self.len()).min_by_key(key)?;
        let second = (0..self.len()).filter(|&model| model != first).min_by_key(key)?;
        Some((first, second))
    }
}

/// The parts of one maximal fair component that were found so far.
#[derive(Default)]
struct PartWorklist {
    seen: FxHashSet<Vec<EdgeKey>>,
    /// The parts that have yet to be restricted further.
    pending: Vec<(GraphComponent, ComponentOutputs)>,
}

/// The output facts that hold in the steps of a component.
#[derive(Debug, PartialEq, Eq)]
pub struct ComponentOutputs {
    /// For each node, the output facts that hold in all its steps. This is the ultimate model of a
    /// run that uses the whole component.
    pub model: Vec<OutputSet>,
    /// The output facts that hold in some steps of their node but not in all, sorted.
    pub sometimes: Vec<OutputNumber>,
}

impl ComponentOutputs {
    /// Whether a fact holds in all steps of its node.
    pub fn always_holds(&self, system: &mut dyn Explorable, fact: OutputNumber) -> bool {
        let node = system.output_node(fact);
        let set = self.model[node];
        set != NO_OUTPUTS && set_contains(system, node, set, fact)
    }
}

/// Finds a part of `component` whose ultimate model is `model`, which must be sorted. It may be
/// `component` itself. Returns `None` if there is no such part.
///
/// The search covers all possible runs. If a fair run in `component` has this ultimate model, it
/// stays in one of the checked parts forever.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn find_part_with_model(
    region: &mut GraphRegion<'_>,
    component: GraphComponent,
    model: &[OutputNumber],
) -> Result<Option<GraphComponent>, TransitionError> {
    let mut worklist = vec![component];
    let mut seen = FxHashSet::default();
    while let Some(part) = worklist.pop() {
        let outputs = component_outputs(region, &part);
        let permanent = model_facts(region.system, &outputs.model);

        // Restricting a part only adds permanent facts, so an unwanted one never goes away.
        let is_wanted =
            |&fact: &OutputNumber| model.iter().any(|&wanted| region.system.is_below(fact, wanted));
        if !permanent.iter().all(is_wanted) {
            continue;
        }

        let Some(&missing) = model.iter().find(|fact| !permanent.contains(fact)) else {
            return Ok(Some(part));
        };
        for restricted in fair_parts_keeping(region, &part, missing)? {
            if seen.insert(edge_keys(&restricted)) {
                worklist.push(restricted);
            }
        }
    }
    Ok(None)
}

/// Returns the facts of a model that is given as one set for each node. They are not sorted.
fn model_facts(system: &mut dyn Explorable, model: &[OutputSet]) -> Vec<OutputNumber> {
    let mut facts = Vec::new();
    for (node, &set) in NodeId::enumerate(model) {
        if set != NO_OUTPUTS {
            system.members(node, set, &mut facts);
        }
    }
    facts
}

/// Finds the facts that become permanently true in every fair run of the region, and in some fair
/// run. Also finds the distinct ultimate models. To find more models, it examines parts of
/// components while fewer than `max_models` models are known.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn analyze_fair_runs(
    region: &mut GraphRegion<'_>,
    max_models: usize,
) -> Result<FairRunAnalysis, TransitionError> {
    let mut models = UltimateModels::new(region);
    let mut contradicted = BTreeMap::new();
    let mut components = 0;
    for states in region.strongly_connected() {
        let whole = region.component(states)?;
        for part in region.fair_parts(whole)? {
            components += 1;
            add_contradicted(region, &part, &mut contradicted)?;
            models.add_component(region, part, max_models)?;
        }
    }
    tracing::debug!(components, models = models.len(), "analyzed the fair components");

    // Every model of a component contains the component's smallest one. So the facts that are in
    // all smallest models are in all models. The restrictions of each component by one fact decide
    // which facts are possible, and all of them are among the models.
    let (certain, possible) = models.certain_and_possible(region.system);
    Ok(FairRunAnalysis { certain, possible, models, components, contradicted })
}

/// Adds the `finally` properties that a run in a maximal fair component can violate. One state that
/// contradicts a property is enough, because some fair run visits all states of the component
/// infinitely often.
fn add_contradicted(
    region: &mut GraphRegion<'_>,
    part: &GraphComponent,
    first_states: &mut BTreeMap<u32, u32>,
) -> Result<(), TransitionError> {
    for &state in &part.states {
        for property in region.system.contradicted(region.graph.states.get(state))? {
            let first = first_states.entry(property).or_insert(state);
            *first = state.min(*first);
        }
    }
    Ok(())
}

/// Returns the maximal fair components that remain if only transitions that keep `fact` are
/// allowed. A transition keeps `fact` if it is a step of another node, or if `fact` holds in the
/// step.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn fair_parts_keeping(
    region: &mut GraphRegion<'_>,
    component: &GraphComponent,
    fact: OutputNumber,
) -> Result<Vec<GraphComponent>, TransitionError> {
    let node = region.system.output_node(fact);
    let mut cache: FxHashMap<OutputSet, bool> = FxHashMap::default();
    let mut holds_in =
        |set| *cache.entry(set).or_insert_with(|| set_implies(region.system, node, set, fact));

    let mut edges = Vec::new();
    for edge in &component.edges {
        if edge.choice.node != node || holds_in(edge.outputs) {
            edges.push(*edge);
        }
    }
    region.fair_parts(GraphComponent { states: component.states.clone(), edges })
}

/// Identifies a transition independently of the part that contains it.
#[derive(PartialEq, Eq, Hash)]
struct EdgeKey {
    source: u32,
    choice: TransitionChoice,
}

/// Identifies a part, which restrictions in different orders can reach more than once.
fn edge_keys(part: &GraphComponent) -> Vec<EdgeKey> {
    let mut keys = Vec::with_capacity(part.edges.len());
    for edge in &part.edges {
        keys.push(EdgeKey { source: part.source(edge), choice: edge.choice });
    }
    keys
}

/// Finds the facts that hold in all steps of their node in `component`, and those that hold in some
/// but not in all. Every node that has not stopped must take a step in `component`.
pub fn component_outputs(
    region: &mut GraphRegion<'_>,
    component: &GraphComponent,
) -> ComponentOutputs {
    let mut steps: Vec<(NodeId, OutputSet)> =
        component.edges.iter().map(|edge| (edge.choice.node, edge.outputs)).collect();
    steps.sort_unstable();
    steps.dedup();

    // Nodes that have stopped take no step, and so keep `NO_OUTPUTS`.
    let mut model = vec![NO_OUTPUTS; region.system.nodes()];
    let mut always = Vec::new();
    let mut sometimes = Vec::new();
    let mut sets = Vec::new();
    for node_steps in steps.chunk_by(|(left, _), (right, _)| left == right) {
        let (node, _) = node_steps[0];
        sets.clear();
        sets.extend(node_steps.iter().map(|&(_, set)| set));

        let bounds = region.system.common_outputs(node, &sets);
        model[node] = bounds.intersection;
        region.system.members(node, bounds.intersection, &mut always);
        region.system.members(node, bounds.union, &mut sometimes);
    }

    always.sort_unstable();
    sometimes.retain(|fact| always.binary_search(fact).is_err());
    sometimes.sort_unstable();
    ComponentOutputs { model, sometimes }
}

/// Whether a set of output facts at `node` contains `fact`, or a greater value of the same cell.
fn set_implies(
    system: &mut dyn Explorable,
    node: NodeId,
    set: OutputSet,
    fact: OutputNumber,
) -> bool {
    let mut facts = Vec::new();
    system.members(node, set, &mut facts);
    facts.into_iter().any(|held| system.is_below(fact, held))
}

/// Whether a set of output facts at `node` contains a fact.
fn set_contains(
    system: &mut dyn Explorable,
    node: NodeId,
    set: OutputSet,
    fact: OutputNumber,
) -> bool {
    let mut facts = Vec::new();
    system.members(node, set, &mut facts);
    facts.contains(&fact)
}
