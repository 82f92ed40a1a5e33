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

use super::runs::{Run, runs};
use dedalus::program::RuleKind;
use petgraph::graph::{DiGraph, NodeIndex};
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
    /// The conditions of all gates, except the first one of each gate.
    conditions: Vec<Condition>,
}

/// Succeeds if `word & mask == value`: some atoms are true and others are false.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Test {
    word: u32,
    mask: u64,
    value: u64,
}

/// An atom that advances: the position of its first bit, a mask that inverts the bits, and a mask of bits that do not
/// matter.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Slide {
    word: u32,
    shift: u32,
    flip: u64,
    free: u64,
}

const NO_SLIDE: Slide = Slide { word: 0, shift: 0, flip: 0, free: u64::MAX };

/// A part of the condition of a gate. Most rules need only one.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Condition {
    test: Test,
    slide: Slide,
}

/// A run of rules. It sets those of its heads that the conditions allow.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Gate {
    first: Condition,
    rest: (u32, u32),
    head_word: u32,
    head_shift: u32,
    /// A mask with one bit for each rule.
    heads: u64,
    /// Whether the next gate sets the same word, and reads no head of this one. Then the word is written only once.
    is_continued: bool,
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
        circuit.inductive = circuit.gates(&inductive);
        let sending: Vec<&Numbered> = of_kind(RuleKind::Async).collect();
        circuit.sending = circuit.gates(&sending);
        let deductive: Vec<&Numbered> = of_kind(RuleKind::Deductive).collect();
        for level in levels(atoms, &deductive) {
            let mut gates = circuit.gates(&level.once);
            gates.sort_by_key(|gate| gate.head_word);
            (1..gates.len()).for_each(|at| gates[at - 1].is_continued = gates[at - 1].head_word == gates[at].head_word);
            circuit.deductive.extend(gates);
            for rules in level.recursive {
                let gates = circuit.gates(&rules);
                let from = circuit.deductive.len();
                circuit.deductive.extend(gates);
                circuit.recursive.push((from, circuit.deductive.len()));
            }
        }
        circuit
    }

    fn gates(&mut self, rules: &[&Numbered]) -> Vec<Gate> {
        runs(rules).iter().map(|run| self.gate(run)).collect()
    }

    fn gate(&mut self, run: &Run) -> Gate {
        let mut tests: Vec<Test> = Vec::new();
        let mut slides: Vec<Slide> = Vec::new();
        for (atom, holds, advances) in run.literals() {
            let (word, shift) = (atom / 64, atom % 64);
            if advances {
                slides.push(Slide { word, shift, flip: if holds { 0 } else { u64::MAX }, free: 0 });
                continue;
            }
            let test = match tests.iter().position(|test| test.word == word) {
                Some(test) => &mut tests[test],
                None => {
                    tests.push(Test { word, ..Test::default() });
                    tests.last_mut().expect("one was pushed")
                }
            };
            test.mask |= 1 << shift;
            test.value |= u64::from(holds) << shift;
        }
        let condition = |at: usize| Condition {
            test: tests.get(at).copied().unwrap_or_default(),
            slide: slides.get(at).copied().unwrap_or(NO_SLIDE),
        };
        let from = self.conditions.len() as u32;
        self.conditions.extend((1..tests.len().max(slides.len())).map(condition));
        let head = run.first.head;
        Gate {
            first: condition(0),
            rest: (from, self.conditions.len() as u32),
            head_word: head / 64,
            head_shift: head % 64,
            heads: u64::MAX >> (64 - run.len),
            is_continued: false,
        }
    }

    /// Adds everything to D that follows by the deductive rules.
    pub fn close(&self, derived: &mut [u64]) {
        let mut at = 0;
        for &(from, to) in &self.recursive {
            self.pass(&self.deductive[at..from], derived);
            while self.pass(&self.deductive[from..to], derived) {}
            at = to;
        }
        self.pass(&self.deductive[at..], derived);
    }

    /// Evaluates each gate once. Returns whether that added an atom.
    fn pass(&self, gates: &[Gate], derived: &mut [u64]) -> bool {
        let (mut changed, mut open) = (0, 0);
        for gate in gates {
            open |= self.open(gate, derived);
            if !gate.is_continued {
                let word = &mut derived[gate.head_word as usize];
                changed |= open & !*word;
                *word |= std::mem::take(&mut open);
            }
        }
        changed != 0
    }

    /// Writes the atoms that the inductive rules derive into `next`.
    pub fn keep(&self, derived: &[u64], next: &mut Vec<u64>) {
        next.clear();
        next.extend(self.persistent.iter().zip(derived).map(|(mask, word)| mask & word));
        for gate in &self.inductive {
            next[gate.head_word as usize] |= self.open(gate, derived);
        }
    }

    /// Writes the messages that the async rules derive into `sent`.
    pub fn send(&self, derived: &[u64], sent: &mut Vec<u64>) {
        sent.clear();
        sent.resize(self.sent_words, 0);
        for gate in &self.sending {
            sent[gate.head_word as usize] |= self.open(gate, derived);
        }
    }

    /// Returns the heads that hold, at their position in the word.
    #[inline]
    fn open(&self, gate: &Gate, derived: &[u64]) -> u64 {
        let mut open = gate.heads & gate.first.allows(derived);
        if gate.rest.0 < gate.rest.1 {
            let rest = &self.conditions[gate.rest.0 as usize..gate.rest.1 as usize];
            open = rest.iter().fold(open, |open, condition| open & condition.allows(derived));
        }
        open << gate.head_shift
    }
}

impl Condition {
    /// Returns the rules of the run for which the condition holds, as bits.
    #[inline]
    fn allows(&self, derived: &[u64]) -> u64 {
        // A rule without a body does not depend on the first word, which may not exist.
        let word = |at: u32| derived.get(at as usize).copied().unwrap_or(0);
        let stays = u64::from(word(self.test.word) & self.test.mask == self.test.value).wrapping_neg();
        stays & (word(self.slide.word) >> self.slide.shift ^ self.slide.flip | self.slide.free)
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
