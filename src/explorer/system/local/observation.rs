//! What properties and history rules read of a local step (semantics §3, *Snapshots*).
//!
//! A node's part of a snapshot is a *snapshot word*: the number of its set of facts plus 1, or 0 if
//! an idle step fails and the facts are undefined. A search that meets such a word also takes the
//! failing step, and reports its error.
//!
//! If properties read only tables and their views, the word is a function of the node's local
//! state, so it adds no states.

use super::{LocalId, LocalSteps, Taken};
use crate::eval::store::FactId;
use dedalus::lattice::Lattice;
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleKind, Visibility};
use search::system::Stop;
use semantics::budget::Bound;

/// The number of idle steps that wait to be reused.
const MAX_IDLE_STEPS: usize = 1 << 10;

/// The relations of nodes that properties and history rules read. All lists are indexed by
/// relation.
#[derive(Debug, Clone, Default)]
pub struct Observation {
    /// How snapshots read each relation, or `None` if no property needs it.
    shown: Vec<Option<Visibility>>,
    /// Whether history rules read it.
    recorded: Vec<bool>,
    lattices: Vec<Option<Lattice>>,
    /// Whether a snapshot depends on the latest step, and not only on the state that this step left
    /// behind.
    needs_step: bool,
}

impl Observation {
    /// Returns what a program reads, or `None` if none of its properties is about snapshots.
    pub fn of(program: &Program) -> Option<Observation> {
        let mut global =
            program.properties.iter().filter(|property| program.is_global(property)).peekable();
        global.peek()?;
        let rules = program.observers.iter().filter(|rule| rule.kind == RuleKind::Deductive);
        let visibility = program.visibility();
        let mut shown = vec![None; program.relations.len()];
        for RelationId(read) in
            global.map(|property| property.relation).chain(rules.flat_map(|rule| rule.reads()))
        {
            shown[read as usize] = Some(visibility[read as usize]);
        }
        let mut recorded = vec![false; program.relations.len()];
        for RelationId(read) in program.history_rules().flat_map(|rule| rule.reads()) {
            recorded[read as usize] = true;
        }
        let needs_step = shown.iter().flatten().any(|&visibility| visibility != Visibility::After);
        let lattices = program.relations.iter().map(|relation| relation.lattice.clone()).collect();
        Some(Observation { shown, recorded, lattices, needs_step })
    }

    /// Returns for each relation whether a property or a history rule reads it.
    pub fn relations(&self) -> Vec<bool> {
        self.shown
            .iter()
            .zip(&self.recorded)
            .map(|(shown, &recorded)| shown.is_some() || recorded)
            .collect()
    }
}

impl LocalSteps {
    fn relation_index(&self, fact: FactId) -> usize {
        self.fact(fact).relation.0 as usize
    }

    fn visibility(&self, fact: FactId) -> Option<Visibility> {
        self.observation.shown[self.relation_index(fact)]
    }

    /// Returns the snapshot word for the facts of an idle step from a local state. A node shows
    /// these before its first step and after a restart.
    ///
    /// # Errors
    /// Fails at a limit on time or memory, and at an interrupt.
    pub fn idle_snapshot(&mut self, node: NodeId, local: LocalId) -> Result<u32, Stop> {
        if let Some(word) = self.idle_snapshots.get((node, local)) {
            return Ok(word);
        }
        let mut idle = Taken::default();
        let word = match self.steps.take(node, local, &[], &mut idle) {
            Ok(()) => {
                let shown: Vec<FactId> = idle
                    .observed
                    .iter()
                    .copied()
                    .filter(|&fact| self.visibility(fact).is_some())
                    .collect();
                if self.idle_steps.len() == MAX_IDLE_STEPS {
                    self.idle_steps.clear();
                }
                self.idle_steps.insert((node, local), idle);
                self.snapshot_of(&shown) + 1
            }
            Err(
                Stop::RuntimeError { .. }
                | Stop::Bound(Bound::Facts | Bound::Integer | Bound::Value),
            ) => 0,
            Err(stop) => return Err(stop),
        };
        Ok(self.idle_snapshots.put((node, local), word))
    }

    /// Returns the number of the set of facts that history rules read in the step `self.taken`.
    pub(super) fn recorded_facts(&mut self) -> u32 {
        let is_read = |&fact: &FactId| self.observation.recorded[self.relation_index(fact)];
        let facts: Vec<FactId> = self.taken.observed.iter().copied().filter(is_read).collect();
        if facts.is_empty() { 0 } else { self.snapshot_of(&facts) }
    }

    /// Returns the snapshot word after the step `self.taken`, which started in `local`. This is
    /// [`semantics::snapshot::shown`] on numbered facts.
    pub(super) fn snapshot_after(&mut self, node: NodeId, local: LocalId) -> Result<u32, Stop> {
        let before = self.idle_snapshot(node, local)?;
        let after = self.idle_snapshot(node, self.taken.next)?;
        if before == 0 || after == 0 {
            return Ok(0);
        }
        if !self.observation.needs_step {
            return Ok(after);
        }
        let [before, after] = [before, after].map(|word| self.snapshot(word - 1));
        let during = &self.taken.observed;
        let has_happened = |fact: &FactId| match self.visibility(*fact) {
            Some(Visibility::During) => true,
            Some(Visibility::Mixed) => {
                before.binary_search(fact).is_ok() != during.binary_search(fact).is_ok()
            }
            Some(Visibility::After) | None => false,
        };
        let happened: Vec<FactId> = during.iter().copied().filter(has_happened).collect();
        let mut shown: Vec<FactId> =
            after.iter().copied().filter(|fact| !has_happened(fact)).collect();
        for fact in happened {
            self.merge_into(&mut shown, fact);
        }
        shown.sort_unstable();
        Ok(self.snapshot_of(&shown) + 1)
    }

    /// Adds a fact to others. If its last column merges, it is joined with the value that its cell
    /// has among them.
    fn merge_into(&mut self, facts: &mut Vec<FactId>, id: FactId) {
        let Some(lattice) = &self.observation.lattices[self.relation_index(id)] else {
            return facts.push(id);
        };
        let fact = self.fact(id);
        let joined = facts.iter().enumerate().find_map(|(index, &other)| {
            let other = Some(self.fact(other)).filter(|other| other.relation == fact.relation)?;
            let (&value, cell) = fact.values.split_last()?;
            let value = lattice.join(value, *other.values.strip_prefix(cell)?.first()?).ok()?;
            Some((
                index,
                Fact {
                    relation: fact.relation,
                    values: cell.iter().copied().chain([value]).collect(),
                },
            ))
        });
        match joined {
            Some((index, joined)) => facts[index] = self.fact_id(&joined),
            None => facts.push(id),
        }
    }
}
