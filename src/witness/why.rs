//! Computes why and why-not provenance for a fact in a step of an asynchronous run. The search for
//! races and `serve` use it, whereas answers show the shorter [`crate::trace`].
//!
//! A *claim* says that a fact holds in a step, or that no fact of a pattern holds. A fact that
//! holds has one of these explanations:
//!
//! - a rule derives it, from facts of lower [rank](RankedMoment::rank_of),
//! - a message delivered it, and a rule sent that message,
//! - an inductive rule derived it in the previous step of the node,
//! - the program text gives it, or it is an input from a `may` rule.
//!
//! A fact that does not hold is explained by every rule that could derive it, each with the first
//! literal that fails.
//!
//! Each claim is explained once, so the explanation is a graph. Claims that a fact holds have no
//! cycles, because each depends on facts of lower rank or of earlier steps. The explanation is
//! computed from the steps of a replayed run and the rules, with the matching of the reference
//! evaluator. It does not depend on any search.
//!
//! A `step` is an index into the records of the run. Facts in claims have their location as the
//! first value, whereas the `local` facts in records and rules do not.

mod claim;
mod placement;
pub mod readings;

pub use claim::{StepClaim, StepJustification};

use crate::provenance::rules::{Addressee, failures};
use crate::provenance::{
    self, FactPattern, Firing, ProvenanceGraph, RankedMoment, RuleFailure, RuleLocations,
};
use dedalus::program::{
    Fact, Fault, InitialFact, LocatedFact, NodeId, Program, Rule, RuleKind, Value, When,
};
use dedalus::schedule::Delivered;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};

/// A claim with its explanation.
pub type ExplainedStepClaim = provenance::ProvenanceNode<StepClaim, StepJustification>;

/// Maximum number of claims in an explanation.
const MAX_REASONS: usize = 1_000;
/// Maximum number of failures that are listed for one rule.
const MAX_FAILURES: usize = 4;

fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.values.iter().skip(1).copied().collect() }
}

/// Explains facts of one run, and caches intermediate results.
pub struct Explainer<'p> {
    program: &'p Program,
    records: &'p [StepRecord],
    /// The steps whose facts have been ranked so far.
    moments: BTreeMap<usize, RankedMoment<'p>>,
    /// For each operational rule, the nodes at which it may ever apply.
    nodes_by_rule: Vec<BTreeSet<NodeId>>,
}

/// How a claim is justified, and its premises.
type Explained = (StepJustification, Vec<StepClaim>);

impl<'p> Explainer<'p> {
    /// Creates an explainer for a run from the records of all its steps so far.
    pub fn new(program: &'p Program, records: &'p [StepRecord]) -> Self {
        Explainer {
            program,
            records,
            moments: BTreeMap::new(),
            nodes_by_rule: placement::nodes_by_rule(program),
        }
    }

    /// Explains why a fact holds in a step, or why it does not. The fact's node must be the one
    /// that takes the step.
    ///
    /// The first reason is about the fact, and reasons refer to each other by index. Those beyond
    /// the budget are [`StepJustification::Cut`].
    pub fn explain(
        &mut self,
        fact: &LocatedFact,
        step: usize,
        budget: &Budget,
    ) -> Vec<ExplainedStepClaim> {
        let located = located(self.program, fact.node, &fact.fact);
        let holds = self.records[step].derived.contains(&fact.fact);
        let claim = if holds {
            StepClaim::Holds(located, step)
        } else {
            StepClaim::Absent(FactPattern::from_fact(&located), step)
        };

        // Premises are appended to the graph, so this visits the claims breadth first.
        let mut reasons = ProvenanceGraph::new(claim, StepJustification::Cut);
        let mut next = 0;
        while next < reasons.len() && next < MAX_REASONS && budget.check().is_ok() {
            let (how, premises) = match reasons.claim(next) {
                StepClaim::Holds(fact, step) => self.explain_presence(fact, *step),
                StepClaim::Absent(pattern, step) => self.explain_absence(pattern, *step),
                StepClaim::Fails(rule, pattern, step) => {
                    self.explain_failure(*rule, pattern, *step)
                }
            };
            reasons.explain(next, how, premises);
            next += 1;
        }
        reasons.into_list()
    }

