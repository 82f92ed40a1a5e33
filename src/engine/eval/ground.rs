//! Evaluates local steps on bits: the rules are grounded once, and then a step is a pass over a few words.
//!
//! If all values that can occur are known before the search, a node is a set of propositional rules over numbered
//! atoms:
//!
//! - `instances` grounds the program.
//! - `simplify` removes what can be decided before the search.
//! - `circuit` orders the rules of each node, so that one pass over them computes D. Only rules that depend on each
//!   other are repeated.
//! - `runs` combines rules that can be evaluated together.
//!
//! A local state consists of a few words, which are fast to copy, compare and hash. The input of a step consists of
//! atoms that can be carried, delivered or due. For every such input, the result is the same as that of the reference
//! evaluator [`semantics::eval`].

mod aggregates;
mod circuit;
mod instances;
mod runs;
mod simplify;

pub use aggregates::Aggregation;
use circuit::Circuit;
pub use circuit::Numbered;
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleKind};
use instances::{AtomId, Instances, instances};
use search::sorting::SharedSort;
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use simplify::simplify;

/// A program without variables, ready for evaluation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Ground {
    nodes: Vec<GroundNode>,
    /// The number of relations in the program. Facts with greater relation numbers are hidden atoms.
    relations: usize,
    /// The relations of hidden atoms that only help to compute aggregates, sorted.
    counters: Vec<RelationId>,
    aggregations: Vec<Aggregation>,
}

/// The atoms and rules of one node. Each atom has a number at its node, which is its bit in D.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct GroundNode {
    /// The atoms that can be carried, sorted, and then the others, sorted.
    atoms: Vec<Fact>,
    /// All atoms and their numbers, sorted by atom.
    numbers: Vec<(Fact, u32)>,
    carried: usize,
    /// The atoms that are events, with their steps, sorted by step.
    events: Vec<(u64, u32)>,
    /// The messages that the node can send, as addressees and the atoms' numbers there. Sorted.
    messages: Vec<(NodeId, u32)>,
    /// The rules, for code that reasons about them.
    rules: Vec<Numbered>,
    circuit: Circuit,
}

/// The result of a local step.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroundStep {
    /// D as bits. The bits are the numbers of [`Ground::atoms`].
    pub derived: Vec<u64>,
    /// The atoms that are carried to the next step, as bits with the same numbers. There are
    /// [`Ground::carried_words`] words.
    pub next: Vec<u64>,
    /// The messages sent, as numbers of [`Ground::messages`], sorted.
    pub sent: Vec<u32>,
    /// The messages sent, as bits.
    sent_bits: Vec<u64>,
}

impl GroundStep {
    /// Makes an atom true in a step that has begun.
    #[inline]
    pub(crate) fn add(&mut self, atom: u32) {
        self.derived[atom as usize / 64] |= 1 << (atom % 64);
    }
}

impl Ground {
    /// Grounds a program. Returns `None` in the following cases, in which only the other evaluators can be used:
    ///
    /// - A rule can fail with a runtime error.
    /// - A head contains a sum or several aggregates, or an aggregated fact is sent to every node.
    /// - There are more values, rule instances or facts than `budget` allows, or more than about 100,000.
    pub fn new(program: &Program, budget: &Budget) -> Option<Ground> {
        // Ground rules have no values that merge.
        if program.merges() {
            return None;
        }
        let mut instances = instances(program, budget)?;
        let known = simplify(&mut instances);
        let nodes = Numbering::new(program, &instances, &known.possible);
        let fits = nodes.atoms.iter().all(|atoms| atoms.len() <= budget.max_facts);
        let mut aggregations = std::mem::take(&mut instances.aggregations);
        for Aggregation { node, parts, certain, .. } in &mut aggregations {
            let is = |known: &[bool], part: &Fact| instances.atom(*node, part).is_some_and(|atom| known[atom as usize]);
            parts.retain(|part| is(&known.possible, part));
            certain.extend(parts.iter().filter(|part| is(&known.certain, part)).cloned());
        }
        fits.then(|| Ground {
            relations: program.relations.len(),
            nodes: program.node_ids().map(|node| nodes.node(node, &instances, &known.certain)).collect(),
            counters: instances.hidden.clone(),
            aggregations,
        })
    }

