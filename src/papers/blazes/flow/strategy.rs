//! Proposes where to seal streams and where to order messages (Blazes, §V-B).
//!
//! An anomaly begins at a path that turns a harmless label into a harmful one. There are three ways
//! to remove it:
//!
//! - Seal the inputs that are written, by a key that the gate determines.
//! - Fix the order of all messages to the component in advance.
//! - Let the copies of the component agree on an order. Then only different runs can differ.
//!
//! A seal is proposed only if the race disappears when the graph is labeled again.
//!
//! The plan takes the first measure that leaves no anomaly at the path. Seals come before orders,
//! because a component then waits for one partition only, and not for all messages. The plan
//! continues with the next race until none is left.

use crate::flow::graph::{Gate, Graph, Key};
use crate::flow::infer::{Coordination, Labelling, Order, infer, racing_inputs};
use crate::flow::label::Label;
use std::collections::BTreeSet;

/// The maximum number of races for which seals are tried. For other races, messages are ordered.
/// Each race costs a few inferences.
const EXAMINED: usize = 64;

/// A way to remove a race.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Measure {
    /// The producers of these streams signal which partitions by this key are complete. The
    /// component waits for these signals.
    Seal {
        /// The streams, as indices into [`Graph::streams`].
        streams: Vec<usize>,
        /// The columns of the key.
        key: Key,
    },
    /// Messages to the component are ordered.
    Order(Order),
}

/// A race and the measures that remove it.
#[derive(Debug, Clone)]
pub struct Strategy {
    /// The component, as an index into [`Graph::components`].
    pub component: usize,
    /// The path where the anomaly begins, as an index into the component's paths.
    pub path: usize,
    /// The measures, each with the label that remains behind the path. The plan takes the first
    /// one.
    pub measures: Vec<(Measure, Label)>,
}

/// The measures that remove all anomalies.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The races, in the order in which they were found.
    pub strategies: Vec<Strategy>,
    /// The labels after the first measure for each race.
    pub after: Labelling,
}

/// Looks for measures that remove all anomalies.
pub fn plan(graph: &Graph, labelling: &Labelling) -> Plan {
    let mut coordination = Coordination::none(graph);
    let mut after = labelling.clone();
    let mut strategies = Vec::new();
    // Each iteration removes one race permanently: seals and orders remain, and labels never become
    // more severe.
    while let Some(&(component, path)) = after.races.first() {
        let examine = strategies.len() < EXAMINED;
        let measures = measures(graph, &coordination, component, path, examine);
        let (first, _) = &measures[0];
        coordination = with(&coordination, component, first);
        after = infer(graph, &coordination);
        strategies.push(Strategy { component, path, measures });
    }
    Plan { strategies, after }
}

fn with(coordination: &Coordination, component: usize, measure: &Measure) -> Coordination {
    let mut changed = coordination.clone();
    match measure {
        Measure::Seal { streams, key } => {
            for &stream in streams {
                changed.seals[stream] = Some(key.clone());
            }
        }
        Measure::Order(order) => changed.orders[component] = *order,
    }
    changed
}

/// Returns the measures that remove a race, best first. There is always one, because a fixed order
/// always works.
fn measures(
    graph: &Graph,
    coordination: &Coordination,
    component: usize,
    path: usize,
    examine: bool,
) -> Vec<(Measure, Label)> {
    let mut found: Vec<(Measure, Label)> = Vec::new();
    let judged = |measure: &Measure| {
        let after = infer(graph, &with(coordination, component, measure));
        let step = after.steps.iter().find(|step| (step.component, step.path) == (component, path));
        step.filter(|_| !after.races.contains(&(component, path))).map(|step| step.gives.clone())
    };
    if examine {
        for candidate in seals(graph, coordination, component, path) {
            if let Some(left) = judged(&candidate).filter(|left| !left.is_anomaly())
                && !found.iter().any(|(known, _)| *known == candidate)
            {
                found.push((candidate, left));
            }
        }
    }
    found.push((Measure::Order(Order::Fixed), Label::Async));
    let output = graph.components[component].paths[path].to;
    if graph.is_replicated(super::graph::Port { component, interface: output }) {
        found.push((Measure::Order(Order::Agreed), Label::Run));
    }
    found
}

/// Returns the seals that may help, for each column of the gate. The inputs that race can be sealed
/// at the streams from outside that lead to them, or at the streams right before them.
fn seals(
    graph: &Graph,
    coordination: &Coordination,
    component: usize,
    path: usize,
) -> Vec<Measure> {
    let Some(Gate::Columns(columns)) = &graph.components[component].paths[path].annotation.gate
    else {
        return Vec::new();
    };
    let decides = &graph.components[component].paths[path].decides;
    let racing: BTreeSet<usize> =
        decides.clone().unwrap_or_else(|| racing_inputs(graph, component)).into_iter().collect();
    let direct: Vec<usize> = streams_into(graph, component, &racing);
    let known = |streams: &[usize]| -> Vec<usize> {
        streams.iter().copied().filter(|&stream| coordination.seals[stream].is_none()).collect()
    };
    let mut found = Vec::new();
    for column in columns {
        let key: Key = [column.clone()].into();
        for streams in [sources(graph, &direct, column), Some(direct.clone())].into_iter().flatten()
        {
            let unsealed = known(&streams);
            // A seal from the description is not replaced, because other components may depend on
            // it.
            if !unsealed.is_empty() {
                found.push(Measure::Seal { streams: unsealed, key: key.clone() });
            }
        }
    }
    found
}

fn streams_into(graph: &Graph, component: usize, inputs: &BTreeSet<usize>) -> Vec<usize> {
    let feeds = |stream: &usize| {
        let ports = &graph.streams[*stream].to;
        ports.iter().any(|port| port.component == component && inputs.contains(&port.interface))
    };
    (0..graph.streams.len()).filter(feeds).collect()
}

/// Returns the streams from outside that lead to `streams`. Returns `None` if a path in between
/// does not keep `column` under its name.
fn sources(graph: &Graph, streams: &[usize], column: &str) -> Option<Vec<usize>> {
    let mut sources = BTreeSet::new();
    let mut seen: BTreeSet<usize> = streams.iter().copied().collect();
    let mut pending: Vec<usize> = streams.to_vec();
    while let Some(stream) = pending.pop() {
        if graph.streams[stream].external {
            sources.insert(stream);
        }
        for port in &graph.streams[stream].from {
            let component = &graph.components[port.component];
            for path in component.paths.iter().filter(|path| path.to == port.interface) {
                if path.annotation.gate.is_some()
                    || path.keeps.get(column).is_none_or(|behind| behind != column)
                {
                    return None;
                }
                for before in streams_into(graph, port.component, &[path.from].into()) {
                    if seen.insert(before) {
                        pending.push(before);
                    }
                }
            }
        }
    }
    Some(sources.into_iter().collect())
}
