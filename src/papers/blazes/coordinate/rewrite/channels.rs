//! Finds what may need coordination: messages, and rules that read incomplete relations.
//!
//! A **channel** is an async rule that sends messages. Timers are not channels.
//!
//! **When is a relation complete at a node?** Its facts come from static facts, from events of the
//! node, and from channels that flow into it *locally*. To find these channels, follow deductive
//! and inductive rules backward, up to the first async rule on each path. The relation is complete
//! when these channels are complete at the node, and all events of the node have been given.
//!
//! **When is a channel complete at a node?** Each sender must have sent all its messages, and they
//! must have arrived. A sender has sent all its messages if the relations in the body of the async
//! rule are complete at the sender. Channels on a cycle of the dependency graph wait for each
//! other, so they end together ([`ChannelGroup`]).
//!
//! A **point** (of order) is a rule that negates or aggregates a relation, or reads its final value
//! with `exact`, if the relation is not complete from the first step on.

use super::specification::Specification;
use classifier::{Dependencies, Sign};
use dedalus::graph::reachable;
use dedalus::program::{InitialFact, Program, RelationId, RelationKind, RuleId, RuleKind, When};
use std::collections::{BTreeMap, BTreeSet};

/// What must end before a relation is complete at a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Awaits {
    /// The channels that must be complete, as indexes into [`ChannelGraph::channels`].
    pub channels: BTreeSet<usize>,
    /// Whether the events of the node must be over.
    pub events: bool,
}

impl Awaits {
    /// Returns whether there is nothing to wait for. Then the relation is complete from the first
    /// step on.
    pub fn is_empty(&self) -> bool {
        self.channels.is_empty() && !self.events
    }

    fn join(&mut self, other: &Awaits) {
        self.channels.extend(&other.channels);
        self.events |= other.events;
    }
}

/// A channel: an async rule.
#[derive(Debug, Clone)]
pub struct RuleChannel {
    /// The async rule.
    pub rule: RuleId,
    /// The relation of its messages.
    pub relation: RelationId,
    /// What must end before a sender has sent all messages of the channel. Channels of the same
    /// group are not included.
    pub awaits: Awaits,
    /// The index of the channel's group in [`ChannelGraph::groups`], if its messages can lead to
    /// more messages of the channel.
    pub group: Option<usize>,
}

/// Channels that feed each other, and so end together.
#[derive(Debug, Clone)]
pub struct ChannelGroup {
    /// The channels, as indexes into [`ChannelGraph::channels`].
    pub channels: Vec<usize>,
    /// What must end before these channels can end. Channels of the group itself are not included.
    pub awaits: Awaits,
}

/// A rule that negates or aggregates relations that are not complete from the first step on, or
/// reads their final values.
#[derive(Debug, Clone)]
pub struct WaitPoint {
    /// The rule.
    pub rule: RuleId,
    /// These relations with what they wait for, sorted by id.
    pub reads: Vec<(RelationId, Awaits)>,
}

/// The channels, groups and points of a program.
#[derive(Debug, Clone)]
pub struct ChannelGraph {
    /// All channels, in the order of their rules.
    pub channels: Vec<RuleChannel>,
    /// All groups, sorted by their first channel.
    pub groups: Vec<ChannelGroup>,
    /// All points, in the order of their rules.
    pub points: Vec<WaitPoint>,
}

impl ChannelGraph {
    /// Finds the channels, groups and points of a program. The time is quadratic in the number of
    /// relations.
    pub fn new(program: &Program, dependencies: &Dependencies) -> Self {
        let mut channel_of_rule = BTreeMap::new();
        for (id, rule) in RuleId::enumerate(&program.rules) {
            if rule.kind == RuleKind::Async && program.is_message(rule.head.relation) {
                channel_of_rule.insert(id, channel_of_rule.len());
            }
        }
        let relation_awaits = awaits_by_relation(program, &channel_of_rule);

        let mut channels = Vec::new();
        for &id in channel_of_rule.keys() {
            let rule = &program.rules[id];
            let mut awaits = Awaits::default();
            for read in rule.reads() {
                awaits.join(&relation_awaits[read]);
            }
            channels.push(RuleChannel {
                rule: id,
                relation: rule.head.relation,
                awaits,
                group: None,
            });
        }

        let groups = form_groups(program, dependencies, &mut channels);
        // Making a property wait would hide its violations instead of preventing them.
        let mut points = find_points(dependencies, &relation_awaits);
        let specification = Specification::of(program);
        points.retain(|point| !specification.contains(&program.rules[point.rule]));
        ChannelGraph { channels, groups, points }
    }

    /// Maps the async rule of each chosen channel to the index of the channel.
    pub fn by_rule(&self, chosen: impl Iterator<Item = usize>) -> BTreeMap<RuleId, usize> {
        chosen.map(|channel| (self.channels[channel].rule, channel)).collect()
    }

