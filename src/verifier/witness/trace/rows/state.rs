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
use crate::trace::words::distinct;
use dedalus::program::{Fact, NodeId, RelationId};
use itertools::Itertools;
use std::collections::BTreeSet;

/// The number of characters in the default columns of a single run.
const MAX_WIDTH: usize = 72;
/// The same for two runs, which stand side by side.
const MAX_FORK_WIDTH: usize = 26;
/// The further characters that a single run has for relations that a condition names.
const EXTRA_WIDTH: usize = 36;

/// The number of characters between two columns.
const COLUMN_GAP: usize = 2;

/// The number of facts that a cell lists.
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
    /// Returns a column for each stored relation at each node that has it. The defaults are as many
    /// as fit: first those that the claim watches, and then those that block a cited step.
    pub(super) fn choose_columns(&self) -> Vec<StateColumn> {
        let clauses = self.clauses;
        let mut preferred = self.claim.watched.clone();
        for (&(run_index, step), refusal) in &self.explanation.refusals {
            if self.selection.visibility[run_index][step] == Visibility::Cited {
                let blocking = refusal.blockers.first().map(|fact| fact.relation);
                preferred.extend(blocking.or(refusal.guard().relation()));
            }
        }

        let mut columns = Vec::new();
        let mut total_width = 0;
        for &relation in distinct(preferred.iter().chain(&clauses.stored)) {
            let with_width = |node| Some((node, self.column_width(node, relation)?));
            let widths = Vec::from_iter(clauses.program.node_ids().filter_map(with_width));
            total_width += widths.iter().map(|&(_, width)| width).sum::<usize>();
            let fits = total_width <= self.max_width_with(relation) || columns.is_empty();
            let is_default = preferred.contains(&relation) && fits;
            columns.extend(widths.iter().map(|&(node, _)| StateColumn {
                node,
                relation,
                is_default,
            }));
        }
        columns
    }

    /// Returns how wide the default columns may become by including a relation.
    fn max_width_with(&self, relation: RelationId) -> usize {
        if self.runs.len() > 1 {
            MAX_FORK_WIDTH
        } else if self.claim.patterns.iter().any(|pattern| pattern.relation == relation) {
            MAX_WIDTH + EXTRA_WIDTH
        } else {
            MAX_WIDTH
        }
    }

    /// Iterates over the stored facts that a node has initially or after a step, in any of the
    /// runs.
    fn states_of(&self, node: NodeId) -> impl Iterator<Item = &Facts> {
        let steps = self.runs.iter().flat_map(|run| &run.steps);
        let own_steps = steps.filter(move |step| step.record.node == node);
        own_steps.map(|step| &step.after).chain([&self.runs[0].initial[node]])
    }

    /// Returns the characters that a column needs, or `None` if the node never stores this relation
    /// and no condition asks for it.
    fn column_width(&self, node: NodeId, relation: RelationId) -> Option<usize> {
        let TraceWriter { clauses, claim, .. } = *self;
        let column = clauses.wildcard(relation, Some(clauses.program.node_value(node)));
        let facts =
            self.states_of(node).flat_map(|state| matching(state, &column).take(MAX_CELL_FACTS));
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
        let cell = |&StateColumn { node, relation, .. }| {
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
        let cell = |&StateColumn { node, relation, .. }| StateCell {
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
        let mut facts = matching(state, &column);
        let mut texts = Vec::from_iter(facts.by_ref().take(MAX_CELL_FACTS).map(show));
        if facts.next().is_some() {
            texts.push("and more".to_string());
        }
        texts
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
        let relations = self.unstated_relations();
        let (mut running, crashed) = self.summarize_nodes(&relations);
        let omitted = facts_to_omit(&running);
        let placeholder = if omitted.is_empty() {
            let mut names = relations.iter().map(|&relation| self.clauses.name(relation));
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
        } else if self.ends_with_more_than(&relations) {
            heading += ", in part";
        }
        FinalState { heading, lines }
    }

    /// Whether the nodes end up storing facts of other relations too.
    fn ends_with_more_than(&self, relations: &[RelationId]) -> bool {
        let clauses = self.clauses;
        let mut present = self.runs[0].final_facts.iter().map(|fact| fact.relation);
        present
            .any(|id| clauses.is_stored(id) && !clauses.is_observer(id) && !relations.contains(&id))
    }

    /// Returns the watched relations with final facts that no condition states. For two runs, the
    /// opening says all that matters about their ends.
    fn unstated_relations(&self) -> Vec<RelationId> {
        let [run] = self.runs else { return Vec::new() };
        if self.is_judged_during_step() {
            return self.claim.watched.clone();
        }

        let is_stated =
            |fact: &Fact| self.claim.stated.contains(fact) || self.clauses.is_event(fact.relation);
        let mut relations = self.claim.watched.clone();
        // A fair run without a claim comes with its outcome.
        let is_settled = run.loop_steps().next().is_some() && !run.loop_changes_state();
        if self.claim.conditions.is_empty() && is_settled {
            relations.retain(|relation| !self.clauses.program.outputs.contains(relation));
        }
        relations.retain(|&relation| {
            !matching(&run.final_facts, &self.clauses.wildcard(relation, None)).all(is_stated)
        });
        relations
    }

    /// Returns the facts of some relations at the running nodes that matter, and at crashed nodes.
    fn summarize_nodes(&self, relations: &[RelationId]) -> (Vec<NodeSummary>, Vec<NodeSummary>) {
        let TraceWriter { clauses, claim, runs, .. } = *self;
        let mut running = Vec::new();
        let mut crashed = Vec::new();
        if relations.is_empty() {
            return (running, crashed);
        }

        for id in clauses.program.node_ids() {
            let node = clauses.program.node_value(id);
            let name = clauses.program.show_value(node);
            let mut facts = Vec::new();
            for &relation in relations {
                let pattern = clauses.wildcard(relation, Some(node));
                facts.extend(
                    matching(&runs[0].final_facts, &pattern).map(|fact| clauses.show_fact(fact)),
                );
            }

            if runs[0].has_crashed(node) {
                facts.insert(0, "crashed".to_string());
                crashed.push(NodeSummary { name, facts });
            } else if !facts.is_empty()
                || (claim.nodes.contains(&node)
                    && relations.iter().any(|&relation| self.is_read_by_condition(id, relation)))
            {
                running.push(NodeSummary { name, facts });
            }
        }
        (running, crashed)
    }

    fn final_heading(&self) -> &'static str {
        if self.runs.iter().any(Run::loop_changes_state) {
            "A state in the loop"
        } else if self.is_judged_during_step() {
            "State during the last step"
        } else {
            "Final state"
        }
    }

    /// Whether the last step writes something that the claim does not see yet. A property of one
    /// node is judged during a step, before its writes take effect.
    fn is_judged_during_step(&self) -> bool {
        let run = &self.runs[0];
        let has_unseen_write = |step: &Step<'_>| {
            step.before
                .symmetric_difference(&step.after)
                .filter(|fact| self.claim.watched.contains(&fact.relation))
                .any(|fact| run.final_facts.contains(fact) != step.after.contains(fact))
        };
        run.recorded.property.is_some() && run.steps.last().is_some_and(has_unseen_write)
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
