//! Finds all bindings of the positive atoms of a rule to facts that may hold.
//!
//! Atoms are joined in an order in which many of their columns are known in advance. The caller can
//! start a search from each fact and each atom that reads it. Each binding is then found exactly
//! once: from the latest of its facts, at the first atom that matches this fact. This is semi-naive
//! evaluation, fact by fact.

use super::table::{ColumnSet, EntryId, PossibleFacts};
use dedalus::program::{Rule, Term, Value};
use itertools::Itertools as _;
use std::cmp::Reverse;

/// The value of each variable of a rule, or `None` if it is not bound yet.
pub(super) type PartialBinding = Vec<Option<Value>>;

/// One way to match all positive atoms of a rule.
#[derive(Debug, Clone)]
pub(super) struct BodyMatch {
    pub binding: PartialBinding,
    /// The fact that each atom matches, in source order.
    pub entries: Vec<EntryId>,
}

/// The order in which the atoms of a rule are joined.
#[derive(Debug, Clone)]
pub(super) struct GateJoinPlan<'r> {
    pub rule: &'r Rule,
    /// The atom that must match the given fact, if there is one.
    start: Option<usize>,
    /// The other atoms, each with the columns that are known when it is joined.
    order: Vec<(usize, ColumnSet)>,
}

/// A choice point of the backtracking join.
struct Level {
    atom: usize,
    /// The facts that are still to be tried for the atom.
    candidates: std::vec::IntoIter<EntryId>,
    /// The length of the trail before the atom was matched. The trail lists the variables in the
    /// order in which they were bound, so that backtracking can unbind them.
    trail_length: usize,
}

impl<'r> GateJoinPlan<'r> {
    /// Creates a plan that finds all matches at once, without a start fact.
    pub(super) fn unrestricted(rule: &'r Rule) -> Self {
        Self::new(rule, None)
    }

    /// Creates a plan in which the positive atom with this index must match a given start fact.
    pub(super) fn starting_at(rule: &'r Rule, atom: usize) -> Self {
        Self::new(rule, Some(atom))
    }

    fn new(rule: &'r Rule, start: Option<usize>) -> Self {
        let terms = |atom: usize| &rule.positive[atom].terms;
        let mut is_bound = vec![false; rule.variables.len()];
        if let Some(start) = start {
            mark_bound(terms(start), &mut is_bound);
        }

        // Greedily take the first atom with the most known columns.
        let mut remaining: Vec<usize> =
            (0..rule.positive.len()).filter(|&atom| Some(atom) != start).collect();
        let mut order = Vec::new();
        loop {
            let options =
                remaining.iter().map(|&atom| (atom, known_columns(terms(atom), &is_bound)));
            // Among equals, `max_by_key` would take the last.
            let best = options.min_by_key(|(_, columns)| Reverse(columns.count()));
            let Some((atom, columns)) = best else { return GateJoinPlan { rule, start, order } };
            order.push((atom, columns));
            remaining.retain(|&candidate| candidate != atom);
            mark_bound(terms(atom), &mut is_bound);
        }
    }

    /// Returns all matches of the rule. `start_fact` is the fact for the plan's start atom.
    pub(super) fn matches(
        &self,
        table: &mut PossibleFacts,
        start_fact: Option<EntryId>,
    ) -> Vec<BodyMatch> {
        let atoms = &self.rule.positive;
        let mut current = BodyMatch {
            binding: vec![None; self.rule.variables.len()],
            entries: vec![0; atoms.len()],
        };
        let mut trail = Vec::new();
        if let (Some(atom), Some(id)) = (self.start, start_fact) {
            let values = &table.entry(id).fact.values;
            if !bind(&atoms[atom].terms, values, &mut current.binding, &mut trail) {
                return Vec::new();
            }
            current.entries[atom] = id;
        }
        if self.order.is_empty() {
            return vec![current];
        }

        let mut matches = Vec::new();
        let mut levels = vec![self.level(0, table, &current.binding, trail.len())];
        while let Some(level) = levels.last_mut() {
            for variable in trail.drain(level.trail_length..) {
                current.binding[variable] = None;
            }
            let atom = level.atom;
            let id = match level.candidates.next() {
                Some(id) if self.is_old_enough(atom, id, start_fact) => id,
                // Candidates are in order, so any that remain are even newer.
                _ => {
                    levels.pop();
                    continue;
                }
            };

            let entry = table.entry(id);
            if entry.is_impossible {
                continue;
            }
            if !bind(&atoms[atom].terms, &entry.fact.values, &mut current.binding, &mut trail) {
                continue;
            }
            current.entries[atom] = id;

            if levels.len() == self.order.len() {
                matches.push(current.clone());
            } else {
                levels.push(self.level(levels.len(), table, &current.binding, trail.len()));
            }
        }
        matches
    }

    /// Looks up the candidates for the atom that is joined at `depth`.
    fn level(
        &self,
        depth: usize,
        table: &mut PossibleFacts,
        binding: &PartialBinding,
        trail_length: usize,
    ) -> Level {
        let (index, columns) = self.order[depth];
        let atom = &self.rule.positive[index];
        let value_in = |column: usize| atom.terms[column].value(binding);
        let key: Vec<Value> = columns.iter().filter_map(value_in).collect();
        let candidates = table.matching(atom.relation, columns, &key).into_iter();
        Level { atom: index, candidates, trail_length }
    }

    /// Returns whether `atom` may match `fact`, given that the start fact must be the latest of a
    /// match, and the start atom the first to match it.
    fn is_old_enough(&self, atom: usize, fact: EntryId, start_fact: Option<EntryId>) -> bool {
        let (Some(start), Some(start_fact)) = (self.start, start_fact) else { return true };
        if atom < start { fact < start_fact } else { fact <= start_fact }
    }
}

fn mark_bound(terms: &[Term], is_bound: &mut [bool]) {
    for term in terms {
        if let Term::Variable(variable) = term {
            is_bound[*variable] = true;
        }
    }
}

fn known_columns(terms: &[Term], is_bound: &[bool]) -> ColumnSet {
    ColumnSet::new(terms.iter().positions(|term| match term {
        Term::Constant(_) => true,
        Term::Variable(variable) => is_bound[*variable],
        Term::Anonymous => false,
    }))
}

/// Binds the variables of an atom to the values of a fact. Returns false if they do not match.
/// `trail` records the new bindings, so that the caller can undo them.
fn bind(
    terms: &[Term],
    values: &[Value],
    binding: &mut PartialBinding,
    trail: &mut Vec<usize>,
) -> bool {
    if terms.len() != values.len() {
        return false;
    }
    for (term, &value) in terms.iter().zip(values) {
        let expected = match *term {
            Term::Anonymous => continue,
            Term::Constant(constant) => constant,
            Term::Variable(variable) => match binding[variable] {
                Some(bound) => bound,
                None => {
                    binding[variable] = Some(value);
                    trail.push(variable.index());
                    continue;
                }
            },
        };
        if value != expected {
            return false;
        }
    }
    true
}
