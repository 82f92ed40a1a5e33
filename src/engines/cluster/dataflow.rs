//! The timely dataflow that carries letters between workers.
//!
//! Each command gets one reply from each recipient, and letters from one worker to another keep
//! their order. So a worker knows what the next letter of each other worker contains.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;
use timely::container::CapacityContainerBuilder;
use timely::dataflow::InputHandle;
use timely::dataflow::channels::pact::Exchange;
use timely::dataflow::operators::generic::Operator as _;

/// A serialized message between workers, whose type the receiver must know.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Letter {
    value: ByteBuf,
}

impl Letter {
    pub(crate) fn new(value: &impl Serialize) -> Self {
        let value = postcard::to_vec(value).expect("internal error: a value that cannot be sent");
        Letter { value: value.into() }
    }

    pub(crate) fn value<T: DeserializeOwned>(&self) -> T {
        postcard::from_bytes(&self.value).expect("internal error: workers are out of step")
    }
}

/// A sender, an addressee and a letter.
type Envelope = (usize, usize, Letter);

/// The maximum time that a waiting worker sleeps before it checks its connections.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The access of one worker to the dataflow.
pub(crate) struct Mailbox<'w> {
    worker: &'w mut timely::worker::Worker,
    input: InputHandle<u64, CapacityContainerBuilder<Vec<Envelope>>>,
    /// The unread letters of each worker.
    unread: Rc<RefCell<Vec<VecDeque<Letter>>>>,
}

impl<'w> Mailbox<'w> {
    /// Builds the dataflow. All workers must do this.
    pub(crate) fn new(worker: &'w mut timely::worker::Worker) -> Self {
        let unread = Rc::new(RefCell::new(vec![VecDeque::new(); worker.peers()]));
        let arrived = Rc::clone(&unread);
        let mut input = InputHandle::new();

        worker.dataflow(|scope| {
            let by_addressee = Exchange::new(|&(_, to, _): &Envelope| to as u64);
            input.to_stream(scope).sink(by_addressee, "receive", move |(input, _)| {
                input.for_each(|_, envelopes: &mut Vec<Envelope>| {
                    for (from, _, letter) in envelopes.drain(..) {
                        arrived.borrow_mut()[from].push_back(letter);
                    }
                });
            });
        });
        Mailbox { worker, input, unread }
    }

    /// The number of this worker.
    pub(crate) fn me(&self) -> usize {
        self.worker.index()
    }

    /// The number of workers in all processes.
    pub(crate) fn workers(&self) -> usize {
        self.worker.peers()
    }

    /// Sends each letter to the worker whose number it is paired with.
    pub(crate) fn send(&mut self, letters: impl IntoIterator<Item = (usize, Letter)>) {
        let me = self.me();
        for (to, letter) in letters {
            if to == me {
                self.unread.borrow_mut()[me].push_back(letter);
            } else {
                self.input.send((me, to, letter));
            }
        }
        // Timely holds back a few records until their epoch ends.
        self.input.advance_to(self.input.time() + 1);
        self.worker.step();
    }

    /// Waits for the next letter of a worker.
    pub(crate) fn receive(&mut self, from: usize) -> Letter {
        let mut wait = Duration::ZERO;
        while self.unread.borrow()[from].is_empty() {
            self.worker.step_or_park(Some(wait));
            wait = POLL_INTERVAL;
        }
        self.unread.borrow_mut()[from].pop_front().expect("the loop ends with a letter")
    }
}
