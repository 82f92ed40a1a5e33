//! Checks claims about runs. Is a lasso a fair run, and which facts become permanently true in it?
//! [`crate::violation`] and [`crate::divergence`] build on these answers.
//!
//! A lasso is a schedule that runs its first steps (the stem) once and then repeats a loop forever.
//!
//! # Why a checked lasso is a fair run
//!
//! Assume that every node is past its last event when the loop starts. Let C be the carried facts
//! and B the messages in flight at the start of the loop. At its end, let the carried facts again
//! be C, and let the messages in flight be B' ≥ B. This means at least as many copies of each
//! message.
//!
//! *The loop can repeat forever.* The results of a step depend only on static facts, due events,
//! carried facts and the *set* of delivered facts. No events are due any more, and the number of
//! copies in flight does not matter. Now compare the second iteration with the first, by induction
//! over its steps:
//!
//! - The carried facts are the same as at the same position of the first iteration.
//! - Each message has at least as many copies in flight as at the same position of the first
//!   iteration. So every delivery is possible again.
//! - The iteration ends with C and with B' + (B' − B) ≥ B'.
//!
//! The same argument applies to each further iteration. So each step has the same facts in every
//! iteration. Therefore a fact becomes permanently true iff it holds in every step of its node in
//! the loop. Facts hold in steps, not in the states between them.
//!
//! *The run is fair to nodes* iff every node takes a step in the loop.
//!
//! *The run is fair to messages* iff each message in flight at the end of the loop is delivered in
//! the loop. Copies of a message are equal, so we may assume that the oldest copy is always
//! delivered first.
//!
//! - If the loop delivers the message, consider a copy with k older copies in flight. The (k+1)-th
//!   later delivery of the message takes it, whatever is sent in the meantime. This happens after
//!   at most k+1 iterations. So every copy arrives. This includes copies that the loop itself does
//!   not need. It also includes a message that is sent more often than delivered, although the
//!   number of its copies grows forever.
//! - If the loop does not deliver the message, a copy in flight at the end of the loop is never
//!   delivered.
//! - If a message is in flight during the loop but not at its end, its last copy was delivered in
//!   the loop.
//!
//! # Timers, inputs and history
//!
//! The same timers must be set at the start and at the end of the loop, and the history must be the
//! same. The loop takes no input whose rule has a limit. Then each iteration repeats all this. A
//! timer that the loop cancels need not fire. The loop takes each step of a `must` rule that is
//! possible in all its states.
//!
//! With `timely`, a timer fires in the loop only if the system is quiet (it has no other work), or
//! if the step comes with a *waiting loop* for it. That is a loop from the state before the step to
//! exactly this state, which fires no timer, does not cancel this one, and is fair to everything
//! but timers. If a timer fires, B' must be B, so that each iteration passes through the same
//! states.
//!
//! # Ordered channels
//!
//! With ordered channels, additional copies can be an obstacle, because they are ahead of those
//! that the loop delivers. So each channel must have the same content at the end of the loop as at
//! its start: the same sets in the same order. Then every iteration is equal to the first.
//!
//! If only some relations travel on connections, the other messages are treated as above.
//!
//! There is one exception. A channel may grow if it contains only copies of a single set S at the
//! start and at the end. The loop must send only S on it.
//!
//! *The loop can repeat forever.* Let the channel contain n sets at the start and n + d sets at the
//! end. At each position of the first iteration, it contains R followed by m copies of S. R is the
//! rest of a set that is partly delivered, or nothing. By induction, it contains R followed by m +
//! d copies of S at the same position of the second iteration. The reason is that deliveries take
//! from the front, where both iterations have the same content, and that new messages are added at
//! the back. So the second iteration ends with n + 2d sets.
//!
//! *The run is fair to messages* iff the loop delivers something from each channel that is not
//! empty at its end.
//!
//! - If it does, each iteration delivers at least one copy from the channel. Later messages are
//!   behind earlier ones. So a copy with k others ahead of it or in the same set is delivered after
//!   at most k + 1 iterations.
//! - If it does not, the first copy in the channel is never delivered.
//! - If a channel is empty at the end of the loop, all its copies were delivered.
//!
//! # Durations and causal order
//!
//! The same timers and causal copies must wait for each other at the start and at the end of the
//! loop ([`Precedence`]), so that each iteration is allowed for the same reasons as the first. The
//! exception above therefore never applies to causal messages.

