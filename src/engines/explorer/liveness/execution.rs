//! Executes a [plan](super::plan) with exact buffers, and adds the deliveries that the search has
//! left out.
//!
//! Staged, early and dead messages, and surplus copies of lasting ones, all have to arrive in a
//! fair run. We deliver them where they seem harmless. No verdict depends on this being right,
//! because the reference evaluator replays the result. This file executes the stem, and [`lasso`]
//! the loop.
//!
//! The search adds a *staged* message to a local state without evaluating rules, and stages an
//! *early* one as soon as it is sent. A staged message is *absorbed* if its fact is kept forever.
//! The search drops *dead* messages, which have no effect, and does not count the copies of
//! *lasting* ones.

mod lasso;

pub(super) use lasso::ConfirmRun;

use super::faults::FaultVariant;
use super::ids::{List, LocalRef, MessageId, StepId};
use super::messages::MessageInfo;
use super::plan::{PlanError, PlannedStep};
use super::steps::{StepAction, Steps};
use super::tables::FairTables;
use dedalus::program::{AffectedMessages, Fault, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use itertools::Itertools;
use network::{Envelope, Network, Outgoing};

/// Beyond this many steps, clearing a channel checks the limits. A shorter run is finished even
/// after a timeout, because it may be the answer.
const LONG_RUN: usize = 1 << 9;

/// A run that is being built. Its methods fail with [`PlanError::Infeasible`] if a step needs a
/// copy that is not in flight.
pub(super) struct PlanExecution<'t, 'p> {
    tables: &'t mut FairTables<'p>,
    /// The real local state of each node, without staged facts.
    locals: Vec<LocalRef>,
    network: Network<'p, MessageId>,
    /// The messages that the plan has staged, which arrive with the next step of their node.
    /// Absorbed ones stay in this list, so that their later copies do too.
    staged: Vec<MessageId>,
    /// For each node, the latest position in `schedule` at which a further idle step would have
    /// made no difference.
    free_positions: Vec<Option<usize>>,
    /// The steps so far.
    schedule: Vec<ScheduledStep>,
}

/// The staged and early messages that arrive with the next step of a node.
struct StagedArrivals {
    messages: Vec<MessageId>,
    /// Whether one of them may bring a fact that the node does not have yet.
    has_new_facts: bool,
}

impl<'t, 'p> PlanExecution<'t, 'p> {
    /// Executes a plan from the initial state.
    pub(super) fn from_plan(
        tables: &'t mut FairTables<'p>,
        plan: &[PlannedStep],
    ) -> Result<Self, PlanError> {
        let nodes = NodeId::range(tables.node_count);
        let locals = nodes.map(|node| tables.steps.initial_local(node)).collect();
        let mut execution = PlanExecution {
            network: Network::new(tables.steps.program),
            free_positions: vec![None; tables.node_count],
            tables,
            locals,
            staged: Vec::new(),
            schedule: Vec::new(),
        };

        for planned in plan {
            for _ in 0..planned.repetitions {
                execution.execute(planned)?;
            }
        }
        Ok(execution)
    }

    /// Ends the run, after delivering what is still staged, because its snapshot may show that.
    pub(super) fn into_finite_run(mut self) -> Result<Schedule, PlanError> {
        if self.tables.tests_every_snapshot {
            for node in NodeId::range(self.tables.node_count) {
                let staged = self.take_staged_arrivals(node)?;
                if staged.has_new_facts {
                    self.take_exact_step(node, &staged.messages, FaultVariant::default())?;
                }
            }
        }
        Ok(Schedule::without_loop(self.schedule))
    }

    fn execute(&mut self, planned: &PlannedStep) -> Result<(), PlanError> {
        let steps = &self.tables.steps;
        let node = steps.node(planned.step);
        let received = steps.list(planned.received).to_vec();
        match steps[planned.step].action {
            StepAction::Evaluate => self.deliver(node, received, planned.variant)?,
            StepAction::Stage if steps.message(received[0]).is_staged() => {
                self.staged.extend(received);
            }
            StepAction::Stage => self.deliver_earlier(node, received[0])?,
            StepAction::Restart => self.restart(node)?,
        }
        Ok(())
    }

    fn message(&self, message: MessageId) -> MessageInfo {
        *self.tables.steps.message(message)
    }

    /// Iterates over the copies in flight and the timers, oldest first.
    fn in_flight(&self) -> impl Iterator<Item = MessageId> {
        let copies = |it: &Envelope<MessageId>| std::iter::repeat_n(it.message, it.copies as usize);
        self.network.envelopes().iter().flat_map(copies)
    }

    fn count_in_flight(&self, message: MessageId) -> usize {
        self.in_flight().filter(|&copy| copy == message).count()
    }

    /// Returns the copies that must arrive before the oldest copy of a message.
    fn copies_ahead_of(&self, message: MessageId) -> Vec<MessageId> {
        let envelopes = self.network.envelopes();
        let Some(oldest) = envelopes.iter().find(|it| it.message == message) else {
            return Vec::new();
        };
        envelopes.iter().filter(|it| it.is_ahead_of(oldest)).map(|it| it.message).collect()
    }

    /// Takes a step that receives these messages, with whatever has to arrive before them or
    /// together with them.
    fn deliver(
        &mut self,
        node: NodeId,
        mut received: Vec<MessageId>,
        variant: FaultVariant,
    ) -> Result<(), PlanError> {
        self.clear_channels(node, &received)?;

        let staged = self.take_staged_arrivals(node)?;
        let takes_input = received.iter().any(|&message| self.message(message).is_offer());
        if !takes_input {
            received.extend(staged.messages);
        } else if staged.has_new_facts {
            // A step with an input receives nothing else, so these need a step of their own.
            self.take_exact_step(node, &staged.messages, FaultVariant::default())?;
        }
        self.take_exact_step(node, &received, variant)
    }

    /// Lets a [premature](super::premature) message arrive back when its node had time for it.
    fn deliver_earlier(&mut self, node: NodeId, message: MessageId) -> Result<(), PlanError> {
        let position = self.free_positions[node].ok_or(PlanError::Infeasible)?;
        let oldest = self.network.envelopes().iter().position(|it| it.message == message);
        self.network.receive(oldest.ok_or(PlanError::Infeasible)?, 1, self.schedule.len() as u32);

        let steps = &mut self.tables.steps;
        let MessageInfo { fact, alone, .. } = *steps.message(message);
        let staging = steps.step(self.locals[node], StepAction::Stage, alone)?;
        self.locals[node] = steps[staging].effect.to;

        let delivered = Delivered { fact: steps.fact(fact).clone(), from: None, copies: 1 };
        self.schedule.insert(position, ScheduledStep::new(node, [delivered]));
        for later in self.free_positions.iter_mut().flatten().filter(|it| **it >= position) {
            *later += 1;
        }
        Ok(())
    }

    /// Delivers, one by one, the copies that hold up `received` on ordered channels.
    fn clear_channels(&mut self, node: NodeId, received: &[MessageId]) -> Result<(), PlanError> {
        for &message in received {
            for ahead in self.copies_ahead_of(message) {
                if received.contains(&ahead) {
                    continue;
                }
                // These steps can send more than they receive, so a short plan can take
                // exponentially many of them.
                if self.schedule.len() > LONG_RUN {
                    self.tables.steps.budget.check()?;
                }
                self.take_exact_step(node, &[ahead], FaultVariant::default())?;
            }
        }
        Ok(())
    }

    fn take_staged_arrivals(&mut self, node: NodeId) -> Result<StagedArrivals, PlanError> {
        let in_flight = Vec::from_iter(self.in_flight());
        let steps = &mut self.tables.steps;

        // Of a message that is not absorbed, one copy arrives for each time that it was staged.
        let is_counted =
            |id: &mut MessageId| steps.message(*id).to == node && !steps.message(*id).is_absorbed;
        let mut messages: Vec<MessageId> = self.staged.extract_if(.., is_counted).collect();
        let mut has_new_facts = !messages.is_empty();

        // Of an absorbed message, all copies arrive once the search assumes that the node has it.
        for message in in_flight {
            let MessageInfo { to, is_absorbed, is_early, .. } = *steps.message(message);
            if to != node || !is_absorbed {
                continue;
            }
            let staging = steps.receiving_step(self.locals[node], message)?;
            let is_already_kept = steps.is_no_op(staging);
            if is_already_kept {
                messages.push(message);
            } else if is_early || self.staged.contains(&message) {
                messages.push(message);
                has_new_facts = true;
            }
        }
        Ok(StagedArrivals { messages, has_new_facts })
    }

    /// Takes a step that receives these copies and nothing else, and appends it to the schedule.
    fn take_exact_step(
        &mut self,
        node: NodeId,
        received: &[MessageId],
        variant: FaultVariant,
    ) -> Result<(), PlanError> {
        let local = self.locals[node];
        if self.tables.may_postpone(local) && self.tables.steps.can_idle_freely(local)? {
            self.free_positions[node] = Some(self.schedule.len());
        }

        let steps = &mut self.tables.steps;
        let inbox = steps.intern_set(received.to_vec());
        let step = steps.step(self.locals[node], StepAction::Evaluate, inbox)?;
        self.locals[node] =
            if variant.crashes() { steps.crashed_local(node) } else { steps[step].effect.to };

        let mut delivered = Vec::new();
        let mut input = None;
        for &id in received {
            let message = steps.message(id);
            let fact = steps.fact(message.fact).clone();
            if message.is_offer() {
                input = Some(fact);
                continue;
            }
            let oldest = self.network.envelopes().iter().position(|it| it.message == id);
            self.network.receive(
                oldest.ok_or(PlanError::Infeasible)?,
                1,
                self.schedule.len() as u32,
            );
            let from = message.channel.map(|channel| channel.sender);
            delivered.push(Delivered { fact, from, copies: 1 });
        }
        self.put_in_flight(step, variant);

        let faults = describe_faults(&self.tables.steps, step, variant);
        self.schedule
            .push(ScheduledStep::new(node, delivered).with_input(input).with_faults(faults));
        Ok(())
    }

    /// Sends the messages of a step, and updates the timers.
    fn put_in_flight(&mut self, step: StepId, variant: FaultVariant) {
        let steps = &mut self.tables.steps;
        let node = steps.node(step);
        let notices = if variant.crashes() { steps.system.crash_notices(node) } else { Vec::new() };
        let notices = notices.into_iter().map(|it| steps.intern_message(node, it.to, it.fact));
        let notices = Vec::from_iter(notices);
        let steps = &self.tables.steps;
        self.network.cancel_timers(node, |timer| steps.cancels(&steps[step], timer.message));

        let describe = |id: MessageId| {
            let MessageInfo { to, fact, .. } = *steps.message(id);
            let fact = steps.fact(fact);
            let originals = u32::from(!steps.contains(variant.lost, id));
            Outgoing {
                copies: originals + u32::from(steps.contains(variant.duplicated, id)),
                ..Outgoing::of_fact(steps.program, to, fact, id)
            }
        };
        let outgoing = Vec::from_iter(steps.sent_and_timers(step).chain(notices).map(describe));
        self.network.send(node, self.schedule.len() as u32, &outgoing);
        if variant.crashes() {
            self.network.crash(node);
        }
    }

    /// Lets a node restart at the end of its latest step, which must exist.
    fn restart(&mut self, node: NodeId) -> Result<(), PlanError> {
        let steps = &mut self.tables.steps;
        let restart = steps.step(self.locals[node], StepAction::Restart, List::EMPTY)?;
        self.locals[node] = steps[restart].effect.to;
        self.network.restart(node);

        let latest = self
            .schedule
            .iter_mut()
            .rfind(|step| step.node == node)
            .ok_or(PlanError::Infeasible)?;
        latest.faults.push(Fault::Restart);
        latest.faults.sort();
        latest.faults.dedup();
        Ok(())
    }
}

/// Returns the faults of a variant in the form that a schedule has.
fn describe_faults(steps: &Steps<'_>, step: StepId, variant: FaultVariant) -> Vec<Fault> {
    if variant.crashes() {
        return vec![Fault::Crash(describe_affected(steps, step, variant.lost, None))];
    }

    // There is one fault for each addressee, so we remove the repetitions afterward.
    let mut faults = Vec::new();
    for &message in steps.list(variant.lost) {
        let to = steps.message(message).to;
        faults.push(Fault::Omission(to, describe_affected(steps, step, variant.lost, Some(to))));
    }
    for &message in steps.list(variant.duplicated) {
        let to = steps.message(message).to;
        let affected = describe_affected(steps, step, variant.duplicated, Some(to));
        faults.push(Fault::Duplication(to, affected));
    }
    faults.sort();
    faults.dedup();
    faults
}

/// Says which of the messages that a step sends to `addressee` are `affected`. Without an
/// addressee, the messages to all other nodes count.
fn describe_affected(
    steps: &Steps<'_>,
    step: StepId,
    affected: List<MessageId>,
    addressee: Option<NodeId>,
) -> AffectedMessages {
    let sender = steps.node(step);
    let relevant = |messages: List<MessageId>| {
        let messages = steps.list(messages).iter().map(|&message| steps.message(message));
        messages.filter(|sent| sent.to != sender && addressee.is_none_or(|to| sent.to == to))
    };
    if relevant(affected).count() == relevant(steps[step].effect.sent).count() {
        return AffectedMessages::All;
    }

    AffectedMessages::Only(
        relevant(affected)
            .map(|message| LocatedFact { node: message.to, fact: steps.fact(message.fact).clone() })
            .sorted()
            .collect(),
    )
}
