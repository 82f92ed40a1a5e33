//! Executes a plan with exact buffers, and adds the deliveries that the search has left out.
//!
//! Staged, early and dead messages, and spare copies of lasting ones, all have to arrive in a fair
//! run. We deliver them where they seem harmless. Nothing depends on this being right, because the
//! reference evaluator replays the result.

use super::cycles::fires_timer;
use super::dead::is_quiet;
use super::ids::{ConfigurationId, List, LocalRef, MessageId};
use super::loops::{Edge, Loops};
use super::plan::Planned;
use super::states::Variant;
use super::steps::{Action, Message, Source};
use super::tables::Tables;
use dedalus::program::{Affected, Fault, LocatedFact, NodeId};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::sorting::SharedSort;
use semantics::budget::Bound;

/// A loop is repeated at most this often until the copies in flight repeat too.
const MAX_ROUNDS: usize = 8;

/// The maximum number of steps in one round that only deliver spare copies.
const MAX_SPARE_STEPS: usize = 1 << 9;

/// A run that is being built. Its methods fail with [`Bound::Copies`] if a step needs a copy that
/// is not in flight.
pub struct Execution<'t, 'p> {
    tables: &'t mut Tables<'p>,
    locals: Vec<LocalRef>,
    /// The copies in flight and the timers, each with the time at which it was sent, oldest first.
    in_flight: Vec<(MessageId, usize)>,
    /// The messages that the plan has staged. They arrive with the next step of their node, as do
    /// later copies of absorbed ones.
    staged: Vec<MessageId>,
    pub steps: Vec<ScheduledStep>,
}

impl<'t, 'p> Execution<'t, 'p> {
    /// Executes a plan from the initial state.
    pub fn of(tables: &'t mut Tables<'p>, plan: &[Planned]) -> Result<Self, Bound> {
        let locals = NodeId::range(tables.nodes).map(|node| tables.steps.initial(node)).collect();
        let mut run = Execution {
            tables,
            locals,
            in_flight: Vec::new(),
            staged: Vec::new(),
            steps: Vec::new(),
        };
        for planned in
            plan.iter().flat_map(|planned| std::iter::repeat_n(planned, planned.times as usize))
        {
            let node = run.tables.steps.node(planned.step);
            let received = run.tables.steps.list(planned.received).to_vec();
            match run.tables.steps[planned.step].action {
                Action::Evaluate => run.take(node, received, planned.variant)?,
                Action::Stage => run.staged.extend(received),
                Action::Restart => run.restart(node)?,
            }
        }
        Ok(run)
    }

    fn message(&self, message: MessageId) -> Message {
        *self.tables.steps.message(message)
    }

    fn copies(&self, message: MessageId) -> usize {
        self.in_flight.iter().filter(|copy| copy.0 == message).count()
    }

    /// Returns the copies that are ahead of the first copy of a message on its channel.
    fn ahead_of(&self, id: MessageId) -> Vec<MessageId> {
        let Message { to, channel, .. } = self.message(id);
        let first = self.in_flight.iter().find(|copy| copy.0 == id && channel.is_some());
        let older =
            self.in_flight.iter().take_while(|copy| first.is_some_and(|first| copy.1 < first.1));
        older
            .map(|copy| copy.0)
            .filter(|&other| self.message(other).to == to && self.message(other).channel == channel)
            .collect()
    }

    /// Takes a step, with whatever has to arrive before it or together with it.
    fn take(
        &mut self,
        node: NodeId,
        mut received: Vec<MessageId>,
        variant: Variant,
    ) -> Result<(), Bound> {
        for &message in &received {
            for ahead in
                self.ahead_of(message).into_iter().filter(|ahead| !received.contains(ahead))
            {
                // These steps can send more than they receive, so a short plan can take
                // exponentially many of them. We finish a short run even after a limit, because it
                // may be the answer.
                if self.steps.len() > MAX_SPARE_STEPS {
                    self.tables.steps.budget.check()?;
                }
                self.step(node, &[ahead], Variant::default())?;
            }
        }
        let steps = &self.tables.steps;
        let is_counted =
            |id: &mut MessageId| steps.message(*id).to == node && !steps.message(*id).is_absorbed;
        let mut along: Vec<MessageId> = self.staged.extract_if(.., is_counted).collect();
        let mut brings_news = !along.is_empty();
        for (id, _) in self.in_flight.clone() {
            let message = self.message(id);
            if message.to == node && message.is_absorbed {
                let staging = self.tables.steps.receive(self.locals[node], id)?;
                let is_carried = self.tables.steps.is_inert(staging);
                if is_carried || message.is_early || self.staged.contains(&id) {
                    along.push(id);
                    brings_news |= !is_carried;
                }
            }
        }
        if !received.iter().any(|&message| self.message(message).is_offer()) {
            received.extend(along);
        } else if brings_news {
            self.step(node, &along, Variant::default())?;
        }
        self.step(node, &received, variant)
    }

