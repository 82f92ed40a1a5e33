//! Checks claims about runs. Is a lasso a fair run, and which facts become permanently true in it? Does a finite
//! schedule violate a `never` relation?
//!
//! A lasso is a schedule that runs its first steps (the stem) once and then repeats a loop forever.
//!
//! # Why a checked lasso is a fair run
//!
//! Assume that every node is past its last event when the loop starts. Let C be the carried facts and B the messages in
//! flight at the start of the loop. At its end, let the carried facts again be C, and let the messages in flight be B'
//! ≥ B. This means at least as many copies of each message.
//!
//! *The loop can repeat forever.* The results of a step depend only on static facts, due events, carried facts and the
//! *set* of delivered facts. No events are due any more, and the number of copies in flight does not matter. Now
//! compare the second iteration with the first, by induction over its steps:
//!
//! - The carried facts are the same as at the same position of the first iteration.
//! - Each message has at least as many copies in flight as at the same position of the first iteration. So every
//!   delivery is possible again.
//! - The iteration ends with C and with B' + (B' − B) ≥ B'.
//!
//! The same argument applies to each further iteration. So each step has the same facts in every iteration. Therefore a
//! fact becomes permanently true iff it holds in every step of its node in the loop. Facts hold in steps, not in the
//! states between them.
//!
//! *The run is fair to nodes* iff every node takes a step in the loop.
//!
//! *The run is fair to messages* iff each message in flight at the end of the loop is delivered in the loop. Copies of
//! a message are equal, so we may assume that the oldest copy is always delivered first.
//!
//! - If the loop delivers the message, consider a copy with k older copies in flight. The (k+1)-th later delivery of
//!   the message takes it, whatever is sent in the meantime. This happens after at most k+1 iterations. So every copy
//!   arrives. This includes copies that the loop itself does not need. It also includes a message that is sent more
//!   often than delivered, although the number of its copies grows forever.
//! - If the loop does not deliver the message, a copy in flight at the end of the loop is never delivered.
//! - If a message is in flight during the loop but not at its end, its last copy was delivered in the loop.
//!
//! # Ordered channels
//!
//! With ordered channels, additional copies can be an obstacle, because they are ahead of those that the loop delivers.
//! So each channel must have the same content at the end of the loop as at its start: the same sets in the same order.
//! Then every iteration is equal to the first.
//!
//! If only some relations travel on connections, the other messages are treated as above.
//!
//! There is one exception. A channel may grow if it contains only copies of a single set S at the start and at the end.
//! The loop must send only S on it.
//!
//! *The loop can repeat forever.* Let the channel contain n sets at the start and n + d sets at the end. At each
//! position of the first iteration, it contains R followed by m copies of S. R is the rest of a set that is partly
//! delivered, or nothing. By induction, it contains R followed by m + d copies of S at the same position of the second
//! iteration. The reason is that deliveries take from the front, where both iterations have the same content, and that
//! new messages are added at the back. So the second iteration ends with n + 2d sets.
//!
//! *The run is fair to messages* iff the loop delivers something from each channel that is not empty at its end.
//!
//! - If it does, each iteration delivers at least one copy from the channel. Later messages are behind earlier ones. So
//!   a copy with k others ahead of it or in the same set is delivered after at most k + 1 iterations.
//! - If it does not, the first copy in the channel is never delivered.
//! - If a channel is empty at the end of the loop, all its copies were delivered.

use super::channels::{Channel, Contents};
use super::simulate::{Buffer, Impossible, Simulation, StepRecord};
use crate::budget::{Bound, Budget};
use crate::eval::EvalError;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, Fault, LocatedFact, NodeId, Program, Property, RelationId, Rule};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use std::collections::BTreeSet;

/// A lasso that was checked to be a fair run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LassoRun {
    /// All steps: first the stem, then the loop.
    pub records: Vec<StepRecord>,
    /// The number of steps before the loop.
    pub stem: usize,
    /// The facts that become permanently true, over all relations: those that hold in every step of their node in the
    /// loop.
    pub ultimate: BTreeSet<LocatedFact>,
    /// The messages in flight at the start of the loop.
    pub start: Buffer,
    /// The messages in flight at the end of the loop: at least as many copies of each message as in `start`.
    pub end: Buffer,
}

