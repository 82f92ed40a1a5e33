//! Simulates a synchronous run with faults, round by round on the reference evaluator. This is the
//! definition of semantics §5.
//!
//! ```text
//! I(t)      = static ∪ events(t) ∪ carried(t) ∪ { sent in t − 1 and not lost }
//! D(t)      = stratified fixpoint of the deductive rules over I(t), all nodes together
//! carried   = what the inductive rules derive from D(t)
//! sent(t)   = what the async rules derive from D(t)
//! lost      = the part of sent(t) that is omitted, or whose sender has crashed
//! ```

pub mod global;
pub mod specification;

use crate::budget::{Bound, Budget};
use crate::eval::naive::Naive;
use crate::eval::{EvalError, LocalStep, StepResult};
use crate::rounds::global::{RoundProgram, SINGLE_NODE};
use crate::rounds::specification::{CrashMode, FaultSet, Specification};
pub use crate::snapshot::located;
use dedalus::program::{Fact, NodeId, Program, Property, RelationId, RuleId, Value, When};
use dedalus::source::Span;
use std::collections::BTreeSet;

/// A message that a node sends in a round.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RoundMessage {
    /// The sender.
    pub from: NodeId,
    /// The addressee.
    pub to: NodeId,
    /// The fact, without its location.
    pub fact: Fact,
    /// Whether the message is lost.
    pub lost: bool,
}

/// The results of one round.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Round {
    /// The facts that hold. The first value of each is its location.
    pub derived: BTreeSet<Fact>,
    /// The messages that are sent.
    pub sent: BTreeSet<RoundMessage>,
}

/// A complete run and its outcome.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SynchronousRun {
    /// All rounds, from 1 to the last one that the specification has.
    pub rounds: Vec<Round>,
    /// The facts of each node's last step, and what the observer rules derive from them. The first
    /// value of each fact is its location.
    pub outcome: BTreeSet<Fact>,
    /// The first violation of an invariant, if there is one.
    pub violation: Option<RoundViolation>,
}

/// A round in which the relation of a `never` property, such as a key, has a fact.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoundViolation {
    /// The property.
    pub property: Property,
    /// The round.
    pub round: u64,
    /// The fact, with its location.
    pub fact: Fact,
}

/// An error in a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RoundError {
    /// The round.
    pub round: u64,
    /// The position of the rule that failed, if a rule did.
    pub rule: Option<Span>,
    /// The reason.
    pub error: EvalError,
}

impl RoundError {
    /// Returns the limit that was reached, if that is the reason and not a mistake in the program.
    pub fn bound(&self) -> Option<Bound> {
        self.error.bound()
    }
}

impl SynchronousRun {
    /// Returns the tuples of a relation in the outcome, including their locations. The result is
    /// empty if `relation` is `None`.
    pub fn tuples(&self, relation: Option<RelationId>) -> BTreeSet<Box<[Value]>> {
        let rows = self.outcome.iter().filter(|fact| Some(fact.relation) == relation);
        rows.map(|fact| fact.values.clone()).collect()
    }
}

/// Simulates `program` with `faults`. `global` is the same program, translated so that one step of
/// a single node computes a round of all nodes.
///
/// # Errors
/// Fails if a rule fails with a runtime error or if the budget is exhausted.
pub fn run(
    program: &Program,
    global: &RoundProgram,
    specification: &Specification,
    faults: &FaultSet,
    budget: &Budget,
) -> Result<SynchronousRun, RoundError> {
    let mut simulation = RoundSimulation {
        program,
        global,
        faults,
        crash_mode: specification.crash_mode,
        budget,
        rounds: Vec::new(),
        observed: Vec::new(),
        carried: BTreeSet::new(),
    };

    let mut violation = None;
    for time in 1..=specification.eot {
        simulation.take_round(time)?;
        let is_observed = time == specification.eot || global.is_observed(time);
        let observed = if is_observed { simulation.observe(time)? } else { BTreeSet::new() };
        simulation.observed.push(observed);
        violation = violation.or_else(|| simulation.violation(time));
    }
    Ok(SynchronousRun {
        rounds: simulation.rounds,
        outcome: simulation.observed.pop().unwrap_or_default(),
        violation,
    })
}

