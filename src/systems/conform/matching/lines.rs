//! The log as the search reads it: with interned facts, indexed by node, and ranked in the order in
//! which its lines probably happened.

use dedalus::program::{ConnectionPart, Fact, NodeId, Program, RelationId};
use rustc_hash::FxHashMap;
use semantics::facts::SortedFacts as _;
use semantics::log::{LoggedFault, LoggedStep};
use std::collections::BTreeSet;
use std::ops::Index;
use stepper::eval::store::{FactId, FactTable};

/// The index of a line in the whole log.
pub(super) type LineIndex = u32;

/// An addressee, and the fact that is sent to it.
pub(super) type Message = (NodeId, FactId);

/// A [`LoggedStep`] with interned facts. Fields with the same name mean the same.
#[derive(Debug)]
pub(super) struct Line {
    pub node: NodeId,
    /// With `--ordered`, this many lines from the start of the log must be explained before this
    /// one.
    pub required_prefix: usize,
    /// The search tries lines with lower ranks first.
    pub rank: u32,
    /// The inputs that are events.
    pub events: Vec<FactId>,
    /// If the line has an input that is not an event, the *offers* of it: one fact for each `may`
    /// or `must` rule that could have provided it. The step must take one entry of this list, where
    /// `None` stands for taking no offer.
    pub offers: Vec<Option<FactId>>,
    pub received: Option<Vec<FactId>>,
    pub sent: Vec<Message>,
    /// This includes the helper for `disconnected`, if the line has that field.
    pub holds: Vec<FactId>,
    pub has_disconnected: bool,
    /// The relations that the line lists in full, with their facts.
    pub state: Vec<(RelationId, Vec<FactId>)>,
    pub timers: Option<BTreeSet<FactId>>,
    pub ending: Option<LoggedFault>,
    /// Whether the line says nothing except that the node restarts or crashes.
    pub is_only_ending: bool,
}

impl Line {
    fn new(
        program: &Program,
        log: &[LoggedStep],
        step: &LoggedStep,
        facts: &mut FactTable,
    ) -> Line {
        let input_rules = |relation: RelationId| {
            program.environment.inputs.iter().filter(move |rule| rule.relation == relation)
        };
        let (offered, events): (Vec<&Fact>, Vec<&Fact>) =
            step.input.iter().partition(|fact| input_rules(fact.relation).next().is_some());
        let events = intern_all(facts, events);
        let offers = match offered[..] {
            [] => vec![None],
            [fact] => input_rules(fact.relation)
                .map(|rule| Some(facts.intern_row(rule.offer, &fact.values)))
                .collect(),
            // A step takes at most one offer, so nothing can explain this line.
            _ => Vec::new(),
        };

        // A restart or crash on its own may belong to the node's previous step, so it does not wait
        // for other nodes.
        let is_only_ending = step.is_only_ending();
        let required_prefix = if is_only_ending {
            0
        } else {
            log.partition_point(|earlier| earlier.last_line() < step.first_line())
        };

        let state =
            step.state.relations.iter().map(|&relation| {
                (relation, intern_all(facts, step.state.facts.of_relation(relation)))
            });
        let event = program.shared_helper(ConnectionPart::Event).zip(step.disconnected);
        let event = event.map(|(event, peer)| Fact::unary(event, program.node_value(peer)));
        Line {
            has_disconnected: event.is_some(),
            state: state.collect(),
            timers: step
                .state
                .timers
                .as_ref()
                .map(|timers| BTreeSet::from_iter(intern_all(facts, timers))),
            node: step.node,
            required_prefix,
            rank: 0,
            events,
            offers,
            received: step.received.as_ref().map(|received| intern_all(facts, received)),
            sent: step.sent.iter().map(|sent| (sent.node, facts.intern(&sent.fact))).collect(),
            holds: intern_all(facts, step.holds.iter().chain(&event)),
            ending: step.ending,
            is_only_ending,
        }
    }

    /// Returns whether it has anything under `holds`, `state` or `timers`.
    pub(super) fn describes_facts(&self) -> bool {
        !self.holds.is_empty() || !self.state.is_empty() || self.timers.is_some()
    }

    fn received_messages(&self) -> impl Iterator<Item = Message> {
        self.received.iter().flatten().map(|&fact| (self.node, fact))
    }
}

