//! The current values of columns that merge, while a step is evaluated.
//!
//! If the last column of a relation merges, a *cell* consists of the relation and the values of its
//! other columns. Each cell has one value in a step. The value can grow during the evaluation. Each
//! new value becomes a new fact, and the earlier facts of the cell are then *outdated*.
//!
//! Rules may still read outdated facts, but this does not change the result. A plain atom is read
//! only in ways that stay true when the value grows. So everything that follows from an outdated
//! fact is below what follows from the current one. All other literals read only final values.
//! Outdated facts are removed as soon as the rules of a component derive nothing new.

use crate::eval::store::{FactId, FactTable};
use dedalus::lattice::Lattice;
use dedalus::program::{Program, RelationId, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use semantics::eval::RuntimeError;

/// The current fact of each cell.
#[derive(Debug, Clone, Default)]
pub struct Cells {
    /// For each relation, how its last column merges. Empty if none does.
    lattices: Vec<Option<Lattice>>,
    current: FxHashMap<(RelationId, Box<[Value]>), FactId>,
    outdated: FxHashSet<FactId>,
}

impl Cells {
    /// Creates an empty table for the relations of a program.
    pub fn new(program: &Program) -> Self {
        let lattices = program.relations.iter().map(|relation| relation.lattice.clone());
        Cells {
            lattices: if program.merges() { lattices.collect() } else { Vec::new() },
            ..Cells::default()
        }
    }

    /// Removes all facts.
    pub fn clear(&mut self) {
        self.current.clear();
        self.outdated.clear();
    }

    /// How the last column of a relation merges.
    pub fn lattice(&self, relation: RelationId) -> Option<&Lattice> {
        self.lattices.get(relation.0 as usize)?.as_ref()
    }

    /// Merges a fact into its cell. Returns the fact that holds now, or `None` if the cell does not
    /// change.
    ///
    /// # Errors
    /// Fails if the joined value is too large.
    pub fn merge(
        &mut self,
        table: &mut FactTable,
        id: FactId,
    ) -> Result<Option<FactId>, RuntimeError> {
        if self.lattices.is_empty() {
            return Ok(Some(id));
        }
        let fact = table.get(id);
        let relation = fact.relation;
        let (Some(Some(lattice)), Some((value, cell))) =
            (self.lattices.get(relation.0 as usize), fact.values.split_last())
        else {
            return Ok(Some(id));
        };
        let key = (relation, cell.into());
        let Some(&before) = self.current.get(&key) else {
            self.current.insert(key, id);
            return Ok(Some(id));
        };
        let known = table.get(before).values[cell.len()];
        let joined = lattice.join(known, *value)?;
        if joined == known {
            return Ok(None);
        }
        let values: Vec<Value> = cell.iter().copied().chain([joined]).collect();
        let id = table.intern_row(relation, &values);
        self.current.insert(key, id);
        self.outdated.insert(before);
        Ok(Some(id))
    }

    /// Returns the facts that no longer hold, and forgets them.
    pub fn take_outdated(&mut self) -> FxHashSet<FactId> {
        std::mem::take(&mut self.outdated)
    }
}
