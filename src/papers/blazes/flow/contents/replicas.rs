//! Compares the replicas of a component within each run of a counterexample.
//!
//! Two different runs confirm only the label `Run`. For `Inst`, two replicas must produce different
//! facts in the same run, and for `Diverge` they must also end in different states.

use super::ContentsDifference;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, RuleKind};
use itertools::iproduct;
use semantics::replay::LassoRun;
use std::collections::{BTreeMap, BTreeSet};

/// How two replicas of a component differ in one run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaMismatch {
    /// The index of the run: 0 or 1.
    pub run: usize,
    /// The replica that has an extra fact.
    pub replica: NodeId,
    /// The replica that lacks it.
    pub peer: NodeId,
    /// A fact that the first replica puts on the stream in this run, and the other replica never
    /// does. Includes its addressee.
    pub extra_output: Option<LocatedFact>,
    /// A fact that the first replica keeps forever, and the other replica does not. In a result of
    /// [`compare_replicas`], `None` means that all replicas end this run in the same state.
    pub extra_state: Option<Fact>,
}

/// Returns at most one pair of differing replicas for each of the two runs.
///
/// The replicas run at `nodes`, and their state consists of the relations `persisted`. A pair that
/// ends in different states is preferred to one that only produces different facts, because that
/// difference is permanent.
pub fn compare_replicas(
    program: &Program,
    difference: &ContentsDifference,
    nodes: &[NodeId],
    persisted: &[RelationId],
) -> Vec<ReplicaMismatch> {
    let relation = difference.fact.fact.relation;
    let mut differences = Vec::new();
    for (index, run) in difference.runs.iter().enumerate() {
        let replicas: Vec<Replica<'_>> = nodes
            .iter()
            .map(|&node| Replica {
                node,
                output: produced_facts(program, run, node, relation),
                state: ultimate_state(run, node, persisted),
            })
            .collect();
        let pairs: Vec<ReplicaMismatch> = iproduct!(&replicas, &replicas)
            .filter_map(|(replica, peer)| replica.compare(peer, index))
            .collect();

        let permanent = pairs.iter().find(|pair| pair.extra_state.is_some());
        if let Some(pair) = permanent.or(pairs.first()) {
            differences.push(pair.clone());
        }
    }
    differences
}

/// What one replica does in one run.
struct Replica<'a> {
    node: NodeId,
    /// The facts that it puts on the stream, each with its first addressee. The addressees are
    /// reported, but not compared.
    output: BTreeMap<&'a Fact, NodeId>,
    state: BTreeSet<&'a Fact>,
}

impl Replica<'_> {
    /// Returns what this replica has and `peer` lacks, if anything.
    fn compare(&self, peer: &Self, run: usize) -> Option<ReplicaMismatch> {
        let extra_output = self.output.iter().find(|&(fact, _)| !peer.output.contains_key(fact));
        let extra_state = self.state.difference(&peer.state).next();
        if extra_output.is_none() && extra_state.is_none() {
            return None;
        }
        Some(ReplicaMismatch {
            run,
            replica: self.node,
            peer: peer.node,
            extra_output: extra_output
                .map(|(&fact, &node)| LocatedFact { node, fact: fact.clone() }),
            extra_state: extra_state.map(|&fact| fact.clone()),
        })
    }
}

/// Returns the facts of `relation` that a node sends or, if no rule sends any, that it derives.
fn produced_facts<'a>(
    program: &Program,
    run: &'a LassoRun,
    node: NodeId,
    relation: RelationId,
) -> BTreeMap<&'a Fact, NodeId> {
    let is_message = program
        .rules
        .iter()
        .any(|rule| rule.head.relation == relation && rule.kind == RuleKind::Async);

    let mut addressees = BTreeMap::new();
    for step in run.records.iter().filter(|step| step.node == node) {
        if is_message {
            for message in step.sent.iter().filter(|message| message.fact.relation == relation) {
                addressees.entry(&message.fact).or_insert(message.node);
            }
        } else {
            for fact in step.derived.iter().filter(|fact| fact.relation == relation) {
                addressees.insert(fact, node);
            }
        }
    }
    addressees
}

/// Returns the facts of these relations that become permanently true at a node.
fn ultimate_state<'a>(
    run: &'a LassoRun,
    node: NodeId,
    relations: &[RelationId],
) -> BTreeSet<&'a Fact> {
    run.ultimate
        .iter()
        .filter(|located| located.node == node && relations.contains(&located.fact.relation))
        .map(|located| &located.fact)
        .collect()
}
