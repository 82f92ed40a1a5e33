//! Eager delivery: if nothing remembers the order of some messages, each of them is delivered as soon as its
//! addressee takes a step.
//!
//! **The comparison.** Let G be a set of messages. Let F be the set of all atoms that depend on G at the node where
//! the messages arrive, through any rules except async ones. Async rules are not followed: a message that is sent
//! earlier can still arrive as late as before. Compare a fair run r with a run r' that
//!
//! - takes the same steps of the same nodes,
//! - delivers the same messages outside G, or other copies of them (see below),
//! - delivers each message of G in the first step of its addressee after the message was sent.
//!
//! Outside F, both runs have the same facts at the same steps. If the conditions below hold, the following is true in
//! F:
//!
//! 1. A grow-only atom becomes true in r' no later than in r. It is true at some time in both runs, or in neither.
//! 2. An *early* atom is true in some step of both runs, or in neither. It is first true in r' no later than in r. If
//!    it is also true at most *once* ([`Atoms::is_once`]), it is true in exactly one step of each run, or in none.
//! 3. A *settled* atom has the same value at the same steps in both runs, from some step on.
//!
//! So what F sends is in flight in r' no later than in r. It is sent once in both runs, or, if its cause is
//! grow-only, at every step from then on. So r' can deliver it where r does. If r' has more copies, they arrive
//! together with later copies, which never run out. By induction over the steps, r' exists. It is fair, the same
//! facts become permanently true in it as in r, and the same `never` relations are violated.
//!
//! **Conditions.** There is a condition for every rule that reads an atom of F. A rule is *orderly* in three cases:
//!
//! - Its body is grow-only: all its positive atoms are grow-only, and all its negated atoms are shrink-only.
//! - Its body is a single early atom.
//! - It fires exactly once after the rest of its body becomes true, and this rest is grow-only ([`Atoms::is_pulse`]).
//!
//! The head of an orderly rule becomes true in both runs or in neither. The reason is that the order affects neither
//! the final values of grow-only and shrink-only atoms nor whether early atoms occur. The head becomes true in r' no
//! later than in r, because the body does. The conditions are:
//!
//! - An inductive rule must be orderly, and so must a deductive rule with a guarded head. So what a node remembers
//!   does not depend on the order. In terms of temporal polarity, any other rule that remembers something is a
//!   *latch*.
//! - An async rule must have a grow-only body, or fire exactly once, or have a single atom as its body. That atom must
//!   be early and true at most once. In the last two cases, no other rule of the node may send the same message. This
//!   does not apply if the other rule has a grow-only body, or if the message is in G. The reason is that two causes in
//!   one step send one copy, but in r they may occur in two steps and send two copies. (Suppose that the other rule has
//!   a grow-only body u. Both rules fire in r' no later than in r, so r' has sent no fewer copies by any step. From u
//!   on, each step sends one copy.) Copies of a *repeatable* message count as one ([`super::once`]). So if the rule
//!   sends such a message, it needs only be orderly. It may also have guards behind the message and a grow-only rest.
//!   If a guard is already true in r', the message was delivered there, so r' has sent it no later than r. The rule
//!   sends the message in both runs or in neither.
//! - Other deductive rules have no condition. Their head is early if all rules of the head are orderly. It is settled
//!   if all its rules are deductive and read only settled atoms. Grow-only and shrink-only atoms are settled too.
//! - An output atom must be grow-only, shrink-only or settled, or else early and true at most once. In the last case,
//!   it never becomes permanently true. The same holds for atoms that decide `finally` properties: from some step on,
//!   the snapshots of both runs agree on them. An atom of a `never` relation must be grow-only or early. An atom that
//!   observers need must be grow-only, and one that they forbid must be shrink-only, both as snapshots show them
//!   ([`Atoms::is_shown_up`]). The idle step that a snapshot anticipates is one more step of both runs.
//!
//! The algorithm starts with all messages, and removes those on which a violated condition depends. G is the greatest
//! set that remains.
//!
//! **Copies.** One step delivers all copies of an eager message. So a buffer only needs to know whether there are
//! any.
//!
//! **Absorbed messages.** Some messages of G can only make guarded atoms true. If these atoms are already true, such
//! a message changes nothing, and it is dropped when it is sent. A witness must deliver the copies that the program
//! really sends. These copies are counted later, by replaying the run.
//!
//! **Extra steps.** Consider a step that delivers only messages of G, changes nothing outside F, and sends only
//! messages that F causes. It can be inserted anywhere in a run. Outside F, it is an idle step that changes nothing.
//! In F, it only makes things happen earlier. So if such a step changes the state, the search takes it immediately,
//! and tries nothing else in that state ([`Eager::is_extra`]). Observers must not see the step too early
//! ([`super::observed`]). A cycle of such states would keep other nodes from ever taking a step. So the search
//! expands states on cycles in full ([`search::explore`]).
//!
//! **Silent messages.** In the comparison, r' must deliver messages as early as possible only because of what F
//! sends. A message of G is *silent* if no async rule reads an atom that depends on it. Observers may read such an
//! atom only if everything that they see is permanent. Take two runs with the same steps that differ only in when
//! silent messages are delivered. They agree in the sense of 1 to 3, because both agree with r'.
//!
//! **One message at a time.** A node with `serial` cannot receive all messages of G at once. So no message to such a
//! node is in G. The comparison does not depend on how other nodes receive messages.
//!
//! **Ordered channels.** If a message is delivered immediately, everything before it in its channel must be delivered
//! too. If a message is sent earlier, it has another position in its channel. So ordered channels have a further
//! condition. For each sender, addressee and connection, one of these must hold:
//!
//! - All messages that the sender may send to the addressee on the connection are in G.
//! - None of them is in G, and no rule that sends them reads an atom of F.
//!
//! A channel of the first kind is emptied whenever its addressee takes a step. That respects the order, whatever the
//! channel contains. On a channel of the second kind, r' sends the same sets in the same steps as r. Extra steps send
//! nothing on it. r' delivers the same copies from it as r, so it respects the order because r does. Therefore r'
//! never needs to deliver another copy of a message, and the rest of the argument stays the same. Silent messages
//! travel on channels of the first kind.