mod errors;

use crate::budget::Budget;
use crate::channels::{Channel, ChannelContents};
use crate::facts::FactSet;
use crate::simulate::{Buffer, Precedence, Simulation, StepError, StepRecord};
use dedalus::program::{Fact, LocatedFact, NodeId, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
pub use errors::{ClaimError, ImpossibleStep, LassoError};
use std::collections::{BTreeMap, BTreeSet};

/// What [`LassoError::Changes`] names if a loop adds facts to the history.
pub const HISTORY: &str = "the history";

/// A lasso that was checked to be a fair run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LassoRun {
    /// All steps: first the stem, then the loop.
    pub records: Vec<StepRecord>,
    /// The number of steps before the loop.
    pub stem: usize,
    /// The facts that become permanently true, over all relations: those that hold in every step of
    /// their node in the loop.
    pub ultimate: BTreeSet<LocatedFact>,
    /// The messages in flight at the start of the loop.
    pub start: Buffer,
    /// The messages in flight at the end of the loop: at least as many copies of each message as in
    /// `start`.
    pub end: Buffer,
}

impl LassoRun {
    /// Returns whether a fact becomes permanently true in the run.
    pub fn holds(&self, fact: &LocatedFact) -> bool {
        self.ultimate.contains(fact)
    }

    /// Returns the choices that determine the run.
    pub fn schedule(&self) -> Schedule {
        let mut stem = Vec::from_iter(self.records.iter().map(StepRecord::scheduled));
        let cycle = stem.split_off(self.stem);
        Schedule { stem, cycle }
    }

    /// Returns the ultimate model of the run: the facts of output relations that become permanently
    /// true.
    pub fn ultimate_model(&self, program: &Program) -> BTreeSet<LocatedFact> {
        self.ultimate_of(&program.outputs)
    }
}

/// Simulates a schedule from the initial state: the stem, and the loop once.
///
/// # Errors
/// Returns the first step that cannot be taken.
pub fn replay(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<Vec<StepRecord>, ImpossibleStep> {
    let mut simulation = Simulation::new(program, budget);
    take_steps(&mut simulation, schedule.steps(), 0)
}

/// Takes steps of a schedule. `first` is the index of the first one.
pub(crate) fn take_steps<'s>(
    simulation: &mut Simulation<'_>,
    steps: impl Iterator<Item = &'s ScheduledStep>,
    first: usize,
) -> Result<Vec<StepRecord>, ImpossibleStep> {
    (first..).zip(steps).map(|(index, step)| take_step(simulation, step, index)).collect()
}

/// Takes the step of a schedule that has this index.
pub(crate) fn take_step(
    simulation: &mut Simulation<'_>,
    step: &ScheduledStep,
    index: usize,
) -> Result<StepRecord, ImpossibleStep> {
    simulation.deliver(step).map_err(|why| impossible_step(simulation, step.node, index, why))
}

fn impossible_step(
    simulation: &Simulation<'_>,
    node: NodeId,
    index: usize,
    why: StepError,
) -> ImpossibleStep {
    ImpossibleStep { index, node, step: simulation.steps_taken(node) + 1, why }
}

/// Checks that a schedule is a fair run, which runs the stem once and the loop forever.
///
/// # Errors
/// Returns the first reason why it is not; see [`LassoError`].
pub fn check_lasso(
    program: &Program,
    schedule: &Schedule,
    budget: &Budget,
) -> Result<LassoRun, LassoError> {
    check_lasso_in(&mut Simulation::new(program, budget), schedule)
}

/// Like [`check_lasso`], with an existing simulation that is reset first.
pub fn check_lasso_in(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
) -> Result<LassoRun, LassoError> {
    if schedule.cycle.is_empty() {
        return Err(LassoError::NoLoop);
    }

    simulation.reset();
    let program = simulation.program();
    let mut records =
        take_steps(simulation, schedule.stem.iter(), 0).map_err(LassoError::Impossible)?;
    let stem = records.len();
    let Cycle { start, end, repeated } =
        fair_cycle(simulation, &schedule.cycle, stem, LoopKind::Main)?;

    let ultimate =
        program.node_ids().flat_map(|node| always_derived(program, node, &repeated)).collect();
    records.extend(repeated);
    Ok(LassoRun { records, stem, ultimate, start: start.buffer, end: end.buffer })
}