/// A synchronous run in progress. Rounds count from 1.
struct RoundSimulation<'a> {
    program: &'a Program,
    global: &'a RoundProgram,
    faults: &'a FaultSet,
    crash_mode: CrashMode,
    budget: &'a Budget,
    rounds: Vec<Round>,
    /// What the observer rules saw and derived after each round. Empty if no rule reads it.
    observed: Vec<BTreeSet<Fact>>,
    /// What the inductive rules have derived for the next round.
    carried: BTreeSet<Fact>,
}

impl RoundSimulation<'_> {
    fn take_round(&mut self, time: u64) -> Result<(), RoundError> {
        let stopped =
            |bound| RoundError { round: time, rule: None, error: EvalError::Stopped(bound) };
        self.budget.check().map_err(stopped)?;
        let input = self.take_input(time);
        let mut result =
            self.evaluate(self.global.round(time), &input, time, RoundProgram::span)?;
        result.derived.retain(|fact| Some(fact.relation) != self.global.crash_in_rounds);

        // The translation carries a message as a fact that starts with its sender and addressee.
        let mut sent = BTreeSet::new();
        for fact in result.next {
            let Some(relation) = self.global.arriving(fact.relation) else {
                self.carried.insert(fact);
                continue;
            };
            let Some(from) = self.program.node_of(fact.values[0]) else { continue };
            let Some(to) = self.program.node_of(fact.values[1]) else { continue };
            let fact = Fact { relation, values: fact.values[2..].into() };
            sent.insert(RoundMessage { from, to, fact, lost: self.faults.loses(from, to, time) });
        }

        self.rounds.push(Round { derived: result.derived, sent });
        Ok(())
    }

    /// Returns the facts with which a round starts, and empties `carried`.
    fn take_input(&mut self, time: u64) -> BTreeSet<Fact> {
        let Self { program, global, .. } = *self;
        let mut input = given_facts(program, time);
        input.append(&mut self.carried);
        if let Some(previous) = self.rounds.last() {
            let arriving = previous.sent.iter().filter(|message| !message.lost);
            input.extend(arriving.map(|message| located(program, message.to, &message.fact)));
        }
        input.retain(|fact| self.node_of(fact).is_none_or(|node| self.takes_step(node, time)));

        input.extend(status_facts(program, global, |node| self.takes_step(node, time)));
        input.extend(crash_facts(program, global.crash_in_rounds, self.faults));
        input.extend(earlier_round_facts(program, global, time, &self.rounds, &self.observed));
        input
    }

    /// Returns what the observer rules see after the current round, and what they derive from it.
    fn observe(&self, now: u64) -> Result<BTreeSet<Fact>, RoundError> {
        let Self { program, global, .. } = *self;

        // They see the latest step of each node, which for a stopped node is in an earlier round.
        let visible_round = |fact: &Fact| match self.node_of(fact) {
            Some(node) => (1..=now).rfind(|&time| self.takes_step(node, time)),
            None => Some(now),
        };
        let mut input = BTreeSet::new();
        for (time, round) in (1..).zip(&self.rounds) {
            let visible = round.derived.iter().filter(|fact| visible_round(fact) == Some(time));
            input.extend(visible.cloned());
        }

        input.extend(crash_facts(program, global.crash, self.faults));
        input.extend(earlier_round_facts(program, global, now, &self.rounds, &self.observed));
        input.extend(status_facts(program, global, |_| true));
        Ok(self.evaluate(global.observing(now), &input, now, RoundProgram::observer_span)?.derived)
    }

    /// Takes a step of translated rules, and drops the derived facts of the translation's own
    /// relations. `span_of` finds the source of a rule that fails.
    fn evaluate(
        &self,
        rules: &Program,
        input: &BTreeSet<Fact>,
        round: u64,
        span_of: fn(&RoundProgram, RuleId) -> Span,
    ) -> Result<StepResult, RoundError> {
        let mut evaluator = Naive::within(rules, self.budget.clone());
        let mut result = evaluator.step(SINGLE_NODE, input).map_err(|error| {
            let rule = match error {
                EvalError::RuntimeError { rule, .. } => Some(span_of(self.global, rule)),
                _ => None,
            };
            RoundError { round, rule, error }
        })?;
        result.derived.retain(|fact| fact.relation.index() < self.program.relations.len());
        Ok(result)
    }

    /// Returns the first invariant that a finished round violates.
    fn violation(&self, round: u64) -> Option<RoundViolation> {
        let index = round as usize - 1;
        self.program.invariants().find_map(|&property| {
            let mut facts = self.rounds[index].derived.iter().chain(&self.observed[index]);
            let fact = facts.find(|fact| fact.relation == property.relation)?.clone();
            Some(RoundViolation { property, round, fact })
        })
    }

    fn takes_step(&self, node: NodeId, time: u64) -> bool {
        self.crash_mode != CrashMode::Stops || !self.faults.crashed(node, time)
    }

    /// Returns the location of a fact, unless that is outside the network.
    fn node_of(&self, fact: &Fact) -> Option<NodeId> {
        self.program.node_of(*fact.values.first()?)
    }
}

