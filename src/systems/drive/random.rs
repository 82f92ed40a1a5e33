//! Chooses the steps of a run at random. A seed gives the same choices on every machine.
//!
//! Uniform choices use up all inputs at the start, and rarely let one message overtake a whole
//! exchange. So each run draws its own speeds and limits, much as in swarm testing (Groce et al.,
//! ISSTA 2012). A few messages are very slow, and now and then a node is almost cut off.

use crate::execution::Execution;
use crate::failure::Stop;
use crate::host::SentMessage;
use crate::run::{Run, is_optional};
use crate::values::node_name;
use dedalus::program::{FaultKind, NodeId, Program, RelationId};
use itertools::Itertools as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::{BTreeMap, VecDeque};
use witness::file::driven::{DrivenFaults, DrivenTrigger};

/// A run usually has up to this many random steps for each node, or for each input if that is more.
const STEPS_PER_NODE: usize = 60;
const STEPS_PER_INPUT: usize = 8;

/// One in this many runs is twice as long, and so on among those.
const DOUBLING_ODDS: u32 = 4;
const MAX_DOUBLINGS: usize = 4;

/// One in this many runs has lower limits, since some failures need an input *not* to come.
const LOWERING_ODDS: u32 = 5;

/// One in this many faults of a handler is a crash that loses no message, if a crash is left.
const PLAIN_CRASH_ODDS: u32 = 4;

/// The speed of a very slow message, relative to others.
const STRAGGLER_SPEED: f64 = 1.0 / 64.0;
/// The same for the links of a node that is cut off.
const ISOLATED_SPEED: f64 = 1.0 / 512.0;

/// Iterates over the seeds of the runs. The first is `seed`, so any run can be repeated alone.
pub(crate) fn seeds(seed: u64) -> impl Iterator<Item = u64> {
    // JavaScript can represent these exactly.
    let mut generator = ChaCha8Rng::seed_from_u64(seed);
    std::iter::once(seed)
        .chain(std::iter::repeat_with(move || u64::from(generator.random::<u32>())))
}

/// Something that has its own speed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Link {
        from: NodeId,
        to: NodeId,
    },
    /// The messages, timers or inputs of one relation. `None` stands for all without a name.
    Relation(Option<RelationId>),
    Message {
        sent_in: usize,
        to: NodeId,
        position: usize,
    },
}

struct Candidate {
    node: NodeId,
    trigger: DrivenTrigger,
    speed: f64,
}

/// Whether two inputs have the same fact. A race may decide which rule offers it.
fn is_same_input(left: &DrivenTrigger, right: &DrivenTrigger) -> bool {
    use DrivenTrigger::Input;
    matches!((left, right), (Input { fact, .. }, Input { fact: other, .. }) if fact == other)
}

pub(crate) struct Walk<'p> {
    program: &'p Program,
    generator: ChaCha8Rng,
    length: usize,
    /// How often each `may` or `must` rule can be applied.
    input_limits: Vec<u32>,
    /// If another run prescribes the inputs of `may` rules, those that each node has yet to take.
    prescribed: Option<Vec<VecDeque<DrivenTrigger>>>,
    faults_left: BTreeMap<FaultKind, u32>,
    /// One in this many steps has a fault, as long as one is left.
    fault_odds: u32,
    /// A link or a relation is slowed down by a power of two, whose exponent is less than this.
    spread: u32,
    /// The speed of inputs and timers, relative to messages.
    eagerness: f64,
    /// One in this many messages is very slow.
    straggler_odds: u32,
    /// The links change after one in this many steps.
    change_odds: u32,
    isolated: Option<NodeId>,
    speeds: BTreeMap<Source, f64>,
}

impl<'p> Walk<'p> {
    pub(crate) fn new(program: &'p Program, seed: u64) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        let inputs = &program.environment.inputs;
        let input_count: usize =
            inputs.iter().filter_map(|rule| rule.limit).map(|limit| limit as usize).sum();
        let usual_length =
            (STEPS_PER_NODE * program.nodes.len()).max(STEPS_PER_INPUT * input_count) as u32;
        let stretch = 1
            << (0..MAX_DOUBLINGS).take_while(|_| generator.random_ratio(1, DOUBLING_ODDS)).count();
        let max_length = usual_length.saturating_mul(stretch);

        let is_sparse = generator.random_ratio(1, LOWERING_ODDS);
        let mut limit = |max| if is_sparse { draw_limit(&mut generator, max) } else { max };
        Walk {
            program,
            length: limit(max_length) as usize,
            input_limits: inputs
                .iter()
                .map(|rule| limit(rule.limit.unwrap_or(max_length)))
                .collect(),
            prescribed: None,
            faults_left: FaultKind::ALL.map(|kind| (kind, limit(program.faults.max(kind)))).into(),
            fault_odds: stretch << generator.random_range(1..=5),
            spread: 1 << generator.random_range(0..=2),
            eagerness: 2.0 * slowdown(&mut generator, 8),
            straggler_odds: 1 << generator.random_range(2..=5),
            change_odds: 1 << generator.random_range(2..=5),
            isolated: None,
            speeds: BTreeMap::new(),
            generator,
        }
    }

