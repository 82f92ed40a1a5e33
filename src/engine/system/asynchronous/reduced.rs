//! The results of the reductions for one program, with the numbers that its transition system uses.

use crate::eval::ground::Ground;
use crate::network::Count;
use crate::network::traffic::Traffic;
use crate::reduce::absorbed::kept;
use crate::reduce::atoms::Atoms;
use crate::reduce::eager::{Eager, EagerMessage};
use crate::reduce::observed::{Reading, is_order_unobserved, readings};
use crate::reduce::once::repeatable;
use crate::reduce::persistent::Future;
use crate::reduce::symmetry::Swap;
use crate::reduce::{Mutation, Reductions, Selection};
use crate::system::local::GroundSteps;
use dedalus::mutation::is_planted;
use dedalus::program::{NodeId, Program, RelationId, RuleKind};
use rustc_hash::{FxHashMap, FxHashSet};
use search::sorting::InsertAll;
use search::words::Slices;
use std::collections::BTreeSet;

/// The reductions of one program.
#[derive(Debug, Clone, Default)]
pub struct Reduced {
    eager: Option<EagerFacts>,
    future: Option<Box<Futures>>,
    /// For each node, the messages that are delivered at most once, by fact.
    once: Vec<FxHashSet<u32>>,
    /// For each relation, whether its messages can be absorbed ([`crate::reduce::absorbed`]). Empty if none can.
    kept: Vec<bool>,
    /// How observers read each relation. `None` if they cannot notice the order in which different nodes take steps.
    observed: Option<Vec<Reading>>,
    /// The selections that are switched on ([`crate::reduce::Selection`]).
    pub selections: Vec<(&'static str, Selection)>,
    batches: bool,
    /// Buffers for reuse: the carried atoms before and after a step.
    carried: [Vec<u64>; 2],
    mutation: Option<Mutation>,
}

#[derive(Debug, Clone)]
struct EagerFacts {
    eager: Eager,
    /// For each node, the eager messages by fact.
    facts: Vec<FxHashMap<u32, EagerMessage>>,
    /// For each node, the number of each message that it can send.
    sent: Vec<FxHashMap<(u32, u32), u32>>,
}

/// What nodes may send, with results stored for reuse.
#[derive(Debug, Clone)]
struct Futures {
    future: Future,
    /// Sets of facts.
    sets: Slices,
    /// Sets of messages, as alternating addressees and sets of facts.
    sent: Slices,
    /// For each buffer, the set of its facts.
    in_flight: Vec<Option<u32>>,
    unions: FxHashMap<(u32, u32), u32>,
    /// Whether a set of facts can affect a node, by node, local state and set.
    noticed: FxHashMap<(u32, u32, u32), bool>,
    /// The messages that a node may send, by node, local state and set of facts that may arrive.
    known: FxHashMap<(u32, u32, u32), u32>,
    sends: Vec<bool>,
    /// Buffers for reuse: for each node, the set of facts that may arrive; and the nodes to process.
    may_come: Vec<u32>,
    open: Vec<usize>,
    waiting: Vec<bool>,
}

impl Reduced {
    /// Applies those of the `wanted` reductions that are possible. If the program could not be grounded, only `batches`
    /// can apply.
    pub fn new(program: &Program, steps: Option<&GroundSteps>, wanted: Reductions) -> Self {
        let drops = wanted.eager;
        let wanted = wanted.possible(program);
        let others = Reduced {
            selections: wanted.selections().collect(),
            batches: wanted.batches,
            mutation: wanted.mutation,
            ..Reduced::default()
        };
        let Some(steps) = steps.filter(|_| drops || wanted.persistent) else {
            let kept = if drops && steps.is_none() { kept(program, wanted.mutation) } else { Vec::new() };
            return Reduced { kept, ..others };
        };
        let ground = steps.engine();
        let atoms = Atoms::new(program, ground);
        let nodes = || program.node_ids().map(|node| node.0);
        let repeatable =
            if drops { repeatable(program, ground, &atoms, wanted.mutation) } else { vec![false; atoms.len()] };
        // A message that is sent only once needs no memory of its delivery, unless the network can duplicate it.
        let is_repeated = |atom| program.faults.duplications > 0 || !atoms.is_once(atom);
        let messages = |node: u32| {
            let range = atoms.of_node(node);
            let messages = range.clone().filter(|&atom| repeatable[atom as usize] && is_repeated(atom));
            messages.map(|atom| steps.fact_of(node, atom - range.start)).collect::<FxHashSet<u32>>()
        };
        let mut once: Vec<_> = nodes().map(messages).collect();
        if once.iter().all(FxHashSet::is_empty) {
            once.clear();
        }
        let atoms = atoms.delivered_once(&repeatable);
        let eager = wanted
            .eager
            .then(|| Eager::new(program, ground, &atoms, &repeatable, wanted.mutation))
            .filter(|eager| !eager.is_empty());
        let eager = eager.map(|eager| EagerFacts {
            facts: nodes()
                .map(|node| {
                    let messages = eager.node(node).messages.iter();
                    messages.map(|message| (steps.fact_of(node, message.atom), message.clone())).collect()
                })
                .collect(),
            sent: nodes().map(|node| steps.messages(node).iter().copied().zip(0..).collect()).collect(),
            eager,
        });
        let apart = wanted.persistent && program.nodes.len() > 1;
        let observed = !is_order_unobserved(program, ground, &atoms) && !is_planted(wanted.mutation, Mutation::Seen);
        let future = apart.then(|| Box::new(Futures::new(program, ground, &atoms)));
        Reduced { eager, future, once, observed: observed.then(|| readings(program)), ..others }
    }

