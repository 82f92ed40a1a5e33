//! The output facts of local steps, and what several steps have in common.
//!
//! If a node repeats some steps forever, then the facts that hold in all of them are its part of
//! the run's outcome. For ordinary relations, that is the intersection. For a lattice column, it is
//! the meet in each *cell*, that is, for each relation and values of the other columns. If a node
//! alternates between `seen({1, 2})` and `seen({1, 3})`, for example, the outcome has `seen({1})`.

use super::{LocalId, LocalSteps, LocalTransition};
use crate::eval::store::{FactId, FactTable};
use bytemuck::cast_slice;
use dedalus::lattice::Lattice;
use dedalus::program::{Fact, NodeId, Program, RelationId, Value};
use itertools::Itertools as _;
use rustc_hash::FxHashMap;
use search::system::{OutputBounds, OutputSet, TransitionError};
use search::words::SetInterner;
use std::collections::{BTreeMap, BTreeSet};

/// A relation, with values for all columns but the last.
type Cell = (RelationId, Vec<Value>);

/// [`OutputBounds`] as sorted lists of facts.
pub struct FactBounds {
    /// The facts that all outputs have.
    pub intersection: Vec<FactId>,
    /// The facts that some output has.
    pub union: Vec<FactId>,
}

/// Interns sets of output facts.
#[derive(Debug)]
pub(super) struct OutputTables {
    /// The output relations.
    relations: Vec<RelationId>,
    /// The output facts of the latest step for which they were asked.
    latest: Vec<FactId>,
    /// Indexed by node, because each node has its own numbering.
    sets: Vec<SetInterner>,
    /// For each relation, the lattice in which outcomes compare its values. Empty if the program
    /// has no lattices.
    lattices: Vec<Option<Lattice>>,
    /// Space for the members of one set.
    scratch: Vec<u32>,
}

impl OutputTables {
    pub(super) fn new(program: &Program) -> Self {
        let lattices = if program.has_lattice_columns() {
            program.relations.iter().map(|relation| relation.outcome_lattice().cloned()).collect()
        } else {
            Vec::new()
        };
        let sets = program.nodes.iter().map(|_| SetInterner::default()).collect();
        let relations = program.outputs.iter().copied().unique().collect();
        OutputTables { relations, latest: Vec::new(), sets, lattices, scratch: Vec::new() }
    }

    pub(super) fn growth(&self) -> usize {
        self.sets.iter().map(SetInterner::growth).sum()
    }

    fn intern(&mut self, node: NodeId, sorted_facts: &[FactId]) -> OutputSet {
        self.sets[node].intern(cast_slice(sorted_facts))
    }

    fn members(&self, node: NodeId, set: OutputSet) -> impl Iterator<Item = FactId> {
        self.sets[node].members(set).into_iter().map(FactId)
    }

    fn lattice(&self, relation: RelationId) -> Option<&Lattice> {
        self.lattices[relation].as_ref()
    }

    /// Returns the values of each cell: one for each of `sets` that has the cell.
    fn values_by_cell(
        &self,
        node: NodeId,
        sets: &[OutputSet],
        facts: &FactTable,
    ) -> BTreeMap<Cell, Vec<Value>> {
        let mut cells: BTreeMap<Cell, Vec<Value>> = BTreeMap::new();
        for &set in sets {
            for fact in self.members(node, set) {
                let Fact { relation, values } = facts.get(fact);
                if self.lattice(*relation).is_some()
                    && let Some((&value, key)) = values.split_last()
                {
                    cells.entry((*relation, key.to_vec())).or_default().push(value);
                }
            }
        }
        cells
    }
}

impl LocalSteps {
    /// Evaluates a step without the cache, and returns the set of its output facts.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit.
    pub fn outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<OutputSet, TransitionError> {
        self.evaluate_outputs(node, local, delivered)?;
        let OutputTables { sets, latest, .. } = &mut self.output_tables;
        Ok(sets[node].intern(cast_slice(latest)))
    }