impl LassoRun {
    /// Returns whether a fact becomes permanently true in the run.
    pub fn holds(&self, fact: &LocatedFact) -> bool {
        self.ultimate.contains(fact)
    }

    /// Returns the ultimate model of the run: the facts of output relations that become permanently true.
    pub fn ultimate_model(&self, program: &Program) -> BTreeSet<LocatedFact> {
        self.ultimate_of(&program.outputs)
    }
}

/// A step of a schedule that cannot be taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImpossibleStep {
    /// The index of the step in the schedule, counted from 0 over the stem and the loop.
    pub index: usize,
    /// The node that should take the step.
    pub node: NodeId,
    /// The number of the local step.
    pub step: u64,
    /// The reason.
    pub why: Impossible,
}

impl ImpossibleStep {
    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        let node = program.show_node(self.node);
        let place = format!("step {} of the schedule (local step {} of {node})", self.index + 1, self.step);
        match &self.why {
            Impossible::NotInFlight { fact, wanted, in_flight } => {
                let copies = |n: u64| if n == 1 { "1 copy".to_string() } else { format!("{n} copies") };
                let fact = program.show_fact(self.node, fact);
                let there = if *in_flight == 0 { "none is".into() } else { format!("only {in_flight}") };
                format!("{place} delivers {} of {fact}, but {there} in flight", copies(*wanted))
            }
            Impossible::OutOfOrder { fact, earlier, from } => {
                let [fact, earlier] = [fact, earlier].map(|fact| program.show_fact(self.node, fact));
                let from = program.show_node(*from);
                format!("{place} delivers {fact} before {earlier}, which {from} sent in an earlier step")
            }
            Impossible::SeveralSenders { fact } => {
                let fact = program.show_fact(self.node, fact);
                format!("{place} does not name the sender of {fact}, but several nodes have sent this message")
            }
            Impossible::Crashed => format!("{place} is impossible, because the node has crashed"),
            Impossible::SeveralMessages => {
                format!("{place} delivers several messages, but the node receives one at a time (`serial`)")
            }
            Impossible::TooFarAhead { drift } => {
                format!("{place} is too early: another node is {drift} steps behind (`drift {drift}`)")
            }
            Impossible::Eval(error) | Impossible::Observe(error) => {
                format!("{place} fails: {}", self.describe_error(program, error))
            }
        }
    }

    fn describe_error(&self, program: &Program, error: &EvalError) -> String {
        match (error, self.failing_rule(program)) {
            (EvalError::RuntimeError { error, .. }, Some(rule)) => {
                format!("a rule of {} {error}", program.relation(rule.head.relation).name)
            }
            _ => error.to_string(),
        }
    }

    /// Returns the rule that fails with a runtime error in the step, if that is the reason.
    pub fn failing_rule<'p>(&self, program: &'p Program) -> Option<&'p Rule> {
        match &self.why {
            Impossible::Eval(EvalError::RuntimeError { rule, .. }) => program.rules.get(rule.0 as usize),
            Impossible::Observe(EvalError::RuntimeError { rule, .. }) => program.observers.get(rule.0 as usize),
            _ => None,
        }
    }

    /// Returns a diagnostic. An impossible delivery is a mistake in the schedule, a runtime error is a mistake in the
    /// program.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        match &self.why {
            Impossible::NotInFlight { .. } => Diagnostic::new(codes::IMPOSSIBLE_DELIVERY, self.describe(program))
                .help("a message can be delivered only once, and only in a later step than the one that sends it"),
            Impossible::OutOfOrder { .. } => Diagnostic::new(codes::OVERTAKING_DELIVERY, self.describe(program))
                .help("deliver the earlier message first, or use `--network any`, which allows any order"),
            Impossible::SeveralSenders { .. } => Diagnostic::new(codes::SENDER_NOT_NAMED, self.describe(program))
                .help("name the sender: `s{m(#s, a) from n1}`; in a witness file `\"from\": [\"n1\"]`"),
            Impossible::Crashed | Impossible::SeveralMessages | Impossible::TooFarAhead { .. } => {
                Diagnostic::new(codes::IMPOSSIBLE_STEP, self.describe(program))
                    .help("take another step first, or change the schedule")
            }
            Impossible::Eval(_) | Impossible::Observe(_) => {
                let finding = Diagnostic::new(codes::SCHEDULE_LEADS_TO_FAULT, self.describe(program));
                match self.failing_rule(program) {
                    Some(rule) => finding.with(rule.span, "this rule"),
                    None => finding,
                }
            }
        }
    }
}

