//! Infers the labels of all streams: along paths, at outputs, and on cycles (Blazes, §V).
//!
//! A path turns the label of its input into a contribution to its output ([`contribution`]). An
//! output takes the most severe contribution ([`reconciled`]). A stream joins the labels of its
//! producers. All these functions are monotone in the order of [`Label`], which has finite height.
//! So labels are raised until none changes, which gives the least solution.
//!
//! All streams on a cycle get the most severe label of the cycle, as in the paper. None of them is
//! sealed, because the last punctuation of a partition would have to wait for itself.
//!
//! **Corrections.** The paper's rules miss some races. These rules do not:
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
//! 4. *A seal on questions does not seal answers.* The paper keeps the label of a sealed input of a
//!    read path. But the seal only says when the questions are complete, and not the state that
//!    they read. So the input counts as `Async`.
//! 5. *Different contents stay different.* A protected read of a `Run` stream answers different
//!    questions in different runs. The paper's rule ignores that.
//! 6. *A key survives a confluent path only if the path keeps its columns, one to one.* If a
//!    projection drops the key, or maps two partitions to one, no seal remains.

use crate::flow::graph::{Graph, Key, Path, Port};
use crate::flow::keys::compatible;
use crate::flow::label::Label;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use std::collections::{BTreeMap, BTreeSet};

/// How messages to a component are ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// Messages arrive in any order.
    Free,
    /// All copies agree on one order, which may differ from run to run.
    Agreed,
    /// The order is fixed before messages are sent. It is the same for all copies in all runs.
    Fixed,
}

/// The seals of all streams, and the order of messages to all components.
#[derive(Debug, Clone)]
pub struct Coordination {
    /// For each stream, the key by which it is sealed.
    pub seals: Vec<Option<Key>>,
    /// For each component, the order of its messages.
    pub orders: Vec<Order>,
}

impl Coordination {
    /// Returns the seals of the description, without any order.
    pub fn none(graph: &Graph) -> Self {
        Coordination {
            seals: graph.streams.iter().map(|stream| stream.seal.clone()).collect(),
            orders: vec![Order::Free; graph.components.len()],
        }
    }
}

/// The rule that turns the label of a path's input into its contribution. The numbers are those of
/// `docs/flow.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// Rule 1: an order-sensitive path reads a state that may still change.
    UnprotectedRead,
    /// Rule 2: an order-sensitive path reads complete partitions only.
    ProtectedRead,
    /// Rule 3: an order-sensitive path writes, and partitions may be incomplete.
    RacingWrite,
    /// Rule 4: a compatible seal makes a write deterministic, and is consumed.
    SealedWrite,
    /// Rule 5: contents that differ between copies are written.
    TaintedState,
    /// Rule 6: a confluent path keeps the key.
    KeptSeal,
    /// Rule 7: a confluent path loses the key.
    LostSeal,
    /// Rule 8: messages are ordered.
    Ordered,
    /// Rule 9: the label does not change.
    Kept,
}

impl Rule {
    /// Returns the number of the rule in `docs/flow.md`.
    pub fn number(self) -> u8 {
        match self {
            Rule::UnprotectedRead => 1,
            Rule::ProtectedRead => 2,
            Rule::RacingWrite => 3,
            Rule::SealedWrite => 4,
            Rule::TaintedState => 5,
            Rule::KeptSeal => 6,
            Rule::LostSeal => 7,
            Rule::Ordered => 8,
            Rule::Kept => 9,
        }
    }

    /// Returns the reason for the label, in a few words.
    pub fn reason(self) -> &'static str {
        match self {
            Rule::UnprotectedRead => "the order of reads and writes decides what is read",
            Rule::ProtectedRead => "every input that is written is sealed by a key of the gate",
            Rule::RacingWrite => "the order of deliveries decides what is written",
            Rule::SealedWrite => {
                "each partition is complete before it is written; the seal is consumed"
            }
            Rule::TaintedState => "contents that differ between replicas are written",
            Rule::KeptSeal => "confluent, and keeps the key",
            Rule::LostSeal => "confluent, and does not keep the key",
            Rule::Ordered => "deliveries are ordered",
            Rule::Kept => "the label propagates",
        }
    }

    /// Returns whether the rule creates an anomaly if the input has none.
    pub fn races(self) -> bool {
        matches!(self, Rule::UnprotectedRead | Rule::RacingWrite)
    }
}

