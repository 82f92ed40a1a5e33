//! The *configuration* of a node: its local state, and the messages in flight to it.
//!
//! A node that retries can put any number of copies in flight, so counting them all would make the
//! state space infinite. A buffer therefore has two parts:
//!
//! - *Due* messages and timers are counted, and each copy must arrive.
//! - *Lasting* messages form a set, and each can arrive any number of times or never. This is the
//!   count ω of Karp and Miller (*Parallel program schemata*, 1969,
//!   <https://doi.org/10.1016/S0022-0000(69)80011-5>).
//!
//! A configuration *represents* every real buffer that consists of its due messages and any further
//! copies of lasting ones, anywhere in their channels.
//!
//! # Example
//!
//! Node `a` sends `hello` to `b` once, and `ping` in every step. At `b`, `hello` is due and `ping`
//! is lasting, so one configuration represents the buffers {hello}, {hello, ping},
//! {hello, ping, ping} and so on. Receiving `hello` removes it, but receiving `ping` does not.
//!
//! # Why it is sound
//!
//! For each real step from a represented buffer, the configuration has a transition whose target
//! represents the result. That transition takes due copies where it can, and whatever the real step
//! leaves of a lasting message counts as further copies.
//!
//! Making a message lasting, or forgetting that a lasting message is also due, only adds real
//! buffers. Both are therefore sound at any time, and doing them too soon only costs precision.
//! [`SendMode`] and [`Precision`] say when we do them.

use super::causal::Past;
use super::counters::CounterSet;
use super::ids::{ConfigurationId, List, LocalRef, MessageId, SnapshotWord};
use super::tables::FairTables;
use crate::reduction::ReductionBug;
use bytemuck::{Pod, Zeroable};
use dedalus::plant_bug;
use search::system::SearchStop;
use search::words::number;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Each message beyond this many that one step sends to one node counts as a unit of work.
/// Otherwise, a program that resends ever more facts would keep all other jobs waiting.
const UNCHARGED_MESSAGES: usize = 64;

/// The cost of testing whether a due copy is dead, and of interning it.
const LOOKUPS_PER_COPY: usize = 4;

/// How much the search remembers about lasting messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Precision {
    /// States that differ only in lasting messages are joined into one ([`super::stems`]), and the
    /// due copies of a lasting message are forgotten.
    #[default]
    Joined,
    /// Such states stay separate, and a lasting message can keep one due copy, which must arrive.
    Separate,
}

impl Precision {
    /// The number by which statistics refer to this precision.
    pub(super) fn level(self) -> u8 {
        match self {
            Precision::Joined => 1,
            Precision::Separate => 2,
        }
    }
}

/// All that the steps of a node depend on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Configuration {
    pub local: LocalRef,
    /// The counters (limits on restarts and inputs) that are not used up. They are the same at all
    /// nodes of a state.
    pub counters: CounterSet,
    /// The snapshot after the latest step if [`FairTables::tests_every_snapshot`], and otherwise 0.
    pub snapshot: SnapshotWord,
    /// The steps that precede the next one of this node. Empty without `causal`.
    pub past: Past,
    /// The due copies, sorted.
    pub due: List<MessageCopy>,
    pub lasting: List<MessageId>,
}

/// A configuration, and what was computed about it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct ConfigurationEntry {
    pub configuration: Configuration,
    /// The part that must be equal for one configuration to cover another (to be able to do all
    /// that the other can): everything except `coverable_due` and the lasting messages. The store
    /// only compares states whose classes are equal, so it pays to put as much here as possible.
    pub class: List<u32>,
    /// The due copies that may be lasting in a covering configuration, because they are unordered,
    /// and their relation has had a lasting message.
    pub coverable_due: List<MessageId>,
    /// Whether some message is due more than once.
    pub has_duplicates: bool,
    /// The identifiers of its transitions, once they are computed.
    pub transitions: Option<Range<u32>>,
    /// The memoized answer of [`FairTables::closure_summary`].
    pub closure_summary: Option<u32>,
    /// The memoized answer of [`FairTables::saturation`].
    pub saturation: Option<u32>,
    /// The latest traversal of silent paths that has visited it, which saves a set per traversal.
    pub last_traversal: u32,
}

