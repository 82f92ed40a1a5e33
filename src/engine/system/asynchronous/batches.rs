//! Leaves out batches that have the same effect as a sequence. A batch is a delivery of several copies in one step.
//!
//! **The argument.** Let c be a choice of a node x in a state s, which delivers several copies. Let c₁ and c₂ be
//! choices of x that each deliver a part of these copies. Suppose that c₁ is enabled in s and c₂ after it, and that
//! both together lead to the same state as c, including the snapshots. Suppose also that no `never` relation holds in
//! the step of c.
//!
//! Compare a fair run c·u from s with the run c₁·c₂·u. They differ in finitely many steps, so the same facts become
//! permanently true. What holds at some time in the first run also holds at some time in the second, because c₂ ends
//! in the same snapshots. So c need not be tried in s. Whether the choices after c₁ are needed is decided separately,
//! in the state after c₁. A run passes only finitely many states in which something was left out
//! ([`search::explore`]), so it is changed finitely often.
//!
//! Both parts deliver fewer copies than c, so the smallest deliveries are never left out. If every batch has the same
//! effect as a sequence, only single copies remain. With k messages in flight, that is k transitions instead of 2ᵏ.
//!
//! **Method.** This reduction does not reason about rules. It takes the three local steps and compares them. They are
//! remembered like other local steps. To save time at nodes where every batch matters, pairs of messages are checked
//! first. A larger batch is checked only if one of its messages can be delivered before each of the others.
//!
//! No history rule may apply in any of the three steps. c₁ sends nothing to x, so it neither sets nor cancels a timer.
//!
//! Nothing is left out on ordered channels. Choices with faults or inputs are never left out. A node that receives one message at
//! a time has no batches.

use super::{Asynchronous, Choice, Stop, buffer, local};
use crate::network::traffic::Traffic;
use crate::network::{Buffers, Delivery};
use crate::reduce::Mutation;
use dedalus::mutation::is_planted;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use search::system::{Copies, OMEGA};

/// The maximum number of deliveries from one buffer to check.
const MOST: usize = 1 << 12;

/// The maximum number of results to remember. When it is reached, all are forgotten.
const REMEMBERED: usize = 1 << 13;

/// For a node, a local state and a buffer: which of the listed deliveries are needed. `None` if all are.
pub type Needed = FxHashMap<[u32; 3], Option<Box<[bool]>>>;

/// Describes the deliveries from a buffer as numbers with one digit for each message. Digit 0 means that the message
/// is not delivered. Other digits say how many copies are delivered.
struct Digits {
    /// The messages that need not be delivered. Each one has the weight of its digit and the number of values of the
    /// digit. `exact` says that its copies are counted exactly.
    messages: Vec<Message>,
}

struct Message {
    fact: u32,
    weight: usize,
    values: usize,
    exact: bool,
}

impl Message {
    fn digit(&self, delivery: usize) -> usize {
        delivery / self.weight % self.values
    }
}

