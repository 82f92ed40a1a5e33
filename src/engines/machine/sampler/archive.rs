//! An archive of the shortest run to each [cell](super::cells), from which new runs continue.
//!
//! A deep violation needs several unlikely steps in one run, and a run that has entered a rare cell
//! has probably taken some of them. This is Go-Explore (Ecoffet et al., *First return, then
//! explore*, Nature 2021, <https://doi.org/10.1038/s41586-020-03157-9>).
//!
//! The bug of Raft's Figure 8 takes four elections. If the model allows only four, a run that
//! wastes one still sees new things, but can no longer get there. So a cell includes what the run
//! has spent, and the cells of each cost have a queue of their own.

use super::cells::{CellFamily, CellFinder, mix};
use crate::log::Event;
use crate::random::SplitMix64;
use crate::steps::Machine;
use dedalus::program::{FaultKind, NodeId, Program};
use rustc_hash::FxHashMap;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

/// Further cells are ignored, which limits the memory for programs with much data.
const MAX_CELLS: usize = 1 << 17;

/// The maximum number of events in a prefix.
const MAX_EVENTS: usize = 1 << 9;

/// How many runs in a row continue from the same cell.
const RUNS_PER_PICK: u32 = 4;

/// The limited inputs and the faults that a run has used.
#[derive(Debug, Clone, Copy, Default)]
struct Spending {
    /// A hash of how many there are of each `may` rule and each kind of fault.
    hash: u64,
    /// Their total number.
    cost: u32,
    /// The length of the log that is counted.
    events: usize,
}

impl Spending {
    fn catch_up(&mut self, run: &Machine<'_>) {
        let inputs = &run.system.program.environment.inputs;
        let of_fault = |kind: FaultKind| inputs.len() + kind as usize;
        for event in &run.log[self.events..] {
            let resource = match *event {
                Event::Input { offer } => match run.limited_rule(offer) {
                    Some(rule) => rule,
                    None => continue,
                },
                Event::Omission { .. } => of_fault(FaultKind::Omission),
                Event::Duplication { .. } => of_fault(FaultKind::Duplication),
                Event::Restart => of_fault(FaultKind::Restart),
                Event::Crash { .. } => of_fault(FaultKind::Crash),
                Event::Receive { .. } | Event::Waited { .. } | Event::Step { .. } => continue,
            };
            self.hash = self.hash.wrapping_add(mix(0, resource as u64));
            self.cost += 1;
        }
        self.events = run.log.len();
    }
}

#[derive(Debug)]
struct Cell {
    /// The run that has entered the cell soonest, after `len` events.
    log: Arc<[Event]>,
    len: usize,
    /// How many runs have entered the cell, or continued from it.
    visits: u32,
}

/// An entry of a queue. Its count may be outdated, and is corrected when it comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct QueuedCell {
    visits: u32,
    key: u64,
}

#[derive(Debug)]
pub(crate) struct Archive {
    finder: CellFinder,
    cells: FxHashMap<u64, Cell>,
    queues: Vec<BinaryHeap<Reverse<QueuedCell>>>,
    /// The index of the queue for each family and cost.
    queue_indices: FxHashMap<(CellFamily, u32), usize>,
    /// The key of the latest pick, and how many more runs continue from it.
    picked: u64,
    runs_left: u32,

    // The current walk.
    spending: Spending,
    /// The cells that it has entered sooner than any other. They get its log when it ends.
    improved: Vec<u64>,
}

impl Archive {
    pub(crate) fn new(program: &Program) -> Self {
        Archive {
            finder: CellFinder::new(program),
            cells: FxHashMap::default(),
            queues: Vec::new(),
            queue_indices: FxHashMap::default(),
            picked: 0,
            runs_left: 0,
            spending: Spending::default(),
            improved: Vec::new(),
        }
    }

    /// Returns the run to a rare cell, or no events if the archive is empty.
    pub(crate) fn pick(&mut self, random: &mut SplitMix64) -> &[Event] {
        if self.queues.is_empty() {
            return &[];
        }
        if self.runs_left == 0 {
            let first = self.rarest(random.index(self.queues.len()));
            let second = self.rarest(random.index(self.queues.len()));
            self.picked = first.min(second).key;
            self.runs_left = RUNS_PER_PICK;
        }

        self.runs_left -= 1;
        let cell = self.cells.get_mut(&self.picked).expect("cells are never removed");
        cell.visits += 1;
        &cell.log[..cell.len]
    }

    fn rarest(&mut self, queue: usize) -> QueuedCell {
        loop {
            let mut first = self.queues[queue].peek_mut().expect("no queue is empty");
            let visits = self.cells[&first.0.key].visits;
            if first.0.visits == visits {
                return first.0;
            }
            first.0.visits = visits;
        }
    }

    /// Takes note of the state from which a walk starts.
    pub(crate) fn begin_walk(&mut self, run: &Machine<'_>) {
        self.spending = Spending::default();
        self.finder.start_at(run);
    }

    /// Visits the cells that the latest step, which `node` took, has entered.
    pub(crate) fn visit(&mut self, run: &mut Machine<'_>, node: NodeId) {
        let len = run.log.len();
        if len > MAX_EVENTS {
            return;
        }

        self.spending.catch_up(run);
        for &(family, hash) in self.finder.entered_cells(run, node) {
            let key = mix(hash, self.spending.hash ^ family as u64);
            if let Some(cell) = self.cells.get_mut(&key) {
                cell.visits += 1;
                if len < cell.len {
                    cell.len = len;
                    self.improved.push(key);
                }
            } else if self.cells.len() < MAX_CELLS {
                self.cells.insert(key, Cell { log: Arc::default(), len, visits: 0 });
                self.improved.push(key);
                let queue = self.queue_indices.entry((family, self.spending.cost));
                let queue = *queue.or_insert(self.queues.len());
                self.queues.resize_with(self.queue_indices.len(), BinaryHeap::new);
                self.queues[queue].push(Reverse(QueuedCell { visits: 0, key }));
            }
        }
    }

    /// Stores the log of a walk, if a cell needs it.
    pub(crate) fn end_walk(&mut self, log: &[Event]) {
        let Some(last) = self.improved.last() else { return };
        let log: Arc<[Event]> = log[..self.cells[last].len].into();
        for key in self.improved.drain(..) {
            self.cells.entry(key).and_modify(|cell| cell.log = Arc::clone(&log));
        }
    }
}
