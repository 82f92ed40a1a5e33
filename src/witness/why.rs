//! Explains why a fact holds in a step of a run, or why it does not.
//!
//! A *claim* says that a fact holds in a step, or that no fact of a pattern holds. A fact that holds has one of these
//! explanations:
//!
//! - a rule derives it, from facts of the lowest rank (`provenance::moment`),
//! - a message delivered it, and a rule sent that message,
//! - an inductive rule derived it in the previous step of the node,
//! - the program text gives it, or it is an input from a `may` rule,
//! - a history rule recorded it.
//!
//! A fact that does not hold is explained by every rule that could derive it, each with the first literal that fails.
//! In addition, it is explained by the messages that could deliver it. They are still in flight, were delivered earlier
//! and not persisted, or were sent too late.
//!
//! Each claim is explained once, so the explanation is a graph. Claims that a fact holds have no cycles, because each
//! depends on facts of lower rank or of earlier steps. The explanation is computed from the steps of a replayed run and
//! the rules, with the matching of the reference evaluator. It does not depend on any search.

mod claim;
mod environment;
pub mod firsthand;
pub mod readings;
mod shorthands;
pub mod stuck;

pub use claim::{Claim, How, Moments};

use crate::provenance::rules::{Addressee, failures};
use crate::provenance::{self, Failure, Firing, Moment, Pattern, Reasons, Site};
use dedalus::program::{
    Destination, Expr, Fact, Fault, InitialFact, LocatedFact, NodeId, Program, Property, RelationId, Rule, RuleKind,
    Term, Value, When,
};
use dedalus::source::Span;
use semantics::budget::Budget;
use semantics::simulate::Simulation;
use semantics::snapshot::located;
use semantics::{LassoRun, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// A claim with its explanation.
pub type Reason = provenance::Reason<Claim, How>;

/// A complete explanation. The first reason explains the requested fact.
#[derive(Debug, Clone)]
pub struct Why {
    /// All reasons. They refer to each other by index.
    pub reasons: Vec<Reason>,
}

impl Why {
    /// Returns whether the requested fact holds.
    pub fn holds(&self) -> bool {
        matches!(self.reasons[0].claim, Claim::Holds(..) | Claim::Stays(_))
    }
}

/// Maximum number of claims in an explanation.
const MAX_REASONS: usize = 5_000;
/// Maximum number of failures that are listed for one rule.
const MAX_FAILURES: usize = 4;
/// Maximum number of messages that are listed for one pattern.
const MAX_MESSAGES: usize = 4;

/// Explains why a fact holds in a step of its node, or why it does not.
///
/// `records` contains the steps of a run from its start. Claims that are not explained when the budget is exhausted
/// have the explanation [`How::Cut`].
///
/// # Panics
/// Panics if the step belongs to another node or is not in the run.
pub fn why(program: &Program, records: &[StepRecord], fact: &LocatedFact, step: usize, budget: &Budget) -> Why {
    assert!(records[step].node == fact.node, "a fact is explained in a step of its node");
    let located = located(program, fact.node, &fact.fact);
    let claim = if records[step].derived.contains(&fact.fact) {
        Claim::Holds(located, Moments::Step(step))
    } else {
        Claim::Absent(Pattern::of(&located), Moments::Step(step))
    };
    Explainer::new(program, records).explain(claim, MAX_REASONS, budget)
}

/// Explains why the relation of a property has a fact in the last step, or in the snapshot after it if the property is about
/// snapshots. `records` must then come from [`with_anticipated_steps`]. If there are several facts, the first one is explained.
/// Returns `None` if there is none.
pub fn why_last(program: &Program, records: &[StepRecord], property: &Property, budget: &Budget) -> Option<Why> {
    let relation = property.relation;
    let mut explainer = Explainer { running_only: property.kind.is_eventual(), ..Explainer::new(program, records) };
    let claim = if program.is_global(property) {
        let seen = &explainer.moment(Moments::Snapshot).facts;
        Claim::Holds(seen.iter().find(|fact| fact.relation == relation)?.clone(), Moments::Snapshot)
    } else {
        let last = records.len().checked_sub(1)?;
        let fact = records[last].derived.iter().find(|fact| fact.relation == relation)?;
        Claim::Holds(located(program, records[last].node, fact), Moments::Step(last))
    };
    Some(explainer.explain(claim, MAX_REASONS, budget))
}

/// Returns the steps of a run, followed by the idle step of each node that the snapshot after them anticipates. Through these,
/// an explanation leads from a row in the snapshot to the step that wrote it.
pub fn with_anticipated_steps(program: &Program, records: &[StepRecord], budget: &Budget) -> Vec<StepRecord> {
    let mut simulation = Simulation::new(program, budget);
    let next = |node| simulation.anticipate(node, records.iter().rfind(|record| record.node == node)).ok();
    records.iter().cloned().chain(program.node_ids().filter_map(next)).collect()
}

/// Explains why a relation has no fact at any running node after the last step. `records` must come from
/// [`with_anticipated_steps`].
pub fn why_none(program: &Program, records: &[StepRecord], relation: RelationId, budget: &Budget) -> Why {
    let columns = program.relation(relation).arity + 1;
    let pattern = Pattern { relation, values: vec![None; columns], equal: Vec::new() };
    let mut explainer = Explainer { running_only: true, ..Explainer::new(program, records) };
    explainer.explain(Claim::Absent(pattern, Moments::Snapshot), MAX_REASONS, budget)
}

/// Explains why a fact becomes permanently true in a lasso, or why it does not. In the first case, it explains a step
/// of the loop in which the fact holds, otherwise one in which it does not. If the node has crashed, it explains the
/// last such step before the loop.
///
/// # Panics
/// Panics if no step shows this. That is impossible, because every node takes a step in the loop or crashes in a step
/// before.
pub fn why_ultimate(program: &Program, run: &LassoRun, fact: &LocatedFact, budget: &Budget) -> Why {
    let holds = run.holds(fact);
    let fits = |step: &usize| {
        let record = &run.records[*step];
        record.node == fact.node && record.derived.contains(&fact.fact) == holds
    };
    let in_loop = (run.stem..run.records.len()).find(fits);
    let step = in_loop.or_else(|| (0..run.stem).rev().find(fits)).expect("internal error: no step shows the claim");
    why(program, &run.records, fact, step, budget)
}

/// Returns the steps of a run, and those of a second round of its loop. `stem` is the number of steps before the loop.
///
/// In the first round, a fact can be missing only because it takes some steps to derive it. In the second round, it is
/// missing for a lasting reason.
pub fn with_second_round(records: &[StepRecord], stem: usize) -> Vec<StepRecord> {
    let cycle = &records[stem..];
    let steps = |node: NodeId| cycle.iter().filter(|record| record.node == node).count() as u64;
    let again = cycle.iter().map(|record| StepRecord { step: record.step + steps(record.node), ..record.clone() });
    records.iter().cloned().chain(again).collect()
}

fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.values.iter().skip(1).copied().collect() }
}