/// The reason why a schedule is not a fair run. Only the first problem is reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LassoError {
    /// A step cannot be taken.
    Impossible(ImpossibleStep),
    /// The schedule has no loop.
    NoLoop,
    /// A node gets an event after the start of the loop.
    EventDue {
        /// The node.
        node: NodeId,
        /// The local step of its last event.
        due: u64,
        /// The number of local steps that it has taken when the loop starts.
        taken: u64,
    },
    /// The facts that a node carries differ between the start and the end of the loop.
    StateDiffers {
        /// The node.
        node: NodeId,
        /// Facts that it carries only at the end.
        gained: Vec<Fact>,
        /// Facts that it carries only at the start.
        lost: Vec<Fact>,
    },
    /// Fewer copies of a message are in flight at the end of the loop than at its start, so the loop cannot repeat
    /// forever.
    BufferShrinks {
        /// The message.
        message: LocatedFact,
        /// The number of copies at the start of the loop.
        start: u64,
        /// The number of copies at the end of the loop.
        end: u64,
    },
    /// The content of a channel differs between the start and the end of the loop. Only with ordered channels.
    ChannelDiffers {
        /// The sender.
        from: NodeId,
        /// The addressee.
        to: NodeId,
    },
    /// Messages stay in a channel forever, because the loop delivers nothing from it. Only with ordered channels.
    ChannelStarved {
        /// The sender.
        from: NodeId,
        /// The addressee.
        to: NodeId,
    },
    /// A node takes no step in the loop.
    NodeStarved(NodeId),
    /// Two nodes do not take the same number of steps in the loop, although the program limits how far nodes can drift
    /// apart.
    Drifts(NodeId, NodeId),
    /// A step of this node in the loop has a fault, but a run has only finitely many faults.
    FaultInLoop(NodeId),
    /// A message stays in flight forever, because the loop does not deliver it.
    MessageStarved(LocatedFact),
}

impl LassoError {
    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        let show = |message: &LocatedFact| program.show_fact(message.node, &message.fact);
        match self {
            LassoError::Impossible(step) => step.describe(program),
            LassoError::NoLoop => "the schedule has no loop, so it is not an infinite run".to_string(),
            LassoError::EventDue { node, due, taken } => format!(
                "the loop starts too early: {} has taken {taken} local steps, but it has an event at local step {due}",
                program.show_node(*node)
            ),
            LassoError::StateDiffers { node, gained, lost } => {
                let list = |facts: &[Fact]| {
                    facts.iter().map(|fact| program.show_fact(*node, fact)).collect::<Vec<_>>().join(", ")
                };
                let change = match (gained.is_empty(), lost.is_empty()) {
                    (false, true) => format!("gains {}", list(gained)),
                    (true, _) => format!("loses {}", list(lost)),
                    (false, false) => format!("gains {} and loses {}", list(gained), list(lost)),
                };
                format!("the loop cannot repeat, because {} {change} in it", program.show_node(*node))
            }
            LassoError::BufferShrinks { message, start, end } => format!(
                "the loop cannot repeat forever: it reduces the copies of {} in flight from {start} to {end}",
                show(message)
            ),
            LassoError::ChannelDiffers { from, to } => format!(
                "the loop cannot repeat, because it changes which messages are in flight from {} to {}",
                program.show_node(*from),
                program.show_node(*to)
            ),
            LassoError::ChannelStarved { from, to } => format!(
                "the run is not fair: the loop never delivers the messages that are in flight from {} to {}",
                program.show_node(*from),
                program.show_node(*to)
            ),
            LassoError::NodeStarved(node) => {
                format!("the run is not fair: {} takes no step in the loop", program.show_node(*node))
            }
            LassoError::Drifts(first, second) => format!(
                "the loop cannot repeat forever, because {} and {} take different numbers of steps in it (`drift`)",
                program.show_node(*first),
                program.show_node(*second)
            ),
            LassoError::FaultInLoop(node) => format!(
                "the loop cannot repeat, because a step of {} in it has a fault; a run has finitely many faults",
                program.show_node(*node)
            ),
            LassoError::MessageStarved(message) => {
                format!("the run is not fair: {} is in flight forever, but the loop does not deliver it", show(message))
            }
        }
    }

    /// Returns a diagnostic for the problem.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        match self {
            LassoError::Impossible(step) => step.diagnostic(program),
            _ => Diagnostic::new(codes::NO_FAIR_RUN, self.describe(program)),
        }
    }
}

