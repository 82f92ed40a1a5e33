//! Shows the state of the nodes: as a table with a column for each node and relation beside the
//! steps, and as a list at the end.
//!
//! The *claim* is what the trace shows, and consists of *conditions* such as "a has leader". It
//! *watches* the relations of these conditions, and the stored relations behind them.

use super::{StateColumn, TraceWriter, grouped};
use crate::provenance::FactPattern;
use crate::trace::StateCell;
use crate::trace::facts::{Facts, Located, matching};
use crate::trace::selection::Visibility;
use crate::trace::steps::{Run, Step};
use crate::trace::words::{RUN_NAMES, distinct};
use dedalus::program::{Fact, NodeId, RelationId};
use itertools::Itertools;
use std::collections::BTreeSet;

/// The number of characters in a row of the table.
const MAX_WIDTH: usize = 80;

/// The number of characters between two columns.
const COLUMN_GAP: usize = 2;

/// A relation is left out of the table if some node ever has more facts of it.
const MAX_CELL_FACTS: usize = 6;

/// If the final state has more facts for each node on average, it shows only the differences.
const MAX_FINAL_FACTS: usize = 2;

/// What the claim reads at each node in the end.
pub(super) struct FinalState {
    pub heading: String,
    /// The names of nodes with equal states, and their facts.
    pub lines: Vec<(String, Vec<String>)>,
}

/// The final state of one node in one run, as text.
struct NodeSummary {
    name: String,
    facts: Vec<String>,
}