/// A copy of a message in a buffer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub(super) struct MessageCopy {
    pub message: MessageId,
    /// Its position on its ordered channel, counted from 0 at the front. Messages that were sent in
    /// the same step share a rank unless `fifo … by` sorts them, and unordered ones have rank 0.
    pub rank: u32,
    /// The past of the step that has sent it, if it is causal and not lasting. Otherwise empty.
    pub stamp: Past,
}

impl MessageCopy {
    /// Returns a copy that waits for no other.
    pub(super) fn at_front(message: MessageId) -> Self {
        MessageCopy { message, rank: 0, stamp: List::EMPTY }
    }

    pub(super) fn is_at_front(&self) -> bool {
        self.rank == 0
    }
}

/// The messages of a configuration while they are being changed.
#[derive(Debug, Clone, Default)]
pub(super) struct BufferDraft {
    pub due: Vec<MessageCopy>,
    pub lasting: Vec<MessageId>,
}

/// Whether sent messages become due or lasting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum SendMode {
    /// They become lasting, because the step can repeat ([`super::free_steps`]).
    Repeated,
    /// They become due, except that the second copy of a [pumped](super::pumping) message makes it
    /// lasting.
    InStem,
    /// Like `InStem`, but a message also becomes lasting if it would have more due copies than ever
    /// before. This keeps the graph of loops finite.
    InLoop,
    /// They always become due.
    Exact,
}