/// Returns the static facts and the events of a round. Facts of the built-in relation are static.
pub fn given_facts(program: &Program, time: u64) -> BTreeSet<Fact> {
    let due = program
        .facts
        .iter()
        .filter(|initial| matches!(initial.when, When::Always) || initial.when == When::Step(time));
    let mut facts: BTreeSet<Fact> =
        due.map(|initial| located(program, initial.node, &initial.fact)).collect();

    for (relation, declared) in RelationId::enumerate(&program.relations) {
        if !declared.builtin {
            continue;
        }
        for &location in &program.nodes {
            facts.extend(
                program
                    .nodes
                    .iter()
                    .map(|&node| Fact { relation, values: [location, node].into() }),
            );
        }
    }
    facts
}

/// Returns the facts of Molly's relation `crash`, unless that is `None`. Every node knows of every
/// crash, in every round.
pub fn crash_facts(
    program: &Program,
    relation: Option<RelationId>,
    faults: &FaultSet,
) -> Vec<Fact> {
    let Some(relation) = relation else { return Vec::new() };
    let mut facts = Vec::new();
    for crash in faults.crashes() {
        let node = program.node_value(crash.node);
        let time = Value::Int(i64::try_from(crash.time).unwrap_or(i64::MAX));
        for &observer in &program.nodes {
            facts.push(Fact { relation, values: [observer, node, time].into() });
        }
    }
    facts
}

/// Returns the facts that put each node into the network, and say whether it takes a step.
pub fn status_facts(
    program: &Program,
    global: &RoundProgram,
    takes_step: impl Fn(NodeId) -> bool,
) -> BTreeSet<Fact> {
    let mut facts = BTreeSet::new();
    for node in program.node_ids() {
        let status = if takes_step(node) { global.stepping } else { global.stopped };
        facts.insert(Fact::unary(status, program.node_value(node)));
        facts.insert(Fact::unary(global.network, program.node_value(node)));
    }
    facts
}

/// Returns the facts of earlier rounds that rules read by round number. For observer relations,
/// these are the facts observed in that round.
pub fn earlier_round_facts(
    program: &Program,
    global: &RoundProgram,
    now: u64,
    rounds: &[Round],
    observed: &[BTreeSet<Fact>],
) -> BTreeSet<Fact> {
    let mut facts = BTreeSet::new();
    for (relation, time, copy) in global.copies().filter(|&(_, time, _)| (1..now).contains(&time)) {
        let index = time as usize - 1;
        let observer = program.is_observer(relation);
        let held = if observer {
            observed.get(index)
        } else {
            rounds.get(index).map(|round| &round.derived)
        };
        let rows = held.into_iter().flatten().filter(|fact| fact.relation == relation);
        facts.extend(rows.map(|fact| Fact { relation: copy, values: fact.values.clone() }));
    }
    facts
}
