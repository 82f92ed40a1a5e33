//! Evaluates an explored system: its fair components, the facts that become permanently true, the
//! ultimate models, and the `finally` properties.

use super::closed;
use super::{Explored, Transition, Ultimate, observed};
use dedalus::program::{Fact, LocatedFact, NodeId, Program, Property, PropertyKind};
use std::collections::{BTreeMap, BTreeSet};

impl Explored {
    /// The number of states.
    pub fn states(&self) -> usize {
        self.states.len()
    }

    /// The number of states if a crashed node forgets its latest facts whenever no property can
    /// read them. Only a `never` property across nodes can.
    pub fn distinguishable_states(&self, program: &Program) -> usize {
        let reads_crashed_nodes =
            |property: &Property| program.is_global(property) && !property.kind.is_eventual();
        if program.properties.iter().any(reads_crashed_nodes) {
            return self.states();
        }

        let mut states = self.states.clone();
        for node in states.iter_mut().flat_map(|state| &mut state.nodes) {
            if node.crashed {
                node.latest = None;
            }
        }
        BTreeSet::from_iter(states).len()
    }

    /// The number of transitions.
    pub fn transitions(&self) -> usize {
        self.transitions.len()
    }

    /// Returns all output facts that are true in some step. For cells that merge, also returns the
    /// meets of their values.
    pub fn values(&self, program: &Program) -> BTreeSet<LocatedFact> {
        let of = |edge: &Transition| {
            let node = NodeId(edge.node as u32);
            edge.outputs
                .iter()
                .map(move |fact| LocatedFact { node, fact: fact.clone() })
                .collect::<Vec<_>>()
        };
        closed(program, self.transitions.iter().flat_map(of).collect())
    }

    /// Replaces each value of a cell that merges by all members of `values` that are below it.
    pub fn with_values(mut self, program: &Program, values: &BTreeSet<LocatedFact>) -> Self {
        for edge in &mut self.transitions {
            let own = values
                .iter()
                .filter(|value| value.node.0 as usize == edge.node)
                .map(|value| &value.fact);
            let is_below = |fact: &&Fact| {
                edge.outputs.iter().any(|output| program.is_implied_output(fact, output))
            };
            edge.outputs = own.filter(is_below).cloned().collect();
        }
        self
    }

    /// Returns the `finally` properties for which some fair run visits a contradicting snapshot
    /// infinitely often. They see running nodes only.
    pub(super) fn eventually_violated(&self, program: &Program) -> BTreeSet<usize> {
        let eventual =
            (0..).zip(&program.properties).filter(|(_, property)| property.kind.is_eventual());
        let eventual: Vec<(usize, &Property)> = eventual.collect();
        let all: Vec<usize> =
            (0..if eventual.is_empty() { 0 } else { self.transitions.len() }).collect();
        let fair = self.fair_components(&all).into_iter().flatten();
        let states: BTreeSet<usize> = fair.map(|edge| self.transitions[edge].from).collect();
        let mut violated = BTreeSet::new();
        for state in states.into_iter().map(|state| &self.states[state]) {
            let Some(mut held) = observed(program, state, |node| !node.crashed) else { continue };
            let running = state.nodes.iter().filter(|node| !node.crashed);
            held.extend(running.flat_map(|node| &node.latest).flatten().map(|fact| fact.relation));
            let wrong = eventual.iter().filter(|(_, property)| {
                held.contains(&property.relation) == (property.kind == PropertyKind::FinallyNever)
            });
            violated.extend(wrong.map(|(index, _)| index));
        }
        violated
    }

    /// Returns the facts that become permanently true. For each fact, the graph is restricted to
    /// the transitions in which it is true.
    pub fn ultimate(&self) -> Ultimate {
        let mut ever: BTreeSet<LocatedFact> = BTreeSet::new();
        for edge in &self.transitions {
            ever.extend(
                edge.outputs
                    .iter()
                    .map(|fact| LocatedFact { node: NodeId(edge.node as u32), fact: fact.clone() }),
            );
        }
        let all: Vec<usize> = (0..self.transitions.len()).collect();
        let whole = self.fair_components(&all);
        let has = |edge: usize, fact: &LocatedFact| {
            let edge = &self.transitions[edge];
            edge.node != fact.node.0 as usize || edge.outputs.contains(&fact.fact)
        };
        let mut ultimate = Ultimate { possible: BTreeSet::new(), avoidable: BTreeSet::new() };
        for fact in ever {
            let keeping: Vec<usize> =
                all.iter().copied().filter(|&edge| has(edge, &fact)).collect();
            // Nothing is said about a node that has crashed.
            let is_live = |part: &Vec<usize>| {
                part.iter().any(|&edge| self.transitions[edge].node == fact.node.0 as usize)
            };
            if self.fair_components(&keeping).iter().any(is_live) {
                ultimate.possible.insert(fact.clone());
            }
            if whole.iter().flatten().any(|&edge| !has(edge, &fact)) {
                ultimate.avoidable.insert(fact);
            }
        }
        ultimate
    }

