//! Warns if a program is confluent, but its replicas disagree in every run.
//!
//! Nodes of one role often differ on purpose, for example because each has a shard. So we look at
//! one fair run, and take two nodes for replicas only if each of them passes one of its own output
//! facts to another node of the role, and is sent one.

use super::Case;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId};
use semantics::budget::Budget;
use semantics::simulate::StepRecord;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use verify::Verdict;
use witness::run::{Policy, run};

/// The maximum number of steps of the run.
const MAX_STEPS: usize = 200;

/// Returns a warning about the first output on which two replicas disagree.
pub fn warning(case: &Case<'_>) -> Option<Diagnostic> {
    let Case { program, answer, .. } = *case;
    let outcome = answer.known.certain.as_ref().filter(|_| answer.verdict == Verdict::Confluent)?;
    let budget = Budget { max_transitions: MAX_STEPS, ..Budget::default() };
    let steps = LazyCell::new(|| run(program, Policy::Fifo, &budget).records);
    let mut pairs = program
        .outputs
        .iter()
        .flat_map(|&output| program.premises.roles.iter().map(move |&role| (output, role)));
    pairs.find_map(|(output, role)| {
        let facts: Vec<&LocatedFact> = outcome.iter().filter(|one| one.fact.relation == output).collect();
        let difference = |nodes: &BTreeSet<NodeId>| {
            facts.iter().filter(|one| nodes.contains(&one.node)).find_map(|one| {
                let lacks = |&&node: &&NodeId| {
                    let copy = LocatedFact { node, fact: one.fact.clone() };
                    outcome.binary_search(&copy).is_err() && answer.known.chosen.binary_search(&copy).is_err()
                };
                Some((*one, *nodes.iter().find(lacks)?))
            })
        };
        let of_role = program.facts.iter().filter(|given| given.fact.relation == role);
        let members = of_role.filter_map(|given| program.node_of(given.fact.values[0])).collect();
        difference(&members)?;
        let sources = case.analysis.dependencies.read_by([output]);
        let (has, lacks) = difference(&replicas(program, &steps, &members, &facts, &sources))?;
        let [name, role] = [output, role].map(|id| &program.relation(id).name);
        let message =
            format!("all runs have the same outcome, but in it the replicas have different facts of `{name}`");
        let label = format!("{} is missing at {}", program.show_fact(has.node, &has.fact), program.show_node(lacks));
        let help =
            format!("confluence compares runs; to compare the replicas, declare `converge {name} among {role};`");
        let warning = Diagnostic::at(codes::REPLICAS_DIFFER, program.relation(output).span, message, label).help(help);
        (!case.sources.silences(&warning)).then_some(warning)
    })
}

/// Returns the members that both send and receive the values of an output. `outcome` has its
/// ultimate facts, of which there must be one, and `sources` says on which relations it depends.
fn replicas(
    program: &Program,
    steps: &[StepRecord],
    members: &BTreeSet<NodeId>,
    outcome: &[&LocatedFact],
    sources: &[bool],
) -> BTreeSet<NodeId> {
    let output: RelationId = outcome[0].fact.relation;
    let key = program.keys.iter().find(|key| key.relation == output);
    let mut senders = BTreeSet::new();
    let mut receivers = BTreeSet::new();
    for step in steps.iter().filter(|step| members.contains(&step.node)) {
        let own = || outcome.iter().filter(|one| one.node == step.node).map(|one| &one.fact);
        // A row whose key the sender gives up is handed over, and not replicated.
        let stays = |row: &&Fact| {
            key.is_none_or(|key| {
                own().any(|last| key.columns.iter().all(|&at| last.values[at] == row.values[at]))
            })
        };
        let rows: Vec<&Fact> = step
            .derived
            .iter()
            .filter(|fact| fact.relation == output)
            .filter(stays)
            .chain(own())
            .collect();
        for message in step
            .sent
            .iter()
            .filter(|message| message.node != step.node && members.contains(&message.node))
        {
            let is_carried = |row: &&Fact| {
                !row.values.is_empty()
                    && row.values.iter().all(|value| message.fact.values.contains(value))
            };
            if sources[message.fact.relation.0 as usize] && rows.iter().any(is_carried) {
                senders.insert(step.node);
                receivers.insert(message.node);
            }
        }
    }
    &senders & &receivers
}
