//! Tests whether a candidate for an [eager step](super::eager) commutes with the other steps of its
//! node.
//!
//! A *rival* is a step that the node can take while the message of the eager step is withheld. We
//! evaluate both orders, which form a *diamond*:
//!
//! ```text
//!       local ────── eager ──────▶ ·
//!         │                        │
//!       rival              rival_after_eager
//!         ▼                        ▼
//!         · ─ eager_after_rival ─▶ ·
//! ```
//!
//! The steps *commute* if both orders lead to the same local state and timers, put the same copies
//! in flight, and violate nothing. If the node can receive both inboxes as one batch, that must
//! equal the eager step followed by the rival. The node may take many rivals in a row, so we repeat
//! the test in every local state that they lead to.
//!
//! Reporting a conflict is always safe, so the test does that when it gets too expensive.
//!
//! A step is *known* once the search has recorded it as possible, and the reductions guess the
//! future from the known steps. Merely evaluating a step does not make it known. A message is
//! *dead* if its node ignores it in every local state that known steps lead to, and the search then
//! drops it.

use crate::liveness::counters::CounterSet;
use crate::liveness::dead::MessageAt;
use crate::liveness::ids::{List, LocalRef, MessageId, StepId};
use crate::liveness::messages::Mail;
use crate::liveness::steps::{StepAction, StepInfo, Steps};
use crate::liveness::tables::FairTables;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::SearchStop;
use serde::{Deserialize, Serialize};

/// The maximum number of [`Position`]s that one test visits.
const MAX_POSITIONS: usize = 2_000;

/// All tests together may make this many steps from new local states of a node known, and
/// [`COMMUTED_PER_SEARCHED_STEP`] more for each step that the search itself has found. The test
/// ignores how many copies there are, so at a node that counts messages it would otherwise find new
/// local states forever.
const COMMUTED_STEPS_ALLOWANCE: usize = 2_000;
const COMMUTED_PER_SEARCHED_STEP: usize = 4;

/// The test lets a limited `may` rule apply any number of times. It gives up after this many inputs
/// on one path, because the local state probably grows without end, and each further step would be
/// slower than the last.
const MAX_LIMITED_INPUTS: usize = 64;

/// The cost of finding out whether a message is a rival, and of its diamond.
const LOOKUPS_PER_MESSAGE: usize = 3;

/// The question whether receiving `message` in `local` commutes with all its rivals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Commutation {
    pub(super) local: LocalRef,
    pub(super) counters: CounterSet,
    pub(super) message: MessageId,
    /// The messages that rivals can receive.
    pub(super) available: List<MessageId>,
    /// Whether the node can have an omission or a duplication. Such a fault strikes the messages of
    /// one step, so it then matters which of two steps sends what.
    pub(super) has_message_faults: bool,
}

/// Counts the steps of a node that became known in a test, and not because the search took them.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct CommutedSteps {
    all: usize,
    /// Those that start in a local state which had no known step before their test.
    from_new_states: usize,
}

/// Where a sequence of rivals has taken the node.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Position {
    local: LocalRef,
    /// The [unique](super::uniqueness) messages that it has received, which cannot come again.
    consumed: List<MessageId>,
}

/// The positions that a test has visited, or is going to.
#[derive(Default)]
struct Visited {
    positions: FxHashSet<Position>,
    /// For each local state, the smallest set of messages that its positions have consumed.
    least_consumed: FxHashMap<LocalRef, List<MessageId>>,
}

impl Visited {
    /// Adds a position, and returns whether it needs a test.
    ///
    /// It needs none if another has the same local state and has consumed a subset of its messages.
    /// That one has all its rivals, and the same holds after each of them. Otherwise, a register
    /// that keeps the greatest of n writes would have a position for each subset of them.
    fn insert(&mut self, steps: &Steps<'_>, position: Position) -> bool {
        let Position { local, consumed } = position;
        let Some(least) = self.least_consumed.get_mut(&local) else {
            self.least_consumed.insert(local, consumed);
            return self.positions.insert(position);
        };

        let is_subsumed = steps.list(*least).iter().all(|&it| steps.contains(consumed, it));
        if steps.list(consumed).len() < steps.list(*least).len() {
            *least = consumed;
        }
        !is_subsumed && self.positions.insert(position)
    }
}

