//! Finds the snapshots that recur in a fair component, if states contain none.
//!
//! A snapshot consists of the latest step of each node. States that remember these steps are several times as many. But
//! `finally` is only about the snapshots that recur, and these are found inside fair components.
//!
//! **Which snapshots recur.** Take a path in a fair component that starts at its first state, and in which each running node
//! takes a step. The path alone determines the snapshot at its end. It is the start of a fair closed walk, so a fair run has
//! this snapshot infinitely often. Conversely, a run that stays in the component takes such a path before each snapshot from
//! some point on, apart from where the path starts. Putting a path from the first state before it changes no latest step.
//!
//! **A cheap test first.** The latest step of a node has led to its present local state. So each snapshot that recurs in a
//! state combines steps of the component that lead to the local states of this state. If no such combination contradicts a
//! property, no path is needed.

use super::fairness::{Component, Region};
use crate::system::{Observed, Stop};
use crate::words::Slices;
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::budget::Budget;
use std::collections::{BTreeMap, BTreeSet};

/// Stands for the latest step of a node that has taken none in a path.
const UNKNOWN: u32 = 0;

/// The number of snapshots between two checks of the limits.
const CHECK_EVERY: usize = 256;

/// Returns a shortest path to a contradicting snapshot for each wanted property that a fair run in `part` violates. The path
/// starts at the first state, and consists of indices into the transitions of `part`.
pub(super) fn contradicting(
    region: &mut Region<'_>,
    part: &Component,
    is_wanted: impl Fn(u32) -> bool,
) -> Result<BTreeMap<u32, Vec<usize>>, Stop> {
    let states: Vec<&[u32]> = part.states.iter().map(|&state| region.graph.states.get(state)).collect();
    let nodes = 0..region.system.nodes() as u32;
    let start: Vec<u32> = nodes.map(|node| u32::from(region.system.has_stopped(states[0], node))).collect();
    let Some(observed) = region.system.observed() else { return Ok(BTreeMap::new()) };
    let shown = part.edges.iter().map(|edge| observed.shows(states[edge.from as usize], edge.choice));
    let shown = shown.collect::<Result<_, _>>()?;
    let mut steps = Steps { observed, part, states, shown, start, budget: region.budget };
    let suspects = steps.suspects()?.map(|all| all.into_iter().filter(|&property| is_wanted(property)).count());
    if suspects == Some(0) { Ok(BTreeMap::new()) } else { steps.paths(suspects, is_wanted) }
}

/// The steps of a fair component.
struct Steps<'s> {
    observed: &'s mut dyn Observed,
    part: &'s Component,
    states: Vec<&'s [u32]>,
    /// What each transition shows.
    shown: Vec<u32>,
    /// The snapshot at the start of a path: [`UNKNOWN`] for each running node.
    start: Vec<u32>,
    budget: &'s Budget,
}

impl Steps<'_> {
    /// Returns the properties that some combination of steps contradicts. Returns `None` if an observer rule fails for one,
    /// because no run may have it.
    fn suspects(&mut self) -> Result<Option<BTreeSet<u32>>, Stop> {
        let mut leading: FxHashMap<(u32, u32), Vec<u32>> = FxHashMap::default();
        for (edge, &shown) in self.part.edges.iter().zip(&self.shown) {
            let node = edge.choice.node;
            let known = leading.entry((node, self.observed.local(self.states[edge.to as usize], node))).or_default();
            if let Err(at) = known.binary_search(&shown) {
                known.insert(at, shown);
            }
        }
        let (mut seen, mut found, mut count) = (FxHashSet::default(), BTreeSet::new(), 0usize);
        for state in &self.states {
            let of_node = |(node, start)| match leading.get(&(node, self.observed.local(state, node))) {
                Some(steps) => &steps[..],
                None => std::slice::from_ref(start),
            };
            let options: Vec<&[u32]> = (0..).zip(&self.start).map(of_node).collect();
            if !seen.insert(options.clone()) {
                continue;
            }
            let mut digits = vec![0; options.len()];
            loop {
                count += 1;
                if count.is_multiple_of(CHECK_EVERY) {
                    self.budget.check()?;
                }
                let snapshot: Vec<u32> = options.iter().zip(&digits).map(|(steps, &at)| steps[at]).collect();
                let Ok(contradicted) = self.observed.contradicted_by(state, &snapshot) else { return Ok(None) };
                found.extend(contradicted);
                let Some(at) = (0..digits.len()).find(|&at| digits[at] + 1 < options[at].len()) else { break };
                digits[at] += 1;
                digits[..at].fill(0);
            }
        }
        Ok(Some(found))
    }

    /// Searches the pairs of a state and a snapshot breadth-first, until it has `count` paths.
    fn paths(
        &mut self,
        count: Option<usize>,
        is_wanted: impl Fn(u32) -> bool,
    ) -> Result<BTreeMap<u32, Vec<usize>>, Stop> {
        let (edges, nodes) = (&self.part.edges, self.start.len());
        // A pair is a snapshot followed by a state. It has the pair before it, and the transition from there.
        let (mut pairs, mut parents) = (Slices::default(), vec![(0, 0)]);
        pairs.intern(&[&self.start[..], &[0]].concat());
        let (mut found, mut at) = (BTreeMap::new(), 0);
        while at < pairs.len() && count != Some(found.len()) {
            if at % CHECK_EVERY == CHECK_EVERY - 1 {
                self.budget.check()?;
            }
            let mut pair = pairs.get(at as u32).to_vec();
            let from = pair[nodes];
            if !pair[..nodes].contains(&UNKNOWN) {
                let contradicted = self.observed.contradicted_by(self.states[0], &pair[..nodes])?;
                for property in contradicted.into_iter().filter(|&property| is_wanted(property)) {
                    found.entry(property).or_insert_with(|| path(&parents, at));
                }
            }
            let first = edges.partition_point(|edge| edge.from < from);
            for (index, edge) in (first..).zip(&edges[first..]).take_while(|(_, edge)| edge.from == from) {
                let node = edge.choice.node as usize;
                let before = std::mem::replace(&mut pair[node], self.shown[index]);
                pair[nodes] = edge.to;
                if pairs.intern(&pair) as usize == parents.len() {
                    parents.push((at, index));
                }
                pair[node] = before;
            }
            at += 1;
        }
        Ok(found)
    }
}

/// Returns the transitions that lead to a pair.
fn path(parents: &[(usize, usize)], end: usize) -> Vec<usize> {
    let pairs = std::iter::successors(Some(end), |&at| Some(parents[at].0)).take_while(|&at| at > 0);
    let mut path: Vec<usize> = pairs.map(|at| parents[at].1).collect();
    path.reverse();
    path
}
