//! Looks for a persistent set of nodes in a state. [`crate::reduce::persistent`] proves that its choices are enough.

use super::Asynchronous;
use search::system::{Choice, Stop, System as _};

/// How many sets of nodes are checked in one state, per node.
const LOOKS_A_NODE: usize = 4;

/// The sets of nodes that are checked in a state. The memory is reused for the next state.
#[derive(Debug, Default)]
pub struct Candidates {
    steps_of: Vec<StepsOfNode>,
    /// The set that starts with a node is row `node`.
    sets: Vec<bool>,
    /// The sets that still grow: their number of choices, and their first node.
    open: Vec<(usize, usize)>,
    senders: Vec<usize>,
    next: Vec<u32>,
}

/// A summary of the choices of a node.
#[derive(Debug, Clone, Default)]
struct StepsOfNode {
    /// The number of choices with an effect.
    count: usize,
    /// Whether the first choice has no effect.
    idles: bool,
    /// Whether the node takes a step with an effect in every fair run. Faults and inputs need not happen.
    moves: bool,
    /// Whether observers or history rules may notice if one of the steps is taken before those of other nodes.
    is_seen: bool,
}

impl Asynchronous<'_> {
    /// Looks for the smallest set of nodes that receives nothing before it takes a step. If there is one, keeps only
    /// the choices of its nodes and returns true.
    pub(super) fn persistent_set(&mut self, state: &[u32], choices: &mut Vec<Choice>) -> Result<bool, Stop> {
        if !self.reduced.looks_ahead() {
            return Ok(false);
        }
        let mut candidates = std::mem::take(&mut self.candidates);
        let found = self.smallest_set(state, choices, &mut candidates);
        self.candidates = candidates;
        found
    }

    fn steps_of_node(&mut self, state: &[u32], choices: &[Choice], next: &mut Vec<u32>) -> Result<StepsOfNode, Stop> {
        let idles = !self.step(state, choices[0], next)? && next == state && choices[0].inbox == 0;
        let moves = choices.partition_point(|choice| choice.incidents == 0) > usize::from(idles);
        let mut steps = StepsOfNode { count: choices.len() - usize::from(idles), idles, moves, is_seen: false };
        if self.observers && self.reduced.observed().is_some() {
            for &choice in choices {
                self.step(state, choice, next)?;
                if self.is_seen_early(state, next, choice.node) {
                    steps.is_seen = true;
                    break;
                }
            }
        }
        if self.histories.is_some() {
            for &choice in choices {
                let facts = self.moved(state, choice)?.recorded;
                steps.is_seen |= self.may_record(choice.node, facts);
            }
        }
        Ok(steps)
    }

    fn smallest_set(
        &mut self,
        state: &[u32],
        choices: &mut Vec<Choice>,
        candidates: &mut Candidates,
    ) -> Result<bool, Stop> {
        let Candidates { steps_of, sets, open, senders, next } = candidates;
        let nodes = self.nodes();
        steps_of.clear();
        steps_of.resize(nodes, StepsOfNode::default());
        for of_node in choices.chunk_by(|a, b| a.node == b.node) {
            steps_of[of_node[0].node as usize] = self.steps_of_node(state, of_node, next)?;
        }
        let Some(steps) = self.steps.ground() else { return Ok(false) };
        // Each set grows by the nodes that may send to it. All sets grow in turn, so a small closed set is found
        // first. If all sets keep growing, further checks cost more than they save.
        let mut looks = LOOKS_A_NODE * nodes;
        sets.clear();
        sets.resize(nodes * nodes, false);
        let mut best: Option<(usize, usize)> = None;
        let starts = (0..nodes).filter(|&node| steps_of[node].moves && !steps_of[node].is_seen);
        open.clear();
        open.extend(starts.map(|start| (steps_of[start].count, start)));
        open.iter().for_each(|&(_, start)| sets[start * nodes + start] = true);
        while !open.is_empty() && looks > 0 {
            open.retain_mut(|(size, start)| {
                let apart = &mut sets[*start * nodes..][..nodes];
                if looks == 0 || best.as_ref().is_some_and(|(least, _)| *size >= *least) {
                    return false;
                }
                looks -= 1;
                self.reduced.senders(steps, &self.traffic, apart, state, senders);
                if senders.is_empty() {
                    best = Some((*size, *start));
                    return false;
                }
                if senders.iter().any(|&node| steps_of[node].is_seen) {
                    return false;
                }
                for &node in &*senders {
                    apart[node] = true;
                    *size += steps_of[node].count;
                }
                true
            });
        }
        let Some((size, start)) = best.filter(|(size, _)| *size < choices.len()) else { return Ok(false) };
        let apart = &sets[start * nodes..][..nodes];
        // The first choice of a node is the one that may have no effect.
        choices.retain(|choice| {
            let node = choice.node as usize;
            apart[node] && !std::mem::take(&mut steps_of[node].idles)
        });
        assert_eq!(choices.len(), size);
        Ok(true)
    }
}