/// Returns for each operational rule the nodes at which all its positive atoms can have facts. If there is none, it returns
/// all nodes, so that an explanation says what the rule lacks.
fn places(program: &Program) -> Vec<BTreeSet<NodeId>> {
    let all: BTreeSet<NodeId> = program.node_ids().collect();
    let given = |id| if program.is_built_in(id) { all.clone() } else { BTreeSet::new() };
    let mut can_hold: Vec<BTreeSet<NodeId>> = (0..program.relations.len() as u32).map(RelationId).map(given).collect();
    for given in &program.facts {
        can_hold[given.fact.relation.0 as usize].insert(given.node);
    }
    let named = |value| BTreeSet::from_iter(program.node_of(value));
    loop {
        let (mut places, mut has_grown) = (Vec::new(), false);
        for rule in &program.rules {
            let written = if let Some(Term::Constant(name)) = rule.location { named(name) } else { all.clone() };
            let here = rule.positive.iter().fold(written, |nodes, atom| &nodes & &can_hold[atom.relation.0 as usize]);
            let there = match rule.head.destination {
                Destination::At(Expr::Constant(name)) if !here.is_empty() => named(name),
                Destination::At(_) | Destination::Everywhere if !here.is_empty() => all.clone(),
                _ => here.clone(),
            };
            there.into_iter().for_each(|node| has_grown |= can_hold[rule.head.relation.0 as usize].insert(node));
            places.push(if here.is_empty() { all.clone() } else { here });
        }
        if !has_grown {
            return places;
        }
    }
}

