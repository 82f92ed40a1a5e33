//! Label inference (Blazes, §V, <https://arxiv.org/abs/1309.3324>).
//!
//! By an [`InferenceRule`], a path turns the label of its input into a *contribution* to its
//! output. An output joins the contributions of its paths, and a stream joins the labels of its
//! producers. All these functions are monotonic in the order of [`StreamLabel`], which has finite
//! height, so raising labels until none changes gives the least fixpoint.
//!
//! All streams on a cycle get the most severe label of the cycle, as in the paper. None of them is
//! sealed, because the last punctuation of a partition (the message that declares it complete)
//! would have to wait for itself.
//!
//! # Example
//!
//! Two replicas of a reporter store clicks (a path `CW`), and answer queries for the number of
//! clicks of a campaign (a path `OR[campaign]`). Both inputs are `Async`. A query may overtake a
//! click at one replica but not at the other, so the answers are `Inst`. If the clicks are sealed
//! by `campaign`, each replica can delay a query until its campaign is complete. The read is then
//! *protected*, and the answers are `Async`.
//!
//! # Corrections
//!
//! The paper's rules miss some races, so ours differ in six ways:
//!
//! 1. *Protection.* A read whose answer depends on order is harmless if the partition that it reads
//!    is complete. The paper requires one compatible seal among the labels at the output. But a
//!    read sees what *all* writing paths of the component have written. So each of their inputs
//!    needs a compatible seal. If no path writes, the inputs themselves race, so all of them need
//!    one.
//! 2. *Protection of writes.* A compatible seal makes an order-sensitive write deterministic only
//!    if no other write can be seen in between. So the path of the write needs the same protection.
//! 3. *A compatible seal is consumed.* An order-sensitive path sends its output for a complete
//!    partition after the punctuation. Nothing says that another punctuation follows, so the output
//!    is `Async`.
//! 4. *A seal on queries does not seal answers.* The paper keeps the label of a sealed input of a
//!    read path. But the seal only says when the queries are complete, and not the state that
//!    they read. So the input counts as `Async`.
//! 5. *Different contents stay different.* A protected read of a `Run` stream answers different
//!    queries in different runs. The paper's rule ignores that.
//! 6. *A key survives a confluent path only if the path keeps its columns, one to one.* If a
//!    projection drops the key, or maps two partitions to one, no seal remains.

mod rules;
mod topology;

pub use rules::InferenceRule;

use crate::flow::graph::{ColumnSet, ComponentPath, FlowGraph, PathId, Port};
use crate::flow::keys::is_compatible;
use crate::flow::label::StreamLabel;
use rules::PathContext;
use std::collections::{BTreeMap, BTreeSet};
use topology::Topology;

/// How messages to a component are ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum InputOrder {
    /// Messages arrive in any order.
    Free,
    /// All replicas agree on one order, which may differ from run to run.
    Agreed,
    /// The order is fixed before messages are sent. It is the same for all replicas in all runs.
    Fixed,
}

/// The seals of all streams, and the order of messages to all components.
#[derive(Debug, Clone)]
pub struct Coordination {
    /// For each stream, the key by which it is sealed.
    pub seals: Vec<Option<ColumnSet>>,
    /// For each component, the order of its messages.
    pub orders: Vec<InputOrder>,
}

impl Coordination {
    /// Returns only the coordination that the graph declares: its seals, and no ordering.
    pub fn declared(graph: &FlowGraph) -> Self {
        Coordination {
            seals: graph.streams.iter().map(|stream| stream.seal.clone()).collect(),
            orders: vec![InputOrder::Free; graph.components.len()],
        }
    }
}

/// One step of a derivation: a path turns the label of its input into a contribution to its output.
#[derive(Debug, Clone)]
pub struct InferenceStep {
    /// The path that the step is about.
    pub path: PathId,
    /// The label of the input.
    pub input: StreamLabel,
    /// The rule that applies.
    pub rule: InferenceRule,
    /// The contribution to the output. It takes into account whether the output is replicated.
    pub contribution: StreamLabel,
}