/// One iteration of a loop.
struct Cycle {
    start: Boundary,
    end: Boundary,
    repeated: Vec<StepRecord>,
}

/// The two kinds of loops in a schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LoopKind {
    /// The loop that the run repeats forever.
    Main,
    /// A loop that shows that the system could wait for a timer forever. Timers neither can nor
    /// have to fire in it, and history may grow.
    Waiting,
}

/// Takes the steps of a loop, and checks that repeating them is fair. `first` is the index of the
/// first step.
fn fair_cycle(
    simulation: &mut Simulation<'_>,
    steps: &[ScheduledStep],
    first: usize,
    kind: LoopKind,
) -> Result<Cycle, LassoError> {
    let program = simulation.program();
    let live: Vec<NodeId> =
        program.node_ids().filter(|&node| !simulation.has_crashed(node)).collect();
    for &node in &live {
        check_past_events(simulation, node)?;
    }

    let start = Boundary::of(simulation);
    let mut repeated = Vec::new();
    // For each node, the inputs that `must` rules have offered before each of its steps, and that
    // no step has taken. The steps of other nodes cannot change these offers.
    let mut passed_over: BTreeMap<NodeId, Vec<Fact>> = BTreeMap::new();
    for (index, step) in (first..).zip(steps) {
        let offered = simulation.obligations(step.node).map_err(|error| {
            let why = StepError::Eval(error);
            LassoError::Impossible(impossible_step(simulation, step.node, index, why))
        })?;
        let offers = passed_over.entry(step.node).or_insert_with(|| offered.clone());
        offers.retain(|offer| offered.contains(offer) && step.input.as_ref() != Some(offer));

        // `timely` is about the state before the step, but an impossible step is reported first.
        let timeliness = check_timely(simulation, step, kind);
        repeated.push(take_step(simulation, step, index).map_err(LassoError::Impossible)?);
        timeliness?;
    }
    let end = Boundary::of(simulation);

    check_repetition(program, &start, &end, &repeated)?;
    if kind == LoopKind::Main && repeated.iter().any(|record| !record.recorded.is_empty()) {
        return Err(LassoError::Changes(HISTORY));
    }
    let needs_same_messages =
        kind == LoopKind::Waiting || steps.iter().any(|step| fires_timely_timer(program, step));
    let messages_differ = || start.buffer != end.buffer || start.channels != end.channels;
    if needs_same_messages && messages_differ() {
        return Err(LassoError::Changes("the messages in flight, on which `timely` depends"));
    }

    check_fair_to_nodes(program, &live, &repeated)?;
    check_fair_to_messages(program, &end, &repeated, kind)?;
    for (node, offers) in passed_over {
        if let Some(offer) = offers.first() {
            let fact = program.input_of(offer);
            return Err(LassoError::StepStarved(LocatedFact { node, fact }));
        }
    }
    Ok(Cycle { start, end, repeated })
}

/// Checks that no further step of a node gets facts that come only once.
fn check_past_events(simulation: &Simulation<'_>, node: NodeId) -> Result<(), LassoError> {
    let due = simulation.last_event(node);
    let taken = simulation.steps_taken(node);
    if taken < due {
        return Err(LassoError::EventDue { node, due, taken });
    }
    if simulation.boots(node) {
        return Err(LassoError::Boots(node));
    }
    Ok(())
}

fn fires_timely_timer(program: &Program, step: &ScheduledStep) -> bool {
    program.environment.timely
        && step.deliver.iter().any(|delivery| program.is_timer(delivery.fact.relation))
}

/// Checks that `timely` allows the timers of the next step to fire. The simulation stays as it was.
fn check_timely(
    simulation: &mut Simulation<'_>,
    step: &ScheduledStep,
    kind: LoopKind,
) -> Result<(), LassoError> {
    let program = simulation.program();
    if !fires_timely_timer(program, step) {
        return Ok(());
    }
    if kind == LoopKind::Waiting {
        return Err(LassoError::FiresTimer);
    }

    // A waiting loop justifies each timer that it does not cancel.
    let delivered = step.deliver.iter().map(|delivery| &delivery.fact);
    let mut unjustified: Vec<&Fact> =
        delivered.filter(|fact| program.is_timer(fact.relation)).collect();
    for steps in &step.waiting_loops {
        let before = simulation.save();
        let waiting_loop = fair_cycle(simulation, steps, 0, LoopKind::Waiting);
        simulation.rewind(before);
        let records = waiting_loop.map_err(LassoError::in_waiting_loop)?.repeated;
        unjustified.retain(|timer| {
            steps_of(&records, step.node).any(|record| record.cancelled.contains(timer))
        });
    }

    if let Some(&timer) = unjustified.first()
        && !simulation.is_quiet()
    {
        return Err(LassoError::Untimely(LocatedFact { node: step.node, fact: timer.clone() }));
    }
    Ok(())
}