    /// Creates a walk without faults that tries to give each node the inputs of an earlier run.
    pub(crate) fn with_inputs_of(program: &'p Program, seed: u64, run: &Run) -> Self {
        let inputs =
            |node| run.optional_steps(program, node).map(|step| step.trigger.clone()).collect();
        Walk {
            length: 2 * run.chosen + STEPS_PER_NODE * program.nodes.len(),
            input_limits: vec![u32::MAX; program.environment.inputs.len()],
            prescribed: Some(program.node_ids().map(inputs).collect()),
            faults_left: BTreeMap::new(),
            ..Walk::new(program, !seed)
        }
    }

    pub(crate) fn take_steps(mut self, execution: &mut Execution<'_>) -> Result<(), Stop> {
        for node in self.program.node_ids() {
            self.take(execution, node, DrivenTrigger::Idle)?;
        }
        for _ in 0..self.length {
            if self.one_in(self.change_odds) {
                self.change_links();
            }
            let candidates = self.candidates(execution);
            let is_stuck = candidates.is_empty();
            if (is_stuck || self.one_in(self.fault_odds))
                && (self.try_disconnect(execution)? || self.try_node_fault(execution)?)
            {
                continue;
            }
            let Ok(Candidate { node, trigger, .. }) =
                candidates.choose_weighted(&mut self.generator, |it| it.speed)
            else {
                break;
            };

            if let Some(prescribed) = &mut self.prescribed
                && is_optional(self.program, trigger)
            {
                prescribed[*node].pop_front();
            }
            self.take(execution, *node, trigger.clone())?;
        }
        Ok(())
    }

    fn take(
        &mut self,
        execution: &mut Execution<'_>,
        node: NodeId,
        trigger: DrivenTrigger,
    ) -> Result<(), Stop> {
        execution.take_with_faults(node, trigger, &mut |sent| self.draw_faults(node, sent))
    }

    /// Returns true with probability `1 / n`.
    fn one_in(&mut self, n: u32) -> bool {
        self.generator.random_ratio(1, n)
    }

    fn change_links(&mut self) {
        self.speeds.retain(|source, _| !matches!(source, Source::Link { .. }));
        let index = self.generator.random_range(0..=self.program.nodes.len());
        self.isolated = self.program.node_ids().nth(index);
    }

    fn speed(&mut self, source: Source) -> f64 {
        *self.speeds.entry(source).or_insert_with_key(|source| match *source {
            Source::Link { from, to }
                if from != to && [Some(from), Some(to)].contains(&self.isolated) =>
            {
                ISOLATED_SPEED
            }
            Source::Link { .. } | Source::Relation(Some(_)) => {
                slowdown(&mut self.generator, self.spread)
            }
            Source::Message { .. } if self.generator.random_ratio(1, self.straggler_odds) => {
                STRAGGLER_SPEED
            }
            Source::Message { .. } | Source::Relation(None) => 1.0,
        })
    }

    fn candidates(&mut self, execution: &Execution<'_>) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for copy in execution.network.deliverable() {
            let speed = self.speed(Source::Link { from: copy.from, to: copy.to })
                * self.speed(Source::Relation(copy.relation))
                * self.speed(Source::Message {
                    sent_in: copy.message.sent_in,
                    to: copy.to,
                    position: copy.message.position,
                });
            let speed = speed * f64::from(copy.copies);
            candidates.push(Candidate { node: copy.to, trigger: copy.message.trigger(), speed });
        }