    /// Like [`Self::step_uncached`], and also returns the output facts of the step, sorted.
    pub fn step_with_outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<(LocalTransition, &[FactId]), TransitionError> {
        self.evaluate_outputs(node, local, delivered)?;
        let transition = self.latest_transition(node, local)?;
        Ok((transition, &self.output_tables.latest))
    }

    fn evaluate_outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
        delivered: &[FactId],
    ) -> Result<(), TransitionError> {
        self.evaluate(node, local, delivered)?;
        let OutputTables { relations, latest, .. } = &mut self.output_tables;
        self.evaluator.latest(node).write_facts(relations, latest);
        Ok(())
    }

    /// Overwrites `facts` with the members of a set of output facts, sorted.
    pub fn read_output_set(&self, node: NodeId, set: OutputSet, facts: &mut Vec<FactId>) {
        facts.clear();
        facts.extend(self.output_tables.members(node, set));
    }

    /// Returns the plain intersection and union of at least one set, regardless of lattices.
    pub(crate) fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        let table = &mut self.output_tables.sets[node];
        let members = &mut self.output_tables.scratch;
        let mut occurrences: FxHashMap<u32, usize> = FxHashMap::default();
        for &set in sets {
            members.clear();
            table.append_members(set, members);
            for &fact in members.iter() {
                *occurrences.entry(fact).or_default() += 1;
            }
        }

        let mut union: Vec<u32> = occurrences.keys().copied().collect();
        union.sort_unstable();
        let intersection: Vec<u32> =
            union.iter().copied().filter(|fact| occurrences[fact] == sets.len()).collect();
        OutputBounds { intersection: table.intern(&intersection), union: table.intern(&union) }
    }

    /// Like [`Self::output_bounds`], but for each lattice cell, the intersection has the meet of
    /// its values, and the union has the parts of its values that the meet lacks. See
    /// [`search::system::SystemOutcomes::common_outputs`].
    pub fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        let bounds = self.output_bounds(node, sets);
        let tables = &mut self.output_tables;
        if tables.lattices.is_empty() {
            return bounds;
        }

        let facts = self.evaluator.facts_mut();
        let is_ordinary = |&fact: &FactId| tables.lattice(facts.get(fact).relation).is_none();
        let mut always: Vec<FactId> =
            tables.members(node, bounds.intersection).filter(is_ordinary).collect();
        let mut sometimes: Vec<FactId> =
            tables.members(node, bounds.union).filter(is_ordinary).collect();

        for ((relation, key), values) in tables.values_by_cell(node, sets, facts) {
            let lattice = tables.lattice(relation).expect("a cell has a lattice");
            let mut fact_with = |value| facts.intern_row(relation, &[&key[..], &[value]].concat());

            // `None` is the bottom of the lattice, which is also the value of a missing cell.
            let is_in_every_set = values.len() == sets.len();
            let meet = if is_in_every_set {
                values.iter().try_fold(values[0], |meet, &value| lattice.meet(meet, value))
            } else {
                None
            };
            if let Some(meet) = meet {
                always.push(fact_with(meet));
            }

            let parts: BTreeSet<Value> =
                values.into_iter().flat_map(|value| lattice.decompose(value)).collect();
            for part in parts {
                let is_in_meet = meet.is_some_and(|meet| lattice.is_below(part, meet));
                if !is_in_meet {
                    sometimes.push(fact_with(part));
                }
            }
        }

        always.sort_unstable();
        sometimes.sort_unstable();
        OutputBounds {
            intersection: tables.intern(node, &always),
            union: tables.intern(node, &sometimes),
        }
    }

    /// Like [`Self::common_outputs`], but takes and returns sorted lists of facts.
    pub fn common_facts(&mut self, node: NodeId, sets: &[Vec<FactId>]) -> FactBounds {
        let sets: Vec<OutputSet> =
            sets.iter().map(|facts| self.output_tables.intern(node, facts)).collect();
        let OutputBounds { intersection, union } = self.common_outputs(node, &sets);
        let members = |set| self.output_tables.members(node, set).collect();
        FactBounds { intersection: members(intersection), union: members(union) }
    }
}