    /// Takes exactly this step.
    fn step(
        &mut self,
        node: NodeId,
        received: &[MessageId],
        variant: Variant,
    ) -> Result<(), Bound> {
        let steps = &mut self.tables.steps;
        let inbox = steps.set(received.to_vec());
        let id = steps.step(self.locals[node], Action::Evaluate, inbox)?;
        let step = steps[id];
        self.locals[node] = if variant.crashes { steps.crashed(node) } else { step.effect.to };
        let mut delivered = Vec::new();
        let mut input = None;
        for &id in received {
            let message = steps.message(id);
            let fact = steps.fact(message.fact).clone();
            if message.is_offer() {
                input = Some(fact);
            } else {
                self.in_flight.remove(
                    self.in_flight.iter().position(|copy| copy.0 == id).ok_or(Bound::Copies)?,
                );
                delivered.push(Delivered {
                    fact,
                    from: message.channel.map(|channel| channel.sender),
                    copies: 1,
                });
            }
        }
        let time = 2 * self.steps.len();
        self.in_flight.retain(|copy| {
            !steps.cancels(&step, copy.0) && !steps.contains(step.effect.timers, copy.0)
        });
        self.in_flight.extend(
            steps
                .posted(id)
                .filter(|&sent| !steps.contains(variant.lost, sent))
                .map(|sent| (sent, time)),
        );
        self.in_flight
            .extend(steps.list(variant.doubled).iter().map(|&message| (message, time + 1)));
        self.in_flight.retain(|copy| !steps.has_crashed(self.locals[steps.message(copy.0).to]));
        let faults = self.faults(node, step.effect.sent, variant);
        self.steps.push(ScheduledStep::of(node, delivered).with_input(input).with_faults(faults));
        Ok(())
    }

    fn faults(&self, node: NodeId, sent: List<MessageId>, variant: Variant) -> Vec<Fault> {
        let steps = &self.tables.steps;
        let affected = |messages: List<MessageId>, to: Option<NodeId>| {
            let [mut some, all] = [messages, sent].map(|list| {
                let others = steps
                    .list(list)
                    .iter()
                    .map(|&id| steps.message(id))
                    .filter(|message| message.to != node);
                let located = others
                    .map(|one| LocatedFact { node: one.to, fact: steps.fact(one.fact).clone() });
                located.filter(|message| to.is_none_or(|to| message.node == to)).collect::<Vec<_>>()
            });
            some.shared_sort();
            if some.len() == all.len() { Affected::All } else { Affected::Only(some) }
        };
        if variant.crashes {
            return vec![Fault::Crash(affected(variant.lost, None))];
        }
        let mut faults = Vec::new();
        for (messages, fault) in [
            (variant.lost, Fault::Omission as fn(_, _) -> _),
            (variant.doubled, Fault::Duplication),
        ] {
            let addressees = steps.list(messages).iter().map(|&id| steps.message(id).to);
            faults.extend(addressees.map(|to| fault(to, affected(messages, Some(to)))));
        }
        faults.shared_sort();
        faults.dedup();
        faults
    }

    /// Lets a node restart at the end of its latest step.
    fn restart(&mut self, node: NodeId) -> Result<(), Bound> {
        let steps = &mut self.tables.steps;
        let id = steps.step(self.locals[node], Action::Restart, List::EMPTY)?;
        self.locals[node] = steps[id].effect.to;
        self.in_flight
            .retain(|copy| steps.message(copy.0).to != node || !steps.cancels(&steps[id], copy.0));
        let faults =
            &mut self.steps.iter_mut().rfind(|step| step.node == node).ok_or(Bound::Copies)?.faults;
        faults.push(Fault::Restart);
        faults.shared_sort();
        faults.dedup();
        Ok(())
    }

    /// Returns the messages that can arrive now, and of which more copies are in flight than are
    /// due in these configurations.
    fn spare(&self, configurations: &[ConfigurationId]) -> Vec<MessageId> {
        let mut spare: Vec<MessageId> = self.in_flight.iter().map(|copy| copy.0).collect();
        spare.sort_unstable();
        spare.dedup();
        spare.retain(|&id| {
            let due = self
                .tables
                .due(configurations[self.message(id).to])
                .iter()
                .filter(|copy| copy.message == id);
            self.message(id).staged.is_none()
                && self.copies(id) > due.count()
                && self.ahead_of(id).is_empty()
        });
        spare
    }