use super::Mutation;
use super::atoms::{Atom, Atoms, Rule};
use super::observed::{Reading, is_order_unobserved, lasting, readings, relations};
use super::once::answered;
use crate::eval::ground::Ground;
use dedalus::mutation::is_planted;
use dedalus::program::{Feature, NodeId, Order, Program, RelationId, RuleKind};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Returns whether the argument above covers programs with a feature. No message to a `serial` node is eager.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Fifo => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // `drift` limits how many steps a node can take before the others, and the argument moves steps.
        Drift => false,
        // A fault has an effect only in its step. If a message is delivered earlier, its consequences may be sent in a
        // step with a fault, or forgotten in a restart.
        Omissions | Crashes | Restarts | Duplications => false,
        SeenCrashes | Reachable => true,
        // The argument is about messages that must arrive. A timer can be cancelled, and an input need not come.
        Timers | Timely | Inputs | Must => false,
        // A history rule can notice in which step a message arrives.
        History => false,
    }
}

/// The eager messages of a program, and what they affect.
#[derive(Debug, Clone)]
pub struct Eager {
    nodes: Vec<EagerNode>,
}

/// The eager messages of one node. Atoms and messages have the numbers that [`Ground`] gives them.
#[derive(Debug, Clone, Default)]
pub struct EagerNode {
    /// The eager messages to the node, sorted by atom.
    pub messages: Vec<EagerMessage>,
    /// The atoms that the node can carry and that do not depend on eager messages, as bits.
    pub untouched: Vec<u64>,
    /// For each message that the node can send, whether all rules that send it read an atom that depends on eager
    /// messages.
    pub late: Vec<bool>,
}

/// An eager message to a node.
#[derive(Debug, Clone)]
pub struct EagerMessage {
    /// The atom that the message makes true.
    pub atom: u32,
    /// The guarded atoms that the message makes true, if it can have no other effect. `None` if it can.
    pub absorbers: Option<Vec<u32>>,
    /// Whether the message is silent: nothing that depends on it is sent, and observers cannot notice when it is
    /// delivered.
    pub silent: bool,
}

/// The maximum number of rounds. After that, no message is eager. Each round removes everything on which a violated
/// condition depends, so there are few rounds.
const MAX_ROUNDS: usize = 100;

const EARLY: u8 = 1;
const SETTLED: u8 = 2;