    /// For each group that an aggregate can have, what is aggregated and which heads can result.
    pub fn aggregations(&self) -> &[Aggregation] {
        &self.aggregations
    }

    /// Whether an atom only helps to compute an aggregate. The meaning of such an atom depends on the order of the
    /// aggregated parts.
    pub fn is_counter(&self, fact: &Fact) -> bool {
        self.counters.binary_search(&fact.relation).is_ok()
    }

    /// The facts that can hold at a node, including hidden ones. The index of a fact is its bit. Facts that can be
    /// carried come first.
    pub fn atoms(&self, node: NodeId) -> &[Fact] {
        &self.node(node).atoms
    }

    /// Whether a fact belongs to the program. All other facts are *hidden*: they help to compute aggregates.
    pub fn is_shown(&self, fact: &Fact) -> bool {
        (fact.relation.0 as usize) < self.relations
    }

    /// Returns the number of a fact at a node, or `None` if the fact can never hold there.
    pub fn atom(&self, node: NodeId, fact: &Fact) -> Option<u32> {
        let numbers = &self.node(node).numbers;
        numbers.binary_search_by(|(f, _)| f.cmp(fact)).ok().map(|at| numbers[at].1)
    }

    /// The number of words that D of a node needs.
    pub fn words(&self, node: NodeId) -> usize {
        self.node(node).atoms.len().div_ceil(64)
    }

    /// The number of words that the carried atoms of a node need. Only the lowest [`Self::carried_atoms`] bits are
    /// ever set.
    pub fn carried_words(&self, node: NodeId) -> usize {
        self.node(node).carried.div_ceil(64)
    }

    /// The number of atoms that a node can carry. They are its first atoms.
    pub fn carried_atoms(&self, node: NodeId) -> usize {
        self.node(node).carried
    }

    /// The events of a node, as steps and atoms, sorted.
    pub fn events(&self, node: NodeId) -> &[(u64, u32)] {
        &self.node(node).events
    }

    /// The atoms that hold in every step of a node, as bits.
    pub fn certain(&self, node: NodeId) -> &[u64] {
        &self.node(node).circuit.certain
    }

    /// The messages that a node can send, as addressees and the atoms' numbers there. Sorted.
    pub fn messages(&self, node: NodeId) -> &[(NodeId, u32)] {
        &self.node(node).messages
    }

    /// The rules of a node over its atoms. The head of an async rule is a number of [`Self::messages`]. No body
    /// contains an atom that always holds or never holds.
    pub fn rules(&self, node: NodeId) -> &[Numbered] {
        &self.node(node).rules
    }

    /// Evaluates a step of `node`. `carried` contains the carried atoms as bits. `delivered` and `due` contain the
    /// delivered atoms and the events of this step, in any order. Static and built-in facts are added automatically.
    /// The result replaces the contents of `outcome`, whose memory is reused. The time is linear in the node's rules,
    /// unless they are recursive.
    ///
    /// # Panics
    /// Panics if an atom does not belong to the node.
    pub fn step(&self, node: NodeId, carried: &[u64], delivered: &[u32], due: &[u32], outcome: &mut GroundStep) {
        self.begin(node, carried.iter().copied(), outcome);
        delivered.iter().chain(due).for_each(|&atom| outcome.add(atom));
        self.finish(node, outcome);
    }

    /// The first half of [`Self::step`]. Then the caller adds the delivered atoms and events ([`GroundStep::add`]).
    #[inline(always)]
    pub(crate) fn begin(&self, node: NodeId, mut carried: impl Iterator<Item = u64>, outcome: &mut GroundStep) {
        outcome.derived.clear();
        outcome.derived.extend(self.certain(node).iter().map(|certain| certain | carried.next().unwrap_or(0)));
    }

