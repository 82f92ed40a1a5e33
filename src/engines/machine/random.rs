//! Takes the first steps of a run at random, with faults. A seed gives the same run on every
//! machine.
//!
//! Uniform choices use up all timeouts and requests at the start, and rarely let one message
//! overtake a whole exchange. So each run draws a speed for each link and each relation, much as in
//! swarm testing (Groce et al., ISSTA 2012), and makes a few single messages very slow.

use super::{NodeChoices, Runner, SimulatedRun, SimulationEnd, StepFailure, round_robin};
use dedalus::program::{
    AffectedMessages, Fault, FaultKind, Feature, LocatedFact, NodeId, Program, RelationId,
};
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt, SeedableRng};
use semantics::channels::MessageCopy;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The number of random steps for each node, unless nothing is left to do before.
const STEPS_PER_NODE: RangeInclusive<usize> = 0..=12;

/// The same for a program with `may` rules, which get no turn afterward.
const STEPS_PER_NODE_WITH_INPUTS: RangeInclusive<usize> = 8..=40;

/// How much slower than other messages a straggler is.
const STRAGGLER_FACTOR: u64 = 64;

/// Takes random steps, and then finishes the run in rounds.
pub(super) fn walk(runner: Runner<'_>, seed: u64) -> SimulatedRun {
    let mut walk = Walk::new(runner, seed);
    match walk.take_steps() {
        Ok(()) => round_robin::finish(walk.runner, NodeChoices::deliver_together),
        Err(end) => walk.runner.into_run(end),
    }
}

/// Something that has its own speed in each run.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Link {
        from: NodeId,
        to: NodeId,
    },
    /// The messages, timers or inputs of one relation. `None` stands for idle steps.
    Relation(Option<RelationId>),
    Message(LocatedFact),
}

struct Walk<'p> {
    program: &'p Program,
    runner: Runner<'p>,
    generator: ChaCha8Rng,
    /// The speed of a link is a power of two, whose exponent is less than this.
    link_spread: u32,
    /// The same for relations.
    relation_spread: u32,
    /// One in this many messages is a straggler.
    straggler_odds: u32,
    speeds: BTreeMap<Source, u64>,
    /// One in this many steps has a fault, as long as the limits allow one.
    fault_odds: u32,
    fault_counts: BTreeMap<FaultKind, u32>,
}