    /// The number of eager messages.
    pub fn eager_messages(&self) -> usize {
        self.eager.as_ref().map_or(0, |eager| eager.facts.iter().map(FxHashMap::len).sum())
    }

    pub fn has_eager_messages(&self) -> bool {
        self.eager.is_some()
    }

    pub fn is_eager(&self, node: u32, fact: u32) -> bool {
        self.eager.as_ref().is_some_and(|eager| eager.facts[node as usize].contains_key(&fact))
    }

    /// For each node, the messages that are delivered at most once, by fact. Empty if there are none.
    pub fn once(&self) -> &[FxHashSet<u32>] {
        &self.once
    }

    /// Whether a message is delivered to a node at most once.
    pub fn is_once(&self, node: u32, fact: u32) -> bool {
        self.once.get(node as usize).is_some_and(|messages| messages.contains(&fact))
    }

    /// Whether a node can absorb messages of a relation.
    pub fn is_kept(&self, program: &Program, node: u32, relation: RelationId) -> bool {
        self.kept.get(relation.0 as usize) == Some(&true) && !program.is_serial(NodeId(node))
    }

    /// Whether some messages can be absorbed.
    pub fn absorbs(&self) -> bool {
        !self.kept.is_empty()
    }

    /// Whether a swap preserves the results about eager messages, and about those that are delivered once. `facts`
    /// contains the images of facts.
    pub fn is_kept_by(&self, swap: &Swap, facts: &FxHashMap<u32, u32>) -> bool {
        let is_once_kept = (0..).zip(&self.once).all(|(node, messages): (usize, _)| {
            let to = &self.once[swap.nodes[node].0 as usize];
            messages.len() == to.len()
                && messages.iter().all(|fact| facts.get(fact).is_some_and(|image| to.contains(image)))
        });
        if !is_once_kept {
            return false;
        }
        let Some(eager) = &self.eager else { return true };
        (0..).zip(&eager.facts).all(|(node, messages)| {
            let to = swap.nodes[node].0 as usize;
            let atoms = &swap.atoms[node];
            messages.len() == eager.facts[to].len()
                && messages.iter().all(|(fact, message)| {
                    let sorted = |absorbers: &Option<Vec<u32>>, image: &dyn Fn(u32) -> u32| {
                        absorbers.as_ref().map(|list| list.iter().map(|&a| image(a)).insert_all::<BTreeSet<u32>>())
                    };
                    let other = facts.get(fact).and_then(|fact| eager.facts[to].get(fact));
                    other.is_some_and(|other| {
                        other.silent == message.silent
                            && sorted(&message.absorbers, &|atom| atoms[atom as usize])
                                == sorted(&other.absorbers, &|atom| atom)
                    })
                })
        })
    }

