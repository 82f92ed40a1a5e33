//! The *adversary* injects faults and inputs. Its state is all that a global state remembers apart
//! from local states and messages: the faults and inputs that can still happen, the nodes that have
//! crashed, how many steps each node is ahead of the slowest one, and the inputs that each node
//! got.
//!
//! If a program has neither faults nor `may` nor `drift`, there is no adversary. Otherwise, the
//! last word of a state is the number of an *entry* in the table of its states. Crashed nodes do
//! not count for `drift`.

use crate::eval::store::FactId;
use crate::system::cache::Cache;
use crate::system::network::{Addressed, MAX_DELIVERIES};
use bytemuck::{Pod, Zeroable, cast, cast_slice, cast_slice_mut};
use dedalus::program::{FaultLimits, NodeId, Program};
use search::sorting::SharedSort;
use search::system::Stop;
use search::words::Slices;
use semantics::budget::Bound;

/// An application of a `may` or `must` rule.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Pod, Zeroable)]
#[repr(C)]
pub struct Input {
    /// The index of the rule.
    pub rule: u32,
    pub offer: FactId,
    /// The fact that the node gets.
    pub fact: FactId,
}

/// What happens in a step, although a fair run need not have it: an input, and faults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Injections {
    pub input: Option<Input>,
    /// The messages that omissions or the crash lose, sorted.
    pub lost: Vec<Addressed>,
    /// The messages that are doubled, sorted.
    pub doubled: Vec<Addressed>,
    pub restarts: bool,
    pub crashes: bool,
}

impl Injections {
    fn words(&self) -> Vec<u32> {
        let flags = u32::from(self.restarts)
            | u32::from(self.crashes) << 1
            | u32::from(self.input.is_some()) << 2;
        let header = [flags, self.lost.len() as u32];
        [
            &header,
            cast_slice(self.input.as_slice()),
            cast_slice(&self.lost),
            cast_slice(&self.doubled),
        ]
        .concat()
    }

    fn from_words(words: &[u32]) -> Self {
        let flags = words[0];
        let lost = words[1] as usize;
        let input = (flags & 4 != 0).then(|| cast([words[2], words[3], words[4]]));
        let (lost, doubled) =
            cast_slice(&words[if input.is_some() { 5 } else { 2 }..]).split_at(lost);
        Injections {
            input,
            lost: lost.to_vec(),
            doubled: doubled.to_vec(),
            restarts: flags & 1 != 0,
            crashes: flags & 2 != 0,
        }
    }

    /// Returns how many faults of each kind these are, in the order of an entry.
    fn counts(&self) -> [u32; FAULTS] {
        let addressees =
            |messages: &[Addressed]| messages.chunk_by(|a, b| a.to == b.to).count() as u32;
        let omissions = if self.crashes { 0 } else { addressees(&self.lost) };
        [omissions, addressees(&self.doubled), u32::from(self.restarts), u32::from(self.crashes)]
    }
}

