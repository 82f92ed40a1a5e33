//! Partial-order reduction, from the known steps alone.
//!
//! Both reductions reorder the stem of a fair run so that it starts with a move that the search
//! takes. They leave the end of the stem and the inputs of each node as they are, and with them the
//! loop, its fairness and its outcome. Both *look ahead*: they let nodes take known steps with what
//! is in their buffers or is sent on the way, which yields all that these nodes can send.
//!
//! **Persistent sets** (Godefroid, 1996). Hold some nodes still, of which one must move. Suppose
//! that the others can then send them only dead messages, or lasting ones whose copies we do not
//! count. The stem contains a move of a held node, and the first such move needs nothing that was
//! sent before it. Nor does it disable anything, since reordering does not change how often a run
//! uses a counter. So it can go first.
//!
//! **Eager steps.** Let t receive a due message and send something, at a node that can neither
//! crash nor restart. Withhold the message, and suppose that t commutes with each step e that its
//! node can take meanwhile: both orders lead to the same local state and timers, and put the same
//! copies in flight. Then nothing cancels the message, so the stem receives it, and t can go first
//! by one exchange at a time. A batch with the message must equal t followed by the rest.
//!
//! **No step stays unknown.** Take a run whose last step is the first one that the search does not
//! know. The look-ahead is right about all steps before it. So in each reduced state, the search
//! either takes a move of this run, or can insert a fair step of a node that must move, or an eager
//! step, and leave the run possible. This cannot go on forever: the insertions would form a run of
//! cyclic steps, in which a node that is treated fairly comes to rest, and an eager step receives
//! what no cyclic step sends. That replaces the usual cycle proviso. So the search takes the last
//! step, perhaps after eager steps of the same node, and [`Tables::commutes`] makes each step
//! before t known whose counterpart after t is.
//!
//! A node that gets early facts ([`super::monotonicity`]) is the exception, because the search
//! skips its steps with fewer of them. But it sends at least as much with more. So we assume that
//! it can send whatever it ever sends with the given events that are still to come, and give it no
//! eager steps.

use super::Precision;
use super::configurations::{Configuration, Pending};
use super::dead::is_quiet;
use super::ids::{ConfigurationId, List, LocalRef, Mail, MessageId, MessagesTo, StepId};
use super::moves::{Kind, Transition};
use super::states::State;
use super::steps::{Action, Source, Steps};
use super::tables::{Access, Query, Tables};
use crate::Inline;
use crate::reduction::Mutation;
use dedalus::program::{Feature, NodeId};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};

/// Returns whether the arguments above cover programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Omissions | Crashes | Restarts | Duplications | Timers | Timely
        | Inputs | Must => true,
        // `needs_every_snapshot` is tested separately.
        Outcome | Choice | LocalNever | GlobalNever | Reachable | Finally | Lattices
        | SeenCrashes => true,
        // These depend on the order of steps at different nodes.
        Drift | History => false,
    }
}

/// The answer of [`Tables::commutes`] if some step does not.
const CONFLICT: Mail = List::MAX;

/// The maximum number of local states in which an eager step is tested. Commuting may also make
/// this many steps of a node known, and [`COMMUTED_PER_STEP`] more for each other one, which keeps
/// programs that count finite.
const MAX_DIAMONDS: usize = 2_000;
const COMMUTED_PER_STEP: usize = 4;

/// The test lets a limited `may` rule apply any number of times. If this many inputs in a row lead
/// to new local states, it gives up, because the state probably grows without end, and each further
/// step would be slower than the last.
const MAX_INPUTS: usize = 64;

/// Whether receiving a message commutes with all that a node can do without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Commutation {
    local: LocalRef,
    counters: u32,
    message: MessageId,
    /// The messages that the node can receive meanwhile.
    available: List<MessageId>,
    /// Whether a fault can affect what one step sends, so that each step must send the same in both
    /// orders.
    is_lossy: bool,
}

/// The steps e and t from one local state, and each of them after the other.
#[derive(Clone, Copy)]
struct Diamond {
    eager_first: [StepId; 2],
    other_first: [StepId; 2],
}

fn sent_by(steps: &Steps<'_>, sequence: &[StepId]) -> Vec<MessageId> {
    let mut sent: Vec<MessageId> =
        sequence.iter().flat_map(|&step| steps.list(steps[step].effect.sent)).copied().collect();
    sent.sort_unstable();
    sent
}

