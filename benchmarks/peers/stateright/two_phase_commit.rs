//! Two-phase commit, as Gray and Lamport describe it (*Consensus on transaction commit*, 2006, §4).
//!
//! A resource manager may prepare or abort on its own. The transaction manager may commit when all
//! resource managers have prepared, and may abort before that. A message stays readable forever, so
//! the set of sent messages only grows.

use stateright::{Model, Property};

/// The maximum number of resource managers. The masks have this number of bits.
pub const MAX_MANAGERS: u8 = 16;

/// The system with a fixed number of resource managers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TwoPhaseCommit {
    managers: u8,
}

/// The decision of the transaction manager. With the decision, it also sends the message about it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Decision {
    /// There is no decision yet.
    Open,
    /// The transaction commits.
    Commit,
    /// The transaction aborts.
    Abort,
}

/// A global state. A set of resource managers is a mask. A manager in none of the first three sets
/// is still working.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct State {
    /// The managers that have prepared, and have neither committed nor aborted.
    pub prepared: u16,
    /// The managers that have committed.
    pub committed: u16,
    /// The managers that have aborted.
    pub aborted: u16,
    /// The managers that have sent the message that they are prepared.
    pub sent: u16,
    /// The managers whose message the transaction manager has received.
    pub read: u16,
    /// The decision of the transaction manager.
    pub decision: Decision,
}

/// A step that changes the state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    /// The transaction manager receives the message that this manager is prepared.
    Read(u8),
    /// The transaction manager commits.
    Commit,
    /// The transaction manager aborts.
    Abort,
    /// This manager prepares, and sends a message about it.
    Prepare(u8),
    /// This manager aborts on its own.
    Refuse(u8),
    /// This manager follows the decision of the transaction manager.
    Follow(u8),
}

impl TwoPhaseCommit {
    /// Creates the system with this number of resource managers. Returns `None` if it is not
    /// between 1 and [`MAX_MANAGERS`].
    pub fn new(managers: u8) -> Option<Self> {
        (1..=MAX_MANAGERS).contains(&managers).then_some(Self { managers })
    }

    fn all(&self) -> u16 {
        u16::MAX >> (MAX_MANAGERS - self.managers)
    }
}

impl State {
    /// Returns the representative of all states that differ only in the names of resource managers.
    pub fn representative(&self) -> Self {
        let sets = [self.prepared, self.committed, self.aborted, self.sent, self.read];
        let mut managers = [0u8; MAX_MANAGERS as usize];
        for (at, manager) in managers.iter_mut().enumerate() {
            *manager =
                sets.iter().enumerate().map(|(bit, set)| ((set >> at & 1) as u8) << bit).sum();
        }
        // Managers that do not exist are in no set. The descending order keeps them behind the
        // others.
        managers.sort_unstable_by(|a, b| b.cmp(a));
        let set = |bit: u8| {
            (0..).zip(managers).map(|(at, manager)| u16::from(manager >> bit & 1) << at).sum()
        };
        Self {
            prepared: set(0),
            committed: set(1),
            aborted: set(2),
            sent: set(3),
            read: set(4),
            ..*self
        }
    }
}

impl Model for TwoPhaseCommit {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State {
            prepared: 0,
            committed: 0,
            aborted: 0,
            sent: 0,
            read: 0,
            decision: Decision::Open,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.decision == Decision::Open {
            actions.push(Action::Abort);
            if state.read == self.all() {
                actions.push(Action::Commit);
            }
        }
        for manager in 0..self.managers {
            let bit = 1 << manager;
            if state.decision == Decision::Open && state.sent & !state.read & bit > 0 {
                actions.push(Action::Read(manager));
            }
            if (state.prepared | state.committed | state.aborted) & bit == 0 {
                actions.push(Action::Prepare(manager));
                actions.push(Action::Refuse(manager));
            }
            let followed = match state.decision {
                Decision::Open => u16::MAX,
                Decision::Commit => state.committed,
                Decision::Abort => state.aborted,
            };
            if followed & bit == 0 {
                actions.push(Action::Follow(manager));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = *state;
        match action {
            Action::Read(manager) => next.read |= 1 << manager,
            Action::Commit => next.decision = Decision::Commit,
            Action::Abort => next.decision = Decision::Abort,
            Action::Prepare(manager) => {
                next.prepared |= 1 << manager;
                next.sent |= 1 << manager;
            }
            Action::Refuse(manager) => next.aborted |= 1 << manager,
            Action::Follow(manager) => {
                let bit = 1 << manager;
                next.prepared &= !bit;
                next.committed &= !bit;
                next.aborted &= !bit;
                match state.decision {
                    Decision::Open => return None,
                    Decision::Commit => next.committed |= bit,
                    Decision::Abort => next.aborted |= bit,
                }
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("nobody commits while another aborts", |_, state: &State| {
            state.committed == 0 || state.aborted == 0
        })]
    }
}