    /// Returns how a fact, whose first value is its location, comes to hold in a step, and the
    /// claims on which it rests directly.
    pub fn explain_presence(&mut self, fact: &Fact, step: usize) -> Explained {
        let local = without_location(fact);
        if let Some(offer) = &self.records[step].input
            && self.program.input_of(offer) == local
            && let Some(rule) = self.program.input_rule(offer.relation)
        {
            return (
                StepJustification::Input(self.program.environment.inputs[rule].span),
                Vec::new(),
            );
        }

        let moment = self.moment(step);
        let is_deduced = moment.rank_of(&local).is_some_and(|rank| rank > 0);
        if is_deduced {
            return match moment.derivation(&local) {
                Some((rule, firing)) => {
                    (StepJustification::Rule(rule.span), self.premises(&firing, step))
                }
                None => (StepJustification::Nothing, Vec::new()),
            };
        }

        if self.is_given(&local, step) {
            return (StepJustification::Given, Vec::new());
        }
        self.explain_carried(fact, &local, step)
            .or_else(|| self.explain_delivered(&local, step))
            .unwrap_or((StepJustification::Nothing, Vec::new()))
    }

    /// Explains a fact by an inductive rule in the node's previous step. Steps that merely persist
    /// the fact are skipped, back to the one in which it appeared.
    fn explain_carried(&mut self, fact: &Fact, local: &Fact, step: usize) -> Option<Explained> {
        let mut since = self.previous_step(step)?;
        let (mut rule, firing) = self.moment(since).inductive_derivation(local)?;
        if !self.only_persists(&firing, since) {
            return Some((StepJustification::Rule(rule.span), self.premises(&firing, since)));
        }

        while let Some(earlier) = self.previous_step(since)
            && let Some((earlier_rule, firing)) = self.moment(earlier).inductive_derivation(local)
            && self.only_persists(&firing, earlier)
        {
            since = earlier;
            rule = earlier_rule;
        }
        Some((
            StepJustification::Kept(since, rule.span),
            vec![StepClaim::Holds(fact.clone(), since)],
        ))
    }

    /// Returns whether an inductive firing just keeps a fact, as `p(X)@next :- p(X);` does, or
    /// keeps an existing row of a table.
    fn only_persists(&self, firing: &Firing, step: usize) -> bool {
        let Firing { head, holding, absent, .. } = firing;
        let is_copy = holding.len() == 1 && holding.contains(head) && absent.is_empty();
        let is_existing_row =
            self.program.is_table(head.relation) && self.records[step].derived.contains(head);
        is_copy || is_existing_row
    }

    /// Explains a fact by the message that delivered it.
    fn explain_delivered(&mut self, local: &Fact, step: usize) -> Option<Explained> {
        let message = LocatedFact { node: self.records[step].node, fact: local.clone() };
        let sent = self.sending_step(&message, step)?;
        let (rule, firing) = self.sending_rule(&message, sent)?;
        Some((StepJustification::Sent(sent, rule.span), self.premises(&firing, sent)))
    }

    /// Returns the step that sent the oldest copy of a message that arrives in `receiving_step`. If
    /// the run does not distinguish copies, they are assumed to arrive in order.
    fn sending_step(&self, message: &LocatedFact, receiving_step: usize) -> Option<usize> {
        let mut receipts = self.receipts(message);
        for (step, record) in self.records.iter().enumerate() {
            if !record.sent.contains(message) || self.is_cancelled_timer(message, step) {
                continue;
            }

            // Match each copy that this step sends with the earliest receipt that is still free.
            for _ in 0..record.copies(message) {
                let is_match = |receipt: &&mut Receipt| {
                    receipt.unmatched_copies > 0
                        && receipt.from.is_none_or(|from| from == record.node)
                };
                let Some(receipt) = receipts.iter_mut().find(is_match) else { break };
                if receipt.step == receiving_step {
                    return Some(step);
                }
                receipt.unmatched_copies -= 1;
            }
        }
        None
    }

    fn receipts(&self, message: &LocatedFact) -> Vec<Receipt> {
        let mut receipts = Vec::new();
        for (step, record) in self.records.iter().enumerate() {
            for Delivered { fact, from, copies } in &record.delivered {
                if record.node == message.node && *fact == message.fact {
                    receipts.push(Receipt { step, from: *from, unmatched_copies: *copies });
                }
            }
        }
        receipts
    }

