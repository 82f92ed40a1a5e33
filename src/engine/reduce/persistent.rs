//! Persistent sets of nodes: if a set of nodes receives nothing more before one of them takes a step, only their
//! steps are tried.
//!
//! **The condition.** Let X be a set of nodes, and let s be a state. An idle step of a node is *without effect* if
//! the state after it is the same. The condition is about what the other nodes can do from s. Until a node of X takes
//! a step with an effect, they can send nothing to X, whatever steps they take.
//!
//! **The argument.** Take a fair run from s in which X at some time takes a step with an effect. Consider the first
//! such step, taken by a node x of X.
//!
//! 1. Nothing has arrived at X since s, so this step delivers messages that were in flight in s. It is enabled in s,
//!    with the same result.
//! 2. The steps of other nodes before it neither see it nor disable it. Nodes share nothing, and sending only adds to
//!    buffers.
//! 3. So this step can be moved to the front, and the other steps follow in their order. Each node takes the same
//!    local steps as before. Only idle steps of X without effect are left out.
//!
//! So in s it is enough to try the steps of X that have an effect. This is a persistent set in the sense of
//! Godefroid: all choices of some processes. A step here is a command to one process, and an addition to the queues
//! of other processes.
//!
//! **Ordered channels** do not change the argument. The channels to X contain the same messages in s and at the first
//! step of X. So this step can deliver the same messages in s. What x sends goes to the end of channels on which only
//! x sends. So its step has the same result before or after the steps of other nodes, which take messages from the
//! front.
//!
//! **Does X take a step with an effect in every fair run?** It must do so if a message to a node of X is in flight,
//! or if an idle step of X has an effect. Only nodes with one of these properties are candidates. Idle steps may be
//! left out only finitely often, so that the same facts become permanently true. So no run may pass such a state
//! infinitely often. The search guarantees that: it expands states on cycles in full ([`search::explore`]). An idle
//! step in which a `never` relation holds counts as a step with an effect. Observers must not see any step of X too
//! early ([`super::observed`]).
//!
//! **Silent messages** ([`super::eager`]) may arrive at X. Consider the first step of X that delivers another
//! message, or that has an effect without the silent messages. It is moved to the front as above, without the silent
//! messages that have arrived. The next step of the same node delivers them, which makes no difference.
//!
//! **Timers, inputs and history.** Only a node itself sets and cancels its timers, and a timer that is set makes it take a
//! step with an effect. An input is a choice of its node, like a fault, and each node keeps the order of its inputs. The
//! timers and inputs of other nodes count as messages that they may send to themselves. No history rule may apply in any
//! step that X can take in s, whatever the history is. So the history grows in the same order. `must` and `timely` are
//! about the end of a run, which stays as it is. [`search::ultimate::timely`] says why waiting loops remain as well.
//!
//! **What other nodes can send** is over-approximated. A node may send everything that follows from its atoms,
//! ignoring negation. These are the atoms that it carries, the messages that are in flight or can be sent to it, and
//! the events still due. There is one exception: a rule is dead if it contains a negated atom that is guarded and
//! already true.

use super::atoms::{Atom, Atoms};
use crate::eval::ground::Ground;
use dedalus::program::{Feature, Program, RuleKind};

/// Returns whether the argument above covers programs with a feature.
///
/// Omissions, duplications and crashes are choices of the node that takes the step. Their limits count all nodes
/// together, so the order of steps does not matter.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo | Omissions | Crashes | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // `drift` limits how many steps a node can take before the others, and the argument moves steps.
        Drift => false,
        // After a restart, a node may send what the argument rules out, because guarded atoms become false.
        Restarts => false,
        Timers | Timely | Inputs | Must | History | Reachable => true,
        // A crash that is moved to the front changes what `crashed` says meanwhile.
        SeenCrashes => false,
    }
}

/// Computes what a node may send from a local state on.
#[derive(Debug, Clone)]
pub struct Future {
    nodes: Vec<Node>,
    holds: Vec<u64>,
    missing: Vec<u32>,
    open: Vec<u32>,
}

/// The rules of one node, with the node's own atom numbers.
#[derive(Debug, Clone, Default)]
struct Node {
    atoms: usize,
    rules: Vec<Derivation>,
    needs: Vec<u32>,
    readers: Vec<Vec<u32>>,
    /// The rules without positive atoms.
    free: Vec<u32>,
}

#[derive(Debug, Clone)]
struct Derivation {
    head: u32,
    sends: bool,
    /// The guarded atoms that are negated in the body.
    locks: Vec<u32>,
}

impl Future {
    /// Collects the rules of a grounded program, in linear time.
    pub fn new(program: &Program, ground: &Ground, atoms: &Atoms) -> Self {
        let nodes = program
            .node_ids()
            .map(|id| {
                let here = atoms.of_node(id.0).start;
                let count = ground.atoms(id).len();
                let mut node = Node { atoms: count, readers: vec![Vec::new(); count], ..Node::default() };
                for (number, rule) in (0u32..).zip(ground.rules(id)) {
                    rule.positive.iter().for_each(|&atom| node.readers[atom as usize].push(number));
                    node.needs.push(rule.positive.len() as u32);
                    if rule.positive.is_empty() {
                        node.free.push(number);
                    }
                    let guarded = |&atom: &u32| atoms.is_guarded(here + atom as Atom);
                    node.rules.push(Derivation {
                        head: rule.head,
                        sends: rule.kind == RuleKind::Async,
                        locks: rule.negative.iter().copied().filter(guarded).collect(),
                    });
                }
                node
            })
            .collect();
        Future { nodes, holds: Vec::new(), missing: Vec::new(), open: Vec::new() }
    }

    /// Writes the messages that `node` may send at some time into `sent`, sorted. `sent` is cleared first, and
    /// contains numbers of [`Ground::messages`]. The node carries the atoms `carried`. Only the atoms `given` can be
    /// added from outside: messages, and events that are still due. The time is linear in the node's rules.
    pub fn may_send(&mut self, node: u32, carried: &[u64], given: impl Iterator<Item = u32>, sent: &mut Vec<u32>) {
        let Future { nodes, holds, missing, open } = self;
        let node = &nodes[node as usize];
        let carries = |atom: u32| carried.get(atom as usize / 64).is_some_and(|word| word >> (atom % 64) & 1 > 0);
        sent.clear();
        holds.clear();
        holds.resize(node.atoms.div_ceil(64), 0);
        missing.clear();
        missing.extend_from_slice(&node.needs);
        open.clear();
        open.extend(given);
        for (at, &word) in (0u32..).zip(carried) {
            let mut word = word;
            while word != 0 {
                open.push(at * 64 + word.trailing_zeros());
                word &= word - 1;
            }
        }
        let fire = |rule: u32, open: &mut Vec<u32>, sent: &mut Vec<u32>| {
            let Derivation { head, sends, ref locks } = node.rules[rule as usize];
            if locks.iter().any(|&lock| carries(lock)) {
                return;
            }
            if sends { sent.push(head) } else { open.push(head) }
        };
        node.free.iter().for_each(|&rule| fire(rule, open, sent));
        while let Some(atom) = open.pop() {
            let (word, bit) = (atom as usize / 64, 1u64 << (atom % 64));
            if holds[word] & bit > 0 {
                continue;
            }
            holds[word] |= bit;
            for &rule in &node.readers[atom as usize] {
                missing[rule as usize] -= 1;
                if missing[rule as usize] == 0 {
                    fire(rule, open, sent);
                }
            }
        }
        sent.sort_unstable();
        sent.dedup();
    }
}
