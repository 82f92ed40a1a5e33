//! The facts that hold in the incremental evaluator, and the joins over them. An index is built
//! when a join first needs it, and maintained from then on.

use dedalus::program::binding::{Binding, VariableUses, value_of};
use dedalus::program::{
    Atom, Expr, Fact, NegatedAtom, NegatedTerm, RelationId, Rule, Term, Value, scalar,
};
use itertools::Itertools;
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use semantics::eval::naive::{match_atom, matches_term};
use semantics::eval::{EvalError, RuntimeError};
use std::collections::{BTreeMap, BTreeSet};
use stepper::eval::store::{FactId, FactTable, hash_row};

/// When joins are ordered, each bound column is estimated to leave one of 2⁶ facts.
const SELECTIVITY_BITS: usize = 6;

/// Joins check the budget whenever they have tried this many facts.
const BUDGET_INTERVAL: usize = 1024;

/// A way to satisfy the positive atoms of a rule.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BodyMatch {
    /// For each positive atom, the fact that it reads, or `None` if it [projects](JoinedAtom)
    /// several facts to the same values, so that it needs none in particular.
    pub premises: Vec<Option<FactId>>,
    pub binding: Binding,
}

/// A positive atom, with `_` for each variable that occurs only once in its rule.
#[derive(Debug)]
pub(super) struct JoinedAtom {
    atom: Atom,
    /// Whether facts that differ only in the columns with `_` count as one match. It is then as if
    /// the atom read a view without these columns, which changes only when the first of such facts
    /// is added or the last is removed. Otherwise, `p() :- e(_), e(_), e(_);` would have to count a
    /// derivation for each triple of facts.
    ///
    /// An atom on a cycle with the head must not project, because the facts that remain may owe
    /// their existence to the head, which must therefore notice each loss.
    projects: bool,
}

impl JoinedAtom {
    /// Returns the positive atoms of a rule. `is_on_cycle` says which relations depend on its head.
    pub(super) fn all_of(rule: &Rule, is_on_cycle: impl Fn(RelationId) -> bool) -> Vec<Self> {
        let uses = VariableUses::of(rule);
        let mut atoms = Vec::new();
        for mut atom in rule.positive.iter().cloned() {
            for term in &mut atom.terms {
                if matches!(*term, Term::Variable(variable) if uses.is_singleton(variable)) {
                    *term = Term::Anonymous;
                }
            }
            let projects = atom.terms.contains(&Term::Anonymous) && !is_on_cycle(atom.relation);
            atoms.push(JoinedAtom { atom, projects });
        }
        atoms
    }
}

#[derive(Debug, Default)]
pub(super) struct IndexedFacts {
    relations: FxHashMap<RelationId, RelationFacts>,
    len: usize,
    /// The number of facts that joins have tried.
    tried: usize,
}

#[derive(Debug, Default)]
struct RelationFacts {
    all: BTreeSet<FactId>,
    indexes: Vec<Index>,
}

/// The facts of a relation by the hash of some columns.
#[derive(Debug)]
struct Index {
    columns: Vec<usize>,
    facts: BTreeSet<(u64, FactId)>,
}

fn hash_columns(columns: &[usize], fact: &Fact) -> u64 {
    hash_row(fact.relation, &Vec::from_iter(columns.iter().map(|&column| fact.values[column])))
}

impl IndexedFacts {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn count_of(&self, relation: RelationId) -> usize {
        self.relations.get(&relation).map_or(0, |facts| facts.all.len())
    }

    pub(super) fn contains(&self, relation: RelationId, id: FactId) -> bool {
        self.relations.get(&relation).is_some_and(|facts| facts.all.contains(&id))
    }

    pub(super) fn insert(&mut self, id: FactId, fact: &Fact) {
        let facts = self.relations.entry(fact.relation).or_default();
        if facts.all.insert(id) {
            self.len += 1;
        }
        for index in &mut facts.indexes {
            index.facts.insert((hash_columns(&index.columns, fact), id));
        }
    }

    pub(super) fn remove(&mut self, id: FactId, fact: &Fact) {
        let facts = self.relations.entry(fact.relation).or_default();
        if facts.all.remove(&id) {
            self.len -= 1;
        }
        for index in &mut facts.indexes {
            index.facts.remove(&(hash_columns(&index.columns, fact), id));
        }
    }