impl Eager {
    /// Finds the eager messages of a program. It takes at most [`MAX_ROUNDS`] rounds, each linear in the number of
    /// ground rules.
    pub fn new(
        program: &Program,
        ground: &Ground,
        atoms: &Atoms,
        repeatable: &[bool],
        mutation: Option<Mutation>,
    ) -> Eager {
        let observed = readings(program);
        let lasting = (0..).zip(lasting(program)).filter(|&(_, lasting)| lasting).map(|(id, _)| RelationId(id));
        // Such a node may receive only one message in a step.
        let is_serial = |atom: Atom| program.is_serial(NodeId(atoms.node_of(atom) as u32));
        let mut draft = Draft {
            atoms,
            relation: relations(program, ground),
            outputs: marks(program, program.outputs.iter().copied().chain(lasting)),
            nevers: marks(program, program.nevers()),
            eager: (0..atoms.len() as Atom).map(|atom| atoms.is_message(atom) && !is_serial(atom)).collect(),
            touched: Vec::new(),
            flags: Vec::new(),
            observed: &observed,
            order_unobserved: is_order_unobserved(program, ground, atoms),
            repeatable,
            answered: answered(program, ground, atoms, repeatable, mutation),
            channels: if program.order == Order::Fifo { channels(program, ground, atoms) } else { Vec::new() },
            mutation,
        };
        let mut rounds = 0..MAX_ROUNDS;
        loop {
            draft.classify();
            let broken = draft.broken();
            if broken.is_empty() {
                break;
            }
            match rounds.next() {
                Some(_) => draft.remove(broken),
                None => draft.eager.fill(false),
            }
        }
        let nodes = program.node_ids().map(|node| draft.node(node.0, ground)).collect();
        Eager { nodes }
    }

    /// The eager messages of a node.
    pub fn node(&self, node: u32) -> &EagerNode {
        &self.nodes[node as usize]
    }

    /// Whether no message is eager.
    pub fn is_empty(&self) -> bool {
        self.nodes.iter().all(|node| node.messages.is_empty())
    }

    /// Whether a step can be inserted anywhere in a run. The step must have delivered only eager messages. `before`
    /// and `after` are the atoms that the node carries before and after it, as bits. `sent` contains the messages
    /// that it sent.
    pub fn is_extra(&self, node: u32, before: &[u64], after: &[u64], mut sent: impl Iterator<Item = u32>) -> bool {
        let EagerNode { untouched, late, .. } = &self.nodes[node as usize];
        before.iter().zip(after).zip(untouched).all(|((a, b), mask)| (a ^ b) & mask == 0)
            && sent.all(|message| late[message as usize])
    }
}

fn marks(program: &Program, marked: impl Iterator<Item = RelationId>) -> Vec<bool> {
    let mut marks = vec![false; program.relations.len()];
    marked.for_each(|relation| marks[relation.0 as usize] = true);
    marks
}

/// An ordered channel: the messages that one node may send to another on one connection.
struct Channel {
    sender: Range<Atom>,
    messages: BTreeSet<Atom>,
}

fn channels(program: &Program, ground: &Ground, atoms: &Atoms) -> Vec<Channel> {
    let mut channels = Vec::new();
    for from in program.node_ids() {
        for to in program.node_ids() {
            let (sender, addressee) = (atoms.of_node(from.0), atoms.of_node(to.0));
            let sending = ground.rules(from).iter().filter(|rule| rule.kind == RuleKind::Async);
            let mut connections: BTreeMap<u32, BTreeSet<Atom>> = BTreeMap::new();
            for (_, atom) in sending.map(|rule| ground.messages(from)[rule.head as usize]).filter(|one| one.0 == to) {
                if let Some(connection) = program.connection(ground.atoms(to)[atom as usize].relation) {
                    connections.entry(connection).or_default().insert(addressee.start + atom);
                }
            }
            let channel = |messages| Channel { sender: sender.clone(), messages };
            channels.extend(connections.into_values().map(channel));
        }
    }
    channels
}

/// Whether a relation is marked. Relations of hidden atoms never are.
fn is_marked(marks: &[bool], relation: usize) -> bool {
    marks.get(relation) == Some(&true)
}

/// A set of candidates for eager messages, which shrinks until all conditions hold.
struct Draft<'a> {
    atoms: &'a Atoms,
    relation: Vec<RelationId>,
    outputs: Vec<bool>,
    nevers: Vec<bool>,
    observed: &'a [Reading],
    /// Whether observers read only grow-only atoms, and none of them negated ([`is_order_unobserved`]).
    order_unobserved: bool,
    /// The repeatable messages.
    repeatable: &'a [bool],
    /// For each rule, whether it sends a repeatable message until guards behind the message become false.
    answered: Vec<bool>,
    /// The ordered channels. Empty if the network is unordered.
    channels: Vec<Channel>,
    /// The set G.
    eager: Vec<bool>,
    /// The set F.
    touched: Vec<bool>,
    flags: Vec<u8>,
    mutation: Option<Mutation>,
}

