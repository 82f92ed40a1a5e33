//! What a state remembers about the past, apart from what nodes carry and what is in flight: the faults that can still
//! happen, the nodes that have crashed, and how many steps each node is ahead of the slowest one.
//!
//! If a program has neither faults nor `drift`, there is no ledger. Otherwise, the last word of a state is the number
//! of an entry. Crashed nodes do not count for `drift`.

use crate::system::cache::Cache;
use dedalus::program::{Fault, FaultLimits, NodeId, Program};
use search::words::{SharedSlices, Slices};
use semantics::threads::Threads;

/// The entries, and the sets of faults that a step can have. Clones share the numbers of entries.
#[derive(Debug, Clone)]
pub struct Ledger {
    /// Each entry has the numbers of omissions, duplications, restarts and crashes that are left. Then follow, for each
    /// node, 1 if it has crashed, and its lead.
    entries: SharedSlices,
    /// Sets of faults, as words. Number 0 is the empty set.
    sets: Slices,
    /// The results of [`Self::after`].
    later: Cache<3, u32>,
    drift: Option<u32>,
    /// The nodes and channels that can fail.
    limits: FaultLimits,
}

const LEFT: usize = 4;

fn word(fault: Fault) -> u32 {
    match fault {
        Fault::Omission(to) => to.0 << 2,
        Fault::Duplication(to) => to.0 << 2 | 1,
        Fault::Restart => 2,
        Fault::Crash => 3,
    }
}

fn fault(word: u32) -> Fault {
    match word & 3 {
        0 => Fault::Omission(NodeId(word >> 2)),
        1 => Fault::Duplication(NodeId(word >> 2)),
        2 => Fault::Restart,
        _ => Fault::Crash,
    }
}

impl Ledger {
    /// Creates the ledger of a program, if it needs one.
    pub fn new(program: &Program, threads: &Threads) -> Option<Ledger> {
        let limits = &program.faults;
        let drift = program.delivery.drift.filter(|_| program.nodes.len() > 1);
        if !limits.allow_any() && drift.is_none() {
            return None;
        }
        let mut entry = vec![limits.omissions, limits.duplications, limits.restarts, limits.crashes];
        entry.resize(LEFT + 2 * program.nodes.len(), 0);
        let entries = SharedSlices::new(&entry, threads);
        let mut ledger =
            Ledger { entries, sets: Slices::default(), later: Cache::default(), drift, limits: limits.clone() };
        ledger.sets.intern(&[]);
        Some(ledger)
    }

    fn left(&self, entry: u32) -> &[u32] {
        &self.entries.get(entry)[..LEFT]
    }

    /// Whether no fault can happen any more.
    pub fn is_exhausted(&self, entry: u32) -> bool {
        self.left(entry).iter().all(|&left| left == 0)
    }

    /// Whether a node has crashed.
    pub fn has_crashed(&self, entry: u32, node: u32) -> bool {
        self.entries.get(entry)[LEFT + 2 * node as usize] > 0
    }

    /// Whether a node can take a step: it has not crashed, and it is not too far ahead of another node.
    pub fn may_step(&self, entry: u32, node: u32) -> bool {
        let lead = self.entries.get(entry)[LEFT + 2 * node as usize + 1];
        !self.has_crashed(entry, node) && self.drift.is_none_or(|drift| lead < drift)
    }

    /// The faults with this number.
    pub fn faults(&self, set: u32) -> Vec<Fault> {
        self.sets.get(set).iter().map(|&word| fault(word)).collect()
    }

    /// Whether a set of faults contains a fault.
    pub fn has(&self, set: u32, fault: Fault) -> bool {
        set != 0 && self.sets.get(set).contains(&word(fault))
    }

    /// Returns the numbers of all sets of faults, except the empty one, that a step of `node` can have. The step sends
    /// something to the nodes `to`, which do not include the node itself.
    pub fn possible(&mut self, entry: u32, node: u32, to: &[u32]) -> Vec<u32> {
        if !self.limits.allow(NodeId(node)) || self.is_exhausted(entry) {
            return Vec::new();
        }
        let &[omissions, duplications, restarts, crashes] = self.left(entry) else { return Vec::new() };
        let mut sets: Vec<(Vec<Fault>, u32, u32)> = vec![(Vec::new(), omissions, duplications)];
        for &to in to {
            for at in 0..sets.len() {
                let (faults, omissions, duplications) = sets[at].clone();
                let with = |fault| faults.iter().copied().chain([fault]).collect::<Vec<Fault>>();
                if let Some(left) = omissions.checked_sub(1)
                    && self.limits.can_lose(NodeId(node), NodeId(to))
                {
                    sets.push((with(Fault::Omission(NodeId(to))), left, duplications));
                }
                if let Some(left) = duplications.checked_sub(1) {
                    sets.push((with(Fault::Duplication(NodeId(to))), omissions, left));
                }
            }
        }
        let mut all: Vec<Vec<Fault>> = sets.into_iter().map(|(faults, ..)| faults).collect();
        if restarts > 0 {
            let with = |faults: &Vec<Fault>| faults.iter().copied().chain([Fault::Restart]).collect();
            all.extend(all.iter().map(with).collect::<Vec<_>>());
        }
        if crashes > 0 {
            all.push(vec![Fault::Crash]);
        }
        let mut number = |mut faults: Vec<Fault>| {
            faults.sort_unstable();
            self.sets.intern(&faults.into_iter().map(word).collect::<Vec<u32>>())
        };
        all.into_iter().filter(|faults| !faults.is_empty()).map(&mut number).collect()
    }

    /// Returns the entry after a step of `node` with this set of faults.
    pub fn after(&mut self, entry: u32, node: u32, set: u32) -> u32 {
        if let Some(after) = self.later.get([entry, node, set]) {
            return after;
        }
        let faults = self.faults(set);
        let mut words = self.entries.get(entry).to_vec();
        for fault in &faults {
            let kind = match fault {
                Fault::Omission(_) => 0,
                Fault::Duplication(_) => 1,
                Fault::Restart => 2,
                Fault::Crash => 3,
            };
            words[kind] -= 1;
        }
        let (_, nodes) = words.split_at_mut(LEFT);
        if faults.contains(&Fault::Crash) {
            nodes[2 * node as usize] = 1;
        }
        if self.drift.is_some() {
            nodes[2 * node as usize + 1] += 1;
            let live = nodes.chunks_exact(2).filter(|node| node[0] == 0).map(|node| node[1]);
            let least = live.min().unwrap_or(0);
            for node in nodes.chunks_exact_mut(2) {
                node[1] = if node[0] == 0 { node[1] - least } else { 0 };
            }
        }
        self.later.put([entry, node, set], self.entries.intern(&words))
    }

    /// The table of entries.
    pub fn entries(&self) -> &SharedSlices {
        &self.entries
    }
}
