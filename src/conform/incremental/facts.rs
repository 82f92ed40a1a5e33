//! The facts that hold, with indexes that are built when a join first needs them.

use dedalus::program::binding::{Binding, value_of};
use dedalus::program::{
    Atom, Expr, Fact, NegatedAtom, NegatedTerm, RelationId, Rule, Term, Value, scalar,
};
use explorer::eval::store::{FactId, FactTable, hash_row};
use rustc_hash::FxHashMap;
use search::sorting::SharedSort;
use semantics::budget::Budget;
use semantics::eval::naive::{match_atom, matches_term};
use semantics::eval::{EvalError, RuntimeError};
use std::collections::BTreeSet;

/// The facts that the positive atoms of a rule read, and the binding that they give.
type Match = (Vec<FactId>, Binding);

#[derive(Debug, Default)]
pub(super) struct Facts {
    relations: FxHashMap<RelationId, Extent>,
    len: usize,
    /// The number of facts that joins have tried.
    work: usize,
}

#[derive(Debug, Default)]
struct Extent {
    all: BTreeSet<FactId>,
    indexes: Vec<Index>,
}

/// The facts of a relation by the hash of some columns.
#[derive(Debug)]
struct Index {
    columns: Vec<usize>,
    facts: BTreeSet<(u64, FactId)>,
}

fn hash_of(columns: &[usize], fact: &Fact) -> u64 {
    hash_row(fact.relation, &Vec::from_iter(columns.iter().map(|&column| fact.values[column])))
}

impl Facts {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn size(&self, relation: RelationId) -> usize {
        self.relations.get(&relation).map_or(0, |extent| extent.all.len())
    }

    pub fn contains(&self, relation: RelationId, id: FactId) -> bool {
        self.relations.get(&relation).is_some_and(|extent| extent.all.contains(&id))
    }

    pub fn insert(&mut self, id: FactId, fact: &Fact) {
        let extent = self.relations.entry(fact.relation).or_default();
        self.len += usize::from(extent.all.insert(id));
        for index in &mut extent.indexes {
            index.facts.insert((hash_of(&index.columns, fact), id));
        }
    }

    pub fn remove(&mut self, id: FactId, fact: &Fact) {
        let extent = self.relations.entry(fact.relation).or_default();
        self.len -= usize::from(extent.all.remove(&id));
        for index in &mut extent.indexes {
            index.facts.remove(&(hash_of(&index.columns, fact), id));
        }
    }

