//! Finds the messages whose copies pile up in a cycle of several steps.
//!
//! This is the acceleration test of Karp and Miller (*Parallel program schemata*, 1969,
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>). If a path returns to the same local states
//! with no fewer copies of any message, it can repeat. We mark the messages of which it adds copies
//! as *pumped*. From then on, a second due (counted) copy of such a message makes it
//! [lasting](super::configurations), in any state, so that it can arrive any number of times. That
//! is always sound, because it only adds runs.
//!
//! # Example
//!
//! Node `a` alternates between two local states, and sends `beat` to `b` in one of them. Neither
//! step is [free](super::free_steps), so the search counts the copies at first. But every two steps
//! `a` is back where it was, with one more `beat` in flight, so `beat` is pumped.
//!
//! A fixed limit on copies would not do instead. A node that counts eight real copies of a message
//! would count forever if the fifth one made it lasting.

use super::ids::{LocalRef, MessageId};
use super::states::GlobalState;
use super::stems::StemPathEntry;
use super::tables::FairTables;
use rustc_hash::FxHashMap;

/// What must be equal at both ends of a path for it to repeat.
#[derive(PartialEq, Eq, Hash)]
struct ControlState {
    locals: Vec<LocalRef>,
    adversary: u32,
}

/// The due messages of all nodes, as a sorted multiset.
struct DueMessages(Vec<MessageId>);

impl DueMessages {
    fn new(tables: &FairTables<'_>, state: &GlobalState) -> Self {
        let mut due = Vec::new();
        for &configuration in &state.nodes {
            due.extend(tables.due_messages(configuration));
        }
        due.sort_unstable();
        DueMessages(due)
    }

    fn iter(&self) -> impl Iterator<Item = MessageId> {
        self.0.iter().copied()
    }

    fn copies(&self, message: MessageId) -> usize {
        let start = self.0.partition_point(|&due| due < message);
        let end = self.0.partition_point(|&due| due <= message);
        end - start
    }
}

impl FairTables<'_> {
    /// Marks the messages that some part of `path` pumps. Returns whether a mark is new.
    pub(crate) fn mark_pumped_messages(&mut self, path: &[StemPathEntry]) -> bool {
        let mut has_new_marks = false;
        let mut visits: FxHashMap<ControlState, Vec<DueMessages>> = FxHashMap::default();
        for StemPathEntry { state, .. } in path {
            let control = ControlState {
                locals: state.nodes.iter().map(|&id| self[id].local).collect(),
                adversary: state.adversary,
            };
            let due_now = DueMessages::new(self, state);
            let earlier_visits = visits.entry(control).or_default();

            for due_before in earlier_visits.iter() {
                let can_repeat = due_before.iter().all(|message| {
                    self.is_lasting(&state.nodes, message)
                        || due_now.copies(message) >= due_before.copies(message)
                });
                if !can_repeat {
                    continue;
                }
                for id in due_now.iter() {
                    let message = &mut self.steps.table.messages[id];
                    if !message.is_pumped && due_now.copies(id) > due_before.copies(id) {
                        message.is_pumped = true;
                        has_new_marks = true;
                    }
                }
            }
            earlier_visits.push(due_now);
        }
        has_new_marks
    }
}
