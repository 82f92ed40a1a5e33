//! Windows: the values of a counter at which rules can read a stored fact.
//!
//! A rule such as `won() :- ballot(B), vote(_, B);` reads a vote only while the *counter* `ballot`
//! is at the *position* of that vote. If the counter only rises, the vote is *premature* before
//! that, and has *expired* afterward. A counter can have one row for each *group*, as in
//! `next(Sender, Number)`. A position together with its group is a *key*.
//!
//! The caller finds [`Window`]s in the rules, and this file checks in each step what the rules
//! cannot show. If a check fails, the window is *refuted*, and a search that has relied on it must
//! start over without it ([`LocalSteps::refuted_window`]).
//!
//! # What the rules must guarantee
//!
//! A keyed fact outside the window, and the absence of such a fact, affects nothing but keyed facts
//! with the same key at the same node. It raises no error, and no goal sees it. An
//! [opening](WindowEdge::Opening) window needs more: the facts that a step carries for a premature
//! key depend only on those that it has for this key, and there are none if it has none.
//!
//! # Why expired facts can be forgotten
//!
//! This is dead-variable reduction (Bozga, Fernandez and Ghirvu, SAS 1999), for single facts. Take
//! two local states that differ only in expired facts, and give them the same inbox. Both steps
//! send, show and violate the same, and their results differ only in facts with these keys. Those
//! are still expired unless the counter falls, which refutes the window. A restart may reset the
//! counter if it also loses all keyed facts. So forgetting is a bisimulation: the runs are the
//! same, and so are their fairness and their outcomes. Only a loop may close sooner than it does
//! with all facts, so that its replay fails.
//!
//! # Why a search meets each refutation
//!
//! A fault of the counter is a property of one local step, like a violation of `never`, and
//! forgetting changes no counter. Each reduction either evaluates every reachable local step, or
//! one that moves the counters in the same way. So the first faulty step of a real run is seen.

use super::{LocalId, LocalSteps};
use crate::eval::store::FactId;
use dedalus::plant_bug;
use dedalus::program::{Fact, NodeId, RelationId, Value};
use search::system::TransitionError;
use semantics::budget::Bound;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The columns in which the facts of a relation have their key.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyColumns {
    /// The relation.
    pub relation: RelationId,
    /// The columns that select a row of the counter. Most counters have only one row.
    pub group: Vec<usize>,
    /// The column that is compared with the counter.
    pub position: usize,
}

impl KeyColumns {
    fn group_of(&self, fact: &Fact) -> impl Iterator<Item = Value> {
        self.group.iter().map(|&column| fact.values[column])
    }

    fn key_of(&self, fact: &Fact) -> impl Iterator<Item = Value> {
        self.group_of(fact).chain([fact.values[self.position]])
    }
}

/// The side on which a [`Window`] limits what rules read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WindowEdge {
    /// They read no position above the edge, so those are premature.
    Opening,
    /// They read no position below the edge, so those have expired.
    Closing,
}

/// What a step can do to refute a window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WindowFault {
    /// A counter falls or loses a row, or a group has anything but one integer.
    Falls,
    /// The counter of an opening window gains a row, or rises by more than 1.
    Jumps,
    /// A restart resets the counter of durable facts, or loses premature facts.
    Restarts,
    /// An idle step changes the facts of a premature key.
    Unstable,
}

/// A limit on the keys for which rules read some relations.
#[derive(Debug, Clone)]
pub struct Window {
    /// The side of the limit.
    pub edge: WindowEdge,
    /// The edge is at the counter plus this number.
    pub offset: i64,
    /// A relation that only `@next` rules and given events derive.
    pub counter: KeyColumns,
    /// The keyed relations that nodes carry.
    pub stored: Vec<KeyColumns>,
    /// The keyed messages that end up in these. A closing window has none.
    pub messages: Vec<KeyColumns>,
    /// A deliberate bug, for tests: this fault does not refute the window.
    pub overlooked: Option<WindowFault>,
}

/// How soon rules can read a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Timing {
    /// It is not premature.
    Now,
    /// It is premature, but one step can change that.
    Next,
    /// It stays premature for more than one step.
    Later,
}

/// What has become of a window.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct WindowStatus {
    /// Whether some result depends on it.
    is_relied_on: bool,
    is_refuted: bool,
}

/// The position of each group.
type CounterRows = BTreeMap<Vec<Value>, i64>;

impl LocalSteps {
    /// Makes all steps forget the expired facts of these windows. No step may have been taken yet.
    pub fn set_windows(&mut self, windows: &[Window]) {
        self.windows = windows.into();
        self.window_statuses = vec![WindowStatus::default(); windows.len()];
    }

    /// Iterates over the opening windows, whether they are refuted or not.
    pub fn opening_windows(&self) -> impl Iterator<Item = &Window> {
        self.windows.iter().filter(|window| window.edge == WindowEdge::Opening)
    }

    /// Returns whether any message can be premature at a node.
    pub fn has_opening_counter(&self, node: NodeId, local: LocalId) -> bool {
        self.opening_windows()
            .any(|window| self.counter_facts(window, node, local).next().is_some())
    }