/// Returns whether two steps use the same timer or the same ordered channel.
fn interfere(steps: &Steps<'_>, pair: [StepId; 2]) -> bool {
    let [one, other] = pair.map(|step| &steps[step]);
    let touches = |[one, other]: [&super::steps::Step; 2]| {
        let mut used = steps.list(other.inbox).iter().chain(steps.list(other.effect.timers));
        used.any(|&timer| steps.contains(one.effect.timers, timer) || steps.cancels(one, timer))
    };
    let channels = |sent: List<MessageId>| {
        let messages = steps.list(sent).iter().map(|&message| steps.message(message));
        messages.filter_map(|message| Some((message.to, message.channel?)))
    };
    let shares_channel = channels(one.effect.sent)
        .any(|channel| channels(other.effect.sent).any(|own| own == channel));
    (touches([one, other]) || touches([other, one])) && !steps.has_bug(Mutation::EagerTimers)
        || shares_channel && !steps.has_bug(Mutation::EagerChannels)
}

impl Diamond {
    fn closes(self, steps: &Steps<'_>, is_lossy: bool) -> bool {
        let [eager, other_later] = self.eager_first.map(|step| &steps[step].effect);
        let [other, eager_later] = self.other_first.map(|step| &steps[step].effect);
        let pairs = [[eager, eager_later], [other, other_later]];
        let sends_same = pairs.iter().all(|[first, second]| first.sent == second.sent)
            || !is_lossy && sent_by(steps, &self.eager_first) == sent_by(steps, &self.other_first);
        (other_later.to == eager_later.to || steps.has_bug(Mutation::EagerStates))
            && (sends_same || steps.has_bug(Mutation::EagerSends))
            && pairs.as_flattened().iter().all(|effect| effect.violated.is_empty())
            && pairs.iter().all(|[one, two]| {
                one.timers == two.timers && one.cancellations == two.cancellations
            })
            && !interfere(steps, self.eager_first)
            && !interfere(steps, self.other_first)
    }
}

