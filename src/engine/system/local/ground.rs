//! Evaluates local steps on bits, for programs that can be grounded before the search.
//!
//! A local state is a row of words: the clock, if the node has events, and the carried atoms as bits.
//!
//! Let L be the last step with an event. Clocks go from 1 to L + 1. After a restart, L + 1 is added to the clock. Then
//! the next step also has the facts with which the node boots.

use super::{NodeSteps, Taken, Watched, boot_facts};
use crate::eval::ground::{Ground, GroundStep};
use crate::eval::store::{FactId, FactTable};
use dedalus::program::{Fact, NodeId, Program};
use rustc_hash::FxHashMap;
use search::checkpoint::{Reader, Writer};
use search::system::{OutputBounds, OutputSet, Stop};
use search::words::{Row, SharedRows};
use semantics::budget::Bound;
use semantics::threads::Threads;
use std::io;
use std::sync::Arc;

/// The grounded program, and the tables of each node. Clones share the tables.
#[derive(Debug, Clone)]
pub struct GroundSteps {
    engine: Arc<Ground>,
    facts: Arc<FactTable>,
    nodes: Vec<Node>,
    /// Buffers for reuse.
    row: Vec<u32>,
    outcome: GroundStep,
}

#[derive(Debug, Clone)]
struct Node {
    states: SharedRows,
    last_event: u64,
    /// The number of words in a row for the carried atoms. The clock, if there is one, comes before them.
    carried_words: usize,
    /// The fact of each atom.
    facts: Vec<FactId>,
    atoms: FxHashMap<u32, u32>,
    /// The addressee and the fact of each message number.
    messages: Vec<(u32, u32)>,
    /// The words of D that contain output facts, each with the mask of these facts.
    outputs: Vec<(usize, u64)>,
    /// The sets of output facts that occurred so far. They contain these words.
    output_sets: SharedRows,
    /// The latest local state whose idle step was examined, and the set of output facts in that step.
    idle_outputs: Option<(u32, OutputSet)>,
    nevers: Vec<u64>,
    observed: Vec<u64>,
    /// The carried atoms that survive a restart, as words of a row.
    durable: Vec<u32>,
    /// The atoms that hold again in the first step after a restart.
    boot: Vec<u32>,
}

/// Returns a mask of the atoms whose relations are marked.
fn mask(facts: &[Fact], marks: &[bool]) -> Vec<u64> {
    let mut words = vec![0u64; facts.len().div_ceil(64)];
    for (at, fact) in facts.iter().enumerate() {
        if marks.get(fact.relation.0 as usize) == Some(&true) {
            words[at / 64] |= 1 << (at % 64);
        }
    }
    words
}

/// Drops the zeros at the end of a mask.
fn trimmed(mut mask: Vec<u64>) -> Vec<u64> {
    while mask.pop_if(|word| *word == 0).is_some() {}
    mask
}

/// Splits a word of 64 bits into two words of a row.
fn halves(word: u64) -> [u32; 2] {
    [word as u32, (word >> 32) as u32]
}

/// Calls `each` for every bit that is set in both masks.
fn for_each_common(a: &[u64], b: &[u64], mut each: impl FnMut(usize)) {
    for (at, (a, b)) in a.iter().zip(b).enumerate() {
        let mut word = a & b;
        while word != 0 {
            each(at * 64 + word.trailing_zeros() as usize);
            word &= word - 1;
        }
    }
}

/// Returns the clock of a local state, or 0 if there is none, and the carried atoms as bits.
#[inline]
fn split(table: &Node, local: u32) -> (u64, Row<'_>) {
    let row = table.states.get(local);
    if table.last_event > 0 { (u64::from(row.word(0)), row.tail()) } else { (0, row) }
}

