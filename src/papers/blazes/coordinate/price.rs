//! Estimates the price of a plan before it is written as a program, and measures the cost of a run
//! afterwards. Both use a *run in rounds*, in which the nodes take turns
//! ([`SchedulingPolicy::Fifo`]).
//!
//! A *channel* is an async rule that sends messages, and *sealing* it lets each node find out when
//! it has received all of the channel's messages.

use super::declarations::GuaranteePrices;
use crate::coordinate::rewrite::{
    ChannelGraph, CoordinationPlan, QueueSite, RuleChannel, SealMethod, Sealing,
};
use dedalus::program::{FaultLimits, LocatedFact, NodeId, Program, RelationId};
use machine::{SchedulingPolicy, SimulationEnd, run};
use semantics::StepRecord;
use semantics::budget::Budget;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The prices of one message, one round and one wait. The user chooses the unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Prices {
    /// The price of a message.
    pub messages: u64,
    /// The price of a round, in which a message has to wait for another message.
    pub rounds: u64,
    /// The price of a wait: a rule waits for one node, or a message waits for its turn.
    pub waits: u64,
    /// The prices of declarations, which are compared only with each other.
    pub guarantees: GuaranteePrices,
}

impl Default for Prices {
    fn default() -> Self {
        Prices { messages: 1, rounds: 5, waits: 1, guarantees: GuaranteePrices::default() }
    }
}

/// The estimated cost of a plan, in addition to the cost of the program itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Price {
    /// The number of additional messages.
    pub messages: u64,
    /// The number of additional rounds.
    pub rounds: u64,
    /// The number of nodes that rules wait for, plus the number of messages that wait for their
    /// turn.
    pub waits: u64,
}

impl Price {
    /// Returns the sum in the unit of `prices`.
    pub fn total(self, prices: Prices) -> u64 {
        let messages = self.messages.saturating_mul(prices.messages);
        let rounds = self.rounds.saturating_mul(prices.rounds);
        let waits = self.waits.saturating_mul(prices.waits);
        messages.saturating_add(rounds).saturating_add(waits)
    }

    fn plus(self, other: Price) -> Price {
        Price {
            messages: self.messages + other.messages,
            rounds: self.rounds + other.rounds,
            waits: self.waits + other.waits,
        }
    }
}

/// Estimates prices from the numbers of nodes and messages.
#[derive(Debug, Clone)]
pub(super) struct CostModel {
    nodes: u64,
    /// For each channel, the number of distinct messages of its relation in one simulated run.
    messages: Vec<u64>,
}

impl CostModel {
    /// The price of a rule that waits for one sender.
    pub(crate) const WAIT_FOR_SENDER: Price = Price { messages: 0, rounds: 0, waits: 1 };

    /// Simulates one run in rounds, and counts its messages. If the run does not start to repeat
    /// itself within the budget, only the messages of its beginning are counted.
    pub(super) fn new(program: &Program, channels: &ChannelGraph, budget: &Budget) -> Self {
        let mut sent: BTreeMap<RelationId, BTreeSet<(NodeId, LocatedFact)>> = BTreeMap::new();
        for record in
            run(program, SchedulingPolicy::Fifo, &simulation_budget(program, budget)).records
        {
            for fact in record.sent {
                sent.entry(fact.fact.relation).or_default().insert((record.node, fact));
            }
        }

        let count =
            |channel: &RuleChannel| sent.get(&channel.relation).map_or(0, BTreeSet::len) as u64;
        CostModel {
            nodes: program.nodes.len() as u64,
            messages: channels.channels.iter().map(count).collect(),
        }
    }

    /// Estimates the price of sealing one channel.
    pub(super) fn seal(&self, channel: usize, method: SealMethod) -> Price {
        let announcements = self.nodes * self.nodes;
        match method {
            SealMethod::Counts => Price { messages: announcements, rounds: 1, waits: 0 },
            SealMethod::Acknowledgements => {
                Price { messages: announcements + self.messages[channel], rounds: 3, waits: 0 }
            }
        }
    }

    /// Estimates the price of a vote among channels that feed each other. The price covers
    /// acknowledgements, two rounds of questions and answers, and the announcement of the result.
    pub(super) fn vote(&self, channels: &[usize]) -> Price {
        let messages: u64 = channels.iter().map(|&channel| self.messages[channel]).sum();
        // Each node accounts for two questions, two answers and the result.
        Price { messages: messages + 5 * self.nodes, rounds: 7, waits: 0 }
    }

    /// Estimates the price of a rule that waits for all nodes.
    pub(crate) fn wait_for_all(&self) -> Price {
        Price { messages: 0, rounds: 0, waits: self.nodes }
    }

    /// Estimates the price of a plan.
    pub(super) fn plan(&self, channels: &ChannelGraph, plan: &CoordinationPlan) -> Price {
        match plan {
            CoordinationPlan::Once(_) => Price::default(),
            CoordinationPlan::Seals(sealing) => self.sealing(channels, sealing),
            CoordinationPlan::Order(chosen, site, _) => self.queue(chosen, *site),
        }
    }

    fn sealing(&self, channels: &ChannelGraph, sealing: &Sealing) -> Price {
        let waits = sealing.points.iter().map(|point| {
            if sealing.by_sender.contains(point) {
                Self::WAIT_FOR_SENDER
            } else {
                self.wait_for_all()
            }
        });
        let seals = sealing.channels.iter().map(|(&channel, &method)| self.seal(channel, method));

        let sealed = channels.awaited_by(&sealing.points);
        let groups: BTreeSet<usize> =
            sealed.iter().filter_map(|&channel| channels.channels[channel].group).collect();
        let votes = groups.into_iter().map(|group| self.vote(&channels.groups[group].channels));

        waits.chain(seals).chain(votes).fold(Price::default(), Price::plus)
    }

