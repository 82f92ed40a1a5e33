//! Runs in synchronous rounds. The terminal has its own [picture](crate::picture) of them, whereas
//! pages and SVG show them as traces.
//!
//! Here, a `round` is an index from 0, whereas the output and the times of faults count from 1.

use crate::words::listed;
use dedalus::program::{Fact, NodeId, Program, RelationKind, RuleKind};
use semantics::rounds::specification::{CrashMode, FaultSet};
use semantics::rounds::{RoundMessage, SynchronousRun};
use std::borrow::Cow;
use std::collections::BTreeMap;
use witness::trace::{
    EventSource, NodeFault, StepEffectKind, Trace, TraceEvent, TraceRow, TraceSection, spell_fact,
};

/// The number of facts that one list in a row shows. The others are counted.
const MAX_FACTS: usize = 24;

/// A run in synchronous rounds.
#[derive(Debug, Clone)]
pub struct RecordedRounds<'a> {
    /// What the run shows.
    pub title: String,
    /// The run.
    pub run: &'a SynchronousRun,
    /// The faults in it.
    pub faults: Cow<'a, FaultSet>,
    /// The effect of a crash.
    pub crash_mode: CrashMode,
}

/// Returns the label of a row, such as `3.1` for the first one of round 3. Both indices count
/// from 0.
pub(crate) fn label(round: usize, row: usize) -> String {
    format!("{}.{}", round + 1, row + 1)
}

