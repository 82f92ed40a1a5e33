//! Looks for a short way to a violation of `never`, instead of exploring all states.
//!
//! The search is greedy: it continues from the state that seems closest to the violation. The distance is estimated on
//! the ground rules, as if negated atoms did not matter and no fact was ever lost (the heuristic *h_add* of Bonet and
//! Geffner, *Planning as heuristic search*, 2001). Only those messages are delivered that the estimate needs, or all at
//! once.
//!
//! A run that is found is a real run, because the search counts no more copies of a message than there are. If none is
//! found, this proves nothing.

mod goals;

use crate::eval::ground::{Ground, GroundStep};
use dedalus::program::{Feature, NodeId, Program, RelationId, RuleKind};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use search::words::Slices;
use semantics::budget::Budget;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Returns whether the search finds real runs of programs with a feature. Its runs have no faults.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Serial | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        // The states have no channels, and do not count steps.
        Fifo | Drift => false,
        Reachable => true,
        // The states have neither timers, inputs, history nor crashed nodes.
        Timers | Timely | Inputs | History | SeenCrashes => false,
    }
}

/// Copies of a message are counted up to this number.
const MOST_COPIES: usize = 3;

/// The cost of an atom that cannot be derived.
const NEVER: u32 = u32::MAX;

/// An atom of a node. The atoms of all nodes are numbered together.
type Atom = u32;

/// A ground rule with its cost: the number of steps until its head holds.
struct Rule {
    head: Atom,
    cost: u32,
    body: Vec<Atom>,
}

/// The parts of a state, without the messages that are lost when counts reach their limit.
struct State<'s> {
    /// Three numbers of [`Search::lists`] for each node: its next step, up to one after its last event; its carried
    /// atoms; and the facts of its latest step, if an observer reads them.
    nodes: &'s [[u32; 3]],
    /// The messages in flight, sorted, with an element for each copy.
    in_flight: &'s [Atom],
}

/// A table of distinct lists of 64-bit words.
#[derive(Default)]
struct Lists {
    halves: Slices,
    buffer: Vec<u32>,
}

impl Lists {
    fn intern(&mut self, words: &[u64]) -> u32 {
        self.buffer.clear();
        self.buffer.extend(words.iter().flat_map(|&word| [word as u32, (word >> 32) as u32]));
        self.halves.intern(&self.buffer)
    }

    fn get(&self, list: u32) -> impl Iterator<Item = u64> {
        self.halves.get(list).as_chunks().0.iter().map(|&[low, high]| u64::from(low) | u64::from(high) << 32)
    }

    fn has_bit(&self, list: u32, bit: u32) -> bool {
        self.halves.get(list).get(bit as usize / 32).is_some_and(|word| word >> (bit % 32) & 1 > 0)
    }
}

/// Returns a schedule after which a fact of `relation` holds, if the search finds one among `most` states. The search
/// ignores negated atoms and comparisons of observer rules, so `is_real` must confirm the schedule.
///
/// Returns `None` also if the program cannot be grounded, or has a feature that is not [supported](supports).
pub fn reach(
    program: &Program,
    relation: RelationId,
    most: usize,
    is_real: &dyn Fn(&Schedule) -> bool,
    budget: &Budget,
) -> Option<Schedule> {
    if !program.is_within(supports) {
        return None;
    }
    let ground = Ground::new(program, budget)?;
    Search::new(program, &ground, relation).run(most, is_real, budget)
}

struct Search<'p> {
    program: &'p Program,
    ground: &'p Ground,
    /// The number of the first atom of each node.
    first: Vec<Atom>,
    rules: Vec<Rule>,
    /// For each atom, the rules that have it in their body.
    readers: Vec<Vec<u32>>,
    /// The sets of atoms that violate the property. An observer sees the latest steps of all nodes.
    goals: Vec<Vec<Atom>>,
    is_observed: bool,
    /// The estimated cost of each atom, and the rule that gives it. `None` if no rule is needed.
    costs: Vec<(u32, Option<u32>)>,
    lists: Lists,
    /// The sets of delivered messages.
    inboxes: Slices,
    /// The step that discovered each state except the first.
    steps: Vec<Step>,
    /// Buffers for reuse: the carried atoms, the delivered atoms and the result of a step.
    buffers: (Vec<u64>, Vec<u32>, GroundStep),
}