    /// Returns the facts that agree with `pattern`, in which `None` matches any value. Hash
    /// collisions may add others.
    fn candidates(
        &mut self,
        table: &FactTable,
        relation: RelationId,
        pattern: &[Option<Value>],
    ) -> impl Iterator<Item = FactId> + use<'_> {
        let index = self.relations.entry(relation).or_default().index_for(table, pattern);
        let bound_values: Vec<Value> = pattern.iter().flatten().copied().collect();
        let hash = hash_row(relation, &bound_values);
        index.facts.range((hash, FactId(0))..=(hash, FactId(u32::MAX))).map(|&(_, id)| id)
    }

    /// Returns the matches of a rule with these positive `atoms` that a change of the fact `id` can
    /// affect: those in which a positive atom needs it, or a negated atom might read it. All of
    /// them extend the binding `location`.
    pub(super) fn affected_matches(
        &mut self,
        table: &FactTable,
        rule: &Rule,
        atoms: &[JoinedAtom],
        location: &Binding,
        id: FactId,
        budget: &Budget,
    ) -> Result<Vec<BodyMatch>, EvalError> {
        let mut matches = Vec::new();
        if rule.positive.iter().any(|atom| self.count_of(atom.relation) == 0) {
            return Ok(matches);
        }

        let fact = table.get(id);
        let atom_count = atoms.len();
        // All premises start as `id`. That is right for the atom that matched the changed fact, and
        // a placeholder for the others, which the join overwrites.
        let seed = |binding| BodyMatch { premises: vec![Some(id); atom_count], binding };
        for (position, JoinedAtom { atom, projects }) in atoms.iter().enumerate() {
            if atom.relation == fact.relation
                && let Some(binding) = match_atom(atom, fact, location)
                && !(*projects && self.has_other_match(table, atom, &binding, id))
            {
                let other_atoms = (0..atom_count).filter(|&other| other != position).collect();
                matches.extend(self.join(table, atoms, seed(binding), other_atoms, budget)?);
            }
        }
        for atom in &rule.negative {
            if atom.relation == fact.relation
                && let Some(binding) = bind_through_negation(rule, atom, fact, location)
            {
                let all_atoms = (0..atom_count).collect();
                matches.extend(self.join(table, atoms, seed(binding), all_atoms, budget)?);
            }
        }

        // A match is found once for each atom that fits the fact, but must be counted only once.
        matches.sort_unstable();
        matches.dedup();
        Ok(matches)
    }

    /// Returns whether a fact other than `id` matches an atom under a binding.
    fn has_other_match(
        &mut self,
        table: &FactTable,
        atom: &Atom,
        binding: &Binding,
        id: FactId,
    ) -> bool {
        self.candidates(table, atom.relation, &pattern_of(atom, binding))
            .any(|other| other != id && match_atom(atom, table.get(other), binding).is_some())
    }

    /// Joins a partial match with the positive atoms at the positions `remaining`, always taking
    /// the most selective one next.
    fn join(
        &mut self,
        table: &FactTable,
        atoms: &[JoinedAtom],
        seed: BodyMatch,
        mut remaining: Vec<usize>,
        budget: &Budget,
    ) -> Result<Vec<BodyMatch>, EvalError> {
        let mut matches = vec![seed];
        // All partial matches bind the same variables, so any of them serves for the estimate.
        while let Some(sample) = matches.first() {
            let estimates = remaining
                .iter()
                .map(|&position| self.estimate_candidates(&atoms[position].atom, &sample.binding));
            let Some(best) = estimates.position_min() else { break };
            let position = remaining.remove(best);
            matches = self.join_atom(table, atoms, position, &matches, budget)?;
        }
        Ok(matches)
    }

    fn estimate_candidates(&self, atom: &Atom, binding: &Binding) -> usize {
        let bound_columns = pattern_of(atom, binding).iter().flatten().count();
        // A longer shift could overflow.
        let shift = (SELECTIVITY_BITS * bound_columns).min(31);
        self.count_of(atom.relation) >> shift
    }

    /// Joins partial matches with the positive atom at `position`.
    fn join_atom(
        &mut self,
        table: &FactTable,
        atoms: &[JoinedAtom],
        position: usize,
        partial: &[BodyMatch],
        budget: &Budget,
    ) -> Result<Vec<BodyMatch>, EvalError> {
        let JoinedAtom { atom, projects } = &atoms[position];
        let mut extended = Vec::new();
        let mut tried = self.tried;
        for BodyMatch { premises, binding } in partial {
            let mut add_match = |binding, premise| {
                let mut premises = premises.clone();
                premises[position] = premise;
                extended.push(BodyMatch { premises, binding });
            };

            let mut projected = BTreeMap::new();
            for id in self.candidates(table, atom.relation, &pattern_of(atom, binding)) {
                tried += 1;
                if tried.is_multiple_of(BUDGET_INTERVAL) {
                    budget.spend(BUDGET_INTERVAL).map_err(EvalError::Stopped)?;
                }

                let Some(matched) = match_atom(atom, table.get(id), binding) else { continue };
                if !projects {
                    add_match(matched, Some(id));
                    continue;
                }
                let binds_nothing = matched == *binding;
                let premise =
                    projected.entry(matched).and_modify(|it| *it = None).or_insert(Some(id));
                if binds_nothing && premise.is_none() {
                    break;
                }
            }
            for (matched, premise) in projected {
                add_match(matched, premise);
            }
        }
        self.tried = tried;
        Ok(extended)
    }

    /// Returns whether a fact other than `hidden` matches a negated atom of a rule.
    pub(super) fn is_blocked_by_negation(
        &mut self,
        table: &FactTable,
        rule: &Rule,
        binding: &Binding,
        hidden: Option<FactId>,
    ) -> Result<bool, RuntimeError> {
        for atom in &rule.negative {
            let pattern = negated_pattern_of(atom, binding)?;
            let mut candidates = self.candidates(table, atom.relation, &pattern);
            let blocks = |id| Some(id) != hidden && matches_negated(atom, &pattern, table.get(id));
            // An atom with `@k` reads a synchronous round, so it matches nothing here.
            if atom.time.is_none() && candidates.any(blocks) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl RelationFacts {
    /// Returns the index on the columns that `pattern` binds, and builds it if necessary.
    fn index_for(&mut self, table: &FactTable, pattern: &[Option<Value>]) -> &Index {
        let bound_columns = || pattern.iter().positions(Option::is_some);
        let fits = |index: &Index| index.columns.iter().copied().eq(bound_columns());
        if let Some(position) = self.indexes.iter().position(fits) {
            return &self.indexes[position];
        }

        let columns: Vec<usize> = bound_columns().collect();
        let facts =
            self.all.iter().map(|&id| (hash_columns(&columns, table.get(id)), id)).collect();
        self.indexes.push(Index { columns, facts });
        &self.indexes[self.indexes.len() - 1]
    }
}

/// Returns the value of each column of an atom, or `None` if it is not bound yet.
fn pattern_of(atom: &Atom, binding: &Binding) -> Vec<Option<Value>> {
    atom.terms.iter().map(|term| term.value(binding)).collect()
}

/// Returns the value of each column of a negated atom, or `None` for an existential variable.
fn negated_pattern_of(
    atom: &NegatedAtom,
    binding: &Binding,
) -> Result<Vec<Option<Value>>, RuntimeError> {
    let value = |term: &NegatedTerm| match term {
        NegatedTerm::Expr(expr) => {
            scalar::evaluate(expr, &|variable| value_of(binding, variable)).map(Some)
        }
        NegatedTerm::Existential(_) => Ok(None),
    };
    atom.terms.iter().map(value).collect()
}

/// Returns whether a fact agrees with the pattern of a negated atom. An existential variable that
/// is repeated, as in `notin edge(X, X)`, must have the same value in all its columns.
fn matches_negated(atom: &NegatedAtom, pattern: &[Option<Value>], fact: &Fact) -> bool {
    fact.values.iter().enumerate().all(|(column, &value)| match atom.terms[column] {
        NegatedTerm::Expr(_) => pattern[column] == Some(value),
        NegatedTerm::Existential(variable) => {
            let first_column = atom.terms.iter().position(
                |term| matches!(term, NegatedTerm::Existential(other) if *other == variable),
            );
            first_column.is_some_and(|first| fact.values[first] == value)
        }
    })
}

/// Binds the variables of positive atoms as they must be bound for a negated atom to match `fact`,
/// or returns `None` if it cannot match. In `todo(J) <- job(J), notin done(J)`, for example,
/// `done(7)` only affects matches with `J = 7`. Computed columns are ignored, which only adds
/// matches.
fn bind_through_negation(
    rule: &Rule,
    atom: &NegatedAtom,
    fact: &Fact,
    location: &Binding,
) -> Option<Binding> {
    let mut binding = location.clone();
    for (term, &value) in atom.terms.iter().zip(&fact.values) {
        let fits = match *term {
            NegatedTerm::Expr(Expr::Constant(constant)) => constant == value,
            NegatedTerm::Expr(Expr::Variable(variable)) => {
                let term = Term::Variable(variable);
                let is_joined = rule.positive.iter().any(|atom| atom.terms.contains(&term));
                if !is_joined {
                    continue;
                }
                matches_term(term, value, &mut binding)
            }
            _ => continue,
        };
        if !fits {
            return None;
        }
    }
    Some(binding)
}