    /// Records that results will depend on the opening windows that are not refuted so far.
    pub fn rely_on_opening_windows(&mut self) {
        for (window, status) in self.windows.iter().zip(&mut self.window_statuses) {
            if window.edge == WindowEdge::Opening && !status.is_refuted {
                status.is_relied_on = true;
            }
        }
    }

    /// Returns whether some result depends on a window.
    pub fn relies_on_windows(&self) -> bool {
        self.window_statuses.iter().any(|status| status.is_relied_on)
    }

    /// Returns the index of a refuted window on which some result depends. All results are then
    /// void. A window that is refuted before that is just ignored.
    pub fn refuted_window(&self) -> Option<usize> {
        self.window_statuses.iter().position(|status| status.is_relied_on && status.is_refuted)
    }

    /// Returns how soon the rules of a node can read a message.
    pub fn timing(&self, node: NodeId, local: LocalId, message: FactId) -> Timing {
        let Some((index, columns)) = self.window_of(message) else { return Timing::Now };
        match self.distance(&self.windows[index], node, local, columns, self.fact(message)) {
            None | Some(..=0) => Timing::Now,
            Some(1) => Timing::Next,
            Some(2..) => Timing::Later,
        }
    }

    /// Returns a local state like `local`, but with the facts for the key of a premature message
    /// that receiving it would leave.
    ///
    /// # Errors
    /// Fails if the step that receives it does.
    pub fn with_premature(
        &mut self,
        node: NodeId,
        local: LocalId,
        message: FactId,
    ) -> Result<LocalId, TransitionError> {
        let windows = self.windows.clone();
        let Some((index, columns)) = self.window_of(message) else { return Ok(local) };
        let key = Vec::from_iter(columns.key_of(self.fact(message)));
        self.evaluate(node, local, &[message])?;

        let mut result = local;
        for stored in &windows[index].stored {
            let mut facts = self.carried_facts(node, local, stored.relation).to_vec();
            facts.retain(|&fact| !self.has_key(stored, fact, &key));
            let after = self.latest_carried(node, stored.relation).iter();
            facts.extend(after.filter(|&&fact| self.has_key(stored, fact, &key)));
            facts.sort_unstable();
            result = self.with_carried_facts(node, result, stored.relation, &facts);
        }
        Ok(result)
    }

    /// Refutes the window of a message if that is premature, and the idle step changes the facts
    /// for its key.
    ///
    /// # Errors
    /// Fails at a limit on time or memory, and at an interrupt.
    pub fn check_stability(
        &mut self,
        node: NodeId,
        local: LocalId,
        message: FactId,
    ) -> Result<(), TransitionError> {
        let Some((index, columns)) = self.window_of(message) else { return Ok(()) };
        if self.timing(node, local, message) == Timing::Now {
            return Ok(());
        }
        let key = Vec::from_iter(columns.key_of(self.fact(message)));
        let has_result = match self.evaluate(node, local, &[]) {
            Err(error @ TransitionError::Bound(Bound::Time | Bound::Memory | Bound::Interrupt)) => {
                return Err(error);
            }
            result => result.is_ok(),
        };

        let is_unchanged = |stored: &KeyColumns| {
            let has_key = |fact: &&FactId| self.has_key(stored, **fact, &key);
            let before = self.carried_facts(node, local, stored.relation).iter().filter(has_key);
            before.eq(self.latest_carried(node, stored.relation).iter().filter(has_key))
        };
        if !has_result || !self.windows[index].stored.iter().all(is_unchanged) {
            self.refute(index, WindowFault::Unstable);
        }
        Ok(())
    }

    /// Checks the windows against a change of the local state, and returns the new one without its
    /// expired facts. `before` has none.
    pub(super) fn apply_windows(
        &mut self,
        node: NodeId,
        before: LocalId,
        mut after: LocalId,
    ) -> LocalId {
        if before == after {
            return after;
        }
        for index in 0..self.windows.len() {
            if self.window_statuses[index].is_refuted {
                continue;
            }
            let counter = self.windows[index].counter.relation;
            let may_have_moved = self.clock(node, before) != self.clock(node, after)
                || self.has_changed(node, [before, after], counter);
            if may_have_moved && let Some(fault) = self.counter_fault(index, node, [before, after])
            {
                self.refute(index, fault);
            }

            let Window { edge, stored, .. } = &self.windows[index];
            let has_new_facts =
                || stored.iter().any(|it| self.has_changed(node, [before, after], it.relation));
            if *edge == WindowEdge::Closing && (may_have_moved || has_new_facts()) {
                after = self.without_expired(index, node, after);
            }
        }
        after
    }