#[derive(Clone, Copy)]
struct Step {
    source: u32,
    node: NodeId,
    inbox: u32,
}

impl<'p> Search<'p> {
    fn new(program: &'p Program, ground: &'p Ground, relation: RelationId) -> Self {
        let mut first = vec![0];
        for node in program.node_ids() {
            first.push(first[node.0 as usize] + ground.atoms(node).len() as Atom);
        }
        let atom = |node: NodeId, atom: u32| first[node.0 as usize] + atom;
        let mut rules = Vec::new();
        for node in program.node_ids() {
            for rule in ground.rules(node) {
                let (head, cost) = match rule.kind {
                    RuleKind::Deductive => (atom(node, rule.head), 0),
                    RuleKind::Inductive => (atom(node, rule.head), 1),
                    RuleKind::Async => {
                        let (to, message) = ground.messages(node)[rule.head as usize];
                        (atom(to, message), 1)
                    }
                };
                rules.push(Rule { head, cost, body: rule.positive.iter().map(|&body| atom(node, body)).collect() });
            }
        }
        let costs = vec![(NEVER, None); first.last().map_or(0, |&end| end as usize)];
        let mut readers = vec![Vec::new(); costs.len()];
        for (number, rule) in (0..).zip(&rules) {
            rule.body.iter().for_each(|&atom| readers[atom as usize].push(number));
        }
        let goals = goals::goals(program, ground, &first, relation);
        let is_observed = program.relation(relation).observer;
        let (lists, inboxes, steps, buffers) = Default::default();
        Search { program, ground, first, rules, readers, goals, is_observed, costs, lists, inboxes, steps, buffers }
    }