impl Draft<'_> {
    fn touches(&self, rule: &Rule) -> bool {
        rule.reads().any(|atom| self.touched[atom as usize])
    }

    fn is_early(&self, atom: Atom) -> bool {
        self.flags[atom as usize] & EARLY > 0
    }

    /// Computes the set F and its flags from the set G.
    fn classify(&mut self) {
        self.touched = vec![false; self.atoms.len()];
        let mut open: Vec<Atom> = (0..self.atoms.len() as Atom).filter(|&atom| self.eager[atom as usize]).collect();
        while let Some(atom) = open.pop() {
            if !std::mem::replace(&mut self.touched[atom as usize], true) {
                let local = self.atoms.readers(atom).filter(|rule| rule.kind != RuleKind::Async);
                open.extend(local.map(|rule| rule.head));
            }
        }
        let start = vec![EARLY | SETTLED; self.atoms.len()];
        self.flags = self.atoms.greatest(start, |flags, atom| self.promises(flags, atom));
    }

    fn promises(&self, flags: &[u8], atom: Atom) -> u8 {
        if !self.touched[atom as usize] {
            return SETTLED;
        }
        let early = |atom: Atom| flags[atom as usize] & EARLY > 0;
        let touching = || self.atoms.sources(atom).filter(|rule| self.touches(rule));
        let is_early = touching().all(|rule| self.is_orderly(rule, early));
        let is_settled = self.atoms.is_up(atom)
            || self.atoms.is_down(atom)
            || (!self.eager[atom as usize]
                && touching().all(|rule| {
                    rule.kind == RuleKind::Deductive && rule.reads().all(|read| flags[read as usize] & SETTLED > 0)
                }));
        (if is_early { EARLY } else { 0 }) | (if is_settled { SETTLED } else { 0 })
    }

    fn is_orderly(&self, rule: &Rule, early: impl Fn(Atom) -> bool) -> bool {
        self.atoms.is_up_body(&rule.positive, &rule.negative)
            || rule.needs_only().is_some_and(|atom| self.touched[atom as usize] && early(atom))
            || self.atoms.is_pulse(rule)
    }

    /// Returns atoms of F that violate a condition, or that are read by a rule that violates one.
    fn broken(&self) -> Vec<Atom> {
        let mut broken = Vec::new();
        for (number, rule) in self.atoms.rules().iter().enumerate().filter(|(_, rule)| self.touches(rule)) {
            let orderly = self.is_orderly(rule, |atom| self.is_early(atom));
            let kept = match rule.kind {
                RuleKind::Deductive => orderly || !self.atoms.is_guarded(rule.head),
                RuleKind::Inductive => orderly || is_planted(self.mutation, Mutation::Latches),
                RuleKind::Async => {
                    let is_once = self.atoms.is_pulse(rule)
                        || rule.needs_only().is_some_and(|atom| self.is_early(atom) && self.atoms.is_once(atom));
                    self.atoms.is_up_body(&rule.positive, &rule.negative)
                        || (is_once && (self.eager[rule.head as usize] || !self.may_coincide(rule)))
                        || (self.repeatable[rule.head as usize] && (orderly || self.answered[number]))
                }
            };
            if !kept {
                broken.extend(rule.reads().filter(|&atom| self.touched[atom as usize]));
            }
        }
        let shown_in_order = |atom: &Atom| {
            let relation = self.relation[*atom as usize].0 as usize;
            let (up, down) = (self.atoms.is_up(*atom), self.atoms.is_down(*atom));
            let settled = self.flags[*atom as usize] & SETTLED > 0;
            let output = up || down || settled || (self.is_early(*atom) && self.atoms.is_once(*atom));
            let Reading { needed, forbidden } = self.observed.get(relation).copied().unwrap_or_default();
            (output || !is_marked(&self.outputs, relation) || is_planted(self.mutation, Mutation::Shown))
                && (up || self.is_early(*atom) || !is_marked(&self.nevers, relation))
                && (self.atoms.is_shown_up(*atom) || !needed)
                && (self.atoms.is_shown_down(*atom) || !forbidden)
        };
        let touched = (0..self.atoms.len() as Atom).filter(|&atom| self.touched[atom as usize]);
        broken.extend(touched.filter(|atom| !shown_in_order(atom)));
        for channel in self.channels.iter().filter(|_| !is_planted(self.mutation, Mutation::Channels)) {
            self.break_channel(channel, &mut broken);
        }
        broken
    }

    /// Whether another rule of the same node may send the same message as `rule`, at some step, but not at every
    /// later step. One step sends one copy of a message. So if both rules fire in one step of r' but in two steps of
    /// r, then r' sends fewer copies.
    fn may_coincide(&self, rule: &Rule) -> bool {
        if is_planted(self.mutation, Mutation::Coinciding) {
            return false;
        }
        let sender = |rule: &Rule| rule.reads().next().map(|atom| self.atoms.node_of(atom));
        self.atoms.senders(rule.head).any(|other| {
            !std::ptr::eq(other, rule)
                && sender(other) == sender(rule)
                && !self.atoms.is_up_body(&other.positive, &other.negative)
        })
    }

    /// Checks the condition for ordered channels. If some but not all messages of the channel are eager, adds the
    /// eager ones to `broken`. If not all are eager, also adds the atoms of F that decide what is sent on the
    /// channel.
    fn break_channel(&self, channel: &Channel, broken: &mut Vec<Atom>) {
        let is_eager = |atom: &&Atom| self.eager[**atom as usize];
        if channel.messages.iter().all(|atom| self.eager[*atom as usize]) {
            return;
        }
        broken.extend(channel.messages.iter().filter(is_eager));
        let sends = |rule: &&Rule| {
            rule.kind == RuleKind::Async
                && channel.messages.contains(&rule.head)
                && rule.reads().any(|atom| channel.sender.contains(&atom))
        };
        for rule in self.atoms.rules().iter().filter(sends) {
            broken.extend(rule.reads().filter(|&atom| self.touched[atom as usize]));
        }
    }

    /// Removes the messages from G on which these atoms depend.
    fn remove(&mut self, mut open: Vec<Atom>) {
        let mut seen = vec![false; self.atoms.len()];
        while let Some(atom) = open.pop() {
            if !std::mem::replace(&mut seen[atom as usize], true) {
                self.eager[atom as usize] = false;
                let sources = self.atoms.sources(atom).flat_map(Rule::reads);
                open.extend(sources.filter(|&read| self.touched[read as usize]));
            }
        }
    }

    fn node(&self, node: u32, ground: &Ground) -> EagerNode {
        let range = self.atoms.of_node(node);
        let here = range.start;
        let id = dedalus::program::NodeId(node);
        let mut untouched = vec![0u64; ground.carried_words(id)];
        for atom in 0..ground.carried_atoms(id) {
            if !self.touched[here as usize + atom] {
                untouched[atom / 64] |= 1 << (atom % 64);
            }
        }
        let eager = range.filter(|&atom| self.eager[atom as usize]);
        let message = |atom| EagerMessage {
            atom: atom - here,
            absorbers: self.absorbers(atom, here),
            silent: self.is_silent(atom),
        };
        let messages = eager.map(message).collect();
        let mut late = vec![true; ground.messages(id).len()];
        for rule in ground.rules(id).iter().filter(|rule| rule.kind == RuleKind::Async) {
            let reads = rule.positive.iter().chain(&rule.negative);
            late[rule.head as usize] &= reads.into_iter().any(|&atom| self.touched[(here + atom) as usize]);
        }
        EagerNode { messages, untouched, late }
    }

    fn is_silent(&self, message: Atom) -> bool {
        let mut seen = BTreeSet::new();
        let mut open = vec![message];
        while let Some(atom) = open.pop() {
            if !seen.insert(atom) {
                continue;
            }
            let relation = self.relation[atom as usize].0 as usize;
            let Reading { needed, forbidden } = self.observed.get(relation).copied().unwrap_or_default();
            let sends = self.atoms.readers(atom).any(|rule| rule.kind == RuleKind::Async);
            if (sends && !is_planted(self.mutation, Mutation::Silent))
                || ((needed || forbidden) && !self.order_unobserved)
            {
                return false;
            }
            open.extend(self.atoms.readers(atom).filter(|rule| rule.kind != RuleKind::Async).map(|rule| rule.head));
        }
        true
    }

    /// Returns the guarded atoms that a message makes true, if it can have no other effect. They have the node's own
    /// numbers.
    fn absorbers(&self, message: Atom, here: Atom) -> Option<Vec<u32>> {
        let mut absorbers = BTreeSet::new();
        let mut seen = BTreeSet::new();
        let mut open = vec![message];
        while let Some(atom) = open.pop() {
            if self.atoms.is_guarded(atom) {
                absorbers.insert(atom - here);
                continue;
            }
            if !seen.insert(atom) {
                continue;
            }
            if is_marked(&self.nevers, self.relation[atom as usize].0 as usize) {
                return None;
            }
            for rule in self.atoms.readers(atom) {
                // A carried atom is part of the state, even if it is carried for one step only.
                let passes = rule.kind == RuleKind::Deductive || self.atoms.is_guarded(rule.head);
                if rule.kind == RuleKind::Async || !passes {
                    return None;
                }
                open.push(rule.head);
            }
        }
        Some(absorbers.into_iter().collect())
    }
}