    /// Returns how a message is counted, or `None` if it is counted exactly.
    pub fn count(&self, node: u32, fact: u32) -> Option<Count> {
        (self.is_eager(node, fact) || self.is_once(node, fact)).then_some(Count::Presence)
    }

    /// Returns a function that tells which facts are eager at a node.
    pub fn eager_facts(&self, node: u32) -> impl Fn(u32) -> bool + use<'_> {
        let facts = self.eager.as_ref().map(|eager| &eager.facts[node as usize]).filter(|facts| !facts.is_empty());
        move |fact| facts.is_some_and(|facts| facts.contains_key(&fact))
    }

    /// Whether a message to a node in local state `local` no longer changes anything there.
    pub fn is_absorbed(&self, steps: Option<&GroundSteps>, node: u32, local: u32, fact: u32) -> bool {
        let message = self.eager.as_ref().and_then(|eager| eager.facts[node as usize].get(&fact));
        let absorbers = message.and_then(|message| message.absorbers.as_ref());
        match (absorbers, steps) {
            (Some(atoms), Some(steps)) => atoms.iter().all(|&atom| steps.carries(node, local, atom)),
            _ => false,
        }
    }

    /// Whether it makes no difference when a message is delivered.
    fn is_silent(&self, node: u32, fact: u32) -> bool {
        self.eager
            .as_ref()
            .and_then(|eager| eager.facts[node as usize].get(&fact))
            .is_some_and(|message| message.silent)
    }

    /// Whether batches are left out if they have the same effect as a sequence.
    pub fn splits_batches(&self) -> bool {
        self.batches
    }

    /// The deliberate bug to apply.
    pub fn mutation(&self) -> Option<Mutation> {
        self.mutation
    }

    /// How observers read each relation. `None` if they cannot notice the order in which different nodes take steps.
    pub fn observed(&self) -> Option<&[Reading]> {
        self.observed.as_deref()
    }

    /// Whether a step of `node` that delivers only eager messages can be inserted anywhere in a run. The step leads
    /// from local state `from` to local state `to`. `sent` contains what it sends, as alternating addressees and
    /// facts.
    pub fn is_extra(&mut self, steps: Option<&GroundSteps>, node: u32, from: u32, to: u32, sent: &[u32]) -> bool {
        let (Some(eager), Some(steps)) = (&self.eager, steps) else { return false };
        let [before, after] = &mut self.carried;
        let clock = steps.carried(node, from, before);
        let numbers = &eager.sent[node as usize];
        clock == steps.carried(node, to, after)
            && eager.eager.is_extra(
                node,
                before,
                after,
                sent.chunks_exact(2).map(|message| numbers[&(message[0], message[1])]),
            )
    }

    /// Whether the search can look for persistent sets of nodes.
    pub fn looks_ahead(&self) -> bool {
        self.future.is_some()
    }

    /// Switches persistent sets off.
    pub fn stop_looking_ahead(&mut self) {
        self.future = None;
    }

    /// Finds the nodes outside a set that may send something to it before a node of the set takes a step from
    /// `state`. `apart` marks the nodes of the set. Writes the result into `senders`, sorted. `senders` is cleared
    /// first.
    pub fn senders(
        &mut self,
        steps: &GroundSteps,
        traffic: &Traffic,
        apart: &[bool],
        state: &[u32],
        senders: &mut Vec<usize>,
    ) {
        senders.clear();
        if is_planted(self.mutation, Mutation::Senders) {
            return;
        }
        if let Some(mut futures) = self.future.take() {
            futures.senders(self, steps, traffic, apart, state, senders);
            self.future = Some(futures);
        }
    }
}

impl Futures {
    fn new(program: &Program, ground: &Ground, atoms: &Atoms) -> Self {
        let sends_to = |node| {
            let mut to = vec![false; program.nodes.len()];
            for rule in ground.rules(node).iter().filter(|rule| rule.kind == RuleKind::Async) {
                to[ground.messages(node)[rule.head as usize].0.0 as usize] = true;
            }
            to
        };
        Futures {
            future: Future::new(program, ground, atoms),
            sets: Slices::default(),
            in_flight: Vec::new(),
            sent: Slices::default(),
            unions: FxHashMap::default(),
            noticed: FxHashMap::default(),
            known: FxHashMap::default(),
            sends: program.node_ids().map(|node| sends_to(node).contains(&true)).collect(),
            may_come: Vec::new(),
            open: Vec::new(),
            waiting: Vec::new(),
        }
    }