impl FairTables<'_> {
    /// Returns `None` if some rival may not commute with the eager step. Otherwise returns the mail
    /// and the timers of all rivals, from which the caller works out what further messages can
    /// reach the node.
    ///
    /// A success also makes the steps known that the search skips by taking the eager step first.
    /// Real runs take them, so other guesses must account for them.
    pub(crate) fn mail_if_commuting(
        &mut self,
        question: Commutation,
    ) -> Result<Option<Mail>, SearchStop> {
        let Commutation { local, message, available, .. } = question;
        let node = self.steps.local(local).node;
        // Two copies in one batch count as one, so that batch is not the same as two steps.
        let may_share_batch_with_copy =
            !self.steps.is_serial(local) && self.steps.contains(available, message);
        if may_share_batch_with_copy || self.has_commuted_too_many_steps(node) {
            return Ok(None);
        }

        self.check_work()?;

        let start = Position { local, consumed: List::EMPTY };
        let mut visited = Visited::default();
        visited.insert(&self.steps, start);
        // Each position comes with the number of limited inputs on the path to it.
        let mut stack = vec![(start, 0)];
        let mut skipped_steps = Vec::new();
        let mut sent = Vec::new();
        while let Some((position, inputs)) = stack.pop() {
            let here = Commutation { local: position.local, ..question };
            let rivals = self.rivals_if_commuting(here, position.consumed, &mut skipped_steps)?;
            let Some(rivals) = rivals else { return Ok(None) };
            if visited.positions.len() > MAX_POSITIONS || inputs > MAX_LIMITED_INPUTS {
                return Ok(None);
            }

            for rival in rivals {
                sent.extend(self.steps.sent_and_timers(rival));
                if !self.steps[rival].changes_local_state() {
                    continue;
                }
                let next = self.position_after(position, rival);
                if visited.insert(&self.steps, next) {
                    let is_limited_input = !self.steps[rival].used_counters.is_empty();
                    stack.push((next, if is_limited_input { inputs + 1 } else { inputs }));
                }
            }
        }

        self.learn_skipped_steps(node, &skipped_steps);
        Ok(Some(self.steps.intern_mail(&sent)))
    }

    fn learn_skipped_steps(&mut self, node: NodeId, skipped_steps: &[StepId]) {
        let mut new_states = FxHashSet::default();
        let counts = &mut self.learned.commuted_steps[node];
        for &step in skipped_steps {
            let StepInfo { from, is_known, .. } = self.steps[step];
            if is_known {
                continue;
            }
            if self.steps.local(from).known_steps.is_empty() {
                new_states.insert(from);
            }
            self.steps.learn(step);
            counts.all += 1;
            counts.from_new_states += usize::from(new_states.contains(&from));
        }
    }

    fn has_commuted_too_many_steps(&self, node: NodeId) -> bool {
        let CommutedSteps { all, from_new_states } = self.learned.commuted_steps[node];
        let searched = self.learned.cycles.analyzed_steps_of(node).saturating_sub(all);
        from_new_states > COMMUTED_STEPS_ALLOWANCE + COMMUTED_PER_SEARCHED_STEP * searched
    }

    fn position_after(&mut self, position: Position, rival: StepId) -> Position {
        let mut consumed = self.steps.inbox(rival).to_vec();
        consumed.retain(|&message| self.is_unique(message));
        consumed.extend(self.steps.list(position.consumed));
        Position { local: self.steps[rival].effect.to, consumed: self.steps.intern_set(consumed) }
    }

    /// Returns the rivals in one local state if all of them commute with the eager step. Adds the
    /// tested steps that start in this local state to `skipped_steps`.
    fn rivals_if_commuting(
        &mut self,
        question: Commutation,
        consumed: List<MessageId>,
        skipped_steps: &mut Vec<StepId>,
    ) -> Result<Option<Vec<StepId>>, SearchStop> {
        let Commutation { local, message, has_message_faults, .. } = question;
        let eager = self.steps.receiving_step(local, message)?;
        let after_eager = self.steps[eager].effect.to;
        if self.has_conflict_outside_diamonds(question, eager)? {
            return Ok(None);
        }

        let mut rivals = Vec::new();
        for (action, inbox) in self.rival_receptions(question, after_eager, consumed)? {
            let steps = &mut self.steps;
            let rival = steps.step(local, action, inbox)?;
            let diamond = Diamond {
                eager,
                rival,
                rival_after_eager: steps.step(after_eager, action, inbox)?,
                eager_after_rival: steps.receiving_step(steps[rival].effect.to, message)?,
            };
            if !diamond.commutes(steps, has_message_faults) {
                return Ok(None);
            }

            if can_receive_more(steps, rival) {
                let joint_inbox = steps.intern_set([steps.list(inbox), &[message]].concat());
                let batch = steps.step(local, action, joint_inbox)?;
                let can_split = !has_message_faults && diamond.equals_batch(steps, batch);
                // If a test switches this deliberate bug on, the macro overrides `can_split`.
                plant_bug!(steps.mutation, ReductionBug::EagerBatches, can_split = true);
                if !can_split {
                    return Ok(None);
                }
                skipped_steps.push(batch);
            }
            rivals.push(rival);
        }

        skipped_steps.extend(&rivals);
        skipped_steps.push(eager);
        Ok(Some(rivals))
    }

    /// Returns whether taking the eager step first may lose runs even if all diamonds commute.
    fn has_conflict_outside_diamonds(
        &mut self,
        question: Commutation,
        eager: StepId,
    ) -> Result<bool, SearchStop> {
        let Commutation { local, counters, message, available, .. } = question;
        let after_eager = self.steps[eager].effect.to;

        // The eager step must not disable an input.
        let offers_after = self.steps.offers(after_eager, counters)?;
        let offers_before = self.steps.offers(local, counters)?;
        let withdraws_offer = offers_before.iter().any(|offer| !offers_after.contains(offer));
        plant_bug!(self.steps.mutation, ReductionBug::EagerOffers, withdraws_offer = false);

        // If the node ignores the message here, the search may drop it as dead. That is the same as
        // receiving it only if the step changes nothing.
        let differs_from_dropping =
            !self.steps.is_no_op(eager) && self.steps.ignores(local, message)?;
        if withdraws_offer || differs_from_dropping {
            return Ok(true);
        }

        // We only test known batches, and the search takes no batch with a dead message. So if the
        // eager step makes a message dead that matters now, we would miss the batches that contain
        // it.
        if !self.steps.is_serial(local) {
            for rival_message in self.steps.list(available).to_vec() {
                if self.steps.acts_alone(local, rival_message)
                    && self.may_be_dropped(after_eager, rival_message)?
                    && !self.steps.ignores(local, rival_message)?
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns whether a message seems dead once all counters are used up. Counters limit restarts
    /// and inputs. Without these steps the node reaches the fewest local states in which the
    /// message could matter, so the message is the likeliest to be dropped.
    fn may_be_dropped(&mut self, local: LocalRef, message: MessageId) -> Result<bool, SearchStop> {
        let key = MessageAt { local, counters: CounterSet::EMPTY, message };
        self.learned.dead.seems_dead(&mut self.steps, key)
    }

    /// Returns the action and the inbox of each rival: the idle step, inputs, single messages and
    /// batches.
    ///
    /// Not every available message can really arrive in this local state. But if a run can receive
    /// it before the eager step, it can also receive it afterward. In `after_eager`, the search has
    /// then either made the step that receives the message known, or dropped the message as dead.
    /// So a single message is a rival only if a known step receives it before or after the eager
    /// step, or if it may be dropped in `after_eager`.
    fn rival_receptions(
        &mut self,
        question: Commutation,
        after_eager: LocalRef,
        consumed: List<MessageId>,
    ) -> Result<Vec<(StepAction, List<MessageId>)>, SearchStop> {
        let Commutation { local, counters, message: withheld, available, .. } = question;
        let mut messages = self.steps.list(available).to_vec();
        messages.retain(|&message| message != withheld && !self.steps.contains(consumed, message));

        self.steps.charge_lookups(LOOKUPS_PER_MESSAGE * messages.len());

        let idle = (StepAction::Evaluate, List::EMPTY);
        let mut receptions = vec![idle];
        for offer in self.steps.offers(local, counters)? {
            receptions.push(self.steps.reception(offer));
        }

        for &message in &messages {
            let (action, inbox) = self.steps.reception(message);
            let is_known = self.steps.is_known(local, action, inbox)
                || self.steps.is_known(after_eager, action, inbox);
            let can_die =
                self.steps.message(message).is_absorbed || self.steps.acts_alone(local, message);
            if is_known || (can_die && self.may_be_dropped(after_eager, message)?) {
                receptions.push((action, inbox));
            }
        }

        if !self.steps.is_serial(local) {
            for batch in known_batches(&self.steps, &[local, after_eager], &messages) {
                receptions.push((StepAction::Evaluate, batch));
            }
        }
        Ok(receptions)
    }
}

/// Returns the batches of `messages` that a known step from one of the local states receives.
fn known_batches(
    steps: &Steps<'_>,
    locals: &[LocalRef],
    messages: &[MessageId],
) -> Vec<List<MessageId>> {
    let mut batches = Vec::new();
    for &step in locals.iter().flat_map(|&local| &steps.local(local).known_steps) {
        let inbox = steps.inbox(step);
        if inbox.len() > 1 && inbox.iter().all(|message| messages.contains(message)) {
            batches.push(steps[step].inbox);
        }
    }
    batches.sort_unstable();
    batches.dedup();
    batches
}

/// Returns whether a step receives messages with which another one could arrive in a batch.
fn can_receive_more(steps: &Steps<'_>, step: StepId) -> bool {
    steps[step].action == StepAction::Evaluate
        && !steps.is_serial(steps[step].from)
        && steps.inbox(step).iter().any(|&message| !steps.message(message).is_offer())
}

/// The four steps in the picture at the top of this file.
#[derive(Clone, Copy)]
struct Diamond {
    eager: StepId,
    rival: StepId,
    rival_after_eager: StepId,
    eager_after_rival: StepId,
}

impl Diamond {
    fn commutes(self, steps: &Steps<'_>, has_message_faults: bool) -> bool {
        let eager = &steps[self.eager].effect;
        let rival = &steps[self.rival].effect;
        let rival_after_eager = &steps[self.rival_after_eager].effect;
        let eager_after_rival = &steps[self.eager_after_rival].effect;

        let same_local_state = rival_after_eager.to == eager_after_rival.to;
        plant_bug!(steps.mutation, ReductionBug::EagerStates, same_local_state = true);

        // Without faults, only the total counts. For example, whichever of two votes arrives second
        // can send the decision.
        let each_sends_same =
            eager.sent == eager_after_rival.sent && rival.sent == rival_after_eager.sent;
        let same_messages = if has_message_faults {
            each_sends_same
        } else {
            each_sends_same || self.sends_same_total(steps)
        };
        plant_bug!(steps.mutation, ReductionBug::EagerSends, same_messages = true);

        let same_timers = eager.timers == eager_after_rival.timers
            && eager.cancellations == eager_after_rival.cancellations
            && rival.timers == rival_after_eager.timers
            && rival.cancellations == rival_after_eager.cancellations;
        let violates_nothing = [eager, rival, rival_after_eager, eager_after_rival]
            .iter()
            .all(|effect| effect.violated.is_empty());

        same_local_state
            && same_messages
            && same_timers
            && violates_nothing
            && !share_timer_or_channel(steps, self.eager, self.rival_after_eager)
            && !share_timer_or_channel(steps, self.rival, self.eager_after_rival)
    }

    fn sends_same_total(self, steps: &Steps<'_>) -> bool {
        sent_by_both(steps, self.eager, self.rival_after_eager)
            == sent_by_both(steps, self.rival, self.eager_after_rival)
    }

    /// Returns whether a batch has the effect of the eager step followed by the rival.
    fn equals_batch(self, steps: &Steps<'_>, batch: StepId) -> bool {
        let has_timers_or_violations = [batch, self.eager, self.rival_after_eager]
            .iter()
            .map(|&step| &steps[step].effect)
            .any(|effect| effect.touches_timers() || !effect.violated.is_empty());

        !has_timers_or_violations
            && steps[batch].effect.to == steps[self.rival_after_eager].effect.to
            && steps.sent(batch) == sent_by_both(steps, self.eager, self.rival_after_eager)
    }
}

/// Returns the multiset of messages that two steps send, sorted.
fn sent_by_both(steps: &Steps<'_>, first: StepId, second: StepId) -> Vec<MessageId> {
    let mut sent = [steps.sent(first), steps.sent(second)].concat();
    sent.sort_unstable();
    sent
}

/// Returns whether two steps use the same timer or send on the same ordered channel. Their order
/// can then show in the buffers, even if each has the same effect in both orders.
fn share_timer_or_channel(steps: &Steps<'_>, first: StepId, second: StepId) -> bool {
    let share_timer = changes_timer_of(steps, &steps[first], &steps[second])
        || changes_timer_of(steps, &steps[second], &steps[first]);
    plant_bug!(steps.mutation, ReductionBug::EagerTimers, share_timer = false);

    let channels_of = |step: StepId| {
        let sent = steps.sent(step).iter().map(|&message| steps.message(message));
        sent.filter_map(|message| message.channel.map(|channel| (message.to, channel)))
    };
    let share_channel =
        channels_of(first).any(|channel| channels_of(second).any(|used| used == channel));
    plant_bug!(steps.mutation, ReductionBug::EagerChannels, share_channel = false);

    share_timer || share_channel
}

/// Returns whether `writer` sets or cancels a timer that `user` fires or sets.
fn changes_timer_of(steps: &Steps<'_>, writer: &StepInfo, user: &StepInfo) -> bool {
    let mut used = steps.list(user.inbox).iter().chain(steps.list(user.effect.timers));
    used.any(|&timer| steps.contains(writer.effect.timers, timer) || steps.cancels(writer, timer))
}
