//! What a state remembers about the past, apart from what nodes carry and what is in flight: the faults and inputs that
//! can still happen, the nodes that have crashed, how many steps each node is ahead of the slowest one, and the inputs
//! that each node got.
//!
//! If a program has neither faults nor `may` nor `drift`, there is no ledger. Otherwise, the last word of a state is the
//! number of an entry. Crashed nodes do not count for `drift`.

use crate::network::MAX_DELIVERIES;
use crate::system::cache::Cache;
use dedalus::program::{FaultLimits, NodeId, Program};
use search::sorting::SharedSort;
use search::system::Stop;
use search::words::Slices;
use semantics::budget::Bound;

/// A message as its addressee and its fact.
pub type Addressed = [u32; 2];

/// What happens in a step, although a fair run need not have it: an input, and faults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Incidents {
    /// The number of a `may` rule, its offer, and the fact that the node gets.
    pub input: Option<[u32; 3]>,
    /// The messages that omissions or the crash lose, sorted.
    pub lost: Vec<Addressed>,
    /// The messages that are doubled, sorted.
    pub doubled: Vec<Addressed>,
    pub restarts: bool,
    pub crashes: bool,
}

impl Incidents {
    fn words(&self) -> Vec<u32> {
        let flags = u32::from(self.restarts) | u32::from(self.crashes) << 1 | u32::from(self.input.is_some()) << 2;
        let lists = self.lost.iter().chain(&self.doubled).flatten();
        [flags, self.lost.len() as u32].iter().chain(self.input.iter().flatten()).chain(lists).copied().collect()
    }

    fn from_words(words: &[u32]) -> Self {
        let (flags, lost) = (words[0], words[1] as usize);
        let input = (flags & 4 != 0).then(|| [words[2], words[3], words[4]]);
        let (lost, doubled) = words[if input.is_some() { 5 } else { 2 }..].as_chunks().0.split_at(lost);
        Incidents {
            input,
            lost: lost.to_vec(),
            doubled: doubled.to_vec(),
            restarts: flags & 1 != 0,
            crashes: flags & 2 != 0,
        }
    }

    /// Returns how many faults of each kind these are, in the order of an entry.
    fn counts(&self) -> [u32; FAULTS] {
        let addressees = |messages: &[Addressed]| messages.chunk_by(|a, b| a[0] == b[0]).count() as u32;
        let omissions = if self.crashes { 0 } else { addressees(&self.lost) };
        [omissions, addressees(&self.doubled), u32::from(self.restarts), u32::from(self.crashes)]
    }
}

/// The entries, and the incidents that steps can have.
#[derive(Debug, Clone)]
pub struct Ledger {
    /// Each entry has the numbers of omissions, duplications, restarts and crashes that are left. Then follow, for each
    /// node, 1 if it has crashed, and its lead. Then, for each `may` rule, how often it can still be applied. The rest are
    /// the inputs so far, as nodes and facts, if runs are compared by them.
    pub entries: Slices,
    /// Number 0 stands for no incident.
    incidents: Slices,
    /// The results of [`Self::after`].
    later: Cache<3, u32>,
    drift: Option<u32>,
    /// The nodes and channels that can fail.
    limits: FaultLimits,
    /// Where the limits of `may` rules begin in an entry, and where they end.
    inputs: [usize; 2],
    records_inputs: bool,
}

const FAULTS: usize = 4;

/// The limit of a `may` rule that has none.
const UNLIMITED: u32 = u32::MAX;

impl Ledger {
    /// Creates the ledger of a program, if it needs one.
    pub fn new(program: &Program) -> Option<Ledger> {
        let (limits, inputs) = (&program.faults, &program.environment.inputs);
        let drift = program.delivery.drift.filter(|_| program.nodes.len() > 1);
        if !limits.allow_any() && drift.is_none() && inputs.is_empty() {
            return None;
        }
        let mut entry = vec![limits.omissions, limits.duplications, limits.restarts, limits.crashes];
        entry.resize(FAULTS + 2 * program.nodes.len(), 0);
        let first = entry.len();
        entry.extend(inputs.iter().map(|rule| rule.limit.unwrap_or(UNLIMITED)));
        let mut incidents = Slices::default();
        incidents.intern(&Incidents::default().words());
        Some(Ledger {
            entries: Slices::starting_with(&entry),
            incidents,
            later: Cache::default(),
            drift,
            limits: limits.clone(),
            inputs: [first, entry.len()],
            records_inputs: program.compares_inputs(),
        })
    }