    /// Returns the indexes of the channels that must be sealed so that `points` can wait. This
    /// includes the channels for which other channels wait.
    pub(crate) fn awaited_by(&self, points: &BTreeSet<usize>) -> BTreeSet<usize> {
        let awaited = points.iter().flat_map(|&point| self.points[point].awaits().channels);
        reachable(awaited, |channel| {
            let channel = &self.channels[channel];
            let grouped = channel.group.iter().flat_map(|&group| &self.groups[group].channels);
            channel.awaits.channels.iter().chain(grouped).copied()
        })
    }

    /// Returns whether the channel can be complete only after the events of its senders are over.
    pub(crate) fn awaits_events(&self, channel: usize) -> bool {
        self.channels[channel].awaits.events
    }
}

impl WaitPoint {
    /// Returns everything for which the rule must wait.
    pub(crate) fn awaits(&self) -> Awaits {
        let mut awaits = Awaits::default();
        for (_, relation_awaits) in &self.reads {
            awaits.join(relation_awaits);
        }
        awaits
    }
}

/// Returns for each relation whether its facts are given as events, in the files or in other
/// instances. Indexed by [`RelationId`].
pub(crate) fn given_as_events(program: &Program) -> Vec<bool> {
    let mut given: Vec<bool> =
        program.relations.iter().map(|relation| relation.kind == RelationKind::Event).collect();
    // Normalization has turned the `@1` facts of a `normalised` relation into static facts.
    let is_event = |fact: &&InitialFact| {
        matches!(fact.when, When::Step(_)) && !program.relation(fact.fact.relation).normalised
    };
    for fact in program.facts.iter().filter(is_event) {
        given[fact.fact.relation] = true;
    }
    given
}

/// Returns for each relation what must end before it is complete at a node.
fn awaits_by_relation(program: &Program, channel_of_rule: &BTreeMap<RuleId, usize>) -> Vec<Awaits> {
    let is_event = given_as_events(program);
    let mut rules_by_head: Vec<Vec<RuleId>> = vec![Vec::new(); program.relations.len()];
    for (id, rule) in RuleId::enumerate(&program.rules) {
        rules_by_head[rule.head.relation].push(id);
    }

    let local_reads = |relation: RelationId| {
        let local = rules_by_head[relation].iter().filter(|id| !channel_of_rule.contains_key(id));
        local.flat_map(|&id| program.rules[id].reads())
    };
    let search_backward = |start: RelationId| {
        let mut awaits = Awaits::default();
        for relation in reachable([start], local_reads) {
            awaits.events |= is_event[relation];
            let rules = rules_by_head[relation].iter();
            awaits.channels.extend(rules.filter_map(|id| channel_of_rule.get(id)));
        }
        awaits
    };
    program.relation_ids().map(search_backward).collect()
}

/// Groups the channels on cycles by their strongly connected component. Each member then awaits
/// what its whole group awaits.
fn form_groups(
    program: &Program,
    dependencies: &Dependencies,
    channels: &mut [RuleChannel],
) -> Vec<ChannelGroup> {
    let mut groups: Vec<ChannelGroup> = Vec::new();
    let mut group_of_component = BTreeMap::new();
    for (index, channel) in channels.iter_mut().enumerate() {
        let rule = &program.rules[channel.rule];
        if !rule.reads().any(|read| dependencies.on_cycle(read, channel.relation)) {
            continue;
        }
        let component = dependencies.component(channel.relation);
        let group = *group_of_component.entry(component).or_insert_with(|| {
            groups.push(ChannelGroup { channels: Vec::new(), awaits: Awaits::default() });
            groups.len() - 1
        });
        groups[group].channels.push(index);
        groups[group].awaits.join(&channel.awaits);
        channel.group = Some(group);
    }

    for group in &mut groups {
        for member in &group.channels {
            group.awaits.channels.remove(member);
        }
        for &member in &group.channels {
            channels[member].awaits = group.awaits.clone();
        }
    }
    groups
}

fn find_points(dependencies: &Dependencies, relation_awaits: &[Awaits]) -> Vec<WaitPoint> {
    let mut reads_by_rule: BTreeMap<RuleId, BTreeMap<RelationId, Awaits>> = BTreeMap::new();
    for (read, _, dependency) in dependencies.edges() {
        let awaits = &relation_awaits[read];
        if dependency.sign != Sign::Positive && !awaits.is_empty() {
            reads_by_rule.entry(dependency.rule).or_default().insert(read, awaits.clone());
        }
    }
    reads_by_rule
        .into_iter()
        .map(|(rule, reads)| WaitPoint { rule, reads: reads.into_iter().collect() })
        .collect()
}
