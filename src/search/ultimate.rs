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
//! transitions that keep some further facts. [`analyse`] finds out, fact by fact and exactly, which
//! facts are in every model, and which are in some model. It lists the models themselves up to a
//! given number.
//!
//! If a column merges, a run has a value for each cell that becomes permanently true: the greatest
//! one that the cell never falls below from some step on (lattices §3). [`keeping`] restricts a
//! component to the steps with at least a given value. Let c be the value of a component, and let a
//! run in it have another value u. Then u is greater than c, and has a part that is not below c.
//! All steps of the run have at least this part, so the restriction by it leaves a component with
//! another value than c. So the parts decide whether there is another model. They find all models
//! if there are fewer than the given number.
//!
//! A fact belongs to a node, so a model consists of one set of output facts per node. The system
//! numbers these sets. A model is stored as a row of these numbers until its facts are needed. This
//! matters because large systems have a component, and often a model, for every second state.

pub mod fairness;
pub mod lasso;
mod rates;
pub mod timely;

use crate::system::{BufferId, Choice, Explorable, NO_OUTPUTS, NodeId, Output, OutputSet, Stop};
use crate::words::Slices;
use fairness::{Component, Region};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// The facts that become permanently true in the fair runs of a region, and the ultimate models.
#[derive(Debug)]
pub struct Analysis {
    /// The facts that become permanently true in every fair run, sorted.
    pub certain: Vec<Output>,
    /// The facts that become permanently true in some fair run, sorted. If a column merges and not
    /// all models were found, some of its values can be missing.
    pub possible: Vec<Output>,
    /// The distinct ultimate models found.
    pub models: Models,
    /// The number of maximal fair components. It is 0 only if a limit ended the exploration of the
    /// region.
    pub components: usize,
    /// The `finally` properties that some fair run of the region violates, each with a state that
    /// such a run visits infinitely often. If states contain snapshots, it is the smallest one that
    /// contradicts the property.
    pub contradicted: BTreeMap<u32, u32>,
}

impl Analysis {
    /// Returns the facts that become permanently true in some fair runs but not in others, sorted.
    pub fn contested(&self) -> Vec<Output> {
        self.possible
            .iter()
            .filter(|output| self.certain.binary_search(output).is_err())
            .copied()
            .collect()
    }
}

/// Distinct ultimate models, in the order of their components.
#[derive(Debug)]
pub struct Models {
    /// For each model, the set of facts of each node. The inputs follow, if the system has a number
    /// for them.
    rows: Slices,
    nodes: usize,
    /// For each model, the smallest state of a component that has this model.
    first_states: Vec<u32>,
    /// Whether these are all models.
    pub complete: bool,
}

impl Models {
    fn new(region: &Region<'_>) -> Self {
        Models {
            rows: Slices::default(),
            nodes: region.system.nodes(),
            first_states: Vec::new(),
            complete: true,
        }
    }

