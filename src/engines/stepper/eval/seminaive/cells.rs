//! The current values of lattice columns while a step is evaluated (`docs/lattices.md`).
//!
//! If the last column of a relation is a lattice, a *cell* consists of the relation and the values
//! of its other columns. Each cell has one value, which can grow during the evaluation. Each new
//! value becomes a new fact, and the earlier facts of the cell are then *outdated*. For example, if
//! `seen(a, {1})` holds and a rule derives `seen(a, {2})`, then `seen(a, {1, 2})` is added and
//! `seen(a, {1})` is outdated.
//!
//! Outdated facts are removed only when their component (of mutually recursive relations) has
//! reached its fixpoint. Until then, rules still read them, but this does not change the result.
//! The value of an ordinary positive atom may only be used monotonically, so everything that
//! follows from an outdated fact is below what follows from the current one. All other literals
//! read only final values.

use crate::eval::store::{FactId, FactTable};
use dedalus::lattice::Lattice;
use dedalus::program::{Program, RelationId, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::eval::RuntimeError;

/// The current fact of each cell.
#[derive(Debug, Clone, Default)]
pub(super) struct LatticeCells {
    /// For each relation, the lattice of its last column. Empty if the program has no lattices.
    lattices: Vec<Option<Lattice>>,
    current: FxHashMap<(RelationId, Box<[Value]>), FactId>,
    outdated: FxHashSet<FactId>,
}

impl LatticeCells {
    pub(super) fn new(program: &Program) -> Self {
        if !program.has_lattice_columns() {
            return Self::default();
        }
        let lattices = program.relations.iter().map(|relation| relation.lattice.clone()).collect();
        Self { lattices, ..Self::default() }
    }

    /// Forgets all facts.
    pub(super) fn clear(&mut self) {
        self.current.clear();
        self.outdated.clear();
    }

    /// The lattice of a relation's last column, if it has one.
    pub(super) fn lattice(&self, relation: RelationId) -> Option<&Lattice> {
        self.lattices.get(relation.index())?.as_ref()
    }

    /// Merges a fact into its cell. Returns the cell's new fact, or `None` if the cell does not
    /// change. A fact without a lattice column is returned as it is.
    ///
    /// # Errors
    /// Fails if the values cannot be joined, for example because the result is too large.
    #[inline]
    pub(super) fn merge(
        &mut self,
        table: &mut FactTable,
        id: FactId,
    ) -> Result<Option<FactId>, RuntimeError> {
        if self.lattices.is_empty() || self.lattice(table.get(id).relation).is_none() {
            return Ok(Some(id));
        }
        self.join_into_cell(table, id)
    }

    #[inline(never)]
    fn join_into_cell(
        &mut self,
        table: &mut FactTable,
        id: FactId,
    ) -> Result<Option<FactId>, RuntimeError> {
        let fact = table.get(id);
        let Some(lattice) = self.lattice(fact.relation) else { return Ok(Some(id)) };
        let Some((&value, key)) = fact.values.split_last() else { return Ok(Some(id)) };

        let cell = (fact.relation, key.into());
        let Some(&old_fact) = self.current.get(&cell) else {
            self.current.insert(cell, id);
            return Ok(Some(id));
        };

        let old_value = table.get(old_fact).values[key.len()];
        let joined = lattice.join(old_value, value)?;
        if joined == old_value {
            return Ok(None);
        }

        let row = [key, &[joined]].concat();
        let new_fact = table.intern_row(fact.relation, &row);
        self.current.insert(cell, new_fact);
        self.outdated.insert(old_fact);
        Ok(Some(new_fact))
    }

    /// Starts afresh, and returns `facts` with those of each cell joined into one. A fact that
    /// cannot be joined is left out, and sets `last_error`.
    pub(super) fn merge_all(
        &mut self,
        table: &mut FactTable,
        facts: &[FactId],
        last_error: &mut Option<RuntimeError>,
    ) -> Vec<FactId> {
        self.clear();
        let mut merged = Vec::with_capacity(facts.len());
        for &fact in facts {
            match self.merge(table, fact) {
                Ok(Some(new_fact)) => merged.push(new_fact),
                Ok(None) => {}
                Err(error) => *last_error = Some(error),
            }
        }

        let outdated = self.take_outdated();
        merged.retain(|fact| !outdated.contains(fact));
        merged
    }

    /// Returns the facts that have become outdated since the last call.
    pub(super) fn take_outdated(&mut self) -> FxHashSet<FactId> {
        std::mem::take(&mut self.outdated)
    }
}
