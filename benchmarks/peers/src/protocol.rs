//! The command line of the program that explores a protocol with stateright.

use clap::{Parser, Subcommand};
use serde::Serialize;
use stateright::Model;
use std::hash::Hash;

use crate::explore::{Exploration, Search, explore, explore_up_to};
use crate::paxos::{self, Paxos};
use crate::report::peak_resident_bytes;
use crate::two_phase_commit::{self, MAX_MANAGERS, TwoPhaseCommit};

/// Explore a protocol with stateright on one thread, and print one line of JSON
#[derive(Debug, Clone, Parser)]
#[command(version)]
pub struct ProtocolArgs {
    /// Search strategy
    #[arg(long, value_enum, default_value_t = Search::Bfs, global = true)]
    pub search: Search,
    /// Explore only one of several states that differ only in names. The search is then depth-first
    #[arg(long, global = true)]
    pub symmetry: bool,
    /// Protocol to explore
    #[command(subcommand)]
    pub protocol: Protocol,
}

/// A protocol with its size.
#[derive(Debug, Clone, Copy, Subcommand)]
pub enum Protocol {
    /// Two-phase commit of Gray and Lamport
    TwoPhaseCommit {
        /// Number of resource managers
        #[arg(long, value_parser = clap::value_parser!(u8).range(1..=i64::from(MAX_MANAGERS)))]
        managers: u8,
    },
    /// Single-decree Paxos with three acceptors
    Paxos {
        /// Number of proposers, each with one ballot
        #[arg(long, value_parser = clap::value_parser!(u8).range(1..=3))]
        proposers: u8,
    },
}

/// The measurements of one exploration.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct ProtocolReport {
    /// The number of distinct states.
    pub states: usize,
    /// The number of generated successors.
    pub transitions: usize,
    /// The time of the exploration in seconds.
    pub seconds: f64,
    /// The peak of the process's physical memory in bytes, or null if the system does not report
    /// it.
    pub peak_rss_bytes: Option<u64>,
}

impl ProtocolArgs {
    /// Explores the protocol.
    pub fn run(&self) -> ProtocolReport {
        let run = match self.protocol {
            Protocol::TwoPhaseCommit { managers } => {
                let model = TwoPhaseCommit::new(managers)
                    .expect("the command line admits legal sizes only");
                self.explore(model, two_phase_commit::State::representative)
            }
            Protocol::Paxos { proposers: 1 } => {
                self.explore(Paxos::<3, 1>, paxos::State::representative)
            }
            Protocol::Paxos { proposers: 2 } => {
                self.explore(Paxos::<3, 2>, paxos::State::representative)
            }
            Protocol::Paxos { .. } => self.explore(Paxos::<3, 3>, paxos::State::representative),
        };
        let Exploration { states, transitions, time } = run;
        ProtocolReport {
            states,
            transitions,
            seconds: time.as_secs_f64(),
            peak_rss_bytes: peak_resident_bytes(),
        }
    }

    fn explore<M>(&self, model: M, representative: fn(&M::State) -> M::State) -> Exploration
    where
        M: Model + Send + Sync + 'static,
        M::State: Hash + Clone + PartialEq + Send + Sync + 'static,
        M::Action: Clone + PartialEq,
    {
        if self.symmetry {
            explore_up_to(model, representative)
        } else {
            explore(model, self.search, 1)
        }
    }
}