/// The labels of a graph, and their derivation.
#[derive(Debug, Clone)]
pub struct Labelling {
    /// The label of each stream.
    pub labels: Vec<StreamLabel>,
    /// One step for each path, in the order of components and paths. A later step replaces an
    /// earlier one only if it changes the contribution or has a harmless input, so an anomaly that
    /// returns around a cycle is not given as its own reason.
    pub steps: Vec<InferenceStep>,
    /// The paths that create an anomaly from a harmless label.
    pub races: BTreeSet<PathId>,
    /// The streams of each cycle, in ascending order.
    pub cycles: Vec<Vec<usize>>,
}

impl Labelling {
    /// Returns the most severe label, or `None` without streams.
    pub fn worst(&self) -> Option<&StreamLabel> {
        self.labels.iter().max()
    }
}

/// Labels all streams of a graph, assuming the given seals and orders.
pub fn infer(graph: &FlowGraph, coordination: &Coordination) -> Labelling {
    let wirings: Vec<Wiring> =
        (0..graph.components.len()).map(|component| Wiring::new(graph, component)).collect();
    let Topology { component_order, cycles } = Topology::new(graph);

    let mut inference = Inference::new(graph, coordination);
    loop {
        let old_labels = inference.labels.clone();
        for &component in &component_order {
            inference.label_outputs(component, &wirings[component]);
        }
        for cycle in &cycles {
            inference.label_cycle(cycle);
        }
        if inference.labels == old_labels {
            break;
        }
    }

    // No label is missing in a graph that was read or derived, because each of its streams is
    // reachable from an external one.
    let labels =
        inference.labels.into_iter().map(|label| label.unwrap_or(StreamLabel::Async)).collect();
    Labelling {
        labels,
        steps: inference.steps.into_values().collect(),
        races: inference.races,
        cycles,
    }
}

/// The state of the fixpoint iteration.
struct Inference<'a> {
    graph: &'a FlowGraph,
    coordination: &'a Coordination,
    /// The label of each stream. `None`, the bottom element, means that no data has reached it yet.
    labels: Vec<Option<StreamLabel>>,
    steps: BTreeMap<PathId, InferenceStep>,
    races: BTreeSet<PathId>,
}

impl<'a> Inference<'a> {
    /// Starts with labels on the external streams only.
    fn new(graph: &'a FlowGraph, coordination: &'a Coordination) -> Self {
        let mut labels = vec![None; graph.streams.len()];
        for (index, stream) in graph.streams.iter().enumerate() {
            if stream.external {
                labels[index] =
                    Some(with_seal(StreamLabel::Async, coordination.seals[index].as_ref()));
            }
        }
        Inference { graph, coordination, labels, steps: BTreeMap::new(), races: BTreeSet::new() }
    }

    /// Raises the labels of the streams that a component produces.
    fn label_outputs(&mut self, component: usize, wiring: &Wiring) {
        let mut outputs = vec![None; wiring.output_streams.len()];
        for step in self.steps_through(component, wiring) {
            let output = self.graph.path(step.path).to;
            raise(&mut outputs[output], step.contribution.clone());
            self.record(step);
        }

        for (label, streams) in outputs.iter().zip(&wiring.output_streams) {
            let Some(label) = label else { continue };
            for &stream in streams {
                let seal = self.coordination.seals[stream].as_ref();
                raise(&mut self.labels[stream], with_seal(label.clone(), seal));
            }
        }
    }

    /// Gives all streams of a cycle its most severe label, and at least `Async`.
    fn label_cycle(&mut self, cycle: &[usize]) {
        let Some(worst) = self.joined_label(cycle) else { return };
        let label = worst.max(StreamLabel::Async);
        for &stream in cycle {
            self.labels[stream] = Some(label.clone());
        }
    }

    fn joined_label(&self, streams: &[usize]) -> Option<StreamLabel> {
        streams.iter().filter_map(|&stream| self.labels[stream].clone()).reduce(StreamLabel::join)
    }

