//! Warns if a program is confluent, but its replicas disagree in every run.
//!
//! Nodes of one role often differ on purpose, for example because each has a shard. So we look at
//! one fair run, and take two nodes for replicas only if each of them passes one of its own output
//! facts to another node of the role, and is sent one.

use super::CheckCase;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId};
use itertools::iproduct;
use machine::{SchedulingPolicy, run};
use semantics::budget::Budget;
use semantics::simulate::StepRecord;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use verify::Verdict;

/// The maximum number of steps of the run.
const MAX_STEPS: usize = 200;

/// Returns a warning about the first output on which two replicas disagree.
pub(super) fn warning(case: &CheckCase<'_>) -> Option<Diagnostic> {
    let CheckCase { program, answer, .. } = *case;
    if answer.verdict != Verdict::Confluent {
        return None;
    }
    let outcome = answer.known.certain.as_ref()?;
    let chosen = &answer.known.chosen;
    let budget = Budget { max_transitions: MAX_STEPS, ..Budget::default() };
    let steps = LazyCell::new(|| run(program, SchedulingPolicy::Fifo, &budget).records);

    for (&output, &role) in iproduct!(&program.outputs, &program.premises.roles) {
        // If the whole role agrees, we need no run to tell which of its members are replicas.
        let members = role_members(program, role);
        if disagreement(outcome, chosen, output, &members).is_none() {
            continue;
        }

        let replicas = replicas(case, &steps, &members, output, outcome);
        if let Some((fact, lacking_node)) = disagreement(outcome, chosen, output, &replicas) {
            let warning = disagreement_warning(program, role, fact, lacking_node);
            if !case.sources.silences(&warning) {
                return Some(warning);
            }
        }
    }
    None
}

fn role_members(program: &Program, role: RelationId) -> BTreeSet<NodeId> {
    program.facts_of(role).filter_map(|given| program.node_of(given.fact.values[0])).collect()
}

/// Returns a fact of `output` that one of the `nodes` has in the `outcome`, and a node among them
/// that lacks the fact. A fact in `chosen`, which only some runs have because of their choices or
/// inputs, does not count as lacking. `outcome` and `chosen` must be sorted.
fn disagreement<'a>(
    outcome: &'a [LocatedFact],
    chosen: &[LocatedFact],
    output: RelationId,
    nodes: &BTreeSet<NodeId>,
) -> Option<(&'a LocatedFact, NodeId)> {
    for located in outcome {
        if located.fact.relation != output || !nodes.contains(&located.node) {
            continue;
        }
        for &node in nodes {
            let copy = LocatedFact { node, fact: located.fact.clone() };
            if outcome.binary_search(&copy).is_err() && chosen.binary_search(&copy).is_err() {
                return Some((located, node));
            }
        }
    }
    None
}

fn disagreement_warning(
    program: &Program,
    role: RelationId,
    located: &LocatedFact,
    lacking_node: NodeId,
) -> Diagnostic {
    let output = program.relation(located.fact.relation);
    let name = &output.name;
    let role = &program.relation(role).name;
    let fact = located.show(program);

    let message = format!(
        "all runs have the same outcome, but in it the replicas have different facts of \
         `{name}`"
    );
    let label = format!("{fact} is missing at {}", program.show_node(lacking_node));
    let help = format!(
        "confluence compares runs; to compare the replicas, declare `converge {name} \
         among {role};`"
    );
    Diagnostic::at(codes::REPLICAS_DIFFER, output.span, message, label).help(help)
}

/// Returns the members that both send rows of `output` to other members in these steps, and are
/// sent some.
fn replicas(
    case: &CheckCase<'_>,
    steps: &[StepRecord],
    members: &BTreeSet<NodeId>,
    output: RelationId,
    outcome: &[LocatedFact],
) -> BTreeSet<NodeId> {
    let feeds_output = case.analysis.dependencies.read_by([output]);
    let mut senders = BTreeSet::new();
    let mut receivers = BTreeSet::new();
    for step in steps.iter().filter(|step| members.contains(&step.node)) {
        let rows = owned_rows(case.program, step, output, outcome);
        for message in &step.sent {
            let is_to_peer = message.node != step.node && members.contains(&message.node);
            if is_to_peer
                && feeds_output[message.fact.relation]
                && rows.iter().any(|row| carries(&message.fact, row))
            {
                senders.insert(step.node);
                receivers.insert(message.node);
            }
        }
    }
    senders.intersection(&receivers).copied().collect()
}

/// Returns the rows of `output` that the node of a step has in that step or in the outcome. A row
/// whose key the node gives up later is left out, because it is handed over and not replicated.
fn owned_rows<'a>(
    program: &Program,
    step: &'a StepRecord,
    output: RelationId,
    outcome: &'a [LocatedFact],
) -> Vec<&'a Fact> {
    let final_rows: Vec<&Fact> = outcome
        .iter()
        .filter(|located| located.node == step.node && located.fact.relation == output)
        .map(|located| &located.fact)
        .collect();
    let mut rows: Vec<&Fact> = step.derived.iter().filter(|fact| fact.relation == output).collect();

    if let Some(key) = program.keys.iter().find(|key| key.relation == output) {
        let have_same_key = |first: &Fact, second: &Fact| {
            key.columns.iter().all(|&column| first.values[column] == second.values[column])
        };
        rows.retain(|row| final_rows.iter().any(|final_row| have_same_key(row, final_row)));
    }
    rows.extend(final_rows);
    rows
}

/// Returns whether a row has values, and the message contains all of them, in any columns.
fn carries(message: &Fact, row: &Fact) -> bool {
    !row.values.is_empty() && row.values.iter().all(|value| message.values.contains(value))
}