    /// Returns all facts that have the known values in their columns, and perhaps others.
    fn candidates(
        &mut self,
        table: &FactTable,
        relation: RelationId,
        known: &[Option<Value>],
    ) -> impl Iterator<Item = FactId> + use<'_> {
        let Extent { all, indexes } = self.relations.entry(relation).or_default();
        let columns = || (0..known.len()).filter(|&column| known[column].is_some());
        let at = indexes
            .iter()
            .position(|index| index.columns.iter().copied().eq(columns()))
            .unwrap_or_else(|| {
                let columns: Vec<usize> = columns().collect();
                let facts = all.iter().map(|&id| (hash_of(&columns, table.get(id)), id)).collect();
                indexes.push(Index { columns, facts });
                indexes.len() - 1
            });
        let hash = hash_row(relation, &Vec::from_iter(known.iter().flatten().copied()));
        indexes[at].facts.range((hash, FactId(0))..=(hash, FactId(u32::MAX))).map(|&(_, id)| id)
    }

    /// Returns the matches of a rule's positive atoms that read a fact, or for which a negated atom
    /// may match it.
    pub fn affected(
        &mut self,
        table: &FactTable,
        rule: &Rule,
        first: &Binding,
        id: FactId,
        budget: &Budget,
    ) -> Result<Vec<Match>, EvalError> {
        let fact = table.get(id);
        let mut matches = Vec::new();
        if rule.positive.iter().any(|atom| self.size(atom.relation) == 0) {
            return Ok(matches);
        }
        let positive =
            rule.positive.iter().enumerate().filter(|(_, atom)| atom.relation == fact.relation);
        let positive =
            positive.filter_map(|(at, atom)| Some((Some(at), match_atom(atom, fact, first)?)));
        let negative = rule.negative.iter().filter(|atom| atom.relation == fact.relation);
        let negative = negative.filter_map(|atom| Some((None, narrowed(rule, atom, fact, first)?)));
        for (done, binding) in positive.chain(negative) {
            let mut found = vec![(vec![id; rule.positive.len()], binding)];
            let mut left: Vec<usize> =
                (0..rule.positive.len()).filter(|&at| Some(at) != done).collect();
            // Each known column is estimated to leave 1 of 64 facts.
            while let Some((_, binding)) = found.first()
                && let Some(next) = (0..left.len()).min_by_key(|&next| {
                    let atom = &rule.positive[left[next]];
                    self.size(atom.relation)
                        >> (6 * known(atom, binding).iter().flatten().count()).min(31)
                })
            {
                found = self.extended(table, rule, left.remove(next), &found, budget)?;
            }
            matches.append(&mut found);
        }
        matches.shared_sort_by(|one, other| one.0.cmp(&other.0));
        matches.dedup_by(|one, other| one.0 == other.0);
        Ok(matches)
    }

    /// Joins partial matches with one more positive atom.
    fn extended(
        &mut self,
        table: &FactTable,
        rule: &Rule,
        at: usize,
        partial: &[Match],
        budget: &Budget,
    ) -> Result<Vec<Match>, EvalError> {
        let atom = &rule.positive[at];
        let mut extended = Vec::new();
        let mut work = self.work;
        for (read, binding) in partial {
            for id in self.candidates(table, atom.relation, &known(atom, binding)) {
                if let Some(binding) = match_atom(atom, table.get(id), binding) {
                    let mut read = read.clone();
                    read[at] = id;
                    extended.push((read, binding));
                }
                work += 1;
                if work.is_multiple_of(1024) {
                    budget.check().map_err(EvalError::Stopped)?;
                }
            }
        }
        self.work = work;
        Ok(extended)
    }

    /// Returns whether a fact other than `hidden` matches a negated atom of a rule.
    pub fn forbid(
        &mut self,
        table: &FactTable,
        rule: &Rule,
        binding: &Binding,
        hidden: Option<FactId>,
    ) -> Result<bool, RuntimeError> {
        for atom in &rule.negative {
            let value = |term: &NegatedTerm| match term {
                NegatedTerm::Expr(expr) => {
                    scalar::evaluate(expr, &|variable| value_of(binding, variable)).map(Some)
                }
                NegatedTerm::Existential(_) => Ok(None),
            };
            let known: Vec<Option<Value>> =
                atom.terms.iter().map(value).collect::<Result<_, _>>()?;
            let same = |column: usize| match atom.terms[column] {
                NegatedTerm::Existential(number) => atom.terms.iter().position(
                    |term| matches!(term, NegatedTerm::Existential(other) if *other == number),
                ),
                NegatedTerm::Expr(_) => None,
            };
            let fits = |values: &[Value]| {
                (0..values.len())
                    .all(|at| known[at].or(same(at).map(|first| values[first])) == Some(values[at]))
            };
            let mut candidates = self.candidates(table, atom.relation, &known);
            if atom.time.is_none()
                && candidates.any(|id| Some(id) != hidden && fits(&table.get(id).values))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns the values that a binding gives to the columns of an atom.
fn known(atom: &Atom, binding: &Binding) -> Vec<Option<Value>> {
    let value = |term: &Term| match *term {
        Term::Constant(value) => Some(value),
        Term::Variable(variable) => binding[variable.0 as usize],
        Term::Anonymous => None,
    };
    atom.terms.iter().map(value).collect()
}

/// Binds the variables of positive atoms as they must be bound if a negated atom matches a fact.
fn narrowed(rule: &Rule, atom: &NegatedAtom, fact: &Fact, first: &Binding) -> Option<Binding> {
    let mut binding = first.clone();
    let fits = atom.terms.iter().zip(&fact.values).all(|(term, &value)| match *term {
        NegatedTerm::Expr(Expr::Constant(constant)) => constant == value,
        NegatedTerm::Expr(Expr::Variable(variable)) => {
            let term = Term::Variable(variable);
            !rule.positive.iter().any(|atom| atom.terms.contains(&term))
                || matches_term(term, value, &mut binding)
        }
        _ => true,
    });
    fits.then_some(binding)
}
