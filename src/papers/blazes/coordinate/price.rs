//! Estimates the price of a plan before it is written as a program, and measures the cost of a run
//! afterwards.

use crate::coordinate::rewrite::{Acknowledge, Channels, Plan, Queue};
use dedalus::program::{LocatedFact, NodeId, Program, RelationId};
use semantics::budget::Budget;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use witness::run::{End, Policy, run};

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
}

impl Default for Prices {
    fn default() -> Self {
        Prices { messages: 1, rounds: 5, waits: 1 }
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
        let parts = [
            (self.messages, prices.messages),
            (self.rounds, prices.rounds),
            (self.waits, prices.waits),
        ];
        parts
            .iter()
            .fold(0u64, |total, (count, price)| total.saturating_add(count.saturating_mul(*price)))
    }

    fn plus(self, other: Price) -> Price {
        Price {
            messages: self.messages + other.messages,
            rounds: self.rounds + other.rounds,
            waits: self.waits + other.waits,
        }
    }
}

/// The number of nodes and messages, on which estimates are based.
#[derive(Debug, Clone)]
pub struct Load {
    nodes: u64,
    /// For each channel, the number of distinct messages of its relation in one simulated run.
    messages: Vec<u64>,
}

impl Load {
    /// Simulates one run in rounds, and counts its messages. If the run does not start to repeat
    /// itself within the budget, only the messages of its beginning are counted.
    pub fn of(program: &Program, channels: &Channels, budget: &Budget) -> Self {
        let mut sent: BTreeMap<RelationId, BTreeSet<(NodeId, LocatedFact)>> = BTreeMap::new();
        for record in run(program, Policy::Fifo, &short(program, budget)).records {
            for fact in record.sent {
                sent.entry(fact.fact.relation).or_default().insert((record.node, fact));
            }
        }
        let of_channel = |channel: &crate::coordinate::rewrite::Channel| {
            let relation = program.rules[channel.rule.0 as usize].head.relation;
            sent.get(&relation).map_or(0, BTreeSet::len) as u64
        };
        Load {
            nodes: program.nodes.len() as u64,
            messages: channels.channels.iter().map(of_channel).collect(),
        }
    }

    /// Estimates the price of sealing one channel.
    pub fn seal(&self, channel: usize, how: Acknowledge) -> Price {
        let all = self.nodes * self.nodes;
        match how {
            Acknowledge::Counts => Price { messages: all, rounds: 1, waits: 0 },
            Acknowledge::Messages => {
                Price { messages: all + self.messages[channel], rounds: 3, waits: 0 }
            }
        }
    }

    /// Estimates the price of a vote among channels that feed each other. The price covers
    /// acknowledgements, two rounds of questions and answers, and the announcement of the result.
    pub fn vote(&self, channels: &[usize]) -> Price {
        let messages: u64 = channels.iter().map(|&channel| self.messages[channel]).sum();
        Price { messages: messages + 5 * self.nodes, rounds: 7, waits: 0 }
    }

    /// Estimates the price of a rule that waits for one sender or for all nodes.
    pub fn point(&self, one_sender: bool) -> Price {
        Price { messages: 0, rounds: 0, waits: if one_sender { 1 } else { self.nodes } }
    }

    /// Estimates the price of a plan.
    pub fn plan(&self, channels: &Channels, plan: &Plan) -> Price {
        let carried = |chosen: &BTreeSet<usize>| {
            chosen.iter().map(|&channel| self.messages[channel]).sum::<u64>()
        };
        match plan {
            Plan::Nothing | Plan::Once(_) => Price::default(),
            Plan::Seals(sealing) => {
                let points = sealing
                    .points
                    .iter()
                    .map(|point| self.point(sealing.by_sender.contains(point)));
                let seals = sealing.channels.iter().map(|(&channel, &how)| self.seal(channel, how));
                let needed = channels.needed(sealing.points.iter().copied());
                let groups: BTreeSet<usize> =
                    needed.iter().filter_map(|&at| channels.channels[at].group).collect();
                let votes =
                    groups.into_iter().map(|group| self.vote(&channels.groups[group].channels));
                points.chain(seals).chain(votes).fold(Price::default(), Price::plus)
            }
            Plan::Order(chosen, Queue::Sender, _) => {
                Price { waits: carried(chosen), ..Price::default() }
            }
            Plan::Order(chosen, Queue::Sequencer, _) => Price {
                messages: carried(chosen) + self.nodes * chosen.len() as u64,
                rounds: 2,
                waits: carried(chosen) + self.nodes,
            },
        }
    }
}

