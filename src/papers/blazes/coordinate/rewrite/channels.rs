//! Finds what may need coordination: messages, and rules that read incomplete relations.
//!
//! A **channel** is an async rule that sends messages. Timers are no channels.
//!
//! **When is a relation complete at a node?** Its facts come from static facts, from events of the
//! node, and from channels that flow into it *locally*. To find these channels, follow deductive
//! and inductive rules backward, up to the first async rule on each path. The relation is complete
//! when these channels are complete at the node, and all events of the node have been given.
//!
//! **When is a channel complete at a node?** Each sender must have sent all its messages, and they
//! must have arrived. A sender has sent all its messages if the relations in the body of the async
//! rule are complete at the sender. Channels on a cycle of the dependency graph wait for each
//! other, so they end together ([`Group`]).
//!
//! A **point** is a rule that negates or aggregates a relation, or reads its final value with
//! `exact`, if the relation is not complete from the first step on.

use analysis::{Dependencies, Sign};
use dedalus::program::{InitialFact, Kind, Program, RelationId, RuleId, RuleKind, When};
use std::collections::{BTreeMap, BTreeSet};

/// What must end before a relation is complete at a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Awaits {
    /// The channels that must be complete, as indexes into [`Channels::channels`].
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
pub struct Channel {
    /// The async rule.
    pub rule: RuleId,
    /// What must end before a sender has sent all messages of the channel. Channels of the same
    /// group are not included.
    pub awaits: Awaits,
    /// The index of the channel's group in [`Channels::groups`], if its messages can lead to more
    /// messages of the channel.
    pub group: Option<usize>,
}

/// Channels that feed each other, and so end together.
#[derive(Debug, Clone)]
pub struct Group {
    /// The channels, as indexes into [`Channels::channels`].
    pub channels: Vec<usize>,
    /// What must end before these channels can end. Channels of the group itself are not included.
    pub awaits: Awaits,
}

/// A rule that negates or aggregates relations that are not complete from the first step on, or
/// reads their final values.
#[derive(Debug, Clone)]
pub struct Point {
    /// The rule.
    pub rule: RuleId,
    /// These relations with what they wait for, sorted by id.
    pub reads: Vec<(RelationId, Awaits)>,
}

/// The channels, groups and points of a program.
#[derive(Debug, Clone)]
pub struct Channels {
    /// All channels, in the order of their rules.
    pub channels: Vec<Channel>,
    /// All groups, sorted by their first channel.
    pub groups: Vec<Group>,
    /// All points, in the order of their rules.
    pub points: Vec<Point>,
}

impl Channels {
    /// Finds the channels, groups and points of a program. The time is quadratic in the number of
    /// relations.
    pub fn of(program: &Program, dependencies: &Dependencies) -> Self {
        let given = given_as_events(program);
        let by_rule: BTreeMap<RuleId, usize> = (0..program.rules.len() as u32)
            .map(RuleId)
            .filter(|id| program.rules[id.0 as usize].kind == RuleKind::Async)
            .filter(|id| program.is_message(program.rules[id.0 as usize].head.relation))
            .zip(0..)
            .collect();
        let mut heading: Vec<Vec<RuleId>> = vec![Vec::new(); program.relations.len()];
        for (id, rule) in (0..).map(RuleId).zip(&program.rules) {
            heading[rule.head.relation.0 as usize].push(id);
        }
        let local: Vec<Awaits> = (0..program.relations.len() as u32)
            .map(|id| flows_into(program, &given, &by_rule, &heading, RelationId(id)))
            .collect();
        let on_cycle = |rule: &dedalus::program::Rule| {
            rule.reads().any(|read| dependencies.on_cycle(read, rule.head.relation))
        };
        let mut groups: Vec<Group> = Vec::new();
        let mut group_of: BTreeMap<usize, usize> = BTreeMap::new();
        let mut channels = Vec::new();
        for (&id, &index) in &by_rule {
            let rule = &program.rules[id.0 as usize];
            let mut awaits = Awaits::default();
            rule.reads().for_each(|read| awaits.join(&local[read.0 as usize]));
            let group = on_cycle(rule).then(|| {
                let component = dependencies.component(rule.head.relation);
                let group = *group_of.entry(component).or_insert(groups.len());
                if group == groups.len() {
                    groups.push(Group { channels: Vec::new(), awaits: Awaits::default() });
                }
                groups[group].channels.push(index);
                groups[group].awaits.join(&awaits);
                group
            });
            channels.push(Channel { rule: id, awaits, group });
        }
        for group in &mut groups {
            for member in &group.channels {
                group.awaits.channels.remove(member);
            }
        }
        for channel in &mut channels {
            if let Some(group) = channel.group {
                channel.awaits = groups[group].awaits.clone();
            }
        }
        let points = points(dependencies, &local);
        Channels { channels, groups, points }
    }