        for node in execution.running_nodes() {
            for (relation, trigger) in self.local_triggers(execution, node) {
                let speed = self.eagerness
                    * self.speed(Source::Link { from: node, to: node })
                    * self.speed(Source::Relation(relation));
                candidates.push(Candidate { node, trigger, speed });
            }
        }
        candidates
    }

    /// Returns what a node can do without a message, with the relation of each trigger.
    fn local_triggers(
        &mut self,
        execution: &Execution<'_>,
        node: NodeId,
    ) -> Vec<(Option<RelationId>, DrivenTrigger)> {
        let program = self.program;
        let mut triggers = Vec::new();
        if execution.can_use_idle_step(node) {
            triggers.push((None, DrivenTrigger::Idle));
        }

        for timer in execution.network.timers.deliverable().filter(|timer| timer.to == node) {
            triggers.push((
                Some(timer.message.relation),
                DrivenTrigger::Timer(timer.message.to_json(program)),
            ));
        }

        let notices = execution.network.connections.notices(node);
        triggers.extend(notices.into_iter().map(|notice| (None, notice)));

        let is_allowed = |&(rule, offer): &(usize, &DrivenTrigger)| match &self.prescribed {
            Some(prescribed) if is_optional(program, offer) => {
                prescribed[node].front().is_some_and(|next| is_same_input(next, offer))
            }
            _ => execution.inputs_taken[rule] < self.input_limits[rule],
        };
        let offers = Vec::from_iter(execution.offers(node).filter(is_allowed));
        // A rule with many offers should not crowd out the other steps.
        for of_rule in offers.chunk_by(|(a, _), (b, _)| a == b) {
            let &(rule, offer) = of_rule.choose(&mut self.generator).expect("a chunk is not empty");
            triggers.push((Some(program.environment.inputs[rule].offer), offer.clone()));
        }
        triggers
    }

    /// Draws one of these kinds of which a fault is left, and counts it.
    fn use_fault(&mut self, kinds: &[FaultKind]) -> Option<FaultKind> {
        let left =
            Vec::from_iter(kinds.iter().filter(|kind| self.faults_left.get(kind) > Some(&0)));
        let kind = **left.choose(&mut self.generator)?;
        self.faults_left.entry(kind).and_modify(|left| *left -= 1);
        Some(kind)
    }

    /// Breaks a connection, and returns whether it has. It leaves half of the occasions to restarts
    /// and crashes, as long as one of those is left.
    fn try_disconnect(&mut self, execution: &mut Execution<'_>) -> Result<bool, Stop> {
        let is_left = |kind| self.faults_left.get(&kind) > Some(&0);
        let has_rival = is_left(FaultKind::Restart) || is_left(FaultKind::Crash);
        if !is_left(FaultKind::Disconnect) || has_rival && self.one_in(2) {
            return Ok(false);
        }

        let mut disconnects = Vec::new();
        for node in execution.running_nodes() {
            let triggers = execution.network.connections.disconnects(node);
            disconnects.extend(triggers.into_iter().map(|trigger| (node, trigger)));
        }
        let Some((node, trigger)) = disconnects.choose(&mut self.generator) else {
            return Ok(false);
        };
        self.use_fault(&[FaultKind::Disconnect]);
        self.take(execution, *node, trigger.clone())?;
        Ok(true)
    }

    /// Restarts or crashes a node between its handlers, and returns whether that was possible. Half
    /// of the time it is the latest to act, whose writes are the most likely to be lost.
    fn try_node_fault(&mut self, execution: &mut Execution<'_>) -> Result<bool, Stop> {
        let mut nodes = execution.running_nodes();
        nodes.retain(|&node| self.program.faults.allow_at(node));
        if let Some(latest) = execution.steps.last()
            && nodes.contains(&latest.node)
            && self.one_in(2)
        {
            nodes = vec![latest.node];
        }
        let Some(&node) = nodes.choose(&mut self.generator) else { return Ok(false) };

        match self.use_fault(&[FaultKind::Restart, FaultKind::Crash]) {
            None => return Ok(false),
            Some(FaultKind::Restart) => self.take(execution, node, DrivenTrigger::Restart)?,
            Some(_) => execution.take_with_faults(node, DrivenTrigger::Idle, &mut |_| {
                DrivenFaults { crash: true, ..DrivenFaults::default() }
            })?,
        }
        Ok(true)
    }

    /// Draws the faults of a step that sends these messages.
    fn draw_faults(&mut self, node: NodeId, sent: &[SentMessage]) -> DrivenFaults {
        let mut faults = DrivenFaults::default();
        let mut intact = Vec::from_iter(sent.iter().filter(|message| message.to != node));
        while self.program.faults.allow_at(node) && !faults.crash && self.one_in(self.fault_odds) {
            // A crash shares its step with no other fault, and need not lose anything.
            if faults.is_empty()
                && self.one_in(PLAIN_CRASH_ODDS)
                && self.use_fault(&[FaultKind::Crash]).is_some()
            {
                return DrivenFaults { crash: true, ..faults };
            }
            let Some(&victim) = intact.choose(&mut self.generator) else { break };
            let kinds = [FaultKind::Omission, FaultKind::Duplication, FaultKind::Crash];
            let Some(kind) = self.use_fault(if faults.is_empty() { &kinds } else { &kinds[..2] })
            else {
                break;
            };

            faults.crash = kind == FaultKind::Crash;
            let is_affected = |message: &mut &SentMessage| {
                let can_be = faults.crash || message.to == victim.to;
                std::ptr::eq(*message, victim) || (can_be && self.generator.random())
            };
            let affected = intact
                .extract_if(.., is_affected)
                .map(|it| (node_name(self.program, it.to), it.position))
                .collect_vec();
            if kind == FaultKind::Duplication {
                faults.duplicated.extend(affected)
            } else {
                faults.lost.extend(affected)
            }
        }
        faults
    }
}

/// Returns `max` half of the time, and otherwise a lower number, more likely a small one.
fn draw_limit(generator: &mut ChaCha8Rng, max: u32) -> u32 {
    if max == 0 || generator.random() {
        return max;
    }
    let ceiling = max >> generator.random_range(0..=max.ilog2());
    generator.random_range(0..ceiling)
}

fn slowdown(generator: &mut ChaCha8Rng, spread: u32) -> f64 {
    1.0 / f64::from(1 << generator.random_range(0..spread))
}
