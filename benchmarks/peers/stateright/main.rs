//! Explores a model with Stateright on one thread, and prints its states and transitions.
//!
//! We wrote the models as an experienced user would: their states are bit masks, not relations.

mod order_recording;
mod paxos;
mod two_phase_commit;

use clap::{Parser, ValueEnum};
use order_recording::OrderRecording;
use paxos::Paxos;
use stateright::{Checker, Model};
use std::fmt::Debug;
use std::hash::Hash;
use two_phase_commit::TwoPhaseCommit;

#[derive(Parser)]
struct Arguments {
    system: System,
    /// The number of messages, proposers or resource managers
    size: u8,
    search: Search,
}

#[derive(Clone, Copy, ValueEnum)]
enum System {
    OrderRecording,
    Paxos,
    TwoPhaseCommit,
}

#[derive(Clone, Copy, ValueEnum)]
enum Search {
    /// Stores the parent of each state
    BreadthFirst,
    /// Stores only fingerprints of states
    DepthFirst,
    /// Depth first, with one of all states that differ only in names
    Symmetry,
}

fn main() {
    let Arguments { system, size, search } = Arguments::parse();
    match (system, size) {
        (System::OrderRecording, _) => {
            explore(OrderRecording::new(size).expect("1 to 8 messages"), Clone::clone, search);
        }
        (System::TwoPhaseCommit, _) => {
            let model = TwoPhaseCommit::new(size).expect("1 to 16 managers");
            explore(model, two_phase_commit::State::representative, search);
        }
        (System::Paxos, 2) => explore(Paxos::<3, 2>, paxos::State::representative, search),
        (System::Paxos, 3) => explore(Paxos::<3, 3>, paxos::State::representative, search),
        (System::Paxos, _) => panic!("Paxos has 2 or 3 proposers"),
    }
}

fn explore<M>(model: M, representative: fn(&M::State) -> M::State, search: Search)
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Clone + Debug + PartialEq + Send + Sync + 'static,
    M::Action: Clone + Debug + PartialEq,
{
    let builder = model.checker();
    match search {
        Search::BreadthFirst => print_counts(builder.spawn_bfs().join()),
        Search::DepthFirst => print_counts(builder.spawn_dfs().join()),
        Search::Symmetry => print_counts(builder.symmetry_fn(representative).spawn_dfs().join()),
    }
}

fn print_counts<M: Model<State: Clone + Debug + PartialEq, Action: Clone + Debug + PartialEq>>(
    checker: impl Checker<M>,
) {
    checker.assert_properties();
    // `state_count` counts all successors, and the initial state.
    println!("{} {}", checker.unique_state_count(), checker.state_count() - 1);
}