impl Tables<'_> {
    /// With symmetry, the search may have seen only an image of the node get early facts.
    fn has_early_facts(&self, node: NodeId) -> bool {
        self.learned.has_early_facts[node]
            || self.renaming.is_some() && self.learned.has_early_facts.contains(&true)
    }

    /// Returns the set of messages in a buffer that can arrive before the first copy of `without`.
    pub fn available(
        &mut self,
        configuration: ConfigurationId,
        without: Option<MessageId>,
    ) -> List<MessageId> {
        let mut buffer = self.buffer(configuration);
        if let Some(withheld) = without {
            let channel = self.steps.message(withheld).channel;
            buffer.due.remove(buffer.due.partition_point(|copy| copy.message < withheld));
            buffer.due.retain(|&Pending { message, rank }| {
                rank == 0 || self.steps.message(message).channel != channel
            });
        }
        self.steps.set(buffer.due.iter().map(|copy| copy.message).chain(buffer.lasting).collect())
    }

    /// Returns the mail that known steps can send from a local state, if only the `available`
    /// messages come from others.
    pub fn may_send(
        &mut self,
        local: LocalRef,
        counters: u32,
        available: List<MessageId>,
    ) -> Result<Mail, Bound> {
        let steps = &self.steps;
        let mut has: FxHashSet<MessageId> = steps.list(available).iter().copied().collect();
        let mut visited = FxHashSet::from_iter([local]);
        // The steps that wait for each message.
        let mut blocked: FxHashMap<MessageId, Vec<StepId>> = FxHashMap::default();
        let mut open = steps.local(local).known.clone();
        let mut sent = Vec::new();
        while let Some(id) = open.pop() {
            let step = &steps[id];
            let is_missing = |message: &&MessageId| {
                !has.contains(message) && !steps.message(**message).is_offer()
            };
            if let Some(&missing) = steps.list(step.inbox).iter().find(is_missing) {
                blocked.entry(missing).or_default().push(id);
            } else if step.uses & !counters == 0 {
                for message in steps.posted(id).filter(|&message| has.insert(message)) {
                    open.extend(blocked.remove(&message).unwrap_or_default());
                    sent.extend(
                        (steps.message(message).to != steps.local(local).node).then_some(message),
                    );
                }
                if visited.insert(step.effect.to) {
                    open.extend(&steps.local(step.effect.to).known);
                }
            }
        }
        self.steps.budget.check()?;
        Ok(self.steps.mail(&sent))
    }

    /// Returns the mail of all known steps of a node, from this value of its clock on.
    pub fn ever_sends(&mut self, node: NodeId, clock: u32) -> Mail {
        let own = self.steps.table.known.iter().filter(|&&step| self.steps.node(step) == node);
        let own = own.filter(|&&step| self.steps.local(self.steps[step].from).clock >= clock);
        let mut lists: Vec<List<MessageId>> =
            own.map(|&step| self.steps[step].effect.sent).collect();
        lists.sort_unstable();
        lists.dedup();
        let sent: Vec<MessageId> =
            lists.iter().flat_map(|&list| self.steps.list(list)).copied().collect();
        self.steps.mail(&sent)
    }

    /// Returns whether it makes a difference to a node that these messages are sent to it.
    pub fn matters(
        &mut self,
        configuration: ConfigurationId,
        messages: List<MessageId>,
    ) -> Result<bool, Bound> {
        let Configuration { local, counters, lasting, .. } = self[configuration];
        for message in self.steps.list(messages).to_vec() {
            let is_uncounted = self.learned.precision == Precision::Joined
                && self.steps.contains(lasting, message);
            if !is_uncounted && !self.is_dead(local, counters, message)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the set of transitions from a configuration that are eager if they commute.
    pub fn eager_candidates(&mut self, configuration: ConfigurationId) -> Result<List, Bound> {
        let Configuration { local, lasting, .. } = self[configuration];
        let transitions = self.transitions(configuration)?;
        let is_candidate = |&index: &u32| {
            let Transition { step, received, kind, .. } = self.transition(index);
            let &[id] = self.steps.list(received) else { return false };
            let message = self.steps.message(id);
            kind == Kind::Visible
                && !self.steps[step].effect.sent.is_empty()
                && !message.is_offer()
                && !self.steps.contains(lasting, id)
                && (!self.learned.cycles.recurs(id) || self.steps.has_bug(Mutation::EagerForever))
                && (message.channel.is_none() || self.steps.is_serial(local))
        };
        let candidates: Vec<u32> = transitions.filter(is_candidate).collect();
        Ok(self.steps.intern(&candidates))
    }

    /// Returns the mail, with timers, that a node can send before it receives a message, or
    /// [`CONFLICT`].
    pub fn commutes(&mut self, question: Commutation) -> Result<Mail, Bound> {
        let Commutation { local, message, available, .. } = question;
        let node = self.steps.local(local).node;
        let commuted = self.learned.commuted[node];
        let searched = self
            .learned
            .cycles
            .steps_of_node
            .get(node.index())
            .map_or(0, |all| all.saturating_sub(commuted));
        // Two copies in one batch count as one.
        let may_coincide = !self.steps.is_serial(local) && self.steps.contains(available, message);
        if may_coincide || commuted > MAX_DIAMONDS + COMMUTED_PER_STEP * searched {
            return Ok(CONFLICT);
        }
        // Each local state comes with the set of unique messages that were received on the way, and
        // the number of limited inputs.
        let mut open = vec![((local, List::EMPTY), 0)];
        let mut visited = FxHashSet::from_iter([(local, List::EMPTY)]);
        let mut implied = Vec::new();
        let mut posted = Vec::new();
        while let Some(((local, used), inputs)) = open.pop() {
            let others =
                self.commuting_steps(Commutation { local, ..question }, used, &mut implied)?;
            let Some(others) =
                others.filter(|_| visited.len() <= MAX_DIAMONDS && inputs <= MAX_INPUTS)
            else {
                return Ok(CONFLICT);
            };
            for other in others {
                posted.extend(self.steps.posted(other));
                if self.steps[other].effect.to != local {
                    let mut received = self.steps.list(self.steps[other].inbox).to_vec();
                    received.retain(|&message| self.is_unique(message));
                    received.extend(self.steps.list(used));
                    let next = (self.steps[other].effect.to, self.steps.set(received));
                    let inputs = inputs + usize::from(self.steps[other].uses != 0);
                    open.extend(visited.insert(next).then_some((next, inputs)));
                }
            }
        }
        let before = self.steps.table.known.len();
        for step in implied {
            self.steps.learn(step);
        }
        self.learned.commuted[node] += self.steps.table.known.len() - before;
        Ok(self.steps.mail(&posted))
    }

    /// Returns the other steps from one local state if all of them commute with the eager one, and
    /// adds the steps of the orders that the search skips to `implied`.
    fn commuting_steps(
        &mut self,
        question: Commutation,
        used: List<MessageId>,
        implied: &mut Vec<StepId>,
    ) -> Result<Option<Vec<StepId>>, Bound> {
        let Commutation { local, counters, message, is_lossy, .. } = question;
        let eager = self.steps.receive(local, message)?;
        let after = self.steps[eager].effect.to;
        let later_offers = self.offers(after, counters)?;
        let withdraws_offer =
            !self.offers(local, counters)?.iter().all(|offer| later_offers.contains(offer));
        // The search may drop a quiet message, which amounts to receiving it only if that changes
        // nothing.
        let may_be_dropped =
            !self.steps.is_inert(eager) && is_quiet(&mut self.steps, local, message)?;
        if may_be_dropped || withdraws_offer && !self.steps.has_bug(Mutation::EagerOffers) {
            return Ok(None);
        }
        // The search takes no batch with a dead message, so we know none of those that the eager
        // step makes pointless.
        for other in if self.steps.is_serial(local) {
            Vec::new()
        } else {
            self.steps.list(question.available).to_vec()
        } {
            let steps = &mut self.steps;
            if steps.acts_alone(local, other)
                && self.learned.dead.seems_dead(steps, (after, 0, other))?
                && !is_quiet(steps, local, other)?
            {
                return Ok(None);
            }
        }
        let mut others = Vec::new();
        for (action, inbox) in self.competitors(question, after, used)? {
            let other = self.steps.step(local, action, inbox)?;
            let eager_first = [eager, self.steps.step(after, action, inbox)?];
            let other_first = [other, self.steps.receive(self.steps[other].effect.to, message)?];
            if !(Diamond { eager_first, other_first }).closes(&self.steps, is_lossy) {
                return Ok(None);
            }
            let delivers = self
                .steps
                .list(inbox)
                .iter()
                .any(|&message| !self.steps.message(message).is_offer());
            if delivers && action == Action::Evaluate && !self.steps.is_serial(local) {
                let both = self.steps.set([self.steps.list(inbox), &[message]].concat());
                let batch = self.steps.step(local, action, both)?;
                if (is_lossy || !self.is_sequence(batch, eager_first))
                    && !self.steps.has_bug(Mutation::EagerBatches)
                {
                    return Ok(None);
                }
                implied.push(batch);
            }
            others.push(other);
        }
        implied.extend(others.iter().chain([&eager]));
        Ok(Some(others))
    }

    /// Returns whether one step has the effect of two.
    fn is_sequence(&self, batch: StepId, [first, second]: [StepId; 2]) -> bool {
        let effects = [batch, first, second].map(|step| &self.steps[step].effect);
        effects.iter().all(|effect| {
            effect.timers.is_empty()
                && effect.cancellations.is_empty()
                && effect.violated.is_empty()
        }) && effects[0].to == effects[2].to
            && sent_by(&self.steps, &[batch]) == sent_by(&self.steps, &[first, second])
    }

    /// Returns what a node may do instead of an eager step that leads to `after`, without the
    /// messages of `used`. If a run can do it before the eager step, then it can do it afterwards,
    /// so there it is known or its message is dead.
    fn competitors(
        &mut self,
        question: Commutation,
        after: LocalRef,
        used: List<MessageId>,
    ) -> Result<Vec<(Action, List<MessageId>)>, Bound> {
        let Commutation { local, counters, message, available, .. } = question;
        let mut messages = self.steps.list(available).to_vec();
        messages.retain(|&other| other != message && !self.steps.contains(used, other));
        let mut found = vec![(Action::Evaluate, List::EMPTY)];
        for offer in self.offers(local, counters)? {
            found.push(self.steps.reception(offer));
        }
        for &other in &messages {
            let (action, inbox) = self.steps.reception(other);
            let may_be_dead =
                self.steps.message(other).is_absorbed || self.steps.acts_alone(local, other);
            if [local, after].iter().any(|&from| self.steps.is_known(from, action, inbox))
                || may_be_dead
                    && self.learned.dead.seems_dead(&mut self.steps, (after, 0, other))?
            {
                found.push((action, inbox));
            }
        }
        let known = [local, after].into_iter().flat_map(|from| &self.steps.local(from).known);
        let is_batch = |batch: &[MessageId]| {
            batch.len() > 1 && batch.iter().all(|member| messages.contains(member))
        };
        let mut batches: Vec<List<MessageId>> = known.map(|&step| self.steps[step].inbox).collect();
        batches.retain(|&inbox| is_batch(self.steps.list(inbox)));
        batches.sort_unstable();
        batches.dedup();
        found.extend(batches.into_iter().map(|inbox| (Action::Evaluate, inbox)));
        Ok(found)
    }

    fn is_unique(&mut self, message: MessageId) -> bool {
        if self.learned.cycles.is_unique.is_empty() {
            self.learned.cycles.is_unique = self.unique_messages();
        }
        // A new message is a guess, which the next analysis replaces.
        let guess = !self.steps.message(message).is_offer();
        self.learned.cycles.is_unique.get(message.index()).copied().unwrap_or(guess)
    }

    /// Returns for each message whether no run sends it twice, because only one node sends it, and
    /// does so only when it receives a certain unique message, or never twice on a path.
    fn unique_messages(&self) -> Vec<bool> {
        let steps = &self.steps;
        let mut senders = vec![Vec::new(); steps.table.messages.len()];
        for &step in &steps.table.known {
            for message in steps.posted(step) {
                senders[message].push(step);
            }
        }
        // A cause is numbered before the messages that it causes.
        let mut is_unique = vec![false; senders.len()];
        for (message, sending) in senders.iter().enumerate() {
            let Some(&first) = sending.first() else { continue };
            let node = steps.node(first);
            let is_cause = |&cause: &MessageId| {
                is_unique[cause]
                    && sending.iter().all(|&step| steps.contains(steps[step].inbox, cause))
            };
            is_unique[message] = !self.has_early_facts(node)
                && (steps.program.faults.duplications == 0
                    || steps.table.messages[message].source == Source::Timer)
                && sending.iter().all(|&step| steps.node(step) == node)
                && (steps.list(steps[first].inbox).iter().any(is_cause)
                    || !may_repeat(steps, sending));
        }
        is_unique
    }
}

/// Returns whether a path of known steps has two of these steps.
fn may_repeat(steps: &Steps<'_>, sending: &[StepId]) -> bool {
    let sources: FxHashSet<LocalRef> = sending.iter().map(|&step| steps[step].from).collect();
    let mut visited = FxHashSet::default();
    let mut open = sending.to_vec();
    while let Some(step) = open.pop() {
        let to = steps[step].effect.to;
        if sources.contains(&to) {
            return true;
        } else if visited.insert(to) {
            open.extend(&steps.local(to).known);
        }
    }
    false
}

/// The messages that each node may receive, and the nodes that have got more of them since they
/// were last asked.
struct LookAhead {
    available: Inline<List<MessageId>>,
    is_pending: Inline<bool>,
    latest: NodeId,
}

impl LookAhead {
    /// Starts with the node after `last`.
    fn new(access: &mut Access<'_, '_>, state: &State, last: NodeId) -> Result<Self, Bound> {
        let available = state
            .nodes
            .iter()
            .map(|&configuration| access.ask(Query::Available { configuration, without: None }));
        let available = available.collect::<Result<_, _>>()?;
        Ok(LookAhead {
            available,
            is_pending: Inline::from_elem(true, state.nodes.len()),
            latest: last,
        })
    }

    /// Takes the pending nodes in rotation, so that each is asked about few different sets.
    fn next(&mut self) -> Option<NodeId> {
        let first = self.latest.index() + 1;
        let mut rotation = (first..self.is_pending.len()).chain(0..first);
        self.latest = NodeId::new(rotation.find(|&node| self.is_pending[node])?);
        self.is_pending[self.latest.index()] = false;
        Some(self.latest)
    }

    fn mail_of(
        &self,
        access: &mut Access<'_, '_>,
        state: &State,
        node: NodeId,
    ) -> Result<Mail, Bound> {
        let Configuration { local, counters, .. } = access[state.nodes[node]];
        if access.has_early_facts(node) {
            let clock = access.steps.local(local).clock;
            access.ask(Query::EverSends { node, clock })
        } else {
            access.ask(Query::MaySend { local, counters, available: self.available[node.index()] })
        }
    }

    fn post(&mut self, access: &mut Access<'_, '_>, mail: Mail) -> Result<(), Bound> {
        for index in 0.. {
            let Some(MessagesTo { to, messages }) = access.record_at(mail, index) else { break };
            let more = access.ask(Query::Union(self.available[to.index()], messages))?;
            let has_grown = std::mem::replace(&mut self.available[to.index()], more) != more;
            self.is_pending[to.index()] |=
                has_grown && !access.steps.has_bug(Mutation::ShortLookAhead);
        }
        Ok(())
    }
}

impl Access<'_, '_> {
    /// Returns a transition that is enough to take in a state, if there is one.
    pub fn eager_transition(&mut self, state: &State) -> Result<Option<u32>, Bound> {
        for &configuration in &state.nodes {
            let candidates: List = self.ask(Query::Candidates { configuration })?;
            for index in 0..self.steps.list(candidates).len() {
                let transition = self.steps.list(candidates)[index];
                if self.is_eager(state, transition)? {
                    return Ok(Some(transition));
                }
            }
        }
        Ok(None)
    }

    pub fn is_eager(&mut self, state: &State, transition: u32) -> Result<bool, Bound> {
        let Transition { from: configuration, step, received, .. } = self.transition(transition);
        let node = self.steps.node(step);
        let is_faulty =
            self.steps.program.faults.allow(node) && !self.steps.has_bug(Mutation::EagerFaults);
        let [omissions, duplications, restarts, crashes] =
            if is_faulty { self.faults_left(state.adversary) } else { [0; 4] };
        let candidates: List = self.ask(Query::Candidates { configuration })?;
        if restarts > 0
            || crashes > 0
            || self.has_early_facts(node)
            || !self.steps.contains(candidates, transition)
        {
            return Ok(false);
        }
        let Configuration { local, counters, .. } = self[configuration];
        let message = self.steps.list(received)[0];
        let available = self.ask(Query::Available { configuration, without: Some(message) })?;
        let question = Commutation {
            local,
            counters,
            message,
            available,
            is_lossy: omissions > 0 || duplications > 0,
        };
        if self.ask::<Mail>(Query::Commutes(question))? == CONFLICT {
            return Ok(false);
        }
        let mut ahead = LookAhead::new(self, state, node)?;
        ahead.available[node.index()] = available;
        while let Some(sender) = ahead.next() {
            let mail = if sender == node {
                self.ask(Query::Commutes(Commutation {
                    available: ahead.available[sender.index()],
                    ..question
                }))?
            } else {
                ahead.mail_of(self, state, sender)?
            };
            if mail == CONFLICT {
                return Ok(false);
            }
            ahead.post(self, mail)?;
        }
        Ok(true)
    }

    /// Returns a node that can send one of the `held` nodes something that matters while they stand
    /// still.
    fn interfering_node(
        &mut self,
        state: &State,
        held: &[NodeId],
    ) -> Result<Option<NodeId>, Bound> {
        let mut ahead = LookAhead::new(self, state, held[0])?;
        while let Some(sender) = ahead.next() {
            let mail = if held.contains(&sender) {
                List::EMPTY
            } else {
                ahead.mail_of(self, state, sender)?
            };
            for index in 0.. {
                let Some(MessagesTo { to, messages }) = self.record_at(mail, index) else { break };
                let configuration = state.nodes[to];
                if held.contains(&to) && self.holds(Query::Matters { configuration, messages })? {
                    return Ok(Some(sender).filter(|_| !self.steps.has_bug(Mutation::Senders)));
                }
            }
            ahead.post(self, mail)?;
        }
        Ok(None)
    }

    fn must_move(&mut self, configuration: ConfigurationId) -> Result<bool, Bound> {
        Ok(self.holds(Query::MustMove { configuration })?
            || self.steps.has_bug(Mutation::PersistentAtRest))
    }

    /// Returns whether the moves of these nodes are enough. The first is the one that must move.
    pub fn is_persistent(&mut self, state: &State, held: &[NodeId]) -> Result<bool, Bound> {
        Ok(self.must_move(state.nodes[held[0]])? && self.interfering_node(state, held)?.is_none())
    }

    /// Returns the persistent set with the fewest moves, unless it has all of them. `moves` has the
    /// number for each node.
    pub fn persistent_set(
        &mut self,
        state: &State,
        moves: &[usize],
    ) -> Result<Option<Inline<NodeId>>, Bound> {
        let mut fewest: usize = moves.iter().sum();
        let mut best = None;
        for (seed, mut count) in NodeId::enumerate(moves.iter().copied()) {
            if count == 0 || count >= fewest || !self.must_move(state.nodes[seed])? {
                continue;
            }
            let mut held = Inline::from_elem(seed, 1);
            while count < fewest
                && let Some(interfering_node) = self.interfering_node(state, &held)?
            {
                held.push(interfering_node);
                count += moves[interfering_node];
            }
            if count < fewest {
                fewest = count;
                best = Some(held);
            }
        }
        Ok(best)
    }
}