    /// Applies the rules to each path of a component whose input has a label.
    fn steps_through(&self, component: usize, wiring: &Wiring) -> Vec<InferenceStep> {
        let inputs: Vec<Option<StreamLabel>> =
            wiring.input_streams.iter().map(|streams| self.joined_label(streams)).collect();

        let mut steps = Vec::new();
        for (index, path) in self.graph.components[component].paths.iter().enumerate() {
            let Some(input) = inputs[path.from].clone() else { continue };
            let context = PathContext {
                path,
                is_protected: self.is_protected(path, wiring, &inputs),
                is_replicated: wiring.is_replicated[path.to],
                order: self.coordination.orders[component],
            };
            let (rule, contribution) = context.apply_rules(&input);
            steps.push(InferenceStep {
                path: PathId { component, index },
                input,
                rule,
                contribution,
            });
        }
        steps
    }

    /// Returns whether all racing inputs of a path have a compatible seal (corrections 1 and 2). An
    /// input races if it can affect what the path sees, and a seal is compatible if the columns of
    /// the path's gate determine its key.
    fn is_protected(
        &self,
        path: &ComponentPath,
        wiring: &Wiring,
        inputs: &[Option<StreamLabel>],
    ) -> bool {
        let Some(gate) = &path.annotation.gate else { return false };
        let racing_inputs = path.racing_inputs.as_ref().unwrap_or(&wiring.default_racing_inputs);
        racing_inputs.iter().all(|&input| match &inputs[input] {
            // Labels only rise, so we must be optimistic until the input has one.
            None => true,
            Some(StreamLabel::Seal(key)) => is_compatible(gate, key, &self.graph.injective),
            Some(_) => false,
        })
    }

    /// Records a step for [`Labelling::races`] and [`Labelling::steps`].
    fn record(&mut self, step: InferenceStep) {
        let has_harmless_input = !step.input.is_anomaly();
        if step.rule.is_race() && has_harmless_input {
            self.races.insert(step.path);
        }

        let previous = self.steps.get(&step.path);
        let has_changed =
            previous.is_none_or(|previous| previous.contribution != step.contribution);
        if has_changed || has_harmless_input {
            self.steps.insert(step.path, step);
        }
    }
}

/// Joins `label` into `target`.
fn raise(target: &mut Option<StreamLabel>, label: StreamLabel) {
    *target = match target.take() {
        Some(old) => Some(old.join(label)),
        None => Some(label),
    };
}

/// Applies a stream's seal to its label. A seal has no effect on contents that depend on order.
fn with_seal(label: StreamLabel, seal: Option<&ColumnSet>) -> StreamLabel {
    match seal {
        Some(key) if !label.is_anomaly() => StreamLabel::Seal(key.clone()),
        _ => label,
    }
}

/// How one component is connected, computed once for all rounds.
struct Wiring {
    /// For each input, the streams that feed it.
    input_streams: Vec<Vec<usize>>,
    /// For each output, the streams that it feeds.
    output_streams: Vec<Vec<usize>>,
    /// For each output, whether several replicas may produce it.
    is_replicated: Vec<bool>,
    default_racing_inputs: Vec<usize>,
}

impl Wiring {
    fn new(graph: &FlowGraph, component: usize) -> Self {
        let definition = &graph.components[component];
        let mut input_streams = vec![Vec::new(); definition.inputs.len()];
        let mut output_streams = vec![Vec::new(); definition.outputs.len()];
        for (index, stream) in graph.streams.iter().enumerate() {
            for port in stream.to.iter().filter(|port| port.component == component) {
                input_streams[port.interface].push(index);
            }
            for port in stream.from.iter().filter(|port| port.component == component) {
                output_streams[port.interface].push(index);
            }
        }

        let is_replicated = (0..definition.outputs.len())
            .map(|interface| graph.is_replicated(Port { component, interface }))
            .collect();
        Wiring {
            input_streams,
            output_streams,
            is_replicated,
            default_racing_inputs: definition.default_racing_inputs(),
        }
    }
}
