//! The state of a system with connections, and what a step does to all but its node's own facts.

use crate::oracles::mixed::evaluate::{Facts, Local, Step};
use crate::oracles::mixed::program::{Fact, Faults, Links, Node, Program};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A peer, and the number of a connection to it.
pub(super) type Connection = (Node, u8);

/// What happens in a step.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Event {
    Idle,
    /// A timer, or the fact of a `must` rule.
    Local(Fact),
    /// A message that travels on no connection.
    Datagram(Fact),
    Read(Connection, Fact),
    Disconnect(Node),
    /// The node stops reading a connection that its peer has given up.
    Stop(Connection),
    /// The node is told about a connection that it has stopped reading.
    Tell(Connection),
    LearnOfCrash(Node),
    /// A write to this crashed peer repeats `disconnected`.
    Refusal(Node),
}

impl Event {
    pub(super) fn fact(&self) -> Option<&Fact> {
        match self {
            Event::Local(fact) | Event::Datagram(fact) | Event::Read(_, fact) => Some(fact),
            _ => None,
        }
    }
}

/// What a node has of its connections to one peer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct End {
    newest: u8,
    /// The connections that it has stopped reading, including the closed ones.
    unread: BTreeSet<u8>,
    closed: BTreeSet<u8>,
    /// The connections that the peer has given up.
    broken: BTreeSet<u8>,
    knows_of_crash: bool,
    is_refused: bool,
    /// For each connection, what the steps of the peer have written on it.
    streams: BTreeMap<u8, VecDeque<Facts>>,
    /// The open requests of this node, sorted.
    requests: Vec<Request>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Request {
    number: u8,
    fact: Fact,
    phase: Phase,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Phase {
    Sent,
    /// The peer has handled it, but `while` has not been false since.
    Owed,
    /// It is open until this many more messages have been read.
    Answered(usize),
    /// The peer has forgotten it, or a part of its answer is lost.
    Hopeless,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct State {
    pub locals: Vec<Local>,
    pub crashed: BTreeSet<Node>,
    pub left: Faults,
    /// By the node, which is running, and its peer.
    ends: BTreeMap<(Node, Node), End>,
    /// Sorted, with an element for each copy.
    datagrams: Vec<Fact>,
}

impl State {
    pub(super) fn initial(program: &Program, links: &Links) -> State {
        let directions = links.pairs.iter().flat_map(|&[a, b]| [(a, b), (b, a)]);
        State {
            locals: (0..program.nodes).map(Local::initial).collect(),
            crashed: BTreeSet::new(),
            left: program.faults,
            ends: directions.map(|pair| (pair, End::default())).collect(),
            datagrams: Vec::new(),
        }
    }

    pub(super) fn running(&self) -> impl Iterator<Item = Node> {
        (0..self.locals.len()).filter(|node| !self.crashed.contains(node))
    }

    fn ends_of(&self, node: Node) -> impl Iterator<Item = (Node, &End)> {
        self.ends.range((node, 0)..(node + 1, 0)).map(|(&(_, peer), end)| (peer, end))
    }

    fn end(&mut self, node: Node, peer: Node) -> &mut End {
        self.ends.get_mut(&(node, peer)).expect("the nodes are connected")
    }

    pub(super) fn has_open_request(&self, timer: &Fact) -> bool {
        let mut requests = self.ends_of(timer.node).flat_map(|(_, end)| &end.requests);
        requests.any(|request| request.fact.values == timer.values)
    }

    /// Returns what the network can do to a node.
    pub(super) fn network_events(&self, links: &Links, node: Node) -> Vec<Event> {
        let datagrams = BTreeSet::from_iter(self.datagrams.iter().filter(|it| it.node == node));
        let mut events = Vec::from_iter(datagrams.into_iter().cloned().map(Event::Datagram));
        for (peer, end) in self.ends_of(node) {
            let is_read = |number: &u8| {
                !end.unread.contains(number) && (!links.are_exclusive || *number == end.newest)
            };
            for (&number, stream) in end.streams.iter().filter(|(number, _)| is_read(number)) {
                events.extend(stream[0].iter().map(|it| Event::Read((peer, number), it.clone())));
            }
            if self.left.disconnects > 0 && is_read(&end.newest) {
                events.push(Event::Disconnect(peer));
            }

            let mut broken = end.broken.clone();
            if end.knows_of_crash {
                broken.extend(0..=end.newest);
            }
            events.extend(broken.into_iter().filter(is_read).map(|it| Event::Stop((peer, it))));
            events.extend(end.unread.difference(&end.closed).map(|&it| Event::Tell((peer, it))));
            if self.crashed.contains(&peer) && !end.knows_of_crash {
                events.push(Event::LearnOfCrash(peer));
            }
            events.extend(end.is_refused.then_some(Event::Refusal(peer)));
        }
        events
    }

    /// Does what comes before the rules of a step. Returns the connection about which the step gets
    /// `disconnected`.
    pub(super) fn begin_step(
        &mut self,
        links: &Links,
        node: Node,
        event: &Event,
    ) -> Option<Connection> {
        if self.locals[node].has_restarted() {
            self.recover(node);
        }
        let stopped = match *event {
            Event::Datagram(ref fact) => {
                let copy = self.datagrams.binary_search(fact).expect("it is in flight");
                self.datagrams.remove(copy);
                return None;
            }
            Event::Read(connection, ref fact) => {
                self.read(node, connection, fact);
                return None;
            }
            Event::Idle | Event::Local(_) | Event::LearnOfCrash(_) => return None,
            Event::Refusal(peer) => {
                self.end(node, peer).is_refused = false;
                return Some((peer, self.end(node, peer).newest));
            }
            Event::Tell(connection) => {
                self.close(node, connection);
                return Some(connection);
            }
            Event::Disconnect(peer) => {
                self.left.disconnects -= 1;
                let connection = (peer, self.end(node, peer).newest);
                self.give_up(node, connection);
                connection
            }
            Event::Stop(connection) => connection,
        };

        self.stop_reading(node, stopped);
        links.awaits.is_none().then(|| {
            self.close(node, stopped);
            stopped
        })
    }

    fn recover(&mut self, node: Node) {
        let mut open = Vec::new();
        for (peer, end) in self.ends_of(node) {
            let numbers = (0..=end.newest).filter(|number| !end.closed.contains(number));
            open.extend(numbers.map(|number| (peer, number)));
        }
        for connection in open {
            self.give_up(node, connection);
            self.stop_reading(node, connection);
            self.close(node, connection);
        }
    }

    fn give_up(&mut self, node: Node, (peer, number): Connection) {
        if let Some(other) = self.ends.get_mut(&(peer, node))
            && !other.unread.contains(&number)
        {
            other.broken.insert(number);
        }
    }

    fn stop_reading(&mut self, node: Node, (peer, number): Connection) {
        let end = self.end(node, peer);
        end.newest = end.newest.max(number);
        end.unread.insert(number);
        end.broken.remove(&number);
        end.streams.remove(&number);
        end.requests.retain(|request| request.number != number);
    }

    fn close(&mut self, node: Node, (peer, number): Connection) {
        let end = self.end(node, peer);
        end.closed.insert(number);
        end.newest = end.newest.max(number + u8::from(!end.knows_of_crash));
        self.forget_debts(node, peer, |request| request.number == number);
    }

    fn forget_debts(&mut self, node: Node, asker: Node, is_affected: impl Fn(&Request) -> bool) {
        let Some(end) = self.ends.get_mut(&(asker, node)) else { return };
        for request in end.requests.iter_mut().filter(|it| it.phase == Phase::Owed) {
            if is_affected(request) {
                request.phase = Phase::Hopeless;
            }
        }
    }

    fn read(&mut self, node: Node, (peer, number): Connection, fact: &Fact) {
        let end = self.end(node, peer);
        end.newest = end.newest.max(number);
        let stream = end.streams.get_mut(&number).expect("a message is in flight");
        stream[0].remove(fact);
        stream.retain(|written| !written.is_empty());
        end.streams.retain(|_, stream| !stream.is_empty());

        for request in end.requests.iter_mut().filter(|request| request.number == number) {
            if let Phase::Answered(left) = &mut request.phase {
                *left -= 1;
            }
        }
        end.requests.retain(|request| request.phase != Phase::Answered(0));
    }

    /// Returns the connection on which a step writes to each peer.
    pub(super) fn written_connections(&self, node: Node, event: &Event) -> Vec<Connection> {
        let choose = |(peer, end): (Node, &End)| match *event {
            Event::Read(read, _) if read.0 == peer => read,
            _ => (peer, end.newest),
        };
        self.ends_of(node).map(choose).collect()
    }

    /// Does what comes after the rules of a step. A crash loses the messages in `lost`.
    pub(super) fn end_step(
        &mut self,
        links: &Links,
        node: Node,
        event: &Event,
        writes: &[Connection],
        step: &Step,
        lost: &Facts,
    ) {
        let is_datagram = |fact: &&Fact| {
            writes.iter().all(|&(peer, _)| peer != fact.node) && !self.crashed.contains(&fact.node)
        };
        let datagrams = Vec::from_iter(step.sent.difference(lost).filter(is_datagram).cloned());
        self.datagrams.extend(datagrams);
        self.datagrams.sort();

        for &(peer, number) in writes {
            let written = Facts::from_iter(step.sent.iter().filter(|it| it.node == peer).cloned());
            self.write(links, node, (peer, number), &written, lost);
            let torn = (!written.is_disjoint(lost)).then_some(number);
            self.answer(links, node, peer, event, step, torn);
        }
        if let Event::LearnOfCrash(peer) = *event {
            self.end(node, peer).knows_of_crash = true;
        }
        self.ends.values_mut().for_each(|end| end.requests.sort());
    }

    fn write(
        &mut self,
        links: &Links,
        node: Node,
        (peer, number): Connection,
        written: &Facts,
        lost: &Facts,
    ) {
        let end = self.end(node, peer);
        end.is_refused |= end.knows_of_crash && end.closed.contains(&number) && !written.is_empty();
        if let Some(awaits) = links.awaits
            && !end.unread.contains(&number)
        {
            let asked = written.iter().filter(|fact| fact.relation == awaits.request).cloned();
            end.requests.extend(asked.map(|fact| Request { number, fact, phase: Phase::Sent }));
        }

        let arriving = written - lost;
        if let Some(other) = self.ends.get_mut(&(peer, node))
            && !other.unread.contains(&number)
            && !arriving.is_empty()
        {
            other.streams.entry(number).or_default().push_back(arriving);
        }
    }

    /// Advances the requests of `asker` that a step handles or no longer owes. Its crash has lost a
    /// message on the connection `torn`.
    fn answer(
        &mut self,
        links: &Links,
        node: Node,
        asker: Node,
        event: &Event,
        step: &Step,
        torn: Option<u8>,
    ) {
        let (Some(awaits), Some(end)) = (links.awaits, self.ends.get_mut(&(asker, node))) else {
            return;
        };
        let answered = |number| match end.streams.get(&number) {
            _ if torn == Some(number) => Phase::Hopeless,
            stream => Phase::Answered(stream.into_iter().flatten().map(Facts::len).sum()),
        };

        for request in end.requests.iter_mut().filter(|request| request.phase == Phase::Owed) {
            let relation = awaits.condition.expect("only `while` leaves a request owed");
            if !step.derived.contains(&Fact { relation, ..request.fact.clone() }) {
                request.phase = answered(request.number);
            }
        }
        let is_handled = |request: &&mut Request| {
            request.phase == Phase::Sent
                && *event == Event::Read((asker, request.number), request.fact.clone())
        };
        if let Some(request) = end.requests.iter_mut().find(is_handled) {
            let is_owed = awaits.condition.is_some();
            request.phase = if is_owed { Phase::Owed } else { answered(request.number) };
        }
        end.requests.retain(|request| request.phase != Phase::Answered(0));
    }

    pub(super) fn restart(mut self, node: Node) -> State {
        self.left.restarts -= 1;
        for peer in Vec::from_iter(self.ends_of(node).map(|(peer, _)| peer)) {
            self.end(node, peer).is_refused = false;
            self.forget_debts(node, peer, |_| true);
        }
        self
    }

    pub(super) fn crash(mut self, node: Node) -> State {
        self.left.crashes -= 1;
        self.crashed.insert(node);
        self.ends.retain(|&(owner, _), _| owner != node);
        self.datagrams.retain(|message| message.node != node);
        self
    }

    /// Returns the states in which the crash of a node hides from its peers any of the connections
    /// that it has given up since the state `before`.
    pub(super) fn without_news(self, before: &State, node: Node) -> Vec<State> {
        let mut news = Vec::new();
        for (&pair, end) in self.ends.iter().filter(|((_, peer), _)| *peer == node) {
            news.extend(end.broken.difference(&before.ends[&pair].broken).map(|&it| (pair, it)));
        }
        let mut states = vec![self];
        for ((peer, _), number) in news {
            for mut state in states.clone() {
                state.end(peer, node).broken.remove(&number);
                states.push(state);
            }
        }
        states
    }
}