    /// Returns the indexes of the channels that must be sealed so that `points` can wait. This
    /// includes the channels for which other channels wait.
    pub fn needed(&self, points: impl IntoIterator<Item = usize>) -> BTreeSet<usize> {
        let mut stack: Vec<usize> =
            points.into_iter().flat_map(|point| self.points[point].awaits().channels).collect();
        let mut needed = BTreeSet::new();
        while let Some(channel) = stack.pop() {
            if needed.insert(channel) {
                let channel = &self.channels[channel];
                stack.extend(&channel.awaits.channels);
                stack.extend(
                    channel.group.into_iter().flat_map(|group| &self.groups[group].channels),
                );
            }
        }
        needed
    }

    /// Returns whether the channel can be complete only after the events of its senders are over.
    pub fn awaits_events(&self, channel: usize) -> bool {
        self.channels[channel].awaits.events
    }
}

impl Point {
    /// Returns everything for which the rule must wait.
    pub fn awaits(&self) -> Awaits {
        let mut awaits = Awaits::default();
        self.reads.iter().for_each(|(_, more)| awaits.join(more));
        awaits
    }
}

/// Returns for each relation whether its facts are given as events, in the files or in other
/// instances. Indexed by [`RelationId`].
pub fn given_as_events(program: &Program) -> Vec<bool> {
    let mut given: Vec<bool> =
        program.relations.iter().map(|relation| relation.kind == Kind::Event).collect();
    let late = |fact: &&InitialFact| {
        matches!(fact.when, When::Step(_)) && !program.relation(fact.fact.relation).normalised
    };
    for fact in program.facts.iter().filter(late) {
        given[fact.fact.relation.0 as usize] = true;
    }
    given
}

/// Returns what must end before `relation` is complete at a node.
fn flows_into(
    program: &Program,
    given: &[bool],
    channels: &BTreeMap<RuleId, usize>,
    heading: &[Vec<RuleId>],
    relation: RelationId,
) -> Awaits {
    let mut awaits = Awaits::default();
    let mut seen = vec![false; program.relations.len()];
    let mut stack = vec![relation];
    while let Some(relation) = stack.pop() {
        if std::mem::replace(&mut seen[relation.0 as usize], true) {
            continue;
        }
        awaits.events |= given[relation.0 as usize];
        for id in &heading[relation.0 as usize] {
            match channels.get(id) {
                Some(&channel) => {
                    awaits.channels.insert(channel);
                }
                None => stack.extend(program.rules[id.0 as usize].reads()),
            }
        }
    }
    awaits
}

fn points(dependencies: &Dependencies, local: &[Awaits]) -> Vec<Point> {
    let mut found: BTreeMap<RuleId, BTreeSet<RelationId>> = BTreeMap::new();
    for (read, _, dependency) in dependencies.edges() {
        if dependency.sign != Sign::Positive && !local[read.0 as usize].is_empty() {
            found.entry(dependency.rule).or_default().insert(read);
        }
    }
    let with_awaits = |relations: BTreeSet<RelationId>| {
        relations
            .into_iter()
            .map(|relation| (relation, local[relation.0 as usize].clone()))
            .collect()
    };
    found
        .into_iter()
        .map(|(rule, relations)| Point { rule, reads: with_awaits(relations) })
        .collect()
}