impl GroundSteps {
    pub(super) fn new(program: &Program, engine: Ground, watched: &Watched, threads: &Threads) -> Self {
        let mut facts = FactTable::new();
        let mut tables: Vec<Vec<FactId>> = Vec::new();
        for node in program.node_ids() {
            tables.push(engine.atoms(node).iter().map(|fact| facts.intern(fact)).collect());
        }
        let nodes = program
            .node_ids()
            .map(|node| {
                let boot: Vec<u32> =
                    boot_facts(program, node).iter().filter_map(|fact| engine.atom(node, fact)).collect();
                // A node that boots needs a clock.
                let last_event =
                    engine.events(node).last().map_or(0, |&(step, _)| step).max(u64::from(!boot.is_empty()));
                let carried_words = engine.carried_atoms(node).div_ceil(32);
                let at = node.0 as usize;
                let atoms = engine.atoms(node);
                let outputs: Vec<(usize, u64)> =
                    mask(atoms, &watched.outputs).into_iter().enumerate().filter(|&(_, word)| word != 0).collect();
                Node {
                    states: SharedRows::new(carried_words + usize::from(last_event > 0), threads),
                    last_event,
                    carried_words,
                    atoms: tables[at].iter().zip(0..).map(|(fact, atom)| (fact.0, atom)).collect(),
                    facts: tables[at].clone(),
                    messages: (engine.messages(node).iter())
                        .map(|&(to, atom)| (to.0, tables[to.0 as usize][atom as usize].0))
                        .collect(),
                    output_sets: SharedRows::new(2 * outputs.len(), threads),
                    idle_outputs: None,
                    outputs,
                    nevers: trimmed(mask(atoms, &watched.nevers)),
                    observed: trimmed(mask(atoms, &watched.observed)),
                    durable: mask(&atoms[..engine.carried_atoms(node)], &watched.durable)
                        .into_iter()
                        .flat_map(halves)
                        .take(carried_words)
                        .collect(),
                    boot,
                }
            })
            .collect();
        GroundSteps {
            engine: Arc::new(engine),
            facts: Arc::new(facts),
            nodes,
            row: Vec::new(),
            outcome: GroundStep::default(),
        }
    }

    /// The grounded program.
    pub fn engine(&self) -> &Ground {
        &self.engine
    }

    /// Returns the atom of a fact at a node. Returns `None` if the fact can never hold there.
    pub fn atom(&self, node: u32, fact: u32) -> Option<u32> {
        self.nodes[node as usize].atoms.get(&fact).copied()
    }

    /// Returns the fact of an atom at a node.
    pub fn fact_of(&self, node: u32, atom: u32) -> u32 {
        self.nodes[node as usize].facts[atom as usize].0
    }

    /// The addressees and facts of the messages that a node can send, by message number.
    pub fn messages(&self, node: u32) -> &[(u32, u32)] {
        &self.nodes[node as usize].messages
    }

    /// Writes the atoms that a local state carries into `carried`, as bits. `carried` is cleared first. Returns the
    /// clock, or 0 if the node has none.
    pub fn carried(&self, node: u32, local: u32, carried: &mut Vec<u64>) -> u64 {
        let table = &self.nodes[node as usize];
        let (clock, bits) = split(table, local);
        carried.clear();
        carried.extend(bits.pairs());
        clock
    }

    /// Whether a local state carries an atom.
    pub fn carries(&self, node: u32, local: u32, atom: u32) -> bool {
        let (_, bits) = split(&self.nodes[node as usize], local);
        bits.word(atom as usize / 32) >> (atom % 32) & 1 > 0
    }