    /// Returns whether a message of the step `sent` is a timer that is cancelled before it fires.
    fn is_cancelled_timer(&self, message: &LocatedFact, sent: usize) -> bool {
        if !self.program.is_timer(message.fact.relation) {
            return false;
        }
        for record in self.records[sent + 1..].iter().filter(|record| record.node == message.node) {
            if record.delivered.iter().any(|delivered| delivered.fact == message.fact) {
                return false;
            }
            if record.cancelled.contains(&message.fact) {
                return true;
            }
        }
        false
    }

    /// Returns the first rule that sends a message in a step.
    fn sending_rule(&mut self, message: &LocatedFact, step: usize) -> Option<(&'p Rule, Firing)> {
        let program = self.program;
        let sender = self.records[step].node;
        let moment = self.moment(step);

        for rule in &program.rules {
            if rule.kind != RuleKind::Async || rule.head.relation != message.fact.relation {
                continue;
            }
            for firing in moment.fired(rule) {
                let reaches_node = match firing.addressee {
                    Addressee::Here => sender == message.node,
                    Addressee::At(value) => program.node_of(value) == Some(message.node),
                    Addressee::Everywhere => true,
                };
                if reaches_node && firing.head == message.fact {
                    return Some((rule, firing));
                }
            }
        }
        None
    }

    /// Explains why no fact matches a pattern, by the rules that could have derived, carried or
    /// sent one.
    fn explain_absence(&mut self, pattern: &FactPattern, step: usize) -> Explained {
        let Some((_, local)) = pattern.split_location() else {
            return (StepJustification::Nothing, Vec::new());
        };
        let input_rules = &self.program.environment.inputs;
        if let Some(rule) = input_rules.iter().find(|rule| rule.offer == pattern.relation) {
            return (StepJustification::Input(rule.span), Vec::new());
        }

        let mut premises = self.failing_rules(RuleKind::Deductive, pattern, step);
        if let Some(previous) = self.previous_step(step) {
            premises.extend(self.failing_rules(RuleKind::Inductive, pattern, previous));
        }

        let node = self.records[step].node;
        let mut messages = self.records.iter().flat_map(|record| &record.sent);
        let is_ever_sent =
            messages.any(|message| message.node == node && local.matches(&message.fact));
        if !is_ever_sent {
            // Explain why each node did not send it at its last opportunity.
            for sender in self.program.node_ids() {
                if let Some(last) = self.last_step_before(sender, step) {
                    premises.extend(self.failing_rules(RuleKind::Async, pattern, last));
                }
            }
        }
        (StepJustification::Nothing, premises)
    }

    /// Returns a claim for each rule of this kind that could derive a matching fact, but does not.
    fn failing_rules(
        &mut self,
        kind: RuleKind,
        pattern: &FactPattern,
        step: usize,
    ) -> Vec<StepClaim> {
        let node = self.records[step].node;
        let mut claims = Vec::new();
        for (index, rule) in self.program.rules.iter().enumerate() {
            if rule.kind != kind || rule.head.relation != pattern.relation {
                continue;
            }
            if kind == RuleKind::Async && !self.nodes_by_rule[index].contains(&node) {
                continue;
            }
            if !self.failures(rule, pattern, step).is_empty() {
                claims.push(StepClaim::Fails(index, pattern.clone(), step));
            }
        }
        claims
    }

    fn failures(&mut self, rule: &Rule, pattern: &FactPattern, step: usize) -> Vec<RuleFailure> {
        let Some((destination, local)) = pattern.split_location() else { return Vec::new() };
        let locations = RuleLocations { body: Some(self.location(step)), head: destination };
        failures(rule, locations, &local, &self.moment(step).facts, MAX_FAILURES)
    }

