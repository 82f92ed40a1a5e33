//! The *configuration* of a node: its local state, and the messages in flight to it.
//!
//! A retry timer can put any number of copies in flight, so a buffer has two parts. *Due* messages
//! and timers are counted, and must arrive. *Lasting* messages form a set, and can arrive any
//! number of times or never. A configuration stands for every real buffer that consists of its due
//! messages and any further copies of lasting ones, anywhere in their channels.
//!
//! Each real step from such a buffer has a transition to a configuration that stands for the
//! result: it takes due copies where it can, and what it leaves of a lasting message counts as
//! further copies. Making a message lasting, and forgetting that a lasting message is due, only add
//! real buffers. So they are sound whenever they happen, and *when* is a matter of precision.

use super::Precision;
use super::ids::{ConfigurationId, List, LocalRef, MessageId};
use super::tables::{Entry, Tables};
use crate::reduction::Mutation;
use bytemuck::{Pod, Zeroable};
use search::words::number;
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};

/// The work of a step includes sending this many messages to a node. Further ones count by
/// themselves, or a program that resends ever more facts would keep all other jobs waiting.
const MESSAGES_PER_STEP: usize = 64;

/// All that the steps of a node depend on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Configuration {
    pub local: LocalRef,
    /// The counters that are not used up.
    pub counters: u32,
    /// The snapshot word after the latest step if all snapshots are tested, and otherwise 0.
    pub snapshot: u32,
    /// The due copies, sorted.
    pub due: List<Pending>,
    pub lasting: List<MessageId>,
}

/// A copy of a message in a buffer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub struct Pending {
    pub message: MessageId,
    /// The number of steps whose messages are ahead of it on its channel.
    pub rank: u32,
}

/// The messages of a configuration while they are being changed.
#[derive(Debug, Clone, Default)]
pub struct Buffer {
    pub due: Vec<Pending>,
    pub lasting: Vec<MessageId>,
}

/// How sent messages enter a buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Sending {
    /// The step can repeat, so they become lasting.
    Repeated,
    /// They become due, except that the second copy of a pumped message makes it lasting.
    Once,
    /// Like `Once`, and a message also becomes lasting if it has more copies than ever before,
    /// which keeps loops finite.
    InLoop,
    /// They become due.
    Exact,
}

