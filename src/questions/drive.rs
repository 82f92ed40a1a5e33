//! Executes runs of a model on real code. The library's module `drive` has an example.

// For maintainers, from the adapter up:
//   adapter    the trait and its requests and replies, which are also the JSON protocol
//   values     converts facts to JSON and back
//   script     a run of the model as *handlers*, each of which becomes a request
//   wire       pairs real messages with the model's, and keeps them while they are in flight
//   timing     whether a step sees a relation as it is in the reply before or after it
//   scope      which properties can be judged from what the adapter reports
//   monitor    evaluates these on the real state
//   execution  takes one script through the adapter
//   playback   the model as an adapter, to see whether a counterexample can show at all
//   judgment   whether the replies in a run are enough to judge a property
//   sampling, witnesses, shrinking   the three sources of scripts
//   question   the loop over the runs, and its result

mod adapter;
mod execution;
mod failure;
pub mod json;
mod judgment;
mod knowledge;
mod monitor;
mod overlap;
mod playback;
pub mod question;
mod sampling;
mod scope;
mod script;
mod shrinking;
mod timing;
mod values;
pub mod view;
mod wire;
mod witnesses;

pub use crate::keywords::DriveVerdict;
pub use adapter::{Adapter, AdapterError, Event, Message, Reply, Setup};
