//! A log with facts as numbers, and the order in which its lines are tried.

use dedalus::program::{Fact, NodeId, Program};
use explorer::eval::store::{FactId, FactTable};
use rustc_hash::FxHashMap;
use semantics::log::{Ending, LoggedStep};

/// A logged step.
#[derive(Debug)]
pub(super) struct Line {
    pub node: NodeId,
    /// The number of logged steps that end before this one starts.
    pub earlier: usize,
    /// Its place in the order in which the search tries to take the logged steps.
    pub rank: u32,
    pub events: Vec<FactId>,
    /// The offers of `may` rules of which the step must take one. `None` stands for a step that
    /// takes no offer.
    pub offers: Vec<Option<FactId>>,
    pub received: Option<Vec<FactId>>,
    pub sent: Vec<(NodeId, FactId)>,
    pub holds: Vec<FactId>,
    pub ending: Option<Ending>,
    pub is_only_ending: bool,
}

#[derive(Debug)]
pub(super) struct Lines {
    pub all: Vec<Line>,
    /// For each node, its logged steps in order.
    by_node: Vec<Vec<u32>>,
    /// For each copy of a message that arrives, the position of its step among those of the node.
    receipts: FxHashMap<(NodeId, FactId), Vec<u32>>,
}

impl Lines {
    pub fn new(program: &Program, log: &[LoggedStep], facts: &mut FactTable) -> Lines {
        let mut lines = Lines {
            all: Vec::new(),
            by_node: vec![Vec::new(); program.nodes.len()],
            receipts: FxHashMap::default(),
        };
        for (index, step) in (0..).zip(log) {
            let rules = |fact: &Fact| {
                let relation = fact.relation;
                program.environment.inputs.iter().filter(move |rule| rule.relation == relation)
            };
            let (offered, events): (Vec<&Fact>, Vec<&Fact>) =
                step.input.iter().partition(|fact| rules(fact).next().is_some());
            let earlier = log.partition_point(|other| other.line() < step.first_line());
            let line = Line {
                node: step.node,
                earlier: if step.is_only_ending() { 0 } else { earlier },
                rank: 0,
                events: events.into_iter().map(|fact| facts.intern(fact)).collect(),
                offers: match offered[..] {
                    [] => vec![None],
                    [fact] => rules(fact)
                        .map(|rule| Some(facts.intern_row(rule.offer, &fact.values)))
                        .collect(),
                    _ => Vec::new(),
                },
                received: step
                    .received
                    .as_ref()
                    .map(|all| all.iter().map(|fact| facts.intern(fact)).collect()),
                sent: step
                    .sent
                    .iter()
                    .map(|message| (message.node, facts.intern(&message.fact)))
                    .collect(),
                holds: step.holds.iter().map(|fact| facts.intern(fact)).collect(),
                ending: step.ending,
                is_only_ending: step.is_only_ending(),
            };
            let own = &mut lines.by_node[step.node];
            for &fact in line.received.iter().flatten() {
                lines.receipts.entry((step.node, fact)).or_default().push(own.len() as u32);
            }
            own.push(index);
            lines.all.push(line);
        }
        lines.rank();
        lines
    }

    /// Returns the logged step of a node that follows its first `done` ones.
    pub fn of_node(&self, node: NodeId, done: u32) -> Option<u32> {
        self.by_node[node].get(done as usize).copied()
    }

    /// Returns how many copies of a message a node receives after its first `done` logged steps.
    pub fn awaited(&self, node: NodeId, done: u32, fact: FactId) -> u32 {
        let positions = self.receipts.get(&(node, fact)).map_or(&[][..], Vec::as_slice);
        (positions.len() - positions.partition_point(|&position| position < done)) as u32
    }

    /// Puts the logged steps into an order that is likely for a run. It keeps the order of each
    /// node, and each message is sent before it arrives, as far as the log says both. Otherwise, it
    /// is the order of the log.
    fn rank(&mut self) {
        // For each message, the copies in flight and those that are not sent yet.
        let mut copies: FxHashMap<(NodeId, FactId), [usize; 2]> = FxHashMap::default();
        for &message in self.all.iter().flat_map(|line| &line.sent) {
            copies.entry(message).or_default()[1] += 1;
        }
        let mut done = vec![0; self.by_node.len()];
        for rank in 0..self.all.len() as u32 {
            let next =
                || self.by_node.iter().zip(&done).filter_map(|(own, &done)| own.get(done).copied());
            let is_ready = |&index: &u32| {
                let line = &self.all[index as usize];
                line.received
                    .iter()
                    .flatten()
                    .all(|&fact| !matches!(copies.get(&(line.node, fact)), Some(&[0, unsent]) if unsent > 0))
            };
            let Some(index) = next().filter(is_ready).min().or_else(|| next().min()) else { break };
            let line = &mut self.all[index as usize];
            line.rank = rank;
            done[line.node] += 1;
            for &fact in line.received.iter().flatten() {
                copies
                    .entry((line.node, fact))
                    .and_modify(|[in_flight, _]| *in_flight = in_flight.saturating_sub(1));
            }
            for &message in &line.sent {
                copies.entry(message).and_modify(|counts| *counts = [counts[0] + 1, counts[1] - 1]);
            }
        }
    }
}