struct Explainer<'p> {
    program: &'p Program,
    records: &'p [StepRecord],
    moments: BTreeMap<Moments, Moment<'p>>,
    /// Whether the snapshot lacks the steps of crashed nodes, as for `finally`.
    running_only: bool,
    /// For each operational rule, the nodes at which it may ever apply.
    places: Vec<BTreeSet<NodeId>>,
}

type Explained = (How, Vec<Claim>);

impl<'p> Explainer<'p> {
    fn new(program: &'p Program, records: &'p [StepRecord]) -> Self {
        Explainer { program, records, moments: BTreeMap::new(), running_only: false, places: places(program) }
    }

    /// Explains a claim and its dependencies. At most `most` claims are explained.
    fn explain(&mut self, claim: Claim, most: usize, budget: &Budget) -> Why {
        let mut reasons = Reasons::of(claim, How::Cut);
        let mut at = 0;
        while at < reasons.len() && at < most && budget.check().is_ok() {
            let (how, parts) = self.explained(reasons.claim(at));
            reasons.explain(at, how, parts);
            at += 1;
        }
        Why { reasons: reasons.into_list() }
    }

    fn explained(&mut self, claim: &Claim) -> Explained {
        match claim {
            Claim::Holds(fact, Moments::Step(step)) => self.present(fact, *step),
            Claim::Holds(fact, Moments::Snapshot) => self.seen(fact),
            Claim::Absent(pattern, Moments::Step(step)) => self.absent(pattern, *step),
            Claim::Absent(pattern, Moments::Snapshot) => self.unseen(pattern),
            Claim::Fails(rule, pattern, when) => self.failing(*rule, pattern, *when),
            _ => (How::Literal, Vec::new()),
        }
    }

    /// Returns the previous step of the same node.
    fn before(&self, step: usize) -> Option<usize> {
        (0..step).rev().find(|&earlier| self.records[earlier].node == self.records[step].node)
    }

    /// Returns the last step that a node takes before the step `before`.
    fn last_of(&self, node: NodeId, before: usize) -> Option<usize> {
        (0..before).rev().find(|&step| self.records[step].node == node && !self.records[step].is_anticipated)
    }

    fn location(&self, step: usize) -> Value {
        self.program.node_value(self.records[step].node)
    }

    fn is_given(&self, fact: &Fact, step: usize) -> bool {
        let record = &self.records[step];
        let gives = |given: &InitialFact| {
            given.node == record.node
                && given.fact == *fact
                && (given.when == When::Always || given.when == When::Step(record.step))
        };
        let is_restarted = || self.before(step).is_some_and(|before| self.has_fault(before, Fault::Restart));
        self.program.relation(fact.relation).builtin
            || self.program.facts.iter().any(gives)
            || is_restarted() && self.program.boot_facts(record.node).contains(fact)
    }

    fn has_fault(&self, step: usize, fault: Fault) -> bool {
        self.records[step].faults.contains(&fault)
    }