/// One step of a derivation: a path turns the label of its input into a contribution to its output.
#[derive(Debug, Clone)]
pub struct Step {
    /// The component, as an index into [`Graph::components`].
    pub component: usize,
    /// The path, as an index into the component's paths.
    pub path: usize,
    /// The label of the input.
    pub input: Label,
    /// The rule that applies.
    pub rule: Rule,
    /// The contribution to the output. It takes into account whether the output is replicated.
    pub gives: Label,
}

/// The labels of a graph, and how they follow.
#[derive(Debug, Clone)]
pub struct Labelling {
    /// The label of each stream.
    pub labels: Vec<Label>,
    /// One step for each path, in the order of components and paths. It is the first step that
    /// gives the final contribution. So a label that returns around a cycle is not its own reason.
    pub steps: Vec<Step>,
    /// The paths that create an anomaly from a harmless label, as pairs of a component and a path.
    pub races: BTreeSet<(usize, usize)>,
    /// The streams of each cycle, in ascending order.
    pub cycles: Vec<Vec<usize>>,
}

impl Labelling {
    /// Returns the most severe label, or `None` without streams.
    pub fn worst(&self) -> Option<&Label> {
        self.labels.iter().max()
    }

    /// Returns whether the contents of some stream may depend on message order.
    pub fn is_anomalous(&self) -> bool {
        self.labels.iter().any(Label::is_anomaly)
    }
}

/// The streams at the inputs and outputs of one component.
struct Interfaces {
    /// For each input, the streams that feed it.
    feeding: Vec<Vec<usize>>,
    /// For each output, the streams that it feeds.
    fed: Vec<Vec<usize>>,
    /// For each output, whether copies may produce it.
    replicated: Vec<bool>,
    /// The result of [`racing_inputs`].
    racing: Vec<usize>,
}

/// Labels all streams. Each round takes linear time, and each round but the last raises a label.
/// Without cycles, two rounds are enough.
pub fn infer(graph: &Graph, coordination: &Coordination) -> Labelling {
    let interfaces: Vec<Interfaces> =
        (0..graph.components.len()).map(|at| Interfaces::new(graph, at)).collect();
    let (order, cycles) = cycles(graph);
    let mut labels: Vec<Option<Label>> = vec![None; graph.streams.len()];
    for (at, stream) in graph.streams.iter().enumerate() {
        if stream.external {
            labels[at] = Some(sealed(Label::Async, coordination.seals[at].as_ref()));
        }
    }
    let mut reasons = Reasons::default();
    loop {
        let before = labels.clone();
        for &component in &order {
            let steps = steps_of(graph, coordination, component, &interfaces[component], &labels);
            reasons.keep(&steps);
            for (output, label) in outputs(graph, component, &steps).into_iter().enumerate() {
                for &stream in &interfaces[component].fed[output] {
                    let label = label
                        .clone()
                        .map(|label| sealed(label, coordination.seals[stream].as_ref()));
                    labels[stream] = joined(labels[stream].take(), label);
                }
            }
        }
        for cycle in &cycles {
            let worst =
                cycle.iter().fold(None, |worst, &stream| joined(worst, labels[stream].clone()));
            let worst = worst.map(|label| label.max(Label::Async));
            for &stream in cycle {
                labels[stream] = worst.clone();
            }
        }
        if labels == before {
            break;
        }
    }
    // A stream that no data from outside reaches has no label. [`super::read`] guarantees that
    // there is none.
    let labels = labels.into_iter().map(|label| label.unwrap_or(Label::Async)).collect();
    Labelling { labels, steps: reasons.steps.into_values().collect(), races: reasons.races, cycles }
}

/// The step that explains the contribution of each path, and the paths that create an anomaly.
#[derive(Default)]
struct Reasons {
    steps: BTreeMap<(usize, usize), Step>,
    races: BTreeSet<(usize, usize)>,
}

impl Reasons {
    fn keep(&mut self, steps: &[Step]) {
        for step in steps {
            let at = (step.component, step.path);
            let news = |before: &Step| before.gives != step.gives || !step.input.is_anomaly();
            if self.steps.get(&at).is_none_or(news) {
                self.steps.insert(at, step.clone());
            }
            if step.rule.races() && !step.input.is_anomaly() {
                self.races.insert(at);
            }
        }
    }
}

fn joined(a: Option<Label>, b: Option<Label>) -> Option<Label> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.join(b)),
        (a, b) => a.or(b),
    }
}