/// Simulates a schedule from the initial state: the stem, and the loop once.
///
/// # Errors
/// Returns the first step that cannot be taken.
pub fn replay(program: &Program, schedule: &Schedule, budget: &Budget) -> Result<Vec<StepRecord>, ImpossibleStep> {
    let mut simulation = Simulation::new(program, budget);
    take(&mut simulation, schedule.steps(), 0)
}

/// Takes steps of a schedule. `first` is the index of the first one.
pub(super) fn take<'s>(
    simulation: &mut Simulation<'_>,
    steps: impl Iterator<Item = &'s ScheduledStep>,
    first: usize,
) -> Result<Vec<StepRecord>, ImpossibleStep> {
    steps
        .enumerate()
        .map(|(i, step)| {
            simulation.deliver(step).map_err(|why| ImpossibleStep {
                index: first + i,
                node: step.node,
                step: simulation.steps_taken(step.node) + 1,
                why,
            })
        })
        .collect()
}

/// Checks that a schedule is a fair run, which runs the stem once and the loop forever.
///
/// # Errors
/// Returns the first reason why it is not; see [`LassoError`].
pub fn check_lasso(program: &Program, schedule: &Schedule, budget: &Budget) -> Result<LassoRun, LassoError> {
    lasso(&mut Simulation::new(program, budget), schedule)
}

/// Like [`check_lasso`], with an existing simulation that is reset first.
pub fn lasso(simulation: &mut Simulation<'_>, schedule: &Schedule) -> Result<LassoRun, LassoError> {
    if schedule.cycle.is_empty() {
        return Err(LassoError::NoLoop);
    }
    simulation.restart();
    let program = simulation.program();
    let mut records = take(simulation, schedule.stem.iter(), 0).map_err(LassoError::Impossible)?;
    let stem = records.len();
    for node in program.node_ids().filter(|&node| !simulation.has_crashed(node)) {
        let (due, taken) = (simulation.last_event(node), simulation.steps_taken(node));
        if taken < due {
            return Err(LassoError::EventDue { node, due, taken });
        }
    }
    let (start, before) = (simulation.buffer().clone(), simulation.channels());
    let carried: Vec<BTreeSet<Fact>> = program.node_ids().map(|node| simulation.carried(node).clone()).collect();
    records.extend(take(simulation, schedule.cycle.iter(), stem).map_err(LassoError::Impossible)?);
    let (end, after) = (simulation.buffer().clone(), simulation.channels());

    for (node, before) in program.node_ids().zip(&carried) {
        let after = simulation.carried(node);
        if before != after {
            let gained = after.difference(before).cloned().collect();
            let lost = before.difference(after).cloned().collect();
            return Err(LassoError::StateDiffers { node, gained, lost });
        }
    }
    let (_, repeated) = records.split_at(stem);
    if let Some(record) = repeated.iter().find(|record| !record.faults.is_empty()) {
        return Err(LassoError::FaultInLoop(record.node));
    }
    let is_unordered = |message: &LocatedFact| program.connection(message.fact.relation).is_none();
    for (message, &copies) in start.iter().filter(|(message, _)| is_unordered(message)) {
        let left = simulation.in_flight(message);
        if left < copies {
            return Err(LassoError::BufferShrinks { message: message.clone(), start: copies, end: left });
        }
    }
    repeats_in_order(program, &before, &after, repeated)?;
    let live: Vec<NodeId> = program.node_ids().filter(|&node| !simulation.has_crashed(node)).collect();
    let steps = |node: NodeId| repeated.iter().filter(|record| record.node == node).count();
    if let Some(&node) = live.iter().find(|&&node| steps(node) == 0) {
        return Err(LassoError::NodeStarved(node));
    }
    if program.delivery.drift.is_some()
        && let Some(&node) = live.iter().find(|&&node| steps(node) != steps(live[0]))
    {
        return Err(LassoError::Drifts(live[0], node));
    }
    let delivered = |message: &LocatedFact| {
        let is_it = |delivered: &Delivered| delivered.fact == message.fact;
        repeated.iter().any(|record| record.node == message.node && record.delivered.iter().any(is_it))
    };
    let draws = |&(from, to, connection): &Channel| {
        let is_on = |fact: &Fact| program.connection(fact.relation) == Some(connection);
        let is_from = |delivered: &Delivered| delivered.from == Some(from) && is_on(&delivered.fact);
        repeated.iter().any(|record| record.node == to && record.delivered.iter().any(is_from))
    };
    if let Some(&(from, to, _)) = after.keys().find(|channel| !draws(channel)) {
        return Err(LassoError::ChannelStarved { from, to });
    }
    if let Some(message) = end.keys().find(|message| is_unordered(message) && !delivered(message)) {
        return Err(LassoError::MessageStarved(message.clone()));
    }
    let ultimate = program.node_ids().flat_map(|node| always_derived(program, node, repeated)).collect();
    Ok(LassoRun { records, stem, ultimate, start, end })
}