    fn moment(&mut self, when: Moments) -> &Moment<'p> {
        match when {
            Moments::Snapshot if !self.moments.contains_key(&when) => {
                self.moments.insert(when, self.snapshot());
            }
            Moments::Snapshot => {}
            // A moment depends on the node's previous moment. They are computed from the first one, without recursion,
            // because runs can be long.
            Moments::Step(step) => {
                let known = |step: &usize| self.moments.contains_key(&Moments::Step(*step));
                let chain = std::iter::successors(Some(step), |&step| self.before(step));
                let missing: Vec<usize> = chain.take_while(|step| !known(step)).collect();
                for step in missing.into_iter().rev() {
                    let moment = self.moment_of(step);
                    self.moments.insert(Moments::Step(step), moment);
                }
            }
        }
        &self.moments[&when]
    }

    fn moment_of(&mut self, step: usize) -> Moment<'p> {
        let (program, record) = (self.program, &self.records[step]);
        let mut first: BTreeSet<Fact> = record.delivered.iter().map(|delivered| delivered.fact.clone()).collect();
        if let Some(before) = self.before(step) {
            let before = self.moment(Moments::Step(before));
            let handed = before.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive);
            first.extend(handed.flat_map(|rule| before.fired(rule)).map(|firing| firing.head));
        }
        first.extend(record.derived.iter().filter(|fact| self.is_given(fact, step)).cloned());
        first.extend(record.input.iter().flat_map(|offer| [offer.clone(), program.input_of(offer)]));
        first.retain(|fact| record.derived.contains(fact));
        let at = Some(program.node_value(record.node));
        Moment::new(&program.rules, &program.strata, at, record.derived.clone(), first)
    }

    fn present(&mut self, fact: &Fact, step: usize) -> Explained {
        let local = without_location(fact);
        let offer = self.records[step].input.as_ref().filter(|offer| self.program.input_of(offer) == local);
        if let Some(rule) = offer.and_then(|offer| self.program.input_rule(offer.relation)) {
            return (How::Input(self.program.environment.inputs[rule].span), Vec::new());
        }
        let moment = self.moment(Moments::Step(step));
        if moment.rank_of(&local).is_some_and(|rank| rank > 0) {
            let Some((rule, firing)) = moment.derivation(&local) else { return (How::Nothing, Vec::new()) };
            return (How::Rule(rule.span), self.parts(&firing, Moments::Step(step)));
        }
        if self.is_given(&local, step) {
            return (How::Given, Vec::new());
        }
        self.handed_on(fact, &local, step).or_else(|| self.brought(&local, step)).unwrap_or((How::Nothing, Vec::new()))
    }

    /// Explains a fact by an inductive rule of the node's previous step. If that rule only persists the fact, finds the
    /// step since which it does.
    fn handed_on(&mut self, fact: &Fact, local: &Fact, step: usize) -> Option<Explained> {
        let mut since = step;
        let mut keeper: Option<Span> = None;
        while let Some(before) = self.before(since) {
            let moment = self.moment(Moments::Step(before));
            let Some((rule, firing)) = moment.handed(local) else { break };
            let only_keeps = firing.holding.len() == 1 && firing.holding.contains(local) && firing.absent.is_empty()
                || shorthands::is_of_table(self.program, rule) && self.records[before].derived.contains(local);
            if !only_keeps {
                if keeper.is_none() {
                    return Some((How::Rule(rule.span), self.parts(&firing, Moments::Step(before))));
                }
                break;
            }
            keeper = Some(rule.span);
            since = before;
        }
        let keeper = keeper?;
        Some((How::Kept(since, keeper), vec![Claim::Holds(fact.clone(), Moments::Step(since))]))
    }

    /// Explains a fact by the message that delivered it.
    fn brought(&mut self, local: &Fact, step: usize) -> Option<Explained> {
        let message = LocatedFact { node: self.records[step].node, fact: local.clone() };
        let sent = self.copies(&message).into_iter().find(|&(_, at)| at == Some(step))?.0;
        let (rule, firing) = self.sending(&message, sent)?;
        Some((How::Sent(sent, rule.span), self.parts(&firing, Moments::Step(sent))))
    }

    /// Returns the copies of a message in the order of sending: the step that sends each copy and the step that
    /// delivers it. If the run does not distinguish copies, the oldest one is assumed to arrive first.
    fn copies(&self, message: &LocatedFact) -> Vec<(usize, Option<usize>)> {
        let mut arrivals: Vec<(usize, Option<NodeId>, u64)> = Vec::new();
        for (index, record) in self.records.iter().enumerate().filter(|(_, record)| record.node == message.node) {
            let of = record.delivered.iter().filter(|delivered| delivered.fact == message.fact);
            arrivals.extend(of.map(|delivered| (index, delivered.from, delivered.copies)));
        }
        let sends = (0..self.records.len()).filter(|&index| self.records[index].sent.contains(message));
        let sends = sends.filter(|&sent| self.cancellation(message, sent).is_none());
        let sends = sends.flat_map(|index| (0..self.records[index].copies(message)).map(move |_| index));
        let mut arrive = |sent: usize| {
            let is_its = |from: Option<NodeId>| from.is_none_or(|from| from == self.records[sent].node);
            let its = arrivals.iter_mut().find(|(_, from, left)| *left > 0 && is_its(*from))?;
            its.2 -= 1;
            Some(its.0)
        };
        sends.map(|sent| (sent, arrive(sent))).collect()
    }

    /// Returns the step that cancels a timer which is set in the step `set`, unless it fires first.
    fn cancellation(&self, timer: &LocatedFact, set: usize) -> Option<usize> {
        let fires = |record: &StepRecord| record.delivered.iter().any(|delivered| delivered.fact == timer.fact);
        let ends = |record: &StepRecord| {
            record.node == timer.node && (fires(record) || record.cancelled.contains(&timer.fact))
        };
        let later = if self.program.is_timer(timer.fact.relation) { set + 1..self.records.len() } else { 0..0 };
        later.into_iter().find(|&step| ends(&self.records[step])).filter(|&step| !fires(&self.records[step]))
    }

    /// Returns the first rule that sends a message in a step.
    fn sending(&mut self, message: &LocatedFact, step: usize) -> Option<(&'p Rule, Firing)> {
        let (program, node) = (self.program, self.records[step].node);
        let arrives = |addressee: Addressee| match addressee {
            Addressee::Here => node == message.node,
            Addressee::At(value) => program.node_of(value) == Some(message.node),
            Addressee::Everywhere => true,
        };
        let moment = self.moment(Moments::Step(step));
        let rules = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
        rules.filter(|rule| rule.head.relation == message.fact.relation).find_map(|rule| {
            let fired = moment.fired(rule).into_iter();
            fired.filter(|firing| firing.head == message.fact && arrives(firing.addressee)).map(|f| (rule, f)).next()
        })
    }

    /// Returns the claims on which a derivation depends.
    fn parts(&self, firing: &Firing, when: Moments) -> Vec<Claim> {
        let holding = firing.holding.iter().map(|fact| match when {
            Moments::Step(step) => Claim::Holds(located(self.program, self.records[step].node, fact), when),
            Moments::Snapshot => Claim::Holds(fact.clone(), when),
        });
        holding.chain(firing.absent.iter().map(|pattern| self.denied(pattern, when))).collect()
    }

    /// Returns the claim that no fact matches a pattern where a rule looks for it.
    fn denied(&self, pattern: &Pattern, when: Moments) -> Claim {
        match when {
            Moments::Step(step) => Claim::Absent(pattern.located(Some(self.location(step))), when),
            Moments::Snapshot => Claim::Absent(pattern.clone(), when),
        }
    }

    fn seen(&mut self, fact: &Fact) -> Explained {
        let moment = self.moment(Moments::Snapshot);
        if moment.rank_of(fact).is_some_and(|rank| rank > 0) {
            let Some((rule, firing)) = moment.derivation(fact) else { return (How::Nothing, Vec::new()) };
            return (How::Rule(rule.span), self.parts(&firing, Moments::Snapshot));
        }
        let node = fact.values.first().and_then(|&value| self.program.node_of(value));
        if self.program.is_history(fact.relation) {
            return self.recorded(fact).unwrap_or((How::Nothing, Vec::new()));
        }
        if Some(fact.relation) == self.program.environment.crashed {
            return (How::NoRule, node.and_then(|node| self.crash_of(node)).map(Claim::Crashes).into_iter().collect());
        }
        let local = without_location(fact);
        let steps = node.map(|node| self.steps_in_snapshot(node, fact.relation)).unwrap_or_default();
        match steps.iter().find(|&&step| self.records[step].derived.contains(&local)).or(steps.last()) {
            Some(&step) => self.present(fact, step),
            None => (How::Given, Vec::new()),
        }
    }

    fn unseen(&mut self, pattern: &Pattern) -> Explained {
        let mut parts: Vec<Claim> = self.failing_rules(Moments::Snapshot, pattern, |kind| kind == RuleKind::Deductive);
        let location = pattern.values.first().copied().flatten();
        if !self.program.relation(pattern.relation).observer {
            for node in self.program.node_ids() {
                let value = self.program.node_value(node);
                if location.is_none_or(|location| location == value) {
                    let mut here = pattern.clone();
                    here.values[0] = Some(value);
                    let matches = |fact: &Fact| here.matches(&located(self.program, node, fact));
                    let lacks = |&step: &usize| !self.records[step].derived.iter().any(matches);
                    let step = self.steps_in_snapshot(node, pattern.relation).into_iter().rfind(lacks);
                    let crash = self.crash_of(node).filter(|_| self.running_only).map(Claim::Crashes);
                    parts.extend(crash.or(step.map(|step| Claim::Absent(here, Moments::Step(step)))));
                }
            }
        }
        (if parts.is_empty() { How::Nothing } else { How::NoRule }, parts)
    }

    fn absent(&mut self, pattern: &Pattern, step: usize) -> Explained {
        let Some((_, local)) = pattern.split_location() else { return (How::Nothing, Vec::new()) };
        if let Some(rule) = self.program.environment.inputs.iter().find(|rule| rule.offer == pattern.relation) {
            return (How::Input(rule.span), Vec::new());
        }
        let now = Moments::Step(step);
        let mut parts = self.failing_rules(now, pattern, |kind| kind == RuleKind::Deductive);
        if let Some(before) = self.before(step) {
            parts.extend(self.failing_rules(Moments::Step(before), pattern, |kind| kind == RuleKind::Inductive));
        }
        let messages = self.messages(&local, step);
        if messages.is_empty() {
            // No step of the run sends the fact. So for each node, explain why its async rules do not send it in the
            // last step that could have done so.
            for node in self.program.node_ids() {
                if let Some(last) = self.last_of(node, step) {
                    let failing = self.failing_rules(Moments::Step(last), pattern, |kind| kind == RuleKind::Async);
                    if self.records[last].crashes() && !failing.is_empty() {
                        parts.push(Claim::Crashes(last));
                    }
                    parts.extend(failing);
                }
            }
        }
        parts.extend(messages);
        if let Some(before) = self.before(step).filter(|&before| self.has_fault(before, Fault::Restart)) {
            parts.extend(self.handed(&local, before).map(|(fact, _)| Claim::Lost(fact, before)));
        }
        if !self.has_fault(step, Fault::Restart) {
            parts.extend(self.handed(&local, step).map(|(fact, span)| Claim::Later(fact, step, span)));
        }
        (if parts.is_empty() { How::Nothing } else { How::NoRule }, parts)
    }

    /// Returns a fact that a step derives for the next step of its node, and the rule that does.
    fn handed(&mut self, local: &Pattern, step: usize) -> Option<(Fact, Span)> {
        let (program, node) = (self.program, self.records[step].node);
        let moment = self.moment(Moments::Step(step));
        let rules = program.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive);
        rules.filter(|rule| rule.head.relation == local.relation).find_map(|rule| {
            let firing = moment.fired(rule).into_iter().find(|firing| local.matches(&firing.head))?;
            Some((located(program, node, &firing.head), rule.span))
        })
    }

    /// Returns the messages that could provide a missing fact in a step. Each message is represented by one copy. A
    /// copy that is in flight at that time is preferred, then one that was delivered earlier, then the first one that
    /// is sent later.
    fn messages(&self, local: &Pattern, step: usize) -> Vec<Claim> {
        let node = self.records[step].node;
        let sent = self.records.iter().flat_map(|record| &record.sent);
        let like: BTreeSet<&LocatedFact> = sent.filter(|m| m.node == node && local.matches(&m.fact)).collect();
        let mut found = BTreeSet::new();
        for message in like {
            let order = |&(sent, at): &(usize, Option<usize>)| match at {
                _ if sent >= step => 2,
                Some(at) if at < step => 1,
                _ => 0,
            };
            if let Some((sent, at)) = self.copies(message).into_iter().min_by_key(|copy| (order(copy), copy.0)) {
                found.insert((order(&(sent, at)), sent, located(self.program, node, &message.fact), Some(at)));
            } else if let Some(sent) = self.records[..step].iter().position(|record| record.sent.contains(message))
                && !self.program.is_timer(message.fact.relation)
            {
                found.insert((0, sent, located(self.program, node, &message.fact), None));
            }
        }
        for (at, record) in self.records[..step].iter().enumerate().filter(|(_, record)| record.node == node) {
            let cancelled = record.cancelled.iter().filter(|timer| local.matches(timer));
            found.extend(cancelled.map(|timer| (1, at, located(self.program, node, timer), None)));
        }
        let claims = found.into_iter().map(|(_, sent, fact, copy)| match copy {
            Some(at) => Claim::Supplies { fact, missed: step, sent, at },
            None => Claim::Lost(fact, sent),
        });
        claims.take(MAX_MESSAGES).collect()
    }

    /// Returns the rules of some kinds that could derive a fact, but do not. The pattern has the location as first
    /// value.
    fn failing_rules(&mut self, when: Moments, pattern: &Pattern, kinds: impl Fn(RuleKind) -> bool) -> Vec<Claim> {
        let rules = match when {
            Moments::Step(_) => &self.program.rules,
            Moments::Snapshot => &self.program.observers,
        };
        let could = |rule: &Rule| rule.head.relation == pattern.relation && kinds(rule.kind);
        let numbers: Vec<usize> = (0..rules.len()).filter(|&number| could(&rules[number])).collect();
        let is_here = |&number: &usize| match when {
            Moments::Step(step) if rules[number].kind == RuleKind::Async => {
                self.places[number].contains(&self.records[step].node)
            }
            _ => true,
        };
        let numbers: Vec<usize> = numbers.into_iter().filter(is_here).collect();
        let fail = numbers.into_iter().filter(|&number| !self.failures(number, pattern, when).is_empty());
        fail.map(|number| Claim::Fails(number, pattern.clone(), when)).collect()
    }

    fn failures(&mut self, rule: usize, pattern: &Pattern, when: Moments) -> Vec<Failure> {
        let Moments::Step(step) = when else {
            let moment = self.moment(when);
            return failures(&moment.rules[rule], Site::default(), pattern, &moment.facts, MAX_FAILURES);
        };
        let Some((to, local)) = pattern.split_location() else { return Vec::new() };
        let site = Site { at: Some(self.location(step)), to };
        let moment = self.moment(when);
        failures(&moment.rules[rule], site, &local, &moment.facts, MAX_FAILURES)
    }

    fn failing(&mut self, rule: usize, pattern: &Pattern, when: Moments) -> Explained {
        let found = self.failures(rule, pattern, when);
        let (program, records) = (self.program, self.records);
        let place = |fact: Fact| match when {
            Moments::Step(step) => located(program, records[step].node, &fact),
            Moments::Snapshot => fact,
        };
        let of = match when {
            Moments::Step(_) => &program.rules[rule],
            Moments::Snapshot => &program.observers[rule],
        };
        let parts = found.into_iter().map(|failure| match failure {
            Failure::Missing(pattern) => self.denied(&pattern, when),
            Failure::Present(fact) => Claim::Holds(place(fact), when),
            Failure::Condition(span) => Claim::Condition(span),
            Failure::Other(fact) if of.kind == RuleKind::Deductive => Claim::Holds(place(fact), when),
            Failure::Other(fact) => Claim::Instead(place(fact), when),
        });
        (How::Rule(of.span), parts.collect())
    }
}
