//! The full provenance of a fact in a step of a run, for the search for races and for `serve`.
//! Answers use [`crate::trace`].
//!
//! A *claim* says that a fact holds in a step, or that no fact of a pattern holds. A fact that
//! holds has one of these explanations:
//!
//! - a rule derives it, from facts of the lowest rank (`provenance::moment`),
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

mod claim;
pub mod readings;

pub use claim::{Claim, How};

use crate::provenance::rules::{Addressee, failures};
use crate::provenance::{self, Failure, Firing, Moment, Pattern, Reasons, Site};
use dedalus::program::{
    Destination, Expr, Fact, Fault, InitialFact, LocatedFact, NodeId, Program, RelationId, Rule,
    RuleKind, Term, Value, When,
};
use dedalus::source::Span;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};

/// A claim with its explanation.
pub type Reason = provenance::Reason<Claim, How>;

/// Maximum number of claims in an explanation.
const MAX_REASONS: usize = 1_000;
/// Maximum number of failures that are listed for one rule.
const MAX_FAILURES: usize = 4;

fn without_location(fact: &Fact) -> Fact {
    Fact { relation: fact.relation, values: fact.values.iter().skip(1).copied().collect() }
}

/// Returns for each operational rule the nodes at which all its positive atoms can have facts. If
/// there is none, it returns all nodes, so that an explanation says what the rule lacks.
fn places(program: &Program) -> Vec<BTreeSet<NodeId>> {
    let all: BTreeSet<NodeId> = program.node_ids().collect();
    let given = |id| if program.is_built_in(id) { all.clone() } else { BTreeSet::new() };
    let mut can_hold: Vec<BTreeSet<NodeId>> =
        (0..program.relations.len() as u32).map(RelationId).map(given).collect();
    for given in &program.facts {
        can_hold[given.fact.relation.0 as usize].insert(given.node);
    }
    let named = |value| BTreeSet::from_iter(program.node_of(value));
    loop {
        let (mut places, mut has_grown) = (Vec::new(), false);
        for rule in &program.rules {
            let written = if let Some(Term::Constant(name)) = rule.location {
                named(name)
            } else {
                all.clone()
            };
            let here = rule
                .positive
                .iter()
                .fold(written, |nodes, atom| &nodes & &can_hold[atom.relation.0 as usize]);
            let there = match rule.head.destination {
                Destination::At(Expr::Constant(name)) if !here.is_empty() => named(name),
                Destination::At(_) | Destination::Everywhere if !here.is_empty() => all.clone(),
                _ => here.clone(),
            };
            there
                .into_iter()
                .for_each(|node| has_grown |= can_hold[rule.head.relation.0 as usize].insert(node));
            places.push(if here.is_empty() { all.clone() } else { here });
        }
        if !has_grown {
            return places;
        }
    }
}

/// Explains facts of one run, and saves intermediate results for later calls.
pub struct Explainer<'p> {
    program: &'p Program,
    records: &'p [StepRecord],
    moments: BTreeMap<usize, Moment<'p>>,
    /// For each operational rule, the nodes at which it may ever apply.
    places: Vec<BTreeSet<NodeId>>,
}

type Explained = (How, Vec<Claim>);

impl<'p> Explainer<'p> {
    /// Creates an explainer for a run with these steps, which must include the first one.
    pub fn new(program: &'p Program, records: &'p [StepRecord]) -> Self {
        Explainer { program, records, moments: BTreeMap::new(), places: places(program) }
    }

    /// Explains why a fact holds in the step with this index, which must be one of its node, or why
    /// it does not.
    ///
    /// The first reason is about the fact, and reasons refer to each other by index. Those beyond
    /// the budget are [`How::Cut`].
    pub fn explain(&mut self, fact: &LocatedFact, step: usize, budget: &Budget) -> Vec<Reason> {
        let located = located(self.program, fact.node, &fact.fact);
        let holds = self.records[step].derived.contains(&fact.fact);
        let claim = if holds {
            Claim::Holds(located, step)
        } else {
            Claim::Absent(Pattern::of(&located), step)
        };
        let mut reasons = Reasons::of(claim, How::Cut);
        let mut at = 0;
        while at < reasons.len() && at < MAX_REASONS && budget.check().is_ok() {
            let (how, parts) = self.explained(reasons.claim(at));
            reasons.explain(at, how, parts);
            at += 1;
        }
        reasons.into_list()
    }