impl Asynchronous<'_> {
    /// Removes the batches that have the same effect as a sequence of smaller deliveries. Returns whether any were
    /// removed.
    pub(super) fn without_batches(&mut self, state: &[u32], choices: &mut Vec<Choice>) -> Result<bool, Stop> {
        let mut kept = std::mem::take(&mut self.kept);
        kept.clear();
        for of_node in choices.chunk_by(|a, b| a.node == b.node) {
            let node = of_node[0].node;
            let (of_node, with_faults) = of_node.split_at(of_node.partition_point(|choice| choice.incidents == 0));
            if of_node.len() <= 2 || self.program.is_serial(NodeId(node)) {
                kept.extend_from_slice(of_node);
                kept.extend_from_slice(with_faults);
                continue;
            }
            let key = [node, local(state, node), buffer(state, node)];
            if !self.needed.contains_key(&key) {
                if self.needed.len() >= REMEMBERED {
                    self.needed.clear();
                }
                let needed = self.needed_deliveries(key)?;
                self.needed.insert(key, needed);
            }
            let Some(needed) = &self.needed[&key] else {
                kept.extend_from_slice(of_node);
                kept.extend_from_slice(with_faults);
                continue;
            };
            // The choices are a subset of the listed deliveries, in the same order.
            let forced = self.reduced.eager_facts(node);
            let listed = self.traffic.deliveries(key[2], node, forced)?;
            let mut choices = of_node.iter().copied().peekable();
            for (delivery, &needed) in listed.iter().zip(needed) {
                let is_it = |choice: &Choice| (choice.inbox, choice.rest) == (delivery.inbox, delivery.rest);
                kept.extend(choices.next_if(is_it).filter(|_| needed));
            }
            kept.extend_from_slice(with_faults);
        }
        let fewer = kept.len() < choices.len();
        choices.clone_from(&kept);
        self.kept = kept;
        Ok(fewer)
    }

    /// Finds out which deliveries are needed. See [`Needed`].
    fn needed_deliveries(&mut self, key: [u32; 3]) -> Result<Option<Box<[bool]>>, Stop> {
        let [node, _, buffer] = key;
        let forced = self.reduced.eager_facts(node);
        let Traffic::Any(buffers) = &mut self.traffic else { return Ok(None) };
        let listed = buffers.deliveries(buffer, node as usize, &forced)?.to_vec();
        if listed.len() > MOST {
            return Ok(None);
        }
        let digits = Digits::new(buffers, buffers.contents(buffer).filter(|&(fact, _)| !forced(fact)));
        drop(forced);
        let count = digits.messages.len();
        // The messages that are part of every delivery can be delivered first, alone.
        let base = !buffers.inbox(listed[0].inbox).is_empty();
        // For each message, the messages that can be delivered after it.
        let mut before: Vec<Vec<bool>> = Vec::new();
        for first in &digits.messages {
            let mut may = vec![false; count];
            for (may, second) in may.iter_mut().zip(&digits.messages) {
                *may = first.fact != second.fact && self.amounts_to(key, &listed, first.weight, second.weight);
            }
            before.push(may);
        }
        let mut needed = vec![true; listed.len()];
        for (delivery, needed) in needed.iter_mut().enumerate().skip(1) {
            let delivered: Vec<usize> = (0..count).filter(|&at| digits.messages[at].digit(delivery) > 0).collect();
            if base && self.amounts_to(key, &listed, 0, delivery) {
                *needed = false;
                continue;
            }
            for &first in &delivered {
                let message = &digits.messages[first];
                let digit = message.digit(delivery);
                let is_first = delivered.iter().all(|&other| other == first || before[first][other]);
                // The first part is one of the messages, with all its delivered copies. If only one message is
                // delivered, the first part is one copy of it.
                let part = match &delivered[..] {
                    [_] if message.exact && digit > 1 => message.weight,
                    [_] => continue,
                    _ => digit * message.weight,
                };
                if is_first && self.amounts_to(key, &listed, part, delivery - part) {
                    *needed = false;
                    break;
                }
            }
        }
        Ok(needed.contains(&false).then(|| needed.into()))
    }

    /// Whether two deliveries in sequence have the same effect as one. The first is delivery number `first`. The
    /// second is delivery number `second` without the messages that are part of every delivery. Together they
    /// correspond to delivery number `first + second`.
    fn amounts_to(&mut self, key: [u32; 3], listed: &[Delivery], first: usize, second: usize) -> bool {
        let [node, local, _] = key;
        let (one, both) = (listed[first], listed[first + second]);
        let Traffic::Any(buffers) = &mut self.traffic else { return false };
        let common = buffers.inbox(listed[0].inbox).to_vec();
        let mut left = buffers.inbox(listed[second].inbox).to_vec();
        left.retain(|fact| common.binary_search(fact).is_err());
        let left = buffers.inbox_of(&left);
        let whole = self.steps.moved(node, local, both.inbox, buffers.inbox(both.inbox));
        let start = self.steps.moved(node, local, one.inbox, buffers.inbox(one.inbox));
        // If a step fails, the search finds the error by itself.
        let (Ok(whole), Ok(start)) = (whole, start) else { return false };
        let Ok(end) = self.steps.moved(node, start.next, left, buffers.inbox(left)) else { return false };
        if whole.violates_invariant || (end.next, end.snapshot) != (whole.next, whole.snapshot) {
            return false;
        }
        if self.histories.is_some() && [whole, start, end].iter().any(|step| self.may_record(node, step.recorded)) {
            return false;
        }
        if is_planted(self.reduced.mutation(), Mutation::Batches) {
            return true;
        }
        // What the first step sends to its own node would already be in flight at the second step.
        let start = self.steps.sent(start.sent);
        let mut sent: Vec<&[u32]> = start.chunks_exact(2).chain(self.steps.sent(end.sent).chunks_exact(2)).collect();
        sent.shared_sort();
        start.chunks_exact(2).all(|pair| pair[0] != node)
            && sent.into_iter().eq(self.steps.sent(whole.sent).chunks_exact(2))
    }
}

impl Digits {
    /// Numbers the deliveries from a buffer. `messages` are its messages that are not forced.
    fn new(buffers: &Buffers, messages: impl Iterator<Item = (u32, Copies)>) -> Self {
        let mut weight = 1;
        let mut digits = Digits { messages: Vec::new() };
        for (fact, copies) in messages {
            let values = buffers.ways(copies);
            digits.messages.push(Message { fact, weight, values, exact: copies != OMEGA });
            weight *= values;
        }
        digits
    }
}
