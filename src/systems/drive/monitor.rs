//! Evaluates goals and guards on what a real system reports, with the reference evaluator.
//!
//! A step has the state in its reply, together with its input and its events. History is recorded
//! from it first, and a snapshot then has the latest step of each node (semantics §3).

use crate::contract::Contract;
use crate::failure::{Abort, Failure, FailureKind, Stop};
use crate::values::{RealFact, Vocabulary, without_bottom};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, NodeId, Property, PropertyKind, RelationId};
use itertools::Itertools as _;
use semantics::budget::{Bound, Budget};
use semantics::eval::LocalStep as _;
use semantics::eval::naive::Naive;
use semantics::facts::SortedFacts as _;
use semantics::snapshot::{self, Snapshot, VisibleNodes};
use std::collections::BTreeSet;
use witness::file::driven::DrivenTrigger;

/// The facts of outputs and choices at each node, or `None` for a node that has crashed.
pub(crate) type Outcome = Vec<Option<BTreeSet<RealFact>>>;

#[derive(Clone, Default)]
struct MonitoredNode {
    /// The reported state that goals or guards read.
    state: BTreeSet<Fact>,
    /// What seals remember.
    carried: BTreeSet<Fact>,
    /// The facts of its latest step, or `None` before the first.
    latest: Option<BTreeSet<Fact>>,
    /// Whether an idle step would change neither the snapshot nor the history.
    is_settled: bool,
    /// The inputs whose guards are true.
    offers: Vec<DrivenTrigger>,
}

pub(crate) struct Monitor<'c> {
    contract: &'c Contract,
    properties: &'c [Property],
    goals: Naive<'c>,
    all_nodes: Naive<'c>,
    running_nodes: Naive<'c>,
    guards: Naive<'c>,
    pub vocabulary: Vocabulary<'c>,
    nodes: Vec<MonitoredNode>,
    pub crashed: Vec<bool>,
    history: BTreeSet<Fact>,
    /// The relations of the `reachable` properties that have had a fact.
    pub reached: BTreeSet<RelationId>,
}

impl<'c> Monitor<'c> {
    /// Creates a monitor for some properties of the contract.
    pub(crate) fn new(contract: &'c Contract, properties: &'c [Property], budget: &Budget) -> Self {
        let count = contract.program.nodes.len();
        Monitor {
            contract,
            properties,
            goals: Naive::within(&contract.goal_rules, budget.clone()),
            all_nodes: Naive::within(&contract.rules_for_all, budget.clone()),
            running_nodes: Naive::within(&contract.rules_for_running, budget.clone()),
            guards: Naive::within(&contract.guard_rules, budget.clone()),
            vocabulary: Vocabulary::new(&contract.program),
            nodes: vec![MonitoredNode::default(); count],
            crashed: vec![false; count],
            history: BTreeSet::new(),
            reached: BTreeSet::new(),
        }
    }

    /// Returns whether an idle step of a node would change nothing that a goal reads.
    pub(crate) fn is_settled(&self, node: NodeId) -> bool {
        self.nodes[node].is_settled
    }

    pub(crate) fn offers(&self, node: NodeId) -> &[DrivenTrigger] {
        &self.nodes[node].offers
    }

    /// Notes a step, and returns what it adds to the history. Returns `None` if it certainly leaves
    /// the snapshot as it was.
    pub(crate) fn add_step(
        &mut self,
        node: NodeId,
        state: &BTreeSet<RealFact>,
        events: &[RealFact],
        crashes: bool,
    ) -> Result<Option<Vec<RealFact>>, Stop> {
        let Contract { read_by_goals, read_by_guards, goal_rules, .. } = self.contract;
        let is_read = |fact: &&RealFact| read_by_goals.contains(&fact.relation);
        let state = self.encode(
            state.iter().filter(|fact| is_read(fact) || read_by_guards.contains(&fact.relation)),
        )?;
        let events = self.encode(events.iter().filter(is_read))?;
        let own = &mut self.nodes[node];
        let has_new_state = own.latest.is_none() || state != own.state;
        if own.is_settled && !has_new_state && events.is_empty() && !crashes {
            return Ok(None);
        }

        let facts = state.iter().chain(&events).chain(&own.carried).cloned();
        let step = self.goals.step(node, &facts.chain(goal_rules.static_facts(node)).collect())?;
        own.is_settled = events.is_empty() && step.next == own.carried;
        own.state = state;
        own.carried = step.next;
        own.latest = Some(step.derived);
        self.crashed[node] = crashes;

        let recorded = self.record_history(node)?;
        if !recorded.is_empty() && self.contract.guards_read_history() {
            goal_rules.node_ids().try_for_each(|node| self.update_offers(node))?;
        } else if has_new_state {
            self.update_offers(node)?;
        }
        Ok(Some(recorded))
    }

