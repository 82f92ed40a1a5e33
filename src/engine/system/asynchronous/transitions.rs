//! The state after a step, and the choices with faults.
//!
//! A fault (semantics §5) is part of a step. An omission drops what the step sends to one node, and a duplication sends
//! it twice. A restart changes what the node carries. A crash drops what the step sends to other nodes; then the node
//! takes no further step, and messages to it vanish.

use super::reduced::Reduced;
use super::{Asynchronous, Choice, LocalSteps, Moved, Stop, buffer, local};
use crate::eval::store::FactId;
use crate::network::traffic::Traffic;
use crate::network::{Count, EMPTY};
use crate::system::cache::Cache;
use dedalus::program::{Fault, NodeId, Program, PropertyKind};
use search::words::Slices;

/// Results that many transitions have in common. With them, a transition allocates nothing and takes no lock.
#[derive(Debug, Default)]
pub struct Caches {
    /// The results of [`Asynchronous::receive`].
    received: Cache<5, u32>,
    /// The results of [`Asynchronous::without_stale`].
    fresh: Cache<3, u32>,
    /// The number in `lists` of the sets of faults that a step can have, by ledger entry, node and sent facts.
    possible: Cache<3, u32>,
    lists: Slices,
}

impl Asynchronous<'_> {
    /// Writes the state after `choice` into `next`, which is cleared first. `moved` is the result of its local step.
    /// See [`System::step`](super::System::step).
    #[inline(always)]
    pub(super) fn lead(
        &mut self,
        state: &[u32],
        choice: Choice,
        moved: Moved,
        next: &mut Vec<u32>,
    ) -> Result<bool, Stop> {
        let Choice { node, rest, faults, .. } = choice;
        next.clear();
        next.extend_from_slice(state);
        next[2 * node as usize] = moved.next;
        next[2 * node as usize + 1] =
            if self.may_drop(rest) { self.without_stale(node, moved.next, rest) } else { rest };
        if self.ledger.is_some() {
            self.lead_with_faults(node, moved, faults, next);
        } else if moved.sent != 0 {
            self.send(node, moved.sent, |_, _| 1, next);
        }
        if self.observers {
            next[2 * self.program.nodes.len() + node as usize] = moved.snapshot + 1;
        }
        Ok(moved.alarm | self.observers_alarm(next)?)
    }

    /// Whether it is obvious that [`Self::lead`] would write `state` again. This holds for most idle steps.
    #[inline(always)]
    pub(super) fn changes_nothing(&self, state: &[u32], Choice { node, rest, .. }: Choice, moved: Moved) -> bool {
        (moved.next, moved.sent, rest) == (local(state, node), 0, buffer(state, node))
            && self.ledger.is_none()
            && !self.may_drop(rest)
            && (!self.observers || state[2 * self.program.nodes.len() + node as usize] == moved.snapshot + 1)
    }

    /// Whether a reduction may drop messages from this buffer.
    #[inline(always)]
    fn may_drop(&self, buffer: u32) -> bool {
        (self.reduced.has_stale_messages() || self.reduced.absorbs()) && buffer != EMPTY
    }

    /// Whether a `never` relation of the observers holds in a state.
    #[inline(always)]
    pub(super) fn observers_alarm(&mut self, state: &[u32]) -> Result<bool, Stop> {
        let Program { nodes, observers, properties, .. } = self.program;
        if !self.observers || observers.is_empty() {
            return Ok(false);
        }
        let is_never = |&index: &u32| properties[index as usize].kind == PropertyKind::Never;
        Ok(self.contradictions(&state[2 * nodes.len()..3 * nodes.len()])?.iter().any(is_never))
    }

    /// Returns a buffer without the messages that can no longer have an effect in a local state.
    fn without_stale(&mut self, node: u32, local: u32, buffer: u32) -> u32 {
        let Traffic::Any(buffers) = &mut self.traffic else { return buffer };
        if let Some(fresh) = self.caches.fresh.get([node, local, buffer]) {
            return fresh;
        }
        let (reduced, steps) = (&self.reduced, &self.steps);
        let mut contents: Vec<u32> = Vec::new();
        let mut is_changed = false;
        for (fact, copies) in buffers.marked_contents(buffer) {
            let is_stale = reduced.is_stale(steps.ground(), node, local, fact)
                || is_absorbed(self.program, reduced, steps, node, local, fact);
            is_changed |= is_stale;
            if !is_stale {
                contents.extend([fact, copies]);
            }
        }
        self.caches.fresh.put([node, local, buffer], if is_changed { buffers.number_of(&contents) } else { buffer })
    }

    /// Adds what a step of `node` sends to the buffers in `next`. `copies` returns the number of copies for an
    /// addressee.
    fn send(&mut self, node: u32, sent: u32, copies: impl Fn(&Self, u32) -> usize, next: &mut [u32]) {
        let drops = self.reduced.has_eager_messages() || self.reduced.has_stale_messages() || self.reduced.absorbs();
        let mut previous = None;
        for at in 0..self.steps.sent(sent).len() / 2 {
            let to = self.steps.sent(sent)[2 * at];
            if previous.replace(to) == Some(to) {
                continue;
            }
            // The local state of the addressee matters only if a reduction drops messages.
            let addressee = if drops { local(next, to) } else { 0 };
            let buffer = &mut next[2 * to as usize + 1];
            for _ in 0..copies(self, to) {
                let key = [node, sent, to, addressee, *buffer];
                *buffer = self.caches.received.get(key).unwrap_or_else(|| self.receive(key));
            }
        }
    }

    /// Returns the buffer of node `to`, in local state `local`, with one more copy of what `node` has sent to it.
    #[cold]
    fn receive(&mut self, key @ [node, sent, to, local, buffer]: [u32; 5]) -> u32 {
        let (reduced, steps, ground) = (&self.reduced, &self.steps, self.steps.ground());
        let matters = |&fact: &u32| {
            !reduced.is_absorbed(ground, to, local, fact)
                && !reduced.is_stale(ground, to, local, fact)
                && !is_absorbed(self.program, reduced, steps, to, local, fact)
        };
        let addressed = steps.sent(sent).chunks_exact(2).filter(|pair| pair[0] == to);
        let facts: Vec<u32> = addressed.map(|pair| pair[1]).filter(matters).collect();
        let relation = |fact| steps.fact(FactId(fact)).relation;
        let exact = |fact| if self.pumped.contains(&(to, fact)) { Count::UpToCap } else { Count::Exact };
        let presence = |fact| reduced.is_kept(self.program, to, relation(fact)).then_some(Count::Presence);
        let count = |fact| reduced.count(to, fact).or_else(|| presence(fact)).unwrap_or_else(|| exact(fact));
        let after = if facts.is_empty() {
            buffer
        } else {
            self.traffic.send(buffer, to, &facts, count, |lanes, fact| lanes.of(node, relation(fact), fact))
        };
        self.caches.received.put(key, after)
    }

    fn lead_with_faults(&mut self, node: u32, moved: Moved, faults: u32, next: &mut [u32]) {
        let Some(ledger) = &mut self.ledger else { return };
        let after = ledger.after(next[next.len() - 1], node, faults);
        let [restarts, crashes] = [Fault::Restart, Fault::Crash].map(|fault| ledger.has(faults, fault));
        let copies = |system: &Self, to: u32| {
            let Some(ledger) = &system.ledger else { return 1 };
            let lost = ledger.has_crashed(after, to) || crashes || ledger.has(faults, Fault::Omission(NodeId(to)));
            if lost { 0 } else { 1 + usize::from(ledger.has(faults, Fault::Duplication(NodeId(to)))) }
        };
        self.send(node, moved.sent, copies, next);
        if restarts {
            next[2 * node as usize] = self.steps.restarted(node, moved.next);
        }
        if crashes {
            // What a crashed node carries no longer matters.
            next[2 * node as usize] = self.steps.initial(node);
            next[2 * node as usize + 1] = EMPTY;
        }
        next[next.len() - 1] = after;
    }

    /// Adds the choices with faults to the choices of a node. `first` is the index of its first choice.
    pub(super) fn add_faults(&mut self, state: &[u32], first: usize, choices: &mut Vec<Choice>) {
        let (Some(ledger), Some(&entry)) = (&mut self.ledger, state.last()) else { return };
        if ledger.is_exhausted(entry) {
            return;
        }
        for at in first..choices.len() {
            let choice = choices[at];
            let inbox = self.traffic.inbox(choice.inbox);
            // If the step fails, the search finds the error by itself.
            let Ok(moved) = self.steps.moved(choice.node, local(state, choice.node), choice.inbox, inbox) else {
                continue;
            };
            let (Caches { possible, lists, .. }, key) = (&mut self.caches, [entry, choice.node, moved.sent]);
            let list = possible.get(key).unwrap_or_else(|| {
                let sent = self.steps.sent(moved.sent).chunks_exact(2).map(|pair| pair[0]);
                let mut to: Vec<u32> = sent.filter(|&to| to != choice.node && !ledger.has_crashed(entry, to)).collect();
                to.dedup();
                possible.put(key, lists.intern(&ledger.possible(entry, choice.node, &to)))
            });
            for &faults in lists.get(list) {
                // Without observers, all ways to crash lead to the same state.
                if !ledger.has(faults, Fault::Crash) || at == first || self.observers {
                    choices.push(Choice { faults, ..choice });
                }
            }
        }
    }
}

/// Whether a node in local state `local` already carries what a message brings ([`crate::reduce::absorbed`]).
fn is_absorbed(program: &Program, reduced: &Reduced, steps: &LocalSteps, node: u32, local: u32, fact: u32) -> bool {
    reduced.absorbs()
        && reduced.is_kept(program, node, steps.fact(FactId(fact)).relation)
        && steps.carries(node, local, FactId(fact))
}