/// The entries, and the injections that steps can have.
#[derive(Debug, Clone)]
pub struct Adversary {
    /// Each entry has the numbers of omissions, duplications, restarts and crashes that are left.
    /// Then follow, for each node, 1 if it has crashed, and its lead. Then, for each `may` rule,
    /// how often it can still be applied. The rest are the inputs so far, as nodes and facts, if
    /// runs are compared by them.
    pub entries: Slices,
    /// Number 0 stands for no injection.
    injections: Slices,
    /// The results of [`Self::after`].
    later: Cache<(u32, NodeId, u32), u32>,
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

impl Adversary {
    /// Creates the adversary of a program, if it needs one.
    pub fn new(program: &Program) -> Option<Adversary> {
        let limits = &program.faults;
        let inputs = &program.environment.inputs;
        let drift = program.delivery.drift.filter(|_| program.nodes.len() > 1);
        if !limits.allow_any() && drift.is_none() && inputs.is_empty() {
            return None;
        }
        let mut entry =
            vec![limits.omissions, limits.duplications, limits.restarts, limits.crashes];
        entry.resize(FAULTS + 2 * program.nodes.len(), 0);
        let first = entry.len();
        entry.extend(inputs.iter().map(|rule| rule.limit.unwrap_or(UNLIMITED)));
        let mut injections = Slices::default();
        injections.intern(&Injections::default().words());
        Some(Adversary {
            entries: Slices::starting_with(&entry),
            injections,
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
    pub fn has_crashed(&self, entry: u32, node: NodeId) -> bool {
        self.entries.get(entry)[FAULTS + 2 * node.index()] > 0
    }

    /// Whether a node can take a step: it has not crashed, and it is not too far ahead of another
    /// node.
    pub fn may_step(&self, entry: u32, node: NodeId) -> bool {
        let lead = self.entries.get(entry)[FAULTS + 2 * node.index() + 1];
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

    /// Returns a number for the inputs so far, or `None` if they are not recorded.
    /// [`Self::entries`] has their nodes and facts under this number.
    pub fn inputs(&mut self, entry: u32) -> Option<u32> {
        let inputs =
            self.records_inputs.then(|| self.entries.get(entry)[self.inputs[1]..].to_vec())?;
        Some(self.entries.intern(&inputs))
    }

    /// The injections with this number.
    pub fn injections(&self, number: u32) -> Injections {
        Injections::from_words(self.injections.get(number))
    }

    /// Returns the number of these injections.
    pub fn number(&mut self, injections: &Injections) -> u32 {
        self.injections.intern(&injections.words())
    }

    /// Returns all ways to add faults to a step of `node` that has the injections `base`. The step
    /// sends `sent` to running nodes other than itself. Faults that affect all messages come before
    /// those that affect a part.
    ///
    /// # Errors
    /// Returns [`Bound::Transitions`] if there are too many.
    pub fn with_faults(
        &self,
        entry: u32,
        node: NodeId,
        base: &Injections,
        sent: &[Addressed],
    ) -> Result<Vec<Injections>, Stop> {
        if !self.limits.allow(node) {
            return Ok(Vec::new());
        }
        let left = &self.entries.get(entry)[..FAULTS];
        let mut all = vec![base.clone()];
        for to_one in sent.chunk_by(|a, b| a.to == b.to) {
            if self.limits.can_lose(node, to_one[0].to) {
                extend(
                    &mut all,
                    |one| (one.counts()[0] < left[0]).then(|| to_one.to_vec()),
                    |one| &mut one.lost,
                )?;
            }
            let arriving = |one: &Injections| {
                to_one.iter().filter(|message| !one.lost.contains(message)).copied().collect()
            };
            extend(
                &mut all,
                |one| (one.counts()[1] < left[1]).then(|| arriving(one)),
                |one| &mut one.doubled,
            )?;
        }
        if left[2] > 0 {
            all.extend(
                all.iter()
                    .map(|one| Injections { restarts: true, ..one.clone() })
                    .collect::<Vec<_>>(),
            );
        }
        all.remove(0);
        if left[3] > 0 {
            let mut crashes = vec![Injections { crashes: true, ..base.clone() }];
            extend(&mut crashes, |_| Some(sent.to_vec()), |one| &mut one.lost)?;
            crashes.rotate_left(1);
            all.extend(crashes);
        }
        Ok(all)
    }

    /// Returns the entry after a step of `node` with these injections.
    pub fn after(&mut self, entry: u32, node: NodeId, number: u32) -> u32 {
        if let Some(after) = self.later.get((entry, node, number)) {
            return after;
        }
        let injections = self.injections(number);
        let mut words = self.entries.get(entry).to_vec();
        for (left, used) in words.iter_mut().zip(injections.counts()) {
            *left -= used;
        }
        if let Some(Input { rule, fact, .. }) = injections.input {
            let left = &mut words[self.inputs[0] + rule as usize];
            *left -= u32::from(*left != UNLIMITED);
            // If inputs are recorded, only `must` rules have no limit, and their steps are no
            // inputs.
            if self.records_inputs && *left != UNLIMITED {
                let taken: &[Addressed] = cast_slice(&words[self.inputs[1]..]);
                let at = self.inputs[1] + 2 * taken.partition_point(|input| input.to <= node);
                words.splice(at..at, [node.0, fact.0]);
            }
        }
        let nodes = &mut words[FAULTS..self.inputs[0]];
        nodes[2 * node.index()] |= u32::from(injections.crashes);
        if self.drift.is_some() {
            nodes[2 * node.index() + 1] += 1;
            let live = nodes.chunks_exact(2).filter(|node| node[0] == 0).map(|node| node[1]);
            let least = live.min().unwrap_or(0);
            for node in nodes.chunks_exact_mut(2) {
                node[1] = if node[0] == 0 { node[1] - least } else { 0 };
            }
        }
        self.later.put((entry, node, number), self.entries.intern(&words))
    }

    /// Returns a number for what an entry says about one node.
    pub fn node_status(&self, entry: u32, node: NodeId) -> u32 {
        let words = &self.entries.get(entry)[FAULTS + 2 * node.index()..];
        words[0] + 2 * words[1]
    }

    /// Iterates over the numbers of faults and inputs that are left.
    pub fn left(&self, entry: u32) -> impl Iterator<Item = u32> {
        let words = self.entries.get(entry);
        words[..FAULTS].iter().chain(&words[self.inputs[0]..self.inputs[1]]).copied()
    }

    /// Returns the entry in which each node has its image in `nodes` as its name. `image` renames
    /// the facts of inputs.
    pub fn renamed(
        &mut self,
        entry: u32,
        nodes: &[NodeId],
        image: &mut dyn FnMut(FactId) -> FactId,
    ) -> u32 {
        let old = self.entries.get(entry);
        let mut words = self.entries.get(entry).to_vec();
        for (from, &to) in nodes.iter().enumerate() {
            words[FAULTS + 2 * to.index()..][..2].copy_from_slice(&old[FAULTS + 2 * from..][..2]);
        }
        let inputs: &mut [Addressed] = cast_slice_mut(&mut words[self.inputs[1]..]);
        for input in inputs.iter_mut() {
            *input = Addressed { to: nodes[input.to], fact: image(input.fact) };
        }
        inputs.shared_sort_by_key(|input| input.to);
        self.entries.intern(&words)
    }

    /// The numbers of omissions, duplications, restarts and crashes that are left.
    pub fn faults_left(&self, entry: u32) -> [u32; FAULTS] {
        self.entries.get(entry).as_chunks().0[0]
    }

    /// The inputs so far. Empty if they are not recorded.
    pub fn inputs_taken(&self, entry: u32) -> &[Addressed] {
        cast_slice(&self.entries.get(entry)[self.inputs[1]..])
    }
}

/// For each of `all`, adds a copy with each nonempty part of its `candidates` in `list`. The
/// greatest part comes first.
fn extend(
    all: &mut Vec<Injections>,
    candidates: impl Fn(&Injections) -> Option<Vec<Addressed>>,
    list: fn(&mut Injections) -> &mut Vec<Addressed>,
) -> Result<(), Stop> {
    for at in 0..all.len() {
        let messages = candidates(&all[at]).unwrap_or_default();
        let parts = 1u64 << messages.len().min(32);
        if all.len() as u64 + parts > MAX_DELIVERIES / 16 {
            return Err(Stop::Bound(Bound::Transitions));
        }
        for bits in (1..parts).rev() {
            let mut more = all[at].clone();
            list(&mut more).extend(
                (0..messages.len()).filter(|bit| bits >> bit & 1 == 1).map(|bit| messages[bit]),
            );
            all.push(more);
        }
    }
    Ok(())
}
