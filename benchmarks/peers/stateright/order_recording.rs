//! *Order-recording*: a receiver remembers the order in which messages arrive.
//!
//! Node c sends n messages in its first local step. In each step, node s receives any subset of the
//! messages in flight. With the empty subset, the step is idle. If s has seen x but not y, it
//! records `before(x, y)` forever. So each ordered partition of the messages leads to a different
//! outcome.
//!
//! Let F be the number of ordered partitions of n messages. Then there are 2F + 1 states and 6F + 1
//! transitions, including those from a state to itself.

use stateright::{Model, Property};

/// The maximum number of messages. The relation `before` then fills the 64 bits of
/// [`State::before`].
pub const MAX_MESSAGES: u8 = 8;

/// The lowest bit of each byte.
const LANES: u64 = 0x0101_0101_0101_0101;
/// Bit i of byte i, for each i.
const DIAGONAL: u64 = 0x8040_2010_0804_0201;

/// The system with a fixed number of messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OrderRecording {
    all: u8,
}

/// A global state. A set of messages is a mask in which bit i stands for message i.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct State {
    /// The relation `before`. Byte x is the set of all y with `before(x, y)`.
    pub before: u64,
    /// The messages that s has seen.
    pub seen: u8,
    /// The messages in flight.
    pub in_flight: u8,
    /// Whether c has taken its first step.
    pub sent: bool,
}

/// A local step of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    /// A step of c. The first one sends all messages, and the others are idle.
    Sender,
    /// A step of s, which receives this subset of the messages in flight.
    Receiver(u8),
}

impl OrderRecording {
    /// Creates the system with this number of messages. Returns `None` if the number is not between
    /// 1 and [`MAX_MESSAGES`].
    pub fn new(messages: u8) -> Option<Self> {
        (1..=MAX_MESSAGES)
            .contains(&messages)
            .then(|| Self { all: u8::MAX >> (MAX_MESSAGES - messages) })
    }

    fn receive(&self, state: &State, delivered: u8) -> State {
        let seen = state.seen | delivered;
        State {
            before: state.before | product(seen, self.all & !seen),
            seen,
            in_flight: state.in_flight & !delivered,
            sent: state.sent,
        }
    }
}

impl Model for OrderRecording {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State { before: 0, seen: 0, in_flight: 0, sent: false }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.push(Action::Sender);
        let mut delivered = state.in_flight;
        loop {
            actions.push(Action::Receiver(delivered));
            if delivered == 0 {
                break;
            }
            delivered = (delivered - 1) & state.in_flight;
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let next = match action {
            Action::Sender if state.sent => *state,
            Action::Sender => State { in_flight: self.all, sent: true, ..*state },
            Action::Receiver(delivered) => self.receive(state, delivered),
        };
        Some(next)
    }

    /// Returns a property that is always true. Without any property, the checker stops immediately.
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("explore everything", |_, _| true)]
    }
}

/// Returns the relation `left` × `right`, without branches. Byte x is `right` if x is in `left`,
/// and 0 otherwise.
fn product(left: u8, right: u8) -> u64 {
    let spread = (u64::from(left) * LANES) & DIAGONAL;
    let rows = ((spread + (u64::MAX - (LANES << 7))) >> 7) & LANES;
    rows * u64::from(right)
}