    fn encode<'f>(
        &mut self,
        facts: impl Iterator<Item = &'f RealFact>,
    ) -> Result<BTreeSet<Fact>, Abort> {
        let program = &self.contract.program;
        let mut encoded = BTreeSet::new();
        for real in facts {
            self.contract.ordered.check(program, real)?;
            let fact = self.vocabulary.encode(real).map_err(|_| Abort::Limit(Bound::Value))?;
            let normalized = without_bottom(program, fact).map_err(|_| {
                let message =
                    format!("{} does not fit the type of its lattice", real.show(program));
                Diagnostic::new(codes::OTHER_TYPE, message).help("offer only values of that type")
            })?;
            encoded.extend(normalized);
        }
        Ok(encoded)
    }

    fn record_history(&mut self, node: NodeId) -> Result<Vec<RealFact>, Stop> {
        if self.contract.goal_rules.history_rules().next().is_none() {
            return Ok(Vec::new());
        }
        let history = snapshot_of(&self.nodes, &self.crashed, &self.history)
            .history_after(&mut self.goals, node)?;
        let recorded = Vec::from_iter(
            history.difference(&self.history).map(|fact| self.vocabulary.decode(fact)),
        );
        self.history = history;

        if !recorded.is_empty() || self.crashed[node] {
            for node in &mut self.nodes {
                node.is_settled = false;
            }
        }
        Ok(recorded)
    }

    fn update_offers(&mut self, node: NodeId) -> Result<(), Stop> {
        let Contract { guard_rules: program, read_by_guards, .. } = self.contract;
        if self.nodes[node].latest.is_none() {
            return Ok(());
        }
        let mut facts = self.nodes[node].state.clone();
        facts.extend(program.static_facts(node));
        for fact in self.history.iter().filter(|fact| read_by_guards.contains(&fact.relation)) {
            facts.insert(fact.without_location());
        }

        let offers =
            self.guards.step(node, &facts)?.sent.into_iter().map(|offer| DrivenTrigger::Input {
                rule: program.input_rule(offer.fact.relation).expect("only guards send"),
                fact: self.vocabulary.decode(&offer.fact).to_json(program),
            });
        self.nodes[node].offers = offers.collect();
        Ok(())
    }

    /// Fails if the latest step, which `node` has taken, violates an invariant.
    pub(crate) fn check_invariants(&mut self, node: NodeId) -> Result<(), Stop> {
        let program = &self.contract.program;
        let properties = self.properties;
        let due = || properties.iter().filter(|property| !property.kind.is_eventual());
        let is_global = |property: &Property| program.is_global(property);
        let snapshot = if due().any(is_global) { self.snapshot(VisibleNodes::All)? } else { None };

        for &property in due() {
            let facts = if is_global(&property) { &snapshot } else { &self.nodes[node].latest };
            let Some(facts) =
                facts.as_ref().filter(|facts| snapshot::contradicts(*facts, &property))
            else {
                continue;
            };
            if property.kind != PropertyKind::Reachable {
                return Err(self.violation(property, node, facts).into());
            }
            self.reached.insert(property.relation);
        }
        Ok(())
    }

    /// Returns the violation of a liveness goal that the current snapshot would be if it recurred
    /// forever.
    pub(crate) fn unmet_goal(&mut self) -> Result<Option<Failure>, Stop> {
        for property in self.properties.iter().filter(|it| it.kind.is_eventual()) {
            let nodes = VisibleNodes::for_property(&self.contract.program, property);
            if let Some(facts) = self.snapshot(nodes)?
                && snapshot::contradicts(&facts, property)
            {
                return Ok(Some(self.violation(*property, NodeId(0), &facts)));
            }
        }
        Ok(None)
    }

    /// Returns `None` until all nodes have started, and if none is visible.
    fn snapshot(&mut self, nodes: VisibleNodes) -> Result<Option<BTreeSet<Fact>>, Stop> {
        let evaluator = match nodes {
            VisibleNodes::All => &mut self.all_nodes,
            VisibleNodes::Running => &mut self.running_nodes,
        };
        Ok(snapshot_of(&self.nodes, &self.crashed, &self.history).facts(evaluator, nodes)?)
    }

    /// Returns the current facts of outputs and choices.
    pub(crate) fn outcome(&self) -> Outcome {
        let Contract { program, outputs, .. } = self.contract;
        let of_node = |node: &MonitoredNode| {
            let facts = node.latest.iter().flatten();
            let compared = facts
                .filter(|fact| outputs.iter().chain(&program.choices).contains(&fact.relation));
            compared.map(|fact| self.vocabulary.decode(fact)).collect()
        };
        self.nodes
            .iter()
            .zip(&self.crashed)
            .map(|(node, crashed)| (!crashed).then(|| of_node(node)))
            .collect()
    }

    /// `facts` are those of the snapshot, or for a property of one node, of the step of `node`.
    fn violation(&self, property: Property, node: NodeId, facts: &BTreeSet<Fact>) -> Failure {
        let program = &self.contract.goal_rules;
        let headline = format!("the real system violates `{}`", program.show_property(&property));
        let mut failure = FailureKind::Violation(property).because(headline);
        let Some(fact) = facts.of_relation(property.relation).next() else {
            failure.evidence =
                Some(format!("there is no fact of `{}`", program.source_name(property.relation)));
            return failure;
        };

        let located = if program.is_global(&property) {
            fact.clone()
        } else {
            snapshot::located(program, node, fact)
        };
        failure.evidence =
            Some(crate::trace::show_forbidden_fact(program, &self.vocabulary.decode(&located)));
        failure.rule =
            program.rules_deriving(property.relation).exactly_one().ok().map(|rule| rule.span);
        failure
    }
}

fn snapshot_of<'s>(
    nodes: &'s [MonitoredNode],
    crashed: &[bool],
    history: &'s BTreeSet<Fact>,
) -> Snapshot<'s> {
    let latest = nodes.iter().map(|node| node.latest.as_ref()).collect();
    Snapshot { latest, crashed: crashed.to_vec(), history }
}
