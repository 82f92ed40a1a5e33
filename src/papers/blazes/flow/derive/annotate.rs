//! Summarizes the routes through a component ([`super::paths`]) as annotated paths.
//!
//! Between one input and one output, there is at most one confluent path (`CR` or `CW`), followed
//! by an order-sensitive path (`OR` or `OW`) for each kind of race.
//!
//! A *route* is a chain of rules along which data flows from an input, and a *race* is a literal on
//! it whose result depends on message order. The *gate* of a race names the columns on which facts
//! must agree for their order to matter.

use super::GraphBuilder;
use super::columns::StreamColumns;
use super::lineage::ColumnLineage;
use super::paths::{InputRoutes, RaceMark};
use super::races::RaceScope;
use crate::flow::graph::{Annotation, ColumnSet, ComponentPath, PathGate};
use dedalus::program::{Program, RelationId, RuleId};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the paths through a component, sorted by input and then by output.
pub(super) fn annotated_paths(
    builder: &GraphBuilder<'_>,
    rules: &[RuleId],
    inputs: &BTreeSet<RelationId>,
    outputs: &[RelationId],
) -> Vec<ComponentPath> {
    let program = builder.program;
    let annotator = Annotator {
        program,
        columns: &builder.columns,
        rules,
        inputs,
        routes: InputRoutes::find(program, builder.owners, &builder.races, rules, inputs),
        lineage: ColumnLineage::new(program, rules, inputs),
    };

    let mut paths = Vec::new();
    for (from, &input) in inputs.iter().enumerate() {
        for (to, &output) in outputs.iter().enumerate() {
            let ends = Ends { input, output, from, to };
            paths.extend(annotator.confluent_path(ends));
            paths.extend(annotator.order_sensitive_paths(ends));
        }
    }
    paths
}

/// An input and an output, as relations and as indices into the component's interfaces.
#[derive(Clone, Copy)]
struct Ends {
    input: RelationId,
    output: RelationId,
    from: usize,
    to: usize,
}

/// Races that agree on these fields share one path.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RaceSummary {
    gate: PathGate,
    racing_inputs: Option<Vec<usize>>,
    writes: bool,
}

struct Annotator<'a> {
    program: &'a Program,
    columns: &'a StreamColumns,
    rules: &'a [RuleId],
    inputs: &'a BTreeSet<RelationId>,
    routes: InputRoutes,
    lineage: ColumnLineage<'a>,
}

impl Annotator<'_> {
    /// Returns a confluent path if some route has no race, or writes before its race.
    fn confluent_path(&self, Ends { input, output, from, to }: Ends) -> Option<ComponentPath> {
        let writes = self.routes.between(input, output).any(|route| route.writes);
        let has_race_free_route =
            self.routes.between(input, output).any(|route| route.race.is_none());
        if !writes && !has_race_free_route {
            return None;
        }

        let mut rules = self.rules.iter().map(|id| &self.program.rules[*id]);
        let span = match rules.find(|rule| rule.head.relation == output) {
            Some(rule) => rule.head.span,
            None => self.program.relation(output).span,
        };
        Some(ComponentPath {
            from,
            to,
            annotation: Annotation { gate: None, writes },
            keeps: self.kept_columns(input, output),
            racing_inputs: None,
            span,
        })
    }

    /// Maps the name of an input column to that of the first output column that stems from it.
    fn kept_columns(&self, input: RelationId, output: RelationId) -> BTreeMap<String, String> {
        let origins = self.lineage.output_origins(output, input);
        let mut kept = BTreeMap::new();
        for (output_name, input_columns) in self.columns[&output].iter().zip(origins) {
            for &column in input_columns {
                let input_name = &self.columns[&input][column];
                kept.entry(input_name.clone()).or_insert_with(|| output_name.clone());
            }
        }
        kept
    }

    /// Returns a path for each kind of race, with the span of its first racing literal.
    fn order_sensitive_paths(&self, Ends { input, output, from, to }: Ends) -> Vec<ComponentPath> {
        let mut races: BTreeMap<RaceSummary, Span> = BTreeMap::new();
        for mark in self.routes.between(input, output).filter_map(|route| route.race) {
            let span = self.routes.points[mark.point].literal.span;
            races.entry(self.summarize(mark)).or_insert(span);
        }

        let mut paths = Vec::new();
        for (RaceSummary { gate, racing_inputs, writes }, span) in races {
            let annotation = Annotation { gate: Some(gate), writes };
            paths.push(ComponentPath {
                from,
                to,
                annotation,
                keeps: BTreeMap::new(),
                racing_inputs,
                span,
            });
        }
        paths
    }

    /// The racing inputs are those that reach the racing literal. The columns that the literal
    /// fixes are traced back to each racing input, and the gate has the column names that are found
    /// in every such input.
    fn summarize(&self, mark: RaceMark) -> RaceSummary {
        let point = &self.routes.points[mark.point];
        let writes = mark.is_stored;
        let RaceScope::Within(fixed_columns) = &point.scope else {
            return RaceSummary { gate: PathGate::Unknown, racing_inputs: None, writes };
        };

        let relation = point.literal.relation;
        let mut racing_inputs = Vec::new();
        let mut input_gates: Vec<ColumnSet> = Vec::new();
        for (index, &input) in self.inputs.iter().enumerate() {
            if self.reaches_literal(input, relation) {
                let columns = self.lineage.trace_back(relation, fixed_columns, input);
                let names = &self.columns[&input];
                racing_inputs.push(index);
                input_gates.push(columns.iter().map(|&column| names[column].clone()).collect());
            }
        }

        let common_columns = input_gates.into_iter().reduce(|a, b| &a & &b).unwrap_or_default();
        RaceSummary {
            gate: PathGate::Columns(common_columns),
            racing_inputs: Some(racing_inputs),
            writes,
        }
    }

    /// Returns whether data from `input` reaches a literal that reads `relation`.
    fn reaches_literal(&self, input: RelationId, relation: RelationId) -> bool {
        if self.inputs.contains(&relation) {
            relation == input
        } else {
            self.routes.between(input, relation).next().is_some()
        }
    }
}
