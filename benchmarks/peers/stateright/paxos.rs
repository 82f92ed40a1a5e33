//! Single-decree Paxos, as `generate paxos` writes it. There are P proposers, each with one ballot
//! and its own value. The A acceptors remember every ballot that they have accepted. Each step
//! delivers at most one message.

use stateright::{Model, Property};

/// The system with A acceptors and P proposers, at most 8 of each. Proposer p has the ballot p + 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Paxos<const A: usize, const P: usize>;

/// A global state.
///
/// A promise is a number: 1 + the highest ballot that the acceptor has accepted, or 1 if it has
/// accepted none. 0 means that there is no promise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct State<const A: usize, const P: usize> {
    /// The proposers that have sent their `prepare` requests.
    pub started: u8,
    /// For each proposer, the acceptors to which a `prepare` request is in flight.
    pub prepare: [u8; P],
    /// For each proposer and acceptor, the promise in flight.
    pub promise: [[u8; A]; P],
    /// For each proposer and acceptor, the promise that the proposer has received. Reset when the
    /// proposer proposes a value.
    pub granted: [[u8; A]; P],
    /// For each proposer, the value that it proposes, or 0 if it has not proposed one yet. Value v
    /// is the own value of proposer v − 1.
    pub value: [u8; P],
    /// For each proposer, the acceptors to which an `accept` request is in flight.
    pub accept: [u8; P],
    /// For each acceptor, the highest ballot that it has seen.
    pub floor: [u8; A],
    /// For each acceptor, the ballots that it has accepted.
    pub accepted: [u8; A],
}

/// A step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    /// This proposer sends a `prepare` request to all acceptors.
    Start(u8),
    /// This proposer's `prepare` request arrives at this acceptor.
    Prepare(u8, u8),
    /// This proposer receives the promise of this acceptor.
    Promise(u8, u8),
    /// This proposer's `accept` request arrives at this acceptor.
    Accept(u8, u8),
}

impl<const A: usize, const P: usize> State<A, P> {
    const ALL: u8 = u8::MAX >> (8 - A);

    /// Whether two different values are chosen.
    pub fn disagrees(&self) -> bool {
        let chosen = |ballot: usize| {
            self.accepted.iter().filter(|&set| set >> ballot & 1 > 0).count() > A / 2
        };
        let mut values = (0..P).filter(|&ballot| chosen(ballot)).map(|ballot| self.value[ballot]);
        let first = values.next();
        values.any(|value| Some(value) != first)
    }

    /// Returns the representative of all states that differ only in the names of acceptors: the one
    /// with sorted acceptors.
    pub fn representative(&self) -> Self {
        let column = |acceptor: usize| {
            let bits = |sets: [u8; P]| sets.map(|set| set >> acceptor & 1);
            (
                (
                    self.floor[acceptor],
                    self.accepted[acceptor],
                    bits(self.prepare),
                    bits(self.accept),
                ),
                (self.promise.map(|row| row[acceptor]), self.granted.map(|row| row[acceptor])),
            )
        };
        let mut order: [usize; A] = std::array::from_fn(|acceptor| acceptor);
        order.sort_unstable_by_key(|&acceptor| column(acceptor));
        let bits = |sets: [u8; P]| {
            sets.map(|set| {
                order.iter().enumerate().map(|(to, from)| (set >> from & 1) << to).sum::<u8>()
            })
        };
        Self {
            prepare: bits(self.prepare),
            promise: self.promise.map(|row| order.map(|from| row[from])),
            granted: self.granted.map(|row| order.map(|from| row[from])),
            accept: bits(self.accept),
            floor: order.map(|from| self.floor[from]),
            accepted: order.map(|from| self.accepted[from]),
            ..*self
        }
    }

    fn promised(&mut self, proposer: usize, acceptor: usize) {
        let promise = std::mem::take(&mut self.promise[proposer][acceptor]);
        if self.value[proposer] > 0 {
            return;
        }
        self.granted[proposer][acceptor] = promise;
        let granted = self.granted[proposer];
        if granted.iter().filter(|&&promise| promise > 0).count() > A / 2 {
            let top = granted.iter().max().map_or(0, |top| top - 1);
            self.value[proposer] =
                if top == 0 { proposer as u8 + 1 } else { self.value[top as usize - 1] };
            self.accept[proposer] = Self::ALL;
            self.granted[proposer] = [0; A];
        }
    }
}

impl<const A: usize, const P: usize> Model for Paxos<A, P> {
    type State = State<A, P>;
    type Action = Action;

    fn init_states(&self) -> Vec<Self::State> {
        vec![State {
            started: 0,
            prepare: [0; P],
            promise: [[0; A]; P],
            granted: [[0; A]; P],
            value: [0; P],
            accept: [0; P],
            floor: [0; A],
            accepted: [0; A],
        }]
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Action>) {
        for proposer in 0..P {
            let p = proposer as u8;
            if state.started >> p & 1 == 0 {
                actions.push(Action::Start(p));
            }
            for acceptor in 0..A {
                let a = acceptor as u8;
                if state.prepare[proposer] >> a & 1 > 0 {
                    actions.push(Action::Prepare(p, a));
                }
                if state.promise[proposer][acceptor] > 0 {
                    actions.push(Action::Promise(p, a));
                }
                if state.accept[proposer] >> a & 1 > 0 {
                    actions.push(Action::Accept(p, a));
                }
            }
        }
    }

    fn next_state(&self, state: &Self::State, action: Action) -> Option<Self::State> {
        let mut next = *state;
        match action {
            Action::Start(p) => {
                next.started |= 1 << p;
                next.prepare[p as usize] = Self::State::ALL;
            }
            Action::Prepare(p, a) => {
                next.prepare[p as usize] &= !(1 << a);
                let (ballot, acceptor) = (p + 1, a as usize);
                if ballot >= state.floor[acceptor] {
                    next.floor[acceptor] = ballot;
                    let last = u8::BITS - state.accepted[acceptor].leading_zeros();
                    next.promise[p as usize][acceptor] = last as u8 + 1;
                }
            }
            Action::Promise(p, a) => next.promised(p as usize, a as usize),
            Action::Accept(p, a) => {
                next.accept[p as usize] &= !(1 << a);
                let (ballot, acceptor) = (p + 1, a as usize);
                if ballot >= state.floor[acceptor] {
                    next.floor[acceptor] = ballot;
                    next.accepted[acceptor] |= 1 << p;
                }
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("no two values are chosen", |_, state: &Self::State| {
            !state.disagrees()
        })]
    }
}