/// Returns the message relations that `before` sends and the rewritten program `after` does not.
/// Each program is simulated for one run in rounds. The rewrite may give a message relation another
/// name, which is recognized here. The result is sorted by id.
///
/// A rewrite can silence a rule with `notin`: if inductive rules are read as deductive, the negated
/// fact may hold from the first step on.
pub fn silenced(
    before: &Program,
    channels: &Channels,
    after: &Program,
    budget: &Budget,
) -> Vec<RelationId> {
    let sent = |program: &Program| -> BTreeSet<String> {
        let records = run(program, Policy::Fifo, &short(program, budget)).records;
        let facts = records.iter().flat_map(|record| &record.sent);
        facts.map(|fact| program.relation(fact.fact.relation).name.clone()).collect()
    };
    let (own, rewritten) = (sent(before), sent(after));
    let heads: BTreeSet<RelationId> = channels
        .channels
        .iter()
        .map(|channel| before.rules[channel.rule.0 as usize].head.relation)
        .collect();
    let silent = |relation: &RelationId| {
        let written = &before.relation(*relation).name;
        let plain = written.replace(['.', '@', '?'], "_");
        let name = plain.trim_end_matches('_');
        let carries = |sent: &String| {
            let stem = sent.trim_end_matches('_');
            let stem = ["_msg", "_numbered", "_queued"]
                .iter()
                .find_map(|part| stem.strip_suffix(part))
                .unwrap_or(stem);
            let stem = stem.trim_end_matches('_');
            let number = stem.strip_prefix(name).and_then(|rest| rest.strip_prefix('_'));
            stem == name
                || sent == written
                || number.is_some_and(|number| number.parse::<usize>().is_ok())
        };
        own.contains(written) && !rewritten.iter().any(carries)
    };
    heads.into_iter().filter(silent).collect()
}

/// Returns whether messages get lost if each message of the chosen channels is sent only once. This
/// is so if a run sends the same fact several times and then stops sending it, as with two payments
/// of the same amount. A fact that is sent forever is only repeated, so nothing gets lost.
///
/// Also returns `true` if the simulated run does not start to repeat itself within the budget.
pub fn merges(
    program: &Program,
    channels: &Channels,
    chosen: &BTreeSet<usize>,
    budget: &Budget,
) -> bool {
    let End::Closed(lasso) = run(program, Policy::Fifo, &short(program, budget)).end else {
        return true;
    };
    let heads: BTreeSet<RelationId> = chosen
        .iter()
        .map(|&at| program.rules[channels.channels[at].rule.0 as usize].head.relation)
        .collect();
    let mut sent: BTreeMap<(NodeId, &LocatedFact), usize> = BTreeMap::new();
    let (stem, cycle) = lasso.records.split_at(lasso.stem);
    let messages = |records: &'_ [semantics::StepRecord]| -> Vec<(NodeId, LocatedFact)> {
        let sent = records
            .iter()
            .flat_map(|record| record.sent.iter().map(|fact| (record.node, fact.clone())));
        sent.filter(|(_, fact)| heads.contains(&fact.fact.relation)).collect()
    };
    let forever: BTreeSet<(NodeId, LocatedFact)> = messages(cycle).into_iter().collect();
    let before = messages(stem);
    for (node, fact) in before.iter().filter(|message| !forever.contains(message)) {
        *sent.entry((*node, fact)).or_default() += 1;
    }
    sent.values().any(|&times| times > 1)
}

/// The cost of one simulated run in rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Measured {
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
pub fn measure(program: &Program, budget: &Budget) -> Option<Measured> {
    let End::Closed(lasso) = run(program, Policy::Fifo, &short(program, budget)).end else {
        return None;
    };
    let nodes = program.nodes.len().max(1);
    let (stem, cycle) = lasso.records.split_at(lasso.stem);
    let sent = |records: &[semantics::simulate::StepRecord]| {
        records.iter().map(|record| record.sent.len()).sum::<usize>()
    };
    let rounds_of_cycle = (cycle.len() / nodes).max(1);
    Some(Measured {
        messages: sent(stem),
        rounds: stem.len() / nodes,
        resent: sent(cycle).div_ceil(rounds_of_cycle),
    })
}

/// Limits the budget to 400 rounds. A run in rounds either starts to repeat itself early, or
/// usually never does.
fn short(program: &Program, budget: &Budget) -> Budget {
    const MAX_ROUNDS: usize = 400;
    let most = MAX_ROUNDS.saturating_mul(program.nodes.len().max(1));
    Budget { max_transitions: budget.max_transitions.min(most), ..budget.clone() }
}
