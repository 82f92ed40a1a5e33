//! The part of a program that one search explores: the whole program, or a slice that is treated as a program.
//!
//! A slice ([`engine::reduce::slices`]) has fewer nodes than the program, and its own numbers for them. Only this
//! module knows the difference. It converts facts that a search finds to facts of the program, and runs to runs of the
//! program.

use crate::instance::extend::extend;
use crate::instance::recount::{Timing, recount};
use crate::knowledge::Ending;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::{Schedule, ScheduledStep};
use engine::eval::ground::Ground;
use engine::reduce::Reductions;
use engine::system::asynchronous::{Asynchronous, Counting};
use semantics::budget::Budget;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// A slice with its own ground rules.
#[derive(Debug, Clone)]
pub struct Piece {
    /// For each node of the slice, the node of the program.
    pub nodes: Vec<NodeId>,
    /// The ground rules of the slice.
    pub ground: Ground,
}

impl Piece {
    /// Returns numbers that are equal for pieces that are renamings of each other.
    pub fn shape(&self) -> Vec<usize> {
        let sizes = |at: usize| {
            let node = NodeId(at as u32);
            [self.ground.atoms(node).len(), self.ground.rules(node).len(), self.ground.messages(node).len()]
        };
        (0..self.nodes.len()).flat_map(sizes).collect()
    }

    /// Whether the slice has an atom of this relation.
    pub fn has(&self, relation: RelationId) -> bool {
        let at = |at: usize| self.ground.atoms(NodeId(at as u32));
        (0..self.nodes.len()).any(|node| at(node).iter().any(|fact| fact.relation == relation))
    }

    /// Returns the node and the atom of this slice for a fact of the program, if the slice has this atom.
    fn place(&self, node: NodeId, fact: &Fact) -> Option<(NodeId, u32)> {
        let at = NodeId(self.nodes.iter().position(|&other| other == node)? as u32);
        Some((at, self.ground.atom(at, fact)?))
    }

    /// Returns the fact of this slice that corresponds to `fact` in `other`. Both are facts of the program, and this
    /// slice is a renaming of `other`.
    pub fn renamed(&self, fact: &LocatedFact, other: &Piece) -> LocatedFact {
        let place = other.place(fact.node, &fact.fact);
        let (node, atom) = place.expect("internal error: a fact found in a slice that does not have it");
        LocatedFact { node: self.nodes[node.0 as usize], fact: self.ground.atoms(node)[atom as usize].clone() }
    }
}

/// A program or a slice of a program.
#[derive(Debug)]
pub struct Part<'p> {
    whole: &'p Program,
    /// The searched program. For a slice, only its nodes and relations count, and its rules are in `ground`.
    program: Cow<'p, Program>,
    ground: Option<Ground>,
    slice: Option<&'p Piece>,
    /// Whether to return two runs with different outcomes, if there are any.
    pub wants_divergence: bool,
    /// The ultimate model of the run to return.
    pub wants_run: Option<BTreeSet<LocatedFact>>,
    /// The crashed nodes and the inputs of that run. `None` if it may have any.
    pub wants_ending: Option<Ending>,
}

impl<'p> Part<'p> {
    /// Creates a part that is a whole program. `ground` contains its ground rules, if it could be grounded.
    pub fn whole(program: &'p Program, ground: Option<Ground>) -> Self {
        Part {
            whole: program,
            program: Cow::Borrowed(program),
            ground,
            slice: None,
            wants_divergence: true,
            wants_run: None,
            wants_ending: None,
        }
    }

    /// Creates a part that is a slice.
    pub fn slice(whole: &'p Program, piece: &'p Piece, wants_divergence: bool) -> Self {
        let program = Program {
            nodes: piece.nodes.iter().map(|&node| whole.node_value(node)).collect(),
            facts: Vec::new(),
            observers: Vec::new(),
            ..whole.clone()
        };
        let ground = Some(piece.ground.clone());
        Part {
            whole,
            program: Cow::Owned(program),
            ground,
            slice: Some(piece),
            wants_divergence,
            wants_run: None,
            wants_ending: None,
        }
    }

    /// The program that is searched.
    pub fn program(&self) -> &Program {
        &self.program
    }

    /// The ground rules of the searched program, if it could be grounded.
    pub fn ground(&self) -> Option<&Ground> {
        self.ground.as_ref()
    }

    /// The whole program, also if this part is a slice.
    pub fn whole_program(&self) -> &Program {
        self.whole
    }

    /// Whether this part is the whole program.
    pub fn is_whole(&self) -> bool {
        self.slice.is_none()
    }

    /// Creates the transition system of this part.
    pub fn system(&self, budget: &Budget, counting: &Counting, reductions: Reductions) -> Asynchronous<'_> {
        Asynchronous::grounded(&self.program, self.ground.clone(), budget, counting, reductions)
    }

    /// Converts a fact of this part to a fact of the whole program.
    pub fn located(&self, fact: LocatedFact) -> LocatedFact {
        LocatedFact { node: self.node(fact.node), ..fact }
    }

    /// Converts a node of this part to a node of the whole program.
    pub fn node(&self, node: NodeId) -> NodeId {
        self.slice.map_or(node, |piece| piece.nodes[node.0 as usize])
    }

    /// Converts a run of this part to a run of the whole program, with the copies that the program really delivers. For
    /// a slice, it also delivers the messages that are not in the slice. Returns `None` if no loop of the program was
    /// found that repeats the loop of the slice.
    pub fn schedule(&self, found: Schedule, system: &Asynchronous<'_>, budget: &Budget) -> Option<Schedule> {
        let Some(piece) = self.slice else {
            if !system.has_eager_messages() && !system.has_once_messages() && !system.absorbs() {
                return Some(found);
            }
            // If this fails, the schedule is not a run of the program. Then replaying it reports the error.
            return Some(recount(self.whole, &found, |node, fact| timing(system, node, fact)).unwrap_or(found));
        };
        let sent = self.program.node_ids().flat_map(|node| piece.ground.messages(node));
        let messages: BTreeSet<(NodeId, u32)> = sent.copied().collect();
        let here = |node, fact: &Fact| piece.place(node, fact).filter(|message| messages.contains(message));
        // If the run has a loop, the messages of the rest of the program are delivered too.
        let others = if found.cycle.is_empty() { Timing::Scheduled } else { Timing::Immediate };
        let timing = |node, fact: &Fact| here(node, fact).map_or(others, |(node, _)| timing(system, node, fact));
        let steps = |steps: Vec<ScheduledStep>| {
            steps.into_iter().map(|step| ScheduledStep { node: self.node(step.node), ..step }).collect()
        };
        let found = Schedule { stem: steps(found.stem), cycle: steps(found.cycle) };
        if found.cycle.is_empty() {
            return Some(recount(self.whole, &found, timing).unwrap_or(found));
        }
        extend(self.whole, &found, timing, budget).unwrap_or(Some(found))
    }
}

/// Returns when the copies of a message are delivered in the run that a run of `system` stands for.
fn timing(system: &Asynchronous<'_>, node: NodeId, fact: &Fact) -> Timing {
    if system.is_eager(node, fact) {
        Timing::Immediate
    } else if system.is_once(node, fact) {
        Timing::OnceScheduled
    } else if system.is_kept(node, fact) {
        Timing::UntilAbsorbed
    } else {
        Timing::Scheduled
    }
}