impl<'p> Walk<'p> {
    fn new(runner: Runner<'p>, seed: u64) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        Walk {
            program: runner.simulation.program(),
            runner,
            link_spread: 1 << generator.random_range(0..=3),
            relation_spread: 1 << generator.random_range(0..=3),
            straggler_odds: 1 << generator.random_range(2..=4),
            fault_odds: 1 << generator.random_range(2..=5),
            generator,
            speeds: BTreeMap::new(),
            fault_counts: BTreeMap::new(),
        }
    }

    fn take_steps(&mut self) -> Result<(), SimulationEnd> {
        let program = self.program;
        let has_inputs = program.may_rules().next().is_some();
        let lengths = if has_inputs { STEPS_PER_NODE_WITH_INPUTS } else { STEPS_PER_NODE };
        for _ in 0..self.generator.random_range(lengths) * program.nodes.len() {
            let Some(step) = self.draw_step() else { break };
            self.take(step)?;
        }
        Ok(())
    }

    /// Takes a step if it is possible, perhaps with a fault.
    fn take(&mut self, mut step: ScheduledStep) -> Result<(), SimulationEnd> {
        let limits = &self.program.faults;
        if limits.allow_any() && limits.allow_at(step.node) && self.one_in(self.fault_odds) {
            let sent = match self.runner.preview(&step) {
                Ok(record) => record.sent.into_iter(),
                Err(StepFailure::Refused(_)) => return Ok(()),
                Err(StepFailure::End(end)) => return Err(end),
            };
            let to_others = Vec::from_iter(sent.filter(|message| message.node != step.node));
            step.faults.extend(self.draw_fault(&to_others));
        }
        self.runner.try_step(&step).map(drop)
    }

    /// Returns true with probability `1 / n`.
    fn one_in(&mut self, n: u32) -> bool {
        self.generator.random_ratio(1, n)
    }

    fn speed(&mut self, source: Source) -> u64 {
        *self.speeds.entry(source).or_insert_with_key(|source| match source {
            Source::Link { .. } => 1 << self.generator.random_range(0..self.link_spread),
            Source::Relation(_) => 1 << self.generator.random_range(0..self.relation_spread),
            Source::Message(_) if self.generator.random_ratio(1, self.straggler_odds) => 1,
            Source::Message(_) => STRAGGLER_FACTOR,
        })
    }

    fn speed_of_step(&mut self, step: &ScheduledStep) -> u64 {
        let to = step.node;
        let Some(Delivered { fact, from, .. }) = step.deliver.first() else {
            let relation = step.input.as_ref().map(|offer| offer.relation);
            return self.speed(Source::Link { from: to, to })
                * self.speed(Source::Relation(relation))
                * STRAGGLER_FACTOR;
        };

        let message = LocatedFact { node: to, fact: fact.clone() };
        let latest_sender = || {
            Some(self.runner.records.iter().rfind(|record| record.sent.contains(&message))?.node)
        };
        let from = from.or_else(latest_sender).unwrap_or(to);
        let sources = [
            Source::Link { from, to },
            Source::Relation(Some(fact.relation)),
            Source::Message(message),
        ];
        sources.into_iter().map(|source| self.speed(source)).product()
    }

    /// Returns `None` if no step would have an effect.
    fn draw_step(&mut self) -> Option<ScheduledStep> {
        let choices = self.runner.choices();
        let steps = Vec::from_iter(choices.iter().flat_map(|choices| self.single_steps(choices)));
        let weighted = Vec::from_iter(steps.iter().map(|step| (self.speed_of_step(step), step)));
        let &(_, step) = weighted.choose_weighted(&mut self.generator, |(speed, _)| *speed).ok()?;

        // Otherwise, a fast timer that sets itself again would fill the whole run.
        for Delivered { fact, .. } in &step.deliver {
            let source = Source::Message(LocatedFact { node: step.node, fact: fact.clone() });
            self.speeds.entry(source).and_modify(|speed| *speed = speed.div_ceil(2));
        }

        let choices = &choices[step.node];
        if !step.deliver.is_empty() && !choices.serial && self.one_in(2) {
            return Some(ScheduledStep::new(step.node, self.draw_batch(choices)));
        }
        Some(step.clone())
    }

    /// Returns the steps of a node that take one message, timer or input, and its idle step if that
    /// can matter.
    fn single_steps(&mut self, choices: &NodeChoices) -> Vec<ScheduledStep> {
        let node = choices.node;
        if choices.crashed || choices.recovering {
            return choices.deliver_together();
        }

        let idle = ScheduledStep::new(node, []);
        let mut steps = Vec::new();
        // A rule with many offers should not crowd out the other steps.
        for offers in choices.inputs.chunk_by(|a, b| a.relation == b.relation) {
            steps.push(idle.clone().with_input(offers.choose(&mut self.generator).cloned()));
        }
        for message in choices.unordered() {
            steps.push(ScheduledStep::new(node, [Delivered { copies: 1, ..message.clone() }]));
        }
        for (index, copy) in choices.queue.iter().enumerate() {
            if !choices.queue[..index].iter().any(|earlier| earlier.order_ahead_of(copy).is_some())
            {
                steps.push(ScheduledStep::new(node, [copy.delivery()]));
            }
        }

        let simulation = &mut self.runner.simulation;
        let counts_steps = self.program.has(Feature::Drift) || !simulation.is_past_events(node);
        if counts_steps || simulation.is_busy(node) {
            steps.push(idle);
        }
        steps
    }

    /// Draws some of the messages in flight. Those behind a delayed one are delayed too.
    fn draw_batch(&mut self, choices: &NodeChoices) -> Vec<Delivered> {
        let mut deliveries = Vec::new();
        let mut delayed: Vec<&MessageCopy> = Vec::new();
        for copy in &choices.queue {
            if delayed.iter().any(|earlier| earlier.order_ahead_of(copy).is_some())
                || self.one_in(3)
            {
                delayed.push(copy);
            } else {
                deliveries.push(copy.delivery());
            }
        }

        for message in choices.unordered() {
            let copies = self.generator.random_range(0..=message.copies);
            deliveries.push(Delivered { copies, ..message.clone() });
        }
        deliveries
    }

    /// Draws a fault for a step that sends these messages to other nodes, and counts it.
    fn draw_fault(&mut self, sent: &[LocatedFact]) -> Option<Fault> {
        let is_left = |kind: &FaultKind| {
            self.fault_counts.get(kind).copied().unwrap_or(0) < self.program.faults.max(*kind)
        };
        let kinds = Vec::from_iter(FaultKind::ALL.into_iter().filter(is_left));
        let kind = *kinds.choose(&mut self.generator)?;

        let message = sent.choose(&mut self.generator);
        let affected = match message {
            Some(message) if self.one_in(2) => AffectedMessages::Only(vec![message.clone()]),
            _ => AffectedMessages::All,
        };
        let fault = match kind {
            FaultKind::Omission => Fault::Omission(message?.node, affected),
            FaultKind::Duplication => Fault::Duplication(message?.node, affected),
            FaultKind::Restart => Fault::Restart,
            FaultKind::Crash => Fault::Crash(affected),
        };
        *self.fault_counts.entry(kind).or_default() += 1;
        Some(fault)
    }
}
