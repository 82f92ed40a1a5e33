//! Derives a component graph from a Dedalus program (the *white box* of Blazes, §VI). Each
//! component is a set of rules.
//!
//! In the grey box of Blazes, the user annotates the components. Here, the annotations follow from
//! the rules:
//!
//! 1. `owners` assigns rules to components, and finds the relations that are streams.
//! 2. `columns` names the columns of these streams.
//! 3. `races` finds the literals that make a rule order-sensitive.
//! 4. `paths` follows each input through the rules, and `lineage` does so for single columns.
//! 5. `annotate` turns their results into paths with annotations and gates. A *gate* names the
//!    columns on which facts must agree for their order to matter.
//! 6. `replication` finds the components that are replicated.
//!
//! Only the user can say which streams are sealed.
//!
//! Labels describe the *contents* of a stream: all facts that it ever carries, at each node.
//! `Async` without any seal is a theorem about all instances, which `derive/paths.rs` proves. With
//! a seal, the label rests on two assumptions: the component waits for the seal, and a sealed
//! partition is complete. [`super::question`] explores the instance to check the label.

mod annotate;
mod columns;
mod lineage;
mod owners;
mod paths;
pub(crate) mod races;
mod replication;

use crate::codes;
use crate::flow::graph::{FlowComponent, FlowGraph, Port, Stream};
use crate::flow::infer::{Coordination, infer};
use crate::flow::read::program::ProgramDescription;
use crate::flow::read::shape::suggestion_or;
use crate::flow::read::{MAX_GRAPH_SIZE, ineffective_seal_warnings};
use crate::flow::yaml::clipped;
use annotate::annotated_paths;
use classifier::Analysis;
use columns::{StreamColumns, name_columns};
use dedalus::diagnostic::{Diagnostic, any_error};
use dedalus::program::{NodeId, Program, RelationId, RuleId};
use dedalus::source::{FileId, Span};
use owners::{Ownership, StreamRelation};
use races::RaceAnalysis;
use replication::NodePlacement;
use std::collections::BTreeSet;

/// A graph that was derived from a program.
#[derive(Debug)]
pub struct DerivedGraph {
    /// The graph. Its interfaces and streams have the names of relations.
    pub graph: FlowGraph,
    /// For each stream, the relation that it carries.
    pub stream_relations: Vec<RelationId>,
    /// For each stream, whether it is state from which rules may remove facts, rather than a
    /// message or a relation that is kept forever.
    pub is_mutable_state: Vec<bool>,
    /// For each component, the nodes at which it runs.
    pub nodes: Vec<Vec<NodeId>>,
    /// For each component, the relations that its inductive rules keep, forever or until a rule
    /// removes their facts.
    pub persisted: Vec<Vec<RelationId>>,
}

/// Derives the graph of a program, and reports diagnostics. There is no graph if one of the
/// diagnostics is an error.
pub fn derive(
    program: &Program,
    analysis: &Analysis,
    description: &ProgramDescription,
) -> (Option<DerivedGraph>, Vec<Diagnostic>) {
    let mut diagnostics = Vec::new();
    let owners = Ownership::new(program, analysis, description, &mut diagnostics);
    let streams = owners.streams(program);
    owners.check_outside_rules(program, analysis, &streams, &mut diagnostics);
    check_stream_names(program, description, &streams, &mut diagnostics);
    let columns = name_columns(program, description, &streams, &mut diagnostics);
    if any_error(&diagnostics) {
        return (None, diagnostics);
    }

    let builder = GraphBuilder {
        program,
        description,
        owners: &owners,
        races: RaceAnalysis::new(program, analysis, &owners, &streams),
        placement: NodePlacement::new(program, &owners),
        streams,
        columns,
    };
    let derived = builder.build();
    if let Some(error) = size_error(&derived.graph, description) {
        diagnostics.push(error);
        return (None, diagnostics);
    }

    let labelling = infer(&derived.graph, &Coordination::declared(&derived.graph));
    diagnostics.extend(ineffective_seal_warnings(&derived.graph, &labelling));
    check_against_polarity(program, analysis, &derived);
    (Some(derived), diagnostics)
}

/// Reports the entries under `streams` that name no stream of the program.
fn check_stream_names(
    program: &Program,
    description: &ProgramDescription,
    streams: &[StreamRelation],
    diagnostics: &mut Vec<Diagnostic>,
) {
    const HELP: &str = "a stream is a relation that messages carry, that comes as events, or \
        that another \
         component reads";

    let names: Vec<&str> =
        streams.iter().map(|stream| program.relation(stream.relation).name.as_str()).collect();
    for annotation in &description.streams {
        let name = annotation.relation.as_str();
        if !names.contains(&name) {
            let message = format!("expected a stream of the program, found `{}`", clipped(name));
            diagnostics.push(
                Diagnostic::at(codes::UNKNOWN_INTERFACE, annotation.span, message, "not a stream")
                    .help(suggestion_or(name, names.iter().copied(), HELP)),
            );
        }
    }
}

/// Returns an error if the graph has no paths, or is too large.
fn size_error(graph: &FlowGraph, description: &ProgramDescription) -> Option<Diagnostic> {
    let span = description.span.unwrap_or(Span::new(FileId(0), 0, 0));
    let size = graph.path_count() + graph.streams.len();
    if graph.path_count() == 0 {
        let message = "no rules lead from an input to an output of a component";
        let help = "name the relations that a component derives: \
                    `components: { Count: { rules: [tally, counts] } }`";
        Some(Diagnostic::at(codes::NO_COMPONENTS, span, message, "nothing to label").help(help))
    } else if size > MAX_GRAPH_SIZE {
        let message = format!("expected at most {MAX_GRAPH_SIZE} paths and streams, found {size}");
        let help = "name fewer components";
        Some(Diagnostic::at(codes::TOO_MUCH_YAML, span, message, "beyond the limit").help(help))
    } else {
        None
    }
}