    /// Like [`Self::apply_windows`], for a restart.
    pub(super) fn apply_windows_to_restart(
        &mut self,
        node: NodeId,
        before: LocalId,
        mut after: LocalId,
    ) -> LocalId {
        for (index, window) in self.windows.clone().iter().enumerate() {
            let survives = |stored: &KeyColumns| self.survives_restart(stored.relation);
            let is_harmless = match window.edge {
                WindowEdge::Closing => {
                    !window.stored.iter().any(survives)
                        || self.counter_fault(index, node, [before, after]).is_none()
                }
                WindowEdge::Opening => {
                    let [old, new] = [before, after].map(|it| self.counter_rows(window, node, it));
                    let has_no_counter = old.as_ref().is_some_and(CounterRows::is_empty);
                    old == new && (has_no_counter || window.stored.iter().all(survives))
                }
            };
            if !is_harmless {
                self.refute(index, WindowFault::Restarts);
            }
            if window.edge == WindowEdge::Closing {
                after = self.without_expired(index, node, after);
            }
        }
        after
    }

    fn refute(&mut self, index: usize, fault: WindowFault) {
        plant_bug!(self.windows[index].overlooked, fault, return);
        self.window_statuses[index].is_refuted = true;
    }

    /// Returns the index of the unrefuted window that has a message, and the columns of its key.
    fn window_of(&self, message: FactId) -> Option<(usize, &KeyColumns)> {
        let relation = self.relation_of(message);
        self.windows.iter().enumerate().find_map(|(index, window)| {
            let columns = window.messages.iter().find(|columns| columns.relation == relation)?;
            if self.window_statuses[index].is_refuted { None } else { Some((index, columns)) }
        })
    }

    fn has_key(&self, columns: &KeyColumns, fact: FactId, key: &[Value]) -> bool {
        columns.key_of(self.fact(fact)).eq(key.iter().copied())
    }

    fn has_changed(&self, node: NodeId, [before, after]: [LocalId; 2], id: RelationId) -> bool {
        self.carried_set(node, before, id) != self.carried_set(node, after, id)
    }

    /// Iterates over the facts that the counter has in any step from a local state.
    fn counter_facts(
        &self,
        window: &Window,
        node: NodeId,
        local: LocalId,
    ) -> impl Iterator<Item = &Fact> {
        let counter = window.counter.relation;
        let carried = self.carried_facts(node, local, counter).iter().copied();
        let facts = carried.chain(self.states[node].events(local)).map(|fact| self.fact(fact));
        facts.filter(move |fact| fact.relation == counter)
    }

    /// Returns `None` if some group has anything but one integer.
    fn counter_rows(&self, window: &Window, node: NodeId, local: LocalId) -> Option<CounterRows> {
        let mut rows = CounterRows::new();
        for fact in self.counter_facts(window, node, local) {
            let position = fact.values[window.counter.position].integer()?;
            let earlier = rows.insert(window.counter.group_of(fact).collect(), position);
            if earlier.is_some_and(|earlier| earlier != position) {
                return None;
            }
        }
        Some(rows)
    }

    /// Returns what is wrong with a change of the counter of the window with this index.
    fn counter_fault(
        &self,
        index: usize,
        node: NodeId,
        locals: [LocalId; 2],
    ) -> Option<WindowFault> {
        let window = &self.windows[index];
        let [Some(old), Some(new)] = locals.map(|local| self.counter_rows(window, node, local))
        else {
            return Some(WindowFault::Falls);
        };
        if old.iter().any(|(group, position)| new.get(group) < Some(position)) {
            return Some(WindowFault::Falls);
        }

        let jumps = |(group, &position): (_, &i64)| {
            old.get(group).is_none_or(|before: &i64| position > before.saturating_add(1))
        };
        if window.edge == WindowEdge::Opening && new.iter().any(jumps) {
            return Some(WindowFault::Jumps);
        }
        None
    }

    /// Returns how far the position of a fact lies above the edge, or `None` if it is no integer or
    /// its group has no counter.
    fn distance(
        &self,
        window: &Window,
        node: NodeId,
        local: LocalId,
        columns: &KeyColumns,
        fact: &Fact,
    ) -> Option<i128> {
        let position = fact.values[columns.position].integer()?;
        let is_its_row = |row: &&Fact| window.counter.group_of(row).eq(columns.group_of(fact));
        let row = self.counter_facts(window, node, local).find(is_its_row)?;
        let counter = row.values[window.counter.position].integer()?;
        Some(i128::from(position) - i128::from(counter) - i128::from(window.offset))
    }

    /// Forgets the facts that have expired in the closing window with this index.
    fn without_expired(&mut self, index: usize, node: NodeId, mut local: LocalId) -> LocalId {
        if self.window_statuses[index].is_refuted {
            return local;
        }
        let windows = self.windows.clone();
        let window = &windows[index];
        for stored in &window.stored {
            let has_expired = |fact: FactId| {
                let distance = self.distance(window, node, local, stored, self.fact(fact));
                distance.is_some_and(|distance| distance < 0)
            };
            let facts = self.carried_facts(node, local, stored.relation);
            if facts.iter().copied().any(has_expired) {
                let rest = Vec::from_iter(facts.iter().copied().filter(|&it| !has_expired(it)));
                local = self.replace_carried(node, local, stored.relation, &rest);
                self.window_statuses[index].is_relied_on = true;
            }
        }
        local
    }
}