/// Checks that a loop over ordered channels can repeat forever. The documentation of this module has the proof.
fn repeats_in_order(
    program: &Program,
    before: &Contents,
    after: &Contents,
    repeated: &[StepRecord],
) -> Result<(), LassoError> {
    let channels: BTreeSet<Channel> = before.keys().chain(after.keys()).copied().collect();
    for channel @ (from, to, connection) in channels {
        let at = |contents: &Contents| contents.get(&channel).cloned().unwrap_or_default();
        let is_on = |message: &&LocatedFact| {
            message.node == to && program.connection(message.fact.relation) == Some(connection)
        };
        let (start, end) = (at(before), at(after));
        let sent = repeated.iter().filter(|record| record.node == from).filter_map(|record| {
            let set: BTreeSet<Fact> = record.sent.iter().filter(is_on).map(|message| message.fact.clone()).collect();
            (!set.is_empty()).then_some(set)
        });
        let sets: BTreeSet<BTreeSet<Fact>> = start.iter().chain(&end).cloned().chain(sent).collect();
        if start != end && !(sets.len() == 1 && start.len() <= end.len()) {
            return Err(LassoError::ChannelDiffers { from, to });
        }
    }
    Ok(())
}

/// Returns the facts that hold in every step of a node. For a cell that merges, this is the greatest value that is
/// below its value in every step (lattices §3).
fn always_derived(program: &Program, node: NodeId, records: &[StepRecord]) -> Vec<LocatedFact> {
    let mut steps = records.iter().filter(|record| record.node == node);
    let first = steps.next().map(|record| record.derived.clone()).unwrap_or_default();
    let common = steps.fold(first, |common, record| {
        common.into_iter().filter_map(|fact| still_true(program, fact, &record.derived)).collect()
    });
    common.into_iter().map(|fact| LocatedFact { node, fact }).collect()
}

/// Returns the part of a fact that is also true if `facts` hold.
fn still_true(program: &Program, fact: Fact, facts: &BTreeSet<Fact>) -> Option<Fact> {
    if facts.contains(&fact) {
        return Some(fact);
    }
    let lattice = program.relation(fact.relation).lattice.as_ref()?;
    let (value, cell) = fact.values.split_last()?;
    let same = |other: &&Fact| other.relation == fact.relation && other.values.starts_with(cell);
    let other = facts.iter().find(same)?.values.last()?;
    let values = cell.iter().copied().chain([lattice.meet(*value, *other)?]).collect();
    Some(Fact { relation: fact.relation, values })
}

/// The reason why a run does not show what is claimed about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClaimError {
    /// The schedule is not a fair run.
    Lasso(LassoError),
    /// The fact becomes permanently true although the claim says that it does not, or the reverse.
    Otherwise {
        /// The fact.
        fact: LocatedFact,
        /// Whether the claim says that it becomes permanently true.
        claimed: bool,
    },
    /// A step of a finite schedule cannot be taken.
    Impossible(ImpossibleStep),
    /// The schedule of a violation has a loop.
    NotFinite,
    /// The schedule does not violate the property.
    NotViolated(Property),
    /// The fact is in the outcome although the claim says that it is not, or the reverse.
    OtherOutcome {
        /// The fact. Its first value is its location.
        fact: Fact,
        /// Whether the claim says that it is in the outcome.
        claimed: bool,
    },
    /// An observer rule fails on the permanently true facts.
    Observer(EvalError),
    /// A step of this node has a fault that the limits do not allow.
    FaultNotAllowed(NodeId, Fault),
    /// The runs differ in this relation, but the program does not ask about its outcome.
    NotCompared(RelationId),
    /// The runs may differ only because this node crashes and has no outcome.
    Crashed(NodeId),
    /// Only one of the runs has this fact of a `choice` relation.
    OtherChoice(LocatedFact),
    /// The program does not declare the property.
    NotDeclared(Property),
}