    /// Whether no fault can happen any more.
    pub fn is_exhausted(&self, entry: u32) -> bool {
        self.entries.get(entry)[..FAULTS].iter().all(|&left| left == 0)
    }

    /// Whether a node has crashed.
    pub fn has_crashed(&self, entry: u32, node: u32) -> bool {
        self.entries.get(entry)[FAULTS + 2 * node as usize] > 0
    }

    /// Whether a node can take a step: it has not crashed, and it is not too far ahead of another node.
    pub fn may_step(&self, entry: u32, node: u32) -> bool {
        let lead = self.entries.get(entry)[FAULTS + 2 * node as usize + 1];
        !self.has_crashed(entry, node) && self.drift.is_none_or(|drift| lead < drift)
    }

    /// Whether a `may` rule can still be applied.
    pub fn allows_input(&self, entry: u32, rule: usize) -> bool {
        self.entries.get(entry)[self.inputs[0] + rule] > 0
    }

    /// Whether some `may` rule can still be applied.
    pub fn allows_inputs(&self, entry: u32) -> bool {
        self.entries.get(entry)[self.inputs[0]..self.inputs[1]].iter().any(|&left| left > 0)
    }

    /// Returns a number for the inputs so far, or `None` if they are not recorded. [`Self::entries`] has their nodes and
    /// facts under this number.
    pub fn inputs(&mut self, entry: u32) -> Option<u32> {
        let inputs = self.records_inputs.then(|| self.entries.get(entry)[self.inputs[1]..].to_vec())?;
        Some(self.entries.intern(&inputs))
    }

    /// The incidents with this number.
    pub fn incidents(&self, number: u32) -> Incidents {
        Incidents::from_words(self.incidents.get(number))
    }

    /// Returns the number of these incidents.
    pub fn number(&mut self, incidents: &Incidents) -> u32 {
        self.incidents.intern(&incidents.words())
    }

    /// Returns all ways to add faults to a step of `node` that has the incidents `base`. The step sends `sent` to running
    /// nodes other than itself. Faults that affect all messages come before those that affect a part.
    ///
    /// # Errors
    /// Returns [`Bound::Transitions`] if there are too many.
    pub fn with_faults(
        &self,
        entry: u32,
        node: u32,
        base: &Incidents,
        sent: &[Addressed],
    ) -> Result<Vec<Incidents>, Stop> {
        if !self.limits.allow(NodeId(node)) {
            return Ok(Vec::new());
        }
        let left = &self.entries.get(entry)[..FAULTS];
        let mut all = vec![base.clone()];
        for to_one in sent.chunk_by(|a, b| a[0] == b[0]) {
            if self.limits.can_lose(NodeId(node), NodeId(to_one[0][0])) {
                extend(&mut all, |one| (one.counts()[0] < left[0]).then(|| to_one.to_vec()), |one| &mut one.lost)?;
            }
            let arriving =
                |one: &Incidents| to_one.iter().filter(|message| !one.lost.contains(message)).copied().collect();
            extend(&mut all, |one| (one.counts()[1] < left[1]).then(|| arriving(one)), |one| &mut one.doubled)?;
        }
        if left[2] > 0 {
            all.extend(all.iter().map(|one| Incidents { restarts: true, ..one.clone() }).collect::<Vec<_>>());
        }
        all.remove(0);
        if left[3] > 0 {
            let mut crashes = vec![Incidents { crashes: true, ..base.clone() }];
            extend(&mut crashes, |_| Some(sent.to_vec()), |one| &mut one.lost)?;
            crashes.rotate_left(1);
            all.extend(crashes);
        }
        Ok(all)
    }