impl RecordedRounds<'_> {
    /// Converts the run to a trace with a row for each round and each node at which something
    /// happens. A row is highlighted if that node does something else in the same round of
    /// `compared_run`.
    pub fn trace(&self, program: &Program, compared_run: Option<&Self>) -> Trace {
        let mut rows = Vec::new();
        let mut previous_labels = BTreeMap::new();
        for round in 0..self.run.rounds.len() {
            let mut labels = BTreeMap::new();
            for node in program.node_ids() {
                let mut row = self.row(program, node, round, &previous_labels);

                // Links point to the first row of a round, so even an idle round needs one.
                let is_last_node = program.node_ids().last() == Some(node);
                let is_only_row = is_last_node && labels.is_empty();
                let is_idle = row.events.is_empty() && row.effects.is_empty();
                if is_idle && !is_only_row {
                    continue;
                }

                // No reason cites these rows. The flag only serves to highlight them.
                row.is_cited = compared_run
                    .is_some_and(|run| run.effects(program, node, round) != row.effects);
                if row.effects.is_empty() {
                    let text =
                        if self.has_stopped(node, round) { "has stopped" } else { "no change" };
                    row.effects.push((StepEffectKind::Plain, text.to_string()));
                }
                row.label = label(round, labels.len());
                labels.insert(node, row.label.clone());
                rows.push(row);
            }
            previous_labels = labels;
        }

        let nodes = program.node_names();
        let section = TraceSection { title: self.title.clone(), rows, ..TraceSection::default() };
        Trace { nodes, sections: vec![section], ..Trace::default() }
    }

    /// Returns an unlabeled row with what a node receives and does in a round. `previous_labels`
    /// identifies each sender's row in the round before.
    fn row(
        &self,
        program: &Program,
        node: NodeId,
        round: usize,
        previous_labels: &BTreeMap<NodeId, String>,
    ) -> TraceRow {
        let received = self.received(node, round);
        let mut trigger = format!("in round {}", round + 1);
        if !received.is_empty() {
            let facts: Vec<String> =
                received.iter().map(|message| program.show_fact(node, &message.fact)).collect();
            trigger += &format!(" gets {}", listed(&facts, MAX_FACTS));
        }

        let event = |message: &&RoundMessage| {
            let row = Some(previous_labels[&message.from].clone());
            let source = EventSource::Message { sender: message.from.index(), row };
            TraceEvent::new(spell_fact(program, &message.fact), source)
        };
        let lost = self.messages(round).filter(|message| message.from == node && message.lost);
        TraceRow {
            node: node.index(),
            trigger,
            events: received.iter().map(event).collect(),
            lost: lost.map(|it| (it.to.index(), spell_fact(program, &it.fact))).collect(),
            fault: self.crashes_in(node, round).then_some(NodeFault::Crash),
            effects: self.effects(program, node, round),
            ..TraceRow::default()
        }
    }

    /// Iterates over the messages that nodes send to other nodes in a round. Those of the last
    /// round are omitted, because nobody receives them.
    pub(crate) fn messages(&self, round: usize) -> impl Iterator<Item = &RoundMessage> {
        let is_last_round = round + 1 == self.run.rounds.len();
        let sent = self.run.rounds[round].sent.iter();
        sent.filter(move |message| message.from != message.to && !is_last_round)
    }

    fn received(&self, node: NodeId, round: usize) -> Vec<&RoundMessage> {
        if round == 0 || self.has_stopped(node, round) {
            return Vec::new();
        }
        self.messages(round - 1).filter(|message| message.to == node && !message.lost).collect()
    }

    pub(crate) fn crashes_in(&self, node: NodeId, round: usize) -> bool {
        self.faults.crashes().any(|crash| crash.node == node && crash.time == round as u64 + 1)
    }

    pub(crate) fn has_crashed(&self, node: NodeId, round: usize) -> bool {
        self.faults.crashed(node, round as u64 + 1)
    }

    /// Returns whether the node has crashed, in the mode in which that also ends its local steps.
    pub(crate) fn has_stopped(&self, node: NodeId, round: usize) -> bool {
        self.crash_mode == CrashMode::Stops && self.has_crashed(node, round)
    }

    /// Describes what a node does in a round: whether it crashes, how its facts change, and what it
    /// sends.
    fn effects(
        &self,
        program: &Program,
        node: NodeId,
        round: usize,
    ) -> Vec<(StepEffectKind, String)> {
        let mut effects = Vec::new();
        if self.crashes_in(node, round) {
            effects.push((StepEffectKind::Fault, "CRASHES".to_string()));
        }
        let mut add_list = |effect, verb: &str, facts: Vec<String>| {
            if !facts.is_empty() {
                effects.push((effect, format!("{verb} {}", listed(&facts, MAX_FACTS))));
            }
        };

        if !self.has_stopped(node, round) {
            let previous = round.checked_sub(1);
            let gained = self.difference(program, node, round, previous);
            add_list(StepEffectKind::Plain, "gains", gained);
            if let Some(previous) = previous {
                let dropped = self.difference(program, node, previous, Some(round));
                add_list(StepEffectKind::Plain, "drops", dropped);
            }
        }

        let mut sent = Vec::new();
        let mut lost = Vec::new();
        for message in self.messages(round).filter(|message| message.from == node) {
            let text = program.show_fact(message.to, &message.fact);
            if message.lost {
                lost.push(text);
            } else {
                sent.push(text);
            }
        }
        add_list(StepEffectKind::Send, "sends", sent);
        add_list(StepEffectKind::Fault, "LOST:", lost);
        effects
    }

    /// Formats the facts that a node has in `round`, but not in the round `baseline`, if any.
    fn difference(
        &self,
        program: &Program,
        node: NodeId,
        round: usize,
        baseline: Option<usize>,
    ) -> Vec<String> {
        let rounds = &self.run.rounds;
        let location = program.node_value(node);

        let mut texts = Vec::new();
        for fact in rounds[round].derived.iter().filter(|fact| fact.values[0] == location) {
            let is_hidden = program.relation(fact.relation).kind == RelationKind::Static
                || program.is_helper(fact.relation);
            let is_in_baseline =
                baseline.is_some_and(|baseline| rounds[baseline].derived.contains(fact));
            if !is_hidden && !is_in_baseline && !self.is_only_received(program, node, round, fact) {
                texts.push(program.show_global_fact(fact));
            }
        }
        texts
    }

    /// Returns whether a fact is a message of this round that no rule stores. The row already lists
    /// it after "gets", so it is not worth listing as gained and then dropped.
    fn is_only_received(&self, program: &Program, node: NodeId, round: usize, fact: &Fact) -> bool {
        let rules = program.rules.iter().chain(&program.synchronous);
        let has_only_async_rules = rules
            .filter(|rule| rule.head.relation == fact.relation)
            .all(|rule| rule.kind == RuleKind::Async);

        // Unlike a message, `fact` starts with its location.
        let carries_fact = |message: &RoundMessage| {
            message.fact.relation == fact.relation && *message.fact.values == fact.values[1..]
        };
        has_only_async_rules && self.received(node, round).into_iter().any(carries_fact)
    }
}
