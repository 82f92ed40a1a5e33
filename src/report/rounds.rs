//! Runs in synchronous rounds. The terminal has its own [picture](crate::picture) of them, whereas
//! pages and SVG show them as traces.

use crate::words::listed;
use dedalus::program::{Fact, Kind, NodeId, Program, RuleKind};
use semantics::rounds::specification::{CrashMode, FaultSet};
use semantics::rounds::{Run, Sent};
use std::borrow::Cow;
use std::collections::BTreeMap;
use witness::trace::{Effect, Row, Section, Trace};

/// The number of facts that one list in a row shows. The others are counted.
const MAX_FACTS: usize = 24;

/// A run in synchronous rounds.
#[derive(Debug, Clone)]
pub struct RecordedRounds<'a> {
    /// What the run shows.
    pub title: String,
    /// The run.
    pub run: &'a Run,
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
    /// Returns a row for each round and each node at which something happens, and at least one for
    /// each round. A row is highlighted if that node does something else in the same round of
    /// `other`.
    pub fn trace(&self, program: &Program, other: Option<&Self>) -> Trace {
        let mut rows = Vec::new();
        let mut labels = BTreeMap::new();
        for round in 0..self.run.rounds.len() {
            let previous: BTreeMap<NodeId, String> = std::mem::take(&mut labels);
            for node in program.node_ids() {
                let mut received = self.received(node, round);
                let mut effects = self.effects(program, node, round);
                let differs =
                    other.is_some_and(|other| other.effects(program, node, round) != effects);
                let is_last_chance = labels.is_empty() && program.node_ids().last() == Some(node);
                if received.is_empty() && effects.is_empty() && !is_last_chance {
                    continue;
                }
                let nothing =
                    if self.has_stopped(node, round) { "has stopped" } else { "no change" };
                effects.extend(effects.is_empty().then(|| (Effect::Plain, nothing.to_string())));
                let facts = Vec::from_iter(
                    received.iter().map(|message| program.show_fact(node, &message.fact)),
                );
                let gets = if facts.is_empty() {
                    String::new()
                } else {
                    format!(" gets {}", listed(&facts, MAX_FACTS))
                };
                received.dedup_by_key(|message| message.from);
                labels.insert(node, label(round, labels.len()));
                let lost =
                    self.messages(round).filter(|message| message.from == node && message.lost);
                rows.push(Row {
                    label: labels[&node].clone(),
                    node: node.0 as usize,
                    trigger: format!("in round {}{gets}", round + 1),
                    senders: received
                        .iter()
                        .map(|message| previous[&message.from].clone())
                        .collect(),
                    lost_to: lost.map(|message| message.to.0 as usize).collect(),
                    effects,
                    is_cited: differs,
                    ..Row::default()
                });
            }
        }
        let nodes = program.node_ids().map(|node| program.show_node(node)).collect();
        let section = Section { title: self.title.clone(), rows, ..Section::default() };
        Trace { nodes, sections: vec![section], ..Trace::default() }
    }

    /// Iterates over the messages between different nodes, apart from those of the last round,
    /// which nobody receives.
    pub(crate) fn messages(&self, round: usize) -> impl Iterator<Item = &Sent> {
        let sent = self.run.rounds[round].sent.iter();
        sent.filter(move |message| message.from != message.to && round + 1 < self.run.rounds.len())
    }

    fn received(&self, node: NodeId, round: usize) -> Vec<&Sent> {
        let sent = round.checked_sub(1).into_iter().flat_map(|before| self.messages(before));
        sent.filter(|message| message.to == node && !message.lost && !self.has_stopped(node, round))
            .collect()
    }

    pub(crate) fn crashes(&self, node: NodeId, round: usize) -> bool {
        self.faults.crashes().any(|crash| crash.node == node && crash.time == round as u64 + 1)
    }

    pub(crate) fn has_stopped(&self, node: NodeId, round: usize) -> bool {
        self.crash_mode == CrashMode::Stops && self.faults.crashed(node, round as u64 + 1)
    }

    /// Whether a fact is a message of this round that no rule stores, so that the trigger of its
    /// row says all about it.
    fn is_only_received(&self, program: &Program, node: NodeId, round: usize, fact: &Fact) -> bool {
        let mut rules = program
            .rules
            .iter()
            .chain(&program.synchronous)
            .filter(|rule| rule.head.relation == fact.relation);
        let brings = |sent: &&Sent| {
            sent.fact.relation == fact.relation && *sent.fact.values == fact.values[1..]
        };
        rules.all(|rule| rule.kind == RuleKind::Async)
            && self.received(node, round).iter().any(brings)
    }

    fn effects(&self, program: &Program, node: NodeId, round: usize) -> Vec<(Effect, String)> {
        let rounds = &self.run.rounds;
        let is_shown = |fact: &&Fact| {
            let is_hidden = program.relation(fact.relation).kind == Kind::Static
                || program.helpers.contains(&fact.relation);
            fact.values[0] == program.node_value(node)
                && !is_hidden
                && !self.has_stopped(node, round)
        };
        let only_in = |one: usize, other: Option<usize>| {
            let mut facts = Vec::from_iter(rounds[one].derived.iter().filter(is_shown));
            facts.retain(|fact| other.is_none_or(|other| !rounds[other].derived.contains(fact)));
            facts.retain(|fact| !self.is_only_received(program, node, one, fact));
            Vec::from_iter(facts.into_iter().map(|fact| program.show_global_fact(fact)))
        };
        let sent = |lost: bool| {
            let own =
                self.messages(round).filter(|message| message.from == node && message.lost == lost);
            Vec::from_iter(own.map(|message| program.show_fact(message.to, &message.fact)))
        };
        let mut lists = vec![
            (Effect::Plain, "gains", only_in(round, round.checked_sub(1))),
            (Effect::Plain, "drops", only_in(round.saturating_sub(1), Some(round))),
            (Effect::Plain, "sends", sent(false)),
            (Effect::Fault, "LOST:", sent(true)),
        ];
        lists.retain(|(.., facts)| !facts.is_empty());
        let texts = lists
            .into_iter()
            .map(|(effect, lead, facts)| (effect, format!("{lead} {}", listed(&facts, MAX_FACTS))));
        self.crashes(node, round)
            .then(|| (Effect::Fault, "CRASHES".to_string()))
            .into_iter()
            .chain(texts)
            .collect()
    }
}