    fn queue(&self, chosen: &BTreeSet<usize>, site: QueueSite) -> Price {
        let queued: u64 = chosen.iter().map(|&channel| self.messages[channel]).sum();
        match site {
            QueueSite::Sender => Price { waits: queued, ..Price::default() },
            QueueSite::Sequencer => {
                let announcements = self.nodes * chosen.len() as u64;
                Price { messages: queued + announcements, rounds: 2, waits: queued + self.nodes }
            }
        }
    }
}

/// Returns the relations of the messages that the rewritten program `after` loses, sorted by id.
///
/// We compare what arrives in one run in rounds of each program. A plan may suppress a message that
/// only a race produces, so a message counts as lost if it also arrives in each of some random runs
/// of `before`, or if nothing of its relation arrives any more.
pub(super) fn silenced(
    before: &Program,
    channels: &ChannelGraph,
    after: &Program,
    budget: &Budget,
) -> Vec<RelationId> {
    const RANDOM_RUNS: u64 = 32;
    // If a random run could lose a message, any message would seem to depend on a race.
    let before = &Program { faults: FaultLimits::default(), ..before.clone() };
    let messages = BTreeSet::from_iter(channels.channels.iter().map(|channel| channel.relation));
    let names = BTreeSet::from_iter(messages.iter().map(|&id| before.relation(id).name.as_str()));
    let facts_in_run = |program: &Program, policy| {
        let mut facts = BTreeSet::new();
        for record in run(program, policy, &simulation_budget(program, budget)).records {
            for fact in &record.derived {
                if let Some(&name) = names.get(program.relation(fact.relation).name.as_str()) {
                    facts.insert((name, program.show_fact(record.node, fact)));
                }
            }
        }
        facts
    };

    let arrived = facts_in_run(after, SchedulingPolicy::Fifo);
    let mut lost = &facts_in_run(before, SchedulingPolicy::Fifo) - &arrived;
    let is_silent = |name: &str| arrived.iter().all(|(other, _)| *other != name);
    for seed in 0..RANDOM_RUNS {
        if lost.iter().all(|(name, _)| is_silent(name)) {
            break;
        }
        let in_other_run = facts_in_run(before, SchedulingPolicy::Seeded(seed));
        lost.retain(|message| is_silent(message.0) || in_other_run.contains(message));
    }
    messages
        .into_iter()
        .filter(|&id| lost.iter().any(|(name, _)| *name == before.relation(id).name))
        .collect()
}

/// Returns whether messages get lost if each message of the chosen channels is sent only once. This
/// is so if a run sends the same fact several times and then stops sending it, as with two payments
/// of the same amount. A fact that is sent forever is only repeated, so nothing gets lost.
///
/// Also returns `true` if the simulated run does not start to repeat itself within the budget.
pub(crate) fn sending_once_loses_copies(
    program: &Program,
    channels: &ChannelGraph,
    chosen: &BTreeSet<usize>,
    budget: &Budget,
) -> bool {
    let SimulationEnd::Closed(lasso) =
        run(program, SchedulingPolicy::Fifo, &simulation_budget(program, budget)).end
    else {
        return true;
    };
    let (stem, cycle) = lasso.records.split_at(lasso.stem);
    let sent_forever: BTreeSet<_> = sent_messages(cycle).collect();
    let relations: BTreeSet<RelationId> =
        chosen.iter().map(|&channel| channels.channels[channel].relation).collect();

    let mut seen = BTreeSet::new();
    for (sender, fact) in sent_messages(stem) {
        if !relations.contains(&fact.fact.relation) || sent_forever.contains(&(sender, fact)) {
            continue;
        }
        if !seen.insert((sender, fact)) {
            return true;
        }
    }
    false
}

/// Iterates over the messages that these steps send, each with its sender.
fn sent_messages(records: &[StepRecord]) -> impl Iterator<Item = (NodeId, &LocatedFact)> {
    records.iter().flat_map(|record| record.sent.iter().map(|fact| (record.node, fact)))
}

/// The cost of one simulated run in rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MeasuredRun {
    /// The number of messages before the run starts to repeat itself.
    pub messages: usize,
    /// The number of rounds before the run starts to repeat itself. Each node takes one step in
    /// each round.
    pub rounds: usize,
    /// The number of messages in each later round, forever.
    pub resent: usize,
}

/// Simulates one run in rounds and measures it. Returns `None` if it does not start to repeat
/// itself within the budget.
pub(super) fn measure(program: &Program, budget: &Budget) -> Option<MeasuredRun> {
    let SimulationEnd::Closed(lasso) =
        run(program, SchedulingPolicy::Fifo, &simulation_budget(program, budget)).end
    else {
        return None;
    };
    let nodes = program.nodes.len().max(1);
    let (stem, cycle) = lasso.records.split_at(lasso.stem);
    let rounds_of_cycle = (cycle.len() / nodes).max(1);
    Some(MeasuredRun {
        messages: sent_messages(stem).count(),
        rounds: stem.len() / nodes,
        resent: sent_messages(cycle).count().div_ceil(rounds_of_cycle),
    })
}

/// Limits the budget to 400 rounds. A run in rounds either starts to repeat itself early, or
/// usually never does.
fn simulation_budget(program: &Program, budget: &Budget) -> Budget {
    const MAX_ROUNDS: usize = 400;
    let max_steps = MAX_ROUNDS.saturating_mul(program.nodes.len().max(1));
    Budget { max_transitions: budget.max_transitions.min(max_steps), ..budget.clone() }
}