    /// Explains why a rule derives no fact that matches a pattern.
    fn explain_failure(
        &mut self,
        rule_index: usize,
        pattern: &FactPattern,
        step: usize,
    ) -> Explained {
        let rule = &self.program.rules[rule_index];
        let mut premises = Vec::new();
        for failure in self.failures(rule, pattern, step) {
            match failure {
                RuleFailure::Missing(local) => premises.push(self.absence_claim(&local, step)),
                RuleFailure::Present(local) => premises.push(self.presence_claim(&local, step)),
                // What the rule derives instead holds in this step only if the rule is deductive.
                RuleFailure::Other(local) if rule.kind == RuleKind::Deductive => {
                    premises.push(self.presence_claim(&local, step));
                }
                RuleFailure::Other(_) | RuleFailure::Condition(_) => {}
            }
        }
        (StepJustification::Rule(rule.span), premises)
    }

    fn premises(&self, firing: &Firing, step: usize) -> Vec<StepClaim> {
        let positive = firing.holding.iter().map(|fact| self.presence_claim(fact, step));
        let negative = firing.absent.iter().map(|pattern| self.absence_claim(pattern, step));
        positive.chain(negative).collect()
    }

    fn presence_claim(&self, local: &Fact, step: usize) -> StepClaim {
        StepClaim::Holds(located(self.program, self.records[step].node, local), step)
    }

    fn absence_claim(&self, local: &FactPattern, step: usize) -> StepClaim {
        StepClaim::Absent(local.with_location(Some(self.location(step))), step)
    }

    /// Returns the ranked facts of a step.
    fn moment(&mut self, step: usize) -> &RankedMoment<'p> {
        // Each moment needs the node's previous one. Runs can be long, so we avoid recursion and
        // compute the missing ones from the oldest on.
        let local_steps = std::iter::successors(Some(step), |&step| self.previous_step(step));
        let missing: Vec<usize> =
            local_steps.take_while(|step| !self.moments.contains_key(step)).collect();
        for step in missing.into_iter().rev() {
            let moment = RankedMoment::new(
                &self.program.rules,
                &self.program.strata,
                Some(self.location(step)),
                self.records[step].derived.to_set(),
                self.base_facts(step),
            );
            self.moments.insert(step, moment);
        }
        &self.moments[&step]
    }

    /// Returns the facts that hold in a step before any deductive rule fires. The moment of the
    /// node's previous step must be in the cache.
    fn base_facts(&self, step: usize) -> BTreeSet<Fact> {
        let record = &self.records[step];
        let mut facts: BTreeSet<Fact> =
            record.delivered.iter().map(|delivered| delivered.fact.clone()).collect();
        if let Some(previous) = self.previous_step(step) {
            let previous = &self.moments[&previous];
            for rule in previous.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive) {
                facts.extend(previous.fired(rule).into_iter().map(|firing| firing.head));
            }
        }
        facts.extend(record.derived.iter().filter(|fact| self.is_given(fact, step)).cloned());
        if let Some(offer) = &record.input {
            facts.insert(offer.clone());
            facts.insert(self.program.input_of(offer));
        }

        // A restart, for example, loses facts that the previous step carried over.
        facts.retain(|fact| record.derived.contains(fact));
        facts
    }

    /// Returns whether a fact is built in, or the program text supplies it in this step.
    fn is_given(&self, local: &Fact, step: usize) -> bool {
        let record = &self.records[step];
        let supplies_fact = |initial: &InitialFact| {
            let is_due = initial.when == When::Always || initial.when == When::Step(record.step);
            is_due && initial.node == record.node && initial.fact == *local
        };
        if self.program.relation(local.relation).builtin
            || self.program.facts.iter().any(supplies_fact)
        {
            return true;
        }

        let follows_restart = self
            .previous_step(step)
            .is_some_and(|previous| self.records[previous].faults.contains(&Fault::Restart));
        follows_restart && self.program.boot_facts(record.node).contains(local)
    }

    /// Returns the previous step of the same node.
    fn previous_step(&self, step: usize) -> Option<usize> {
        self.last_step_before(self.records[step].node, step)
    }

    fn last_step_before(&self, node: NodeId, step: usize) -> Option<usize> {
        self.records[..step].iter().rposition(|record| record.node == node)
    }

    fn location(&self, step: usize) -> Value {
        self.program.node_value(self.records[step].node)
    }
}

/// A delivery of some copies of a message, which are being matched with the steps that sent them.
struct Receipt {
    step: usize,
    from: Option<NodeId>,
    unmatched_copies: u64,
}