    /// Returns the atoms that are events of a node at step `clock` or later. After a restart, returns all events.
    pub fn due_from(&self, node: u32, clock: u64) -> impl Iterator<Item = u32> + '_ {
        let clock = if clock > self.nodes[node as usize].last_event + 1 { 0 } else { clock };
        let events = self.engine.events(NodeId(node));
        events[events.partition_point(|&(step, _)| step < clock)..].iter().map(|&(_, atom)| atom)
    }

    /// Appends the words of a local state to `packed`.
    pub fn pack(&self, node: u32, local: u32, packed: &mut Vec<u32>) {
        packed.extend(self.nodes[node as usize].states.get(local).words());
    }

    /// Returns the number of the local state with these words.
    pub fn unpack(&mut self, node: u32, packed: &[u32]) -> u32 {
        self.nodes[node as usize].states.intern(packed)
    }

    /// Appends the output facts that hold in a step to `bits`. Each fact of a node always has the same bit.
    pub fn output_bits(&mut self, node: u32, local: u32, delivered: &[u32], bits: &mut Vec<u32>) {
        if self.nodes[node as usize].outputs.is_empty() {
            return;
        }
        self.step(node, local, delivered);
        for &(at, mask) in &self.nodes[node as usize].outputs {
            bits.extend(halves(self.outcome.derived[at] & mask));
        }
    }

    /// Returns the set of output facts in the idle step of each of these local states.
    pub fn idle_outputs(&mut self, node: u32, locals: &[u32]) -> Vec<OutputSet> {
        let (runs, mut rows) = (|| locals.chunk_by(u32::eq), Vec::new());
        runs().for_each(|run| self.output_bits(node, run[0], &[], &mut rows));
        let sets = self.nodes[node as usize].output_sets.intern_all(runs().count(), &rows);
        runs().zip(sets).flat_map(|(run, set)| std::iter::repeat_n(set, run.len())).collect()
    }

    /// Like [`NodeSteps::take`], but leaves `local` in `taken.next`. If the local state changes, appends the words of
    /// the next one to `rows`, and returns true.
    #[inline(always)]
    pub(super) fn take_into(
        &mut self,
        node: u32,
        local: u32,
        delivered: &[u32],
        taken: &mut Taken,
        rows: &mut Vec<u32>,
    ) -> Result<bool, Stop> {
        let clock = self.step(node, local, delivered);
        let (table, outcome) = (&self.nodes[node as usize], &self.outcome);
        taken.next = local;
        if let Some(clock) = clock {
            if clock > 0 {
                rows.push(u32::try_from(clock).map_err(|_| Stop::Bound(Bound::States))?);
            }
            let end = rows.len() + table.carried_words;
            outcome.next.iter().for_each(|&word| rows.extend(halves(word)));
            rows.truncate(end);
        }
        taken.sent.clear();
        if !outcome.sent.is_empty() {
            taken
                .sent
                .extend(outcome.sent.iter().flat_map(|&message| <[u32; 2]>::from(table.messages[message as usize])));
            taken.sent.as_chunks_mut::<2>().0.sort_unstable();
        }
        taken.violates_invariant = outcome.derived.iter().zip(&table.nevers).any(|(d, never)| d & never != 0);
        taken.observed.clear();
        let (observed, facts) = (&mut taken.observed, &table.facts);
        for_each_common(&outcome.derived, &table.observed, |atom| observed.push(facts[atom].0));
        observed.sort_unstable();
        Ok(clock.is_some())
    }

    /// Returns the numbers of `count` local states, whose words follow each other in `rows`.
    pub(super) fn number_all(&mut self, node: u32, count: usize, rows: &[u32]) -> Vec<u32> {
        self.nodes[node as usize].states.intern_all(count, rows)
    }

    /// Takes a step. Writes the result into `self.outcome`. Returns the next clock, or `None` if the local state stays.
    #[inline(always)]
    fn step(&mut self, node: u32, local: u32, delivered: &[u32]) -> Option<u64> {
        let (table, outcome, node) = (&self.nodes[node as usize], &mut self.outcome, NodeId(node));
        let (before, bits) = split(table, local);
        self.engine.begin(node, bits.pairs(), outcome);
        delivered.iter().for_each(|fact| outcome.add(table.atoms[fact]));
        let mut clock = before;
        if clock > table.last_event + 1 {
            clock -= table.last_event + 1;
            table.boot.iter().for_each(|&atom| outcome.add(atom));
        }
        if (1..=table.last_event).contains(&clock) {
            let events = self.engine.events(node);
            let from = events.partition_point(|&(step, _)| step < clock);
            events[from..].iter().take_while(|&&(step, _)| step == clock).for_each(|&(_, atom)| outcome.add(atom));
            clock += 1;
        }
        self.engine.finish(node, outcome);
        (clock != before || bits.pairs().zip(&outcome.next).any(|(old, &new)| old != new)).then_some(clock)
    }
}

impl NodeSteps for GroundSteps {
    fn contents(&self, node: u32, local: u32) -> (u32, Vec<FactId>) {
        let ((clock, bits), mut facts) = (split(&self.nodes[node as usize], local), Vec::new());
        for (at, mut word) in (0..).zip(bits.words()) {
            while word != 0 {
                facts.push(FactId(self.fact_of(node, 32 * at + word.trailing_zeros())));
                word &= word - 1;
            }
        }
        (clock as u32, facts)
    }