    fn in_flight(&mut self, traffic: &Traffic, buffer: u32) -> u32 {
        if self.in_flight.len() <= buffer as usize {
            self.in_flight.resize(buffer as usize + 1, None);
        }
        let sets = &mut self.sets;
        *self.in_flight[buffer as usize].get_or_insert_with(|| sets.intern(&traffic.facts(buffer)))
    }

    fn union(&mut self, one: u32, other: u32) -> u32 {
        if one == other {
            return one;
        }
        let sets = &mut self.sets;
        *self.unions.entry((one, other)).or_insert_with(|| {
            let mut facts = [sets.get(one), sets.get(other)].concat();
            facts.sort_unstable();
            facts.dedup();
            sets.intern(&facts)
        })
    }

    /// Whether some of these facts can affect a node in this local state.
    fn notices(&mut self, reduced: &Reduced, steps: &GroundSteps, node: u32, local: u32, facts: u32) -> bool {
        let facts_of = &self.sets;
        *self.noticed.entry((node, local, facts)).or_insert_with(|| {
            facts_of
                .get(facts)
                .iter()
                .any(|&fact| !reduced.is_silent(node, fact) && !reduced.is_absorbed(Some(steps), node, local, fact))
        })
    }

    fn senders(
        &mut self,
        reduced: &Reduced,
        steps: &GroundSteps,
        traffic: &Traffic,
        apart: &[bool],
        state: &[u32],
        senders: &mut Vec<usize>,
    ) {
        let nodes = apart.len();
        let mut may_come = std::mem::take(&mut self.may_come);
        let mut open = std::mem::take(&mut self.open);
        let mut waiting = std::mem::take(&mut self.waiting);
        may_come.clear();
        may_come.extend((0..nodes as u32).map(|node| self.in_flight(traffic, super::buffer(state, node))));
        waiting.clear();
        waiting.extend((0..nodes).map(|node| !apart[node] && self.sends[node]));
        open.extend((0..nodes).filter(|&node| waiting[node]));
        while let Some(node) = open.pop() {
            waiting[node] = false;
            let sent = self.may_send(steps, node as u32, super::local(state, node as u32), may_come[node]);
            for at in 0..self.sent.get(sent).len() / 2 {
                let (to, facts) = (self.sent.get(sent)[2 * at], self.sent.get(sent)[2 * at + 1]);
                if apart[to as usize] {
                    if self.notices(reduced, steps, to, super::local(state, to), facts) {
                        senders.push(node);
                    }
                    continue;
                }
                let more = self.union(may_come[to as usize], facts);
                if more != may_come[to as usize] {
                    may_come[to as usize] = more;
                    if self.sends[to as usize] && !std::mem::replace(&mut waiting[to as usize], true) {
                        open.push(to as usize);
                    }
                }
            }
        }
        senders.sort_unstable();
        senders.dedup();
        (self.may_come, self.open, self.waiting) = (may_come, open, waiting);
    }

    fn may_send(&mut self, steps: &GroundSteps, node: u32, local: u32, may_come: u32) -> u32 {
        let key = (node, local, may_come);
        if let Some(&sent) = self.known.get(&key) {
            return sent;
        }
        let (mut carried, mut numbers) = (Vec::new(), Vec::new());
        let clock = steps.carried(node, local, &mut carried);
        let come = self.sets.get(may_come).iter().filter_map(|&fact| steps.atom(node, fact));
        let due = (clock > 0).then(|| steps.due_from(node, clock)).into_iter().flatten();
        self.future.may_send(node, &carried, come.chain(due), &mut numbers);
        let mut sent: Vec<(u32, u32)> =
            numbers.into_iter().map(|number| steps.messages(node)[number as usize]).collect();
        sent.sort_unstable();
        let mut words = Vec::new();
        for of_addressee in sent.chunk_by(|a, b| a.0 == b.0) {
            let facts: Vec<u32> = of_addressee.iter().map(|&(_, fact)| fact).collect();
            words.extend([of_addressee[0].0, self.sets.intern(&facts)]);
        }
        let sent = self.sent.intern(&words);
        self.known.insert(key, sent);
        sent
    }
}