    /// Returns all ultimate models. Each belongs to a set K of facts that stay true in some fair
    /// run. The graph is restricted to the transitions that keep K. The model contains the facts
    /// that are true in all steps of a maximal fair component. Returns `None` if more than `most`
    /// sets K are needed.
    pub fn models(&self, most: usize) -> Option<BTreeSet<BTreeSet<LocatedFact>>> {
        let mut models = BTreeSet::new();
        let mut tried: BTreeSet<BTreeSet<LocatedFact>> = BTreeSet::new();
        let mut open = vec![BTreeSet::new()];
        while let Some(kept) = open.pop() {
            if !tried.insert(kept.clone()) {
                continue;
            }
            if tried.len() > most {
                return None;
            }
            let keeps = |edge: &usize| {
                let edge = &self.transitions[*edge];
                kept.iter().all(|f: &LocatedFact| {
                    f.node.0 as usize != edge.node || edge.outputs.contains(&f.fact)
                })
            };
            let edges: Vec<usize> = (0..self.transitions.len()).filter(keeps).collect();
            for component in self.fair_components(&edges) {
                let (always, sometimes) = self.common(&component);
                for fact in sometimes {
                    let mut more = always.clone();
                    more.insert(fact);
                    open.push(more);
                }
                models.insert(always);
            }
        }
        Some(models)
    }

    /// Returns the output facts that are true in all steps of their node, and those that are true
    /// in some of them only.
    fn common(&self, component: &[usize]) -> (BTreeSet<LocatedFact>, BTreeSet<LocatedFact>) {
        let (mut always, mut some) = (BTreeSet::new(), BTreeSet::new());
        for node in 0..self.nodes {
            let mut steps = component
                .iter()
                .map(|&edge| &self.transitions[edge])
                .filter(|edge| edge.node == node);
            let at = |fact: &Fact| LocatedFact { node: NodeId(node as u32), fact: fact.clone() };
            let Some(first) = steps.next() else { continue };
            let mut common = first.outputs.clone();
            some.extend(first.outputs.iter().map(at));
            for step in steps {
                common.retain(|fact| step.outputs.contains(fact));
                some.extend(step.outputs.iter().map(at));
            }
            always.extend(common.iter().map(at));
        }
        let sometimes = some.difference(&always).cloned().collect();
        (always, sometimes)
    }

    /// Returns the maximal strongly connected parts of the transitions that are fair. In such a
    /// part, every node takes a step, and every message that is in flight in all states is
    /// delivered.
    fn fair_components(&self, edges: &[usize]) -> Vec<Vec<usize>> {
        let component = self.strong_components(edges);
        let mut parts: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for &edge in edges {
            let Transition { from, to, .. } = self.transitions[edge];
            if component[from] == component[to] {
                parts.entry(component[from]).or_default().push(edge);
            }
        }
        parts.into_values().filter(|part| self.is_fair(part)).collect()
    }

    fn is_fair(&self, part: &[usize]) -> bool {
        let edges = || part.iter().map(|&edge| &self.transitions[edge]);
        let states: BTreeSet<usize> = edges().map(|edge| edge.from).collect();
        let first = &self.states[*states.first().expect("a part has a transition")].nodes;
        if !(0..self.nodes).all(|node| first[node].crashed || edges().any(|edge| edge.node == node))
        {
            return false;
        }
        (0..self.nodes).all(|node| {
            first[node].buffer.waiting().iter().all(|waiting| {
                states.iter().any(|&state| {
                    !self.states[state].nodes[node].buffer.waiting().contains(waiting)
                }) || edges().any(|edge| edge.node == node && edge.served.contains(waiting))
            })
        })
    }

    /// Returns the number of each state's strongly connected component, with Kosaraju's algorithm.
    fn strong_components(&self, edges: &[usize]) -> Vec<usize> {
        let mut forward = vec![Vec::new(); self.states.len()];
        let mut backward = vec![Vec::new(); self.states.len()];
        for &edge in edges {
            let Transition { from, to, .. } = self.transitions[edge];
            forward[from].push(to);
            backward[to].push(from);
        }
        let mut finished = Vec::new();
        let mut seen = vec![false; self.states.len()];
        for root in 0..self.states.len() {
            let mut path = vec![(root, 0)];
            while let Some((state, at)) = path.pop() {
                if at == 0 && std::mem::replace(&mut seen[state], true) {
                    continue;
                }
                match forward[state].get(at) {
                    Some(&target) => path.extend([(state, at + 1), (target, 0)]),
                    None => finished.push(state),
                }
            }
        }
        let mut component = vec![usize::MAX; self.states.len()];
        for (number, &root) in finished.iter().rev().enumerate() {
            let mut open = vec![root];
            while let Some(state) = open.pop() {
                if component[state] == usize::MAX {
                    component[state] = number;
                    open.extend(&backward[state]);
                }
            }
        }
        component
    }
}