impl Tables<'_> {
    pub fn due(&self, configuration: ConfigurationId) -> &[Pending] {
        self.steps.list(self[configuration].due)
    }

    pub fn buffer(&self, configuration: ConfigurationId) -> Buffer {
        Buffer {
            due: self.due(configuration).to_vec(),
            lasting: self.steps.list(self[configuration].lasting).to_vec(),
        }
    }

    fn relation_index(&self, message: MessageId) -> usize {
        self.steps.fact(self.steps.message(message).fact).relation.0 as usize
    }

    /// Returns the number of a configuration that is already normalized.
    pub fn number(&mut self, configuration: Configuration) -> ConfigurationId {
        if let Some(&known) = self.cache.numbers.get(&configuration) {
            return known;
        }
        let mut class = vec![configuration.local.0, configuration.counters, configuration.snapshot];
        let mut owed = Vec::new();
        let due: &[Pending] = self.steps.list(configuration.due);
        for &Pending { message, rank } in due {
            if self.steps.message(message).channel.is_none()
                && self.learned.has_lasted[self.relation_index(message)]
            {
                owed.push(message);
            } else {
                class.extend([message.0, rank]);
            }
        }
        let has_copies = due.windows(2).any(|pair| pair[0].message == pair[1].message);
        let class = self.steps.intern(&class);
        let owed = self.steps.intern(&owed);
        let new = ConfigurationId::new(self.cache.entries.len());
        self.cache.entries.push(Entry {
            configuration,
            class,
            owed,
            has_copies,
            ..Entry::default()
        });
        self.cache.numbers.insert(configuration, new);
        new
    }

    /// Returns whether the search drops a message in a local state.
    pub fn is_dead(
        &mut self,
        local: LocalRef,
        counters: u32,
        message: MessageId,
    ) -> Result<bool, Bound> {
        if self.steps.has_crashed(local) {
            return Ok(true);
        }
        let is_alone = self.steps.acts_alone(local, message);
        let guesses =
            is_alone && self.reductions.eager && !self.is_warming_up && !self.learned.counts_orbits;
        let may_be_dead = guesses || self.steps.message(message).is_absorbed;
        Ok(may_be_dead && self.learned.dead.guess(&mut self.steps, (local, counters, message))?)
    }

    /// Returns the number of `base` with the messages of `buffer` that are not dead.
    pub fn pruned(
        &mut self,
        base: Configuration,
        buffer: Buffer,
    ) -> Result<ConfigurationId, Bound> {
        let mut alive = Buffer { due: Vec::with_capacity(buffer.due.len()), lasting: Vec::new() };
        for copy in buffer.due {
            if !self.is_dead(base.local, base.counters, copy.message)? {
                alive.due.push(copy);
            }
        }
        for message in buffer.lasting {
            if !self.is_dead(base.local, base.counters, message)? {
                alive.lasting.push(message);
            }
        }
        self.normalized(base, alive)
    }

    /// Returns the number of `base` with the messages of `buffer`, of which none may be dead.
    pub fn normalized(
        &mut self,
        base: Configuration,
        Buffer { mut due, lasting }: Buffer,
    ) -> Result<ConfigurationId, Bound> {
        let lasting = self.steps.set(lasting);
        due.sort_unstable();
        for at in (0..due.len()).rev().filter(|_| !lasting.is_empty()) {
            let message = due[at].message;
            let is_repeated = at > 0 && due[at - 1].message == message;
            if self.steps.contains(lasting, message)
                && (is_repeated || !self.stays_due(base.local, message)?)
            {
                due.remove(at);
            }
        }
        if due.iter().any(|&Pending { rank, .. }| rank > 0) {
            self.close_gaps(&mut due);
        }
        let due = self.steps.intern(&due);
        Ok(self.number(Configuration { due, lasting, ..base }))
    }

    /// Returns whether we remember that a copy of a lasting message must arrive. It may as well
    /// arrive now if that changes nothing.
    fn stays_due(&mut self, local: LocalRef, message: MessageId) -> Result<bool, Bound> {
        if self.learned.precision == Precision::Joined {
            return Ok(false);
        }
        let step = self.steps.receive(local, message)?;
        Ok(self.steps.message(message).channel.is_some() || !self.steps.is_inert(step))
    }

    /// Renumbers the ranks on each channel from 0.
    fn close_gaps(&self, due: &mut [Pending]) {
        let position =
            |&Pending { message, rank }: &Pending| (self.steps.message(message).channel, rank);
        let mut positions: Vec<_> = due.iter().map(position).collect();
        positions.sort_unstable();
        positions.dedup();
        for copy in due {
            let (channel, rank) = position(copy);
            copy.rank = number(
                positions.iter().filter(|other| other.0 == channel && other.1 < rank).count(),
            );
        }
    }

    /// Returns a configuration after one step has sent it a set of messages.
    pub fn receive(
        &mut self,
        configuration: ConfigurationId,
        messages: List<MessageId>,
        sending: Sending,
    ) -> Result<ConfigurationId, Bound> {
        self.learned.work += self.steps.list(messages).len().saturating_sub(MESSAGES_PER_STEP);
        let mut base = self[configuration];
        let mut buffer = self.buffer(configuration);
        for message in self.steps.list(messages).to_vec() {
            if self.steps.message(message).is_early {
                let step = self.steps.receive(base.local, message)?;
                if !self.steps.fails(step) {
                    self.steps.learn(step);
                    base.local = self.steps[step].effect.to;
                    continue;
                }
            }
            if !self.is_dead(base.local, base.counters, message)? {
                self.enqueue(configuration, &mut buffer, message, sending);
            }
        }
        if base.local == self[configuration].local {
            return self.normalized(base, buffer);
        }
        self.learned.has_early_facts[self.steps.local(base.local).node] = true;
        self.pruned(base, buffer)
    }

    /// Adds a message to `buffer`, behind the messages of `configuration`.
    fn enqueue(
        &mut self,
        configuration: ConfigurationId,
        buffer: &mut Buffer,
        id: MessageId,
        sending: Sending,
    ) {
        let message = *self.steps.message(id);
        let earlier = self.due(configuration);
        let copies = number(earlier.iter().filter(|copy| copy.message == id).count());
        let lasts = match sending {
            Sending::Repeated => !self.steps.has_bug(Mutation::NeverLasting),
            Sending::Once | Sending::InLoop if message.is_pumped => copies > 0,
            Sending::InLoop => copies >= message.max_copies,
            Sending::Once | Sending::Exact => false,
        };
        if lasts {
            buffer.lasting.push(id);
            let relation = self.relation_index(id);
            self.cache.is_outdated |=
                !std::mem::replace(&mut self.learned.has_lasted[relation], true);
        } else if sending != Sending::Repeated {
            let is_ahead =
                |copy: &&Pending| self.steps.message(copy.message).channel == message.channel;
            let last = message
                .channel
                .and_then(|_| earlier.iter().filter(is_ahead).map(|copy| copy.rank).max());
            buffer.due.push(Pending { message: id, rank: last.map_or(0, |rank| rank + 1) });
            self.steps.table.messages[id].max_copies = message.max_copies.max(copies + 1);
        }
    }

    /// Returns a configuration after some counters were used up, which can kill messages.
    pub fn with_counters(
        &mut self,
        configuration: ConfigurationId,
        counters: u32,
    ) -> Result<ConfigurationId, Bound> {
        self.pruned(Configuration { counters, ..self[configuration] }, self.buffer(configuration))
    }

    /// Returns a configuration after its node has crashed.
    pub fn crashed(&mut self, configuration: ConfigurationId) -> ConfigurationId {
        let Configuration { local, counters, .. } = self[configuration];
        let local = self.steps.crashed(self.steps.local(local).node);
        self.number(Configuration { local, counters, ..Configuration::default() })
    }
}