fn steps_of(records: &[StepRecord], node: NodeId) -> impl Iterator<Item = &StepRecord> {
    records.iter().filter(move |record| record.node == node)
}

/// The state of a run at the start or the end of its loop.
struct Boundary {
    carried: Vec<FactSet>,
    timers: Vec<BTreeSet<Fact>>,
    buffer: Buffer,
    channels: ChannelContents,
    precedence: Precedence,
    inputs_taken: Vec<u32>,
}

impl Boundary {
    fn of(simulation: &Simulation<'_>) -> Self {
        let nodes = || simulation.program().node_ids();
        Boundary {
            carried: nodes().map(|node| simulation.carried(node).clone()).collect(),
            timers: nodes().map(|node| simulation.timers(node)).collect(),
            buffer: simulation.buffer().clone(),
            channels: simulation.channels(),
            precedence: simulation.precedence(),
            inputs_taken: simulation.inputs_taken().to_vec(),
        }
    }
}

/// Checks that the steps between two boundaries can repeat forever.
fn check_repetition(
    program: &Program,
    start: &Boundary,
    end: &Boundary,
    repeated: &[StepRecord],
) -> Result<(), LassoError> {
    for ((node, before), after) in program.node_ids().zip(&start.carried).zip(&end.carried) {
        if before != after {
            let gained = after.difference(before).cloned().collect();
            let lost = before.difference(after).cloned().collect();
            return Err(LassoError::StateDiffers { node, gained, lost });
        }
    }

    if let Some(record) = repeated.iter().find(|record| record.has_faults()) {
        return Err(LassoError::FaultInLoop(record.node));
    }
    if start.timers != end.timers {
        return Err(LassoError::Changes("which timers are set"));
    }
    if start.inputs_taken != end.inputs_taken {
        return Err(LassoError::Changes("how often a `may` rule can still be applied"));
    }

    for (message, &copies) in &start.buffer {
        let is_unordered = program.connection(message.fact.relation).is_none();
        let left = end.buffer.get(message).copied().unwrap_or(0);
        if is_unordered && left < copies {
            return Err(LassoError::BufferShrinks {
                message: message.clone(),
                start: copies,
                end: left,
            });
        }
    }
    check_channels_repeat(program, &start.channels, &end.channels, repeated)?;
    if start.precedence != end.precedence {
        return Err(LassoError::Changes("which timers or causal messages wait for others"));
    }
    Ok(())
}

/// Checks that each running node takes a step in the loop, and with `drift`, equally many.
fn check_fair_to_nodes(
    program: &Program,
    live: &[NodeId],
    repeated: &[StepRecord],
) -> Result<(), LassoError> {
    let step_count = |node| steps_of(repeated, node).count();
    if let Some(&node) = live.iter().find(|&&node| step_count(node) == 0) {
        return Err(LassoError::NodeStarved(node));
    }
    if program.delivery.drift.is_some()
        && let Some(&node) = live.iter().find(|&&node| step_count(node) != step_count(live[0]))
    {
        return Err(LassoError::Drifts(live[0], node));
    }
    Ok(())
}

/// Checks that nothing that is in flight at the end of the loop stays there forever.
fn check_fair_to_messages(
    program: &Program,
    end: &Boundary,
    repeated: &[StepRecord],
    kind: LoopKind,
) -> Result<(), LassoError> {
    let deliveries_to = |node| steps_of(repeated, node).flat_map(|record| &record.delivered);

    for &(from, to, connection) in end.channels.keys() {
        let is_on_channel = |delivery: &Delivered| {
            delivery.from == Some(from) && program.channel(&delivery.fact) == Some(connection)
        };
        if !deliveries_to(to).any(is_on_channel) {
            return Err(LassoError::ChannelStarved { from, to });
        }
    }

    for message in end.buffer.keys() {
        let LocatedFact { node, fact } = message;
        let is_ordered = program.connection(fact.relation).is_some();
        let may_wait = kind == LoopKind::Waiting && program.is_timer(fact.relation);
        if is_ordered || may_wait {
            continue;
        }
        let is_delivered = deliveries_to(*node).any(|delivery| delivery.fact == *fact);
        let is_cancelled = steps_of(repeated, *node).any(|record| record.cancelled.contains(fact));
        if !is_delivered && !is_cancelled {
            return Err(LassoError::MessageStarved(message.clone()));
        }
    }
    Ok(())
}