    /// Returns the entry after a step of `node` with these incidents.
    pub fn after(&mut self, entry: u32, node: u32, number: u32) -> u32 {
        if let Some(after) = self.later.get([entry, node, number]) {
            return after;
        }
        let incidents = self.incidents(number);
        let mut words = self.entries.get(entry).to_vec();
        words.iter_mut().zip(incidents.counts()).for_each(|(left, used)| *left -= used);
        if let Some([rule, _, fact]) = incidents.input {
            let left = &mut words[self.inputs[0] + rule as usize];
            *left -= u32::from(*left != UNLIMITED);
            // If inputs are recorded, only `must` rules have no limit, and their steps are no inputs.
            if self.records_inputs && *left != UNLIMITED {
                let at = self.inputs[1]
                    + 2 * words[self.inputs[1]..].as_chunks::<2>().0.partition_point(|input| input[0] <= node);
                words.splice(at..at, [node, fact]);
            }
        }
        let nodes = &mut words[FAULTS..self.inputs[0]];
        nodes[2 * node as usize] |= u32::from(incidents.crashes);
        if self.drift.is_some() {
            nodes[2 * node as usize + 1] += 1;
            let live = nodes.chunks_exact(2).filter(|node| node[0] == 0).map(|node| node[1]);
            let least = live.min().unwrap_or(0);
            for node in nodes.chunks_exact_mut(2) {
                node[1] = if node[0] == 0 { node[1] - least } else { 0 };
            }
        }
        self.later.put([entry, node, number], self.entries.intern(&words))
    }

    /// Returns a number for what an entry says about one node.
    pub fn standing(&self, entry: u32, node: u32) -> u32 {
        let words = &self.entries.get(entry)[FAULTS + 2 * node as usize..];
        words[0] + 2 * words[1]
    }

    /// Iterates over the numbers of faults and inputs that are left.
    pub fn left(&self, entry: u32) -> impl Iterator<Item = u32> {
        let words = self.entries.get(entry);
        words[..FAULTS].iter().chain(&words[self.inputs[0]..self.inputs[1]]).copied()
    }

    /// Returns the entry in which each node has its image in `nodes` as its name. `image` renames the facts of inputs.
    pub fn renamed(&mut self, entry: u32, nodes: &[u32], image: &mut dyn FnMut(u32) -> u32) -> u32 {
        let (old, mut words) = (self.entries.get(entry), self.entries.get(entry).to_vec());
        for (from, &to) in nodes.iter().enumerate() {
            words[FAULTS + 2 * to as usize..][..2].copy_from_slice(&old[FAULTS + 2 * from..][..2]);
        }
        let inputs = words[self.inputs[1]..].as_chunks_mut::<2>().0;
        inputs.iter_mut().for_each(|input| *input = [nodes[input[0] as usize], image(input[1])]);
        inputs.shared_sort_by_key(|input| input[0]);
        self.entries.intern(&words)
    }

    /// The numbers of omissions, duplications, restarts and crashes that are left.
    pub fn faults_left(&self, entry: u32) -> [u32; FAULTS] {
        self.entries.get(entry).as_chunks().0[0]
    }

    /// The inputs so far as alternating nodes and facts. Empty if they are not recorded.
    pub fn inputs_taken(&self, entry: u32) -> &[u32] {
        &self.entries.get(entry)[self.inputs[1]..]
    }
}

/// For each of `all`, adds a copy with each nonempty part of its `candidates` in `list`. The greatest part comes first.
fn extend(
    all: &mut Vec<Incidents>,
    candidates: impl Fn(&Incidents) -> Option<Vec<Addressed>>,
    list: fn(&mut Incidents) -> &mut Vec<Addressed>,
) -> Result<(), Stop> {
    for at in 0..all.len() {
        let messages = candidates(&all[at]).unwrap_or_default();
        let parts = 1u64 << messages.len().min(32);
        if all.len() as u64 + parts > MAX_DELIVERIES / 16 {
            return Err(Stop::Bound(Bound::Transitions));
        }
        for bits in (1..parts).rev() {
            let mut more = all[at].clone();
            list(&mut more).extend((0..messages.len()).filter(|bit| bits >> bit & 1 == 1).map(|bit| messages[bit]));
            all.push(more);
        }
    }
    Ok(())
}
