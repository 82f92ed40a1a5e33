//! The rules of one node over numbered atoms, in the order of evaluation.
//!
//! Consider the graph from heads to the atoms in their bodies, negated or not. Its strongly connected components are
//! evaluated in topological order. If a component has one atom, each of its rules is evaluated once. The rules of a
//! larger component are evaluated until nothing changes. Because of stratification, they do not negate each other's
//! heads.
//!
//! Components with one atom that do not depend on each other are combined, so that their rules form longer [`runs`].
//! A run is evaluated with a few operations on whole words. Atoms that stay the same are compared under a mask, and
//! atoms that advance are shifted. Rules of the form `a@next :- a` are a copy under a mask.
//!
//! Runs that read and write the same words form one [`Gate`], which loads and stores these words only once.

use super::runs::{Run, runs};
use dedalus::program::RuleKind;
use petgraph::graph::{DiGraph, NodeIndex};
use search::sorting::SharedSort;
use serde::{Deserialize, Serialize};

/// A ground rule with the atom numbers of its node. The head of an async rule is the number of a message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Numbered {
    /// The kind of rule: deductive, inductive or async.
    pub kind: RuleKind,
    /// The atom that the rule derives.
    pub head: u32,
    /// The atoms that must be true.
    pub positive: Vec<u32>,
    /// The atoms that must be false.
    pub negative: Vec<u32>,
}

/// The rules of one node, ready for evaluation.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Circuit {
    /// The atoms that hold without any input.
    pub certain: Vec<u64>,
    deductive: Vec<Gate>,
    /// The ranges of `deductive` that are repeated until nothing changes, as start and end.
    recursive: Vec<(usize, usize)>,
    /// The carried atoms `a` for which `a@next :- a` is a rule.
    persistent: Vec<u64>,
    inductive: Vec<Gate>,
    sending: Vec<Gate>,
    sent_words: usize,
}

/// Selects rules of a run. It reads one word for atoms that stay, and one for an atom that advances.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Condition {
    /// The atoms that stay, and the values that they must have.
    mask: u64,
    value: u64,
    /// The rotation to the left that moves the advancing atom of each rule to the bit of its head.
    rotation: u32,
    /// The heads that are selected if the advancing atom is false.
    if_false: u64,
    /// The heads for which the advancing atom makes a difference.
    depends: u64,
}

/// The indices of the two words that a condition reads.
type Words = [u32; 2];

/// Runs that read the same words, and have their heads in the same word.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Gate {
    head_word: u32,
    words: Words,
    /// The first condition of each run.
    runs: Vec<Condition>,
    /// Further conditions. Most runs have none, and any other run has a gate of its own.
    rest: Vec<(Words, Condition)>,
}

impl Circuit {
    /// Compiles the rules of a node with `atoms` atoms, of which the first `carried` can be carried, and with
    /// `messages` messages. `certain` contains the atoms that always hold.
    pub fn new(
        atoms: usize,
        carried: usize,
        messages: usize,
        certain: impl Iterator<Item = u32>,
        rules: &[Numbered],
    ) -> Self {
        let mut circuit = Circuit {
            certain: vec![0; atoms.div_ceil(64)],
            persistent: vec![0; carried.div_ceil(64)],
            sent_words: messages.div_ceil(64),
            ..Circuit::default()
        };
        certain.for_each(|atom| circuit.certain[atom as usize / 64] |= 1 << (atom % 64));
        let of_kind = |kind| rules.iter().filter(move |rule| rule.kind == kind);
        let persists = |rule: &Numbered| rule.negative.is_empty() && rule.positive == [rule.head];
        let inductive: Vec<&Numbered> = of_kind(RuleKind::Inductive).filter(|rule| !persists(rule)).collect();
        for rule in of_kind(RuleKind::Inductive).filter(|rule| persists(rule)) {
            circuit.persistent[rule.head as usize / 64] |= 1 << (rule.head % 64);
        }
        circuit.inductive = gates(&inductive);
        let sending: Vec<&Numbered> = of_kind(RuleKind::Async).collect();
        circuit.sending = gates(&sending);
        let deductive: Vec<&Numbered> = of_kind(RuleKind::Deductive).collect();
        for level in levels(atoms, &deductive) {
            circuit.deductive.extend(gates(&level.once));
            for rules in level.recursive {
                let from = circuit.deductive.len();
                circuit.deductive.extend(Gate::of_runs(&rules));
                circuit.recursive.push((from, circuit.deductive.len()));
            }
        }
        circuit
    }

    /// Adds everything to D that follows by the deductive rules.
    #[inline(always)]
    pub fn close(&self, derived: &mut [u64]) {
        let mut at = 0;
        for &(from, to) in &self.recursive {
            pass(&self.deductive[at..from], derived);
            while pass(&self.deductive[from..to], derived) {}
            at = to;
        }
        pass(&self.deductive[at..], derived);
    }

    /// Writes the atoms that the inductive rules derive into `next`.
    #[inline(always)]
    pub fn keep(&self, derived: &[u64], next: &mut Vec<u64>) {
        next.clear();
        self.persistent.iter().zip(derived).for_each(|(mask, word)| next.push(mask & word));
        for gate in &self.inductive {
            next[gate.head_word as usize] |= gate.open(derived);
        }
    }

    /// Writes the messages that the async rules derive into `sent`.
    #[inline(always)]
    pub fn send(&self, derived: &[u64], sent: &mut Vec<u64>) {
        sent.clear();
        sent.resize(self.sent_words, 0);
        for gate in &self.sending {
            sent[gate.head_word as usize] |= gate.open(derived);
        }
    }
}