impl TraceWriter<'_> {
    /// Chooses as many relations as fit: first those that the claim watches, and then those that
    /// block a cited step.
    pub(super) fn choose_columns(&self) -> Vec<StateColumn> {
        let mut relations = self.claim.watched.clone();
        for (&(run_index, step), refusal) in &self.explanation.refusals {
            if self.selection.visibility[run_index][step] == Visibility::Cited {
                let blocking = refusal.blockers.first().map(|fact| fact.relation);
                relations.extend(blocking.or(refusal.guard().relation()));
            }
        }

        let mut columns = Vec::new();
        let mut table_width = 0;
        for relation in distinct(relations) {
            if self.clauses.program.node_ids().any(|node| self.has_too_many_facts(node, relation)) {
                continue;
            }
            let mut new_columns = Vec::new();
            let mut new_width = table_width;
            for node in self.clauses.program.node_ids() {
                if let Some(width) = self.column_width(node, relation) {
                    new_columns.push(StateColumn { node, relation });
                    new_width += width;
                }
            }
            if new_width <= MAX_WIDTH {
                table_width = new_width;
                columns.extend(new_columns);
            }
        }
        columns.sort_by_key(|column| column.node);
        columns
    }

    /// Iterates over the stored facts that a node has initially or after a step, in any of the
    /// runs.
    fn states_of(&self, node: NodeId) -> impl Iterator<Item = &Facts> {
        let steps = self.runs.iter().flat_map(|run| &run.steps);
        let own_steps = steps.filter(move |step| step.record.node == node);
        own_steps.map(|step| &step.after).chain([&self.runs[0].initial[node]])
    }

    fn has_too_many_facts(&self, node: NodeId, relation: RelationId) -> bool {
        let column = self.clauses.wildcard(relation, Some(self.clauses.program.node_value(node)));
        self.states_of(node).any(|state| matching(state, &column).count() > MAX_CELL_FACTS)
    }

    /// Returns the characters that a column needs, or `None` if the node never stores this relation
    /// and no condition asks for it.
    fn column_width(&self, node: NodeId, relation: RelationId) -> Option<usize> {
        let TraceWriter { clauses, claim, .. } = *self;
        let column = clauses.wildcard(relation, Some(clauses.program.node_value(node)));
        let facts = self.states_of(node).flat_map(|state| matching(state, &column));
        let widest_fact = facts.map(|fact| clauses.show_arguments(fact).len()).max();
        let is_about_column = |pattern: &FactPattern| {
            pattern.relation == relation && pattern.location() == column.location()
        };
        let is_asked = clauses.is_stored(relation) && claim.patterns.iter().any(is_about_column);
        if widest_fact.is_none() && !is_asked {
            return None;
        }

        let heading = clauses.name(relation).len().max(clauses.program.show_node(node).len());
        Some(COLUMN_GAP + heading.max(widest_fact.unwrap_or(0)))
    }

    /// Returns the table row for the `states` of all nodes after a step, and marks what the step
    /// has changed.
    pub(super) fn cells_after(&self, step: &Step<'_>, states: &[&Facts]) -> Vec<StateCell> {
        let cell = |&StateColumn { node, relation }| {
            let mut changes = step.before.symmetric_difference(&step.after);
            StateCell {
                facts: self.cell_facts(states[node], node, relation),
                is_marked: node == step.record.node
                    && changes.any(|fact| fact.relation == relation),
            }
        };
        self.columns.iter().map(cell).collect()
    }

    /// Returns the table row for the final state, if the run has one, and marks what the conditions
    /// read.
    pub(super) fn final_cells(&self, run: &Run<'_>) -> Vec<StateCell> {
        if run.loop_changes_state() {
            return Vec::new();
        }
        let cell = |&StateColumn { node, relation }| StateCell {
            facts: self.cell_facts(&run.final_facts, node, relation),
            is_marked: self.is_read_by_condition(node, relation),
        };
        self.columns.iter().map(cell).collect()
    }

    fn cell_facts(&self, state: &Facts, node: NodeId, relation: RelationId) -> Vec<String> {
        let clauses = self.clauses;
        let column = clauses.wildcard(relation, Some(clauses.program.node_value(node)));
        let show = |fact: &Fact| {
            if fact.arguments().is_empty() {
                "✓".to_string()
            } else {
                clauses.show_arguments(fact)
            }
        };
        matching(state, &column).map(show).collect()
    }

    /// Whether a condition is about this relation at this node, directly or through a local view.
    fn is_read_by_condition(&self, node: NodeId, relation: RelationId) -> bool {
        let clauses = self.clauses;
        let node = clauses.program.node_value(node);
        let is_view_of_it = |view| {
            !clauses.is_stored(view)
                && !clauses.is_observer(view)
                && clauses.dependencies(view).contains(&relation)
        };
        self.claim.patterns.iter().any(|pattern| {
            let is_at_node = pattern.location().is_none_or(|location| location == node);
            is_at_node && (pattern.relation == relation || is_view_of_it(pattern.relation))
        })
    }

    pub(super) fn final_state(&self) -> FinalState {
        let (mut running, crashed) = self.summarize_nodes();
        let omitted = facts_to_omit(&running);
        let placeholder = if omitted.is_empty() {
            let mut names = self.claim.watched.iter().map(|&relation| self.clauses.name(relation));
            format!("no {}", names.join(", no "))
        } else {
            "no other facts".to_string()
        };
        for node in &mut running {
            node.facts.retain(|fact| !omitted.contains(fact));
            if node.facts.is_empty() {
                node.facts.push(placeholder.clone());
            }
        }

        let by_facts = running.into_iter().chain(crashed).map(|node| (node.facts, node.name));
        let lines = grouped(by_facts.collect())
            .into_iter()
            .map(|(facts, names)| (names.join(", "), facts))
            .collect();
        let mut heading = self.final_heading().to_string();
        if !omitted.is_empty() {
            heading += ", where it differs";
        }
        FinalState { heading, lines }
    }

    /// Returns the watched facts of the running nodes that matter, and those of the crashed nodes.
    fn summarize_nodes(&self) -> (Vec<NodeSummary>, Vec<NodeSummary>) {
        let TraceWriter { clauses, claim, runs, .. } = *self;
        // Two runs are compared only at the node on which they differ.
        let only_node = if runs.len() == 1 { None } else { claim.nodes.first() };
        let mut running = Vec::new();
        let mut crashed = Vec::new();
        for (run_index, run) in runs.iter().enumerate() {
            for &node in &clauses.program.nodes {
                if only_node.is_some_and(|&only| only != node) {
                    continue;
                }
                let mut name = clauses.program.show_value(node);
                if runs.len() == 2 {
                    name = format!("{name} in {}", RUN_NAMES[run_index]);
                }
                let mut facts = Vec::new();
                for &relation in &claim.watched {
                    let pattern = clauses.wildcard(relation, Some(node));
                    facts.extend(
                        matching(&run.final_facts, &pattern).map(|fact| clauses.show_fact(fact)),
                    );
                }

                let absence_matters = claim.nodes.contains(&node) && !claim.watched.is_empty();
                if run.has_crashed(node) {
                    facts.insert(0, "crashed".to_string());
                    crashed.push(NodeSummary { name, facts });
                } else if !facts.is_empty() || absence_matters {
                    running.push(NodeSummary { name, facts });
                }
            }
        }
        (running, crashed)
    }

    fn final_heading(&self) -> &'static str {
        let run = &self.runs[0];
        // A property of one node is judged during a step, before its writes take effect.
        let has_unseen_write = |step: &Step<'_>| {
            step.before
                .symmetric_difference(&step.after)
                .filter(|fact| self.claim.watched.contains(&fact.relation))
                .any(|fact| run.final_facts.contains(fact) != step.after.contains(fact))
        };
        if self.runs.iter().any(Run::loop_changes_state) {
            "A state in the loop"
        } else if run.recorded.property.is_some() && run.steps.last().is_some_and(has_unseen_write)
        {
            "State during the last step"
        } else {
            "Final state"
        }
    }
}

/// Returns the facts that all nodes share, if they are many enough to hide a difference.
fn facts_to_omit(nodes: &[NodeSummary]) -> BTreeSet<String> {
    let are_equal = nodes.iter().map(|node| &node.facts).all_equal();
    let fact_count: usize = nodes.iter().map(|node| node.facts.len()).sum();
    if are_equal || fact_count <= MAX_FINAL_FACTS * nodes.len() {
        return BTreeSet::new();
    }
    let sets = nodes.iter().map(|node| BTreeSet::from_iter(node.facts.clone()));
    sets.reduce(|common, facts| &common & &facts).unwrap_or_default()
}