/// Checks that a loop over ordered channels can repeat forever. The documentation of this module
/// has the proof.
fn check_channels_repeat(
    program: &Program,
    before: &ChannelContents,
    after: &ChannelContents,
    repeated: &[StepRecord],
) -> Result<(), LassoError> {
    let channels: BTreeSet<Channel> = before.keys().chain(after.keys()).copied().collect();
    for channel @ (from, to, connection) in channels {
        let start = before.get(&channel).cloned().unwrap_or_default();
        let end = after.get(&channel).cloned().unwrap_or_default();
        if start == end {
            continue;
        }

        let is_on_channel = |message: &&LocatedFact| {
            message.node == to && program.channel(&message.fact) == Some(connection)
        };
        let mut distinct_sets: BTreeSet<BTreeSet<Fact>> =
            start.iter().chain(&end).cloned().collect();
        for record in steps_of(repeated, from) {
            let sent: BTreeSet<Fact> = record
                .sent
                .iter()
                .filter(is_on_channel)
                .map(|message| message.fact.clone())
                .collect();
            if !sent.is_empty() {
                distinct_sets.insert(sent);
            }
        }

        let grows_uniformly = distinct_sets.len() == 1 && start.len() <= end.len();
        if !grows_uniformly {
            return Err(LassoError::ChannelDiffers { from, to });
        }
    }
    Ok(())
}

/// Returns the facts that hold in every step of a node. For a cell that merges, this is the
/// greatest value that is below its value in every step, if its type has such values (lattices §3).
fn always_derived(program: &Program, node: NodeId, records: &[StepRecord]) -> Vec<LocatedFact> {
    let mut steps = steps_of(records, node);
    let Some(first) = steps.next() else { return Vec::new() };
    let mut common = Vec::from_iter(first.derived.iter().cloned());
    for record in steps {
        let facts = common.into_iter();
        common = facts.filter_map(|fact| still_true(program, fact, &record.derived)).collect();
    }
    common.into_iter().map(|fact| LocatedFact { node, fact }).collect()
}

/// Returns the part of a fact that is also true if `facts` hold.
fn still_true(program: &Program, fact: Fact, facts: &FactSet) -> Option<Fact> {
    if facts.contains(&fact) {
        return Some(fact);
    }

    let lattice = program.relation(fact.relation).outcome_lattice()?;
    let (value, cell) = fact.values.split_last()?;
    let is_same_cell =
        |other: &&Fact| other.relation == fact.relation && other.values.starts_with(cell);
    let other = facts.iter().find(is_same_cell)?.values.last()?;
    let values = cell.iter().copied().chain([lattice.meet(*value, *other)?]).collect();
    Some(Fact { relation: fact.relation, values })
}

/// Checks that a schedule is a fair run, and whether `fact` becomes permanently true in it as
/// `holds` claims.
///
/// # Errors
/// Fails if the schedule is not a fair run, or if the claim about the fact is wrong.
pub fn check_claim(
    program: &Program,
    schedule: &Schedule,
    fact: &LocatedFact,
    holds: bool,
    budget: &Budget,
) -> Result<LassoRun, ClaimError> {
    check_claim_in(&mut Simulation::new(program, budget), schedule, fact, holds)
}

/// Like [`check_claim`], with an existing simulation that is reset first.
pub fn check_claim_in(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
    fact: &LocatedFact,
    holds: bool,
) -> Result<LassoRun, ClaimError> {
    let run = check_lasso_in(simulation, schedule).map_err(ClaimError::Lasso)?;
    if run.holds(fact) == holds {
        Ok(run)
    } else {
        Err(ClaimError::WrongOutcome { fact: fact.clone(), claimed: holds })
    }
}