fn intern_all<'f>(table: &mut FactTable, facts: impl IntoIterator<Item = &'f Fact>) -> Vec<FactId> {
    facts.into_iter().map(|fact| table.intern(fact)).collect()
}

#[derive(Debug)]
pub(super) struct Lines {
    all: Vec<Line>,
    /// For each node, its lines in order. An index into such a list is a *position*.
    by_node: Vec<Vec<LineIndex>>,
    /// For each message, the positions at which its addressee receives it, once per copy.
    receipts: FxHashMap<Message, Vec<u32>>,
    /// For each node, whether a line of it has `disconnected`.
    pub lists_disconnects: Vec<bool>,
}

impl Index<LineIndex> for Lines {
    type Output = Line;

    fn index(&self, index: LineIndex) -> &Line {
        &self.all[index as usize]
    }
}

/// The logged copies of one message, part way through the ranking.
#[derive(Default)]
struct Copies {
    in_flight: usize,
    unsent: usize,
}

impl Lines {
    pub(super) fn new(program: &Program, log: &[LoggedStep], facts: &mut FactTable) -> Lines {
        let mut lines = Lines {
            all: Vec::new(),
            by_node: vec![Vec::new(); program.nodes.len()],
            receipts: FxHashMap::default(),
            lists_disconnects: vec![false; program.nodes.len()],
        };
        for (index, step) in (0..).zip(log) {
            let line = Line::new(program, log, step, facts);
            let position = lines.by_node[line.node].len() as u32;
            for message in line.received_messages() {
                lines.receipts.entry(message).or_default().push(position);
            }
            lines.lists_disconnects[line.node] |= line.has_disconnected;
            lines.by_node[line.node].push(index);
            lines.all.push(line);
        }
        lines.assign_ranks();
        lines
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the line at this position among those of a node.
    pub(super) fn of_node(&self, node: NodeId, position: u32) -> Option<LineIndex> {
        self.by_node[node].get(position as usize).copied()
    }

    /// Returns the restart or crash at this position, provided that its line says nothing else.
    pub(super) fn bare_ending(&self, node: NodeId, position: u32) -> Option<LoggedFault> {
        let line = &self[self.of_node(node, position)?];
        if line.is_only_ending { line.ending } else { None }
    }

    /// Returns how many copies of a message a node receives after its first `explained` lines.
    pub(super) fn awaited_copies(&self, node: NodeId, explained: u32, fact: FactId) -> u32 {
        let Some(positions) = self.receipts.get(&(node, fact)) else { return 0 };
        let received = positions.partition_point(|&position| position < explained);
        (positions.len() - received) as u32
    }

    /// Ranks the lines by a topological sort of happens-before, as far as the log reveals it: each
    /// node keeps its order, and a message is sent before it arrives. The order of the log breaks
    /// ties and cycles.
    fn assign_ranks(&mut self) {
        let mut copies: FxHashMap<Message, Copies> = FxHashMap::default();
        for &message in self.all.iter().flat_map(|line| &line.sent) {
            copies.entry(message).or_default().unsent += 1;
        }

        let mut positions = vec![0; self.by_node.len()];
        let mut rank = 0;
        while let Some(index) = self.next_to_rank(&positions, &copies) {
            let line = &mut self.all[index as usize];
            line.rank = rank;
            rank += 1;
            positions[line.node] += 1;

            for message in line.received_messages() {
                if let Some(copies) = copies.get_mut(&message) {
                    copies.in_flight = copies.in_flight.saturating_sub(1);
                }
            }
            for message in &line.sent {
                if let Some(copies) = copies.get_mut(message) {
                    copies.in_flight += 1;
                    copies.unsent -= 1;
                }
            }
        }
    }

    /// Chooses among the lines at `positions`, preferring those that wait for no message.
    fn next_to_rank(
        &self,
        positions: &[u32],
        copies: &FxHashMap<Message, Copies>,
    ) -> Option<LineIndex> {
        let candidates = || {
            NodeId::enumerate(positions)
                .filter_map(|(node, &position)| self.of_node(node, position))
        };
        let is_sent_later = |message| {
            copies.get(&message).is_some_and(|copies| copies.in_flight == 0 && copies.unsent > 0)
        };
        let ready =
            candidates().filter(|&index| !self[index].received_messages().any(is_sent_later));
        ready.min().or_else(|| candidates().min())
    }
}