/// Returns the label of a stream that is declared with this seal. The seal has no effect if the
/// contents depend on order.
fn sealed(label: Label, seal: Option<&Key>) -> Label {
    match seal {
        Some(key) if label <= Label::Async => Label::Seal(key.clone()),
        _ => label,
    }
}

impl Interfaces {
    fn new(graph: &Graph, at: usize) -> Self {
        let component = &graph.components[at];
        let mut feeding = vec![Vec::new(); component.inputs.len()];
        let mut fed = vec![Vec::new(); component.outputs.len()];
        for (stream, declared) in graph.streams.iter().enumerate() {
            for port in declared.to.iter().filter(|port| port.component == at) {
                feeding[port.interface].push(stream);
            }
            for port in declared.from.iter().filter(|port| port.component == at) {
                fed[port.interface].push(stream);
            }
        }
        let replicated = (0..component.outputs.len())
            .map(|interface| graph.is_replicated(Port { component: at, interface }))
            .collect();
        Interfaces { feeding, fed, replicated, racing: racing_inputs(graph, at) }
    }

    /// Returns the label of an input: the join of the streams that feed it.
    fn input(&self, input: usize, labels: &[Option<Label>]) -> Option<Label> {
        self.feeding[input]
            .iter()
            .fold(None, |label, &stream| joined(label, labels[stream].clone()))
    }
}

/// Returns the inputs that decide what the order-sensitive paths of a component see. These are the
/// inputs of the paths that write, or all inputs if no path writes (correction 1). They are used if
/// no rules determine the inputs for each path.
pub fn racing_inputs(graph: &Graph, component: usize) -> Vec<usize> {
    let paths = &graph.components[component].paths;
    let mut inputs: Vec<usize> =
        paths.iter().filter(|path| path.annotation.writes).map(|path| path.from).collect();
    if inputs.is_empty() {
        inputs = paths.iter().map(|path| path.from).collect();
    }
    inputs.sort_unstable();
    inputs.dedup();
    inputs
}

/// Returns the labels of a component's outputs. Each is the most severe contribution to the output.
fn outputs(graph: &Graph, at: usize, steps: &[Step]) -> Vec<Option<Label>> {
    let mut outputs = vec![None; graph.components[at].outputs.len()];
    for step in steps {
        let output = &mut outputs[graph.components[at].paths[step.path].to];
        *output = joined(output.take(), Some(step.gives.clone()));
    }
    outputs
}

/// Returns the step of each path whose input has a label.
fn steps_of(
    graph: &Graph,
    coordination: &Coordination,
    at: usize,
    interfaces: &Interfaces,
    labels: &[Option<Label>],
) -> Vec<Step> {
    let component = &graph.components[at];
    let inputs: Vec<Option<Label>> =
        (0..component.inputs.len()).map(|input| interfaces.input(input, labels)).collect();
    let protected = |path: &Path| {
        path.annotation.gate.as_ref().is_some_and(|gate| {
            path.decides.as_ref().unwrap_or(&interfaces.racing).iter().all(|&input| {
                match &inputs[input] {
                    // The input has no label yet.
                    None => true,
                    Some(Label::Seal(key)) => compatible(gate, key, &graph.injective),
                    Some(_) => false,
                }
            })
        })
    };
    let mut steps = Vec::new();
    for (number, path) in component.paths.iter().enumerate() {
        let Some(input) = &inputs[path.from] else { continue };
        let (rule, contribution) =
            contribution(path, input, protected(path), coordination.orders[at]);
        let gives =
            reconciled(contribution, interfaces.replicated[path.to] && rule != Rule::Ordered);
        steps.push(Step { component: at, path: number, input: input.clone(), rule, gives });
    }
    steps
}

/// The contribution of a path, before it is known whether the output is replicated.
enum Contribution {
    /// A label that does not depend on replication.
    Label(Label),
    /// An answer that depends on order (`NDRead` in the paper). Copies may answer differently for a
    /// while.
    Read,
    /// A state that depends on order (`Taint` in the paper). Copies may differ forever.
    Taint,
}