impl ClaimError {
    /// Returns the limit that ended the replay, if that is the reason.
    pub fn bound(&self) -> Option<Bound> {
        match self {
            ClaimError::Lasso(LassoError::Impossible(step)) | ClaimError::Impossible(step) => step.why.bound(),
            _ => None,
        }
    }

    /// Describes the problem in one sentence without a full stop.
    pub fn describe(&self, program: &Program) -> String {
        match self {
            ClaimError::Lasso(error) => error.describe(program),
            ClaimError::Otherwise { fact, claimed } => {
                let fact = program.show_fact(fact.node, &fact.fact);
                let (claim, truth) = if *claimed { ("does", "does not become") } else { ("does not", "becomes") };
                format!("in this fair run, {fact} {truth} permanently true; the claim is that it {claim}")
            }
            ClaimError::Impossible(step) => step.describe(program),
            ClaimError::NotFinite => "a schedule that violates an invariant must not have a loop".to_string(),
            ClaimError::NotViolated(property) => {
                let part = if property.kind.is_eventual() { "loop" } else { "last step" };
                format!("the {part} of the schedule does not violate `{}`", program.show_property(property))
            }
            ClaimError::OtherOutcome { fact, claimed } => {
                let fact = program.show_global_fact(fact);
                let (claim, truth) = if *claimed { ("is", "is not") } else { ("is not", "is") };
                format!("{fact} {truth} in the outcome of this fair run; the claim is that it {claim}")
            }
            ClaimError::Observer(error) => {
                format!("the observer rules fail on the outcome of this run: {error}")
            }
            ClaimError::FaultNotAllowed(node, fault) => {
                let (node, fault) = (program.show_node(*node), fault.show(program));
                format!("the limits on faults do not allow `{fault}` in a step of {node}")
            }
            ClaimError::NotCompared(relation) => {
                format!("the runs differ in `{}`, which is not an output", program.relation(*relation).name)
            }
            ClaimError::Crashed(node) => {
                format!("the runs may differ only because {} crashes and has no outcome", program.show_node(*node))
            }
            ClaimError::OtherChoice(fact) => {
                let fact = program.show_fact(fact.node, &fact.fact);
                format!("the runs make different choices, which `choice` allows: only one of them has {fact}")
            }
            ClaimError::NotDeclared(property) => {
                format!("the program does not declare `{}`", program.show_property(property))
            }
        }
    }

    /// Returns a diagnostic for the problem.
    pub fn diagnostic(&self, program: &Program) -> Diagnostic {
        match self {
            ClaimError::Lasso(error) => error.diagnostic(program),
            ClaimError::Impossible(step) => step.diagnostic(program),
            ClaimError::NotCompared(_) => Diagnostic::new(codes::CLAIM_NOT_REPRODUCED, self.describe(program))
                .help("if the runs were found with `--output`, replay them with the same option"),
            _ => Diagnostic::new(codes::CLAIM_NOT_REPRODUCED, self.describe(program)),
        }
    }

    /// Returns the step that cannot be taken, if that is the reason. Then the schedule is wrong, not the claim.
    pub fn impossible(&self) -> Option<&ImpossibleStep> {
        match self {
            ClaimError::Impossible(step) | ClaimError::Lasso(LassoError::Impossible(step)) => Some(step),
            _ => None,
        }
    }
}

/// Checks that a schedule is a fair run, and whether `fact` becomes permanently true in it as `holds` claims.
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
    claim(&mut Simulation::new(program, budget), schedule, fact, holds)
}

/// Like [`check_claim`], with an existing simulation that is reset first.
pub fn claim(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
    fact: &LocatedFact,
    holds: bool,
) -> Result<LassoRun, ClaimError> {
    let run = lasso(simulation, schedule).map_err(ClaimError::Lasso)?;
    if run.holds(fact) == holds { Ok(run) } else { Err(ClaimError::Otherwise { fact: fact.clone(), claimed: holds }) }
}