    /// Delivers the spare copies that leave their local state as it is. Of the messages that `walk`
    /// sends, further copies may pile up, unless their order or `timely` rules that out.
    fn deliver_spare(
        &mut self,
        configurations: &[ConfigurationId],
        walk: &[Edge],
    ) -> Result<(), Bound> {
        let steps = walk.iter().map(|edge| self.tables.transition(edge.transition).step);
        let resent: Vec<MessageId> =
            steps.flat_map(|step| self.tables.steps.posted(step)).collect();
        let inboxes =
            walk.iter().flat_map(|edge| self.tables.steps.list(self.tables.step_of(edge).inbox));
        let mut received: Vec<MessageId> = inboxes.copied().collect();
        let limit = self.steps.len() + MAX_SPARE_STEPS;
        let mut length = None;
        while length.replace(self.steps.len()) != Some(self.steps.len()) {
            for id in self.spare(configurations) {
                let Message { to, channel, source, .. } = self.message(id);
                let local = self.locals[to];
                let step = self.tables.steps.receive(local, id)?;
                let effect = self.tables.steps[step].effect;
                let is_counted = source == Source::Network
                    && (channel.is_some() || self.tables.steps.program.is_timely());
                let is_served = resent.contains(&id) && received.contains(&id) && !is_counted;
                if !is_served && effect.to == local && self.copies(id) > 0 {
                    self.take(to, vec![id], Variant::default())?;
                    received.push(id);
                }
            }
            if self.steps.len() > limit {
                return Err(Bound::Copies);
            }
        }
        Ok(())
    }

    /// Takes the steps of a walk, and returns whether all were possible. One that changes nothing
    /// may wait for the next round.
    fn follow(&mut self, loops: &Loops, walk: &[Edge]) -> Result<bool, Bound> {
        let mut is_whole = true;
        for edge in walk {
            let step = self.tables.transition(edge.transition).step;
            if self.tables.steps.program.is_timely() && fires_timer(&self.tables.steps, step) {
                self.deliver_spare(loops.nodes(edge.from), walk)?;
            }
            let node = self.tables.node_of(edge);
            let local = self.locals[node];
            let mut received =
                self.tables.steps.list(self.tables.transition(edge.transition).received).to_vec();
            if edge.from == edge.to
                && received.iter().any(|&id| !self.message(id).is_offer() && self.copies(id) == 0)
            {
                is_whole = false;
                continue;
            }
            // An idle step can make room for a dead message.
            let lasting = self.tables[loops.nodes(edge.from)[node]].lasting;
            for id in
                if received.is_empty() { self.spare(loops.nodes(edge.from)) } else { Vec::new() }
            {
                let may_be_dead =
                    self.message(id).to == node && !self.tables.steps.contains(lasting, id);
                if received.is_empty()
                    && may_be_dead
                    && is_quiet(&mut self.tables.steps, local, id)?
                {
                    received.push(id);
                }
            }
            self.take(node, received, Variant::default())?;
        }
        Ok(is_whole)
    }

    /// Repeats a closed walk until some rounds form a loop that `accept` confirms, and returns what
    /// that returns.
    pub fn close(
        mut self,
        loops: &Loops,
        walk: &[Edge],
        accept: &mut Accept<'_>,
    ) -> Result<Schedule, Bound> {
        // The local states, the sorted copies in flight and the number of steps before each of the
        // latest whole rounds.
        let mut starts: Vec<(Vec<LocalRef>, Vec<MessageId>, usize)> = Vec::new();
        for _ in 0..MAX_ROUNDS {
            self.deliver_spare(loops.nodes(walk[0].from), walk)?;
            let is_included = |old: &[MessageId]| {
                old.chunk_by(MessageId::eq).all(|copies| copies.len() <= self.copies(copies[0]))
            };
            if let Some(start) =
                starts.iter().rfind(|(locals, old, _)| *locals == self.locals && is_included(old))
            {
                let (stem, cycle) = self.steps.split_at(start.2);
                if let Some(run) = accept(Schedule { stem: stem.to_vec(), cycle: cycle.to_vec() }) {
                    return Ok(run);
                }
            }
            let mut in_flight: Vec<MessageId> = self.in_flight.iter().map(|copy| copy.0).collect();
            in_flight.sort_unstable();
            starts.push((self.locals.clone(), in_flight, self.steps.len()));
            if !self.follow(loops, walk)? {
                starts.clear();
            }
        }
        self.tables.steps.budget.check()?;
        Err(Bound::Copies)
    }
}

/// Replays a run, and returns the part of it that shows what is claimed, if it does.
pub type Accept<'a> = dyn FnMut(Schedule) -> Option<Schedule> + 'a;