    /// The second half of [`Self::step`].
    #[inline(always)]
    pub(crate) fn finish(&self, node: NodeId, outcome: &mut GroundStep) {
        let circuit = &self.node(node).circuit;
        let GroundStep { derived, next, sent, sent_bits } = outcome;
        circuit.close(derived);
        circuit.keep(derived, next);
        circuit.send(derived, sent_bits);
        sent.clear();
        for (at, &word) in (0..).zip(&*sent_bits) {
            let mut word = word;
            while word != 0 {
                sent.push(at * 64 + word.trailing_zeros());
                word &= word - 1;
            }
        }
    }

    fn node(&self, node: NodeId) -> &GroundNode {
        &self.nodes[node.0 as usize]
    }
}

/// The atoms of each node, and their numbers there.
struct Numbering {
    /// For each node, its atoms in the order of their numbers.
    atoms: Vec<Vec<AtomId>>,
    /// For each node, the number of atoms that it can carry.
    carried: Vec<usize>,
    /// For each atom, its number at its node.
    number: Vec<u32>,
}

impl Numbering {
    fn new(program: &Program, instances: &Instances, possible: &[bool]) -> Self {
        let mut carried = vec![false; instances.atoms.len()];
        for rule in instances.rules.iter().filter(|rule| rule.kind == RuleKind::Inductive) {
            carried[rule.head as usize] = true;
        }
        let mut numbering = Numbering {
            atoms: vec![Vec::new(); program.nodes.len()],
            carried: vec![0; program.nodes.len()],
            number: vec![0; instances.atoms.len()],
        };
        for part in [true, false] {
            for (atom, (node, _)) in instances.atoms.iter().enumerate() {
                if possible[atom] && carried[atom] == part {
                    let atoms = &mut numbering.atoms[node.0 as usize];
                    numbering.number[atom] = atoms.len() as u32;
                    atoms.push(atom as AtomId);
                    numbering.carried[node.0 as usize] += usize::from(part);
                }
            }
        }
        numbering
    }

    fn node(&self, node: NodeId, instances: &Instances, certain: &[bool]) -> GroundNode {
        let at = node.0 as usize;
        let number = |atom: AtomId| self.number[atom as usize];
        let here: Vec<_> = instances.rules.iter().filter(|rule| rule.node == node).collect();
        let addressed = |atom: AtomId| (instances.atoms[atom as usize].0, number(atom));
        let mut messages: Vec<(NodeId, u32)> =
            here.iter().filter(|rule| rule.kind == RuleKind::Async).map(|rule| addressed(rule.head)).collect();
        messages.shared_sort();
        messages.dedup();
        let message = |atom| messages.binary_search(&addressed(atom)).map_or(0, |at| at as u32);
        let rules = here.iter().map(|rule| Numbered {
            kind: rule.kind,
            head: if rule.kind == RuleKind::Async { message(rule.head) } else { number(rule.head) },
            positive: rule.positive.iter().map(|&atom| number(atom)).collect(),
            negative: rule.negative.iter().map(|&atom| number(atom)).collect(),
        });
        let rules: Vec<Numbered> = rules.collect();
        let held = (0..).zip(&self.atoms[at]).filter(|(_, atom)| certain[**atom as usize]).map(|(number, _)| number);
        let circuit = Circuit::new(self.atoms[at].len(), self.carried[at], messages.len(), held, &rules);
        let atoms: Vec<Fact> = self.atoms[at].iter().map(|&atom| instances.atoms[atom as usize].1.clone()).collect();
        let mut numbers: Vec<(Fact, u32)> = atoms.iter().cloned().zip(0..).collect();
        numbers.shared_sort();
        let mut events: Vec<(u64, u32)> = instances
            .events
            .iter()
            .filter(|(atom, _)| instances.atoms[*atom as usize].0 == node)
            .map(|&(atom, step)| (step, number(atom)))
            .collect();
        events.shared_sort();
        GroundNode { atoms, numbers, carried: self.carried[at], events, messages, rules, circuit }
    }
}