/// Checks the labels against the type system of temporal polarity. Without any seal, a stream may
/// have the label `Async` only if the type system shows that its relation *occurs*, which means
/// that the stream's contents are the same in every run.
///
/// # Panics
/// If the two disagree. An internal error is better than a wrong label.
fn check_against_polarity(program: &Program, analysis: &Analysis, derived: &DerivedGraph) {
    let unsealed = Coordination {
        seals: vec![None; derived.graph.streams.len()],
        ..Coordination::declared(&derived.graph)
    };
    let labels = infer(&derived.graph, &unsealed).labels;
    for (label, &relation) in labels.iter().zip(&derived.stream_relations) {
        let name = &program.relation(relation).name;
        assert!(
            label.is_anomaly() || analysis.polarity.flags(relation).occurs,
            "internal error: `{name}` is labelled Async, and nothing shows that it is the same \
             in every run"
        );
    }
}

/// Assembles the graph from the analyses of the whole program.
struct GraphBuilder<'a> {
    program: &'a Program,
    description: &'a ProgramDescription,
    owners: &'a Ownership,
    races: RaceAnalysis,
    placement: NodePlacement<'a>,
    streams: Vec<StreamRelation>,
    columns: StreamColumns,
}

impl GraphBuilder<'_> {
    fn build(&self) -> DerivedGraph {
        let mut components = Vec::new();
        let mut nodes = Vec::new();
        let mut persisted = Vec::new();
        for index in 0..self.description.components.len() {
            let inputs = self
                .stream_relations()
                .filter(|&relation| self.owners.is_input(index, relation))
                .collect();
            components.push(self.build_component(index, &inputs));
            nodes.push(self.placement.component_nodes(index).into_iter().collect());
            persisted.push(self.persisted_relations(index, &inputs));
        }

        let streams =
            self.streams.iter().map(|&stream| self.build_stream(stream, &components)).collect();
        let mut graph =
            FlowGraph { components, streams, injective: self.description.injective.clone() };
        graph.mark_unreachable_streams_external();

        let is_mutable_state =
            self.stream_relations().map(|relation| self.is_mutable_state(relation)).collect();
        DerivedGraph {
            graph,
            stream_relations: self.stream_relations().collect(),
            is_mutable_state,
            nodes,
            persisted,
        }
    }

    fn stream_relations(&self) -> impl Iterator<Item = RelationId> {
        self.streams.iter().map(|stream| stream.relation)
    }

    fn is_mutable_state(&self, relation: RelationId) -> bool {
        let owners = self.owners;
        let is_state = self.races.is_state[relation] || owners.has_inductive_rule[relation];
        is_state && !owners.is_message[relation] && !owners.is_kept_forever[relation]
    }

    /// Returns the persisted relations that a component receives or derives locally.
    fn persisted_relations(
        &self,
        component: usize,
        inputs: &BTreeSet<RelationId>,
    ) -> Vec<RelationId> {
        self.program
            .relation_ids()
            .filter(|relation| self.owners.has_inductive_rule[*relation])
            .filter(|relation| {
                inputs.contains(relation) || self.owners.is_local(component, *relation)
            })
            .collect()
    }

    fn build_component(&self, index: usize, inputs: &BTreeSet<RelationId>) -> FlowComponent {
        let rules: Vec<RuleId> = self.owners.rules(index).collect();
        let heads: BTreeSet<RelationId> =
            rules.iter().map(|id| self.program.rules[*id].head.relation).collect();
        let outputs: Vec<RelationId> =
            self.stream_relations().filter(|relation| heads.contains(relation)).collect();

        let declared = &self.description.components[index];
        let replicated =
            declared.replicated.unwrap_or_else(|| self.placement.is_replicated(index, inputs));
        let relation_name = |&relation: &RelationId| self.program.relation(relation).name.clone();
        FlowComponent {
            name: declared.name.clone(),
            replicated,
            inputs: inputs.iter().map(relation_name).collect(),
            outputs: outputs.iter().map(relation_name).collect(),
            paths: annotated_paths(self, &rules, inputs, &outputs),
        }
    }

    /// Connects all interfaces that have the name of the stream's relation.
    fn build_stream(&self, stream: StreamRelation, components: &[FlowComponent]) -> Stream {
        let relation = self.program.relation(stream.relation);
        let mut from = Vec::new();
        let mut to = Vec::new();
        for (index, component) in components.iter().enumerate() {
            if let Some(interface) =
                component.outputs.iter().position(|name| *name == relation.name)
            {
                from.push(Port { component: index, interface });
            }
            if let Some(interface) = component.inputs.iter().position(|name| *name == relation.name)
            {
                to.push(Port { component: index, interface });
            }
        }

        let annotation = self.description.stream(&relation.name);
        Stream {
            name: relation.name.clone(),
            external: stream.external || from.is_empty(),
            from,
            to,
            seal: annotation.and_then(|annotation| annotation.seal.clone()),
            replicated: annotation.is_some_and(|annotation| annotation.replicated),
            span: annotation.map_or(relation.span, |annotation| annotation.span),
        }
    }
}