    fn parts<'s>(&self, state: &'s [u32]) -> State<'s> {
        let (nodes, in_flight) = state.split_at(3 * self.program.nodes.len());
        State { nodes: nodes.as_chunks().0, in_flight }
    }

    fn run(mut self, most: usize, is_real: &dyn Fn(&Schedule) -> bool, budget: &Budget) -> Option<Schedule> {
        let (mut states, mut next) = (Slices::default(), Vec::new());
        for node in self.program.node_ids() {
            let carried = vec![0; self.ground.carried_words(node)];
            next.extend([&[1][..], &carried, &[]].map(|list| self.lists.intern(list)));
        }
        let (cost, wanted) = self.rate(&next)?;
        let (mut open, mut rated) = (BinaryHeap::from([Reverse((cost, states.intern(&next), wanted))]), 1);
        while let Some(Reverse((_, source, wanted))) = open.pop() {
            if rated > most || budget.check().is_err() {
                return None;
            }
            for node in self.program.node_ids() {
                for inbox in self.deliveries(states.get(source), node, wanted) {
                    let step = Step { source, node, inbox };
                    if self.step(states.get(source), step, &mut next)
                        && let Some(found) = Some(self.schedule(step)).filter(is_real)
                    {
                        return Some(found);
                    }
                    let target = states.intern(&next);
                    if target as usize <= self.steps.len() {
                        continue;
                    }
                    self.steps.push(step);
                    if let Some((cost, wanted)) = self.rate(&next) {
                        open.push(Reverse((cost, target, wanted)));
                        rated += 1;
                    }
                }
            }
        }
        None
    }

    /// Returns the sets of messages to deliver to a node: none, all, all that are wanted, and each of these.
    fn deliveries(&mut self, state: &[u32], node: NodeId, wanted: u32) -> Vec<u32> {
        let here = self.first[node.0 as usize]..self.first[node.0 as usize + 1];
        let [mut all, useful] = [self.parts(state).in_flight, self.inboxes.get(wanted)]
            .map(|messages| messages.iter().copied().filter(|message| here.contains(message)).collect::<Vec<_>>());
        all.dedup();
        let mut found = Vec::new();
        for set in [&[][..]].into_iter().chain(useful.chunks(1)).chain([&useful[..], &all]) {
            let inbox = self.inboxes.intern(set);
            if (set.len() < 2 || !self.program.is_serial(node)) && !found.contains(&inbox) {
                found.push(inbox);
            }
        }
        found
    }

    /// Takes a step, and writes the next state into `next`. Returns whether a goal holds in the step.
    fn step(&mut self, state: &[u32], Step { node, inbox, .. }: Step, next: &mut Vec<u32>) -> bool {
        let (at, State { nodes, in_flight }) = (node.0 as usize, self.parts(state));
        let ((carried, local, outcome), lists) = (&mut self.buffers, &mut self.lists);
        let (clock, events) = (lists.get(nodes[at][0]).sum(), self.ground.events(node));
        let due: Vec<u32> = events.iter().filter(|(step, _)| *step == clock).map(|&(_, atom)| atom).collect();
        carried.splice(.., lists.get(nodes[at][1]));
        local.splice(.., self.inboxes.get(inbox).iter().map(|message| message - self.first[at]));
        self.ground.step(node, carried, local, &due, outcome);

        next.clear();
        next.extend_from_slice(nodes.as_flattened());
        let clock = clock + u64::from(events.last().is_some_and(|&(last, _)| clock <= last));
        next[3 * at..][..3]
            .copy_from_slice(&[&[clock][..], &outcome.next, &outcome.derived].map(|list| lists.intern(list)));
        let (start, mut delivered) = (next.len(), self.inboxes.get(inbox).iter().peekable());
        next.extend(in_flight.iter().filter(|message| delivered.next_if_eq(message).is_none()));
        for &message in &outcome.sent {
            let (to, atom) = self.ground.messages(node)[message as usize];
            let message = self.first[to.0 as usize] + atom;
            let place = start + next[start..].partition_point(|&other| other < message);
            if next.get(place + MOST_COPIES - 1) != Some(&message) {
                next.insert(place, message);
            }
        }
        let holds = |atom: &Atom| {
            let owner = self.first.partition_point(|first| first <= atom) - 1;
            lists.has_bit(next[3 * owner + 2], atom - self.first[owner])
        };
        let violates = self.goals.iter().any(|goal| goal.iter().all(holds));
        if !self.is_observed {
            next[3 * at + 2] = nodes[at][2];
        }
        violates
    }

    /// Estimates the distance of a state to a goal. Also returns the inbox with the messages in flight that the estimate
    /// needs. Returns `None` if no goal can be reached.
    fn rate(&mut self, state: &[u32]) -> Option<(u32, u32)> {
        let state = self.parts(state);
        self.costs.fill((NEVER, None));
        for node in self.program.node_ids() {
            let (at, first) = (node.0 as usize, self.first[node.0 as usize]);
            let clock: u64 = self.lists.get(state.nodes[at][0]).sum();
            for (word, mut bits) in self.lists.get(state.nodes[at][1]).enumerate() {
                while bits != 0 {
                    self.costs[first as usize + word * 64 + bits.trailing_zeros() as usize].0 = 0;
                    bits &= bits - 1;
                }
            }
            for &(step, atom) in self.ground.events(node).iter().filter(|(step, _)| *step >= clock) {
                let cost = &mut self.costs[(first + atom) as usize].0;
                *cost = (*cost).min((step - clock).min(1 << 20) as u32);
            }
        }
        for &message in state.in_flight {
            let cost = &mut self.costs[message as usize].0;
            *cost = (*cost).min(1);
        }
        self.propagate_costs();
        let distance = |goal: &Vec<Atom>| {
            goal.iter().try_fold(0u32, |sum, &atom| sum.checked_add(self.costs[atom as usize].0)).unwrap_or(NEVER)
        };
        let (cost, goal) = self.goals.iter().map(|goal| (distance(goal), goal)).min()?;
        if cost == NEVER {
            return None;
        }
        let (mut open, mut needed) = (Vec::with_capacity(64), Vec::new());
        open.extend_from_slice(goal);
        while let Some(atom) = open.pop() {
            // The cost `NEVER` now marks the visited atoms.
            match std::mem::replace(&mut self.costs[atom as usize], (NEVER, None)) {
                (NEVER, _) => {}
                (_, Some(rule)) => open.extend(&self.rules[rule as usize].body),
                (_, None) => needed.extend(state.in_flight.contains(&atom).then_some(atom)),
            }
        }
        needed.sort_unstable();
        Some((cost, self.inboxes.intern(&needed)))
    }

    /// Applies the rules in order until no cost falls. A rule is applied again only if a cost in its body has fallen.
    fn propagate_costs(&mut self) {
        let (costs, mut pending) = (&mut self.costs[..], vec![u64::MAX; self.rules.len() / 64]);
        pending.push((1 << (self.rules.len() % 64)) - 1);
        while pending.iter().any(|&bits| bits != 0) {
            for word in 0..pending.len() {
                let mut ahead = u64::MAX;
                while pending[word] & ahead != 0 {
                    let bit = (pending[word] & ahead).trailing_zeros();
                    pending[word] ^= 1 << bit;
                    ahead = !1 << bit;
                    let number = word as u32 * 64 + bit;
                    let rule = &self.rules[number as usize];
                    let known = costs[rule.head as usize].0;
                    let add =
                        |sum: u32, &atom: &Atom| sum.checked_add(costs[atom as usize].0).filter(|&sum| sum < known);
                    if let Some(sum) = rule.body.iter().try_fold(rule.cost, add).filter(|&sum| sum < known) {
                        costs[rule.head as usize] = (sum, Some(number));
                        for &reader in &self.readers[rule.head as usize] {
                            pending[reader as usize / 64] |= 1 << (reader % 64);
                        }
                    }
                }
            }
        }
    }

    fn scheduled(&self, Step { node, inbox, .. }: Step) -> ScheduledStep {
        let atoms = self.ground.atoms(node);
        let fact = |message: &Atom| atoms[(message - self.first[node.0 as usize]) as usize].clone();
        let copy = |message| Delivered { fact: fact(message), from: None, copies: 1 };
        ScheduledStep::of(node, self.inboxes.get(inbox).iter().map(copy))
    }

    fn schedule(&self, last: Step) -> Schedule {
        let before = |step: &Step| Some(self.steps[step.source.checked_sub(1)? as usize]);
        let mut stem: Vec<_> = std::iter::successors(Some(last), before).map(|step| self.scheduled(step)).collect();
        stem.reverse();
        Schedule { stem, cycle: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reduce::testing::program;

    #[test]
    fn a_violation_far_away_is_found() {
        // Ten tokens must pass ten nodes in order. There are far too many states to explore.
        let nodes: Vec<String> = (0..10).map(|node| format!("n{node}")).collect();
        let links: String = nodes.windows(2).map(|pair| format!("link(#{}, {}); ", pair[0], pair[1])).collect();
        let text = format!(
            "nodes {}; never bad; start(#n0)@1; {links}
            token(#M)@async :- start(#N), link(#N, M);  token(#M)@async :- token(#N), link(#N, M);
            noise(#M, K)@async :- start(#N), link(#N, M), number(#N, K);  number(#n0, 1); number(#n0, 2);
            heard(K) :- noise(K);  heard(K)@next :- heard(K);
            bad() :- token(), last();  last(#n9);",
            nodes.join(", ")
        );
        let program = program(&text);
        let bad = program.relation_named("bad").expect("a relation");
        let found = reach(&program, bad, 1_000, &|_| true, &Budget::default()).expect("a violation");
        assert!(found.stem.len() <= 12, "{}", found.show(&program));
    }
}