    fn explained(&mut self, claim: &Claim) -> Explained {
        match claim {
            Claim::Holds(fact, step) => self.present(fact, *step),
            Claim::Absent(pattern, step) => self.absent(pattern, *step),
            Claim::Fails(rule, pattern, step) => self.failing(*rule, pattern, *step),
        }
    }

    /// Returns the previous step of the same node.
    fn before(&self, step: usize) -> Option<usize> {
        (0..step).rev().find(|&earlier| self.records[earlier].node == self.records[step].node)
    }

    /// Returns the last step that a node takes before the step `before`.
    fn last_of(&self, node: NodeId, before: usize) -> Option<usize> {
        (0..before).rev().find(|&step| self.records[step].node == node)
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
        let is_restarted = || {
            self.before(step)
                .is_some_and(|before| self.records[before].faults.contains(&Fault::Restart))
        };
        self.program.relation(fact.relation).builtin
            || self.program.facts.iter().any(gives)
            || is_restarted() && self.program.boot_facts(record.node).contains(fact)
    }

    /// A moment depends on the node's previous one. They are computed from the first, without
    /// recursion, because runs can be long.
    fn moment(&mut self, step: usize) -> &Moment<'p> {
        let chain = std::iter::successors(Some(step), |&step| self.before(step));
        let missing: Vec<usize> =
            chain.take_while(|step| !self.moments.contains_key(step)).collect();
        for step in missing.into_iter().rev() {
            let moment = self.moment_of(step);
            self.moments.insert(step, moment);
        }
        &self.moments[&step]
    }

    fn moment_of(&mut self, step: usize) -> Moment<'p> {
        let (program, record) = (self.program, &self.records[step]);
        let mut first: BTreeSet<Fact> =
            record.delivered.iter().map(|delivered| delivered.fact.clone()).collect();
        if let Some(before) = self.before(step) {
            let before = self.moment(before);
            let handed = before.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive);
            first.extend(handed.flat_map(|rule| before.fired(rule)).map(|firing| firing.head));
        }
        first.extend(record.derived.iter().filter(|fact| self.is_given(fact, step)).cloned());
        first
            .extend(record.input.iter().flat_map(|offer| [offer.clone(), program.input_of(offer)]));
        first.retain(|fact| record.derived.contains(fact));
        let at = Some(program.node_value(record.node));
        Moment::new(&program.rules, &program.strata, at, record.derived.clone(), first)
    }

    /// Returns how a fact, whose first value is its location, comes to hold in a step, and the
    /// claims on which it rests directly.
    pub fn present(&mut self, fact: &Fact, step: usize) -> Explained {
        let local = without_location(fact);
        let offer =
            self.records[step].input.as_ref().filter(|offer| self.program.input_of(offer) == local);
        if let Some(rule) = offer.and_then(|offer| self.program.input_rule(offer.relation)) {
            return (How::Input(self.program.environment.inputs[rule].span), Vec::new());
        }
        let moment = self.moment(step);
        if moment.rank_of(&local).is_some_and(|rank| rank > 0) {
            let Some((rule, firing)) = moment.derivation(&local) else {
                return (How::Nothing, Vec::new());
            };
            return (How::Rule(rule.span), self.parts(&firing, step));
        }
        if self.is_given(&local, step) {
            return (How::Given, Vec::new());
        }
        self.handed_on(fact, &local, step)
            .or_else(|| self.brought(&local, step))
            .unwrap_or((How::Nothing, Vec::new()))
    }

    /// Explains a fact by an inductive rule of the node's previous step. If that rule only persists
    /// the fact, finds the step since which it does.
    fn handed_on(&mut self, fact: &Fact, local: &Fact, step: usize) -> Option<Explained> {
        let mut since = step;
        let mut keeper: Option<Span> = None;
        while let Some(before) = self.before(since) {
            let moment = self.moment(before);
            let Some((rule, firing)) = moment.handed(local) else { break };
            let only_keeps = firing.holding.len() == 1
                && firing.holding.contains(local)
                && firing.absent.is_empty()
                || self.program.is_table(local.relation)
                    && self.records[before].derived.contains(local);
            if !only_keeps {
                if keeper.is_none() {
                    return Some((How::Rule(rule.span), self.parts(&firing, before)));
                }
                break;
            }
            keeper = Some(rule.span);
            since = before;
        }
        let keeper = keeper?;
        Some((How::Kept(since, keeper), vec![Claim::Holds(fact.clone(), since)]))
    }

    /// Explains a fact by the message that delivered it.
    fn brought(&mut self, local: &Fact, step: usize) -> Option<Explained> {
        let message = LocatedFact { node: self.records[step].node, fact: local.clone() };
        let sent = self.copies(&message).into_iter().find(|&(_, at)| at == Some(step))?.0;
        let (rule, firing) = self.sending(&message, sent)?;
        Some((How::Sent(sent, rule.span), self.parts(&firing, sent)))
    }

    /// Returns the copies of a message in the order of sending: the step that sends each copy and
    /// the step that delivers it. If the run does not distinguish copies, the oldest one is assumed
    /// to arrive first.
    fn copies(&self, message: &LocatedFact) -> Vec<(usize, Option<usize>)> {
        let mut arrivals: Vec<(usize, Option<NodeId>, u64)> = Vec::new();
        for (index, record) in
            self.records.iter().enumerate().filter(|(_, record)| record.node == message.node)
        {
            let of = record.delivered.iter().filter(|delivered| delivered.fact == message.fact);
            arrivals.extend(of.map(|delivered| (index, delivered.from, delivered.copies)));
        }
        let sends =
            (0..self.records.len()).filter(|&index| self.records[index].sent.contains(message));
        let sends = sends.filter(|&sent| self.cancellation(message, sent).is_none());
        let sends =
            sends.flat_map(|index| (0..self.records[index].copies(message)).map(move |_| index));
        let mut arrive = |sent: usize| {
            let is_its =
                |from: Option<NodeId>| from.is_none_or(|from| from == self.records[sent].node);
            let its = arrivals.iter_mut().find(|(_, from, left)| *left > 0 && is_its(*from))?;
            its.2 -= 1;
            Some(its.0)
        };
        sends.map(|sent| (sent, arrive(sent))).collect()
    }

    /// Returns the step that cancels a timer which is set in the step `set`, unless it fires first.
    fn cancellation(&self, timer: &LocatedFact, set: usize) -> Option<usize> {
        let fires = |record: &StepRecord| {
            record.delivered.iter().any(|delivered| delivered.fact == timer.fact)
        };
        let ends = |record: &StepRecord| {
            record.node == timer.node && (fires(record) || record.cancelled.contains(&timer.fact))
        };
        let later = if self.program.is_timer(timer.fact.relation) {
            set + 1..self.records.len()
        } else {
            0..0
        };
        later
            .into_iter()
            .find(|&step| ends(&self.records[step]))
            .filter(|&step| !fires(&self.records[step]))
    }

    /// Returns the first rule that sends a message in a step.
    fn sending(&mut self, message: &LocatedFact, step: usize) -> Option<(&'p Rule, Firing)> {
        let (program, node) = (self.program, self.records[step].node);
        let arrives = |addressee: Addressee| match addressee {
            Addressee::Here => node == message.node,
            Addressee::At(value) => program.node_of(value) == Some(message.node),
            Addressee::Everywhere => true,
        };
        let moment = self.moment(step);
        let rules = program.rules.iter().filter(|rule| rule.kind == RuleKind::Async);
        rules.filter(|rule| rule.head.relation == message.fact.relation).find_map(|rule| {
            let fired = moment.fired(rule).into_iter();
            fired
                .filter(|firing| firing.head == message.fact && arrives(firing.addressee))
                .map(|f| (rule, f))
                .next()
        })
    }

    /// Returns the claims on which a derivation depends.
    fn parts(&self, firing: &Firing, step: usize) -> Vec<Claim> {
        let holding = firing
            .holding
            .iter()
            .map(|fact| Claim::Holds(located(self.program, self.records[step].node, fact), step));
        holding.chain(firing.absent.iter().map(|pattern| self.denied(pattern, step))).collect()
    }

    /// Returns the claim that no fact matches a pattern where a rule looks for it.
    fn denied(&self, pattern: &Pattern, step: usize) -> Claim {
        Claim::Absent(pattern.located(Some(self.location(step))), step)
    }

    fn absent(&mut self, pattern: &Pattern, step: usize) -> Explained {
        let Some((_, local)) = pattern.split_location() else { return (How::Nothing, Vec::new()) };
        if let Some(rule) =
            self.program.environment.inputs.iter().find(|rule| rule.offer == pattern.relation)
        {
            return (How::Input(rule.span), Vec::new());
        }

        let mut parts = self.failing_rules(step, pattern, |kind| kind == RuleKind::Deductive);
        if let Some(before) = self.before(step) {
            parts.extend(self.failing_rules(before, pattern, |kind| kind == RuleKind::Inductive));
        }
        let here = self.records[step].node;
        let mut sent = self.records.iter().flat_map(|record| &record.sent);
        if !sent.any(|message| message.node == here && local.matches(&message.fact)) {
            // Each node's async rules are asked about in the last step that could have sent the
            // fact.
            for node in self.program.node_ids() {
                if let Some(last) = self.last_of(node, step) {
                    parts.extend(self.failing_rules(last, pattern, |kind| kind == RuleKind::Async));
                }
            }
        }
        (How::Nothing, parts)
    }

    /// Returns the rules of some kinds that could derive a fact, but do not. The pattern has the
    /// location as first value.
    fn failing_rules(
        &mut self,
        step: usize,
        pattern: &Pattern,
        kinds: impl Fn(RuleKind) -> bool,
    ) -> Vec<Claim> {
        let rules = &self.program.rules;
        let could = |rule: &Rule| rule.head.relation == pattern.relation && kinds(rule.kind);
        let numbers: Vec<usize> =
            (0..rules.len()).filter(|&number| could(&rules[number])).collect();
        let is_here = |&number: &usize| {
            rules[number].kind != RuleKind::Async
                || self.places[number].contains(&self.records[step].node)
        };
        let numbers: Vec<usize> = numbers.into_iter().filter(is_here).collect();
        let fail =
            numbers.into_iter().filter(|&number| !self.failures(number, pattern, step).is_empty());
        fail.map(|number| Claim::Fails(number, pattern.clone(), step)).collect()
    }

    fn failures(&mut self, rule: usize, pattern: &Pattern, step: usize) -> Vec<Failure> {
        let Some((to, local)) = pattern.split_location() else { return Vec::new() };
        let site = Site { at: Some(self.location(step)), to };
        let moment = self.moment(step);
        failures(&moment.rules[rule], site, &local, &moment.facts, MAX_FAILURES)
    }

    fn failing(&mut self, rule: usize, pattern: &Pattern, step: usize) -> Explained {
        let found = self.failures(rule, pattern, step);
        let (program, records) = (self.program, self.records);
        let place = |fact: Fact| located(program, records[step].node, &fact);
        let of = &program.rules[rule];
        let parts = found.into_iter().filter_map(|failure| match failure {
            Failure::Missing(pattern) => Some(self.denied(&pattern, step)),
            Failure::Present(fact) => Some(Claim::Holds(place(fact), step)),
            Failure::Other(fact) if of.kind == RuleKind::Deductive => {
                Some(Claim::Holds(place(fact), step))
            }
            Failure::Other(_) | Failure::Condition(_) => None,
        });
        (How::Rule(of.span), parts.collect())
    }
}
