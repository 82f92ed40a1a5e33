//! The part of the graph that one worker owns, and the commands that it carries out.

use crate::ahead::{Ahead, Piece};
use crate::balance::Balance;
use crate::dataflow::{Letter, Mail};
use crate::dictionary::{Decoder, Encoder};
use crate::directory::{Directory, Fingerprints, Key, home};
use crate::excerpt::Selection;
use search::explore::Graph;
use search::explore::breadth_first::Sources;
use search::explore::part::Allowance;
use search::system::portable::Portable;
use semantics::budget::Budget;
use semantics::threads::Threads;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::time::{Duration, Instant};

/// A command of process 0 to all workers. Each worker replies with a letter, except to `Finish`.
#[derive(Debug, Serialize, Deserialize)]
pub enum Command {
    /// Start a search of the system that `task` describes.
    Start { task: serde_bytes::ByteBuf, setup: Setup },
    /// Expand a round. `states` is the number of states so far.
    Expand { sources: Sources, allowance: Allowance, states: u32 },
    /// Select the states that may lie on cycles, among this many expanded states.
    Trim(usize),
    /// Select the states that the answer depends on.
    Select(Selection),
    /// Send the selected states in a range, with or without their words.
    Send { states: Range<u32>, with_words: bool },
    /// Work on the states of a search for `never`.
    Store(super::store::Request),
    /// Drop the graph.
    End,
    /// End the process with this exit code.
    Finish(u8),
}

/// What all workers must know about a search.
#[derive(Debug, Serialize, Deserialize)]
pub struct Setup {
    /// The maximum duration.
    pub time: Option<Duration>,
    /// The key of the fingerprints.
    pub key: Key,
    /// See [`Threads::grain`].
    pub grain: usize,
}

/// One worker during a search.
pub struct Worker<'s> {
    pub system: &'s mut dyn Portable,
    /// The limits of the rounds. They leave some memory for what follows.
    pub budget: Budget,
    pub whole_budget: &'s Budget,
    /// The own states, by their *place*: their index among the own states. Parents and targets are global numbers.
    pub graph: Graph,
    /// The global number of each own state, in ascending order.
    pub numbers: Vec<u32>,
    pub fingerprints: Fingerprints,
    pub directory: Directory,
    pub balance: Balance,
    pub ahead: Ahead,
    /// The number of states in a piece. Duplicates among their successors are not sent.
    pub piece_size: usize,
    /// The dictionaries for each worker.
    pub encoders: Vec<Encoder>,
    pub decoders: Vec<Decoder>,
    /// The dictionary for the system that evaluates the answer.
    to_coordinator: Encoder,
    /// The places of the states that the latest command selected, in ascending order.
    pub selected: Vec<u32>,
    /// Buffers for reuse.
    pub spare: Vec<Piece>,
}

impl<'s> Worker<'s> {
    pub fn new(system: &'s mut dyn Portable, budget: &'s Budget, setup: &Setup, mail: &Mail<'_>) -> Self {
        let (width, mut initial) = (system.width(), Vec::new());
        system.initial(&mut initial);
        let (mut fingerprints, mut directory) = (Fingerprints::new(width, setup.key), Directory::default());
        let fingerprint = fingerprints.of(system, &initial);
        if home(&fingerprint, mail.workers()) == mail.me() {
            directory.intern(&fingerprint, 0);
        }
        let (graph, numbers) = if mail.me() == 0 {
            (Graph::new(&initial, Threads::single()), vec![0])
        } else {
            (Graph::empty(width, Threads::single()), Vec::new())
        };
        Worker {
            system,
            budget: Budget {
                deadline: setup.time.and_then(|time| Instant::now().checked_add(time)),
                ..budget.search_share()
            },
            whole_budget: budget,
            graph,
            numbers,
            fingerprints,
            directory,
            balance: Balance::new(mail.workers(), setup.grain.div_ceil(8 * mail.workers())),
            ahead: Ahead::default(),
            piece_size: setup.grain.div_ceil(16),
            encoders: vec![Encoder::new(width); mail.workers()],
            decoders: vec![Decoder::new(width); mail.workers()],
            to_coordinator: Encoder::new(width),
            selected: Vec::new(),
            spare: Vec::new(),
        }
    }

    /// Carries out a command, and returns the reply. Returns the command itself if it ends this search.
    pub fn obey(&mut self, command: Command, mail: &mut Mail<'_>) -> Result<Letter, Command> {
        if !matches!(command, Command::Expand { .. }) {
            self.ahead = Ahead::default();
        }
        Ok(match command {
            Command::Expand { sources, allowance, states } => {
                Letter::new(&self.round(&sources, &allowance, states, mail), [])
            }
            Command::Trim(expanded) => {
                self.trim(expanded, mail);
                Letter::new(&(), [self.selected_numbers()])
            }
            Command::Select(selection) => {
                let counts = self.select(&selection, mail);
                Letter::new(&counts, [self.selected_numbers()])
            }
            Command::Send { states, with_words } => self.records(states, with_words),
            other => return Err(other),
        })
    }

    /// Returns the place of a state, if this worker owns it.
    pub fn place(&self, state: u32) -> Option<u32> {
        self.numbers.binary_search(&state).ok().map(|place| place as u32)
    }

    fn selected_numbers(&self) -> Vec<u32> {
        self.selected.iter().map(|&place| self.numbers[place as usize]).collect()
    }

    /// Returns the selected states in a range: the labels of the expanded ones, and lists for all of them.
    fn records(&mut self, states: Range<u32>, with_words: bool) -> Letter {
        let before = |end: u32| self.selected.partition_point(|&place| self.numbers[place as usize] < end);
        let (mut labels, [mut heads, mut targets, mut words]) = (Vec::new(), [const { Vec::new() }; 3]);
        for &place in &self.selected[before(states.start)..before(states.end)] {
            labels.extend(self.graph.is_expanded(place).then(|| self.graph.label(place)));
            let start = targets.len() as u32;
            targets.extend_from_slice(self.graph.successors(place));
            heads.extend([self.numbers[place as usize], self.graph.parent(place), start, targets.len() as u32]);
            if with_words {
                self.to_coordinator.define(self.system, self.graph.states.get(place));
                words.extend_from_slice(self.graph.states.get(place));
            }
        }
        Letter::new(&labels, [heads, targets, self.to_coordinator.definitions(), words])
    }
}
