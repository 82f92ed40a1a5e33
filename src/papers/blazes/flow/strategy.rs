//! Proposes where to seal streams and where to order messages (Blazes, §V-B).
//!
//! A *race* is a path that turns a harmless label into an anomaly. Three *measures* can counter it:
//!
//! - Seal the inputs that are written, by a key that the path's *gate* determines. The gate names
//!   the columns on which facts must agree for their order to matter.
//! - Fix the order of all messages to the component in advance.
//! - Let the replicas of the component agree on an order. Then only different runs can differ.
//!
//! A seal is proposed only if the race disappears when the graph is labeled again.
//!
//! The plan takes the first measure that leaves no anomaly at the path. Seals come before orders,
//! because a component then waits for one partition only, and not for all messages. The plan
//! continues with the next race until none is left.

use crate::flow::graph::{ColumnSet, FlowGraph, PathGate, PathId, Port};
use crate::flow::infer::{Coordination, InputOrder, Labelling, infer};
use crate::flow::label::StreamLabel;
use itertools::Itertools;
use std::collections::BTreeSet;

/// Each candidate seal costs a labeling of the whole graph, so after this many races only ordering
/// is proposed.
const MAX_RACES_WITH_SEALS: usize = 64;

/// A way to remove a race.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RaceMeasure {
    /// The producers of these streams signal which partitions by this key are complete. The
    /// component waits for these signals.
    Seal {
        /// The streams, as indices into [`FlowGraph::streams`].
        streams: Vec<usize>,
        /// The columns of the key.
        key: ColumnSet,
    },
    /// Messages to the component are ordered.
    Order(InputOrder),
}

/// A race and the measures that remove it.
#[derive(Debug, Clone)]
pub struct RaceStrategy {
    /// The path where the anomaly begins.
    pub path: PathId,
    /// The measures, each with the label that the path then contributes. The plan takes the first
    /// one.
    pub measures: Vec<(RaceMeasure, StreamLabel)>,
}

/// The measures that remove all anomalies.
#[derive(Debug, Clone)]
pub struct FlowPlan {
    /// The races, in the order in which they were found.
    pub strategies: Vec<RaceStrategy>,
    /// The labels after the first measure for each race.
    pub after: Labelling,
}

/// Looks for measures that remove all anomalies.
pub fn plan(graph: &FlowGraph, labelling: &Labelling) -> FlowPlan {
    let mut coordination = Coordination::declared(graph);
    let mut after = labelling.clone();
    let mut strategies = Vec::new();

    // This terminates because each iteration removes a race for good: measures are never withdrawn,
    // and labels never become more severe.
    while let Some(&path) = after.races.first() {
        let mut measures = Vec::new();
        if strategies.len() < MAX_RACES_WITH_SEALS {
            measures.extend(effective_seals(graph, &coordination, path));
        } else if strategies.len() == MAX_RACES_WITH_SEALS {
            tracing::info!(races = strategies.len(), "too many races: no more seals are tried");
        }
        measures.extend(orderings(graph, path));

        let (best, _) = &measures[0];
        best.apply(path.component, &mut coordination);
        after = infer(graph, &coordination);
        strategies.push(RaceStrategy { path, measures });
    }
    FlowPlan { strategies, after }
}

impl RaceMeasure {
    /// Adds this measure against a race in `component` to `coordination`.
    fn apply(&self, component: usize, coordination: &mut Coordination) {
        match self {
            RaceMeasure::Seal { streams, key } => {
                for &stream in streams {
                    coordination.seals[stream] = Some(key.clone());
                }
            }
            RaceMeasure::Order(order) => coordination.orders[component] = *order,
        }
    }
}

/// Returns the orderings that counter a race, with the resulting labels. The first is a fixed
/// order, which always works.
fn orderings(graph: &FlowGraph, race: PathId) -> Vec<(RaceMeasure, StreamLabel)> {
    let mut measures = vec![(RaceMeasure::Order(InputOrder::Fixed), StreamLabel::Async)];
    let output = Port { component: race.component, interface: graph.path(race).to };
    if graph.is_replicated(output) {
        measures.push((RaceMeasure::Order(InputOrder::Agreed), StreamLabel::Run));
    }
    measures
}

/// Returns the candidate seals that do remove a race, with the resulting labels.
fn effective_seals(
    graph: &FlowGraph,
    coordination: &Coordination,
    race: PathId,
) -> Vec<(RaceMeasure, StreamLabel)> {
    let mut seals: Vec<(RaceMeasure, StreamLabel)> = Vec::new();
    for candidate in candidate_seals(graph, coordination, race) {
        if seals.iter().any(|(seal, _)| *seal == candidate) {
            continue;
        }

        let mut with_seal = coordination.clone();
        candidate.apply(race.component, &mut with_seal);
        let after = infer(graph, &with_seal);
        if !after.races.contains(&race)
            && let Some(step) = after.steps.iter().find(|step| step.path == race)
            && !step.contribution.is_anomaly()
        {
            seals.push((candidate, step.contribution.clone()));
        }
    }
    seals
}

/// Returns up to two seals for each column of the gate: one on the external streams that lead to
/// the racing inputs, and one on the streams that feed these inputs directly.
fn candidate_seals(
    graph: &FlowGraph,
    coordination: &Coordination,
    race: PathId,
) -> Vec<RaceMeasure> {
    let path = graph.path(race);
    let Some(PathGate::Columns(columns)) = &path.annotation.gate else { return Vec::new() };
    let racing_inputs = graph.components[race.component].racing_inputs(path);
    let direct_streams = streams_into(graph, race.component, &racing_inputs);

    let mut candidates = Vec::new();
    for column in columns {
        let mut propose = |mut streams: Vec<usize>| {
            // An existing seal is not replaced, because other components may depend on it.
            streams.retain(|&stream| coordination.seals[stream].is_none());
            if !streams.is_empty() {
                candidates
                    .push(RaceMeasure::Seal { streams, key: ColumnSet::from([column.clone()]) });
            }
        };
        if let Some(sources) = external_sources(graph, &direct_streams, column) {
            propose(sources);
        }
        propose(direct_streams.clone());
    }
    candidates
}

/// Returns the streams that feed any of these inputs of a component. `inputs` must be sorted.
fn streams_into(graph: &FlowGraph, component: usize, inputs: &[usize]) -> Vec<usize> {
    let is_target =
        |port: &Port| port.component == component && inputs.binary_search(&port.interface).is_ok();
    graph.streams.iter().positions(|stream| stream.to.iter().any(is_target)).collect()
}

/// Returns the external streams that lead to `streams`, or `None` if a path in between is
/// order-sensitive, drops `column` or renames it.
fn external_sources(graph: &FlowGraph, streams: &[usize], column: &str) -> Option<Vec<usize>> {
    let mut upstream: BTreeSet<usize> = streams.iter().copied().collect();
    let mut pending = streams.to_vec();
    while let Some(stream) = pending.pop() {
        for output in &graph.streams[stream].from {
            let producer = &graph.components[output.component];
            for path in producer.paths.iter().filter(|path| path.to == output.interface) {
                let keeps_column = path.keeps.get(column).is_some_and(|name| name == column);
                if path.annotation.is_order_sensitive() || !keeps_column {
                    return None;
                }
                for predecessor in streams_into(graph, output.component, &[path.from]) {
                    if upstream.insert(predecessor) {
                        pending.push(predecessor);
                    }
                }
            }
        }
    }
    Some(upstream.into_iter().filter(|&stream| graph.streams[stream].external).collect())
}