impl FairTables<'_> {
    pub(super) fn due(&self, configuration: ConfigurationId) -> &[MessageCopy] {
        self.steps.list(self[configuration].due)
    }

    /// Iterates over the due messages, each as often as it has copies.
    pub(crate) fn due_messages(
        &self,
        configuration: ConfigurationId,
    ) -> impl Iterator<Item = MessageId> {
        self.due(configuration).iter().map(|copy| copy.message)
    }

    pub(crate) fn count_due(&self, configuration: ConfigurationId, message: MessageId) -> usize {
        self.due_messages(configuration).filter(|&due| due == message).count()
    }

    pub(super) fn lasting(&self, configuration: ConfigurationId) -> &[MessageId] {
        self.steps.list(self[configuration].lasting)
    }

    /// Returns whether a message is lasting at its addressee, given the configuration of each node.
    pub(super) fn is_lasting(&self, nodes: &[ConfigurationId], message: MessageId) -> bool {
        let addressee = nodes[self.steps.message(message).to];
        self.steps.contains(self[addressee].lasting, message)
    }

    pub(super) fn has_crashed(&self, configuration: ConfigurationId) -> bool {
        self.steps.has_crashed(self[configuration].local)
    }

    pub(super) fn buffer(&self, configuration: ConfigurationId) -> BufferDraft {
        BufferDraft {
            due: self.due(configuration).to_vec(),
            lasting: self.lasting(configuration).to_vec(),
        }
    }

    /// Interns a configuration as it is.
    pub(crate) fn intern_configuration(&mut self, configuration: Configuration) -> ConfigurationId {
        if let Some(&id) = self.cache.configuration_ids.get(&configuration) {
            return id;
        }

        let Configuration { local, counters, snapshot, past, .. } = configuration;
        let due = self.steps.list(configuration.due);
        let has_duplicates = due.windows(2).any(|pair| pair[0].message == pair[1].message);
        let mut class = vec![local.0, counters.0, snapshot, past.0];
        let mut coverable_due = Vec::new();
        for &MessageCopy { message, rank, stamp } in due {
            let is_coverable = self.steps.message(message).channel.is_none()
                && self.learned.lasting_relations.contains(self.steps.relation_of(message));
            if is_coverable {
                coverable_due.push(message);
            } else {
                plant_bug!(self.steps.mutation, ReductionBug::CoverStamps, stamp = Past::EMPTY);
                class.extend([message.0, rank, stamp.0]);
            }
        }

        let id = ConfigurationId::new(self.cache.entries.len());
        self.cache.entries.push(ConfigurationEntry {
            configuration,
            class: self.steps.intern(&class),
            coverable_due: self.steps.intern(&coverable_due),
            has_duplicates,
            ..ConfigurationEntry::default()
        });
        self.cache.configuration_ids.insert(configuration, id);
        id
    }

    /// Interns `base`, with its messages replaced by those of `buffer` that are not dead. A message
    /// is dead if the node will always ignore it.
    pub(crate) fn intern_without_dead(
        &mut self,
        base: Configuration,
        buffer: BufferDraft,
    ) -> Result<ConfigurationId, SearchStop> {
        self.steps.charge_lookups(LOOKUPS_PER_COPY * buffer.due.len());

        let mut due = Vec::with_capacity(buffer.due.len());
        for copy in buffer.due {
            if !self.is_dead(base.local, base.counters, copy.message)? {
                due.push(copy);
            }
        }

        let mut lasting = Vec::new();
        for message in buffer.lasting {
            if !self.is_dead(base.local, base.counters, message)? {
                lasting.push(message);
            }
        }
        self.intern_normalized(base, BufferDraft { due, lasting })
    }

    /// Interns `base`, with its messages replaced by the normal form of `buffer`, which must have
    /// no dead ones.
    fn intern_normalized(
        &mut self,
        base: Configuration,
        buffer: BufferDraft,
    ) -> Result<ConfigurationId, SearchStop> {
        let lasting = self.steps.intern_set(buffer.lasting);
        let mut due = buffer.due;
        due.sort_unstable();

        // A lasting message keeps at most its first due copy, without a stamp.
        if !lasting.is_empty() {
            for index in (0..due.len()).rev() {
                let message = due[index].message;
                if !self.steps.contains(lasting, message) {
                    continue;
                }
                due[index].stamp = List::EMPTY;
                let is_first_copy = index == 0 || due[index - 1].message != message;
                if !is_first_copy || !self.stays_due(base.local, message)? {
                    due.remove(index);
                }
            }
        }
        if !due.iter().all(MessageCopy::is_at_front) {
            self.close_rank_gaps(&mut due);
        }

        let due = self.steps.intern(&due);
        Ok(self.intern_configuration(Configuration { due, lasting, ..base }))
    }

    /// Returns whether we remember that one copy of a lasting message must arrive.
    fn stays_due(&mut self, local: LocalRef, message: MessageId) -> Result<bool, SearchStop> {
        if self.learned.precision == Precision::Joined {
            return Ok(false);
        }
        // An unordered copy whose arrival changes nothing may as well arrive now.
        let step = self.steps.receiving_step(local, message)?;
        let is_ordered = self.steps.message(message).channel.is_some();
        Ok(is_ordered || !self.steps.is_no_op(step))
    }

    /// Renumbers the ranks on each channel from 0, so that 1, 1, 3 becomes 0, 0, 1.
    fn close_rank_gaps(&self, due: &mut [MessageCopy]) {
        let channel_of = |copy: &MessageCopy| self.steps.message(copy.message).channel;
        let mut occupied: Vec<_> = due.iter().map(|copy| (channel_of(copy), copy.rank)).collect();
        occupied.sort_unstable();
        occupied.dedup();

        for copy in due {
            let channel = channel_of(copy);
            let position_of = |rank| occupied.partition_point(|&slot| slot < (channel, rank));
            copy.rank = number(position_of(copy.rank) - position_of(0));
        }
    }

    /// Returns a configuration after one step has sent it a set of messages. Early ones, whose
    /// delay cannot matter, go straight into its local state, dead ones are dropped, and the rest
    /// join its buffer.
    pub(crate) fn with_messages(
        &mut self,
        configuration: ConfigurationId,
        messages: List<MessageId>,
        stamp: Past,
        sending: SendMode,
    ) -> Result<ConfigurationId, SearchStop> {
        let messages = self.steps.list(messages).to_vec();
        self.learned.work += messages.len().saturating_sub(UNCHARGED_MESSAGES);

        let mut base = self[configuration];
        let mut buffer = self.buffer(configuration);
        for &message in &messages {
            if self.steps.message(message).is_early {
                let staging = self.steps.receiving_step(base.local, message)?;
                if !self.steps.fails(staging) {
                    self.steps.learn(staging);
                    base.local = self.steps[staging].effect.to;
                    continue;
                }
            }
            if sending == SendMode::InLoop && self.is_postponed(base.local, message) {
                continue;
            }
            if !self.is_dead(base.local, base.counters, message)? {
                let ahead = self.steps.count_queued_before(message, &messages);
                let rank = self.rank_at_back(configuration, message) + ahead;
                let is_causal = self.steps.is_causal(message);
                plant_bug!(self.steps.mutation, ReductionBug::CausalUnlisted, is_causal = true);
                let stamp = if is_causal { stamp } else { List::EMPTY };
                let copy = MessageCopy { message, rank, stamp };
                self.enqueue(configuration, &mut buffer, copy, sending);
            }
        }

        if base.local == self[configuration].local {
            return self.intern_normalized(base, buffer);
        }
        // Early facts have changed the local state, in which older messages may now be dead.
        let node = self.steps.local(base.local).node;
        self.learned.has_early_facts[node] = true;
        self.intern_without_dead(base, buffer)
    }

    /// Adds a copy to `buffer`. `before` is the configuration before the step that sends it.
    fn enqueue(
        &mut self,
        before: ConfigurationId,
        buffer: &mut BufferDraft,
        copy: MessageCopy,
        sending: SendMode,
    ) {
        let id = copy.message;
        let message = *self.steps.message(id);
        let earlier_copies = number(self.count_due(before, id));
        let becomes_lasting = match sending {
            SendMode::Repeated => {
                plant_bug!(self.steps.mutation, ReductionBug::NeverLasting, return);
                true
            }
            SendMode::InStem | SendMode::InLoop if self.is_repeated(id) => true,
            SendMode::InStem | SendMode::InLoop if message.is_pumped => earlier_copies > 0,
            SendMode::InLoop => earlier_copies >= message.max_copies,
            SendMode::InStem | SendMode::Exact => false,
        };

        if becomes_lasting {
            buffer.lasting.push(id);
            let relation = self.steps.relation_of(id);
            if !self.learned.lasting_relations.contains(relation) {
                self.learned.lasting_relations.insert(relation);
                self.cache.newly_lasting = Some(relation);
            }
        } else {
            buffer.due.push(copy);
            self.steps.table.messages[id].max_copies = message.max_copies.max(earlier_copies + 1);
        }
    }

    /// Returns the rank of a new copy of a message, behind all due copies on its channel.
    fn rank_at_back(&self, configuration: ConfigurationId, message: MessageId) -> u32 {
        let Some(channel) = self.steps.message(message).channel else { return 0 };
        self.due(configuration)
            .iter()
            .filter(|copy| self.steps.message(copy.message).channel == Some(channel))
            .map(|copy| copy.rank + 1)
            .max()
            .unwrap_or(0)
    }

    /// Returns a configuration in which only these counters are left. Fewer counters allow fewer
    /// steps, so more messages may be dead.
    pub(crate) fn with_counters(
        &mut self,
        configuration: ConfigurationId,
        counters: CounterSet,
    ) -> Result<ConfigurationId, SearchStop> {
        let base = Configuration { counters, ..self[configuration] };
        self.intern_without_dead(base, self.buffer(configuration))
    }

    /// Returns a configuration after its node has crashed, which empties its buffer.
    pub(crate) fn after_crash(&mut self, configuration: ConfigurationId) -> ConfigurationId {
        let Configuration { local, counters, .. } = self[configuration];
        let local = self.steps.crashed_local(self.steps.local(local).node);
        self.intern_configuration(Configuration { local, counters, ..Configuration::default() })
    }
}