    fn initial(&mut self, node: u32) -> u32 {
        let table = &mut self.nodes[node as usize];
        self.row.clear();
        if table.last_event > 0 {
            self.row.push(1);
        }
        self.row.resize(self.row.len() + table.carried_words, 0);
        table.states.intern(&self.row)
    }

    fn restarted(&mut self, node: u32, local: u32) -> u32 {
        let table = &mut self.nodes[node as usize];
        self.row.clear();
        self.row.extend(table.states.get(local).words());
        let bits = usize::from(table.last_event > 0);
        self.row[bits..].iter_mut().zip(&table.durable).for_each(|(word, mask)| *word &= mask);
        let last = table.last_event as u32 + 1;
        if !table.boot.is_empty() && self.row[0] <= last {
            self.row[0] += last;
        }
        table.states.intern(&self.row)
    }

    fn take(&mut self, node: u32, local: u32, delivered: &[u32], taken: &mut Taken) -> Result<(), Stop> {
        let mut row = std::mem::take(&mut self.row);
        row.clear();
        if self.take_into(node, local, delivered, taken, &mut row)? {
            taken.next = self.unpack(node, &row);
        }
        self.row = row;
        Ok(())
    }

    fn derived(&mut self, node: u32, local: u32, delivered: &[u32], facts: &mut Vec<FactId>) -> Result<(), Stop> {
        self.step(node, local, delivered);
        let table = &self.nodes[node as usize];
        facts.clear();
        for_each_common(&self.outcome.derived, &self.outcome.derived, |atom| facts.push(table.facts[atom]));
        facts.retain(|&id| self.engine.is_shown(self.facts.get(id)));
        facts.sort_unstable();
        Ok(())
    }

    fn known_id(&self, fact: &Fact) -> Option<FactId> {
        self.facts.find(fact)
    }

    fn outputs(&mut self, node: u32, local: u32, delivered: &[u32]) -> Result<OutputSet, Stop> {
        if let (Some((latest, set)), []) = (self.nodes[node as usize].idle_outputs, delivered)
            && latest == local
        {
            return Ok(set);
        }
        let mut row = std::mem::take(&mut self.row);
        row.clear();
        self.output_bits(node, local, delivered, &mut row);
        let table = &mut self.nodes[node as usize];
        let set = table.output_sets.intern(&row);
        table.idle_outputs = delivered.is_empty().then_some((local, set));
        self.row = row;
        Ok(set)
    }

    fn members(&self, node: u32, set: OutputSet, facts: &mut Vec<FactId>) {
        let table = &self.nodes[node as usize];
        facts.clear();
        for (&(at, _), pair) in table.outputs.iter().zip(table.output_sets.get(set).pairs()) {
            let word = [pair];
            for_each_common(&word, &word, |bit| facts.push(table.facts[at * 64 + bit]));
        }
        facts.sort_unstable();
    }

    fn output_bounds(&mut self, node: u32, sets: &[OutputSet]) -> OutputBounds {
        let table = &mut self.nodes[node as usize];
        let mut all = vec![u32::MAX; 2 * table.outputs.len()];
        let mut some = vec![0; 2 * table.outputs.len()];
        for &set in sets {
            for ((all, some), word) in all.iter_mut().zip(&mut some).zip(table.output_sets.get(set).words()) {
                *all &= word;
                *some |= word;
            }
        }
        OutputBounds { intersection: table.output_sets.intern(&all), union: table.output_sets.intern(&some) }
    }

    fn fact_id(&mut self, fact: &Fact) -> FactId {
        self.facts.find(fact).unwrap_or_else(|| Arc::make_mut(&mut self.facts).intern(fact))
    }

    fn fact(&self, id: FactId) -> &Fact {
        self.facts.get(id)
    }

    fn ground(&self) -> Option<&GroundSteps> {
        Some(self)
    }

    fn ground_mut(&mut self) -> Option<&mut GroundSteps> {
        Some(self)
    }

    fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.nodes.iter().try_for_each(|node| node.states.save(to))
    }

    fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.nodes.iter_mut().try_for_each(|node| node.states.restore(from))
    }

    fn growth(&self) -> usize {
        self.nodes.iter().map(|node| node.states.growth() + node.output_sets.growth()).sum()
    }
}