/// Applies the rules to one path (Blazes, fig. 9, with the corrections).
fn contribution(path: &Path, input: &Label, protected: bool, order: Order) -> (Rule, Contribution) {
    use Contribution::{Read, Taint};
    let writes = path.annotation.writes;
    match (input, &path.annotation.gate) {
        (Label::Diverge, _) => (Rule::Kept, Contribution::Label(Label::Diverge)),
        (Label::Inst, _) if writes => (Rule::TaintedState, Taint),
        (Label::Inst, _) => (Rule::Kept, Contribution::Label(Label::Inst)),
        (Label::Seal(key), None) => match kept(path, key) {
            Some(key) => (Rule::KeptSeal, Contribution::Label(Label::Seal(key))),
            None => (Rule::LostSeal, Contribution::Label(Label::Async)),
        },
        (Label::Async | Label::Run, None) => (Rule::Kept, Contribution::Label(input.clone())),
        (_, Some(_)) if order == Order::Fixed => {
            (Rule::Ordered, Contribution::Label(input.clone().max(Label::Async)))
        }
        (_, Some(_)) if writes => {
            // The input of the path is one of the inputs that must be sealed.
            if protected {
                (Rule::SealedWrite, Contribution::Label(Label::Async))
            } else if order == Order::Agreed {
                (Rule::Ordered, Taint)
            } else {
                (Rule::RacingWrite, Taint)
            }
        }
        (_, Some(_)) => {
            if protected {
                (Rule::ProtectedRead, Contribution::Label(input.clone().max(Label::Async)))
            } else if order == Order::Agreed {
                (Rule::Ordered, Read)
            } else {
                (Rule::UnprotectedRead, Read)
            }
        }
    }
}

/// Returns the key with its names in the output, if the path keeps all its columns one to one.
fn kept(path: &Path, key: &Key) -> Option<Key> {
    let renamed: Option<Key> = key.iter().map(|column| path.keeps.get(column).cloned()).collect();
    renamed.filter(|renamed| renamed.len() == key.len())
}

/// Turns a contribution into a label (Blazes, fig. 10). Copies can only differ if they receive
/// messages in different orders.
fn reconciled(contribution: Contribution, copies_differ: bool) -> Label {
    match contribution {
        Contribution::Label(label) => label,
        Contribution::Read if copies_differ => Label::Inst,
        Contribution::Taint if copies_differ => Label::Diverge,
        Contribution::Read | Contribution::Taint => Label::Run,
    }
}

/// Returns the components, sorted so that producers come before their consumers where there is no
/// cycle. Also returns the streams of each cycle. A cycle consists of interfaces, not of
/// components: two paths of a component that share no interface do not create one.
fn cycles(graph: &Graph) -> (Vec<usize>, Vec<Vec<usize>>) {
    #[derive(Clone, Copy)]
    enum Node {
        Stream(usize),
        Interface(usize),
    }
    let mut edges = DiGraph::<Node, ()>::new();
    let streams: Vec<_> =
        (0..graph.streams.len()).map(|at| edges.add_node(Node::Stream(at))).collect();
    let mut interfaces = Vec::new();
    for (at, component) in graph.components.iter().enumerate() {
        let inputs: Vec<_> =
            component.inputs.iter().map(|_| edges.add_node(Node::Interface(at))).collect();
        let outputs: Vec<_> =
            component.outputs.iter().map(|_| edges.add_node(Node::Interface(at))).collect();
        for path in &component.paths {
            edges.update_edge(inputs[path.from], outputs[path.to], ());
        }
        interfaces.push((inputs, outputs));
    }
    for (stream, &node) in graph.streams.iter().zip(&streams) {
        for port in &stream.from {
            edges.update_edge(interfaces[port.component].1[port.interface], node, ());
        }
        for port in &stream.to {
            edges.update_edge(node, interfaces[port.component].0[port.interface], ());
        }
    }
    // Kosaraju's algorithm in petgraph is not recursive, so deep graphs are safe. It returns
    // reverse topological order.
    let components = kosaraju_scc(&edges);
    let (mut order, mut cycles) = (Vec::new(), Vec::new());
    for component in components.iter().rev() {
        let mut members: Vec<usize> = Vec::new();
        for &node in component {
            match edges[node] {
                Node::Stream(stream) => members.push(stream),
                Node::Interface(at) => order.push(at),
            }
        }
        if component.len() > 1 {
            members.sort_unstable();
            cycles.push(members);
        }
    }
    // A component comes at the position of its last interface.
    let mut seen = vec![false; graph.components.len()];
    order.reverse();
    order.retain(|&at| !std::mem::replace(&mut seen[at], true));
    order.reverse();
    cycles.sort_unstable();
    (order, cycles)
}