/// Evaluates each gate once. Returns whether that added an atom.
#[inline(always)]
fn pass(gates: &[Gate], derived: &mut [u64]) -> bool {
    let mut changed = 0;
    for gate in gates {
        let open = gate.open(derived);
        let word = &mut derived[gate.head_word as usize];
        changed |= open & !*word;
        *word |= open;
    }
    changed != 0
}

/// Compiles rules that do not read each other's heads.
fn gates(rules: &[&Numbered]) -> Vec<Gate> {
    let mut gates = Gate::of_runs(rules);
    let key = |gate: &Gate| gate.rest.is_empty().then_some((gate.head_word, gate.words));
    gates.shared_sort_by_key(key);
    gates.dedup_by(|gate, earlier| {
        let is_alike = key(gate).is_some() && key(gate) == key(earlier);
        if is_alike {
            earlier.runs.append(&mut gate.runs);
        }
        is_alike
    });
    gates
}

impl Gate {
    /// Returns one gate for each run of the rules.
    fn of_runs(rules: &[&Numbered]) -> Vec<Gate> {
        runs(rules).iter().map(Gate::new).collect()
    }

    fn new(run: &Run) -> Gate {
        let head = run.first.head;
        let heads = u64::MAX >> (64 - run.len) << (head % 64);
        let always = ([0, 0], Condition { mask: 0, value: 0, rotation: 0, if_false: heads, depends: 0 });
        let mut all = vec![always];
        for (atom, holds, advances) in run.literals() {
            let has_room = |(words, condition): &(Words, Condition)| {
                if advances { condition.depends == 0 } else { condition.mask == 0 || words[0] == atom / 64 }
            };
            let at = all.iter().position(has_room).unwrap_or(all.len());
            all.resize(all.len().max(at + 1), always);
            let (words, condition) = &mut all[at];
            words[usize::from(advances)] = atom / 64;
            if advances {
                condition.rotation = head.wrapping_sub(atom) % 64;
                (condition.if_false, condition.depends) = (if holds { 0 } else { heads }, heads);
            } else {
                condition.mask |= 1 << (atom % 64);
                condition.value |= u64::from(holds) << (atom % 64);
            }
        }
        Gate { head_word: head / 64, words: all[0].0, runs: vec![all[0].1], rest: all[1..].to_vec() }
    }

    /// Returns the heads that hold, at their position in the word.
    #[inline(always)]
    fn open(&self, derived: &[u64]) -> u64 {
        // A rule without a body does not depend on the first word, which may not exist.
        let read = |words: Words| words.map(|at| derived.get(at as usize).copied().unwrap_or(0));
        let words = read(self.words);
        let open = self.runs.iter().fold(0, |open, run| open | run.selects(words));
        self.rest.iter().fold(open, |open, (words, condition)| open & condition.selects(read(*words)))
    }
}

impl Condition {
    /// Returns the heads of the rules for which the condition holds.
    #[inline(always)]
    fn selects(&self, [stays, advances]: [u64; 2]) -> u64 {
        let heads = advances.rotate_left(self.rotation) & self.depends ^ self.if_false;
        std::hint::select_unpredictable(stays & self.mask == self.value, heads, 0)
    }
}

/// Rules that can be evaluated together, after all lower levels.
#[derive(Default)]
struct Level<'a> {
    /// The rules that are evaluated once. None of them reads the head of another rule in the level.
    once: Vec<&'a Numbered>,
    /// The rules of larger components, one list for each component. They read no head of `once` or of another
    /// component in the level.
    recursive: Vec<Vec<&'a Numbered>>,
}

/// Divides the rules into levels. Each level reads only lower ones.
fn levels<'a>(atoms: usize, rules: &[&'a Numbered]) -> Vec<Level<'a>> {
    let mut graph: DiGraph<(), ()> = DiGraph::new();
    let nodes: Vec<NodeIndex> = (0..atoms).map(|_| graph.add_node(())).collect();
    for rule in rules {
        for &atom in rule.positive.iter().chain(&rule.negative) {
            graph.add_edge(nodes[rule.head as usize], nodes[atom as usize], ());
        }
    }
    // Kosaraju's algorithm returns a component after those that it reads.
    let parts = petgraph::algo::kosaraju_scc(&graph);
    let mut part_of = vec![0; atoms];
    for (number, part) in parts.iter().enumerate() {
        part.iter().for_each(|atom| part_of[atom.index()] = number);
    }
    let mut rules_of: Vec<Vec<&Numbered>> = vec![Vec::new(); parts.len()];
    for &rule in rules {
        rules_of[part_of[rule.head as usize]].push(rule);
    }
    // Atoms without rules have height 0.
    let mut height = vec![0; parts.len()];
    let mut levels: Vec<Level> = Vec::new();
    for (part, rules) in rules_of.into_iter().enumerate() {
        let read = rules.iter().flat_map(|rule| rule.positive.iter().chain(&rule.negative));
        let below = read.map(|&atom| part_of[atom as usize]).filter(|&other| other != part);
        let level = below.map(|other| height[other]).max().unwrap_or(0);
        if rules.is_empty() {
            continue;
        }
        height[part] = level + 1;
        levels.resize_with(levels.len().max(level + 1), Level::default);
        match parts[part].len() {
            1 => levels[level].once.extend(rules),
            _ => levels[level].recursive.push(rules),
        }
    }
    levels
}