    fn add(&mut self, region: &mut Region<'_>, model: &[OutputSet], state: u32) {
        let inputs = region.system.inputs(region.graph.states.get(state));
        let id = self.rows.intern(&[model, inputs.as_slice()].concat()) as usize;
        match self.first_states.get_mut(id) {
            Some(first) => *first = state.min(*first),
            None => self.first_states.push(state),
        }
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
    pub fn facts(&self, system: &mut dyn Explorable, model: usize) -> Vec<Output> {
        let mut facts = Vec::new();
        for (node, &set) in NodeId::range(self.nodes)
            .zip(self.rows.get(model as u32))
            .filter(|pair| *pair.1 != NO_OUTPUTS)
        {
            system.members(node, set, &mut facts);
        }
        facts.sort_unstable();
        facts
    }

    /// The number of the inputs of the runs with this model
    /// ([`Outcomes::inputs`](crate::system::Outcomes::inputs)).
    pub fn inputs(&self, model: usize) -> Option<u32> {
        self.rows.get(model as u32).get(self.nodes).copied()
    }

    /// Whether a node has stopped forever in the runs with this model, so that the model does not
    /// contain its facts.
    pub fn has_stopped(&self, model: usize, node: NodeId) -> bool {
        self.rows.get(model as u32)[node] == NO_OUTPUTS
    }

    /// Returns the facts that are in all models, and those that are in some model. Both are sorted.
    /// Models of runs in which a node has stopped say nothing about its facts.
    fn output_bounds(&self, system: &mut dyn Explorable) -> (Vec<Output>, Vec<Output>) {
        let mut certain = Vec::new();
        let mut possible = Vec::new();
        for node in NodeId::range(if self.is_empty() { 0 } else { system.nodes() }) {
            let sets = (0..self.len()).map(|model| self.rows.get(model as u32)[node]);
            let mut previous = NO_OUTPUTS;
            let sets: Vec<OutputSet> = sets
                .filter(|&set| set != NO_OUTPUTS && set != std::mem::replace(&mut previous, set))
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

/// What the steps of a component have in common.
#[derive(Debug, PartialEq, Eq)]
pub struct Common {
    /// For each node, the output facts that hold in all its steps. This is the ultimate model of a
    /// run that uses the whole component.
    pub model: Vec<OutputSet>,
    /// The output facts that hold in some steps of their node but not in all, sorted.
    pub sometimes: Vec<Output>,
}

impl Common {
    /// Whether a fact holds in all steps of its node.
    pub fn keeps(&self, system: &mut dyn Explorable, fact: Output) -> bool {
        let node = system.output_node(fact);
        let set = self.model[node];
        set != NO_OUTPUTS && has(system, node, set, fact)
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
pub fn with_model(
    region: &mut Region<'_>,
    component: Component,
    model: &[Output],
) -> Result<Option<Component>, Stop> {
    let mut open = vec![component];
    let mut seen: FxHashSet<Signature> = FxHashSet::default();
    while let Some(part) = open.pop() {
        let common = common(region, &part);
        let mut kept = Vec::new();
        for (node, &set) in NodeId::enumerate(&common.model).filter(|pair| *pair.1 != NO_OUTPUTS) {
            region.system.members(node, set, &mut kept);
        }
        // A part of this part has at least the same facts in common.
        if kept
            .iter()
            .any(|&fact| !model.iter().any(|&wanted| region.system.is_below(fact, wanted)))
        {
            continue;
        }
        let Some(&fact) = model.iter().find(|fact| !kept.contains(fact)) else {
            return Ok(Some(part));
        };
        open.extend(
            keeping(region, &part, fact)?.into_iter().filter(|part| seen.insert(signature(part))),
        );
    }
    Ok(None)
}

/// Finds the facts that become permanently true in every fair run of the region, and in some fair
/// run. Also finds the distinct ultimate models. To find more models, it examines parts of
/// components while fewer than `most_models` models are known.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn analyse(region: &mut Region<'_>, most_models: usize) -> Result<Analysis, Stop> {
    let mut tally = Tally { models: Models::new(region), most_models };
    let mut contradicted = BTreeMap::new();
    let mut components = 0;
    for states in region.strongly_connected() {
        let whole = region.component(states)?;
        for part in region.fair_parts(whole)? {
            components += 1;
            contradictions(region, &part, &mut contradicted)?;
            tally.add(region, part)?;
        }
    }
    // Every model of a component contains the component's smallest one. So the facts that are in
    // all smallest models are in all models. The restrictions of each component by one fact decide
    // which facts are possible, and all of them are among the models.
    let (certain, possible) = tally.models.output_bounds(region.system);
    Ok(Analysis { certain, possible, models: tally.models, components, contradicted })
}

/// Adds the `finally` properties that a run in a maximal fair component can violate. A fair run can
/// take all its paths infinitely often.
fn contradictions(
    region: &mut Region<'_>,
    part: &Component,
    found: &mut BTreeMap<u32, u32>,
) -> Result<(), Stop> {
    for &state in &part.states {
        for property in region.system.contradicted(region.graph.states.get(state))? {
            let first = found.entry(property).or_insert(state);
            *first = state.min(*first);
        }
    }
    Ok(())
}

struct Tally {
    models: Models,
    most_models: usize,
}

impl Tally {
    /// Adds the models of a maximal fair component. It always examines the restrictions of the
    /// component by one fact, because they decide which facts are possible. Deeper restrictions
    /// only give further models.
    fn add(&mut self, region: &mut Region<'_>, component: Component) -> Result<(), Stop> {
        let common = common(region, &component);
        self.models.add(region, &common.model, component.states[0]);
        if common.sometimes.is_empty() {
            return Ok(());
        }
        let mut seen: FxHashSet<Signature> = FxHashSet::default();
        let mut open = vec![(component, common, true)];
        while let Some((component, common, top)) = open.pop() {
            for &fact in &common.sometimes {
                if !top && self.models.len() >= self.most_models {
                    self.models.complete = false;
                    return Ok(());
                }
                for part in keeping(region, &component, fact)? {
                    if !seen.insert(signature(&part)) {
                        continue;
                    }
                    let inner = self::common(region, &part);
                    self.models.add(region, &inner.model, part.states[0]);
                    if !inner.sometimes.is_empty() {
                        open.push((part, inner, false));
                    }
                }
            }
        }
        Ok(())
    }
}

/// Returns the maximal fair components that remain if only transitions that keep `fact` are
/// allowed. A transition keeps `fact` if it is a step of another node, or if `fact` holds in the
/// step.
///
/// # Errors
/// Returns an error if a limit is reached or a local step fails.
pub fn keeping(
    region: &mut Region<'_>,
    component: &Component,
    fact: Output,
) -> Result<Vec<Component>, Stop> {
    let node = region.system.output_node(fact);
    let mut holds: FxHashMap<u32, bool> = FxHashMap::default();
    let edges = component
        .edges
        .iter()
        .filter(|edge| {
            edge.choice.node != node
                || *holds
                    .entry(edge.outputs)
                    .or_insert_with(|| keeps(region.system, node, edge.outputs, fact))
        })
        .copied()
        .collect();
    region.fair_parts(Component { states: component.states.clone(), edges })
}

/// Identifies the transitions of a part, each by its state, node, inbox and remaining buffer.
type Signature = Vec<(u32, NodeId, u32, BufferId)>;

fn signature(part: &Component) -> Signature {
    let edges = part.edges.iter().map(|edge| (part.states[edge.from as usize], edge.choice));
    edges.map(|(state, Choice { node, inbox, rest, .. })| (state, node, inbox, rest)).collect()
}

/// Finds the facts that hold in all steps of their node in `component`, and those that hold in some
/// but not in all. Every node that has not stopped must take a step in `component`.
pub fn common(region: &mut Region<'_>, component: &Component) -> Common {
    let mut steps: Vec<(NodeId, OutputSet)> =
        component.edges.iter().map(|edge| (edge.choice.node, edge.outputs)).collect();
    steps.sort_unstable();
    steps.dedup();
    let mut common = Common { model: Vec::new(), sometimes: Vec::new() };
    let mut always = Vec::new();
    let mut sets = Vec::new();
    for group in steps.chunk_by(|a, b| a.0 == b.0) {
        let node = group[0].0;
        // Only nodes that have stopped take no step.
        common.model.resize(node.index(), NO_OUTPUTS);
        sets.clear();
        sets.extend(group.iter().map(|&(_, set)| set));
        let bounds = region.system.common_outputs(node, &sets);
        common.model.push(bounds.intersection);
        region.system.members(node, bounds.intersection, &mut always);
        region.system.members(node, bounds.union, &mut common.sometimes);
    }
    common.model.resize(region.system.nodes(), NO_OUTPUTS);
    always.sort_unstable();
    common.sometimes.retain(|fact| always.binary_search(fact).is_err());
    common.sometimes.sort_unstable();
    common
}

/// Whether a fact holds in a step with these output facts.
fn keeps(system: &mut dyn Explorable, node: NodeId, set: OutputSet, fact: Output) -> bool {
    let mut facts = Vec::new();
    system.members(node, set, &mut facts);
    facts.into_iter().any(|held| system.is_below(fact, held))
}

/// Whether a set of output facts at `node` contains a fact.
pub fn has(system: &mut dyn Explorable, node: NodeId, set: OutputSet, fact: Output) -> bool {
    let mut facts = Vec::new();
    system.members(node, set, &mut facts);
    facts.contains(&fact)
}
