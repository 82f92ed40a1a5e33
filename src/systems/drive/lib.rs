//! Tests real code against the properties of a model, for `watershed drive`.
//!
//! The code leads: an [`Adapter`] says what each node sends and stores, and we schedule those
//! messages. The model supplies the nodes, the inputs and the goals, but its protocol rules decide
//! nothing unless the user asks them to follow. `docs/drive.md` has the contract, and the library's
//! module `drive` an example. Start reading at [`question::drive`].

// From the adapter up:
//   adapter    the trait and its requests and replies, which are also the JSON protocol
//   protocol   an adapter in another process
//   values     facts that do not depend on the symbols of the model
//   host       stores the bodies of messages, and reads replies
//   contract   the goals, what replies must list for them, and what cannot be judged
//   monitor    evaluates goals and guards on the replies
//   network    the messages in flight and the timers, and which of them can arrive
//   connections   which connections a node reads and writes, and how they end
//   execution  takes the steps of a run, and ends it with fair rounds
//   random, witnesses, shrinking   the three sources of steps
//   log        a run as a log, which the protocol rules can follow
//   vacuity    the goals that no run has put to the test
//   question   the loop over the runs, and the verdict
//   trace, view, json   the answer

mod adapter;
mod answer;
pub mod codes;
mod connections;
mod contract;
mod execution;
mod failure;
mod host;
pub mod json;
mod log;
mod monitor;
mod network;
pub mod protocol;
pub mod question;
mod random;
mod run;
mod shrinking;
mod trace;
mod vacuity;
mod values;
pub mod view;
mod witnesses;

pub use adapter::{Adapter, AdapterError, Event, Message, Reply, Setup};
use values::excerpt;

questions::keywords! {
    /// The verdict of `drive`.
    DriveVerdict {
        Agrees = "agrees",
        Differs = "differs",
        Violated = "violated",
        Diffluent = "diffluent",
        Inconclusive = "inconclusive",
        Vacuous = "vacuous",
    }
}
